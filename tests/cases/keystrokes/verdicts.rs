//! The verdict on every endpoint for every till, to show that a change has altered none.

use std::collections::BTreeSet;

use bailiwick_policy::report::list::List;
use bailiwick_rpc::api::{At, WhatCanRequest};
use bailiwick_tests::harness::Caller;

/// The calls that are permitted, each as its store, till and endpoint. All others are denied.
pub type Permitted = BTreeSet<(String, String, String)>;

/// Has the node's index decide every endpoint for every till. Unlike checks, these decisions are not
/// recorded, so they are no part of the script's traffic.
pub async fn permitted(caller: &Caller, org: &str) -> Permitted {
    let list = List::Tills { store: None };
    let tills = caller.rows(org, list, At::Linearizable).await.expect("the tills").window;
    assert!(!tills.more_after, "the tills fit on one page");

    let mut permitted = Permitted::new();
    for item in tills.items {
        let key = item.key();
        let (store, till) = key.split_once('/').expect("a till's key");
        let request = WhatCanRequest {
            org: org.parse().ok(),
            subject: format!("till:{key}"),
            ..WhatCanRequest::default()
        };

        let reply = caller.what_can(request).await.expect("the till's endpoints");
        assert_eq!(reply.next, None, "the endpoints fit on one page");
        for row in reply.can.endpoints {
            permitted.insert((store.to_owned(), till.to_owned(), row.endpoint.to_string()));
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

    let losers = BTreeSet::from_iter(before.difference(now).map(|(store, ..)| store.clone()));
    assert_eq!(losers, BTreeSet::from_iter(stores.iter().cloned()), "the stores that lost calls");
}
