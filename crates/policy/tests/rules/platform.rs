//! The platform's catalogue can be replaced by an operator. The new one is in force in every org at
//! the same revision (UM-10).

use bailiwick_fixtures::app::*;
use bailiwick_fixtures::world::*;
use bailiwick_policy::access::{Class, Narrow};
use bailiwick_policy::command::*;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::lint;
use bailiwick_policy::object::*;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::whoami::{Origin, whoami};

use crate::app::*;

#[test]
fn um_10_only_an_operator_replaces_the_catalogue_by_its_next_version() {
    let mut world = World::acme();
    let next = set_platform(&world, |_| {});
    assert_eq!(world.rejection_as(by("acme-ann"), next.clone()).code, RejectionCode::Forbidden);
    for version in [0, 1, 3] {
        assert_eq!(
            world.no(set_platform(&world, |platform| platform.version = version)),
            RejectionCode::CatalogueInvalid
        );
    }
    let row = world.ok_row(next);
    assert_eq!((row.org, row.command.as_ref()), (None, "catalogue apply"), "it is of all orgs");
    assert_eq!(world.state.platform.version, 2);
    assert_eq!(world.state.cluster.as_ref().map(|cluster| cluster.catalogue), Some(2));
    assert_eq!(
        world.no(undo(&world.clone().ok_row(set_platform(&world, |_| {})))),
        RejectionCode::NotUndoable
    );
}

#[test]
fn um_10_built_in_groups_change_in_every_org_in_the_same_entry() {
    let mut world = World::acme();
    assert_eq!(world.check("till:north-1/t1 GET /v2/webhooks"), Reason::ResourceNone);
    let row = world.ok_row(set_platform(&world, |platform| {
        let pos = platform.groups.iter_mut().find(|group| group.id.as_str() == "POS").expect("POS");
        pos.grants.push(grant("Webhooks", Class::Data, "R"));
    }));
    assert_eq!(world.check("till:north-1/t1 GET /v2/webhooks"), Reason::PermitDefaultGroup);
    let groups: Vec<String> = row
        .changes
        .iter()
        .filter_map(|change| change.id())
        .filter(|id| id.kind() == "access-group")
        .map(|id| id.org().expect("an org").to_string())
        .collect();
    assert_eq!(groups, ["acme", "beta"], "the ones that changed, and no others");
    // An org that is created later has them from the start.
    world.ok(create_org("gamma"));
    let pos = world.state.orgs.get("gamma").and_then(|org| org.group("POS")).expect("POS").clone();
    assert_eq!(pos.grants, world.group("POS").grants);
    assert_eq!(world.group("POS").meta.created_by.as_ref(), bailiwick_policy::catalogue::VENDOR);
}

#[test]
fn um_10_what_the_catalogue_drops_stays_inert_until_it_is_edited() {
    let mut world = World::acme();
    world.ok(create_role("Mixed", &["endpoint.ccadmin.getSite", "endpoint.ccadmin.getSites"]));
    world.ok(register("crm", Some(&["Mixed", "ora.extensionsPrivilege"])));
    assert_eq!(
        may(&world, "application:crm", "GET /ccadmin/v1/sites"),
        Reason::PermitEndpointPrivilege
    );
    world.ok(set_platform(&world, |platform| {
        let gone =
            |id: &str| ["endpoint.ccadmin.getSites", "ora.extensionsPrivilege"].contains(&id);
        platform.privileges.retain(|privilege| !gone(privilege.id.as_str()));
        platform.roles.retain(|role| !gone(role.id.as_str()));
        platform
            .roles
            .iter_mut()
            .for_each(|role| role.rights.retain(|right| !gone(right.as_str())));
        for endpoint in &mut platform.endpoints {
            endpoint.endpoint_privilege =
                endpoint.endpoint_privilege.take().filter(|right| !gone(right.as_str()));
            endpoint.privileges.retain(|right| !gone(right.as_str()));
        }
    }));
    // What the catalogue no longer has is inert: neither the right nor the role counts.
    assert_eq!(may(&world, "application:crm", "GET /ccadmin/v1/sites"), Reason::PrivilegeMissing);
    assert_eq!(
        may(&world, "application:crm", "GET /ccadmin/v1/applicationIds?type=extension"),
        Reason::PrivilegeMissing
    );
    assert_eq!(
        may(&world, "application:crm", "GET /ccadmin/v1/sites/s1"),
        Reason::PermitEndpointPrivilege
    );
    // It is still visible in whoami.
    let told = whoami(
        &world.state,
        &id("acme"),
        bailiwick_policy::decide::request::Subject::Application("crm"),
    )
    .expect("crm");
    let rights: Vec<(&str, bool)> =
        told.roles[0].rights.iter().map(|right| (right.right.as_str(), right.in_force)).collect();
    assert_eq!(rights, [("endpoint.ccadmin.getSite", true), ("endpoint.ccadmin.getSites", false)]);
    assert_eq!(told.roles[1].origin, Origin::Gone);
    // Renaming a role keeps such rights, and editing its rights drops them. A role that the
    // catalogue no longer has can still be unassigned.
    let rights =
        |world: &World| world.acme_state().roles.get("Mixed").expect("the role").rights.len();
    world.ok(Command::EditRole {
        org: id("acme"),
        role: "Mixed".into(),
        name: Some(id("Sites")),
        description: None,
        verb: Verb::Add,
        rights: Vec::new(),
    });
    assert_eq!(rights(&world), 2);
    world.ok(edit_role("Mixed", Verb::Add, &["endpoint.ccadmin.getItemType"]));
    assert_eq!(
        world.acme_state().roles.get("Mixed").map(|role| role
            .rights
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()),
        Some(vec![
            "endpoint.ccadmin.getItemType".to_owned(),
            "endpoint.ccadmin.getSite".to_owned()
        ])
    );
    world.ok(roles("crm", Verb::Remove, &["ora.extensionsPrivilege"]));
    assert_eq!(
        world.no(roles("crm", Verb::Remove, &["ora.extensionsPrivilege"])),
        RejectionCode::RoleUnknown,
        "it is held no more"
    );
}

