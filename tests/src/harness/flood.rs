//! A credential of one org floods nodes with calls, from a process of its own, while another org
//! goes about its business.

use std::cell::Cell;
use std::io;
use std::path::Path;
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::{CredentialKind, Delta, Secret};
use bailiwick_policy::report::list::{List, ListQuery};
use bailiwick_rpc::api::{
    ApiError, At, CHECKS_MAX, CheckContext, CheckManyRequest, CheckRequest, PreviewRequest,
    Receipt, SubmitRequest, WatchRequest, encode_command,
};
use bailiwick_rpc::call::{CALL_SERVICE, Call, ListRequest, StatusRequest, encode_body};
use bailiwick_rpc::codec::encode;
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::services::{self, AdminRequest, CallsRequest};
use bailiwick_rpc::tls::server_name_of;
use bailiwick_rpc::token::Token;
use bytes::Bytes;
use clap::ValueEnum;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use serde::Serialize;
use serde_bytes::ByteBuf;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, BufStream, Lines};
use tokio::net::TcpStream;
use tokio::process::{Child, ChildStdout};
use tokio::sync::Semaphore;
use tokio_rustls::TlsConnector;

use super::caller::request;
use super::cluster::NAME;
use super::web::Web;
use super::{BOUND, Caller, Cluster, check_of, code, new_id, seed, web};

/// The org that is measured.
pub const HONEST: &str = "acme";
/// The org that attacks.
pub const HOSTILE: &str = "rival";
/// The variable that tells a process whom to attack.
const ORDER: &str = "FLOOD";
/// Stores of the hostile org. Each of its changes touches all of them, so that entries of the audit
/// are large.
const STORES: usize = 1_000;
/// Changes of the hostile org before the test begins. Its watches read them from the start.
const HISTORY: usize = 60;
/// Connections that each kind of call comes from, on each node.
pub const CALLERS: usize = 2;
/// Calls in flight on each connection. There are fewer in a build without optimisations: its nodes
/// have a tenth of the speed, and the flood and three nodes share a machine.
const AT_ONCE: usize = if cfg!(debug_assertions) { 2 } else { 16 };
/// Parts of a large change: nearly as many as the log takes.
const PARTS: usize = if cfg!(debug_assertions) { 2_000 } else { 130_000 };

/// Creates both orgs, the hostile one with a long history of large changes.
pub async fn establish(operator: &Caller) {
    seed::retailer(operator, HONEST, 4).await;
    seed::retailer(operator, HOSTILE, STORES).await;
    for command in allocations().iter().cycle().take(HISTORY) {
        operator.change(command).await;
    }
}

/// Two commands, each of which changes all stores of the hostile org if it follows the other.
fn allocations() -> [Command; 2] {
    let stores = seed::codes(STORES);
    let stores: Vec<&str> = stores.iter().map(String::as_str).collect();
    ["Instore", "Admin"].map(|group| seed::allocate(HOSTILE, &stores, Some(group)))
}

/// Creates a credential of an org's owner, and waits until every node knows it.
pub async fn owner(cluster: &Cluster, org: &str) -> Token {
    credential(cluster, CredentialKind::User { org: code(org), user: code("ada") }).await
}

/// Like [`owner`], for an enforcement point.
pub async fn tills(cluster: &Cluster, org: &str) -> Token {
    credential(cluster, CredentialKind::EnforcementPoint { org: code(org), place: None }).await
}

