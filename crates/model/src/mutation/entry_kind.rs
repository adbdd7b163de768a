//! The kinds of audit log entry that reports treat specially. An entry stores only the name of its
//! command, so this is the one place that relates those names to their meaning.

use crate::outcome::AuditRow;

/// Declares [`EntryKind`] with the stored name of each variant.
macro_rules! entry_kinds {
    ($($variant:ident $name:literal,)+) => {
        /// What made an audit log entry.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum EntryKind {
            $($variant,)+
        }

        impl EntryKind {
            /// The name of the operation. It is stored, so it must never change.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }

            fn from_name(name: &str) -> Option<Self> {
                match name {
                    $($name => Some(Self::$variant),)+
                    _other => None,
                }
            }
        }
    };
}

entry_kinds! {
    Propose "propose",
    Approve "approve",
    Decline "decline",
    Withdraw "withdraw",
    Login "login",
    CatalogueApply "catalogue apply",
    FollowerCreate "follower create",
    ScheduleFail "schedule fail",
    ReviewCreate "review create",
    ReviewConfirm "review confirm",
    ReviewRevoke "review revoke",
    ReviewRecord "review record",
    ReviewClose "review close",
    ReviewDelete "review delete",
    ProvisionGroupCreate "provision group create",
    ProvisionGroupEdit "provision group edit",
    ProvisionGroupRemove "provision group remove",
}

impl AuditRow {
    /// `None` for an entry that is described by its changes alone.
    pub fn kind(&self) -> Option<EntryKind> {
        EntryKind::from_name(&self.command)
    }
}
