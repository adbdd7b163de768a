//! The `entity actions` commands.

use std::path::Path;

use bailiwick_admin::action_table::{self, format_condition};
use bailiwick_admin::results::attachments::{ActionRowRecord, ActionTableView};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::action_table::ActionTable;
use bailiwick_policy::ids::ScopeId;
use bailiwick_policy::stored::{AttachmentKind, AttachmentValue};

use super::scopes::entity_id;
use crate::api::Api;
use crate::cli::action::Action;
use crate::cli::args::ActionsVerb;
use crate::cli::attachments::Edits;
use crate::cli::context::Context;
use crate::cli::document::read_document;
use crate::cli::exit::CliError;
use crate::cli::input::file_error;
use crate::cli::render::{Render, Text};
use crate::cli::{build, read};

pub(super) fn action<'a, A: Api>(context: &'a Context<'_, A>, verb: &'a ActionsVerb) -> Action<'a> {
    match verb {
        ActionsVerb::Set { entity, rows, creator_property, file } => Action::command(async move {
            let table = match file {
                Some(file) => load(file)?,
                None => ActionTable {
                    creator_property: build::text_field(creator_property.as_deref())
                        .value()
                        .cloned(),
                    rows: rows.clone(),
                },
            };
            let edits = Edits::of_existing(entity_id(context, entity).await?);
            let edits = edits.set(AttachmentValue::ActionTable(table));
            edits.after(context, context.org().await?, None).await
        }),
        ActionsVerb::Clear { entity } => Action::command(async move {
            let edits = Edits::of_existing(entity_id(context, entity).await?);
            let edits = edits.clear(AttachmentKind::ActionTable);
            edits.after(context, context.org().await?, None).await
        }),
        ActionsVerb::Show { entity } => Action::query(show(context, entity)),
    }
}

fn load(file: &Path) -> Result<ActionTable, CliError> {
    action_table::load(&read_document(file)?, Budget::LOCAL)
        .map_err(|error| file_error(file, error))
}

async fn show<A: Api>(context: &Context<'_, A>, entity: &str) -> Result<ActionTableView, CliError> {
    let view = read::show(context, entity_id(context, entity).await?).await?;
    Ok(ActionTableView {
        entity: build::value("entity", entity)?,
        actions: view.item.attached.actions.flatten(),
        at_revision: view.at_revision,
    })
}

impl Render for ActionTableView {
    fn render(&self, text: &mut Text) {
        let Some(table) = &self.actions else {
            return text.note(format!(
                "entity `{}` has no action table, so only the standard action names apply",
                self.entity
            ));
        };
        text.lines(table.creator_property.iter().map(|name| format!("creator property: {name}")));
        let cells = |row: &ActionRowRecord| {
            let scopes: Vec<&str> = row.scopes.iter().map(ScopeId::as_str).collect();
            let when = row.when.as_ref().map(format_condition).unwrap_or_default();
            vec![row.action.to_string(), when, scopes.join(", ")]
        };
        if !table.rows.is_empty() {
            text.table(&["action", "when", "scopes"], table.rows.iter().map(cells));
        }
    }
}
