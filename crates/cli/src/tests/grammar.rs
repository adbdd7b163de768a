//! The grammar of the command line, its released spellings, and the advice for a wrong guess.

use super::help::{examples, leaves, parse, shell, visible};
use super::in_acme::done;
use super::{assert_has, shelled};
use crate::exit::Exit;
use crate::grammar::help::presented;
use crate::grammar::parsing::respelled;
use crate::grammar::spellings::MOVED;
use crate::testing::Fake;

/// The commands that have no noun.
const VERBS: &str = "check explain who-can what-can login logout whoami import undo tour";
/// Other words for the eight verbs. They are accepted, but never shown.
const SYNONYMS: &str = "ls view get describe new register update rename delete rm disable \
    deactivate enable reactivate";

#[test]
fn every_command_is_a_question_or_a_noun_with_a_verb() {
    for command in visible(&presented()) {
        let is_verb = VERBS.split(' ').any(|verb| verb == command.get_name());
        assert_eq!(command.is_subcommand_required_set(), !is_verb, "{}", command.get_name());
    }

    let all = leaves();
    for (path, command) in &all {
        let (noun, verb) = path.rsplit_once(' ').unwrap_or_default();
        let has = |verb: &str| all.iter().any(|(path, _)| *path == format!("{noun} {verb}"));
        assert!(SYNONYMS.split(' ').all(|synonym| synonym != verb), "{path}");

        match verb {
            "create" => assert!(has("list"), "{path}"),
            "suspend" => assert!(has("resume"), "{path}"),
            "add" => assert!(has("remove"), "{path}"),
            "move" => assert!(command.get_arguments().any(|it| it.get_long() == Some("to"))),
            _ => {}
        }
        if ["create", "edit", "remove", "move", "suspend", "resume"].contains(&verb) {
            assert!(command.get_positionals().next().is_some(), "`{path}` takes no ID");
        }
    }
}

#[test]
fn every_example_has_the_current_spelling() {
    for line in leaves().iter().flat_map(|(_, command)| examples(command)) {
        let words = shell(&line);
        let released = ["preview", "propose", "--subject", "--do", "--table", "--property"];

        assert_eq!(respelled(&words), words);
        assert!(!words.iter().any(|word| released.contains(&word.as_str())), "{line}");
    }
}

#[test]
fn a_moved_command_has_the_same_value_under_both_paths() {
    let lines = Vec::from_iter(leaves().iter().flat_map(|(_, command)| examples(command)));
    for (current, released) in MOVED {
        let line = lines
            .iter()
            .find(|line| line.contains(current) && !line.contains("--if"))
            .expect(current);
        let old_line = line.replacen(current, released, 1);

        assert_eq!(parse(line).unwrap().verb, parse(&old_line).unwrap().verb, "{line}");
        assert_eq!(respelled(&shell(&old_line)), shell(line));
    }
}

#[test]
fn flags_and_synonyms_have_the_value_of_the_released_spelling() {
    for (current, released) in [
        ("user suspend bo --dry-run", "preview suspend user bo"),
        ("--dry-run users --org acme disable bo", "preview --org acme suspend user bo"),
        ("user delete bo --propose", "propose user remove bo"),
        ("user rm bo --propose-for 2d --dry-run", "propose --for 2d --dry-run user remove bo"),
        (
            "zone suspend north --when 2h --propose",
            "schedule --when 2h --propose suspend zone north",
        ),
        ("preview app add erp", "preview application register erp"),
        ("stores view north-7", "store show north-7"),
        ("--dry-run import users a.csv", "import users a.csv --dry-run"),
        ("user-group member add Leads bo", "user-group members add Leads bo"),
        ("user move bo --to zone:east", "user move bo --to-place zone:east"),
    ] {
        assert_eq!(parse(current).unwrap().verb, parse(released).unwrap().verb, "{current}");
    }
}

#[test]
fn a_flag_of_a_change_is_never_ignored() {
    let fake = Fake::acme_at(bailiwick_policy::version::ClusterVersion::V4);
    done(&fake, "store suspend north-7 --when 2h");
    let scheduled = fake.revision();

    done(&fake, &format!("schedule cancel {scheduled} --dry-run"));
    done(&fake, "store suspend north-8 --dry-run --when 2h");
    for line in [
        "user list --dry-run",
        "user list --when 2h",
        "schedule list --propose",
        "tour --dry-run",
        "--propose",
        "schedule store suspend north-8",
    ] {
        assert_eq!(shelled(&fake, &format!("--org acme {line}")).exit, Exit::Usage, "{line}");
    }
    assert_eq!(fake.revision(), scheduled);
}

#[test]
fn a_wrong_guess_names_the_right_command() {
    for (guess, advice) in [
        ("status", "`bailiwick cluster status`"),
        ("node list", "`bailiwick cluster status`"),
        ("backup create", "`bailiwick cluster backup`"),
        ("store rename north-7 Hexham", "`bailiwick store edit`"),
        ("group list", "`bailiwick user-group list`"),
        ("list users", "`bailiwick user list`"),
        ("user craete bo", "`bailiwick user create`"),
        ("app key rotate erp", "`bailiwick application rotate-key`"),
        ("credential delete laptop", "`bailiwick credential revoke`"),
        ("user-group add Leads bo", "`bailiwick user-group members add GROUP USER`"),
        ("user list --zone north", "`bailiwick user list --where "),
        ("who-can refund/issue --at north-7", "use --place"),
        ("user suspend", "`bailiwick user suspend bob"),
        ("undo last", "`bailiwick audit list`"),
        ("till polish", "expected create, list, show"),
    ] {
        let error = parse(guess).expect_err(guess);
        assert_eq!(error.exit_code(), 2, "{guess}");
        assert_has(&error.to_string(), advice);
    }
}

#[test]
fn a_harmless_guess_never_leads_to_a_destructive_command() {
    for guess in ["zone move north", "role remov", "user review bo", "credential invoke", "redo"] {
        let message = parse(guess).expect_err(guess).to_string();
        let suggested = message.split_once("did you mean").unwrap_or_default().1;
        assert!(!["remove", "revoke", "undo"].iter().any(|it| suggested.contains(it)), "{message}");
    }
}

#[test]
fn the_help_of_an_irreversible_change_says_so() {
    let irreversible = ["erase", "revoke", "retire-keys", "retention"];
    let removals =
        ["user", "application", "directory", "review", "cluster"].map(|it| format!("{it} remove"));

    for (path, command) in leaves().into_iter().filter(|(path, _)| path != "review revoke") {
        if irreversible.contains(&command.get_name()) || removals.contains(&path) {
            assert_has(&command.get_about().unwrap().to_string(), "cannot be undone");
        }
    }
}
