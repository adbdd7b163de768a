//! The fields that several forms have.

use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::List;
use bailiwick_policy::selector::Selector;

pub use super::field::Choices;
use super::field::{Day, FormField, Kind};

/// The value of `--overlap` that stands for leaving the flag out.
pub const REVOKE_NOW: &str = "Revoke now";

pub const PERMANENT: &str = "A short identifier without spaces. It cannot be changed later.";
pub const SUBJECT_HINT: &str = "A user, application, store or till, such as kit or north-7/t1.";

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

const OLD_KEYS: Choices = &[
    (REVOKE_NOW, "they stop working at once: choose this if a key has leaked"),
    ("2h", "keep them valid for 2 hours"),
    ("1d", "keep them valid for a day"),
    ("7d", "keep them valid for a week"),
];

pub const ACCESS_GROUP: FormField =
    FormField::record("Access group", "An active access group.", || List::Groups {
        active: Some(true),
    })
    .flag("--group");
pub const DESCRIPTION: FormField =
    FormField::text("Description", "Optional: what it is for.").flag("--description");
pub const EMAIL: FormField =
    FormField::new("Email", "Optional.", Kind::Checked(check_email)).flag("--email");
pub const EXPORT_WITH_SETS: FormField = FormField::choice(
    "Permission sets",
    "Whether an export of users lists their permission sets.",
    &[("off", ""), ("on", "direct and inherited, with places and time limits")],
)
.extra()
.switch("--with-sets");
pub const FROM: FormField = FormField::new(
    "From",
    "Optional: the first day (next monday) or a delay (8h). Empty means now.",
    Kind::Day(Day::First),
)
.extra()
.flag("--from");
pub const ID: FormField = FormField::text("ID", PERMANENT);
pub const IMPORT_CONTENT: FormField =
    FormField::choice("Content", "What the file contains.", IMPORTS);
pub const KEY_TTL: FormField =
    FormField::duration("Key lifetime", "Such as 90d or 6mo. Empty means no expiry.")
        .flag("--key-ttl");
pub const LABELS: FormField = FormField::new(
    "Labels",
    "As in state=TX, zip=75001. Quote one with a comma: \"owner=Ace, Inc\".",
    Kind::Labels,
)
.extra()
.flag("--label");
pub const NAME: FormField =
    FormField::parsed::<Name>("Name", "The name that lists and reports show.").flag("--name");
pub const NEW_FILE: FormField =
    FormField::new("Save as", "The name of a new file.", Kind::File { must_exist: false });
pub const NEW_KEY_TTL: FormField =
    FormField::duration("Key lifetime", "Such as 90d or 6mo. Empty keeps the old key's lifetime.")
        .flag("--key-ttl");
pub const OVERLAP: FormField =
    FormField::choice("Old keys", "Choose below, or enter another duration.", OLD_KEYS)
        .flag("--overlap");
pub const PLACE: FormField =
    FormField::new("Place", "A store, zone or concept, such as north-7.", Kind::Place)
        .flag("--place");
pub const REASON: FormField =
    FormField::text("Reason", "It is recorded with the change in the audit log.").flag("--reason");
pub const SCOPES: FormField =
    FormField::record("Scopes", "Optional: scopes, separated by commas.", || List::Scopes)
        .list()
        .flag("--scope");
pub const STORE_SELECTOR: FormField = FormField::parsed::<Selector>(
    "Stores",
    "A filter, as in zone:north zip:750*. Empty means all.",
)
.extra()
.flag("--where");
pub const SUBJECT: FormField = FormField::new("Subject", SUBJECT_HINT, Kind::Subject);
pub const UNTIL: FormField = FormField::new(
    "Until",
    "The store's last day (26 March, friday) or a duration (8h, 3mo). Empty means no end.",
    Kind::Day(Day::Last),
)
.flag("--until");
pub const USER: FormField =
    FormField::record("User", "The user's ID.", || List::Users).flag("--user");
pub const USER_GROUP: FormField =
    FormField::record("User group", "The group's ID or name.", || List::UserGroups)
        .flag("--user-group");
pub const USER_PLACES: FormField = FormField::new(
    "Places",
    "Stores, zones or concepts, separated by commas, or org for everywhere.",
    Kind::Place,
)
.list()
.flag("--place");
pub const USER_TYPE: FormField =
    FormField::choice("Type", "What the user may administer.", USER_TYPES).flag("--type");

fn check_email(text: &str) -> Result<(), String> {
    match text.split_once('@') {
        Some((user, domain)) if !user.is_empty() && !domain.is_empty() => Ok(()),
        _ => Err("expected an address such as kit@example.com".to_owned()),
    }
}

pub fn all_stores() -> List {
    List::Stores { zone: None, concept: None, group: None, active: None, below: false }
}
