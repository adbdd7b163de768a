//! Arguments for organisations and for places: zones, concepts, stores, tills.

use bailiwick_policy::labels::{LabelKey, LabelValue, parse_edit};
use bailiwick_policy::selector::Selector;
use clap::{Args, Subcommand};

use super::{Allocate, HoursVerb, IssuerVerb, ModuleVerb, PlaceName};
use crate::parse::parse_switch;

/// The filter and the row limit of a list.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Listing {
    /// Show only rows whose key or name contains this text
    #[arg(value_name = "TEXT")]
    pub text: Option<String>,
    /// Maximum number of rows [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
}

/// Subcommands of `org`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum OrgVerb {
    /// Create an organisation with its first owner and the built-in access groups; this cannot be
    /// undone
    #[command(
        after_help = "Example:\n  bailiwick --dev org create harbour --name 'Harbour & Field' --owner ada --owner-name 'Ada Voss'"
    )]
    Create {
        /// Organisation code
        code: String,
        /// Display name
        #[arg(long)]
        name: String,
        /// User ID of the first owner
        #[arg(long, value_name = "USER")]
        owner: String,
        /// Display name of the first owner [default: the ID]
        #[arg(long, value_name = "NAME")]
        owner_name: Option<String>,
    },
    /// List the organisations visible to you
    #[command(after_help = "Example:\n  bailiwick --dev org list")]
    List(Listing),
    /// Show an organisation
    #[command(after_help = "Example:\n  bailiwick --dev org show harbour")]
    Show {
        /// Organisation code
        code: String,
    },
    /// Show or change the organisation's settings
    #[command(
        after_help = "Examples:\n  bailiwick --dev org settings\n  bailiwick --dev org settings --contact 'Ada Voss, 0191 555 0100' --least-privilege-registration on\n  bailiwick --dev org settings --approval required"
    )]
    Settings {
        /// Contact details for the organisation; an empty string clears them
        #[arg(long, value_name = "TEXT")]
        contact: Option<String>,
        /// If on, an application registered without roles gets none instead of the default role
        #[arg(long, value_name = "ON|OFF", value_parser = parse_switch)]
        least_privilege_registration: Option<bool>,
        /// Whether changes require a second person's approval
        #[arg(long, value_name = "required|off", value_parser = super::parse_approval)]
        approval: Option<bool>,
    },
    /// Rename an organisation
    #[command(
        after_help = "Example:\n  bailiwick --dev org edit harbour --name 'Harbour and Field'"
    )]
    Edit {
        /// Organisation code
        code: String,
        /// New name
        #[arg(long)]
        name: String,
    },
    /// Suspend an organisation
    #[command(after_help = "Example:\n  bailiwick --dev org suspend harbour --dry-run")]
    Suspend {
        /// Organisation code
        id: String,
    },
    /// Resume an organisation
    #[command(after_help = "Example:\n  bailiwick --dev org resume harbour")]
    Resume {
        /// Organisation code
        id: String,
    },
    /// Manage token issuers: the identity providers trusted to authenticate a gateway's callers
    #[command(subcommand, arg_required_else_help = true)]
    Issuer(IssuerVerb),
    /// Manage the organisation's own sub-modules, on which permission sets grant actions
    #[command(subcommand, arg_required_else_help = true)]
    Module(ModuleVerb),
}

/// Subcommands of `zone` and `concept`, which are both trees.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum PlaceVerb {
    /// Create a zone or concept
    #[command(
        after_help = "Example:\n  bailiwick --dev zone create isles --name 'Islands' --parent north"
    )]
    Create {
        /// Zone or concept code
        code: String,
        /// Display name
        #[arg(long)]
        name: String,
        /// Code of the parent
        #[arg(long, value_name = "CODE")]
        parent: Option<String>,
    },
    /// List zones or concepts
    #[command(after_help = "Example:\n  bailiwick --dev zone list")]
    List(Listing),
    /// Show a zone or concept
    #[command(after_help = "Example:\n  bailiwick --dev zone show north")]
    Show {
        /// Zone or concept code
        code: String,
    },
    /// Edit a zone or concept
    #[command(after_help = "Example:\n  bailiwick --dev zone edit north --name 'The North'")]
    Edit {
        /// Zone or concept code
        code: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// Code of the new parent; an empty string removes the parent
        #[arg(long, value_name = "CODE")]
        parent: Option<String>,
    },
    /// Remove a zone or concept that has no stores or children
    #[command(after_help = "Example:\n  bailiwick --dev zone remove isles")]
    Remove {
        /// Zone or concept code
        code: String,
        /// Also remove it from the assignments that refer to it
        #[arg(long)]
        force: bool,
    },
    /// Suspend a zone or concept; this applies to all stores in it and its descendants
    #[command(after_help = "Example:\n  bailiwick --dev zone suspend north --dry-run")]
    Suspend {
        /// Zone or concept code
        id: String,
    },
    /// Resume a zone or concept; this applies to all stores in it and its descendants
    #[command(after_help = "Example:\n  bailiwick --dev zone resume north")]
    Resume {
        /// Zone or concept code
        id: String,
    },
}

