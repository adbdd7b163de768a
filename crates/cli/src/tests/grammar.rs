//! The grammar of the command line, its synonyms, and the advice for a wrong guess.

use std::path::Path;

use super::help::{examples, leaves, parse};
use super::in_acme::done;
use super::{assert_has, shelled};
use crate::args::Verb;
use crate::exit::Exit;
use crate::grammar::help::presented;
use crate::testing::Fake;

/// The commands that have no noun.
const VERBS: &str = "check explain who-can what-can login logout whoami import undo tour";
/// Other words for the eight verbs. They are accepted, but never shown.
const SYNONYMS: &str = "ls view get describe new register update rename delete rm disable \
    deactivate enable reactivate";

#[test]
fn every_command_is_a_question_or_a_noun_with_a_verb() {
    for command in presented().get_subcommands() {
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
fn every_example_is_valid() {
    for line in leaves().iter().flat_map(|(_, command)| examples(command)) {
        assert!(parse(&line).is_ok(), "{line}");
    }
}

#[test]
fn synonyms_plurals_and_the_order_of_flags_do_not_change_a_command() {
    for (typed, shown) in [
        ("--dry-run users --org acme disable bo", "user suspend bo --dry-run"),
        ("user delete bo --propose", "user remove bo --propose"),
        ("app register erp", "application create erp"),
        ("access-group deactivate Kiosk", "access-group suspend Kiosk"),
        ("review delete q4", "review remove q4"),
        ("stores view north-7", "store show north-7"),
        ("--dry-run import users a.csv", "import users a.csv --dry-run"),
        ("import --json jobs", "import jobs"),
        ("user-group member add Leads bo", "user-group members add Leads bo"),
        ("user move bo --to-place zone:east", "user move bo --to zone:east"),
    ] {
        let [typed, shown] = [typed, shown].map(|line| parse(line).expect(line));
        assert_eq!((typed.verb, typed.mode), (shown.verb, shown.mode));
    }
}

#[test]
fn a_file_may_have_the_name_of_a_subcommand() {
    let Some(Verb::Subcommand(import)) = parse("import users jobs").unwrap().verb else { panic!() };
    assert_eq!(import.as_import().and_then(|args| args.file.as_deref()), Some(Path::new("jobs")));
}

#[test]
fn a_flag_of_a_change_is_never_ignored() {
    let fake = Fake::acme();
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
        "schedule cancel 1 --when 2h",
        "explain ada GET /v2/customers --if 'store suspend north-8 --when 2h'",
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
        ("allocate north-7", "`bailiwick store allocate`"),
        ("suspend user bo", "`bailiwick user suspend`"),
        ("apply acme.yaml", "`bailiwick policy apply`"),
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
