//! The keys of the matrix screens.

use super::{edit, export, grants, import, options, pane, staged, unused};
use crate::console::built_ins;
use crate::console::effect::Effects;
use crate::console::keys::Run;
use crate::console::navigation::step;
use crate::console::screens::prelude::*;

pub const NEXT_VARIANT: Binding = Binding::new(
    "toggle-variant",
    "~",
    "",
    "Show the next variant of the matrix, such as Data or Config",
    options::next_variant,
)
.when(options::has_variants)
.rowless();

/// The keys of the matrices of many columns, of that of access groups, and of one bundle's grants.
pub const KEYS: [Binding; MANY_COLUMNS.len() + COMMON.len()] = joined(&[MANY_COLUMNS, COMMON]);
pub const GROUP_KEYS: [Binding; KEYS.len() + ACCESS_GROUPS.len() + 1] =
    joined(&[&KEYS, ACCESS_GROUPS, &[unused::TOGGLE]]);
pub const GRANTS_KEYS: [Binding; ONE_COLUMN.len() + COMMON.len() + ACCESS_GROUPS.len()] =
    joined(&[ONE_COLUMN, COMMON, ACCESS_GROUPS]);

const CYCLE: Binding =
    Binding::change("cycle", "space", "Change", "Stage the cell's next value", edit::cycle)
        .when(edit::can_edit);
const OVERWRITE: Binding = Binding::change(
    "overwrite",
    "o",
    "Overwrite",
    "Overwrite the conflicting change",
    edit::overwrite,
)
.when(edit::has_conflict);
const UNSTAGE: Binding =
    Binding::new("unstage", "u backspace", "Unstage", "Unstage the selected cells", edit::unstage)
        .when(edit::can_unstage);

const MANY_COLUMNS: &[Binding] = &[
    Binding::new("open", "enter", "Explain", "Explain the cell, or fold a section", options::open)
        .when(has_cell),
    OVERWRITE,
    CYCLE,
    Binding::new(
        "filter-columns",
        "|",
        "Columns",
        "Filter the columns, as in `POS,Kiosk`",
        options::filter_columns,
    )
    .rowless(),
    UNSTAGE,
    Binding::change(
        "edit",
        "e",
        "Actions",
        "Move through the single actions of a permission set, to toggle them with space",
        edit::toggle_actions,
    )
    .when(edit::has_actions),
    Binding::new("transpose", "%", "Transpose", "Swap the rows and the columns", pane::transpose)
        .rowless(),
    Binding::new(
        "compare-matrix",
        "c",
        "Differences",
        "Show only the rows that differ, or all",
        options::toggle_differences,
    )
    .rowless(),
    Binding::new(
        "limit-to-place",
        "f",
        "Place",
        "Limit the matrix to a zone, store or concept, or remove the limit",
        options::limit_to_place,
    )
    .rowless(),
    Binding::new(
        "limit-to-stores",
        "#",
        "",
        "Show only the access groups of the stores that match a filter",
        options::limit_to_stores,
    )
    .when(options::has_stores)
    .rowless(),
    built_ins::TOGGLE,
    Binding::change("select-row", "V", "", "Select the row", edit::select_row).when(has_cell),
    movement("page-left", "<", "Page left", page_left),
    movement("page-right", ">", "Page right", page_right),
    movement("first-column", "^", "Go to the first column", first_column),
    movement("last-column", "$", "Go to the last column", last_column),
];

const ONE_COLUMN: &[Binding] = &[
    OVERWRITE,
    CYCLE,
    Binding::new(
        "open",
        "enter",
        "Open",
        "List a resource's endpoints, fold a section, or explain the cell",
        grants::open_row,
    )
    .when(has_cell),
    UNSTAGE,
    Binding::new(
        "compare-matrix",
        "c",
        "Compare",
        "Show other grants beside these",
        grants::pick_compared,
    )
    .rowless(),
    grants::EDIT,
    Binding::new(
        "pick-group",
        "g",
        "Open other",
        "Open other grants of this kind",
        grants::pick_other,
    )
    .rowless(),
    Binding::change("select-column", "|", "", "Select all listed rows", edit::select_column)
        .when(has_cell),
];

