//! Selects cells of the sheet and stages their values.

use std::collections::BTreeSet;
use std::mem::discriminant;

use super::{ROWS, cell_state, last_index, outline, sheet};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::console::stage::CellEdit;

/// What is selected together with the cell under the cursor.
#[derive(Clone, Debug)]
pub enum Selection {
    Row,
    Column,
    /// All cells from the one with this row and column.
    Range(String, u8),
}

/// Selects cells, or ends a selection of the same kind.
pub fn select(model: &mut Model, selection: Selection) {
    let current = model.grants.selection.as_ref();
    let is_same_kind = current.map(discriminant) == Some(discriminant(&selection));
    model.grants.selection = if is_same_kind { None } else { Some(selection) };
}

pub fn select_range(model: &mut Model, _: &mut Effects) {
    if let Some(row) = model.item().map(Item::key) {
        select(model, Selection::Range(row, model.grants.column));
    }
}

/// The cells that a key changes: the selected ones, or the one under the cursor. Fails if some of
/// them may not be loaded.
pub fn selected(model: &Model) -> Result<BTreeSet<(String, u8)>, &'static str> {
    let Some(list) = model.lists.get(&ROWS) else { return Ok(BTreeSet::new()) };
    let Some(row) = model.item() else { return Ok(BTreeSet::new()) };
    let column = model.grants.column;

    let (rows, columns) = match &model.grants.selection {
        None => (vec![row.key()], column..=column),
        Some(Selection::Row) => (vec![row.key()], 0..=last_index(sheet(model).columns)),
        Some(Selection::Column) if list.is_whole() => {
            (outline::listed_keys(model), column..=column)
        }
        Some(Selection::Column) => return Err("the column has too many rows: narrow the filter"),
        Some(Selection::Range(start_row, start_column)) => {
            let rows = outline::keys_between(model, start_row, &row.key())
                .ok_or("the start of the range is no longer listed: press v to end the range")?;
            (rows, column.min(*start_column)..=column.max(*start_column))
        }
    };

    let cells_in = |row: String| columns.clone().map(move |column| (row.clone(), column));
    Ok(rows.into_iter().flat_map(cells_in).collect())
}

/// Stages the value that follows that of the cell under the cursor.
pub fn cycle(model: &mut Model, _: &mut Effects) {
    let Some(bundle) = &model.grants.bundle else { return };
    let Some(row) = model.item() else { return };

    let (value, ..) = cell_state(model, bundle, &row.key(), model.grants.column);
    let value_count = last_index(sheet(model).values) + 1;
    set(model, Some((value + 1) % value_count));
}

/// Stages a value for the selected cells; `None` discards what is staged for them.
pub fn set(model: &mut Model, to: Option<u8>) {
    let Some(bundle) = model.grants.bundle.clone() else { return };
    let cells = match selected(model) {
        Ok(cells) => cells,
        Err(why) => return model.notify(Tone::Warn, why),
    };

    let result = model.stage.edit(&bundle, |staged| match to {
        Some(to) => {
            for key in &cells {
                staged.cells.entry(key.clone()).or_insert(CellEdit { to, narrow: None }).to = to;
            }
        }
        None => staged.cells.retain(|key, _| !cells.contains(key)),
    });

    // A single edit is visible under the cursor, so it needs no message.
    let is_bulk_edit = to.is_some() && cells.len() > 1;
    if is_bulk_edit || result.is_err() {
        let text = format!("{} set; press p to preview", counted(cells.len() as u64, "cell"));
        pipeline::staged(model, result, text);
    }
}
