//! Compares the tables of `policy-file.md` with the fields that the parsers accept.

use bailiwick_policy::action_table::{Condition, Row};
use bailiwick_policy::exclusion::Exclusion;
use bailiwick_policy::model::issuer::{
    Algorithm, Issuer, KeyNumbers, KeySource, PublicKey, SignIn, TokenSubject,
};
use bailiwick_policy::model::people::Designation;
use bailiwick_policy::report::document::*;
use bailiwick_tests::tidy::has_word;

use super::page::{Page, code_blocks};
use super::source::{self, accepted_names};

const PAGE: &str = "policy-file.md";

/// The heading, the type's name and the type's fields.
fn part<T: serde::de::DeserializeOwned>(heading: &str) -> (&str, &str, &[&str]) {
    let name = std::any::type_name::<T>().rsplit("::").next().expect("a name");
    (heading, name, accepted_names::<T>())
}

#[test]
fn every_section_and_field_is_listed() {
    let page = Page::read(PAGE);
    let parts = [
        part::<PolicyFile>("Sections"),
        part::<OrgInFile>("org"),
        part::<Issuer>("Issuers"),
        part::<IssuerOptionsInFile>("Issuer options"),
        part::<SignIn>("Sign-in client"),
        part::<PublicKey>("Public keys"),
        part::<ZoneInFile>("zones and concepts"),
        part::<ConceptInFile>("zones and concepts"),
        part::<EndpointInFile>("endpoints"),
        part::<GroupInFile>("access-groups"),
        part::<Cells>("Cells"),
        part::<NarrowedCell>("Narrowed cells"),
        part::<ScopeInFile>("scopes"),
        part::<ActionTablePart>("action-tables"),
        part::<Row>("Action rows"),
        part::<Condition>("Conditions"),
        part::<Exclusion>("exclusions"),
        part::<ControlInFile>("access-controls"),
        part::<UserGroupInFile>("user-groups"),
        part::<RuleInFile>("rules"),
        part::<SetInFile>("permission-sets"),
        part::<RoleInFile>("roles"),
        part::<StoreInFile>("stores"),
        part::<DetailsInFile>("Store details"),
        part::<TillInFile>("Tills"),
        part::<UserInFile>("users"),
        part::<Designation>("Designation"),
        part::<ProfileInFile>("User profile"),
        part::<ApplicationInFile>("applications"),
        part::<AssignedPart>("Assignments"),
    ];
    for (heading, _, fields) in parts {
        page.assert_lists(heading, fields);
    }

    let code = source::read("crates/report/src/document/parts.rs");
    for word in code.split(|c: char| !c.is_alphanumeric()) {
        if word.ends_with("InFile") && word != "InFile" {
            assert!(parts.iter().any(|(_, name, _)| *name == word), "`{word}` is undocumented");
        }
    }
    for (heading, _, variants) in [
        part::<KeySource>("Issuers"),
        part::<TokenSubject>("Issuers"),
        part::<Algorithm>("Issuers"),
        part::<KeyNumbers>("Public keys"),
    ] {
        let section = page.section(heading);
        assert!(variants.iter().all(|variant| has_word(&section, variant)), "{variants:?}");
    }
}

#[test]
fn every_field_of_a_test_is_listed() {
    let code = source::read("crates/admin/src/policy_tests/case.rs");
    let fields = source::fields(&source::body(&code, "struct TestCase"));
    let keys = fields.iter().map(|field| field.key().replace('_', "-"));
    Page::read(PAGE).assert_lists("Test fields", keys);
}

/// `scripts/page` applies the example.
#[test]
fn the_example_has_every_section() {
    let section = Page::read(PAGE).section("Example");
    let (_, example) = code_blocks(&section)[0];
    // A file with `selection` cannot have most of the other sections.
    for name in accepted_names::<PolicyFile>().iter().filter(|name| **name != "selection") {
        assert!(example.contains(&format!("\n{name}:\n")), "the example lacks `{name}`");
    }
}
