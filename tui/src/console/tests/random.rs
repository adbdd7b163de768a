//! Random keys against answers that are late, out of order, missing or failures. Whatever happens:
//! nothing panics, cursors stay in range, Esc leads home, nothing is sent without a confirmation or
//! other than it was previewed, and nothing at all from a read-only console.

use std::collections::BTreeSet;

use bailiwick_policy::command::Command;
use bailiwick_rpc::call::OutcomeRequest;
use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use proptest::prelude::*;
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::driver::{Driver, event_of, now};
use super::world::{ORG, WALL_MS, retailer};
use crate::api::{Api, CallError, SubmitOutcome};
use crate::cli::exit::Exit;
use crate::console::effect::{Effect, Msg, Read};
use crate::console::keys::Keymap;
use crate::console::model::Model;
use crate::console::screen::{Focus, View};
use crate::console::screens::view;
use crate::console::stage::pipeline;
use crate::console::stage::{Phase, Previewed, StagedId};
use crate::console::update::update;
use crate::console::widgets::dialog::Overlay;

#[derive(Clone, Debug)]
enum Step {
    /// A key that some screen has.
    Key(usize),
    /// A character.
    Character(char),
    /// The n-th of what is waiting is carried out.
    Carry(usize),
    /// The n-th waiting effect fails.
    Fail(usize),
    /// The n-th waiting effect never gets an answer.
    Lose(usize),
    /// The write meets this fate: unknown, not sent.
    Fate(bool),
    /// Time passes.
    Wait(u64),
    /// Somebody else changes something.
    Elsewhere(u8),
    /// The terminal changes.
    Size(u16, u16),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (0..all_keys().len()).prop_map(Step::Key),
        2 => proptest::char::range(' ', '~').prop_map(Step::Character),
        8 => (0usize..6).prop_map(Step::Carry),
        1 => (0usize..6).prop_map(Step::Fail),
        1 => (0usize..6).prop_map(Step::Lose),
        1 => any::<bool>().prop_map(Step::Fate),
        2 => (1u64..3_000).prop_map(Step::Wait),
        1 => any::<u8>().prop_map(Step::Elsewhere),
        1 => (20u16..140, 5u16..50).prop_map(|(columns, rows)| Step::Size(columns, rows)),
    ]
}

/// All keys that some screen has, sorted.
fn all_keys() -> Vec<String> {
    let map = Keymap::default();
    let rows = View::ALL.iter().flat_map(|view| map.of_view(*view));
    let all: BTreeSet<&str> = rows.flat_map(|(.., keys)| keys.split_whitespace()).collect();
    all.into_iter().map(str::to_owned).collect()
}

/// The preview of an edit, if it is still valid.
fn previewed(model: &Model, id: StagedId) -> Option<Previewed> {
    match &model.stage.edits.iter().find(|staged| staged.id == id)?.phase {
        Phase::Previewed(previewed) => Some((**previewed).clone()),
        _ => None,
    }
}

/// The edit whose preview is on the screen, if it has no loss, no hazard and no warning.
fn harmless_on_screen(model: &Model) -> Option<StagedId> {
    let staged = pipeline::current(model).filter(|_| model.view == View::Pending)?;
    let reply = previewed(model, staged.id)?.reply;

    let has_no_hazard = reply.risk?.hazards.is_empty();
    (has_no_hazard && !reply.impact.takes_access() && reply.warnings.is_empty())
        .then_some(staged.id)
}

