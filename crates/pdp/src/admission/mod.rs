//! Admission control: limits what one organisation can take from a node, through any API.
//!
//! | Limit | Applies to | When exceeded |
//! |---|---|---|
//! | connections | authenticated connections | rejected |
//! | memory | requests in flight, and responses not yet sent | rejected |
//! | rate | all requests except checks, and checks if configured | rejected |
//! | concurrency | queries, requests to other nodes, writes | waits up to a second |
//! | write rate | writes, on the leader | waits up to a second |
//! | [`Turns`] | request threads, while several organisations are active | waits |
//!
//! Each credential has half of its organisation's quota, and each user three quarters, so neither
//! can starve the others. Platform operators have only a connection quota. By default, a check of
//! the latest view is subject only to turns.

mod account;
mod connection;
#[cfg(test)]
mod tests;
mod turns;

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::ids::{CredentialId, OrgCode, UserId};
use bailiwick_rpc::open_files;
use bailiwick_rpc::transport::MessageMemory;
use dashmap::DashMap;
use parking_lot::Mutex;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};
use tracing::warn;

pub use connection::ConnectionSlot;
pub use turns::{InTurns, Turns};

use crate::task::{BackgroundPool, ticker};
use crate::{Error, Pdp};
use account::{Account, Bucket};
use turns::Scheduler;

/// Maximum number of authenticated connections on the client listener, and on the HTTP listener.
/// One organisation can open half this number in total.
// limits.md: node
pub const CONNECTIONS_MAX: usize = 4_096;
/// Longest time that a request waits for a concurrency or change rate quota before it fails with
/// `overloaded`.
// limits.md: node
pub const QUEUE_WAIT_MAX: Duration = Duration::from_secs(1);

/// The memory charged for every request on top of its size, in KiB.
const REQUEST_OVERHEAD_KIB: u32 = 16;
/// A request counts once more against a rate for each multiple of this size.
const BYTES_PER_TOKEN: usize = 64 * 1024;
/// Maximum number of concurrent requests per organisation that involve other nodes.
// limits.md: node
const REMOTE_CALLS_MAX: usize = 32;
/// Maximum number of concurrent small changes per organisation. A large change counts as several.
/// Small revocations have a separate quota of the same size.
// limits.md: node
const WRITES_MAX: usize = 16;
/// A write takes one more of these permits for each multiple of this size.
const BYTES_PER_WRITE_PERMIT: usize = 1_024;
/// A revocation takes one more permit for each multiple of this size.
const BYTES_PER_REVOCATION_PERMIT: usize = 16 * 1_024;
/// How often a credential's rejections are logged, and how long the alarm stays raised.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// How often accounts that were not used since the previous pass are dropped.
const EVICTION_INTERVAL: Duration = Duration::from_secs(60);

/// What one organisation may use on a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Quotas {
    /// Memory for requests in flight, in MiB. Messages being received or sent have as much again.
    pub memory_mib: u32,
    /// Concurrent queries.
    pub queries: u32,
    /// Writes per second.
    pub writes_per_s: u32,
    /// Requests other than checks, per second.
    pub requests_per_s: u32,
    /// Checks per second, or `None` for no limit.
    pub checks_per_s: Option<u32>,
}

/// The credential and organisation that a request is charged to.
#[derive(Clone, Copy, Debug)]
pub struct Tenant<'a> {
    /// `None` for a platform operator.
    pub org: Option<&'a OrgCode>,
    /// The credential that made the request.
    pub credential: &'a CredentialId,
    /// Its user, whose credentials also share a quota.
    pub user: Option<&'a UserId>,
}

impl<'a> Tenant<'a> {
    /// The tenant of an authenticated caller.
    pub fn from_viewer(viewer: &'a Viewer) -> Self {
        Self { org: viewer.org(), credential: &viewer.credential, user: viewer.user() }
    }
}

