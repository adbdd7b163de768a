//! The codes and names that this release sends, besides those of earlier releases. Programs branch
//! on them, so each must keep its spelling.

use bailiwick_tests::tidy;

/// An AuthZEN reason, rejections, input errors and lint findings.
const CODES: &str = "\
    condition_failed follower_invalid exclusion_invalid exclusion_violated erasure_ambiguous \
    session_revoked invalid_duration document_too_large invalid_catalogue invalid_quote \
    time_zone_missing set_inactive";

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
    for code in CODES.split(' ') {
        assert!(source.contains(&format!("\"{code}\"")), "the code `{code}` is gone");
    }
}

#[test]
fn reads_keep_their_names_and_reply_types() {
    use bailiwick_rpc::api::*;
    use bailiwick_rpc::call::*;
    use serde_bytes::ByteBuf;

    fn assert_read<C: Call<Reply = R>, R>(name: &str) {
        assert_eq!(C::NAME, name);
    }

    assert_read::<AbilitiesRequest, AbilitiesReply>("abilities");
    assert_read::<ActionMatrixRequest, ActionMatrixReply>("action_matrix");
    assert_read::<ActionsRequest, ActionsReply>("actions");
    assert_read::<AttachmentsRequest, AttachmentsReply>("attachments");
    assert_read::<AuditQuery, AuditReply>("audit");
    assert_read::<AuditEntryRequest, AuditEntry>("audit_entry");
    assert_read::<RetentionRequest, RetentionReply>("audit_retention");
    assert_read::<DecisionHistoryRequest, DecisionHistoryReply>("decision_history");
    assert_read::<DenialsRequest, DenialsReply>("denials");
    assert_read::<DeniesRequest, DeniesReply>("denies");
    assert_read::<DiffRequest, DiffReply>("diff");
    assert_read::<DirectoriesRequest, DirectoriesReply>("directories");
    assert_read::<ScopesRequest, ScopesReply>("effective_scopes");
    assert_read::<FaultsRequest, FaultsReply>("faults");
    assert_read::<FollowersRequest, FollowersReply>("followers");
    assert_read::<GetRequest, GetReply>("get");
    assert_read::<HoldersRequest, HoldersReply>("holders");
    assert_read::<HoldingsRequest, HoldingsReply>("holdings");
    assert_read::<InverseRequest, ByteBuf>("inverse");
    assert_read::<LintRequest, LintReply>("lint");
    assert_read::<ListRequest, ListReply>("list");
    assert_read::<MatrixRequest, MatrixReply>("matrix");
    assert_read::<NoticesRequest, NoticesReply>("notices");
    assert_read::<HistoryRequest, HistoryReply>("object_history");
    assert_read::<OutcomeRequest, OutcomeReply>("outcome");
    assert_read::<OverviewRequest, OverviewReply>("overview");
    assert_read::<PreviewRequest, PreviewReply>("preview");
    assert_read::<ReviewRequest, ReviewReply>("review");
    assert_read::<ReviewsRequest, ReviewsReply>("reviews");
    assert_read::<RevisionAtRequest, RevisionAtReply>("revision_at");
    assert_read::<RightsRequest, RightsReply>("rights");
    assert_read::<SchedulesRequest, SchedulesReply>("schedules");
    assert_read::<SkippedRequest, SkippedReply>("skipped");
    assert_read::<SuggestRequest, SuggestReply>("suggest");
    assert_read::<SummariesRequest, SummariesReply>("summaries");
    assert_read::<TenuresRequest, TenuresReply>("tenures");
    assert_read::<UsageRequest, UsageReply>("usage");
    assert_read::<WhatCanRequest, WhatCanReply>("what_can");
    assert_read::<WhoCanRequest, WhoCanReply>("who_can");
    assert_read::<WhoAmIRequest, WhoAmI>("whoami");
    assert_read::<ZoneGroupsRequest, ZoneGroupsReply>("zone_groups");
    assert_read::<AuditFeedRequest, AuditFeedReply>("audit_feed");
    assert_read::<CheckRequest, CheckReply>("check");
    assert_read::<AssumedChecksRequest, AssumedChecksReply>("check_assuming");
    assert_read::<DiagnosticsRequest, Vec<NodeDiagnostics>>("diagnostics");
    assert_read::<ExplainRequest, ExplainReply>("explain");
    assert_read::<MemberRef, MemberDetails>("member");
    assert_read::<StatusRequest, ClusterStatus>("status");
    assert_read::<VerifyAuditRequest, AuditVerification>("verify_audit");
    assert_read::<VersionsRequest, VersionReport>("versions");
    assert_read::<WatchRequest, WatchReply>("watch");
}
