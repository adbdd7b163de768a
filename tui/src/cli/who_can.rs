//! The `who-can`, `what-can` and `user scopes` commands. Each reads all its pages at one revision
//! (AC-14, AC-23).

use bailiwick_admin::check::unknown_target;
use bailiwick_admin::results::access::{EffectiveScopes, WhatCanReport, WhoCanReport};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::what_can::WhatCan as Rights;
use bailiwick_rpc::api::{
    CheckContext, ScopesRequest, WhatCanReply, WhatCanRequest, WhoCanReply, WhoCanRequest,
};
use serde::Serialize;
use serde_json::Value;

use super::args::{SubjectOf, WhatCan, WhoCan};
use super::check::{action_and_resource, validate_subject};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::render::{Render, Text};
use crate::api::Api;
use crate::show;

/// The columns of a table of scopes.
pub const SCOPE_COLUMNS: [&str; 7] =
    ["scope", "included_by", "group", "control", "places", "from", "until"];

/// The result of `who-can`.
#[derive(Serialize)]
pub(crate) struct WhoCanView {
    #[serde(flatten)]
    report: WhoCanReport,
    /// Set if the list omits users who have the right only in a part of this place.
    #[serde(skip)]
    incomplete_for: Option<String>,
}

/// Finds the subjects that may do something.
pub(crate) async fn who_can<A: Api>(
    context: &Context<'_, A>,
    args: &WhoCan,
) -> Result<WhoCanView, CliError> {
    let (action, resource) = action_and_resource(&args.asked)?;
    let mut request = WhoCanRequest {
        org: Some(context.org().await?),
        action,
        resource,
        context: CheckContext { place: args.asked.place.clone(), ..CheckContext::default() },
        kind: args.kind.map(|kind| kind.word().to_owned()),
        at: context.at(),
        ..WhoCanRequest::default()
    };
    let mut found = WhoCanReply::default();
    while let Some(max) = page_size(args.limit, found.rows.len()) {
        request.max = max;
        let reply = context.api.who_can(request.clone()).await?;
        (found.revision, found.staleness_ms) = (reply.revision, reply.staleness_ms);
        if found.totals.is_empty() {
            found.totals = reply.totals;
        }
        found.rows.extend(reply.rows);
        found.next = reply.next;
        request.cursor = found.next.clone();
        if found.next.is_none() {
            break;
        }
    }
    let place = args.asked.place.as_deref();
    let omits_users = match place.map(str::parse::<Place>) {
        None => {
            // A user who may read only at some places is listed together with those places.
            let lists_places =
                found.rows.iter().any(|row| row.obligations.iter().any(|name| name == "places"));
            !lists_places && !matches!(&*request.action, "GET" | "HEAD" | "view" | "read")
        }
        Some(place) => matches!(place, Ok(Place::Org | Place::Zone(_) | Place::Concept(_))),
    };
    let incomplete = omits_users && args.kind.is_none_or(|kind| kind == SubjectOf::User);
    let incomplete_for = incomplete.then(|| place.unwrap_or("the organisation").to_owned());
    Ok(WhoCanView { report: found.into(), incomplete_for })
}

impl Render for WhoCanView {
    fn render(&self, text: &mut Text) {
        let WhoCanReport { rows, totals, more, .. } = &self.report;
        if rows.is_empty() {
            text.note("no subjects are permitted");
        } else {
            let columns = ["subject", "reason", "obligations", "places", "would_deny"];
            sparse_table(&columns, &fields_of(rows), text);
            if *more {
                let shown = match totals.values().sum::<u64>() {
                    0 => "more rows are available".to_owned(),
                    total => format!("showing {} of {total}", rows.len()),
                };
                text.note(format!("{shown}: raise or omit --limit"));
            }
        }
        if let Some(place) = &self.incomplete_for {
            text.note(format!(
                "users who are permitted in only part of {place} may be missing: use --place to \
                 query that part"
            ));
        }
    }
}

/// The result of `what-can`.
#[derive(Serialize)]
pub(crate) struct WhatCanView {
    #[serde(flatten)]
    report: WhatCanReport,
    /// The error message if the request named a place that does not exist.
    #[serde(skip)]
    unknown_target: Option<String>,
}

/// Finds what a subject may do. The default subject is the caller.
pub(crate) async fn what_can<A: Api>(
    context: &Context<'_, A>,
    args: &WhatCan,
) -> Result<WhatCanView, CliError> {
    if let Some(subject) = &args.subject {
        validate_subject(subject)?;
    }
    let subject = args.subject.clone().unwrap_or_default();
    let request = WhatCanRequest {
        org: Some(context.org().await?),
        subject: subject.clone(),
        nodes: args.navigation,
        context: CheckContext { place: args.place.clone(), ..CheckContext::default() },
        at: context.at(),
        ..WhatCanRequest::default()
    };
    let report = WhatCanReport::from(read_rights(context, request, args.limit).await?);
    let reason = report.closed.unwrap_or_default();
    let unknown_target = unknown_target(reason, &subject, args.place.as_deref(), None);
    Ok(WhatCanView { report, unknown_target })
}

