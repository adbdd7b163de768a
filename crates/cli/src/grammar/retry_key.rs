//! The retry key of a command line, from which its request ID is derived.
//!
//! With `--request-id`, a retry must get the ID of the first attempt. Most IDs are derived from the
//! encoded command. Some command lines produce a different command on a retry, because the command
//! depends on the time or on the current state. Their IDs are derived from the arguments instead.
//!
//! **The encoding is frozen**, because a retry may come from another release. It looks like `Debug`
//! output, but every name in it is a literal in this file, so renaming a flag, field or type does
//! not change it. The patterns below list every field, so that a new flag stops the build here.
//! Append a new flag to its record only when it is given. `tests/request_ids` pins the IDs.

use std::path::{Path, PathBuf};

use bailiwick_policy::access::{Class, Grant, Levels, Narrow};
use bailiwick_policy::condition::RuleTest;
use bailiwick_policy::ids::{EndpointId, ModuleId, OrgCode, ResourceId, RuleId};
use bailiwick_policy::model::access_rule::RuleAction;
use bailiwick_policy::moment::Moment;
use bailiwick_policy::object::{ApplicationType, Audience, UserType};
use bailiwick_policy::permission::{Actions, ModuleGrant};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::reviews::Target as ReviewTarget;
use bailiwick_policy::selector::Selector;
use encoding_rs::Encoding;
use sha2::{Digest, Sha256};

use crate::args::*;
use crate::context::Proposing;
use crate::input::document::read_named_document;
use crate::parse::{ColumnDefault, ColumnMapping, MatrixCell, Narrowing};
use crate::time::TimeSpec;

/// Encodes `Name { field: value, ... }`.
macro_rules! record {
    ($name:literal, $($field:literal: $value:expr),+ $(,)?) => {
        format!("{} {{ {} }}", $name, [$(format!("{}: {}", $field, $value.encode())),+].join(", "))
    };
}

/// Appends a flag to a record if it is given, which leaves the record of other commands unchanged.
fn with_flag<T: Encode>(record: String, name: &str, flag: &Option<T>) -> String {
    match (record.strip_suffix(" }"), flag) {
        (Some(fields), Some(_)) => format!("{fields}, {name}: {} }}", flag.encode()),
        _ => record,
    }
}

/// Like [`with_flag`], for a repeatable flag.
fn with_list<T: Encode + Clone>(record: String, name: &str, values: &[T]) -> String {
    with_flag(record, name, &(!values.is_empty()).then(|| values.to_vec()))
}

