//! What an erasure would blank besides the user. Whoever edits a user chooses the words that are
//! replaced, and an erasure cannot be undone, so its preview shows where they occur.

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::ids::{OrgCode, Revision, UserId};
use bailiwick_policy::limits::EXAMPLES_MAX;
use bailiwick_policy::state::State;

use crate::audit::{AuditLog, AuditPage, AuditSubject, Order, weight};

/// How many of the newest entries are searched, by weight.
const SEARCHED_ENTRIES_MAX: usize = 100_000;

pub(super) fn warnings(
    state: &State,
    audit: &dyn AuditLog,
    org: &OrgCode,
    user: &UserId,
) -> Result<Vec<Arc<str>>, Error> {
    let mut redactor = Redactor::new(state, org, user, user.clone());
    let oldest_first = AuditPage { from: Revision(0), order: Order::Up, max: usize::MAX };
    for row in audit.about(&redactor.sources().map(AuditSubject::Object), oldest_first)? {
        redactor.learn_from(&row?);
    }
    let objects = state.orgs.get(org).map(|org| redactor.blanked_objects(org)).unwrap_or_default();
    let objects: Vec<String> = objects.iter().map(|id| format!("`{id}`")).collect();

    let is_blanked = redactor.blanked_entries();
    let mut entries = Vec::new();
    let mut searched = 0;
    let mut warnings = Vec::new();
    let newest_first = AuditPage { from: state.revision, order: Order::Down, max: usize::MAX };
    for row in audit.about(&[AuditSubject::Org(org.clone())], newest_first)? {
        let row = row?;
        searched += weight(&row);
        if searched > SEARCHED_ENTRIES_MAX {
            let revision = row.revision;
            warnings.push(format!(
                "the erasure may also blank text in entries up to revision {revision}, which were \
                 not searched"
            ));
            break;
        }
        if is_blanked(&row) {
            entries.push(format!("r{}", row.revision));
        }
    }
    warnings.extend(describe(&objects, ["other object", "other objects"]));
    warnings.extend(describe(&entries, ["audit entry", "audit entries"]));
    Ok(warnings.into_iter().map(Arc::from).collect())
}

fn describe(found: &[String], [one, several]: [&str; 2]) -> Option<String> {
    let count = found.len();
    let listed = found.chunks(EXAMPLES_MAX).next()?.join(", ");
    let noun = if count == 1 { one } else { several };
    let more = if count > EXAMPLES_MAX { ", …" } else { "" };
    Some(format!(
        "the erasure also blanks text that matches the user in {count} {noun}: {listed}{more}"
    ))
}
