//! The event loop as it runs in production, with a screen and a cluster in memory and a paused
//! clock.

use std::sync::Arc;
use std::time::Duration;

use crossterm::event::Event as Input;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use tokio::signal::unix::SignalKind;

use crate::api::Health;
use crate::console::keys::Keymap;
use crate::console::model::Model;
use crate::console::query::QueryKey;
use crate::console::runtime::{Host, run, text_of};
use crate::console::screen::View;
use crate::console::terminal::SUSPEND;
use crate::console::tests::driver::{event_of, target};
use crate::console::tests::world::{ORG, retailer};
use crate::console::theme::{Background, Theme, ThemeName};
use crate::testing::Fake;

#[derive(Default)]
struct Noted {
    copied: Vec<String>,
    dumped: Vec<String>,
    frames: usize,
    suspended: usize,
}

impl Host for Noted {
    fn copy(&mut self, text: &str) {
        self.copied.push(text.to_owned());
    }
    fn dump(&mut self, screen: &str) -> Result<String, String> {
        self.dumped.push(screen.to_owned());
        Ok("screen.txt".to_owned())
    }
    fn frame<T>(&mut self, draw: impl FnOnce() -> T) -> T {
        self.frames += 1;
        draw()
    }
    fn suspend(&mut self) -> Result<(), &'static str> {
        self.suspended += 1;
        Ok(())
    }
}

struct Ran {
    host: Noted,
    model: Model,
    screen: String,
}

/// Runs a console while a script sends keys; it ends when the script does.
async fn console<F>(
    api: Arc<Fake>,
    script: impl FnOnce(UnboundedSender<Input>, UnboundedSender<SignalKind>) -> F,
) -> Ran
where
    F: Future<Output = ()>,
{
    let theme = Theme::new(ThemeName::Default, Background::Dark);
    let mut model = Model::new(target(), theme, Keymap::default());
    let mut terminal = Terminal::new(TestBackend::new(100, 30)).expect("a screen in memory");
    let mut host = Noted::default();
    let (keys, events) = unbounded();
    let (signal, signals) = unbounded();
    let script = script(keys, signal);
    let ran = run(&mut terminal, events, signals, api, &mut host, &mut model);
    let (ran, ()) = tokio::join!(ran, script);
    ran.expect("a screen in memory can be drawn on");
    Ran { host, model, screen: text_of(terminal.backend().buffer()) }
}

