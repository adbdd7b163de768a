//! The options of issuers in a document.

use std::collections::BTreeMap;

use bailiwick_model::ids::{IssuerId, ObjectId};
use bailiwick_model::issuer::{Issuer, IssuerOptions};
use bailiwick_model::object::{Attachment, AttachmentKind, Meta};
use bailiwick_model::state::OrgState;

use super::convert::Difference;
use super::parts::{Document, IssuerOptionsPart, OrgPart, PolicyFile};
use super::{BadDocument, bad};

/// The options to export. Email verification is always stated, so that an issuer behaves the same
/// in an organisation where it is new.
pub(super) fn options_parts(org: &OrgState) -> BTreeMap<IssuerId, IssuerOptionsPart> {
    let part = |issuer: &Issuer| {
        let IssuerOptions { email_verification, audience_claim, sign_in } =
            org.issuer_options(&issuer.id).clone();
        let email_verification = issuer.identifies_users().then_some(email_verification);
        (issuer.id.clone(), IssuerOptionsPart { email_verification, audience_claim, sign_in })
    };
    org.issuers().iter().map(part).collect()
}

/// Keeps the options that a file does not list out of its document, where they would outlive an
/// issuer that the file removes.
pub(super) fn forget_unlisted_options(file: &PolicyFile, present: &mut Document) {
    let listed = file.org.iter().flatten().find_map(|org| org.issuer_options.as_ref()?.as_ref());
    if let Some(org) = &mut present.org {
        org.issuer_options.retain(|id, _| listed.is_some_and(|listed| listed.contains_key(id)));
    }
}

/// Adds the options of the document's issuers. It must directly follow the settings.
pub(super) fn put_options(
    org: &OrgState,
    part: &OrgPart,
    to: &mut Difference<'_>,
) -> Result<(), BadDocument> {
    let is_issuer = |id: &IssuerId| part.issuers.iter().any(|issuer| issuer.id == *id);
    if let Some(id) = part.issuer_options.keys().find(|id| !is_issuer(id)) {
        return Err(bad(
            format!("org.issuer-options.{id}"),
            "no issuer has this ID: add it to `org.issuers`, or remove its options",
        ));
    }

    let options = |issuer: &Issuer| {
        let kept = IssuerOptions::after_put(org, issuer);
        let options = match part.issuer_options.get(&issuer.id).cloned() {
            None => kept,
            Some(IssuerOptionsPart { email_verification, audience_claim, sign_in }) => {
                let email_verification = email_verification.unwrap_or(kept.email_verification);
                IssuerOptions { email_verification, audience_claim, sign_in }.normalised()
            }
        };
        (issuer.id.clone(), options)
    };

    let code = &org.org.org;
    let all = part.issuers.iter().map(options).collect();
    match Attachment::of_issuer_options(code, all, Meta::default()) {
        Some(attachment) => to.put_object(attachment.into())?,
        None => {
            to.remove(AttachmentKind::IssuerOptions.id(code, &ObjectId::Settings(code.clone())))
        }
    }
    Ok(())
}
