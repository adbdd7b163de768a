//! The OpenAPI document.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::Value;

use super::Node;
use crate::api::rest::openapi::with_authzen;

static DOCUMENT: LazyLock<Value> = LazyLock::new(|| with_authzen(super::DOCUMENT.clone()));

/// Each operation with its method and path.
fn operations() -> impl Iterator<Item = (&'static String, &'static String, &'static Value)> {
    DOCUMENT["paths"].as_object().unwrap().iter().flat_map(|(path, item)| {
        item.as_object().unwrap().iter().map(move |(method, operation)| (method, path, operation))
    })
}

fn resolve(value: &'static Value) -> &'static Value {
    let Some(reference) = value["$ref"].as_str() else { return value };
    DOCUMENT.pointer(&reference[1..]).unwrap_or_else(|| panic!("{reference} leads nowhere"))
}

fn references(value: &'static Value, found: &mut BTreeSet<&'static str>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| references(item, found)),
        Value::Object(members) => {
            found.extend(value["$ref"].as_str());
            members.values().for_each(|member| references(member, found));
        }
        _ => {}
    }
}

#[tokio::test]
async fn the_document_needs_no_credential() {
    let node = Node::new().await;
    let answer = node.request("GET /openapi.json").key(None).send().await.expect(200);
    assert_eq!(answer.header("content-type"), "application/json");
    assert!(answer.json == *DOCUMENT);
}

#[test]
fn every_reference_resolves_and_every_schema_is_used() {
    let mut found = BTreeSet::new();
    references(&DOCUMENT, &mut found);
    assert!(found.len() > 30, "{found:?}");
    for reference in &found {
        assert!(DOCUMENT.pointer(&reference[1..]).is_some(), "{reference} leads nowhere");
    }
    for name in DOCUMENT["components"]["schemas"].as_object().unwrap().keys() {
        assert!(
            found.contains(format!("#/components/schemas/{name}").as_str()),
            "{name} is unused"
        );
        // schemars numbers the second type with a name, which would depend on the order of routes.
        assert!(!name.ends_with(|c: char| c.is_ascii_digit()), "two types are named like {name}");
    }
}

#[test]
fn operations_are_unique_and_declare_the_parameters_of_their_paths() {
    let mut ids = BTreeSet::new();
    for (method, path, operation) in operations() {
        assert!(ids.insert(operation["operationId"].as_str().unwrap()), "{method} {path}");
        let parameters = operation["parameters"].as_array().into_iter().flatten().map(resolve);
        let declared: BTreeSet<String> = parameters
            .filter(|parameter| parameter["in"] == "path" && parameter["required"] == true)
            .map(|parameter| format!("{{{}}}", parameter["name"].as_str().unwrap()))
            .collect();
        let in_path = path.split('/').filter(|segment| segment.starts_with('{'));
        assert_eq!(declared, in_path.map(str::to_owned).collect(), "{method} {path}");
    }
}

#[test]
fn a_response_can_gain_fields_but_a_request_cannot() {
    let is_closed =
        |name: &str| DOCUMENT["components"]["schemas"][name]["additionalProperties"] == false;
    assert_eq!(["Allocation", "AllocationBody"].map(is_closed), [false, true]);
}

#[test]
fn a_patch_has_no_defaults_for_a_client_to_send() {
    let patches: Vec<_> = operations().filter(|(method, ..)| *method == "patch").collect();
    assert!(!patches.is_empty());
    for (_, path, operation) in patches {
        for media in operation["requestBody"]["content"].as_object().unwrap().values() {
            for (name, field) in resolve(&media["schema"])["properties"].as_object().unwrap() {
                assert!(field.get("default").is_none(), "{path}: {name}");
            }
        }
    }
}

/// Generated clients depend on these names. `UPDATE_DOCS=1` rewrites the list.
#[test]
fn the_reference_lists_every_operation() {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference");
    let path = path.join("rest-operations.md");
    let mut page = "# Management API operations\n\nThis page is generated from `/openapi.json`, \
        which also has the parameters and schemas.\n`…` stands for `/v1/orgs/{org}`. See the \
        [conventions](rest-api.md) that all operations share.\n"
        .to_owned();
    for tag in DOCUMENT["tags"].as_array().unwrap() {
        page += &format!("\n## {}\n\n", tag["name"].as_str().unwrap());
        page += "| Request | Operation ID | Summary |\n|---|---|---|\n";
        for (method, path, operation) in operations().filter(|it| it.2["tags"][0] == tag["name"]) {
            let text = |field: &str| operation[field].as_str().unwrap();
            let (method, path) = (method.to_uppercase(), path.replace("/v1/orgs/{org}/", "…/"));
            let (id, summary) = (text("operationId"), text("summary"));
            page += &format!("| `{method} {path}` | `{id}` | {summary} |\n");
        }
    }
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, &page).unwrap();
    }
    let is_current = std::fs::read_to_string(&path).unwrap() == page;
    assert!(is_current, "run this test with UPDATE_DOCS=1, and review {}", path.display());
}
