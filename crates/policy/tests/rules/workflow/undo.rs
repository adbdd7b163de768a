//! Undo: the changes of an entry are reversed, and checked like a command.

use bailiwick_fixtures::sequences::{play, steps, world};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::{CredentialKind, Delta, Group, Object, Store, Tombstone};
use bailiwick_policy::outcome::{Outcome, RejectionCode};
use bailiwick_policy::plan::is_undoable;
use proptest::prelude::*;

#[test]
fn an_allocation_is_undone_and_the_undoing_too() {
    let mut world = World::acme();
    let before = live_content(&world.state);
    let row = world.ok_row(allocate(&["north-1", "south-1"], Some("Admin")));
    let undone = world.ok_row(undo(&row));
    assert_eq!(live_content(&world.state), before);
    assert_eq!(&*undone.command, format!("undo {}", row.revision));
    world.ok(undo(&undone));
    assert_eq!(world.check("till:north-1/t1 GET /v2/webhooks"), Reason::PermitGroup);
}

#[test]
fn ag_22_a_change_of_the_default_is_undone_as_one_entry() {
    let mut world = World::acme();
    let row = world.ok_row(default(Some("Admin")));
    assert_eq!(world.check("till:north-1/t1 GET /v2/webhooks"), Reason::PermitDefaultGroup);
    assert_eq!(world.ok_row(undo(&row)).changes.len(), 1);
    assert_eq!(world.check("till:north-1/t1 GET /v2/webhooks"), Reason::ResourceNone);
}

#[test]
fn what_has_changed_since_is_a_conflict_that_names_it() {
    let mut world = World::acme();
    let row = world.ok_row(allocate(&["north-1", "south-1"], Some("Admin")));
    world.ok(allocate(&["south-1"], Some("Instore")));
    let rejection = world.rejection(undo(&row));
    assert_eq!(
        (rejection.code, &*rejection.examples[0]),
        (RejectionCode::Conflict.into(), "store:south-1")
    );
}

#[test]
fn ag_37_a_store_removed_by_force_comes_back_with_its_tills_and_its_id() {
    let mut world = World::acme();
    let before = content(&world.state);
    let row = world.ok_row(Command::Remove { target: store_id("north-1"), force: true });
    assert_eq!(world.check("store:north-1 GET /v2/stores"), Reason::StoreUnknown);
    assert_eq!(world.no(stores(&["north-1"])), RejectionCode::IdRetired);
    world.ok(undo(&row));
    assert_eq!(content(&world.state), before, "the retired ids are gone too");
    assert_eq!(world.check("till:north-1/t1 GET /v2/stores"), Reason::PermitDefaultGroup);
}

#[test]
fn what_is_not_lawful_any_more_is_not_undone() {
    let mut world = World::acme();
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    let row = world.ok_row(allocate(&["north-1"], None));
    world.ok(deactivate("Kiosk"));
    assert_eq!(
        world.no(undo(&row)),
        RejectionCode::GroupInactive,
        "the group it would give back is inactive"
    );
    // The zone that the undo would restore is gone.
    world.ok(zones(&[("de", "")]));
    let to_zone = |zone: &str| put_stores_in(zone);
    world.ok(to_zone("de"));
    let moved = world.ok_row(to_zone(""));
    world.ok(remove(ObjectId::Zone(id("acme"), id("de"))));
    assert_eq!(world.no(undo(&moved)), RejectionCode::ZoneUnknown);
    // The created group is in use.
    let made = world.ok_row(create_group("New", &[]));
    world.ok(allocate(&["north-2"], Some("New")));
    assert_eq!(world.no(undo(&made)), RejectionCode::GroupAllocated);
    world.ok(allocate(&["north-2"], None));
    world.ok(undo(&made));
    assert!(world.acme_state().group("New").is_none());
}

