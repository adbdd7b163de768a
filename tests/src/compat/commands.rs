//! Runs whole transcripts. `shell` describes their steps.

use super::proxy::{Proxy, Writes};
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, Transcript};

/// The transcript that starts with an empty cluster.
pub const COMMANDS: &str = "commands.txt";

/// Runs the release's `commands.txt` on a new cluster.
pub async fn observe(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = sandbox.start(&[]).await;
    run(&sandbox, COMMANDS, Detail::Shape).await
}

/// Runs the steps of a transcript against the sandbox's running cluster.
pub(super) async fn run(sandbox: &Sandbox, name: &str, detail: Detail) -> Transcript {
    let mut transcript = sandbox.release.transcript(name);
    let mute = Proxy::start(sandbox, Writes::Drop).await;
    let mut shell = Shell::new(sandbox, detail);
    shell.set("MUTE", &mute.address);
    for step in &mut transcript.steps {
        step.result = shell.run(step.input_for(&sandbox.programs)).await;
    }
    transcript
}
