//! Jobs that concern stores, each done by keys from Home.

use bailiwick_admin::policy_file::{ApplyOptions, load, plan};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::command::Command;
use bailiwick_policy::decide::request::{Request, Subject, Verdict};
use bailiwick_policy::explain::explain;
use bailiwick_policy::follower::{Follower, create};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::report::fleet::Contact;
use bailiwick_policy::state::OrgState;

use crate::console::tests::driver::Driver;
use crate::console::tests::records::id;
use crate::console::tests::reports::apply;
use crate::console::tests::who_can::{as_nora, assert_shows, hire};
use crate::console::tests::world::{ORG, WALL_MS, retailer};
use crate::testing::Fake;

const REDEEM: &str = "/v2/points/7/redeem";

/// The retailer, as its owner.
fn owned() -> Fake {
    let world = retailer();

    let kind = CredentialKind::User { org: id(ORG), user: id("ines") };
    let secret = Secret::TokenHash([41; 32]);
    world.given(Command::CreateCredential { id: id("ines"), label: id("ines"), kind, secret });
    world.acting_as(id("ines"))
}

/// The retailer with refund rules that test opening hours, and a cashier in Dover.
pub(crate) fn with_refunds() -> Fake {
    let world = owned();
    let file = load(include_bytes!("../../../../../examples/refunds.yaml"), Budget::LOCAL).unwrap();
    let commands = plan(file, &world.state.borrow(), &id(ORG), ApplyOptions::default()).unwrap();
    commands.into_iter().for_each(|command| world.given(command));
    world
}

/// Gives Dover a follower whose link failed two minutes ago.
fn with_dover_offline(world: Fake) -> Fake {
    let new = (id("dover-pc"), Secret::TokenHash([77; 32]), Follower::new(id("store:dover")));
    world.given(create(&id(ORG), [new]).into_command());

    let mut contact = Contact::default();
    contact.at = Tick(WALL_MS - 60_000);
    contact.confirmed_at = Some(contact.at);
    contact.revision = Some(world.revision());
    contact.offline_seconds = Some(72 * 3_600);
    world.contacts.borrow_mut().insert(id("dover-pc"), contact);
    world.later(120_000)
}

/// Opens the import wizard on a file of stores.
pub(crate) fn import(driver: &mut Driver, rows: &str) {
    let file = driver.world.jobs.path().join("stores.csv");
    std::fs::write(&file, rows).unwrap();
    driver.press("2 i").type_text(&file.display().to_string()).press("enter enter");
}

fn may_post(driver: &Driver, till: &str, path: &str) -> bool {
    let request = Request::call(ORG, Subject::Till(till), "POST", path);
    explain(&driver.world.state.borrow(), &request).reason.verdict() == Verdict::Permit
}

/// The codes of the new and changed stores. Fails if a user or an existing access group has changed.
fn changed_stores(before: &OrgState, driver: &Driver) -> Vec<String> {
    let after = driver.world.org(ORG);
    assert!(before.users.values().eq(after.users.values()));
    assert!(before.groups.values().all(|group| after.groups.get(&group.id) == Some(group)));

    let changed =
        after.stores.values().filter(|store| before.stores.get(&store.code) != Some(*store));
    changed.map(|store| store.code.to_string()).collect()
}

#[test]
fn job_find_the_offline_shop_that_still_permits_a_leaver() {
    let world = with_refunds();
    hire(&world, "nora", "Nora Vale", id("admin"), "zone:coast");
    hire(&world, "ruth", "Ruth Reed", id("standard"), "store:dover");
    let mut owner = Driver::over(with_dover_offline(world));
    let before = owner.world.org(ORG);

    owner.press("3 /").type_text("ruth").press("enter A");
    apply(&mut owner);
    owner.seconds(1).press("3 enter");
    assert_shows(&owner, &["May still act at Dover until"], &["may still permit"]);

    let after = owner.world.org(ORG);
    let changed = after.users.values().filter(|user| before.users.get(&user.id) != Some(*user));
    assert_eq!(
        Vec::from_iter(changed.map(|user| (user.id.as_str(), user.active))),
        [("ruth", false)]
    );

    let mut admin = Driver::over(as_nora(owner.world));
    assert_shows(&admin, &["1 offline store"], &["No issues"]);
    admin.press("2 backtab");
    let warning = "Ruth Reed (ruth) was suspended, but can still act here";
    assert_shows(&admin, &["Dover ▲ late", warning, "1 change not received"], &["Revoke"]);

    admin.world.dead.borrow_mut().push(3);
    admin.seconds(4).press("enter");
    assert_shows(&admin, &[warning, "Node 3 does not respond"], &[]);

    admin.press("2 /").type_text("code:dover").press("enter enter");
    assert_shows(&admin, &["dover-pc ▲ late", "Ruth Reed suspended"], &[]);
}

