//! Nobody gains what those responsible for a change do not hold. Whoever sets a means by which a
//! subject authenticates counts as gaining all of that subject's access. Only owners change limits.

use std::collections::BTreeSet;

use bailiwick_policy::authority::rights::AdminRights;
use bailiwick_policy::ids::{CredentialId, ObjectId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{User, UserType};
use bailiwick_policy::state::State;
use bailiwick_policy::stored::{Delta, Stored};

use super::{Step, Verdict, ensure, user_of};
use crate::histories::{QUESTIONS, SCOPED, access, fault, with_stores_open};
use crate::world::*;

pub fn judge(step: &Step<'_>, responsible: &[CredentialId]) -> Verdict {
    let (before, after) = (&step.before.state, &step.after.state);
    let known = authenticators(before);
    let subjects: BTreeSet<ObjectId> = (authenticators(after).difference(&known))
        .map(|(subject, _)| subject.clone())
        .filter(|subject| before.get(subject).is_some())
        .collect();
    if matches!(step.mutation, Mutation::Provision { .. }) {
        let taken = subjects.iter().find(|subject| administers(before, subject));
        return ensure(taken.is_none(), || format!("the directory can become {taken:?}"));
    }
    for user in responsible.iter().filter_map(|credential| user_of(before, credential)) {
        let rights = AdminRights::for_user(before, "acme", user.as_str());
        let rights = rights.ok_or_else(|| format!("`{user}` acts without being active"))?;
        if rights.is_owner() {
            continue;
        }
        fault(before, after, user.as_str(), step.changes).map_or(Ok(()), Err)?;
        ensure(before.orgs["acme"].tables().eq(after.orgs["acme"].tables()), || {
            format!("`{user}` changes an action table without being an owner")
        })?;
        for subject in subjects.iter().filter(|it| **it != user_id(user.as_str())) {
            ensure(holds_all_of(before, after, rights.user, subject), || {
                format!("`{user}` can become `{subject}`, who has more access")
            })?;
        }
    }
    Ok(())
}

/// Every means of authentication, with its subject. An issuer can name anyone in the organisation.
fn authenticators(state: &State) -> BTreeSet<(ObjectId, String)> {
    let (org, mut all) = (&state.orgs["acme"], BTreeSet::new());
    for credential in state.credentials.values().filter(|it| !it.revoked) {
        all.insert((credential.kind.holder(), format!("{:?}", credential.secret)));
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
    AdminRights::for_user(state, "acme", user.as_str()).is_some_and(|rights| rights.administers())
}

fn holds_all_of(before: &State, after: &State, user: &User, subject: &ObjectId) -> bool {
    let rank = |user: &User| {
        [UserType::Admin, UserType::Owner].iter().position(|it| *it == user.user_type)
    };
    let compared = match after.get(subject) {
        Some(Stored::User(other)) if rank(&other) <= rank(user) => QUESTIONS,
        // An application also acts by an access group, which users do not hold in that form.
        Some(Stored::Application(_)) => SCOPED,
        _other => return false,
    };
    let answers = |state: &State, of: &ObjectId| -> Vec<bool> {
        let only = [Delta { before: None, after: state.get(of) }];
        access(&with_stores_open(state), &[after.clock], &only).into_values().flatten().collect()
    };
    let (own, theirs) = (answers(before, &user_id(user.id.as_str())), answers(after, subject));
    (0..own.len()).all(|at| own[at] || !theirs[at] || at % QUESTIONS >= compared)
}
