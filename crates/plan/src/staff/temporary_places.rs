//! Keeps temporary places consistent with every change and with the clock (UM-30, UM-31).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::codec::IdKind;
use bailiwick_model::command::{PutMode, UserRow};
use bailiwick_model::ids::{ObjectId, OrgCode, Tick, UserId};
use bailiwick_model::limits::PLACES_REWRITTEN_MAX;
use bailiwick_model::object::{AttachmentKind, Delta, Object, User, UserType};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::{
    TemporaryPlace, attachment_id, permanent, settled, stored_places, to_stored, user_of,
};

use super::users;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;

/// A user with their temporary places, as a plan leaves them.
pub(crate) type Settled = (User, Vec<TemporaryPlace>);

/// Stores a user's temporary places. [`follow`] then updates the user's own places.
pub(crate) fn put(draft: &mut Draft<'_>, user: &User, temporary: Vec<TemporaryPlace>) {
    match to_stored(user, temporary, draft.new_meta()) {
        Some(object) => draft.put(object),
        None => draft.remove(&attachment_id(&user.org, &user.id)),
    }
}

/// Makes the places that rows list permanent. An edit replaces only the permanent places, so it
/// warns of the temporary ones that remain (UM-31).
pub(crate) fn apply_rows(draft: &mut Draft<'_>, org: &OrgState, mode: PutMode, rows: &[UserRow]) {
    let mut done = BTreeSet::new();
    let mut kept = BTreeSet::new();
    for row in rows.iter().filter(|row| done.insert(&row.id)) {
        let Some(user) = org.users.get(&row.id) else { continue };
        let Some(listed) = row.places.value() else { continue };
        let mut temporary = org.temporary_places(&row.id).to_vec();
        if temporary.is_empty() {
            continue;
        }

        let listed = BTreeSet::from_iter(listed);
        temporary.retain(|it| !listed.contains(&it.place));
        if mode == PutMode::Edit {
            kept.extend(temporary.iter().map(|it| describe(&row.id, &it.place)));
        }
        put(draft, user, temporary);
    }

    warn(draft, "temporary places remain until their assignments expire or are removed", &kept);
}

/// Completes any plan: settles each user whose assignments, places or temporary places it changes.
pub(crate) fn follow(draft: &mut Draft<'_>) -> Result<(), Rejection> {
    let state = draft.state;
    let removed = removed_places(draft.changes());
    let affected = affected_users(state, draft.changes(), &removed);
    if affected.is_empty() {
        return Ok(());
    }
    let planned: BTreeMap<ObjectId, Option<&Object>> =
        draft.changes().iter().filter_map(|it| Some((it.id()?, it.after.as_ref()))).collect();

    let mut results = BTreeMap::new();
    let mut made_permanent = BTreeSet::new();
    for (code, id) in affected {
        let Some(org) = state.orgs.get(&code) else { continue };
        let user_id = ObjectId::User(code.clone(), id.clone());
        let stored_id = attachment_id(&code, &id);

        // Take the user and their temporary places from the plan, or else from the state.
        let old = org.users.get(&id);
        let user = match (planned.get(&user_id), old) {
            (Some(Some(Object::User(user))), _) | (None, Some(user)) => user,
            _removed => continue,
        };
        let had = org.temporary_places(&id);
        let mut temporary = match (planned.get(&stored_id), old) {
            (Some(object), _) => stored_places(*object).to_vec(),
            (None, Some(old)) => without_added_places(had, old, user, state.clock),
            (None, None) => Vec::new(),
        };

        // A place that the user still has is kept, so that validation refuses its removal.
        if let Some(removed) = removed.get(&code) {
            temporary.retain(|it| {
                !removed.contains(&it.place) || user.more().places.contains(&it.place)
            });
        }

        // The user's other places are the permanent ones.
        let lasting = permanent(&user.more().places, &temporary);
        if let Some(old) = old.filter(|_| lasting.is_empty()) {
            check_keeps_a_place(&org.permanent_places(old), user, &temporary)?;
        }
        let promoted = had.iter().filter(|it| lasting.binary_search(&it.place).is_ok());
        made_permanent.extend(promoted.map(|it| describe(&id, &it.place)));

        let (user, temporary) = settled(user, &temporary, state.clock);
        results.insert(stored_id, to_stored(&user, temporary, draft.new_meta()));
        results.insert(user_id, Some(Object::User(Arc::new(user))));
    }

    draft.rewrite(results);
    warn(draft, "this change makes temporary places permanent", &made_permanent);
    Ok(())
}

