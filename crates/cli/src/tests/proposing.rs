//! Proposals on the command line: one person proposes a change, another approves or declines it, or
//! it is withdrawn.

use super::in_acme::done;
use super::{Exit, Seen, bailiwick, shelled};
use crate::testing::Fake;

fn as_(fake: Fake, who: &str) -> Fake {
    fake.acting_as(who.parse().expect("an id"))
}

/// Acme with two owners, Ada and Bob, each with a credential; approval is required.
fn checked() -> Fake {
    let fake = Fake::acme();
    for line in [
        "--org acme user create bob --type owner",
        "--org acme credential create owner ada-key --user ada",
        "--org acme credential create owner bob-key --user bob",
        "--org acme org settings --approval required",
    ] {
        let seen = bailiwick(&fake, line);
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
    as_(fake, "ada-key")
}

/// The id of the only proposal that waits.
#[track_caller]
fn waiting(fake: &Fake) -> String {
    let seen = bailiwick(fake, "--org acme proposal list --json");
    let items = seen.json()["items"].as_array().cloned().unwrap_or_default();
    assert_eq!(items.len(), 1, "{}", seen.stdout);
    items[0]["id"].as_str().expect("an id").to_owned()
}

fn group_of(fake: &Fake, store: &str) -> Option<String> {
    let seen = bailiwick(fake, &format!("--org acme store show {store} --json"));
    seen.json()["group"].as_str().map(str::to_owned)
}

#[track_caller]
fn refused(seen: &Seen, code: &str) {
    assert_eq!((seen.exit, seen.field("code")), (Exit::Failed, code.to_owned()), "{}", seen.stderr);
}

#[test]
fn a_unique_prefix_names_a_proposal() {
    let fake = checked();
    for store in ["north-7", "north-8"] {
        done(&fake, &format!("store allocate --group Instore {store} --propose"));
    }
    let listed = done(&fake, "proposal list --json").json();
    let [first, second] = [0, 1].map(|at| listed["items"][at]["id"].as_str().unwrap().to_owned());
    let common = first.bytes().zip(second.bytes()).take_while(|(a, b)| a == b).count();

    let ambiguous = bailiwick(&fake, &format!("proposal withdraw {}", &first[..common]));
    assert_eq!(ambiguous.exit, Exit::Usage);
    assert!(ambiguous.stderr.contains(&first) && ambiguous.stderr.contains(&second));
    refused(&bailiwick(&fake, "proposal show 7ZZZ --json"), "not_found");

    done(&fake, &format!("proposal withdraw {}", first[..=common].to_lowercase()));
    assert_eq!(waiting(&fake), second);
    assert_eq!(bailiwick(&fake, "proposal withdraw 0").exit, Exit::Usage, "too short");

    let fake = as_(fake, "bob-key");
    let approved = done(&fake, &format!("proposal approve {} --json", &second[..4]));
    assert_eq!(approved.field("proposal"), second);
}

#[test]
fn a_refused_change_can_be_proposed_with_the_same_request_id() {
    let fake = checked();
    let line = "access-group default clear --request-id 01HF7YAT00ABCDEFGHJKMNPQRS";
    assert_eq!(bailiwick(&fake, line).exit, Exit::Failed);
    let proposed = bailiwick(&fake, &format!("--propose {line}"));
    assert_eq!(proposed.exit, Exit::Done, "{}", proposed.stderr);
}

#[test]
fn a_change_is_refused_with_its_remedy_proposed_shown_and_approved() {
    let fake = checked();
    let direct = bailiwick(&fake, "store allocate --group Instore north-7");
    assert_eq!(direct.exit, Exit::Failed);
    assert!(
        direct.stderr.contains("approval_required") && direct.stderr.contains("add --propose"),
        "{}",
        direct.stderr
    );
    refused(
        &bailiwick(&fake, "store allocate --group Instore north-7 --json"),
        "approval_required",
    );

    let dry = bailiwick(&fake, "--propose --dry-run store allocate --group Instore north-7");
    assert!(
        dry.exit == Exit::Done
            && dry.stdout.contains("store:north-7")
            && dry.stdout.contains("nothing was changed"),
        "{}",
        dry.stdout
    );
    let none = bailiwick(&fake, "proposal list");
    assert_eq!((none.exit, none.stderr.as_str()), (Exit::Done, "no results\n"));

    let proposed = bailiwick(
        &fake,
        "--propose-for 2d store allocate --group Instore north-7 --reason spring_pilot",
    );
    let id = waiting(&fake);
    assert_eq!(proposed.exit, Exit::Done, "{}", proposed.stderr);
    assert!(
        proposed.stdout.contains(&format!("proposal {id} is awaiting approval"))
            && proposed.stdout.contains(&format!("bailiwick proposal approve {id}")),
        "{}",
        proposed.stdout
    );
    assert_eq!(group_of(&fake, "north-7"), None);
    let listed = bailiwick(&fake, "proposal list");
    assert!(
        listed.stdout.contains("allocate")
            && listed.stdout.contains("user:ada")
            && listed.stdout.contains("spring pilot"),
        "{}",
        listed.stdout
    );

    // Its maker sees what it would do, but can't approve it.
    let own = bailiwick(&fake, &format!("proposal show {id}"));
    assert!(
        own.exit == Exit::Done && own.stdout.contains("store:north-7"),
        "{}{}",
        own.stdout,
        own.stderr
    );
    refused(&bailiwick(&fake, &format!("proposal approve {id} --json")), "self_approval");

    let fake = as_(fake, "bob-key");
    let shown = bailiwick(&fake, &format!("proposal show {id} --json"));
    assert_eq!(
        (shown.field("command"), shown.field("proposed_by")),
        ("allocate".to_owned(), "user:ada".to_owned())
    );
    assert_eq!(shown.json()["preview"]["outcome"], "preview");
    let digest = shown.field("digest");
    assert!(!digest.is_empty() && digest != "null", "{digest}");
    let words = bailiwick(&fake, &format!("proposal show {id}"));
    assert!(
        words.stdout.contains(&digest)
            && words.stdout.contains("“spring pilot”")
            && words.stdout.contains("impact:"),
        "{}",
        words.stdout
    );
    refused(&bailiwick(&fake, &format!("proposal approve {id} --expect stale --json")), "conflict");
    let approved = bailiwick(&fake, &format!("proposal approve {id} --expect {digest} --json"));
    assert_eq!(
        (approved.exit, approved.field("proposal")),
        (Exit::Done, id.clone()),
        "{}",
        approved.stdout
    );
    assert_eq!(group_of(&fake, "north-7"), Some("Instore".to_owned()));
    refused(&bailiwick(&fake, &format!("proposal approve {id} --json")), "proposal_unknown");

    // The audit names both.
    let revision = fake.state.borrow().revision;
    let entry = bailiwick(&fake, &format!("audit show {revision}"));
    assert!(
        entry.stdout.contains("approve")
            && entry.stdout.contains("allocate by ada at ")
            && entry.stdout.contains("bob (bob-key)"),
        "{}",
        entry.stdout
    );
    assert_eq!(
        bailiwick(&fake, &format!("audit show {revision} --json")).json()["proposed"]["by"],
        "ada"
    );
    assert!(bailiwick(&fake, "audit list").stdout.contains("approve allocate by ada"));
}

#[test]
fn the_first_approver_of_a_request_sees_what_it_grants() {
    let fake = Fake::acme();
    for line in [
        "user create bob --type owner",
        "user create kim --name Kim --place store:north-7",
        "permission-set create Care --grant 'Member Care/Customer Profile=VE'",
        "credential create owner ada-key --user ada",
        "credential create owner bob-key --user bob",
        "credential create user kim-key --user kim",
        "org settings --approval required",
    ] {
        done(&fake, line);
    }
    let fake = as_(fake, "kim-key");
    done(&fake, "--propose user sets add kim Care --place store:north-7 --until 3d");

    let fake = as_(fake, "bob-key");
    let id = waiting(&fake);
    let shown = done(&fake, &format!("proposal show {id}")).stdout;
    assert!(shown.contains("change    give Kim Care at Hexham until"), "{shown}");
    assert!(shown.contains("gains permission Member Care/Customer Profile:edit"), "{shown}");

    let approved = done(&fake, &format!("proposal approve {id}")).stderr;
    assert!(approved.contains("gains permission"), "{approved}");
    assert!(approved.contains("a second person must approve"), "{approved}");
}

#[test]
fn a_proposal_is_declined_for_a_reason_or_withdrawn_by_its_maker() {
    let fake = checked();
    assert_eq!(bailiwick(&fake, "--propose access-group default set Instore").exit, Exit::Done);
    let id = waiting(&fake);
    let fake = as_(fake, "bob-key");
    refused(&bailiwick(&fake, &format!("proposal decline {id} --json")), "reason_required");
    refused(&bailiwick(&fake, &format!("proposal withdraw {id} --json")), "forbidden");
    let declined = bailiwick(&fake, &format!("proposal decline {id} --reason not_now"));
    assert_eq!(declined.exit, Exit::Done, "{}", declined.stderr);
    let fake = as_(fake, "ada-key");
    assert_eq!(bailiwick(&fake, "--propose access-group default set Instore").exit, Exit::Done);
    let id = waiting(&fake);
    assert_eq!(bailiwick(&fake, &format!("proposal withdraw {id}")).exit, Exit::Done);
    assert_eq!(bailiwick(&fake, "proposal list").stderr, "no results\n");
    let gone = bailiwick(&fake, &format!("proposal show {id}"));
    assert!(gone.exit == Exit::Failed && gone.stdout.is_empty(), "{}", gone.stdout);
}

#[test]
fn what_changes_nothing_of_an_org_is_not_proposed() {
    let fake = checked();
    for line in [
        "whoami",
        "store list",
        "org settings",
        "cluster add 4 --peer 10.0.0.4:1 --client 10.0.0.4:2",
        "user list",
        "proposal approve 01HF7YAT00ABCDEFGHJKMNPQRS",
    ] {
        let seen = bailiwick(&fake, &format!("--propose {line}"));
        assert_eq!(seen.exit, Exit::Usage, "{line}: {}{}", seen.stdout, seen.stderr);
    }
    assert!(fake.members.borrow().is_empty());
    let read_only = bailiwick(&fake, "--read-only --propose access-group default clear");
    assert!(
        read_only.exit != Exit::Done && bailiwick(&fake, "proposal list").stderr == "no results\n"
    );
    // Suspending needs no approval, and a change without effect makes no proposal.
    assert_eq!(bailiwick(&fake, "store suspend north-7").exit, Exit::Done);
    let same = bailiwick(&fake, "--propose access-group default set POS --json");
    assert_eq!(
        (same.exit, same.field("changed"), same.field("proposals")),
        (Exit::Done, "false".to_owned(), "[]".to_owned())
    );
}

#[test]
fn secrets_undo_and_files_are_proposed_as_well() {
    let fake = checked();
    let made = bailiwick(&fake, "--propose credential create enforcement-point gate --json");
    assert_eq!(made.exit, Exit::Done, "{}", made.stderr);
    let id = made.json()["proposals"][0].as_str().expect("an id").to_owned();
    assert!(made.field("token").starts_with("bw_"), "{}", made.stdout);
    let shown = bailiwick(&fake, &format!("proposal show {id} --json"));
    assert!(!shown.stdout.contains(&made.field("token")));
    let fake = as_(fake, "bob-key");
    assert_eq!(bailiwick(&fake, &format!("proposal approve {id}")).exit, Exit::Done);
    assert_eq!(bailiwick(&fake, "--propose store allocate --group Admin east-1").exit, Exit::Done);
    let id = waiting(&fake);
    let fake = as_(fake, "ada-key");
    assert_eq!(bailiwick(&fake, &format!("proposal approve {id}")).exit, Exit::Done);
    let revision = fake.state.borrow().revision;
    refused(&bailiwick(&fake, &format!("undo {revision} --json")), "approval_required");
    assert_eq!(bailiwick(&fake, &format!("--propose undo {revision}")).exit, Exit::Done);
    let id = waiting(&fake);
    let fake = as_(fake, "bob-key");
    assert_eq!(bailiwick(&fake, &format!("proposal approve {id}")).exit, Exit::Done);
    assert_eq!(group_of(&fake, "east-1"), None);

    let path = fake.jobs.path().join("zones.csv");
    std::fs::write(&path, "code,name\nwest,West\n").expect("written");
    let imported = bailiwick(&fake, &format!("--propose import zones {}", path.display()));
    assert!(
        imported.exit == Exit::Done && imported.stderr.contains("bailiwick proposal list"),
        "{}",
        imported.stderr
    );
    let id = waiting(&fake);
    assert_eq!(
        bailiwick(&as_(fake, "ada-key"), &format!("proposal approve {id}")).exit,
        Exit::Done
    );
}

#[test]
fn a_change_of_several_parts_is_proposed_unless_one_needs_another() {
    let fake = checked();
    let path = fake.jobs.path().join("zones.yaml");
    let zones: String = (0..1_000).map(|n| format!("  z{n}: {{name: Zone {n}}}\n")).collect();
    let propose = |zone: &str| {
        std::fs::write(&path, format!("zones:\n{zones}stores:\n  last: {{name: Last{zone}}}\n"))
            .expect("written");
        bailiwick(
            &fake,
            &format!(
                "--propose policy apply {} --request-id 01HF7YAT00ABCDEFGHJKMNPQRS",
                path.display()
            ),
        )
    };
    let needs = propose(", zone: z0");
    assert!(
        needs.exit == Exit::Failed && needs.stderr.contains("part 2 may depend on an earlier part"),
        "{}",
        needs.stderr
    );
    assert_eq!(bailiwick(&fake, "proposal list").stderr, "no results\n");
    let proposed = propose("");
    assert!(
        proposed.exit == Exit::Done && proposed.stderr.contains("approve them in this order"),
        "{}",
        proposed.stderr
    );
    assert_eq!(propose("").stdout, proposed.stdout, "a retry names both parts");
}

#[test]
fn approval_is_a_switch_of_the_org() {
    let fake = Fake::acme();
    let alone = bailiwick(&fake, "--org acme org settings --approval required");
    assert!(
        alone.exit == Exit::Failed
            && alone.stderr.contains("approvers_required")
            && alone.stderr.contains("bailiwick user edit"),
        "{}",
        alone.stderr
    );
    assert!(
        bailiwick(&fake, "--org acme org settings")
            .stdout
            .contains("approval                      off")
    );
    let bad = shelled(&fake, "--org acme org settings --approval perhaps");
    assert!(
        bad.exit == Exit::Usage && bad.stderr.contains("`required` or `off`"),
        "{}",
        bad.stderr
    );
    let fake = checked();
    assert_eq!(bailiwick(&fake, "org settings --json").field("approval"), "required");
    refused(&bailiwick(&fake, "org settings --approval off --json"), "approval_required");
    let proposed = bailiwick(&fake, "--propose org settings --approval off");
    assert_eq!(proposed.exit, Exit::Done, "{}", proposed.stderr);
    let id = waiting(&fake);
    let fake = as_(fake, "bob-key");
    assert_eq!(bailiwick(&fake, &format!("proposal approve {id}")).exit, Exit::Done);
    assert_eq!(bailiwick(&fake, "access-group default set Instore").exit, Exit::Done);
}

#[test]
fn approving_tells_the_impact_asks_for_a_large_loss_and_holds_to_what_was_told() {
    let fake = checked();
    assert_eq!(bailiwick(&fake, "--propose access-group default clear").exit, Exit::Done);
    let id = waiting(&fake);
    let own = bailiwick(&fake, &format!("proposal show {id} --json")).field("digest");
    let fake = as_(fake, "bob-key");
    let no =
        super::bailiwick_typing(&fake, &format!("proposal approve {id}"), || Ok("no\n".to_owned()));
    assert!(
        no.exit == Exit::Failed
            && no.stderr.contains("3 stores and 1 till: POS → no group")
            && no.stderr.contains("cancelled"),
        "{}",
        no.stderr
    );
    let shown = bailiwick(&fake, &format!("proposal show {id} --json")).field("digest");
    assert_eq!(shown, own, "whoever proposes can say what is to be approved");
    let approved = bailiwick(&fake, &format!("proposal approve {id}"));
    assert!(
        approved.exit == Exit::Done && approved.stderr.contains("impact:"),
        "{}",
        approved.stderr
    );
    assert_eq!(
        fake.arrived.borrow().last().and_then(|request| request.expect.clone()),
        Some(shown)
    );
}

#[test]
fn an_import_tells_the_impact_and_asks_for_a_large_loss() {
    let fake = Fake::acme();
    bailiwick(&fake, "access-group create Kiosk");
    let path = fake.jobs.path().join("given.csv");
    std::fs::write(&path, "store,access_group\nnorth-7,Kiosk\nnorth-8,Kiosk\n").expect("written");
    let line = format!("bailiwick import allocations {}", path.display());
    let words = || super::help::shell(&line);
    let no = super::words_of(&fake, words(), Some(|| Ok("\n".to_owned())));
    assert!(
        no.exit == Exit::Failed
            && no.stderr.contains("POS → Kiosk")
            && no.stderr.contains("cancelled"),
        "{}",
        no.stderr
    );
    assert_eq!(group_of(&fake, "north-7"), None);
    let done = super::words_of(&fake, words(), None);
    assert!(done.exit == Exit::Done && done.stderr.contains("POS → Kiosk"), "{}", done.stderr);
    assert_eq!(group_of(&fake, "north-7"), Some("kiosk".to_owned()));
}

#[test]
fn a_suspension_that_voids_a_proposal_does_not_settle_it() {
    let fake = checked();
    let done = |fake: &Fake, line: &str| super::done(fake, &format!("--org acme {line}"));
    done(&fake, "--propose access-group default set Admin");
    let fake = as_(fake, "bob-key");
    let revision = done(&fake, "user suspend ada --json").field("revision");
    let entry = done(&fake, &format!("audit show {revision} --json")).json();
    assert!(entry["proposed"].is_null() && entry.to_string().contains("proposal"), "{entry}");
}
