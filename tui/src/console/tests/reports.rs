//! Undo, the audit, denies and their remedies, the tree, narrowing and conflicts: each test is one
//! story.

use bailiwick_policy::access::{Class, Levels, Narrow};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, Revision};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::{ApiError, decode_command};

use super::driver::{Driver, STORES, event_of};
use super::records::staffed;
use super::screens::{SIZES, narrowed};
use super::world::{ORG, bare, retailer};
use crate::api::CallError;
use crate::console::effect::Msg;
use crate::console::screen::{Focus, View};
use crate::console::screens::{audit, denies, explain};
use crate::console::stage::{Phase, Risk};
use crate::console::widgets::dialog::Overlay;

fn org() -> OrgCode {
    ORG.parse().expect("a code")
}

fn rename(group: &str, text: &str) -> Command {
    Command::EditGroup {
        widen: Vec::new(),
        org: org(),
        group: group.into(),
        name: None,
        description: Some(text.into()),
        cells: Vec::new(),
    }
}

/// Opens Pending and applies the edit under its cursor, with the confirmation that it needs.
pub fn apply(driver: &mut Driver) {
    let sent_before = driver.sent.len();
    if driver.press("p enter").sent.len() > sent_before {
        return;
    }

    let Some(Overlay::Confirm(confirm)) = driver.model.overlay.clone() else {
        panic!("a confirmation:\n{}", driver.screen())
    };
    match confirm.risk {
        Risk::Plain | Risk::Loss => driver.press("y"),
        Risk::Typed(text) => driver.type_text(&text).press("enter"),
    };
}

pub fn cell(
    driver: &Driver,
    group: &str,
    resource: &str,
) -> Option<bailiwick_policy::access::Grant> {
    let org = driver.world.org(ORG);
    org.groups
        .get(group)
        .expect("the group")
        .cell(&resource.parse().expect("a resource"), Class::Data)
        .cloned()
}

#[test]
fn undo_reverts_the_last_commit_and_a_second_undo_restores_it() {
    let mut driver = Driver::settled();
    driver.press("4 end enter /").type_text("points").press("enter b p enter");
    assert_eq!(
        cell(&driver, "self-checkout", "Points").map(|cell| cell.levels),
        Some(Levels::all())
    );
    driver.press("1 z p");
    assert_eq!(driver.model.view, View::Pending);
    let screen = driver.screen();
    assert!(
        screen.contains("Undo r") && screen.contains("lose Read+Write on Points (Data)"),
        "{screen}"
    );
    // It takes access away: the confirmation starts on Cancel.
    apply(&mut driver);
    assert_eq!(cell(&driver, "self-checkout", "Points"), None);
    driver.press("z");
    apply(&mut driver);
    assert_eq!(
        cell(&driver, "self-checkout", "Points").map(|cell| cell.levels),
        Some(Levels::all())
    );
}

/// The console can edit any organisation that it lists, not only the current one.
#[test]
fn undo_reverts_a_change_to_another_organisation() {
    let mut driver = Driver::settled();
    let name = |text: &str| text.parse().expect("a name");
    let org = "rival".parse().expect("a code");
    driver.world.given(Command::CreateOrg {
        org,
        name: name("Rival"),
        owner: "mia".parse().expect("an id"),
        owner_name: name("Mia"),
    });
    driver.press("!").type_text("org edit rival --name Riva").press("enter");
    apply(&mut driver);
    assert_eq!(driver.world.org("rival").org.name.as_str(), "Riva", "{}", driver.screen());
    driver.press("z");
    apply(&mut driver);
    assert_eq!(driver.world.org("rival").org.name.as_str(), "Rival", "{}", driver.screen());
}

