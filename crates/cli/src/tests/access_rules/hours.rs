//! The `hours` commands, and the hours in the cards of places.

use serde_json::json;

use super::rules::{assert_fails, field, refund, shop, signed_in};
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{Exit, assert_has};

fn shop_with_hours() -> Fake {
    let fake = shop();
    for line in [
        "store edit north-7 --time-zone Europe/London",
        "store hours set org --date 2027-12-25 --closed",
        "store hours set zone:east --open 'Mon-Fri 09:00-17:00'",
        "store hours set zone:north --open 'Mon-Sat 08:00-20:00'",
        "store hours set store:north-7 --date 2027-12-24 --open 08:00-12:00",
        "rule edit till-refund --no-if --if 'store is open'",
    ] {
        done(&fake, line);
    }
    fake
}

#[test]
fn a_check_follows_the_weekly_and_the_dated_hours() {
    let fake = shop_with_hours();
    let check = |time: &str| {
        run(&fake, &format!("check {} --time 2027-12-{time}:00Z", refund("north-7", 5))).exit
    };
    assert_eq!(["23T19:00", "24T11:00"].map(check), [Exit::Done; 2]);
    assert_eq!(["23T21:00", "24T13:00", "25T11:00"].map(check), [Exit::Denied; 3]);

    done(&fake, "store hours remove store:north-7 --date 2027-12-24");
    assert_eq!(check("24T13:00"), Exit::Done);
}

#[test]
fn a_store_lists_the_hours_that_it_inherits() {
    let fake = shop_with_hours();
    let weekly = json!({"place": "zone:north", "date": null, "open": ["Mon-Sat 08:00-20:00"]});
    let own = json!({"place": "store:north-7", "date": "2027-12-24", "open": ["08:00-12:00"]});
    let holiday = json!({"place": "org", "date": "2027-12-25", "open": []});

    for line in ["store hours list store:north-7", "store show north-7"] {
        assert_eq!(field(&fake, line, "hours"), json!([weekly, own, holiday]), "{line}");
    }
    assert_eq!(field(&fake, "zone show north", "hours"), json!([weekly, holiday]));
    assert_eq!(field(&fake, "store hours list zone:north --own", "hours"), json!([weekly]));
    assert_has(&done(&fake, "store show north-7").stdout, "\n  2027-12-25: closed (set on org)\n");

    let admin = signed_in(fake, "max");
    assert_eq!(field(&admin, "store hours list", "hours"), json!([holiday, weekly, own]));
    assert_eq!(
        field(&admin, "store hours list store:north-7", "hours"),
        json!([weekly, own, holiday])
    );
    assert_fails(&admin, "store hours list zone:east", Exit::Failed, "`zone:east` not found");
}

#[test]
fn the_hours_of_a_hidden_zone_appear_as_those_of_the_store() {
    let fake = shop_with_hours();
    done(&fake, "store edit north-7 --concept quayside");
    done(&fake, "user edit max --place concept:quayside");

    let hours = field(&signed_in(fake, "max"), "store hours list store:north-7", "hours");
    let weekly = json!({"place": "store:north-7", "date": null, "open": ["Mon-Sat 08:00-20:00"]});
    assert_eq!(hours[0], weekly);
}

#[test]
fn the_audit_log_has_the_old_and_the_new_hours() {
    let fake = shop_with_hours();
    done(&fake, "store hours set zone:north --closed");

    let entry = done(&fake, &format!("audit show {}", fake.revision())).stdout;
    for part in ["~ hours:zone:north:weekly\n", "- Mon-Sat 08:00-20:00\n", "+ closed\n"] {
        assert_has(&entry, part);
    }
    for (object, count) in [("zone:north:weekly", 2), ("org:2027-12-25", 1)] {
        let entries = field(&fake, &format!("audit list --object hours:{object}"), "entries");
        assert_eq!(entries.as_array().unwrap().len(), count, "{object}");
    }
}

#[test]
fn an_error_names_its_flag_or_its_remedy() {
    let fake = shop();
    for (line, exit, message) in [
        ("store hours set org", Exit::Usage, "--closed"),
        (
            "store hours set org --closed --open 'Mon 08:00-12:00'",
            Exit::Usage,
            "cannot be used with",
        ),
        ("store hours set org --open 'Mon 8-12'", Exit::Usage, "--open: "),
        ("store hours set org --date 2027-12-24 --open 'Fri 08:00-12:00'", Exit::Usage, "--open: "),
        ("store hours set org --date 2027-02-30 --closed", Exit::Usage, "--date"),
        ("store hours list concept:quayside", Exit::Failed, "name a store, a zone or `org`"),
        ("store hours remove zone:north", Exit::Failed, "`bailiwick store hours list`"),
        ("audit list --object hours:zone:north", Exit::Usage, "`hours:PLACE:weekly`"),
    ] {
        assert_fails(&fake, line, exit, message);
    }
}

#[test]
fn a_night_in_a_condition_needs_its_marker_unless_it_is_stored() {
    let fake = super::rules::shop();
    let test = "time in Mon 09:00-05:30";
    let create = "rule create night --group Cashiers --allow sale/void";
    assert_fails(&fake, &format!("{create} --if '{test}'"), Exit::Usage, "`09:00-17:30`");

    let policy = format!("rules: {{night: {{group: cashiers, allow: sale/void, if: ['{test}']}}}}");
    let apply = format!("policy apply {} --yes", crate::tests::file(&fake, "night.yaml", &policy));
    let refusal = crate::tests::in_acme::run(&fake, &apply).stderr;
    assert!(refusal.contains("`09:00-05:30 overnight`"), "{refusal}");

    done(&fake, &format!("{create} --if '{test} overnight'"));
    done(&fake, &apply);
    assert!(done(&fake, "export org").stdout.contains("09:00-05:30 overnight"));
}

#[test]
fn ambiguous_hours_need_a_marker_unless_they_are_stored() {
    for (windows, explicit, finding) in [
        ("'Mon-Fri 9:00-5:30'", "'Mon-Fri 9:00-5:30 overnight'", "did you mean 17:30?"),
        (
            "'Mon-Sat 08:00-20:00' --open 'Wed 08:00-12:00'",
            "'Mon-Sat 08:00-20:00' --open 'also Wed 08:00-12:00'",
            "does not replace it",
        ),
    ] {
        let fake = super::rules::shop();
        let set = |windows| format!("store hours set store:north-7 --open {windows}");
        assert_fails(&fake, &set(windows), Exit::Usage, "ambiguous hours");

        done(&fake, &set(explicit));
        done(&fake, &set(windows));
        assert!(done(&fake, "policy lint --json").stdout.contains(finding));

        let usual =
            "--open 'Mon-Fri 06:00-02:00' --open 'Sat 09:00-12:00' --open 'Sat 12:00-18:00'";
        done(&fake, &format!("store hours set store:north-7 {usual}"));
        assert!(!done(&fake, "policy lint --json").stdout.contains("hours_suspicious"));
    }
}
