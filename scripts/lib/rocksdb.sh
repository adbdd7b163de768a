# shellcheck shell=bash
# Sourced by common.sh: functions that install or compile RocksDB.
# shellcheck disable=SC2154 # common.sh sets `profile`.

# Provides RocksDB and tells Cargo where it is, unless ROCKSDB_LIB_DIR is already set. Left to
# itself, Cargo would compile it for each profile and again after each `cargo clean`.
#
# BAILIWICK_ROCKSDB selects the build. Each falls back to the next one that the profile may use:
#
#   conda   conda-forge's shared library; the default for the dev profile
#   unity   an unoptimised static library that compiles quickly; only for the dev profile
#   source  an optimised static library; the default for the other profiles
need_rocksdb() {
    local dir="$CARGO_TARGET_DIR/rocksdb" origin=source version
    # The crate's version ends with that of RocksDB: 0.19.0+11.8.1.
    version=$(sed -n '/^name = "librocksdb-sys"$/{n;s/^version = "\(.*\)"$/\1/p}' Cargo.lock)
    local conda="$dir/conda-${version#*+}" unity="$dir/unity-${version#*+}" static="$dir/$version"

    # A release build must not inherit the unity build from the script or shell that starts it.
    [ "$profile" = dev ] || [ "${ROCKSDB_LIB_DIR:-}" != "$unity" ] || unset ROCKSDB_LIB_DIR
    [ -z "${ROCKSDB_LIB_DIR:-}" ] || return 0

    [ "$profile" != dev ] || origin=$(default_dev_rocksdb "$conda" "$unity" "$static")
    origin=${BAILIWICK_ROCKSDB:-$origin}
    [[ "$origin" =~ ^(conda|unity|source)$ ]] ||
        fail "invalid BAILIWICK_ROCKSDB \`$origin\`: use \`conda\`, \`unity\` or \`source\`"

    if [ "$origin" = conda ]; then
        with_lock "$dir/conda.lock" install_conda_rocksdb "$conda" "${version#*+}"
        if conda_rocksdb_works "$conda"; then
            export ROCKSDB_LIB_DIR="$conda/lib"
            unset ROCKSDB_STATIC
            add_rustflag "-Clink-arg=-Wl,-rpath,$ROCKSDB_LIB_DIR"
            return
        fi
    fi

    if [ "$origin" != source ] && [ "$profile" = dev ]; then
        if with_lock "$dir/unity.lock" scripts/lib/rocksdb-unity "$unity" 9>&-; then
            export ROCKSDB_LIB_DIR=$unity ROCKSDB_STATIC=1
            return
        fi
        say "the quick build of RocksDB has failed: using the full build"
    fi

    export ROCKSDB_LIB_DIR=$static ROCKSDB_STATIC=1
    [ -f "$static/librocksdb.a" ] || with_lock "$dir/lock" compile_rocksdb "$dir/build"
}

# default_dev_rocksdb CONDA_DIR UNITY_DIR SOURCE_DIR: prints the first build that exists, so that a
# failed download or compilation is not retried on every run.
default_dev_rocksdb() {
    if conda_rocksdb_works "$1"; then
        echo conda
    elif [ -f "$2/librocksdb.a" ]; then
        echo unity
    elif [ -f "$3/librocksdb.a" ]; then
        echo source
    else
        echo conda
    fi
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
    mv "$build_dir"/release/build/librocksdb-sys/*/out/librocksdb.a "$ROCKSDB_LIB_DIR/librocksdb.a"
    rm -r "$build_dir"
}
