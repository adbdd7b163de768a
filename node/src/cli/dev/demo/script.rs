//! A list of commands, each with its actor and reason.

use std::collections::BTreeMap;

use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::ids::{CredentialId, OrgCode, Tick, UserId};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::place::Bounds;
use bailiwick_rpc::token::Token;

use crate::error::BoxError;

/// The actor of steps that the platform operator submits. Other actors are user IDs.
pub(super) const OPERATOR: &str = "";
pub(super) const OWNER: &str = "ada";
pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

pub(super) struct Step {
    pub actor: &'static str,
    pub reason: String,
    pub command: Command,
    /// Whether the step may run at the same time as neighbouring steps that are marked too.
    pub is_independent: bool,
}

pub(super) struct Script {
    pub org: OrgCode,
    pub now: Tick,
    pub steps: Vec<Step>,
    /// The actors' tokens, which are discarded after loading.
    pub tokens: BTreeMap<&'static str, Token>,
}

impl Script {
    pub fn new(org: OrgCode, now: Tick) -> Self {
        Self { org, now, steps: Vec::new(), tokens: BTreeMap::new() }
    }

    pub fn push(&mut self, actor: &'static str, reason: &str, command: Command) {
        self.steps.push(Step { actor, reason: reason.to_owned(), command, is_independent: false });
    }

    pub fn push_independent(&mut self, actor: &'static str, reason: &str, command: Command) {
        self.steps.push(Step { actor, reason: reason.to_owned(), command, is_independent: true });
    }

    /// Creates a credential with which `user` can be the actor of later steps.
    pub fn sign_in(&mut self, user: &'static str, name: &str) -> Result<(), BoxError> {
        let token = Token::generate();
        let command = Command::CreateCredential {
            id: self.credential_id(user)?,
            label: name.parse()?,
            kind: CredentialKind::User { org: self.org.clone(), user: user.parse()? },
            secret: Secret::TokenHash(token.hash()),
        };
        self.push(OPERATOR, "console access", command);
        self.tokens.insert(user, token);
        Ok(())
    }

    /// Credential IDs are unique in the cluster, so they include the org's code.
    pub fn credential_id(&self, holder: &str) -> Result<CredentialId, BoxError> {
        Ok(format!("{}.{holder}", self.org).parse()?)
    }

    /// A time limit that ends `days` after the demo is loaded.
    pub fn for_days(&self, days: u64) -> Bounds {
        Bounds { not_before: None, not_after: Some(Tick(self.now.0 + days * DAY_MS)) }
    }

    pub fn assign_sets(&self, user: &UserId, verb: Verb, sets: Vec<Assign>) -> Command {
        let (org, user) = (self.org.clone(), user.clone());
        Command::AssignSets { org, user, verb, sets, permissions: Vec::new() }
    }

    pub fn add_members(&self, group: &str, users: Vec<UserId>, bounds: Bounds) -> Command {
        Command::AssignMembers {
            org: self.org.clone(),
            group: group.into(),
            verb: Verb::Add,
            users,
            bounds,
            applications: Vec::new(),
        }
    }
}

/// The hash of a token that nobody keeps.
pub(super) fn unused_secret() -> Secret {
    Secret::TokenHash(Token::generate().hash())
}
