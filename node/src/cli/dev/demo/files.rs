//! The parts of the demo that are defined in `node/demo/`.
//!
//! The files are compiled into the binary, so an invalid row is a bug. The error names the file and
//! the row.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_policy::access::{Grant, Levels};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::*;
use bailiwick_policy::name::Name;
use bailiwick_policy::place::Place;
use serde::Deserialize;

use crate::error::BoxError;

const DEFAULT_GROUP: &str = "POS";

macro_rules! demo_file {
    ($name:literal) => {
        ($name, include_str!(concat!("../../../../demo/", $name)))
    };
}

/// The commands that load the files into an org, in order.
pub(super) fn commands(org: &OrgCode) -> Result<Vec<Command>, BoxError> {
    let mode = PutMode::Import;
    let mut commands = vec![
        Command::PutEndpoints {
            org: org.clone(),
            mode,
            rows: rows(demo_file!("endpoints.csv"), endpoint)?,
        },
        Command::SetDefault { org: org.clone(), group: Some(DEFAULT_GROUP.into()), observe: false },
        Command::PutZones { org: org.clone(), mode, rows: rows(demo_file!("zones.csv"), zone)? },
        Command::PutConcepts {
            org: org.clone(),
            mode,
            rows: rows(demo_file!("concepts.csv"), concept)?,
        },
    ];
    commands.extend(groups(org)?);
    commands.push(Command::PutStores {
        org: org.clone(),
        mode,
        rows: rows(demo_file!("stores.csv"), store)?,
    });
    commands.push(Command::PutTills {
        org: org.clone(),
        mode,
        rows: rows(demo_file!("tills.csv"), till)?,
    });
    commands.extend(allocations(org)?);
    commands.extend(users(org)?);
    Ok(commands)
}

/// Each store's code and zone.
pub(super) fn stores() -> Result<Vec<(StoreCode, String)>, BoxError> {
    rows(demo_file!("stores.csv"), |line: StoreLine| Ok((line.code, line.zone)))
}

/// Each till as the subject of a check, with the name of its access group.
pub(super) fn tills() -> Result<Vec<(String, String)>, BoxError> {
    let allocations = rows(demo_file!("allocations.csv"), |line: AllocationLine| {
        Ok((line.store, line.access_group))
    })?;
    let groups: BTreeMap<StoreCode, String> = allocations.into_iter().collect();
    rows(demo_file!("tills.csv"), |line: TillLine| {
        let group = groups.get(&line.store).map_or(DEFAULT_GROUP, String::as_str);
        Ok((format!("till:{}/{}", line.store, line.code), group.to_owned()))
    })
}

fn rows<R: for<'de> Deserialize<'de>, T>(
    (name, text): (&str, &str),
    read: impl Fn(R) -> Result<T, BoxError>,
) -> Result<Vec<T>, BoxError> {
    let mut reader = csv::Reader::from_reader(text.as_bytes());
    let mut all = Vec::new();
    for (index, row) in reader.deserialize::<R>().enumerate() {
        let locate = |error: &dyn Display| format!("demo/{name}, row {}: {error}", index + 1);
        let row = row.map_err(|e| locate(&e))?;
        all.push(read(row).map_err(|e| locate(&e))?);
    }
    Ok(all)
}

fn field<T: FromStr>(text: &str) -> Result<Field<T>, BoxError>
where
    T::Err: Display,
{
    if text.is_empty() {
        return Ok(Field::Keep);
    }
    text.parse().map(Field::To).map_err(|e: T::Err| e.to_string().into())
}

fn text(text: &str) -> Field<Arc<str>> {
    if text.is_empty() { Field::Keep } else { Field::To(text.into()) }
}

/// Parses decimal degrees into degrees × 10⁷, without floating point.
fn degrees(text: &str) -> Result<Field<i32>, BoxError> {
    if text.is_empty() {
        return Ok(Field::Keep);
    }
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
    let part: String = part.chars().chain(std::iter::repeat('0')).take(7).collect();
    let value = whole.parse::<i32>()? * 10_000_000 + part.parse::<i32>()?;
    Ok(Field::To(sign * value))
}

#[derive(Deserialize)]
struct PlaceRow {
    code: String,
    name: Name,
    parent: String,
}

fn zone(r: PlaceRow) -> Result<ZoneRow, BoxError> {
    Ok(ZoneRow { code: r.code.parse()?, name: Some(r.name), parent: field(&r.parent)? })
}

fn concept(r: PlaceRow) -> Result<ConceptRow, BoxError> {
    Ok(ConceptRow { code: r.code.parse()?, name: Some(r.name), parent: field(&r.parent)? })
}

#[derive(Deserialize)]
struct StoreLine {
    code: StoreCode,
    name: Name,
    external_ids: String,
    zone: String,
    concept: String,
    latitude: String,
    longitude: String,
    time_zone: String,
    language: String,
    currency: String,
}

fn store(r: StoreLine) -> Result<StoreRow, BoxError> {
    let ids: Vec<Arc<str>> =
        r.external_ids.split(';').filter(|id| !id.is_empty()).map(Arc::from).collect();
    Ok(StoreRow {
        code: r.code,
        name: Some(r.name),
        zone: field(&r.zone)?,
        concept: field(&r.concept)?,
        external_ids: if ids.is_empty() { Field::Keep } else { Field::To(ids) },
        latitude_e7: degrees(&r.latitude)?,
        longitude_e7: degrees(&r.longitude)?,
        time_zone: text(&r.time_zone),
        language: text(&r.language),
        currency: text(&r.currency),
    })
}

