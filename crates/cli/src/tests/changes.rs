//! Changes: what is printed, what a retry finds, what is refused before anything is sent.

use std::io::Write;
use std::os::fd::AsRawFd;
use std::time::{Duration, SystemTime};

use bailiwick_client::Credential;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::tls::KeyFiles;

use super::{Exit, bailiwick, done};
use crate::api::{CallError, SubmitOutcome};
use crate::run::start::reminder;
use crate::testing::Fake;
use crate::write::secret::INTERRUPTED;

#[test]
fn an_edit_that_copies_values_depends_on_the_revision_that_it_read() {
    let fake = Fake::acme();
    done(&fake, "--org acme access-group create Kiosk --grant Customer=Write");
    let org = fake.org("acme");
    let narrow = "access-group edit Kiosk --only Customer=POST_/v2/customers";
    for (line, read) in [
        (narrow, org.group("Kiosk").map(|group| group.meta.revision)),
        ("user edit ada --mobile 123", org.users.get("ada").map(|user| user.meta.revision)),
    ] {
        done(&fake, &format!("--org acme {line}"));
        let sent = fake.arrived.borrow().last().expect("a request").reads.clone();
        let revisions: Vec<_> = sent.into_iter().map(|(_, revision)| revision).collect();
        assert_eq!(revisions, [read.expect("the object")], "{line}");
    }
}

#[test]
fn a_write_prints_revision_and_receipt() {
    let fake = Fake::acme();
    let next = fake.state.borrow().revision.0 + 1;
    let seen = bailiwick(&fake, "store allocate --group Instore north-7 east-1");
    let summary = "done: allocate Instore to east-1 and north-7";
    assert_eq!(
        (seen.exit, seen.stdout),
        (Exit::Done, format!("revision {next} · receipt test.1.{next}\n{summary}\n"))
    );
    let again = bailiwick(&fake, "store allocate --group Instore north-7 --json");
    assert_eq!(
        (again.field("outcome"), again.field("changed"), again.field("receipt")),
        ("committed".to_owned(), "false".to_owned(), format!("test.1.{next}"))
    );
}

/// A node that lags behind doesn't know yet what the command before has changed through another
/// one.
#[test]
fn a_change_is_made_from_the_newest_state() {
    let fake = Fake::acme();
    done(&fake, "user create bob --place org");
    fake.behind.set(Some(fake.state.borrow().clone()));
    let file = |name: &str, text: &str| {
        let path = fake.jobs.path().join(name);
        std::fs::write(&path, text).expect("written");
        path.display().to_string()
    };

    done(&fake, "user edit bob --first Robert");
    done(&fake, "user edit bob --last Smith");
    let profile = fake.org("acme").users.get("bob").expect("bob").more().profile.clone();
    assert_eq!(
        (profile.first.as_deref(), profile.last.as_deref()),
        (Some("Robert"), Some("Smith"))
    );

    done(&fake, "access-group create Kiosk --grant Customer=R");
    done(&fake, "store allocate --group Kiosk north-7");
    done(&fake, "store allocate --group Admin --from-group Kiosk");
    done(&fake, "access-group default set Kiosk");
    done(
        &fake,
        &format!(
            "import allocations {}",
            file("a.csv", "code,access_group,via\nnorth-8,Kiosk,default\n")
        ),
    );

    done(&fake, "cluster catalogue allow-host login.example.com");
    done(&fake, "cluster catalogue allow-host id.example.com");
    let hosts = fake.state.borrow().platform.issuer_hosts.clone();
    assert!(
        ["login.example.com", "id.example.com"]
            .iter()
            .all(|host| hosts.iter().any(|allowed| **allowed == **host)),
        "{hosts:?}"
    );

    done(&fake, "org create west --name West --owner wes");
    done(
        &fake,
        &format!("--org west policy apply {}", file("west.yaml", "entities:\n  gift: Gift\n")),
    );
}

#[test]
fn a_lawful_no_has_its_code_its_examples_and_its_remedy() {
    let fake = Fake::acme();
    let seen = bailiwick(&fake, "store allocate --group POS nowhere --json");
    assert_eq!(
        (seen.exit, seen.field("outcome"), seen.field("code")),
        (Exit::Failed, "rejected".to_owned(), "store_unknown".to_owned())
    );
    let text = bailiwick(&fake, "store allocate --group Nobody north-7");
    assert!(
        text.stderr.starts_with("rejected: group_unknown: ") && text.stdout.is_empty(),
        "{}",
        text.stderr
    );
}

