//! The reason for a decision, including those that the released [`Reason`] cannot express.

use bailiwick_model::request::{Reason, Verdict};

/// Why a request is permitted or denied. Replies, feeds and logs report this reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DecisionReason {
    /// The subject, the place or a grant has decided.
    Access(Reason),
    /// The resource does not have the action, or no row matches.
    ActionUnknown,
    /// The subject holds a rule or a row's scope, but a test of that rule or row fails.
    ConditionFailed,
}

impl DecisionReason {
    /// The reasons that [`Reason`] lacks.
    pub const OF_ACTIONS: [Self; 2] = [Self::ActionUnknown, Self::ConditionFailed];

    pub fn all() -> impl Iterator<Item = Self> {
        Reason::ALL.iter().copied().map(Self::Access).chain(Self::OF_ACTIONS)
    }

    /// Returns `None` for an unknown code, which a newer node may send.
    pub fn from_code(code: &str) -> Option<Self> {
        Self::all().find(|reason| reason.as_str() == code)
    }

    /// The identifier of the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Access(reason) => reason.as_str(),
            Self::ActionUnknown => "action_unknown",
            Self::ConditionFailed => "condition_failed",
        }
    }

    pub fn verdict(self) -> Verdict {
        self.to_released().verdict()
    }

    /// The value for formats and series that have only the released reasons.
    pub fn to_released(self) -> Reason {
        match self {
            Self::Access(reason) => reason,
            Self::ActionUnknown | Self::ConditionFailed => Reason::ScopeMissing,
        }
    }
}

impl From<Reason> for DecisionReason {
    fn from(reason: Reason) -> Self {
        Self::Access(reason)
    }
}
