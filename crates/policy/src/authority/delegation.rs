//! Checks that nobody grants access that they don't hold (UM-4). This applies to permission sets, memberships, access
//! controls and their scopes, roles and their privileges, access groups, keys and endpoints, whether the change is made by a
//! command, an undo, a policy file or a proposal.
//!
//! What somebody gains is computed from the bundles **after** the change, and compared with what the giver held **before**
//! it, including places and time limits. So a plan that fills a bundle and assigns it gets the same answer as two separate
//! plans.
//!
//! Some kinds of access are never held by a user in the same form. To grant them, the giver needs instead:
//! - for an access group of a store: *Access groups* Edit at the store; for the access group of an application, the cells
//!   of a group, or the endpoints that these open: the same in the whole org;
//! - for a role with privileges of applications: those privileges, which only owners have.
//!
//! The platform's default scopes, which come with a user's first control (AC-4), are not checked: the platform grants them,
//! not the giver.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::authority::rights::{AdminModule, AdminRights};
use crate::decide::evaluate::{Cell, MatchedEndpoint, OwnReach, Templates};
use crate::model::bundles::{grants_of_set, rights_of_role, set_grants};
use crate::model::ids::*;
use crate::model::object::*;
use crate::model::outcome::{Change, Rejection, RejectionCode};
use crate::model::permission::{Action, Permission};
use crate::model::place::{Bounds, Place};
use crate::model::place_set::PlaceSet;
use crate::model::platform::ScopeLevel;
use crate::model::scopes::{self, tighter};
use crate::model::state::{OrgState, State};

/// Rejects a plan by a user other than an owner, if somebody gains access by it that the user doesn't hold. `after` is the
/// state after the plan.
pub(crate) fn check(
    giver: &AdminRights<'_>,
    after: &State,
    changes: &[Change],
) -> Result<(), Rejection> {
    let Some(org) = after.orgs.get(&giver.org.org.org) else { return Ok(()) };
    let exceeds = Delegation::new(giver, after, org, changes).excess_grants(changes);
    if exceeds.is_empty() {
        return Ok(());
    }
    let message = "this gives what you don't hold yourself, or where or for as long as you don't hold it: ask somebody who does";
    Err(Rejection::new(RejectionCode::DelegationExceedsOwn, message).with_examples(exceeds))
}

/// Returns what a user holds that `giver` could not grant now. Used by the lint.
pub(crate) fn exceeds_now(giver: &AdminRights<'_>, user: &User) -> Vec<String> {
    Delegation::new(giver, giver.state, giver.org, &[]).of_user(None, user)
}

/// Something that a bundle grants.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Right {
    Scope(ScopeId),
    Permission(Permission),
    Privilege(PrivilegeId),
}

/// The rights of one holder, each with places and time limits. They are limited to the holder's own places.
struct Holder<'a> {
    org: &'a OrgState,
    places: Vec<Place>,
    /// A control gives a thousand scopes at thousands of places, so lists of places aren't copied.
    rights: BTreeMap<Right, Vec<(&'a [Place], Bounds)>>,
}

/// How much of what exceeds the giver's rights is looked for with each holder. The rejection names a few, and counts these.
const EXCESS_MAX: usize = 100;

/// The places of what holds everywhere.
const EVERYWHERE: &[Place] = &[Place::Org];

/// Compares what somebody would get with what a holder has. A bundle gives many rights at the same places, so each list of places
/// is judged once.
struct Comparison<'a, 'h> {
    holder: &'h Holder<'a>,
    /// Where the holder acts.
    reach: PlaceSet<'h>,
    /// The org after the change, and where the other acts in it.
    org: &'h OrgState,
    own: &'h [Place],
    now: Tick,
    /// For lists of places that the holder has, and a list that is given: the indexes of those that exceed it.
    judged: RefCell<BTreeMap<Lists, Rc<[usize]>>>,
}

/// Lists of places by their addresses.
type Lists = (Vec<*const [Place]>, *const [Place]);

