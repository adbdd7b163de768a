//! Parsers for object IDs, places, lifetimes, module grants and user attributes.

use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use bailiwick_policy::ids::{ModuleId, ObjectId, OrgCode, ScopeId};
use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::moment::length_ms;
use bailiwick_policy::object::{Audience, Designation, RecordId, UserType};
use bailiwick_policy::permission::{ModuleGrant, Permission};
use bailiwick_policy::place::{Place, PlaceLevel};

use super::ParseError;
use crate::cell::split;

/// Parses `employee` or `customer` (AC-5).
pub fn parse_audience(text: &str) -> Result<Audience, ParseError> {
    match text.trim().to_ascii_lowercase().as_str() {
        "employee" => Ok(Audience::Employee),
        "customer" => Ok(Audience::Customer),
        _ => Err(ParseError::Audience(text.to_owned())),
    }
}

/// Parses `standard`, `admin` or `owner` (UM-1).
pub fn parse_user_type(text: &str) -> Result<UserType, ParseError> {
    text.parse().map_err(ParseError::value)
}

/// Parses `org`, `zone:CODE`, `concept:CODE` or `store:CODE` (UM-16).
pub fn parse_place(text: &str) -> Result<Place, ParseError> {
    text.parse().map_err(ParseError::value)
}

/// Parses `KIND:ID`. Every kind except `org` and `credential` needs an organisation.
pub fn parse_object(text: &str, org: Option<&OrgCode>) -> Result<ObjectId, ParseError> {
    fn id<T: FromStr<Err: Display>>(kind: &str, text: &str) -> Result<T, ParseError> {
        text.parse().map_err(|error| ParseError::Value(format!("{kind}: {error}")))
    }
    let (kind, text) = text.split_once(':').ok_or_else(|| ParseError::Object(text.to_owned()))?;
    match kind {
        "org" => return Ok(ObjectId::Org(id(kind, text)?)),
        "credential" => return Ok(ObjectId::Credential(id(kind, text)?)),
        _ => {}
    }
    let org = org.cloned().ok_or(ParseError::MissingOrg)?;
    Ok(match kind {
        "zone" => ObjectId::Zone(org, id(kind, text)?),
        "concept" => ObjectId::Concept(org, id(kind, text)?),
        "store" => ObjectId::Store(org, id(kind, text)?),
        "till" => {
            let (store, till) =
                text.rsplit_once('/').ok_or_else(|| ParseError::Till(text.to_owned()))?;
            ObjectId::Till(org, id("till", store)?, id("till", till)?)
        }
        "resource" => ObjectId::Resource(org, id(kind, text)?),
        "endpoint" => ObjectId::Endpoint(org, super::parse_endpoint(text)?),
        "access-group" => ObjectId::Group(org, id(kind, text)?),
        "user" => ObjectId::User(org, id(kind, text)?),
        "scope" => ObjectId::Scope(org, id(kind, text)?),
        "entity" => ObjectId::Entity(org, id(kind, text)?),
        "access-control" => ObjectId::Control(org, id(kind, text)?),
        "user-group" => ObjectId::UserGroup(org, id(kind, text)?),
        "permission-set" => ObjectId::Set(org, id(kind, text)?),
        "role" => ObjectId::Role(org, id(kind, text)?),
        "application" => ObjectId::Application(org, id(kind, text)?),
        "break-glass" => ObjectId::Override(org, id(kind, text)?),
        "settings" => ObjectId::Settings(org),
        "proposal" => ObjectId::Proposal(org, id(kind, text)?),
        "review" => RecordId::Review(id(kind, text)?).object_id(&org),
        "schedule" => RecordId::Schedule(id(kind, text)?).object_id(&org),
        "rule" => AccessRule::object_id(&org, &id(kind, text)?),
        "hours" => parse_hours_id(text, &org)?,
        _ => return Err(ParseError::ObjectKind(kind.to_owned())),
    })
}

/// Parses `PLACE:weekly` or `PLACE:DATE`.
fn parse_hours_id(text: &str, org: &OrgCode) -> Result<ObjectId, ParseError> {
    let invalid = || {
        ParseError::Value(format!(
            "invalid object `hours:{text}`: expected `hours:PLACE:weekly` or \
             `hours:PLACE:YYYY-MM-DD`, such as `hours:zone:north:weekly`"
        ))
    };
    let (place, day) = text.rsplit_once(':').ok_or_else(invalid)?;
    let place = parse_place(place).map_err(|_| invalid())?;
    let date = if day == "weekly" { None } else { Some(day.parse().map_err(|_| invalid())?) };
    Ok(Hours::object_id(org, &place, date))
}

/// Parses `on` or `off`.
pub fn parse_switch(text: &str) -> Result<bool, ParseError> {
    match text.trim().to_ascii_lowercase().as_str() {
        "on" | "yes" | "true" => Ok(true),
        "off" | "no" | "false" => Ok(false),
        _ => Err(ParseError::Switch(text.to_owned())),
    }
}

