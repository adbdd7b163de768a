//! Conditions give the same answers in every API.

use bailiwick_client::authz::{Authorizer, Consistency, Place, PropertyValue, Request, Subject};
use bailiwick_tests::harness::web::Web;

use super::*;

async fn send(deployment: &Deployment, key: &str, line: &str, body: &str) -> Value {
    let web = Web::new(&deployment.cluster.node(1).web_addr, Some(&deployment.cluster.ca()));
    let (bearer, (method, path)) =
        (format!("Bearer {}", deployment.key(key)), line.split_once(' ').unwrap());
    let headers = [("authorization", bearer.as_str()), ("content-type", "application/json")];
    serde_json::from_slice(&web.send(method, path, &headers, body.to_owned()).await.unwrap().body)
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_api_applies_the_same_conditions() {
    let progress = Progress::begin();
    let deployment = Deployment::start(&format!(
        "operator org create shop --name Shop --owner owner
         operator --org shop policy apply '{}' --yes
         operator --org shop credential create enforcement-point till --token-out till.key
         operator --org shop credential create user owner --user owner --token-out owner.key",
        tidy::root().join("tests/data/refund-table.yaml").display()
    ))
    .await;
    let builder = Authorizer::builder()
        .nodes(deployment.cluster.addresses())
        .ca_file(deployment.cluster.ca());
    let authorizer = builder.token(deployment.key("till")).build().unwrap();

    progress.phase("AuthZEN, REST, the CLI and Rust agree");
    checks_agree(&deployment, &authorizer).await;
    denials_name_the_test_but_not_the_value(&deployment);

    progress.phase("a search for stores lists those of the filter, without the suspended one");
    search_agrees_with_the_filter(&deployment).await;

    progress.phase("a client that predates conditions cannot drop them");
    older_client_cannot_drop_conditions(&deployment).await;

    progress.phase("a keyword as a value needs quotes, unless it is stored, and raises an alarm");
    keywords_need_quotes(&deployment).await;
}

async fn checks_agree(deployment: &Deployment, authorizer: &Authorizer) {
    for (amount, reason) in [
        ("500", "permit_scope"),
        ("5e2", "permit_scope"),
        ("500.000000000000000001", "condition_failed"),
        ("5.684341886080802e-14", "permit_scope"),
        ("1e30", "condition_failed"),
        (r#""5""#, "condition_failed"),
    ] {
        // A `Value` would round the amount.
        let text = |body: Value| body.to_string().replace(r#""AMOUNT""#, amount);
        let properties = json!({"place": "store:dover", "soldBy": "cashier", "amount": "AMOUNT"});
        let body = text(json!({
            "subject": {"type": "user", "id": "manager"},
            "action": {"name": "view"},
            "resource": {"type": "payback", "id": "7", "properties": properties},
        }));
        let authzen =
            &send(deployment, "till", "POST /access/v1/evaluation", &body).await["context"];
        assert_eq!(authzen["reason"], reason, "{amount}");
        assert_eq!(authzen["detail"].is_string(), reason == "condition_failed");

        let body = text(json!({
            "subject": "user:manager",
            "resource": "action:payback/view",
            "place": "store:dover",
            "properties": {"resource.soldBy": "cashier", "resource.amount": "AMOUNT"},
        }));
        let rest = send(deployment, "till", "POST /v1/orgs/shop/check", &body).await;

        let cli = deployment.shell.output(&format!(
            "operator --org shop check --json user:manager payback/view \
             --place store:dover --created-by cashier 'resource.amount={amount}' || true"
        ));

        let value =
            if amount.starts_with('"') { "5".into() } else { PropertyValue::decimal(amount) };
        let request = Request::table_action(Subject::user("manager"), "view", "payback")
            .at(Place::Store("dover".to_owned()))
            .created_by(Subject::user("cashier"))
            .property("resource.amount", value);
        let rust = &authorizer.check_batch(&[request], Consistency::Local).await.unwrap()[0];
        let rust = json!({"reason": rust.reason(), "detail": rust.detail()});

        for other in [rest, cli.parse().unwrap(), rust] {
            assert_eq!(
                [&other["reason"], &other["detail"]],
                [&authzen["reason"], &authzen["detail"]]
            );
        }
    }
}

fn denials_name_the_test_but_not_the_value(deployment: &Deployment) {
    let denials = deployment.shell.output("operator --org shop audit denies --json");
    assert!(
        denials.contains("action:payback/view#resource.amount <= 500")
            && !denials.contains("500.0"),
        "{denials}"
    );
    assert!(
        denials.contains("condition_failed") && !denials.contains("scope_missing"),
        "{denials}"
    );

    let explained = deployment.shell.output("operator --org shop audit denies --explain");
    assert!(explained.contains("failed the test `resource.amount <= 500`"), "{explained}");
}

async fn search_agrees_with_the_filter(deployment: &Deployment) {
    let search = |action: &str, kind: &str| {
        json!({
            "subject": {"type": "user", "id": "manager"},
            "action": {"name": action},
            "resource": {"type": kind},
            "context": {"supported_obligations": ["custom"]},
            "page": {},
        })
    };
    let filter = deployment.client("till").json("filter", &[], &search("view", "payback")).await;
    assert_eq!(filter["clauses"][0]["stores"], json!(["deal", "dover"]), "{filter}");
    assert_eq!(filter["clauses"][0]["except_stores"], json!(["hythe"]));

    let found = deployment
        .client("owner")
        .json("search/resource", &[], &search("payback/view", "store"))
        .await;
    let stores = found["results"].as_array().unwrap().iter().map(|store| store["id"].clone());
    assert_eq!(Value::from_iter(stores), filter["clauses"][0]["stores"]);

    let list = json!({"subject": "user:manager", "action": "read", "resource": "entity:payback"});
    let list = send(deployment, "till", "POST /v1/orgs/shop/check", &list.to_string()).await;
    assert_eq!(list["places"], json!(["store:deal", "store:dover"]));
}

async fn older_client_cannot_drop_conditions(deployment: &Deployment) {
    let rows = json!([{"action": "issue", "scopes": ["payback.small"]}]);
    let entity = json!({"id": "payback", "name": "Refunds", "actions": {"rows": rows}}).to_string();
    let refusal = send(deployment, "owner", "PUT /v1/orgs/shop/entities/payback", &entity).await;
    assert_eq!(refusal["field"], "actions.properties", "{refusal}");
}

async fn keywords_need_quotes(deployment: &Deployment) {
    let put = async |test: &str| {
        let rows = json!([{"action": "issue", "require": [test], "scopes": ["payback.small"]}]);
        let actions = json!({"properties": {"resource.soldBy": "text"}, "rows": rows});
        let entity = json!({"id": "payback", "name": "Refunds", "actions": actions}).to_string();
        send(deployment, "owner", "PUT /v1/orgs/shop/entities/payback", &entity).await
    };
    let bare = "resource.soldBy != subject";
    let quoted = r#"resource.soldBy != "subject""#;

    assert_eq!(put(bare).await["field"], "actions.rows[0].require");
    for test in [quoted, bare] {
        let reply = put(test).await;
        assert!(reply.to_string().contains(&json!([quoted]).to_string()), "{reply}");
    }

    let status = deployment.shell.output("operator cluster status --json || true");
    assert!(status.contains("compares a property with a text"), "{status}");
}
