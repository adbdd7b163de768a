# shellcheck shell=bash
# Sourced by the other scripts: build locations, and functions that install prerequisites.

set -euo pipefail

top=$(cd -P "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$top"

# The target directory is outside the checkout, so that a fresh clone reuses earlier builds.
export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/bailiwick/target}"

# Selects the Cargo profile, and sets `bin` to its output directory. Benchmarks use `release`. The
# demo and the tests use `dev`, which compiles much faster.
# shellcheck disable=SC2034 # `bin` is read by the scripts that source this file.
use_profile() {
    profile=$1
    case "$profile" in
    dev) bin="$CARGO_TARGET_DIR/debug" ;;
    *) bin="$CARGO_TARGET_DIR/$profile" ;;
    esac
}
use_profile "${profile:-release}"

# Options of every Cargo command that compiles.
cargo_options=()

# Leaves the policy's crates unoptimised in the dev profile, unless BAILIWICK_OPTIMISE is 1.
use_quick_build() {
    [ "${BAILIWICK_OPTIMISE:-}" = 1 ] || cargo_options=(--config "$top/.cargo/quick.toml")
}

# CI builds only once, so incremental compilation would be wasted.
[ -z "${CI:-}" ] || export CARGO_INCREMENTAL=0
state="${BAILIWICK_DEV_STATE:-${XDG_STATE_HOME:-$HOME/.local/state}/bailiwick}"
dev_json="$state/dev.json"

say() { printf '%s\n' "$*" >&2; }
fail() { say "$(basename "$0"): $*"; exit 1; }

# skip NAME REASON: reports a test that cannot run on this machine, which CI must not accept.
skip() {
    case "${CI:-}" in '' | 0 | false) ;; *) fail "CI must not skip $1: $2" ;; esac
    say "skipped $1: $2"
    [ -z "${SKIPPED:-}" ] || echo "skipped scripts/$(basename "$0") $1: $2" >>"$SKIPPED"
}

# Installs Debian packages, using sudo unless run as root.
install_packages() {
    command -v apt-get >/dev/null || fail "apt-get not found: install the equivalents of these Debian packages: $*"
    local as_root=()
    if [ "$(id -u)" != 0 ]; then
        command -v sudo >/dev/null || fail "sudo not found: install these packages as root: $*"
        say "required packages: $*"
        sudo apt-get --version >/dev/null || fail "cannot install packages without root: ask an administrator to run \`apt-get install $*\`"
        as_root=(sudo)
    fi
    say "installing $*"
    # A freshly booted machine may hold the apt lock for automatic updates, so retry on that error.
    # Other errors are not fatal, because the installation may still succeed.
    local tries=30 printed
    while printed=$(LC_ALL=C "${as_root[@]}" apt-get update -qq 2>&1 || true) && [[ "$printed" = *'Could not get lock'* ]] && [ $((tries -= 1)) -gt 0 ]; do sleep 2; done
    [ -z "$printed" ] || say "$printed"
    DEBIAN_FRONTEND=noninteractive "${as_root[@]}" apt-get install -y -qq -o DPkg::Lock::Timeout=300 "$@" >&2
    # Debian starts servers on installation and at boot. The tests need only the binaries.
    local package
    for package in "$@"; do
        case "$package" in nginx | haproxy | caddy | etcd-server | prometheus | postgresql) [ ! -d /run/systemd/system ] || "${as_root[@]}" systemctl disable --now --quiet "${package%-server}" || true ;; esac
    done
}

have_libclang() {
    [ -n "${LIBCLANG_PATH:-}" ] && return 0
    # Some packages install the library without the headers that bindgen needs. `libclang-cpp` is a
    # different library.
    local lib
    for lib in /usr/lib/llvm-*/lib; do
        compgen -G "$lib/clang/*/include/stddef.h" >/dev/null || continue
        ! compgen -G "$lib/libclang.so*" >/dev/null && ! compgen -G "$lib/libclang-[0-9]*.so*" >/dev/null || return 0
    done
    # The locations that other distributions use.
    ! compgen -G '/usr/lib/llvm-*' >/dev/null && ldconfig -p 2>/dev/null | grep -q 'libclang[-.0-9]*\.so' && compgen -G '/usr/lib*/clang/*/include/stddef.h' >/dev/null
}

