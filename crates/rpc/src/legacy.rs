//! Converts replies for clients, and from nodes, of the first release (a176cde). It has the same
//! protocol version as later ones, but differs in two things:
//!
//! - the entitlements in previews and diffs are the enum [`Holding`];
//! - explanations don't have the reasons `place_unknown` and `module_unknown`.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::ids::{EndpointId, EntityId, PrivilegeId, ScopeId};
use bailiwick_model::permission::Permission;
use bailiwick_model::place::Place;
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::report::entitlements::{Entitlement, What};
use bailiwick_model::request::{Obligations, Reason};
use bytes::Bytes;
use rmpv::Value;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};

use crate::codec::{CodecError, decode, encode};

/// Converts an encoded reply to the form of the first release.
pub(crate) fn convert_reply(bytes: Bytes) -> Result<Bytes, CodecError> {
    /// A reply's method, without its body.
    #[derive(Deserialize)]
    struct Head {
        message: Result<BTreeMap<String, IgnoredAny>, IgnoredAny>,
    }

    let method = decode::<Head>(&bytes).ok().and_then(|head| head.message.ok()?.pop_first());
    let convert = match method.as_ref().map(|(method, _)| method.as_str()) {
        Some("Preview" | "Diff") => convert_entitlements,
        Some("Explain") => convert_reasons,
        _ => return Ok(bytes),
    };

    let mut reply: Value = decode(&bytes)?;
    convert(&mut reply)?;
    encode(&reply)
}

/// Decodes a preview or a diff that a node of the first release has sent.
pub(crate) fn decode_reply<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let mut reply: Value = decode(bytes)?;
    convert_examples(&mut reply, Holding::into_entitlement)?;
    transcode(&reply)
}

fn convert_entitlements(reply: &mut Value) -> Result<(), CodecError> {
    convert_examples(reply, Holding::new)
}

/// Converts the examples in an impact's rows about people. Its rows about stores have fields of the
/// same names, which hold endpoints.
fn convert_examples<A: DeserializeOwned, B: Serialize>(
    reply: &mut Value,
    convert: fn(A) -> Option<B>,
) -> Result<(), CodecError> {
    for_each_field(reply, &["people"], &mut |rows| {
        for_each_field(rows, &["gained_examples", "lost_examples"], &mut |examples| {
            let before: Vec<A> = transcode(examples)?;
            *examples = transcode(&before.into_iter().filter_map(convert).collect::<Vec<B>>())?;
            Ok(())
        })
    })
}

/// Replaces each newer reason by the one that the first release gave for the same request.
fn convert_reasons(reply: &mut Value) -> Result<(), CodecError> {
    for_each_field(reply, &["reason", "closed"], &mut |reason| {
        if reason.as_str() == Some(Reason::PlaceUnknown.as_str()) {
            *reason = Reason::OutOfScope.as_str().into();
        } else if reason.as_str() == Some(Reason::ModuleUnknown.as_str()) {
            *reason = Reason::PermissionMissing.as_str().into();
        }
        Ok(())
    })
}

/// Calls `convert` for every field that has one of these names, at any depth.
fn for_each_field(
    value: &mut Value,
    names: &[&str],
    convert: &mut impl FnMut(&mut Value) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    match value {
        Value::Array(elements) => {
            elements.iter_mut().try_for_each(|element| for_each_field(element, names, convert))
        }
        Value::Map(fields) => fields.iter_mut().try_for_each(|(name, value)| {
            if name.as_str().is_some_and(|name| names.contains(&name)) {
                convert(value)
            } else {
                for_each_field(value, names, convert)
            }
        }),
        _ => Ok(()),
    }
}

/// Converts between types by way of the wire encoding.
fn transcode<T: DeserializeOwned>(value: &impl Serialize) -> Result<T, CodecError> {
    decode(&encode(value)?)
}

/// An entitlement as the first release encodes it.
#[derive(Serialize, Deserialize, PartialEq, Debug)]
#[serde(rename_all = "snake_case")]
enum Holding {
    Owner,
    Scope { scope: ScopeId, place: Place, own: bool, about: Option<(EntityId, ScopeLevel)> },
    Permission { permission: Permission, place: Place },
    EmptyNode { node: EntityId, place: Place },
    Node { node: Arc<str>, place: Place },
    Privilege { privilege: PrivilegeId },
    Endpoint { endpoint: EndpointId, place: Place, own: bool },
}

