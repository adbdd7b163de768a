//! A chain whose zones and concepts nest and cross, with one rule for refunds of up to 50.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::moment::moment;

use crate::exit::Exit;
use crate::testing::{Fake, NOW};
use crate::tests::in_acme::{done, run};
use crate::tests::{Seen, file, shelled};

pub const DAY_MS: u64 = 86_400_000;

pub const RULE: &str = "
rules:
  till: { group: cashiers, allow: refund/issue, if: [resource.amount in 0..50] }
";

const POLICY: &str = r#"
zones:
  north: { name: North }
  dales: { name: Dales, parent: north }
  south: { name: South }
concepts:
  outlet: { name: Outlet }
  kiosk: { name: Kiosk, parent: outlet }
stores:
  york: { name: York, zone: north }
  hawes: { name: Hawes, zone: dales, concept: outlet }
  reeth: { name: Reeth, zone: dales, concept: kiosk }
  rye: { name: Rye, zone: south, concept: kiosk }
  web: { name: Web }
user-groups:
  cashiers: { name: Cashiers }
users:
  kim: { name: Kim, type: standard, places: [org], groups: [{ id: cashiers }] }
  nora: { name: Nora, type: admin, places: ["zone:north"] }
  max: { name: Max, type: admin, places: ["store:hawes"] }
  olga: { name: Olga, type: owner }
"#;

/// The owner `ada` acts. `olga` is a second owner, `nora` the admin of North, and `max` that of
/// Hawes.
pub fn chain() -> Fake {
    let fake = Fake::at(NOW);
    assert_eq!(shelled(&fake, "org create acme --name Acme --owner ada").exit, Exit::Done);

    done(&fake, &format!("policy apply {}", file(&fake, "chain.yaml", &[POLICY, RULE].concat())));
    for user in ["ada", "olga", "nora", "max"] {
        done(&fake, &format!("credential create user {user} --user {user}"));
    }
    acting(fake, "ada")
}

pub fn acting(fake: Fake, user: &str) -> Fake {
    fake.acting_as(user.parse().unwrap())
}

/// Runs a command line as another user than `ada`.
pub fn run_as(fake: Fake, user: &str, line: &str) -> (Fake, Seen) {
    let fake = acting(fake, user);
    let seen = run(&fake, line);
    (acting(fake, "ada"), seen)
}

/// The time that lies some days after the start of a test.
pub fn tick(day: u64) -> Tick {
    Tick(NOW + day * DAY_MS)
}

pub fn day(day: u64) -> String {
    moment(tick(day))
}

/// Lets days pass, and runs each schedule on its day. All of them must succeed.
pub fn wait(mut fake: Fake, days: u64) -> Fake {
    for _ in 0..days {
        fake = fake.later(DAY_MS);
        fake.apply_time_limits();
        while let Some((id, rejection)) = fake.run_due_schedule() {
            assert_eq!(rejection, None, "schedule {id}");
        }
    }
    fake
}

/// The flags of `rule limit till` follow.
#[track_caller]
pub fn limit(fake: &Fake, place: &str, flags: &str) -> Seen {
    done(fake, &format!("rule limit till --place {place} {flags}"))
}

/// Creates an unlinked copy of `till`, as cluster version 4 stored a limit. Returns its ID.
#[track_caller]
pub fn copy(fake: &Fake, place: &str, amount: u32, flags: &str) -> String {
    let id = format!("{}-cashiers-refund", place.split_once(':').unwrap().1);
    let terms = "--group Cashiers --allow refund/issue --if 'resource.amount in 0..999'";

    // A rule that would limit nothing yet cannot be created.
    done(fake, &format!("rule create {id} {terms} --place {place} {flags}"));
    done(fake, &format!("rule edit {id} --up-to {amount}"));
    id
}

/// Adds an exception to a rule, which a copy with a lower amount needs.
#[track_caller]
pub fn except(fake: &Fake, rule: &str, place: &str) {
    let earlier = fake.org("acme").rules.get(rule).unwrap().terms.except.clone();
    let earlier = String::from_iter(earlier.iter().map(|place| format!("{place},")));
    done(fake, &format!("rule edit {rule} --except-place {earlier}{place}"));
}

/// Asserts that Kim may refund exactly up to an amount at each store.
#[track_caller]
pub fn assert_amounts(fake: &Fake, amounts: &[(&str, u32)]) {
    for (store, most) in amounts {
        let exits = [*most, most + 1].map(|amount| {
            run(fake, &format!("check kim refund/issue amount={amount} --place {store}")).exit
        });
        assert_eq!(exits, [Exit::Done, Exit::Denied], "{most} at {store}");
    }
}

/// Both output streams.
pub fn printed(seen: &Seen) -> String {
    format!("{}{}", seen.stdout, seen.stderr)
}
