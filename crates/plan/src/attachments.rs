//! The rules for attachments: which objects can have them, and what makes them valid.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::action_table::STAND_IN_PREFIX;
use bailiwick_model::command::Actor;
use bailiwick_model::credential::Principal;
use bailiwick_model::exclusion::Exclusion;
use bailiwick_model::group_sets::normalise;
use bailiwick_model::ids::{ExclusionId, ModuleId, ObjectId, OrgCode};
use bailiwick_model::name::{abbreviate, fold};
use bailiwick_model::not_found;
use bailiwick_model::object::{
    Attachment, AttachmentEdit, AttachmentKind, AttachmentValue, Delta, Meta, Object,
};
use bailiwick_model::outcome::{Code, Rejection, RejectionCode};
use bailiwick_model::permission::Actions;
use bailiwick_model::state::{OrgState, State, external_id_of};

use super::access::{action_tables, limits};
use super::draft::Draft;
use super::identity::{directories, issuer_options};
use super::invariants::Transition;
use super::staff::{former_users, group_sets, may_assign, placed_memberships, temporary_places};
use super::{labels, org as org_of};

/// Applies an edit to a scratch state, and returns the ID of the attachment. The resulting change
/// is authorized and validated with the whole plan.
pub(super) fn edit(
    state: &mut State,
    actor: &Actor,
    org: &OrgCode,
    edit: &AttachmentEdit,
    meta: Meta,
) -> Result<ObjectId, Rejection> {
    let kind = edit.kind();
    let target = edit.target();
    check_editable(state, actor, org, kind, target)?;

    let id = kind.id(org, target);
    match edit {
        AttachmentEdit::Clear { .. } => state.remove(&id),
        AttachmentEdit::Issuer { issuer, options, .. } => {
            issuer_options::edit(state, org, issuer, options, meta)?
        }
        AttachmentEdit::Labels { edits, .. } => labels::edit(state, org, target, edits, meta),
        AttachmentEdit::Exclusion { id: name, exclusion, .. } => {
            let value = with_exclusion(org_of(state, org)?, name, exclusion.as_ref())?;
            let set = AttachmentEdit::Set { target: target.clone(), value };
            return self::edit(state, actor, org, &set, meta);
        }
        AttachmentEdit::Module { id: name, offered, .. } => {
            let value = with_module(org_of(state, org)?, name, *offered)?;
            let set = AttachmentEdit::Set { target: target.clone(), value };
            return self::edit(state, actor, org, &set, meta);
        }
        AttachmentEdit::Set { value, .. } if is_empty(value) => state.remove(&id),
        AttachmentEdit::Set { value, .. } => {
            let value = stored_form(state, org, target, value.clone())?;
            let attachment = Attachment { org: org.clone(), target: target.clone(), value, meta };
            state.put(&attachment.into());
        }
    }
    Ok(id)
}

/// Rejects an edit that is impossible, or whose outcome would reveal something to the actor.
fn check_editable(
    state: &State,
    actor: &Actor,
    org: &OrgCode,
    kind: AttachmentKind,
    target: &ObjectId,
) -> Result<(), Rejection> {
    if !kind.applies_to(target) {
        let message = format!("`{target}` cannot have this attachment: {kind}");
        return Err(Rejection::new(RejectionCode::WrongKind, message));
    }
    // Limits have their own command, which keeps their derived rules.
    if kind.is_internal() || kind == AttachmentKind::Limits {
        let message = format!("the {kind} of `{target}` cannot be edited");
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    }

    // The org's own attachments hold many entries. Whether an edit of one changes anything would
    // reveal that entry, so the actor must see them all.
    let viewer = Viewer::of_actor(state, actor);
    if matches!(target, ObjectId::Org(_))
        && !viewer.as_ref().is_some_and(|it| it.sees_all(state, org.as_str()))
    {
        let message =
            format!("changing the {kind} requires an owner: ask an owner to make the change");
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    }

    let is_visible = viewer.is_some_and(|viewer| visible(&viewer, state, target));
    if !is_visible || !exists_in(state, org, target) {
        return Err(not_found::attachment_target(target));
    }
    Ok(())
}

