//! The state of the console, as one plain value. Only `update` changes it; the code that draws only
//! reads it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bailiwick_policy::ids::{GroupId, OrgCode, ResourceId, Revision};
use bailiwick_policy::object::Org;
use bailiwick_policy::report::list::Item;
use bailiwick_rpc::api::{At, Receipt, WhoAmI};
use crossterm::event::{Event, KeyCode};
use ratatui::layout::Rect;

use super::command_line::Asked;
use super::keys::Keymap;
use super::listing::Listing;
use super::lookup::WaitingForm;
use super::query::{Load, QueryKey, Requests};
use super::screen::View;
use super::screens::*;
use super::sign_in::SignInState;
use super::stage::{Confirming, Secret, Stage, StagedId};
use super::switch::Connections;
use super::text_input::TextInput;
use super::theme::Theme;
use super::tour;
use super::widgets::dialog::{Form, Overlay};
use crate::api::{Health, Target};

/// Milliseconds of waiting after which the header marks what is shown as stale.
pub const WAIT_MARK_MS: u64 = 100;
/// Milliseconds of waiting after which the header shows the time, and Esc stops waiting.
pub const WAIT_CANCEL_MS: u64 = 1_000;
/// Columns up to which side panes are left out.
pub const NARROW_COLUMNS: u16 = 84;
/// Columns and rows below which nothing useful can be shown.
pub const SMALLEST: (u16, u16) = (60, 15);
/// Rows from which the header has a line for the sections.
const SECTIONS_ROWS_MIN: u16 = 20;
/// Rows of the header, without the line for the sections.
const HEADER_ROWS: u16 = 2;
/// Rows below the body, without the tour.
const FOOTER_ROWS: u16 = 2;
/// Rows of the body that the frame and the headings of a list take.
const LIST_FRAME_ROWS: u16 = 4;

/// The severity of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Tone {
    Good,
    Plain,
    Warn,
    Bad,
}

/// A message at the foot of the screen.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Toast {
    pub text: String,
    pub tone: Tone,
    /// When the message disappears, by the monotonic clock.
    pub until_ms: u64,
}

/// The position in the rows that a view makes itself, and in the text beside them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Cursor {
    /// The row under the cursor.
    pub at: usize,
    /// The first row on the screen.
    pub top: usize,
    /// The number of lines that are scrolled out of sight at the top of the text.
    pub scroll: usize,
}

