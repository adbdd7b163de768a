//! The sentences of an object's history.

use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::moment::moment;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::relations::Terms;
use bailiwick_model::state::State;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Action {
    Added,
    /// With the earlier terms.
    Changed(Terms),
    Removed,
    Expired,
}

impl Action {
    pub fn code(self) -> &'static str {
        match self {
            Self::Added => "added",
            Self::Changed(_) => "changed",
            Self::Removed => "removed",
            Self::Expired => "expired",
        }
    }
}

/// The object that stores a relation.
pub(super) struct Holder {
    pub id: ObjectId,
    /// Such as `Kit Arden (user:kit)`.
    label: String,
    is_created: bool,
    is_deleted: bool,
}

impl Holder {
    pub fn from_change(state: &State, change: &Delta) -> Option<Self> {
        if let Some((_, id)) = change.attachment_key() {
            let label = label(&id, state.get(&id).as_ref());
            return Some(Self { id, label, is_created: false, is_deleted: false });
        }
        let id = change.id()?;
        Some(Self {
            label: label(&id, change.after.as_ref().or(change.before.as_ref())),
            id,
            is_created: change.before.is_none(),
            is_deleted: change.after.is_none(),
        })
    }
}

/// What happened to a holder's relations to `object`.
pub(super) struct Difference<'a> {
    pub object: &'a ObjectId,
    pub action: Action,
    pub places: Vec<&'a Place>,
    pub terms: Terms,
    /// The user group whose membership changed, if the holder inherits the object.
    pub through: Option<&'a ObjectId>,
    /// The object of the same kind that the holder had before, or has instead.
    pub alternative: Option<&'a ObjectId>,
}

/// Describes a difference made at a time.
pub(super) fn describe(holder: &Holder, difference: &Difference<'_>, at: Tick) -> String {
    let predicate = match difference.object {
        _ if difference.terms.version.is_some() => of_rule_or_hours(holder, difference),
        ObjectId::UserGroup(..) if matches!(holder.id, ObjectId::UserGroup(..)) => {
            of_may_assign(difference).to_owned()
        }
        ObjectId::Store(..) => of_till(difference).to_owned(),
        ObjectId::Zone(..) | ObjectId::Concept(..) => of_place(holder, difference),
        ObjectId::Group(..) => of_allocation(holder, difference),
        _ => of_assignment(holder, difference, at),
    };
    format!("{} {predicate}", holder.label)
}

fn label(id: &ObjectId, object: Option<&Object>) -> String {
    let name = match object {
        Some(Object::User(it)) => Some(&it.name),
        Some(Object::UserGroup(it)) => Some(&it.name),
        Some(Object::Application(it)) => Some(&it.name),
        Some(Object::Org(it)) => Some(&it.name),
        Some(Object::Store(it)) => Some(&it.name),
        Some(Object::Zone(it)) => Some(&it.name),
        Some(Object::Concept(it)) => Some(&it.name),
        Some(Object::Till(it)) => it.name.as_ref(),
        _other => None,
    };
    name.map_or_else(|| id.to_string(), |name| format!("{name} ({id})"))
}

fn of_rule_or_hours(holder: &Holder, difference: &Difference<'_>) -> String {
    match difference.action {
        Action::Changed(_) => "was changed".to_owned(),
        Action::Expired => "expired".to_owned(),
        Action::Added | Action::Removed => of_place(holder, difference),
    }
}

