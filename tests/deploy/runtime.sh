# shellcheck shell=bash
# A minimal container runtime, and the steps that the chart and Compose tests share. The caller has
# its own network, mount and PID namespaces.
#
# Each container has a network namespace on one bridge, a new address at every start, and a root
# file system that holds only the two programs and their libraries. Names resolve through a hosts
# file that all containers share.
. "$(dirname "${BASH_SOURCE[0]}")/steps.sh"

unset "${!BAILIWICK_@}"
export XDG_CONFIG_HOME="$work/config"

# The image's entry point.
# shellcheck disable=SC2034 # Read by the scripts that source this file.
entrypoint=/usr/bin/bailiwick-node
subnet=198.18.0
last_host=1
declare -A address supervisor

start_runtime() {
    mount -t tmpfs tmpfs /run
    ip link set lo up
    ip link add bridge type bridge
    ip address add "$subnet.1/24" dev bridge
    ip link set bridge up
    mkdir -p "$work"/{logs,roots,specs,dns,hosts} "$work"/image/{etc,proc}
    ln -s /dns/hosts "$work/image/etc/hosts"
    echo 'hosts: files' >"$work/image/etc/nsswitch.conf"
    ldd "$(command -v bailiwick)" "$(command -v bailiwick-node)" | grep -oP '/\S+(?= \(0x)' | sort -u |
        while read -r library; do install -D "$library" "$work/image$library"; done
}

# connect CONTAINER HOST_NAME...: gives a container a new address, to which the names resolve.
connect() {
    local name=$1
    shift
    if [ ! -e "/run/netns/$name" ]; then
        ip netns add "$name"
        ip link add "veth$last_host" type veth peer name eth0 netns "$name"
        ip link set "veth$last_host" master bridge up
        ip -n "$name" link set lo up
        ip -n "$name" link set eth0 up
    fi
    address[$name]=$subnet.$((last_host += 1))
    ip -n "$name" -4 address flush dev eth0
    ip -n "$name" address add "${address[$name]}/24" dev eth0
    echo "${address[$name]} $name $*" >"$work/hosts/$name"
    [ -n "${names_are_cached:-}" ] || publish_names
}

# Updates the names, which `connect` does at once unless `names_are_cached` is set.
publish_names() {
    cat "$work"/hosts/* >"$work/dns/next"
    mv "$work/dns/next" "$work/dns/hosts"
}

# start_container CONTAINER SPEC: starts a container as PID 1, in the background. See run-container.
start_container() {
    local name=$1 root="$work/roots/$1" spec="$work/specs/$1"
    rm -rf "$root"
    cp -al "$work/image" "$root"
    jq --arg cli "$(command -v bailiwick)" --arg node "$(command -v bailiwick-node)" --arg dns "$work/dns" '
        .mounts += [
            {source: $cli, target: "/usr/bin/bailiwick", readOnly: true},
            {source: $node, target: "/usr/bin/bailiwick-node", readOnly: true},
            {source: $dns, target: "/dns", readOnly: true}
        ]' <<<"$2" >"$spec"
    nsenter --net="/run/netns/$name" unshare --mount --pid --fork \
        tests/deploy/run-container "$root" "$spec" >>"$work/logs/$name" 2>&1 &
    supervisor[$name]=$!
}

terminate() {
    local pid=${supervisor[$1]}
    kill -TERM "$(tr -d ' ' <"/proc/$pid/task/$pid/children")"
}

has_exited() { [ ! -d "/proc/${supervisor[$1]}" ]; }

await_success() {
    wait_for "$1 to exit" has_exited "$1"
    wait "${supervisor[$1]}" || fail "$1 exited with status $?"
}

# status_of CURL_ARGUMENT...: prints the HTTP status of a request, or 000.
status_of() { curl --noproxy '*' -sS -m 10 -o /dev/null -w '%{http_code}' "$@" || true; }

responds() {
    local expected=$1 status
    shift
    status=$(status_of "$@")
    [ "$status" = "$expected" ] || { echo "expected status $expected, got $status: ${*: -1}" >&2; return 1; }
}

# use_node CONTAINER ADDRESS: makes `operator` call a node from within its network namespace, as a
# forwarded port does.
use_node() { forwarded=("$1" "$2"); }

# Runs the CLI as the first operator, configured by variables, and logs its output.
operator() {
    BAILIWICK_NODES=${forwarded[1]} BAILIWICK_CA=$work/certs/ca.pem \
        BAILIWICK_CERTIFICATE=$work/certs/operator.pem BAILIWICK_KEY=$work/certs/operator.key \
        nsenter --net="/run/netns/${forwarded[0]}" bailiwick "$@" >>"$work/logs/cli" 2>&1
}

# Creates a till that may read orders, and a gateway. `check` then holds the curl arguments, and
# `check_path` the path, of a check that is permitted.
# shellcheck disable=SC2034 # Read by the scripts that source this file.
create_policy() {
    operator org create shop --name Shop --owner ada
    operator --org shop endpoint resource create Order
    operator --org shop endpoint create GET /orders --resource Order
    operator --org shop access-group create Tills --grant Order=R
    operator --org shop access-group default set Tills --yes
    operator --org shop store create north-1 --name 'North 1'
    operator --org shop till create north-1/t1
    operator --org shop credential create enforcement-point gateway --token-out "$work/gateway.key"
    check=(
        -H "X-Bailiwick-Key: $(cat "$work/gateway.key")" -H 'X-Bailiwick-Subject: till:north-1/t1'
        -H 'X-Original-Method: GET' -H 'X-Original-Uri: /orders'
    )
    check_path=/authorize/original/trust=subject
}