async fn credential(cluster: &Cluster, kind: CredentialKind) -> Token {
    static MADE: AtomicU64 = AtomicU64::new(0);
    let (token, id) = (Token::generate(), format!("key-{}", MADE.fetch_add(1, Ordering::Relaxed)));
    let secret = Secret::TokenHash(token.hash());
    let (_, revision) = cluster
        .node(1)
        .caller
        .change(&Command::CreateCredential { id: code(&id), label: code(&id), kind, secret })
        .await;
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
    /// Calls with a check for each store. They are too short to be large messages.
    ManyChecks,
    /// Calls with more contexts than one call may have: small ones, which take many times their
    /// bytes in memory.
    ManyContexts,
    /// AuthZEN batches with an evaluation for each store, over HTTP/2.
    Evaluations,
    Changes,
    /// Short commands that change all stores.
    LongChanges,
    /// Changes with as many empty parts as fit into an entry. Each is judged, and rejected.
    LargeChanges,
    /// Undos with three times as many.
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

    /// The RPC service, or `None` for HTTP.
    fn service(self) -> Option<&'static str> {
        Some(match self {
            Self::Evaluations => return None,
            Self::Checks | Self::ChecksThatWait | Self::ManyChecks | Self::ManyContexts => "check",
            Self::Changes | Self::LongChanges | Self::LargeChanges | Self::LargeUndos => "admin",
            Self::Previews | Self::Watches | Self::Lists | Self::Status | Self::Hashes => {
                CALL_SERVICE
            }
        })
    }

    /// Returns what makes the message of each call, by its number. The costly part is done once,
    /// here.
    fn messages(self) -> Box<dyn Fn(u64) -> Bytes> {
        fn same(message: impl Serialize) -> Box<dyn Fn(u64) -> Bytes> {
            let bytes = encode(&message).expect("a message");
            Box::new(move |_| bytes.clone())
        }
        fn read<C: Call>(request: C) -> Box<dyn Fn(u64) -> Bytes> {
            let body = encode_body(&request).expect("a request");
            same(CallsRequest::Call { name: C::NAME.to_owned(), body })
        }
        fn in_turns(commands: &[Command]) -> Box<dyn Fn(u64) -> Bytes> {
            let (commands, blank): (Vec<_>, _) = (
                commands.iter().map(written).collect(),
                request(new_id(), &seed::default(HOSTILE, None)),
            );
            Box::new(move |number| {
                let command = commands[number as usize % commands.len()].clone();
                encode(&AdminRequest::Submit {
                    request: SubmitRequest { request_id: new_id(), command, ..blank.clone() },
                })
                .expect("a message")
            })
        }
        let check = |at| check_of(HOSTILE, "till:s1/t1", "GET", "/v2/customers/42", at);
        let default = seed::default(HOSTILE, Some("Admin"));
        let empty = |count| vec![Delta { before: None, after: None }; count];
        match self {
            Self::Checks => same(services::CheckRequest::Check { request: check(At::Local) }),
            Self::ChecksThatWait => {
                let later = check(At::AtLeast(Receipt::new(NAME, 1, Revision(1 << 40))));
                same(services::CheckRequest::Check {
                    request: CheckRequest {
                        resource: format!("/{}", "x".repeat(1 << 20)),
                        ..later
                    },
                })
            }
            Self::ManyChecks => {
                let checks = seed::codes(STORES)
                    .iter()
                    .map(|store| {
                        (format!("till:{store}/t1"), "GET".into(), "/v2/customers/42".into())
                    })
                    .collect();
                same(services::CheckRequest::CheckMany {
                    request: CheckManyRequest {
                        org: Some(HOSTILE.into()),
                        checks,
                        ..CheckManyRequest::default()
                    },
                })
            }
            Self::ManyContexts => {
                let contexts = vec![CheckContext::default(); 10 * CHECKS_MAX];
                same(services::CheckRequest::CheckMany {
                    request: CheckManyRequest {
                        org: Some(HOSTILE.into()),
                        contexts,
                        ..CheckManyRequest::default()
                    },
                })
            }
            Self::Evaluations => {
                let evaluations: Vec<_> = seed::codes(STORES)
                    .iter()
                    .map(|store| json!({ "subject": { "type": "store", "id": store } }))
                    .collect();
                let batch = json!({
                    "action": { "name": "GET" },
                    "resource": { "type": "endpoint", "id": "/v2/customers/42" },
                    "evaluations": evaluations,
                });
                let body = Bytes::from(batch.to_string());
                Box::new(move |_| body.clone())
            }
            Self::Changes => in_turns(&[default]),
            Self::LongChanges => in_turns(&allocations()),
            Self::LargeChanges => {
                in_turns(&[Command::Apply { org: code(HOSTILE), changes: empty(PARTS) }])
            }
            Self::LargeUndos => {
                in_turns(&[Command::Revert { of: Revision(1), changes: empty(3 * PARTS) }])
            }
            Self::Watches => read(WatchRequest {
                from: Some(Revision(1)),
                max: 1_000,
                wait_ms: 0,
                ..WatchRequest::default()
            }),
            Self::Previews => {
                let commands = vec![encode_command(&default).expect("a command"); 8];
                read(PreviewRequest { commands, without_impact: false, at_least: None })
            }
            Self::Lists => {
                let list = List::Stores {
                    zone: None,
                    concept: None,
                    group: None,
                    active: None,
                    below: false,
                };
                let query = ListQuery {
                    org: Some(code(HOSTILE)),
                    list,
                    text: String::new(),
                    anchor: Default::default(),
                    limit: 1_000,
                };
                read(ListRequest::new(query, At::Linearizable))
            }
            Self::Status => read(StatusRequest::new(false)),
            Self::Hashes => read(StatusRequest::new(true)),
        }
    }
}