/// Sends a message to the console and checks the effects.
fn send(driver: &mut Driver, msg: Msg) {
    let confirming = match &driver.model.overlay {
        Some(Overlay::Confirm(confirm)) => confirm.staged(),
        _ => harmless_on_screen(&driver.model),
    };
    let shown = confirming.and_then(|id| previewed(&driver.model, id));
    let (by_key, waiting) =
        (matches!(msg, Msg::Input(Event::Key(_))), driver.model.typeahead.clone());
    let under_way: Vec<_> =
        driver.model.stage.edits.iter().filter_map(|staged| staged.phase.request()).collect();
    let run = driver.model.stage.run.clone();
    let effects = update(&mut driver.model, msg);
    for effect in &effects {
        if let Effect::Write(request) = effect {
            assert!(!driver.model.read_only, "a read-only console sends nothing");
            if under_way.contains(&request.request_id) {
                // The key that sends it again, or chooses that in the palette, may have waited for
                // an answer.
                let is_it = ["r", "enter"].iter().any(|key| waiting.contains(&event_of(key)));
                let was_released = is_it && driver.model.typeahead.len() < waiting.len();
                assert!(by_key || was_released, "only a key sends again");
            } else if let Some(run) = &run {
                assert!(run.commands.values().any(|confirmed| *confirmed == request.command));
                assert!(request.expect.is_some() && under_way.is_empty(), "one at a time");
            } else {
                assert!(by_key, "only a key sends");
                let shown = shown.as_ref().expect("only a confirmation sends a loss or a warning");
                assert_eq!(
                    (request.request_id, &request.command, &request.reads),
                    (shown.id, &shown.command, &shown.reply.reads),
                    "what is confirmed was previewed"
                );
                assert_eq!(
                    request.expect.as_ref(),
                    Some(&shown.reply.digest),
                    "with the impact that was shown"
                );
            }
        }
    }
    driver.waiting.extend(effects);
    let model = &driver.model;
    for (key, list) in &model.lists {
        assert!(list.cursor < list.rows.len().max(1), "{key:?}: the cursor is on a row");
    }
    if let Focus::Rows(len) | Focus::RowsOverText(len) = (model.view.screen().focus)(model) {
        assert!(
            model.cursor(model.view).at < len.max(1),
            "{:?}: the cursor is on a row",
            model.view
        );
    }
}

/// Whether a command with this word writes a file.
fn names_a_file(word: &str) -> bool {
    let option = word.split('=').next().unwrap_or_default();
    word == "export" || option == "--errors" || option.ends_with("out")
}

fn carry(driver: &mut Driver, effect: Effect) {
    match effect {
        // These write a file, and random keys would name it.
        Effect::Read { read: Read::Answer(asking), .. }
            if asking.command.words.iter().any(|word| names_a_file(word)) => {}
        Effect::Read { ticket, read, .. } => {
            if let Some(result) = driver.answer(&read) {
                send(driver, Msg::Reply { ticket, result });
            }
        }
        Effect::Write(request) => {
            let id = request.request_id;
            let fate = driver.write_fate.take();
            let written = fate
                .unwrap_or_else(|| now(driver.world.submit(request)).expect("it answers at once"));
            send(driver, Msg::Written { id, written });
        }
        Effect::AskOutcome { id, .. } => {
            let result =
                now(driver.world.call(OutcomeRequest::new(id))).expect("it answers at once");
            send(driver, Msg::Outcome { id, result });
        }
        Effect::Run(_) => send(driver, Msg::Ended(Ok(Exit::Done))),
        Effect::Cancel(_)
        | Effect::Copy(_)
        | Effect::Dump
        | Effect::Mail(..)
        | Effect::Redraw
        | Effect::CaptureMouse(_)
        | Effect::Suspend => {}
    }
}

fn take(driver: &mut Driver, at: usize) -> Option<Effect> {
    let at = at.min(driver.waiting.len().saturating_sub(1));
    driver.waiting.remove(at)
}

fn fails(driver: &mut Driver, effect: Effect) {
    match effect {
        Effect::Read { ticket, .. } => {
            let result = Err(CallError::NoNode("no node answered in time".to_owned()));
            send(driver, Msg::Reply { ticket, result });
        }
        Effect::AskOutcome { id, .. } => {
            let result = Err(CallError::NoNode("no answer in time".to_owned()));
            send(driver, Msg::Outcome { id, result });
        }
        other => carry(driver, other),
    }
}

fn run(steps: Vec<Step>, read_only: bool) {
    let mut driver = Driver::new(retailer(), read_only);
    driver.settle();
    run_from(driver, steps);
}

