//! Lists of the objects that a viewer sees. A query returns a window of a list: a limited number of
//! rows before or after a key, filtered.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, Visibility, visible};
use bailiwick_model::access::Class;
use bailiwick_model::ids::*;
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::name::{fold, has_words, search_form};
use bailiwick_model::object::*;
pub use bailiwick_model::report::list::{
    Anchor, GroupFilter, GroupTrial, Item, List, ListQuery, Window,
};
use bailiwick_model::state::{OrgState, State};
use imbl::OrdSet;

use crate::built_ins::UnusedBuiltIns;
use item::*;
pub use selection::try_list;
use walk::*;

mod item;
mod people;
mod selection;
mod walk;

/// Returns the row of a single object, as in a list. `None` if it doesn't exist or the viewer
/// doesn't see it.
pub fn item(state: &State, viewer: &Viewer, id: &ObjectId) -> Option<Item> {
    if !visible(viewer, state, id) {
        return None;
    }

    let visibility = Visibility::new(state, viewer);
    let state = &*visibility.state;
    let org = || id.org().and_then(|org| state.orgs.get(org));

    // The platform has predefined objects of these kinds, which aren't objects of the org.
    match id {
        ObjectId::Scope(_, id) => return people::scope(state, org()?, id),
        ObjectId::Control(_, id) => return people::control(state, org()?, id),
        ObjectId::Set(_, id) => return people::set(&visibility, org()?, id),
        ObjectId::Role(_, id) => return people::role(&visibility, org()?, id),
        ObjectId::Entity(_, id) => return people::entity(org()?, id),
        ObjectId::UserGroup(_, id) => return people::user_group(&visibility, org()?, id),
        ObjectId::Application(_, id) => return people::application(state, org()?, id),
        _own_alone => {}
    }

    match state.get(id)? {
        Object::Override(over) => Some(Item::Override { over }),
        Object::Settings(settings) => Some(Item::Settings { settings }),
        Object::Proposal(o) => Some(Item::Proposal { proposal: Arc::new(o.shown()) }),
        Object::Platform(mut platform) => {
            if viewer.org().is_some() {
                // These hosts tell whose tokens other orgs trust.
                Arc::make_mut(&mut platform).issuer_hosts.clear();
            }
            Some(Item::Platform { platform })
        }
        Object::Org(_) => org().map(|org| org_item(&visibility, org)),
        Object::Zone(o) => org().map(|org| zone_item(&visibility, org, &o)),
        Object::Concept(o) => org().map(|org| concept_item(&visibility, org, &o)),
        Object::Store(o) => org().map(|org| store_item(&visibility, org, &o)),
        Object::Till(o) => org().map(|org| till_item(&visibility, org, &o)),
        Object::Resource(o) => org().map(|org| resource_item(org, &o)),
        Object::Endpoint(endpoint) => Some(Item::Endpoint { endpoint }),
        Object::Group(o) => org().map(|org| group_item(&visibility, org, &o)),
        Object::User(user) => Some(Item::User { user }),
        Object::Credential(credential) => Some(credential_item(&credential)),
        // These objects are handled above, or are never listed.
        _other => None,
    }
}

