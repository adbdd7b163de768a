//! The pane of Home that leads a new organisation through its endpoints, stores and staff.

use bailiwick_admin::import::ImportKind;
use bailiwick_policy::report::abilities::Ability;
use bailiwick_rpc::api::{RowsRequest, RuleFilter};

use super::pane::{Line, Link, Pane};
use super::summary;
use crate::console::abilities;
use crate::console::screens::prelude::*;
use crate::console::screens::{import, limits, user_forms};

const ENDPOINTS: QueryKey = QueryKey::Data(View::Home, 10);
const RULES: QueryKey = QueryKey::Data(View::Home, 11);
const USER_GROUPS: QueryKey = QueryKey::Data(View::Home, 12);

/// How long an organisation with stores counts as new. It may never need a rule.
const NEW_FOR_MS: u64 = 30 * 24 * 60 * 60 * 1_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    Endpoints,
    DefaultGroup,
    Stores,
    Staff,
    Rule,
}

/// Each step with its title and its hint. An access group grants nothing without endpoints, and an
/// import of several stores requires a default group (AG-26).
const STEPS: [(Step, &str, &str); 5] = [
    (Step::Endpoints, "Import your endpoints", "Method, Path, Resource"),
    (Step::DefaultGroup, "Choose the tills' access", "a default access group, such as POS"),
    (Step::Stores, "Import your stores", "Code, Name, Time zone, Tills"),
    (Step::Staff, "Import your staff", "optional: first a user group, then a list"),
    (Step::Rule, "Add a first rule", "optional: such as refunds of up to 50"),
];

pub fn queries(model: &Model) -> Vec<Query> {
    if !is_new(model) {
        return Vec::new();
    }

    let first_row = |key, list| Query::rows(model, key, list, "").with(|query| query.limit = 1);
    let mut rules = RowsRequest::new(model.org.clone(), RuleFilter::default(), model.at());
    rules.max = 1;

    vec![
        first_row(ENDPOINTS, List::Endpoints { resource: None, class: None }),
        first_row(USER_GROUPS, List::UserGroups),
        Query::read(RULES, Read::Rules(rules), Fresh::OnChange),
    ]
}

/// Returns `None` once the organisation has stores, and a rule or an endpoint to decide on.
pub fn pane(model: &Model) -> Option<Pane> {
    let decides_nothing = [RULES, ENDPOINTS].iter().all(|key| has_rows(model, *key) == Some(false));
    if !is_new(model) || (Step::Stores.is_done(model) && !decides_nothing) {
        return None;
    }

    let lines = STEPS.iter().map(|(step, title, hint)| step.line(model, title, hint)).collect();
    Some(Pane { title: "Getting started", note: "press enter on a step".to_owned(), lines })
}

impl Step {
    pub fn start(self, model: &mut Model) {
        match self {
            Self::Endpoints => import::open_form(model, Some(ImportKind::Endpoints)),
            Self::DefaultGroup => {
                Picker::open(
                    model,
                    "Select the default access group",
                    &[View::Groups],
                    set_default,
                );
            }
            Self::Stores => import::open_form(model, Some(ImportKind::Stores)),
            Self::Staff if has_rows(model, USER_GROUPS) == Some(false) => {
                user_forms::new_group(model);
            }
            Self::Staff => import::open_form(model, Some(ImportKind::Users)),
            Self::Rule => limits::new_rule(model),
        }
    }

    fn is_done(self, model: &Model) -> bool {
        match self {
            Self::Endpoints => has_rows(model, ENDPOINTS) == Some(true),
            Self::DefaultGroup => model.default_group().is_some(),
            Self::Stores => model.org_counts.0 > 0,
            Self::Staff => summary(model)
                .and_then(|reply| reply.summary.as_ref())
                .is_some_and(|overview| overview.users.standard > 0),
            Self::Rule => has_rows(model, RULES) == Some(true),
        }
    }

    /// A finished step cannot be selected, so the cursor moves on to the next one.
    fn line(self, model: &Model, title: &str, hint: &str) -> Line {
        let theme = &model.theme;
        if self.is_done(model) {
            return Line { label: (format!("✓ {title}"), theme.good), ..Line::default() };
        }
        Line {
            label: (format!("· {title}"), theme.text),
            link: Some(Link::Step(self)),
            ..Line::plain(hint, theme.dim)
        }
    }
}

/// Whether the organisation is new, and the user may set it up.
fn is_new(model: &Model) -> bool {
    let Some(org) = &model.org_record else { return false };
    let is_recent = model.wall_ms.saturating_sub(org.meta.created_at.0) < NEW_FOR_MS;
    let may_set_up =
        model.sees_all() && !model.read_only && abilities::has(model, Ability::EditOrg);
    may_set_up && (is_recent || !Step::Stores.is_done(model))
}

/// Whether a query found any rows. Returns `None` until the query is answered.
fn has_rows(model: &Model, key: QueryKey) -> Option<bool> {
    match model.requests.reply(key)? {
        (_, Response::List(reply)) => Some(!reply.window.items.is_empty()),
        (_, Response::Rules(reply)) => Some(!reply.rows.is_empty()),
        _other => None,
    }
}

fn set_default(model: &mut Model, item: &Item) {
    let Some(org) = model.org.clone() else { return };
    let Item::Group { group, .. } = item else { return };
    let command = Command::SetDefault { org, group: Some(group.id.clone().into()), observe: false };
    pipeline::stage(model, [Staged::new(format!("set the default to {}", group.name), command)]);
}
