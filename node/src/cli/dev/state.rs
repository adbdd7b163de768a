//! The state directory of the dev cluster: its location, its lock, and `dev.json`.

use std::ffi::OsString;
use std::fs::{self, File, TryLockError};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tracing::warn;

use crate::error::BoxError;

/// The contents of `dev.json`, which `bailiwick --dev` reads.
#[derive(Debug, Serialize, Deserialize)]
pub struct DevFile {
    pub cluster: String,
    pub org: String,
    pub ca: PathBuf,
    pub pid: u32,
    pub nodes: Vec<DevNode>,
    pub operator: DevOperator,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct DevNode {
    pub id: u64,
    pub client: String,
    pub peer: String,
    /// The HTTP and gRPC address for gateways and monitoring.
    pub web: String,
    pub pid: u32,
    pub dir: PathBuf,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct DevOperator {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// Returns the state directory, by the same rules as `bailiwick --dev`. The path is absolute,
/// because it is written to files that are read from other working directories.
pub fn locate(
    given: Option<PathBuf>,
    lookup: impl Fn(&str) -> Option<OsString>,
) -> Result<PathBuf, BoxError> {
    let path = |name: &str| lookup(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    // The XDG specification says to ignore a relative path.
    let base = path("XDG_STATE_HOME")
        .filter(|dir| dir.is_absolute())
        .or_else(|| path("HOME").map(|home| home.join(".local/state")));
    let state = given.or_else(|| base.map(|base| base.join("bailiwick"))).ok_or(
        "neither XDG_STATE_HOME nor HOME is set: set BAILIWICK_DEV_STATE to a writable directory",
    )?;
    Ok(std::path::absolute(state)?)
}

/// Creates the directory and locks it until the returned file is closed. Fails if another cluster
/// uses it.
pub fn lock(state: &Path) -> Result<File, BoxError> {
    let unusable = |error: std::io::Error| {
        format!(
            "cannot keep the dev cluster in `{}`: {error}; set BAILIWICK_DEV_STATE to a writable \
             directory",
            state.display()
        )
    };
    fs::create_dir_all(state).map_err(unusable)?;
    let lock = File::create(state.join("dev.lock")).map_err(unusable)?;
    let previous = read(&state.join("dev.json"));
    match lock.try_lock() {
        Ok(()) => {}
        Err(TryLockError::Error(error)) => return Err(unusable(error).into()),
        Err(TryLockError::WouldBlock) => {
            let kill = previous.map(|file| format!(" or `kill {}`", file.pid)).unwrap_or_default();
            return Err(format!(
                "a dev cluster is already starting or running in `{}`: use it with `bailiwick \
                 --dev`, or stop it with Ctrl-C in its terminal{kill}",
                state.display()
            )
            .into());
        }
    }
    // Nodes outlive a supervisor that was killed.
    let nodes = previous.iter().flat_map(|file| &file.nodes);
    let orphans: Vec<String> =
        nodes.filter(|node| is_running(node)).map(|node| node.pid.to_string()).collect();
    if !orphans.is_empty() {
        return Err(format!(
            "nodes of a dev cluster are still running in `{}`: stop them with `kill {}`",
            state.display(),
            orphans.join(" ")
        )
        .into());
    }
    Ok(lock)
}

/// Removes `dev.json`, unless another process has replaced it.
pub fn remove_if_ours(dev_json: &Path) {
    let ours = read(dev_json).is_some_and(|file| file.pid == std::process::id());
    if ours && let Err(error) = fs::remove_file(dev_json) {
        warn!(%error, path = %dev_json.display(), "cannot remove the state file");
    }
}

fn read(dev_json: &Path) -> Option<DevFile> {
    serde_json::from_slice(&fs::read(dev_json).ok()?).ok()
}

/// Whether a node's process still exists. After a reboot, or a restart of a container, its PID may
/// belong to another process, so the command line must name the node's configuration.
fn is_running(node: &DevNode) -> bool {
    let config = node.dir.with_file_name("node.toml");
    fs::read(format!("/proc/{}/cmdline", node.pid)).is_ok_and(|line| {
        line.split(|byte| *byte == 0).any(|word| word == config.as_os_str().as_bytes())
    })
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::process::{Command, Stdio};

    use super::*;

    fn write_dev_json(state: &Path, pid: u32) {
        let file = serde_json::json!({
            "cluster": "dev", "org": "harbour", "ca": "ca.pem", "pid": pid,
            "nodes": [{
                "id": 1, "client": "", "peer": "", "web": "", "pid": pid,
                "dir": state.join("dev/n1/data"),
            }],
            "operator": { "certificate": "operator.pem", "key": "operator.key" },
        });
        fs::write(state.join("dev.json"), file.to_string()).unwrap();
    }

    #[test]
    fn the_location_is_absolute_and_follows_the_xdg_rules() {
        let relative_xdg =
            |name: &str| Some(OsString::from(if name == "HOME" { "/home/a" } else { "x" }));
        let expected = Path::new("/home/a/.local/state/bailiwick");
        assert_eq!(locate(None, relative_xdg).unwrap(), expected);
        assert!(locate(Some("state".into()), |_| None).unwrap().is_absolute());
        let error = locate(None, |_| Some(OsString::new())).unwrap_err().to_string();
        assert!(error.contains("set BAILIWICK_DEV_STATE"), "{error}");
    }

    #[test]
    fn an_unusable_directory_is_named_with_the_remedy() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let error = lock(file.path()).unwrap_err().to_string();
        assert!(error.contains(file.path().to_str().unwrap()), "{error}");
        assert!(error.contains("set BAILIWICK_DEV_STATE"), "{error}");
    }

    #[test]
    fn a_second_cluster_is_told_how_to_stop_the_first() {
        let state = tempfile::tempdir().unwrap();
        let _held = lock(state.path()).unwrap();
        write_dev_json(state.path(), 4242);
        let error = lock(state.path()).unwrap_err().to_string();
        assert!(error.ends_with("or `kill 4242`"), "{error}");
    }

    #[test]
    fn a_reused_pid_does_not_block_the_start() {
        let state = tempfile::tempdir().unwrap();
        write_dev_json(state.path(), std::process::id());
        lock(state.path()).unwrap();
    }

    #[test]
    fn an_orphaned_node_blocks_the_start() {
        let state = tempfile::tempdir().unwrap();
        let mut orphan = Command::new("sh")
            .args(["-c", "echo; read -r line"])
            .arg(state.path().join("dev/n1/node.toml"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        // The command line is visible in /proc only once the process has started.
        orphan.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        write_dev_json(state.path(), orphan.id());
        let locked = lock(state.path());
        orphan.wait().unwrap();
        let error = locked.unwrap_err().to_string();
        assert!(error.ends_with(&format!("`kill {}`", orphan.id())), "{error}");
    }
}
