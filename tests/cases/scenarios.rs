//! Runs the scripts of `tests/scenarios/`. Each question is asked on every path that has an answer:
//! the reference evaluator and the index, both on the original state and on one restored from a
//! snapshot, and tarpc on the leader and on a follower, the gateway routes and AuthZEN. All answers
//! must agree before they are compared with the script. At the end, a node that was down all the
//! time gets everything by snapshot, and must give the same answers to the script's last questions.
//!
//! The commands are named like those of the command line. `question` lists what can be asked;
//! `explain` adds the sentence and the changes that would permit the call. Gateways and AuthZEN
//! cannot ask every question, so each script ends with `coverage`, which prints how many they did.

use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;

use bailiwick_policy::access::{Class, Grant, Narrow};
use bailiwick_policy::command::*;
use bailiwick_policy::decide::request::{Ask, Verdict};
use bailiwick_policy::execute::execute;
use bailiwick_policy::explain::explain;
use bailiwick_policy::ids::*;
use bailiwick_policy::index::Index;
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::state::State;
use bailiwick_policy::version::VersionRange;
use bailiwick_policy::{decide, decide::evaluate};
use bailiwick_rpc::api::{At, CheckContext, CheckRequest, Receipt, SubmitReply};
use bailiwick_storage::View;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::restored::Original;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;
use goldenscript::{Argument, Context};
use tokio::runtime::Handle;

use crate::support::{file_stems, settings, test_each};

mod authzen;
mod people;
mod question;

use question::{said, said_by};

const SCRIPTS: &str = "tests/scenarios";
const ORG: &str = "acme";

/// A question and its answer.
#[derive(Clone, Debug)]
struct Question {
    request: CheckRequest,
    said: String,
}

test_each! {
    run_script for file_stems(SCRIPTS) =>
    allocation applications classes default groups levels life moves narrowed observing paths
    permissions places routes scopes suspend
}

async fn run_script(name: &str) {
    let mut few = settings();
    few.raft.snapshot_log_bytes = 4 * 1024;
    few.raft.log_keep_entries = 0;
    let cluster = Cluster::start(few).await;
    let leader = cluster.leader().await;
    let (follower, down) = (cluster.others(leader)[0].id, cluster.others(leader)[1].id);
    let had = cluster.node(down).caller.status(false).await.expect("its status").last_log;
    cluster.node(down).process.kill();

    // A script is synchronous; its calls block this thread, and the runtime's others carry them.
    let script = tidy::root().join(SCRIPTS).join(name);
    let mut scenario = Scenario::new(&cluster, leader, follower);
    tokio::task::block_in_place(|| goldenscript::run(&mut scenario, &script))
        .unwrap_or_else(|why| panic!("`{}`: {why}", script.display()));
    assert!(!scenario.asked.is_empty(), "the script asks nothing after its last change");

    // The node that has missed all of it gets it by snapshot.
    purge_beyond(&cluster, leader, had).await;
    cluster.start_node(down).await;
    cluster.fresh_node(down).await;
    cluster.equal().await;
    cluster.installed_snapshot(down, had).await;
    for asked in &scenario.asked {
        let reply = cluster
            .node(down)
            .caller
            .check(CheckRequest { at: At::Local, ..asked.request.clone() })
            .await;
        assert_eq!(said_by(&reply.expect("an answer")), asked.said, "{asked:?}");
    }
}

/// Changes something that no script asks about, until the leader has purged its log beyond an
/// index.
async fn purge_beyond(cluster: &Cluster, leader: u64, index: u64) {
    let caller = &cluster.node(leader).caller;
    seed::retailer(caller, "ballast", 1).await;

    let mut groups = ["Admin", "Instore"].into_iter().cycle();
    until("the log is purged", BOUND, async || {
        caller.change(&seed::allocate("ballast", &["s1"], groups.next())).await;
        enough(caller.status(false).await.expect("the leader's status").purged, index + 2)
    })
    .await;
}

