//! Cerbos, another AuthZEN decision point, with the policies of the todo cases and of refunds.

use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::json;
use tempfile::TempDir;

use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{BOUND, ports, process, until};

const POLICIES: [(&str, &str); 3] = [
    ("refund.yaml", include_str!("../../../../data/authzen/cerbos/refund.yaml")),
    ("todo.yaml", include_str!("../../../../data/authzen/cerbos/todo.yaml")),
    ("user.yaml", include_str!("../../../../data/authzen/cerbos/user.yaml")),
];

/// A Cerbos process, which is killed on drop.
pub struct Cerbos {
    /// The loopback address at which it serves HTTPS.
    pub address: String,
    child: Child,
    _directory: TempDir,
}

impl Cerbos {
    /// Starts the `cerbos` on the `PATH`, with a certificate whose key is in the `.key` file next
    /// to it. Telemetry, metrics and the audit log are off, and only errors are logged.
    pub async fn start(certificate: &Path, ca: &Path) -> Result<Self, String> {
        let directory = tempfile::tempdir().map_err(|error| error.to_string())?;
        let (policies, config_file) =
            (directory.path().join("policies"), directory.path().join("config.yaml"));
        std::fs::create_dir(&policies).map_err(|error| error.to_string())?;
        for (name, text) in POLICIES {
            std::fs::write(policies.join(name), text).map_err(|error| error.to_string())?;
        }
        let ports = ports::free(2);
        let address = format!("127.0.0.1:{}", ports[0]);
        let config = json!({
            "server": {
                "httpListenAddr": address,
                "grpcListenAddr": format!("127.0.0.1:{}", ports[1]),
                "tls": {"cert": certificate, "key": certificate.with_extension("key")},
                "metricsEnabled": false,
                "apiExplorerEnabled": false,
            },
            "storage": {"driver": "disk", "disk": {"directory": policies, "watchForChanges": false}},
            "audit": {"enabled": false},
            "telemetry": {"disabled": true},
        });
        std::fs::write(&config_file, config.to_string()).map_err(|error| error.to_string())?;

        // Cerbos logs an error for each request that `h2load` abandons at the end of a run.
        let log_path = directory.path().join("cerbos.log");
        let log = File::create(&log_path).map_err(|error| error.to_string())?;
        let mut command = Command::new("cerbos");
        command.args(["server", "--log-level=error", "--config"]).arg(&config_file);
        command
            .env("CERBOS_NO_TELEMETRY", "1")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log);
        process::prepare(&mut command);
        let child = command.spawn().map_err(|error| {
            format!("cannot run cerbos, which `scripts/bench http` installs: {error}")
        })?;
        let cerbos = Self { address, child, _directory: directory };
        let web = Web::new(&cerbos.address, Some(ca));
        until("Cerbos to be ready", BOUND, async || {
            match web.send("GET", "/_cerbos/health", &[], "").await {
                Ok(reply) if reply.status == 200 => Ok(()),
                other => {
                    let log = std::fs::read_to_string(&log_path).unwrap_or_default();
                    Err(format!("{other:?}; its log: {log}"))
                }
            }
        })
        .await;
        Ok(cerbos)
    }
}

impl Drop for Cerbos {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
