//! What the demo's owner defines: custom permission sets, access controls, user groups and roles,
//! an access group with narrowed cells, and applications.

use std::str::FromStr;

use bailiwick_policy::access::{Class, Grant, Levels, Narrow};
use bailiwick_policy::command::{Assign, Command, NewKey, Verb};
use bailiwick_policy::object::{ApplicationType, Audience};
use bailiwick_policy::permission::ModuleGrant;

use super::script::{DAY_MS, OWNER, Script, unused_secret};
use crate::error::BoxError;

/// A name, a description and the contents.
type Bundle<T> = (&'static str, &'static str, &'static [T]);

/// Permission sets, with the actions on each sub-module.
const SETS: &[Bundle<(&str, &str)>] = &[
    (
        "Shop floor",
        "Serves members at the till",
        &[
            ("Member Care/Customer", "V"),
            ("Member Care/Customer Profile", "V"),
            ("Member Care/Customer Cards", "C"),
            ("Member Care/Requests Goodwill Points", "VC"),
            ("Loyalty+/Basic", "V"),
        ],
    ),
    (
        "Store manager",
        "Runs a store and reads its reports",
        &[
            ("Member Care/Customer", "VCE"),
            ("Member Care/Customer Profile", "VE"),
            ("Member Care/Requests", "VC"),
            ("Member Care/Requests Goodwill Points", "VC"),
            ("Member Care/Requests Transaction", "VCE"),
            ("Loyalty+/Basic", "V"),
            ("Insights+/Reports", "V"),
        ],
    ),
    (
        "Zone administration",
        "Manages the stores of a zone and reads their audit log",
        &[
            ("Administration/Stores", "VE"),
            ("Administration/Places", "V"),
            ("Administration/Audit", "V"),
        ],
    ),
];

/// Access controls, with their scopes.
const CONTROLS: &[Bundle<&str>] = &[
    (
        "Price changes",
        "Changes prices, but not products",
        &["price.price_manage", "price.pricelist_read", "product.product_read"],
    ),
    (
        "Refund approval",
        "Refunds payments for orders",
        &["payment.refund_manage", "payment.transaction_read", "order.order_read"],
    ),
];

/// User groups, with each access control and the place that it is limited to, if any.
const USER_GROUPS: &[Bundle<(&str, &str)>] = &[
    ("Cashiers", "Everyone who works at a till.", &[("PRICES_VIEWER", "")]),
    (
        "Finance",
        "Reconciles payments and taxes.",
        &[("refund-approval", ""), ("PAYMENTS_VIEWER", ""), ("TAXES_MANAGER", "")],
    ),
    (
        "Marketing",
        "Plans campaigns and coupons.",
        &[("COUPONS_MANAGER", ""), ("SEGMENTS_MANAGER", ""), ("MEDIA_EDITOR", "")],
    ),
    (
        "Merchandising",
        "Maintains the range and its prices.",
        &[("price-changes", ""), ("PRODUCTS_EDITOR", ""), ("CATALOGS_MANAGER", "")],
    ),
    (
        "Store managers",
        "Everyone who runs a store.",
        &[("AVAILABILITY_MANAGER", ""), ("PRICES_VIEWER", ""), ("refund-approval", "zone:north")],
    ),
];

/// Roles by ID, with their privileges.
const ROLES: &[(&str, Bundle<&str>)] = &[
    (
        "storefront",
        (
            "Storefront",
            "Reads sites and promotions",
            &[
                "endpoint.ccadmin.getSite",
                "endpoint.ccadmin.getSites",
                "endpoint.ccadmin.listPromotions",
            ],
        ),
    ),
    (
        "nightly-feed",
        (
            "Nightly feed",
            "Starts and follows bulk downloads",
            &[
                "endpoint.ccadmin.executeExport",
                "endpoint.ccadmin.getExportProcess",
                "endpoint.ccadmin.getItemType",
            ],
        ),
    ),
];

struct Application {
    id: &'static str,
    name: &'static str,
    roles: &'static [&'static str],
    group: Option<&'static str>,
    external: bool,
    key_days: u64,
}

