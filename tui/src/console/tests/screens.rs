//! Each screen as text: with data at four sizes; empty, loading, disconnected and failed at 80×24.

use super::driver::{Driver, ENDPOINTS, GROUPS, SHEET, STORES};
use super::world::{ORG, bare, retailer};
use crate::api::CallError;
use crate::console::query::QueryKey;
use crate::console::screen::View;

pub const SIZES: [(u16, u16); 4] = [(60, 15), (80, 24), (120, 40), (200, 50)];

/// A way to a screen, by keys.
struct Way {
    name: &'static str,
    go: fn(&mut Driver),
    slots: &'static [QueryKey],
}

const WAYS: [Way; 12] = [
    Way {
        name: "home",
        go: |d| {
            d.seconds(24);
        },
        slots: &[QueryKey::Status],
    },
    Way {
        name: "groups",
        go: |d| {
            d.press("4 down down");
        },
        slots: &[GROUPS],
    },
    Way {
        name: "allocate",
        go: |d| {
            d.press("2 space space down space");
        },
        slots: &[STORES],
    },
    Way {
        name: "matrix",
        go: |d| {
            d.press("4 end enter down w up enter down space");
        },
        slots: &[SHEET],
    },
    Way {
        name: "endpoints",
        go: |d| {
            d.press(":resources enter");
        },
        slots: &[ENDPOINTS],
    },
    Way {
        name: "cluster",
        go: |d| {
            d.press("8 down");
        },
        slots: &[QueryKey::Status],
    },
    Way {
        name: "pending",
        go: |d| {
            d.press("4 end enter down b p");
        },
        slots: &[QueryKey::Data(View::Pending, 0)],
    },
    Way {
        name: "tree",
        go: |d| {
            d.press("2 tab down right down down right");
        },
        slots: &[QueryKey::Zones, QueryKey::Concepts],
    },
    Way {
        name: "denies",
        go: |d| {
            calls(d);
            d.press("6 down");
        },
        slots: &[QueryKey::Data(View::Denies, 0)],
    },
    Way {
        name: "audit",
        go: |d| {
            d.press("7 down");
        },
        slots: &[QueryKey::Data(View::Audit, 0)],
    },
    Way {
        name: "credentials",
        go: |d| {
            d.press(":credentials");
        },
        slots: &[QueryKey::Rows(View::Credentials, 0)],
    },
    Way {
        name: "narrowed",
        go: |d| {
            narrowed(d);
        },
        slots: &[SHEET],
    },
];

/// Tills have been calling.
fn calls(driver: &mut Driver) {
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 1_204);
    driver.world.call_endpoint(ORG, "north-24/t2", "POST", "/v2/customers", 17);
    driver.world.call_endpoint(ORG, "west-7/t2", "GET", "/v2/nothing", 2);
    driver.world.call_endpoint(ORG, "south-9/t9", "GET", "/v2/customers/42", 1);
}

/// A cell of Coupon reaches one endpoint of two.
pub fn narrowed(driver: &mut Driver) {
    let endpoint = driver.world.state.borrow().orgs.get(super::world::ORG).and_then(|org| {
        org.endpoints
            .keys()
            .find(|id| id.as_str().contains("redeem") && id.as_str().contains("coupons"))
            .cloned()
    });
    let cell = bailiwick_policy::access::Grant {
        resource: "Coupon".parse().expect("a resource"),
        class: bailiwick_policy::access::Class::Data,
        levels: bailiwick_policy::access::Levels::all(),
        narrow: Some(bailiwick_policy::access::Narrow::Only(endpoint.into_iter().collect())),
    };
    driver.world.given(bailiwick_policy::command::Command::EditGroup {
        org: super::world::ORG.parse().expect("a code"),
        group: "self-checkout".into(),
        name: None,
        description: None,
        cells: vec![cell],
        widen: Vec::new(),
    });
    driver.press("4 /").type_text("self").press("enter enter");
}

#[test]
fn screens_with_data_match_their_snapshots_at_four_sizes() {
    for way in &WAYS {
        for (columns, rows) in SIZES {
            let mut driver = Driver::settled();
            driver.size(columns, rows);
            (way.go)(&mut driver);
            insta::assert_snapshot!(format!("{}-{columns}x{rows}", way.name), driver.screen());
        }
    }
}

