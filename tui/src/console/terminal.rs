//! Sets up the terminal, and restores it however the console ends or pauses: normally, by an error,
//! a panic or Ctrl-Z. Also gives the event loop access to the clipboard, files and signals.

use std::io::{Write, stdout};
use std::sync::Mutex;
use std::thread;

use bailiwick_client::home::environment;
use base64::Engine;
use crossterm::event::{DisableBracketedPaste, EnableBracketedPaste};
use crossterm::style::Print;
use crossterm::terminal::{
    BeginSynchronizedUpdate, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen,
    disable_raw_mode, enable_raw_mode,
};
use crossterm::{cursor, execute};
use rustix::process::{Signal, getpgrp, getsid, kill_current_process_group};
use rustix::termios::{Winsize, tcgetwinsize, tcsetwinsize};
use tokio::signal::unix::SignalKind;

use super::runtime::Host;
use crate::cli::new_file::numbered;

/// The longest text that terminals accept for the clipboard, in bytes, approximately.
const CLIPBOARD_BYTES_MAX: usize = 70_000;

/// The signal that suspends the console. All others that it listens to end it.
pub const SUSPEND: SignalKind = SignalKind::from_raw(Signal::TSTP.as_raw());

/// Panics of other threads, to be printed when the terminal is restored: printing them at once
/// would garble the screen.
static PANICS: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Turns reports of mouse buttons and the wheel on, in SGR encoding. Crossterm's own command would
/// also report every movement, which floods a slow link.
const MOUSE_ON: Print<&str> = Print("\x1b[?1000h\x1b[?1006h");
const MOUSE_OFF: Print<&str> = Print("\x1b[?1006l\x1b[?1000l");

/// Sets up the terminal: raw mode, alternate screen, bracketed paste, mouse.
pub fn set_up() -> std::io::Result<()> {
    enable_raw_mode()?;
    execute!(stdout(), EnterAlternateScreen, EnableBracketedPaste, MOUSE_ON, cursor::Hide)
}

/// Gives a terminal that reports no size, as a serial line does, the size in `COLUMNS` and `LINES`,
/// or else 80 × 24. The terminal forgets it again when this is dropped.
pub struct AssumedSize(Winsize);

impl AssumedSize {
    pub fn if_unknown() -> Option<Self> {
        let reported = tcgetwinsize(stdout()).ok()?;
        if reported.ws_col > 0 && reported.ws_row > 0 {
            return None;
        }

        let variable = |name| environment(name)?.parse().ok().filter(|number| *number > 0);
        let ws_col = variable("COLUMNS").unwrap_or(80);
        let ws_row = variable("LINES").unwrap_or(24);
        tcsetwinsize(stdout(), Winsize { ws_col, ws_row, ..reported }).ok()?;
        Some(Self(reported))
    }
}

impl Drop for AssumedSize {
    fn drop(&mut self) {
        let _restored = tcsetwinsize(stdout(), self.0);
    }
}

/// Whether the terminal has been closed, as by its window or by a lost connection.
pub fn is_closed() -> bool {
    tcgetwinsize(stdout()).is_err()
}

/// Restores the terminal, and prints the panics that were kept until then.
pub fn restore() {
    // If a step fails, the others are tried all the same. There is nowhere to report the error.
    let _left = execute!(
        stdout(),
        EndSynchronizedUpdate,
        MOUSE_OFF,
        DisableBracketedPaste,
        LeaveAlternateScreen,
        cursor::Show
    );
    let _cooked = disable_raw_mode();

    if let Ok(mut panics) = PANICS.lock() {
        panics.drain(..).for_each(|panic| eprintln!("bailiwick: {panic}"));
    }
}

/// Makes a panic of the console's own thread restore the terminal before the panic is printed.
pub fn restore_on_panic() {
    let console_thread = thread::current().id();
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        if thread::current().id() == console_thread {
            restore();
            previous_hook(info);
        } else if let Ok(mut panics) = PANICS.lock() {
            panics.push(format!("a task failed: {info}"));
        }
    }));
}

/// The clipboard, files and signals of this machine.
#[derive(Debug)]
pub struct SystemHost;

impl Host for SystemHost {
    fn copy(&mut self, text: &str) {
        if text.len() <= CLIPBOARD_BYTES_MAX {
            let encoded = base64::engine::general_purpose::STANDARD.encode(text);
            // OSC 52: the terminal puts the text on its clipboard, over ssh too. Terminals without
            // this feature ignore it.
            let mut out = stdout();
            let _copied = write!(out, "\x1b]52;c;{encoded}\x07").and_then(|()| out.flush());
        }
    }

    fn capture_mouse(&mut self, capture: bool) {
        let _switched = execute!(stdout(), if capture { MOUSE_ON } else { MOUSE_OFF });
    }

    fn dump(&mut self, screen: &str) -> Result<String, String> {
        numbered("bailiwick-screen", screen).map_err(|error| error.to_string())
    }

    fn frame<T>(&mut self, draw: impl FnOnce() -> T) -> T {
        let _begun = execute!(stdout(), BeginSynchronizedUpdate);
        let drawn = draw();
        let _ended = execute!(stdout(), EndSynchronizedUpdate);
        drawn
    }

    fn suspend(&mut self) -> Result<(), &'static str> {
        if !is_job() {
            return Err("cannot suspend: the console was not started by a shell with job control");
        }

        restore();
        // If only this process stopped, a script that started it would go on waiting, and the shell
        // with it. The signal is SIGSTOP, because the console handles SIGTSTP itself.
        let _resumed = kill_current_process_group(Signal::STOP);
        let _set_up = set_up();
        Ok(())
    }
}

/// Whether a shell runs this process as a job, and so can resume it. A shell gives each job its own
/// process group. The group of the session leader holds the shell itself, or a program that `ssh`
/// or a terminal runs without a shell.
fn is_job() -> bool {
    getsid(None).is_ok_and(|leader| leader != getpgrp())
}
