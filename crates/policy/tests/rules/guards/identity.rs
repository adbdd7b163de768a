//! Identities do not pass to others: an erasure leaves other authors alone, an erased ID does not
//! return, and a revoked provider session starts no sign-in.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, UserId};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::sign_in::SignInCommand;

use super::{Step, Verdict, ensure, user_of};

#[derive(Default)]
pub struct Ledger {
    /// The objects that an operator created directly, with the author that they were given.
    by_operators: BTreeMap<ObjectId, String>,
    erased: BTreeSet<UserId>,
    /// Each user has only one session.
    revoked_sessions: BTreeSet<UserId>,
}

impl Ledger {
    pub fn judge(&mut self, step: &Step<'_>) -> Verdict {
        let (before, after) = (&step.before.state, &step.after.state);
        match &*before.effective_mutation(step.mutation) {
            _ if matches!(step.mutation, Mutation::Propose { .. }) => {}
            Mutation::EraseUser { id, .. } => self.erased.extend([id.clone()]),
            Mutation::Basic(Command::RevokeCredential { id })
                if id.as_str().starts_with("sso-") =>
            {
                self.revoked_sessions.extend(user_of(before, id).cloned());
            }
            Mutation::SignIn { request: SignInCommand::Start { token, .. }, .. } => {
                ensure(!self.revoked_sessions.contains(&token.user), || {
                    format!("the revoked session of `{}` starts a sign-in", token.user)
                })?;
            }
            _other => {}
        }
        let returned = self.erased.iter().find(|id| after.orgs["acme"].users.contains_key(*id));
        ensure(returned.is_none(), || format!("the erased ID {returned:?} is in use again"))?;

        for id in step.changes.iter().filter(|it| it.before.is_none()).filter_map(Delta::id) {
            self.by_operators.remove(&id);
        }
        for (id, author) in &self.by_operators {
            let is_kept = after.get(id).is_none_or(|it| *it.meta().created_by == **author);
            ensure(is_kept, || format!("`{id}` gets another author than `{author}`"))?;
        }
        let is_operator = step.credential().is_some_and(|it| it.as_str() == "sid");
        if is_operator && !matches!(step.mutation, Mutation::Basic(Command::Approve { .. })) {
            let created = step.changes.iter().filter(|it| it.before.is_none());
            let author = |object: &Object| (object.id(), object.meta().created_by.to_string());
            self.by_operators.extend(created.filter_map(|it| it.after.as_ref()).map(author));
        }
        Ok(())
    }
}
