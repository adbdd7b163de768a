# shellcheck shell=bash
# A user who signs in, makes a change, is renamed, is denied a request, and is suspended.
operator org create acme --name Acme --owner ada
acme() { operator --org acme "$@"; }
acme user create jzeb --name 'Jane Quillon' --type owner --email jane@acme.example \
    --mobile +441915550123 --json | grep -oE '"revision": ?[0-9]+' | grep -oE '[0-9]+' >hired
acme user invite jzeb --code-out code
bailiwick login - --as work <code
bailiwick --profile work zone create north --name North
acme user edit jzeb --name 'Jane Zebedee'
acme zone create south --name South --reason 'for JANE@acme.example, +441915550123'
# The state no longer has this number as the user's.
acme user edit jzeb --mobile +441915550199
acme user-group create Cover --description 'Call +441915550123'
acme --propose zone create east --name East --reason 'agreed on +441915550123'
acme user suspend jzeb --reason 'Jane Zebedee has left'
acme check user:jzeb GET /orders || true
