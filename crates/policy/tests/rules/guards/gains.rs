//! Nobody gains what those responsible for a change do not hold. Whoever sets a means by which a
//! subject authenticates counts as gaining all of that subject's access. An admin also passes on
//! the groups that they may assign, except to a user whose means of authentication they have set.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_fixtures::world::*;
use bailiwick_policy::ids::{CredentialId, ObjectId, UserId};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{
    Attachment, AttachmentValue, Credential, Delta, Membership, Meta, Object, User, UserType,
};
use bailiwick_policy::state::State;

use super::{Step, Verdict, ensure, limits, user_of};
use crate::administrators::Administrator;
use crate::histories::{Assigner, QUESTIONS, SCOPED, access, fault_with, with_stores_open};

/// A means of authentication, with its subject.
type Authenticator = (ObjectId, String);

/// Who has chosen each means of authentication, unless an owner has.
#[derive(Default)]
pub struct Ledger(BTreeMap<Authenticator, UserId>);

impl Ledger {
    pub fn judge(&mut self, step: &Step<'_>, responsible: &[CredentialId]) -> Verdict {
        let before = &step.before.state;
        let after = &step.after.state;

        let current = authenticators(after);
        let added = &current - &authenticators(before);
        if let Some(chooser) = responsible.first().and_then(|it| self.person_behind(before, it)) {
            self.0.extend(added.iter().map(|it| (it.clone(), chooser.clone())));
        }
        self.0.retain(|authenticator, _| current.contains(authenticator));

        let mut subjects = BTreeSet::from_iter(added.into_iter().map(|(subject, _)| subject));
        subjects.retain(|subject| before.get(subject).is_some());
        if matches!(step.mutation, Mutation::Provision { .. }) {
            let taken = subjects.iter().find(|subject| administers(before, subject));
            return ensure(taken.is_none(), || format!("the directory can become {taken:?}"));
        }

        for user in responsible.iter().filter_map(|credential| user_of(before, credential)) {
            let rights = Administrator::find(before, user.as_str());
            let rights = rights.ok_or_else(|| format!("`{user}` acts without being active"))?;
            if rights.is_owner() {
                continue;
            }

            let assigner = self.assigner(&rights, after);
            let fault = fault_with(before, after, user.as_str(), step.changes, Some(&assigner));
            fault.map_or(Ok(()), Err)?;
            limits::judge(step).map_err(|fault| format!("{fault}, but `{user}` is no owner"))?;
            for subject in subjects.iter().filter(|it| **it != user_id(user.as_str())) {
                ensure(holds_all_of(before, after, rights.user, subject), || {
                    format!("`{user}` can become `{subject}`, who has more access")
                })?;
            }
        }
        Ok(())
    }

    /// Whoever has made an invitation may be the one who redeems it.
    fn person_behind(&self, state: &State, credential: &CredentialId) -> Option<UserId> {
        let user = user_of(state, credential)?;
        let rights = Administrator::find(state, user.as_str())?;
        match rights.user.user_type {
            UserType::Owner => None,
            UserType::Admin => Some(user.clone()),
            UserType::Standard => self.0.get(&secret_of(&state.credentials[credential])).cloned(),
        }
    }

    fn assigner(&self, rights: &Administrator<'_>, after: &State) -> Assigner {
        let managed = after.orgs["acme"].users.values().filter(|user| rights.manages(user));
        let mut assignees = BTreeSet::from_iter(managed.map(|user| format!("user:{}", user.id)));
        for ((subject, _), _) in self.0.iter().filter(|(_, user)| **user == rights.user.id) {
            assignees.remove(&subject.to_string());
        }
        Assigner { as_member: with_assignable_groups(rights), assignees }
    }
}

/// The state in which a user is in each group where and while they may assign it.
fn with_assignable_groups(&Administrator { state, org, user }: &Administrator<'_>) -> State {
    let mut more = user.more().clone();
    let mut placed = org.attachments.placed_memberships(&user.id).clone();
    for own in org.memberships_of(user) {
        let bounds = own.bounds;
        for group in org.attachments.may_assign(own.group).iter().cloned() {
            match own.place.cloned() {
                Some(place) => _ = placed.insert(PlacedMembership { group, place, bounds }),
                None => more.groups.push(Membership { group, bounds }),
            }
        }
    }

    let mut state = state.clone();
    state.put(&Object::User(user.with_more(more).into()));
    if !placed.is_empty() {
        let target = user_id(user.id.as_str());
        let value = AttachmentValue::PlacedMemberships(placed);
        state.put(&Attachment { org: id("acme"), target, value, meta: Meta::default() }.into());
    }
    state
}

fn secret_of(credential: &Credential) -> Authenticator {
    (credential.kind.holder(), format!("{:?}", credential.secret))
}

/// Every means of authentication, with its subject. An issuer can name anyone in the organisation.
fn authenticators(state: &State) -> BTreeSet<Authenticator> {
    let (org, mut all) = (&state.orgs["acme"], BTreeSet::new());
    for credential in state.credentials.values().filter(|it| !it.revoked) {
        all.extend(credential.bounds.hold(state.clock).then(|| secret_of(credential)));
    }
    for user in org.users.values() {
        all.extend(user.more().email.iter().map(|it| (user_id(user.id.as_str()), it.to_string())));
    }
    for target in org.attachments.iter().map(|attachment| &attachment.target) {
        let external = org.attachments.external_id(target).map(ToString::to_string);
        let link = org
            .attachments
            .link(target)
            .map(|it| format!("{:?}", (&it.directory, &it.external_id)));
        let is_subject = !matches!(target, ObjectId::UserGroup(..));
        all.extend(
            external.into_iter().chain(link).filter(|_| is_subject).map(|it| (target.clone(), it)),
        );
    }
    let issuers = org.settings.iter().flat_map(|settings| settings.issuers.iter());
    all.extend(issuers.map(|issuer| (acme(), format!("{issuer:?}"))));
    all
}

fn administers(state: &State, subject: &ObjectId) -> bool {
    let ObjectId::User(_, user) = subject else { return true };
    Administrator::find(state, user.as_str()).is_some_and(|rights| rights.administers_anywhere())
}

fn holds_all_of(before: &State, after: &State, user: &User, subject: &ObjectId) -> bool {
    let rank = |user: &User| {
        [UserType::Admin, UserType::Owner].iter().position(|it| *it == user.user_type)
    };
    let compared = match after.get(subject) {
        Some(Object::User(other)) if rank(&other) <= rank(user) => QUESTIONS,
        // An application also acts by an access group, which users do not hold in that form.
        Some(Object::Application(_)) => SCOPED,
        _other => return false,
    };
    let answers = |state: &State, of: &ObjectId| -> Vec<bool> {
        let only = [Delta { before: None, after: state.get(of) }];
        access(&with_stores_open(state), &[after.clock], &only).into_values().flatten().collect()
    };
    let (own, theirs) = (answers(before, &user_id(user.id.as_str())), answers(after, subject));
    (0..own.len()).all(|at| own[at] || !theirs[at] || at % QUESTIONS >= compared)
}
