//! Rules, opening hours, placed memberships and `may-assign` in policy files.

use serde_json::{Value, json};

use super::*;
use crate::testing::{NOW, TestBackend, acme};
use crate::yaml::Budget;

const POLICY: &str = "
org: {default-group: POS}
zones: {coast: {name: Coast}, kent: {name: Kent, parent: coast}}
stores: {deal: {name: Deal, zone: kent}, dover: {name: Dover}, rye: {name: Rye}}
user-groups: {cashiers: {name: Cashiers}, managers: {name: Managers, may-assign: [cashiers]}}
rules:
  till: {group: cashiers, allow: refund/issue, if: [store is open], except: ['store:rye']}
hours:
  org: {weekly: [Mon-Sat 08:00-20:00], 2040-12-25: []}
  zone:coast: {weekly: [Mon-Fri 08:00-20:00]}
  zone:kent: {weekly: [Mon-Thu 08:00-20:00]}
  store:deal: {weekly: [], 2040-12-24: ['08:00-12:00']}
users:
  kim:
    name: Kim
    type: standard
    places: ['zone:coast']
    groups: [{id: cashiers}]
    groups-at: [{id: cashiers, at: ['store:dover'], until: 2040-01-07}]
";

fn chain() -> TestBackend {
    let backend = TestBackend::new();
    apply(&backend, POLICY, false);
    backend
}

fn commands(state: &State, text: &str, prune: bool) -> Vec<Command> {
    let options = ApplyOptions { prune, ..ApplyOptions::default() };
    plan(load(text.as_bytes(), Budget::LOCAL).unwrap(), state, &acme(), options).unwrap()
}

/// Applies a file, and returns the IDs of the changed objects in order.
fn apply(backend: &TestBackend, text: &str, prune: bool) -> Vec<String> {
    let commands = commands(&backend.cluster().state, text, prune);
    commands.iter().for_each(|command| backend.given(command.clone()));

    let changes = commands.iter().flat_map(batches::changes_of);
    changes.map(|change| change.id().unwrap().to_string()).collect()
}

fn exported(state: &State) -> Value {
    export(Caller::Operator, state, &acme()).unwrap().to_json().unwrap()
}

fn policy(backend: &TestBackend) -> Value {
    exported(&backend.cluster().state)
}

#[test]
fn an_entry_changes_the_given_fields_in_their_stored_form() {
    let backend = chain();
    let file = "rules: {till: {group: managers, allow: refund/void, at: ['zone:kent', org], \
                except: ['store:rye', 'store:deal', 'store:rye']}}";
    apply(&backend, file, false);

    let expected = json!({
        "group": "managers", "allow": "refund/void", "if": ["store is open"], "at": ["org"],
        "except": ["store:deal", "store:rye"], "from": null, "until": null,
    });
    assert_eq!(policy(&backend)["rules"]["till"], expected);
    assert!(apply(&backend, file, false).is_empty());
}

#[test]
fn only_an_explicit_value_lifts_a_restriction_of_a_rule() {
    let backend = chain();
    let original = policy(&backend);
    apply(
        &backend,
        "rules: {till: {at: ['zone:kent'], from: 2039-01-01, until: 2040-01-01}}",
        false,
    );
    assert!(
        apply(&backend, "rules: {till: {group: cashiers, allow: refund/issue}}", true).is_empty()
    );

    apply(&backend, "rules: {till: {if: [], except: []}}", false);
    let lifted = &policy(&backend)["rules"]["till"];
    assert_eq!([&lifted["if"], &lifted["except"]], [&json!([]); 2]);

    apply(&backend, &original.to_string(), false);
    assert_eq!(policy(&backend), original);
}

#[test]
fn null_removes_what_it_names_and_pruning_what_a_section_omits() {
    let loans = "attachment:placed-memberships:user:kim";
    let cases: [(&str, bool, &[&str]); 9] = [
        ("rules: {till: null, absent: null}", false, &["rule:till"]),
        ("rules: {till: null}", true, &["rule:till"]),
        ("rules: {}", true, &["rule:till"]),
        ("rules: {}\nhours: {org: {}}", false, &[]),
        ("hours: {org: {2040-12-25: null}}", false, &["hours:org:2040-12-25"]),
        ("hours: {org: null}", false, &["hours:org:weekly", "hours:org:2040-12-25"]),
        ("users: {kim: {groups: []}}", false, &["user:kim"]),
        ("users: {kim: {groups-at: null}}", false, &[loans]),
        (
            "user-groups: {managers: {may-assign: null}}",
            false,
            &["attachment:may-assign:user-group:managers"],
        ),
    ];
    for (file, prune, changed) in cases {
        assert_eq!(apply(&chain(), file, prune), changed, "{file}");
    }
}