#[test]
fn ag_24_a_till_is_refused_by_the_cluster() {
    let fake = Fake::acme();
    let seen = bailiwick(&fake, "store allocate --group POS north-7/t1 --json");
    assert_eq!(
        (seen.exit, seen.field("code")),
        (Exit::Failed, "till_override_forbidden".to_owned())
    );
}

#[test]
fn what_is_not_known_is_said_with_the_id_to_ask_by() {
    let fake = Fake::acme();
    fake.writes
        .borrow_mut()
        .push_back(Some(SubmitOutcome::Unknown("the node went away".to_owned())));
    let id = "01HF7YAT00ABCDEFGHJKMNPQRS";
    let seen = bailiwick(&fake, &format!("access-group default clear --request-id {id}"));
    assert_eq!(seen.exit, Exit::Unknown);
    let given: RequestId = id.parse().expect("a ULID");
    let is_told = |sent: &RequestId| {
        sent.0 >> 32 == given.0 >> 32 && seen.stderr.contains(&format!("--request-id {sent}"))
    };
    assert!(
        matches!(fake.ids().as_slice(), [sent] if is_told(sent)),
        "{:?}: {}",
        fake.ids(),
        seen.stderr
    );
}

#[test]
fn the_id_that_is_told_is_the_one_in_the_audit_and_finds_the_outcome() {
    let fake = Fake::acme();
    for line in
        ["store allocate --group Instore north-7", "store allocate --group Instore --zone east"]
    {
        let told = |id: &str| done(&fake, &format!("{line} --json --request-id {id}")).json();
        let first = told("01HF7YAT00ABCDEFGHJKMNPQRS");
        let id = first["request_id"].as_str().expect("an id");
        assert_eq!(
            fake.rows.borrow().last().map(|row| row.request_id.to_string()).as_deref(),
            Some(id),
            "{line}"
        );
        assert_eq!(told(id), first, "{line}");
    }
}

#[test]
fn an_id_that_another_command_had_is_no_reason_to_do_nothing() {
    let fake = Fake::acme();
    let create = |zone: &str| {
        done(
            &fake,
            &format!("zone create {zone} --name {zone} --request-id 01HF7YAT00ABCDEFGHJKMNPQRS"),
        )
        .stdout
    };
    let first = create("z0");
    assert_eq!(create("z0"), first, "the same command again applies once, and tells the same");
    assert_ne!(create("z1"), first);
    assert!(fake.org("acme").zones.contains_key("z1"));
}

#[test]
fn a_retry_finds_the_first_outcome_later_and_where_what_it_names_is_gone() {
    let fake = Fake::acme();
    done(&fake, "user create wid --place zone:north");
    done(&fake, "user-group create Night");
    let with_id = |line: &str| format!("{line} --request-id 01HF7YAT00ABCDEFGHJKMNPQRS");
    let join = with_id("user-group members add Night wid --until 7d");
    let first = done(&fake, &join).stdout;
    let fake = fake.later(60_000);
    assert_eq!(done(&fake, &join).stdout, first, "seven days end at another time by now");
    assert_ne!(done(&fake, &with_id("user-group members remove Night wid")).stdout, first);
    let remove = with_id("user-group remove Night");
    let first = done(&fake, &remove).stdout;
    assert_eq!(done(&fake, &remove).stdout, first);
    assert_eq!(bailiwick(&fake, "user-group remove Night").exit, Exit::Failed);
}

#[test]
fn a_retry_changes_nothing_that_others_have_changed_since() {
    let fake = Fake::acme();
    let file = fake.jobs.path().join("acme.yaml");
    std::fs::write(&file, "stores:\n  east-1: {suspended: true}\n").expect("written");
    let apply = format!("policy apply {}", file.display());
    let with_id =
        |line: &str| done(&fake, &format!("{line} --request-id 01HF7YAT00ABCDEFGHJKMNPQRS")).stdout;
    for (line, after) in [
        ("store allocate --group Instore --from-group POS", "store allocate --group POS north-8"),
        ("store allocate --group Admin --zone north", "store allocate --group POS north-7"),
        (
            "cluster catalogue allow-host login.example.com",
            "cluster catalogue allow-host login.example.com --remove",
        ),
        (apply.as_str(), "store resume east-1"),
    ] {
        let first = with_id(line);
        assert_eq!(with_id(line), first, "{line}: nothing is left to change");
        done(&fake, after);
        let revision = fake.revision();
        assert_eq!((with_id(line), fake.revision()), (first, revision), "{line}");
    }
    std::fs::write(&file, "stores:\n  north-8: {suspended: true}\n").expect("written");
    with_id(&apply);
    assert!(
        !fake.org("acme").stores.get("north-8").expect("a store").active,
        "another file is another change"
    );
}

