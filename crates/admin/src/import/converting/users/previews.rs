//! Validates a user import that is too large for one preview, before any of it is sent. Each batch
//! has whole people, so a node can preview a few at a time.

use std::ops::Range;

use bailiwick_policy::command::Command;
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_rpc::api::{PREVIEW_COMMANDS_MAX, RejectionBody};

use crate::backend::{CallError, Writer};
use crate::import::converting::batch::Batch;
use crate::import::converting::parsed::{ParsedFile, Rows};
use crate::submit::previewable_prefix;

/// How the batches of an import depend on each other.
#[derive(Clone, Debug, Default)]
pub struct Previews {
    /// The number of batches, from the first, that suspend a sync's leavers. They are never
    /// proposed, and the others depend on them.
    pub suspensions: usize,
    /// The other batches, in ranges that are independent. Empty unless the file lists users.
    ranges: Vec<Range<usize>>,
}

impl Previews {
    pub fn new(file: &ParsedFile, batches: &[Batch]) -> Self {
        if !matches!(file.rows, Rows::Users(_)) {
            return Self::default();
        }
        let leading = batches.iter().take_while(|batch| batch.rows.is_empty()).count();
        let suspensions = if file.sync.is_some() { leading } else { 0 };

        let mut ranges: Vec<Range<usize>> = Vec::new();
        let mut rows = 0;
        let mut start = suspensions;
        let others = batches.get(suspensions..).unwrap_or_default();
        for dependent in others.chunk_by(|_, next| next.rows.is_empty()) {
            let end = start + dependent.len();
            let added: usize = dependent.iter().map(|batch| batch.rows.len()).sum();
            rows += added;

            let fits =
                |range: &Range<usize>| suspensions + end - range.start <= PREVIEW_COMMANDS_MAX;
            match ranges.last_mut() {
                Some(last) if rows <= IMPORT_ROWS_MAX && fits(last) => last.end = end,
                Some(_) | None => {
                    ranges.push(start..end);
                    rows = added;
                }
            }
            start = end;
        }
        Self { suspensions, ranges }
    }

    /// Returns the first rejection. `commands` are the batches as they are sent.
    pub async fn validate(
        &self,
        writer: &impl Writer,
        commands: &[Command],
    ) -> Result<Option<RejectionBody>, CallError> {
        let suspensions = commands.get(..self.suspensions).unwrap_or_default();
        for range in &self.ranges {
            let previewed = [suspensions, commands.get(range.clone()).unwrap_or_default()].concat();
            if let Some((_, body)) =
                writer.preview(previewable_prefix(&previewed), false).await?.rejected
            {
                return Ok(Some(body));
            }
        }
        Ok(None)
    }
}
