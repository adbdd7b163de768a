//! Collects all errors of a file before anything is sent: those visible in the file itself, and
//! those that depend on the state, such as an unknown zone.

use std::collections::HashSet;

use bailiwick_policy::command::StoreRow;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::{RowFault, encode_command};

use super::batch::{Batch, row_batches};
use super::near_misses::NearMisses;
use super::parse::sort_errors;
use super::parsed::{ParsedFile, Rows};
use super::places::Tree;
use super::rows::users::JobRow;
use crate::backend::Reader;
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::recognising::columns::PLACES;

/// Maximum size of the rows in one validation request: a message holds 8 MiB.
const REQUEST_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The result of validating a file. It can be imported if `errors` is empty.
#[derive(Clone, Debug)]
pub struct Validation {
    /// In the order of the file.
    pub errors: Vec<RowError>,
    /// Why the rows couldn't be checked against the state. Set only if there are other errors.
    pub incomplete: Option<ImportError>,
}

impl Validation {
    /// Whether the file can be imported only as a staff list, because a new user has no other
    /// place. Such a file is otherwise invalid, so nobody relies on its columns being ignored.
    pub(super) fn needs_staff_list(&self, file: &ParsedFile) -> bool {
        let no_place = RowErrorCode::Rejected(RejectionCode::PlaceRequired.as_str().to_owned());
        file.notes.has_unread_staff_columns && self.errors.iter().any(|it| it.code == no_place)
    }
}

/// Validates every row against the organisation's state.
pub async fn validate(
    reader: &impl Reader,
    org: &OrgCode,
    file: &ParsedFile,
) -> Result<Validation, ImportError> {
    let mut validation = Validation { errors: file.errors.clone(), incomplete: None };
    match rejected_rows(reader, org, file).await {
        Ok(errors) => validation.errors.extend(errors),
        Err(error) if validation.errors.is_empty() => return Err(error),
        Err(error) => validation.incomplete = Some(error),
    }

    sort_errors(&mut validation.errors, file.kind);
    attribute_to_defaults(&mut validation.errors, file);
    if let Some(origin) = &file.origin {
        origin.locate(&mut validation.errors);
    }
    Ok(validation)
}

/// Reports an invalid default once, as such, instead of in every row that uses it.
fn attribute_to_defaults(errors: &mut Vec<RowError>, file: &ParsedFile) {
    let mut seen = HashSet::new();
    errors.retain_mut(|error| {
        let default = file.notes.defaults.iter().find(|default| {
            default.column == error.column && file.defaulted.contains(&(error.line, default.column))
        });
        let Some(default) = default else { return true };

        let option =
            file.syntax.option("default", &format!("{}={}", default.column, default.value));
        error.message.push_str(&format!(" (the value comes from {option})"));
        seen.insert((default.column, error.message.clone()))
    });
}

async fn rejected_rows(
    reader: &impl Reader,
    org: &OrgCode,
    file: &ParsedFile,
) -> Result<Vec<RowError>, ImportError> {
    if file.rows.is_empty() {
        return Ok(Vec::new());
    }

    let rows = 0..file.rows.len();
    let command = file.rows.command(org, rows.clone());
    let fits = encode_command(&command).is_ok_and(|bytes| bytes.len() <= REQUEST_BYTES_MAX);
    let requests = if fits { vec![Batch { command, rows }] } else { row_batches(&file.rows, org)? };

    let mut errors = Vec::new();
    let mut near_misses = NearMisses::default();
    for request in &requests {
        for mut rejection in reader.validate_rows(&request.command).await? {
            let offset = usize::try_from(rejection.row).unwrap_or(usize::MAX);
            let row = offset.saturating_add(request.rows.start);
            let missing = missing_place_of_store(file, row, &rejection);
            if is_parent_in_file(file, row, &rejection)
                || has_unknown_store(file, row, &rejection)
                || missing.is_some_and(|(tree, store)| file.places.creates(tree, store))
            {
                continue;
            }

            if let Some(meant) = near_misses.find(reader, org, file, row, &rejection.code).await? {
                rejection.cause.push_str(&format!("; did you mean `{meant}`?"));
            } else if let Some((tree, _)) = missing {
                rejection.cause.push_str(&tree.advise_creation(file.syntax));
            }
            errors.push(row_error(file, row, rejection));
        }
    }
    Ok(errors)
}

