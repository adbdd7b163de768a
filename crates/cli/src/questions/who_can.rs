//! The `what-can` and `user scopes` commands. Each reads all its pages at one revision (AC-14,
//! AC-23).

use bailiwick_admin::check::unknown_target;
use bailiwick_admin::results::access::{EffectiveScopes, WhatCanReport};
use bailiwick_admin::results::actions::ConditionalAction;
use bailiwick_admin::results::people::GroupSet;
use bailiwick_admin::rights::read_rights;
use bailiwick_rpc::api::{CheckContext, ScopesRequest, WhatCanRequest};
use bailiwick_rpc::call::WhoAmIRequest;
use serde::Serialize;
use serde_json::Value;

use crate::args::WhatCan;
use crate::context::{Context, group_sets};
use crate::exit::{CliError, Exit};
use crate::output::render::{Render, Text};
use crate::output::show;

/// The columns of a table of scopes.
pub const SCOPE_COLUMNS: [&str; 7] =
    ["scope", "included_by", "group", "control", "places", "from", "until"];

/// The result of `what-can`.
#[derive(Serialize)]
pub(crate) struct WhatCanView {
    #[serde(flatten)]
    report: WhatCanReport,
    /// The sets among the permissions that come from user groups.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    inherited_sets: Vec<GroupSet>,
    /// The error message if the request named a place that does not exist.
    #[serde(skip)]
    unknown_target: Option<String>,
}

/// Finds what a subject may do. The default subject is the caller.
pub(crate) async fn what_can(
    context: &Context<'_>,
    args: &WhatCan,
) -> Result<WhatCanView, CliError> {
    let subject = match &args.who {
        Some(who) => context.names().subject(who).await?,
        None => String::new(),
    };
    let place = context.names().asked_place(args.place.as_deref()).await?;

    let request = WhatCanRequest {
        org: Some(context.org().await?),
        subject: subject.clone(),
        nodes: args.navigation,
        context: CheckContext { place: place.clone(), ..CheckContext::default() },
        at: context.at(),
        ..WhatCanRequest::default()
    };
    let page = |request| context.api.call(request);
    let mut report = WhatCanReport::from(read_rights(&page, request.clone(), args.limit).await?);
    if let Some(actions) = report.actions_request(request) {
        report.add_actions(&context.api.call(actions).await?);
    }
    let reason = report.closed.unwrap_or_default();
    let unknown_target = unknown_target(reason, &subject, place.as_deref(), None);
    let inherited_sets = inherited_sets(context, subject, &report).await?;
    Ok(WhatCanView { report, inherited_sets, unknown_target })
}

/// Adds a section that lists actions, if there are any.
pub(crate) fn render_actions(actions: &[ConditionalAction], text: &mut Text) {
    if actions.is_empty() {
        return;
    }

    let mut columns =
        vec!["entity", "action", "rule", "conditions", "own_only", "places", "from", "until"];
    // A rule is never limited to own instances, other than by its tests.
    if actions.iter().all(|action| action.rule.is_some()) {
        columns.retain(|column| *column != "own_only");
    }
    text.line("actions:");
    sparse_table(&columns, &fields_of(actions), text);
}

/// Reads the user groups through which the report's permissions are held.
async fn inherited_sets(
    context: &Context<'_>,
    mut subject: String,
    report: &WhatCanReport,
) -> Result<Vec<GroupSet>, CliError> {
    if report.permissions.iter().all(|row| row.set.is_none()) {
        return Ok(Vec::new());
    }
    if subject.is_empty() {
        let Some(user) = context.api.call(WhoAmIRequest::new()).await?.user else {
            return Ok(Vec::new());
        };
        subject = format!("user:{user}");
    }
    let org = context.org().await?;
    let mut sets = group_sets::inherited(context.api, org, subject, report.revision).await?;
    sets.retain(|held| {
        let mut rows = report.permissions.iter();
        rows.any(|row| row.set.as_ref() == Some(&held.set) && row.validity == held.validity)
    });
    Ok(sets)
}

impl Render for WhatCanView {
    fn render(&self, text: &mut Text) {
        let report = &self.report;
        let sections: [(&str, &[&str], Vec<Value>); 6] = [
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
            ("may assign", &["group", "places", "from", "until"], fields_of(&report.may_assign)),
        ];
        let shown: usize = sections.iter().map(|(_, _, rows)| rows.len()).sum();
        if let Some(reason) = report.closed {
            text.line(format!("no access: {reason}"));
        } else if shown == 0 && report.actions.is_empty() {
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
        if shown > 0 && !report.actions.is_empty() {
            text.line("");
        }
        render_actions(&report.actions, text);
        group_sets::render(&self.inherited_sets, text);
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
pub(crate) async fn scopes(
    context: &Context<'_>,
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
        let reply = context.api.call(request.clone()).await?;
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
