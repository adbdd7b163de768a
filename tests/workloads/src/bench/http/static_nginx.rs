//! The baseline of the HTTP benchmarks: an nginx that returns 200 for every request.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use bailiwick_tests::harness::{BOUND, ports, process, until};

/// An nginx process, which is stopped on drop.
pub struct StaticNginx {
    /// The loopback address at which it serves HTTPS.
    pub address: String,
    child: Child,
    _directory: TempDir,
}

impl StaticNginx {
    /// Starts nginx with a certificate whose key is in the `.key` file next to it.
    pub async fn start(certificate: &Path) -> Result<Self, String> {
        let directory = tempfile::tempdir().map_err(|error| error.to_string())?;
        let address = format!("127.0.0.1:{}", ports::free(1)[0]);
        let config = format!(
            "worker_processes 2;
            pid nginx.pid;
            error_log nginx.log;
            events {{ worker_connections 1024; }}
            http {{
                access_log off;
                keepalive_requests 1000000000;
                server {{
                    listen {address} ssl http2;
                    ssl_protocols TLSv1.3;
                    ssl_certificate {};
                    ssl_certificate_key {};
                    location / {{ return 200; }}
                }}
            }}",
            certificate.display(),
            certificate.with_extension("key").display(),
        );
        std::fs::write(directory.path().join("nginx.conf"), config)
            .map_err(|error| error.to_string())?;
        let mut command = Command::new("nginx");
        command.arg("-p").arg(directory.path()).args(["-c", "nginx.conf", "-g", "daemon off;"]);
        command.stdout(Stdio::null()).stderr(Stdio::null());
        let child = command.spawn().map_err(|error| format!("cannot run nginx: {error}"))?;
        let nginx = Self { address, child, _directory: directory };
        until("nginx to listen", BOUND, async || {
            TcpStream::connect(&nginx.address).map(drop).map_err(|error| error.to_string())
        })
        .await;
        Ok(nginx)
    }
}

impl Drop for StaticNginx {
    fn drop(&mut self) {
        process::signal(self.child.id(), libc::SIGTERM);
        drop(self.child.wait());
    }
}
