//! What a user at a terminal sees and is asked. Also lengths of time, which count from the
//! cluster's clock.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use serde_json::Value;

use super::{Exit, ReadLine, Seen, bailiwick_typing, shelled as bailiwick};
use crate::run::start::{is_ci_job, reader, width};
use crate::testing::Fake;

#[track_caller]
fn done(fake: &Fake, line: &str) -> Seen {
    let seen = bailiwick(fake, line);
    assert_eq!(seen.exit, Exit::Done, "{line}: {}{}", seen.stdout, seen.stderr);
    seen
}

/// A user who changes the access of many is shown whose, and asked to confirm. A script isn't
/// asked.
#[test]
fn a_large_change_says_whom_it_hits_and_asks() {
    for (line, told) in [
        ("zone suspend north", "2 stores and 2 tills"),
        ("store allocate --group Admin --zone north", "gain"),
        ("store allocate --group Admin north-7 north-8", "gain"),
        ("access-group default set Admin", "gain"),
        ("access-group default clear", "lose"),
    ] {
        let fake = Fake::acme();
        for line in [
            "till create north-8/t1",
            "endpoint resource create Staff",
            "endpoint create GET /v2/staff --resource Staff",
        ] {
            done(&fake, line);
        }
        let revision = fake.state.borrow().revision;
        for json in ["", " --json"] {
            let no = bailiwick_typing(&fake, &format!("{line}{json}"), || Ok("no\n".to_owned()));
            assert_eq!(
                (no.exit, fake.state.borrow().revision),
                (Exit::Failed, revision),
                "{line}: {}",
                no.stderr
            );
            assert!(
                no.stderr.contains(told)
                    && no.stderr.contains(
                        "Type `yes` to apply the change to organisation `acme` on cluster `test`"
                    ),
                "{line}: {}",
                no.stderr
            );
        }
        let sure = bailiwick_typing(&fake, &format!("{line} --yes"), || panic!("nobody is asked"));
        assert_eq!(sure.exit, Exit::Done, "{line}: {}", sure.stderr);
        // Undoing it affects as many as the change did.
        let back = fake.state.borrow().revision.0;
        let no = bailiwick_typing(&fake, &format!("undo {back}"), || Ok("\n".to_owned()));
        assert!(
            no.exit == Exit::Failed && no.stderr.contains("Type `yes`"),
            "undo of {line}: {}",
            no.stderr
        );
        done(&fake, &format!("undo {back}"));
    }
}

#[test]
fn a_confirmation_says_if_an_undo_cannot_restore_the_access() {
    let fake = Fake::acme();
    done(&fake, "till create north-8/t1");
    done(&fake, "user create leaver --name Leaver --place org");
    done(&fake, "credential create user leaver-1 --user leaver");
    let file = fake.jobs.path().join("closure.yaml");
    for (users, is_warned) in [("", false), ("users: {ada: {}}", true)] {
        let policy = format!("zones: {{east: {{}}, north: {{suspended: true}}}}\n{users}");
        std::fs::write(&file, policy).expect("written");
        let seen =
            bailiwick_typing(&fake, &format!("policy apply --prune {}", file.display()), || {
                Ok("no".into())
            });
        assert!(seen.stderr.contains("Type `yes`"), "{}", seen.stderr);
        assert_eq!(seen.stderr.contains("cannot be undone"), is_warned, "{}", seen.stderr);
    }
}

#[test]
fn an_import_is_confirmed_as_it_was_shown() {
    thread_local!(static FAKE: Fake = Fake::acme());
    // A colleague changes what the import does while the question stands.
    let confirmed: ReadLine = || {
        let target =
            ObjectId::Store("acme".parse().expect("a code"), "north-8".parse().expect("a code"));
        FAKE.with(|fake| fake.given(Command::Suspend { target }));
        Ok("yes\n".to_owned())
    };
    FAKE.with(|fake| {
        done(fake, "till create north-8/t1");
        done(fake, "access-group create Kiosk --grant Customer=R");
        let (file, sent) = (fake.jobs.path().join("a.csv"), fake.ids().len());
        std::fs::write(
            &file,
            "code,access_group,via\nnorth-7,Kiosk,explicit\nnorth-8,Kiosk,explicit\n",
        )
        .expect("written");
        let import =
            || bailiwick_typing(fake, &format!("import allocations {}", file.display()), confirmed);
        let seen = import();
        assert!(
            seen.exit == Exit::Failed
                && seen.stderr.contains("differs from what you confirmed")
                && fake.ids().len() == sent,
            "{}",
            seen.stderr
        );
        assert_eq!(import().exit, Exit::Done);
    });
}

