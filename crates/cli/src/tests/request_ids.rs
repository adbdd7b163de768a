//! Request IDs that are derived from `--request-id` never change: a script may repeat a command
//! after an upgrade, and the cluster must recognise the retry.

use super::shelled;
use crate::testing::Fake;

/// The ID that every command line is given. Its timestamp is the fake cluster's time.
const BASE: &str = "01HF7YAT00ABCDEFGHJKMNPQRS";

/// Each line holds the ID that release 4a0de200 derived, and the command line. The paths and the
/// contents of the files that these name are part of the IDs, so this directory cannot move
/// within the package.
const GOLDEN: &str = "src/cli/tests/request_ids/4a0de200.txt";

#[test]
fn derived_request_ids_match_the_release() {
    let fake = Fake::acme();
    let golden = std::fs::read_to_string(GOLDEN).expect("the golden file");
    let mut mismatches = Vec::new();
    for line in golden.lines() {
        let (expected, command) = line.split_once(' ').expect("an ID and a command line");
        let seen = shelled(&fake, &format!("--json --yes --request-id {BASE} {command}"));
        if !seen.stdout.contains(&format!(r#""request_id":"{expected}""#)) {
            mismatches.push(format!("{line}\n  => {}{}", seen.stdout.trim(), seen.stderr.trim()));
        }
    }
    assert!(golden.lines().count() > 100, "the golden file is truncated");
    assert!(mismatches.is_empty(), "\n{}", mismatches.join("\n"));
}
