//! Paths and templates as they occur in practice: cases from the bug reports of other products, and
//! the table of docs/reference/paths.md.

use std::sync::Arc;

use bailiwick_decide::decide;
use bailiwick_decide::evaluate::{self, MatchedEndpoint};
use bailiwick_decide::index::Index;
use bailiwick_fixtures::scenes::*;
use bailiwick_fixtures::world::empty_state;
use bailiwick_model::access::{Class, Level, Levels};
use bailiwick_model::object::Object;
use bailiwick_model::request::{Reason, Request, Subject};
use bailiwick_model::state::State;
use proptest::prelude::*;

/// A state with these endpoints, each with its resource, and a till whose group has Customer and
/// Transaction.
fn scene(endpoints: &[(&str, &str, &str)]) -> State {
    let mut state = empty_state();
    let rw = Levels::R | Levels::W;
    let granted = [("Customer", Class::Data, rw), ("Transaction", Class::Data, rw)];
    let pos = [org("acme", true, Some("POS")), group("acme", "POS", true, false, &granted)];
    let north = [store("acme", "north-7", true, None), till("acme", "north-7", "t1", true)];
    let resources = ["Customer", "Transaction", "Staff", "Task"].map(|id| resource("acme", id));
    let made = |(method, path, resource): &(&str, &str, &str)| {
        endpoint("acme", method, path, Some(resource), Class::Data, Level::of_method(method))
    };
    let endpoints = endpoints.iter().map(made);
    pos.into_iter()
        .chain(north)
        .chain(resources)
        .chain(endpoints)
        .for_each(|object| state.put(&object));
    state
}

#[track_caller]
fn answers(state: &State, method: &str, expected: &[(&str, Reason)]) {
    let index = Index::build(state);
    for (path, reason) in expected {
        let request = Request::call("acme", Subject::Till("north-7/t1"), method, path);
        assert_eq!(evaluate::decide(state, &request).reason, *reason, "{method} {path}");
        assert_eq!(decide(&index, &request).reason, *reason, "by the index: {method} {path}");
    }
}

const PERMIT: Reason = Reason::PermitDefaultGroup;

/// keycloak #52836, istio #27409.
#[test]
fn case_keycloak_52836_semicolon_parameters_dont_reach_another_endpoint() {
    let state = scene(&[
        ("GET", "/v2/customers/{id}", "Customer"),
        ("GET", "/v2/customers/export", "Staff"),
    ]);
    let all = [
        ("/v2/customers/export", Reason::ResourceNone),
        ("/v2/customers/export;v=1", Reason::PathMalformed),
        ("/v2/customers/export%3Bv=1", Reason::PathMalformed),
        ("/v2/customers/export%3bv=1", Reason::PathMalformed),
        ("/v2/customers/export;v=1?x=1", Reason::PathMalformed),
        ("/v2/customers/..;", Reason::PathMalformed),
        ("/v2/customers;a/export;b", Reason::EndpointUnknown),
        ("/v2/customers/7;v=1", PERMIT),
        ("/v2/customers/7%3Bv=1", PERMIT),
    ];
    answers(&state, "GET", &all);
    answers(&state, "HEAD", &all);
}

/// oathkeeper #157, #1196: servers answer HEAD with the handler of GET.
#[test]
fn case_oathkeeper_157_a_broad_head_endpoint_does_not_open_a_protected_get() {
    let state = scene(&[
        ("GET", "/c/{rest+}", "Customer"),
        ("HEAD", "/c/{rest+}", "Customer"),
        ("GET", "/c/pay/{id}", "Staff"),
        ("GET", "/c/tax/{id}", "Staff"),
        ("HEAD", "/c/tax/{id}", "Customer"),
        ("HEAD", "/c/pay/status", "Customer"),
    ]);
    answers(
        &state,
        "HEAD",
        &[
            ("/c/pay/7", Reason::ResourceNone),
            ("/c/pay/7%20a", Reason::ResourceNone),
            ("/c/PAY/7", Reason::PathMalformed),
            ("/c/news", PERMIT),
            ("/c/tax/7", PERMIT),
            ("/c/pay/status", PERMIT),
        ],
    );
}

