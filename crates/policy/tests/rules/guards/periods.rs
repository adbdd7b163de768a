//! The report of a period lists tenures: who held a right, where, and between which revisions. It
//! is computed backwards from the audit log. These tests compare it with `holders`, which answers
//! for one state, at each revision of written and random histories.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_fixtures::ac::{create_entity, create_scope, edit_control, join, rename_user_group};
use bailiwick_fixtures::chain::{loan, move_store};
use bailiwick_fixtures::people::{places, put_users};
use bailiwick_fixtures::world::{
    World, id, operator, put_stores, resume, store_id, suspend, till_id, user_id, zones,
};
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Ask, Context};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::ids::{ObjectId, Revision, Tick};
use bailiwick_policy::object::{Audience, Object};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::holders::period::{PeriodSearch, Tenure};
use bailiwick_policy::report::holders::{NamedPlace, RequestedAccess, Source, holders};
use bailiwick_policy::report::who_can::{PageOf, SubjectlessRequest};
use bailiwick_testkit::random::SeededRng;

use super::draw;
use crate::ac::give_at;
use crate::erasure::erase;
use crate::histories::run_length;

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
    world.state.put(&Object::Platform(platform.into()));
    world
}

/// The changes that were made to a world, and its state before and after each.
struct History {
    rows: Vec<AuditRow>,
    /// One more than `rows`: the first is the state before any change.
    views: Vec<PolicyView>,
    /// The redactor of each erasure, by the position of its row.
    redactors: BTreeMap<usize, Redactor>,
}

impl History {
    fn new(world: &World) -> Self {
        let views = vec![PolicyView::new(world.state.clone())];
        Self { rows: Vec::new(), views, redactors: BTreeMap::new() }
    }

    /// Sends a command, records its change, and returns whether there was one.
    fn send(&mut self, world: &mut World, actor: Actor, command: Command) -> bool {
        let mut replica = world.state.clone();
        let executed = world.try_as(actor, command);
        let applied = replica.apply_step(&executed.step(&world.state));
        let Some(row) = applied.row else { return false };

        if let Some(erased) = applied.erased {
            self.redactors.insert(self.rows.len(), erased.redactor);
        }
        self.rows.push(row);
        self.views.push(PolicyView::new(world.state.clone()));
        true
    }

    /// The history of an operator's commands, each of which must make a change.
    fn of_commands(mut world: World, commands: impl IntoIterator<Item = Command>) -> Self {
        let mut history = Self::new(&world);
        for command in commands {
            assert!(history.send(&mut world, operator(), command.clone()), "{command:?}");
        }
        history
    }

    fn random(mut world: World, rng: &mut SeededRng) -> Self {
        let mut history = Self::new(&world);
        for number in 0..STEPS {
            // Drawing may execute a tick, whose audit row would be lost. So draw on a copy, and
            // send the tick instead of the drawn command in that case.
            let mut copy = world.clone();
            let (mut actor, mut command) = draw::next(rng, &mut copy, &history.rows, number as u64);
            world.now = copy.now;
            if copy.state.revision != world.state.revision {
                actor = Actor::System;
                command = Command::Tick { to: Tick(world.now) };
            }

            history.send(&mut world, actor, command);
        }
        history
    }

    /// The audit log as a node has it in `views[end]`: each erasure has rewritten the earlier rows.
    fn audit_log(&self, end: usize) -> Vec<AuditRow> {
        let mut rows = self.rows[..end].to_vec();
        for (position, redactor) in self.redactors.range(..end) {
            for row in &mut rows[..*position] {
                if let Some(redacted) = redactor.row(row) {
                    *row = redacted;
                }
            }
        }
        rows
    }

    /// Replaces each pseudonym with the ID that the views before the erasure have.
    fn restore_subjects(&self, tenures: &mut [Tenure]) {
        for tenure in tenures {
            let Some(user) = tenure.subject.strip_prefix("user:").map(user_id) else { continue };
            if let Some(original) = self.redactors.values().find_map(|it| it.original_id(&user)) {
                tenure.subject = original.to_string();
            }
        }
    }
}

