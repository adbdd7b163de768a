//! Converts between [`Mutation`] and [`Command`].
//!
//! A change without a variant in `Command` is an `Apply` of one tombstone, whose `what` is a
//! tag, a line break, and JSON. No policy file can contain that object, so a build without the
//! feature rejects the command.

use std::borrow::Cow;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::credentials::{reserved_org, unwrap_expiry};
use super::objects::{tombstone, with_value, without_decoding};
use crate::access_rule::RuleCommand;
use crate::audit_retention::Floor;
use crate::command::{Command, Idempotency};
use crate::directory::Provision;
use crate::group_sets::AssignGroupSets;
use crate::hours::HoursCommand;
use crate::ids::{OrgCode, ReviewId, RuleId, Tick, UserId};
use crate::matrix_cells::EditCells;
use crate::memberships::{EditMayAssign, PlaceMembers};
use crate::mutation::{Deferred, Mutation};
use crate::name::abbreviate;
use crate::object::{AttachmentEdit, Delta, Meta, Object};
use crate::outcome::{Rejection, RejectionCode};
use crate::place::Place;
use crate::provider_session::ProviderSession;
use crate::reassignment::Reassignment;
use crate::review::ReviewCommand;
use crate::schedule::{NewSchedule, ScheduleCommand};
use crate::sign_in::SignInCommand;
use crate::temporary_places::Widening;
use crate::trial::EndTrial;
use crate::version::ClusterVersion;

pub(super) const COMPOUND: &str = "command:compound";
pub(super) const EXTENDED: &str = "command:extended";
pub(super) const IDEMPOTENT: &str = "command:idempotent";

/// The levels that are decoded: a proposal of a schedule of a compound change, and its parts.
/// Planning refuses anything deeper.
const LEVELS_MAX: usize = 4;

/// The JSON under [`EXTENDED`]. Proposals store it, so existing variants must never change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Wrapped {
    Provision(Provision),
    SetUsersActive {
        users: Vec<UserId>,
        active: bool,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        missing: bool,
    },
    SignIn(SignInCommand),
    EraseUser {
        id: UserId,
    },
    AssignGroupSets(AssignGroupSets),
    Widen(Widening),
    Schedule(ScheduleCommand),
    Review(ReviewCommand),
    SignInWithSession {
        request: SignInCommand,
        session: ProviderSession,
    },
    RecordReview {
        id: ReviewId,
    },
    SetAuditRetention {
        days: Option<u32>,
    },
    PruneAudit {
        floor: Floor,
        newest: Tick,
    },
    Reassign(Reassignment),
    Rule {
        id: RuleId,
        request: RuleCommand,
    },
    Hours {
        place: Place,
        request: HoursCommand,
    },
    PlaceMembers(PlaceMembers),
    MayAssign(EditMayAssign),
    ReadmitUser {
        identifier: Arc<str>,
    },
    EndTrial(EndTrial),
    EditCells(EditCells),
}

/// Builds the command for a [`Mutation::Compound`] from other commands.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Compound {
    pub org: OrgCode,
    pub commands: Vec<Command>,
    pub attachments: Vec<AttachmentEdit>,
}

/// A decoded command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Decoded {
    pub idempotency: Option<Idempotency>,
    pub mutation: Mutation,
}

/// Decodes a command for a cluster at this version. An unknown field is an error at any depth.
pub fn decode(command: &Command, version: ClusterVersion) -> Result<Decoded, Rejection> {
    let decoder = Decoder { unwraps: version >= ClusterVersion::V2, levels: LEVELS_MAX };
    match payload(command, IDEMPOTENT).filter(|_| decoder.unwraps) {
        Some(json) => {
            let (idempotency, command) = parse_strictly(json)?;
            Ok(Decoded { idempotency: Some(idempotency), mutation: decoder.mutation(&command)? })
        }
        None => Ok(Decoded { idempotency: None, mutation: decoder.mutation(command)? }),
    }
}

impl From<&Command> for Mutation {
    /// Decodes a command to describe it. One that planning cannot decode is described as an
    /// `Apply`.
    fn from(command: &Command) -> Self {
        let decoded = decode(command, ClusterVersion::V2);
        let decoded = decoded.or_else(|_| decode(command, ClusterVersion::V1));
        decoded.map_or_else(|_| Self::Basic(command.clone()), |decoded| decoded.mutation)
    }
}

