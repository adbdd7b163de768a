//! Policy files: exports an organisation's policy as YAML, and turns a file into the commands that
//! make the policy match it.
//!
//! Pass only the state that the caller may see.

mod batches;
mod exceptions;
mod export;
#[cfg(test)]
mod export_tests;
#[cfg(test)]
mod fault_tests;
mod locate;
mod omissions;
mod open_stores;
mod other_org;
#[cfg(test)]
mod rule_tests;
#[cfg(test)]
mod selection_tests;
mod source;
#[cfg(test)]
mod source_tests;
mod standalone;
#[cfg(test)]
mod tests;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::preview::Preview;
use bailiwick_policy::report::document::{BadDocument, Document, SelectionError};
use bailiwick_policy::state::{OrgState, State};
use bailiwick_rpc::api::ApiError;

pub use self::batches::has_interim_access;
pub use self::export::{Caller, PolicyExport, export, export_selection};
pub use self::locate::locate_rejection;
use self::omissions::uncompared;
pub use self::omissions::{ended_loans, pruned};
pub use self::source::{Source, load};
pub use self::standalone::Standalone;
use crate::submit::{TOO_LARGE, can_be_previewed};
use crate::yaml::YamlError;

/// How messages call a policy file.
pub(crate) const KIND: &str = "a policy file";
/// How the first line of an export starts.
const HEADER: &str = "# Policy of org ";
/// The last line of an export. Without it, a truncated export would still be valid YAML.
const FOOTER: &str = "# End of the policy";

/// Why a policy file can't be read, applied or exported.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PolicyFileError {
    #[error(transparent)]
    Yaml(#[from] YamlError),
    #[error(
        "the exported file is truncated, and applying it could remove the missing entries: \
         export it again, or append the line `{FOOTER}` if the file is complete"
    )]
    Truncated,
    /// The file is well-formed, but doesn't describe a valid policy.
    #[error("{}{error}", line.map(|line| format!("line {line}: ")).unwrap_or_default())]
    Invalid { line: Option<u64>, error: BadDocument },
    #[error(
        "the file is an export of organisation {origin}, but the target is {target}: select the \
         right organisation"
    )]
    OtherOrg { origin: String, target: String },
    #[error(transparent)]
    Selection(#[from] SelectionError),
    #[error(
        "{TOO_LARGE}: apply the file without --prune first, then with it; if it is still too \
         large, apply one section at a time"
    )]
    PruneTooLarge,
    #[error(
        "the change needs several batches, and between them some subjects may have access that \
         neither the present policy nor the file gives, or lack access that both give: split the \
         file, and apply the parts in the order that you intend"
    )]
    InterimAccess,
    #[error("organisation `{0}` not found, or not visible to this credential")]
    UnknownOrg(OrgCode),
    #[error(
        "permission denied: only owners, auditors and platform operators can export organisation \
         `{0}`, because applying a partial export would remove everything it omits"
    )]
    ExportForbidden(OrgCode),
    #[error("cannot serialise the policy: {0}")]
    Serialize(String),
    #[error("{0}")]
    Encode(ApiError),
}

impl PolicyFileError {
    /// The stable code of this error.
    pub fn code(&self) -> &str {
        match self {
            Self::Yaml(error) => error.code(),
            Self::Truncated => "export_truncated",
            Self::Invalid { .. } => "invalid_policy_file",
            Self::OtherOrg { .. } => "export_of_other_org",
            Self::Selection(SelectionError::Differs(_)) => "copy_differs",
            Self::Selection(_) => "invalid_selection",
            Self::PruneTooLarge => "too_large_to_preview",
            Self::InterimAccess => "interim_access",
            Self::UnknownOrg(_) => "org_unknown",
            Self::ExportForbidden(_) => ApiError::FORBIDDEN,
            Self::Serialize(_) => "serialization_failed",
            Self::Encode(error) => &error.code,
        }
    }
}

