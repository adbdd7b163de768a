//! Decides who may run a command. This happens when the command is applied, on the state at that
//! moment: the table in `requirements` says what a command needs, and `rights` says what the actor
//! holds. An actor who may not see an object gets the same refusal as if the object didn't exist.

use std::sync::Arc;

use super::requirements::{
    Requirement, Requirements, change_requirements, requirements, worst_case_requirements,
};
use crate::authority::rights::{AdminModule, AdminRights};
use crate::authority::visibility::{Viewer, sees};
use crate::model::command::{Actor, CLUSTER_LABEL, Command, UserRow};
use crate::model::credential::Principal;
use crate::model::ids::{CredentialId, OrgCode, StoreCode, UserId};
use crate::model::mutation::{Mutation, Operation, Sender, Submission};
use crate::model::not_found;
use crate::model::object::{CredentialKind, UserType};
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::place::Place;
use crate::model::place_set::PlaceSet;
use crate::model::sign_in::{SignInCommand, has_node_prefix, rescuing_node};
use crate::model::state::State;
use crate::model::stored::Delta;
use crate::model::version::ClusterVersion;

/// The actor in words, if it may submit the mutation: `user:ID`, or the label of another
/// credential.
pub(crate) fn authorize(state: &State, submission: Submission<'_>) -> Result<Arc<str>, Rejection> {
    let Submission { actor, mutation, .. } = submission;
    let Operation { name, sender, .. } = mutation.operation();
    let id = match (actor, sender) {
        (Actor::System, Sender::Cluster) => return Ok(label_of_cluster(state, mutation)),
        (Actor::System, _) | (_, Sender::Cluster) => return Err(forbidden(name)),
        (Actor::Credential(id), _) => id,
    };
    if state.cluster.is_none() {
        return Err(Rejection::new(
            RejectionCode::ClusterUninitialised,
            "the cluster is not initialised yet",
        ));
    }
    if sender == Sender::Node {
        // Only a node can act under such an ID.
        let is_node = has_node_prefix(id) && !state.credentials.contains_key(id);
        return if is_node { Ok(label_of_node(state, mutation)) } else { Err(forbidden(name)) };
    }
    let viewer = Viewer::of_credential(state, id);
    let viewer = viewer.or_else(|| recovering_operator(state, id, mutation)).ok_or_else(|| {
        Rejection::new(
            RejectionCode::CredentialRefused,
            format!("credential `{id}` is unknown or revoked, or its holder is suspended"),
        )
    })?;
    match (&viewer.principal, sender) {
        (Principal::Operator, Sender::Administrator)
        | (Principal::Invitation { .. }, Sender::Invitee) => Ok(viewer.label),
        (Principal::Directory { id, .. }, Sender::Directory) => {
            Ok(format!("directory:{id}").into())
        }
        (Principal::User { org, user }, Sender::Administrator) => {
            check_own_org(state, mutation, org)?;
            let rights = viewer.admin_rights(state).ok_or_else(|| forbidden(name))?;
            Authorizer { state, rights, name }.check(&requirements(rights.org, mutation))?;
            if let Mutation::Revert { changes, .. } = mutation {
                super::attachments::check_undo(&rights, changes)?;
            }
            // People choose the labels of their credentials, so what they change bears their id.
            Ok(format!("user:{user}").into())
        }
        _other => Err(forbidden(name)),
    }
}

/// The run of a schedule is attributed to its author.
fn label_of_cluster(state: &State, mutation: &Mutation) -> Arc<str> {
    if let Mutation::RunSchedule { org, id } = mutation
        && let Some((record, _)) = state.orgs.get(org).and_then(|org| org.records.schedule(*id))
    {
        return record.meta.created_by.clone();
    }
    CLUSTER_LABEL.into()
}

/// A sign-in is attributed to its user.
fn label_of_node(state: &State, mutation: &Mutation) -> Arc<str> {
    let Mutation::SignIn { request, .. } = mutation else { return CLUSTER_LABEL.into() };
    match request {
        SignInCommand::Start { token, .. } | SignInCommand::Refresh { token, .. } => {
            format!("user:{}", token.user).into()
        }
        SignInCommand::End { secret } => {
            let holder = state.credential_with(secret).map(|own| own.kind.holder().to_string());
            holder.unwrap_or_default().into()
        }
    }
}

/// A node that creates an operator, under its own name or, before cluster version 3, under that of
/// an expired operator. No client can authenticate as either.
fn recovering_operator(state: &State, id: &CredentialId, mutation: &Mutation) -> Option<Viewer> {
    let Command::CreateCredential { kind: CredentialKind::Operator, .. } = mutation.command()?
    else {
        return None;
    };
    let label = match state.credentials.get(id) {
        Some(known) if known.kind == CredentialKind::Operator && !known.revoked => {
            known.label.as_str().into()
        }
        None if state.cluster_version >= ClusterVersion::V3 => {
            format!("node:{}", rescuing_node(id)?).into()
        }
        Some(_) | None => return None,
    };
    Some(Viewer { credential: id.clone(), label, principal: Principal::Operator })
}

