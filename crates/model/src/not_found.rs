//! Rejections for objects that don't exist. Objects that the caller may not see get the same
//! rejections, so that a refusal doesn't reveal whether an object exists.

use crate::ids::*;
use crate::name::abbreviate;
use crate::outcome::{Rejection, RejectionCode};
use crate::place::Place;

pub fn org(org: &OrgCode) -> Rejection {
    Rejection::new(RejectionCode::OrgUnknown, format!("organisation `{org}` not found"))
}

pub fn place(place: &Place) -> Rejection {
    match place {
        Place::Org => Rejection::new(RejectionCode::OrgUnknown, "organisation not found"),
        Place::Zone(code) => {
            Rejection::new(RejectionCode::ZoneUnknown, format!("zone `{code}` not found"))
        }
        Place::Concept(code) => {
            Rejection::new(RejectionCode::ConceptUnknown, format!("concept `{code}` not found"))
        }
        Place::Store(code) => store(code),
    }
}

pub fn store(code: &StoreCode) -> Rejection {
    Rejection::new(RejectionCode::StoreUnknown, format!("store `{code}` not found"))
}

pub fn stores(codes: &[&StoreCode]) -> Rejection {
    match codes {
        [one] => store(one),
        several => Rejection::new(
            RejectionCode::StoreUnknown,
            format!("{} stores not found", several.len()),
        )
        .with_examples(several),
    }
}

pub fn till(store: &StoreCode, code: &TillCode) -> Rejection {
    Rejection::new(RejectionCode::TillUnknown, format!("till `{store}/{code}` not found"))
}

pub fn user(user: &UserId) -> Rejection {
    Rejection::new(RejectionCode::UserUnknown, format!("user `{user}` not found"))
}

pub fn users(ids: &[&UserId]) -> Rejection {
    match ids {
        [one] => user(one),
        several => {
            Rejection::new(RejectionCode::UserUnknown, format!("{} users not found", several.len()))
                .with_examples(several)
        }
    }
}

pub fn user_group(group: &str) -> Rejection {
    Rejection::new(RejectionCode::UserGroupUnknown, format!("user group `{group}` not found"))
}

pub fn control(control: &str) -> Rejection {
    Rejection::new(RejectionCode::ControlUnknown, format!("access control `{control}` not found"))
}

pub fn set(id: &SetId) -> Rejection {
    Rejection::new(RejectionCode::SetUnknown, format!("permission set `{id}` not found"))
}

pub fn role(text: &str) -> Rejection {
    Rejection::new(RejectionCode::RoleUnknown, format!("role `{}` not found", abbreviate(text)))
}

pub fn application(id: &ApplicationId) -> Rejection {
    Rejection::new(RejectionCode::ApplicationUnknown, format!("application `{id}` not found"))
}

pub fn directory(id: &ApplicationId) -> Rejection {
    Rejection::new(RejectionCode::DirectoryUnknown, format!("directory `{id}` not found"))
}

pub fn credential(id: &CredentialId) -> Rejection {
    Rejection::new(RejectionCode::CredentialUnknown, format!("credential `{id}` not found"))
}

pub fn issuer(id: &IssuerId) -> Rejection {
    Rejection::new(RejectionCode::IssuerUnknown, format!("issuer `{id}` not found"))
}

pub fn proposal(id: RequestId) -> Rejection {
    let message = format!(
        "proposal `{id}` not found: it may have been approved, declined or withdrawn, or have \
         expired"
    );
    Rejection::new(RejectionCode::ProposalUnknown, message)
}

pub fn attachment_target(target: &ObjectId) -> Rejection {
    match target {
        ObjectId::User(_, id) => user(id),
        ObjectId::Application(_, id) => application(id),
        ObjectId::Store(_, code) => store(code),
        ObjectId::Credential(id) => credential(id),
        ObjectId::Entity(_, id) => {
            Rejection::new(RejectionCode::EntityUnknown, format!("entity `{id}` not found"))
        }
        other => Rejection::new(RejectionCode::WrongKind, format!("`{other}` not found")),
    }
}

pub fn review(id: &ReviewId) -> Rejection {
    Rejection::new(RejectionCode::ReviewUnknown, format!("review `{id}` not found"))
}

pub fn rule(id: &RuleId) -> Rejection {
    Rejection::new(RejectionCode::RuleUnknown, format!("rule `{id}` not found"))
}