#[test]
fn the_audit_log_shows_a_diff_and_can_revert_another_users_change() {
    let mut driver = Driver::settled();
    driver.press("7");
    driver.world.given(rename("pop-up", "for the summer fair"));
    driver.wake();
    driver.seconds(2);
    assert!(
        driver.screen().contains("│  ~ Dover Quayside (west-7)"),
        "the cursor stays on its entry: {}",
        driver.screen()
    );
    driver.press("home");
    let screen = driver.screen();
    assert!(screen.contains("description: none → for the summer fair"), "{screen}");
    driver.press("z p");
    apply(&mut driver);
    let org = driver.world.org(ORG);
    assert!(org.groups.get("pop-up").expect("the group").description.is_empty());
    assert!(matches!(
        driver.sent.last().map(|r| decode_command(&r.command)),
        Some(Ok(Command::Revert { .. }))
    ));
}

#[test]
fn comparing_grants_marks_cells_that_differ_only_in_endpoints() {
    let mut driver = Driver::settled();
    narrowed(&mut driver);
    driver.press("@ enter");
    assert!(driver.screen().contains("*RW◑"), "{}", driver.screen());
}

#[test]
fn home_lists_the_orgs_changes_despite_many_newer_ones_in_other_orgs() {
    let world = retailer();
    let rival: OrgCode = "rival".parse().expect("a code");
    let name = |text: &str| text.parse().expect("a name");
    world.given(Command::CreateOrg {
        org: rival.clone(),
        name: name("Rival"),
        owner: "mia".parse().expect("an id"),
        owner_name: name("Mia"),
    });
    // The latest changes of the cluster are all of the other org.
    for n in 0..100 {
        let target = ObjectId::Org(rival.clone());
        world.given(if n % 2 == 0 {
            Command::Suspend { target }
        } else {
            Command::Resume { target }
        });
    }
    let driver = Driver::over(world);
    let screen = driver.screen();
    assert!(screen.contains("allocated Admin to 11") && !screen.contains("resumed"), "{screen}");
}

#[test]
fn enter_opens_the_details_of_an_audit_entry() {
    let mut driver = Driver::settled();
    driver.size(80, 24);
    driver.press("7 enter");
    assert!(driver.screen().contains("group: none → Admin"), "{}", driver.screen());
    driver.press("end");
    assert!(driver.screen().contains("request  "), "{}", driver.screen());
}

#[test]
fn undoing_a_default_group_change_requires_typing_the_org_code() {
    let mut driver = Driver::settled();
    driver.world.given(Command::SetDefault {
        org: org(),
        group: Some("Admin".into()),
        observe: false,
    });
    driver.press("7 z p enter");
    let Some(Overlay::Confirm(confirm)) = &driver.model.overlay else { panic!("a confirmation") };
    assert_eq!(confirm.risk, Risk::Typed(ORG.to_owned()));
}

#[test]
fn the_audit_is_filtered_by_actor_object_time_and_text() {
    let mut driver = Driver::settled();
    driver.world.given(rename("pop-up", "for the summer fair"));
    let all = {
        driver.press("7");
        audit::rows(&driver.model).len()
    };
    driver.press("/").type_text("object:access-group:pop-up").press("enter");
    let found: Vec<&str> =
        audit::rows(&driver.model).iter().map(|entry| entry.command.as_str()).collect();
    assert_eq!(found, ["access-group edit", "access-group create"]);
    driver.press("esc /").type_text("allocate").press("enter");
    assert!(audit::rows(&driver.model).len() < all && !audit::rows(&driver.model).is_empty());
    driver.press("esc /").type_text("actor:nobody").press("enter");
    assert!(driver.screen().contains("No rows match the filter"), "{}", driver.screen());
    driver.press("esc /").type_text("since:1h").press("enter");
    assert!(!audit::rows(&driver.model).is_empty());
    driver.press("esc /").type_text("colour:red").press("enter");
    assert!(driver.screen().contains("actor:CREDENTIAL"), "{}", driver.screen());
}