/// The whole state of the console.
#[derive(Clone, Debug, Default)]
pub struct Model {
    /// Columns and rows of the terminal.
    pub size: (u16, u16),
    /// The monotonic clock, in milliseconds.
    pub now_ms: u64,
    /// The cluster's clock, in milliseconds since 1970; this machine's clock until the cluster has
    /// reported its time.
    pub wall_ms: u64,
    pub theme: Theme,
    pub keymap: Keymap,
    /// The cluster that the console is connected to.
    pub target: Target,
    pub connections: Connections,
    pub read_only: bool,
    /// The org that the console shows; none until the caller's own org is known.
    pub org: Option<OrgCode>,
    pub org_record: Option<Arc<Org>>,
    /// The number of stores and of tills in the org.
    pub org_counts: (u64, u64),
    /// Whether the caller sees no org, because there is none or none that it may see.
    pub no_org: bool,
    pub who: Option<WhoAmI>,
    pub health: Health,
    /// The highest revision seen.
    pub revision: Revision,
    /// The receipt of the last change made from here.
    pub receipt: Option<Receipt>,
    pub requests: Requests,
    pub lists: BTreeMap<QueryKey, Listing>,
    /// The queries whose answers the view and its overlay show.
    pub shown: Vec<QueryKey>,
    pub view: View,
    pub history: Vec<View>,
    pub history_at: usize,
    pub last_view: Option<View>,
    pub filters: BTreeMap<View, TextInput>,
    /// Whether the filter of the view is being typed.
    pub is_filtering: bool,
    pub cursors: BTreeMap<View, Cursor>,
    pub overlay: Option<Overlay>,
    /// The last key, and when it was pressed by the monotonic clock.
    pub last_key: Option<(u64, KeyCode)>,
    /// Keys and pastes that wait for the list they are meant for.
    pub typeahead: Vec<Event>,
    /// Whether the console is frozen and doesn't follow changes.
    pub frozen: bool,
    /// The screens on which the user has asked for unused built-in objects.
    pub views_with_built_ins: BTreeSet<View>,
    pub toast: Option<Toast>,
    pub stage: Stage,
    pub pending: pending::Pending,
    /// What is to be confirmed as soon as its preview is there, unless another key
    /// is pressed before.
    pub confirming: Option<Confirming>,
    /// The last change made from this console, which can be undone, and its title.
    pub last_commit: Option<(Revision, String)>,
    /// The changes that were confirmed together with the last one, the oldest first.
    pub earlier_commits: Vec<(Revision, String)>,
    /// The changes whose undo is still to be staged, the last one first.
    pub undo_queue: Vec<(Revision, String)>,
    pub cluster: cluster::Cluster,
    /// The pane of a screen of records that has the focus: 0 is its list, the others are its tabs.
    pub panes: BTreeMap<View, u8>,
    /// A new record, which gets the cursor when its list is next read.
    pub select_when_listed: Option<(View, String, Revision)>,
    pub open_tab: records::OpenTab,
    pub till_stores: tills::TillStores,
    pub marks: BTreeMap<View, marks::Marks>,
    pub matrices: matrices::Matrices,
    /// The position in the matrix of zones.
    pub zone_groups: super::widgets::grid::Viewport,
    pub limits: limits::Limits,
    pub who_can: who_can::WhoCan,
    pub rights: rights::RightsGrid,
    pub review: reviews::rights::OpenReview,
    /// The resource whose endpoints are shown.
    pub resource: Option<ResourceId>,
    pub tree: tree::Tree,
    pub suggest: suggest::Suggest,
    pub denials: denies::Denials,
    pub explain: explain::Explain,
    pub audit: audit::Audit,
    pub answers: answers::Output,
    pub jobs: answers::Output,
    pub import: import::Wizard,
    /// The command lines whose answers are awaited, by their queries.
    pub asked: BTreeMap<QueryKey, Asked>,
    pub waiting_form: Option<Box<WaitingForm>>,
    /// The forms that staged edits come from, and the one that was left last. If an edit is refused
    /// or discarded, its form opens again with its texts.
    pub forms: BTreeMap<StagedId, Box<Form>>,
    /// Secrets that have become valid. The first one is shown until it is closed.
    pub secrets: VecDeque<Secret>,
    /// The step of the tour that comes next.
    pub tour: Option<usize>,
    /// Whether the screen is being written to a file, so that secrets must be hidden.
    pub masked: bool,
    /// Whether the mouse is left to the terminal, for selecting text.
    pub mouse_released: bool,
    pub sign_in: SignInState,
    pub quit: bool,
}

impl Model {
    /// Creates the state of a console that has read nothing yet.
    pub fn new(target: Target, theme: Theme, keymap: Keymap) -> Self {
        Self {
            size: (80, 24),
            theme,
            keymap,
            read_only: target.read_only,
            org: target.org.clone(),
            target,
            history: vec![View::Home],
            ..Self::default()
        }
    }

    /// Starts again for another target, and keeps nothing that came from a cluster.
    pub fn restart(&mut self, target: Target) {
        let mut old = std::mem::take(self);
        old.requests.forget_all();

        *self = Self {
            size: old.size,
            now_ms: old.now_ms,
            wall_ms: old.wall_ms,
            connections: old.connections,
            requests: old.requests,
            mouse_released: old.mouse_released,
            ..Self::new(target, old.theme, old.keymap)
        };
    }

    /// Switches to another org, and keeps only what is known about the cluster.
    pub fn enter(&mut self, org: OrgCode) {
        let health = std::mem::take(&mut self.health);
        let revision = self.revision;
        let receipt = self.receipt.take();
        let who = self.who.take();
        let cluster = std::mem::take(&mut self.cluster);

        self.restart(Target { org: Some(org), ..self.target.clone() });
        *self = Self { health, revision, receipt, who, cluster, ..std::mem::take(self) };
    }

    /// The state that reads ask for: never one older than the last change made from this console.
    pub fn at(&self) -> At {
        self.receipt.clone().map_or(At::Local, At::AtLeast)
    }

    /// Whether the caller sees the whole org, as far as is known.
    pub fn sees_all(&self) -> bool {
        self.who.as_ref().and_then(|who| who.sees_all) != Some(false)
    }

