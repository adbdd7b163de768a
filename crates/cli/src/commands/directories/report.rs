//! `directory list` and `directory show`.

use bailiwick_admin::results::directories::{DirectoryReport, DirectoryStatus};
use bailiwick_rpc::api::DirectoriesRequest;
use bailiwick_rpc::call::SkippedRequest;
use serde::Serialize;

use super::not_found;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::output::show;

/// The result of `directory show`.
#[derive(Serialize)]
pub(super) struct DirectoryView {
    #[serde(flatten)]
    status: DirectoryStatus,
    scim_url: Option<String>,
    silent: Vec<u64>,
    at_revision: u64,
}

pub(super) async fn list(context: &Context<'_>) -> Result<DirectoryReport, CliError> {
    let org = Some(context.org().await?);
    let request = DirectoriesRequest { org: org.clone(), at: context.at() };
    let report = DirectoryReport::from(&context.api.call(request).await?);
    Ok(report.with_skipped(context.api.call(SkippedRequest::new(org)).await?))
}

pub(super) async fn show(context: &Context<'_>, id: &str) -> Result<DirectoryView, CliError> {
    let id = id.trim_start_matches("directory:");
    let DirectoryReport { directories, scim_url, silent, revision } = list(context).await?;
    let status = directories.into_iter().find(|it| it.id == id).ok_or_else(|| not_found(id))?;
    Ok(DirectoryView { status, scim_url, silent, at_revision: revision })
}

impl Render for DirectoryReport {
    fn render(&self, text: &mut Text) {
        if self.directories.is_empty() {
            return text.note("no directories: create one with `bailiwick directory create`");
        }
        let columns = [
            "id",
            "name",
            "status",
            "places",
            "users",
            "deactivated",
            "groups",
            "key_expires",
            "last_sync",
        ];
        text.sorted_table(&columns, self.directories.iter().map(row));
    }

    fn remarks(&self) -> Vec<String> {
        let skipping = self.directories.iter().filter(|it| !it.skipped.is_empty());
        let remark = |it: &DirectoryStatus| {
            format!(
                "parts of recent requests were skipped: see `bailiwick directory show {}`",
                it.id
            )
        };
        skipping.map(remark).chain(silence(&self.silent)).collect()
    }
}

impl Render for DirectoryView {
    fn render(&self, text: &mut Text) {
        let mut fields = show::fields(self);
        if let Some(fields) = fields.as_object_mut() {
            fields.retain(|name, _| !matches!(name.as_str(), "at_revision" | "silent" | "skipped"));
            fields.insert("last_sync_at".to_owned(), last_sync(&self.status).into());
            if self.status.keys.is_empty() {
                fields.insert("keys".to_owned(), "none valid".into());
            }
        }
        text.lines(show::card(&fields));
        for skipped in &self.status.skipped {
            text.line(format!("skipped at {}: {}", skipped.at, skipped.message));
        }
    }

    fn remarks(&self) -> Vec<String> {
        silence(&self.silent)
    }
}

fn row(status: &DirectoryStatus) -> Vec<String> {
    let expiry = match status.keys.first().map(|newest| newest.until) {
        Some(Some(until)) => until.to_string(),
        Some(None) => "never".to_owned(),
        None => "no valid key".to_owned(),
    };
    vec![
        status.id.clone(),
        status.name.clone(),
        if status.active { "active" } else { "suspended" }.to_owned(),
        status.places.join(", "),
        status.linked_users.to_string(),
        status.deactivated_users.to_string(),
        status.linked_groups.to_string(),
        expiry,
        last_sync(status),
    ]
}

fn last_sync(status: &DirectoryStatus) -> String {
    status.last_sync_at.map_or_else(|| "none seen".to_owned(), |at| at.to_string())
}

fn silence(nodes: &[u64]) -> Vec<String> {
    let remark = || {
        let nodes = show::node_list(nodes);
        format!("no response from {nodes}, so a later request may be missing")
    };
    Vec::from_iter((!nodes.is_empty()).then(remark))
}
