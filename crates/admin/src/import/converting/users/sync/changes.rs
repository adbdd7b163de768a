//! The objects that a sync replaces to give a person their new position.

use std::collections::BTreeSet;

use bailiwick_policy::command::{Field, PutMode};
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick, UserGroupId};
use bailiwick_policy::model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_policy::object::{
    Attachment, AttachmentKind, AttachmentValue, Delta, Membership, Meta, Object, SyncMarks,
    SyncedJob, User,
};
use bailiwick_policy::place::Bounds;

use super::super::memberships::{from_now, stored_placed};
use super::{JobReader, Position, UserImport, sorted};

/// Returns no change if the person is already as the file says.
pub(super) fn of_person(
    org: &OrgCode,
    person: &UserImport,
    position: &Position,
    jobs: BTreeSet<SyncedJob>,
    reader: &JobReader<'_>,
) -> Vec<Delta> {
    // An earlier batch suspends a leaver. Whoever returns is resumed together with their new jobs.
    let status = person.status_change.map(|change| change.active);
    let mut before = reader.existing.user(person).cloned();
    if status == Some(false) {
        before = before.map(|user| user.with_active(false));
    }

    let Some(after) = updated_user(org, person, before.as_ref(), position, reader) else {
        return Vec::new();
    };
    let mut after = after.with_sync_marks(SyncMarks { jobs, ..after.more().sync });
    if let Some(active) = status {
        after = after.with_active(active);
    }

    let placed = placed_memberships(&after, position, reader);
    let mut temporary = reader.existing.temporary_places(&after.id).to_vec();
    temporary.retain(|it| !position.places.contains(&it.place));
    let attachment = |kind, value| attachment_change(&after, kind, value, reader);

    let mut changes = Vec::from_iter(attachment(
        AttachmentKind::TemporaryPlaces,
        (!temporary.is_empty()).then_some(AttachmentValue::TemporaryPlaces(temporary)),
    ));
    if before.as_ref() != Some(&after) {
        let before = before.map(|user| Object::User(user.into()));
        changes.push(Delta { before, after: Some(Object::User(after.clone().into())) });
    }
    changes.extend(attachment(
        AttachmentKind::PlacedMemberships,
        (!placed.is_empty()).then_some(AttachmentValue::PlacedMemberships(placed)),
    ));
    if person.external_id != Field::Keep {
        let value = person.external_id.value().cloned().map(AttachmentValue::ExternalId);
        changes.extend(attachment(AttachmentKind::ExternalId, value));
    }
    changes
}

/// `None` for a new user without a name, which validation reports.
fn updated_user(
    org: &OrgCode,
    person: &UserImport,
    before: Option<&User>,
    position: &Position,
    reader: &JobReader<'_>,
) -> Option<User> {
    let (user_type, mut more) = person.row.applied_to(before, PutMode::Edit);

    // Temporary places end with their assignments.
    let temporary = reader.existing.temporary_places(&person.row.id).iter().map(|it| &it.place);
    let in_force =
        temporary.filter(|it| before.is_some_and(|user| user.more().places.contains(it)));
    more.places = sorted(more.places.iter().chain(in_force));

    let to_membership = |(group, period): (&UserGroupId, &Bounds)| {
        let stored = more.groups.iter().filter(|it| it.group == *group).map(|it| it.bounds);
        Membership { group: group.clone(), bounds: as_stored(*period, stored, reader.now) }
    };
    more.groups = position.memberships.ordinary.iter().map(to_membership).collect();

    let user = User {
        org: org.clone(),
        id: person.row.id.clone(),
        name: person.row.name.clone().or_else(|| Some(before?.name.clone()))?,
        user_type,
        active: before.is_none_or(|user| user.active),
        meta: before.map(|user| user.meta.clone()).unwrap_or_default(),
        more: None,
    };
    Some(user.with_more(more))
}

fn placed_memberships(
    user: &User,
    position: &Position,
    reader: &JobReader<'_>,
) -> PlacedMemberships {
    let restore = |wanted: &PlacedMembership| {
        let stored = stored_placed(user, reader.existing);
        let alike = stored.filter(|it| it.group == wanted.group && it.place == wanted.place);
        let bounds = as_stored(wanted.bounds, alike.map(|it| it.bounds), reader.now);
        PlacedMembership { bounds, ..wanted.clone() }
    };
    position.memberships.placed.iter().map(restore).collect()
}

/// Keeps a stored period that differs only by a start that has passed.
fn as_stored(wanted: Bounds, mut stored: impl Iterator<Item = Bounds>, now: Tick) -> Bounds {
    stored.find(|period| from_now(*period, now) == wanted).unwrap_or(wanted)
}

fn attachment_change(
    user: &User,
    kind: AttachmentKind,
    value: Option<AttachmentValue>,
    reader: &JobReader<'_>,
) -> Option<Delta> {
    let before = reader.existing.attachment(&user.id, kind);
    if before.and_then(Object::attachment).map(|it| &it.value) == value.as_ref() {
        return None;
    }

    let org = user.org.clone();
    let target = ObjectId::User(org.clone(), user.id.clone());
    let after = value.map(|value| Attachment { org, target, value, meta: Meta::default() }.into());
    Some(Delta { before: before.cloned(), after })
}