/// Returns the retry key, or `None` if the request ID is derived from the command itself.
pub(crate) fn retry_key(
    org: Option<&OrgCode>,
    proposing: Option<Proposing>,
    subcommand: &Subcommand,
) -> Option<String> {
    let (name, arguments, file) = match subcommand {
        Subcommand::AccessGroup(GroupVerb::BreakGlass(args)) => {
            ("BreakGlass", break_glass(args)?, None)
        }
        Subcommand::AccessGroup(GroupVerb::Suggest(args)) => {
            let digests = args.log.iter().map(|log| file_digest(log));
            let digests = digests.collect::<Option<Vec<_>>>()?;
            ("Suggest", suggest(args), (!digests.is_empty()).then(|| digests.join(" ")))
        }
        Subcommand::AccessGroup(verb) => ("AccessGroup", access_group(verb)?, None),
        Subcommand::AccessControl(verb) => ("AccessControl", access_control(verb)?, None),
        Subcommand::UserGroup(verb) => ("UserGroup", user_group(verb)?, None),
        Subcommand::Rule(verb) => ("Rule", rule(verb)?, None),
        Subcommand::User(verb) => ("User", user(verb)?, None),
        Subcommand::PermissionSet(verb) => ("PermissionSet", permission_set(verb)?, None),
        Subcommand::Role(verb) => ("Role", role(verb)?, None),
        Subcommand::Application(verb) => ("Application", application(verb)?, None),
        Subcommand::Directory(DirectoryVerb::Link(args @ LinkArgs { file: Some(file), .. })) => {
            ("Directory", directory_link(args), Some(file_digest(file)?))
        }
        Subcommand::Directory(verb) => ("Directory", directory(verb)?, None),
        Subcommand::Review(verb) => ("Review", review(verb)?, None),
        Subcommand::Store(StoreVerb::Allocate(args)) => ("Allocate", allocate(args)?, None),
        Subcommand::Store(StoreVerb::Suspend(Stores { selector: Some(selector), id: _ })) => {
            ("Suspend", record!("Store", "where": selector), None)
        }
        Subcommand::Store(StoreVerb::Resume(Stores { selector: Some(selector), id: _ })) => {
            ("Resume", record!("Store", "where": selector), None)
        }
        Subcommand::Cluster(ClusterVerb::Catalogue(CatalogueVerb::AllowHost { host, remove })) => {
            ("Catalogue", record!("AllowHost", "host": host, "remove": remove), None)
        }
        Subcommand::Cluster(ClusterVerb::Catalogue(CatalogueVerb::Apply { file })) => {
            ("Catalogue", record!("Apply", "file": file), Some(file_digest(file)?))
        }
        Subcommand::Cluster(ClusterVerb::Catalogue(CatalogueVerb::ImportSets { file, layout })) => {
            let arguments = record!("ImportSets", "file": file, "layout": layout);
            ("Catalogue", arguments, Some(file_digest(file)?))
        }
        Subcommand::Policy(PolicyVerb::Apply(Apply { file, force, copied: Some(_), .. })) => {
            ("Copy", record!("Copy", "original": file, "force": force), None)
        }
        Subcommand::Policy(PolicyVerb::Apply(args)) => {
            let Apply {
                file,
                prune,
                force,
                from_other_org,
                expect,
                allow_interim_access: _,
                copied: _,
            } = args;
            let arguments = if *from_other_org {
                record!("Apply",
                    "file": file, "prune": prune, "expect": expect, "from_other_org": from_other_org)
            } else {
                record!("Apply", "file": file, "prune": prune, "expect": expect)
            };
            let arguments = with_flag(arguments, "force", &force.then_some(true));
            ("Apply", arguments, Some(file_digest(file)?))
        }
        _ => return None,
    };
    let (org, proposing, file) = (org.cloned().encode(), proposing.encode(), file.encode());
    Some(format!("{org} {proposing} {name}({arguments}) {file}"))
}

/// The SHA-256 of a regular file. A pipe can be read only once, so it is left to the handler.
fn file_digest(file: &Path) -> Option<String> {
    if !file.is_file() {
        return None;
    }
    let bytes = read_named_document(file).ok()?;
    Some(Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect())
}

/// Only an allocation that selects stores by a condition depends on the current state.
fn allocate(args: &Allocate) -> Option<String> {
    let Allocate { group, clear, observe, choice } = args;
    let StoreChoice { targets, stores, zone, concept, from_group, selector } = choice;
    if !choice.has_conditions() {
        return None;
    }
    let record = record!("Allocate",
        "group": group, "clear": clear, "targets": targets, "stores": stores, "observe": observe,
        "zone": zone, "concept": concept, "from_group": from_group);
    Some(with_flag(record, "where", selector))
}

/// Only a change that selects stores by a condition depends on the current state.
fn trial(verb: &TrialVerb) -> Option<String> {
    let (end, Trial { group, choice }) = match verb {
        TrialVerb::Enforce(args) => ("Enforce", args),
        TrialVerb::Drop(args) => ("Drop", args),
        TrialVerb::List => return None,
    };
    let StoreChoice { targets, stores, zone, concept, from_group, selector } = choice;
    let record = record!("Trial",
        "group": group, "targets": targets, "stores": stores, "zone": zone, "concept": concept,
        "from_group": from_group, "where": selector);
    choice.has_conditions().then(|| format!("{end}({record})"))
}

/// Only a change that selects stores by a condition depends on the current state.
fn break_glass(args: &BreakGlass) -> Option<String> {
    let BreakGlass { selector: Some(selector), group, lasts, stores: _ } = args else {
        return None;
    };
    Some(record!("Stores", "where": selector, "group": group, "for": lasts.as_secs()))
}

