//! The demo's generated staff: zone admins, head office teams, and people who work in stores.

use std::collections::BTreeMap;

use bailiwick_policy::authority::rights::AdminModule;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Assign, Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::ids::UserId;
use bailiwick_policy::model::memberships::EditMayAssign;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Audience, UserType};
use bailiwick_policy::permission::{Action, ModuleGrant};
use bailiwick_policy::place::{Bounds, Place};

use super::files;
use super::script::{OWNER, Script};
use crate::error::BoxError;

/// The list lengths are coprime, so stepping through both yields no name twice.
const FIRST_NAMES: [&str; 41] = [
    "Alice", "Hamid", "Freya", "Owen", "Priya", "Callum", "Lena", "Jonas", "Maeve", "Ravi",
    "Elsie", "Tom", "Zofia", "Dylan", "Chloe", "Felix", "Grace", "Yusuf", "Isla", "Ben", "Sofia",
    "Hugo", "Niamh", "Leo", "Esme", "Victor", "Ruth", "Emil", "Poppy", "Sean", "Hana", "George",
    "Lucy", "Pavel", "Julia", "Colin", "Anouk", "Rhys", "Daisy", "Noel", "Vera",
];
const LAST_NAMES: [&str; 37] = [
    "Ashby",
    "Okoro",
    "Pike",
    "Duval",
    "Fenwick",
    "Novak",
    "Quill",
    "Rowe",
    "Singh",
    "Thorne",
    "Weber",
    "Yates",
    "Birch",
    "Costa",
    "Doyle",
    "Ellery",
    "Frost",
    "Gill",
    "Holm",
    "Irwin",
    "Joyce",
    "Lowell",
    "Moss",
    "Nash",
    "Oakes",
    "Petit",
    "Reed",
    "Sousa",
    "Teal",
    "Underhill",
    "Vogel",
    "Wynn",
    "Bloom",
    "Crane",
    "Dunn",
    "Finch",
    "Greer",
];

/// Each zone's admin: the zone, the user ID and the name. Scotland's admin is in `users.csv`.
const ZONE_ADMINS: [(&str, &str, &str); 7] = [
    ("north", "nell.rigby", "Nell Rigby"),
    ("east", "evan.sedge", "Evan Sedge"),
    ("south", "sara.downs", "Sara Downs"),
    ("west", "will.penny", "Will Penny"),
    ("ireland", "erin.roche", "Erin Roche"),
    ("germany", "greta.falk", "Greta Falk"),
    ("france", "luc.perrin", "Luc Perrin"),
];

/// The permission set that approves goodwill points.
pub(super) const AUTHORISE: &str = "membercare-authorise";
pub(super) const SHOP_FLOOR: &str = "shop-floor";
pub(super) const STORE_MANAGER: &str = "store-manager";
/// An admin can delegate only rights that they hold.
const ADMIN_SETS: &[&str] =
    &["zone-administration", STORE_MANAGER, SHOP_FLOOR, "membercare-create", AUTHORISE];

/// Head office jobs: the user group, the permission sets and the number of people.
const HEAD_OFFICE: [(&str, &[&str], usize); 6] = [
    ("finance", &["finance-manager", "insights-reports"], 4),
    ("marketing", &["engage-authorize", "promotion-manager", "program-manager"], 2),
    ("marketing", &["engage-activate", "insights-segments"], 4),
    ("marketing", &["engage-explore", "loyalty-explore"], 2),
    ("merchandising", &["data-import", "insights-export"], 4),
    ("customer-service", &["membercare-create", "member-care-goodwill-explore"], 4),
];

pub(super) struct Person {
    pub id: UserId,
    name: String,
    pub place: Place,
    pub sets: &'static [&'static str],
    group: Option<&'static str>,
    /// The user who manages this person.
    pub manager: &'static str,
}

/// Generates the standard users.
pub(super) fn generate() -> Result<Vec<Person>, BoxError> {
    let mut jobs: Vec<(Place, &[&str], Option<&str>, &str)> = Vec::new();
    for (group, sets, count) in HEAD_OFFICE {
        jobs.extend(std::iter::repeat_n((Place::Org, sets, Some(group), OWNER), count));
    }
    for (index, (store, zone)) in files::stores()?.into_iter().enumerate() {
        let admin = ZONE_ADMINS.iter().find(|(of, ..)| *of == zone);
        let admin = admin.map_or(OWNER, |(_, id, _)| *id);
        let place = Place::Store(store);
        if index % 2 == 0 {
            let approves = index % if zone == "north" { 6 } else { 10 } == 0;
            let sets: &[&str] =
                if approves { &[STORE_MANAGER, AUTHORISE] } else { &[STORE_MANAGER] };
            jobs.push((place.clone(), sets, Some("store-managers"), admin));
        }
        if index % 3 == 1 {
            let sets: &[&str] =
                if index % 4 == 0 { &[SHOP_FLOOR, "membercare-create"] } else { &[SHOP_FLOOR] };
            jobs.push((place, sets, Some("cashiers"), admin));
        }
    }
    let names = FIRST_NAMES.iter().cycle().zip(LAST_NAMES.iter().cycle());
    let mut staff = Vec::new();
    for ((place, sets, group, manager), (first, last)) in jobs.into_iter().zip(names) {
        let id = format!("{first}.{last}").to_lowercase().parse()?;
        staff.push(Person { id, name: format!("{first} {last}"), place, sets, group, manager });
    }
    Ok(staff)
}

