//! Forms: dialogs with labelled text fields.
//!
//! A form declares its typed fields. `suggest` offers values for them, and `resolve` turns what was
//! typed into what the form's handler receives.

mod draw;
pub mod field;
pub mod fields;
mod resolve;
pub mod suggest;

use std::fmt;
use std::sync::Arc;

use bailiwick_policy::report::list::Item;
use bailiwick_policy::stored::Stored;
use crossterm::event::{KeyCode, KeyEvent};

pub(super) use self::draw::draw;
use self::field::{FormField, Kind};
pub use self::resolve::is_loading;
use self::suggest::Suggestion;
use super::command_form::Builder;
use super::dialog::Overlay;
use crate::console::effect::Effects;
use crate::console::model::Model;
use crate::console::query::Query;
use crate::console::stage::{Phase, StagedId};
use crate::console::text_input::TextInput;

type Handler = dyn Fn(&mut Model, &Form, &mut Effects) -> Result<(), String> + Send + Sync;

/// Called with a form that was filled in. An error is shown in the form.
#[derive(Clone)]
pub struct Submit(pub Arc<Handler>);

impl fmt::Debug for Submit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Submit")
    }
}

#[derive(Clone, Debug)]
pub struct Form {
    pub title: String,
    pub note: &'static str,
    /// The start of the equivalent command line, if the form runs a subcommand.
    pub words: Vec<String>,
    /// The field of each line, and the text that it had at first.
    pub lines: Vec<(FormField, String)>,
    pub inputs: Vec<TextInput>,
    pub focus: usize,
    /// The suggestion that Enter and Tab accept.
    pub highlighted: Option<usize>,
    pub error: Option<String>,
    pub about: Option<Item>,
    /// The other objects as they were when the form was opened. A later edit of them conflicts.
    pub seen: Vec<Stored>,
    pub submit: Submit,
    pub builder: Option<Builder>,
    /// Whether lines that weren't changed are left out of the command line. A line that was emptied
    /// is kept.
    pub only_changed: bool,
    /// The staged edit that it replaces.
    pub corrects: Option<StagedId>,
}

impl Form {
    /// Where the form is kept that was left last. No edit has this id.
    const KEPT: StagedId = StagedId(0);
    /// The same for the form of the import, or of the change of members, that was tried last.
    pub const TRIED: StagedId = StagedId(u64::MAX);

    /// A form with these lines, filled in as given.
    pub fn new(
        title: impl Into<String>,
        note: &'static str,
        fields: &[(FormField, &str)],
        submit: impl Fn(&mut Model, &Self, &mut Effects) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        let lines = fields.iter().map(|(field, text)| (*field, (*text).to_owned())).collect();
        let inputs = fields.iter().map(|(_, text)| TextInput::new(*text)).collect();
        Self {
            title: title.into(),
            note,
            words: Vec::new(),
            lines,
            inputs,
            focus: 0,
            highlighted: None,
            error: None,
            about: None,
            seen: Vec::new(),
            submit: Submit(Arc::new(submit)),
            builder: None,
            only_changed: false,
            corrects: None,
        }
    }

    /// Keeps the texts that were typed, for when the same form is opened again.
    pub fn keep(self, model: &mut Model) {
        if self.lines.iter().zip(&self.inputs).any(|((_, first), input)| input.value() != first) {
            model.forms.insert(self.corrects.unwrap_or(Self::KEPT), Box::new(self));
        }
    }

    /// Opens the form. If it was left, or if the edit that it made last was refused or discarded,
    /// it has the texts of then.
    pub fn open(mut self, model: &mut Model) {
        let is_refused = |id: StagedId| {
            model
                .stage
                .edits
                .iter()
                .find(|staged| staged.id == id)
                .is_none_or(|staged| matches!(staged.phase, Phase::Refused(_)))
        };
        let is_like = |form: &Self| {
            (&form.title, &form.words, &form.lines) == (&self.title, &self.words, &self.lines)
        };
        if let Some(id) = model
            .forms
            .iter()
            .find(|(id, form)| is_like(form) && is_refused(**id))
            .map(|(id, _)| *id)
        {
            let typed = model.forms.remove(&id).into_iter().flat_map(|form| form.inputs);
            self.inputs = typed.map(|input| TextInput::new(input.value())).collect();
            self.corrects = Some(id);
        }
        self.reopen(model);
    }

    /// Opens the form with the texts that it has.
    pub fn reopen(self, model: &mut Model) {
        model.overlay = Some(Overlay::Form(Box::new(self)));
    }

    /// The text of a line, without blanks around it.
    pub fn text(&self, at: usize) -> &str {
        self.inputs.get(at).map_or("", |input| input.value().trim())
    }

    pub fn field(&self, at: usize) -> FormField {
        self.lines.get(at).map_or(FormField::text("", ""), |(field, _)| *field)
    }

    /// The focused field's text, split before its last value. A selected text is about to be
    /// replaced, so it counts as empty.
    fn split_input(&self) -> (&str, &str) {
        let input = self.inputs.get(self.focus).filter(|input| !input.selected);
        let text = input.map_or("", TextInput::value);
        match text.rfind(',') {
            Some(at) if self.field(self.focus).is_list => text.split_at(at + 1),
            _ => ("", text),
        }
    }

    /// The value that is being typed.
    fn typed(&self) -> &str {
        self.split_input().1.trim()
    }

    /// The values of the focused list before the one that is being typed, each with its comma.
    fn earlier_values(&self) -> &str {
        self.split_input().0
    }

    /// Whether Enter moves to the next field. Otherwise it submits the form.
    fn enter_advances(&self) -> bool {
        let next = self.focus + 1;
        next < self.lines.len() && (self.field(self.focus).is_extra || !self.field(next).is_extra)
    }