/// Every change of a review depends on the time or on the current state.
fn review(verb: &ReviewVerb) -> Option<String> {
    let decision = |args: &DecideRights| {
        let DecideRights { id, rights, all, comment } = args;
        let RightsFlags { targets, right, text, unused } = rights;
        let canonical =
            |text: &String| text.parse().map_or(text.clone(), |it: ReviewTarget| it.to_string());
        let targets: Vec<String> = targets.iter().map(canonical).collect();
        record!("DecideRights",
            "id": id.to_string(), "targets": targets, "right": right.as_ref().map(ToString::to_string),
            "text": text, "unused": unused.map(|days| days.to_string()), "all": all,
            "comment": comment)
    };
    Some(match verb {
        ReviewVerb::Create { id, place, name, due } => record!("Create",
            "id": id.to_string(), "place": place, "name": name.as_ref().map(ToString::to_string),
            "due": due),
        ReviewVerb::Confirm(args) => format!("Confirm({})", decision(args)),
        ReviewVerb::Revoke(args) => format!("Revoke({})", decision(args)),
        ReviewVerb::Close { id } => record!("Close", "id": id.to_string()),
        ReviewVerb::Remove { id } => record!("Delete", "id": id.to_string()),
        ReviewVerb::List | ReviewVerb::Show(_) | ReviewVerb::Export { .. } => return None,
    })
}

/// Only these verbs select objects from the current state.
fn directory(verb: &DirectoryVerb) -> Option<String> {
    match verb {
        DirectoryVerb::Link(args) => Some(directory_link(args)),
        DirectoryVerb::Unlink(UnlinkArgs { id, users, user_groups, all }) => Some(
            record!("Unlink", "id": id, "users": users, "user_groups": user_groups, "all": all),
        ),
        DirectoryVerb::Remove { id, unlink } => Some(record!("Remove", "id": id, "unlink": unlink)),
        _ => None,
    }
}

fn directory_link(args: &LinkArgs) -> String {
    let LinkArgs {
        id,
        users,
        user_groups,
        user_name,
        external_id,
        all_users,
        file,
        skip_unknown,
        layout,
    } = args;
    record!("Link",
        "id": id, "users": users, "user_groups": user_groups, "user_name": user_name,
        "external_id": external_id, "all_users": all_users, "file": file,
        "skip_unknown": skip_unknown, "layout": layout)
}

fn suggest(args: &Suggest) -> String {
    let Suggest { callers, since, log, include_denied, layout, name, narrow, create } = args;
    let CallerArgs { stores, selector, group, applications } = callers;

    let record = match log.split_first() {
        Some((log, more)) => {
            let record = record!("AccessGroup",
                "log": log, "layout": layout, "name": name, "narrow": narrow, "create": create);
            with_list(record, "more_logs", more)
        }
        None => {
            let stores = Vec::from_iter(stores.iter().map(ToString::to_string));
            let applications = Vec::from_iter(applications.iter().map(ToString::to_string));
            record!("Usage",
                "stores": stores, "where": selector, "group": group, "applications": applications,
                "name": name, "narrow": narrow, "create": create)
        }
    };
    with_flag(with_flag(record, "since", since), "include_denied", &include_denied.then_some(true))
}

fn access_group(verb: &GroupVerb) -> Option<String> {
    Some(match verb {
        GroupVerb::Create { name, description, grants, narrowings } => record!("Create",
            "name": name, "description": description, "grants": grants, "narrowings": narrowings),
        GroupVerb::Edit { group, name, description, grants, narrowings, widen } => record!("Edit",
            "group": group, "name": name, "description": description, "grants": grants,
            "narrowings": narrowings, "widen": widen),
        GroupVerb::Suspend { group } => record!("Deactivate", "group": group),
        GroupVerb::Resume { group } => record!("Reactivate", "group": group),
        GroupVerb::EndBreakGlass { store } => record!("EndBreakGlass", "store": store),
        GroupVerb::Trial(verb) => trial(verb)?,
        // `retry_key` encodes these under other names.
        GroupVerb::BreakGlass(_) | GroupVerb::Suggest(_) => return None,
        // The command does not depend on the time or on the current state.
        GroupVerb::Default(_) => return None,
        // A copy runs as `policy apply`.
        GroupVerb::Copy(_) => return None,
        GroupVerb::List { .. }
        | GroupVerb::Show { .. }
        | GroupVerb::Stores { .. }
        | GroupVerb::Zones => return None,
    })
}