#[test]
fn um_10_a_catalogue_that_contradicts_itself_or_an_org_is_refused_with_what_is_wrong() {
    let mut world = World::acme();
    world.ok(create_role("mine", &[]));
    world.ok(create_group("Kiosk", &[]));
    let narrowed = set_platform(&world, |platform| {
        let cell =
            platform.groups.iter_mut().find_map(|group| group.grants.first_mut()).expect("a cell");
        cell.narrow = Some(Narrow::Except(vec![id("GET /v2/customers/{id}")]));
    });
    let cases: [(&str, Command); 5] = [
        ("the endpoints of a narrowing", narrowed),
        (
            "module `Loyalty+/Basic` not found",
            set_platform(&world, |p| p.modules.retain(|m| m.id.as_str() != "Loyalty+/Basic")),
        ),
        (
            "`POS` cannot be removed",
            set_platform(&world, |p| p.groups.retain(|g| g.id.as_str() != "POS")),
        ),
        (
            "organisation `acme` already has a role `mine`",
            set_platform(&world, |p| {
                let mut role = p.roles.last().expect("a role").clone();
                role.id = id("mine");
                role.name = id("Not theirs");
                p.roles.push(role);
                p.roles.sort_by(|a, b| a.id.cmp(&b.id));
            }),
        ),
        (
            "organisation `acme` already has an access group `Stand`",
            set_platform(&world, |p| {
                let mut group = p.groups[2].clone();
                group.id = id("Stand");
                group.name = id("kiosk");
                p.groups.push(group);
            }),
        ),
    ];
    for (wrong, command) in cases {
        let rejection = world.rejection(command);
        assert_eq!(rejection.code, RejectionCode::CatalogueInvalid);
        assert!(rejection.message.contains(wrong), "{rejection}");
    }
    assert!(world.state.orgs.values().all(|org| {
        org.groups.values().filter(|group| group.kind == GroupKind::BuiltIn).count() == 3
    }));
}