#[test]
fn a_retry_that_reads_a_pipe_makes_no_other_version_of_the_catalogue() {
    let fake = Fake::acme();
    let import = || {
        let (reader, mut writer) = std::io::pipe().expect("a pipe");
        writer
            .write_all(b"set\tmodule\tsubmodule\tactions\nDesk\tMember Care\tCustomer PII\tV\n")
            .expect("written");
        drop(writer);
        let line = format!(
            "cluster catalogue import-sets /dev/fd/{} --request-id 01HF7YAT00ABCDEFGHJKMNPQRS",
            reader.as_raw_fd()
        );
        (done(&fake, &line).stdout, fake.revision())
    };
    assert_eq!(import(), import());
}

#[test]
fn nothing_was_changed_is_another_thing_than_not_known() {
    let fake = Fake::acme();
    fake.writes.borrow_mut().push_back(Some(SubmitOutcome::Failed(CallError::NoNode(
        "no node answered in time".to_owned(),
    ))));
    let seen = bailiwick(&fake, "access-group default clear");
    assert_eq!(
        (seen.exit, seen.stderr.as_str()),
        (Exit::Failed, "nothing was changed: no node answered in time\n")
    );
}

#[test]
fn stores_are_chosen_by_zone_concept_and_present_group_together() {
    let fake = Fake::acme();
    assert_eq!(bailiwick(&fake, "store allocate --group Instore --zone north").exit, Exit::Done);
    assert_eq!(
        bailiwick(&fake, "store allocate --group Admin --zone north --from-group Instore east-1")
            .exit,
        Exit::Done
    );
    assert_eq!(bailiwick(&fake, "export stores --group Admin").stdout.lines().count(), 4);
    let none = bailiwick(&fake, "store allocate --clear --zone west");
    assert!(none.exit == Exit::Failed && none.stderr.contains("zone `west`"), "{}", none.stderr);
    assert_eq!(bailiwick(&fake, "store allocate --clear --from-group admin").exit, Exit::Done);
    assert_eq!(bailiwick(&fake, "export stores --group POS").stdout.lines().count(), 4);
}

#[test]
fn a_large_allocation_goes_in_batches_with_ids_that_a_retry_finds() {
    let fake = Fake::acme();
    let mut file = "code,name,zone\n".to_owned();
    (0..2_500).for_each(|n| file.push_str(&format!("bulk-{n},Bulk {n},east\n")));
    let path = fake.jobs.path().join("bulk.csv");
    std::fs::write(&path, file).expect("written");
    assert_eq!(bailiwick(&fake, &format!("import stores {}", path.display())).exit, Exit::Done);
    fake.arrived.borrow_mut().clear();
    fake.writes.borrow_mut().extend([None, Some(SubmitOutcome::Unknown("gone".to_owned()))]);
    let id = "01HF7YAT00ABCDEFGHJKMNPQRS";
    let line = format!("store allocate --group Instore --zone east --request-id {id}");
    let cut = bailiwick(&fake, &line);
    assert!(
        cut.exit == Exit::Unknown
            && cut
                .stderr
                .contains("1 of 2 batches applied; run the same command with --request-id"),
        "{}",
        cut.stderr
    );
    let seen = bailiwick(&fake, &line);
    assert_eq!(seen.exit, Exit::Done, "{}", seen.stderr);
    let low: Vec<u128> = fake.ids().iter().map(|id| id.0 & 0xffff_ffff).collect();
    assert!(
        matches!(low.as_slice(), [one, two, again, last] if one != two && one == again && two == last),
        "{low:x?}"
    );
}

