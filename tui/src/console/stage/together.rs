//! Applies all staged edits after one confirmation.
//!
//! The leader can check the digest of only one command, so each edit is previewed again just before
//! it is sent. That preview counts as confirmed if nobody else has committed anything since the
//! whole was compared with the confirmed digest, or if the edit alone has the digest that it had
//! then. Otherwise the run stops, and the remaining edits stay staged.
//!
//! The confirmed impact includes proposals and schedules, which take effect later. It can therefore
//! hide a loss of access by an edit that follows them, so the run also stops at such an edit.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{PREVIEW_COMMANDS_MAX, PreviewReply, PreviewRequest, RejectionBody};
use serde_bytes::ByteBuf;

use super::{
    Confirming, Phase, Previewed, Risk, Staged, StagedId, pipeline, request, schedule, summary,
};
use crate::console::effect::{Effects, Read, Response};
use crate::console::model::{Model, Tone};
use crate::console::query::{Fresh, Query, QueryKey};
use crate::console::screen::View;
use crate::console::widgets::canvas::TextLine;
use crate::console::widgets::dialog::{Act, Confirm};
use crate::console::{abilities, names, reasons};

/// The preview of all edits as one change.
pub const TOGETHER: QueryKey = QueryKey::Data(View::Pending, 1);
/// The preview that a run waits for.
const STEP: QueryKey = QueryKey::Data(View::Pending, 2);

const OUTDATED: &str = "the policy has changed since you confirmed";

/// The confirmed edits on their way to the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Run {
    /// The confirmed commands. The IDs ascend in the order of staging.
    pub commands: BTreeMap<StagedId, ByteBuf>,
    /// The confirmed digest of all commands together.
    digest: String,
    /// The edits that are proposed or scheduled.
    deferred: BTreeSet<StagedId>,
    steps: VecDeque<Step>,
    /// The digest that each edit had by itself; none if it depends on an earlier one.
    initial_digests: BTreeMap<StagedId, String>,
    /// The last revision up to which only this run has changed anything.
    undisturbed_until: Option<Revision>,
    applied: usize,
    /// The revision and the title of each change made; none for one that cannot be undone.
    pub(super) commits: Vec<Option<(Revision, String)>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    PreviewAlone(StagedId),
    /// Follows the single previews, so that it also catches a change made during them.
    CompareWhole,
    Send(StagedId),
    AwaitOutcome(StagedId),
}

impl Run {
    fn new(edits: &[&Staged], digest: String) -> Self {
        let ids = || edits.iter().map(|staged| staged.id);
        let mut steps = VecDeque::from_iter(ids().map(Step::PreviewAlone));
        steps.push_back(Step::CompareWhole);
        steps.extend(ids().flat_map(|id| [Step::Send(id), Step::AwaitOutcome(id)]));

        Self {
            commands: edits
                .iter()
                .filter_map(|staged| Some((staged.id, staged.encoded()?)))
                .collect(),
            digest,
            deferred: edits
                .iter()
                .filter(|staged| staged.is_deferred())
                .map(|staged| staged.id)
                .collect(),
            steps,
            initial_digests: BTreeMap::new(),
            undisturbed_until: None,
            applied: 0,
            commits: Vec::new(),
        }
    }

    /// `3 of 10 changes applied`, or `3 of 10 changes sent (2 not yet in effect)`.
    pub fn progress(&self) -> String {
        let done = format!("{} of {} changes", self.applied, self.commands.len());
        let sent = self.commands.keys().take(self.applied);
        match sent.filter(|id| self.deferred.contains(id)).count() {
            0 => format!("{done} applied"),
            waiting => format!("{done} sent ({waiting} not yet in effect)"),
        }
    }

    /// Notes a commit, with its revision if it changed anything.
    pub(super) fn record_commit(&mut self, id: StagedId, revision: Option<Revision>) {
        if self.steps.front() != Some(&Step::AwaitOutcome(id)) {
            return;
        }

        self.steps.pop_front();
        self.applied += 1;
        if revision == self.undisturbed_until.map(|last| Revision(last.0 + 1)) {
            self.undisturbed_until = revision;
        }
    }
}

/// The edits that are previewed and applied together; none if there is only one.
pub fn edits(model: &Model) -> Vec<&Staged> {
    let edits = Vec::from_iter(pipeline::unsent(model).take(PREVIEW_COMMANDS_MAX));
    if edits.len() > 1 { edits } else { Vec::new() }
}

