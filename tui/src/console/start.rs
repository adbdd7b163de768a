//! Starts the console from the binary: sets up the terminal, runs the event loop, restores the
//! terminal, and prints what would be lost with the console.

use std::io::{BufWriter, stdout};
use std::mem::ManuallyDrop;
use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bailiwick_client::home::{self, Lookup};
use bailiwick_client::profile::Profiles;
use crossterm::event::EventStream;
use futures::future::ready;
use futures::stream::{self, BoxStream, Stream, StreamExt};
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use terminal_colorsaurus::{QueryOptions, ThemeMode, theme_mode};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinHandle;

use super::keys::Keymap;
use super::model::Model;
use super::runtime::run;
use super::sign_in;
use super::terminal::{self, AssumedSize, SUSPEND, SystemHost};
use super::theme::{Background, Theme, ThemeName};
use crate::api::Api;
use crate::cli::exit::CliError;
use crate::cli::{Opening, SignIn};

/// Size of the output buffer, in bytes.
const FRAME_BYTES: usize = 64 * 1024;
/// The exit code that shells report for SIGHUP: 128 plus the number of the signal.
const HANGUP_EXIT_CODE: i32 = 129;
/// How long the console has to shut down cleanly once its terminal is gone.
const HANGUP_GRACE: Duration = Duration::from_secs(1);

/// Runs the console until the user quits, or submits a sign-in, which is then returned.
pub async fn start(api: impl Api, opening: Opening) -> Result<Option<SignIn>, CliError> {
    let Opening { target, tour, needs_sign_in, failed_sign_in } = opening;

    let (theme, background, keymap) = read_configuration(&home::environment)?;
    let theme = Theme::new(theme, background.unwrap_or_else(|| detect_background(theme)));
    let mut model = Model::new(target, theme, keymap);
    model.connections.saved = api.profiles()?;
    model.tour = tour.then_some(0);

    model.sign_in.is_required = needs_sign_in;
    match failed_sign_in {
        Some((failed, error)) => sign_in::open_with_error(&mut model, &failed, error),
        None if needs_sign_in => sign_in::open(&mut model),
        None => {}
    }

    terminal::restore_on_panic();
    let _size = AssumedSize::if_unknown();
    let ended = run_in_terminal(api, &mut model).await;
    terminal::restore();
    if terminal::is_closed() {
        std::process::exit(HANGUP_EXIT_CODE);
    }

    // Standard output is a terminal. Standard error may be a file, which must not get a secret.
    for line in left_open(&model) {
        println!("bailiwick: {line}");
    }

    ended.map_err(|error| CliError::Local(format!("cannot use the terminal: {error}")))?;
    Ok(model.sign_in.submitted)
}

async fn run_in_terminal(api: impl Api, model: &mut Model) -> std::io::Result<()> {
    // crossterm drops reverse video and bold along with colours under NO_COLOR. Our monochrome
    // theme has no colours.
    crossterm::style::force_color_output(true);
    terminal::set_up()?;

    // ratatui panics if it is dropped after the terminal has closed. `restore` does its work.
    let backend = CrosstermBackend::new(BufWriter::with_capacity(FRAME_BYTES, stdout()));
    let mut screen = ManuallyDrop::new(Terminal::new(backend)?);

    // The terminal's events, until reading fails.
    let events = EventStream::new()
        .take_while(|event| ready(event.is_ok()))
        .filter_map(|event| ready(event.ok()));

    let watchdog = spawn_hangup_watchdog();
    let ended = run(&mut screen, events, signals()?, Arc::new(api), &mut SystemHost, model).await;
    watchdog.abort();
    ended
}

/// Exits the process once the terminal has closed, unless the event loop ends by itself in time.
///
/// crossterm's reader then never returns (it reads nothing, again and again), so the event loop,
/// which shares its thread, can't react any more. Only a controlling terminal sends SIGHUP.
fn spawn_hangup_watchdog() -> JoinHandle<()> {
    tokio::spawn(async {
        while !terminal::is_closed() {
            tokio::time::sleep(HANGUP_GRACE).await;
        }
        tokio::time::sleep(HANGUP_GRACE).await;
        std::process::exit(HANGUP_EXIT_CODE);
    })
}

/// The signals that end or suspend the console.
fn signals() -> std::io::Result<impl Stream<Item = SignalKind>> {
    Ok(stream::select_all([
        signal_stream(SignalKind::terminate())?,
        signal_stream(SignalKind::hangup())?,
        signal_stream(SignalKind::interrupt())?,
        signal_stream(SUSPEND)?,
    ]))
}

/// A stream that yields `kind` whenever the process receives that signal.
fn signal_stream(kind: SignalKind) -> std::io::Result<BoxStream<'static, SignalKind>> {
    let stream = stream::unfold(signal(kind)?, move |mut listener| async move {
        listener.recv().await?;
        Some((kind, listener))
    });
    Ok(stream.boxed())
}

