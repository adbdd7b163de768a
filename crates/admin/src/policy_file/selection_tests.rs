//! A copy decides as its original does, and leaves the destination's other objects as they are.

use std::collections::BTreeSet;

use bailiwick_policy::decide::request::{Context, Subject};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::ids::Revision;
use bailiwick_testkit::random::SeededRng;

use super::*;
use crate::testing::{NOW, TestBackend, acme};
use crate::yaml::Budget;

const FORCE: ApplyOptions = ApplyOptions { prune: false, force: true, from_other_org: false };

fn state(backend: &TestBackend) -> State {
    backend.cluster().state.clone()
}

/// Applies a file, and returns the number of its batches and its warnings.
fn apply_with(
    backend: &TestBackend,
    text: &str,
    options: ApplyOptions,
) -> Result<(usize, String), PolicyFileError> {
    let source = load(text.as_bytes(), Budget::LOCAL)?;
    let (commands, warnings) = plan_with_warnings(source, &state(backend), &acme(), options)?;
    commands.iter().for_each(|command| backend.given(command.clone()));
    Ok((commands.len(), warnings.join("\n")))
}

fn apply(backend: &TestBackend, text: &str) -> Result<(usize, String), PolicyFileError> {
    apply_with(backend, text, ApplyOptions::default())
}

fn cluster(text: &str) -> TestBackend {
    let backend = TestBackend::new();
    apply(&backend, text).unwrap();
    backend
}

fn selection(source: &TestBackend, object: &str) -> String {
    let state = state(source);
    let selection = export_selection(&state, &acme(), &[object.parse().unwrap()]).unwrap();
    selection.to_yaml(Revision(1)).unwrap()
}

const ENDPOINTS: [&str; 8] = [
    "GET /a/{id}",
    "GET /a/export",
    "HEAD /a/{id}",
    "POST /a/{{id}}",
    "GET /{kind}/7",
    "GET /b",
    "GET /b/{rest+}",
    "DELETE /b/{id}",
];
const PATHS: [&str; 7] = ["/a/1", "/a/7", "/a/export", "/b", "/b/7", "/b/1/2", "/c/7"];

/// Each object, the file that assigns it, and its holder.
const OBJECTS: [(&str, &str, &str); 3] = [
    ("access-group:desk", "stores: {s: {group: desk}}", "till:s/t"),
    (
        "access-control:clerk",
        "user-groups: {clerks: {name: Clerks, controls: [{id: clerk}]}}\n\
         users: {cy: {name: Cy, type: standard, places: [org], groups: [{id: clerks}]}}",
        "user:cy",
    ),
    (
        "permission-set:drawer",
        "users: {di: {name: Di, type: standard, places: [org], \
         permission-sets: [{id: drawer, at: [org]}]}}",
        "user:di",
    ),
];

fn pick<'a>(rng: &mut SeededRng, all: &[&'a str]) -> &'a str {
    rng.choose(all).unwrap()
}

/// A catalogue in which about one in `rarity` endpoints exists, each with a random mapping.
fn draw_catalogue(rng: &mut SeededRng, rarity: usize) -> String {
    let mut endpoints = Vec::new();
    for key in ENDPOINTS {
        if !rng.one_in(rarity) {
            continue;
        }
        endpoints.push(format!(
            "'{key}': {{resource: {}, class: {}, level: {}, {}}}",
            pick(rng, &["A", "A", "A", "B", "B", "null"]),
            pick(rng, &["data", "data", "config"]),
            pick(rng, &["null", "null", "read", "write"]),
            pick(
                rng,
                &[
                    "scopes: []",
                    "scopes: [x.one]",
                    "scopes: [x.two]",
                    "scopes: [x.one, x.two], all-scopes: true",
                    "permissions: ['Till/Drawer:view']",
                    "permissions: ['Till/Drawer:edit']",
                ]
            ),
        ));
    }
    format!(
        "resources: {{A: a, B: b}}\nscopes: {{x.one: {{}}, x.two: {{}}}}\n\
         modules: {{Till/Drawer: VE}}\nstores: {{s: {{name: S, tills: {{t: {{}}}}}}}}\n\
         endpoints: {{{}}}\n",
        endpoints.join(", ")
    )
}

