#!/usr/bin/env bash
# Starts a dev cluster, runs one step of scripts/test-api against it, and stops it.
set -euo pipefail
work=${API_WORK:?}
here=$(realpath "$(dirname "$0")")

if [ "$1" = --new-network ]; then
    ip link set lo up
    shift
fi
step=$1

fail() { echo "$step: $*" >&2; exit 1; }

export XDG_STATE_HOME="$work" XDG_CONFIG_HOME="$work/config" BAILIWICK_DEV_STATE="$work/state"
export no_proxy='*' NO_PROXY='*'
export REDOCLY_TELEMETRY=off REDOCLY_SUPPRESS_UPDATE_NOTICE=true CHECKPOINT_DISABLE=1

start_cluster() {
    local options=(--no-traffic --base-port 17900)
    case "$step" in document | schemathesis) options+=(--no-demo) ;; esac
    : >"$work/log"
    bailiwick-node dev "${options[@]}" >"$work/log" 2>&1 </dev/null &
    cluster=$!
    trap 'kill "$cluster" || true; wait' EXIT
    timeout 120 grep -q -m1 '^ready' < <(tail -n +1 --pid="$cluster" -f "$work/log") ||
        { tail -20 "$work/log" >&2; fail "the cluster failed to start"; }
    API_URL=https://$(jq -r '.nodes[1].web' "$work/state/dev.json")
    export API_URL API_CA="$work/state/dev/ca.pem"
}

save_document() {
    curl --silent --show-error --fail --cacert "$API_CA" --output openapi.json "$API_URL/openapi.json"
}

save_owner_key() {
    bailiwick --dev credential create user test --user ada --token-out owner.key >/dev/null
}

step_document() {
    save_document
    openapi-spec-validator openapi.json
    redocly lint --config "$here/redocly.yaml" --format stylish openapi.json
}

step_python() {
    save_document
    save_owner_key
    quietly openapi-python-client generate --path openapi.json --meta none \
        --output-path bailiwick_api --config "$here/python-client.yaml"
    # The generator cannot send YAML, so it warns, and sends those documents as JSON.
    [ "$(grep -cE '^(WARNING|ERROR)' output)" = "$(grep -cx 'Unsupported content type application/yaml' output)" ] ||
        { cat output >&2; fail "the generator has other warnings than those about YAML"; }
    cp "$here/generated_client.py" .
    mypy --strict --follow-imports silent --python-executable "$(command -v python3)" generated_client.py
    python3 generated_client.py
}

step_typescript() {
    save_document
    save_owner_key
    openapi-typescript openapi.json --default-non-nullable=false --output bailiwick.ts
    cp "$here/generated-client.mts" .
    ln -s "${api_modules:?}" node_modules
    tsc --strict --noUncheckedIndexedAccess --target es2022 --module nodenext generated-client.mts
    NODE_EXTRA_CA_CERTS=$API_CA node generated-client.mjs
}

create_provider_certificate() {
    local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2)
    quietly openssl req -x509 "${key[@]}" -subj '/CN=Test CA' -keyout idp-ca.key -out idp-ca.pem \
        -addext keyUsage=keyCertSign
    quietly openssl req -x509 "${key[@]}" -subj /CN=provider -keyout idp.key -out idp.pem \
        -CA idp-ca.pem -CAkey idp-ca.key -addext subjectAltName=IP:127.0.0.1 \
        -addext basicConstraints=CA:FALSE
}

step_sso() {
    create_provider_certificate
    cp "$here/identity-provider.mts" .
    ln -s "${sso_modules:?}" node_modules
    tsc --strict --noUncheckedIndexedAccess --skipLibCheck --target es2022 --module nodenext \
        identity-provider.mts
    : >provider.log
    node identity-provider.mjs >provider.log 2>&1 &
    provider=$!
    trap 'kill "$cluster" "$provider" || true; wait' EXIT
    SSO_ISSUER=$(timeout 60 grep -m1 -oP '^ready \K.*' < <(tail -n +1 --pid="$provider" -f provider.log)) ||
        { cat provider.log >&2; fail "the identity provider failed to start"; }
    export SSO_ISSUER
    unset BROWSER DISPLAY WAYLAND_DISPLAY
    python3 -m unittest discover --start-directory "$here" --pattern test_sso.py
}

step_lemonldap() {
    create_provider_certificate
    unset BROWSER DISPLAY WAYLAND_DISPLAY
    python3 -m unittest discover --start-directory "$here" --pattern test_lemonldap.py
}

