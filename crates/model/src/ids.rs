//! Identifiers. Each is checked once, when it is parsed; a value of type `StoreCode` is always a
//! valid store code.
//!
//! Ids and codes are ASCII and never change; names do, and live in `name`. All but store codes are
//! case-sensitive.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::limits::{CODE_CHARS_MAX, EXTERNAL_ID_CHARS_MAX, NAME_CHARS_MAX};
use crate::name::abbreviate;

/// Why a text is not the identifier it was given for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadId {
    /// The kind of identifier that was expected: "store code".
    pub what: &'static str,
    /// The text as given, shortened by [`abbreviate`].
    pub text: String,
    /// What is wrong with the text, or what would be right.
    pub cause: &'static str,
}

impl fmt::Display for BadId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid {} `{}`: {}", self.what, self.text, self.cause)
    }
}

impl std::error::Error for BadId {}

fn bad(what: &'static str, text: &str, cause: &'static str) -> BadId {
    BadId { what, text: abbreviate(text), cause }
}

/// Letters, digits, `.`, `_`, `-`, starting with a letter or a digit.
fn check_code(what: &'static str, text: &str, upper: bool) -> Result<(), BadId> {
    let first = text.bytes().next().ok_or_else(|| bad(what, text, "must not be empty"))?;
    if text.len() > CODE_CHARS_MAX {
        return Err(bad(what, text, "must be at most 50 characters long"));
    }
    let letter = |b: u8| b.is_ascii_lowercase() || (upper && b.is_ascii_uppercase());
    if !(letter(first) || first.is_ascii_digit()) {
        return Err(bad(
            what,
            text,
            if upper {
                "must start with a letter or a digit"
            } else {
                "must start with a lower-case letter or a digit"
            },
        ));
    }
    if !text.bytes().all(|b| letter(b) || b.is_ascii_digit() || matches!(b, b'.' | b'_' | b'-')) {
        return Err(bad(
            what,
            text,
            if upper {
                "must contain only letters, digits, `.`, `_` and `-`"
            } else {
                "must contain only lower-case letters, digits, `.`, `_` and `-`"
            },
        ));
    }
    Ok(())
}

/// Checks a free-text identifier: at most 100 characters, without control characters and without
/// blanks at its ends.
fn check_text_id(what: &'static str, text: &str) -> Result<(), BadId> {
    if text.trim() != text || text.is_empty() {
        return Err(bad(what, text, "must not be empty, or start or end with whitespace"));
    }
    if text.chars().count() > NAME_CHARS_MAX {
        return Err(bad(what, text, "must be at most 100 characters long"));
    }
    if text.chars().any(char::is_control) {
        return Err(bad(what, text, "must not contain control characters"));
    }
    Ok(())
}

fn check_external_id(what: &'static str, text: &str) -> Result<(), BadId> {
    if text.trim() != text || text.is_empty() {
        return Err(bad(what, text, "must not be empty, or start or end with whitespace"));
    }
    if text.chars().count() > EXTERNAL_ID_CHARS_MAX {
        return Err(bad(what, text, "must be at most 255 characters long"));
    }
    if text.chars().any(char::is_control) {
        return Err(bad(what, text, "must not contain control characters"));
    }
    Ok(())
}

/// Decodes a value that is stored as its text. Text formats are input, where a store code may have
/// capitals. In binary formats, which programs write, it must be in lower case already.
pub(crate) fn deserialize_with_store_code<'de, D, T>(
    deserializer: D,
    code_of: fn(&T) -> Option<&StoreCode>,
) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: TryFrom<Arc<str>, Error: fmt::Display>,
{
    let is_input = deserializer.is_human_readable();
    let text = Arc::<str>::deserialize(deserializer)?;
    let value = T::try_from(text.clone()).map_err(D::Error::custom)?;

    if is_input || code_of(&value).is_none_or(|code| text.trim().ends_with(code.as_str())) {
        return Ok(value);
    }
    Err(D::Error::custom(bad("store code", &text, "must be in lower case")))
}

