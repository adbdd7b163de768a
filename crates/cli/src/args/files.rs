//! Arguments for imports and exports of rows, and for the format of their files.

use std::path::{Path, PathBuf};

use bailiwick_admin::import::openapi::{parse_path, parse_prefix};
use bailiwick_admin::import::{
    DateOrder, HiddenRows, ImportKind, LabelOptions, Layout, PlaceOptions, Provider, SyncOptions,
    UserOptions, openapi,
};
use bailiwick_admin::locale::TimeZoneAlias;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::selector::Selector;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand, ValueEnum};
use encoding_rs::Encoding;

use super::{MatrixExport, MatrixImport};
use crate::parse::{
    ColumnDefault, ColumnMapping, parse_default, parse_delimiter, parse_encoding, parse_map,
};
use crate::time::Zone;

/// The format of a CSV file or a workbook.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct LayoutFlags {
    /// Read a column from a differently named header in the file (repeatable)
    #[arg(long = "map", value_name = "COLUMN=HEADER", value_parser = parse_map)]
    pub maps: Vec<ColumnMapping>,
    /// Do not read this header or column (repeatable)
    #[arg(long = "ignore", value_name = "HEADER")]
    pub ignored: Vec<String>,
    /// Use this value if the column is missing or its cell is blank (repeatable)
    #[arg(long = "default", value_name = "COLUMN=VALUE", value_parser = parse_default)]
    pub defaults: Vec<ColumnDefault>,
    /// Column delimiter: `,`, `;`, `|` or `tab` [default: detected from the header]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
    /// Text encoding, such as `windows-1252` [default: UTF-8, unless the file has a byte order
    /// mark]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<&'static Encoding>,
    /// The sheet of a workbook to read [default: the only visible sheet with the required columns]
    #[arg(long, value_name = "NAME")]
    pub sheet: Option<String>,
    /// What to do with a workbook's hidden and filtered rows; a sync refuses `skip`, and takes them
    /// for missing only with `deleted` [default: refuse the file]
    #[arg(long, value_name = "ACTION", value_parser = hidden_rows_parser())]
    pub hidden_rows: Option<HiddenRows>,
}

impl From<&LayoutFlags> for Layout {
    fn from(flags: &LayoutFlags) -> Self {
        let LayoutFlags { maps, ignored, defaults, delimiter, encoding, sheet, hidden_rows } =
            flags.clone();
        Self { maps, ignored, defaults, delimiter, encoding, sheet, hidden_rows, ..Self::default() }
    }
}

/// The options of a user import.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct UserImportFlags {
    /// Users: the system whose headers the file has, or `none` for Bailiwick's own [default:
    /// detected from the header]
    #[arg(long, value_name = "NAME", value_parser = provider_parser(), conflicts_with = "resume")]
    pub provider: Option<Provider>,
    /// Users: resume the suspended users that the file lists as active
    #[arg(long, conflicts_with = "resume")]
    pub reactivate: bool,
    /// Users: whether the day or the month comes first in a date such as 01/02/2027 [default:
    /// inferred from the other dates]
    #[arg(long, value_name = "ORDER", value_parser = date_order_parser(), conflicts_with = "resume")]
    pub date_order: Option<DateOrder>,
    /// Users: read columns such as Store, Group and End date [default: if the file needs them]
    #[arg(long, conflicts_with = "resume")]
    pub staff_list: bool,
    /// Users: the time zone of the dates, or `local` for each store's own [default: local]
    #[arg(long, value_name = "ZONE", conflicts_with = "resume")]
    pub time_zone: Option<Zone>,
    /// Users: make the file the truth about the people in it, and end their other jobs
    #[arg(long, conflicts_with = "resume")]
    pub sync: bool,
    /// With --sync: what happens to the staff of the --where stores whom the file does not list
    #[arg(long, value_name = "ACTION", value_enum, requires_all = ["sync", "selector"])]
    pub missing: Option<Missing>,
    /// With --missing: the stores whose staff the file lists; `store list --help` has the syntax
    #[arg(long = "where", value_name = "SELECTOR", requires = "missing")]
    pub selector: Option<Selector>,
    /// With --sync: remove nobody from this user group (repeatable)
    #[arg(long, value_name = "GROUP", requires = "sync")]
    pub keep_group: Vec<String>,
    /// With --sync: stop if more people would leave [default: 5, or a tenth of the staff if that is
    /// more]
    #[arg(long, value_name = "N", requires = "sync")]
    pub max_leavers: Option<u64>,
}

/// The value of `--missing`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum Missing {
    /// Suspend them, until a sync lists them again
    Suspend,
}

