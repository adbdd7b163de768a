//! Finds the stores that rows name by a bare code or by their name.

use std::collections::{BTreeSet, HashMap};

use bailiwick_policy::command::Field;
use bailiwick_policy::ids::StoreCode;
use bailiwick_policy::name::{abbreviate, fold};
use bailiwick_policy::object::Store;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::Item;

use super::Findings;
use crate::import::converting::near_misses::simplified;
use crate::import::converting::rows::users::UserImport;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::PLACES;
use crate::import::spelling::closest;

/// How many errors get a suggestion, for which every store is compared.
const ERRORS_WITH_SUGGESTION: usize = 20;
/// How many of the stores with the same name an error lists.
const CODES_LISTED: usize = 3;

/// Adds the stores to the places of their rows.
pub(super) fn resolve(rows: &mut [UserImport], listed: &[Item], findings: &mut Findings<'_>) {
    let stores = Stores::new(listed);

    for row in rows {
        let mut places = row.row.places.value().cloned().unwrap_or_default();
        for (line, text) in &row.store_cells {
            for name in stores.split(text) {
                match stores.find(name, findings.errors.len() < ERRORS_WITH_SUGGESTION) {
                    Ok(code) => places.push(Place::Store(code.clone())),
                    Err(message) => {
                        let code = RowErrorCode::InvalidValue;
                        findings.errors.push(RowError::new(*line, PLACES, code, message));
                    }
                }
            }
        }
        if !places.is_empty() {
            row.row.places = Field::To(places);
        }
    }
}

#[derive(Default)]
struct Stores<'a> {
    all: Vec<&'a Store>,
    /// By folded code and by folded name.
    codes: HashMap<String, BTreeSet<&'a StoreCode>>,
}

impl<'a> Stores<'a> {
    fn new(listed: &'a [Item]) -> Self {
        let mut stores = Self::default();
        for item in listed {
            let Item::Store { store, .. } = item else { continue };
            stores.all.push(store);
            for key in [store.code.as_str(), store.name.as_str()] {
                stores.codes.entry(fold(key)).or_default().insert(&store.code);
            }
        }
        stores
    }

    /// A comma separates stores unless it is part of a name.
    fn split<'t>(&self, text: &'t str) -> Vec<&'t str> {
        if self.codes.contains_key(&fold(text)) {
            return vec![text];
        }
        text.split(',').map(str::trim).collect()
    }

    fn find(&self, text: &str, should_suggest: bool) -> Result<&'a StoreCode, String> {
        let quoted = abbreviate(text);
        let Some(codes) = self.codes.get(&fold(text)) else {
            let remedy = match should_suggest.then(|| self.similar(text)).flatten() {
                Some(known) => format!("did you mean `{}`?", abbreviate(known)),
                None => "write a store's code or name, or a place such as `zone:CODE`".to_owned(),
            };
            return Err(format!("store `{quoted}` not found: {remedy}"));
        };

        if let (Some(only), 1) = (codes.first(), codes.len()) {
            return Ok(*only);
        }
        let places = codes.iter().take(CODES_LISTED).map(|code| format!("`store:{code}`"));
        Err(format!(
            "`{quoted}` matches {} stores: name one, such as {}",
            codes.len(),
            Vec::from_iter(places).join(" or ")
        ))
    }

    fn similar(&self, text: &str) -> Option<&str> {
        let wanted = simplified(text);
        let mut codes = self.all.iter().map(|store| store.code.as_str());
        let names = self.all.iter().map(|store| store.name.as_str());
        codes.find(|code| simplified(code) == wanted).or_else(|| closest(text, names))
    }
}
