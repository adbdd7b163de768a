//! Removes erased users from the rows.

use std::sync::Arc;

use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::ids::{ObjectId, Revision, UserId};
use bailiwick_policy::state::{OrgState, State};
use percent_encoding::percent_decode_str;

use super::row::{Example, Row};
use super::table::{Edit, OrgTable, Table};

impl Table {
    /// Applies the erasures of `state` that the table has not seen. Returns whether there were any.
    ///
    /// `redactors` are those that this process has received since the last call. There is none for
    /// an erasure that arrived in a snapshot, or just before a restart.
    pub fn apply_erasures(&mut self, state: &State, redactors: &[Arc<Redactor>]) -> bool {
        let mut has_erased = false;
        for (code, table) in &mut self.orgs {
            if let Some(org) = state.orgs.get(code) {
                has_erased |= table.apply_erasures(org, redactors);
            }
        }
        has_erased
    }
}

impl OrgTable {
    fn apply_erasures(&mut self, org: &OrgState, redactors: &[Arc<Redactor>]) -> bool {
        let applied = std::mem::replace(&mut self.erased_to, org.last_erasure());
        self.is_changed |= applied != self.erased_to;

        let mut without_redactor = None;
        for marker in org.erasures.values().filter(|marker| marker.meta.revision > applied) {
            let pseudonym = ObjectId::User(marker.org.clone(), marker.pseudonym.clone());
            let found = redactors.iter().find_map(|it| Some((it, it.original_id(&pseudonym)?)));
            match found {
                Some((redactor, ObjectId::User(_, user))) => self.forget(redactor, &user),
                _ => without_redactor = without_redactor.max(Some(marker.meta.revision)),
            }
        }

        if let Some(erasure) = without_redactor {
            self.forget_anyone(org, erasure);
        }
        self.erased_to > applied
    }

    /// Removes a user's rows, and the examples that mention the user.
    fn forget(&mut self, redactor: &Redactor, user: &UserId) {
        let mentions = |text: &str| {
            redactor.is_mentioned_in(text)
                || redactor.is_mentioned_in(&percent_decode_str(text).decode_utf8_lossy())
        };

        self.edit(|subject, row| {
            // Only a stranger's subject and place are text that a caller chose.
            let is_theirs = Subject::parse(subject) == Ok(Subject::User(user.as_str()))
                || (row.is_stranger
                    && row.place.as_deref().into_iter().chain([subject]).any(mentions))
                || mentions(&row.key.resource);
            if is_theirs {
                return Edit::Remove;
            }
            remove_examples(row, |example| mentions(&example.path) || mentions(&example.method))
        });
    }

    /// Removes all that could be about a user who was erased at a revision: the earlier rows of users
    /// who do not exist, and all earlier text that callers chose.
    fn forget_anyone(&mut self, org: &OrgState, erasure: Revision) {
        self.edit(|subject, row| {
            let is_former_user = matches!(
                Subject::parse(subject),
                Ok(Subject::User(id)) if !org.users.contains_key(id)
            );
            if (row.is_stranger || is_former_user) && row.revision < erasure {
                return Edit::Remove;
            }
            remove_examples(row, |example| example.revision < erasure)
        });
    }
}

fn remove_examples(row: &mut Row, is_removed: impl Fn(&Example) -> bool) -> Edit {
    let before = row.examples.len();
    row.examples.retain(|example| !is_removed(example));
    if row.examples.len() < before { Edit::Changed } else { Edit::Unchanged }
}
