//! Whether a change has reached the shops, for any viewer and for cloned followers.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::fleet::{Contact, Processes};
use proptest::collection::vec;
use proptest::prelude::*;

use super::in_acme::{done, run};
use super::{Exit, assert_has};
use crate::testing::Fake;

const SHOPS: [&str; 3] = ["north-7", "north-8", "far-1"];
const WAITING: &str = "user suspend kit --wait-for-followers 1s";

/// Kit works at the first shop, whose admin is Max.
fn chain() -> Fake {
    let fake = Fake::acme();
    for line in [
        "store create far-1 --name Far",
        "user create kit --place store:north-7",
        "user create max --type admin --place store:north-7",
        "credential create user max --user max",
        "user-group create Cashiers",
        "rule create till --group Cashiers --allow refund/issue",
    ] {
        done(&fake, line);
    }
    for shop in SHOPS {
        done(&fake, &format!("follower create pc-{shop} --place store:{shop}"));
    }
    fake
}

/// Records a contact. A connected follower has every change, also later ones.
fn connect(fake: &Fake, shop: &str, is_connected: bool, processes: Processes) {
    let now = fake.state.borrow().tick;
    let mut contact = Contact::default();
    contact.at = if is_connected { now } else { Tick(now.0 - 120_000) };
    contact.confirmed_at = Some(contact.at);
    contact.revision = Some(fake.revision());
    contact.revision.iter_mut().for_each(|it| it.0 += 100 * u64::from(is_connected));
    contact.processes = processes;
    fake.contacts.borrow_mut().insert(format!("pc-{shop}").parse().unwrap(), contact);
}

#[test]
fn the_delivery_of_a_change_does_not_depend_on_who_asks() {
    for hosts in [&[1][..], &[2], &[1, 2]] {
        let fake = chain();
        for host in hosts {
            let shop = SHOPS[*host];
            done(&fake, &format!("user-group members add Cashiers kit --place store:{shop}"));
        }

        for offline in [1, 2] {
            let is_concerned = hosts.contains(&offline);
            assert_delivery(&fake.copy(), offline, is_concerned, true);

            let max = fake.copy().acting_as("max".parse().unwrap());
            assert_delivery(&max, offline, is_concerned, false);
        }
    }
}

/// Suspends Kit while one shop is offline.
fn assert_delivery(viewer: &Fake, offline: usize, is_concerned: bool, sees_host: bool) {
    for (number, shop) in SHOPS.into_iter().enumerate() {
        connect(viewer, shop, number != offline, Processes::default());
    }

    let preview = done(viewer, "--dry-run user suspend kit").stderr;
    assert_eq!(preview.contains("cannot reach 1 follower"), is_concerned, "{preview}");

    let waited = run(viewer, WAITING);
    let expected = if is_concerned { Exit::Undelivered } else { Exit::Done };
    assert_eq!(waited.exit, expected, "{}", waited.stderr);
    let is_named = (preview + &waited.stderr).contains(SHOPS[offline]);
    assert_eq!(is_named, is_concerned && sees_host, "{}", waited.stderr);
}

proptest! {
    /// Each poll reaches one of three nodes, whose clocks differ, and which exchange what they know.
    #[test]
    fn no_restart_counts_as_a_clone(
        polls in vec((any::<bool>(), 0..3_usize, 0..30_000_u64, 0..3_usize), 1..60),
    ) {
        let mut nodes: [Processes; 3] = Default::default();
        let mut process = 0;
        let mut now = 0;
        for (restarts, node, pause, peer) in polls {
            process += u64::from(restarts);
            now += pause;
            nodes[node].merge(&Processes::of_poll(Some(process), Tick(now + 2_000 * node as u64)));

            let known = nodes[peer].clone();
            nodes[node].merge(&known);
            prop_assert_eq!(nodes[node].last_overlap(), None);
        }
    }
}

#[test]
fn no_delivery_is_confirmed_for_one_offline_period_after_a_clone_last_polled() {
    let fake = chain();
    done(&fake, "user-group members add Cashiers kit");
    let now = fake.state.borrow().tick.0;
    let cloned_before = |age_ms: u64| {
        let mut processes = Processes::default();
        for (process, at) in [(1, now - age_ms - 60_000), (2, now - age_ms), (1, now)] {
            processes.merge(&Processes::of_poll(Some(process), Tick(at)));
        }

        let fake = fake.copy();
        connect(&fake, SHOPS[0], true, processes);
        fake
    };

    let recent = cloned_before(71 * 3_600_000);
    assert_has(&done(&recent, "follower list").stdout, "cloned");
    let waited = run(&recent, WAITING);
    assert_eq!(waited.exit, Exit::Undelivered, "{}", waited.stderr);
    done(&cloned_before(73 * 3_600_000), WAITING);
}
