//! Presents rejections, with a hint that names a command of this program.

use bailiwick_rpc::api::RejectionBody;
use serde::Serialize;

const EXAMPLES_SHOWN: usize = 3;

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

/// Formats a rejection as text. The advice comes before the examples, which can be long.
pub fn rejection(body: &RejectionBody) -> String {
    let remedy = remedy(&body.code).map(|remedy| format!("; {remedy}")).unwrap_or_default();
    format!("rejected: {}: {}{remedy}{}", body.code, body.message, examples_in_brackets(body))
}

/// The first examples of a rejection, and the number of the others.
pub fn examples(body: &RejectionBody) -> (&[String], u64) {
    let shown = body.examples.get(..EXAMPLES_SHOWN).unwrap_or(&body.examples);
    let total = body.count.max(body.examples.len() as u64);
    (shown, total - shown.len() as u64)
}

/// The text to append to a rejection's message, such as ` (a, b, c and 9 more)`.
pub fn examples_in_brackets(body: &RejectionBody) -> String {
    match examples(body) {
        ([], _) => String::new(),
        (shown, 0) => format!(" ({})", shown.join(", ")),
        (shown, more) => format!(" ({} and {more} more)", shown.join(", ")),
    }
}

/// Suggests a command for a rejection code. The cluster's message says what is wrong.
fn remedy(code: &str) -> Option<&'static str> {
    match code {
        "default_group_required" => Some(
            "set a default access group, such as with `bailiwick access-group default set POS`",
        ),
        "group_unknown" => Some("see `bailiwick access-group list`"),
        "limit_unchanged" => Some("`bailiwick rule show RULE` lists a rule's limits"),
        "org_unknown" => Some("see `bailiwick org list`"),
        "zone_unknown" => Some("see `bailiwick zone list`"),
        "concept_unknown" => Some("see `bailiwick concept list`"),
        "store_unknown" => Some("search by code or name with `bailiwick store list TEXT`"),
        "till_unknown" => Some("see `bailiwick till list --store STORE`"),
        "resource_unknown" => Some("see `bailiwick endpoint resource list`"),
        "endpoint_fallback" => Some("add --force to do so"),
        "user_unknown" => Some("search by ID or name with `bailiwick user list TEXT`"),
        "application_unknown" => Some("see `bailiwick application list`"),
        "directory_in_use" => Some("see `bailiwick directory unlink --help`"),
        "credential_unknown" => Some("see `bailiwick credential list`"),
        "set_unknown" => Some("see `bailiwick permission-set list`"),
        "user_group_unknown" => Some("see `bailiwick user-group list`"),
        "rule_unknown" => Some("see `bailiwick rule list`"),
        "limit_unlinked" => Some("`bailiwick policy lint` prints the command that converts a copy"),
        "hours_unknown" => Some("see `bailiwick store hours list`"),
        "control_unknown" => Some("see `bailiwick access-control list`"),
        "scope_unknown" => Some("see `bailiwick access-control scope list`"),
        "role_unknown" | "right_unknown" => Some("see `bailiwick role list`"),
        "permission_unavailable" => Some("see `bailiwick permission-set modules`"),
        "narrow_invalid" => Some("see `bailiwick endpoint list --resource RESOURCE`"),
        "forbidden" => Some("run `bailiwick whoami` to see your rights and whom to ask"),
        "reason_required" => Some("give one with `--reason`"),
        "version_required" => Some("see `bailiwick cluster upgrade --dry-run`"),
        "place_required" => Some("specify a place with `--place`, such as `--place zone:north`"),
        "issuer_unknown" => Some("see `bailiwick org issuer list`"),
        "host_not_allowed" => {
            Some("ask a platform operator to run `bailiwick cluster catalogue allow-host HOST`")
        }
        "request_expired" => Some("run the command without --request-id"),
        "approval_required" => Some(
            "add --propose to the command, then ask another user to run \
             `bailiwick proposal approve`",
        ),
        "proposal_unknown" => Some("run `bailiwick proposal list` to list pending proposals"),
        "identifier_retired" => Some("run `bailiwick user readmit` with that value"),
        "self_approval" => Some("to cancel your own proposal, run `bailiwick proposal withdraw`"),
        "approvers_required" => Some(
            "add another owner with `bailiwick user edit USER --type owner`, then invite them to \
             sign in with `bailiwick user invite USER`",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_precedes_three_examples_and_a_count() {
        let body = RejectionBody {
            code: "zone_unknown".to_owned(),
            message: "zones not found".to_owned(),
            examples: ["a", "b", "c", "d"].map(str::to_owned).to_vec(),
            count: 30,
        };
        assert_eq!(
            rejection(&body),
            "rejected: zone_unknown: zones not found; see `bailiwick zone list` (a, b, c and 27 more)"
        );
    }

    #[test]
    fn the_hint_depends_on_the_code_and_not_on_the_message() {
        let has_hint = |code: &str, message: &str| {
            let (code, message) = (code.to_owned(), message.to_owned());
            rejection(&RejectionBody { code, message, ..RejectionBody::default() })
                .contains("`bailiwick ")
        };
        assert!(has_hint("group_unknown", "access group `Price list` not found"));
        assert!(!has_hint("name_taken", "access group `Price list` not found"));
    }
}
