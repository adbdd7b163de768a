//! Forms pass typed arguments to the handlers, and show the equivalent command line.

use std::collections::BTreeSet;

use super::driver::Driver;
use super::records::staffed;
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::screen::{View, go};
use crate::console::text_input::TextInput;
use crate::console::widgets::dialog::{Form, Overlay};

/// A valid text for a line. No two labels get the same, so that swapped arguments are noticed.
fn sample(label: &str) -> String {
    let text = match label {
        "id" => "7",
        "--place" => "zone:north",
        "--until" => "30d",
        "--key-ttl" => "90d",
        "--approval" => "required",
        "--least-privilege-registration" => "off",
        "--kind" => "user",
        "--at" => "at_exactly=3",
        "--map" => "code=Store No, name=Town",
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
    for ((label, initial), input) in form.lines.iter().zip(&mut form.inputs) {
        if form.only_changed && *label == "--type" {
            *input = TextInput::new(if initial == "admin" { "standard" } else { "admin" });
        } else if initial.is_empty() || form.only_changed && *label != "--class" {
            *input = TextInput::new(sample(label));
        }
    }
    let submitted = (form.submit)(&mut driver.model, &form, &mut Vec::new());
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
fn an_invalid_line_keeps_the_form_open_and_is_named() {
    let mut driver = Driver::over(staffed());
    driver.press("4 n").type_text("zoe").press("enter enter enter enter");
    driver.type_text("x").press("enter");
    let Some(Overlay::Form(form)) = &driver.model.overlay else { panic!("{}", driver.screen()) };
    let error = form.error.as_deref().unwrap_or_default();
    assert!(error.starts_with("invalid value `") && error.contains("` for `place`"), "{error}");
    assert!(driver.model.asked.is_empty() && driver.model.stage.edits.is_empty());
}

#[test]
fn a_record_named_like_a_subcommand_is_not_taken_for_one() {
    let mut driver = Driver::over(staffed());
    driver.press("4 n").type_text("import").press("enter enter enter enter enter");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
    assert!(driver.model.jobs.words.is_empty(), "{:?}", driver.model.jobs.words);
}
