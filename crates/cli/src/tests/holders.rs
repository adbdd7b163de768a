//! `who-can`, `--as-of`, and the explanation of past denials.

use serde_json::json;

use super::{bailiwick, done, shelled};
use crate::exit::Exit;
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;
const WHO_CAN: &str = "--org acme who-can Member_Care/Customer_Profile=edit";
const CHECK_KIT: &str =
    "--org acme check user:kit Member_Care/Customer_Profile=edit --place store:north-7";

/// On 14 November 2023, Kit may edit profiles at `north-7` until the 16th, and Lee at `east-1`.
fn staffed() -> Fake {
    let fake = Fake::acme();
    for line in [
        "permission-set create Care --grant Member_Care/Customer_Profile=VE",
        "user create kit --name Kit_Arden --place zone:north",
        "user create lee --name =Lee --place zone:east",
        "user sets add kit Care --place store:north-7 --until 2023-11-16",
        "user sets add lee Care --place store:east-1",
    ] {
        done(&fake, &format!("--org acme {line}"));
    }
    fake
}

fn subjects(fake: &Fake, flags: &str) -> Vec<String> {
    let report = done(fake, &format!("{WHO_CAN} --json {flags}")).json();
    let rows = report["rows"].as_array().expect("rows").iter();
    rows.map(|row| row["subject"].as_str().expect("a subject").to_owned()).collect()
}

#[test]
fn a_user_who_is_permitted_at_one_store_is_listed_with_place_source_and_end() {
    let fake = staffed();
    assert_eq!(subjects(&fake, ""), ["user:ada", "user:kit", "user:lee"]);
    assert_eq!(subjects(&fake, "--place zone:north"), ["user:ada", "user:kit"]);
    assert_eq!(subjects(&fake, "--place store:north-8"), ["user:ada"]);

    let report = done(&fake, &format!("{WHO_CAN} --place zone:north --json")).json();
    assert_eq!((&report["more"], &report["complete"]), (&json!(false), &json!(true)));
    assert_eq!(
        report["rows"][1],
        json!({
            "subject": "user:kit",
            "name": "Kit Arden",
            "reason": "permit_set",
            "obligations": ["mask", "places"],
            "places": ["store:north-7"],
            "grants": [{
                "places": ["store:north-7"],
                "through": [{"kind": "permission-set", "id": "care", "name": "Care"}],
                "until": "2023-11-17T00:00:00Z",
                "obligations": ["mask"],
            }],
        })
    );
    let table = done(&fake, WHO_CAN);
    assert!(table.stdout.contains("store:north-7  Care (permission set)  2023-11-17"), "{table:?}");
    assert_eq!(table.stderr, "");
}

#[test]
fn more_is_true_exactly_if_the_limit_leaves_someone_out() {
    let fake = staffed();
    fake.page.set(1);
    for (limit, more) in [(0, true), (2, true), (3, false), (4, false)] {
        let report = done(&fake, &format!("{WHO_CAN} --limit {limit} --json")).json();
        assert_eq!((&report["more"], &report["complete"]), (&json!(more), &json!(!more)));
        assert_eq!(report["rows"].as_array().map(Vec::len), Some(limit.min(3)));
    }
}

#[test]
fn the_list_is_written_as_csv_in_which_names_stay_text() {
    let fake = staffed();
    let csv = done(&fake, &format!("{WHO_CAN} --csv")).stdout;
    let revision = fake.revision();
    let lines: Vec<&str> = csv.lines().collect();
    assert_eq!(
        lines[0],
        "subject,name,place,place_name,through,until,obligations,revision,as_of,complete"
    );
    assert_eq!(
        lines[2],
        format!(
            "user:kit,Kit Arden,store:north-7,Hexham,Care (permission set),2023-11-17T00:00:00Z,\
             mask,{revision},,true"
        )
    );
    assert!(lines[3].contains("=Lee") && !lines[3].starts_with("user:lee,=Lee"), "{csv}");

    let file = fake.jobs.path().join("approvers.csv");
    let saved = done(&fake, &format!("{WHO_CAN} --out {}", file.display()));
    assert_eq!(std::fs::read_to_string(&file).expect("the file"), csv);
    assert!(saved.stdout.is_empty() && saved.stderr.starts_with("wrote 3 subjects"), "{saved:?}");
    assert_eq!(bailiwick(&fake, &format!("{WHO_CAN} --csv --json")).exit, Exit::Usage);
}

