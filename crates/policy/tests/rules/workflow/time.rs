//! Replicated time: which changes a tick causes, and at which revision; and break-glass, which ends
//! by itself.

use bailiwick_fixtures::app::*;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::*;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::execute::Executed;
use bailiwick_policy::ids::*;
use bailiwick_policy::limits::TICK_EXPIRIES_MAX;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::{Outcome, RejectionCode};
use bailiwick_policy::place::{Bounds, Place};

use crate::app::*;

/// Moves the cluster's time to this moment by a tick that is proposed at it.
fn tick(world: &mut World, to: u64) -> Executed {
    world.now = to;
    let executed = world.try_as(Actor::System, Command::Tick { to: Tick(to) });
    assert!(matches!(executed.outcome, Outcome::Committed { .. }), "{:?}", executed.outcome);
    executed
}

fn reasoned(world: &mut World, command: Command) -> Executed {
    world.now += 1_000;
    let mut envelope = envelope(request(world.now, 700), operator(), world.now, command);
    envelope.reason = Some("the till burns".into());
    world.execute(&envelope)
}

#[track_caller]
fn broken(world: &mut World, stores: &[&str], group: &str, lasts_ms: u64) -> Executed {
    let executed = reasoned(world, break_glass(stores, group, lasts_ms));
    assert!(
        matches!(executed.outcome, Outcome::Committed { changed: true, .. }),
        "{:?}",
        executed.outcome
    );
    executed
}

/// Bounds from one hour after `world.now` until two hours after it.
fn an_hour(world: &World) -> Bounds {
    Bounds { not_before: Some(Tick(world.now + HOUR)), not_after: Some(Tick(world.now + 2 * HOUR)) }
}

#[test]
fn a_tick_that_flips_nothing_is_no_revision() {
    let mut world = World::acme();
    let before = world.clone();
    let later = world.now + DAY;
    let executed = tick(&mut world, later);
    assert!(executed.row.is_none() && executed.changes.is_empty());
    assert_eq!(world.state.revision, before.state.revision);
    assert_eq!(world.state.clock, Tick(0));
    assert!(world.state.objects().eq(before.state.objects()));
    assert_eq!(world.state.next_flip(), None);
    assert_eq!(
        world.no(Command::Tick { to: Tick(1) }),
        RejectionCode::Forbidden,
        "only the cluster's own"
    );
}

/// Asks a question around bounds of one hour: before them, at their first moment, within, and at
/// their end. The answer must change at the revision of a tick, and at no other.
#[track_caller]
fn flips(mut world: World, question: impl Fn(&World) -> Reason, [outside, inside]: [Reason; 2]) {
    let start = world.now;
    let (from, until) = (
        world.state.next_flip().expect("something flips").0,
        world.state.moments.iter().map(|(at, _)| at.0).max().expect("a moment"),
    );
    assert_eq!(question(&world), outside);
    assert!(tick(&mut world, from - 1_001).row.is_none(), "not before the first moment");
    assert_eq!(question(&world), outside);
    // Time has no effect without a tick, even if a command comes after the moment.
    world.now = from + 5;
    world.ok(create_group("Beside", &[]));
    assert_eq!(question(&world), outside, "not before the tick");
    let revision = world.state.revision;
    let row = tick(&mut world, from + 10).row.expect("it flips");
    assert_eq!(
        (row.revision, row.org, row.command.as_ref()),
        (Revision(revision.0 + 1), None, "tick")
    );
    assert_eq!(question(&world), inside);
    assert!(tick(&mut world, from + 20_000).row.is_none(), "once");
    assert!(tick(&mut world, until - 1_001).row.is_none());
    assert_eq!(question(&world), inside);
    tick(&mut world, until).row.expect("it flips back");
    assert_eq!(question(&world), outside);
    assert!(world.state.next_flip().is_none() && world.now > start);
}

#[test]
fn roles_of_applications_and_users_flip_at_the_ticks_revision() {
    let mut world = World::acme();
    world.ok(register("crm", Some(&[])));
    let mut assign = Assign::new("ora.advancedApplicationPrivilege");
    assign.bounds = an_hour(&world);
    world.ok(Command::AssignRoles {
        org: id("acme"),
        application: id("crm"),
        verb: Verb::Add,
        roles: vec![assign],
    });
    flips(
        world,
        |world| may(world, "application:crm", "GET /ccadmin/v1/orders"),
        [Reason::PrivilegeMissing, Reason::PermitPrivilege],
    );

    let mut world = with_bob();
    let mut assign = Assign::new("csAgent");
    assign.bounds = an_hour(&world);
    world.ok(Command::AssignUserRoles {
        org: id("acme"),
        user: id("bob"),
        verb: Verb::Add,
        roles: vec![assign],
    });
    flips(
        world,
        |world| may(world, "user:bob", "GET /ccadmin/v1/orders"),
        [Reason::PrivilegeMissing, Reason::PermitPrivilege],
    );
}

