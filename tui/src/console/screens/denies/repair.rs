//! Repairs a denial: stages the smallest grant that permits its endpoint in the access group that
//! lacks it. The node works out that grant, as one of the fixes that Explain suggests.

use bailiwick_policy::command::GroupRef;
use bailiwick_rpc::api::{CheckRequest, ExplainReply, encode_command};

use super::{access_group, current, current_group};
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::console::stage::GroupLabel;

const FIXES: QueryKey = QueryKey::Data(View::Denies, 1);

pub const ALLOW: Binding = Binding::change(
    "allow",
    "a",
    "Allow",
    "Add only this endpoint to the access group or trial group that lacks it",
    ask,
)
.when(|model| {
    let group = current_group(model).ok_or("no denial selected")?;
    access_group(group).map(drop).ok_or("no access group lacks this grant: press x for the fixes")
});

/// The group to repair, and a request that it denies.
#[derive(Clone, Debug)]
pub(super) struct Repair {
    group: GroupLabel,
    request: CheckRequest,
    title: String,
}

fn ask(model: &mut Model, _: &mut Effects) {
    let Some(denials) = current_group(model) else { return };
    let Some(group) = access_group(denials) else { return };
    let Some(denial) = current(model) else { return };

    // A grant replaces a whole cell, so it must build on the repairs that are already staged.
    let staged = pipeline::unsent(model).filter(|staged| edits(&staged.command, &group));
    let request = CheckRequest {
        org: model.org.as_ref().map(ToString::to_string),
        subject: denial.subject.clone(),
        action: denial.method.clone(),
        resource: denial.path.clone(),
        at: model.at(),
        given: staged.filter_map(|staged| encode_command(&staged.command).ok()).collect(),
        ..CheckRequest::default()
    };

    let title = format!("allow {} {} in {}", denials.key.method, denials.key.resource, group.1);

    model.requests.forget(FIXES);
    model.denials.repair = Some(Repair { group, request, title });
}

pub(super) fn query(model: &Model) -> Option<Query> {
    let request = model.denials.repair.as_ref()?.request.clone();
    Some(Query::read(FIXES, Read::Explain(request), Fresh::Once))
}

pub(super) fn respond(model: &mut Model, result: Result<Response, CallError>) {
    let Some(Repair { group, title, .. }) = model.denials.repair.take() else { return };
    match result {
        Ok(Response::Explain(reply)) => stage(model, &group, &title, &reply),
        Ok(_) => {}
        Err(error) => model.notify(Tone::Bad, format!("cannot work out the grant: {error}")),
    }
}

fn stage(model: &mut Model, group: &GroupLabel, title: &str, reply: &ExplainReply) {
    // The fixes are sorted by how much they grant.
    let mut fixes = reply.explanation.iter().flat_map(|explanation| &explanation.remedies);
    let smallest = fixes.find_map(|fix| match fix.commands.as_slice() {
        [command] if edits(command, group) => Some(Staged::new(title, command.clone())),
        _ => None,
    });

    if let Some(mut edit) = smallest {
        absorb_earlier(model, &mut edit);
        pipeline::stage(model, [edit]);
    } else if reply.reply.decision == "permit" && reply.reply.would_deny.is_none() {
        model
            .notify(Tone::Plain, "nothing to add: the call is permitted now, or its fix is staged");
    } else {
        let text = format!("no edit of {} permits the call now: press x for other fixes", group.1);
        model.notify(Tone::Warn, text);
    }
}

/// Unstages an earlier repair of the same cell. The new one includes it, and would be overwritten
/// if the earlier one were applied last.
fn absorb_earlier(model: &mut Model, edit: &mut Staged) {
    let earlier = pipeline::unsent(model)
        .find(|staged| staged.words.is_none() && is_same_cell(&staged.command, &edit.command));
    let Some(Staged { id, title, .. }) = earlier.cloned() else { return };

    edit.title = format!("{title}; {}", edit.title);
    pipeline::keeping_cursor(model, |stage| stage.remove(id));
}

fn is_same_cell(one: &Command, other: &Command) -> bool {
    let cell = |command: &Command| {
        let Command::EditGroup { group, cells, .. } = command else { return None };
        let [grant] = cells.as_slice() else { return None };
        Some((group.clone(), grant.resource.clone(), grant.class))
    };
    cell(one).is_some() && cell(one) == cell(other)
}

fn edits(command: &Command, (id, _): &GroupLabel) -> bool {
    matches!(command, Command::EditGroup { group, .. } if *group == GroupRef::from(id.clone()))
}
