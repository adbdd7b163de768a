//! Places: the tree of zones, concepts or access groups, with their stores and tills. The children
//! of a branch are a list of their own, of which only the part around the cursor is loaded.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::iter::successors;

use bailiwick_policy::limits::TREE_LEVELS_MAX;
use bailiwick_policy::name::{has_words, search_form};
use bailiwick_policy::report::list::GroupFilter;
use bailiwick_policy::state::Via;

use super::access_groups::default_group_marker;
use super::prelude::*;
use super::stores::open_record;
use crate::console::effect::Effects;
use crate::console::filter::{STORE_COLUMNS, parse_stores};
use crate::console::listing::Listing;
use crate::console::{built_ins, places};

/// The number of children in one request. Stores in no zone are found by scanning all stores, so
/// a page is large. It must stay below a list's capacity: otherwise each page evicts the previous
/// one, which is then read again.
const PAGE_ROWS: usize = 500;
/// The number of rows below the screen whose branches are loaded in advance.
const MARGIN_ROWS: usize = 20;
/// The offset of a refresh error in the title line, which leaves room for the title.
const ERROR_INDENT: u16 = 20;

const COLUMNS: &[Column] = &[
    text("place", 24, 36, 0),
    text("name", 14, 40, 3),
    text("contains", 20, 34, 2),
    text("status", 10, 12, 1),
];

/// A row: an object, the heading of the stores in no zone, or a placeholder for a list that is
/// empty or not fully loaded.
#[derive(Clone, Debug, Default)]
struct TreeRow {
    depth: u16,
    item: Option<Item>,
    /// The branch that the row opens. For the stores in no zone, this is the organisation.
    opens: Option<ObjectId>,
    /// The branch whose list contains the row. The organisation, zones and concepts have none,
    /// because they are always loaded.
    listed_in: Option<ObjectId>,
}

impl TreeRow {
    /// The branch whose missing children this row stands for, if the row is a placeholder.
    fn placeholder_for(&self) -> Option<&ObjectId> {
        self.listed_in.as_ref().filter(|_| self.item.is_none())
    }

    /// Whether two rows, from before and after a rebuild, stand for the same thing.
    fn is_same_as(&self, other: &Self) -> bool {
        self.item.as_ref().map(id) == other.item.as_ref().map(id)
            && self.placeholder_for() == other.placeholder_for()
    }
}

/// What the stores are listed under.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
enum Grouping {
    #[default]
    Zone,
    AccessGroup,
    Concept,
}

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Tree {
    grouping: Grouping,
    expanded: BTreeSet<ObjectId>,
    rows: Vec<TreeRow>,
    /// The filter that the rows were built for.
    filter: String,
    /// Whether the rows must be rebuilt because their data has changed.
    pub outdated: bool,
}

impl Tree {
    /// The screen of the places that are created and imported here: zones or concepts.
    pub fn places_screen(&self) -> &'static Screen {
        if self.grouping == Grouping::Concept {
            View::Concepts.screen()
        } else {
            View::Zones.screen()
        }
    }

    /// The query that loads all zones or all concepts, according to the grouping.
    fn places_key(&self) -> QueryKey {
        if self.grouping == Grouping::Concept { QueryKey::Concepts } else { QueryKey::Zones }
    }
}

/// The list of a branch's children. It has no zones or concepts, which are all loaded anyway.
fn child_list(model: &Model, branch: &ObjectId) -> List {
    let stores =
        |zone, concept, group| List::Stores { zone, concept, group, active: None, below: false };

    match branch {
        ObjectId::Zone(_, zone) => stores(Some(zone.clone()), None, None),
        ObjectId::Concept(_, concept) => stores(None, Some(concept.clone()), None),
        ObjectId::Group(_, group) => {
            stores(None, None, Some(GroupFilter::Effective(group.clone())))
        }
        ObjectId::Store(_, store) => List::Tills { store: Some(store.clone()) },
        _org if model.tree.grouping == Grouping::AccessGroup => List::Groups { active: None },
        _org => stores(None, None, None),
    }
}

