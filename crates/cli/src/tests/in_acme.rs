//! Runs command lines in the organisation `acme`. Arguments are split as by a shell.

use super::{Seen, shelled};
use crate::exit::Exit;
use crate::testing::Fake;

pub(super) fn run(fake: &Fake, line: &str) -> Seen {
    shelled(fake, &format!("--org acme {line}"))
}

/// Runs a command that must succeed.
#[track_caller]
pub(super) fn done(fake: &Fake, line: &str) -> Seen {
    let seen = run(fake, line);
    assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    seen
}
