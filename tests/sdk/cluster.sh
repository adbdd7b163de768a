#!/usr/bin/env bash
# Starts the servers that the client packages are tested against, runs a command, and stops them.
#
# Usage: tests/sdk/cluster.sh [--new-network] [--postgres BIN_DIR] WORKDIR COMMAND…
#
# The command finds the servers in the JSON file $BAILIWICK_SDK_FIXTURE, which has a `key_file` and
# these `endpoints`, each with a `url` and, for HTTPS, a `ca`:
#
#   node      a node that has sdk/cases/policy.yaml
#   follower  its follower for the store `dover`
#   blocking  another such follower, whose shop has blocked the user `manager`
#   stopped   a node that has been stopped
#   frozen    a follower that accepts connections, but never answers
#
# With --postgres, $BAILIWICK_SDK_POSTGRES is the URL of an empty database.
set -euo pipefail

if [ "$1" = --new-network ]; then
    ip link set lo up
    shift
fi
postgres_bin=
if [ "$1" = --postgres ]; then
    postgres_bin=$2
    shift 2
fi
work=$(realpath "$1")
shift

BAILIWICK_SDK_CASES=$(realpath "$(dirname "$0")/../../sdk/cases")
export BAILIWICK_SDK_CASES BAILIWICK_SDK_FIXTURE="$work/fixture.json"
unset BAILIWICK_SDK_POSTGRES
servers=()

fail() { echo "cluster.sh: $*" >&2; exit 1; }

stop_servers() {
    if [ ${#servers[@]} != 0 ]; then
        # SIGINT, because PostgreSQL answers SIGTERM by waiting for its clients.
        kill -INT "${servers[@]}" 2>/dev/null || true
        kill -CONT "${servers[@]}" 2>/dev/null || true
        wait
    fi
    [ -z "${postgres_home:-}" ] || rm -rf "$postgres_home"
}

# start NAME COMMAND…: starts a server in the background, and sets `pid`.
start() {
    local name=$1
    shift
    : >"$work/$name.log"
    "$@" >"$work/$name.log" 2>&1 </dev/null &
    pid=$!
    servers+=("$pid")
}

# wait_until NAME COMMAND…: repeats a command until it succeeds, while the server `pid` runs.
wait_until() {
    local name=$1 deadline=$((SECONDS + 120))
    shift
    until "$@" >/dev/null; do
        if ! kill -0 "$pid" 2>/dev/null || [ $SECONDS -ge $deadline ]; then
            tail -20 "$work/$name.log" >&2
            fail "the server \`$name\` failed to start"
        fi
        sleep 0.1
    done
}

free_port() {
    python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'
}

# start_node NAME BASE_PORT: sets `pid` and `url`.
start_node() {
    start "$1" bailiwick-node dev --policy "$BAILIWICK_SDK_CASES/policy.yaml" \
        --state "$work/$1" --base-port "$2"
    wait_until "$1" grep '^ready' "$work/$1.log"
    url=https://$(jq --exit-status --raw-output '.nodes[0].web' "$work/$1/dev.json")
}

# start_follower NAME: sets `pid` and `url`.
start_follower() {
    local address
    address=127.0.0.1:$(free_port)
    url=http://$address

    XDG_CONFIG_HOME="$work/config" BAILIWICK_DEV_STATE="$work/node" bailiwick --dev --yes \
        follower create "$1" --place store:dover --enforcement-point application \
        --token-out "$work/$1.key" >"$work/$1.log" 2>&1 ||
        fail "cannot create the follower \`$1\`: $(cat "$work/$1.log")"
    start "$1" bailiwick-node follow --upstream "$node_url" --ca "$work/node/dev-policy/ca.pem" \
        --token-file "$work/$1.key" --data "$work/$1" --plain-listen "$address"
    wait_until "$1" curl --silent --fail --noproxy '*' --max-time 5 "$url/readyz"
}

denies_manager() {
    curl --silent --fail --noproxy '*' --max-time 5 "$url/access/v1/evaluation" \
        --oauth2-bearer "$(cat "$work/node/dev-policy/application.key")" \
        --header 'Content-Type: application/json' --data '{
            "subject": {"type": "user", "id": "manager"},
            "action": {"name": "view"},
            "resource": {"type": "refund", "id": "1", "properties": {"place": "store:dover", "amount": 1}}
        }' | grep '"decision":false'
}

start_postgres() {
    local port as_user=()
    port=$(free_port)
    # PostgreSQL refuses to run as root, and another user may not reach the working directory.
    postgres_home=$(mktemp -d)
    if [ "$(id -u)" = 0 ]; then
        if chown 65534:65534 "$postgres_home" 2>/dev/null; then
            as_user=(setpriv --reuid=65534 --regid=65534 --clear-groups)
        else
            # This root is an ordinary user in a user namespace, which has no other users.
            as_user=(unshare --map-user=65534 --map-group=65534)
        fi
    fi
    as_user+=(env --chdir="$postgres_home")

    "${as_user[@]}" "$postgres_bin/initdb" --pgdata data --username sdk --auth trust \
        --encoding UTF8 --locale C.UTF-8 --no-sync >/dev/null
    start postgres "${as_user[@]}" "$postgres_bin/postgres" -D data -p "$port" \
        -c listen_addresses=127.0.0.1 -c unix_socket_directories= -c fsync=off
    export BAILIWICK_SDK_POSTGRES="postgresql://sdk@127.0.0.1:$port/postgres"
    wait_until postgres "$postgres_bin/pg_isready" --dbname "$BAILIWICK_SDK_POSTGRES"
}

trap stop_servers EXIT

# This node runs until the others have their ports, so that none of them takes its address.
start_node stopped 18100
stopped_url=$url
stopped_pid=$pid

start_node node 18000
node_url=$url
start_follower follower
follower_url=$url
start_follower blocking
blocking_url=$url
bailiwick-node block --data "$work/blocking" user:manager >/dev/null
wait_until blocking denies_manager
start_follower frozen
frozen_url=$url
kill -STOP "$pid"
[ -z "$postgres_bin" ] || start_postgres

kill "$stopped_pid"
wait "$stopped_pid"
servers=("${servers[@]:1}")

jq --null-input --arg work "$work" --arg node "$node_url" --arg follower "$follower_url" \
    --arg stopped "$stopped_url" --arg frozen "$frozen_url" --arg blocking "$blocking_url" '{
        key_file: "\($work)/node/dev-policy/application.key",
        endpoints: {
            node: {url: $node, ca: "\($work)/node/dev-policy/ca.pem"},
            follower: {url: $follower},
            blocking: {url: $blocking},
            stopped: {url: $stopped, ca: "\($work)/stopped/dev-policy/ca.pem"},
            frozen: {url: $frozen}
        }
    }' >"$BAILIWICK_SDK_FIXTURE"

"$@"