/// Work whose concurrency is limited.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Work {
    /// A slow read, such as a preview or a report. It runs on the background pool.
    Query,
    /// A query that a revocation waits for. It does not queue behind other queries.
    UrgentQuery,
    /// A request that waits for other nodes or for an identity provider.
    Remote,
    /// A write of the given size in bytes.
    Write(usize),
    /// A write of the given size that takes access away. It does not queue behind other writes.
    Revocation(usize),
}

impl Work {
    fn permits(self) -> u32 {
        match self {
            Self::Query | Self::UrgentQuery | Self::Remote => 1,
            // A large revocation leaves its credential a permit for a small one.
            Self::Revocation(bytes) => {
                (1 + bytes / BYTES_PER_REVOCATION_PERMIT).min(WRITES_MAX / 2 - 1) as u32
            }
            // At most all the permits of one credential, so that any write can be admitted.
            Self::Write(bytes) => (1 + bytes / BYTES_PER_WRITE_PERMIT).min(WRITES_MAX / 2) as u32,
        }
    }
}

/// The kind of quota that a request exceeded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// Open connections.
    Connections,
    /// Memory of requests in flight.
    Memory,
    /// Concurrent work of one kind.
    Concurrency,
    /// Requests, checks or writes per second.
    Rate,
}

impl Limit {
    const ALL: [Self; 4] = [Self::Connections, Self::Memory, Self::Concurrency, Self::Rate];

    /// The name in messages, logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Connections => "connections",
            Self::Memory => "memory",
            Self::Concurrency => "concurrency",
            Self::Rate => "rate",
        }
    }
}

/// A request was rejected because it exceeded a quota.
#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "this credential or its organisation exceeded its quota on this node ({}): the request was \
     not processed; {}",
    .limit.as_str(),
    self.remedy()
)]
pub struct Overloaded {
    /// The quota that was exceeded.
    pub limit: Limit,
    /// When a retry can be expected to succeed.
    pub retry_after: Duration,
}

impl Overloaded {
    /// The value for a `Retry-After` header: whole seconds, at least one.
    pub fn retry_after_s(&self) -> u64 {
        u64::try_from(self.retry_after.as_millis().div_ceil(1_000)).unwrap_or(u64::MAX).max(1)
    }

    fn remedy(&self) -> String {
        match self.limit {
            Limit::Connections => "close some connections, or try another node".to_owned(),
            Limit::Memory | Limit::Concurrency | Limit::Rate => {
                format!("retry in {} s", self.retry_after_s())
            }
        }
    }
}

/// The resources that an admitted request or connection holds until it is dropped.
#[derive(Debug, Default)]
#[must_use = "the resources are released when the permit is dropped"]
pub struct Permit {
    held: Vec<OwnedSemaphorePermit>,
    /// Set for a query.
    pool: Option<BackgroundPool>,
}

impl Permit {
    /// Runs the admitted work and then releases the permit. A query runs on the background pool
    /// and is cancelled if the caller disconnects, but keeps its permit until it has stopped.
    pub async fn run<T: Send + 'static>(
        self,
        work: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> Result<T, Error> {
        let Self { held, pool } = self;
        let work = async move {
            let _held = held;
            work.await
        };
        match pool {
            Some(pool) => pool.run_query(work).await,
            None => work.await,
        }
    }

    /// Combines this permit with another one.
    pub fn and(mut self, other: Self) -> Self {
        self.held.extend(other.held);
        Self { held: self.held, pool: self.pool.or(other.pool) }
    }
}

/// Who has an account within an organisation.
#[derive(PartialEq, Eq, Hash)]
enum Holder {
    Org,
    User(UserId),
    Credential(CredentialId),
}

impl Holder {
    fn part(&self) -> account::Part {
        match self {
            Self::Credential(_) => account::Part::Credential,
            Self::User(_) => account::Part::User,
            Self::Org => account::Part::Org,
        }
    }
}

type AccountKey = (OrgCode, Holder);

