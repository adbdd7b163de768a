//! What a follower refuses, and what it keeps on disk.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_admin::policy_file::Standalone;
use bailiwick_pdp::StateSource;
use bailiwick_pdp::freshness::{Timestamp, wall_clock};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::object::{Object, Store, StoreDetails, User};
use bailiwick_policy::report::projection::Projector;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::tls::{KeyFiles, NodeFiles};
use bailiwick_storage::codec::strict;
use tempfile::TempDir;

use super::blocks::Blocks;
use super::clock::{Anchor, has_kept_time};
use super::disk::Disk;
use super::restrictions::Restrictions;
use super::source::{Held, Source, Unusable};
use super::verify::{Refusal, Trust, Verified};
use crate::config::FollowerConfig;
use crate::lease::*;

struct Node {
    directory: TempDir,
    tls: NodeTls,
    trust: Trust,
    parts: [Packed; 2],
}

impl Node {
    fn new() -> Self {
        let (directory, authority) =
            (tempfile::tempdir().unwrap(), Authority::create("c1").unwrap());
        let ca = authority.write(directory.path()).unwrap();
        let (certificate, key) =
            authority.issue_node(1, &[]).unwrap().write(directory.path(), "node").unwrap();
        let tls = NodeTls::load(
            NodeFiles { ca: ca.clone(), own: KeyFiles { certificate, key } },
            "c1",
            1,
        )
        .unwrap();
        let Standalone { state, org, .. } = Standalone::new(
            include_bytes!("../../../tests/data/refund-table.yaml"),
            None,
            wall_clock(),
        )
        .unwrap();
        let projector = Projector::new(&state, state.orgs.get(&org).unwrap());
        let local = projector.local(&Follower::new("store:dover".parse().unwrap()));
        let parts = [projector.common(|_, _| Vec::new()), local]
            .map(|it| Packed::new(&it.redact()).unwrap());
        Self {
            directory,
            tls,
            trust: Trust { ca, peer_name: None, key: Hash::new([1; 32]) },
            parts,
        }
    }

    fn update(&self, edit: fn(&mut Lease)) -> Update {
        let parts = self.parts.each_ref().map(|it| it.hash);
        let mut lease = Lease {
            format: FORMAT,
            cluster: "c1".to_owned(),
            key: self.trust.key,
            nonce: 7,
            position: Position { incarnation: 2, revision: Revision(10) },
            time: wall_clock(),
            clock: Tick(0),
            staleness_ms: 0,
            held_ms: 0,
            terms: Some(Terms { parts, offline_seconds: 60, last_erasure: Revision(0) }),
        };
        edit(&mut lease);
        let lease = self.tls.sign(strict::to_named(&lease)).unwrap();
        Update { lease, parts: self.parts.iter().map(|it| it.bytes.clone()).collect() }
    }

    fn copy(&self) -> Verified {
        self.trust.verify(self.update(|_| {}), Some(7), None).unwrap().unwrap()
    }
}

#[test]
fn a_forged_foreign_replayed_or_older_copy_is_refused() {
    let node = Node::new();
    let held = node.copy();
    let verify = |edit| node.trust.verify(node.update(edit), Some(7), Some(&held));
    assert!(matches!(verify(|it| it.key = Hash::new([2; 32])), Err(Refusal::Foreign)));
    assert!(matches!(verify(|it| it.cluster = "c2".to_owned()), Err(Refusal::Forged(_))));
    assert!(matches!(verify(|it| it.nonce = 6), Err(Refusal::Replayed)));
    assert!(matches!(verify(|it| it.position.revision.0 = 9), Err(Refusal::Older(_))));
    assert!(matches!(verify(|it| it.position.incarnation = 1), Err(Refusal::Older(_))));
    assert!(matches!(verify(|it| it.format += 1), Err(Refusal::Newer(_))));
    assert!(matches!(verify(|it| it.terms = None), Ok(None)));
    assert!(matches!(
        verify(|it| it.position = Position { incarnation: 3, revision: Revision(1) }),
        Ok(Some(_))
    ));
    let forged_notice = Node::new().update(|it| it.terms = None);
    assert!(matches!(
        node.trust.verify(forged_notice, Some(7), Some(&held)),
        Err(Refusal::Forged(_))
    ));
}

