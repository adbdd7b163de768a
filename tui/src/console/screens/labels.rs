//! The labels of stores: their column in lists, and the line of a form that edits them.

use bailiwick_admin::cell;
use bailiwick_policy::labels::{
    InvalidLabel, LabelKey, LabelValue, Labels, difference, parse_edit,
};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::object::AttachmentKind;
use bailiwick_rpc::api::AttachmentsRequest;

use super::prelude::*;
use super::records::Field;
use super::stores;
use crate::cli::args::{StoreFields, StoreVerb};
use crate::console::effect::Effects;

const SEPARATORS: &[char] = &[','];

pub const COLUMN: Field = own(text("labels", 18, 60, 8), label_cell);

pub const EDIT_LABELS: Binding =
    Binding::change_record("labels", "#", "Labels", "Set and remove the store's labels", open_form);

/// The number of the query for labels. The tabs use the low numbers, and the selected record's
/// attachments a higher one.
const LABELS_QUERY: u8 = u8::MAX - 3;

fn query_key(model: &Model) -> QueryKey {
    QueryKey::Data(model.view, LABELS_QUERY)
}

/// The queries of a list of stores, with the labels of its loaded rows.
pub fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;

    let rows = model.rows(QueryKey::Rows(model.view, 0)).iter().take(PAGE_ROWS_MAX);
    let targets: Vec<ObjectId> = rows.filter_map(store_id).collect();
    if !targets.is_empty() {
        let request = AttachmentsRequest {
            org: model.org.clone(),
            targets,
            kind: Some(AttachmentKind::Labels),
            at: model.at(),
            ..AttachmentsRequest::default()
        };
        queries.push(Query::read(query_key(model), Read::Attachments(request), Fresh::OnChange));
    }
    Ok(queries)
}

fn store_id(item: &Item) -> Option<ObjectId> {
    stores::as_store(item).map(|store| ObjectId::Store(store.org.clone(), store.code.clone()))
}

/// The labels of a listed store, if it has any and they have been read.
fn labels_of<'a>(model: &'a Model, item: &Item) -> Option<&'a Labels> {
    let (_, Response::Attachments(attachments)) = model.requests.reply(query_key(model))? else {
        return None;
    };
    let store = store_id(item)?;

    let index = attachments.binary_search_by(|attachment| attachment.target.cmp(&store)).ok()?;
    attachments.get(index)?.labels()
}

fn label_cell(model: &Model, item: &Item) -> Cell {
    Cell::new(labels_of(model, item).map(format_line).unwrap_or_default(), model.theme.dim)
}

fn format_line(labels: &Labels) -> String {
    let label =
        |(key, value): (&LabelKey, &LabelValue)| cell::join([format!("{key}={value}")], SEPARATORS);
    labels.iter().map(label).collect::<Vec<_>>().join(", ")
}

fn parse_line(line: &str) -> Result<Labels, InvalidLabel> {
    let mut labels = Labels::new();
    for part in cell::split(line, SEPARATORS) {
        let (key, value) = parse_edit(&part)?;
        labels.extend(value.map(|value| (key, value)));
    }
    Ok(labels)
}

/// The values of `--label` for an edited line. They cover only the labels that differ, so that
/// concurrent changes of other labels survive.
pub fn edits(
    before: &str,
    after: &str,
) -> Result<Vec<(LabelKey, Option<LabelValue>)>, InvalidLabel> {
    Ok(difference(&parse_line(before)?, &parse_line(after)?).into_iter().collect())
}

fn open_form(model: &mut Model, _: &mut Effects) {
    let before = record(model).and_then(|item| labels_of(model, item)).map(format_line);
    let before = before.unwrap_or_default();
    let note = "Delete a label from the line to remove it.";
    let initial = before.clone();

    let build = move |code: String, [line]: [FormEntry; 1]| {
        let after = line.text.unwrap_or_default();
        let labels = edits(&before, &after).map_err(|error| format!("Labels: {error}"))?;
        let fields = Box::new(StoreFields { labels, ..StoreFields::default() });
        Ok(Subcommand::Store(StoreVerb::Edit { code, name: None, fields }))
    };

    let lines = [(fields::LABELS, initial.as_str())];
    fill(model, "Labels", note, &["store", "edit", IT], lines, build);
}
