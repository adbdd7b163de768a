//! Every fault in a policy file is reported with its line and its object.

use super::Standalone;
use crate::testing::NOW;

/// Valid entries, which share their values with the faulty ones.
const VALID: &str = "\
zones: {coast: {name: Coast}}
entities: {gift: Gift}
permission-sets: {desk: {name: Desk, grants: {Member Care/Requests: V}}}
user-groups: {staff: {name: Staff}}
stores: {deal: {name: Deal, zone: coast}}
users:
  ada: {name: Ada, type: owner, external-id: '7'}
  kit: {name: Kit, type: standard, places: ['zone:coast'], groups: [{id: staff}]}
---
";

/// The section, the key and the value of an entry.
const FAULTS: &[(&str, &str, &str)] = &[
    ("zones", "hills", "{name: Hills, parent: nowhere}"),
    ("zones", "hills", "{name: Hills, parent: hills}"),
    ("zones", "hills", "{nmae: Hills}"),
    ("zones", "hills", "{name: ''}"),
    ("zones", "hills", "{name: Hills, name: Downs}"),
    ("zones", "hills", "{}"),
    ("concepts", "mall", "{name: Mall, parent: coast}"),
    ("stores", "rye!", "{name: Rye}"),
    ("stores", "rye", "{name: Rye, concept: coast}"),
    ("stores", "rye", "{name: Rye, group: staff}"),
    ("stores", "rye", "{name: Rye, suspended: perhaps}"),
    ("stores", "rye", "{name: Rye, labels: {'a b': c}}"),
    ("stores", "rye", "{name: Rye, tills: {'T 1': {}}}"),
    ("stores", "rye", "{name: Rye, details: {currency: \"a\\u0007\"}}"),
    ("resources", "Gifts", "\"a\\u0007\""),
    ("endpoints", "get /gifts/{id}", "{resource: Gifts}"),
    ("endpoints", "GET /gifts/{id}", "{scopes: [gift.wrap]}"),
    ("endpoints", "GET /gifts/{id}", "{permissions: ['Gifts/Cards:view']}"),
    ("endpoints", "GET /gifts/{id}", "{class: secret}"),
    ("access-groups", "kiosk", "{name: Kiosk, grants: {Gifts: {data: Most}}}"),
    ("access-groups", "kiosk", "{name: POS}"),
    ("scopes", "order.order_read", "{}"),
    ("entities", "order", "Order"),
    ("action-tables", "voucher", "{rows: [{action: use, scopes: [gift.gift_read]}]}"),
    ("action-tables", "gift", "{rows: [{action: use, scopes: [gift.wrap]}]}"),
    ("action-tables", "gift", "{rows: [{action: use}]}"),
    ("action-tables", "gift", "{rows: [{action: use, require: [amount], scopes: []}]}"),
    ("action-tables", "gift", "{creator-property: '', rows: []}"),
    ("modules", "Gifts", "V"),
    ("modules", "Gifts/Cards", "VX"),
    ("exclusions", "apart", "{user-groups: [staff]}"),
    ("exclusions", "apart", "{user-groups: [staff, desk]}"),
    ("access-controls", "gifts", "{name: Gifts, scopes: []}"),
    ("access-controls", "gifts", "{name: Gifts, scopes: [gift.wrap]}"),
    ("user-groups", "temps", "{name: Temps, controls: [{id: staff}]}"),
    ("user-groups", "temps", "{name: Temps, permission-sets: [{id: staff, at: [org]}]}"),
    ("user-groups", "temps", "{name: Temps, permission-sets: [{id: desk}]}"),
    ("user-groups", "helpers", "{name: Staff}"),
    ("user-groups", "temps", "{name: Temps, may-assign: [desk]}"),
    ("user-groups", "temps", "{name: Temps, may-assign: [temps]}"),
    ("rules", "till refund", "{group: staff, allow: refund/issue}"),
    ("rules", "till", "{allow: refund/issue}"),
    ("rules", "till", "{group: desk, allow: refund/issue}"),
    ("rules", "till", "{group: staff, allow: refund}"),
    ("rules", "till", "{group: staff, allow: store/open}"),
    ("rules", "till", "{group: staff, allow: refund/issue, when: [store is open]}"),
    ("rules", "till", "{group: staff, allow: refund/issue, if: null}"),
    ("rules", "till", "{group: staff, allow: refund/issue, if: store is open}"),
    ("rules", "till", "{group: staff, allow: refund/issue, if: [amount]}"),
    ("rules", "till", "{group: staff, allow: a/b, if: [resource.n < 1, resource.n = true]}"),
    ("rules", "till", "{group: staff, allow: refund/issue, at: []}"),
    ("rules", "till", "{group: staff, allow: refund/issue, at: null}"),
    ("rules", "till", "{group: staff, allow: refund/issue, at: ['store:coast']}"),
    ("rules", "till", "{group: staff, allow: refund/issue, except: null}"),
    ("rules", "till", "{group: staff, allow: refund/issue, except: [org]}"),
    ("rules", "till", "{group: staff, allow: refund/issue, except: ['zone:deal']}"),
    ("rules", "till", "{group: staff, allow: a/b, from: 2041-01-01, until: 2040-01-01}"),
    ("hours", "deal", "{weekly: []}"),
    ("hours", "store:rye", "{weekly: []}"),
    ("hours", "concept:mall", "{weekly: []}"),
    ("hours", "store:deal", "[Mon 08:00-20:00]"),
    ("hours", "store:deal", "{daily: []}"),
    ("hours", "store:deal", "{weekly: ['08:00-20:00']}"),
    ("hours", "store:deal", "{2040-02-30: []}"),
    ("hours", "store:deal", "{2040-12-25: closed}"),
    ("hours", "org", "{2040-12-24: [Mon 08:00-12:00]}"),
    ("permission-sets", "gifts", "{name: Gifts, grants: {Gifts/Cards: V}}"),
    ("roles", "gifts", "{name: Gifts, rights: [gift.wrap]}"),
    ("users", "lou", "{name: Lou, type: boss}"),
    ("users", "lou", "{name: Lou, type: standard, email: lou}"),
    ("users", "abe", "{name: Abe, type: standard, external-id: '7'}"),
    ("users", "lou", "{name: Lou, type: standard, places: ['store:coast']}"),
    ("users", "lou", "{name: Lou, type: standard, places: [coast]}"),
    ("users", "lou", "{name: Lou, type: standard, groups: [{id: desk}]}"),
    ("users", "lou", "{name: Lou, type: standard, groups: [{id: staff, until: soon}]}"),
    ("users", "lou", "{name: Lou, type: standard, permission-sets: [{id: desk}]}"),
    ("users", "lou", "{name: Lou, type: standard, roles: [{id: staff}]}"),
    ("users", "lou", "{name: Lou, type: standard, audience: customer, groups: [{id: staff}]}"),
    (
        "users",
        "lou",
        "{name: Lou, type: standard, groups: [{id: staff, from: 2041-01-01, until: 2040-01-01}]}",
    ),
    ("users", "lou", "{name: Lou, type: standard, groups: [{id: staff, at: ['store:deal']}]}"),
    ("users", "lou", "{name: Lou, type: standard, groups-at: [{id: staff}]}"),
    ("users", "lou", "{name: Lou, type: standard, groups-at: [{id: desk, at: ['store:deal']}]}"),
    ("users", "lou", "{name: Lou, type: standard, groups-at: [{id: staff, at: ['store:rye']}]}"),
    ("applications", "erp", "{name: ERP, type: application, roles: [{id: staff}]}"),
    ("applications", "erp", "{name: ERP, type: application, scopes: [gift.wrap]}"),
    ("applications", "erp", "{name: ERP, type: application, access-group: staff}"),
    ("org", "default-group", "staff"),
    ("org", "contact", "\"a\\u0007\""),
];

fn refusal(file: &str) -> String {
    Standalone::new(file.as_bytes(), None, NOW).err().map(|it| it.to_string()).unwrap_or_default()
}

#[test]
fn every_fault_has_its_line_and_its_object() {
    assert_eq!(refusal(VALID), "");
    let line = VALID.lines().count() + 1;

    let mut unlocated = Vec::new();
    for (section, key, value) in FAULTS {
        let message = refusal(&format!("{VALID}{section}: {{'{key}': {value}}}\n"));
        let object = if *section == "org" { "org".to_owned() } else { format!("{section}.{key}") };
        if !message.starts_with(&format!("line {line}")) || !message.contains(&object) {
            unlocated.push(format!("{section}.{key}: {value}\n    {message}\n"));
        }
    }
    assert!(unlocated.is_empty(), "{}", unlocated.concat());
}

#[test]
fn a_rejection_points_at_the_value_within_its_object() {
    let file = format!(
        "{VALID}users:\n  lou:\n    name: Lou\n    type: standard\n    places:\n      \
         - zone:coast\n      - store:rye\n"
    );
    let message = refusal(&file);
    assert!(message.starts_with("line 16 (`users.lou.places.1`): "), "{message}");
}