/// Tracks the quotas of all organisations and credentials on one node.
pub struct Admission {
    quotas: ArcSwap<Quotas>,
    pool: BackgroundPool,
    accounts: DashMap<AccountKey, Arc<Account>>,
    scheduler: Scheduler,
    /// The platform's credentials have a quota per protocol, so that a monitor's HTTP connections
    /// cannot lock out the CLI.
    platform_rpc_connections: Arc<Semaphore>,
    platform_http_connections: Arc<Semaphore>,
    last_rejection: Mutex<Option<Instant>>,
    rejections: Family<[(&'static str, &'static str); 1], Counter>,
}

impl Admission {
    /// Applies `quotas` to every organisation. Queries and large messages run on `pool`.
    pub fn new(quotas: Quotas, pool: BackgroundPool) -> Self {
        let rejections = Family::<_, Counter>::default();
        for limit in Limit::ALL {
            // Prometheus needs the series at zero to see the first increase.
            drop(rejections.get_or_create(&[("limit", limit.as_str())]));
        }
        Self {
            quotas: ArcSwap::from_pointee(quotas),
            pool,
            accounts: DashMap::new(),
            scheduler: Scheduler::new(),
            platform_rpc_connections: Arc::new(Semaphore::new(connection_quota())),
            platform_http_connections: Arc::new(Semaphore::new(connection_quota())),
            last_rejection: Mutex::default(),
            rejections,
        }
    }

    /// Replaces the quotas. Requests in flight do not count against the new ones.
    pub fn set_quotas(&self, quotas: Quotas) {
        if *self.quotas.swap(Arc::new(quotas)) != quotas {
            self.accounts.alter_all(|(_, holder), old| Arc::new(old.renew(&quotas, holder.part())));
        }
    }

    /// The threads for slow work.
    pub fn pool(&self) -> &BackgroundPool {
        &self.pool
    }

    /// Admits one more RPC connection.
    pub fn acquire_connection(&self, tenant: Tenant<'_>) -> Result<Permit, Overloaded> {
        self.charge_connection(tenant, &self.platform_rpc_connections)
    }

    /// Charges a connection to the tenant's organisation, or else to the `platform` quota.
    fn charge_connection(
        &self,
        tenant: Tenant<'_>,
        platform: &Arc<Semaphore>,
    ) -> Result<Permit, Overloaded> {
        if tenant.org.is_some() {
            return self.try_acquire(tenant, Limit::Connections, 1, |account| &account.connections);
        }
        match platform.clone().try_acquire_owned() {
            Ok(permit) => Ok(Permit { held: vec![permit], pool: None }),
            Err(_) => Err(self.reject(tenant, Limit::Connections, QUEUE_WAIT_MAX)),
        }
    }

    /// Schedules a connection whose tenant never changes. Must be called on a request thread.
    pub fn turns(&self, tenant: Tenant<'_>) -> Turns {
        let turns = Turns::default();
        self.scheduler.assign(&turns, tenant.org);
        turns
    }

    /// Admits a request other than a plain check: charges the request rate and reserves memory.
    pub fn admit_request(&self, tenant: Tenant<'_>, bytes: usize) -> Result<Permit, Overloaded> {
        self.take_tokens(tenant, tokens(bytes), |account| Some(&account.requests))?;
        self.reserve_memory(tenant, bytes)
    }

    /// Charges `count` checks against the check rate, if one is configured.
    pub fn admit_checks(&self, tenant: Tenant<'_>, count: usize) -> Result<(), Error> {
        let (Some(org_rate), Some(_)) = (self.quotas.load().checks_per_s, tenant.org) else {
            return Ok(());
        };
        let rate = account::Part::Credential.of(org_rate);
        match u32::try_from(count) {
            Ok(count) if count <= rate => {
                Ok(self.take_tokens(tenant, count, |account| account.checks.as_ref())?)
            }
            // Such a batch would never be admitted, so the caller must not retry it.
            Ok(_) | Err(_) => Err(Error::BadRequest(format!(
                "a batch of {count} checks exceeds this credential's limit of {rate} per second: \
                 split the batch, or raise `quotas.checks_per_s` on the node"
            ))),
        }
    }