fn access_control(verb: &ControlVerb) -> Option<String> {
    Some(match verb {
        ControlVerb::Create { name, description, audience, scopes } => record!("Create",
            "name": name, "description": description, "audience": audience, "scopes": scopes),
        ControlVerb::Edit { control, name, description, scopes } => record!("Edit",
            "control": control, "name": name, "description": description, "scopes": scopes),
        ControlVerb::Remove { control, force } => {
            record!("Remove", "control": control, "force": force)
        }
        // The command does not depend on the time or on the current state.
        ControlVerb::Scope(_) | ControlVerb::Entity(_) => return None,
        // A copy runs as `policy apply`.
        ControlVerb::Copy(_) => return None,
        ControlVerb::List(_) | ControlVerb::Show { .. } => return None,
    })
}

fn user_group(verb: &UserGroupVerb) -> Option<String> {
    Some(match verb {
        UserGroupVerb::Create { name, description, audience } => {
            record!("Create", "name": name, "description": description, "audience": audience)
        }
        UserGroupVerb::Edit { group, name, description } => {
            record!("Edit", "group": group, "name": name, "description": description)
        }
        UserGroupVerb::Remove { group, force } => record!("Remove", "group": group, "force": force),
        UserGroupVerb::Controls(verb) => match verb {
            ControlsVerb::Set(args) => format!("Controls(Set({}))", args.encode()),
            ControlsVerb::Add(args) => format!("Controls(Add({}))", args.encode()),
            ControlsVerb::Remove(args) => format!("Controls(Remove({}))", args.encode()),
        },
        UserGroupVerb::Sets(verb) => match verb {
            GroupSetsVerb::Set(args) => format!("Sets(Set({}))", args.encode()),
            GroupSetsVerb::Add(args) => format!("Sets(Add({}))", args.encode()),
            GroupSetsVerb::Remove(args) => format!("Sets(Remove({}))", args.encode()),
        },
        UserGroupVerb::Members(verb) => match verb {
            MembersVerb::Set(args) => format!("Members(Set({}))", args.encode()),
            MembersVerb::Add(args) => format!("Members(Add({}))", args.encode()),
            MembersVerb::Remove(args) => format!("Members(Remove({}))", args.encode()),
            MembersVerb::List { .. } => return None,
        },
        // The command does not depend on the time or on the current state.
        UserGroupVerb::Transfer(_) | UserGroupVerb::MayAssign(_) => return None,
        UserGroupVerb::List(_) | UserGroupVerb::Show { .. } => return None,
    })
}

/// The period of a rule can count from the time of the attempt.
fn rule(verb: &RuleVerb) -> Option<String> {
    Some(match verb {
        RuleVerb::Create(NewRule { id, group, allow, limits }) => {
            record!("Create", "id": id, "group": group, "allow": allow, "limits": limits)
        }
        RuleVerb::Edit(EditRule {
            id,
            group,
            allow,
            limits,
            up_to,
            add_if,
            remove_if,
            no_if,
            no_except_place,
            no_from,
            no_until,
        }) => {
            let record = record!("Edit",
                "id": id, "group": group, "allow": allow, "limits": limits, "no_if": no_if,
                "no_except_place": no_except_place, "no_from": no_from, "no_until": no_until);
            let record = with_flag(record, "up_to", &up_to.map(|amount| amount.to_string()));
            with_list(with_list(record, "add_if", add_if), "remove_if", remove_if)
        }
        RuleVerb::Limit(LimitRule { id, place, up_to, remove: _, from, until }) => {
            let up_to = up_to.map_or_else(|| "remove".to_owned(), |amount| amount.to_string());
            let record = record!("Limit", "id": id, "place": place, "up_to": up_to);
            with_flag(with_flag(record, "from", from), "until", until)
        }
        // The command does not depend on the time or on the current state.
        RuleVerb::Remove { .. } => return None,
        // A copy runs as `policy apply`.
        RuleVerb::Copy(_) => return None,
        RuleVerb::List(_) | RuleVerb::Show { .. } => return None,
    })
}

