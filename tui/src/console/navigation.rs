//! Navigation: moves cursors, scrolls, sorts, and goes back.

use bailiwick_policy::report::list::Item;
use ratatui::buffer::Buffer;

use super::abilities;
use super::effect::{Effect, Effects};
use super::listing::Listing;
use super::model::{Model, WAIT_CANCEL_MS};
use super::query::{self, QueryKey};
use super::screen::{Focus, Section, View, go, open_tab, travel};
use super::screens::records::listed_in;
use super::update::on_response;
use super::widgets::canvas::Canvas;
use super::widgets::dialog::Overlay;
use super::widgets::{form, palette};

/// Moves the cursor of the list that has the focus, or scrolls its text.
pub fn step(model: &mut Model, delta: isize) {
    match (model.view.screen().focus)(model) {
        Focus::List(key) => {
            if let Some(list) = model.lists.get_mut(&key) {
                list.step(delta);
            }
            // The text beside the list starts at its top again.
            model.cursors.remove(&model.view);
        }
        Focus::Rows(len) => {
            let scroll = move_cursor(model, delta, len);
            model.cursors.entry(model.view).or_default().scroll = scroll;
        }
        Focus::Text => scroll_text(model, delta),
        // Page keys scroll the text. Arrows do so only if there are no rows.
        Focus::RowsOverText(len) if delta.unsigned_abs() > 1 || len == 0 => {
            scroll_text(model, delta)
        }
        Focus::RowsOverText(len) => {
            let scroll = move_cursor(model, delta, len);
            let (first, last) = measure_text(model).showing_selection;
            model.cursors.entry(model.view).or_default().scroll = scroll.min(last).max(first);
        }
    }
}

/// Moves the cursor within the view's own `len` rows. Returns the scroll position for the text,
/// which is the top if the cursor has reached another row.
fn move_cursor(model: &mut Model, delta: isize, len: usize) -> usize {
    let cursor = model.cursors.entry(model.view).or_default();
    let previous_row = cursor.at;
    cursor.at = cursor.at.saturating_add_signed(delta).min(len.saturating_sub(1));
    if cursor.at == previous_row { cursor.scroll } else { 0 }
}

fn scroll_text(model: &mut Model, delta: isize) {
    let end = measure_text(model).end;
    let cursor = model.cursors.entry(model.view).or_default();
    // The text may have become shorter, so the old position is clamped too.
    cursor.scroll = cursor.scroll.min(end).saturating_add_signed(delta).min(end);
}

/// The limits of the scroll position of a view's text.
struct ScrollLimits {
    /// The last position.
    end: usize,
    /// The first and the last position at which the selected line is visible.
    showing_selection: (usize, usize),
}

/// Draws the view into a scratch buffer to find out how far its text can scroll.
fn measure_text(model: &Model) -> ScrollLimits {
    let mut buffer = Buffer::empty(model.body());
    let mut canvas = Canvas::new(&mut buffer, &model.theme);
    (model.view.screen().draw)(model, &mut canvas, model.body());
    ScrollLimits { end: canvas.scroll_end, showing_selection: canvas.scroll_chosen }
}

/// The tabs of a section that the user may open. Any other view has a tab while it is open.
pub fn tabs_of(model: &Model, section: &Section) -> Vec<View> {
    let listed = section.views.iter().filter(|view| has_tab(model, **view) || **view == model.view);
    let unlisted = section.unlisted.iter().filter(|view| **view == model.view);
    listed.chain(unlisted).copied().collect()
}

/// The view itself if it has a tab, or else the first tab of its section.
pub fn nearest_tab(model: &Model, view: View) -> Option<View> {
    let others = view.section()?.views.iter().copied();
    std::iter::once(view).chain(others).find(|view| has_tab(model, *view))
}

fn has_tab(model: &Model, view: View) -> bool {
    match view {
        // An owner has only one organisation, and opens its settings from the palette.
        View::Orgs => abilities::may_operate(model),
        View::Home => true,
        _ => abilities::may_open(model, view),
    }
}

/// Tab: moves along the tabs that are in focus. These are the tabs of an open record, or else the
/// views of the section. A view outside the sections has only its own panes or columns.
pub fn next_tab(model: &mut Model, forward: bool) {
    let view = model.view;
    let (pane, last) = (view.screen().pane)(model);

    // Moving back by one equals moving forward by `count - 1`, modulo `count`.
    match view.section() {
        None => {
            let distance = if forward { 1 } else { last };
            *pane = (*pane + distance) % (last + 1);
        }
        // A record is open and has several tabs, which are the panes from 1 to `last`.
        Some(_) if *pane > 0 && last > 1 => {
            let distance = if forward { 1 } else { last - 1 };
            *pane = 1 + (*pane - 1 + distance) % last;
        }
        Some(section) => {
            let views = tabs_of(model, section);
            let current = views.iter().position(|other| *other == view).unwrap_or(0);
            let distance = if forward { 1 } else { views.len() - 1 };
            let next = (current + distance) % views.len();
            open_tab(model, views.get(next).copied().unwrap_or(view));
        }
    }
}

