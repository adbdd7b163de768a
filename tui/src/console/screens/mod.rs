//! The screens, one file for each with its keys, its queries and its drawing. `view` draws the
//! model and does nothing else.

pub mod access_groups;
pub mod allocate;
pub mod answers;
pub mod audit;
pub mod bundles;
pub mod catalogue;
pub mod cluster;
pub mod copy;
pub mod credentials;
pub mod denies;
pub mod directories;
pub mod endpoints;
pub mod exclusions;
pub mod explain;
pub mod followers;
pub mod getting_started;
pub mod home;
pub mod hours;
pub mod import;
pub mod labels;
pub mod limits;
pub mod lint;
pub mod marks;
pub mod matrices;
pub mod orgs;
pub mod pending;
pub mod places;
pub mod proposals;
pub mod records;
pub mod reviews;
pub mod rights;
pub mod rules;
pub mod schedules;
pub mod stores;
pub mod suggest;
pub mod tills;
pub mod tree;
pub mod trials;
mod user_forms;
pub mod users;
pub mod who_can;
pub mod zone_groups;

pub use self::matrices::grants;

/// The imports that most screens need.
mod prelude {
    pub use std::sync::Arc;

    pub use bailiwick_policy::command::Command;
    pub use bailiwick_policy::ids::ObjectId;
    pub use bailiwick_policy::impact::counted;
    pub use bailiwick_policy::name::{has_words, search_form};
    pub use bailiwick_policy::report::list::{Item, List};
    pub use ratatui::layout::{Constraint, Layout, Rect};

    pub use crate::api::CallError;
    pub use crate::cli::answer::{Answer, Request};
    pub use crate::cli::args::Subcommand;
    pub use crate::cli::invocation::Invocation;
    pub(in crate::console) use crate::console::command_line::{
        self, list_words, of_org, quoted, request,
    };
    pub use crate::console::effect::{Read, Response};
    pub use crate::console::keys::Binding;
    pub use crate::console::model::{Model, Tone};
    pub(in crate::console) use crate::console::names;
    pub use crate::console::query::{Fresh, Load, Query, QueryKey, keep_reply};
    pub use crate::console::screen::{BLANK, Focus, Screen, View, go};
    pub use crate::console::screens::allocate::{SUSPEND, status};
    pub use crate::console::screens::records::*;
    pub use crate::console::stage::{Staged, pipeline};
    pub use crate::console::widgets::canvas::{Canvas, TextLine, folded, tone};
    pub use crate::console::widgets::command_form::{Entry as FormEntry, one_of};
    pub use crate::console::widgets::dialog::{Form, Picker};
    pub use crate::console::widgets::figures::{ago, bytes, count, micros, span_of};
    pub use crate::console::widgets::form::field::{Day, FormField, Kind};
    pub use crate::console::widgets::form::fields;
    pub use crate::console::widgets::table::{
        Cell, Column, FieldOf, Row, Table, absent, figure, text,
    };
}

use ratatui::Frame;

use self::prelude::*;
use super::model::SMALLEST;
use super::theme::ascii;
use super::widgets::{dialog, header, key_bar, tabs};
use super::{sign_in, signed_out, tour};

/// Draws a screen, or a part of one.
pub type Draw = fn(&Model, &mut Canvas<'_>, Rect);

/// Draws two panes side by side, with widths in the ratio of `weights`. A narrow terminal shows
/// only the pane that has the focus.
pub fn panes(
    model: &Model,
    canvas: &mut Canvas<'_>,
    area: Rect,
    weights: [u16; 2],
    [draw_left, draw_right]: [Draw; 2],
) {
    if model.is_narrow() {
        let draw_focused = if pane(model) > 0 { draw_right } else { draw_left };
        return draw_focused(model, canvas, area);
    }

    let [left, right] = Layout::horizontal(weights.map(Constraint::Fill)).areas(area);
    draw_left(model, canvas, left);
    let right = canvas.left_border(right);
    draw_right(model, canvas, right);
}

pub fn view(model: &Model, frame: &mut Frame<'_>) {
    let mut canvas = Canvas::new(frame.buffer_mut(), &model.theme);
    draw_all(model, &mut canvas);

    if model.theme.is_ascii {
        convert_to_ascii(&mut canvas);
    }
    if let Some(cursor) = canvas.cursor {
        frame.set_cursor_position(cursor);
    }
}

fn convert_to_ascii(canvas: &mut Canvas<'_>) {
    for cell in &mut canvas.buffer.content {
        if let Some(plain) = ascii(cell.symbol()) {
            cell.set_char(plain);
        }
    }
}

/// Draws the current screen with everything around it and on top of it.
pub fn draw_all(model: &Model, canvas: &mut Canvas<'_>) {
    let area = canvas.buffer.area;
    if area.width < SMALLEST.0 || area.height < SMALLEST.1 {
        return draw_too_small(model, canvas, area);
    }

    let line = Constraint::Length(1);
    let tour_height = Constraint::Length(if model.tour.is_some() { tour::LINES } else { 0 });
    let sections_height = Constraint::Length(u16::from(model.shows_sections()));
    let heights = [line, sections_height, line, Constraint::Min(1), tour_height, line, line];
    let [top, sections, views, body, tour_area, toast, bar] = Layout::vertical(heights).areas(area);

    tour::draw(model, canvas, tour_area);
    header::header(model, canvas, top);
    tabs::sections(model, canvas, sections);
    tabs::views(model, canvas, views);
    draw_body(model, canvas, body);
    key_bar::draw(model, canvas, bar);

    if model.overlay.is_some() {
        // Only the dialog can be clicked.
        canvas.targets.clear();
    }
    dialog::draw(model, canvas, body);
    header::toast(model, canvas, toast);
}

fn draw_too_small(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let text = format!(
        "Terminal too small: {}x{} (minimum {}x{})",
        area.width, area.height, SMALLEST.0, SMALLEST.1
    );
    let hint = if dialog::asks_to_quit(model) {
        "Press ctrl-c again to quit and discard pending changes."
    } else {
        "Enlarge the window, or press ctrl-c to quit."
    };
    canvas.centered(area, &text, model.theme.warn, hint);
}

/// Draws the current screen, unless the user must first sign in or create an organisation.
fn draw_body(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let screen = model.view.screen();
    if model.sign_in.is_required {
        sign_in::draw(model, canvas, area);
    } else if let Some(cause) = signed_out::cause(model) {
        signed_out::draw(model, cause, canvas, area);
    } else if model.no_org && screen.needs_org {
        getting_started::draw(model, canvas, area);
    } else {
        (screen.draw)(model, canvas, area);
    }
}
