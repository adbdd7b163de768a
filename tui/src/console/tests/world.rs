//! The demo retailer that the tests use.

use std::sync::LazyLock;

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::command::*;
use bailiwick_policy::ids::{OrgCode, StoreCode};
use bailiwick_policy::name::Name;

use crate::testing::Fake;

/// The wall's clock of every test: 2026-11-22 05:00 UTC. What there is was made a minute before.
pub const WALL_MS: u64 = 1_795_323_600_000;
/// The org.
pub const ORG: &str = "harbour";

const ZONES: [(&str, &str); 4] = [
    ("north", "North of England"),
    ("east", "Eastern Counties"),
    ("south", "South and London"),
    ("west", "Wales and the West"),
];
const CONCEPTS: [(&str, &str); 3] =
    [("flagship", "Flagship"), ("high-street", "High street"), ("outlet", "Outlet")];

/// A cluster with nothing in it but its first operator.
pub fn bare() -> Fake {
    Fake::at(WALL_MS - 60_000)
}

/// A retailer: four zones, 212 stores with three tills each, eight resources, three groups of its
/// own.
pub fn retailer() -> Fake {
    static RETAILER: LazyLock<Fake> = LazyLock::new(build_retailer);
    RETAILER.copy()
}

fn build_retailer() -> Fake {
    let world = bare();
    create_org(&world);
    add_zones_and_concepts(&world);
    add_endpoints(&world);
    add_stores_and_tills(&world);
    add_access_groups(&world);
    allocate_access_groups(&world);
    world
}

fn org() -> OrgCode {
    ORG.parse().expect("a code")
}

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn create_org(world: &Fake) {
    world.given(Command::CreateOrg {
        org: org(),
        name: name("Harbour & Vale"),
        owner: "ines".parse().expect("an id"),
        owner_name: name("Ines Marlow"),
    });
    world.given(Command::SetDefault { org: org(), group: Some("POS".into()), observe: false });
}

fn add_zones_and_concepts(world: &Fake) {
    let rows = ZONES.iter().map(|(code, text)| ZoneRow {
        code: code.parse().expect("a code"),
        name: Some(name(text)),
        parent: Field::Keep,
    });
    world.given(Command::PutZones { org: org(), mode: PutMode::Create, rows: rows.collect() });

    let rows = CONCEPTS.iter().map(|(code, text)| ConceptRow {
        code: code.parse().expect("a code"),
        name: Some(name(text)),
        parent: Field::Keep,
    });
    world.given(Command::PutConcepts { org: org(), mode: PutMode::Create, rows: rows.collect() });
}

fn add_endpoints(world: &Fake) {
    let endpoints = [
        ("GET", "/v2/customers/{id}", "Customer", Class::Data),
        ("POST", "/v2/customers", "Customer", Class::Data),
        ("PUT", "/v2/customers/{id}", "Customer", Class::Data),
        ("GET", "/v2/points/{id}", "Points", Class::Data),
        ("POST", "/v2/points/{id}/redeem", "Points", Class::Data),
        ("GET", "/v2/coupons/{code}", "Coupon", Class::Data),
        ("POST", "/v2/coupons/{code}/redeem", "Coupon", Class::Data),
        ("GET", "/v2/series", "Coupon", Class::Config),
        ("POST", "/v2/series", "Coupon", Class::Config),
        ("GET", "/v2/products/{sku}", "Product", Class::Data),
        ("PUT", "/v2/products/{sku}", "Product", Class::Config),
        ("GET", "/v2/stores/{code}", "Store", Class::Data),
        ("POST", "/v2/transactions", "Transaction", Class::Data),
        ("GET", "/v2/templates", "Template", Class::Config),
        ("PUT", "/v2/templates/{id}", "Template", Class::Config),
        ("POST", "/v2/otp", "OTP", Class::Data),
    ];
    let rows = endpoints.iter().map(|(method, path, resource, class)| EndpointRow {
        resource: Field::To(resource.parse().expect("a resource")),
        class: Some(*class),
        ..EndpointRow::new(*method, *path)
    });
    world.given(Command::PutEndpoints { org: org(), mode: PutMode::Import, rows: rows.collect() });
}

fn add_stores_and_tills(world: &Fake) {
    let towns = [
        "Whitby",
        "Scarborough",
        "York",
        "Leeds",
        "Norwich",
        "Ipswich",
        "Brighton",
        "Dover",
        "Cardiff",
        "Swansea",
    ];
    let streets = ["Church Street", "Station Square", "Market Place", "Quayside"];
    let mut stores = Vec::new();
    let mut tills = Vec::new();
    for n in 1..=212usize {
        let zone = ZONES[n % 4].0;
        let code: StoreCode = format!("{zone}-{n}").parse().expect("a code");
        let mut row = StoreRow::new(code.clone());
        row.name = Some(name(&format!("{} {}", towns[n % 10], streets[n % 4])));
        row.zone = Field::To(zone.parse().expect("a zone"));
        row.concept = Field::To(CONCEPTS[n % 3].0.parse().expect("a concept"));
        stores.push(row);
        for t in 1..=3 {
            tills.push(TillRow {
                store: code.clone(),
                code: format!("t{t}").parse().expect("a code"),
                name: Field::To(name(&format!("Front till {t}"))),
            });
        }
    }
    world.given(Command::PutStores { org: org(), mode: PutMode::Create, rows: stores });
    world.given(Command::PutTills { org: org(), mode: PutMode::Create, rows: tills });
}

fn add_access_groups(world: &Fake) {
    let grant = |resource: &str, class, levels| Grant {
        resource: resource.parse().expect("a resource"),
        class,
        levels,
        narrow: None,
    };
    let groups: [(&str, &str, Vec<Grant>); 3] = [
        (
            "Self-checkout",
            "Unattended tills: sells, reads customers and products, redeems coupons; opens no accounts.",
            vec![
                grant("Customer", Class::Data, Levels::R),
                grant("Coupon", Class::Data, Levels::all()),
                grant("Product", Class::Data, Levels::R),
                grant("Transaction", Class::Data, Levels::W),
            ],
        ),
        (
            "Click and collect",
            "Hand-over of orders placed online.",
            vec![grant("Customer", Class::Data, Levels::R), grant("OTP", Class::Data, Levels::W)],
        ),
        (
            "Pop-up",
            "",
            vec![
                grant("Transaction", Class::Data, Levels::W),
                grant("Coupon", Class::Config, Levels::R),
            ],
        ),
    ];
    for (title, description, grants) in groups {
        world.given(Command::CreateGroup {
            org: org(),
            name: name(title),
            description: description.into(),
            grants,
        });
    }
}

fn allocate_access_groups(world: &Fake) {
    let every_twentieth = |from: usize| {
        (from..=212)
            .step_by(20)
            .map(move |n| format!("{}-{n}", ZONES[n % 4].0).parse().expect("a code"))
    };
    world.given(Command::Allocate {
        org: org(),
        stores: every_twentieth(4).collect(),
        tills: Vec::new(),
        group: Some("Self-checkout".into()),
        observe: false,
    });
    world.given(Command::Allocate {
        org: org(),
        stores: every_twentieth(7).collect(),
        tills: Vec::new(),
        group: Some("Admin".into()),
        observe: false,
    });
}