fn request_for<'a>(
    (action, resource): (&'a str, &'a str),
    place: Option<&'a str>,
) -> SubjectlessRequest<'a> {
    let ask = Ask::parse(action, resource).expect("a right");
    SubjectlessRequest { org: "acme", ask, context: Context { place, ..Context::default() } }
}

/// Reads all pages of the report from `start` to `end`. Returns `None` if the requested place does
/// not exist at the end.
fn report(
    end: &PolicyView,
    rows: &[AuditRow],
    start: Revision,
    request: SubjectlessRequest<'_>,
    page_size: usize,
) -> Option<Vec<Tenure>> {
    let requested = request.into();
    let mut page = PageOf { kind: None, after: None, rows: page_size };
    let mut all = Vec::new();
    loop {
        let mut search = PeriodSearch::new(end, &requested, &page).ok()?;
        for row in rows.iter().rev() {
            search.undo(row, row.revision > start);
        }

        let (tenures, next) = search.finish();
        all.extend(tenures);
        let Some(next) = next else { return Some(all) };
        page.after = Some(next.into());
    }
}

/// Compares tenures with the holders in each view. The period runs from `views[start]` to the last
/// view, and `label` names the history in a failure.
fn assert_agrees(
    tenures: &[Tenure],
    views: &[PolicyView],
    start: usize,
    viewer: &Viewer,
    request: SubjectlessRequest<'_>,
    label: &str,
) {
    for (at, view) in views.iter().enumerate() {
        let expected = grants_of_holders(view, viewer, request);
        let held = grants_of_tenures(tenures, view.revision);
        // Before the period, only what lasts into it is listed.
        let agrees = if at < start { held.is_subset(&expected) } else { held == expected };
        assert!(agrees, "{label}, {request:?} at {}: {held:#?} {expected:#?}", view.revision);
    }

    // Every tenure overlaps the period.
    for tenure in tenures {
        let overlaps = views[start..].iter().any(|view| is_held_at(tenure, view.revision));
        assert!(overlaps, "{label}, {request:?}: {tenure:#?}");
    }
}

/// The grants that `holders` lists for one state.
fn grants_of_holders(
    view: &PolicyView,
    viewer: &Viewer,
    request: SubjectlessRequest<'_>,
) -> BTreeSet<String> {
    let page = PageOf { kind: None, after: None, rows: 1_000 };
    let found = holders(&view.state, &view.index, viewer, &request, &page).unwrap_or_default();

    let mut grants = BTreeSet::new();
    for holder in &found.rows {
        for grant in &holder.grants {
            for place in &grant.places {
                grants.insert(describe(&holder.subject, place, &grant.through, &grant.obligations));
            }
        }
    }
    grants
}

/// The grants that were held at a revision, according to the report.
fn grants_of_tenures(tenures: &[Tenure], revision: Revision) -> BTreeSet<String> {
    tenures
        .iter()
        .filter(|tenure| is_held_at(tenure, revision))
        .map(|tenure| {
            describe(&tenure.subject, &tenure.place, &tenure.through, &tenure.obligations)
        })
        .collect()
}

fn is_held_at(tenure: &Tenure, revision: Revision) -> bool {
    tenure.granted.as_ref().is_none_or(|granted| granted.revision <= revision)
        && tenure.ended.as_ref().is_none_or(|ended| revision < ended.revision)
}

/// Describes a grant by the fields that both reports have.
fn describe(
    subject: &str,
    place: &NamedPlace,
    through: &[Source],
    obligations: &[String],
) -> String {
    let through: Vec<_> = through.iter().map(|source| (&source.kind, &source.id)).collect();
    format!("{subject} {} {through:?} {obligations:?}", place.id)
}

fn count_ended(tenures: &[Tenure]) -> usize {
    tenures.iter().filter(|tenure| tenure.ended.is_some()).count()
}

