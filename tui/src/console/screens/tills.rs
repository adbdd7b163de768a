//! The stores of the listed tills. A till has the access group of its store, which the list of
//! tills does not include.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::{Revision, StoreCode};
use bailiwick_policy::report::list::Anchor;
use bailiwick_rpc::api::ListReply;

use super::allocate::group_cells;
use super::prelude::*;
use super::stores;
use crate::console::widgets::form::fields::all_stores;

const TILLS: QueryKey = QueryKey::Rows(View::Tills, 0);
/// The tabs of a till use the low numbers.
const STORES: QueryKey = QueryKey::Data(View::Tills, u8::MAX);

/// The stores that have been read, by code.
#[derive(Clone, Debug, Default)]
pub struct TillStores(BTreeMap<StoreCode, CachedStore>);

#[derive(Clone, Debug)]
struct CachedStore {
    /// The revision at which the store was read.
    revision: Revision,
    /// `None` if the store was not found.
    row: Option<Item>,
}

/// The row of a till's store, once it has been read.
pub fn store_of<'a>(model: &'a Model, till: &Item) -> Option<&'a Item> {
    model.till_stores.0.get(store_code(till)?)?.row.as_ref()
}

pub fn group_cell(model: &Model, till: &Item) -> Cell {
    match store_of(model, till) {
        Some(store) => group_cells(model, store).0,
        None => Cell::new("…", model.theme.dim),
    }
}

pub fn origin_cell(model: &Model, till: &Item) -> Cell {
    store_of(model, till).map(|store| group_cells(model, store).1).unwrap_or_default()
}

/// Adds a page of stores to the screen's queries. Tills are sorted by store, so the page that
/// starts at the most outdated store near the cursor usually covers all others too.
pub fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;

    if let Some(code) = most_outdated_store(model) {
        let query = Query::rows(model, STORES, all_stores(), "");
        queries.push(query.with(|query| query.anchor = Anchor::From(code.to_string())));
    }
    Ok(queries)
}

/// The least recently read store among the tills within one screen height of the cursor. A store
/// that has never been read comes first.
fn most_outdated_store(model: &Model) -> Option<&StoreCode> {
    let cursor = model.lists.get(&TILLS).map_or(0, |list| list.cursor);
    let height = usize::from(model.size.1);
    let nearby = model.rows(TILLS).iter().take(cursor + height).skip(cursor.saturating_sub(height));

    let cache = &model.till_stores.0;
    nearby.filter_map(store_code).min_by_key(|code| cache.get(*code).map(|store| store.revision))
}

pub fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    match (key, read, &result) {
        (STORES, Read::List(query, _), Ok(Response::List(reply))) => {
            cache_page(model, &query.anchor, reply);
        }
        _ => keep_reply(model, key, read, result),
    }
}

/// Caches a page of stores, and evicts the stores of tills that are no longer listed.
fn cache_page(model: &mut Model, anchor: &Anchor, reply: &ListReply) {
    let listed: BTreeSet<StoreCode> =
        model.rows(TILLS).iter().filter_map(store_code).cloned().collect();
    let cache = &mut model.till_stores.0;
    let revision = reply.revision;

    // The requested store counts as read even if the page lacks it. Otherwise it would remain the
    // most outdated one, and no other page would be requested.
    if let Anchor::From(first) = anchor
        && let Ok(first) = first.parse()
    {
        cache.insert(first, CachedStore { revision, row: None });
    }
    for item in &reply.window.items {
        if let Some(store) = stores::as_store(item) {
            cache.insert(store.code.clone(), CachedStore { revision, row: Some(item.clone()) });
        }
    }

    cache.retain(|code, _| listed.contains(code));
}

fn store_code(item: &Item) -> Option<&StoreCode> {
    if let Item::Till { till, .. } = item { Some(&till.store) } else { None }
}