/// The optional fields of a store. An empty string clears a field.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
#[command(next_help_heading = "Store fields (an empty string clears a field)")]
pub struct StoreFields {
    /// Zone code
    #[arg(long, value_name = "CODE")]
    pub zone: Option<String>,
    /// Concept code
    #[arg(long, value_name = "CODE")]
    pub concept: Option<String>,
    /// IDs of the store in other systems, separated by `;`
    #[arg(long, value_name = "IDS")]
    pub external_ids: Option<String>,
    /// Latitude in degrees north
    #[arg(long, value_name = "DEGREES", allow_hyphen_values = true)]
    pub latitude: Option<String>,
    /// Longitude in degrees east
    #[arg(long, value_name = "DEGREES", allow_hyphen_values = true)]
    pub longitude: Option<String>,
    /// IANA time zone name, such as America/New_York
    #[arg(long, value_name = "NAME")]
    pub time_zone: Option<String>,
    /// BCP 47 language tag
    #[arg(long, value_name = "TAG")]
    pub language: Option<String>,
    /// ISO 4217 currency code
    #[arg(long, value_name = "CODE")]
    pub currency: Option<String>,
    /// Set a label, or remove it with `KEY=` (repeatable)
    #[arg(long = "label", value_name = "KEY=VALUE", value_parser = parse_edit)]
    pub labels: Vec<(LabelKey, Option<LabelValue>)>,
}

const STORE_LIST_HELP: &str = "\
A selector has terms, separated by spaces, that must all match:
  KEY:A,B        a label, or code, zone, concept, group or status, is A or B
  KEY:A*         it starts with A; KEY:* tests that a label is present
  KEY:LOW..HIGH  it is in this range
  name:TEXT      the name contains TEXT; put text with spaces in double quotes
  !TERM          the term does not match

Examples:
  bailiwick --dev store list --zone north --group POS
  bailiwick --dev store list --where 'zone:north,east !group:POS'";

