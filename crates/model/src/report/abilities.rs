//! What a viewer may see or change anywhere in their organisation.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::admin_module::AdminModule;
use crate::place::Place;

/// Declares [`Ability`] with the name of each variant on the wire.
macro_rules! abilities {
    ($($variant:ident $name:literal,)+) => {
        /// A kind of change.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        #[non_exhaustive]
        pub enum Ability {
            $($variant,)+
        }

        impl Ability {
            pub const ALL: &'static [Self] = &[$(Self::$variant,)+];

            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }
    };
}

abilities! {
    OperatePlatform "operate_platform",
    EditOrg "edit_org",
    CreateCredential "create_credential",
    CreatePlace "create_place",
    EditPlace "edit_place",
    DeletePlace "delete_place",
    CreateStore "create_store",
    EditStore "edit_store",
    DeleteStore "delete_store",
    Allocate "allocate",
    CreateAccessGroup "create_access_group",
    EditAccessGroup "edit_access_group",
    DeleteAccessGroup "delete_access_group",
    CreateResource "create_resource",
    EditResource "edit_resource",
    DeleteResource "delete_resource",
    CreateScope "create_scope",
    DeleteScope "delete_scope",
    CreateControl "create_control",
    EditControl "edit_control",
    DeleteControl "delete_control",
    CreateUserGroup "create_user_group",
    EditUserGroup "edit_user_group",
    DeleteUserGroup "delete_user_group",
    AssignControls "assign_controls",
    AssignMembers "assign_members",
    AssignGroupSets "assign_group_sets",
    CreateUser "create_user",
    EditUser "edit_user",
    ManageUser "manage_user",
    EditSet "edit_set",
    CreateRole "create_role",
    EditRole "edit_role",
    DeleteRole "delete_role",
    CreateApplication "create_application",
    EditApplication "edit_application",
    DeleteApplication "delete_application",
}

/// What a viewer may change and assign. The default has no restrictions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Abilities {
    /// The names of the abilities that the viewer has nowhere. A name that a node doesn't know is
    /// absent, so a newer client offers that change. The sub-modules of *Administration* in which
    /// the viewer sees nothing are listed too, by their IDs.
    pub refused: BTreeSet<String>,
    /// What the viewer may assign to others; `None` if that is everything.
    pub assignable: Option<Assignable>,
}

/// The IDs of what a user other than an owner may assign (UM-4), and where.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Assignable {
    /// The user's own places.
    pub places: Vec<Place>,
    pub sets: BTreeSet<String>,
    pub controls: BTreeSet<String>,
    pub roles: BTreeSet<String>,
    pub user_groups: BTreeSet<String>,
}

impl Abilities {
    /// Whether the viewer may make this kind of change to at least one object.
    pub fn has(&self, ability: Ability) -> bool {
        !self.refused.contains(ability.as_str())
    }

    /// Whether the viewer may see a sub-module's objects at any place.
    pub fn views(&self, module: AdminModule) -> bool {
        !self.refused.contains(module.module())
    }
}
