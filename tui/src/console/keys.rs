//! Key bindings: what each key does, when it is available, and what it is called. Dispatch, key
//! bar, help and palette read them, and the user's configuration can remap them by name.

use std::collections::{BTreeMap, BTreeSet};

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::abilities;
use super::effect::{Effect, Effects};
use super::model::{Model, Tone};
use super::mouse::toggle_mouse;
use super::navigation::{back, can_sort, edge, is_waiting, nearest_tab, next_tab, sort_next, step};
use super::query::QueryKey;
use super::screen::{View, go, open_tab, travel};
use super::screens::records::{has_one_record, keys_of};
use super::screens::{answers, audit, explain, grants, rights, who_can};
use super::stage::pipeline::preview_again;
use super::widgets::dialog::{Overlay, ask_to_quit};
use super::widgets::palette::{self, Purpose};

/// The names of keys that are not characters.
const NAMED: [&str; 15] = [
    "enter",
    "esc",
    "space",
    "tab",
    "backtab",
    "backspace",
    "delete",
    "up",
    "down",
    "left",
    "right",
    "pgup",
    "pgdn",
    "home",
    "end",
];

/// The name of a key, as bindings and the configuration write it: `ctrl-l`, `pgdn`, `a`, `A`. Shift
/// is in the character.
pub fn name_of(key: &KeyEvent) -> String {
    let name = match key.code {
        KeyCode::Char(' ') => "space".to_owned(),
        KeyCode::Char(character) => character.to_string(),
        KeyCode::PageUp => "pgup".to_owned(),
        KeyCode::PageDown => "pgdn".to_owned(),
        other => format!("{other:?}").to_lowercase(),
    };
    if key.modifiers.contains(KeyModifiers::CONTROL) { format!("ctrl-{name}") } else { name }
}

