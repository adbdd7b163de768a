//! What each field of a form is called, what it expects and what is suggested for it. All of this
//! is derived from the field's flag, so a form only names its flags.

use std::fmt::Display;
use std::str::FromStr;

use bailiwick_policy::ids::{ApplicationId, CredentialId, ExternalId, OrgCode, StoreCode, UserId};
use bailiwick_policy::issuer::EmailVerification;
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::List;
use bailiwick_policy::selector::Selector;

use crate::parse::parse_lifetime;
use crate::sentence::capitalised;

/// The value of `--overlap` that stands for leaving the flag out.
pub const REVOKE_NOW: &str = "Revoke now";

/// Values with their descriptions.
type Choices = &'static [(&'static str, &'static str)];

pub const USER_TYPES: Choices = &[
    ("standard", "has the access that is assigned"),
    ("admin", "also manages standard users at their own places"),
    ("owner", "has every right in the organisation"),
];
const IMPORTS: Choices = &[
    ("stores", ""),
    ("tills", ""),
    ("zones", ""),
    ("concepts", ""),
    ("users", ""),
    ("endpoints", ""),
    ("allocations", "the access group of each store"),
];
const EXPORTS: Choices = &[
    ("stores", ""),
    ("tills", ""),
    ("zones", ""),
    ("concepts", ""),
    ("users", ""),
    ("endpoints", ""),
    ("org", "the whole policy, as YAML"),
];
const METHODS: Choices = &[("GET", ""), ("POST", ""), ("PUT", ""), ("PATCH", ""), ("DELETE", "")];
const ACTIONS: Choices = &[
    ("GET", "a path"),
    ("POST", "a path"),
    ("PUT", "a path"),
    ("PATCH", "a path"),
    ("DELETE", "a path"),
    ("view", "a module"),
    ("create", "a module"),
    ("edit", "a module"),
    ("delete", "a module"),
    ("approve", "a module"),
    ("use", "a scope"),
];
const OLD_KEYS: Choices = &[
    (REVOKE_NOW, "they stop working at once: choose this if a key has leaked"),
    ("2h", "keep them valid for 2 hours"),
    ("1d", "keep them valid for a day"),
    ("7d", "keep them valid for a week"),
];

/// What a field contains.
#[derive(Clone, Debug)]
pub enum Kind {
    Text,
    /// Text that a function validates.
    Checked(fn(&str) -> Result<(), String>),
    /// One of a few values. The form's own parser has the last word, so it may accept others.
    Choice(Choices),
    /// The ID of a record of a list.
    Record(List),
    /// A bundle that the form's record has now.
    Held,
    /// A permission set that the form's user group has now.
    GroupSet,
    /// `KIND:CODE`, or a code alone if only one zone, concept or store has it.
    Place,
    /// `KIND:ID`, or an ID alone if only one user, application, store or till has it.
    Subject,
    /// The path of an endpoint, or `module:` and a sub-module.
    Resource,
    /// A path on this machine.
    File {
        must_exist: bool,
    },
    /// A date in the future, or a duration.
    Day,
}

#[derive(Clone, Debug)]
pub struct Field {
    pub label: String,
    pub hint: &'static str,
    pub kind: Kind,
    /// Whether the field takes several values, separated by commas.
    pub is_list: bool,
    /// Whether the field is rarely needed. Such fields come last, and Enter submits the form before
    /// them, so that they are reached only with Tab, Down or the mouse.
    pub is_extra: bool,
}

impl Field {
    /// The field for a flag or an argument of the command that starts with `words`.
    pub fn from_flag(words: &[String], flag: &str) -> Self {
        let name = flag.trim_start_matches('-').replace('-', " ").to_lowercase();
        let noun = words.first().map_or("", String::as_str);
        let removes = words.get(2).is_some_and(|verb| verb == "remove");
        let is_group_set = noun == "user-group" && words.get(1).is_some_and(|list| list == "sets");
        if is_group_set && name == "set" {
            return field("Permission set", "The set to take away.", Kind::GroupSet);
        }
        if name == "place" && words.get(1).is_some_and(|list| list == "members") {
            let hint = if removes {
                "Ends only the loan to these places. Empty ends the membership and all loans."
            } else {
                "For a loan: stores or zones. Empty means the user's own places."
            };
            return field("At", hint, Kind::Place).list();
        }
        // A group's permission sets take places as a user's do, unlike its access controls.
        let noun = if is_group_set { "user" } else { noun };
        if name == "key ttl" && words.get(1).is_some_and(|verb| verb == "rotate-key") {
            return duration(
                "Key lifetime",
                "Such as 90d or 6mo. Empty keeps the old key's lifetime.",
            );
        }
        identity(noun, &name)
            .or_else(|| reference(noun, &name, removes))
            .or_else(|| choice(noun, &name))
            .or_else(|| time(&name))
            .or_else(|| other(noun, &name))
            .unwrap_or_else(|| text(&capitalised(&name), ""))
    }

