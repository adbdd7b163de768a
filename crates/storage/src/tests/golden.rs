//! Bytes on disk are promises. A golden file is added for every new version and never edited: what
//! an older node wrote must be read for ever. `GOLDEN_ADD=1` writes those that are missing.

use std::path::PathBuf;
use std::sync::Arc;

use bailiwick_model::audit_retention::{AuditRetention, Floor, Retention};
use bailiwick_model::effects::{Effects, EntryId, Write};
use bailiwick_model::ids::{RequestId, Revision, Tick};
use bailiwick_model::object::{Delta, Meta, Object};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::state::State;
use bailiwick_model::version::ClusterVersion;
use sha2::{Digest, Sha256};

use crate::codec::{Logged, decode_payload};
use crate::identity::{Identity, IdentityExpectation};
use crate::keys::watermark::Watermark;
use crate::snapshot::format;
use crate::state::load::with_mark;
use crate::{Payload, decode_entry, encode_entry, keys, sample};

pub(super) fn golden(name: &str, written: &[u8]) -> Vec<u8> {
    let path = path(name);
    if !path.exists() && std::env::var_os("GOLDEN_ADD").is_some() {
        std::fs::write(&path, written).unwrap();
    }
    let golden = kept(name);
    assert!(golden == written, "{name}: the bytes written now differ from the golden ones");
    golden
}

/// What an older version wrote, or this one.
pub(super) fn kept(name: &str) -> Vec<u8> {
    let path = path(name);
    std::fs::read(&path)
        .unwrap_or_else(|e| panic!("{}: {e}; run with GOLDEN_ADD=1 to add it", path.display()))
}

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(format!("{name}.bin"))
}

#[test]
fn log_entries() {
    for (entry, name) in
        sample::entries().iter().zip(["entry-blank-v1", "entry-envelope-v1", "entry-membership-v1"])
    {
        assert_eq!(decode_entry(&golden(name, &encode_entry(entry))), Ok(entry.clone()));
    }
}

#[test]
fn marks() {
    let vote = crate::Vote::new_committed(7, 2);
    assert_eq!(keys::vote::decode(&golden("vote-v1", &keys::vote::value(&vote))), Ok(vote));
    let id = Some(sample::log_id(3, 1, 9));
    assert_eq!(keys::mark::decode("mark", &golden("mark-v1", &keys::mark::value(id))), Ok(id));
}

#[test]
fn the_rules_of_a_log() {
    assert_eq!(keys::rules::decode("rules", &golden("rules-v1", &keys::rules::value(2))), Ok(2));
}

#[test]
fn an_object_of_every_kind() {
    for object in sample::objects() {
        let name = format!("object-{}-v1", object.id().kind());
        let key = keys::object::key(&object.id());
        assert_eq!(golden(&format!("{name}-key"), &key), key);
        assert_eq!(
            keys::object::decode(&key, &golden(&name, &keys::object::value(&object))),
            Ok(object)
        );
    }
}

/// What an object got later stands behind what it had, and is left out where it isn't set: the
/// bytes above are still written and read.
#[test]
fn objects_with_what_they_got_later() {
    for (name, object) in sample::later() {
        let key = keys::object::key(&object.id());
        assert_eq!(
            keys::object::decode(&key, &golden(name, &keys::object::value(&object))),
            Ok(object)
        );
    }
    let first: Vec<_> = sample::objects().iter().map(|object| object.id().kind()).collect();
    for (name, object) in
        sample::later().into_iter().filter(|(_, object)| !first.contains(&object.id().kind()))
    {
        let key = keys::object::key(&object.id());
        assert_eq!(golden(&format!("{name}-key"), &key), key);
    }
}

#[test]
fn the_identifiers_of_a_removed_user() {
    let object = sample::removed_user();
    let value = golden("object-retired-v6-former-user", &keys::object::value(&object));
    assert_eq!(object.min_version(), ClusterVersion::V6);
    assert_eq!(keys::object::decode(&keys::object::key(&object.id()), &value), Ok(object));
}