/// The query key of the list of a branch's children.
fn branch_key(model: &Model, branch: &ObjectId) -> QueryKey {
    let is_filtered = matches!(branch, ObjectId::Org(_)) && !model.tree.filter.is_empty();
    let identity = (model.tree.grouping, built_ins::are_hidden(model), is_filtered, branch);
    QueryKey::Branch(BuildHasherDefault::<DefaultHasher>::default().hash_one(identity))
}

pub static SCREEN: Screen = Screen {
    title: "Places",
    noun: "zone",
    keys: KEYS,
    age_query: Some(QueryKey::Zones),
    filter: Some(STORE_COLUMNS),
    awaits,
    queries,
    refresh_derived,
    focus: |model| Focus::Rows(model.tree.rows.len()),
    item: |model| current(model)?.item.as_ref().filter(|item| !matches!(item, Item::Org { .. })),
    sideways,
    draw,
    command_line: equivalent_command,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new("open", "enter", "Open", "Expand or collapse a branch, or open a till", open_row)
        .when(|model| current(model).map(drop).ok_or("no row selected")),
    Binding::new(
        "tree-mode",
        "~",
        "Group by",
        "Group the tree by zone, access group or concept",
        toggle_grouping,
    ),
    Binding::new(
        "show-stores",
        "a",
        "Stores",
        "List the stores of the selection, to allocate a group",
        list_stores,
    )
    .when(|model| store_filter(model).map(drop).ok_or("select a place or a group")),
    Binding::create(
        "new",
        "n",
        "Create",
        "Create a zone, or a concept in the tree of concepts",
        |model, _| (model.tree.places_screen().new)(model),
    ),
    Binding::change("edit", "e", "Edit", "Rename or move the zone or concept", |model, _| {
        (model.tree.places_screen().edit)(model)
    })
    .when(is_on_zone_or_concept),
    Binding::new("open-record", "O", "Details", "Open the record of the selection", |model, _| {
        show_record(model)
    })
    .when(has_item),
    super::matrices::OPEN,
    SUSPEND,
    REMOVE.when(is_on_zone_or_concept),
    built_ins::TOGGLE.when(|model| match model.tree.grouping {
        Grouping::AccessGroup => Ok(()),
        Grouping::Zone | Grouping::Concept => Err("only access groups can be built in"),
    }),
];

fn is_on_zone_or_concept(model: &Model) -> Result<(), &'static str> {
    match model.item() {
        Some(Item::Zone { .. } | Item::Concept { .. }) => Ok(()),
        _ => Err("select a zone or a concept"),
    }
}

fn awaits(model: &Model) -> Option<QueryKey> {
    // Keys that are typed ahead wait for the matches of a new filter.
    if let Some(matches) = filtered_root(model).map(|root| branch_key(model, &root))
        && model.lists.get(&matches).is_some_and(Listing::is_expected)
    {
        return Some(matches);
    }

    // Otherwise they wait for the places, and then for the children of the selected branch.
    let branch =
        current(model).and_then(|row| row.placeholder_for().or(expanded_branch(model, row)));
    let keys = [Some(model.tree.places_key()), branch.map(|branch| branch_key(model, branch))];
    keys.into_iter().flatten().find(|key| model.requests.answered(*key).is_none())
}

/// The branch of a row, if that branch is expanded.
fn expanded_branch<'a>(model: &Model, row: &'a TreeRow) -> Option<&'a ObjectId> {
    row.opens.as_ref().filter(|branch| model.tree.expanded.contains(*branch))
}

/// Whether a list continues after its loaded rows.
fn has_more_rows(model: &Model, key: QueryKey) -> bool {
    model.lists.get(&key).is_some_and(|list| list.more_after)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = Vec::from(places::queries(model));

    let root = filtered_root(model);
    if let Some(root) = &root {
        let (list, text) = parse_stores(&model.tree.filter)?;
        queries.push(branch_query(model, root, list, text));
    }

    for branch in visible_branches(model) {
        if Some(branch) != root.as_ref() {
            queries.push(branch_query(model, branch, child_list(model, branch), String::new()));
        }
    }
    Ok(queries)
}