struct Scenario<'a> {
    leader: &'a Caller,
    follower: &'a Caller,
    state: State,
    index: Index,
    /// A storage with the same state, and the view that a snapshot of it restores. The view is
    /// absent if the state has changed since.
    original: Original,
    restored: Option<Arc<View>>,
    receipt: Option<Receipt>,
    /// A gateway of the org that asks the follower, present once the org exists; and the number of
    /// its answers.
    gateway: Option<Gateway>,
    gateways: usize,
    /// The same credential as an AuthZEN client, and the number of its evaluations.
    authzen: Option<Authzen>,
    evaluations: usize,
    web: (String, PathBuf),
    /// What was asked since the last change.
    asked: Vec<Question>,
}

type Answer = Result<String, Box<dyn Error>>;

impl<'a> Scenario<'a> {
    fn new(cluster: &'a Cluster, leader: u64, follower: u64) -> Self {
        let mut state = State { cluster_version: VersionRange::SUPPORTED.max, ..State::default() };
        let init = Command::InitCluster {
            cluster: "scenario".into(),
            operator: Secret::TokenHash([1; 32]),
        };
        let init = envelope(Actor::System, init);
        let mut original = Original::default();
        let done = execute(&mut state, &init);
        let commit = original.commit_effects(&done, &state);
        tokio::task::block_in_place(|| Handle::current().block_on(commit));
        assert!(matches!(done.outcome, Outcome::Committed { .. }), "{:?}", done.outcome);
        let index = Index::build(&state);
        let web = (cluster.node(follower).web_addr.clone(), cluster.ca());
        let (leader, follower) = (&cluster.node(leader).caller, &cluster.node(follower).caller);
        Self {
            leader,
            follower,
            state,
            index,
            original,
            restored: None,
            receipt: None,
            gateway: None,
            gateways: 0,
            authzen: None,
            evaluations: 0,
            web,
            asked: Vec::new(),
        }
    }

    /// Runs a command in memory and in the cluster, and asserts that both give the same answer.
    fn command(&mut self, command: Command) -> Answer {
        let proposed = envelope(Actor::Credential(code("operator-1")), command.clone());
        let done = execute(&mut self.state, &proposed);
        Handle::current().block_on(self.original.commit_effects(&done, &self.state));
        self.restored = None;
        if !done.changes.is_empty() {
            self.asked.clear();
        }
        self.index.apply(&self.state, &done.changes);
        let here = match &done.outcome {
            Outcome::Committed { changed, warnings, .. } => {
                committed(*changed, warnings.iter().map(|w| w.to_string()))
            }
            Outcome::Rejected(rejection) => format!("rejected: {}", rejection.code),
        };
        let reply = Handle::current()
            .block_on(self.leader.submit(request(new_id(), &command)))
            .map_err(|why| why.to_string())?;
        let there = match reply {
            SubmitReply::Committed { receipt, changed, warnings, .. } => {
                self.receipt = Some(receipt);
                committed(changed, warnings)
            }
            SubmitReply::Rejected(rejection) => format!("rejected: {}", rejection.code),
            SubmitReply::Unknown { message } => return Err(format!("unknown: {message}").into()),
        };
        if here != there {
            Err(format!("the model says `{here}`, the cluster `{there}`").into())
        } else {
            Ok(there)
        }
    }