#[test]
fn a_preview_shows_changes_impact_and_revision_and_changes_nothing() {
    let fake = Fake::acme();
    let before = fake.state.borrow().revision;
    let seen = bailiwick(&fake, "--dry-run access-group default clear");
    assert_eq!(seen.exit, Exit::Done);
    assert!(
        seen.stdout.starts_with(&format!(
            "preview at revision {before}: 1 change\n~ org:acme\n    default_group: POS → none\n"
        )),
        "{}",
        seen.stdout
    );
    assert!(
        seen.stdout.contains("1 till loses Read+Write on Customer (Data)")
            && seen.stdout.ends_with("nothing was changed\n"),
        "{}",
        seen.stdout
    );
    let json = bailiwick(&fake, "--dry-run store allocate --group Instore north-7 --json");
    assert_eq!(
        (json.field("outcome"), json.field("changes_total")),
        ("preview".to_owned(), "1".to_owned())
    );
    let refused = bailiwick(&fake, "--dry-run zone remove north");
    assert!(
        refused.exit == Exit::Failed && refused.stderr.contains("zone_in_use"),
        "{}",
        refused.stderr
    );
    assert_eq!((fake.state.borrow().revision, fake.ids().len()), (before, 0));
}

#[test]
fn read_only_sends_nothing() {
    let fake = Fake::acme();
    for line in [
        "access-group default clear",
        "store suspend north-7",
        "credential create operator x",
        "import stores examples/none.csv",
    ] {
        let seen = bailiwick(&fake, &format!("--read-only {line}"));
        assert!(
            seen.exit == Exit::Failed && seen.stderr.contains("read-only"),
            "{line}: {}",
            seen.stderr
        );
    }
    assert_eq!(fake.ids().len(), 0);
    assert_eq!(
        bailiwick(&fake, "--read-only --dry-run access-group default clear").exit,
        Exit::Done
    );
}

#[test]
fn every_noun_can_be_made_shown_and_changed() {
    let fake = Fake::acme();
    for (line, exit) in [
        ("org edit acme --name Acme_Ltd", Exit::Done),
        ("org show acme", Exit::Done),
        ("org list", Exit::Done),
        ("zone create isles --name Islands --parent north", Exit::Done),
        ("zone edit isles --parent east", Exit::Done),
        ("zone show isles", Exit::Done),
        ("zone list isl", Exit::Done),
        ("zone remove isles", Exit::Done),
        ("zone show isles", Exit::Failed),
        ("concept create outlet --name Outlet", Exit::Done),
        ("concept edit outlet --name Outlets", Exit::Done),
        ("concept remove outlet", Exit::Done),
        ("store edit north-7 --concept quayside --latitude 54.97 --longitude -2.1", Exit::Done),
        ("store show north-7", Exit::Done),
        ("store edit nowhere --name X", Exit::Failed),
        ("till create north-8/t1 --name Front", Exit::Done),
        ("till edit north-8/t1 --name Back", Exit::Done),
        ("till list --store north-8", Exit::Done),
        ("till show north-8/t1", Exit::Done),
        ("till suspend north-8/t1", Exit::Done),
        ("till resume north-8/t1", Exit::Done),
        ("store suspend north-8", Exit::Done),
        ("store resume north-8", Exit::Done),
        ("org suspend acme", Exit::Done),
        ("org resume acme", Exit::Done),
        ("endpoint resource create Gift_cards", Exit::Done),
        ("endpoint resource remove Gift_cards", Exit::Done),
        ("endpoint edit POST /v2/customers --level Read --name Search", Exit::Done),
        ("endpoint show post v2/customers/", Exit::Done),
        ("endpoint list --resource Customer --class data", Exit::Done),
        ("endpoint remove DELETE /v2/customers/{customerId}", Exit::Done),
        (
            "access-group create Kiosk --description Unattended --grant Customer=R --grant Customer:config=R",
            Exit::Done,
        ),
        ("access-group edit Kiosk --name Kiosks --grant Customer=none", Exit::Done),
        ("access-group edit POS --name Tills", Exit::Failed),
        ("access-group edit Kiosk", Exit::Usage),
        ("access-group list --active", Exit::Done),
        ("access-group default show", Exit::Done),
        ("access-group default set Kiosks", Exit::Done),
        ("whoami", Exit::Done),
    ] {
        let seen = bailiwick(&fake, &format!("--org acme {line}"));
        assert_eq!(seen.exit, exit, "{line}: {}{}", seen.stdout, seen.stderr);
    }
}

