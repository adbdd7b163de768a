//! Lists the rules and the opening hours that the caller may see.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::ids::{RuleId, UserId};
use bailiwick_policy::model::access_rule::{AccessRule, RuleAction};
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::model::local_limits::LocalLimits;
use bailiwick_policy::object::{Meta, Object};
use bailiwick_policy::place::{Place, cover};
use bailiwick_policy::reach::Reach;
use bailiwick_policy::state::OrgState;
use bailiwick_rpc::api::{HoursFilter, ObjectRowsReply, RowsReply, RowsRequest, RuleFilter};

use crate::page::page_at;
use crate::rows::Listing;
use crate::{Context, Read, Snapshot};

impl Read for RowsRequest<RuleFilter> {
    async fn serve(self, cx: Context) -> Result<ObjectRowsReply, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, rules).await
    }
}

impl Read for RowsRequest<HoursFilter> {
    async fn serve(self, cx: Context) -> Result<ObjectRowsReply, Error> {
        cx.evaluate(page_at(self.cursor.as_deref(), &self.at)?, self, hours).await
    }
}

fn rules(snapshot: &Snapshot, request: RowsRequest<RuleFilter>) -> Result<ObjectRowsReply, Error> {
    let listing = Listing::new(snapshot, &request)?;
    let org = listing.org;
    let RuleFilter { id, group, allow, user, place, as_written } = &request.filter;
    if let Some(place) = place {
        listing.require_place(place)?;
    }
    let held = user.as_ref().map(|user| held_rules(&listing, user)).transpose()?;

    // A derived rule stands for the rule that has its limit.
    let listed_id = |id: &RuleId| if *as_written { org.written_id(id).clone() } else { id.clone() };
    let held = held.map(|held| BTreeSet::from_iter(held.into_iter().map(listed_id)));
    let is_visible = |id: &RuleId| listing.sees(&AccessRule::object_id(listing.code(), id));
    let id = id.as_ref().map(|id| if is_visible(id) { listed_id(id) } else { id.clone() });

    let all: Vec<Arc<AccessRule>> = if *as_written {
        org.written_rules().collect()
    } else {
        org.rules.iter().cloned().collect()
    };
    let rules = all.into_iter().filter(|rule| {
        id.as_ref().is_none_or(|id| *id == rule.id)
            && group.as_ref().is_none_or(|group| *group == rule.terms.group)
            && allow.as_ref().is_none_or(|text| names_action(text, &rule.terms.allow))
            && held.as_ref().is_none_or(|held| held.contains(&rule.id))
            && place.as_ref().is_none_or(|place| applies_at(org, rule, place))
            && is_visible(&rule.id)
    });

    // A rule and its limits count as one row, so that no page separates them.
    let page = listing.page(rules, |rule| {
        let limits = as_written.then(|| written_limits(org, &rule)).flatten();
        Vec::from_iter([Object::Rule(rule)].into_iter().chain(limits))
    });
    Ok(RowsReply::new(page.rows.concat(), page.next, page.revision))
}

/// The attachment with a rule's limits, without what is derived from them.
fn written_limits(org: &OrgState, rule: &AccessRule) -> Option<Object> {
    let limits = LocalLimits::new(org.local_limits(&rule.id)?.limits.iter().cloned());

    (!limits.limits.is_empty()).then(|| limits.into_stored(&rule.org, &rule.id, Meta::default()))
}

/// The rules that a user holds at some place, now or later.
fn held_rules<'a>(listing: &Listing<'a>, user: &UserId) -> Result<BTreeSet<&'a RuleId>, Error> {
    let org = listing.org;
    let user = listing.require_user(user)?;

    let held = org.rules_of(user).filter(|held| {
        held.bounds.not_after.is_none_or(|end| end > listing.state.clock)
            && !is_excepted(org, held.rule, &held.reach(org, user))
    });
    Ok(held.map(|held| &held.rule.id).collect())
}

fn names_action(text: &str, allow: &RuleAction) -> bool {
    match text.split_once('/') {
        Some((entity, action)) => *allow.entity == *entity && *allow.action == *action,
        None => *allow.entity == *text,
    }
}

fn applies_at(org: &OrgState, rule: &AccessRule, place: &Place) -> bool {
    let shared = rule.terms.reach().and(org, &Reach::of_places(std::slice::from_ref(place)));
    !is_excepted(org, rule, &shared)
}

/// Whether the rule's exceptions leave nothing of a reach, which is true of an empty one.
fn is_excepted(org: &OrgState, rule: &AccessRule, reach: &Reach) -> bool {
    reach.places(org).iter().all(|place| cover(&rule.terms.except, org, place))
}

fn hours(snapshot: &Snapshot, request: RowsRequest<HoursFilter>) -> Result<ObjectRowsReply, Error> {
    let listing = Listing::new(snapshot, &request)?;
    let org = listing.org;

    let hours: Box<dyn Iterator<Item = Arc<Hours>>> = match &request.filter {
        HoursFilter::All => {
            Box::new(org.hours.values().filter(|hours| sees_hours(&listing, hours)).cloned())
        }
        HoursFilter::Own(place) => {
            require_hours_of(&listing, place)?;
            let from_place = org.hours.range((place.clone(), None)..).map(|(_, hours)| hours);
            Box::new(from_place.take_while(|hours| hours.place == *place).cloned())
        }
        HoursFilter::Effective(place) => {
            require_hours_of(&listing, place)?;
            let effective = org.effective_hours(place).into_iter();
            Box::new(effective.map(|hours| without_hidden_place(&listing, hours, place)))
        }
    };
    Ok(listing.page(hours, Object::Hours))
}

fn sees_hours(listing: &Listing<'_>, hours: &Hours) -> bool {
    listing.sees(&Hours::object_id(&hours.org, &hours.place, hours.opening.date()))
}

/// Callers also see the hours of the places above their own, although not those places.
fn require_hours_of(listing: &Listing<'_>, place: &Place) -> Result<(), Error> {
    if let Place::Concept(_) = place {
        return Err(Error::BadRequest(format!(
            "`{place}` cannot have opening hours: name a store, a zone or `org`"
        )));
    }

    let id = Hours::object_id(listing.code(), place, None);
    if place.is_known(listing.org) && listing.sees(&id) {
        return Ok(());
    }
    listing.require_place(place)
}

/// Omitting the hours of a hidden place would make the inheriting place look closed.
fn without_hidden_place(listing: &Listing<'_>, hours: &Arc<Hours>, heir: &Place) -> Arc<Hours> {
    if sees_hours(listing, hours) {
        return hours.clone();
    }
    Arc::new(Hours { place: heir.clone(), ..Hours::clone(hours) })
}
