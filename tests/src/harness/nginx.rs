//! A real nginx with the configuration in `contrib/nginx`, in front of nodes or a follower.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use bailiwick_rpc::token::Token;
use tempfile::TempDir;

use super::cluster::Cluster;
use super::{ports, process};
use crate::tidy;

/// An nginx process, which also serves the example API. It is killed on drop.
#[derive(Debug)]
pub struct Nginx {
    /// The address at which callers reach the protected API.
    pub address: String,
    child: Child,
    directory: TempDir,
}

impl Nginx {
    /// Starts nginx without waiting for it. Only the addresses differ from the shipped files. A
    /// caller that sends `api_key` in `X-Api-Key` is authenticated as `subject`.
    pub fn start(cluster: &Cluster, gateway_key: &Token, api_key: &str, subject: &str) -> Self {
        let nodes = Vec::from_iter(cluster.nodes().iter().map(|node| node.web_addr.clone()));
        Self::before(("https", &nodes), &cluster.ca(), gateway_key, api_key, subject)
    }

    /// Like [`Self::start`], for any decision points.
    pub fn before(
        (scheme, servers): (&str, &[String]),
        ca: &Path,
        gateway_key: &Token,
        api_key: &str,
        subject: &str,
    ) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let write = |name: &str, text: String| {
            fs::write(directory.path().join(name), text).expect("the file is written");
        };
        let free: Vec<String> = ports::free(2).iter().map(|p| format!("127.0.0.1:{p}")).collect();
        let own = free.iter().chain(servers.iter().cycle());
        let addresses: Vec<(u16, &String)> =
            [8480, 8481, 7421, 7422, 7423].into_iter().zip(own).collect();
        for entry in fs::read_dir(tidy::root().join("contrib/nginx")).expect("the configuration") {
            let entry = entry.expect("a file");
            let mut text = fs::read_to_string(entry.path())
                .expect("text")
                .replace("https://bailiwick/", &format!("{scheme}://bailiwick/"));
            for (port, address) in &addresses {
                text = text.replace(&format!("127.0.0.1:{port}"), address);
            }
            write(&entry.file_name().to_string_lossy(), text);
        }
        let key = gateway_key.reveal();
        write("bailiwick-key.conf", format!("proxy_set_header X-Bailiwick-Key {key};\n"));
        write("callers.conf", format!("\"~^\\Q{api_key}\\E$\" \"{subject}\";\n"));
        fs::copy(ca, directory.path().join("bailiwick-ca.pem")).expect("a copy");

        let mut command = Command::new("nginx");
        // A single process leaves no workers behind when it is killed.
        command.arg("-p").arg(directory.path());
        command.args(["-c", "nginx.conf", "-g", "daemon off; master_process off;"]);
        command.stdin(Stdio::null());
        process::prepare(&mut command);
        let child = command.spawn().expect("nginx is installed and on the PATH");
        Self { address: free[0].clone(), child, directory }
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
        if std::thread::panicking() {
            let log = fs::read_to_string(self.directory.path().join("nginx.log"));
            let log = log.unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            let tail = lines[lines.len().saturating_sub(20)..].join("\n");
            eprintln!("—— end of the log of nginx ——\n{tail}");
        }
    }
}
