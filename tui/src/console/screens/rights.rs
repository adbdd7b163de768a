//! Rights: everything that one subject may do, where, until when and through which assignment. The
//! grid is both a screen and a tab of users, applications, stores and tills.

mod draw;
mod load;
mod outline;

use std::collections::BTreeSet;

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::RightsRequest;

pub use self::draw::{draw_grid, prose};
pub use self::load::{FullRights, load};
use self::outline::{Line, Options, Outline};
use super::answers;
use super::explain::question_here;
use super::prelude::*;
use crate::console::abilities;
use crate::console::effect::Effects;

const RIGHTS: QueryKey = QueryKey::Data(View::Rights, 0);

/// The state of the grid.
#[derive(Clone, Debug, Default)]
pub struct RightsGrid {
    /// The subject of the screen. A tab shows its record instead.
    subject: Option<String>,
    /// Whether rights that are not held are listed too.
    shows_all: bool,
    /// The groups that were folded or unfolded by hand.
    toggled: BTreeSet<String>,
    outline: Outline,
    /// `None` if the outline must be rebuilt.
    built_from: Option<OutlineInputs>,
}

/// What an outline was built from. A change to any field makes the outline stale.
#[derive(Clone, PartialEq, Debug)]
struct OutlineInputs {
    subject: String,
    revision: Revision,
    filter: String,
}

pub static SCREEN: Screen = Screen {
    title: "Rights",
    needs_org: false,
    keys: &[
        Binding::new("open", "enter space", "Fold", "Fold or unfold a group of rights", fold)
            .when(can_fold),
        SHOW_ALL,
        Binding::new("pick-subject", "f", "Subject", "Show the rights of another subject", pick)
            .when(can_pick)
            .rowless(),
        Binding::new(
            "what-can-report",
            "",
            "",
            "Run what-can for a subject, optionally at one place",
            |model, _| answers::what_can(model),
        )
        .rowless(),
    ],
    filter: Some("text in a right or in what grants it"),
    age_query: Some(RIGHTS),
    queries,
    refresh_derived: refresh,
    focus,
    copied: shown_subject,
    trail,
    prose: draw::prose,
    draw: draw::draw_screen,
    command_line: equivalent_command,
    ..BLANK
};

/// The keys that the tab adds to a screen of records.
pub const TAB_KEYS: &[Binding] = &[SHOW_ALL];

const SHOW_ALL: Binding = Binding::new(
    "granted-only",
    "T",
    "All/granted",
    "List all rights, or only those that are granted",
    toggle_all,
)
.when(is_shown);

/// Opens the rights of the selected subject. Without one, a user who administers nothing sees their
/// own rights, and everybody else picks a subject.
pub fn open(model: &mut Model, effects: &mut Effects) {
    let selected = model.item().and_then(subject);
    match selected.or_else(|| question_here(model).map(|question| question.subject)) {
        Some(subject) => show(model, subject),
        None if can_pick(model).is_ok() => pick(model, effects),
        None => show_own(model),
    }
}

/// Shows the rights of the signed-in user.
pub fn show_own(model: &mut Model) {
    match own_subject(model) {
        Some(subject) => show(model, subject),
        None => go(model, View::Rights),
    }
}

pub fn read(model: &Model, subject: String) -> Read {
    Read::Rights(RightsRequest { org: model.org.clone(), subject, at: model.at() })
}

pub fn focus(model: &Model) -> Focus {
    Focus::Rows(model.rights.outline.lines.len())
}

pub fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    Some(of_org(model.org.as_ref(), &["what-can", &shown_subject(model)?]))
}

/// Rebuilds the outline if the rights, the filter or the folds have changed.
pub fn refresh(model: &mut Model) {
    let Some(full) = loaded(model) else {
        model.rights.outline = Outline::default();
        model.rights.built_from = None;
        return;
    };

    let grid = &model.rights;
    let inputs = OutlineInputs {
        subject: full.rights.subject.clone(),
        revision: full.rights.revision,
        filter: filter(model).to_owned(),
    };
    if grid.built_from.as_ref() == Some(&inputs) {
        return;
    }

    let options =
        Options { shows_all: grid.shows_all, toggled: &grid.toggled, filter: filter(model) };
    model.rights.outline = Outline::new(full, &options);
    model.rights.built_from = Some(inputs);
}

