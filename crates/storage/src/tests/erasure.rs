//! Erasure: what it rewrites, that every route leads to the same bytes, and what verifying detects.

use bailiwick_model::command::{Field, UserRow};
use bailiwick_model::effects::{Effects, EntryId, Position};
use bailiwick_model::ids::{ObjectId, Revision};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{CredentialKind, UserType};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::version::ClusterVersion;
use openraft::storage::RaftSnapshotBuilder;

use super::golden::{golden, kept};
use super::snapshots::{build, install, send};
use super::*;
use crate::codec::{Logged, decode_payload};
use crate::engine::{Batch, Database, Order, Space, Visit};
use crate::keys::audit::ErasureRef;
use crate::{AuditPage, AuditSubject, ChainVerdict, FaultKind, keys, offline, redaction, sample};

const PERSONAL: [&str; 4] = ["jzeb", "Zebedee", "Quillon", "jane@acme.example"];
/// The revisions of [`History::new`] that mention the user.
const REDACTED: [u64; 6] = [3, 4, 5, 6, 8, 9];
/// The revision of the erasure that follows them.
const ERASURE: Revision = Revision(10);

/// A store with the entries that it has committed. Each batch advances a redaction by one slice.
struct History {
    disk: MemoryDisk,
    store: Opened,
    entries: Vec<Entry>,
}

impl History {
    fn empty() -> Self {
        let disk = MemoryDisk::new().unwrap();
        let store = Storage::open_disk(&disk, Driver::Inline).unwrap();
        Self { disk, store, entries: Vec::new() }
    }

    async fn new() -> Self {
        Self::raised_to(ClusterVersion::V5).await
    }

    /// A user who was renamed and removed at cluster version 1, and then the raise to `version`.
    async fn raised_to(version: ClusterVersion) -> Self {
        let mut history = Self::empty();
        history.commit(entry(0).payload).await;
        history.commit(entry(1).payload).await;
        history.hire("jzeb", "Jane Quillon").await;
        history.run("jzeb-laptop", create_store("hers"), None).await;
        let row = UserRow {
            name: Some(id("Jane Zebedee")),
            email: Field::To("jane@acme.example".into()),
            ..UserRow::new(id("jzeb"))
        };
        let rename = Command::PutUsers { org: id("acme"), mode: PutMode::Edit, rows: vec![row] };
        history.run("operator-1", rename, None).await;
        history.run("operator-1", default_group(), Some("unrelated")).await;
        history.run("operator-1", create_store("other"), Some("asked by jane quillon")).await;
        history
            .run("operator-1", Command::Remove { target: user("jzeb"), force: true }, None)
            .await;
        let position = Position { id: EntryId(1), follows: None, version };
        let upgrade = sample::effects_payload(&Effects { position, steps: Vec::new() });
        history.commit(EntryPayload::Normal(upgrade)).await;
        assert_eq!(view(&history.store).revision, Revision(9));
        history
    }

    /// A history whose erasure is applied, but whose rows are only partly rewritten.
    async fn erasing() -> Self {
        let mut history = Self::new().await;
        history.run("operator-1", erase("jzeb"), None).await;
        assert_eq!(history.unfinished().len(), 1);
        history
    }

    async fn hire(&mut self, user: &str, name: &str) {
        let row = UserRow {
            name: Some(id(name)),
            user_type: Some(UserType::Owner),
            ..UserRow::new(id(user))
        };
        let create = Command::PutUsers { org: id("acme"), mode: PutMode::Create, rows: vec![row] };
        self.run("operator-1", create, None).await;
        let credential = Command::CreateCredential {
            id: id(&format!("{user}-laptop")),
            label: id(name),
            kind: CredentialKind::User { org: id("acme"), user: id(user) },
            secret: Secret::TokenHash([u8::try_from(self.entries.len()).unwrap(); 32]),
        };
        self.run("operator-1", credential, None).await;
    }

    async fn run(&mut self, actor: &str, command: Command, reason: Option<&str>) {
        let (index, before) = (self.entries.len() as u64, view(&self.store));
        let envelope = Envelope {
            request_id: request(index),
            actor: Actor::Credential(id(actor)),
            proposed_at: Tick(NOW + index),
            reads: Vec::new(),
            reason: reason.map(Into::into),
            job: None,
            command,
        };
        let payload = match before.state.cluster_version {
            ClusterVersion::V1 => encode_envelope(&envelope),
            _ => offline::payload_for(&before.state, &envelope).unwrap(),
        };
        self.commit(EntryPayload::Normal(payload)).await;
        let after = view(&self.store);
        assert!(after.revision > before.revision, "{:?}", after.state.requests[&request(index)]);
    }

