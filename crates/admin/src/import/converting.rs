//! Converts a table or an OpenAPI document to rows, compares them with the organisation, and turns
//! them into batches of commands.

mod allocations;
pub(super) mod batch;
pub mod degrees;
pub(crate) mod hours;
mod labels;
mod locales;
mod methods;
mod names;
mod near_misses;
pub(super) mod notes;
pub mod openapi;
mod openings;
pub(super) mod parse;
pub(super) mod parsed;
mod places;
pub(super) mod rows;
pub mod standard_sets;
pub(super) mod users;
pub(super) mod validate;

use bailiwick_policy::ids::OrgCode;

use self::parsed::{ParsedFile, Rows};
use self::validate::{Validation, validate};
use super::error::ImportError;
use super::recognising::columns::PLACES;
use super::recognising::kind::ImportKind;
use super::recognising::layout::Layout;
use crate::backend::Reader;

/// Reads and validates a file. If it turns out to be a staff list, `layout` is changed to say so.
pub async fn read_and_validate(
    reader: &impl Reader,
    org: &OrgCode,
    kind: ImportKind,
    bytes: &[u8],
    layout: &mut Layout,
) -> Result<(ParsedFile, Validation), ImportError> {
    let mut file = read(reader, org, kind, bytes, layout).await?;
    let mut validation = validate(reader, org, &file).await?;

    let is_needed = validation.needs_staff_list(&file);
    if is_needed || (file.notes.has_unread_jobs && file.notes.lists_existing_users) {
        layout.users.staff_list = true;
        file = read(reader, org, kind, bytes, layout).await?;
        validation = validate(reader, org, &file).await?;

        if !is_needed && !validation.errors.is_empty() {
            let option = layout.syntax.option("ignore", PLACES);
            file.notes.hints.push(format!("if this is not a staff list, add {option}"));
        }
    }

    if validation.errors.is_empty() {
        file.check_leavers(layout)?;
    }
    Ok((file, validation))
}

impl ParsedFile {
    /// Fails if the file is a sync with more leavers than its limit.
    pub fn check_leavers(&self, layout: &Layout) -> Result<(), ImportError> {
        self.sync.as_ref().map_or(Ok(()), |leavers| leavers.check_count(&self.notes, layout))
    }
}

/// Parses a file, orders its rows, and matches them with the organisation's users and groups.
/// Errors in the file's content are collected for [`validate::validate`] to return.
pub async fn read(
    reader: &impl Reader,
    org: &OrgCode,
    kind: ImportKind,
    bytes: &[u8],
    layout: &Layout,
) -> Result<ParsedFile, ImportError> {
    layout.check(kind.columns(), kind.name())?;
    layout.labels.check(kind)?;

    let mut file = parse::parse(kind, bytes, layout);
    // Without the cluster, the errors that the file shows by itself are still worth reporting.
    if let Err(error) = places::resolve(reader, org, &mut file).await
        && file.errors.is_empty()
    {
        return Err(error.into());
    }
    batch::sort_parents_first(&mut file.rows, &mut file.lines);

    // Compare the rows with the state. Each step ignores the kinds of file that it is not for.
    openapi::keep_existing_settings(reader, org, &mut file, &layout.openapi).await?;
    openings::check_groups(reader, org, &file.openings, &file.lines, &mut file.errors).await?;
    file.hours.compare(reader, org, &mut file.errors).await?;
    locales::normalize(reader, org, &mut file, &layout.time_zone_aliases).await?;
    users::resolve(reader, org, &mut file, layout).await?;
    if let Rows::Allocations(rows) = &file.rows {
        let errors = allocations::check(reader, org, rows, &file.lines).await?;
        file.errors.extend(errors);
    }

    count_uses_of_defaults(&mut file);
    Ok(file)
}

fn count_uses_of_defaults(file: &mut ParsedFile) {
    for default in &mut file.notes.defaults {
        let uses = file.defaulted.iter().filter(|(_, column)| *column == default.column);
        default.rows = uses.count() as u64;
    }
}
