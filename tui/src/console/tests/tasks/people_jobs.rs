//! Jobs about staff: setting up an organisation, hiring, moving, lending and inviting.

use bailiwick_policy::command::{Actor, Envelope};
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::User;
use bailiwick_policy::outcome::Outcome;
use bailiwick_rpc::api::At;

use crate::cli::answer::{Answer, Request, answer};
use crate::cli::exit::Exit;
use crate::cli::invocation::{Invocation, Parsed};
use crate::console::tests::driver::{Driver, now};
use crate::console::tests::records::id;
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::{ORG, bare, retailer};
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;

/// Runs a command line outside the console.
fn run(world: &Fake, line: &str) -> Exit {
    let words = shell_words::split(line).unwrap();
    let Ok(Parsed::Command(command)) = Invocation::parse(words) else { panic!("{line}") };
    let request = Request { command, org: Some(id(ORG)), at: At::Local, columns: 80 };

    match now(answer(world, &request)) {
        Some(Ok(Answer::Change(change))) => {
            change.commands.into_iter().for_each(|command| world.given(command));
            Exit::Done
        }
        Some(Ok(Answer::Lines(_, exit))) => exit,
        other => panic!("{line}: {other:?}"),
    }
}

/// Kim is a cashier and Tess the manager at `north-4`. Nora, the admin of the north, cannot refund,
/// but may assign both groups. Ines is the owner.
fn signed_in(user: &str) -> Driver {
    let world = retailer();
    for line in [
        "user create kim --name 'Kim Lee' --email kim@harbour.example --place store:north-4",
        "user create tess --name 'Tess Lowe' --place store:north-4",
        "user create nora --type admin --place zone:north",
        "user-group create Cashiers",
        "user-group create Managers",
        "user-group create Admins",
        "user-group members add Cashiers kim",
        "user-group members add Managers tess",
        "user-group members add Admins nora",
        "user-group may-assign add Admins Cashiers Managers",
        "rule create small --group Cashiers --allow refund/issue --if 'resource.amount in 0..50'",
        "rule create large --group Managers --allow refund/issue --if 'resource.amount in 0..500'",
        &format!("credential create user {user} --user {user}"),
    ] {
        run(&world, line);
    }
    Driver::over(world.acting_as(id(user)))
}

/// Whether a user may refund an amount, some days from now.
fn may_refund(driver: &Driver, days: u64, user: &str, store: &str, amount: u32) -> bool {
    let world = driver.world.copy().acting_as(id("operator-1")).later(days * DAY_MS);
    world.apply_time_limits();

    let action = format!("refund/issue resource.amount={amount}");
    run(&world, &format!("check user:{user} --place store:{store} {action}")) == Exit::Done
}

fn users(driver: &Driver, ids: &[&str]) -> Vec<User> {
    let org = driver.world.org(ORG);
    ids.iter().map(|id| User::clone(&org.users[*id])).collect()
}

/// Fills in the import wizard's form, which must be open.
fn name_file(driver: &mut Driver, rows: &str) {
    let file = driver.world.jobs.path().join("rows.csv");
    std::fs::write(&file, rows).unwrap();
    driver.type_text(&file.display().to_string()).press("enter enter");
}

