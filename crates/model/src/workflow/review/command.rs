//! The commands of access reviews. A proposal stores their JSON form, so it must never change.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{LastUse, RightKey, Verdict};
use crate::ids::{ReviewId, Tick, UserId};
use crate::mutation::EntryKind;
use crate::name::Name;
use crate::place::Place;

/// A command about an access review.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ReviewCommand {
    Create {
        id: ReviewId,
        name: Option<Name>,
        place: Place,
        due: Option<Tick>,
    },
    Decide {
        id: ReviewId,
        verdict: Verdict,
        rights: Vec<SeenRight>,
        comment: Option<Arc<str>>,
    },
    /// Stores undecided items with their last use, and all other items of the same users. Only the
    /// last batch closes the review, and it stores whatever the batches have missed.
    Close {
        id: ReviewId,
        undecided: Vec<SeenRight>,
        is_last: bool,
    },
    /// Deletes a batch of a closed review's records, and with the last one the review. `part` only
    /// makes the commands, and thus their request IDs, differ.
    Delete {
        id: ReviewId,
        part: u64,
    },
}

/// A right as the reviewer saw it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SeenRight {
    pub user: UserId,
    pub right: RightKey,
    /// A decision is rejected if the right has changed since.
    pub fingerprint: Arc<str>,
    /// Usage is not replicated, so the command carries it.
    pub last_use: LastUse,
}

impl ReviewCommand {
    /// The name in the audit log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Create { .. } => EntryKind::ReviewCreate.name(),
            Self::Decide { verdict: Verdict::Confirmed, .. } => EntryKind::ReviewConfirm.name(),
            Self::Decide { verdict: Verdict::Revoked, .. } => EntryKind::ReviewRevoke.name(),
            Self::Close { .. } => EntryKind::ReviewClose.name(),
            Self::Delete { .. } => EntryKind::ReviewDelete.name(),
        }
    }

    /// The command as an instruction, such as `confirm 3 rights in review q4`.
    pub fn describe(&self) -> String {
        self.describe_with(UserId::to_string)
    }

    pub fn describe_with(&self, name: impl Fn(&UserId) -> String) -> String {
        match self {
            Self::Create { id, place, .. } => format!("open review {id} of {place}"),
            Self::Decide { id, verdict, rights, .. } => {
                let verb = match verdict {
                    Verdict::Confirmed => "confirm",
                    Verdict::Revoked => "revoke",
                };
                match rights.as_slice() {
                    [one] => format!("{verb} {} of {} in review {id}", one.right, name(&one.user)),
                    all => format!("{verb} {} rights in review {id}", all.len()),
                }
            }
            Self::Close { id, is_last: true, .. } => format!("close review {id}"),
            Self::Close { id, .. } => format!("record undecided rights of review {id}"),
            Self::Delete { id, .. } => format!("delete review {id}"),
        }
    }
}
