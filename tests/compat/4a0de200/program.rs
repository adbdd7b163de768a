//! A program that was written against this release's `bailiwick-client`. It is frozen, and runs
//! against a node with the release's stopped data directory.

#![allow(deprecated, reason = "a deprecated item still works")]

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use bailiwick_client::dev::DevCluster;
use bailiwick_client::pool::{Browsing, Members};
use bailiwick_client::profile::{Profiles, ThemeName};
use bailiwick_client::{
    Change, Client, ClientConfig, ClientError, Credential, Session, WriteOutcome, new_request_id,
};
use bailiwick_policy::command::{Command, Field, PutMode, ZoneRow};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision};
use bailiwick_policy::query::{Anchor, List, ListQuery};
use bailiwick_rpc::api::*;
use bailiwick_rpc::token::Token;

type Result<T = ()> = std::result::Result<T, Box<dyn Error>>;

/// Runs the program. `home` has the profiles and the tokens.
pub async fn run(home: &Path) -> Result {
    let client = Client::connect(configure(home)?)?;
    let org: OrgCode = "harbour".parse()?;
    decide(&client).await?;
    change(&client, &org).await?;
    report(&client, &org).await?;
    operate(&client).await?;

    let token = Token::parse(&std::fs::read_to_string(home.join("secrets/gateway.token"))?)?;
    client.authenticate(Credential::Token(token))?;
    client.reload()?;
    assert_eq!(client.whoami().await?.kind, "enforcement_point");
    client.close().await;
    Ok(())
}

fn configure(home: &Path) -> Result<ClientConfig> {
    let lookup = |name: &str| match name {
        "HOME" | "BAILIWICK_DEV_STATE" => Some(home.display().to_string()),
        _ => None,
    };
    let dev = r#"{"cluster": "dev", "org": "demo", "ca": "ca.pem", "owner_token": "owner.token",
        "nodes": [{"id": 1, "client": "a:1", "peer": "a:2", "web": "a:3", "pid": 1, "dir": "n1"}],
        "operator": {"certificate": "operator.pem", "key": "operator.key"}}"#;
    std::fs::write(home.join("dev.json"), dev)?;
    assert_eq!(DevCluster::read(&DevCluster::path(&lookup)?)?.client_config().nodes, ["a:1"]);

    let profiles = Profiles::read(&Profiles::path(&lookup)?, &lookup)?;
    assert_eq!(profiles.console.theme, Some(ThemeName::Ascii));
    assert_eq!(profiles.console.keys["mark"], "space M");
    assert_eq!(profiles.get("operator")?.environment.as_deref(), Some("test"));
    Ok(profiles.client_config("operator")?)
}

async fn decide(client: &Client) -> Result {
    let request = |action: &str| CheckRequest {
        org: Some("harbour".to_owned()),
        subject: "till:north-7/t1".to_owned(),
        action: action.to_owned(),
        resource: "/v2/customers/42".to_owned(),
        ..CheckRequest::default()
    };
    assert!(client.check(request("GET")).await?.permits_fully());
    let explained = client.explain(request("POST")).await?;
    assert_eq!(explained.reply.reason, "needs_write");
    assert!(explained.explanation.is_some());

    let checks = [request("GET"), request("POST")].map(|r| (r.subject, r.action, r.resource));
    let many = CheckManyRequest {
        org: Some("harbour".to_owned()),
        checks: checks.to_vec(),
        at: At::Linearizable,
        contexts: Vec::new(),
    };
    let answers = client.check_many(many).await?;
    assert_eq!([answers.permits_fully(0), answers.permits_fully(1)], [true, false]);
    Ok(())
}

