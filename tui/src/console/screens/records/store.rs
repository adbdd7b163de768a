//! The extra sections of an open store's overview: scheduled changes, follower, hours and staff.

use bailiwick_admin::results::rules::HoursList;
use bailiwick_admin::schedule::local_time;
use bailiwick_policy::object::{Store, User};
use bailiwick_policy::place::Place;
use bailiwick_policy::schedule::ScheduleStatus;
use bailiwick_rpc::api::{
    ApiError, HoursFilter, PlacedMemberFilter, RowsRequest, SchedulesRequest,
};
use bailiwick_rpc::call::{ScheduleObjects, ScheduleObjectsRequest};

use super::card::Card;
use super::overview::add_assignment;
use crate::console::filter::parse_users;
use crate::console::places;
use crate::console::screens::followers;
use crate::console::screens::prelude::*;
use crate::console::screens::stores::staff_filter;

const SCHEDULES: QueryKey = QueryKey::Data(View::Allocate, u8::MAX - 20);
const HOURS: QueryKey = QueryKey::Data(View::Allocate, u8::MAX - 21);
const STAFF: QueryKey = QueryKey::Data(View::Allocate, u8::MAX - 22);
const PLACED_MEMBERS: QueryKey = QueryKey::Data(View::Allocate, u8::MAX - 23);
/// The most users that are listed for each way of belonging to the store.
const USERS_MAX: usize = 20;

pub(super) fn queries(model: &Model, store: &Store) -> Vec<Query> {
    let place = Place::Store(store.code.clone());
    let schedules = SchedulesRequest { org: model.org.clone(), id: None, at: model.at() };
    let schedules = ScheduleObjectsRequest::new(schedules);
    let hours =
        RowsRequest::new(model.org.clone(), HoursFilter::Effective(place.clone()), model.at());

    let filter = PlacedMemberFilter { place: Some(place), ..PlacedMemberFilter::default() };
    let mut members = RowsRequest::new(model.org.clone(), filter, model.at());
    members.max = USERS_MAX;

    let mut queries = vec![
        Query::read(SCHEDULES, Read::ScheduleObjects(schedules), Fresh::OnChange),
        Query::read(HOURS, Read::Hours(hours), Fresh::OnChange),
        Query::read(PLACED_MEMBERS, Read::PlacedMembers(members), Fresh::OnChange),
    ];
    if let Ok((list, text)) = parse_users(&staff_filter(store)) {
        queries.push(Query::rows(model, STAFF, list, text).with(|query| query.limit = USERS_MAX));
    }
    queries.extend(followers::query(model));
    queries.extend(places::queries(model));
    queries
}

pub(super) fn add_sections(card: &mut Card<'_>, model: &Model, store: &Store) {
    card.section("Scheduled changes");
    add_schedules(card, model, store);

    card.section("Follower");
    add_followers(card, model, store);

    card.section("Opening hours");
    add_hours(card, model, store);

    card.section("Staff");
    add_staff(card, model, store);
    add_placed_members(card, model, store);
}

fn add_schedules(card: &mut Card<'_>, model: &Model, store: &Store) {
    let Some(Response::ScheduleObjects(reply)) = response_or_warn(card, model, store, SCHEDULES)
    else {
        return;
    };
    let store_id = ObjectId::Store(store.org.clone(), store.code.clone()).to_string();

    let all = reply.schedules.schedules.iter().zip(&reply.objects);
    for (schedule, objects) in all.filter(|(it, _)| it.status == ScheduleStatus::Pending) {
        let due = local_time(schedule.due, schedule.time_zone.as_deref());
        let text = format!("{due}: {}", schedule.change);

        if objects.ids.contains(&store_id) {
            card.styled("", text, model.theme.changed);
        } else if may_omit_stores(objects) {
            card.styled("", format!("{text} (may include this store)"), model.theme.dim);
        }
    }
}

