//! The codes and names that this release sends, besides those of earlier releases. Programs branch
//! on them, so each must keep its spelling.

use bailiwick_tests::tidy;

/// Errors and notes of imports, lint findings and alarms.
const CODES: &str = "\
    too_many_leavers row_inactive other_jobs_kept groups_spread joiners movers leavers rehires \
    loans_ended skipped limit_expires hours_suspicious directory_refused follower_block";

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
    use bailiwick_policy::ids::Tick;
    use bailiwick_rpc::call::*;

    fn assert_read<C: Call<Reply = R>, R>(name: &str) {
        assert_eq!(C::NAME, name);
    }

    assert_read::<HiddenHoldersRequest, u64>("hidden_holders");
    assert_read::<LastBackupRequest, Option<Tick>>("last_backup");
    assert_read::<OfflineAccessRequest, FollowersReply>("offline_access");
}