#[test]
fn suspended_places() {
    for mut object in sample::objects() {
        let name = match &mut object {
            Object::Zone(zone) => {
                Arc::make_mut(zone).suspended = true;
                "object-zone-v1-suspended"
            }
            Object::Concept(concept) => {
                Arc::make_mut(concept).suspended = true;
                "object-concept-v1-suspended"
            }
            _other => continue,
        };
        let key = keys::object::key(&object.id());
        assert_eq!(
            keys::object::decode(&key, &golden(name, &keys::object::value(&object))),
            Ok(object)
        );
    }
}

/// Proposals, the switch that requires them, and what the audit keeps of one that was approved.
#[test]
fn proposals() {
    let all = sample::proposals::objects();
    for (name, object) in &all {
        let key = keys::object::key(&object.id());
        assert_eq!(
            keys::object::decode(&key, &golden(name, &keys::object::value(object))).as_ref(),
            Ok(object)
        );
    }
    let (_, proposal) = &all[0];
    let key = keys::object::key(&proposal.id());
    assert_eq!(golden("object-proposal-v1-key", &key), key);
    let changes = vec![Delta { before: Some(proposal.clone()), after: None }];
    let chained = keys::audit::chain(&[3; 32], AuditRow { changes, ..sample::audit_row(9) });
    let value = golden("audit-v1-approved", &chained.value);
    assert_eq!(keys::audit::decode(&keys::audit::key(Revision(9)), &value), Ok(chained));
}

/// They came last: what stands before them is written too.
#[test]
fn issuers_of_tokens() {
    for (name, object) in sample::issuers::objects() {
        let key = keys::object::key(&object.id());
        assert_eq!(
            keys::object::decode(&key, &golden(name, &keys::object::value(&object))),
            Ok(object)
        );
    }
}

#[test]
fn the_marks_of_a_sync() {
    let object = sample::people::synced_user();
    let value = golden("object-user-v6-synced", &keys::object::value(&object));
    assert_eq!(object.min_version(), ClusterVersion::V6);
    assert_eq!(keys::object::decode(&keys::object::key(&object.id()), &value), Ok(object));
}

#[test]
fn the_trials_of_a_store_and_of_the_default() {
    for mut object in sample::objects() {
        let trial = "kiosk".parse().ok();
        let name = match &mut object {
            Object::Org(org) => {
                Arc::make_mut(org).default_trial = trial;
                "object-org-v6-trial"
            }
            Object::Store(store) => {
                Arc::make_mut(store).trial = trial;
                "object-store-v6-trial"
            }
            _other => continue,
        };

        let value = golden(name, &keys::object::value(&object));
        assert_eq!(object.min_version(), ClusterVersion::V6);
        assert_eq!(keys::object::decode(&keys::object::key(&object.id()), &value), Ok(object));
    }
}

#[test]
fn the_place_of_a_gateway() {
    let object = sample::people::limited_gateway();
    let value = golden("object-credential-v6-place", &keys::object::value(&object));
    assert_eq!(object.min_version(), ClusterVersion::V6);
    assert_eq!(keys::object::decode(&keys::object::key(&object.id()), &value), Ok(object));
}

#[test]
fn the_audit_retention() {
    let floor = Some(Floor { revision: Revision(7), head: [4; 32] });
    let (value, meta) = (Retention { days: Some(400), floor }, Meta::default());
    let object = Object::AuditRetention(Arc::new(AuditRetention { value, meta }));
    let key = golden("object-audit-retention-v3-key", &keys::object::key(&object.id()));
    let value = golden("object-audit-retention-v3", &keys::object::value(&object));
    assert_eq!(keys::object::decode(&key, &value), Ok(object));
}

