//! The codes that this release sends. Programs branch on them, so each must keep its spelling.

use bailiwick_policy::decision::Reason;
use bailiwick_policy::lint::LintCode;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::ApiError;

/// Why a command is rejected.
const REJECTIONS: &str = "\
    forbidden credential_refused conflict request_expired request_ahead request_id_taken \
    cluster_initialised cluster_uninitialised org_unknown org_exists zone_unknown zone_exists \
    zone_in_use concept_unknown concept_exists concept_in_use tree_cycle tree_too_deep \
    store_unknown store_exists till_unknown till_exists till_override_forbidden \
    default_group_required resource_unknown resource_exists resource_in_use endpoint_unknown \
    endpoint_exists endpoint_invalid group_unknown group_inactive builtin_immutable name_taken \
    name_required text_invalid key_repeated too_many nothing_named wrong_kind user_unknown \
    last_owner credential_unknown credential_exists self_lockout group_allocated \
    group_is_default narrow_invalid store_in_use id_retired not_undoable scope_unknown \
    scope_exists scope_in_use entity_unknown control_unknown control_assigned control_empty \
    audience_mismatch audience_immutable direct_control_forbidden member_forbidden \
    user_group_unknown user_group_in_use user_exists email_taken email_invalid owner_only \
    delegation_exceeds_own direct_permission_forbidden place_required place_forbidden \
    level_mismatch permission_unavailable set_unknown set_assigned bounds_invalid role_unknown \
    role_exists role_assigned right_unknown application_unknown application_exists \
    application_only_privilege internal_only_role endpoint_privilege_readonly key_lifetime \
    lifetime_invalid catalogue_invalid reason_required approval_required proposal_unknown \
    self_approval approvers_required issuer_unknown issuer_invalid host_not_allowed";

/// The reasons of decisions.
const REASONS: &str = "\
    permit_group permit_default_group permit_open permit_owner permit_scope permit_own \
    permit_set permit_endpoint_privilege permit_privilege no_access_group resource_none \
    needs_read needs_write endpoint_excluded path_malformed endpoint_unknown endpoint_unmapped \
    org_unknown org_suspended store_unknown store_inactive till_unknown till_suspended \
    scope_missing not_owner out_of_scope permission_missing privilege_missing \
    forbidden_to_applications subject_unknown subject_inactive key_expired state_unavailable \
    behind unavailable compacted place_unknown module_unknown";

/// The codes of lint findings.
const FINDINGS: &str = "\
    endpoint_repeated endpoint_repeated_alike endpoint_unreadable path_no_slash \
    path_empty_segment path_query path_braces_unbalanced path_braces_doubled path_mixed_segment \
    path_dot_segment path_optional path_tail_inside path_escape path_not_understood \
    path_outdated name_blank names_alike endpoint_unmapped endpoint_resource_unknown \
    endpoint_replaces resources_alike resource_empty grant_inert narrow_inert group_empty \
    group_unused default_overbroad default_missing place_suspended observing name_lies \
    module_unknown create_without_view set_tombstone set_empty set_unused grant_unmakeable \
    endpoint_writes_by_read endpoint_scopeless scope_odd scope_unused scope_tombstone \
    control_unused control_tombstone user_group_empty role_unused role_tombstone \
    role_narrows_nothing role_inert application_powerless application_keyless issuer_unreachable \
    issuer_plain";

#[test]
fn rejection_codes_reasons_and_lint_codes_are_spelled_as_released() {
    for code in REJECTIONS.split(' ') {
        assert_eq!(parse::<RejectionCode>(code).as_str(), code);
    }
    for code in REASONS.split(' ') {
        assert_eq!(parse::<Reason>(code).as_str(), code);
    }
    for code in FINDINGS.split(' ') {
        assert_eq!(parse::<LintCode>(code).as_str(), code);
    }
}

#[test]
fn error_codes_are_spelled_as_released() {
    assert_eq!(ApiError::BAD_REQUEST, "bad_request");
    assert_eq!(ApiError::FORBIDDEN, "forbidden");
    assert_eq!(ApiError::NOT_FOUND, "not_found");
    assert_eq!(ApiError::UNAVAILABLE, "unavailable");
    assert_eq!(ApiError::BEHIND, "behind");
    assert_eq!(ApiError::COMPACTED, "compacted");
    assert_eq!(ApiError::OVERLOADED, "overloaded");
    assert_eq!(ApiError::DISK_FULL, "disk_full");
    assert_eq!(ApiError::OUTCOME_UNKNOWN, "outcome_unknown");
    assert_eq!(ApiError::NODE_KNOWN, "node_known");
    assert_eq!(ApiError::NODE_RETIRED, "node_retired");
    assert_eq!(ApiError::NODE_UNKNOWN, "node_unknown");
    assert_eq!(ApiError::NODE_NOT_EMPTY, "node_not_empty");
    assert_eq!(ApiError::ADDRESS_TAKEN, "address_taken");
    assert_eq!(ApiError::NOT_VOTER, "not_voter");
    assert_eq!(ApiError::LEARNER_BEHIND, "learner_behind");
    assert_eq!(ApiError::VOTER_BEHIND, "voter_behind");
    assert_eq!(ApiError::QUORUM_AT_RISK, "quorum_at_risk");
    assert_eq!(ApiError::BACKUP_GONE, "backup_gone");
    assert_eq!(ApiError::LAST_VOTER, "last_voter");
}

fn parse<T: serde::de::DeserializeOwned>(code: &str) -> T {
    serde_json::from_value(code.into()).unwrap_or_else(|_| panic!("the code `{code}` is gone"))
}