/// Whether a user could submit a mutation about their own org, as far as the table says.
pub(crate) fn may_submit(rights: &AdminRights<'_>, mutation: &Mutation) -> bool {
    let (state, name) = (rights.state, mutation.operation().name);
    match (mutation, requirements(rights.org, mutation)) {
        (Mutation::Schedule { scheduled, .. }, _) => may_schedule(rights, &scheduled.mutation),
        (Mutation::Compound { parts, edits, .. }, _) => {
            let mut targets = edits.iter().map(|edit| edit.target());
            parts.iter().all(|part| may_submit(rights, part))
                && (rights.is_owner()
                    || targets.all(|it| super::attachments::may_label(rights, it)))
        }
        (_, Requirements::WhenPlanned) => rights.is_owner(),
        (_, needs) => {
            check_own_org(state, mutation, &rights.org.org.org).is_ok()
                && Authorizer { state, rights: *rights, name }.check(&needs).is_ok()
        }
    }
}

/// Like `may_submit`, for a mutation that runs later, even if it would change nothing now.
pub(crate) fn may_schedule(rights: &AdminRights<'_>, mutation: &Mutation) -> bool {
    let (state, name) = (rights.state, mutation.operation().name);
    let authorizer = Authorizer { state, rights: *rights, name };
    may_submit(rights, mutation)
        && authorizer.check(&worst_case_requirements(rights.org, mutation)).is_ok()
}

/// Like `may_submit`, for any zone, concept, store or user in place of those that the command names.
pub(crate) fn may_somewhere(rights: &AdminRights<'_>, mutation: &Mutation) -> bool {
    match requirements(rights.org, mutation) {
        Requirements::Holds(all) => all.iter().all(|need| match need.at {
            Some(Place::Org) => rights.holds(need.sub_module, need.action, &Place::Org),
            Some(_) | None => rights.holds_anywhere(need.sub_module, need.action),
        }),
        Requirements::Manages(_, or) => {
            let edits = |sub_module| {
                rights.holds_anywhere(sub_module, crate::model::permission::Action::Edit)
            };
            rights.is_owner() || rights.is_admin() || or.is_some_and(edits)
        }
        Requirements::NoUser
        | Requirements::Owner
        | Requirements::WhenPlanned
        | Requirements::Suspends(_)
        | Requirements::AdminAt(_)
        | Requirements::CreatesUsers(_)
        | Requirements::Revokes(_)
        | Requirements::All(_) => may_submit(rights, mutation),
    }
}

/// Checks that a command is about the user's own org. Other orgs are reported as unknown.
fn check_own_org(state: &State, mutation: &Mutation, own: &OrgCode) -> Result<(), Rejection> {
    let operation = mutation.operation();
    let named = match mutation {
        // All changes are checked, not only the first one: an entry about one org must not name
        // another.
        Mutation::Revert { changes, .. } => {
            match changes.iter().find(|change| change.org() != Some(own)) {
                None => return Ok(()),
                Some(other) => other.org().cloned(),
            }
        }
        Mutation::Basic(Command::RevokeCredential { id }) => {
            let of = state.credentials.get(id).and_then(|credential| credential.kind.org());
            return if of == Some(own) { Ok(()) } else { Err(not_found::credential(id)) };
        }
        Mutation::Basic(Command::CreateOrg { .. }) => None,
        _other => operation.org.cloned(),
    };
    match named {
        Some(org) if org == *own => Ok(()),
        Some(org) => Err(not_found::org(&org)),
        None => Err(forbidden(operation.name)),
    }
}

/// A command of a user, about their own org.
struct Authorizer<'a> {
    state: &'a State,
    rights: AdminRights<'a>,
    /// The name of the operation, for messages.
    name: &'static str,
}

