//! Lint (AG-40).

use bailiwick_fixtures::world::*;
use bailiwick_model::access::{Class, Level, Narrow};
use bailiwick_model::command::PutMode;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::Object;
use bailiwick_report::lint::{CatalogueRow, org, repeats_in, rows};

fn row(line: u64, method: &str, path: &str, resource: &str) -> CatalogueRow {
    let resource = (!resource.is_empty()).then(|| resource.to_owned());
    CatalogueRow { line, method: method.to_owned(), path: path.to_owned(), resource }
}

fn codes(rows: &[CatalogueRow]) -> Vec<String> {
    bailiwick_report::lint::rows(rows).iter().map(|f| format!("{}: {}", f.place, f.code)).collect()
}

#[test]
fn ag_40_lint_reports_duplicates_unusual_paths_and_similar_names() {
    let all = [
        row(2, "GET", "/v2/a/{id}", "User group"),
        row(3, "get", "/v2/a/{id}", "User group"),
        row(4, "GET", "v2/a/{other}?q=1", "User Groups"),
        row(5, "GET", "/v2//b/{{id}}", "Points"),
        row(6, "GET", "/v2/{open", ""),
        row(7, "GET", "", "Points"),
        row(8, "GET", "/v2/{a}{b}", "Points"),
    ];
    assert_eq!(
        codes(&all),
        [
            "line 3: endpoint_repeated",
            "line 4: path_query",
            "line 4: path_no_slash",
            "line 4: endpoint_repeated_alike",
            "line 5: path_empty_segment",
            "line 5: path_braces_doubled",
            "line 6: path_braces_unbalanced",
            "line 6: endpoint_unmapped",
            "line 7: endpoint_unreadable",
            "line 8: path_mixed_segment",
            "resource:User Groups, User group: resources_alike",
        ]
    );
    let counted = repeats_in(&all);
    assert_eq!((counted.endpoints, counted.exact, counted.normalised), (4, 1, 1));
    assert!(
        rows(&[row(2, "GET", "/v2/a", "A"), row(3, "POST", "/v2/a", "B")]).is_empty(),
        "a clean catalogue"
    );
}

#[test]
fn ag_40_unsupported_template_syntax_is_reported_on_every_route() {
    for (path, code, word) in [
        ("/v2/a/[id]", "path_not_understood", "unrecognised segment"),
        ("/v2/a/{rest+}/b", "path_tail_inside", "whole last segment"),
        ("/v2/a/b%2Fc", "path_escape", "percent-encoding"),
        ("/v2/a/{id?}", "path_optional", "optional parameter"),
    ] {
        assert_eq!(codes(&[row(2, "GET", path, "Points")]), [format!("line 2: {code}")]);
        let mut world = World::acme();
        let done =
            world.ok(put_endpoints(PutMode::Create, vec![endpoint_row("GET", path, "Points")]));
        assert!(
            done.warnings.iter().any(|warning| warning.contains(word)),
            "{path}: {:?}",
            done.warnings
        );
        let named = org(world.acme_state())
            .iter()
            .any(|finding| *finding.code == *code && finding.place.starts_with("endpoint:"));
        assert_eq!(named, code != "path_optional", "{path}: what matches nothing");
    }
    let verbs = [
        row(2, "POST", "/v3/orders/{id}:cancel", "Transaction"),
        row(3, "POST", "/v3/orders/{id}:refund", "Task"),
    ];
    assert!(rows(&verbs).is_empty(), "two endpoints, and nothing odd about them");
    let mut world = World::acme();
    world.ok(put_endpoints(
        PutMode::Import,
        verbs
            .iter()
            .map(|row| {
                endpoint_row(&row.method, &row.path, row.resource.as_deref().unwrap_or_default())
            })
            .collect(),
    ));
    assert_eq!(
        world
            .acme_state()
            .endpoints
            .keys()
            .filter(|id| id.as_str().starts_with("POST /v3/orders/{}:"))
            .count(),
        2
    );
}

/// Finds endpoints that were stored before text beside a parameter had a meaning. Putting such an
/// endpoint again gives it the template by which it is matched.
#[test]
fn ag_40_lint_reports_templates_that_an_older_release_parsed_differently() {
    let mut world = World::acme();
    world.ok(put_endpoints(
        PutMode::Create,
        vec![endpoint_row("POST", "/v2/returns/{id}", "Points")],
    ));
    let made = world.state.get(&ObjectId::Endpoint(id("acme"), id("POST /v2/returns/{}")));
    let Some(Object::Endpoint(mut old)) = made else { unreachable!("it was made") };
    std::sync::Arc::make_mut(&mut old).template = "/v2/returns/{id}:cancel".into();
    world.state.put(&Object::Endpoint(old));
    let outdated = |world: &World| -> Vec<String> {
        org(world.acme_state())
            .into_iter()
            .filter(|finding| &*finding.code == "path_outdated")
            .map(|finding| finding.place)
            .collect()
    };
    assert_eq!(outdated(&world), ["endpoint:POST /v2/returns/{}"]);
    world.ok(put_endpoints(
        PutMode::Import,
        vec![endpoint_row("POST", "/v2/returns/{id}:cancel", "Store")],
    ));
    assert_eq!(
        world.acme_state().endpoints.keys().filter(|id| id.as_str().contains("returns")).count(),
        2,
        "they are two now"
    );
    world.ok(put_endpoints(
        PutMode::Import,
        vec![endpoint_row("POST", "/v2/returns/{id}", "Points")],
    ));
    assert!(outdated(&world).is_empty());
}