#[test]
fn a_pruned_object_takes_its_hours_and_loans_along() {
    let backend = chain();
    apply(&backend, "stores: {dover: {}, rye: {}}\nusers: {ada: {}}", true);

    let org = backend.cluster().state.orgs["acme"].clone();
    assert_eq!((org.hours.len(), org.attachments.all_placed_memberships().count()), (4, 0));
}

#[test]
fn hours_are_set_by_precedence_before_rules_and_removed_in_reverse() {
    let mut expected = vec![
        "hours:store:deal:2040-12-24",
        "hours:org:2040-12-25",
        "hours:store:deal:weekly",
        "hours:zone:kent:weekly",
        "hours:zone:coast:weekly",
        "hours:org:weekly",
        "rule:till",
    ];
    let backend = TestBackend::new();
    let mut changed = apply(&backend, POLICY, false);
    changed.retain(|id| expected.contains(&id.as_str()));
    assert_eq!(changed, expected);

    expected.reverse();
    assert_eq!(apply(&backend, "rules: {}\nhours: {'store:deal': null}", true), expected);
}

#[test]
fn a_pruned_rule_goes_before_new_members_join_its_group() {
    let user = "{name: New, type: standard, places: [org], groups: [{id: cashiers}]}";
    let users: Vec<String> = (0..1_000).map(|n| format!("u{n}: {user}")).collect();
    let file = format!("rules: {{}}\nusers: {{ada: {{}}, kim: {{}}, {}}}", users.join(", "));

    let commands = commands(&chain().cluster().state, &file, true);
    assert_eq!(commands.len(), 2);
    assert_eq!(batches::changes_of(&commands[0])[0].id().unwrap().to_string(), "rule:till");
}

#[test]
fn a_file_cannot_prune_an_excepted_store_or_the_host_of_a_loan() {
    let Standalone { state, operator, .. } =
        Standalone::new(POLICY.as_bytes(), Some("acme"), NOW).unwrap();
    let actor = bailiwick_policy::command::Actor::Credential(operator);

    for file in ["stores: {deal: {}, dover: {}}", "stores: {deal: {}, rye: {}}"] {
        let commands = commands(&state, file, true);
        let result = bailiwick_policy::preview::preview(&state, &actor, &commands, NOW, false);
        let (_, rejection) = result.rejected.expect(file);
        assert!(rejection.code_name().ends_with("_in_use"), "{rejection}");
    }
}

#[test]
fn an_export_gives_times_as_comments_and_can_omit_the_people() {
    let backend = chain();
    let state = &backend.cluster().state;
    let policy = export(Caller::Operator, state, &acme()).unwrap();
    let yaml = policy.to_yaml(state.revision).unwrap();
    assert!(yaml.contains("until: 2209593600000 # 2040-01-08"), "{yaml}");

    let policy = policy.without_people();
    assert_eq!(policy.to_json().unwrap().get("users"), None);
    let yaml = policy.to_yaml(state.revision).unwrap();
    assert!(!yaml.contains("users") && commands(state, &yaml, true).is_empty(), "{yaml}");
}

#[test]
fn a_file_warns_of_the_loans_that_it_ends_and_of_those_that_it_does_not_compare() {
    let backend = chain();
    let state = &backend.cluster().state;
    let ending = commands(state, "users: {kim: {groups-at: []}}", false);
    assert!(ended_loans(&ending).unwrap().contains("`user:kim in cashiers at store:dover`"));

    let source = load(b"users: {kim: {}}\nhours: {}", Budget::LOCAL).unwrap();
    assert!(uncompared(&source, state, &acme(), false).is_empty());
    let warning = uncompared(&source, state, &acme(), true).concat();
    assert!(warning.contains("`rules`") && warning.contains("`users.kim.groups-at`"), "{warning}");
    assert!(!warning.contains("`hours`"), "{warning}");
}
