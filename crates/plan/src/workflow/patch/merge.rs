//! Three-way merges of objects: applies the difference between two versions to a third.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::access::{Grant, Levels, Narrow};
use bailiwick_model::ids::{GroupId, SetId};
use bailiwick_model::object::*;
use bailiwick_model::permission::{Actions, ModuleGrant};
use bailiwick_model::place::{Bounds, Place};
use bitflags::Flags;

use crate::access::routes::is_instance;

/// The proposal and a later change modify the same value in ways that cannot be combined.
pub(super) struct Conflict;

/// Three versions of a value.
#[derive(Clone, Copy)]
pub(super) struct Versions<T> {
    /// The value when the proposal was made.
    pub(super) base: T,
    /// The value that the proposal would have left then.
    pub(super) wanted: T,
    /// The value at approval.
    pub(super) current: T,
}

/// Merges an object that a command can edit. Rules and opening hours are indivisible, so they
/// conflict.
pub(super) fn object(versions: Versions<&Object>) -> Result<Object, Conflict> {
    macro_rules! by_kind {
        ($($kind:ident => $merge:expr,)*) => {
            match (versions.base, versions.wanted, versions.current) {
                $((Object::$kind(base), Object::$kind(wanted), Object::$kind(current)) => {
                    let versions = Versions { base, wanted, current }.map(|object| &**object);
                    Ok(Object::$kind(Arc::new($merge(versions)?)))
                })*
                _ => Err(Conflict),
            }
        };
    }
    by_kind! {
        Org => org,
        Zone => zone,
        Concept => concept,
        Store => store,
        Till => till,
        Endpoint => endpoint,
        Group => group,
        User => user,
        Control => control,
        UserGroup => user_group,
        Set => permission_set,
        Role => role,
        Application => application,
        Settings => settings,
    }
}

/// Takes the groups of a merged store or org from the new plan, if the merge would open it. The
/// stored difference may come from a time when observing opened a store, or when it had no group.
pub(super) fn without_opening(merged: Object, replanned: &Delta) -> Object {
    match (&merged, &replanned.before, &replanned.after) {
        (Object::Store(store), Some(Object::Store(old)), Some(Object::Store(new)))
            if store.observe && (&store.group, true) != (&old.group, old.observe) =>
        {
            Object::Store(Arc::new(Store {
                group: new.group.clone(),
                observe: new.observe,
                trial: new.trial.clone(),
                ..Store::clone(store)
            }))
        }
        (Object::Org(org), Some(Object::Org(old)), Some(Object::Org(new)))
            if org.default_observe
                && (&org.default_group, true) != (&old.default_group, old.default_observe) =>
        {
            Object::Org(Arc::new(Org {
                default_group: new.default_group.clone(),
                default_observe: new.default_observe,
                default_trial: new.default_trial.clone(),
                ..Org::clone(org)
            }))
        }
        _other => merged,
    }
}

/// Whether a proposed access group and observe mode apply. A change of the mode alone was meant for
/// the group that was allocated then.
pub(super) fn applies_allocation(versions: Versions<(&Option<GroupId>, bool)>) -> bool {
    let Versions { base, wanted, current } = versions.map(|(group, _)| group);
    let observe = versions.map(|(_, observe)| observe);
    base != wanted || (observe.base != observe.wanted && base == current)
}

impl<T> Versions<T> {
    pub(super) fn map<U>(self, part: impl Fn(T) -> U) -> Versions<U> {
        Versions { base: part(self.base), wanted: part(self.wanted), current: part(self.current) }
    }

    pub(super) fn as_ref(&self) -> Versions<&T> {
        Versions { base: &self.base, wanted: &self.wanted, current: &self.current }
    }
}

