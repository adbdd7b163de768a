//! Changes: to the leader, once, and back with what became of them. Nothing is guessed: what can't be known is said
//! to be unknown, and its outcome can be asked for by its id.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use bailiwick_policy::command::{Actor, Command, Envelope};
use bailiwick_policy::decision::Subject;
use bailiwick_policy::execute::{Known, execute, outcome_of};
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::impact::Impact;
use bailiwick_policy::limits::TEXT_CHARS_MAX;
use bailiwick_policy::outcome::{Change, Outcome, Rejection, RejectionCode};
use bailiwick_policy::place::Place;
use bailiwick_policy::plan;
use bailiwick_policy::preview::{Preview, effective_command, preview};
use bailiwick_policy::state::State;
use bailiwick_policy::view::{Viewer, reduced, visible};
use bailiwick_rpc::api::*;
use bailiwick_rpc::limits::FRAME_BYTES_MAX;
use bailiwick_storage::codec::{decode_envelope, encode_envelope};
use bailiwick_storage::{Payload, Room};
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};
use tracing::warn;

use super::App;
use crate::raft::{Proposed, hex};

/// How long a write waits for a quorum before it is said to be unknown.
const WRITE_WAIT: Duration = Duration::from_secs(5);
/// How long a write waits for a leader to be known.
const LEADER_WAIT: Duration = Duration::from_secs(2);
/// Changes that a preview shows; the rest is a count.
const CHANGES_SHOWN: usize = 200;
/// Bytes of an entry: a frame between nodes, but for what goes with it.
pub(super) const ENTRY_BYTES_MAX: usize = FRAME_BYTES_MAX - 64 * 1024;
/// The same for a change that an org makes: twice what the client makes of a long import. While nodes read a large entry, all that
/// come after it wait. An undo is as large as it has to be: nobody can make it in parts.
const ENTRY_OF_ORG_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Bytes of a command that is no large change.
const COMMAND_BYTES_SMALL: usize = 64 * 1024;
/// Bytes of a command that is read and written in passing, which takes less than a millisecond.
const COMMAND_BYTES_IN_PASSING: usize = 4 * 1024;