#[test]
fn a_new_key_keeps_the_stored_copy_and_accepts_no_older_one() {
    let mut node = Node::new();
    let stored = node.update(|_| {});
    node.trust.key = Hash::new([2; 32]);
    let held = node.trust.verify(stored, None, None).unwrap().unwrap();

    let verify = |edit| node.trust.verify(node.update(edit), Some(7), Some(&held));
    assert!(matches!(verify(|it| it.position.revision.0 = 9), Err(Refusal::Older(_))));
    assert!(matches!(verify(|it| it.position.revision.0 = 11), Ok(Some(_))));
}

#[test]
fn a_changed_byte_in_the_lease_or_in_a_part_is_refused() {
    let node = Node::new();
    let good = node.update(|_| {});
    for at in 0..good.lease.message.len() {
        let mut update = good.clone();
        *update.lease.message.get_mut(at).unwrap() ^= 1;
        assert!(node.trust.verify(update, None, None).is_err(), "byte {at}");
    }
    let mut update = good;
    update.parts.last_mut().unwrap().truncate(20);
    assert!(matches!(node.trust.verify(update, None, None), Err(Refusal::Damaged(_))));
}

#[test]
fn a_lease_without_certificates_needs_those_of_its_signer() {
    let node = Node::new();
    let own = node.copy().signed;
    let foreign = Node::new().copy().signed;
    assert_ne!(own.chain_hash(), foreign.chain_hash());

    for (earlier, is_valid) in [(&own, true), (&foreign, false)] {
        let mut update = node.update(|_| {});
        update.lease.restore_chain(earlier);
        assert_eq!(update.lease.chain_hash(), own.chain_hash());

        update.lease.omit_chain();
        assert!(node.trust.verify(update.clone(), Some(7), None).is_err());

        update.lease.restore_chain(earlier);
        assert_eq!(node.trust.verify(update, Some(7), None).is_ok(), is_valid);
    }
}

#[test]
fn a_damaged_file_is_refused_until_the_next_save() {
    let node = Node::new();
    let data = node.directory.path().join("data");
    let disk = Disk::open(&data).unwrap();
    assert!(Disk::open(&data).is_err());
    let anchor = Anchor::new(Duration::ZERO, wall_clock(), Timestamp::now(), None);
    let held = Held { copy: Arc::new(node.copy()), anchor };
    let opens = || matches!(disk.load(), Ok(Some((update, ..))) if node.trust.verify(update.clone(), None, None).is_ok());
    disk.save(&held, &Marks::new()).unwrap();
    let files = Vec::from_iter(std::fs::read_dir(&data).unwrap().map(|it| it.unwrap().path()));
    assert_eq!(files.len(), 4);
    for file in files.iter().filter(|it| it.extension().is_none()) {
        std::fs::write(file, "damaged").unwrap();
        assert!(!opens());
        disk.save(&held, &Marks::new()).unwrap();
        assert!(opens());
    }
}

#[test]
fn a_new_lease_keeps_the_view_with_blocks_and_updates_its_revision() {
    let node = Node::new();
    let copy = node.copy();
    let user = copy.view.state.orgs.values().flat_map(|org| org.users.keys()).next().unwrap();
    Blocks::add(node.directory.path(), user.as_str()).unwrap();

    let anchor = Anchor::new(Duration::ZERO, wall_clock(), Timestamp::now(), None);
    let mut restrictions = Restrictions::default();
    restrictions.set_blocks(Blocks::read(node.directory.path()).unwrap());
    let first = restrictions.apply(&copy, anchor.range());
    assert!(Arc::ptr_eq(&first, &restrictions.apply(&node.copy(), anchor.range())));

    let update = node.update(|it| it.position.revision.0 = 11);
    let renewed = node.trust.verify(update, Some(7), Some(&copy)).unwrap().unwrap();
    let view = restrictions.apply(&renewed, anchor.range());
    assert_eq!(view.revision, Revision(11));
    assert!(!view.state.orgs.values().find_map(|org| org.users.get(user)).unwrap().active);
}