/// Returns a window of what the viewer sees. For an org that the viewer doesn't see, the list is
/// empty, as for an org that doesn't exist.
pub fn list(state: &State, viewer: &Viewer, query: &ListQuery) -> Window {
    if query.list.as_selection().is_some() {
        return try_list(state, viewer, query).unwrap_or_default();
    }

    // From here on, `state` lacks the kinds of objects that the viewer doesn't see.
    let whole = state;
    let visibility = Visibility::new(state, viewer);
    let state = &*visibility.state;

    let limit = query.limit.clamp(1, PAGE_ROWS_MAX);
    let text = search_form(&query.text);
    let org_code = query.org.as_ref().or_else(|| viewer.org());
    let org = org_code.filter(|o| viewer.sees_org(o.as_str())).and_then(|o| state.orgs.get(o));

    match &query.list {
        List::Orgs => {
            let rows = Rows {
                walk: |from, back| walk(&state.orgs, from, back),
                key: |o: &Arc<OrgState>| o.org.org.to_string(),
            };
            let keep = |o: &Arc<OrgState>| {
                visible(viewer, whole, &ObjectId::Org(o.org.org.clone()))
                    && (hit(&text, o.org.org.as_str()) || hit(&text, o.org.name.as_str()))
            };
            rows.window(query, limit, keep, |org| org_item(&visibility, org), None)
        }
        List::Credentials => {
            let rows = Rows {
                walk: |from, back| walk(&state.credentials, from, back),
                key: |c: &Arc<Credential>| c.id.to_string(),
            };
            let keep = |c: &Arc<Credential>| {
                visible(viewer, whole, &ObjectId::Credential(c.id.clone()))
                    && query.org.as_ref().is_none_or(|org| c.kind.org() == Some(org))
                    && (hit(&text, c.id.as_str()) || hit(&text, c.label.as_str()))
            };
            rows.window(query, limit, keep, credential_item, None)
        }
        // `Only` can't be nested: each level would walk the whole list again.
        List::Only { list, .. } if matches!(**list, List::Only { .. }) => Window::default(),
        List::Only { list, active, kind } => {
            filtered_window(whole, viewer, query, limit, list, |item| {
                active.is_none_or(|active| item.is_active() == Some(active))
                    && kind.as_deref().is_none_or(|kind| {
                        let kind = fold(kind);
                        item.is_of_kind(&kind) || (kind == "directory" && is_directory(whole, item))
                    })
            })
        }
        _of_org => org.map_or_else(Window::default, |org| {
            people::list(&visibility, org, query, &text, limit)
                .unwrap_or_else(|| list_of_org(&visibility, org, query, &text, limit))
        }),
    }
}

/// Like [`list`], without unused built-in objects.
pub fn list_without(
    state: &State,
    viewer: &Viewer,
    query: &ListQuery,
    unused: &UnusedBuiltIns,
) -> Window {
    let limit = query.limit.clamp(1, PAGE_ROWS_MAX);
    filtered_window(state, viewer, query, limit, &query.list, |item| !unused.contains_item(item))
}

/// Whether a row is an application that is a directory.
fn is_directory(state: &State, item: &Item) -> bool {
    let Item::Application { application: it, .. } = item else { return false };
    state.orgs.get(&it.org).is_some_and(|org| org.attachments.directory(&it.org, &it.id).is_some())
}

/// Returns a window of the rows of another list that meet a condition.
fn filtered_window(
    state: &State,
    viewer: &Viewer,
    query: &ListQuery,
    limit: usize,
    of: &List,
    wanted: impl Fn(&Item) -> bool,
) -> Window {
    let page = |anchor: Anchor| {
        list(
            state,
            viewer,
            &ListQuery { list: of.clone(), anchor, limit: PAGE_ROWS_MAX, ..query.clone() },
        )
    };

    let walk = |from: Bound, back: bool| -> Walk<'_, Item> {
        let (mut next, at) = match (from, back) {
            (Bound::Open, false) => (Some(Anchor::Start), None),
            (Bound::Open, true) => (Some(Anchor::End), None),
            (Bound::Beyond(key), false) => (Some(Anchor::After(key)), None),
            (Bound::At(key), false) => (Some(Anchor::From(key)), None),
            (Bound::Beyond(key), true) => (Some(Anchor::Before(key)), None),
            // When walking backwards, the row of the key itself comes first.
            (Bound::At(key), true) => (
                Some(Anchor::Before(key.clone())),
                page(Anchor::From(key.clone()))
                    .items
                    .into_iter()
                    .next()
                    .filter(|item| item.key() == key),
            ),
        };

        let pages = std::iter::from_fn(move || {
            let Window { mut items, more_before, more_after, .. } = page(next.take()?);
            if back {
                items.reverse();
            }
            next = items
                .last()
                .map(Item::key)
                .filter(|_| if back { more_before } else { more_after })
                .map(|key| if back { Anchor::Before(key) } else { Anchor::After(key) });
            Some(items)
        });
        Box::new(at.into_iter().chain(pages.flatten()))
    };

    Rows { walk, key: Item::key }.window(query, limit, wanted, Item::clone, None)
}

