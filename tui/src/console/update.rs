//! `update`: the one function that changes the model. It is pure and synchronous: the same model
//! and message always give the same model and effects.
//!
//! Keys go to the overlay if there is one, else to a filter that is being typed, else to the view.
//! After each message the view updates its derived data, and `query::sync` asks for data that is
//! missing.

use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{ApiError, At, WhoAmI};
use crossterm::event::{Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};

use super::effect::{Effect, Effects, Msg, Read, Response};
use super::keys::{Binding, name_of};
use super::model::{Model, Tone};
use super::navigation::{awaited_query, focused_list, is_focus_loading, is_late};
use super::query::{Load, QueryKey, Ticket, is_paged, keep_reply, on_list, sync};
use super::screen::Focus;
use super::screens::home::{is_operator, on_watch};
use super::screens::{answers, audit, cluster, import, matrices, rights};
use super::stage::pipeline;
use super::text_input::LINE_CHARS_MAX;
use super::widgets::dialog::{self, Overlay};
use super::widgets::table::first_shown;
use super::{abilities, command_line, filter, lookup, mouse, signed_out, switch, tour};
use crate::api::{CallError, Health};

/// Maximum number of keys and pastes that wait for a list.
const TYPEAHEAD_MAX: usize = 64;

/// Maximum number of milliseconds between the pieces of an escape sequence that arrive as separate
/// keys. The event loop handles each piece in its own iteration.
const SEQUENCE_MS: u64 = 25;

/// Stands in `Model::last_key` for the middle of an escape sequence.
const INSIDE_SEQUENCE: KeyCode = KeyCode::Null;

/// Maximum number of characters that are read from a paste. It exceeds the capacity of a field, so
/// that an oversized paste is rejected rather than truncated.
const PASTE_CHARS_MAX: usize = 2 * LINE_CHARS_MAX;

/// Handles a message: changes the model and returns the effects that the runtime must perform.
pub fn update(model: &mut Model, msg: Msg) -> Effects {
    let mut effects = Vec::new();
    match msg {
        Msg::Clock { mono_ms, wall_ms } => on_clock(model, mono_ms, wall_ms),
        Msg::Input(event) => on_event(model, &event, &mut effects),
        Msg::Reply { ticket, result } => on_reply(model, ticket, result),
        Msg::Written { id, written } => pipeline::on_written(model, id, written, &mut effects),
        Msg::Outcome { id, result } => pipeline::on_outcome(model, id, result, &mut effects),
        Msg::Progress(line) => model.jobs.lines.push((Tone::Plain, line)),
        Msg::Batches(applied) => import::on_batches(model, applied),
        Msg::Ended(result) => answers::on_ended(model, result),
        Msg::Mailed(Ok(address)) => {
            model.notify(Tone::Good, format!("mailed the code to {address}"))
        }
        Msg::Mailed(Err(error)) => {
            model.notify(Tone::Bad, format!("the code was not mailed: {error}"))
        }
        Msg::Health(health) => on_health(model, health),
    }

    replay_typeahead(model, &mut effects);
    settle(model, &mut effects);

    // All effects pass through here, so a read-only console sends no writes, whatever caused them.
    if model.read_only {
        effects.retain(|effect| !matches!(effect, Effect::Write(_) | Effect::Run(_)));
    }
    effects
}

fn on_clock(model: &mut Model, mono_ms: u64, local_wall_ms: u64) {
    model.now_ms = mono_ms;
    model.wall_ms = cluster_wall_ms(model).unwrap_or(local_wall_ms);
}

/// Estimates the cluster's clock: the time that it last reported, plus the time elapsed since.
fn cluster_wall_ms(model: &Model) -> Option<u64> {
    let reported = model.who.as_ref()?.now?;
    let reported_at_ms = model.requests.answered(QueryKey::WhoAmI)?;
    let elapsed_ms = model.now_ms.saturating_sub(reported_at_ms);
    Some(reported.0.saturating_add(elapsed_ms))
}