fn check_name(name: &str) -> Result<(), String> {
    let key = name.strip_prefix("ctrl-").unwrap_or(name);
    let is_key = key.chars().count() == 1 || NAMED.contains(&key);
    if is_key {
        Ok(())
    } else {
        Err(format!(
            "invalid key `{name}`: use a name such as `a`, `A`, `ctrl-a`, `enter` or `pgdn`"
        ))
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Binding {
    /// The action's name, by which the configuration can remap it.
    pub name: &'static str,
    /// The action's keys, separated by spaces. The first one is shown. An action without keys is
    /// reached through the palette.
    pub keys: &'static str,
    /// One or two words for the key bar; empty keeps it out of the bar.
    pub label: &'static str,
    /// A line for the help and the palette.
    pub help: &'static str,
    /// Whether the action changes something.
    writes: bool,
    /// Whether the action only moves a cursor. The palette leaves it out.
    pub moves: bool,
    /// Whether the action works without a row under the cursor, so that it doesn't wait for a list
    /// that is loading.
    pub rowless: bool,
    /// Whether the user has the permission for an action that changes nothing.
    is_permitted: fn(&Model) -> bool,
    /// Whether the action is available now; the error says why not.
    precondition: fn(&Model) -> Result<(), &'static str>,
    pub run: Run,
}

pub type Run = fn(&mut Model, &mut Effects);

impl Binding {
    /// Creates a binding that acts on the row under the cursor and is always available.
    pub const fn new(
        name: &'static str,
        keys: &'static str,
        label: &'static str,
        help: &'static str,
        run: Run,
    ) -> Self {
        Self {
            name,
            keys,
            label,
            help,
            writes: false,
            moves: false,
            rowless: false,
            is_permitted: |_| true,
            precondition: |_| Ok(()),
            run,
        }
    }

    /// Creates a binding that changes something.
    pub const fn change(
        name: &'static str,
        keys: &'static str,
        label: &'static str,
        help: &'static str,
        run: Run,
    ) -> Self {
        Self { writes: true, ..Self::new(name, keys, label, help, run) }
    }

    /// Creates a binding that changes the record under the cursor.
    pub const fn change_record(
        name: &'static str,
        keys: &'static str,
        label: &'static str,
        help: &'static str,
        run: Run,
    ) -> Self {
        Self::change(name, keys, label, help, run).when(has_one_record)
    }

    /// Creates a binding that makes something new, which needs no row.
    pub const fn create(
        name: &'static str,
        keys: &'static str,
        label: &'static str,
        help: &'static str,
        run: Run,
    ) -> Self {
        Self::change(name, keys, label, help, run).rowless()
    }

    /// Creates a binding that leads to another view or pane.
    const fn navigate(
        name: &'static str,
        keys: &'static str,
        label: &'static str,
        help: &'static str,
        run: Run,
    ) -> Self {
        Self::new(name, keys, label, help, run).rowless().moves()
    }

    /// Makes the action available only while `precondition` returns `Ok`.
    pub const fn when(self, precondition: fn(&Model) -> Result<(), &'static str>) -> Self {
        Self { precondition, ..self }
    }

    /// Hides the action from users without a permission.
    pub const fn offered_if(self, is_permitted: fn(&Model) -> bool) -> Self {
        Self { is_permitted, ..self }
    }

    pub const fn rowless(self) -> Self {
        Self { rowless: true, ..self }
    }

    const fn moves(self) -> Self {
        Self { moves: true, ..self }
    }

    /// Whether the action is available now; the error says why not. Key bar, help and dispatch all
    /// follow this answer.
    pub fn availability(&self, model: &Model) -> Result<(), &'static str> {
        if self.writes {
            if model.read_only {
                return Err("read-only");
            }
            if !self.is_offered(model, model.view) {
                return Err("you have no permission to make this change");
            }
        } else if !(self.is_permitted)(model) {
            return Err("you have no permission to do this");
        }

        (self.precondition)(model)
    }

    /// Whether the user may perform the action in a view at all, whatever is selected. Other
    /// actions are left out of the key bar, the help and the palette.
    pub fn is_offered(&self, model: &Model, view: View) -> bool {
        if self.writes {
            !model.read_only
                && (self.is_permitted)(model)
                && abilities::allows(model, view, self.name)
        } else {
            (self.is_permitted)(model)
        }
    }

    /// Performs the action, or shows why it isn't available.
    pub fn perform(&self, model: &mut Model, effects: &mut Effects) {
        match self.availability(model) {
            Ok(()) => (self.run)(model, effects),
            // Esc on the home screen and the end of the history need no message.
            Err(_) if self.moves => {}
            Err(reason) => {
                let action = if self.label.is_empty() {
                    self.name.replace('-', " ")
                } else {
                    self.label.to_lowercase()
                };
                model.notify(Tone::Warn, format!("{action}: {reason}"))
            }
        }
    }
}

/// The filter key. Each screen that has a filter has it, after its own keys.
static FILTER: Binding = Binding::new(
    "filter",
    "/",
    "Filter",
    "Filter the list by text, or by COLUMN:VALUE",
    |model, _| {
        model.is_filtering = true;
        model.filters.entry(model.view).or_default().select();
    },
)
.rowless();

/// A binding that opens a tab, or another of its section if the user may not open that one.
macro_rules! go_to {
    ($name:literal, $keys:literal, $help:literal, $view:path) => {
        Binding::navigate($name, $keys, "", $help, |model, _| {
            if let Some(view) = nearest_tab(model, $view) {
                open_tab(model, view);
            }
        })
        .offered_if(|model| nearest_tab(model, $view).is_some())
    };
}

/// The keys that work everywhere, unless a screen binds the same key.
pub static EVERYWHERE: &[Binding] = &[
    Binding::new(
        "pending",
        "p",
        "Pending",
        "Preview, apply or discard pending changes",
        |model, _| go(model, View::Pending),
    )
    .rowless(),
    Binding::navigate(
        "palette",
        ": ctrl-p /",
        "Search",
        "Search for a screen, an action, an object, an organisation or a profile",
        |model, _| palette::open(model, Purpose::Search),
    ),
    Binding::new("help", "?", "Help", "Show this help", |model, _| {
        model.overlay = Some(Overlay::Help { scroll: 0 })
    })
    .rowless(),
    Binding::navigate(
        "back",
        "esc",
        "Back",
        "Go back, clear the filter or cancel a slow request",
        back,
    )
    .when(can_go_back),
    // Profiles bind these actions by name, so the names differ from the sections.
    go_to!("go-pulse", "1", "Home", View::Home),
    go_to!("go-allocate", "2", "Stores: allocation, places, offline stores", View::Allocate),
    go_to!("go-users", "3", "People: users, groups, applications", View::Users),
    go_to!(
        "go-groups",
        "4",
        "Access: access groups, permission sets, controls, roles",
        View::Groups
    ),
    go_to!("go-matrices", "5", "Matrix: permissions and limits", View::GroupMatrix),
    go_to!("go-denials", "6", "Checks: denials, explain, who can", View::Denies),
    go_to!("go-audit", "7", "Changes: audit log, proposals, schedules, reviews", View::Audit),
    go_to!("go-cluster", "8", "Cluster: nodes, organisations", View::Cluster),
    go_to!("go-bundles", "", "Show the permission sets", View::Sets),
    go_to!("go-proposals", "", "Show the proposals", View::Proposals),
    Binding::navigate("go-explain", "", "", "Show the last explanation", |model, _| {
        go(model, View::Explain)
    }),
    Binding::new(
        "matrix",
        "g",
        "",
        "Open the grants of the selected store or bundle; elsewhere, go to the first row",
        |model, _| grants::open_in_force(model),
    )
    .offered_if(|model| abilities::may_open(model, View::Groups)),
    Binding::new("explain", "x", "", "Explain why a request is permitted or denied", |model, _| {
        explain::open(model, View::Explain)
    }),
    Binding::new(
        "who-can",
        "W",
        "",
        "List who can access the selected endpoint, scope or place",
        |model, _| who_can::open(model),
    )
    .offered_if(|model| abilities::may_open(model, View::WhoCan)),
    Binding::new("what-can", "Q", "", "Show the rights of the selected subject", rights::open),
    Binding::new("compare", "c", "", "Compare the access of two subjects", |model, _| {
        answers::compare(model)
    })
    .offered_if(|model| !abilities::is_staff(model)),
    Binding::new("command", "!", "", "Run a bailiwick command", |model, _| answers::any(model))
        .rowless(),
    Binding::change(
        "undo",
        "z",
        "",
        "Undo this session's last change, with a preview",
        |model, _| audit::undo_last(model),
    )
    .when(|model| {
        model.last_commit.as_ref().map(|_| ()).ok_or("no change to undo; press 7 for the audit log")
    }),
    Binding::navigate("last-view", "-", "", "Switch to the previous screen", |model, _| {
        go(model, model.last_view.unwrap_or_default())
    })
    .when(|model| model.last_view.map(|_| ()).ok_or("no previous screen")),
    Binding::navigate("history-back", "[", "", "Go back in the screen history", |model, _| {
        travel(model, model.history_at.saturating_sub(1))
    })
    .when(|model| if model.history_at == 0 { Err("no history") } else { Ok(()) }),
    Binding::navigate(
        "history-forward",
        "]",
        "",
        "Go forward in the screen history",
        |model, _| travel(model, model.history_at + 1),
    )
    .when(
        |model| {
            if model.history_at + 1 >= model.history.len() { Err("no history") } else { Ok(()) }
        },
    ),
    Binding::new("up", "up k", "", "Move up", |model, _| step(model, -1)).moves(),
    Binding::new("down", "down j", "", "Move down", |model, _| step(model, 1)).moves(),
    Binding::navigate("left", "left h", "", "Move left", |model, _| {
        (model.view.screen().sideways)(model, false)
    }),
    Binding::navigate("right", "right l", "", "Move right", |model, _| {
        (model.view.screen().sideways)(model, true)
    }),
    Binding::new("page-up", "pgup ctrl-b", "", "Page up", |model, _| {
        step(model, -(model.list_rows() as isize))
    })
    .moves(),
    Binding::new("page-down", "pgdn ctrl-f", "", "Page down", |model, _| {
        step(model, model.list_rows() as isize)
    })
    .moves(),
    Binding::new("first", "home", "", "Go to the first row", |model, _| edge(model, true)).moves(),
    Binding::new("last", "end G", "", "Go to the last row", |model, _| edge(model, false)).moves(),
    Binding::navigate("next-pane", "tab", "", "Next tab", |model, _| next_tab(model, true)),
    Binding::navigate("previous-pane", "backtab", "", "Previous tab", |model, _| {
        next_tab(model, false)
    }),
    Binding::new("sort", "s", "", "Sort by the next column", |model, _| sort_next(model, false))
        .when(can_sort),
    Binding::new("sort-backwards", "S", "", "Reverse the sort order", |model, _| {
        sort_next(model, true)
    })
    .when(can_sort),
    Binding::new(
        "copy",
        "y",
        "",
        "Copy the selected ID (in Help: the equivalent command)",
        copy_selection,
    ),
    Binding::new("dump", "D", "", "Save the screen to a file", |_, effects| {
        effects.push(Effect::Dump)
    })
    .rowless(),
    Binding::new("tour", "", "", "Tour: start or end the guided tour", toggle_tour).rowless(),
    Binding::new("refresh", "R", "", "Refresh", refresh).rowless(),
    Binding::new("freeze", "F", "", "Freeze or resume live updates", toggle_freeze).rowless(),
    Binding::new(
        "toggle-mouse",
        "M",
        "",
        "Turn the mouse off to select text, or on again",
        toggle_mouse,
    )
    .rowless(),
    Binding::new("redraw", "ctrl-l", "", "Redraw the screen", |_, effects| {
        effects.push(Effect::Redraw)
    })
    .rowless(),
    Binding::new(
        "suspend-console",
        "ctrl-z",
        "",
        "Suspend the console (resume it with `fg`)",
        |_, effects| effects.push(Effect::Suspend),
    )
    .rowless(),
    super::switch::BINDING,
    super::sign_in::BINDING,
    Binding::new(
        "quit",
        "q ctrl-c",
        "Quit",
        "Quit (asks for confirmation if changes are pending)",
        ask_to_quit,
    )
    .rowless(),
];

fn can_go_back(model: &Model) -> Result<(), &'static str> {
    if model.view == View::Home && !is_waiting(model) {
        Err("already on the home screen")
    } else {
        Ok(())
    }
}

