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
//! Rules are compared as if a store could be open or closed at any time, so a rule with `store is
//! open` is a gain even at a store that has no opening hours yet. Likewise, the grant of an
//! endpoint counts even if other templates take all of its calls.

use std::collections::BTreeSet;
use std::fmt::{Debug, Display};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::limits::EXAMPLES_MAX;
use crate::model::access::{Class, Levels};
use crate::model::ids::*;
use crate::model::object::Org;

use crate::model::state::{OrgState, State};
use crate::model::stored::Delta;

mod action_holders;
mod actions;
mod calls;
mod covering;
mod difference;
mod excess;
mod hours;
mod moves;
mod notes;
mod own_lists;
mod people;
mod places;
mod relevance;
mod stores;
mod touched;
mod ways;

pub(super) use covering::places_covering;
use notes::Notes;
pub use notes::is_uncounted_loss;
pub use people::PeopleRow;
pub use relevance::{Relevance, RelevantExamples};

/// The impact of a change on the access in one or more orgs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Impact {
    /// Classes of stores and tills whose access changes, the largest first.
    pub rows: Vec<ImpactRow>,
    /// Active stores that gain or lose anything.
    pub stores: u64,
    /// Live tills that gain or lose anything.
    pub tills: u64,
    /// (till or store, endpoint) pairs that would be permitted and aren't.
    pub gained: u64,
    /// Pairs that are permitted and wouldn't be.
    pub lost: u64,
    /// Users and applications whose access changes. Those with the same gains and losses are
    /// combined.
    #[serde(default)]
    pub people: Vec<PeopleRow>,
    /// Places that open or close for users and applications.
    #[serde(default)]
    pub places: Vec<PlacesRow>,
    /// Hash over what the examples leave out, so that two impacts with the same examples can be
    /// told apart. Zero if they leave out nothing. Stores that change only because of their class
    /// are counted, not hashed. Never sent.
    #[serde(skip)]
    pub omitted: [u8; 32],
}

/// Zones, concepts, stores and tills that open or close. Nobody can act at a place that is closed
/// or doesn't exist.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlacesRow {
    /// Whether the places open. Otherwise they close.
    pub opens: bool,
    /// Number of places.
    pub places: u64,
    /// Some of them, as `type:id`.
    pub examples: Vec<Arc<str>>,
    /// The org, if the change is about several.
    #[serde(default)]
    pub org: Option<OrgCode>,
}

/// A class of stores and tills that gain and lose the same access.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ImpactRow {
    /// The name of the group in force now; `None` if there is none, so that everything is denied.
    pub from: Option<Arc<str>>,
    /// The name of the group in force after the change.
    pub to: Option<Arc<str>>,
    /// Active stores in the class.
    pub stores: u64,
    /// Live tills in the class.
    pub tills: u64,
    /// Some of the stores.
    pub examples: Vec<StoreCode>,
    /// Cells of the matrix that are gained: resource, class and levels. Empty if either group only
    /// observes.
    pub cells_gained: Vec<(ResourceId, Class, Levels)>,
    /// Cells that are lost.
    pub cells_lost: Vec<(ResourceId, Class, Levels)>,
    /// Number of endpoints that each store or till of the class gains.
    pub endpoints_gained: u64,
    /// Number of endpoints that each loses.
    pub endpoints_lost: u64,
    /// Some of the endpoints gained.
    pub gained_examples: Vec<EndpointId>,
    /// Some of the endpoints lost.
    pub lost_examples: Vec<EndpointId>,
    /// Whether the access changes only when break-glass ends.
    #[serde(default)]
    pub later: bool,
    /// The org, if the change is about several.
    #[serde(default)]
    pub org: Option<OrgCode>,
}

