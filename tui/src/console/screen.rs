//! The `Screen` type, the list of all screens, and the history of visited ones.
//!
//! To add a screen, add a file to `screens`, and its view to a section of `views!` below.

use bailiwick_policy::report::list::{Item, List};
use ratatui::layout::Rect;

use super::effect::{Read, Response};
use super::keys::Binding;
use super::model::Model;
use super::query::{Query, QueryKey, keep_reply};
use super::screens::*;
use super::widgets::canvas::{Canvas, TextLine};
use crate::api::CallError;

/// A group of views that one digit key opens. Tab moves among them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Section {
    pub digit: &'static str,
    pub name: &'static str,
    /// The views that have a tab.
    pub views: &'static [View],
    /// The views that open from the palette or from a row. Each has a tab only while it is open.
    pub unlisted: &'static [View],
}

/// Declares the enum `View`: each section with its tabs and, in brackets, its unlisted views. The
/// views that belong to no section come last.
macro_rules! views {
    (
        $(
            $digit:literal $name:literal: $($(#[$default:ident])? $view:ident => $screen:path,)+
            [$($unlisted:ident => $unlisted_screen:path,)*]
        )+
        none: $($other:ident => $other_screen:path,)+
    ) => {
        /// The name of a screen.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
        pub enum View {
            $($($(#[$default])? $view,)+ $($unlisted,)*)+
            $($other,)+
        }

        impl View {
            pub const ALL: &'static [Self] =
                &[$($(Self::$view,)+ $(Self::$unlisted,)*)+ $(Self::$other,)+];

            pub const SECTIONS: &'static [Section] = &[$(
                Section {
                    digit: $digit,
                    name: $name,
                    views: &[$(Self::$view,)+],
                    unlisted: &[$(Self::$unlisted,)*],
                },
            )+];

            /// The screen of this view.
            pub fn screen(self) -> &'static Screen {
                match self {
                    $($(Self::$view => &$screen,)+ $(Self::$unlisted => &$unlisted_screen,)*)+
                    $(Self::$other => &$other_screen,)+
                }
            }
        }
    };
}

views! {
    "1" "Home":
        #[default] Home => home::SCREEN,
        []
    "2" "Stores":
        Allocate => stores::SCREEN,
        Tree => tree::SCREEN,
        Hours => hours::SCREEN,
        Followers => followers::SCREEN,
        [
            Tills => places::TILLS,
            Zones => places::ZONES,
            Concepts => places::CONCEPTS,
        ]
    "3" "People":
        Users => users::USERS,
        UserGroups => users::GROUPS,
        Applications => users::APPLICATIONS,
        [
            Credentials => credentials::SCREEN,
            Directories => directories::SCREEN,
        ]
    "4" "Access":
        Groups => access_groups::SCREEN,
        Sets => bundles::SETS,
        Controls => bundles::CONTROLS,
        Roles => bundles::ROLES,
        Rules => rules::SCREEN,
        [
            Resources => catalogue::RESOURCES,
            Scopes => catalogue::SCOPES,
            Entities => catalogue::ENTITIES,
            Exclusions => exclusions::SCREEN,
        ]
    "5" "Matrix":
        GroupMatrix => matrices::GROUPS,
        SetMatrix => matrices::SETS,
        UserMatrix => matrices::USERS,
        ControlMatrix => matrices::CONTROLS,
        RoleMatrix => matrices::ROLES,
        ZoneMatrix => zone_groups::SCREEN,
        LimitMatrix => limits::SCREEN,
        []
    "6" "Checks":
        Denies => denies::SCREEN,
        Explain => explain::SCREEN,
        WhoCan => who_can::SCREEN,
        [
            Answers => answers::ANSWERS,
            Lint => lint::SCREEN,
        ]
    "7" "Changes":
        Audit => audit::SCREEN,
        Proposals => proposals::SCREEN,
        Schedules => schedules::SCREEN,
        Reviews => reviews::SCREEN,
        [
            Jobs => answers::JOBS,
        ]
    "8" "Cluster":
        Cluster => cluster::SCREEN,
        Orgs => orgs::SCREEN,
        []
    none:
        Grants => grants::SCREEN,
        Endpoints => endpoints::SCREEN,
        Pending => pending::SCREEN,
        Rights => rights::SCREEN,
        Review => reviews::rights::SCREEN,
        Import => import::SCREEN,
        MatrixImport => matrices::import::SCREEN,
        StagedCells => matrices::staged::SCREEN,
        Suggest => suggest::SCREEN,
}

impl View {
    /// The section that this view belongs to.
    pub fn section(self) -> Option<&'static Section> {
        Self::SECTIONS
            .iter()
            .find(|section| section.views.contains(&self) || section.unlisted.contains(&self))
    }

    /// The view's name, as the header shows it.
    pub fn title(self) -> &'static str {
        self.screen().title
    }

    /// The query whose age the header shows: the one that the screen names, or else its main list.
    pub fn age_query(self) -> Option<QueryKey> {
        let screen = self.screen();
        let lists_records = !screen.fields.is_empty();
        screen.age_query.or_else(|| lists_records.then_some(QueryKey::Rows(self, 0)))
    }
}

