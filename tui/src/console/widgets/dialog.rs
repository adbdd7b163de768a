//! Overlays: dialogs that lie on top of a view and take the keys. They are help, palette, pickers, forms, confirmations and
//! new secrets. All forms share one type, and so do all pickers and all confirmations; each value brings its texts and the
//! function that is called at the end.

use bailiwick_policy::impact::counted;
use bailiwick_policy::query::Item;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::layout::{Margin, Position, Rect};
use ratatui::style::Style;
use ratatui::widgets::{Block, BorderType, Clear, Widget};
use unicode_width::UnicodeWidthChar;

use super::canvas::{Canvas, TextLine, folded, width};
use super::command_form::Builder;
use super::table::{Column, Table};
use super::{help, palette};
use crate::cli::import::Tried;
use crate::cli::invocation::Invocation;
use crate::console::effect::{Effect, Effects};
use crate::console::model::{Model, Tone};
use crate::console::query::{Query, QueryKey};
use crate::console::screen::View;
use crate::console::screens::{answers, records};
use crate::console::stage::{Phase, Risk, StagedId, pipeline};
use crate::console::text_input::TextInput;

pub const PICKER_ROWS: usize = 13;

/// A dialog on top of the view, which takes the keys.
#[derive(Clone, Debug)]
pub enum Overlay {
    Help {
        scroll: usize,
    },
    Palette {
        input: TextInput,
        cursor: usize,
    },
    Picker(Picker),
    Form(Box<Form>),
    Confirm(Box<Confirm>),
    /// The first of the secrets, and whether the operator was warned that it is forgotten when the dialog closes.
    Secret {
        warned: bool,
    },
}

#[derive(Clone, Debug)]
pub struct Picker {
    title: &'static str,
    /// The view whose records are listed, and then those that Tab leads to.
    views: Vec<View>,
    /// The filter for these records.
    filter: &'static str,
    pub input: TextInput,
    pick: fn(&mut Model, &Item),
    /// The row that it is about, if it is about one.
    row: Option<String>,
}

impl Picker {
    pub fn open(
        model: &mut Model,
        title: &'static str,
        views: &[View],
        pick: fn(&mut Model, &Item),
    ) {
        model.lists.remove(&QueryKey::Picker);
        model.requests.forget(QueryKey::Picker);
        model.overlay = Some(Overlay::Picker(Self {
            title,
            views: views.to_vec(),
            filter: "",
            input: TextInput::default(),
            pick,
            row: None,
        }));
    }

    /// Opens a picker of something for the row under the cursor. If that isn't there any more, nothing is done.
    pub fn open_for_row(
        model: &mut Model,
        title: &'static str,
        view: View,
        pick: fn(&mut Model, &Item),
    ) {
        let row = target(model);
        Self::open(model, title, &[view], pick);
        if let Some(Overlay::Picker(picker)) = &mut model.overlay {
            // An inactive access group can't be allocated.
            picker.filter = if view == View::Groups { "status:active" } else { "" };
            picker.row = row;
        }
    }

    fn view(&self) -> View {
        self.views.first().copied().unwrap_or_default()
    }
}

/// The row that a picker is about; none if it is about marked ones.
fn target(model: &Model) -> Option<String> {
    let is_about_marks = !model.marks(model.view).is_empty();
    model.item().filter(|_| !is_about_marks).map(Item::key)
}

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

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Act {
    Send(StagedId),
    /// Runs an import or a membership change after its dry run.
    Run(Invocation, Tried),
    Quit,
}

/// A question whose risk decides how it is answered.
#[derive(Clone, Debug)]
pub struct Confirm {
    text: Vec<String>,
    pub risk: Risk,
    /// Whether yes has the focus. No has it first.
    on_yes: bool,
    input: TextInput,
    act: Act,
}

