//! The audit, undo, differences, denials, the lint, a group from a log; narrowed cells and whole
//! subtrees.

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_rpc::api::{DENIES_MAX, Denial, DenialsReply};

use super::{Exit, bailiwick, done, file};
use crate::api::CallError;
use crate::testing::Fake;

#[test]
fn the_audit_is_listed_newest_first_over_pages_until_the_limit() {
    let fake = Fake::acme();
    let head = fake.state.borrow().revision.0;
    let seen = done(&fake, "audit list --limit 7");
    let lines: Vec<&str> = seen.stdout.lines().collect();
    assert_eq!(lines.len(), 8, "{}", seen.stdout);
    assert!(
        lines[0].starts_with("REVISION  TIME") && lines[1].starts_with(&head.to_string()),
        "{}",
        seen.stdout
    );
    assert!(
        lines[1].contains("till create") && lines[1].contains("till:north-7/t1"),
        "{}",
        seen.stdout
    );
    assert!(lines[1].contains("2023-11-14T22:13:20Z"), "the fake's clock: {}", seen.stdout);
    assert!(seen.stderr.contains("older entries"), "{}", seen.stderr);
    let oldest = done(&fake, "audit list --oldest-first --limit 1 --json").json();
    assert_eq!(oldest.pointer("/entries/0/revision"), Some(&1.into()));
    let about = done(&fake, "audit list --object till:north-7/t1 --json").json();
    assert_eq!(about.pointer("/entries").and_then(|e| e.as_array()).map(Vec::len), Some(1));
    assert_eq!(done(&fake, "audit list --until 2023-11-14T22:13:20Z").stderr, "no results\n");
    assert_eq!(done(&fake, "audit list --until 2023-11-13").stderr, "no results\n");
    let day = done(&fake, "audit list --until 2023-11-14");
    assert!(day.stdout.contains("till create"), "the day itself is included: {day:?}");
    assert!(day.stderr.contains(&format!("revision {head} was current")), "{day:?}");
    assert_eq!(bailiwick(&fake, "audit list --object north-7").exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "audit list --object shop:north-7").exit, Exit::Usage);
    assert_eq!(bailiwick(&fake, "audit list --since soon").exit, Exit::Usage);
}

#[test]
fn the_audit_log_as_csv_says_what_each_entry_changed() {
    let fake = Fake::acme();
    done(&fake, "store allocate --group Instore north-7 --yes");
    let path = fake.jobs.path().join("audit.csv");
    done(&fake, &format!("audit export {}", path.display()));

    let exported = std::fs::read_to_string(path).expect("the export");
    for csv in [exported, done(&fake, "audit list --oldest-first --csv").stdout] {
        assert!(csv.lines().next().is_some_and(|it| it.ends_with(",reason,description")), "{csv}");
        assert!(csv.lines().last().is_some_and(|it| it.contains("Instore")), "{csv}");
    }
}

#[test]
fn importing_resources_that_groups_already_list_warns_once() {
    let fake = Fake::acme();
    let rows = "method,path,resource\nGET,/otp,OTP\nGET,/cards,Card\nGET,/staff,Staff\n";
    let seen = done(&fake, &format!("import endpoints {} --yes", file(&fake, "new.csv", rows)));

    let output = seen.stdout + &seen.stderr;
    assert_eq!(output.matches("already have cells").count(), 1, "{output}");
    assert!(output.contains("resources `Card`, `OTP`, `Staff`"), "{output}");
}

#[test]
fn a_text_is_looked_for_in_all_entries_and_all_that_they_changed() {
    let fake = Fake::acme();
    let rows: String = (0..35).map(|n| format!("s{n},Store {n}\n")).collect();
    done(
        &fake,
        &format!("import stores {}", file(&fake, "stores.csv", &format!("code,name\n{rows}"))),
    );
    let found = done(&fake, "audit list --text store:s30 --json").json();
    assert_eq!(
        found.pointer("/entries").and_then(|e| e.as_array()).map(Vec::len),
        Some(1),
        "{found}"
    );
    // All entries come in one page, and more of them match than are shown.
    fake.page.set(usize::MAX);
    let seen = done(&fake, "audit list --text create --limit 2");
    assert!(seen.stdout.lines().count() == 3 && seen.stderr.contains("older entries"), "{seen:?}");
}