fn with_bob() -> World {
    let mut world = World::acme();
    let bob = UserRow {
        name: Some(id("Bob")),
        places: Field::To(vec![Place::Org]),
        ..UserRow::new(id("bob"))
    };
    world.ok(Command::PutUsers { org: id("acme"), mode: PutMode::Create, rows: vec![bob] });
    world
}

fn edit_bob(world: &mut World, change: impl FnOnce(&mut UserMore)) {
    let bob = world.acme_state().users.get("bob").expect("bob").clone();
    let mut more = bob.more().clone();
    change(&mut more);
    world.state.put(&Object::User(std::sync::Arc::new(bob.with_more(more))));
}

fn asks_for(world: &World, ask: bailiwick_policy::decide::request::Ask<'_>) -> Reason {
    use bailiwick_policy::decide::request::{Context, Request, Subject};
    let request = Request {
        org: "acme",
        subject: Subject::User("bob"),
        ask,
        context: Context { place: Some("org"), ..Context::default() },
    };
    bailiwick_policy::decide::evaluate::decide(&world.state, &request).reason
}

#[test]
fn permission_sets_flip_at_the_ticks_revision() {
    let mut world = with_bob();
    let bounds = an_hour(&world);
    edit_bob(&mut world, |more| {
        more.sets = vec![SetGrant { set: id("engage-explore"), places: vec![Place::Org], bounds }]
    });
    let module = bailiwick_policy::decide::request::Ask::Module {
        module: "Campaign/Workflow",
        action: bailiwick_policy::permission::Action::View,
    };
    flips(world, |world| asks_for(world, module), [Reason::PermissionMissing, Reason::PermitSet]);
}

#[test]
fn memberships_and_controls_of_groups_flip_at_the_ticks_revision() {
    let scope = bailiwick_policy::decide::request::Ask::Scope { scope: "brand.brand_read" };
    let group = |control: Bounds| {
        Object::UserGroup(std::sync::Arc::new(UserGroup {
            org: id("acme"),
            id: id("brands"),
            name: id("Brands"),
            description: "".into(),
            audience: Audience::Employee,
            controls: std::sync::Arc::new(vec![ControlGrant {
                control: id("BRANDS_VIEWER"),
                places: Vec::new(),
                bounds: control,
            }]),
            meta: Meta::default(),
        }))
    };
    let mut world = with_bob();
    let bounds = an_hour(&world);
    world.state.put(&group(Bounds::ALWAYS));
    edit_bob(&mut world, |more| more.groups = vec![Membership { group: id("brands"), bounds }]);
    flips(world, |world| asks_for(world, scope), [Reason::ScopeMissing, Reason::PermitScope]);

    let mut world = with_bob();
    let bounds = an_hour(&world);
    world.state.put(&group(bounds));
    edit_bob(&mut world, |more| {
        more.groups = vec![Membership { group: id("brands"), bounds: Bounds::ALWAYS }]
    });
    flips(world, |world| asks_for(world, scope), [Reason::ScopeMissing, Reason::PermitScope]);
}

#[test]
fn app_19_a_key_expires_at_the_ticks_revision() {
    let mut world = World::acme();
    world.ok(register("crm", None));
    world.ok(rotate("crm", 60, Some(DAY), None));
    let end = world.state.next_flip().expect("the key ends").0;
    let asks = |world: &World| may(world, "application:crm", "GET /ccadmin/v1/orders");
    assert_eq!(asks(&world), Reason::PermitPrivilege);
    tick(&mut world, end + 1);
    assert_eq!(asks(&world), Reason::KeyExpired);
    assert!(
        bailiwick_policy::authority::visibility::Viewer::of_credential(&world.state, &id("key-60"))
            .is_none(),
        "nor does it let in"
    );
    let call = bailiwick_policy::decide::request::Request::call(
        "acme",
        bailiwick_policy::decide::request::Subject::Application("crm"),
        "GET",
        "/ccadmin/v1/orders",
    );
    let context = bailiwick_policy::decide::request::Context { by_token: true, ..call.context };
    let by_token = bailiwick_policy::decide::evaluate::decide(
        &world.state,
        &bailiwick_policy::decide::request::Request { context, ..call },
    );
    assert_eq!(
        by_token.reason,
        Reason::PermitPrivilege,
        "a token of an identity provider is no key"
    );
    world.ok(rotate("crm", 61, None, None));
    assert_eq!(asks(&world), Reason::PermitPrivilege);
}

