//! Compares the rows of a user import with the organisation (UM-18): who each row is, which jobs it
//! describes, and what that changes. A plain import only adds jobs, and a sync replaces them.

mod adding;
mod batching;
mod existing;
mod external_ids;
mod groups;
mod identify;
mod jobs;
mod leavers;
mod linked;
mod memberships;
mod periods;
pub(crate) mod previews;
mod status;
mod stores;
mod sync;

use bailiwick_policy::ids::OrgCode;

pub(super) use self::batching::{batches, put_command, sync_batches};
use self::existing::Existing;
use self::jobs::JobReader;
pub(super) use self::leavers::Leavers;
use super::notes::{Notes, UserNote};
use super::parsed::{ParsedFile, Rows};
use super::rows::users::{Effect, UserImport};
use crate::backend::{CallError, Reader};
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::recognising::layout::Layout;

/// Completes the rows of a file of users, and adds the errors and notes that need the state.
pub(super) async fn resolve(
    reader: &impl Reader,
    org: &OrgCode,
    file: &mut ParsedFile,
    layout: &Layout,
) -> Result<(), ImportError> {
    let ParsedFile { rows: Rows::Users(rows), lines, errors, notes, defaulted, .. } = file else {
        return Ok(());
    };
    let mut findings = Findings { layout, errors, notes };
    if layout.users.sync.is_some() && !sync::can_start(reader, &mut findings).await? {
        rows.clear();
        lines.clear();
    }
    if rows.is_empty() {
        return Ok(());
    }

    let existing = Existing::read(reader, org).await?;
    identify::identify(reader, org, rows, &existing, &mut findings).await?;

    for row in rows.iter_mut().filter(|row| existing.users.contains_key(&row.row.id)) {
        findings.notes.lists_existing_users = true;
        for column in row.drop_defaults_of_new_users() {
            defaulted.remove(&(row.line, column));
        }
    }

    let mut jobs = JobReader::new(reader, org, rows, &existing, &mut findings).await?;
    if layout.users.sync.is_some() {
        sync::dismiss_past_leavers(rows, &mut jobs);
        sync::spare_owner(rows, reader.caller().await?, &existing, &mut findings);
        sync::skip_exempt_users(rows, &existing, &mut findings);
    }
    compare_details(rows, &existing, &mut findings);

    match &layout.users.sync {
        Some(options) => {
            let leavers = sync::compare(reader, org, rows, options, &mut jobs, &mut findings);
            file.sync = Some(leavers.await?);
            // A new person without a name has no changes, and is left for validation to report.
            rows.retain(|row| !row.effect.changes.is_empty() || existing.user(row).is_none());
        }
        None => {
            adding::compare(rows, &mut jobs, &mut findings);
            select_rows_to_send(reader, rows).await?;
        }
    }

    batching::sort(rows, &existing);
    *lines = rows.iter().map(|row| row.line).collect();
    Ok(())
}

/// Drops the rows of a plain import that change nothing.
async fn select_rows_to_send(
    reader: &impl Reader,
    rows: &mut Vec<UserImport>,
) -> Result<(), CallError> {
    // An owner's plain import always has a batch, because programs read its receipt.
    if !rows.iter().any(changes_anything) && reader.is_owner().await? {
        rows.iter_mut().take(1).for_each(|row| row.effect.puts_user = true);
    }

    rows.retain(changes_anything);
    Ok(())
}

/// Compares names, statuses and external IDs.
fn compare_details(rows: &mut [UserImport], existing: &Existing, findings: &mut Findings<'_>) {
    for row in rows.iter_mut() {
        identify::complete(row, existing.user(row));
        status::check_blanks(row, findings);
        status::compare(row, existing, findings);
    }
    external_ids::compare(rows, existing, findings);

    rows.iter().for_each(|row| linked::check(row, existing, findings));
}

fn changes_anything(row: &UserImport) -> bool {
    row.effect != Effect::default() || row.status_change.is_some() || !row.external_id.is_keep()
}

/// Collects the errors and notes about rows.
struct Findings<'a> {
    layout: &'a Layout,
    errors: &'a mut Vec<RowError>,
    notes: &'a mut Notes,
}

impl Findings<'_> {
    /// Reports a row that the policy would reject with this code.
    fn reject(&mut self, line: u64, column: &str, code: &str, message: String) {
        let code = RowErrorCode::Rejected(code.to_owned());
        self.errors.push(RowError::new(line, column, code, message));
    }

    fn note(&mut self, note: UserNote, row: &UserImport) {
        let noted = self.notes.users.entry(note).or_default();
        if noted.last().is_none_or(|last| last != row.row.id.as_str()) {
            noted.push(row.row.id.to_string());
        }
    }

    /// The header from which a column is read.
    fn header_of(&self, column: &str) -> Option<&str> {
        let found = self.notes.columns.iter().find(|(ours, _)| *ours == column);
        found.map(|(_, header)| header.as_str())
    }

    fn has_column(&self, column: &str) -> bool {
        self.header_of(column).is_some() || self.layout.default_of(column).is_some()
    }

    /// The option that keeps a column from being read.
    fn ignore_option(&self, column: &str) -> String {
        self.layout.syntax.option("ignore", column)
    }
}