    async fn commit(&mut self, payload: EntryPayload) {
        let entry = Entry { log_id: log_id(1, 1, self.entries.len() as u64), payload };
        self.entries.push(entry.clone());
        commit(&mut self.store, vec![entry]).await;
    }

    async fn finish(&mut self) {
        while !self.unfinished().is_empty() {
            self.commit(EntryPayload::Blank).await;
        }
    }

    fn engine(&self) -> Arc<MemoryEngine> {
        self.disk.state().unwrap()
    }

    fn unfinished(&self) -> Vec<redaction::Job> {
        redaction::load(&*self.engine()).unwrap()
    }

    /// The keys and values of some key spaces.
    fn stored(&self, spaces: &[Space]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for space in spaces {
            let mut append = |key: &[u8], value: &[u8]| {
                bytes.extend([key, value].concat());
                Ok(Visit::On)
            };
            self.engine().scan(*space, &[0], keys::END, Order::Ascending, &mut append).unwrap();
        }
        bytes
    }

    fn value(&self, revision: u64) -> Vec<u8> {
        self.engine().get(Space::Audit, &keys::audit::key(Revision(revision))).unwrap().unwrap()
    }

    fn row(&self, revision: u64) -> AuditRow {
        self.store.audit.rows(Revision(revision), 1).unwrap().remove(0)
    }

    fn head(&self, revision: u64) -> [u8; 32] {
        keys::audit::head(&self.value(revision)).unwrap()
    }

    /// Verifies the chain with one row replaced, and then puts the row back.
    fn verify_with(&self, revision: u64, value: Vec<u8>) -> Result<ChainVerdict, crate::Fault> {
        let put = |value: Vec<u8>| {
            let mut batch = Batch::default();
            batch.put(Space::Audit, keys::audit::key(Revision(revision)), value);
            self.engine().write(batch, false).unwrap();
        };
        let original = self.value(revision);
        put(value);
        let verdict = self.store.audit.verify();
        put(original);
        verdict
    }
}

fn user(user: &str) -> ObjectId {
    ObjectId::User(id("acme"), id(user))
}

fn erase(user: &str) -> Command {
    Mutation::EraseUser { org: id("acme"), id: id(user) }.into_command()
}

fn default_group() -> Command {
    Command::SetDefault { org: id("acme"), group: Some("POS".into()), observe: false }
}

fn create_store(code: &str) -> Command {
    let row = StoreRow { name: Some(id(code)), ..StoreRow::new(id(code)) };
    Command::PutStores { org: id("acme"), mode: PutMode::Create, rows: vec![row] }
}

/// The personal values in some bytes, in any case.
fn found(bytes: impl AsRef<[u8]>) -> Vec<&'static str> {
    let text = String::from_utf8_lossy(bytes.as_ref()).to_lowercase();
    PERSONAL.into_iter().filter(|personal| text.contains(&personal.to_lowercase())).collect()
}

#[tokio::test]
async fn readers_see_the_same_before_and_after_the_rows_are_rewritten() {
    let before = History::new().await;
    assert_eq!(found(before.stored(Database::State.spaces())), PERSONAL);

    let mut history = History::erasing().await;
    let read = |history: &History| {
        let audit = &history.store.audit;
        let page = AuditPage { from: Revision(1), order: Order::Ascending, max: 100 };
        let of_user = audit.page_about(&AuditSubject::Object(user("erased-10")), page).unwrap();
        let actor = AuditSubject::Actor(Actor::Credential(id("erased-10-1")));
        assert_eq!((of_user.len(), audit.page_about(&actor, page).unwrap().len()), (3, 1));
        let is_redacted = |at: &u64| audit.redacted_by(Revision(*at)).unwrap() == Some(ERASURE);
        assert_eq!(Vec::from_iter((1..=ERASURE.0).filter(is_redacted)), REDACTED);
        let past = audit.state_at(Revision(6)).unwrap().unwrap();
        assert!(past.orgs["acme"].users["erased-10"].active);
        let rows = audit.rows(Revision(1), 100).unwrap();
        assert_eq!(found(format!("{rows:?}{past:?}")), [""; 0]);
        (rows, audit.verify().unwrap())
    };
    let unfinished = read(&history);
    history.finish().await;
    assert_eq!(read(&history), unfinished);
    assert_eq!(found(history.stored(Database::State.spaces())), [""; 0]);
    assert!(history.store.views.at(Revision(9)).is_none(), "earlier views are dropped");

    assert_eq!((unfinished.1.rows, unfinished.1.redacted), (10, 6));
    assert!((1..=9).all(|revision| history.head(revision) == before.head(revision)));
    assert_eq!(history.value(7), before.value(7));
    assert_eq!(history.row(8).reason.as_deref(), Some("asked by [erased]"));
}