impl Mutation {
    /// Encodes the mutation as the command that a client sends.
    pub fn into_command(self) -> Command {
        let (org, wrapped) = match self {
            Self::Basic(command) => return command,
            Self::Apply { org, changes } => {
                return Command::Apply { org, changes };
            }
            Self::Revert { of, changes } => {
                return Command::Revert { of, changes };
            }
            Self::Propose { org, proposed, lasts_ms } => {
                return Command::Propose { org, command: proposed.into_sent(), lasts_ms };
            }
            Self::Compound { org, parts, edits } => {
                let commands = parts.into_iter().map(Self::into_command).collect();
                let compound = Compound { org, commands, attachments: edits };
                return wrap(&compound.org, COMPOUND, &compound);
            }
            Self::Expiring { command, until } => return command.with_expiry(until),
            Self::Provision { org, request } => (org, Wrapped::Provision(request)),
            Self::SetUsersActive { org, users, active, missing } => {
                (org, Wrapped::SetUsersActive { users, active, missing })
            }
            Self::SignIn { org, request, session } if session == ProviderSession::default() => {
                (org, Wrapped::SignIn(request))
            }
            Self::SignIn { org, request, session } => {
                (org, Wrapped::SignInWithSession { request, session })
            }
            Self::EraseUser { org, id } => (org, Wrapped::EraseUser { id }),
            Self::ReadmitUser { org, identifier } => (org, Wrapped::ReadmitUser { identifier }),
            Self::AssignGroupSets { org, request } => (org, Wrapped::AssignGroupSets(request)),
            Self::Widen { org, request } => (org, Wrapped::Widen(request)),
            Self::Reassign { org, request } => (org, Wrapped::Reassign(request)),
            Self::Rule { org, id, request } => (org, Wrapped::Rule { id, request }),
            Self::Hours { org, place, request } => (org, Wrapped::Hours { place, request }),
            Self::PlaceMembers { org, request } => (org, Wrapped::PlaceMembers(request)),
            Self::MayAssign { org, request } => (org, Wrapped::MayAssign(request)),
            Self::EndTrial { org, request } => (org, Wrapped::EndTrial(request)),
            Self::EditCells { org, request } => (org, Wrapped::EditCells(request)),
            Self::Schedule { org, scheduled, due, time_zone } => {
                let new = NewSchedule { due, time_zone, command: scheduled.into_sent() };
                (org, Wrapped::Schedule(ScheduleCommand::Create(new)))
            }
            Self::CancelSchedule { org, id } => {
                (org, Wrapped::Schedule(ScheduleCommand::Cancel { id }))
            }
            Self::RunSchedule { org, id } => (org, Wrapped::Schedule(ScheduleCommand::Run { id })),
            Self::FailSchedule { org, id, failure } => {
                (org, Wrapped::Schedule(ScheduleCommand::Fail { id, failure }))
            }
            Self::Review { org, request } => (org, Wrapped::Review(request)),
            Self::RecordReview { org, id } => (org, Wrapped::RecordReview { id }),
            Self::SetAuditRetention { days } => {
                (reserved_org().clone(), Wrapped::SetAuditRetention { days })
            }
            Self::PruneAudit { floor, newest } => {
                (reserved_org().clone(), Wrapped::PruneAudit { floor, newest })
            }
        };
        wrap(&org, EXTENDED, &wrapped)
    }
}

impl Compound {
    /// Encodes the change. A single command without edits is returned as it is.
    pub fn into_command(mut self) -> Command {
        if self.commands.len() == 1 && self.attachments.is_empty() {
            return self.commands.remove(0);
        }
        wrap(&self.org, COMPOUND, &self)
    }
}

impl ScheduleCommand {
    pub fn into_command(self, org: &OrgCode) -> Command {
        wrap(org, EXTENDED, &Wrapped::Schedule(self))
    }
}

impl ReviewCommand {
    pub fn into_command(self, org: &OrgCode) -> Command {
        wrap(org, EXTENDED, &Wrapped::Review(self))
    }
}

impl Widening {
    pub fn into_command(self, org: &OrgCode) -> Command {
        wrap(org, EXTENDED, &Wrapped::Widen(self))
    }
}

impl Command {
    /// Makes the command apply at most once per credential and key, whatever its request ID is.
    /// This must be the outermost wrapper.
    pub fn with_idempotency(self, idempotency: Idempotency) -> Self {
        wrap(&self.org().unwrap_or(reserved_org()).clone(), IDEMPOTENT, &(idempotency, self))
    }
}