/// Handles the reply to a read, unless a newer read has replaced that read.
fn on_reply(model: &mut Model, ticket: Ticket, result: Result<Response, CallError>) {
    // Recording the reply can change whether the user counts as signed out.
    let was_signed_out = signed_out::cause(model).is_some();
    let Some(read) = model.requests.record_reply(ticket, &result, model.now_ms) else { return };

    if let Err(error) = &result {
        if is_receipt_refused(&read, error) {
            model.receipt = None;
        }
        if awaited_query(model) == Some(ticket.key) {
            drop_typeahead(model, "failed to load");
        }
    }

    signed_out::on_reply(model, was_signed_out, ticket.key, result.as_ref().err());
    on_response(model, ticket.key, &read, result);
}

/// Whether a node refused the receipt of a read, as it does once a backup has been restored. Apart
/// from the receipt, these reads contain only validated IDs, so nothing else can be malformed.
fn is_receipt_refused(read: &Read, error: &CallError) -> bool {
    let has_only_receipt = match read {
        Read::Get(_, At::AtLeast(_)) => true,
        Read::List(query, At::AtLeast(_)) => query.text.is_empty(),
        _ => false,
    };
    has_only_receipt && error.code() == ApiError::BAD_REQUEST
}

/// Updates everything that is derived from the model, and requests the data that is missing.
fn settle(model: &mut Model, effects: &mut Effects) {
    matrices::restage(model);
    pipeline::settle(model, effects);
    audit::continue_undo(model);

    if abilities::is_staff(model) && !abilities::may_open(model, model.view) {
        rights::show_own(model);
    }

    (model.view.screen().refresh_derived)(model);
    clamp_cursor(model);

    sync(model, effects);
    // Sending a query again can clear its error, which removes the row that showed the error.
    clamp_cursor(model);

    if model.overlay.is_none() && !model.secrets.is_empty() {
        model.overlay = Some(Overlay::Secret { warned: false });
    }
    tour::settle(model);
}

/// Keeps the cursor on a row, and on the screen.
fn clamp_cursor(model: &mut Model) {
    if let Focus::Rows(len) | Focus::RowsOverText(len) = (model.view.screen().focus)(model) {
        let height = model.list_rows();
        let cursor = model.cursors.entry(model.view).or_default();
        cursor.at = cursor.at.min(len.saturating_sub(1));
        cursor.top = first_shown(cursor.top, cursor.at, len, height);
    }
}

fn on_health(model: &mut Model, health: Health) {
    if health.connected && !model.health.connected {
        model.requests.restart();
    }

    // The client also switches to a nearer node. Only a failover is worth a message.
    let is_previous_node_down = model
        .health
        .node
        .is_some_and(|node| health.node != Some(node) && health.down.contains(&node));
    if health.connected
        && is_previous_node_down
        && let Some(node) = health.node
    {
        model.notify(Tone::Plain, format!("reconnected to node {node}"));
    }

    if health.sign_in_problem != model.health.sign_in_problem
        && let Some(problem) = &health.sign_in_problem
    {
        model.notify(Tone::Warn, problem.as_str());
    }

    model.health = health;
}

/// Handles the answer to a read, or its error.
pub fn on_response(
    model: &mut Model,
    key: QueryKey,
    read: &Read,
    result: Result<Response, CallError>,
) {
    track_changes(model, key, &result);

    // The queries that are sent on every screen have their own fields in the model.
    match (key, result) {
        (QueryKey::WhoAmI, Ok(Response::WhoAmI(who))) => on_identity(model, who),
        (QueryKey::Org, Ok(Response::Get(reply))) => on_org(model, Some(reply.item)),
        (QueryKey::Org, Ok(Response::List(reply))) => {
            on_org(model, reply.window.items.into_iter().next())
        }
        (QueryKey::Org, Err(error)) if is_org_missing(model, &error) => on_missing_org(model),
        (QueryKey::Profiles, Ok(Response::Profiles(saved))) => model.connections.saved = saved,
        (QueryKey::Switch, result) => switch::on_connected(model, result),
        (QueryKey::Status, Ok(Response::Status(status))) => cluster::on_status(model, status),
        (QueryKey::Watch, Ok(Response::Watch(reply))) => on_watch(model, read, reply),
        (_, result) => route_to_requester(model, key, read, result),
    }
}

