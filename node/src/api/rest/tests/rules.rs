//! Rules, opening hours, memberships at places and assignable groups.

use serde_json::{Value, json};

use super::Node;

const POLICY: &str = "
zones: {coast: {name: Coast}}
stores: {deal: {name: Deal, zone: coast}, dover: {name: Dover, zone: coast}}
user-groups: {cashiers: {name: Cashiers}, managers: {name: Managers}}
users:
  kim: {name: Kim, type: standard, places: ['store:dover']}
  lee: {name: Lee, type: standard, places: ['store:dover'], groups: [{id: cashiers}]}
";

async fn shop() -> Node {
    let node = Node::new().await;
    node.request("POST policy/apply").body(POLICY).send().await.expect(200);
    node
}

fn limit() -> Value {
    json!({"group": "cashiers", "allow": "refund/issue", "tests": ["resource.amount in 0..50"]})
}

async fn lend(node: &Node, user: &str) {
    let loan = json!({"users": [user], "places": ["store:deal"], "until": "2099-01-01T00:00:00Z"});
    node.send("POST user-groups/cashiers/add-placed-members", loan).await.expect(200);
}

/// One field of each item of a list.
async fn column(node: &Node, path: &str, field: &str) -> Vec<Value> {
    let page = node.call(&format!("GET {path}")).await.expect(200).json;
    page["items"].as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

#[tokio::test]
async fn a_rule_is_set_patched_and_deleted() {
    let node = shop().await;
    let created = node.send("PUT rules/till", limit()).await.expect(200);
    assert_eq!(created.json["places"], json!(["org"]));
    let sent_back = node.send("PUT rules/till", created.json.clone()).await.expect(200);
    assert_eq!(sent_back.header("etag"), created.header("etag"));

    let patch = json!({"except_places": ["store:deal"], "until": "2099-01-01T00:00:00.250Z"});
    node.send("PATCH rules/till", patch.clone()).await.expect(200);
    node.send("PATCH rules/till", json!({"group": "managers"})).await.expect(200);
    let rule = node.call("GET rules/till").await.expect(200).json;
    assert_eq!(rule["tests"], limit()["tests"]);
    assert_eq!(rule["except_places"], patch["except_places"]);
    assert_eq!(rule["until"], patch["until"]);

    let outdated = node.request("DELETE rules/till").header("if-match", created.header("etag"));
    outdated.send().await.expect(412);
    let creation = node.request("PUT rules/till").header("if-none-match", "*");
    creation.json(limit()).send().await.expect(412);

    node.call("DELETE rules/till").await.expect(204);
    for method in ["GET", "PATCH", "DELETE"] {
        node.send(&format!("{method} rules/till"), json!({})).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn a_put_keeps_the_fields_that_it_omits() {
    let node = shop().await;
    let limits = json!({
        "tests": ["resource.amount in 0..50"], "places": ["zone:coast"],
        "except_places": ["store:deal"], "until": "2099-01-01T00:00:00.250Z",
    });
    node.send("PUT rules/till", limit()).await.expect(200);
    node.send("PATCH rules/till", limits.clone()).await.expect(200);

    let mut body = json!({"group": "managers", "allow": "refund/issue"});
    let rule = node.send("PUT rules/till", body.clone()).await.expect(200).json;
    for (field, value) in limits.as_object().unwrap() {
        assert_eq!(rule[field], *value, "{field}");
    }

    body["tests"] = json!([]);
    body["until"] = Value::Null;
    let rule = node.send("PUT rules/till", body).await.expect(200).json;
    assert_eq!([&rule["tests"], &rule["until"]], [&json!([]), &Value::Null]);
}

#[tokio::test]
async fn ac_30_local_limits_are_set_listed_and_removed() {
    let node = shop().await;
    node.send("PUT rules/till", limit()).await.expect(200);
    let lasting = json!({"place": "store:deal", "up_to": "20"});
    let temporary =
        json!({"place": "store:deal", "up_to": "79.99", "until": "2099-01-01T00:00:00Z"});
    for body in [&lasting, &temporary] {
        node.send("POST rules/till/limits", body.clone()).await.expect(200);
    }
    assert_eq!(column(&node, "rules/till/limits", "up_to").await, ["20", "79.99"]);

    // The rule is shown as it was written, and sending it back keeps its limits.
    assert_eq!(node.call("GET rules").await.ids(), ["till"]);
    let rule = node.call("GET rules/till").await.expect(200).json;
    assert_eq!(rule["except_places"], json!([]));
    node.send("PUT rules/till", rule).await.expect(200);
    node.send("PUT rules/till", limit()).await.expect(200);

    node.call("DELETE rules/till/limits/store:deal?until=2099-01-01T00:00:00Z").await.expect(204);
    assert_eq!(column(&node, "rules/till/limits", "up_to").await, ["20"]);
    node.call("DELETE rules/till/limits/store:deal").await.expect(204);
    assert!(column(&node, "rules/till/limits", "up_to").await.is_empty());

    let in_pounds = json!({"place": "store:deal", "up_to": "£20"});
    node.send("POST rules/till/limits", in_pounds).await.expect(400);
    node.call("GET rules/other/limits").await.problem(404, "not_found");
}

#[tokio::test]
async fn rules_are_filtered_and_paged() {
    let node = shop().await;
    node.send("PUT rules/a", limit()).await.expect(200);
    let void = json!({"group": "managers", "allow": "refund/void", "places": ["store:deal"]});
    node.send("PUT rules/b", void).await.expect(200);

    for query in ["group=cashiers", "allow=refund/issue", "user=lee", "place=store:dover"] {
        assert_eq!(node.call(&format!("GET rules?{query}")).await.ids(), ["a"], "{query}");
    }
    let first = node.call("GET rules?limit=1").await;
    let cursor = first.json["next_cursor"].as_str().unwrap();
    assert_eq!(node.call(&format!("GET rules?cursor={cursor}")).await.ids(), ["b"]);
}

#[tokio::test]
async fn bad_input_names_its_field() {
    let node = shop().await;
    for (name, value, field) in [
        ("id", json!("other"), "id"),
        ("allow", json!("refund"), "allow"),
        ("tests", json!(["store is open", "amount"]), "tests[1]"),
        ("tests", json!(["resource.soldBy != principal"]), "tests[0]"),
        ("tests", Value::Null, "tests"),
        ("places", json!([]), "places"),
        ("except_places", json!(["deal"]), "except_places[0]"),
    ] {
        let mut body = limit();
        body[name] = value;
        node.send("PUT rules/till", body).await.invalid(field);
    }

    for (path, body, field) in [
        ("org/weekly", json!({}), "open"),
        ("org/weekly", json!({"open": ["08:00-12:00"]}), "open[0]"),
        ("org/weekly", json!({"open": [], "date": "2099-12-25"}), "date"),
        ("org/weekly", json!({"open": [], "place": "store:deal"}), "place"),
        ("org/2099-02-30", json!({"open": []}), "day"),
    ] {
        node.send(&format!("PUT hours/{path}"), body).await.invalid(field);
    }
    node.call("GET hours?effective=true").await.invalid("effective");
}

#[tokio::test]
async fn hours_are_set_inherited_and_deleted() {
    let node = shop().await;
    let weekly = json!({"open": ["Mon-Sat 08:00-20:00"]});
    node.send("PUT hours/zone:coast/weekly", weekly).await.expect(200);
    let holiday = json!({"place": "store:deal", "date": "2099-12-25", "open": []});
    node.send("PUT hours/store:deal/2099-12-25", holiday.clone()).await.expect(200);

    assert_eq!(node.call("GET hours/store%3Adeal/2099-12-25").await.json, holiday);
    assert_eq!(column(&node, "hours?place=store:deal", "place").await, ["store:deal"]);
    let effective = column(&node, "hours?place=store:deal&effective=true", "place").await;
    assert_eq!(effective, ["zone:coast", "store:deal"]);

    node.call("DELETE hours/store:deal/weekly").await.problem(404, "not_found");
    node.call("DELETE hours/store:deal/2099-12-25").await.expect(204);
    assert_eq!(column(&node, "hours", "place").await, ["zone:coast"]);
}

#[tokio::test]
async fn a_store_import_includes_weekly_hours() {
    let node = shop().await;
    let sheet = "code,name,hours.weekly\nash,Ash,Mon-Fri 09:00-17:00\n";
    node.request("POST imports/csv/stores").body(sheet).send().await.expect(200);

    let export = node.call("GET exports/stores").await.expect(200).json;
    assert_eq!(export[0]["hours.weekly"], "Mon-Fri 09:00-17:00");
    assert_eq!(export[1]["hours.weekly"], "inherit");
}

#[tokio::test]
async fn sending_members_or_a_user_back_neither_widens_nor_ends_a_loan() {
    let node = shop().await;
    lend(&node, "kim").await;

    for path in ["user-groups/cashiers/members", "users/kim"] {
        let read = node.call(&format!("GET {path}")).await.expect(200).json;
        node.send(&format!("PUT {path}"), read).await.expect(200);
    }
    assert_eq!(column(&node, "user-groups/cashiers/members", "user").await, ["lee"]);
    node.call("GET user-groups/cashiers/members/kim").await.expect(404);

    let emptied = node.send("PUT user-groups/cashiers/members", json!({"items": []})).await;
    assert!(emptied.expect(200).text.contains("also has placed members"));
    assert_eq!(column(&node, "user-groups/cashiers/placed-members", "user").await, ["kim"]);
    assert_eq!(column(&node, "users/kim/placed-memberships", "place").await, ["store:deal"]);
}

#[tokio::test]
async fn a_loan_ends_alone_or_with_the_removal_of_its_member() {
    let node = shop().await;
    lend(&node, "kim").await;
    lend(&node, "lee").await;

    node.call("DELETE user-groups/cashiers/members/kim").await.expect(204);
    let loan = json!({"users": ["lee"], "places": ["store:deal"]});
    node.send("POST user-groups/cashiers/remove-placed-members", loan).await.expect(200);

    assert!(column(&node, "user-groups/cashiers/placed-members", "user").await.is_empty());
    assert_eq!(column(&node, "user-groups/cashiers/members", "user").await, ["lee"]);
}

#[tokio::test]
async fn dropping_a_member_from_a_list_warns_that_their_loan_ends() {
    for (request, body) in [
        ("PUT user-groups/cashiers/members", json!({"items": []})),
        ("PATCH users/lee", json!({"groups": []})),
    ] {
        let node = shop().await;
        lend(&node, "lee").await;

        let answer = node.send(request, body).await.expect(200);
        assert!(answer.header("x-bailiwick-warnings").contains("also ends these placed"));
        assert!(column(&node, "users/lee/placed-memberships", "place").await.is_empty());
    }
}

#[tokio::test]
async fn whoami_lists_rules_and_loans() {
    let node = shop().await;
    node.send("PUT rules/till", limit()).await.expect(200);
    lend(&node, "ann").await;

    let identity = node.call("GET whoami").await.expect(200).json;
    assert_eq!(identity["rules"][0]["rule"], "till");
    assert_eq!(identity["placed_memberships"][0]["place"], "store:deal");
}

#[tokio::test]
async fn an_etag_covers_loans_only_while_there_are_some() {
    let node = shop().await;
    let before = node.call("GET users/kim").await;
    lend(&node, "kim").await;
    let after = node.call("GET users/kim").await;

    let (released, _loans) = after.header("etag").rsplit_once('.').unwrap();
    assert_eq!(format!("{released}\""), before.header("etag"));
}

#[tokio::test]
async fn assignable_groups_are_replaced_and_survive_a_put_of_their_group() {
    let node = shop().await;
    for list in [json!({"items": ["cashiers"]}), json!({"items": []})] {
        node.send("PUT user-groups/managers/may-assign", list.clone()).await.expect(200);
        node.send("PUT user-groups/managers", json!({"name": "Managers"})).await.expect(200);
        assert_eq!(node.call("GET user-groups/managers/may-assign").await.json, list);
    }
    node.send("PUT user-groups/nobody/may-assign", json!({"items": []})).await.expect(404);
}