# Claims the target directory for this checkout. Cargo identifies a package by its path within the
# workspace and detects changes by modification time, so it could mistake another checkout's newer
# artefacts for this one's. The sources are therefore touched when the owner changes.
#
# A lock on descriptor 9 keeps other checkouts out until the script exits. Start any process that
# may outlive the script with `9>&-`, so that it does not inherit the lock.
own_the_target() {
    local stamp="$CARGO_TARGET_DIR/.checkout"
    mkdir -p "$CARGO_TARGET_DIR"
    exec 9>>"$stamp.lock"
    flock --shared 9
    [ "$(cat "$stamp" 2>/dev/null)" = "$top" ] && return
    flock --timeout 5 9 || {
        # Another script in this checkout may have claimed it first.
        flock --shared 9
        [ "$(cat "$stamp" 2>/dev/null)" != "$top" ] || return 0
        fail "a script in $(cat "$stamp") is using $CARGO_TARGET_DIR: wait for it to finish, or set a different CARGO_TARGET_DIR"
    }
    find "$top"/crates "$top"/node "$top"/tui "$top"/tests \( -name '*.rs' -o -name Cargo.toml \) -exec touch {} +
    printf '%s\n' "$top" >"$stamp"
    flock --shared 9
}

# Puts Cargo on the PATH.
need_cargo() {
    # shellcheck source=/dev/null
    [ -f "$HOME/.cargo/env" ] && . "$HOME/.cargo/env"
    command -v cargo >/dev/null || fail "cargo not found${SUDO_USER:+ for root}: install Rust from https://rustup.rs"
}

