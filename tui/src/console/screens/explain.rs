//! Explain: the decision on one request, the facts that led to it, and for a denial the changes
//! that would permit it. A past decision is explained at its own revision, with the change that
//! caused it and what has changed since.

mod draw;
mod limit;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::explain::Remedy;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::{
    At, CheckContext, CheckRequest, DecisionHistoryReply, DecisionHistoryRequest, Denial,
    ExplainReply, GetReply, RevisionAtRequest, WhoCanRequest, encode_command,
};

use super::matrices::{Earlier, parse_earlier};
use super::prelude::*;
use super::{denies, who_can};
use crate::cli::access_words;
use crate::console::effect::Effects;
use crate::console::lookup::{self, Name};
use crate::console::navigation::step;

/// The current decision, with its suggested fixes.
const ANSWER: QueryKey = QueryKey::Data(View::Explain, 0);
/// The number of subjects that have the access.
const OTHERS: QueryKey = QueryKey::Data(View::Explain, 1);
/// The decision at a past revision.
const PAST: QueryKey = QueryKey::Data(View::Explain, 2);
/// What has changed since that revision.
const HISTORY_SINCE: QueryKey = QueryKey::Data(View::Explain, 3);

const ACTIONS: fields::Choices = &[
    ("GET", "a path"),
    ("POST", "a path"),
    ("PUT", "a path"),
    ("PATCH", "a path"),
    ("DELETE", "a path"),
    ("view", "a module"),
    ("create", "a module"),
    ("edit", "a module"),
    ("delete", "a module"),
    ("approve", "a module"),
    ("use", "a scope"),
];

const ACTION: FormField =
    FormField::new("Action", "An HTTP method, or an action.", Kind::Action(ACTIONS));
const RESOURCE: FormField = FormField::new(
    "Path or module",
    "A path such as /v2/customers/42, or module:MODULE/SUB-MODULE.",
    Kind::Resource,
);

const WHEN: FormField = FormField::text("When", "");

/// The revision at the time that the user entered.
const REVISION: QueryKey = QueryKey::Data(View::Explain, 11);

/// The user of a new request, whose only store becomes its place.
const USER: QueryKey = QueryKey::Data(View::Explain, 10);

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Explain {
    /// The request. If it is about the past, `at` names the revision.
    question: CheckRequest,
    /// The recorded denial that the request comes from.
    denial: Option<Denial>,
    /// The time that the user asked about. `question.at` is set once its revision is known.
    time: Option<Tick>,
    /// Whether the answer assumes that all staged edits are applied.
    assumes_pending: bool,
    /// Whether the request waits for its user's store.
    needs_store: bool,
}

impl Explain {
    #[cfg(test)]
    pub fn question(&self) -> &CheckRequest {
        &self.question
    }

    /// Whether the request is complete, so that it is sent.
    fn is_complete(&self) -> bool {
        let CheckRequest { subject, action, resource, .. } = &self.question;
        [subject, action, resource].iter().all(|text| !text.is_empty())
    }

    /// The time whose revision is still to be looked up.
    fn unresolved_time(&self) -> Option<Tick> {
        self.time.filter(|_| !matches!(self.question.at, At::AtExactly(_)))
    }

    /// The past revision to explain. Pending changes apply only to the present.
    fn past_revision(&self) -> Option<Revision> {
        match self.question.at {
            At::AtExactly(revision) if !self.assumes_pending => Some(revision),
            _ => None,
        }
    }
}

