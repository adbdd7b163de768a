//! Gives the holders of one bundle another one instead, with the same places and periods (UM-41).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;

use bailiwick_model::command::Reference;
use bailiwick_model::ids::{ObjectId, OrgCode, RoleId, SetId, Tick, UserGroupId, UserId};
use bailiwick_model::memberships::PlacedMembership;
use bailiwick_model::object::{
    Application, Membership, Object, RoleGrant, SetGrant, User, UserMore,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::reassignment::Transferable;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::{PlaceSource, has_time_left};
use imbl::OrdSet;

use super::{PlacedSets, merged_period};
use crate::draft::Draft;
use crate::rows;
use crate::staff::{
    group_sets, may_assign, placed_memberships, roles, sets, temporary_places, user_groups,
};

/// The old bundle and the new one.
enum Exchange {
    Sets(SetId, SetId),
    Groups(UserGroupId, UserGroupId),
    Roles(RoleId, RoleId),
}

/// Transfers the named users or, if there are none, every holder.
pub(super) fn plan<'a>(
    draft: &mut Draft<'_>,
    org: &'a OrgState,
    kind: Transferable,
    (from, to): (&Reference, &Reference),
    named: Vec<&'a Arc<User>>,
) -> Result<(), Rejection> {
    let exchange = Exchange::resolve(draft.state, org, kind, from, to)?;
    let [old, new] = exchange.sources();
    if old == new {
        let message = format!("`{old}` is named twice: specify another one for its holders");
        return Err(Rejection::new(RejectionCode::NothingNamed, message));
    }

    let is_for_all = named.is_empty();
    let users = if is_for_all {
        exchange.users(org).iter().filter_map(|id| org.users.get(id)).collect()
    } else {
        named
    };
    let mut non_holders = BTreeSet::new();
    for user in users {
        let was_holder = exchange.transfer_user(draft, org, user)?;
        if !was_holder && !is_for_all {
            non_holders.insert(format!("user:{}", user.id));
        }
    }
    let message = format!("`{old}` is not assigned directly to these users: leave them out");
    Rejection::new(RejectionCode::RightNotHeld, message).if_any(non_holders)?;

    if is_for_all {
        exchange.transfer_other_holders(draft, org)?;
    }
    if draft.changes().is_empty() {
        return Err(Rejection::new(RejectionCode::RightNotHeld, format!("`{old}` has no holders")));
    }

    warn_of_exclusions(draft, org, &exchange);
    if let Exchange::Groups(from, to) = &exchange {
        warn_of_group_rights(draft, org, from, to);
    }
    rows::check_row_count(draft.changes().len())
}

/// Exclusions stay with the old bundle.
fn warn_of_exclusions(draft: &mut Draft<'_>, org: &OrgState, exchange: &Exchange) {
    let [old, new] = exchange.bundles(&org.org.org);
    for (id, exclusion) in org.exclusions() {
        if exclusion.names(&old) && !exclusion.names(&new) {
            draft.warn(format!(
                "exclusion `{id}` names `{old}` but not `{new}`, so it no longer restricts the \
                 transferred holders: add `{new}` to it"
            ));
        }
    }
}

/// Rules and the rights to assign stay with the old group.
fn warn_of_group_rights(
    draft: &mut Draft<'_>,
    org: &OrgState,
    from: &UserGroupId,
    to: &UserGroupId,
) {
    let rules = org.rules.of_group(from).map(|rule| org.written_id(&rule.id).to_string()).collect();
    let message =
        format!("these rules stay with user group `{from}`, so its former members lose them");
    temporary_places::warn(draft, &message, &rules);

    let lost = org.attachments.may_assign(from).difference(org.attachments.may_assign(to));
    let message = format!("user group `{from}` may assign these groups, but `{to}` may not");
    temporary_places::warn(draft, &message, &lost.map(ToString::to_string).collect());

    let assigners = may_assign::assigners(org, from);
    let lacking = assigners.filter(|group| !org.attachments.may_assign(group).contains(to));
    let message = format!("these groups may assign user group `{from}`, but not `{to}`");
    temporary_places::warn(draft, &message, &lacking.map(ToString::to_string).collect());
}

impl Exchange {
    fn resolve(
        state: &State,
        org: &OrgState,
        kind: Transferable,
        from: &Reference,
        to: &Reference,
    ) -> Result<Self, Rejection> {
        let set = |it| sets::find(state, org, it);
        let group = |it| user_groups::find(org, it).map(|it| it.id.clone());
        let role = |it| roles::find(&state.platform, org, it).map(|it| it.id().clone());

        Ok(match kind {
            Transferable::PermissionSet => Self::Sets(set(from)?, set(to)?),
            Transferable::UserGroup => Self::Groups(group(from)?, group(to)?),
            Transferable::Role => Self::Roles(role(from)?, role(to)?),
        })
    }

    fn sources(&self) -> [PlaceSource; 2] {
        match self {
            Self::Sets(from, to) => [from, to].map(|it| PlaceSource::Set(it.clone())),
            Self::Groups(from, to) => [from, to].map(|it| PlaceSource::UserGroup(it.clone())),
            Self::Roles(from, to) => [from, to].map(|it| PlaceSource::Role(it.clone())),
        }
    }

