//! Makes the command line for a command: the reverse of `build`. Also quotes it for a shell.

use bailiwick_policy::access::{Class, Grant, Levels, Narrow};
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, ResourceId, StoreCode};
use bailiwick_policy::moment::moment;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::trial::TrialEnd;

/// The arguments after `bailiwick`, without the organisation. None if the command has no subcommand
/// of its own.
pub fn to_words(command: &Command) -> Option<Vec<String>> {
    let mut line = Vec::new();
    let mut say = |words: &[&str]| line.extend(words.iter().map(|word| (*word).to_owned()));
    match command {
        Command::Allocate { stores, tills, group, observe, .. } if tills.is_empty() => {
            say(&["store", "allocate"]);
            match group {
                Some(group) => say(&["--group", &group.0]),
                None => say(&["--clear"]),
            }
            if *observe {
                say(&["--observe"]);
            }
            stores.iter().for_each(|store| say(&[store.as_str()]));
        }
        Command::SetDefault { group: None, .. } => say(&["access-group", "default", "clear"]),
        Command::SetDefault { group: Some(group), observe, .. } => {
            say(&["access-group", "default", "set", &group.0]);
            if *observe {
                say(&["--observe"]);
            }
        }
        Command::Suspend { target } => line.extend(target_words("suspend", target)?),
        Command::Resume { target } => line.extend(target_words("resume", target)?),
        Command::CreateGroup { name, description, grants, .. } => {
            say(&["access-group", "create", name.as_str()]);
            if !description.is_empty() {
                say(&["--description", description]);
            }
            line.extend(grants.iter().flat_map(cell_words));
        }
        Command::EditGroup { group, name, description, cells, widen, .. } => {
            say(&["access-group", "edit", &group.0]);
            if let Some(name) = name {
                say(&["--name", name.as_str()]);
            }
            if let Some(description) = description {
                say(&["--description", description]);
            }
            line.extend(cells.iter().flat_map(cell_words));
            line.extend(
                widen
                    .iter()
                    .flat_map(|(resource, class)| ["--widen".to_owned(), cell(resource, *class)]),
            );
        }
        Command::DeactivateGroup { group, .. } => say(&["access-group", "suspend", &group.0]),
        Command::ReactivateGroup { group, .. } => say(&["access-group", "resume", &group.0]),
        Command::Revert { of, .. } => say(&["undo", &of.to_string()]),
        Command::CreateOrg { org, name, owner, owner_name } => {
            say(&[
                "org",
                "create",
                org.as_str(),
                "--name",
                name.as_str(),
                "--owner",
                owner.as_str(),
                "--owner-name",
                owner_name.as_str(),
            ]);
        }
        // The token isn't part of the command line: running it makes a new one.
        Command::CreateCredential { id, label, kind, .. } => {
            let (id, label) = (id.as_str(), label.as_str());
            match kind {
                CredentialKind::Operator => {
                    say(&["credential", "create", "operator", id, "--label", label])
                }
                CredentialKind::EnforcementPoint { place, .. } => {
                    say(&["credential", "create", "enforcement-point", id, "--label", label]);
                    if let Some(place) = place {
                        say(&["--place", &place.to_string()]);
                    }
                }
                CredentialKind::User { user, .. } => say(&[
                    "credential",
                    "create",
                    "user",
                    id,
                    "--label",
                    label,
                    "--user",
                    user.as_str(),
                ]),
                CredentialKind::Application { .. } | CredentialKind::Invitation { .. } => {
                    return None;
                }
            }
        }
        Command::RevokeCredential { id } => say(&["credential", "revoke", id.as_str()]),
        wrapped => line.extend(trial_words(&Mutation::from(wrapped))?),
    }
    Some(line)
}