impl<'a, 'h> Comparison<'a, 'h> {
    fn new(holder: &'h Holder<'a>, org: &'h OrgState, own: &'h [Place], now: Tick) -> Self {
        Self {
            holder,
            reach: PlaceSet::new(holder.org, &holder.places),
            org,
            own,
            now,
            judged: RefCell::default(),
        }
    }

    /// Returns the indexes of the places at which the holder doesn't have a right everywhere and whenever the other would get it.
    fn exceeding(&self, right: &Right, places: &'h [Place], bounds: Bounds) -> Rc<[usize]> {
        let lasts = |held: &Bounds| {
            let begins = held
                .not_before
                .is_none_or(|from| from <= bounds.not_before.unwrap_or(self.now).max(self.now));
            begins
                && held
                    .not_after
                    .is_none_or(|until| bounds.not_after.is_some_and(|given| given <= until))
        };
        let held = self.holder.rights.get(right).map_or(&[][..], Vec::as_slice);
        let lasting: Vec<&[Place]> =
            held.iter().filter(|(_, bounds)| lasts(bounds)).map(|(places, _)| *places).collect();
        let key = (
            lasting.iter().map(|list| std::ptr::from_ref(*list)).collect(),
            std::ptr::from_ref(places),
        );
        if let Some(known) = self.judged.borrow().get(&key) {
            return known.clone();
        }
        let exceeding = self.judge(&lasting, places);
        self.judged.borrow_mut().insert(key, exceeding.clone());
        exceeding
    }

    /// Wherever the other can use what is given at a place, the holder must hold it and act, by that place or by the other's own.
    fn judge(&self, held: &[&[Place]], places: &[Place]) -> Rc<[usize]> {
        let held = PlaceSet::new(self.holder.org, held.iter().copied().flatten());
        // The other's own places that don't suffice by themselves, if the holder acts or not, and has it or not, at the place given.
        let lacking = |acts: bool, has: bool| {
            let suffices =
                |own: &&Place| (acts || self.reach.covers(own)) && (has || held.covers(own));
            PlaceSet::new(self.org, self.own.iter().filter(|own| !suffices(own)))
        };
        let cases: [OnceCell<PlaceSet<'_>>; 4] = Default::default();
        let exceeds = |place: &Place| {
            let (acts, has) = (self.reach.covers(place), held.covers(place));
            let case = cases.get(usize::from(acts) * 2 + usize::from(has));
            case.is_some_and(|case| case.get_or_init(|| lacking(acts, has)).may_come_to_meet(place))
        };
        places.iter().enumerate().filter(|(_, place)| exceeds(place)).map(|(at, _)| at).collect()
    }
}

struct Delegation<'a> {
    giver: &'a AdminRights<'a>,
    /// What the giver holds, and where the giver acts, once that is asked for.
    held: OnceCell<Holder<'a>>,
    reach: OnceCell<PlaceSet<'a>>,
    state: &'a State,
    org: &'a OrgState,
    /// The objects that the plan changes. Any other bundle grants the same as before.
    changed: BTreeSet<ObjectId>,
}

impl<'a> Delegation<'a> {
    fn new(
        giver: &'a AdminRights<'a>,
        state: &'a State,
        org: &'a OrgState,
        changes: &[Change],
    ) -> Self {
        Self {
            giver,
            held: OnceCell::new(),
            reach: OnceCell::new(),
            state,
            org,
            changed: changes.iter().filter_map(Change::id).collect(),
        }
    }