#[test]
fn a_token_is_shown_once_and_its_hash_is_what_travels() {
    let fake = Fake::acme();
    let seen =
        bailiwick(&fake, "credential create enforcement-point gateway-1 --label Gateway --json");
    let token = seen.field("token");
    assert!(seen.exit == Exit::Done && token.starts_with("bw_"), "{}", seen.stdout);
    let hash = bailiwick_rpc::token::Token::parse(&token).expect("a token").hash();
    let secret = bailiwick_policy::object::Secret::TokenHash(hash);
    assert!(fake.state.borrow().credential_with(&secret).is_some());
    let listed = bailiwick(&fake, "credential list --json");
    assert!(
        listed.stdout.contains("gateway-1") && !listed.stdout.contains(&token),
        "{}",
        listed.stdout
    );
    assert_eq!(bailiwick(&fake, "credential create owner ada-laptop --user ada").exit, Exit::Done);
    assert_eq!(bailiwick(&fake, "credential revoke gateway-1").exit, Exit::Done);

    let refused = bailiwick(&fake, "credential create operator gateway-1 --json");
    assert_eq!((refused.exit, refused.field("token")), (Exit::Failed, "null".to_owned()));

    let file = fake.jobs.path().join("token");
    let kept = bailiwick(
        &fake,
        &format!("credential create operator night-shift --token-out {}", file.display()),
    );
    assert!(kept.exit == Exit::Done && !kept.stdout.contains("bw_"), "{}", kept.stdout);
    assert!(std::fs::read_to_string(file).is_ok_and(|text| text.starts_with("bw_")));
}

#[test]
fn the_undo_of_a_retention_period_is_refused_whatever_organisation_is_named() {
    let fake = Fake::acme();
    done(&fake, "audit retention 30d --yes");
    let refused = bailiwick(&fake, &format!("--org acme undo {}", fake.revision()));
    assert!(refused.stderr.contains("not_undoable"), "{refused:?}");
}

#[test]
fn what_belongs_to_another_org_than_the_named_one_is_neither_revoked_nor_undone() {
    let fake = Fake::acme();
    done(&fake, "org create rival --name Rival --owner eve");
    done(&fake, "--org rival credential create enforcement-point rival-gateway");
    done(&fake, "--org rival zone create south --name South");
    let entry = fake.revision();
    for line in [
        "credential revoke rival-gateway".to_owned(),
        format!("undo {entry}"),
        format!("--dry-run undo {entry}"),
    ] {
        let refused = bailiwick(&fake, &format!("--org acme {line}"));
        assert!(
            refused.exit == Exit::Usage
                && refused.stderr.contains("belongs to organisation `rival`"),
            "{line}: {refused:?}"
        );
    }
    assert_eq!(fake.revision(), entry);
    done(&fake, &format!("--org rival undo {entry}"));
    done(&fake, "--org rival credential revoke rival-gateway");
}

#[test]
fn app_19_a_key_is_handed_over_also_by_a_command_that_is_interrupted() {
    let fake = Fake::acme();
    done(&fake, "application register erp --no-roles");
    let file = fake.jobs.path().join("key");
    INTERRUPTED.set(true);
    let shown = bailiwick(&fake, "application rotate-key erp");
    let kept =
        bailiwick(&fake, &format!("application rotate-key erp --key-out {}", file.display()));
    INTERRUPTED.set(false);
    assert!(shown.exit == Exit::Unknown && shown.stdout.starts_with("bw_"), "{shown:?}");
    assert!(
        kept.exit == Exit::Unknown
            && std::fs::read_to_string(file).is_ok_and(|text| text.starts_with("bw_")),
        "{kept:?}"
    );
    assert!(
        [shown, kept].iter().all(|seen| seen.stderr.contains("interrupted while request 01")),
        "the request can be found in the audit"
    );
}

#[test]
fn a_credential_can_be_proved_by_a_certificate() {
    let fake = Fake::acme();
    let authority = Authority::create("c").expect("an authority");
    let issued = authority.issue_operator("ines").expect("a certificate");
    let (file, _) = issued.write(fake.jobs.path(), "ines").expect("written");
    authority.write(fake.jobs.path()).expect("written");
    let seen = bailiwick(
        &fake,
        &format!("credential create operator ines --with-certificate {}", file.display()),
    );
    assert_eq!(seen.exit, Exit::Done, "{seen:?}");
    assert!(!seen.stdout.contains("bw_"), "{seen:?}");
    assert!(
        fake.state
            .borrow()
            .credential_with(&Secret::CertificateFingerprint(issued.fingerprint))
            .is_some_and(|credential| credential.bounds.not_after.is_some())
    );
    let missing =
        bailiwick(&fake, "credential create operator other --with-certificate nowhere.pem");
    assert!(missing.exit == Exit::Failed && missing.stderr.contains("nowhere.pem"), "{missing:?}");
    let others = Authority::create("c")
        .and_then(|other| other.issue_operator("eve"))
        .expect("a certificate");
    let (file, _) = others.write(fake.jobs.path(), "eve").expect("written");
    let refused = bailiwick(
        &fake,
        &format!(
            "--org acme credential create owner eve --user ada --with-certificate {}",
            file.display()
        ),
    );
    assert!(
        refused.exit == Exit::Failed
            && refused.stderr.contains("eve.pem`: the certificate fails verification"),
        "{refused:?}"
    );
}

