//! Who holds a rule, and what a placed membership grants: decisions, usage and explanations.

use bailiwick_fixtures::ac;
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::{create_set, give, places};
use bailiwick_fixtures::world::{World, id};
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::command::{EndpointRow, Verb};
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::request::{
    Ask, Context, EntityAction, Obligations, Reason, Request, Subject,
};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{decide, evaluate};
use bailiwick_policy::explain::{Explanation, explain, explain_selected};
use bailiwick_policy::index::Index;
use bailiwick_policy::model::access_rule::RuleTerms;
use bailiwick_policy::object::{Audience, Delta};
use bailiwick_policy::permission::Action;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::scopes;
use bailiwick_policy::usage::{Used, listed, used_by};

const TILL: Ask<'static> = Ask::Rule { rule: "till" };
const BRANDS: Ask<'static> = Ask::Scope { scope: "brand.brand_read" };

/// The chain, in which cashiers may refund up to 50.
fn world() -> World {
    let mut world = chain();
    world.ok(rule("till", "cashiers", "refund/issue", &["resource.amount in 0..50"]));
    world
}

fn grant_scope(world: &mut World, group: &str, scope: &str) {
    world.ok(ac::create_control(group, &[scope]));
    world.ok(ac::give(group, &[group]));
}

/// An empty place means that the request names none.
fn request<'a>(user: &'a str, ask: Ask<'a>, place: &'a str) -> Request<'a> {
    let context = Context { place: (!place.is_empty()).then_some(place), ..Context::default() };
    Request { org: "acme", subject: Subject::User(user), ask, context }
}

/// The reason on which the index and the reference evaluator agree.
fn reason(world: &World, user: &str, ask: Ask<'_>, place: &str) -> Reason {
    ac::answer(world, &format!("user:{user}"), ask, request(user, ask, place).context).reason
}

fn explain_refund(world: &World, user: &str, place: &str, amount: &str) -> Explanation {
    let mut resource = ActionResource::new("refund", "issue");
    resource.insert("resource.amount", Value::parse(amount)).expect("a property");

    let state = &world.state;
    let asked = Asked::Action(Box::new(resource));
    let target = asked.target(state, "acme", request(user, TILL, place).context, || None);
    let selected = target.select("acme", Subject::User(user), |it| evaluate::decide(state, it));
    explain_selected(state, &asked, &selected)
}

#[test]
fn members_and_owners_hold_a_rule_only_at_its_places() {
    let mut world = world();
    assert_eq!(reason(&world, "kim", TILL, ""), Reason::OutOfScope);
    assert_eq!(reason(&world, "ann", TILL, ""), Reason::PermitScope);

    world.ok(rule_at("till", &["zone:north"]));
    for (user, place, expected) in [
        ("kim", "store:york", Reason::PermitScope),
        ("kim", "store:deal", Reason::OutOfScope),
        ("lee", "store:nice", Reason::OutOfScope),
        ("joe", "store:york", Reason::ScopeMissing),
        ("ann", "store:deal", Reason::PermitScope),
        ("ann", "store:nice", Reason::OutOfScope),
        ("ann", "", Reason::OutOfScope),
    ] {
        assert_eq!(reason(&world, user, TILL, place), expected, "{user} at {place}");
    }
}

#[test]
fn a_request_cannot_name_a_rule_to_skip_its_tests() {
    assert!(Asked::parse("use", "rule:till").is_err());
}

#[test]
fn the_index_starts_and_ends_rules_and_placed_memberships() {
    let mut world = chain();
    let limited = RuleTerms { bounds: days(1, 4), ..terms("cashiers", "refund/issue", &[]) };
    world.ok(set_rule("till", limited));
    world.ok(loan("joe", "cashiers", "store:deal", days(2, 3)));
    let mut index = Index::build(&world.state);

    for (day, expected) in
        [(1, [true, false]), (2, [true, true]), (3, [true, false]), (4, [false, false])]
    {
        world.advance_to_day(day);
        index.apply(&world.state, &[]);

        let decisions =
            ["ann", "joe"].map(|user| decide(&index, &request(user, TILL, "store:deal")));
        assert_eq!(decisions.map(|it| it.reason == Reason::PermitScope), expected, "day {day}");
    }
}

