//! Checks the rows of a command, and finds every fault of every row at once. So a refused import
//! names all of its faults.

mod lookalikes;
mod tree_row;
pub(super) mod users;

use std::collections::BTreeMap;

use bailiwick_model::command::*;
use bailiwick_model::ids::*;
use bailiwick_model::limits::{IMPORT_ROWS_MAX, TREE_LEVELS_MAX};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::name::{Name, abbreviate, check_text, is_visible};
use bailiwick_model::object::Store;
use bailiwick_model::outcome::{Code, Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::{method, path};

pub(super) use self::tree_row::TreeRow;
use crate::places::time_zones;

/// A fault in a row.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RowFault {
    /// Index of the row, from 0.
    pub row: usize,
    pub column: &'static str,
    /// The code of the rejection for this fault.
    pub code: Code,
    /// What is wrong, and how to mend it.
    pub cause: String,
}

/// Returns every fault in a command's rows. Includes rows that would create something beside an
/// object that they probably mean. Empty for commands without rows.
pub fn faults(state: &State, sent: &Command) -> Vec<RowFault> {
    let mutation = Mutation::from(sent);
    let mutation = match mutation.without_proposal() {
        Mutation::Schedule { scheduled, .. } => &scheduled.mutation,
        other => other,
    };

    // Callers authorize the outermost organisation, so a wrapper must not lead into another one.
    if let Mutation::Compound { org, parts, edits } = mutation
        && sent.org() == Some(org)
    {
        return crate::staff::former_users::faults(state, org, parts, edits);
    }
    let Some(command) = mutation.command().filter(|command| command.org() == sent.org()) else {
        return Vec::new();
    };
    let Some(org) = command.org().and_then(|org| state.orgs.get(org)) else { return Vec::new() };

    let mut faults = match command {
        Command::PutZones { mode, rows, .. } => tree_faults(org, *mode, rows, Blame::NearestRow),
        Command::PutConcepts { mode, rows, .. } => tree_faults(org, *mode, rows, Blame::NearestRow),
        _other => faults_of(state, command),
    };
    lookalikes::add_faults(org, command, &mut faults);
    faults
}

/// Returns the faults for which a command is refused.
pub(super) fn faults_of(state: &State, command: &Command) -> Vec<RowFault> {
    let Some(org) = command.org().and_then(|org| state.orgs.get(org)) else { return Vec::new() };

    match command {
        Command::PutZones { mode, rows, .. } => tree_faults(org, *mode, rows, Blame::FirstRow),
        Command::PutConcepts { mode, rows, .. } => tree_faults(org, *mode, rows, Blame::FirstRow),
        Command::PutStores { mode, rows, .. } => store_faults(state, org, *mode, rows),
        Command::PutTills { mode, rows, .. } => till_faults(org, *mode, rows),
        Command::PutEndpoints { mode, rows, .. } => endpoint_faults(state, org, *mode, rows),
        Command::PutAllocations { rows, .. } => allocation_faults(org, rows),
        Command::PutUsers { mode, rows, .. } => users::faults(state, org, *mode, rows),
        _without_rows => Vec::new(),
    }
}

fn missing_parent(noun: &str, parent: impl std::fmt::Display) -> String {
    format!("there is no {noun} `{parent}`")
}

/// Creates the rejection for faults. Its message gives the first fault and the number of faults.
pub(super) fn reject(faults: &[RowFault]) -> Result<(), Rejection> {
    let Some(first) = faults.first() else { return Ok(()) };
    let message = if faults.len() == 1 {
        first.cause.clone()
    } else {
        format!("{} rows are invalid; the first error: {}", faults.len(), first.cause)
    };
    let examples = if faults.len() == 1 {
        Vec::new()
    } else {
        faults.iter().map(|f| format!("row {}: {}", f.row + 1, f.cause)).collect()
    };
    Err(Rejection::new(first.code.clone(), message).with_examples(examples))
}

/// Checks that a command has at least one row, and not too many.
pub(super) fn check_row_count(rows: usize) -> Result<(), Rejection> {
    match rows {
        0 => Err(Rejection::new(RejectionCode::NothingNamed, "no rows specified")),
        n if n > IMPORT_ROWS_MAX => Err(Rejection::new(
            RejectionCode::TooMany,
            format!(
                "too many rows ({n}): one change can have at most {IMPORT_ROWS_MAX}; send them \
                 in batches"
            ),
        )),
        _fits => Ok(()),
    }
}