/// Records the newest revision, and invalidates the data that a response makes stale.
fn track_changes(model: &mut Model, key: QueryKey, result: &Result<Response, CallError>) {
    if let Ok(response) = result {
        let (revision, _) = response.state();
        model.revision = model.revision.max(revision);
    }

    let is_shown_in_tree =
        matches!(key, QueryKey::Org | QueryKey::Zones | QueryKey::Concepts | QueryKey::Branch(_));
    if is_shown_in_tree {
        model.tree.outdated = true;
    }

    // After a compaction the watch has missed changes, so every query must be sent again.
    if matches!(result, Ok(Response::Watch(reply)) if reply.compacted.is_some()) {
        model.requests.restart();
    }
}

/// Passes a result to the form, command line, list or screen that requested it. Any other response
/// is stored for `Requests::reply`.
fn route_to_requester(
    model: &mut Model,
    key: QueryKey,
    read: &Read,
    result: Result<Response, CallError>,
) {
    // A command line may run under a screen's `Data` key, so command lines come before screens.
    if key == QueryKey::Lookup {
        lookup::on_response(model, result);
    } else if model.asked.contains_key(&key) {
        command_line::on_answer(model, key, result);
    } else if is_paged(key) {
        on_list(model, key, result);
    } else if let QueryKey::Data(view, _) = key {
        (view.screen().respond)(model, key, read, result);
    } else {
        keep_reply(model, key, read, result);
    }
}

/// Stores the caller's identity, and selects the caller's own org if none is selected.
fn on_identity(model: &mut Model, who: WhoAmI) {
    if model.org.is_none() {
        model.org.clone_from(&who.org);
    }
    model.who = Some(who);
}

/// Whether an error means that the org does not exist, or is hidden from the caller. No org is
/// hidden from an operator.
fn is_org_missing(model: &Model, error: &CallError) -> bool {
    let is_hidden = error.code() == ApiError::FORBIDDEN && is_operator(model).is_err();
    error.code() == ApiError::NOT_FOUND || is_hidden
}

fn on_missing_org(model: &mut Model) {
    // Staff need no access to the org. Other users get advice in place of the screen.
    model.no_org = !abilities::is_staff(model);

    // `--dev` assumes the demo. Without it, the first org is shown as soon as there is one.
    let common = &model.target.common;
    if common.dev && common.org.is_none() && model.org_record.is_none() {
        model.org = None;
    }
}

fn on_org(model: &mut Model, item: Option<Item>) {
    model.no_org = item.is_none();
    if let Some(Item::Org { org, stores, tills }) = item {
        model.org.get_or_insert_with(|| org.org.clone());
        model.org_record = Some(org);
        model.org_counts = (stores, tills);
    }
}

fn on_event(model: &mut Model, event: &Event, effects: &mut Effects) {
    let previous_view = model.view;
    let previous_toast = model.toast.clone();

    match event {
        Event::Resize(columns, rows) => model.size = (*columns, *rows),
        Event::Key(key) if key.kind != KeyEventKind::Release => on_key(model, key, effects),
        // A paste must not overtake the keys typed before it: they may open the field it is for.
        Event::Paste(_) if !model.typeahead.is_empty() && is_focus_loading(model) => {
            model.typeahead.push(event.clone())
        }
        Event::Paste(text) => on_paste(model, text),
        Event::Mouse(_) if switch::is_in_progress(model) => {}
        Event::Mouse(event) => mouse::on_mouse(model, event, effects),
        Event::Key(_) | Event::FocusGained | Event::FocusLost => {}
    }

    // A message is about the screen on which it appeared.
    if model.view != previous_view && model.toast == previous_toast {
        model.toast = None;
    }
}