/// A copy for 72 hours, whose store has a time zone. Its users `ended`, `ending` and `starting` have
/// a membership that ends in an hour, ends in a year, and starts in an hour.
fn copy_with_periods(node: &Node) -> Verified {
    let mut copy = node.copy();
    copy.terms.offline_seconds = 72 * 3_600;
    let in_hours = |hours: u64| Some(Tick(copy.lease.time.0 + hours * 3_600_000));
    let org = copy.view.state.orgs.values().next().unwrap();
    let mut state = copy.view.state.clone();

    let model = org.users.values().find(|user| user.more().groups.len() == 1).unwrap();
    for (id, not_before, not_after) in [
        ("ended", None, in_hours(1)),
        ("ending", None, in_hours(9_000)),
        ("starting", in_hours(1), None),
    ] {
        let mut more = model.more().clone();
        for membership in &mut more.groups {
            membership.bounds.not_before = not_before;
            membership.bounds.not_after = not_after;
        }
        let user = User { id: id.parse().unwrap(), ..model.with_more(more) };
        state.put(&Object::User(Arc::new(user)));
    }

    let details = StoreDetails { time_zone: Some("UTC".into()), ..StoreDetails::default() };
    let store = Store::clone(org.stores.get("dover").unwrap());
    state.put(&Object::Store(Arc::new(Store { details: Some(Arc::new(details)), ..store })));
    Verified { view: Arc::new(PolicyView::new(state)), ..copy }
}

#[test]
fn after_a_reboot_without_a_clock_only_what_does_not_depend_on_the_time_remains() {
    let copy = Arc::new(copy_with_periods(&Node::new()));
    let anchor = Anchor::new(Duration::ZERO, copy.lease.time, Timestamp::now(), Some("a".into()));
    let start = |boot: &str, has_clock, setting, anchor: &Anchor| {
        let source = Source::new(Some(boot.to_owned()), has_clock, setting);
        source.publish(Ok(Held { copy: copy.clone(), anchor: anchor.clone() }));
        source
    };
    let remains = |source: &Source| {
        let view = source.view();
        let org = view.state.orgs.values().next().unwrap();
        let is_member = |id: &str| {
            let memberships = &org.users.get(id).unwrap().more().groups;
            memberships.iter().any(|it| it.bounds.hold(view.state.clock))
        };
        (["ended", "ending", "starting"].map(is_member), org.time_zone("dover").is_some())
    };
    let by_the_clock = ([true, true, false], true);
    let timeless = ([false, true, false], false);

    assert_eq!(remains(&start("a", false, None, &anchor)), by_the_clock);
    assert_eq!(remains(&start("b", true, None, &anchor)), by_the_clock);
    assert_eq!(remains(&start("b", false, Some(false), &anchor)), by_the_clock);
    let strict = start("b", false, Some(true), &anchor);
    assert_eq!(strict.usable().err(), Some(Unusable::ClockUntrusted));

    let rebooted = start("b", false, None, &anchor);
    assert_eq!(remains(&rebooted), timeless);
    assert_eq!(rebooted.now().0 - copy.lease.time.0, 72 * 3_600_000, "tokens have expired");

    // A restart of the process has the anchor that was saved in this boot.
    let saved = rebooted.usable().unwrap().0.anchor;
    assert_eq!(remains(&start("b", false, None, &saved)), timeless);

    let confirmed = Anchor::new(Duration::ZERO, wall_clock(), Timestamp::now(), Some("b".into()));
    rebooted.publish(Ok(Held { copy: copy.clone(), anchor: confirmed }));
    assert_eq!(remains(&rebooted), by_the_clock);
}

