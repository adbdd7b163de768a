//! Requests for opening hours, rules and corrected names.

use bailiwick_fixtures::proposals::{approve, propose};
use bailiwick_fixtures::sequences;
use bailiwick_policy::command::UserRow;
use bailiwick_policy::outcome::{Outcome, RejectionCode};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::auditors::add_user;
use super::sequences::{WORLD, command};
use super::*;

fn rename(user: &str) -> Command {
    put_users(PutMode::Edit, vec![name_row(user)])
}

fn name_row(user: &str) -> UserRow {
    UserRow { name: Some(id("Kim Hale")), ..UserRow::new(id(user)) }
}

fn with_rule() -> World {
    let mut world = chain();
    world.ok(rule("refund", "Cashiers", "refund/issue", &[]));
    world.ok(weekly_hours("store:york", &["Mon 08:00-20:00"]));
    world
}

#[test]
fn hours_a_rule_and_a_name_can_be_requested() {
    let hours = weekly_hours("store:york", &["Sun 10:00-16:00"]);

    for change in [hours, rule_except("refund", &["store:york"]), rename("kim")] {
        let mut world = with_rule();
        assert!(world.clone().ok(change.clone()).changed);

        let request = world.proposed("acme-max", change.clone());
        assert_eq!(
            world.rejection_code("acme-nor", approve(request)),
            RejectionCode::ProposalUnknown
        );
        world.ok_as(by("acme-bob"), approve(request));
        assert!(!world.ok(change).changed);
    }
}

#[test]
fn an_address_cannot_be_requested_with_a_name() {
    let row = UserRow { email: Field::To("max@x.example".into()), ..name_row("kim") };
    let request = propose(put_users(PutMode::Edit, vec![row]));

    assert_eq!(chain().rejection_code("acme-max", request), RejectionCode::OwnerOnly);
}

#[test]
fn a_request_conflicts_with_a_later_change_of_its_rule_or_hours() {
    let exceptions = ["store:york", "store:deal"].map(|it| rule_except("refund", &[it]));
    let hours = ["Sun 10:00-16:00", "Sat 10:00-16:00"].map(|it| weekly_hours("store:york", &[it]));

    for changes in [exceptions, hours] {
        let mut world = with_rule();
        let [first, second] = changes.map(|change| world.proposed("acme-max", change));

        world.ok_as(by("acme-bob"), approve(first));
        assert_eq!(world.rejection_code("acme-bob", approve(second)), RejectionCode::Conflict);
    }
}

fn any_request() -> impl Strategy<Value = Command> {
    prop_oneof![
        4 => command(),
        1 => sequences::command(),
        1 => select(&["kim", "lee", "nobody"][..]).prop_map(rename),
    ]
}

/// The reply to a request of `ray`, without its revision.
fn reply(world: &World, request: &Command) -> Result<Vec<String>, String> {
    let executed = world.clone().try_as(by("acme-ray"), propose(request.clone()));

    for change in &executed.changes {
        let id = change.id().map(|id| id.subject());
        assert!(matches!(id, Some(ObjectId::Proposal(..))), "{request:?} changed {change:?}");
    }

    match executed.outcome {
        Outcome::Committed { warnings, .. } => {
            Ok(warnings.iter().map(ToString::to_string).collect())
        }
        Outcome::Rejected(rejection) => Err(rejection.to_string()),
    }
}

proptest! {
    /// `ray` has no right, and the commands change neither him nor his store.
    #[test]
    fn a_request_grants_nothing_and_its_reply_is_independent_of_hidden_objects(
        hidden in vec(command(), 1..12),
        requests in vec(any_request(), 8),
    ) {
        let mut before = WORLD.clone();
        add_user(&mut before, "ray", "store:nice");

        let mut after = before.clone();
        after.ok(bailiwick_fixtures::people::forced(user_id("lee")));
        for command in hidden {
            after.try_as(operator(), command);
        }

        for request in requests {
            prop_assert_eq!(reply(&before, &request), reply(&after, &request), "{:?}", request);
        }
    }
}
