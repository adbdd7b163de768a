//! Rules in evaluations, searches, list filters and recorded denials.

use super::*;

fn request(action: &str, resource: &Value) -> Value {
    json!({"subject": {"type": "user", "id": "kim"}, "action": {"name": action}, "resource": resource})
}

fn refund(store: &str, amount: u32) -> Value {
    let properties = json!({"place": format!("store:{store}"), "amount": amount});
    json!({"type": "refund", "id": "7", "properties": properties})
}

fn results(reply: &Value, field: &str) -> Value {
    reply["results"].as_array().unwrap().iter().map(|result| result[field].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_answer_evaluations_searches_and_filters() {
    let progress = Progress::begin();
    let deployment = Deployment::start(&format!(
        "operator org create shop --name Shop --owner owner
         operator --org shop policy apply '{}' --yes
         operator --org shop credential create user owner --user owner --token-out owner.key",
        tidy::root().join("tests/data/authzen/rules.yaml").display()
    ))
    .await;
    let ask =
        async |route: &str, body: &Value| deployment.client("owner").json(route, &[], body).await;

    progress.phase("a denial names the rule and its test, and the feed omits the value");
    let permit = ask("evaluation", &request("issue", &refund("deal", 50))).await;
    assert_eq!(permit, json!({"decision": true, "context": {"reason": "permit_scope"}}));
    let denial = ask("evaluation", &request("issue", &refund("deal", 51))).await;
    let detail = "rule `till` requires `resource.amount in 0..50`, but resource.amount is 51";
    assert_eq!(denial["context"], json!({"reason": "condition_failed", "detail": detail}));
    let feed = deployment.shell.output("operator --org shop audit denies --json");
    assert!(feed.contains("action:refund/issue#rule till: resource.amount in 0..50\""), "{feed}");

    progress.phase("searches find the action, borrowed staff and the stores");
    let at_deal = request("issue", &refund("deal", 5));
    assert_eq!(results(&ask("search/action", &at_deal).await, "name"), json!(["issue"]));
    assert_eq!(results(&ask("search/subject", &at_deal).await, "id"), json!(["kim", "owner"]));
    let stores = request("refund/issue", &json!({"type": "store", "properties": {"amount": 5}}));
    assert_eq!(results(&ask("search/resource", &stores).await, "id"), json!(["deal", "york"]));

    progress.phase("a filter omits whole clauses unless the caller supports their operands");
    let mut list = request("issue", &json!({"type": "refund"}));
    let partial = ask("filter", &list).await;
    assert_eq!(partial["incomplete"], true);
    assert_eq!(partial["clauses"].as_array().unwrap().len(), 1, "{partial}");
    assert_eq!(partial["clauses"][0]["except_stores"], json!(["hull", "leeds"]));

    list["options"] = json!({"supports_operands": true});
    let whole = ask("filter", &list).await;
    assert_eq!(whole.get("incomplete"), None);
    assert_eq!(whole["clauses"][1], partial["clauses"][0]);
    let test = |property: &str, kind: &str, operator: &str, operand: &str| json!({"property": property, "type": kind, "operator": operator, "values": [], "operand": operand, "negated": false});
    let tests = [
        json!({"property": "amount", "type": "number", "operator": ">=", "values": ["0"], "negated": false}),
        test("amount", "number", "<=", "resource.paid"),
        test("soldBy", "person", "!=", "subject"),
    ];
    assert_eq!(whole["clauses"][0]["tests"], json!(tests));
}
