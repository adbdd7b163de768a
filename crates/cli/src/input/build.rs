//! Makes commands and object ids from arguments. All parsing is done here. Pure: what only the
//! cluster knows (which org, which stores, which group) is passed in.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_admin::import::degrees;
use bailiwick_policy::access::{Class, Grant};
use bailiwick_policy::command::{
    Command, ConceptRow, EndpointRow, Field, GroupRef, PutMode, StoreRow, TillRow, ZoneRow,
};
use bailiwick_policy::ids::*;
use bailiwick_policy::name::{Name, check_text};
use bailiwick_policy::path;

use crate::args::*;
use crate::exit::CliError;
use crate::parse::{ParseError, parse_object, parse_permissions, parse_scopes};

const PLACE_KINDS: [&str; 4] = ["zone", "concept", "store", "till"];

/// Converts a duration to milliseconds.
pub fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Removes the kind from a code such as `store:north-7`, if it is the expected one.
pub fn without_kind<'a>(kind: &str, text: &'a str) -> &'a str {
    match text.split_once(':') {
        Some((given, code)) if PLACE_KINDS.contains(&kind) && given.eq_ignore_ascii_case(kind) => {
            code
        }
        _other => text,
    }
}

/// Parses a value. An error is a usage error. If the flag is named after a kind of place, the value
/// may start with that kind.
pub fn value<T: FromStr<Err: Display>>(flag: &str, text: &str) -> Result<T, CliError> {
    let text = without_kind(flag.trim_start_matches("--"), text);
    text.parse().map_err(|error| CliError::Usage(format!("{flag}: {error}")))
}

/// Parses the value of an optional flag.
pub fn optional<T: FromStr<Err: Display>>(
    flag: &str,
    text: Option<&str>,
) -> Result<Option<T>, CliError> {
    text.map(|text| value(flag, text)).transpose()
}

fn name(text: &str) -> Result<Name, CliError> {
    value("--name", text)
}

/// The change of a field: a missing flag keeps the value, an empty text clears it.
fn field<T: FromStr<Err: Display>>(flag: &str, text: Option<&str>) -> Result<Field<T>, CliError> {
    match text.map(str::trim) {
        None => Ok(Field::Keep),
        Some("") => Ok(Field::Clear),
        Some(text) => Ok(Field::To(value(flag, text)?)),
    }
}

/// Like `field`, for a text.
pub fn text_field(text: Option<&str>) -> Field<Arc<str>> {
    match text.map(str::trim) {
        None => Field::Keep,
        Some("") => Field::Clear,
        Some(text) => Field::To(text.into()),
    }
}

/// The change of a list: a missing flag keeps the list, an empty text clears it.
fn list_field<T>(
    flag: &str,
    text: Option<&str>,
    parse: fn(&str) -> Result<Vec<T>, ParseError>,
) -> Result<Field<Vec<T>>, CliError> {
    let Some(text) = text else { return Ok(Field::Keep) };
    let all = parse(text).map_err(|why| CliError::Usage(format!("{flag}: {why}")))?;
    Ok(if all.is_empty() { Field::Clear } else { Field::To(all) })
}

/// Checks a description.
pub fn description(text: &str) -> Result<Arc<str>, CliError> {
    check_text(text).map_err(|error| CliError::Usage(format!("--description: {error}")))?;
    Ok(text.into())
}

/// Parses `STORE/TILL`.
pub fn till(text: &str) -> Result<(StoreCode, TillCode), CliError> {
    let (store, till) = text.rsplit_once('/').ok_or_else(|| {
        CliError::Usage(format!("invalid till `{text}`: expected STORE/TILL, such as `north-7/t1`"))
    })?;
    Ok((value("till", store)?, value("till", till)?))
}

/// The id of an endpoint: its method and canonical template.
pub fn endpoint_id(method: &str, path: &str) -> Result<EndpointId, CliError> {
    let template = path::template(path).map_err(|why| CliError::Usage(format!("{path}: {why}")))?;
    value("endpoint", &format!("{} {}", method.trim().to_ascii_uppercase(), template.canonical))
}

