//! Who can: everyone who may do something within a place, with where, through what and until when.
//!
//! `chooser` has the lists from which the question is put together, `holders` the loaded rows, and
//! `draw` the layout. `period` replaces the last two if the question is about a period.

mod chooser;
mod draw;
mod holders;
mod period;

use std::path::PathBuf;

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_rpc::api::{
    At, CheckContext, CheckRequest, HoldersReply, HoldersRequest, RevisionAtReply,
    RevisionAtRequest,
};

use self::chooser::{Choice, Chooser, Topic};
use self::holders::{Holders, Line};
use self::period::Period;
use super::explain;
use super::prelude::*;
use crate::cli::access_words;
use crate::cli::args::AsOf;
use crate::cli::args::{self, Asked, Common, SubjectOf};
use crate::console::effect::Effects;

const FIRST_PAGE: QueryKey = QueryKey::Data(View::WhoCan, 0);
const NEXT_PAGE: QueryKey = QueryKey::Data(View::WhoCan, 1);
/// The revision for the chosen date.
const REVISION: QueryKey = QueryKey::Data(View::WhoCan, 2);
/// The distance from the last loaded row at which the next page is requested.
const MARGIN_ROWS: usize = 100;

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct WhoCan {
    access: Option<Access>,
    /// `None` for the whole organisation.
    place: Option<Place>,
    /// `None` for the present.
    date: Option<Date>,
    /// The period that is asked about. A question has a date or a period, never both.
    period: Option<Period>,
    /// `None` for subjects of all kinds.
    kind: Option<SubjectOf>,
    chooser: Option<Chooser>,
    holders: Option<Holders>,
}

/// An action on a resource, as in a check.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Access {
    action: String,
    resource: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Place {
    /// The ID as a check takes it, such as `zone:north`.
    id: String,
    name: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Date {
    /// The value for `--as-of`.
    text: String,
    time: Tick,
}

pub static SCREEN: Screen = Screen {
    title: "Who can",
    keys: KEYS,
    filter: Some("any text in a row"),
    awaits,
    queries,
    respond,
    refresh_derived,
    focus,
    copied: |model| selected(model).map(|line| line.subject.clone()),
    draw: draw::draw,
    command_line,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "Explain",
        "Explain the selected subject's access; in a period, list the changes of the right",
        open_row,
    )
    .when(has_row),
    Binding::new("export", "X", "Export", "Export the whole list as a CSV file", open_save_form)
        .when(has_answer),
    Binding::new(
        "edit-request",
        "e",
        "Access",
        "Choose the sub-module and action, endpoint or scope",
        choose_access,
    ),
    Binding::new("pick-place", "f", "Place", "Choose the place to search in", choose_place),
    Binding::new(
        "pick-date",
        "@",
        "Date",
        "Show who had access on an earlier date, or during a period",
        choose_date,
    ),
    Binding::new(
        "pick-kind",
        "~",
        "Kind",
        "Show only users, applications, stores or tills",
        cycle_kind,
    ),
];

/// Opens the screen for the selected endpoint, scope, request or place. If no access is selected,
/// the screen starts with the chooser for one.
pub fn open(model: &mut Model) {
    let is_already_open = model.view == View::WhoCan;
    let request = explain::question_here(model).filter(|_| !is_already_open);

    // The selected row takes precedence over the request that the screen shows.
    let requested_place = request.as_ref().and_then(place_of_request);
    let place = model.item().and_then(chooser::place_of).or(requested_place);
    let requested_access = request.map(|request| (request.action, request.resource));
    let access = explain::selected_access(model).or(requested_access);
    let has_access = access.is_some();

    if !is_already_open {
        let access = access.map(|(action, resource)| Access { action, resource });
        model.who_can = WhoCan { access, place, ..WhoCan::default() };
        model.filters.remove(&View::WhoCan);
    }

    go(model, View::WhoCan);
    if !has_access && !model.no_org {
        chooser::open(model, Topic::Access);
    }
}