impl Authorizer<'_> {
    fn check(&self, needs: &Requirements<'_>) -> Result<(), Rejection> {
        let owner = self.rights.is_owner();
        match needs {
            Requirements::NoUser => Err(forbidden(self.name)),
            Requirements::WhenPlanned => Ok(()),
            Requirements::All(all) => all.iter().try_for_each(|one| self.check(one)),
            Requirements::Owner
            | Requirements::Holds(_)
            | Requirements::Manages(..)
            | Requirements::Suspends(_)
            | Requirements::AdminAt(_)
            | Requirements::CreatesUsers(_)
            | Requirements::Revokes(_)
                if owner =>
            {
                Ok(())
            }
            Requirements::Owner => Err(self.owner_only()),
            Requirements::Holds(all) => self.check_holds(all),
            Requirements::Manages(users, or) => {
                users.iter().try_for_each(|user| self.check_manages(user, *or))
            }
            Requirements::Suspends(users) => self.check_suspends(users),
            Requirements::AdminAt(places) => self.check_admin_at(places),
            Requirements::CreatesUsers(rows) => self.check_creates_users(rows),
            Requirements::Revokes(id) => self.check_revokes(id),
        }
    }

    /// Returns the refusal for a command that only owners may run. Users who don't administer
    /// anything aren't told that.
    fn owner_only(&self) -> Rejection {
        if self.rights.is_admin() {
            Rejection::new(
                RejectionCode::OwnerOnly,
                format!(
                    "`{}` on this object requires an owner: ask an owner to make the change",
                    self.name
                ),
            )
        } else {
            forbidden(self.name)
        }
    }

    fn check_holds(&self, all: &[Requirement]) -> Result<(), Rejection> {
        let mut hidden: Vec<&Place> = Vec::new();
        for need in all {
            let held = match &need.at {
                Some(place) => self.rights.holds(need.sub_module, need.action, place),
                None => self.rights.holds_anywhere(need.sub_module, need.action),
            };
            match &need.at {
                _held if held => {}
                // If the actor holds the right nowhere, the refusal says nothing about the place.
                Some(place) if self.rights.holds_anywhere(need.sub_module, need.action) => {
                    if self.sees_place(place) {
                        return Err(missing_permission(self.name, need, Some(place)));
                    }
                    hidden.push(place);
                }
                Some(_) | None => return Err(missing_permission(self.name, need, None)),
            }
        }
        let stores: Vec<&StoreCode> = hidden
            .iter()
            .filter_map(|place| if let Place::Store(code) = place { Some(code) } else { None })
            .collect();
        match hidden.first() {
            None => Ok(()),
            Some(_) if stores.len() == hidden.len() => Err(not_found::stores(&stores)),
            Some(place) => Err(not_found::place(place)),
        }
    }

    fn sees_place(&self, place: &Place) -> bool {
        // Every user may know that their own org exists.
        *place == Place::Org
            || (place.is_known(self.rights.org)
                && sees(&self.rights, &place.id(&self.rights.org.org.org)))
    }

    /// Checks that the actor may manage a user. An admin manages standard users whose places all
    /// lie within the admin's own (UM-3). Holding the sub-module `or` at all of a standard user's
    /// places is enough too.
    fn check_manages(&self, user: &UserId, or: Option<AdminModule>) -> Result<(), Rejection> {
        use crate::model::permission::Action::Edit;
        let may_any = self.rights.is_admin()
            || or.is_some_and(|sub_module| self.rights.holds_anywhere(sub_module, Edit));
        if !may_any {
            return Err(forbidden(self.name));
        }
        let Some(record) = self.rights.org.users.get(user) else {
            return Err(not_found::user(user));
        };
        if self.rights.manages(record)
            || or.is_some_and(|sub_module| self.rights.edits_for(sub_module, record))
        {
            return Ok(());
        }
        let id = crate::model::ids::ObjectId::User(self.rights.org.org.org.clone(), user.clone());
        let shown = sees(&self.rights, &id);
        if shown { Err(self.owner_only()) } else { Err(not_found::user(user)) }
    }

    fn check_suspends(&self, users: &[&UserId]) -> Result<(), Rejection> {
        if users.is_empty() || self.state.cluster_version < ClusterVersion::V2 {
            return Err(self.owner_only());
        }
        users.iter().try_for_each(|user| self.check_manages(user, None))
    }

    fn check_admin_at(&self, places: &[Place]) -> Result<(), Rejection> {
        if !self.rights.is_admin() {
            return Err(forbidden(self.name));
        }
        let own = PlaceSet::new(self.rights.org, &self.rights.user.more().places);
        match places.iter().find(|place| !own.covers(place)) {
            None => Ok(()),
            Some(hidden) if !self.sees_place(hidden) => Err(not_found::place(hidden)),
            Some(place) => Err(Rejection::new(
                RejectionCode::DelegationExceedsOwn,
                format!("`{place}` is outside your own places: specify places within yours"),
            )),
        }
    }

    fn check_creates_users(&self, rows: &[UserRow]) -> Result<(), Rejection> {
        if !self.rights.is_admin() {
            return Err(forbidden(self.name));
        }
        for row in rows {
            let standard = row.user_type.is_none_or(|user_type| user_type == UserType::Standard);
            if self.rights.org.users.contains_key(&row.id) || !standard {
                return Err(self.owner_only());
            }
            let (_, more) = row.applied_to(None, crate::model::command::PutMode::Create);
            let outside: Vec<&Place> =
                more.places.iter().filter(|place| !self.rights.reaches(place)).collect();
            // A place that the actor doesn't see is reported as unknown.
            if let Some(hidden) = outside.iter().find(|place| !self.sees_place(place)) {
                return Err(not_found::place(hidden));
            }
            if !outside.is_empty() {
                let message = format!(
                    "`user:{}` would have places outside your own: specify places within yours",
                    row.id
                );
                return Err(Rejection::new(RejectionCode::DelegationExceedsOwn, message)
                    .with_examples(outside));
            }
        }
        Ok(())
    }

    /// Users may revoke their own credentials. Those who may edit applications may also revoke
    /// applications' credentials.
    fn check_revokes(&self, id: &CredentialId) -> Result<(), Rejection> {
        let Some(credential) = self.state.credentials.get(id) else {
            return Err(not_found::credential(id));
        };
        match &credential.kind {
            CredentialKind::User { user, .. } if *user == self.rights.user.id => Ok(()),
            CredentialKind::Application { .. }
                if self.rights.holds(
                    AdminModule::Applications,
                    crate::model::permission::Action::Edit,
                    &Place::Org,
                ) =>
            {
                Ok(())
            }
            CredentialKind::Application { .. }
            | CredentialKind::User { .. }
            | CredentialKind::Operator
            | CredentialKind::EnforcementPoint { .. }
            | CredentialKind::Invitation { .. } => {
                let shown =
                    sees(&self.rights, &crate::model::ids::ObjectId::Credential(id.clone()));
                if shown { Err(self.owner_only()) } else { Err(not_found::credential(id)) }
            }
        }
    }
}

