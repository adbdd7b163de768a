//! A likely mistake in a policy.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// One finding.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub code: Arc<str>,
    /// What it is about: an object, or the lines of a file.
    pub place: String,
    /// A sentence.
    pub text: String,
}