/// Opens the screen for an access, within a place that is given by its ID and its name.
pub fn open_for(
    model: &mut Model,
    action: String,
    resource: String,
    place: Option<(String, String)>,
) {
    let access = Some(Access { action, resource });
    let place = place.map(|(id, name)| Place { id, name });
    model.who_can = WhoCan { access, place, ..WhoCan::default() };

    model.filters.remove(&View::WhoCan);
    go(model, View::WhoCan);
}

fn place_of_request(request: &CheckRequest) -> Option<Place> {
    let id = request.context.place.as_ref()?;
    let (_, code) = id.split_once(':')?;
    Some(Place { id: id.clone(), name: code.to_owned() })
}

/// The check that the selected row stands for.
pub fn selected_request(model: &Model) -> Option<CheckRequest> {
    let line = selected(model)?;
    let access = model.who_can.access.clone()?;

    Some(CheckRequest {
        subject: line.subject.clone(),
        action: access.action,
        resource: access.resource,
        context: CheckContext { place: line.place_to_check(), ..CheckContext::default() },
        at: past_revision(model).map_or(At::Local, |past| At::AtExactly(past.revision)),
        ..CheckRequest::default()
    })
}

/// The request for the first page; none until the question is complete and its date is resolved.
fn request(model: &Model) -> Option<HoldersRequest> {
    let state = &model.who_can;
    let Access { action, resource } = state.access.clone()?;
    let at = match state.date {
        Some(_) => At::AtExactly(past_revision(model)?.revision),
        None => model.at(),
    };
    let place = state.place.as_ref().map(|place| place.id.clone());

    Some(HoldersRequest {
        org: model.org.clone(),
        action,
        resource,
        context: CheckContext { place, ..CheckContext::default() },
        kind: state.kind.map(|kind| kind.word().to_owned()),
        at,
        ..HoldersRequest::default()
    })
}

/// The revision for the chosen date, once it is known.
fn past_revision(model: &Model) -> Option<&RevisionAtReply> {
    let time = model.who_can.date.as_ref()?.time;
    match model.requests.reply(REVISION)? {
        (Read::RevisionAt(asked), Response::RevisionAt(reply)) if asked.time == time => Some(reply),
        _ => None,
    }
}

/// The loaded rows, if they answer the current question.
fn holders(model: &Model) -> Option<&Holders> {
    let request = request(model).filter(|_| model.who_can.period.is_none())?;
    model.who_can.holders.as_ref().filter(|holders| holders.answers(&request))
}

fn selected(model: &Model) -> Option<&Line> {
    if model.who_can.chooser.is_some() {
        return None;
    }
    holders(model)?.line_in_row(model.cursor(View::WhoCan).at)
}

/// The query whose reply is needed next for the current question.
fn pending_query(model: &Model) -> Option<QueryKey> {
    model.who_can.access.as_ref()?;
    if model.who_can.period.is_some() {
        return period::loaded(model).is_none().then_some(period::TENURES);
    }

    if request(model).is_none() {
        return Some(REVISION);
    }
    holders(model).is_none().then_some(FIRST_PAGE)
}

fn awaits(model: &Model) -> Option<QueryKey> {
    match &model.who_can.chooser {
        Some(chooser) => chooser.awaits(model),
        None => pending_query(model).filter(|key| model.requests.error(*key).is_none()),
    }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    if let Some(chooser) = &model.who_can.chooser {
        return Ok(chooser.queries(model));
    }
    if let Some(read) = period::read(model) {
        return Ok(vec![Query::read(period::TENURES, read, Fresh::Once)]);
    }

    let mut queries = Vec::new();
    if let Some(date) = &model.who_can.date {
        let request = RevisionAtRequest { org: model.org.clone(), time: date.time };
        queries.push(Query::read(REVISION, Read::RevisionAt(request), Fresh::Once));
    }

    if let Some(request) = request(model) {
        let fresh = if model.who_can.date.is_some() { Fresh::Once } else { Fresh::OnChange };
        queries.push(Query::read(FIRST_PAGE, Read::Holders(request.clone()), fresh));
        queries.extend(next_page_query(model, request));
    }
    Ok(queries)
}

