//! The options of an OpenAPI import.

use serde::{Deserialize, Serialize};

/// How operations are mapped to endpoints.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    /// Replaces the path of `servers`, or `basePath`.
    pub base_path: Option<String>,
    /// POST operations at or below these paths of the document get the level Read.
    pub read_prefixes: Vec<String>,
    /// Precedes the name of every resource.
    pub resource_prefix: Option<String>,
    /// Whether to open the operations that need no credentials, and close those that need some.
    pub open_anonymous: bool,
    /// Whether to remove the endpoints of this API that the document no longer has.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub prune: bool,
    /// Whether to remove them even if a broader endpoint would then permit their calls.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
    /// Whether endpoints may join resources that belong to another API.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub share_resources: bool,
}
