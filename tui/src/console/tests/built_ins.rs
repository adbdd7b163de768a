//! Unused built-in objects stay out of lists and matrices until they are asked for.

use super::driver::Driver;
use super::who_can::assert_shows;
use crate::console::screen::{View, open_tab};

#[test]
fn a_key_or_a_filter_shows_unused_built_in_objects() {
    for (view, unused) in [(View::Sets, "MemberCare Create"), (View::SetMatrix, "Member Care")] {
        let mut driver = Driver::settled();
        driver.size(120, 50);
        open_tab(&mut driver.model, view);

        assert_shows(driver.seconds(1), &["Press B"], &[unused]);
        assert_shows(driver.press("B"), &[unused], &[]);
        assert_shows(driver.press("B"), &[], &[unused]);

        driver.press(if view == View::Sets { "/" } else { "|" }).type_text("membercare");
        assert_shows(driver.press("enter").seconds(1), &[unused], &[]);
    }
}