/// An org's exclusions, with one of them set, or removed if it is `None`.
fn with_exclusion(
    org: &OrgState,
    id: &ExclusionId,
    exclusion: Option<&Exclusion>,
) -> Result<AttachmentValue, Rejection> {
    let mut all = org.exclusions().clone();
    if let Some(exclusion) = exclusion {
        all.insert(id.clone(), exclusion.clone());
    } else if all.remove(id).is_none() {
        return Err(unknown(RejectionCode::ExclusionInvalid, "exclusion", id.as_str()));
    }
    Ok(AttachmentValue::Exclusions(all))
}

/// An org's custom sub-modules, with one of them set, or removed if it offers no actions.
fn with_module(
    org: &OrgState,
    id: &ModuleId,
    offered: Actions,
) -> Result<AttachmentValue, Rejection> {
    let mut all = org.custom_modules().clone();
    let previous = all.insert(id.clone(), offered);
    if previous.is_none() && offered.is_empty() {
        return Err(unknown(
            RejectionCode::PermissionUnavailable,
            "custom sub-module",
            id.as_str(),
        ));
    }

    all.retain(|_, offered| !offered.is_empty());
    Ok(AttachmentValue::Modules(all))
}

/// Normalises a value that a client has sent, and fills in what it leaves to the state.
fn stored_form(
    state: &State,
    org: &OrgCode,
    target: &ObjectId,
    mut value: AttachmentValue,
) -> Result<AttachmentValue, Rejection> {
    match &mut value {
        AttachmentValue::ActionTable(table) => action_tables::normalise(org_of(state, org)?, table),
        AttachmentValue::Directory(directory) => {
            directory.places.sort();
            directory.places.dedup();
        }
        AttachmentValue::Link(link) => directories::complete_link(state, org, target, link),
        AttachmentValue::PermissionSets(sets) => normalise(sets),
        _other => {}
    }
    Ok(value)
}

/// Whether a value is an empty collection of a kind that is removed instead of being stored.
fn is_empty(value: &AttachmentValue) -> bool {
    match value {
        AttachmentValue::PermissionSets(sets) => sets.is_empty(),
        AttachmentValue::Exclusions(all) => all.is_empty(),
        AttachmentValue::Modules(all) => all.is_empty(),
        AttachmentValue::PlacedMemberships(all) => all.is_empty(),
        AttachmentValue::MayAssign(targets) => targets.is_empty(),
        _other => false,
    }
}

fn unknown(code: impl Into<Code>, kind: &str, id: &str) -> Rejection {
    Rejection::new(code, format!("{kind} `{id}` not found"))
}

/// Records the actor as the author of the new credentials and reviews that have none yet. An
/// approved change brings its own.
pub(super) fn record_authors(draft: &mut Draft<'_>, actor: &Actor) {
    let Actor::Credential(author) = actor else { return };
    // A node starts a sign-in under an ID that no credential has.
    if !draft.state.credentials.contains_key(author) {
        return;
    }

    let kind = AttachmentKind::Author;
    let created = draft.changes().iter().filter(|change| change.before.is_none());
    let recorded: Vec<ObjectId> = created
        .clone()
        .filter_map(Delta::attachment_key)
        .filter_map(|(other_kind, target)| (other_kind == kind).then_some(target))
        .collect();
    let targets: Vec<(OrgCode, ObjectId)> = created
        .filter(|it| matches!(it.after, Some(Object::Credential(_) | Object::Record(_))))
        .filter_map(|change| Some((change.org()?.clone(), change.id()?)))
        .filter(|(_, target)| kind.applies_to(target) && !recorded.contains(target))
        .collect();

    for (org, target) in targets {
        draft.attach(&org, target, AttachmentValue::Author(author.clone()));
    }
}

/// Removes the attachments of the objects that the draft removes.
pub(super) fn remove_with_targets(draft: &mut Draft<'_>) {
    let state = draft.state;
    let removed = draft.changes().iter().filter(|change| change.after.is_none());
    let of_removed = removed.filter_map(|change| {
        let org = state.orgs.get(change.org()?)?;
        Some(org.attachments.by_target(&change.id()?).map(Attachment::id))
    });
    let mut orphans: BTreeSet<ObjectId> = of_removed.flatten().collect();
    if orphans.is_empty() {
        return;
    }

    // An attachment that the draft already changes must not be changed twice.
    for id in draft.changes().iter().filter_map(Delta::id) {
        orphans.remove(&id);
    }
    orphans.iter().for_each(|id| draft.remove(id));
}