# Provides the build prerequisites: Rust, a C++ compiler, libclang (for bindgen) and RocksDB.
need_build_tools() {
    need_cargo
    local missing=() wanted have
    wanted=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml)
    have=$(rustc --version | cut -d' ' -f2)
    [ "$(printf '%s\n' "$wanted" "$have" | sort -V | head -1)" = "$wanted" ] || fail "Rust $wanted or later is required, but found $have: run \`rustup update\`, or see https://rustup.rs"
    command -v g++ >/dev/null || missing+=(build-essential)
    have_libclang || missing+=(libclang-dev)
    [ ${#missing[@]} = 0 ] || install_packages "${missing[@]}"
    own_the_target
    need_rocksdb
}

# Prints the first conda-compatible package manager that is installed, or fails. A shell that was
# set up by conda or mamba may have only a function of that name, and the path in a variable.
conda_tool() {
    local tool
    for tool in micromamba mamba conda "${MAMBA_EXE:-}" "${CONDA_EXE:-}"; do
        if type -P "$tool"; then return 0; fi
    done
    return 1
}

# conda_install PREFIX SPEC…: installs conda-forge packages, replacing whatever is in PREFIX.
conda_install() {
    local prefix=$1 tool
    shift
    tool=$(conda_tool) || return 1
    say "installing $* from conda-forge"
    rm -rf "$prefix"
    "$tool" create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
        "$@" </dev/null >&2 9>&-
}

# with_lock FILE COMMAND...: runs a command while holding an exclusive lock.
with_lock() {
    local file=$1
    shift
    mkdir -p "$(dirname "$file")"
    (
        flock --nonblock 7 || { say "waiting for another script, which holds $file"; flock 7; }
        "$@"
    ) 7>"$file"
}

# Builds `--bin NAME …` or `--example NAME`. Selecting the whole workspace keeps the dependencies'
# features the same for all scripts and tests, which avoids rebuilds.
build() {
    cargo build --profile "$profile" "${cargo_options[@]}" --workspace "$@" 9>&-
}

# Builds the two programs that are shipped. Outside the dev profile, only their own packages are
# selected, because the workspace would add the features that tests need.
build_programs() {
    if [ "$profile" = dev ]; then
        build --bin bailiwick-node --bin bailiwick
    else
        cargo build --profile "$profile" --locked --package bailiwick-node --package bailiwick-tui 9>&-
    fi
}

# build_probe NAME: builds an in-process benchmark, with no features but those of the policy.
build_probe() {
    cargo build --profile "$profile" --package bailiwick-policy --example "$1" 9>&-
}

# Builds bailiwick-tools and the two programs that it runs.
build_with_tools() {
    build --bin bailiwick-tools
    build_programs
}

release_cache="$CARGO_TARGET_DIR/compat"

# Prints the commit of the release that can share a cluster with the current build.
preceding_release() {
    sed -n 's/^pub const NEWEST_RELEASE: &str = "\(.*\)";$/\1/p' tests/src/compat/mod.rs
}

# need_release COMMIT: provides the two binaries of a release in $release_cache/COMMIT.
need_release() {
    with_lock "$release_cache/lock" build_release "$1"
}

# build_release COMMIT: builds a release unless it is cached. All releases share one target
# directory, and are built without optimisation or debug information.
build_release() {
    local commit=$1 cache=$release_cache
    local source="$cache/source"
    [ ! -d "$cache/$commit" ] || return 0
    git cat-file -e "$commit^{commit}" 2>/dev/null ||
        fail "commit $commit not found in this clone: run \`git fetch --unshallow\`"
    say "building $commit, once: about five minutes on two cores"
    rm -rf "$source" "$cache/partial"
    mkdir -p "$source" "$cache/partial"
    # Cargo recognises changed sources by their time, so they must not have the time of the commit.
    git archive "$commit" | tar --extract --touch --directory "$source"
    (
        cd "$source"
        CARGO_INCREMENTAL=0 cargo build --locked --quiet --target-dir "$cache/target" \
            --config profile.dev.debug=false --config profile.dev.opt-level=0 \
            --config 'profile.dev.package."*".opt-level=0' \
            --bin bailiwick-node --bin bailiwick 9>&-
    )
    cp "$cache"/target/debug/bailiwick{,-node} "$cache/partial"
    mv "$cache/partial" "$cache/$commit"
}

# unprivileged HOME COMMAND…: runs a command as a new user would, with a fresh environment and in the
# given home directory. Root runs it as `nobody`, and gives that directory to them.
unprivileged() {
    local home=$1 drop_root=()
    shift
    if [ "$(id -u)" = 0 ]; then
        chown -R 65534:65534 "$home"
        drop_root=(setpriv --reuid=65534 --regid=65534 --clear-groups)
    fi
    "${drop_root[@]}" env --ignore-environment --chdir="$home" HOME="$home" LANG=C.UTF-8 \
        PATH="$home/.local/bin:/usr/bin:/bin" "$@" 9>&-
}

# start_demo OPTION…: starts `bailiwick-node dev` in the background, and waits until it is ready.
start_demo() {
    mkdir -p "$state"
    local log="$state/dev.log"
    : >"$log"
    say "starting three nodes (log: $log)"
    nohup setsid "$bin/bailiwick-node" dev "$@" >"$log" 2>&1 </dev/null 9>&- &
    local node=$!
    # `tail` exits with the node, and `grep` exits at the ready line. Process substitution keeps the
    # resulting SIGPIPE in `tail` from failing the check under `pipefail`.
    if ! timeout 120 grep -q -m1 '^ready:' < <(tail -n +1 -s 0.05 --pid="$node" -f "$log"); then
        tail -20 "$log" >&2
        fail "the cluster failed to start: see $log"
    fi
}

# Succeeds if the process is a bailiwick-node.
is_node() { [ -r "/proc/$1/cmdline" ] && tr '\0' ' ' <"/proc/$1/cmdline" | grep -q 'bailiwick-node'; }

# Prints the PIDs in dev.json: the supervisor's first, then the nodes'.
dev_pids() { [ ! -f "$dev_json" ] || sed -n 's/.*"pid": *\([0-9]\+\).*/\1/p' "$dev_json" || true; }

# shellcheck source=rocksdb.sh
. "$top/scripts/lib/rocksdb.sh"
# shellcheck source=tools.sh
. "$top/scripts/lib/tools.sh"
