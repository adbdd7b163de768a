//! Fetches a snapshot for a node that cannot rebuild its damaged state from its own disk.
//!
//! This happens before Raft starts, and needs no leader. The node keeps its log and its vote, and
//! any member's state holds only committed changes, so the node forgets nothing that it promised.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use bailiwick_rpc::api::{ApiError, BackupReply, BackupRequest};
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::{ConnectError, connect_to_peer};
use bailiwick_rpc::identity::PeerIdentity;
use bailiwick_rpc::net::Net;
use bailiwick_rpc::peer::{PEER_SERVICE, PeerClient, PeerFault, PeerFaultCode};
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_rpc::tls::PeerTls;
use bailiwick_storage::{Confirmation, Fault, Receiving, SnapshotFile, snapshot};
use futures::future::BoxFuture;
use tokio::task::block_in_place;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::wire;
use crate::config::Config;

/// The topic of a [`BackupRequest`] between nodes.
pub const TOPIC: &str = "snapshot-fetch";

/// How long a member has to accept a connection.
const CONNECT_WAIT: Duration = Duration::from_secs(2);
/// How long a member has to answer one request.
const CHUNK_WAIT: Duration = Duration::from_secs(30);
/// The pause between two rounds of requests.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long the requests continue even if every member declines, as a busy one may.
const PATIENCE: Duration = Duration::from_secs(10);
/// How often the wait is logged again.
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

/// Why a member has not supplied a snapshot.
enum Failure {
    /// It did not answer, and may yet have one.
    Silent,
    /// It cannot help yet, for this reason.
    Postponed(String),
    /// It has answered, and this is why it cannot help.
    Declined(String),
    /// This node's own disk has failed.
    Local(Fault),
}

/// Asks the other entries of `initial_members` for a snapshot.
pub(crate) struct SnapshotFetch<'a> {
    pub config: &'a Config,
    pub net: &'a dyn Net,
    pub tls: &'a PeerTls,
}