/// What the arrow keys move through.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Focus {
    /// A list that the cluster sends.
    List(QueryKey),
    /// Rows that the view makes itself, and their number.
    Rows(usize),
    /// A text that scrolls.
    Text,
    /// Rows that the view makes itself, with a text below them. Arrows move through the rows, page
    /// keys scroll the text.
    RowsOverText(usize),
}

/// Everything that the rest of the console knows about a screen. `BLANK` has the defaults.
pub struct Screen {
    pub title: &'static str,
    /// The view that Esc leads to; none for the root.
    pub parent: fn(&Model) -> Option<View>,
    /// Whether the screen shows nothing while no org is chosen. Others list the records of all
    /// orgs.
    pub needs_org: bool,
    /// The screen's own keys, in the order of the help. They take precedence over those that work
    /// everywhere.
    pub keys: &'static [Binding],
    /// The columns that a filter can name, as in `zone:north`; none if the screen has no filter.
    pub filter: Option<&'static str>,
    /// The query whose age the header shows. A screen of records names none, and the header shows
    /// the age of its list.
    pub age_query: Option<QueryKey>,
    /// The query whose answer brings the row that the next key is for; none if that row is there,
    /// or in a list that the cluster sends. Keys typed ahead wait for the answer.
    pub awaits: fn(&Model) -> Option<QueryKey>,
    /// The queries whose answers the screen shows, or why its filter can't be parsed.
    pub queries: fn(&Model) -> Result<Vec<Query>, String>,
    /// Handles the answer to one of the screen's queries. By default it is kept for
    /// `Requests::reply`. Answers to lists go to `query::on_list` instead.
    pub respond: fn(&mut Model, QueryKey, &Read, Result<Response, CallError>),
    /// Updates what the screen derives from the model. Called after each message.
    pub refresh_derived: fn(&mut Model),
    pub focus: fn(&Model) -> Focus,
    /// The object under the cursor. A screen that is opened next shows this object.
    pub item: fn(&Model) -> Option<&Item>,
    /// What `y` copies.
    pub copied: fn(&Model) -> Option<String>,
    /// Opens the screen from the palette.
    pub open: fn(&mut Model, View),
    /// The pane or column that has the focus, and the last one.
    pub pane: fn(&mut Model) -> (&mut u8, u8),
    /// Moves to the pane or column on the right if true, on the left if false.
    pub sideways: fn(&mut Model, bool),
    /// Handles Esc: leaves a selection or a pane. Returns false if there was none.
    pub close: fn(&mut Model) -> bool,
    /// The path to this screen, as the header shows it.
    pub trail: fn(&Model) -> Vec<String>,
    /// The text in which the screen replaces `type:id` with names, before the replacement.
    pub prose: fn(&Model) -> Vec<TextLine>,
    pub draw: fn(&Model, &mut Canvas<'_>, Rect),
    /// The arguments of `bailiwick` that print the same on the command line; none if no command
    /// does.
    pub command_line: fn(&Model) -> Option<Vec<String>>,

    // The rest is for screens of records.
    /// The subcommand that lists, shows and changes them.
    pub noun: &'static str,
    /// Opens the form that creates one.
    pub new: fn(&mut Model),
    /// Opens the form that edits the one under the cursor.
    pub edit: fn(&mut Model),
    /// Parses a filter: returns the list to ask for, and the text that the cluster searches for.
    pub list: fn(&str) -> Result<(List, String), String>,
    /// The message for an empty list, and a hint what to do.
    pub empty: (&'static str, &'static str),
    pub fields: &'static [records::Field],
    pub tabs: &'static [records::Tab],
}

/// A screen that shows nothing and does nothing.
pub const BLANK: Screen = Screen {
    title: "",
    parent: |_| Some(View::Home),
    needs_org: true,
    keys: &[],
    filter: None,
    age_query: None,
    awaits: first_unanswered_query,
    queries: |_| Ok(Vec::new()),
    respond: keep_reply,
    refresh_derived: |_| {},
    focus: |_| Focus::Text,
    item: selected_list_row,
    copied: |model| model.item().map(Item::key),
    open: go,
    pane: record_pane,
    sideways: move_to_adjacent_pane,
    close: |_| false,
    trail: |model| vec![model.view.title().to_owned()],
    prose: |_| Vec::new(),
    draw: |_, _, _| {},
    command_line: |_| None,
    noun: "",
    new: |_| {},
    edit: |_| {},
    list: |text| Ok((List::Orgs, text.to_owned())),
    empty: ("No items", "Press n to create one."),
    fields: &[],
    tabs: &[],
};

/// The screen's main query, while the screen has no rows and the query has no answer. A screen that
/// loads no list gets its rows from that answer.
fn first_unanswered_query(model: &Model) -> Option<QueryKey> {
    match (model.view.screen().focus)(model) {
        Focus::Rows(0) | Focus::RowsOverText(0) => {
            model.view.age_query().filter(|key| model.requests.answered(*key).is_none())
        }
        _ => None,
    }
}

fn selected_list_row(model: &Model) -> Option<&Item> {
    match (model.view.screen().focus)(model) {
        Focus::List(key) => model.row(key),
        Focus::Rows(_) | Focus::Text | Focus::RowsOverText(_) => None,
    }
}

/// The focused pane and the last pane of a screen of records. Pane 0 is the list; the tabs follow.
fn record_pane(model: &mut Model) -> (&mut u8, u8) {
    let last = u8::try_from(model.view.screen().tabs.len()).unwrap_or(0);
    (records::pane_mut(model), last)
}

fn move_to_adjacent_pane(model: &mut Model, to_right: bool) {
    let (pane, last) = (model.view.screen().pane)(model);
    *pane = if to_right { (*pane + 1).min(last) } else { pane.saturating_sub(1) };
}

/// Goes to a view, which replaces the forward history.
pub fn go(model: &mut Model, view: View) {
    if view == model.view {
        return;
    }

    model.history.truncate(model.history_at + 1);
    model.history.push(view);
    travel(model, model.history.len() - 1);
}

/// Goes to an entry of the history.
pub fn travel(model: &mut Model, to: usize) {
    let Some(view) = model.history.get(to).copied() else { return };
    model.history_at = to;
    model.is_filtering = false;

    if view != model.view {
        model.last_view = Some(model.view);
        model.requests.resume();
    }
    model.view = view;
}

/// Shows a view of a section, with the focus on its list. It opens no dialog, so that Tab can move
/// past the view.
pub fn open_tab(model: &mut Model, view: View) {
    go(model, view);
    model.panes.remove(&view);
}
