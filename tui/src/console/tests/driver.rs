//! Drives a console step by step: presses keys, delivers or holds back answers, and reads the
//! screen. There is no runtime and no clock.

use std::collections::VecDeque;

use bailiwick_policy::ids::Tick;
use bailiwick_policy::matrix_cells::Column;
use bailiwick_rpc::api::{OutcomeReply, SubmitRequest, WhoAmI};
use bailiwick_rpc::call::{OutcomeRequest, WhoAmIRequest};
use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use futures::FutureExt;
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::world::{ORG, WALL_MS, retailer};
use crate::api::{Api, CallError, Health, SubmitOutcome, Target};
use crate::cli::answer::{answer, run_confirmed};
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::effect::{Effect, Msg, Read, Response};
use crate::console::keys::Keymap;
use crate::console::model::Model;
use crate::console::query::{QueryKey, Ticket};
use crate::console::runtime::{request, text_of};
use crate::console::screen::{View, open_tab};
use crate::console::screens::view;
use crate::console::theme::{Background, Theme, ThemeName};
use crate::console::update::update;
use crate::testing::Fake;

/// Lists and other answers that tests name.
pub const GROUPS: QueryKey = QueryKey::Rows(View::Groups, 0);
pub const STORES: QueryKey = QueryKey::Rows(View::Allocate, 0);
pub const SHEET: QueryKey = QueryKey::Data(View::Grants, 0);
pub const ENDPOINTS: QueryKey = QueryKey::Rows(View::Endpoints, 0);

/// A console and its cluster. The driver carries all messages between them.
pub struct Driver {
    pub model: Model,
    pub world: Fake,
    /// Effects that nobody has carried out yet.
    pub waiting: VecDeque<Effect>,
    /// Long polls that nothing has come for.
    pub polls: Vec<(Ticket, Read)>,
    /// Writes that were sent, in order.
    pub sent: Vec<SubmitRequest>,
    /// What was copied.
    pub copied: Vec<String>,
    /// If set, the outcome of writes, which then aren't executed.
    pub write_fate: Option<SubmitOutcome>,
    pub now_ms: u64,
    /// What the cluster says that its clock says; none if it doesn't, so that the console goes by
    /// the driver's.
    pub cluster_clock: Option<Tick>,
}

/// What a call in memory returns; none if it waits for something to happen.
pub fn now<T>(call: impl Future<Output = T>) -> Option<T> {
    call.now_or_never()
}

/// The connection that the consoles of tests start with.
pub fn target() -> Target {
    Target { org: ORG.parse().ok(), environment: "dev".to_owned(), ..Target::default() }
}

impl Driver {
    pub fn new(world: Fake, read_only: bool) -> Self {
        let model = Model::new(
            Target { read_only, ..target() },
            Theme::new(ThemeName::Default, Background::Dark),
            Keymap::default(),
        );
        let mut driver = Self {
            model,
            world,
            waiting: VecDeque::new(),
            polls: Vec::new(),
            sent: Vec::new(),
            copied: Vec::new(),
            write_fate: None,
            now_ms: 10_000,
            cluster_clock: None,
        };
        driver.size(120, 40);
        driver.send(Msg::Clock { mono_ms: driver.now_ms, wall_ms: WALL_MS });
        driver
    }

    /// A console at rest over a retailer.
    pub fn settled() -> Self {
        Self::over(retailer())
    }

    /// A console at rest.
    pub fn over(world: Fake) -> Self {
        let mut driver = Self::new(world, false);
        let health = Health {
            node: Some(1),
            address: "127.0.0.1:7001".into(),
            connected: true,
            leader: Some(2),
            ..Health::default()
        };
        driver.send(Msg::Health(health));
        driver.settle();
        driver
    }

    pub fn send(&mut self, msg: Msg) {
        let effects = update(&mut self.model, msg);
        self.waiting.extend(effects);
    }

    pub fn size(&mut self, columns: u16, rows: u16) {
        self.send(Msg::Input(Event::Resize(columns, rows)));
    }

    /// Presses keys before any of their requests is answered.
    pub fn type_ahead(&mut self, keys: &str) -> &mut Self {
        keys.split_whitespace().for_each(|key| self.send(Msg::Input(event_of(key))));
        self.settle();
        self
    }