#[derive(Default)]
struct Faults(Vec<RowFault>);

impl Faults {
    fn add(
        &mut self,
        row: usize,
        column: &'static str,
        code: impl Into<Code>,
        cause: impl Into<String>,
    ) {
        self.0.push(RowFault { row, column, code: code.into(), cause: cause.into() });
    }

    /// Refuses a new key that a removed object had.
    fn check_not_retired(
        &mut self,
        row: usize,
        column: &'static str,
        org: &OrgState,
        exists: bool,
        id: &ObjectId,
    ) {
        if !exists && org.is_retired(id) {
            self.add(row, column, RejectionCode::IdRetired, super::removals::retired_text(id));
        }
    }

    /// Checks that a new object has a name, and that a new name is visible (AG-9).
    fn check_name(&mut self, row: usize, what: &str, given: Option<&Name>, present: Option<&Name>) {
        let cause = match given {
            None if present.is_none() => format!("{what} is new and requires a name"),
            Some(name) if present != given && !is_visible(name.as_str()) => {
                format!("the name of {what} cannot be blank: it has no visible characters")
            }
            Some(_) | None => return,
        };
        self.add(row, "name", RejectionCode::NameRequired, cause);
    }

    /// Checks that a row's key exists or not, as the mode requires, and that rows with the same key
    /// are equal. Returns whether this is the first row with the key.
    fn check_key<K: Ord + ToString, R: PartialEq + Clone>(
        &mut self,
        (index, row, key): (usize, &R, K),
        seen: &mut BTreeMap<K, (usize, R)>,
        exists: bool,
        mode: PutMode,
        kind: &RowKind,
    ) -> bool {
        let RowKind { noun, column, .. } = *kind;
        if let Some((first, other)) = seen.get(&key) {
            if other != row {
                let cause = format!(
                    "{noun} `{}` also appears in row {} with different values",
                    key.to_string(),
                    first + 1
                );
                self.add(index, column, RejectionCode::KeyRepeated, cause);
            }
            return false;
        }

        match (mode, exists) {
            (PutMode::Create, true) => {
                let cause = format!("{noun} `{}` already exists", key.to_string());
                self.add(index, column, kind.exists, cause);
            }
            (PutMode::Edit, false) => {
                let cause = format!("{noun} `{}` not found", key.to_string());
                self.add(index, column, kind.unknown, cause);
            }
            (PutMode::Create, false) | (PutMode::Edit, true) | (PutMode::Import, _) => {}
        }

        seen.insert(key, (index, row.clone()));
        true
    }
}

/// How faults name a kind of row.
pub(super) struct RowKind {
    noun: &'static str,
    column: &'static str,
    exists: RejectionCode,
    unknown: RejectionCode,
}

fn tree_faults<R: TreeRow>(
    org: &OrgState,
    mode: PutMode,
    rows: &[R],
    blame: Blame,
) -> Vec<RowFault> {
    let RowKind { noun, unknown, .. } = R::KIND;

    let mut faults = Faults::default();
    let mut seen = BTreeMap::new();
    let present = R::parents(org);
    let mut tree = Tree { parents: present.clone() };
    for (index, row) in rows.iter().enumerate() {
        let (code, name, parent) = row.fields();
        let exists = present.contains_key(code);
        if faults.check_key((index, row, code.clone()), &mut seen, exists, mode, &R::KIND) {
            faults.check_not_retired(index, "code", org, exists, &row.id(org));
            faults.check_name(index, &format!("{noun} `{code}`"), name, row.present_name(org));
            parent.clone().apply(tree.parents.entry(code.clone()).or_default());
        }
    }

    for (index, (code, _, parent)) in rows.iter().map(R::fields).enumerate() {
        // An unchanged parent is accepted, because a partial view of the org may not contain it.
        if let Some(parent) = parent.value()
            && !tree.parents.contains_key(parent)
            && present.get(code).and_then(Option::as_ref) != Some(parent)
        {
            faults.add(index, "parent", unknown, missing_parent(noun, parent));
        }
    }

    tree.check(rows.iter().map(|row| row.fields().0), noun, blame, &mut faults);
    faults.0
}

/// The row at which a fault of the tree is reported, among those that take part in it.
#[derive(Clone, Copy)]
enum Blame {
    /// For rejections, which every node must word alike, whatever its release.
    FirstRow,
    /// The row of the place that the message names, or else of its nearest ancestor.
    NearestRow,
}

/// The tree of places after the rows, which must have no cycles and at most five levels (AG-37).
struct Tree<K> {
    parents: BTreeMap<K, Option<K>>,
}

