//! Turns the column `externalId` into edits of attachments.

use std::collections::HashMap;

use bailiwick_policy::command::Field;
use bailiwick_policy::ids::{ExternalId, ObjectId, OrgCode};
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, AttachmentValue};

use super::{Existing, Findings};
use crate::import::converting::rows::users::UserImport;
use crate::import::recognising::columns::EXTERNAL_ID;

/// Reports external IDs that would identify two users, and drops those that change nothing.
pub(super) fn compare(rows: &mut [UserImport], existing: &Existing, findings: &mut Findings<'_>) {
    let mut first_lines = HashMap::new();
    for row in rows {
        let user = &row.row.id;
        let is_unchanged = match &row.external_id {
            Field::Keep => true,
            Field::Clear => existing.attachment(user, AttachmentKind::ExternalId).is_none(),
            Field::To(id) => {
                let first_line = *first_lines.entry(id.clone()).or_insert(row.line);
                check_unique(row, id, first_line, existing, findings);
                existing.by_external_id.get(id) == Some(user)
            }
        };

        if is_unchanged {
            row.external_id = Field::Keep;
        }
    }
}

/// `first_line` is the first line of the file that has this external ID.
fn check_unique(
    row: &UserImport,
    id: &ExternalId,
    first_line: u64,
    existing: &Existing,
    findings: &mut Findings<'_>,
) {
    let other = match existing.by_external_id.get(id) {
        Some(holder) if *holder != row.row.id => format!("`user:{holder}`"),
        None if first_line != row.line => format!("the user on line {first_line}"),
        Some(_) | None => return,
    };

    let message = format!(
        "`{}` already identifies {other}: correct the row, or clear that user's external ID first",
        abbreviate(id.as_str())
    );
    findings.reject(row.line, EXTERNAL_ID, "external_id_taken", message);
}

pub(super) fn edit(row: &UserImport, org: &OrgCode) -> Option<AttachmentEdit> {
    let target = ObjectId::User(org.clone(), row.row.id.clone());
    match &row.external_id {
        Field::Keep => None,
        Field::Clear => Some(AttachmentEdit::Clear { target, kind: AttachmentKind::ExternalId }),
        Field::To(id) => {
            Some(AttachmentEdit::Set { target, value: AttachmentValue::ExternalId(id.clone()) })
        }
    }
}
