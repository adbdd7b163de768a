//! Opens the user's browser, and receives its redirect on the loopback interface (RFC 8252).

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::time::Duration;

use bailiwick_client::home::Lookup;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use openidconnect::url::form_urlencoded;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::exit::CliError;

/// The port that is tried first, for providers that compare the port of a redirect URI too.
const DEFAULT_PORT: u16 = 7419;
const PATH: &str = "/callback";
/// The size limit for a request. A browser also sends the cookies of other local servers.
const REQUEST_BYTES_LIMIT: u64 = 256 * 1024;
/// Browsers open connections that they never use, so several are served, each for a limited time.
const CONNECTIONS_LIMIT: usize = 16;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The command that opens a URL, if this session can show a browser.
pub(super) fn command(lookup: Lookup<'_>) -> Option<Vec<String>> {
    let get = |name: &str| lookup(name).filter(|value| !value.is_empty());
    if let Some(line) = get("BROWSER") {
        return shell_words::split(&line).ok();
    }
    let program = if cfg!(target_os = "macos") {
        get("SSH_CONNECTION").is_none().then_some("open")
    } else {
        get("DISPLAY").or_else(|| get("WAYLAND_DISPLAY")).map(|_| "xdg-open")
    }?;
    let is_installed = std::env::split_paths(&get("PATH")?).any(|dir| dir.join(program).is_file());
    is_installed.then(|| vec![program.to_owned()])
}

/// Starts the browser, without waiting for it.
pub(super) fn open(command: &[String], url: &str) -> io::Result<()> {
    let (program, arguments) = command.split_first().ok_or(io::ErrorKind::NotFound)?;
    let mut command = Command::new(program);
    command.args(arguments).arg(url);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(drop)
}

/// What the provider reports through the redirect.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Callback {
    Code(String),
    Error { code: String, description: Option<String> },
}

/// The listener for the redirect.
pub(super) struct Redirect {
    listener: TcpListener,
    port: u16,
}

impl Redirect {
    /// Listens on `port`. Without one, it tries the default port and then any free one.
    pub async fn listen(port: Option<u16>) -> Result<Self, CliError> {
        let bind = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        let mut bound = bind(port.unwrap_or(DEFAULT_PORT)).await;
        if bound.is_err() && port.is_none() {
            bound = bind(0).await;
        }
        let listener = bound.map_err(|error| {
            CliError::Local(format!(
                "cannot listen for the browser's redirect: {error}: choose another \
                 --redirect-port, or use --device-code"
            ))
        })?;
        Ok(Self { port: listener.local_addr()?.port(), listener })
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}{PATH}", self.port)
    }

    /// Waits for the redirect that carries `state`. Any web page can send requests to this port,
    /// so all others are ignored.
    pub async fn receive(self, state: &str) -> Result<Callback, CliError> {
        let mut requests = FuturesUnordered::new();
        loop {
            tokio::select! {
                accepted = self.listener.accept(), if requests.len() < CONNECTIONS_LIMIT => {
                    requests.push(timeout(REQUEST_TIMEOUT, serve(accepted?.0, state)));
                }
                Some(served) = requests.next() => {
                    if let Ok(Some(callback)) = served {
                        return Ok(callback);
                    }
                }
            }
        }
    }
}

async fn serve(mut stream: TcpStream, state: &str) -> Option<Callback> {
    let mut lines = BufReader::new((&mut stream).take(REQUEST_BYTES_LIMIT)).lines();
    let request_line = lines.next_line().await.ok()??;
    // Closing a socket with unread data resets it, and the browser would show an error.
    while lines.next_line().await.is_ok_and(|line| line.is_some_and(|line| !line.is_empty())) {}
    let callback = parse(&request_line, state);
    let (status, text) = match callback {
        Some(_) => ("200 OK", "You can close this tab. The result is shown in the terminal.\n"),
        None => ("400 Bad Request", "This request is not part of the current sign-in.\n"),
    };
    let response = format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: {}\r\n\
         Cache-Control: no-store\r\nConnection: close\r\n\r\n{text}",
        text.len()
    );
    // The sign-in continues even if the tab has been closed.
    let _sent = stream.write_all(response.as_bytes()).await;
    callback
}

fn parse(request_line: &str, state: &str) -> Option<Callback> {
    let (target, _version) = request_line.strip_prefix("GET ")?.split_once(' ')?;
    let query = target.strip_prefix(PATH)?.strip_prefix('?')?;
    let mut fields: BTreeMap<String, String> =
        form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    if fields.remove("state")? != state {
        return None;
    }
    match fields.remove("error") {
        Some(code) => {
            Some(Callback::Error { code, description: fields.remove("error_description") })
        }
        None => fields.remove("code").map(Callback::Code),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_redirect_with_the_right_state_counts() {
        let parse = |target: &str| parse(&format!("GET {target} HTTP/1.1"), "s");
        assert_eq!(parse("/callback?code=a%2Fb&state=s"), Some(Callback::Code("a/b".into())));
        assert_eq!(
            parse("/callback?state=s&error=access_denied&error_description=no+way"),
            Some(Callback::Error {
                code: "access_denied".into(),
                description: Some("no way".into())
            })
        );
        for other in [
            "/favicon.ico",
            "/callback?code=a",
            "/callback?code=a&state=other",
            "/callback?error=access_denied&state=",
            "/callback?state=s",
        ] {
            assert_eq!(parse(other), None, "{other}");
        }
    }

    #[tokio::test]
    async fn idle_and_foreign_connections_do_not_end_the_wait() {
        let redirect = Redirect::listen(Some(0)).await.unwrap();
        let address = (Ipv4Addr::LOCALHOST, redirect.port);
        let get = async |query: &str| {
            let mut stream = TcpStream::connect(address).await.unwrap();
            let request = format!("GET /callback?{query} HTTP/1.1\r\nHost: x\r\n\r\n");
            stream.write_all(request.as_bytes()).await.unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).await.unwrap();
            response
        };
        let browser = async {
            let _idle = TcpStream::connect(address).await.unwrap();
            assert!(get("code=forged&state=x").await.starts_with("HTTP/1.1 400"));
            assert!(get("code=real&state=s").await.starts_with("HTTP/1.1 200"));
        };
        let (callback, ()) = tokio::join!(redirect.receive("s"), browser);
        assert_eq!(callback.unwrap(), Callback::Code("real".into()));
    }

    #[test]
    fn a_session_without_a_display_has_no_browser() {
        assert_eq!(command(&|_| None), None);
        let lookup = |name: &str| (name == "BROWSER").then(|| "'my browser' --new".to_owned());
        assert_eq!(command(&lookup).unwrap(), ["my browser", "--new"]);
    }
}
