//! Words the edits of attachments as instructions.

use bailiwick_model::command::Command;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentEdit, AttachmentKind, AttachmentValue};

use crate::directories::describe_targets;

/// Describes an edit as an instruction, given a name for its target.
pub(super) fn describe_edit(edit: &AttachmentEdit, target: &str) -> String {
    match edit {
        AttachmentEdit::Set { value, .. } => match value {
            AttachmentValue::ExternalId(id) => format!("set the external ID of {target} to {id}"),
            AttachmentValue::ServiceAccount => format!("make {target} a service account"),
            AttachmentValue::ActionTable(_) => format!("set the action table of {target}"),
            AttachmentValue::PermissionSets(_) => {
                format!("replace the permission sets of {target}")
            }
            AttachmentValue::Labels(_) => format!("replace the labels of {target}"),
            AttachmentValue::TemporaryPlaces(_) => {
                format!("replace the temporary places of {target}")
            }
            AttachmentValue::PlacedMemberships(_) => {
                format!("replace the placed memberships of {target}")
            }
            AttachmentValue::MayAssign(_) => {
                format!("replace the user groups that {target} may assign")
            }
            AttachmentValue::SignIn(_) => format!("make {target} a sign-in"),
            AttachmentValue::SearchRight => format!("allow {target} to search"),
            AttachmentValue::Directory(_) => format!("set the places for new users of {target}"),
            AttachmentValue::Link(link) => format!("link {target} to directory {}", link.directory),
            AttachmentValue::IssuerOptions(_) => "set the options of all issuers".to_owned(),
            AttachmentValue::Follower(it) => format!("make {target} a follower at {}", it.place),
            AttachmentValue::FollowerKey(key) if key.retired => {
                format!("retire {target} as a key of follower {}", key.follower)
            }
            AttachmentValue::FollowerKey(key) => {
                format!("make {target} a key of follower {}", key.follower)
            }
            AttachmentValue::Exclusions(_)
            | AttachmentValue::Modules(_)
            | AttachmentValue::Limits(_)
            | AttachmentValue::Author(_)
            | AttachmentValue::Intent(_)
            | AttachmentValue::ProviderSessions(_) => {
                format!("set the {} of {target}", value.kind())
            }
        },
        AttachmentEdit::Issuer { issuer, .. } => format!("set the options of issuer {issuer}"),
        AttachmentEdit::Exclusion { id, exclusion: Some(_), .. } => format!("set exclusion {id}"),
        AttachmentEdit::Exclusion { id, exclusion: None, .. } => format!("delete exclusion {id}"),
        AttachmentEdit::Module { id, offered, .. } if offered.is_empty() => {
            format!("delete sub-module {id}")
        }
        AttachmentEdit::Module { id, .. } => format!("set the actions of sub-module {id}"),
        AttachmentEdit::Labels { edits, .. } => match Vec::from_iter(edits).as_slice() {
            [(key, Some(value))] => format!("label {target} with {key}={value}"),
            [(key, None)] => format!("remove the label {key} from {target}"),
            _several => format!("change {} labels of {target}", edits.len()),
        },
        AttachmentEdit::Clear { kind, .. } => match kind {
            AttachmentKind::ExternalId => format!("clear the external ID of {target}"),
            AttachmentKind::ServiceAccount => format!("make {target} a personal account"),
            AttachmentKind::ActionTable => format!("clear the action table of {target}"),
            AttachmentKind::PermissionSets => format!("remove all permission sets of {target}"),
            AttachmentKind::Labels => format!("remove all labels of {target}"),
            AttachmentKind::TemporaryPlaces => {
                format!("make the temporary places of {target} permanent")
            }
            AttachmentKind::PlacedMemberships => format!("end all placed memberships of {target}"),
            AttachmentKind::MayAssign => format!("clear the user groups that {target} may assign"),
            AttachmentKind::SignIn => format!("make {target} an ordinary credential"),
            AttachmentKind::SearchRight => format!("forbid {target} to search"),
            AttachmentKind::Directory => format!("clear the directory settings of {target}"),
            AttachmentKind::Link => format!("unlink {target} from its directory"),
            AttachmentKind::IssuerOptions => "clear the options of all issuers".to_owned(),
            AttachmentKind::Exclusions
            | AttachmentKind::Modules
            | AttachmentKind::Limits
            | AttachmentKind::Follower
            | AttachmentKind::FollowerKey
            | AttachmentKind::Author
            | AttachmentKind::Intent
            | AttachmentKind::ProviderSessions => {
                format!("clear the {kind} of {target}")
            }
        },
    }
}

/// Describes a change that does nothing but create followers.
pub(super) fn describe_new_followers(
    parts: &[Mutation],
    edits: &[AttachmentEdit],
) -> Option<String> {
    let all = parts.iter().zip(edits).map(|pair| match pair {
        (
            Mutation::Basic(Command::CreateCredential { id, .. }),
            AttachmentEdit::Set {
                target: ObjectId::Credential(target),
                value: AttachmentValue::Follower(follower),
            },
        ) if id == target => Some(format!("follower {id} at {}", follower.place)),
        _other => None,
    });
    let all = all.collect::<Option<Vec<String>>>().filter(|_| parts.len() == edits.len())?;
    Some(format!("create {}", super::listed(&all, "follower", String::clone)))
}

/// Describes the creation of a directory, or a change of nothing but links, as an instruction.
/// `name` names an object. Returns `None` for any other change.
pub(super) fn describe_directory_change(
    parts: &[Mutation],
    edits: &[AttachmentEdit],
    name: impl Fn(&ObjectId) -> String,
) -> Option<String> {
    let first = edits.first()?;
    match (parts, first.kind()) {
        (
            [Mutation::Basic(Command::RegisterApplication { name, .. })],
            AttachmentKind::Directory,
        ) => (edits.len() == 1).then(|| format!("create directory {name}")),
        ([], AttachmentKind::Link) => {
            let directory = |edit: &AttachmentEdit| match edit {
                AttachmentEdit::Set { value: AttachmentValue::Link(link), .. } => {
                    Some(link.directory.clone())
                }
                _other => None,
            };
            let to = directory(first);
            if edits.iter().any(|edit| edit.kind() != first.kind() || directory(edit) != to) {
                return None;
            }
            let subject = describe_targets(edits.iter().map(AttachmentEdit::target), name);
            Some(match to {
                Some(directory) => format!("link {subject} to directory {directory}"),
                None => format!("unlink {subject}"),
            })
        }
        _other => None,
    }
}
