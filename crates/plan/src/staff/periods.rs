//! What adding an assignment does to the period of an existing one, and the warnings about that.

mod held;
mod replaced;

use bailiwick_model::moment::moment;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::temporary_places::lasts_for;

pub use self::replaced::lifted_end;
pub(crate) use self::replaced::warnings;
use crate::draft::Draft;

/// Whether an assignment holds now or will hold later.
pub(crate) fn is_current(draft: &Draft<'_>, period: Bounds) -> bool {
    period.not_after.is_none_or(|end| draft.later(0) < end)
}

/// Warns that `what` does not get the requested period.
pub(crate) fn warn_of_kept(draft: &mut Draft<'_>, what: &str, old: Bounds, new: Bounds) {
    if old != new {
        let old = describe(old);
        draft.warn(format!("{what} keeps its period, {old}: to change it, repeat the command"));
    }
}

/// The period of an assignment that is needed for `new`, and must not lose any of `old`. Warns if
/// that is longer than `new`. Fails if a gap lies between them, which one period cannot express.
pub(crate) fn unite(
    draft: &mut Draft<'_>,
    what: &str,
    old: Bounds,
    new: Bounds,
) -> Result<Bounds, Rejection> {
    let now = draft.later(0);
    if !is_current(draft, old) || lasts_for(new, old, now) {
        return Ok(new);
    }
    let Some(united) = union(old, new) else {
        let message = format!(
            "{what} is already assigned for a separate period, {}: choose a period that meets \
             it, or remove that assignment first",
            describe(old)
        );
        return Err(Rejection::new(RejectionCode::BoundsInvalid, message));
    };

    draft.warn(format!(
        "{what} is not shortened ({}): the requested period limits only the added places",
        describe(old)
    ));
    Ok(if lasts_for(old, new, now) { old } else { united })
}

/// The period that consists of two others; `None` if a gap lies between them.
pub fn union(one: Bounds, other: Bounds) -> Option<Bounds> {
    if ends_before(one, other) || ends_before(other, one) {
        return None;
    }
    Some(Bounds {
        not_before: one.not_before.min(other.not_before),
        not_after: one.not_after.zip(other.not_after).map(|(one, other)| one.max(other)),
    })
}

fn ends_before(first: Bounds, second: Bounds) -> bool {
    first.not_after.zip(second.not_before).is_some_and(|(end, start)| end < start)
}

fn describe(period: Bounds) -> String {
    match (period.not_before.map(moment), period.not_after.map(moment)) {
        (None, None) => "unlimited".to_owned(),
        (Some(from), None) => format!("from {from}"),
        (None, Some(until)) => format!("until {until}"),
        (Some(from), Some(until)) => format!("from {from} until {until}"),
    }
}
