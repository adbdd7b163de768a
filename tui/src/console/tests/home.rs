//! Home, and the cluster screen.

use bailiwick_policy::command::*;
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick};
use bailiwick_policy::object::{ApplicationType, CredentialKind, Secret, UserType};
use bailiwick_policy::place::Bounds;
use bailiwick_rpc::api::{ApiError, OverviewReply, OverviewRequest};

use super::driver::{Driver, STORES, now};
use super::records::id;
use super::shell::click;
use super::world::{ORG, WALL_MS, retailer};
use crate::api::CallError;
use crate::console::effect::{Effect, Msg, Read};
use crate::console::query::QueryKey;
use crate::console::screen::View;
use crate::testing::Fake;

const DAY_MS: u64 = 86_400_000;

fn org() -> OrgCode {
    id(ORG)
}

fn give(user: &str, place: &str, days: u64) -> Command {
    let bounds = Bounds { not_before: None, not_after: Some(Tick(WALL_MS + days * DAY_MS)) };
    let set = Assign { bounds, ..Assign::new("membercare-authorise").at(vec![id(place)]) };
    let (org, user, verb) = (org(), id(user), Verb::Add);
    Command::AssignSets { org, user, verb, sets: vec![set], permissions: Vec::new() }
}

fn allocate(stores: &[&str], group: Option<&str>) -> Command {
    let stores = stores.iter().map(|store| id(store)).collect();
    let group = group.map(Into::into);
    Command::Allocate { org: org(), stores, tills: Vec::new(), group, observe: false }
}

/// A retailer with an admin of the north, and things to report both there and in the south.
pub(super) fn busy() -> Fake {
    let world = retailer();
    let users = [
        ("nell", "Nell Dale", UserType::Admin, "zone:north"),
        ("kit", "Kit Arden", UserType::Standard, "store:north-4"),
        ("sam", "Sam Downs", UserType::Standard, "store:south-2"),
    ];
    let rows = users.map(|(user, name, user_type, place)| UserRow {
        name: Some(id(name)),
        user_type: Some(user_type),
        places: Field::To(vec![id(place)]),
        ..UserRow::new(id(user))
    });
    world.given(Command::PutUsers { org: org(), mode: PutMode::Create, rows: rows.to_vec() });
    world.given(Command::CreateCredential {
        id: id("nell-1"),
        label: id("nell"),
        kind: CredentialKind::User { org: org(), user: id("nell") },
        secret: Secret::TokenHash([3; 32]),
    });
    world.given(give("kit", "store:north-4", 2));
    world.given(give("nell", "zone:north", 90));
    let proposed = Box::new(allocate(&["north-8"], Some("pop-up")));
    world.given(Command::Propose { org: org(), command: proposed, lasts_ms: None });
    world.call_endpoint(ORG, "north-4/t1", "POST", "/v2/customers", 12);
    world
}

/// Changes that concern only the south, or the org as a whole.
fn change_the_south(world: &Fake) {
    world.given(give("sam", "store:south-2", 9));
    world.given(allocate(&["south-2", "south-6"], Some("pop-up")));
    world.given(Command::Suspend { target: ObjectId::Store(org(), id("south-10")) });
    world.given(Command::Suspend { target: ObjectId::Zone(org(), id("south")) });
    world.given(Command::RegisterApplication {
        org: org(),
        id: id("erp"),
        name: id("ERP"),
        kind: ApplicationType::Application,
        roles: None,
        scopes: Vec::new(),
        group: None,
        source: None,
        external: false,
        key: Some(NewKey {
            id: id("erp-1"),
            secret: Secret::TokenHash([4; 32]),
            lasts_ms: Some(5 * DAY_MS),
        }),
    });
    world.call_endpoint(ORG, "south-2/t1", "POST", "/v2/customers", 40);
}

fn overview(world: &Fake) -> OverviewReply {
    let request = OverviewRequest { org: Some(org()), ..OverviewRequest::default() };
    now(world.call(request)).expect("it answers at once").expect("an overview")
}

