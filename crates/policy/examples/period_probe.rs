//! Measures the report of a period over a year of a retailer with 5,000 stores, and over a tenth of
//! that year. The periods take turns, and each figure is the median of the rounds. The audit log is
//! in memory.
//!
//! `scripts/bench period`

#![expect(clippy::disallowed_types, reason = "this is no policy: it measures it")]
#![expect(clippy::indexing_slicing, reason = "the probe indexes only what it has built")]

use std::error::Error;
use std::time::Instant;

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Ask, Context};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::report::holders::period::PeriodSearch;
use bailiwick_policy::report::who_can::{PageOf, SubjectKind, SubjectlessRequest};
use bailiwick_testkit::year::Year;
use bailiwick_testkit::year::retailer::{ORG, Size};

const SIZE: Size =
    Size { stores: 5_000, tills: 20_000, users: 3_000, applications: 200, bundles: 300 };
const CHANGES: usize = 10_000;
const ROUNDS: usize = 3;

fn main() -> Result<(), Box<dyn Error>> {
    let mut year = Year::new("year", 1, 1_750_000_000_000, (60_000, 600_000));
    year.build(SIZE, &[]);
    let mut rows: Vec<AuditRow> = Vec::new();
    while rows.len() < CHANGES {
        let done = year.done.len();
        rows.extend(year.mirror.at(year.mirror.now + 1_000));
        year.go_on();
        rows.extend(year.done.iter().skip(done).map(|done| done.row.clone()));
    }
    let view = PolicyView::new(year.mirror.state.clone());
    let endpoint =
        view.state.orgs[ORG].endpoints.values().next().ok_or("no endpoint")?.id.to_string();
    let call = endpoint.split_once(' ').ok_or("no path")?;
    println!("{:<58} {:>24} {:>24}", "", "1,000 changes", "10,000 changes");
    for ((action, resource), kind) in [
        (("view", "module:Member Care/Customer PII"), None),
        (("", "scope:order.order_read"), None),
        (call, Some(SubjectKind::Store)),
    ] {
        let request = &SubjectlessRequest {
            org: ORG,
            ask: Ask::parse(action, resource)?,
            context: Context::default(),
        }
        .into();
        let mut results = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (changes, results) in [CHANGES / 10, CHANGES].into_iter().zip(&mut results) {
                let start = Instant::now();
                let mut search = PeriodSearch::new(
                    &view,
                    request,
                    &PageOf { kind, after: None, rows: usize::MAX },
                )?;
                rows.iter().rev().take(changes).for_each(|row| search.undo(row, true));
                let tenures = search.finish().0.len();
                results.push((start.elapsed(), tenures));
            }
        }
        let [short, long] = results.map(|mut results| {
            results.sort();
            let (time, tenures) = results[ROUNDS / 2];
            format!("{} ms, {tenures} rows", time.as_millis())
        });
        println!("{:<58} {short:>24} {long:>24}", format!("{action} {resource}"));
    }
    Ok(())
}
