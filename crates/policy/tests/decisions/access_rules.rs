//! Rules and placed memberships in random organisations: the index against the reference evaluator,
//! and the properties on which older followers and clients rely.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::decide::request::{Ask, Context, EntityAction, Request, Subject, Verdict};
use bailiwick_policy::decide::{decide, decide_noting, evaluate};
use bailiwick_policy::index::Index;
use bailiwick_policy::object::{AttachmentKind, Membership, Object, User, UserMore};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::State;
use bailiwick_policy::usage::{RecentUses, used_by};
use bailiwick_testkit::answers::permitted_samples;
use proptest::collection::vec;
use proptest::prelude::*;

const PLACES: [Option<&str>; 6] = [
    None,
    Some("zone:z1"),
    Some("zone:z2"),
    Some("concept:c1"),
    Some("store:north-1"),
    Some("store:s"),
];

/// Requests of every kind by each user of `acme`, with and without a place.
fn requests(state: &State) -> Vec<Request<'_>> {
    let mut asks = Vec::from(RULES.map(|rule| Ask::Rule { rule }));
    asks.extend(SCOPES[..5].iter().map(|scope| Ask::Scope { scope }));
    asks.push(Ask::Entity { entity: "gift", action: EntityAction::View });
    for module in &state.platform.modules {
        let module = module.id.as_str();
        asks.extend([Action::View, Action::Edit].map(|action| Ask::Module { module, action }));
    }
    for endpoint in state.orgs["acme"].endpoints.values() {
        asks.push(Ask::Endpoint { method: &endpoint.method, path: &endpoint.template });
    }

    asks.into_iter().flat_map(by_everyone).collect()
}

fn by_everyone(ask: Ask<'_>) -> impl Iterator<Item = Request<'_>> {
    USERS.into_iter().flat_map(move |user| {
        PLACES.map(|place| {
            let context = Context { place, ..Context::default() };
            Request { org: "acme", subject: Subject::User(user), ask, context }
        })
    })
}

fn without(state: &State, is_omitted: impl Fn(&Object) -> bool) -> State {
    let mut reduced = state.clone();
    state.objects().filter(is_omitted).for_each(|object| reduced.remove(&object.id()));
    reduced
}

fn is_attachment(object: &Object, kind: AttachmentKind) -> bool {
    object.attachment().is_some_and(|attachment| attachment.value.kind() == kind)
}

fn is_rule_object(object: &Object) -> bool {
    matches!(object, Object::Rule(_) | Object::Hours(_))
        || is_attachment(object, AttachmentKind::PlacedMemberships)
        || is_attachment(object, AttachmentKind::MayAssign)
}

/// A user who needs no placed memberships to have the same access at one place.
fn with_ordinary_memberships(state: &State, user: &User, at: &Place) -> Object {
    let org = &state.orgs["acme"];
    let mut more = user.more().clone();
    if !more.places.iter().any(|own| own.covers(org, at)) {
        more =
            UserMore { audience: more.audience, places: vec![at.clone()], ..UserMore::default() };
    }

    let placed = org.attachments.placed_memberships(&user.id).iter();
    let there = placed.filter(|it| it.place.covers(org, at));
    more.groups.extend(there.map(|it| Membership { group: it.group.clone(), bounds: it.bounds }));
    Object::User(Arc::new(user.with_more(more)))
}

fn step() -> impl Strategy<Value = Act> {
    let object =
        prop_oneof![4 => rule_object(), 2 => clock(), 1 => group_sets(), 4 => people_object()];
    (object, prop::bool::weighted(0.2))
        .prop_map(|(it, removes)| if removes { Act::Remove(it.id()) } else { Act::Put(it) })
}

proptest! {
    #[test]
    fn the_index_follows_rules_placed_memberships_and_the_clock(
        mut state in state_with_rules(),
        batches in vec(vec(step(), 0..6), 1..4),
    ) {
        let mut index = Index::build(&state);
        for acts in batches {
            let changes = play(&mut state, &acts);
            index.apply(&state, &changes);

            for request in requests(&state) {
                prop_assert_eq!(decide(&index, &request), evaluate::decide(&state, &request), "{:?}", request);
            }
        }
    }

    #[test]
    fn omitting_every_rule_object_never_widens_access(state in state_with_rules()) {
        let reduced = without(&state, is_rule_object);
        let indexes = [&state, &reduced].map(Index::build);

        for request in requests(&state) {
            let [complete, partial] = indexes.each_ref().map(|index| decide(index, &request));
            if partial.verdict() == Verdict::Permit {
                prop_assert_eq!(complete.verdict(), Verdict::Permit, "{:?}", request);
                prop_assert_eq!(complete.obligations.either(partial.obligations), complete.obligations, "{:?}", request);
            }
        }

        for action in RULE_ACTIONS {
            for request in by_everyone(Ask::Scope { scope: "" }) {
                let partial = permitted_samples(&reduced, action, &request);
                let is_covered = partial.is_empty() || partial.is_subset(&permitted_samples(&state, action, &request));
                prop_assert!(is_covered, "{}: {:?}", action, request);
            }
        }
    }

    #[test]
    fn um_2_a_placed_membership_decides_like_an_ordinary_one_at_its_place_only(state in state_with_rules()) {
        let index = Index::build(&state);
        let mut ordinary = without(&state, |it| is_attachment(it, AttachmentKind::PlacedMemberships));

        for place in PLACES.into_iter().flatten() {
            for user in state.orgs["acme"].users.values() {
                ordinary.put(&with_ordinary_memberships(&state, user, &place.parse().unwrap()));
            }
            for request in requests(&state).iter().filter(|it| it.context.place == Some(place)) {
                let [found, expected] = [decide(&index, request), evaluate::decide(&ordinary, request)]
                    .map(|it| (it.verdict() == Verdict::Permit).then_some(it));
                prop_assert_eq!(found, expected, "{:?}", request);
            }
        }
    }

    #[test]
    fn usage_marks_hide_no_use_of_a_rule_or_a_placed_membership(state in state_with_rules()) {
        let index = Index::build(&state);

        for _minute in 0..2 {
            let recent = RecentUses::new(11);
            let mut credited = BTreeSet::new();
            for request in requests(&state) {
                let (decision, is_new) = decide_noting(&index, &request, &recent);
                if decision.verdict() == Verdict::Permit {
                    let used = used_by(&state, &request);
                    prop_assert!(is_new || used.is_subset(&credited), "{:?} uses {:?}", request, used);
                    credited.extend(used);
                }
            }
            index.forget_use();
        }
    }
}
