//! The users and applications of an org, and which of their records a change makes stale.

use std::collections::BTreeSet;
use std::hash::Hash;
use std::sync::Arc;

use bailiwick_model::condition::Date;
use bailiwick_model::ids::*;
use bailiwick_model::object::{Audience, CredentialKind, Delta, Grants, Object, Store};
use bailiwick_model::place::Place;
use bailiwick_model::scopes;
use bailiwick_model::state::{OrgState, State};
use foldhash::quality::FixedState;
use imbl::GenericHashMap;
use imbl::shared_ptr::DefaultSharedPtr;

use super::ancestors::Tree;
use super::bucket::Site;
use super::persistent_vec::PersistentVec;
use super::place_id::PlaceId;
use super::principal::{self, GroupKeys, PrincipalRecord};
use super::rules::RuleRecords;
use super::symbols::{self, SymbolTable};

pub type Table<K, V> = GenericHashMap<K, V, FixedState, DefaultSharedPtr>;

pub fn table<K: Hash + Eq + Clone, V: Clone>(seed: u64) -> Table<K, V> {
    Table::with_hasher(FixedState::with_seed(seed))
}

/// Stores that assignments, rules or hours name, by number, with their locations. A number stays the
/// same for as long as the index lives.
#[derive(Clone, Debug)]
pub struct NamedStores {
    numbers: Table<StoreCode, u32>,
    /// Where each store lies, and whether it is open.
    sites: PersistentVec<(Site, bool)>,
}

impl NamedStores {
    /// The number of a store that has one.
    pub fn number(&self, code: &str) -> Option<u32> {
        self.numbers.get(code).copied()
    }

    /// Returns where the store with a number lies.
    pub fn site(&self, number: u32) -> Site {
        self.sites.get(number as usize).map(|(site, _)| *site).unwrap_or_default()
    }

    /// Whether the store with a number is open.
    pub fn is_open(&self, number: u32) -> bool {
        self.sites.get(number as usize).is_some_and(|(_, open)| *open)
    }

    /// Changes where a store lies, and whether it is open.
    pub fn put_site(&mut self, number: u32, site: Site, open: bool) {
        if let Some(old) = self.sites.get_mut(number as usize) {
            *old = (site, open);
        }
    }
}

/// Returns where a store lies. `name` is the store's own number.
pub fn site(
    store: &Store,
    zones: &mut Tree<ZoneCode>,
    concepts: &mut Tree<ConceptCode>,
    name: Option<u32>,
) -> Site {
    let zone = store.zone.as_ref().map(|code| zones.intern(code));
    let concept = store.concept.as_ref().map(|code| concepts.intern(code));
    Site { zone, concept, name, locale: None }
}

/// Assigns numbers to places and user groups.
pub struct Interner<'a> {
    org: &'a OrgState,
    zones: &'a mut Tree<ZoneCode>,
    concepts: &'a mut Tree<ConceptCode>,
    stores: &'a mut NamedStores,
    membership_keys: &'a mut Table<UserGroupId, u32>,
    /// Stores that got a number for the first time.
    new: Vec<StoreCode>,
}

impl Interner<'_> {
    /// Returns the numbers of places.
    pub fn place_ids(&mut self, places: &[Place]) -> Vec<PlaceId> {
        places.iter().map(|place| self.place_id(place)).collect()
    }

    /// Returns the number of a place.
    pub fn place_id(&mut self, place: &Place) -> PlaceId {
        match place {
            Place::Org => PlaceId::ORG,
            Place::Zone(code) => PlaceId::zone(self.zones.intern(code)),
            Place::Concept(code) => PlaceId::concept(self.concepts.intern(code)),
            Place::Store(code) => PlaceId::store(
                self.stores.number(code.as_str()).unwrap_or_else(|| self.name_store(code)),
            ),
        }
    }

    /// Returns the key that the members of a user group hold.
    pub fn membership_key(&mut self, group: &UserGroupId) -> u32 {
        if let Some(key) = self.membership_keys.get(group) {
            return *key;
        }

        let key = symbols::membership_key(self.membership_keys.len());
        self.membership_keys.insert(group.clone(), key);
        key
    }

    fn name_store(&mut self, code: &StoreCode) -> u32 {
        let number = u32::try_from(self.stores.sites.len()).unwrap_or(u32::MAX);
        let site = self.org.stores.get(code).map(|store| {
            (site(store, self.zones, self.concepts, Some(number)), self.org.is_open(store))
        });
        self.stores.sites.push(site.unwrap_or_default());
        self.stores.numbers.insert(code.clone(), number);
        self.new.push(code.clone());
        number
    }
}