const APPLICATIONS: &[Application] = &[
    Application {
        id: "web-shop",
        name: "Web shop",
        roles: &["storefront"],
        group: None,
        external: false,
        key_days: 180,
    },
    Application {
        id: "warehouse-feed",
        name: "Warehouse feed",
        roles: &["nightly-feed"],
        group: None,
        external: false,
        key_days: 4,
    },
    Application {
        id: "voucher-partner",
        name: "Voucher partner",
        roles: &["endpoint.ccadmin.listPromotions"],
        group: None,
        external: true,
        key_days: 12,
    },
    Application {
        id: "workshop-app",
        name: "Workshop app",
        roles: &["endpoint.ccadmin.getSites"],
        group: Some("Workshop"),
        external: false,
        key_days: 90,
    },
];

pub(super) fn add(script: &mut Script) -> Result<(), BoxError> {
    add_sets(script)?;
    add_user_groups(script)?;
    add_workshop(script)?;
    add_applications(script)
}

fn parse_all<T: FromStr>(texts: &[&str]) -> Result<Vec<T>, T::Err> {
    texts.iter().map(|text| text.parse()).collect()
}

fn add_sets(script: &mut Script) -> Result<(), BoxError> {
    for (name, description, modules) in SETS {
        let mut grants = Vec::new();
        for (module, actions) in *modules {
            grants.push(ModuleGrant { module: module.parse()?, actions: actions.parse()? });
        }
        let command = Command::CreateSet {
            org: script.org.clone(),
            name: name.parse()?,
            description: (*description).into(),
            grants,
            clone_of: None,
        };
        script.push(OWNER, "one set for each job", command);
    }
    Ok(())
}

fn add_user_groups(script: &mut Script) -> Result<(), BoxError> {
    let org = script.org.clone();
    for (name, description, scopes) in CONTROLS {
        let command = Command::CreateControl {
            org: org.clone(),
            name: name.parse()?,
            description: (*description).into(),
            audience: None,
            scopes: parse_all(scopes)?,
        };
        script.push(OWNER, "separation of duties", command);
    }
    for (name, description, held) in USER_GROUPS {
        let create = Command::CreateUserGroup {
            org: org.clone(),
            name: name.parse()?,
            description: (*description).into(),
            audience: Audience::Employee,
        };
        script.push(OWNER, "one group for each team", create);
        let mut controls = Vec::new();
        for (control, place) in *held {
            let places = if place.is_empty() { Vec::new() } else { vec![place.parse()?] };
            controls.push(Assign::new(*control).at(places));
        }
        let assign = Command::AssignControls {
            org: org.clone(),
            group: (*name).into(),
            verb: Verb::Add,
            controls,
            users: Vec::new(),
        };
        script.push(OWNER, "agreed with the team lead", assign);
    }
    Ok(())
}

fn add_workshop(script: &mut Script) -> Result<(), BoxError> {
    let cell = |resource: &str, levels, narrow| -> Result<Grant, BoxError> {
        Ok(Grant { resource: resource.parse()?, class: Class::Data, levels, narrow })
    };
    let lookups = parse_all(&["GET /v2/customers/{}", "GET /v2/customers/{}/transactions"])?;
    let approval = parse_all(&["POST /v2/requests/{}/approve"])?;
    let command = Command::CreateGroup {
        org: script.org.clone(),
        name: "Workshop".parse()?,
        description: "Repairs: looks up a customer's purchases and opens requests.".into(),
        grants: vec![
            cell("Customer", Levels::R, Some(Narrow::Only(lookups)))?,
            cell("Product", Levels::R, None)?,
            cell("Requests", Levels::all(), Some(Narrow::Except(approval)))?,
        ],
    };
    script.push(OWNER, "repair service", command);
    Ok(())
}

fn add_applications(script: &mut Script) -> Result<(), BoxError> {
    for (id, (name, description, rights)) in ROLES {
        let command = Command::CreateRole {
            org: script.org.clone(),
            id: id.parse()?,
            name: name.parse()?,
            description: (*description).into(),
            rights: parse_all(rights)?,
        };
        script.push(OWNER, "least privilege for integrations", command);
    }
    for application in APPLICATIONS {
        let key = NewKey {
            id: script.credential_id(application.id)?,
            secret: unused_secret(),
            lasts_ms: Some(application.key_days * DAY_MS),
        };
        let command = Command::RegisterApplication {
            org: script.org.clone(),
            id: application.id.parse()?,
            name: application.name.parse()?,
            kind: ApplicationType::Application,
            roles: Some(application.roles.iter().copied().map(Assign::new).collect()),
            scopes: Vec::new(),
            group: application.group.map(Into::into),
            source: None,
            external: application.external,
            key: Some(key),
        };
        script.push(OWNER, "new integration", command);
    }
    Ok(())
}
