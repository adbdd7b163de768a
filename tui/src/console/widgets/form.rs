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

use bailiwick_policy::object::Object;
use bailiwick_policy::report::list::Item;
use crossterm::event::{KeyCode, KeyEvent};

pub(super) use self::draw::draw;
use self::field::{FormField, Kind};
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
    /// The field of each line, and its initial text.
    pub lines: Vec<(FormField, String)>,
    pub inputs: Vec<TextInput>,
    pub focus: usize,
    /// The suggestion that Enter and Tab accept.
    pub highlighted: Option<usize>,
    pub error: Option<String>,
    pub about: Option<Item>,
    /// The other objects as they were when the form was opened. A later edit of them conflicts.
    pub seen: Vec<Object>,
    pub submit: Submit,
    pub builder: Option<Builder>,
    /// Whether lines that weren't changed are left out of the command line. A line that was emptied
    /// is kept.
    pub only_changed: bool,
    /// The staged edit that the form replaces.
    pub corrects: Option<StagedId>,
}

impl Form {
    /// The key in `Model::forms` of the form that was last closed unsubmitted. No edit has this ID.
    const KEPT: StagedId = StagedId(0);
    /// The key in `Model::forms` of the form of the last import or membership change attempted.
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
        let mut lines = self.lines.iter().zip(&self.inputs);
        let is_edited = lines.any(|((_, initial), input)| input.value() != initial);
        if is_edited {
            model.forms.insert(self.corrects.unwrap_or(Self::KEPT), Box::new(self));
        }
    }

    /// Opens the form. The earlier input is restored if the same form was closed unsubmitted, or if
    /// its last edit was refused or discarded.
    pub fn open(mut self, model: &mut Model) {
        let saved = model
            .forms
            .iter()
            .find(|(id, form)| self.is_same_form(form) && is_refused_or_absent(model, **id));

        if let Some((&id, _)) = saved {
            let typed = model.forms.remove(&id).into_iter().flat_map(|form| form.inputs);
            self.inputs = typed.map(|input| TextInput::new(input.value())).collect();
            self.corrects = Some(id);
        }
        self.reopen(model);
    }

    /// Whether both forms were opened for the same purpose, whatever was typed into them since.
    fn is_same_form(&self, other: &Self) -> bool {
        self.title == other.title && self.words == other.words && self.lines == other.lines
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
        self.clear_feedback();
    }

    /// Inserts a pasted text. Returns false if the field has no room for it.
    pub(super) fn paste(&mut self, text: &str) -> bool {
        self.clear_feedback();
        self.inputs.get_mut(self.focus).is_none_or(|input| input.insert(text))
    }

    /// Removes the highlight and the error, which were about the text before an edit.
    fn clear_feedback(&mut self) {
        self.highlighted = None;
        self.error = None;
    }
}

/// An error, and the index of the field that it is about.
struct FieldError {
    field: usize,
    message: String,
}

fn is_refused_or_absent(model: &Model, id: StagedId) -> bool {
    let staged = model.stage.edits.iter().find(|staged| staged.id == id);
    staged.is_none_or(|staged| matches!(staged.phase, Phase::Refused(_)))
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
    let Some(suggestion) = suggest::suggestions(model, form).into_iter().nth(at) else { return };

    if let Some(Overlay::Form(form)) = &mut model.overlay {
        form.accept(&suggestion);
    }
}

