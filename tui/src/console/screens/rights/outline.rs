//! Arranges a subject's rights as the lines of the grid.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::name::{has_words, search_form};
use bailiwick_policy::permission::Actions;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::rights::{ResourceCell, Right, Rights, Source};

use super::FullRights;
use crate::console::screens::records::styled::{self, split_module};
use crate::console::widgets::canvas::width;

/// The smallest number of scopes that are grouped by domain.
const GROUP_SCOPES_FROM: usize = 16;

/// The settings that decide which lines an outline shows.
pub struct Options<'a> {
    pub shows_all: bool,
    /// The keys of the folds that are not in their initial state.
    pub toggled: &'a BTreeSet<String>,
    pub filter: &'a str,
}

#[derive(Clone, Debug, Default)]
pub struct Outline {
    pub lines: Vec<Line>,
    pub widths: Widths,
}

/// The widths that the columns need, including the lines that are folded away.
#[derive(Clone, Copy, Debug, Default)]
pub struct Widths {
    /// The labels that are followed by cells.
    pub label: u16,
    /// The labels that are followed by a note instead.
    pub label_and_note: u16,
    pub through: u16,
}

#[derive(Clone, Debug, Default)]
pub struct Line {
    /// 0 for the heading of a section.
    pub depth: u16,
    pub label: String,
    /// The full name of a right.
    pub name: String,
    /// The count of a group, or a remark on a right.
    pub note: String,
    pub fold: Option<Fold>,
    /// For the heading of a section, only the kind of cells matters.
    pub cells: Cells,
    /// None for headings, and for rights that are not held.
    pub extent: Option<Extent>,
}

#[derive(Clone, Debug)]
pub struct Fold {
    pub key: String,
    pub is_open: bool,
}

#[derive(Clone, Copy, Debug, Default)]
pub enum Cells {
    #[default]
    None,
    Actions(Actions),
    Levels([ResourceCell; 2]),
}

/// Where and when a right holds, and the assignments that grant it there.
#[derive(Clone, Debug)]
pub struct Extent {
    pub places: String,
    pub bounds: Bounds,
    pub through: Vec<String>,
}

impl Extent {
    /// The only assignment, or the number of assignments followed by their names.
    pub fn through_text(&self) -> String {
        match self.through.as_slice() {
            [only] => only.clone(),
            all => format!("{}: {}", all.len(), all.join(", ")),
        }
    }
}

/// A right with one line for each of its extents.
struct Entry {
    /// The module or domain; empty in a section without groups.
    group: String,
    is_held: bool,
    lines: Vec<Line>,
}

struct Section {
    title: &'static str,
    cells: Cells,
    starts_open: bool,
    entries: Vec<Entry>,
}

/// Applies the options to the entries and the headings of a section.
struct Visibility<'a> {
    options: &'a Options<'a>,
    /// The filter, normalised for searching.
    search_words: String,
}

impl Visibility<'_> {
    fn is_listed(&self, entry: &Entry) -> bool {
        (entry.is_held || self.options.shows_all)
            && entry.lines.iter().any(|line| self.matches(line))
    }

    /// Whether the filter matches the name of a right, or an assignment that grants it.
    fn matches(&self, line: &Line) -> bool {
        let mut assignments = line.extent.iter().flat_map(|extent| &extent.through);
        has_words(&line.name, &self.search_words)
            || assignments.any(|name| has_words(name, &self.search_words))
    }

    /// The fold of a heading. A filter opens every fold, and a toggle inverts the result.
    fn fold(&self, section: &Section, depth: u16, label: &str, starts_open: bool) -> Fold {
        let key = format!("{}/{depth}/{label}", section.title);
        let is_open_by_default = starts_open || !self.search_words.is_empty();
        let is_open = is_open_by_default != self.options.toggled.contains(&key);
        Fold { key, is_open }
    }
}

