//! One node with one retailer, and the ways in which the retailer's owner calls it.

use std::fmt::Debug;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{Cli, Cluster, Ran, Settings, seed};
use serde_json::Value;

use super::meter::{Cost, Meter};
use super::retailer::Retailer;

const ORG: &str = "bench";
/// How long a command may take. The deadline of one request is at most a minute, but a command can
/// make many.
const COMMAND_WITHIN: Duration = Duration::from_secs(600);
/// How much of an unexpected answer is reported.
const EXCERPT_CHARS: usize = 300;

pub struct Deployment {
    pub retailer: Retailer,
    pub cluster: Cluster,
    /// The node's process.
    pub pid: u32,
    token: Token,
    cli: Cli,
}

impl Deployment {
    /// Starts the node, and creates the organisation with its owner.
    pub async fn start(settings: Settings, retailer: Retailer) -> Result<Self, String> {
        let program = settings.console_program.clone();
        let cluster = Cluster::start(settings).await;
        let node = cluster.node(1);
        let pid = node.process.pid().ok_or("the node is not running")?;

        let token = Token::generate();
        node.caller.change(&seed::org(ORG)).await;
        node.caller.change(&seed::credential(ORG, "ada", &token)).await;

        let cli = Cli::bare(&program, cluster.directory())
            .with_flag("--nodes", &node.client_addr)
            .with_flag("--ca", &cluster.ca().display().to_string())
            .with_flag("--token-file", &write_file(&cluster, "ada.token", token.reveal())?)
            .with_flag("--org", ORG)
            .with_flag("--deadline", "1m")
            .within(COMMAND_WITHIN);
        Ok(Self { retailer, cluster, pid, token, cli })
    }

    /// Applies the retailer's policy file.
    pub async fn load(&self) -> Result<Cost, String> {
        let text = format!("{:#}", self.retailer.policy_file());
        let file = write_file(&self.cluster, "retailer.json", &text)?;
        let (cost, _) = self.measure_text(&["policy", "apply", &file]).await?;

        let everyone = self.json(&["user-group", "show", "everyone"])?;
        verify("users", count(&everyone["members_total"])?, self.retailer.users)?;
        Ok(cost)
    }

    /// Applies the retailer's policy file, except for its users.
    pub fn load_without_users(&self) -> Result<(), String> {
        let mut policy = self.retailer.policy_file();
        policy.as_object_mut().and_then(|sections| sections.remove("users"));
        self.text(&["policy", "apply", &self.write_file("retailer.json", &format!("{policy:#}"))?])
            .map(drop)
    }

    pub fn write_file(&self, name: &str, text: &str) -> Result<String, String> {
        write_file(&self.cluster, name, text)
    }

    /// Measures a command, and returns its output too.
    pub async fn measure_text(&self, args: &[&str]) -> Result<(Cost, String), String> {
        let meter = Meter::start(self.pid).await?;
        let output = self.text(args)?;
        Ok((meter.stop().await?, output))
    }

    /// Measures a command with `--json`, and returns its output too.
    pub async fn measure_json(&self, args: &[&str]) -> Result<(Cost, Value), String> {
        let meter = Meter::start(self.pid).await?;
        let output = self.json(args)?;
        Ok((meter.stop().await?, output))
    }

    /// Runs a command that must succeed, and returns its output.
    pub fn text(&self, args: &[&str]) -> Result<String, String> {
        let command = args.join(" ");
        let mut words = vec!["--yes"];
        words.extend_from_slice(args);

        // The harness kills a command that takes too long, and then panics.
        let Ok(ran) = catch_unwind(AssertUnwindSafe(|| self.cli.run(&words))) else {
            return Err(format!("`{command}` did not finish within {COMMAND_WITHIN:?}"));
        };
        if ran.code != 0 {
            return Err(format!("`{command}` exited with {}: {}", ran.code, error_message(&ran)));
        }
        Ok(ran.stdout)
    }

    /// Runs a command that must succeed with `--json`, and returns its output.
    pub fn json(&self, args: &[&str]) -> Result<Value, String> {
        let mut words = args.to_vec();
        words.push("--json");
        parse(&self.text(&words)?)
    }

    /// Sends a REST request that must succeed. `path` is relative to the organisation.
    pub async fn rest(&self, method: &str, path: &str, body: String) -> Result<Value, String> {
        let bearer = format!("Bearer {}", self.token.reveal());
        let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
        let ca = self.cluster.ca();
        let web = Web::new(&self.cluster.node(1).web_addr, Some(ca.as_path()));

        let reply = web.send(method, &format!("/v1/orgs/{ORG}/{path}"), &headers, body).await?;
        let text = reply.text();
        if reply.status != 200 {
            return Err(format!("{method} {path} returned {}: {}", reply.status, excerpt(&text)));
        }
        parse(&text)
    }
}

/// Fails if a part of an answer is not as expected.
pub fn verify<A, E>(what: &str, actual: A, expected: E) -> Result<(), String>
where
    A: PartialEq<E> + Debug,
    E: Debug,
{
    if actual == expected {
        return Ok(());
    }
    Err(excerpt(&format!("wrong {what}: expected {expected:?}, but found {actual:?}")))
}

pub fn count(value: &Value) -> Result<usize, String> {
    let count = value.as_u64().ok_or_else(|| format!("expected a count, but found {value}"))?;
    Ok(count as usize)
}

/// Writes a file into the cluster's directory, and returns its path.
fn write_file(cluster: &Cluster, name: &str, text: &str) -> Result<String, String> {
    let path = cluster.directory().join(name).display().to_string();
    std::fs::write(&path, text).map_err(|error| format!("cannot write {path}: {error}"))?;
    Ok(path)
}

fn parse(text: &str) -> Result<Value, String> {
    serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}: {}", excerpt(text)))
}

/// With `--json`, the CLI reports an error on its standard output.
fn error_message(ran: &Ran) -> String {
    let output = parse(&ran.stdout).unwrap_or_default();
    match output["message"].as_str().or(output["rejected"]["message"].as_str()) {
        Some(message) => excerpt(message),
        None => excerpt(&format!("{} {}", ran.stderr, ran.stdout)),
    }
}

fn excerpt(text: &str) -> String {
    let start: String = text.trim().chars().take(EXCERPT_CHARS).collect();
    start.replace('\n', " ")
}
