//! The parts of the usage database whose rows are opaque here.
//!
//! An owner keeps all of its rows in memory, and writes them behind. So after any failure, the
//! section is simply written anew.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use super::{Connection, UsageStore};
use crate::engine::{Batch, Engine, Order, Space, Visit};
use crate::fault::Fault;
use crate::keys::usage as family;

/// A part of the usage database with one owner.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Section {
    /// Which endpoints each store and application has called.
    Calls,
    /// The denied requests.
    Denials,
}

/// A key and its value.
pub type SectionRow = (Vec<u8>, Vec<u8>);
/// A key, and its value unless the row is to be deleted.
pub type SectionChange = (Vec<u8>, Option<Vec<u8>>);

/// Writes one section.
pub struct SectionWriter {
    section: Section,
    connection: Arc<Mutex<Connection>>,
    /// The generation of the database that has all of this section's earlier changes.
    generation: Option<u64>,
    /// Whether the last save failed, so that a failure is logged only once.
    is_failing: bool,
}

impl UsageStore {
    /// Returns the writer of a section, and its stored rows in the order of their keys. Call it once
    /// for each section. Rows from before [`UsageWindow::since`](super::UsageWindow) may be missing.
    pub fn take_section(&mut self, section: Section) -> (SectionWriter, Vec<SectionRow>) {
        let rows = self.sections.remove(&section);
        let generation = rows.as_ref().map(|_| 0);
        let connection = self.connection.clone();
        let writer = SectionWriter { section, connection, generation, is_failing: false };
        (writer, rows.unwrap_or_default())
    }
}

impl SectionWriter {
    /// Writes some changes atomically, and syncs them. Blocks, and logs a failure.
    ///
    /// `changes` runs without any lock. If its argument is true, it must return all rows, which
    /// replace the stored ones.
    pub fn save(&mut self, changes: impl FnOnce(bool) -> Vec<SectionChange>) {
        let generation = Some(self.connection.lock().generation);
        let needs_all = self.generation != generation;

        let mut batch = Batch::default();
        if needs_all {
            let (start, end) = family::section_range(self.section);
            batch.delete_range(Space::Usage, start, end);
        }
        for (key, value) in changes(needs_all) {
            let key = family::section_key(self.section, &key);
            match value {
                Some(value) => batch.put(Space::Usage, key, family::section_value(&value)),
                None => batch.delete(Space::Usage, key),
            }
        }
        if batch.is_empty() {
            return;
        }

        let written = self.connection.lock().write(batch);
        self.generation = generation.filter(|_| written.is_ok());
        let was_failing = std::mem::replace(&mut self.is_failing, written.is_err());
        if let Err(fault) = written
            && !was_failing
        {
            tracing::warn!(
                section = ?self.section,
                error = %fault,
                "cannot write usage data: keeping it in memory and retrying"
            );
        }
    }

    /// Makes the next save replace all stored rows, such as ones that cannot be decoded.
    pub fn discard_stored(&mut self) {
        self.generation = None;
    }

    /// Removes deleted rows from the database's files.
    pub fn compact(&self) -> Result<bool, Fault> {
        self.connection.lock().compact()
    }
}

#[cfg_attr(
    not(feature = "rocksdb"),
    expect(dead_code, reason = "only what is on a disk is read back")
)]
pub(super) fn read_all(engine: &dyn Engine) -> Result<BTreeMap<Section, Vec<SectionRow>>, Fault> {
    let mut sections = BTreeMap::new();
    for section in [Section::Calls, Section::Denials] {
        let (start, end) = family::section_range(section);
        let mut rows = Vec::new();
        engine.scan(Space::Usage, &start, &end, Order::Ascending, &mut |key, value| {
            rows.push(family::decode_section(key, value)?);
            Ok(Visit::On)
        })?;
        sections.insert(section, rows);
    }
    Ok(sections)
}

#[cfg(test)]
#[cfg(feature = "rocksdb")]
mod tests {
    use std::path::Path;

    use bailiwick_model::ids::Tick;

    use super::*;

    fn put(key: &str) -> SectionChange {
        (key.into(), Some(b"value".to_vec()))
    }

    fn stored_keys(data: &Path, section: Section) -> Vec<String> {
        let (mut store, read) = UsageStore::open(data, Tick(5));
        assert!(read.rows.is_empty(), "a section is outside the range of the grants");

        let rows = store.take_section(section).1;
        rows.into_iter().map(|(key, _)| String::from_utf8(key).unwrap()).collect()
    }

    #[test]
    fn sections_are_stored_apart_and_only_changes_are_written() {
        let data = tempfile::tempdir().unwrap();
        {
            let (mut store, _) = UsageStore::open(data.path(), Tick(5));
            let (mut calls, _) = store.take_section(Section::Calls);
            let (mut denials, _) = store.take_section(Section::Denials);
            calls.save(|_| vec![put("a"), put("b")]);
            denials.save(|_| vec![put("x")]);
            calls.save(|needs_all| {
                assert!(!needs_all);
                vec![("a".into(), None), put("c")]
            });
            denials.discard_stored();
            denials.save(|_| vec![put("y")]);
        }

        assert_eq!(stored_keys(data.path(), Section::Calls), ["b", "c"]);
        assert_eq!(stored_keys(data.path(), Section::Denials), ["y"]);
    }

    #[test]
    fn a_section_is_written_anew_after_the_database_was_replaced() {
        let data = tempfile::tempdir().unwrap();
        {
            let (mut store, _) = UsageStore::open(data.path(), Tick(5));
            let (mut calls, _) = store.take_section(Section::Calls);
            calls.save(|_| vec![put("a")]);

            store.recreate(&Fault::corrupt("usage", "a test")).unwrap();
            calls.save(|needs_all| if needs_all { vec![put("a")] } else { Vec::new() });
        }

        assert_eq!(stored_keys(data.path(), Section::Calls), ["a"]);
    }
}
