//! The `export` subcommand: reads a list and writes it to a file or to standard output.

use std::path::Path;

use bailiwick_admin::export::{ExportKind, ExportTable};
use bailiwick_policy::impact::counted;
use bailiwick_policy::object::AttachmentKind;
use bailiwick_policy::report::list::GroupFilter;
use bailiwick_policy::selector::Selector;
use bailiwick_rpc::api::{At, AttachmentsRequest};
use serde_json::json;

use crate::args::{Destination, Export};
use crate::commands::bundle;
use crate::context::{Context, attachments, read, rows};
use crate::escape::safe_json;
use crate::exit::{CliError, Exit};
use crate::files;
use crate::output::file_format::{self, DELIMITED};
use crate::output::new_file::{self, NewFile};
use crate::output::out::Out;

/// The result of an export. Its content is already in the requested format.
#[derive(Debug, Default)]
pub(crate) struct Exported {
    /// The content for standard output; empty if it was written to a file.
    pub content: Vec<u8>,
    pub notes: Vec<String>,
}

impl Exported {
    /// Writes the content to the file, or keeps it for standard output if there is none.
    pub(crate) fn to(file: Option<&Path>, content: Vec<u8>, what: &str) -> Result<Self, CliError> {
        let Some(path) = file else { return Ok(Self { content, notes: Vec::new() }) };
        let mut file = NewFile::create(path)?;
        file.write(&content)?;
        file.finish()?;
        Ok(Self { content: Vec::new(), notes: vec![format!("wrote {what} to {}", path.display())] })
    }

    pub fn print(&self, out: &mut Out<'_>) -> Result<Exit, CliError> {
        out.raw(&self.content)?;
        for note in &self.notes {
            out.note(note)?;
        }
        Ok(Exit::Done)
    }
}

/// Exports a list or the whole policy. `json` selects JSON instead of CSV or YAML.
pub(crate) async fn export(
    context: &Context<'_>,
    what: &Export,
    json: bool,
) -> Result<Exported, CliError> {
    let (kind, to) = match what {
        Export::Org { file, only, .. } if !only.is_empty() => {
            return files::export_selection(context, file.as_deref(), only, json).await;
        }
        Export::Org { file, without_people, .. } => {
            return files::export(context, file.as_deref(), *without_people, json).await;
        }
        Export::Users { with_sets: false, to } => (ExportKind::Users, to),
        Export::Users { with_sets: true, to } => (ExportKind::UsersWithSets, to),
        Export::Stores { group, selector, to } => {
            return stores(context, group.as_deref(), selector.as_ref(), to, json).await;
        }
        Export::Matrix(_) => {
            return Err(CliError::Local(
                "internal error: a matrix is exported as a query".to_owned(),
            ));
        }
        Export::Zones { to } => (ExportKind::Zones, to),
        Export::Concepts { to } => (ExportKind::Concepts, to),
        Export::Tills { selector, to } => {
            return list(context, &ExportKind::Tills, selector.as_ref(), to, json).await;
        }
        Export::Endpoints { to } => (ExportKind::Endpoints, to),
    };
    list(context, &kind, None, to, json).await
}

/// Exports all stores, or those with an effective access group that match a selector.
pub(crate) async fn stores(
    context: &Context<'_>,
    group: Option<&str>,
    selector: Option<&Selector>,
    to: &Destination,
    json: bool,
) -> Result<Exported, CliError> {
    let filter = match group {
        Some(text) => {
            let org = context.org().await?;
            Some(GroupFilter::Effective(bundle::group_id(context, &org, text, context.at()).await?))
        }
        None => None,
    };
    list(context, &ExportKind::Stores(filter), selector, to, json).await
}

async fn list(
    context: &Context<'_>,
    kind: &ExportKind,
    selector: Option<&Selector>,
    to: &Destination,
    json: bool,
) -> Result<Exported, CliError> {
    let json = file_format::is_json(to.file.as_deref(), json, DELIMITED)?;
    let org = context.org().await?;
    let listed =
        context.list(Some(org.clone()), kind.list().selected_by(selector), "", None).await?;
    let is_partial = context.sees_a_part().await;
    // Don't overwrite a good file with the empty list of an unknown or hidden organisation.
    if listed.items.is_empty() && (!context.sees_org(&org).await? || is_partial) {
        return Err(CliError::Local(context.none().await.to_owned()));
    }
    let observes = read::default_observes(context, Some(&org), &listed.items).await?;
    let attached = if kind.needs_attachments() {
        let org = Some(org.clone());
        let at = At::AtExactly(listed.revision);
        let request = AttachmentsRequest { org, at, ..AttachmentsRequest::default() };
        attachments::read_all(context.api, request).await?
    } else {
        Vec::new()
    };
    let mut table = ExportTable::new(kind, &listed.items, &attached, observes);
    if matches!(kind, ExportKind::Stores(_)) {
        let hours = rows::read_hours(context.api, &org, At::AtExactly(listed.revision)).await?;
        table = table.with_hours(&listed.items, &hours);
    }
    let file = new_file::named(to.file.as_deref());
    let delimiter = file_format::delimiter(file, to.delimiter);
    let content = match (json, file) {
        (true, _) => Ok((safe_json(&json!(table)) + "\n").into_bytes()),
        (false, Some(_)) => table.to_csv_file(delimiter),
        (false, None) => table.to_csv(delimiter),
    };
    let content = content.map_err(|error| CliError::Local(error.to_string()))?;
    let rows = counted(table.row_count() as u64, kind.noun());
    let mut exported =
        Exported::to(file, content, &format!("{rows} at revision {}", listed.revision))?;
    if is_partial {
        exported.notes.push(
            "the export contains only what you are permitted to see: ask an owner for a complete \
             export"
                .to_owned(),
        );
    }
    let lists_users = matches!(kind, ExportKind::Users | ExportKind::UsersWithSets);
    if lists_users && attached.iter().any(|it| it.value.kind() == AttachmentKind::PlacedMemberships)
    {
        let note = "`groupName` omits memberships at places: use `export org` to include them";
        exported.notes.push(note.to_owned());
    }
    if table.time_limited_users > 0 {
        exported.notes.push(format!(
            "this export omits the time limits on the user group memberships of {}: use `export \
             org` to include them",
            counted(table.time_limited_users as u64, "user")
        ));
    }
    Ok(exported)
}
