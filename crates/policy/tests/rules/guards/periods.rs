//! In random histories, the report of a period agrees with `holders` at each of its revisions.

use std::collections::BTreeSet;

use bailiwick_policy::command::{Actor, Command, Field, PutMode, UserRow};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Ask, Context};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::holders::period::{PeriodSearch, Tenure};
use bailiwick_policy::report::holders::{NamedPlace, Source, holders};
use bailiwick_policy::report::who_can::{PageOf, SubjectlessRequest};

use super::{draw, world};
use crate::dice::Dice;
use crate::histories::run_length;
use crate::people::{places, put_users};
use crate::world::{id, store_id, suspend};

const STEPS: usize = 150;
const RIGHTS: [(&str, &str); 6] = [
    ("view", "module:Member Care/Customer Profile"),
    ("edit", "module:Administration/Stores"),
    ("GET", "/v2/customers"),
    ("POST", "/v2/points"),
    ("", "scope:order.order_read"),
    ("read", "entity:wish"),
];
const PLACES: [Option<&str>; 5] = [
    None,
    Some("zone:North"),
    Some("store:north-1"),
    Some("store:south-1"),
    Some("till:north-2/t1"),
];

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
        let (mut world, mut dice, mut rows) = (world(), Dice::new(seed), Vec::new());
        let viewer = world.viewer("sid");
        let mut views = vec![PolicyView::new(world.state.clone())];
        for number in 0..STEPS {
            let mut drawn = world.clone();
            let (mut actor, mut command) = draw::next(&mut dice, &mut drawn, &rows, number as u64);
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
        for (number, (action, resource)) in RIGHTS.into_iter().cycle().take(12).enumerate() {
            let place = if number < RIGHTS.len() { None } else { PLACES[dice.below(PLACES.len())] };
            let ask = Ask::parse(action, resource).expect("a right");
            let request = SubjectlessRequest {
                org: "acme",
                ask,
                context: Context { place, ..Context::default() },
            };
            let (start, end) =
                (dice.below(views.len() / 3), views.len() - 1 - dice.below(views.len() / 3));
            let size = if dice.one_in(2) { 5 } else { 1_000 };
            let Some(tenures) = report(&views[end], &rows, views[start].revision, request, size)
            else {
                continue;
            };
            ended += tenures.iter().filter(|it| it.ended.is_some()).count();

            let holds_at = |it: &Tenure, revision| {
                it.granted.as_ref().is_none_or(|it| it.revision <= revision)
                    && it.ended.as_ref().is_none_or(|it| revision < it.revision)
            };
            for (at, view) in views[..=end].iter().enumerate() {
                let page = PageOf { kind: None, after: None, rows: 1_000 };
                let mut expected = BTreeSet::new();
                for holder in holders(&view.state, &view.index, &viewer, &request, &page)
                    .unwrap_or_default()
                    .rows
                {
                    for it in &holder.grants {
                        expected.extend(it.places.iter().map(|place| {
                            grant(&holder.subject, place, &it.through, &it.obligations)
                        }));
                    }
                }
                let held = tenures.iter().filter(|it| holds_at(it, view.revision));
                let held: BTreeSet<_> = held
                    .map(|it| grant(&it.subject, &it.place, &it.through, &it.obligations))
                    .collect();
                // Before the period, only what lasts into it is listed.
                let agrees = if at < start { held.is_subset(&expected) } else { held == expected };
                assert!(
                    agrees,
                    "seed {seed}, {request:?} at {}: {held:#?} {expected:#?}",
                    view.revision
                );
            }
            let is_in_period =
                |it: &Tenure| views[start..=end].iter().any(|view| holds_at(it, view.revision));
            assert!(tenures.iter().all(is_in_period), "seed {seed}, {request:?}: {tenures:#?}");
        }
    }
    assert!(ended > 0, "no history ended a tenure");
}
