//! The tour: a line at the foot of the screen that says what to try next, and goes on when it was done.

use ratatui::layout::Rect;

use super::model::Model;
use super::screen::View;
use super::screens::explain;
use super::widgets::canvas::{Canvas, wrap};
use super::widgets::dialog::Overlay;

/// Lines that the tour takes.
pub const LINES: u16 = 2;

/// A suggestion, and a check whether it was followed.
type Step = (&'static str, fn(&Model) -> bool);

const STEPS: &[Step] = &[
    (
        "The home screen shows issues and recent changes. Press 2 to list the access groups.",
        |model| model.view == View::Groups,
    ),
    (
        "An access group defines what a store can call. Select a custom group (Kiosk) and press \
         enter.",
        |model| model.view == View::Matrix,
    ),
    (
        "Select a cell and press space to change its level. Edits stay pending until you apply \
         them.",
        |model| !model.stage.edits.is_empty(),
    ),
    ("Press p to preview who would gain or lose access.", |model| model.view == View::Pending),
    (
        "To apply a change, press enter and confirm. For this tour, press d to discard it.",
        |model| model.stage.edits.is_empty(),
    ),
    (
        "Press 3 to list stores. There, / filters (zone:north), space marks and a allocates a \
         group.",
        |model| model.view == View::Allocate,
    ),
    (
        "To explain a decision, press x and enter till:north-7/t1, POST and /v2/customers.",
        |model| explain::reply(model).is_some(),
    ),
    (
        "Press 4 for users, and again for groups and applications. 5 lists permission sets.",
        |model| model.view == View::Users,
    ),
    (
        "Press enter for a user's details and tab for access, usage and history. Then press 9.",
        |model| model.view == View::Audit,
    ),
    (
        "The audit log lists every change, and z undoes most of them. Press ? to list a screen's \
         keys.",
        |model| matches!(model.overlay, Some(Overlay::Help { .. })),
    ),
    ("Use : to search and ! to run any command. To finish the tour, press esc, then 1.", |model| {
        model.view == View::Pulse && model.overlay.is_none()
    }),
];

/// Goes on to the next step if the present one is done.
pub fn settle(model: &mut Model) {
    if let Some(at) =
        model.tour.filter(|at| STEPS.get(*at).is_some_and(|(_, is_done)| is_done(model)))
    {
        model.tour = Some(at + 1).filter(|next| *next < STEPS.len());
    }
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some((at, (text, _))) = model.tour.and_then(|at| Some((at, STEPS.get(at)?))) else {
        return;
    };
    let text = format!("{} of {}  {text}", at + 1, STEPS.len());
    let lines: Vec<_> = wrap(&text, usize::from(area.width.saturating_sub(2)))
        .into_iter()
        .map(|line| (line, model.theme.changed))
        .collect();
    canvas.lines(Rect { x: area.x + 1, width: area.width.saturating_sub(1), ..area }, &lines);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::console::tests::driver::Driver;

    #[test]
    fn the_tour_can_be_followed_to_its_end() {
        let mut driver = Driver::settled();
        driver.model.tour = Some(0);
        let ways = ["2", "end enter", "space", "p", "d", "3", "x", "1 4", "enter 9", "?", "esc 1"];
        for (at, keys) in ways.into_iter().enumerate() {
            assert_eq!(driver.model.tour, Some(at), "{}", driver.screen());
            assert!(
                driver.screen().contains(&format!("{} of {}", at + 1, STEPS.len())),
                "{}",
                driver.screen()
            );
            driver.press(keys);
            if keys == "x" {
                driver
                    .type_text("till:north-4/t1")
                    .press("enter")
                    .type_text("post")
                    .press("enter")
                    .type_text("/v2/customers")
                    .press("enter");
            }
        }
        assert_eq!(driver.model.tour, None, "{}", driver.screen());
    }
}
