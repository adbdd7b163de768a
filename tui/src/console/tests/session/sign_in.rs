//! The sign-in form.

use bailiwick_rpc::token::Token;

use crate::cli::SignIn;
use crate::cli::args::Common;
use crate::console::tests::home::{assert_shows, console};
use crate::console::tests::world::retailer;

#[test]
fn the_sign_in_form_exits_the_console_only_with_a_valid_code_and_a_profile() {
    let (mut driver, code) = (console(retailer(), (100, 30)), Token::generate());
    driver.press("ctrl-o down enter").type_text("not a code").press("enter enter");
    assert_shows(&driver, &["Invitation code: "]);
    driver.press("esc :sign-in-with").type_text(code.reveal()).press("enter enter");
    assert_shows(&driver, &["New profile is required"]);
    assert!(!driver.model.quit);
    driver.type_text("kit").press("enter");
    let expected = SignIn { common: Common::default(), code, profile: "kit".to_owned() };
    assert_eq!(driver.model.sign_in.submitted, Some(expected));
    assert!(driver.model.quit);
}

#[test]
fn signing_in_is_refused_while_changes_are_pending() {
    let mut driver = console(retailer(), (100, 30));
    driver.press("2 A :sign-in-with");
    assert_shows(&driver, &["apply or discard the pending changes first"]);
    assert!(driver.model.overlay.is_none());
}
