//! The messages that submit and preview changes, and that report their outcomes.

use std::fmt;

use bailiwick_model::codec::deserialize_noting_unknown;
use bailiwick_model::command::Command;
use bailiwick_model::ids::{ObjectId, RequestId, Revision};
use bailiwick_model::object::Delta;
use bailiwick_model::report::impact::Impact;
use bailiwick_model::report::impact::usage::LossUsage;
use bailiwick_model::report::risk::Risk;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{ApiError, PREVIEW_COMMANDS_MAX, READS_MAX, Receipt, bounded};

/// A request to make a change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SubmitRequest {
    /// An ID that the client chooses. Requests with the same ID are applied at most once.
    pub request_id: RequestId,
    /// The command, encoded with [`encode_command`].
    pub command: ByteBuf,
    /// The objects on which the change is based, each with the revision that last changed it. The
    /// change is rejected as a conflict if one has changed since.
    #[serde(default, deserialize_with = "bounded::<READS_MAX, _, _>")]
    pub reads: Vec<(ObjectId, Revision)>,
    /// The digest of a preview. The change is rejected as a conflict if the command or its impact
    /// differs from that preview.
    #[serde(default)]
    pub expect: Option<String>,
    /// The reason for the audit log.
    #[serde(default)]
    pub reason: Option<String>,
    /// The ID of the import of which this change is a batch.
    #[serde(default)]
    pub job: Option<RequestId>,
}

/// The outcome of a change. Do not treat `Unknown` as either success or failure.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SubmitReply {
    /// The change is in effect.
    Committed {
        /// Pass this in [`At::AtLeast`](super::At::AtLeast), so that a read sees the change.
        receipt: Receipt,
        /// The revision from which the change is in effect.
        revision: Revision,
        /// Whether the command changed any object.
        changed: bool,
        /// Side effects and likely mistakes. The change was made regardless.
        #[serde(default)]
        warnings: Vec<String>,
    },
    /// The change was rejected, and had no effect.
    Rejected(RejectionBody),
    /// The change was proposed, and may still be applied. Query its outcome by its request ID.
    Unknown {
        /// Why the outcome is unknown.
        message: String,
    },
}

/// Why a change was rejected.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RejectionBody {
    /// The stable code. A newer node can return new codes.
    pub code: String,
    /// What is wrong, and how to correct it. The text can change between releases.
    pub message: String,
    /// Up to 20 of the objects that caused the rejection.
    #[serde(default)]
    pub examples: Vec<String>,
    /// The total number of objects that caused the rejection.
    #[serde(default)]
    pub count: u64,
}

impl fmt::Display for RejectionBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.message)?;
        if !self.examples.is_empty() {
            write!(f, " ({}", self.examples.join(", "))?;
            let rest = self.count.saturating_sub(self.examples.len() as u64);
            if rest > 0 {
                write!(f, " and {rest} more")?;
            }
            f.write_str(")")?;
        }
        Ok(())
    }
}

/// A request to preview the combined effect of some commands.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PreviewRequest {
    /// The commands in their order, each encoded with [`encode_command`].
    #[serde(deserialize_with = "bounded::<PREVIEW_COMMANDS_MAX, _, _>")]
    pub commands: Vec<ByteBuf>,
    /// Whether to validate the commands without computing their impact.
    #[serde(default)]
    pub without_impact: bool,
    /// The receipt of a change that the preview must see, such as the caller's last one.
    #[serde(default)]
    pub at_least: Option<Receipt>,
}

/// What the commands would do. A preview changes nothing.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PreviewReply {
    /// The revision on which the preview is based.
    pub revision: Revision,
    /// The index of the first command that would be rejected, and the reason.
    #[serde(default)]
    pub rejected: Option<(usize, RejectionBody)>,
    /// Up to 200 of the objects that would change.
    #[serde(default)]
    pub changes: Vec<Delta>,
    /// The total number of objects that would change.
    #[serde(default)]
    pub changes_total: u64,
    /// The access that subjects would gain or lose.
    #[serde(default)]
    pub impact: Impact,
    /// A hash of the commands and their impact, for [`SubmitRequest::expect`].
    #[serde(default)]
    pub digest: String,
    /// The objects on which the preview is based, for [`SubmitRequest::reads`].
    #[serde(default)]
    pub reads: Vec<(ObjectId, Revision)>,
    /// Side effects and likely mistakes, which do not prevent the change.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// The risk of the whole change. It is absent if the impact was not computed, or if the node is
    /// older than this field: do not take that for harmless.
    #[serde(default)]
    pub risk: Option<Risk>,
    /// Whether the losses are in use. It is absent if nobody loses access, or if the node is older
    /// than this field. The digest does not cover it.
    #[serde(default)]
    pub usage: Option<Box<LossUsage>>,
}