#[test]
fn following_the_audit_prints_what_comes_and_ends_at_its_limit() {
    let fake = Fake::acme();
    let timeout = CallError::NoNode("no node answered in time".to_owned());
    fake.faults.borrow_mut().extend([timeout.clone(), timeout]);
    let seen = done(&fake, "audit list --follow --since 2023-01-01 --limit 8");
    let revisions: Vec<&str> =
        seen.stdout.lines().filter_map(|line| line.split_whitespace().next()).collect();
    assert_eq!(revisions, ["1", "2", "3", "4", "5", "6", "7", "8"]);
    // A node that is new lacks the first entries.
    fake.floors.borrow_mut().push_back(Revision(7));
    let late = done(&fake, "audit list --follow --since 2023-01-01 --limit 1");
    assert!(
        late.stdout.starts_with("7 ")
            && late.stderr.contains("does not retain entries before revision 7"),
        "{late:?}"
    );
}

/// A page has only the first changes of each entry.
#[test]
fn following_the_audit_as_json_leaves_out_no_change() {
    let fake = Fake::acme();
    let seen = done(&fake, "audit list --follow --since 2023-01-01 --limit 8 --json");
    let lines: Vec<serde_json::Value> =
        seen.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let revisions: Vec<u64> = lines.iter().filter_map(|line| line["revision"].as_u64()).collect();
    assert_eq!(revisions, [1, 2, 3, 4, 5, 6, 7, 8]);
    for line in &lines {
        assert_eq!(
            line["changes"].as_array().map(|changes| changes.len() as u64),
            line["changes_total"].as_u64(),
            "{line}"
        );
    }
    assert!(lines[1]["changes_total"].as_u64() > Some(3), "the org has its groups: {}", lines[1]);
}

#[test]
fn the_audit_is_read_from_a_receipt_to_its_end() {
    let fake = Fake::acme();
    let receipts = |line: &str| -> Vec<String> {
        let parse = |line| serde_json::from_str::<serde_json::Value>(line).expect("JSON");
        let seen = done(&fake, line);
        let lines = seen.stdout.lines().map(parse);
        lines.map(|line| line["receipt"].as_str().expect("a receipt").to_owned()).collect()
    };
    let all: Vec<String> = (1..=fake.revision().0).map(|at| format!("test.1.{at}")).collect();
    assert_eq!(receipts("audit list --json --from oldest"), all);
    assert_eq!(receipts("audit export -"), all);
    assert_eq!(receipts("audit list --json --from test.1.2"), all[2..]);
    assert_eq!(receipts("audit list --json --from test.1.2 --follow --limit 7"), all[2..9]);
    for flags in ["--from 7", "--from=", "--from oldest --since 1h", "--from oldest --text a"] {
        assert_eq!(bailiwick(&fake, &format!("audit list {flags}")).exit, Exit::Usage, "{flags}");
    }
    let filtered = done(&fake, "--org acme audit list --from oldest");
    assert!(filtered.stderr.contains("--org acme omits the cluster's own"), "{filtered:?}");

    fake.floor.set(Revision(4));
    assert_eq!(receipts("audit list --json --from test.1.3"), all[3..]);
    let gap = bailiwick(&fake, "audit list --json --follow --from test.1.2");
    assert_eq!((gap.exit, gap.field("code").as_str()), (Exit::Failed, "compacted"));
}

