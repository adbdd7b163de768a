//! `update`: the one function that changes the model. It is pure and synchronous: the same model
//! and message always give the same model and effects.
//!
//! Keys go to the overlay if there is one, else to a filter that is being typed, else to the view.
//! After each message the view updates its derived data, and `query::sync` asks for data that is
//! missing.

use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{ApiError, At};
use crossterm::event::{Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers};

use super::effect::{Effect, Effects, Msg, Read, Response};
use super::keys::{Binding, name_of};
use super::model::{Model, SMALLEST, Tone};
use super::navigation::{awaited, is_expected, is_late, list_with_keys};
use super::query::{Load, QueryKey, on_list, sync};
use super::screen::{BLANK, Focus};
use super::screens::home::{is_operator, on_watch};
use super::screens::{answers, cluster, matrices, rights};
use super::stage::pipeline;
use super::text_input::LINE_CHARS_MAX;
use super::widgets::dialog::{self, Overlay};
use super::widgets::table::first_shown;
use super::{abilities, command_line, lookup, mouse, signed_out, tour};
use crate::api::{CallError, Health};

/// Maximum number of keys and pastes that wait for a list.
const TYPEAHEAD_MAX: usize = 64;

/// Maximum number of milliseconds between the pieces of an escape sequence that come as keys: each
/// piece has a turn of its own.
const SEQUENCE_MS: u64 = 25;