fn trial_words(mutation: &Mutation) -> Option<Vec<String>> {
    let Mutation::EndTrial { request, .. } = mutation else { return None };
    let verb = match request.end {
        TrialEnd::Enforce => "enforce",
        TrialEnd::Drop => "drop",
    };

    let stores = request.stores.iter().flatten().map(StoreCode::as_str);
    let words = ["access-group", "trial", verb, &*request.group.0].into_iter().chain(stores);
    Some(words.map(str::to_owned).collect())
}

fn target_words(verb: &str, target: &ObjectId) -> Option<[String; 3]> {
    let (kind, id) = match target {
        ObjectId::Org(org) => ("org", org.to_string()),
        ObjectId::Zone(_, zone) => ("zone", zone.to_string()),
        ObjectId::Concept(_, concept) => ("concept", concept.to_string()),
        ObjectId::Store(_, store) => ("store", store.to_string()),
        ObjectId::Till(_, store, till) => ("till", format!("{store}/{till}")),
        ObjectId::User(_, user) => ("user", user.to_string()),
        ObjectId::Application(_, application) => ("application", application.to_string()),
        _never_suspended => return None,
    };
    Some([kind.to_owned(), verb.to_owned(), id])
}

fn cell(resource: &ResourceId, class: Class) -> String {
    format!("{resource}:{class}")
}

/// The arguments for a cell: `--grant CELL=RW`, and its narrowing.
pub fn cell_words(grant: &Grant) -> Vec<String> {
    let levels = match (grant.levels.contains(Levels::R), grant.levels.contains(Levels::W)) {
        (true, true) => "RW",
        (true, false) => "R",
        (false, true) => "W",
        (false, false) => "none",
    };
    let cell = cell(&grant.resource, grant.class);
    let mut words = vec!["--grant".to_owned(), format!("{cell}={levels}")];
    if let Some(narrow) = &grant.narrow {
        let flag = match narrow {
            Narrow::Only(_) => "--only",
            Narrow::Except(_) => "--except",
        };
        let endpoints: Vec<&str> =
            narrow.endpoints().iter().map(|endpoint| endpoint.as_str()).collect();
        words.extend([flag.to_owned(), format!("{cell}={}", endpoints.join(","))]);
    }
    words
}

/// The arguments `WHAT [NAME=VALUE]…` for the action and the resource of a check request.
pub fn access_words(action: &str, resource: &str) -> Vec<String> {
    if let Ok(Some(named)) = ActionResource::parse(resource) {
        let mut words = vec![format!("{}/{}", named.entity, named.action)];
        words.extend(named.properties.iter().map(|(name, value)| format!("{name}={value}")));
        words.extend(named.time.map(|time| format!("time={}", moment(time))));
        return words;
    }

    match resource.split_once(':') {
        Some(("module", module)) => vec![format!("{module}={action}")],
        Some(("scope", scope)) => vec![scope.to_owned()],
        Some(("endpoint", path)) => vec![action.to_owned(), path.to_owned()],
        Some(_) | None => vec![action.to_owned(), resource.to_owned()],
    }
}

/// Joins arguments into a line, quoted for a shell.
pub fn quoted(words: impl IntoIterator<Item: AsRef<str>>) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:=,@%+".contains(c);
    let quote = |word: &str| {
        if !word.is_empty() && word.chars().all(plain) {
            word.to_owned()
        } else {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
    };
    words.into_iter().map(|word| quote(word.as_ref())).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::trial::EndTrial;

    use super::*;

    #[test]
    fn the_end_of_a_trial_names_its_stores() {
        let stores = Some(vec!["north-7".parse().unwrap()]);
        let request = EndTrial { group: "Lean".into(), end: TrialEnd::Enforce, stores };
        let words = to_words(&request.into_command(&"acme".parse().unwrap())).unwrap();
        assert_eq!(quoted(words), "access-group trial enforce Lean north-7");
    }

    #[test]
    fn words_survive_a_shell() {
        assert_eq!(
            quoted(["Points:Data=R", "Ada's kiosk", ""].into_iter()),
            r"Points:Data=R 'Ada'\''s kiosk' ''"
        );
    }
}