/// Settles the users among `flipping` whose temporary places start or end by `to`. Returns at most
/// `users_max` of them, fewer if they have very many places, and whether those are all.
pub(crate) fn due(
    state: &State,
    flipping: &BTreeSet<&ObjectId>,
    to: Tick,
    users_max: usize,
) -> (Vec<Settled>, bool) {
    let mut all = Vec::new();
    let mut places = 0;
    for id in flipping {
        let IdKind::Attachment(AttachmentKind::TemporaryPlaces, ObjectId::User(code, id)) =
            &id.classify()
        else {
            continue;
        };
        let Some(org) = state.orgs.get(code) else { continue };
        let Some(old) = org.users.get(id) else { continue };

        let had = org.temporary_places(id);
        let (user, temporary) = settled(old, had, to);
        if user == **old && temporary == had {
            continue;
        }

        // The entry contains each object twice.
        places += 2 * (old.more().places_named() + old.more().groups.len() + had.len());
        if all.len() == users_max || (places > PLACES_REWRITTEN_MAX && !all.is_empty()) {
            return (all, false);
        }
        all.push((user, temporary));
    }
    (all, true)
}

/// Validates a user's temporary places. [`follow`] has already tied them to assignments.
pub(crate) fn validate(
    org: Transition<'_>,
    target: &ObjectId,
    temporary: &[TemporaryPlace],
) -> Result<(), Rejection> {
    let ObjectId::User(_, user) = target else { return Ok(()) };
    users::check_places_known(org.new, temporary.iter().map(|it| &it.place))?;
    let had = org.old.temporary_places(user).len();
    users::check_place_count(&target.to_string(), had, temporary.len())
}

/// The users who have or get temporary places, and whom the changes concern.
fn affected_users(
    state: &State,
    changes: &[Delta],
    removed: &BTreeMap<OrgCode, BTreeSet<Place>>,
) -> BTreeSet<(OrgCode, UserId)> {
    let mut all = BTreeSet::new();
    for object in changes.iter().filter_map(|it| it.after.as_ref().or(it.before.as_ref())) {
        let Some(org) = object.org().and_then(|code| state.orgs.get(code)) else { continue };
        let user = match object {
            Object::User(user) if !org.temporary_places(&user.id).is_empty() => {
                Some(user.id.clone())
            }
            other => user_of(other),
        };
        all.extend(user.map(|user| (org.org.org.clone(), user)));
    }

    for (code, places) in removed {
        let Some(org) = state.orgs.get(code) else { continue };
        for user in org.users_with_places(places).into_iter().chain(org.owners()) {
            if org.temporary_places(&user.id).iter().any(|it| places.contains(&it.place)) {
                all.insert((code.clone(), user.id.clone()));
            }
        }
    }
    all
}

fn removed_places(changes: &[Delta]) -> BTreeMap<OrgCode, BTreeSet<Place>> {
    let mut all: BTreeMap<OrgCode, BTreeSet<Place>> = BTreeMap::new();
    for id in changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id) {
        let (org, place) = match id {
            ObjectId::Zone(org, code) => (org, Place::Zone(code)),
            ObjectId::Concept(org, code) => (org, Place::Concept(code)),
            ObjectId::Store(org, code) => (org, Place::Store(code)),
            _other => continue,
        };
        all.entry(org).or_default().insert(place);
    }
    all
}

/// A place that a plan gives to a user before its temporary period starts is meant to be permanent.
fn without_added_places(
    temporary: &[TemporaryPlace],
    old: &User,
    new: &User,
    clock: Tick,
) -> Vec<TemporaryPlace> {
    let in_force = temporary.iter().filter(|it| it.bounds.hold(clock)).map(|it| &it.place);
    let had: BTreeSet<&Place> = old.more().places.iter().chain(in_force).collect();
    let added: BTreeSet<&Place> = new.more().places.iter().filter(|it| !had.contains(it)).collect();
    temporary.iter().filter(|it| !added.contains(&it.place)).cloned().collect()
}

/// Refuses to make a user's last permanent place temporary, which an undo could attempt.
fn check_keeps_a_place(
    had: &[Place],
    user: &User,
    temporary: &[TemporaryPlace],
) -> Result<(), Rejection> {
    if user.user_type == UserType::Owner || permanent(had, temporary).len() == had.len() {
        return Ok(());
    }
    let message = format!(
        "`user:{}` would have only temporary places: give the user a permanent place first",
        user.id
    );
    Err(Rejection::new(RejectionCode::PlaceRequired, message))
}

pub(crate) fn describe(user: &UserId, place: &Place) -> String {
    format!("{place} of user:{user}")
}

/// Adds a warning that ends with a list, unless the list is empty.
pub(crate) fn warn(draft: &mut Draft<'_>, message: &str, items: &BTreeSet<String>) {
    if !items.is_empty() {
        draft.warn(format!("{message}: {}", list_items(items)));
    }
}
