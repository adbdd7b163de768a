//! The impact of a change: whose access would change. It is empty exactly if no permit, deny or
//! obligation changes for anybody, either now or later when a time limit begins or ends, and no
//! admin manages other people than before.
//!
//! The impact has three parts: stores and tills whose calls get other decisions (`stores`), users
//! and applications who may do something else (`people`), and places that open or close for users
//! and applications (`places`). A group that only observes denies nothing, so what it would deny
//! doesn't count (AG-33). An application without a key in force keeps its access where tokens of an
//! identity provider can name it.
//!
//! Three kinds of loss are not counted: calls that a new endpoint makes ambiguous, own instances
//! that a list no longer shows (`own_lists`), and a zone or concept that a permit replaces with its
//! open stores (`moves`). A preview warns of them instead (`notes`).
//!
//! Whether the losses are in use is no part of an impact. `losses` finds that out for a preview.
//!
//! Rules are compared as if a store could be open or closed at any time, so a rule with `store is
//! open` is a gain even at a store that has no opening hours yet. Likewise, the grant of an
//! endpoint counts even if other templates take all of its calls.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

use bailiwick_model::ids::*;
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::{Delta, Org};
pub use bailiwick_model::report::impact::usage::{Evidence, Loss, LossUsage, Status};
pub use bailiwick_model::report::impact::{Impact, ImpactRow, PeopleRow, PlacesRow, ResourcePart};
pub use bailiwick_model::report::wording::{among, counted, stores_and_tills};
use bailiwick_model::state::{OrgState, State};
use sha2::{Digest, Sha256};

pub(super) use covering::places_covering;
pub use losses::{Compared, Losses, Marks};
use notes::Notes;
pub use notes::is_uncounted_loss;
pub use relevance::{Relevance, RelevantExamples};

mod action_holders;
mod actions;
mod calls;
mod covering;
mod difference;
mod excess;
mod hours;
mod losses;
mod moves;
mod notes;
mod own_lists;
mod people;
mod places;
mod relevance;
mod stores;
mod touched;
mod ways;

/// Takes the examples of an impact, and hashes what they leave out. The hash is part of a digest on
/// which different releases must agree, so the order of the calls must not change.
#[derive(Default)]
struct Omitted(Option<Sha256>);

impl Omitted {
    /// Returns the first ones as examples.
    fn examples<'a, T: Clone + Debug + 'a>(
        &mut self,
        all: impl IntoIterator<Item = &'a T>,
    ) -> Vec<T> {
        let mut all = all.into_iter();
        let examples = all.by_ref().take(EXAMPLES_MAX).cloned().collect();
        for other in all {
            self.0.get_or_insert_with(Sha256::new).update(format!("{other:?}\n"));
        }
        examples
    }

    fn hash(self) -> [u8; 32] {
        self.0.map_or([0; 32], |hash| hash.finalize().into())
    }
}

/// An org on one side of a change: before or after it.
#[derive(Clone, Copy)]
struct Side<'a> {
    state: &'a State,
    org: &'a OrgState,
    /// The org's code, if the change is about several orgs.
    code: Option<&'a OrgCode>,
}

impl<'a> Side<'a> {
    /// The same org in another state.
    fn within(self, state: &'a State) -> Self {
        Self { state, org: state.orgs.get(&self.org.org.org).map_or(self.org, |org| org), ..self }
    }
}

/// Returns the impact of changes that lead from one state to another, on all orgs that they affect.
pub fn impact(before: &State, after: &State, changes: &[Delta]) -> Impact {
    let (impact, _notes) = impact_with_notes(before, after, changes);
    impact
}

/// Like [`impact`], with the notes for a preview.
pub(super) fn impact_with_notes(
    before: &State,
    after: &State,
    changes: &[Delta],
) -> (Impact, Notes) {
    let mut builder = ImpactBuilder::default();
    for_each_org(before, after, changes, |before, after, changes| {
        builder.add_org(before, after, changes);
    });
    builder.finish()
}

/// Visits both sides of each org that some changes affect, with the changes that concern it.
fn for_each_org(
    before: &State,
    after: &State,
    changes: &[Delta],
    mut visit: impl FnMut(&Side<'_>, &Side<'_>, &[&Delta]),
) {
    let orgs = affected_orgs(after, changes);
    let has_several_orgs = orgs.len() > 1;

    for org in orgs {
        let [old, new] = [before, after].map(|state| state.orgs.get(org).map(|org| &**org));
        let Some(absent) = old.or(new).map(absent_org) else { continue };

        let code = has_several_orgs.then_some(org);
        let before = Side { state: before, org: old.unwrap_or(&absent), code };
        let after = Side { state: after, org: new.unwrap_or(&absent), code };
        let changes: Vec<&Delta> =
            changes.iter().filter(|change| change.org().is_none_or(|code| code == org)).collect();
        visit(&before, &after, &changes);
    }
}

/// Returns the orgs that the changes name. The platform's catalogue and the clock affect every org.
fn affected_orgs<'a>(after: &'a State, changes: &'a [Delta]) -> BTreeSet<&'a OrgCode> {
    let mut orgs: BTreeSet<&OrgCode> = changes.iter().filter_map(Delta::org).collect();
    if changes.iter().any(|it| matches!(it.id(), Some(ObjectId::Platform | ObjectId::Clock))) {
        orgs.extend(after.orgs.keys());
    }
    orgs
}

/// Stands for an org on the side where it does not exist. It is empty and suspended, so it permits
/// nothing.
fn absent_org(org: &OrgState) -> OrgState {
    OrgState::new(Arc::new(Org { active: false, ..(*org.org).clone() }))
}

/// Collects an impact, one org at a time.
#[derive(Default)]
struct ImpactBuilder {
    impact: Impact,
    omitted: Omitted,
    notes: Notes,
}

impl ImpactBuilder {
    fn add_org(&mut self, before: &Side<'_>, after: &Side<'_>, changes: &[&Delta]) {
        let Self { impact, omitted, notes } = self;
        let calls = calls::calls(before, after, &mut notes.ambiguous);
        let named = places::named_stores(before.org, after.org, changes);

        impact.rows.extend(stores::rows(before, after, &calls, &named, omitted));
        impact.people.extend(people::rows(before, after, &calls, changes, omitted, notes));
        impact.places.extend(places::rows(before, after, changes, &named, omitted));

        let expanded = moves::newly_expanded_places([before.org, after.org], changes);
        notes.expanded_places.extend(expanded.iter().map(|place| format!("`{place}`")));
    }

    /// Sorts the classes of stores and tills, the largest first, and adds up their totals.
    fn finish(self) -> (Impact, Notes) {
        let Self { mut impact, omitted, notes } = self;
        impact.omitted = omitted.hash();
        impact.rows.sort_by(|a, b| {
            (b.tills, b.stores, &a.from, &a.to, a.later)
                .cmp(&(a.tills, a.stores, &b.from, &b.to, b.later))
        });

        for row in &impact.rows {
            let subjects = row.stores + row.tills;
            impact.stores += row.stores;
            impact.tills += row.tills;
            impact.gained += subjects * row.endpoints_gained;
            impact.lost += subjects * row.endpoints_lost;
        }
        (impact, notes)
    }
}
