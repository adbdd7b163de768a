//! The columns that each kind of file can have, the key first.

/// A column that Bailiwick reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Column {
    pub name: &'static str,
    pub required: bool,
    /// A column whose presence makes this one optional.
    pub alternative: Option<&'static str>,
    /// Another name that the header may use.
    pub alias: Option<&'static str>,
    /// Whether its cells are numbers or dates, which a spreadsheet may reformat without harm.
    pub numeric: bool,
    /// Whether it is read only if it is mapped. Otherwise, a header of this name is ignored.
    pub needs_mapping: bool,
}

impl Column {
    /// A column that every file must have.
    pub const fn required(name: &'static str) -> Self {
        Self {
            name,
            required: true,
            alternative: None,
            alias: None,
            numeric: false,
            needs_mapping: false,
        }
    }

    /// A column that a file may omit.
    pub const fn optional(name: &'static str) -> Self {
        Self { required: false, ..Self::required(name) }
    }

    /// An optional column of numbers or dates.
    pub const fn numeric(name: &'static str) -> Self {
        Self { numeric: true, ..Self::optional(name) }
    }
}

// Columns of stores that other modules refer to.
pub const ACCESS_GROUP: &str = "access_group";
pub const TRIAL: &str = "trial";
pub const OBSERVING: &str = "observing";
pub const TILLS: &str = "tills";
/// Many sheets have free text under a header such as `hours`, which must not be read.
pub const WEEKLY_HOURS: &str = "hours.weekly";
pub const DAILY_HOURS: [&str; 7] = [
    "hours.monday",
    "hours.tuesday",
    "hours.wednesday",
    "hours.thursday",
    "hours.friday",
    "hours.saturday",
    "hours.sunday",
];

// Columns of users that other modules refer to.
pub const PLACES: &str = "accessibleEntities";
pub const GROUPS: &str = "groupName";
pub const ACTIVE: &str = "active";
pub const EXTERNAL_ID: &str = "externalId";
pub const START_DATE: &str = "startDate";
pub const END_DATE: &str = "endDate";
/// A column of providers only. It is the user's address if the row has no other.
pub const SIGN_IN_NAME: &str = "sign-in name";

/// The columns of zones and of concepts.
pub const TREE_COLUMNS: &[Column] = &[required("code"), required("name"), optional("parent")];

pub const STORE_COLUMNS: &[Column] = &[
    required("code"),
    required("name"),
    optional("external_ids"),
    optional("zone"),
    optional("concept"),
    Column::numeric("latitude"),
    Column::numeric("longitude"),
    optional("time_zone"),
    optional("language"),
    optional("currency"),
    Column { needs_mapping: true, ..optional(ACCESS_GROUP) },
    Column { needs_mapping: true, ..optional(TILLS) },
    optional(WEEKLY_HOURS),
    Column { needs_mapping: true, ..optional(DAILY_HOURS[0]) },
    Column { needs_mapping: true, ..optional(DAILY_HOURS[1]) },
    Column { needs_mapping: true, ..optional(DAILY_HOURS[2]) },
    Column { needs_mapping: true, ..optional(DAILY_HOURS[3]) },
    Column { needs_mapping: true, ..optional(DAILY_HOURS[4]) },
    Column { needs_mapping: true, ..optional(DAILY_HOURS[5]) },
    Column { needs_mapping: true, ..optional(DAILY_HOURS[6]) },
];

pub const TILL_COLUMNS: &[Column] = &[required("store"), required("code"), optional("name")];

pub const ALLOCATION_COLUMNS: &[Column] = &[
    Column { alias: Some("code"), ..required("store") },
    required("access_group"),
    optional("via"),
    optional(TRIAL),
    Column { alias: Some("observe"), ..optional(OBSERVING) },
];

pub const ENDPOINT_COLUMNS: &[Column] = &[
    Column { alias: Some("methods"), ..required("method") },
    required("path"),
    optional("resource"),
    optional("class"),
    optional("level"),
    optional("name"),
    optional("scopes"),
    optional("all_scopes"),
    optional("permissions"),
    optional("open"),
    optional("instance"),
];

pub const USER_COLUMNS: &[Column] = &[
    Column { alternative: Some("id"), ..required("email") },
    optional("id"),
    optional("name"),
    optional("userRole"),
    optional(GROUPS),
    optional("title"),
    optional("firstName"),
    optional("middleName"),
    optional("lastName"),
    optional("mobile"),
    optional(PLACES),
    optional("userType"),
    optional("audience"),
    optional(ACTIVE),
    optional(EXTERNAL_ID),
    Column { needs_mapping: true, ..Column::numeric(START_DATE) },
    Column { needs_mapping: true, ..Column::numeric(END_DATE) },
];

/// Whether these are the columns of a user import.
pub fn is_user_file(columns: &[Column]) -> bool {
    columns == USER_COLUMNS
}

/// Whether a header is that of an export, whose access groups include inherited ones.
pub fn lists_inherited_groups(header: &[String]) -> bool {
    header.iter().any(|name| name == "via")
}

const fn required(name: &'static str) -> Column {
    Column::required(name)
}

const fn optional(name: &'static str) -> Column {
    Column::optional(name)
}
