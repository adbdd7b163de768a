//! `holders` equals checking every subject at every place, whatever the size of its pages.

use std::collections::BTreeSet;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::evaluate::people::named_place;
use bailiwick_policy::decide::request::{Context, Decision, Reason, Request, Subject, Verdict};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::index::Index;
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::holders::{Holder, holders};
use bailiwick_policy::report::who_can::{PageOf, SubjectKind, SubjectlessRequest, who_can};
use bailiwick_policy::state::{OrgState, State};
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

fn viewer(kind: CredentialKind) -> Viewer {
    Viewer {
        credential: "viewer".parse().unwrap(),
        label: "viewer".into(),
        principal: (&kind).into(),
    }
}

/// A state in which users, their assignments and the places are dense enough to overlap.
fn staffed() -> impl Strategy<Value = State> {
    (state(), platform(), clock(), vec(people_object(), 40..120)).prop_map(
        |(mut state, platform, clock, people)| {
            let places = ORGS.into_iter().flat_map(sites);
            for object in [platform, clock].into_iter().chain(places).chain(people) {
                state.put(&object);
            }
            state
        },
    )
}

fn all_places(org: &OrgState) -> Vec<Place> {
    let zones = org.zones.keys().cloned().map(Place::Zone);
    let concepts = org.concepts.keys().cloned().map(Place::Concept);
    let stores = org.stores.keys().cloned().map(Place::Store);
    [Place::Org].into_iter().chain(zones).chain(concepts).chain(stores).collect()
}

fn check(state: &State, query: &SubjectlessRequest<'_>, subject: &str, place: &str) -> Decision {
    let context = Context { place: Some(place), ..query.context };
    evaluate::decide(state, &Request { context, ..query.by(Subject::parse(subject).unwrap()) })
}

/// The places within the requested one at which a check permits a user or an application.
fn permitted_places(state: &State, query: &SubjectlessRequest<'_>, subject: &str) -> Vec<Place> {
    let org = &state.orgs[query.org];
    let named = query.context.place.unwrap_or("org");
    let within = named_place(org, named, true).unwrap();
    let is_permitted = |place: &Place| {
        let text = if *place == within { named.to_owned() } else { place.to_string() };
        check(state, query, subject, &text).verdict() == Verdict::Permit
    };
    all_places(org)
        .into_iter()
        .filter(|place| within.covers(org, place))
        .filter(is_permitted)
        .collect()
}

fn brute_force(state: &State, query: &SubjectlessRequest<'_>) -> Vec<String> {
    let org = &state.orgs[query.org];
    let within = named_place(org, query.context.place.unwrap_or("org"), true).unwrap();
    let users = org.users.keys().map(|id| format!("user:{id}"));
    let people = users.chain(org.applications.keys().map(|id| format!("application:{id}")));
    let people = people.filter(|subject| !permitted_places(state, query, subject).is_empty());
    let stores = org.stores.keys().map(|store| (store, format!("store:{store}")));
    let tills = org.tills.keys().map(|(store, till)| (store, format!("till:{store}/{till}")));
    let sites = stores.chain(tills).filter(|(store, subject)| {
        within.covers(org, &Place::Store((*store).clone()))
            && check(state, query, subject, "org").verdict() == Verdict::Permit
    });
    people.chain(sites.map(|(_, subject)| subject)).collect()
}

/// Reads all pages, and returns the rows and the totals. A page that promises more is full, and the
/// page after it is not empty.
fn read_all(
    state: &State,
    index: &Index,
    viewer: &Viewer,
    query: &SubjectlessRequest<'_>,
    mut page: PageOf,
) -> (Vec<Holder>, Vec<(SubjectKind, u64)>) {
    let (mut rows, mut totals) = (Vec::new(), Vec::new());
    loop {
        let found = holders(state, index, viewer, query, &page).unwrap();
        assert!(page.after.is_none() || !found.rows.is_empty(), "more was promised");
        assert!(found.next.is_none() || found.rows.len() == page.rows);
        rows.extend(found.rows);
        totals.extend(found.totals);
        page.after = found.next;
        if page.after.is_none() {
            return (rows, totals);
        }
    }
}

