//! The policy file of a retailer, and the counts that answers about it must have.
//!
//! Store `sN` has the supervisor `uN`, and the clerks are dealt to the stores in turn. Store `sN` is
//! in zone `zN` as long as there are zones, and zone `zN` has the area manager `mN`.

use serde_json::{Map, Value, json};

const ZONES: usize = 40;
const DEPARTMENTS: [&str; 8] =
    ["bakery", "deli", "garden", "pharmacy", "toys", "fuel", "cafe", "optics"];
/// Each department has an endpoint to read and one to write for each of its lists.
const LISTS: usize = 6;
/// One clerk in this many has a contract that ends.
const CLERKS_PER_TEMPORARY: usize = 11;
/// One clerk in this many is lent to the next store.
const CLERKS_PER_LOAN: usize = 10;

/// The size of the organisation.
#[derive(Clone, Copy)]
pub struct Retailer {
    pub stores: usize,
    /// All users but the owner.
    pub users: usize,
}

impl Retailer {
    pub fn new(stores: usize, users: usize) -> Result<Self, String> {
        if stores < ZONES {
            return Err(format!("--stores must be at least {ZONES}, one for each zone"));
        }
        let users_min = 2 * stores + ZONES;
        if users < users_min {
            return Err(format!(
                "{stores} stores need at least {users_min} users: raise --users, or lower --stores"
            ));
        }
        Ok(Self { stores, users })
    }

    /// Returns the ID of a store's first clerk.
    pub fn clerk_at(&self, store: usize) -> String {
        format!("u{}", self.stores + store)
    }

    /// Counts the supervisors and the area managers.
    pub fn managers(&self) -> usize {
        self.stores + ZONES
    }

    pub fn clerks(&self) -> usize {
        self.users - self.managers()
    }

    pub fn loans(&self) -> usize {
        (0..self.users - ZONES).filter(|number| self.is_on_loan(*number)).count()
    }

    /// Counts the users with a permission set at store `s0`: its own staff and its area manager.
    pub fn users_at_first_store(&self) -> usize {
        (self.users - ZONES).div_ceil(self.stores) + 1
    }

    pub fn policy_file(&self) -> Value {
        let mut entities = Map::new();
        for name in DEPARTMENTS.into_iter().chain(["payout"]) {
            entities.insert(name.to_owned(), json!(name));
        }

        json!({
            "zones": zones(),
            "stores": self.store_section(),
            "entities": entities,
            "scopes": {
                "payout.low": {"description": "Payouts by clerks"},
                "payout.high": {"description": "Payouts by supervisors"},
            },
            "endpoints": endpoints(),
            "rules": refund_limits(),
            "hours": {"org": {"weekly": ["Mon-Sat 07:00-22:00"]}},
            "access-controls": access_controls(),
            "permission-sets": {
                "enquiries": {"name": "Enquiries", "grants": {"Member Care/Requests": "V"}},
                "complaints": {"name": "Complaints", "grants": {"Member Care/Requests": "VC"}},
            },
            "user-groups": self.group_section(),
            "exclusions": {"audit": {"user-groups": ["clerks", "inspectors"]}},
            "users": self.user_section(),
        })
    }

    fn store_section(&self) -> Map<String, Value> {
        let mut stores = Map::new();
        for store in 0..self.stores {
            let fields = json!({
                "name": format!("Store {store}"),
                "zone": format!("z{}", store % ZONES),
                "details": {"time_zone": "Europe/London"},
            });
            stores.insert(format!("s{store}"), fields);
        }
        stores
    }

    fn group_section(&self) -> Value {
        let mut groups = json!({
            "everyone": {
                "name": "Everyone",
                "controls": [{"id": "browse"}],
                "permission-sets": [{"id": "enquiries", "at": ["org"]}],
            },
            "clerks": {"name": "Clerks", "controls": [{"id": "checkout"}]},
            "supervisors": {"name": "Supervisors", "controls": [{"id": "back-office"}]},
            "inspectors": {"name": "Inspectors"},
        });
        for store in 0..self.stores {
            let place = format!("store:s{store}");
            groups[format!("crew-{store}")] = json!({
                "name": format!("Crew {store}"),
                "controls": [{"id": "shelves", "at": [place]}],
            });
        }
        groups
    }