fn on_key(model: &mut Model, key: &KeyEvent, effects: &mut Effects) {
    if is_merged_with_esc(key) || consume_escape_sequence(model, key) {
        return;
    }

    model.confirming = None;
    let binding = model.keymap.binding(model.view, &name_of(key));
    if let Some(binding) = binding.filter(|binding| is_always_active(binding, key)) {
        binding.perform(model, effects);
        return;
    }

    if switch::is_in_progress(model) {
        if key.code == KeyCode::Esc {
            switch::abandon(model, Tone::Plain, "cancelled");
        }
        return;
    }

    // The effect of any other key could not be seen.
    if model.is_too_small() {
        let is_typing = model.overlay.is_some() || model.is_filtering;
        if let Some(quit) = binding.filter(|binding| binding.name == "quit" && !is_typing) {
            quit.perform(model, effects);
        }
        return;
    }

    if key.code == KeyCode::Esc {
        model.typeahead.clear();
    } else if must_buffer(model, key, binding) {
        model.typeahead.push(Event::Key(*key));
        return;
    }

    if model.overlay.is_some() {
        dialog::on_key(model, key, effects);
    } else if model.is_filtering && !moves_between_rows(key) {
        on_filter_key(model, key);
    } else if let Some(binding) = binding {
        binding.perform(model, effects);
    }
}

/// Terminals report Esc that is quickly followed by another key as that key with Alt. The only
/// combination with Alt that the console supports is Alt-Backspace.
fn is_merged_with_esc(key: &KeyEvent) -> bool {
    key.modifiers.contains(KeyModifiers::ALT) && key.code != KeyCode::Backspace
}

/// Records the key as the last one, and returns true if it is part of an escape sequence.
///
/// Alt with an arrow, or Esc and then F1, may arrive as separate keys: Esc, `[` or `O`, parameters,
/// and a final character. Only the Esc counts as a key.
fn consume_escape_sequence(model: &mut Model, key: &KeyEvent) -> bool {
    let previous_code = model
        .last_key
        .filter(|(pressed_ms, _)| model.now_ms.saturating_sub(*pressed_ms) <= SEQUENCE_MS)
        .map(|(_, code)| code);
    model.last_key = Some((model.now_ms, key.code));

    match (previous_code, key.code) {
        // The sequence starts or continues. The range covers the digits and their separators.
        (Some(KeyCode::Esc), KeyCode::Char('[' | 'O'))
        | (Some(INSIDE_SEQUENCE), KeyCode::Char('[' | '0'..=';')) => {
            model.last_key = Some((model.now_ms, INSIDE_SEQUENCE));
            true
        }
        // Any other character ends the sequence.
        (Some(INSIDE_SEQUENCE), KeyCode::Char(_)) => true,
        _ => false,
    }
}

/// Whether a key works in every overlay, and on a screen that is too small for anything else.
fn is_always_active(binding: &Binding, key: &KeyEvent) -> bool {
    matches!(binding.name, "quit" | "suspend-console" | "redraw")
        && key.modifiers.contains(KeyModifiers::CONTROL)
}

fn moves_between_rows(key: &KeyEvent) -> bool {
    matches!(key.code, KeyCode::Up | KeyCode::Down | KeyCode::PageUp | KeyCode::PageDown)
}