    fn move_focus(&mut self, to: usize) {
        self.highlighted = None;
        if let Some(input) = self.inputs.get_mut(to).filter(|_| to != self.focus) {
            input.select();
            self.focus = to;
        }
    }

    /// Replaces the value that is being typed.
    fn accept(&mut self, suggestion: &Suggestion) {
        let text = format!("{}{}", self.earlier_values(), suggestion.value);
        if let Some(input) = self.inputs.get_mut(self.focus) {
            *input = TextInput { selected: false, ..TextInput::new(text) };
        }
        (self.highlighted, self.error) = (None, None);
    }

    /// Inserts a pasted text. Returns false if the field has no room for it.
    pub(super) fn paste(&mut self, text: &str) -> bool {
        (self.highlighted, self.error) = (None, None);
        self.inputs.get_mut(self.focus).is_none_or(|input| input.insert(text))
    }
}

pub(super) fn queries(model: &Model, form: &Form) -> Vec<Query> {
    [suggest::queries(model, form), resolve::queries(model, form)].concat()
}

pub(super) fn hints(model: &Model, form: &Form) -> Vec<(&'static str, &'static str)> {
    if form.highlighted.is_some() {
        return vec![("enter", "Select"), ("up/down", "Move"), ("esc", "Cancel")];
    }
    let suggestions = suggest::suggestions(model, form);
    let mut hints = vec![("enter", if form.enter_advances() { "Next" } else { "Submit" })];
    if completion(model, form, &suggestions).is_some() {
        hints.push(("tab", "Complete"));
    } else if form.lines.len() > 1 {
        hints.push(("tab", "Next field"));
    }
    if !suggestions.is_empty() {
        hints.push(("down", "Suggestions"));
    }
    hints.push(("esc", "Cancel"));
    hints
}

/// Gives the focus to a field of the open form.
pub fn focus_field(model: &mut Model, at: usize) {
    if let Some(Overlay::Form(form)) = &mut model.overlay {
        form.move_focus(at);
    }
}

/// Accepts a suggestion of the open form.
pub fn accept_suggestion(model: &mut Model, at: usize) {
    let Some(Overlay::Form(form)) = &model.overlay else { return };
    let suggestion = suggest::suggestions(model, form).into_iter().nth(at);
    if let (Some(Overlay::Form(form)), Some(suggestion)) = (&mut model.overlay, suggestion) {
        form.accept(&suggestion);
    }
}

/// Handles a key other than Esc. Returns the form if it stays open.
pub(super) fn on_key(
    model: &mut Model,
    mut form: Box<Form>,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    let count = form.lines.len().max(1);
    let (next, previous) = ((form.focus + 1) % count, (form.focus + count - 1) % count);
    let suggestions = suggest::suggestions(model, &form);
    let highlighted = form.highlighted.and_then(|at| suggestions.get(at));
    let below = form.highlighted.map_or(0, |at| at + 1);
    match (key.code, highlighted) {
        (KeyCode::Enter | KeyCode::Tab, Some(suggestion)) => form.accept(suggestion),
        (KeyCode::Tab, None) => match completion(model, &form, &suggestions) {
            Some(suggestion) => form.accept(suggestion),
            None => form.move_focus(next),
        },
        (KeyCode::Down, _) if below < suggestions.len() => form.highlighted = Some(below),
        (KeyCode::Down, _) => form.move_focus(next),
        (KeyCode::Up, Some(_)) => form.highlighted = below.checked_sub(2),
        (KeyCode::Up | KeyCode::BackTab, _) => form.move_focus(previous),
        (KeyCode::Enter, None) if form.enter_advances() => form.move_focus(next),
        (KeyCode::Enter, None) => match submit(model, &form, fx) {
            Ok(()) => return None,
            Err((at, error)) => {
                form.move_focus(at);
                form.error = Some(error);
            }
        },
        _ => {
            if form.inputs.get_mut(form.focus).is_some_and(|input| input.edit(key)) {
                (form.highlighted, form.error) = (None, None);
            }
        }
    }
    Some(Overlay::Form(form))
}

/// The suggestion that Tab completes to: the best one, unless the typed value is complete or may be
/// a new one.
fn completion<'a>(
    model: &Model,
    form: &Form,
    suggestions: &'a [Suggestion],
) -> Option<&'a Suggestion> {
    let (typed, best) = (form.typed(), suggestions.first()?);
    let is_open = match form.field(form.focus).kind {
        Kind::File { must_exist: false } => !best.value.ends_with('/'),
        Kind::Resource | Kind::Choice(_) => {
            !best.value.to_lowercase().contains(&typed.to_lowercase())
        }
        _ => false,
    };
    let is_complete = typed.is_empty() || suggestions.iter().any(|one| one.is(typed));
    (!is_open && !is_complete && suggest::is_complete(model, form)).then_some(best)
}

/// Calls the form's handler. An error comes with the field that it is about, or the focused one.
fn submit(model: &mut Model, form: &Form, fx: &mut Effects) -> Result<(), (usize, String)> {
    let resolved = resolve::resolved(model, form)
        .map_err(|(at, error)| (at, format!("{}: {error}", form.field(at).label)))?;
    (form.submit.0)(model, &resolved, fx).map_err(|error| {
        let is_about = |at: &usize| {
            let rest = error.strip_prefix(form.field(*at).label);
            rest.is_some_and(|rest| rest.starts_with(':') || rest == " is required")
        };
        ((0..form.lines.len()).find(is_about).unwrap_or(form.focus), error)
    })
}
