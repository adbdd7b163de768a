//! An access request, and the decision about it.

use std::fmt;

use bitflags::bitflags;
use serde::{Deserialize, Serialize};

use crate::codes;
pub use crate::entity_action::EntityAction;
use crate::permission::Action;

/// Whose access is in question. A till's id is exactly `STORE/TILL`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Subject<'a> {
    /// A store. It gets the same decisions as a till of it.
    Store(&'a str),
    /// A till, by `STORE/TILL`.
    Till(&'a str),
    User(&'a str),
    Application(&'a str),
}

impl<'a> Subject<'a> {
    /// Parses `type:id`. The id isn't checked here: an unknown id leads to a decision, not to an
    /// error.
    pub fn parse(text: &'a str) -> Result<Self, String> {
        const KINDS: &str = "`till:STORE/TILL`, `store:STORE`, `user:ID` or `application:ID`";
        match text.split_once(':') {
            Some(("store", id)) => Ok(Self::Store(id)),
            Some(("till", id)) => Ok(Self::Till(id)),
            Some(("user", id)) => Ok(Self::User(id)),
            Some(("application", id)) => Ok(Self::Application(id)),
            Some((kind, _)) => Err(format!("invalid subject type `{kind}`: expected {KINDS}")),
            None => Err(format!("invalid subject `{text}`: expected {KINDS}")),
        }
    }
}

impl fmt::Display for Subject<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store(id) => write!(f, "store:{id}"),
            Self::Till(id) => write!(f, "till:{id}"),
            Self::User(id) => write!(f, "user:{id}"),
            Self::Application(id) => write!(f, "application:{id}"),
        }
    }
}

/// What the subject wants to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ask<'a> {
    /// A call of an endpoint.
    Endpoint {
        /// The HTTP method, in upper case. The node converts it.
        method: &'a str,
        /// The path, as sent, with its query.
        path: &'a str,
    },
    /// An action on a sub-module of the back office.
    Module {
        /// `Module/Sub-module`.
        module: &'a str,
        /// The requested action.
        action: Action,
    },
    /// The use of a scope.
    Scope { scope: &'a str },
    /// An action on an entity: a custom one, the platform's, or, for `view`, a node of the
    /// navigation tree.
    Entity {
        /// The id of the entity or of a domain.
        entity: &'a str,
        /// The requested action.
        action: EntityAction,
    },
    /// Whether a user holds a rule at the place. It ignores the rule's tests and exceptions, which
    /// `Target` applies, so [`Ask::parse`] never returns it.
    Rule { rule: &'a str },
}

impl<'a> Ask<'a> {
    /// Parses an action and its resource, as the APIs of a node receive them. The action may be in
    /// upper case, as a method has to be. For a scope it is ignored. The text after the colon isn't
    /// checked: an unknown one leads to a decision, not to an error.
    pub fn parse(action: &'a str, resource: &'a str) -> Result<Self, String> {
        const KINDS: &str =
            "`/path`, `endpoint:/path`, `module:MODULE/SUB-MODULE`, `scope:SCOPE` or `entity:ID`";
        if resource.starts_with('/') {
            return Ok(Self::Endpoint { method: action, path: resource });
        }
        match resource.split_once(':') {
            Some(("endpoint", path)) => Ok(Self::Endpoint { method: action, path }),
            Some(("module", module)) => Ok(Self::Module { module, action: action.parse()? }),
            Some(("scope", scope)) => Ok(Self::Scope { scope }),
            Some(("entity", entity)) => Ok(Self::Entity { entity, action: action.parse()? }),
            Some((kind, _)) => Err(format!("invalid resource type `{kind}`: expected {KINDS}")),
            None => Err(format!("invalid resource `{resource}`: expected {KINDS}")),
        }
    }
}

/// Further facts about a request. Decisions about tills and stores need none of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Context<'a> {
    /// The place of the action: `org`, `zone:CODE`, `concept:CODE`, `store:CODE` or
    /// `till:STORE/TILL`.
    pub place: Option<&'a str>,
    /// Whether the request is about a single instance rather than a list. Only used for scopes and
    /// entities; endpoints define it themselves.
    pub instance: bool,
    /// Who created the instance: a user's id.
    pub created_by: Option<&'a str>,
    /// Whom it is assigned to: a user's id.
    pub assigned_to: Option<&'a str>,
    /// The type in the body of a call about an application's registration (APP-4).
    pub body_type: Option<&'a str>,
    /// Whether a token of an identity provider names the subject. Then an application needs no
    /// valid key.
    pub by_token: bool,
}

/// An access request: may this subject do this?
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Request<'a> {
    /// The org, from the caller's credential or a field of its own; never from the subject's id.
    pub org: &'a str,
    /// The subject whose access is checked.
    pub subject: Subject<'a>,
    pub ask: Ask<'a>,
    /// Further facts about the request.
    pub context: Context<'a>,
}

