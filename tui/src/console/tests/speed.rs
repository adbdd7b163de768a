//! How long a frame takes, and how long from a key to its frame, over as many stores as `STORES` says. No test fails because
//! of a time: the measurements are printed, and `scripts/bench console` shows them.

use std::time::{Duration, Instant};

use bailiwick_policy::command::{Command, PutMode, StoreRow};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::driver::{Driver, STORES, event_of};
use super::world::{ORG, retailer};
use crate::console::effect::Msg;
use crate::console::screen::View;
use crate::console::screens::view;
use crate::console::update::update;

/// Stores in one command.
const BATCH: usize = 2_000;

fn p99(times: &mut [Duration]) -> Duration {
    times.sort_unstable();
    times.get(times.len() * 99 / 100).copied().unwrap_or_default()
}

#[test]
fn frames_over_many_stores() {
    let count =
        std::env::var("STORES").ok().and_then(|count| count.parse().ok()).unwrap_or(3_000usize);
    let world = retailer();
    for from in (0..count).step_by(BATCH) {
        let row = |n: usize| {
            let mut row = StoreRow::new(format!("bulk-{n:07}").parse().expect("a code"));
            row.name = Some(format!("Bulk {n}").parse().expect("a name"));
            row
        };
        let rows = (from..count.min(from + BATCH)).map(row).collect();
        world.given(Command::PutStores {
            org: ORG.parse().expect("a code"),
            mode: PutMode::Create,
            rows,
        });
        // Nobody looks at the audit here.
        world.rows.borrow_mut().clear();
    }
    let mut driver = Driver::new(world, false);
    driver.size(200, 50);
    driver.settle();
    driver.press("3");
    let mut terminal = Terminal::new(TestBackend::new(200, 50)).expect("a screen in memory");
    let (mut draws, mut keys, mut hanging) = (Vec::new(), Vec::new(), Vec::new());
    for key in [
        "down", "pgdn", "end", "up", "pgup", "home", "space", "/", "b", "u", "l", "k", "enter",
        "down", "v", "pgdn", "v", "esc",
    ]
    .repeat(if count > 10_000 { 60 } else { 2 })
    {
        // First as if nobody answered, then with the answer.
        let started = Instant::now();
        let effects = update(&mut driver.model, Msg::Input(event_of(key)));
        let drawing = Instant::now();
        terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
        draws.push(drawing.elapsed());
        hanging.push(started.elapsed());
        assert!(driver.model.rows(STORES).len() <= 1_000, "a window, not the list");
        driver.waiting.extend(effects);
        driver.settle();
        let started = Instant::now();
        terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
        keys.push(started.elapsed());
    }
    let (draw, key, answer) = (p99(&mut draws), p99(&mut hanging), p99(&mut keys));
    println!(
        "{count:>9} stores  200x50: frame p99 {draw:?}, key to frame p99 {key:?}, frame after the answer p99 {answer:?}"
    );
    let mut frames = |driver: &Driver| {
        p99(&mut [(); 20].map(|()| {
            let started = Instant::now();
            terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
            started.elapsed()
        }))
    };
    // The foot counts the marks that the filter hides.
    driver.press("* /").type_text("bulk").press("enter");
    println!(
        "{:>9} marked, with a filter: frame p99 {:?}",
        driver.model.marks(View::Allocate).len(),
        frames(&driver)
    );
    // Every row looks for what is staged for its store.
    driver.press("esc A");
    println!("{:>9} of them staged: frame p99 {:?}", count.min(20_000), frames(&driver));
}