fn branch_query(model: &Model, branch: &ObjectId, list: List, text: String) -> Query {
    Query::rows(model, branch_key(model, branch), list, text).with(|query| query.limit = PAGE_ROWS)
}

fn refresh_derived(model: &mut Model) {
    if model.tree.filter != model.filter_text(View::Tree) {
        model.tree.filter = model.filter_text(View::Tree).to_owned();
        model.tree.rows.clear();
        model.cursors.remove(&View::Tree);
    }

    if std::mem::take(&mut model.tree.outdated) || model.tree.rows.is_empty() {
        rebuild(model);
    }

    sync_list_cursor(model);
    rewind_branches_below_cursor(model);
}

/// Moves the cursor of the selected row's list to that row, because a list loads the rows around
/// its own cursor.
fn sync_list_cursor(model: &mut Model) {
    let Some(branch) = current(model).and_then(|row| row.listed_in.as_ref()) else { return };
    let Some(selected) = model.item().map(Item::key) else { return };

    let key = branch_key(model, branch);
    if let Some(list) = model.lists.get_mut(&key) {
        list.go_to(&selected);
    }
}

/// Shows each expanded branch at or below the cursor from its first child.
fn rewind_branches_below_cursor(model: &mut Model) {
    let rows = model.tree.rows.iter().skip(model.cursor(View::Tree).at).take(model.list_rows());
    let keys: Vec<QueryKey> = rows
        .filter_map(|row| expanded_branch(model, row))
        .map(|branch| branch_key(model, branch))
        // A read that is in progress or has failed must not be repeated after every message.
        .filter(|key| model.requests.since(*key).is_none() && model.requests.error(*key).is_none())
        .collect();

    for (key, list) in &mut model.lists {
        if keys.contains(key) {
            list.go_to_edge(true);
        }
    }
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let root = filtered_root(model);
    let (title, hint) = match model.tree.grouping {
        _ if root.is_some() => ("Matching places", ""),
        Grouping::Zone => ("By zone", "~: by group"),
        Grouping::AccessGroup => ("By access group", "~: by concept"),
        Grouping::Concept => ("By concept", "~: by zone"),
    };

    if let Some(root) = root
        && model.tree.rows.is_empty()
    {
        let load = match parse_stores(&model.tree.filter) {
            Ok(_) => model.load(branch_key(model, &root)),
            Err(error) => Load::Refused(error),
        };
        let inner = canvas.titled(area, title, "", true);
        return absent(canvas, inner, &load, true, ("", ""));
    }

    let error = refresh_error(model);
    let note = if error.is_none() { hint.to_owned() } else { String::new() };
    let table = Table { note, ..Table::new(title, COLUMNS, true) };
    let cursor = model.cursor(View::Tree);
    table.rows(canvas, area, &model.tree.rows, Some(cursor), |_, row| cells(model, row));

    // The error is drawn beside the title, where it hides no row.
    if let Some(error) = error {
        let message = format!(" ▲ refresh failed: {error} ");
        let width = area.width.saturating_sub(ERROR_INDENT + 1);
        canvas.text((area.x + ERROR_INDENT, area.y), width, &message, model.theme.warn);
    }
}

/// The first error among the queries for the places and for the visible branches.
fn refresh_error(model: &Model) -> Option<&CallError> {
    let branches = visible_branches(model).into_iter().map(|branch| branch_key(model, branch));
    let mut keys = std::iter::once(model.tree.places_key()).chain(branches);
    keys.find_map(|key| model.requests.error(key))
}

fn equivalent_command(model: &Model) -> Option<Vec<String>> {
    let children =
        current(model).and_then(|row| row.opens.as_ref()).map(|branch| child_list(model, branch));
    let screen = model.tree.places_screen();
    let (all, _) = (screen.list)("").ok()?;
    list_words(model, screen.noun, &children.unwrap_or(all), "")
}

