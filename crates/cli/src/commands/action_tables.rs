//! The `access-control entity actions` commands.

use std::path::Path;

use bailiwick_admin::action_table;
use bailiwick_admin::results::attachments::{ActionRowRecord, ActionTableView};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::action_table::Table;
use bailiwick_policy::condition::{Clause, parse_all};
use bailiwick_policy::ids::ScopeId;
use bailiwick_policy::object::{Attachment, AttachmentEdit, AttachmentKind, AttachmentValue};

use super::scopes::entity_id;
use crate::args::ActionsVerb;
use crate::context::attachments::{self, Edits};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::document::read_document;
use crate::input::{build, file_error};
use crate::output::render::{Render, Text};
use crate::write::action::{Action, Plan};

pub(super) fn action<'a>(context: &'a Context<'_>, verb: &'a ActionsVerb) -> Action<'a> {
    match verb {
        ActionsVerb::Set { entity, rows, creator_property, file } => Action::command(async move {
            let table = match file {
                Some(file) => load(context, entity, file).await?,
                None => {
                    let creator_property =
                        build::text_field(creator_property.as_deref()).value().cloned();
                    let mut table =
                        Table { creator_property, rows: rows.clone(), ..Table::default() };
                    table.declare_properties();
                    table
                }
            };
            let edits = Edits::of_existing(entity_id(context, entity).await?);
            let edits = edits.set(AttachmentValue::ActionTable(table));
            Ok(edits.after(context.org().await?, None))
        }),
        ActionsVerb::Clear { entity } => Action::command(async move {
            let edits = Edits::of_existing(entity_id(context, entity).await?);
            let edits = edits.clear(AttachmentKind::ActionTable);
            Ok(edits.after(context.org().await?, None))
        }),
        ActionsVerb::Edit { entity, row, require, drop_omitted } => {
            Action::plan(edit(context, entity, *row, require, *drop_omitted))
        }
        ActionsVerb::Show { entity } => Action::query(show(context, entity)),
    }
}

async fn edit(
    context: &Context<'_>,
    entity: &str,
    number: usize,
    tests: &[String],
    drop_omitted: bool,
) -> Result<Plan, CliError> {
    let require = parse_all(&tests.join(" and ")).map_err(CliError::Usage)?;
    let (org, target) = (context.org().await?, entity_id(context, entity).await?);
    let request = attachments::request(&org, target.clone(), context.at_for_change());
    let missing = || {
        CliError::Local(format!(
            "entity `{entity}` has no row {number}: see `access-control entity actions show`"
        ))
    };
    let stored = attachments::read_all(context.api, request).await?.pop().ok_or_else(missing)?;
    let reads = vec![(stored.id(), stored.meta.revision)];
    let AttachmentValue::ActionTable(mut table) = stored.value else { return Err(missing()) };

    let row = table.rows.get_mut(number.wrapping_sub(1)).ok_or_else(missing)?;
    let clause = Clause { tests: require, ..Clause::default() };
    if !drop_omitted && let Some(test) = row.require.iter().find(|test| clause.drops(test)) {
        return Err(CliError::Local(format!(
            "row {number} would lose the condition `{test}`: repeat it in --require, or pass \
             --drop-omitted"
        )));
    }
    row.require = clause.tests;
    table.declare_properties();

    let edit = AttachmentEdit::Set { target, value: AttachmentValue::ActionTable(table) };
    Ok(Plan { reads, ..vec![edit.into_command(org)].into() })
}

/// Reads the file that replaces an entity's table.
async fn load(context: &Context<'_>, entity: &str, file: &Path) -> Result<Table, CliError> {
    let written = action_table::load(&read_document(file)?, Budget::LOCAL)
        .map_err(|error| file_error(file, error))?;

    let target = entity_id(context, entity).await?;
    let request = attachments::request(&context.org().await?, target, context.at_for_change());
    let present = match attachments::read_all(context.api, request).await?.pop() {
        Some(Attachment { value: AttachmentValue::ActionTable(table), .. }) => Some(table.into()),
        _none => None,
    };

    written.check_new_tests(present.as_ref()).map_err(|error| file_error(file, error.cause))?;
    Ok(written.into())
}

async fn show(context: &Context<'_>, entity: &str) -> Result<ActionTableView, CliError> {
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

            vec![row.action.to_string(), row.tests.clone(), scopes.join(", ")]
        };
        if !table.rows.is_empty() {
            text.table(&["action", "when", "scopes"], table.rows.iter().map(cells));
        }
    }
}
