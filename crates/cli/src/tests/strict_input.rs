//! Input that would be misread is refused instead.

use super::*;

#[test]
fn a_leeway_needs_a_unit() {
    let fake = Fake::acme();
    done(&fake, "cluster catalogue allow-host login.example.com");
    let set = |leeway: &str| {
        let issuer = "--issuer https://login.example.com/ --audience api --user email";
        let keys = "--keys https://login.example.com/jwks.json";
        bailiwick(&fake, &format!("org issuer set login {issuer} {keys} --leeway {leeway}"))
    };
    let bare = set("60");
    assert!(bare.exit == Exit::Usage && bare.stderr.contains("use `60s`"), "{bare:?}");
    assert_eq!(set("500ms").exit, Exit::Usage);
    for (leeway, seconds) in [("60s", 60), ("0", 0), ("30000", 30)] {
        assert_eq!(set(leeway).exit, Exit::Done);
        let listed = done(&fake, "org issuer list --json").json();
        assert_eq!(listed.pointer("/items/0/leeway_s"), Some(&seconds.into()));
    }
}

#[test]
fn a_catalogue_with_a_misspelled_field_is_refused_at_its_line() {
    let fake = Fake::acme();
    done(&fake, "cluster catalogue allow-host login.example.com");
    let text = done(&fake, "cluster catalogue show").stdout.replace("issuer_hosts", "isuer_hosts");
    let line = text.lines().position(|line| line.contains("isuer_hosts")).expect("the field") + 1;
    let path = fake.jobs.path().join("catalogue.json");
    std::fs::write(&path, text).expect("written");
    let before = fake.revision();
    let seen = bailiwick(&fake, &format!("cluster catalogue apply {}", path.display()));
    assert_eq!((seen.exit, fake.revision()), (Exit::Failed, before));
    let expected = format!("catalogue.json: line {line}, column 16: unknown field `isuer_hosts`");
    assert!(seen.stderr.contains(&expected), "{}", seen.stderr);
}