    fn list(self) -> Self {
        Self { is_list: true, ..self }
    }

    fn extra(self) -> Self {
        Self { is_extra: true, ..self }
    }
}

fn field(label: &str, hint: &'static str, kind: Kind) -> Field {
    Field { label: label.to_owned(), hint, kind, is_list: false, is_extra: false }
}

fn text(label: &str, hint: &'static str) -> Field {
    field(label, hint, Kind::Text)
}

fn parsed<T: FromStr<Err: Display>>(label: &str, hint: &'static str) -> Field {
    let check = |text: &str| text.parse::<T>().map(drop).map_err(|error| error.to_string());
    field(label, hint, Kind::Checked(check))
}

fn duration(label: &str, hint: &'static str) -> Field {
    let check = |text: &str| parse_lifetime(text).map(drop).map_err(|error| error.to_string());
    field(label, hint, Kind::Checked(check))
}

fn check_email(text: &str) -> Result<(), String> {
    match text.split_once('@') {
        Some((user, domain)) if !user.is_empty() && !domain.is_empty() => Ok(()),
        _ => Err("expected an address such as kit@example.com".to_owned()),
    }
}

pub fn all_stores() -> List {
    List::Stores { zone: None, concept: None, group: None, active: None, below: false }
}

/// The fields that identify and describe a new record.
fn identity(noun: &str, name: &str) -> Option<Field> {
    const PERMANENT: &str = "A short identifier without spaces. It cannot be changed later.";
    Some(match (name, noun) {
        ("id", "user") => parsed::<UserId>("User ID", PERMANENT),
        ("id", "application") => parsed::<ApplicationId>("Application ID", PERMANENT),
        ("id", "directory") => parsed::<ApplicationId>("Directory ID", PERMANENT),
        ("id", "credential") => parsed::<CredentialId>("Credential ID", PERMANENT),
        ("id", "follower") => parsed::<CredentialId>("Follower ID", PERMANENT),
        ("id", "till") => text("Till", "The store's code and the till's, as in north-7/t9."),
        ("id", "cluster") => text("Node ID", "A number that no node has ever had."),
        ("id", "issuer") => text("Issuer ID", "A short identifier, as on the Issuers tab."),
        ("id", _) => text("ID", PERMANENT),
        ("code", "org") => parsed::<OrgCode>("Code", PERMANENT),
        ("code", "store") => parsed::<StoreCode>("Code", PERMANENT),
        ("code", _) => text("Code", PERMANENT),
        ("name", _) => parsed::<Name>("Name", "The name that lists and reports show."),
        ("description", _) => text("Description", "Optional: what it is for."),
        ("label", "store") => {
            text("Labels", "As in state=TX, zip=75001. Quote one with a comma: \"owner=Ace, Inc\".")
                .extra()
        }
        ("comment", _) => text("Comment", "Optional: it appears in the report."),
        ("label", _) => text("Label", "Optional: where the credential is used."),
        ("email", _) => field("Email", "Optional.", Kind::Checked(check_email)),
        ("user name", _) => text("User name", "The directory's userName. Empty means the email."),
        ("external id", "directory") => {
            parsed::<ExternalId>("External ID", "Optional: the directory's externalId.").extra()
        }
        ("external id", _) => parsed::<ExternalId>(
            "External ID",
            "Optional: the ID that AuthZEN requests use, such as an identity provider's.",
        )
        .extra(),
        ("owner", _) => parsed::<UserId>("Owner's ID", "The user ID of the first owner."),
        ("owner name", _) => text("Owner's name", "Optional: the name of the first owner."),
        _ => return None,
    })
}

