//! Today's programs against the recorded interfaces of the newest release.

use std::collections::BTreeSet;

use bailiwick_tests::compat::{
    NEWEST_RELEASE, Release, commands, follower, http, options, requests,
};
use bailiwick_tests::tidy;
use clap::CommandFactory;

use super::programs;

/// The methods that the release's client calls, other than `Call`.
const METHODS: &str = "\
    Check CheckMany Explain Submit Outcome Preview Faults Inverse Whoami List Get Watch Audit \
    AuditEntry Diff Usage Suggest WhoCan WhatCan EffectiveScopes Holdings Lint Status Node \
    ChangeMembers Backup Matrix Holders RevisionAt DecisionHistory CheckAssuming Denials Reviews \
    Review Rights Abilities Overview AuditFeed ObjectHistory VerifyAudit Attachments Directories \
    Select Schedules Report Upgrade Member Issuers SignIn Refresh SignOut";

/// The reads that the release's client sends through `Call`.
const READS: &str = "\
    action_matrix actions audit_retention deferred_preview diagnostics failed_nodes follower \
    followers hidden_holders history_start hours last_backup lint_in_use list list_in_use \
    matrix_in_use may_assign names notices offline_access overview_in_use placed_members rules \
    schedule_objects skipped summaries tenures test_checks undelivered zone_groups";

fn release() -> Release {
    Release::new(NEWEST_RELEASE)
}

#[test]
fn subcommands_flags_and_environment_variables_still_exist() {
    let cli = bailiwick_cli::presented();
    let node = bailiwick_node::cli::Cli::command();
    release().assert_compatible(&options::observe(&release(), cli, node));
}

#[tokio::test]
async fn commands_keep_their_exit_codes_json_fields_and_request_ids() {
    release().assert_compatible(&commands::observe(&release(), &programs()).await);
}

#[tokio::test]
async fn http_routes_and_metrics_answer_as_recorded() {
    release().assert_compatible(&http::observe(&release(), &programs()).await);
}

#[tokio::test]
async fn recorded_polls_and_their_replies_are_understood() {
    follower::check_protocol(&release(), &programs()).await;
}

#[tokio::test]
async fn recorded_requests_get_replies_with_every_recorded_field() {
    release().assert_compatible(&requests::replay(&release(), &programs()).await);
}

#[test]
fn the_recorded_requests_call_every_method() {
    let steps = release().transcript(requests::REQUESTS).steps;
    let calls = steps.iter().flat_map(|step| step.result.as_array().expect("calls"));
    let succeeded = calls.filter_map(|call| {
        let method = call["method"].as_str().expect("a method");
        let name = call["read"].as_str().unwrap_or(method);
        (!call["reply"]["message"]["Ok"][method]["Ok"].is_null()).then_some(name)
    });

    let all = METHODS.split(' ').chain(READS.split(' '));
    assert_eq!(BTreeSet::from_iter(succeeded), BTreeSet::from_iter(all));
}

/// Programs branch on codes, and many of them are strings that no type lists.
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

    let codes = std::fs::read_to_string(release().directory.join("codes.txt")).expect("the codes");
    let gone = codes.lines().filter(|code| !source.contains(&format!("\"{code}\"")));
    release()
        .assert_no_differences(gone.map(|code| format!("the code `{code}` is gone")).collect());
}
