//! The build script of both binaries. It sets `BUILD_COMMIT` to the abbreviated git commit, or to
//! an empty string if that is unknown. A debug build gets `dev` instead, because watching git would
//! recompile both packages after every commit.

use std::path::Path;
use std::process::Command;

/// Overrides the commit, for builds from a source archive.
const OVERRIDE: &str = "BAILIWICK_COMMIT";
/// The length of the abbreviation by which releases are named.
const ABBREVIATED: usize = 8;
/// The length of a full hash, which is also the limit for an override.
const FULL: usize = 40;

fn main() {
    println!("cargo::rerun-if-env-changed={OVERRIDE}");
    let commit = match std::env::var(OVERRIDE).ok().filter(|value| !value.is_empty()) {
        Some(value) if value.len() <= FULL && value.bytes().all(|b| b.is_ascii_graphic()) => value,
        Some(_) => {
            return println!(
                "cargo::error=invalid {OVERRIDE}: expected at most {FULL} ASCII characters \
                 without spaces, such as `4a0de200`"
            );
        }
        None if std::env::var("PROFILE").as_deref() == Ok("debug") => "dev".to_owned(),
        None => commit_of_checkout().unwrap_or_default(),
    };
    println!("cargo::rustc-env=BUILD_COMMIT={commit}");
}

fn commit_of_checkout() -> Option<String> {
    // Otherwise a source archive that was unpacked in another repository would get its commit.
    if !workspace_root()?.join(".git").exists() {
        return None;
    }
    let commit = git(&["rev-parse", "HEAD"])?;
    watch("HEAD");
    // A detached `HEAD` contains the commit itself.
    if let Some(branch) = git(&["symbolic-ref", "--quiet", "HEAD"]) {
        // A packed branch has no file until its next commit creates one.
        let _ = watch(&branch) || watch("reftable") || watch("refs/heads");
    }
    Some(commit.chars().take(ABBREVIATED).collect())
}

/// The packages that use this script are one or two levels below the root.
fn workspace_root() -> Option<&'static Path> {
    ["..", "../.."].into_iter().map(Path::new).find(|path| path.join("Cargo.lock").exists())
}

/// Reruns this script when a path in the git directory changes. Returns whether the path exists,
/// because Cargo would treat a missing one as changed in every build.
fn watch(name: &str) -> bool {
    let path = git(&["rev-parse", "--git-path", name]).filter(|path| Path::new(path).exists());
    path.inspect(|path| println!("cargo::rerun-if-changed={path}")).is_some()
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