step_opentofu() {
    bailiwick --dev user create tofu --name OpenTofu --type owner --service-account >/dev/null
    bailiwick --dev credential create user tofu --user tofu --token-out tofu.key >/dev/null
    TF_VAR_key=$(cat tofu.key)
    export TF_VAR_key TF_VAR_url="$API_URL/v1/orgs/harbour" TF_VAR_ca_file=$API_CA
    export TF_CLI_CONFIG_FILE="$work/empty.tfrc" TF_CLI_ARGS=-no-color TF_INPUT=0
    : >"$TF_CLI_CONFIG_FILE"
    # conda-forge installs the provider under another namespace than the one that users name.
    mkdir -p plugins/registry.opentofu.org/mastercard
    cp -r "${tofu_prefix:?}"/plugins/*/*/restapi plugins/registry.opentofu.org/mastercard
    cp "$here/../../examples/opentofu/main.tf" .
    quietly tofu fmt -check -diff
    quietly tofu init -plugin-dir plugins

    apply
    expect_store_name Lerwick
    export TF_VAR_store_name='Lerwick harbour'
    apply
    expect_store_name 'Lerwick harbour'

    # A change by someone else is detected and reverted.
    bailiwick --dev store edit lerwick-1 --name Drifted >/dev/null
    apply
    expect_store_name 'Lerwick harbour'

    apply -replace restapi_object.staff
    quietly tofu destroy -auto-approve
    bailiwick --dev store list --at linearizable >output
    ! grep lerwick-1 output || fail "the store was not destroyed"
    ! tofu apply -auto-approve >output 2>&1 || fail "a retired ID was used again"
    grep -q id_retired output || { cat output >&2; fail "expected the error id_retired"; }
}

# quietly COMMAND…: shows the command's output only if it fails.
quietly() { "$@" >output 2>&1 || { cat output >&2; fail "failed: $*"; }; }

# Applies the configuration, after which a plan must be empty.
apply() {
    quietly tofu apply -auto-approve "$@"
    quietly tofu plan -detailed-exitcode
}

expect_store_name() {
    bailiwick --dev store show lerwick-1 --at linearizable --json >store.json
    [ "$(jq -r .name store.json)" = "$1" ] || fail "expected the name $1 in $(cat store.json)"
}

step_scim() {
    bailiwick --dev directory create staff --place org --token-out staff.key >/dev/null
    SCIM_CLI_HEADERS="Authorization: Bearer $(cat staff.key)"
    export SCIM_CLI_HEADERS SSL_CERT_FILE=$API_CA
    quietly scim2 --url "$API_URL/scim/v2" test
    echo "$(grep -c '^SUCCESS ' output) checks passed"
}

step_schemathesis() {
    save_document
    # The hooks supply objects and callers only for the management API.
    jq '.paths |= with_entries(select(.key | startswith("/access/") | not))' openapi.json >management.json
    bailiwick --dev credential create operator test-operator --token-out operator.key >/dev/null
    export SEED=${SEED:-1}
    local checks=not_a_server_error,status_code_conformance,content_type_conformance
    checks+=,response_headers_conformance,response_schema_conformance,negative_data_rejection
    checks+=,unsupported_method,allow_header_conformance
    SCHEMATHESIS_HOOKS=schemathesis_hooks PYTHONPATH=$here schemathesis run management.json \
        --url "$API_URL" --tls-verify "$API_CA" --max-redirects 0 --request-timeout 60 \
        --phases "${PHASES:-examples,coverage,fuzzing}" --max-examples "${EXAMPLES:-20}" --seed "$SEED" \
        --checks "$checks" --generation-database none --generation-with-security-parameters false \
        --include-operation-id-regex "${OPERATIONS:-.}" --no-shrink --continue-on-failure \
        --suppress-health-check all --warnings off --no-color

    echo "Responses by phase and status:"
    cut -f1,3 responses.tsv | sort | uniq -c
    ! grep -P '\t(401|429)$' responses.tsv || fail "these requests were locked out or throttled"
    jq -r '.paths[][].operationId' management.json | grep -E "${OPERATIONS:-.}" | sort >operations
    local failed
    failed=$(awk '$3 < 300 && $3 != 202 { print $2 }' responses.tsv | sort -u | comm -13 - operations)
    [ -z "$failed" ] || fail "these operations never succeeded: $failed"
}

cd "$work"
start_cluster
"step_$step"
