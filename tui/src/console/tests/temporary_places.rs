//! Temporary places in forms and details.

use super::changes::assert_shows;
use super::driver::Driver;
use super::records::{id, staffed};
use super::world::ORG;
use crate::console::screen::{View, open_tab};
use crate::testing::Fake;

fn at_tess(world: Fake) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(120, 40);
    open_tab(&mut driver.model, View::Users);
    driver.press("/").type_text("tess").press("enter").seconds(1);
    driver
}

#[test]
fn assigning_a_set_elsewhere_adds_a_temporary_place_that_the_edit_form_omits() {
    let world = staffed();
    let mut driver = at_tess(world);
    driver.press("a").type_text("store desk").seconds(1).press("enter");
    driver.type_text("store:north-8").press("enter").type_text("90d").press("enter").seconds(1);
    driver.press("p").seconds(1);
    assert_shows(&driver, &["let them act there"]);
    driver.press("enter").seconds(1);
    let count = driver.world.org(ORG).temporary_places(&id("tess")).len();
    assert_eq!(count, 1, "{}", driver.screen());

    for keys in ["enter", "Q"] {
        let mut driver = at_tess(driver.world.copy());
        driver.press(keys).seconds(1);
        assert_shows(&driver, &["Temporary", "Cardiff Church Street (north-8) until"]);
    }
    let mut driver = at_tess(driver.world.copy());
    driver.press("e");
    let Some(crate::console::widgets::dialog::Overlay::Form(form)) = &driver.model.overlay else {
        panic!("no form is open: {}", driver.screen());
    };
    let (_, places) = form.lines.iter().find(|(field, _)| field.label == "Places").unwrap();
    assert!(!places.is_empty() && !places.contains("north-8"), "{places}");
}