/// Handles a key other than Esc. Returns the form if it stays open.
pub(super) fn on_key(
    model: &mut Model,
    mut form: Box<Form>,
    key: &KeyEvent,
    effects: &mut Effects,
) -> Option<Overlay> {
    if key.code == KeyCode::Enter && complete_name(model, &mut form) == Completed::OneOfSeveral {
        return Some(Overlay::Form(form));
    }

    let count = form.lines.len().max(1);
    let next = (form.focus + 1) % count;
    let previous = (form.focus + count - 1) % count;
    let suggestions = suggest::suggestions(model, &form);
    let highlighted = form.highlighted.and_then(|at| suggestions.get(at));
    let below = form.highlighted.map_or(0, |at| at + 1);
    let above = form.highlighted.and_then(|at| at.checked_sub(1));

    // A key acts on the suggestions if it can, and otherwise on the fields.
    match (key.code, highlighted) {
        (KeyCode::Enter | KeyCode::Tab, Some(suggestion)) => form.accept(suggestion),
        (KeyCode::Tab, None) => match completion(model, &form, &suggestions) {
            Some(suggestion) => form.accept(suggestion),
            None => form.move_focus(next),
        },
        (KeyCode::Down, _) if below < suggestions.len() => form.highlighted = Some(below),
        (KeyCode::Down, _) => form.move_focus(next),
        (KeyCode::Up, Some(_)) => form.highlighted = above,
        (KeyCode::Up | KeyCode::BackTab, _) => form.move_focus(previous),
        (KeyCode::Enter, None) if form.enter_advances() => form.move_focus(next),
        (KeyCode::Enter, None) => match submit(model, &form, effects) {
            Ok(()) => return None,
            Err(FieldError { field, message }) => {
                form.move_focus(field);
                form.error = Some(message);
            }
        },
        _ => {
            if form.inputs.get_mut(form.focus).is_some_and(|input| input.edit(key)) {
                form.clear_feedback();
            }
        }
    }
    Some(Overlay::Form(form))
}

/// What Enter made of a partly typed name.
#[derive(PartialEq, Eq)]
enum Completed {
    Nothing,
    TheOnlyOne,
    /// The user has to see the choice before going on.
    OneOfSeveral,
}

/// Takes the best suggestion, if the focused field must name an existing object.
fn complete_name(model: &Model, form: &mut Form) -> Completed {
    if form.highlighted.is_some() || !form.field(form.focus).kind.names_existing() {
        return Completed::Nothing;
    }

    let suggestions = suggest::suggestions(model, form);
    let Some(best) = completion(model, form, &suggestions) else { return Completed::Nothing };
    let is_certain = suggestions.len() == 1 && best.contains(form.typed());

    form.accept(best);
    if is_certain { Completed::TheOnlyOne } else { Completed::OneOfSeveral }
}

/// Whether Enter must wait for a suggestion, or for the kind of an ID.
pub fn is_loading(model: &Model, form: &Form) -> bool {
    let may_complete = form.field(form.focus).kind.names_existing() && !form.typed().is_empty();
    resolve::is_loading(model, form) || (may_complete && !suggest::is_loaded(model, form))
}

/// The suggestion that Tab completes to: the best one, unless the typed value is complete or may be
/// a new one.
fn completion<'a>(
    model: &Model,
    form: &Form,
    suggestions: &'a [Suggestion],
) -> Option<&'a Suggestion> {
    let typed = form.typed();
    let best = suggestions.first()?;
    let may_be_new = match form.field(form.focus).kind {
        Kind::File { must_exist: false } => !best.value.ends_with('/'),
        Kind::Resource | Kind::Choice(_) | Kind::Action(_) => {
            !best.value.to_lowercase().contains(&typed.to_lowercase())
        }
        _ => false,
    };
    let is_complete =
        typed.is_empty() || suggestions.iter().any(|suggestion| suggestion.has_value(typed));
    (!may_be_new && !is_complete && suggest::is_loaded(model, form)).then_some(best)
}

/// Calls the form's handler. An error comes with the field that it is about, or the focused one.
fn submit(model: &mut Model, form: &Form, effects: &mut Effects) -> Result<(), FieldError> {
    let resolved = resolve::resolve(model, form)?;

    let Submit(handler) = &form.submit;
    handler(model, &resolved, effects).map_err(|message| {
        let field = field_named_in(form, &message).unwrap_or(form.focus);
        FieldError { field, message }
    })
}

/// The field that a handler's error names, as in `Until: …` or `Name is required`.
fn field_named_in(form: &Form, message: &str) -> Option<usize> {
    (0..form.lines.len()).find(|at| {
        let rest = message.strip_prefix(form.field(*at).label);
        rest.is_some_and(|rest| rest.starts_with(':') || rest == " is required")
    })
}
