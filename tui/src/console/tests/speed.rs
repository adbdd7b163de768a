//! How long a frame takes, and how long from a key to its frame, over as many stores and users as
//! `STORES` and `USERS` say, and over matrices of `MATRIX_PERCENT` percent of the target size. No
//! test fails because of a time: the measurements are printed, and `scripts/bench console` shows
//! them.

use std::time::{Duration, Instant};

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::command::{
    Assign, Command, EndpointRow, Field, PutMode, StoreRow, UserRow, Verb,
};
use bailiwick_policy::permission::ModuleGrant;
use bailiwick_policy::place::Place;
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use super::driver::{Driver, STORES, event_of};
use super::records::id;
use super::world::{ORG, retailer};
use crate::console::effect::Msg;
use crate::console::screen::View;
use crate::console::screens::view;
use crate::console::update::update;
use crate::testing::Fake;

/// Stores in one command.
const BATCH: usize = 2_000;

/// A number from the environment.
fn setting(name: &str, default: usize) -> usize {
    std::env::var(name).ok().and_then(|number| number.parse().ok()).unwrap_or(default)
}

fn p99(times: &mut [Duration]) -> Duration {
    times.sort_unstable();
    times.get(times.len() * 99 / 100).copied().unwrap_or_default()
}

#[test]
fn measures_frame_times_with_many_stores() {
    let count = setting("STORES", 3_000);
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
    driver.press("2");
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

/// A number scaled by `MATRIX_PERCENT`.
fn scaled(number: usize) -> usize {
    (number * setting("MATRIX_PERCENT", 2) / 100).max(1)
}

#[test]
fn measures_frame_times_with_many_users_and_sets() {
    let users = setting("USERS", 200);
    let sets = scaled(500);
    let world = retailer();
    for set in 0..sets {
        let grant = ModuleGrant { module: id("Member Care/Customer Profile"), actions: id("VE") };
        world.given(Command::CreateSet {
            org: id(ORG),
            name: id(&format!("Set {set}")),
            description: "".into(),
            grants: vec![grant],
            clone_of: None,
        });
    }
    for from in (0..users).step_by(500) {
        let row = |user: usize| UserRow {
            name: Some(id(&format!("Demo user {user}"))),
            email: Field::To(format!("demo.user{user}@shop.example").into()),
            places: Field::To(vec![Place::Org]),
            ..UserRow::new(id(&format!("user-{user}")))
        };
        let rows = (from..users.min(from + 500)).map(row).collect();
        world.given(Command::PutUsers { org: id(ORG), mode: PutMode::Create, rows });
    }
    for user in 0..users {
        let assign = |(at, place): (usize, &str)| {
            Assign::new(format!("set-{}", (user + 7 * at) % sets)).at(vec![id(place)])
        };
        world.given(Command::AssignSets {
            org: id(ORG),
            user: id(&format!("user-{user}")),
            verb: Verb::Add,
            sets: ["org", "zone:north", "store:north-4"]
                .into_iter()
                .enumerate()
                .map(assign)
                .collect(),
            permissions: Vec::new(),
        });
        world.rows.borrow_mut().clear();
    }
    measure_search(world.copy(), users);
    measure_matrix(world, View::UserMatrix, &format!("{users} users x {sets} sets"));
}

#[test]
fn measures_frame_times_with_many_groups_and_resources() {
    let (groups, resources, world) = (scaled(200), scaled(2_000), retailer());
    for method in ["GET", "POST"] {
        let row = |resource: usize| EndpointRow {
            resource: Field::To(id(&format!("Resource {resource}"))),
            ..EndpointRow::new(method, format!("/bulk/r{resource}"))
        };
        let rows = (0..resources).map(row).collect();
        world.given(Command::PutEndpoints { org: id(ORG), mode: PutMode::Import, rows });
    }
    for group in 0..groups {
        let grant = |resource: usize| {
            let levels = [Levels::R, Levels::W, Levels::all()][resource % 3];
            Grant::whole(id(&format!("Resource {resource}")), Class::Data, levels)
        };
        world.given(Command::CreateGroup {
            org: id(ORG),
            name: id(&format!("Group {group}")),
            description: "".into(),
            grants: (group % 4..resources).step_by(4).map(grant).collect(),
        });
    }
    measure_matrix(world, View::GroupMatrix, &format!("{groups} groups x {resources} resources"));
}

/// Types filters into the list of users. The time to the result includes the search, but no network.
fn measure_search(world: Fake, users: usize) {
    let mut driver = Driver::over(world);
    driver.size(200, 50);
    driver.open(View::Users);
    let mut terminal = Terminal::new(TestBackend::new(200, 50)).expect("a screen in memory");

    let last_name = format!("Demo user {}", users - 1);
    let mut draws = Vec::new();
    let mut keys = Vec::new();
    let mut results = Vec::new();
    for filter in ["nobody here", "name:nobody", &last_name] {
        driver.press("/ ctrl-u");
        for character in filter.chars() {
            let started = Instant::now();
            driver.send(Msg::Input(event_of(&character.to_string())));
            terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
            keys.push(started.elapsed());

            driver.settle();
            let drawing = Instant::now();
            terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
            draws.push(drawing.elapsed());
            results.push(started.elapsed());
        }
        driver.press("enter");
    }
    assert_eq!(driver.model.item().expect("a user").key(), format!("user-{}", users - 1));

    println!(
        "{users} users  200x50: frame p99 {:?}, key to frame p99 {:?}, key to search result p99 {:?}",
        p99(&mut draws),
        p99(&mut keys),
        p99(&mut results)
    );
}

/// Opens a matrix and moves through it. The time to a window includes computing it, but no network.
fn measure_matrix(world: Fake, view_of_matrix: View, label: &str) {
    let mut driver = Driver::new(world, false);
    driver.size(200, 50);
    driver.settle();
    let mut terminal = Terminal::new(TestBackend::new(200, 50)).expect("a screen in memory");
    let mut draw = |driver: &Driver| {
        let started = Instant::now();
        terminal.draw(|frame| view(&driver.model, frame)).expect("it draws");
        started.elapsed()
    };
    (view_of_matrix.screen().open)(&mut driver.model, view_of_matrix);
    let started = Instant::now();
    driver.wait(0).settle();
    draw(&driver);
    let first = started.elapsed();
    assert!(driver.screen().contains("row 1 of "), "{}", driver.screen());

    let (mut draws, mut keys, mut windows) = (Vec::new(), Vec::new(), Vec::new());
    let script = "down right pgdn > pgdn > end $ up left pgup < home ^ T pgdn > T c pgdn c home ^";
    for key in script.split(' ').cycle().take(scaled(460).max(23)) {
        let started = Instant::now();
        driver.send(Msg::Input(event_of(key)));
        draw(&driver);
        keys.push(started.elapsed());
        driver.settle();
        draws.push(draw(&driver));
        windows.push(started.elapsed());
    }
    assert!(driver.screen().contains(" · column "), "{}", driver.screen());
    let (draw, key, window) = (p99(&mut draws), p99(&mut keys), p99(&mut windows));
    println!(
        "{label}  200x50: frame p99 {draw:?}, key to frame p99 {key:?}, first window {first:?}, \
         key to loaded window p99 {window:?}"
    );
}
