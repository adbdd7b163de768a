//! What must stay whole at 80 × 24: the help, and the instruction of a message.

use super::changes::assert_shows;
use super::driver::Driver;
use super::records::staffed;
use crate::console::model::Tone;
use crate::console::screen::View;

#[test]
fn the_help_of_every_screen_is_one_page() {
    let mut driver = Driver::over(staffed());
    driver.size(80, 24);

    for view in View::ALL {
        driver.model.overlay = None;
        driver.open(*view);
        driver.model.overlay = None;

        let screen = driver.press("?").screen();
        assert!(screen.contains("Global keys") && !screen.contains("Scroll"), "{screen}");
    }
}

#[test]
fn a_long_message_keeps_its_instruction() {
    let mut driver = Driver::settled();
    driver.size(80, 24);

    for repeats in [1, 10, 100] {
        let text = format!("{}: press z to undo", "allocated stores ".repeat(repeats));
        driver.model.notify(Tone::Good, text);
        assert_shows(&driver, &["allocated stores", "undo"]);
    }
}