fn list_of_org(
    visibility: &Visibility<'_>,
    org: &OrgState,
    query: &ListQuery,
    text: &str,
    limit: usize,
) -> Window {
    let listing = Listing { visibility, org, query, text, limit };
    match &query.list {
        List::Zones => listing.zones(),
        List::Concepts => listing.concepts(),
        List::Stores { zone, concept, group, active, below } => {
            let places = Places {
                zones: zone.as_ref().map(|zone| zones(org, zone, *below)),
                concepts: concept.as_ref().map(|concept| concepts(org, concept, *below)),
            };
            let group = group.as_ref().map(|filter| resolve_group(org, filter));
            listing.stores(&places, group.as_ref(), *active)
        }
        List::Tills { store: Some(store) } => listing.tills_of(store),
        List::Tills { store: None } => listing.all_tills(),
        List::Resources => listing.resources(),
        List::Endpoints { resource, class } => listing.endpoints(resource.as_ref(), *class),
        List::Groups { active } => listing.groups(*active),
        List::Users => Window {
            total: listing.total(org.users.len()).filter(|_| visibility.sees_all()),
            ..list_users(visibility, org, query, limit, |_| true)
        },
        _listed_before => Window::default(),
    }
}

/// A query for one of an org's lists, with what the viewer sees.
#[derive(Clone, Copy)]
struct Listing<'a> {
    visibility: &'a Visibility<'a>,
    org: &'a OrgState,
    query: &'a ListQuery,
    /// The query's text in its search form.
    text: &'a str,
    limit: usize,
}

