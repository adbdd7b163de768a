//! The clients: they change the policy and check it, and record every answer.

use std::cell::RefCell;
use std::time::Duration;

use bailiwick_client::{Change, Client, Credential, WriteOutcome};
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::ids::{ObjectId, RequestId, Revision, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::UserType;
use bailiwick_policy::schedule::{NewSchedule, ScheduleCommand};
use bailiwick_rpc::api::{At, CheckManyRequest, Receipt};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::{code, seed};
use rand::seq::IndexedRandom;
use rand::{random, random_range, random_ratio, rng};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::history::{Answer, Read, Write};
use crate::invariants::{Invariant, ensure};
use crate::machine::true_time;
use crate::scheduler::now;
use crate::trace;
use crate::world::{World, client, eventually};

pub const ORG: &str = "acme";
/// A call that some groups permit and others do not.
pub const CALL: (&str, &str) = ("GET", "/v2/tasks");
const WRITERS: usize = 4;
const STORES: [&str; 4] = ["s1", "s2", "s3", "planted"];

/// The subjects of every check: one till in each store.
pub fn subjects() -> Vec<String> {
    STORES.iter().map(|store| format!("till:{store}/t1")).collect()
}

/// A retailer with two owners, and the clients that use it.
pub struct Workload {
    world: &'static World,
    /// One proposes changes, and the other approves them.
    pub owners: [Client; 2],
    /// The receipt of the last acknowledged change.
    receipt: RefCell<Option<(Receipt, Revision)>>,
    stop: CancellationToken,
    tasks: RefCell<JoinSet<()>>,
}

impl Workload {
    /// Creates the retailer on a healthy cluster.
    pub async fn create(world: &'static World) -> &'static Self {
        let tokens = [Token::generate(), Token::generate()];
        let machines = || world.machines.iter().map(|machine| machine.index);
        let workload: &Self = Box::leak(Box::new(Self {
            world,
            owners: tokens.clone().map(|token| client(machines(), Credential::Token(token))),
            receipt: RefCell::default(),
            stop: CancellationToken::new(),
            tasks: RefCell::default(),
        }));
        for command in [
            seed::org(ORG),
            seed::endpoints(ORG),
            seed::default(ORG, Some("POS")),
            seed::stores(ORG, STORES),
            seed::tills(ORG, STORES.map(|store| format!("{store}/t1"))),
            seed::user(ORG, "bob", UserType::Owner),
            seed::credential(ORG, "ada", &tokens[0]),
            seed::credential(ORG, "bob", &tokens[1]),
        ] {
            let answer = workload.submit(&world.operator, Change::new(command)).await;
            assert!(matches!(answer, Answer::Changed(_)), "cannot create the retailer: {answer:?}");
        }
        workload
    }

    /// Starts the writers, and a reader for each machine.
    pub fn start(&'static self) {
        let mut tasks = self.tasks.borrow_mut();
        for _ in 0..WRITERS {
            tasks.spawn_local(self.repeat(async || self.write().await));
        }
        for machine in &self.world.machines {
            tasks.spawn_local(
                self.repeat(async || _ = self.read(machine.index, self.level()).await),
            );
        }
    }

    /// Waits until the clients have finished, and all nodes have applied everything.
    pub async fn finish(&self) {
        self.stop.cancel();
        self.tasks.take().join_all().await;
        let last_due = self.world.history.borrow().schedules.values().max().copied();
        sleep(Duration::from_millis(last_due.unwrap_or_default().0).saturating_sub(true_time()))
            .await;
        sleep(Duration::from_secs(3)).await;
        let state = &self.world.newest_view().expect("a node is running").state;
        let pending = state.next_schedule();
        ensure(Invariant::Time, pending.is_none(), format_args!("{pending:?} is overdue"));
        eventually("all nodes have applied the same entries", async || {
            let applied = |machine| self.world.view(machine).and_then(|view| view.applied);
            let all: Vec<_> = self.world.installed().into_iter().map(applied).collect();
            if all.iter().all(|it| *it == all[0]) { Ok(()) } else { Err(format!("{all:?}")) }
        })
        .await;
    }

    /// Submits a change, and records the answer.
    pub async fn submit(&self, client: &Client, mut change: Change) -> Answer {
        let id = *change.request_id.get_or_insert_with(|| client.new_request_id());
        let (name, sent) = (change.command.name(), now());
        let result = client.submit(change).await;
        trace::request(format_args!("{name} {id}: {result:?}"));
        let answer = match result {
            Ok(WriteOutcome::Committed(done)) => {
                self.ensure_applied(id, done.revision);
                self.receipt.replace(Some((done.receipt, done.revision)));
                if done.changed {
                    Answer::Changed(done.revision)
                } else {
                    Answer::Unchanged(done.revision)
                }
            }
            Ok(WriteOutcome::Rejected(_)) => Answer::Rejected,
            Ok(WriteOutcome::Unknown { .. }) => Answer::Unknown,
            Err(_) => Answer::NotSent,
        };
        self.world.history.borrow_mut().writes.push(Write { id, during: sent..now(), answer });
        answer
    }

    /// Checks all tills on one machine. Returns whether its node could decide.
    pub async fn read(&self, machine: usize, at: At) -> bool {
        let checks = subjects().into_iter().map(|subject| (subject, CALL.0.into(), CALL.1.into()));
        let request = CheckManyRequest {
            org: Some(ORG.to_owned()),
            checks: checks.collect(),
            at: at.clone(),
            ..CheckManyRequest::default()
        };
        let sent = now();
        let asked = self.world.run(machine);
        let Ok(reply) = self.world.direct(machine).check_many(request).await else { return false };
        if reply.answers.iter().any(|(decision, _)| decision == "indeterminate") {
            return false;
        }
        if asked.into_iter().chain(self.world.run(machine)).any(|it| it.process.has_wrong_memory())
        {
            return true;
        }
        let (revision, staleness) = (reply.revision, Duration::from_millis(reply.staleness_ms));
        let reasons = reply.answers.into_iter().map(|(_, reason)| reason).collect();
        let read = Read { at, sent, revision, staleness, reasons };
        trace::request(format_args!("machine {machine}: {read:?}"));
        self.world.history.borrow_mut().reads.push(read);
        true
    }

    async fn repeat(&self, action: impl AsyncFn()) {
        while !self.stop.is_cancelled() {
            action().await;
            // Requests come in bursts, so that entries hold several and follow each other closely.
            let longest = if random_ratio(2, 3) { 10 } else { 1_500 };
            sleep(Duration::from_millis(random_range(0..longest))).await;
        }
    }

    fn level(&self) -> At {
        match (random_range(0..6), self.receipt.borrow().clone()) {
            (0, Some((receipt, _))) => At::AtLeast(receipt),
            (1, Some((_, revision))) => At::AtExactly(revision),
            (2, _) => At::MaxStaleness(random_range(0..2_000)),
            (3, _) => At::Linearizable,
            _ => At::Local,
        }
    }

    async fn write(&self) {
        let machine = *self.world.installed().choose(&mut rng()).expect("a node");
        let client = if random() { &self.world.operator } else { self.world.direct(machine) };
        match random_range(0..100) {
            0 => self.erase_user(client).await,
            1..6 => {
                if let (name, Answer::Changed(_)) =
                    self.schedule(client, random_range(500..8_000)).await
                {
                    self.world.history.borrow_mut().acknowledged_schedules.push(name);
                }
            }
            6..12 => self.propose_and_approve().await,
            12..16 => _ = self.submit(client, Change::new(seed::zones("unknown", &["z"]))).await,
            16..30 => {
                // The second attempt is a retry that overtakes the first one, or nearly does.
                let change = Change {
                    request_id: Some(client.new_request_id()),
                    ..Change::new(allocation())
                };
                let retry = self.submit(self.world.direct(machine), change.clone());
                tokio::join!(self.submit(client, change), retry);
            }
            _ => _ = self.submit(client, Change::new(allocation())).await,
        }
    }

    /// Schedules the creation of a zone, and returns its name with the answer.
    pub async fn schedule(&self, client: &Client, due_in_ms: u64) -> (String, Answer) {
        let due = Tick(true_time().as_millis() as u64 + due_in_ms);
        let name = format!("schedule-{:08x}", random::<u32>());
        self.world.history.borrow_mut().schedules.insert(name.clone(), due);
        let command = Box::new(seed::zones(ORG, &[&name]));
        let create = ScheduleCommand::Create(NewSchedule { due, time_zone: None, command });
        let change =
            Change { reason: Some(name.clone()), ..Change::new(create.into_command(&code(ORG))) };
        (name, self.submit(client, change).await)
    }

    /// Some proposals expire first, which moves the replicated clock.
    async fn propose_and_approve(&self) {
        let [author, approver] = &self.owners;
        let (proposal, lasts_ms) = (author.new_request_id(), Some(random_range(100..3_000)));
        let propose =
            Command::Propose { org: code(ORG), command: Box::new(allocation()), lasts_ms };
        self.submit(author, Change { request_id: Some(proposal), ..Change::new(propose) }).await;
        sleep(Duration::from_millis(random_range(0..1_000))).await;
        let approve = Change::new(Command::Approve { org: code(ORG), proposal });
        if let Answer::Changed(_) = self.submit(approver, approve).await {
            self.world.history.borrow_mut().approvals += 1;
        }
    }

    /// An erasure rewrites the audit log, takes a snapshot and purges the Raft log on every node.
    async fn erase_user(&self, client: &Client) {
        let number = random::<u32>();
        let (id, name) = (format!("u{number:08x}"), format!("Person {number:08x}"));
        let places = Field::To(vec![code("org")]);
        let row = UserRow { name: Some(code(&name)), places, ..UserRow::new(code(&id)) };
        let create = Command::PutUsers { org: code(ORG), mode: PutMode::Create, rows: vec![row] };
        let suspend = Command::Suspend { target: ObjectId::User(code(ORG), code(&id)) };
        let erase = Mutation::EraseUser { org: code(ORG), id: code(&id) }.into_command();
        for command in [create, suspend, erase] {
            if !matches!(self.submit(client, Change::new(command)).await, Answer::Changed(_)) {
                return;
            }
        }
        self.world.history.borrow_mut().erased_names.push(name);
    }

    fn ensure_applied(&self, id: RequestId, revision: Revision) {
        let running = self.world.newest_view().map(|view| view.revision);
        let seen = self.world.history.borrow().first_seen.keys().next_back().copied();
        let reason = format_args!("{id} was acknowledged at {revision}, which no node has applied");
        ensure(Invariant::AppliedAnswers, running.max(seen) >= Some(revision), reason);
    }
}

/// Allocates a random group to a random store.
pub fn allocation() -> Command {
    let group = [Some("Instore"), Some("POS"), Some("Admin"), None][random_range(0..4)];
    seed::allocate(ORG, &[STORES[random_range(0..STORES.len())]], group)
}