/// fastify #5050: up to version 4, all that follows a `;` is taken for the query.
#[test]
fn case_fastify_5050_a_semicolon_hides_no_segments() {
    let state =
        scene(&[("GET", "/customers/{id}", "Staff"), ("GET", "/customers/{id}/notes", "Customer")]);
    answers(
        &state,
        "GET",
        &[
            ("/customers/42/notes", PERMIT),
            ("/customers/42;/notes", Reason::PathMalformed),
            ("/customers/42%3B/notes", Reason::PathMalformed),
        ],
    );
}

/// istio #38139: some servers that ignore case do so for other alphabets than ASCII too.
#[test]
fn case_istio_38139_a_letter_that_is_another_in_capitals_reaches_no_other_endpoint() {
    let state = scene(&[
        ("GET", "/files/{rest+}", "Customer"),
        ("GET", "/files/list", "Staff"),
        ("GET", "/files/kind", "Staff"),
        ("GET", "/{shop}/fırsat", "Staff"),
        ("GET", "/{shop}/{page}", "Customer"),
    ]);
    answers(
        &state,
        "GET",
        &[
            ("/files/li%C5%BFt", Reason::PathMalformed),
            ("/files/%E2%84%AAind", Reason::PathMalformed),
            ("/files/k%C4%B1nd", Reason::PathMalformed),
            ("/files/k%C4%B0nd", Reason::PathMalformed),
            ("/files/%C3%A9t%C3%A9", PERMIT),
            ("/north/firsat", Reason::PathMalformed),
            ("/north/other", PERMIT),
        ],
    );
}

/// authelia #939.
#[test]
fn case_authelia_939_a_query_may_be_longer_than_a_path() {
    let state = scene(&[("GET", "/orders", "Customer")]);
    answers(
        &state,
        "GET",
        &[
            (&format!("/orders?ids={}", "1,".repeat(4_000)), PERMIT),
            (&format!("/orders/{}", "1,".repeat(4_000)), Reason::PathMalformed),
        ],
    );
}

/// istio.io #10254, and an Envoy CVE of 2021.
#[test]
fn case_istio_10254_a_fragment_is_no_part_of_an_id() {
    let state = scene(&[
        ("GET", "/v2/customers/{id}", "Customer"),
        ("GET", "/v2/customers/export", "Staff"),
    ]);
    let all = [
        ("/v2/customers/export#x", Reason::PathMalformed),
        ("/v2/customers/7#x", Reason::PathMalformed),
        ("/v2/customers/export%23x", PERMIT),
    ];
    answers(&state, "GET", &all);
}

/// casbin #175, yarp #914.
#[test]
fn case_casbin_175_templates_of_other_products_match_what_their_authors_meant() {
    let state = scene(&[
        ("GET", "/v3/parcels/:parcel", "Customer"),
        ("GET", "/v3/labels/*", "Customer"),
        ("GET", "/v3/notes/<note>", "Customer"),
        ("GET", "/v3/files/{path+}", "Customer"),
        ("GET", "/v3/files/secret", "Staff"),
        ("GET", "/v3/assets/{**rest}", "Customer"),
        ("GET", "/v3/orders/{id:int}", "Customer"),
    ]);
    for one in ["parcels", "labels", "notes", "orders"] {
        let [none, one, two] = ["", "/7", "/7/8"].map(|rest| format!("/v3/{one}{rest}"));
        answers(
            &state,
            "GET",
            &[(&none, Reason::EndpointUnknown), (&one, PERMIT), (&two, Reason::EndpointUnknown)],
        );
    }
    for all in ["files", "assets"] {
        let [none, one, more] = ["", "/7", "/7/8/9.pdf"].map(|rest| format!("/v3/{all}{rest}"));
        answers(
            &state,
            "GET",
            &[(&none, Reason::EndpointUnknown), (&one, PERMIT), (&more, PERMIT)],
        );
    }
    answers(
        &state,
        "GET",
        &[
            ("/v3/files/secret", Reason::ResourceNone),
            ("/v3/files/secret/x", PERMIT),
            ("/v3/files/secret/", Reason::PathMalformed),
        ],
    );
}

