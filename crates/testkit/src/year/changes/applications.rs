//! Applications, the org's settings, and a file that changes some of the org.

use bailiwick_policy::command::*;
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::ApplicationType;

use super::super::retailer::{scopes, secret};
use super::Draw;

fn some(draw: &mut Draw<'_>) -> Option<ApplicationId> {
    draw.rng.nth(draw.org.applications.len(), draw.org.applications.keys()).cloned()
}

/// Draws a role for applications: one of the org's own, or a predefined one.
fn role(draw: &mut Draw<'_>) -> Option<String> {
    let own =
        draw.rng.nth(draw.org.roles.len(), draw.org.roles.keys()).map(|role| role.to_string());
    let predefined: Vec<&RoleId> = draw
        .state
        .platform
        .roles
        .iter()
        .filter(|role| !role.internal)
        .map(|role| &role.id)
        .collect();
    let predefined = draw.rng.choose(&predefined).map(|role| role.to_string());
    if draw.rng.one_in(2) { own } else { predefined }
}

/// Registers an application without a key, since registering a key can't be undone.
pub fn register(draw: &mut Draw<'_>) -> Option<Command> {
    let roles = if draw.rng.one_in(3) {
        None
    } else {
        Some(role(draw).into_iter().map(Assign::new).collect())
    };
    let scopes = if draw.rng.one_in(3) { scopes(draw.state, draw.rng) } else { Vec::new() };
    Some(Command::RegisterApplication {
        org: draw.org(),
        id: draw.fresh("new-app"),
        name: draw.name("New application"),
        kind: if draw.rng.one_in(5) {
            ApplicationType::Extension
        } else {
            ApplicationType::Application
        },
        roles,
        scopes,
        group: None,
        source: Some("a marketplace".into()),
        external: draw.rng.one_in(3),
        key: None,
    })
}

pub fn edit(draw: &mut Draw<'_>) -> Option<Command> {
    let application = some(draw)?;
    let (mut name, mut group, mut granted, mut source) = (None, Field::Keep, None, Field::Keep);
    match draw.rng.below(4) {
        0 => name = Some(draw.name("Application")),
        1 if draw.rng.one_in(3) => group = Field::Clear,
        1 => group = Field::To(draw.group().filter(|group| group.active)?.id.clone().into()),
        2 => granted = Some(scopes(draw.state, draw.rng)),
        _source => {
            source = if draw.rng.one_in(3) {
                Field::Clear
            } else {
                Field::To(format!("vendor {}", draw.number).into())
            }
        }
    }
    let external = draw.rng.one_in(4).then(|| draw.rng.one_in(2));
    Some(Command::EditApplication {
        org: draw.org(),
        application,
        name,
        group,
        scopes: granted,
        source,
        external,
    })
}

pub fn roles(draw: &mut Draw<'_>) -> Option<Command> {
    let application = some(draw)?;
    let verb = [Verb::Add, Verb::Set, Verb::Remove][draw.rng.below(3)];
    let mut assign = Assign::new(role(draw)?);
    if verb != Verb::Remove {
        assign.bounds = draw.bounds();
    }
    Some(Command::AssignRoles { org: draw.org(), application, verb, roles: vec![assign] })
}

/// Gives an application a new key. It must be from the beginning of the year: the registration of
/// an application that has got a key since can't be undone.
pub fn rotate_key(draw: &mut Draw<'_>) -> Option<Command> {
    let application = some(draw).filter(|id| id.as_str().starts_with("app-"))?;
    let key =
        NewKey { id: draw.fresh("key"), secret: secret((1 << 41) + draw.number), lasts_ms: None };
    let overlap_ms = draw.rng.one_in(2).then_some(60 * 60 * 1_000);
    Some(Command::RotateKey { org: draw.org(), application, key, overlap_ms })
}

/// Edits the org's settings, or its name.
pub fn settings(draw: &mut Draw<'_>) -> Option<Command> {
    if draw.rng.one_in(3) {
        return Some(Command::EditOrg { org: draw.org(), name: draw.name("Retailer") });
    }
    let contact = if draw.rng.one_in(2) {
        Field::Clear
    } else {
        Field::To(format!("desk-{}@retailer.example", draw.number).into())
    };
    Some(Command::EditSettings {
        org: draw.org(),
        contact,
        least_privilege_registration: Some(draw.rng.one_in(2)),
        approval_required: None,
    })
}

/// Applies a file of the org in which a zone, a permission set and an application have new names.
pub fn file(draw: &mut Draw<'_>) -> Option<Command> {
    let mut document = Document::from_org(draw.org);
    let zones = document.zones.len();
    draw.rng.nth(zones, document.zones.values_mut())?.name = draw.name("Zone");
    let sets = document.permission_sets.len();
    draw.rng.nth(sets, document.permission_sets.values_mut())?.name = draw.name("Set");
    let applications = document.applications.len();
    draw.rng.nth(applications, document.applications.values_mut())?.name = draw.name("Application");
    let changes = document.changes(draw.state, draw.org, false).ok()?;
    Some(Command::Apply { org: draw.org(), changes })
}
