//! Runs whole transcripts. `shell` describes their steps.

use bailiwick_policy::version::ClusterVersion;

use super::proxy::{Proxy, Writes};
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, Transcript};

/// The transcript that starts with an empty cluster.
pub const COMMANDS: &str = "commands.txt";

/// What today's programs refuse below cluster version 6, and what mixed programs run instead. Later
/// steps need the key, and name revisions by their numbers.
const VERSION_6_FORMS: [(&str, &str); 2] =
    [("POS --observe", "POS"), ("gateway --place org", "gateway")];

/// Runs the release's `commands.txt` on a new cluster.
pub async fn observe(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = sandbox.start(&[]).await;
    run(&sandbox, COMMANDS, Detail::Shape).await
}

/// Like [`observe`], with one program of each build and at the cluster version that they share.
pub async fn observe_mixed(
    release: &Release,
    programs: &Programs,
    version: ClusterVersion,
) -> Transcript {
    let mut transcript = release.transcript(COMMANDS);
    for step in &mut transcript.steps {
        for (refused, accepted) in VERSION_6_FORMS {
            step.input = step.input.replace(refused, accepted);
        }
    }

    let sandbox = Sandbox::at_version(release, programs, 1, version).await;
    let _node = sandbox.start(&[]).await;
    run_steps(&sandbox, transcript, Detail::Shape).await
}

/// Runs the steps of a transcript against the sandbox's running cluster.
pub(super) async fn run(sandbox: &Sandbox, name: &str, detail: Detail) -> Transcript {
    run_steps(sandbox, sandbox.release.transcript(name), detail).await
}

async fn run_steps(sandbox: &Sandbox, mut transcript: Transcript, detail: Detail) -> Transcript {
    let mute = Proxy::start(sandbox, Writes::Drop).await;
    let mut shell = Shell::new(sandbox, detail);
    shell.set("MUTE", &mute.address);
    for step in &mut transcript.steps {
        step.result = shell.run(step.input_for(&sandbox.programs)).await;
    }
    transcript
}