#[test]
fn a_tick_never_passes_the_time_of_its_entry_nor_goes_back() {
    let mut world = World::acme();
    world.ok(register("crm", None));
    world.ok(rotate("crm", 60, Some(DAY), None));
    let ahead = world.now + 2 * DAY;
    let executed = world.try_as(Actor::System, Command::Tick { to: Tick(ahead) });
    assert!(executed.row.is_none(), "the entry itself is of before the end");
    tick(&mut world, ahead);
    let clock = world.state.clock;
    let executed = world.try_as(Actor::System, Command::Tick { to: Tick(ahead - DAY) });
    assert!(executed.row.is_none() && world.state.clock == clock);
}

#[test]
fn break_glass_goes_back_by_itself() {
    let mut world = World::acme();
    world.ok(allocate(&["north-1"], Some("Instore")));
    world.leave_open(&store_id("north-1"));
    let before = content(&world.state);
    let row = broken(&mut world, &["north-1", "south-1"], "Admin", HOUR).row.expect("a row");
    // Break-glass has its own command name in the audit, and its reason.
    assert_eq!(
        (row.command.as_ref(), row.reason.as_deref()),
        ("break-glass", Some("the till burns"))
    );
    for till in ["till:north-1/t1", "till:south-1/t1"] {
        assert_eq!(may(&world, till, "DELETE /v2/webhooks/1"), Reason::PermitGroup, "{till}");
    }
    let end = world.state.next_flip().expect("it ends");
    assert_eq!(end, Tick(row.at.0 + HOUR));
    assert!(tick(&mut world, end.0 - 1_001).row.is_none());
    let row = tick(&mut world, end.0).row.expect("it goes back");
    assert_eq!(row.actor, Actor::System);
    let without_clock = |objects: Vec<Object>| -> Vec<Object> {
        objects.into_iter().filter(|object| !matches!(object, Object::Clock(_))).collect()
    };
    assert_eq!(without_clock(content(&world.state)), before, "observing or not, as it was");
    assert_eq!(may(&world, "till:south-1/t1", "GET /v2/webhooks"), Reason::ResourceNone);
    assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable, "time doesn't go back");
}

#[test]
fn break_glass_again_keeps_what_was_there_before_the_first() {
    let mut world = World::acme();
    world.ok(allocate(&["north-1"], Some("Instore")));
    broken(&mut world, &["north-1"], "Admin", HOUR);
    world.now += 1_000;
    let mut again = envelope(
        request(world.now, 701),
        operator(),
        world.now,
        break_glass(&["north-1"], "POS", 3 * HOUR),
    );
    again.reason = Some("still burning".into());
    world.execute(&again);
    assert_eq!(world.acme_state().overrides.len(), 1);
    let first = world.now + HOUR;
    assert!(tick(&mut world, first).row.is_none(), "the first end is no more");
    let end = world.state.next_flip().expect("it ends").0;
    tick(&mut world, end);
    assert_eq!(world.store("north-1").group, Some(id("Instore")));
}

/// It needs no approval, so one person could prolong it for ever.
#[test]
fn break_glass_is_prolonged_to_a_week_in_all_and_ends_early_by_another() {
    let mut world = World::acme();
    let began = broken(&mut world, &["north-1"], "Admin", 5 * DAY).row.expect("a row").at;
    world.now += DAY;
    let latest = Tick(began.0 + 7 * DAY);
    // The next command comes a second later.
    match reasoned(&mut world, break_glass(&["north-1"], "POS", 6 * DAY)).outcome {
        Outcome::Rejected(no) => {
            let told = format!("it must expire by {}", bailiwick_policy::moment::moment(latest));
            assert!(
                no.code == RejectionCode::LifetimeInvalid && no.message.ends_with(&told),
                "{no}"
            );
        }
        Outcome::Committed { .. } => unreachable!("it lasts for more than a week"),
    }
    let left = latest.0 - (world.now + 1_000);
    broken(&mut world, &["north-1"], "POS", left);
    assert_eq!(world.state.next_flip(), Some(latest));
    broken(&mut world, &["north-1"], "POS", 60_000);
    let end = world.now + 60_000;
    tick(&mut world, end).row.expect("it ends");
    assert_eq!(world.store("north-1").group, None);
}

