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
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::{Context, Subject, Verdict};
use bailiwick_policy::decide::selection::Asked;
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
/// A Monday in winter, when London's time is UTC.
const DAY: &str = "2031-03-24";
/// The refunds whose variations are compared before the measurement.
const COMPARED: usize = 500;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Case {
    Permit,
    OverLimit,
    NotCashier,
    OtherStore,
}

/// A refund that a user asks to issue.
#[derive(Clone, Copy, Debug)]
struct Refund {
    user: usize,
    store: usize,
    seller: usize,
    amount: usize,
    /// The hour of the day, on a Monday in London.
    hour: usize,
}

/// A refund as Bailiwick is asked about it.
struct Texts {
    user: String,
    place: String,
    resource: String,
    now: Tick,
}

/// One engine with its prepared requests. It returns the number of permits.
type Contender<'a> = Box<dyn Fn() -> usize + 'a>;

/// Prints the median time of a decision for each number of limits and each case.
pub fn measure(catalogue: &Platform, rounds: usize) -> Fallible<()> {
    let mut worlds = Vec::new();
    for limits in LIMITS {
        let view = chain::build(catalogue, limits)?;
        let cedar = Cedar::new(limits)?;

        compare(&view, &cedar, limits)?;
        worlds.push((view, cedar));
    }

    println!("case        limits  Bailiwick  Cedar, one policy  Cedar, one per limit  ratio");
    for case in [Case::Permit, Case::OverLimit, Case::NotCashier, Case::OtherStore] {
        let refunds = draw(case);
        let texts = refunds.iter().map(Refund::texts).collect::<Fallible<Vec<_>>>()?;

        let mut contenders = Vec::new();
        for (view, cedar) in &worlds {
            contenders.push(bailiwick(view, &texts)?);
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

/// Fails unless all three engines give the expected answer on each side of every condition.
fn compare(view: &PolicyView, cedar: &Cedar, limits: usize) -> Fallible<()> {
    for refund in draw(Case::Permit).into_iter().take(COMPARED) {
        let limit = limit_at(refund.store, limits);
        let variations = [
            (Refund { amount: limit, ..refund }, 1),
            (Refund { amount: limit + 1, ..refund }, 0),
            (Refund { seller: refund.user, ..refund }, 0),
            (Refund { store: (refund.store + 1) % STORES, ..refund }, 0),
            (Refund { hour: 19, ..refund }, 1),
            (Refund { hour: 20, ..refund }, 0),
        ];

        for (refund, expected) in variations {
            let texts = [refund.texts()?];
            let permits = [
                bailiwick(view, &texts)?(),
                cedar.contender(Form::Single, &[refund])?(),
                cedar.contender(Form::PerLimit, &[refund])?(),
            ];
            if permits != [expected; 3] {
                return Err(format!("{refund:?} has {permits:?} permits, not {expected}").into());
            }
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
    let refund = |user| Refund {
        user,
        store: (user + usize::from(case == Case::OtherStore)) % STORES,
        seller: (user + STORES) % USERS,
        amount: if case == Case::OverLimit { 900 } else { 20 },
        hour: 10,
    };

    let mut chance = Chance::new(1);
    let users = std::iter::repeat_with(|| chance.below(USERS));
    let fitting = users.filter(|user| is_cashier(*user) != (case == Case::NotCashier));
    fitting.take(REQUESTS).map(refund).collect()
}

impl Refund {
    fn texts(&self) -> Fallible<Texts> {
        let Self { user, store, seller, amount, hour } = self;

        Ok(Texts {
            user: format!("u{user}"),
            place: format!("store:s{store}"),
            resource: format!(
                "action:refund/issue?resource.amount={amount}&resource.created_by=u{seller}"
            ),
            now: parse_time(&format!("{DAY}T{hour:02}:00:00Z"))?,
        })
    }
}

/// Finds the verdict and the reason as a node does, without the text that details a denial.
fn bailiwick<'a>(view: &'a PolicyView, texts: &'a [Texts]) -> Fallible<Contender<'a>> {
    let mut requests = Vec::new();
    for texts in texts {
        requests.push((texts, Asked::parse("", &texts.resource)?));
    }

    let is_permitted = move |(texts, asked): &&(&Texts, Asked<'_>)| {
        let context = Context { place: Some(&texts.place), ..Context::default() };
        let target = asked.target(&view.state, ORG, context, || Some(texts.now));

        let user = Subject::User(&texts.user);
        let selected = target.check(&view.index, ORG, user);
        let decision = selected.decide(&view.index);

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
