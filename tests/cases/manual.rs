//! Checks of the manual as a whole: its index and its terminology.

use bailiwick_tests::harness::Story;
use bailiwick_tests::tidy::{files, has_word};

/// Words that the manual avoids, each with the standard term to use instead.
const TERMS: &[(&[&str], &str)] = &[
    (&["door", "doors"], "listener"),
    (&["asker", "askers"], "caller"),
    (&["anew"], "again"),
    (&["believe", "believes", "believed"], "trust"),
    (&["lawful", "unlawful"], "valid, invalid"),
    (&["for good"], "permanently"),
    (&["for ever"], "indefinitely, or never expires"),
    (&["folder", "folders"], "directory"),
    (&["the authority", "an authority", "authorities"], "CA"),
    (&["in turns"], "interleaved"),
    (&["under way"], "in flight"),
    (&["by chance"], "randomly"),
    (&["of before"], "earlier"),
    (&["length of time"], "duration"),
    (&["least id"], "lowest ID"),
    (&["slow line"], "slow link"),
    (&["hand on", "hands on", "handed on"], "delegate"),
    (&["let in", "lets in"], "authenticate"),
    (&["held against"], "compared with"),
    (&["passed over", "passes over"], "skip"),
    (&["stranger", "strangers"], "unauthenticated client"),
    (&["miscalculated"], "diverged"),
    (&["judged", "judges"], "evaluate, validate"),
    (&["remedy", "remedies"], "suggested fix"),
    (&["unproved"], "unauthenticated"),
];

#[test]
fn every_page_is_in_the_index() {
    let _story = Story::begin("manual::every_page_is_in_the_index");
    let files = files();
    let (_, index) = files.iter().find(|(path, _)| path == "docs/README.md").expect("the index");
    let pages = files.iter().filter_map(|(path, _)| path.strip_prefix("docs/"));
    let pages: Vec<&str> =
        pages.filter(|page| page.ends_with(".md") && *page != "README.md").collect();
    assert!(pages.len() > 20, "found only {pages:?}");
    let missing: Vec<_> =
        pages.iter().filter(|page| !index.contains(&format!("]({page})"))).collect();
    assert!(missing.is_empty(), "docs/README.md does not link to {missing:?}");
}

#[test]
fn pages_and_contrib_files_use_standard_terms() {
    let _story = Story::begin("manual::pages_and_contrib_files_use_standard_terms");
    let (mut found, mut checked) = (Vec::new(), 0);
    for (path, text) in files() {
        let prose = if path.starts_with("tests/compat/") {
            continue;
        } else if path.ends_with(".md") {
            // Code spans and blocks quote released names and program output.
            outside(&outside(&text, "```"), "`")
        } else if path.starts_with("contrib/") {
            // Queries in the dashboard use the released metric label `door`.
            let label_uses = ["(door", " door)", "{door", "{{door}}"];
            label_uses.iter().fold(outside(&text, "`"), |text, label| text.replace(label, ""))
        } else {
            continue;
        };
        checked += 1;
        found.extend(avoided_terms(&prose).map(|advice| format!("{path}: {advice}")));
    }
    assert!(checked > 30, "found only {checked} files");
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn terms_are_found_across_lines_but_not_in_code_or_longer_words() {
    let _story =
        Story::begin("manual::terms_are_found_across_lines_but_not_in_code_or_longer_words");
    let prose = outside("The `door` label is set outdoors. It is deleted For\n# good.", "`");
    assert_eq!(Vec::from_iter(avoided_terms(&prose)), ["replace \"for good\" with: permanently"]);
}

/// The text that is not between a pair of delimiters.
fn outside(text: &str, delimiter: &str) -> String {
    text.split(delimiter).step_by(2).collect::<Vec<_>>().join("…")
}

fn avoided_terms(prose: &str) -> impl Iterator<Item = String> {
    let words: Vec<&str> = prose.split_whitespace().filter(|word| *word != "#").collect();
    let prose = words.join(" ").to_lowercase();
    let terms =
        TERMS.iter().flat_map(|(terms, better)| terms.iter().map(move |term| (term, better)));
    terms
        .filter(move |(term, _)| has_word(&prose, term))
        .map(|(term, better)| format!("replace \"{term}\" with: {better}"))
}