macro_rules! text_id {
    ($(#[$doc:meta])* $name:ident, $what:literal, $check:expr) => {
        text_id!(
            $(#[$doc])*
            #[derive(Deserialize)]
            #[serde(try_from = "Arc<str>")]
            $name,
            $what,
            $check,
            std::convert::identity
        );
    };
    ($(#[$doc:meta])* $name:ident, $what:literal, $check:expr, $normalize:path) => {
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
        $(#[$doc])*
        #[serde(into = "Arc<str>")]
        pub struct $name(Arc<str>);

        impl $name {
            /// The text itself.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl TryFrom<Arc<str>> for $name {
            type Error = BadId;
            fn try_from(text: Arc<str>) -> Result<Self, BadId> {
                let check: fn(&'static str, &str) -> Result<(), BadId> = $check;
                check($what, &text)?;
                Ok(Self($normalize(text)))
            }
        }

        impl FromStr for $name {
            type Err = BadId;
            fn from_str(text: &str) -> Result<Self, BadId> {
                Self::try_from(Arc::from(text))
            }
        }

        impl From<$name> for Arc<str> {
            fn from(id: $name) -> Self {
                id.0
            }
        }

        impl std::borrow::Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}", self.0)
            }
        }
    };
}

text_id!(
    /// The ID of a user or an application in another system, such as an identity provider.
    ExternalId,
    "external ID",
    check_external_id
);
text_id!(
    /// An organisation: lower-case letters, digits, `.`, `_`, `-`.
    OrgCode,
    "organisation code",
    |what, text| check_code(what, text, false)
);
text_id!(
    /// A store, unique in its org (AG-38). Parsing converts capitals to lower case.
    StoreCode,
    "store code",
    |what, text| check_code(what, text, true),
    lower_case
);

impl<'de> Deserialize<'de> for StoreCode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserialize_with_store_code(deserializer, |code: &Self| Some(code))
    }
}

fn lower_case(text: Arc<str>) -> Arc<str> {
    if has_capitals(&text) { text.to_ascii_lowercase().into() } else { text }
}

fn has_capitals(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// Returns `store:CODE` or `till:CODE/TILL` with the store's code in lower case, or `None` if that
/// changes nothing. Checks and reports take subjects and places as text, without a [`StoreCode`].
pub fn with_lower_case_store(text: &str) -> Option<String> {
    let (kind, id) = Some(text).filter(|text| has_capitals(text))?.split_once(':')?;
    with_lower_case_store_of(kind, id).map(|id| format!("{kind}:{id}"))
}

/// Like [`with_lower_case_store`], for an ID that is given apart from its kind.
pub fn with_lower_case_store_of(kind: &str, id: &str) -> Option<String> {
    let has_store = ["store", "till"].iter().any(|it| kind.trim().eq_ignore_ascii_case(it));
    let (store, till) = id.split_at_checked(id.find('/').unwrap_or(id.len()))?;
    (has_store && has_capitals(store)).then(|| store.to_ascii_lowercase() + till)
}

/// Applies [`with_lower_case_store`] to a text that the caller owns.
pub fn lower_store_case(text: String) -> String {
    with_lower_case_store(&text).unwrap_or(text)
}

text_id!(
    /// A till, unique in its store.
    TillCode,
    "till code",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A zone, unique in its org.
    ZoneCode,
    "zone code",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A concept, unique in its org.
    ConceptCode,
    "concept code",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An access group: made from its first name, kept when the name changes.
    GroupId,
    "access group ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An access review, unique in its org.
    ReviewId,
    "review ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An exclusion, unique in its org.
    ExclusionId,
    "exclusion ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A rule, unique in its org.
    RuleId,
    "rule ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A user of an org.
    UserId,
    "user ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A credential, unique in the cluster.
    CredentialId,
    "credential ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An application of an org: its internal id.
    ApplicationId,
    "application ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An issuer of tokens, unique in its org.
    IssuerId,
    "issuer ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A user group: made from its first name.
    UserGroupId,
    "user group ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An access control: made from its first name.
    ControlId,
    "access control ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A permission set: made from its first name.
    SetId,
    "permission set ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A role, predefined or of an org.
    RoleId,
    "role ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A privilege, functional or of one endpoint.
    PrivilegeId,
    "privilege ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// An entity, custom or the platform's: the middle of its scopes' names.
    EntityId,
    "entity ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A domain of the platform: a node of the navigation tree, and the beginning of its scopes'
    /// names.
    DomainId,
    "domain ID",
    |what, text| check_code(what, text, true)
);
text_id!(
    /// A scope, spelled exactly as its source spells it. Real scopes contain blanks; the lint
    /// reports those.
    ScopeId,
    "scope",
    |what, text| check_text_id(what, text)
);
text_id!(
    /// A sub-module of the back office: `Module/Sub-module`, or `Module` for the module itself.
    ModuleId,
    "module",
    |what, text| check_text_id(what, text)
);
text_id!(
    /// A resource of an org's API catalogue, spelled exactly as its source spells it. Case matters:
    /// "User groups" and "User Groups" are two resources, and the lint reports them.
    ResourceId,
    "resource name",
    |what, text| check_text_id(what, text)
);
text_id!(
    /// An endpoint: its method, a blank, and its template with `{}` for every parameter.
    EndpointId,
    "endpoint",
    |what, text| match text.split_once(' ') {
        Some((method, path)) if !method.is_empty() && !path.is_empty() => Ok(()),
        Some(_) | None => Err(bad(what, text, "expected a method, a space and a path template")),
    }
);

/// A version of the policy: the number of changes since the cluster began.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Revision(pub u64);

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "r{}", self.0)
    }
}

