use bailiwick_policy::credential::Principal;
use bailiwick_policy::object::CredentialKind;
use tokio::runtime::Handle;

use super::account::WriteRate;
use super::*;

const QUOTAS: Quotas = Quotas {
    memory_mib: 32,
    queries: 2,
    writes_per_s: 100,
    requests_per_s: 1_000_000,
    checks_per_s: None,
};

fn admission(quotas: Quotas) -> Admission {
    Admission::new(quotas, BackgroundPool::new(Handle::current()))
}

fn viewer(org: &str, credential: &str) -> Viewer {
    let kind = CredentialKind::EnforcementPoint { org: org.parse().unwrap(), place: None };
    Viewer {
        credential: credential.parse().unwrap(),
        label: credential.into(),
        principal: (&kind).into(),
    }
}

fn operator() -> Viewer {
    Viewer { principal: Principal::Operator, ..viewer("acme", "operator") }
}

#[tokio::test]
async fn each_org_has_its_own_memory_and_a_credential_half_of_it() {
    let admission = admission(QUOTAS);
    let reserve = |viewer: Viewer| admission.reserve_memory(Tenant::from_viewer(&viewer), 8 << 20);
    let first = reserve(viewer("acme", "a")).expect("8 of 16 MiB");
    assert!(admission.alarm().is_none());
    assert_eq!(
        reserve(viewer("acme", "a")).expect_err("16 MiB plus overhead").limit,
        Limit::Memory
    );
    assert!(admission.alarm().is_some_and(|alarm| !alarm.contains("acme")));
    assert_eq!(admission.rejections().get_or_create(&[("limit", "memory")]).get(), 1);
    let _second = reserve(viewer("acme", "b")).expect("another credential");
    drop(first);
    let _third = reserve(viewer("acme", "a")).expect("released memory");
    let _fourth = reserve(viewer("acme", "c")).expect("24 of the org's 32 MiB");
    reserve(viewer("acme", "d")).expect_err("the org's memory is used up");
    let _other = reserve(viewer("beta", "e")).expect("another org");
    let _all: Vec<_> = (0..100).map(|_| reserve(operator()).expect("no quota")).collect();
}

#[tokio::test]
async fn a_credential_leaves_its_org_half_of_the_connections() {
    let admission = admission(QUOTAS);
    let connect =
        |org, id| admission.acquire_connection(Tenant::from_viewer(&viewer(org, id))).ok();
    let mut held: Vec<Permit> = std::iter::from_fn(|| connect("acme", "leaked")).collect();
    assert_eq!(held.len(), CONNECTIONS_MAX / 4);
    held.extend(std::iter::from_fn(|| connect("acme", "owner")));
    assert_eq!(held.len(), CONNECTIONS_MAX / 2);
    assert!(connect("acme", "third").is_none());
    assert!(connect("beta", "b").is_some());
    drop(held);
    assert!(connect("acme", "leaked").is_some());
}

#[tokio::test]
async fn a_user_with_many_credentials_leaves_connections_to_others() {
    let admission = admission(QUOTAS);
    let connect = |user: &str, credential: &str| {
        let kind =
            CredentialKind::User { org: "acme".parse().unwrap(), user: user.parse().unwrap() };
        let viewer = Viewer { principal: (&kind).into(), ..viewer("acme", credential) };
        admission.acquire_connection(Tenant::from_viewer(&viewer)).ok()
    };
    let fill = |credential| Vec::from_iter(std::iter::from_fn(|| connect("sam", credential)));
    let held = ["first", "second", "third"].map(fill);
    assert_eq!(held.each_ref().map(Vec::len), [CONNECTIONS_MAX / 4, CONNECTIONS_MAX / 8, 0]);
    assert!(connect("ann", "owner").is_some());
}

#[tokio::test]
async fn a_shared_connection_is_charged_to_the_credential_of_each_request() {
    let admission = admission(QUOTAS);
    let (full, first, second) = (viewer("acme", "full"), viewer("beta", "a"), viewer("gamma", "b"));
    let _held: Vec<Permit> =
        std::iter::from_fn(|| admission.acquire_connection(Tenant::from_viewer(&full)).ok())
            .collect();
    let listener = Arc::new(Semaphore::new(1));
    let slot = ConnectionSlot::new(listener.clone(), None);
    admission.admit_connection(Tenant::from_viewer(&first), &slot).unwrap();
    admission
        .admit_connection(Tenant::from_viewer(&full), &slot)
        .expect_err("its own quota applies");
    admission.admit_connection(Tenant::from_viewer(&second), &slot).unwrap();
    assert_eq!(slot.credential(), Some(second.credential.clone()));

    let another = ConnectionSlot::new(listener, None);
    admission
        .admit_connection(Tenant::from_viewer(&first), &another)
        .expect_err("the listener is full");
    drop(slot);
    admission.admit_connection(Tenant::from_viewer(&first), &another).unwrap();
}

/// Repeats a request until it is rejected. Returns how many were admitted, and the rejection.
fn exhaust<E>(mut request: impl FnMut() -> Result<(), E>) -> (usize, E) {
    let mut attempts = (0..1_000).map(|admitted| (admitted, request()));
    attempts.find_map(|(admitted, result)| Some((admitted, result.err()?))).expect("a rejection")
}