#[test]
fn an_entry_is_shown_with_all_that_it_changed() {
    let fake = Fake::acme();
    let seen = done(&fake, "audit show 2");
    assert!(
        seen.stdout.contains("command   org create") && seen.stdout.contains("+ org:acme"),
        "{}",
        seen.stdout
    );
    assert!(
        seen.stdout.lines().filter(|line| line.starts_with("+ ")).count() == 5,
        "the built-in groups too: {}",
        seen.stdout
    );
    assert_eq!(bailiwick(&fake, "audit show 999").exit, Exit::Failed);
}

#[test]
fn an_export_of_the_audit_has_every_entry_whole() {
    let fake = Fake::acme();
    let path = fake.jobs.path().join("audit.jsonl");
    let export = format!("audit export {}", path.display());
    done(&fake, &export);
    let again = bailiwick(&fake, &export);
    assert!(
        again.exit == Exit::Failed && again.stderr.contains("already exists"),
        "the next one may have less: {again:?}"
    );
    let text = std::fs::read_to_string(path).expect("written");
    let lines: Vec<serde_json::Value> =
        text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!(lines.len() as u64, fake.state.borrow().revision.0);
    for line in &lines {
        let changes = line.get("changes").and_then(|c| c.as_array()).map(|c| c.len() as u64);
        assert_eq!(changes, line.get("changes_total").and_then(|n| n.as_u64()), "{line}");
    }
    let printed = done(&fake, "audit export - --object org:acme");
    assert!(printed.stdout.lines().count() >= 2, "{}", printed.stdout);
}

#[test]
fn what_an_export_of_the_audit_lacks_is_told() {
    let fake = Fake::acme();
    let export = |name: &str| format!("audit export {}", fake.jobs.path().join(name).display());
    fake.changes_max.set(3);
    let cut = bailiwick(&fake, &export("cut.jsonl"));
    assert!(
        cut.exit == Exit::Failed && cut.stderr.contains("entry 2 exceeds the response size limit"),
        "{cut:?}"
    );
    fake.changes_max.set(usize::MAX);
    // The node that answers the second page has a shorter audit.
    fake.floors.borrow_mut().extend([Revision(1), Revision(9)]);
    let late = export("late.jsonl");
    let gap = bailiwick(&fake, &late);
    assert!(
        gap.exit == Exit::Failed && gap.stderr.contains("after `test.1.5` are no longer retained"),
        "{gap:?}"
    );
    for line in [late.as_str(), "audit list"] {
        assert!(
            done(&fake, line).stderr.contains("does not retain entries before revision 9"),
            "{line}"
        );
    }
}

#[test]
fn an_entry_can_be_undone_once_and_shown_before() {
    let fake = Fake::acme();
    done(&fake, "store allocate --group Instore --zone north");
    let entry = fake.state.borrow().revision.0;
    let preview = done(&fake, &format!("--dry-run undo {entry}"));
    assert!(
        preview.stdout.contains("~ store:north-7")
            && preview.stdout.contains("group: Instore → none"),
        "{}",
        preview.stdout
    );
    assert_eq!(fake.state.borrow().revision.0, entry);
    done(&fake, &format!("undo {entry} --reason wrong_zone"));
    assert_eq!(done(&fake, "export stores --group Instore").stdout.lines().count(), 1);
    let again = bailiwick(&fake, &format!("undo {entry} --json"));
    assert_eq!((again.exit, again.field("code")), (Exit::Failed, "conflict".to_owned()));
    assert_eq!(bailiwick(&fake, "undo 999").exit, Exit::Failed);
    assert_eq!(bailiwick(&fake, &format!("--read-only undo {}", entry + 1)).exit, Exit::Failed);
}

#[test]
fn a_difference_has_its_changes_and_its_impact() {
    let fake = Fake::acme();
    let before = fake.state.borrow().revision.0;
    done(&fake, "access-group default clear");
    let seen = done(&fake, &format!("policy diff {before}"));
    assert!(
        seen.stdout.starts_with(&format!(
            "revision {before} → {}: 1 object changed\n~ org:acme\n",
            before + 1
        )),
        "{}",
        seen.stdout
    );
    assert!(seen.stdout.contains("1 till loses Read+Write on Customer (Data)"), "{}", seen.stdout);
    let json = done(&fake, &format!("policy diff {before} {} --json", before + 1)).json();
    assert_eq!(json.pointer("/impact/tills"), Some(&1.into()));
}

