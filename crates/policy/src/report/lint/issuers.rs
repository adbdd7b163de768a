//! The lint of token issuers: those whose tokens aren't accepted any more, and those that others could impersonate.

use super::{Finding, LintCode, finding};
use crate::model::issuer::{KeySource, host_of};
use crate::model::state::{OrgState, State};

/// Returns findings about the issuers that an org trusts.
pub fn issuers(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    for issuer in org.issuers() {
        let place = format!("issuer:{}", issuer.id);
        if let KeySource::Url(url) = &issuer.keys
            && !host_of(url).is_ok_and(|host| state.platform.allows_host(host))
        {
            let text = format!(
                "nodes may not call `{url}` for its keys any more, so its tokens let nobody in: have the host allowed, or give the keys as a file"
            );
            found.push(finding(LintCode::IssuerUnreachable, place.clone(), text));
        }
        if issuer.issuer.starts_with("http:") {
            found.push(finding(
                LintCode::IssuerPlain,
                place,
                format!("it calls itself `{}`: an issuer's address should be https", issuer.issuer),
            ));
        }
    }
    found
}
