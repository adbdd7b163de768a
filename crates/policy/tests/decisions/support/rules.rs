//! Random objects of cluster version 4: rules, opening hours, placed memberships and `may-assign`.

use bailiwick_policy::model::access_rule::{AccessRule, RuleTerms};
use bailiwick_policy::model::hours::{Hours, Opening};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::place::Place;
use bailiwick_policy::stored::{Attachment, AttachmentValue};
use bailiwick_policy::version::ClusterVersion;
use proptest::collection::btree_set;
use proptest::sample::subsequence;

use super::people::{USER_GROUPS, bounds, id, own_group, place, places};
use super::*;

pub const RULES: [&str; 4] = ["till", "north", "late", "override"];
/// `gift/read` is also a standard action, which a scope permits.
pub const RULE_ACTIONS: [&str; 3] = ["refund/issue", "refund/void", "gift/read"];

/// The requests of `answers::permitted_samples` pass and fail each of these.
const TESTS: [&str; 6] = [
    "resource.amount in 0..50",
    "resource.amount <= 30",
    "resource.amount <= resource.paid",
    "creator != subject",
    "context.cashier != subject",
    "store is open",
];

/// Any object that cluster version 4 has introduced.
pub fn version_4_object() -> BoxedStrategy<Stored> {
    prop_oneof![4 => rule(), 3 => placed_memberships(), 2 => hours(), 1 => may_assign()].boxed()
}

/// Adds those of the objects whose user, user group or place exists.
pub fn with_version_4(mut state: State, objects: Vec<Stored>) -> State {
    for object in objects {
        let org = &state.orgs[object.org().unwrap()];
        let has_parent = match &object {
            Stored::Rule(rule) => org.user_groups.contains_key(&rule.terms.group),
            Stored::Hours(hours) => hours.place.is_known(org),
            other => state.get(&other.attachment().unwrap().target).is_some(),
        };
        if has_parent {
            state.put(&object);
        }
    }
    state
}

/// Like [`state`], but nearly every place, user and group exists, so that rules and placed
/// memberships decide many requests.
pub fn state_with_rules() -> impl Strategy<Value = State> {
    (staffed(), vec(group_sets(), 4..12), vec(version_4_object(), 15..40)).prop_map(
        |(mut state, sets, objects)| {
            state.cluster_version = ClusterVersion::V4;
            with_version_4(inheriting(state, &["bob"]), [sets, objects].concat())
        },
    )
}

fn rule() -> impl Strategy<Value = Stored> {
    let tests = subsequence(&TESTS[..], 0..=2);
    let terms = (user_group(), select(&RULE_ACTIONS[..]), tests, limits(), limits(), bounds());
    let terms = terms.prop_map(|(group, allow, tests, at, except, bounds)| {
        let tests = tests.into_iter().map(id).collect();
        RuleTerms { group, allow: id(allow), tests, at, except, bounds }
    });

    (select(&ORGS[..]), select(&RULES[..]), terms).prop_map(|(org, rule, terms)| {
        AccessRule { org: id(org), id: id(rule), terms, meta: Meta::default() }.into()
    })
}

/// The places or the exceptions of a rule, which never name the organisation.
fn limits() -> impl Strategy<Value = Vec<Place>> {
    places(0).prop_map(|places| if places.contains(&Place::Org) { Vec::new() } else { places })
}

fn hours() -> impl Strategy<Value = Stored> {
    let weekly = subsequence(vec!["Mon-Sat 08:00-20:00", "Sun 10:00-18:00"], 0..=2)
        .prop_map(|windows| Opening::Weekly(windows.into_iter().map(id).collect()));
    let dated = option::of(Just("08:00-12:00")).prop_map(|window| Opening::Dated {
        date: id("2025-06-16"),
        windows: window.into_iter().map(id).collect(),
    });

    let opening = prop_oneof![3 => weekly, 1 => dated];
    (select(&ORGS[..]), place(), opening).prop_map(|(org, place, opening)| {
        let place = if matches!(place, Place::Concept(_)) { Place::Org } else { place };
        Hours { org: id(org), place, opening, meta: Meta::default() }.into()
    })
}

fn placed_memberships() -> impl Strategy<Value = Stored> {
    let one = (user_group(), place(), bounds())
        .prop_map(|(group, place, bounds)| PlacedMembership { group, place, bounds });

    (select(&ORGS[..]), select(&USERS[..]), vec(one, 1..4)).prop_map(|(org, user, mut all)| {
        // Planning would unite the periods of a group at one place.
        all.sort();
        all.dedup_by(|left, right| left.group == right.group && left.place == right.place);

        let target = ObjectId::User(id(org), id(user));
        let value = AttachmentValue::PlacedMemberships(all.into_iter().collect());
        Attachment { org: id(org), target, value, meta: Meta::default() }.into()
    })
}

/// Only the first group has targets, because a target cannot have its own.
fn may_assign() -> impl Strategy<Value = Stored> {
    let targets = btree_set(select(&USER_GROUPS[1..]).prop_map(id), 1..3);

    (select(&ORGS[..]), targets).prop_map(|(org, targets)| {
        let target = ObjectId::UserGroup(id(org), id(USER_GROUPS[0]));
        let value = AttachmentValue::MayAssign(targets);
        Attachment { org: id(org), target, value, meta: Meta::default() }.into()
    })
}

fn user_group() -> impl Strategy<Value = UserGroupId> {
    prop_oneof![4 => select(&USER_GROUPS[..]).prop_map(id), 1 => Just(own_group("bob"))]
}
