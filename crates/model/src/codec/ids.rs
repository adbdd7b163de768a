//! The IDs of tombstones, attachments, records, erasure markers and the audit log's retention,
//! which are all an [`ObjectId::Retired`]. Its text is `KIND:ID`, `attachment:KIND:TARGET`,
//! `record:KIND:ID`, `erasure:PSEUDONYM` or, in the reserved organisation, `audit-retention`.
//!
//! Rules and hours are `attachment:rule:ID` and `attachment:hours:PLACE:DAY`, because
//! cluster version 4 stored them so.

use std::fmt;
use std::sync::Arc;

use super::reserved_org;
use crate::access_rule::AccessRule;
use crate::audit_retention::AuditRetention;
use crate::condition::Date;
use crate::hours::Hours;
use crate::ids::{ObjectId, OrgCode, RuleId, UserId};
use crate::object::{AttachmentKind, ErasureMarker, RecordId, Tombstone};
use crate::place::Place;

pub(super) const ATTACHMENT: &str = "attachment:";
pub(super) const RECORD: &str = "record:";
pub(super) const ERASURE: &str = "erasure:";
pub(super) const AUDIT_RETENTION: &str = "audit-retention";
const RULE: &str = "rule";
const HOURS: &str = "hours";
/// Takes the place of the date in the ID of weekly hours.
const WEEKLY: &str = "weekly";

/// What an [`ObjectId`] identifies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum IdKind {
    /// The object that the ID's variant names.
    Object,
    /// The tombstone of the object that was displayed as this text.
    Tombstone(Arc<str>),
    /// The attachment of this kind and target.
    Attachment(AttachmentKind, ObjectId),
    Record(RecordId),
    /// The marker of the erasure with this pseudonym.
    Erasure(UserId),
    AuditRetention,
    Rule(RuleId),
    /// The hours of a place on a date, or its weekly hours.
    Hours(Place, Option<Date>),
}

impl ObjectId {
    pub fn classify(&self) -> IdKind {
        let Self::Retired(org, text) = self else { return IdKind::Object };
        if &**text == AUDIT_RETENTION && org == reserved_org() {
            return IdKind::AuditRetention;
        }
        let attachment = || parse_attached(org, text.strip_prefix(ATTACHMENT)?);
        let record = || RecordId::parse(text.strip_prefix(RECORD)?).map(IdKind::Record);
        let erasure = || text.strip_prefix(ERASURE)?.parse().ok().map(IdKind::Erasure);
        attachment()
            .or_else(record)
            .or_else(erasure)
            .unwrap_or_else(|| IdKind::Tombstone(text.clone()))
    }

    /// The target, if this is the ID of an attachment, or else the ID itself.
    pub fn subject(self) -> Self {
        if let IdKind::Attachment(_, target) = self.classify() { target } else { self }
    }

    /// Implements [`Self::kind`]. An attachment from a newer node is still called one.
    pub(crate) fn encoded_kind(&self) -> &'static str {
        match (self, self.classify()) {
            (_, IdKind::Rule(_)) => RULE,
            (_, IdKind::Hours(..)) => HOURS,
            (Self::Retired(_, text), _) if text.starts_with(ATTACHMENT) => "attachment",
            (_, IdKind::Record(id)) => id.kind(),
            (_, IdKind::AuditRetention) => AUDIT_RETENTION,
            _ => "retired",
        }
    }

    /// Implements `Display`.
    pub(crate) fn fmt_encoded(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::Retired(_, text) = self else { return Ok(()) };
        match self.classify() {
            IdKind::Record(id) => write!(f, "{id}"),
            IdKind::AuditRetention => f.write_str(text),
            IdKind::Rule(_) | IdKind::Hours(..) => f.write_str(text.trim_start_matches(ATTACHMENT)),
            _ if text.starts_with(ATTACHMENT) => f.write_str(text),
            _ => write!(f, "retired:{text}"),
        }
    }
}

impl AttachmentKind {
    /// The ID of a target's attachment of this kind.
    pub fn id(self, org: &OrgCode, target: &ObjectId) -> ObjectId {
        ObjectId::Retired(org.clone(), self.key(target).into())
    }

    pub(super) fn key(self, target: &ObjectId) -> String {
        format!("{ATTACHMENT}{}:{target}", self.as_str())
    }
}