/// Replicated time: milliseconds since 1970-01-01 UTC, stamped by the leader, never going back.
#[derive(
    Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Debug,
)]
#[serde(transparent)]
pub struct Tick(pub u64);

/// The id of a request or a job: a ULID as a number, so 48 bits of milliseconds and 80 of chance.
/// Shown in Crockford's base 32, as every ULID.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u128);

impl RequestId {
    /// Returns when the id was made, by the clock of the client that made it.
    pub fn made_at(self) -> Tick {
        Tick(u64::try_from(self.0 >> 80).unwrap_or(u64::MAX))
    }

    /// Returns the same id with another time, or with the last that an id can have.
    pub fn remade_at(self, moment: Tick) -> Self {
        Self(u128::from(moment.0.min((1 << 48) - 1)) << 80 | self.0 & ((1 << 80) - 1))
    }
}

const CROCKFORD: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::with_capacity(26);
        for place in (0..26u32).rev() {
            let digit = usize::try_from((self.0 >> (place * 5)) & 31).unwrap_or(0);
            text.push(char::from(CROCKFORD.get(digit).copied().unwrap_or(b'0')));
        }
        f.pad(&text)
    }
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for RequestId {
    type Err = BadId;
    fn from_str(text: &str) -> Result<Self, BadId> {
        const WHAT: &str = "request ID";
        if text.len() != 26 {
            return Err(bad(WHAT, text, "expected a ULID of 26 characters"));
        }
        let mut value: u128 = 0;
        for byte in text.bytes() {
            let upper = byte.to_ascii_uppercase();
            let digit = CROCKFORD
                .iter()
                .position(|c| *c == upper)
                .ok_or_else(|| bad(WHAT, text, "must contain only Crockford base 32 characters"))?;
            if value >> 123 != 0 {
                return Err(bad(WHAT, text, "must fit in 128 bits"));
            }
            value = (value << 5) | digit as u128;
        }
        Ok(Self(value))
    }
}

