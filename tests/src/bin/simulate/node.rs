//! One node on a simulated machine: its configuration and disk, and the process that serves it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;
use std::{fs, io};

use bailiwick_node::config::Config;
use bailiwick_node::server::{Host, serve};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_rpc::net::Net;
use bailiwick_storage::engine::Database;
use bailiwick_storage::{
    AuditReader, Driver, Fault, Identity, IdentityExpectation, LeaderId, LogReader, MemoryDisk,
    Opened, Storage, TypeConfig, UsageRead, UsageStore, Views,
};
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use openraft::storage::{RaftLogReader, RaftLogStorage};
use tokio::runtime::Builder;
use tokio::signal::unix::SignalKind;
use tokio_util::sync::CancellationToken;

use crate::invariants::{Invariant, ensure, violated};
use crate::machine::{Machine, Process};
use crate::network::{self, Network, UNACKNOWLEDGED_MAX};
use crate::syscalls;

/// How a node's process ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Crash {
    /// The log keeps everything that was written. The state keeps what it has flushed, or more.
    Kill,
    /// Both databases may lose their unsynced batches, and peers are not told.
    PowerLoss,
}

/// A node, running or not.
pub struct Node {
    pub machine: &'static Machine,
    pub config: Config,
    pub disk: MemoryDisk,
    /// The candidate that the node has promised its vote to.
    pub promised: Option<LeaderId>,
    /// Whether the data directory was wiped or replaced by an older copy.
    pub has_lost_data: bool,
    pub run: Option<Arc<Run>>,
}

/// A copy of a stopped node's data directory.
#[derive(Clone)]
pub struct DiskCopy {
    disk: MemoryDisk,
    files: BTreeMap<OsString, Vec<u8>>,
    snapshots: BTreeMap<OsString, Vec<u8>>,
}

/// The host of one process.
pub struct Run {
    pub process: &'static Process,
    pub terminate: CancellationToken,
    disk: MemoryDisk,
    promised: Option<LeaderId>,
    storage: OnceLock<OpenStorage>,
}

/// What the simulation can see of a node's storage.
pub struct OpenStorage {
    pub views: Views,
    pub audit: AuditReader,
    /// Never dropped, because the last reader waits for a thread that may have been killed.
    log: &'static Mutex<LogReader>,
}

impl Node {
    /// Creates a node with an empty disk.
    pub fn new(machine: &'static Machine, config: Config) -> Self {
        let disk = empty_disk(&config);
        Self { machine, config, disk, promised: None, has_lost_data: false, run: None }
    }

    /// Starts a process.
    pub fn start(&mut self) -> Arc<Run> {
        let run = Arc::new(Run {
            process: Process::new(self.machine),
            terminate: CancellationToken::new(),
            disk: self.disk.clone(),
            promised: self.promised,
            storage: OnceLock::new(),
        });
        let config = Config { data: self.disk.directory().to_owned(), ..self.config.clone() };
        let (host, process) = (run.clone(), run.process);
        syscalls::spawn(process, move || {
            process.exited(serve(host, config, false).map_err(|error| error.to_string()));
        });
        self.run.insert(run).clone()
    }

    /// Ends the process, if there is one.
    pub fn crash(&mut self, crash: Crash) {
        let Some(run) = self.run.take() else { return };
        run.process.kill();
        self.promised = run.storage().map_or(self.promised, OpenStorage::promised);
        let survivors = |database, unsynced| match (crash, database) {
            (Crash::Kill, Database::Raft) => unsynced,
            _ => [0, rand::random_range(0..=unsynced), unsynced][rand::random_range(0..3)],
        };
        self.disk = self.disk.after_crash(survivors).unwrap_or_else(|fault| {
            violated(Invariant::Reopening, format_args!("node {}: {fault}", self.config.node))
        });
        let noticed_within = match crash {
            Crash::Kill => Duration::from_millis(3),
            Crash::PowerLoss => UNACKNOWLEDGED_MAX,
        };
        let noticed_after = rand::random_range(Duration::ZERO..noticed_within);
        tokio::spawn(network::disconnect(run.process, noticed_after));
    }