impl Listing<'_> {
    /// The size of a list, unless the text filters it.
    fn total(self, rows: usize) -> Option<u64> {
        self.text.is_empty().then_some(rows as u64)
    }

    fn zones(self) -> Window {
        let Self { visibility, org, query, text, limit } = self;
        let rows = Rows {
            walk: |from, back| walk(&org.zones, from, back),
            key: |z: &Arc<Zone>| z.code.to_string(),
        };
        let keep = |z: &Arc<Zone>| hit(text, z.code.as_str()) || hit(text, z.name.as_str());

        let total = self.total(org.zones.len());
        rows.window(query, limit, keep, |z| zone_item(visibility, org, z), total)
    }

    fn concepts(self) -> Window {
        let Self { visibility, org, query, text, limit } = self;
        let rows = Rows {
            walk: |from, back| walk(&org.concepts, from, back),
            key: |c: &Arc<Concept>| c.code.to_string(),
        };
        let keep = |c: &Arc<Concept>| hit(text, c.code.as_str()) || hit(text, c.name.as_str());

        let total = self.total(org.concepts.len());
        rows.window(query, limit, keep, |c| concept_item(visibility, org, c), total)
    }

    fn stores(self, places: &Places, group: Option<&GroupFilter>, active: Option<bool>) -> Window {
        let Self { visibility, org, query, text, limit } = self;
        let keep = |store: &Arc<Store>| {
            visibility.sees_store(&store.code)
                && is_in_places(store, places)
                && active.is_none_or(|active| visibility.closed_by(org, store).is_none() == active)
                && group.is_none_or(|filter| has_group(org, store, filter))
                && (hit(text, store.code.as_str()) || hit(text, store.name.as_str()))
        };
        let key = |store: &Arc<Store>| store.code.to_string();
        let shown = |store: &Arc<Store>| store_item(visibility, org, store);

        // The org's counts ignore text and status, and include stores that the viewer may not see.
        let is_unfiltered = text.is_empty() && active.is_none();
        let counts_apply = is_unfiltered && visibility.store_sets().is_none();

        let Some(sets) = candidate_stores(visibility, org, places, group) else {
            let total = if counts_apply { store_count(org, group) } else { None };
            let rows = Rows { walk: |from, back| walk(&org.stores, from, back), key };
            return rows.window(query, limit, keep, shown, total);
        };

        // The sets represent only one condition, so their size is not the total if there are more.
        let conditions = usize::from(places.zones.is_some())
            + usize::from(places.concepts.is_some())
            + usize::from(group.is_some());
        let total = match conditions {
            0 if is_unfiltered => visibility.store_total(),
            1 if counts_apply => Some(sets.iter().map(|set| set.len() as u64).sum()),
            _not_known => None,
        };

        let walk = |from: Bound, back: bool| -> Walk<'_, Arc<Store>> {
            Box::new(merged(&sets, from, back).filter_map(|code| org.stores.get(&code).cloned()))
        };
        Rows { walk, key }.window(query, limit, keep, shown, total)
    }

    fn tills_of(self, store: &StoreCode) -> Window {
        let Self { visibility, org, query, text, limit } = self;
        let is_visible = visibility.sees_store(store);
        let tills: Vec<Arc<Till>> = org
            .tills_of(store)
            .filter(|till| is_visible && till_hit(text, till))
            .cloned()
            .collect();

        let rows = Rows { walk: |from, back| walk_vec(&tills, from, back), key: till_key };
        let total = Some(tills.len() as u64);
        rows.window(query, limit, |_| true, |till| till_item(visibility, org, till), total)
    }

    fn all_tills(self) -> Window {
        let Self { visibility, org, query, text, limit } = self;
        let keep = |till: &Arc<Till>| till_hit(text, till);
        let shown = |till: &Arc<Till>| till_item(visibility, org, till);

        let Some(store_sets) = visibility.store_sets() else {
            let rows = Rows { walk: |from, back| walk_tills(org, from, back), key: till_key };
            return rows.window(query, limit, keep, shown, self.total(org.tills.len()));
        };

        // The viewer sees only some stores, so only their tills are walked.
        let walk = |from: Bound, back: bool| -> Walk<'_, Arc<Till>> {
            let tills_of = move |store| {
                walk_vec(&org.tills_of(&store).cloned().collect::<Vec<_>>(), Bound::Open, back)
            };
            let tills = merged(&store_sets, from.of_store(), back)
                .filter(|store| visibility.sees_store(store))
                .flat_map(tills_of);
            Box::new(tills.filter(move |till| from.admits(till, back)))
        };
        Rows { walk, key: till_key }.window(query, limit, keep, shown, None)
    }

    fn resources(self) -> Window {
        let Self { org, query, text, limit, .. } = self;
        let rows = Rows {
            walk: |from, back| walk(&org.resources, from, back),
            key: |r: &Arc<Resource>| r.id.to_string(),
        };
        let keep = |r: &Arc<Resource>| resource_hit(text, org, r);

        let total = self.total(org.resources.len());
        rows.window(query, limit, keep, |r| resource_item(org, r), total)
    }

    fn endpoints(self, resource: Option<&ResourceId>, class: Option<Class>) -> Window {
        let Self { org, query, text, limit, .. } = self;
        let rows = Rows {
            walk: |from, back| walk(&org.endpoints, from, back),
            key: |e: &Arc<Endpoint>| e.id.to_string(),
        };
        let keep = |e: &Arc<Endpoint>| {
            resource.is_none_or(|r| e.resource.as_ref() == Some(r))
                && class.is_none_or(|c| e.class == c)
                && (endpoint_hit(text, e)
                    || e.resource.as_ref().is_some_and(|r| hit(text, r.as_str())))
        };

        let count = match resource {
            None => org.endpoints.len(),
            Some(resource) => org.resource_endpoints.get(resource).map_or(0, |ids| ids.len()),
        };
        let total = self.total(count).filter(|_| class.is_none());
        rows.window(query, limit, keep, |e| Item::Endpoint { endpoint: e.clone() }, total)
    }

    fn groups(self, active: Option<bool>) -> Window {
        let Self { visibility, org, query, text, limit } = self;
        let rows = Rows {
            walk: |from, back| walk(&org.groups, from, back),
            key: |g: &Arc<Group>| g.id.to_string(),
        };
        let keep = |g: &Arc<Group>| {
            active.is_none_or(|active| g.active == active)
                && (hit(text, g.id.as_str()) || hit(text, g.name.as_str()))
        };

        let total = self.total(org.groups.len()).filter(|_| active.is_none());
        rows.window(query, limit, keep, |g| group_item(visibility, org, g), total)
    }
}

