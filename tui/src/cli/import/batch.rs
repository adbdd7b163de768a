//! Splits rows into batches of at most 2,000 rows and 1 MiB. The same file always gives the same batches, and each has a
//! request id that a retry finds again.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use bailiwick_admin::submit::BATCH_BYTES_MAX;
use bailiwick_policy::command::{Command, Field, PutMode};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_rpc::api::encode_command;

use super::known_users;
use super::parse::Rows;

/// A batch.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The command.
    pub command: Command,
    /// The rows of the batch, by their places.
    pub rows: Range<usize>,
}

/// Makes one command for each batch of rows, in order. Fails only if a single row is too large.
pub fn batches(rows: &Rows, org: &OrgCode) -> Result<Vec<Batch>, String> {
    let mut batches = Vec::new();
    let mut start = 0;
    while start < rows.len() {
        let end = rows.len().min(start + IMPORT_ROWS_MAX);
        fit(rows, org, start..end, &mut batches)?;
        start = end;
    }
    if let Rows::Users(users) = rows {
        // Users join their groups after they are created. These batches have no rows of their own.
        batches.extend(
            known_users::joins(users, org)
                .into_iter()
                .map(|command| Batch { command, rows: start..start }),
        );
    }
    Ok(batches)
}

/// Splits a range in halves until each command is small enough.
fn fit(
    rows: &Rows,
    org: &OrgCode,
    range: Range<usize>,
    batches: &mut Vec<Batch>,
) -> Result<(), String> {
    let command = rows.command(org, range.clone());
    let bytes = encode_command(&command).map_err(|error| error.message)?.len();
    if bytes <= BATCH_BYTES_MAX {
        batches.push(Batch { command, rows: range });
        return Ok(());
    }
    let middle = range.start + range.len() / 2;
    if middle == range.start {
        return Err(format!("row {} alone is larger than a batch may be", range.start + 1));
    }
    fit(rows, org, range.start..middle, batches)?;
    fit(rows, org, middle..range.end, batches)
}

impl Rows {
    /// Some of the rows as a command.
    pub fn command(&self, org: &OrgCode, range: Range<usize>) -> Command {
        fn some<T: Clone>(rows: &[T], range: Range<usize>) -> Vec<T> {
            rows.get(range).unwrap_or_default().to_vec()
        }
        let (org, mode) = (org.clone(), PutMode::Import);
        match self {
            Self::Endpoints(rows) => Command::PutEndpoints { org, mode, rows: some(rows, range) },
            Self::Zones(rows) => Command::PutZones { org, mode, rows: some(rows, range) },
            Self::Concepts(rows) => Command::PutConcepts { org, mode, rows: some(rows, range) },
            Self::Stores(rows) => Command::PutStores { org, mode, rows: some(rows, range) },
            Self::Tills(rows) => Command::PutTills { org, mode, rows: some(rows, range) },
            Self::Allocations(rows) => Command::PutAllocations {
                org,
                rows: some(rows, range).into_iter().map(|store| store.row).collect(),
            },
            Self::Users(rows) => {
                let rows = some(rows, range).into_iter().map(|user| user.row).collect();
                Command::PutUsers { org, mode, rows }
            }
        }
    }

    /// The parent that a row names, if it names one.
    pub fn parent(&self, row: usize) -> Option<&str> {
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

/// Sorts rows and their lines so that every place comes after its parent: no batch may name a place that a later one creates.
/// Other rows stay in the order of the file.
pub fn parents_first(rows: &mut Rows, lines: &mut [u64]) {
    match rows {
        Rows::Zones(rows) => order(rows, lines, |r| r.code.to_string(), |r| field(&r.parent)),
        Rows::Concepts(rows) => order(rows, lines, |r| r.code.to_string(), |r| field(&r.parent)),
        Rows::Endpoints(_)
        | Rows::Stores(_)
        | Rows::Tills(_)
        | Rows::Allocations(_)
        | Rows::Users(_) => {}
    }
}

fn field<T: ToString>(field: &Field<T>) -> Option<String> {
    field.value().map(ToString::to_string)
}

fn order<R: Clone>(
    rows: &mut [R],
    lines: &mut [u64],
    key: fn(&R) -> String,
    parent: fn(&R) -> Option<String>,
) {
    let place: HashMap<String, usize> =
        rows.iter().enumerate().map(|(at, row)| (key(row), at)).collect();
    let (mut done, mut sequence) = (HashSet::new(), Vec::with_capacity(rows.len()));
    for start in 0..rows.len() {
        // Go up to the first place that is already sorted. A cycle ends where it closes; the cluster refuses it.
        let (mut chain, mut at) = (Vec::new(), Some(start));
        while let Some(place_of) = at.filter(|at| done.insert(*at)) {
            chain.push(place_of);
            at = rows.get(place_of).and_then(parent).and_then(|p| place.get(&p).copied());
        }
        sequence.extend(chain.into_iter().rev());
    }
    let old: Vec<(R, u64)> = rows.iter().cloned().zip(lines.iter().copied()).collect();
    for (to, from) in sequence.into_iter().enumerate() {
        if let (Some((row, line)), Some(slot), Some(number)) =
            (old.get(from), rows.get_mut(to), lines.get_mut(to))
        {
            *slot = row.clone();
            *number = *line;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::parse::parse;
    use super::*;
    use crate::cli::args::{ImportKind, Layout};

    fn rows(kind: ImportKind, text: &str) -> (Rows, Vec<u64>) {
        let parsed = parse(kind, text.as_bytes(), &Layout::default());
        assert_eq!(parsed.faults, []);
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
    fn ag_37_a_place_comes_after_the_one_above_it() {
        let (mut zones, mut lines) =
            rows(ImportKind::Zones, "code,name,parent\na1,A1,a\nb,B,\na11,A11,a1\na,A,\n");
        parents_first(&mut zones, &mut lines);
        assert_eq!(lines, [5, 2, 3, 4]);
        // A cycle is left for the cluster to refuse.
        let (mut cycle, mut lines) = rows(ImportKind::Zones, "code,name,parent\nx,X,y\ny,Y,x\n");
        parents_first(&mut cycle, &mut lines);
        lines.sort_unstable();
        assert_eq!((cycle.len(), lines), (2, vec![2, 3]));
    }
}
