//! Access groups: the list with a summary of the selected group.

use bailiwick_policy::access::Levels;
use bailiwick_policy::command::GroupRef;
use bailiwick_policy::object::{Group, GroupKind};
use bailiwick_policy::report::list::GroupFilter;

use super::allocate::group_cells;
use super::grants::{self, EDIT, NEW, NEW_LIKE};
use super::prelude::*;
use super::stores::TILLS;
use super::{matrices, suggest, trials};
use crate::cli::args::GroupVerb;
use crate::console::built_ins;
use crate::console::effect::Effects;
use crate::console::filter::with_column;

/// The terminal width from which the bar of a group's share is drawn at its full width.
const WIDE_TERMINAL_COLUMNS: u16 = 150;

pub static SCREEN: Screen = Screen {
    title: "Access groups",
    keys: &[
        Binding::new(
            "open",
            "enter",
            "Open",
            "Open the group's grants, or the selected store's tills",
            open,
        )
        .when(has_record),
        trials::ENFORCE_EVERYWHERE,
        trials::DROP_EVERYWHERE,
        NEW,
        NEW_LIKE,
        EDIT,
        suggest::OPEN,
        MAKE_DEFAULT,
        Binding::change(
            "suspend-or-resume",
            "A",
            "(De)activate",
            "Deactivate or reactivate a group; suspend or resume a store",
            SUSPEND.run,
        )
        .when(|model| SUSPEND.availability(model)),
        Binding::new(
            "export",
            "X",
            "Export",
            "Export the group's stores to a CSV file",
            |model, _| export_stores(model),
        )
        .when(has_record),
        TRY_AS_DEFAULT,
        Binding::change("clear-default", "C", "", "Clear the default access group", |model, _| {
            stage_default(model, None, false)
        })
        .when(|model| model.default_group().map(|_| ()).ok_or("no default group is set"))
        .rowless(),
        Binding::new(
            "filter-status",
            "f",
            "Status",
            "Show all, active or inactive groups",
            cycle_status_filter,
        )
        .rowless(),
        matrices::OPEN,
        matrices::IMPORT,
        super::copy::COPY_TO,
        built_ins::TOGGLE,
    ],
    noun: "access-group",
    list: |text| only(List::Groups { active: None }, text),
    empty: ("No access groups", "Press n to create one."),
    fields: &[
        field("name", 16, 28, 0),
        own(text("status", 8, 10, 4), status),
        own(text("created by", 10, 20, 5), origin_cell),
        own(text("default", 13, 13, 3), default_group_marker),
        own(text("grants", 14, 26, 2), grants_cell),
        own(figure("stores", 6, 1), |_, item| count(store_counts(item).total()).into()),
        own(figure("trial", 5, 4), trial_cell),
        own(text("share", 10, 20, 6), share_cell),
        own(figure("explicit", 8, 7), |_, item| count(store_counts(item).explicit).into()),
        own(figure("inherited", 9, 7), |_, item| count(store_counts(item).inherited).into()),
        own(text("updated", 10, 12, 8), |model, item| {
            as_group(item)
                .map(|group| Cell::age(model, group.meta.updated_at.0))
                .unwrap_or_default()
        }),
    ],
    tabs: &[
        ABOUT,
        Tab::Rows {
            name: "Stores",
            list: stores_with_group,
            fields: &[
                named("store", "code", 8, 18, 0),
                field("name", 8, 34, 2),
                own(text("from", 9, 20, 1), |model, item| group_cells(model, item).1),
                own(figure("tills", 5, 3), |_, item| value(item, "tills").into()),
                own(text("status", 9, 9, 4), status),
            ],
            empty: ("No stores use this group", "Press 2 to allocate it."),
        },
        TILLS,
        GRANTS,
        HISTORY,
    ],
    draw: draw_list_above_summary,
    ..RECORDS
};

/// Makes the group under the cursor the default.
const MAKE_DEFAULT: Binding = Binding::change(
    "set-default",
    "=",
    "Set default",
    "Set the group as the organisation's default",
    |model, _| {
        stage_default(model, selected_group(model).cloned(), false);
    },
)
.when(can_become_default);

/// Puts the group under the cursor on trial at the stores that inherit.
const TRY_AS_DEFAULT: Binding = Binding::change(
    "observe",
    "o",
    "Try as default",
    "Start a trial of the group at the stores that inherit: count what it would deny",
    |model, _| {
        stage_default(model, selected_group(model).cloned(), true);
    },
)
.when(|model| trials::are_supported(model).and_then(|()| can_become_default(model)));

fn can_become_default(model: &Model) -> Result<(), &'static str> {
    match selected_group(model) {
        None => Err("no group selected"),
        Some(group) if !group.active => Err("the group is inactive"),
        Some(group) if model.default_group() == Some(&group.id) => {
            Err("the group is already the default")
        }
        Some(_) => Ok(()),
    }
}

pub fn as_group(item: &Item) -> Option<&Arc<Group>> {
    if let Item::Group { group, .. } = item { Some(group) } else { None }
}

/// The list of the stores that have the group, explicitly or by default.
fn stores_with_group(chosen: &[&Item]) -> Option<List> {
    let group = Some(GroupFilter::Effective(as_group(chosen.first()?)?.id.clone()));
    Some(List::Stores { zone: None, concept: None, group, active: None, below: false })
}

fn open(model: &mut Model, _: &mut Effects) {
    if let Some(Item::Store { .. }) = model.item() {
        *pane_mut(model) += 1;
    } else if !follow_row(model)
        && let Some(group) = record(model).cloned()
    {
        grants::open_item(model, &group);
    }
}