    /// Presses keys, separated by spaces, by their names in the keymap. `:matrix-roles` stands for
    /// typing "matrix roles" into the palette and pressing Enter.
    pub fn press(&mut self, keys: &str) -> &mut Self {
        for key in keys.split_whitespace() {
            if let Some(text) = key.strip_prefix(':').filter(|text| !text.is_empty()) {
                self.press(":").type_text(&text.replace('-', " ")).press("enter");
            } else {
                self.send(Msg::Input(event_of(key)));
                self.settle();
            }
        }
        self
    }

    /// Shows a view without navigating to it.
    pub fn open(&mut self, view: View) -> &mut Self {
        open_tab(&mut self.model, view);
        self.size(self.model.size.0, self.model.size.1);
        self.settle();
        self
    }

    /// Types a text.
    pub fn type_text(&mut self, text: &str) -> &mut Self {
        for character in text.chars() {
            self.send(Msg::Input(Event::Key(KeyEvent::new(
                KeyCode::Char(character),
                KeyModifiers::NONE,
            ))));
            self.settle();
        }
        self
    }

    /// Lets time pass, a second at a time.
    pub fn seconds(&mut self, seconds: u64) -> &mut Self {
        for _ in 0..seconds {
            self.now_ms += 1_000;
            let wall_ms = WALL_MS + self.now_ms - 10_000;
            self.send(Msg::Clock { mono_ms: self.now_ms, wall_ms });
            self.settle();
        }
        self
    }

    /// Lets time pass without an answer.
    pub fn wait(&mut self, ms: u64) -> &mut Self {
        self.now_ms += ms;
        self.send(Msg::Clock { mono_ms: self.now_ms, wall_ms: WALL_MS });
        self
    }

    /// Carries out whatever is to be done, until nothing is.
    pub fn settle(&mut self) {
        // Each answer may ask for more; none asks for ever.
        for _ in 0..10_000 {
            let Some(effect) = self.waiting.pop_front() else { return };
            self.carry_out(effect);
        }
        panic!("the console never rests");
    }

    /// The cluster that the console is connected to: `world`, unless it has switched.
    fn api(&self) -> &dyn Api {
        match &self.model.connections.current {
            Some(connection) => &*connection.api,
            None => &self.world,
        }
    }

    /// The cluster's answer to a read; none if it waits for something to happen.
    pub fn answer(&self, read: &Read) -> Option<Result<Response, CallError>> {
        match read {
            Read::Answer(asking) => {
                assert_shown_truthfully(&asking.command);
                now(answer(self.api(), asking)).map(|answer| answer.map(Response::Answer))
            }
            Read::WhoAmI => now(self.api().call(WhoAmIRequest::new())).map(|who| {
                who.map(|who| Response::WhoAmI(WhoAmI { now: self.cluster_clock, ..who }))
            }),
            read => now(request(self.api(), read.clone())),
        }
    }