fn of_may_assign(difference: &Difference<'_>) -> &'static str {
    match difference.action {
        Action::Added | Action::Changed(_) => "may now assign the group",
        Action::Removed | Action::Expired => "may no longer assign the group",
    }
}

fn of_till(difference: &Difference<'_>) -> &'static str {
    match difference.action {
        Action::Added => "was added",
        Action::Changed(_) if difference.terms.is_inactive => "was suspended",
        Action::Changed(_) => "was resumed",
        Action::Removed | Action::Expired => "was removed",
    }
}

fn of_place(holder: &Holder, difference: &Difference<'_>) -> String {
    match (difference.action, difference.alternative) {
        _ if holder.is_created => "was created here".to_owned(),
        _ if holder.is_deleted => "was removed".to_owned(),
        (Action::Added, Some(other)) => format!("moved in from {other}"),
        (Action::Added, None) => "moved in".to_owned(),
        (_, Some(other)) => format!("moved out to {other}"),
        (_, None) => "moved out".to_owned(),
    }
}

fn of_allocation(holder: &Holder, difference: &Difference<'_>) -> String {
    let mode = if difference.terms.is_inactive { " (not enforced)" } else { "" };
    let instead = difference.alternative.map(|it| format!(" instead of {it}")).unwrap_or_default();
    match (difference.action, &holder.id, difference.alternative) {
        (Action::Changed(old), ..) if old.is_trial => format!("enforced the trial{instead}"),
        (Action::Changed(_), ..) if difference.terms.is_trial => {
            "returned the group to its trial".to_owned()
        }
        (Action::Added, ..) if difference.terms.is_trial => "put the group on trial".to_owned(),
        _ if difference.terms.is_trial => "ended the trial of the group".to_owned(),
        (Action::Changed(_), ..) if difference.terms.is_inactive => {
            "stopped enforcing the group".to_owned()
        }
        (Action::Changed(_), ..) => "started to enforce the group".to_owned(),
        (Action::Added, ObjectId::Org(_), _) => format!("made it the default{mode}{instead}"),
        (Action::Added, ..) => format!("was allocated the group{mode}{instead}"),
        _ if holder.is_deleted => "was removed, and lost the group".to_owned(),
        (_, ObjectId::Org(_), Some(other)) => format!("changed the default to {other}"),
        (_, ObjectId::Org(_), None) => "cleared the default".to_owned(),
        (_, _, Some(other)) => format!("moved away to {other}"),
        (_, ObjectId::Store(..), None) => "moved away to the default group".to_owned(),
        (_, _, None) => "lost the group".to_owned(),
    }
}

/// A membership, or an assignment of a permission set, a role or an access control.
fn of_assignment(holder: &Holder, difference: &Difference<'_>, at: Tick) -> String {
    let Difference { object, action, places, terms, through, .. } = difference;
    let noun = match object {
        ObjectId::Set(..) => Some("the set"),
        ObjectId::Role(..) => Some("the role"),
        ObjectId::Control(..) => Some("the access control"),
        _ => None,
    };

    let places: Vec<String> = places.iter().map(ToString::to_string).collect();
    let mut scope = through.map(|group| format!(" through {group}")).unwrap_or_default();
    if !places.is_empty() {
        scope = format!("{scope} at {}", places.join(", "));
    }

    let [gained, has, lost] = match noun {
        Some(noun) => ["got", "now has", "lost"].map(|verb| format!("{verb} {noun}{scope}")),
        None => ["joined", "is now a member", "left"].map(|verb| format!("{verb}{scope}")),
    };
    let lost = if holder.is_deleted { format!("was removed, and {lost}") } else { lost };

    match (action, terms.bounds.not_after) {
        (Action::Added, _) if terms.bounds.is_always() => gained,
        (Action::Added, _) => format!("{gained} {}", period(terms.bounds)),
        (Action::Changed(old), _) => {
            format!("{has} {} (before: {})", period(terms.bounds), period(old.bounds))
        }
        (Action::Expired, Some(end)) => format!("{lost}: expired at {}", moment(end)),
        (Action::Removed, Some(end)) if end <= at => {
            format!("{lost} (already expired at {})", moment(end))
        }
        (Action::Removed | Action::Expired, _) => lost,
    }
}

fn period(bounds: Bounds) -> String {
    match (bounds.not_before.map(moment), bounds.not_after.map(moment)) {
        (None, None) => "without a time limit".to_owned(),
        (Some(start), None) => format!("from {start}"),
        (None, Some(end)) => format!("until {end}"),
        (Some(start), Some(end)) => format!("from {start} until {end}"),
    }
}
