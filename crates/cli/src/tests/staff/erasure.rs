//! The confirmation of `user erase`.

use crate::testing::Fake;
use crate::tests::{Exit, bailiwick, bailiwick_typing, done};

const ERASE: &str = "--org acme user erase bob";

#[test]
fn an_erasure_runs_only_after_the_id_is_typed() {
    let fake = Fake::acme();
    done(&fake, "--org acme user create bob --place org");
    let active = bailiwick_typing(&fake, ERASE, || panic!("nothing is asked"));
    assert!(active.stderr.contains("suspend or remove the user first"), "{}", active.stderr);
    done(&fake, "--org acme user suspend bob");

    assert_eq!(bailiwick(&fake, ERASE).exit, Exit::Usage);
    assert_eq!(bailiwick_typing(&fake, ERASE, || Ok("yes".to_owned())).exit, Exit::Failed);
    done(&fake, "--org acme --dry-run user erase bob");
    done(&fake, "--org acme user show bob");

    let erased = bailiwick_typing(&fake, ERASE, || Ok("bob\n".to_owned()));
    assert_eq!(erased.exit, Exit::Done, "{}", erased.stderr);
    assert_eq!(bailiwick(&fake, "--org acme user show bob").exit, Exit::Failed);
}

#[test]
fn the_preview_lists_what_else_an_erasure_would_blank() {
    let fake = Fake::acme();
    let run = |line: &str| done(&fake, &format!("--org acme {line}"));
    let entry = run("zone create far --name Far --reason Auditor --json").field("revision");
    run("user create bob --name Auditor --place org");
    run("user suspend bob");
    let preview = run("--dry-run user erase bob");
    let listed = format!("1 audit entry: r{entry}");
    assert!(format!("{}{}", preview.stdout, preview.stderr).contains(&listed), "{preview:?}");
}
