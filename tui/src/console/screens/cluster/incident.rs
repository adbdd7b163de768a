//! Incident response: the repair steps for a failed node, node replacement, and backups.

use std::time::Duration;

use bailiwick_rpc::api::{ClusterStatus, MemberRef, NodeStatus};
use bailiwick_rpc::call::FailedNode;

use super::{can_change, current, is_operator};
use crate::cli::args::{BackupArgs, ClusterVerb, Replace, Sure};
use crate::cli::cluster::health::{failure, has_quorum, quorum_repair, repair, sightings};
use crate::console::screens::prelude::*;

const FAILED: QueryKey = QueryKey::Data(View::Cluster, 3);
/// Milliseconds between reads of the failed nodes. Each read makes every member probe the others.
const FAILED_EVERY_MS: u64 = 2_000;
/// How long a replacement waits for the new node, as on the command line.
const CATCH_UP_WAIT: Duration = Duration::from_secs(10 * 60);

const BACKUP_FILE: FormField =
    FormField::text("File", "A new file on this machine, or a directory, in which it gets a name.");
const RECIPIENTS: FormField = FormField::text(
    "Encrypt to",
    "A file of age public keys. Without one, the backup is not encrypted.",
)
.flag("--recipients-file");

pub const REPLACE: Binding = Binding::change(
    "replace-member",
    "r",
    "Replace",
    "Replace a node that has lost its data",
    |model, _| replace(model),
)
.when(can_replace);

pub const BACK_UP: Binding =
    Binding::new("back-up", "b", "Backup", "Take a backup of the whole cluster", |model, _| {
        back_up(model)
    })
    .rowless()
    .when(is_operator);

/// The query for what the other nodes know of the unreachable ones, if there are any.
pub fn query(model: &Model) -> Option<Query> {
    let status = model.cluster.status.as_ref()?;
    let has_failed_node = status.nodes.iter().any(|node| node.error.is_some());
    has_failed_node.then(|| Query::read(FAILED, Read::FailedNodes, Fresh::Every(FAILED_EVERY_MS)))
}

/// An unreachable node's row in the table.
pub fn condition(model: &Model, node: &NodeStatus) -> String {
    let Some(failed) = failure_report(model, node) else { return failure(node).to_owned() };
    let state = if failed.is_lost { "lost its data" } else { failure(node) };

    match failed.last_contact {
        Some(time) => format!("{state}, last contact {}", ago(model.wall_ms, time.0)),
        None if node.role == "learner" && !node.is_foreign() => "has not joined yet".to_owned(),
        None => state.to_owned(),
    }
}

/// What to do about an unreachable node, and the errors that the other nodes get from it.
pub fn details(model: &Model, status: &ClusterStatus, node: &NodeStatus) -> Vec<TextLine> {
    let theme = &model.theme;
    let failed = failure_report(model, node);

    let mut steps = repair(status, node, failed);
    if can_replace(model).is_ok() {
        steps.push("r shows the plan for replacing it".to_owned());
    }
    let errors = failed.map_or_else(|| Vec::from_iter(node.error.clone()), sightings);

    let steps = steps.into_iter().map(|step| (step, theme.text));
    steps.chain(errors.into_iter().map(|error| (error, theme.dim))).collect()
}

/// The way out of a lost quorum, the progress of a replacement, and where to find a node's repair.
pub fn notices(model: &Model, status: &ClusterStatus) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut lines =
        Vec::from_iter(quorum_repair(status).into_iter().map(|step| (step, theme.text)));

    if model.jobs.is_running && !model.jobs.is_import() {
        lines.extend(model.jobs.lines.last().map(|(_, line)| (format!("◌ {line}"), theme.warn)));
    } else if current(model).is_some_and(|node| node.error.is_none())
        && status.nodes.iter().any(|node| node.error.is_some())
    {
        lines.push(("Select a node with ✗ to see its repair".to_owned(), theme.warn));
    }
    lines
}

fn failure_report<'a>(model: &'a Model, node: &NodeStatus) -> Option<&'a FailedNode> {
    let (_, Response::FailedNodes(all)) = model.requests.reply(FAILED)? else { return None };
    all.iter().find(|failed| failed.id == node.id)
}

fn can_replace(model: &Model) -> Result<(), &'static str> {
    if !model.cluster.status.as_ref().is_some_and(has_quorum) {
        return Err("a replacement needs a quorum");
    }
    can_change(model)?;

    let node = current(model).ok_or("no node selected")?;
    let is_running = node.error.is_none() && node.role == "voter";
    if is_running {
        Err("the node is running: stop it and move its data aside first")
    } else {
        Ok(())
    }
}

/// Previews the replacement of the node under the cursor.
fn replace(model: &mut Model) {
    let Some(id) = current(model).map(|node| node.id) else { return };
    let args = Replace { member: MemberRef::Id(id), wait: CATCH_UP_WAIT, sure: Sure::default() };

    let words = ["cluster", "replace", &id.to_string()];
    let command = Invocation::shown_as(Subcommand::Cluster(ClusterVerb::Replace(args)), &words);
    command_line::ask(model, command, None, None);
}

fn back_up(model: &mut Model) {
    let note = "A backup has every organisation's policy, personal data and audit log.";
    let file = format!("bailiwick-r{}.backup", model.revision);
    let lines = [(BACKUP_FILE, file.as_str()), (RECIPIENTS, "")];

    let build = |[file, recipients]: [FormEntry; 2]| {
        let args = BackupArgs {
            file: file.required()?.into(),
            encrypt_to: Vec::new(),
            recipients_file: Vec::from_iter(recipients.text.map(Into::into)),
            keep: None,
        };
        if args.is_stdout() {
            return Err("File: the console cannot write to standard output".to_owned());
        }
        Ok(Subcommand::Cluster(ClusterVerb::Backup(args)))
    };
    Form::command("Take a backup", note, &["cluster", "backup"], lines, build).open(model);
}
