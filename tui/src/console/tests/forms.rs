//! Forms: suggestions, validation, and the typed arguments that they pass to the handlers.

use std::collections::BTreeSet;

use bailiwick_policy::command::{Command, PutMode, StoreRow};

use super::changes::{assert_shows, title};
use super::driver::{Driver, event_of};
use super::records::{id, staffed};
use super::shell::click;
use super::world::ORG;
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::effect::Msg;
use crate::console::screen::{View, go};
use crate::console::text_input::TextInput;
use crate::console::widgets::dialog::{Form, Overlay};
use crate::console::widgets::form::field::Argument;

/// A valid text for a line. No two labels get the same, so that swapped arguments are noticed.
fn sample(label: &str) -> String {
    let text = match label {
        "id" => "7",
        "--place" => "zone:north",
        "--widen-to" => "zone:south",
        "--from" => "2d",
        "--from-place" => "zone:north",
        "--to-place" => "zone:south",
        "--until" => "30d",
        "--due" => "14d",
        "--overlap" => "Revoke now",
        "--key-ttl" => "90d",
        "--ttl" => "8h",
        "--approval" => "required",
        "--least-privilege-registration" => "off",
        "--service-account" | "--allow-search" | "--overlapping-places-only" => "on",
        "--kind" => "user",
        "--email-verification" => "vouched",
        "--at" => "at_exactly=3",
        "--default" => "currency=GBP",
        "--label" => "state=TX",
        "--provider" => "none",
        "--reactivate" | "--emails" => "on",
        "--with-sets" | "--org-wide-users" => "off",
        "--resume" => "01HF7YAT00ABCDEFGHJKMNPQRS",
        "--role" | "--scope" => "first,second",
        // An issuer has exactly one subject claim.
        "--till" | "--application" => "",
        _ => return format!("some-{}", label.trim_start_matches('-')),
    };
    text.to_owned()
}

/// Fills in and submits a form. Returns the subcommand that it requests, which is not run.
fn submit(driver: &mut Driver, mut form: Form) -> Invocation {
    for ((field, initial), input) in form.lines.iter().zip(&mut form.inputs) {
        let label = &match field.argument {
            Argument::Flag(flag) | Argument::Switch(flag) => flag.to_owned(),
            Argument::Positional if field.label.ends_with("ID") => "id".to_owned(),
            Argument::Positional => field.label.to_lowercase().replace(' ', "-"),
        };
        if form.only_changed && *label == "--type" {
            *input = TextInput::new(if initial == "admin" { "standard" } else { "admin" });
        } else if initial.is_empty() || form.only_changed && *label != "--class" {
            *input = TextInput::new(sample(label));
        }
    }
    let submitted = (form.submit.0)(&mut driver.model, &form, &mut Vec::new());
    assert_eq!(submitted, Ok(()), "{}", form.title);
    let mut asked = std::mem::take(&mut driver.model.asked).into_iter();
    asked.next().expect("a request").1.request.command
}

#[test]
fn every_form_shows_the_command_line_of_its_typed_arguments() {
    let mut driver = Driver::over(staffed());
    let mut seen = BTreeSet::new();
    for view in View::ALL {
        let everywhere = ["w", "W", "c"].into_iter().filter(|_| *view == View::Cluster);
        let own = view.screen().keys.iter().filter_map(|binding| binding.keys.split(' ').next());
        for key in own.chain(everywhere).filter(|key| key.len() == 1 && *key != "d") {
            driver.model.overlay = None;
            driver.model.stage.edits.clear();
            go(&mut driver.model, *view);
            driver.seconds(1).press(key);
            if matches!(driver.model.overlay, Some(Overlay::Picker(_))) {
                driver.press("enter");
            }
            let Some(Overlay::Form(form)) = driver.model.overlay.take() else { continue };
            if form.builder.is_none() {
                continue;
            }
            let command = submit(&mut driver, *form);
            let Ok(Parsed::Command(parsed)) = Invocation::parse(command.words.clone()) else {
                panic!("{:?} is not a valid command line", command.words)
            };
            assert_eq!(parsed, command);
            seen.insert(command.words.join(" "));
        }
    }
    assert!(seen.len() >= 40, "only {} forms were opened: {seen:#?}", seen.len());
}

#[test]
fn an_invalid_field_keeps_the_form_open_and_is_named_in_the_error() {
    let mut driver = Driver::over(staffed());
    driver.press("3 n").type_text("zoe").press("enter enter");
    driver.type_text("x").press("enter enter enter");
    let Some(Overlay::Form(form)) = &driver.model.overlay else { panic!("{}", driver.screen()) };
    let error = form.error.as_deref().unwrap_or_default();
    assert!(error == "Places: no store, zone or concept has the code `x`", "{error}");
    assert!(driver.model.asked.is_empty() && driver.model.stage.edits.is_empty());
}

#[test]
fn an_id_that_matches_a_subcommand_is_not_parsed_as_one() {
    let mut driver = Driver::over(staffed());
    driver.press("3 n").type_text("import").press("enter enter").type_text("org");
    driver.press("enter enter enter");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
    assert!(driver.model.jobs.words.is_empty(), "{:?}", driver.model.jobs.words);
}

/// The form that assigns Store desk to Mia, whose places are in the focused field.
fn assigning() -> Driver {
    let mut driver = Driver::over(staffed());
    driver.press("3 /").type_text("mia").press("enter a").type_text("store desk").press("enter");
    driver
}