fn open_row(model: &mut Model, _: &mut Effects) {
    let incomplete_list =
        current(model).and_then(TreeRow::placeholder_for).map(|branch| branch_key(model, branch));
    if let Some(list) = incomplete_list.and_then(|key| model.lists.get_mut(&key)) {
        // A list loads its next page when its cursor reaches the end.
        list.step(isize::MAX);
    } else if let Some(branch) = current(model).and_then(|row| row.opens.clone()) {
        toggle_branch(model, branch);
    } else {
        show_record(model);
    }
}

/// Opens the record of the selected object. The organisation's row leads to all its stores.
fn show_record(model: &mut Model) {
    let Some(item) = model.item().cloned() else { return show_filtered(model, View::Allocate, "") };
    let view = match item {
        Item::Zone { .. } => View::Zones,
        Item::Concept { .. } => View::Concepts,
        Item::Group { .. } => View::Groups,
        Item::Till { .. } => View::Tills,
        _ => View::Allocate,
    };
    open_record(model, view, &item.key());
}

fn toggle_grouping(model: &mut Model, _: &mut Effects) {
    model.tree.grouping = match model.tree.grouping {
        Grouping::Zone => Grouping::AccessGroup,
        Grouping::AccessGroup => Grouping::Concept,
        Grouping::Concept => Grouping::Zone,
    };

    model.tree.rows.clear();
    model.cursors.remove(&View::Tree);
    model.filters.remove(&View::Tree);
}

/// The organisation while a filter is set. Its children are then the stores that match.
fn filtered_root(model: &Model) -> Option<ObjectId> {
    if model.tree.filter.is_empty() { None } else { model.org.clone().map(ObjectId::Org) }
}

/// The rows for a filter: the zones or concepts that match, then the matching stores outside them.
fn matching_rows(model: &Model, root: &ObjectId) -> Vec<TreeRow> {
    if parse_stores(&model.tree.filter).is_err() {
        return Vec::new();
    }

    let words = search_form(&model.tree.filter);
    let all_places = places::loaded(model, model.tree.places_key()).unwrap_or_default();
    let matches: Vec<&Item> =
        all_places.iter().filter(|place| place_matches(place, &words)).collect();
    let codes: BTreeSet<String> = matches.iter().map(|place| place.key()).collect();

    // Whatever lies within a matching place appears in that place's branch, not at the top level.
    let is_within_match = |item: &Item| is_within_any(model, item, &codes);
    let mut rows = Vec::new();
    for place in matches.iter().filter(|place| !is_within_match(place)) {
        add_place(model, place, 0, &mut rows);
    }
    add_children_except(model, root, 0, &mut rows, &is_within_match);

    // Only a list that continues needs a placeholder.
    if !has_more_rows(model, branch_key(model, root)) {
        rows.pop_if(|row| row.placeholder_for() == Some(root));
    }
    rows
}

/// Whether the code or the name of a zone or a concept contains the search words.
fn place_matches(place: &Item, words: &str) -> bool {
    let (code, name) = match place {
        Item::Zone { zone, .. } => (zone.code.as_str(), zone.name.as_str()),
        Item::Concept { concept, .. } => (concept.code.as_str(), concept.name.as_str()),
        _ => return false,
    };
    has_words(code, words) || has_words(name, words)
}

/// Whether an item lies, at any depth, in one of the zones or concepts with these codes.
fn is_within_any(model: &Model, item: &Item, codes: &BTreeSet<String>) -> bool {
    let ancestors = successors(parent_of(model, item), |code| {
        parent_of(model, places::place(model, model.tree.places_key(), code)?)
    });
    ancestors.take(TREE_LEVELS_MAX + 1).any(|code| codes.contains(code))
}

