//! The confirmation dialog, which is the same for every change and for quitting.

use bailiwick_policy::impact::counted;
use bailiwick_policy::risk::RiskLevel;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::layout::Rect;

use super::canvas::{Canvas, TextLine, folded, width};
use super::dialog::{Overlay, boxed, buttons, field};
use crate::cli::import::Tried;
use crate::cli::invocation::Invocation;
use crate::console::effect::Effects;
use crate::console::model::{Model, Tone};
use crate::console::screens::answers;
use crate::console::stage::{StagedId, pipeline, together};
use crate::console::text_input::TextInput;

const WIDTH: u16 = 76;
/// The lines that Page Up and Page Down scroll.
const PAGE_LINES: isize = 5;
/// The columns that the prompt must leave for typing the name.
const INPUT_WIDTH_MIN: u16 = 12;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Act {
    Send(StagedId),
    SendAll(Box<together::Run>),
    DiscardAll,
    /// Runs an import or a membership change after its dry run.
    Run(Invocation, Tried),
    Quit,
}

/// How a question is answered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Risk {
    /// The dialog starts on the confirming button.
    Plain,
    /// The dialog starts on Cancel.
    Loss,
    /// Typing this name confirms it.
    Typed(String),
}

impl Risk {
    /// How a change is confirmed, given the node's assessment if there is one.
    pub fn for_level(level: Option<RiskLevel>, name: String) -> Self {
        match level {
            Some(RiskLevel::Low | RiskLevel::Sensitive) => Self::Plain,
            Some(RiskLevel::Loss) | None => Self::Loss,
            Some(RiskLevel::Severe) => Self::Typed(name),
        }
    }

    /// Like [`Self::for_level`], for a change of no single object.
    pub fn in_org(model: &Model, level: Option<RiskLevel>) -> Self {
        let org = model.org.as_ref().map_or("platform", |org| org.as_str());
        Self::for_level(level, org.to_owned())
    }
}

/// A question whose risk decides how it is answered.
#[derive(Clone, Debug)]
pub struct Confirm {
    text: Vec<TextLine>,
    pub risk: Risk,
    /// Whether the confirming button has the focus.
    is_yes_focused: bool,
    input: TextInput,
    /// The first visible line of a text that doesn't fit.
    scroll: usize,
    act: Act,
}

impl Confirm {
    /// Opens the dialog. The first line says what is done, and the others what follows from it.
    pub fn open(model: &mut Model, text: Vec<String>, risk: Risk, act: Act) {
        let theme = model.theme;
        let styles = std::iter::once(theme.title).chain(std::iter::repeat(theme.text));
        let mut text: Vec<TextLine> = text.into_iter().zip(styles).collect();
        if risk == Risk::Loss {
            let line = ("✗ This change can remove access".to_owned(), theme.bad);
            text.insert(text.len().min(1), line);
        }
        Self::open_styled(model, text, risk, act);
    }

    /// Opens the dialog with a text that states any loss itself.
    pub fn open_styled(model: &mut Model, text: Vec<TextLine>, risk: Risk, act: Act) {
        let is_yes_focused = risk == Risk::Plain && !matches!(act, Act::Quit | Act::DiscardAll);
        let confirm =
            Self { text, risk, is_yes_focused, input: TextInput::default(), scroll: 0, act };
        model.overlay = Some(Overlay::Confirm(Box::new(confirm)));
    }

    /// The staged edit that the dialog is about.
    pub fn staged(&self) -> Option<StagedId> {
        if let Act::Send(staged) = self.act { Some(staged) } else { None }
    }

    pub(super) fn hints(&self) -> Vec<(&'static str, &'static str)> {
        match self.risk {
            Risk::Typed(_) => vec![("enter", "Apply"), ("esc", "Cancel")],
            Risk::Plain | Risk::Loss => vec![
                ("y", self.yes_label()),
                ("n/esc", "Cancel"),
                ("tab", "Switch button"),
                ("enter", "Select"),
            ],
        }
    }

    fn yes_label(&self) -> &'static str {
        match self.act {
            Act::Quit => "Quit",
            Act::DiscardAll => "Discard",
            Act::Send(_) | Act::SendAll(_) | Act::Run(..) => "Apply",
        }
    }

    /// The rows below the text: a blank one, the name to type, and the buttons.
    fn footer_rows(&self) -> u16 {
        if matches!(self.risk, Risk::Typed(_)) { 3 } else { 2 }
    }

    /// The wrapped text, and the number of its lines that fit when the dialog is in `area`.
    fn layout(&self, area: Rect) -> (Vec<TextLine>, u16) {
        let columns = usize::from(WIDTH.min(area.width)).saturating_sub(4);
        let text = folded(self.text.iter().cloned(), columns);
        let room = area.height.saturating_sub(2 + self.footer_rows());
        let rows = u16::try_from(text.len()).unwrap_or(u16::MAX).min(room);
        (text, rows)
    }

    fn scroll_by(&mut self, area: Rect, lines: isize) {
        let (text, rows) = self.layout(area);
        let end = text.len().saturating_sub(usize::from(rows));
        self.scroll = self.scroll.saturating_add_signed(lines).min(end);
    }
}

/// Whether the question that comes before quitting is open.
pub fn asks_to_quit(model: &Model) -> bool {
    matches!(&model.overlay, Some(Overlay::Confirm(confirm)) if confirm.act == Act::Quit)
}

