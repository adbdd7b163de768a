//! Marks the cells of access groups that no recorded call needs.

use bailiwick_admin::results::matrix::Uncalled;
use bailiwick_policy::report::matrix::Access;
use bailiwick_rpc::api::{GroupUsage, GroupUsageRequest, UNUSED_DAYS};
use ratatui::text::Span;

use super::pane::Located;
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
pub fn usage(model: &Model) -> Option<&GroupUsage> {
    let (asked, Response::GroupUsage(usage)) = model.requests.reply(key(model))? else {
        return None;
    };
    (*asked == read(model)? && model.requests.error(key(model)).is_none()).then_some(usage)
}

/// The part of a cell's access that no recorded call needs.
pub fn uncalled(model: &Model, at: Located<'_>) -> Option<Access> {
    let row = (at.row.kind, at.row.id.as_str());
    usage(model)?.uncalled(&at.column.id, at.kind.class()?, row, at.cell.value.access)
}

/// The sign before a cell that has such a part.
pub fn mark(model: &Model) -> Option<Span<'static>> {
    let sign = if usage(model)?.coverage.is_complete() { "×" } else { "?" };
    Some(Span::styled(sign, model.theme.warn))
}

/// Names that part, as in `Write unused`.
pub fn describe(model: &Model, at: Located<'_>) -> Option<String> {
    let verdict = usage(model)?.verdict();
    Some(Uncalled { access: uncalled(model, at)?, verdict }.to_string())
}

/// The line that replaces the legend: what the sign means, and what the records cover.
pub fn legend(model: &Model) -> Option<TextLine> {
    let theme = &model.theme;
    if !current(model).options.marks_unused {
        return None;
    }

    Some(match (usage(model).zip(mark(model)), model.requests.error(key(model))) {
        (Some((usage, mark)), _) => (format!("{mark} r w {}", usage.describe()), theme.warn),
        (None, Some(error)) => (format!("▲ cannot mark the unused cells: {error}"), theme.warn),
        (None, None) => ("◌ reading the recorded calls…".to_owned(), theme.dim),
    })
}