fn copy_selection(model: &mut Model, effects: &mut Effects) {
    if let Some(text) = (model.view.screen().copied)(model) {
        model.notify(Tone::Plain, format!("copied to the clipboard: {text}"));
        effects.push(Effect::Copy(text));
    }
}

fn toggle_tour(model: &mut Model, _: &mut Effects) {
    model.tour = if model.tour.is_some() { None } else { Some(0) };
}

fn refresh(model: &mut Model, _: &mut Effects) {
    model.requests.restart();
    preview_again(model);
}

fn toggle_freeze(model: &mut Model, _: &mut Effects) {
    model.frozen = !model.frozen;
    // The watch that is in progress must not deliver another change.
    model.requests.forget(QueryKey::Watch);

    let message = if model.frozen { "live updates are frozen" } else { "live updates resumed" };
    model.notify(Tone::Plain, message);
}

/// All key bindings, with the changes from the configuration.
#[derive(Clone, Debug)]
pub struct Keymap {
    /// The view where a binding applies (none means everywhere), the binding, and its keys,
    /// separated by spaces.
    rows: Vec<(Option<View>, &'static Binding, String)>,
}

impl Default for Keymap {
    fn default() -> Self {
        let mut rows = Vec::new();
        for view in View::ALL {
            let screen = view.screen();
            let filter = screen.filter.map(|_| &FILTER);
            for binding in keys_of(screen).chain(filter) {
                rows.push((Some(*view), binding, binding.keys.to_owned()));
            }
        }

        for binding in EVERYWHERE {
            rows.push((None, binding, binding.keys.to_owned()));
        }
        Self { rows }
    }
}

impl Keymap {
    /// Creates a keymap with changed keys. `changes` maps the name of an action to its keys,
    /// separated by spaces.
    pub fn remapped(changes: &BTreeMap<String, String>) -> Result<Self, String> {
        let mut map = Self::default();
        let mut configured = BTreeSet::new();
        for (name, keys) in changes {
            keys.split_whitespace().try_for_each(check_name)?;
            map.rebind(name, keys.trim())?;
            configured.insert(name.as_str());
        }

        map.drop_overridden_defaults(&configured);
        map.check()?;
        Ok(map)
    }