    /// Copies the data directory of this stopped node.
    pub fn copy_disk(&self) -> DiskCopy {
        let directory = self.disk.directory();
        DiskCopy {
            disk: self.disk.after_power_loss().expect("a whole disk"),
            files: read_files(directory),
            snapshots: read_files(&directory.join("snapshots")),
        }
    }

    /// Replaces the data of this stopped node with a copy, or with nothing.
    pub fn lose_data(&mut self, copy: Option<DiskCopy>) {
        (self.has_lost_data, self.promised) = (true, None);
        self.disk = match copy {
            None => empty_disk(&self.config),
            Some(DiskCopy { disk, files, snapshots }) => {
                replace_files(disk.directory(), &files);
                replace_files(&disk.directory().join("snapshots"), &snapshots);
                disk
            }
        };
    }
}

impl Run {
    /// The storage, once the process has opened it.
    pub fn storage(&self) -> Option<&OpenStorage> {
        self.storage.get()
    }
}

impl OpenStorage {
    /// The candidate that the node has voted for.
    pub fn promised(&self) -> Option<LeaderId> {
        let mut log = self.log.lock().unwrap();
        let vote = RaftLogReader::<TypeConfig>::read_vote(&mut *log).now_or_never();
        vote.expect("the vote is in memory").expect("a vote").map(|vote| vote.leader_id)
    }
}

impl Host for Run {
    fn reload_config(&self) -> Result<Config, Box<dyn std::error::Error + Send + Sync>> {
        Err("a simulated node has no configuration file".into())
    }

    fn runtime(&self) -> Builder {
        let mut builder = Builder::new_multi_thread();
        builder.enable_time();
        builder
    }

    fn net(&self) -> Arc<dyn Net> {
        Arc::new(Network)
    }

    fn open_storage(&self, directory: &Path, owner: &IdentityExpectation) -> Result<Opened, Fault> {
        // As on a real disk, this file tells a later start that the directory is not empty.
        if Identity::read(directory)?.is_none() {
            Identity::new(owner).write(directory)?;
        }

        let node = owner.node;
        let mut opened = Storage::open_disk(&self.disk, Driver::Thread).inspect_err(|fault| {
            let reason = format_args!("node {node}: {fault}");
            ensure(Invariant::Reopening, self.process.has_disk_failed(), reason);
        })?;
        let log = RaftLogStorage::<TypeConfig>::get_log_reader(&mut opened.log).now_or_never();
        let storage = self.storage.get_or_init(|| OpenStorage {
            views: opened.views.clone(),
            audit: opened.audit.clone(),
            log: Box::leak(Box::new(Mutex::new(log.expect("a reader needs no I/O")))),
        });
        let (before, after) = (self.promised, storage.promised());
        let reason = format_args!("node {node} voted for {before:?}, but remembers {after:?}");
        ensure(Invariant::Agreement, after >= before, reason);
        Ok(opened)
    }

    fn open_usage(&self, _: &Path) -> (UsageStore, UsageRead) {
        UsageStore::memory(wall_clock())
    }

    fn signal(&self, kind: SignalKind) -> io::Result<BoxStream<'static, ()>> {
        if kind != SignalKind::terminate() {
            return Ok(stream::pending().boxed());
        }
        Ok(stream::once(self.terminate.clone().cancelled_owned()).chain(stream::pending()).boxed())
    }
}

fn empty_disk(config: &Config) -> MemoryDisk {
    let directory = format!("data-{}-{:08x}", config.node, rand::random::<u32>());
    let owner = IdentityExpectation { cluster: config.cluster.clone(), node: config.node };
    let on_log_sync = || Process::current().sync_database(Database::Raft);
    let on_state_sync = || Process::current().sync_database(Database::State);
    MemoryDisk::create(directory.into(), &owner, on_log_sync, on_state_sync).expect("a new disk")
}

fn read_files(directory: &Path) -> BTreeMap<OsString, Vec<u8>> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter_map(|file| Some((file.file_name(), fs::read(file.path()).ok()?))).collect()
}

fn replace_files(directory: &Path, files: &BTreeMap<OsString, Vec<u8>>) {
    read_files(directory)
        .keys()
        .for_each(|name| fs::remove_file(directory.join(name)).expect("a file"));
    files.iter().for_each(|(name, bytes)| fs::write(directory.join(name), bytes).expect("a file"));
}