/// Handles a message: changes the model and returns the effects that the runtime must perform.
pub fn update(model: &mut Model, msg: Msg) -> Effects {
    let mut fx = Vec::new();
    match msg {
        Msg::Clock { mono_ms, wall_ms } => {
            model.now_ms = mono_ms;
            let told = model
                .who
                .as_ref()
                .and_then(|who| who.now)
                .zip(model.requests.answered(QueryKey::WhoAmI));
            model.wall_ms = told.map_or(wall_ms, |(now, then_ms)| {
                now.0.saturating_add(mono_ms.saturating_sub(then_ms))
            });
        }
        Msg::Input(event) => on_event(model, &event, &mut fx),
        Msg::Reply { ticket, result } => {
            let (now_ms, was_signed_out) = (model.now_ms, signed_out::cause(model).is_some());
            if let Some(read) = model.requests.take(ticket, &result, now_ms) {
                if result.as_ref().is_err_and(|error| is_receipt_refused(&read, error)) {
                    model.receipt = None;
                }
                if result.is_err() && awaited(model) == Some(ticket.key) {
                    drop_typeahead(model, "failed to load");
                }
                signed_out::on_reply(model, was_signed_out, ticket.key, result.as_ref().err());
                on_response(model, ticket.key, &read, result);
            }
        }
        Msg::Written { id, written } => pipeline::on_written(model, id, written, &mut fx),
        Msg::Outcome { id, result } => pipeline::on_outcome(model, id, result, &mut fx),
        Msg::Progress(line) => model.jobs.lines.push((Tone::Plain, line)),
        Msg::Batches(applied) => super::screens::import::on_batches(model, applied),
        Msg::Ended(result) => answers::on_ended(model, result),
        Msg::Mailed(Ok(address)) => {
            model.notify(Tone::Good, format!("mailed the code to {address}"))
        }
        Msg::Mailed(Err(error)) => {
            model.notify(Tone::Bad, format!("the code was not mailed: {error}"))
        }
        Msg::Health(health) => on_health(model, health),
    }
    release(model, &mut fx);
    settle(model, &mut fx);
    // All effects pass through here: a read-only console sends no writes, whatever has led to them.
    fx.retain(|effect| !model.read_only || !matches!(effect, Effect::Write(_) | Effect::Run(_)));
    fx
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

fn settle(model: &mut Model, fx: &mut Effects) {
    matrices::restage(model);
    pipeline::settle(model, fx);
    if abilities::is_staff(model) && !abilities::may_open(model, model.view) {
        rights::show_own(model);
    }
    (model.view.screen().refresh_derived)(model);
    keep_cursor(model);
    sync(model, fx);
    // Errors of questions that are asked again are forgotten, and their rows with them.
    keep_cursor(model);
    if model.overlay.is_none() && !model.secrets.is_empty() {
        model.overlay = Some(Overlay::Secret { warned: false });
    }
    tour::settle(model);
}

/// Keeps the cursor on a row, and on the screen.
fn keep_cursor(model: &mut Model) {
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
    // The client also moves to a node that is nearer. That needs no message.
    let is_lost = model
        .health
        .node
        .is_some_and(|node| health.node != Some(node) && health.down.contains(&node));
    if let Some(node) = health.node.filter(|_| health.connected && is_lost) {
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
    model.revision =
        result.as_ref().map(|response| response.state().0).unwrap_or_default().max(model.revision);
    model.tree.outdated |=
        matches!(key, QueryKey::Org | QueryKey::Zones | QueryKey::Concepts | QueryKey::Branch(_));
    if matches!(&result, Ok(Response::Watch(reply)) if reply.compacted.is_some()) {
        model.requests.restart();
    }
    match (key, result) {
        (QueryKey::WhoAmI, Ok(Response::WhoAmI(who))) => {
            if model.org.is_none() {
                model.org.clone_from(&who.org);
            }
            model.who = Some(who);
        }
        (QueryKey::Org, Ok(Response::Get(reply))) => on_org(model, Some(reply.item)),
        (QueryKey::Org, Ok(Response::List(reply))) => {
            on_org(model, reply.window.items.into_iter().next())
        }
        // The whole screen then says what to do.
        (QueryKey::Org, Err(error))
            if error.code() == ApiError::NOT_FOUND
                || error.code() == ApiError::FORBIDDEN && is_operator(model).is_err() =>
        {
            model.no_org = !abilities::is_staff(model);
        }
        (QueryKey::Status, Ok(Response::Status(status))) => cluster::on_status(model, status),
        (QueryKey::Watch, Ok(Response::Watch(reply))) => on_watch(model, read, reply),
        (QueryKey::Lookup, result) => lookup::on_response(model, result),
        (key, result) if model.asked.contains_key(&key) => {
            command_line::on_answer(model, key, result)
        }
        (
            QueryKey::Picker | QueryKey::Palette(_) | QueryKey::Rows(..) | QueryKey::Branch(_),
            result,
        ) => on_list(model, key, result),
        (QueryKey::Data(view, _), result) => (view.screen().respond)(model, key, read, result),
        (_, result) => (BLANK.respond)(model, key, read, result),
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

fn on_event(model: &mut Model, event: &Event, fx: &mut Effects) {
    let (view, toast) = (model.view, model.toast.clone());
    match event {
        Event::Resize(columns, rows) => model.size = (*columns, *rows),
        Event::Key(key) if key.kind != KeyEventKind::Release => on_key(model, key, fx),
        // A paste must not overtake the keys typed before it: they may open the field it is for.
        Event::Paste(_) if !model.typeahead.is_empty() && is_expected(model) => {
            model.typeahead.push(event.clone())
        }
        Event::Paste(text) => on_paste(model, text),
        Event::Mouse(event) => mouse::on_mouse(model, event, fx),
        Event::Key(_) | Event::FocusGained | Event::FocusLost => {}
    }
    // A message is about the screen on which it appeared.
    if model.view != view && model.toast == toast {
        model.toast = None;
    }
}

fn on_key(model: &mut Model, key: &KeyEvent, fx: &mut Effects) {
    // Terminals send a quick Esc and another key as that key with Alt: neither was meant as one
    // key. With Backspace, Alt is meant.
    if key.modifiers.contains(KeyModifiers::ALT) && key.code != KeyCode::Backspace {
        return;
    }
    // Alt and an arrow, or Esc and then F1, may come as Esc, `[` or `O`, digits and a letter: only
    // the Esc counts. `Null` is the middle.
    let last = model
        .last_key
        .replace((model.now_ms, key.code))
        .filter(|(then_ms, _)| model.now_ms.saturating_sub(*then_ms) <= SEQUENCE_MS);
    match (last.map(|(_, code)| code), key.code) {
        (Some(KeyCode::Esc), KeyCode::Char('[' | 'O'))
        | (Some(KeyCode::Null), KeyCode::Char('[' | '0'..=';')) => {
            return model.last_key = Some((model.now_ms, KeyCode::Null));
        }
        (Some(KeyCode::Null), KeyCode::Char(_)) => return,
        _ => {}
    }
    let binding = model.keymap.binding(model.view, &name_of(key));
    model.confirming = None;
    // These keys work in every overlay, and on a screen too small for anything else.
    let always = binding.filter(|row| {
        matches!(row.name, "quit" | "suspend-console" | "redraw")
            && key.modifiers.contains(KeyModifiers::CONTROL)
    });
    if let Some(binding) = always {
        binding.perform(model, fx);
    } else if model.size.0 < SMALLEST.0 || model.size.1 < SMALLEST.1 {
        // Ignore a key whose effect couldn't be seen.
    } else if waits(model, key, binding) {
        // The key is handled when the list has loaded.
    } else if model.overlay.is_some() {
        dialog::on_key(model, key, fx);
    } else if model.is_filtering
        && !matches!(key.code, KeyCode::Up | KeyCode::Down | KeyCode::PageUp | KeyCode::PageDown)
    {
        on_filter_key(model, key);
    } else if let Some(binding) = binding {
        binding.perform(model, fx);
    }
}

/// Keeps a key back if it needs a list that is still loading, so that it applies to the row it was
/// meant for. All later keys wait too, since the first may open a form that they are typed into.
/// Esc drops all of them. Returns true if the key waits.
///
/// Where a screen's own rows are late, no more keys wait: they are for what is there. The rows of a
/// list may be those of an earlier filter, so there they wait until Esc.
fn waits(model: &mut Model, key: &KeyEvent, binding: Option<&Binding>) -> bool {
    if key.code == KeyCode::Esc {
        model.typeahead.clear();
        return false;
    }
    let needs_row = match &model.overlay {
        Some(Overlay::Picker(_) | Overlay::Palette { .. }) => matches!(
            key.code,
            KeyCode::Enter | KeyCode::Up | KeyCode::Down | KeyCode::PageUp | KeyCode::PageDown
        ),
        Some(Overlay::Form(_)) => key.code == KeyCode::Enter,
        Some(_) => return false,
        None => !model.is_filtering && binding.is_some_and(|binding| !binding.rowless),
    };
    let waits = (needs_row || !model.typeahead.is_empty())
        && is_expected(model)
        && (awaited(model).is_none() || !is_late(model));
    if waits {
        model.typeahead.push(Event::Key(*key));
    }
    waits
}

/// Drops the keys and pastes that waited, with a message, so that they can't hit anything later.
fn drop_typeahead(model: &mut Model, why: &str) {
    if !std::mem::take(&mut model.typeahead).is_empty() {
        model.notify(Tone::Warn, format!("buffered keys were discarded: the list {why}"));
    }
}

/// Handles the keys and pastes that waited for a list once it has loaded. If the list fails or
/// takes too long, they are dropped.
fn release(model: &mut Model, fx: &mut Effects) {
    model.typeahead.truncate(TYPEAHEAD_MAX);
    if model.typeahead.is_empty() {
        return;
    }
    // An answer may have led to another question.
    settle(model, fx);
    let failed = awaited(model).is_some()
        || list_with_keys(model).is_some_and(|key| model.load(key) != Load::Ready);
    match is_expected(model) {
        true if !is_late(model) => return,
        true => return drop_typeahead(model, "is loading too slowly"),
        false if failed => return drop_typeahead(model, "failed to load"),
        false => {}
    }
    for event in std::mem::take(&mut model.typeahead) {
        // What is asked before a change is sent must be seen before it is answered.
        if matches!(model.overlay, Some(Overlay::Confirm(_))) {
            return;
        }
        on_event(model, &event, fx);
        // Send the queries that this event leads to before the next one is handled.
        settle(model, fx);
    }
}

fn on_filter_key(model: &mut Model, key: &KeyEvent) {
    model.is_filtering = !matches!(key.code, KeyCode::Esc | KeyCode::Enter);
    match key.code {
        KeyCode::Esc => drop(model.filters.remove(&model.view)),
        KeyCode::Enter => {}
        _ => _ = model.filters.entry(model.view).or_default().edit(key),
    }
}

fn on_paste(model: &mut Model, text: &str) {
    let codes = super::filter::from_pasted_codes(model, text);
    let text: String = codes
        .as_deref()
        .unwrap_or(text)
        .chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .take(2 * LINE_CHARS_MAX)
        .collect();
    let fits = if model.overlay.is_some() {
        dialog::on_paste(model, text.trim())
    } else {
        !model.is_filtering || model.filters.entry(model.view).or_default().insert(text.trim())
    };
    if !fits {
        model.notify(
            Tone::Warn,
            format!("cannot paste: a field is limited to {LINE_CHARS_MAX} characters"),
        );
    }
}