#[test]
fn a_new_rule_rewrites_no_user_in_the_index() {
    let mut index = Index::build(&chain().state);
    let written = index.written();

    let world = world();
    let after = world.acme_state().rules.get("till").map(|rule| (**rule).clone().into());
    index.apply(&world.state, &[Delta { before: None, after }]);

    assert_eq!(index.written() - written, 2, "the change itself, and the rule");
    assert_eq!(decide(&index, &request("kim", TILL, "store:york")).reason, Reason::PermitScope);
}

#[test]
fn ac_4_default_scopes_need_an_access_control_and_stay_at_the_place_of_a_loan() {
    let mut world = world();
    world.ok(ac::create_entity("boat"));
    let scope = world.state.platform.defaults_of(Audience::Employee)[0].clone();
    let asks = [
        Ask::Scope { scope: scope.as_str() },
        Ask::Entity { entity: "boat", action: EntityAction::View },
    ];
    for ask in asks {
        assert_eq!(reason(&world, "kim", ask, "store:york"), Reason::ScopeMissing);
    }

    grant_scope(&mut world, "managers", "brand.brand_read");
    world.ok(loan("kim", "managers", "store:deal", Bounds::ALWAYS));
    for ask in asks {
        assert!(matches!(
            reason(&world, "kim", ask, "store:deal"),
            Reason::PermitScope | Reason::PermitOwn
        ));
        assert_eq!(reason(&world, "kim", ask, "store:york"), Reason::OutOfScope);
    }
}

#[test]
fn um_2_a_loan_grants_one_group_and_reports_its_scopes_at_the_host() {
    let mut world = world();
    grant_scope(&mut world, "managers", "brand.brand_read");
    world.ok(loan("kim", "managers", "store:deal", Bounds::ALWAYS));

    assert_eq!(reason(&world, "kim", BRANDS, "store:deal"), Reason::PermitScope);
    assert_eq!(reason(&world, "kim", BRANDS, "store:york"), Reason::OutOfScope);
    assert_eq!(reason(&world, "kim", TILL, "store:deal"), Reason::OutOfScope);

    let host = places(&["store:deal"]);
    assert_eq!(explain(&world.state, &request("kim", BRANDS, "")).places, host);
    let org = world.acme_state();
    for list in [scopes::of_user, scopes::granted_to] {
        let held = list(&world.state, org, &org.users["kim"]);
        assert!(!held.is_empty() && held.iter().all(|it| *it.places == *host), "{held:?}");
    }
}

#[test]
fn ac_8_required_scopes_unite_over_both_kinds_of_membership() {
    let mut world = world();
    grant_scope(&mut world, "managers", "brand.brand_read");
    grant_scope(&mut world, "cashiers", "label.label_read");
    let row = ac::scoped("GET", "/both", &["brand.brand_read", "label.label_read"]);
    world.ok(ac::import(vec![EndpointRow { all_scopes: Some(true), ..row }]));
    world.ok(loan("nor", "cashiers", "store:deal", Bounds::ALWAYS));
    world.ok(loan("nor", "cashiers", "store:nice", Bounds::ALWAYS));

    let both = Ask::Endpoint { method: "GET", path: "/both" };
    assert_eq!(reason(&world, "nor", both, "store:deal"), Reason::PermitScope);
    assert_eq!(reason(&world, "nor", both, "store:york"), Reason::OutOfScope);
    assert_eq!(reason(&world, "nor", both, "store:nice"), Reason::OutOfScope);
    assert_eq!(explain(&world.state, &request("nor", both, "")).places, places(&["store:deal"]));
}

#[test]
fn um_21_a_loan_unmasks_customers_only_at_its_place() {
    let mut world = world();
    let module = "Member Care/Customer Profile";
    world.ok(create_set("Profiles", &[(module, "V")]));
    world.ok(create_set("Personal", &[("Member Care/Customer PII", "V")]));
    world.ok(give("nor", "Profiles", "zone:north"));
    world.ok(group_sets("cashiers", Verb::Add, vec![at("Personal", &["org"])]));
    world.ok(loan("nor", "cashiers", "store:deal", Bounds::ALWAYS));

    let ask = Ask::Module { module, action: Action::View };
    for (place, is_masked) in [("store:deal", false), ("store:york", true), ("", true)] {
        let decision = ac::answer(&world, "user:nor", ask, request("nor", ask, place).context);
        assert_eq!(decision.reason, Reason::PermitSet);
        assert_eq!(decision.obligations.contains(Obligations::MASK), is_masked, "{place}");
    }
}

