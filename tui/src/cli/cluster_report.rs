//! `cluster report`: writes what a support request needs to one file.

use std::path::Path;

use bailiwick_rpc::call::{DiagnosticsRequest, NodeDiagnostics};
use serde::Serialize;

use super::cluster::{self, StatusView};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::new_file::NewFile;
use super::out::Out;
use super::render::{Render, Text};
use crate::api::Api;

/// The contents of the file.
#[derive(Serialize)]
struct Report {
    created_at: String,
    client_version: &'static str,
    status: StatusView,
    nodes: Vec<NodeDiagnostics>,
}

/// The result of the command.
#[derive(Serialize)]
struct Written {
    file: String,
    /// The nodes whose settings and metrics are included.
    nodes: Vec<u64>,
}

pub(crate) async fn write<A: Api>(
    context: &Context<'_, A>,
    path: &Path,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut file = NewFile::with_mode(path, 0o600)?;
    let nodes = context.api.call(DiagnosticsRequest::new()).await?;
    let written = Written {
        file: path.display().to_string(),
        nodes: nodes.iter().map(|it| it.node).collect(),
    };
    let report = Report {
        created_at: crate::time::moment(super::backup::directory::local_time()),
        client_version: env!("CARGO_PKG_VERSION"),
        status: cluster::status(context, false).await?,
        nodes,
    };
    let json = serde_json::to_vec_pretty(&report)
        .map_err(|error| CliError::Local(format!("cannot encode the report: {error}")))?;
    file.write(&json)?;
    file.finish()?;
    out.report(&written)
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