/// A node lists only the first objects of a large change, in sorted order. If a truncated list ends
/// with a store, more stores may follow.
fn may_omit_stores(objects: &ScheduleObjects) -> bool {
    let is_truncated = objects.total > objects.ids.len() as u64;
    let is_store = |id: &String| matches!(id.parse::<Place>(), Ok(Place::Store(_)));
    is_truncated && objects.ids.last().is_some_and(is_store)
}

fn add_followers(card: &mut Card<'_>, model: &Model, store: &Store) {
    for row in followers::all(model) {
        if is_in_place(model, store, &row.settings.place) {
            let status = followers::status_cell(model, row);
            let text =
                format!("{} · last contact {}", status.text, followers::last_contact(model, row));
            card.styled(row.id.as_str(), text, status.style);
        }
    }
}

fn is_in_place(model: &Model, store: &Store, place: &Place) -> bool {
    let is_within = |key, code: &str| places::is_within(model, key, code, place.code());
    match place {
        Place::Org => true,
        Place::Zone(_) => {
            store.zone.as_ref().is_some_and(|zone| is_within(QueryKey::Zones, zone.as_str()))
        }
        Place::Concept(_) => store
            .concept
            .as_ref()
            .is_some_and(|concept| is_within(QueryKey::Concepts, concept.as_str())),
        Place::Store(code) => *code == store.code,
    }
}

fn add_hours(card: &mut Card<'_>, model: &Model, store: &Store) {
    let Some(Response::Hours(reply)) = response_or_warn(card, model, store, HOURS) else { return };

    let has_time_zone = store.details.as_ref().is_some_and(|it| it.time_zone.is_some());
    if !has_time_zone && !reply.rows.is_empty() {
        card.styled("", "▲ Without a time zone, the store counts as closed", model.theme.warn);
    }
    for hours in HoursList::from(reply.clone()).hours {
        card.fact(hours.date.as_deref().unwrap_or("Weekly"), hours.describe());
    }
}

fn add_staff(card: &mut Card<'_>, model: &Model, store: &Store) {
    let Some(Response::List(reply)) = response_or_warn(card, model, store, STAFF) else { return };

    for item in &reply.window.items {
        if let Item::User { user } = item {
            add_staff_member(card, model, user);
        }
    }

    if !reply.window.items.is_empty() {
        let key = model.keymap.key(Some(View::Allocate), "open");
        let whom = if reply.window.more_after { "these and more" } else { "them" };
        card.styled("", format!("Press {key} to list {whom} in Users."), model.theme.dim);
    }
}

fn add_staff_member(card: &mut Card<'_>, model: &Model, user: &User) {
    if !user.active {
        return card.styled(user.name.as_str(), "suspended", model.theme.warn);
    }

    let memberships = user.more().groups.iter();
    let groups = Vec::from_iter(memberships.map(|it| format!("user-group:{}", it.group)));
    let text = if groups.is_empty() { "·".to_owned() } else { groups.join(", ") };
    card.named(user.name.as_str(), text, model.theme.text);
}

fn add_placed_members(card: &mut Card<'_>, model: &Model, store: &Store) {
    let Some(Response::PlacedMembers(reply)) = response_or_warn(card, model, store, PLACED_MEMBERS)
    else {
        return;
    };

    for member in &reply.rows {
        let text = format!("{} · user-group:{}", member.name, member.group);
        add_assignment(card, model, &text, None, member.bounds);
    }
    if reply.next.is_some() {
        card.styled("", "and more members of user groups", model.theme.dim);
    }
}

/// The response to a query, unless it is about another store. A failure is added to the card.
fn response_or_warn<'a>(
    card: &mut Card<'_>,
    model: &'a Model,
    store: &Store,
    key: QueryKey,
) -> Option<&'a Response> {
    if let Some(error) = model.requests.error(key)
        && error.code() != ApiError::FORBIDDEN
    {
        card.styled("", format!("▲ cannot be read: {error}"), model.theme.warn);
    }

    let (read, response) = model.requests.reply(key)?;
    queries(model, store).iter().any(|query| query.read == *read).then_some(response)
}
