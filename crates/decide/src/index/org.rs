//! What decisions read of an org: whether it is active, its default, its groups as bit sets, its
//! endpoints.
//!
//! Groups and resources have numbers that are only valid in this index. A group keeps its number
//! (its slot) for as long as the index lives. Resources are numbered again whenever one is created
//! or removed.
//!
//! An endpoint that any narrowed cell lists (AG-6) has a number of its own, after those of the
//! resources, as if it were a resource. So a narrowed cell costs a check no extra time: the group's
//! row says separately what the cell grants on each of these endpoints and on the rest of the
//! resource.

use std::collections::{BTreeMap, BTreeSet};
use std::hint::select_unpredictable;
use std::num::NonZeroU32;
use std::sync::Arc;

use bailiwick_model::access::{Class, Levels, Narrow};
use bailiwick_model::ids::{ConceptCode, EndpointId, GroupId, ResourceId, StoreCode, ZoneCode};
use bailiwick_model::object::{Endpoint, Group, Store};
use bailiwick_model::path::{method_and_parts, takes_calls};
use bailiwick_model::place::Place;
use bailiwick_model::platform::Platform;
use bailiwick_model::request::Reason;
use bailiwick_model::state::{OrgState, State};
use imbl::OrdMap;

use super::ancestors::Tree;
use super::bucket::Site;
use super::calls::Numbering;
use super::locales::Locales;
use super::matcher::{Matcher, Source, Target};
use super::people::{self, People, Touched};
use super::persistent_vec::PersistentVec;
use super::routes::Route;
use super::symbols::SymbolTable;
use super::usage_bits::{Marked, UsageBits};

/// Cells in a word: two bits each.
const CELLS: u32 = 32;

/// Words that a row holds itself: enough for 63 resources.
const WORDS: usize = 4;

#[derive(Clone, Debug)]
pub struct OrgRecord {
    pub active: bool,
    /// Slot of the default group plus one; 0 is none.
    pub default: u32,
    /// The default only observes.
    pub default_observes: bool,
    /// Slot of the group that is on trial as the default.
    pub default_trial: Option<u32>,
    pub matcher: Matcher,
    pub endpoints: Numbering,
    /// Its groups, by slot.
    rows: PersistentVec<Row>,
    /// Slots of groups. Groups that are only referred to have one too.
    slots: OrdMap<GroupId, u32>,
    resources: OrdMap<ResourceId, u32>,
    /// Cells of endpoints that narrowed cells list. Only existing endpoints of existing resources
    /// have one.
    own_cells: OrdMap<EndpointId, u32>,
    /// The same by the cell that the endpoint would share otherwise.
    own_cells_by_shared: Arc<BTreeMap<u32, Vec<(EndpointId, u32)>>>,
    /// Whether any group has a narrowed cell.
    narrowed: bool,
    /// Whether a group has ever been seen to observe, in the org or at a store. It is never reset:
    /// it only says that checks must look.
    observing: bool,
    /// Routes to endpoints other than by their resource. The first is that of endpoints without
    /// any.
    routes: Arc<[Route]>,
    /// The numbers of scopes, permissions and entities.
    pub names: Arc<SymbolTable>,
    pub zones: Tree<ZoneCode>,
    pub concepts: Tree<ConceptCode>,
    pub locales: Locales,
    pub people: Arc<People>,
    /// The number of endpoints written so far.
    endpoints_written: u64,
    /// The seed of the index.
    seed: u64,
}

/// Some cells of a group, with the levels that were used lately: first by stores that have the
/// group explicitly, then by stores that inherit it.
#[derive(Clone, Debug, Default)]
struct Word {
    held: u64,
    used: [UsageBits; 2],
}

/// A cell of a group, as a check finds it.
#[derive(Clone, Copy, Debug)]
pub struct Held<'a> {
    /// What it grants.
    pub levels: Levels,
    used: &'a [UsageBits; 2],
    shift: u32,
}

impl<'a> Held<'a> {
    /// Returns the usage marks of these levels, for a group that is inherited or explicit.
    #[inline(always)]
    pub fn marked(self, levels: Levels, inherited: bool) -> Marked<'a> {
        let [own, default] = self.used;
        Marked {
            marks: select_unpredictable(inherited, default, own),
            bits: u64::from(levels.bits()) << self.shift,
        }
    }
}