impl<'a, T> Versions<&'a T> {
    /// Merges a single value: the proposal wins if it changes the value.
    fn value<U: Clone + PartialEq + 'a>(self, field: impl Fn(&'a T) -> &'a U) -> U {
        let Versions { base, wanted, current } = self.map(field);
        if base == wanted { current } else { wanted }.clone()
    }

    /// Merges a sorted list: adds and removes the items that the proposal adds and removes.
    pub(super) fn items<U: Clone + Ord + 'a>(self, field: impl Fn(&'a T) -> &'a [U]) -> Vec<U> {
        let Versions { base, wanted, current } = self.map(field).map(BTreeSet::from_iter);
        let mut all = &current | &(&wanted - &base);
        all.retain(|item| wanted.contains(item) || !base.contains(item));
        all.into_iter().cloned().collect()
    }

    /// Merges a list that is sorted by a key, treating each entry as [`entry`] does.
    fn entries<U: Clone + PartialEq + 'a, K: Ord + 'a>(
        self,
        field: impl Fn(&'a T) -> &'a [U],
        key: impl Fn(&'a U) -> &'a K,
    ) -> Result<Vec<U>, Conflict> {
        let maps = self.map(|it| field(it).iter().map(|item| (key(item), item)).collect());
        let mut all = Vec::new();
        for (_, versions) in by_key(&maps) {
            all.extend(entry(versions)?.map(|item| U::clone(item)));
        }
        Ok(all)
    }
}

/// The versions of every entry that is in one of the maps, in key order.
fn by_key<K: Ord, V>(
    maps: &Versions<BTreeMap<K, V>>,
) -> impl Iterator<Item = (&K, Versions<Option<&V>>)> {
    let keys: BTreeSet<&K> = maps.wanted.keys().chain(maps.current.keys()).collect();
    keys.into_iter().map(|key| (key, maps.as_ref().map(|map| map.get(key))))
}

/// Merges an assignment or an issuer. Their parts restrict each other, so they are never mixed, and
/// an edit never recreates one that was removed.
fn entry<T: PartialEq>(versions: Versions<Option<T>>) -> Result<Option<T>, Conflict> {
    let Versions { base, wanted, current } = versions;
    if base == wanted {
        Ok(current)
    } else if wanted.is_none() || current == base || current == wanted {
        Ok(wanted)
    } else {
        Err(Conflict)
    }
}

/// Merges levels or actions.
fn flags<F: Flags + Copy>(Versions { base, wanted, current }: Versions<F>) -> F {
    current.union(wanted.difference(base)).difference(base.difference(wanted))
}

fn allocation(versions: Versions<(&Option<GroupId>, bool)>) -> (Option<GroupId>, bool) {
    let (group, observe) =
        if applies_allocation(versions) { versions.wanted } else { versions.current };
    (group.clone(), observe)
}

/// Merges a trial. Ending one does not end another that has replaced it since, and a trial ends
/// where its group is allocated.
fn trial(
    trials: Versions<&Option<GroupId>>,
    allocations: Versions<(&Option<GroupId>, bool)>,
) -> Option<GroupId> {
    let Versions { base, wanted, current } = trials;
    let applies = base != wanted && (wanted.is_some() || current == base);
    let merged = if applies { wanted } else { current };

    let is_allocated = applies_allocation(allocations) && allocations.wanted.0 == merged;
    merged.clone().filter(|_| !is_allocated)
}

fn org(orgs: Versions<&Org>) -> Result<Org, Conflict> {
    let allocations = orgs.map(|it| (&it.default_group, it.default_observe));
    let (default_group, default_observe) = allocation(allocations);
    let default_trial = trial(orgs.map(|it| &it.default_trial), allocations);
    Ok(Org { default_group, default_observe, default_trial, ..orgs.current.clone() })
}

fn zone(zones: Versions<&Zone>) -> Result<Zone, Conflict> {
    Ok(Zone {
        name: zones.value(|it| &it.name),
        parent: zones.value(|it| &it.parent),
        suspended: zones.value(|it| &it.suspended),
        ..zones.current.clone()
    })
}

fn concept(concepts: Versions<&Concept>) -> Result<Concept, Conflict> {
    Ok(Concept {
        name: concepts.value(|it| &it.name),
        parent: concepts.value(|it| &it.parent),
        suspended: concepts.value(|it| &it.suspended),
        ..concepts.current.clone()
    })
}

fn store(stores: Versions<&Store>) -> Result<Store, Conflict> {
    let blank = StoreDetails::default();
    let details = store_details(stores.map(|it| it.details.as_deref().unwrap_or(&blank)));
    let allocations = stores.map(|it| (&it.group, it.observe));
    let (group, observe) = allocation(allocations);
    Ok(Store {
        name: stores.value(|it| &it.name),
        zone: stores.value(|it| &it.zone),
        concept: stores.value(|it| &it.concept),
        active: stores.value(|it| &it.active),
        details: (details != blank).then(|| Arc::new(details)),
        group,
        observe,
        trial: trial(stores.map(|it| &it.trial), allocations),
        ..stores.current.clone()
    })
}

fn store_details(details: Versions<&StoreDetails>) -> StoreDetails {
    // External IDs are stored in the order in which they were given.
    let mut external_ids = details.items(|it| &it.external_ids);
    let given = || details.wanted.external_ids.iter().chain(&details.current.external_ids);
    external_ids.sort_by_cached_key(|id| given().position(|other| other == id));
    if details.base.external_ids == details.wanted.external_ids {
        external_ids.clone_from(&details.current.external_ids);
    }

    StoreDetails {
        external_ids,
        latitude_e7: details.value(|it| &it.latitude_e7),
        longitude_e7: details.value(|it| &it.longitude_e7),
        time_zone: details.value(|it| &it.time_zone),
        language: details.value(|it| &it.language),
        currency: details.value(|it| &it.currency),
    }
}

fn till(tills: Versions<&Till>) -> Result<Till, Conflict> {
    Ok(Till {
        name: tills.value(|it| &it.name),
        active: tills.value(|it| &it.active),
        ..tills.current.clone()
    })
}

fn endpoint(endpoints: Versions<&Endpoint>) -> Result<Endpoint, Conflict> {
    let template = endpoints.value(|it| &it.template);
    let default = Routes { instance: is_instance(&template), ..Routes::default() };
    let routes = endpoints.map(|it| it.routes.as_deref().unwrap_or(&default));
    let routes = Routes {
        open: routes.value(|it| &it.open),
        scopes: routes.items(|it| &it.scopes),
        all_scopes: routes.value(|it| &it.all_scopes),
        permissions: routes.items(|it| &it.permissions),
        instance: routes.value(|it| &it.instance),
    };

    Ok(Endpoint {
        template,
        matchable: endpoints.value(|it| &it.matchable),
        name: endpoints.value(|it| &it.name),
        resource: endpoints.value(|it| &it.resource),
        class: endpoints.value(|it| &it.class),
        level: endpoints.value(|it| &it.level),
        routes: (routes != default).then(|| Arc::new(routes)),
        ..endpoints.current.clone()
    })
}

fn group(groups: Versions<&Group>) -> Result<Group, Conflict> {
    let cells = groups
        .map(|it| it.grants.iter().map(|cell| ((&cell.resource, cell.class), cell)).collect());
    let mut grants = Vec::new();
    for (_, versions) in by_key(&cells) {
        grants.extend(cell(versions.map(Option::<&&Grant>::copied))?);
    }
    Ok(Group {
        name: groups.value(|it| &it.name),
        description: groups.value(|it| &it.description),
        grants: Arc::new(grants),
        ..groups.current.clone()
    })
}

fn cell(cells: Versions<Option<&Grant>>) -> Result<Option<Grant>, Conflict> {
    let levels = flags(cells.map(|cell| cell.map_or(Levels::empty(), |cell| cell.levels)));
    if levels.is_empty() {
        return Ok(None);
    }

    let (Some(_), Some(current)) = (cells.wanted, cells.current) else {
        // An absent cell has no narrowing to merge, so the remaining levels keep their own.
        return Ok(cells.current.or(cells.wanted).map(|cell| Grant { levels, ..cell.clone() }));
    };

    let narrow = match narrowing(cells.map(|cell| cell.and_then(|cell| cell.narrow.as_ref())))? {
        Some(Narrow::Only(endpoints)) if endpoints.is_empty() => return Ok(None),
        Some(Narrow::Except(endpoints)) if endpoints.is_empty() => None,
        narrow => narrow,
    };
    Ok(Some(Grant { levels, narrow, ..current.clone() }))
}

fn narrowing(versions: Versions<Option<&Narrow>>) -> Result<Option<Narrow>, Conflict> {
    use Narrow::{Except, Only};
    let Versions { base, wanted, current } = versions;
    if base == wanted {
        return Ok(current.cloned());
    }
    if current == base || current == wanted {
        return Ok(wanted.cloned());
    }

    let lists = versions.map(|narrow| narrow.map_or(&[][..], Narrow::endpoints));
    let endpoints = lists.as_ref().items(|list| list);
    match [base, wanted, current] {
        [Some(Only(_)), Some(Only(_)), Some(Only(_))] => Ok(Some(Only(endpoints))),
        [None | Some(Except(_)), None | Some(Except(_)), None | Some(Except(_))] => {
            Ok(Some(Except(endpoints)))
        }
        _ => Err(Conflict),
    }
}

fn user(users: Versions<&User>) -> Result<User, Conflict> {
    let more = users.map(User::more);
    let profile = more.map(|it| &it.profile);
    check_replaced_places(more.map(|it| it.places.iter().collect()))?;

    let more = UserMore {
        email: more.value(|it| &it.email),
        audience: more.value(|it| &it.audience),
        places: more.items(|it| &it.places),
        designation: more.value(|it| &it.designation),
        groups: more.entries(|it| &it.groups, |membership| &membership.group)?,
        sets: set_grants(more.map(|it| it.sets.as_slice()))?,
        roles: more.entries(|it| &it.roles, |grant| &grant.role)?,
        profile: Profile {
            title: profile.value(|it| &it.title),
            first: profile.value(|it| &it.first),
            middle: profile.value(|it| &it.middle),
            last: profile.value(|it| &it.last),
            mobile: profile.value(|it| &it.mobile),
        },
        sync: SyncMarks {
            jobs: more.value(|it| &it.sync.jobs),
            // The proposed suspension overrules one that a sync has made since.
            missing: more.value(|it| &it.sync.missing) && users.base.active == users.wanted.active,
        },
    };

    let name = users.value(|it| &it.name);
    let user_type = users.value(|it| &it.user_type);
    let active = users.value(|it| &it.active);

    // Each side may have removed other places. No command leaves a user without any.
    if more.places.is_empty() && user_type != UserType::Owner {
        return Err(Conflict);
    }
    Ok(User { name, user_type, active, ..users.current.with_more(more) })
}

/// Fails if the proposal replaces a place that has been removed since. Places contain each other,
/// so the replacement may be a part of what was revoked.
fn check_replaced_places(places: Versions<BTreeSet<&Place>>) -> Result<(), Conflict> {
    let Versions { base, wanted, current } = places;
    let adds = wanted.difference(&base).any(|place| !current.contains(place));
    let replaces_removed = base.difference(&wanted).any(|place| !current.contains(place));
    if adds && replaces_removed { Err(Conflict) } else { Ok(()) }
}

/// Merges the permission sets of a user or a user group, each at each place separately.
pub(super) fn set_grants(versions: Versions<&[SetGrant]>) -> Result<Vec<SetGrant>, Conflict> {
    if versions.base == versions.wanted {
        return Ok(versions.current.to_vec());
    }

    let wanted_sets: BTreeSet<&SetId> = versions.wanted.iter().map(|grant| &grant.set).collect();
    for set in wanted_sets {
        check_replaced_places(versions.map(|grants| places_of_set(grants, set)))?;
    }

    // Merge the periods of each set at each place, then group the places by period again.
    let periods = versions.map(periods_by_place);
    let mut places: BTreeMap<(&SetId, Bounds), Vec<Place>> = BTreeMap::new();
    for (&(set, place), versions) in by_key(&periods) {
        for bounds in entry(versions)?.into_iter().flatten() {
            places.entry((set, *bounds)).or_default().push(place.clone());
        }
    }

    let mut grants: Vec<SetGrant> = places
        .into_iter()
        .map(|((set, bounds), places)| SetGrant { set: set.clone(), places, bounds })
        .collect();
    grants.sort();
    Ok(grants)
}

fn places_of_set<'a>(grants: &'a [SetGrant], set: &SetId) -> BTreeSet<&'a Place> {
    grants.iter().filter(|grant| grant.set == *set).flat_map(|grant| &grant.places).collect()
}