/// Sends keys one by one, each when the console has nothing left to do: the time is paused, and
/// moves on only then.
async fn press(keys: &UnboundedSender<Input>, list: &str) {
    for key in list.split_whitespace() {
        let _ended = keys.unbounded_send(event_of(key));
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn after_a_switch_writes_and_health_belong_to_the_other_cluster() {
    let first = Arc::new(retailer());
    let second = Arc::new(retailer());
    second.health.send_modify(|health| health.node = Some(3));
    first.save_profile("live", ORG, second.clone());

    let ran = console(first.clone(), |keys, _signals| async move {
        press(&keys, "ctrl-o l i v e enter 2 A p enter y").await;
    })
    .await;

    assert_eq!((first.ids().len(), second.ids().len()), (0, 1), "{}", ran.screen);
    assert!(ran.screen.contains(" LIVE ") && ran.screen.contains("node 3"), "{}", ran.screen);
}

#[tokio::test(start_paused = true)]
async fn the_first_frame_is_drawn_before_any_node_responds() {
    let world = retailer();
    world.mute.set(true);
    world.health.send_replace(Health::default());
    let ran = console(Arc::new(world), |keys, _signals| async move {
        tokio::time::sleep(Duration::from_millis(50)).await;
        drop(keys);
    })
    .await;
    assert!(
        ran.screen.contains("connecting") && ran.screen.contains("No changes received yet"),
        "{}",
        ran.screen
    );
}

#[tokio::test(start_paused = true)]
async fn the_event_loop_applies_a_change_dumps_the_screen_and_copies_text() {
    let world = Arc::new(retailer());
    let ran = console(world.clone(), |keys, _signals| async move {
        press(&keys, "4 end enter down b p enter").await;
        press(&keys, "D 4 y q").await;
    })
    .await;
    assert_eq!(world.arrived.borrow().len(), 1);
    assert!(ran.model.quit && ran.model.stage.edits.is_empty());
    assert_eq!(ran.host.copied, ["self-checkout"]);
    assert!(
        ran.host.dumped.first().is_some_and(|screen| screen.contains("press z to undo")),
        "{:?}",
        ran.host.dumped
    );
}

#[tokio::test(start_paused = true)]
async fn a_key_that_arrives_before_a_resize_event_uses_the_actual_terminal_size() {
    let ran = console(Arc::new(retailer()), |keys, _signals| async move {
        // The terminal has grown again, and only the earlier size has been reported.
        keys.unbounded_send(Input::Resize(40, 10)).expect("a running console");
        press(&keys, "2").await;
    })
    .await;
    assert_eq!(ran.model.view, View::Allocate, "{}", ran.screen);
}

#[tokio::test(start_paused = true)]
async fn the_event_loop_runs_an_import_to_completion() {
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("stores.csv");
    std::fs::write(&file, "code,name,zone\npier-1,Pier One,north\n").expect("written");
    let path: String =
        file.to_str().expect("a path").chars().flat_map(|letter| [letter, ' ']).collect();
    let world = Arc::new(retailer());
    let ran = console(world.clone(), |keys, _signals| async move {
        press(&keys, &format!(": j o b s enter i enter {path} enter enter right right enter y"))
            .await;
        drop(keys);
    })
    .await;
    assert!(world.org(ORG).stores.contains_key("pier-1"), "{}", ran.screen);
    assert!(ran.screen.contains("the import finished"), "{}", ran.screen);
}

#[tokio::test(start_paused = true)]
async fn the_console_redraws_once_a_second_when_idle_and_batches_bursts_of_keys() {
    let ran = console(Arc::new(retailer()), |keys, _signals| async move {
        press(&keys, "p").await;
        tokio::time::sleep(Duration::from_secs(20)).await;
        drop(keys);
    })
    .await;
    // One a second, and one for each status that comes every five.
    assert!((15..=40).contains(&ran.host.frames), "{} frames in 20 s", ran.host.frames);
    let ran = console(Arc::new(retailer()), |keys, _signals| async move {
        press(&keys, "2").await;
        for _ in 0..1_000 {
            let _sent = keys.unbounded_send(event_of("down"));
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
        drop(keys);
    })
    .await;
    assert!(ran.host.frames <= 40, "{} frames for a thousand keys", ran.host.frames);
    let list = ran.model.lists.get(&QueryKey::Rows(View::Allocate, 0)).expect("the stores");
    assert_eq!((list.cursor, list.rows.len()), (211, 212));
}

#[tokio::test(start_paused = true)]
async fn the_console_redraws_once_a_second_while_no_node_responds() {
    let world = retailer();
    world.mute.set(true);
    let ran = console(Arc::new(world), |keys, _signals| async move {
        tokio::time::sleep(Duration::from_secs(20)).await;
        drop(keys);
    })
    .await;
    // More often only in the first second, so that it soon says that it waits.
    assert!((20..=40).contains(&ran.host.frames), "{} frames in 20 s", ran.host.frames);
    assert!(ran.screen.contains("◌ waiting"), "{}", ran.screen);
}

#[tokio::test(start_paused = true)]
async fn signals_suspend_or_terminate_the_console() {
    let ran = console(Arc::new(retailer()), |keys, signals| async move {
        let _sent = signals.unbounded_send(SUSPEND);
        tokio::time::sleep(Duration::from_millis(100)).await;
        press(&keys, "ctrl-z 2 A").await;
        let _sent = signals.unbounded_send(SignalKind::terminate());
        // The keys stay open: the signal alone ends it.
        tokio::time::sleep(Duration::from_millis(100)).await;
        drop(keys);
    })
    .await;
    assert_eq!(ran.host.suspended, 2);
    assert_eq!(ran.model.stage.edits.len(), 1, "what was staged is there to be told of");
}