    fn held(&self) -> &Holder<'a> {
        self.held.get_or_init(|| Holder::of_user(self.giver.state, self.giver.org, self.giver.user))
    }

    /// Like [`AdminRights::reaches`], for many places.
    fn reaches(&self, place: &Place) -> bool {
        self.giver.is_owner()
            || self
                .reach
                .get_or_init(|| PlaceSet::new(self.giver.org, &self.giver.user.more().places))
                .covers(place)
    }

    /// Returns descriptions of what the changes grant beyond what the giver holds, sorted.
    fn excess_grants(&self, changes: &[Change]) -> BTreeSet<String> {
        let before = self.giver.org;
        let (mut users, mut groups, mut applications) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        let mut all = BTreeSet::new();
        for change in changes {
            match &change.after {
                Some(Object::User(user)) => _ = users.insert(&user.id),
                Some(Object::Set(set)) => users.extend(self.org.set_users.get(&set.id).into_iter().flatten()),
                Some(Object::Role(role)) => {
                    users.extend(self.org.role_users.get(&role.id).into_iter().flatten());
                    applications.extend(self.org.role_applications.get(&role.id).into_iter().flatten());
                }
                Some(Object::UserGroup(group)) => _ = groups.insert(&group.id),
                Some(Object::Control(control)) => groups.extend(self.org.control_groups.get(&control.id).into_iter().flatten()),
                Some(Object::Application(application)) => _ = applications.insert(&application.id),
                Some(Object::Credential(credential)) => all.extend(self.of_credential(change.before.as_ref(), credential)),
                Some(Object::Store(store)) => {
                    let old = before.stores.get(&store.code);
                    let stays = old.map_or(store.group.is_none(), |old| (&old.group, old.observe) == (&store.group, store.observe));
                    all.extend((!stays).then(|| self.of_access_group(store.group.as_ref(), &Place::Store(store.code.clone()))).flatten());
                }
                Some(Object::Org(org)) => {
                    let stays = (&before.org.default_group, before.org.default_observe) == (&org.default_group, org.default_observe);
                    all.extend((!stays).then(|| self.of_access_group(org.default_group.as_ref(), &Place::Org)).flatten());
                }
                Some(Object::Group(group)) if before.groups.get(&group.id).is_some_and(|old| old.grants != group.grants) => {
                    all.extend(self.of_access_group(Some(&group.id), &Place::Org));
                }
                // These objects grant nothing, or are checked later: a proposal is checked with its maker's rights when it
                // is approved.
                Some(
                    Object::Group(_)
                    | Object::Zone(_)
                    | Object::Concept(_)
                    | Object::Till(_)
                    | Object::Resource(_)
                    | Object::Retired(_)
                    | Object::Scope(_)
                    | Object::Entity(_)
                    | Object::Override(_)
                    | Object::Settings(_)
                    | Object::Cluster(_)
                    | Object::Platform(_)
                    | Object::Clock(_)
                    | Object::Proposal(_)
                    // All at once, below.
                    | Object::Endpoint(_),
                )
                | None => {}
            }
        }
        all.extend(self.of_endpoints(changes));
        for user in users.into_iter().filter_map(|id| self.org.users.get(id)) {
            all.extend(self.of_user(before.users.get(&user.id).map(|old| &**old), user));
        }
        for group in groups.into_iter().filter_map(|id| self.org.user_groups.get(id)) {
            let had = || {
                before
                    .user_groups
                    .get(&group.id)
                    .map(|old| Holder::of_group(self.giver.state, before, old))
            };
            all.extend(self.excess(had, &Holder::of_group(self.state, self.org, group)));
        }
        for application in applications.into_iter().filter_map(|id| self.org.applications.get(id)) {
            // A suspended application had nothing.
            let old = before
                .applications
                .get(&application.id)
                .filter(|old| old.active || !application.active);
            all.extend(self.of_application(old.map(|old| &**old), application));
        }
        all
    }

    /// Returns what a holder has after the change that neither the giver holds nor the holder had before; of very much, only a part.
    fn excess<'h>(
        &self,
        had: impl FnOnce() -> Option<Holder<'h>>,
        has: &Holder<'h>,
    ) -> Vec<String> {
        let now = self.state.clock;
        let of_giver = Comparison::new(self.held(), self.org, &has.places, now);
        let given = has.rights.iter().flat_map(|(right, held)| {
            held.iter().map(move |(places, bounds)| (right, *places, *bounds))
        });
        let to_come = given.filter(|(.., bounds)| bounds.not_after.is_none_or(|until| now < until));
        let beyond = to_come.map(|(right, places, bounds)| {
            (right, places, bounds, of_giver.exceeding(right, places, bounds))
        });
        let mut beyond = beyond.filter(|(.., exceeding)| !exceeding.is_empty()).peekable();
        let had = beyond.peek().is_some().then(had).flatten();
        let before = had.as_ref().map(|had| Comparison::new(had, self.org, &has.places, now));
        let excess = beyond.flat_map(|(right, places, bounds, exceeding)| {
            let new = before.as_ref().map(|before| before.exceeding(right, places, bounds));
            let is_new = |at: &usize| new.as_ref().is_none_or(|new| new.binary_search(at).is_ok());
            exceeding
                .iter()
                .copied()
                .filter(is_new)
                .filter_map(|at| Some((right, places.get(at)?)))
                .collect::<Vec<_>>()
        });
        let met = |place: &Place| {
            let one = PlaceSet::new(self.org, [place]);
            let own = has.places.iter().filter(|own| one.may_come_to_meet(own));
            own.map(|own| if one.covers(own) { own } else { place }.clone())
                .take(EXCESS_MAX)
                .collect::<Vec<_>>()
        };
        excess
            .flat_map(|(right, place)| met(place).into_iter().map(|place| right.at(&place)))
            .take(EXCESS_MAX)
            .collect()
    }

    fn of_user(&self, old: Option<&User>, user: &User) -> Vec<String> {
        let blank = UserMore::default();
        let (had, has) = (old.map_or(&blank, |old| old.more()), user.more());
        // Leaves out unchanged assignments of unchanged bundles. When many users change at once, these are nearly all.
        let stays = |id: ObjectId| had.places == has.places && !self.changed.contains(&id);
        let org = &user.org;
        let new = UserMore {
            sets: has
                .sets
                .iter()
                .filter(|grant| {
                    !(had.sets.contains(grant)
                        && stays(ObjectId::Set(org.clone(), grant.set.clone())))
                })
                .cloned()
                .collect(),
            roles: has
                .roles
                .iter()
                .filter(|grant| {
                    !(had.roles.contains(grant)
                        && stays(ObjectId::Role(org.clone(), grant.role.clone())))
                })
                .cloned()
                .collect(),
            // What a group gains is checked once, with the group.
            groups: has
                .groups
                .iter()
                .filter(|membership| !(had.groups.contains(membership) && had.places == has.places))
                .cloned()
                .collect(),
            ..has.clone()
        };
        let had_rights = || old.map(|old| Holder::of_user(self.giver.state, self.giver.org, old));
        let outside = |grant: &SetGrant| {
            let had = |place: &Place| {
                had.sets.iter().any(|had| had.set == grant.set && had.places.contains(place))
            };
            let outside = grant.places.iter().filter(|place| !self.reaches(place) && !had(place));
            outside.map(|place| format!("{} at {place}", grant.set)).collect::<Vec<_>>()
        };
        let mut all: Vec<String> = new.sets.iter().flat_map(outside).collect();
        all.extend(self.of_sleeping_sets(had, user));
        all.extend(
            self.excess(had_rights, &Holder::of_user(self.state, self.org, &user.with_more(new))),
        );
        let place_is_new = |place: &&Place| !self.reaches(place) && !had.places.contains(place);
        all.extend(has.places.iter().filter(place_is_new).map(Place::to_string));
        if user.user_type != UserType::Standard
            && old.is_none_or(|old| old.user_type != user.user_type)
        {
            all.push(user.user_type.to_string());
        }
        all
    }

    /// Returns what sets that are new to a user would give at places where the user doesn't act. It counts as if they did: they
    /// will as soon as somebody moves a store, or a zone, which takes other rights.
    fn of_sleeping_sets(&self, had: &UserMore, user: &User) -> Vec<String> {
        let has = user.more();
        let own = PlaceSet::new(self.org, &has.places);
        let sleeps = |grant: &SetGrant| {
            let is_changed =
                self.changed.contains(&ObjectId::Set(user.org.clone(), grant.set.clone()));
            let is_new = |place: &Place| {
                is_changed
                    || !had.sets.iter().any(|had| {
                        had.set == grant.set
                            && had.places.contains(place)
                            && tighter(had.bounds, grant.bounds) == grant.bounds
                    })
            };
            let places: Vec<Place> = grant
                .places
                .iter()
                .filter(|place| !own.may_meet(place) && is_new(place))
                .cloned()
                .collect();
            (!places.is_empty()).then(|| SetGrant { places, ..grant.clone() })
        };
        let sets: Vec<SetGrant> = has.sets.iter().filter_map(sleeps).collect();
        if sets.is_empty() {
            return Vec::new();
        }
        let places = sets.iter().flat_map(|grant| grant.places.iter().cloned()).collect();
        let there = user.with_more(UserMore { places, sets, ..UserMore::default() });
        self.excess(|| None, &Holder::of_user(self.state, self.org, &there))
    }

    fn of_application(&self, old: Option<&Application>, application: &Application) -> Vec<String> {
        let had = || old.map(|old| Holder::of_application(self.giver.state, self.giver.org, old));
        let mut all = self.excess(had, &Holder::of_application(self.state, self.org, application));
        if application.group.is_some()
            && old.and_then(|old| old.group.as_ref()) != application.group.as_ref()
        {
            all.extend(self.of_access_group(application.group.as_ref(), &Place::Org));
        }
        all
    }

    /// Returns what a new credential gives beyond what the giver holds. Its maker can use it, and so gets all access of its
    /// holder.
    fn of_credential(&self, old: Option<&Object>, credential: &Credential) -> Vec<String> {
        let lasts = |old: &Credential| {
            !old.revoked && tighter(old.bounds, credential.bounds) == credential.bounds
        };
        if credential.revoked || matches!(old, Some(Object::Credential(old)) if lasts(old)) {
            return Vec::new();
        }
        match &credential.kind {
            CredentialKind::Application { application, .. } => self
                .org
                .applications
                .get(application)
                .map_or_else(Vec::new, |application| self.of_application(None, application)),
            CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. }
                if *user == self.giver.user.id =>
            {
                Vec::new()
            }
            CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => {
                self.org.users.get(user).map_or_else(Vec::new, |user| self.of_user(None, user))
            }
            CredentialKind::Operator | CredentialKind::EnforcementPoint { .. } => {
                vec![credential.id.to_string()]
            }
        }
    }

    /// Returns the endpoints that changes open to people, if the giver had no access to the same calls, or by access groups, if the
    /// giver may not edit these. An endpoint that comes takes calls from others, and one that goes leaves its calls to others.
    fn of_endpoints(&self, changes: &[Change]) -> Vec<String> {
        let about = changes
            .iter()
            .filter_map(Change::id)
            .filter_map(|id| if let ObjectId::Endpoint(_, id) = id { Some(id) } else { None });
        let ids: BTreeSet<EndpointId> = about.collect();
        if ids.is_empty() {
            return Vec::new();
        }
        let (before, after) = (
            Templates::of(&self.giver.state.platform, self.giver.org),
            Templates::of(&self.state.platform, self.org),
        );
        let groups = self.uneditable_groups();
        let opened = |had: Option<MatchedEndpoint<'_>>, has: MatchedEndpoint<'_>| {
            if self.opens(had, has) {
                Some("")
            } else {
                self.opens_by_cells(&groups, had, has)
                    .then_some(" through access groups that you may not edit")
            }
        };
        let how = |id: &EndpointId| match (before.get(id), after.get(id)) {
            (had @ Some(_), Some(has)) => opened(had, has),
            // A new endpoint that is open to nobody needn't be compared with those that had its calls.
            (None, Some(has)) => opened(None, has)
                .and_then(|_| before.behind(id).into_iter().find_map(|had| opened(had, has))),
            (had @ Some(_), None) => {
                after.behind(id).into_iter().flatten().find_map(|has| opened(had, has))
            }
            (None, None) => None,
        };
        ids.iter().filter_map(|id| Some(format!("endpoint {id}{}", how(id)?))).collect()
    }

    /// Returns whether people gain access to calls that matched one endpoint and now match another, or the same one changed, and
    /// the giver had no access to these calls.
    fn opens(&self, had: Option<MatchedEndpoint<'_>>, has: MatchedEndpoint<'_>) -> bool {
        let blank = Routes::default();
        // Endpoints of the platform are open to its privileges, which only owners may give.
        if matches!(has, MatchedEndpoint::Platform(_)) {
            return matches!(had, Some(MatchedEndpoint::Own(old)) if old.routes.as_deref().is_none_or(|routes| !routes.open));
        }
        let Some(new) = has.routes() else { return false };
        let old = had.and_then(|had| had.routes()).unwrap_or(&blank);
        let (platform, org) = (&self.state.platform, self.org);
        let is_own =
            |scope: &ScopeId| scopes::find(platform, org, scope).is_some_and(|info| info.own);
        // A scope for reading makes nothing: a POST that it permits is a search.
        let reads = |scope: &ScopeId| {
            scopes::find(platform, org, scope)
                .is_some_and(|info| info.level == Some(ScopeLevel::ReadOwn))
        };
        let reach = |of: MatchedEndpoint<'_>, scope: &ScopeId| match of.own_reach() {
            OwnReach::New if reads(scope) => OwnReach::List,
            reach => reach,
        };
        let admits = |routes: &Routes, held: &dyn Fn(&ScopeId) -> bool| {
            if routes.all_scopes {
                !routes.scopes.is_empty() && routes.scopes.iter().all(held)
            } else {
                routes.scopes.iter().any(held)
            }
        };
        // Each smallest set of scopes that permits a call, and whether it did before.
        let mut least = new.scopes.chunks(if new.all_scopes { new.scopes.len().max(1) } else { 1 });
        let gains = new.open
            || new.permissions.iter().any(|permission| !old.permissions.contains(permission))
            || least.any(|scopes| !admits(old, &|scope| scopes.contains(scope)))
            || new.scopes.iter().any(|scope| {
                is_own(scope)
                    && reach(has, scope) > had.map_or(OwnReach::Instance, |had| reach(had, scope))
            });
        let held = Comparison::new(self.held(), self.org, EVERYWHERE, self.state.clock);
        let holds = |right: Right| held.exceeding(&right, EVERYWHERE, Bounds::ALWAYS).is_empty();
        // Whoever may only call it about their own instances has no access to the others (AC-16).
        let is_unlimited = |scope: &ScopeId| {
            !is_own(scope) || had.is_some_and(|had| reach(had, scope) == OwnReach::New)
        };
        let reaches = |scope: &ScopeId| {
            holds(Right::Scope(scope.clone())) && is_unlimited(scope)
                || scopes::wider(platform, org, scope)
                    .into_iter()
                    .any(|wider| holds(Right::Scope(wider)))
        };
        let has_access = || {
            admits(old, &reaches)
                || old
                    .permissions
                    .iter()
                    .any(|permission| holds(Right::Permission(permission.clone())))
        };
        gains && !old.open && !has_access()
    }

    /// Returns the access groups that a store or an application has, or a store gets back when break-glass ends; none if the giver may
    /// edit access groups. Admin is left out: whoever gave it to a store gave everything that is to come.
    fn uneditable_groups(&self) -> Vec<&'a Group> {
        let org = self.giver.org;
        if self.giver.holds(AdminModule::AccessGroups, Action::Edit, &Place::Org) {
            return Vec::new();
        }
        let awaited: BTreeSet<&GroupId> = org.groups_awaited().map(|(group, _)| group).collect();
        let is_had = |id: &GroupId| {
            let is_of_stores =
                org.stores_explicit(id) + org.stores_inherited(id) > 0 || awaited.contains(id);
            is_of_stores || org.group_applications.contains_key(id)
        };
        org.groups
            .values()
            .map(|group| &**group)
            .filter(|group| !group.wildcard && is_had(&group.id))
            .collect()
    }

    /// Returns whether one of these access groups permits calls that it didn't permit before. They matched another endpoint then, or
    /// none, or the same one with another resource, class or level.
    fn opens_by_cells(
        &self,
        groups: &[&Group],
        had: Option<MatchedEndpoint<'_>>,
        has: MatchedEndpoint<'_>,
    ) -> bool {
        let permits = |group: &Group, called: MatchedEndpoint<'_>, org: &OrgState| {
            called
                .mapped(org)
                .map(|mapped| Cell::of(group, mapped))
                .is_some_and(|cell| cell.admitted && cell.held.intersects(cell.needed))
        };
        let was_open = had.and_then(|had| had.routes()).is_some_and(|routes| routes.open);
        !was_open
            && groups.iter().any(|group| {
                permits(group, has, self.org)
                    && had.is_none_or(|had| !permits(group, had, self.giver.org))
            })
    }

    fn of_access_group(&self, group: Option<&GroupId>, place: &Place) -> Option<String> {
        let name = group.map_or("none", GroupId::as_str);
        (!self.giver.holds(AdminModule::AccessGroups, Action::Edit, place))
            .then(|| format!("access-group:{name} at {place}"))
    }
}