    pub fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::Read { ticket, read, .. } => match self.answer(&read) {
                Some(result) => self.send(Msg::Reply { ticket, result }),
                None => {
                    self.polls.retain(|(poll, _)| poll.key != ticket.key);
                    self.polls.push((ticket, read));
                }
            },
            Effect::Cancel(ticket) => self.polls.retain(|(poll, _)| poll.key != ticket.key),
            Effect::Write(request) => {
                let id = request.request_id;
                let written = match self.write_fate.clone() {
                    Some(written) => written,
                    None => {
                        self.sent.push(request.clone());
                        now(self.api().submit(request)).expect("it answers at once")
                    }
                };
                self.send(Msg::Written { id, written });
                self.wake();
            }
            Effect::AskOutcome { id, .. } => {
                let result =
                    now(self.api().call(OutcomeRequest::new(id))).expect("it answers at once");
                self.send(Msg::Clock { mono_ms: self.now_ms, wall_ms: WALL_MS });
                let known = matches!(result, Ok(OutcomeReply::Known(_)));
                let effects = update(&mut self.model, Msg::Outcome { id, result });
                let asks = |effect: &Effect| matches!(effect, Effect::AskOutcome { .. });
                assert!(known || effects.iter().any(asks), "an unknown outcome is asked for again");
                // Don't ask again at once, so that a test can see the edit wait.
                self.waiting.extend(effects.into_iter().filter(|effect| !asks(effect)));
            }
            Effect::Run(asking) => {
                let told = std::cell::RefCell::new(Vec::new());
                let emit = |line| told.borrow_mut().push(Msg::Progress(line));
                let on_batch = |applied| told.borrow_mut().push(Msg::Batches(applied));
                let ended = now(run_confirmed(self.api(), &asking, emit, &on_batch))
                    .expect("it answers at once");
                told.into_inner().into_iter().for_each(|msg| self.send(msg));
                self.send(Msg::Ended(ended.map_err(|trouble| trouble.to_string())));
                self.wake();
            }
            Effect::Mail(invitation, _) => self.send(Msg::Mailed(Ok(invitation.address()))),
            Effect::Copy(text) => self.copied.push(text),
            Effect::Dump | Effect::Redraw | Effect::CaptureMouse(_) | Effect::Suspend => {}
        }
    }

    /// Answers the long polls that have changes to report.
    pub fn wake(&mut self) {
        for (ticket, read) in std::mem::take(&mut self.polls) {
            match self.answer(&read) {
                Some(result) => self.send(Msg::Reply { ticket, result }),
                None => self.polls.push((ticket, read)),
            }
        }
    }

    /// Cuts the connection to the cluster.
    pub fn cut(&mut self) {
        self.world.down.set(Some(CallError::NoNode(
            "no node answered in time: 127.0.0.1:7001 connection refused".to_owned(),
        )));
        self.send(Msg::Health(Health { failing_over: true, ..self.model.health.clone() }));
        self.send(Msg::Health(Health::default()));
        self.wake();
    }

    /// Takes the reads of a query out of what waits. They are answered late, once a test has put
    /// them back.
    pub fn hold(&mut self, key: QueryKey) -> VecDeque<Effect> {
        let is_its =
            |effect: &Effect| matches!(effect, Effect::Read { ticket, .. } if ticket.key == key);
        let (held, rest) = std::mem::take(&mut self.waiting).into_iter().partition(is_its);
        self.waiting = rest;
        held
    }

    /// Forgets reads of a query: they never come back.
    pub fn drop_reads(&mut self, key: QueryKey) {
        self.waiting
            .retain(|effect| !matches!(effect, Effect::Read { ticket, .. } if ticket.key == key));
    }

    /// The group whose matrix is open.
    pub fn sheet(&self) -> Option<String> {
        match &self.model.matrices.grants.open {
            Some(Column::Group(group)) => Some(group.to_string()),
            _ => None,
        }
    }

    /// The rows of the staged cells.
    pub fn staged_rows(&self) -> Vec<String> {
        self.model.matrices.draft.changes().map(|(_, row, _)| row.to_string()).collect()
    }

    /// What the screen shows.
    pub fn screen(&self) -> String {
        let (columns, rows) = self.model.size;
        let mut terminal =
            Terminal::new(TestBackend::new(columns, rows)).expect("a screen in memory");
        let frame = terminal.draw(|frame| view(&self.model, frame)).expect("it draws");
        text_of(frame.buffer)
    }
}

/// Checks that the command line shown for a subcommand parses to exactly its typed arguments.
fn assert_shown_truthfully(command: &Invocation) {
    if command.words.is_empty() {
        return;
    }
    match Invocation::parse(command.words.clone()) {
        Ok(Parsed::Command(parsed)) => {
            // The due time is chosen in the preview, and is shown as `--when`.
            assert_eq!(parsed, Invocation { due: None, ..command.clone() });
        }
        Ok(Parsed::Help(_)) => panic!("{:?} asks for help", command.words),
        Err(error) => panic!("{:?}: {error}", command.words),
    }
}

/// The event of a key of the table.
pub fn event_of(key: &str) -> Event {
    let (control, key) = key
        .strip_prefix("ctrl-")
        .map_or((KeyModifiers::NONE, key), |key| (KeyModifiers::CONTROL, key));
    let code = match key {
        "enter" => KeyCode::Enter,
        "esc" => KeyCode::Esc,
        "space" => KeyCode::Char(' '),
        "tab" => KeyCode::Tab,
        "backtab" => KeyCode::BackTab,
        "backspace" => KeyCode::Backspace,
        "delete" => KeyCode::Delete,
        "up" => KeyCode::Up,
        "down" => KeyCode::Down,
        "left" => KeyCode::Left,
        "right" => KeyCode::Right,
        "pgup" => KeyCode::PageUp,
        "pgdn" => KeyCode::PageDown,
        "home" => KeyCode::Home,
        "end" => KeyCode::End,
        one => KeyCode::Char(one.chars().next().expect("a character")),
    };
    Event::Key(KeyEvent::new(code, control))
}