impl SnapshotFetch<'_> {
    /// Fetches a snapshot that covers the log up to `index`. Waits for as long as a member may
    /// yet supply one, and otherwise fails with `damage` and the members' reasons.
    pub async fn fetch(&self, index: u64, damage: &Fault) -> Result<SnapshotFile, Fault> {
        let own = self.config.own_member().map(|(_, member)| member);
        let others = self.config.initial_members.iter().filter(|member| Some(*member) != own);
        let addresses = Vec::from_iter(others.map(|member| member.peer.as_str()));

        let began = Instant::now();
        let mut reminder = began;
        let mut reasons = BTreeMap::new();
        loop {
            let mut obstacles = BTreeMap::new();
            for &address in &addresses {
                match self.fetch_from(address, index).await {
                    Ok(file) => return Ok(file),
                    Err(Failure::Local(fault)) => return Err(fault),
                    Err(Failure::Declined(reason)) => drop(reasons.insert(address, reason)),
                    Err(Failure::Postponed(reason)) => {
                        reasons.remove(address);
                        obstacles.insert(address, reason);
                    }
                    Err(Failure::Silent) => {}
                }
            }

            let is_hopeless = reasons.len() == addresses.len();
            if is_hopeless && (addresses.is_empty() || began.elapsed() >= PATIENCE) {
                return Err(beyond_repair(damage, &reasons));
            }
            if Instant::now() >= reminder {
                reminder = Instant::now() + REMINDER_INTERVAL;
                let Fault { place, cause, .. } = damage;
                warn!(place, cause, "{}{}", Repairing::MESSAGE, list_answers(&obstacles));
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn fetch_from(&self, address: &str, index: u64) -> Result<SnapshotFile, Failure> {
        let client = self.connect(address).await?;
        let directory = snapshot::directory(&self.config.data);
        let mut receiving = Receiving::create(&directory).map_err(Failure::Local)?.using_reserve();

        // A reply without an ID means that the member is still writing the file.
        let mut request = BackupRequest { index: Some(index), ..BackupRequest::default() };
        loop {
            let BackupReply { id, bytes, data, .. } = ask(&client, &request).await?;
            block_in_place(|| receiving.write_chunk(request.offset, &data))
                .map_err(Failure::Local)?;
            if !id.is_empty() && receiving.len() >= bytes {
                break;
            }
            request = BackupRequest { id, offset: receiving.len(), ..request };
        }

        info!(from = address, bytes = receiving.len(), "snapshot fetched");
        block_in_place(|| receiving.finish()).map_err(|fault| match fault.kind {
            kind if kind.is_transient() => Failure::Local(fault),
            // The member replaces a snapshot that has rotted on its disk.
            kind if kind.is_damage() => Failure::Postponed(fault.cause),
            _newer => Failure::Declined(fault.cause),
        })
    }

    async fn connect(&self, address: &str) -> Result<PeerClient, Failure> {
        let client = concat!("bailiwick-node ", env!("CARGO_PKG_VERSION"));
        let incarnation = last_incarnation(&self.config.data);
        let hello = ClientHello::new(PEER_SERVICE, client).of_incarnation(incarnation);

        let connecting = connect_to_peer(self.net, address, self.tls, None, &hello);
        match timeout(CONNECT_WAIT, connecting).await {
            Ok(Ok(link)) => Ok(PeerClient::new(link.client_config(), link.transport()).spawn()),
            Ok(Err(ConnectError::Refused { refusal, .. })) => {
                Err(Failure::Declined(refusal.message))
            }
            Ok(Err(_)) | Err(_) => Err(Failure::Silent),
        }
    }
}

async fn ask(client: &PeerClient, request: &BackupRequest) -> Result<BackupReply, Failure> {
    let declined = |error: wire::WireError| Failure::Declined(error.to_string());
    let request = wire::encode(request).map_err(declined)?;

    match client.ask(context_within(CHUNK_WAIT), TOPIC.to_owned(), request).await {
        Ok(Ok(reply)) => wire::decode(&reply).map_err(declined),
        Ok(Err(fault)) if fault.code == PeerFaultCode::UNAVAILABLE => {
            Err(Failure::Postponed(fault.message))
        }
        Ok(Err(fault)) => Err(Failure::Declined(fault.message)),
        Err(_broken) => Err(Failure::Silent),
    }
}

/// Converts this node's refusal to send a snapshot, so that the member knows whether to wait.
pub(super) fn refusal(error: ApiError) -> PeerFault {
    let will_pass = [ApiError::DISK_FULL, ApiError::OVERLOADED, ApiError::BACKUP_GONE];
    let code = match will_pass.contains(&&*error.code) {
        true => PeerFaultCode::UNAVAILABLE,
        false => PeerFaultCode::STOPPED,
    };
    PeerFault::new(code, error.message)
}

/// The incarnation that the damaged state belonged to, or 0. A member of another one refuses it.
fn last_incarnation(data: &Path) -> u64 {
    Confirmation::read(data).ok().flatten().map_or(0, |record| record.incarnation)
}

fn list_answers(reasons: &BTreeMap<&str, String>) -> String {
    reasons.iter().map(|(address, reason)| format!(" [{address}: {reason}]")).collect()
}

fn beyond_repair(damage: &Fault, reasons: &BTreeMap<&str, String>) -> Fault {
    let answers = list_answers(reasons);
    let cause = format!(
        "{}, and neither this node nor another in `initial_members` has a snapshot from which to \
         rebuild the state{answers}",
        damage.cause
    );
    Fault::corrupt(&damage.place, cause)
}

/// The peer listener's handler during a fetch. It refuses everyone, so that `cluster status` shows
/// the reason, and other damaged nodes do not wait for this one.
pub(crate) struct Repairing;

impl Repairing {
    /// What is wrong, and what to do.
    pub const MESSAGE: &str = "this node's state is damaged, and it is fetching a snapshot from \
        another member: start the other members, and delete nothing";
}

impl Handler<PeerIdentity> for Repairing {
    type Admitted = ();

    fn services(&self) -> &[&'static str] {
        &[PEER_SERVICE]
    }

    fn admit(&self, _: &ClientHello, _: &PeerIdentity) -> Result<(), Refusal> {
        Err(Refusal::new(RefusalCode::UNAVAILABLE, Self::MESSAGE))
    }

    fn serve(&self, _: Connection<PeerIdentity>, (): ()) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }
}
