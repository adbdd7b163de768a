//! When grants were last used. A check that permits passes a sieve; what is new waits in a queue, and is judged again off
//! the hot path, each minute and whenever somebody asks, by the state that permitted it. Marks are this node's own: a question
//! asks all nodes.

mod counts;
mod queue;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bailiwick_policy::decide::decide_noting;
use bailiwick_policy::decision::{Decision, Request};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, Tick};
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::Change;
use bailiwick_policy::state::State;
use bailiwick_policy::usage::{self, RecentUses, Used};
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::*;
use bailiwick_storage::{AuditPage, AuditSubject, Order, UsageRead, UsageStore, View};
use futures::future::{join, join_all};
use serde::{Deserialize, Serialize};
use tokio::task::JoinError;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use self::counts::Counts;
use self::queue::{Noted, Owned, Queue};
use super::audit::BATCH_ROWS;
use super::write::now;
use super::{App, NoView};
use crate::raft::peers::Purpose;
use crate::raft::wire;

/// The name of the question between nodes.
pub const TOPIC: &str = "usage";

/// How often what is new is looked at, and the sieve forgets: what a mark is exact to.
const ROUND: Duration = Duration::from_secs(60);
/// How long one look at the queue may take before others get their turn at the marks.
const LOOK_MAX: Duration = Duration::from_millis(300);
/// How long a node that ends may look at what is left.
const LAST_LOOK_MAX: Duration = Duration::from_secs(5);
/// How long the other nodes have to say their marks: a look, and the way.
const ASK_WAIT: Duration = Duration::from_secs(2);
/// Grants that one page of unused ones looks through: what the question to the others bears.
const SCAN_MAX: usize = 4_096;
/// Requests between two looks at the clock.
const CLOCK_EVERY: usize = 64;
/// Milliseconds of a minute, and of a day.
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

/// What one node knows of grants being used.
pub struct Usage {
    sieve: RecentUses,
    queue: Mutex<Queue>,
    /// Uses that found no room in the queue, and aren't in the window yet.
    missed: AtomicU64,
    counts: Mutex<Counts>,
}

/// Which marks, of another node.
#[derive(Serialize, Deserialize, Default)]
#[serde(default)]
pub struct MarksAsked {
    org: String,
    grants: Vec<String>,
}

/// The marks: the place of a grant among those asked about, its first use and its last.
#[derive(Serialize, Deserialize, Default)]
#[serde(default)]
pub struct MarksTold {
    window: UsageWindow,
    marks: Vec<(u64, Tick, Tick)>,
}

fn locked<T>(of: &Mutex<T>) -> MutexGuard<'_, T> {
    // Both are right after every statement; whoever panicked elsewhere hasn't spoilt them.
    of.lock().unwrap_or_else(PoisonError::into_inner)
}

fn minute_of(at: Tick) -> u32 {
    u32::try_from(at.0 / MINUTE_MS).unwrap_or(u32::MAX)
}

impl Usage {
    /// Makes it of what the node's database held.
    pub fn new((store, read): (UsageStore, UsageRead)) -> Self {
        Self {
            sieve: RecentUses::new(rand::random()),
            queue: Mutex::default(),
            missed: AtomicU64::new(0),
            counts: Mutex::new(Counts::new(store, read)),
        }
    }

    /// Decides, and notes what a permit rests on if that is new.
    #[inline]
    pub fn decide(&self, view: &View, request: &Request<'_>) -> Decision {
        let (decision, is_new) = decide_noting(&view.index, request, &self.sieve);
        if is_new {
            self.keep(|| Noted::Request(view.revision, Box::new(Owned::of(request))));
        }
        decision
    }

    /// Notes a credential that let somebody in at a revision. Those of the platform are no org's.
    pub fn note_credential(&self, at: Revision, viewer: &Viewer) {
        if let Some(org) = viewer.org()
            && self.sieve.is_new_name(viewer.credential.as_str())
        {
            self.keep(|| Noted::Credential(at, org.clone(), viewer.credential.clone()));
        }
    }

