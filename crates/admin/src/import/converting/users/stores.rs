//! Finds the stores that rows name by a bare code or by their name, and the places above them.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::object::Store;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::Item;

use crate::import::converting::near_misses::simplified;
use crate::import::spelling::closest;
use crate::time::StoreZones;

/// How many of the stores with the same name an error lists.
const CODES_LISTED: usize = 3;
/// How many unknown names get a suggestion, for which every store is compared.
const NAMES_WITH_SUGGESTION: usize = 20;

#[derive(Default)]
pub(super) struct Stores {
    all: Vec<Arc<Store>>,
    positions: HashMap<StoreCode, usize>,
    /// By folded code and by folded name.
    codes: HashMap<String, BTreeSet<StoreCode>>,
    parents: HashMap<Place, Vec<Place>>,
    /// What each unknown name probably means, so that all of its rows get the same error.
    suggestions: HashMap<String, Option<String>>,
}

impl Stores {
    /// Adds the stores, zones and concepts of a list.
    pub fn extend(&mut self, listed: Vec<Item>) {
        for item in listed {
            match item {
                Item::Store { store, .. } => self.add(store),
                Item::Zone { zone, .. } => {
                    let parent = Vec::from_iter(zone.parent.clone().map(Place::Zone));
                    self.parents.insert(Place::Zone(zone.code.clone()), parent);
                }
                Item::Concept { concept, .. } => {
                    let parent = Vec::from_iter(concept.parent.clone().map(Place::Concept));
                    self.parents.insert(Place::Concept(concept.code.clone()), parent);
                }
                _other => {}
            }
        }
    }

    /// Whether a place is one of some others, or lies in one.
    pub fn cover(&self, outer: &[Place], place: &Place) -> bool {
        let mut parents = self.parents.get(place).into_iter().flatten();
        outer.contains(place)
            || outer.contains(&Place::Org)
            || parents.any(|it| self.cover(outer, it))
    }

    /// The zones and concepts that have stores, and none but these.
    pub fn areas_filled_by(&self, selected: &HashSet<Place>) -> Vec<Place> {
        let stores = Vec::from_iter(self.all.iter().map(|it| Place::Store(it.code.clone())));
        let is_filled = |area: &&Place| {
            let area = std::slice::from_ref(*area);
            let mut inside = stores.iter().filter(|store| self.cover(area, store)).peekable();
            inside.peek().is_some() && inside.all(|store| selected.contains(store))
        };

        let areas = self.parents.keys().filter(|place| !matches!(place, Place::Store(_)));
        areas.filter(is_filled).cloned().collect()
    }

    pub fn time_zones(&self, places: &[Place]) -> StoreZones {
        let mut zones = StoreZones::default();
        if let [Place::Store(code)] = places {
            let store = self.positions.get(code).and_then(|at| self.all.get(*at));
            store.into_iter().for_each(|store| zones.add(store));
            return zones;
        }

        for store in &self.all {
            if self.cover(places, &Place::Store(store.code.clone())) {
                zones.add(store);
            }
        }
        zones
    }

    fn add(&mut self, store: Arc<Store>) {
        for key in [store.code.as_str(), store.name.as_str()] {
            self.codes.entry(fold(key)).or_default().insert(store.code.clone());
        }

        let parents =
            [store.zone.clone().map(Place::Zone), store.concept.clone().map(Place::Concept)];
        self.parents
            .insert(Place::Store(store.code.clone()), parents.into_iter().flatten().collect());
        self.positions.insert(store.code.clone(), self.all.len());
        self.all.push(store);
    }

    /// A comma separates stores unless it is part of a name.
    pub fn split<'t>(&self, text: &'t str) -> Vec<&'t str> {
        if self.codes.contains_key(&fold(text)) {
            return vec![text];
        }
        text.split(',').map(str::trim).collect()
    }

    pub fn find(&mut self, text: &str, should_suggest: bool) -> Result<StoreCode, String> {
        let quoted = abbreviate(text);
        let Some(codes) = self.codes.get(&fold(text)) else {
            let remedy = match should_suggest.then(|| self.suggest(text)).flatten() {
                Some(known) => format!("did you mean `{}`?", abbreviate(&known)),
                None => "write a store's code or name, or a place such as `zone:CODE`".to_owned(),
            };
            return Err(format!("store `{quoted}` not found: {remedy}"));
        };

        if let (Some(only), 1) = (codes.first(), codes.len()) {
            return Ok(only.clone());
        }
        let places = codes.iter().take(CODES_LISTED).map(|code| format!("`store:{code}`"));
        Err(format!(
            "`{quoted}` matches {} stores: name one, such as {}",
            codes.len(),
            Vec::from_iter(places).join(" or ")
        ))
    }

    fn suggest(&mut self, text: &str) -> Option<String> {
        if !self.suggestions.contains_key(text) && self.suggestions.len() < NAMES_WITH_SUGGESTION {
            self.suggestions.insert(text.to_owned(), self.similar(text).map(str::to_owned));
        }
        self.suggestions.get(text).cloned().flatten()
    }

    fn similar(&self, text: &str) -> Option<&str> {
        let wanted = simplified(text);
        let mut codes = self.all.iter().map(|store| store.code.as_str());
        let names = self.all.iter().map(|store| store.name.as_str());
        codes.find(|code| simplified(code) == wanted).or_else(|| closest(text, names))
    }
}