#[test]
fn an_audit_row_about_every_kind() {
    let changes = sample::later_objects()
        .into_iter()
        .map(|object| Delta { before: None, after: Some(object) })
        .collect();
    let chained = keys::audit::chain(&[3; 32], AuditRow { changes, ..sample::audit_row(8) });
    let value = golden("audit-v1-every-kind", &chained.value);
    assert_eq!(keys::audit::decode(&keys::audit::key(Revision(8)), &value), Ok(chained));
}

#[test]
fn an_audit_row() {
    let chained = keys::audit::chain(&[3; 32], sample::audit_row(7));
    let value = golden("audit-v1", &chained.value);
    assert_eq!(keys::audit::decode(&keys::audit::key(Revision(7)), &value), Ok(chained.clone()));
    assert_eq!(keys::audit::follows(&[3; 32], &value), Ok(true));
    golden("audit-index-v1", &keys::audit_index::keys(&chained.row).concat());
}

#[test]
fn outcomes_of_requests() {
    for (recorded, name) in
        sample::recorded(9).into_iter().zip(["request-committed-v1", "request-rejected-v1"])
    {
        let id = RequestId(77);
        let value = golden(name, &keys::request::value(&recorded));
        assert_eq!(keys::request::decode(&keys::request::key(id), &value), Ok((id, recorded)));
    }
}

fn mark() -> Watermark {
    Watermark {
        applied: Some(sample::log_id(3, 1, 9)),
        membership: sample::stored_membership(8),
        revision: Revision(0),
        tick: Tick(1_700_000_000_000),
        history: [0; 32],
        audit_rows: 0,
        requests_floor: RequestId(5),
        installed: None,
        audit_floor: (Revision(0), [0; 32]),
        cluster_version: ClusterVersion::V1,
        last_entry: None,
    }
}

#[test]
fn the_watermark() {
    assert_eq!(
        keys::watermark::decode(&golden("watermark-v1", &keys::watermark::value(&mark()))),
        Ok(mark())
    );
}

#[test]
fn the_watermark_and_a_snapshot_at_cluster_version_2() {
    let mark =
        Watermark { cluster_version: ClusterVersion::V2, last_entry: Some(EntryId(7)), ..mark() };
    let value = golden("watermark-v1-cluster-v2", &keys::watermark::value(&mark));
    assert_eq!(keys::watermark::decode(&value).as_ref(), Ok(&mark));
    let written = snapshot(&with_mark(State::default(), &mark), &mark, &[]);
    let file = golden("snapshot-v2-cluster-v2", &written);
    let state = format::read("golden", file.as_slice(), &mut |_, _| Ok(())).unwrap().state;
    assert_eq!((state.cluster_version, state.last_entry), (ClusterVersion::V2, Some(EntryId(7))));
}

#[test]
fn effects() {
    let decode = |bytes: Vec<u8>| decode_payload(&Payload::from_bytes(bytes.into()));
    let effects = sample::effects();
    let bytes = golden("effects-v2", sample::effects_payload(&effects).bytes());
    assert_eq!(decode(bytes), Ok(Logged::Effects(effects.clone())));

    // Compressed bytes depend on the library, so only reading them is promised.
    let mut step = effects.steps[0].clone();
    let store = |n| Write::Put(sample::store(&format!("s{n}"), "Store", true));
    step.writes = (0..2_000).map(store).collect();
    let large = Effects { steps: vec![step], ..effects };
    if !path("effects-v2-deflated").exists() {
        golden("effects-v2-deflated", sample::effects_payload(&large).bytes());
    }
    assert_eq!(decode(kept("effects-v2-deflated")), Ok(Logged::Effects(large)));
}

#[test]
fn the_content_hash() {
    let id = sample::log_id(3, 1, 9);
    let value = golden("content-v1", &keys::content::value(id, [4; 32]));
    assert_eq!(keys::content::decode(&value), Ok((id, [4; 32])));
}

/// Of each version that was ever written. The second differs where something is longer than a
/// block.
const SNAPSHOTS: [&str; 2] = ["snapshot-v1", "snapshot-v2"];

