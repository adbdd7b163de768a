//! The codes and names that this release sends, besides those of earlier releases. Programs branch
//! on them, so each must keep its spelling.

use bailiwick_tests::tidy;

/// Rejections, lint findings, notes of imports and alarms.
const CODES: &str = "\
    rule_unknown rule_exists rule_invalid hours_unknown hours_invalid may_assign_invalid \
    exclusion_bypassed test_misleading lower_limit_missing limit_ineffective hours_missing \
    dates_unused period_kept period_over follower_outdated follower_certificate follower_clock";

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

/// The types of the other new reads are hidden, so only `requests.txt` records those.
#[test]
fn reads_keep_their_names_and_reply_types() {
    use bailiwick_policy::ids::Tick;
    use bailiwick_rpc::api::*;
    use bailiwick_rpc::call::*;

    fn assert_read<C: Call<Reply = R>, R>(name: &str) {
        assert_eq!(C::NAME, name);
    }

    assert_read::<FollowerRequest, FollowerReply>("follower");
    assert_read::<HistoryStartRequest, Option<Tick>>("history_start");
    assert_read::<ScheduleObjectsRequest, ScheduleObjectsReply>("schedule_objects");
    assert_read::<TestChecksRequest, TestChecksReply>("test_checks");
    assert_read::<UndeliveredRequest, FollowersReply>("undelivered");
}

#[test]
fn variants_keep_their_codes() {
    use bailiwick_policy::report::fleet::Standing;
    use bailiwick_policy::report::overview::NoticeKind;
    use serde_json::json;

    assert_eq!(json!(NoticeKind::UserSuspended), "user_suspended");

    for (standing, code) in [
        (Standing::Removed, "removed"),
        (Standing::Suspended, "suspended"),
        (Standing::Moved, "moved"),
        (Standing::Changed, "changed"),
        (Standing::Unchanged, "unchanged"),
        (Standing::Unknown, "unknown"),
    ] {
        assert_eq!(json!(standing), code);
        assert_eq!(standing.as_str(), code);
    }
}
