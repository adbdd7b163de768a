//! `cluster report`: writes what a support request needs to one file.

use std::path::Path;
use std::time::Duration;

use bailiwick_admin::results::followers::FollowerRecord;
use bailiwick_admin::results::time::Timestamp;
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{DiagnosticsRequest, FollowersRequest, NodeDiagnostics};
use serde::Serialize;
use tokio::time::timeout;

use crate::cluster::{self, StatusView};
use crate::context::Context;
use crate::exit::{CliError, Exit};
use crate::output::new_file::NewFile;
use crate::output::out::Out;
use crate::output::render::{Render, Text};

/// How long the report waits for the followers, which a cluster without a quorum cannot list.
const FOLLOWERS_WAIT: Duration = Duration::from_secs(5);

/// The contents of the file.
#[derive(Serialize)]
struct Report {
    created_at: String,
    client_version: &'static str,
    status: StatusView,
    nodes: Vec<NodeDiagnostics>,
    /// `None` if they could not be listed.
    followers: Option<Vec<FollowerHealth>>,
}

/// A follower's machine, without its settings or any user.
#[derive(Serialize)]
struct FollowerHealth {
    org: OrgCode,
    id: String,
    status: &'static str,
    last_contact: Option<Timestamp>,
    problem: Option<String>,
    build: Option<String>,
    clock_error_ms: Option<i64>,
    certificate_expires: Option<Timestamp>,
}

/// The result of the command.
#[derive(Serialize)]
struct Written {
    file: String,
    /// The nodes whose settings and metrics are included.
    nodes: Vec<u64>,
}

pub(crate) async fn write(
    context: &Context<'_>,
    path: &Path,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut file = NewFile::create(path)?;
    let nodes = context.api.call(DiagnosticsRequest::new()).await?;
    let written = Written {
        file: path.display().to_string(),
        nodes: nodes.iter().map(|it| it.node).collect(),
    };

    let followers =
        timeout(FOLLOWERS_WAIT, list_followers(context)).await.ok().and_then(Result::ok);
    if followers.is_none() {
        out.note("warning: the followers cannot be listed now, so the report omits them")?;
    }

    let report = Report {
        created_at: crate::time::moment(crate::cluster::backup::directory::local_time()),
        client_version: env!("CARGO_PKG_VERSION"),
        status: cluster::status(context, false).await?,
        nodes,
        followers,
    };
    let json = serde_json::to_vec_pretty(&report)
        .map_err(|error| CliError::Local(format!("cannot encode the report: {error}")))?;
    file.write(&json)?;
    file.finish()?;
    out.report(&written)
}

async fn list_followers(context: &Context<'_>) -> Result<Vec<FollowerHealth>, CliError> {
    let mut followers = Vec::new();
    for item in context.list(None, List::Orgs, "", None).await?.items {
        let Item::Org { org, .. } = item else { continue };
        let reply =
            context.api.call(FollowersRequest::new(Some(org.org.clone()), At::Local)).await?;

        followers.extend(reply.all().map(FollowerRecord::from).map(|it| FollowerHealth {
            org: org.org.clone(),
            id: it.id,
            status: it.status,
            last_contact: it.last_contact,
            problem: it.problem,
            build: it.build,
            clock_error_ms: it.clock_error_ms,
            certificate_expires: it.certificate_expires,
        }));
    }
    Ok(followers)
}

impl Render for Written {
    fn render(&self, text: &mut Text) {
        let nodes = Vec::from_iter(self.nodes.iter().map(u64::to_string)).join(", ");
        text.line(format!(
            "wrote the cluster's status to `{}`, with the settings and metrics of nodes {nodes}",
            self.file
        ));
    }
}
