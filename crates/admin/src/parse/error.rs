//! The error of all value parsers.

use std::fmt::Display;

/// Why a value is invalid. Unless noted, a variant holds the text that was parsed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ParseError {
    #[error(
        "expected `local`, `max_staleness=DURATION`, `at_least=RECEIPT`, `linearizable` or \
         `at_exactly=REVISION`"
    )]
    Consistency,
    #[error(
        "invalid receipt `{0}`: expected `CLUSTER.INCARNATION.REVISION`, as printed after a change"
    )]
    Receipt(String),
    #[error(
        "invalid position `{0}`: expected `oldest`, or the `receipt` of an audit log entry \
         (`CLUSTER.INCARNATION.REVISION`)"
    )]
    FeedStart(String),
    #[error("invalid revision `{0}`: expected a whole number")]
    Revision(String),
    #[error("invalid value `{0}`: expected a revision number or a receipt")]
    RevisionOrReceipt(String),
    #[error("invalid duration `{0}`: expected a value such as `500ms`, `10s` or `2m`")]
    Duration(String),
    #[error("invalid duration `{0}`: expected a value such as `30m`, `2h`, `7d` or `2w`")]
    Lifetime(String),
    #[error("duration `{0}` has no unit: use `{0}s` for seconds")]
    MissingUnit(String),
    #[error("invalid duration `{0}`: expected whole seconds, such as `30s` or `2m`")]
    Seconds(String),
    #[error(
        "invalid grant `{0}`: expected `RESOURCE=RW`, or `RESOURCE:config=R` for the Config API"
    )]
    Grant(String),
    #[error(
        "invalid grant `{0}`: expected `MODULE/SUB-MODULE=VC`, or `MODULE/SUB-MODULE=-` for no \
         actions"
    )]
    ModuleGrant(String),
    #[error(
        "invalid endpoint list `{0}`: expected `RESOURCE=GET /path,POST /path`, or \
         `RESOURCE:config=…` for the Config API"
    )]
    Narrowing(String),
    #[error("invalid endpoint `{0}`: expected `METHOD /path`")]
    Endpoint(String),
    #[error("invalid audience `{0}`: expected `employee` or `customer`")]
    Audience(String),
    #[error(
        "invalid designation `{0}`: expected NAME:LEVEL, where LEVEL is org, zone, concept or \
         store"
    )]
    Designation(String),
    #[error("invalid value `{0}`: expected `on` or `off`")]
    Switch(String),
    #[error("invalid object `{0}`: expected KIND:ID, such as `store:north-7`")]
    Object(String),
    #[error(
        "unknown object kind `{0}`: expected one of org, zone, concept, store, till, resource, \
         endpoint, access-group, scope, entity, access-control, user-group, user, \
         permission-set, role, application, break-glass, settings, proposal, schedule, review, \
         rule, hours, credential"
    )]
    ObjectKind(String),
    #[error("invalid till `{0}`: expected STORE/TILL, such as `north-7/t1`")]
    Till(String),
    #[error("no organisation specified")]
    MissingOrg,
    #[error("expected `COLUMN=HEADER`, such as `code=store_id`")]
    Mapping,
    #[error("expected `COLUMN=VALUE`, such as `currency=GBP`")]
    ColumnDefault,
    #[error("expected a single character such as `,`, `;` or `|`, or `tab`")]
    Delimiter,
    #[error("unknown encoding: expected a name such as `utf-8`, `windows-1252` or `macintosh`")]
    Encoding,
    /// Holds the message of a parser in the model, such as that of an ID.
    #[error("{0}")]
    Value(String),
}

impl ParseError {
    /// The stable code of this error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Consistency => "invalid_consistency",
            Self::Receipt(_) | Self::FeedStart(_) => "invalid_receipt",
            Self::Revision(_) | Self::RevisionOrReceipt(_) => "invalid_revision",
            Self::Duration(_) | Self::Lifetime(_) | Self::Seconds(_) => "invalid_duration",
            Self::MissingUnit(_) => "missing_unit",
            Self::Grant(_) | Self::ModuleGrant(_) | Self::Narrowing(_) => "invalid_grant",
            Self::Endpoint(_) => "invalid_endpoint",
            Self::Object(_) | Self::ObjectKind(_) | Self::Till(_) => "invalid_object_id",
            Self::MissingOrg => "missing_org",
            Self::Mapping | Self::ColumnDefault | Self::Delimiter | Self::Encoding => {
                "invalid_layout"
            }
            Self::Audience(_) | Self::Designation(_) | Self::Switch(_) | Self::Value(_) => {
                "invalid_value"
            }
        }
    }

    pub(super) fn value(error: impl Display) -> Self {
        Self::Value(error.to_string())
    }
}