async fn change(client: &Client, org: &OrgCode) -> Result {
    let row = ZoneRow { code: "west".parse()?, name: Some("West".parse()?), parent: Field::Keep };
    let command = Command::PutZones { org: org.clone(), mode: PutMode::Create, rows: vec![row] };
    assert!(client.faults(&command).await?.1.is_empty());
    let commands = vec![encode_command(&command)?];
    let preview =
        client.preview(PreviewRequest { commands, without_impact: false, at_least: None }).await?;
    assert_eq!(preview.changes_total, 1);

    let session = Session::new(client.clone());
    let change = Change {
        expect: Some(preview.digest),
        reads: preview.reads,
        ..Change::new(command.clone())
    };
    let WriteOutcome::Committed(committed) = session.submit(change).await? else {
        return Err("the zone wasn't created".into());
    };
    let zone = ObjectId::Zone(org.clone(), "west".parse()?);
    assert_eq!(client.get(zone.clone(), session.at()).await?.revision, committed.revision);
    let outcome = client.outcome(committed.request_id).await?;
    assert!(matches!(outcome, OutcomeReply::Known(SubmitReply::Committed { .. })), "{outcome:?}");
    let again = client.submit(Change::new(command)).await?;
    assert!(matches!(&again, WriteOutcome::Rejected(no) if no.code == "zone_exists"), "{again:?}");

    let before = Revision(committed.revision.0 - 1);
    assert_eq!(client.diff(Some(org.clone()), before, committed.revision).await?.changes_total, 1);
    assert_eq!(client.audit_entry(committed.revision).await?.request_id, committed.request_id);
    let watch = WatchRequest { from: Some(before), max: 1, ..WatchRequest::default() };
    assert_eq!(client.watch(watch).await?.events[0].revision, committed.revision);

    let undo = SubmitRequest {
        request_id: new_request_id(),
        command: client.inverse(committed.revision).await?,
        reads: Vec::new(),
        expect: None,
        reason: Some("a test".to_owned()),
        job: None,
    };
    let undone = client.submit_request(undo, Duration::from_secs(20)).await?;
    assert!(matches!(undone, WriteOutcome::Committed(_)), "{undone:?}");
    let gone = client.get(zone, At::Linearizable).await;
    assert!(matches!(&gone, Err(ClientError::Api(e)) if e.code == ApiError::NOT_FOUND), "{gone:?}");
    Ok(())
}

async fn report(client: &Client, org: &OrgCode) -> Result {
    let list = ListQuery {
        org: Some(org.clone()),
        list: List::Zones,
        text: String::new(),
        anchor: Anchor::Start,
        limit: 10,
    };
    assert_eq!(client.list(list, At::Local).await?.window.items.len(), 3);

    let (org, subject) = (|| Some(org.clone()), || "user:bob".to_owned());
    let audit = AuditQuery { org: org(), max: 2, ..AuditQuery::default() };
    assert_eq!(client.audit(audit).await?.entries.len(), 2);
    let denies = DeniesRequest { org: org(), ..DeniesRequest::default() };
    assert_eq!(client.denies(denies).await?.answered_by, [1]);
    let usage = UsageRequest { org: org(), of: Some(subject()), ..UsageRequest::default() };
    assert!(!client.usage(usage).await?.rows.is_empty());
    let calls = vec![("GET".to_owned(), "/v2/customers/1".to_owned(), 3)];
    assert_eq!(
        client.suggest(SuggestRequest { org: org(), calls, narrow: true }).await?.covered,
        3
    );
    let (action, resource) = ("GET".to_owned(), "/v2/customers/1".to_owned());
    let who_can = WhoCanRequest { org: org(), action, resource, ..WhoCanRequest::default() };
    assert!(client.who_can(who_can).await?.rows.iter().any(|row| row.subject == "store:north-7"));
    let what_can = WhatCanRequest { org: org(), subject: subject(), ..WhatCanRequest::default() };
    assert!(client.what_can(what_can).await?.total > 0);
    let scopes = ScopesRequest { org: org(), subject: subject(), ..ScopesRequest::default() };
    assert!(client.effective_scopes(scopes).await?.total > 0);
    let holdings = HoldingsRequest { org: org(), subject: subject(), at: At::Local };
    assert!(client.holdings(holdings).await?.held.revision > Revision(0));
    assert!(!client.lint(org()).await?.findings.is_empty());
    Ok(())
}

async fn operate(client: &Client) -> Result {
    assert_eq!(client.status(false).await?.nodes.len(), 1);
    assert_eq!(client.node_status(0, false).await?.state, "leader");
    assert!(client.health().borrow().is_connected());
    let change = MemberChange::Transfer { to: Some(1) };
    let transfer = MemberChangeRequest { change, dry_run: true, reason: None };
    assert!(!client.change_members(transfer).await?.changed);
    assert_eq!(client.backup(BackupRequest::default()).await?.node, 1);

    // The calls that expose the generated clients.
    let limits = client.limits();
    let whoami = |stub: BrowseClient, context| async move { stub.whoami(context).await };
    assert_eq!(client.read::<Browsing, _, _, _>(limits, whoami).await?.kind, "operator");
    let node = |stub: ClusterClient, context| async move { stub.node(context, false).await };
    assert_eq!(client.ask_node::<Members, _, _, _>(0, limits, node).await?.id, 1);
    Ok(())
}