fn denied(count: u64, observed: bool) -> DenialsReply {
    let row = Denial {
        subject: "till:north-7/t1".to_owned(),
        method: "DELETE".to_owned(),
        path: "/v2/x\u{1b}[2J".to_owned(),
        reason: "needs_write".to_owned(),
        observed,
        count,
        first: Tick(1_700_000_000_000),
        last: Tick(1_700_000_001_000 + count),
        ..Denial::default()
    };
    DenialsReply {
        rows: vec![row],
        answered_by: vec![1, 2],
        silent: vec![3],
        since: Tick(1_600_000_000_000),
        dropped: 4,
        ..DenialsReply::default()
    }
}

#[test]
fn denials_name_who_was_silent_and_what_is_missing() {
    let fake = Fake::acme();
    fake.denies.borrow_mut().extend([
        Ok(denied(3, true)),
        Ok(denied(3, false)),
        Ok(DenialsReply::default()),
    ]);
    let seen = done(&fake, "audit denies --text x");
    assert!(
        seen.stdout.contains("needs_write (open: permitted)") && !seen.stdout.contains('\u{1b}'),
        "{}",
        seen.stdout
    );
    assert!(
        seen.stderr.contains("no response from node 3")
            && seen.stderr.contains("4 more denials not listed"),
        "{}",
        seen.stderr
    );
    let json = done(&fake, "audit denies --json").json();
    assert_eq!(
        (json.pointer("/rows/0/count"), json.pointer("/silent/0")),
        (Some(&3.into()), Some(&3.into()))
    );
    assert!(done(&fake, "audit denies").stderr.starts_with("no denials\n"));
}

#[test]
fn following_denials_prints_a_row_again_only_when_it_has_grown() {
    let fake = Fake::acme();
    let end = CallError::Refused("revoked".to_owned());
    fake.denies.borrow_mut().extend([
        Ok(denied(3, false)),
        Ok(denied(3, false)),
        Ok(denied(5, false)),
        Err(end),
    ]);
    let seen = bailiwick(&fake, "audit denies --follow --json");
    let counts: Vec<u64> = seen
        .stdout
        .lines()
        .filter_map(|l| serde_json::from_str::<serde_json::Value>(l).ok()?.get("count")?.as_u64())
        .collect();
    assert_eq!((seen.exit, counts), (Exit::Failed, vec![3, 5]));
}

#[test]
fn following_denials_prints_nothing_again_when_a_silent_node_answers() {
    let fake = Fake::acme();
    let whole = DenialsReply { answered_by: vec![1, 2, 3], silent: Vec::new(), ..denied(3, false) };
    let without = DenialsReply { rows: Vec::new(), ..denied(3, false) };
    fake.denies.borrow_mut().extend([
        Ok(whole.clone()),
        Ok(without),
        Ok(whole),
        Err(CallError::Refused("revoked".to_owned())),
    ]);
    let seen = bailiwick(&fake, "audit denies --follow");
    assert_eq!(seen.stdout.lines().count(), 1, "{}", seen.stdout);
    assert!(
        seen.stderr.contains("no response from node 3")
            && seen.stderr.contains("all nodes are responding again"),
        "{}",
        seen.stderr
    );
}

#[test]
fn following_denials_prints_no_row_again_that_had_no_room_for_a_while() {
    let fake = Fake::acme();
    let full = |from: u64| {
        let one = denied(3, false);
        let row =
            |at: u64| Denial { path: format!("/v2/{at}"), last: Tick(at), ..one.rows[0].clone() };
        DenialsReply {
            rows: (from..from + DENIES_MAX as u64).rev().map(row).collect(),
            silent: Vec::new(),
            ..one.clone()
        }
    };
    fake.denies.borrow_mut().extend([
        Ok(full(1)),
        Ok(full(2)),
        Ok(full(1)),
        Err(CallError::Refused("revoked".to_owned())),
    ]);
    let seen = bailiwick(&fake, "audit denies --follow --limit 1");
    assert_eq!(seen.stdout.lines().count(), 2, "{}", seen.stdout);
}