/// The code of the zone or concept that a place lies in, according to the grouping.
fn parent_of<'a>(model: &Model, item: &'a Item) -> Option<&'a str> {
    match item {
        Item::Store { store, .. } if model.tree.grouping == Grouping::Concept => {
            store.concept.as_ref().map(|concept| concept.as_str())
        }
        Item::Store { store, .. } => store.zone.as_ref().map(|zone| zone.as_str()),
        Item::Zone { zone, .. } => zone.parent.as_ref().map(|zone| zone.as_str()),
        Item::Concept { concept, .. } => concept.parent.as_ref().map(|concept| concept.as_str()),
        _ => None,
    }
}

/// The number of stores that lie directly in a zone or a concept.
fn direct_stores(item: &Item) -> u64 {
    match item {
        Item::Zone { stores, .. } | Item::Concept { stores, .. } => *stores,
        _ => 0,
    }
}

fn toggle_branch(model: &mut Model, branch: ObjectId) {
    model.tree.outdated = true;
    if !model.tree.expanded.remove(&branch) {
        model.tree.expanded.insert(branch);
    }
}

/// Adds the zones or concepts below `parent`, or the top-level ones, with their expanded branches.
fn add_places(model: &Model, parent: Option<&str>, depth: u16, rows: &mut Vec<TreeRow>) {
    // Trees have a maximum depth, so this recursion ends.
    if usize::from(depth) > TREE_LEVELS_MAX + 1 {
        return;
    }
    for item in places::children(model, model.tree.places_key(), parent) {
        add_place(model, item, depth, rows);
    }
}

fn add_place(model: &Model, item: &Item, depth: u16, rows: &mut Vec<TreeRow>) {
    let Some(branch) = id(item) else { return };
    rows.push(TreeRow {
        depth,
        item: Some(item.clone()),
        opens: Some(branch.clone()),
        listed_in: None,
    });
    if !model.tree.expanded.contains(&branch) {
        return;
    }

    let rows_before = rows.len();
    add_places(model, Some(item.key().as_str()), depth + 1, rows);
    let has_child_places = rows.len() > rows_before;

    // A zone that has only zones below it needs no note that it has no stores.
    if !has_child_places || direct_stores(item) > 0 {
        add_children(model, &branch, depth + 1, rows);
    }
}

/// Adds the loaded children of a branch, with their expanded branches.
fn add_children(model: &Model, branch: &ObjectId, depth: u16, rows: &mut Vec<TreeRow>) {
    // The organisation's list has all stores, including those that appear under their own place.
    let is_org = matches!(branch, ObjectId::Org(_));
    let is_shown_elsewhere = |item: &Item| is_org && has_visible_parent(model, item);
    add_children_except(model, branch, depth, rows, &is_shown_elsewhere);
}

fn has_visible_parent(model: &Model, item: &Item) -> bool {
    parent_of(model, item)
        .is_some_and(|code| places::place(model, model.tree.places_key(), code).is_some())
}

fn add_children_except(
    model: &Model,
    branch: &ObjectId,
    depth: u16,
    rows: &mut Vec<TreeRow>,
    is_excluded: &dyn Fn(&Item) -> bool,
) {
    let key = branch_key(model, branch);
    let rows_before = rows.len();

    for item in model.rows(key).iter().filter(|item| !is_excluded(item)) {
        let opens = id(item).filter(|id| !matches!(id, ObjectId::Till(..)));
        rows.push(TreeRow {
            depth,
            item: Some(item.clone()),
            opens: opens.clone(),
            listed_in: Some(branch.clone()),
        });
        if let Some(child) = opens.filter(|child| model.tree.expanded.contains(child)) {
            add_children(model, &child, depth + 1, rows);
        }
    }

    let needs_placeholder = rows.len() == rows_before || has_more_rows(model, key);
    if needs_placeholder {
        rows.push(TreeRow { depth, listed_in: Some(branch.clone()), ..TreeRow::default() });
    }
}

fn current(model: &Model) -> Option<&TreeRow> {
    model.tree.rows.get(model.cursor(View::Tree).at)
}