/// Such endpoints are exported, so an import has to accept them.
#[test]
fn ag_40_legacy_any_method_endpoints_are_reported_and_can_be_reimported() {
    let mut world = World::acme();
    world.ok(put_endpoints(
        PutMode::Create,
        vec![endpoint_row("GET", "/v2/returns/{id}", "Points")],
    ));
    let made = world.state.get(&ObjectId::Endpoint(id("acme"), id("GET /v2/returns/{}")));
    let Some(Object::Endpoint(mut old)) = made else { unreachable!("it was made") };
    let changed = std::sync::Arc::make_mut(&mut old);
    (changed.id, changed.method) = (id("ANY /v2/returns/{}"), "ANY".into());
    world.state.put(&Object::Endpoint(old));
    let named = org(world.acme_state()).into_iter().any(|finding| {
        &*finding.code == "endpoint_unreadable" && finding.place == "endpoint:ANY /v2/returns/{}"
    });
    assert!(named);
    world
        .ok(put_endpoints(PutMode::Import, vec![endpoint_row("ANY", "/v2/returns/{id}", "Store")]));
    assert_eq!(
        world
            .acme_state()
            .endpoints
            .get("ANY /v2/returns/{}")
            .and_then(|endpoint| endpoint.resource.clone()),
        Some(id("Store"))
    );
}

#[test]
fn lint_reports_ineffective_and_overbroad_objects() {
    let mut world = World::acme();
    let found = |world: &World| -> Vec<String> {
        org(world.acme_state()).iter().map(|f| format!("{}: {}", f.place, f.code)).collect()
    };
    let begin = found(&world);
    assert!(
        begin.iter().all(|f| f.ends_with("grant_inert")),
        "built-ins name resources that acme lacks: {begin:?}"
    );
    world.ok(endpoints(&[
        ("GET", "/v2/{open", "Points", Class::Data),
        ("GET", "/v2/none", "Webhook", Class::Data),
    ]));
    world.ok(put_endpoints(PutMode::Import, vec![endpoint_row("GET", "/v2/unmapped", "")]));
    world.ok(create_group("Empty", &[]));
    world.ok(default(Some("Admin")));
    let now = found(&world);
    for wanted in [
        "endpoint:GET /v2/{open: path_braces_unbalanced",
        "endpoint:GET /v2/unmapped: endpoint_unmapped",
        "resource:Webhook, Webhooks: resources_alike",
        "access-group:empty: group_empty",
        "access-group:empty: group_unused",
        "org:acme: default_overbroad",
    ] {
        assert!(now.iter().any(|f| f == wanted), "{wanted} in {now:#?}");
    }
    world.ok(default(None));
    assert!(found(&world).iter().any(|f| f == "org:acme: default_missing"));
}

#[test]
fn ag_6_lint_reports_narrowed_cells_that_list_other_endpoints() {
    let mut world = World::acme();
    world.ok(create_group("Kiosk", &[("Customer", "RW")]));
    world.ok(narrowed(
        "Kiosk",
        "Customer",
        "RW",
        Narrow::Only(vec![id("GET /v2/customers"), id("POST /v2/customers")]),
    ));
    let told = |world: &World| {
        org(world.acme_state())
            .into_iter()
            .find(|finding| &*finding.code == "narrow_inert")
            .map(|finding| finding.text)
    };
    assert_eq!(told(&world), None);
    world.ok(endpoints(&[("GET", "/v2/customers", "Points", Class::Data)]));
    assert_eq!(
        told(&world).as_deref(),
        Some("Customer (Data) is limited by a list that includes 1 endpoint outside this cell")
    );
    world.ok(endpoints(&[("POST", "/v2/customers", "Customer", Class::Config)]));
    assert_eq!(
        told(&world).as_deref(),
        Some("Customer (Data) is limited by a list that includes 2 endpoints outside this cell")
    );
}

#[test]
fn ag_10_lint_summarises_grants_on_unknown_resources_in_one_finding() {
    let mut world = World::acme();
    let mut pos = (**world.group("POS")).clone();
    let cells = (10..35).flat_map(|n| {
        [Class::Data, Class::Config].map(|class| grant(&format!("Gone {n}"), class, "R"))
    });
    pos.grants = std::sync::Arc::new(cells.collect());
    world.state.put(&Object::Group(pos.into()));
    let found = org(world.acme_state())
        .into_iter()
        .find(|finding| finding.place == "access-group:POS")
        .expect("a finding");
    assert!(
        found.text.contains("not in the catalogue: `Gone 10`, `Gone 11`, ")
            && found.text.ends_with("`Gone 29` and 5 more"),
        "{found:?}"
    );
}

