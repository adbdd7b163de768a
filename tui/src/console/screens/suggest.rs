//! The smallest access group that permits the recorded calls of a group, some stores or an
//! application, beside the group that they have now.

mod draw;

use bailiwick_admin::results::suggest::{derived_description, suggested_name};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::name::Name;
use bailiwick_policy::report::calls::CallerSelection;
use bailiwick_rpc::api::{UsageSuggestReply, UsageSuggestRequest};

use super::marks;
use super::prelude::*;
use crate::console::abilities::may_open;
use crate::console::effect::Effects;
use crate::sentence::{self, Names};
use crate::time::parse_past;

const SUGGESTION: QueryKey = QueryKey::Data(View::Suggest, 0);
const SINCE: FormField =
    FormField::text("Since", "An age (7d, 3mo) or a day (2026-05-01, last monday).");

/// What the screen asks for.
#[derive(Clone, Debug, Default)]
pub struct Suggest {
    /// Whose calls count, and their name. `None` until the screen is opened from a record.
    source: Option<(CallerSelection, String)>,
    /// The view that opened the screen.
    origin: View,
    /// The start of the period, also as it was typed. `None` for the default.
    since: Option<(Tick, String)>,
    is_by_cell: bool,
}

/// Opens the suggestion for the marked stores, or else for the selected record.
pub const OPEN: Binding = Binding::new(
    "suggest",
    "H",
    "Suggest",
    "Suggest the smallest group for the recorded usage",
    open,
)
.when(|model| marks::in_reach(model).and_then(|()| has_source(model)))
.offered_if(|model| may_open(model, View::Suggest));

pub static SCREEN: Screen = Screen {
    title: "Suggestion",
    parent: |model| Some(model.suggest.origin),
    keys: &[
        Binding::create(
            "create-suggested",
            "enter",
            "Create",
            "Name the suggested group, and stage its creation",
            ask_for_name,
        )
        .when(has_grants),
        Binding::new(
            "toggle-variant",
            "~",
            "Cell/endpoint",
            "Grant whole cells, or only the called endpoints",
            |model, _| model.suggest.is_by_cell = !model.suggest.is_by_cell,
        )
        .rowless(),
        Binding::new("period", "@", "Period", "Choose the period of the calls", ask_for_period)
            .rowless(),
    ],
    age_query: Some(SUGGESTION),
    awaits: |model| (request(model).is_some() && response(model).is_none()).then_some(SUGGESTION),
    queries,
    focus: |model| Focus::Rows(reply(model).map_or(0, draw::row_count)),
    draw: draw::draw,
    command_line,
    ..BLANK
};

fn has_source(model: &Model) -> Result<(), &'static str> {
    marks::chosen(model).next().map(drop).ok_or("no row selected")
}

fn open(model: &mut Model, _: &mut Effects) {
    let chosen = Vec::from_iter(marks::chosen(model));
    let mut callers = CallerSelection::default();
    for item in &chosen {
        match item {
            Item::Group { group, .. } => callers.group = Some(group.id.to_string()),
            Item::Store { store, .. } => callers.stores.push(store.code.clone()),
            Item::Application { application, .. } => {
                callers.applications.push(application.id.clone());
            }
            _ => return,
        }
    }
    let name = match chosen.as_slice() {
        [only] => name_of(only),
        stores => counted(stores.len() as u64, "store"),
    };

    model.suggest.source = Some((callers, name));
    model.suggest.origin = model.view;
    model.suggest.is_by_cell = false;
    model.requests.forget(SUGGESTION);
    model.requests.replies.remove(&SUGGESTION);
    model.cursors.remove(&View::Suggest);
    go(model, View::Suggest);
}

fn request(model: &Model) -> Option<UsageSuggestRequest> {
    let Suggest { source, since, is_by_cell, .. } = &model.suggest;
    let (callers, _) = source.as_ref()?;

    Some(UsageSuggestRequest {
        org: model.org.clone(),
        callers: callers.clone(),
        since: since.as_ref().map(|(since, _)| *since),
        narrow: !is_by_cell,
        at: model.at(),
    })
}

/// Every node is asked, and the group must not change while it is being reviewed, so it is read
/// only once.
fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let query = |request| Query::read(SUGGESTION, Read::Suggest(request), Fresh::Once);
    Ok(Vec::from_iter(request(model).map(query)))
}

/// The response, unless it is for another period or granularity.
fn response(model: &Model) -> Option<&Response> {
    let (Read::Suggest(asked), response) = model.requests.reply(SUGGESTION)? else { return None };

    let Suggest { since, is_by_cell, .. } = &model.suggest;
    let is_current =
        asked.narrow != *is_by_cell && asked.since == since.as_ref().map(|(since, _)| *since);
    is_current.then_some(response)
}

fn reply(model: &Model) -> Option<&UsageSuggestReply> {
    if let Response::Suggest(reply) = response(model)? { Some(reply) } else { None }
}

fn has_grants(model: &Model) -> Result<(), &'static str> {
    let reply = reply(model).ok_or("there is no suggestion")?;
    if reply.suggestion.grants.is_empty() { Err("no call needs a grant") } else { Ok(()) }
}

fn ask_for_period(model: &mut Model, _: &mut Effects) {
    let typed = model.suggest.since.as_ref().map_or("30d", |(_, typed)| typed).to_owned();
    Form::new("Period of the calls", "", &[(SINCE, &typed)], set_period).reopen(model);
}

fn set_period(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let typed = form.text(0);
    model.suggest.since = if typed.is_empty() {
        None
    } else {
        Some((parse_past(typed)?.in_utc(Tick(model.wall_ms))?, typed.to_owned()))
    };
    Ok(())
}

fn ask_for_name(model: &mut Model, _: &mut Effects) {
    let Some(reply) = reply(model).cloned() else { return };
    let name = suggested_name(&reply);
    let note = if reply.stores > 0 {
        "Nobody gets the group yet. Next, try it at some stores: press 2, mark them, and press o."
    } else {
        "Nobody gets the group yet. Next, edit the application: the preview says what is in use."
    };

    let submit = move |model: &mut Model, form: &Form, _: &mut Effects| stage(model, form, &reply);
    Form::new("Create the suggested group", note, &[(fields::NAME, &name)], submit).open(model);
}

fn stage(model: &mut Model, form: &Form, reply: &UsageSuggestReply) -> Result<(), String> {
    let command = Command::CreateGroup {
        org: model.org.clone().ok_or("no organisation is selected")?,
        name: form.entry_for(fields::NAME).parse_required(str::parse::<Name>)?,
        description: derived_description(reply).into(),
        grants: reply.suggestion.grants.clone(),
    };

    // An edit that was refused, as for a name that is taken, is replaced by its correction.
    pipeline::remove_corrected(model, form);
    let title = sentence::describe(&command, &Names::new(), Tick(model.wall_ms));
    for id in pipeline::stage(model, [Staged::new(title, command)]) {
        model.forms.insert(id, Box::new(form.clone()));
    }
    Ok(())
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let Suggest { source, since, is_by_cell, .. } = &model.suggest;
    let (callers, _) = source.as_ref()?;

    let mut words = of_org(model.org.as_ref(), &["access-group", "suggest"]);
    words.extend(callers.stores.iter().map(ToString::to_string));
    words.extend(callers.group.iter().map(|group| format!("--group={group}")));
    words.extend(callers.applications.iter().map(|id| format!("--application={id}")));
    words.extend(since.iter().map(|(_, typed)| format!("--since={typed}")));
    words.extend((!is_by_cell).then(|| "--narrow".to_owned()));
    Some(words)
}