    /// The message for a list without rows, and a hint: `empty`, unless there may be rows that the
    /// caller doesn't see.
    pub fn none<'a>(&self, empty: (&'a str, &'a str)) -> (&'a str, &'a str) {
        if self.sees_all() {
            empty
        } else {
            ("No items are visible to you", "Press ! and run `whoami` to list your permissions.")
        }
    }

    /// Whether side panes are left out.
    pub fn is_narrow(&self) -> bool {
        self.size.0 <= NARROW_COLUMNS
    }

    /// Whether the terminal is too small to show anything useful.
    pub fn is_too_small(&self) -> bool {
        let (columns_min, rows_min) = SMALLEST;
        self.size.0 < columns_min || self.size.1 < rows_min
    }

    /// The part of the screen that a view has to itself.
    pub fn body(&self) -> Rect {
        let above = HEADER_ROWS + u16::from(self.shows_sections());
        let below = FOOTER_ROWS + if self.tour.is_some() { tour::LINES } else { 0 };
        let height = self.size.1.saturating_sub(above + below);
        Rect { x: 0, y: above, width: self.size.0, height }
    }

    /// Whether the terminal is tall enough to spare a line for the sections.
    pub fn shows_sections(&self) -> bool {
        self.size.1 >= SECTIONS_ROWS_MIN
    }

    /// The approximate number of rows that a list shows: the body without frame and headings.
    pub fn list_rows(&self) -> usize {
        usize::from(self.body().height.saturating_sub(LIST_FRAME_ROWS)).max(1)
    }

    /// The row under the cursor of a list.
    pub fn row(&self, key: QueryKey) -> Option<&Item> {
        self.lists.get(&key)?.current()
    }

    /// The loaded rows of a list.
    pub fn rows(&self, key: QueryKey) -> &[Item] {
        self.lists.get(&key).map_or(&[], |list| &list.rows)
    }

    /// Whether the answer to a query is there, and if not, why.
    pub fn load(&self, key: QueryKey) -> Load {
        let is_main_query = self.view.age_query() == Some(key);
        if is_main_query && let Err(filter_error) = (self.view.screen().queries)(self) {
            return Load::Refused(filter_error);
        }

        // An empty list that is being read again counts as loading, whatever its last result was.
        if self.lists.get(&key).is_some_and(|list| list.rows.is_empty() && list.is_expected()) {
            return Load::Loading;
        }

        match self.requests.error(key) {
            Some(error) => Load::Failed(error.clone()),
            None if self.requests.answered(key).is_some() => Load::Ready,
            None => Load::Loading,
        }
    }

    /// The marked records of a view, by their keys.
    pub fn marks(&self, view: View) -> &BTreeMap<String, Item> {
        static NONE: BTreeMap<String, Item> = BTreeMap::new();
        self.marks.get(&view).map_or(&NONE, |marks| &marks.rows)
    }

    /// The object that the cursor is on.
    pub fn item(&self) -> Option<&Item> {
        (self.view.screen().item)(self)
    }

    /// The cursor of a view's own rows.
    pub fn cursor(&self, view: View) -> Cursor {
        self.cursors.get(&view).copied().unwrap_or_default()
    }

    /// The text of a view's filter. While it is being typed, a column at its end that has no value
    /// yet is left out.
    pub fn filter_text(&self, view: View) -> &str {
        let text = self.filters.get(&view).map_or("", |filter| filter.value().trim());
        if self.is_filtering && text.ends_with(':') {
            text.rsplit_once(char::is_whitespace).map_or("", |(before, _)| before)
        } else {
            text
        }
    }

    /// Puts a text into the filter of a view.
    pub fn set_filter(&mut self, view: View, text: &str) {
        self.filters.insert(view, TextInput::new(text));
    }

    /// The org's default group.
    pub fn default_group(&self) -> Option<&GroupId> {
        self.org_record.as_ref()?.default_group.as_ref()
    }

    /// Whether the stores that inherit are open, because the default is not enforced (AG-33).
    pub fn is_default_open(&self) -> bool {
        self.org_record.as_ref().is_some_and(|org| org.default_observe)
    }

    /// How long the view has been waiting for its slowest answer, in milliseconds.
    pub fn waiting_ms(&self) -> Option<u64> {
        let oldest_sent_ms = self.shown.iter().filter_map(|key| self.requests.since(*key)).min()?;
        Some(self.now_ms.saturating_sub(oldest_sent_ms))
    }

    /// Shows a message at the foot of the screen.
    pub fn notify(&mut self, tone: Tone, text: impl Into<String>) {
        let duration_ms = match tone {
            Tone::Good | Tone::Plain => 4_000,
            Tone::Warn => 6_000,
            Tone::Bad => 10_000,
        };
        self.toast = Some(Toast { text: text.into(), tone, until_ms: self.now_ms + duration_ms });
    }
}