/// The fields that name something that exists.
fn reference(noun: &str, name: &str, removes: bool) -> Option<Field> {
    const MEMBERS: &str = "Separate them with commas. An exclusion needs two members in all.";
    const SUBJECT: &str = "A user, application, store or till, such as kit or north-7/t1.";
    let record = |label, hint, list| field(label, hint, Kind::Record(list));
    Some(match (name, noun) {
        ("enforcement point", _) => {
            text("Gateways", "The credential IDs that may call it, separated by commas.")
        }
        ("permission set", "exclusion") => record("Permission sets", MEMBERS, List::Sets).list(),
        ("user group", "exclusion") => record("User groups", MEMBERS, List::UserGroups).list(),
        ("role", "exclusion") => record("Roles", MEMBERS, List::Roles).list(),
        ("set", _) if removes => field("Permission set", "The set to take away.", Kind::Held),
        ("control", _) if removes => field("Access control", "The one to remove.", Kind::Held),
        ("role", _) if removes => field("Role", "The role to take away.", Kind::Held),
        ("place", "user") if removes => {
            field("Places", "Leave empty to take the set away everywhere.", Kind::Place).list()
        }
        ("place", "user") => {
            let hint = "Stores, zones or concepts, separated by commas, or org for everywhere.";
            field("Places", hint, Kind::Place).list()
        }
        ("place", "directory") => {
            let hint = "Where its new users may act: stores, zones or concepts, or org.";
            field("Places", hint, Kind::Place).list()
        }
        ("place", "user-group") => {
            let hint = "Stores, zones or concepts, separated by commas. Empty means everywhere.";
            field("Places", hint, Kind::Place).list()
        }
        ("place", _) => field("Place", "A store, zone or concept, such as north-7.", Kind::Place),
        ("widen to", _) => {
            let hint = "Optional: places to add to the user's own, for as long as this lasts.";
            field("Let them act at", hint, Kind::Place).list().extra()
        }
        ("from place", _) => field("From", "The store, zone or concept that is left.", Kind::Place),
        ("to place", _) => field("To", "The new store, zone or concept.", Kind::Place),
        ("subject", _) => field("Subject", SUBJECT, Kind::Subject),
        ("subject 1", _) => field("First subject", SUBJECT, Kind::Subject),
        ("subject 2", _) => field("Second subject", SUBJECT, Kind::Subject),
        ("zone", _) => record("Zone", "Optional: the zone that it is in.", List::Zones),
        ("concept", _) => record("Concept", "Optional: its kind of store.", List::Concepts),
        ("parent", "zone") => record("Parent zone", "Empty for a top-level zone.", List::Zones),
        ("parent", "concept") => {
            record("Parent concept", "Empty for a top-level concept.", List::Concepts)
        }
        ("to", "till") => record("To store", "The store that gets the till.", all_stores()),
        ("group", _) => {
            record("Access group", "An active access group.", List::Groups { active: Some(true) })
        }
        ("user", "issuer") => text("User claim", "The claim that has a user's ID, such as sub."),
        ("user", _) => record("User", "The user's ID.", List::Users),
        ("user group", _) => record("User group", "The group's ID or name.", List::UserGroups),
        ("roles", _) => {
            record("Roles", "Separate roles with commas. Empty removes all.", List::Roles).list()
        }
        ("role", _) => {
            let hint = "Separate roles with commas. Empty gives the default role, if there is one.";
            record("Roles", hint, List::Roles).list()
        }
        ("scope" | "scopes", _) => {
            record("Scopes", "Optional: scopes, separated by commas.", List::Scopes).list()
        }
        ("resource", "endpoint") => {
            record("Resource", "The resource that access groups grant it by.", List::Resources)
        }
        ("path", "endpoint") => text("Path", "A path template, such as /v2/customers/{id}."),
        ("resource", _) => field(
            "Path or module",
            "A path such as /v2/customers/42, or module:MODULE/SUB-MODULE.",
            Kind::Resource,
        ),
        _ => return None,
    })
}

