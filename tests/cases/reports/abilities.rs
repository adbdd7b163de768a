//! The abilities report on a real cluster.

use bailiwick_client::{Client, ClientConfig, Credential};
use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::report::abilities::{Abilities, Ability};
use bailiwick_rpc::api::AbilitiesRequest;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::*;

use crate::support::one_node;

#[tokio::test(flavor = "multi_thread")]
async fn each_caller_gets_their_own_abilities() {
    let cluster = Cluster::start(one_node()).await;
    let (operator, token) = (&cluster.node(1).caller, Token::generate());
    operator.change(&seed::org("acme")).await;
    let credential = Command::CreateCredential {
        id: code("ada-laptop"),
        label: code("Ada"),
        kind: CredentialKind::User { org: code("acme"), user: code("ada") },
        secret: Secret::TokenHash(token.hash()),
    };
    let (_, revision) = operator.change(&credential).await;
    cluster.reached(revision).await;

    let reply = cluster.client().abilities(AbilitiesRequest::default()).await.expect("a reply");
    assert_eq!(reply.abilities, Abilities::default());

    let config = ClientConfig::new(cluster.addresses(), cluster.ca(), Credential::Token(token));
    let owner = Client::connect(config).expect("a client");
    let reply = owner.abilities(AbilitiesRequest::default()).await.expect("a reply");
    assert!(reply.abilities.has(Ability::EditOrg));
    assert!(!reply.abilities.has(Ability::OperatePlatform));
}
