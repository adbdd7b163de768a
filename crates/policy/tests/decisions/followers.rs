//! A follower's copy against the whole state, for arbitrary objects and requests.

use std::sync::Arc;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::decide::evaluate::people::places;
use bailiwick_policy::decide::request::{Ask, Context, Request, Subject, Verdict};
use bailiwick_policy::decide::{PolicyView, decide, evaluate, names};
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::object::{
    Attachment, AttachmentValue, Meta, Object, User, UserMore, UserType,
};
use bailiwick_policy::place::{Place, cover};
use bailiwick_policy::reach::Reach;
use bailiwick_policy::report::projection::{Projector, assemble};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_testkit::answers::permitted_samples;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

const PLACES: [&str; 6] = ["org", "zone:z1", "zone:z2", "concept:c1", "store:north-1", "store:s"];

const EMAILS: [&str; 3] = ["ann@acme.example", "Bob@acme.example", "cy@acme.example"];
const EXTERNAL_IDS: [&str; 9] = [
    "17",
    "ann@acme.example",
    "ANN@acme.example",
    "bob@acme.example",
    "user:ann",
    "user:17",
    "user:Cy@acme.example",
    "application:widget",
    "application:17",
];

/// Gives the users addresses, and gives each subject the next of the external IDs.
fn name_subjects(state: &mut State, external_ids: &[&str]) {
    let org = state.orgs["acme"].clone();
    let code = &org.org.org;
    for (user, email) in org.users.values().zip(EMAILS) {
        let more = UserMore { email: Some(email.into()), ..user.more().clone() };
        state.put(&Object::User(Arc::new(user.with_more(more))));
    }

    let users = org.users.keys().map(|id| ObjectId::User(code.clone(), id.clone()));
    let applications =
        org.applications.keys().map(|id| ObjectId::Application(code.clone(), id.clone()));
    for (target, id) in users.chain(applications).zip(external_ids) {
        let value = AttachmentValue::ExternalId(id.parse().unwrap());
        let attachment = Attachment { org: code.clone(), target, value, meta: Meta::default() };
        state.put(&Object::from(attachment));
    }
}

/// Every subject that a name can mean in the whole organisation.
fn meanings<'a>(org: &'a OrgState, name: &str) -> Vec<Subject<'a>> {
    let typed = match name.split_once(':') {
        Some(("user", rest)) => names::users(org, rest),
        Some(("application", rest)) => names::applications(org, rest),
        _untyped => [None; 3],
    };
    names::users(org, name).into_iter().chain(typed).flatten().collect()
}

fn copy_of(state: &State, follower: &Follower) -> PolicyView {
    let projector = Projector::new(state, &state.orgs["acme"]);
    let parts =
        [projector.common(|_, _| Vec::new()), projector.local(follower)].map(|it| it.redact());
    PolicyView::new(assemble(parts.each_ref(), state.revision, state.clock))
}

/// The copy as a follower uses it with blocks, after its clock has jumped from `steady_time`.
fn restrict(copy: &State, blocked: &[&str], steady_time: Tick) -> PolicyView {
    let mut state = copy.clone();
    for user in blocked.iter().filter_map(|id| copy.orgs["acme"].users.get(*id)) {
        state.put(&Object::User(Arc::new(User { active: false, ..User::clone(user) })));
    }
    PolicyView::new(state.without_grants_after(steady_time))
}

