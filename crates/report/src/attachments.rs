//! Attachments in reports: which of them a viewer sees, and how their changes are attributed to
//! their targets.

use std::collections::BTreeSet;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::ids::{ObjectId, OrgCode};
use bailiwick_model::object::{Attachment, AttachmentKind, CredentialKind, Delta, Object};
use bailiwick_model::state::State;

/// The kinds of attachment that an object can have.
pub fn kinds_of(object: &Object) -> Vec<AttachmentKind> {
    match object {
        Object::Credential(it) if !matches!(it.kind, CredentialKind::EnforcementPoint { .. }) => {
            Vec::new()
        }
        // An organisation's attachments have lists of their own.
        Object::Org(_) => Vec::new(),
        _other => readable_kinds(&object.id()).collect(),
    }
}

fn readable_kinds(target: &ObjectId) -> impl Iterator<Item = AttachmentKind> {
    AttachmentKind::ALL.iter().copied().filter(|it| it.applies_to(target) && is_listed(*it))
}

/// Limits are read with their rules, which shows each viewer those of their own places.
fn is_listed(kind: AttachmentKind) -> bool {
    !kind.is_internal() && kind != AttachmentKind::Limits
}

/// The IDs under which the attachments of an object are stored, whether or not it has any.
pub fn attachment_ids(state: &State, target: &ObjectId) -> Vec<ObjectId> {
    let org = match target {
        ObjectId::Credential(id) => state.credentials.get(id).and_then(|known| known.kind.org()),
        other => other.org(),
    };
    let Some(org) = org else { return Vec::new() };

    let kinds = AttachmentKind::ALL.iter().filter(|it| it.applies_to(target) && !it.is_internal());
    kinds.map(|kind| kind.id(org, target)).collect()
}

/// The attachments of the targets that a viewer sees, in an order that depends only on the state
/// and the targets. No targets select all objects of the organisation, and no kind all kinds.
pub fn visible_attachments(
    state: &State,
    viewer: &Viewer,
    org: &OrgCode,
    targets: &[ObjectId],
    kind: Option<AttachmentKind>,
    skip: usize,
    max: usize,
) -> Vec<Attachment> {
    let Some(org) = state.orgs.get(org) else { return Vec::new() };
    let reads_all = viewer.reads_all(state, org.org.org.as_str());

    let all: Box<dyn Iterator<Item = &Attachment>> = match targets {
        [] => Box::new(org.attachments.iter()),
        _ => {
            let targets = BTreeSet::from_iter(targets).into_iter();
            Box::new(targets.flat_map(|target| org.attachments.by_target(target)))
        }
    };

    let all = all.filter(|attachment| is_listed(attachment.value.kind()));
    let all = all.filter(|attachment| kind.is_none_or(|kind| kind == attachment.value.kind()));

    let seen = all.filter(|attachment| {
        let id = if matches!(attachment.target, ObjectId::Org(_)) {
            &attachment.id()
        } else {
            &attachment.target
        };
        reads_all || visible(viewer, state, id)
    });

    seen.skip(skip).take(max).cloned().collect()
}

/// The object that a change is about: the changed object, or the target of a changed attachment.
pub fn changed_object(change: &Delta) -> Option<ObjectId> {
    change.id().map(ObjectId::subject)
}

/// The [subjects](ObjectId::subject) of some IDs, each once and in their order.
pub fn subjects(ids: impl IntoIterator<Item = ObjectId>) -> Vec<ObjectId> {
    let mut seen = BTreeSet::new();
    ids.into_iter().map(ObjectId::subject).filter(|id| seen.insert(id.clone())).collect()
}

/// Describes what a change did to an attachment, as the words before and after its target's name.
pub(super) fn describe_change(change: &Delta) -> Option<(&'static str, &'static str)> {
    Some(match (change.attachment_key()?.0, change.after.is_some()) {
        (AttachmentKind::ExternalId, true) => ("set the external ID of", ""),
        (AttachmentKind::ExternalId, false) => ("cleared the external ID of", ""),
        (AttachmentKind::ServiceAccount, true) => ("set the account type of", " to service"),
        (AttachmentKind::ServiceAccount, false) => ("set the account type of", " to personal"),
        (AttachmentKind::ActionTable, true) => ("set the action table of", ""),
        (AttachmentKind::ActionTable, false) => ("cleared the action table of", ""),
        (AttachmentKind::PermissionSets, true) => ("changed the permission sets of", ""),
        (AttachmentKind::PermissionSets, false) => ("removed all permission sets of", ""),
        (AttachmentKind::Labels, true) => ("changed the labels of", ""),
        (AttachmentKind::Labels, false) => ("removed all labels of", ""),
        (AttachmentKind::TemporaryPlaces, _) => ("changed the temporary places of", ""),
        (AttachmentKind::PlacedMemberships, _) => ("changed the placed memberships of", ""),
        (AttachmentKind::MayAssign, _) => ("changed what", " may assign"),
        (AttachmentKind::Limits, _) => ("changed the local limits of", ""),
        (AttachmentKind::Exclusions, _) => ("changed the exclusions of", ""),
        (AttachmentKind::Modules, _) => ("changed the custom modules of", ""),
        (AttachmentKind::Follower, _) => ("changed the follower settings of", ""),
        (AttachmentKind::FollowerKey, _) => ("changed the follower key", ""),
        (AttachmentKind::SignIn, _) => ("signed in with", ""),
        (AttachmentKind::SearchRight, true) => ("allowed", " to search"),
        (AttachmentKind::SearchRight, false) => ("forbade", " to search"),
        (AttachmentKind::Directory, true) => ("set the places for new users of", ""),
        (AttachmentKind::Directory, false) => ("cleared the directory settings of", ""),
        (AttachmentKind::Link, true) if change.before.is_some() => {
            ("updated the directory link of", "")
        }
        (AttachmentKind::Link, true) => ("linked", " to a directory"),
        (AttachmentKind::Link, false) => ("unlinked", " from its directory"),
        (AttachmentKind::IssuerOptions, _) => ("changed the issuer options in", ""),
        (AttachmentKind::Author | AttachmentKind::Intent | AttachmentKind::ProviderSessions, _) => {
            return None;
        }
    })
}
