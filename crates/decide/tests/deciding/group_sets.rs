//! Permission sets of user groups, checked with every question about a sub-module (UM-25).

use bailiwick_decide::index::Index;
use bailiwick_decide::{decide, evaluate};
use bailiwick_fixtures::scenes::*;
use bailiwick_model::permission::Action;
use bailiwick_model::request::{Ask, Context, Request, Subject};
use bailiwick_model::state::State;
use proptest::collection::vec;
use proptest::prelude::*;

const PLACES: [Option<&str>; 5] =
    [None, Some("org"), Some("zone:z1"), Some("concept:c1"), Some("store:north-1")];

fn requests(state: &State) -> Vec<Request<'_>> {
    let mut all = Vec::new();
    for (org, user) in ORGS.into_iter().flat_map(|org| USERS.map(|user| (org, user))) {
        for (module, action) in state
            .platform
            .modules
            .iter()
            .flat_map(|module| Action::ALL.map(|action| (module.id.as_str(), action)))
        {
            all.extend(PLACES.map(|place| Request {
                org,
                subject: Subject::User(user),
                ask: Ask::Module { module, action },
                context: Context { place, ..Context::default() },
            }));
        }
    }
    all
}

proptest! {
    #[test]
    fn um_25_an_inherited_set_decides_like_a_direct_one(direct in staffed()) {
        let inherited = inheriting(direct.clone(), &USERS);
        let index = Index::build(&inherited);
        for request in requests(&direct) {
            let expected = evaluate::decide(&direct, &request);
            prop_assert_eq!(evaluate::decide(&inherited, &request), expected, "{:?}", request);
            prop_assert_eq!(decide(&index, &request), expected, "{:?}", request);
        }
    }

    #[test]
    fn um_25_the_index_follows_sets_members_and_the_clock(
        direct in staffed(),
        steps in vec((prop_oneof![group_sets(), clock(), people_object()], prop::bool::weighted(0.2)), 1..8),
    ) {
        let mut state = inheriting(direct, &USERS);
        let mut index = Index::build(&state);
        for (object, removes) in steps {
            let act = if removes { Act::Remove(object.id()) } else { Act::Put(object) };
            let changes = play(&mut state, &[act]);
            index.apply(&state, &changes);
            for request in requests(&state) {
                prop_assert_eq!(decide(&index, &request), evaluate::decide(&state, &request), "{:?}", request);
            }
        }
    }
}