#[tokio::test]
async fn requests_are_rate_limited_per_credential_and_per_org() {
    let admission = admission(Quotas { requests_per_s: 10, ..QUOTAS });
    let request = |viewer: Viewer, bytes| {
        admission.admit_request(Tenant::from_viewer(&viewer), bytes).map(drop)
    };
    let (admitted, rejection) = exhaust(|| request(viewer("acme", "a"), 0));
    assert!(admitted >= 5, "{admitted}");
    assert_eq!((rejection.limit, rejection.retry_after_s()), (Limit::Rate, 1));
    request(viewer("acme", "b"), 0).expect("another credential has its own half");

    let mut number = 0;
    exhaust(|| {
        number += 1;
        request(viewer("acme", &format!("new-{number}")), 0)
    });
    request(viewer("beta", "c"), 8 << 20).expect("a request larger than the bucket is admitted");
    assert!((0..100).all(|_| request(operator(), 0).is_ok()));
}

#[tokio::test]
async fn checks_have_no_limit_and_no_account_by_default() {
    let (admission, gateway) = (admission(QUOTAS), viewer("acme", "a"));
    assert!(
        (0..1_000).all(|_| admission.admit_checks(Tenant::from_viewer(&gateway), 10_000).is_ok())
    );
    assert!(admission.accounts.is_empty());
}

#[tokio::test]
async fn a_batch_counts_its_checks() {
    let admission = admission(Quotas { checks_per_s: Some(20_000), ..QUOTAS });
    let gateway = viewer("acme", "a");
    let (admitted, error) =
        exhaust(|| admission.admit_checks(Tenant::from_viewer(&gateway), 10_000));
    assert!(admitted >= 1 && matches!(error, Error::Overloaded(_)), "{error:?}");
    let too_large = admission.admit_checks(Tenant::from_viewer(&gateway), 10_001);
    assert!(matches!(too_large, Err(Error::BadRequest(_))), "{too_large:?}");
}

#[tokio::test(start_paused = true)]
async fn concurrency_permits_are_awaited_until_the_deadline() {
    let admission = admission(QUOTAS);
    let (mine, other) = (viewer("acme", "a"), viewer("acme", "b"));
    let acquire = |viewer, wait| admission.acquire(Tenant::from_viewer(viewer), Work::Query, wait);
    let first = acquire(&mine, QUEUE_WAIT_MAX).await.unwrap();
    for (wait, waited) in [(200, 200), (60_000, 1_000)] {
        let start = Instant::now();
        assert!(acquire(&mine, Duration::from_millis(wait)).await.is_none());
        assert_eq!(start.elapsed().as_millis(), waited);
    }
    let _other = acquire(&other, QUEUE_WAIT_MAX).await.expect("another credential");
    let (next, ()) = tokio::join!(acquire(&mine, QUEUE_WAIT_MAX), async { drop(first) });
    assert!(next.is_some(), "{next:?}");
}

#[tokio::test(start_paused = true)]
async fn a_large_write_takes_all_permits_of_its_credential() {
    let admission = admission(QUOTAS);
    let (mine, other) = (viewer("acme", "a"), viewer("acme", "b"));
    let write = |viewer, bytes| {
        admission.acquire(Tenant::from_viewer(viewer), Work::Write(bytes), QUEUE_WAIT_MAX)
    };
    let small = futures::future::join_all((0..WRITES_MAX / 2).map(|_| write(&mine, 100))).await;
    assert!(small.iter().all(Option::is_some));
    assert!(write(&mine, 100).await.is_none(), "one too many");
    drop(small);
    let _large = write(&mine, 1 << 20).await.unwrap();
    assert!(write(&mine, 100).await.is_none(), "a small write beside the large one");
    let _other = write(&other, 1 << 20).await.expect("another credential");
}

#[tokio::test(start_paused = true)]
async fn writes_are_paced_after_a_burst_of_one_second() {
    let rate = WriteRate::new(Duration::from_millis(100));
    let now = Instant::now() + Duration::from_secs(5);
    let starts: Vec<Instant> =
        std::iter::from_fn(|| rate.schedule(now, 1).ok()).take(100).collect();
    assert_eq!(starts.len(), 21, "ten saved up, one now, ten that wait up to a second");
    assert_eq!(starts.iter().filter(|start| **start <= now).count(), 11);
    assert!(rate.schedule(now + Duration::from_millis(100), 50).is_ok(), "a large write");
    assert_eq!(rate.schedule(now + Duration::from_secs(3), 1), Err(Duration::from_millis(2_100)));
}

#[tokio::test(start_paused = true)]
async fn a_write_that_grows_in_the_log_delays_the_next_one() {
    let admission = admission(QUOTAS);
    let (mine, other) = (viewer("acme", "a"), viewer("beta", "b"));
    admission.pace_write(Tenant::from_viewer(&mine), 0).await.unwrap();
    admission.charge_write(Tenant::from_viewer(&mine), 200 * BYTES_PER_TOKEN);
    let rejection = admission.pace_write(Tenant::from_viewer(&mine), 0).await.unwrap_err();
    assert_eq!((rejection.limit, rejection.retry_after_s()), (Limit::Rate, 4));
    admission.pace_write(Tenant::from_viewer(&other), 0).await.expect("another org");
}

#[tokio::test(start_paused = true)]
async fn only_idle_accounts_are_evicted() {
    let admission = admission(QUOTAS);
    let (idle, busy, indebted) = (viewer("idle", "a"), viewer("busy", "b"), viewer("debt", "c"));
    drop(admission.reserve_memory(Tenant::from_viewer(&idle), 0));
    let _held = admission.reserve_memory(Tenant::from_viewer(&busy), 0).unwrap();
    admission.charge_write(Tenant::from_viewer(&indebted), 100_000 * BYTES_PER_TOKEN);
    tokio::time::timeout(3 * EVICTION_INTERVAL, admission.evict_idle_accounts()).await.unwrap_err();
    let mut orgs: Vec<String> =
        admission.accounts.iter().map(|account| account.key().0.to_string()).collect();
    orgs.sort();
    assert_eq!(orgs, ["busy", "busy", "debt", "debt"]);
}