#[test]
fn following_denials_begins_with_as_many_as_its_limit_says() {
    let fake = Fake::acme();
    let mut reply = denied(3, false);
    let older =
        Denial { path: "/v2/older".to_owned(), ..reply.rows.first().expect("a row").clone() };
    reply.rows.push(older);
    fake.denies.borrow_mut().extend([
        Ok(reply.clone()),
        Ok(reply),
        Err(CallError::Refused("revoked".to_owned())),
    ]);
    let seen = bailiwick(&fake, "audit denies --follow --limit 1 --json");
    assert!(
        seen.stdout.matches("\"count\"").count() == 1 && !seen.stdout.contains("/v2/older"),
        "{}",
        seen.stdout
    );
}

#[test]
fn the_lint_of_an_org_counts_its_findings() {
    let fake = Fake::acme();
    done(&fake, "endpoint resource create Gift_cards");
    done(&fake, "endpoint create GET /v2/loose");
    let seen = done(&fake, "policy lint");
    assert!(
        seen.stdout.contains("resource_empty") && seen.stdout.contains("endpoint_unmapped"),
        "{}",
        seen.stdout
    );
    let json = done(&fake, "policy lint --json").json();
    assert_eq!(
        (json.pointer("/counts/resource_empty"), json.pointer("/counts/endpoint_unmapped")),
        (Some(&1.into()), Some(&1.into()))
    );
}

/// Sets as a vendor publishes them: with headings, and with sub-modules under the wrong module or
/// under none.
const SETS: &str = "set\tmodule\tsubmodule\tactions
Engage+ Explore\tEngage+\t\t
Engage+ Explore\tCampaign\tWorkflow\tView Approval
Desk Viewer\tCustomer\tCustomer PII\tView
DESK viewer\tReports\t\tView Create
Bulk Import\tCampaign\tWorkflow\tApproval
Builder\tView metrics\t\tView
";

#[test]
fn published_sets_are_imported_and_their_names_that_lie_are_told() {
    let fake = Fake::acme();
    let file = fake.jobs.path().join("sets.tsv");
    std::fs::write(&file, SETS).expect("written");
    let lies = |json: &serde_json::Value| -> Vec<String> {
        let all = json["findings"].as_array().expect("findings").iter();
        let lies = all.filter(|finding| finding["code"] == "name_lies");
        lies.map(|finding| {
            finding["place"].as_str().unwrap_or_default().replace("permission-set:", "")
        })
        .collect()
    };
    let expected = ["bulk-import", "desk-viewer", "engage-explore"];
    let read =
        done(&fake, &format!("policy lint permission-sets {} --json", file.display())).json();
    assert_eq!(
        (read["rows"].clone(), read["headings"].clone(), read["sets"].clone()),
        (5.into(), 1.into(), 4.into())
    );
    assert_eq!(lies(&read), expected);
    assert_eq!(read["counts"]["module_unknown"], 1, "{read}");

    assert!(
        lies(&done(&fake, "--org acme policy lint --json").json()).is_empty(),
        "the sets that come with it are honest"
    );
    let version = fake.state.borrow().platform.version;
    done(&fake, &format!("cluster catalogue import-sets {}", file.display()));
    let platform = fake.state.borrow().platform.clone();
    assert_eq!(platform.version, version + 1);
    let told = |id: &str| {
        platform
            .set(id)
            .expect("a set")
            .grants
            .iter()
            .map(|g| format!("{} {}", g.module, g.actions))
            .collect::<Vec<_>>()
    };
    assert_eq!(told("engage-explore"), ["Campaign/Workflow VA"]);
    assert_eq!(told("desk-viewer"), ["Insights+/Reports VC", "Member Care/Customer PII V"]);
    assert_eq!(told("builder"), ["Other/View metrics V"]);
    assert!(
        platform.module("Other/View metrics").is_some_and(|module| module.offered.is_empty()),
        "nothing of it is on offer"
    );
    assert_eq!(lies(&done(&fake, "--org acme policy lint --json").json()), expected);

    std::fs::write(&file, "set\tmodule\tsubmodule\tactions\nA\tB\tC\tDance\n").expect("written");
    let wrong = bailiwick(&fake, &format!("cluster catalogue import-sets {}", file.display()));
    assert!(
        wrong.exit == Exit::Failed && wrong.stderr.contains("2: actions: invalid action `Dance`"),
        "{}",
        wrong.stderr
    );
    assert_eq!(fake.state.borrow().platform.version, version + 1);
}

