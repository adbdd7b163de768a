//! `import openapi`, from the document to the state.

use bailiwick_policy::access::Level;
use bailiwick_policy::object::Endpoint;
use serde_json::json;

use super::imports::job;
use crate::api::SubmitOutcome;
use crate::testing::Fake;
use crate::tests::{Exit, bailiwick, done, file};

const EXAMPLE: &str = include_str!("../../../../../examples/openapi.yaml");

fn endpoint(fake: &Fake, id: &str) -> Option<Endpoint> {
    let state = fake.state.borrow();
    let mut all = state.orgs.values().flat_map(|org| org.endpoints.values());
    all.find(|endpoint| endpoint.id.as_str() == id).map(|endpoint| Endpoint::clone(endpoint))
}

#[test]
fn a_document_is_previewed_and_imported_and_a_second_import_changes_nothing() {
    let fake = Fake::acme();
    let line = format!("import openapi {}", file(&fake, "api.yaml", EXAMPLE));
    let preview = done(&fake, &format!("{line} --dry-run"));
    assert!(preview.stderr.starts_with("5 operations: 5 endpoints\n"), "{}", preview.stderr);
    assert!(preview.stderr.contains("line 31: GET /status\n"), "{}", preview.stderr);
    assert_eq!(endpoint(&fake, "POST /workshop/repairs"), None);

    let first = done(&fake, &format!("{line} --json"));
    let note = json!({"code": "not_opened", "line": 31, "place": "GET /status", "detail": ""});
    assert_eq!(first.json().pointer("/notes/openapi/0"), Some(&note));
    let routes = endpoint(&fake, "POST /workshop/repairs").unwrap().routes.unwrap();
    assert_eq!((routes.scopes.len(), routes.all_scopes, routes.open), (2, true, false));

    let second = done(&fake, &format!("{line} --json"));
    assert_eq!([first.field("changed"), second.field("changed")], ["true", "false"]);
    assert_eq!(first.field("notes"), second.field("notes"));
}

#[test]
fn existing_endpoints_keep_their_resource_and_every_effect_on_them_is_reported() {
    let fake = Fake::acme();
    let text = "openapi: 3.0.0\npaths:\n  /v2/customers:\n    \
                post: {tags: [People], security: [{o: [write]}]}\n    get: {tags: [Customer]}\n";
    let seen = done(&fake, &format!("import openapi {}", file(&fake, "api.yaml", text)));
    for expected in [
        "line 4: POST /v2/customers: resource `Customer`\n",
        "line 4: POST /v2/customers: from no scopes to `write`\n",
        "line 5: GET /v2/customers: `Customer`\n",
    ] {
        assert!(seen.stderr.contains(expected), "{expected}{}", seen.stderr);
    }
    let resource = endpoint(&fake, "POST /v2/customers").unwrap().resource.unwrap();
    assert_eq!(resource.as_str(), "Customer");
}

#[test]
fn a_row_that_the_cluster_rejects_is_reported_by_its_operation() {
    let fake = Fake::acme();
    let text = "openapi: 3.0.0\npaths:\n  /a:\n    get: {tags: [customer]}\n";
    let line = format!("import openapi {}", file(&fake, "api.yaml", text));
    let seen = bailiwick(&fake, &line);
    assert_eq!((seen.exit, endpoint(&fake, "GET /a")), (Exit::Failed, None));
    assert!(seen.stderr.contains("api.yaml:4: GET /a: new resource"), "{}", seen.stderr);
    assert!(seen.stderr.contains("--resource-prefix"), "{}", seen.stderr);
    done(&fake, &format!("{line} --resource-prefix crm/"));
    assert_eq!(endpoint(&fake, "GET /a").unwrap().resource.unwrap().as_str(), "crm/customer");
}

#[test]
fn a_resumed_import_uses_the_original_options() {
    let fake = Fake::acme();
    let path = file(&fake, "api.yaml", EXAMPLE);
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Unknown("gone".to_owned())));
    let options = "--base-path /v9 --read-prefix /search --open-anonymous";
    let cut = bailiwick(&fake, &format!("import openapi {path} {options}"));
    assert_eq!((cut.exit, endpoint(&fake, "GET /v9/status")), (Exit::Unknown, None));
    done(&fake, &format!("import openapi --resume {}", job(&cut.stderr)));
    assert_eq!(endpoint(&fake, "POST /v9/search/repairs").unwrap().level, Level::Read);
    assert!(endpoint(&fake, "GET /v9/status").unwrap().routes.unwrap().open);
}

