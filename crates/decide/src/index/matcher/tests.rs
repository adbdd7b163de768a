//! Tests that the automaton and the trie match the same endpoints as a comparison with every
//! template.

use bailiwick_model::path::{Part, RequestPath, canonical_segments, fold, readings, serves};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::automaton::{Budget, build};
use super::*;

/// A budget of zero states, so that only the trie is used.
const TRIE: Budget = Budget { states_per_node: 0, states_free: 0 };

const WORDS: [&str; 10] = [
    "a",
    "b",
    "customers",
    "aaaaaaaa",
    "aaaaaaaab",
    "aaaaaaaac",
    "12345678901234567",
    "A",
    "a.b",
    "12345678Customers",
];
/// Literals that differ by more than case.
const APART: [&str; 7] =
    ["a", "b", "customers", "aaaaaaaa", "aaaaaaaab", "aaaaaaaac", "12345678901234567"];

#[derive(Clone, Debug)]
struct Row {
    method: &'static str,
    template: String,
}

fn rows() -> impl Strategy<Value = Vec<Row>> {
    let segment = prop_oneof![8 => select(&WORDS[..]), 8 => Just("{}"), 1 => select(&["{}:b", "{}:B", "{}:b:b", "{}-{}", "a{}"][..])];
    let tail = prop_oneof![8 => Just(""), 1 => Just("/{+}")];
    let template = (vec(segment, 0..5), tail)
        .prop_map(|(segments, tail)| format!("/{}{tail}", segments.join("/")));
    let method = select(&["GET", "POST", "HEAD", "PURGE", "BREW"][..]);
    vec((method, template).prop_map(|(method, template)| Row { method, template }), 0..40).prop_map(
        |mut rows| {
            rows.sort_by(|left, right| {
                (left.method, &left.template).cmp(&(right.method, &right.template))
            });
            rows.dedup_by(|left, right| {
                (left.method, &left.template) == (right.method, &right.template)
            });
            rows
        },
    )
}

fn path() -> impl Strategy<Value = String> {
    let odd = [
        "other",
        "%61",
        "%2561",
        "",
        "..",
        "a?",
        "%2f",
        "B",
        "b;x",
        "b%3Bx",
        "b.",
        "b.c",
        "b%5Ca",
        "x:b",
        "x:B",
        "x%3Ab",
        "x-a",
        "ab",
        "Customers",
        "12345678CUSTOMERS",
    ];
    let segment = prop_oneof![4 => select(&WORDS[..]), 1 => select(odd.to_vec())];
    (vec(segment, 0..6), prop::bool::weighted(0.2)).prop_map(|(segments, slash)| {
        format!("/{}{}", segments.join("/"), if slash { "/" } else { "" })
    })
}

/// Returns a target whose cell identifies the row.
fn target(at: usize) -> Target {
    Target {
        endpoint: u32::try_from(at).unwrap(),
        cell: u32::try_from(at + 1).ok().and_then(NonZeroU32::new),
        needed: Levels::R,
        route: 0,
    }
}

fn sources(rows: &[Row]) -> impl Iterator<Item = Source<'_>> {
    rows.iter().enumerate().map(|(at, row)| Source {
        method: row.method,
        template: &row.template,
        target: target(at),
    })
}

/// Returns the best rows for a decoded path.
fn winners(rows: &[Row], method: &str, path: &str, folds: bool) -> Vec<usize> {
    let spelt = |text: &str| if folds { fold(text) } else { text.to_owned() };
    let path = spelt(path);
    let given: Vec<&str> = if path.is_empty() { Vec::new() } else { path.split('/').collect() };
    let of_method = rows.iter().enumerate().filter(|(_, row)| serves(row.method, method));
    let templates: Vec<(usize, String)> =
        of_method.map(|(at, row)| (at, spelt(&row.template))).collect();
    let ranked = templates.iter().filter_map(|(at, template)| {
        let parts: Vec<Part<'_>> = canonical_segments(template).collect();
        let tail = parts.last() == Some(&Part::Tail);
        let long_enough =
            if tail { given.len() >= parts.len() } else { given.len() == parts.len() };
        let fits = parts
            .iter()
            .zip(&given)
            .all(|(part, given)| *part == Part::Tail || (!given.is_empty() && part.takes(given)));
        (long_enough && fits).then_some(((parts, rows[*at].method != method), *at))
    });
    let ranked: Vec<_> = ranked.collect();
    let best = ranked.iter().map(|(rank, _)| rank).min().cloned();
    ranked.into_iter().filter(|(rank, _)| Some(rank) == best.as_ref()).map(|(_, at)| at).collect()
}

