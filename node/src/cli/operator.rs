//! `operator`: a way back in when no platform operator can sign in any more, since their certificates have ended or
//! their tokens are lost. It takes the certificate and key of a node, run beside that node: whoever has them can act
//! for anybody as it is. The audit says how it was done.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::time::Duration;

use bailiwick_policy::ids::RequestId;

use bailiwick_rpc::api::{ApiError, SubmitReply};
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::connect;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::peer::{PEER_SERVICE, PeerClient};
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::tls::PeerTls;
use bailiwick_rpc::token::Token;

use crate::cluster::wire;
use crate::config::{Config, Overrides};
use crate::error::BoxError;
use crate::service::{OPERATOR_TOPIC, OperatorRequest};

/// How long the node may take, a change of leaders included.
const WAIT: Duration = Duration::from_secs(25);

/// Options of `operator`.
#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// The id of the new credential.
    id: String,
    /// The configuration file of the node that runs on this machine.
    #[arg(long, env = "BAILIWICK_CONFIG")]
    config: PathBuf,
    /// Writes the token to a new file that only its owner can read, instead of printing it.
    #[arg(long, value_name = "FILE")]
    token_out: Option<PathBuf>,
    #[command(flatten)]
    overrides: Overrides,
}

/// Asks the node that runs here, and returns the new token, or where it is.
pub fn run(options: &Options) -> Result<String, BoxError> {
    let config = Config::load(&options.config, &options.overrides)?;
    // Before the token is made: one that can't be kept lets nobody in.
    let kept = options.token_out.as_ref().map(|path| {
        let opened = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
        opened.map(|file| (path, file)).map_err(|why| format!("`{}`: {why}", path.display()))
    });
    let kept = kept.transpose()?;
    let asked = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(ask(&config, &options.id));
    match (kept, asked) {
        (None, token) => token,
        (Some((path, mut file)), Ok(token)) => {
            writeln!(file, "{token}")
                .and_then(|()| file.sync_all())
                .map_err(|why| format!("`{}`: {why}: ask for another id", path.display()))?;
            Ok(format!("the token of `{}` is in `{}`", options.id, path.display()))
        }
        (Some((path, _)), Err(why)) => {
            drop(std::fs::remove_file(path));
            Err(why)
        }
    }
}

async fn ask(config: &Config, id: &str) -> Result<String, BoxError> {
    let tls = PeerTls::load(&config.tls.files(), &config.cluster, config.node)?;
    // Where a node listens on every address, it does on this machine's own.
    let addr = config.peer_listen.replace("0.0.0.0:", "127.0.0.1:").replace("[::]:", "[::1]:");
    let hello = ClientHello::new(
        PEER_SERVICE,
        concat!("bailiwick-node operator ", env!("CARGO_PKG_VERSION")),
    );
    let connected =
        connect(&Tcp, &addr, tls.client_config(), tls.server_name(config.node)?, &hello).await?;
    let client = PeerClient::new(connected.client_config(), connected.transport()).spawn();
    let token = Token::generate();
    let asked = OperatorRequest {
        id: id.to_owned(),
        token_hash: token.hash(),
        request_id: RequestId(ulid::Ulid::new().0),
    };
    let answer = client
        .ask(context_within(WAIT), OPERATOR_TOPIC.to_owned(), wire::encode(&asked)?)
        .await??;
    match wire::decode::<Result<SubmitReply, ApiError>>(&answer)?? {
        SubmitReply::Committed { .. } => Ok(token.reveal().to_owned()),
        SubmitReply::Rejected(no) => Err(format!("{}: {}", no.code, no.message).into()),
        SubmitReply::Unknown { message } => Err(format!(
            "{message}: it may have been made, but its token is lost; ask for another id"
        )
        .into()),
    }
}