#[test]
fn a_copy_and_a_report_have_size_limits() {
    let [mut part, _] = Node::new().parts.map(|it| it.unpack().unwrap());
    let times = COPY_PART_BYTES_MAX / strict::to_positional(&part).len() + 2;
    part.objects = vec![part.objects; times].concat();
    assert!(Packed::new(&part).unwrap_err().to_string().contains("exceeds 16 MiB"));
    for rows in [REPORT_ROWS_MAX, REPORT_ROWS_MAX + 1] {
        let report = strict::to_named(&Report {
            denials: vec![Default::default(); rows],
            ..Report::default()
        });
        assert_eq!(rmp_serde::from_slice::<Report>(&report).is_ok(), rows == REPORT_ROWS_MAX);
    }
}

#[test]
fn an_upstream_is_an_https_url_without_a_path() {
    let parse =
        |text: &str| FollowerConfig { upstream: text.to_owned(), ..Default::default() }.addresses();
    assert_eq!(
        parse("https://a.example, https://[::1]:7420/").unwrap(),
        ["a.example:443", "[::1]:7420"]
    );
    for text in
        ["", "a:7420", "http://a", "https://a/v1", "https://u:p@a", "https://a:99999", "https://a,"]
    {
        assert!(parse(text).is_err(), "{text}");
    }
}

#[test]
fn a_hardware_clock_that_has_lost_the_time_counts_as_missing() {
    let hours = |count: u64| Duration::from_secs(count * 3_600);
    let shutdown = Timestamp { boot: hours(9), wall: hours(500_000) };
    let saved = Anchor::new(Duration::ZERO, Tick(0), shutdown, Some("first".into()));

    let next_morning = shutdown.wall + hours(10);
    let in_local_time = shutdown.wall - hours(12);
    let reset = hours(260_000);
    assert!(has_kept_time(Some(next_morning), Some(&saved)));
    assert!(has_kept_time(Some(in_local_time), Some(&saved)));
    assert!(!has_kept_time(Some(reset), Some(&saved)));

    assert!(has_kept_time(Some(next_morning), None));
    assert!(!has_kept_time(None, None));
}

#[test]
fn a_jump_counts_as_time_only_just_after_a_reboot_without_a_hardware_clock() {
    let at =
        |boot, wall| Timestamp { boot: Duration::from_secs(boot), wall: Duration::from_secs(wall) };
    let after =
        |anchor: &Anchor, now, boot: &str| anchor.advanced(now, Some(boot.into()), false).unwrap();
    let seconds = |anchor: &Anchor| [anchor.steady_time(), anchor.time()].map(|it| it.0 / 1_000);
    let confirmed = Anchor::new(Duration::ZERO, Tick(0), at(5, 0), Some("first".into()));

    let jumped = after(&confirmed, at(15, 1_000), "first");
    assert_eq!(seconds(&jumped), [10, 1_000]);
    assert_eq!(seconds(&after(&jumped, at(5, 1_020), "second")), [30, 1_020]);

    let rebooted = after(&confirmed, at(5, 5), "second");
    assert_eq!(seconds(&after(&rebooted, at(30, 36_000), "second")), [36_000, 36_000]);
    assert_eq!(seconds(&after(&rebooted, at(900, 36_000), "second")), [900, 36_000]);

    let offline = after(&confirmed, at(105, 100), "first");
    assert_eq!(seconds(&after(&offline, at(115, 36_000), "first")), [110, 36_000]);

    let with_clock = |anchor: &Anchor, now| anchor.advanced(now, Some("second".into()), true);
    let morning = with_clock(&confirmed, at(5, 36_000)).unwrap();
    assert_eq!(seconds(&morning), [36_000, 36_000]);
    assert_eq!(seconds(&with_clock(&morning, at(30, 90_000)).unwrap()), [36_025, 90_000]);
}