/// The query for the next page, if there is one and the cursor is near the last loaded row.
fn next_page_query(model: &Model, first_page: HoldersRequest) -> Option<Query> {
    let holders = holders(model)?;
    if model.cursor(View::WhoCan).at + MARGIN_ROWS < holders.shown_count() {
        return None;
    }

    let request = HoldersRequest { cursor: Some(holders.next_cursor()?.to_owned()), ..first_page };
    Some(Query::read(NEXT_PAGE, Read::Holders(request), Fresh::Once))
}

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    match (read, result) {
        (Read::Holders(request), Ok(Response::Holders(reply, hidden_users))) => {
            if request.cursor.is_none() {
                on_first_page(model, request, *reply, hidden_users);
            } else if let Some(holders) = &mut model.who_can.holders {
                holders.append(request, *reply);
            }
        }
        (Read::Tenures(..), Ok(Response::Tenures(reply))) => period::on_reply(model, read, reply),
        (_, result) => keep_reply(model, key, read, result),
    }
}

fn on_first_page(
    model: &mut Model,
    request: &HoldersRequest,
    reply: HoldersReply,
    hidden_users: u64,
) {
    // A new first page discards the later pages, which the user may be reading.
    let cursor = model.cursor(View::WhoCan).at;
    if let Some(holders) = &model.who_can.holders
        && holders.answers(request)
        && holders.should_keep_rows(reply.revision, cursor)
    {
        return;
    }

    model.who_can.holders = Some(Holders::new(request.clone(), reply, hidden_users));
    model.requests.forget(NEXT_PAGE);
}

fn refresh_derived(model: &mut Model) {
    if let Some(choice) = chooser::refresh(model) {
        apply_choice(model, choice);
    }

    // An open chooser uses the filter as its search field.
    if model.who_can.chooser.is_none() {
        discard_outdated_rows(model);
        apply_filter(model);
    }
}

/// Changes one part of the question, and has the answer read again.
fn apply_choice(model: &mut Model, choice: Choice) {
    let state = &mut model.who_can;
    match choice {
        Choice::Access(access) => state.access = Some(access),
        Choice::Place(place) => state.place = place,
        Choice::Date(date) => {
            state.date = date;
            state.period = None;
        }
        Choice::Period(text, range) => {
            state.period = Some(Period::new(text, range));
            state.date = None;
            state.holders = None;
        }
    }

    model.requests.forget(period::TENURES);
    model.requests.forget(FIRST_PAGE);
}

/// Discards the loaded rows if they answer an earlier question.
fn discard_outdated_rows(model: &mut Model) {
    if model.who_can.holders.is_some() && holders(model).is_none() {
        model.who_can.holders = None;
        model.requests.forget(FIRST_PAGE);
    }
}

fn apply_filter(model: &mut Model) {
    let filter = model.filter_text(View::WhoCan).to_owned();

    if let Some(holders) = &mut model.who_can.holders {
        holders.filter(&filter);
    }
    if let Some(period) = &mut model.who_can.period {
        period.filter(&filter);
    }
}

fn focus(model: &Model) -> Focus {
    Focus::Rows(match &model.who_can.chooser {
        Some(chooser) => chooser.entries().len(),
        None if model.who_can.period.is_some() => {
            period::loaded(model).map_or(0, |loaded| loaded.shown.len())
        }
        None => holders(model).map_or(0, Holders::shown_count),
    })
}

fn has_row(model: &Model) -> Result<(), &'static str> {
    // A click on the selected entry of a chooser arrives as this action.
    if selected(model).is_some()
        || period::loaded(model).is_some()
        || model.who_can.chooser.is_some()
    {
        Ok(())
    } else {
        Err("no subject selected")
    }
}