#[test]
fn empty_screens_match_their_snapshots() {
    for name in ["4", "2", "g", "8", "p", "5", "3", "4 tab", "6", "7", "7 tab", ":jobs"] {
        let world = bare();
        world.given(bailiwick_policy::command::Command::CreateOrg {
            org: super::world::ORG.parse().expect("a code"),
            name: "Harbour & Vale".parse().expect("a name"),
            owner: "ines".parse().expect("an id"),
            owner_name: "Ines Marlow".parse().expect("a name"),
        });
        let mut driver = Driver::new(world, false);
        driver.size(80, 24);
        let health = crate::api::Health {
            node: Some(1),
            connected: true,
            leader: Some(2),
            ..Default::default()
        };
        driver.send(crate::console::effect::Msg::Health(health));
        driver.settle();
        driver.press(name);
        insta::assert_snapshot!(format!("empty-{}", name.replace([' ', ':'], "")), driver.screen());
    }
}

#[test]
fn loading_screens_match_their_snapshots() {
    let mut driver = Driver::new(retailer(), false);
    driver.size(80, 24);
    insta::assert_snapshot!("loading-first-paint", driver.screen());
    for way in WAYS.iter().filter(|way| way.name != "pending") {
        let mut driver = Driver::settled();
        driver.size(80, 24);
        let keys: &[&str] = match way.name {
            "tree" => &["2", "tab"],
            "denies" => &["6"],
            "audit" => &["7"],
            "credentials" => &[":", "c", "r", "e", "d", "enter"],
            "narrowed" => continue,
            "groups" => &["4"],
            "allocate" => &["2"],
            "matrix" => &["4", "enter"],
            "endpoints" => &[":", "r", "e", "s", "o", "u", "enter", "enter"],
            "cluster" => &["8"],
            _ => &[],
        };
        for (at, key) in keys.iter().enumerate() {
            driver.send(crate::console::effect::Msg::Input(super::driver::event_of(key)));
            if at + 1 == keys.len() {
                way.slots.iter().for_each(|key| driver.drop_reads(*key));
            }
            driver.settle();
        }
        driver.wait(1_700);
        insta::assert_snapshot!(format!("loading-{}", way.name), driver.screen());
    }
}

#[test]
fn disconnected_screens_match_their_snapshots() {
    for way in &WAYS {
        let mut driver = Driver::settled();
        driver.size(80, 24);
        (way.go)(&mut driver);
        driver.cut();
        driver.settle();
        driver.press("R").seconds(4);
        insta::assert_snapshot!(format!("disconnected-{}", way.name), driver.screen());
    }
    let mut driver = Driver::new(retailer(), false);
    driver.size(80, 24);
    driver.cut();
    driver.settle();
    driver.seconds(3);
    insta::assert_snapshot!("disconnected-from-the-start", driver.screen());
}

#[test]
fn screens_with_failed_reads_match_their_snapshots() {
    for way in WAYS.iter().filter(|way| way.name != "pending") {
        let mut driver = Driver::settled();
        driver.size(80, 24);
        // Refusing every request would sign the console out instead.
        driver
            .world
            .down
            .set(Some(CallError::new("internal", "the node cannot read its database")));
        let keys = match way.name {
            "groups" => "4",
            "allocate" => "2",
            "matrix" => "g",
            "endpoints" => "4",
            "cluster" => "8",
            "tree" => "2 tab",
            "denies" => "6",
            "audit" => "7",
            "credentials" => ":credentials",
            "narrowed" => continue,
            _ => "R",
        };
        driver.press(keys).seconds(1);
        insta::assert_snapshot!(format!("failed-{}", way.name), driver.screen());
    }
}

#[test]
fn overlays_match_their_snapshots() {
    let shots: [(&str, &str); 10] = [
        ("help", "2 ?"),
        ("palette", ":"),
        ("new-group", "4 n"),
        ("pick-zone", "2 f"),
        ("pick-target", "2 space a"),
        ("confirm-plain", "4 end enter down b p enter"),
        ("confirm-loss", "2 A p enter"),
        ("confirm-typed", "4 end = p enter"),
        ("confirm-quit", "4 end = q"),
        ("explain", "x"),
    ];
    for (name, keys) in shots {
        let mut driver = Driver::settled();
        driver.size(80, 24);
        driver.press(keys);
        insta::assert_snapshot!(format!("overlay-{name}"), driver.screen());
    }
    let mut driver = Driver::settled();
    driver.size(80, 24);
    driver.press(":").type_text("self");
    insta::assert_snapshot!("overlay-palette-found", driver.screen());
    let mut driver = Driver::settled();
    driver
        .press("x")
        .type_text("till:north-4/t1")
        .press("enter")
        .type_text("post")
        .press("enter")
        .type_text("/v2/customers")
        .press("enter");
    insta::assert_snapshot!("explained", driver.screen());
}

