//! Checks the rows of a command, and finds every fault of every row at once. So a refused import
//! names all of its faults.

mod lookalikes;
mod tree_row;
pub(super) mod users;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) use self::tree_row::TreeRow;
use crate::limits::{IMPORT_ROWS_MAX, TREE_LEVELS_MAX};
use crate::model::command::*;
use crate::model::ids::*;
use crate::model::mutation::Mutation;
use crate::model::name::{Name, abbreviate, check_text, is_visible};
use crate::model::outcome::{Code, Rejection, RejectionCode};
use crate::model::path;
use crate::model::state::{OrgState, State};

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
    let Some(command) = mutation.command().filter(|command| command.org() == sent.org()) else {
        return Vec::new();
    };
    let mut faults = match (command, command.org().and_then(|org| state.orgs.get(org))) {
        (Command::PutZones { mode, rows, .. }, Some(org)) => {
            tree_faults(org, *mode, rows, Blame::NearestRow)
        }
        (Command::PutConcepts { mode, rows, .. }, Some(org)) => {
            tree_faults(org, *mode, rows, Blame::NearestRow)
        }
        _ => refused(state, command),
    };
    if let Some(org) = command.org().and_then(|org| state.orgs.get(org)) {
        lookalikes::add_faults(org, command, &mut faults);
    }
    faults
}

/// Returns the faults for which a command is refused.
pub(super) fn refused(state: &State, command: &Command) -> Vec<RowFault> {
    let Some(org) = command.org().and_then(|org| state.orgs.get(org)) else { return Vec::new() };

    match command {
        Command::PutZones { mode, rows, .. } => tree_faults(org, *mode, rows, Blame::FirstRow),
        Command::PutConcepts { mode, rows, .. } => tree_faults(org, *mode, rows, Blame::FirstRow),
        Command::PutStores { mode, rows, .. } => store_faults(org, *mode, rows),
        Command::PutTills { mode, rows, .. } => till_faults(org, *mode, rows),
        Command::PutEndpoints { mode, rows, .. } => endpoint_faults(state, org, *mode, rows),
        Command::PutAllocations { rows, .. } => allocation_faults(org, rows),
        Command::PutUsers { mode, rows, .. } => users::faults(state, org, *mode, rows),
        _without_rows => Vec::new(),
    }
}

/// Describes an unknown parent. Released clients recognise this error by the words "there is no".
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