pub(super) fn console(world: Fake, (columns, rows): (u16, u16)) -> Driver {
    let mut driver = Driver::over(world);
    driver.size(columns, rows);
    driver
}

/// Asserts that each text is on the screen, where runs of spaces count as one.
#[track_caller]
pub(super) fn assert_shows(driver: &Driver, texts: &[&str]) {
    let screen = driver.screen();
    let words = screen.split_whitespace().collect::<Vec<_>>().join(" ");
    for text in texts {
        assert!(words.contains(text), "no `{text}`:\n{screen}");
    }
}

#[test]
fn home_shows_its_lists_at_every_size_and_its_charts_where_they_fit() {
    let world = busy();
    change_the_south(&world);
    let mut driver = console(world, (160, 45));
    let lists = ["Needs attention", "Awaiting approval", "Expires soon", "Recent changes"];
    let charts = ["Stores per access group", "Checks", "Denials", "POS ★", "█"];
    assert_shows(&driver, &lists);
    assert_shows(&driver, &charts);
    assert_shows(
        &driver,
        &[
            "53 closed",
            "159 out of service",
            "✓ 3 of 3 nodes",
            "5 min ago",
            "zone south is suspended: 53 stores closed",
            "1 store suspended individually",
            "wants to allocate Pop-up to Cardiff Church Street",
            "Kit Arden MemberCare Authorise at Norwich Church Street ▲ in 2 days",
            "ERP key in 5 days",
            "3 within 30 days",
            "created application ERP",
        ],
    );
    driver.size(80, 24);
    assert_shows(&driver, &lists);
    assert_shows(&driver, &charts);
    assert_shows(&driver, &["212 stores 636 tills 4 users 1 application ✓ 3 of 3 nodes"]);
    driver.size(60, 15);
    assert_shows(&driver, &lists);
}

#[test]
fn clicking_an_item_on_home_opens_its_screen() {
    let items = [
        ("636", View::Tills, "1 of 636"),
        ("Self-checkout ", View::Allocate, "1 of 11"),
        ("north-4/t1", View::Denies, "/v2/customers"),
        ("wants to allocate", View::Proposals, "1 of 1"),
        ("▲ in 2 days", View::Users, "Kit Arden"),
        ("to Nell Dale for 90 days", View::Audit, "user:nell"),
        ("3 of 3 nodes", View::Cluster, "follower"),
    ];
    for (item, view, shown) in items {
        let mut driver = console(busy(), (160, 45));
        click(&mut driver, item);
        assert_eq!(driver.model.view, view, "{item}");
        assert_shows(driver.seconds(1), &[shown]);
        assert!(!driver.screen().contains("Sam Downs"), "{}", driver.screen());
        assert_eq!(driver.press("1 enter").model.view, view, "the cursor stays on `{item}`");
    }
}

#[test]
fn left_and_right_move_among_the_panes_and_a_pane_scrolls_to_its_cursor() {
    let mut driver = console(busy(), (80, 24));
    driver.press("right right right right right down enter");
    assert_eq!(driver.model.rows(STORES).len(), 11, "{}", driver.screen());
    assert_shows(driver.press("1 end"), &["▸ first operator created the organisation"]);
}

#[test]
fn a_zone_admin_sees_only_their_zone_and_no_raft_terms() {
    let mut driver = console(busy().acting_as(id("nell-1")), (160, 45));
    assert_shows(driver.seconds(2), &["53", "159", "Kit Arden", "north-4/t1"]);
    let healthy = driver.screen();
    driver.world.dead.set(vec![2, 3]);
    assert_shows(driver.seconds(2), &["outage: checks and changes fail"]);

    let screen = healthy + &driver.screen();
    for hidden in ["212", "Owners", "Applications", "Denials", "quorum", "leader", "voter", "node"]
    {
        assert!(!screen.contains(hidden), "`{hidden}`:\n{screen}");
    }
}