#[test]
fn undo_and_the_audit_log_report_compacted_entries() {
    let mut driver = Driver::settled();
    let floor = driver.world.revision();
    driver.press("7");
    driver.world.floor.set(Revision(floor.0 + 1));
    driver.press("z");
    let screen = driver.screen();
    assert!(
        screen.contains(&format!("undo r{floor}: "))
            && screen.contains(" rejected: compacted: audit log entry"),
        "{screen}"
    );
    driver.world.floor.set(Revision(floor.0 - 1));
    driver.press("/").type_text("since:9h").press("enter");
    assert!(
        driver.screen().contains(&format!("Entries before r{} have been compacted", floor.0 - 1)),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_denial_is_explained_and_its_fix_staged_previewed_and_committed() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.world.call_endpoint(ORG, "west-7/t2", "GET", "/v2/nothing", 2);
    driver.press("6");
    assert!(
        driver.screen().contains("/v2/points/{id}/redeem") && driver.screen().contains("41"),
        "{}",
        driver.screen()
    );
    driver.press("/").type_text("points").press("enter");
    assert_eq!(denies::row_count(&driver.model), 1);
    driver.press("x");
    assert_eq!(
        (driver.model.view, driver.model.explain.question().subject.as_str()),
        (View::Explain, "till:north-4/t1")
    );
    let screen = driver.screen();
    assert!(screen.contains("Suggested fixes, smallest first"), "{screen}");
    driver.press("a p");
    assert_eq!(driver.model.view, View::Pending);
    assert!(
        matches!(driver.model.stage.edits.first().map(|s| &s.phase), Some(Phase::Previewed(_))),
        "{}",
        driver.screen()
    );
    apply(&mut driver);
    driver.press("6 tab e enter enter enter");
    let reply = explain::reply(&driver.model).expect("an answer");
    assert_eq!(reply.reply.decision, "permit");
}

#[test]
fn the_selected_fix_scrolls_into_view_on_a_small_screen() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.size(60, 15);
    driver.press("6 x");
    assert!(driver.screen().contains("more lines (pgdn to scroll)"), "{}", driver.screen());
    driver.press("j j");
    assert!(driver.screen().contains("▸ set Points Data"), "{}", driver.screen());
    driver.press("pgdn k");
    assert!(driver.screen().contains("▸ allocate group `POS`"), "{}", driver.screen());
}

#[test]
fn an_off_screen_fix_is_scrolled_into_view_before_it_can_be_staged() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.size(60, 15);
    for key in ["a", "enter"] {
        driver.press("6 x pgdn pgdn").press(key);
        assert!(
            driver.model.stage.edits.is_empty() && driver.screen().contains("▸ create group"),
            "{}",
            driver.screen()
        );
    }
    driver.press("enter");
    assert_eq!(
        (driver.model.view, driver.model.stage.edits.len()),
        (View::Explain, 1),
        "{}",
        driver.screen()
    );
}

#[test]
fn who_can_rights_and_check_start_from_the_selected_denial() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    for place in ["6", "6 x"] {
        driver.press(place).press("W");
        assert!(
            driver.screen().contains("Who can POST /v2/points/7/redeem"),
            "{}",
            driver.screen()
        );
        driver.press(place).press("Q");
        assert!(driver.screen().contains("Rights › till:north-4/t1"), "{}", driver.screen());
        driver.press(place).press("c");
        let Some(Overlay::Form(form)) = &driver.model.overlay else {
            panic!("a form:\n{}", driver.screen())
        };
        assert_eq!(form.text(0), "till:north-4/t1");
        driver.press("esc");
    }
    driver.world.call_endpoint(ORG, "west-7/t2", "GET", "/v2/nothing", 2);
    driver.press("6 /").type_text("nothing").press("enter x");
    assert_eq!(driver.model.explain.question().resource, "/v2/nothing");
}

#[test]
fn the_denials_screen_names_unresponsive_nodes() {
    let mut driver = Driver::settled();
    driver.world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/points/7/redeem", 41);
    driver.world.dead.set(vec![3]);
    driver.press("6");
    assert!(driver.screen().contains("no response from node 3"), "{}", driver.screen());
}

