//! The errors of calls. A rejected change is not an error, but a `WriteOutcome`.

use std::fmt;

use bailiwick_rpc::api::ApiError;

/// Why a call failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientError {
    /// A node answered with an error. The client itself gives `bad_request` for a request that is
    /// too large, and `unavailable` if it cannot tell which cluster is meant.
    Api(ApiError),
    /// No node was reachable, or none responded in time.
    NoNode {
        /// The last error of each node, with its address.
        tried: Vec<String>,
    },
    /// Every node refused the client. A retry will not help.
    Refused {
        /// The last error of each node, with its address.
        tried: Vec<String>,
    },
    /// A reply could not be encoded or decoded, because it is too large or of another version.
    Message(String),
    /// The configuration is invalid, for example because a file cannot be read.
    Setup(String),
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Api(error) => error.fmt(f),
            Self::NoNode { tried } => write!(f, "no node responded in time: {}", together(tried)),
            Self::Refused { tried } => {
                write!(f, "every node refused the connection: {}", together(tried))
            }
            Self::Message(cause) | Self::Setup(cause) => f.write_str(cause),
        }
    }
}

impl std::error::Error for ClientError {}

impl From<ApiError> for ClientError {
    fn from(error: ApiError) -> Self {
        Self::Api(error)
    }
}

impl From<bailiwick_rpc::tls::TlsError> for ClientError {
    fn from(error: bailiwick_rpc::tls::TlsError) -> Self {
        Self::Setup(error.to_string())
    }
}

/// Joins errors that begin with the address of a node. Nodes with the same error share its text.
fn together(tried: &[String]) -> String {
    let mut told: Vec<(Vec<&str>, &str)> = Vec::new();
    for error in tried {
        let at = error.strip_prefix('`').and_then(|rest| rest.find('`')).map_or(0, |end| end + 2);
        let (node, why) = error.split_at(at);
        match told.iter_mut().find(|(nodes, said)| *said == why && !nodes.contains(&"")) {
            Some((nodes, _)) => nodes.push(node),
            None => told.push((vec![node], why)),
        }
    }
    told.iter()
        .map(|(nodes, why)| format!("{}{why}", nodes.join(", ")))
        .collect::<Vec<_>>()
        .join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_with_the_same_error_share_its_text() {
        let tried =
            ["`a:1` refused: gone", "`b:1`: no route", "`c:1` refused: gone", "never tried"]
                .map(str::to_owned)
                .to_vec();
        assert_eq!(
            ClientError::Refused { tried }.to_string(),
            "every node refused the connection: `a:1`, `c:1` refused: gone; `b:1`: no route; \
             never tried"
        );
    }
}