/// The branches whose children are on the screen. Only these are loaded and refreshed.
fn visible_branches(model: &Model) -> BTreeSet<&ObjectId> {
    let rows = model.tree.rows.iter().skip(model.cursor(View::Tree).top);
    rows.take(model.list_rows() + MARGIN_ROWS).filter_map(|row| row.listed_in.as_ref()).collect()
}

/// The number of stores that are in none of the zones, or of the concepts.
fn count_unplaced_stores(model: &Model) -> u64 {
    let all = places::loaded(model, model.tree.places_key()).unwrap_or_default();
    let (stores, _tills) = model.org_counts;
    stores.saturating_sub(all.iter().map(direct_stores).sum())
}

/// Rebuilds the rows. The cursor stays on its object, and on the same line of the screen.
fn rebuild(model: &mut Model) {
    let Some(rows) = build_rows(model) else { return };
    let new_position =
        current(model).and_then(|selected| rows.iter().position(|row| row.is_same_as(selected)));
    model.tree.rows = rows;

    if let Some(position) = new_position {
        let cursor = model.cursors.entry(View::Tree).or_default();
        cursor.top = (cursor.top + position).saturating_sub(cursor.at);
        cursor.at = position;
    }
}

/// Builds the rows for the current filter or grouping, once the organisation has been read.
fn build_rows(model: &Model) -> Option<Vec<TreeRow>> {
    let org = model.org_record.clone()?;
    if let Some(root) = filtered_root(model) {
        return Some(matching_rows(model, &root));
    }

    let root = ObjectId::Org(org.org.clone());
    let (stores, tills) = model.org_counts;
    let mut rows =
        vec![TreeRow { item: Some(Item::Org { org, stores, tills }), ..TreeRow::default() }];

    if model.tree.grouping == Grouping::AccessGroup {
        add_children(model, &root, 1, &mut rows);
    } else {
        add_places(model, None, 1, &mut rows);
        add_unplaced_stores(model, &root, &mut rows);
    }
    Some(rows)
}

/// Adds the branch of the stores that are in no zone or concept, if there are any.
fn add_unplaced_stores(model: &Model, root: &ObjectId, rows: &mut Vec<TreeRow>) {
    let are_places_loaded = places::loaded(model, model.tree.places_key()).is_some();
    if !are_places_loaded || count_unplaced_stores(model) == 0 {
        return;
    }

    rows.push(TreeRow { depth: 1, opens: Some(root.clone()), ..TreeRow::default() });
    if model.tree.expanded.contains(root) {
        add_children(model, root, 2, rows);
    }
}

/// Right expands a branch, and then enters it. Left collapses a branch, and then leaves it.
fn sideways(model: &mut Model, right: bool) {
    let at = model.cursor(View::Tree).at;
    let Some(TreeRow { depth, opens, .. }) = model.tree.rows.get(at) else { return };

    if let Some(branch) = opens {
        let is_expanded = model.tree.expanded.contains(branch);
        let should_toggle = if right { !is_expanded } else { is_expanded };
        if should_toggle {
            return toggle_branch(model, branch.clone());
        }
    }

    let child_or_parent = if right {
        model.tree.rows.get(at + 1).filter(|next| next.depth > *depth).map(|_| at + 1)
    } else {
        model.tree.rows.iter().take(at).rposition(|row| row.depth < *depth)
    };
    model.cursors.entry(View::Tree).or_default().at = child_or_parent.unwrap_or(at);
}

fn list_stores(model: &mut Model, _: &mut Effects) {
    if let Some(filter) = store_filter(model) {
        show_filtered(model, View::Allocate, &filter);
    }
}

/// The filter of stores that matches the row under the cursor.
fn store_filter(model: &Model) -> Option<String> {
    match model.item()? {
        Item::Zone { zone, .. } => Some(format!("zone:{}", zone.code)),
        Item::Concept { concept, .. } => Some(format!("concept:{}", concept.code)),
        Item::Group { group, .. } => Some(format!("group:{}", group.id)),
        Item::Store { store, .. } => Some(format!("code:{}", store.code)),
        Item::Till { till, .. } => Some(format!("code:{}", till.store)),
        _ => None,
    }
}

