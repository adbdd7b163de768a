//! Plans an assignment that also widens its users' own places (UM-29).

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::command::{Assign, Reference, Verb};
use bailiwick_model::ids::{OrgCode, Tick, UserId};
use bailiwick_model::limits::PLACES_REWRITTEN_MAX;
use bailiwick_model::object::{User, UserType};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::scopes::tighter;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{
    PlaceSource, TemporaryPlace, Widening, has_time_left, lasts_for,
};

use super::{periods, roles, sets, temporary_places, user_groups, users};
use crate::draft::Draft;
use crate::objects::list_items;
use crate::org as org_of;

/// One assignment of a request, with the places that it adds.
type Addition<'a> = (PlaceSource, Bounds, &'a [Place]);

/// What a widening does besides the request, for warnings.
#[derive(Default)]
struct SideEffects {
    /// The other assignments that begin to apply at the added places.
    activated: BTreeSet<String>,
    /// The temporary places that lose a part of their period.
    shortened: BTreeSet<String>,
}

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    request: &Widening,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    let additions = assign(draft, org, request)?;

    let places = request.places();
    if places.is_empty() {
        let message = "no places specified: name the places to add to the user's own";
        return Err(Rejection::new(RejectionCode::PlaceRequired, message));
    }
    users::check_places_known(org, &places)?;
    let recipients = BTreeSet::from_iter(request.users());
    check_size(&additions, recipients.len())?;

    let mut effects = SideEffects::default();
    for user in recipients.into_iter().filter_map(|id| org.users.get(id)) {
        // Owners act everywhere.
        if user.user_type != UserType::Owner {
            widen(draft, org, user, &additions, &mut effects);
        }
    }

    let SideEffects { activated, shortened } = effects;
    temporary_places::warn(draft, "other assignments also apply at the added places", &activated);
    temporary_places::warn(draft, "this replaces the period of temporary places", &shortened);
    Ok(())
}

fn check_size(additions: &[Addition<'_>], recipients: usize) -> Result<(), Rejection> {
    let per_user: usize = additions.iter().map(|(.., places)| places.len()).sum();
    let total = per_user.saturating_mul(recipients);
    if total > PLACES_REWRITTEN_MAX {
        let message = format!(
            "the change adds {total} places to users, but the maximum is {PLACES_REWRITTEN_MAX}: \
             use zones or concepts instead of stores"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

/// Gives a user a temporary place for each added place that their permanent ones don't cover.
fn widen(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &User,
    additions: &[Addition<'_>],
    effects: &mut SideEffects,
) {
    let now = draft.later(0);
    let permanent = org.permanent_places(user);
    let own = PlaceSet::new(org, &permanent);
    let mut temporary = org.temporary_places(&user.id).to_vec();

    for (source, bounds, places) in additions {
        let added: BTreeSet<&Place> = places.iter().filter(|it| !own.covers(it)).collect();

        let area = PlaceSet::new(org, added.iter().copied());
        let others = assignments_in(org, user, &area, *bounds, now);
        effects.activated.extend(others.iter().filter(|it| *it != source).map(ToString::to_string));
        // An admin manages the users of all their own places.
        if user.user_type == UserType::Admin && !added.is_empty() {
            effects.activated.insert("user-type:admin".to_owned());
        }

        // Repeating a widening is the way to end a place before its assignment.
        let replaced =
            temporary.extract_if(.., |it| it.source == *source && added.contains(&it.place));
        for old in replaced {
            if !lasts_for(*bounds, old.bounds, now) {
                effects.shortened.insert(temporary_places::describe(&user.id, &old.place));
            }
        }

        temporary.extend(added.into_iter().map(|place| TemporaryPlace {
            place: place.clone(),
            source: source.clone(),
            bounds: *bounds,
        }));
    }

    temporary.sort();
    temporary_places::put(draft, user, temporary);
}

/// Plans the assignment itself. It never shortens one that the user has, which may be their job.
fn assign<'r>(
    draft: &mut Draft<'_>,
    org: &OrgState,
    request: &'r Widening,
) -> Result<Vec<Addition<'r>>, Rejection> {
    match request {
        Widening::Sets { user, sets } => assign_sets(draft, org, user, sets),
        Widening::Roles { user, roles, places } => assign_roles(draft, org, user, roles, places),
        Widening::Members { group, users, bounds, places } => {
            let source = assign_members(draft, org, group, users, *bounds)?;
            Ok(vec![(source, *bounds, places.as_slice())])
        }
    }
}

fn assign_sets<'r>(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &UserId,
    requested: &'r [Assign],
) -> Result<Vec<Addition<'r>>, Rejection> {
    let mut additions = Vec::new();
    let mut united = Vec::new();
    for assign in requested {
        let set = sets::find(draft.state, org, &assign.bundle)?;
        if assign.places.is_empty() {
            return Err(sets::place_required(&set));
        }
        let source = PlaceSource::Set(set);

        let held = assign.places.iter().map(|place| (place, period_of(org, user, &source, place)));
        for (bounds, places) in by_united_period(draft, &source, "at", held, assign.bounds)? {
            united.push(Assign { bounds, places, ..assign.clone() });
        }
        additions.push((source, assign.bounds, assign.places.as_slice()));
    }

    sets::add_within_reach(draft, org, user, &united)?;
    Ok(additions)
}

fn assign_roles<'r>(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &UserId,
    requested: &[Assign],
    places: &'r [Place],
) -> Result<Vec<Addition<'r>>, Rejection> {
    let mut additions = Vec::new();
    let mut united = Vec::new();
    for assign in requested {
        let role = roles::find(&draft.state.platform, org, &assign.bundle)?.id().clone();
        let source = PlaceSource::Role(role);

        let held = [(user, period_of(org, user, &source, &Place::Org))];
        for bounds in by_united_period(draft, &source, "of", held, assign.bounds)?.into_keys() {
            united.push(Assign { bounds, ..assign.clone() });
        }
        additions.push((source, assign.bounds, places));
    }

    roles::assign_to_user(draft, &org.org.org, user, Verb::Add, &united)?;
    Ok(additions)
}

