//! The options of issuers. Those of all issuers are stored as one attachment of the organisation's
//! settings.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Issuer, TokenSubject};
use crate::codec::Compound;
use crate::command::{Command, Field};
use crate::ids::{IssuerId, ObjectId, OrgCode};
use crate::name::abbreviate;
use crate::object::AttachmentEdit;
use crate::state::OrgState;

/// The claim that holds a token's audience, unless the options name another.
pub const DEFAULT_AUDIENCE_CLAIM: &str = "aud";

/// The scopes that a sign-in requests, unless the options name others.
pub const DEFAULT_SIGN_IN_SCOPES: [&str; 4] = ["email", "offline_access", "openid", "profile"];

/// An issuer must have an audience, so one that serves only sign-in gets a placeholder.
const SIGN_IN_ONLY_PREFIX: &str = "urn:bailiwick:sign-in-only:";

/// The options of an organisation's issuers. An issuer with default options has no entry.
pub type OptionsByIssuer = BTreeMap<IssuerId, IssuerOptions>;

/// The options of one issuer. The defaults are how issuers behave at cluster version 1.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IssuerOptions {
    /// Applies only to issuers that identify users.
    pub email_verification: EmailVerification,
    /// The claim that is compared with the issuer's audiences instead of `aud`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audience_claim: Option<Arc<str>>,
    /// Lets users sign in with the issuer's ID tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sign_in: Option<SignIn>,
}

/// Why an email address in a token is trusted. A token that marks its address as unverified is
/// always refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EmailVerification {
    /// The token must mark the address as verified. New issuers start with this.
    Required,
    /// An owner has stated that the issuer verifies every address.
    Vouched,
    /// Like `Vouched`, but nobody has stated it: the issuer was added without options.
    #[default]
    Assumed,
}

/// The OpenID Connect client with which users sign in to Bailiwick.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct SignIn {
    /// The ID of a public client. ID tokens must have it as their audience.
    pub client_id: Arc<str>,
    /// The scopes to request. Stored scopes are sorted, and include `openid`.
    #[serde(default)]
    pub scopes: Vec<Arc<str>>,
}

/// A change of one issuer's options. Whatever it leaves out keeps its value.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IssuerOptionsEdit {
    pub email_verification: Option<EmailVerification>,
    pub audience_claim: Field<Arc<str>>,
    pub sign_in: Field<SignIn>,
}

impl IssuerOptions {
    /// The options of an issuer that has no entry.
    pub const NONE: &'static Self = &Self {
        email_verification: EmailVerification::Assumed,
        audience_claim: None,
        sign_in: None,
    };

    /// The options of an issuer that is added to an organisation, or replaced in it, without any.
    /// An issuer that already identifies users keeps its options, so that nobody is locked out.
    pub fn after_put(org: &OrgState, issuer: &Issuer) -> Self {
        let mut options = org.issuer_options(&issuer.id).clone();
        let had_users = org.issuer(&issuer.id).is_some_and(Issuer::identifies_users);
        if !had_users {
            options.email_verification = EmailVerification::Required;
        }
        options.applicable_to(issuer)
    }

    /// The claim that holds the audience of tokens at gateways.
    pub fn audience_claim(&self) -> &str {
        self.audience_claim.as_deref().unwrap_or(DEFAULT_AUDIENCE_CLAIM)
    }

    /// Returns the options in the form in which they are stored.
    pub fn normalised(mut self) -> Self {
        self.audience_claim.take_if(|claim| **claim == *DEFAULT_AUDIENCE_CLAIM);
        if let Some(SignIn { scopes, .. }) = &mut self.sign_in {
            if scopes.is_empty() {
                scopes.extend(DEFAULT_SIGN_IN_SCOPES.map(Arc::from));
            }
            scopes.push("openid".into());
            scopes.sort();
            scopes.dedup();
        }
        self
    }

    /// Returns the options without those that don't apply to the issuer's kind of subject.
    pub fn applicable_to(self, issuer: &Issuer) -> Self {
        if issuer.identifies_users() {
            return self;
        }
        Self { audience_claim: self.audience_claim, ..Self::default() }
    }
}

impl IssuerOptionsEdit {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether the edit only requires verified addresses, or turns sign-in off.
    pub(crate) fn only_restricts(&self) -> bool {
        let Self { email_verification, audience_claim, sign_in } = self;
        email_verification.is_none_or(|it| it == EmailVerification::Required)
            && audience_claim.is_keep()
            && sign_in.value().is_none()
    }

    /// The change that adds or replaces an issuer, and makes this edit of its options.
    pub fn into_command(self, org: OrgCode, issuer: Issuer) -> Command {
        let (target, id) = (ObjectId::Settings(org.clone()), issuer.id.clone());
        let edit = (!self.is_empty()).then_some(AttachmentEdit::Issuer {
            target,
            issuer: id,
            options: self,
        });
        let commands = vec![Command::PutIssuer { org: org.clone(), issuer }];
        Compound { org, commands, attachments: Vec::from_iter(edit) }.into_command()
    }

    /// Returns the options after the edit.
    pub fn applied_to(&self, mut options: IssuerOptions) -> IssuerOptions {
        options.email_verification = self.email_verification.unwrap_or(options.email_verification);
        self.audience_claim.clone().apply(&mut options.audience_claim);
        self.sign_in.clone().apply(&mut options.sign_in);
        options.normalised()
    }
}

impl Issuer {
    pub fn identifies_users(&self) -> bool {
        matches!(self.subject, TokenSubject::User(_))
    }

    /// The audience of an issuer that serves only sign-in. No token matches it.
    pub fn sign_in_only_audience(id: &IssuerId) -> Arc<str> {
        format!("{SIGN_IN_ONLY_PREFIX}{id}").into()
    }

    /// The audiences that tokens at gateways can match.
    pub fn gateway_audiences(&self) -> impl Iterator<Item = &Arc<str>> {
        self.audiences.iter().filter(|audience| !audience.starts_with(SIGN_IN_ONLY_PREFIX))
    }
}

impl EmailVerification {
    pub const ALL: [Self; 3] = [Self::Required, Self::Vouched, Self::Assumed];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Required => "required",
            Self::Vouched => "vouched",
            Self::Assumed => "assumed",
        }
    }
}

impl fmt::Display for EmailVerification {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl FromStr for EmailVerification {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|known| known.as_str() == text).ok_or_else(|| {
            format!(
                "invalid value `{}`: expected `required`, `vouched` or `assumed`",
                abbreviate(text)
            )
        })
    }
}