#[test]
fn the_lint_of_a_file_names_lines_and_asks_nobody() {
    let fake = Fake::acme();
    fake.faults.borrow_mut().push_back(CallError::NoNode("no node answered in time".to_owned()));
    let path = file(
        &fake,
        "e.tsv",
        "Method\tpath\tset\nGET\t/a/{x}\tPoint\nget\t/a/{y}/\tPoints\nPOST\t/b\t-\n\tno\t\n",
    );
    let seen = done(&fake, &format!("policy lint endpoints {path} --map resource=set"));
    for told in [
        "endpoint_repeated_alike",
        "line 3",
        "endpoint_unmapped",
        "line 4",
        "endpoint_unreadable",
        "line 5",
        "resources_alike",
    ] {
        assert!(seen.stdout.contains(told), "{told}: {}", seen.stdout);
    }
    let json =
        done(&fake, &format!("policy lint endpoints {path} --map resource=set --json")).json();
    assert_eq!(
        (json.pointer("/counts/endpoint_unmapped"), json.get("rows")),
        (Some(&1.into()), Some(&4.into()))
    );
    assert_eq!(fake.faults.borrow().len(), 1, "the cluster was not asked");
    assert_eq!(bailiwick(&fake, "policy lint endpoints /nowhere.csv").exit, Exit::Failed);
    let headless = file(&fake, "h.csv", "a,b\n1,2\n");
    assert_eq!(bailiwick(&fake, &format!("policy lint endpoints {headless}")).exit, Exit::Failed);
}

#[test]
fn a_group_is_suggested_from_a_log_printed_as_words_that_work_and_made() {
    let fake = Fake::acme();
    done(&fake, "endpoint create GET /v2/customers/{id} --resource Customer");
    let log = file(
        &fake,
        "calls.csv",
        "method,path,count\nget,/v2/customers/1?full=1,3\nGET,/v2/customers/1,4\nPOST,/v2/nothing,2\n",
    );
    let seen = done(&fake, &format!("access-group suggest --log {log}"));
    assert!(
        seen.stdout.contains("Customer (Data) Read") && seen.stdout.contains("permits 7 calls"),
        "{}",
        seen.stdout
    );
    assert!(seen.stdout.contains("endpoint_unknown"), "{}", seen.stdout);
    let json =
        done(&fake, &format!("access-group suggest --log {log} --name Kiosk --narrow --json"))
            .json();
    assert_eq!(
        json.get("command").and_then(|c| c.as_str()),
        Some("bailiwick access-group create Kiosk --grant Customer:Data=R")
    );

    assert_eq!(
        bailiwick(&fake, &format!("access-group suggest --log {log} --create")).exit,
        Exit::Usage
    );
    let preview =
        done(&fake, &format!("--dry-run access-group suggest --log {log} --name Kiosk --create"));
    assert!(preview.stdout.contains("+ access-group:kiosk"), "{}", preview.stdout);
    let left = "warning: no access group can permit 1 distinct call in the log";
    assert!(preview.stderr.contains(left), "{}", preview.stderr);
    assert_eq!(bailiwick(&fake, "access-group show kiosk").exit, Exit::Failed);
    let made = done(&fake, &format!("access-group suggest --log {log} --name Kiosk --create"));
    assert!(made.stderr.contains(left), "{}", made.stderr);
    assert!(done(&fake, "access-group show kiosk").stdout.contains("Customer (Data) Read"));
    let wrong = file(&fake, "wrong.csv", "method,path,count\nGET,/v2/x,many\n");
    assert!(
        bailiwick(&fake, &format!("access-group suggest --log {wrong}"))
            .stderr
            .contains("wrong.csv:2: count")
    );
}