fn periods_by_place(grants: &[SetGrant]) -> BTreeMap<(&SetId, &Place), BTreeSet<Bounds>> {
    let mut periods: BTreeMap<_, BTreeSet<Bounds>> = BTreeMap::new();
    for grant in grants {
        for place in &grant.places {
            periods.entry((&grant.set, place)).or_default().insert(grant.bounds);
        }
    }
    periods
}

fn control(controls: Versions<&Control>) -> Result<Control, Conflict> {
    Ok(Control {
        name: controls.value(|it| &it.name),
        description: controls.value(|it| &it.description),
        scopes: Arc::new(controls.items(|it| &it.scopes)),
        ..controls.current.clone()
    })
}

fn user_group(groups: Versions<&UserGroup>) -> Result<UserGroup, Conflict> {
    Ok(UserGroup {
        name: groups.value(|it| &it.name),
        description: groups.value(|it| &it.description),
        controls: Arc::new(groups.entries(|it| &it.controls, |grant| &grant.control)?),
        ..groups.current.clone()
    })
}

fn permission_set(sets: Versions<&PermissionSet>) -> Result<PermissionSet, Conflict> {
    let modules =
        sets.map(|it| it.grants.iter().map(|grant| (&grant.module, grant.actions)).collect());
    let mut grants = Vec::new();
    for (&module, versions) in by_key(&modules) {
        let actions = flags(versions.map(|it: Option<&Actions>| it.copied().unwrap_or_default()));
        if !actions.is_empty() {
            grants.push(ModuleGrant { module: module.clone(), actions });
        }
    }
    Ok(PermissionSet {
        name: sets.value(|it| &it.name),
        description: sets.value(|it| &it.description),
        grants: Arc::new(grants),
        ..sets.current.clone()
    })
}