    /// Replaces the keys of an action in every view that has it.
    fn rebind(&mut self, action: &str, new_keys: &str) -> Result<(), String> {
        if !self.rows.iter().any(|(_, binding, _)| binding.name == action) {
            let expected = self.describe_actions();
            return Err(format!("unknown action `{action}`: expected one of {expected}"));
        }

        for (_, binding, keys) in &mut self.rows {
            if binding.name == action {
                *keys = new_keys.to_owned();
            }
        }
        Ok(())
    }

    /// Lists all actions in alphabetical order, each with its default keys.
    fn describe_actions(&self) -> String {
        let actions: BTreeSet<String> = self
            .rows
            .iter()
            .map(|(_, binding, _)| format!("{} ({})", binding.name, binding.keys))
            .collect();
        Vec::from_iter(actions).join(", ")
    }

    /// Takes the keys of configured actions away from the actions that have them by default. A
    /// configuration thus stays valid when a release changes the defaults.
    fn drop_overridden_defaults(&mut self, configured: &BTreeSet<&str>) {
        let taken: BTreeSet<(Option<View>, String)> = self
            .rows
            .iter()
            .filter(|(_, binding, _)| configured.contains(binding.name))
            .flat_map(|(view, _, keys)| keys.split_whitespace().map(|key| (*view, key.to_owned())))
            .collect();

        for (view, binding, keys) in &mut self.rows {
            if !configured.contains(binding.name) {
                let is_free = |key: &&str| !taken.contains(&(*view, (*key).to_owned()));
                *keys = keys.split_whitespace().filter(is_free).collect::<Vec<_>>().join(" ");
            }
        }
    }

