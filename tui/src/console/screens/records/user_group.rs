//! The first rules and placed members of the selected user group, which its row does not have.

use bailiwick_admin::results::rules::{RuleRecord, WrittenRule};
use bailiwick_rpc::api::{PlacedMemberFilter, RowsRequest, RuleFilter};

use super::card::Card;
use super::overview::add_assignment;
use crate::console::screens::prelude::*;

const RULES: QueryKey = QueryKey::Data(View::UserGroups, u8::MAX - 9);
const PLACED_MEMBERS: QueryKey = QueryKey::Data(View::UserGroups, u8::MAX - 10);
/// The most rows in each section of the card.
const ROWS_MAX: usize = 20;

pub(super) fn queries(model: &Model) -> Vec<Query> {
    let Some(Item::UserGroup { group, .. }) = record(model) else { return Vec::new() };
    let group = Some(group.id.clone());
    let rules = RuleFilter { group: group.clone(), ..RuleFilter::written() };
    let members = PlacedMemberFilter { group, ..PlacedMemberFilter::default() };

    vec![
        Query::read(RULES, Read::Rules(first_rows(model, rules)), Fresh::OnChange),
        Query::read(
            PLACED_MEMBERS,
            Read::PlacedMembers(first_rows(model, members)),
            Fresh::OnChange,
        ),
    ]
}

pub(super) fn add_rules(card: &mut Card<'_>, model: &Model) {
    card.section("Rules");
    add_failure(card, model, RULES);
    let Some(Response::Rules(reply)) = response(model, RULES) else { return };

    for written in WrittenRule::all(reply.rows.iter().cloned()) {
        card.fact(written.rule.id.as_str(), RuleRecord::from(&written).describe());
    }
    if reply.next.is_some() {
        card.styled("", "and more: run `rule list`", model.theme.dim);
    }
}

pub(super) fn add_placed_members(card: &mut Card<'_>, model: &Model) {
    card.section("Members at places");
    add_failure(card, model, PLACED_MEMBERS);
    let Some(Response::PlacedMembers(reply)) = response(model, PLACED_MEMBERS) else { return };

    for member in &reply.rows {
        let places = std::slice::from_ref(&member.place);
        add_assignment(card, model, member.name.as_str(), Some(places), member.bounds);
    }
    if reply.next.is_some() {
        card.styled("", "and more: run `user-group show`", model.theme.dim);
    }
}

fn first_rows<Filter>(model: &Model, filter: Filter) -> RowsRequest<Filter> {
    let mut request = RowsRequest::new(model.org.clone(), filter, model.at());
    request.max = ROWS_MAX;
    request
}

/// The response to a query; `None` while the last one is about another group.
fn response(model: &Model, key: QueryKey) -> Option<&Response> {
    let (read, response) = model.requests.reply(key)?;
    queries(model).iter().any(|query| query.read == *read).then_some(response)
}

/// Adds a query's error to the card.
fn add_failure(card: &mut Card<'_>, model: &Model, key: QueryKey) {
    if let Some(error) = model.requests.error(key) {
        card.styled("", format!("▲ cannot be read: {error}"), model.theme.warn);
    }
}
