//! Three nodes of etcd, to be measured under the same load. They have etcd's default settings, and
//! TLS among them and to the caller.
//!
//! The messages are those of `api/etcdserverpb/rpc.proto` in etcd's source, with the fields that
//! are needed here.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use bailiwick_pdp::http::grpc::frame;
use prost::Message;

use super::failover::{self, Failover};
use super::load::{Load, Writer};
use super::report::Row;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{BOUND, ports, process, until};

const NODES: usize = 3;
/// Bytes of a value: about those of an allocation in the nodes' log.
const VALUE_BYTES: usize = 256;
/// Bytes before a message of gRPC.
const HEAD: usize = 5;

#[derive(Message)]
struct PutRequest {
    #[prost(bytes, tag = 1)]
    key: Vec<u8>,
    #[prost(bytes, tag = 2)]
    value: Vec<u8>,
}

#[derive(Message)]
struct StatusResponse {
    #[prost(message, required, tag = 1)]
    header: ResponseHeader,
    #[prost(uint64, tag = 4)]
    leader: u64,
}

#[derive(Message)]
struct ResponseHeader {
    #[prost(uint64, tag = 2)]
    member_id: u64,
}

/// The nodes. They are killed on drop.
pub struct Etcd {
    processes: Vec<Child>,
    ca: PathBuf,
    /// The client address of each node.
    clients: Vec<String>,
}

impl Etcd {
    /// Starts them with their data in `directory`, and waits for a leader. The certificates
    /// `n1.pem…` and their keys lie beside `ca`.
    pub async fn start(directory: &Path, ca: &Path) -> Result<Self, String> {
        let addresses: Vec<String> =
            ports::free(2 * NODES).iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let (clients, peers) = addresses.split_at(NODES);
        let members: Vec<String> =
            (1..).zip(peers).map(|(id, peer)| format!("n{id}=https://{peer}")).collect();
        let mut etcd = Self { processes: Vec::new(), ca: ca.to_owned(), clients: clients.to_vec() };
        for (id, (client, peer)) in (1..).zip(clients.iter().zip(peers)) {
            let name = format!("n{id}");
            let [certificate, key] =
                ["pem", "key"].map(|kind| ca.with_file_name(&name).with_extension(kind));
            let mut command = Command::new("etcd");
            command.args([
                "--name",
                &name,
                "--initial-cluster",
                &members.join(","),
                "--peer-client-cert-auth",
            ]);
            command.args(
                ["--listen-client-urls", "--advertise-client-urls"]
                    .map(|flag| format!("{flag}=https://{client}")),
            );
            command.args(
                ["--listen-peer-urls", "--initial-advertise-peer-urls"]
                    .map(|flag| format!("{flag}=https://{peer}")),
            );
            for prefix in ["--", "--peer-"] {
                command
                    .arg(format!("{prefix}cert-file"))
                    .arg(&certificate)
                    .arg(format!("{prefix}key-file"))
                    .arg(&key);
            }
            command
                .arg("--peer-trusted-ca-file")
                .arg(ca)
                .arg("--data-dir")
                .arg(directory.join(format!("etcd-{name}")));
            command.stderr(
                File::create(directory.join(format!("etcd-{name}.log")))
                    .map_err(|why| why.to_string())?,
            );
            process::prepare(&mut command);
            etcd.processes.push(command.spawn().map_err(|why| {
                format!("`etcd`, of Debian's etcd-server, can't be started: {why}")
            })?);
        }
        etcd.leader().await;
        Ok(etcd)
    }

    fn connect(&self, node: usize) -> Web {
        Web::new(&self.clients[node], Some(&self.ca))
    }

    async fn leader(&self) -> usize {
        until("a leader of etcd", BOUND, async || {
            for node in 0..NODES {
                let status: StatusResponse =
                    call(&self.connect(node), "Maintenance/Status", &()).await?;
                if status.leader == status.header.member_id {
                    return Ok(node);
                }
            }
            Err("none leads".to_owned())
        })
        .await
    }

    /// Kills the leader.
    pub async fn fail_over(mut self) -> Result<Failover, String> {
        let leader = self.leader().await;
        let survivor = self.connect((leader + 1) % NODES);
        failover::measure("etcd", &survivor, || drop(self.processes[leader].kill())).await
    }

    /// Loads the leader. An allocation is the name of a group under the name of a store.
    pub async fn run(&self, load: Load) -> Row {
        let leader = self.leader().await;
        let connections: Vec<Web> = (0..load.connections()).map(|_| self.connect(leader)).collect();
        load.run("etcd", &connections, || {
            self.processes.iter().map(|node| process::processor_time(node.id())).sum()
        })
        .await
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        self.processes.iter_mut().for_each(|node| drop(node.kill().and_then(|()| node.wait())));
    }
}

impl Writer for Web {
    async fn write(&self, store: &str, group: &str) -> Option<bool> {
        call(
            self,
            "KV/Put",
            &PutRequest { key: store.into(), value: format!("{group:VALUE_BYTES$}").into() },
        )
        .await
        .ok()
        .map(|()| true)
    }
}

async fn call<M: Message + Default>(
    node: &Web,
    method: &str,
    request: &impl Message,
) -> Result<M, String> {
    let headers = [("content-type", "application/grpc"), ("te", "trailers")];
    let reply =
        node.send("POST", &format!("/etcdserverpb.{method}"), &headers, frame(request)).await?;
    let is_ok = reply.trailers.get("grpc-status").is_some_and(|status| status == "0");
    let message = reply.body.get(HEAD..).filter(|_| is_ok).ok_or_else(|| format!("{reply:?}"))?;
    M::decode(message).map_err(|why| why.to_string())
}
