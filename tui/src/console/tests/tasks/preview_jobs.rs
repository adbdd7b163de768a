//! Previews, and applying several changes with one confirmation.

use bailiwick_policy::command::{Command, Field, PutMode, StoreRow, ZoneRow};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::limits::ALLOCATE_STORES_MAX;
use bailiwick_policy::report::calls::Caller;

use super::first_day::require_approval;
use crate::api::{CallError, SubmitOutcome};
use crate::console::effect::{Effect, Msg};
use crate::console::screen::View;
use crate::console::stage::{Risk, Staged, pipeline};
use crate::console::tests::driver::{Driver, event_of};
use crate::console::tests::records::id;
use crate::console::tests::who_can::assert_shows;
use crate::console::tests::world::{ORG, retailer};
use crate::console::widgets::dialog::Overlay;

/// Applies all staged changes with one confirmation.
pub fn apply_all(driver: &mut Driver) {
    driver.press("p *");
    let Some(Overlay::Confirm(confirm)) = driver.model.overlay.clone() else {
        panic!("no confirmation:\n{}", driver.screen())
    };
    match confirm.risk {
        Risk::Plain | Risk::Loss => driver.press("y"),
        Risk::Typed(text) => driver.type_text(&text).press("enter"),
    };
}

fn allocate(store: &str, group: &str) -> Command {
    Command::Allocate {
        org: id(ORG),
        stores: vec![id(store)],
        tills: Vec::new(),
        group: Some(group.into()),
        observe: false,
    }
}

fn with_staged<const N: usize>(commands: [Command; N]) -> Driver {
    let mut driver = Driver::settled();
    pipeline::stage(&mut driver.model, commands.map(|command| Staged::new("change", command)));
    driver
}

fn three_allocations() -> Driver {
    with_staged(["north-8", "north-12", "north-16"].map(|store| allocate(store, "Admin")))
}

/// Confirms all changes, and stops as soon as the first is committed.
fn apply_first(driver: &mut Driver) {
    driver.press("p *").send(Msg::Input(event_of("y")));
    while driver.sent.is_empty() {
        let effect = driver.waiting.pop_front().expect("the run continues");
        driver.carry_out(effect);
    }
}

#[test]
fn a_loss_in_use_leads_the_preview_and_enter_alone_does_not_apply_it() {
    let mut driver = with_staged([allocate("north-8", "Pop-up")]);
    let store = Caller::Store(id("north-8"));
    driver.world.record_call(ORG, &store, "GET /v2/customers/{}", Tick(driver.model.wall_ms));
    driver.size(120, 30);

    driver.press("p");
    assert_shows(&driver, &["lose access ✗ Customer Read: called", "· unused for"], &[]);

    driver.press("enter");
    assert!(matches!(driver.model.overlay, Some(Overlay::Confirm(_))), "{}", driver.screen());
    driver.press("enter");
    assert!(driver.sent.is_empty());
}

#[test]
fn more_stores_than_fit_into_a_batch_are_allocated_with_one_confirmation() {
    let world = retailer();
    let store = |n| StoreRow { name: Some(id("Pier")), ..StoreRow::new(id(&format!("pier-{n}"))) };
    for rows in Vec::from_iter((0..ALLOCATE_STORES_MAX).map(store)).chunks(500) {
        world.given(Command::PutStores {
            org: id(ORG),
            mode: PutMode::Create,
            rows: rows.to_vec(),
        });
    }
    let mut driver = Driver::over(world);
    driver.press("2 *").seconds(1).press("a").type_text("pop-up").press("enter p *");
    assert_shows(&driver, &["Allocate Pop-up to 2212 stores"], &[]);

    driver.type_text(ORG).press("enter");

    assert_shows(&driver, &["2 of 2 changes applied"], &[]);
    assert!(driver.world.org(ORG).stores.values().all(|store| store.group == Some(id("pop-up"))));
    assert_eq!(driver.press("z").model.stage.edits.len(), 2, "each batch is undone");
}

#[test]
fn one_key_undoes_all_changes_that_were_applied_together() {
    let mut driver = three_allocations();
    let groups = |driver: &Driver| {
        Vec::from_iter(driver.world.org(ORG).stores.values().map(|store| store.group.clone()))
    };
    let before = groups(&driver);
    apply_all(&mut driver);
    assert_ne!(groups(&driver), before);

    assert_eq!(driver.press("z").model.stage.edits.len(), 3, "{}", driver.screen());
    apply_all(&mut driver);
    assert_eq!(groups(&driver), before);
}

#[test]
fn a_store_in_a_staged_zone_is_shown_as_dependent_and_can_be_applied() {
    let zone = ZoneRow { code: id("isles"), name: Some(id("Isles")), parent: Field::Keep };
    let store = StoreRow {
        name: Some(id("Skye")),
        zone: Field::To(id("isles")),
        ..StoreRow::new(id("skye"))
    };
    let mut driver = with_staged([
        Command::PutZones { org: id(ORG), mode: PutMode::Create, rows: vec![zone] },
        Command::PutStores { org: id(ORG), mode: PutMode::Create, rows: vec![store] },
    ]);
    driver.press("p down");
    assert_shows(&driver, &["depends on an earlier one"], &["rejected"]);

    driver.press("enter y");
    assert!(driver.world.org(ORG).stores.contains_key("skye"), "{}", driver.screen());
}

