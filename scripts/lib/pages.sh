# shellcheck shell=bash
# Converts the manual's pages into scripts, for scripts/page and scripts/runbooks.

# The pages that continue docs/operations/deploy.md, in their order.
# shellcheck disable=SC2034
runbooks=(docs/operations/{monitoring,audit-feed,members,backup,certificates,credentials,upgrade,failures}.md)

# script_start WORK: prints the start of a script. On exit, the script stops its background jobs and
# waits for them, because they write to the directory that is deleted next.
script_start() {
    printf 'page_work=%q\n' "$1"
    cat <<'END'
set -euo pipefail
export TMPDIR=$page_work/tmp
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
shown() { diff -u --label "$1" --label "actual output" - "$page_work/printed" >&2; }
END
}

# script_of PAGE [SECTION]: prints the commands of a page, up to a section. Each block first appends
# its page, its line and its section to the file `blocks`.
script_of() {
    awk -v page="$1" -v last="${2:-}" '
        /^## / && block == "" { section = substr($0, 4); gsub(/[`"$]/, "", section) }
        last != "" && section == last { exit }
        /^```sh$/ {
            block = "sh"
            printf "echo \"%s, line %d: %s\" >>\"$page_work/blocks\"\n{\n", page, NR + 1, section
            next
        }
        /^```text$/ { block = "text"; printf "shown \"%s, line %d\" <<\"__END_OF_TEXT__\"\n", page, NR; next }
        /^```$/ && block == "sh" { print "} >\"$page_work/printed\" 2>\"$page_work/said\" </dev/null"; block = ""; next }
        /^```$/ && block == "text" { print "__END_OF_TEXT__"; block = ""; next }
        block != "" { print }
    ' "$1"
}

# fail_at_block WORK STATUS: reports the block that ran last, with its output.
fail_at_block() {
    cat "$1/printed" "$1/said" >&2
    fail "$(tail -n 1 "$1/blocks"): the block failed with exit status $2"
}
