//! Hours: the weekly opening hours of places, and their hours on single dates.

use bailiwick_admin::results::rules::{HoursList, HoursRecord};
use bailiwick_policy::name::{has_words, search_form};
use bailiwick_rpc::api::{HoursFilter, RowsRequest};

use super::prelude::*;
use crate::cli::invocation::Parsed;
use crate::console::abilities;
use crate::console::effect::Effects;

const ROWS: QueryKey = QueryKey::Data(View::Hours, 0);

const COLUMNS: &[Column] =
    &[text("place", 16, 40, 0), text("day", 10, 10, 0), text("open", 24, 120, 0)];

const CLOSED: &str = "closed";

const PLACE: FormField = FormField::new("Place", "A store, a zone, or org.", Kind::Place);
const DATE: FormField =
    FormField::text("Date", "Such as 24 December. Empty means every week.").flag("--date");
const OPEN_AT: FormField = FormField::text(
    "Open",
    "Such as Mon-Sat 08:00-20:00; Sun 10:00-16:00. On a date: 08:00-12:00. Or: closed.",
);

pub static SCREEN: Screen = Screen {
    title: "Hours",
    keys: &[
        Binding::create(
            "new",
            "n",
            "Set",
            "Set a place's weekly hours, or those of a date",
            create,
        ),
        Binding::change("edit", "e enter", "Edit", "Edit these opening hours", edit)
            .when(has_selection),
        Binding::change("remove", "d delete", "Delete", "Delete these opening hours", remove)
            .when(has_selection),
    ],
    filter: Some("any text in a row"),
    age_query: Some(ROWS),
    queries: |model| {
        let request = RowsRequest::new(model.org.clone(), HoursFilter::All, model.at());
        Ok(vec![Query::read(ROWS, Read::Hours(request), Fresh::OnChange)])
    },
    focus: |model| Focus::Rows(rows(model).len()),
    prose: |model| {
        loaded_hours(model).into_iter().map(|hours| (hours.place, model.theme.text)).collect()
    },
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["store", "hours", "list"])),
    ..BLANK
};

fn loaded_hours(model: &Model) -> Vec<HoursRecord> {
    let Some((_, Response::Hours(reply))) = model.requests.reply(ROWS) else { return Vec::new() };

    HoursList::from(reply.clone()).hours
}

/// The loaded hours that pass the filter.
fn rows(model: &Model) -> Vec<HoursRecord> {
    let filter = search_form(model.filter_text(View::Hours));
    let matches_filter = |hours: &HoursRecord| {
        has_words(&format!("{} {}", cell_texts(model, hours).join(" "), hours.place), &filter)
    };

    loaded_hours(model)
        .into_iter()
        .filter(|hours| filter.is_empty() || matches_filter(hours))
        .collect()
}

fn selected(model: &Model) -> Option<HoursRecord> {
    rows(model).into_iter().nth(model.cursor(View::Hours).at)
}

fn has_selection(model: &Model) -> Result<(), &'static str> {
    selected(model).map(drop).ok_or("no hours selected")
}

/// Opens an empty form. A user who is limited to one place finds that place filled in.
fn create(model: &mut Model, _: &mut Effects) {
    let place = match abilities::own_places(model) {
        [only] if abilities::is_limited(model) => only.to_string(),
        _any => String::new(),
    };

    open_form(model, [&place, "", ""]);
}

fn edit(model: &mut Model, _: &mut Effects) {
    let Some(hours) = selected(model) else { return };

    open_form(model, [&hours.place, hours.date.as_deref().unwrap_or_default(), &hours.describe()]);
}

fn open_form(model: &mut Model, [place, date, open]: [&str; 3]) {
    let note = "Times are each store's own. A store without hours has those of its zone.";
    let lines = [(PLACE, place), (DATE, date), (OPEN_AT, open)];
    let seen = match model.requests.reply(ROWS) {
        Some((_, Response::Hours(reply))) => reply.rows.clone(),
        _loading => Vec::new(),
    };

    Form { seen, ..Form::new("Opening hours", note, &lines, submit) }.open(model);
}

fn submit(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let mut words = command_for("set", form.entry_for(PLACE).required()?);
    words.extend(form.flag(DATE));

    let open = form.entry_for(OPEN_AT).required()?;
    if open.eq_ignore_ascii_case(CLOSED) {
        words.push("--closed".to_owned());
    } else {
        let windows = open.split(';').map(str::trim).filter(|window| !window.is_empty());
        words.extend(windows.map(|window| format!("--open={window}")));
    }

    command_line::ask_in_words(model, words, form)
}

fn remove(model: &mut Model, _: &mut Effects) {
    let Some(HoursRecord { place, date, .. }) = selected(model) else { return };
    let mut words = command_for("remove", place);
    words.extend(date.map(|date| format!("--date={date}")));

    if let Ok(Parsed::Command(command)) = Invocation::parse(words) {
        command_line::ask(model, command, None, None);
    }
}

/// The first words of a `store hours` command.
fn command_for(verb: &str, place: String) -> Vec<String> {
    vec!["store".to_owned(), "hours".to_owned(), verb.to_owned(), place]
}

fn cell_texts(model: &Model, hours: &HoursRecord) -> [String; 3] {
    let place = match hours.place.as_str() {
        "org" => "everywhere".to_owned(),
        place => names::in_text(model, place),
    };

    [place, hours.day().to_owned(), hours.describe()]
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(area, SCREEN.title, "", true);
        let empty = ("No opening hours", "A rule that tests `store is open` needs them.");
        return absent(canvas, inner, &model.load(ROWS), !loaded_hours(model).is_empty(), empty);
    }

    let cursor = model.cursor(View::Hours);
    let note = format!("{} of {}", cursor.at + 1, rows.len());
    let table = Table { note, ..Table::new(SCREEN.title, COLUMNS, true) };
    table.rows(canvas, area, &rows, Some(cursor), |_, hours| {
        Vec::from(cell_texts(model, hours).map(Cell::from)).into()
    });
}
