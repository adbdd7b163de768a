//! Measures the refund rule beside Cedar, with one, 20 and 200 local limits.
//!
//! Both get parsed requests, take turns, and must agree on every answer. Cedar is given the store's
//! local time and the creator's entity, which Bailiwick looks up within its time.

mod cedar;
mod chain;

use std::error::Error;
use std::hint::black_box;
use std::time::{Duration, Instant};

use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::decide::request::{Context, Subject, Verdict};
use bailiwick_policy::decide::target::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::platform::Platform;
use bailiwick_testkit::corpus::ORG;

use self::cedar::{Cedar, Form};
use crate::chance::Chance;

type Fallible<T> = Result<T, Box<dyn Error>>;

const USERS: usize = 100_000;
const STORES: usize = 200;
/// The numbers of zones. Each zone has its own limit.
const LIMITS: [usize; 3] = [1, 20, 200];
/// The requests of each case.
const REQUESTS: usize = 4_000;
/// One user in this many is not a cashier.
const STOCKER_EVERY: usize = 101;
/// Monday morning in London.
const TIME: &str = "2031-03-24T10:00:00Z";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Case {
    Permit,
    OverLimit,
    NotCashier,
}

/// A refund by a user at their own store, of a colleague's sale.
struct Refund {
    user: usize,
    amount: usize,
}

/// One engine with its prepared requests. It returns the number of permits.
type Contender<'a> = Box<dyn Fn() -> usize + 'a>;

/// Prints the median time of a decision for each number of limits and each case.
pub fn measure(catalogue: &Platform, rounds: usize) -> Fallible<()> {
    let now = parse_time(TIME)?;
    let mut worlds = Vec::new();
    for limits in LIMITS {
        worlds.push((limits, chain::build(catalogue, limits)?, Cedar::new(limits)?));
    }

    println!("case        limits  Bailiwick  Cedar, one policy  Cedar, one per limit  ratio");
    for case in [Case::Permit, Case::OverLimit, Case::NotCashier] {
        let refunds = draw(case);
        let texts = Vec::from_iter(refunds.iter().map(Refund::texts));

        let mut contenders = Vec::new();
        for (_, view, cedar) in &worlds {
            contenders.push(bailiwick(view, &texts, now)?);
            contenders.push(cedar.contender(Form::Single, &refunds)?);
            contenders.push(cedar.contender(Form::PerLimit, &refunds)?);
        }

        let permits = if case == Case::Permit { REQUESTS } else { 0 };
        let times = take_turns(&contenders, permits, rounds)?;
        for (limits, times) in LIMITS.into_iter().zip(times.chunks(3)) {
            let &[ours, single, several] = times else { continue };
            let ratio = ours.div_duration_f64(single.min(several));
            let [ours, single, several] = [ours, single, several].map(|it| it.as_nanos());

            let case = format!("{case:?}");
            println!(
                "{case:<11} {limits:>6} {ours:>7} ns {single:>15} ns {several:>18} ns {ratio:>6.2}"
            );
        }
    }
    Ok(())
}

/// The highest amount at a store.
fn limit_at(store: usize, limits: usize) -> usize {
    50 + store % limits
}

fn is_cashier(user: usize) -> bool {
    !user.is_multiple_of(STOCKER_EVERY)
}

fn draw(case: Case) -> Vec<Refund> {
    let mut chance = Chance::new(1);
    let amount = if case == Case::OverLimit { 900 } else { 20 };

    let users = std::iter::repeat_with(|| chance.below(USERS));
    let fitting = users.filter(|user| is_cashier(*user) != (case == Case::NotCashier));
    fitting.take(REQUESTS).map(|user| Refund { user, amount }).collect()
}

impl Refund {
    fn store(&self) -> usize {
        self.user % STORES
    }

    fn seller(&self) -> usize {
        (self.user + STORES) % USERS
    }

    /// The subject, the place and the resource.
    fn texts(&self) -> [String; 3] {
        let properties =
            format!("resource.amount={}&resource.created_by=u{}", self.amount, self.seller());

        [
            format!("u{}", self.user),
            format!("store:s{}", self.store()),
            format!("action:refund/issue?{properties}"),
        ]
    }
}

/// Decides as a node does.
fn bailiwick<'a>(
    view: &'a PolicyView,
    texts: &'a [[String; 3]],
    now: Tick,
) -> Fallible<Contender<'a>> {
    let mut requests = Vec::new();
    for [user, place, resource] in texts {
        let context = Context { place: Some(place), ..Context::default() };
        requests.push((Subject::User(user), context, Asked::parse("", resource)?));
    }

    let is_permitted = move |(user, context, asked): &&(Subject<'_>, Context<'_>, Asked<'_>)| {
        let target = asked.target(&view.state, ORG, *context, || Some(now));
        let selected = target.select(ORG, *user, |request| decide(&view.index, request));
        let decision = decide(&view.index, &selected.request);

        black_box(selected.reason(decision));
        decision.verdict() == Verdict::Permit
    };
    Ok(Box::new(move || black_box(&requests).iter().filter(is_permitted).count()))
}

/// Returns each contender's median time for one request. Fails unless each permits all or none of
/// the requests, as expected.
fn take_turns(
    contenders: &[Contender<'_>],
    permits: usize,
    rounds: usize,
) -> Fallible<Vec<Duration>> {
    let mut times = vec![Vec::new(); contenders.len()];
    for _ in 0..rounds {
        for (contender, times) in contenders.iter().zip(&mut times) {
            let start = Instant::now();
            let permitted = contender();
            times.push(start.elapsed() / u32::try_from(REQUESTS)?);

            if permitted != permits {
                return Err(format!("{permitted} requests were permitted, not {permits}").into());
            }
        }
    }

    let median = |mut times: Vec<Duration>| {
        times.sort();
        times.get(times.len() / 2).copied().unwrap_or_default()
    };
    Ok(times.into_iter().map(median).collect())
}
