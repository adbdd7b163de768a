//! Who-can lists exactly the subjects whose checks permit, whatever the size of its pages.

use std::sync::Arc;

use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::empty_state;
use bailiwick_policy::decide::evaluate::people::named_place;
use bailiwick_policy::decide::evaluate::{self, codes};
use bailiwick_policy::decide::request::{
    Ask, Context, Decision, Reason, Request, Subject, Verdict,
};
use bailiwick_policy::index::Index;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::who_can::{
    PageOf, PermittedSubject, SubjectKind, SubjectlessRequest, who_can,
};
use bailiwick_policy::state::State;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

/// Everybody of an org, by kind and id.
fn everybody(state: &State, org: &str) -> Vec<(SubjectKind, String)> {
    let Some(org) = state.orgs.get(org) else { return Vec::new() };
    let users = org.users.keys().map(|id| (SubjectKind::User, format!("user:{id}")));
    let applications =
        org.applications.keys().map(|id| (SubjectKind::Application, format!("application:{id}")));
    let stores = org.stores.keys().map(|code| (SubjectKind::Store, format!("store:{code}")));
    let tills =
        org.tills.keys().map(|(store, till)| (SubjectKind::Till, format!("till:{store}/{till}")));
    users.chain(applications).chain(stores).chain(tills).collect()
}

/// Returns whether a subject is at the place in question. Users and applications always are.
fn lies_there(state: &State, deed: &SubjectlessRequest<'_>, subject: &str) -> bool {
    let org = &state.orgs[deed.org];
    let Some(place) = deed.context.place.map(|text| named_place(org, text, true).unwrap()) else {
        return true;
    };
    let codes = codes(Subject::parse(subject).unwrap());
    codes.is_none_or(|(store, _)| {
        place == Place::Org || place.covers(org, &Place::Store(store.parse().unwrap()))
    })
}

fn brute_force(
    state: &State,
    deed: &SubjectlessRequest<'_>,
    only: Option<SubjectKind>,
) -> Vec<(SubjectKind, PermittedSubject)> {
    let asked = everybody(state, deed.org)
        .into_iter()
        .filter(|(kind, _)| only.is_none_or(|only| only == *kind));
    asked
        .filter(|(_, subject)| lies_there(state, deed, subject))
        .filter_map(|(kind, subject)| {
            let request = Request {
                org: deed.org,
                subject: Subject::parse(&subject).unwrap(),
                ask: deed.ask,
                context: deed.context,
            };
            let decision: Decision =
                evaluate::without_trial(state, &request, evaluate::decide(state, &request));
            (decision.verdict() == Verdict::Permit)
                .then(|| (kind, PermittedSubject { subject: subject.as_str().into(), decision }))
        })
        .collect()
}

/// The reason of a denial for a place or module that doesn't exist, if the question names one.
fn unheard_of(state: &State, deed: &SubjectlessRequest<'_>) -> Option<Reason> {
    let org = state.orgs.get(deed.org)?;
    let place = deed.context.place.and_then(|text| named_place(org, text, true).err());
    place.or_else(|| matches!(deed.ask, Ask::Module { module, .. } if state.platform.module(module).is_none()).then_some(Reason::ModuleUnknown))
}

proptest! {
    #[test]
    fn who_can_is_what_asking_everybody_says(
        state in state(),
        inquiries in proptest::collection::vec(inquiry(), 1..12),
        rows in 1usize..6,
        kind in option::weighted(0.3, select(&SubjectKind::ALL[..])),
    ) {
        let index = Index::build(&state);
        for inquiry in &inquiries {
            let request = inquiry.request();
            let deed = SubjectlessRequest { org: request.org, ask: request.ask, context: request.context };
            if let Some(why) = unheard_of(&state, &deed) {
                let found = who_can(&state, &index, &deed, &PageOf { kind, after: None, rows });
                prop_assert!(found.is_err_and(|told| told.starts_with(why.as_str())), "{:?}", deed);
                continue;
            }
            let expected = brute_force(&state, &deed, kind);
            let (mut all, mut after, mut first): (Vec<PermittedSubject>, Option<Arc<str>>, _) = (Vec::new(), None, true);
            loop {
                let page = who_can(&state, &index, &deed, &PageOf { kind, after, rows }).unwrap();
                if first && state.orgs.contains_key(request.org) {
                    for (kind, total) in &page.totals {
                        prop_assert_eq!(*total, expected.iter().filter(|(of, _)| of == kind).count() as u64, "{:?} of {:?}", kind, deed);
                    }
                    prop_assert_eq!(page.totals.len(), if kind.is_some() { 1 } else { 4 });
                }
                first = false;
                prop_assert!(page.rows.len() <= rows);
                prop_assert!(page.next.is_none() || page.rows.len() == rows, "a page with a successor is full");
                all.extend(page.rows);
                after = page.next;
                if after.is_none() {
                    break;
                }
            }
            let expected: Vec<PermittedSubject> = expected.into_iter().map(|(_, able)| able).collect();
            prop_assert_eq!(all, expected, "{:?}", deed);
        }
    }

    /// The subject at the cursor may have been deleted before the next page is read.
    #[test]
    fn a_page_goes_on_after_whoever_is_gone(state in state(), inquiry in inquiry(), subject in select([people(), subjects()].concat())) {
        let index = Index::build(&state);
        let request = inquiry.request();
        let deed = SubjectlessRequest { org: request.org, ask: request.ask, context: request.context };
        if unheard_of(&state, &deed).is_some() {
            return Ok(());
        }
        let all = who_can(&state, &index, &deed, &PageOf { rows: 1_000, ..PageOf::default() }).unwrap().rows;
        let page = PageOf { rows: 1_000, after: Some(subject.as_str().into()), kind: None };
        let rest = who_can(&state, &index, &deed, &page).unwrap().rows;
        prop_assert!(all.ends_with(&rest), "{:?} after {subject}", deed);
        prop_assert!(rest.iter().all(|able| *able.subject != *subject));
    }
}

#[test]
fn a_cursor_that_cannot_be_read_is_an_error() {
    let state = empty_state();
    let page = PageOf { after: Some("nonsense".into()), rows: 1, kind: None };
    let deed = SubjectlessRequest {
        org: "acme",
        ask: Ask::Endpoint { method: "GET", path: "/a" },
        context: Context::default(),
    };
    assert_eq!(
        who_can(&state, &Index::build(&state), &deed, &page).map(|page| page.rows.len()),
        Ok(0),
        "an unknown org has nobody"
    );
    let mut state = state;
    state.put(&org("acme", true, None));
    assert!(who_can(&state, &Index::build(&state), &deed, &page).is_err());
}
