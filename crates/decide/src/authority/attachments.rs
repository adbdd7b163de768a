//! Who may change attachments. This is judged from a plan's changes, so it is the same for an edit,
//! an undo and a policy file.

use std::collections::BTreeSet;

use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::codec::IdKind;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::not_found;
use bailiwick_model::object::{AttachmentKind, Delta};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::permission::Action;
use bailiwick_model::place::Place;
use bailiwick_model::state::State;

use super::rights::AdminRights;
use super::visibility::sees;
use super::{directories, temporary_places};

/// Checks the attachments that a user's plan changes. `after` is the state after the plan.
pub(super) fn check(
    rights: &AdminRights<'_>,
    after: &State,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for (kind, target) in changes.iter().filter_map(Delta::attachment_key) {
        // Removing the target has its own requirements, and removes its attachments too. Only an
        // action table limits anything but its target, which `action_tables` checks.
        if after.get(&target).is_some() {
            check_attachment(rights, after, kind, &target)?;
        }
    }
    Ok(())
}

fn check_attachment(
    rights: &AdminRights<'_>,
    after: &State,
    kind: AttachmentKind,
    target: &ObjectId,
) -> Result<(), Rejection> {
    // This rule applies to owners too.
    let actor = ObjectId::User(rights.user.org.clone(), rights.user.id.clone());
    if kind == AttachmentKind::ServiceAccount && *target == actor {
        let message = "you cannot change whether you are a service account: ask another owner";
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    }

    if kind == AttachmentKind::Labels && !may_label(rights, target) {
        let message = format!(
            "changing labels requires the permission `{}:{}` at `{target}`",
            AdminModule::Stores.module(),
            Action::Edit
        );
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    }

    if !rights.is_owner() && !is_delegated(rights, after, kind, target) {
        return Err(rights.owner_required(&format!("changing the {kind} of `{target}`")));
    }
    Ok(())
}

/// Refuses an undo that names an attachment of a hidden object. Comparing it with the stored one
/// would confirm a guess. A target that the undo changes too has its own requirements.
pub(super) fn check_undo(rights: &AdminRights<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    if rights.is_owner() {
        return Ok(());
    }

    let changed: BTreeSet<ObjectId> = changes.iter().filter_map(Delta::id).collect();
    let mut targets = changes.iter().filter_map(Delta::attachment_key).map(|(_, target)| target);
    let hidden = targets.find(|target| !changed.contains(target) && !sees(rights, target));
    hidden.map_or(Ok(()), |target| Err(not_found::attachment_target(&target)))
}

/// Labels need the same right as the other details of their store. Creating a store covers them.
pub(super) fn may_label(rights: &AdminRights<'_>, target: &ObjectId) -> bool {
    let ObjectId::Store(_, store) = target else { return false };
    rights.is_owner()
        || match rights.state.get(target) {
            Some(_) => {
                rights.holds(AdminModule::Stores, Action::Edit, &Place::Store(store.clone()))
            }
            None => rights.holds_anywhere(AdminModule::Stores, Action::Create),
        }
}

/// Whether the `may-assign` of a user group changes only because some of its targets are removed.
fn only_drops_removed_groups(before: &State, after: &State, target: &ObjectId) -> bool {
    let ObjectId::UserGroup(code, group) = target else { return false };
    let Some((old, new)) = before.orgs.get(code).zip(after.orgs.get(code)) else { return false };

    let targets = old.attachments.may_assign(group).iter();
    targets.filter(|it| new.user_groups.contains_key(*it)).eq(new.attachments.may_assign(group))
}

/// Whether the limits of a rule stay, except for those at places that are removed. `rules` checks
/// what is derived from them.
fn only_drops_removed_places(rights: &AdminRights<'_>, after: &State, target: &ObjectId) -> bool {
    let IdKind::Rule(rule) = target.classify() else { return false };
    let Some(new) = after.orgs.get(&rights.org.org.org) else { return false };

    let [had, has] =
        [rights.org, new].map(|org| org.local_limits(&rule).into_iter().flat_map(|it| &it.limits));
    had.filter(|limit| limit.place.is_known(new)).eq(has)
}

/// Whether a user other than an owner may change an attachment. `delegation` then checks what an
/// external ID gives access to.
fn is_delegated(
    rights: &AdminRights<'_>,
    after: &State,
    kind: AttachmentKind,
    target: &ObjectId,
) -> bool {
    match kind {
        AttachmentKind::ExternalId => {
            rights.state.get(target).is_none()
                || (matches!(target, ObjectId::Application(..))
                    && rights.holds(AdminModule::Applications, Action::Edit, &Place::Org))
        }
        AttachmentKind::Labels => may_label(rights, target),
        // `group_sets` and `placed_memberships` have the rules for these.
        AttachmentKind::PermissionSets | AttachmentKind::PlacedMemberships => true,
        AttachmentKind::MayAssign => only_drops_removed_groups(rights.state, after, target),
        AttachmentKind::Limits => only_drops_removed_places(rights, after, target),
        // These only accompany another change.
        AttachmentKind::Author | AttachmentKind::Intent | AttachmentKind::ProviderSessions => true,
        AttachmentKind::TemporaryPlaces => temporary_places::may_change(rights, after, target),
        AttachmentKind::Link => directories::records_suspension(rights, after, target),
        AttachmentKind::ServiceAccount
        | AttachmentKind::ActionTable
        | AttachmentKind::Exclusions
        | AttachmentKind::Modules
        | AttachmentKind::SearchRight
        | AttachmentKind::Follower
        | AttachmentKind::FollowerKey
        | AttachmentKind::SignIn
        | AttachmentKind::IssuerOptions
        | AttachmentKind::Directory => false,
    }
}