    #[cold]
    fn keep(&self, noted: impl FnOnce() -> Noted) {
        let noted = noted();
        if !locked(&self.queue).add(minute_of(now()), noted) {
            self.missed.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Looks at what is new, as far as there is time, and writes what came of it. Returns how much is left.
    fn look(&self, state_at: impl Fn(Revision) -> State, patience: Duration) -> usize {
        let until = Instant::now() + patience;
        let mut counts = locked(&self.counts);
        counts.miss(self.missed.swap(0, Ordering::Relaxed));
        let mut waiting = locked(&self.queue).take().into_iter();
        let mut looked = 0usize;
        for (minute, noted) in waiting.by_ref() {
            match &noted {
                Noted::Request(at, owned) => {
                    if let Some(request) = owned.request() {
                        usage::of(&state_at(*at), &request)
                            .iter()
                            .for_each(|grant| counts.mark(request.org, &grant.key(), minute));
                    }
                }
                Noted::Credential(at, org, id) => {
                    usage::of_credential(&state_at(*at), id)
                        .iter()
                        .for_each(|grant| counts.mark(org.as_str(), &grant.key(), minute));
                }
            }
            looked += 1;
            if looked.is_multiple_of(CLOCK_EVERY) && Instant::now() >= until {
                break;
            }
        }
        // What is left goes back, with the minute that it is of. What has come meanwhile is for the next look.
        // A few at a time, since checks wait for the queue.
        let (mut left, mut missed) = (0, 0);
        while waiting.len() > 0 {
            let mut queue = locked(&self.queue);
            for (minute, noted) in waiting.by_ref().take(CLOCK_EVERY) {
                if queue.add(minute, noted) { left += 1 } else { missed += 1 }
            }
        }
        counts.miss(missed);
        counts.write();
        left
    }

    /// The marks of some grants, and what they are to be measured by.
    fn told(&self, node: u64, asked: &MarksAsked, pending: usize) -> MarksTold {
        let counts = locked(&self.counts);
        let window = counts.window();
        let tick = |minute: u32| Tick(u64::from(minute) * MINUTE_MS);
        let marks = asked.grants.iter().zip(0u64..).filter_map(|(grant, place)| {
            let mark = counts.of(&asked.org, grant)?;
            Some((place, tick(mark.first), tick(mark.last)))
        });
        let missed = window.missed.saturating_add(self.missed.load(Ordering::Relaxed));
        MarksTold {
            marks: marks.collect(),
            window: UsageWindow { node, since: window.since, missed, pending: pending as u64 },
        }
    }
}

/// A grant with the marks of all nodes.
fn row(grant: &Used, mark: Option<(Tick, Tick)>) -> UsageRow {
    UsageRow {
        kind: grant.kind().to_owned(),
        grant: grant.to_string(),
        first: mark.map(|(first, _)| first),
        last: mark.map(|(_, last)| last),
        is_new: false,
    }
}

/// One page of what the nodes told about some grants: those that are wanted, as many as fit; and the grant that the next
/// page comes after. `is_new` is asked about grants that were never used.
fn page(
    grants: &[Used],
    more: bool,
    told: &[MarksTold],
    unused_before: Option<Tick>,
    is_new: impl Fn(&Used) -> bool,
    max: usize,
) -> (Vec<UsageRow>, Option<String>) {
    let mut marks: Vec<Option<(Tick, Tick)>> = vec![None; grants.len()];
    for (place, first, last) in told.iter().flat_map(|told| &told.marks) {
        if let Some(mark) = usize::try_from(*place).ok().and_then(|place| marks.get_mut(place)) {
            *mark = Some(mark.map_or((*first, *last), |(a, b)| (a.min(*first), b.max(*last))));
        }
    }
    let mut rows = Vec::new();
    let mut last = None;
    for (grant, mark) in grants.iter().zip(marks) {
        if rows.len() >= max {
            return (rows, last.map(Used::key));
        }
        last = Some(grant);
        if unused_before.is_none_or(|before| mark.is_none_or(|(_, last)| last < before)) {
            rows.push(UsageRow { is_new: mark.is_none() && is_new(grant), ..row(grant, mark) });
        }
    }
    (rows, last.filter(|_| more).map(Used::key))
}

/// When the last node was removed, by the latest entries about the cluster: what only that node had counted is gone. Zero if none
/// was.
fn last_removal(entries: impl IntoIterator<Item = (Tick, Vec<Change>)>) -> Tick {
    let retired = |side: &Option<Object>| {
        if let Some(Object::Cluster(cluster)) = side { cluster.retired_nodes.len() } else { 0 }
    };
    let removes = |(_, changes): &(Tick, Vec<Change>)| {
        changes.iter().any(|change| retired(&change.after) > retired(&change.before))
    };
    entries.into_iter().find(removes).map(|(at, _)| at).unwrap_or_default()
}

fn ended(error: JoinError) -> ApiError {
    ApiError::new(ApiError::UNAVAILABLE, format!("looking through the grants ended early: {error}"))
}

impl App {
    /// Looks at what is new, off the threads that answer. Returns how much is left.
    async fn look_at_use(&self, patience: Duration) -> usize {
        let app = self.clone();
        // All nodes' questions wait for the lock on the counts.
        let looked = self.admission.threads.questions.spawn_blocking(move || {
            // The present state may no longer permit it. It judges only if too much has changed for the earlier one to be kept.
            let state_at =
                |revision| app.views.at(revision).unwrap_or_else(|| app.views.load()).state.clone();
            app.usage.look(state_at, patience)
        });
        looked.await.unwrap_or(0)
    }

    /// Forgets the marks of grants that are gone, where there are many.
    async fn prune_use(&self) {
        let app = self.clone();
        let prune = move || {
            let mut counts = locked(&app.usage.counts);
            if counts.prune_due() {
                // Under the lock, so that nothing in there was judged by a later state.
                let view = app.views.load();
                let granted = |code: &str| {
                    Some(
                        usage::listed(
                            &view.state,
                            view.state.orgs.get(code)?,
                            None,
                            None,
                            usize::MAX,
                        )
                        .grants,
                    )
                };
                counts.prune(|code| {
                    granted(code).unwrap_or_default().iter().map(Used::key).collect()
                });
                counts.write();
            }
        };
        if let Err(error) = tokio::task::spawn_blocking(prune).await {
            warn!(%error, "looking for grants that are gone ended early");
        }
    }

    /// What this node knows, for another that has judged who asks.
    pub async fn own_usage(&self, asked: MarksAsked) -> Result<MarksTold, JoinError> {
        let pending = self.look_at_use(LOOK_MAX).await;
        let app = self.clone();
        // It takes the lock on the counts, too.
        self.admission
            .threads
            .questions
            .spawn_blocking(move || app.usage.told(app.config.node, &asked, pending))
            .await
    }

    /// A page of an org's grants with the marks of every node that answers in time; those that don't are named.
    pub async fn usage(
        &self,
        viewer: &Viewer,
        request: UsageRequest,
    ) -> Result<UsageReply, ApiError> {
        if let Some(why) = request.of.as_deref().and_then(usage::unknown_kind) {
            return Err(ApiError::new(ApiError::BAD_REQUEST, why));
        }
        let org = self.whole_org(viewer, request.org)?;
        let view = self.choose(&At::Local).await.map_err(NoView::into_api)?.view;
        let max = if request.max == 0 { USAGE_PAGE_MAX } else { request.max.min(USAGE_PAGE_MAX) };
        let scan = if request.unused_days.is_some() { SCAN_MAX } else { max };
        let revision = view.revision;
        let (about, of, cursor, read) = (org.clone(), request.of, request.cursor, view.clone());
        let listing = tokio::task::spawn_blocking(move || {
            let state = read.state.orgs.get(&about)?;
            Some(usage::listed(&read.state, state, of.as_deref(), cursor.as_deref(), scan))
        });
        let gone =
            || ApiError::new(ApiError::NOT_FOUND, format!("org_unknown: there is no org `{org}`"));
        let listed = listing.await.map_err(ended)?.ok_or_else(gone)?;
        let (audit, latest) =
            (self.audit.clone(), AuditPage { from: revision, order: Order::Down, max: BATCH_ROWS });
        let rows = self
            .read_audit(move || audit.of(&AuditSubject::Object(ObjectId::Cluster), latest))
            .await?;
        let removed = last_removal(rows.into_iter().map(|row| (row.at, row.changes)));
        let (told, silent) = self.marks(&org, &listed.grants).await?;
        let unused_before = request
            .unused_days
            .map(|days| Tick(self.time().0.saturating_sub(u64::from(days).saturating_mul(DAY_MS))));
        let is_new = |grant: &Used| {
            unused_before.is_some_and(|before| {
                grant.created_at(&view.state, &org).is_some_and(|at| at >= before)
            })
        };
        let (rows, next) = page(&listed.grants, listed.more, &told, unused_before, is_new, max);
        let mut windows: Vec<UsageWindow> = told.into_iter().map(|told| told.window).collect();
        windows.sort_by_key(|window| window.node);
        let since = windows.iter().map(|window| window.since).fold(removed, Tick::max);
        Ok(UsageReply { rows, next, windows, silent, since, revision })
    }

    /// The marks of some grants, of every node; and the nodes that were silent.
    async fn marks(
        &self,
        org: &OrgCode,
        grants: &[Used],
    ) -> Result<(Vec<MarksTold>, Vec<u64>), ApiError> {
        let asked =
            MarksAsked { org: org.to_string(), grants: grants.iter().map(Used::key).collect() };
        let bytes = wire::encode(&asked)
            .map_err(|e| ApiError::new(ApiError::BAD_REQUEST, e.to_string()))?;
        let metrics = self.consensus.metrics();
        let members = metrics.membership_config.membership();
        let others = members.nodes().filter(|(id, _)| **id != self.config.node).map(|(id, node)| {
            let (id, bytes) = (*id, bytes.clone());
            async move {
                let ask = || {
                    let bytes = bytes.clone();
                    self.consensus
                        .peers
                        .call((id, &node.peer), Purpose::Ask, ASK_WAIT, |client, ctx| async move { client.ask(ctx, TOPIC.to_owned(), bytes).await })
                };
                let answered = async || ask().await.ok().and_then(Result::ok).and_then(|bytes| wire::decode::<MarksTold>(&bytes).ok());
                // Twice, if there is time: the first to ask a node that came back finds the connection to its former life.
                let twice = async {
                    match answered().await {
                        Some(marks) => Some(marks),
                        None => answered().await,
                    }
                };
                let answer = timeout(ASK_WAIT, twice).await.ok().flatten();
                answer.ok_or(id)
            }
        });
        let (answers, own) = join(join_all(others), self.own_usage(asked)).await;
        let (mut told, mut silent) = (vec![own.map_err(ended)?], Vec::new());
        for answer in answers {
            match answer {
                Ok(marks) => told.push(marks),
                Err(id) => silent.push(id),
            }
        }
        silent.sort_unstable();
        Ok((told, silent))
    }

    /// Looks at what is left before the node ends.
    pub async fn end_use(&self) {
        let until = Instant::now() + LAST_LOOK_MAX;
        while self.look_at_use(LOOK_MAX).await > 0 && Instant::now() < until {}
    }
}

/// Looks at what is new, minute by minute, until stopped.
pub async fn rounds(app: App, stop: CancellationToken) {
    let mut ticks = interval(ROUND);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        // First, so that what is used on is new once in every minute.
        app.usage.sieve.forget();
        app.views.load().index.forget_use();
        while app.look_at_use(LOOK_MAX).await > 0 && !stop.is_cancelled() {}
        app.prune_use().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_policy::decision::{Ask, Context, Subject};
    use bailiwick_policy::object::{Cluster, CredentialKind, Meta, Org, Scope, User, UserType};
    use std::sync::Arc;

    fn usage() -> Usage {
        Usage::new(UsageStore::memory(Tick(MINUTE_MS)))
    }

    fn point(id: &str) -> Viewer {
        Viewer {
            credential: id.parse().unwrap(),
            label: "".into(),
            kind: CredentialKind::EnforcementPoint { org: "acme".parse().unwrap() },
        }
    }

    fn user(id: &str) -> Used {
        Used::User(id.parse().unwrap())
    }

    fn told(marks: &[(u64, u64, u64)]) -> MarksTold {
        let marks =
            marks.iter().map(|(place, first, last)| (*place, Tick(*first), Tick(*last))).collect();
        MarksTold { marks, ..MarksTold::default() }
    }

    #[test]
    fn a_removed_node_takes_along_what_it_counted() {
        let cluster = |retired_nodes: &[u64]| {
            let (id, meta, retired_nodes) = ("c".into(), Meta::default(), retired_nodes.to_vec());
            Some(Object::Cluster(Arc::new(Cluster {
                id,
                incarnation: 1,
                catalogue: 1,
                meta,
                retired_nodes,
            })))
        };
        let entry = |at, before, after| {
            (Tick(at), vec![Change { before: cluster(before), after: cluster(after) }])
        };
        assert_eq!(last_removal([entry(12, &[3], &[3]), entry(9, &[], &[3])]), Tick(9));
        assert_eq!(last_removal([entry(12, &[3], &[3])]), Tick(0));
    }

    #[test]
    fn what_repeats_is_kept_once_and_what_finds_no_room_is_counted() {
        let usage = usage();
        let viewers: Vec<Viewer> =
            (0..queue::ORG_MAX + 10).map(|n| point(&format!("pos-{n}"))).collect();
        for _ in 0..3 {
            // A sieve that is asked so much forgets some of it: what is in the queue twice is only looked at twice.
            viewers.iter().for_each(|viewer| usage.note_credential(Revision(1), viewer));
        }
        assert_eq!(locked(&usage.queue).len(), queue::ORG_MAX);
        let missed = usage.told(1, &MarksAsked::default(), 0).window.missed;
        assert!(missed >= 10, "{missed}");
        usage.look(|_| State::default(), LOOK_MAX);
        assert_eq!(
            usage.told(1, &MarksAsked::default(), 0).window.missed,
            missed,
            "it is told whether or not it was looked at"
        );
    }

    #[test]
    fn a_use_counts_though_its_user_was_suspended_before_it_is_looked_at() {
        let state_at = |revision: Revision| {
            let mut state = State::default();
            let (org, name) = (|| "acme".parse().unwrap(), || "Ann".parse().unwrap());
            let acme = Org {
                org: org(),
                name: name(),
                active: true,
                default_group: None,
                meta: Meta::default(),
                default_observe: false,
            };
            let (user_type, active) = (UserType::Owner, revision == Revision(1));
            let ann = User {
                org: org(),
                id: "ann".parse().unwrap(),
                name: name(),
                user_type,
                active,
                meta: Meta::default(),
                more: None,
            };
            let stock = Scope {
                org: org(),
                id: "acme.stock".parse().unwrap(),
                description: "".into(),
                own: false,
                meta: Meta::default(),
            };
            [Object::Org(acme.into()), Object::User(ann.into()), Object::Scope(stock.into())]
                .iter()
                .for_each(|object| state.put(object));
            state
        };
        let (ask, context) = (Ask::Scope { scope: "acme.stock" }, Context::default());
        let request = Request { org: "acme", subject: Subject::User("ann"), ask, context };
        let asked = MarksAsked { org: "acme".into(), grants: vec![user("ann").key()] };
        let marks = [2, 1].map(|revision| {
            let usage = usage();
            usage.keep(|| Noted::Request(Revision(revision), Box::new(Owned::of(&request))));
            usage.look(state_at, LOOK_MAX);
            usage.told(1, &asked, 0).marks.len()
        });
        assert_eq!(marks, [0, 1]);
    }

    #[test]
    fn a_look_that_has_no_time_leaves_the_rest_for_the_next() {
        let usage = usage();
        for n in 0..3 * CLOCK_EVERY {
            let id = format!("s/{n}");
            usage.keep(|| {
                Noted::Request(
                    Revision(1),
                    Box::new(Owned::of(&Request::call("acme", Subject::User(&id), "GET", "/x"))),
                )
            });
        }
        let left: Vec<usize> =
            (0..4).map(|_| usage.look(|_| State::default(), Duration::ZERO)).collect();
        assert_eq!(left, [2 * CLOCK_EVERY, CLOCK_EVERY, 0, 0]);
        assert_eq!(usage.told(1, &MarksAsked::default(), 0).window.missed, 0);
    }

    #[test]
    fn a_credential_is_marked_once_a_minute_and_operators_are_no_orgs() {
        let usage = usage();
        for viewer in [
            point("pos-1"),
            point("pos-1"),
            Viewer { kind: CredentialKind::Operator, ..point("op") },
        ] {
            usage.note_credential(Revision(1), &viewer);
        }
        assert_eq!(locked(&usage.queue).len(), 1);
        usage.look(|_| State::default(), LOOK_MAX);
        let asked = MarksAsked {
            org: "acme".into(),
            grants: ["op", "pos-1"].map(|id| Used::Credential(id.parse().unwrap()).key()).into(),
        };
        let told = usage.told(7, &asked, 0);
        assert_eq!(told.marks.iter().map(|(place, ..)| *place).collect::<Vec<_>>(), [1]);
        assert_eq!((told.window.node, told.window.since), (7, Tick(MINUTE_MS)));
    }

    #[test]
    fn marks_of_several_nodes_are_one_from_the_first_to_the_last() {
        let grants = [user("ann"), user("bob"), user("cy")];
        let (rows, next) = page(
            &grants,
            false,
            &[told(&[(0, 5, 9), (9, 1, 1)]), told(&[(0, 3, 4), (2, 7, 7)])],
            None,
            |_| false,
            10,
        );
        let seen: Vec<_> =
            rows.iter().map(|row| (row.grant.as_str(), row.first, row.last)).collect();
        assert_eq!(
            seen,
            [
                ("user `ann`", Some(Tick(3)), Some(Tick(9))),
                ("user `bob`", None, None),
                ("user `cy`", Some(Tick(7)), Some(Tick(7)))
            ]
        );
        assert_eq!(next, None);
    }

    #[test]
    fn a_page_of_unused_ones_goes_on_where_it_stopped_even_if_it_is_empty() {
        let grants = [user("ann"), user("bob"), user("cy")];
        let used = [told(&[(0, 5, 9), (1, 5, 9)])];
        let names =
            |rows: &[UsageRow]| rows.iter().map(|row| row.grant.clone()).collect::<Vec<_>>();
        let (rows, next) =
            page(&grants, true, &used, Some(Tick(9)), |grant| *grant == user("cy"), 10);
        assert_eq!((names(&rows), next), (vec!["user `cy`".to_owned()], Some(user("cy").key())));
        assert!(rows[0].is_new);
        let (rows, next) = page(&grants[..2], true, &used, Some(Tick(9)), |_| true, 10);
        assert_eq!(
            (names(&rows), next),
            (vec![], Some(user("bob").key())),
            "empty, and it goes on"
        );
        let (rows, next) = page(&grants, false, &used, Some(Tick(10)), |_| true, 1);
        assert_eq!(
            (names(&rows), next),
            (vec!["user `ann`".to_owned()], Some(user("ann").key())),
            "full, and it goes on"
        );
        assert!(!rows[0].is_new, "it was used");
    }
}