impl<K: Ord + Clone + std::fmt::Display> Tree<K> {
    fn check<'a>(
        &self,
        rows: impl Iterator<Item = &'a K>,
        noun: &str,
        blame: Blame,
        faults: &mut Faults,
    ) where
        K: 'a,
    {
        let mut first_rows: BTreeMap<&K, usize> = BTreeMap::new();
        for (index, code) in rows.enumerate() {
            first_rows.entry(code).or_insert(index);
        }

        for code in self.parents.keys() {
            let Some((path, rejection_code, problem)) = self.fault_above(code) else { continue };
            let mut involved = path.into_iter().filter_map(|code| first_rows.get(code)).copied();
            let row = match blame {
                Blame::FirstRow => involved.min(),
                Blame::NearestRow => involved.next(),
            };

            // If no row takes part in the fault, it existed before.
            if let Some(row) = row {
                faults.add(row, "parent", rejection_code, format!("{noun} `{code}` {problem}"));
            }
        }
    }

    /// Walks from a place towards its root. On meeting a cycle or too many levels, returns the
    /// places visited so far, with the code and description of the fault.
    fn fault_above<'a>(&'a self, code: &'a K) -> Option<(Vec<&'a K>, RejectionCode, String)> {
        let mut path = vec![code];
        let mut current = code;
        while let Some(Some(parent)) = self.parents.get(current) {
            if path.contains(&parent) {
                let problem = "would be its own ancestor".to_owned();
                return Some((path, RejectionCode::TreeCycle, problem));
            }

            let level = path.len() + 1;
            if level > TREE_LEVELS_MAX {
                let problem = format!(
                    "would be at level {level}, but the maximum depth is {TREE_LEVELS_MAX}"
                );
                return Some((path, RejectionCode::TreeTooDeep, problem));
            }

            path.push(parent);
            current = parent;
        }
        None
    }
}

fn store_faults(state: &State, org: &OrgState, mode: PutMode, rows: &[StoreRow]) -> Vec<RowFault> {
    let kind = RowKind {
        noun: "store",
        column: "code",
        exists: RejectionCode::StoreExists,
        unknown: RejectionCode::StoreUnknown,
    };

    let mut faults = Faults::default();
    let mut seen = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        let present = org.stores.get(&row.code).map(|store| &**store);
        let exists = present.is_some();
        if !faults.check_key((index, row, row.code.clone()), &mut seen, exists, mode, &kind) {
            continue;
        }

        let id = ObjectId::Store(org.org.org.clone(), row.code.clone());
        faults.check_not_retired(index, "code", org, exists, &id);
        let what = format!("store `{}`", row.code);
        faults.check_name(index, &what, row.name.as_ref(), present.map(|store| &store.name));
        check_store_parents(org, present, index, row, &mut faults);
        check_store_details(index, row, &mut faults);
        if let Some(zone) = row.time_zone.value()
            && let Err(cause) = time_zones::check(state, org, &row.code, zone)
        {
            faults.add(index, "time_zone", RejectionCode::TimeZoneInvalid, cause);
        }
    }
    faults.0
}

/// Checks that a store's zone and concept exist. Unchanged ones are accepted, because a partial
/// view of the org may not contain them.
fn check_store_parents(
    org: &OrgState,
    present: Option<&Store>,
    index: usize,
    row: &StoreRow,
    faults: &mut Faults,
) {
    if let Some(zone) = row.zone.value()
        && !org.zones.contains_key(zone)
        && present.and_then(|store| store.zone.as_ref()) != Some(zone)
    {
        faults.add(index, "zone", RejectionCode::ZoneUnknown, format!("zone `{zone}` not found"));
    }

    if let Some(concept) = row.concept.value()
        && !org.concepts.contains_key(concept)
        && present.and_then(|store| store.concept.as_ref()) != Some(concept)
    {
        let cause = format!("concept `{concept}` not found");
        faults.add(index, "concept", RejectionCode::ConceptUnknown, cause);
    }
}