impl Holding {
    /// Returns `None` for an admin's rights over standard users, which the first release can't
    /// express. They are left out of the examples, and still counted.
    fn new(entitlement: Entitlement) -> Option<Self> {
        let Entitlement { what, place, obligations, .. } = entitlement;
        let own = obligations.contains(Obligations::OWN_ONLY);
        Some(match what {
            What::Everything => Self::Owner,
            What::Scope(scope, entity, level) => {
                Self::Scope { scope, place, own, about: entity.zip(level) }
            }
            What::Permission(permission) => Self::Permission { permission, place },
            What::Node(node) => match node.parse() {
                Ok(node) if obligations.contains(Obligations::EMPTY) => {
                    Self::EmptyNode { node, place }
                }
                _ => Self::Node { node, place },
            },
            What::Endpoint(endpoint) => Self::Endpoint { endpoint, place, own },
            What::StandardUsers => return None,
        })
    }

    /// Returns `None` for a privilege. The endpoints that it opens are holdings of their own.
    fn into_entitlement(self) -> Option<Entitlement> {
        let none = Obligations::empty();
        let own_only = |own| if own { Obligations::OWN_ONLY } else { none };
        let (what, place, obligations) = match self {
            Self::Owner => (What::Everything, Place::Org, none),
            Self::Scope { scope, place, own, about } => {
                let (entity, level) = about.unzip();
                (What::Scope(scope, entity, level), place, own_only(own))
            }
            Self::Permission { permission, place } => (What::Permission(permission), place, none),
            Self::EmptyNode { node, place } => {
                (What::Node(node.as_str().into()), place, Obligations::EMPTY)
            }
            Self::Node { node, place } => (What::Node(node), place, none),
            Self::Privilege { .. } => return None,
            Self::Endpoint { endpoint, place, own } => {
                (What::Endpoint(endpoint), place, own_only(own))
            }
        };
        Some(Entitlement { what, place, obligations, by_instance: false, open: false })
    }
}

#[cfg(test)]
mod tests {
    use std::pin::Pin;

    use bailiwick_model::report::impact::PeopleRow;
    use bytes::BytesMut;
    use tarpc::Response;
    use tokio_serde::Deserializer;

    use super::*;
    use crate::api::DiffReply;
    use crate::codec::ClientCodec;
    use crate::services::BrowseResponse;

    fn holding(what: What, obligations: Obligations) -> Option<Holding> {
        Holding::new(Entitlement { what, obligations, ..Entitlement::everything() })
    }

    #[test]
    fn obligations_select_the_variant_and_its_fields() {
        let (place, none) = (Place::Org, Obligations::empty());
        let node = || What::Node("warranty".into());
        let full = Holding::Node { node: "warranty".into(), place: place.clone() };
        assert_eq!(holding(node(), none), Some(full));
        let empty = Holding::EmptyNode { node: "warranty".parse().unwrap(), place: place.clone() };
        assert_eq!(holding(node(), Obligations::EMPTY), Some(empty));

        let scope: ScopeId = "orders.approve".parse().unwrap();
        let own = Holding::Scope { scope: scope.clone(), place, own: true, about: None };
        assert_eq!(holding(What::Scope(scope, None, None), Obligations::OWN_ONLY), Some(own));
        assert_eq!(holding(What::StandardUsers, none), None);
    }

    #[test]
    fn a_converted_diff_is_decoded_as_the_original() {
        let entitlement = |what, obligations| Entitlement {
            what,
            obligations,
            place: "zone:north".parse().unwrap(),
            ..Entitlement::everything()
        };
        let scope = What::Scope("orders.approve".parse().unwrap(), None, None);
        let row = PeopleRow {
            subjects: 1,
            examples: vec!["user:bob".into()],
            gained: 1,
            lost: 2,
            gained_examples: vec![Entitlement::everything()],
            lost_examples: vec![
                entitlement(scope, Obligations::OWN_ONLY),
                entitlement(What::Node("warranty".into()), Obligations::EMPTY),
            ],
            later: false,
            org: None,
        };
        let mut diff = DiffReply::default();
        diff.impact.people.push(row);
        let message = Ok(BrowseResponse::Diff(Ok(diff.clone())));
        let converted = convert_reply(encode(&Response { request_id: 1, message }).unwrap());
        let converted = BytesMut::from(converted.unwrap());
        assert!(decode::<Response<BrowseResponse>>(&converted).is_err());

        let decoded: Response<BrowseResponse> =
            Pin::new(&mut ClientCodec).deserialize(&converted).unwrap();
        assert!(matches!(decoded.message, Ok(BrowseResponse::Diff(Ok(same))) if same == diff));
    }
}