#[test]
fn a_period_follows_implied_scopes_and_places_that_move_or_cross() {
    let world = world();
    let viewer = world.viewer("sid");
    let south = || ObjectId::Zone(id("acme"), id("South"));
    let outlet = StoreRow { concept: Field::To(id("Outlet")), ..StoreRow::new(id("north-1")) };

    let commands = [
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
    ];
    let History { rows, views, .. } = History::of_commands(world, commands);

    let mut ended = 0;
    for right in RIGHTS {
        for place in [None, Some("zone:North"), Some("concept:Outlet"), Some("store:south-1")] {
            let request = request_for(right, place);
            let tenures = report(&views[rows.len()], &rows, views[0].revision, request, 1_000);
            let tenures = tenures.expect("the place exists");

            assert_agrees(&tenures, &views, 0, &viewer, request, "moves");
            ended += count_ended(&tenures);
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
    let requested = SubjectlessRequest { org: "acme", ask, context: Context::default() }.into();
    let page = PageOf { kind: None, after: None, rows: 1_000 };
    let end = PolicyView::new(world.state);
    let mut search = PeriodSearch::new(&end, &requested, &page).expect("a search");
    // Undoing a row costs one unit of work, one for each change, and one for each subject checked.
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
    let requested = RequestedAccess { org: "acme", asked, context: Context::default() };
    let page = PageOf { kind: None, after: None, rows: 1_000 };
    let end = PolicyView::new(world.state);
    let mut search = PeriodSearch::new(&end, &requested, &page).expect("a search");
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

    let request = request_for(RIGHTS[0], Some("store:south-1"));
    let tenures = report(&PolicyView::new(world.state), &rows, start, request, 1_000);

    let tenure = tenures.into_iter().flatten().find(|it| it.subject == "user:bob");
    assert_eq!(tenure.and_then(|it| it.ended).map(|it| it.revision), Some(rows[0].revision));
}

#[test]
fn a_period_lists_the_loan_of_an_erased_user_under_their_pseudonym() {
    let world = world();
    let viewer = world.viewer("sid");
    let commands = [
        give_at("keepers", "orders", &["zone:North"]),
        loan("sid", "keepers", "store:north-1", Bounds::ALWAYS),
        suspend(user_id("sid")),
        erase("sid"),
    ];
    let end = commands.len();
    let history = History::of_commands(world, commands);
    let views = &history.views;

    let request = request_for(("", "scope:order.order_read"), None);
    let tenures = report(&views[end], &history.audit_log(end), views[0].revision, request, 1_000);
    let mut tenures = tenures.expect("the request names no place");

    let pseudonym = format!("user:erased-{}", views[end].revision);
    assert!(tenures.iter().any(|tenure| tenure.subject == pseudonym), "{tenures:#?}");
    assert!(tenures.iter().all(|tenure| tenure.subject != "user:sid"), "{tenures:#?}");

    history.restore_subjects(&mut tenures);
    assert_agrees(&tenures, views, 0, &viewer, request, "erasure");
}

#[test]
fn a_period_lists_what_who_can_lists_at_each_revision() {
    let (changes, first_seed) = run_length(200);
    let mut ended = 0;
    for seed in (first_seed..).take(changes.div_ceil(STEPS)) {
        let world = world();
        let viewer = world.viewer("sid");
        let mut rng = SeededRng::new(seed);
        let history = History::random(world, &mut rng);
        let views = &history.views;

        // Ask for each right without a place, and then at a random one.
        for has_place in [false, true] {
            for right in RIGHTS {
                let place = if has_place { PLACES[rng.below(PLACES.len())] } else { None };
                let request = request_for(right, place);

                // The period begins in the first third of the history, and ends in the last.
                let start = rng.below(views.len() / 3);
                let end = views.len() - 1 - rng.below(views.len() / 3);
                let page_size = if rng.one_in(2) { 5 } else { 1_000 };
                let rows = history.audit_log(end);
                let tenures = report(&views[end], &rows, views[start].revision, request, page_size);
                let Some(mut tenures) = tenures else { continue };
                history.restore_subjects(&mut tenures);

                let label = format!("seed {seed}");
                assert_agrees(&tenures, &views[..=end], start, &viewer, request, &label);
                ended += count_ended(&tenures);
            }
        }
    }
    assert!(ended > 0, "no history ended a tenure");
}
