//! Reads the entries that a restore discarded from feeds and exports, and refuses a gap.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::ops::Range;
use std::path::{Path, PathBuf};

use bailiwick_policy::ids::{OrgCode, Revision};
use bailiwick_rpc::api::Receipt;
use serde::Deserialize;
use serde_json::Value;

use crate::exit::CliError;
use crate::input::file_error;

/// The command of a restore's entry.
pub(super) const RESTORE: &str = "cluster restore";

/// The last restore of the running cluster.
pub(super) struct Restore {
    pub cluster: String,
    pub revision: Revision,
    /// From the backup's incarnation to the running one. Any other in this range began with a
    /// restore that this one discarded.
    pub incarnations: Range<u64>,
}

/// The fields of a line that are needed here.
#[derive(Deserialize)]
pub(super) struct Entry {
    receipt: Receipt,
    hash: Option<String>,
    request_id: String,
    pub revision: Revision,
    pub time: String,
    pub org: Option<OrgCode>,
    pub command: String,
    pub changes: Vec<Change>,
    changes_total: usize,
}

#[derive(Deserialize)]
pub(super) struct Change {
    pub id: String,
    /// The object to which an attachment belongs.
    pub target: Option<String>,
    pub before: Value,
    pub after: Value,
}

/// An entry's incarnation and revision. Revisions alone repeat after a restore.
type Position = (u64, Revision);

/// The discarded entries in the order in which they were made, each once.
pub(super) fn lost_entries(files: &[PathBuf], restore: &Restore) -> Result<Vec<Entry>, CliError> {
    let mut entries = BTreeMap::new();
    for file in files {
        read_file(file, restore, &mut entries)?;
    }

    // The backup's last entry shows that files without a lost entry are not simply the wrong ones.
    let reaches_backup = entries.remove(&restore.end_of_backup()).is_some();
    if entries.is_empty() && !reaches_backup {
        return Err(CliError::Local(format!(
            "the files have no entry of the lost cluster from revision {} on, where the backup \
             ends: add the files that were written between the backup and the restore",
            restore.end_of_backup().1
        )));
    }

    refuse_gaps(&entries, restore)?;
    Ok(entries.into_values().collect())
}

fn read_file(
    file: &Path,
    restore: &Restore,
    entries: &mut BTreeMap<Position, Entry>,
) -> Result<(), CliError> {
    let lines = BufReader::new(File::open(file).map_err(|error| file_error(file, error))?).lines();
    for (number, line) in (1..).zip(lines) {
        let line = line.map_err(|error| format!("{error}: decompress it, or convert it to UTF-8"));
        line.and_then(|line| add_line(&line, restore, entries))
            .map_err(|cause| file_error(file, format!("line {number}: {cause}")))?;
    }
    Ok(())
}

fn add_line(
    line: &str,
    restore: &Restore,
    entries: &mut BTreeMap<Position, Entry>,
) -> Result<(), String> {
    let line = bailiwick_text::trim(line);
    if line.is_empty() {
        return Ok(());
    }

    let entry: Entry = serde_json::from_str(line).map_err(|error| {
        format!(
            "not an audit log entry ({error}): use the output of `audit list --json --from` or \
             `audit export`, and delete any line that was cut off"
        )
    })?;
    let position = match entry.receipt.parts() {
        Some((cluster, incarnation, _)) if cluster == restore.cluster => {
            (incarnation, entry.revision)
        }
        _other => return Err(format!("not an entry of cluster `{}`", restore.cluster)),
    };
    if position < restore.end_of_backup() || position.0 >= restore.incarnations.end {
        return Ok(());
    }

    // A reader who sees only one store would take a till that leaves it for a removed one.
    if entry.hash.is_none() {
        return Err("the entry has no `hash`, so its reader saw only a part of it: use a feed or \
                    export of an audit or operator credential"
            .to_owned());
    }

    match entries.get(&position) {
        Some(known) if known.hash != entry.hash => Err(format!(
            "`{}` was read before with another hash, so two clusters had this name: leave out the \
             files of the other one",
            entry.receipt
        )),
        // An erasure zeroes the end of the request ID. The copy from before it has the real IDs.
        Some(known) if known.request_id >= entry.request_id => Ok(()),
        _new_or_unredacted => {
            entries.insert(position, entry);
            Ok(())
        }
    }
}

/// Every entry must follow another one, or the backup. A missing entry could be a revocation, or
/// the undo of a removal.
fn refuse_gaps(entries: &BTreeMap<Position, Entry>, restore: &Restore) -> Result<(), CliError> {
    for (position, entry) in entries {
        let incarnation = entry.restored_incarnation().unwrap_or(position.0);
        let previous = (incarnation, Revision(entry.revision.0.saturating_sub(1)));
        if previous <= restore.end_of_backup() || entries.contains_key(&previous) {
            continue;
        }

        let known = entries.range(..previous).next_back().map(|(position, _)| *position);
        let (known_incarnation, known) = known.unwrap_or_else(|| restore.end_of_backup());
        return Err(CliError::Local(format!(
            "the files have a gap between `{}` and `{}` ({}): add the rotated files with the \
             missing entries; a feed or export with a filter or --org is never complete",
            Receipt::new(&restore.cluster, known_incarnation, known),
            entry.receipt,
            entry.time
        )));
    }
    Ok(())
}

impl Restore {
    fn end_of_backup(&self) -> Position {
        (self.incarnations.start, Revision(self.revision.0.saturating_sub(1)))
    }
}

impl Entry {
    /// False if the entry exceeded the response size limit.
    pub fn is_complete(&self) -> bool {
        self.changes.len() >= self.changes_total
    }

    /// Drops changes without making the entry look incomplete.
    pub fn ignore_changes(&mut self, is_ignored: impl Fn(&Change) -> bool) {
        let ignored = self.changes.extract_if(.., |change| is_ignored(change)).count();
        self.changes_total = self.changes_total.saturating_sub(ignored);
    }

    /// The incarnation of the backup, if this is the entry of a restore.
    fn restored_incarnation(&self) -> Option<u64> {
        let cluster = self.changes.first().filter(|_| self.command == RESTORE)?;
        cluster.before.get("incarnation")?.as_u64()
    }
}
