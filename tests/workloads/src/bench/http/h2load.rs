//! Drives an HTTPS server with `h2load`. Each connection waits for a response before its next
//! request.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// The numbers of connections at which servers are compared.
pub const CONNECTIONS: [usize; 3] = [1, 8, 64];
/// The cipher suite of TLS 1.3 that every server must use.
const CIPHER: &str = "TLS_AES_128_GCM_SHA256";

/// One request that is sent repeatedly.
#[derive(Clone, Debug)]
pub struct Load {
    url: String,
    arguments: Vec<String>,
}

impl Load {
    /// A `GET` request over HTTP/2.
    pub fn new(url: String) -> Self {
        Self { url, arguments: Vec::new() }
    }

    /// Uses HTTP/1.1 instead.
    pub fn http1(mut self) -> Self {
        self.arguments.push("--h1".to_owned());
        self
    }

    /// Adds a header.
    pub fn header(mut self, name: &str, value: &str) -> Self {
        self.arguments.extend(["--header".to_owned(), format!("{name}: {value}")]);
        self
    }

    /// Posts the contents of a file.
    pub fn body(mut self, file: &Path) -> Self {
        self.arguments.extend(["--data".to_owned(), file.display().to_string()]);
        self
    }

    /// Measures the responses per second.
    pub fn rate(&self, connections: usize, seconds: u64) -> Result<f64, String> {
        parse_rate(&self.run(connections, seconds, None)?)
    }

    /// Measures the latency of every request. This costs `h2load` a write per request, so it is
    /// done apart from [`Self::rate`].
    pub fn latencies(&self, connections: usize, seconds: u64) -> Result<Vec<Duration>, String> {
        let log = tempfile::NamedTempFile::new().map_err(|error| error.to_string())?;
        parse_rate(&self.run(connections, seconds, Some(log.path()))?)?;
        let text = std::fs::read_to_string(log.path()).map_err(|error| error.to_string())?;
        let latency = |line: &str| {
            let micros = line.split('\t').nth(2).and_then(|micros| micros.parse().ok());
            micros
                .map(Duration::from_micros)
                .ok_or_else(|| format!("unexpected h2load log: {line}"))
        };
        text.lines().map(latency).collect()
    }

    fn run(&self, connections: usize, seconds: u64, log: Option<&Path>) -> Result<String, String> {
        let mut command = Command::new("h2load");
        command.args(["--threads", "1", "--max-concurrent-streams", "1", "--warm-up-time", "1"]);
        command.args(["--clients", &connections.to_string(), "--duration", &seconds.to_string()]);
        command.args(["--tls13-ciphers", CIPHER]).args(&self.arguments);
        if let Some(log) = log {
            command.arg("--log-file").arg(log);
        }
        let output = command.arg(&self.url).output().map_err(|error| {
            format!("cannot run h2load (Debian package nghttp2-client): {error}")
        })?;
        Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }
}

/// The median of the rounds of a measurement.
pub fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(0.0)
}

/// The rate of a run in which every request succeeded, over the expected TLS.
fn parse_rate(report: &str) -> Result<f64, String> {
    let unexpected = || format!("unexpected h2load output: {report}");
    let line = |start: &str| {
        report.lines().find_map(|line| line.strip_prefix(start)).ok_or_else(unexpected)
    };
    if line("Cipher: ")? != CIPHER {
        return Err(format!("the server did not use TLS 1.3 with {CIPHER}: {report}"));
    }
    if !line("status codes:")?.contains(" 0 3xx, 0 4xx, 0 5xx")
        || !line("requests:")?.contains(" 0 failed, 0 errored, 0 timeout")
    {
        return Err(format!("some requests failed: {report}"));
    }
    let rate = line("finished in")?.split(", ").nth(1);
    let rate = rate.and_then(|rate| rate.strip_suffix(" req/s")?.parse::<f64>().ok());
    rate.filter(|rate| *rate > 0.0).ok_or_else(unexpected)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_run_without_failures_has_a_rate() {
        let report = "Cipher: TLS_AES_128_GCM_SHA256\n\
            finished in 2.00s, 87.00 req/s, 6.72KB/s\n\
            requests: 87 total, 87 started, 87 done, 87 succeeded, 0 failed, 0 errored, 0 timeout\n\
            status codes: 87 2xx, 0 3xx, 0 4xx, 0 5xx\n";
        assert_eq!(parse_rate(report), Ok(87.0));
        for (good, bad) in
            [("0 4xx", "10 4xx"), ("0 failed", "10 failed"), ("128", "256"), ("87.00", "0.00")]
        {
            assert!(parse_rate(&report.replace(good, bad)).is_err(), "{bad}");
        }
    }
}
