//! Finds a changed decision in an impact, as its reader would: by subject, right and place.

use bailiwick_fixtures::people::people;
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_table::Table;
use bailiwick_policy::command::{EndpointRow, Field, PutMode, StoreRow};
use bailiwick_policy::entitlements::{Entitlement, What};
use bailiwick_policy::ids::{EntityId, Tick};
use bailiwick_policy::impact::{Impact, PeopleRow};
use bailiwick_policy::place::Place;
use bailiwick_policy::preview::preview;
use bailiwick_policy::state::OrgState;

use crate::administrators::contains;
use crate::histories::Question;

/// A decision that a change reverses.
#[derive(Debug)]
pub struct Change<'a> {
    pub subject: &'a str,
    pub question: Question,
    pub store: Place,
    pub is_gain: bool,
}

/// What an impact says about a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Mention {
    None,
    /// A row may have the change among the subjects or rights that it only counts.
    Counted,
    /// The store opens or closes.
    Store,
    /// A row names the subject, and the right at a place that has the store.
    Named,
}

impl Change<'_> {
    /// `org` is the side of the change that permits the request.
    pub fn mention_in(&self, impact: &Impact, org: &OrgState) -> Mention {
        let store = self.store.to_string();
        let mut places = impact.places.iter().filter(|row| row.opens == self.is_gain);
        let names_store = places.any(|row| row.examples.iter().any(|it| **it == *store));

        let in_rows = impact.people.iter().map(|row| self.mention_in_row(row, org));
        in_rows.chain(names_store.then_some(Mention::Store)).max().unwrap_or(Mention::None)
    }

    fn mention_in_row(&self, row: &PeopleRow, org: &OrgState) -> Mention {
        let (rights, right_count) = if self.is_gain {
            (&row.gained_examples, row.gained)
        } else {
            (&row.lost_examples, row.lost)
        };

        let names_subject = row.examples.iter().any(|it| **it == *self.subject);
        let names_right = rights.iter().any(|right| self.follows_from(right, org));
        let omits_subjects = row.subjects > row.examples.len() as u64;
        let omits_rights = right_count > rights.len() as u64;

        if names_subject && names_right {
            Mention::Named
        } else if (names_subject || omits_subjects) && (names_right || omits_rights) {
            Mention::Counted
        } else {
            Mention::None
        }
    }

    fn follows_from(&self, right: &Entitlement, org: &OrgState) -> bool {
        // At a store that moves, an impact names scopes and permissions, but not their endpoints.
        let admits_call = right.place == self.store && admits(&right.what, self.question, org);
        admits_call
            || (contains(org, &right.place, &self.store)
                && answers(&right.what, self.question, org))
    }
}

/// Whether a right is a scope or a permission that the endpoint of a call lists.
fn admits(right: &What, question: Question, org: &OrgState) -> bool {
    let Question::Call(method, path) = question else { return false };
    let called = org.endpoints.values().filter(|it| matches_call(it.id.as_str(), method, path));

    called.filter_map(|endpoint| endpoint.routes.as_ref()).any(|routes| match right {
        What::Scope(scope, ..) => routes.scopes.contains(scope),
        What::Permission(permission) => routes.permissions.contains(permission),
        _another_kind => false,
    })
}

/// Whether a right is the one that a question asks about.
fn answers(right: &What, question: Question, org: &OrgState) -> bool {
    match (right, question) {
        (What::Everything, _) => true,
        (What::Scope(scope, ..), Question::Scope(asked)) => scope.as_str() == asked,
        (What::Scope(scope, entity, _), Question::Action(asked)) => {
            let is_asked = |entity: &EntityId| asked.starts_with(&format!("action:{entity}/"));
            let lists_scope =
                |table: &Table| table.rows.iter().any(|row| row.scopes.contains(scope));
            entity.as_ref().is_some_and(is_asked)
                || org.tables().any(|(entity, table)| is_asked(entity) && lists_scope(table))
        }
        (What::Permission(permission), Question::Permission(asked)) => {
            permission.to_string() == asked
        }
        (What::Node(text), Question::Action(asked)) => names_action(text, asked),
        (What::Endpoint(endpoint), Question::Call(method, path)) => {
            matches_call(endpoint.as_str(), method, path)
        }
        _another_kind => false,
    }
}

/// Compares `action authzen.order/update if …` with `action:order/update?…`.
fn names_action(text: &str, asked: &str) -> bool {
    let named = text.strip_prefix("action ").and_then(|rest| rest.split(' ').next());
    let named = named.map(|name| name.trim_start_matches("authzen."));
    named.is_some() && named == asked.split([':', '?']).nth(1)
}

/// Compares `GET /v2/points/{}` with a call.
fn matches_call(endpoint: &str, method: &str, path: &str) -> bool {
    let call = format!("{method} {path}");
    let expected = Vec::from_iter(endpoint.split('/'));
    let actual = Vec::from_iter(call.split('/'));

    expected.len() == actual.len()
        && expected.iter().zip(&actual).all(|(part, segment)| *part == "{}" || part == segment)
}

#[test]
fn the_permission_gained_at_a_moved_store_stands_for_its_endpoints() {
    let mut world = people();
    let permissions = Field::To(vec![id("Member Care/Customer Profile:edit")]);
    let endpoint = EndpointRow { permissions, ..endpoint_row("PUT", "/v2/stores/config", "") };
    world.ok(put_endpoints(PutMode::Import, vec![endpoint]));

    let row = StoreRow { zone: Field::To(id("North")), ..StoreRow::new(id("south-1")) };
    let moving = [put_stores(PutMode::Edit, vec![row])];
    let impact = preview(&world.state, &operator(), &moving, Tick(world.now), true).impact;

    let mention = |method, path| {
        let question = Question::Call(method, path);
        let gain =
            Change { subject: "user:nor", question, store: id("store:south-1"), is_gain: true };
        gain.mention_in(&impact, world.acme_state())
    };
    assert_eq!(mention("PUT", "/v2/stores/config"), Mention::Named);
    assert!(mention("GET", "/v2/webhooks") < Mention::Named);
}