fn check_store_details(index: usize, row: &StoreRow, faults: &mut Faults) {
    let coordinates = [
        ("latitude", &row.latitude_e7, 900_000_000),
        ("longitude", &row.longitude_e7, 1_800_000_000),
    ];
    for (column, degrees, limit) in coordinates {
        if let Some(value) = degrees.value()
            && !(-limit..=limit).contains(value)
        {
            let cause = format!("{column} must be within ±{} degrees", limit / 10_000_000);
            faults.add(index, column, RejectionCode::TextInvalid, cause);
        }
    }

    let texts = [
        ("time_zone", row.time_zone.value()),
        ("language", row.language.value()),
        ("currency", row.currency.value()),
    ];
    let external_ids =
        row.external_ids.value().into_iter().flatten().map(|id| ("external_ids", Some(id)));
    for (column, text) in texts.into_iter().chain(external_ids) {
        if let Some(text) = text
            && let Err(why) = short_text(text)
        {
            faults.add(index, column, RejectionCode::TextInvalid, why);
        }
    }
}

fn allocation_faults(org: &OrgState, rows: &[AllocationRow]) -> Vec<RowFault> {
    let kind = RowKind {
        noun: "store",
        column: "store",
        exists: RejectionCode::StoreExists,
        unknown: RejectionCode::StoreUnknown,
    };

    let mut faults = Faults::default();
    let mut seen = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        let exists = org.stores.contains_key(&row.store);
        let key = (index, row, row.store.clone());
        if !faults.check_key(key, &mut seen, exists, PutMode::Edit, &kind) {
            continue;
        }

        for (column, group) in [("access_group", row.group.as_ref()), ("trial", row.trial.value())]
        {
            if let Some(group) = group
                && let Err(rejection) = super::access::groups::find_allocatable(org, group)
            {
                faults.add(index, column, rejection.code, rejection.message.to_string());
            }
        }
    }
    faults.0
}

/// Checks that the trees of an org have no cycles and aren't too deep (AG-37).
pub(super) fn validate_trees(org: &OrgState) -> Result<(), Rejection> {
    // `tree_faults` accepts a missing parent that the state already names.
    for zone in org.zones.values() {
        if let Some(parent) = zone.parent.as_ref().filter(|it| !org.zones.contains_key(*it)) {
            return Err(orphan(RejectionCode::ZoneUnknown, "zone", parent, &zone.code));
        }
    }
    for concept in org.concepts.values() {
        if let Some(parent) = concept.parent.as_ref().filter(|it| !org.concepts.contains_key(*it)) {
            return Err(orphan(RejectionCode::ConceptUnknown, "concept", parent, &concept.code));
        }
    }

    let zones = org.zones.values().map(|zone| ZoneRow {
        code: zone.code.clone(),
        name: Some(zone.name.clone()),
        parent: zone.parent.clone().map_or(Field::Clear, Field::To),
    });
    reject(&tree_faults(org, PutMode::Import, &zones.collect::<Vec<_>>(), Blame::FirstRow))?;

    let concepts = org.concepts.values().map(|concept| ConceptRow {
        code: concept.code.clone(),
        name: Some(concept.name.clone()),
        parent: concept.parent.clone().map_or(Field::Clear, Field::To),
    });
    reject(&tree_faults(org, PutMode::Import, &concepts.collect::<Vec<_>>(), Blame::FirstRow))
}

fn orphan<K: std::fmt::Display>(
    code: RejectionCode,
    noun: &str,
    parent: &K,
    child: &K,
) -> Rejection {
    Rejection::new(
        code,
        format!("{noun} `{parent}` does not exist, but is the parent of `{child}`"),
    )
}

/// Checks the texts in a store's details.
pub(super) fn validate_details(store: &Store) -> Result<(), Rejection> {
    let Some(details) = &store.details else { return Ok(()) };
    let texts = [&details.time_zone, &details.language, &details.currency]
        .into_iter()
        .flatten()
        .chain(&details.external_ids);
    for text in texts {
        short_text(text).map_err(|why| {
            Rejection::new(RejectionCode::TextInvalid, format!("store `{}`: {why}", store.code))
        })?;
    }
    Ok(())
}

fn short_text(text: &str) -> Result<(), String> {
    check_text(text).map_err(|why| why.to_string())?;
    if text.chars().count() > bailiwick_model::limits::NAME_CHARS_MAX {
        return Err("must be at most 100 characters long".to_owned());
    }
    Ok(())
}