#[test]
fn a_shop_that_has_just_been_cut_off_shows_the_change_that_it_missed() {
    let world = with_refunds();
    hire(&world, "ruth", "Ruth Reed", id("standard"), "store:dover");
    let world = with_dover_offline(world);
    for contact in world.contacts.borrow_mut().values_mut() {
        contact.at = Tick(WALL_MS + 60_000);
        contact.confirmed_at = Some(contact.at);
    }

    let mut owner = Driver::over(world);
    apply(owner.press("3 /").type_text("ruth").press("enter A"));
    owner.press("2 backtab").seconds(1);
    assert_shows(&owner, &["1 change not received"], &["at once", "late"]);
}

#[test]
fn job_close_a_store_on_a_date() {
    let mut driver = Driver::over(owned());
    let before = driver.world.org(ORG);

    driver.press("2 /").type_text("code:north-8").press("enter d p @");
    driver.type_text("2027-01-31 18:00").press("enter").type_text("Europe/London").press("enter");
    apply(driver.seconds(1));

    let org = driver.world.org(ORG);
    let due = Vec::from_iter(org.records.schedules().map(|(_, schedule)| schedule.due));
    assert_eq!(due, [Tick(1_801_418_400_000)]);
    assert!(changed_stores(&before, &driver).is_empty());
    assert!(may_post(&driver, "north-8/t1", REDEEM));

    driver.press("2 enter");
    assert_shows(&driver, &["Scheduled changes", "2027-01-31 18:00"], &[]);
    driver.press("/").type_text("code:north-12").press("enter enter");
    assert_shows(&driver, &["[Overview]"], &["Scheduled changes"]);
}

#[test]
fn job_open_thirty_stores_with_their_groups_and_tills() {
    let mut driver = Driver::over(with_refunds());
    let before = driver.world.org(ORG);
    let rows: String =
        (1..=30).map(|n| format!("pier-{n},Pier {n},north,Pop-up,3,Europe/London\n")).collect();

    import(
        &mut driver,
        &format!("Store No,Store Name,Region,Access Group,Tills,Time Zone\n{rows}"),
    );
    assert_shows(&driver, &["Store No ✓ Code", "Store Name ✓ Name", "Region ✓ Zone"], &["--"]);
    driver.press("right right");
    assert_shows(&driver, &["Import 30 stores", "creates 90 tills"], &["without a time zone"]);
    driver.press("enter n");
    assert!(changed_stores(&before, &driver).is_empty());

    driver.press("enter y");
    assert_shows(&driver, &["Imported 30 stores", "Batch 2 of 2"], &[]);
    assert_eq!(changed_stores(&before, &driver).len(), 30);
    assert!(may_post(&driver, "pier-30/t3", "/v2/transactions"));
    assert!(!may_post(&driver, "pier-30/t3", REDEEM));
}

#[test]
fn job_a_zone_admin_proposes_the_fix_for_a_refused_till() {
    let world = owned();
    hire(&world, "nora", "Nora Vale", id("admin"), "zone:north");
    world.call_endpoint(ORG, "north-4/t1", "POST", REDEEM, 3);
    let mut admin = Driver::over(as_nora(world));
    let before = admin.world.org(ORG);

    admin.press("6 x");
    assert_shows(&admin, &["▸ propose to create group `Self-checkout with Points`"], &[]);
    apply(admin.press("a"));
    assert!(!may_post(&admin, "north-4/t1", REDEEM));

    let mut owner = Driver::over(admin.world.acting_as(id("ines")).later(60_000));
    owner.press("7 tab a p");
    assert_shows(
        &owner,
        &["Approve the proposal to create access group", "Nora Vale (nora) may not"],
        &[],
    );
    apply(&mut owner);

    assert!(may_post(&owner, "north-4/t1", REDEEM));
    assert!(!may_post(&owner, "north-4/t1", "/v2/customers"));
    assert_eq!(changed_stores(&before, &owner), ["north-4"]);
}

#[test]
fn job_stores_that_differ_from_their_zone_return_to_the_default() {
    let mut driver = Driver::over(owned());
    let before = driver.world.org(ORG);

    driver.press(":matrix-zones down right right");
    assert_shows(&driver, &["North of England × Self-checkout: 11 of 53 stores"], &[]);
    apply(driver.press("enter * C"));

    let changed = changed_stores(&before, &driver);
    assert_eq!(changed.len(), 11);
    let org = driver.world.org(ORG);
    assert!(
        changed
            .iter()
            .all(|code| code.starts_with("north-") && org.stores[code.as_str()].group.is_none())
    );
}
