//! A SCIM client with a directory's key.

use serde_json::{Value, json};

use super::cluster::Cluster;
use super::web::Web;

/// A client of one node, over one connection.
#[derive(Clone)]
pub struct Scim {
    web: Web,
    authorization: String,
}

impl Scim {
    /// Creates the directory `staff` at the whole organisation, and returns its key once every node
    /// knows it.
    pub async fn create_directory(cluster: &Cluster, org: &str) -> String {
        let file = cluster.directory().join("directory.key").display().to_string();
        let arguments = ["directory", "create", "staff", "--place", "org", "--token-out", &file];
        cluster.cli(org).expect(0, &arguments);
        let revisions = cluster.status(false).await.into_iter().map(|status| status.revision);
        cluster.reached(revisions.max().expect("a node")).await;
        std::fs::read_to_string(&file).expect("the key").trim().to_owned()
    }

    pub fn new(cluster: &Cluster, node: u64, key: &str) -> Self {
        let web = Web::new(&cluster.node(node).web_addr, Some(&cluster.ca()));
        Self { web, authorization: format!("Bearer {key}") }
    }

    /// Sends a request below `/scim/v2/`. Returns the status, and the body or null.
    pub async fn send(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let headers = [
            ("authorization", self.authorization.as_str()),
            ("content-type", "application/scim+json"),
        ];
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = self.web.send(method, &format!("/scim/v2/{path}"), &headers, body).await;
        let reply = reply.expect("a response");
        (reply.status, serde_json::from_slice(&reply.body).unwrap_or_default())
    }

    /// Sends a request, asserts its status, and returns the body.
    pub async fn expect(&self, status: u16, method: &str, path: &str, body: &Value) -> Value {
        let (actual, reply) = self.send(method, path, body).await;
        assert_eq!(actual, status, "{method} {path}: {reply}");
        reply
    }

    /// Creates a user or a group, and returns its ID.
    pub async fn create(&self, endpoint: &str, resource: &Value) -> String {
        let created = self.expect(201, "POST", endpoint, resource).await;
        created["id"].as_str().expect("an ID").to_owned()
    }
}

/// The body of a PATCH request with one operation.
pub fn patch(op: &str, path: &str, value: Value) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"],
        "Operations": [{"op": op, "path": path, "value": value}],
    })
}