#[derive(Deserialize)]
struct TillLine {
    store: StoreCode,
    code: TillCode,
    name: String,
}

fn till(r: TillLine) -> Result<TillRow, BoxError> {
    Ok(TillRow { store: r.store, code: r.code, name: field(&r.name)? })
}

#[derive(Deserialize)]
struct EndpointLine {
    method: Arc<str>,
    path: Arc<str>,
    resource: String,
    class: String,
    level: String,
    name: String,
}

fn endpoint(r: EndpointLine) -> Result<EndpointRow, BoxError> {
    let optional = |text: &str| Some(text.to_owned()).filter(|t| !t.is_empty());
    Ok(EndpointRow {
        resource: if r.resource == "-" { Field::Clear } else { field(&r.resource)? },
        class: optional(&r.class).map(|c| c.parse()).transpose()?,
        level: optional(&r.level).map(|l| l.parse()).transpose()?,
        name: field(&r.name)?,
        ..EndpointRow::new(r.method, r.path)
    })
}

#[derive(Deserialize)]
struct CellLine {
    group: String,
    description: String,
    resource: ResourceId,
    class: String,
    levels: String,
}

/// One command for each access group. A group's first row has its description.
fn groups(org: &OrgCode) -> Result<Vec<Command>, BoxError> {
    let lines = rows(demo_file!("groups.csv"), |line: CellLine| {
        let grant = Grant {
            resource: line.resource,
            class: line.class.parse()?,
            levels: line.levels.parse::<Levels>()?,
            narrow: None,
        };
        Ok((line.group, line.description, grant))
    })?;
    let mut order: Vec<(String, String)> = Vec::new();
    let mut cells: BTreeMap<String, Vec<Grant>> = BTreeMap::new();
    for (group, description, grant) in lines {
        if !cells.contains_key(&group) {
            order.push((group.clone(), description));
        }
        cells.entry(group).or_default().push(grant);
    }
    let command = |(name, description): (String, String)| -> Result<Command, BoxError> {
        let grants = cells.get(&name).cloned().unwrap_or_default();
        Ok(Command::CreateGroup {
            org: org.clone(),
            name: name.parse()?,
            description: description.into(),
            grants,
        })
    };
    order.into_iter().map(command).collect()
}

#[derive(Deserialize)]
struct AllocationLine {
    store: StoreCode,
    access_group: String,
}

/// One allocation command for each access group.
fn allocations(org: &OrgCode) -> Result<Vec<Command>, BoxError> {
    let lines = rows(demo_file!("allocations.csv"), |line: AllocationLine| {
        Ok((line.access_group, line.store))
    })?;
    let mut by_group: BTreeMap<String, Vec<StoreCode>> = BTreeMap::new();
    for (group, store) in lines {
        by_group.entry(group).or_default().push(store);
    }
    let command = |(group, stores): (String, Vec<StoreCode>)| Command::Allocate {
        org: org.clone(),
        stores,
        tills: Vec::new(),
        group: Some(group.as_str().into()),
        observe: false,
    };
    Ok(by_group.into_iter().map(command).collect())
}

#[derive(Deserialize)]
struct UserLine {
    id: UserId,
    name: Name,
    email: String,
    r#type: String,
    place: String,
    /// A permission set that the user holds at `place`.
    set: String,
    /// A user group that the user is in.
    group: String,
}

/// The commands for the users that the guides refer to, and for their grants.
fn users(org: &OrgCode) -> Result<Vec<Command>, BoxError> {
    let lines =
        rows(demo_file!("users.csv"), |line: UserLine| Ok((line.place.parse::<Place>()?, line)))?;
    let row = |(place, line): &(Place, UserLine)| -> Result<UserRow, BoxError> {
        let (name, user_type) = (Some(line.name.clone()), Some(line.r#type.parse()?));
        Ok(UserRow {
            name,
            user_type,
            email: text(&line.email),
            places: Field::To(vec![place.clone()]),
            ..UserRow::new(line.id.clone())
        })
    };
    let rows = lines.iter().map(row).collect::<Result<_, _>>()?;
    let (name, description) =
        ("Customer service".parse()?, "Looks after orders and returns.".into());
    let members = lines
        .iter()
        .filter(|(_, line)| !line.group.is_empty())
        .map(|(_, line)| line.id.clone())
        .collect();
    let mut commands = vec![
        Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows },
        Command::CreateUserGroup {
            org: org.clone(),
            name,
            description,
            audience: Default::default(),
        },
        Command::AssignControls {
            org: org.clone(),
            group: "customer-service".into(),
            verb: Verb::Add,
            controls: vec![Assign::new("ORDERS_EDITOR")],
            users: Vec::new(),
        },
        Command::AssignMembers {
            org: org.clone(),
            group: "customer-service".into(),
            verb: Verb::Add,
            users: members,
            bounds: Default::default(),
            applications: Vec::new(),
        },
    ];
    commands.extend(lines.into_iter().map(|(place, line)| Command::AssignSets {
        org: org.clone(),
        user: line.id,
        verb: Verb::Add,
        sets: vec![Assign::new(line.set).at(vec![place])],
        permissions: Vec::new(),
    }));
    Ok(commands)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn degrees_are_parsed_as_integers() {
        let e7 = |text: &str| degrees(text).ok().and_then(|f| f.value().copied());
        assert_eq!(e7("54.4850"), Some(544_850_000));
        assert_eq!(e7("-0.6141"), Some(-6_141_000));
        assert_eq!(e7("7"), Some(70_000_000));
        assert!(degrees("north").is_err());
    }
}