fn run_from(mut driver: Driver, steps: Vec<Step>) {
    let keys = all_keys();
    let mut terminal = Terminal::new(TestBackend::new(100, 30)).expect("a screen in memory");
    for step in steps {
        match step {
            Step::Key(at) => {
                send(&mut driver, Msg::Input(event_of(keys.get(at).map_or("esc", String::as_str))))
            }
            Step::Character(c) => {
                send(
                    &mut driver,
                    Msg::Input(Event::Key(KeyEvent::new(KeyCode::Char(c), KeyModifiers::NONE))),
                );
            }
            Step::Carry(at) => {
                if let Some(effect) = take(&mut driver, at) {
                    carry(&mut driver, effect);
                }
            }
            Step::Fail(at) => {
                if let Some(effect) = take(&mut driver, at) {
                    fails(&mut driver, effect);
                }
            }
            Step::Lose(at) => {
                if let Some(other @ (Effect::Write(_) | Effect::AskOutcome { .. })) =
                    take(&mut driver, at)
                {
                    // Writes are never lost by the runtime: their task outlives everything but the
                    // process.
                    driver.waiting.push_back(other);
                }
            }
            Step::Fate(unknown) => {
                driver.write_fate = Some(if unknown {
                    SubmitOutcome::Unknown("the connection broke".into())
                } else {
                    SubmitOutcome::Failed(CallError::NoNode("no leader".into()))
                });
            }
            Step::Wait(ms) => {
                driver.now_ms += ms;
                let mono_ms = driver.now_ms;
                send(&mut driver, Msg::Clock { mono_ms, wall_ms: WALL_MS });
            }
            Step::Elsewhere(n) => {
                let stores =
                    vec![format!("north-{}", 4 * (1 + u32::from(n) % 50)).parse().expect("a code")];
                let group = (n % 2 == 0).then(|| "Pop-up".into());
                let org = ORG.parse().expect("a code");
                let _done = driver.world.run(Command::Allocate {
                    org,
                    stores,
                    tills: Vec::new(),
                    group,
                    observe: false,
                });
            }
            Step::Size(columns, rows) => {
                send(&mut driver, Msg::Input(Event::Resize(columns, rows)));
                terminal.backend_mut().resize(columns, rows);
            }
        }
        terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
    }
    // From any screen, a dozen presses of Esc lead to the home screen.
    driver.size(100, 30);
    for _ in 0..12 {
        send(&mut driver, Msg::Input(event_of("esc")));
    }
    assert_eq!(driver.model.view, View::Home);
    assert!(driver.model.overlay.is_none());
    if driver.model.read_only {
        assert!(driver.world.arrived.borrow().is_empty());
    }
}

/// How many sequences of keys: `PROPTEST_CASES` says how many more than in the ordinary tests.
fn config() -> ProptestConfig {
    let cases =
        std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(48);
    ProptestConfig { cases, failure_persistence: None, ..ProptestConfig::default() }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn invariants_hold_under_random_keys_and_unreliable_replies(steps in proptest::collection::vec(step(), 1..160)) {
        run(steps, false);
    }

    #[test]
    fn invariants_hold_under_random_keys_in_a_read_only_console(steps in proptest::collection::vec(step(), 1..120)) {
        run(steps, true);
    }

    #[test]
    fn invariants_hold_under_random_keys_while_several_changes_are_applied(steps in proptest::collection::vec(step(), 1..50)) {
        let mut driver = Driver::settled();
        driver.press("2 A down A p *").send(Msg::Input(event_of("y")));
        prop_assert!(driver.model.stage.run.is_some(), "{}", driver.screen());
        run_from(driver, steps);
    }

    #[test]
    fn invariants_hold_under_random_keys_among_the_denials_of_a_trial(steps in proptest::collection::vec(step(), 1..60)) {
        let mut driver = super::denials::with_omission();
        driver.press("enter");
        run_from(driver, steps);
    }

    /// Starts with a staged change, so that the random keys reach confirmation dialogs.
    #[test]
    fn invariants_hold_under_random_keys_while_a_change_is_staged(steps in proptest::collection::vec(step(), 1..100), loss in any::<bool>()) {
        let keys = all_keys();
        let place = |wanted: &str| keys.iter().position(|key| *key == wanted).expect("a key");
        let mut all = Vec::new();
        for key in ["4", "end", "enter", "down", if loss { "n" } else { "b" }, "p", "enter"] {
            all.push(Step::Key(place(key)));
            all.extend((0..12).map(|_| Step::Carry(0)));
        }
        all.extend(steps);
        run(all, false);
    }
}
