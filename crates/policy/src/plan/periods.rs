//! Warns when adding an assignment changes the period of an existing one, or cannot change it.

use super::draft::Draft;
use crate::model::moment::moment;
use crate::model::place::Bounds;

/// Whether an assignment holds now or will hold later.
pub(super) fn is_current(draft: &Draft<'_>, period: Bounds) -> bool {
    period.not_after.is_none_or(|end| draft.later(0) < end)
}

/// Warns that the period of `what` is replaced, unless it has expired or stays the same.
pub(super) fn warn_of_replaced(draft: &mut Draft<'_>, what: &str, old: Bounds, new: Bounds) {
    if old != new && is_current(draft, old) {
        let (old, new) = (describe(old), describe(new));
        draft.warn(format!("this replaces the period of {what}: {new} instead of {old}"));
    }
}

/// Warns that `what` does not get the requested period.
pub(super) fn warn_of_kept(draft: &mut Draft<'_>, what: &str, old: Bounds, new: Bounds) {
    if old != new {
        let old = describe(old);
        draft.warn(format!("{what} keeps its period, {old}: to change it, repeat the command"));
    }
}

fn describe(period: Bounds) -> String {
    match (period.not_before.map(moment), period.not_after.map(moment)) {
        (None, None) => "unlimited".to_owned(),
        (Some(from), None) => format!("from {from}"),
        (None, Some(until)) => format!("until {until}"),
        (Some(from), Some(until)) => format!("from {from} until {until}"),
    }
}