/// Quits, or asks first if anything would be lost.
pub fn ask_to_quit(model: &mut Model, _: &mut Effects) {
    // The first attempt only warns of an open secret, or closes an open form.
    if let Some(Overlay::Secret { warned: warned @ false }) = &mut model.overlay {
        *warned = true;
        return;
    }
    if let Some(Overlay::Form(form)) =
        model.overlay.take_if(|overlay| matches!(overlay, Overlay::Form(_)))
    {
        form.keep(model);
        return model.notify(Tone::Plain, "form closed; press ctrl-c again to quit");
    }

    let text = lost_by_quitting(model);
    model.quit = text.is_empty() || asks_to_quit(model);
    if !model.quit {
        Confirm::open(model, text, Risk::Plain, Act::Quit);
    }
}

fn lost_by_quitting(model: &Model) -> Vec<String> {
    let under_way = model.stage.under_way();
    let staged = model.stage.edits.len() - under_way;

    let mut text = Vec::new();
    if staged > 0 {
        text.push(format!("{} will be discarded.", counted(staged as u64, "pending change")));
    }
    if under_way > 0 {
        text.push(format!(
            "{} in flight may still be applied. Request IDs are printed on exit so that you can \
             check the outcome.",
            counted(under_way as u64, "change")
        ));
    }

    if model.jobs.is_running {
        let consequence = if model.jobs.is_import() {
            "The running import will stop. Run `bailiwick import jobs` to see how to resume it."
        } else if model.jobs.is_upgrade() {
            "The running upgrade may continue. Check it with `bailiwick cluster status`."
        } else {
            "The running membership change may continue. Check it with `bailiwick cluster status`."
        };
        text.push(consequence.to_owned());
    }
    text
}

/// Handles a key other than Esc. Returns the dialog if it stays open.
pub(super) fn on_key(
    model: &mut Model,
    mut confirm: Box<Confirm>,
    key: &KeyEvent,
    effects: &mut Effects,
) -> Option<Overlay> {
    let is_control = key.modifiers.contains(KeyModifiers::CONTROL);

    // The arms for a typed name precede the shortcuts, because the name may contain their letters.
    match (&confirm.risk, key.code) {
        (_, KeyCode::Up) => confirm.scroll_by(model.body(), -1),
        (_, KeyCode::Down) => confirm.scroll_by(model.body(), 1),
        (_, KeyCode::PageUp) => confirm.scroll_by(model.body(), -PAGE_LINES),
        (_, KeyCode::PageDown) => confirm.scroll_by(model.body(), PAGE_LINES),
        (_, KeyCode::Enter) if confirm.is_yes_focused => {
            return perform(model, confirm.act, effects);
        }
        (Risk::Typed(name), KeyCode::Enter) => {
            let text = format!("type `{name}` exactly to confirm, or press esc to cancel");
            model.notify(Tone::Warn, text);
            confirm.input.select();
        }
        (Risk::Typed(name), _) => {
            confirm.input.edit(key);
            confirm.is_yes_focused = confirm.input.value() == name;
        }
        _ if is_control => {}
        (_, KeyCode::Char('y' | 'Y')) => return perform(model, confirm.act, effects),
        (_, KeyCode::Enter | KeyCode::Char('n' | 'N')) => return None,
        (_, KeyCode::Tab | KeyCode::BackTab) => confirm.is_yes_focused = !confirm.is_yes_focused,
        (_, KeyCode::Left | KeyCode::Char('h')) => confirm.is_yes_focused = false,
        (_, KeyCode::Right | KeyCode::Char('l')) => confirm.is_yes_focused = true,
        _ => {}
    }
    Some(Overlay::Confirm(confirm))
}

fn perform(model: &mut Model, act: Act, effects: &mut Effects) -> Option<Overlay> {
    match act {
        Act::Quit => model.quit = true,
        Act::DiscardAll => pipeline::discard_all(model),
        // The remaining actions write to the cluster.
        _ if model.read_only => {
            model.notify(Tone::Warn, "cannot apply the change: the console is read-only")
        }
        Act::Send(staged) => pipeline::send(model, staged, effects),
        Act::SendAll(run) => model.stage.run = Some(*run),
        Act::Run(command, tried) => answers::run(model, command, tried, effects),
    }
    None
}

pub(super) fn draw(canvas: &mut Canvas<'_>, area: Rect, confirm: &Confirm) {
    let (text, rows) = confirm.layout(area);
    let title = if confirm.act == Act::Quit { "Quit?" } else { "Confirm change" };
    let inner = boxed(canvas, area, (WIDTH, rows + 2 + confirm.footer_rows()), title);
    canvas.paged(Rect { height: rows, ..inner }, &text, confirm.scroll);

    let last_row = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..inner };
    if let Risk::Typed(name) = &confirm.risk {
        let line = Rect { y: last_row.y.saturating_sub(1), ..last_row };
        draw_name_input(canvas, line, name, &confirm.input);
    }

    let yes = confirm.yes_label();
    let labels = match confirm.risk {
        Risk::Typed(_) => {
            [("Cancel (esc)".to_owned(), KeyCode::Esc), (format!("{yes} (enter)"), KeyCode::Enter)]
        }
        Risk::Plain | Risk::Loss => {
            [("Cancel (n)".to_owned(), KeyCode::Esc), (format!("{yes} (y)"), KeyCode::Char('y'))]
        }
    };
    buttons(canvas, last_row, &labels, Some(usize::from(confirm.is_yes_focused)));
}

/// Draws the input for the confirming name. A long prompt moves to the line above it.
fn draw_name_input(canvas: &mut Canvas<'_>, line: Rect, name: &str, input: &TextInput) {
    let prompt = format!("Type {name} to confirm:");
    if width(&prompt) + INPUT_WIDTH_MIN > line.width {
        canvas.text((line.x, line.y.saturating_sub(1)), line.width, &prompt, canvas.theme.accent);
        field(canvas, line, "›", input, true);
    } else {
        field(canvas, line, &prompt, input, true);
    }
}
