//! Rejections for objects that don't exist. Objects that the caller may not see get the same rejections, so that a refusal
//! doesn't reveal whether an object exists.

use crate::model::ids::*;
use crate::model::name::shown;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::place::Place;

pub(crate) fn org(org: &OrgCode) -> Rejection {
    Rejection::new(RejectionCode::OrgUnknown, format!("there is no org `{org}`"))
}

pub(crate) fn place(place: &Place) -> Rejection {
    match place {
        Place::Org => Rejection::new(RejectionCode::OrgUnknown, "there is no such org"),
        Place::Zone(code) => {
            Rejection::new(RejectionCode::ZoneUnknown, format!("there is no zone `{code}`"))
        }
        Place::Concept(code) => {
            Rejection::new(RejectionCode::ConceptUnknown, format!("there is no concept `{code}`"))
        }
        Place::Store(code) => store(code),
    }
}

pub(crate) fn store(code: &StoreCode) -> Rejection {
    Rejection::new(RejectionCode::StoreUnknown, format!("there is no store `{code}`"))
}

pub(crate) fn stores(codes: &[&StoreCode]) -> Rejection {
    match codes {
        [one] => store(one),
        several => Rejection::new(
            RejectionCode::StoreUnknown,
            format!("{} stores are unknown", several.len()),
        )
        .with_examples(several),
    }
}

pub(crate) fn till(store: &StoreCode, code: &TillCode) -> Rejection {
    Rejection::new(RejectionCode::TillUnknown, format!("there is no till `{store}/{code}`"))
}

pub(crate) fn user(user: &UserId) -> Rejection {
    Rejection::new(RejectionCode::UserUnknown, format!("there is no user `{user}`"))
}

pub(crate) fn users(ids: &[&UserId]) -> Rejection {
    match ids {
        [one] => user(one),
        several => Rejection::new(
            RejectionCode::UserUnknown,
            format!("{} users are unknown", several.len()),
        )
        .with_examples(several),
    }
}

pub(crate) fn user_group(group: &str) -> Rejection {
    Rejection::new(
        RejectionCode::UserGroupUnknown,
        format!("there is no user group `{group}`: see `user-group list`"),
    )
}

pub(crate) fn control(control: &str) -> Rejection {
    Rejection::new(
        RejectionCode::ControlUnknown,
        format!("there is no access control `{control}`: see `access-control list`"),
    )
}

pub(crate) fn set(id: &SetId) -> Rejection {
    Rejection::new(RejectionCode::SetUnknown, format!("there is no permission set `{id}`"))
}

pub(crate) fn role(text: &str) -> Rejection {
    Rejection::new(
        RejectionCode::RoleUnknown,
        format!("there is no role `{}`: `role list` shows those there are", shown(text)),
    )
}

pub(crate) fn application(id: &ApplicationId) -> Rejection {
    Rejection::new(RejectionCode::ApplicationUnknown, format!("there is no application `{id}`"))
}

pub(crate) fn credential(id: &CredentialId) -> Rejection {
    Rejection::new(RejectionCode::CredentialUnknown, format!("there is no credential `{id}`"))
}

pub(crate) fn issuer(id: &IssuerId) -> Rejection {
    Rejection::new(
        RejectionCode::IssuerUnknown,
        format!("there is no issuer `{id}`: `issuer list` shows those there are"),
    )
}

pub(crate) fn proposal(id: RequestId) -> Rejection {
    let message = format!(
        "no proposal `{id}` waits: it was approved, declined or withdrawn, its time ended, or it never was"
    );
    Rejection::new(RejectionCode::ProposalUnknown, message)
}
