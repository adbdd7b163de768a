# shellcheck shell=bash
# Runs the pods of a rendered chart as Kubernetes would: volumes, the downward API, DNS, probes and
# the endpoints of a Service. It implements only the fields that the chart uses.
#
# A Secret is the directory $work/secrets/NAME, and a PersistentVolumeClaim $work/claims/NAME. The
# file $work/endpoints/POD holds the address of a pod that is ready.
. "$(dirname "${BASH_SOURCE[0]}")/runtime.sh"

namespace=retail
domain=$namespace.svc.cluster.local
declare -A prober
mkdir -p "$work"/{secrets,claims,volumes,endpoints}

# render HELM_ARGUMENT...: renders the chart, like `helm upgrade --install`.
render() {
    helm template shop contrib/helm/bailiwick --namespace $namespace "$@" |
        yq --output-format json | jq --slurp >"$work/manifests.json"
}

# query KIND FILTER: applies a jq filter to the rendered resources of a kind.
query() { jq -r "map(select(.kind == \"$1\"))[] | $2" "$work/manifests.json"; }

# container_port NAME: resolves a named port of the node's container.
container_port() {
    query StatefulSet ".spec.template.spec.containers[0].ports[] | select(.name == \"$1\").containerPort"
}

# prepare_volume DIRECTORY VOLUME GROUP: creates the files of a volume, owned by root and `fsGroup`.
prepare_volume() {
    local directory=$1 volume=$2 group=$3 name key path
    rm -rf "$directory"
    if name=$(jq -er '.persistentVolumeClaim.claimName' <<<"$volume"); then
        install -d -m 2770 -g "$group" "$work/claims/$name"
        install -d -m 770 -g "$group" "$work/claims/$name/lost+found"
        ln -s "$work/claims/$name" "$directory"
    elif name=$(jq -er '.configMap.name' <<<"$volume"); then
        mkdir "$directory"
        for key in $(query ConfigMap "select(.metadata.name == \"$name\").data | keys[]"); do
            query ConfigMap ".data[\"$key\"]" >"$directory/$key"
        done
    else
        name=$(jq -er '.secret.secretName' <<<"$volume")
        mkdir "$directory"
        jq -r --arg all "$(ls "$work/secrets/$name")" '.secret
            | (.items // ($all | split("\n") | map({key: ., path: .})))[] | "\(.key) \(.path)"' <<<"$volume" |
            while read -r key path; do
                install -g "$group" -m "$(printf %o "$(jq '.secret.defaultMode // 420' <<<"$volume")")" \
                    "$work/secrets/$name/$key" "$directory/$path"
            done
    fi
}

# run_pod POD POD_SPEC: starts the pod's first container.
run_pod() {
    local pod=$1 spec=$2 volume
    while read -r volume; do
        prepare_volume "$work/volumes/$pod-$(jq -r .name <<<"$volume")" "$volume" \
            "$(jq .securityContext.fsGroup <<<"$spec")"
    done < <(jq -c '.volumes[]' <<<"$spec")
    start_container "$pod" "$(jq --arg pod "$pod" --arg entrypoint "$entrypoint" --arg volumes "$work/volumes" '
        .securityContext as $context | .containers[0] | {
            argv: ((.command // [$entrypoint]) + .args),
            env: (.env | map({(.name): (.value // {"metadata.name": $pod}[.valueFrom.fieldRef.fieldPath])}) | add),
            user: "\($context.runAsUser):\($context.runAsGroup)",
            readOnly: .securityContext.readOnlyRootFilesystem,
            mounts: [.volumeMounts[] | {source: "\($volumes)/\($pod)-\(.name)", target: .mountPath, readOnly}]
        }' <<<"$spec")"
}

# run_job POD POD_SPEC: runs a pod until it has succeeded.
run_job() {
    connect "$1"
    run_pod "$1" "$2"
    await_success "$1"
}

# Creates a pod of the StatefulSet, with its claims if they do not exist.
create_pod() {
    local pod=$1 service
    service=$(query StatefulSet .spec.serviceName)
    connect "$pod" "$pod.$service.$domain"
    run_pod "$pod" "$(query StatefulSet ".spec | .template.spec + {volumes: (.template.spec.volumes + [
        .volumeClaimTemplates[].metadata.name | {name: ., persistentVolumeClaim: {claimName: \"\\(.)-$pod\"}}
    ])}")"
    run_probes "$pod" &
    prober[$pod]=$!
}

# probe_settings POD PROBE: prints the probe's URL, timeout, period and failure threshold.
probe_settings() {
    local probe=".spec.template.spec.containers[0].$2"
    echo "http://${address[$1]}:$(container_port "$(query StatefulSet "$probe.httpGet.port")")$(
        query StatefulSet "$probe | [.httpGet.path, .timeoutSeconds, .periodSeconds, .failureThreshold] | join(\" \")")"
}

# Runs the startup probe, and then the other two at the period of the readiness probe. A failed
# startup or liveness probe, after which Kubernetes would kill the pod, is recorded as a failure.
run_probes() {
    local pod=$1 url timeout period threshold failures=0 live_url live_timeout live_threshold live_failures=0
    read -r url timeout period threshold < <(probe_settings "$pod" startupProbe)
    until responds 200 -m "$timeout" "$url" 2>/dev/null; do
        [ $((failures += 1)) -lt "$threshold" ] || echo "$pod: startup probe" >>"$work/failures"
        sleep "$period"
    done
    read -r live_url live_timeout _ live_threshold < <(probe_settings "$pod" livenessProbe)
    read -r url timeout period threshold < <(probe_settings "$pod" readinessProbe)
    while true; do
        if responds 200 -m "$timeout" "$url" 2>/dev/null; then
            failures=0
            echo "${address[$pod]}" >"$work/$pod.endpoint"
            mv "$work/$pod.endpoint" "$work/endpoints/$pod"
        elif [ $((failures += 1)) -ge "$threshold" ]; then
            rm -f "$work/endpoints/$pod"
        fi
        if responds 200 -m "$live_timeout" "$live_url" 2>/dev/null; then
            live_failures=0
        elif [ $((live_failures += 1)) -ge "$live_threshold" ]; then
            echo "$pod: liveness probe" >>"$work/failures"
        fi
        sleep "$period"
    done
}

is_ready() { [ -f "$work/endpoints/$1" ]; }

# Deletes a pod. The Service notices late: only after the node has begun to shut down.
delete_pod() {
    local pod=$1 url
    kill "${prober[$pod]}"
    wait "${prober[$pod]}" || true
    read -r url _ < <(probe_settings "$pod" readinessProbe)
    terminate "$pod"
    if is_ready "$pod"; then
        wait_for "$pod to fail its readiness probe" responds 503 "$url"
        send_check "${address[$pod]}"
        rm "$work/endpoints/$pod"
    fi
    await_success "$pod"
}

# send_check ADDRESS: sends a check to the client Service, routed to one pod, without a retry.
send_check() {
    # shellcheck disable=SC2154 # The test sets `service` and `https_port`.
    if responds 200 "${check[@]}" --cacert "$work/certs/ca.pem" --connect-to "::$1:$https_port" \
        "https://$service$check_path" 2>>"$work/failures"; then
        echo "$1" >>"$work/permits"
    fi
}
