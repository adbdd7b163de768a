//! The tour: two lines at the bottom of the screen that suggest what to try next. A step stays
//! until all that it suggests has been done.

use ratatui::layout::Rect;

use super::model::Model;
use super::screen::View;
use super::screens::{explain, records};
use super::widgets::canvas::{Canvas, wrap};
use super::widgets::dialog::Overlay;

/// The lines that the tour takes.
pub const LINES: u16 = 2;

struct Step {
    text: &'static str,
    is_done: fn(&Model) -> bool,
}

const STEPS: &[Step] = &[
    Step {
        text: "Home summarises the organisation. Press 5 for the permission matrices.",
        is_done: |model| model.view == View::GroupMatrix,
    },
    Step {
        text: "Each column is an access group. Move to a cell of a custom group, such as Kiosk, \
               and press space to change it.",
        is_done: |model| !model.stage.edits.is_empty(),
    },
    Step {
        text: "The edit is only staged. Press p to preview who would gain or lose access.",
        is_done: |model| model.view == View::Pending,
    },
    Step {
        text: "Press enter to apply the change. If someone would lose access, confirm it with y.",
        is_done: |model| model.stage.edits.is_empty(),
    },
    Step {
        text: "Press 7 for the audit log. It lists every change, and z undoes most of them.",
        is_done: |model| model.view == View::Audit,
    },
    Step {
        text: "Press 2 for the stores. Mark some with space (/ filters them), then press a and \
               choose an access group.",
        is_done: |model| !model.stage.edits.is_empty(),
    },
    Step {
        text: "Press p to preview the allocation, then d to discard it.",
        is_done: |model| model.stage.edits.is_empty(),
    },
    Step {
        text: "Press x and enter till:north-7/t1, POST and /v2/leads to see why that call is \
               denied and how to allow it.",
        is_done: |model| explain::reply(model).is_some(),
    },
    Step {
        text: "Press 3 for the users. Open one with enter, and press tab for their rights.",
        is_done: |model| model.view == View::Users && records::pane(model) > 1,
    },
    Step {
        text: "Press 5, then shift-tab for the limits: how much each user group may refund, and where.",
        is_done: |model| model.view == View::LimitMatrix,
    },
    Step {
        text: "Finally, : finds any screen, action or object. Press ? to list a screen's keys and \
               end the tour.",
        is_done: |model| matches!(model.overlay, Some(Overlay::Help { .. })),
    },
];

/// Advances to the next step if the current one is done.
pub fn settle(model: &mut Model) {
    let Some(index) = model.tour else { return };
    if STEPS.get(index).is_some_and(|step| (step.is_done)(model)) {
        model.tour = (index + 1 < STEPS.len()).then_some(index + 1);
    }
}

pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(index) = model.tour else { return };
    let Some(step) = STEPS.get(index) else { return };

    let text = format!("{} of {}  {}", index + 1, STEPS.len(), step.text);
    let lines: Vec<_> = wrap(&text, usize::from(area.width.saturating_sub(2)))
        .into_iter()
        .map(|line| (line, model.theme.accent))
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
        let steps = [
            "5",
            "$ down space",
            "p",
            "enter y",
            "7",
            "2 space a p o p enter",
            "p d",
            "x",
            "3 enter tab",
            "5 backtab",
            "?",
        ];
        for (at, keys) in steps.into_iter().enumerate() {
            let counter = format!("{} of {}  ", at + 1, STEPS.len());
            assert!(driver.screen().contains(&counter), "{counter}: {}", driver.screen());
            driver.press(keys);
            if keys == "x" {
                for text in ["till:north-4/t1", "post", "/v2/leads"] {
                    driver.type_text(text).press("enter");
                }
            }
        }
        assert_eq!(driver.model.tour, None, "{}", driver.screen());
    }

    #[test]
    fn every_step_fits_80_columns() {
        for step in STEPS {
            let lines = wrap(&format!("10 of 10  {}", step.text), 78);
            assert!(lines.len() <= usize::from(LINES), "{}", step.text);
        }
    }
}
