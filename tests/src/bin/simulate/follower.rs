//! A follower on the spare machine, and the application that calls it.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use bailiwick_client::Change;
use bailiwick_node::config::{Config, FollowerConfig};
use bailiwick_node::lease::Packed;
use bailiwick_node::server::Host;
use bailiwick_pdp::http::{REVISION, STALENESS};
use bailiwick_policy::command::Command;
use bailiwick_policy::follower::{Follower, create};
use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::place::Place;
use bailiwick_rpc::api::At;
use bailiwick_rpc::net::Net;
use bailiwick_rpc::token::Token;
use bailiwick_storage::{Fault, IdentityExpectation, Opened, UsageRead, UsageStore};
use bailiwick_tests::harness::code;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Builder;
use tokio::signal::unix::SignalKind;

use crate::history::Read;
use crate::machine::{Machine, Process};
use crate::network::{self, LOOPBACK_PORT, Link, Network};
use crate::scheduler::now;
use crate::workload::{CALL, ORG, Workload, subjects};
use crate::world::{World, eventually};
use crate::{syscalls, trace};

pub const ID: &str = "shop";
const DATA: &str = "copy";

pub struct Shop {
    pub machine: &'static Machine,
    /// The configuration of the next boot.
    pub config: FollowerConfig,
    gateway: Token,
    process: &'static Process,
}

/// The host of one boot.
struct Boot(u64);

impl Shop {
    /// Creates a follower of the whole organisation, and waits until it decides.
    pub async fn open(world: &World, workload: &Workload) -> Self {
        let (key, gateway, mut settings) =
            (Token::generate(), Token::generate(), Follower::new(Place::Org));
        settings.enforcement_points.insert(code("gate"));
        let mut change = create(&code(ORG), [(code(ID), Secret::TokenHash(key.hash()), settings)]);
        let (kind, secret) = (
            CredentialKind::EnforcementPoint { org: code(ORG), place: None },
            Secret::TokenHash(gateway.hash()),
        );
        change.commands.push(Command::CreateCredential {
            id: code("gate"),
            label: code("Gate"),
            kind,
            secret,
        });
        workload.submit(&world.operator, Change::new(change.into_command())).await;
        fs::write("shop.token", key.reveal()).expect("a file");

        let machine = world.machine(world.settings.nodes + 1);
        let config = FollowerConfig {
            upstream: Vec::from_iter(
                world.installed().iter().map(|it| format!("https://machine-{it}:7420")),
            )
            .join(","),
            ca: "ca.pem".into(),
            token_file: "shop.token".into(),
            data: DATA.into(),
            plain_listen: Some(format!("machine-{}{LOOPBACK_PORT}", machine.index)),
            // The machine's clock keeps running while it is off.
            require_hardware_clock: Some(false),
            ..FollowerConfig::default()
        };
        let shop = Self { machine, process: boot(machine, config.clone()), config, gateway };
        shop.reaches(Revision(0)).await;
        shop
    }

    /// Cuts the power, which tears the files that are being written, and boots again.
    pub fn reboot(&mut self) {
        trace::event("the follower loses power");
        self.process.kill();
        tokio::spawn(network::disconnect(self.process, Duration::ZERO));
        for file in fs::read_dir(DATA).expect("a directory").flatten().map(|it| it.path()) {
            match file.extension().and_then(|it| it.to_str()) {
                Some("tmp") => fs::write(&file, "torn").expect("a file"),
                // The blocked threads of the old process keep their lock.
                Some("lock") => fs::remove_file(&file).expect("a file"),
                _synced => {}
            }
        }
        self.process = boot(self.machine, self.config.clone());
    }

    /// Whether a file is being replaced.
    pub fn is_writing(&self) -> bool {
        fs::read_dir(DATA)
            .expect("a directory")
            .flatten()
            .any(|it| it.path().extension() == Some("tmp".as_ref()))
    }

