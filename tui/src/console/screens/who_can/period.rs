//! Who could: everyone who was permitted at any time in a period, and who granted it.

use std::ops::Range;

use bailiwick_admin::results::tenures::{TenureChange, TenureReport, TenureRow};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::holders::NamedPlace;
use bailiwick_rpc::api::{At, HoldersRequest};
use bailiwick_rpc::call::TenuresReply;

use super::chooser::{SECOND_MS, date_of};
use super::draw::{conditions_column, describe_obligations, place_name};
use crate::console::screens::prelude::*;
use crate::console::screens::records::styled::padded;
use crate::time::moment;

pub(super) const TENURES: QueryKey = QueryKey::Data(View::WhoCan, 7);
/// No further page is loaded once there are this many rows. A saved file has all of them.
const ROWS_MAX: usize = 20_000;
const MINUTE_MS: u64 = 60 * SECOND_MS;

#[derive(Clone, Debug)]
pub(super) struct Period {
    pub text: String,
    range: Range<Tick>,
    loaded: Option<Loaded>,
}

#[derive(Clone, Debug)]
pub(super) struct Loaded {
    read: Read,
    pub report: TenureReport,
    /// The filter that `shown` was computed for.
    filter: Option<String>,
    /// The indices of the rows that match the filter.
    pub shown: Vec<usize>,
}

impl Period {
    pub fn new(text: String, range: Range<Tick>) -> Self {
        Self { text, range, loaded: None }
    }

    /// The value for `--during`.
    pub fn flag_value(&self) -> String {
        format!("{}..{}", moment(self.range.start), moment(self.rounded_end()))
    }

    /// The end of the period, rounded up to a whole second.
    fn rounded_end(&self) -> Tick {
        Tick(self.range.end.0.next_multiple_of(SECOND_MS))
    }

    /// Shows only the rows that match the search `text`.
    pub fn filter(&mut self, text: &str) {
        let Some(loaded) = &mut self.loaded else { return };
        if loaded.filter.as_deref() == Some(text) {
            return;
        }

        let words = search_form(text);
        let rows = loaded.report.rows.iter().enumerate();
        loaded.shown =
            rows.filter(|(_, row)| matches_filter(row, &words)).map(|(index, _)| index).collect();
        loaded.filter = Some(text.to_owned());
    }
}

/// Whether a row contains every word of a case-folded filter.
fn matches_filter(row: &TenureRow, words: &str) -> bool {
    let author = row.granted.as_ref().map_or("", TenureChange::author);
    let text =
        [&row.subject, &row.name, &row.place, &row.place_name, &row.source(), author].join(" ");

    has_words(&text, words)
}

/// The read that answers the current question, if that is about a period.
pub(super) fn read(model: &Model) -> Option<Read> {
    let range = model.who_can.period.as_ref()?.range.clone();
    Some(Read::Tenures(HoldersRequest { at: At::Local, ..super::request(model)? }, range, ROWS_MAX))
}

/// The rows, if they answer the current question.
pub(super) fn loaded(model: &Model) -> Option<&Loaded> {
    let loaded = model.who_can.period.as_ref()?.loaded.as_ref()?;
    (loaded.read == read(model)?).then_some(loaded)
}

pub(super) fn on_reply(model: &mut Model, read: &Read, reply: TenuresReply) {
    if let Some(period) = &mut model.who_can.period {
        let report = TenureReport::new(period.range.clone(), reply);
        period.loaded =
            Some(Loaded { read: read.clone(), report, filter: None, shown: Vec::new() });
    }
}

/// Opens the audit log at the changes that gave or took the right, up to the period's end.
pub(super) fn open_changes(model: &mut Model) {
    let Some(access) = &model.who_can.access else { return };
    let Some(period) = &model.who_can.period else { return };

    let until = moment(period.rounded_end());
    let filter = format!("right:\"{} {}\" until:{until}", access.action, access.resource);
    show_filtered(model, View::Audit, &filter);
}

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, loaded: &Loaded) {
    let rows = &loaded.report.rows;
    let title = table_title(&loaded.report);
    if loaded.shown.is_empty() {
        let inner = canvas.titled(area, &title, "", true);
        let is_filtered = !rows.is_empty();
        return absent(canvas, inner, &Load::Ready, is_filtered, ("Nobody could do this here", ""));
    }

    let [list, below] = Layout::vertical([Constraint::Min(1), Constraint::Length(2)]).areas(area);
    let cursor = model.cursor(View::WhoCan);
    let columns = columns(rows);
    Table::new(&title, &columns, true).rows(
        canvas,
        list,
        &loaded.shown,
        Some(cursor),
        |_, index| rows.get(*index).map(|row| cells(model, row)).unwrap_or_default(),
    );

    if let Some(selected) = loaded.shown.get(cursor.at).and_then(|index| rows.get(*index)) {
        let below = padded(below, 2);
        let details = [(describe_tenure(selected), model.theme.dim)];
        canvas.lines(below, &folded(details, below.width.into()));
    }
}

fn table_title(report: &TenureReport) -> String {
    let subjects = report.rows.chunk_by(|a, b| a.subject == b.subject).count();
    let subjects = counted(subjects as u64, "subject");

    if report.more { format!("More than {subjects}: save the list to get all") } else { subjects }
}

fn columns(rows: &[TenureRow]) -> [Column; 8] {
    let has_conditions = rows.iter().any(|row| !row.obligations.is_empty());
    [
        text("name", 12, 26, 0),
        text("place", 12, 32, 0),
        conditions_column(has_conditions),
        text("from", 10, 10, u8::from(has_conditions)),
        text("until", 10, 10, 0),
        text("granted by", 12, 22, 2),
        text("through", 16, 56, 3),
        text("subject", 12, 26, 4),
    ]
}

fn cells(model: &Model, row: &TenureRow) -> Row {
    let theme = &model.theme;
    let date_cell = |time: Option<Tick>, fallback| {
        time.map_or(Cell::new(fallback, theme.dim), |time| date_of(time).into())
    };

    vec![
        Cell::new(row.name.as_str(), theme.title),
        place_name(&NamedPlace { id: row.place.clone(), name: row.place_name.clone() }).into(),
        describe_obligations(&row.obligations).map_or(Cell::new("·", theme.dim), Cell::from),
        date_cell(row.granted.as_ref().map(|grant| grant.time.0), "earlier"),
        date_cell(row.ended.as_ref().map(last_held), "the end"),
        row.granted.as_ref().map_or(Cell::new("·", theme.dim), |grant| grant.author().into()),
        Cell::new(row.source(), theme.good),
        Cell::new(row.subject.as_str(), theme.dim),
    ]
    .into()
}

/// Describes the source of a tenure, and the changes that began and ended it.
fn describe_tenure(row: &TenureRow) -> String {
    let mut parts = vec![row.source()];
    parts.extend(row.granted.as_ref().map(|change| describe_change("granted", change)));
    parts.extend(row.ended.as_ref().map(|change| describe_change("ended", change)));
    parts.join(" · ")
}

fn describe_change(verb: &str, change: &TenureChange) -> String {
    let time = styled::date_and_time(change.time.0);
    format!("{verb} by {} in r{}, {time}", change.author(), change.revision)
}

/// A time on the last day of a tenure. The cluster records an expiry just after it is due, so one
/// at midnight is recorded in the first minute of the next day.
fn last_held(ended: &TenureChange) -> Tick {
    let recorded = ended.time.0;
    if !ended.time_limit {
        return recorded;
    }

    let start_of_minute = recorded.0 / MINUTE_MS * MINUTE_MS;
    Tick(start_of_minute.saturating_sub(1))
}