fn user(verb: &UserVerb) -> Option<String> {
    Some(match verb {
        UserVerb::Create { id, name, user_type, audience, like, fields, job } => {
            let Job { groups, sets, when: When { from, until } } = &**job;
            let record = record!("Create",
                "id": id, "name": name, "user_type": user_type, "audience": audience, "fields": fields);
            let record = with_flag(record, "like", like);
            let record = with_list(with_list(record, "groups", groups), "sets", sets);
            with_flag(with_flag(record, "from", from), "until", until)
        }
        UserVerb::Edit { id, name, user_type, fields } => {
            record!("Edit", "id": id, "name": name, "user_type": user_type, "fields": fields)
        }
        UserVerb::Remove { id, force } => record!("Remove", "id": id, "force": force),
        UserVerb::Sets(verb) => match verb {
            SetsVerb::Set(args) => format!("Sets(Set({}))", args.encode()),
            SetsVerb::Add(args) => format!("Sets(Add({}))", args.encode()),
            SetsVerb::Remove(args) => format!("Sets(Remove({}))", args.encode()),
        },
        UserVerb::Roles(verb) => match verb {
            RolesVerb::Set(args) => format!("Roles(Set({}))", args.encode()),
            RolesVerb::Add(args) => format!("Roles(Add({}))", args.encode()),
            RolesVerb::Remove(args) => format!("Roles(Remove({}))", args.encode()),
        },
        // A command that generates a secret refuses `--request-id`.
        UserVerb::Invite { .. } => return None,
        // The key would put an unsalted hash of the user's ID into the request ID.
        UserVerb::Erase { .. } | UserVerb::Readmit { .. } => return None,
        UserVerb::Move { ids, from_place: None, to_place } => {
            record!("Move", "ids": ids, "to": to_place)
        }
        // The command does not depend on the time or on the current state.
        UserVerb::Move { .. } | UserVerb::Suspend { .. } | UserVerb::Resume { .. } => return None,
        UserVerb::List { .. } | UserVerb::Show { .. } | UserVerb::Scopes { .. } => return None,
    })
}

fn permission_set(verb: &SetVerb) -> Option<String> {
    Some(match verb {
        SetVerb::Create { name, description, grants, clone_of } => record!("Create",
            "name": name, "description": description, "grants": grants, "clone_of": clone_of),
        SetVerb::Edit { set, name, description, grants } => {
            record!("Edit", "set": set, "name": name, "description": description, "grants": grants)
        }
        SetVerb::Remove { set, force } => record!("Remove", "set": set, "force": force),
        // The command does not depend on the time or on the current state.
        SetVerb::Transfer(_) => return None,
        // A copy runs as `policy apply`.
        SetVerb::Copy(_) => return None,
        SetVerb::List(_) | SetVerb::Show { .. } | SetVerb::Modules(_) => return None,
    })
}

fn role(verb: &RoleVerb) -> Option<String> {
    Some(match verb {
        RoleVerb::Create { id, name, description, rights } => {
            record!("Create", "id": id, "name": name, "description": description, "rights": rights)
        }
        RoleVerb::Edit { role, name, description, rights } => record!("Edit",
            "role": role, "name": name, "description": description, "rights": rights),
        RoleVerb::Remove { role, force } => record!("Remove", "role": role, "force": force),
        // The command does not depend on the time or on the current state.
        RoleVerb::Transfer(_) | RoleVerb::EndpointPrivilege(_) => return None,
        // A copy runs as `policy apply`.
        RoleVerb::Copy(_) => return None,
        RoleVerb::List(_) | RoleVerb::Show { .. } | RoleVerb::Privileges(_) => return None,
    })
}

fn application(verb: &ApplicationVerb) -> Option<String> {
    Some(match verb {
        ApplicationVerb::Create {
            id,
            name,
            kind,
            roles,
            no_roles,
            scopes,
            group,
            source,
            external,
            external_id,
            without_key: true,
            // These flags conflict with `--without-key`.
            key: _,
        } => {
            let record = record!("Register",
                "id": id, "name": name, "kind": kind, "roles": roles, "no_roles": no_roles,
                "scopes": scopes, "group": group, "source": source, "external": external,
                "without_key": true,
                "key": Literal("KeyFlags { key_lasts: None, key_id: None, key_out: None }"));
            with_flag(record, "external_id", external_id)
        }
        ApplicationVerb::Edit {
            id,
            name,
            group,
            scopes,
            no_scopes,
            source,
            external,
            external_id,
        } => {
            let record = record!("Edit",
                "id": id, "name": name, "group": group, "scopes": scopes, "no_scopes": no_scopes,
                "source": source, "external": external);
            with_flag(record, "external_id", external_id)
        }
        ApplicationVerb::Remove { id, force } => record!("Remove", "id": id, "force": force),
        ApplicationVerb::Roles(verb) => match verb {
            ApplicationRoles::Set(args) => format!("Roles(Set({}))", args.encode()),
            ApplicationRoles::Add(args) => format!("Roles(Add({}))", args.encode()),
            ApplicationRoles::Remove(args) => format!("Roles(Remove({}))", args.encode()),
        },
        // A command that generates a secret refuses `--request-id`.
        ApplicationVerb::Create { without_key: false, .. } | ApplicationVerb::RotateKey { .. } => {
            return None;
        }
        // The command does not depend on the time or on the current state.
        ApplicationVerb::Suspend { .. } | ApplicationVerb::Resume { .. } => return None,
        ApplicationVerb::List(_) | ApplicationVerb::Show { .. } => return None,
    })
}

