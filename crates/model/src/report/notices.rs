//! Things that await somebody's action, with the people to notify.

use serde::{Deserialize, Serialize};

use crate::ids::{OrgCode, UserId};

/// One matter, for one person.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Notice {
    /// Identifies the matter within its organisation, for as long as it lasts.
    pub id: String,
    pub kind: NoticeKind,
    /// `None` for the credentials of the platform.
    pub org: Option<OrgCode>,
    /// `None` if nobody who should know has an email address.
    pub recipient: Option<Recipient>,
    /// One line that states the matter.
    pub summary: String,
    /// Further lines.
    pub details: Vec<String>,
}

/// What a notice is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum NoticeKind {
    Proposal,
    ReviewOpen,
    ReviewDue,
    ReviewOverdue,
    AccessExpiring,
    KeyExpiring,
    ScheduleFailed,
    UserSuspended,
    /// A kind that a later version added.
    #[serde(other)]
    Other,
}

/// An active user with an email address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Recipient {
    pub user: UserId,
    pub name: String,
    pub email: String,
}

impl Recipient {
    pub fn new(user: UserId, name: String, email: String) -> Self {
        Self { user, name, email }
    }
}

impl Notice {
    pub fn new(id: String, kind: NoticeKind, summary: String, details: Vec<String>) -> Self {
        Self { id, kind, org: None, recipient: None, summary, details }
    }

    /// Identifies the notice among all others.
    pub fn key(&self) -> String {
        let org = self.org.as_ref().map_or("", OrgCode::as_str);
        let user = self.recipient.as_ref().map_or("", |recipient| recipient.user.as_str());
        format!("{org} {user} {}", self.id)
    }
}