#[test]
fn every_view_is_drawn_at_every_size() {
    for view in View::ALL {
        for (columns, rows) in SIZES {
            let mut driver = Driver::settled();
            driver.size(columns, rows);
            (view.screen().open)(&mut driver.model, *view);
            driver.press("R esc");
            assert!(driver.screen().lines().count() == usize::from(rows), "{view:?}");
        }
    }
}

#[test]
fn an_active_filter_is_visible_on_every_screen_at_every_size() {
    let check = |driver: &Driver, text: &str| {
        assert!(
            driver
                .screen()
                .lines()
                .nth(usize::from(driver.model.body().y) - 1)
                .is_some_and(|line| line.contains(text)),
            "{text}: {}",
            driver.screen()
        )
    };
    for view in View::ALL.iter().filter(|view| view.screen().filter.is_some()) {
        for (columns, rows) in SIZES {
            let mut driver = Driver::settled();
            driver.size(columns, rows);
            (view.screen().open)(&mut driver.model, *view);
            driver.model.set_filter(*view, "status:active");
            driver.seconds(1);
            check(&driver, "/status:active");
        }
    }
    let mut driver = Driver::settled();
    driver.size(60, 15);
    driver
        .press("4 end enter e")
        .type_text("Weekend stalls at the harbour and at the summer fair")
        .press("enter enter p enter");
    driver
        .press("4 /")
        .type_text("weekend")
        .press("enter enter /")
        .type_text("coupon")
        .press("enter");
    check(&driver, "…   /coupon");
}

/// Overlays, and states that need several steps.
#[test]
fn multi_step_states_match_their_snapshots() {
    type Shot = (&'static str, fn(&mut Driver));
    let shots: [Shot; 10] = [
        ("conflict", |d| {
            d.press("4 /")
                .type_text("self")
                .press("enter e tab")
                .type_text(" Mine.")
                .press("enter p enter tab");
            narrowed_elsewhere(d);
            d.press("enter");
        }),
        ("remedies", |d| {
            calls(d);
            d.press("6 x");
        }),
        ("undo", |d| {
            narrowed_elsewhere(d);
            d.press("7 z");
        }),
        ("group-allocated", |d| {
            d.press("4 /").type_text("self").press("enter A p");
        }),
        ("members", |d| {
            d.press("8 down down d");
        }),
        ("new-credential", |d| {
            d.press(":credentials n");
        }),
        ("endpoint-rows", |d| {
            narrowed(d);
            d.press("/").type_text("coupon").press("enter enter down space");
        }),
        ("store", |d| {
            d.press("2 enter");
        }),
        ("store-managers", |d| {
            d.press("2 enter tab tab tab");
        }),
        ("tree-groups", |d| {
            d.press("2 tab ~ down down right");
        }),
    ];
    for (name, go) in shots {
        for (columns, rows) in [(84, 24), (120, 40)] {
            let mut driver = Driver::settled();
            driver.size(columns, rows);
            go(&mut driver);
            insta::assert_snapshot!(format!("state-{name}-{columns}x{rows}"), driver.screen());
        }
    }
    let mut driver = Driver::new(bare(), false);
    driver.model.org = None;
    driver.size(84, 24);
    driver.settle();
    driver.seconds(3);
    insta::assert_snapshot!("state-no-org-84x24", driver.screen());
}

/// Somebody else edits the group that is being edited.
fn narrowed_elsewhere(driver: &mut Driver) {
    driver.world.given(bailiwick_policy::command::Command::EditGroup {
        org: super::world::ORG.parse().expect("a code"),
        group: "self-checkout".into(),
        name: None,
        description: Some("Unattended tills.".into()),
        cells: Vec::new(),
        widen: Vec::new(),
    });
}

#[test]
fn a_terminal_that_is_too_small_ignores_keys_and_keeps_the_marks() {
    let mut driver = Driver::settled();
    driver.press("2 space space");
    driver.size(50, 10);
    insta::assert_snapshot!("too-small", driver.screen());
    driver.press("space");
    driver.size(80, 24);
    assert_eq!(driver.model.marks(View::Allocate).len(), 2, "what can't be seen isn't done");
}