fn cells(model: &Model, row: &TreeRow) -> Row {
    let mut cells = vec![place_cell(model, row)];

    if let Some(item) = &row.item {
        let default = Some(default_group_marker(model, item)).filter(|word| !word.text.is_empty());
        cells.extend([
            Cell::from(value(item, "name")),
            contents_cell(model, item),
            default.unwrap_or_else(|| status(model, item)),
        ]);
    } else if row.opens.is_some() {
        cells.extend(unplaced_heading_cells(model));
    }
    cells.into()
}

/// The first cell of a row: its indentation, whether it is expanded, and its label.
fn place_cell(model: &Model, row: &TreeRow) -> Cell {
    let theme = &model.theme;
    let indent = "  ".repeat(usize::from(row.depth));

    // `+` and `-` are used because a triangle would look like the cursor.
    let sign = match &row.opens {
        Some(branch) if model.tree.expanded.contains(branch) => "- ",
        Some(_) => "+ ",
        None => "  ",
    };

    let (label, style) = match (&row.item, row.placeholder_for()) {
        (Some(Item::Till { till, .. }), _) => (till.code.to_string(), theme.text),
        (Some(item @ Item::Store { .. }), _) => (item.key(), theme.text),
        (Some(item), _) => (item.key(), theme.accent),
        (None, None) => (format!("no {}", model.tree.places_screen().noun), theme.text),
        (None, Some(branch)) => placeholder_label(model, branch),
    };
    Cell::new(format!("{indent}{sign}{label}"), style)
}

fn placeholder_label(model: &Model, branch: &ObjectId) -> TextLine {
    let theme = &model.theme;
    let key = branch_key(model, branch);

    match model.load(key) {
        Load::Failed(error) => (format!("✗ {error}"), theme.bad),
        Load::Ready if has_more_rows(model, key) => {
            ("Press enter to load more".to_owned(), theme.dim)
        }
        Load::Ready => ("(empty)".to_owned(), theme.dim),
        Load::Loading | Load::Refused(_) => ("Loading…".to_owned(), theme.dim),
    }
}

/// The name and the contents of the heading of the stores in no zone or concept.
fn unplaced_heading_cells(model: &Model) -> [Cell; 2] {
    let noun = model.tree.places_screen().noun;
    let name = if model.sees_all() {
        format!("not assigned to a {noun}")
    } else {
        format!("not in a visible {noun}")
    };

    [Cell::from(name), Cell::new(counted(count_unplaced_stores(model), "store"), model.theme.dim)]
}

fn contents_cell(model: &Model, item: &Item) -> Cell {
    let lacks_group = matches!(item, Item::Store { group: None, .. });
    let style = if lacks_group { model.theme.warn } else { model.theme.dim };
    Cell::new(describe_contents(item), style)
}

fn describe_contents(item: &Item) -> String {
    match item {
        Item::Org { stores, tills, .. } => {
            format!("{}, {}", counted(*stores, "store"), counted(*tills, "till"))
        }
        Item::Zone { stores, below, .. } | Item::Concept { stores, below, .. } => {
            let direct = counted(*stores, "store");
            match below.saturating_sub(*stores) {
                0 => direct,
                indirect => format!("{direct} and {} below", count(indirect)),
            }
        }
        Item::Group { explicit, inherited, .. } => {
            format!("{} explicit, {} inherited", count(*explicit), count(*inherited))
        }
        Item::Store { group, via, tills, .. } => {
            let group = group.as_ref().map_or("no group", |(_, name)| name);
            let origin = if *via == Some(Via::Default) { " (inherited)" } else { "" };
            format!("{}, {group}{origin}", counted(*tills, "till"))
        }
        _ => String::new(),
    }
}