fn cycle_status_filter(model: &mut Model, _: &mut Effects) {
    let text = model.filter_text(model.view).to_owned();
    let next = if text.contains("status:active") {
        Some("inactive")
    } else if text.contains("status:") {
        None
    } else {
        Some("active")
    };

    show_filtered(model, model.view, &with_column(&text, "status", next));
}

fn origin_cell(model: &Model, item: &Item) -> Cell {
    match as_group(item) {
        Some(group) if group.kind == GroupKind::Custom => {
            group.meta.created_by.trim_start_matches("user:").into()
        }
        _ => Cell::new("built in", model.theme.dim),
    }
}

/// The numbers of cells with Read and with Write, and of those limited to some endpoints.
fn grants_cell(model: &Model, item: &Item) -> Cell {
    let Some(group) = as_group(item) else { return Cell::default() };
    if group.wildcard {
        return Cell::new("everything", model.theme.write);
    }
    if group.grants.is_empty() {
        return Cell::new("·", model.theme.dim);
    }

    let cells_with =
        |level| group.grants.iter().filter(|grant| grant.levels.contains(level)).count();
    let counts = format!("{:>2} R  {:>2} W", cells_with(Levels::R), cells_with(Levels::W));
    match group.grants.iter().filter(|grant| grant.narrow.is_some()).count() {
        0 => counts.into(),
        narrowed => format!("{counts}  ◑ {narrowed}").into(),
    }
}

/// The numbers of stores that have a group.
#[derive(Default)]
struct StoreCounts {
    explicit: u64,
    inherited: u64,
}

impl StoreCounts {
    fn total(&self) -> u64 {
        self.explicit + self.inherited
    }
}

fn store_counts(item: &Item) -> StoreCounts {
    match item {
        Item::Group { explicit, inherited, .. } => {
            StoreCounts { explicit: *explicit, inherited: *inherited }
        }
        _ => StoreCounts::default(),
    }
}

/// The number of stores that have the group on trial.
fn trial_cell(model: &Model, item: &Item) -> Cell {
    match item {
        Item::Group { trial, .. } if trial.stores > 0 => {
            Cell::new(count(trial.stores), model.theme.accent)
        }
        _ => Cell::new("·", model.theme.dim),
    }
}

/// A bar for the group's share of all stores.
fn share_cell(model: &Model, item: &Item) -> Cell {
    let columns = if model.size.0 >= WIDE_TERMINAL_COLUMNS { 20 } else { 10 };
    match store_counts(item).total() {
        0 => Cell::new("·", model.theme.dim),
        stores => Cell::new(styled::bar(stores, model.org_counts.0, columns), model.theme.accent),
    }
}

/// The access group that the cursor is on, or that the tabs are about.
fn selected_group(model: &Model) -> Option<&Arc<Group>> {
    as_group(record(model)?)
}

/// The cell that marks the default group and its trial, and a staged change of either.
pub fn default_group_marker(model: &Model, item: &Item) -> Cell {
    let Item::Group { group, default, trial, .. } = item else { return Cell::default() };
    let theme = &model.theme;
    let staged = model.stage.commands().find_map(|command| match command {
        Command::SetDefault { group: named, observe, .. } => {
            let is_this_group = named.as_ref().is_some_and(|named| *named.0 == *group.id.as_str());
            Some((is_this_group, *observe))
        }
        _ => None,
    });

    match staged {
        Some((true, true)) => Cell::new("± new trial", theme.changed),
        Some((true, false)) => Cell::new("± new default", theme.changed),
        Some((false, false)) if *default => Cell::new("± old default", theme.disabled),
        _ if *default && model.is_default_open() => Cell::new("★ open", theme.warn),
        _ if *default => Cell::new("★ default", theme.accent),
        _ if trial.default => Cell::new("◑ on trial", theme.accent),
        _ => Cell::default(),
    }
}

/// Stages another default or its trial, or no default.
fn stage_default(model: &mut Model, group: Option<Arc<Group>>, observe: bool) {
    let Some(org) = model.org.clone() else { return };

    let title = match &group {
        Some(group) if observe && model.default_group().is_none() => {
            format!("try {} as the default (stores without a group become open)", group.name)
        }
        Some(group) if observe => {
            format!("try {} as the default ({})", group.name, trials::NOTHING_CHANGES)
        }
        Some(group) => format!("set the default to {}", group.name),
        None => "clear the default (stores without a group lose all access)".to_owned(),
    };
    let text = format!("staged: {title}; press p to preview");

    let command = Command::SetDefault {
        org: org.clone(),
        group: group.map(|group| GroupRef::from(group.id.clone())),
        observe,
    };
    let staged =
        model.stage.put(Staged { target: Some(ObjectId::Org(org)), ..Staged::new(title, command) });
    pipeline::staged(model, staged.map(|_| ()), text);
}

fn export_stores(model: &mut Model) {
    let note = "`import stores` and `import allocations` can read the file.";
    let file = format!("stores-of-{}.csv", record(model).map(Item::key).unwrap_or_default());
    let words = ["access-group", "stores", IT];
    let lines = [(fields::NEW_FILE.flag("--out"), file.as_str())];

    fill(model, "Export stores", note, &words, lines, |group, [file]| {
        Ok(Subcommand::AccessGroup(GroupVerb::Stores { group, out: file.text.map(Into::into) }))
    });
}
