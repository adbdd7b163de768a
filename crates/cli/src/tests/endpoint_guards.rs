//! Endpoints, cells and rows that would grant access without saying so.

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{assert_has, file};

fn apply(fake: &Fake, text: &str) -> String {
    format!("policy apply {} --yes", file(fake, "policy.yaml", text))
}

#[test]
fn ag_41_each_command_that_uncovers_a_broader_endpoint_names_the_flag_that_forces_it() {
    let commands: [fn(&Fake) -> String; 3] = [
        |_| "endpoint remove GET /orders/export --yes".to_owned(),
        |fake| format!("undo {} --yes", fake.revision()),
        |fake| {
            let kept = "endpoints: {'GET /orders/{id}': {open: true}}";
            format!("{} --prune", apply(fake, kept))
        },
    ];

    for command in commands {
        let fake = Fake::acme();
        done(&fake, "endpoint create GET /orders/{id} --open --yes");
        done(&fake, "endpoint create GET /orders/export --resource Customer --yes");
        let line = command(&fake);

        let seen = run(&fake, &line);
        assert_eq!(seen.exit, Exit::Failed, "{line}");
        assert_has(&seen.stderr, "add --force");
        done(&fake, "endpoint show GET /orders/export");

        done(&fake, &format!("{line} --force"));
        assert_eq!(run(&fake, "endpoint show GET /orders/export").exit, Exit::Failed, "{line}");
    }
}

#[test]
fn a_request_that_selects_no_row_is_explained_by_its_property_rather_than_a_scope() {
    let fake = Fake::acme();
    done(&fake, "user create kit --place org --yes");
    done(&fake, "access-control entity create sale");
    let rows = "--row 'void[resource.paid=true]=sale.sale_manage' --row void=sale.sale_read";
    done(&fake, &format!("access-control entity actions set sale {rows} --yes"));

    assert_has(&run(&fake, "explain user:kit sale/void").stdout, "paid is missing");
}

#[test]
fn ag_6_a_mistyped_exception_is_refused_and_an_export_marks_an_absent_one() {
    let group = |name: &str, list: &str, endpoint: &str| {
        let cell = format!("{{levels: Write, {list}: ['{endpoint}']}}");
        format!("access-groups: {{desk: {{name: {name}, grants: {{Customer: {{data: {cell}}}}}}}}}")
    };
    let fake = Fake::acme();

    let seen = run(&fake, &apply(&fake, &group("Desk", "except", "POST /v2/custmers")));
    assert_eq!(seen.exit, Exit::Failed);
    assert_has(&seen.stderr, "`POST /v2/custmers` is not an endpoint of this resource");

    done(&fake, &apply(&fake, &group("Desk", "except", "POST /v2/customers")));
    done(&fake, &apply(&fake, &group("Desk", "except-absent", "POST /v2/gone")));
    done(&fake, &apply(&fake, &group("Counter", "except", "POST /v2/gone")));

    let other = Fake::acme();
    done(&other, &apply(&other, &done(&fake, "export org").stdout));
    assert_has(&done(&other, "export org").stdout, "except-absent");
}
