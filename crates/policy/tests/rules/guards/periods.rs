//! In random histories, the report of a period agrees with `holders` at each of its revisions.

use std::collections::BTreeSet;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Ask, Context};
use bailiwick_policy::decide::target::Asked;
use bailiwick_policy::ids::{ObjectId, Revision, Tick};
use bailiwick_policy::object::Audience;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::holders::period::{PeriodSearch, Tenure};
use bailiwick_policy::report::holders::{NamedPlace, Sought, Source, holders};
use bailiwick_policy::report::who_can::{PageOf, SubjectlessRequest};
use bailiwick_policy::stored::Stored;
use bailiwick_testkit::random::SeededRng;

use super::draw;
use crate::ac::{create_entity, create_scope, edit_control, give_at, join};
use crate::chain::move_store;
use crate::deferred::rename_user_group;
use crate::histories::run_length;
use crate::people::{places, put_users};
use crate::world::{World, id, put_stores, resume, store_id, suspend, till_id, zones};

const STEPS: usize = 150;
const RIGHTS: [(&str, &str); 9] = [
    ("view", "module:Member Care/Customer Profile"),
    ("edit", "module:Administration/Stores"),
    ("GET", "/v2/customers"),
    ("POST", "/v2/points"),
    ("", "scope:order.order_read"),
    ("read", "entity:wish"),
    // An implied scope, a default scope, and a node that any access control opens.
    ("", "scope:wish.wish_readOwn"),
    ("", "scope:order.order_readOwn"),
    ("view", "entity:wish"),
];
const PLACES: [Option<&str>; 5] = [
    None,
    Some("zone:North"),
    Some("store:north-1"),
    Some("store:south-1"),
    Some("till:north-2/t1"),
];

/// The world of the other histories, with a default scope that its small catalogue has.
fn world() -> World {
    let mut world = super::world();
    let mut platform = (*world.state.platform).clone();
    platform.default_scopes = vec![(Audience::Employee, vec![id("order.order_readOwn")])];
    world.state.put(&Stored::Platform(platform.into()));
    world
}

fn grant(subject: &str, place: &NamedPlace, through: &[Source], obligations: &[String]) -> String {
    let through: Vec<_> = through.iter().map(|source| (&source.kind, &source.id)).collect();
    format!("{subject} {} {through:?} {obligations:?}", place.id)
}

/// All pages, or nothing if the place does not exist at the end.
fn report(
    end: &PolicyView,
    rows: &[AuditRow],
    start: Revision,
    request: SubjectlessRequest<'_>,
    size: usize,
) -> Option<Vec<Tenure>> {
    let (mut all, mut page) = (Vec::new(), PageOf { kind: None, after: None, rows: size });
    let sought = request.into();
    loop {
        let mut search = PeriodSearch::new(end, &sought, &page).ok()?;
        for row in rows.iter().rev().filter(|row| row.revision <= end.revision) {
            search.undo(row, row.revision > start);
        }
        let (tenures, next) = search.finish();
        all.extend(tenures);
        let Some(next) = next else { return Some(all) };
        page.after = Some(next.into());
    }
}

/// Compares tenures with the holders in each view. The period begins with the view `start`.
fn assert_agrees(
    tenures: &[Tenure],
    views: &[PolicyView],
    start: usize,
    viewer: &Viewer,
    request: SubjectlessRequest<'_>,
    history: &str,
) {
    let holds_at = |it: &Tenure, revision| {
        it.granted.as_ref().is_none_or(|it| it.revision <= revision)
            && it.ended.as_ref().is_none_or(|it| revision < it.revision)
    };
    for (at, view) in views.iter().enumerate() {
        let page = PageOf { kind: None, after: None, rows: 1_000 };
        let mut expected = BTreeSet::new();
        for holder in
            holders(&view.state, &view.index, viewer, &request, &page).unwrap_or_default().rows
        {
            for it in &holder.grants {
                expected.extend(
                    it.places
                        .iter()
                        .map(|place| grant(&holder.subject, place, &it.through, &it.obligations)),
                );
            }
        }
        let held = tenures.iter().filter(|it| holds_at(it, view.revision));
        let held: BTreeSet<_> =
            held.map(|it| grant(&it.subject, &it.place, &it.through, &it.obligations)).collect();
        // Before the period, only what lasts into it is listed.
        let agrees = if at < start { held.is_subset(&expected) } else { held == expected };
        assert!(agrees, "{history}, {request:?} at {}: {held:#?} {expected:#?}", view.revision);
    }
    let is_in_period = |it: &Tenure| views[start..].iter().any(|view| holds_at(it, view.revision));
    assert!(tenures.iter().all(is_in_period), "{history}, {request:?}: {tenures:#?}");
}

