//! The picker: a dialog that selects one record from a searchable list.

use bailiwick_policy::report::list::{Item, List, Window};
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::Canvas;
use super::dialog::{Overlay, boxed, field};
use super::form::suggest;
use super::table::{Column, Table};
use crate::console::abilities;
use crate::console::model::{Model, Tone};
use crate::console::query::{Query, QueryKey};
use crate::console::screen::View;
use crate::console::screens::records;
use crate::console::text_input::TextInput;

pub const PICKER_ROWS: usize = 13;
/// The width and the height of the dialog.
const SIZE: (u16, u16) = (80, 18);
/// The rows that Page Up and Page Down move the cursor.
const PAGE_ROWS: isize = 10;

#[derive(Clone, Debug)]
pub struct Picker {
    title: &'static str,
    /// The view whose records are listed, and then those that Tab leads to.
    views: Vec<View>,
    /// The filter for these records.
    filter: &'static str,
    pub input: TextInput,
    pick: fn(&mut Model, &Item),
    /// The key of the row that the picker was opened for, if any.
    row: Option<String>,
    /// Whether the picked record will be assigned. If so, only assignable records are listed.
    is_for_assignment: bool,
}

impl Picker {
    pub fn open(
        model: &mut Model,
        title: &'static str,
        views: &[View],
        pick: fn(&mut Model, &Item),
    ) {
        model.lists.remove(&QueryKey::Picker);
        model.requests.forget(QueryKey::Picker);
        model.overlay = Some(Overlay::Picker(Self {
            title,
            views: views.to_vec(),
            filter: "",
            input: TextInput::default(),
            pick,
            row: None,
            is_for_assignment: false,
        }));
    }

    /// Opens a picker of a record to assign to the row under the cursor. The choice is cancelled if
    /// that row leaves the list meanwhile.
    pub fn open_for_row(
        model: &mut Model,
        title: &'static str,
        view: View,
        pick: fn(&mut Model, &Item),
    ) {
        let row = target_row(model);
        Self::open(model, title, &[view], pick);

        if let Some(Overlay::Picker(picker)) = &mut model.overlay {
            // An inactive access group can't be allocated.
            picker.filter = if view == View::Groups { "status:active" } else { "" };
            picker.row = row;
            picker.is_for_assignment = true;
        }
    }

    pub(super) fn has_several_lists(&self) -> bool {
        self.views.len() > 1
    }

    pub(super) fn queries(&self, model: &Model) -> Vec<Query> {
        let Some(list) = self.list() else { return Vec::new() };
        let typed = self.input.value().trim();

        // Stores and tills take a selector. An incomplete one is searched for as text.
        let selection = match list {
            List::Stores { .. } | List::Tills { .. } => (self.view().screen().list)(typed).ok(),
            _ => None,
        };
        let (rows, text) = selection.unwrap_or_else(|| (list.clone(), typed.to_owned()));
        vec![suggest::first_rows(model, 0, list), Query::rows(model, QueryKey::Picker, rows, text)]
    }

    fn list(&self) -> Option<List> {
        (self.view().screen().list)(self.filter).ok().map(|(list, _)| list)
    }

    fn view(&self) -> View {
        self.views.first().copied().unwrap_or_default()
    }
}

/// Adjusts a search result that is complete. If the node found nothing, the typed text is taken for
/// an abbreviation. Records that the user may not assign are removed.
pub fn adjust(model: &Model, window: &mut Window) {
    let Some(Overlay::Picker(picker)) = &model.overlay else { return };

    if window.items.is_empty()
        && let Some(list) = picker.list()
    {
        let rows = suggest::rows(model, &suggest::first_rows(model, 0, list)).unwrap_or_default();
        let typed = picker.input.value().trim();
        let matches =
            |item: &&Item| suggest::rank(typed, &item.key(), &suggest::name(item)).is_some();
        window.items = rows.iter().filter(matches).cloned().collect();
    }

    if picker.is_for_assignment {
        window.items.retain(|item| abilities::may_assign(model, item));
    }
    window.total = Some(window.items.len() as u64);
}

/// The row that a picker is about; none if it is about marked ones.
fn target_row(model: &Model) -> Option<String> {
    let is_about_marks = !model.marks(model.view).is_empty();
    model.item().filter(|_| !is_about_marks).map(Item::key)
}

pub(super) fn on_key(model: &mut Model, mut picker: Picker, key: &KeyEvent) -> Option<Overlay> {
    let step = match key.code {
        KeyCode::Up => -1,
        KeyCode::Down => 1,
        KeyCode::PageUp => -PAGE_ROWS,
        KeyCode::PageDown => PAGE_ROWS,
        KeyCode::Tab if picker.has_several_lists() => {
            picker.views.rotate_left(1);
            Picker::open(model, picker.title, &picker.views, picker.pick);
            return None;
        }
        KeyCode::Enter => {
            let Some(item) = model.row(QueryKey::Picker).cloned() else {
                return Some(Overlay::Picker(picker));
            };
            if picker.row.is_some() && target_row(model) != picker.row {
                model.notify(Tone::Warn, "cancelled: the selected row is no longer in the list");
            } else {
                (picker.pick)(model, &item);
            }
            return None;
        }
        _ => {
            picker.input.edit(key);
            0
        }
    };

    if let Some(list) = model.lists.get_mut(&QueryKey::Picker) {
        list.step(step);
    }
    Some(Overlay::Picker(picker))
}

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, picker: &Picker) {
    let inner = boxed(canvas, area, SIZE, picker.title);
    field(canvas, inner, "/", &picker.input, true);

    let rows = Rect { y: inner.y + 1, height: inner.height.saturating_sub(1), ..inner };
    let screen = picker.view().screen();
    let columns: Vec<Column> = screen.fields.iter().map(|field| field.column).collect();
    let table = Table::new(screen.title, &columns, true);

    let empty = if picker.is_for_assignment && abilities::is_limited(model) {
        ("Nothing that you may assign", "You can only pass on access that you have yourself.")
    } else {
        ("No items", "")
    };

    table.list(canvas, rows, model, QueryKey::Picker, empty, |_, item| {
        records::cells(model, screen.fields, item).into()
    });
}
