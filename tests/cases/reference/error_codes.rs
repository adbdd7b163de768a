//! Compares the tables of `error-codes.md` with the codes that the programs can return.

use std::collections::BTreeSet;

use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Obligations, Reason, Verdict};
use bailiwick_policy::model::outcome::RejectionCode;
use bailiwick_policy::report::lint::LintCode;

use super::page::{Page, rows};
use super::source;

const PAGE: &str = "error-codes.md";

#[test]
fn policy_codes_are_listed() {
    let page = Page::read(PAGE);

    page.assert_lists("Rejection codes", RejectionCode::ALL);
    page.assert_lists("Lint codes", LintCode::ALL);
    page.assert_lists("Obligations", Obligations::all().names());
    for (heading, verdict) in [
        ("Permit reasons", Verdict::Permit),
        ("Denial reasons", Verdict::Deny),
        ("Indeterminate reasons", Verdict::Indeterminate),
    ] {
        page.assert_lists(heading, Reason::ALL.iter().filter(|reason| reason.verdict() == verdict));
        assert!(page.text.contains(&format!("| `{verdict}` | {} |", verdict.code())));
    }
}

#[test]
fn api_codes_are_listed() {
    let page = Page::read(PAGE);
    for (heading, file, header) in [
        ("API errors", "crates/rpc/src/api.rs", "impl ApiError"),
        ("Connection errors", "crates/rpc/src/preface.rs", "impl RefusalCode"),
        ("Errors between nodes", "crates/rpc/src/peer.rs", "impl PeerFaultCode"),
    ] {
        page.assert_lists(heading, source::codes(&source::body(&source::read(file), header)));
    }
}

#[test]
fn gateway_codes_are_listed() {
    let (page, gateway) = (Page::read(PAGE), source::read("crates/pdp/src/gateway.rs"));
    let not_errors = ["permit", "deny", "places", "bearer"];
    let codes = source::codes(&gateway);
    page.assert_lists(
        "Gateway errors",
        codes.iter().filter(|code| !not_errors.contains(&&***code)),
    );

    let arms = source::body(&gateway, "fn status(self) -> u16");
    let statuses = arms.lines().filter_map(|line| line.split_once(" => ")?.1.strip_suffix(','));
    page.assert_lists("Gateway responses", statuses);
}

#[test]
fn authzen_reasons_are_listed() {
    let code = source::read("crates/pdp/src/obligations.rs");
    let constants = code.lines().filter(|line| line.starts_with("pub") && line.contains(" const "));
    let of_api = constants.filter_map(|line| line.split('"').nth(1));
    let of_actions = DecisionReason::OF_ACTIONS.map(DecisionReason::as_str);
    Page::read(PAGE).assert_lists("AuthZEN reasons", of_api.chain(of_actions));
}

#[test]
fn management_api_codes_are_listed() {
    let code = source::read("node/src/api/rest/problem.rs");
    Page::read(PAGE)
        .assert_lists("Management API errors", source::codes(&source::body(&code, "mod code")));
}

#[test]
fn cli_codes_are_listed() {
    let mut codes = BTreeSet::new();
    for (_, text) in source::read_all(&["crates/cli/src/", "crates/admin/"]) {
        let returns_codes = |line: &str| line.contains("fn code(") || line == "impl RowErrorCode {";
        for body in source::bodies(&text, returns_codes) {
            codes.extend(source::codes(&body));
        }
    }
    Page::read(PAGE).assert_lists("CLI errors", codes);
}

#[test]
fn exit_codes_are_listed() {
    let page = Page::read(PAGE);
    let variants = source::body(&source::read("crates/cli/src/exit.rs"), "enum Exit");
    let codes = variants.lines().filter_map(|line| line.split_once(" = ")?.1.strip_suffix(','));
    page.assert_lists("Exit codes of bailiwick", codes);

    // Success, failure and clap's usage error have no constant.
    let files = source::read_all(&["node/"]);
    let constants: Vec<_> = files.iter().flat_map(|(_, text)| source::constants(text)).collect();
    let named = constants.iter().filter(|constant| constant.name.starts_with("EXIT_"));
    let named = named.filter_map(|constant| constant.definition.rsplit(' ').next());
    page.assert_lists("Exit codes of bailiwick-node", named.chain(["0", "1", "2"]));
}

#[test]
fn every_code_is_explained() {
    let page = Page::read(PAGE);
    let is_sentence = |cell: &&str| cell.ends_with('.');
    let incomplete: Vec<&str> = rows(&page.text)
        .filter(|row| row[0] != "`0`" && !row.last().is_some_and(is_sentence))
        .map(|row| row[0])
        .collect();
    assert_eq!(incomplete, [""; 0]);
}