impl Serialize for RequestId {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for RequestId {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = std::borrow::Cow::<'de, str>::deserialize(deserializer)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

/// The id of any object of the state: its kind, its org and its code.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ObjectId {
    /// The cluster's own record.
    Cluster,
    /// An organisation.
    Org(OrgCode),
    Zone(OrgCode, ZoneCode),
    Concept(OrgCode, ConceptCode),
    Store(OrgCode, StoreCode),
    Till(OrgCode, StoreCode, TillCode),
    /// A resource of an org's API catalogue.
    Resource(OrgCode, ResourceId),
    /// An endpoint of an org's API catalogue.
    Endpoint(OrgCode, EndpointId),
    /// An access group of an org.
    Group(OrgCode, GroupId),
    User(OrgCode, UserId),
    Credential(CredentialId),
    /// An ID that the organisation never uses again, as `kind:id`, or the ID of an attachment or a
    /// record.
    Retired(OrgCode, Arc<str>),
    /// A scope that the org defined.
    Scope(OrgCode, ScopeId),
    /// A custom entity of an org.
    Entity(OrgCode, EntityId),
    /// A custom access control of an org.
    Control(OrgCode, ControlId),
    UserGroup(OrgCode, UserGroupId),
    /// A custom permission set of an org.
    Set(OrgCode, SetId),
    /// A custom role of an org.
    Role(OrgCode, RoleId),
    Application(OrgCode, ApplicationId),
    /// A break-glass allocation to a store, which ends by itself.
    Override(OrgCode, StoreCode),
    /// The switches of an org.
    Settings(OrgCode),
    /// The platform's catalogue.
    Platform,
    /// The time up to which time limits have taken effect.
    Clock,
    /// A change that waits for a second person, by the request that proposed it.
    Proposal(OrgCode, RequestId),
}

impl ObjectId {
    /// Returns the org that the object belongs to. The cluster's objects have none, and neither do
    /// credentials: their `CredentialKind` names the org.
    pub fn org(&self) -> Option<&OrgCode> {
        match self {
            Self::Cluster | Self::Credential(_) | Self::Platform | Self::Clock => None,
            Self::Org(org)
            | Self::Zone(org, _)
            | Self::Concept(org, _)
            | Self::Store(org, _)
            | Self::Till(org, _, _)
            | Self::Resource(org, _)
            | Self::Endpoint(org, _)
            | Self::Group(org, _)
            | Self::User(org, _)
            | Self::Scope(org, _)
            | Self::Entity(org, _)
            | Self::Control(org, _)
            | Self::UserGroup(org, _)
            | Self::Set(org, _)
            | Self::Role(org, _)
            | Self::Application(org, _)
            | Self::Override(org, _)
            | Self::Settings(org)
            | Self::Proposal(org, _)
            | Self::Retired(org, _) => Some(org),
        }
    }

    /// The word for objects of this kind.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Cluster => "cluster",
            Self::Org(_) => "org",
            Self::Zone(..) => "zone",
            Self::Concept(..) => "concept",
            Self::Store(..) => "store",
            Self::Till(..) => "till",
            Self::Resource(..) => "resource",
            Self::Endpoint(..) => "endpoint",
            Self::Group(..) => "access-group",
            Self::User(..) => "user",
            Self::Credential(_) => "credential",
            Self::Retired(..) => self.encoded_kind(),
            Self::Scope(..) => "scope",
            Self::Entity(..) => "entity",
            Self::Control(..) => "access-control",
            Self::UserGroup(..) => "user-group",
            Self::Set(..) => "permission-set",
            Self::Role(..) => "role",
            Self::Application(..) => "application",
            Self::Override(..) => "break-glass",
            Self::Settings(_) => "settings",
            Self::Platform => "platform",
            Self::Clock => "clock",
            Self::Proposal(..) => "proposal",
        }
    }
}

