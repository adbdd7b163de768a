//! Sample checks for the demo, so that charts, denials and usage reports have content.

use std::f64::consts::TAU;
use std::time::Duration;

use bailiwick_rpc::api::{CheckContext, CheckRequest};
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::services::CheckClient;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};
use tracing::debug;

use super::history::TRIAL_STORES;
use super::staff::{self, AUTHORISE, STORE_MANAGER};
use super::{ORG, files};
use crate::cli::dev::calls::Calls;
use crate::error::BoxError;

/// The interval between opportunities to send a check, which bounds the rate at 20 per second.
const INTERVAL: Duration = Duration::from_millis(50);
/// How long a check may take, including connecting.
const CHECK_TIMEOUT: Duration = Duration::from_millis(500);

const GOODWILL: &str = "module:Member Care/Requests Goodwill Points";

/// The customer number in the sample paths. Each check that is sent has a random one instead.
const CUSTOMER: &str = "1207";

/// A call that POS permits, and that the group on trial omits.
const OMITTED_CALL: (&str, &str) = ("PUT", "/v2/customers/1207/consents");

/// Calls that the policy permits: the subject, the action and the resource.
const APPLICATION_CALLS: [(&str, &str, &str); 6] = [
    ("application:web-shop", "GET", "/ccadmin/v1/promotions"),
    ("application:web-shop", "GET", "/ccadmin/v1/sites"),
    ("application:warehouse-feed", "POST", "/ccadmin/v1/exportProcess"),
    ("application:voucher-partner", "GET", "/ccadmin/v1/promotions"),
    ("application:workshop-app", "GET", "/v2/customers/1207"),
    ("application:workshop-app", "POST", "/v2/requests"),
];

/// Calls that the policy denies, as misconfigured devices and curious users would send them.
const DENIED_CALLS: [(&str, &str, &str); 12] = [
    ("till:air.man-t2/t1", "POST", "/v2/coupons/WINTER10/redeem"),
    ("till:air.lgw-n/t1", "GET", "/v2/points/1207"),
    ("till:north-2/t1", "POST", "/v2/leads"),
    ("till:north-12/t1", "POST", "/v2/customers"),
    ("till:north-13/t1", "POST", "/v2/transactions"),
    ("till:south-9/t1", "GET", "/v2/coupons/WINTER10"),
    ("till:scotland-2/t1", "POST", "/v1/till-sync"),
    ("till:west-4/t9", "GET", "/v2/products"),
    ("user:kit", "approve", GOODWILL),
    ("user:wren", "view", "module:Member Care/Customer Profile"),
    ("application:voucher-partner", "POST", "/ccadmin/v1/exportProcess"),
    ("application:workshop-app", "GET", "/v2/customers/1207/coupons"),
];

/// The checks to choose from, by kind.
pub(super) struct Samples {
    pub tills: Vec<CheckRequest>,
    pub users: Vec<CheckRequest>,
    pub applications: Vec<CheckRequest>,
    /// Permitted calls that the group on trial would deny.
    pub omitted: Vec<CheckRequest>,
    pub denied: Vec<CheckRequest>,
}

/// Sends checks to all nodes until it is cancelled. A failed check is not retried.
pub async fn send_traffic(calls: &Calls) -> Result<(), BoxError> {
    let samples = Samples::new()?;
    let mut random = StdRng::seed_from_u64(1);
    let mut clients: Vec<Option<CheckClient>> = vec![None; calls.nodes()];
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let start = Instant::now();
    // The checks that the rate calls for and that have not been sent yet.
    let mut due = 0.0;
    loop {
        ticks.tick().await;
        let seconds = start.elapsed().as_secs_f64();
        due += rate(seconds) * INTERVAL.as_secs_f64() * random.random_range(0.2..1.8);
        if due < 1.0 {
            continue;
        }
        due -= 1.0;
        let node = random.random_range(0..clients.len().max(1));
        let Some(client) = clients.get_mut(node) else { continue };
        let Some(request) = samples.choose(&mut random) else { continue };
        let sent = timeout(CHECK_TIMEOUT, send(calls, node, client.take(), request)).await;
        match sent {
            Ok(Ok(connected)) => *client = Some(connected),
            Ok(Err(error)) => debug!(node, %error, "a sample check failed"),
            Err(error) => debug!(node, %error, "a sample check timed out"),
        }
    }
}

