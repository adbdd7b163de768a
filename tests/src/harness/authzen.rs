//! An AuthZEN client of one node.

use std::path::Path;

use serde_json::Value;

use super::web::{Reply, Web};

/// Sends AuthZEN requests over TLS with a bearer key.
pub struct Authzen {
    web: Web,
    authorization: String,
}

impl Authzen {
    /// A client of the HTTP listener at `address`.
    pub fn new(address: &str, ca: &Path, key: &str) -> Self {
        Self { web: Web::new(address, Some(ca)), authorization: format!("Bearer {key}") }
    }

    /// Posts a body to an API, such as `evaluation`.
    pub async fn post(&self, api: &str, headers: &[(&str, &str)], body: &Value) -> Reply {
        let mut all = vec![
            ("authorization", self.authorization.as_str()),
            ("content-type", "application/json"),
        ];
        all.extend_from_slice(headers);
        let path = format!("/access/v1/{api}");
        self.web.send("POST", &path, &all, body.to_string()).await.expect("a response")
    }

    /// Posts a body that must be accepted, and returns the response's body.
    pub async fn json(&self, api: &str, headers: &[(&str, &str)], body: &Value) -> Value {
        let reply = self.post(api, headers, body).await;
        assert_eq!(reply.status, 200, "{body}: {}", reply.text());
        serde_json::from_slice(&reply.body).expect("JSON")
    }
}
