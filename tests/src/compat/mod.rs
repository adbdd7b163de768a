//! Compares today's programs with recordings of released ones. `CONTRIBUTING.md`
//! describes the promises and the fixtures.
//!
//! Every check runs the steps of a [`Transcript`] and returns a transcript of what it observed.
//! The recorder saves that transcript; a test compares it with the saved one.
//!
//! - `transcript` is the file format, and `shape` masks and compares values.
//! - `shell` runs steps, and `sign_in` is the identity provider of those for single sign-on.
//! - `sandbox` is a temporary directory with certificates, configuration files and nodes.
//! - `commands`, `options`, `requests`, `http`, `data` and `follower` check one interface each.
//! - `formats` opens the data of each unreleased cluster version, and replays a log of version 1.
//! - `proxy` records the RPC traffic between a client and a node.
//! - `mixed` runs every command on a cluster of old and new nodes.

pub mod commands;
pub mod data;
pub mod follower;
pub mod formats;
pub mod http;
pub mod mixed;
pub mod options;
mod proxy;
pub mod requests;
pub mod sandbox;
mod shape;
mod shell;
mod sign_in;
mod transcript;

use std::path::{Path, PathBuf};

pub use sandbox::{Programs, Sandbox};
pub use transcript::{Step, Transcript};

/// The first release. Its nodes apply log entries by other rules than all later ones.
pub const FIRST_RELEASE: &str = "a176cde";
/// The newest release. Its fixtures use every feature of its cluster version. It alone has
/// recordings of its interfaces; the other releases have only their data.
pub const NEWEST_RELEASE: &str = "9dcfe096";

/// The fixtures of one release.
#[derive(Clone, Debug)]
pub struct Release {
    /// The released commit.
    pub commit: String,
    /// The directory with the fixtures.
    pub directory: PathBuf,
}

impl Release {
    /// Returns the release with the fixtures in `tests/compat/COMMIT`.
    pub fn new(commit: &str) -> Self {
        Self { commit: commit.to_owned(), directory: fixtures().join(commit) }
    }

    /// Returns every release that has fixtures.
    pub fn all() -> Vec<Self> {
        let entries = std::fs::read_dir(fixtures()).expect("the fixture directory");
        let mut releases: Vec<Self> = entries
            .map(|entry| Self::new(&entry.expect("an entry").file_name().to_string_lossy()))
            .collect();
        assert!(!releases.is_empty(), "no release has fixtures");
        releases.sort_by(|a, b| a.commit.cmp(&b.commit));
        releases
    }

    /// Returns whether this is [`FIRST_RELEASE`], which has no backups, and whose log entries
    /// today's nodes can't apply.
    pub fn is_first(&self) -> bool {
        self.commit == FIRST_RELEASE
    }

    /// Returns whether the release has the fixture with this name.
    pub fn has(&self, name: &str) -> bool {
        self.directory.join(name).exists()
    }

    /// Reads one of the release's transcripts.
    pub fn transcript(&self, name: &str) -> Transcript {
        Transcript::read(&self.directory.join(name))
    }

    /// Asserts that `observed` has everything that the release's transcript of the same name has.
    ///
    /// # Panics
    /// With every difference that the release's `exceptions.txt` doesn't list.
    pub fn assert_compatible(&self, observed: &Transcript) {
        self.assert_no_differences(self.transcript(&observed.name).differences(observed));
    }

    /// Asserts that each of these differences contains a line of the release's `exceptions.txt`.
    pub fn assert_no_differences(&self, mut differences: Vec<String>) {
        let text = read(&self.directory.join("exceptions.txt"));
        let exceptions: Vec<&str> =
            text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        differences.retain(|line| !exceptions.iter().any(|exception| line.contains(exception)));
        assert!(
            differences.is_empty(),
            "incompatible with release {} (see CONTRIBUTING.md):\n{}",
            self.commit,
            differences.join("\n")
        );
    }
}

/// Copies the contents of a directory into another one.
pub fn copy_directory(from: &Path, to: &Path) {
    let copied = std::process::Command::new("cp").arg("-rT").args([from, to]).status();
    assert!(copied.is_ok_and(|status| status.success()), "cannot copy `{}`", from.display());
}

fn fixtures() -> PathBuf {
    crate::tidy::root().join("tests/compat")
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("`{}`: {error}", path.display()))
}