/// The id of an object in an org, from its kind and id, as in `kind:id`.
pub fn object_id(org: OrgCode, kind: &str, id: &str) -> Result<ObjectId, CliError> {
    parse_object(&format!("{kind}:{}", without_kind(kind, id)), Some(&org))
        .map_err(|error| CliError::Usage(error.to_string()))
}

/// A new or edited zone or concept. `kind` is `zone` or `concept`.
pub fn put_place(
    org: OrgCode,
    kind: &str,
    mode: PutMode,
    code: &str,
    new_name: Option<&str>,
    parent: Option<&str>,
) -> Result<Command, CliError> {
    let name = new_name.map(name).transpose()?;
    let parent = parent.map(|parent| without_kind(kind, parent));
    Ok(if kind == "zone" {
        Command::PutZones {
            org,
            mode,
            rows: vec![ZoneRow {
                code: value(kind, code)?,
                name,
                parent: field("--parent", parent)?,
            }],
        }
    } else {
        Command::PutConcepts {
            org,
            mode,
            rows: vec![ConceptRow {
                code: value(kind, code)?,
                name,
                parent: field("--parent", parent)?,
            }],
        }
    })
}

/// A new or edited store.
pub fn put_store(
    org: OrgCode,
    mode: PutMode,
    code: &str,
    new_name: Option<&str>,
    fields: &StoreFields,
) -> Result<Command, CliError> {
    let position = |flag: &str, limit: i64, text: Option<&str>| match text.map(str::trim) {
        None => Ok(Field::Keep),
        Some("") => Ok(Field::Clear),
        Some(text) => match degrees::parse(text, limit) {
            Ok(value) => Ok(Field::To(value)),
            Err(cause) => Err(CliError::Usage(format!("{flag}: {cause}"))),
        },
    };
    let row = StoreRow {
        code: value("store", code)?,
        name: new_name.map(name).transpose()?,
        zone: field("--zone", fields.zone.as_deref())?,
        concept: field("--concept", fields.concept.as_deref())?,
        external_ids: match fields.external_ids.as_deref().map(split_ids) {
            None => Field::Keep,
            Some(ids) if ids.is_empty() => Field::Clear,
            Some(ids) => Field::To(ids),
        },
        latitude_e7: position("--latitude", degrees::LATITUDE, fields.latitude.as_deref())?,
        longitude_e7: position("--longitude", degrees::LONGITUDE, fields.longitude.as_deref())?,
        time_zone: text_field(fields.time_zone.as_deref()),
        language: text_field(fields.language.as_deref()),
        currency: text_field(fields.currency.as_deref()),
    };
    Ok(Command::PutStores { org, mode, rows: vec![row] })
}

/// Splits ids of other systems, which a cell separates by `;`.
pub fn split_ids(text: &str) -> Vec<Arc<str>> {
    text.split(';').map(str::trim).filter(|id| !id.is_empty()).map(Arc::from).collect()
}

/// A new or edited till.
pub fn put_till(
    org: OrgCode,
    mode: PutMode,
    id: &str,
    new_name: Option<&str>,
) -> Result<Command, CliError> {
    let (store, code) = till(id)?;
    let row = TillRow { store, code, name: field("--name", new_name)? };
    Ok(Command::PutTills { org, mode, rows: vec![row] })
}

/// A new or edited endpoint.
pub fn put_endpoint(
    org: OrgCode,
    mode: PutMode,
    method: &str,
    path: &str,
    fields: &EndpointFields,
) -> Result<Command, CliError> {
    endpoint_id(method, path)?;
    let row = EndpointRow {
        method: method.trim().to_ascii_uppercase().into(),
        path: path.into(),
        resource: field("--resource", fields.resource.as_deref())?,
        class: fields.class,
        level: fields.level,
        name: field("--name", fields.name.as_deref())?,
        scopes: list_field("--scopes", fields.scopes.as_deref(), parse_scopes)?,
        all_scopes: fields.all_scopes,
        permissions: list_field("--permissions", fields.permissions.as_deref(), parse_permissions)?,
        open: fields.open,
        instance: fields.instance,
    };
    Ok(Command::PutEndpoints { org, mode, rows: vec![row] })
}