#[test]
fn ag_9_a_name_that_another_has_by_now_is_neither_given_back_nor_taken_by_a_file() {
    let mut world = World::acme();
    let rename = |group: &str, name: &str| Command::EditGroup {
        org: id("acme"),
        group: group.into(),
        name: Some(id(name)),
        description: None,
        cells: Vec::new(),
        widen: Vec::new(),
    };
    world.ok(create_group("First", &[]));
    world.ok(create_group("Second", &[]));
    world.ok(rename("first", "Other"));
    let given_up = world.ok_row(rename("first", "Third"));
    let taken = world.ok_row(rename("second", "OTHER"));
    let rejection = world.rejection(undo(&given_up));
    assert_eq!(rejection.code, RejectionCode::NameTaken);
    assert!(rejection.message.contains("`second` already has the name"), "{rejection}");
    // The same by a file that leaves the other group as it is. It is accepted if the other group is
    // renamed in the same file.
    let mut document = Document::from_org(world.acme_state());
    document.access_groups.get_mut("first").expect("a group").name = id("other");
    let file = |world: &World, document: &Document| {
        let changes =
            document.changes(&world.state, world.acme_state(), false).expect("a good document");
        Command::Apply { org: id("acme"), changes }
    };
    // `other` and `OTHER` count as the same name.
    let command = file(&world, &document);
    assert_eq!(world.no(command), RejectionCode::NameTaken);
    document.access_groups.get_mut("second").expect("a group").name = id("Third");
    let command = file(&world, &document);
    world.ok(command);
    let names: Vec<&str> = ["first", "second"].map(|id| world.group(id).name.as_str()).into();
    assert_eq!(names, ["other", "Third"]);
    assert_eq!(world.no(undo(&taken)), RejectionCode::Conflict);
    // The same for applications, whose ids don't derive from their names.
    for (application, name) in [("a1", "One"), ("a2", "Two")] {
        world.ok(bailiwick_fixtures::app::register(application, None));
        let mut document = Document::from_org(world.acme_state());
        document.applications.get_mut(application).expect("an application").name = id(name);
        let command = file(&world, &document);
        world.ok(command);
    }
    let mut document = Document::from_org(world.acme_state());
    document.applications.get_mut("a2").expect("an application").name = id("ONE");
    let command = file(&world, &document);
    assert_eq!(world.no(command), RejectionCode::NameTaken);
}

fn put_stores_in(zone: &str) -> Command {
    use bailiwick_policy::command::{Field, PutMode, StoreRow};
    let zone = if zone.is_empty() { Field::Clear } else { Field::To(id(zone)) };
    put_stores(PutMode::Edit, vec![StoreRow { zone, ..StoreRow::new(id("south-1")) }])
}

#[test]
fn credentials_orgs_and_the_clusters_own_are_not_undone() {
    let mut world = World::acme();
    let commands = [
        credential("gate-9", CredentialKind::EnforcementPoint { org: id("acme"), place: None }, 99),
        revoke("gate-9"),
        create_org("gamma"),
        Command::RetireNode { node: 9 },
    ];
    for command in commands {
        let row = world.ok_row(command.clone());
        assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable, "{}", row.command);
        assert!(!is_undoable(&command, &row.changes), "{}", row.command);
    }
}

