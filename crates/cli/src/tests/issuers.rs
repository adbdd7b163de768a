//! The options of issuers on the command line.

use serde_json::{Value, json};

use super::{Seen, shelled};
use crate::exit::Exit;
use crate::testing::Fake;

const SET: &str = "org issuer set login --issuer https://login.example.com/ --user email";

fn acme() -> Fake {
    let fake = Fake::acme();
    expect(&fake, Exit::Done, "cluster catalogue allow-host login.example.com");
    fake
}

#[track_caller]
fn expect(fake: &Fake, exit: Exit, line: &str) -> Seen {
    let seen = shelled(fake, &format!("--org acme {line}"));
    assert_eq!(seen.exit, exit, "{line}: {}{}", seen.stdout, seen.stderr);
    seen
}

fn show_fields(fake: &Fake, names: &[&str]) -> Value {
    let issuer = expect(fake, Exit::Done, "org issuer show login --json").json();
    names.iter().map(|name| issuer[*name].clone()).collect()
}

#[test]
fn options_are_set_kept_and_cleared() {
    let fake = acme();
    let options = ["email_verification", "audience_claim", "sign_in_client", "sign_in_scopes"];
    expect(&fake, Exit::Done, &format!("{SET} --audience api"));
    assert_eq!(show_fields(&fake, &options), json!(["required", "aud", null, []]));
    let url = "https://login.example.com/.well-known/openid-configuration";
    assert_eq!(show_fields(&fake, &["keys"]), json!([url]));

    let all = "--email-verification vouched --audience-claim cid --sign-in-client cli \
               --sign-in-scope email";
    let preview =
        expect(&fake, Exit::Done, &format!("--dry-run {SET} --audience api {all}")).stdout;
    assert!(preview.contains("issuer login email_verification: required → vouched"), "{preview}");
    expect(&fake, Exit::Done, &format!("{SET} --audience api {all}"));
    expect(&fake, Exit::Done, &format!("{SET} --audience web"));
    assert_eq!(show_fields(&fake, &options), json!(["vouched", "cid", "cli", ["email", "openid"]]));

    let cleared = "--audience api --audience-claim aud --sign-in-client ''";
    expect(&fake, Exit::Done, &format!("{SET} {cleared}"));
    assert_eq!(show_fields(&fake, &options), json!(["vouched", "aud", null, []]));
    assert!(expect(&fake, Exit::Failed, "org issuer show other").stderr.contains("not found"));
}

#[test]
fn only_an_issuer_for_sign_in_needs_no_audience() {
    let fake = acme();
    for wrong in ["", "--sign-in-client ''", "--audience api --sign-in-scope email"] {
        expect(&fake, Exit::Usage, &format!("{SET} {wrong}"));
    }
    expect(&fake, Exit::Done, &format!("{SET} --sign-in-client cli"));
    assert_eq!(show_fields(&fake, &["audiences"]), json!([["urn:bailiwick:sign-in-only:login"]]));
}
