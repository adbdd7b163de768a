//! Network namespaces for nodes, one each, joined by a bridge that the test itself is on too. They
//! are made for one test and deleted when it ends. What a killed test has left behind is deleted by
//! the next one.

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::link;

/// The number of [`Namespaces`] that this process has made. Each has its own names and addresses.
static MADE: AtomicU32 = AtomicU32::new(0);
/// The start of the names of all bridges and namespaces here. The process id of the test and a
/// letter follow.
const PREFIX: &str = "bwt";
/// An address range that is reserved for benchmarks of networks, so no real route leads there.
const RANGE: &str = "198.18";
/// The ports of every node, on its own address.
const PORTS: [u16; 3] = [7_400, 7_410, 7_420];

/// The bridge and its namespaces.
#[derive(Debug)]
pub struct Namespaces {
    /// The process id and a letter, which make the names unique.
    tag: String,
    /// The third part of all addresses.
    net: u32,
    /// Reserves `net` against other test processes.
    _claim: UnixDatagram,
    made: Vec<u64>,
    round_trip: Duration,
}

impl Namespaces {
    /// Creates the bridge. Returns an error that says why, if this machine can't have one.
    pub fn create() -> Result<Self, String> {
        if std::os::unix::fs::MetadataExt::uid(
            &std::fs::metadata("/proc/self").map_err(|e| e.to_string())?,
        ) != 0
        {
            return Err("network namespaces need root".to_owned());
        }
        ip(&["-V"]).map_err(|why| format!("network namespaces need iproute2: {why}"))?;
        sweep();
        let (pid, count) = (std::process::id(), MADE.fetch_add(1, Ordering::Relaxed));
        let letter = char::from(b'a' + u8::try_from(count % 26).expect("a letter"));
        let (net, claim) = claim_subnet(pid + count)?;
        let this = Self {
            tag: format!("{pid}{letter}"),
            net,
            _claim: claim,
            made: Vec::new(),
            round_trip: Duration::ZERO,
        };
        let bridge = this.bridge();
        ip(&["link", "add", &bridge, "type", "bridge"])?;
        ip(&["addr", "add", &format!("{}/24", this.host(254)), "dev", &bridge])?;
        ip(&["link", "set", &bridge, "up"])?;
        Ok(this)
    }

    /// Delays messages, so that a message between two nodes and its answer take `round_trip`. The
    /// test itself is half as far from each node.
    pub fn apart(mut self, round_trip: Duration) -> Self {
        self.round_trip = round_trip;
        self
    }

    /// Makes a node's namespace; returns where peers, callers and gateways reach the node.
    pub fn add(&mut self, node: u64) -> Result<[String; 3], String> {
        let (name, outside, inside) = (self.name(node), self.outside(node), "eth0");
        ip(&["netns", "add", &name])?;
        self.made.push(node);
        if self.round_trip.is_zero() {
            ip(&["link", "add", &outside, "type", "veth", "peer", "name", inside, "netns", &name])?;
        } else {
            let other = format!("{outside}i");
            // A round trip between two nodes passes through a link four times.
            link::create([&outside, &other], self.round_trip / 4)
                .map_err(|why| format!("a link that takes time: {why}"))?;
            ip(&["link", "set", &other, "netns", &name, "name", inside])?;
        }
        ip(&["link", "set", &outside, "master", &self.bridge(), "up"])?;
        ip(&["-n", &name, "addr", "add", &format!("{}/24", self.host(node)), "dev", inside])?;
        ip(&["-n", &name, "link", "set", inside, "up"])?;
        ip(&["-n", &name, "link", "set", "lo", "up"])?;
        let host = self.host(node);
        Ok(PORTS.map(|port| format!("{host}:{port}")))
    }

    /// Cuts a node off from the network, or joins it again. What is sent to it is lost without an
    /// error.
    pub fn cut(&self, node: u64, off: bool) {
        let outside = self.outside(node);
        ip(&["link", "set", &outside, if off { "nomaster" } else { "master" }]
            .into_iter()
            .chain((!off).then_some(&*self.bridge()))
            .collect::<Vec<_>>())
        .unwrap_or_else(|why| panic!("node {node} can't be cut off: {why}"));
    }

