//! Presents rejections, with a hint that names a command of this program.

use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::RejectionBody;
use serde::Serialize;

/// A rejection in `--json` output.
#[derive(Serialize)]
pub struct RejectionJson<'a> {
    #[serde(flatten)]
    body: &'a RejectionBody,
    remedy: Option<&'static str>,
}

impl<'a> From<&'a RejectionBody> for RejectionJson<'a> {
    fn from(body: &'a RejectionBody) -> Self {
        Self { body, remedy: remedy(&body.code) }
    }
}

/// Formats a rejection as text.
pub fn rejection(body: &RejectionBody) -> String {
    // The message for this code already names the command.
    let has_hint = body.code == RejectionCode::IssuerUnknown.as_str();
    match remedy(&body.code) {
        Some(remedy) if !has_hint => format!("rejected: {body}; {remedy}"),
        _ => format!("rejected: {body}"),
    }
}

/// Suggests a command for a rejection code. The cluster's message says what is wrong.
fn remedy(code: &str) -> Option<&'static str> {
    match code {
        "default_group_required" => Some("`bailiwick default set POS` sets one"),
        "group_unknown" => Some("`bailiwick access-group list` shows those that there are"),
        "org_unknown" => Some("`bailiwick org list` shows those that there are"),
        "zone_unknown" => Some("`bailiwick zone list` shows those that there are"),
        "concept_unknown" => Some("`bailiwick concept list` shows those that there are"),
        "store_unknown" => {
            Some("`bailiwick store list TEXT` finds one by a part of its code or name")
        }
        "till_unknown" => Some("`bailiwick till list --store STORE` shows those that there are"),
        "resource_unknown" => Some("`bailiwick resource list` shows those that there are"),
        "user_unknown" => {
            Some("`bailiwick user list TEXT` finds one by a part of their id or name")
        }
        "application_unknown" => Some("`bailiwick application list` shows those that there are"),
        "credential_unknown" => Some("`bailiwick credential list` shows those that there are"),
        "set_unknown" => Some("`bailiwick permission-set list` shows those that there are"),
        "place_required" => Some("name it by `--place`, as in `--place zone:north`"),
        "issuer_unknown" => Some("`bailiwick issuer list` shows those that there are"),
        "host_not_allowed" => {
            Some("an operator of the platform runs `bailiwick catalogue allow-host HOST`")
        }
        "request_expired" => Some("leave --request-id out"),
        "approval_required" => Some(
            "put `propose` before the command, as in `bailiwick propose default set POS`, and let another person `bailiwick approve` it",
        ),
        "proposal_unknown" => Some("`bailiwick proposals` lists those that wait"),
        "self_approval" => Some("`bailiwick withdraw` takes it away"),
        "approvers_required" => Some(
            "`bailiwick user edit USER --type owner` makes another owner, who signs in once `bailiwick user invite USER` has been done",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hint_depends_on_the_code_and_not_on_the_message() {
        let has_hint = |code: &str, message: &str| {
            let (code, message) = (code.to_owned(), message.to_owned());
            rejection(&RejectionBody { code, message, ..RejectionBody::default() })
                .contains("`bailiwick ")
        };
        assert!(has_hint("group_unknown", "there is no group `Price list`"));
        assert!(!has_hint("issuer_unknown", "reworded"));
    }
}