impl From<&UserImportFlags> for UserOptions {
    fn from(flags: &UserImportFlags) -> Self {
        let sync = flags.sync.then(|| SyncOptions {
            suspend_missing: flags
                .missing
                .and(flags.selector.as_ref())
                .map(|it| it.as_str().to_owned()),
            keep_groups: flags.keep_group.clone(),
            max_leavers: flags.max_leavers,
        });
        Self {
            provider: flags.provider,
            reactivate: flags.reactivate,
            date_order: flags.date_order,
            staff_list: flags.staff_list,
            time_zone: flags.time_zone.clone(),
            sync,
        }
    }
}

/// The options of a store import.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct LabelFlags {
    /// Stores: keep this column as a label, optionally under another key (repeatable)
    #[arg(long, value_name = "[KEY=]HEADER", conflicts_with = "resume")]
    pub label: Vec<String>,
    /// Stores: keep every column that is neither read nor ignored as a label
    #[arg(long, conflicts_with = "resume")]
    pub all_labels: bool,
}

impl From<&LabelFlags> for LabelOptions {
    fn from(flags: &LabelFlags) -> Self {
        Self { named: flags.label.clone(), all: flags.all_labels }
    }
}

/// What an import of places makes up.
#[derive(Args, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct PlaceFlags {
    /// Stores, zones and concepts: make each missing code from the name, as in `old-town`
    #[arg(long, conflicts_with = "resume")]
    pub code_from_name: bool,
    /// Stores: create the zones that do not exist yet
    #[arg(long, conflicts_with = "resume")]
    pub create_zones: bool,
    /// Stores: create the concepts that do not exist yet
    #[arg(long, conflicts_with = "resume")]
    pub create_concepts: bool,
}

impl From<PlaceFlags> for PlaceOptions {
    fn from(PlaceFlags { code_from_name, create_zones, create_concepts }: PlaceFlags) -> Self {
        Self { code_from_name, create_zones, create_concepts }
    }
}

impl From<PlaceOptions> for PlaceFlags {
    fn from(PlaceOptions { code_from_name, create_zones, create_concepts }: PlaceOptions) -> Self {
        Self { code_from_name, create_zones, create_concepts }
    }
}

fn provider_parser() -> impl TypedValueParser<Value = Provider> {
    PossibleValuesParser::new(Provider::ALL.map(Provider::name)).try_map(|name| {
        Provider::ALL.into_iter().find(|it| it.name() == name).ok_or("unknown provider")
    })
}

fn hidden_rows_parser() -> impl TypedValueParser<Value = HiddenRows> {
    PossibleValuesParser::new(HiddenRows::ALL.map(HiddenRows::name)).try_map(|name| {
        HiddenRows::ALL.into_iter().find(|it| it.name() == name).ok_or("unknown action")
    })
}

fn date_order_parser() -> impl TypedValueParser<Value = DateOrder> {
    PossibleValuesParser::new(DateOrder::ALL.map(DateOrder::name)).try_map(|name| {
        DateOrder::ALL.into_iter().find(|it| it.name() == name).ok_or("unknown date order")
    })
}

/// How the operations of an OpenAPI document are mapped to endpoints.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct OpenApiFlags {
    /// OpenAPI: put this path before every path, or `/` for none [default: the path of the first
    /// server]
    #[arg(long, value_name = "PATH", value_parser = parse_path, conflicts_with = "resume")]
    pub base_path: Option<String>,
    /// OpenAPI: give the level Read to POST operations at or below this path (repeatable)
    #[arg(long, value_name = "PATH", value_parser = parse_path, conflicts_with = "resume")]
    pub read_prefix: Vec<String>,
    /// OpenAPI: put this text before the name of every resource
    #[arg(long, value_name = "TEXT", value_parser = parse_prefix, conflicts_with = "resume")]
    pub resource_prefix: Option<String>,
    /// OpenAPI: open the operations that need no credentials to everyone, and close those that
    /// need some
    #[arg(long, conflicts_with = "resume")]
    pub open_anonymous: bool,
    /// OpenAPI: remove the endpoints of this API that the document no longer has; a script also needs
    /// --yes
    #[arg(long, conflicts_with = "resume")]
    pub prune: bool,
    /// OpenAPI: prune an endpoint even if a broader one would then permit its calls
    #[arg(long, requires = "prune")]
    pub force: bool,
    /// OpenAPI: let endpoints join the resources of another API, whose grants then apply to them
    #[arg(long, conflicts_with = "resume")]
    pub share_resources: bool,
}