pub static SCREEN: Screen = Screen {
    title: "Explain",
    keys: KEYS,
    queries,
    respond,
    awaits,
    focus: |model| Focus::RowsOverText(remedies(model).len()),
    open,
    prose: limit::prose,
    draw: draw::draw,
    command_line,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "",
        "Preview the selected fix, try an amount, or enter a request",
        fix_or_edit,
    ),
    Binding::new(
        "try-amount",
        "ctrl-a",
        "Try amount",
        "Compare an amount with the limits, and list who could approve it",
        limit::ask_amount,
    )
    .when(limit::has_amount),
    Binding::change(
        "stage-fix",
        "a",
        "Fix",
        "Stage and preview the selected suggested fix",
        stage_fix,
    )
    .when(has_fix),
    Binding::new(
        "as-if",
        "P",
        "What if",
        "Toggle evaluation with pending changes applied",
        toggle_pending_changes,
    )
    .when(has_pending_changes),
    Binding::new(
        "edit-request",
        "e",
        "Edit",
        "Edit the request's subject, action and resource",
        edit,
    )
    .rowless(),
    Binding::new("pick-date", "@", "Date", "Explain the decision at an earlier time", pick_date)
        .rowless()
        .when(|model| model.explain.is_complete().then_some(()).ok_or("enter a request first")),
    Binding::new("pick-place", "f", "Place", "Choose the place of the request", pick_place)
        .rowless()
        .when(takes_place),
    Binding::new("clear-place", "d", "No place", "Check the request without a place", clear_place)
        .rowless()
        .when(has_place),
];

/// The current decision on the open request; none until it has arrived.
pub fn reply(model: &Model) -> Option<&ExplainReply> {
    let (Read::Explain(asked), Response::Explain(reply)) = model.requests.reply(ANSWER)? else {
        return None;
    };
    // After a change the request is sent again for a later state. Its old answer stays until then.
    (CheckRequest { at: asked.at.clone(), ..request(model) } == *asked).then_some(reply)
}

/// The request that the current screen shows or has selected.
pub fn question_here(model: &Model) -> Option<CheckRequest> {
    match model.view {
        View::Denies => denies::current(model).cloned().map(|row| CheckRequest {
            subject: row.subject,
            action: row.method,
            resource: row.path,
            context: CheckContext { place: row.place, ..CheckContext::default() },
            at: row.revision.map_or(At::Local, At::AtExactly),
            ..CheckRequest::default()
        }),
        View::WhoCan => who_can::selected_request(model),
        View::Explain if model.explain.is_complete() => Some(model.explain.question.clone()),
        _ => None,
    }
}

/// The action and the resource of the selected endpoint, scope or sub-module.
pub fn selected_access(model: &Model) -> Option<(String, String)> {
    model.item().and_then(access_of).or_else(|| super::matrices::selected_access(model))
}

pub fn access_of(item: &Item) -> Option<(String, String)> {
    match item {
        Item::Endpoint { endpoint } => {
            Some((endpoint.method.to_string(), endpoint.template.to_string()))
        }
        Item::Scope { scope, .. } => Some(("use".to_owned(), format!("scope:{scope}"))),
        Item::Module { module } => Some(("view".to_owned(), format!("module:{}", module.id))),
        _ => None,
    }
}

/// Describes an action on a resource, as in `POST /v2/customers` or `approve Member Care/Goodwill`.
pub fn describe_access(action: &str, resource: &str) -> String {
    if let Ok(Some(ActionResource { entity, action, properties, .. })) =
        ActionResource::parse(resource)
    {
        let given =
            properties.iter().map(|(property, value)| format!(", {} {value}", property.name));
        return format!("{action} {entity}{}", String::from_iter(given));
    }

    match resource.split_once(':') {
        Some(("module", module)) if action == "approval" => format!("approve {module}"),
        Some(("module" | "endpoint", id)) => format!("{action} {id}"),
        Some((kind @ ("scope" | "entity"), id)) => format!("{action} {kind} {id}"),
        _ => format!("{action} {resource}"),
    }
}