impl Confirm {
    pub fn open(model: &mut Model, text: Vec<String>, risk: Risk, act: Act) {
        let confirm = Self { text, risk, on_yes: false, input: TextInput::default(), act };
        model.overlay = Some(Overlay::Confirm(Box::new(confirm)));
    }

    /// The staged edit that it is about.
    pub fn staged(&self) -> Option<StagedId> {
        if let Act::Send(staged) = self.act { Some(staged) } else { None }
    }
}

/// Whether the question is open that comes before quitting.
pub fn asks_to_quit(model: &Model) -> bool {
    matches!(&model.overlay, Some(Overlay::Confirm(confirm)) if confirm.act == Act::Quit)
}

/// Quits, or asks first if anything would be lost.
pub fn ask_to_quit(model: &mut Model, _: &mut Effects) {
    if let Some(Overlay::Secret { warned: warned @ false }) = &mut model.overlay {
        return *warned = true;
    }
    if let Some(Overlay::Form(form)) =
        model.overlay.take_if(|overlay| matches!(overlay, Overlay::Form(_)))
    {
        form.keep(model);
        return model.notify(Tone::Plain, "form closed; press ctrl-c again to quit");
    }
    let under_way = model.stage.under_way();
    let staged = model.stage.edits.len() - under_way;
    let (runs, imports) = (model.jobs.is_running, model.jobs.is_import());
    let lost = [
        (staged > 0, format!("{} will be discarded.", counted(staged as u64, "pending change"))),
        (
            under_way > 0,
            format!(
                "{} in flight may still be applied. Request IDs are printed on exit so that you \
                 can check the outcome.",
                counted(under_way as u64, "change")
            ),
        ),
        (
            runs && imports,
            "The running import will stop. Run `bailiwick jobs` to see how to resume it."
                .to_owned(),
        ),
        (
            runs && !imports,
            "The running membership change may continue. Check it with `bailiwick cluster status`."
                .to_owned(),
        ),
    ];
    let text: Vec<_> = lost.into_iter().filter(|(is_so, _)| *is_so).map(|(_, text)| text).collect();
    model.quit = text.is_empty() || asks_to_quit(model);
    if !model.quit {
        Confirm::open(model, text, Risk::Plain, Act::Quit);
    }
}

pub fn queries(model: &Model) -> Vec<Query> {
    match &model.overlay {
        Some(Overlay::Picker(picker)) => {
            let listed = (picker.view().screen().list)(picker.filter).ok();
            listed
                .map(|(list, _)| {
                    Query::rows(model, QueryKey::Picker, list, picker.input.value().trim())
                })
                .into_iter()
                .collect()
        }
        Some(Overlay::Palette { input, .. }) => palette::queries(model, input.value().trim()),
        _ => Vec::new(),
    }
}

/// Handles a key for the overlay. The overlay is taken out of the model meanwhile, and put back unless it closes.
pub fn on_key(model: &mut Model, key: &KeyEvent, fx: &mut Effects) {
    let Some(overlay) = model.overlay.take() else { return };
    let stays = match overlay {
        Overlay::Secret { warned } => secret_key(model, warned, key, fx),
        Overlay::Form(form) if key.code == KeyCode::Esc => {
            form.keep(model);
            None
        }
        _ if key.code == KeyCode::Esc => None,
        Overlay::Help { scroll } => help::on_key(model, scroll, key, fx),
        Overlay::Palette { input, cursor } => palette::on_key(model, input, cursor, key, fx),
        Overlay::Picker(picker) => picker_key(model, picker, key),
        Overlay::Form(form) => form_key(model, form, key, fx),
        Overlay::Confirm(confirm) => confirm_key(model, confirm, key, fx),
    };
    // The key may have opened another overlay.
    if stays.is_some() {
        model.overlay = stays;
    }
}

