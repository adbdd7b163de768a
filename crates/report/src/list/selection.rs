//! Lists of stores, tills and users that a selector narrows.

use bailiwick_decide::authority::visibility::{Viewer, Visibility};
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::report::list::{Item, List, ListQuery, Window};
use bailiwick_model::selector::{Selector, SelectorError};
use bailiwick_model::state::State;

use super::{filtered_window, list, list_users};
use crate::selector::{Matcher, UserMatcher, UserSelector};

/// Like [`list`], but reports an invalid selector instead of listing nothing.
pub fn try_list(
    state: &State,
    viewer: &Viewer,
    query: &ListQuery,
) -> Result<Window, SelectorError> {
    let Some((inner, text)) = query.list.as_selection() else {
        return Ok(list(state, viewer, query));
    };

    let visibility = Visibility::new(state, viewer);
    let code = query.org.as_ref().or(viewer.org()).filter(|org| viewer.sees_org(org.as_str()));
    let org = code.and_then(|code| visibility.state.orgs.get(code));
    let limit = query.limit.clamp(1, PAGE_ROWS_MAX);

    if *inner == List::Users {
        let selector: UserSelector = text.parse()?;
        let Some(org) = org else { return Ok(Window::default()) };
        let matcher = UserMatcher::new(&visibility, org, &selector);
        return Ok(list_users(&visibility, org, query, limit, |user| matcher.matches(user)));
    }

    let selector: Selector = text.parse()?;
    let (Some(org), List::Stores { .. } | List::Tills { .. }) = (org, inner) else {
        return Ok(Window::default());
    };

    let matcher = Matcher::new(&visibility, org, &selector)?;
    let matches = |item: &Item| match item {
        Item::Store { store, .. } => matcher.matches(store, None),
        Item::Till { till, .. } => {
            org.stores.get(&till.store).is_some_and(|store| matcher.matches(store, Some(&**till)))
        }
        _other => false,
    };
    Ok(filtered_window(state, viewer, query, limit, inner, matches))
}