/// grpc-gateway #224, esp-v2 #639; matchit #61 for verbs of which one ends in the other.
#[test]
fn case_grpc_gateway_224_text_around_a_parameter_makes_an_endpoint_of_its_own() {
    let state = scene(&[
        ("POST", "/v3/orders/{id}:cancel", "Transaction"),
        ("POST", "/v3/orders/{id}:refund", "Task"),
        ("POST", "/v3/orders/{id}:and:refund", "Transaction"),
        ("POST", "/v3/notes/{id}", "Customer"),
        ("POST", "/v3/notes/{id}:erase", "Staff"),
    ]);
    answers(
        &state,
        "POST",
        &[
            ("/v3/orders/7:cancel", PERMIT),
            ("/v3/orders/7:refund", Reason::ResourceNone),
            ("/v3/orders/7:and:refund", PERMIT),
            ("/v3/orders/7", Reason::EndpointUnknown),
            ("/v3/orders/7:erase", Reason::EndpointUnknown),
            ("/v3/notes/7", PERMIT),
            ("/v3/notes/urn:7", PERMIT),
            ("/v3/notes/7:erase", Reason::ResourceNone),
            // Some servers read an escaped colon as part of the note's id, and some read `ERASE` as
            // the verb.
            ("/v3/notes/7%3Aerase", Reason::PathMalformed),
            ("/v3/notes/7:ERASE", Reason::PathMalformed),
        ],
    );
}

/// dream #423, bun #37615.
#[test]
fn case_dream_423_escapes_in_templates_are_decoded_once() {
    let state = scene(&[
        ("GET", "/v3/gift%20cards/{id}", "Customer"),
        ("GET", "/v3/caf%C3%A9s/{id}", "Customer"),
    ]);
    answers(
        &state,
        "GET",
        &[
            ("/v3/gift%20cards/7", PERMIT),
            ("/v3/gift%2520cards/7", Reason::EndpointUnknown),
            ("/v3/caf%c3%a9s/7", PERMIT),
            ("/v3/cafés/7", PERMIT),
        ],
    );
}

/// Variants of these cases, each from a report of its own. The comments name the sources.
#[test]
fn other_disguises_are_none() {
    let state = scene(&[
        ("GET", "/v2/customers", "Transaction"),
        ("GET", "/v2/customers/{id}", "Customer"),
        ("GET", "/v2/customers/exportAll", "Staff"),
        ("GET", "/v2/customers/{id}/notes", "Customer"),
        ("GET", "/v2/customers/vip/notes", "Staff"),
        ("GET", "/{tenant}/reports", "Customer"),
        ("GET", "/admin/reports", "Staff"),
    ]);
    answers(
        &state,
        "GET",
        &[
            // Malcolm #1055, aspnetcore #56118: upper and lower case, also in small letters where
            // the catalogue has capitals.
            ("/v2/customers/exportall", Reason::PathMalformed),
            ("/v2/customers/EXPORTALL", Reason::PathMalformed),
            ("/v2/customers/exportAl", PERMIT),
            ("/ADMIN/reports", Reason::PathMalformed),
            // quarkus #53930, PCPanel #146: parameters of a segment in the middle.
            ("/v2/customers/vip;x/notes", Reason::PathMalformed),
            ("/admin;x=1/reports", Reason::PathMalformed),
            // axum #2678, Malcolm #1055: escapes of characters that need none.
            ("/%61dmin/reports", Reason::PathMalformed),
            // vArmor #388, calico #12531: encoded separators, once and twice.
            ("/v2/customers/vip%2Fnotes", Reason::PathMalformed),
            ("/v2/customers/vip%252Fnotes", Reason::PathMalformed),
            ("/v2/customers/vip%5Cnotes", Reason::PathMalformed),
            ("/v2/customers/7%5C..%5CexportAll", Reason::PathMalformed),
            // haacked.com on segments that end in a dot; spring-framework before 5.3 on what
            // follows one.
            ("/admin./reports", Reason::PathMalformed),
            ("/v2/customers/exportAll.json", Reason::PathMalformed),
            ("/v2/customers/exportAll.tar.gz", Reason::PathMalformed),
            ("/v2/customers/exportAll.json/", Reason::PathMalformed),
            ("/v2/customers/export.json", PERMIT),
            // Several disguises together.
            ("/v2/customers/EXPORT%2541LL.%253Bx", Reason::PathMalformed),
        ],
    );
}