/// Subcommands of `store`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum StoreVerb {
    /// Create a store
    #[command(
        after_help = "Example:\n  bailiwick --dev store create north-40 --name 'Alnwick' --zone north --concept outlet"
    )]
    Create {
        /// Store code
        code: String,
        /// Display name
        #[arg(long)]
        name: String,
        /// The optional fields.
        #[command(flatten)]
        fields: Box<StoreFields>,
    },
    /// List stores
    #[command(after_help = STORE_LIST_HELP)]
    List {
        /// The filter and the row limit.
        #[command(flatten)]
        listing: Listing,
        /// Filter by zone
        #[arg(long, value_name = "CODE")]
        zone: Option<String>,
        /// Filter by concept
        #[arg(long, value_name = "CODE")]
        concept: Option<String>,
        /// Filter by effective access group
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
        /// With --group, show only stores that have the group by allocation, not by inheritance
        #[arg(long, requires = "group")]
        explicit: bool,
        /// Show only stores that inherit the default group
        #[arg(long, conflicts_with = "group")]
        inheriting: bool,
        /// Show only active stores
        #[arg(long, conflicts_with = "suspended")]
        active: bool,
        /// Show only suspended stores
        #[arg(long)]
        suspended: bool,
        /// Filter by a selector, such as `postal_code:75000..79999,733*`
        #[arg(long = "where", value_name = "SELECTOR")]
        selector: Option<Selector>,
    },
    /// Show a store
    #[command(after_help = "Example:\n  bailiwick --dev store show north-7")]
    Show {
        /// Store code
        code: String,
    },
    /// Move a store to another zone or concept
    #[command(
        after_help = "Example:\n  bailiwick --dev store move north-7 --to zone:east --dry-run"
    )]
    Move {
        /// Store code
        code: String,
        /// Destination: zone:CODE or concept:CODE
        #[arg(long, value_name = "PLACE")]
        to: PlaceName,
    },
    /// Remove a store; its code cannot be reused
    #[command(after_help = "Example:\n  bailiwick --dev store remove north-40 --force --dry-run")]
    Remove {
        /// Store code
        code: String,
        /// Also remove the store's tills
        #[arg(long)]
        force: bool,
    },
    /// Edit a store
    #[command(
        after_help = "Examples:\n  bailiwick --dev store edit north-7 --zone east --concept ''\n  bailiwick --dev store edit north-7 --label format=express --label franchisee="
    )]
    Edit {
        /// Store code
        code: String,
        /// New name
        #[arg(long)]
        name: Option<String>,
        /// The optional fields.
        #[command(flatten)]
        fields: Box<StoreFields>,
    },
    /// Suspend a store, or all stores that match a selector
    #[command(
        after_help = "Examples:\n  bailiwick --dev store suspend north-7 --reason 'flooded'\n  bailiwick --dev store suspend --where 'zone:north concept:outlet' --dry-run"
    )]
    Suspend(Stores),
    /// Resume a store, or all stores that match a selector
    #[command(
        after_help = "Examples:\n  bailiwick --dev store resume north-7\n  bailiwick --dev store resume --where 'zone:north concept:outlet' --dry-run"
    )]
    Resume(Stores),
    /// Allocate an access group to stores, or return them to the default group
    #[command(
        after_help = "Examples:\n  bailiwick --dev store allocate --group Instore --zone north --reason 'spring pilot'\n  bailiwick --dev store allocate --clear north-7"
    )]
    Allocate(Allocate),
    /// Manage opening hours, which the test `store is open` of a rule reads
    #[command(subcommand, arg_required_else_help = true)]
    Hours(HoursVerb),
}

/// The stores to suspend or resume.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Stores {
    /// Store code
    #[arg(required_unless_present = "selector")]
    pub id: Option<String>,
    /// Select all stores that match a selector; `store list --help` has the syntax
    #[arg(long = "where", value_name = "SELECTOR", conflicts_with = "id")]
    pub selector: Option<Selector>,
}

/// Subcommands of `till`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum TillVerb {
    /// Create a till
    #[command(
        after_help = "Example:\n  bailiwick --dev till create north-7/t9 --name 'Garden centre'"
    )]
    Create {
        /// Till, as STORE/TILL
        id: String,
        /// Display name
        #[arg(long)]
        name: Option<String>,
    },
    /// List tills
    #[command(after_help = "Example:\n  bailiwick --dev till list --store north-7")]
    List {
        /// The filter and the row limit.
        #[command(flatten)]
        listing: Listing,
        /// Filter by store
        #[arg(long, value_name = "STORE")]
        store: Option<String>,
        /// Filter by a selector, with the labels and places of the till's store
        #[arg(long = "where", value_name = "SELECTOR")]
        selector: Option<Selector>,
    },
    /// Show a till
    #[command(after_help = "Example:\n  bailiwick --dev till show north-7/t1")]
    Show {
        /// Till, as STORE/TILL
        id: String,
    },
    /// Move a till to another store, whose access group then applies to it
    #[command(after_help = "Example:\n  bailiwick --dev till move north-7/t1 --to north-8")]
    Move {
        /// Till, as STORE/TILL
        id: String,
        /// Code of the destination store
        #[arg(long, value_name = "STORE")]
        to: String,
    },
    /// Remove a till; its code cannot be reused in that store
    #[command(after_help = "Example:\n  bailiwick --dev till remove north-7/t9")]
    Remove {
        /// Till, as STORE/TILL
        id: String,
    },
    /// Rename a till; an empty string clears the name
    #[command(after_help = "Example:\n  bailiwick --dev till edit north-7/t1 --name 'Front till'")]
    Edit {
        /// Till, as STORE/TILL
        id: String,
        /// New name
        #[arg(long)]
        name: String,
    },
    /// Suspend a till
    #[command(after_help = "Example:\n  bailiwick --dev till suspend north-7/t1 --reason 'stolen'")]
    Suspend {
        /// Till, as STORE/TILL
        id: String,
    },
    /// Resume a till
    #[command(after_help = "Example:\n  bailiwick --dev till resume north-7/t1")]
    Resume {
        /// Till, as STORE/TILL
        id: String,
    },
}
