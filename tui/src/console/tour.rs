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
        "This is home: what needs a look, and what has changed. Press 2 for the access groups, which say what stores and their tills may call.",
        |model| model.view == View::Groups,
    ),
    (
        "Each group grants levels on resources. Go to one of your own with the arrows (Kiosk, say) and press enter to see what it grants.",
        |model| model.view == View::Matrix,
    ),
    (
        "A cell is set like one of a spreadsheet: go to one and press space. Nothing is sent yet.",
        |model| !model.stage.edits.is_empty(),
    ),
    (
        "Press p: the cluster says whose access this would change, before anybody is touched.",
        |model| model.view == View::Pending,
    ),
    (
        "enter would confirm it, and ask more the more it costs. For now press d to discard it.",
        |model| model.stage.edits.is_empty(),
    ),
    (
        "Press 3 for the stores. / filters them (zone:north), space marks, a allocates a group to all that are marked.",
        |model| model.view == View::Allocate,
    ),
    (
        "Why may a till call something, or not? Press x, and ask: till:north-7/t1, POST, /v2/customers.",
        |model| explain::reply(model).is_some(),
    ),
    (
        "Press 4 for the users, and 4 again for user groups, applications and credentials. 5 has permission sets, access controls and roles.",
        |model| model.view == View::Users,
    ),
    (
        "enter shows what is known of one; tab goes on to what they may do, what they use, and their history. Then press 9.",
        |model| model.view == View::Audit,
    ),
    (
        "Everything that was changed, by whom and why; z undoes any of it, with the same preview. Press ? for the keys of a screen.",
        |model| matches!(model.overlay, Some(Overlay::Help { .. })),
    ),
    (
        ": finds any screen, group, store, user or action by its name; ! takes any command of the command line. That was the tour: esc, then 1 leads home.",
        |model| model.view == View::Pulse && model.overlay.is_none(),
    ),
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