impl From<&OpenApiFlags> for openapi::Options {
    fn from(flags: &OpenApiFlags) -> Self {
        Self {
            base_path: flags.base_path.clone(),
            read_prefixes: flags.read_prefix.clone(),
            resource_prefix: flags.resource_prefix.clone(),
            open_anonymous: flags.open_anonymous,
            prune: flags.prune,
            force: flags.force,
            share_resources: flags.share_resources,
        }
    }
}

fn kind_parser() -> impl TypedValueParser<Value = ImportKind> {
    let help = |kind| match kind {
        ImportKind::Endpoints => "Endpoints in the API catalogue",
        ImportKind::Zones => "Zones",
        ImportKind::Concepts => "Concepts",
        ImportKind::Stores => "Stores",
        ImportKind::Tills => "Tills",
        ImportKind::Allocations => "Access group allocations, one row per store",
        ImportKind::Users => "Users and their user group memberships",
        ImportKind::OpenApi => "Endpoints from an OpenAPI 3.x or Swagger 2.0 document",
    };
    let values = ImportKind::ALL.map(|kind| PossibleValue::new(kind.name()).help(help(kind)));
    // `matrix` is a subcommand. It is listed so that the error for a missing kind names it.
    let matrix = PossibleValue::new("matrix").help("A permission matrix: see `import matrix`");
    PossibleValuesParser::new(values.into_iter().chain([matrix]))
        .try_map(|name| ImportKind::from_name(&name).ok_or("write it directly after `import`"))
}

/// What follows `import`. clap cannot derive a command that has either arguments or a subcommand.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ImportVerb {
    File(Box<Import>),
    Matrix(Box<MatrixImport>),
    Jobs(Jobs),
}

impl Args for ImportVerb {
    fn augment_args(command: Command) -> Command {
        let matrix = MatrixImport::augment_args(Command::new("matrix"));
        Import::augment_args(command)
            .subcommand(matrix.mut_arg("defaults", |flag| flag.hide(true)))
            .subcommand(Jobs::augment_args(Command::new("jobs")))
            .args_conflicts_with_subcommands(true)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for ImportVerb {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(match matches.subcommand() {
            Some(("matrix", args)) => Self::Matrix(Box::new(MatrixImport::from_arg_matches(args)?)),
            Some((_, jobs)) => Self::Jobs(Jobs::from_arg_matches(jobs)?),
            None => Self::File(Box::new(Import::from_arg_matches(matches)?)),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// List the import jobs started on this machine and their progress
#[derive(Args, Clone, PartialEq, Eq, Debug)]
#[command(after_help = "Example:\n  bailiwick --dev import jobs")]
pub struct Jobs {
    /// List only the imports into the selected cluster
    #[arg(long)]
    pub this_cluster: bool,
}

/// Arguments of `import` with a file.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Import {
    /// Kind of object in the file
    #[arg(value_parser = kind_parser())]
    pub kind: ImportKind,
    /// CSV file or workbook (xlsx, xlsm, xls, ods); for `openapi`, a JSON or YAML file; `-` reads
    /// standard input
    #[arg(required_unless_present = "resume")]
    pub file: Option<PathBuf>,
    /// The format of the file.
    #[command(flatten)]
    pub layout: LayoutFlags,
    /// The options for users.
    #[command(flatten)]
    pub users: UserImportFlags,
    /// The options for stores.
    #[command(flatten)]
    pub labels: LabelFlags,
    /// The options for stores, zones and concepts.
    #[command(flatten)]
    pub places: PlaceFlags,
    /// Stores: read opening hours from a column for each day, such as Monday or `Mon hours`
    #[arg(long, conflicts_with = "resume")]
    pub daily_hours: bool,
    /// Stores: the time zone that a name in the file means, as in EST=America/New_York (repeatable)
    #[arg(long, value_name = "NAME=ZONE", conflicts_with = "resume")]
    pub time_zone_alias: Vec<TimeZoneAlias>,
    /// The mapping of an OpenAPI document.
    #[command(flatten)]
    pub openapi: OpenApiFlags,
    /// Validate every row and show the changes without applying them
    #[arg(long)]
    pub dry_run: bool,
    /// Resume an interrupted import job
    #[arg(long, value_name = "JOB", conflicts_with_all = ["dry_run", "maps", "ignored", "defaults", "delimiter", "encoding", "sheet", "hidden_rows", "errors"])]
    pub resume: Option<RequestId>,
    /// Also write all validation errors to this file; the file is emptied if there are none
    #[arg(long, value_name = "FILE")]
    pub errors: Option<PathBuf>,
    /// The SHA-256 that the file must have.
    #[arg(skip)]
    pub sha256: Option<String>,
    /// The digest of the preview that the dry run showed.
    #[arg(skip)]
    pub expect: Option<String>,
    /// In the console's wizard, which guesses the columns: the user's corrections.
    #[arg(skip)]
    pub corrections: Option<Vec<(String, bailiwick_admin::import::ColumnUse)>>,
}

/// The output file and delimiter of a CSV export.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Destination {
    /// Output file [default: standard output]
    pub file: Option<PathBuf>,
    /// Column delimiter; use `;` if your locale has a decimal comma or your spreadsheet shows a
    /// single column [default: `,`]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
}

/// Subcommands of `export`. Importing an unmodified export changes nothing.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum Export {
    /// Export stores with their allocated or inherited access group; with --group, equivalent to
    /// `access-group stores`
    #[command(after_help = "\
`import stores` reads the stores and their labels from the exported file, and `import allocations` reads their \
access groups.

Example:
  bailiwick --dev export stores --group POS pos-stores.csv")]
    Stores {
        /// Filter by effective access group
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
        /// Filter by a selector; `store list --help` has the syntax
        #[arg(long = "where", value_name = "SELECTOR")]
        selector: Option<Selector>,
        /// The output file and delimiter.
        #[command(flatten)]
        to: Destination,
    },
    /// Export the organisation's policy as a YAML file for `policy apply` (owners, auditors and
    /// platform operators only)
    #[command(
        after_help = "Examples:\n  bailiwick --dev export org acme.yaml\n  bailiwick --dev export org kiosk.yaml --only access-group:Kiosk"
    )]
    Org {
        /// Output file [default: standard output]
        file: Option<PathBuf>,
        /// Omit the users, so that `policy diff` and `policy apply` leave them and their
        /// assignments as they are
        #[arg(long)]
        without_people: bool,
        /// Export only this object and what it depends on, for another organisation; KIND is
        /// access-group, permission-set, access-control, role or rule (repeatable)
        #[arg(long, value_name = "KIND:NAME")]
        only: Vec<bailiwick_policy::document::Selected>,
    },
    /// Export users with their groups, places, statuses and external IDs, in the format of
    /// `import users`
    #[command(
        after_help = "Examples:\n  bailiwick --dev export users users.csv\n  bailiwick --dev export users --with-sets"
    )]
    Users {
        /// Add columns with the direct and inherited permission sets, their places and time limits;
        /// `import users` does not read them
        #[arg(long)]
        with_sets: bool,
        /// The output file and delimiter.
        #[command(flatten)]
        to: Destination,
    },
    /// Export a permission matrix as a workbook or as CSV, in the format of `import matrix`
    #[command(after_help = "\
