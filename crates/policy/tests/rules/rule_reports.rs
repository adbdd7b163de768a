//! Previews, `who-can` and the lists of a user's actions, with rules, opening hours and placed
//! memberships.

mod lists;
mod previews;
mod random;

use bailiwick_fixtures::chain::{chain, rule};
use bailiwick_fixtures::world::{World, operator};
use bailiwick_policy::command::Command;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Context;
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::preview::{Preview, preview};
use bailiwick_policy::report::holders::{Holder, RequestedAccess};
use bailiwick_policy::report::who_can::PageOf;

/// The chain, whose cashiers have the rule `till` for `refund/issue`.
fn with_rule(tests: &[&str]) -> World {
    let mut world = chain();
    world.ok(rule("till", "cashiers", "refund/issue", tests));
    world
}

fn previewed(world: &World, command: Command) -> Preview {
    preview(&world.state, &operator(), &[command], Tick(world.now), true)
}

fn requested<'a>(resource: &'a str, place: Option<&'a str>) -> RequestedAccess<'a> {
    let context = Context { place, ..Context::default() };
    RequestedAccess { org: "acme", asked: Asked::parse("", resource).expect("a resource"), context }
}

/// Reads all holders in small pages, and checks their total.
fn holders(world: &World, requested: &RequestedAccess<'_>) -> Result<Vec<Holder>, String> {
    let view = PolicyView::new(world.state.clone());
    let mut page = PageOf { kind: None, after: None, rows: 2 };

    let mut rows = Vec::new();
    let mut total = 0;
    loop {
        let found = requested.holders(&view, &world.viewer("acme-ann"), &page)?;
        total += found.totals.iter().map(|(_, count)| count).sum::<u64>();
        rows.extend(found.rows);
        page.after = found.next;
        if page.after.is_none() {
            assert_eq!(total, rows.len() as u64);
            return Ok(rows);
        }
    }
}
