//! What a user may do in administration. It depends on their type, and on the actions on the module
//! *Administration* that their permission sets grant at places. Used when a command is applied, and
//! to decide which objects a user sees. Permission sets are read in the same way as for access
//! decisions.

pub use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::bundles::{grants_of_set, set_grants};
use bailiwick_model::group_sets::EffectiveSet;
use bailiwick_model::ids::{ModuleId, SetId};
use bailiwick_model::object::{SetGrant, User, UserType};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::permission::{Action, ModuleGrant, Permission};
use bailiwick_model::place::{Place, cover};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::reach::Reach;
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::version::ClusterVersion;

/// Returns the first granted sub-module that manages people or shows data about them.
pub fn reserved(grants: &[ModuleGrant]) -> Option<&ModuleId> {
    reserved_grants(grants).next().map(|grant| &grant.module)
}

/// Returns the first sub-module of a set that a standard user cannot hold. An auditor holds View on
/// reserved sub-modules, which needs a custom set.
pub fn reserved_for_admins<'a>(
    state: &'a State,
    org: &'a OrgState,
    set: &SetId,
) -> Option<&'a ModuleId> {
    let is_audit_grant = |grant: &ModuleGrant| {
        admits_auditors(state, org, set) && grant.actions == Action::View.into()
    };

    let mut grants = reserved_grants(grants_of_set(state, org, set));
    grants.find(|grant| !is_audit_grant(grant)).map(|grant| &grant.module)
}

fn reserved_grants(grants: &[ModuleGrant]) -> impl Iterator<Item = &ModuleGrant> {
    let is_reserved = |module: &ModuleId| {
        AdminModule::ALL
            .iter()
            .any(|sub_module| sub_module.is_reserved() && sub_module.module() == module.as_str())
    };

    grants.iter().filter(move |grant| !grant.actions.is_empty() && is_reserved(&grant.module))
}

/// The platform can add reserved grants to a standard set that standard users already have. Those
/// must stay without effect.
///
/// Versions 1 to 3 have no auditors. A node serves such a state until the version is raised, and
/// must grant no more than the older nodes beside it.
fn admits_auditors(state: &State, org: &OrgState, set: &SetId) -> bool {
    state.cluster_version >= ClusterVersion::V4 && org.sets.contains_key(set)
}

/// Whether grants include a sub-module of *Administration*.
pub fn is_administrative(grants: &[ModuleGrant]) -> bool {
    let is_granted = |sub_module: &AdminModule| {
        grants.iter().any(|it| it.module.as_str() == sub_module.module())
    };
    AdminModule::ALL.iter().any(is_granted)
}

/// Whether a user administers anything, or can come to without a new assignment. Unlike
/// [`AdminRights::administers`], it includes suspended users and assignments that start later.
pub fn can_administer(state: &State, org: &OrgState, user: &User) -> bool {
    user.user_type != UserType::Standard
        || org
            .sets_of(user)
            .filter(|set| set.bounds.not_after.is_none_or(|end| state.clock < end))
            .any(|set| is_administrative(grants_of_set(state, org, &set.grant.set)))
}

/// The administrative rights of a user, computed from the state.
#[derive(Clone, Copy, Debug)]
pub struct AdminRights<'a> {
    pub state: &'a State,
    /// The user's organisation in `state`.
    pub org: &'a OrgState,
    pub user: &'a User,
}

impl<'a> AdminRights<'a> {
    /// Returns the rights of a user; `None` if the user doesn't exist or isn't active.
    pub fn for_user(state: &'a State, org: &str, user: &str) -> Option<Self> {
        let org = state.orgs.get(org)?;
        let user = org.users.get(user).filter(|user| user.active)?;
        Some(Self { state, org, user })
    }

    /// Returns whether two states give a user the same rights: the same type, the same own places,
    /// and the same permission sets with the same contents.
    pub fn equals(&self, other: &Self) -> bool {
        self.user.user_type == other.user.user_type
            && self.user.more().places == other.user.more().places
            && self.sets_with_contents() == other.sets_with_contents()
    }

    fn sets_with_contents(&self) -> Vec<(SetGrant, Vec<ModuleGrant>)> {
        let mut all = Vec::new();
        for set in self.sets() {
            let contents = grants_of_set(self.state, self.org, &set.grant.set).to_vec();
            all.push((SetGrant { bounds: set.bounds, ..set.grant.clone() }, contents));
        }
        all
    }

    /// Returns whether the user is an owner, who has every right in the org (UM-5).
    pub fn is_owner(&self) -> bool {
        self.user.user_type == UserType::Owner
    }

    /// Returns whether the user is an admin, who manages standard users and sees what lies within
    /// the admin's own places (UM-3).
    pub fn is_admin(&self) -> bool {
        self.user.user_type == UserType::Admin
    }

    /// Returns whether a place lies completely within the user's own places.
    pub fn reaches(&self, place: &Place) -> bool {
        self.is_owner() || cover(&self.user.more().places, self.org, place)
    }