fn snapshot(state: &State, mark: &Watermark, rows: &[keys::audit::Chained]) -> Vec<u8> {
    let (mut writer, _) = format::Writer::write_state("golden", Vec::new(), state, mark).unwrap();
    writer.begin_audit(Revision(0), [0; 32]).unwrap();
    for row in rows {
        writer.write_row(row.row.revision, &row.value).unwrap();
    }
    writer.finish(rows.len() as u64).unwrap()
}

#[test]
fn a_snapshot() {
    let mut state = with_mark(State::default(), &mark());
    for object in sample::objects() {
        state.put(&object);
    }
    golden("snapshot-v2", &snapshot(&state, &mark(), &[]));
    for name in SNAPSHOTS {
        let contents = format::read("golden", kept(name).as_slice(), &mut |_, _| Ok(())).unwrap();
        assert!(contents.state.objects().eq(state.objects()));
        assert_eq!(contents.summary.mark, mark());
    }
}

/// The catalogue and the clock come with the objects, and what is derived of them.
#[test]
fn a_snapshot_of_every_kind() {
    let mut state = with_mark(State::default(), &mark());
    for object in sample::objects().iter().chain(&sample::later_objects()) {
        state.put(object);
    }
    golden("snapshot-v2-every-kind", &snapshot(&state, &mark(), &[]));
    for name in SNAPSHOTS {
        let read =
            format::read("golden", kept(&format!("{name}-every-kind")).as_slice(), &mut |_, _| {
                Ok(())
            })
            .unwrap()
            .state;
        assert_eq!(format!("{read:?}"), format!("{state:?}"));
        assert_eq!((read.clock, read.platform.version), (Tick(1_700_000_000_900), 7));
    }
}

/// Too long to be kept: what is kept is its hash.
#[test]
fn a_snapshot_with_a_row_of_several_blocks() {
    let reason = "why ".repeat(1 << 20);
    let row = keys::audit::chain(
        &[0; 32],
        AuditRow { reason: Some(reason.as_str().into()), ..sample::audit_row(1) },
    );
    let mark = Watermark { history: row.head, audit_rows: 1, revision: Revision(1), ..mark() };
    let bytes = snapshot(&with_mark(State::default(), &mark), &mark, &[row]);
    golden("snapshot-v2-long-row-sha256", &Sha256::digest(&bytes));
    assert_eq!(format::verify("golden", bytes.as_slice()).unwrap().mark, mark);
}

#[test]
fn marks_of_usage() {
    let mark = crate::UsageMark { first: 29_000_000, last: 29_000_123 };
    let key = keys::usage::key("acme", "07\tbob\tstaff");
    assert_eq!(golden("usage-v1-key", &key), key);
    let value = golden("usage-v1", &keys::usage::value(mark));
    assert_eq!(
        keys::usage::decode(&key, &value),
        Ok(("acme".to_owned(), "07\tbob\tstaff".to_owned(), mark))
    );
    let window = crate::UsageWindow { since: Tick(1_700_000_000_000), missed: 3 };
    assert_eq!(
        keys::usage::decode_window(&golden("usage-window-v1", &keys::usage::window(window))),
        Ok(window)
    );
}

#[test]
fn rows_in_the_sections_of_usage() {
    use crate::Section::{Calls, Denials};

    let value = golden("usage-section-v1", &keys::usage::section_value(b"value"));
    for (section, stored) in [(Calls, b"\0\x01key"), (Denials, b"\0\x02key")] {
        assert_eq!(keys::usage::section_key(section, b"key"), stored);
        let row = keys::usage::decode_section(stored, &value);
        assert_eq!(row, Ok((b"key".to_vec(), b"value".to_vec())));
    }
}

#[test]
fn the_identity() {
    let identity = Identity::new(&IdentityExpectation { cluster: "c1".into(), node: 2 });
    assert_eq!(
        Identity::decode("identity", &golden("identity-v1", &identity.encode())),
        Ok(identity)
    );
}