#[test]
fn reports_as_of_a_date_read_the_end_of_that_day_with_its_time_limits() {
    let fake = staffed();
    let granted = fake.revision();
    // The expiry at midnight is applied late, on the 18th.
    let fake = fake.later(4 * DAY_MS);
    fake.apply_time_limits();
    done(&fake, "--org acme user create zoe --name Zoe --place org");

    assert_eq!(subjects(&fake, "--as-of 2023-11-16"), ["user:ada", "user:kit", "user:lee"]);
    assert_eq!(subjects(&fake, "--as-of 2023-11-17T00:00:00Z"), ["user:ada", "user:lee"]);
    let report = done(&fake, &format!("{WHO_CAN} --as-of 2023-11-16 --json")).json();
    assert_eq!(
        (&report["as_of"], &report["revision"]),
        (&json!("2023-11-16T23:59:59Z"), &json!(granted))
    );

    let then = done(&fake, &format!("{CHECK_KIT} --as-of 2023-11-16"));
    assert_eq!(then.stderr, format!("as of 2023-11-16T23:59:59Z: revision {granted}\n"));
    assert_eq!(bailiwick(&fake, &format!("{CHECK_KIT} --as-of 2023-11-17")).exit, Exit::Denied);
    for command in ["user list", "export users"] {
        let has_zoe = |date| {
            done(&fake, &format!("--org acme {command} --as-of {date}")).stdout.contains("zoe")
        };
        assert_eq!((has_zoe("3d"), has_zoe("2023-11-18")), (false, true), "{command}");
    }
    let rights = done(&fake, "--org acme what-can user:kit --as-of 2023-11-15");
    assert!(rights.stdout.contains("Customer Profile"), "{rights:?}");
}

#[test]
fn as_of_is_rejected_where_it_cannot_be_honoured() {
    let fake = staffed();
    for (line, exit, message) in [
        ("user list --as-of 2023-11-15", Exit::Usage, "is in the future"),
        ("user list --as-of 2020-01-01", Exit::Failed, "before the cluster was created"),
        ("user list --as-of soon", Exit::Usage, "expected a date"),
        ("--at local user list --as-of 0s", Exit::Usage, "cannot be used with"),
        ("audit list --as-of 0s", Exit::Usage, "use --since and --until"),
        ("audit usage --as-of 0s", Exit::Usage, "only to commands that read the policy"),
        (
            "access-group default clear --as-of 0s",
            Exit::Usage,
            "only to commands that read the policy",
        ),
        (
            "--dry-run access-group default clear --as-of 0s",
            Exit::Usage,
            "only to commands that read the policy",
        ),
    ] {
        let seen = bailiwick(&fake, &format!("--org acme {line}"));
        assert!(seen.exit == exit && seen.stderr.contains(message), "{line}: {seen:?}");
    }
}

#[test]
fn a_past_denial_is_explained_at_its_revision_followed_by_the_change_since() {
    let fake = Fake::acme();
    done(&fake, "--org acme access-group default clear");
    let denied = fake.revision();
    fake.call_endpoint("acme", "north-7/t1", "POST", "/v2/customers", 3);
    let unchanged = done(&fake, "--org acme audit denies --explain").stdout;
    assert!(unchanged.contains(&format!("still denied at r{denied}")), "{unchanged}");

    done(&fake, "--org acme store allocate --group POS north-7 --reason pilot");
    let since = format!("permitted since r{}: allocate store:north-7, by ", fake.revision());
    done(&fake, "--org acme zone create west --name West");
    let text = done(&fake, "--org acme audit denies --explain").stdout;
    let because = format!("denied at r{denied} because store `north-7` has no access group");
    assert!(text.contains(&because) && text.contains(&since) && text.contains("“pilot”"), "{text}");

    let explain = format!(
        "--org acme explain till:north-7/t1 POST /v2/customers --at \
         at_exactly={denied}"
    );
    let seen = shelled(&fake, &explain);
    assert!(seen.exit == Exit::Denied && seen.stdout.contains(&since), "{seen:?}");
    let report = shelled(&fake, &format!("{explain} --json")).json();
    assert_eq!(
        (&report["decision"], &report["now"]["decision"]),
        (&json!("deny"), &json!("permit"))
    );
}

