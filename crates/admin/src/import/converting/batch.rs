//! Splits rows into batches of at most 2,000 rows and 1 MiB. The same rows always give the same
//! batches.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use bailiwick_policy::ids::{ObjectId, OrgCode};
use bailiwick_policy::limits::{IMPORT_ROWS_MAX, SCHEDULE_BYTES_MAX};
use bailiwick_policy::object::AttachmentEdit;
use bailiwick_rpc::api::encode_command;

use super::parsed::{ParsedFile, Rows};
use super::{openings, users};
use crate::import::error::ImportError;
use crate::submit::BATCH_BYTES_MAX;

/// One atomic part of an import.
#[derive(Clone, Debug)]
pub struct Batch {
    pub command: Command,
    /// The indexes of its rows.
    pub rows: Range<usize>,
}

impl ParsedFile {
    /// The batches that import the file, in order. A store, its labels and its access group are in
    /// the same one.
    pub fn batches(&self, org: &OrgCode) -> Result<Vec<Batch>, ImportError> {
        let mut all = match (&self.rows, &self.sync) {
            (Rows::Users(rows), Some(leavers)) => return users::sync_batches(rows, leavers, org),
            (Rows::Stores(rows), _) if self.has_compound_stores() => {
                // A batch can then be scheduled, although its JSON form escapes every quote.
                let bytes_max = SCHEDULE_BYTES_MAX / 2;
                split(rows.len(), bytes_max, &|range| self.store_command(rows, org, range))?
            }
            (rows, _) => batches(rows, org)?,
        };

        // These commands follow the rows, so an interrupted import can leave new stores without
        // their hours and tills, or endpoints that are still to be removed.
        let mut commands = self.pruned.clone();
        commands.extend(self.hours.commands(org));
        commands.extend(openings::till_commands(&self.openings, org));

        let end = self.rows.len();
        all.extend(commands.into_iter().map(|command| Batch { command, rows: end..end }));
        Ok(all)
    }

    fn has_compound_stores(&self) -> bool {
        !self.labels.is_empty() || !self.openings.is_empty() || self.places.may_create()
    }

    /// One compound change with a range of stores, their new zones and concepts, their access groups
    /// and their labels.
    fn store_command(&self, rows: &[StoreRow], org: &OrgCode, range: Range<usize>) -> Command {
        let labelled = rows.iter().zip(&self.labels).skip(range.start).take(range.len());
        let attachments = labelled
            .map(|(row, edits)| AttachmentEdit::Labels {
                target: ObjectId::Store(org.clone(), row.code.clone()),
                edits: edits.clone(),
            })
            .collect();

        let allocation =
            openings::allocation(self.openings.get(range.clone()).unwrap_or_default(), org);
        let mut commands = self.places.commands(rows.get(range.clone()).unwrap_or_default(), org);
        commands.push(self.rows.command(org, range));
        commands.extend(allocation);
        Compound { org: org.clone(), commands, attachments }.into_command()
    }
}

/// Returns the batches in order. Fails only if a single row is too large.
pub fn batches(rows: &Rows, org: &OrgCode) -> Result<Vec<Batch>, ImportError> {
    match rows {
        Rows::Users(rows) => users::batches(rows, org),
        rows => row_batches(rows, org),
    }
}

/// Like [`batches`], with only the commands whose rows can be validated.
pub(super) fn row_batches(rows: &Rows, org: &OrgCode) -> Result<Vec<Batch>, ImportError> {
    split(rows.len(), BATCH_BYTES_MAX, &|range| rows.command(org, range))
}

/// Splits a number of rows into batches, given the command for a range of them.
pub(super) fn split(
    count: usize,
    bytes_max: usize,
    command_for: &dyn Fn(Range<usize>) -> Command,
) -> Result<Vec<Batch>, ImportError> {
    let mut batches = Vec::new();
    for start in (0..count).step_by(IMPORT_ROWS_MAX) {
        let range = start..count.min(start + IMPORT_ROWS_MAX);
        push_batches(command_for, range, bytes_max, &mut batches)?;
    }
    Ok(batches)
}

/// Halves a range until each encoded command has at most `bytes_max` bytes.
pub(super) fn push_batches(
    command_for: &dyn Fn(Range<usize>) -> Command,
    range: Range<usize>,
    bytes_max: usize,
    batches: &mut Vec<Batch>,
) -> Result<(), ImportError> {
    let command = command_for(range.clone());
    let bytes = encode_command(&command).map_err(ImportError::Encode)?.len();
    if bytes <= bytes_max {
        batches.push(Batch { command, rows: range });
        return Ok(());
    }

    let middle = range.start + range.len() / 2;
    if middle == range.start {
        return Err(ImportError::RowTooLarge(range.start + 1));
    }
    push_batches(command_for, range.start..middle, bytes_max, batches)?;
    push_batches(command_for, middle..range.end, bytes_max, batches)
}

impl Rows {
    /// The command that imports a range of rows.
    pub(super) fn command(&self, org: &OrgCode, range: Range<usize>) -> Command {
        fn slice<T: Clone>(rows: &[T], range: Range<usize>) -> Vec<T> {
            rows.get(range).unwrap_or_default().to_vec()
        }

        let org = org.clone();
        let mode = PutMode::Import;
        match self {
            Self::Endpoints(rows) => Command::PutEndpoints { org, mode, rows: slice(rows, range) },
            Self::Zones(rows) => Command::PutZones { org, mode, rows: slice(rows, range) },
            Self::Concepts(rows) => Command::PutConcepts { org, mode, rows: slice(rows, range) },
            Self::Stores(rows) => Command::PutStores { org, mode, rows: slice(rows, range) },
            Self::Tills(rows) => Command::PutTills { org, mode, rows: slice(rows, range) },
            Self::Allocations(rows) => Command::PutAllocations {
                org,
                rows: slice(rows, range).into_iter().map(|store| store.row).collect(),
            },
            Self::Users(rows) => users::put_command(rows.get(range).unwrap_or_default(), &org),
        }
    }

