//! Tells someone who requests a local limit what it would change at their own place.

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::RuleId;
use bailiwick_model::local_limits::{LimitCommand, copies, expand};
use bailiwick_model::not_found;
use bailiwick_model::outcome::Rejection;
use bailiwick_model::state::OrgState;

use super::checked;
use super::conversion::Family;
use crate::access::rules::invalid;
use crate::draft::Draft;

/// Checks and describes a request by what its author sees anyway: the rule, and the limits at the
/// places in and around their own.
pub(crate) fn describe(
    draft: &mut Draft<'_>,
    author: &Viewer,
    org: &OrgState,
    id: &RuleId,
    command: &LimitCommand,
) -> Result<(), Rejection> {
    let state = draft.state;
    let now = draft.later(0);
    let place = command.place();

    let is_visible = visible(author, state, &AccessRule::object_id(&org.org.org, id));
    let rule = copies::general_rule(org, id, now).filter(|_| is_visible);
    let rule = rule.ok_or_else(|| not_found::rule(id))?;
    if !place.is_known(org) || !author.knows_place(state, &place.to_string()) {
        return Err(not_found::place(place));
    }

    let command = &checked(draft, command)?;
    if !author.admin_rights(state).is_some_and(|rights| rights.reaches(place)) {
        return Ok(());
    }

    let family = Family::new(org, &rule, now);
    let present = family.limits();
    let mut limits = present.clone();
    limits.apply(command, now);

    let mut own = limits.clone();
    own.limits.retain(|limit| limit.place == *place);
    expand(org, &rule.id, own, state.clock, &draft.new_meta())
        .map_err(|it| invalid(&rule.id, it))?;

    let (start, period) = match command {
        LimitCommand::Set(limit) => (limit.start(now), limit.period()),
        LimitCommand::Remove { .. } => {
            let first = present.limits.difference(&limits.limits).next();
            first.map_or((now, String::new()), |limit| (limit.start(now), limit.period()))
        }
    };
    let before = family.amount_at(place, start);
    let after = limits.amount_at(org, &limits.written_terms(&rule.terms), place, start);
    if let Some((before, after)) = before.zip(after) {
        let change =
            if before == after { "as before".to_owned() } else { format!("instead of {before}") };
        draft.warn(format!(
            "if the request is approved, rule `{}` permits up to {after} {change} at \
             {place}{period}",
            rule.id
        ));
    }
    Ok(())
}
