//! An auditor reads everything and changes nothing.

use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::access_rules::rules::{shop, signed_in};
use crate::tests::in_acme::{done, run};

fn audited_shop() -> Fake {
    let fake = shop();
    done(&fake, "permission-set create Auditor --grant 'Administration/*=view'");
    done(&fake, "user create aud --place org --set Auditor");
    done(&fake, "credential create user aud-key --user aud");
    done(&fake, "credential create user ada-key --user ada");
    fake
}

#[test]
fn an_auditor_reads_what_an_owner_reads_even_from_before_their_appointment() {
    let fake = audited_shop();
    let before_appointment = fake.revision().0 - 4;
    done(&fake, "user remove kim --reason theft");

    let [auditor, owner] = ["aud", "ada"].map(|user| signed_in(fake.copy(), user));
    for read in [
        "user list",
        "user show max",
        "rule list",
        "audit list --limit 100",
        "export org",
        "policy lint",
        "policy matrix users",
        "directory list",
        "who-can refund/issue",
    ] {
        assert_eq!(done(&auditor, read).stdout, done(&owner, read).stdout, "{read}");
    }

    let past = format!("who-can refund/issue --at at_exactly={before_appointment}");
    assert!(done(&auditor, &past).stdout.contains("kim"));
}

#[test]
fn an_auditor_changes_nothing() {
    let auditor = signed_in(audited_shop(), "aud");
    let before = auditor.org("acme");

    for change in [
        "user remove kim",
        "user suspend kim",
        "user invite kim",
        "user create new --place org",
        "user sets add kim Auditor --place store:north-7",
        "user-group members remove Cashiers kim",
        "rule remove till-refund",
        "store suspend north-7",
    ] {
        assert_eq!(run(&auditor, change).exit, Exit::Failed, "{change}");
    }
    assert!(before.users.values().eq(auditor.org("acme").users.values()));
}

#[test]
fn a_named_sub_module_overrides_the_wildcard_of_its_module() {
    let fake = shop();
    let grants = "--grant 'Administration/*=V' --grant Administration/Stores=VE";
    done(&fake, &format!("permission-set create Desk {grants}"));

    let org = fake.org("acme");
    let actions = org.sets["desk"].grants.iter().map(|grant| grant.actions.to_string());
    assert_eq!(actions.clone().count(), 12);
    assert_eq!(actions.filter(|it| it.contains('E')).count(), 1);

    assert_eq!(run(&fake, "permission-set create Odd --grant 'Nothing/*=V'").exit, Exit::Failed);
}