/// Opens Explain for the selected object or request.
pub fn open(model: &mut Model, _: View) {
    let came_from = model.view;
    let mut question = question_here(model).unwrap_or_else(|| model.explain.question.clone());
    let mut denial = match came_from {
        View::Denies => denies::current(model).cloned(),
        View::WhoCan => None,
        _ => model.explain.denial.clone(),
    };

    // A selected subject or access replaces that part of the request, and resets the context.
    let subject = model.item().and_then(subject);
    let access = selected_access(model);
    let is_new = subject.is_some() || access.is_some();
    if is_new {
        let (action, resource) = access.unwrap_or((question.action, question.resource));
        let subject = subject.unwrap_or(question.subject);
        question = CheckRequest { subject, action, resource, ..CheckRequest::default() };
        denial = None;
    }

    let time = model.explain.time.filter(|_| question == model.explain.question);
    set_request(model, question);
    model.explain.time = time.filter(|_| denial.is_none());
    model.explain.denial = denial;
    model.explain.needs_store = is_new;
    go(model, View::Explain);

    // A user who sees no organisation is shown whom to ask instead.
    if !model.no_org && (!model.explain.is_complete() || came_from == View::Endpoints) {
        open_form(model);
    }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    if !model.explain.is_complete() {
        return Ok(Vec::new());
    }
    if let Some(user) = user_without_store(model) {
        return Ok(vec![Query::read(USER, Read::Get(user, model.at()), Fresh::Once)]);
    }

    if let Some(time) = model.explain.unresolved_time() {
        let read = Read::RevisionAt(RevisionAtRequest { org: model.org.clone(), time });
        return Ok(vec![Query::read(REVISION, read, Fresh::Once)]);
    }

    let request = request(model);
    let others = WhoCanRequest {
        org: model.org.clone(),
        action: request.action.clone(),
        resource: request.resource.clone(),
        max: 1,
        at: model.at(),
        ..WhoCanRequest::default()
    };
    let mut queries = vec![
        Query::read(ANSWER, Read::Explain(request), Fresh::Once),
        Query::read(OTHERS, Read::WhoCan(others), Fresh::Once),
    ];

    if let Some(revision) = model.explain.past_revision() {
        let history = Read::DecisionHistory(history_request(model, revision));
        queries.push(Query::read(PAST, Read::Explain(past_request(model, revision)), Fresh::Once));
        queries.push(Query::read(HISTORY_SINCE, history, Fresh::Once));
    }
    queries.extend(limit::queries(model));
    Ok(queries)
}

/// The user whose store must be read before the request is sent.
fn user_without_store(model: &Model) -> Option<ObjectId> {
    let Explain { question, needs_store, .. } = &model.explain;
    let user = question.subject.strip_prefix("user:")?.parse().ok()?;

    (*needs_store && question.context.place.is_none())
        .then_some(ObjectId::User(model.org.clone()?, user))
}

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    match key {
        USER => on_user(model, read, result),
        REVISION => on_revision(model, result),
        _ => keep_reply(model, key, read, result),
    }
}

fn on_revision(model: &mut Model, result: Result<Response, CallError>) {
    match result {
        Ok(Response::RevisionAt(reply)) => {
            model.explain.question.at = At::AtExactly(reply.revision)
        }
        Ok(_) => {}
        Err(error) => {
            model.explain.time = None;
            model.notify(Tone::Bad, format!("showing the current decision: {error}"));
        }
    }
}

/// If the request's user works at exactly one store, that store becomes the place.
fn on_user(model: &mut Model, read: &Read, result: Result<Response, CallError>) {
    let is_awaited =
        matches!(read, Read::Get(id, _) if user_without_store(model).as_ref() == Some(id));
    if !is_awaited {
        return;
    }

    model.explain.needs_store = false;
    if let Ok(Response::Get(GetReply { item: Item::User { user }, .. })) = result
        && let [store @ Place::Store(_)] = user.more().places.as_slice()
    {
        model.explain.question.context.place = Some(store.to_string());
    }
}

fn awaits(model: &Model) -> Option<QueryKey> {
    if !model.explain.is_complete() {
        return None;
    }
    if user_without_store(model).is_some() {
        return Some(USER);
    }
    if model.explain.unresolved_time().is_some() {
        return Some(REVISION);
    }
    if reply(model).is_none() {
        return Some(ANSWER);
    }
    if is_loading_past(model) {
        return Some(PAST);
    }
    limit::awaited(model)
}

fn is_loading_past(model: &Model) -> bool {
    model.explain.past_revision().is_some()
        && past_reply(model).is_none()
        && model.requests.error(PAST).is_none()
}

/// The open request at the current revision, with the edits that it assumes.
fn request(model: &Model) -> CheckRequest {
    let edits = if model.explain.assumes_pending { model.stage.edits.as_slice() } else { &[] };
    let staged = edits.iter().filter(|staged| !staged.phase.is_under_way());
    CheckRequest {
        org: model.org.as_ref().map(ToString::to_string),
        at: model.at(),
        given: staged.filter_map(|staged| encode_command(&staged.command).ok()).collect(),
        ..model.explain.question.clone()
    }
}

