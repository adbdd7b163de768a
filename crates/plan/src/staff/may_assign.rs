//! The user groups that the admins in a group may assign, and what makes them valid (UM-46).
//! `authority::delegation` applies the right itself.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::Verb;
use bailiwick_model::ids::{ObjectId, OrgCode, UserGroupId};
use bailiwick_model::limits::MAY_ASSIGN_MAX;
use bailiwick_model::memberships::EditMayAssign;
use bailiwick_model::not_found;
use bailiwick_model::object::{AttachmentKind, AttachmentValue, Audience, Delta};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::OrgState;

use super::{administrative_groups, user_groups};
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::org as org_of;

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    request: &EditMayAssign,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    let group = &user_groups::find(org, &request.group)?.id;
    if request.targets.is_empty() && request.verb != Verb::Set {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no user groups specified"));
    }

    let mut named = BTreeSet::new();
    for target in &request.targets {
        named.insert(user_groups::find(org, target)?.id.clone());
    }
    for id in named.iter().chain([group]) {
        draft.read(ObjectId::UserGroup(code.clone(), id.clone()));
    }

    let current = org.attachments.may_assign(group);
    let targets = match request.verb {
        Verb::Set => named,
        Verb::Add => current | &named,
        Verb::Remove => current - &named,
    };
    put(draft, code, group, targets);
    Ok(())
}

/// The groups whose admins may assign a group.
pub(crate) fn assigners<'a>(
    org: &'a OrgState,
    target: &'a UserGroupId,
) -> impl Iterator<Item = &'a UserGroupId> {
    let all = org.attachments.all_may_assign();
    all.filter(move |(_, targets)| targets.contains(target)).map(|(group, _)| group)
}

/// Takes a group out of the targets of every other.
pub(crate) fn forget_group(draft: &mut Draft<'_>, org: &OrgState, target: &UserGroupId) {
    for group in assigners(org, target) {
        let mut targets = org.attachments.may_assign(group).clone();
        targets.remove(target);
        put(draft, &org.org.org, group, targets);
    }
}

/// Validates the new or changed targets of a group.
pub(crate) fn validate(
    org: Transition<'_>,
    holder: &ObjectId,
    targets: &BTreeSet<UserGroupId>,
) -> Result<(), Rejection> {
    let ObjectId::UserGroup(_, group) = holder else { return Ok(()) };
    if org.new.user_groups.get(group).is_some_and(|it| it.audience == Audience::Customer) {
        let message = format!(
            "user group `{group}` is for customers, who cannot be admins: use a group of employees"
        );
        return Err(Rejection::new(RejectionCode::AudienceMismatch, message));
    }
    if !(1..=MAY_ASSIGN_MAX).contains(&targets.len()) {
        let message = format!(
            "user group `{group}` would assign {} groups: specify between 1 and {MAY_ASSIGN_MAX}",
            targets.len()
        );
        return Err(Rejection::new(RejectionCode::MayAssignInvalid, message));
    }
    if let Some(assigner) = assigners(org.new, group).next() {
        return Err(chained(assigner, group));
    }

    for target in targets.difference(org.old.attachments.may_assign(group)) {
        if !org.new.user_groups.contains_key(target) {
            return Err(not_found::user_group(target.as_str()));
        }
        if !org.new.attachments.may_assign(target).is_empty() {
            return Err(chained(group, target));
        }
        administrative_groups::check_group(org.after, org.new, target)?;
    }
    Ok(())
}

/// Describes the rights to assign that are gained and lost, also for admins who join later.
pub(crate) fn warnings(old: &OrgState, new: &OrgState, changes: &[Delta]) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for key in changes.iter().filter_map(Delta::attachment_key) {
        let (AttachmentKind::MayAssign, ObjectId::UserGroup(_, group)) = key else { continue };
        let had = old.attachments.may_assign(&group);
        let has = new.attachments.may_assign(&group);

        for (verb, targets) in [("can now", has - had), ("lose the right to", had - has)] {
            if !targets.is_empty() {
                let warning = format!(
                    "the admins in user group `{group}` {verb} assign {} to the users whom they \
                     manage",
                    list_items(&targets)
                );
                warnings.push(warning.into());
            }
        }
    }
    warnings
}

fn put(draft: &mut Draft<'_>, org: &OrgCode, group: &UserGroupId, targets: BTreeSet<UserGroupId>) {
    let holder = ObjectId::UserGroup(org.clone(), group.clone());
    if targets.is_empty() {
        draft.remove(&AttachmentKind::MayAssign.id(org, &holder));
    } else {
        draft.attach(org, holder, AttachmentValue::MayAssign(targets));
    }
}

fn chained(assigner: &UserGroupId, target: &UserGroupId) -> Rejection {
    let message = format!(
        "user group `{target}` cannot both assign groups and be assignable by `{assigner}`, because \
         that would pass on the right to assign: give that right to a separate group"
    );
    Rejection::new(RejectionCode::MayAssignInvalid, message)
}
