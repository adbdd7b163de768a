//! A credential of one org floods nodes with calls, from a process of its own, while another org goes about its business.

use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::outcome::Change;
use bailiwick_policy::query::List;
use bailiwick_rpc::api::{ApiError, At, CHECKS_MAX, CheckContext, CheckManyRequest, CheckRequest, PreviewRequest, Receipt, SubmitRequest, WatchRequest, encode_command};
use bailiwick_rpc::token::Token;
use clap::ValueEnum;
use serde_bytes::ByteBuf;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout};

use super::caller::request;
use super::{BOUND, CallFailed, Caller, Cluster, Credential, check_of, code, new_id, seed};

/// The org that is measured.
pub const HONEST: &str = "acme";
/// The org that attacks.
pub const HOSTILE: &str = "rival";
/// The variable that tells a process whom to attack.
const ORDER: &str = "FLOOD";
/// Stores of the hostile org. Each of its changes touches all of them, so that entries of the audit are large.
const STORES: usize = 1_000;
/// Changes of the hostile org before the test begins. Its watches read them from the start.
const HISTORY: usize = 60;
/// Connections that each kind of call comes from, on each node.
const CALLERS: usize = 2;
/// Calls in flight on each connection. There are fewer in a build without optimisations: its nodes have a tenth of the speed,
/// and the flood and three nodes share a machine.
const AT_ONCE: usize = if cfg!(debug_assertions) { 2 } else { 16 };
/// Parts of a large change: nearly as many as the log takes.
const PARTS: usize = if cfg!(debug_assertions) { 2_000 } else { 130_000 };

/// Creates both orgs, the hostile one with a long history of large changes.
pub async fn establish(operator: &Caller) {
    seed::retailer(operator, HONEST, 4).await;
    seed::retailer(operator, HOSTILE, STORES).await;
    let stores = seed::codes(STORES);
    let stores: Vec<&str> = stores.iter().map(String::as_str).collect();
    for group in ["Instore", "Admin"].into_iter().cycle().take(HISTORY) {
        operator.change(&seed::allocate(HOSTILE, &stores, Some(group))).await;
    }
}

/// Creates a credential of an org's owner, and waits until every node knows it.
pub async fn owner(cluster: &Cluster, org: &str) -> Token {
    credential(cluster, CredentialKind::User { org: code(org), user: code("ada") }).await
}

/// Like [`owner`], for an enforcement point.
pub async fn tills(cluster: &Cluster, org: &str) -> Token {
    credential(cluster, CredentialKind::EnforcementPoint { org: code(org) }).await
}

async fn credential(cluster: &Cluster, kind: CredentialKind) -> Token {
    static MADE: AtomicU64 = AtomicU64::new(0);
    let (token, id) = (Token::generate(), format!("key-{}", MADE.fetch_add(1, Ordering::Relaxed)));
    let secret = Secret::TokenHash(token.hash());
    let (_, revision) = cluster.node(1).caller.change(&Command::CreateCredential { id: code(&id), label: code(&id), kind, secret }).await;
    cluster.reached(revision).await;
    token
}

/// A command without the names of its fields: the shortest that a node reads.
pub fn written(command: &Command) -> ByteBuf {
    ByteBuf::from(rmp_serde::to_vec(command).expect("a command"))
}

/// A kind of call that the hostile org floods the nodes with.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Attack {
    Checks,
    /// Checks of a megabyte that wait for a revision.
    ChecksThatWait,
    /// Calls with more contexts than one call may have: small ones, which take many times their bytes in memory.
    ManyContexts,
    Changes,
    /// Short commands that change all stores.
    LongChanges,
    LargeChanges,
    LargeUndos,
    /// Watches from the first revision.
    Watches,
    Previews,
    Lists,
    Status,
    /// The status with hashes.
    Hashes,
}