/// The users and applications of an org.
#[derive(Clone, Debug)]
pub struct People {
    users: Table<UserId, Arc<PrincipalRecord>>,
    applications: Table<ApplicationId, Arc<PrincipalRecord>>,
    /// Stores that assignments, rules or hours name.
    pub stores: NamedStores,
    pub rules: RuleRecords,
    /// A key stays the same for as long as the index lives.
    membership_keys: Table<UserGroupId, u32>,
    seed: u64,
    /// The number of records written so far.
    pub written: u64,
}

impl People {
    /// Creates an empty table. The seed only has to be unknown to those who choose ids.
    pub fn nobody(seed: u64) -> Self {
        let stores = NamedStores { numbers: table(seed), sites: PersistentVec::new([]) };
        Self {
            users: table(seed),
            applications: table(seed),
            stores,
            rules: RuleRecords::new(seed),
            membership_keys: table(seed),
            seed,
            written: 0,
        }
    }

    /// Removes all users, applications, rules and hours. Stores keep their numbers, since their
    /// entries contain them.
    pub fn forget(&mut self) {
        self.users = table(self.seed);
        self.applications = table(self.seed);
        self.rules = RuleRecords::new(self.seed);
    }

    pub fn user(&self, id: &str) -> Option<&PrincipalRecord> {
        self.users.get(id).map(|person| &**person)
    }

    /// Clears the usage marks of everybody.
    pub fn forget_use(&self) {
        self.users
            .values()
            .chain(self.applications.values())
            .for_each(|person| person.forget_use());
    }

    pub fn application(&self, id: &str) -> Option<&PrincipalRecord> {
        self.applications.get(id).map(|person| &**person)
    }
}

/// A change that affects the records of users and applications.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Touched {
    /// Scopes, entities or the platform's catalogue changed. Affects everybody.
    Names,
    /// Zones or concepts.
    Trees,
    User(UserId),
    /// A user group, so its members.
    Group(UserGroupId),
    /// An access control, so the members of its groups.
    Control(ControlId),
    /// A permission set, so its users and the members of its groups.
    Set(SetId),
    /// A role, so its users and applications.
    Role(RoleId),
    Application(ApplicationId),
    /// A rule. Its holders get other decisions, although their records stay the same.
    Rule(RuleId),
    /// The hours of a place on a date, or its weekly ones. Only the tests of rules read them.
    Hours(Place, Option<Date>),
}