/// Warns of changed attachments that affect access, since the impact does not count them.
pub(super) fn warn_of_effects(draft: &mut Draft<'_>) {
    let changes = draft.changes();
    let removed: BTreeSet<ObjectId> =
        changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id).collect();

    let of_attachments = changes.iter().filter_map(|change| attachment_warning(change, &removed));
    let of_stand_ins = changes.iter().filter_map(|change| stand_in_warning(draft.state, change));
    let warnings: Vec<String> = of_attachments.chain(of_stand_ins).collect();
    for warning in warnings {
        draft.warn(warning);
    }
}

fn attachment_warning(change: &Delta, removed: &BTreeSet<ObjectId>) -> Option<String> {
    match change.attachment_key()? {
        (_, target) if removed.contains(&target) => None,
        (AttachmentKind::ExternalId, target) if change.before.is_some() => Some(format!(
            "requests that name `{target}` by its previous external ID will be denied"
        )),
        (
            AttachmentKind::ExternalId
            | AttachmentKind::ActionTable
            | AttachmentKind::Exclusions
            | AttachmentKind::Modules
            | AttachmentKind::ServiceAccount
            | AttachmentKind::SearchRight
            | AttachmentKind::Follower
            | AttachmentKind::FollowerKey
            | AttachmentKind::SignIn
            | AttachmentKind::IssuerOptions
            | AttachmentKind::PermissionSets
            | AttachmentKind::Labels
            | AttachmentKind::TemporaryPlaces
            | AttachmentKind::PlacedMemberships
            | AttachmentKind::MayAssign
            | AttachmentKind::Limits
            | AttachmentKind::Directory
            | AttachmentKind::Link
            | AttachmentKind::Author
            | AttachmentKind::Intent
            | AttachmentKind::ProviderSessions,
            _,
        ) => None,
    }
}

/// Like an external ID, an address names its user in requests, which the impact does not count.
pub(super) fn warn_of_former_address(change: &Delta) -> Option<Arc<str>> {
    let (Some(Object::User(old)), Some(Object::User(new))) = (&change.before, &change.after) else {
        return None;
    };
    let [had, has] = [old, new].map(|user| user.more().email.as_deref().map(fold));

    (had.is_some() && had != has).then(|| {
        let id = &new.id;
        format!("requests that name `user:{id}` by its previous email address will be denied")
            .into()
    })
}

/// An entity takes precedence over its stand-in, so creating or removing it switches the stand-in's
/// table off or on.
fn stand_in_warning(state: &State, change: &Delta) -> Option<String> {
    let (entity, effect) = match (&change.before, &change.after) {
        (None, Some(Object::Entity(entity))) => (entity, "no longer applies"),
        (Some(Object::Entity(entity)), None) => (entity, "now applies"),
        _other => return None,
    };
    let stand_in = format!("{STAND_IN_PREFIX}{}", entity.id);
    let has_table = state.orgs.get(&entity.org)?.table_for(&stand_in).is_some();
    has_table.then(|| format!("the action table of `{stand_in}` {effect} to `{}`", entity.id))
}

/// Validates a new or changed attachment.
pub(super) fn validate(org: Transition<'_>, attachment: &Attachment) -> Result<(), Rejection> {
    let target = &attachment.target;
    if !exists_in(org.after, &attachment.org, target) {
        return Err(not_found::attachment_target(target));
    }

    check_not_retired(org, attachment)?;

    match &attachment.value {
        AttachmentValue::ExternalId(id) => check_unambiguous(org.new, target, id.as_str()),
        AttachmentValue::ServiceAccount
        | AttachmentValue::SignIn(_)
        | AttachmentValue::Author(_)
        | AttachmentValue::Intent(_)
        | AttachmentValue::ProviderSessions(_) => Ok(()),
        // These also depend on other objects, so `invariants` validates them with the whole change.
        AttachmentValue::Exclusions(_)
        | AttachmentValue::Modules(_)
        | AttachmentValue::Follower(_)
        | AttachmentValue::FollowerKey(_) => Ok(()),
        AttachmentValue::IssuerOptions(all) => issuer_options::validate(org, all),
        AttachmentValue::Directory(directory) => directories::validate(org, target, directory),
        AttachmentValue::Link(link) => {
            directories::validate_link(org, target, link)?;
            match (&link.external_id, target) {
                (Some(id), ObjectId::User(..)) => check_unambiguous(org.new, target, id.as_str()),
                _without => Ok(()),
            }
        }
        AttachmentValue::PermissionSets(sets) => group_sets::validate(org, target, sets),
        AttachmentValue::PlacedMemberships(all) => placed_memberships::validate(org, target, all),
        AttachmentValue::MayAssign(targets) => may_assign::validate(org, target, targets),
        AttachmentValue::Limits(all) => limits::validate(target, all),
        AttachmentValue::Labels(all) => labels::validate(target, all),
        AttachmentValue::TemporaryPlaces(all) => temporary_places::validate(org, target, all),
        AttachmentValue::ActionTable(table) => action_tables::validate(org, target, table),
        AttachmentValue::SearchRight => check_search_right(org.after, target),
    }
}