/// The store whose zone or concept a rejection has not found, and which of the two that is.
fn missing_place_of_store<'a>(
    file: &'a ParsedFile,
    row: usize,
    rejection: &RowFault,
) -> Option<(Tree, &'a StoreRow)> {
    let Rows::Stores(stores) = &file.rows else { return None };
    Tree::of_rejection(&rejection.code).zip(stores.get(row))
}

/// Whether a row's parent is unknown only because it is another row of the file, which is invalid
/// itself or was validated in another request.
fn is_parent_in_file(file: &ParsedFile, row: usize, rejection: &RowFault) -> bool {
    let unknown = [RejectionCode::ZoneUnknown, RejectionCode::ConceptUnknown];
    rejection.column == "parent"
        && unknown.iter().any(|code| rejection.code == code.as_str())
        && file.rows.parent(row).is_some_and(|parent| file.keys.contains(parent))
}

/// Whether a user lacks a place only because their store was not found, which is already reported.
fn has_unknown_store(file: &ParsedFile, row: usize, rejection: &RowFault) -> bool {
    let Rows::Users(users) = &file.rows else { return false };
    rejection.code == RejectionCode::PlaceRequired.as_str()
        && users.get(row).is_some_and(|user| user.jobs.iter().any(JobRow::names_places))
}

fn row_error(file: &ParsedFile, row: usize, rejection: RowFault) -> RowError {
    let RowFault { column, code, cause: mut message, .. } = rejection;
    let column = if matches!(file.rows, Rows::Users(_)) { user_column(&column) } else { &column };

    if column == "email" && code == RejectionCode::IdRetired.as_str() {
        message.push_str("; leave `id` empty to generate a new ID");
    }
    if code == RejectionCode::TimeZoneInvalid.as_str()
        && let Rows::Stores(stores) = &file.rows
        && let Some(zone) = stores.get(row).and_then(|store| store.time_zone.value())
    {
        let option = file.syntax.option("time-zone-alias", &format!("{zone}=ZONE"));
        message.push_str(&format!("; to replace it in the whole file, use {option}"));
    }
    if column == PLACES && code == RejectionCode::PlaceRequired.as_str() {
        let option = file.syntax.option("default", "place=PLACE");
        message.push_str(&format!("; to give one to every new user, add {option}"));
    }
    let operation = file.operations.get(row).map(String::as_str);
    if operation.is_some() && column == "resource" {
        message.push_str(&format!(", or pass {}", file.syntax.name("resource-prefix")));
    }

    let column = operation.unwrap_or(column);
    let line = file.lines.get(row).copied().unwrap_or(0);
    RowError::new(line, column, RowErrorCode::Rejected(code), message)
}

/// Maps a field of a user to its column in the file.
fn user_column(field: &str) -> &str {
    match field {
        "id" => "email",
        "name" | "profile" => "firstName",
        "designation" => "userRole",
        "places" => PLACES,
        "user_type" | "audience" => "userType",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::import::converting::parse::parse;
    use crate::import::{ImportKind, Layout};

    #[test]
    fn an_unknown_parent_is_recognised_by_its_code_and_not_by_its_message() {
        let text = b"code,name,parent\nchild,Child,top\ntop,,\n";
        let file = parse(ImportKind::Zones, text, &Layout::default());
        let is_skipped = |code: RejectionCode, message: &str| {
            let (column, code) = ("parent".to_owned(), code.as_str().to_owned());
            is_parent_in_file(&file, 0, &RowFault { row: 0, column, code, cause: message.into() })
        };
        assert!(is_skipped(RejectionCode::ZoneUnknown, "zone not found"));
        assert!(!is_skipped(RejectionCode::TreeCycle, "there is no way out of this cycle"));
    }
}