#[test]
fn nothing_is_sent_if_the_impact_changes_during_the_confirmation() {
    let mut driver = three_allocations();
    driver.press("p *");
    driver.world.given(allocate("north-16", "Pop-up"));

    driver.press("y");

    assert!(driver.sent.is_empty());
    assert_shows(&driver, &["0 of 3 changes applied, 3 changes still pending"], &[]);
}

#[test]
fn a_change_by_someone_else_stops_the_run_only_at_the_batch_that_it_affects() {
    let mut driver = three_allocations();
    apply_first(&mut driver);
    driver.world.given(allocate("north-16", "Pop-up"));

    driver.seconds(1);

    assert_shows(&driver, &["2 of 3 changes applied, 1 change still pending"], &[]);
    assert_eq!(driver.world.org(ORG).stores["north-16"].group, Some(id("pop-up")));
}

#[test]
fn a_failed_batch_leaves_the_rest_to_be_applied_later() {
    let mut driver = three_allocations();
    apply_first(&mut driver);
    driver.write_fate = Some(SubmitOutcome::Failed(CallError::NoNode("no leader".into())));
    driver.seconds(12);
    assert_shows(&driver, &["1 of 3 changes applied, 2 changes still pending"], &[]);

    driver.write_fate = None;
    apply_all(&mut driver);
    assert_eq!((driver.sent.len(), driver.model.stage.edits.len()), (3, 0));
}

#[test]
fn later_batches_wait_while_the_outcome_of_one_is_unknown() {
    let mut driver = three_allocations();
    driver.write_fate = Some(SubmitOutcome::Unknown("the connection broke".into()));
    apply_all(&mut driver);
    driver.write_fate = None;
    assert!(driver.seconds(2).sent.is_empty());

    driver.press("ctrl-r");
    assert_eq!(driver.sent.len(), 3, "{}", driver.screen());
}

#[test]
fn where_approval_is_required_one_confirmation_proposes_all_changes() {
    let mut driver = three_allocations();
    require_approval(&driver);
    let stores = driver.world.org(ORG).stores.clone();

    driver.press("p *");
    assert_shows(&driver, &["Propose all 3 changes"], &[]);
    driver.press("y");

    assert_shows(&driver, &["3 of 3 changes sent (3 not yet in effect)"], &["changes applied"]);
    assert_eq!(driver.world.org(ORG).proposals.len(), 3);
    assert_eq!(driver.world.org(ORG).stores, stores);
    assert_eq!(driver.model.last_commit, None);
}

#[test]
fn a_loss_of_access_staged_after_a_proposal_needs_its_own_confirmation() {
    let suspend = || Command::Suspend { target: ObjectId::Store(id(ORG), id("north-12")) };
    let is_active = |driver: &Driver| driver.world.org(ORG).stores["north-12"].active;

    let mut driver = with_staged([suspend(), allocate("north-8", "Admin")]);
    require_approval(&driver);
    apply_all(&mut driver);
    assert_shows(&driver, &["2 of 2 changes sent (1 not yet in effect)"], &[]);
    assert!(!is_active(&driver));

    let mut driver = with_staged([allocate("north-8", "Admin"), suspend()]);
    require_approval(&driver);
    apply_all(&mut driver);
    assert_shows(&driver, &["1 of 2 changes sent", "confirm it by itself"], &[]);
    assert!(is_active(&driver));

    driver.press("enter y");
    assert!(!is_active(&driver), "{}", driver.screen());
}

#[test]
fn nothing_is_proposed_if_a_change_depends_on_an_earlier_proposal() {
    let group = Command::CreateGroup {
        org: id(ORG),
        name: id("Kiosk two"),
        description: Default::default(),
        grants: Vec::new(),
    };
    let mut driver = with_staged([group, allocate("north-8", "Kiosk two")]);
    require_approval(&driver);

    driver.press("p *");

    assert!(driver.model.overlay.is_none() && driver.sent.is_empty(), "{}", driver.screen());
    assert_shows(&driver, &["may need an earlier one to take effect first"], &[]);
}

#[test]
fn discarding_all_changes_requires_confirmation() {
    let mut driver = three_allocations();
    assert_eq!(driver.press("p ctrl-x enter").model.stage.edits.len(), 3);

    driver.press("ctrl-x y");
    assert!(driver.model.stage.edits.is_empty() && driver.sent.is_empty());
}

#[test]
fn home_warns_of_an_unreached_follower_until_the_followers_screen_is_opened() {
    let mut driver = three_allocations();
    driver.press("p enter").send(Msg::Input(event_of("enter")));
    assert!(driver.waiting.iter().any(|effect| matches!(effect, Effect::Write(_))));
    driver.write_fate = Some(SubmitOutcome::Committed {
        receipt: driver.model.receipt.clone().expect("the first change is applied"),
        revision: driver.world.revision(),
        changed: true,
        warnings: vec!["this change cannot reach 1 follower now: `dover`".to_owned()],
    });

    driver.seconds(12).press("1");
    assert_shows(&driver, &["did not reach every store"], &[]);
    driver.open(View::Followers);
    assert_shows(driver.press("1"), &[], &["did not reach every store"]);
}