impl Outline {
    pub fn new(rights: &FullRights, options: &Options<'_>) -> Self {
        let visibility = Visibility { options, search_words: search_form(options.filter) };

        let mut outline = Self::default();
        for section in sections(rights) {
            outline.add_section(&section, &visibility);
        }
        outline
    }

    fn add_section(&mut self, section: &Section, visibility: &Visibility<'_>) {
        if !section.entries.iter().any(|entry| visibility.is_listed(entry)) {
            return;
        }

        let entries: Vec<&Entry> = section.entries.iter().collect();
        let fold = visibility.fold(section, 0, section.title, section.starts_open);
        let is_open = fold.is_open;
        self.add(Line { cells: section.cells, ..heading(0, section.title, &entries, fold) }, true);

        for (group, mut entries) in by_group(entries) {
            let has_heading =
                !group.is_empty() && entries.iter().any(|entry| visibility.is_listed(entry));
            let mut is_shown = is_open;
            if has_heading {
                let fold = visibility.fold(section, 1, group, true);
                is_shown &= fold.is_open;
                self.add(heading(1, group, &entries, fold), is_open);
            }

            entries.retain(|entry| visibility.is_listed(entry));
            let depth = if has_heading { 2 } else { 1 };
            for line in entries.iter().flat_map(|entry| &entry.lines) {
                self.add(Line { depth, ..line.clone() }, is_shown);
            }
        }
    }

    /// Widens the columns for a line, and appends the line unless it is folded away.
    fn add(&mut self, line: Line, is_shown: bool) {
        let widths = &mut self.widths;
        let label = line.indent() + width(&line.label);
        let with_note = label + if line.note.is_empty() { 0 } else { 2 + width(&line.note) };
        match line.cells {
            Cells::None => widths.label_and_note = widths.label_and_note.max(with_note),
            _ => widths.label = widths.label.max(with_note),
        }
        if let Some(extent) = &line.extent {
            widths.through = widths.through.max(width(&extent.through_text()));
        }

        if is_shown {
            self.lines.push(line);
        }
    }
}

impl Line {
    /// The columns before the label, including those of a fold sign.
    pub fn indent(&self) -> u16 {
        if self.fold.is_some() { self.depth + 2 } else { self.depth + 1 }
    }
}

fn by_group(entries: Vec<&Entry>) -> BTreeMap<&str, Vec<&Entry>> {
    let mut groups: BTreeMap<&str, Vec<&Entry>> = BTreeMap::new();
    for entry in entries {
        groups.entry(&entry.group).or_default().push(entry);
    }
    groups
}

/// The heading of a section or a group, with the number of its entries that are granted.
fn heading(depth: u16, label: &str, entries: &[&Entry], fold: Fold) -> Line {
    let granted = entries.iter().filter(|entry| entry.is_held).count();
    let total = entries.len();
    let note = if granted == total { total.to_string() } else { format!("{granted} of {total}") };
    Line { depth, label: label.to_owned(), note, fold: Some(fold), ..Line::default() }
}

fn sections(FullRights { rights, limits, .. }: &FullRights) -> [Section; 8] {
    let section = |title, cells, entries| Section { title, cells, starts_open: true, entries };
    let plain = |title, all: &[Right], is_grouped: bool| {
        let entries = all.iter().map(|right| plain_entry(rights, right, is_grouped)).collect();
        section(title, Cells::None, entries)
    };

    // For stores and tills, the resources summarise the endpoints.
    let is_summarised = !rights.resources.is_empty() && !rights.subject.starts_with("application:");
    [
        plain("Limits", limits, false),
        section("Modules", Cells::Actions(Actions::empty()), module_entries(rights)),
        plain("Roles", &rights.roles, false),
        section("Resources", Cells::Levels(Default::default()), resource_entries(rights)),
        plain("Scopes", &rights.scopes, rights.scopes.len() >= GROUP_SCOPES_FROM),
        plain("Privileges", &rights.privileges, false),
        Section { starts_open: !is_summarised, ..plain("Endpoints", &rights.endpoints, false) },
        plain("Scheduled", &with_start_dates(rights), false),
    ]
}