#[test]
fn what_a_zone_admin_cannot_see_does_not_affect_their_overview() {
    let with_audit = || {
        let world = busy();
        let grant = bailiwick_policy::permission::ModuleGrant {
            module: id("Administration/Audit"),
            actions: id("V"),
        };
        let (name, description) = (id("Auditor"), "".into());
        world.given(Command::CreateSet {
            org: org(),
            name,
            description,
            grants: vec![grant],
            clone_of: None,
        });
        let sets = vec![Assign::new("auditor").at(vec![id("zone:north")])];
        world.given(Command::AssignSets {
            org: org(),
            user: id("nell"),
            verb: Verb::Add,
            sets,
            permissions: Vec::new(),
        });
        world
    };
    let changed = with_audit();
    change_the_south(&changed);
    let [before, after] =
        [with_audit(), changed].map(|world| overview(&world.acting_as(id("nell-1"))));
    assert!(!before.changes.is_empty() && !before.most_denied.is_empty());
    assert_eq!(before, OverviewReply { revision: before.revision, ..after });
}

#[test]
fn changes_read_as_sentences() {
    let store = |code: &str| ObjectId::Store(org(), id(code));
    let take = Command::AssignSets {
        org: org(),
        user: id("kit"),
        verb: Verb::Remove,
        sets: vec![Assign::new("membercare-authorise")],
        permissions: Vec::new(),
    };
    let remove = Command::Remove { target: store("west-3"), force: true };
    let sentences = [
        (allocate(&["north-8", "north-12"], Some("pop-up")), "allocated Pop-up to 2 stores"),
        (allocate(&["north-8"], None), "reset Cardiff Church Street to the default group"),
        (
            give("sam", "store:south-2", 9),
            "gave MemberCare Authorise at York Market Place to Sam Downs for 9 days",
        ),
        (
            give("sam", "store:south-2", 20),
            "changed the period of MemberCare Authorise at York Market Place for Sam Downs, now for \
             20 days",
        ),
        (take, "took MemberCare Authorise at Norwich Church Street from Kit Arden"),
        (Command::Suspend { target: store("south-2") }, "suspended York Market Place"),
        (remove, "removed Leeds Quayside"),
        (Command::RevokeCredential { id: id("nell-1") }, "revoked a credential for Nell Dale"),
        (Command::EditOrg { org: org(), name: id("Quay") }, "renamed the organisation to Quay"),
    ];
    let world = busy();
    for (command, sentence) in sentences {
        world.given(command);
        assert_eq!(overview(&world).changes[0].action, sentence);
    }
}

#[test]
fn home_shows_the_error_and_recent_changes_when_the_overview_fails() {
    let mut driver = Driver::new(busy(), false);
    while let Some(effect) = driver.waiting.pop_front() {
        match effect {
            Effect::Read { ticket, read: Read::InUse(read), .. }
                if matches!(*read, Read::Overview(_)) =>
            {
                let result = Err(CallError::new(ApiError::BAD_REQUEST, "upgrade the nodes"));
                driver.send(Msg::Reply { ticket, result });
            }
            effect => driver.carry_out(effect),
        }
    }
    assert_shows(&driver, &["cannot load the overview", "upgrade the nodes", "ran `user sets`"]);
}

#[test]
fn the_cluster_screen_has_charts_as_soon_as_it_opens() {
    for size in [(80, 24), (160, 45)] {
        let mut driver = console(retailer(), size);
        assert_shows(driver.press("8"), &["Checks", "Denials", "█", "Node 1 · replication"]);
    }
}

#[test]
fn a_node_does_not_look_healthy_while_its_status_is_overdue() {
    let mut driver = console(retailer(), (80, 24));
    assert_shows(driver.press("8"), &["✓ follower"]);
    driver.wait(1_000);
    let held = driver.hold(QueryKey::Status);
    assert_shows(driver.wait(1_500), &["◌ was follower"]);
    assert!(!driver.screen().contains('✓'), "{}", driver.screen());
    driver.waiting.extend(held);
    driver.settle();
    assert_shows(&driver, &["✓ follower"]);
}
