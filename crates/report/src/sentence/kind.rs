//! The kinds of objects that commands refer to by text.

use bailiwick_model::ids::{ObjectId, OrgCode};

#[derive(Clone, Copy)]
pub(super) enum Kind {
    Org,
    Zone,
    Concept,
    Store,
    Till,
    Endpoint,
    User,
    AccessGroup,
    Control,
    UserGroup,
    Set,
    Role,
    Application,
}

impl Kind {
    pub(super) fn noun(self) -> &'static str {
        match self {
            Self::Org => "organisation",
            Self::Zone => "zone",
            Self::Concept => "concept",
            Self::Store => "store",
            Self::Till => "till",
            Self::Endpoint => "endpoint",
            Self::User => "user",
            Self::AccessGroup => "access group",
            Self::Control => "access control",
            Self::UserGroup => "user group",
            Self::Set => "permission set",
            Self::Role => "role",
            Self::Application => "application",
        }
    }

    /// The ID that a text stands for. Tills and endpoints are always called by their text.
    pub(super) fn id(self, org: &OrgCode, text: &str) -> Option<ObjectId> {
        let org = org.clone();
        Some(match self {
            Self::Org => ObjectId::Org(org),
            Self::Zone => ObjectId::Zone(org, text.parse().ok()?),
            Self::Concept => ObjectId::Concept(org, text.parse().ok()?),
            Self::Store => ObjectId::Store(org, text.parse().ok()?),
            Self::User => ObjectId::User(org, text.parse().ok()?),
            Self::AccessGroup => ObjectId::Group(org, text.parse().ok()?),
            Self::Control => ObjectId::Control(org, text.parse().ok()?),
            Self::UserGroup => ObjectId::UserGroup(org, text.parse().ok()?),
            Self::Set => ObjectId::Set(org, text.parse().ok()?),
            Self::Role => ObjectId::Role(org, text.parse().ok()?),
            Self::Application => ObjectId::Application(org, text.parse().ok()?),
            Self::Till | Self::Endpoint => return None,
        })
    }
}