#[test]
fn ag_6_narrowing_a_cell_to_endpoints_survives_a_level_change_and_can_be_removed() {
    let narrow =
        |driver: &Driver| cell(driver, "self-checkout", "Coupon").and_then(|cell| cell.narrow);
    let mut driver = Driver::settled();
    driver.press("4 end enter enter down down space O p");
    apply(&mut driver);
    assert!(matches!(narrow(&driver), Some(Narrow::Only(endpoints)) if endpoints.len() == 1));

    driver.press("home");
    let screen = driver.screen();
    assert!(screen.contains("limited to 1 of 2 endpoints"), "{screen}");
    assert!(screen.contains("excludes future endpoints"), "{screen}");

    driver.press("E p");
    apply(&mut driver);
    assert!(matches!(narrow(&driver), Some(Narrow::Except(endpoints)) if endpoints.len() == 1));

    // Another level keeps the narrowing.
    driver.press("r p");
    apply(&mut driver);
    assert_eq!(
        cell(&driver, "self-checkout", "Coupon").map(|cell| (cell.levels, cell.narrow.is_some())),
        Some((Levels::R, true))
    );

    driver.press("* p");
    apply(&mut driver);
    assert_eq!(narrow(&driver), None, "{}", driver.screen());
}

#[test]
fn ag_6_an_endpoint_is_granted_alone_or_excluded_from_a_staged_level() {
    for (keys, permitted) in [("down space", [true, false]), ("b down d", [false, true])] {
        let mut driver = Driver::settled();
        driver
            .press("4 end enter /")
            .type_text("points")
            .press("enter enter")
            .press(keys)
            .press("p");
        apply(&mut driver);

        let org = driver.world.org(ORG);
        let grant = cell(&driver, "self-checkout", "Points").expect("a grant");
        let endpoints = org.endpoints.values().filter(|it| it.template.contains("/points/"));
        let permits =
            endpoints.map(|it| grant.levels.intersects(it.needed()) && grant.admits(&it.id));
        assert_eq!(Vec::from_iter(permits), permitted, "{keys}");
    }
}

#[test]
fn ag_6_endpoint_exclusions_accumulate() {
    let mut driver = Driver::settled();
    for keys in ["4 end enter enter down d p", "down d p"] {
        driver.press(keys);
        apply(&mut driver);
    }
    let narrow = cell(&driver, "self-checkout", "Coupon").and_then(|cell| cell.narrow);
    assert!(matches!(narrow, Some(Narrow::Except(out)) if out.len() == 2), "{}", driver.screen());
}

#[test]
fn a_conflict_shows_mine_theirs_and_the_base_and_is_rebased() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("self").press("enter e tab").type_text(" Mine.").press("enter p");
    driver.world.given(rename("self-checkout", "Theirs."));
    driver.press("enter");
    let Some(Phase::Conflict { theirs, .. }) =
        driver.model.stage.edits.first().map(|s| s.phase.clone())
    else {
        panic!("a conflict")
    };
    assert!(matches!(theirs, Some(Ok(_))));
    let screen = driver.screen();
    for part in [
        "base    Unattended",
        "mine    Mine.",
        "theirs  Theirs.",
        "description  ▲ both",
        "Self-checkout, by first operator in r",
    ] {
        assert!(screen.contains(part), "{part}:\n{screen}");
    }
    driver.press("enter");
    assert_eq!(driver.sent.len(), 1, "nothing is sent from a conflict");
    driver.press("ctrl-k");
    assert_eq!((driver.model.stage.edits.len(), driver.model.view), (1, View::Groups));
    driver.press("p m");
    assert!(matches!(
        driver.model.stage.edits.first().map(|s| &s.phase),
        Some(Phase::Previewed(_))
    ));
    apply(&mut driver);
    let org = driver.world.org(ORG);
    assert!(org.groups.get("self-checkout").expect("the group").description.ends_with("Mine."));
}

#[test]
fn a_field_changed_only_by_others_is_not_marked_as_changed_by_both() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.world.given(rename("self-checkout", "Theirs."));
    driver.press("enter");
    let screen = driver.screen();
    assert!(screen.contains("theirs  Theirs.") && !screen.contains("▲ both"), "{screen}");
}

#[test]
fn a_timeout_after_a_conflict_is_not_reported_as_a_failed_rebase() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.world.given(rename("self-checkout", "Theirs."));
    driver.world.down.set(Some(CallError::NoNode("no node answered in time".to_owned())));
    driver.press("enter");
    let screen = driver.screen();
    assert!(
        screen.contains("▲ preview failed: no node answered in time")
            && !screen.contains("cannot rebase your change"),
        "{screen}"
    );
}