#[test]
fn a_past_denial_cites_the_store_that_was_asked_about() {
    let fake = Fake::acme();
    done(&fake, "--org acme access-group create Lean");
    for store in ["ayr", "deal", "york"] {
        done(&fake, &format!("--org acme store create {store} --name {store}"));
    }
    done(&fake, "--org acme store allocate --group Admin ayr deal york --yes");
    done(&fake, "--org acme store allocate --group Lean ayr deal york --yes");
    let denied = fake.revision();
    done(&fake, &format!("--org acme undo {denied} --yes"));

    let explain = format!("explain store:deal POST /v2/customers --at at_exactly={denied}");
    let text = shelled(&fake, &format!("--org acme {explain}")).stdout;
    for start in [format!("denied since r{denied}: "), "permitted since ".to_owned()] {
        let line = text.lines().find(|line| line.starts_with(&start)).unwrap_or_default();
        assert!(line.contains("deal") && !line.contains("york") && !line.contains("ayr"), "{text}");
    }
}

#[test]
fn denials_are_listed_by_group_or_by_row() {
    let fake = Fake::acme();
    fake.call_endpoint("acme", "north-7/t1", "GET", "/v2/nothing/1", 3);
    fake.call_endpoint("acme", "north-7/t1", "GET", "/v2/nothing/2", 4);

    let groups = done(&fake, "--org acme audit denies --where store:north-7").stdout;
    assert!(
        groups.contains("unknown, such as GET /v2/nothing/2") && groups.contains(" 7 "),
        "{groups}"
    );
    let rows = done(&fake, "--org acme audit denies --rows").stdout;
    assert!(rows.contains("till:north-7/t1") && rows.contains("/2 and others"), "{rows}");
    assert!(done(&fake, "--org acme audit denies --until 1h").stderr.starts_with("no denials"));

    // A node of release 0.1.4 would answer as if there were no filter.
    fake.denies.borrow_mut().push_back(Ok(bailiwick_rpc::api::DenialsReply::default()));
    let seen = bailiwick(&fake, "--org acme audit denies --where store:north-7");
    assert!(seen.exit != Exit::Done && seen.stderr.contains("too old"), "{seen:?}");
}

#[test]
fn denials_name_their_revision_and_are_filtered_by_time() {
    let fake = Fake::acme();
    fake.call_endpoint("acme", "north-7/t1", "GET", "/v2/nothing", 3);
    let rows = |flags: &str| {
        done(&fake, &format!("--org acme audit denies --json {flags}")).json()["rows"].clone()
    };
    assert_eq!(rows("--since 1h")[0]["revision"], json!(fake.revision()));
    assert_eq!(rows("--since 2023-11-15"), json!([]));
}

#[test]
fn a_period_lists_a_right_that_has_ended_and_the_audit_log_is_searched_by_it() {
    let fake = staffed().later(5 * DAY_MS);
    fake.apply_time_limits();
    assert_eq!(subjects(&fake, ""), ["user:ada", "user:lee"]);
    assert_eq!(subjects(&fake, "--during 2023-11"), ["user:ada", "user:kit", "user:lee"]);
    assert_eq!(subjects(&fake, "--during 2023-11-18.."), ["user:ada", "user:lee"]);
    assert_eq!(bailiwick(&fake, &format!("{WHO_CAN} --during soon")).exit, Exit::Usage);

    let right = "edit module:Member Care/Customer Profile";
    let log = super::in_acme::done(&fake, &format!("audit list --right '{right}'")).stdout;
    assert!(log.contains("Kit Arden got it at Hexham through Care"), "{log}");
    assert!(log.contains("Kit Arden lost it at Hexham"), "{log}");
}

#[test]
fn the_whole_retained_period_can_be_queried_although_its_oldest_entry_is_recent() {
    let fake = staffed();
    done(&fake, "audit retention 30d --yes");
    let fake = fake.later(100 * DAY_MS);
    fake.prune_audit_log();
    fake.apply_time_limits();
    let fake = fake.later(1_000);
    done(&fake, "--org acme user sets remove lee Care --yes");

    assert!(subjects(&fake, "--as-of 29d").contains(&"user:lee".to_owned()));
    assert!(subjects(&fake, "--during 29d..").contains(&"user:lee".to_owned()));
    assert!(done(&fake, "--org acme audit list --until 29d --json").stdout.contains("in_force"));
    let right = "edit module:Member Care/Customer Profile";
    let log = super::in_acme::done(&fake, &format!("audit list --right '{right}'")).stdout;
    assert!(log.contains("Kit Arden lost it") && log.contains("Lee lost it"), "{log}");

    for query in [format!("{WHO_CAN} --as-of 31d"), "audit list --until 31d".to_owned()] {
        assert_eq!(bailiwick(&fake, &format!("{query} --json")).field("code"), "compacted");
    }
}
