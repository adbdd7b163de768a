#!/usr/bin/env bash
# Runs the services of contrib/compose/compose.yaml, which are configured by variables alone. Run by
# scripts/deployments.
. "$(dirname "$0")/runtime.sh"

certs=$work/certs
cp contrib/compose/compose.yaml "$work"
bailiwick-node certs --dir "$certs" --cluster shop --shared node1,node2,node3,localhost >/dev/null
chown 65532 "$certs/node.key"
project=$(docker-compose --file "$work/compose.yaml" config --format json)
mapfile -t services < <(jq -r '.services | keys[]' <<<"$project")

up() {
    local volume
    for volume in $(jq -r --arg name "$1" '.services[$name].volumes[].source' <<<"$project"); do
        install -d -o 65532 -g 65532 "$work/volumes/$volume"
    done
    connect "$1"
    start_container "$1" "$(jq --arg name "$1" --arg entrypoint "$entrypoint" --arg volumes "$work/volumes" '
        .secrets as $secrets | .services[$name] | {
            argv: ([$entrypoint] + .command), env: .environment, user, readOnly: .read_only,
            mounts: [
                (.volumes[] | {source: "\($volumes)/\(.source)", target}),
                (.secrets[] | {source: $secrets[.source].file, target, readOnly: true})
            ]
        }' <<<"$project")"
}

# The container's address behind a port that is published on the host.
published() {
    local service port
    read -r service port < <(jq -r --arg port "$1" '.services | to_entries[] | .key as $name
        | .value.ports[] | select(.published == $port) | "\($name) \(.target)"' <<<"$project")
    echo "${address[$service]}:$port"
}

assert_serving() {
    local n
    for n in 1 2 3; do
        wait_for "a permit from node $n" responds 200 "${check[@]}" --cacert "$certs/ca.pem" \
            --connect-to "localhost:742$n:$(published "742$n")" "https://localhost:742$n$check_path"
    done
}

start_runtime
phase "start"
for service in "${services[@]}"; do up "$service"; done
for n in 1 2 3; do wait_for "node $n to be ready" responds 200 "http://$(published "743$n")/readyz"; done
use_node node1 "localhost:$(published 7411 | cut -d: -f2)"
create_policy
assert_serving

phase "down and up"
for service in "${services[@]}"; do terminate "$service"; done
for service in "${services[@]}"; do await_success "$service"; done
for service in "${services[@]}"; do up "$service"; done
assert_serving
