#!/usr/bin/env bash
# Runs the rendered Helm chart through the procedures of docs/operations/kubernetes.md, while checks
# go to every ready pod. Run by scripts/deployments.
. "$(dirname "$0")/kubelet.sh"

name=shop-bailiwick
pods=("$name"-{0,1,2})
service=$name.$domain
certs=$work/certs
values=(--set-file "firstOperator=$certs/operator.pem" --set tls.existingSecret=tls)

send_checks() {
    local endpoint target
    while true; do
        for endpoint in "$work"/endpoints/*; do
            if target=$(cat "$endpoint" 2>/dev/null); then send_check "$target"; fi
        done
        compgen -G "$work/endpoints/*" >/dev/null || echo "the Service has no endpoints" >>"$work/failures"
        sleep 0.1
    done
}

# Waits until every pod has permitted a check at its current address, and a change commits.
assert_healthy() {
    local pod
    for pod in "${pods[@]}"; do
        wait_for "a permit from $pod" grep -qxF "${address[$pod]}" "$work/permits"
    done
    operator --org shop till create "north-1/t$((tills += 1))"
    [ ! -s "$work/failures" ] || fail "checks or probes failed: $(cat "$work/failures")"
}

# Restarts the pods from the highest ordinal down. It skips `minReadySeconds`, which is stricter.
roll() {
    local ordinal
    for ((ordinal = ${#pods[@]} - 1; ordinal >= 0; ordinal--)); do
        delete_pod "${pods[ordinal]}"
        names_are_cached=1 create_pod "${pods[ordinal]}"
        # While a DNS cache has the old address, the pod reaches its peers, but they cannot reach it.
        wait_for "${pods[ordinal]} to miss the leader" reports_no_contact "${pods[ordinal]}"
        publish_names
        wait_for "${pods[ordinal]} to be ready" is_ready "${pods[ordinal]}"
    done
}

reports_no_contact() {
    grep -q 'has not contacted' <<<"$(curl --noproxy '*' -sS -m 10 "http://${address[$1]}:$plain_port/readyz")"
}

has_metric() { grep -qxE "$2(\.0)?" <<<"$(curl --noproxy '*' -fsS "http://${address[$1]}:$plain_port/metrics")"; }

# An Envoy CheckRequest for `GET /orders` by till north-1/t1, as a gRPC message.
grpc_request() {
    printf '\0\0\0\0\x30\x0a\x2e\x22\x10\x12\x0e\x12\x03GET\x22\x07/orders'
    printf '\x52\x1a\x0a\x07subject\x12\x0ftill:north-1/t1'
}

start_runtime
bailiwick-node certs --dir "$certs" --cluster bailiwick \
    --shared "*.$name-headless.$domain,$service,localhost" >/dev/null
install -D "$certs/ca.pem" "$work/secrets/tls/ca.crt"
install "$certs/node.pem" "$work/secrets/tls/tls.crt"
install "$certs/node.key" "$work/secrets/tls/tls.key"

phase "install"
render "${values[@]}"
# `create_pod` relies on these fields.
[ "$(query StatefulSet '.spec | [.replicas, .podManagementPolicy, .updateStrategy.type] | join(" ")')" = "3 Parallel RollingUpdate" ]
[ "$(query Service "select(.metadata.name == \"$(query StatefulSet .spec.serviceName)\").spec
    | .clusterIP == \"None\" and .publishNotReadyAddresses")" = true ]
[ "$(query Service .spec.selector | jq -Ssc 'unique[]')" = "$(query StatefulSet .spec.template.metadata.labels | jq -Sc)" ]
https_port=$(container_port "$(query Service "select(.metadata.name == \"$name\").spec.ports[] | select(.name == \"https\").targetPort")")
plain_port=$(container_port plain)
for pod in "${pods[@]}"; do create_pod "$pod"; done
for pod in "${pods[@]}"; do wait_for "$pod to be ready" is_ready "$pod"; done
use_node "${pods[1]}" "localhost:$(container_port client)"
create_policy
tills=1
for pod in "${pods[@]}"; do
    wait_for "the policy on $pod" responds 200 "${check[@]}" --cacert "$certs/ca.pem" \
        --connect-to "::${address[$pod]}:$https_port" "https://$service$check_path"
done
send_checks &
sender=$!
assert_healthy

phase "plain HTTP"
has_metric "${pods[0]}" 'bailiwick_ready 1'
responds 403 "${check[@]}" "http://${address[${pods[0]}]}:$plain_port$check_path"
sidecar=(nsenter --net="/run/netns/${pods[0]}" curl --noproxy '*' -fsS -m 10)
"${sidecar[@]}" "${check[@]}" "http://127.0.0.1:$plain_port$check_path"
grpc_request | "${sidecar[@]}" --http2-prior-knowledge "${check[@]:0:2}" -H 'Content-Type: application/grpc' \
    --data-binary @- -o "$work/grpc" "http://127.0.0.1:$plain_port/envoy.service.auth.v3.Authorization/Check"
grep -q permit_default_group "$work/grpc"

phase "rolling restart for a changed setting"
checksum=$(query StatefulSet .spec.template.metadata.annotations)
echo 'settings: { staleness_bound_ms: 7000, raft: { snapshot_log_bytes: 536870912 } }' >"$work/values.yaml"
values+=(--values "$work/values.yaml")
render "${values[@]}"
[ "$(query StatefulSet .spec.template.metadata.annotations)" != "$checksum" ]
roll
for pod in "${pods[@]}"; do has_metric "$pod" 'bailiwick_staleness_bound_seconds 7'; done
assert_healthy

# The first pod is the one that forms a new cluster, which it must not do now.
phase "lost volume"
lost=${pods[0]}
delete_pod "$lost"
rm -r "$work/claims/data-$lost"
create_pod "$lost"
wait_for "$lost to be live" responds 200 "http://${address[$lost]}:$plain_port/livez"
wait_for "$lost to ask for a replacement" grep -qF "cluster replace $lost" "$work/logs/$lost"
responds 503 "http://${address[$lost]}:$plain_port/readyz"
delete_pod "$lost"
create_pod "$lost"
wait_for "$lost to be live" responds 200 "http://${address[$lost]}:$plain_port/livez"
operator cluster replace "$lost" --yes
assert_healthy

phase "the replaced pod is part of the quorum"
delete_pod "${pods[2]}"
operator --org shop till create north-1/quorum
create_pod "${pods[2]}"
assert_healthy

phase "add a fourth pod"
added=$name-3
render "${values[@]}" --set replicaCount=4
create_pod "$added"
wait_for "$added to be live" responds 200 "http://${address[$added]}:$plain_port/livez"
host=$added.$name-headless.$domain
operator cluster add 10 --peer "$host:7400" --client "$host:7410" --yes
wait_for "the promotion" operator cluster promote 10 --yes
wait_for "$added to be ready" is_ready "$added"
roll
pods+=("$added")
assert_healthy

phase "remove it"
wait_for "the removal" operator cluster remove "$added" --yes
render "${values[@]}"
delete_pod "$added"
rm -r "$work/claims/data-$added"
unset 'pods[3]'
assert_healthy

phase "backup job"
mkdir "$work/secrets/backup"
operator credential create backup nightly --token-out "$work/secrets/backup/token"
values+=(--set "backup.enabled=true,backup.tokenSecret=backup,backup.claimName=backups")
render "${values[@]}"
run_job backup "$(query CronJob .spec.jobTemplate.spec.template.spec)"
backups=("$work"/claims/backups/*.backup)
assert_healthy
phase "$(wc -l <"$work/permits") checks were permitted, and none failed"

phase "restore"
kill "$sender"
render "${values[@]}" --set maintenance.enabled=true \
    --set "maintenance.args={backup,restore,/backups/${backups[0]##*/}}"
[ "$(query StatefulSet .spec.replicas)" = 0 ]
for pod in "${pods[@]}"; do delete_pod "$pod"; done
rm -r "$work"/claims/data-*
run_job restore "$(query Job .spec.template.spec)"
render "${values[@]}"
for pod in "${pods[@]}"; do create_pod "$pod"; done
for pod in "${pods[@]}"; do wait_for "$pod to be ready" is_ready "$pod"; done
send_checks &
assert_healthy
