//! The lint of token issuers: those whose tokens aren't accepted any more, and those that others
//! could impersonate.

use bailiwick_model::issuer::{EmailVerification, KeySource, host_of};
use bailiwick_model::report::lint::Finding;
use bailiwick_model::state::{OrgState, State};

use super::{LintCode, finding};

/// Returns findings about the issuers that an org trusts.
pub fn issuers(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for issuer in org.issuers() {
        let place = format!("issuer:{}", issuer.id);
        if let KeySource::Url(url) = &issuer.keys
            && !host_of(url).is_ok_and(|host| state.platform.allows_host(host))
        {
            let text = format!(
                "nodes are not allowed to fetch keys from `{url}`, so the issuer's tokens are \
                 rejected: ask a platform operator to allow the host, or provide the keys as \
                 a file"
            );
            found.push(finding(LintCode::IssuerUnreachable, place.clone(), text));
        }
        if issuer.subject.may_hold_email()
            && org.issuer_options(&issuer.id).email_verification == EmailVerification::Assumed
        {
            let text = "email addresses in its tokens are trusted without a sign that they are \
                        verified: set its email verification to `required`, or to `vouched` if \
                        the provider verifies every address";
            found.push(finding(LintCode::IssuerEmailAssumed, place.clone(), text));
        }
        if issuer.issuer.starts_with("http:") {
            found.push(finding(
                LintCode::IssuerPlain,
                place,
                format!("the issuer URL `{}` should use https", issuer.issuer),
            ));
        }
    }
    found
}