const COMMON: &[Binding] = &[
    Binding::new("staged-cells", "+", "Staged", "Show only the staged cells", |model, _| {
        staged::open(model, model.view)
    })
    .when(edit::has_staged)
    .rowless(),
    Binding::change("set-read", "r", "Read", "Set the selected cells to Read", edit::set_read)
        .when(edit::has_levels),
    Binding::change(
        "set-write",
        "w",
        "Write",
        "Set the selected cells to Write (does not include Read)",
        edit::set_write,
    )
    .when(edit::has_levels),
    Binding::change("set-all", "b", "", "Grant everything in the selected cells", edit::set_all)
        .when(edit::can_edit),
    Binding::change("set-none", "d delete", "", "Clear the selected cells", edit::set_none)
        .when(edit::can_edit),
    Binding::new("fold", ".", "Fold", "Fold or unfold the row", options::fold)
        .when(options::can_fold),
    Binding::new(
        "granted-only",
        "T",
        "Granted",
        "Show only the rows and columns with a grant, or all",
        options::toggle_granted,
    )
    .rowless(),
    Binding::new(
        "before",
        "@",
        "Earlier",
        "Compare the matrix with an earlier revision or date",
        options::compare_with_earlier,
    )
    .rowless(),
    import::OPEN,
    Binding::new(
        "export",
        "X",
        "Export",
        "Save the matrix as a workbook or CSV file",
        export::open,
    )
    .rowless(),
    NEXT_VARIANT,
    Binding::new("fold-all", "Z", "", "Fold or unfold all rows", options::fold_all),
    Binding::change("range", "v", "", "Start or end a range of cells", edit::toggle_range)
        .when(has_cell),
    Binding::new("unstage-all", "U", "", "Unstage the cells of all matrices", edit::unstage_all)
        .when(edit::has_staged)
        .rowless(),
    movement("page-up", "pgup ctrl-b", "Page up", page_up),
    movement("page-down", "pgdn ctrl-f", "Page down", page_down),
];

const ACCESS_GROUPS: &[Binding] = &[
    Binding::change(
        "narrow-only",
        "O",
        "",
        "Limit the resource's grant to the ticked endpoints (excludes future ones)",
        edit::exclude_future_endpoints,
    )
    .when(edit::has_resource),
    Binding::change(
        "narrow-except",
        "E",
        "",
        "Exclude only the unticked endpoints from the resource's grant (includes future ones)",
        edit::include_future_endpoints,
    )
    .when(edit::has_resource),
    Binding::change("widen", "*", "", "Grant all of the resource's endpoints again", edit::widen)
        .when(edit::has_resource),
];

const fn joined<const N: usize>(mut parts: &[&[Binding]]) -> [Binding; N] {
    let mut all = [CYCLE; N];
    let mut rest = all.as_mut_slice();
    while let [part, later @ ..] = parts {
        let (own, after) = rest.split_at_mut(part.len());
        own.copy_from_slice(part);
        rest = after;
        parts = later;
    }
    all
}

/// A key that moves the cursor.
const fn movement(name: &'static str, keys: &'static str, help: &'static str, run: Run) -> Binding {
    let mut binding = Binding::new(name, keys, "", help, run);
    binding.moves = true;
    binding
}

fn has_cell(model: &Model) -> Result<(), &'static str> {
    pane::selected(model).map(|_| ()).ok_or("no cell selected")
}

fn page_up(model: &mut Model, _: &mut Effects) {
    step(model, -pane::page(model).row.cast_signed());
}

fn page_down(model: &mut Model, _: &mut Effects) {
    step(model, pane::page(model).row.cast_signed());
}

fn page_left(model: &mut Model, _: &mut Effects) {
    pane::move_columns(model, -pane::page(model).column.cast_signed());
}

fn page_right(model: &mut Model, _: &mut Effects) {
    pane::move_columns(model, pane::page(model).column.cast_signed());
}

fn first_column(model: &mut Model, _: &mut Effects) {
    pane::move_columns(model, isize::MIN);
}

fn last_column(model: &mut Model, _: &mut Effects) {
    if let Some(loaded) = pane::fresh(model) {
        pane::move_columns(model, loaded.total().column.cast_signed());
    }
}