/// Lists the visible users who have the query's text and meet a condition.
fn list_users(
    visibility: &Visibility<'_>,
    org: &OrgState,
    query: &ListQuery,
    limit: usize,
    is_wanted: impl Fn(&User) -> bool,
) -> Window {
    let text = search_form(&query.text);
    let by_external_id = org.attachments.user_with_external_id(query.text.trim());
    let has_text = |user: &User| {
        by_external_id == Some(&user.id)
            || hit(&text, user.id.as_str())
            || hit(&text, user.name.as_str())
            || user.more().email.as_deref().is_some_and(|email| hit(&text, email))
    };
    let keep =
        |user: &Arc<User>| has_text(user) && is_wanted(user) && visibility.sees_user(&user.id);

    let rows = Rows {
        walk: |from, back| walk(&org.users, from, back),
        key: |user: &Arc<User>| user.id.to_string(),
    };
    rows.window(query, limit, keep, |user| Item::User { user: user.clone() }, None)
}

/// The smallest sorted sets that contain all the stores of a list; `None` if there are no such
/// sets, so that every store must be tested.
fn candidate_stores(
    visibility: &Visibility<'_>,
    org: &OrgState,
    places: &Places,
    group: Option<&GroupFilter>,
) -> Option<Vec<OrdSet<StoreCode>>> {
    let owned = |sets: Vec<&OrdSet<StoreCode>>| sets.into_iter().cloned().collect();
    match (&places.zones, &places.concepts, group) {
        (Some(zones), _, _) => Some(owned(OrgState::stores_of(zones, &org.zone_stores))),
        (None, Some(concepts), _) => {
            Some(owned(OrgState::stores_of(concepts, &org.concept_stores)))
        }
        (None, None, Some(GroupFilter::Explicit(id))) => {
            Some(org.allocated.get(id).cloned().into_iter().collect())
        }
        (None, None, Some(GroupFilter::Inheriting | GroupFilter::Effective(_)) | None) => {
            visibility.store_sets()
        }
    }
}

fn is_in_places(store: &Store, places: &Places) -> bool {
    let Places { zones, concepts } = places;
    let zone = store.zone.as_ref();
    let concept = store.concept.as_ref();
    zones.as_ref().is_none_or(|zones| zone.is_some_and(|it| zones.contains(it)))
        && concepts.as_ref().is_none_or(|concepts| concept.is_some_and(|it| concepts.contains(it)))
}

fn has_group(org: &OrgState, store: &Store, filter: &GroupFilter) -> bool {
    let explicit = store.group.as_ref();
    match filter {
        GroupFilter::Explicit(id) => explicit == Some(id),
        GroupFilter::Inheriting => explicit.is_none(),
        GroupFilter::Effective(id) => explicit.or(org.org.default_group.as_ref()) == Some(id),
    }
}

/// The number of stores that pass a group filter, if the org keeps a count of them.
fn store_count(org: &OrgState, group: Option<&GroupFilter>) -> Option<u64> {
    match group {
        None => Some(org.stores.len() as u64),
        Some(GroupFilter::Inheriting) => Some(org.members.get(&None).map_or(0, |it| it.stores)),
        Some(GroupFilter::Effective(id)) => {
            Some(org.stores_explicit(id) + org.stores_inherited(id))
        }
        Some(GroupFilter::Explicit(_)) => None,
    }
}