    /// Asks on every path, and asserts that all answers are the same.
    fn question(&mut self, args: &[Argument], explained: bool) -> Answer {
        let at = self.receipt.clone().map_or(At::Linearizable, At::AtLeast);
        let sent = question::parse(args, ORG, at)?;
        let asked = question::request(&sent)?;
        let restored = match &self.restored {
            Some(view) => view.clone(),
            None => {
                self.restored.insert(Handle::current().block_on(self.original.restored())).clone()
            }
        };
        let (here, there) = (&self.state, &restored.state);
        let mut answers = vec![
            ("the reference", said(evaluate::decide(here, &asked), here, &asked)),
            ("the index", said(decide::decide(&self.index, &asked), here, &asked)),
            (
                "the index, built anew",
                said(decide::decide(&Index::build(here), &asked), here, &asked),
            ),
            ("the reference, restored", said(evaluate::decide(there, &asked), there, &asked)),
            ("the index, restored", said(decide::decide(&restored.index, &asked), there, &asked)),
        ];
        for (name, caller) in [("the leader", self.leader), ("a follower", self.follower)] {
            let reply = Handle::current().block_on(caller.check(sent.clone()));
            answers.push((name, said_by(&reply.map_err(|why| why.to_string())?)));
        }
        // The follower has the revision by now. Gateways can only ask about calls, without further
        // context.
        if let (Some(gateway), Ask::Endpoint { method, path }, true, true) =
            (&self.gateway, asked.ask, sent.context == CheckContext::default(), asked.org == ORG)
        {
            let question =
                Asked { method, path, subject: Some(&sent.subject), authorization: None };
            let verdict = evaluate::decide(here, &asked).verdict();
            for (name, answer) in [
                ("forward-auth", Handle::current().block_on(gateway.nginx(question))?),
                ("Envoy", Handle::current().block_on(gateway.envoy(question))?),
            ] {
                let status = match verdict {
                    Verdict::Permit => 200,
                    Verdict::Deny => 403,
                    Verdict::Indeterminate => 503,
                };
                assert_eq!(answer.status, status, "{name}: {question:?}: {answer:?}");
                answers.push((name, said_by(&answer.reply)));
                self.gateways += 1;
            }
        }
        if let Some((client, body)) = self.authzen.as_ref().zip(authzen::evaluation(&sent, &asked))
        {
            let answer = Handle::current().block_on(authzen::ask(client, &sent, body));
            answers.push(("AuthZEN", said_by(&answer)));
            self.evaluations += 1;
        }
        if answers.windows(2).any(|pair| pair[0].1 != pair[1].1) {
            return Err(format!("the answers differ: {answers:?}").into());
        }
        let verdict = evaluate::decide(&self.state, &asked).verdict();
        let said = answers[0].1.clone();
        self.asked.push(Question { request: sent.clone(), said });
        let mut lines = vec![format!("{verdict}: {}", answers[0].1)];
        if explained {
            let local = explain(&self.state, &asked);
            let reply = Handle::current().block_on(self.follower.explain(sent.clone()));
            let remote = reply
                .map_err(|why| why.to_string())?
                .explanation
                .ok_or("the cluster gave no chain")?;
            if local != remote {
                return Err(format!("the explanations differ: {local:#?}\n{remote:#?}").into());
            }
            lines.push(local.sentence.clone());
            lines.extend(
                local.remedies.iter().map(|remedy| format!("suggested fix: {}", remedy.text)),
            );
        }
        Ok(lines.join("\n"))
    }
}

