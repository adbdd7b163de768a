//! The disk of the leader hangs: a real file system is frozen under the leader's data.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";
/// Size of the disk in MiB.
const DISK_MIB: u64 = 512;
/// How soon another node must lead: a second until the hang is noticed, an election, and a margin
/// for a busy machine. The process itself ends only later.
const MOVED_WITHIN: Duration = Duration::from_secs(15);
/// How long a node may take to stop after SIGTERM.
const STOPPED_WITHIN: Duration = Duration::from_secs(25);

fn run(program: &str, args: &[&str]) -> Result<(), String> {
    let ran =
        Command::new(program).args(args).output().map_err(|why| format!("`{program}`: {why}"))?;
    if ran.status.success() {
        Ok(())
    } else {
        Err(format!(
            "`{program} {}`: {}",
            args.join(" "),
            String::from_utf8_lossy(&ran.stderr).trim()
        ))
    }
}

/// A file system in a file. On drop it is thawed and unmounted, which takes effect once nothing
/// uses it.
struct Disk(PathBuf);

impl Disk {
    fn mount(image: &Path, at: &Path) -> Result<Self, String> {
        let file = std::fs::File::create(image).map_err(|why| why.to_string())?;
        file.set_len(DISK_MIB << 20).map_err(|why| why.to_string())?;
        std::fs::create_dir_all(at).map_err(|why| why.to_string())?;
        let (image, place) = (image.display().to_string(), at.display().to_string());
        run("mkfs.ext4", &["-q", "-F", &image])?;
        run("mount", &["-o", "loop", &image, &place])?;
        Ok(Self(at.to_owned()))
    }

    fn freeze(&self, frozen: bool) {
        run("fsfreeze", &[if frozen { "-f" } else { "-u" }, &self.0.display().to_string()])
            .unwrap_or_else(|why| panic!("{why}"));
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let place = self.0.display().to_string();
        // The file system may not be frozen.
        let _thawed = run("fsfreeze", &["-u", &place]);
        if let Err(why) = run("umount", &["-l", &place]) {
            eprintln!("{why}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_disk_hangs_gives_leadership_away() {
    let story = Story::begin("disk_hangs::a_leader_whose_disk_hangs_gives_leadership_away");
    story.phase("establish: two nodes, and a third on a disk of its own");
    let mut cluster = Cluster::start(Settings { nodes: 2, ..settings() }).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    // Dropped before the cluster: a process can't end while it waits for a disk.
    let disk = match Disk::mount(&cluster.folder().join("disk.img"), &cluster.data(3)) {
        Ok(disk) => disk,
        Err(why) => return story.skipped(&why),
    };
    let third = cluster.add_node();
    let (peer, client) =
        (cluster.node(third).peer_addr.clone(), cluster.node(third).client_addr.clone());
    let cli = cluster.cli(ORG);
    cli.expect(0, &["cluster", "add", "3", "--peer", &peer, "--client", &client, "--yes"]);
    cluster.fresh_node(third).await;
    cli.expect(0, &["cluster", "promote", "3", "--yes"]);
    cli.expect(0, &["cluster", "transfer", "--to", "3", "--yes"]);
    assert_eq!(cluster.leader().await, third);

    story.phase("the leader's disk doesn't answer any more");
    disk.freeze(true);
    let began = Instant::now();
    let client = cluster.client();
    let committed =
        writes::by_client(&client, new_id(), &seed::allocate(ORG, &["s1"], Some("Instore"))).await;
    assert!(matches!(committed, writes::Tried::Committed { .. }), "{committed:?}");
    story.note(&format!("the first change took {:?}", began.elapsed()));
    until("another leader", MOVED_WITHIN, async || {
        let leader =
            cluster.node(1).caller.status(false).await.map_err(|why| why.to_string())?.leader;
        if leader.is_some_and(|id| id != third) {
            Ok(())
        } else {
            Err(format!("leader {leader:?}"))
        }
    })
    .await;
    cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some("Admin"))).await;

    story.phase("the others say which disk it is");
    until("an alarm", BOUND, async || {
        let all =
            cluster.node(1).caller.cluster_status(false).await.map_err(|why| why.to_string())?;
        let alarms: Vec<&String> = all.nodes.iter().flat_map(|node| &node.alarms).collect();
        let told =
            alarms.iter().any(|alarm| alarm.contains("the disk of node 3 has not responded"));
        if told { Ok(()) } else { Err(format!("{alarms:?}")) }
    })
    .await;

    story.phase("told to stop, it ends all the same");
    let (stopped, process) = (Instant::now(), &cluster.node(third).process);
    signal(process.pid().expect("it runs"), libc::SIGTERM);
    // The kernel keeps the thread that waits for the disk, and with it the process, until the disk
    // answers. So the test reads in the node's log that it ends, and then lets the disk go on.
    until("the end", STOPPED_WITHIN, async || {
        let log = process.log_text();
        if process.ended().is_some() || log.contains("aborting without a clean shutdown") {
            Ok(())
        } else {
            Err("it runs".to_owned())
        }
    })
    .await;
    story.note(&format!("it ended after {:?}", stopped.elapsed()));
    disk.freeze(false);
    until("the process to be gone", BOUND, async || {
        process.ended().map(drop).ok_or("it runs".to_owned())
    })
    .await;

    story.phase("with a disk that answers it is as good as the others");
    process.kill();
    cluster.start_node(third).await;
    cluster.fresh_node(third).await;
    cluster.equal().await;
}