impl<'a> Request<'a> {
    /// Creates a request to call an endpoint.
    pub fn call(org: &'a str, subject: Subject<'a>, method: &'a str, path: &'a str) -> Self {
        Self { org, subject, ask: Ask::Endpoint { method, path }, context: Context::default() }
    }

    /// Returns the method; empty if the request isn't an endpoint call.
    pub fn method(&self) -> &'a str {
        match self.ask {
            Ask::Endpoint { method, .. } => method,
            Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => "",
        }
    }

    /// Returns the path; empty if the request isn't an endpoint call.
    pub fn path(&self) -> &'a str {
        match self.ask {
            Ask::Endpoint { path, .. } => path,
            Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => "",
        }
    }
}

bitflags! {
    /// What an enforcement point must do when it permits a request.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
    pub struct Obligations: u8 {
        /// Leave out card data (APP-9).
        const OMIT_PCI = 1;
        /// Mask sensitive data (UM-21).
        const MASK = 2;
        /// Limit the result to the places where the permit holds. The enforcement point can ask for
        /// these places (AC-22).
        const PLACES = 4;
        /// Limit the result to the subject's own instances (AC-18).
        const OWN_ONLY = 8;
        /// The node opens without content (AC-14).
        const EMPTY = 16;
    }
}

impl Obligations {
    /// Combines the obligations of two permits. If one set is contained in the other, the smaller
    /// set applies.
    ///
    /// Otherwise no single answer covers what both permit, such as all instances at some places and
    /// one's own instances everywhere. The set with the higher flag is then dropped, so `places`
    /// wins over `own_only`.
    pub fn either(self, other: Self) -> Self {
        // If one set contains the other, the smaller number is the contained set.
        self.min(other)
    }

    /// The identifiers of the API.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let all = [
            (Self::OMIT_PCI, "omit_pci"),
            (Self::MASK, "mask"),
            (Self::OWN_ONLY, "own_only"),
            (Self::PLACES, "places"),
            (Self::EMPTY, "empty"),
        ];
        all.into_iter().filter(move |(flag, _)| self.contains(*flag)).map(|(_, name)| name)
    }
}

impl Serialize for Obligations {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.names())
    }
}

impl<'de> Deserialize<'de> for Obligations {
    /// Ignores obligations that this version doesn't know.
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let names = Vec::<String>::deserialize(deserializer)?;
        let known =
            |name: &String| Self::all().iter().find(|flag| flag.names().next() == Some(name));
        Ok(names.iter().filter_map(known).collect())
    }
}

codes! {
    /// The reason for a decision.
    Reason {
        /// Permitted by the group allocated to the store.
        PermitGroup = "permit_group",
        /// Permitted by the org's default group, which the store inherits.
        PermitDefaultGroup = "permit_default_group",
        /// Everybody may call the endpoint.
        PermitOpen = "permit_open",
        /// The user owns the org (UM-5).
        PermitOwner = "permit_owner",
        /// A scope that is held (AC-15).
        PermitScope = "permit_scope",
        /// Permitted by a scope for the subject's own instances (AC-16).
        PermitOwn = "permit_own",
        /// A permission set at the place (UM-8).
        PermitSet = "permit_set",
        /// The endpoint's privilege (APP-7).
        PermitEndpointPrivilege = "permit_endpoint_privilege",
        /// A functional privilege (APP-8).
        PermitPrivilege = "permit_privilege",
        /// The store has no group, and the org no default (AG-23).
        NoAccessGroup = "no_access_group",
        /// The group grants nothing on the resource (AG-2).
        ResourceNone = "resource_none",
        /// The group grants Write only.
        NeedsRead = "needs_read",
        /// The group grants Read only.
        NeedsWrite = "needs_write",
        /// The cell has the needed level, but is narrowed to exclude this endpoint (AG-6).
        EndpointExcluded = "endpoint_excluded",
        /// The path has `..`, an encoded slash, or the like.
        PathMalformed = "path_malformed",
        /// No endpoint has this method and path.
        EndpointUnknown = "endpoint_unknown",
        /// The endpoint belongs to no resource.
        EndpointUnmapped = "endpoint_unmapped",
        /// No such org.
        OrgUnknown = "org_unknown",
        /// The org is suspended.
        OrgSuspended = "org_suspended",
        /// No such store.
        StoreUnknown = "store_unknown",
        /// The store is suspended, or the zone or the concept that is asked about, or a place above
        /// it (AG-37). For a request without a place: all places where it would be permitted are.
        StoreInactive = "store_inactive",
        /// No such till.
        TillUnknown = "till_unknown",
        /// The till is suspended.
        TillSuspended = "till_suspended",
        /// No scope that would do is held.
        ScopeMissing = "scope_missing",
        /// The instance belongs to another subject, or its owner isn't given (AC-18).
        NotOwner = "not_owner",
        /// The subject holds what is needed, but not at this place (UM-8, AC-22).
        OutOfScope = "out_of_scope",
        /// No permission set grants it.
        PermissionMissing = "permission_missing",
        /// No privilege that would do is held.
        PrivilegeMissing = "privilege_missing",
        /// Applications can never call this endpoint (APP-4).
        ForbiddenToApplications = "forbidden_to_applications",
        /// No such user or application.
        SubjectUnknown = "subject_unknown",
        /// The user or application is suspended.
        SubjectInactive = "subject_inactive",
        /// The application has keys, but none is valid, and no identity provider's token names it
        /// (APP-19).
        KeyExpired = "key_expired",
        /// The node has no state, or its state is older than allowed.
        StateUnavailable = "state_unavailable",
        /// The node has not reached the revision asked for.
        Behind = "behind",
        /// No leader could be asked.
        Unavailable = "unavailable",
        /// The requested revision is no longer stored.
        Compacted = "compacted",
        /// The place that the request names isn't there.
        PlaceUnknown = "place_unknown",
        /// The catalogue has no such sub-module.
        ModuleUnknown = "module_unknown",
    }
}