fn choice(noun: &str, name: &str) -> Option<Field> {
    let one_of = |label, hint, choices| field(label, hint, Kind::Choice(choices));
    Some(match (name, noun) {
        ("type", "user") => one_of("Type", "What the user may administer.", USER_TYPES),
        ("type", "application") => {
            one_of("Type", "It cannot be changed later.", &[("application", ""), ("extension", "")])
        }
        ("type", "import") => one_of("Content", "What the file contains.", IMPORTS),
        ("provider", "import") => one_of(
            "Provider",
            "Empty detects it from the header.",
            &[("entra", ""), ("google", ""), ("okta", ""), ("none", "Bailiwick's own columns")],
        )
        .extra(),
        ("reactivate", "import") => one_of(
            "Reactivate",
            "For suspended users that the file lists as active.",
            &[("off", "they stay suspended"), ("on", "they are resumed")],
        )
        .extra(),
        ("sync", "import") => one_of(
            "Sync",
            "For users: whether the file is the truth about the people in it.",
            &[("off", "jobs are only added"), ("on", "their other jobs end")],
        )
        .extra(),
        ("where", "import") => text(
            "Suspend missing",
            "In a sync: the stores, such as zone:north, whose unlisted staff are suspended.",
        )
        .extra(),
        ("keep group", "import") => {
            text("Keep groups", "In a sync: the user groups that nobody leaves, with commas.")
                .extra()
        }
        ("end loans", "import") => one_of(
            "End loans",
            "In a sync: for the loans that no row lists.",
            &[("off", "they stay"), ("on", "they end")],
        )
        .extra(),
        ("max leavers", "import") => text(
            "Max leavers",
            "A sync stops if more people would leave. Empty means 5, or a tenth of the staff.",
        )
        .extra(),
        ("time zone", "import") => {
            text("Time zone", "Of the dates, such as UTC. Empty means each store's own.").extra()
        }
        ("date order", "import") => one_of(
            "Date order",
            "For dates such as 01/02/2027. Empty infers it from the other dates.",
            &[("dmy", "the day comes first"), ("mdy", "the month comes first")],
        )
        .extra(),
        ("with sets", "export") => one_of(
            "Permission sets",
            "Whether an export of users lists their permission sets.",
            &[("off", ""), ("on", "direct and inherited, with places and time limits")],
        )
        .extra(),
        ("type", "export") => one_of("Content", "What to export.", EXPORTS),
        ("audience", "issuer") => text("Audiences", "The accepted `aud` values, with commas."),
        ("audience", _) => {
            one_of("Audience", "It cannot be changed later.", &[("employee", ""), ("customer", "")])
        }
        ("class", _) => {
            one_of("API", "The API that it is part of.", &[("data", ""), ("config", "")])
        }
        ("method", "endpoint") => one_of("Method", "The HTTP method.", METHODS),
        ("action", _) => one_of("Action", "An HTTP method, or an action.", ACTIONS),
        ("approval", _) => one_of(
            "Approval",
            "Empty keeps the setting.",
            &[("required", "a second person approves each change"), ("off", "")],
        ),
        ("least privilege registration", _) => one_of(
            "Least privilege",
            "For applications that are registered without roles. Empty keeps the setting.",
            &[("on", "they get no role"), ("off", "they get the default role")],
        ),
        ("org wide users", _) => one_of(
            "Head office",
            "Whether the copy has the owners and the organisation-wide users.",
            &[("off", "the follower denies them"), ("on", "they are included")],
        ),
        ("emails", _) => one_of(
            "Email addresses",
            "Needed if tokens or requests name users by them.",
            &[("off", "they are left out"), ("on", "they are included")],
        ),
        ("overlapping places only", _) => one_of(
            "Only at one place",
            "Optional: whether two of the sets are allowed at different stores.",
            &[("off", "nobody may hold two anywhere"), ("on", "allowed without a common store")],
        )
        .extra(),
        ("service account", _) => one_of(
            "Service account",
            "Optional: whether the user is automation. Only an owner can set this.",
            &[("off", "a person"), ("on", "can propose changes, but cannot approve them")],
        )
        .extra(),
        ("widen places", _) => one_of(
            "Let them act there",
            "Adds the places to the user's own, for as long as the assignment lasts.",
            &[
                ("auto", "if one of them lies outside the user's own"),
                ("always", "also a zone or concept that contains the user's own"),
                ("never", "the set applies only within the user's own"),
            ],
        )
        .extra(),
        ("allow search", _) => one_of(
            "Allow search",
            "Whether the gateway may use the AuthZEN searches.",
            &[("off", "it can only check requests"), ("on", "it can also list who has access")],
        )
        .extra(),
        ("overlap", _) => one_of("Old keys", "Choose below, or enter another duration.", OLD_KEYS),
        _ => return None,
    })
}

fn time(name: &str) -> Option<Field> {
    Some(match name {
        "until" => field(
            "Until",
            "The store's last day (26 March, friday) or a duration (8h, 3mo). Empty means no end.",
            Kind::Day,
        ),
        "from" => field(
            "From",
            "Optional: the first day (next monday) or a delay (8h). Empty means now.",
            Kind::Day,
        )
        .extra(),
        "when" => text("When", "Such as 31st 24:00, 2027-01-01 08:30 or 2h. Empty means now."),
        "schedule zone" => text("Time zone", "An IANA name, such as America/Chicago, or UTC."),
        "due" => {
            field("Due", "Optional: a day (26 March, next friday) or a duration (14d).", Kind::Day)
        }
        "for" => duration("Duration", "How long it lasts, such as 30m or 2h. At most a week."),
        "ttl" => duration("Lifetime", "Such as 8h or 90d. Empty means no expiry."),
        "offline for" => {
            duration("Offline period", "How long it decides without contact, such as 72h.")
        }
        "key ttl" => duration("Key lifetime", "Such as 90d or 6mo. Empty means no expiry."),
        _ => return None,
    })
}