/// Whether a key must wait for a list that is still loading, so that it applies to the row that it
/// was meant for.
fn must_buffer(model: &Model, key: &KeyEvent, binding: Option<&Binding>) -> bool {
    let needs_row = match &model.overlay {
        Some(Overlay::Picker(_) | Overlay::Palette(_)) => {
            key.code == KeyCode::Enter || moves_between_rows(key)
        }
        Some(Overlay::Form(_)) => key.code == KeyCode::Enter,
        Some(_) => return false,
        None => !model.is_filtering && binding.is_some_and(|binding| !binding.rowless),
    };

    // Later keys wait too, because a buffered key may open the form that they are typed into.
    let follows_buffered_key = !model.typeahead.is_empty();
    if !needs_row && !follows_buffered_key {
        return false;
    }

    // Once a screen's own rows are late, keys apply to what is shown. A list may still show the
    // rows of an earlier filter, so its keys wait however late it is.
    let are_own_rows_late = awaited_query(model).is_some() && is_late(model);
    is_focus_loading(model) && !are_own_rows_late
}

/// Drops the keys and pastes that waited, with a message, so that they can't hit anything later.
fn drop_typeahead(model: &mut Model, why: &str) {
    if !std::mem::take(&mut model.typeahead).is_empty() {
        model.notify(Tone::Warn, format!("buffered keys were discarded: the list {why}"));
    }
}

/// Handles the keys and pastes that waited for a list once it has loaded. If the list fails or
/// takes too long, they are dropped.
fn replay_typeahead(model: &mut Model, effects: &mut Effects) {
    model.typeahead.truncate(TYPEAHEAD_MAX);
    if model.typeahead.is_empty() {
        return;
    }

    // The last response may lead to another query that the keys have to wait for.
    settle(model, effects);
    if is_focus_loading(model) {
        if is_late(model) {
            drop_typeahead(model, "is loading too slowly");
        }
        return;
    }

    // No read is in progress, so rows that are still missing have failed to load.
    let has_failed = awaited_query(model).is_some()
        || focused_list(model).is_some_and(|key| model.load(key) != Load::Ready);
    if has_failed {
        drop_typeahead(model, "failed to load");
        return;
    }

    for event in std::mem::take(&mut model.typeahead) {
        // A buffered key must not answer a confirmation that the user has not seen.
        if matches!(model.overlay, Some(Overlay::Confirm(_))) {
            return;
        }

        on_event(model, &event, effects);
        // Send the queries that this event leads to before the next one is handled.
        settle(model, effects);
    }
}

fn on_filter_key(model: &mut Model, key: &KeyEvent) {
    match key.code {
        KeyCode::Esc => {
            model.is_filtering = false;
            model.filters.remove(&model.view);
        }
        KeyCode::Enter => model.is_filtering = false,
        _ => {
            model.filters.entry(model.view).or_default().edit(key);
        }
    }
}

fn on_paste(model: &mut Model, pasted: &str) {
    let line = to_single_line(&join_column(model, pasted).unwrap_or_else(|| pasted.to_owned()));

    let fits = if model.overlay.is_some() {
        dialog::on_paste(model, line.trim())
    } else if model.is_filtering {
        model.filters.entry(model.view).or_default().insert(line.trim())
    } else {
        return;
    };

    if !fits {
        model.notify(
            Tone::Warn,
            format!("cannot paste: a field is limited to {LINE_CHARS_MAX} characters"),
        );
    }
}

/// Joins the cells of a pasted column, if the field that has the focus takes several values.
fn join_column(model: &Model, pasted: &str) -> Option<String> {
    let lines = pasted.split(['\r', '\n']).map(str::trim);
    let cells = Vec::from_iter(lines.filter(|line| !line.is_empty()));
    if cells.len() < 2 {
        return None;
    }

    match &model.overlay {
        Some(Overlay::Form(form)) => form.field(form.focus).is_list.then(|| cells.join(",")),
        Some(_) => None,
        None => Some(filter::from_column(model, &cells)),
    }
}

/// Replaces line breaks and other control characters with spaces, and limits the length.
fn to_single_line(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(PASTE_CHARS_MAX).collect()
}
