//! Everyday changes to the demo: a pilot, a trial, temporary cover, leavers, invitations and
//! proposals.

use bailiwick_policy::access::{Class, Grant, Levels};
use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::ids::{ObjectId, StoreCode};
use bailiwick_policy::place::Place;

use super::script::{DAY_MS, OWNER, Script, unused_secret};
use super::staff::{AUTHORISE, Person, SHOP_FLOOR, STORE_MANAGER, at};
use crate::error::BoxError;

/// The stores that inherit POS and have Self-checkout on trial.
pub(super) const TRIAL_STORES: [&str; 5] =
    ["germany-2", "germany-3", "germany-4", "germany-5", "germany-6"];

/// Temporary assignments: the permission set, the days until it expires, and the reason.
const COVER: [(&str, u64, &str); 10] = [
    (AUTHORISE, 2, "holiday cover"),
    (STORE_MANAGER, 6, "acting manager"),
    (AUTHORISE, 90, "parental leave cover"),
    (AUTHORISE, 3, "sale weekend"),
    (STORE_MANAGER, 45, "management training"),
    (AUTHORISE, 9, "holiday cover"),
    (STORE_MANAGER, 13, "acting manager"),
    (AUTHORISE, 21, "sick leave cover"),
    (STORE_MANAGER, 27, "secondment"),
    (AUTHORISE, 60, "trial period"),
];

pub(super) fn add(script: &mut Script, staff: &[Person]) -> Result<(), BoxError> {
    let assistants: Vec<&Person> =
        staff.iter().filter(|person| person.sets.contains(&SHOP_FLOOR)).collect();
    // The groups below step through the assistants from different offsets, and so never overlap.
    let every_sixth = |offset: usize| assistants.iter().copied().skip(offset).step_by(6);

    allocate(script, &["west-10", "west-16"], Some("Workshop"), "repair pilot")?;
    for person in every_sixth(4).skip(2).take(3) {
        let command = script.assign_sets(&person.id, Verb::Remove, at(person.sets, &person.place));
        script.push(person.manager, "quarterly access review", command);
    }
    for person in every_sixth(5).skip(1).take(4) {
        let target = ObjectId::User(script.org.clone(), person.id.clone());
        script.push(OWNER, "left the company", Command::Suspend { target });
    }
    for person in every_sixth(3).take(2) {
        let command = Command::Invite {
            org: script.org.clone(),
            user: person.id.clone(),
            id: script.credential_id(person.id.as_str())?,
            secret: unused_secret(),
            lasts_ms: 5 * DAY_MS,
        };
        script.push(OWNER, "console access", command);
    }
    for person in staff.iter().filter(|person| person.place == Place::Org).take(2) {
        let (org, user) = (script.org.clone(), person.id.clone());
        let roles = vec![Assign::new("reporting")];
        let command = Command::AssignUserRoles { org, user, verb: Verb::Add, roles };
        script.push(OWNER, "month-end reports", command);
    }
    for person in every_sixth(1).skip(3).take(2) {
        let command = script.add_members("finance", vec![person.id.clone()], script.for_days(18));
        script.push(OWNER, "year-end audit", command);
    }
    allocate(script, &["west-10", "west-16"], None, "repair pilot finished")?;
    start_trial(script)?;
    for (person, (set, days, reason)) in every_sixth(0).zip(COVER) {
        let assign = Assign::new(set).at(vec![person.place.clone()]);
        let assign = Assign { bounds: script.for_days(days), ..assign };
        let command = script.assign_sets(&person.id, Verb::Add, vec![assign]);
        script.push(person.manager, reason, command);
    }
    add_proposals(script, every_sixth(2).next().ok_or("the demo has too few assistants")?)
}

fn start_trial(script: &mut Script) -> Result<(), BoxError> {
    let command = Command::Allocate {
        org: script.org.clone(),
        stores: codes(&TRIAL_STORES)?,
        tills: Vec::new(),
        group: Some("Self-checkout".into()),
        observe: true,
    };
    script.push(OWNER, "before the autumn refit", command);
    Ok(())
}

fn codes(stores: &[&str]) -> Result<Vec<StoreCode>, BoxError> {
    Ok(stores.iter().map(|store| store.parse()).collect::<Result<_, _>>()?)
}

fn allocation(script: &Script, stores: &[&str], group: Option<&str>) -> Result<Command, BoxError> {
    Ok(Command::Allocate {
        org: script.org.clone(),
        stores: codes(stores)?,
        tills: Vec::new(),
        group: group.map(Into::into),
        observe: false,
    })
}

fn allocate(
    script: &mut Script,
    stores: &[&str],
    group: Option<&str>,
    reason: &str,
) -> Result<(), BoxError> {
    let command = allocation(script, stores, group)?;
    script.push(OWNER, reason, command);
    Ok(())
}

/// Anyone may ask for a second opinion, even though the demo does not require approval.
fn add_proposals(script: &mut Script, candidate: &Person) -> Result<(), BoxError> {
    let promotion =
        script.assign_sets(&candidate.id, Verb::Add, at(&[AUTHORISE], &candidate.place));
    let refit = allocation(script, &["east-5", "east-13", "east-18"], Some("Self-checkout"))?;
    let coupons = Command::EditGroup {
        org: script.org.clone(),
        group: "Click and collect".into(),
        name: None,
        description: None,
        cells: vec![Grant::whole("Coupon".parse()?, Class::Data, Levels::R)],
        widen: Vec::new(),
    };
    let proposals = [
        (candidate.manager, "promoted to supervisor", promotion, 7),
        (OWNER, "spring refit", refit, 14),
        (OWNER, "show coupons at collection", coupons, 30),
    ];
    for (actor, reason, command, days) in proposals {
        let (org, command) = (script.org.clone(), Box::new(command));
        script.push(
            actor,
            reason,
            Command::Propose { org, command, lasts_ms: Some(days * DAY_MS) },
        );
    }
    Ok(())
}