fn other(noun: &str, name: &str) -> Option<Field> {
    Some(match (name, noun) {
        ("require", _) => field(
            "Condition",
            "Such as resource.amount <= 50, or creator != subject. Optional.",
            Kind::Checked(|text| bailiwick_policy::condition::parse_all(text).map(drop)),
        ),
        ("allow", _) => text("Action", "A type of resource and an action, such as refund/issue."),
        ("up to", _) => text("Up to", "The highest amount, such as 50 or 49.99."),
        ("if", _) => text("Only if", "Optional, as in: creator != subject and store is open"),
        ("only at", _) => {
            let hint = "Stores, zones or concepts, separated by commas. Empty means everywhere.";
            field("Only at", hint, Kind::Place).list().extra()
        }
        ("except place", _) => {
            let hint = "Optional: stores, zones or concepts, separated by commas.";
            field("Except at", hint, Kind::Place).list().extra()
        }
        ("invitation code", _) => text("Invitation code", "It starts with bw_, and works once."),
        ("new profile", _) => {
            text("New profile", "Saves the credential for `bailiwick --profile NAME`.")
        }
        ("file", "import") => {
            field("File", "The CSV file or workbook to read.", Kind::File { must_exist: true })
        }
        ("file" | "out", _) => {
            field("Save as", "The name of a new file.", Kind::File { must_exist: false })
        }
        ("keys", _) => field(
            "Key set",
            "The URL or file of its keys (JWKS). Empty uses discovery.",
            Kind::File { must_exist: false },
        ),
        ("default", "import") => {
            text("Defaults", "For blank cells, as in place=zone:north, groupName=Staff.").extra()
        }
        ("encoding", "import") => {
            text("Encoding", "For a CSV file that is not in UTF-8, such as windows-1252.").extra()
        }
        ("sheet", "import") => {
            text("Sheet", "For a workbook with several possible sheets.").extra()
        }
        ("where", _) => {
            parsed::<Selector>("Stores", "A filter, as in zone:north zip:750*. Empty means all.")
                .extra()
        }
        ("resume", _) => text("Import ID", "The ID that `bailiwick import jobs` lists."),
        ("reason", _) => text("Reason", "It is recorded with the change in the audit log."),
        ("contact", _) => text("Contact", "Whom users can ask for access. Empty keeps it."),
        ("source", _) => text("Source", "Optional: where the application comes from."),
        ("issuer", _) => text("Issuer URL", "The `iss` value of its tokens."),
        ("audience claim", _) => {
            text("Audience claim", "Optional: a claim to use instead of aud.").extra()
        }
        ("email verification", _) => parsed::<EmailVerification>(
            "Email verification",
            "Optional: required, or vouched if it verifies every address.",
        )
        .extra(),
        ("sign in client", _) => {
            text("Sign-in client", "Optional: the client ID for login --sso.").extra()
        }
        ("sign in scope", _) => {
            text("Sign-in scopes", "Optional: scopes to request, with commas.").extra()
        }
        ("till", "issuer") => text("Till claims", "The claims that have a store and a till."),
        ("application", "issuer") => text("Application claim", "The claim that has its ID."),
        ("peer", _) => text("Peer address", "The host:port at which other nodes reach it."),
        ("client", _) => text("Client address", "The host:port at which clients reach it."),
        ("external ids", _) => text("External IDs", "IDs in other systems, with semicolons."),
        ("currency", _) => text("Currency", "Optional: an ISO 4217 code, such as GBP."),
        ("language", _) => text("Language", "Optional: a BCP 47 tag, such as en-GB."),
        ("time zone", _) => text("Time zone", "Optional: an IANA name, such as Europe/London."),
        ("latitude", _) => text("Latitude", "Optional: degrees north, such as 54.485."),
        ("longitude", _) => text("Longitude", "Optional: degrees east, such as -0.614."),
        ("bailiwick", _) => text("bailiwick", "For example: user list. --help lists the commands."),
        _ => return None,
    })
}