impl Touched {
    /// Returns what a change affects, by the object before it and the object after it. A new name
    /// or description affects nobody.
    pub fn by(change: &Delta) -> impl Iterator<Item = (OrgCode, Self)> + '_ {
        let affects_holders = !change.is_relabelling();
        let sides = change.before.iter().chain(&change.after);
        sides.filter(move |_| affects_holders).filter_map(Self::by_object)
    }

    fn by_object(object: &Object) -> Option<(OrgCode, Self)> {
        let what = match object {
            Object::Zone(_) | Object::Concept(_) => Self::Trees,
            Object::User(o) => Self::User(o.id.clone()),
            Object::Scope(_) | Object::Entity(_) => Self::Names,
            Object::Control(o) => Self::Control(o.id.clone()),
            Object::UserGroup(o) => Self::Group(o.id.clone()),
            Object::Attachment(o) => match o.grants() {
                Grants::GroupSets(group, _) => Self::Group(group.clone()),
                Grants::PlacedMemberships(user, _) => Self::User(user.clone()),
                Grants::Modules(_) => Self::Names,
                // The places that are in force are stored in the user too.
                Grants::TemporaryPlaces(..) => return None,
                Grants::Identity(_) => match &o.target {
                    ObjectId::User(_, user) => Self::User(user.clone()),
                    _application => return None,
                },
                // These are read from the state, before the index is asked.
                Grants::Actions(_) | Grants::Tokens(_) => return None,
                Grants::Nothing => return None,
            },
            Object::Rule(o) => Self::Rule(o.id.clone()),
            Object::Hours(o) => Self::Hours(o.place.clone(), o.opening.date()),
            Object::Set(o) => Self::Set(o.id.clone()),
            Object::Role(o) => Self::Role(o.id.clone()),
            Object::Application(o) => Self::Application(o.id.clone()),
            Object::Credential(o) => match &o.kind {
                CredentialKind::Application { application, .. } => {
                    Self::Application(application.clone())
                }
                CredentialKind::Operator
                | CredentialKind::User { .. }
                | CredentialKind::EnforcementPoint { .. }
                | CredentialKind::Invitation { .. } => return None,
            },
            // The platform and the clock affect orgs that these objects don't name.
            Object::Platform(_)
            | Object::Clock(_)
            | Object::Cluster(_)
            | Object::Org(_)
            | Object::Store(_)
            | Object::Till(_)
            | Object::Resource(_)
            | Object::Endpoint(_)
            | Object::Group(_)
            | Object::Override(_)
            | Object::Proposal(_)
            | Object::Settings(_)
            | Object::Tombstone(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_) => return None,
        };
        Some((object.org()?.clone(), what))
    }

    /// Returns what is affected because time limits begin or end between two moments. The moments
    /// may be in any order.
    pub fn by_clock(state: &State, from: Tick, to: Tick) -> Vec<(OrgCode, Self)> {
        let first = from.min(to);
        let last = from.max(to);
        let after = (Tick(first.0.saturating_add(1)), ObjectId::Cluster);
        let flips = state.moments.range(after..).take_while(|(moment, _)| *moment <= last);
        flips.filter_map(|(_, id)| Self::by_object(&state.get(id)?)).collect()
    }

    /// Returns the holders whose records become stale when `new` replaces the symbol table `old`.
    pub(super) fn by_names(
        [old, new]: [&SymbolTable; 2],
        state: &State,
        org: &OrgState,
    ) -> Vec<Self> {
        let keys_differ = |held: &dyn Fn(&SymbolTable) -> Vec<u32>| {
            principal::keys(&held(old), old) != principal::keys(&held(new), new)
        };

        // Other sub-modules or default scopes may affect anybody.
        let has_other_defaults =
            |audience| keys_differ(&|names| names.defaults_of(audience).to_vec());
        if !old.has_modules_of(new)
            || [Audience::Employee, Audience::Customer].into_iter().any(has_other_defaults)
        {
            return vec![Self::Names];
        }

        // All other scopes are held through an access control or by an application.
        let controls = org.control_groups.keys().filter(|id| {
            let held = scopes::of_control(&state.platform, org, id).unwrap_or_default();
            keys_differ(&|names| names.closure(held))
        });
        let applications = org
            .applications
            .values()
            .filter(|application| keys_differ(&|names| names.closure(application.scopes.iter())));
        controls
            .cloned()
            .map(Self::Control)
            .chain(applications.map(|application| Self::Application(application.id.clone())))
            .collect()
    }

    /// Adds the users whose records are stale.
    pub fn users(&self, org: &OrgState, all: &mut BTreeSet<UserId>) {
        let of_group =
            |group: &UserGroupId, all: &mut BTreeSet<UserId>| all.extend(org.members_of(group));
        match self {
            Self::Names => all.extend(org.users.keys().cloned()),
            Self::User(id) => {
                all.insert(id.clone());
            }
            Self::Group(group) => of_group(group, all),
            Self::Control(control) => org
                .control_groups
                .get(control)
                .into_iter()
                .flatten()
                .for_each(|group| of_group(group, all)),
            Self::Set(set) => all.extend(org.set_holders(set)),
            Self::Role(role) => all.extend(org.role_users.get(role).into_iter().flatten().cloned()),
            Self::Trees | Self::Application(_) | Self::Rule(_) | Self::Hours(..) => {}
        }
    }

    /// Adds the affected applications.
    pub fn applications(&self, org: &OrgState, all: &mut BTreeSet<ApplicationId>) {
        match self {
            Self::Names => all.extend(org.applications.keys().cloned()),
            Self::Role(role) => {
                all.extend(org.role_applications.get(role).into_iter().flatten().cloned())
            }
            Self::Application(id) => {
                all.insert(id.clone());
            }
            Self::Trees
            | Self::User(_)
            | Self::Group(_)
            | Self::Control(_)
            | Self::Set(_)
            | Self::Rule(_)
            | Self::Hours(..) => {}
        }
    }

    /// Adds the affected rules.
    fn rules(&self, org: &OrgState, all: &mut BTreeSet<RuleId>) {
        if let Self::Rule(id) = self {
            all.insert(id.clone());
        } else if *self == Self::Names {
            all.extend(org.rules.iter().map(|rule| rule.id.clone()));
        }
    }

    /// Adds the affected entries of opening hours.
    fn hours(&self, org: &OrgState, all: &mut BTreeSet<(Place, Option<Date>)>) {
        if let Self::Hours(place, date) = self {
            all.insert((place.clone(), *date));
        } else if *self == Self::Names {
            all.extend(org.hours.keys().cloned());
        }
    }
}