/// Rejects a new identifier by which a removed user or application was known. Applications may
/// still store it, and tokens may still carry it.
fn check_not_retired(org: Transition<'_>, attachment: &Attachment) -> Result<(), Rejection> {
    let target = &attachment.target;
    if let Some(id) = external_id_of(attachment)
        && org.old.attachments.with_external_id(id.as_str()).all(|holder| holder != target)
        && is_retired_id(org.new, target, id.as_str())
    {
        // The outcome is stored, so after an erasure it must not repeat the ID.
        let message = format!(
            "the external ID was the ID of a removed {}, and IDs are never reused: choose another",
            target.kind()
        );
        return Err(Rejection::new(RejectionCode::IdRetired, message));
    }

    let ObjectId::User(_, user) = target else { return Ok(()) };
    former_users::check_identifiers(org, user, &attachment.identifiers())
}

/// Whether a text is the ID of a removed object of the target's kind.
fn is_retired_id(org: &OrgState, target: &ObjectId, text: &str) -> bool {
    match target {
        ObjectId::User(..) => org.user_tombstone(text).is_some(),
        ObjectId::Application(code, _) => {
            text.parse().is_ok_and(|id| org.is_retired(&ObjectId::Application(code.clone(), id)))
        }
        _other => false,
    }
}

fn check_search_right(state: &State, target: &ObjectId) -> Result<(), Rejection> {
    if let Some(Object::Credential(credential)) = state.get(target)
        && matches!(state.principal(&credential), Principal::EnforcementPoint { .. })
    {
        return Ok(());
    }
    let message =
        format!("`{target}` is not an enforcement point, so it cannot get the search right");
    Err(Rejection::new(RejectionCode::WrongKind, message))
}

/// Rejects a user or an application whose ID or email address is another one's external ID.
pub(super) fn check_identifiers(org: &OrgState, object: &Object) -> Result<(), Rejection> {
    if org.attachments.is_empty() {
        return Ok(());
    }

    let (id, email) = match object {
        Object::User(user) => (user.id.as_str(), user.more().email.as_deref()),
        Object::Application(application) => (application.id.as_str(), None),
        _other => return Ok(()),
    };
    let own = object.id();
    std::iter::once(id).chain(email).try_for_each(|text| check_not_external(org, &own, text))
}

/// A request names its subject by ID, external ID or email address, so these must not overlap.
fn check_unambiguous(org: &OrgState, target: &ObjectId, text: &str) -> Result<(), Rejection> {
    check_not_external(org, target, text)?;

    let is_taken = match target {
        ObjectId::User(_, own) => {
            (org.users.contains_key(text) && own.as_str() != text)
                || org.user_with_email(text).is_some_and(|user| **user != *own.as_str())
        }
        ObjectId::Application(_, own) => {
            org.applications.contains_key(text) && own.as_str() != text
        }
        _other => false,
    };
    if is_taken { Err(taken(target, text)) } else { Ok(()) }
}

fn check_not_external(org: &OrgState, own: &ObjectId, text: &str) -> Result<(), Rejection> {
    let mut holders = org.attachments.with_external_id(text);
    if holders.any(|other| other.kind() == own.kind() && other != own) {
        return Err(taken(own, text));
    }
    Ok(())
}

/// The message does not name the other object, which the actor may not see.
fn taken(own: &ObjectId, text: &str) -> Rejection {
    let message = format!(
        "`{}` cannot identify `{own}`, because it already identifies another {}: choose another \
         value, or clear the external ID first",
        abbreviate(text),
        own.kind()
    );
    Rejection::new(RejectionCode::ExternalIdTaken, message)
}

fn exists_in(state: &State, org: &OrgCode, target: &ObjectId) -> bool {
    state.get(target).is_some_and(|object| object.org() == Some(org))
}
