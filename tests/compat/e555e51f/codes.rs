//! The codes that this release sends, besides those in `4a0de200/codes.rs`. Programs branch on them,
//! so each must keep its spelling.

use bailiwick_policy::decision::{Obligations, Verdict};
use bailiwick_rpc::api::ApiError;
use bailiwick_tests::tidy;

/// Why a command is rejected.
const REJECTIONS: &str = "\
    service_account_forbidden review_unknown review_exists review_closed review_open \
    right_not_held self_review schedule_unknown schedule_finished schedule_not_due \
    version_required idempotency_key_reused action_table_invalid user_active user_erased \
    directory_in_use directory_invalid directory_owned directory_protected directory_unknown \
    user_name_taken external_id_taken id_token_used sign_in_ended";

/// The errors of gateways, AuthZEN and the management API.
const HTTP_ERRORS: &str = "\
    caller_unknown gateway_refused request_malformed places_too_many issuer_unavailable \
    action_unknown obligations_unsupported unauthenticated route_unknown method_not_allowed \
    body_timeout precondition_failed partially_applied body_too_large media_type_unsupported";

/// The errors of the CLI, and those of input files.
const INPUT_ERRORS: &str = "\
    usage local refused signed_out identity_provider import_faulty reader_gone invalid_consistency \
    invalid_receipt invalid_revision invalid_grant invalid_endpoint invalid_object_id \
    invalid_value invalid_reason missing_org change_empty too_large_to_preview invalid_yaml \
    invalid_encoding document_empty wrong_content unprocessed_text export_of_other_org \
    invalid_policy_file export_truncated tests_empty catalogue_stale serialization_failed \
    invalid_layout not_csv wrong_file_kind file_too_large invalid_workbook invalid_sheet \
    invalid_header damaged_cell missing_value conflicting_rows id_conflict not_default_group \
    invalid_openapi row_too_large";

/// The codes of lint findings.
const FINDINGS: &str = "\
    credential_creator_inactive owners_all_linked member_unlinked issuer_keys_unavailable \
    issuer_email_assumed";

/// These codes are strings, which no public type lists.
#[test]
fn the_programs_still_have_every_released_code() {
    let is_program = |path: &str| {
        ["crates/", "node/", "tui/"].iter().any(|root| path.starts_with(root))
            && path.ends_with(".rs")
            && !path.contains("/tests")
    };
    let files = tidy::files();
    let sources = files.iter().filter(|(path, _)| is_program(path));
    let source: String = sources.filter_map(|(_, text)| text.split("mod tests {").next()).collect();
    for code in [REJECTIONS, HTTP_ERRORS, INPUT_ERRORS, FINDINGS].join(" ").split(' ') {
        assert!(source.contains(&format!("\"{code}\"")), "the code `{code}` is gone");
    }
}

#[test]
fn verdicts_obligations_and_error_codes_are_spelled_as_released() {
    let verdicts = [Verdict::Permit, Verdict::Deny, Verdict::Indeterminate];
    assert_eq!(verdicts.map(Verdict::as_str), ["permit", "deny", "indeterminate"]);
    for name in ["omit_pci", "mask", "own_only", "places", "empty"] {
        assert!(Obligations::all().names().any(|known| known == name), "`{name}` is gone");
    }
    assert_eq!(ApiError::UNSUPPORTED, "unsupported");
    assert_eq!(ApiError::VERSION_UNSUPPORTED, "version_unsupported");
    assert_eq!(ApiError::NODE_RUNNING, "node_running");
    assert_eq!(ApiError::NODE_UNREACHABLE, "node_unreachable");
}
