//! Replays answers that Cedar gave about random orgs. The index and the reference must give the
//! same, from the documents alone. `tests/cedar` has the program that writes these files and
//! translates an org for Cedar.

use std::collections::BTreeSet;
use std::path::PathBuf;

use bailiwick_policy::decide::decide;
use bailiwick_policy::decide::evaluate;
use bailiwick_policy::decide::request::{Reason, Verdict};
use bailiwick_policy::index::Index;
use bailiwick_policy::platform::Platform;
use bailiwick_testkit::corpus::{Cluster, ORG, Question, Scene};

/// The least number of questions in the files. Fewer mean that files were lost.
const QUESTIONS_MIN: usize = 5_000;

fn directory() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../tests/cedar/corpus")
}

/// All stored scenes, with their names.
fn scenes() -> Vec<(String, Scene)> {
    let names = std::fs::read_dir(directory())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let names: BTreeSet<String> = names.filter(|name| name.starts_with("scene-")).collect();
    let read = |name: String| {
        let text = std::fs::read_to_string(directory().join(&name)).unwrap();
        let scene = serde_json::from_str(&text).unwrap_or_else(|why| unreachable!("{name}: {why}"));
        (name, scene)
    };
    names.into_iter().map(read).collect()
}

#[test]
fn cedar_gave_these_answers() {
    let catalogue: Platform =
        serde_json::from_str(&std::fs::read_to_string(directory().join("catalogue.json")).unwrap())
            .unwrap();
    let (mut asked, mut reasons, mut differing) = (0, BTreeSet::new(), Vec::new());
    for (name, scene) in scenes() {
        let cluster = Cluster::from_scene(&scene, &catalogue)
            .unwrap_or_else(|why| unreachable!("{name}: {why}"));
        let index = Index::build(&cluster.state);
        for (question, permit) in
            scene.questions().unwrap_or_else(|why| unreachable!("{name}: {why}"))
        {
            let request = question
                .request(ORG)
                .unwrap_or_else(|why| unreachable!("{name}: {question}: {why}"));
            let by_rules = evaluate::decide(&cluster.state, &request);
            let told = || {
                format!(
                    "{name}: {question}: Cedar says {}, the rules {}",
                    if permit { "permit" } else { "deny" },
                    by_rules.reason
                )
            };
            if (by_rules.verdict() == Verdict::Permit) != permit {
                differing.push(told());
            }
            assert_eq!(decide(&index, &request), by_rules, "{}", told());
            asked += 1;
            reasons.insert((
                question.subject.split(':').next().unwrap_or_default().to_owned(),
                by_rules.reason,
            ));
        }
    }
    assert!(differing.is_empty(), "{}", differing.join("\n"));
    assert!(asked >= QUESTIONS_MIN, "only {asked} questions are on file");
    for kind in ["till", "store", "user", "application"] {
        let of_kind =
            || reasons.iter().filter(|(of, _)| of == kind).map(|(_, reason)| reason.verdict());
        assert!(
            of_kind().any(|verdict| verdict == Verdict::Permit)
                && of_kind().any(|verdict| verdict == Verdict::Deny),
            "{kind}: {reasons:?}"
        );
    }
    let missing = Reason::ALL.iter().filter(|reason| {
        reason.verdict() != Verdict::Indeterminate
            && !reasons.iter().any(|(_, seen)| seen == *reason)
    });
    assert_eq!(
        missing.collect::<Vec<_>>(),
        Vec::<&Reason>::new(),
        "no question on file comes to these"
    );
}

#[test]
fn a_scene_is_what_its_document_says() {
    let catalogue: Platform =
        serde_json::from_str(&std::fs::read_to_string(directory().join("catalogue.json")).unwrap())
            .unwrap();
    for (name, scene) in scenes() {
        let cluster = Cluster::from_scene(&scene, &catalogue)
            .unwrap_or_else(|why| unreachable!("{name}: {why}"));
        let org = cluster.state.orgs.get(ORG).unwrap();
        assert_eq!(scene.document.changes(&cluster.state, org, true), Ok(Vec::new()), "{name}");
    }
}

#[test]
fn a_question_reads_as_the_line_it_writes() {
    for (name, scene) in scenes() {
        for (question, permit) in scene.questions().unwrap() {
            assert_eq!(
                Question::read(&question.subject, &question.line(permit)),
                Ok((question.clone(), permit)),
                "{name}"
            );
        }
    }
    for wrong in [
        "GET /customers",
        "maybe GET /customers",
        "permit GET",
        "permit GET /customers | at=store:s1",
    ] {
        assert!(Question::read("till:s1/t1", wrong).is_err(), "{wrong}");
    }
}
