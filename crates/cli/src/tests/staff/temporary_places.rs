//! `--widen-places` and `--widen-to`.

use serde_json::{Value, json};

use crate::testing::Fake;
use crate::tests::in_acme::done;

const ASSIGN: &str = "user sets add bob Care --place zone:north --until 2099-01-01T00:00:00Z";

/// `bob` acts in the zone `away`, and has no assignments.
fn acme() -> Fake {
    let fake = Fake::acme();
    for line in [
        "zone create away --name Away",
        "permission-set create Care --grant 'Member Care/Customer Profile=VE'",
        "user-group create Managers",
        "user create bob --place zone:away",
    ] {
        done(&fake, line);
    }
    fake
}

fn temporary_places(fake: &Fake) -> Value {
    done(fake, "--json user show bob").json()["temporary_places"].take()
}

#[test]
fn the_warning_offers_the_flag_and_the_place_is_shown_but_not_exported() {
    let fake = acme();
    for line in [format!("--dry-run {ASSIGN}"), ASSIGN.to_owned()] {
        assert!(done(&fake, &line).stderr.contains("--widen-places"), "{line}");
    }
    assert_eq!(temporary_places(&fake), json!([]));

    let notes = done(&fake, &format!("{ASSIGN} --widen-places")).stderr;
    assert!(notes.starts_with("access ends on ") && notes.lines().count() == 1, "{notes}");
    let until = "2099-01-01T00:00:00Z";
    let place = json!({"place": "zone:north", "through": "permission-set:care", "until": until});
    assert_eq!(temporary_places(&fake), json!([place]));
    let shown = done(&fake, "user show bob").stdout;
    let line = format!("zone:north through permission-set:care until {until}");
    assert!(shown.contains(&line), "{shown}");
    let exported = done(&fake, "export users").stdout;
    assert!(exported.contains(",zone:away,"), "{exported}");
}

#[test]
fn auto_widens_only_if_the_set_would_have_no_effect_somewhere() {
    let fake = acme();
    done(&fake, "user sets add bob Care --place org --widen-places=auto");
    done(&fake, &format!("{ASSIGN} --widen-places=never"));
    assert_eq!(temporary_places(&fake), json!([]));
    done(&fake, &format!("{ASSIGN} --widen-places=auto"));
    assert_eq!(temporary_places(&fake)[0]["place"], "zone:north");
}

#[test]
fn memberships_and_roles_name_their_places() {
    let fake = acme();
    done(&fake, "user-group members add Managers bob --widen-to zone:north");
    done(&fake, "user roles add bob csAgent --widen-to org");
    let expected = json!([
        {"place": "org", "through": "role:csAgent"},
        {"place": "zone:north", "through": "user-group:managers"},
    ]);
    assert_eq!(temporary_places(&fake), expected);
}