/// A group as a bit set: a first pair of bits that says whether the group exists, then two bits for
/// each resource and class.
#[derive(Clone, Debug, Default)]
struct Row {
    words: [Word; WORDS],
    /// Further words, if the org has many resources.
    more: Option<Arc<[Word]>>,
    /// Cells that a narrowing excludes, sorted, with the levels that they would grant.
    left_out: Option<Arc<[(u32, Levels)]>>,
}

impl OrgRecord {
    /// Creates a record without data, except for the symbols of the platform's catalogue.
    pub fn empty(names: Arc<SymbolTable>, seed: u64) -> Self {
        Self {
            active: false,
            default: 0,
            default_observes: false,
            default_trial: None,
            matcher: Matcher::new([]),
            endpoints: Numbering::default(),
            rows: PersistentVec::new([]),
            slots: OrdMap::new(),
            resources: OrdMap::new(),
            own_cells: OrdMap::new(),
            own_cells_by_shared: Arc::default(),
            narrowed: false,
            observing: false,
            routes: Arc::new([Route::none()]),
            names,
            zones: Tree::empty(),
            concepts: Tree::empty(),
            locales: Locales::empty(),
            people: Arc::new(People::nobody(seed)),
            endpoints_written: 0,
            seed,
        }
    }

    /// Returns the number of endpoints, users and applications written so far.
    pub fn written(&self) -> u64 {
        self.endpoints_written + self.people.written
    }

    /// Returns a route by number.
    pub fn route(&self, number: u32) -> Option<&Route> {
        self.routes.get(number as usize)
    }

    /// Returns what a group says about a call: `PermitGroup`, or the reason for a deny. That is
    /// `NoAccessGroup` if the group doesn't exist.
    #[inline]
    pub fn group_reason(&self, slot: u32, target: Target) -> Reason {
        // Any cell tells whether the group exists.
        let Some(held) = self.held(slot, target.cell.unwrap_or(NonZeroU32::MIN)) else {
            return Reason::NoAccessGroup;
        };
        let Some(cell) = target.cell else { return Reason::ResourceNone };
        if held.levels.intersects(target.needed) {
            return Reason::PermitGroup;
        }

        match self.left_out(slot, cell) {
            Some(left_out) if left_out.intersects(target.needed) => Reason::EndpointExcluded,
            None if held.levels.is_empty() => Reason::ResourceNone,
            Some(_) | None if target.needed == Levels::R => Reason::NeedsRead,
            Some(_) | None => Reason::NeedsWrite,
        }
    }