#[test]
fn lint_reports_suspicious_unused_and_removed_scopes() {
    use bailiwick_fixtures::ac::*;
    use bailiwick_model::command::{EndpointRow, Verb};
    use bailiwick_model::object::Object;
    use bailiwick_report::lint::scopes;

    let mut world = World::acme();
    let found = |world: &World| -> Vec<String> {
        scopes(&world.state, world.acme_state())
            .iter()
            .map(|f| format!("{}: {}", f.place, f.code))
            .collect()
    };
    assert!(
        found(&world).is_empty(),
        "an org without scopes has nothing to be told: {:?}",
        found(&world)
    );
    world.ok(import(vec![
        scoped("POST", "/orders", &["order.order_read"]),
        scoped("PUT", "/orders", &["order.order_manage", "tenant.thing_read_own"]),
        EndpointRow {
            all_scopes: Some(true),
            ..scoped("DELETE", "/orders", &["order.order_manage", "order.order_read"])
        },
        EndpointRow {
            level: Some(Level::Read),
            ..scoped("POST", "/orders/search", &["order.order_readOwn"])
        },
        scoped("GET", "/orders", &["odd one"]),
        EndpointRow { open: Some(true), ..EndpointRow::new("GET", "/health") },
    ]));
    world.ok(create_scope("order.spare"));
    world.ok(create_entity("boat"));
    world.ok(create_entity("car"));
    world.ok(create_control("Brands", &["brand.brand_read", "car.car_read"]));
    world.ok(create_user_group("Sellers"));
    world.ok(controls(
        "Sellers",
        Verb::Add,
        vec![bailiwick_model::command::Assign::new("LABELS_VIEWER")],
    ));
    let scopeless = |all: &mut Vec<String>| all.retain(|f| !f.ends_with("endpoint_scopeless"));
    let mut now = found(&world);
    assert!(
        now.iter().any(|f| f == "endpoint:GET /v2/customers: endpoint_scopeless")
            && !now.iter().any(|f| f.starts_with("endpoint:GET /health"))
    );
    scopeless(&mut now);
    assert_eq!(
        now,
        [
            "endpoint:POST /orders: endpoint_writes_by_read",
            "endpoint:PUT /orders: endpoint_writes_by_read",
            "scope:odd one: scope_odd",
            "scope:order.spare: scope_unused",
            "entity:boat: scope_unused",
            "access-control:brands: control_unused",
            "user-group:sellers: user_group_empty",
        ]
    );
    world.ok(bailiwick_fixtures::app::register("erp", Some(&[])));
    let mut erp = (*world.acme_state().applications["erp"]).clone();
    erp.scopes = vec![id("brand.brand_read")].into();
    world.state.put(&Object::Application(erp.into()));
    let unmapped = |world: &World| {
        org(world.acme_state()).iter().filter(|f| &*f.code == "endpoint_unmapped").count()
    };
    assert_eq!(unmapped(&world), 0, "scopes reach them, or they are open");
    let mut platform = (*world.state.platform).clone();
    platform.version += 1;
    platform
        .scopes
        .retain(|scope| !["brand.brand_read", "order.order_read"].contains(&scope.id.as_str()));
    platform.controls.retain(|control| control.id.as_str() != "LABELS_VIEWER");
    world.state.put(&Object::Platform(platform.into()));
    let gone: Vec<String> =
        found(&world).into_iter().filter(|f| f.ends_with("tombstone")).collect();
    assert_eq!(
        gone,
        [
            "endpoint:DELETE /orders: scope_tombstone",
            "endpoint:POST /orders: scope_tombstone",
            "access-control:brands: scope_tombstone",
            "application:erp: scope_tombstone",
            "user-group:sellers: control_tombstone",
        ]
    );
}

#[test]
fn app_18_lint_reports_empty_and_overbroad_roles_and_applications() {
    use bailiwick_fixtures::app::{create_role, register, roles, rotate};
    use bailiwick_model::command::Verb;
    let mut world = World::acme();
    let found = |world: &World| -> Vec<String> {
        let all = bailiwick_report::lint::applications(&world.state, world.acme_state());
        all.iter().map(|f| format!("{} {}", f.place, f.code)).collect()
    };
    assert!(found(&world).is_empty());
    // APP-13: an application that was registered without roles has inert ones in addition to the
    // default role.
    world.ok(register("erp", None));
    assert_eq!(found(&world), ["application:erp role_inert"]);
    world.ok(create_role("sites", &["endpoint.ccadmin.getSites"]));
    world.ok(rotate("erp", 9, None, None));
    assert_eq!(found(&world), ["role:sites role_unused", "application:erp role_inert"]);
    world.ok(roles("erp", Verb::Add, &["sites"]));
    assert_eq!(found(&world), ["application:erp role_narrows_nothing"]);
    world.ok(roles("erp", Verb::Set, &["sites"]));
    assert!(found(&world).is_empty());
    world.ok(register("idle", Some(&[])));
    assert_eq!(found(&world), ["application:idle application_powerless"]);
    // The whole lint has these, and those of people and of stores.
    let all = bailiwick_report::lint::all(&world.state, world.acme_state());
    assert!(all.iter().any(|f| &*f.code == "application_powerless"));
}