/// Reads all pages of a subject's rights, or as many rows as `limit` allows.
pub(crate) async fn read_rights<A: Api>(
    context: &Context<'_, A>,
    mut request: WhatCanRequest,
    limit: Option<usize>,
) -> Result<WhatCanReply, CliError> {
    let (mut found, mut rows) = (WhatCanReply::default(), 0);
    while let Some(max) = page_size(limit, rows) {
        request.max = max;
        let reply = context.api.what_can(request.clone()).await?;
        (found.revision, found.staleness_ms, found.total) =
            (reply.revision, reply.staleness_ms, reply.total);
        let Rights { closed, endpoints, permissions, scopes, nodes, privileges } = reply.can;
        rows += endpoints.len() + permissions.len() + scopes.len() + nodes.len() + privileges.len();
        found.can.closed = closed.or(found.can.closed);
        found.can.endpoints.extend(endpoints);
        found.can.permissions.extend(permissions);
        found.can.scopes.extend(scopes);
        found.can.nodes.extend(nodes);
        found.can.privileges.extend(privileges);
        found.next = reply.next;
        request.cursor = found.next.clone();
        if found.next.is_none() {
            break;
        }
    }
    Ok(found)
}

impl Render for WhatCanView {
    fn render(&self, text: &mut Text) {
        let report = &self.report;
        let sections: [(&str, &[&str], Vec<Value>); 5] = [
            (
                "endpoints",
                &["method", "path", "reason", "obligations", "would_deny"],
                fields_of(&report.endpoints),
            ),
            (
                "permissions",
                &["module", "actions", "set", "places", "from", "until"],
                fields_of(&report.permissions),
            ),
            ("scopes", &SCOPE_COLUMNS, fields_of(&report.scopes)),
            ("nodes", &["node", "content", "only_at_places"], fields_of(&report.nodes)),
            ("privileges", &["privilege", "role", "from", "until"], fields_of(&report.privileges)),
        ];
        let shown: usize = sections.iter().map(|(_, _, rows)| rows.len()).sum();
        if let Some(reason) = report.closed {
            text.line(format!("no access: {reason}"));
        } else if shown == 0 {
            text.note("no access");
        }
        let filled = sections.iter().filter(|(_, _, rows)| !rows.is_empty());
        for (index, (title, columns, rows)) in filled.enumerate() {
            if index > 0 {
                text.line("");
            }
            text.line(format!("{title}:"));
            sparse_table(columns, rows, text);
        }
        if report.more {
            text.note(format!("showing {shown} of {}: raise or omit --limit", report.total));
        }
    }

    fn remarks(&self) -> Vec<String> {
        Vec::from_iter(self.unknown_target.clone())
    }

    fn exit(&self) -> Exit {
        if self.unknown_target.is_some() { Exit::Failed } else { Exit::Done }
    }
}

/// Reads the scopes that a subject holds.
pub(crate) async fn scopes<A: Api>(
    context: &Context<'_, A>,
    subject: String,
) -> Result<EffectiveScopes, CliError> {
    let mut request = ScopesRequest {
        org: Some(context.org().await?),
        subject: subject.clone(),
        at: context.at(),
        ..ScopesRequest::default()
    };
    let mut scopes = Vec::new();
    loop {
        let reply = context.api.effective_scopes(request.clone()).await?;
        scopes.extend(reply.scopes.iter().map(Into::into));
        request.cursor = reply.next;
        if request.cursor.is_none() {
            let (revision, staleness_ms) = (reply.revision, reply.staleness_ms);
            return Ok(EffectiveScopes { subject, scopes, revision, staleness_ms });
        }
    }
}

impl Render for EffectiveScopes {
    fn render(&self, text: &mut Text) {
        if self.scopes.is_empty() {
            text.note("no scopes");
        } else {
            sparse_table(&SCOPE_COLUMNS, &fields_of(&self.scopes), text);
        }
    }
}

/// The number of rows to request next, where 0 means a full page; `None` once the limit is reached.
fn page_size(limit: Option<usize>, received: usize) -> Option<usize> {
    match limit {
        None => Some(0),
        Some(limit) => (limit > received).then(|| limit - received),
    }
}

fn fields_of(records: &[impl Serialize]) -> Vec<Value> {
    records.iter().map(show::fields).collect()
}

/// Adds a table without the columns that are empty in every row.
fn sparse_table(columns: &[&str], rows: &[Value], text: &mut Text) {
    let mut columns = columns.to_vec();
    columns.retain(|column| {
        rows.iter().filter_map(|row| row.get(*column)).any(|value| !show::word(value).is_empty())
    });
    text.table(&columns, rows.iter().map(|row| show::cells(row, &columns)));
}