#[test]
fn a_conflicting_change_can_be_discarded() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p");
    driver.world.given(rename("self-checkout", "Theirs."));
    driver.press("enter d");
    assert!(driver.model.stage.edits.is_empty());
}

#[test]
fn ag_27_deactivating_an_allocated_group_leads_to_its_stores_until_it_has_none() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("self").press("enter A p");
    let screen = driver.screen();
    assert!(
        screen.contains("is allocated") && screen.contains("west-") | screen.contains("north-"),
        "{screen}"
    );
    driver.press("enter");
    assert_eq!(
        (driver.model.view, driver.model.filter_text(View::Allocate)),
        (View::Allocate, "group:=self-checkout")
    );
    assert!(!driver.model.rows(STORES).is_empty());
    // Emptied, it can be deactivated; and reactivated after that.
    driver.press("* C p down");
    apply(&mut driver);
    driver.press("R");
    apply(&mut driver);
    let active = |driver: &Driver| {
        Some(driver.world.org(ORG))
            .and_then(|org| org.groups.get("self-checkout").cloned())
            .map(|group| group.active)
    };
    assert_eq!(active(&driver), Some(false), "{}", driver.screen());
    driver.press("4 A p");
    apply(&mut driver);
    assert_eq!(active(&driver), Some(true), "{}", driver.screen());
}

#[test]
fn ag_12_deactivating_a_built_in_group_is_refused_with_a_reason() {
    let mut driver = Driver::settled();
    driver.press("4 /").type_text("pos").press("enter A");
    assert!(driver.model.stage.edits.is_empty());
    assert!(
        driver.screen().contains("built-in groups cannot be deactivated"),
        "{}",
        driver.screen()
    );
}

#[test]
fn ag_32_the_stores_of_a_group_are_written_to_a_file() {
    let mut driver = Driver::settled();
    let directory = tempfile::tempdir().expect("a folder");
    let path = directory.path().join("stores.csv");
    driver
        .press("4 /")
        .type_text("self")
        .press("enter X")
        .type_text(&path.display().to_string())
        .press("enter");
    let text = std::fs::read_to_string(&path).expect("a file");
    let rows: Vec<&str> = text.lines().skip(1).collect();
    assert_eq!(rows.len(), 11);
    assert!(rows.iter().all(|row| row.contains(",Self-checkout,explicit,")), "{rows:?}");
    assert!(driver.screen().contains("11 stores"), "{}", driver.screen());
}

#[test]
fn the_tree_expands_zones_and_stores_and_links_to_the_store_list() {
    let mut driver = Driver::settled();
    driver.press("2 tab down right");
    assert!(
        matches!((View::Tree.screen().focus)(&driver.model), Focus::Rows(54..)),
        "the stores of a zone have come"
    );
    driver.press("down down right");
    let screen = driver.screen();
    assert!(screen.contains("t1") && screen.contains("3 tills"), "{screen}");
    driver.press("a");
    let code = driver.model.filter_text(View::Allocate).to_owned();
    assert!(code.starts_with("code:east-"), "a store leads to itself: {code}");
    driver.press("2 tab left left left");
    driver.press("a");
    assert_eq!(driver.model.filter_text(View::Allocate), "zone:east");
    driver.press("2 tab ~ down down right");
    assert!(driver.screen().contains("By access group"), "{}", driver.screen());
}

#[test]
fn a_failed_branch_refresh_shows_the_error_and_keeps_the_rows() {
    let mut driver = Driver::settled();
    driver.press("2 tab down right");
    driver.world.down.set(Some(CallError::new("invalid", "the node won't")));
    driver.press("R");
    let screen = driver.screen();
    assert!(
        screen.contains("▲ refresh failed: invalid: the node won't") && screen.contains("east-1 "),
        "{screen}"
    );
}