/// How a file is applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ApplyOptions {
    /// Removes the objects that a section of the file omits.
    pub prune: bool,
    /// Removes endpoints even if a broader endpoint would then permit their calls, and copies a
    /// selection even if it then grants other access than at its source.
    pub force: bool,
    /// Accepts the export of another organisation. The target keeps its name and its owners.
    pub from_other_org: bool,
}

/// Returns the batches that make the organisation match the file; none if it already does.
///
/// With `prune`, objects that a section of the file omits are removed. That is refused if the
/// change is too large for one preview, because nobody could review what would be lost.
pub fn plan(
    source: Source,
    state: &State,
    code: &OrgCode,
    options: ApplyOptions,
) -> Result<Vec<Command>, PolicyFileError> {
    Ok(plan_with_warnings(source, state, code, options)?.0)
}

/// Like [`plan`], with the warnings that the cluster cannot derive from the batches.
pub fn plan_with_warnings(
    mut source: Source,
    state: &State,
    code: &OrgCode,
    options: ApplyOptions,
) -> Result<(Vec<Command>, Vec<String>), PolicyFileError> {
    let ApplyOptions { prune, force, from_other_org } = options;
    let org = find_org(state, code)?;
    if source.is_selection() {
        return plan_selection(source, state, org, options);
    }

    let warnings = uncompared(&source, state, code, prune);
    if from_other_org {
        other_org::keep_identity(&mut source.file, org);
    } else {
        other_org::refuse(&source, org)?;
    }
    if !source.placeholders.is_empty() {
        // Text that the policy already has is meant literally.
        let present = serde_json::to_string(&Document::from_org(org))
            .map_err(|error| PolicyFileError::Serialize(error.to_string()))?;
        source.check_placeholders(|text| {
            present.contains(serde_json::Value::from(text).to_string().trim_matches('"'))
        })?;
    }
    let Source { text, file, .. } = source;
    let changes = Document::from_file(file, org, prune)
        .and_then(|document| {
            let changes = document.changes(state, org, prune)?;
            exceptions::check(&document, org, &changes)?;
            Ok(changes)
        })
        .map_err(|error| located(&text, error))?;
    let removes = changes.iter().any(|change| change.after.is_none());
    let commands = batches::split(org, changes)?;
    if prune && removes && !can_be_previewed(&commands) {
        return Err(PolicyFileError::PruneTooLarge);
    }
    Ok((commands.into_iter().map(|command| command.with_force(force)).collect(), warnings))
}

fn plan_selection(
    Source { text, file, .. }: Source,
    state: &State,
    org: &OrgState,
    options: ApplyOptions,
) -> Result<(Vec<Command>, Vec<String>), PolicyFileError> {
    if options.prune {
        let message = "the file is a selection, which removes nothing: apply it without pruning";
        return Err(SelectionError::Invalid(message.to_owned()).into());
    }

    let document = Document::from_file(file, org, false).map_err(|error| located(&text, error))?;
    let (changes, warnings) = document.copy_to(state, org, options.force)?;
    Ok((batches::split(org, changes)?, warnings))
}

fn located(text: &str, error: BadDocument) -> PolicyFileError {
    PolicyFileError::Invalid { line: locate::line_of(text, &error.place), error }
}

/// Returns the changes and the impact of the commands from [`plan`], without validating them. The
/// impact is complete only if `state` has the organisation's whole policy.
pub fn preview(state: &State, commands: &[Command], now: Tick) -> Preview {
    let changes: Vec<_> = commands.iter().flat_map(batches::changes_of).collect();

    let mut before = batches::expanded(state, &changes);
    before.clock = now;
    let (after, stored) = batches::applied(&before, &changes);

    let mut preview = Preview { changes: stored, ..Preview::default() };
    preview.add_impact(&before, &after);
    preview.changes = changes;
    preview
}

fn find_org<'a>(state: &'a State, code: &OrgCode) -> Result<&'a OrgState, PolicyFileError> {
    state.orgs.get(code).map(|org| &**org).ok_or_else(|| PolicyFileError::UnknownOrg(code.clone()))
}
