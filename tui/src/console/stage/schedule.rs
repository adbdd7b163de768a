//! The form that schedules the staged change under the cursor.

use bailiwick_admin::schedule::{Due, DueError};
use bailiwick_policy::ids::Tick;
use bailiwick_rpc::api::At;

use super::pipeline::{current, current_mut};
use super::{Phase, Staged};
use crate::cli::instants::Concerned;
use crate::cli::machine::machine_zone;
use crate::console::command_line;
use crate::console::effect::{Effects, Read, Response};
use crate::console::model::Model;
use crate::console::query::{Fresh, Query, QueryKey};
use crate::console::theme::Theme;
use crate::console::widgets::canvas::TextLine;
use crate::console::widgets::dialog::{Form, Overlay};
use crate::console::widgets::form::field::FormField;
use crate::time::StoreZones;

const WHEN: FormField =
    FormField::text("When", "Such as 31st 24:00, 2027-01-01 08:30 or 2h. Empty means now.");
const SCHEDULE_ZONE: FormField =
    FormField::text("Time zone", "Such as America/Chicago, or UTC. Empty means the stores' own.");

/// The time of a scheduled change, and the text that it comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Timing {
    pub due: Due,
    text: String,
    /// The time zone as it was typed. It is empty for that of the stores.
    zone: String,
}

pub fn can_schedule(model: &Model) -> Result<(), &'static str> {
    match current(model) {
        None => Err("no pending changes"),
        Some(staged) if staged.phase.is_under_way() => Err("the change has already been sent"),
        Some(staged) if staged.secret.is_some() => {
            Err("a change that creates a secret cannot be scheduled")
        }
        Some(staged) if staged.command.org().is_none() => {
            Err("only changes within an organisation can be scheduled")
        }
        Some(_) => Ok(()),
    }
}

/// Opens the form with the change's time, or else with that of another staged change.
pub fn open_form(model: &mut Model, _: &mut Effects) {
    let timing = current(model)
        .into_iter()
        .chain(&model.stage.edits)
        .find_map(|staged| staged.timing.as_ref());
    let when = timing.map(|timing| timing.text.clone()).unwrap_or_default();
    let zone = timing.map(|timing| timing.zone.clone()).unwrap_or_default();

    let note = "The change runs once, with the rights that you have at that time.";
    let fields = [(WHEN, when.as_str()), (SCHEDULE_ZONE, zone.as_str())];
    Form::new("Schedule the change", note, &fields, submit).reopen(model);
}

/// While the form is open, the query for the time zones of the stores that its change concerns.
pub fn query(model: &Model) -> Option<Query> {
    let Some(Overlay::Form(form)) = &model.overlay else { return None };
    form.lines.iter().find(|(field, _)| field.hint == SCHEDULE_ZONE.hint)?;
    Some(Query::read(QueryKey::TimeZones, zones_read(model)?, Fresh::OnChange))
}

fn zones_read(model: &Model) -> Option<Read> {
    let command = &current(model)?.command;
    let concerned = Concerned::by_commands(std::slice::from_ref(command));
    Some(Read::TimeZones(concerned.request(command.org().cloned(), At::Local)))
}

fn store_zones(model: &Model) -> Result<StoreZones, String> {
    match model.requests.reply(QueryKey::TimeZones) {
        Some((read, Response::TimeZones(reply))) if zones_read(model).as_ref() == Some(read) => {
            Ok(reply.into())
        }
        _ => Err("Time zone: that of the stores is not known yet: retry, or name one".to_owned()),
    }
}

/// The lines that say when a staged change runs; none if it runs at once.
pub fn lines(theme: &Theme, staged: &Staged, wall_ms: u64) -> Vec<TextLine> {
    let Some(Timing { due, .. }) = &staged.timing else { return Vec::new() };
    let mut lines = vec![(format!("Due {}", due.describe(Tick(wall_ms))), theme.accent)];
    lines.extend(due.note.as_ref().map(|note| (format!("▲ {note}"), theme.warn)));
    lines
}

fn submit(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let text = form.text(0);
    let zone = form.text(1);
    let timing = if text.is_empty() {
        None
    } else {
        let due = parse_due(model, text, zone)?;
        Some(Timing { due, text: text.to_owned(), zone: zone.to_owned() })
    };

    let Some(staged) = current_mut(model).filter(|staged| !staged.phase.is_under_way()) else {
        return Ok(());
    };
    let id = staged.id;
    match staged.source.clone() {
        Some((source, _)) => command_line::retime(model, id, source, timing),
        None => {
            staged.timing = timing;
            staged.phase = Phase::Staged;
        }
    }
    Ok(())
}

fn parse_due(model: &Model, text: &str, zone: &str) -> Result<Due, String> {
    let now = Tick(model.wall_ms);
    let default = default_zone();
    let due = if zone.is_empty() && Due::depends_on_stores(text) {
        Due::at_stores(text, &store_zones(model)?, default.as_deref(), now)
    } else {
        Due::parse(text, Some(zone).filter(|zone| !zone.is_empty()), default.as_deref(), now)
    };

    match due {
        Ok(due) if due.at <= now => {
            Err(format!("When: {} has passed: choose a later time", due.describe(now)))
        }
        Ok(due) => Ok(due),
        Err(DueError::Time(cause)) => Err(format!("When: {cause}")),
        Err(DueError::Zone(cause)) => Err(format!("Time zone: {cause}")),
    }
}

/// The machine's time zone. Unit tests are always in UTC.
fn default_zone() -> Option<String> {
    if cfg!(test) { Some("UTC".to_owned()) } else { machine_zone() }
}