/// Adds the zone admins and the staff, to whom the admins then assign their sets.
pub(super) fn add(script: &mut Script, staff: &[Person]) -> Result<(), BoxError> {
    add_admins(script)?;
    let_admins_hire(script)?;

    let mut rows = Vec::new();
    let mut by_group: BTreeMap<&str, Vec<UserId>> = BTreeMap::new();
    for person in staff {
        rows.push(row(&person.id, &person.name, UserType::Standard, &person.place)?);
        if let Some(group) = person.group {
            by_group.entry(group).or_default().push(person.id.clone());
        }
    }
    // `may-assign` would not cover a user whose email address an admin has chosen.
    let import = Command::PutUsers { org: script.org.clone(), mode: PutMode::Import, rows };
    script.push(OWNER, "staff list from payroll", import);

    let reasons = ["induction completed", "new starter", "requested by line manager", "new job"];
    for (person, reason) in staff.iter().zip(reasons.iter().cycle()) {
        let command = script.assign_sets(&person.id, Verb::Add, at(person.sets, &person.place));
        script.push_independent(person.manager, reason, command);
    }
    for (group, users) in by_group {
        let command = script.add_members(group, users, Bounds::ALWAYS);
        script.push(OWNER, "team list from payroll", command);
    }
    Ok(())
}

fn add_admins(script: &mut Script) -> Result<(), BoxError> {
    for (zone, user, name) in ZONE_ADMINS {
        let (id, place): (UserId, _) = (user.parse()?, Place::Zone(zone.parse()?));
        let rows = vec![row(&id, name, UserType::Admin, &place)?];
        let create = Command::PutUsers { org: script.org.clone(), mode: PutMode::Import, rows };
        script.push(OWNER, "new zone admin", create);
        let assign = script.assign_sets(&id, Verb::Add, at(ADMIN_SETS, &place));
        script.push(OWNER, "new zone admin", assign);
        script.sign_in(user, name)?;
    }
    Ok(())
}

/// Adds a store's manager who hires its cashiers, and an auditor.
pub(super) fn add_manager_and_auditor(script: &mut Script) -> Result<(), BoxError> {
    let org = script.org.clone();
    let manager: UserId = "mona.hart".parse()?;
    let auditor: UserId = "aldo.kemp".parse()?;
    let store: Place = "store:north-7".parse()?;

    let rows = vec![
        row(&manager, "Mona Hart", UserType::Admin, &store)?,
        row(&auditor, "Aldo Kemp", UserType::Standard, &Place::Org)?,
    ];
    let view = |it: AdminModule| {
        Ok(ModuleGrant { module: it.module().parse()?, actions: Action::View.into() })
    };
    let read_everything = Command::CreateSet {
        org: org.clone(),
        name: "Auditor".parse()?,
        description: "Reads everything, and changes nothing".into(),
        grants: AdminModule::ALL.into_iter().map(view).collect::<Result<_, BoxError>>()?,
        clone_of: None,
    };

    let commands = vec![
        Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows },
        script.assign_sets(&manager, Verb::Add, at(&[STORE_MANAGER, SHOP_FLOOR], &store)),
        script.add_members("store-managers", vec![manager.clone()], Bounds::ALWAYS),
        script.add_members("zone-admins", vec![manager], Bounds::ALWAYS),
        read_everything,
        script.assign_sets(&auditor, Verb::Add, at(&["auditor"], &Place::Org)),
    ];
    let both = Compound { org, commands, attachments: Vec::new() }.into_command();
    script.push(OWNER, "a manager who hires, and the external auditor", both);
    Ok(())
}

fn let_admins_hire(script: &mut Script) -> Result<(), BoxError> {
    let org = script.org.clone();
    let create = Command::CreateUserGroup {
        org: org.clone(),
        name: "Zone admins".parse()?,
        description: "Hire the cashiers of their own places".into(),
        audience: Audience::Employee,
    };

    let admins = ZONE_ADMINS.iter().map(|(_, user, _)| user.parse::<UserId>());
    let join = script.add_members("zone-admins", admins.collect::<Result<_, _>>()?, Bounds::ALWAYS);

    let targets = vec!["cashiers".into()];
    let request = EditMayAssign { group: "zone-admins".into(), verb: Verb::Add, targets };
    let allow = Mutation::MayAssign { org, request }.into_command();

    for command in [create, join, allow] {
        script.push(OWNER, "zones hire their own cashiers", command);
    }
    Ok(())
}

/// Assignments of permission sets at one place.
pub(super) fn at(sets: &[&str], place: &Place) -> Vec<Assign> {
    sets.iter().map(|set| Assign::new(*set).at(vec![place.clone()])).collect()
}

fn row(id: &UserId, name: &str, user_type: UserType, place: &Place) -> Result<UserRow, BoxError> {
    Ok(UserRow {
        name: Some(name.parse()?),
        user_type: Some(user_type),
        email: Field::To(format!("{id}@harbour.example").into()),
        places: Field::To(vec![place.clone()]),
        ..UserRow::new(id.clone())
    })
}
