//! The picker: a dialog that selects one record from a searchable list.

use bailiwick_policy::query::Item;
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::Canvas;
use super::dialog::{Overlay, boxed, field};
use super::table::{Column, Table};
use crate::console::model::{Model, Tone};
use crate::console::query::{Query, QueryKey};
use crate::console::screen::View;
use crate::console::screens::records;
use crate::console::text_input::TextInput;

pub const PICKER_ROWS: usize = 13;

#[derive(Clone, Debug)]
pub struct Picker {
    title: &'static str,
    /// The view whose records are listed, and then those that Tab leads to.
    views: Vec<View>,
    /// The filter for these records.
    filter: &'static str,
    pub input: TextInput,
    pick: fn(&mut Model, &Item),
    /// The row that it is about, if it is about one.
    row: Option<String>,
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
        }));
    }

    /// Opens a picker of something for the row under the cursor. If that isn't there any more, nothing is done.
    pub fn open_for_row(
        model: &mut Model,
        title: &'static str,
        view: View,
        pick: fn(&mut Model, &Item),
    ) {
        let row = target(model);
        Self::open(model, title, &[view], pick);
        if let Some(Overlay::Picker(picker)) = &mut model.overlay {
            // An inactive access group can't be allocated.
            picker.filter = if view == View::Groups { "status:active" } else { "" };
            picker.row = row;
        }
    }

    pub(super) fn has_several_lists(&self) -> bool {
        self.views.len() > 1
    }

    pub(super) fn queries(&self, model: &Model) -> Vec<Query> {
        let listed = (self.view().screen().list)(self.filter).ok();
        listed
            .map(|(list, _)| Query::rows(model, QueryKey::Picker, list, self.input.value().trim()))
            .into_iter()
            .collect()
    }

    fn view(&self) -> View {
        self.views.first().copied().unwrap_or_default()
    }
}

/// The row that a picker is about; none if it is about marked ones.
fn target(model: &Model) -> Option<String> {
    let is_about_marks = !model.marks(model.view).is_empty();
    model.item().filter(|_| !is_about_marks).map(Item::key)
}

pub(super) fn on_key(model: &mut Model, mut picker: Picker, key: &KeyEvent) -> Option<Overlay> {
    let step = match key.code {
        KeyCode::Up => -1,
        KeyCode::Down => 1,
        KeyCode::PageUp => -10,
        KeyCode::PageDown => 10,
        KeyCode::Tab if picker.views.len() > 1 => {
            picker.views.rotate_left(1);
            Picker::open(model, picker.title, &picker.views, picker.pick);
            return None;
        }
        KeyCode::Enter => {
            let Some(item) = model.row(QueryKey::Picker).cloned() else {
                return Some(Overlay::Picker(picker));
            };
            if picker.row.is_some() && target(model) != picker.row {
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
    let inner = boxed(canvas, area, (80, 18), picker.title);
    field(canvas, inner, "/", &picker.input, true);
    let rows = Rect { y: inner.y + 1, height: inner.height.saturating_sub(1), ..inner };
    let screen = picker.view().screen();
    let columns: Vec<Column> = screen.fields.iter().map(|field| field.column).collect();
    let table = Table::new(screen.title, &columns, true);
    table.list(canvas, rows, model, QueryKey::Picker, ("No items", ""), |_, item| {
        records::cells(model, screen.fields, item).into()
    });
}