/// Returns the match according to the rules, computed from every row.
fn expected(rows: &[Row], method: &str, path: &str) -> Match {
    let Some(request) = RequestPath::parse(path) else { return Match::Malformed };
    let winners = |path: &str, folds: bool| winners(rows, method, path, folds);
    let Some(ours) = winners(&request.decoded(), false).first().copied() else {
        return Match::Unknown;
    };
    let by_suffix =
        !matches!(canonical_segments(&rows[ours].template).last(), Some(Part::Literal(_)));
    let others = readings(request, by_suffix);
    let is_other = |text: &String| {
        let mut found = [false, true].iter().map(|folds| winners(text, *folds));
        found.any(|theirs| !theirs.is_empty() && !theirs.contains(&ours))
    };
    if others.is_none_or(|all| all.iter().any(is_other)) {
        Match::Malformed
    } else {
        Match::Endpoint(target(ours))
    }
}

proptest! {
    #[test]
    fn ag_4_the_automaton_finds_what_the_rules_say(rows in rows(), paths in vec(path(), 1..20)) {
        let automaton = Matcher::new(sources(&rows));
        let trie = build(sources(&rows), TRIE);
        for path in &paths {
            for method in ["GET", "POST", "HEAD", "OPTIONS", "PURGE", "BREW"] {
                let expected = expected(&rows, method, path);
                prop_assert_eq!(automaton.find(method, path), expected, "{} {}", method, path);
                prop_assert_eq!(trie.find(method, path), expected, "trie: {} {}", method, path);
            }
        }
    }

    #[test]
    fn ag_4_head_differs_from_get_only_by_an_endpoint_that_is_as_specific(rows in rows(), paths in vec(path(), 1..20)) {
        let row = |found: Match| rows.iter().enumerate().find(|(at, _)| found == Match::Endpoint(target(*at)));
        let is_as_specific = |one: &Row, other: &Row| canonical_segments(&one.template).le(canonical_segments(&other.template));

        for matcher in [Matcher::new(sources(&rows)), build(sources(&rows), TRIE)] {
            for path in &paths {
                let head = matcher.find("HEAD", path);
                let Some((_, decides)) = row(head).filter(|_| head != matcher.find("GET", path)) else { continue };

                // The handler that a server would run for GET, even if that path is ambiguous.
                let handlers = winners(&rows, "GET", &RequestPath::parse(path).unwrap().decoded(), false);
                prop_assert_eq!(decides.method, "HEAD", "{}", path);
                prop_assert!(handlers.iter().all(|at| is_as_specific(decides, &rows[*at])), "{}", path);
            }
        }
    }

    /// Compares with the crate matchit, for plain paths and for templates that it supports.
    #[test]
    fn the_automaton_agrees_with_matchit(rows in rows(), paths in vec(path(), 1..20)) {
        let is_known = |part: Part<'_>| part == Part::Parameter || APART.iter().any(|word| part == Part::Literal(word));
        let is_plain = |row: &Row| row.method == "GET" && row.template != "/" && canonical_segments(&row.template).all(is_known);
        let plain: Vec<Row> = rows.into_iter().filter(is_plain).collect();
        let mut router = matchit::Router::new();
        let mut known = Vec::new();
        for row in &plain {
            // The router refuses different parameter names at the same position, so the position is
            // the name.
            let named: Vec<String> = canonical_segments(&row.template)
                .enumerate()
                .map(|(at, part)| if let Part::Literal(text) = part { text.to_owned() } else { format!("{{p{at}}}") })
                .collect();
            if router.insert(format!("/{}", named.join("/")), known.len()).is_ok() {
                known.push(row.clone());
            }
        }
        let automaton = Matcher::new(sources(&known));
        let of_known_words = |path: &&String| path.split('/').skip(1).all(|word| word.is_empty() || APART.contains(&word));
        for path in paths.iter().filter(|path| RequestPath::parse(path).is_some()).filter(of_known_words) {
            // The matcher ignores one slash at the end; the router doesn't.
            let there = router.at(path.strip_suffix('/').unwrap_or(path)).ok().map(|found| target(*found.value));
            prop_assert_eq!(automaton.find("GET", path), there.map_or(Match::Unknown, Match::Endpoint), "{}", path);
        }
    }

    #[test]
    fn any_text_is_a_path_or_malformed(text in "\\PC{0,40}", bytes in "[/.%a0-2?\0é]{0,24}") {
        let rows = [Row { method: "GET", template: "/{}".to_owned() }, Row { method: "GET", template: "/a/{}".to_owned() }];
        let automaton = Matcher::new(sources(&rows));
        let trie = build(sources(&rows), TRIE);
        for path in [&text, &bytes, &format!("/{text}"), &format!("/{bytes}")] {
            let expected = expected(&rows, "GET", path);
            prop_assert_eq!(automaton.find("GET", path), expected, "{:?}", path);
            prop_assert_eq!(trie.find("GET", path), expected, "trie: {:?}", path);
        }
    }
}