/// The requests among the inquiries that name an existing organisation, place and sub-module.
fn valid<'a>(state: &State, index: &Index, all: &'a [Inquiry]) -> Vec<SubjectlessRequest<'a>> {
    let queries = all.iter().map(|inquiry| {
        let Request { org, ask, context, .. } = inquiry.request();
        SubjectlessRequest { org, ask, context }
    });
    let page = PageOf { rows: 1, ..PageOf::default() };
    queries
        .filter(|query| state.orgs.contains_key(query.org))
        .filter(|query| who_can(state, index, query, &page).is_ok())
        .flat_map(|query| {
            let anywhere = Context { place: None, ..query.context };
            [query, SubjectlessRequest { context: anywhere, ..query }]
        })
        .collect()
}

proptest! {
    #[test]
    fn holders_are_those_whom_a_check_permits_somewhere(
        state in staffed(),
        inquiries in vec(inquiry(), 20..40),
        rows in 1usize..6,
        kind in option::weighted(0.2, select(&SubjectKind::ALL[..])),
    ) {
        let (index, operator) = (Index::build(&state), viewer(CredentialKind::Operator));
        for query in valid(&state, &index, &inquiries) {
            let page = PageOf { kind, after: None, rows };
            let (found, totals) = read_all(&state, &index, &operator, &query, page);
            let mut expected = brute_force(&state, &query);
            expected.retain(|subject| kind.is_none_or(|kind| subject.starts_with(kind.prefix())));
            let subjects: Vec<&str> = found.iter().map(|row| row.subject.as_str()).collect();
            prop_assert_eq!(&subjects, &expected, "{:?}", query);
            for (kind, total) in totals {
                let count = expected.iter().filter(|subject| subject.starts_with(kind.prefix()));
                prop_assert_eq!(total, count.count() as u64);
            }
        }
    }

    #[test]
    fn the_grants_of_a_user_cover_exactly_the_permitted_places_until_they_end(
        state in staffed(),
        inquiries in vec(inquiry(), 20..40),
    ) {
        let (index, operator) = (Index::build(&state), viewer(CredentialKind::Operator));
        for query in valid(&state, &index, &inquiries) {
            let org = &state.orgs[query.org];
            let page = PageOf { kind: Some(SubjectKind::User), after: None, rows: 100 };
            for row in read_all(&state, &index, &operator, &query, page).0 {
                let permitted = permitted_places(&state, &query, &row.subject);
                let mut listed = BTreeSet::new();
                for grant in &row.grants {
                    prop_assert!(!grant.through.is_empty(), "{:?}", row);
                    let last = grant.until.map_or(Tick(u64::MAX), |until| Tick(until.0 - 1));
                    let later = State { clock: last, ..state.clone() };
                    for place in &grant.places {
                        listed.insert(place.id.parse::<Place>().unwrap());
                        let decision = check(&later, &query, &row.subject, &place.id);
                        prop_assert_eq!(decision.verdict(), Verdict::Permit, "{:?} {:?}", query, row);
                    }
                }
                // Nothing depends on the place of an open endpoint, not even whether it is open.
                let is_open = row.reason == Reason::PermitOpen.as_str();
                prop_assert!(is_open || listed.iter().all(|place| permitted.contains(place)));
                for place in &permitted {
                    let is_listed = listed.iter().any(|outer| outer.covers(org, place));
                    prop_assert!(is_listed, "{} is missing in {:?}", place, row);
                }
            }
        }
    }

    #[test]
    fn a_user_gets_exactly_the_holders_that_they_may_check(
        state in staffed(),
        inquiries in vec(inquiry(), 10..20),
        user in select(&USERS[..]),
        rows in 1usize..4,
    ) {
        let index = Index::build(&state);
        for query in valid(&state, &index, &inquiries) {
            let (org, user) = (query.org.parse().unwrap(), user.parse().unwrap());
            let viewer = viewer(CredentialKind::User { org, user });
            let page = PageOf { kind: None, after: None, rows };
            let (found, totals) = read_all(&state, &index, &viewer, &query, page);
            let mut expected = brute_force(&state, &query);
            expected.retain(|subject| {
                let subject = Subject::parse(subject).unwrap();
                viewer.may_check(&state, query.org, subject, query.context.place)
            });
            prop_assert_eq!(found.into_iter().map(|row| row.subject).collect::<Vec<_>>(), expected);
            prop_assert!(totals.is_empty() || viewer.sees_all(&state, query.org));
        }
    }
}
