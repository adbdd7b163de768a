//! The audit log and proposals.

use bailiwick_admin::results::audit::AuditRecord;
use bailiwick_policy::command::{Command, PutMode, StoreRow};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::AuditQuery;
use serde_json::{Value, json};

use super::Node;
use super::reports::{all_pages, key_of, shop};

/// Creates a store as the operator.
pub async fn add_store(node: &Node, org: &str, code: &str) -> Revision {
    let row = StoreRow { name: code.parse().ok(), ..StoreRow::new(code.parse().unwrap()) };
    let (org, mode) = (org.parse().unwrap(), PutMode::Create);
    node.fixture.commit(Command::PutStores { org, mode, rows: vec![row] }).await
}

fn rename(name: &str) -> Value {
    json!({ "zones": { "north": { "name": name } } })
}

#[tokio::test]
async fn audit_search_and_feed_match_the_service_layer() {
    let node = shop().await;
    add_store(&node, "rival", "r1").await;
    let direct = node.fixture.service.read(&node.owner.identity, AuditQuery::default()).await;
    let mut direct: Vec<_> = direct.unwrap().entries.iter().map(AuditRecord::from).collect();
    let paged = all_pages(&node, "GET audit/entries?oldest_first=false", "items").await;
    assert_eq!(json!(paged), json!(direct));
    let operators = node.request("GET audit/entries").operator().send().await.expect(200);
    assert_eq!(operators.json["items"], json!(direct), "the path limits an operator too");

    let (mut fed, mut after) = (Vec::new(), "oldest".to_owned());
    loop {
        let page = node.call(&format!("GET audit/feed?limit=2&after={after}")).await.json;
        fed.extend(page["entries"].as_array().unwrap().iter().map(|it| it["revision"].clone()));
        after = page["next"].as_str().unwrap().to_owned();
        if page["has_more"] == false {
            break;
        }
    }
    direct.reverse();
    assert_eq!(fed, direct.iter().map(|entry| json!(entry.revision)).collect::<Vec<_>>());
}

#[tokio::test]
async fn an_objects_history_leads_to_a_diff_and_an_undo() {
    let node = shop().await;
    let renamed = node.send("POST policy/apply", rename("Norse")).await.json["revision"].clone();
    let history = node.call("GET audit/entries?object=zone:north").await.expect(200).json;
    assert_eq!(history["items"][0]["revision"], renamed);
    let created = &history["items"][1]["revision"];
    let diff = node.call(&format!("GET audit/diff?from={created}")).await.expect(200).json;
    let change = &diff["changes"][0];
    assert_eq!([&change["before"]["name"], &change["after"]["name"]], ["North", "Norse"]);

    let entry = format!("audit/entries/{renamed}");
    let preview = node.call(&format!("POST {entry}/undo?dry_run=true")).await.expect(200).json;
    assert_eq!(preview["changes"][0]["after"]["name"], "North");
    let undone = node.call(&format!("POST {entry}/undo")).await.expect(200).json;
    assert_eq!(node.call(&format!("GET {entry}")).await.json["undone_by"], undone["revision"]);
}

#[tokio::test]
async fn an_operator_reaches_an_entry_only_through_its_organisation() {
    let node = Node::new().await;
    let entry = format!("audit/entries/{}", add_store(&node, "rival", "r1").await);
    for line in [format!("GET {entry}"), format!("POST {entry}/undo")] {
        node.request(&line).operator().send().await.expect(404);
        let line = line.replace(' ', " /v1/orgs/rival/");
        node.request(&line).operator().send().await.expect(200);
    }
}

#[tokio::test]
async fn a_second_owner_approves_what_they_have_reviewed() {
    let node = shop().await;
    let olga = key_of(&node, "olga").await;
    let as_olga = async |line: &str| node.request(line).key(Some(olga.token.reveal())).send().await;
    let propose = async |name: &str| {
        let answer = node.send("POST policy/apply?propose=true", rename(name)).await.expect(202);
        format!("proposals/{}", answer.json["proposals"][0].as_str().unwrap())
    };
    let (first, outdated) = (propose("Norse").await, propose("Nordic").await);
    assert_eq!(node.call("GET proposals").await.ids().len(), 2);

    let own = node.call(&format!("GET {first}")).await.expect(200).json;
    let reviewed = as_olga(&format!("GET {first}")).await.expect(200).json;
    assert_eq!(reviewed["changes"][0]["after"]["name"], "Norse");
    assert_eq!(own["changes"][0]["after"]["name"], "Norse");
    assert!(own["digest"].is_null() && own["rejection"].is_null(), "{own}");
    node.call(&format!("POST {first}/approve")).await.problem(403, "self_approval");
    as_olga(&format!("POST {first}/approve?expect=0")).await.problem(409, "conflict");
    let digest = reviewed["digest"].as_str().unwrap();
    as_olga(&format!("POST {first}/approve?expect={digest}")).await.expect(200);
    node.call(&format!("GET {first}")).await.expect(404);

    assert_eq!(as_olga(&format!("GET {outdated}")).await.json["rejection"]["code"], "conflict");
    as_olga(&format!("POST {outdated}/decline?reason=outdated")).await.expect(200);
    let withdrawn = propose("Northern").await;
    node.call(&format!("POST {withdrawn}/withdraw")).await.expect(200);
    node.call(&format!("POST {withdrawn}/withdraw")).await.expect(404);
    assert!(node.call("GET proposals").await.ids().is_empty());
}