impl goldenscript::Runner for Scenario<'_> {
    type Command = goldenscript::Command;

    fn run(&mut self, command: &goldenscript::Command, _: &Context) -> Answer {
        let org = ORG;
        let args = command.args.as_slice();
        let words = positional_words(args);
        let value = |key: &str| value_of(args, key);
        let is_true = |key: &str| value(key) == Some("true");

        match (command.name.as_str(), words.as_slice()) {
            ("check", _) => self.question(args, false),
            ("coverage", []) => {
                Ok(format!("gateways: {}, AuthZEN: {}", self.gateways, self.evaluations))
            }
            ("explain", _) => self.question(args, true),
            ("org", []) => {
                let answer = self.command(seed::org(org))?;
                let (key, _) = Handle::current().block_on(Gateway::credential(self.leader, org));
                self.gateway = Some(Gateway::new(&self.web.0, &self.web.1, Some(&key)));
                self.authzen = Some(Authzen::new(&self.web.0, &self.web.1, key.reveal()));
                Ok(answer)
            }
            ("zones", codes) => self.command(seed::zones(org, codes)),
            ("stores", codes) => {
                let mut command = seed::stores(org, codes);
                if let (Some(zone), Command::PutStores { rows, .. }) = (value("zone"), &mut command)
                {
                    let zone: ZoneCode = zone.parse()?;
                    rows.iter_mut().for_each(|row| row.zone = Field::To(zone.clone()));
                }
                self.command(command)
            }
            ("tills", ids) => self.command(seed::tills(org, ids)),
            ("endpoint", [method, path]) => {
                let class = value("class").map_or(Ok(Class::Data), str::parse)?;
                let row = seed::endpoint(
                    method,
                    path,
                    value("resource"),
                    class,
                    value("level").map(str::parse).transpose()?,
                );
                let row = people::routes(row, args, org)?;
                self.command(Command::PutEndpoints {
                    org: org.parse()?,
                    mode: PutMode::Import,
                    rows: vec![row],
                })
            }
            ("group", [name]) => {
                let command = Command::CreateGroup {
                    org: org.parse()?,
                    name: name.parse()?,
                    description: "".into(),
                    grants: grants(args)?,
                };
                self.command(command)
            }
            ("edit", [group]) => {
                let name = value("name").map(str::parse).transpose()?;
                let widen = value("widen").map(cell_of).transpose()?.into_iter().collect();
                let command = Command::EditGroup {
                    org: org.parse()?,
                    group: (*group).into(),
                    name,
                    description: None,
                    cells: grants(args)?,
                    widen,
                };
                self.command(command)
            }
            ("deactivate", [group]) => {
                self.command(Command::DeactivateGroup { org: org.parse()?, group: (*group).into() })
            }
            ("reactivate", [group]) => {
                self.command(Command::ReactivateGroup { org: org.parse()?, group: (*group).into() })
            }
            ("default", [group]) => {
                let command = Command::SetDefault {
                    org: org.parse()?,
                    group: Some((*group).into()),
                    observe: is_true("observe"),
                };
                self.command(command)
            }
            ("default", []) => self.command(seed::default(org, None)),
            ("allocate", stores) if value("till").is_some() => {
                let (store, till) = value("till")
                    .and_then(|till| till.split_once('/'))
                    .ok_or("`till=STORE/TILL`")?;
                let stores = stores.iter().map(|s| s.parse()).collect::<Result<_, _>>()?;
                let tills = vec![(store.parse()?, till.parse()?)];
                self.command(Command::Allocate {
                    org: org.parse()?,
                    stores,
                    tills,
                    group: value("group").map(GroupRef::from),
                    observe: false,
                })
            }
            ("allocate", stores) => {
                let stores = stores.iter().map(|s| s.parse()).collect::<Result<_, _>>()?;
                let group = value("group").map(GroupRef::from);
                self.command(Command::Allocate {
                    org: org.parse()?,
                    stores,
                    tills: Vec::new(),
                    group,
                    observe: is_true("observe"),
                })
            }
            ("move", []) => {
                let (store, till) = value("till")
                    .and_then(|till| till.split_once('/'))
                    .ok_or("`till=STORE/TILL`")?;
                let to = value("to").ok_or("`to=STORE`")?.parse()?;
                self.command(Command::MoveTill {
                    org: org.parse()?,
                    store: store.parse()?,
                    till: till.parse()?,
                    to,
                })
            }
            ("remove", []) => {
                let target = match (value("zone"), value("control"), value("set")) {
                    (Some(zone), ..) => ObjectId::Zone(org.parse()?, zone.parse()?),
                    (None, Some(control), _) => ObjectId::Control(org.parse()?, control.parse()?),
                    (None, None, Some(set)) => ObjectId::Set(org.parse()?, set.parse()?),
                    (None, None, None) => target(args)?,
                };
                self.command(Command::Remove { target, force: is_true("force") })
            }
            ("suspend", _) => self.command(Command::Suspend { target: target(args)? }),
            ("resume", _) => self.command(Command::Resume { target: target(args)? }),
            (other, words) => match people::command(org, other, words, args)? {
                Some(command) => self.command(command),
                None => {
                    Err(format!("`{other}` with {words:?} is no command of these scripts").into())
                }
            },
        }
    }
}