/// A process that attacks. Those who attack have machines of their own, and what their calls cost
/// them isn't what is measured. So the system prefers all other processes to this one, and it sends
/// bytes that are ready, and decodes no answer.
pub struct Flood {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Flood {
    /// Attacks the nodes at these addresses, by a `program` that calls [`attack_if_ordered`].
    /// An address that is repeated gets more connections. Returns once the first call is answered.
    pub async fn start(
        program: &Path,
        cluster: &Cluster,
        nodes: &[String],
        owner: &Token,
        attacks: &[Attack],
    ) -> Self {
        let attacks: Vec<String> = attacks.iter().map(|attack| attack.name()).collect();
        let web_addresses: Vec<&str> =
            nodes.iter().map(|address| web_address(cluster, address)).collect();
        let order = [
            cluster.ca().display().to_string(),
            owner.reveal().to_owned(),
            attacks.join(","),
            nodes.join(","),
            web_addresses.join(","),
        ];
        let mut process = tokio::process::Command::new("chrt")
            .args(["--idle", "0"])
            .arg(program)
            .env(ORDER, order.join("\n"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .expect("`chrt` of util-linux");
        let output = BufReader::new(process.stdout.take().expect("its output")).lines();
        let mut flood = Self { process, output };
        flood.line().await;
        flood
    }

    async fn line(&mut self) -> String {
        let line = tokio::time::timeout(BOUND, self.output.next_line())
            .await
            .expect("the flood tells something in time");
        line.expect("text").expect("the flood goes on")
    }

    /// Ends the attacks. Returns how many calls were answered, and how many of them were refused as
    /// too many.
    pub async fn end(mut self) -> (u64, u64) {
        drop(self.process.stdin.take());
        let counts = serde_json::from_str(&self.line().await).expect("two numbers");
        assert!(self.process.wait().await.expect("it ends").success());
        counts
    }
}

/// The HTTP address of the node that has this client address.
fn web_address<'a>(cluster: &'a Cluster, client_address: &str) -> &'a str {
    let node = cluster.nodes().iter().find(|node| node.client_addr == client_address);
    &node.expect("a node of this cluster").web_addr
}

/// If [`Flood::start`] has started this process, attacks until standard input ends, and exits.
pub async fn attack_if_ordered() {
    let Ok(order) = std::env::var(ORDER) else { return };
    let [ca, token, attacks, nodes, web_addresses] = order.lines().collect::<Vec<_>>()[..] else {
        panic!("`{ORDER}` has five lines")
    };
    let (tls, owner) = (web::tls(Path::new(ca), false), Token::parse(token).expect("a token"));
    let attacks: Vec<_> = attacks
        .split(',')
        .map(|name| Attack::from_str(name, false).expect("an attack"))
        .map(|attack| (attack, attack.messages()))
        .collect();
    let counts = Counts::default();
    let strikes = nodes
        .split(',')
        .zip(web_addresses.split(','))
        .flat_map(|node| attacks.iter().flat_map(move |attack| [(node, attack); CALLERS]))
        .map(async |((node, web_address), (attack, messages))| {
            let Some(service) = attack.service() else {
                let web = Web::new(web_address, Some(Path::new(ca)));
                let streams =
                    (0..AT_ONCE).map(|_| post_batches(&web, &owner, messages(0), &counts));
                join_all(streams).await;
                return;
            };
            let hello = ClientHello::new(service, "flood").with_token(Some(owner.clone()));
            // A connection that the node ends or refuses is made again at once.
            loop {
                drop(strike(node, &tls, &hello, messages, &counts).await);
            }
        });
    let (mut input, mut rest) = (tokio::io::stdin(), Vec::new());
    tokio::select! {
        biased;
        _ended = input.read_to_end(&mut rest) => println!("{:?}", [counts.answered.get(), counts.overloaded.get()]),
        _never = FuturesUnordered::from_iter(strikes).count() => {}
    }
    std::process::exit(0);
}

#[derive(Default)]
struct Counts {
    answered: Cell<u64>,
    overloaded: Cell<u64>,
}

impl Counts {
    /// Counts a response, and announces the first one to [`Flood::start`].
    fn record(&self, is_overloaded: bool) {
        self.overloaded.update(|count| count + u64::from(is_overloaded));
        if self.answered.replace(self.answered.get() + 1) == 0 {
            println!("answered");
        }
    }
}

/// Posts one AuthZEN batch after another. Never returns.
async fn post_batches(web: &Web, key: &Token, batch: Bytes, counts: &Counts) {
    let authorization = format!("Bearer {}", key.reveal());
    let headers = [("authorization", authorization.as_str()), ("content-type", "application/json")];
    loop {
        if let Ok(reply) = web.send("POST", "/access/v1/evaluations", &headers, batch.clone()).await
        {
            assert!(matches!(reply.status, 200 | 408 | 429 | 503), "{}", reply.text());
            counts.record(reply.header("retry-after").is_some());
        }
    }
}

/// Keeps [`AT_ONCE`] calls in progress on one connection, until it breaks.
async fn strike(
    node: &str,
    tls: &TlsConnector,
    hello: &ClientHello,
    messages: &dyn Fn(u64) -> Bytes,
    counts: &Counts,
) -> io::Result<()> {
    let tcp = TcpStream::connect(node).await?;
    tcp.set_nodelay(true)?;
    let mut io = tls.connect(server_name_of(node).expect("a name"), tcp).await?;
    let hello = encode(hello).expect("a preface");
    io.write_all(&[&(hello.len() as u32).to_be_bytes()[..], &hello].concat()).await?;
    let mut accepted = vec![0; io.read_u32().await? as usize];
    io.read_exact(&mut accepted).await?;
    let ((mut answers, mut calls), places) =
        (tokio::io::split(BufStream::new(io)), Semaphore::new(AT_ONCE));
    let send = async {
        for id in 0.. {
            places.acquire().await.expect("never closed").forget();
            // The message comes last: it takes the place of this `null`, which is one byte.
            let head = encode(&json!({ "Request": { "context": { "deadline": { "secs": 15 } }, "id": id, "message": null } })).expect("a request");
            let (head, message) = (&head[..head.len() - 1], messages(id));
            calls.write_u32((head.len() + message.len()) as u32).await?;
            calls.write_all(head).await?;
            calls.write_all(&message).await?;
            if places.available_permits() == 0 {
                calls.flush().await?;
            }
        }
        io::Result::Ok(())
    };
    let receive = async {
        // Its memory is used again for each answer.
        let mut answer = Vec::with_capacity(64 * 1_024);
        loop {
            answer.resize(answers.read_u32().await? as usize, 0);
            answers.read_exact(&mut answer).await?;
            places.add_permits(1);
            // Errors are short.
            let text =
                if answer.len() < 512 { String::from_utf8_lossy(&answer) } else { "".into() };
            assert!(!text.contains("cannot decode the message"), "{text}");
            counts.record(text.contains(ApiError::OVERLOADED));
        }
    };
    tokio::select! {
        sent = send => sent,
        received = receive => received,
    }
}
