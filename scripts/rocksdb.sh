# shellcheck shell=bash
# Sourced by lib.sh: functions that install or compile RocksDB.
# shellcheck disable=SC2154 # lib.sh sets `profile`.

# Provides RocksDB and tells Cargo where it is, unless ROCKSDB_LIB_DIR is already set. Left to
# itself, Cargo would compile it for each profile and again after each `cargo clean`.
#
# BAILIWICK_ROCKSDB selects the build: `conda` (the default for the dev profile) is conda-forge's
# shared library, with `source` as the fallback; `source` is a static library compiled here.
need_rocksdb() {
    [ -z "${ROCKSDB_LIB_DIR:-}" ] || return 0
    local dir="$CARGO_TARGET_DIR/rocksdb" origin=source version
    [ "$profile" != dev ] || origin=conda
    origin=${BAILIWICK_ROCKSDB:-$origin}
    # The crate's version ends with that of RocksDB: 0.19.0+11.8.1.
    version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = "\(.*\)"$/\1/p}' Cargo.lock)
    local prefix="$dir/conda-${version#*+}" static="$dir/$version"

    case "$origin" in
    conda)
        # An existing source build is used rather than retrying a failed download on every run,
        # unless conda's was asked for by name.
        if [ -n "${BAILIWICK_ROCKSDB:-}" ] || [ ! -f "$static/librocksdb.a" ]; then
            with_lock "$dir/conda.lock" install_conda_rocksdb "$prefix" "${version#*+}"
        fi
        if conda_rocksdb_works "$prefix"; then
            export ROCKSDB_LIB_DIR="$prefix/lib"
            unset ROCKSDB_STATIC
            add_rustflag "-Clink-arg=-Wl,-rpath,$ROCKSDB_LIB_DIR"
            return
        fi
        ;;
    source) ;;
    *) fail "invalid BAILIWICK_ROCKSDB \`$origin\`: use \`conda\` or \`source\`" ;;
    esac
    export ROCKSDB_LIB_DIR=$static ROCKSDB_STATIC=1
    [ -f "$static/librocksdb.a" ] || with_lock "$dir/lock" compile_rocksdb "$dir/build"
}

# Succeeds if a conda prefix holds a complete RocksDB that this machine can link and load. Conda
# writes a package's record after its files, so an interrupted installation fails here.
conda_rocksdb_works() {
    local prefix=$1 probe status=0
    compgen -G "$prefix/conda-meta/rocksdb-*.json" >/dev/null || return 1
    probe=$(mktemp "$CARGO_TARGET_DIR/rocksdb/probe.XXXXXX")
    cc -x c - -o "$probe" -L"$prefix/lib" -Wl,-rpath,"$prefix/lib" -lrocksdb <<'END' && "$probe" || status=1
void *rocksdb_options_create(void);
int main(void) { return !rocksdb_options_create(); }
END
    rm -f "$probe"
    return $status
}

# install_conda_rocksdb PREFIX VERSION: leaves either a working installation or none.
install_conda_rocksdb() {
    local prefix=$1 version=$2
    if conda_rocksdb_works "$prefix" || ! conda_tool >/dev/null; then return 0; fi
    if ! { conda_install "$prefix" "rocksdb=$version=*default*" && conda_rocksdb_works "$prefix"; }; then
        say "RocksDB $version from conda-forge is unavailable or unusable: using a source build"
        rm -rf "$prefix"
    fi
}

# Appends a flag for rustc. Cargo ignores the other two variables once CARGO_ENCODED_RUSTFLAGS is
# set, so their flags are carried over. Only the encoded form allows spaces in a path.
add_rustflag() {
    local separator=$'\x1f' flags=()
    if [ -n "${CARGO_ENCODED_RUSTFLAGS+set}" ]; then
        [ -z "$CARGO_ENCODED_RUSTFLAGS" ] || flags=("$CARGO_ENCODED_RUSTFLAGS")
    else
        read -ra flags <<<"${RUSTFLAGS-${CARGO_BUILD_RUSTFLAGS:-}}"
    fi
    flags+=("$1")
    CARGO_ENCODED_RUSTFLAGS=$(IFS=$separator; printf '%s' "${flags[*]}")
    export CARGO_ENCODED_RUSTFLAGS
}

# compile_rocksdb BUILD_DIR: builds the static library into ROCKSDB_LIB_DIR.
compile_rocksdb() {
    local build_dir=$1
    # Another script may have built it while this one waited for the lock.
    [ ! -f "$ROCKSDB_LIB_DIR/librocksdb.a" ] || return 0
    say "compiling RocksDB, once: 15 to 30 minutes on two cores"
    env -u ROCKSDB_LIB_DIR -u ROCKSDB_STATIC cargo build --release --quiet --package librocksdb-sys --target-dir "$build_dir" 9>&-
    mkdir -p "$ROCKSDB_LIB_DIR"
    mv "$build_dir"/release/build/librocksdb-sys-*/out/librocksdb.a "$ROCKSDB_LIB_DIR/librocksdb.a"
    rm -r "$build_dir"
}
