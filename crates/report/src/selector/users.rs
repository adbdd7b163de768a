//! Selectors of users, such as `zone:north set:"Store manager" !status:suspended`.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_decide::authority::out_of_reach::inactive_sets;
use bailiwick_decide::authority::visibility::Visibility;
use bailiwick_model::codec::encode_selector;
use bailiwick_model::ids::{SetId, UserGroupId, UserId};
use bailiwick_model::name::{abbreviate, fold, has_words, search_form};
use bailiwick_model::object::{Membership, SetGrant, User, UserType};
use bailiwick_model::place::{Place, PlaceLevel};
use bailiwick_model::report::list::List;
use bailiwick_model::selector::parse::Grammar;
use bailiwick_model::selector::pattern::Pattern;
use bailiwick_model::selector::{SelectorError, Term, parse};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::temporary_places::has_time_left;

/// Conditions that a user must all meet. There is at least one.
#[derive(Clone, Debug)]
pub struct UserSelector {
    text: Arc<str>,
    terms: Vec<Term<Condition>>,
}

#[derive(Clone, Debug)]
enum Condition {
    /// Text that the user's ID, name, address, places, groups or sets contain, or the user's
    /// status, type or external ID.
    Text {
        folded: String,
        typed: String,
        user_type: Option<UserType>,
    },
    Status(Vec<bool>),
    /// One of the user's places lies in a matching place, of one level or any.
    Within(Option<PlaceLevel>, Vec<Pattern>),
    Field(Field, Vec<Pattern>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Field {
    Id,
    Name,
    Email,
    /// The user's type and audience.
    Kind,
    Set,
    /// A permission set that lies outside the user's own places.
    InactiveSet,
    Group,
    Role,
}

const KEYS: &str =
    "id, name, email, type, status, place, store, zone, concept, set, group, role or inactive";

impl UserSelector {
    /// Also requires a status and a user type, if they are given.
    pub fn with_only(self, active: Option<bool>, user_type: Option<&str>) -> Self {
        let status =
            active.map(|active| if active { " status:active" } else { " status:suspended" });
        let user_type = user_type.map(|it| format!(" type:{it}")).unwrap_or_default();
        let text = format!("{}{}{user_type}", self.text, status.unwrap_or_default());
        // Only the text is sent, and the node reports if it has become too long.
        Self { text: text.into(), ..self }
    }

    /// The list of the users who match.
    pub fn list(&self) -> List {
        List::Only {
            list: Box::new(List::Users),
            active: None,
            kind: Some(encode_selector(&self.text)),
        }
    }
}

impl FromStr for UserSelector {
    type Err = SelectorError;

    fn from_str(text: &str) -> Result<Self, SelectorError> {
        Ok(Self { terms: parse::terms(text)?, text: text.trim().into() })
    }
}

impl PartialEq for UserSelector {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for UserSelector {}

impl fmt::Display for UserSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

impl Grammar for Condition {
    const ALL: &'static str = "`id:*` to select all users";

    fn text(typed: String) -> Self {
        let folded = search_form(&typed);
        let user_type = folded.parse::<UserType>().ok().filter(|it| it.to_string() == folded);
        Self::Text { folded, typed, user_type }
    }

    fn keyed(key: &str, values: Vec<&str>) -> Result<Self, String> {
        let patterns = || values.iter().copied().map(parse::pattern).collect::<Result<Vec<_>, _>>();
        let field = match fold(key).as_str() {
            "status" => {
                return values
                    .iter()
                    .copied()
                    .map(parse::status)
                    .collect::<Result<_, _>>()
                    .map(Self::Status);
            }
            "place" => return Ok(Self::Within(None, patterns()?)),
            "store" => return Ok(Self::Within(Some(PlaceLevel::Store), patterns()?)),
            "zone" => return Ok(Self::Within(Some(PlaceLevel::Zone), patterns()?)),
            "concept" => return Ok(Self::Within(Some(PlaceLevel::Concept), patterns()?)),
            "id" => Field::Id,
            "name" => Field::Name,
            "email" => Field::Email,
            "type" | "kind" => Field::Kind,
            "set" => Field::Set,
            "inactive" => Field::InactiveSet,
            "group" => Field::Group,
            "role" => Field::Role,
            _ => return Err(format!("unknown key `{}`: use {KEYS}", abbreviate(key))),
        };
        Ok(Self::Field(field, patterns()?))
    }
}

/// A selector in one organisation.
pub(crate) struct UserMatcher<'a> {
    state: &'a State,
    org: &'a OrgState,
    visibility: &'a Visibility<'a>,
    terms: Vec<(&'a Term<Condition>, Resolved)>,
}

/// What a term matches among the objects that many users share.
#[derive(Default)]
struct Resolved {
    /// The zones and concepts that a place key matches.
    trees: Vec<Place>,
    /// The permission sets and the user groups whose IDs or names contain a text.
    sets: BTreeSet<SetId>,
    groups: BTreeSet<UserGroupId>,
    /// The user whose external ID a text is.
    identified: Option<UserId>,
    /// Whether a user group has one of `sets`.
    is_inherited: bool,
    /// Whether the code or the name of a place contains the text, for those tested so far.
    #[expect(clippy::disallowed_types, reason = "it is never iterated")]
    places: RefCell<std::collections::HashMap<Place, bool>>,
}

impl<'a> UserMatcher<'a> {
    pub fn new(
        visibility: &'a Visibility<'a>,
        org: &'a OrgState,
        selector: &'a UserSelector,
    ) -> Self {
        let mut matcher = Self { state: &visibility.state, org, visibility, terms: Vec::new() };

        let resolved = selector.terms.iter().map(|term| (term, matcher.resolve(&term.condition)));
        matcher.terms = resolved.collect();
        matcher
    }

    fn resolve(&self, condition: &Condition) -> Resolved {
        match condition {
            Condition::Within(level, patterns) => {
                let zones = self.org.zones.keys().cloned().map(Place::Zone);
                let all = zones.chain(self.org.concepts.keys().cloned().map(Place::Concept));
                let trees = all.filter(|place| is_named(place, *level, patterns)).collect();
                Resolved { trees, ..Resolved::default() }
            }
            Condition::Text { folded, typed, .. } => Resolved {
                identified: self.org.attachments.user_with_external_id(typed).cloned(),
                ..self.resolve_text(folded)
            },
            Condition::Status(_) | Condition::Field(..) => Resolved::default(),
        }
    }

    fn resolve_text(&self, text: &str) -> Resolved {
        let org = self.org;
        let is_found = |field, id: &str| {
            contains(id, text) || self.name(field, id).is_some_and(|name| contains(name, text))
        };

        let inherited = org.attachments.all_group_sets().flat_map(|(_, grants)| grants);
        let inherited = Vec::from_iter(inherited.map(|grant| &grant.set));
        let assigned = org.set_users.keys().chain(inherited.iter().copied());
        let sets =
            BTreeSet::from_iter(assigned.filter(|id| is_found(Field::Set, id.as_str())).cloned());
        let groups = org.user_groups.keys().filter(|id| is_found(Field::Group, id.as_str()));

        Resolved {
            is_inherited: inherited.iter().any(|set| sets.contains(*set)),
            sets,
            groups: groups.cloned().collect(),
            ..Resolved::default()
        }
    }

    pub fn matches(&self, user: &User) -> bool {
        self.terms
            .iter()
            .all(|(term, resolved)| self.passes(&term.condition, resolved, user) != term.is_negated)
    }

    fn passes(&self, condition: &Condition, resolved: &Resolved, user: &User) -> bool {
        match condition {
            Condition::Text { folded: text, user_type, .. } => {
                self.has_text(user, text, resolved)
                    || resolved.identified.as_ref() == Some(&user.id)
                    || *user_type == Some(user.user_type)
                    || text == if user.active { "active" } else { "suspended" }
            }
            Condition::Status(all) => all.contains(&user.active),
            Condition::Within(level, patterns) => user.more().places.iter().any(|own| {
                is_named(own, *level, patterns)
                    || resolved.trees.iter().any(|tree| tree.covers(self.org, own))
            }),
            Condition::Field(field, patterns) => {
                let values = self.values(*field, user);
                patterns.iter().any(|pattern| {
                    values.iter().any(|(id, name)| match field {
                        Field::Name | Field::Email => pattern.matches_part(&search_form(id)),
                        Field::Kind => pattern.literal().map_or_else(
                            || pattern.matches(id),
                            |typed| id.starts_with(&fold(typed)),
                        ),
                        // A name can be the ID of another bundle.
                        _ if pattern
                            .literal()
                            .is_some_and(|it| self.name(*field, it).is_some()) =>
                        {
                            pattern.literal() == Some(id.as_str())
                        }
                        _ => {
                            pattern.matches(&search_form(id)) || pattern.matches(&search_form(name))
                        }
                    })
                })
            }
        }
    }

    /// Copies no values, because a search tests every user after each typed character.
    fn has_text(&self, user: &User, text: &str, resolved: &Resolved) -> bool {
        let more = user.more();
        let is_set = |grant: &SetGrant| resolved.sets.contains(&grant.set);
        let is_group = |it: &Membership| {
            resolved.groups.contains(&it.group) && has_time_left(it.bounds, self.state.clock)
        };

        contains(user.id.as_str(), text)
            || contains(user.name.as_str(), text)
            || more.email.as_deref().is_some_and(|email| contains(email, text))
            || more.places.iter().any(|place| self.place_has_text(place, text, resolved))
            || more.groups.iter().any(is_group)
            || more.sets.iter().any(is_set)
            || (resolved.is_inherited && self.org.sets_of(user).any(|held| is_set(held.grant)))
    }

    fn place_has_text(&self, place: &Place, text: &str, resolved: &Resolved) -> bool {
        if let Some(is_found) = resolved.places.borrow().get(place) {
            return *is_found;
        }

        let org = self.org;
        let name = match place {
            Place::Org => None,
            Place::Zone(code) => org.zones.get(code).map(|it| &it.name),
            Place::Concept(code) => org.concepts.get(code).map(|it| &it.name),
            Place::Store(code) => {
                org.stores.get(code).filter(|_| self.visibility.sees_store(code)).map(|it| &it.name)
            }
        };
        let is_found =
            contains(place.code(), text) || name.is_some_and(|name| contains(name.as_str(), text));

        resolved.places.borrow_mut().insert(place.clone(), is_found);
        is_found
    }

    /// The values of a field, each with its display name if it has one.
    fn values(&self, field: Field, user: &User) -> Vec<(String, &'a str)> {
        let more = user.more();
        let clock = self.state.clock;
        let ids: Vec<String> = match field {
            Field::Id => vec![user.id.to_string()],
            Field::Name => vec![user.name.to_string()],
            Field::Email => more.email.iter().map(ToString::to_string).collect(),
            Field::Kind => vec![user.user_type.to_string(), user.audience().to_string()],
            Field::Set => self.org.sets_of(user).map(|it| it.grant.set.to_string()).collect(),
            Field::InactiveSet => {
                inactive_sets(self.org, user, clock).iter().map(|it| it.0.to_string()).collect()
            }
            // A selection can be written back as ordinary members, so placed ones are left out.
            Field::Group => more.groups.iter().map(|it| it.group.to_string()).collect(),
            Field::Role => more.roles.iter().map(|it| it.role.to_string()).collect(),
        };
        let named = |id: String| {
            let name = self.name(field, &id).unwrap_or_default();
            (id, name)
        };
        ids.into_iter().map(named).collect()
    }

    /// The name of the bundle with this ID.
    fn name(&self, field: Field, id: &str) -> Option<&'a str> {
        let org = self.org;
        let platform = &self.state.platform;
        let name = match field {
            Field::Set | Field::InactiveSet => {
                org.sets.get(id).map(|it| &it.name).or_else(|| platform.set(id).map(|it| &it.name))
            }
            Field::Role => org
                .roles
                .get(id)
                .map(|it| &it.name)
                .or_else(|| platform.role(id).map(|it| &it.name)),
            Field::Group => org.user_groups.get(id).map(|it| &it.name),
            Field::Id | Field::Name | Field::Email | Field::Kind => None,
        };
        name.map(|name| name.as_str())
    }
}

fn contains(value: &str, text: &str) -> bool {
    has_words(value, text) && search_form(value).contains(text)
}

/// Whether a pattern matches a place's code, or its full form such as `zone:north`.
fn is_named(place: &Place, level: Option<PlaceLevel>, patterns: &[Pattern]) -> bool {
    let texts = [search_form(place.code()), search_form(&place.to_string())];
    level.is_none_or(|level| level == place.level())
        && patterns.iter().any(|pattern| texts.iter().any(|text| pattern.matches(text)))
}