/// References find ids before names: a role `Exporter` of the platform would take the place of the
/// org's role of that name.
#[test]
fn ag_9_a_new_catalogue_calls_nothing_as_an_org_calls_its_own() {
    let mut world = World::acme();
    world.ok(Command::CreateRole {
        org: id("acme"),
        id: id("exp-1"),
        name: id("Exporter"),
        description: "".into(),
        rights: Vec::new(),
    });
    world.ok(bailiwick_fixtures::ac::create_control("Exporter", &["order.order_read"]));
    world.ok(bailiwick_fixtures::people::create_set(
        "Exporter",
        &[("Member Care/Customer PII", "V")],
    ));
    world.ok(create_group("Exporter", &[]));
    world.ok(create_group("Night", &[]));
    world.ok(rename_group("night", "Old night"));
    let role = |new: &str, name: &str| {
        set_platform(&world, |platform| {
            let mut role = platform.roles[0].clone();
            (role.id, role.name) = (id(new), id(name));
            platform.roles.push(role);
            platform.roles.sort_by(|a, b| a.id.cmp(&b.id));
        })
    };
    let control = set_platform(&world, |platform| {
        let mut control = platform.controls[0].clone();
        (control.id, control.name) = (id("Exporter"), id("Theirs"));
        platform.controls.push(control);
        platform.controls.sort_by(|a, b| a.id.cmp(&b.id));
    });
    let set = set_platform(&world, |platform| {
        let mut set = platform.sets[0].clone();
        (set.id, set.name) = (id("Exporter"), id("Theirs"));
        platform.sets.push(set);
        platform.sets.sort_by(|a, b| a.id.cmp(&b.id));
    });
    let group = |new: &str, name: &str| {
        set_platform(&world, |platform| {
            let mut group = platform.groups[2].clone();
            (group.id, group.name) = (id(new), id(name));
            platform.groups.push(group);
            platform.groups.sort_by(|a, b| a.id.cmp(&b.id));
        })
    };
    let cases = [
        ("an access group `Exporter`", group("Exporter", "Theirs")),
        ("an access group `theirs`", group("theirs", "Night")),
        ("a role `Exporter`", role("Exporter", "Theirs")),
        ("a role `theirs`", role("theirs", "EXP-1")),
        ("an access control `Exporter`", control),
        ("a permission set `Exporter`", set),
    ];
    let fine = role("theirs", "Theirs");
    for (what, command) in cases {
        let rejection = world.rejection(command);
        assert_eq!(rejection.code, RejectionCode::CatalogueInvalid);
        assert!(
            rejection.message.contains(&format!("organisation `acme` already has {what}")),
            "{rejection}"
        );
    }
    world.ok(fine);
}

#[test]
fn app_6_an_endpoint_of_an_org_that_replaces_one_of_the_platform_is_told() {
    let mut world = World::acme();
    let all = world.state.platform.endpoints.clone();
    world.ok(set_platform(&world, |platform| {
        platform.endpoints.retain(|endpoint| endpoint.id.as_str() != "GET /ccadmin/v1/sites")
    }));
    world.ok(endpoints(&[("GET", "/ccadmin/v1/sites", "Store", Class::Data)]));
    let replaced = |world: &World| {
        lint::applications(&world.state, world.acme_state())
            .into_iter()
            .find(|finding| &*finding.code == "endpoint_replaces")
    };
    assert_eq!(replaced(&world), None);
    let warnings = world.ok(set_platform(&world, |platform| platform.endpoints = all)).warnings;
    assert!(
        warnings.iter().any(|warning| warning.starts_with("organisation `acme` has endpoints")
            && warning.ends_with(": `GET /ccadmin/v1/sites`")),
        "{warnings:?}"
    );
    let found = replaced(&world).expect("a finding");
    assert!(
        found.place == "endpoint:GET /ccadmin/v1/sites"
            && found.text.contains("`endpoint.ccadmin.getSites`"),
        "{found:?}"
    );
    // The next version has it already, and says nothing.
    assert!(world.ok(set_platform(&world, |_| {})).warnings.is_empty());
}

#[test]
fn nobody_gets_a_new_bundle_by_the_id_of_one_that_the_catalogue_dropped() {
    let mut world = bailiwick_fixtures::people::people();
    world.ok(bailiwick_fixtures::people::give("sid", "Membercare Explore", "zone:South"));
    let id_of = |world: &World| world.acme_state().users["sid"].more().sets[0].set.clone();
    let old = id_of(&world);
    world.ok(set_platform(&world, |platform| platform.sets.retain(|set| set.id != old)));
    world.ok(bailiwick_fixtures::people::create_set(
        "Membercare Explore",
        &[("Member Care/Customer PII", "V")],
    ));
    let new = world
        .acme_state()
        .sets
        .keys()
        .find(|id| id.as_str().starts_with(old.as_str()))
        .expect("the new one")
        .clone();
    assert_ne!(new, old, "whoever had the old one doesn't have it");
    // A file can't give it that id either.
    let mut forged = (*world.acme_state().sets[&new]).clone();
    forged.id = old;
    let changes = vec![bailiwick_policy::object::Delta {
        before: None,
        after: Some(Object::Set(forged.into())),
    }];
    assert_eq!(world.no(Command::Apply { org: id("acme"), changes }), RejectionCode::NameTaken);
}