fn till_faults(org: &OrgState, mode: PutMode, rows: &[TillRow]) -> Vec<RowFault> {
    let kind = RowKind {
        noun: "till",
        column: "code",
        exists: RejectionCode::TillExists,
        unknown: RejectionCode::TillUnknown,
    };

    let mut faults = Faults::default();
    let mut seen = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        let present = org.tills.get(&(row.store.clone(), row.code.clone()));
        let exists = present.is_some();
        let key = TillKey(row.store.clone(), row.code.clone());
        if let Some(name) = row.name.value() {
            let present_name = present.and_then(|till| till.name.as_ref());
            faults.check_name(index, &format!("till `{key}`"), Some(name), present_name);
        }

        let id = ObjectId::Till(org.org.org.clone(), row.store.clone(), row.code.clone());
        faults.check_not_retired(index, "code", org, exists, &id);

        if faults.check_key((index, row, key), &mut seen, exists, mode, &kind)
            && !org.stores.contains_key(&row.store)
        {
            let cause = format!("store `{}` not found", row.store);
            faults.add(index, "store", RejectionCode::StoreUnknown, cause);
        }
    }
    faults.0
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TillKey(StoreCode, TillCode);

impl std::fmt::Display for TillKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.0, self.1)
    }
}

fn endpoint_faults(
    state: &State,
    org: &OrgState,
    mode: PutMode,
    rows: &[EndpointRow],
) -> Vec<RowFault> {
    let kind = RowKind {
        noun: "endpoint",
        column: "path",
        exists: RejectionCode::EndpointExists,
        unknown: RejectionCode::EndpointUnknown,
    };

    let mut faults = Faults::default();
    let mut seen = BTreeMap::new();
    for (index, row) in rows.iter().enumerate() {
        let (id, _template) = match endpoint_id_in(Some(org), &row.method, &row.path) {
            Ok(found) => found,
            Err((column, cause)) => {
                faults.add(index, column, RejectionCode::EndpointInvalid, cause);
                continue;
            }
        };
        let present = org.endpoints.get(&id).map(|endpoint| &**endpoint);
        if present.is_none()
            && mode != PutMode::Edit
            && !state.replays_version_1()
            && let Err(cause) = method::check_new(&row.method)
        {
            faults.add(index, "method", RejectionCode::EndpointInvalid, cause);
            continue;
        }

        // Two rows for one endpoint may differ in name and spelling, but not in anything else.
        let values =
            EndpointRow { method: "".into(), path: "".into(), name: Field::Keep, ..row.clone() };
        if !faults.check_key((index, &values, id), &mut seen, present.is_some(), mode, &kind) {
            continue;
        }

        if let Some(name) = row.name.value() {
            let present_name = present.and_then(|endpoint| endpoint.name.as_ref());
            faults.check_name(index, "an endpoint", Some(name), present_name);
        }
        if mode != PutMode::Import
            && let Some(resource) = row.resource.value()
            && !org.resources.contains_key(resource)
        {
            let cause = format!("resource `{resource}` not found");
            faults.add(index, "resource", RejectionCode::ResourceUnknown, cause);
        }
        for (column, code, cause) in super::access::routes::faults(state, org, mode, row, present) {
            faults.add(index, column, code, cause);
        }
    }
    faults.0
}

/// Words that imported lists have in place of a method: wildcards, and the other keys of an OpenAPI
/// path item.
const NO_METHODS: [&str; 6] = ["ANY", "ALL", "PARAMETERS", "SERVERS", "SUMMARY", "DESCRIPTION"];

/// Returns the id of an endpoint and its normalised template, or the column that can't be read and
/// the reason.
pub fn endpoint_id(
    method: &str,
    path: &str,
) -> Result<(EndpointId, path::Template), (&'static str, String)> {
    endpoint_id_in(None, method, path)
}

/// Like [`endpoint_id`], but also reads the older endpoints of an org that have such a word as
/// their method.
pub(super) fn endpoint_id_in(
    org: Option<&OrgState>,
    method: &str,
    path: &str,
) -> Result<(EndpointId, path::Template), (&'static str, String)> {
    let upper = method::normalize(method);
    let token = |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'-' || b == b'_';
    if upper.is_empty() || upper.len() > 20 || !upper.bytes().all(token) {
        return Err((
            "method",
            format!("invalid method `{}`: expected a word such as GET or POST", abbreviate(method)),
        ));
    }

    let template = path::template(path).map_err(|why| ("path", why.to_owned()))?;
    let id: EndpointId = format!("{upper} {}", template.canonical)
        .parse()
        .map_err(|e: BadId| ("path", e.to_string()))?;

    if NO_METHODS.contains(&upper.as_str())
        && !org.is_some_and(|org| org.endpoints.contains_key(&id))
    {
        return Err((
            "method",
            format!("invalid method `{upper}`: use one row for each method, such as GET and POST"),
        ));
    }
    Ok((id, template))
}