#[test]
fn options_that_do_not_apply_are_usage_errors() {
    let fake = Fake::acme();
    let path = file(&fake, "api.yaml", EXAMPLE);
    for (words, flag) in [
        ("import endpoints --open-anonymous", "--open-anonymous"),
        ("import openapi --map path=url", "--map"),
        ("import openapi --base-path https://example.com/v1", "--base-path"),
        ("import openapi --read-prefix search", "--read-prefix"),
    ] {
        let seen = bailiwick(&fake, &format!("{words} {path}"));
        assert!(seen.exit == Exit::Usage && seen.stderr.contains(flag), "{words}: {}", seen.stderr);
    }
}

#[test]
fn an_operation_that_left_the_document_is_listed_and_removed_only_by_prune() {
    let fake = Fake::acme();
    let first = "openapi: 3.0.0\nservers: [{url: /fleet}]\npaths:\n  /vans:\n    \
                 get: {tags: [Van], summary: \"List\\tall\\nvans\"}\n";
    let both = format!("{first}    delete: {{tags: [Van]}}\n");
    done(&fake, &format!("import openapi {}", file(&fake, "api.yaml", &both)));
    assert_eq!(endpoint(&fake, "GET /fleet/vans").unwrap().name.unwrap().as_str(), "List all vans");
    let line = format!("import openapi {}", file(&fake, "api.yaml", first));
    assert!(done(&fake, &line).stderr.contains("DELETE /fleet/vans"));
    done(&fake, &format!("{line} --prune --dry-run"));
    let unconfirmed = crate::tests::bailiwick(&fake, &format!("{line} --prune")).stderr;
    assert!(unconfirmed.contains("pass --yes"), "{unconfirmed}");
    assert!(endpoint(&fake, "DELETE /fleet/vans").is_some());
    done(&fake, &format!("{line} --prune --yes"));
    assert!(endpoint(&fake, "DELETE /fleet/vans").is_none());
    assert!(
        endpoint(&fake, "GET /fleet/vans").and(endpoint(&fake, "POST /v2/customers")).is_some()
    );
}

#[test]
fn pruning_an_endpoint_whose_calls_another_one_would_permit_needs_force() {
    let fake = Fake::acme();
    let first =
        "openapi: 3.0.0\nservers: [{url: /fleet}]\npaths:\n  /vans/{id}:\n    get: {tags: [Van]}\n";
    let both = format!("{first}  /vans/export:\n    get: {{tags: [Export]}}\n");
    done(&fake, &format!("import openapi {}", file(&fake, "api.yaml", &both)));
    done(&fake, "endpoint edit GET /fleet/vans/{id} --open");

    let line = format!("import openapi {} --prune --yes", file(&fake, "api.yaml", first));
    let seen = bailiwick(&fake, &line);
    assert!(seen.stderr.contains("add --force"), "{}", seen.stderr);
    assert!(endpoint(&fake, "GET /fleet/vans/export").is_some());

    done(&fake, &format!("{line} --force"));
    assert_eq!(endpoint(&fake, "GET /fleet/vans/export"), None);
}

#[test]
fn an_api_joins_the_resource_of_another_only_on_request() {
    let fake = Fake::acme();
    let text = "openapi: 3.0.0\npaths:\n  /admin/customers:\n    delete: {tags: [Customer]}\n";
    let line = format!("import openapi {}", file(&fake, "api.yaml", text));

    let seen = bailiwick(&fake, &line);
    assert!(seen.stderr.contains("--share-resources"), "{}", seen.stderr);
    assert_eq!((seen.exit, endpoint(&fake, "DELETE /admin/customers")), (Exit::Failed, None));

    done(&fake, &format!("{line} --share-resources"));
    done(&fake, &line);
}

#[test]
fn an_operation_that_gains_scopes_is_closed_but_one_opened_by_hand_stays_open() {
    let fake = Fake::acme();
    let import = |security: &str, options: &str| {
        let text = format!("openapi: 3.0.0\npaths:\n  /vans:\n    get: {{security: {security}}}\n");
        done(&fake, &format!("import openapi {} {options}", file(&fake, "api.yaml", &text)));
        endpoint(&fake, "GET /vans").unwrap().routes.unwrap().open
    };

    assert!(import("[]", "--open-anonymous"));
    assert!(!import("[{o: [fleet]}]", ""));
    done(&fake, "endpoint edit GET /vans --open");
    assert!(import("[{o: [fleet]}]", ""));
}