impl ImpactRow {
    /// Describes the class and its change: `3 stores and 9 tills: POS → Kiosk: …`, or `1 till in
    /// Kiosk: …` if the group stays the same.
    pub fn heading(&self) -> String {
        let [from, to] = [&self.from, &self.to].map(|group| group.as_deref().unwrap_or("no group"));
        let groups = if from == to { format!(" in {to}") } else { format!(": {from} → {to}") };
        format!(
            "{}{}{}{groups}: {} gained, {} lost",
            org_prefix(self.org.as_ref()),
            if self.later { "later, " } else { "" },
            stores_and_tills(self.stores, self.tills),
            counted(self.endpoints_gained, "endpoint"),
            counted(self.endpoints_lost, "endpoint"),
        )
    }

    /// The tills of the class with a verb, as in `1 till loses`. A store can send requests itself,
    /// so the stores are named if they have no tills.
    pub fn clause(&self, verb: &str) -> String {
        let (count, noun) =
            if self.tills > 0 { (self.tills, "till") } else { (self.stores, "store") };
        format!("{} {verb}{}", counted(count, noun), if count == 1 { "s" } else { "" })
    }
}

impl Impact {
    /// Whether nobody's access changes.
    pub fn is_none(&self) -> bool {
        self.rows.is_empty() && self.people.is_empty() && self.places.is_empty()
    }

    /// Whether anybody may do less than before, now or later.
    pub fn takes_access(&self) -> bool {
        self.lost > 0
            || self.people.iter().any(|row| row.lost > 0)
            || self.places.iter().any(|row| !row.opens)
    }

    /// Describes the impact in sentences, such as "37 tills lose Write on Points (Data)".
    pub fn lines(&self) -> Vec<String> {
        if self.is_none() {
            return vec!["no change in access".to_owned()];
        }

        let mut lines = Vec::new();
        for row in &self.rows {
            lines.push(row.heading());
            for (verb, cells) in [("lose", &row.cells_lost), ("gain", &row.cells_gained)] {
                for (resource, class, levels) in cells {
                    lines.push(format!("  {} {levels} on {resource} ({class})", row.clause(verb)));
                }
            }
        }

        lines.extend(self.people.iter().flat_map(PeopleRow::lines));

        for row in &self.places {
            let verb = if row.opens { "open" } else { "close" };
            let s = if row.places == 1 { "s" } else { "" };
            lines.push(format!(
                "{}{} {verb}{s} to users and applications",
                org_prefix(row.org.as_ref()),
                among(&row.examples, row.places)
            ));
        }
        lines
    }
}

/// `acme: ` before a line about one of several orgs.
fn org_prefix(org: Option<&OrgCode>) -> String {
    org.map(|org| format!("{org}: ")).unwrap_or_default()
}

/// `1 store`, `2 stores`.
pub fn counted(n: u64, noun: &str) -> String {
    if n == 1 { format!("1 {noun}") } else { format!("{n} {noun}s") }
}

/// `2 stores and 1 till`, without a count of zero.
pub fn stores_and_tills(stores: u64, tills: u64) -> String {
    match (stores, tills) {
        (_, 0) => counted(stores, "store"),
        (0, _) => counted(tills, "till"),
        _ => format!("{} and {}", counted(stores, "store"), counted(tills, "till")),
    }
}

/// Lists some of many names: `a, b, c and 12 more`.
pub fn among(examples: &[impl Display], count: u64) -> String {
    let named: Vec<String> = examples.iter().take(3).map(ToString::to_string).collect();
    match count.saturating_sub(named.len() as u64) {
        0 => named.join(", "),
        1 if named.is_empty() => "1 other".to_owned(),
        more if named.is_empty() => format!("{more} others"),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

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
    let orgs = affected_orgs(after, changes);
    let has_several_orgs = orgs.len() > 1;

    let mut builder = ImpactBuilder::default();
    for org in orgs {
        let [old, new] = [before, after].map(|state| state.orgs.get(org).map(|org| &**org));
        let Some(absent) = old.or(new).map(absent_org) else { continue };

        let code = has_several_orgs.then_some(org);
        let before = Side { state: before, org: old.unwrap_or(&absent), code };
        let after = Side { state: after, org: new.unwrap_or(&absent), code };
        let changes: Vec<&Delta> =
            changes.iter().filter(|change| change.org().is_none_or(|code| code == org)).collect();
        builder.add_org(&before, &after, &changes);
    }
    builder.finish()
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