    /// Whether any file holds a text, compressed or not.
    pub fn disk_has(&self, text: &str) -> bool {
        fs::read_dir(DATA).expect("a directory").flatten().any(|file| {
            let packed = Packed::from(bytes::Bytes::from(fs::read(file.path()).expect("a file")));
            format!("{:?} {:?}", packed.bytes, packed.unpack()).contains(text)
        })
    }

    /// The links between the shop and some machines.
    pub fn links(&self, machines: &[usize]) -> BTreeSet<Link> {
        machines
            .iter()
            .flat_map(|it| [(*it, self.machine.index), (self.machine.index, *it)])
            .collect()
    }

    /// Checks all tills. Returns `None` if the answer is indeterminate.
    pub async fn read(&self) -> Option<Read> {
        let till = |subject: String| json!({"subject": {"type": "till", "id": subject.strip_prefix("till:")}});
        let evaluations = Vec::from_iter(subjects().into_iter().map(till));
        let body = json!({"action": {"name": CALL.0}, "resource": {"type": "endpoint", "id": CALL.1}, "evaluations": evaluations, "options": {"include_reasons": true}});
        let sent = now();
        let response = eventually("the follower responds", async || {
            self.post(&body.to_string()).await.map_err(|it| it.to_string())
        })
        .await;
        if response.starts_with("HTTP/1.1 503") {
            return None;
        }
        let (head, body) = response.split_once("\r\n\r\n").expect(&response);
        let header = |name| {
            head.lines().find_map(|it| it.strip_prefix(name)?[2..].parse().ok()).expect(&response)
        };
        let body: Value = serde_json::from_str(body).expect(&response);
        let answers = body["evaluations"].as_array().expect(&response).iter();
        let reasons = answers
            .map(|it| it["context"]["reason"].as_str().expect(&response).to_owned())
            .collect();
        let (revision, staleness) =
            (Revision(header(REVISION)), Duration::from_millis(header(STALENESS)));
        Some(Read { at: At::Local, sent, revision, staleness, reasons })
    }

    pub async fn reaches(&self, revision: Revision) -> Read {
        eventually(&format!("the follower has revision {revision}"), async || {
            match self.read().await {
                Some(read) if read.revision >= revision => Ok(read),
                other => Err(format!("{other:?}")),
            }
        })
        .await
    }

    async fn post(&self, body: &str) -> io::Result<String> {
        let mut stream =
            Network.connect(self.config.plain_listen.as_ref().expect("a listener")).await?;
        let (key, length, mut response) = (self.gateway.reveal(), body.len(), String::new());
        let request = format!(
            "POST /access/v1/evaluations HTTP/1.1\r\nhost: shop\r\nconnection: close\r\n\
             authorization: Bearer {key}\r\ncontent-type: application/json\r\n\
             content-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).await?;
        stream.read_to_string(&mut response).await?;
        Ok(response)
    }
}

fn boot(machine: &'static Machine, config: FollowerConfig) -> &'static Process {
    let (process, host) = (Process::new(machine), Boot(rand::random()));
    syscalls::spawn(process, move || {
        bailiwick_node::follower::serve(&host, &config).expect("the follower runs")
    });
    process
}

impl Host for Boot {
    fn runtime(&self) -> Builder {
        let mut builder = Builder::new_multi_thread();
        builder.enable_time();
        builder
    }

    fn net(&self) -> Arc<dyn Net> {
        Arc::new(Network)
    }

    fn boot_id(&self) -> Option<String> {
        Some(self.0.to_string())
    }

    fn hardware_clock(&self) -> Option<Duration> {
        None
    }

    fn signal(&self, _: SignalKind) -> io::Result<BoxStream<'static, ()>> {
        Ok(stream::pending().boxed())
    }

    fn open_storage(&self, _: &Path, _: &IdentityExpectation) -> Result<Opened, Fault> {
        unreachable!("a follower has no database")
    }

    fn open_usage(&self, _: &Path) -> (UsageStore, UsageRead) {
        unreachable!("a follower has no database")
    }

    fn reload_config(&self) -> Result<Config, Box<dyn std::error::Error + Send + Sync>> {
        unreachable!("a follower does not reload")
    }
}
