//! Forms: dialogs with labelled text fields.

use bailiwick_policy::query::Item;
use crossterm::event::{KeyCode, KeyEvent};
use ratatui::layout::Rect;

use super::canvas::{Canvas, TextLine, folded};
use super::command_form::Builder;
use super::dialog::{Overlay, boxed, field};
use crate::console::effect::Effects;
use crate::console::model::Model;
use crate::console::stage::{Phase, StagedId};
use crate::console::text_input::TextInput;

/// Called with a form that was filled in. An error is shown in the form.
pub type Submit = fn(&mut Model, &Form, &mut Effects) -> Result<(), String>;

#[derive(Clone, Debug)]
pub struct Form {
    pub title: String,
    pub note: &'static str,
    /// The start of the equivalent command line, if the form runs a subcommand.
    pub words: Vec<String>,
    /// The label of each line, and the text that it had at first. If a label starts with two dashes, the line is a flag of the form's
    /// command line.
    pub lines: Vec<(&'static str, String)>,
    pub inputs: Vec<TextInput>,
    pub focus: usize,
    pub error: Option<String>,
    pub about: Option<Item>,
    pub submit: Submit,
    pub builder: Option<Builder>,
    /// Whether lines that weren't changed are left out of the command line. A line that was emptied is kept.
    pub only_changed: bool,
    /// The refused edit that it corrects.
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
        fields: &[(&'static str, &str)],
        submit: Submit,
    ) -> Self {
        let lines = fields.iter().map(|(label, text)| (*label, (*text).to_owned())).collect();
        let inputs = fields.iter().map(|(_, text)| TextInput::new(*text)).collect();
        Self {
            title: title.into(),
            note,
            words: Vec::new(),
            lines,
            inputs,
            focus: 0,
            error: None,
            about: None,
            submit,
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

    /// Opens the form. If it was left, or if the edit that it made last was refused or discarded, it has the texts of then.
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
}

pub(super) fn on_key(
    model: &mut Model,
    mut form: Box<Form>,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    let (before, lines) = (form.focus, form.lines.len().max(1));
    match key.code {
        KeyCode::Tab | KeyCode::Down => form.focus = (before + 1) % lines,
        KeyCode::BackTab | KeyCode::Up => form.focus = (before + lines - 1) % lines,
        KeyCode::Enter if before + 1 < lines => form.focus += 1,
        KeyCode::Enter => match (form.submit)(model, &form, fx) {
            Ok(()) => return None,
            Err(why) => form.error = Some(why),
        },
        _ => {
            if form.inputs.get_mut(before).is_some_and(|input| input.edit(key)) {
                form.error = None;
            }
        }
    }
    let focus = form.focus;
    if let Some(input) = form.inputs.get_mut(focus).filter(|_| focus != before) {
        input.select();
    }
    Some(Overlay::Form(form))
}

pub(super) fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect, form: &Form) {
    let theme = &model.theme;
    let said = form
        .error
        .as_ref()
        .map_or((form.note.to_owned(), theme.dim), |error| (format!("✗ {error}"), theme.bad));
    let below = boxed_text(canvas, area, &form.title, [said], form.lines.len());
    // On a small screen the lines scroll with the focus.
    let top = (form.focus + 1).saturating_sub(usize::from(below.height));
    let lines = form.lines.iter().zip(&form.inputs).enumerate().skip(top);
    for ((at, ((label, _), input)), y) in lines.zip(below.top()..below.bottom()) {
        field(
            canvas,
            Rect { y, ..below },
            &format!("{:<12}", label.trim_start_matches('-')),
            input,
            at == form.focus,
        );
    }
}

/// Draws a box with a text and `rows` other lines. Returns the area for these: at least three of them, however long the text is.
fn boxed_text(
    canvas: &mut Canvas<'_>,
    area: Rect,
    title: &str,
    text: impl IntoIterator<Item = TextLine>,
    rows: usize,
) -> Rect {
    const WIDE: u16 = 72;
    let text = folded(text, usize::from(WIDE.min(area.width)).saturating_sub(4));
    let height = |lines: usize| u16::try_from(lines).unwrap_or(u16::MAX);
    let inner = boxed(canvas, area, (WIDE, height(text.len() + rows + 3).max(9)), title);
    let above = height(text.len() + 1).min(inner.height.saturating_sub(height(rows.min(3))));
    canvas.lines(Rect { height: above, ..inner }, &text);
    Rect { y: inner.y + above, height: inner.height - above, ..inner }
}
