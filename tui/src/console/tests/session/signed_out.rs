//! The console while its credential is refused.

use bailiwick_rpc::api::ApiError;

use crate::api::{CallError, Health};
use crate::console::effect::Msg;
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::console::tests::home::{assert_shows, console};
use crate::console::tests::world::retailer;

#[test]
fn the_console_is_signed_out_until_its_credential_is_valid_again() {
    let mut driver = console(retailer(), (80, 24));
    driver.seconds(1);
    driver.world.down.set(Some(CallError::new(ApiError::FORBIDDEN, "user `ann` is suspended")));
    driver.wake();
    driver.settle();
    assert_shows(&driver, &["✗ signed out", "user `ann` is suspended", "login --sso"]);

    driver.world.down.set(None);
    let screen = driver.seconds(6).screen();
    assert!(!screen.contains("igned out"), "{screen}");
}

#[test]
fn a_suspended_user_returns_to_the_screen_that_they_left() {
    let mut driver = console(retailer(), (80, 24));
    driver.model.who.as_mut().expect("the caller is known").kind = "user".to_owned();

    // The suspension is a change, so the organisation is read again, and that read is refused.
    driver.world.down.set(Some(CallError::new(ApiError::FORBIDDEN, "user `ann` is suspended")));
    driver.model.requests.forget(QueryKey::Org);
    driver.seconds(20);
    assert_shows(&driver, &["Signed out"]);

    driver.world.down.set(None);
    assert_shows(driver.seconds(20), &["Recent changes"]);
    assert_eq!(driver.model.view, View::Home);
}

#[test]
fn a_failed_refresh_is_a_warning_until_the_credential_expires() {
    let mut driver = console(retailer(), (80, 24));
    let sign_in_problem = Some("your sign-in cannot be refreshed (no route)".to_owned());
    driver.send(Msg::Health(Health { sign_in_problem, ..driver.model.health.clone() }));
    assert_shows(&driver, &["cannot be refreshed"]);
    assert!(!driver.screen().contains("Signed out"), "{}", driver.screen());

    driver.world.down.set(Some(CallError::Refused("expired".to_owned())));
    assert_shows(driver.seconds(20), &["Signed out", "cannot be refreshed (no route)"]);
}

#[test]
fn an_outage_is_not_a_sign_out() {
    let mut driver = console(retailer(), (80, 24));
    driver.cut();
    assert!(!driver.seconds(20).screen().contains("igned out"), "{}", driver.screen());
}