/// Inserts a pasted text into the line that has the focus. A name that confirms a change must be typed and can't be pasted.
/// Returns false if the line has no room for it.
pub fn on_paste(model: &mut Model, pasted: &str) -> bool {
    match &mut model.overlay {
        Some(Overlay::Palette { input, .. }) => input.insert(pasted),
        Some(Overlay::Picker(picker)) => picker.input.insert(pasted),
        Some(Overlay::Form(form)) => {
            form.inputs.get_mut(form.focus).is_none_or(|input| input.insert(pasted))
        }
        _ => true,
    }
}

fn picker_key(model: &mut Model, mut picker: Picker, key: &KeyEvent) -> Option<Overlay> {
    let step = match key.code {
        KeyCode::Up => -1,
        KeyCode::Down => 1,
        KeyCode::PageUp => -10,
        KeyCode::PageDown => 10,
        KeyCode::Tab if picker.views.len() > 1 => {
            picker.views.rotate_left(1);
            Picker::open(model, picker.title, &picker.views, picker.pick);
            return None;
        }
        KeyCode::Enter => {
            let Some(item) = model.row(QueryKey::Picker).cloned() else {
                return Some(Overlay::Picker(picker));
            };
            if picker.row.is_some() && target(model) != picker.row {
                model.notify(Tone::Warn, "cancelled: the selected row is no longer in the list");
            } else {
                (picker.pick)(model, &item);
            }
            return None;
        }
        _ => {
            picker.input.edit(key);
            0
        }
    };
    if let Some(list) = model.lists.get_mut(&QueryKey::Picker) {
        list.step(step);
    }
    Some(Overlay::Picker(picker))
}

