//! Whether a change needs a confirmation, and how much that asks for.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::impact::Impact;
use bailiwick_policy::object::{Delta, Object, User, UserType};
use bailiwick_rpc::api::PreviewReply;

use crate::irreversible::is_irreversible;

/// A loss is large if it affects this many stores, places, or users and applications.
const LARGE_LOSS: u64 = 25;

/// The risk of a change, which decides how it is confirmed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Risk {
    /// Nobody loses access.
    Plain,
    /// Somebody loses access. The dialog starts on Cancel.
    Loss,
    /// The loss is large or irreversible. Typing this name confirms it.
    Typed(String),
}

impl Risk {
    pub fn assess(command: &Command, reply: &PreviewReply) -> Self {
        let suspends_org = matches!(command, Command::Suspend { target: ObjectId::Org(_) });
        if suspends_org || is_large(&reply.impact) || is_irreversible(command, reply) {
            Self::Typed(name_to_type(command, reply))
        } else if reply.impact.takes_access() {
            Self::Loss
        } else {
            Self::Plain
        }
    }
}

/// Whether its preview is confirmation enough: nobody loses access, nobody gains a way to administer
/// or to sign in, and there is no warning.
pub fn is_harmless(command: &Command, reply: &PreviewReply) -> bool {
    let is_credential = |change: &Delta| matches!(change.after, Some(Object::Credential(_)));

    Risk::assess(command, reply) == Risk::Plain
        && reply.warnings.is_empty()
        && appointed(reply).next().is_none()
        && !reply.changes.iter().any(is_credential)
}

/// The users whom a change makes admins or owners.
pub fn appointed(reply: &PreviewReply) -> impl Iterator<Item = &User> {
    reply.changes.iter().filter_map(|change| {
        let Some(Object::User(user)) = &change.after else { return None };
        let is_kept =
            matches!(&change.before, Some(Object::User(old)) if old.user_type == user.user_type);

        (user.user_type != UserType::Standard && !is_kept).then_some(&**user)
    })
}

fn is_large(impact: &Impact) -> bool {
    let stores = impact.rows.iter().filter(|row| row.endpoints_lost > 0).map(|row| row.stores);
    let people = impact.people.iter().filter(|row| row.lost > 0).map(|row| row.subjects);
    let places = impact.places.iter().filter(|row| !row.opens).map(|row| row.places);
    stores.sum::<u64>().max(people.sum()).max(places.sum()) >= LARGE_LOSS
}

/// The ID of the one object that a command is about, or else the code of its organisation.
fn name_to_type(command: &Command, reply: &PreviewReply) -> String {
    match command {
        Command::RevokeCredential { id } => id.to_string(),
        Command::RotateKey { application, .. } => application.to_string(),
        Command::Suspend { target } | Command::Remove { target, .. } => {
            let text = target.to_string();
            text.split_once(':').map_or(text.as_str(), |(_, key)| key).to_owned()
        }
        _ => command
            .org()
            .or_else(|| reply.changes.iter().find_map(Delta::org))
            .map_or_else(|| "platform".to_owned(), ToString::to_string),
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::impact::{PeopleRow, PlacesRow};

    use super::*;

    #[test]
    fn the_risk_grows_with_the_loss_and_never_with_the_gain() {
        let org = "acme".parse().expect("a code");
        let command = Command::SetDefault { org, group: None, observe: false };
        let risk = |impact| Risk::assess(&command, &PreviewReply { impact, ..Default::default() });
        let people = |subjects, lost| {
            let row = PeopleRow {
                subjects,
                examples: vec!["user:mia".into()],
                gained: 1,
                lost,
                gained_examples: vec![],
                lost_examples: vec![],
                later: false,
                org: None,
            };
            Impact { people: vec![row], ..Impact::default() }
        };
        let places = |places, opens| {
            let row = PlacesRow { opens, places, examples: vec![], org: None };
            Impact { places: vec![row], ..Impact::default() }
        };
        for gain in [Impact::default(), people(10_000, 0), places(10_000, true)] {
            assert_eq!(risk(gain), Risk::Plain);
        }
        let endpoints = Impact { lost: 1, ..Impact::default() };
        for loss in [endpoints, people(LARGE_LOSS - 1, 2), places(1, false)] {
            assert_eq!(risk(loss), Risk::Loss);
        }
        for large in [people(LARGE_LOSS, 1), places(LARGE_LOSS, false)] {
            assert_eq!(risk(large), Risk::Typed("acme".to_owned()));
        }
    }
}