/// The preview of exactly the present [`edits`], once it has arrived.
pub fn preview(model: &Model) -> Option<&PreviewReply> {
    let (Read::Preview(request), Response::Preview(_, reply)) = model.requests.reply(TOGETHER)?
    else {
        return None;
    };
    let commands = Vec::from_iter(edits(model).into_iter().filter_map(Staged::encoded));
    (request.commands == commands && model.requests.error(TOGETHER).is_none()).then_some(reply)
}

/// Asks the operator to confirm all edits, as soon as their preview is there.
pub fn confirm(model: &mut Model) {
    model.confirming = None;
    if let Some(error) = model.requests.error(TOGETHER).cloned() {
        return model.notify(Tone::Bad, format!("preview failed: {error}"));
    }
    let Some(reply) = preview(model) else {
        model.confirming = Some(Confirming::All);
        return;
    };

    if let Some((position, rejection)) = reply.rejected.clone() {
        return on_rejected(model, position, &rejection);
    }

    let edits = edits(model);
    let text = confirmation(model, &edits, reply);
    let risk = Risk::in_org(model, reply.risk.as_ref().map(|risk| risk.level));
    let act = Act::SendAll(Box::new(Run::new(&edits, reply.digest.clone())));
    Confirm::open_styled(model, text, risk, act);
}

/// Handles the rejection of the edit at `position` in the combined preview. The edit becomes a
/// proposal if that is implied. Otherwise it is selected, and the rejection is shown.
fn on_rejected(model: &mut Model, position: usize, rejection: &RejectionBody) {
    let edits = edits(model);
    let Some(id) = edits.get(position).map(|staged| staged.id) else { return };
    let follows_deferred = edits.iter().take(position).any(|staged| staged.is_deferred());
    let changes_nothing = abilities::changes_nothing(model);
    let Some(staged) = model.stage.get_mut(id) else { return };
    if !staged.propose && request::is_implied(rejection, staged, changes_nothing) {
        staged.propose = true;
        staged.phase = Phase::Staged;
        model.confirming = Some(Confirming::All);
    } else {
        model.stage.latest = Some(id);
        let problem = if follows_deferred {
            "may need an earlier one to take effect first"
        } else {
            "would be rejected"
        };
        let refusal = reasons::refusal(rejection);
        model.notify(Tone::Bad, format!("the selected change {problem}: {refusal}"));
    }
}

fn confirmation(model: &Model, edits: &[&Staged], reply: &PreviewReply) -> Vec<TextLine> {
    let theme = &model.theme;
    let blank = || (String::new(), theme.text);
    let which = if edits.len() < model.stage.edits.len() { "the first" } else { "all" };
    let commands = Vec::from_iter(edits.iter().map(|staged| &staged.command));

    let verb = if edits.iter().all(|staged| staged.propose) { "Propose" } else { "Apply" };
    let mut text = vec![(format!("{verb} {which} {} changes", edits.len()), theme.title), blank()];
    text.extend(summary::combined_outcome(theme, &commands, reply));
    text.extend(summary::warnings(theme, &reply.warnings));
    text.push(blank());

    for batches in edits.chunk_by(|a, b| are_batches(a, b)) {
        let Some(first) = batches.first() else { continue };
        let stores = batches.iter().flat_map(|staged| staged.stores()).count() as u64;
        text.push((format!("· {}", first.title_for(stores)), theme.text));
        text.extend(schedule::lines(theme, first, model.wall_ms));
    }
    names::in_lines(model, text)
}

/// Whether two edits do the same to different stores.
fn are_batches(a: &Staged, b: &Staged) -> bool {
    a.title.contains("{}") && a.title == b.title && a.propose == b.propose && a.timing == b.timing
}

/// The preview for the next step of a run, which continues on every screen.
pub fn query(model: &Model) -> Option<Query> {
    let run = model.stage.run.as_ref()?;
    let commands = match run.steps.front()? {
        Step::PreviewAlone(id) | Step::Send(id) => vec![run.commands.get(id)?.clone()],
        Step::CompareWhole => run.commands.values().cloned().collect(),
        Step::AwaitOutcome(_) => return None,
    };
    let request =
        PreviewRequest { commands, without_impact: false, at_least: model.receipt.clone() };
    Some(Query::read(STEP, Read::Preview(request), Fresh::Once))
}

/// Opens an awaited confirmation, or takes the next step of a run if its answer has arrived.
pub(super) fn advance(model: &mut Model, effects: &mut Effects) {
    if model.confirming == Some(Confirming::All) && model.overlay.is_none() {
        confirm(model);
    }

    // A console that is ending performs no more effects.
    let Some(mut run) = model.stage.run.take().filter(|_| !model.quit) else { return };
    match take_step(model, &mut run, effects) {
        Ok(()) if !run.steps.is_empty() => model.stage.run = Some(run),
        result => finish(model, &run, result),
    }
}