fn form_key(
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

fn confirm_key(
    model: &mut Model,
    mut confirm: Box<Confirm>,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    let yes = match (&confirm.risk, key.code) {
        (Risk::Plain | Risk::Typed(_), KeyCode::Enter) => confirm.on_yes,
        (Risk::Loss, KeyCode::Char('Y')) => !key.modifiers.contains(KeyModifiers::CONTROL),
        _ => false,
    };
    if yes {
        match confirm.act {
            Act::Quit => model.quit = true,
            _ if model.read_only => {
                model.notify(Tone::Warn, "cannot apply the change: the console is read-only")
            }
            Act::Send(staged) => pipeline::send(model, staged, fx),
            Act::Run(command, tried) => answers::run(model, command, tried, fx),
        }
        return None;
    }
    match (&confirm.risk, key.code) {
        (Risk::Typed(wanted), KeyCode::Enter) => {
            model.notify(
                Tone::Warn,
                format!("type `{wanted}` exactly to confirm, or press esc to cancel"),
            );
            confirm.input.select();
        }
        // Enter while no has the focus.
        (_, KeyCode::Enter) => return None,
        (Risk::Plain, KeyCode::Tab | KeyCode::BackTab | KeyCode::Left | KeyCode::Right) => {
            confirm.on_yes = !confirm.on_yes
        }
        (Risk::Plain, KeyCode::Char(side @ ('h' | 'l'))) => confirm.on_yes = side == 'l',
        (Risk::Typed(wanted), _) => {
            confirm.input.edit(key);
            confirm.on_yes = confirm.input.value() == wanted;
        }
        (Risk::Plain | Risk::Loss, _) => {}
    }
    Some(Overlay::Confirm(confirm))
}

/// Only a second Esc in a row closes the dialog: many people press Esc to leave the screen below just as the secret appears, and no
/// terminal says whether it has put a text on its clipboard.
fn secret_key(
    model: &mut Model,
    warned: bool,
    key: &KeyEvent,
    fx: &mut Effects,
) -> Option<Overlay> {
    if key.code == KeyCode::Esc && warned {
        let (what, _) = model.secrets.pop_front()?;
        model.notify(Tone::Plain, format!("the {what} cannot be shown again"));
        return None;
    }
    if key.code == KeyCode::Char('y') {
        fx.extend(model.secrets.front().map(|(_, token)| Effect::Copy(token.reveal().to_owned())));
        model.notify(Tone::Plain, "copied to the clipboard: save it before you close this dialog");
    }
    Some(Overlay::Secret { warned: key.code == KeyCode::Esc })
}

/// Keys of an overlay, for the key bar.
pub fn hints(overlay: &Overlay) -> Vec<(&'static str, &'static str)> {
    match overlay {
        Overlay::Help { .. } => {
            vec![("esc", "Close"), ("up/down", "Scroll"), ("y", "Copy command")]
        }
        Overlay::Palette { .. } => vec![("enter", "Open"), ("up/down", "Move"), ("esc", "Close")],
        Overlay::Picker(picker) if picker.views.len() > 1 => {
            vec![("enter", "Select"), ("tab", "Next list"), ("esc", "Close")]
        }
        Overlay::Picker(_) => vec![("enter", "Select"), ("up/down", "Move"), ("esc", "Close")],
        Overlay::Form(_) => {
            vec![("enter", "Next/Submit"), ("tab", "Next field"), ("esc", "Cancel")]
        }
        Overlay::Confirm(confirm) => match (&confirm.risk, &confirm.act) {
            (Risk::Plain, Act::Quit) => {
                vec![("tab", "Switch button"), ("enter", "Select"), ("esc", "Cancel")]
            }
            (Risk::Plain, _) => {
                vec![("tab", "Switch button"), ("enter", "Select"), ("esc", "Cancel")]
            }
            (Risk::Loss, _) => vec![("Y", "Apply"), ("enter", "Cancel"), ("esc", "Cancel")],
            (Risk::Typed(_), _) => vec![("enter", "Apply"), ("esc", "Cancel")],
        },
        Overlay::Secret { .. } => vec![("y", "Copy"), ("esc", "Close (press twice)")],
    }
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    match &model.overlay {
        None => {}
        Some(Overlay::Help { scroll }) => help::draw(model, canvas, area, *scroll),
        Some(Overlay::Palette { input, cursor }) => {
            palette::draw(model, canvas, area, input, *cursor)
        }
        Some(Overlay::Picker(picker)) => {
            let inner = boxed(canvas, area, (80, 18), picker.title);
            field(canvas, inner, "/", &picker.input, true);
            let rows = Rect { y: inner.y + 1, height: inner.height.saturating_sub(1), ..inner };
            let screen = picker.view().screen();
            let columns: Vec<Column> = screen.fields.iter().map(|field| field.column).collect();
            let table = Table::new(screen.title, &columns, true);
            table.list(canvas, rows, model, QueryKey::Picker, ("No items", ""), |_, item| {
                records::cells(model, screen.fields, item).into()
            });
        }
        Some(Overlay::Form(form)) => {
            let said = form.error.as_ref().map_or((form.note.to_owned(), theme.dim), |error| {
                (format!("✗ {error}"), theme.bad)
            });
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
        Some(Overlay::Confirm(confirm)) => draw_confirm(canvas, area, confirm),
        Some(Overlay::Secret { warned }) => {
            let Some((what, token)) = model.secrets.front() else { return };
            // The file would keep a secret that is to be shown only once.
            let secret = if model.masked { "(redacted)" } else { token.reveal() };
            let closing = if *warned {
                ("Have you saved it? Press esc again to close this dialog.", theme.warn)
            } else {
                ("Press esc twice to close this dialog.", theme.dim)
            };
            let lines = [
                ("Save this secret now. It cannot be shown again.", theme.text),
                ("", theme.text),
                (secret, theme.accent),
                ("", theme.text),
            ];
            let lines = lines
                .into_iter()
                .chain([("Press y to copy it to the clipboard.", theme.text), closing]);
            boxed_text(
                canvas,
                area,
                &format!("New {what}"),
                lines.map(|(line, style)| (line.to_owned(), style)),
                0,
            );
        }
    }
}

fn draw_confirm(canvas: &mut Canvas<'_>, area: Rect, confirm: &Confirm) {
    let theme = canvas.theme;
    // The first line says what is done, the others what comes of it.
    let rest = if confirm.risk == Risk::Plain { theme.text } else { theme.warn };
    let styles = std::iter::once(theme.text).chain(std::iter::repeat(rest));
    let (title, no, yes) = match (&confirm.act, &confirm.risk) {
        (Act::Quit, _) => ("Quit?", "Cancel", "Quit"),
        (_, Risk::Plain) => ("Confirm change", "Cancel", "Apply"),
        (_, Risk::Loss) => ("Confirm change", "Cancel", "Apply (Y)"),
        (_, Risk::Typed(_)) => ("Confirm change", "Cancel", "Apply (enter)"),
    };
    let inner = boxed_text(canvas, area, title, confirm.text.iter().cloned().zip(styles), 3);
    match &confirm.risk {
        Risk::Plain => {}
        Risk::Loss => canvas.text(
            (inner.x, inner.y),
            inner.width,
            "This change removes access. Press capital Y to apply.",
            theme.warn,
        ),
        Risk::Typed(wanted) => {
            field(canvas, inner, &format!("Type {wanted} to confirm:"), &confirm.input, true)
        }
    }
    let foot = inner.bottom().saturating_sub(1);
    for (x, name, focused) in [(inner.x, no, !confirm.on_yes), (inner.x + 14, yes, confirm.on_yes)]
    {
        let (button, style): (String, Style) = if focused {
            (format!("[ {name} ]"), theme.cursor)
        } else {
            (format!("  {name}  "), theme.dim)
        };
        canvas.text((x, foot), width(&button), &button, style);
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

/// Draws a box in the middle of an area. Returns the area inside it.
pub fn boxed(canvas: &mut Canvas<'_>, area: Rect, size: (u16, u16), title: &str) -> Rect {
    let (wide, high) = (size.0.min(area.width), size.1.min(area.height));
    let outer = Rect {
        x: area.x + (area.width - wide) / 2,
        y: area.y + (area.height - high) / 2,
        width: wide,
        height: high,
    };
    Clear.render(outer, canvas.buffer);
    Block::bordered()
        .border_type(BorderType::Rounded)
        .border_style(canvas.theme.frame_on)
        .render(outer, canvas.buffer);
    canvas.text(
        (outer.x + 2, outer.y),
        wide.saturating_sub(4),
        &format!(" {title} "),
        canvas.theme.accent,
    );
    outer.inner(Margin::new(2, 1))
}

/// Draws a line of input with its label. The terminal's cursor is in the line if it has the focus.
pub fn field(canvas: &mut Canvas<'_>, area: Rect, label: &str, input: &TextInput, focused: bool) {
    let theme = canvas.theme;
    let head = width(label) + 1;
    canvas.text((area.x, area.y), head, label, if focused { theme.accent } else { theme.dim });
    let style = if focused && input.selected { theme.cursor } else { theme.text };
    let room = Rect {
        x: area.x + head,
        width: area.width.saturating_sub(head),
        height: area.height.min(1),
        ..area
    };
    typed(canvas, room, input, style, focused);
}

/// Draws the text of an input line as far as there is room, with the terminal's cursor.
pub fn typed(canvas: &mut Canvas<'_>, area: Rect, input: &TextInput, style: Style, focused: bool) {
    let scroll = input.input.visual_scroll(usize::from(area.width.saturating_sub(1)));
    // A wide character takes two columns.
    let mut passed = 0;
    let is_hidden = |character: &char| {
        passed += UnicodeWidthChar::width(*character).unwrap_or(0);
        passed <= scroll
    };
    let shown: String = input.value().chars().skip_while(is_hidden).collect();
    canvas.text((area.x, area.y), area.width, &shown, style);
    if focused && area.height > 0 {
        let at = u16::try_from(input.input.visual_cursor().saturating_sub(scroll)).unwrap_or(0);
        canvas.cursor =
            Some(Position::new((area.x + at).min(area.right().saturating_sub(1)), area.y));
    }
}