    /// Returns a group's cell with its usage marks; `None` if the group doesn't exist.
    #[inline(always)]
    pub fn held(&self, slot: u32, cell: NonZeroU32) -> Option<Held<'_>> {
        let row = self.rows.get(slot as usize)?;
        let [first, ..] = &row.words;
        if first.held & 1 != 0 { Some(row.held(cell.get())) } else { None }
    }

    /// Clears the usage marks of cells and of people.
    pub fn forget_use(&self) {
        self.people.forget_use();
        let words = self
            .rows
            .iter()
            .flat_map(|row| row.words.iter().chain(row.more.iter().flat_map(|more| more.iter())));
        words.flat_map(|word| &word.used).for_each(UsageBits::clear);
    }

    /// Whether any group has a narrowed cell.
    #[inline(always)]
    pub fn is_narrowed(&self) -> bool {
        self.narrowed
    }

    /// Returns whether a denied call needs a closer look, because cells are narrowed or groups
    /// observe. Other orgs need only this one test.
    #[inline(always)]
    pub fn is_unusual(&self) -> bool {
        self.narrowed | self.observing
    }

    /// Notes that some group observes.
    pub fn note_observing(&mut self) {
        self.observing = true;
    }

    /// Returns the levels that a group would grant on a cell that a narrowing excludes.
    fn left_out(&self, slot: u32, cell: NonZeroU32) -> Option<Levels> {
        let left_out = self.rows.get(slot as usize)?.left_out.as_ref()?;
        let at = left_out.binary_search_by_key(&cell.get(), |(cell, _)| *cell).ok()?;
        left_out.get(at).map(|(_, levels)| *levels)
    }

    /// Returns the slot of a group. A new group gets the next slot.
    pub fn slot(&mut self, group: &GroupId) -> u32 {
        if let Some(slot) = self.known_slot(group) {
            return slot;
        }
        let slot = u32::try_from(self.rows.len()).unwrap_or(u32::MAX);
        self.rows.push(Row::default());
        self.slots.insert(group.clone(), slot);
        slot
    }

    /// The slot of a group that has one.
    pub fn known_slot(&self, group: &GroupId) -> Option<u32> {
        self.slots.get(group).copied()
    }

    /// Reads everything of an org except stores and tills. `shared` are the platform's symbols.
    /// Returns the same stores as `refresh_people`.
    pub fn refresh_all(
        &mut self,
        state: &State,
        org: &OrgState,
        shared: &Arc<SymbolTable>,
    ) -> Vec<StoreCode> {
        self.refresh_trees(org);
        self.refresh_names(&state.platform, org, shared);
        self.refresh(&state.platform, org);
        Arc::make_mut(&mut self.people).forget();
        self.refresh_people(state, org, &[Touched::Names])
    }

    /// Reads resources, groups and endpoints.
    pub fn refresh(&mut self, platform: &Platform, state: &OrgState) {
        self.resources = state.resources.keys().cloned().zip(0u32..).collect();
        self.number_own_cells(state);
        let named: Vec<GroupId> = self.slots.keys().chain(state.groups.keys()).cloned().collect();
        for group in &named {
            self.refresh_group(state, group);
        }
        self.refresh_endpoints(platform, state);
    }

    /// Reads zones and concepts again.
    pub fn refresh_trees(&mut self, state: &OrgState) {
        let zone = |code: &ZoneCode| state.zones.get(code).map(|zone| zone.parent.clone());
        self.zones.refresh(state.zones.keys(), zone, |code| {
            state.is_place_open(&Place::Zone(code.clone()))
        });
        let concept =
            |code: &ConceptCode| state.concepts.get(code).map(|concept| concept.parent.clone());
        self.concepts.refresh(state.concepts.keys(), concept, |code| {
            state.is_place_open(&Place::Concept(code.clone()))
        });
    }

    /// Reads scopes, entities and permissions again. Endpoints and people must be read afterwards.
    pub fn refresh_names(
        &mut self,
        platform: &Platform,
        org: &OrgState,
        shared: &Arc<SymbolTable>,
    ) {
        let plain =
            org.scopes.is_empty() && org.entities.is_empty() && org.custom_modules().is_empty();
        self.names = if plain {
            shared.clone()
        } else {
            Arc::new(SymbolTable::new(platform, Some(org), &self.names))
        };
    }

    /// Returns where a store lies; `None` if the index doesn't know yet that it lies there, or
    /// whether it is open.
    pub fn known_site(&self, store: &Store, open: bool) -> Option<Site> {
        let zone = match &store.zone {
            Some(code) => Some(self.zones.number(code.as_str())?),
            None => None,
        };
        let concept = match &store.concept {
            Some(code) => Some(self.concepts.number(code.as_str())?),
            None => None,
        };
        let named = &self.people.stores;
        let name = named.number(store.code.as_str());
        let site = Site { zone, concept, name, locale: None };

        // A store that assignments name has a second copy of its site, which must be current too.
        let is_current =
            name.is_none_or(|name| named.site(name) == site && named.is_open(name) == open);
        let locale = match Locales::key(store) {
            Some(key) => Some(self.locales.number(&key)?),
            None => None,
        };
        is_current.then_some(Site { locale, ..site })
    }

    /// Returns where a store lies, and notes that in the index, with whether the store is open.
    pub fn put_site(&mut self, store: &Store, open: bool) -> Site {
        let name = self.people.stores.number(store.code.as_str());
        let site = people::site(store, &mut self.zones, &mut self.concepts, name);
        if let Some(name) = name {
            Arc::make_mut(&mut self.people).stores.put_site(name, site, open);
        }
        Site { locale: Locales::key(store).map(|key| self.locales.intern(key)), ..site }
    }

    /// Removes the location of a store.
    pub fn forget_site(&mut self, store: &StoreCode) {
        if let Some(name) = self.people.stores.number(store.as_str()) {
            Arc::make_mut(&mut self.people).stores.put_site(name, Site::default(), false);
        }
    }

    /// Reads users and applications again. Returns the stores that assignments name for the first
    /// time: the entries of these stores must be updated.
    #[must_use]
    pub fn refresh_people(
        &mut self,
        state: &State,
        org: &OrgState,
        touched: &[Touched],
    ) -> Vec<StoreCode> {
        // Slots are assigned first, because that needs a mutable borrow of the whole record.
        for group in org.group_applications.keys() {
            self.slot(group);
        }
        let slots = &self.slots;
        let slot = |group: &GroupId| slots.get(group).copied().unwrap_or(u32::MAX);
        let trees = (&mut self.zones, &mut self.concepts);
        Arc::make_mut(&mut self.people).refresh(state, org, touched, &self.names, trees, slot)
    }

    /// Reads the endpoints again: the org's own, and the platform's without those that the org
    /// replaces.
    pub fn refresh_endpoints(&mut self, platform: &Platform, state: &OrgState) {
        let mut routes = vec![Route::none()];
        let mut add_route = |route: Option<Route>| match route {
            None => 0,
            Some(route) => {
                routes.push(route);
                u32::try_from(routes.len() - 1).unwrap_or(0)
            }
        };
        let mut ids = Vec::new();
        let mut add_id = |id: &EndpointId| {
            ids.push(id.clone());
            u32::try_from(ids.len() - 1).unwrap_or(u32::MAX)
        };
        let mut sources = Vec::new();

        // An endpoint that takes calls from one without card data leaves that data out too (APP-9).
        let without_card_data = platform.without_card_data();
        for endpoint in state.endpoints.values().filter(|endpoint| endpoint.matchable) {
            let own = method_and_parts(endpoint.id.as_str());
            let omits_card_data = without_card_data.iter().any(|other| takes_calls(&own, other));
            let route = Route::of_own(endpoint, &self.names, omits_card_data);

            // An endpoint that is open to everybody needs no cell.
            let is_open = route.as_ref().is_some_and(|route| route.open);
            let cell = if is_open { None } else { self.cell_of(endpoint) };
            let target = Target {
                endpoint: add_id(&endpoint.id),
                cell,
                needed: endpoint.needed(),
                route: add_route(route),
            };
            let template = template_of(&endpoint.id);
            sources.push(Source { method: &endpoint.method, template, target });
        }

        // The platform's endpoints have no resource, so no access group permits them.
        for endpoint in
            platform.endpoints.iter().filter(|endpoint| !state.endpoints.contains_key(&endpoint.id))
        {
            let route = add_route(Some(Route::of_platform(endpoint, &self.names)));
            let target = Target {
                endpoint: add_id(&endpoint.id),
                cell: None,
                needed: Levels::empty(),
                route,
            };
            let method = endpoint.id.as_str().split_once(' ').map_or("", |(method, _)| method);
            sources.push(Source { method, template: template_of(&endpoint.id), target });
        }

        self.endpoints_written += sources.len() as u64;
        self.matcher = Matcher::new(sources);
        self.endpoints = Numbering::new(&state.org.org, ids, self.seed);
        self.routes = routes.into();
    }

    /// Reads a group again.
    pub fn refresh_group(&mut self, state: &OrgState, group: &GroupId) {
        let row = state.groups.get(group).map_or_else(Row::default, |group| self.row(group));
        let slot = self.slot(group);
        if let Some(old) = self.rows.get_mut(slot as usize) {
            *old = row;
        }
    }

    /// Gives each endpoint that a narrowed cell lists a cell of its own.
    fn number_own_cells(&mut self, state: &OrgState) {
        let cells = || state.groups.values().flat_map(|group| group.grants.iter());
        self.narrowed = cells().any(|cell| cell.narrow.is_some());

        let named: BTreeSet<&EndpointId> =
            cells().filter_map(|cell| cell.narrow.as_ref()).flat_map(Narrow::endpoints).collect();
        let first = self.shared_cells();
        let known = named
            .into_iter()
            .filter_map(|id| Some((id, self.shared_cell(state.endpoints.get(id)?)?)));

        let mut by_shared: BTreeMap<u32, Vec<(EndpointId, u32)>> = BTreeMap::new();
        for ((id, shared), own) in known.zip(first..) {
            by_shared.entry(shared).or_default().push((id.clone(), own));
        }
        self.own_cells = by_shared.values().flatten().cloned().collect();
        self.own_cells_by_shared = Arc::new(by_shared);
    }

    /// Returns how many cells the endpoints of resources share. The cells of single endpoints
    /// follow them.
    fn shared_cells(&self) -> u32 {
        cell(u32::try_from(self.resources.len()).unwrap_or(0), Class::Data)
    }

    fn shared_cell(&self, endpoint: &Endpoint) -> Option<u32> {
        Some(cell(*self.resources.get(endpoint.resource.as_ref()?)?, endpoint.class))
    }

    fn cell_of(&self, endpoint: &Endpoint) -> Option<NonZeroU32> {
        let shared = self.shared_cell(endpoint)?;
        NonZeroU32::new(self.own_cells.get(&endpoint.id).copied().unwrap_or(shared))
    }

    /// Converts a group's grants to a bit set.
    fn row(&self, group: &Group) -> Row {
        let cells = self.shared_cells() + u32::try_from(self.own_cells.len()).unwrap_or(0);
        let mut words = vec![0u64; (cells.div_ceil(CELLS) as usize).max(WORDS)];
        if group.wildcard {
            words.fill(u64::MAX);
        }
        // The lowest bit says that the group exists.
        set_levels(&mut words, 0, Levels::R);

        let mut left_out = Vec::new();
        for grant in group.grants.iter() {
            // A grant on a resource that the catalogue doesn't have has no effect (AG-10).
            let Some(resource) = self.resources.get(&grant.resource) else { continue };
            let mut add = |cell: u32, admitted: bool| {
                if admitted {
                    set_levels(&mut words, cell, grant.levels);
                } else {
                    left_out.push((cell, grant.levels));
                }
            };

            // The shared cell stands for the endpoints that no narrowing lists.
            let shared = cell(*resource, grant.class);
            add(shared, !matches!(grant.narrow, Some(Narrow::Only(_))));
            for (id, own) in self.own_cells_by_shared.get(&shared).into_iter().flatten() {
                add(*own, grant.admits(id));
            }
        }
        Row::new(words, left_out)
    }
}