#[test]
fn break_glass_doesnt_take_back_what_was_allocated_meanwhile() {
    for by_hand in [
        allocate(&["north-1"], Some("Instore")),
        Command::PutAllocations {
            org: id("acme"),
            rows: vec![AllocationRow {
                store: id("north-1"),
                group: Some("Instore".into()),
                trial: Field::Keep,
            }],
        },
    ] {
        let mut world = World::acme();
        broken(&mut world, &["north-1"], "Admin", HOUR);
        world.ok(by_hand);
        assert!(world.acme_state().overrides.is_empty() && world.state.next_flip().is_none());
        let later = world.now + DAY;
        tick(&mut world, later);
        assert_eq!(world.store("north-1").group, Some(id("Instore")));
    }
    // Allocating the same group makes it permanent.
    let mut world = World::acme();
    broken(&mut world, &["north-1"], "Admin", HOUR);
    world.ok(allocate(&["north-1"], Some("Admin")));
    let later = world.now + DAY;
    tick(&mut world, later);
    assert_eq!(world.store("north-1").group, Some(id("Admin")));
}

#[test]
fn break_glass_is_taken_back_early_and_comes_back_only_with_a_reason() {
    let mut world = World::acme();
    let before = content(&world.state);
    let row = broken(&mut world, &["north-1"], "Admin", HOUR).row.expect("a row");
    let undone = world.ok_row(undo(&row));
    assert_eq!(content(&world.state), before);
    assert!(world.state.next_flip().is_none());
    assert_eq!(world.no(undo(&undone)), RejectionCode::NotUndoable);
}

#[test]
fn ag_27_a_group_that_break_glass_goes_back_to_stays_active() {
    let mut world = World::acme();
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    broken(&mut world, &["north-1"], "Admin", HOUR);
    let rejection = world.rejection(deactivate("Kiosk"));
    assert_eq!(
        (rejection.code, rejection.examples[0].as_ref()),
        (RejectionCode::GroupAllocated.into(), "north-1")
    );
    // If a store is removed meanwhile, the end of its break-glass is removed too.
    world.ok(Command::Remove { target: store_id("north-1"), force: true });
    assert!(world.acme_state().overrides.is_empty() && world.state.next_flip().is_none());
    world.ok(deactivate("Kiosk"));
}

#[test]
fn break_glass_lasts_a_week_at_most_and_needs_a_reason() {
    let mut world = World::acme();
    for (lasts, code) in
        [(0, RejectionCode::LifetimeInvalid), (7 * DAY + 1, RejectionCode::LifetimeInvalid)]
    {
        match reasoned(&mut world, break_glass(&["north-1"], "Admin", lasts)).outcome {
            Outcome::Rejected(rejection) => assert_eq!(rejection.code, code),
            Outcome::Committed { .. } => unreachable!("{lasts} was accepted"),
        }
        world.now += 1_000_000;
    }
    assert_eq!(world.no(break_glass(&["north-1"], "Admin", HOUR)), RejectionCode::ReasonRequired);
    // A reason is required to run the command, not to preview it.
    let preview = bailiwick_policy::preview::preview(
        &world.state,
        &operator(),
        &[break_glass(&["north-1"], "Admin", HOUR)],
        Tick(world.now),
        false,
    );
    assert!(preview.rejected.is_none() && preview.changes.len() == 2, "{:?}", preview.rejected);
}

/// A time limit takes effect by ticks, which never take it back. After a clock that was days ahead,
/// they stand still for days.
#[test]
fn break_glass_ends_also_after_clocks_were_wrong() {
    let mut world = World::acme();
    broken(&mut world, &["north-1"], "Admin", HOUR);
    let (right, wrong) = (world.now, world.now + 2 * DAY);
    tick(&mut world, wrong).row.expect("it ends");
    world.now = right;
    broken(&mut world, &["north-1"], "Admin", HOUR);
    let end = world.state.next_flip().expect("it will end");
    tick(&mut world, end.0).row.expect("it ends");
    assert_eq!(world.store("north-1").group, None);
}

