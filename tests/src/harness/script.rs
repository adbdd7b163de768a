//! Runs shell scripts against a cluster, for tests of pipes and of background commands.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use super::cli::{Cli, Ran};
use super::cluster::{Cluster, Settings};

/// A Bash in the cluster's directory, with `bailiwick` and `bailiwick-node` on its path.
///
/// `bailiwick` reaches the cluster, but has no credential. The function `operator` runs it as the
/// first operator.
pub struct Shell {
    bash: Cli,
    preamble: String,
}

/// A background command. It is killed when dropped.
pub struct Background(Child);

impl Shell {
    /// Creates the shell. A cluster can have only one.
    pub fn new(cluster: &Cluster, settings: &Settings) -> Self {
        let bin = cluster.directory().join("bin");
        std::fs::create_dir(&bin).expect("a directory");
        for (name, program) in
            [("bailiwick", &settings.console_program), ("bailiwick-node", &settings.node_program)]
        {
            std::os::unix::fs::symlink(program, bin.join(name)).expect("a link");
        }
        let preamble = format!(
            "set -euo pipefail\n\
             cd '{directory}'\n\
             export PATH=\"$PWD/bin:$PATH\" XDG_CONFIG_HOME=\"$PWD/config\"\n\
             export BAILIWICK_NODES={nodes} BAILIWICK_CA='{ca}'\n\
             operator() {{ bailiwick --certificate '{certificate}' --key '{key}' \"$@\"; }}\n",
            directory = cluster.directory().display(),
            nodes = cluster.addresses().join(","),
            ca = cluster.ca().display(),
            certificate = cluster.operator().certificate.display(),
            key = cluster.operator().key.display(),
        );
        Self { bash: Cli::bare(Path::new("bash"), cluster.directory()), preamble }
    }

    /// Allows each script this long.
    pub fn within(self, run_max: std::time::Duration) -> Self {
        Self { bash: self.bash.within(run_max), ..self }
    }

    /// Runs a script, and asserts its exit code.
    pub fn expect(&self, code: i32, script: &str) -> Ran {
        self.bash.expect(code, &["-c", &format!("{}{script}", self.preamble)])
    }

    /// Runs a script that must succeed, and returns its standard output.
    pub fn output(&self, script: &str) -> String {
        self.expect(0, script).stdout.trim_end().to_owned()
    }

    /// Starts a follower with the key in `shop.token` and its copy in `copy`.
    pub fn follow(&self, cluster: &Cluster, plain_listen: &str) -> Background {
        let urls =
            Vec::from_iter(cluster.nodes().iter().map(|node| format!("https://{}", node.web_addr)))
                .join(",");
        self.spawn(&format!(
            "bailiwick-node follow --upstream {urls} --token-file shop.token --data copy \
             --plain-listen {plain_listen} 2>>follower.log"
        ))
    }

    /// Starts one command in the background.
    pub fn spawn(&self, command: &str) -> Background {
        let child = Command::new("bash")
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .args(["-c", &format!("{}exec {command}", self.preamble)])
            .stdin(Stdio::null())
            .spawn();
        Background(child.expect("bash starts"))
    }
}

impl Background {
    /// The process ID.
    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Whether the command is still running.
    pub fn is_running(&mut self) -> bool {
        self.0.try_wait().expect("a status").is_none()
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        // The command may have ended by itself.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
