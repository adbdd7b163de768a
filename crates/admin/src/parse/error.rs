//! The error of all value parsers.

use std::fmt::Display;

/// Why a value is invalid. Unless noted, a variant holds the text that was parsed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ParseError {
    #[error(
        "it is `local`, `max_staleness=D`, `at_least=RECEIPT`, `linearizable` or `at_exactly=REV`"
    )]
    Consistency,
    #[error("`{0}` is no receipt: a write prints one, as `CLUSTER.INCARNATION.REVISION`")]
    Receipt(String),
    #[error("`{0}` is no revision: it is a whole number")]
    Revision(String),
    #[error("`{0}` is neither a revision, which is a whole number, nor a receipt")]
    RevisionOrReceipt(String),
    #[error("`{0}` is no length of time: write `500ms`, `10s` or `2m`")]
    Duration(String),
    #[error("`{0}` is no length of time: write 30m, 2h, 7d or 2w")]
    Lifetime(String),
    #[error("`{0}` has no unit: write `{0}s` for seconds")]
    MissingUnit(String),
    #[error("`{0}` is not a whole number of seconds: write for example `30s` or `2m`")]
    Seconds(String),
    #[error("`{0}` is no cell: write `RESOURCE=RW`, or `RESOURCE:config=R` for the Config API")]
    Grant(String),
    #[error("`{0}` is no grant: write `MODULE/SUB-MODULE=VC`, or `=-` for nothing")]
    ModuleGrant(String),
    #[error(
        "`{0}` narrows no cell: write `RESOURCE=GET /path,POST /path`, or `RESOURCE:config=…` \
         for the Config API"
    )]
    Narrowing(String),
    #[error("`{0}` is no endpoint: write `METHOD /path`")]
    Endpoint(String),
    #[error("`{0}` is no audience: it is employee or customer")]
    Audience(String),
    #[error(
        "`{0}` is no designation: write NAME:LEVEL, where the level is org, zone, concept or store"
    )]
    Designation(String),
    #[error("`{0}` is neither on nor off")]
    Switch(String),
    #[error("`{0}` is no object: write KIND:ID, for instance store:north-7")]
    Object(String),
    #[error(
        "`{0}` is no kind of object: it is one of org, zone, concept, store, till, resource, \
         endpoint, access-group, scope, entity, access-control, user-group, user, permission-set, \
         role, application, break-glass, settings, proposal, credential"
    )]
    ObjectKind(String),
    #[error("`{0}` is no till: write STORE/TILL, for instance north-7/t1")]
    Till(String),
    #[error("there is no organisation to look in")]
    MissingOrg,
    #[error("write `OURS=THEIRS`, for instance `code=store_id`")]
    Mapping,
    #[error("it is one character, such as `,` `;` `|`, or `tab`")]
    Delimiter,
    #[error("there is no such encoding: it is `utf-8`, `windows-1252`, `macintosh` and the like")]
    Encoding,
    /// Holds the message of a parser in the policy crate, such as that of an ID.
    #[error("{0}")]
    Value(String),
}

impl ParseError {
    /// The stable code of this error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Consistency => "invalid_consistency",
            Self::Receipt(_) => "invalid_receipt",
            Self::Revision(_) | Self::RevisionOrReceipt(_) => "invalid_revision",
            Self::Duration(_) | Self::Lifetime(_) | Self::Seconds(_) => "invalid_duration",
            Self::MissingUnit(_) => "missing_unit",
            Self::Grant(_) | Self::ModuleGrant(_) | Self::Narrowing(_) => "invalid_grant",
            Self::Endpoint(_) => "invalid_endpoint",
            Self::Object(_) | Self::ObjectKind(_) | Self::Till(_) => "invalid_object_id",
            Self::MissingOrg => "missing_org",
            Self::Mapping | Self::Delimiter | Self::Encoding => "invalid_layout",
            Self::Audience(_) | Self::Designation(_) | Self::Switch(_) | Self::Value(_) => {
                "invalid_value"
            }
        }
    }

    pub(super) fn value(error: impl Display) -> Self {
        Self::Value(error.to_string())
    }
}