    /// Whether the user reads everything that an owner reads. This authorizes no change.
    pub fn reads_all(&self) -> bool {
        // Few users hold the last sub-module, so it is tested first.
        let mut sub_modules = AdminModule::ALL.into_iter().rev();
        sub_modules.all(|sub_module| self.holds(sub_module, Action::View, &Place::Org))
    }

    /// The permission sets in force at the user's own places. A placed membership never grants
    /// administration (UM-26).
    fn sets(&self) -> impl Iterator<Item = EffectiveSet<'a>> + use<'a> {
        self.org.sets_in_force(self.user, self.state.clock).filter(|set| set.member_at.is_none())
    }

    /// Returns the places of each permission set in force that gives the user an action.
    fn grants(
        &self,
        sub_module: AdminModule,
        action: Action,
    ) -> impl Iterator<Item = &'a [Place]> + use<'a> {
        let rights = *self;
        let permission = permission(sub_module, action);
        let grants_it = move |grant: &&SetGrant| {
            permission.as_ref().is_some_and(|it| set_grants(rights.state, rights.org, grant, it))
        };

        self.sets()
            .filter(move |set| rights.is_eligible(sub_module, action, set))
            .map(|set| set.grant)
            .filter(grants_it)
            .map(|grant| grant.places.as_slice())
    }

    /// Whether a set gives the user an action at a place within their own (UM-2, UM-8).
    pub fn holds(&self, sub_module: AdminModule, action: Action, place: &Place) -> bool {
        self.is_owner()
            || (self.reaches(place)
                && self.grants(sub_module, action).any(|places| cover(places, self.org, place)))
    }

    /// Returns where the user sees objects of a sub-module, apart from the limits of their own
    /// places: where they hold View on it, and for an admin everywhere (UM-3).
    pub fn views(&self, sub_module: AdminModule) -> Reach {
        if self.is_admin() {
            return Reach::Everywhere;
        }

        let granted = self.grants(sub_module, Action::View);
        granted.map(Reach::of_places).fold(Reach::At(Vec::new()), Reach::or)
    }

    /// Returns whether the user holds an action on a sub-module at any place.
    pub fn holds_anywhere(&self, sub_module: AdminModule, action: Action) -> bool {
        if self.is_owner() {
            return true;
        }

        // A permission set has no effect outside the user's own places (UM-2).
        let own = PlaceSet::new(self.org, &self.user.more().places);
        self.grants(sub_module, action).flatten().any(|place| own.may_meet(place))
    }

    /// Of a reserved sub-module, a standard user holds only View, and only by a direct assignment.
    fn is_eligible(&self, sub_module: AdminModule, action: Action, set: &EffectiveSet<'_>) -> bool {
        if self.user.user_type != UserType::Standard || !sub_module.is_reserved() {
            return true;
        }

        action == Action::View
            && set.group.is_none()
            && admits_auditors(self.state, self.org, &set.grant.set)
    }

    /// Returns whether the user administers anything now. Users can't take this from themselves.
    pub fn administers(&self) -> bool {
        match self.user.user_type {
            UserType::Owner | UserType::Admin => true,
            UserType::Standard => AdminModule::ALL.iter().any(|sub_module| {
                Action::ALL.iter().any(|action| self.holds_anywhere(*sub_module, *action))
            }),
        }
    }

    /// Returns whether the user is a standard user who holds no action other than View.
    pub fn only_views(&self) -> bool {
        let changes = |sub_module: &AdminModule| {
            let mut actions = Action::ALL.into_iter().filter(|action| *action != Action::View);
            actions.any(|action| self.holds_anywhere(*sub_module, action))
        };

        self.user.user_type == UserType::Standard && !AdminModule::ALL.iter().any(changes)
    }

    /// Returns whether this user manages another one. An admin manages standard users whose places
    /// all lie within the admin's own (UM-3).
    pub fn manages(&self, other: &User) -> bool {
        if self.is_owner() {
            return true;
        }

        // A user without places would otherwise be managed by every admin.
        let places = &other.more().places;
        self.is_admin()
            && other.user_type == UserType::Standard
            && !places.is_empty()
            && places.iter().all(|place| self.reaches(place))
    }

    /// Returns whether this user may edit a sub-module at all places of a standard user.
    pub(super) fn edits_for(&self, sub_module: AdminModule, other: &User) -> bool {
        let places = &other.more().places;
        other.user_type == UserType::Standard
            && !places.is_empty()
            && places.iter().all(|place| self.holds(sub_module, Action::Edit, place))
    }

    /// The refusal of a change that is reserved for owners. `what` is the subject of its sentence.
    pub(super) fn owner_required(&self, what: &str) -> Rejection {
        let code =
            if self.is_admin() { RejectionCode::OwnerOnly } else { RejectionCode::Forbidden };
        Rejection::new(code, format!("{what} requires an owner: ask an owner to make the change"))
    }
}

fn permission(sub_module: AdminModule, action: Action) -> Option<Permission> {
    sub_module.module().parse().ok().map(|module| Permission { module, action })
}
