//! What it costs a check that its permit is noted as a use: the same requests decided with and
//! without, in turns. All of them have been noted before, as all but the first of a minute have.
//! "First call" is the cost just after the recorded calls were collected. What it says of deciding
//! plainly twice is noise.

use std::cell::Cell;
use std::hint::black_box;

use bailiwick_policy::decide::request::{Request, Verdict};
use bailiwick_policy::decide::{decide, decide_noting};
use bailiwick_policy::index::Index;
use bailiwick_policy::usage::RecentUses;

use crate::{Fallible, Figures, named, timed};

/// Requests of a round at most, and rounds of each kind.
pub const REQUESTS: usize = 16_384;
const ROUNDS: usize = 99;

/// Mean times of a round, the median of all rounds; and of the pairs, the median difference. Only
/// permits count.
pub fn measure<'a>(
    figures: &mut Figures,
    what: &str,
    index: &Index,
    requests: impl Iterator<Item = Request<'a>>,
) -> Fallible<()> {
    let permitted = |request: &Request<'_>| decide(index, request).verdict() == Verdict::Permit;
    let requests: Vec<Request<'_>> = requests.filter(permitted).take(REQUESTS).collect();
    if requests.is_empty() {
        return Err(format!("{what}: nothing is permitted").into());
    }
    let (sieve, new) = (RecentUses::new(7), Cell::new(0usize));
    let plainly = |request: &Request<'_>| decide(black_box(index), black_box(request)).verdict();
    let noting = |request: &Request<'_>| {
        let (decision, is_new) = decide_noting(black_box(index), black_box(request), &sieve);
        new.set(new.get() + usize::from(is_new));
        decision.verdict()
    };
    let all = |ask: &dyn Fn(&Request<'_>) -> Verdict| {
        let (permits, took) =
            timed(|| requests.iter().filter(|request| ask(request) == Verdict::Permit).count());
        black_box(permits);
        took.as_secs_f64() * 1e9 / requests.len() as f64
    };
    all(&noting);
    new.take();
    let asks: [&dyn Fn(&Request<'_>) -> Verdict; 3] = [&plainly, &noting, &plainly];
    let mut took = [const { Vec::new() }; 3];
    for round in 0..ROUNDS {
        // Who goes first changes, so that what warms the others is shared.
        for turn in 0..asks.len() {
            let at = (turn + round) % asks.len();
            if let (Some(ask), Some(took)) = (asks.get(at), took.get_mut(at)) {
                took.push(all(ask));
            }
        }
    }
    let first_calls = (0..ROUNDS).map(|_| {
        sieve.calls().take(|_, _, _| {});
        all(&noting) - all(&plainly)
    });
    figures.push((named(what, "permit, first call"), "ns", median(first_calls)));

    let [plain, noted, again] = took;
    let more = |than: &[f64]| median(than.iter().zip(&plain).map(|(one, plain)| one - plain));
    figures.push((named(what, "permit, mean"), "ns", median(plain.iter().copied())));
    figures.push((named(what, "permit, noting"), "ns", more(&noted)));
    figures.push((named(what, "permit, noise"), "ns", more(&again)));
    figures.push((
        named(what, "permit, new again"),
        "%",
        100.0 * new.get() as f64 / (requests.len() * 2 * ROUNDS) as f64,
    ));
    Ok(())
}

fn median(all: impl Iterator<Item = f64>) -> f64 {
    let mut all: Vec<f64> = all.collect();
    all.sort_by(f64::total_cmp);
    all.get(all.len() / 2).copied().unwrap_or_default()
}