pub fn can_fold(model: &Model) -> Result<(), &'static str> {
    selected_line(model).map(|_| ()).ok_or("no row selected")
}

/// Folds or unfolds the selected group, or folds the group of the selected right.
pub fn fold(model: &mut Model, _: &mut Effects) {
    let Some((at, key)) = nearest_fold(model) else { return };

    if !model.rights.toggled.remove(&key) {
        model.rights.toggled.insert(key);
    }
    model.rights.built_from = None;
    model.cursors.entry(model.view).or_default().at = at;
}

/// The position and the key of the last group heading at or above the cursor.
fn nearest_fold(model: &Model) -> Option<(usize, String)> {
    let cursor = model.cursor(model.view).at;
    let lines = model.rights.outline.lines.iter().enumerate().take(cursor + 1);
    lines.rev().find_map(|(at, line)| Some((at, line.fold.as_ref()?.key.clone())))
}

fn show(model: &mut Model, subject: String) {
    model.rights.subject = Some(subject);
    model.filters.remove(&View::Rights);
    model.cursors.remove(&View::Rights);
    go(model, View::Rights);
}

fn can_pick(model: &Model) -> Result<(), &'static str> {
    if model.no_org || abilities::is_staff(model) {
        Err("no other subjects are visible to you")
    } else {
        Ok(())
    }
}

fn pick(model: &mut Model, _: &mut Effects) {
    let views = [View::Users, View::Applications, View::Allocate, View::Tills];
    Picker::open(model, "Show the rights of", &views, show_picked);
}

fn show_picked(model: &mut Model, item: &Item) {
    if let Some(subject) = subject(item) {
        show(model, subject);
    }
}

fn toggle_all(model: &mut Model, _: &mut Effects) {
    model.rights.shows_all = !model.rights.shows_all;
    model.rights.built_from = None;
    model.cursors.remove(&model.view);
}

fn is_shown(model: &Model) -> Result<(), &'static str> {
    if model.view == View::Rights || matches!(shown_tab(model), Some(Tab::Rights)) {
        Ok(())
    } else {
        Err("open the Rights tab first")
    }
}

fn own_subject(model: &Model) -> Option<String> {
    Some(format!("user:{}", model.who.as_ref()?.user.as_ref()?))
}

fn shown_subject(model: &Model) -> Option<String> {
    if model.view == View::Rights {
        model.rights.subject.clone().or_else(|| own_subject(model))
    } else {
        subject(record(model)?)
    }
}

/// The filter of the screen. In a tab, the filter belongs to the list of records.
fn filter(model: &Model) -> &str {
    if model.view == View::Rights { model.filter_text(View::Rights) } else { "" }
}

fn query_key(model: &Model) -> QueryKey {
    QueryKey::Data(model.view, pane(model))
}

/// The rights of the shown subject, once they have arrived.
fn loaded(model: &Model) -> Option<&FullRights> {
    match model.requests.reply(query_key(model))? {
        (Read::Rights(request), Response::Rights(reply))
            if Some(&request.subject) == shown_subject(model).as_ref() =>
        {
            Some(reply)
        }
        _ => None,
    }
}

fn selected_line(model: &Model) -> Option<&Line> {
    model.rights.outline.lines.get(model.cursor(model.view).at)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let query = |subject| Query::read(RIGHTS, read(model, subject), Fresh::OnChange);
    Ok(shown_subject(model).map(query).into_iter().collect())
}

fn trail(model: &Model) -> Vec<String> {
    let mut trail = vec![View::Rights.title().to_owned()];
    trail.extend(shown_subject(model));
    trail
}
