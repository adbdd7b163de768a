//! Dry runs: what commands would change, and which rows of an import are invalid.

mod usage;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, reduced, visible};
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::impact::Losses;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Delta;
use bailiwick_policy::plan;
use bailiwick_policy::preview::{Preview, effective_command};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::*;
use bailiwick_rpc::call::{FaultsReply, FaultsRequest};
use futures::future::try_join;
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};

pub(crate) use self::usage::add_usage;
use crate::audit::AuditLog;
use crate::outcome::rejection_body;
use crate::{Context, Read, Snapshot, abridge, delivery, erasure, redact};

/// Maximum number of changed objects that a preview lists. The rest are only counted.
// limits.md: requests
const CHANGES_LISTED: usize = 200;

/// A reply that still lacks what only other nodes know, and what is needed to ask them.
pub(crate) struct Planned {
    pub reply: PreviewReply,
    /// All planned changes, including those that the reply omits.
    pub changes: Vec<Delta>,
    pub losses: Vec<Losses>,
}

impl Read for PreviewRequest {
    fn previewed_commands(&self) -> &[ByteBuf] {
        &self.commands
    }

    fn size(&self) -> usize {
        self.commands.iter().map(|command| command.len()).sum()
    }

    async fn serve(self, cx: Context) -> Result<PreviewReply, Error> {
        let count = self.commands.len();
        if count > PREVIEW_COMMANDS_MAX {
            return Err(Error::BadRequest(format!(
                "too many commands in one preview ({count}, the limit is {PREVIEW_COMMANDS_MAX})"
            )));
        }
        let at = self.at_least.clone().map_or(At::Local, At::AtLeast);
        let snapshot = cx.snapshot(&at).await?;
        let state = snapshot.whole_state().clone();
        let with_impact = !self.without_impact;
        let Planned { mut reply, changes, losses } =
            cx.read_audit(move |audit| preview(&snapshot, audit, self)).await?;
        if with_impact && reply.rejected.is_none() {
            let takes_access = reply.impact.takes_access();
            let warning = delivery::preview_warning(&cx, state, changes, takes_access);
            let (warning, ()) = try_join(warning, add_usage(&cx, &mut reply, losses)).await?;
            reply.warnings.extend(warning);
        }
        Ok(reply)
    }
}

impl Read for FaultsRequest {
    fn size(&self) -> usize {
        self.command.len()
    }

    async fn serve(self, cx: Context) -> Result<FaultsReply, Error> {
        cx.evaluate(At::Local, self, validate_rows).await
    }
}

fn validate_rows(snapshot: &Snapshot, request: FaultsRequest) -> Result<FaultsReply, Error> {
    let state = snapshot.whole_state();
    let viewer = snapshot.viewer()?;
    let command = decode_command(&request.command)?;
    if let Some(org) = command.org()
        && !viewer.sees_org(org.as_str())
    {
        return Err(Error::org_not_found(org));
    }
    // Objects that the caller may not see are treated as absent.
    let visible_state = reduced(state, &viewer);
    Ok((snapshot.revision(), row_faults(visible_state.as_ref().unwrap_or(state), &command)))
}

/// The invalid rows of a command. `state` must contain only what the caller may see.
pub fn row_faults(state: &State, command: &Command) -> Vec<RowFault> {
    let to_wire = |fault: plan::RowFault| RowFault {
        row: fault.row as u64,
        column: fault.column.to_owned(),
        code: fault.code.as_str().to_owned(),
        cause: fault.cause,
    };
    plan::faults(state, command).into_iter().map(to_wire).collect()
}

fn preview(
    snapshot: &Snapshot,
    audit: &dyn AuditLog,
    request: PreviewRequest,
) -> Result<Planned, Error> {
    let state = snapshot.whole_state();
    let viewer = &snapshot.viewer()?;
    let with_impact = !request.without_impact;
    let commands = request
        .commands
        .iter()
        .map(|bytes| decode_command(bytes))
        .collect::<Result<Vec<_>, _>>()?;

    let actor = Actor::Credential(viewer.credential.clone());
    let mut planned =
        bailiwick_policy::preview::preview(state, &actor, &commands, snapshot.now, with_impact);

    // Only owners and operators can erase, so only they cause reads of the audit log.
    if planned.rejected.is_none() && planned.changes.iter().any(Delta::marks_erasure) {
        let mut mutations = commands.iter().map(Mutation::from);
        if let Some((org, user)) = mutations.find_map(|it| state.erasure_target(&it)) {
            planned.warnings.extend(erasure::warnings(state, audit, &org, &user)?);
        }
    }

    let digest =
        if with_impact { preview_digest(state, &commands, &planned) } else { String::new() };
    Ok(to_reply(snapshot, viewer, planned, digest))
}

/// Returns the reply with what the viewer may see of a preview.
pub(crate) fn to_reply(
    snapshot: &Snapshot,
    viewer: &Viewer,
    mut planned: Preview,
    digest: String,
) -> Planned {
    let state = snapshot.whole_state();
    // Only a preview with an impact has a digest.
    let is_assessed = planned.rejected.is_none() && !digest.is_empty();
    let risk =
        is_assessed.then(|| planned.hazards.risk(&planned.impact, |id| visible(viewer, state, id)));

    let losses = planned.losses(viewer, state);
    let changes = planned.redact(viewer, state, CHANGES_LISTED);
    let mut reply = PreviewReply {
        revision: snapshot.revision(),
        rejected: planned.rejected.map(|(index, rejection)| (index, rejection_body(&rejection))),
        changes_total: changes.len() as u64,
        changes: planned.changes.into_iter().map(redact::secrets).collect(),
        impact: planned.impact,
        digest,
        reads: planned.reads,
        warnings: planned.warnings.iter().map(ToString::to_string).collect(),
        risk,
        usage: None,
    };

    abridge::preview(&mut reply);
    Planned { reply, changes, losses }
}

/// The digest of some commands and their whole impact, including what the examples omit. A change
/// has the same digest whether it is applied, proposed or approved.
pub fn preview_digest(state: &State, commands: &[Command], preview: &Preview) -> String {
    let commands: Vec<_> =
        commands.iter().map(|command| effective_command(state, command)).collect();
    // Encoding plain data cannot fail. If it did, the empty digest would conflict rather than
    // match.
    let Ok(bytes) = rmp_serde::to_vec_named(&(commands, preview.impact.for_digest())) else {
        return String::new();
    };
    hex::encode(Sha256::new().chain_update(bytes).chain_update(preview.impact.omitted).finalize())
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::impact::Impact;

    use super::*;

    #[test]
    fn the_digest_covers_what_the_examples_omit() {
        let digest = |omitted| {
            let impact = Impact { omitted, ..Impact::default() };
            preview_digest(&State::default(), &[], &Preview { impact, ..Preview::default() })
        };
        assert_ne!(digest([0; 32]), digest([1; 32]));
    }

    #[test]
    fn the_digest_covers_the_command_but_not_whether_it_is_proposed() {
        let org = || "acme".parse().unwrap();
        let rename = |name: &str| Command::EditOrg { org: org(), name: name.parse().unwrap() };
        let digest = |command| preview_digest(&State::default(), &[command], &Preview::default());
        assert_ne!(digest(rename("Acme")), digest(rename("Acme Ltd")));
        let proposed =
            Command::Propose { org: org(), command: Box::new(rename("Acme")), lasts_ms: None };
        assert_eq!(digest(proposed), digest(rename("Acme")));
    }
}
