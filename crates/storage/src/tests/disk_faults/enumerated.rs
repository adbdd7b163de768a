//! Damages one file at a time: at record headers, around sector, page and block boundaries, and at
//! both ends.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::fixture::{Fixture, GRANTS, LAST, file, files, owner};
use crate::engine::rocks::record_log;
use crate::repair::Part;
use crate::tests::*;
use crate::{
    DirectoryRegistry, Fault, FaultKind, Identity, REPLACE_OR_RECOVER, Salvage, UsageStore,
};

const SECTOR: usize = 512;
/// The quick tests try one case in this many, apart from those at the end of a manifest or a WAL.
const SAMPLED: usize = 151;

#[derive(Clone, Copy, Debug)]
enum Damage {
    /// Flips the bits of a mask at an offset.
    Flip(usize, u8),
    /// Zeroes the sector at an offset.
    Zero(usize),
    /// Truncates the file to a length.
    Cut(usize),
    Delete,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Outcome {
    Intact,
    Healed,
    Refused,
}

impl Damage {
    fn inflict(self, path: &Path) {
        let mut bytes = fs::read(path).unwrap();
        match self {
            Self::Flip(at, mask) => bytes[at] ^= mask,
            Self::Zero(at) => bytes.iter_mut().skip(at).take(SECTOR).for_each(|byte| *byte = 0),
            Self::Cut(length) => bytes.truncate(length),
            Self::Delete => return fs::remove_file(path).unwrap(),
        }
        fs::write(path, bytes).unwrap();
    }
}

/// The damage to try on one file, each with whether even a quick test tries it.
fn damage_for(name: &Path, bytes: &[u8]) -> Vec<(Damage, bool)> {
    let mut cases = vec![(Damage::Delete, true)];
    let Some(end) = bytes.len().checked_sub(1) else { return cases };

    // RocksDB never reads its diagnostic log or its options.
    let file = name.file_name().unwrap().to_str().unwrap();
    cases.push((Damage::Flip(end / 2, 1), true));
    if file.starts_with("LOG") || file.starts_with("OPTIONS") {
        return Vec::from_iter(cases.into_iter().map(|(damage, _)| (damage, false)));
    }

    // Both ends. A table's footer is at its end.
    let ends = (0..end.min(8)).chain(end.saturating_sub(52)..=end);
    cases.extend(ends.map(|at| (Damage::Flip(at, 0x40), false)));
    cases.extend([(Damage::Cut(0), false), (Damage::Cut(end), file.starts_with("MANIFEST"))]);

    // Every page and block boundary is also that of a sector.
    for boundary in (SECTOR..end).step_by(SECTOR) {
        let around = [Damage::Flip(boundary - 1, 1), Damage::Flip(boundary, 1)];
        let at = [Damage::Zero(boundary), Damage::Cut(boundary)];
        cases.extend(around.into_iter().chain(at).map(|damage| (damage, false)));
    }

    // Each record's checksum, length and kind.
    let ends = Vec::from_iter(record_log::valid_prefix(bytes).into_iter().map(|it| it.end));
    let starts = Vec::from_iter(std::iter::once(0).chain(ends).filter(|start| start + 6 < end));
    for (n, &start) in starts.iter().enumerate() {
        let is_late =
            n + 6 >= starts.len() && (file.starts_with("MANIFEST") || file.ends_with("log"));
        cases.push((Damage::Flip(start + 5, 0x40), is_late));

        let flips =
            [(0, 1), (4, 1), (6, 1), (6, 4)].map(|(at, mask)| Damage::Flip(start + at, mask));
        let cuts = [0, 3, 7].map(|at| Damage::Cut(start + at));
        cases.extend(flips.into_iter().chain(cuts).map(|damage| (damage, false)));
    }
    cases
}

/// Tries one in `step` of the selected cases, and those that every run tries.
async fn try_cases(fixture: &Fixture, step: usize, is_selected: fn(&Path, Damage) -> bool) {
    let mut cases: Vec<(PathBuf, Damage, bool)> = Vec::new();
    for (name, bytes) in files(fixture.path()) {
        let selected = damage_for(&name, &bytes).into_iter().filter(|it| is_selected(&name, it.0));
        cases.extend(selected.map(|(damage, is_always)| (name.clone(), damage, is_always)));
    }

    let snapshot = fs::read(file(fixture.path(), "snapshots", ".snap")).unwrap();
    let (_, in_snapshot) = crate::snapshot::state_of("snapshot", &*snapshot).unwrap();

    let mut counts = BTreeMap::<Outcome, usize>::new();
    for (n, (name, damage, is_always)) in cases.into_iter().enumerate() {
        if is_always || n % step == 0 {
            eprintln!("{}: {damage:?}", name.display());
            let copy = fixture.copy();
            damage.inflict(&copy.path().join(&name));

            let replica = fixture.salvage(copy.path()).replica;
            assert_eq!(replica.last_log_id().map(|id| id.index), Some(LAST), "changes are lost");
            assert!(replica.chain.from <= in_snapshot.from, "audit rows are lost");
            drop(replica);

            let outcome = start(fixture, copy.path()).await;
            let is_derived = ["state", "snapshots", "usage"].iter().any(|it| name.starts_with(it));
            assert!(!is_derived || outcome != Outcome::Refused, "derived data must heal");
            *counts.entry(outcome).or_default() += 1;
        }
    }

    println!("outcomes: {counts:?}");
    assert_eq!(counts.len(), 3, "each outcome must occur: {counts:?}");
}

/// Does what a node does at its start and soon after, and what its operator is told to do.
async fn start(fixture: &Fixture, data: &Path) -> Outcome {
    let repairs = || Part::ALL.map(Part::repairs);
    let repairs_before = repairs();
    let log_before = files(&data.join("raft"));

    let opened = Storage::open(data, &owner());
    let mut store = match opened.and_then(|it| DirectoryRegistry::start(data, true).map(|_| it)) {
        Ok(store) => store,
        Err(fault) => {
            let is_log = fault.place.contains("raft");
            assert!(
                !is_log || files(&data.join("raft")) == log_before,
                "a refusal changed the log"
            );
            follow_remedy(fixture, data, &fault).await;
            return Outcome::Refused;
        }
    };
    fixture.assert_complete(&mut store).await;

    // No start reads the whole audit log, but a backup or a snapshot does.
    if let Err(fault) = store.storage.backup().await {
        assert_eq!(fault.kind, FaultKind::DamagedState, "{fault}");
        drop(store);
        store = Storage::open(data, &owner()).unwrap();
        fixture.assert_complete(&mut store).await;
    }
    assert_valid_backup(&store).await;

    // Lost uses must not pass for grants that were never used.
    let (_, usage) = UsageStore::open(data, Tick(NOW + 1));
    let has_all_uses = usage.rows.iter().map(|row| &row.grant).eq(GRANTS);
    assert!(has_all_uses || usage.window.since == Tick(NOW + 1), "{usage:?}");

    if repairs() == repairs_before { Outcome::Intact } else { Outcome::Healed }
}

/// Takes the storage's steps of `force-new-cluster`.
async fn follow_remedy(fixture: &Fixture, data: &Path, fault: &Fault) {
    assert!(fault.to_string().ends_with(REPLACE_OR_RECOVER), "{fault}");
    let identity = Identity::new(&owner());
    fixture.salvage(data).restore(&identity).unwrap().storage.close();

    let restart = Storage::open(data, &owner()).and_then(|_| DirectoryRegistry::start(data, true));
    assert!(restart.is_err(), "an interrupted restore must not let the node rejoin its cluster");

    DirectoryRegistry::delete(data).unwrap();
    Salvage::finish(data, &identity).unwrap();
    let mut store = Storage::open(data, &owner()).unwrap();
    recover(&mut store).await;
    fixture.assert_true_state(&store);
    assert_eq!(view(&store).applied_index(), Some(LAST), "the state is intact");
    assert_valid_backup(&store).await;
}

async fn assert_valid_backup(store: &Opened) {
    let backup = store.storage.backup().await.unwrap();
    let bytes = backup.read_at(0, usize::MAX).unwrap();
    let (state, _) = crate::snapshot::state_of("backup", &*bytes).unwrap();
    assert_eq!(content_hash(&state), content_hash(&view(store).state));
}

async fn killed(step: usize) {
    try_cases(&Fixture::killed().await, step, |_, _| true).await;
}

/// Without WALs, every kind of damage is to a table or a manifest.
async fn restarted(step: usize) {
    let is_selected = |name: &Path, _| !name.starts_with("snapshots");
    try_cases(&Fixture::restarted().await, step, is_selected).await;
}

/// A power loss can take the sync marks. Later batches then still reveal a flipped bit in a WAL.
async fn without_sync_marks(step: usize) {
    let fixture = Fixture::killed().await;
    for name in files(fixture.path()).into_keys().filter(|name| name.ends_with("SYNCED")) {
        fs::remove_file(fixture.path().join(name)).unwrap();
    }

    // Damage to the last batch of the usage data looks like a tear.
    let is_selected = |name: &Path, damage| {
        let is_log =
            name.to_str().unwrap().contains("MANIFEST") || name.extension() == Some("log".as_ref());
        is_log && !name.starts_with("usage") && matches!(damage, Damage::Flip(..))
    };
    try_cases(&fixture, step, is_selected).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_node() {
    killed(SAMPLED).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_node() {
    restarted(SAMPLED).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_sync_marks() {
    without_sync_marks(SAMPLED).await;
}

mod slow {
    /// One case in this many is tried, so `DAMAGE_STEP=1` tries all.
    fn step() -> usize {
        std::env::var("DAMAGE_STEP").map_or(11, |step| step.parse().unwrap())
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn many_cases() {
        super::killed(step()).await;
        super::restarted(step()).await;
        super::without_sync_marks(step()).await;
    }
}
