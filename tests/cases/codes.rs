//! Provokes the released codes that need a real node, and that no public type lists.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::directory::Link;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue};
use bailiwick_policy::review::ReviewCommand;
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";

/// The CLI and the management API read a review or a directory before they change it, and report
/// `not_found`. Their callers get these rejections only if it is removed in between.
#[tokio::test(flavor = "multi_thread")]
async fn commands_for_a_missing_review_or_directory_are_rejected_with_the_released_codes() {
    let cluster = Cluster::start(Settings { nodes: 1, ..settings() }).await;
    let caller = &cluster.node(1).caller;
    caller.change(&seed::org(ORG)).await;

    let close = ReviewCommand::Close { id: code("q4"), undecided: Vec::new(), is_last: true };
    assert_eq!(caller.refused(&close.into_command(&code(ORG))).await.code, "review_unknown");

    let link = AttachmentEdit::Set {
        target: ObjectId::User(code(ORG), code("ada")),
        value: AttachmentValue::Link(Link::new(code("okta"))),
    };
    let link = Compound { org: code(ORG), commands: Vec::new(), attachments: vec![link] };
    assert_eq!(caller.refused(&link.into_command()).await.code, "directory_unknown");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sign_in_at_a_provider_without_a_discovery_document_fails_with_the_released_code() {
    let cluster = Cluster::start(Settings { nodes: 1, ..settings() }).await;
    let node = cluster.node(1);
    node.caller.change(&seed::org(ORG)).await;

    // The node's own HTTPS listener stands in for the provider, and responds with 404.
    let host = &node.web_addr;
    let options = "--algorithm ES256 --user sub --sign-in-client cli";
    for line in [
        format!("cluster catalogue allow-host {host}"),
        format!("org issuer set login --issuer https://{host} {options}"),
    ] {
        cluster.cli(ORG).expect(0, &Vec::from_iter(line.split(' ')));
    }

    let ca = cluster.ca().display().to_string();
    let anonymous = Cli::bare(&settings().console_program, cluster.directory())
        .with_flag("--nodes", &cluster.addresses().join(","))
        .with_flag("--ca", &ca)
        .with_flag("--org", ORG);
    let login = anonymous.expect(1, &["login", "--sso", "--issuer-ca", &ca, "--json"]);
    assert_eq!(login.field("code"), "identity_provider", "{login}");
}