#[test]
fn ag_37_a_zone_is_suspended_by_one_command_and_its_stores_are_closed() {
    let mut driver = Driver::settled();
    driver.press("2 tab down down A");
    assert_eq!(driver.model.stage.edits.len(), 1, "{}", driver.screen());
    driver.press("p");
    driver.settle();
    driver.press("enter").type_text("north").press("enter");
    driver.settle();
    let sent = driver.sent.first().expect("it was sent");
    let zone = ObjectId::Zone(org(), "north".parse().expect("a code"));
    assert_eq!(decode_command(&sent.command), Ok(Command::Suspend { target: zone }));
    driver.press("2 tab right").seconds(3);
    let screen = driver.screen();
    assert!(screen.contains("suspended") && screen.contains("closed"), "{screen}");
}

#[test]
fn a_new_token_is_shown_once_can_be_copied_and_is_masked_in_dumps() {
    let mut driver = Driver::settled();
    driver
        .press(":credentials n")
        .type_text("edge-1")
        .press("enter")
        .type_text("Edge gateway")
        .press("enter enter p");
    assert_eq!(driver.model.view, View::Pending, "{}", driver.screen());
    assert!(!driver.screen().contains("bw_"));
    apply(&mut driver);
    let screen = driver.screen();
    assert!(screen.contains("bw_"), "{screen}");
    driver.model.masked = true;
    assert!(!driver.screen().contains("bw_"), "a dump hasn't it");
    driver.model.masked = false;
    driver.press("enter");
    assert!(driver.model.overlay.is_some(), "a second enter doesn't lose it");
    driver.press("y esc esc");
    assert!(driver.copied.iter().any(|text| text.starts_with("bw_")));
    assert!(!driver.screen().contains("bw_") && driver.model.secrets.is_empty());
    driver.press(":credentials");
    assert!(driver.screen().contains("gateway"), "{}", driver.screen());
}

#[test]
fn a_credential_is_revoked_by_typing_its_id() {
    let mut driver = Driver::settled();
    driver.press(":credentials n").type_text("edge-1").press("enter enter enter");
    apply(&mut driver);
    driver.press("esc esc 1 :credentials /");
    driver.type_text("edge-1").press("enter d p enter").type_text("edge-1").press("enter");
    assert!(
        driver
            .world
            .state
            .borrow()
            .credentials
            .values()
            .any(|credential| credential.id.as_str() == "edge-1" && credential.revoked),
        "{}",
        driver.screen()
    );
    driver.press("1 :credentials");
    assert!(driver.screen().contains("revoked"), "{}", driver.screen());
}