impl fmt::Display for ObjectId {
    /// `kind:id`, without the org.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.kind();
        match self {
            Self::Cluster | Self::Platform | Self::Clock => f.write_str(kind),
            Self::Org(id) => write!(f, "{kind}:{id}"),
            Self::Zone(_, id) => write!(f, "{kind}:{id}"),
            Self::Concept(_, id) => write!(f, "{kind}:{id}"),
            Self::Store(_, id) => write!(f, "{kind}:{id}"),
            Self::Till(_, store, till) => write!(f, "{kind}:{store}/{till}"),
            Self::Resource(_, id) => write!(f, "{kind}:{id}"),
            Self::Endpoint(_, id) => write!(f, "{kind}:{id}"),
            Self::Group(_, id) => write!(f, "{kind}:{id}"),
            Self::User(_, id) => write!(f, "{kind}:{id}"),
            Self::Credential(id) => write!(f, "{kind}:{id}"),
            Self::Retired(..) => self.fmt_encoded(f),
            Self::Scope(_, id) => write!(f, "{kind}:{id}"),
            Self::Entity(_, id) => write!(f, "{kind}:{id}"),
            Self::Control(_, id) => write!(f, "{kind}:{id}"),
            Self::UserGroup(_, id) => write!(f, "{kind}:{id}"),
            Self::Set(_, id) => write!(f, "{kind}:{id}"),
            Self::Role(_, id) => write!(f, "{kind}:{id}"),
            Self::Application(_, id) => write!(f, "{kind}:{id}"),
            Self::Override(_, id) => write!(f, "{kind}:{id}"),
            Self::Settings(id) => write!(f, "{kind}:{id}"),
            Self::Proposal(_, id) => write!(f, "{kind}:{id}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_38_store_codes() {
        for good in ["north-7", "1158", "a.b_c-d", &"x".repeat(50)] {
            assert!(good.parse::<StoreCode>().is_ok(), "{good}");
        }
        for wrong in ["", "North 7", "-x", ".x", "a b", "a/b", "é", &"x".repeat(51)] {
            assert!(wrong.parse::<StoreCode>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn ag_38_capitals_in_a_store_code_are_lowered_in_input_and_refused_in_stored_data() {
        use crate::place::Place;

        assert_eq!("LON01".parse::<StoreCode>().unwrap().as_str(), "lon01");
        assert_eq!(serde_json::from_str::<StoreCode>("\"LON01\"").unwrap().as_str(), "lon01");
        let place = serde_json::from_str::<Place>("\"store:LON01\"").unwrap();
        assert_eq!(place.to_string(), "store:lon01");

        let stored = |text: &str| rmp_serde::to_vec(text).unwrap();
        assert!(rmp_serde::from_slice::<StoreCode>(&stored("lon01")).is_ok());
        assert!(rmp_serde::from_slice::<StoreCode>(&stored("LON01")).is_err());
        assert!(rmp_serde::from_slice::<Place>(&stored("zone:North")).is_ok());
        assert!(rmp_serde::from_slice::<Place>(&stored("store:LON01")).is_err());
    }

    #[test]
    fn ag_38_only_the_store_of_a_subject_or_a_place_is_lowered() {
        assert_eq!(with_lower_case_store("store:LON01").as_deref(), Some("store:lon01"));
        assert_eq!(with_lower_case_store("till:LON01/T1").as_deref(), Some("till:lon01/T1"));
        for unchanged in ["store:lon01", "till:lon01/T1", "user:Kit", "zone:North", "LON01"] {
            assert_eq!(with_lower_case_store(unchanged), None, "{unchanged}");
        }
    }

    #[test]
    fn request_ids_round_trip_as_ulids() {
        let id = RequestId(0x0197_5f00_0000_1234_5678_9abc_def0_1234);
        assert_eq!(id.to_string().parse::<RequestId>(), Ok(id));
        assert_eq!(id.made_at(), Tick(0x0197_5f00_0000));
        assert_eq!(id.remade_at(Tick(1)).remade_at(id.made_at()), id);
        assert!("8ZZZZZZZZZZZZZZZZZZZZZZZZZ".parse::<RequestId>().is_err());
        assert_eq!("7ZZZZZZZZZZZZZZZZZZZZZZZZZ".parse::<RequestId>(), Ok(RequestId(u128::MAX)));
    }
}
