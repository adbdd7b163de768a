//! The sub-modules of *Administration*, on which administrative rights are granted.

/// A sub-module of *Administration*.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum AdminModule {
    Users,
    PermissionSets,
    UserGroups,
    AccessControls,
    ScopesAndEntities,
    Roles,
    Applications,
    AccessGroups,
    /// Stores and their tills.
    Stores,
    /// Zones and concepts.
    Places,
    /// Resources and endpoints.
    Catalogue,
    Audit,
}

impl AdminModule {
    pub const ALL: [Self; 12] = [
        Self::Users,
        Self::PermissionSets,
        Self::UserGroups,
        Self::AccessControls,
        Self::ScopesAndEntities,
        Self::Roles,
        Self::Applications,
        Self::AccessGroups,
        Self::Stores,
        Self::Places,
        Self::Catalogue,
        Self::Audit,
    ];

    /// Returns the sub-module's id, like `Administration/Access groups`.
    pub fn module(self) -> &'static str {
        match self {
            Self::Users => "Administration/Users",
            Self::PermissionSets => "Administration/Permission sets",
            Self::UserGroups => "Administration/User groups",
            Self::AccessControls => "Administration/Access controls",
            Self::ScopesAndEntities => "Administration/Scopes and entities",
            Self::Roles => "Administration/Roles",
            Self::Applications => "Administration/Applications",
            Self::AccessGroups => "Administration/Access groups",
            Self::Stores => "Administration/Stores",
            Self::Places => "Administration/Places",
            Self::Catalogue => "Administration/Catalogue",
            Self::Audit => "Administration/Audit",
        }
    }

    /// Returns whether the sub-module manages people or shows data about them. A standard user can
    /// hold only View on it, which an owner must assign.
    pub fn is_reserved(self) -> bool {
        match self {
            Self::Users | Self::PermissionSets | Self::Roles | Self::Audit => true,
            Self::UserGroups
            | Self::AccessControls
            | Self::ScopesAndEntities
            | Self::Applications
            | Self::AccessGroups
            | Self::Stores
            | Self::Places
            | Self::Catalogue => false,
        }
    }
}