    /// Checks that each key has one action in each view, and that there is a key to quit.
    fn check(&self) -> Result<(), String> {
        let mut taken = BTreeMap::new();
        let bound_keys = self.rows.iter().flat_map(|(view, binding, keys)| {
            keys.split_whitespace().map(move |key| (view, key, binding.name))
        });
        for (view, key, name) in bound_keys {
            if let Some(other) = taken.insert((view, key), name).filter(|other| *other != name) {
                let place =
                    view.map_or("on all screens".to_owned(), |view| format!("in {}", view.title()));
                return Err(format!(
                    "key `{key}` is bound to both `{other}` and `{name}` {place}: rebind one of \
                     them"
                ));
            }
        }

        let has_quit_key =
            self.rows.iter().any(|(_, binding, keys)| binding.name == "quit" && !keys.is_empty());
        if has_quit_key { Ok(()) } else { Err("`quit` must be bound to a key".to_owned()) }
    }

    pub fn binding(&self, view: View, key: &str) -> Option<&'static Binding> {
        self.of_view(view)
            .find(|(.., keys)| keys.split_whitespace().any(|other| other == key))
            .map(|(_, binding, _)| binding)
    }

    /// The bindings that apply in a view, its own first: whether it is the view's own, the action,
    /// and its keys.
    pub fn of_view(&self, view: View) -> impl Iterator<Item = (bool, &'static Binding, &str)> {
        let rows_in =
            |scope: Option<View>| self.rows.iter().filter(move |(view, ..)| *view == scope);
        rows_in(Some(view))
            .chain(rows_in(None))
            .map(|(view, binding, keys)| (view.is_some(), *binding, keys.as_str()))
    }

    /// Like `of_view`, without the actions whose keys do something else in the view.
    pub fn pressed_in(&self, view: View) -> impl Iterator<Item = (bool, &'static Binding, &str)> {
        // A key belongs to the first action that claims it.
        let mut owners = BTreeMap::new();
        self.of_view(view).filter(move |(_, binding, keys)| {
            let mut owns_a_key = false;
            for key in keys.split_whitespace() {
                let owner = *owners.entry(key).or_insert(binding.name);
                owns_a_key |= owner == binding.name;
            }
            keys.is_empty() || owns_a_key
        })
    }