/// The wall's clock, for stamps.
pub(crate) fn now() -> Tick {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Tick(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// A rejection as it goes over the wire.
pub fn body(rejection: &Rejection) -> RejectionBody {
    RejectionBody {
        code: rejection.code.as_str().to_owned(),
        message: rejection.message.to_string(),
        examples: rejection.examples.iter().map(ToString::to_string).collect(),
        count: rejection.count,
    }
}

/// The digest of a preview: of the commands, and of their impact with what its examples leave out. A change has the same one
/// when it is made, proposed and approved.
fn digest(state: &State, commands: &[Command], preview: &Preview) -> String {
    let whole = |bytes: Vec<u8>| [&bytes[..], &preview.impact.omitted].concat();
    let commands: Vec<_> =
        commands.iter().map(|command| effective_command(state, command)).collect();
    // Encoding plain data into memory can't fail; were it to, an empty digest would conflict, not pass.
    rmp_serde::to_vec_named(&(commands, &preview.impact))
        .map(|bytes| hex(&Sha256::digest(whole(bytes))))
        .unwrap_or_default()
}

/// Refuses an entry that the log can't take: one that no message to another node holds would stop all that come after it, and
/// one that can't be read back would end each node.
fn can_travel(payload: Payload, bytes_max: usize) -> Result<Payload, ApiError> {
    let bytes = payload.bytes().len();
    if bytes > bytes_max {
        let message = format!(
            "the change takes {bytes} bytes in the log, and an entry has at most {bytes_max}: make it in parts"
        );
        return Err(ApiError::new(ApiError::BAD_REQUEST, message));
    }
    match decode_envelope(&payload) {
        Ok(_envelope) => Ok(payload),
        Err(fault) => Err(ApiError::new(
            ApiError::BAD_REQUEST,
            format!("the change can't be written down: {fault}"),
        )),
    }
}

/// The reply to a change that was previewed, and would now do something else.
fn differs() -> SubmitReply {
    SubmitReply::Rejected(RejectionBody {
        code: RejectionCode::Conflict.as_str().to_owned(),
        message: "the change or its impact is no longer what was previewed: preview it again"
            .to_owned(),
        ..RejectionBody::default()
    })
}

/// Whether a command undoes an entry, or proposes that.
fn is_undo(command: &Command) -> bool {
    match command {
        Command::Propose { command, .. } => is_undo(command),
        command => matches!(command, Command::Revert { .. }),
    }
}

/// The bytes that a request brings. Refuses one whose reason or whose list of what was read no change needs.
fn weight(request: &SubmitRequest) -> Result<usize, ApiError> {
    let reason = request.reason.as_deref().unwrap_or_default();
    if reason.chars().nth(TEXT_CHARS_MAX).is_some() {
        return Err(ApiError::new(
            ApiError::BAD_REQUEST,
            format!("the reason has more than {TEXT_CHARS_MAX} characters: say it shorter"),
        ));
    }
    if request.reads.len() > READS_MAX {
        let message = format!(
            "{} objects are said to have been read: at most {READS_MAX}, make the change in parts",
            request.reads.len()
        );
        return Err(ApiError::new(ApiError::BAD_REQUEST, message));
    }
    let reads: usize =
        request.reads.iter().map(|(id, _)| id.to_string().len() + size_of::<Revision>()).sum();
    Ok(request.command.len()
        + reason.len()
        + reads
        + request.expect.as_ref().map_or(0, String::len))
}

impl App {
    /// Makes a change, here or by way of the leader. The caller may go away: the work goes on.
    pub async fn submit(
        &self,
        viewer: &Viewer,
        request: SubmitRequest,
    ) -> Result<SubmitReply, ApiError> {
        let (app, credential) = (self.clone(), viewer.credential.clone());
        let began = Instant::now();
        let place = self.admission.hold(viewer, weight(&request)?)?;
        // tarpc drops a handler whose caller went away; a task of its own is not dropped.
        let task = tokio::spawn(async move {
            let reply = app.submit_as(credential, request, true).await;
            drop(place);
            reply
        });
        let mut reply = task.await.unwrap_or_else(|error| {
            Ok(SubmitReply::Unknown {
                message: format!("the task that made the change ended: {error}"),
            })
        });
        if let Ok(SubmitReply::Rejected(body)) = &mut reply {
            leave_examples_out(viewer, &self.views.load().state, &mut body.examples);
        }
        if matches!(reply, Ok(SubmitReply::Committed { .. } | SubmitReply::Rejected(_))) {
            self.metrics.wrote(began.elapsed());
        }
        reply
    }

    /// The same, on behalf of a credential: from a door of this node, or forwarded once by another.
    pub async fn submit_as(
        &self,
        credential: CredentialId,
        request: SubmitRequest,
        may_forward: bool,
    ) -> Result<SubmitReply, ApiError> {
        let size = weight(&request)?;
        self.still_member()?;
        let deadline = Instant::now() + WRITE_WAIT;
        let mut is_paced = false;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let unavailable = |why: &str| {
                Err(ApiError::new(
                    ApiError::UNAVAILABLE,
                    format!("{why}: try again with the same id"),
                ))
            };
            let org = self
                .views
                .load()
                .state
                .credentials
                .get(&credential)
                .and_then(|known| known.kind.org().cloned());
            // Here, and at the leader.
            let place = self.admit_change(org.as_ref(), &credential, size).await?;
            if self.consensus.is_leader() {
                if let Some(time) = self.disk.hangs() {
                    return unavailable(&format!(
                        "the disk of node {} has not answered for {} s, and leadership moves",
                        self.config.node,
                        time.as_secs()
                    ));
                }
                if !std::mem::replace(&mut is_paced, true) {
                    self.admission.pace(org.as_ref(), &credential, size).await?;
                }
                let bytes = request.command.clone();
                let mut command = self.aside(size, move || decode_command(&bytes)).await??;
                // A retry of what was applied is answered as ever.
                if !self.views.load().state.requests.contains_key(&request.request_id) {
                    self.has_room_for(&command, size)?;
                    if let Some(expect) = &request.expect {
                        let Some(same) =
                            self.with_impact(&credential, command, expect.clone()).await?
                        else {
                            return Ok(differs());
                        };
                        command = same;
                    }
                }
                let Some(proposed_at) = self.stamp().await else {
                    return unavailable("a majority's clocks can't be asked");
                };
                let name = command.name();
                let bytes_max = if org.is_some() && !is_undo(&command) {
                    ENTRY_OF_ORG_BYTES_MAX
                } else {
                    ENTRY_BYTES_MAX
                };
                let envelope = Envelope {
                    request_id: request.request_id,
                    actor: Actor::Credential(credential.clone()),
                    proposed_at,
                    reads: request.reads.clone(),
                    reason: request.reason.as_deref().map(Arc::from),
                    job: request.job,
                    command,
                };
                let payload = self
                    .aside(size, move || can_travel(encode_envelope(&envelope), bytes_max))
                    .await??;
                let logged = payload.len();
                self.admission.charge(org.as_ref(), &credential, logged.saturating_sub(size));
                if org.is_some()
                    && logged > COMMAND_BYTES_SMALL
                    && let Some(rejection) = self.rejected_before_the_log(payload.clone()).await?
                {
                    self.log_refusal(org.as_ref(), &credential, name, &rejection);
                    return Ok(SubmitReply::Rejected(body(&rejection)));
                }
                let left = deadline.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    return unavailable("this node has too much to do");
                }
                let proposed = tokio::select! {
                    proposed = self.consensus.propose(payload, left, place) => proposed,
                    // The others may apply it; this node can't.
                    () = self.disk.until_it_hangs() => Proposed::Unknown("the leader's disk doesn't answer: ask for its outcome by its id".to_owned()),
                };
                match proposed {
                    Proposed::Applied { outcome, cost_bytes } => {
                        self.admission.charge(
                            org.as_ref(),
                            &credential,
                            cost_bytes.saturating_sub(logged),
                        );
                        if let Outcome::Rejected(rejection) = &outcome {
                            self.log_refusal(org.as_ref(), &credential, name, rejection);
                        }
                        return Ok(self.reply(&outcome));
                    }
                    // Nothing was appended: whoever leads now is asked in the next turn, once its name is known.
                    Proposed::NotLeader if may_forward && left > LEADER_WAIT => {
                        self.consensus.leadership_moved().await
                    }
                    Proposed::NotLeader => return unavailable("leadership moved"),
                    Proposed::Unknown(message) => return Ok(SubmitReply::Unknown { message }),
                }
                continue;
            }
            if !may_forward {
                return unavailable("leadership moved while the change was on its way");
            }
            match self.consensus.leader_within(left.min(LEADER_WAIT)).await {
                None => return unavailable("no leader is known"),
                Some((id, _)) if id == self.config.node => {}
                Some(leader) => {
                    return self.consensus.forward(leader, &credential, &request, left).await;
                }
            }
        }
    }

    /// Logs that somebody tried what they have no right to. Only the leader does, so each try is logged once.
    fn log_refusal(
        &self,
        org: Option<&OrgCode>,
        credential: &CredentialId,
        command: &str,
        rejection: &Rejection,
    ) {
        use RejectionCode::{DelegationExceedsOwn, Forbidden, OwnerOnly, SelfApproval};
        let code = rejection.code;
        if matches!(code, Forbidden | OwnerOnly | DelegationExceedsOwn | SelfApproval)
            && self.admission.logs_refusal(org)
        {
            warn!(%credential, command, %code, "a change was refused for lack of rights");
        }
    }

    /// Reads or writes a command. One that takes long is left to the threads that give way to checks and heartbeats.
    async fn aside<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        if bytes <= COMMAND_BYTES_IN_PASSING {
            return Ok(work());
        }
        self.admission.threads.messages.spawn_blocking(work).await.map_err(|ended| {
            ApiError::new(ApiError::UNAVAILABLE, format!("reading the change ended early: {ended}"))
        })
    }

    /// While the disk of a voter is nearly full, only small changes are taken; then only urgent ones, and in the end none.
    fn has_room_for(&self, command: &Command, size: usize) -> Result<(), ApiError> {
        let needed = match command {
            _ if command.is_urgent() => Room::Urgent,
            _ if command.adds_objects() || size > COMMAND_BYTES_SMALL => Room::Growth,
            _ => Room::Small,
        };
        match self.full_voter() {
            Some((node, (room, free))) if room < needed => Err(ApiError::new(
                ApiError::DISK_FULL,
                format!(
                    "only {free} are free on node {node}: give it a larger disk, or remove something from it"
                ),
            )),
            Some(_) | None => Ok(()),
        }
    }

    /// Returns a command, unless it or its impact isn't what was previewed any more.
    async fn with_impact(
        &self,
        credential: &CredentialId,
        command: Command,
        expect: String,
    ) -> Result<Option<Command>, ApiError> {
        let (view, time) = (self.views.load(), self.time());
        let actor = Actor::Credential(credential.clone());
        // A large org's takes a while: Raft's threads have other things to do.
        let task = self.admission.threads.questions.spawn_blocking(move || {
            let present = preview(&view.state, &actor, std::slice::from_ref(&command), time, true);
            let is_same = present.rejected.is_some()
                || digest(&view.state, std::slice::from_ref(&command), &present) == expect;
            is_same.then_some(command)
        });
        task.await.map_err(|e| {
            ApiError::new(ApiError::UNAVAILABLE, format!("the preview ended early: {e}"))
        })
    }

    /// Why a large entry would be rejected if it were applied now; none if it wouldn't be, or if its request was answered before. Every
    /// node would have to read it to find that out.
    async fn rejected_before_the_log(
        &self,
        payload: Payload,
    ) -> Result<Option<Rejection>, ApiError> {
        let view = self.choose(&At::Linearizable).await.map_err(super::NoView::into_api)?.view;
        self.aside(payload.len(), move || {
            let executed = execute(&mut view.state.clone(), &decode_envelope(&payload).ok()?);
            match executed.outcome {
                Outcome::Rejected(rejection) if !executed.repeated => Some(rejection),
                Outcome::Rejected(_) | Outcome::Committed { .. } => None,
            }
        })
        .await
    }

    fn reply(&self, outcome: &Outcome) -> SubmitReply {
        match outcome {
            Outcome::Committed { revision, changed, warnings } => SubmitReply::Committed {
                receipt: self.receipt(*revision),
                revision: *revision,
                changed: *changed,
                warnings: warnings.iter().map(ToString::to_string).collect(),
            },
            Outcome::Rejected(rejection) => SubmitReply::Rejected(body(rejection)),
        }
    }

    /// What became of a request of this viewer, as of a read index taken after the question.
    pub async fn outcome(&self, viewer: &Viewer, id: RequestId) -> Result<OutcomeReply, ApiError> {
        let chosen = self.choose(&At::Linearizable).await.map_err(super::NoView::into_api)?;
        let actor = Actor::Credential(viewer.credential.clone());
        Ok(match outcome_of(&chosen.view.state, &actor, id) {
            Known::Applied(outcome) => {
                let mut reply = self.reply(&outcome);
                if let SubmitReply::Rejected(body) = &mut reply {
                    leave_examples_out(viewer, &chosen.view.state, &mut body.examples);
                }
                OutcomeReply::Known(reply)
            }
            Known::NotApplied => OutcomeReply::NotApplied,
            Known::Expired => OutcomeReply::Expired,
        })
    }

    /// What changes would do.
    pub async fn preview(
        &self,
        viewer: &Viewer,
        request: PreviewRequest,
    ) -> Result<PreviewReply, ApiError> {
        if request.commands.len() > PREVIEW_COMMANDS_MAX {
            let message = format!(
                "{} commands: one preview has at most {PREVIEW_COMMANDS_MAX}",
                request.commands.len()
            );
            return Err(ApiError::new(ApiError::BAD_REQUEST, message));
        }
        let at = request.at_least.map_or(At::Local, At::AtLeast);
        let chosen = self.choose(&at).await.map_err(super::NoView::into_api)?;
        let (viewer, actor) = (viewer.clone(), Actor::Credential(viewer.credential.clone()));
        let (with_impact, time) = (!request.without_impact, self.time());
        let result = tokio::task::spawn_blocking(move || {
            let commands = request
                .commands
                .iter()
                .map(|bytes| decode_command(bytes))
                .collect::<Result<Vec<Command>, ApiError>>()?;
            let mut result = preview(&chosen.view.state, &actor, &commands, time, with_impact);
            let digest = if with_impact {
                digest(&chosen.view.state, &commands, &result)
            } else {
                String::new()
            };
            let state = &chosen.view.state;
            leave_names_out(&viewer, state, &mut result.impact);
            let rejected = result.rejected.as_ref().map(|(place, rejection)| {
                let mut body = body(rejection);
                leave_examples_out(&viewer, state, &mut body.examples);
                (*place, body)
            });
            let changes_total = result.changes.len() as u64;
            // What is new has been given by whoever asks.
            let sees = |change: &Change| {
                change.before.as_ref().is_none_or(|object| visible(&viewer, state, &object.id()))
            };
            Ok(PreviewReply {
                revision: chosen.view.revision,
                rejected,
                changes_total,
                changes: result
                    .changes
                    .into_iter()
                    .filter(sees)
                    .take(CHANGES_SHOWN)
                    .map(shown)
                    .collect(),
                impact: result.impact,
                digest,
                // Planning takes what the actor doesn't see for absent.
                reads: result
                    .reads
                    .into_iter()
                    .filter(|(id, _)| state.get(id).is_none() || visible(&viewer, state, id))
                    .collect(),
                warnings: result.warnings.iter().map(ToString::to_string).collect(),
            })
        });
        result.await.map_err(|e| {
            ApiError::new(ApiError::UNAVAILABLE, format!("the preview ended early: {e}"))
        })?
    }

    /// Every row of a put that can't be taken.
    pub async fn faults(
        &self,
        viewer: &Viewer,
        command: ByteBuf,
    ) -> Result<(Revision, Vec<RowFault>), ApiError> {
        let chosen = self.choose(&At::Local).await.map_err(super::NoView::into_api)?;
        let revision = chosen.view.revision;
        let viewer = viewer.clone();
        let task = tokio::task::spawn_blocking(move || {
            let command = decode_command(&command)?;
            if let Some(org) = command.org()
                && !viewer.sees_org(org.as_str())
            {
                return Err(ApiError::new(
                    ApiError::NOT_FOUND,
                    format!("org_unknown: there is no org `{org}`"),
                ));
            }
            // What the asker doesn't see is judged as if it weren't there.
            let seen = reduced(&chosen.view.state, &viewer);
            Ok(plan::faults(seen.as_ref().unwrap_or(&chosen.view.state), &command))
        });
        let faults = task.await.map_err(|e| {
            ApiError::new(ApiError::UNAVAILABLE, format!("the validation ended early: {e}"))
        })??;
        let wire = |f: plan::RowFault| RowFault {
            row: f.row as u64,
            column: f.column.to_owned(),
            code: f.code.as_str().to_owned(),
            cause: f.cause,
        };
        Ok((revision, faults.into_iter().map(wire).collect()))
    }
}