    /// Reserves memory for a request of the given size, without waiting.
    pub fn reserve_memory(&self, tenant: Tenant<'_>, bytes: usize) -> Result<Permit, Overloaded> {
        let kib =
            u32::try_from(bytes / 1_024).unwrap_or(u32::MAX).saturating_add(REQUEST_OVERHEAD_KIB);
        self.try_acquire(tenant, Limit::Memory, kib, |account| &account.memory_kib)
    }

    /// Waits for a concurrency permit, for at most `wait` and never longer than [`QUEUE_WAIT_MAX`].
    /// A timeout is not counted as a rejection here, because an outage causes timeouts too.
    pub(crate) async fn acquire(
        &self,
        tenant: Tenant<'_>,
        work: Work,
        wait: Duration,
    ) -> Option<Permit> {
        let deadline = Instant::now() + wait.min(QUEUE_WAIT_MAX);
        let mut held = Vec::new();
        for account in self.accounts(tenant) {
            let acquiring = account.concurrency(work).clone().acquire_many_owned(work.permits());
            held.push(timeout_at(deadline, acquiring).await.ok()?.ok()?);
        }
        let is_query = matches!(work, Work::Query | Work::UrgentQuery);
        Some(Permit { held, pool: is_query.then(|| self.pool.clone()) })
    }

    /// Waits until the write rate lets a write of the given size into the log.
    pub async fn pace_write(&self, tenant: Tenant<'_>, bytes: usize) -> Result<(), Overloaded> {
        for account in self.accounts(tenant) {
            match account.write_rate.schedule(Instant::now(), tokens(bytes)) {
                Ok(start) => tokio::time::sleep_until(start).await,
                Err(retry_after) => return Err(self.reject(tenant, Limit::Rate, retry_after)),
            }
        }
        Ok(())
    }

    /// Charges the write rate for bytes that a write added to the log and the audit log beyond its
    /// own size. A short command can change thousands of objects, which is known only afterwards.
    pub fn charge_write(&self, tenant: Tenant<'_>, bytes: usize) {
        for account in self.accounts(tenant) {
            account.write_rate.charge(tokens(bytes) - 1);
        }
    }

    /// The alarm raised by recent rejections. It names nobody, since all organisations see it.
    pub fn alarm(&self) -> Option<String> {
        let is_recent = self.last_rejection.lock().is_some_and(|at| at.elapsed() < REPORT_INTERVAL);
        is_recent.then(|| {
            "an organisation exceeded its quota and requests were rejected: see the node's log \
             for the credential, and `[quotas]` in the node's configuration for the limits"
                .to_owned()
        })
    }

    /// The number of rejected requests, by limit.
    pub(crate) fn rejections(&self) -> Family<[(&'static str, &'static str); 1], Counter> {
        self.rejections.clone()
    }

    /// Periodically drops the accounts of credentials that are no longer in use. Never returns.
    pub async fn evict_idle_accounts(&self) {
        let mut ticks = ticker(EVICTION_INTERVAL);
        loop {
            ticks.tick().await;
            self.accounts
                .retain(|_, account| Arc::strong_count(account) > 1 || account.is_active());
            self.scheduler.evict_unused();
        }
    }

    /// The accounts of the credential, its user and the organisation. In this order, a caller that
    /// exceeds its own quota takes nothing from the others. An operator has no accounts.
    fn accounts(&self, tenant: Tenant<'_>) -> impl Iterator<Item = Arc<Account>> + use<> {
        let accounts = tenant.org.map(|org| {
            let credential = Holder::Credential(tenant.credential.clone());
            [Some(credential), tenant.user.cloned().map(Holder::User), Some(Holder::Org)]
                .map(|holder| Some(self.account((org.clone(), holder?))))
        });
        accounts.into_iter().flatten().flatten()
    }

