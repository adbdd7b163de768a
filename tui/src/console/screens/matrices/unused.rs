//! Marks the cells of access groups that no recorded call needs.

use bailiwick_admin::results::matrix::Uncalled;
use bailiwick_policy::report::matrix::Access;
use bailiwick_policy::suggest::GroupRecords;
use bailiwick_rpc::api::{GroupUsage, GroupUsageRequest, UNUSED_DAYS};
use ratatui::text::Span;

use super::pane::{self, Located};
use super::{GROUP_USAGE, current, current_mut};
use crate::console::screens::prelude::*;

/// Milliseconds between requests. Each one goes to every node.
const EVERY_MS: u64 = 30_000;

pub const TOGGLE: Binding = Binding::new(
    "mark-unused",
    "H",
    "Unused",
    "Mark the unused cells, by recorded usage",
    |model, _| {
        let options = &mut current_mut(model).options;
        options.marks_unused = !options.marks_unused;
    },
)
.rowless();

fn key(model: &Model) -> QueryKey {
    QueryKey::Data(model.view, GROUP_USAGE)
}

fn read(model: &Model) -> Option<Read> {
    let request = GroupUsageRequest { org: model.org.clone(), days: UNUSED_DAYS, at: model.at() };
    current(model).options.marks_unused.then_some(Read::GroupUsage(request))
}

pub fn query(model: &Model) -> Option<Query> {
    Some(Query::read(key(model), read(model)?, Fresh::Every(EVERY_MS)))
}

/// The usage, unless it predates this console's last change, or its refresh has failed.
fn usage(model: &Model) -> Option<&GroupUsage> {
    let (asked, Response::GroupUsage(usage)) = model.requests.reply(key(model))? else {
        return None;
    };
    (*asked == read(model)? && model.requests.error(key(model)).is_none()).then_some(usage)
}

/// The records of a cell's group.
pub fn records<'a>(model: &'a Model, at: Located<'_>) -> Option<&'a GroupRecords> {
    usage(model)?.groups.get(at.column.id.as_str())
}

/// The part of a cell's access that no recorded call needs.
pub fn uncalled(model: &Model, at: Located<'_>) -> Option<Access> {
    let row = (at.row.kind, at.row.id.as_str());
    records(model, at)?.uncalled(at.kind.class()?, row, at.cell.value.access)
}

/// The sign before a cell that has such a part.
pub fn mark(model: &Model, at: Located<'_>) -> Option<Span<'static>> {
    let records = uncalled(model, at).and(records(model, at))?;
    Some(Span::styled(sign(records), model.theme.warn))
}

fn sign(records: &GroupRecords) -> &'static str {
    if records.coverage.is_complete() { "×" } else { "?" }
}

/// Names that part, as in `Write unused`.
pub fn describe(model: &Model, at: Located<'_>) -> Option<String> {
    let verdict = records(model, at)?.verdict();
    Some(Uncalled { access: uncalled(model, at)?, verdict }.to_string())
}

/// The line that replaces the legend: what the marks of the selected cell's group mean.
pub fn legend(model: &Model) -> Option<TextLine> {
    let theme = &model.theme;
    let at = pane::selected(model).filter(|_| current(model).options.marks_unused)?;

    if let Some(error) = model.requests.error(key(model)) {
        return Some((format!("▲ cannot mark the unused cells: {error}"), theme.warn));
    }
    Some(match (usage(model), records(model, at)) {
        (None, _) => ("◌ reading the recorded calls…".to_owned(), theme.dim),
        (Some(_), None) => (GroupUsage::UNMARKED.to_owned(), theme.dim),
        (Some(_), Some(records)) => {
            let meaning = records.describe().replace('`', "");
            (format!("{} r w {meaning}", sign(records)), theme.warn)
        }
    })
}