#[tokio::test]
async fn restarts_replays_and_snapshots_reach_the_same_bytes() {
    let mut history = History::erasing().await;
    let snapshot = build(&mut history.store).await;
    assert_eq!(found(std::fs::read(snapshot.snapshot.path()).unwrap()), [""; 0]);
    let mut installed = History::empty();
    let file = send(&snapshot.snapshot, &installed.store.storage, |_, chunk| chunk).unwrap();
    install(&mut installed.store, &snapshot, file).await.unwrap();

    let mut batched = History::empty();
    batched.entries = history.entries.clone();
    commit(&mut batched.store, history.entries.clone()).await;
    batched.finish().await;

    let mut restarted = Vec::new();
    for is_flushed in [true, false] {
        let interrupted = History::erasing().await;
        if is_flushed {
            interrupted.engine().flush().unwrap();
        }
        interrupted.disk.raft().flush().unwrap();
        let disk = interrupted.disk.after_power_loss().unwrap();
        let store = Storage::open_disk(&disk, Driver::Inline).unwrap();
        let mut again = History { disk, store, entries: interrupted.entries };
        recover(&mut again.store).await;
        assert_eq!(found(format!("{:?}", again.store.audit.rows(Revision(1), 100))), [""; 0]);
        again.finish().await;
        restarted.push(again);
    }

    history.finish().await;
    let spaces = [Space::Objects, Space::Audit, Space::AuditIndex, Space::Requests];
    for (number, other) in [installed, batched].iter().chain(&restarted).enumerate() {
        assert!(other.stored(&spaces) == history.stored(&spaces), "store {number}");
        assert_eq!(other.store.audit.verify(), history.store.audit.verify());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_node_finishes_the_redaction_by_itself() {
    let History { disk, store, entries } = History::erasing().await;
    store.storage.close();
    drop(store);
    let store = Storage::open_disk(&disk, Driver::Thread).unwrap();
    let history = History { disk, store, entries };
    let finished = async {
        while !history.unfinished().is_empty() {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), finished).await.unwrap();
    assert_eq!(found(history.stored(Database::State.spaces())), [""; 0]);
}

#[tokio::test]
async fn a_snapshot_that_an_erasure_overtakes_is_taken_again() {
    let mut history = History::new().await;
    let machine = &mut history.store.machine;
    let mut builder = RaftStateMachine::<TypeConfig>::get_snapshot_builder(machine).await;
    history.run("operator-1", erase("jzeb"), None).await;
    let built = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await.unwrap();
    let bytes = std::fs::read(built.snapshot.path()).unwrap();
    let (state, verdict) = crate::snapshot::state_of("test", bytes.as_slice()).unwrap();
    assert_eq!((state.revision, verdict.redacted), (ERASURE, 6));
}

#[tokio::test]
async fn the_author_of_an_erasure_can_be_erased_too() {
    let mut history = History::new().await;
    history.hire("boss", "Bo Stark").await;
    history.run("boss-laptop", erase("jzeb"), None).await;
    history.run("operator-1", Command::Suspend { target: user("boss") }, None).await;
    history.run("operator-1", erase("boss"), None).await;
    let unfinished = history.store.audit.verify().unwrap();
    history.finish().await;
    assert_eq!(history.store.audit.verify(), Ok(unfinished));
    assert_eq!((unfinished.redacted, unfinished.last_erasure), (10, Some(Revision(14))));
    let stored = history.stored(Database::State.spaces());
    assert!(found(&stored).is_empty() && !String::from_utf8_lossy(&stored).contains("boss"));
}

#[tokio::test]
async fn forged_redactions_fail_verification_or_change_the_digest() {
    let mut history = History::erasing().await;
    history.run("operator-1", create_store("later"), None).await;
    history.finish().await;
    let genuine = history.store.audit.verify().unwrap();
    let erasure = ErasureRef { revision: ERASURE, head: history.head(ERASURE.0) };
    let forge = |revision: u64, previous: [u8; 32], erasure: ErasureRef| {
        let row = AuditRow { reason: Some("forged".into()), ..history.row(revision) };
        keys::audit::redacted(&previous, &history.head(revision), erasure, &row)
    };
    // The frame's header has 7 bytes, and the head and the seal follow it.
    let old_seal = [&history.value(8)[7..71], &forge(8, history.head(7), erasure)[71..]].concat();
    let no_erasure = ErasureRef { revision: Revision(11), head: history.head(11) };
    for (case, revision, value) in [
        ("altered", 8, crate::codec::frame::wrap(2, &old_seal)),
        ("another predecessor", 8, forge(8, [9; 32], erasure)),
        ("another erasure", 8, forge(8, history.head(7), ErasureRef { head: [9; 32], ..erasure })),
        ("not an erasure", 7, forge(7, history.head(6), no_erasure)),
        ("the erasure itself", 10, forge(10, history.head(9), erasure)),
        ("after the erasure", 11, forge(11, history.head(10), erasure)),
    ] {
        let verdict = history.verify_with(revision, value).map_err(|fault| fault.kind);
        assert_eq!(verdict, Err(FaultKind::DamagedState), "{case}");
    }
    let resealed = history.verify_with(8, forge(8, history.head(7), erasure)).unwrap();
    assert_eq!(resealed.head, genuine.head);
    assert_ne!(resealed.redaction_digest, genuine.redaction_digest);
}

#[tokio::test]
async fn the_log_entry_of_an_erasure_has_no_personal_data() {
    let history = History::erasing().await;
    let EntryPayload::Normal(payload) = &history.entries.last().unwrap().payload else { panic!() };
    assert_eq!(found(payload.bytes()), [""; 0]);
}

#[tokio::test]
async fn the_stored_forms_never_change() {
    // No planner writes an erasure of version 2 any more, so the recorded entry is replayed.
    let payload = crate::Payload::from_bytes(kept("effects-v2-erasure").into());
    let Ok(Logged::Effects(effects)) = decode_payload(&payload) else { panic!() };
    golden("effects-v2-erasure", sample::effects_payload(&effects).bytes());
    let mut history = History::raised_to(ClusterVersion::V2).await;
    history.commit(EntryPayload::Normal(payload)).await;

    let job = history.unfinished().remove(0);
    assert_eq!(
        keys::redaction::decode(&golden("redaction-v1", &keys::redaction::value(&job))),
        Ok(job)
    );
    golden("redaction-v1-key", &keys::redaction::key(ERASURE));

    history.finish().await;
    let value = golden("audit-v2-redacted", &history.value(9));
    let chained = keys::audit::decode(&keys::audit::key(Revision(9)), &value).unwrap();
    assert_eq!(chained.redaction.unwrap().erasure.revision, ERASURE);
    assert_eq!(keys::audit::follows(&history.head(8), &value), Ok(true));
    golden("erasure-v2-redaction-digest", &history.store.audit.verify().unwrap().redaction_digest);
}

#[cfg(feature = "rocksdb")]
#[tokio::test(flavor = "multi_thread")]
async fn an_offline_backup_is_redacted_by_an_erasure_that_only_the_log_has() {
    let history = History::erasing().await;
    let (erasure, earlier) = history.entries.split_last().unwrap();

    let data = tempfile::tempdir().unwrap();
    let owner = crate::IdentityExpectation { cluster: "c1".into(), node: 1 };
    let mut store = Storage::open(data.path(), &owner).unwrap();
    commit(&mut store, earlier.to_vec()).await;
    let appended = [erasure.clone()];
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, appended).await.unwrap();
    log(&mut store).save_committed(Some(erasure.log_id)).await.unwrap();
    store.storage.close();
    drop(store);

    let replica = crate::Salvage::read(data.path()).unwrap().replica;
    assert_eq!(print(&replica.view), print(&view(&history.store)));
    assert_eq!(Ok(replica.chain), history.store.audit.verify());

    let mut backup = Vec::new();
    replica.write_backup("backup", &mut backup).unwrap();
    let text = String::from_utf8_lossy(&backup);
    assert_eq!(PERSONAL.map(|personal| text.contains(personal)), [false; 4]);
}