    /// The parent that a row names, if it names one.
    pub(super) fn parent(&self, row: usize) -> Option<&str> {
        match self {
            Self::Zones(rows) => rows.get(row).and_then(|r| r.parent.value()).map(|p| p.as_str()),
            Self::Concepts(rows) => {
                rows.get(row).and_then(|r| r.parent.value()).map(|p| p.as_str())
            }
            Self::Endpoints(_)
            | Self::Stores(_)
            | Self::Tills(_)
            | Self::Allocations(_)
            | Self::Users(_) => None,
        }
    }
}

/// Sorts zones or concepts, and their lines, so that each follows its parent: a batch must not
/// refer to one that a later batch creates.
pub fn sort_parents_first(rows: &mut Rows, lines: &mut [u64]) {
    match rows {
        Rows::Zones(rows) => {
            sort_by_ancestry(rows, lines, |r| r.code.to_string(), |r| field_text(&r.parent))
        }
        Rows::Concepts(rows) => {
            sort_by_ancestry(rows, lines, |r| r.code.to_string(), |r| field_text(&r.parent))
        }
        Rows::Endpoints(_)
        | Rows::Stores(_)
        | Rows::Tills(_)
        | Rows::Allocations(_)
        | Rows::Users(_) => {}
    }
}

fn field_text<T: ToString>(field: &Field<T>) -> Option<String> {
    field.value().map(ToString::to_string)
}

fn sort_by_ancestry<R: Clone>(
    rows: &mut [R],
    lines: &mut [u64],
    key: fn(&R) -> String,
    parent: fn(&R) -> Option<String>,
) {
    let indexes: HashMap<String, usize> =
        rows.iter().enumerate().map(|(index, row)| (key(row), index)).collect();
    let parents: Vec<Option<usize>> =
        rows.iter().map(|row| indexes.get(&parent(row)?).copied()).collect();

    let old: Vec<(R, u64)> = rows.iter().cloned().zip(lines.iter().copied()).collect();
    for (to, from) in topological_order(&parents).into_iter().enumerate() {
        if let (Some((old_row, old_line)), Some(row), Some(line)) =
            (old.get(from), rows.get_mut(to), lines.get_mut(to))
        {
            *row = old_row.clone();
            *line = *old_line;
        }
    }
}

/// Orders indexes so that each follows its parent. Cycles are left for validation to report.
fn topological_order(parents: &[Option<usize>]) -> Vec<usize> {
    let mut visited = HashSet::new();
    let mut order = Vec::with_capacity(parents.len());
    for start in 0..parents.len() {
        // Walk up to an ancestor that is already in the order.
        let mut chain = Vec::new();
        let mut next = Some(start);
        while let Some(index) = next.filter(|index| visited.insert(*index)) {
            chain.push(index);
            next = parents.get(index).copied().flatten();
        }
        order.extend(chain.into_iter().rev());
    }
    order
}

#[cfg(test)]
mod tests {
    use super::super::parse::parse;
    use super::*;
    use crate::import::{ImportKind, Layout};

    fn rows(kind: ImportKind, text: &str) -> (Rows, Vec<u64>) {
        let parsed = parse(kind, text.as_bytes(), &Layout::default());
        assert_eq!(parsed.errors, []);
        (parsed.rows, parsed.lines)
    }

    fn org() -> OrgCode {
        "acme".parse().expect("a code")
    }

    #[test]
    fn batches_are_bounded_by_rows_and_by_bytes() {
        let short: String = (0..4_640).map(|n| format!("s{n},Store {n}\n")).collect();
        let (short, _) = rows(ImportKind::Stores, &format!("code,name\n{short}"));
        let sizes: Vec<usize> =
            batches(&short, &org()).expect("fits").iter().map(|b| b.rows.len()).collect();
        assert_eq!(sizes, [2_000, 2_000, 640]);

        let ids = vec!["x".repeat(100); 10].join(";");
        let long: String = (0..2_000).map(|n| format!("s{n},Store {n},{ids}\n")).collect();
        let (long, _) = rows(ImportKind::Stores, &format!("code,name,external_ids\n{long}"));
        let parts = batches(&long, &org()).expect("fits");
        assert!(parts.len() > 1);
        for part in &parts {
            assert!(
                encode_command(&part.command).is_ok_and(|bytes| bytes.len() <= BATCH_BYTES_MAX)
            );
        }
        assert_eq!(parts.iter().map(|b| b.rows.len()).sum::<usize>(), 2_000);
    }

    #[test]
    fn ag_37_a_zone_follows_its_parent() {
        let (mut zones, mut lines) =
            rows(ImportKind::Zones, "code,name,parent\na1,A1,a\nb,B,\na11,A11,a1\na,A,\n");
        sort_parents_first(&mut zones, &mut lines);
        assert_eq!(lines, [5, 2, 3, 4]);
        // A cycle is left for the cluster to refuse.
        let (mut cycle, mut lines) = rows(ImportKind::Zones, "code,name,parent\nx,X,y\ny,Y,x\n");
        sort_parents_first(&mut cycle, &mut lines);
        lines.sort_unstable();
        assert_eq!((cycle.len(), lines), (2, vec![2, 3]));
    }
}
