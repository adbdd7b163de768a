//! The results of all grants that were tried for a user or an application, and the decision that
//! they give together.

use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::held_rules::HeldRule;
use bailiwick_model::ids::{PrivilegeId, ScopeId};
use bailiwick_model::object::{Group, RoleGrant};
use bailiwick_model::permission::Permission;
use bailiwick_model::place::Place;
use bailiwick_model::reach::Reach;
use bailiwick_model::request::{Ask, Decision, Obligations, Reason, Verdict};
use bailiwick_model::scopes::HeldScope;

/// What an attempt is based on. If no set, role or group is given, nothing that the subject holds
/// would permit.
#[derive(Clone, Debug)]
pub enum Basis<'a> {
    /// The user owns the org.
    Owner,
    /// A scope that the subject holds, with the assignment that grants it.
    Scope(HeldScope),
    /// A scope that isn't held.
    ScopeNotHeld(ScopeId),
    /// Several scopes that are all needed, with the attempts for each.
    EveryScope(&'a [ScopeId], Vec<Attempt<'a>>),
    /// A rule that the user holds.
    Rule(HeldRule<'a>),
    /// A rule that isn't held, or isn't in force.
    RuleNotHeld(&'a AccessRule),
    Permission(Permission, Option<EffectiveSet<'a>>),
    /// Privileges of which one is enough, and the role that grants one.
    Privilege(Vec<&'a PrivilegeId>, Option<&'a RoleGrant>),
    /// An application's own access group.
    Group(Option<&'a Arc<Group>>),
}

/// A grant that was tried, with its result.
#[derive(Clone, Debug)]
pub struct Attempt<'a> {
    /// What it rests on.
    pub basis: Basis<'a>,
    /// The decision that this grant alone would give.
    pub reason: Reason,
    /// Obligations of a permit by this grant.
    pub obligations: Obligations,
    /// The places where this grant permits, within the subject's own places or `member_at`. With
    /// `store_inactive`, the closed places where it would.
    pub reach: Reach,
    /// Whether the grant holds at the requested place, but the place is outside the subject's own
    /// places (UM-2).
    pub beyond_own: bool,
    /// The place of the placed membership that the grant comes from.
    pub member_at: Option<&'a Place>,
}

impl<'a> Attempt<'a> {
    /// Creates an attempt for a grant that counts everywhere, or not at all.
    pub fn new(basis: Basis<'a>, reason: Reason) -> Self {
        Self {
            basis,
            reason,
            obligations: Obligations::empty(),
            reach: Reach::Everywhere,
            beyond_own: false,
            member_at: None,
        }
    }

    /// Whether it permits.
    pub fn permits(&self) -> bool {
        self.reason.verdict() == Verdict::Permit
    }
}

/// All attempts for a request. One permit is enough; if there is none, the nearest deny gives the
/// reason.
#[derive(Clone, Debug)]
pub struct Outcomes<'a> {
    /// The attempts. The first one that permits gives the reason.
    pub attempts: Vec<Attempt<'a>>,
    /// The reason if there are no attempts.
    pub otherwise: Reason,
    /// Obligations that every permit has.
    pub always: Obligations,
}

impl<'a> Outcomes<'a> {
    /// Creates the outcomes of a store or a till that asks for anything but a call. No grant can
    /// permit that.
    pub fn none(ask: Ask<'_>) -> Self {
        let otherwise = match ask {
            Ask::Endpoint { .. } | Ask::Module { .. } => Reason::PermissionMissing,
            Ask::Scope { .. } | Ask::Entity { .. } | Ask::Rule { .. } => Reason::ScopeMissing,
        };
        Self { attempts: Vec::new(), otherwise, always: Obligations::empty() }
    }

    /// Returns the decision. The first permit gives the reason. An obligation applies only if every
    /// permit has it (see `Obligations::either`). Without a permit, the nearest deny gives the
    /// reason.
    pub fn decision(&self) -> Decision {
        match permit(&self.attempts) {
            Some((reason, obligations)) => {
                Decision { reason, would_deny: None, obligations: obligations | self.always }
            }
            None => nearest_deny(&self.attempts).unwrap_or(self.otherwise).into(),
        }
    }

    /// Returns the places where permits hold that have no more obligations than the decision. These
    /// are the places of the obligation `places` (AC-22).
    pub fn reach(&self) -> Reach {
        reach(&self.attempts)
    }
}

/// Returns the reason of the first permit, and the obligations of all permits together.
pub(super) fn permit(attempts: &[Attempt<'_>]) -> Option<(Reason, Obligations)> {
    let permits = attempts.iter().filter(|attempt| attempt.permits());
    permits
        .map(|attempt| (attempt.reason, attempt.obligations))
        .reduce(|(first, all), (_, one)| (first, all.either(one)))
}

/// Returns the places of the permits that have exactly the obligations of the decision.
pub(super) fn reach(attempts: &[Attempt<'_>]) -> Reach {
    let obligations_of_decision = permit(attempts).map(|(_, obligations)| obligations);
    let permits = attempts.iter().filter(|attempt| {
        attempt.permits() && Some(attempt.obligations) == obligations_of_decision
    });
    permits.fold(Reach::At(Vec::new()), |all, attempt| all.or(attempt.reach.clone()))
}

/// Returns the reason of the nearest deny, or the first one of equally near denies.
pub(super) fn nearest_deny(attempts: &[Attempt<'_>]) -> Option<Reason> {
    let denies = attempts.iter().filter(|attempt| !attempt.permits()).map(|attempt| attempt.reason);
    denies.reduce(|first, next| if nearness(next) > nearness(first) { next } else { first })
}

/// Ranks a deny by how little is missing for a permit. Higher is nearer.
pub fn nearness(reason: Reason) -> u8 {
    match reason {
        Reason::EndpointExcluded => 7,
        Reason::NeedsRead | Reason::NeedsWrite => 6,
        Reason::NotOwner => 5,
        Reason::StoreInactive => 4,
        Reason::OutOfScope => 3,
        Reason::ResourceNone => 2,
        Reason::NoAccessGroup => 0,
        _missing => 1,
    }
}
