//! A node's interface to the machine that it runs on, which the simulation replaces.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use bailiwick_pdp::freshness::{boot_id, wall_clock};
use bailiwick_rpc::net::{Net, QuietTcp, Tcp};
use bailiwick_storage::{Fault, IdentityExpectation, Opened, Storage, UsageRead, UsageStore};
use futures::StreamExt;
use futures::stream::{BoxStream, poll_fn};
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};

use crate::config::Config;
use crate::error::BoxError;

/// The network, the databases, the signals and the configuration of a node.
pub trait Host: Send + Sync + 'static {
    /// A multi-threaded runtime, with the drivers that the network and the signals need.
    fn runtime(&self) -> Builder;

    fn net(&self) -> Arc<dyn Net>;

    /// The network for a node's HTTPS listener and a follower's polls. Both have their own
    /// timeouts, and keep-alive probes would be most of an idle store's traffic.
    fn web_net(&self) -> Arc<dyn Net> {
        self.net()
    }

    /// Opens the Raft log and the state in a data directory. Blocks.
    fn open_storage(&self, data: &Path, owner: &IdentityExpectation) -> Result<Opened, Fault>;

    /// Opens the grant usage data in a data directory. Blocks.
    fn open_usage(&self, data: &Path) -> (UsageStore, UsageRead);

    /// An ID that changes when the machine boots.
    fn boot_id(&self) -> Option<String> {
        boot_id()
    }

    /// The hardware clock's time since the Unix epoch, if the machine has one that can be read.
    fn hardware_clock(&self) -> Option<Duration> {
        let seconds = fs::read_to_string("/sys/class/rtc/rtc0/since_epoch").ok()?;
        seconds.trim().parse().ok().map(Duration::from_secs)
    }

    /// Installs a signal handler, and returns the signals that it receives.
    fn signal(&self, kind: SignalKind) -> io::Result<BoxStream<'static, ()>>;

    /// Reads the configuration again, and applies its log filter. Blocks.
    fn reload_config(&self) -> Result<Config, BoxError>;
}

/// The operating system, with TCP and RocksDB.
pub(crate) struct System {
    pub load_config: Box<dyn Fn() -> Result<Config, BoxError> + Send + Sync>,
}

impl System {
    /// The host of a follower, which does not reload its configuration.
    pub fn without_config() -> Self {
        Self { load_config: Box::new(|| Err("there is no configuration to reload".into())) }
    }
}

impl Host for System {
    fn runtime(&self) -> Builder {
        let mut builder = Builder::new_multi_thread();
        builder.enable_all();
        builder
    }

    fn net(&self) -> Arc<dyn Net> {
        Arc::new(Tcp)
    }

    fn web_net(&self) -> Arc<dyn Net> {
        Arc::new(QuietTcp)
    }

    fn open_storage(&self, data: &Path, owner: &IdentityExpectation) -> Result<Opened, Fault> {
        Storage::open(data, owner)
    }

    fn open_usage(&self, data: &Path) -> (UsageStore, UsageRead) {
        UsageStore::open(data, wall_clock())
    }

    fn signal(&self, kind: SignalKind) -> io::Result<BoxStream<'static, ()>> {
        let mut signal = signal(kind)?;
        Ok(poll_fn(move |context| signal.poll_recv(context)).boxed())
    }

    fn reload_config(&self) -> Result<Config, BoxError> {
        (self.load_config)()
    }
}