    /// Drops what node `to` sends to `node`, or lets it through again. The other direction isn't
    /// affected.
    pub fn deafen(&self, node: u64, to: u64, off: bool) {
        let (name, from) = (self.name(node), self.host(to));
        let rules = if off {
            format!(
                "add table ip {PREFIX}; add chain ip {PREFIX} heard {{ type filter hook input priority 0; }}; add rule ip {PREFIX} heard ip saddr {from} drop"
            )
        } else {
            format!("delete table ip {PREFIX}")
        };
        // `ip netns exec` would copy the mounts, and keep the disks of a concurrent test busy.
        let mut nft = Command::new("nsenter");
        nft.arg(format!("--net=/run/netns/{name}")).arg("nft").arg(rules);
        let output = nft.output().expect("nsenter is installed");
        assert!(output.status.success(), "{nft:?}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// The name of a node's namespace.
    pub fn name(&self, node: u64) -> String {
        format!("{PREFIX}-{}-n{node}", self.tag)
    }

    /// The end of a node's link that is on the bridge.
    fn outside(&self, node: u64) -> String {
        format!("{}n{node}", self.bridge())
    }

    fn bridge(&self) -> String {
        format!("{PREFIX}{}", self.tag)
    }

    fn host(&self, last: u64) -> String {
        format!("{RANGE}.{}.{last}", self.net)
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        for node in &self.made {
            report_failure(ip(&["netns", "del", &self.name(*node)]));
            if !self.round_trip.is_zero() {
                report_failure(ip(&["link", "del", &self.outside(*node)]));
            }
        }
        report_failure(ip(&["link", "del", &self.bridge()]));
    }
}

/// Reserves a subnet by binding an abstract Unix socket, which the kernel releases when the process
/// exits. The search starts at `first`, to avoid a subnet that has only just been released.
fn claim_subnet(first: u32) -> Result<(u32, UnixDatagram), String> {
    let claim = |net: u32| {
        let address = SocketAddr::from_abstract_name(format!("bailiwick-test-net-{net}")).ok()?;
        Some((net, UnixDatagram::bind_addr(&address).ok()?))
    };
    (first..first + 250)
        .find_map(|net| claim(net % 250))
        .ok_or_else(|| format!("other tests use all subnets of {RANGE}.0.0/16"))
}

/// Prints what couldn't be deleted. That is no reason for a test to fail, but somebody should know.
fn report_failure(done: Result<String, String>) {
    if let Err(why) = done {
        eprintln!("left behind: {why}");
    }
}

/// Deletes what ended test processes have left behind.
fn sweep() {
    let gone = |tag: &str| {
        let pid = tag.trim_end_matches(|c: char| c.is_ascii_lowercase());
        pid.parse::<u32>().is_ok_and(|pid| !Path::new(&format!("/proc/{pid}")).exists())
    };
    for line in ip(&["netns", "list"]).unwrap_or_default().lines() {
        let name = line.split_whitespace().next().unwrap_or_default();
        if name
            .strip_prefix(PREFIX)
            .and_then(|n| n.strip_prefix('-'))
            .and_then(|n| n.split_once("-n"))
            .is_some_and(|(pid, _)| gone(pid))
        {
            report_failure(ip(&["netns", "del", name]));
        }
    }
    for line in ip(&["-o", "link", "show", "type", "bridge"]).unwrap_or_default().lines() {
        let name = line.split(':').nth(1).unwrap_or_default().trim();
        if name.strip_prefix(PREFIX).is_some_and(gone) {
            report_failure(ip(&["link", "del", name]));
        }
    }
}

fn ip(args: &[&str]) -> Result<String, String> {
    let ran = Command::new("ip").args(args).output().map_err(|why| format!("`ip`: {why}"))?;
    if ran.status.success() {
        return Ok(String::from_utf8_lossy(&ran.stdout).into_owned());
    }
    Err(format!("`ip {}`: {}", args.join(" "), String::from_utf8_lossy(&ran.stderr).trim()))
}