/// Moves to the first or the last row of the whole list.
pub fn edge(model: &mut Model, first: bool) {
    match focused_list(model).and_then(|key| model.lists.get_mut(&key)) {
        Some(list) => list.go_to_edge(first),
        None => step(model, if first { isize::MIN } else { isize::MAX }),
    }
}

/// Whether the list with the focus can be sorted by its columns.
pub fn can_sort(model: &Model) -> Result<(), &'static str> {
    match focused_list(model).and_then(|key| model.lists.get(&key)) {
        Some(list) if list.is_whole() && !list.rows.is_empty() => Ok(()),
        Some(_) => Err("the list is too long to sort; filter it first"),
        None => Err("this pane has no sortable list"),
    }
}

/// Sorts the list by its next column, or reverses its order.
pub fn sort_next(model: &mut Model, reverse: bool) {
    let Some(key @ QueryKey::Rows(view, pane)) = focused_list(model) else { return };
    let Some(mut list) = model.lists.remove(&key) else { return };

    let (column, backwards) = list.order;
    let columns = listed_in(view, pane).0.len();
    list.order =
        if reverse { (column, !backwards) } else { ((column + 1) % columns.max(1), false) };

    let selected_key = list.current().map(Item::key).unwrap_or_default();
    query::sort(model, key, list.order, &mut list.rows);
    list.go_to(&selected_key);
    model.lists.insert(key, list);
}

/// Whether the view has waited so long that Esc stops waiting.
pub fn is_waiting(model: &Model) -> bool {
    model.waiting_ms().is_some_and(|waiting| waiting >= WAIT_CANCEL_MS)
}

/// Esc: stops waiting; else leaves a selection or a pane; else clears the filter; else goes up.
pub fn back(model: &mut Model, effects: &mut Effects) {
    if is_waiting(model) {
        cancel_shown_reads(model, effects);
        return;
    }

    let has_closed = (model.view.screen().close)(model);
    if has_closed {
        return;
    }

    if !model.filter_text(model.view).is_empty() {
        model.filters.remove(&model.view);
        return;
    }

    if opens_from_anywhere(model.view) && model.history_at > 0 {
        travel(model, model.history_at - 1);
    } else if let Some(parent) = (model.view.screen().parent)(model) {
        go(model, parent);
    }
}

/// Cancels the reads that the screen waits for, and handles each as if it had failed.
fn cancel_shown_reads(model: &mut Model, effects: &mut Effects) {
    for key in model.shown.clone() {
        if let Some((ticket, read)) = model.requests.cancel(key) {
            effects.push(Effect::Cancel(ticket));
            on_response(model, key, &read, Err(query::cancelled()));
        }
    }
}

/// Whether any screen can lead to a view, so that Esc returns to the previous screen.
fn opens_from_anywhere(view: View) -> bool {
    matches!(view, View::Pending | View::Explain | View::WhoCan | View::Answers | View::Rights)
}

/// The query for the screen's own rows that buffered keys wait for. Lists and overlays have none.
pub fn awaited_query(model: &Model) -> Option<QueryKey> {
    if model.overlay.is_some() {
        return None;
    }

    (model.view.screen().awaits)(model)
}

/// Whether the overlay, the rows or the list with the focus are still loading, so that keys typed
/// ahead must wait.
pub fn is_focus_loading(model: &Model) -> bool {
    if let Some(Overlay::Palette(open)) = &model.overlay {
        return palette::is_expected(model, open);
    }
    if let Some(Overlay::Form(open)) = &model.overlay {
        return form::is_loading(model, open);
    }

    if let Some(key) = awaited_query(model) {
        return model.requests.since(key).is_some();
    }
    focused_list(model).and_then(|key| model.lists.get(&key)).is_some_and(Listing::is_expected)
}

/// Whether the read that buffered keys wait for is overdue. Other slow reads don't count.
pub fn is_late(model: &Model) -> bool {
    // The palette searches several lists.
    let Some(key) = awaited_query(model).or_else(|| focused_list(model)) else {
        return is_waiting(model);
    };
    model
        .requests
        .since(key)
        .is_some_and(|since| model.now_ms.saturating_sub(since) >= WAIT_CANCEL_MS)
}

/// The list with the keyboard focus: that of an open picker, or else that of the view.
pub fn focused_list(model: &Model) -> Option<QueryKey> {
    match (&model.overlay, (model.view.screen().focus)(model)) {
        (Some(Overlay::Picker(_)), _) => Some(QueryKey::Picker),
        (None, Focus::List(key)) => Some(key),
        _ => None,
    }
}