A workbook of access groups has the sheets Data and Config. The last row of a file records the \
revision, so that an import keeps the changes that others have made since.

Examples:
  bailiwick --dev export matrix access-groups groups.xlsx
  bailiwick --dev export matrix permission-sets --granted-only sets.csv")]
    Matrix(MatrixExport),
    /// Export zones
    #[command(after_help = "Example:\n  bailiwick --dev export zones zones.csv")]
    Zones {
        /// The output file and delimiter.
        #[command(flatten)]
        to: Destination,
    },
    /// Export concepts
    #[command(after_help = "Example:\n  bailiwick --dev export concepts concepts.csv")]
    Concepts {
        /// The output file and delimiter.
        #[command(flatten)]
        to: Destination,
    },
    /// Export tills
    #[command(after_help = "Example:\n  bailiwick --dev export tills tills.csv")]
    Tills {
        /// Filter by a selector, with the labels and places of the till's store
        #[arg(long = "where", value_name = "SELECTOR")]
        selector: Option<Selector>,
        /// The output file and delimiter.
        #[command(flatten)]
        to: Destination,
    },
    /// Export the endpoints in the API catalogue
    #[command(after_help = "Example:\n  bailiwick --dev export endpoints endpoints.csv")]
    Endpoints {
        /// The output file and delimiter.
        #[command(flatten)]
        to: Destination,
    },
}

impl Export {
    /// The output file, or `None` for standard output.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::Org { file, .. } => file.as_deref(),
            Self::Matrix(args) => args.file.as_deref(),
            Self::Stores { to, .. }
            | Self::Users { to, .. }
            | Self::Zones { to }
            | Self::Concepts { to }
            | Self::Tills { to, .. }
            | Self::Endpoints { to } => to.file.as_deref(),
        }
    }
}
