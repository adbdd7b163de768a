//! The members of user groups, and the rules that they hold. A `Loan` stands for a placed
//! membership, and limits its group's grants as a user's own places do.

use bailiwick_policy::ids::{Tick, UserGroupId};
use bailiwick_policy::place::{Bounds, Place};
use serde::Deserialize;
use serde_json::json;

use super::Source;
use super::places::{Looks, confine, place, within};
use super::world::{Uid, World, uid};

/// Users whose grants the same places limit.
pub(super) struct Members {
    /// A constraint on the principal.
    pub who: String,
    /// The entity that has these places.
    pub limit: String,
}

impl Members {
    /// A user, or the ordinary members of a group, within their own places.
    pub fn ordinary(holder: &Uid) -> Self {
        Self { who: format!("principal in {holder}"), limit: "principal".to_owned() }
    }
}

/// The ordinary members of a group, and each of its placed memberships that is in force.
pub(super) fn of_group(
    source: &Source<'_>,
    group: &UserGroupId,
    world: &mut World,
) -> Vec<Members> {
    let mut all = vec![Members::ordinary(&uid("UserGroup", group))];
    for (user, part) in &source.document.users {
        let placed = part.groups_at.iter().filter(|it| *it.id == *group.as_str());
        let in_force = placed.filter(|it| source.in_force(it.bounds()));
        for at in in_force.flat_map(|it| it.at.iter().flatten()) {
            let loan = uid("Loan", at);
            confine(source, &loan, std::slice::from_ref(at), world);
            all.push(Members {
                who: format!("principal == {}", uid("User", user)),
                limit: loan.to_string(),
            });
        }
    }
    all
}

/// The fields of an exported rule, without its action and its tests.
#[derive(Deserialize)]
struct Rule {
    group: UserGroupId,
    #[serde(default)]
    at: Vec<Place>,
    #[serde(default)]
    except: Vec<Place>,
    from: Option<Tick>,
    until: Option<Tick>,
}

/// Permits each `Rule` to owners and members, at its places but outside its exceptions.
pub(super) fn rules(source: &Source<'_>, world: &mut World) -> Result<(), serde_json::Error> {
    let owners = Members {
        who: "principal is User && principal.owner".to_owned(),
        limit: uid("Loan", Place::Org).to_string(),
    };
    confine(source, &uid("Loan", Place::Org), &[Place::Org], world);

    for (id, part) in &source.document.rules {
        let rule: Rule = serde_json::from_value(json!(part))?;
        if !source.in_force(Bounds { not_before: rule.from, not_after: rule.until }) {
            continue;
        }

        let resource = uid("Rule", id);
        let at: Vec<Uid> = rule.at.iter().map(place).collect();
        for Members { who, limit } in of_group(source, &rule.group, world).iter().chain([&owners]) {
            let reaches = within(source, limit, &at, Looks::No);
            world.policy(&resource, format!("permit(principal, action, resource == {resource}) when {{ {who} && {reaches} }}"));
        }
        for except in rule.except.iter().map(place) {
            let outside = format!("context has gate && !(context.place in {except})");
            world.policy(
                &resource,
                format!("forbid(principal, action, resource == {resource}) unless {{ {outside} }}"),
            );
        }
    }
    Ok(())
}