    /// The first key of an action, for messages that mention it.
    pub fn key(&self, view: Option<View>, name: &str) -> String {
        let entry =
            self.rows.iter().find(|(scope, binding, _)| *scope == view && binding.name == name);
        entry.and_then(|(.., keys)| keys.split_whitespace().next()).unwrap_or_default().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use crossterm::event::Event;

    use super::*;
    use crate::console::tests::driver::event_of;

    #[test]
    fn default_keys_are_valid_and_do_not_conflict() {
        let map = Keymap::default();
        assert_eq!(map.check(), Ok(()));
        for (_, row, keys) in &map.rows {
            assert_eq!(keys.split_whitespace().try_for_each(check_name), Ok(()), "{}", row.name);
            assert!(!row.help.is_empty(), "{}", row.name);
        }
        for name in NAMED.into_iter().chain(["a", "A", "?", "ctrl-l"]) {
            let Event::Key(key) = event_of(name) else { panic!("{name} is a key") };
            assert_eq!(name_of(&key), name);
        }
    }

    #[test]
    fn a_global_key_means_the_same_on_every_screen() {
        // A screen may replace a global action only with its own form of that action.
        let same = [
            ("compare-matrix", "compare"),
            ("pick-group", "matrix"),
            ("again", "refresh"),
            ("explain-denial", "explain"),
            ("filter", "palette"),
        ];
        let map = Keymap::default();
        for (view, own, keys) in map.rows.iter().filter(|(view, ..)| view.is_some()) {
            let shares_a_key = |global: &&Binding| {
                global
                    .keys
                    .split_whitespace()
                    .any(|key| keys.split_whitespace().any(|own| own == key))
            };
            for global in EVERYWHERE.iter().filter(shares_a_key) {
                assert!(
                    own.name == global.name || same.contains(&(own.name, global.name)),
                    "{view:?}: `{}` hides `{}`",
                    own.name,
                    global.name
                );
            }
        }
    }

    #[test]
    fn a_key_without_a_convention_has_one_meaning() {
        let meanings: [(&str, &[&str]); 6] = [
            // Show everything, or only the essentials.
            ("T", &["granted-only", "preview-details"]),
            // Show the next variant of the screen.
            ("~", &["pick-kind", "toggle-variant", "tree-mode"]),
            // Clear the access group.
            ("C", &["clear-default", "inherit"]),
            ("L", &["break-glass"]),
            ("=", &["set-default"]),
            ("J", &["work-here"]),
        ];
        let map = Keymap::default();
        for (key, actions) in meanings {
            let bound = View::ALL.iter().filter_map(|view| map.binding(*view, key));
            let names: BTreeSet<&str> = bound.map(|binding| binding.name).collect();
            assert_eq!(Vec::from_iter(names), actions, "{key}");
        }
    }

    #[test]
    fn the_configuration_restores_the_keys_of_an_earlier_release() {
        let released = [
            (View::GroupMatrix, "toggle-variant", "T"),
            (View::GroupMatrix, "page-right", "L"),
            (View::Tree, "tree-mode", "T"),
            (View::WhoCan, "pick-kind", "T"),
            (View::Reviews, "close-review", "C"),
            (View::Directories, "link-all-users", "L"),
            (View::Applications, "set-roles", "="),
            (View::Orgs, "work-here", "="),
        ];
        let changes = released.map(|(_, name, key)| (name.to_owned(), key.to_owned()));
        let map = Keymap::remapped(&BTreeMap::from(changes)).expect("the keys are accepted");
        for (view, name, key) in released {
            assert_eq!(map.binding(view, key).map(|binding| binding.name), Some(name));
        }
    }

    #[test]
    fn an_action_whose_keys_are_all_shadowed_is_not_listed() {
        let map = Keymap::default();
        for view in View::ALL {
            let does = |row: &Binding, key: &str| {
                map.binding(*view, key).is_some_and(|binding| binding.name == row.name)
            };
            let wanted = map.of_view(*view).filter(|(_, row, keys)| {
                keys.is_empty() || keys.split_whitespace().any(|key| does(row, key))
            });
            assert!(
                map.pressed_in(*view)
                    .map(|(_, row, _)| row.name)
                    .eq(wanted.map(|(_, row, _)| row.name)),
                "{view:?}"
            );
        }
    }

    #[test]
    fn the_configuration_remaps_by_name() {
        let remapped = |name: &str, keys: &str| {
            Keymap::remapped(&BTreeMap::from([(name.to_owned(), keys.to_owned())]))
        };
        let map = remapped("mark", "M ctrl-m").expect("it reads");
        let name = |key: &str| map.binding(View::Allocate, key).map(|row| row.name);
        assert_eq!((name("M"), name("space")), (Some("mark"), None));
        let unknown = remapped("fly", "m").err().unwrap_or_default();
        assert!(
            unknown.starts_with("unknown action `fly`: expected one of ")
                && unknown.contains(", suspend-or-resume (A), "),
            "{unknown}"
        );
        assert!(remapped("mark", "hyper-m").is_err());
        let overriding = remapped("mark", "a").expect("a configured key replaces a default");
        assert_eq!(overriding.binding(View::Allocate, "a").map(|row| row.name), Some("mark"));
        assert_eq!(overriding.key(Some(View::Allocate), "allocate"), "");
        let both = ["mark", "allocate"].map(|name| (name.to_owned(), "a".to_owned()));
        let wrong = Keymap::remapped(&BTreeMap::from(both)).err();
        assert_eq!(
            wrong.as_deref(),
            Some("key `a` is bound to both `mark` and `allocate` in Stores: rebind one of them")
        );
        assert!(remapped("quit", "").is_err());
    }
}
