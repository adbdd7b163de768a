//! Commands that fill a cluster before a test begins: a small retailer, created in the ordinary
//! way.

use bailiwick_policy::access::{Class, Grant, Level, Levels};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::{CredentialKind, Secret, UserType};
use bailiwick_policy::place::Place;
use bailiwick_rpc::token::Token;

use super::ask::code;
use super::caller::Caller;

/// An org with its owner `ada`.
pub fn org(org: &str) -> Command {
    Command::CreateOrg {
        org: code(org),
        name: code(org),
        owner: code("ada"),
        owner_name: code("Ada"),
    }
}

/// Sets the default group, or none.
pub fn default(org: &str, group: Option<&str>) -> Command {
    Command::SetDefault { org: code(org), group: group.map(GroupRef::from), observe: false }
}

/// Creates stores with these codes.
pub fn stores(org: &str, codes: impl IntoIterator<Item = impl AsRef<str>>) -> Command {
    let row = |text: &str| StoreRow {
        name: Some(code(&format!("Store {text}"))),
        ..StoreRow::new(code(text))
    };
    Command::PutStores {
        org: code(org),
        mode: PutMode::Import,
        rows: codes.into_iter().map(|c| row(c.as_ref())).collect(),
    }
}

/// Creates tills, each given as `STORE/TILL`.
pub fn tills(org: &str, ids: impl IntoIterator<Item = impl AsRef<str>>) -> Command {
    let row = |text: &str| {
        let (store, till) = text.split_once('/').expect("STORE/TILL");
        TillRow { store: code(store), code: code(till), name: Field::Keep }
    };
    Command::PutTills {
        org: code(org),
        mode: PutMode::Import,
        rows: ids.into_iter().map(|id| row(id.as_ref())).collect(),
    }
}

/// Creates zones directly under the org.
pub fn zones(org: &str, codes: &[&str]) -> Command {
    let row =
        |text: &&str| ZoneRow { code: code(text), name: Some(code(text)), parent: Field::Keep };
    Command::PutZones {
        org: code(org),
        mode: PutMode::Import,
        rows: codes.iter().map(row).collect(),
    }
}

/// Creates concepts directly under the org.
pub fn concepts(org: &str, codes: &[&str]) -> Command {
    let row =
        |text: &&str| ConceptRow { code: code(text), name: Some(code(text)), parent: Field::Keep };
    Command::PutConcepts {
        org: code(org),
        mode: PutMode::Import,
        rows: codes.iter().map(row).collect(),
    }
}

/// An endpoint. Without a resource it is unmapped; without a level it has that of its method.
pub fn endpoint(
    method: &str,
    path: &str,
    resource: Option<&str>,
    class: Class,
    level: Option<Level>,
) -> EndpointRow {
    let resource = resource.map_or(Field::Keep, |r| Field::To(code(r)));
    EndpointRow { resource, class: Some(class), level, ..EndpointRow::new(method, path) }
}

/// Creates endpoints that together can give every reason for a decision.
pub fn endpoints(org: &str) -> Command {
    use Class::{Config, Data};
    let rows = vec![
        endpoint("GET", "/v2/customers/{id}", Some("Customer"), Data, None),
        endpoint("POST", "/v2/customers/{id}", Some("Customer"), Data, None),
        endpoint("POST", "/v2/customers/lookup", Some("Customer"), Data, Some(Level::Read)),
        endpoint("GET", "/v2/products/{id}", Some("Product"), Data, None),
        endpoint("PUT", "/v2/products/{id}", Some("Product"), Data, None),
        endpoint("GET", "/v2/tasks", Some("Task"), Data, None),
        endpoint("GET", "/v2/config/stores", Some("Store"), Config, None),
        endpoint("GET", "/v2/reports", Some("Report"), Data, None),
        endpoint("POST", "/v2/reports", Some("Report"), Data, None),
        endpoint("GET", "/v2/gift-cards/{id}", None, Data, None),
    ];
    Command::PutEndpoints { org: code(org), mode: PutMode::Import, rows }
}

/// Creates a custom group with grants on the Data API.
pub fn group(org: &str, name: &str, cells: &[(&str, Levels)]) -> Command {
    let grants = cells.iter().map(|(resource, levels)| Grant {
        resource: code(resource),
        class: Class::Data,
        levels: *levels,
        narrow: None,
    });
    Command::CreateGroup {
        org: code(org),
        name: code(name),
        description: "".into(),
        grants: grants.collect(),
    }
}

/// Allocates a group to stores. Without a group the stores inherit one.
pub fn allocate(org: &str, stores: &[&str], group: Option<&str>) -> Command {
    let stores = stores.iter().map(|store| code(store)).collect();
    Command::Allocate {
        org: code(org),
        stores,
        tills: Vec::new(),
        group: group.map(GroupRef::from),
        observe: false,
    }
}

/// Creates a user who belongs to the whole org.
pub fn user(org: &str, id: &str, user_type: UserType) -> Command {
    let row = UserRow {
        name: Some(code(id)),
        user_type: Some(user_type),
        places: Field::To(vec![Place::Org]),
        ..UserRow::new(code(id))
    };
    Command::PutUsers { org: code(org), mode: PutMode::Create, rows: vec![row] }
}

/// Creates a token credential for a user.
pub fn credential(org: &str, user: &str, token: &Token) -> Command {
    let id = format!("{org}-{user}");
    let kind = CredentialKind::User { org: code(org), user: code(user) };
    Command::CreateCredential {
        id: code(&id),
        label: code(&id),
        kind,
        secret: Secret::TokenHash(token.hash()),
    }
}

/// The object id of a store.
pub fn store_id(org: &str, store: &str) -> ObjectId {
    ObjectId::Store(code(org), code(store))
}

/// The object id of a till.
pub fn till_id(org: &str, store: &str, till: &str) -> ObjectId {
    ObjectId::Till(code(org), code(store), code(till))
}

/// The codes `s1`, `s2` and so on.
pub fn codes(count: usize) -> Vec<String> {
    (1..=count).map(|n| format!("s{n}")).collect()
}

/// Creates an org with endpoints, POS as the default group, and `count` stores `s1…` with a till
/// `t1` each. Returns the last revision.
pub async fn retailer(through: &Caller, name: &str, count: usize) -> Revision {
    let stores_of = codes(count);
    let mut commands = vec![org(name), endpoints(name), default(name, Some("POS"))];
    for batch in stores_of.chunks(bailiwick_policy::limits::IMPORT_ROWS_MAX) {
        commands.push(stores(name, batch));
        commands.push(tills(name, batch.iter().map(|store| format!("{store}/t1"))));
    }
    let mut last = Revision(0);
    for command in &commands {
        last = through.change(command).await.1;
    }
    last
}