/// SparkDevNetwork/Rock #3204: endpoints whose names differ only by case, or by what follows a dot,
/// can all be reached.
#[test]
fn a_sound_catalogue_is_reached_whatever_its_names() {
    let state = scene(&[
        ("GET", "/v2/Groups", "Customer"),
        ("GET", "/v2/groups", "Staff"),
        ("GET", "/v2/{id}", "Staff"),
        ("GET", "/v1/orders", "Staff"),
        ("GET", "/v1/orders.json", "Customer"),
        ("GET", "/v1.1/{id}", "Customer"),
    ]);
    answers(
        &state,
        "GET",
        &[
            ("/v2/Groups", PERMIT),
            ("/v2/groups", Reason::ResourceNone),
            ("/v2/GROUPS", Reason::PathMalformed),
            ("/v1/orders.json", PERMIT),
            ("/v1.1/7", PERMIT),
            ("/v1.1/7.5", PERMIT),
        ],
    );
}

/// Endpoints that were stored before text beside a parameter had a meaning still work as before.
#[test]
fn endpoints_of_older_versions_go_on() {
    let mut state = scene(&[]);
    let old =
        endpoint("acme", "POST", "/v2/returns/{id}", Some("Customer"), Class::Data, Level::Write);
    let Object::Endpoint(mut old) = old else { unreachable!("an endpoint") };
    Arc::make_mut(&mut old).template = "/v2/returns/{id}:cancel".into();
    state.put(&Object::Endpoint(old));
    answers(&state, "POST", &[("/v2/returns/7:cancel", PERMIT), ("/v2/returns/7", PERMIT)]);
}

#[test]
fn the_table_of_paths_holds() {
    let table = include_str!("../../../../docs/reference/paths.md");
    let catalogue = [
        "/v2/customers",
        "/v2/customers/{id}",
        "/v2/customers/export",
        "/v2/files/list",
        "/v2/files/{rest+}",
    ];
    let state = scene(&catalogue.map(|path| ("GET", path, "Customer")));
    let (acme, index) = (&state.orgs["acme"], Index::build(&state));
    let rows = table.lines().filter(|line| line.starts_with("| `/v2/"));
    let mut seen = 0;
    for row in rows {
        let cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
        let (path, servers, ours) =
            (cells[0].trim_matches('`'), &cells[1..cells.len() - 1], cells[cells.len() - 1]);
        assert_eq!(cells.len(), 14, "{row}");
        let found = match MatchedEndpoint::find(&state.platform, acme, "GET", path) {
            Ok(endpoint) => endpoint.template().rsplit('/').next().unwrap_or_default(),
            Err(reason) => reason.as_str().trim_start_matches("path_"),
        };
        assert_eq!(found, ours, "{path}");
        let is_permitted =
            decide(&index, &Request::call("acme", Subject::Till("north-7/t1"), "GET", path)).reason
                == PERMIT;
        assert_eq!(is_permitted, ours != "malformed", "{path}");
        assert!(
            ours == "malformed" || servers.iter().all(|server| [ours, "–"].contains(server)),
            "{path} reaches another endpoint at some server"
        );
        seen += 1;
    }
    assert!(seen > 20, "the table is in docs/reference/paths.md");
}

proptest! {
    /// However a client disguises the name of a denied endpoint, a permit is for something else on
    /// every server.
    #[test]
    fn no_disguise_of_a_denied_endpoint_is_permitted(
        name in "(e|E|%65|%45|%2565)(x|X|%78)port",
        parameters in "(;|%3B|%3b|%253B)?(/|[a-z=.]{0,3})",
        end in "(\\.|%2E|%20|%5C|\\.json|/)?",
    ) {
        let state = scene(&[("GET", "/v2/customers/{id}", "Customer"), ("GET", "/v2/customers/export", "Staff")]);
        let with_parameters = parameters.starts_with([';', '%']);
        let path = format!("/v2/customers/{name}{end}{}", if with_parameters { parameters.trim_end_matches('/') } else { "" });
        let request = Request::call("acme", Subject::Till("north-7/t1"), "GET", &path);
        let reason = evaluate::decide(&state, &request).reason;
        prop_assert!([Reason::PathMalformed, Reason::ResourceNone, Reason::EndpointUnknown].contains(&reason), "{}: {}", path, reason);
        prop_assert_eq!(decide(&Index::build(&state), &request).reason, reason, "{}", path);
    }
}