impl<'a> Holder<'a> {
    fn new(org: &'a OrgState, places: Vec<Place>) -> Self {
        Self { org, places, rights: BTreeMap::new() }
    }

    fn add(&mut self, right: Right, places: &'a [Place], bounds: Bounds) {
        self.rights.entry(right).or_default().push((places, bounds));
    }

    /// Returns what a user holds by sets, groups and roles, now or later.
    fn of_user(state: &'a State, org: &'a OrgState, user: &'a User) -> Self {
        let more = user.more();
        let mut held = Self::new(org, more.places.clone());
        for grant in &more.sets {
            for granted in grants_of_set(state, org, &grant.set) {
                let permissions = granted
                    .actions
                    .each()
                    .map(|action| Permission { module: granted.module.clone(), action });
                for permission in
                    permissions.filter(|permission| set_grants(state, org, grant, permission))
                {
                    held.add(Right::Permission(permission), &grant.places, grant.bounds);
                }
            }
        }
        for membership in &more.groups {
            if let Some(group) = org.user_groups.get(&membership.group) {
                held.add_controls(state, group, membership.bounds);
            }
        }
        for grant in &more.roles {
            held.add_role(state, grant);
        }
        held
    }

    /// What every member of a user group has by it.
    fn of_group(state: &'a State, org: &'a OrgState, group: &'a UserGroup) -> Self {
        let mut held = Self::new(org, vec![Place::Org]);
        held.add_controls(state, group, Bounds::ALWAYS);
        held
    }

