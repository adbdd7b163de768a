# shellcheck shell=bash
# `operator` runs `bailiwick` as a platform operator.
acme() { operator --org acme "$@"; }

# grant USER SCOPE [FLAG…]: gives the user a scope through a user group of its own.
grant() {
    local name="$1 $2"
    acme access-control create "$name" --scope "$2"
    acme user-group create "$name"
    acme user-group controls add "$name" "$name" "${@:3}"
    acme user-group members add "$name" "$1"
}

# The fixture of the certification scenario. Bob's role `admin` is the scope `record.archive`. Its
# requests for an ordinary record have no status.
operator org create acme --name Acme --owner ada
acme access-control entity create record
acme access-control scope create record.archive
acme access-control scope create record.purge
acme access-control entity actions set record \
    --row read=record.record_read \
    --row 'write[optional resource.status=archived]=record.archive' \
    --row write=record.record_manage \
    --row 'delete[action.soft=true]=record.record_manage' \
    --row delete=record.purge
acme user create alice --place org
acme user create bob --place org
grant alice record.record_manage
grant bob record.record_read
grant bob record.archive
acme credential create enforcement-point records --allow-search --token-out records.key

# Additions for the other tests. Carol manages her own claims, and reads claims at one store and
# records at another.
acme access-control entity create claim
acme access-control entity actions set claim --creator-property author \
    --row 'escalate[resource.priority=1]=claim.claim_manageOwn' \
    --row edit=record.archive,claim.claim_manageOwn \
    --row find=record.record_read,claim.claim_read
acme store create s1 --name One
acme store create s2 --name Two
acme user create carol --place org --email carol@acme.example --external-id 1042
grant carol claim.claim_manageOwn
grant carol claim.claim_read --place store:s1
grant carol record.record_read --place store:s2
acme application register erp --no-roles --scope claim.claim_manageOwn --external-id 'client|7' --key-out erp.key