proptest! {
    #[test]
    fn blocks_and_jumps_permit_nothing_that_the_copy_denies_by_either_clock(
        state in state_with_rules(),
        place in select(&PLACES),
        blocked in subsequence(&USERS[..], 0..=1),
        jump_ms in 0u64..40,
        inquiries in vec(inquiry(), 100),
    ) {
        let mut follower = Follower::new(place.parse().unwrap());
        follower.org_wide_users = true;
        let after = copy_of(&state, &follower).state;
        let before = State { clock: Tick(after.clock.0 - jump_ms), ..after.clone() };
        let restricted = restrict(&after, &blocked, before.clock);

        for inquiry in &inquiries {
            let request = Request { org: "acme", ..inquiry.request() };
            if decide(&restricted.index, &request).verdict() == Verdict::Permit {
                let verdicts = [&before, &after].map(|it| evaluate::decide(it, &request).verdict());
                prop_assert_eq!(verdicts, [Verdict::Permit, Verdict::Permit], "{:?}", request);
            }
        }

        for store in after.orgs["acme"].stores.keys() {
            let text = format!("store:{store}");
            let context = Context { place: Some(&text), ..Context::default() };
            for (user, action) in USERS.into_iter().flat_map(|user| RULE_ACTIONS.map(|it| (user, it))) {
                let request = Request { org: "acme", subject: Subject::User(user), ask: Ask::Scope { scope: "" }, context };
                let own = permitted_samples(&restricted.state, action, &request);
                prop_assert!(own.is_empty() || !blocked.contains(&user), "{}: {:?}", action, request);

                for copy in [&before, &after] {
                    let unrestricted = permitted_samples(copy, action, &request);
                    prop_assert!(own.is_subset(&unrestricted), "{}: {:?}", action, request);
                }
            }
        }
    }

    #[test]
    fn a_copy_hides_the_ambiguous_names_of_its_subjects(
        mut state in state(),
        (place, org_wide_users) in (select(&PLACES), any::<bool>()),
        replaced in vec(select(&EXTERNAL_IDS[..]), 5),
        external_ids in vec(select(&EXTERNAL_IDS[..]), 5),
    ) {
        name_subjects(&mut state, &replaced);
        name_subjects(&mut state, &external_ids);
        let mut follower = Follower::new(place.parse().unwrap());
        follower.org_wide_users = org_wide_users;

        let view = copy_of(&state, &follower);
        let (copy, org) = (&view.state.orgs["acme"], &state.orgs["acme"]);
        for name in EXTERNAL_IDS.into_iter().filter(|name| name.contains(['@', ':'])) {
            let is_used = org.attachments.user_with_external_id(name).is_some()
                || org.attachments.application_with_external_id(name).is_some();
            let meant = meanings(org, name);
            let is_ambiguous = names::unique(meant.iter().copied()).is_none();
            let is_included = meant.iter().any(|subject| match subject {
                Subject::User(id) => copy.users.contains_key(*id),
                _application => true,
            });
            prop_assert_eq!(copy.hides_namesake(name), is_used && is_ambiguous && is_included, "{}", name);
        }
    }

    #[test]
    fn a_copy_decides_actions_by_the_same_rules_hours_and_exceptions(
        state in state_with_rules(),
        place in select(&PLACES),
    ) {
        let mut follower = Follower::new(place.parse().unwrap());
        follower.org_wide_users = true;
        let copy = copy_of(&state, &follower).state;
        let org = &state.orgs["acme"];

        let stores = org.stores.keys().cloned().map(Place::Store);
        for store in stores.map(Some).chain([None]) {
            let is_local = store.as_ref().is_some_and(|it| follower.place.covers(org, it));
            let text = store.map(|it| it.to_string());
            let context = Context { place: text.as_deref(), ..Context::default() };
            for (user, action) in USERS.into_iter().flat_map(|user| RULE_ACTIONS.map(|it| (user, it))) {
                let request = Request { org: "acme", subject: Subject::User(user), ask: Ask::Scope { scope: "" }, context };
                let [own, whole] = [&copy, &state].map(|it| permitted_samples(it, action, &request));
                prop_assert!(own == whole || !is_local && own.is_subset(&whole), "{}: {:?}", action, request);
            }
        }
    }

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
                let reaches_store = |reach| match reach {
                    Reach::Everywhere => org_wide_users,
                    Reach::At(places) => cover(&places, org, &store),
                };
                let works_there = |user: &Arc<User>| {
                    let is_lent = org.memberships_of(user).any(|it| reaches_store(it.reach(user)));
                    reaches_store(Reach::of_user(user)) || is_lent && user.user_type != UserType::Owner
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