#[test]
fn a_catalogue_made_to_explode_has_its_trie_alone() {
    // Each template has one literal, each at another position. A deterministic automaton would need
    // a state for every subset of the positions.
    let rows: Vec<Row> = (0..24)
        .map(|at| {
            let segments: Vec<&str> =
                (0..24).map(|place| if place == at { "a" } else { "{}" }).collect();
            Row { method: "GET", template: format!("/{}", segments.join("/")) }
        })
        .collect();
    let matcher = Matcher::new(sources(&rows));
    assert!(matcher.partial);
    let path = |literal: usize| {
        let segments: Vec<&str> =
            (0..24).map(|place| if place == literal { "a" } else { "b" }).collect();
        format!("/{}", segments.join("/"))
    };
    for at in 0..24 {
        assert_eq!(matcher.find("GET", &path(at)), Match::Endpoint(target(at)));
        assert_eq!(matcher.find("HEAD", &path(at)), Match::Endpoint(target(at)));
    }
    assert_eq!(matcher.find("GET", &path(24)), Match::Unknown);
    assert_eq!(matcher.find("POST", &path(0)), Match::Unknown);
    // If all segments are the literal, the leftmost one wins.
    assert_eq!(matcher.find("GET", &"/a".repeat(24)), Match::Endpoint(target(0)));
}

#[test]
fn literals_hide_no_parameter_behind_them() {
    // After `/a`, the path `/a/x` must still match the template that begins with a parameter.
    let rows: Vec<Row> = ["/a/b", "/{}/c", "/{}/{}"]
        .into_iter()
        .map(|template| Row { method: "GET", template: template.to_owned() })
        .collect();
    for matcher in [Matcher::new(sources(&rows)), build(sources(&rows), TRIE)] {
        assert_eq!(matcher.find("GET", "/a/b"), Match::Endpoint(target(0)));
        assert_eq!(matcher.find("GET", "/a/c"), Match::Endpoint(target(1)));
        assert_eq!(matcher.find("GET", "/a/d"), Match::Endpoint(target(2)));
    }
}

#[test]
fn a_literal_is_no_text_of_another_case() {
    // A server that ignores case matches the text with a parameter.
    let rows: Vec<Row> = ["/A/a", "/a{}", "/{}"]
        .into_iter()
        .map(|template| Row { method: "GET", template: template.to_owned() })
        .collect();
    let matcher = Matcher::new(sources(&rows));
    assert_eq!(
        ["/A", "/a", "/b"].map(|path| matcher.find("GET", path)),
        [Match::Malformed, Match::Endpoint(target(1)), Match::Endpoint(target(2))]
    );
}

#[test]
fn ordinary_paths_need_the_automaton_alone() {
    // Verbs, tails and literals with capitals don't make the automaton partial; literals that
    // differ only by case do.
    let of = |templates: &[&str]| -> Vec<Row> {
        templates
            .iter()
            .map(|template| Row { method: "GET", template: (*template).to_owned() })
            .collect()
    };
    let common = of(&["/a/{}", "/a/{}:cancel", "/a/exportAll", "/files/{+}", "/a/{}/b.json"]);
    let matcher = Matcher::new(sources(&common));
    assert!(!matcher.partial);
    for path in ["/a/7", "/a/C-7_X~", "/a/exportAll", "/files/a/b", "/a/7/b.json"] {
        // If there are verbs, a path with a dot isn't ordinary.
        assert_eq!(
            matcher.walk("GET", path.as_bytes()).map(|found| found.is_some()),
            (!path.contains('.')).then_some(true),
            "{path}"
        );
        assert_eq!(matcher.find("GET", path), expected(&common, "GET", path), "{path}");
    }
    assert!(Matcher::new(sources(&of(&["/a", "/A"]))).partial);
}

#[test]
fn limits_of_a_path() {
    let rows = [
        Row { method: "GET", template: "/{}".repeat(PATH_SEGMENTS_MAX) },
        Row { method: "GET", template: "/{}".to_owned() },
    ];
    for matcher in [Matcher::new(sources(&rows)), build(sources(&rows), TRIE)] {
        assert_eq!(
            matcher.find("GET", &"/a".repeat(PATH_SEGMENTS_MAX)),
            Match::Endpoint(target(0))
        );
        assert_eq!(matcher.find("GET", &"/a".repeat(PATH_SEGMENTS_MAX + 1)), Match::Malformed);
        assert_eq!(
            matcher.find("GET", &format!("/{}", "a".repeat(PATH_BYTES_MAX - 1))),
            Match::Endpoint(target(1))
        );
        assert_eq!(
            matcher.find("GET", &format!("/{}", "a".repeat(PATH_BYTES_MAX))),
            Match::Malformed
        );
        assert_eq!(
            matcher.find("GET", &format!("/{}", "%61".repeat(1_365))),
            Match::Endpoint(target(1))
        );
    }
}
