//! `operator`: restores access when no platform operator can authenticate, because their
//! certificates have expired or their tokens are lost. The command runs on a node's machine and
//! uses that node's certificate and key, whose holder can already act on behalf of anyone. The
//! audit log records how the credential was created.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bailiwick_policy::ids::RequestId;
use bailiwick_policy::moment::length_ms;
use bailiwick_rpc::api::{ApiError, SubmitReply};
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::{Connected, connect_to_peer};
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::peer::{PEER_SERVICE, PeerClient};
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::token::Token;
use bailiwick_storage::Identity;

use crate::cluster::wire;
use crate::config::{Config, Overrides};
use crate::error::BoxError;
use crate::service::{OPERATOR_TOPIC, OperatorRequest};

/// How long the node may take, including a leader election.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(25);

/// Options of `operator`.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// ID of the new credential
    id: String,
    /// Configuration file of the node running on this host; environment variables override it, as
    /// for `serve`
    #[arg(long, env = "BAILIWICK_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Write the token to this new file (mode 0600) instead of printing it
    #[arg(long, value_name = "FILE")]
    token_out: Option<PathBuf>,
    /// Time until the credential expires, such as 30m or 7d
    #[arg(long = "ttl", alias = "lasts", value_name = "DURATION", default_value = "8h")]
    #[arg(value_parser = parse_lifetime_ms)]
    lasts: u64,
    #[command(flatten)]
    overrides: Overrides,
}

/// Requests a credential from the local node. Returns the new token, or a message that names its
/// file.
pub fn run(options: &Options) -> Result<String, BoxError> {
    let config = Config::of_process(options.config.as_deref(), &options.overrides)?;

    // The file is created first, because a token that cannot be saved is useless.
    let token_file = match &options.token_out {
        Some(path) => Some((path, create_token_file(path)?)),
        None => None,
    };

    let result = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(request_token(&config, options));

    // The cluster stores only the token's hash. If the process dies before the token is saved, the
    // credential may exist but cannot be used, and the command needs another ID and file.
    match (token_file, result) {
        (None, token) => token,
        (Some((path, file)), Ok(token)) => {
            save_token(file, path, &token)?;
            Ok(format!("wrote the token of credential `{}` to `{}`", options.id, path.display()))
        }
        (Some((path, _)), Err(error)) => {
            drop(std::fs::remove_file(path));
            Err(error)
        }
    }
}

fn parse_lifetime_ms(text: &str) -> Result<u64, &'static str> {
    length_ms(text).filter(|ms| *ms > 0).ok_or("expected a duration such as 30m, 8h or 7d")
}

fn create_token_file(path: &Path) -> Result<File, BoxError> {
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    created.map_err(|error| format!("cannot create `{}`: {error}", path.display()).into())
}

fn save_token(mut file: File, path: &Path, token: &str) -> Result<(), BoxError> {
    writeln!(file, "{token}").and_then(|()| file.sync_all()).map_err(|error| {
        let path = path.display();
        format!("cannot write the token to `{path}`: {error}; retry with a different ID").into()
    })
}

async fn request_token(config: &Config, options: &Options) -> Result<String, BoxError> {
    let connected = connect_to_local_node(config).await?;
    let client = PeerClient::new(connected.client_config(), connected.transport()).spawn();
    let token = Token::generate();
    let request = OperatorRequest {
        id: options.id.clone(),
        lasts_ms: Some(options.lasts),
        token_hash: token.hash(),
        request_id: RequestId(ulid::Ulid::generate().0),
    };
    let reply = client
        .ask(context_within(REQUEST_TIMEOUT), OPERATOR_TOPIC.to_owned(), wire::encode(&request)?)
        .await??;

    match wire::decode::<Result<SubmitReply, ApiError>>(&reply)?? {
        SubmitReply::Committed { .. } => Ok(token.reveal().to_owned()),
        SubmitReply::Rejected(rejection) => {
            Err(format!("{}: {}", rejection.code, rejection.message).into())
        }
        SubmitReply::Unknown { message } => Err(format!(
            "{message}: the credential may have been created, but its token is lost; retry with a \
             different ID"
        )
        .into()),
    }
}

/// Connects to the peer listener of the running node, with that node's own certificate.
async fn connect_to_local_node(config: &Config) -> Result<Connected, BoxError> {
    let node = node_id(config)?;
    let tls = NodeTls::load(config.tls.settings(), &config.cluster, node)?;

    // A node that listens on all addresses is reachable on loopback.
    let address = config.peer_listen.replace("0.0.0.0:", "127.0.0.1:").replace("[::]:", "[::1]:");
    let hello = ClientHello::new(
        PEER_SERVICE,
        concat!("bailiwick-node operator ", env!("CARGO_PKG_VERSION")),
    );
    let connected = connect_to_peer(&Tcp, &address, tls.peers(), Some(node), &hello).await?;
    Ok(connected)
}

/// The ID of the running node. If it has a name, only its data directory has the ID.
fn node_id(config: &Config) -> Result<u64, BoxError> {
    let Some(name) = &config.name else { return Ok(config.node) };
    let identity = Identity::read(&config.data)?.ok_or_else(|| {
        format!(
            "member `{name}` has no data in `{}`: run this command on a member that is ready",
            config.data.display()
        )
    })?;
    Ok(identity.node)
}
