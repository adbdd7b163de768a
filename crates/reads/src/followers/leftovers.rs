//! Finds the offline followers whose copies hold what they no longer should, such as a cashier who
//! was moved to another shop before being dismissed.

use std::collections::BTreeSet;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode};
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::fleet::FollowerRow;
use bailiwick_policy::report::projection::Projector;
use bailiwick_policy::state::State;

use crate::audit::{AuditLog, AuditPage, Order, subjects_of};

/// How many changed objects are undone to rebuild old copies. An older copy counts as concerned.
const REWOUND_CHANGES: usize = 20_000;

/// Keeps the followers with a leftover object that differs between two states.
pub(super) fn concerned(
    audit: &dyn AuditLog,
    [before, after]: [&State; 2],
    org: &OrgCode,
    rows: Vec<FollowerRow>,
) -> Result<Vec<FollowerRow>, Error> {
    retain_by_copy(audit, before, org, rows, |past, row| {
        let held = copied_objects(past, org, &row.id);
        let due = copied_objects(before, org, &row.id);
        held.difference(&due).any(|id| before.get(id) != after.get(id))
    })
}

/// Keeps the followers that `is_kept` selects by the state of their copy, and those whose copy is too
/// old to rebuild. One pass back through the audit log rebuilds all states.
pub(super) fn retain_by_copy(
    audit: &dyn AuditLog,
    present: &State,
    org: &OrgCode,
    mut rows: Vec<FollowerRow>,
    is_kept: impl Fn(&State, &mut FollowerRow) -> bool,
) -> Result<Vec<FollowerRow>, Error> {
    let mut kept = Vec::new();
    let mut past = present.clone();
    let mut rewound = 0;

    let page = AuditPage { from: present.revision, order: Order::Down, max: REWOUND_CHANGES };
    for entry in audit.about(&subjects_of(Some(org)), page)? {
        let entry = entry?;
        for mut row in rows.extract_if(.., |row| has_entry(row, &entry)) {
            if is_kept(&past, &mut row) {
                kept.push(row);
            }
        }

        rewound += entry.changes.len();
        if rows.is_empty() || rewound > REWOUND_CHANGES {
            break;
        }
        entry.changes.iter().rev().for_each(|change| past.apply(&change.inverse()));
    }

    kept.extend(rows);
    Ok(kept)
}

/// After a restart of all nodes, and for a clone, only the time of a copy is known.
fn has_entry(row: &FollowerRow, entry: &AuditRow) -> bool {
    row.contact.as_ref().is_none_or(|contact| match contact.revision {
        Some(revision) => entry.revision <= revision,
        None => entry.at <= contact.confirmed_at.unwrap_or(contact.at),
    })
}

fn copied_objects(state: &State, org: &OrgCode, follower: &CredentialId) -> BTreeSet<ObjectId> {
    let Some(org) = state.orgs.get(org) else { return BTreeSet::new() };
    let Some(settings) = org.attachments.followers().get(follower) else { return BTreeSet::new() };

    let part = Projector::new(state, org).local(settings).redact();
    part.objects.iter().map(Object::id).collect()
}