#[test]
fn a_question_that_nobody_sees_demands_yes() {
    let fake = Fake::acme();
    done(&fake, "till create north-8/t1");
    let revision = fake.revision();
    let seen = bailiwick_typing(&fake, "zone suspend north", reader(false));
    assert!(
        seen.exit == Exit::Usage
            && seen.stderr.contains("pass --yes")
            && fake.revision() == revision,
        "{}",
        seen.stderr
    );
    assert_eq!(bailiwick_typing(&fake, "zone suspend north --yes", reader(false)).exit, Exit::Done);
}

#[test]
fn a_terminal_that_reports_no_width_has_80_columns() {
    assert_eq!(
        [Ok((0, 0)), Ok((132, 40)), Err(std::io::Error::other("no terminal"))].map(width),
        [80, 132, 80]
    );
}

#[test]
fn a_job_of_continuous_integration_has_nobody_to_ask() {
    for (ci, is_job) in [
        (None, false),
        (Some(""), false),
        (Some("0"), false),
        (Some("False"), false),
        (Some("true"), true),
        (Some("1"), true),
    ] {
        let lookup = |name: &str| ci.filter(|_| name == "CI").map(str::to_owned);
        assert_eq!(is_ci_job(&lookup), is_job, "{ci:?}");
    }
}

