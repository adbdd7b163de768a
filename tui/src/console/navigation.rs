//! Navigation: moves cursors, scrolls, sorts, and goes back.

use bailiwick_policy::report::list::Item;
use ratatui::buffer::Buffer;

use super::abilities;
use super::effect::{Effect, Effects};
use super::model::{Model, WAIT_CANCEL_MS};
use super::query::{self, QueryKey};
use super::screen::{Focus, Section, View, go, open_tab, travel};
use super::screens::matrices;
use super::screens::records::listed_in;
use super::update::on_response;
use super::widgets::canvas::Canvas;
use super::widgets::dialog::Overlay;
use super::widgets::{form, palette};

/// Moves the cursor of the list that has the focus, or scrolls its text.
pub fn step(model: &mut Model, by: isize) {
    let focus = (model.view.screen().focus)(model);
    let (len, scrolls) = match focus {
        Focus::List(key) => {
            if let Some(list) = model.lists.get_mut(&key) {
                list.step(by);
            }
            model.cursors.remove(&model.view);
            return;
        }
        Focus::Rows(len) => (len, false),
        Focus::Text => (0, true),
        Focus::RowsOverText(len) => (len, by.unsigned_abs() > 1 || len == 0),
    };
    let end = if scrolls { scroll_lines(model).0 } else { len.saturating_sub(1) };
    let cursor = model.cursors.entry(model.view).or_default();
    if scrolls {
        // The text may have become shorter: start from its end then.
        cursor.scroll = cursor.scroll.min(end).saturating_add_signed(by).min(end);
    } else {
        let before = cursor.at;
        cursor.at = cursor.at.saturating_add_signed(by).min(end);
        let scroll = if cursor.at == before { cursor.scroll } else { 0 };
        let (first, last) = if let Focus::RowsOverText(_) = focus {
            scroll_lines(model).1
        } else {
            (0, usize::MAX)
        };
        model.cursors.entry(model.view).or_default().scroll = scroll.min(last).max(first);
    }
}

/// The last line from which the view's text can start, and the first and the last from which its
/// chosen line can be seen. Drawing the view tells them.
fn scroll_lines(model: &Model) -> (usize, (usize, usize)) {
    let mut buffer = Buffer::empty(model.body());
    let mut canvas = Canvas::new(&mut buffer, &model.theme);
    (model.view.screen().draw)(model, &mut canvas, model.body());
    (canvas.scroll_end, canvas.scroll_chosen)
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
    match view.section() {
        None => *pane = (*pane + if forward { 1 } else { last }) % (last + 1),
        Some(_) if *pane > 0 && last > 1 => {
            *pane = 1 + (*pane - 1 + if forward { 1 } else { last - 1 }) % last;
        }
        Some(section) => {
            let views = tabs_of(model, section);
            let at = views.iter().position(|other| *other == view).unwrap_or(0);
            let next = (at + if forward { 1 } else { views.len() - 1 }) % views.len();
            open_tab(model, views.get(next).copied().unwrap_or(view));
        }
    }
}

/// Moves to the first or the last row of the whole list.
pub fn edge(model: &mut Model, first: bool) {
    match list_with_keys(model).and_then(|key| model.lists.get_mut(&key)) {
        Some(list) => list.go_to_edge(first),
        None => step(model, if first { isize::MIN } else { isize::MAX }),
    }
}

/// Whether the list with the focus can be sorted by its columns.
pub fn can_sort(model: &Model) -> Result<(), &'static str> {
    match list_with_keys(model).and_then(|key| model.lists.get(&key)) {
        Some(list) if list.is_whole() && !list.rows.is_empty() => Ok(()),
        Some(_) => Err("the list is too long to sort; filter it first"),
        None => Err("this pane has no sortable list"),
    }
}

/// Sorts the list by its next column, or reverses its order.
pub fn sort_next(model: &mut Model, reverse: bool) {
    let Some(key @ QueryKey::Rows(view, pane)) = list_with_keys(model) else { return };
    let Some(mut list) = model.lists.remove(&key) else { return };
    let (column, backwards) = list.order;
    let columns = listed_in(view, pane).0.len();
    list.order =
        if reverse { (column, !backwards) } else { ((column + 1) % columns.max(1), false) };
    let here = list.current().map(Item::key).unwrap_or_default();
    query::sort(model, key, list.order, &mut list.rows);
    list.go_to(&here);
    model.lists.insert(key, list);
}

/// Whether the view has waited so long that Esc stops waiting.
pub fn is_waiting(model: &Model) -> bool {
    model.waiting_ms().is_some_and(|waiting| waiting >= WAIT_CANCEL_MS)
}

/// Esc: stops waiting; else leaves a selection or a pane; else clears the filter; else goes up.
pub fn back(model: &mut Model, fx: &mut Effects) {
    if is_waiting(model) {
        for key in model.shown.clone() {
            if let Some((ticket, read)) = model.requests.give_up(key) {
                fx.push(Effect::Cancel(ticket));
                on_response(model, key, &read, Err(query::cancelled()));
            }
        }
        return;
    }
    if (model.view.screen().close)(model) {
        return;
    }
    if !model.filter_text(model.view).is_empty() {
        model.filters.remove(&model.view);
        return;
    }
    if matches!(
        model.view,
        View::Pending | View::Explain | View::WhoCan | View::Answers | View::Rights
    ) && model.history_at > 0
    {
        // These are opened from anywhere.
        travel(model, model.history_at - 1);
    } else if let Some(parent) = (model.view.screen().parent)(model) {
        go(model, parent);
    }
}

/// The query that the keys wait for, unless they are for a list or an overlay.
pub fn awaited(model: &Model) -> Option<QueryKey> {
    if model.overlay.is_some() {
        return None;
    }
    let staged_cells = if model.view == View::Pending { matrices::awaited(model) } else { None };
    staged_cells.or_else(|| (model.view.screen().awaits)(model))
}

/// Whether what the keys are for is still loading, so that keys typed ahead wait for it.
pub fn is_expected(model: &Model) -> bool {
    if let Some(Overlay::Palette { input, cursor }) = &model.overlay {
        return palette::is_expected(model, input.value().trim(), *cursor);
    }
    if let Some(Overlay::Form(open)) = &model.overlay {
        return form::is_loading(model, open);
    }
    if let Some(key) = awaited(model) {
        return model.requests.since(key).is_some();
    }
    list_with_keys(model)
        .and_then(|key| model.lists.get(&key))
        .is_some_and(super::listing::Listing::is_expected)
}

/// Whether the keys have waited long enough for what they are for. Other answers don't count.
pub fn is_late(model: &Model) -> bool {
    // The palette searches several lists.
    let Some(key) = awaited(model).or_else(|| list_with_keys(model)) else {
        return is_waiting(model);
    };
    model
        .requests
        .since(key)
        .is_some_and(|since| model.now_ms.saturating_sub(since) >= WAIT_CANCEL_MS)
}

/// The list that has the keys: a picker's, else the view's.
pub fn list_with_keys(model: &Model) -> Option<QueryKey> {
    match (&model.overlay, (model.view.screen().focus)(model)) {
        (Some(Overlay::Picker(_)), _) => Some(QueryKey::Picker),
        (None, Focus::List(key)) => Some(key),
        _ => None,
    }
}