/// The verdict of a decision. "No" and "can't tell" are different answers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// Yes: code 0.
    Permit,
    /// No: code 4000, HTTP 403 (AG-34).
    Deny,
    /// Can't tell. Code 4001, HTTP 503 (AG-35).
    Indeterminate,
}

impl Verdict {
    /// The code of the API.
    pub fn code(self) -> u16 {
        match self {
            Self::Permit => 0,
            Self::Deny => 4000,
            Self::Indeterminate => 4001,
        }
    }

    /// The word of the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Permit => "permit",
            Self::Deny => "deny",
            Self::Indeterminate => "indeterminate",
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl Reason {
    /// Returns the verdict that this reason implies.
    #[inline]
    pub fn verdict(self) -> Verdict {
        match self {
            Self::PermitGroup
            | Self::PermitDefaultGroup
            | Self::PermitOpen
            | Self::PermitOwner
            | Self::PermitScope
            | Self::PermitOwn
            | Self::PermitSet
            | Self::PermitEndpointPrivilege
            | Self::PermitPrivilege => Verdict::Permit,
            Self::NoAccessGroup
            | Self::ResourceNone
            | Self::NeedsRead
            | Self::NeedsWrite
            | Self::EndpointExcluded
            | Self::PathMalformed
            | Self::EndpointUnknown
            | Self::EndpointUnmapped
            | Self::OrgUnknown
            | Self::OrgSuspended
            | Self::StoreUnknown
            | Self::StoreInactive
            | Self::TillUnknown
            | Self::TillSuspended
            | Self::ScopeMissing
            | Self::NotOwner
            | Self::OutOfScope
            | Self::PermissionMissing
            | Self::PrivilegeMissing
            | Self::ForbiddenToApplications
            | Self::SubjectUnknown
            | Self::SubjectInactive
            | Self::KeyExpired
            | Self::PlaceUnknown
            | Self::ModuleUnknown => Verdict::Deny,
            Self::StateUnavailable | Self::Behind | Self::Unavailable | Self::Compacted => {
                Verdict::Indeterminate
            }
        }
    }
}

/// The policy's answer to a request. The node adds the revision and the age of its state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Decision {
    /// Why; the verdict follows from it.
    pub reason: Reason,
    /// Set on a permit that the group on trial would have denied, and why it would have. At an open
    /// store without a trial, it refers to the store's group (AG-33).
    #[serde(default)]
    pub would_deny: Option<Reason>,
    /// Obligations of a permit.
    #[serde(default)]
    pub obligations: Obligations,
}

impl Decision {
    /// Yes, no, or can't tell.
    #[inline]
    pub fn verdict(self) -> Verdict {
        self.reason.verdict()
    }
}

impl From<Reason> for Decision {
    #[inline]
    fn from(reason: Reason) -> Self {
        Self { reason, would_deny: None, obligations: Obligations::empty() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ask_is_parsed_by_the_type_of_its_resource() {
        assert_eq!(
            Ask::parse("GET", "/v2/a:b"),
            Ok(Ask::Endpoint { method: "GET", path: "/v2/a:b" })
        );
        assert_eq!(
            Ask::parse("PUT", "endpoint:/v2/a"),
            Ok(Ask::Endpoint { method: "PUT", path: "/v2/a" })
        );
        assert_eq!(
            Ask::parse("VIEW", "module:Loyalty+/Basic"),
            Ok(Ask::Module { module: "Loyalty+/Basic", action: Action::View })
        );
        assert_eq!(
            Ask::parse("", "scope:order.order_read"),
            Ok(Ask::Scope { scope: "order.order_read" })
        );
        assert_eq!(
            Ask::parse("Manage", "entity:ticket"),
            Ok(Ask::Entity { entity: "ticket", action: EntityAction::Manage })
        );
        for (action, resource) in [
            ("GET", "till:a/b"),
            ("GET", "v2"),
            ("GET", "module:Loyalty+/Basic"),
            ("approve", "entity:ticket"),
        ] {
            assert!(Ask::parse(action, resource).is_err(), "{action} {resource}");
        }
    }
}
