//! The palette's entries for organisations and profiles.

use bailiwick_policy::name::search_form;
use bailiwick_policy::report::list::{Item, List};

use super::{Entry, Matches, Palette, Purpose, action_entry, label_matches};
use crate::console::abilities::may_operate;
use crate::console::model::Model;
use crate::console::query::{Query, QueryKey};
use crate::console::sign_in;
use crate::console::switch::{self, Destination};

pub const ORGS: QueryKey = QueryKey::Palette(u8::MAX);

/// Whether the palette lists no destination, because it is a search without a text.
fn lists_none(palette: &Palette) -> bool {
    matches!(palette.purpose, Purpose::Search) && palette.text().is_empty()
}

pub fn queries(model: &Model, palette: &Palette) -> Vec<Query> {
    let mut queries = vec![switch::profiles_query()];
    if may_operate(model) && !lists_none(palette) {
        queries.push(Query::rows(model, ORGS, List::Orgs, palette.text()));
    }
    queries
}

/// The profiles that match by their name, environment or organisation.
pub(super) fn profiles(model: &Model, palette: &Palette) -> Matches {
    let mut found = Finder { model, palette, matches: Matches::default() };

    for profile in &model.connections.saved {
        let mode = profile.read_only.then_some("read-only");
        let details = [profile.environment.as_deref(), profile.org.as_deref(), mode];
        let details = Vec::from_iter(details.into_iter().flatten()).join(", ");
        found.add(Destination::Profile(profile.name.clone()), &profile.name, &details);
    }
    if let Some(target) = &model.connections.unsaved {
        found.add(Destination::Unsaved, &target.environment, "");
    }
    found.matches
}

/// The organisations that the cluster has found.
pub(super) fn orgs(model: &Model, palette: &Palette) -> Matches {
    let mut found = Finder { model, palette, matches: Matches::default() };

    for item in model.rows(ORGS) {
        if let Item::Org { org, .. } = item {
            found.add(Destination::Org(org.org.clone()), org.org.as_str(), org.name.as_str());
        }
    }
    found.matches
}

pub(super) fn sign_in(model: &Model, palette: &Palette) -> Matches {
    let entry = action_entry(model, &sign_in::BINDING, "");
    let is_found = label_matches(palette.text(), &entry.label);
    Matches { exact: Vec::new(), loose: Vec::from_iter(is_found.then_some(entry)) }
}

/// Collects the destinations that match the typed text.
struct Finder<'a> {
    model: &'a Model,
    palette: &'a Palette,
    matches: Matches,
}

impl Finder<'_> {
    fn add(&mut self, destination: Destination, name: &str, details: &str) {
        let Self { model, palette, .. } = *self;
        let (kind, is_current) = match &destination {
            Destination::Org(org) => ("organisation", model.org.as_ref() == Some(org)),
            Destination::Profile(name) => ("profile", model.target.profile.as_ref() == Some(name)),
            Destination::Unsaved => ("cluster", false),
        };

        // In a search, the current organisation would hide the objects that are named after it.
        let is_hidden = is_current && matches!(palette.purpose, Purpose::Search);
        let label =
            if details.is_empty() { name.to_owned() } else { format!("{name} ({details})") };
        if is_hidden || lists_none(palette) || !label_matches(palette.text(), &label) {
            return;
        }

        let note = if is_current { format!("current {kind}") } else { kind.to_owned() };
        let purpose = palette.purpose;
        let entry = Entry::new(label, note, move |model, _| match purpose {
            Purpose::Search | Purpose::Switch => switch::to(model, destination, None),
            Purpose::Pick(_, pick) => pick(model, destination),
        });

        let is_exact = search_form(name) == search_form(palette.text());
        self.matches.push(entry.available_if(switch::can_leave(model)), is_exact);
    }
}
