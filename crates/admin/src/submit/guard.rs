//! Holds a change of several batches to the digest of its preview.
//!
//! The leader can check the digest of only one command. So each batch is previewed just before it
//! is sent, and carries that preview's digest. That preview counts as confirmed if nobody else has
//! changed the organisation since the whole change was compared with the expected digest, or if
//! the batch alone has the same digest as it had then.

use std::slice::from_ref;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{ApiError, SubmitRequest};

use super::{Stop, accepted, digest_conflict};
use crate::backend::{CallError, SubmitOutcome, Writer};

pub(super) struct DigestGuard {
    /// The digest that each batch had by itself; none if it depends on an earlier batch.
    initial_digests: Vec<Option<String>>,
    /// The last revision that is accounted for: that of the whole preview, or of the last batch.
    known: Revision,
    /// Ranges of revisions, each without its start, that others committed during the change.
    foreign: Vec<(Revision, Revision)>,
}

impl DigestGuard {
    /// Fails unless the commands are valid together and have the expected digest.
    pub(super) async fn new(
        writer: &impl Writer,
        commands: &[Command],
        expected: &str,
    ) -> Result<Self, Stop> {
        let mut initial_digests = Vec::with_capacity(commands.len());
        for command in commands {
            let preview = writer.preview(from_ref(command), true).await?;
            initial_digests.push(preview.rejected.is_none().then_some(preview.digest));
        }
        // Last, so that it also catches a change that was made during the previews above.
        let whole = writer.preview(commands, true).await?;
        accepted(&whole)?;
        if whole.digest != expected {
            return Err(Stop::Rejected(0, digest_conflict()));
        }
        Ok(Self { initial_digests, known: whole.revision, foreign: Vec::new() })
    }

    /// A guard that accepts no change of the organisation by others after `revision`.
    pub(super) fn unchanged_since(revision: Revision) -> Self {
        Self { initial_digests: Vec::new(), known: revision, foreign: Vec::new() }
    }

    /// Submits a batch, unless its impact may differ from the confirmed one.
    pub(super) async fn submit(
        &mut self,
        writer: &impl Writer,
        index: usize,
        command: &Command,
        request: SubmitRequest,
    ) -> SubmitOutcome {
        let preview = match writer.preview(from_ref(command), true).await {
            Ok(preview) => preview,
            Err(error) => return SubmitOutcome::Failed(error),
        };
        if let Some((_, body)) = preview.rejected {
            return SubmitOutcome::Rejected(body);
        }
        self.record_foreign_until(preview.revision);
        let initial = self.initial_digests.get(index).and_then(Option::as_ref);
        if initial != Some(&preview.digest) {
            match self.others_changed_org(writer, command).await {
                Ok(false) => {}
                Ok(true) => return SubmitOutcome::Rejected(digest_conflict()),
                Err(error) => return SubmitOutcome::Failed(error),
            }
        }
        let outcome =
            writer.submit(SubmitRequest { expect: Some(preview.digest), ..request }).await;
        if let SubmitOutcome::Committed { revision, .. } = &outcome {
            self.record_foreign_until(Revision(revision.0.saturating_sub(1)));
            self.known = self.known.max(*revision);
        }
        outcome
    }

    fn record_foreign_until(&mut self, revision: Revision) {
        if revision > self.known {
            self.foreign.push((self.known, revision));
            self.known = revision;
        }
    }

    async fn others_changed_org(
        &mut self,
        writer: &impl Writer,
        command: &Command,
    ) -> Result<bool, CallError> {
        while let Some((from, to)) = self.foreign.pop() {
            let Some(org) = command.org() else { return Ok(true) };
            match writer.has_changed(org, from, to).await {
                Ok(false) => {}
                Ok(true) => return Ok(true),
                // A caller who sees only part of the organisation can't rule a change out.
                Err(error) if error.code() == ApiError::FORBIDDEN => return Ok(true),
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }
}
