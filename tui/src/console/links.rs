//! Leads from a row that refers to an object to the screen that shows it.

use bailiwick_policy::ids::Tick;

use super::abilities::may_open;
use super::model::{Model, Tone};
use super::screen::View;
use super::screens::endpoints;
use super::screens::records::show_filtered;
use super::screens::stores::open_record;
use crate::parse::parse_object;
use crate::time::moment;

/// What a row refers to. Objects are given as `KIND:ID`.
pub enum Link {
    Object(String),
    /// The change of an object at a time.
    Change(String, Tick),
}

impl Link {
    pub fn follow(self, model: &mut Model) {
        match self {
            Self::Object(object) => show_object(model, &object),
            Self::Change(object, at) => show_change(model, &object, at),
        }
    }
}

/// Opens an object. If the user can open no screen for it, its history is shown.
fn show_object(model: &mut Model, object: &str) {
    let (kind, key) = object.split_once(':').unwrap_or((object, ""));
    match view_of_kind(kind).filter(|view| may_open(model, *view)) {
        // The matrix is filtered by actions and places, not by the IDs of rules.
        Some(View::LimitMatrix) => show_filtered(model, View::LimitMatrix, ""),
        Some(View::Endpoints) => endpoints::find(model, key),
        Some(view) if view.screen().tabs.is_empty() => show_filtered(model, view, key),
        Some(view) => open_record(model, view, key),
        // Without a screen, the audit log is filtered by the object, or else searched for its key.
        None if !may_open(model, View::Audit) => {
            model.notify(Tone::Warn, format!("you have no permission to open {object}"));
        }
        None if parse_object(object, model.org.as_ref()).is_ok() => {
            show_filtered(model, View::Audit, &format!("object:\"{object}\""));
        }
        None => show_filtered(model, View::Audit, key),
    }
}

/// Shows the audit log of an object, starting with the change that was made at a time.
fn show_change(model: &mut Model, object: &str, at: Tick) {
    // The filter has whole seconds, and excludes its end.
    let until = moment(Tick((at.0 + 1).next_multiple_of(1_000)));
    show_filtered(model, View::Audit, &format!("object:\"{object}\" until:{until}"));
}

fn view_of_kind(kind: &str) -> Option<View> {
    Some(match kind {
        "org" | "settings" => View::Orgs,
        "zone" => View::Zones,
        "concept" => View::Concepts,
        "store" | "break-glass" => View::Allocate,
        "till" => View::Tills,
        "user" => View::Users,
        "user-group" => View::UserGroups,
        "application" => View::Applications,
        "credential" => View::Credentials,
        "follower" => View::Followers,
        "access-group" => View::Groups,
        "permission-set" => View::Sets,
        "access-control" => View::Controls,
        "role" => View::Roles,
        "resource" => View::Resources,
        "endpoint" => View::Endpoints,
        "scope" => View::Scopes,
        "entity" => View::Entities,
        "exclusion" => View::Exclusions,
        "rule" => View::LimitMatrix,
        "schedule" => View::Schedules,
        "review" => View::Reviews,
        _ => return None,
    })
}