fn take_step(model: &mut Model, run: &mut Run, effects: &mut Effects) -> Result<(), String> {
    let Some(&step) = run.steps.front() else { return Ok(()) };

    // Every step but `AwaitOutcome` waits for a preview.
    match (step, take_reply(model)?) {
        (Step::AwaitOutcome(id), _) => return check_under_way(model, id),
        (_, None) => return Ok(()),
        (Step::PreviewAlone(id), Some((_, reply))) => {
            check_unchanged(model, run, id, &reply)?;
            if reply.rejected.is_none() {
                run.initial_digests.insert(id, reply.digest);
            }
        }
        (Step::CompareWhole, Some((_, reply))) => {
            if reply.rejected.is_some() || reply.digest != run.digest {
                return Err(OUTDATED.to_owned());
            }
            run.undisturbed_until = Some(reply.revision);
        }
        (Step::Send(id), Some((request, reply))) => {
            let command = check_unchanged(model, run, id, &reply)?;
            check_confirmed(run, id, &reply)?;
            if let Some(staged) = model.stage.get_mut(id) {
                staged.phase =
                    Phase::Previewed(Box::new(Previewed { id: request, command, reply }));
            }
            pipeline::send(model, id, effects);
        }
    }

    run.steps.pop_front();
    Ok(())
}

fn take_reply(model: &mut Model) -> Result<Option<(RequestId, PreviewReply)>, String> {
    if let Some(error) = model.requests.error(STEP) {
        return Err(format!("preview failed: {error}"));
    }
    let Some((_, Response::Preview(request, reply))) = model.requests.replies.remove(&STEP) else {
        return Ok(None);
    };

    model.requests.forget(STEP);
    Ok(Some((request, reply)))
}

/// Returns an edit's command, if it is still the confirmed one and overwrites nobody else's edit.
fn check_unchanged(
    model: &mut Model,
    run: &Run,
    id: StagedId,
    reply: &PreviewReply,
) -> Result<ByteBuf, String> {
    let staged = model.stage.edits.iter_mut().find(|staged| staged.id == id);
    let staged = staged.ok_or("a change was discarded")?;

    if let Some((conflict, _)) = staged.baseline.compare(reply, &model.stage.own) {
        return Err(conflict);
    }
    let command = staged.encoded().filter(|command| run.commands.get(&id) == Some(command));
    command.ok_or_else(|| "a change differs from what you confirmed".to_owned())
}

fn check_confirmed(run: &Run, id: StagedId, reply: &PreviewReply) -> Result<(), String> {
    if let Some((_, rejection)) = &reply.rejected {
        return Err(rejection.to_string());
    }

    // The confirmed impact counted the deferred edits, which may hide this edit's loss of access.
    let overtakes_deferred =
        !run.deferred.contains(&id) && run.deferred.first().is_some_and(|first| *first < id);
    if overtakes_deferred && reply.impact.takes_access() {
        return Err("it takes access away at once, so confirm it by itself".to_owned());
    }

    let is_confirmed = run.undisturbed_until == Some(reply.revision)
        || run.initial_digests.get(&id) == Some(&reply.digest);
    if is_confirmed { Ok(()) } else { Err(OUTDATED.to_owned()) }
}

fn check_under_way(model: &mut Model, id: StagedId) -> Result<(), String> {
    match model.stage.get_mut(id).map(|staged| &staged.phase) {
        Some(Phase::Sent { .. }) => Ok(()),
        Some(Phase::Refused(rejection)) => Err(rejection.to_string()),
        Some(Phase::Failed(cause)) => Err(cause.clone()),
        _ => Err(OUTDATED.to_owned()),
    }
}

fn finish(model: &mut Model, run: &Run, result: Result<(), String>) {
    for key in [STEP, TOGETHER, pipeline::PREVIEW] {
        model.requests.forget(key);
        model.requests.replies.remove(&key);
    }
    // One key undoes the whole run, or nothing of it.
    if let [earlier @ .., _last] = run.commits.as_slice() {
        match earlier.iter().cloned().collect() {
            Some(earlier) => model.earlier_commits = earlier,
            None => model.last_commit = None,
        }
    }

    let Err(cause) = result else { return model.notify(Tone::Good, run.progress()) };
    if let Some(Step::PreviewAlone(id) | Step::Send(id) | Step::AwaitOutcome(id)) =
        run.steps.front()
    {
        model.stage.latest = Some(*id);
    }

    let remaining = counted(model.stage.edits.len() as u64, "change");
    let text = format!("{}, {remaining} still pending: {cause}", run.progress());
    model.stage.stopped = Some(text.clone());
    model.notify(Tone::Bad, text);
}