    /// Adding the round spreads the loans over all stores.
    fn is_on_loan(&self, number: usize) -> bool {
        let round = number / self.stores;
        round > 0 && (round + number % self.stores).is_multiple_of(CLERKS_PER_LOAN)
    }

    fn user_section(&self) -> Map<String, Value> {
        let mut users = Map::new();
        for number in 0..self.users - ZONES {
            let id = format!("u{number}");
            let store = number % self.stores;
            let place = format!("store:s{store}");
            let crew = json!({"id": format!("crew-{store}")});
            let mut fields = if number < self.stores {
                manager(&id, &place, vec![crew])
            } else {
                employee(&id, &place, vec![crew, clerk_membership(number)])
            };
            if self.is_on_loan(number) {
                fields["groups-at"] = json!([loan(number, (store + 1) % self.stores)]);
            }
            users.insert(id, fields);
        }

        for zone in 0..ZONES {
            let id = format!("m{zone}");
            let fields = manager(&id, &format!("zone:z{zone}"), Vec::new());
            users.insert(id, fields);
        }
        users
    }
}

fn zones() -> Map<String, Value> {
    (0..ZONES).map(|zone| (format!("z{zone}"), json!({"name": format!("Zone {zone}")}))).collect()
}

fn endpoints() -> Map<String, Value> {
    let mut endpoints = Map::new();
    for department in DEPARTMENTS {
        for list in 0..LISTS {
            for (method, level) in [("GET", "read"), ("PUT", "manage")] {
                let fields = json!({"scopes": scopes(&[department], level)});
                endpoints.insert(format!("{method} /{department}/list{list}"), fields);
            }
        }
    }
    endpoints
}

/// One rule tests `resource.id`, so that `lint` has something to find.
fn refund_limits() -> Value {
    json!({
        "till-refund": {
            "group": "clerks",
            "allow": "refund/issue",
            "if": ["resource.amount in 0..50", "creator != subject", "store is open"],
        },
        "office-refund": {
            "group": "supervisors",
            "allow": "refund/issue",
            "if": ["resource.amount in 0..500", "context.mfa = true"],
        },
        "view-refund": {"group": "clerks", "allow": "refund/view"},
        "audit-refund": {"group": "supervisors", "allow": "refund/audit", "if": ["resource.id = 7"]},
    })
}

fn access_controls() -> Value {
    let mut back_office = scopes(&DEPARTMENTS, "manage");
    back_office.push("payout.high".to_owned());

    json!({
        "browse": {"name": "Browse", "scopes": scopes(&DEPARTMENTS[..6], "read")},
        "shelves": {"name": "Shelves", "scopes": scopes(&DEPARTMENTS[..2], "manage")},
        "checkout": {"name": "Checkout", "scopes": ["payout.low", "cafe.cafe_manage"]},
        "back-office": {"name": "Back office", "scopes": back_office},
    })
}

fn scopes(departments: &[&str], level: &str) -> Vec<String> {
    departments.iter().map(|name| format!("{name}.{name}_{level}")).collect()
}

fn employee(id: &str, place: &str, mut groups: Vec<Value>) -> Value {
    groups.push(json!({"id": "everyone"}));
    json!({
        "name": format!("Employee {id}"),
        "type": "standard",
        "email": format!("{id}@example.com"),
        "external-id": format!("payroll-{id}"),
        "places": [place],
        "groups": groups,
    })
}

fn manager(id: &str, place: &str, mut groups: Vec<Value>) -> Value {
    groups.push(json!({"id": "supervisors"}));
    let mut fields = employee(id, place, groups);
    fields["permission-sets"] = json!([{"id": "complaints", "at": [place]}]);
    fields
}

fn clerk_membership(number: usize) -> Value {
    if !number.is_multiple_of(CLERKS_PER_TEMPORARY) {
        return json!({"id": "clerks"});
    }
    let month = number % 12 + 1;
    let day = number / 12 % 28 + 1;
    json!({"id": "clerks", "until": format!("2090-{month:02}-{day:02}")})
}

fn loan(number: usize, host: usize) -> Value {
    let day = number % 28 + 1;
    json!({"id": "clerks", "at": [format!("store:s{host}")], "until": format!("2090-01-{day:02}")})
}