/// Keys that take as much memory as an ordinary record.
const KEYS_OF_RECORD: u64 = 80;

impl People {
    /// Reads the affected users, applications, rules and hours again. Returns the stores that these
    /// name for the first time.
    pub fn refresh(
        &mut self,
        state: &State,
        org: &OrgState,
        touched: &[Touched],
        names: &SymbolTable,
        (zones, concepts): (&mut Tree<ZoneCode>, &mut Tree<ConceptCode>),
        mut slot: impl FnMut(&GroupId) -> u32,
    ) -> Vec<StoreCode> {
        let mut users = BTreeSet::new();
        let mut applications = BTreeSet::new();
        let mut rules = BTreeSet::new();
        let mut hours = BTreeSet::new();
        for what in touched {
            what.users(org, &mut users);
            what.applications(org, &mut applications);
            what.rules(org, &mut rules);
            what.hours(org, &mut hours);
        }
        self.written += (applications.len() + rules.len() + hours.len()) as u64;

        let mut interner = Interner {
            org,
            zones,
            concepts,
            stores: &mut self.stores,
            membership_keys: &mut self.membership_keys,
            new: Vec::new(),
        };
        self.written += self.rules.refresh(org, &rules, state.clock, &mut interner);
        hours.iter().for_each(|key| self.rules.refresh_hours(org, key, &mut interner));

        let mut groups = GroupKeys::new();
        for id in users {
            self.written += 1;
            let Some(user) = org.users.get(&id) else {
                self.users.remove(&id);
                continue;
            };
            let person = principal::of_user(state, org, user, names, &mut interner, &mut groups);
            self.written += person.capacity() as u64 / KEYS_OF_RECORD;
            self.users.insert(id, Arc::new(person));
        }

        for id in applications {
            let Some(application) = org.applications.get(&id) else {
                self.applications.remove(&id);
                continue;
            };
            let group = application.group.as_ref().map_or(0, |group| slot(group).saturating_add(1));
            let person =
                principal::of_application(state, org, application, names, &mut interner, group);
            self.applications.insert(id, Arc::new(person));
        }
        interner.new
    }
}
