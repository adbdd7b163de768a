//! Decides who may run a command. This happens when the command is applied, on the state at that
//! moment: the table in `requirements` says what a command needs, and `rights` says what the actor
//! holds. An actor who may not see an object gets the same refusal as if the object didn't exist.

use std::sync::Arc;

use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::command::{Actor, CLUSTER_LABEL, Command, PutMode, UserRow};
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, StoreCode, UserId};
use bailiwick_model::mutation::{Mutation, Operation, Sender, Submission};
use bailiwick_model::not_found;
use bailiwick_model::object::{CredentialKind, Delta, UserType};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::permission::Action;
use bailiwick_model::place::Place;
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::sign_in::{SignInCommand, has_node_prefix, rescuing_node};
use bailiwick_model::state::State;

use super::requirements::{
    Requirement, Requirements, change_requirements, requirements, worst_case_requirements,
};
use super::{
    action_tables, attachments, auditors, delegation, directories, group_sets, placed_memberships,
    rules,
};
use crate::authority::rights::AdminRights;
use crate::authority::visibility::{Viewer, sees};

const OPERATOR: &str = "a platform operator";
const ADMIN: &str = "an admin of the place, or an owner";

/// Checks that the actor may submit the mutation, before it is planned. Returns the label to which
/// the change is attributed: `user:ID`, `directory:ID`, or the label of another credential.
pub fn authorize(state: &State, submission: Submission<'_>) -> Result<Arc<str>, Rejection> {
    let Submission { actor, mutation, .. } = submission;
    let Operation { name, sender, .. } = mutation.operation();

    // The cluster submits its own operations and no others, and nobody else submits those.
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

    // Clients act under stored credentials, so only a node can use an ID that is not stored.
    if sender == Sender::Node {
        let is_node = has_node_prefix(id) && !state.credentials.contains_key(id);
        return if is_node { Ok(label_of_node(state, mutation)) } else { Err(forbidden(name)) };
    }

    let viewer = authenticate(state, id, mutation)?;
    match (&viewer.principal, sender) {
        (Principal::Operator, Sender::Administrator)
        | (Principal::Invitation { .. }, Sender::Invitee) => Ok(viewer.label),
        (Principal::Directory { id, .. }, Sender::Directory) => {
            Ok(format!("directory:{id}").into())
        }
        (Principal::User { org, user }, Sender::Administrator) => {
            authorize_user(state, &viewer, org, mutation)?;
            // Users choose the labels of their credentials, so a label would not identify them.
            Ok(format!("user:{user}").into())
        }
        _other => Err(forbidden(name)),
    }
}

/// Validates the credential again, because it may have been revoked since the request arrived.
fn authenticate(
    state: &State,
    id: &CredentialId,
    mutation: &Mutation,
) -> Result<Viewer, Rejection> {
    let viewer = Viewer::of_credential(state, id);
    viewer.or_else(|| recovering_operator(state, id, mutation)).ok_or_else(|| {
        Rejection::new(
            RejectionCode::CredentialRefused,
            format!("credential `{id}` is unknown or revoked, or its holder is suspended"),
        )
    })
}