/// Sends one check, and returns the connection for the next.
async fn send(
    calls: &Calls,
    node: usize,
    client: Option<CheckClient>,
    request: CheckRequest,
) -> Result<CheckClient, BoxError> {
    let client = match client {
        Some(client) => client,
        None => calls.checker(node).await?,
    };
    client.check(context_within(CHECK_TIMEOUT), request).await??;
    Ok(client)
}

/// The average number of checks per second: a slow and a fast wave, between 2 and 16.
fn rate(seconds: f64) -> f64 {
    9.0 + 4.5 * (seconds * TAU / 170.0).sin() + 2.5 * (seconds * TAU / 37.0).sin()
}

impl Samples {
    pub fn new() -> Result<Self, BoxError> {
        let mut tills = Vec::new();
        for (till, group) in files::tills()? {
            tills.extend(calls_of(&group).iter().map(|(method, path)| check(&till, method, path)));
        }
        let mut users = Vec::new();
        // Only store managers send checks, so that the report of unused grants has content too.
        for person in staff::generate()? {
            let action = match person.sets {
                [STORE_MANAGER, AUTHORISE] => "approve",
                [STORE_MANAGER] => "create",
                _ => continue,
            };
            let place = Some(person.place.to_string());
            users.push(CheckRequest {
                context: CheckContext { place, ..CheckContext::default() },
                ..check(&format!("user:{}", person.id), action, GOODWILL)
            });
        }
        let of_table =
            |(subject, action, resource): (&str, &str, &str)| check(subject, action, resource);
        let (method, path) = OMITTED_CALL;
        let omitted = TRIAL_STORES.map(|store| check(&format!("till:{store}/t1"), method, path));
        Ok(Self {
            tills,
            users,
            omitted: omitted.to_vec(),
            applications: APPLICATION_CALLS.map(of_table).to_vec(),
            denied: DENIED_CALLS.map(of_table).to_vec(),
        })
    }

    fn choose(&self, random: &mut StdRng) -> Option<CheckRequest> {
        let kind = match random.random_range(0..100) {
            0..8 => &self.denied,
            8..16 => &self.applications,
            16..30 => &self.users,
            30..35 => &self.omitted,
            _ => &self.tills,
        };
        let sample = kind.get(random.random_range(0..kind.len().max(1)))?;

        let customer = random.random_range(1_000..10_000_u32).to_string();
        let resource = sample.resource.replace(CUSTOMER, &customer);
        Some(CheckRequest { resource, ..sample.clone() })
    }
}

/// What the tills of an access group typically call.
fn calls_of(group: &str) -> &'static [(&'static str, &'static str)] {
    match group {
        "Kiosk" => &[("POST", "/v2/customers"), ("GET", "/v2/surveys/12"), ("POST", "/v2/otp")],
        "Stock take" => &[("POST", "/v2/products/88104/count"), ("GET", "/v2/tasks")],
        "Click and collect" => &[("POST", "/v2/otp/verify"), ("GET", "/v2/transactions/5531")],
        "Instore" => &[("POST", "/v2/transactions"), ("POST", "/v2/cards"), ("GET", "/v2/tasks")],
        _ => &[
            ("POST", "/v2/transactions"),
            ("GET", "/v2/products/88104"),
            ("GET", "/v2/customers/1207"),
            ("POST", "/v2/points/1207/earn"),
            ("POST", "/v2/coupons/WINTER10/redeem"),
        ],
    }
}

fn check(subject: &str, action: &str, resource: &str) -> CheckRequest {
    CheckRequest {
        org: Some(ORG.to_owned()),
        subject: subject.to_owned(),
        action: action.to_owned(),
        resource: resource.to_owned(),
        ..CheckRequest::default()
    }
}