#[test]
fn a_period_follows_implied_scopes_and_places_that_move_or_cross() {
    let mut world = world();
    let viewer = world.viewer("sid");
    let south = || ObjectId::Zone(id("acme"), id("South"));
    let outlet = StoreRow { concept: Field::To(id("Outlet")), ..StoreRow::new(id("north-1")) };

    let mut views = vec![PolicyView::new(world.state.clone())];
    let mut rows = Vec::new();
    for command in [
        join("keepers", &["kim", "lee", "max"]),
        give_at("keepers", "orders", &["zone:North"]),
        give_at("keepers", "wishes", &["store:south-1"]),
        put_stores(PutMode::Edit, vec![outlet]),
        zones(&[("South", "North")]),
        suspend(south()),
        resume(south()),
        edit_control("stock", Verb::Add, &["order.order_manage"]),
        edit_control("stock", Verb::Remove, &["order.order_manage"]),
        move_store("south-2", "North-a"),
        move_store("south-1", "North-a"),
        suspend(store_id("north-1")),
    ] {
        rows.push(world.ok_row(command));
        views.push(PolicyView::new(world.state.clone()));
    }

    let mut ended = 0;
    for (action, resource) in RIGHTS {
        for place in [None, Some("zone:North"), Some("concept:Outlet"), Some("store:south-1")] {
            let ask = Ask::parse(action, resource).expect("a right");
            let context = Context { place, ..Context::default() };
            let request = SubjectlessRequest { org: "acme", ask, context };
            let tenures = report(&views[rows.len()], &rows, views[0].revision, request, 1_000);
            let tenures = tenures.expect("the place exists");

            assert_agrees(&tenures, &views, 0, &viewer, request, "moves");
            ended += tenures.iter().filter(|it| it.ended.is_some()).count();
        }
    }
    assert!(ended > 0, "no change ended a tenure");
}

#[test]
fn a_change_that_alters_no_grant_of_the_scope_checks_nobody() {
    let mut world = world();
    world.ok(join("keepers", &["kim", "lee", "max"]));
    let granting = world.ok_row(give_at("keepers", "orders", &["zone:North"]));
    let unrelated = [
        rename_user_group("keepers", "Stock keepers"),
        give_at("keepers", "wishes", &["store:south-2"]),
        edit_control("stock", Verb::Add, &["wish.wish_read"]),
        create_scope("acme.other"),
        create_entity("voucher"),
        move_store("south-2", "South"),
    ];
    let unrelated = unrelated.map(|command| world.ok_row(command));

    let ask = Ask::Scope { scope: "order.order_read" };
    let sought = SubjectlessRequest { org: "acme", ask, context: Context::default() }.into();
    let page = PageOf { kind: None, after: None, rows: 1_000 };
    let end = PolicyView::new(world.state);
    let mut search = PeriodSearch::new(&end, &sought, &page).expect("a search");
    let mut subjects_checked = |row: &AuditRow| {
        let before = search.work();
        search.undo(row, true);
        search.work() - before - 1 - row.changes.len()
    };

    for row in unrelated.iter().rev() {
        assert_eq!(subjects_checked(row), 0, "{}", row.command);
    }
    assert_eq!(subjects_checked(&granting), 3);
}

