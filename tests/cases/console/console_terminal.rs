//! The console restores the terminal when it ends and on Ctrl-Z, and takes it again on `fg`. It
//! draws correctly after any number of resizes. If its terminal is closed, the console ends.

use bailiwick_policy::access::Levels;
use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::*;

use crate::support::one_node;

const ORG: &str = "acme";
/// Columns and rows of the terminal.
const SIZE: (u16, u16) = (120, 40);
/// A text on the home screen, which is shown once its data is there.
const HOME: &str = "Recent changes";

async fn retailer() -> Cluster {
    let cluster = Cluster::start(one_node()).await;
    let caller = &cluster.node(1).caller;
    seed::retailer(caller, ORG, 60).await;
    caller.change(&seed::group(ORG, "Kiosk", &[("Customer", Levels::R)])).await;
    cluster.equal().await;
    cluster
}

/// Stages one cell of Kiosk's matrix.
fn stage_a_cell(console: &Terminal) {
    console.press("4 /");
    console.type_text("kiosk");
    console.press("enter enter");
    console.expect("Kiosk (custom)");
    console.expect("│ [ R· ]");
    console.press("| w");
    console.expect("± 1 pending");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_terminal_is_restored_on_suspension_and_on_exit() {
    let progress = Progress::begin();
    progress.phase("establish: a shell, and a console started in it");
    let cluster = retailer().await;
    let shell = cluster.cli(ORG).shell(SIZE);
    shell.expect("shell>");
    let modes = shell.modes();
    start_console(&shell);
    assert_ne!(shell.modes(), modes, "a console takes keys as they are typed");
    assert_eq!(
        shell.left_behind(),
        ["the alternate screen", "a hidden cursor", "bracketed paste"],
        "it has the screen"
    );

    progress.phase(
        "Ctrl-Z: back in the shell, which works; `fg`: back in the console, with what was staged",
    );
    suspend_and_resume(&shell, &modes);

    progress
        .phase("helix #3522: Ctrl-Z in a console that a script has started stops the script too");
    quit(&shell, "an end after `fg`", &modes);
    suspend_in_a_script(&shell, &modes);

    progress.phase("Ctrl-L redraws the screen");
    start_console(&shell);
    stage_a_cell(&shell);
    shell.press("1");
    shell.expect(HOME);
    shell.press("ctrl-l ?");
    shell.expect("Global keys");
    shell.press("esc");
    shell.expect_gone("Global keys");

    progress.phase("an end by the operator");
    quit(&shell, "an end", &modes);

    progress.phase("an end by a signal");
    clear_and_start_console(&shell);
    signal(shell.foreground(), libc::SIGTERM);
    shell.has_the_keys();
    shell.is_given_back("SIGTERM", &modes);
    expect_exit_code_0(&shell);

    progress.phase("and a console whose shell is killed, with its terminal, ends too");
    clear_and_start_console(&shell);
    let console = shell.foreground();
    assert_ne!(console, shell.pid(), "the console is a process of its own");
    signal(shell.pid(), libc::SIGKILL);
    until("the end of the console", BOUND, async || {
        if is_alive(console) { Err("it lives".to_owned()) } else { Ok(()) }
    })
    .await;
}

fn start_console(shell: &Terminal) {
    shell.type_text("$CONSOLE\r");
    shell.expect(HOME);
}

fn clear_and_start_console(shell: &Terminal) {
    shell.type_text("clear\r");
    shell.expect_gone("ended-with");
    start_console(shell);
}

fn expect_exit_code_0(shell: &Terminal) {
    // The output differs from the typed text, so that the test can't mistake one for the other.
    shell.type_text("echo ended-with-$?\r");
    shell.expect("ended-with-0");
}

/// Quits a console that has staged changes, and asserts that the terminal has its `modes` again.
fn quit(shell: &Terminal, how: &str, modes: &str) {
    shell.press("q");
    shell.expect("Quit?");
    shell.press("tab enter");
    shell.has_the_keys();

    // The shell may get the keys before the console's last output has been read.
    shell.is_given_back(how, modes);
    expect_exit_code_0(shell);
}

fn suspend_and_resume(shell: &Terminal, modes: &str) {
    stage_a_cell(shell);
    shell.press("ctrl-z");
    shell.has_the_keys();
    shell.expect("Stopped");
    shell.is_given_back("Ctrl-Z", modes);
    shell.type_text("echo still-$((40 + 2))\r");
    shell.expect("still-42");

    shell.resize(100, 30);
    shell.type_text("fg\r");
    shell.expect("Kiosk (custom)");
    shell.expect("± 1 pending");
    shell.expect("space Change enter Open");
    shell.press("1");
    shell.expect(HOME);
    shell.resize(SIZE.0, SIZE.1);
}

fn suspend_in_a_script(shell: &Terminal, modes: &str) {
    shell.type_text("clear; sh -c '$CONSOLE; echo script-$((40 + 3))'\r");
    shell.expect(HOME);
    shell.press("ctrl-z");
    shell.has_the_keys();
    shell.is_given_back("Ctrl-Z in a script", modes);

    shell.type_text("fg\r");
    shell.expect(HOME);
    shell.press("q");
    shell.expect("script-43");
    shell.has_the_keys();
}

/// Returns whether a process runs. A zombie doesn't.
fn is_alive(pid: u32) -> bool {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_storm_of_sizes_leaves_a_whole_screen() {
    let progress = Progress::begin();
    progress.phase("establish: an edit staged, a row chosen");
    let cluster = retailer().await;
    let mut console = cluster.cli(ORG).console(SIZE);
    console.expect(HOME);
    stage_a_cell(&console);
    // No shell is above this console: stopped, it would never go on.
    console.press("ctrl-z");
    console.expect("cannot suspend");

    progress.phase("break: two hundred sizes as fast as they can be had");
    // A key right after every size: neither may make the console miss the other. Each press waits
    // until it was read.
    for n in 0..200_u16 {
        // From far too small to very large, in no order.
        console.resize(10 + n * 37 % 190, 4 + n * 23 % 56);
        console.press("ctrl-l");
    }

    progress.phase("observe: too small says so and keeps everything");
    console.resize(40, 10);
    console.expect("too small");
    console.resize(SIZE.0, SIZE.1);
    console.expect("Kiosk (custom)");
    console.expect("± 1 pending");
    console.expect("space Change enter Open");

    progress.phase("judge: what is on the screen is what a screen drawn anew has");
    // The header and the message can change by themselves, so they are left out.
    let still = |text: String| {
        text.lines().skip(1).take(usize::from(SIZE.1) - 3).map(str::to_owned).collect::<Vec<_>>()
    };
    let left = still(console.text());
    console.press("ctrl-l ?");
    console.expect("Global keys");
    console.press("esc");
    console.expect_gone("Global keys");
    assert_eq!(left, still(console.text()));
    console.press("q tab enter");
    assert!(console.ended(BOUND).success());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unusual_terminal_works_or_is_refused_clearly() {
    let progress = Progress::begin();
    let cluster = retailer().await;
    let shell = cluster.cli(ORG).shell((80, 24));

    progress.phase("Moby #35407: a terminal that reports no size");
    shell.type_text("stty rows 0 cols 0\r");
    start_console(&shell);
    shell.press("q");
    shell.has_the_keys();
    shell.type_text("stty size | tr ' ' x\r");
    shell.expect("0x0");

    progress.phase("a size that is too small, which `q` still leaves");
    shell.type_text("COLUMNS=40 LINES=10 $CONSOLE\r");
    shell.expect("too small");
    shell.press("q");
    shell.has_the_keys();
    expect_exit_code_0(&shell);

    progress.phase("a terminal that cannot move its cursor");
    shell.type_text("clear; TERM=dumb $CONSOLE\r");
    shell.expect("the console requires a terminal that can move");
}