impl Deferred {
    fn into_sent(self) -> Box<Command> {
        Box::new(Arc::unwrap_or_clone(self.sent))
    }
}

/// The command without its idempotency key, if it has one.
pub fn without_key(command: &Command) -> Cow<'_, Command> {
    split_key(command).map_or(Cow::Borrowed(command), |(_, plain)| Cow::Owned(plain))
}

/// The command without the expiry of any credential that it or one of its parts creates.
pub fn without_expiry(command: Command) -> Command {
    let plain = |command: Command| unwrap_expiry(&command).map_or(command, |(plain, _)| plain);
    match unwrap_compound(&command) {
        Some(compound) => {
            let commands = compound.commands.into_iter().map(plain).collect();
            Compound { commands, ..compound }.into_command()
        }
        None => plain(command),
    }
}

#[derive(Clone, Copy)]
struct Decoder {
    /// False at cluster version 1.
    unwraps: bool,
    /// How many more levels of nested commands are decoded.
    levels: usize,
}

impl Decoder {
    fn mutation(self, command: &Command) -> Result<Mutation, Rejection> {
        Ok(match command {
            _ if self.levels == 0 => Mutation::Basic(command.clone()),
            Command::Apply { org, changes } => match self.unwrap(org, command)? {
                Some(mutation) => mutation,
                None => Mutation::Apply { org: org.clone(), changes: self.deltas(changes)? },
            },
            Command::Revert { of, changes } => {
                Mutation::Revert { of: *of, changes: self.deltas(changes)? }
            }
            Command::Propose { org, command, lasts_ms } => {
                let proposed = self.deferred(Command::clone(command))?;
                Mutation::Propose { org: org.clone(), proposed, lasts_ms: *lasts_ms }
            }
            _ => Mutation::Basic(command.clone()),
        })
    }

    /// Decodes the change that an `Apply` wraps. Returns `None` for a policy file.
    fn unwrap(self, org: &OrgCode, command: &Command) -> Result<Option<Mutation>, Rejection> {
        if !self.unwraps {
            return Ok(None);
        }
        if let Some(json) = payload(command, EXTENDED) {
            return self.wrapped(org.clone(), parse_strictly(json)?).map(Some);
        }
        if let Some(json) = payload(command, COMPOUND) {
            return self.compound(org, parse_strictly(json)?).map(Some);
        }
        if payload(command, IDEMPOTENT).is_some() {
            return Err(invalid("only the whole change can have an idempotency key".to_owned()));
        }
        Ok(unwrap_expiry(command).map(|(command, until)| Mutation::Expiring { command, until }))
    }

    fn wrapped(self, org: OrgCode, wrapped: Wrapped) -> Result<Mutation, Rejection> {
        Ok(match wrapped {
            Wrapped::Provision(request) => Mutation::Provision { org, request },
            Wrapped::SetUsersActive { users, active, missing } => {
                Mutation::SetUsersActive { org, users, active, missing }
            }
            Wrapped::SignIn(request) => {
                Mutation::SignIn { org, request, session: ProviderSession::default() }
            }
            Wrapped::SignInWithSession { request, session } => {
                Mutation::SignIn { org, request, session }
            }
            Wrapped::EraseUser { id } => Mutation::EraseUser { org, id },
            Wrapped::ReadmitUser { identifier } => Mutation::ReadmitUser { org, identifier },
            Wrapped::AssignGroupSets(request) => Mutation::AssignGroupSets { org, request },
            Wrapped::Widen(request) => Mutation::Widen { org, request },
            Wrapped::Reassign(request) => Mutation::Reassign { org, request },
            Wrapped::Rule { id, request } => Mutation::Rule { org, id, request },
            Wrapped::Hours { place, request } => Mutation::Hours { org, place, request },
            Wrapped::PlaceMembers(request) => Mutation::PlaceMembers { org, request },
            Wrapped::MayAssign(request) => Mutation::MayAssign { org, request },
            Wrapped::EndTrial(request) => Mutation::EndTrial { org, request },
            Wrapped::EditCells(request) => Mutation::EditCells { org, request },
            Wrapped::Schedule(ScheduleCommand::Create(NewSchedule { due, time_zone, command })) => {
                Mutation::Schedule { org, scheduled: self.deferred(*command)?, due, time_zone }
            }
            Wrapped::Schedule(ScheduleCommand::Cancel { id }) => {
                Mutation::CancelSchedule { org, id }
            }
            Wrapped::Schedule(ScheduleCommand::Run { id }) => Mutation::RunSchedule { org, id },
            Wrapped::Schedule(ScheduleCommand::Fail { id, failure }) => {
                Mutation::FailSchedule { org, id, failure }
            }
            Wrapped::Review(request) => Mutation::Review { org, request },
            Wrapped::RecordReview { id } => Mutation::RecordReview { org, id },
            Wrapped::SetAuditRetention { days } => Mutation::SetAuditRetention { days },
            Wrapped::PruneAudit { floor, newest } => Mutation::PruneAudit { floor, newest },
        })
    }