fn focused_text(driver: &Driver) -> String {
    let Some(Overlay::Form(form)) = &driver.model.overlay else { panic!("{}", driver.screen()) };
    form.text(form.focus).to_owned()
}

#[test]
fn forms_accept_bare_place_codes_and_informal_dates() {
    // The clock is at Sunday, 22 November 2026.
    for (places, until, ending) in [
        ("north", "next monday", "in zone North of England until 23 November"),
        ("north-4, north-8,", "26 March", "and Cardiff Church Street until 26 March"),
        ("outlet", "3mo", "in concept Outlet until 20 February"),
    ] {
        let mut driver = assigning();
        driver.type_text(places).press("enter").type_text(until);
        let (_, end) = ending.split_once(" until ").expect("an end");
        assert_shows(&driver, &["Places", "Until", &format!("→ until {end}")]);
        driver.press("enter");
        let title = title(&driver);
        assert!(
            title.starts_with("Give Mia Hart Store desk") && title.ends_with(ending),
            "{title}"
        );
    }
}

#[test]
fn keys_typed_ahead_wait_for_a_place_to_be_looked_up() {
    let mut driver = assigning();
    for key in "n o r t h - 4 enter 8 h enter p".split(' ') {
        driver.send(Msg::Input(event_of(key)));
    }
    assert!(driver.model.asked.is_empty());
    driver.settle();
    assert!(title(&driver).contains(" at Norwich Church Street until "), "{}", title(&driver));
    assert_eq!(driver.model.view, View::Pending);
}

#[test]
fn a_code_shared_by_a_zone_and_a_store_is_rejected_as_ambiguous() {
    let mut driver = assigning();
    let rows = vec![StoreRow { name: Some(id("North")), ..StoreRow::new(id("north")) }];
    driver.world.given(Command::PutStores { org: id(ORG), mode: PutMode::Create, rows });
    driver.type_text("north").press("enter enter");
    assert_shows(&driver, &["`north` is ambiguous: write `zone:north` or `store:north`"]);
    assert!(driver.model.stage.edits.is_empty());
}

#[test]
fn suggestions_complete_each_value_of_a_list() {
    let mut driver = assigning();
    driver.type_text("engl");
    assert_shows(&driver, &["North of England", "tab Complete"]);
    driver.press("tab").type_text(", flgshp").press("down enter");
    assert_eq!(focused_text(&driver), "zone:north,concept:flagship");
    // This store is not among the first rows of the list.
    driver.type_text(",west-9");
    click(&mut driver, "store:west-99");
    assert_eq!(focused_text(&driver), "zone:north,concept:flagship,store:west-99");
    click(&mut driver, "Until");
    assert_eq!(focused_text(&driver), "");
}

#[test]
fn a_mistake_is_explained_while_typing_and_its_field_gets_the_focus() {
    let mut driver = assigning();
    driver.press("enter").type_text("soon");
    assert_shows(&driver, &["▲ invalid time `soon`: expected a date"]);
    driver.press("ctrl-u").type_text("2020-01-01");
    assert_shows(&driver, &["▲ 2020-01-01 is in the past"]);
    driver.press("ctrl-u backtab").type_text("qqq").press("enter");
    assert_shows(&driver, &["✗ Places: no store, zone or concept has the code `qqq`"]);
    driver.press("enter");
    assert_eq!(focused_text(&driver), "qqq");
}

#[test]
fn a_picker_finds_an_abbreviation() {
    let mut driver = Driver::over(staffed());
    driver.press("2 a").type_text("slfchk").press("enter");
    assert_eq!(title(&driver), "Allocate Self-checkout to 1 store");
}

#[test]
fn tab_completes_a_path() {
    let root = tempfile::tempdir().expect("a directory");
    std::fs::create_dir(root.path().join("imports")).expect("a subdirectory");
    std::fs::write(root.path().join("imports/stores.csv"), "code\n").expect("a file");
    let root = root.path().display();
    let mut driver = Driver::settled();
    driver.press(":jobs i enter").type_text(&format!("{root}/im")).press("tab tab");
    assert_eq!(focused_text(&driver), format!("{root}/imports/stores.csv"));
}

#[test]
fn enter_takes_the_only_suggestion_and_shows_one_of_several() {
    let typed_after_enter = |text: &str| {
        let mut driver = Driver::over(staffed());
        driver.press("3 n z enter Z enter").type_text(text).press("enter");
        let Some(Overlay::Form(form)) = &driver.model.overlay else { panic!("no form") };
        let place = form.lines.iter().position(|(field, _)| field.label == "Places").unwrap();
        (form.inputs[place].value().to_owned(), form.focus == place)
    };

    assert_eq!(typed_after_enter("flagsh"), ("concept:flagship".to_owned(), false));
    assert_eq!(typed_after_enter("north-4"), ("north-4".to_owned(), false));
    assert_eq!(typed_after_enter("nor"), ("zone:north".to_owned(), true));
}

#[test]
fn an_action_is_found_as_its_rule_spells_it() {
    let mut driver = super::limits::shop();
    driver.press("x").type_text("ines").press("enter").type_text("payback/is").press("enter enter");
    assert_shows(driver.seconds(1), &["Can user:ines issue payback"]);

    driver.press("esc W").seconds(1).type_text("payback/issue").seconds(1);
    assert!(!driver.screen().contains("Nothing matches"), "{}", driver.screen());
}
