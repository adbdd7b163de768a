//! The verdict on every endpoint for every till, to show that a change has altered none.

use std::collections::BTreeSet;

use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{AssumedCheck, AssumedChecksRequest, At};
use bailiwick_tests::harness::Caller;

/// The checks in one request.
const BATCH: usize = 2_000;

/// The calls that are permitted, each as `SUBJECT METHOD PATH`. All others are denied.
pub type Permitted = BTreeSet<String>;

/// Decides every call. The checks are not recorded, so they are no part of the script's traffic.
pub async fn permitted(caller: &Caller, org: &str) -> Permitted {
    let mut permitted = Permitted::new();
    for batch in every_call(caller, org).await.chunks(BATCH) {
        let request = AssumedChecksRequest {
            org: Some(org.to_owned()),
            given: Vec::new(),
            checks: batch.to_vec(),
            at: At::Linearizable,
        };
        let answers = caller.check_assuming(request).await.expect("the checks are decided").answers;
        assert_eq!(answers.len(), batch.len());

        for (AssumedCheck { subject, action, resource, .. }, answer) in batch.iter().zip(answers) {
            assert_ne!(answer.reply.decision, "indeterminate", "{subject} {action} {resource}");
            if answer.reply.decision == "permit" {
                permitted.insert(format!("{subject} {action} {resource}"));
            }
        }
    }

    assert!(!permitted.is_empty(), "no till may call anything");
    permitted
}

/// Asserts that no call has become permitted, and that only those of these stores have become
/// denied, each of which has lost one.
pub fn assert_only_lost(before: &Permitted, now: &Permitted, stores: &[String]) {
    let gained = Vec::from_iter(now.difference(before).take(5));
    assert!(gained.is_empty(), "these calls were denied before: {gained:?}");

    let store_of = |call: &String| {
        let (store, _) = call.strip_prefix("till:")?.split_once('/')?;
        Some(store.to_owned())
    };
    let losers = BTreeSet::from_iter(before.difference(now).filter_map(store_of));
    assert_eq!(losers, BTreeSet::from_iter(stores.iter().cloned()), "the stores that lost calls");
}

async fn every_call(caller: &Caller, org: &str) -> Vec<AssumedCheck> {
    let tills = whole_list(caller, org, List::Tills { store: None }).await;
    let endpoints = whole_list(caller, org, List::Endpoints { resource: None, class: None }).await;

    let mut calls = Vec::new();
    for item in &endpoints {
        let Item::Endpoint { endpoint } = item else { continue };
        let path = example_path(&endpoint.template.to_string());
        calls.extend(tills.iter().map(|till| AssumedCheck {
            subject: format!("till:{}", till.key()),
            action: endpoint.method.to_string(),
            resource: path.clone(),
            ..AssumedCheck::default()
        }));
    }
    calls
}

async fn whole_list(caller: &Caller, org: &str, list: List) -> Vec<Item> {
    let window = caller.rows(org, list, At::Linearizable).await.expect("a list").window;
    assert!(!window.more_after, "the list has more than one page");
    window.items
}

/// A path that a template matches.
fn example_path(template: &str) -> String {
    let segments = template.split('/').map(|it| if it.starts_with('{') { "7" } else { it });
    Vec::from_iter(segments).join("/")
}