/// Checks that a user of `org` meets the requirements of a mutation.
fn authorize_user(
    state: &State,
    viewer: &Viewer,
    org: &OrgCode,
    mutation: &Mutation,
) -> Result<(), Rejection> {
    check_own_org(state, mutation, org)?;

    let name = mutation.operation().name;
    let rights = viewer.admin_rights(state).ok_or_else(|| forbidden(name))?;
    Authorizer { state, rights, name }.check(&requirements(rights.org, mutation))?;

    if let Mutation::Revert { changes, .. } = mutation {
        attachments::check_undo(&rights, changes)?;
    }
    Ok(())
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

/// Treats a node as an operator, but only to create an operator's credential. The node acts under
/// its own name or, if a credential has that ID, under that of an expired operator. No client can
/// authenticate as either.
fn recovering_operator(state: &State, id: &CredentialId, mutation: &Mutation) -> Option<Viewer> {
    let Command::CreateCredential { kind: CredentialKind::Operator, .. } = mutation.command()?
    else {
        return None;
    };
    let label = match state.credentials.get(id) {
        Some(known) if known.kind == CredentialKind::Operator && !known.revoked => {
            known.label.as_str().into()
        }
        None if !state.replays_version_1() => format!("node:{}", rescuing_node(id)?).into(),
        Some(_) | None => return None,
    };
    Some(Viewer { credential: id.clone(), label, principal: Principal::Operator })
}

/// Whether a user meets the requirements of a mutation, without planning it. This decides which
/// proposals, schedules and abilities they are shown.
pub(crate) fn may_submit(rights: &AdminRights<'_>, mutation: &Mutation) -> bool {
    let state = rights.state;
    let name = mutation.operation().name;

    match (mutation, requirements(rights.org, mutation)) {
        (Mutation::Schedule { scheduled, .. }, _) => may_schedule(rights, &scheduled.mutation),
        (Mutation::Compound { parts, edits, .. }, _) => {
            let mut targets = edits.iter().map(|edit| edit.target());
            parts.iter().all(|part| may_submit(rights, part))
                && (rights.is_owner() || targets.all(|it| attachments::may_label(rights, it)))
        }
        // Without a plan, only owners are known to qualify.
        (_, Requirements::WhenPlanned) => rights.is_owner(),
        (_, needs) => {
            check_own_org(state, mutation, &rights.org.org.org).is_ok()
                && Authorizer { state, rights: *rights, name }.check(&needs).is_ok()
        }
    }
}

/// Whether a user may have a mutation run later. They need the rights for all that it could change
/// by then, even if it would change nothing now.
pub(crate) fn may_schedule(rights: &AdminRights<'_>, mutation: &Mutation) -> bool {
    let name = mutation.operation().name;
    let authorizer = Authorizer { state: rights.state, rights: *rights, name };
    may_submit(rights, mutation)
        && authorizer.check(&worst_case_requirements(rights.org, mutation)).is_ok()
}

/// Whether a user could submit a mutation of this kind for some zone, concept, store or user, not
/// necessarily those that it names.
pub fn may_somewhere(rights: &AdminRights<'_>, mutation: &Mutation) -> bool {
    match requirements(rights.org, mutation) {
        Requirements::Holds(all) => all.iter().all(|need| match need.at {
            Some(Place::Org) => rights.holds(need.sub_module, need.action, &Place::Org),
            Some(_) | None => rights.holds_anywhere(need.sub_module, need.action),
        }),
        Requirements::Manages(_, alternative) => {
            rights.is_owner() || may_manage_someone(rights, alternative)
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

/// Whether a user is an admin, or may edit the `alternative` sub-module at any place.
fn may_manage_someone(rights: &AdminRights<'_>, alternative: Option<AdminModule>) -> bool {
    rights.is_admin() || alternative.is_some_and(|it| rights.holds_anywhere(it, Action::Edit))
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
            let org = state.credentials.get(id).and_then(|credential| credential.kind.org());
            return if org == Some(own) { Ok(()) } else { Err(not_found::credential(id)) };
        }
        Mutation::Basic(Command::CreateOrg { .. }) => None,
        _other => operation.org.cloned(),
    };

    match named {
        Some(org) if org == *own => Ok(()),
        Some(org) => Err(not_found::org(&org)),
        None => Err(forbidden_but_for(operation.name, OPERATOR)),
    }
}

/// Checks the requirements of one command against the rights of a user in their own org.
struct Authorizer<'a> {
    state: &'a State,
    rights: AdminRights<'a>,
    /// The name of the operation, for messages.
    name: &'static str,
}

impl Authorizer<'_> {
    fn check(&self, needs: &Requirements<'_>) -> Result<(), Rejection> {
        match needs {
            Requirements::NoUser => Err(forbidden_but_for(self.name, OPERATOR)),
            Requirements::WhenPlanned => Ok(()),
            Requirements::All(all) => all.iter().try_for_each(|one| self.check(one)),
            // An owner meets all the remaining requirements (UM-5).
            Requirements::Owner
            | Requirements::Holds(_)
            | Requirements::Manages(..)
            | Requirements::Suspends(_)
            | Requirements::AdminAt(_)
            | Requirements::CreatesUsers(_)
            | Requirements::Revokes(_)
                if self.rights.is_owner() =>
            {
                Ok(())
            }
            Requirements::Owner => Err(self.owner_only()),
            Requirements::Holds(all) => self.check_holds(all),
            Requirements::Manages(users, alternative) => {
                users.iter().try_for_each(|user| self.check_manages(user, *alternative))
            }
            Requirements::Suspends(users) => self.check_suspends(users),
            Requirements::AdminAt(places) => self.check_admin_at(places),
            Requirements::CreatesUsers(rows) => self.check_creates_users(rows),
            Requirements::Revokes(id) => self.check_revokes(id),
        }
    }

    /// Returns the refusal for a command that only owners may run.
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
            forbidden_but_for(self.name, "an owner")
        }
    }

    /// Checks that the actor holds every right, without revealing whether a hidden place exists.
    fn check_holds(&self, needs: &[Requirement]) -> Result<(), Rejection> {
        let mut hidden: Vec<&Place> = Vec::new();
        for need in needs.iter().filter(|need| !self.holds(need)) {
            match &need.at {
                Some(place) if self.rights.holds_anywhere(need.sub_module, need.action) => {
                    if self.sees_place(place) {
                        return Err(missing_permission(self.name, need, Some(place)));
                    }
                    hidden.push(place);
                }
                // If the actor holds the right nowhere, the refusal says nothing about the place.
                Some(_) | None => return Err(missing_permission(self.name, need, None)),
            }
        }

        refuse_as_unknown(&hidden)
    }

    /// Removing an access control affects all of its places. If the actor has named no hidden place,
    /// then refusing one as unknown would reveal its code.
    fn without_unnamed_place(&self, mutation: &Mutation, rejection: Rejection) -> Rejection {
        let Some(Command::AssignControls { controls, .. }) = mutation.command() else {
            return rejection;
        };
        let mut named = controls.iter().flat_map(|control| &control.places);
        if rejection.code == RejectionCode::Forbidden
            || self.state.replays_version_1()
            || named.any(|place| !self.sees_place(place))
        {
            return rejection;
        }

        let message = "the user group has the access control at places outside your own: change \
                       it only at yours, or ask an owner";
        Rejection::new(RejectionCode::Forbidden, message)
    }

    fn holds(&self, need: &Requirement) -> bool {
        match &need.at {
            Some(place) => self.rights.holds(need.sub_module, need.action, place),
            None => self.rights.holds_anywhere(need.sub_module, need.action),
        }
    }

    fn sees_place(&self, place: &Place) -> bool {
        // Every user may know that their own org exists.
        *place == Place::Org
            || (place.is_known(self.rights.org)
                && sees(&self.rights, &place.id(&self.rights.org.org.org)))
    }

    /// Checks that the actor may manage a user. An admin manages standard users whose places all
    /// lie within the admin's own (UM-3). Edit on the `alternative` sub-module at all of a standard
    /// user's places is enough too.
    fn check_manages(
        &self,
        id: &UserId,
        alternative: Option<AdminModule>,
    ) -> Result<(), Rejection> {
        // This comes first, so that those who manage nobody cannot probe for user IDs.
        if !may_manage_someone(&self.rights, alternative) {
            return Err(forbidden_but_for(self.name, ADMIN));
        }

        let Some(user) = self.rights.org.users.get(id) else {
            return Err(not_found::user(id));
        };
        if self.rights.manages(user)
            || alternative.is_some_and(|it| self.rights.edits_for(it, user))
        {
            return Ok(());
        }

        let object = ObjectId::User(self.rights.org.org.org.clone(), id.clone());
        let is_visible = sees(&self.rights, &object);
        if is_visible { Err(self.owner_only()) } else { Err(not_found::user(id)) }
    }

    fn check_suspends(&self, users: &[&UserId]) -> Result<(), Rejection> {
        if users.is_empty() || self.state.replays_version_1() {
            return Err(self.owner_only());
        }
        users.iter().try_for_each(|user| self.check_manages(user, None))
    }

    fn check_admin_at(&self, places: &[Place]) -> Result<(), Rejection> {
        if !self.rights.is_admin() {
            return Err(forbidden_but_for(self.name, ADMIN));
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

    /// Checks that the actor is an admin, and that the rows only create standard users within the
    /// admin's own places (UM-3).
    fn check_creates_users(&self, rows: &[UserRow]) -> Result<(), Rejection> {
        if !self.rights.is_admin() {
            return Err(forbidden_but_for(self.name, ADMIN));
        }

        for row in rows {
            let is_standard = row.user_type.is_none_or(|user_type| user_type == UserType::Standard);
            if self.rights.org.users.contains_key(&row.id) || !is_standard {
                return Err(self.owner_only());
            }
            self.check_places_of_new_user(row)?;
        }
        Ok(())
    }

    fn check_places_of_new_user(&self, row: &UserRow) -> Result<(), Rejection> {
        let (_, more) = row.applied_to(None, PutMode::Create);
        let outside: Vec<&Place> =
            more.places.iter().filter(|place| !self.rights.reaches(place)).collect();
        if outside.is_empty() {
            return Ok(());
        }

        // A place that the actor doesn't see is reported as unknown.
        if let Some(hidden) = outside.iter().find(|place| !self.sees_place(place)) {
            return Err(not_found::place(hidden));
        }

        let message = format!(
            "`user:{}` would have places outside your own: specify places within yours",
            row.id
        );
        Err(Rejection::new(RejectionCode::DelegationExceedsOwn, message).with_examples(outside))
    }

    /// Users may revoke their own credentials. Those who may edit applications may also revoke
    /// applications' credentials.
    fn check_revokes(&self, id: &CredentialId) -> Result<(), Rejection> {
        let Some(credential) = self.state.credentials.get(id) else {
            return Err(not_found::credential(id));
        };

        let may_revoke = match &credential.kind {
            CredentialKind::User { user, .. } => *user == self.rights.user.id,
            CredentialKind::Application { .. } => {
                self.rights.holds(AdminModule::Applications, Action::Edit, &Place::Org)
            }
            CredentialKind::Operator
            | CredentialKind::EnforcementPoint { .. }
            | CredentialKind::Invitation { .. } => false,
        };
        if may_revoke {
            return Ok(());
        }

        let is_visible = sees(&self.rights, &ObjectId::Credential(id.clone()));
        if is_visible { Err(self.owner_only()) } else { Err(not_found::credential(id)) }
    }
}

/// Checks the changes of a plan, whatever the command. Users can't grant what they don't hold
/// (UM-4), nor move places or take access away where they have no right to. `after` is the state
/// after the plan.
pub fn check_plan(
    state: &State,
    after: &State,
    submission: Submission<'_>,
    changes: &[Delta],
) -> Result<(), Rejection> {
    // What a directory manages is protected from every credential, including an operator's.
    directories::check(state, after, submission.actor, changes)?;

    // The other rules apply only to users, and most of them not to owners.
    let viewer = Viewer::of_actor(state, submission.actor);
    let Some(rights) = viewer.as_ref().and_then(|viewer| viewer.admin_rights(state)) else {
        return Ok(());
    };
    attachments::check(&rights, after, changes)?;
    if rights.is_owner() {
        return Ok(());
    }
    directories::check_not_owner(&rights, changes)?;

    // The actor needs rights at the places that the changes affect, which a command may not name.
    let Some(org) = after.orgs.get(&rights.org.org.org) else { return Ok(()) };
    let authorizer = Authorizer { state, rights, name: submission.mutation.operation().name };
    authorizer
        .check_holds(&change_requirements(after, org, changes))
        .map_err(|rejection| authorizer.without_unnamed_place(submission.mutation, rejection))?;

    // Some changes are reserved for owners, or for the admins who manage the affected users.
    action_tables::check(&rights, org, changes)?;
    auditors::check(&rights, org, changes)?;
    rules::check(&rights, org, changes)?;
    group_sets::check(&rights, org, changes)?;
    placed_memberships::check(&rights, org, changes)?;

    delegation::check(&rights, after, changes)
}

/// Checks that a plan does not take away the actor's last administrative right, for example by
/// suspending or removing them. Another person must make such a change. An owner who gives up
/// ownership must leave another one who can sign in (UM-6).
pub fn check_self_lockout(state: &State, after: &State, actor: &Actor) -> Result<(), Rejection> {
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

/// Refuses places that the actor doesn't see in the same way as places that don't exist.
fn refuse_as_unknown(hidden: &[&Place]) -> Result<(), Rejection> {
    let Some(first) = hidden.first() else { return Ok(()) };

    let stores: Vec<&StoreCode> = hidden
        .iter()
        .filter_map(|place| if let Place::Store(code) = place { Some(code) } else { None })
        .collect();
    if stores.len() == hidden.len() {
        Err(not_found::stores(&stores))
    } else {
        Err(not_found::place(first))
    }
}

fn missing_permission(name: &str, need: &Requirement, place: Option<&Place>) -> Rejection {
    let at = place.map(|place| format!(" at `{place}`")).unwrap_or_default();
    let message = format!(
        "`{name}` requires the permission `{}:{}`{at}: ask an owner",
        need.sub_module.module(),
        need.action
    );
    Rejection::new(RejectionCode::Forbidden, message)
}

/// Like [`forbidden`], and says who can make the change.
fn forbidden_but_for(name: &str, who: &str) -> Rejection {
    Rejection::new(RejectionCode::Forbidden, format!("{}: ask {who}", forbidden(name).message))
}

fn forbidden(name: &str) -> Rejection {
    Rejection::new(
        RejectionCode::Forbidden,
        format!("this credential is not authorized for `{name}`"),
    )
}
