//! Pages through a list in the order that people expect, although the state has it in byte order.

use bailiwick_pdp::Error;
use bailiwick_policy::limits::{PAGE_ROWS_MAX, SORTED_ROWS_MAX};
use bailiwick_policy::name::compare;
use bailiwick_policy::report::list::{Anchor, Item, ListQuery, Window};
use bailiwick_rpc::call::ListRequest;

/// The window that a request asks for. `read` returns windows in byte order.
pub(crate) fn window(
    request: &ListRequest,
    read: impl Fn(&ListQuery) -> Result<Window, Error>,
) -> Result<Window, Error> {
    let query = &request.query;
    let plain = read(query)?;
    let is_whole = !plain.more_before && !plain.more_after;
    let is_too_long = plain.total.is_some_and(|total| total > SORTED_ROWS_MAX as u64);
    if !request.is_for_display || is_whole || is_too_long {
        return Ok(plain);
    }

    let Some(mut rows) = read_all(query, read)? else { return Ok(plain) };
    rows.sort_by(|(left, _), (right, _)| compare(left, right));

    let limit = query.limit.clamp(1, PAGE_ROWS_MAX);
    let before = |key: &str| rows.partition_point(|(own, _)| compare(own, key).is_lt());
    let through = |key: &str| rows.partition_point(|(own, _)| compare(own, key).is_le());
    let from = |start: usize| start..rows.len().min(start + limit);
    let until = |end: usize| end.saturating_sub(limit)..end;
    let range = match &query.anchor {
        Anchor::Start => from(0),
        Anchor::From(key) => from(before(key)),
        Anchor::After(key) => from(through(key)),
        Anchor::Before(key) => until(before(key)),
        Anchor::End => until(rows.len()),
    };

    Ok(Window {
        more_before: range.start > 0,
        more_after: range.end < rows.len(),
        items: rows.drain(range).map(|(_, item)| item).collect(),
        total: plain.total,
    })
}

/// All rows of a list with their keys, or `None` if they are too many to sort.
fn read_all(
    query: &ListQuery,
    read: impl Fn(&ListQuery) -> Result<Window, Error>,
) -> Result<Option<Vec<(String, Item)>>, Error> {
    let mut page = ListQuery { anchor: Anchor::Start, limit: PAGE_ROWS_MAX, ..query.clone() };
    let mut rows = Vec::new();
    while rows.len() < SORTED_ROWS_MAX {
        let window = read(&page)?;
        let last = window.items.last().map(Item::key).filter(|_| window.more_after);
        rows.extend(window.items.into_iter().map(|item| (item.key(), item)));

        let Some(last) = last else { return Ok(Some(rows)) };
        page.anchor = Anchor::After(last);
    }
    Ok(None)
}