    fn bundles(&self, org: &OrgCode) -> [ObjectId; 2] {
        match self {
            Self::Sets(from, to) => [from, to].map(|it| ObjectId::Set(org.clone(), it.clone())),
            Self::Groups(from, to) => {
                [from, to].map(|it| ObjectId::UserGroup(org.clone(), it.clone()))
            }
            Self::Roles(from, to) => [from, to].map(|it| ObjectId::Role(org.clone(), it.clone())),
        }
    }

    /// The users who have the old bundle directly.
    fn users(&self, org: &OrgState) -> OrdSet<UserId> {
        match self {
            Self::Sets(from, _) => org.set_users.get(from).cloned().unwrap_or_default(),
            Self::Groups(from, _) => org.members_of(from),
            Self::Roles(from, _) => org.role_users.get(from).cloned().unwrap_or_default(),
        }
    }

    /// Transfers a user's assignments and the temporary places that are tied to them. Returns
    /// whether the user had the old bundle.
    fn transfer_user(
        &self,
        draft: &mut Draft<'_>,
        org: &OrgState,
        user: &User,
    ) -> Result<bool, Rejection> {
        let more = self.applied_to(user, draft.later(0))?;
        let has_placed = self.transfer_placed(draft, org, &user.id);
        let was_holder = has_placed || more != *user.more();
        draft.put(Object::User(Arc::new(user.with_more(more))));

        let [old, new] = self.sources();
        let mut temporary = org.temporary_places(&user.id).to_vec();
        for place in temporary.iter_mut().filter(|place| place.source == old) {
            place.source = new.clone();
        }
        temporary.sort();
        temporary_places::put(draft, user, temporary);

        Ok(was_holder)
    }

    /// Transfers a user's placed memberships, and returns whether there were any.
    fn transfer_placed(&self, draft: &mut Draft<'_>, org: &OrgState, user: &UserId) -> bool {
        let Self::Groups(from, to) = self else { return false };
        placed_memberships::replace(draft, org, user, |old| {
            (old.group == *from).then(|| PlacedMembership { group: to.clone(), ..old.clone() })
        })
    }

    fn applied_to(&self, user: &User, now: Tick) -> Result<UserMore, Rejection> {
        let holder = format!("user:{}", user.id);
        let mut more = user.more().clone();
        match self {
            Self::Sets(from, to) => {
                more.sets = exchange_sets(&more.sets, (from, to), &holder, now)?
            }
            Self::Roles(from, to) => {
                more.roles = exchange_roles(&more.roles, (from, to), &holder, now)?
            }
            Self::Groups(from, to) => {
                let held = more.groups.iter().map(|it| (it.group.clone(), it.bounds)).collect();
                let held = exchange(held, (from, to), &holder, now)?.into_iter();
                more.groups = held.map(|(group, bounds)| Membership { group, bounds }).collect();
            }
        }
        Ok(more)
    }

    /// Transfers the user groups that have a permission set, or the applications that have a role.
    fn transfer_other_holders(
        &self,
        draft: &mut Draft<'_>,
        org: &OrgState,
    ) -> Result<(), Rejection> {
        let now = draft.later(0);
        match self {
            Self::Sets(from, to) => {
                for group in org.attachments.groups_with_set(from.as_str()) {
                    let holder = format!("user-group:{group}");
                    let held = org.attachments.group_sets(group);
                    let sets = exchange_sets(held, (from, to), &holder, now)?;
                    group_sets::put(draft, &org.org.org, group, sets);
                }
            }
            Self::Roles(from, to) => {
                let ids = org.role_applications.get(from).into_iter().flatten();
                for old in ids.filter_map(|id| org.applications.get(id)) {
                    let holder = format!("application:{}", old.id);
                    let roles = Arc::new(exchange_roles(&old.roles, (from, to), &holder, now)?);
                    draft.put(Object::Application(Arc::new(Application {
                        roles,
                        ..(**old).clone()
                    })));
                }
            }
            Self::Groups(..) => {}
        }
        Ok(())
    }
}

fn exchange_sets(
    held: &[SetGrant],
    (from, to): (&SetId, &SetId),
    holder: &str,
    now: Tick,
) -> Result<Vec<SetGrant>, Rejection> {
    let (mut sets, taken) = PlacedSets::partition(held, now, |set, _| set == from);
    if taken.is_empty() {
        return Ok(held.to_vec());
    }
    for (_, place, bounds) in taken {
        sets.add(holder, (to.clone(), place, bounds), now)?;
    }
    Ok(sets.into_grants())
}

fn exchange_roles(
    held: &[RoleGrant],
    roles: (&RoleId, &RoleId),
    holder: &str,
    now: Tick,
) -> Result<Vec<RoleGrant>, Rejection> {
    let held = held.iter().map(|it| (it.role.clone(), it.bounds)).collect();
    let held = exchange(held, roles, holder, now)?.into_iter();
    Ok(held.map(|(role, bounds)| RoleGrant { role, bounds }).collect())
}

/// Exchanges a bundle that has no places, unless it has expired.
fn exchange<Id: Ord + Clone + Display>(
    mut held: BTreeMap<Id, Bounds>,
    (from, to): (&Id, &Id),
    holder: &str,
    now: Tick,
) -> Result<BTreeMap<Id, Bounds>, Rejection> {
    if let Some(bounds) = held.get(from).copied().filter(|it| has_time_left(*it, now)) {
        let right = format!("`{holder}` already has `{to}`");
        held.insert(to.clone(), merged_period(held.get(to).copied(), bounds, now, right)?);
        held.remove(from);
    }
    Ok(held)
}