fn assign_members(
    draft: &mut Draft<'_>,
    org: &OrgState,
    group: &Reference,
    users: &[UserId],
    requested: Bounds,
) -> Result<PlaceSource, Rejection> {
    let source = PlaceSource::UserGroup(user_groups::find(org, group)?.id.clone());
    if users.is_empty() {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no users specified"));
    }
    user_groups::check_batch_size(BTreeSet::from_iter(users).len())?;

    let held = users.iter().map(|user| (user, period_of(org, user, &source, &Place::Org)));
    for (bounds, users) in by_united_period(draft, &source, "of", held, requested)? {
        user_groups::assign_members(draft, &org.org.org, group, Verb::Add, &users, bounds, &[])?;
    }
    Ok(source)
}

/// The period for which a user has an assignment. Only a permission set depends on the place.
fn period_of(org: &OrgState, user: &UserId, source: &PlaceSource, place: &Place) -> Option<Bounds> {
    source.periods(org.users.get(user)?.more(), place).pop()
}

/// Groups users or places by the period that their assignment gets. `held` has the present period
/// of each, and `preposition` joins the assignment to their names in messages.
fn by_united_period<'a, T: Clone + ToString + 'a>(
    draft: &mut Draft<'_>,
    source: &PlaceSource,
    preposition: &str,
    held: impl IntoIterator<Item = (&'a T, Option<Bounds>)>,
    requested: Bounds,
) -> Result<BTreeMap<Bounds, Vec<T>>, Rejection> {
    user_groups::check_future_bounds(draft, requested)?;

    let mut by_present: BTreeMap<Option<Bounds>, Vec<T>> = BTreeMap::new();
    for (item, present) in held {
        by_present.entry(present).or_default().push(item.clone());
    }

    let mut by_united: BTreeMap<Bounds, Vec<T>> = BTreeMap::new();
    for (present, items) in by_present {
        let what = format!("`{source}` {preposition} {}", list_items(items.iter().cloned()));
        let united = periods::unite(draft, &what, present.unwrap_or(requested), requested)?;
        by_united.entry(united).or_default().extend(items);
    }
    Ok(by_united)
}

/// The assignments of a user that grant something in an area during a period.
fn assignments_in(
    org: &OrgState,
    user: &User,
    area: &PlaceSet<'_>,
    period: Bounds,
    now: Tick,
) -> Vec<PlaceSource> {
    // Roles, and access controls and rules without places, apply wherever the user acts.
    let applies = |places: &[Place], bounds: Bounds| {
        !area.is_empty()
            && has_time_left(tighter(bounds, period), now)
            && (places.is_empty() || places.iter().any(|place| area.may_meet(place)))
    };

    let mut all = Vec::new();
    let sets = user.more().sets.iter().filter(|grant| applies(&grant.places, grant.bounds));
    all.extend(sets.map(|grant| PlaceSource::Set(grant.set.clone())));

    // Placed memberships do not depend on the user's own places.
    for membership in &user.more().groups {
        let mut granted = org.places_granted_by(&membership.group);
        if granted.any(|(places, bounds)| applies(places, tighter(bounds, membership.bounds))) {
            all.push(PlaceSource::UserGroup(membership.group.clone()));
        }
    }

    let roles = user.more().roles.iter().filter(|grant| applies(&[], grant.bounds));
    all.extend(roles.map(|grant| PlaceSource::Role(grant.role.clone())));
    all
}