/// Reads the theme and the keys from the user's configuration, which is the same for every cluster.
fn read_configuration(
    lookup: Lookup<'_>,
) -> Result<(ThemeName, Option<Background>, Keymap), CliError> {
    // Without a home directory there is no configuration, and no file has the empty path.
    let path = Profiles::path(lookup).unwrap_or_default();
    let console =
        Profiles::read(&path, lookup).map_err(|error| CliError::Local(error.to_string()))?.console;

    let keymap = Keymap::remapped(&console.keys)
        .map_err(|why| CliError::Local(format!("`{}`: [console.keys]: {why}", path.display())))?;

    let background = read_background(&path);
    // `light` and `dark` leave the number of colours to the terminal.
    let theme =
        console.theme.filter(|_| background.is_none()).unwrap_or_else(|| theme_of_terminal(lookup));
    Ok((theme, background, keymap))
}

/// Reads `theme` again as text, because [`ThemeName`] reads `light` and `dark` as its default.
fn read_background(path: &Path) -> Option<Background> {
    let file: toml::Table = std::fs::read_to_string(path).ok()?.parse().ok()?;
    match file.get("console")?.get("theme")?.as_str()? {
        "light" => Some(Background::Light),
        "dark" => Some(Background::Dark),
        _ => None,
    }
}

/// Asks the terminal for its background, or else reads `COLORFGBG`.
fn detect_background(theme: ThemeName) -> Background {
    // A second console, after a sign-in, could not read the answer: crossterm would get it.
    static IS_LIGHT: LazyLock<bool> = LazyLock::new(|| match theme_mode(QueryOptions::default()) {
        Ok(mode) => mode == ThemeMode::Light,
        // The variable ends with the background's colour number: 7 is light grey, 15 is white.
        Err(_) => home::environment("COLORFGBG")
            .is_some_and(|colours| colours.ends_with(";7") || colours.ends_with(";15")),
    });

    let has_colours = matches!(theme, ThemeName::Default | ThemeName::Sixteen);
    if has_colours && *IS_LIGHT { Background::Light } else { Background::Dark }
}

fn theme_of_terminal(lookup: Lookup<'_>) -> ThemeName {
    let variable = |name: &str| lookup(name).filter(|value| !value.is_empty());
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().find_map(variable);

    if locale.is_some_and(|locale| !locale.to_lowercase().replace('-', "").contains("utf8")) {
        ThemeName::Ascii
    } else if variable("NO_COLOR").is_some() {
        ThemeName::Monochrome
    } else if matches!(variable("COLORTERM").as_deref(), Some("truecolor" | "24bit")) {
        ThemeName::Default
    } else {
        ThemeName::Sixteen
    }
}

/// What would be lost with the console: secrets that the operator hasn't closed, the request ids of
/// changes whose outcome is unknown, and the secrets that those changes may have made valid.
pub fn left_open(model: &Model) -> Vec<String> {
    let mut lines = Vec::new();
    for secret in &model.secrets {
        lines.push(format!("the {}: {}", secret.description, secret.token.reveal()));
    }

    for staged in &model.stage.edits {
        let Some(id) = staged.phase.request() else { continue };
        lines.push(format!("the outcome of request {id} is unknown: {}", staged.title()));
        if let Some(secret) = &staged.secret {
            lines.push(format!(
                "if the change was applied, the {}: {}",
                secret.description,
                secret.token.reveal()
            ));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn theme_and_keys_are_in_the_configuration() {
        let home = tempfile::tempdir().expect("a folder");
        let lookup =
            |name: &str| (name == "XDG_CONFIG_HOME").then(|| home.path().display().to_string());
        let file = home.path().join("bailiwick/config.toml");
        std::fs::create_dir(home.path().join("bailiwick")).expect("made");
        let read = |text: &str| {
            std::fs::write(&file, text).expect("written");
            read_configuration(&lookup)
                .map(|(theme, background, keymap)| (theme, background, keymap.key(None, "dump")))
                .map_err(|error| error.to_string())
        };
        assert_eq!(
            read("[console]\ntheme = \"ascii\"\nkeys.dump = \"ctrl-d\""),
            Ok((ThemeName::Ascii, None, "ctrl-d".to_owned()))
        );
        assert_eq!(
            read("[console]\ntheme = \"light\""),
            Ok((ThemeName::Sixteen, Some(Background::Light), "D".to_owned()))
        );
        for (wrong, message) in [
            (
                "[console]\ntheme = \"pink\"",
                "line 2: unknown variant `pink`, expected one of `dark`, `default`, `light`, `16`, `mono`, `ascii`",
            ),
            ("[console]\ncolour = 1", "line 2: unknown field `colour`, expected `theme` or `keys`"),
            (
                "[console.keys]\ndump = \"q\"\nquit = \"q\"",
                "[console.keys]: key `q` is bound to both `dump` and `quit` on all screens: \
                 rebind one of them",
            ),
        ] {
            assert_eq!(read(wrong), Err(format!("`{}`: {message}", file.display())));
        }
    }

    #[test]
    fn a_terminal_without_utf_8_gets_ascii() {
        let theme = |set: &[(&str, &str)]| {
            theme_of_terminal(&|name| {
                set.iter().find(|(of, _)| *of == name).map(|(_, value)| (*value).to_owned())
            })
        };
        assert_eq!(theme(&[("LANG", "en_GB.UTF-8"), ("LC_ALL", "C")]), ThemeName::Ascii);
        assert_eq!(
            theme(&[("LANG", "C"), ("LC_CTYPE", "C.utf8"), ("LC_ALL", "")]),
            ThemeName::Sixteen
        );
        assert_eq!(theme(&[]), ThemeName::Sixteen, "containers often have no locale");
    }
}
