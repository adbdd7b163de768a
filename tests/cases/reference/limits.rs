//! Generates the tables of `limits.md` from the constants in the code.

use bailiwick_tests::harness::Story;

use super::page::{Page, table};
use super::source::{self, Item};

const POLICY_LIMITS: &str = "crates/policy/src/limits.rs";
const PROTOCOL_LIMITS: &str = "crates/rpc/src/limits.rs";

/// Constants of those files that no user can observe.
const INTERNAL: [&str; 2] = ["REFUSALS_PENDING_MAX", "SNAPSHOT_CHUNK_BYTES_MAX"];

/// The limits that are defined next to the code that enforces them, as file, constant and
/// description.
type Limits = [(&'static str, &'static str, &'static str)];

#[rustfmt::skip]
const REQUESTS: &Limits = &[
    ("crates/rpc/src/api.rs", "CHECKS_MAX", "Maximum number of checks in one batch."),
    ("crates/pdp/src/check/mod.rs", "PLACES_MAX", "Maximum total number of places listed by the permits of one batch."),
    ("crates/pdp/src/consistency.rs", "REVISION_WAIT_MAX", "Longest time that an `at_least` read waits for its revision. A shorter request deadline takes precedence."),
    ("crates/rpc/src/api.rs", "WATCH_WAIT_MS_MAX", "Longest time that one watch request waits for a change."),
    ("crates/reads/src/watch.rs", "EVENTS_MAX", "Maximum number of events in one watch response."),
    ("node/src/service/write.rs", "WRITE_WAIT", "Time that a node waits for a quorum before it reports a change's outcome as unknown."),
    ("node/src/cluster/writer.rs", "ORG_COMMAND_BYTES_MAX", "Maximum size of one change made with an organisation's credential. An undo is exempt."),
    ("crates/storage/src/codec/effects.rs", "STEP_BYTES_MAX", "Maximum size of the objects that one change writes, after compression."),
    ("crates/storage/src/codec/effects.rs", "STEP_INFLATED_BYTES_MAX", "Maximum size of the objects that one change writes, before compression."),
    ("crates/rpc/src/api/change.rs", "COMMAND_LEVELS_MAX", "Maximum nesting depth of a command."),
    ("crates/rpc/src/api.rs", "READS_MAX", "Maximum number of objects that one change lists for conflict detection."),
    ("node/src/lease.rs", "COPY_PART_BYTES_MAX", "Maximum size of each of the two parts of a follower's copy, before compression."),
    ("node/src/lease.rs", "REPORT_BYTES_MAX", "Maximum size of one upload of a follower's usage and denials."),
    ("node/src/lease.rs", "REPORT_ROWS_MAX", "Maximum number of denials in one such upload. The rest follow in the next ones."),
    ("node/src/service/followers/publisher.rs", "NODE_FOLLOWERS_MAX", "Maximum number of an organisation's followers that one node serves."),
    ("node/src/api/rest/table.rs", "BODY_BYTES_MAX", "Maximum size of the JSON body of a management API request."),
    ("node/src/service/files/mod.rs", "UPLOAD_BYTES_MAX", "Maximum size of a policy file, an import or a call log in a management API request."),
    ("node/src/service/files/mod.rs", "UPLOAD_VALUES_MAX", "Maximum number of keys and values in a policy file in a management API request."),
    ("node/src/service/files/mod.rs", "UPLOAD_LINES_MAX", "Maximum number of lines in a CSV file, or of rows in a sheet, in a management API request."),
    ("node/src/service/files/mod.rs", "UPLOAD_UNPACKED_BYTES_MAX", "Maximum size of a workbook in a management API request, after decompression."),
    ("node/src/api/rest/routes/formats.rs", "LISTED_ERRORS_MAX", "Maximum number of errors in a file that the management API lists. The rest are only counted."),
    ("node/src/service/matrix.rs", "MATRIX_EXPORT_CELLS_MAX", "Maximum number of cells in a matrix that the management API returns as CSV."),
    ("node/src/api/rest/routes/access_reports.rs", "WHO_CAN_EXPORT_MAX", "Maximum number of subjects in a `who-can` report that the management API returns as CSV."),
    ("node/src/service/change_stream.rs", "EVENT_STREAMS_MAX", "Maximum number of event streams per credential and node."),
    ("node/src/api/rest/write.rs", "KEY_CHARS_MAX", "Maximum length of an `Idempotency-Key`."),
    ("node/src/api/scim/body.rs", "USER_BODY_BYTES_MAX", "Maximum size of the body of a SCIM request for a user, or of a search."),
    ("node/src/api/scim/body.rs", "GROUP_BODY_BYTES_MAX", "Maximum size of the body of a SCIM request for a group."),
    ("node/src/api/scim/body.rs", "BODY_VALUES_MAX", "Maximum number of values in the body of a SCIM request. Each comma, opening brace and opening bracket counts as one."),
    ("node/src/api/scim/path.rs", "COMPARISONS_MAX", "Maximum number of comparisons in a SCIM filter."),
    ("node/src/api/scim/query.rs", "SELECTED_MAX", "Maximum number of names in SCIM's `attributes` or `excludedAttributes`."),
    ("node/src/api/scim/query.rs", "PAGE_RESOURCES_MAX", "Maximum number of users or groups in one page of a SCIM list."),
    ("node/src/api/scim/routes.rs", "PAGE_MEMBERS_MAX", "Number of members after which a page of SCIM groups omits the members of further groups."),
    ("crates/admin/src/submit.rs", "BATCH_BYTES_MAX", "Maximum size of one batch of `import` or `apply`. Larger changes are split automatically."),
    ("crates/admin/src/import/limits.rs", "FILE_BYTES_MAX", "Maximum size of a CSV file or a workbook."),
    ("crates/admin/src/import/limits.rs", "ROWS_MAX", "Maximum number of rows in a CSV file or a sheet."),
    ("crates/admin/src/import/limits.rs", "COLUMNS_MAX", "Maximum number of columns in a CSV file or a sheet."),
    ("crates/admin/src/import/limits.rs", "ROW_BYTES_MAX", "Maximum size of a row, and so of a cell, in a CSV file or a sheet."),
    ("crates/admin/src/import/limits.rs", "UNPACKED_BYTES_MAX", "Maximum size of a workbook after decompression. Its cells must fit too, at about 100 bytes each plus twice their text."),
    ("crates/admin/src/import/limits.rs", "SHEETS_MAX", "Maximum number of sheets in a workbook."),
    ("crates/admin/src/import/openapi.rs", "DOCUMENT_BYTES_MAX", "Maximum size of a document for `import openapi`."),
    ("crates/admin/src/import/openapi.rs", "OPERATIONS_MAX", "Maximum number of operations in a document for `import openapi`."),
    ("crates/admin/src/import/openapi/tree.rs", "DOCUMENT_VALUES_MAX", "Maximum number of keys and values in a YAML document for `import openapi`, with its aliases expanded."),
    ("crates/admin/src/import/openapi/tree.rs", "DOCUMENT_DEPTH_MAX", "Maximum nesting depth of a YAML document for `import openapi`."),
    ("crates/admin/src/yaml.rs", "FILE_BYTES_MAX", "Maximum size of a policy file, a test file or a catalogue that `bailiwick` reads, and of its text with its aliases expanded."),
    ("crates/admin/src/yaml.rs", "FILE_VALUES_MAX", "Maximum number of keys and values in a policy file or a test file that `bailiwick` reads, with its aliases expanded. Anchors, aliases, merge keys and documents have no limit of their own."),
    ("crates/admin/src/yaml.rs", "DEPTH_MAX", "Maximum nesting depth of a policy file or a test file."),
    ("crates/admin/src/policy_file.rs", "BATCH_CHANGES_MAX", "Maximum number of objects in one batch of `apply`. Each batch is applied atomically."),
    ("crates/rpc/src/api.rs", "PREVIEW_COMMANDS_MAX", "Maximum number of commands or batches in one preview, `explain --if` or `test --if`."),
    ("crates/admin/src/submit.rs", "PREVIEW_BYTES_MAX", "Maximum size of the commands in one preview."),
    ("crates/reads/src/preview.rs", "CHANGES_LISTED", "Maximum number of changed objects that a preview lists. The rest are only counted."),
    ("crates/policy/src/plan/rows/users.rs", "EMAIL_CHARS_MAX", "Maximum length of an email address."),
    ("crates/rpc/src/reports.rs", "AUDIT_PAGE_MAX", "Maximum number of entries in one page of the audit log."),
    ("crates/reads/src/audit/diff.rs", "DIFF_ENTRIES_MAX", "Maximum number of audit log entries between the two revisions of a `diff`. Large entries count more than once."),
    ("crates/reads/src/audit/diff.rs", "DIFF_OBJECTS_MAX", "Maximum number of changed objects in a `diff`."),
    ("crates/rpc/src/reports.rs", "REACH_PAGE_MAX", "Maximum number of rows in one page of `who-can`, `what-can`, `user scopes` or an AuthZEN search."),
    ("crates/rpc/src/api/usage.rs", "USAGE_PAGE_MAX", "Maximum number of rows in one page of `usage`."),
    ("crates/rpc/src/reports.rs", "DENIES_MAX", "Maximum number of rows that `denies` returns."),
    ("crates/rpc/src/reports.rs", "LINT_MAX", "Maximum number of findings that `lint` lists. The rest are only counted."),
    ("crates/rpc/src/reports.rs", "SUGGEST_CALLS_MAX", "Maximum number of distinct calls that `suggest` analyses."),
    ("crates/rpc/src/reports.rs", "SUGGEST_LEFT_MAX", "Maximum number of uncovered calls that `suggest` lists."),
];

#[rustfmt::skip]
const GATEWAYS: &Limits = &[
    ("crates/pdp/src/http/listener.rs", "HEADER_BYTES_MAX", "Maximum size of a request's headers on the HTTP listener."),
    ("crates/pdp/src/http/ext_authz.rs", "REQUEST_BYTES_MAX", "Maximum size of an Envoy `ext_authz` request."),
    ("crates/pdp/src/gateway.rs", "PLACES_BYTES_MAX", "Maximum size of the list of places in a response header. A permit with a longer list is denied with `places_too_many`."),
    ("crates/pdp/src/http/listener.rs", "STREAMS_MAX", "Maximum number of concurrent requests on one HTTP/2 connection."),
    ("crates/pdp/src/http/listener.rs", "PENDING_MAX", "Maximum number of unauthenticated connections on the HTTP listener."),
    ("crates/pdp/src/http/listener.rs", "HANDSHAKE_TIMEOUT", "Timeout for the TLS handshake on the HTTP listener."),
    ("crates/pdp/src/http/listener.rs", "IDLE_TIMEOUT", "Idle timeout of a connection on the HTTP listener."),
    ("crates/pdp/src/http/listener.rs", "GRACE_PERIOD", "Time that in-flight HTTP requests have to finish when the node closes their connection."),
    ("crates/pdp/src/http/authzen/body.rs", "BODY_BYTES_MAX", "Maximum size of the body of an AuthZEN request."),
    ("crates/pdp/src/http/body.rs", "TIMEOUT_PER_MIB", "Timeout for receiving the body of an HTTP request, for each MiB that its route accepts."),
    ("crates/pdp/src/authzen/json.rs", "DEPTH_MAX", "Maximum nesting depth of an AuthZEN request."),
    ("crates/pdp/src/authzen/json.rs", "STRING_BYTES_MAX", "Maximum size of a string that a node reads from an AuthZEN request."),
    ("crates/pdp/src/authzen/json.rs", "ITEMS_MAX", "Maximum number of evaluations in one AuthZEN request."),
    ("crates/pdp/src/authzen/properties.rs", "PROPERTIES_MAX", "Maximum number of properties of one resource or action in an AuthZEN request."),
    ("crates/pdp/src/http/authzen/mod.rs", "EVALUATION_TIMEOUT", "Longest time that an AuthZEN evaluation waits for its consistency level."),
    ("crates/pdp/src/authn/jwt.rs", "TOKEN_BYTES_MAX", "Maximum size of a JWT."),
    ("crates/pdp/src/authn/jwks/fetch.rs", "SET_BYTES_MAX", "Maximum size of a JSON Web Key Set."),
    ("crates/pdp/src/authn/jwks/fetch.rs", "KEYS_MAX", "Maximum number of keys in a JSON Web Key Set."),
    ("crates/pdp/src/authn/jwks/fetch.rs", "FETCH_TIMEOUT", "Timeout for fetching a JSON Web Key Set."),
    ("crates/pdp/src/authn/jwks.rs", "REFRESH_INTERVAL", "Interval at which a node refreshes each JSON Web Key Set."),
];

#[rustfmt::skip]
const NODE: &Limits = &[
    ("crates/pdp/src/admission/mod.rs", "CONNECTIONS_MAX", "Maximum number of authenticated connections on the client listener, and on the HTTP listener. One organisation can open half this number in total."),
    ("crates/pdp/src/admission/mod.rs", "QUEUE_WAIT_MAX", "Longest time that a request waits for a concurrency or change rate quota before it fails with `overloaded`."),
    ("crates/pdp/src/admission/mod.rs", "WRITES_MAX", "Maximum number of concurrent small changes per organisation. A large change counts as several."),
    ("crates/pdp/src/admission/mod.rs", "REMOTE_CALLS_MAX", "Maximum number of concurrent requests per organisation that involve other nodes."),
    ("crates/pdp/src/authn/mod.rs", "CONNECTION_RECHECK_INTERVAL", "Interval at which a node verifies the credential of an open connection. Every request verifies it too."),
    ("crates/rpc/src/auth_log.rs", "SOURCE_LINES_MAX", "Maximum number of failed authentication attempts that a listener logs per minute for one source and reason."),
    ("crates/rpc/src/auth_log.rs", "LINES_MAX", "Maximum number of failed authentication attempts that a listener logs per minute in total."),
    ("node/src/process.rs", "OPEN_FILES_NEEDED", "Open file limit that a node needs. A lower limit raises an alarm."),
    ("crates/storage/src/disk.rs", "NEAR_FULL_BYTES", "Free disk space below which the cluster refuses changes that add data. On a disk of up to 1 GiB, the threshold is 5%."),
    ("crates/storage/src/views.rs", "VIEWS_KEPT_MAX", "Maximum number of past revisions that a node keeps in memory. Older ones are rebuilt from the audit log."),
    ("crates/storage/src/snapshot/build.rs", "AUDIT_BYTES_MAX", "Maximum size of the audit log in a snapshot. A node that starts from a snapshot fetches older entries afterwards."),
    ("node/src/cluster/backup/downloads.rs", "OPEN_BACKUPS_MAX", "Maximum number of concurrent backup downloads per node. Further ones fail with `overloaded`."),
    ("node/src/cluster/backup/downloads.rs", "CREDENTIAL_DOWNLOADS_MAX", "Maximum number of concurrent backup downloads per credential and node. A further one cancels the least recently read."),
    ("node/src/cluster/membership/plan.rs", "LAG_MAX", "Maximum number of log entries that a node can lag and still be promoted or made the leader."),
    ("crates/pdp/src/usage/queue.rs", "QUEUE_MAX", "Maximum number of grant uses that await counting on a node. `usage` reports dropped uses as `missed`."),
    ("crates/pdp/src/usage/queue.rs", "ORG_MAX", "Maximum number of grant uses per organisation that await counting."),
    ("crates/pdp/src/usage/queue.rs", "BYTES_MAX", "Maximum size of the grant uses that await counting."),
];

#[test]
fn limits_match_the_constants() {
    let _story = Story::begin("reference::limits::limits_match_the_constants");
    Page::read("limits.md").assert_blocks(&[
        ("policy", table_of_file(POLICY_LIMITS)),
        ("requests", table_of_list(REQUESTS)),
        ("gateways", table_of_list(GATEWAYS)),
        ("node", table_of_list(NODE)),
        ("protocol", table_of_file(PROTOCOL_LIMITS)),
    ]);
}

#[test]
fn every_public_maximum_is_listed() {
    let _story = Story::begin("reference::limits::every_public_maximum_is_listed");
    let listed = [REQUESTS, GATEWAYS, NODE].concat();
    let (mut missing, mut found) = (Vec::new(), 0);
    for (path, text) in source::read_all(&["crates/", "node/"]) {
        for Item { name, is_public, .. } in source::constants(&text) {
            if !is_public || !name.ends_with("_MAX") {
                continue;
            }
            found += 1;
            if ![POLICY_LIMITS, PROTOCOL_LIMITS].contains(&path.as_str())
                && !listed.iter().any(|(file, constant, _)| *file == path && *constant == name)
            {
                missing.push(format!("{path}: {name}"));
            }
        }
    }
    assert!(found > 50, "found only {found} constants");
    assert!(missing.is_empty(), "describe these limits in {}: {missing:?}", file!());
}

#[test]
fn values_are_read_as_the_compiler_reads_them() {
    let _story = Story::begin("reference::limits::values_are_read_as_the_compiler_reads_them");
    use bailiwick_policy::limits::{KEY_MS_MAX, REQUESTS_OF_PLATFORM_MAX};
    let constants = source::constants(&source::read(POLICY_LIMITS));
    assert_eq!(evaluate("KEY_MS_MAX", &constants), KEY_MS_MAX);
    assert_eq!(evaluate("REQUESTS_OF_PLATFORM_MAX", &constants), REQUESTS_OF_PLATFORM_MAX as u64);
    assert_eq!(evaluate("9 - 2 - 12 / 2 / 3 << 1", &[]), 10);
}

/// Lists the public constants of a file, with their doc comments.
fn table_of_file(path: &str) -> String {
    let constants = source::constants(&source::read(path));
    let public = constants
        .iter()
        .filter(|constant| constant.is_public && !INTERNAL.contains(&constant.name.as_str()));
    to_table(public.map(|constant| row(constant, &constant.summary, &constants)))
}

fn table_of_list(limits: &Limits) -> String {
    to_table(limits.iter().map(|(path, name, description)| {
        // A definition can refer to constants of these two files too.
        let files = [*path, POLICY_LIMITS, "crates/pdp/src/admission/mod.rs"];
        let constants = source::constants(&files.map(source::read).concat());
        let constant = constants.iter().find(|constant| constant.name == *name);
        row(constant.unwrap_or_else(|| panic!("{path} has no `{name}`")), description, &constants)
    }))
}

fn to_table(rows: impl Iterator<Item = [String; 2]>) -> String {
    table(["Limit", "Value"], rows)
}

fn row(constant: &Item, description: &str, constants: &[Item]) -> [String; 2] {
    const TIME: [(u64, &str); 5] =
        [(86_400_000, "days"), (3_600_000, "h"), (60_000, "min"), (1_000, "s"), (1, "ms")];
    const SIZE: [(u64, &str); 4] =
        [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"), (1, "bytes")];

    let name = &constant.name;
    assert!(!description.is_empty(), "`{name}` has no doc comment");
    let value = evaluate(name, constants);
    let has_unit = |unit: &str| name.split('_').any(|word| word == unit);
    let value = if has_unit("MS") || constant.definition.starts_with("Duration") {
        with_unit(value, &TIME)
    } else if has_unit("S") {
        with_unit(value * 1_000, &TIME)
    } else if has_unit("BYTES") {
        with_unit(value, &SIZE)
    } else if has_unit("CHARS") {
        with_unit(value, &[(1, "characters")])
    } else {
        with_separators(value)
    };
    [description.to_owned(), value]
}

/// Formats a value in the largest unit that divides it.
fn with_unit(value: u64, units: &[(u64, &str)]) -> String {
    let (size, unit) = units.iter().find(|(size, _)| value.is_multiple_of(*size)).expect("a unit");
    match (value / size, *unit) {
        (1, "days") => "1 day".to_owned(),
        (count, unit) => format!("{} {unit}", with_separators(count)),
    }
}

fn with_separators(number: u64) -> String {
    match number / 1_000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", with_separators(thousands), number % 1_000),
    }
}

/// Evaluates a constant expression without parentheses. A `Duration` is in milliseconds.
fn evaluate(expression: &str, constants: &[Item]) -> u64 {
    let value = |text: &str| evaluate(text, constants);
    // The first branch of such a definition is for tests.
    if let Some((_, release)) = expression.split_once(" else { ") {
        return value(release.trim_end_matches(" }"));
    }
    if let Some(seconds) = expression.strip_prefix("Duration::from_secs(") {
        return value(seconds.trim_end_matches(')')) * 1_000;
    }
    for operators in [&[" << "][..], &[" + ", " - "], &[" * ", " / "]] {
        let last = operators.iter().filter_map(|op| Some((expression.rfind(op)?, *op))).max();
        if let Some((at, operator)) = last {
            let (left, right) =
                (value(&expression[..at]), value(&expression[at + operator.len()..]));
            return match operator.trim() {
                "<<" => left << right,
                "+" => left + right,
                "-" => left - right,
                "*" => left * right,
                _ => left / right,
            };
        }
    }
    let operand = expression.trim_end_matches(" as u64");
    match constants.iter().find(|constant| constant.name == operand) {
        Some(constant) => value(constant.definition.split_once(" = ").expect("a value").1),
        None => {
            operand.replace('_', "").parse().unwrap_or_else(|_| panic!("unsupported `{operand}`"))
        }
    }
}