/// The scheduled assignments, each with its start as the note.
fn with_start_dates(rights: &Rights) -> Vec<Right> {
    let start = |right: &Right| rights.sources.get(*right.sources.first()?)?.bounds.not_before;
    let with_note = |right: &Right| {
        let note = start(right).map(|start| format!("from {}", styled::date_and_time(start)));
        Right { note: note.unwrap_or_default(), ..right.clone() }
    };
    rights.scheduled.iter().map(with_note).collect()
}

fn module_entries(rights: &Rights) -> Vec<Entry> {
    let entries = rights.modules.iter().map(|module| {
        let (group, label) = split_module(module.module.as_str());
        let line = Line {
            label: label.to_owned(),
            name: module.module.to_string(),
            cells: Cells::Actions(Actions::empty()),
            ..Line::default()
        };
        entry(rights, group, &line, &module.grants)
    });
    entries.collect()
}

fn resource_entries(rights: &Rights) -> Vec<Entry> {
    let entries = rights.resources.iter().map(|resource| {
        let name = resource.resource.to_string();
        let cells = Cells::Levels(resource.cells);
        let line = Line { label: name.clone(), name, cells, ..Line::default() };

        // Every right on a resource comes from the access group.
        let is_held = resource.cells.iter().any(|cell| !cell.levels.is_empty());
        match &rights.group {
            Some(group) if is_held => entry(rights, "", &line, &[(Actions::empty(), group.source)]),
            _ => entry(rights, "", &line, &[]),
        }
    });
    entries.collect()
}

fn plain_entry(rights: &Rights, right: &Right, is_grouped: bool) -> Entry {
    let (group, label) = match right.name.split_once('.') {
        Some(parts) if is_grouped => parts,
        _ if is_grouped => ("other", right.name.as_str()),
        _ => ("", right.name.as_str()),
    };
    let line = Line {
        label: label.to_owned(),
        name: right.name.clone(),
        note: right.note.clone(),
        ..Line::default()
    };

    let grants: Vec<_> = right.sources.iter().map(|source| (Actions::empty(), *source)).collect();
    Entry { is_held: true, ..entry(rights, group, &line, &grants) }
}

/// Gives a right one line for each combination of places and period, so that a tick never appears
/// beside a place or a date for which it is not granted.
fn entry(rights: &Rights, group: &str, line: &Line, grants: &[(Actions, usize)]) -> Entry {
    let mut lines = Vec::new();
    for ((places, bounds), (actions, through)) in merge_by_extent(rights, grants) {
        let mut line = Line { extent: Some(Extent { places, bounds, through }), ..line.clone() };
        if let Cells::Actions(granted) = &mut line.cells {
            *granted = actions;
        }
        // Only the first line names the right.
        if !lines.is_empty() {
            line.label = " ↳ also".to_owned();
            line.note = String::new();
        }
        lines.push(line);
    }

    let is_held = !lines.is_empty();
    if !is_held {
        lines.push(line.clone());
    }
    Entry { group: group.to_owned(), is_held, lines }
}

/// The actions and the assignments that apply to each combination of places and period.
type GrantsByExtent = BTreeMap<(String, Bounds), (Actions, Vec<String>)>;

/// Merges the grants that have the same places and period. Each grant has an index into
/// `rights.sources`.
fn merge_by_extent(rights: &Rights, grants: &[(Actions, usize)]) -> GrantsByExtent {
    let mut extents = GrantsByExtent::new();
    for (actions, source_index) in grants {
        let Some(source) = rights.sources.get(*source_index) else { continue };
        let (granted, through) = extents.entry((places(source), source.bounds)).or_default();
        *granted |= *actions;
        if !through.contains(&source.through) {
            through.push(source.through.clone());
        }
    }
    extents
}

pub(super) fn places(source: &Source) -> String {
    match source.more_places {
        0 => styled::places(&source.places),
        more => format!("{} and {more} more", styled::places(&source.places)),
    }
}