fn past_request(model: &Model, revision: Revision) -> CheckRequest {
    CheckRequest { at: At::AtExactly(revision), ..request(model) }
}

fn history_request(model: &Model, since: Revision) -> DecisionHistoryRequest {
    let CheckRequest { subject, action, resource, context, at, .. } = request(model);
    DecisionHistoryRequest { org: model.org.clone(), subject, action, resource, context, since, at }
}

fn past_reply(model: &Model) -> Option<&ExplainReply> {
    let wanted = past_request(model, model.explain.past_revision()?);
    match model.requests.reply(PAST)? {
        (Read::Explain(asked), Response::Explain(reply)) if *asked == wanted => Some(reply),
        _ => None,
    }
}

fn history(model: &Model) -> Option<&DecisionHistoryReply> {
    let wanted = history_request(model, model.explain.past_revision()?);
    match model.requests.reply(HISTORY_SINCE)? {
        (Read::DecisionHistory(asked), Response::DecisionHistory(reply)) if *asked == wanted => {
            Some(reply)
        }
        _ => None,
    }
}

fn remedies(model: &Model) -> &[Remedy] {
    // A fix for the request without its values would grant far more than the failed test withheld.
    if limit::failure(model).is_some() || !limit::open_conditions(model).is_empty() {
        return &[];
    }

    let explanation = reply(model).and_then(|reply| reply.explanation.as_ref());
    explanation.map_or(&[][..], |explanation| &explanation.remedies)
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let explain = &model.explain;
    if !explain.is_complete() {
        return None;
    }

    let CheckRequest { subject, action, resource, context, .. } = &explain.question;
    let mut words = of_org(model.org.as_ref(), &["explain", subject]);
    words.extend(access_words(action, resource));
    words.extend(context.place.as_ref().map(|place| format!("--place={place}")));
    words.extend(explain.past_revision().map(|revision| format!("--at=at_exactly={revision}")));

    if explain.assumes_pending {
        for staged in &model.stage.edits {
            words.extend(["--if".to_owned(), quoted(staged.words()?)]);
        }
    }
    Some(words)
}

fn has_fix(model: &Model) -> Result<(), &'static str> {
    if remedies(model).is_empty() { Err("no suggested fix") } else { Ok(()) }
}

fn has_pending_changes(model: &Model) -> Result<(), &'static str> {
    if model.explain.assumes_pending || !model.stage.edits.is_empty() {
        Ok(())
    } else {
        Err("no pending changes")
    }
}

fn takes_place(model: &Model) -> Result<(), &'static str> {
    match Subject::parse(&model.explain.question.subject) {
        Ok(Subject::User(_) | Subject::Application(_)) => Ok(()),
        _ => Err("only the request of a user or an application has a place"),
    }
}

fn has_place(model: &Model) -> Result<(), &'static str> {
    model.explain.question.context.place.as_ref().map(|_| ()).ok_or("the request has no place")
}

fn toggle_pending_changes(model: &mut Model, _: &mut Effects) {
    model.explain.assumes_pending = !model.explain.assumes_pending;
}

fn fix_or_edit(model: &mut Model, effects: &mut Effects) {
    if has_fix(model).is_ok() && !model.read_only {
        stage_fix(model, effects);
    } else if limit::has_amount(model).is_ok() {
        limit::ask_amount(model, effects);
    } else {
        open_form(model);
    }
}

/// Stages the selected fix. If it is not on the screen, scrolls to it instead.
fn stage_fix(model: &mut Model, _: &mut Effects) {
    // A step of zero rows only scrolls the selected fix into view.
    let cursor_before = model.cursor(View::Explain);
    step(model, 0);
    if model.cursor(View::Explain) != cursor_before {
        return model.notify(Tone::Plain, "press the key again to stage the selected fix");
    }

    let Some(remedy) = remedies(model).get(model.cursor(View::Explain).at).cloned() else { return };
    let edits =
        remedy.commands.into_iter().map(|command| Staged::new(remedy.text.clone(), command));
    pipeline::stage(model, edits);
}

fn pick_date(model: &mut Model, _: &mut Effects) {
    let note = "Enter a time (yesterday 14:02, in UTC unless you add a zone), an age (2h) or a \
        revision (r42). Leave the line empty for the present.";
    Form::new("Explain an earlier decision", note, &[(WHEN, "")], set_date).reopen(model);
}