fn draw_objects(rng: &mut SeededRng) -> String {
    let mut cell = || {
        let levels = pick(rng, &["Read", "Write", "Read+Write"]);
        let listed = format!("['{}', '{}']", pick(rng, &ENDPOINTS), pick(rng, &ENDPOINTS));
        let listed = listed.replace("{{id}}", "{}").replace("{rest+}", "{+}");
        let listed = listed.replace("{id}", "{}").replace("{kind}", "{}");
        match rng.below(4) {
            0 => "None".to_owned(),
            1 => levels.to_owned(),
            2 => format!("{{levels: {levels}, only: {listed}}}"),
            _ => format!("{{levels: {levels}, except-absent: {listed}}}"),
        }
    };
    let grants = format!("A: {{data: {}, config: {}}}, B: {{data: {}}}", cell(), cell(), cell());

    format!(
        "access-groups: {{desk: {{name: Desk, grants: {{{grants}}}}}}}\n\
         access-controls: {{clerk: {{name: Clerk, scopes: [{}]}}}}\n\
         permission-sets: {{drawer: {{name: Drawer, grants: {{Till/Drawer: {}}}}}}}\n",
        pick(rng, &["x.one", "x.two", "x.one, x.two"]),
        pick(rng, &["V", "E", "VE"]),
    )
}

fn permitted_calls(backend: &TestBackend, subject: &str) -> BTreeSet<String> {
    let view = PolicyView::new(state(backend));
    let context = Context { place: Some("store:s"), ..Context::default() };

    let mut permitted = BTreeSet::new();
    for method in ["GET", "HEAD", "POST", "DELETE"] {
        for path in PATHS {
            let resource = format!("endpoint:{path}");
            let asked = Asked::parse(method, &resource).unwrap();
            let target = asked.target(&view.state, "acme", context, || Some(NOW));
            let selected = target.check(&view.index, "acme", Subject::parse(subject).unwrap());
            let decision = decide(&view.index, &selected.request);
            if decision.reason.as_str().starts_with("permit") {
                permitted.insert(format!("{method} {path}"));
            }
        }
    }
    permitted
}

#[test]
fn a_random_copy_decides_as_its_original_or_is_refused() {
    let mut seen = BTreeSet::new();
    for seed in 0..60 {
        let mut rng = SeededRng::new(seed);
        let rarity = 1 + rng.below(2);
        let source = cluster(&(draw_catalogue(&mut rng, rarity) + &draw_objects(&mut rng)));
        let destination = cluster(&draw_catalogue(&mut rng, 4));
        let endpoints = |backend| state(backend).orgs["acme"].endpoints.clone();

        for (object, assignment, holder) in OBJECTS {
            let text = selection(&source, object);
            let before = endpoints(&destination);
            match apply(&destination, &text) {
                Ok((_, warnings)) => {
                    seen.extend(warnings.contains("narrowed").then_some("narrowed"))
                }
                Err(error) => {
                    assert_eq!(error.code(), "copy_differs", "seed {seed}: {error}");
                    seen.insert("refused");
                    continue;
                }
            }
            let after = endpoints(&destination);
            assert!(before.iter().all(|(id, it)| after.get(id) == Some(it)), "seed {seed}");
            assert_eq!(apply(&destination, &text).unwrap().0, 0, "seed {seed}: {text}");

            let [original, copy] = [&source, &destination].map(|backend| {
                apply(backend, assignment).unwrap();
                permitted_calls(backend, holder)
            });
            seen.extend((!copy.is_empty()).then_some(object));

            // An endpoint that only the destination has may take calls away.
            let known = endpoints(&source);
            assert!(copy.is_subset(&original), "seed {seed}: {copy:?} {original:?}\n{text}");
            if before.keys().all(|id| known.contains_key(id)) {
                assert_eq!(copy, original, "seed {seed}: {text}");
            }
        }
    }
    assert_eq!(seen.len(), OBJECTS.len() + 2, "{seen:?}");
}

const RULE: &str = "
stores: {a: {name: Ayr}, b: {name: Bath}}
user-groups: {cashiers: {name: Cashiers}}
rules:
  refund: {group: cashiers, allow: refund/issue, if: [resource.amount in 0..50], except: ['store:a']}
