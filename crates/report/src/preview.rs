//! Previews commands: returns what they would do, one after the other, without executing them.

mod redaction;

use std::borrow::Cow;
use std::sync::Arc;

use bailiwick_decide::authority::place_view::PlaceView;
use bailiwick_decide::authority::rule_view::RuleView;
use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::codec::IdKind;
use bailiwick_model::command::{Actor, Command, Envelope};
use bailiwick_model::ids::{ObjectId, RequestId, Revision, Tick};
use bailiwick_model::memberships::PlacedMembership;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentKind, Delta, Object, RecordId};
use bailiwick_model::outcome::Rejection;
use bailiwick_model::report::impact::Impact;
use bailiwick_model::state::State;
use bailiwick_model::temporary_places::has_time_left;
use bailiwick_plan::{Forecast, Plan, plan, plan_outcome};

use crate::cancel;
use crate::impact::{Compared, Losses, RelevantExamples, impact_with_notes};
use crate::overview::schedules;
use crate::risk::Hazards;
pub use redaction::shows_example;

/// The result of a preview.
#[derive(Clone, Debug, Default)]
pub struct Preview {
    /// The first command that would be rejected, by its index, with the rejection. Commands after
    /// it aren't planned.
    pub rejected: Option<(usize, Rejection)>,
    /// The changes that the commands would make.
    pub changes: Vec<Delta>,
    /// The users, applications, stores and tills whose access would change.
    pub impact: Impact,
    /// The examples to add to those of the impact, once its digest is computed.
    pub examples: RelevantExamples,
    /// The source of [`Self::losses`]. `None` if nobody loses access.
    pub compared: Option<Compared>,
    /// What makes the change risky besides its impact. They are found together with the impact.
    pub hazards: Hazards,
    /// The objects that the preview depends on, with the revisions that changed them last.
    pub reads: Vec<(ObjectId, Revision)>,
    /// Warnings for the actor about commands that wouldn't be rejected.
    pub warnings: Vec<Arc<str>>,
    /// The places that [`Self::redact`] may leave. `None` if none is hidden.
    pub places: Option<PlaceView>,
}

impl Preview {
    /// Adds the impact of the changes, which lead from one state to the other. Its warnings come
    /// first, because a long list of warnings is truncated.
    pub fn add_impact(&mut self, before: &State, after: &State) {
        let (impact, notes) = impact_with_notes(before, after, &self.changes);
        self.hazards.add(before, after, &self.changes, &notes.administrators);
        self.warnings.splice(..0, notes.warnings());
        self.compared = impact.takes_access().then(|| Compared::new(before, after, notes.losers));
        self.impact = impact;
        self.examples = notes.examples;
    }

    /// The losses of each org whose usage a viewer of `state` may learn. Call it before
    /// [`Self::redact`], which removes changes.
    pub fn losses(&self, viewer: &Viewer, state: &State) -> Vec<Losses> {
        self.compared.as_ref().map(|it| it.losses(&self.changes, viewer, state)).unwrap_or_default()
    }

    /// Like [`Self::add_impact`], without the rules that are hidden from a viewer.
    fn add_visible_impact(&mut self, rules: Option<&RuleView>, before: &State, after: &State) {
        let Some(rules) = rules else { return self.add_impact(before, after) };
        self.add_impact(&rules.access(before), &rules.access(after));

        let mut changed = self.changes.iter().filter_map(Delta::id).map(ObjectId::subject);
        if changed.any(|id| hidden_work(rules, before, &id) != hidden_work(rules, after, &id)) {
            let warning = "the change also concerns work at places that you cannot see, and the \
                           impact omits what rules permit there";
            self.warnings.insert(0, warning.into());
        }
    }

    /// Drops duplicate reads, and reads of revisions that `state` lacks because an earlier command
    /// of the batch made them.
    fn retain_initial_reads(&mut self, state: &State) {
        self.reads.retain(|(id, revision)| {
            state.get(id).map_or(Revision(0), |object| object.meta().revision) == *revision
        });
        self.reads.sort();
        self.reads.dedup();
    }

    fn remove_hidden_objects(&mut self, state: &State, actor: &Actor) {
        let viewer = Viewer::of_actor(state, actor);
        let is_shown = |id: &ObjectId| !is_hidden(state, viewer.as_ref(), id);

        self.changes.retain(|change| change.id().is_none_or(|id| is_shown(&id)));
        self.reads.retain(|(id, _)| is_shown(id));
    }
}

/// Returns the command that takes effect in the end. For a proposal, and for the approval of one,
/// this is the proposed command. For an approval, the hash of a secret is blank, as in the proposal
/// that is shown.
pub fn effective_command<'a>(state: &State, command: &'a Command) -> Cow<'a, Command> {
    match command {
        Command::Propose { command, .. } => Cow::Borrowed(command),
        Command::Approve { org, proposal } => {
            match state.orgs.get(org).and_then(|org| org.proposals.get(proposal)) {
                Some(proposal) => Cow::Owned(Arc::unwrap_or_clone(proposal.shown().command)),
                None => Cow::Borrowed(command),
            }
        }
        _other => Cow::Borrowed(command),
    }
}