impl Attack {
    /// Every kind.
    pub fn all() -> &'static [Self] {
        Self::value_variants()
    }

    /// The name on the command line.
    pub fn name(self) -> String {
        self.to_possible_value().expect("none is hidden").get_name().to_owned()
    }

    async fn strike(self, caller: &Caller, large: &[ByteBuf; 2]) -> Result<(), CallFailed> {
        let check = |at| check_of(HOSTILE, "till:s1/t1", "GET", "/v2/customers/42", at);
        let default = seed::default(HOSTILE, Some("Admin"));
        match self {
            Self::Checks => caller.check(check(At::Local)).await.map(drop),
            Self::ChecksThatWait => {
                let later = CheckRequest { resource: format!("/{}", "x".repeat(1 << 20)), ..check(At::AtLeast(Receipt::new("tests", 1, Revision(1 << 40)))) };
                caller.check(later).await.map(drop)
            }
            Self::ManyContexts => {
                let contexts = vec![CheckContext::default(); 10 * CHECKS_MAX];
                caller.check_many(CheckManyRequest { org: Some(HOSTILE.into()), contexts, ..CheckManyRequest::default() }).await.map(drop)
            }
            Self::Changes => caller.submit(request(new_id(), &default)).await.map(drop),
            Self::LongChanges => {
                let stores = seed::codes(STORES);
                let stores: Vec<&str> = stores.iter().map(String::as_str).collect();
                for group in ["Instore", "Admin"] {
                    caller.submit(request(new_id(), &seed::allocate(HOSTILE, &stores, Some(group)))).await?;
                }
                Ok(())
            }
            Self::LargeChanges => caller.submit(SubmitRequest { command: large[0].clone(), ..request(new_id(), &default) }).await.map(drop),
            Self::LargeUndos => caller.submit(SubmitRequest { command: large[1].clone(), ..request(new_id(), &default) }).await.map(drop),
            Self::Watches => caller.watch(WatchRequest { from: Some(Revision(1)), max: 1_000, wait_ms: 0, ..WatchRequest::default() }).await.map(drop),
            Self::Previews => {
                let commands = vec![encode_command(&default).expect("a command"); 8];
                caller.preview(PreviewRequest { commands, without_impact: false, at_least: None }).await.map(drop)
            }
            Self::Lists => {
                let stores = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
                caller.rows(HOSTILE, stores, At::Linearizable).await.map(drop)
            }
            Self::Status => caller.cluster_status(false).await.map(drop),
            Self::Hashes => caller.cluster_status(true).await.map(drop),
        }
    }
}

/// A process that attacks. The system prefers all others to it: those who attack have machines of their own, and what their calls cost
/// them isn't what is measured.
pub struct Flood {
    process: Child,
    told: Lines<BufReader<ChildStdout>>,
}

impl Flood {
    /// Attacks the nodes at these addresses, by a `program` that calls [`attack_if_ordered`]. Returns once the first call is answered.
    pub async fn start(program: &Path, cluster: &Cluster, nodes: &[String], owner: &Token, attacks: &[Attack]) -> Self {
        let attacks: Vec<String> = attacks.iter().map(|attack| attack.name()).collect();
        let order = [cluster.ca().display().to_string(), owner.reveal().to_owned(), attacks.join(","), nodes.join(",")];
        let mut process = tokio::process::Command::new("chrt")
            .args(["--idle", "0"])
            .arg(program)
            .env(ORDER, order.join("\n"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .expect("`chrt` of util-linux");
        let told = BufReader::new(process.stdout.take().expect("its output")).lines();
        let mut flood = Self { process, told };
        flood.line().await;
        flood
    }

    async fn line(&mut self) -> String {
        let line = tokio::time::timeout(BOUND, self.told.next_line()).await.expect("the flood tells something in time");
        line.expect("text").expect("the flood goes on")
    }

    /// Ends the attacks. Returns how many calls have ended, and how many of them were refused as too many.
    pub async fn end(mut self) -> (u64, u64) {
        drop(self.process.stdin.take());
        let counts = serde_json::from_str(&self.line().await).expect("two numbers");
        assert!(self.process.wait().await.expect("it ends").success());
        counts
    }
}

/// If [`Flood::start`] has started this process, attacks until standard input ends, and exits.
pub async fn attack_if_ordered() {
    let Ok(order) = std::env::var(ORDER) else { return };
    let [ca, token, attacks, nodes] = order.lines().collect::<Vec<_>>()[..] else { panic!("`{ORDER}` has four lines") };
    let owner = Credential::Token(Token::parse(token).expect("a token"));
    let attacks: Vec<Attack> = attacks.split(',').map(|name| Attack::from_str(name, false).expect("an attack")).collect();
    // A change with as many empty parts as fit into an entry, and an undo with three times as many. Each is checked, and refused.
    let empty = |count| vec![Change { before: None, after: None }; count];
    let change = Command::Apply { org: code(HOSTILE), changes: empty(PARTS) };
    let large = [change, Command::Revert { of: Revision(1), changes: empty(3 * PARTS) }].map(|command| written(&command));
    let (calls, overloaded) = (&AtomicU64::new(0), &AtomicU64::new(0));
    let callers: Vec<(Attack, Caller)> =
        nodes.split(',').flat_map(|node| attacks.repeat(CALLERS).into_iter().map(|attack| (attack, Caller::new(node, Path::new(ca), &owner)))).collect();
    let strikes = callers.iter().flat_map(|(attack, caller)| std::iter::repeat_n((attack, caller), AT_ONCE)).map(async |(attack, caller)| {
        loop {
            let answered = attack.strike(caller, &large).await;
            overloaded.fetch_add(answered.is_err_and(|why| why.code() == Some(ApiError::OVERLOADED)).into(), Ordering::Relaxed);
            if calls.fetch_add(1, Ordering::Relaxed) == 0 {
                println!("answered");
            }
        }
    });
    let (mut input, mut rest) = (tokio::io::stdin(), Vec::new());
    tokio::select! {
        biased;
        _ended = input.read_to_end(&mut rest) => println!("{:?}", [calls, overloaded]),
        _never = futures::future::join_all(strikes) => {}
    }
    std::process::exit(0);
}