#[test]
fn who_calls_with_a_certificate_that_ends_soon_is_told() {
    let (directory, now, day) =
        (tempfile::tempdir().expect("a folder"), SystemTime::now(), Duration::from_secs(24 * 3600));
    let authority = Authority::create("c").expect("an authority");
    let told = |from, to| {
        let issued = authority.issue_operator_for("ines", (from, to)).expect("a certificate");
        let (certificate, key) = issued.write(directory.path(), "ines").expect("written");
        reminder(&Credential::Certificate(KeyFiles { certificate, key }), now).unwrap_or_default()
    };
    assert_eq!(told(now - day, now + 40 * day), "");
    let soon = told(now - day, now + 20 * day);
    assert!(
        soon.contains("ines.pem` expires in ") && soon.contains("certs --dir DIR --operator NAME"),
        "{soon}"
    );
    let over = told(now - 2 * day, now - day);
    assert!(
        over.contains("ines.pem` expired on ") && over.contains("another platform operator"),
        "{over}"
    );
}

#[test]
fn the_preview_of_a_rollback_warns_of_the_users_that_it_removes() {
    let fake = Fake::acme();
    let past = super::file(&fake, "past.yaml", &super::done(&fake, "export org").stdout);
    super::done(&fake, "user create hire --name Hire --place org");
    let warns = |line: &str| super::done(&fake, line).stdout.contains("cannot be restored");
    assert!(warns(&format!("--dry-run policy apply {past} --prune")));
    assert!(!warns("--dry-run user suspend hire"));
}

#[test]
fn explain_suggests_the_admin_group_after_narrower_fixes() {
    let fake = Fake::acme();
    super::done(&fake, "access-group create Tills --grant Customer=RW");
    super::done(&fake, "access-group default set Tills");
    super::done(&fake, "endpoint resource create Loans");
    super::done(&fake, "endpoint create GET /loans --resource Loans");
    let seen = bailiwick(&fake, "explain store:north-7 GET /loans");
    let position = |text: &str| seen.stdout.find(text).expect(&seen.stdout);
    assert!(position("(affects") < position("allocate group `Admin`"), "{}", seen.stdout);
}

#[test]
fn tests_see_a_change_that_the_answering_node_still_lacks() {
    let fake = Fake::acme();
    let before = fake.state.borrow().clone();
    super::done(&fake, "store suspend north-7");
    *fake.behind.borrow_mut() = Some(before);
    let case = "subject: 'store:north-7', action: POST, resource: /v2/customers, expect: deny";
    let text = format!("tests: [{{ {case}, reason: store_inactive }}]");
    let tests = super::file(&fake, "tests.yaml", &text);
    super::done(&fake, &format!("policy test {tests}"));
    assert_ne!(bailiwick(&fake, &format!("policy test {tests} --at local")).exit, Exit::Done);
}

#[test]
fn ending_break_glass_access_restores_the_allocation_also_after_an_extension() {
    let fake = Fake::acme();
    for hours in [1, 2] {
        done(
            &fake,
            &format!(
                "--org acme access-group break-glass north-7 --group Admin --for {hours}h --reason x"
            ),
        );
    }
    let ended = done(&fake, "--org acme access-group end-break-glass north-7 --reason repaired");
    assert!(
        ended.stdout.contains("end the break-glass access") && ended.stderr.is_empty(),
        "{ended:?}"
    );

    let fake = fake.later(1);
    fake.apply_time_limits();
    assert_eq!(fake.org("acme").stores["north-7"].group, None);
    let again =
        bailiwick(&fake, "--org acme access-group end-break-glass north-7 --reason repaired");
    assert!(again.stderr.contains("has no break-glass access"), "{again:?}");
}
