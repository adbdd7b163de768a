//! A short run of what `scripts/chaos` does for hours.

use std::time::Duration;

use bailiwick_tests::chaos::{Plan, run, unsupported};
use bailiwick_tests::harness::Story;

use crate::support::settings;

#[tokio::test(flavor = "multi_thread")]
async fn whatever_goes_wrong_every_answer_is_as_promised() {
    let seed: u64 = std::env::var("SEED").ok().and_then(|text| text.parse().ok()).unwrap_or(1);
    let story = Story::begin_with(
        "slow::chaos::whatever_goes_wrong_every_answer_is_as_promised",
        format!("SEED={seed}"),
    );
    if let Some(why) = unsupported() {
        return story.skipped(&why);
    }
    let judged =
        run(Plan { lasts: Duration::from_secs(30), seed, nodes: 3, old: None }, settings(), &story)
            .await;
    story.note(&judged.to_string());
    assert!(
        judged.faults > 2 && judged.changes > 100 && judged.checks > 1_000,
        "an idle run shows nothing: {judged:?}"
    );
}