/// Parses a lifetime: a positive whole number with the unit `s`, `m`, `h`, `d` or `w`.
pub fn parse_lifetime(text: &str) -> Result<Duration, ParseError> {
    match length_ms(text.trim()) {
        Some(ms) if ms > 0 => Ok(Duration::from_millis(ms)),
        Some(_) | None => Err(ParseError::Lifetime(text.to_owned())),
    }
}

/// Parses `MODULE/SUB-MODULE=ACTIONS`. Actions are letters of `VCEDA`, words, or `-` (UM-13).
pub fn parse_module_grant(text: &str) -> Result<ModuleGrant, ParseError> {
    let (module, actions) =
        text.rsplit_once('=').ok_or_else(|| ParseError::ModuleGrant(text.to_owned()))?;
    let module: ModuleId = module.trim().parse().map_err(ParseError::value)?;
    Ok(ModuleGrant { module, actions: actions.parse().map_err(ParseError::value)? })
}

/// Parses `NAME:LEVEL`, or just a level, which is then also the name (UM-16, UM-17).
pub fn parse_designation(text: &str) -> Result<Designation, ParseError> {
    let invalid = || ParseError::Designation(text.to_owned());
    let (name, level) = text.rsplit_once(':').unwrap_or((text, text));
    let level: PlaceLevel = level.parse().map_err(|_| invalid())?;
    let name = name.trim();
    if name.is_empty() {
        return Err(invalid());
    }
    Ok(Designation { name: name.into(), level })
}

/// The characters that separate scopes.
pub const SCOPE_SEPARATORS: &[char] = &[' ', '\t', ',', '|'];

/// Parses scopes separated by spaces, commas or `|`. A scope that contains one of these is quoted.
pub fn parse_scopes(text: &str) -> Result<Vec<ScopeId>, ParseError> {
    split(text, SCOPE_SEPARATORS)
        .iter()
        .map(|word| word.parse().map_err(ParseError::value))
        .collect()
}

/// Parses permissions separated by commas or `|`. Module names may contain spaces.
pub fn parse_permissions(text: &str) -> Result<Vec<Permission>, ParseError> {
    text.split([',', '|'])
        .map(str::trim)
        .filter(|part| !part.is_empty())
        .map(|part| part.parse().map_err(ParseError::value))
        .collect()
}

/// Parses places separated by spaces, commas, `;` or `|`.
pub fn parse_places(text: &str) -> Result<Vec<Place>, ParseError> {
    text.split([' ', ',', ';', '|'])
        .filter(|word| !word.is_empty())
        .map(|part| part.parse().map_err(ParseError::value))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn um_13_a_grant_is_a_sub_module_and_its_actions() {
        let grant = parse_module_grant("Member Care/Customer PII=view,approve").expect("a grant");
        assert_eq!(
            (grant.module.as_str(), grant.actions.to_string().as_str()),
            ("Member Care/Customer PII", "VA")
        );
        assert_eq!(parse_module_grant("Loyalty+/Basic=-").map(|g| g.actions.is_empty()), Ok(true));
        assert!(
            parse_module_grant("Loyalty+/Basic").is_err()
                && parse_module_grant("Loyalty+/Basic=read").is_err()
        );
    }

    #[test]
    fn um_16_a_designation_has_a_level_in_any_case() {
        let read = |text: &str| parse_designation(text).map(|d| (d.name.to_string(), d.level));
        assert_eq!(read("Shift lead:STORE"), Ok(("Shift lead".to_owned(), PlaceLevel::Store)));
        assert_eq!(read("zone"), Ok(("zone".to_owned(), PlaceLevel::Zone)));
        assert!(read("Shift lead").is_err() && read(":store").is_err());
    }

    #[test]
    fn lists_of_scopes_permissions_and_places() {
        let scopes = |text: &str| {
            parse_scopes(text).map(|all| all.iter().map(ToString::to_string).collect::<Vec<_>>())
        };
        assert_eq!(
            scopes("a.a_read b.b_read,c.c_read|d"),
            Ok(["a.a_read", "b.b_read", "c.c_read", "d"].map(str::to_owned).to_vec())
        );
        assert_eq!(scopes(" "), Ok(Vec::new()));
        assert_eq!(
            parse_permissions("Member Care/Customer PII:view | Loyalty+/Basic:view")
                .map(|all| all.len()),
            Ok(2)
        );
        assert_eq!(parse_places("zone:north; store:a").map(|all| all.len()), Ok(2));
        assert!(parse_places("north").is_err());
    }

    #[test]
    fn a_lifetime_is_positive_and_has_a_unit() {
        assert_eq!(parse_lifetime("7d"), Ok(Duration::from_secs(604_800)));
        for invalid in ["", "0s", "soon", "7"] {
            assert!(parse_lifetime(invalid).is_err(), "{invalid}");
        }
    }
}