/// By the clock that judges time limits, two days from now have passed: a right until then would
/// never be in force, and one from then on would be at once.
#[test]
fn a_moment_that_the_clock_has_passed_limits_nothing_new_after_clocks_were_wrong() {
    let mut world = with_bob();
    world.ok(register("crm", None));
    world.ok(rotate("crm", 60, None, None));
    world.ok(bailiwick_fixtures::ac::create_user_group("Sellers"));
    let tonight = Bounds { not_before: None, not_after: Some(Tick(world.now + 8 * HOUR)) };
    let orders =
        Assign { bounds: tonight, ..Assign::new("ORDERS_VIEWER").at(vec![id("store:north-1")]) };
    world.ok(bailiwick_fixtures::ac::controls("Sellers", Verb::Add, vec![orders]));
    let (right, wrong) = (world.now, world.now + 2 * DAY);
    tick(&mut world, wrong).row.expect("it ends");
    world.now = right;

    let agent = |from: Option<u64>, until: u64| {
        let bounds = Bounds { not_before: from.map(Tick), not_after: Some(Tick(until)) };
        Command::AssignUserRoles {
            org: id("acme"),
            user: id("bob"),
            verb: Verb::Add,
            roles: vec![Assign { bounds, ..Assign::new("csAgent") }],
        }
    };
    for command in [agent(None, right + 8 * HOUR), agent(Some(right + HOUR), wrong + HOUR)] {
        let no = world.rejection(command);
        assert!(
            no.code == RejectionCode::BoundsInvalid && no.message.contains("2880 minutes ahead"),
            "{no}"
        );
    }
    world.ok(agent(None, wrong + HOUR));
    assert_eq!(may(&world, "user:bob", "GET /ccadmin/v1/orders"), Reason::PermitPrivilege);

    // What has ended is replaced, and a key that overlaps ends after the clock.
    world.ok(crate::ac::give_at("Sellers", "ORDERS_VIEWER", &["store:north-2"]));
    let warned = world.ok(rotate("crm", 61, None, Some(HOUR))).warnings;
    assert!(
        warned.iter().any(|one| one.contains("`key-60` remains valid for 2940 min")),
        "{warned:?}"
    );
}

/// An undo brings time limits back as they were, whatever the clock that judges them has passed
/// since.
#[test]
fn an_undo_tells_of_a_beginning_that_comes_too_early() {
    let mut world = with_bob();
    let (right, wrong) = (world.now, world.now + 2 * DAY);
    let agent = |verb: Verb, from: Option<u64>| {
        let bounds = Bounds { not_before: from.map(Tick), not_after: None };
        Command::AssignUserRoles {
            org: id("acme"),
            user: id("bob"),
            verb,
            roles: vec![Assign { bounds, ..Assign::new("csAgent") }],
        }
    };
    world.ok(agent(Verb::Add, Some(right + DAY)));
    tick(&mut world, wrong).row.expect("it begins");
    world.now = right;
    let taken = world.ok_row(agent(Verb::Remove, None));
    let told = world.ok(undo(&taken)).warnings;
    assert!(
        told.iter().any(|line| line.contains("start immediately") && line.ends_with("`user:bob`")),
        "{told:?}"
    );
}

#[test]
fn a_tick_that_ends_many_allocations_is_split_except_at_version_1() {
    let mut world = World::acme();
    let codes: Vec<String> = (0..TICK_EXPIRIES_MAX + 1).map(|n| format!("s{n}")).collect();
    let codes: Vec<&str> = codes.iter().map(String::as_str).collect();
    for chunk in codes.chunks(1_000) {
        world.ok(stores(chunk));
        broken(&mut world, chunk, "Admin", HOUR);
    }
    let end = world.now + HOUR;

    let mut unsplit = world.clone().at_version_1();
    tick(&mut unsplit, end);
    assert!(unsplit.acme_state().overrides.is_empty());

    tick(&mut world, end);
    assert_eq!((world.acme_state().overrides.len(), world.state.clock), (1, Tick(0)));
    assert!(world.state.next_flip().is_some_and(|due| due.0 <= end), "another tick is due");
    tick(&mut world, end);
    assert_eq!((world.state.clock, world.state.next_flip()), (Tick(end), None));
    assert_eq!(content(&world.at_version_1().state), content(&unsplit.state));
}