fn has_answer(model: &Model) -> Result<(), &'static str> {
    revision(model).map(drop).ok_or("there is no list to save yet")
}

/// The revision of the loaded list, or the last one of its period.
fn revision(model: &Model) -> Option<Revision> {
    holders(model)
        .map(Holders::revision)
        .or(period::loaded(model).map(|loaded| loaded.report.revision))
}

fn open_row(model: &mut Model, _: &mut Effects) {
    if selected(model).is_some() {
        explain::open(model, View::Explain);
    } else if model.who_can.chooser.is_none() {
        period::open_changes(model);
    }
}

fn choose_access(model: &mut Model, _: &mut Effects) {
    chooser::open(model, Topic::Access);
}

fn choose_place(model: &mut Model, _: &mut Effects) {
    chooser::open(model, Topic::Place);
}

fn choose_date(model: &mut Model, _: &mut Effects) {
    chooser::open(model, Topic::Date);
}

fn cycle_kind(model: &mut Model, _: &mut Effects) {
    model.who_can.kind = match model.who_can.kind {
        None => Some(SubjectOf::User),
        Some(SubjectOf::User) => Some(SubjectOf::Application),
        Some(SubjectOf::Application) => Some(SubjectOf::Store),
        Some(SubjectOf::Store) => Some(SubjectOf::Till),
        Some(SubjectOf::Till) => None,
    };
    model.cursors.remove(&View::WhoCan);
}

fn open_save_form(model: &mut Model, _: &mut Effects) {
    let Some(revision) = revision(model) else { return };
    let place = model.who_can.place.as_ref().and_then(|place| place.id.split_once(':'));
    let prefix = place.map(|(_, code)| format!("{}-", code.replace('/', "-"))).unwrap_or_default();
    let file = format!("who-can-{prefix}r{revision}.csv");

    let note = "The file lists every subject with place, source and end date, whatever the filter.";
    Form::new("Save the list as CSV", note, &[(fields::NEW_FILE, &file)], save).open(model);
}

fn save(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let file = form.text(0);
    if file.is_empty() || file == "-" {
        return Err("enter a file name, such as approvers.csv".to_owned());
    }

    let revision = holders(model).map(Holders::revision);
    let command = invocation(model, revision, Some(file)).ok_or("choose an access first")?;
    command_line::ask(model, command, None, Some(Box::new(form.clone())));
    Ok(())
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let words = invocation(model, None, None)?.words;
    Some([of_org(model.org.as_ref(), &[]), words].concat())
}

/// The `who-can` command for the question. Unless a date is chosen, it reads `revision`.
fn invocation(model: &Model, revision: Option<Revision>, file: Option<&str>) -> Option<Invocation> {
    let state = &model.who_can;
    let Access { action, resource } = state.access.clone()?;
    let place = state.place.as_ref().map(|place| place.id.clone());
    let date = state.date.as_ref().map(|date| date.text.as_str());
    let revision = revision.filter(|_| date.is_none());
    let during = state.period.as_ref().map(Period::flag_value);

    let access = access_words(&action, &resource);
    let mut words = [vec!["who-can".to_owned()], access.clone()].concat();
    words.extend(place.as_ref().map(|place| format!("--place={place}")));
    words.extend(state.kind.map(|kind| format!("--kind={}", kind.word())));
    words.extend(date.map(|date| format!("--as-of={date}")));
    words.extend(during.as_ref().map(|during| format!("--during={during}")));
    words.extend(revision.map(|revision| format!("--at=at_exactly={revision}")));
    words.extend(file.map(|file| format!("--out={file}")));

    let asked = Asked { words: access, place, time: None };
    let out = file.map(PathBuf::from);
    let args = args::WhoCan { asked, kind: state.kind, during, limit: None, csv: false, out };
    let common = Common {
        as_of: date.and_then(|date| AsOf::parse(date).ok()),
        at: revision.map(At::AtExactly),
        ..Common::default()
    };
    Some(Invocation { words, ..Invocation::new(Subcommand::WhoCan(args), common) })
}