fn role(roles: Versions<&Role>) -> Result<Role, Conflict> {
    Ok(Role {
        name: roles.value(|it| &it.name),
        description: roles.value(|it| &it.description),
        rights: Arc::new(roles.items(|it| &it.rights)),
        ..roles.current.clone()
    })
}

fn application(applications: Versions<&Application>) -> Result<Application, Conflict> {
    Ok(Application {
        name: applications.value(|it| &it.name),
        roles: Arc::new(applications.entries(|it| &it.roles, |grant| &grant.role)?),
        inert_roles: applications.value(|it| &it.inert_roles),
        scopes: Arc::new(applications.items(|it| &it.scopes)),
        group: applications.value(|it| &it.group),
        source: applications.value(|it| &it.source),
        external: applications.value(|it| &it.external),
        active: applications.value(|it| &it.active),
        ..applications.current.clone()
    })
}

/// Merges the entries of a map, such as exclusions, each of them as a whole.
pub(super) fn by_id<K: Ord + Clone, V: Clone + PartialEq>(
    versions: &Versions<BTreeMap<K, V>>,
) -> Result<BTreeMap<K, V>, Conflict> {
    let mut all = BTreeMap::new();
    for (id, values) in by_key(versions) {
        all.extend(entry(values)?.map(|value| (id.clone(), value.clone())));
    }
    Ok(all)
}

fn settings(settings: Versions<&Settings>) -> Result<Settings, Conflict> {
    Ok(Settings {
        contact: settings.value(|it| &it.contact),
        least_privilege_registration: settings.value(|it| &it.least_privilege_registration),
        approval_required: settings.value(|it| &it.approval_required),
        issuers: settings.entries(|it| &it.issuers, |issuer| &issuer.id)?,
        ..settings.current.clone()
    })
}
