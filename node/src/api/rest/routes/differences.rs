//! Reduces the row of a `PUT` or a `PATCH` to the fields that it changes. A scheduled row is
//! applied later, when its other fields would revert whatever has changed in between.

use bailiwick_policy::command::{EndpointRow, Field, StoreRow, UserRow};
use bailiwick_policy::object::{Endpoint, Store, User};

pub fn of_user(row: &mut UserRow, user: &User) {
    let more = user.more();
    omit(&mut row.name, &user.name);
    omit(&mut row.user_type, &user.user_type);
    omit(&mut row.profile, &more.profile);
    keep(&mut row.email, more.email.as_ref());
    keep(&mut row.designation, more.designation.as_ref());
}

pub fn of_store(row: &mut StoreRow, store: &Store) {
    let details = store.details.as_deref().cloned().unwrap_or_default();
    omit(&mut row.name, &store.name);
    keep(&mut row.zone, store.zone.as_ref());
    keep(&mut row.concept, store.concept.as_ref());
    keep(&mut row.external_ids, Some(&details.external_ids).filter(|ids| !ids.is_empty()));
    keep(&mut row.latitude_e7, details.latitude_e7.as_ref());
    keep(&mut row.longitude_e7, details.longitude_e7.as_ref());
    keep(&mut row.time_zone, details.time_zone.as_ref());
    keep(&mut row.language, details.language.as_ref());
    keep(&mut row.currency, details.currency.as_ref());
}

pub fn of_endpoint(row: &mut EndpointRow, endpoint: &Endpoint) {
    let routes = endpoint.routes.as_deref().cloned().unwrap_or_default();
    keep(&mut row.resource, endpoint.resource.as_ref());
    keep(&mut row.name, endpoint.name.as_ref());
    omit(&mut row.class, &endpoint.class);
    omit(&mut row.level, &endpoint.level);
    keep(&mut row.scopes, Some(&routes.scopes));
    keep(&mut row.permissions, Some(&routes.permissions));
    omit(&mut row.all_scopes, &routes.all_scopes);
    omit(&mut row.open, &routes.open);
    // Without stored routes, the default depends on the path.
    if endpoint.routes.is_some() {
        omit(&mut row.instance, &routes.instance);
    }
}

/// Omits a value that equals the current one.
pub fn omit<T: PartialEq>(wanted: &mut Option<T>, current: &T) {
    if wanted.as_ref() == Some(current) {
        *wanted = None;
    }
}

/// Leaves a field alone if it would get its current value.
pub fn keep<T: PartialEq>(wanted: &mut Field<T>, current: Option<&T>) {
    if wanted.value() == current {
        *wanted = Field::Keep;
    }
}