/// A change as it is shown: hashes of secrets stay on the node.
pub(super) fn shown(
    mut change: bailiwick_policy::outcome::Change,
) -> bailiwick_policy::outcome::Change {
    use bailiwick_policy::object::Object;
    for side in [&mut change.before, &mut change.after] {
        match side {
            Some(Object::Credential(credential)) => {
                let credential = Arc::make_mut(credential);
                credential.secret = credential.secret.blanked();
            }
            Some(Object::Proposal(proposal)) => *proposal = Arc::new(proposal.shown()),
            Some(_) | None => {}
        }
    }
    change
}

/// Takes the names of those whom the viewer doesn't see out of an impact. How many they are stays.
fn leave_names_out(viewer: &Viewer, state: &State, impact: &mut Impact) {
    let Some(org) = viewer.org().filter(|org| !viewer.sees_all(state, org.as_str())) else {
        return;
    };
    let sees = |name: &str| {
        Subject::parse(name)
            .is_ok_and(|subject| viewer.may_check(state, org.as_str(), subject, None))
    };
    impact.people.iter_mut().for_each(|row| row.examples.retain(|name| sees(name)));
    impact
        .rows
        .iter_mut()
        .for_each(|row| row.examples.retain(|store| sees(&format!("store:{store}"))));
    let sees_place = |name: &str| match name.parse::<Place>() {
        Ok(Place::Zone(code)) => visible(viewer, state, &ObjectId::Zone(org.clone(), code)),
        Ok(Place::Concept(code)) => visible(viewer, state, &ObjectId::Concept(org.clone(), code)),
        Ok(Place::Org) => true,
        Ok(Place::Store(_)) | Err(_) => sees(name),
    };
    impact.places.iter_mut().for_each(|row| row.examples.retain(|name| sees_place(name)));
}