limits: {refund: {'store:b': [{up-to: 20}]}}
";

#[test]
fn a_rule_needs_the_same_places_and_replaces_all_limits() {
    let text = selection(&cluster(RULE), "rule:refund");

    let lacking = cluster("stores: {b: {name: Berlin}}");
    let error = apply(&lacking, &text).unwrap_err().to_string();
    for part in ["`except store:a (Ayr)`", "copy has `a limit at store:b (Berlin)`"] {
        assert!(error.contains(part), "{error}");
    }
    assert!(apply_with(&lacking, &text, FORCE).unwrap().1.contains("differs"));

    let same = cluster(
        "stores: {a: {name: Ayr}, b: {name: Bath}, c: {name: Cork}}
user-groups: {till: {name: Cashiers}}
rules: {refund: {group: till, allow: refund/issue, if: [resource.amount in 0..9]}}
limits: {refund: {'store:c': [{up-to: 900}]}}",
    );
    assert!(apply(&same, &text).unwrap().1.contains("replaces rule `refund`"));
    assert_eq!(apply(&same, &text).unwrap().0, 0);
    assert_eq!(selection(&same, "rule:refund").replace("till", "cashiers"), text);
}

#[test]
fn a_rule_that_loses_all_its_places_is_refused_even_with_force() {
    let source = RULE.replace("except: ['store:a']", "at: ['store:a', 'store:b']");
    let text = selection(&cluster(&source), "rule:refund");

    let error = apply_with(&TestBackend::new(), &text, FORCE).unwrap_err();
    assert!(error.to_string().contains("applies only at store:a, store:b"), "{error}");
}

#[test]
fn a_scope_that_means_more_at_the_destination_is_refused() {
    let policy = |own: bool, amount: u32| {
        format!(
            "scopes: {{pay.small: {{own: {own}}}, pay.mine: {{own: {own}}}}}\nentities: {{payback: P}}\n\
             action-tables: {{payback: {{properties: {{resource.amount: number}}, rows: [{{action: \
             issue, require: [resource.amount >= 0, resource.amount <= {amount}], \
             scopes: [pay.small]}}]}}}}\n"
        )
    };
    let control = "access-controls: {pay: {name: Pay, scopes: [pay.small, pay.mine]}}";
    let text = selection(&cluster(&(policy(true, 50) + control)), "access-control:Pay");

    for (destination, difference) in [(policy(true, 500), "<= 500"), (policy(false, 50), "(own)")] {
        let error = apply(&cluster(&destination), &text).unwrap_err();
        assert!(
            error.code() == "copy_differs" && error.to_string().contains(difference),
            "{error}"
        );
    }

    let empty = TestBackend::new();
    apply(&empty, &text).unwrap();
    assert_eq!(selection(&empty, "access-control:Pay"), text);
}

#[test]
fn an_object_of_the_same_name_is_replaced_and_keeps_its_id() {
    let text = selection(&cluster("roles: {a: {name: Sites, description: New}}"), "role:Sites");
    let destination = cluster("roles: {a: {name: Other}, b: {name: sites}}");

    assert!(apply(&destination, &text).unwrap().1.contains("replaces role `sites`"));
    let roles = state(&destination).orgs["acme"].roles.clone();
    assert_eq!((roles["a"].name.as_str(), &*roles["b"].description), ("Other", "New"));

    let with_store = format!("{text}stores: {{a: {{name: A}}}}\n");
    assert_eq!(apply(&destination, &with_store).unwrap_err().code(), "invalid_selection");
}

#[test]
fn doubled_braces_in_a_path_are_a_parameter_and_not_a_placeholder() {
    let endpoint = |path| apply(&TestBackend::new(), &format!("endpoints: {{'GET {path}': {{}}}}"));

    assert!(endpoint("/badges/{{badgeId}}/claims/{{claim_id}}").is_ok());
    for path in ["/{{ .Values.base }}/a", "/{{id}}/{{ version }}", "/${BASE}/{{id}}"] {
        assert_eq!(endpoint(path).unwrap_err().code(), "unprocessed_text", "{path}");
    }
}