#[test]
fn a_permit_by_a_rule_or_a_loan_uses_the_membership() {
    let mut world = world();
    grant_scope(&mut world, "cashiers", "brand.brand_read");
    world.ok(loan("joe", "cashiers", "store:deal", Bounds::ALWAYS));
    let membership = |user| Used::Membership(id(user), id("cashiers"));

    for (request, expected) in [
        (request("kim", TILL, "store:york"), membership("kim")),
        (request("joe", TILL, "store:deal"), membership("joe")),
        (request("joe", BRANDS, "store:deal"), membership("joe")),
        (request("ann", TILL, "store:deal"), Used::Owner(id("ann"))),
    ] {
        assert!(used_by(&world.state, &request).contains(&expected), "{request:?}");
    }

    let at_host = listed(&world.state, world.acme_state(), Some("store:deal"), None, 10);
    assert_eq!(at_host.grants, [membership("joe")]);
}

#[test]
fn an_explanation_names_the_rule_its_places_and_its_tests() {
    let mut world = world();
    world.ok(rule_at("till", &["zone:north"]));
    world.ok(loan("joe", "cashiers", "store:deal", Bounds::ALWAYS));

    for (user, place, amount, expected) in [
        ("kim", "store:york", "20", "rule:till through user-group:cashiers at zone:north"),
        ("kim", "store:york", "20", "resource.amount in 0..50"),
        ("ann", "store:york", "20", "rule:till through owner at zone:north"),
        (
            "joe",
            "store:deal",
            "20",
            "a membership at store:deal, user-group:cashiers at store:deal",
        ),
        ("kim", "", "20", "the request names no place"),
        ("max", "store:york", "20", "not a current member of the user group of rule `till`"),
        ("kim", "store:york", "70", "till"),
    ] {
        let sentence = explain_refund(&world, user, place, amount).sentence;
        assert!(sentence.contains(expected), "{sentence}");
    }
}

#[test]
fn an_explanation_says_that_a_rule_is_not_in_force() {
    let mut world = chain();
    let limited = RuleTerms { bounds: days(1, 2), ..terms("cashiers", "refund/issue", &[]) };
    world.ok(set_rule("till", limited));
    let sentence = |world: &World| explain_refund(world, "kim", "store:york", "1").sentence;

    assert_eq!(sentence(&world), "rule `till` has not started yet");
    world.advance_to_day(2);
    assert_eq!(sentence(&world), "rule `till` has expired");
}

#[test]
fn a_denial_is_explained_by_the_subjects_own_rule_rather_than_another_groups() {
    let mut world = chain();
    let till = terms("cashiers", "refund/issue", &["resource.amount in 0..50", "store is open"]);
    world.ok(set_rule("till", till));
    world.ok(rule("desk", "managers", "refund/issue", &["resource.amount in 0..500"]));
    world.ok(loan("kim", "cashiers", "store:deal", Bounds::ALWAYS));

    let explanation = explain_refund(&world, "kim", "", "20");
    assert_eq!(explanation.reason, Reason::OutOfScope);
    assert_eq!(
        explanation.sentence,
        "the request names no place, and `user:kim` holds rule:till only at some places"
    );
    assert!(explanation.remedies.is_empty(), "{:?}", explanation.remedies);

    let limited = RuleTerms { bounds: days(0, 1), ..terms("cashiers", "refund/issue", &[]) };
    world.ok(set_rule("till", limited));
    world.advance_to_day(2);
    assert_eq!(
        explain_refund(&world, "kim", "store:york", "20").sentence,
        "rule `till` has expired"
    );
}

#[test]
fn the_remedy_for_a_rule_is_a_membership_that_permits_the_request() {
    let mut world = world();
    world.ok(rule("south", "cashiers", "refund/issue", &[]));
    world.ok(rule_at("south", &["zone:south"]));
    world.ok(loan("lee", "cashiers", "store:deal", days(1, 2)));

    for (user, place, amount, expected) in [
        ("joe", "store:york", "20", Some(staff("cashiers", Verb::Add, &["joe"]))),
        ("kim", "store:deal", "20", Some(loan("kim", "cashiers", "store:deal", Bounds::ALWAYS))),
        ("joe", "store:york", "70", None),
        ("kim", "", "20", None),
        ("lee", "store:deal", "20", None),
    ] {
        let remedies = explain_refund(&world, user, place, amount).remedies;
        let commands: Vec<_> = remedies.into_iter().flat_map(|it| it.commands).collect();
        assert_eq!(commands, Vec::from_iter(expected), "{user} at {place}");
    }
}