#[test]
fn ag_6_cells_are_narrowed_shown_and_widened() {
    let fake = Fake::acme();
    let (one, other) = ("POST_/v2/customers", "DELETE_/v2/customers/{id}");
    done(
        &fake,
        &format!("access-group create Kiosk --grant Customer=W --only Customer:Data={one}"),
    );
    assert!(
        done(&fake, "access-group show Kiosk")
            .stdout
            .contains("Customer (Data) Write only POST /v2/customers")
    );
    let denied = bailiwick(&fake, "check till:north-7/t1 DELETE /v2/customers/1");
    assert_eq!(denied.exit, Exit::Done, "POS still decides");
    done(&fake, "store allocate --group Kiosk north-7");
    let denied = bailiwick(&fake, "check till:north-7/t1 DELETE /v2/customers/1 --json");
    assert_eq!(
        (denied.exit, denied.field("reason")),
        (Exit::Denied, "endpoint_excluded".to_owned())
    );
    done(&fake, &format!("access-group edit Kiosk --except Customer={one}"));
    let json = done(&fake, "access-group show Kiosk --json").json();
    assert_eq!(
        json.pointer("/grants/0/except/0").and_then(|e| e.as_str()),
        Some("POST /v2/customers")
    );
    assert_eq!(json.pointer("/grants/0/levels").and_then(|e| e.as_str()), Some("Write"));
    let both = bailiwick(
        &fake,
        &format!("access-group edit Kiosk --only Customer={one} --except Customer={other}"),
    );
    assert!(
        both.exit == Exit::Usage && both.stderr.contains("--only cannot be combined with --except"),
        "{}",
        both.stderr
    );
    done(&fake, "access-group edit Kiosk --widen Customer");
    assert!(!done(&fake, "access-group show Kiosk").stdout.contains("except"));
}

#[test]
fn ag_27_a_group_is_deactivated_only_when_no_store_has_it() {
    let fake = Fake::acme();
    done(&fake, "access-group create Kiosk --grant Customer=R");
    done(&fake, "store allocate --group Kiosk north-7");
    let refused = bailiwick(&fake, "access-group deactivate Kiosk --json");
    assert_eq!((refused.exit, refused.field("code")), (Exit::Failed, "group_allocated".to_owned()));
    done(&fake, "store allocate --clear north-7");
    done(&fake, "access-group deactivate Kiosk");
    assert_eq!(bailiwick(&fake, "store allocate --group Kiosk north-7").exit, Exit::Failed);
    done(&fake, "access-group reactivate Kiosk");
    done(&fake, "store allocate --group Kiosk north-7");
}

#[test]
fn ag_31_the_stores_of_a_group_say_where_they_have_it_from() {
    let fake = Fake::acme();
    done(&fake, "store allocate --group POS north-7");
    let seen = done(&fake, "access-group stores POS");
    assert_eq!(
        seen.stdout,
        "code,name,zone,concept,active,access_group,via,observing,break_glass,external_ids,latitude,longitude,time_zone,language,currency\neast-1,Cromer,east,,true,POS,default,false,,,,,,,\nnorth-7,Hexham,north,,true,POS,explicit,false,,,,,,,\nnorth-8,Alnwick,north,,true,POS,default,false,,,,,,,\n"
    );
    let path = fake.jobs.path().join("stores.csv");
    done(&fake, &format!("access-group stores pos --out {}", path.display()));
    assert_eq!(std::fs::read_to_string(path).ok(), Some(seen.stdout));
}