pub(super) fn bounded(rows: usize) -> Result<(), Rejection> {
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
    fn retired(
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
    fn name(&mut self, row: usize, what: &str, given: Option<&Name>, present: Option<&Name>) {
        match given {
            None if present.is_none() => self.add(
                row,
                "name",
                RejectionCode::NameRequired,
                format!("{what} is new and requires a name"),
            ),
            Some(name) if present != given && !is_visible(name.as_str()) => {
                self.add(
                    row,
                    "name",
                    RejectionCode::NameRequired,
                    format!("the name of {what} cannot be blank: it has no visible characters"),
                );
            }
            Some(_) | None => {}
        }
    }

    /// Checks the key of a row. The key must exist or not, as the mode requires; a new object needs
    /// a name; and a key may only occur twice with equal values.
    fn key<K: Ord + ToString, R: PartialEq + Clone>(
        &mut self,
        (at, row, key): (usize, &R, K),
        seen: &mut BTreeMap<K, (usize, R)>,
        exists: bool,
        mode: PutMode,
        words: &Words,
    ) -> bool {
        if let Some((first, other)) = seen.get(&key) {
            if other != row {
                self.add(
                    at,
                    words.column,
                    RejectionCode::KeyRepeated,
                    format!(
                        "{} `{}` also appears in row {} with different values",
                        words.noun,
                        key.to_string(),
                        first + 1
                    ),
                );
            }
            return false;
        }
        match (mode, exists) {
            (PutMode::Create, true) => self.add(
                at,
                words.column,
                words.exists,
                format!("{} `{}` already exists", words.noun, key.to_string()),
            ),
            (PutMode::Edit, false) => self.add(
                at,
                words.column,
                words.unknown,
                format!("{} `{}` not found", words.noun, key.to_string()),
            ),
            (PutMode::Create, false) | (PutMode::Edit, true) | (PutMode::Import, _) => {}
        }
        seen.insert(key, (at, row.clone()));
        true
    }
}

/// How faults name a kind of row.
pub(super) struct Words {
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
    let Words { noun, unknown, .. } = R::WORDS;
    let (mut faults, mut seen) = (Faults(Vec::new()), BTreeMap::new());
    let present = R::parents(org);
    let mut tree = Tree { parents: present.clone() };
    for (at, row) in rows.iter().enumerate() {
        let (code, name, parent) = row.fields();
        let exists = present.contains_key(code);
        if faults.key((at, row, code.clone()), &mut seen, exists, mode, &R::WORDS) {
            faults.retired(at, "code", org, exists, &row.id(org));
            faults.name(at, &format!("{noun} `{code}`"), name, row.present_name(org));
            parent.clone().apply(tree.parents.entry(code.clone()).or_default());
        }
    }
    for (at, (code, _, parent)) in rows.iter().map(R::fields).enumerate() {
        // Whoever sees only a part of the org doesn't see the parent of its root, and leaves it as
        // it is.
        if let Some(parent) = parent.value()
            && !tree.parents.contains_key(parent)
            && present.get(code).and_then(Option::as_ref) != Some(parent)
        {
            faults.add(at, "parent", unknown, missing_parent(noun, parent));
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
        let mut first: BTreeMap<&K, usize> = BTreeMap::new();
        for (at, code) in rows.enumerate() {
            first.entry(code).or_insert(at);
        }
        for code in self.parents.keys() {
            let (mut at, mut levels, mut path) = (code.clone(), 1usize, vec![code.clone()]);
            while let Some(Some(parent)) = self.parents.get(&at) {
                // If no row takes part in the fault, it existed before.
                let row = || {
                    let mut rows = path.iter().filter_map(|code| first.get(code)).copied();
                    match blame {
                        Blame::FirstRow => rows.min(),
                        Blame::NearestRow => rows.next(),
                    }
                };
                if path.contains(parent) {
                    if let Some(row) = row() {
                        faults.add(
                            row,
                            "parent",
                            RejectionCode::TreeCycle,
                            format!("{noun} `{code}` would be its own ancestor"),
                        );
                    }
                    break;
                }
                levels += 1;
                if levels > TREE_LEVELS_MAX {
                    if let Some(row) = row() {
                        faults.add(
                            row,
                            "parent",
                            RejectionCode::TreeTooDeep,
                            format!(
                                "{noun} `{code}` would be at level {levels}, but the maximum \
                                 depth is {TREE_LEVELS_MAX}"
                            ),
                        );
                    }
                    break;
                }
                path.push(parent.clone());
                at = parent.clone();
            }
        }
    }
}

fn store_faults(org: &OrgState, mode: PutMode, rows: &[StoreRow]) -> Vec<RowFault> {
    let words = Words {
        noun: "store",
        column: "code",
        exists: RejectionCode::StoreExists,
        unknown: RejectionCode::StoreUnknown,
    };
    let (mut faults, mut seen) = (Faults(Vec::new()), BTreeMap::new());
    for (at, row) in rows.iter().enumerate() {
        let exists = org.stores.contains_key(&row.code);
        if !faults.key((at, row, row.code.clone()), &mut seen, exists, mode, &words) {
            continue;
        }
        faults.retired(
            at,
            "code",
            org,
            exists,
            &ObjectId::Store(org.org.org.clone(), row.code.clone()),
        );
        faults.name(
            at,
            &format!("store `{}`", row.code),
            row.name.as_ref(),
            org.stores.get(&row.code).map(|store| &store.name),
        );
        // Whoever sees only a part of the org may see a store and not its zone or concept, and
        // leaves them as they are.
        let present = org.stores.get(&row.code);
        if let Some(zone) = row.zone.value()
            && !org.zones.contains_key(zone)
            && present.and_then(|store| store.zone.as_ref()) != Some(zone)
        {
            faults.add(at, "zone", RejectionCode::ZoneUnknown, format!("zone `{zone}` not found"));
        }
        if let Some(concept) = row.concept.value()
            && !org.concepts.contains_key(concept)
            && present.and_then(|store| store.concept.as_ref()) != Some(concept)
        {
            faults.add(
                at,
                "concept",
                RejectionCode::ConceptUnknown,
                format!("concept `{concept}` not found"),
            );
        }
        for (column, degrees, limit) in [
            ("latitude", &row.latitude_e7, 900_000_000),
            ("longitude", &row.longitude_e7, 1_800_000_000),
        ] {
            if let Some(value) = degrees.value()
                && !(-limit..=limit).contains(value)
            {
                faults.add(
                    at,
                    column,
                    RejectionCode::TextInvalid,
                    format!("{column} must be within ±{} degrees", limit / 10_000_000),
                );
            }
        }
        let ids: Vec<&Arc<str>> =
            row.external_ids.value().map(|ids| ids.iter().collect()).unwrap_or_default();
        let texts = [
            ("time_zone", row.time_zone.value()),
            ("language", row.language.value()),
            ("currency", row.currency.value()),
        ];
        for (column, text) in
            texts.into_iter().chain(ids.into_iter().map(|id| ("external_ids", Some(id))))
        {
            if let Some(text) = text
                && let Err(why) = short_text(text)
            {
                faults.add(at, column, RejectionCode::TextInvalid, why);
            }
        }
    }
    faults.0
}

fn allocation_faults(org: &OrgState, rows: &[AllocationRow]) -> Vec<RowFault> {
    let words = Words {
        noun: "store",
        column: "store",
        exists: RejectionCode::StoreExists,
        unknown: RejectionCode::StoreUnknown,
    };
    let (mut faults, mut seen) = (Faults(Vec::new()), BTreeMap::new());
    for (at, row) in rows.iter().enumerate() {
        let exists = org.stores.contains_key(&row.store);
        if faults.key((at, row, row.store.clone()), &mut seen, exists, PutMode::Edit, &words)
            && let Some(group) = &row.group
            && let Err(no) = super::groups::allocatable(org, group)
        {
            faults.add(at, "access_group", no.code, no.message.to_string());
        }
    }
    faults.0
}

/// Checks that the trees of an org have no cycles and aren't too deep (AG-37).
pub(super) fn validate_trees(org: &OrgState) -> Result<(), Rejection> {
    let zones = org.zones.values().map(|z| ZoneRow {
        code: z.code.clone(),
        name: Some(z.name.clone()),
        parent: z.parent.clone().map_or(Field::Clear, Field::To),
    });
    let concepts = org.concepts.values().map(|c| ConceptRow {
        code: c.code.clone(),
        name: Some(c.name.clone()),
        parent: c.parent.clone().map_or(Field::Clear, Field::To),
    });
    // The faults of rows don't tell of a parent that the state already has, though it isn't there.
    let orphan =
        |code, noun: &str, parent: &dyn std::fmt::Display, child: &dyn std::fmt::Display| {
            let message =
                format!("{noun} `{parent}` does not exist, but is the parent of `{child}`");
            Err(Rejection::new(code, message))
        };
    for zone in org.zones.values() {
        if let Some(parent) = zone.parent.as_ref().filter(|it| !org.zones.contains_key(*it)) {
            return orphan(RejectionCode::ZoneUnknown, "zone", parent, &zone.code);
        }
    }
    for concept in org.concepts.values() {
        if let Some(parent) = concept.parent.as_ref().filter(|it| !org.concepts.contains_key(*it)) {
            return orphan(RejectionCode::ConceptUnknown, "concept", parent, &concept.code);
        }
    }
    reject(&tree_faults(org, PutMode::Import, &zones.collect::<Vec<_>>(), Blame::FirstRow))?;
    reject(&tree_faults(org, PutMode::Import, &concepts.collect::<Vec<_>>(), Blame::FirstRow))
}

/// Checks the texts in a store's details.
pub(super) fn validate_details(store: &crate::model::object::Store) -> Result<(), Rejection> {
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
    if text.chars().count() > crate::limits::NAME_CHARS_MAX {
        return Err("must be at most 100 characters long".to_owned());
    }
    Ok(())
}

fn till_faults(org: &OrgState, mode: PutMode, rows: &[TillRow]) -> Vec<RowFault> {
    let words = Words {
        noun: "till",
        column: "code",
        exists: RejectionCode::TillExists,
        unknown: RejectionCode::TillUnknown,
    };
    let (mut faults, mut seen) = (Faults(Vec::new()), BTreeMap::new());
    for (at, row) in rows.iter().enumerate() {
        let exists = org.tills.contains_key(&(row.store.clone(), row.code.clone()));
        let key = TillKey(row.store.clone(), row.code.clone());
        if let Some(name) = row.name.value() {
            let present = org
                .tills
                .get(&(row.store.clone(), row.code.clone()))
                .and_then(|till| till.name.as_ref());
            faults.name(at, &format!("till `{key}`"), Some(name), present);
        }
        faults.retired(
            at,
            "code",
            org,
            exists,
            &ObjectId::Till(org.org.org.clone(), row.store.clone(), row.code.clone()),
        );
        if faults.key((at, row, key), &mut seen, exists, mode, &words)
            && !org.stores.contains_key(&row.store)
        {
            faults.add(
                at,
                "store",
                RejectionCode::StoreUnknown,
                format!("store `{}` not found", row.store),
            );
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
    let words = Words {
        noun: "endpoint",
        column: "path",
        exists: RejectionCode::EndpointExists,
        unknown: RejectionCode::EndpointUnknown,
    };
    let (mut faults, mut seen): (_, BTreeMap<EndpointId, (usize, EndpointRow)>) =
        (Faults(Vec::new()), BTreeMap::new());
    for (at, row) in rows.iter().enumerate() {
        let (id, _template) = match endpoint_id_in(Some(org), &row.method, &row.path) {
            Ok(found) => found,
            Err((column, cause)) => {
                faults.add(at, column, RejectionCode::EndpointInvalid, cause);
                continue;
            }
        };
        let exists = org.endpoints.contains_key(&id);
        // Two rows for one endpoint may differ in name and spelling, but not in anything else.
        let values =
            EndpointRow { method: "".into(), path: "".into(), name: Field::Keep, ..row.clone() };
        let present = org.endpoints.get(&id).map(|endpoint| &**endpoint);
        if !faults.key((at, &values, id), &mut seen, exists, mode, &words) {
            continue;
        }
        if let Some(name) = row.name.value() {
            faults.name(
                at,
                "an endpoint",
                Some(name),
                present.and_then(|endpoint| endpoint.name.as_ref()),
            );
        }
        if mode != PutMode::Import
            && let Some(resource) = row.resource.value()
            && !org.resources.contains_key(resource)
        {
            faults.add(
                at,
                "resource",
                RejectionCode::ResourceUnknown,
                format!("resource `{resource}` not found"),
            );
        }
        for (column, code, cause) in super::routes::faults(state, org, mode, row, present) {
            faults.add(at, column, code, cause);
        }
    }
    faults.0
}

/// What lists have in place of a method: words for all of them, and keys that stand beside the
/// methods of a path in OpenAPI.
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
    let upper = method.trim().to_ascii_uppercase();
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