/// Checks the changes of a user's plan, whatever the command. Users can't grant what they don't
/// hold (UM-4), nor move places or take access away where they have no right to. `after` is the
/// state after the plan.
pub(crate) fn check_plan(
    state: &State,
    after: &State,
    submission: Submission<'_>,
    changes: &[Delta],
) -> Result<(), Rejection> {
    super::directories::check(state, after, submission.actor, changes)?;
    let viewer = Viewer::of_actor(state, submission.actor);
    let Some(rights) = viewer.as_ref().and_then(|viewer| viewer.admin_rights(state)) else {
        return Ok(());
    };
    super::attachments::check(&rights, after, changes)?;
    if rights.is_owner() {
        return Ok(());
    }
    super::directories::check_not_owner(&rights, changes)?;
    let Some(org) = after.orgs.get(&rights.org.org.org) else { return Ok(()) };
    Authorizer { state, rights, name: submission.mutation.operation().name }
        .check_holds(&change_requirements(after, org, changes))?;
    super::action_tables::check(&rights, org, changes)?;
    super::rules::check(&rights, org, changes)?;
    super::group_sets::check(&rights, org, changes)?;
    super::placed_memberships::check(&rights, org, changes)?;
    super::delegation::check(&rights, after, changes)
}

/// Checks that actors don't take away their own last right to administer, by whatever change;
/// suspending or removing oneself is included. Another person must do it. An owner who gives up
/// ownership leaves another one who can sign in (UM-6).
pub(crate) fn check_self_lockout(
    state: &State,
    after: &State,
    actor: &Actor,
) -> Result<(), Rejection> {
    let Some(viewer) = Viewer::of_actor(state, actor) else { return Ok(()) };
    let Some(had) = viewer.admin_rights(state).filter(|rights| rights.administers()) else {
        return Ok(());
    };
    let Some(has) = viewer.admin_rights(after).filter(|rights| rights.administers()) else {
        let message = format!(
            "this change would remove all of your own administrative rights (`{}`): ask someone \
             else to make it",
            viewer.label
        );
        return Err(Rejection::new(RejectionCode::SelfLockout, message));
    };
    if had.is_owner() && !has.is_owner() && after.owners_who_sign_in(has.org).next().is_none() {
        let message = format!(
            "no owner of organisation `{}` would be able to sign in: invite another owner, and \
             have them sign in first",
            has.org.org.org
        );
        return Err(Rejection::new(RejectionCode::LastOwner, message));
    }
    Ok(())
}

fn missing_permission(name: &str, need: &Requirement, place: Option<&Place>) -> Rejection {
    let at = place.map(|place| format!(" at `{place}`")).unwrap_or_default();
    let message = format!(
        "`{name}` requires the permission `{}:{}`{at}",
        need.sub_module.module(),
        need.action
    );
    Rejection::new(RejectionCode::Forbidden, message)
}

fn forbidden(name: &str) -> Rejection {
    Rejection::new(
        RejectionCode::Forbidden,
        format!("this credential is not authorized for `{name}`"),
    )
}
