//! Measures what conditions add to a check, on the policy of `tests/data/refund-table.yaml`.
//! The requests take turns, and each figure is the median of the rounds.
//!
//! `scripts/bench conditions`

use std::error::Error;
use std::hint::black_box;
use std::time::Instant;

use bailiwick_admin::policy_file::Standalone;
use bailiwick_policy::action_resource::parse_time;
use bailiwick_policy::decide::request::{Ask, Context, Request, Subject, Verdict};
use bailiwick_policy::decide::target::Asked;
use bailiwick_policy::decide::{PolicyView, decide};

const CHECKS: u32 = 500_000;
const ROUNDS: usize = 7;

/// A name, a user and a resource.
const REQUESTS: [[&str; 3]; 3] = [
    ["a scope, as a node decides it", "cashier", "scope:payback.small"],
    [
        "amount, creator and hours",
        "cashier",
        "action:payback/issue?resource.amount=50&resource.soldBy=manager",
    ],
    [
        "amount, MFA and network",
        "manager",
        "action:payback/issue?resource.amount=80&context.mfa=true&context.ip=192.0.2.7",
    ],
];

fn main() -> Result<(), Box<dyn Error + Send + Sync>> {
    let now = parse_time("2027-03-22T10:00:00Z")?;
    let Standalone { state, org, .. } =
        Standalone::new(include_bytes!("../../../tests/data/refund-table.yaml"), None, now)?;
    let (PolicyView { state, index, .. }, org) = (PolicyView::new(state), org.as_str());
    let context = Context { place: Some("store:dover"), ..Context::default() };
    let plain = Request {
        org,
        subject: Subject::User("cashier"),
        ask: Ask::Scope { scope: "payback.small" },
        context,
    };
    let (mut baseline, mut results) = (Vec::new(), REQUESTS.map(|_| Vec::new()));
    for _ in 0..ROUNDS {
        baseline.push(measure(|| decide(&index, black_box(&plain)).verdict()));
        for ([_, user, resource], times) in REQUESTS.into_iter().zip(&mut results) {
            let asked = Asked::parse("", resource)?;
            times.push(measure(|| {
                let target = black_box(&asked).target(&state, org, context, || Some(now));
                let selected = target.select(org, Subject::User(user), |it| decide(&index, it));
                decide(&index, &selected.request).verdict()
            }));
        }
    }
    let named = REQUESTS.into_iter().map(|[name, ..]| name).zip(results);
    for (name, mut times) in [("a scope, in the index alone", baseline)].into_iter().chain(named) {
        println!("{name:<32} {:>5} ns", times.select_nth_unstable(ROUNDS / 2).1);
    }
    Ok(())
}

/// The nanoseconds of one check, which must be a permit.
fn measure(check: impl Fn() -> Verdict) -> u128 {
    let start = Instant::now();
    (0..CHECKS).for_each(|_| assert_eq!(check(), Verdict::Permit));
    (start.elapsed() / CHECKS).as_nanos()
}