/// Replaces a group's name in a filter with its id.
fn resolve_group(org: &OrgState, filter: &GroupFilter) -> GroupFilter {
    match filter {
        GroupFilter::Effective(named) => GroupFilter::Effective(group_id(org, named)),
        GroupFilter::Explicit(named) => GroupFilter::Explicit(group_id(org, named)),
        GroupFilter::Inheriting => GroupFilter::Inheriting,
    }
}

/// Finds a group by its id, or else by its name.
fn group_id(org: &OrgState, named: &GroupId) -> GroupId {
    let by_name =
        || org.groups.values().find(|group| fold(group.name.as_str()) == fold(named.as_str()));
    if org.groups.contains_key(named) {
        named.clone()
    } else {
        by_name().map_or(named, |group| &group.id).clone()
    }
}

/// The places in which a store must lie.
struct Places {
    zones: Option<BTreeSet<ZoneCode>>,
    concepts: Option<BTreeSet<ConceptCode>>,
}

fn zones(org: &OrgState, zone: &ZoneCode, below: bool) -> BTreeSet<ZoneCode> {
    if below { org.zones_below(zone) } else { BTreeSet::from([zone.clone()]) }
}

fn concepts(org: &OrgState, concept: &ConceptCode, below: bool) -> BTreeSet<ConceptCode> {
    if below { org.concepts_below(concept) } else { BTreeSet::from([concept.clone()]) }
}

/// Walks several sorted sets as one.
fn merged<'a>(sets: &'a [OrdSet<StoreCode>], from: Bound, back: bool) -> Walk<'a, StoreCode> {
    let mut walks: Vec<_> = sets
        .iter()
        .map(|set| {
            let codes = set.range::<Ends<'_>, str>(from.ends(back)).cloned();
            let codes: Walk<'a, StoreCode> =
                if back { Box::new(codes.rev()) } else { Box::new(codes) };
            codes.peekable()
        })
        .collect();
    Box::new(std::iter::from_fn(move || {
        let heads = walks.iter_mut().filter_map(|walk| walk.peek().cloned());
        let next = if back { heads.max() } else { heads.min() }?;
        walks.iter_mut().for_each(|walk| drop(walk.next_if_eq(&next)));
        Some(next)
    }))
}

fn hit(wanted: &str, text: &str) -> bool {
    wanted.is_empty() || has_words(text, wanted)
}

fn till_key(till: &Arc<Till>) -> String {
    format!("{}/{}", till.store, till.code)
}

fn till_hit(text: &str, till: &Till) -> bool {
    key_hit(text, till) || till.name.as_ref().is_some_and(|name| hit(text, name.as_str()))
}

/// A single word without a slash can only match the store's or the till's code, so most rows need
/// no combined text.
fn key_hit(text: &str, till: &Till) -> bool {
    if text.contains(['/', ' ']) {
        hit(text, &format!("{}/{}", till.store, till.code))
    } else {
        hit(text, till.store.as_str()) || hit(text, till.code.as_str())
    }
}

/// Whether the text finds a resource or one of its endpoints.
fn resource_hit(text: &str, org: &OrgState, resource: &Resource) -> bool {
    hit(text, resource.id.as_str())
        || org.resource_endpoints.get(&resource.id).is_some_and(|ids| {
            ids.iter().filter_map(|id| org.endpoints.get(id)).any(|e| endpoint_hit(text, e))
        })
}

fn endpoint_hit(text: &str, endpoint: &Endpoint) -> bool {
    hit(text, endpoint.id.as_str())
        || hit(text, &endpoint.template)
        || endpoint.name.as_ref().is_some_and(|n| hit(text, n.as_str()))
}