#[test]
fn ag_37_a_zone_is_suspended_by_one_command_and_closes_what_is_below() {
    let fake = Fake::acme();
    done(&fake, "zone create isles --name Islands --parent north");
    done(&fake, "store create isle-1 --name Lerwick --zone isles");
    done(&fake, "store suspend north-8");
    fake.arrived.borrow_mut().clear();
    let preview = done(&fake, "--dry-run zone suspend north");
    assert!(preview.stdout.contains("1 change"), "{}", preview.stdout);
    done(&fake, "zone suspend north --reason flooded");
    assert_eq!(fake.ids().len(), 1, "one command");
    let suspended = || {
        done(&fake, "store list --suspended --json")
            .json()
            .pointer("/items")
            .and_then(|i| i.as_array())
            .map(Vec::len)
    };
    assert_eq!(suspended(), Some(3));
    assert_eq!(done(&fake, "store show isle-1 --json").field("closed_by"), "zone:north");
    for closed in ["zone show north", "zone show isles", "till show north-7/t1"] {
        assert_eq!(done(&fake, &format!("{closed} --json")).field("active"), "false", "{closed}");
    }
    done(&fake, "zone resume north");
    assert_eq!(suspended(), Some(1), "north-8 was suspended by itself");
    done(&fake, "concept suspend quayside");
    let none = bailiwick(&fake, "zone suspend west");
    assert!(
        none.exit == Exit::Failed && none.stderr.contains("zone `west` not found"),
        "{}",
        none.stderr
    );
}

#[test]
fn stores_and_tills_are_moved_and_removed() {
    let fake = Fake::acme();
    done(&fake, "till move north-7/t1 --to east-1");
    assert_eq!(bailiwick(&fake, "till show north-7/t1").exit, Exit::Failed);
    let refused = bailiwick(&fake, "store remove east-1 --json");
    assert_eq!((refused.exit, refused.field("code")), (Exit::Failed, "store_in_use".to_owned()));
    done(&fake, "store remove east-1 --force");
    let retired = bailiwick(&fake, "store create east-1 --name Again --json");
    assert_eq!((retired.exit, retired.field("code")), (Exit::Failed, "id_retired".to_owned()));
    done(&fake, "till create north-8/t1");
    done(&fake, "till remove north-8/t1");
    assert_eq!(bailiwick(&fake, "till show north-8/t1").exit, Exit::Failed);
}

#[test]
fn ag_40_allocations_are_imported_row_by_row_or_not_at_all() {
    let fake = Fake::acme();
    done(&fake, "store allocate --group Instore north-8");
    let good = file(&fake, "a.csv", "store,access_group\nnorth-7,Instore\nnorth-8,\n");
    let dry = done(&fake, &format!("import allocations {good} --dry-run"));
    assert!(
        dry.stdout.contains("2 changes") && dry.stdout.contains("nothing was changed"),
        "{}",
        dry.stdout
    );
    done(&fake, &format!("import allocations {good}"));
    assert_eq!(
        done(&fake, "export stores --group Instore")
            .stdout
            .lines()
            .filter(|l| l.starts_with("north-7"))
            .count(),
        1
    );
    assert_eq!(done(&fake, "export stores --group Instore").stdout.lines().count(), 2);
    let bad =
        file(&fake, "b.csv", "store,access_group\nnorth-7,Admin\nnowhere,POS\nnorth-8,Nobody\n");
    let seen = bailiwick(&fake, &format!("import allocations {bad}"));
    assert!(
        seen.exit == Exit::Failed
            && seen.stderr.contains(":3: store:")
            && seen.stderr.contains(":4: access"),
        "{}",
        seen.stderr
    );
    assert_eq!(done(&fake, "export stores --group Admin").stdout.lines().count(), 1);
}