    fn of_application(state: &'a State, org: &'a OrgState, application: &'a Application) -> Self {
        let mut held = Self::new(org, vec![Place::Org]);
        for scope in scopes::closure(&state.platform, org, application.scopes.iter()).into_keys() {
            held.add(Right::Scope(scope), EVERYWHERE, Bounds::ALWAYS);
        }
        for grant in application.roles.iter() {
            held.add_role(state, grant);
        }
        held
    }

    fn add_controls(&mut self, state: &'a State, group: &'a UserGroup, within: Bounds) {
        for grant in group.controls.iter() {
            let places = if grant.places.is_empty() { EVERYWHERE } else { &grant.places };
            let scopes =
                scopes::of_control(&state.platform, self.org, &grant.control).unwrap_or_default();
            for scope in scopes::closure(&state.platform, self.org, scopes).into_keys() {
                self.add(Right::Scope(scope), places, tighter(grant.bounds, within));
            }
        }
    }

    /// A role has no places: it holds wherever its holder acts.
    fn add_role(&mut self, state: &State, grant: &RoleGrant) {
        for privilege in rights_of_role(state, self.org, &grant.role) {
            self.add(Right::Privilege(privilege.clone()), EVERYWHERE, grant.bounds);
        }
    }
}

impl Right {
    fn at(&self, place: &Place) -> String {
        match self {
            Self::Scope(scope) => format!("{scope} at {place}"),
            Self::Permission(permission) => format!("{permission} at {place}"),
            Self::Privilege(privilege) => format!("privilege {privilege}"),
        }
    }
}
