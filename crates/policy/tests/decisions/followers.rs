//! A follower's copy against the whole state, for arbitrary objects and requests.

use std::sync::Arc;

use bailiwick_policy::decide::evaluate::people::places;
use bailiwick_policy::decide::request::{Context, Request, Subject, Verdict};
use bailiwick_policy::decide::{PolicyView, decide, evaluate};
use bailiwick_policy::follower::Follower;
use bailiwick_policy::object::User;
use bailiwick_policy::place::{Place, cover};
use bailiwick_policy::reach::Reach;
use bailiwick_policy::report::projection::{Projector, assemble};
use bailiwick_policy::state::State;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use crate::support::*;

const PLACES: [&str; 6] = ["org", "zone:z1", "zone:z2", "concept:c1", "store:north-1", "store:s"];

fn copy_of(state: &State, follower: &Follower) -> PolicyView {
    let projector = Projector::new(state, &state.orgs["acme"]);
    let parts =
        [projector.common(|_, _| Vec::new()), projector.local(follower)].map(|it| it.redact());
    PolicyView::new(assemble(parts.each_ref(), state.revision, state.clock))
}

proptest! {
    #[test]
    fn a_copy_never_permits_more_and_agrees_at_its_place(
        mut state in state(),
        (place, org_wide_users) in (select(&PLACES), any::<bool>()),
        inquiries in vec(inquiry(), 200),
    ) {
        for site in sites("acme") {
            if state.get(&site.id()).is_none() {
                state.put(&site);
            }
        }
        let mut follower = Follower::new(place.parse().unwrap());
        follower.org_wide_users = org_wide_users;
        let (copy, org) = (copy_of(&state, &follower), &state.orgs["acme"]);
        let stores = org.stores_in(&follower.place);
        for inquiry in &inquiries {
            let request = inquiry.request();
            if decide(&copy.index, &request).verdict() == Verdict::Permit {
                prop_assert_eq!(evaluate::decide(&state, &request).verdict(), Verdict::Permit, "{:?}", request);
                let limits = places(&copy.state, &request);
                prop_assert!(limits.iter().all(|it| follower.place.covers(org, it)), "{:?}", limits);
            }
            for code in &stores {
                let (store, text) = (Place::Store(code.clone()), format!("store:{code}"));
                let works_there = |user: &Arc<User>| match Reach::of_user(user) {
                    Reach::Everywhere => org_wide_users,
                    Reach::At(own) => cover(&own, org, &store),
                };
                let is_included = match request.subject {
                    Subject::User(id) => org.users.get(id).is_some_and(works_there),
                    Subject::Application(_) => true,
                    Subject::Store(id) | Subject::Till(id) => id.split('/').next() == Some(code.as_str()),
                };
                let context = Context { place: Some(&text), ..request.context };
                let there = Request { org: "acme", context, ..request };
                let [own, whole] = [decide(&copy.index, &there), evaluate::decide(&state, &there)]
                    .map(|it| (it.verdict() == Verdict::Permit).then_some(it));
                prop_assert!(own == whole || own.is_none() && !is_included, "{:?}: {:?}, {:?}", there, own, whole);
            }
        }
    }
}