fn set_date(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let text = form.text(0);
    let earlier = if text.is_empty() { None } else { Some(parse_earlier(model, text)?) };
    let (at, time) = match earlier {
        Some(Earlier::Revision(revision)) => (At::AtExactly(revision), None),
        Some(Earlier::Time(time)) => (At::Local, Some(time)),
        None => (At::Local, None),
    };

    set_request(model, CheckRequest { at, ..model.explain.question.clone() });
    model.explain.time = time;
    model.explain.assumes_pending = false;
    // An error about another time no longer applies.
    model.toast = None;
    Ok(())
}

fn pick_place(model: &mut Model, _: &mut Effects) {
    let lists = [View::Allocate, View::Zones, View::Concepts];
    Picker::open(model, "Where is the request made?", &lists, |model, place| {
        set_place(model, id(place).map(|id| id.to_string()));
    });
}

fn clear_place(model: &mut Model, _: &mut Effects) {
    set_place(model, None);
}

fn set_place(model: &mut Model, place: Option<String>) {
    let context = CheckContext { place, ..CheckContext::default() };
    set_request(model, CheckRequest { context, at: At::Local, ..model.explain.question.clone() });
}

fn edit(model: &mut Model, _: &mut Effects) {
    open_form(model);
}

fn open_form(model: &mut Model) {
    let CheckRequest { subject, action, resource, .. } = model.explain.question.clone();
    let fields = [(fields::SUBJECT, &*subject), (ACTION, &*action), (RESOURCE, &*resource)];
    let note = "Enter who wants to do what. For example, till:north-7/t1 may want to POST \
        /v2/customers, or user:bob to view Member Care/Customer PII, or to issue refund.";
    Form::new("Explain a request", note, &fields, submit).open(model);
}

fn submit(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    if form.text(0).is_empty() {
        return Err("a subject is required, such as a user or `till:north-7/t1`".to_owned());
    }
    parse_access(form)?;

    lookup::submit(model, form, Name::Subject(form.text(0).to_owned()), submit_with_subject);
    Ok(())
}

/// Converts the form's action and resource to those of a request. The resource may be a path, a
/// module, an entity of a rule, or a typed `kind:id`.
fn parse_access(form: &Form) -> Result<(String, String), String> {
    let action = form.text(1);
    let resource = form.text(2);

    // An action may be spelt as in its rule.
    let (action, resource) = match action.split_once('/') {
        Some((entity, action)) if resource.is_empty() => (action, entity),
        _ => (action, resource),
    };
    if action.is_empty() || resource.is_empty() {
        let example = "such as `GET` and `/v2/customers/42`";
        return Err(format!("an action and a resource are required, {example}"));
    }

    Ok(if resource.starts_with('/') {
        (action.to_uppercase(), resource.to_owned())
    } else if !resource.contains(':') && action.parse::<Action>().is_ok() {
        (action.to_owned(), format!("module:{resource}"))
    } else if !resource.contains([':', '/']) {
        ("use".to_owned(), ActionResource::new(resource, action).to_string())
    } else {
        (action.to_owned(), resource.to_owned())
    })
}

/// Submits the form once the lookup has resolved its subject.
fn submit_with_subject(model: &mut Model, form: &Form, subject: String) -> Result<(), String> {
    let (action, resource) = parse_access(form)?;
    let mut question = CheckRequest { subject, action, resource, ..CheckRequest::default() };

    // The place is kept as long as the subject stays the same.
    let is_new = question.subject != model.explain.question.subject || model.explain.needs_store;
    if !is_new {
        question.context = model.explain.question.context.clone();
    }

    set_request(model, question);
    model.explain.needs_store = is_new;
    Ok(())
}

/// Replaces the open request, and discards what was known about the previous one.
fn set_request(model: &mut Model, question: CheckRequest) {
    for key in [USER, REVISION, ANSWER, HISTORY_SINCE] {
        model.requests.forget(key);
    }

    model.cursors.remove(&View::Explain);
    model.explain.question = question;
    model.explain.denial = None;
    model.explain.time = None;
    model.explain.needs_store = false;
}
