//! Plans the erasure of a user. The plan itself is an ordinary removal with a marker, so it is
//! authorized, validated and previewed like any other. Only its execution redacts.

use std::sync::Arc;

use bailiwick_model::erasure::{Erasure, Redactor};
use bailiwick_model::ids::{ObjectId, OrgCode, UserId};
use bailiwick_model::object::{Object, Tombstone};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};

use super::draft::Draft;
use super::staff::former_users;
use super::{Plan, org as org_of, removals};

pub(super) fn plan(draft: &mut Draft<'_>, code: &OrgCode, id: &UserId) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    if org.erasures.contains_key(id) {
        let message = format!("`user:{id}` is the pseudonym of a user who has been erased already");
        return Err(Rejection::new(RejectionCode::UserErased, message));
    }

    // The state that a plan leaves is not redacted yet, so it still knows an erased user.
    let erasure = pseudonym(draft.state, org)
        .filter(|_| !org.retired.contains_key(&org.org.erased_id(id)))
        .and_then(|name| Erasure::new(org, id, name));
    let Some(erasure) = erasure else {
        // The outcome is stored, so after an erasure it must not repeat the ID.
        let message = "no current or removed user has this ID: check the ID, or the user may have \
                       been erased already";
        return Err(Rejection::new(RejectionCode::UserUnknown, message));
    };

    match org.users.get(id) {
        Some(user) if user.active => {
            let message = format!("`user:{id}` is active: suspend or remove the user first");
            return Err(Rejection::new(RejectionCode::UserActive, message));
        }
        Some(_) => removals::remove(draft, &ObjectId::User(code.clone(), id.clone()), true)?,
        None => {}
    }

    if draft.state.retention().floor.is_some() {
        draft.warn(
            "the audit log has been pruned, so a name, address or external ID that the user had \
             only before its oldest entry is unknown, and stays in text that mentions it: search \
             the audit log for such values",
        );
    }

    // The ID must never be reused, because applications still name the user as the owner of their
    // records.
    let mut tombstone = Tombstone::new(code.clone(), org.org.erased_id(id), draft.new_meta());
    if former_users::are_kept(draft.state) {
        tombstone.former_user = Some(former_users::describe_erased(org, id));
    }
    draft.put(Object::Tombstone(Arc::new(tombstone)));

    draft.put(erasure.marker(draft.new_meta()));
    draft.erase(erasure);
    draft.warn(
        "an erasure cannot be undone, and does not reach earlier backups, exports, feeds, logs or \
         the directory",
    );
    Ok(())
}

impl Plan {
    /// Extends the plan of an erasure to the values that `informed` has learned from the audit log.
    /// `state` is the one on which it was planned. Any other plan stays as it is.
    pub fn include_earlier_values(&mut self, state: &State, informed: &Redactor) {
        let Some(erasure) = &mut self.erasure else { return };
        erasure.include_earlier_values(state, informed);

        // A removal before cluster version 6 has kept no identifiers.
        let Some(org) = state.orgs.get(&erasure.org) else { return };
        for change in &mut self.changes {
            if let Some(Object::Tombstone(tombstone)) = &mut change.after
                && let Some(former) = &mut Arc::make_mut(tombstone).former_user
            {
                let hashes = informed.last_identifiers().map(|text| org.org.hash_identifier(text));
                former.identifiers.extend(hashes);
            }
        }
    }
}

/// Turns the plan of an erasure into what every node will apply: the state is redacted first, and
/// the changes then name only the pseudonym. Returns `None` for any other plan.
pub(super) fn redact(state: &State, plan: &mut Plan) -> Option<Redactor> {
    let erasure = plan.erasure.as_ref()?;
    let mut after = state.clone();
    let redactor = after.erase(erasure)?.redactor;

    redactor.changes(&mut plan.changes);
    plan.changes.iter().for_each(|change| after.apply(change));
    plan.warnings.iter_mut().for_each(|warning| redactor.text(warning));
    plan.after = Some(after);
    Some(redactor)
}

/// `erased-REVISION`, with a suffix if somebody has taken that ID or those of its credentials.
fn pseudonym(state: &State, org: &OrgState) -> Option<UserId> {
    let plain = format!("erased-{}", state.revision.0 + 1);
    let is_free = |id: &String| {
        let prefix = format!("{id}-");
        !org.users.contains_key(id.as_str())
            && !org.retired.contains_key(format!("user:{id}").as_str())
            && !state.credentials.keys().any(|taken| taken.as_str().starts_with(&prefix))
    };
    let suffixed = (2..u64::MAX).map(|number| format!("{plain}.{number}"));
    std::iter::once(plain.clone()).chain(suffixed).find(is_free)?.parse().ok()
}