#[test]
fn a_credential_of_another_organisation_is_revoked_from_the_list_too() {
    let mut driver = Driver::settled();
    let (name, rival): (_, OrgCode) =
        ("Rival".parse().expect("a name"), "rival".parse().expect("a code"));
    driver.world.given(Command::CreateOrg {
        org: rival.clone(),
        name,
        owner: "mia".parse().expect("an id"),
        owner_name: "Mia".parse().expect("a name"),
    });
    let (id, kind): (CredentialId, _) = (
        "stolen".parse().expect("an id"),
        CredentialKind::EnforcementPoint { org: rival, place: None },
    );
    driver.world.given(Command::CreateCredential {
        id: id.clone(),
        label: "stolen".parse().expect("a label"),
        kind,
        secret: Secret::TokenHash([7; 32]),
    });
    driver.press(":credentials /").type_text("stolen").press("enter d p");
    let words = (driver.model.view.screen().command_line)(&driver.model).expect("a command line");
    assert_eq!(words, ["credential", "revoke", "stolen", "--dry-run"], "{}", driver.screen());
    driver.press("enter").type_text("stolen").press("enter");
    assert!(
        driver
            .world
            .state
            .borrow()
            .credentials
            .get(&id)
            .is_some_and(|credential| credential.revoked),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_key_is_shown_as_expired_after_its_lifetime() {
    let mut driver = Driver::over(staffed());
    driver.press("3 tab tab K").type_text("2h").press("tab").type_text("1d").press("enter");
    apply(&mut driver);
    driver.press("esc esc :credentials");
    assert!(!driver.screen().contains(" expired"), "{}", driver.screen());
    driver.now_ms += 90_000_000;
    driver.seconds(1);
    assert!(driver.screen().contains(" expired"), "{}", driver.screen());
}

#[test]
fn losing_quorum_shows_a_warning_in_home_stores_and_cluster() {
    for (columns, rows) in SIZES {
        let mut driver = Driver::settled();
        driver.size(columns, rows);
        driver.world.dead.set(vec![2, 3]);
        for section in ["1", "2", "8"] {
            let screen = driver.press(section).seconds(6).screen();
            assert!(screen.contains("✗ no quorum: checks and changes fail"), "{screen}");
            assert!(!screen.contains("· leader") && !screen.contains("Checks ─"), "{screen}");
        }
    }
}

#[test]
fn a_membership_change_shows_its_effect_and_requires_typing_the_node_id() {
    let mut driver = Driver::settled();
    driver.press("8 down down d");
    let screen = driver.screen();
    for part in ["│ cluster remove 3 ", "3 voters → 2 voters", "Type 3 to confirm"] {
        assert!(screen.contains(part), "{part}:\n{screen}");
    }
    driver.type_text("2").press("enter");
    let changes = |driver: &Driver| {
        driver.world.members.borrow().iter().filter(|request| !request.dry_run).count()
    };
    assert_eq!(changes(&driver), 0, "another id is no yes");
    driver.type_text("3").press("enter");
    assert_eq!(changes(&driver), 1, "{}", driver.screen());
    driver
        .press("n")
        .type_text("4")
        .press("enter")
        .type_text("10.0.0.4:7100")
        .press("enter")
        .type_text("10.0.0.4:7000")
        .press("enter");
    let screen = driver.screen();
    assert!(
        screen.contains("│ cluster add --peer=10.0.0.4:7100 --client=10.0.0.4:7000 4 ")
            && screen.contains("Type 4 to confirm"),
        "{screen}"
    );
    driver.press("esc");
    driver
        .world
        .down
        .set(Some(CallError::new("quorum_at_risk", "too few voters were heard lately")));
    driver.press("m");
    assert!(
        driver.screen().contains(" rejected: quorum_at_risk: too few voters were heard lately"),
        "{}",
        driver.screen()
    );
}

#[test]
fn the_unknown_outcome_of_a_membership_change_is_reported() {
    let mut driver = Driver::settled();
    driver.press("4 end enter down b p enter 8 down down d").type_text("3");
    driver
        .world
        .faults
        .borrow_mut()
        .push_back(CallError::new(ApiError::OUTCOME_UNKNOWN, "the leader went away"));
    driver.press("enter");
    let screen = driver.screen();
    assert!(
        screen.contains("the outcome of the membership change is unknown: open Cluster (8)")
            && !screen.contains("stopped"),
        "{screen}"
    );
    driver.press(":jobs");
    assert!(
        driver.screen().contains("outcome unknown: the leader went away"),
        "{}",
        driver.screen()
    );
    driver.press("z");
    assert_eq!(
        driver.model.stage.edits.len(),
        1,
        "the change before can still be undone: {}",
        driver.screen()
    );
}

#[test]
fn quitting_warns_of_a_running_membership_change() {
    let mut driver = Driver::settled();
    driver.press("8 down down d").type_text("3");
    ["enter", "q"].iter().for_each(|key| driver.send(Msg::Input(event_of(key))));
    assert!(
        !driver.model.quit
            && driver.screen().contains("The running membership change may continue"),
        "{}",
        driver.screen()
    );
}

#[test]
fn a_membership_change_is_reported_in_a_cluster_without_an_org() {
    let mut driver = Driver::new(bare(), false);
    driver.model.org = None;
    driver.settle();
    driver.seconds(3).press(":jobs");
    assert!(driver.screen().contains("This cluster has no organisation"), "{}", driver.screen());
    driver.press("8 down down d").type_text("3").press("enter :jobs");
    assert!(driver.screen().contains("members: voters 1, 2"), "{}", driver.screen());
}

#[test]
fn deleting_a_record_warns_that_its_id_cannot_be_reused() {
    let mut driver = Driver::over(staffed());
    driver.press("3 /").type_text("tess").press("enter d p enter");
    assert!(driver.screen().contains("A removed ID cannot be reused"), "{}", driver.screen());
}

#[test]
fn a_read_only_console_sends_no_membership_change() {
    let mut driver = Driver::settled();
    driver.press("8 down down d").type_text("3");
    driver.model.read_only = true;
    driver.press("enter");
    assert!(
        driver.world.members.borrow().iter().all(|request| request.dry_run)
            && !driver.model.jobs.is_running
    );
}

#[test]
fn an_empty_cluster_offers_to_create_an_org_and_then_lists_the_first_steps() {
    let mut driver = Driver::new(bare(), false);
    driver.model.org = None;
    driver.settle();
    driver.seconds(3);
    assert!(driver.screen().contains("This cluster has no organisation"), "{}", driver.screen());
    driver
        .press("n")
        .type_text("acme")
        .press("enter")
        .type_text("Acme")
        .press("enter ctrl-u")
        .type_text("ines")
        .press("enter")
        .type_text("Ines")
        .press("enter p");
    assert_eq!(driver.model.view, View::Pending, "{}", driver.screen());
    apply(&mut driver);
    driver.seconds(3);
    assert!(driver.world.state.borrow().orgs.get("acme").is_some(), "{}", driver.screen());
    assert_eq!(driver.model.org.as_ref().map(|org| org.as_str()), Some("acme"));
    driver.press("1");
    let screen = driver.screen();
    let steps =
        ["Import your endpoints", "Import your stores", "Import your staff", "Add a first rule"];
    let places: Vec<_> = steps.iter().map(|step| screen.find(step)).collect();
    assert!(places.iter().all(Option::is_some) && places.is_sorted(), "{screen}");
}

#[test]
fn a_missing_org_is_reported_and_prefills_the_creation_form() {
    let mut driver = Driver::new(bare(), false);
    driver.settle();
    driver.seconds(3);
    assert!(
        driver.screen().contains("Organisation `harbour` does not exist"),
        "{}",
        driver.screen()
    );
    driver.press("N");
    assert!(driver.screen().contains("harbour"), "the code is filled in");
}

#[test]
fn staged_changes_have_a_combined_preview_and_can_be_included_in_explain() {
    let mut driver = Driver::settled();
    driver.press("2 a").type_text("pop-up").press("enter p T");
    let store = driver.world.org(ORG).stores.keys().next().expect("a store").to_string();
    let screen = driver.screen();
    assert!(screen.contains("Points (Data)") && !screen.contains("Combined impact"), "{screen}");
    // The sheet alone touches nobody: no store has the group.
    driver
        .press("4 /")
        .type_text("pop-up")
        .press("enter enter /")
        .type_text("points")
        .press("enter b p down");
    let screen = driver.screen();
    assert!(
        screen.contains("No change in access") && screen.contains("Combined impact of 2 changes"),
        "{screen}"
    );
    assert!(
        screen.contains("1 store and 3 tills") && !screen.contains(", Points (Data)"),
        "{screen}"
    );
    // The allocation alone would deny this, as would the sheet alone; the question asks about both.
    let ask = |driver: &mut Driver, method: &str, path: &str| {
        // It asks by itself where nothing was asked yet.
        driver.press(if driver.model.view == View::Explain { "e" } else { "x" });
        driver
            .type_text(&format!("store:{store}"))
            .press("enter")
            .type_text(method)
            .press("enter")
            .type_text(path)
            .press("enter");
        driver.screen()
    };
    let screen = ask(&mut driver, "POST", "/v2/otp");
    assert!(screen.contains("PERMIT"), "{screen}");
    driver.press("P");
    let screen = driver.screen();
    assert!(screen.contains("DENY") && screen.contains("With pending changes"), "{screen}");
    let screen = ask(&mut driver, "GET", "/v2/points/7");
    assert!(screen.contains("PERMIT") && screen.contains("Pop-up"), "{screen}");
}