/// Runs the only schedule at its due time, as the leader would.
fn run_schedule(world: &Fake) {
    let org = world.org(ORG);
    let (_, schedule) = org.records.schedules().next().expect("a schedule");
    let envelope = Envelope {
        request_id: RequestId(u128::from(schedule.due.0) << 80),
        actor: Actor::System,
        proposed_at: schedule.due,
        reads: Vec::new(),
        reason: None,
        job: None,
        command: Mutation::RunSchedule { org: id(ORG), id: schedule.id }.into_command(),
    };
    let outcome = execute(&mut world.state.borrow_mut(), &envelope).outcome;
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

#[test]
fn job_an_empty_organisation_gets_stores_people_and_a_first_rule() {
    let world = bare();
    run(&world, "org create harbour --name Harbour --owner ines");
    run(&world, "credential create user ines --user ines");
    let mut driver = Driver::over(world.acting_as(id("ines")));
    driver.size(80, 24);
    assert_shows(&driver, &["Getting started", "Add a first rule"], &["bailiwick import"]);

    // This organisation decides only on refunds, so it skips the endpoints.
    driver.press("down enter").type_text("POS").press("enter");
    apply(&mut driver);

    driver.seconds(2).press("enter");
    name_file(&mut driver, "Code,Name,Tills\nely,Ely,2\nrye,Rye,1\n");
    driver.press("right right enter y esc").seconds(2);
    assert_shows(&driver, &["✓ Import your stores"], &[]);

    driver.press("enter").type_text("Cashiers").press("enter enter enter");
    apply(&mut driver);

    driver.seconds(2).press("enter");
    name_file(&mut driver, "Name,Email,Store,Group\nBo Lund,bo@h.example,Ely,Cashiers\n");
    driver.press("right right enter y esc").seconds(2);
    assert_shows(&driver, &["✓ Import your staff"], &[]);

    driver.press("enter");
    for text in ["cashiers", "refund/issue", "50", ""] {
        driver.type_text(text).press("enter");
    }
    apply(&mut driver);
    assert_shows(driver.press("1").seconds(2), &["2 stores"], &["Getting started"]);

    assert!(may_refund(&driver, 0, "bo-h.example", "ely", 50));
    assert!(!may_refund(&driver, 0, "bo-h.example", "ely", 51));
    assert!(!may_refund(&driver, 0, "bo-h.example", "rye", 50));
}

#[test]
fn job_twelve_seasonal_cashiers_are_hired_from_a_staff_list() {
    let mut list = "Name,Email,Store,Group,Start date,End date\n".to_owned();
    for n in 1..=12 {
        list += &format!("Temp {n},t{n}@h.example,north-8,Cashiers,01/12/2026,15/01/2027\n");
    }

    for user in ["ines", "nora"] {
        let mut driver = signed_in(user);
        let others = users(&driver, &["kim", "tess", "nora"]);

        name_file(driver.press("3 i"), &list);
        let guessed = ["Store ✓ Store or place", "Group ✓ User group", "End date ✓ End date"];
        assert_shows(&driver, &guessed, &["Not imported"]);
        if user == "nora" {
            assert_shows(driver.press("right right"), &["do not set email addresses"], &[]);
            driver.press("left left down enter").type_text("user id").press("enter");
        }
        assert_shows(driver.press("right right enter y"), &["Imported 12 users"], &[]);

        driver.press("esc /").type_text("t12").press("enter enter");
        assert_shows(&driver, &["from 1 Dec until 15 Jan"], &[]);

        // The clock is at 22 November.
        let by_day =
            [8, 9, 54, 55].map(|days| may_refund(&driver, days, "t12-h.example", "north-8", 50));
        assert_eq!(by_day, [false, true, true, false]);
        assert!(!may_refund(&driver, 9, "t12-h.example", "north-4", 50));
        assert_eq!(driver.world.org(ORG).group_users["cashiers"].len(), 13);
        assert_eq!(users(&driver, &["kim", "tess", "nora"]), others);
    }
}

#[test]
fn job_a_manager_moves_next_monday() {
    let mut driver = signed_in("nora");
    let others = users(&driver, &["kim", "nora"]);

    driver.press("3 /").type_text("tess").press("enter m enter").type_text("north-8");
    driver.press("enter p @").type_text("next monday").press("enter enter").seconds(1);
    assert_shows(&driver, &["Schedule: Move Tess Lowe"], &[]);
    driver.press("enter y").seconds(1);

    let by_store =
        |days| ["north-4", "north-8"].map(|store| may_refund(&driver, days, "tess", store, 500));
    assert_eq!(by_store(0), [true, false]);
    run_schedule(&driver.world);
    assert_eq!(by_store(2), [false, true]);
    assert_eq!(users(&driver, &["kim", "nora"]), others);
}

#[test]
fn a_cashier_is_lent_to_another_store_and_recalled() {
    let mut driver = signed_in("nora");
    let by_store = |driver: &Driver, days| {
        ["north-4", "north-8"].map(|store| may_refund(driver, days, "kim", store, 50))
    };

    driver.press("3 /").type_text("kim").press("enter +").type_text("cashiers").press("enter");
    driver.type_text("north-8").press("enter").type_text("7d").press("enter");
    apply(&mut driver);
    assert_eq!(by_store(&driver, 0), [true, true]);
    assert_eq!(by_store(&driver, 8), [true, false]);

    driver.press("ctrl-t").type_text("cashiers").press("enter").type_text("north-8").press("enter");
    apply(&mut driver);
    assert_eq!(by_store(&driver, 0), [true, false]);
}

#[test]
fn an_invitation_is_mailed_on_request_once_it_is_valid() {
    let mut driver = signed_in("ines");
    let ca = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    std::fs::write(driver.world.jobs.path().join("ca.pem"), ca).unwrap();

    let line = "user invite kim --send --smtp smtp://localhost --mail-from a@harbour.example";
    driver.press("!").type_text(line).press("enter");
    apply(&mut driver);
    assert_shows(&driver, &["Press m to email it to kim@harbour.example"], &["mailed"]);
    assert_shows(driver.press("m"), &["mailed the code to kim@harbour.example", "bw_"], &[]);
}

#[test]
fn job_the_hr_file_is_synced_from_the_wizard() {
    let mut driver = signed_in("ines");
    let file = driver.world.jobs.path().join("rows.csv");
    std::fs::write(&file, "id,Store,Group\ntess,north-8,Cashiers\n").unwrap();

    driver.press("3 i").type_text(&file.display().to_string());
    driver.press("tab tab tab tab").type_text("on");
    for _ in 0..12 {
        if driver.model.overlay.is_some() {
            driver.press("enter");
        }
    }
    assert_shows(driver.press("right right"), &["0 joiners, 1 mover, 0 leavers, 0 rehires"], &[]);
    driver.press("enter y");

    let refunds = [("north-4", 5), ("north-8", 5), ("north-8", 500)];
    let permitted = refunds.map(|(store, amount)| may_refund(&driver, 0, "tess", store, amount));
    assert_eq!(permitted, [false, true, false], "{}", driver.screen());
}

#[test]
fn a_scheduled_loan_lasts_from_its_due_time() {
    let mut driver = signed_in("nora");
    driver.press("3 /").type_text("kim").press("enter +").type_text("cashiers").press("enter");
    driver.type_text("north-8").press("enter").type_text("7d").press("enter");
    driver.press("p @").type_text("10d").press("enter enter").seconds(1);
    driver.press("enter").seconds(1);

    run_schedule(&driver.world);
    let by_day = [16, 18].map(|days| may_refund(&driver, days, "kim", "north-8", 50));
    assert_eq!(by_day, [true, false], "{}", driver.screen());
}

#[test]
fn a_loan_ends_in_the_time_zone_of_the_host_store() {
    let mut driver = signed_in("ines");
    run(&driver.world, "store edit north-8 --time-zone Asia/Tokyo");

    driver.press("3 /").type_text("kim").press("enter +").type_text("cashiers").press("enter");
    driver.type_text("north-8").press("enter").type_text("2027-03-26").press("enter");
    apply(&mut driver);

    let org = driver.world.org(ORG);
    let loan = org.attachments.placed_memberships(&id("kim")).first().expect("a loan");
    assert_eq!(
        loan.bounds.not_after.map(crate::time::moment).as_deref(),
        Some("2027-03-26T15:00:00Z")
    );
}
