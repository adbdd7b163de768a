//! Selects cells of the sheet and stages their values.

use std::collections::BTreeSet;
use std::mem::discriminant;

use super::{ROWS, cell_state, last, outline, sheet};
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
pub fn select(model: &mut Model, cells: Selection) {
    let is_same = model.grants.selection.as_ref().map(discriminant) == Some(discriminant(&cells));
    model.grants.selection = if is_same { None } else { Some(cells) };
}

pub fn select_range(model: &mut Model, _: &mut Effects) {
    if let Some(row) = model.item().map(Item::key) {
        select(model, Selection::Range(row, model.grants.column));
    }
}

/// The cells that a key changes: the selected ones, or the one under the cursor. Fails if some of
/// them may not be loaded.
pub fn selected(model: &Model) -> Result<BTreeSet<(String, u8)>, &'static str> {
    let (Some(list), Some(here)) = (model.lists.get(&ROWS), model.item()) else {
        return Ok(BTreeSet::new());
    };
    let column = model.grants.column;
    let (rows, columns) = match &model.grants.selection {
        None => (vec![here.key()], column..=column),
        Some(Selection::Row) => (vec![here.key()], 0..=last(sheet(model).columns)),
        Some(Selection::Column) if list.is_whole() => {
            (outline::listed_keys(model), column..=column)
        }
        Some(Selection::Column) => return Err("the column has too many rows: narrow the filter"),
        Some(Selection::Range(start, from)) => {
            let rows = outline::keys_between(model, start, &here.key())
                .ok_or("the start of the range is no longer listed: press v to end the range")?;
            (rows, column.min(*from)..=column.max(*from))
        }
    };
    let cells = |row: String| columns.clone().map(move |column| (row.clone(), column));
    Ok(rows.into_iter().flat_map(cells).collect())
}

pub fn cycle(model: &mut Model, _: &mut Effects) {
    if let (Some(bundle), Some(row)) = (&model.grants.bundle, model.item()) {
        let (value, ..) = cell_state(model, bundle, &row.key(), model.grants.column);
        set(model, Some((value + 1) % (last(sheet(model).values) + 1)));
    }
}

/// Stages a value for the selected cells; `None` discards what is staged for them.
pub fn set(model: &mut Model, to: Option<u8>) {
    let Some(bundle) = model.grants.bundle.clone() else { return };
    let cells = match selected(model) {
        Ok(cells) => cells,
        Err(why) => return model.notify(Tone::Warn, why),
    };
    let done = model.stage.edit(&bundle, |staged| match to {
        Some(to) => {
            for key in &cells {
                staged.cells.entry(key.clone()).or_insert(CellEdit { to, narrow: None }).to = to;
            }
        }
        None => staged.cells.retain(|key, _| !cells.contains(key)),
    });
    if to.is_some() && cells.len() > 1 || done.is_err() {
        let text = format!("{} set; press p to preview", counted(cells.len() as u64, "cell"));
        pipeline::staged(model, done, text);
    }
}