/// Previews commands of an actor at a moment. `with_impact` is false where only validity is asked
/// for.
pub fn preview(
    state: &State,
    actor: &Actor,
    commands: &[Command],
    now: Tick,
    with_impact: bool,
) -> Preview {
    let mut after = state.clone();
    // The state after the leading commands that take effect at once.
    let mut settled = state.clone();
    let places = Viewer::of_actor(state, actor).and_then(|viewer| PlaceView::of(&viewer, state));
    let places = places.map(|view| commands.iter().fold(view, PlaceView::with_command));
    let mut result = Preview { places, ..Preview::default() };

    for (index, command) in commands.iter().enumerate() {
        cancel::checkpoint();
        let envelope = preview_envelope(actor, command, now);
        let is_settled = settled.revision == after.revision;
        let (planned, is_deferred) = match plan_in_batch(&settled, &after, &envelope) {
            Ok(planned) => planned,
            Err(rejection) => {
                result.rejected = Some((index, rejection));
                break;
            }
        };

        if let Some(next) = planned.after {
            after = State { revision: Revision(after.revision.0 + 1), ..next };
        }
        if is_settled && !is_deferred {
            settled = after.clone();
        }
        result.changes.extend(planned.changes);
        result.reads.extend(planned.reads);
        result.warnings.extend(planned.warnings);
        result.warnings.extend(warn_of_cancellation(state, actor, command));
    }

    // The preview of a rejected batch still lists what its earlier commands read and change.
    result.retain_initial_reads(state);
    result.remove_hidden_objects(state, actor);

    if with_impact && result.rejected.is_none() {
        let rules = Viewer::of_actor(state, actor).and_then(|viewer| RuleView::of(&viewer, state));
        result.add_visible_impact(rules.as_ref(), state, &after);

        // A proposal or a schedule may reverse the earlier commands, which still take effect.
        if result.impact.is_none() && settled.revision != after.revision {
            result.add_visible_impact(rules.as_ref(), state, &settled);
        } else if ![state.revision, after.revision].contains(&settled.revision) {
            let (_, notes) = impact_with_notes(state, &settled, &result.changes);
            result.hazards.add(state, &settled, &result.changes, &notes.administrators);
        }
    }
    result
}

/// Previews pending work for a reader of `state`.
pub fn of_forecast(state: &State, reader: &Viewer, forecast: Forecast) -> Preview {
    let Plan { changes, warnings, after, .. } = match forecast.plan {
        Ok(plan) => plan,
        Err(rejection) => return Preview { rejected: Some((0, rejection)), ..Preview::default() },
    };

    let mut result = Preview { changes, warnings, places: forecast.places, ..Preview::default() };
    result.remove_hidden_objects(state, &Actor::Credential(reader.credential.clone()));
    if let Some(after) = after {
        result.add_visible_impact(RuleView::of(reader, state).as_ref(), &forecast.before, &after);
    }
    result
}

/// The placed memberships that an active user has where the viewer sees no rules.
fn hidden_work(rules: &RuleView, state: &State, id: &ObjectId) -> Vec<PlacedMembership> {
    let Some(Object::User(user)) = state.get(id) else { return Vec::new() };
    let Some(org) = state.orgs.get(&user.org).filter(|_| user.active) else { return Vec::new() };

    let placed = org.attachments.placed_memberships(&user.id).iter();
    let unexpired = placed.filter(|it| has_time_left(it.bounds, state.clock));
    unexpired.filter(|it| rules.hides(org, &it.place)).cloned().collect()
}

fn preview_envelope(actor: &Actor, command: &Command, now: Tick) -> Envelope {
    Envelope {
        request_id: RequestId(0),
        actor: actor.clone(),
        proposed_at: now,
        reads: Vec::new(),
        // The real reason is only asked for when the command is executed.
        reason: Some("preview".into()),
        job: None,
        command: command.clone(),
    }
}

/// Plans the eventual effect of a command, and returns whether it is proposed or scheduled. Earlier
/// proposals and schedules lead from `settled` to `current`.
fn plan_in_batch(
    settled: &State,
    current: &State,
    envelope: &Envelope,
) -> Result<(Plan, bool), Rejection> {
    let now = envelope.proposed_at.max(settled.tick);
    let (planned, is_deferred) = plan_outcome(current, envelope, now)?;

    // Earlier proposals and schedules have not taken effect when this one is made, so it must also
    // be valid without them.
    if is_deferred && settled.revision != current.revision {
        plan(settled, envelope, now)?;
    }
    Ok((planned, is_deferred))
}

/// Whether a preview omits an object that its commands read or change.
fn is_hidden(state: &State, viewer: Option<&Viewer>, id: &ObjectId) -> bool {
    match id.classify() {
        // An admin who closes a review also stores the items of users whom they do not see.
        IdKind::Record(RecordId::ReviewedUser(..)) => {
            viewer.is_some_and(|viewer| !visible(viewer, state, id))
        }
        IdKind::Attachment(AttachmentKind::Limits, _) => {
            viewer.is_some_and(|viewer| !visible(viewer, state, id))
        }
        IdKind::Attachment(kind, _) => kind.is_internal(),
        IdKind::Object
        | IdKind::Rule(_)
        | IdKind::Hours(..)
        | IdKind::Record(_)
        | IdKind::Tombstone(_)
        | IdKind::Erasure(_)
        | IdKind::AuditRetention => false,
    }
}

/// Tells the approver of a cancellation what will not happen. The impact compares only the present
/// policy, so it is empty even if the schedule was to take access away.
fn warn_of_cancellation(state: &State, actor: &Actor, command: &Command) -> Option<Arc<str>> {
    if !matches!(command, Command::Approve { .. }) {
        return None;
    }
    let Mutation::CancelSchedule { org, id } = Mutation::from(&*effective_command(state, command))
    else {
        return None;
    };

    let viewer = Viewer::of_actor(state, actor)?;
    let schedule = schedules(state, &viewer, &org, Some(id))?.pop()?;
    Some(format!("the approval cancels schedule {id}, which was to {}", schedule.change).into())
}