/// The changes in an undo come from the caller, and may be anything. Unlawful ones are refused.
#[test]
fn a_forged_inverse_is_refused() {
    let mut world = World::acme();
    world.ok(remove(till_id("north-1", "t1")));
    let revert = |changes: Vec<Delta>| Command::Revert { of: Revision(3), changes };
    let edit = |object: Object, change: &dyn Fn(&mut Object)| {
        let mut after = object.clone();
        change(&mut after);
        vec![Delta { before: Some(object), after: Some(after) }]
    };
    let group = |name: &str, edited: &dyn Fn(&mut Group)| {
        edit(Object::Group(World::acme().group(name).clone()), &|o| {
            if let Object::Group(group) = o {
                edited(std::sync::Arc::make_mut(group));
            }
        })
    };
    let store = |edited: &dyn Fn(&mut Store)| {
        edit(Object::Store(World::acme().store("south-1").clone()), &|o| {
            if let Object::Store(store) = o {
                edited(std::sync::Arc::make_mut(store));
            }
        })
    };
    let retired = world.acme_state().retired.values().next().expect("the till's id").clone();
    let unretire = vec![Delta { before: Some(Object::Tombstone(retired)), after: None }];
    let retire = Tombstone::new(id("acme"), "store:south-1".into(), Default::default());
    let cases = [
        (RejectionCode::BuiltinImmutable, group("POS", &|g| g.wildcard = true)),
        (RejectionCode::BuiltinImmutable, group("Admin", &|g| g.active = false)),
        (
            RejectionCode::BuiltinImmutable,
            vec![Delta {
                before: Some(Object::Group(World::acme().group("Admin").clone())),
                after: None,
            }],
        ),
        (RejectionCode::GroupUnknown, store(&|s| s.group = Some(id("nope")))),
        (RejectionCode::ZoneUnknown, store(&|s| s.zone = Some(id("nope")))),
        (RejectionCode::IdRetired, unretire),
        (
            RejectionCode::NotUndoable,
            vec![Delta { before: None, after: Some(Object::Tombstone(retire.into())) }],
        ),
        (RejectionCode::NotUndoable, vec![Delta { before: None, after: None }]),
        (RejectionCode::NothingNamed, Vec::new()),
    ];
    for (code, changes) in cases {
        let rejection = world.rejection(revert(changes));
        assert_eq!(rejection.code, code, "{rejection}");
    }
    // An owner can't undo entries of another org.
    let mut beta = World::acme();
    let row = beta.ok_row(Command::EditOrg { org: id("beta"), name: id("Beta renamed") });
    assert_eq!(beta.rejection_as(by("acme-ann"), undo(&row)).code, RejectionCode::OrgUnknown);
}

proptest! {
    /// Undoing the last entry restores the previous content, or is refused and changes nothing. So
    /// does undoing that undo. `is_undoable` tells beforehand which it will be.
    #[test]
    fn the_last_entry_is_undone_to_what_was_there(steps in steps(24)) {
        let mut world = world();
        for step in &steps {
            let mut before = live_content(&world.state);
            let Some(mut row) = play(&mut world, step).row else { continue };
            let (mut undone, mut command) = (world.clone(), step.command.clone());
            for _ in 0..2 {
                let (after, undoing) = (live_content(&undone.state), undo(&row).with_force(true));
                let executed = undone.try_as(operator(), undoing.clone());
                if let Outcome::Rejected(no) = executed.outcome {
                    prop_assert!(no.code == RejectionCode::NotUndoable, "{}: {}", row.command, no);
                    prop_assert!(!is_undoable(&command, &row.changes), "{}: {}", row.command, no);
                    prop_assert!(live_content(&undone.state) == after);
                    break;
                }
                prop_assert_eq!(live_content(&undone.state), before, "{}", row.command);
                prop_assert!(is_undoable(&command, &row.changes), "{}", row.command);
                (before, command, row) = (after, undoing, executed.row.expect("an undo changes something"));
            }
        }
    }

    /// Undoing a whole history in reverse restores the first content, except for what can't be
    /// undone.
    #[test]
    fn a_history_is_undone_in_reverse(steps in steps(20)) {
        let mut world = world();
        let begin = live_content(&world.state);
        let mut rows = Vec::new();
        for step in &steps {
            if let Some(row) = play(&mut world, step).row {
                rows.push(row);
            }
        }
        // Credentials and deleted users can't be restored.
        let stays = |change: &Delta| match (&change.before, &change.after) {
            (_, Some(Object::Credential(_))) | (Some(Object::User(_)), None) => false,
            _other => true,
        };
        let all = rows.iter().all(|row| row.actor != Actor::System && row.changes.iter().all(stays));
        if !all || rows.iter().any(|row| &*row.command == "org create") {
            return Ok(());
        }
        for row in rows.iter().rev() {
            let outcome = world.try_as(operator(), undo(row).with_force(true)).outcome;
            prop_assert!(matches!(outcome, Outcome::Committed { .. }), "{}: {outcome:?}", row.command);
        }
        prop_assert_eq!(live_content(&world.state), begin);
    }
}