impl AccessRule {
    /// The ID under which a rule is stored.
    pub fn object_id(org: &OrgCode, id: &RuleId) -> ObjectId {
        ObjectId::Retired(org.clone(), Self::key(id).into())
    }

    pub(super) fn key(id: &RuleId) -> String {
        format!("{ATTACHMENT}{RULE}:{id}")
    }
}

impl Hours {
    /// The ID under which a place's hours on a date, or its weekly hours, are stored.
    pub fn object_id(org: &OrgCode, place: &Place, date: Option<Date>) -> ObjectId {
        ObjectId::Retired(org.clone(), Self::key(place, date).into())
    }

    pub(super) fn key(place: &Place, date: Option<Date>) -> String {
        let day = date.map_or_else(|| WEEKLY.to_owned(), |date| date.to_string());
        format!("{ATTACHMENT}{HOURS}:{place}:{day}")
    }
}

impl RecordId {
    /// The ID under which the record is stored.
    pub fn object_id(&self, org: &OrgCode) -> ObjectId {
        ObjectId::Retired(org.clone(), self.key().into())
    }

    pub(super) fn key(&self) -> String {
        format!("{RECORD}{self}")
    }
}

impl ErasureMarker {
    pub fn id(&self) -> ObjectId {
        ObjectId::Retired(self.org.clone(), self.key().into())
    }

    /// The text of the ID.
    pub fn key(&self) -> String {
        format!("{ERASURE}{}", self.pseudonym)
    }
}

impl AuditRetention {
    pub fn id() -> ObjectId {
        ObjectId::Retired(reserved_org().clone(), AUDIT_RETENTION.into())
    }
}

impl Tombstone {
    /// The ID is all of `what`, except for the value of an object that has one.
    pub fn id(&self) -> ObjectId {
        let has_value = |key: &str| {
            key.starts_with(ATTACHMENT) || key.starts_with(RECORD) || key == AUDIT_RETENTION
        };
        let text = match self.what.split_once('\n') {
            Some((key, _)) if has_value(key) => key.into(),
            _ => self.what.clone(),
        };
        tombstone_id(&self.org, text)
    }
}

/// The ID of the tombstone of the object that was displayed as `what`.
pub(crate) fn tombstone_id(org: &OrgCode, what: Arc<str>) -> ObjectId {
    ObjectId::Retired(org.clone(), what)
}

/// Parses what follows [`ATTACHMENT`].
fn parse_attached(org: &OrgCode, text: &str) -> Option<IdKind> {
    match text.split_once(':')? {
        (RULE, id) => id.parse().ok().map(IdKind::Rule),
        (HOURS, rest) => parse_hours(rest),
        (kind, target) => parse_attachment(org, kind, target),
    }
}

fn parse_hours(text: &str) -> Option<IdKind> {
    let (place, day) = text.rsplit_once(':')?;
    let date = if day == WEEKLY { None } else { Some(day.parse().ok()?) };
    Some(IdKind::Hours(place.parse().ok()?, date))
}

fn parse_attachment(org: &OrgCode, kind: &str, target: &str) -> Option<IdKind> {
    let kind = *AttachmentKind::ALL.iter().find(|known| known.as_str() == kind)?;
    let target = match target.split_once(':')? {
        ("user", id) => ObjectId::User(org.clone(), id.parse().ok()?),
        ("user-group", id) => ObjectId::UserGroup(org.clone(), id.parse().ok()?),
        ("application", id) => ObjectId::Application(org.clone(), id.parse().ok()?),
        ("store", id) => ObjectId::Store(org.clone(), id.parse().ok()?),
        ("entity", id) => ObjectId::Entity(org.clone(), id.parse().ok()?),
        ("credential", id) => ObjectId::Credential(id.parse().ok()?),
        ("org", id) if id == org.as_str() => ObjectId::Org(org.clone()),
        ("settings", id) if id == org.as_str() => ObjectId::Settings(org.clone()),
        ("proposal", id) => ObjectId::Proposal(org.clone(), id.parse().ok()?),
        (RULE, id) => AccessRule::object_id(org, &id.parse().ok()?),
        _record => RecordId::parse(target)?.object_id(org),
    };
    kind.applies_to(&target).then_some(IdKind::Attachment(kind, target))
}