fn positional_words(args: &[Argument]) -> Vec<&str> {
    let words = args.iter().filter_map(|arg| match arg {
        Argument::Positional(word) => Some(word.as_str()),
        _other => None,
    });
    words.collect()
}

/// The value of the argument `key=VALUE`.
fn value_of<'a>(args: &'a [Argument], key: &str) -> Option<&'a str> {
    args.iter().find_map(|arg| match arg {
        Argument::KeyValue(name, value) if name == key => Some(value.as_str()),
        Argument::KeyValue(..) | Argument::Positional(_) => None,
        _other => None,
    })
}

/// The object that a line names.
fn target(args: &[Argument]) -> Result<ObjectId, Box<dyn Error>> {
    let org = ORG;
    let value = |key: &str| value_of(args, key);

    if let Some(user) = value("user") {
        return Ok(ObjectId::User(org.parse()?, user.parse()?));
    }
    if let Some(application) = value("application") {
        return Ok(ObjectId::Application(org.parse()?, application.parse()?));
    }
    Ok(match (value("store"), value("till").and_then(|till| till.split_once('/'))) {
        (Some(store), None) => seed::store_id(org, store),
        (None, Some((store, till))) => seed::till_id(org, store, till),
        (None, None) if positional_words(args) == ["org"] => ObjectId::Org(org.parse()?),
        (None, None) | (Some(_), Some(_)) => {
            return Err("name `store=`, `till=STORE/TILL`, `user=`, `application=` or `org`".into());
        }
    })
}

/// Parses cells, which are written `Customer=RW`, `Store/config=R` or
/// `Customer="RW only GET /v2/customers/{}"`.
fn grants(args: &[Argument]) -> Result<Vec<Grant>, Box<dyn Error>> {
    let cells = args.iter().filter_map(|arg| match arg {
        Argument::KeyValue(cell, levels) if cell != "name" && cell != "widen" => {
            Some((cell, levels))
        }
        Argument::KeyValue(..) | Argument::Positional(_) => None,
        _other => None,
    });
    cells.map(|(cell, levels)| grant(cell, levels)).collect()
}

/// Parses a resource, with its class if that isn't Data.
fn cell_of(text: &str) -> Result<(ResourceId, Class), Box<dyn Error>> {
    let (resource, class) = text
        .rsplit_once('/')
        .map_or((text, Ok(Class::Data)), |(resource, class)| (resource, class.parse()));
    Ok((resource.parse()?, class?))
}

fn grant(cell: &str, text: &str) -> Result<Grant, Box<dyn Error>> {
    let (resource, class) = cell_of(cell)?;
    let endpoints =
        |text: &str| text.split(", ").map(str::parse).collect::<Result<Vec<EndpointId>, _>>();
    let (levels, narrow) = match (text.split_once(" only "), text.split_once(" except ")) {
        (Some((levels, only)), _) => (levels, Some(Narrow::Only(endpoints(only)?))),
        (None, Some((levels, except))) => (levels, Some(Narrow::Except(endpoints(except)?))),
        (None, None) => (text, None),
    };
    Ok(Grant { resource, class, levels: levels.parse()?, narrow })
}

fn envelope(actor: Actor, command: Command) -> Envelope {
    let id = new_id();
    Envelope {
        request_id: id,
        actor,
        proposed_at: id.made_at(),
        reads: Vec::new(),
        reason: None,
        job: None,
        command,
    }
}

/// The output of a command that was committed: nothing but warnings, or that nothing changed.
fn committed(changed: bool, warnings: impl IntoIterator<Item = String>) -> String {
    let mut lines = if changed { Vec::new() } else { vec!["nothing to change".to_owned()] };
    lines.extend(warnings.into_iter().map(|warning| format!("warning: {warning}")));
    lines.join("\n")
}
