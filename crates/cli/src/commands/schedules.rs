//! The commands `schedule list`, `schedule show` and `schedule cancel`.

use bailiwick_admin::results::schedules::{BasisRecord, ScheduleRecord};
use bailiwick_admin::schedule::{describe_distance, describe_due, local_time};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::object::RecordId;
use bailiwick_policy::schedule::{ScheduleCommand, ScheduleId, ScheduleStatus};
use bailiwick_rpc::api::{ApiError, At, SchedulesReply, SchedulesRequest};
use bailiwick_rpc::call::{DeferredPreviewRequest, ScheduleObjectsReply, ScheduleObjectsRequest};
use serde::Serialize;

use super::deferred;
use crate::api::CallError;
use crate::args::ScheduleVerb;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::write::PreviewResult;
use crate::write::action::Action;
use crate::write::widening::note_warnings;

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a ScheduleVerb) -> Action<'a> {
    match verb {
        ScheduleVerb::List { status } => Action::query(list(context, *status)),
        ScheduleVerb::Show { id } => Action::query(show(context, *id)),
        ScheduleVerb::Cancel { id, .. } => Action::command(cancel(context, *id)),
    }
}

/// The labelled details of a schedule.
pub fn details(schedule: &ScheduleRecord, now: Tick) -> Vec<(&'static str, String)> {
    let ScheduleRecord { fields, author, status_by, status_at, status_revision, .. } = schedule;
    let status = if *status_revision == fields.id {
        fields.status.to_owned()
    } else {
        format!("{} at {status_at} by {status_by}, revision {status_revision}", fields.status)
    };
    let failure = fields.failure_message.as_ref().zip(fields.failure_code.as_ref());
    let approval = if fields.approved { ", approved" } else { "" };
    let lines = [
        ("change", Some(schedule.change.clone())),
        ("due", Some(describe_due(fields.due.0, fields.time_zone.as_deref(), now))),
        ("status", Some(status)),
        ("failure", failure.map(|(message, code)| format!("{message} ({code})"))),
        ("by", Some(format!("{author} ({}){approval}", fields.credential))),
        ("at", Some(schedule.scheduled_at.to_string())),
        ("reason", fields.reason.as_ref().map(|reason| format!("“{reason}”"))),
    ];
    lines.into_iter().filter_map(|(label, value)| Some((label, value?))).collect()
}

async fn cancel(context: &Context<'_>, id: ScheduleId) -> Result<Command, CliError> {
    Ok(ScheduleCommand::Cancel { id }.into_command(&context.org().await?))
}

async fn read(
    context: &Context<'_>,
    id: Option<ScheduleId>,
) -> Result<ScheduleObjectsReply, CliError> {
    let request = SchedulesRequest { org: Some(context.org().await?), id, at: context.at() };
    Ok(context.api.call(ScheduleObjectsRequest::new(request)).await?)
}

/// The result of `schedule list`.
#[derive(Serialize)]
struct ScheduleList {
    schedules: Vec<ScheduleRecord>,
    revision: Revision,
    #[serde(skip)]
    now: Tick,
}

async fn list(
    context: &Context<'_>,
    status: Option<ScheduleStatus>,
) -> Result<ScheduleList, CliError> {
    let reply = read(context, None).await?;
    let SchedulesReply { schedules, revision, .. } = reply.schedules;
    let mut schedules = ScheduleRecord::all(schedules, reply.objects);
    schedules.retain(|record| status.is_none_or(|status| status.as_str() == record.fields.status));
    Ok(ScheduleList { schedules, revision, now: context.now().await? })
}

impl Render for ScheduleList {
    fn render(&self, text: &mut Text) {
        if self.schedules.is_empty() {
            return text.note("no schedules");
        }
        let cells = |schedule: &ScheduleRecord| {
            let fields = &schedule.fields;
            vec![
                fields.id.to_string(),
                fields.status.to_owned(),
                local_time(fields.due.0, fields.time_zone.as_deref()),
                describe_distance(fields.due.0, self.now),
                schedule.change.clone(),
                schedule.author.clone(),
                fields.reason.as_deref().unwrap_or_default().to_owned(),
            ]
        };
        let header = ["id", "status", "due", "when", "change", "by", "reason"];
        text.table(&header, self.schedules.iter().map(cells));
    }
}

/// The result of `schedule show`.
#[derive(Serialize)]
struct ScheduleView {
    #[serde(flatten)]
    record: ScheduleRecord,
    /// The scheduled command.
    asked: Box<Command>,
    at_revision: Revision,
    /// What its run will do if nothing else changes. `None` unless it is pending.
    preview: Option<PreviewResult>,
    planned: Option<BasisRecord>,
    /// What its run warned of, if it is done.
    warnings: Vec<String>,
    #[serde(skip)]
    now: Tick,
}

async fn show(context: &Context<'_>, id: ScheduleId) -> Result<ScheduleView, CliError> {
    let reply = read(context, Some(id)).await?;
    let SchedulesReply { schedules, command, revision, .. } = reply.schedules;
    let status = schedules.first().map(|schedule| schedule.status);
    let record = ScheduleRecord::all(schedules, reply.objects).pop();
    let Some((record, command)) = record.zip(command) else {
        let message = format!("schedule {id} not found: see `bailiwick schedule list`");
        return Err(CallError::new(ApiError::NOT_FOUND, message).into());
    };
    let mut view = ScheduleView {
        record,
        asked: command,
        at_revision: revision,
        preview: None,
        planned: None,
        warnings: Vec::new(),
        now: context.now().await?,
    };

    let object = RecordId::Schedule(id).object_id(&context.org().await?);
    let at = At::AtExactly(revision);
    if status == Some(ScheduleStatus::Pending) && context.common.as_of.is_none() {
        let reply = context.api.call(DeferredPreviewRequest::new(object, at)).await?;
        view.planned = reply.basis.map(Into::into);
        view.preview = Some(PreviewResult(reply.preview));
    } else if status == Some(ScheduleStatus::Done)
        && let Some(run) = deferred::recall(context.api, object, at).await?
    {
        view.warnings = run.preview.warnings;
    }
    Ok(view)
}

impl Render for ScheduleView {
    fn render(&self, text: &mut Text) {
        text.line(format!("schedule  {}", self.record.fields.id));
        let details = details(&self.record, self.now).into_iter();
        text.lines(details.map(|(label, value)| format!("{label:8}  {value}")));
        text.lines(self.planned.iter().map(|basis| format!("planned   {basis}")));

        if let Some(preview) = &self.preview {
            preview.render(text);
        }
        note_warnings(text, &self.warnings);
    }
}