#[test]
fn a_small_change_asks_nothing() {
    let fake = Fake::acme();
    for line in [
        "till suspend north-7/t1",
        "store allocate --group Admin north-7",
        "store create west-1 --name West",
        "user create bob --place zone:north",
    ] {
        let seen = bailiwick_typing(&fake, line, || panic!("nobody is asked"));
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
}

/// The fake's clock stands in 2023: an operator's machine that is years off makes no other moments
/// (rules, "Time").
#[test]
fn a_length_of_time_runs_from_the_clusters_clock() {
    let fake = Fake::acme();
    done(&fake, "user-group create Desk");
    done(&fake, "user create bob --place org");
    done(&fake, "user-group members add Desk bob --from 1h --until 8h");
    let shown = done(&fake, "user show bob").stdout;
    assert!(shown.contains("from 2023-11-14T23:13:20Z until 2023-11-15T06:13:20Z"), "{shown}");
    done(&fake, "permission-set create Basics --grant Insights+/Reports=V");
    done(&fake, "user sets add bob Basics --place org --until 1d");
    assert!(done(&fake, "user show bob").stdout.contains("until 2023-11-15T22:13:20Z"));
    let lately = done(&fake, "audit list --since 1h --json").json();
    assert!(
        lately.pointer("/entries/0").is_some(),
        "what is an hour old is told by the same clock: {lately}"
    );
}

/// The audit names the person, whichever credential they used, and marks what was undone.
#[test]
fn the_audit_names_people_and_what_was_undone() {
    let fake = Fake::acme();
    for line in [
        "user edit ada --name 'Ada Marsh'",
        "credential create owner ada-laptop --user ada",
        "credential create owner ada-phone --user ada",
    ] {
        done(&fake, line);
    }
    let laptop = fake.acting_as("ada-laptop".parse().expect("an id"));
    done(&laptop, "store suspend north-7");
    let entry = laptop.state.borrow().revision;
    let phone = laptop.acting_as("ada-phone".parse().expect("an id"));
    done(&phone, &format!("undo {entry}"));
    let hers = done(&phone, "audit list --by 'ada marsh'").stdout;
    let lines: Vec<&str> = hers.lines().collect();
    assert_eq!(lines.len(), 3, "{hers}");
    assert!(
        lines[1].contains("Ada Marsh")
            && lines[1].contains("ada-phone")
            && lines[1].contains(&format!("undo {entry}")),
        "{hers}"
    );
    assert!(
        lines[2].contains("ada-laptop")
            && lines[2].contains(&format!("suspend (undone by {})", entry.0 + 1)),
        "{hers}"
    );
    let json = done(&phone, "audit list --by ada --json").json();
    assert_eq!(
        (json.pointer("/entries/1/user"), json.pointer("/entries/1/undone_by")),
        (Some(&"ada".into()), Some(&(entry.0 + 1).into()))
    );
    let shown = done(&phone, &format!("audit show {entry}")).stdout;
    assert!(
        shown.contains("Ada Marsh (ada-laptop)") && shown.contains("undone    by entry"),
        "{shown}"
    );
}

/// Each remedy in an error message is a command that works.
#[test]
fn errors_lead_to_the_way_out() {
    let fake = Fake::acme();
    for (line, remedy) in [
        ("user create mia", "--place zone:north"),
        ("user sets add ada Nope --place org", "`bailiwick permission-set list`"),
        ("store allocate --group POS nowhere", "`bailiwick store list TEXT`"),
        ("zone suspend nowhere", "`bailiwick zone list`"),
        ("store show nowhere", "`bailiwick store list`"),
        ("user show nobody", "`bailiwick user list`"),
        ("credential show nothing", "`bailiwick credential list`"),
    ] {
        let seen = bailiwick(&fake, line);
        assert!(
            seen.exit == Exit::Failed && seen.stderr.contains(remedy),
            "{line}: {}",
            seen.stderr
        );
        let words =
            remedy.trim_matches('`').trim_start_matches("bailiwick ").replace("TEXT", "north");
        let next = if words.starts_with("--") { format!("{line} {words}") } else { words };
        done(&fake, &next);
    }
    done(&fake, "role endpoint-privilege list");
}

/// UM-23: the audit and the list show what became of the first code.
#[test]
fn um_23_the_first_of_two_invitations_is_revoked() {
    let fake = Fake::acme();
    done(&fake, "user create bob --place org");
    done(&fake, "user invite bob");
    done(&fake, "user invite bob");
    let listed = done(&fake, "credential list bob --json").json();
    let revoked: Vec<&Value> = listed
        .pointer("/items")
        .and_then(Value::as_array)
        .expect("rows")
        .iter()
        .filter_map(|row| row.get("revoked"))
        .collect();
    assert_eq!(
        revoked.iter().filter(|revoked| **revoked == &Value::Bool(true)).count(),
        1,
        "{listed}"
    );
    let entry = done(&fake, &format!("audit show {}", fake.state.borrow().revision)).stdout;
    assert!(entry.contains("revoked: no → yes"), "{entry}");
}

#[test]
fn app_19_when_a_rotated_key_ends_is_shown() {
    let fake = Fake::acme();
    done(&fake, "application register erp --no-roles --key-id first");
    let rotated = done(&fake, "application rotate-key erp --overlap 2h --key-id second");
    assert!(rotated.stderr.contains("`first`"), "{}", rotated.stderr);
    let listed = done(&fake, "credential list").stdout;
    let line =
        |id: &str| listed.lines().find(|line| line.starts_with(id)).unwrap_or_default().to_owned();
    assert!(
        line("first").contains("2023-11-15T00:13:20Z") && !line("second").contains("2023"),
        "{listed}"
    );
    let shown = done(&fake, "application show erp").stdout;
    assert!(
        shown.contains("first until 2023-11-15T00:13:20Z") && shown.contains("second"),
        "{shown}"
    );
}

#[test]
fn app_19_a_new_key_lasts_as_long_as_the_one_before_unless_told_otherwise() {
    let mut fake = Fake::acme();
    done(&fake, "application register erp --no-roles --key-ttl 90d");
    for (flags, days) in [
        ("", Some(90)),
        ("--key-ttl 30d", Some(30)),
        ("", Some(30)),
        ("--key-no-expiry", None),
        ("", None),
    ] {
        fake = fake.later(60_000);
        done(&fake, &format!("application rotate-key erp --overlap 2h {flags}"));
        let state = fake.state.borrow();
        let newest =
            state.credentials.values().max_by_key(|key| key.meta.created_at).expect("a key");
        let lasts =
            newest.bounds.not_after.map(|until| (until.0 - newest.meta.created_at.0) / 86_400_000);
        assert_eq!(lasts, days, "{flags}");
    }
}

#[test]
fn app_1_registering_without_roles_says_what_that_gives() {
    let fake = Fake::acme();
    let seen = done(&fake, "application register erp");
    let role = fake.state.borrow().platform.default_role.clone().expect("a default role");
    for told in [role.as_str(), "--role", "--no-roles", "can call", "what-can application:erp"] {
        assert!(seen.stderr.contains(told), "{told}: {}", seen.stderr);
    }
    done(&fake, "role create exporter --right endpoint.ccadmin.executeExport");
    assert!(!done(&fake, "application register crm --role exporter").stderr.contains("--no-roles"));
}

/// A finding about many endpoints is shown once, with their number and some of them.
#[test]
fn the_lint_gathers_findings_of_one_kind() {
    let fake = Fake::acme();
    done(&fake, "access-control entity create warranty");
    done(&fake, "endpoint create GET /v2/warranties --scopes warranty.warranty_read");
    for n in 0..20 {
        done(&fake, &format!("endpoint create GET /v2/things/{n} --resource Customer"));
    }
    let seen = done(&fake, "policy lint").stdout;
    assert_eq!(seen.matches("the endpoint requires no scope").count(), 1, "{seen}");
    assert!(seen.contains("and 19 more"), "{seen}");
    assert_eq!(
        done(&fake, "policy lint --all").stdout.matches("the endpoint requires no scope").count(),
        22
    );
    let json = done(&fake, "policy lint --json").json();
    assert_eq!(json.pointer("/counts/endpoint_scopeless"), Some(&22.into()));
    assert_eq!(
        json.pointer("/findings").and_then(Value::as_array).map(Vec::len),
        json.get("total").and_then(Value::as_u64).map(|n| n as usize)
    );
}

#[test]
fn the_revocation_of_a_follower_warns_before_the_prompt() {
    let fake = Fake::acme();
    done(&fake, "follower create pc --place org");

    let shown = asked(&fake, "credential revoke pc");
    assert!(shown.contains("this revokes follower `pc`"), "{shown}");
}

#[test]
fn a_warning_does_not_stop_a_script_that_inherits_a_terminal() {
    let fake = Fake::acme();
    let line = "store hours set org --date 2001-12-24 --open 08:00-12:00";

    let seen = bailiwick_typing(&fake, line, || Ok("no\n".to_owned()));
    assert!(seen.exit == Exit::Done && seen.stderr.contains("warning: "), "{}", seen.stderr);
}

/// Returns the output of a command that a terminal asks about, after checking that the answer
/// decides and that a script is not asked.
#[track_caller]
fn asked(fake: &Fake, line: &str) -> String {
    let revision = fake.revision();
    let no = bailiwick_typing(fake, line, || Ok("no\n".to_owned()));
    assert_eq!((no.exit, fake.revision()), (Exit::Failed, revision), "{line}: {}", no.stderr);
    assert!(no.stderr.contains("Type `yes`"), "{line}: {}", no.stderr);

    done(fake, line);
    no.stderr
}

#[test]
fn a_terminal_asks_before_anything_irreversible() {
    let fake = Fake::acme();
    for line in [
        "user create kit --place org",
        "user create bo --place org",
        "credential create user bo-key --user bo",
        "application register erp --no-roles --key-id first",
        "review create q4 --place org --name Q4",
        "review close q4",
    ] {
        done(&fake, line);
    }

    for (line, told) in [
        ("user remove kit", "user:kit is removed, and cannot be restored"),
        ("credential revoke bo-key", "credential:bo-key stops working at once"),
        ("application rotate-key erp", "credential:first stops working at once"),
        ("application remove erp", "application:erp is removed"),
        ("review remove q4", "review:q4 is deleted"),
    ] {
        let shown = asked(&fake, line);
        assert!(shown.contains(told) && shown.contains("cannot be undone"), "{line}: {shown}");
    }
}

#[test]
fn a_terminal_asks_before_a_hazard_but_not_before_issuing_a_secret() {
    let fake = Fake::acme();
    done(&fake, "user create kit --place org --email kit@acme.example");

    let appointed = asked(&fake, "user edit kit --type admin");
    assert!(appointed.contains("risk:\n  user:kit becomes an admin"), "{appointed}");
    let renamed = asked(&fake, "user edit kit --email eve@acme.example");
    assert!(!renamed.contains("no change in access"), "{renamed}");

    let invited = bailiwick_typing(&fake, "user invite kit", || panic!("nobody is asked"));
    assert_eq!(invited.exit, Exit::Done, "{}", invited.stderr);
}

#[test]
fn the_risk_covers_changes_that_a_preview_does_not_list() {
    let fake = Fake::acme();
    let hire = |n| format!("  hire{n}: {{name: Hire, type: standard, places: [org]}}\n");
    let hires: String = (0..210).map(hire).collect();
    let text = format!("users:\n{hires}  zed: {{name: Zed, type: admin, places: [org]}}\n");
    let line = format!("policy apply {} --dry-run --json", super::file(&fake, "hires.yaml", &text));

    let preview = done(&fake, &line).json();
    assert!(!preview["changes"].to_string().contains("zed"));
    let hazard = serde_json::json!({
        "category": "administration", "kind": "admin", "count": 1, "examples": ["user:zed"],
        "message": "user:zed becomes an admin",
    });
    assert_eq!(preview["risk"]["hazards"], Value::Array(vec![hazard]));
}

#[test]
fn pruning_is_confirmed_by_a_prompt_or_yes_or_a_digest() {
    let fake = Fake::acme();
    done(&fake, "user create kit --place org");
    let prune = |text| format!("policy apply {} --prune", super::file(&fake, "part.yaml", text));

    let revision = fake.revision();
    for flags in ["", " --when 1h"] {
        let script = bailiwick(&fake, &format!("{}{flags}", prune("users: {ada: {}}")));
        assert_eq!((script.exit, fake.revision()), (Exit::Usage, revision), "{}", script.stderr);
        assert!(script.stderr.contains("would remove user:kit"), "{}", script.stderr);
    }
    done(&fake, &prune("users: {ada: {}, kit: {name: Kit}}"));
    done(&fake, &format!("{} --yes", prune("users: {ada: {}}")));

    // Nobody loses access with an unused group, but the file may still have lost it by accident.
    done(&fake, "user-group create Spare");
    let line = prune("user-groups: {}");
    let declined = bailiwick_typing(&fake, &line, || Ok("no\n".to_owned()));
    assert!(declined.stderr.contains("--prune removes user-group:spare"), "{}", declined.stderr);
    let digest = done(&fake, &format!("{line} --dry-run --json")).field("digest");
    done(&fake, &format!("{line} --expect {digest}"));
}

#[test]
fn a_file_with_interim_access_is_applied_in_parts_or_by_consent() {
    let group = |id: &str, levels: &str| {
        format!(
            "access-groups:\n  {id}: {{name: {id}, grants: {{Customer: {{data: {levels}}}}}}}\n"
        )
    };
    let stores = |group: &str| {
        let store = |n| format!("  s{n}: {{name: S{n}, group: {group}}}\n");
        format!("stores:\n{}", (0..1_100).map(store).collect::<String>())
    };
    let apply = |fake: &Fake, text: &str, flags: &str| {
        bailiwick(fake, &format!("policy apply {} {flags}", super::file(fake, "p.yaml", text)))
    };

    let fake = Fake::acme();
    for text in [group("old", "Read"), group("new", "Read"), stores("old")] {
        assert_eq!(apply(&fake, &text, "").exit, Exit::Done);
    }
    let revision = fake.revision();
    let whole = group("old", "Read+Write") + &stores("new");
    for flags in ["--yes", "--dry-run"] {
        let seen = apply(&fake, &whole, flags);
        assert_eq!((seen.exit, fake.revision()), (Exit::Failed, revision));
        assert!(seen.stderr.contains("--allow-interim-access"), "{}", seen.stderr);
    }

    assert_eq!(apply(&fake, &whole, "--allow-interim-access --dry-run").exit, Exit::Done);
    for part in [stores("new"), group("old", "Read+Write")] {
        assert_eq!(apply(&fake, &part, "").exit, Exit::Done);
    }
}