#[test]
fn a_tenure_of_an_action_ends_when_the_till_in_its_properties_is_suspended() {
    let mut world = world();
    let row = world.ok_row(suspend(till_id("north-2", "t1")));

    let mut action = ActionResource::new("wish", "list");
    action.insert("resource.place", Value::parse("till:north-2/t1")).expect("a property");
    let asked = Asked::Action(Box::new(action));
    let sought = Sought { org: "acme", asked, context: Context::default() };
    let page = PageOf { kind: None, after: None, rows: 1_000 };
    let end = PolicyView::new(world.state);
    let mut search = PeriodSearch::new(&end, &sought, &page).expect("a search");
    search.undo(&row, true);

    let (tenures, _) = search.finish();
    let tenure = tenures.into_iter().find(|it| it.subject == "user:ann");
    assert_eq!(tenure.and_then(|it| it.ended).map(|it| it.revision), Some(row.revision));
}

#[test]
fn an_owner_is_listed_for_a_store_that_closes_outside_their_places() {
    let mut world = world();
    let row = UserRow { places: Field::To(places(&["zone:North"])), ..UserRow::new(id("bob")) };
    let start = world.ok(put_users(PutMode::Edit, vec![row])).revision;
    let rows = [world.ok_row(suspend(store_id("south-1")))];

    let ask = Ask::parse(RIGHTS[0].0, RIGHTS[0].1).expect("a right");
    let context = Context { place: Some("store:south-1"), ..Context::default() };
    let request = SubjectlessRequest { org: "acme", ask, context };
    let tenures = report(&PolicyView::new(world.state), &rows, start, request, 1_000);

    let tenure = tenures.into_iter().flatten().find(|it| it.subject == "user:bob");
    assert_eq!(tenure.and_then(|it| it.ended).map(|it| it.revision), Some(rows[0].revision));
}

#[test]
fn a_period_lists_what_who_can_lists_at_each_revision() {
    let ((changes, first), mut ended) = (run_length(200), 0);
    for seed in (first..).take(changes.div_ceil(STEPS)) {
        let (mut world, mut rng, mut rows) = (world(), SeededRng::new(seed), Vec::new());
        let viewer = world.viewer("sid");
        let mut views = vec![PolicyView::new(world.state.clone())];
        for number in 0..STEPS {
            let mut drawn = world.clone();
            let (mut actor, mut command) = draw::next(&mut rng, &mut drawn, &rows, number as u64);
            world.now = drawn.now;
            if drawn.state.revision != world.state.revision {
                // The draw has let time pass. That entry is needed too.
                (actor, command) = (Actor::System, Command::Tick { to: Tick(world.now) });
            }
            if let Some(row) = world.try_as(actor, command).row {
                rows.push(row);
                views.push(PolicyView::new(world.state.clone()));
            }
        }
        for (number, (action, resource)) in
            RIGHTS.into_iter().cycle().take(2 * RIGHTS.len()).enumerate()
        {
            let place = if number < RIGHTS.len() { None } else { PLACES[rng.below(PLACES.len())] };
            let ask = Ask::parse(action, resource).expect("a right");
            let request = SubjectlessRequest {
                org: "acme",
                ask,
                context: Context { place, ..Context::default() },
            };
            let (start, end) =
                (rng.below(views.len() / 3), views.len() - 1 - rng.below(views.len() / 3));
            let size = if rng.one_in(2) { 5 } else { 1_000 };
            let Some(tenures) = report(&views[end], &rows, views[start].revision, request, size)
            else {
                continue;
            };
            ended += tenures.iter().filter(|it| it.ended.is_some()).count();

            assert_agrees(
                &tenures,
                &views[..=end],
                start,
                &viewer,
                request,
                &format!("seed {seed}"),
            );
        }
    }
    assert!(ended > 0, "no history ended a tenure");
}