/// An invalid row in a command that imports rows.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RowFault {
    /// The zero-based index of the row in the command.
    pub row: u64,
    /// The standard name of the column, which can differ from the file's header.
    pub column: String,
    /// The code with which the command would be rejected.
    #[serde(default)]
    pub code: String,
    /// What is wrong, and how to correct it.
    pub cause: String,
}

/// What the cluster knows about an earlier request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutcomeReply {
    /// The request has been processed, with this outcome.
    Known(SubmitReply),
    /// The request had not been applied when this query arrived. It may still be in flight.
    NotApplied,
    /// The request is too old. Outcomes are retained for at most 24 hours.
    Expired,
}

/// Encodes a command for [`SubmitRequest`] and [`PreviewRequest`].
pub fn encode_command(command: &Command) -> Result<ByteBuf, ApiError> {
    rmp_serde::to_vec_named(command).map(ByteBuf::from).map_err(|error| {
        ApiError::new(ApiError::BAD_REQUEST, format!("cannot encode the command: {error}"))
    })
}

/// Maximum nesting depth of a command.
///
/// Commands can contain commands, so the input must not decide how deep the decoder recurses.
// limits.md: requests
const COMMAND_LEVELS_MAX: usize = 64;

/// Decodes a command. Unlike in other messages, an unknown field is an error.
pub fn decode_command(bytes: &[u8]) -> Result<Command, ApiError> {
    let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
    reader.set_max_depth(COMMAND_LEVELS_MAX);
    match deserialize_noting_unknown(&mut reader) {
        Ok((command, None)) => Ok(command),
        Ok((_, Some(field))) => Err(ApiError::new(
            ApiError::BAD_REQUEST,
            format!(
                "unknown field `{field}` in the command: this node is older than the client; use \
                 a newer node or an older client"
            ),
        )),
        Err(error) => {
            Err(ApiError::new(ApiError::BAD_REQUEST, format!("cannot decode the command: {error}")))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use bailiwick_model::ids::Tick;
    use bailiwick_model::object::{
        Audience, ControlGrant, Membership, Meta, Object, User, UserGroup, UserMore, UserType,
    };
    use bailiwick_model::place::{Bounds, Place};

    use super::*;

    fn proposed(command: Command) -> Command {
        Command::Propose {
            org: "acme".parse().expect("a code"),
            command: Box::new(command),
            lasts_ms: None,
        }
    }

    /// The deepest that a command honestly gets: a document proposed, with assignments at places
    /// and for a time.
    #[test]
    fn a_proposed_document_is_read() {
        let org = || "acme".parse().expect("a code");
        let bounds = Bounds { not_before: Some(Tick(1)), not_after: Some(Tick(2)) };
        let places = vec![Place::Store("north-7".parse().expect("a code"))];
        let control = ControlGrant {
            control: "orders".parse().expect("an id"),
            places: places.clone(),
            bounds,
        };
        let group = UserGroup {
            org: org(),
            id: "pickers".parse().expect("an id"),
            name: "Pickers".parse().expect("a name"),
            description: "".into(),
            audience: Audience::Employee,
            controls: Arc::new(vec![control]),
            meta: Meta::default(),
        };
        let more = UserMore {
            places,
            groups: vec![Membership { group: group.id.clone(), bounds }],
            ..UserMore::default()
        };
        let user = User {
            org: org(),
            id: "ann".parse().expect("an id"),
            name: "Ann".parse().expect("a name"),
            user_type: UserType::Standard,
            active: true,
            meta: Meta::default(),
            more: Some(Arc::new(more)),
        };
        let objects = [Object::UserGroup(Arc::new(group)), Object::User(Arc::new(user))];
        let changes = objects
            .map(|object| Delta { before: Some(object.clone()), after: Some(object) })
            .to_vec();
        let command = proposed(Command::Apply { org: org(), changes });
        let bytes = encode_command(&command).expect("it encodes");
        assert_eq!(decode_command(&bytes), Ok(command));
    }

    #[test]
    fn a_command_within_a_command_and_so_on_is_refused_before_it_is_read() {
        let mut command = Command::RetireNode { node: 1 };
        for _level in 0..COMMAND_LEVELS_MAX {
            command = proposed(command);
        }
        let bytes = encode_command(&command).expect("it encodes");
        let error = decode_command(&bytes).expect_err("it is too deep");
        assert_eq!(error.code, ApiError::BAD_REQUEST);
        assert!(error.message.contains("depth limit"), "{error}");
    }
}