impl Row {
    /// `words` must have at least `WORDS` items.
    fn new(words: Vec<u64>, mut left_out: Vec<(u32, Levels)>) -> Self {
        left_out.sort_unstable_by_key(|(cell, _)| *cell);
        let left_out = (!left_out.is_empty()).then(|| left_out.into());

        let mut words: Vec<Word> =
            words.into_iter().map(|held| Word { held, ..Word::default() }).collect();
        let more = words.split_off(WORDS);
        let more = (!more.is_empty()).then(|| more.into());

        let mut row = Self { more, left_out, ..Self::default() };
        row.words.iter_mut().zip(words).for_each(|(to, from)| *to = from);
        row
    }

    #[inline(always)]
    fn held(&self, cell: u32) -> Held<'_> {
        let at = (cell / CELLS) as usize;
        let word = match self.words.get(at) {
            Some(word) => Some(word),
            None => self.more.as_ref().and_then(|more| more.get(at - WORDS)),
        };
        let [first, ..] = &self.words;
        let (bits, used) = word.map_or((0, &first.used), |word| (word.held, &word.used));
        let shift = 2 * (cell % CELLS);
        Held { levels: Levels::from_bits_truncate((bits >> shift & 3) as u8), used, shift }
    }
}

fn set_levels(words: &mut [u64], cell: u32, levels: Levels) {
    if let Some(word) = words.get_mut((cell / CELLS) as usize) {
        *word |= u64::from(levels.bits()) << (2 * (cell % CELLS));
    }
}

fn template_of(id: &EndpointId) -> &str {
    id.as_str().split_once(' ').map_or("", |(_, template)| template)
}

/// Returns the number of a resource's cell. Number 0 isn't a cell: its bits say whether the group
/// exists.
fn cell(resource: u32, class: Class) -> u32 {
    let class = match class {
        Class::Data => 0,
        Class::Config => 1,
    };
    1 + 2 * resource + class
}