    fn account(&self, key: AccountKey) -> Arc<Account> {
        let existing = self.accounts.get(&key).map(|account| account.clone());
        let account = existing.unwrap_or_else(|| {
            let part = key.1.part();
            let create = || Arc::new(Account::new(&self.quotas.load(), part));
            self.accounts.entry(key).or_insert_with(create).clone()
        });
        account.mark_used();
        account
    }

    fn try_acquire(
        &self,
        tenant: Tenant<'_>,
        limit: Limit,
        permits: u32,
        semaphore: fn(&Account) -> &Arc<Semaphore>,
    ) -> Result<Permit, Overloaded> {
        let held = self
            .accounts(tenant)
            .map(|account| semaphore(&account).clone().try_acquire_many_owned(permits))
            .collect::<Result<_, _>>()
            .map_err(|_| self.reject(tenant, limit, QUEUE_WAIT_MAX))?;
        Ok(Permit { held, pool: None })
    }

    fn take_tokens(
        &self,
        tenant: Tenant<'_>,
        count: u32,
        bucket: fn(&Account) -> Option<&Bucket>,
    ) -> Result<(), Overloaded> {
        let count = NonZeroU32::new(count).unwrap_or(NonZeroU32::MIN);
        for account in self.accounts(tenant) {
            if let Some(Err(retry_after)) = bucket(&account).map(|bucket| bucket.take(count)) {
                return Err(self.reject(tenant, Limit::Rate, retry_after));
            }
        }
        Ok(())
    }

    /// Counts a rejection, raises the alarm, and logs the credential at most once per interval.
    fn reject(&self, tenant: Tenant<'_>, limit: Limit, retry_after: Duration) -> Overloaded {
        self.rejections.get_or_create(&[("limit", limit.as_str())]).inc();
        *self.last_rejection.lock() = Some(Instant::now());
        if let (Some(org), Some(account)) = (tenant.org, self.accounts(tenant).next())
            && account.should_log_rejection()
        {
            warn!(%org, credential = %tenant.credential, limit = limit.as_str(), "quota exceeded");
        }
        Overloaded { limit, retry_after }
    }
}

impl Pdp {
    /// Waits for a concurrency permit. While there is no quorum, earlier requests cannot finish
    /// and the tenant is not at fault, so a timeout is then reported as unavailability.
    pub async fn acquire(
        &self,
        tenant: Tenant<'_>,
        work: Work,
        wait: Duration,
    ) -> Result<Permit, Error> {
        match self.admission().acquire(tenant, work, wait).await {
            Some(permit) => Ok(permit),
            None if self.reader().is_fresh_within(QUEUE_WAIT_MAX) => {
                Err(self.admission().reject(tenant, Limit::Concurrency, QUEUE_WAIT_MAX).into())
            }
            None => Err(Error::Unavailable(
                "earlier requests are waiting for a quorum: retry, with the same request ID if \
                 this is a change"
                    .to_owned(),
            )),
        }
    }

    /// The memory that the messages on a caller's RPC connections share.
    pub fn message_memory(&self, viewer: &Viewer) -> MessageMemory {
        let accounts = self.admission().accounts(Tenant::from_viewer(viewer));
        let (pdp, viewer) = (self.clone(), viewer.clone());
        MessageMemory {
            budgets: accounts.map(|account| account.messages_kib.clone()).collect(),
            decoder: self.admission().pool.runtime().clone(),
            on_exceeded: Arc::new(move || {
                pdp.admission().reject(Tenant::from_viewer(&viewer), Limit::Memory, QUEUE_WAIT_MAX);
            }),
        }
    }
}

/// The connections that one organisation may open: half of a listener's.
fn connection_quota() -> usize {
    open_files::scaled(CONNECTIONS_MAX / 2)
}

/// How many times a request of this size counts against a rate.
fn tokens(bytes: usize) -> u32 {
    u32::try_from(1 + bytes / BYTES_PER_TOKEN).unwrap_or(u32::MAX)
}