    fn compound(self, outer: &OrgCode, compound: Compound) -> Result<Mutation, Rejection> {
        let Compound { org, commands, attachments: edits } = compound;
        if org != *outer {
            return Err(invalid(format!("it names two organisations, `{outer}` and `{org}`")));
        }
        let parts = commands.iter().map(|part| self.nested().mutation(part));
        Ok(Mutation::Compound { org, parts: parts.collect::<Result<_, _>>()?, edits })
    }

    fn deferred(self, sent: Command) -> Result<Deferred, Rejection> {
        Ok(Deferred { mutation: Box::new(self.nested().mutation(&sent)?), sent: Arc::new(sent) })
    }

    fn nested(self) -> Self {
        Self { levels: self.levels - 1, ..self }
    }

    fn deltas(self, changes: &[Delta]) -> Result<Vec<Delta>, Rejection> {
        if !self.unwraps {
            let plain = |change: &Delta| Delta {
                before: change.before.as_ref().map(without_decoding),
                after: change.after.as_ref().map(without_decoding),
            };
            return Ok(changes.iter().map(plain).collect());
        }

        let mut sides = changes.iter().flat_map(|delta| delta.before.iter().chain(&delta.after));
        match sides.find(|object| object.is_undecodable()).map(|object| object.id()) {
            Some(id) => Err(too_new(&format!("invalid object `{}`", abbreviate(&id.to_string())))),
            None => Ok(changes.to_vec()),
        }
    }
}

fn parse_strictly<T: DeserializeOwned>(json: &str) -> Result<T, Rejection> {
    let mut reader = serde_json::Deserializer::from_str(json);
    let decoded = super::deserialize_noting_unknown(&mut reader);
    match decoded.and_then(|decoded| reader.end().map(|()| decoded)) {
        Ok((value, None)) => Ok(value),
        Ok((_, Some(field))) => Err(too_new(&format!("unknown field `{}`", abbreviate(&field)))),
        Err(error) => Err(too_new(&error.to_string())),
    }
}

fn too_new(cause: &str) -> Rejection {
    invalid(format!("{cause}; if this node is older than the client, use a newer node"))
}

fn invalid(cause: String) -> Rejection {
    Rejection::new(RejectionCode::WrongKind, format!("cannot decode the command: {cause}"))
}

pub(super) fn wrap(org: &OrgCode, tag: &str, request: &impl Serialize) -> Command {
    let wrapper = tombstone(org, with_value(tag.to_owned(), request), &Meta::default());
    let after = Some(Object::Tombstone(wrapper));
    Command::Apply { org: org.clone(), changes: vec![Delta { before: None, after }] }
}

/// Decodes the JSON under a tag, and ignores unknown fields in the commands that it holds.
pub(super) fn unwrap_leniently<T: DeserializeOwned>(command: &Command, tag: &str) -> Option<T> {
    serde_json::from_str(payload(command, tag)?).ok()
}

pub(super) fn unwrap_compound(command: &Command) -> Option<Compound> {
    unwrap_leniently(command, COMPOUND).filter(|it: &Compound| command.org() == Some(&it.org))
}

fn split_key(command: &Command) -> Option<(Idempotency, Command)> {
    unwrap_leniently(command, IDEMPOTENT)
        .filter(|(_, plain): &(Idempotency, Command)| payload(plain, IDEMPOTENT).is_none())
}

fn payload<'a>(command: &'a Command, tag: &str) -> Option<&'a str> {
    let Command::Apply { changes, .. } = command else { return None };
    let [Delta { before: None, after: Some(Object::Tombstone(record)) }] = &changes[..] else {
        return None;
    };
    record.what.strip_prefix(tag)?.strip_prefix('\n')
}