/// Takes the users, stores and applications that the viewer doesn't see out of the examples of a rejection, where they stand
/// with their kind or by their id alone. How many there are stays.
fn leave_examples_out(viewer: &Viewer, state: &State, examples: &mut Vec<String>) {
    let Some(org) = viewer.org().filter(|org| !viewer.sees_all(state, org.as_str())) else {
        return;
    };
    let is_hidden = |id: ObjectId| state.get(&id).is_some() && !visible(viewer, state, &id);
    examples.retain(|example| {
        let (kind, id) =
            example.split_once(':').map_or((None, example.as_str()), |(kind, id)| (Some(kind), id));
        let user = || id.parse().is_ok_and(|id| is_hidden(ObjectId::User(org.clone(), id)));
        let store = || id.parse().is_ok_and(|id| is_hidden(ObjectId::Store(org.clone(), id)));
        !match kind {
            None => user() || store(),
            Some("user") => user(),
            Some("store") => store(),
            Some("application") => {
                id.parse().is_ok_and(|id| is_hidden(ObjectId::Application(org.clone(), id)))
            }
            Some(_) => false,
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_differs_by_what_the_examples_leave_out() {
        let of = |omitted| {
            digest(
                &State::default(),
                &[],
                &Preview { impact: Impact { omitted, ..Impact::default() }, ..Preview::default() },
            )
        };
        assert_ne!(of([0; 32]), of([1; 32]));
    }

    #[test]
    fn a_digest_differs_by_the_change_also_if_nobodys_access_does() {
        let rename = |name: &str| Command::EditOrg {
            org: "acme".parse().expect("a code"),
            name: name.parse().expect("a name"),
        };
        let of = |command| digest(&State::default(), &[command], &Preview::default());
        assert_ne!(of(rename("Acme")), of(rename("Acme Ltd")));
        let proposed = Command::Propose {
            org: "acme".parse().expect("a code"),
            command: Box::new(rename("Acme")),
            lasts_ms: None,
        };
        assert_eq!(of(proposed), of(rename("Acme")));
    }
}