/// The frozen encoding of a value.
trait Encode {
    fn encode(&self) -> String;
}

/// Text that is already encoded.
struct Literal(&'static str);

/// Implements [`Encode`] for each type with the given function body.
macro_rules! encode {
    ($($type:ty => |$value:pat_param| $body:expr;)+) => {$(
        impl Encode for $type {
            fn encode(&self) -> String {
                let $value = self;
                $body.into()
            }
        }
    )+};
}

impl<T: Encode> Encode for Option<T> {
    fn encode(&self) -> String {
        self.as_ref().map_or("None".to_owned(), |value| format!("Some({})", value.encode()))
    }
}

impl<T: Encode> Encode for Vec<T> {
    fn encode(&self) -> String {
        format!("[{}]", self.iter().map(Encode::encode).collect::<Vec<_>>().join(", "))
    }
}

/// Encodes a set of flags as `Name(A | B)`.
fn flags(name: &str, flags: &[(&str, bool)]) -> String {
    let set: Vec<&str> =
        flags.iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| *flag).collect();
    if set.is_empty() { format!("{name}(0x0)") } else { format!("{name}({})", set.join(" | ")) }
}

encode! {
    Literal => |Literal(text)| *text;
    bool => |value| value.to_string();
    u8 => |value| value.to_string();
    u64 => |value| value.to_string();
    // Text is quoted and escaped like a Rust string literal.
    String => |text| format!("{text:?}");
    PathBuf => |path| format!("{path:?}");
    Selector => |selector| format!("{:?}", selector.as_str());
    OrgCode => |id| id.as_str();
    ResourceId => |id| id.as_str();
    EndpointId => |id| id.as_str();
    ModuleId => |id| id.as_str();
    RuleId => |id| id.as_str();
    &'static Encoding => |encoding| format!("Encoding {{ name: \"{}\", .. }}", encoding.name());

    Class => |class| match class {
        Class::Data => "Data",
        Class::Config => "Config",
    };
    Audience => |audience| match audience {
        Audience::Employee => "Employee",
        Audience::Customer => "Customer",
    };
    UserType => |user_type| match user_type {
        UserType::Owner => "Owner",
        UserType::Admin => "Admin",
        UserType::Standard => "Standard",
    };
    ApplicationType => |kind| match kind {
        ApplicationType::Application => "Application",
        ApplicationType::Extension => "Extension",
    };
    PlaceName => |name| match name {
        PlaceName::Typed(place) => place.encode(),
        PlaceName::Code(code) => format!("Code({code})"),
    };
    Place => |place| match place {
        Place::Org => "Org".to_owned(),
        Place::Zone(code) => format!("Zone({code})"),
        Place::Concept(code) => format!("Concept({code})"),
        Place::Store(code) => format!("Store({code})"),
    };
    TimeSpec => |time| match time.plain() {
        // A date is encoded by its reading in UTC, whatever the time zone of its stores is.
        Some(Moment::At(tick)) => format!("At(Tick({}))", tick.0),
        Some(Moment::Ahead(ms)) => format!("Ahead({ms})"),
        Some(Moment::Ago(ms)) => format!("Ago({ms})"),
        // A retry may resolve a weekday or `local` to another instant.
        None => format!("Typed({:?})", time.as_str()),
    };
    Narrow => |narrow| match narrow {
        Narrow::Only(endpoints) => format!("Only({})", endpoints.encode()),
        Narrow::Except(endpoints) => format!("Except({})", endpoints.encode()),
    };
    Levels => |levels| {
        flags("Levels", &[("R", levels.contains(Levels::R)), ("W", levels.contains(Levels::W))])
    };
    Actions => |actions| flags("Actions", &[
        ("V", actions.contains(Actions::V)),
        ("C", actions.contains(Actions::C)),
        ("E", actions.contains(Actions::E)),
        ("D", actions.contains(Actions::D)),
        ("A", actions.contains(Actions::A)),
    ]);

    Proposing => |Proposing { lasts_ms }| record!("Proposing", "lasts_ms": lasts_ms);
    Grant => |Grant { resource, class, levels, narrow }| {
        record!("Grant", "resource": resource, "class": class, "levels": levels, "narrow": narrow)
    };
    ModuleGrant => |ModuleGrant { module, actions }| {
        record!("ModuleGrant", "module": module, "actions": actions)
    };
    MatrixCell => |MatrixCell(resource, class)| {
        format!("CellOf({}, {})", resource.encode(), class.encode())
    };
    Narrowing => |Narrowing { resource, class, endpoints }| {
        record!("Narrowing", "resource": resource, "class": class, "endpoints": endpoints)
    };
    Narrowings => |Narrowings { only, except }| {
        record!("Narrowings", "only": only, "except": except)
    };
    ScopesEdit => |ScopesEdit { set, add, drop }| {
        record!("ScopesEdit", "set": set, "add": add, "drop": drop)
    };
    RightsEdit => |RightsEdit { set, add, drop }| {
        record!("RightsEdit", "set": set, "add": add, "drop": drop)
    };
    Places => |Places { places }| record!("Places", "places": places);
    When => |When { from, until }| record!("When", "from": from, "until": until);
    Bundles => |Bundles { holder, bundles, when }| {
        record!("Bundles", "holder": holder, "bundles": bundles, "when": when)
    };
    Placed => |Placed { holder, bundles, places, when }| {
        record!("Placed", "holder": holder, "bundles": bundles, "places": places, "when": when)
    };
    WidenWhen => |when| match when {
        WidenWhen::Always => "Always",
        WidenWhen::Auto => "Auto",
        WidenWhen::Never => "Never",
    };
    SetsAddition => |SetsAddition { assignment, widen_places }| {
        with_flag(assignment.encode(), "widen_places", widen_places)
    };
    BundlesAddition => |BundlesAddition { assignment, widen_to }| {
        with_list(assignment.encode(), "widen_to", widen_to)
    };
    MembersAddition => |MembersAddition { addition, places }| {
        with_list(addition.encode(), "places", places)
    };
    MembersRemoval => |MembersRemoval { assignment, places }| {
        with_list(assignment.encode(), "places", places)
    };
    // The text of a test or an action is its stored form, which is frozen too.
    RuleTest => |test| test.stored_text().encode();
    RuleAction => |action| action.to_string().encode();
    RuleLimits => |RuleLimits { tests, places, except, from, until }| record!("RuleLimits",
        "tests": tests, "places": places, "except": except, "from": from, "until": until);
    UserFields => |UserFields {
        email, places, no_place, designation, title, first, middle, last, mobile, external_id,
        service_account,
    }| {
        let record = record!("UserFields",
            "email": email, "places": places, "no_place": no_place, "designation": designation,
            "title": title, "first": first, "middle": middle, "last": last, "mobile": mobile);
        let record = with_flag(record, "external_id", external_id);
        with_flag(record, "service_account", service_account)
    };
    ColumnMapping => |ColumnMapping { ours, theirs }| record!("Mapping", "ours": ours, "theirs": theirs);
    ColumnDefault => |ColumnDefault { column, value }| record!("Default", "column": column, "value": value);
    LayoutFlags => |LayoutFlags { maps, ignored, defaults, delimiter, encoding, sheet, hidden_rows }| {
        let record = record!("Layout", "maps": maps, "delimiter": delimiter, "encoding": encoding);
        let record = with_flag(record, "sheet", sheet);
        let record = with_flag(record, "hidden_rows", &hidden_rows.map(|it| Literal(it.name())));
        let record = with_list(record, "ignored", ignored);
        with_list(record, "defaults", defaults)
    };
}