/// A new org with its first owner.
pub fn create_org(
    code: &str,
    new_name: &str,
    owner: &str,
    owner_name: Option<&str>,
) -> Result<Command, CliError> {
    Ok(Command::CreateOrg {
        org: value("org", code)?,
        name: name(new_name)?,
        owner: value("--owner", owner)?,
        owner_name: value("--owner-name", owner_name.unwrap_or(owner))?,
    })
}

/// A new access group.
pub fn create_group(
    org: OrgCode,
    new_name: &str,
    about: &str,
    grants: Vec<Grant>,
) -> Result<Command, CliError> {
    Ok(Command::CreateGroup {
        org,
        name: name(new_name)?,
        description: description(about)?,
        grants,
    })
}

/// An edited access group.
pub fn edit_group(
    org: OrgCode,
    group: &str,
    new_name: Option<&str>,
    about: Option<&str>,
    cells: Vec<Grant>,
    widen: Vec<(ResourceId, Class)>,
) -> Result<Command, CliError> {
    if new_name.is_none() && about.is_none() && cells.is_empty() && widen.is_empty() {
        return Err(CliError::Usage(
            "nothing to change: specify --name, --description, --grant, --only, --except or \
             --widen"
                .to_owned(),
        ));
    }
    Ok(Command::EditGroup {
        org,
        group: GroupRef::from(group),
        name: new_name.map(name).transpose()?,
        description: about.map(description).transpose()?,
        cells,
        widen,
    })
}

/// A new resource.
pub fn create_resource(org: OrgCode, id: &str, about: &str) -> Result<Command, CliError> {
    Ok(Command::CreateResource {
        org,
        id: value("resource", id)?,
        description: description(about)?,
    })
}

/// The group of an allocation; none clears it.
pub fn group(args: &Allocate) -> Option<GroupRef> {
    args.group.as_deref().map(GroupRef::from)
}

/// Stores, and tills by store and code.
pub type Named = (Vec<StoreCode>, Vec<(StoreCode, TillCode)>);

/// The stores and tills that an allocation names. Tills can't be allocated; they are passed on so
/// that the cluster says why (AG-24).
pub fn named(args: &StoreChoice) -> Result<Named, CliError> {
    let (mut stores, mut tills) = (Vec::new(), Vec::new());
    for text in args.targets.iter().chain(&args.stores) {
        let text = text.trim();
        if text.starts_with("till:") || text.contains('/') {
            tills.push(till(text)?);
        } else {
            stores.push(value("store", text)?);
        }
    }
    Ok((stores, tills))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_24_a_till_named_as_target_goes_to_the_server() {
        let args = StoreChoice {
            targets: vec!["north-7".to_owned(), "north-7/t1".to_owned()],
            stores: vec!["store:east-1".to_owned()],
            ..StoreChoice::default()
        };
        let (stores, tills) = named(&args).expect("right words");
        assert_eq!(stores.iter().map(StoreCode::as_str).collect::<Vec<_>>(), ["north-7", "east-1"]);
        assert_eq!(tills.len(), 1);
    }

    #[test]
    fn an_empty_text_clears_and_none_keeps() {
        let org: OrgCode = "acme".parse().expect("a code");
        let fields = StoreFields {
            zone: Some(String::new()),
            latitude: Some("-1.5".to_owned()),
            ..StoreFields::default()
        };
        let command = put_store(org, PutMode::Edit, "north-7", None, &fields).expect("right words");
        let Command::PutStores { rows, .. } = command else {
            return assert_eq!(command.name(), "store edit");
        };
        let row = rows.first().expect("one row");
        assert_eq!((&row.zone, &row.concept), (&Field::Clear, &Field::Keep));
        assert_eq!(row.latitude_e7, Field::To(-15_000_000));
    }

    #[test]
    fn endpoints_are_named_by_method_and_canonical_template() {
        assert_eq!(
            endpoint_id("get", "v2/customers/{id}").map(|id| id.to_string()).ok(),
            Some("GET /v2/customers/{}".to_owned())
        );
        assert!(endpoint_id("GET", "").is_err());
    }
}
