//! Plans the changes that derive assignments from existing ones (UM-39 to UM-41).

mod copy;
mod relocation;
mod transfer;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;

use bailiwick_model::ids::{OrgCode, SetId, Tick, UserId};
use bailiwick_model::not_found;
use bailiwick_model::object::{SetGrant, User};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::reassignment::Reassignment;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{has_time_left, lasts_for};

use crate::draft::Draft;
use crate::{org as org_of, rows};

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    request: &Reassignment,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, org)?;
    match request {
        Reassignment::Move { users, from, to } => {
            relocation::plan(draft, org, &named_users(org, users)?, from, to)
        }
        Reassignment::Copy { row, like } => copy::plan(draft, org, row, like),
        Reassignment::Transfer { kind, from, to, users } => {
            transfer::plan(draft, org, *kind, (from, to), named_users(org, users)?)
        }
    }
}

fn named_users<'a>(org: &'a OrgState, ids: &[UserId]) -> Result<Vec<&'a Arc<User>>, Rejection> {
    if !ids.is_empty() {
        rows::check_row_count(ids.len())?;
    }
    let find = |id: &UserId| org.users.get(id).ok_or_else(|| not_found::user(id));
    BTreeSet::from_iter(ids).into_iter().map(find).collect()
}

/// The period of a right that a holder gets and may have already. Fails if keeping either period
/// would shorten the other.
fn merged_period(
    held: Option<Bounds>,
    added: Bounds,
    now: Tick,
    right: impl Display,
) -> Result<Bounds, Rejection> {
    match held.filter(|held| has_time_left(*held, now)) {
        Some(held) if lasts_for(held, added, now) => Ok(held),
        Some(held) if !lasts_for(added, held, now) => {
            let message = format!("{right} for another period: remove one of the two first");
            Err(Rejection::new(RejectionCode::BoundsInvalid, message))
        }
        Some(_) | None => Ok(added),
    }
}

/// One permission set at one place.
type PlacedSet = (SetId, Place, Bounds);

/// A holder's permission sets.
#[derive(Default)]
struct PlacedSets(BTreeSet<PlacedSet>);

impl PlacedSets {
    /// Splits assignments into those that stay, and the unexpired ones that `takes` selects.
    fn partition(
        sets: &[SetGrant],
        now: Tick,
        takes: impl Fn(&SetId, &Place) -> bool,
    ) -> (Self, Vec<PlacedSet>) {
        let mut kept = BTreeSet::new();
        let mut taken = Vec::new();
        for SetGrant { set, places, bounds } in sets {
            for place in places {
                if has_time_left(*bounds, now) && takes(set, place) {
                    taken.push((set.clone(), place.clone(), *bounds));
                } else {
                    kept.insert((set.clone(), place.clone(), *bounds));
                }
            }
        }
        (Self(kept), taken)
    }

    /// Adds a set at a place. If the holder has it there already, the longer period is kept.
    fn add(
        &mut self,
        holder: impl Display,
        (set, place, mut bounds): PlacedSet,
        now: Tick,
    ) -> Result<(), Rejection> {
        let right = format!("`{holder}` already has permission set `{set}` at {place}");
        let first = (set.clone(), place.clone(), Bounds::ALWAYS);
        let held: Vec<PlacedSet> = self
            .0
            .range(first..)
            .take_while(|(other_set, other_place, _)| *other_set == set && *other_place == place)
            .cloned()
            .collect();

        for old @ (_, _, old_bounds) in &held {
            bounds = merged_period(Some(*old_bounds), bounds, now, &right)?;
            self.0.remove(old);
        }
        self.0.insert((set, place, bounds));
        Ok(())
    }

    fn into_grants(self) -> Vec<SetGrant> {
        let mut grouped: BTreeMap<(SetId, Bounds), Vec<Place>> = BTreeMap::new();
        for (set, place, bounds) in self.0 {
            grouped.entry((set, bounds)).or_default().push(place);
        }
        let grant = |((set, bounds), places)| SetGrant { set, places, bounds };
        let mut grants: Vec<SetGrant> = grouped.into_iter().map(grant).collect();
        grants.sort();
        grants
    }
}
