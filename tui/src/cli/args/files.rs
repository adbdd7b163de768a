//! Arguments for imports and exports of rows, and for the format of their files.

use std::path::{Path, PathBuf};

use bailiwick_admin::import::{ImportKind, Layout};
use bailiwick_policy::ids::RequestId;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use encoding_rs::Encoding;

use crate::parse::{ColumnMapping, parse_delimiter, parse_encoding, parse_map};

/// How a file of rows is written.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct LayoutFlags {
    /// Our column is headed otherwise in the file; may be repeated
    #[arg(long = "map", value_name = "OURS=THEIRS", value_parser = parse_map)]
    pub maps: Vec<ColumnMapping>,
    /// What separates the columns: `,`, `;`, `|` or `tab` [default: as the header has it]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
    /// How the text is encoded, such as `windows-1252` [default: UTF-8, or as the file is marked]
    #[arg(long, value_name = "NAME", value_parser = parse_encoding)]
    pub encoding: Option<&'static Encoding>,
}

impl From<&LayoutFlags> for Layout {
    fn from(flags: &LayoutFlags) -> Self {
        Self { maps: flags.maps.clone(), delimiter: flags.delimiter, encoding: flags.encoding }
    }
}

fn kind_parser() -> impl TypedValueParser<Value = ImportKind> {
    let help = |kind| match kind {
        ImportKind::Endpoints => "Endpoints of the API catalogue",
        ImportKind::Zones => "Zones",
        ImportKind::Concepts => "Concepts",
        ImportKind::Stores => "Stores",
        ImportKind::Tills => "Tills",
        ImportKind::Allocations => "Access groups of stores, a row each",
        ImportKind::Users => "Users, and the user groups that they join",
    };
    let values = ImportKind::ALL.map(|kind| PossibleValue::new(kind.name()).help(help(kind)));
    PossibleValuesParser::new(values)
        .try_map(|name| ImportKind::from_name(&name).ok_or("unknown kind of file"))
}

/// An import.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Import {
    /// What the file holds
    #[arg(value_parser = kind_parser())]
    pub kind: ImportKind,
    /// The file, as spreadsheets and other programs write tables of text
    #[arg(required_unless_present = "resume")]
    pub file: Option<PathBuf>,
    /// How it is written.
    #[command(flatten)]
    pub layout: LayoutFlags,
    /// Check every row and show what would change; change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Go on with an import that was cut short
    #[arg(long, value_name = "JOB", conflicts_with_all = ["dry_run", "maps", "delimiter", "encoding", "errors"])]
    pub resume: Option<RequestId>,
    /// Write every fault to this file too; without faults, it becomes empty
    #[arg(long, value_name = "FILE")]
    pub errors: Option<PathBuf>,
    /// The SHA-256 that the file must have.
    #[arg(skip)]
    pub sha256: Option<String>,
    /// The digest of the preview that its trial has shown.
    #[arg(skip)]
    pub expect: Option<String>,
}

/// Where a list goes.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct Destination {
    /// The file to write [default: standard output]
    pub file: Option<PathBuf>,
    /// What separates the columns: `;` where decimals have a comma, or spreadsheets open all in one column [default: `,`]
    #[arg(long, value_name = "CHARACTER", value_parser = parse_delimiter)]
    pub delimiter: Option<u8>,
}

/// Exports. Whatever is written, `import` takes back, and nothing changes.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum Export {
    /// Stores with their access group and whether it is theirs or the default: with --group, what `access-group stores` writes
    #[command(after_help = "\
Both `import stores` and `import allocations` take the file: the first reads the stores, the second their access groups.

Example:
  bailiwick --dev export stores --group POS pos-stores.csv")]
    Stores {
        /// Only those with this access group in force
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
        /// Where it goes.
        #[command(flatten)]
        to: Destination,
    },
    /// The whole policy of the organisation as a YAML file that `apply` takes
    #[command(after_help = "Example:\n  bailiwick --dev export org acme.yaml")]
    Org {
        /// The file to write [default: standard output]
        file: Option<PathBuf>,
    },
    /// Users with their groups and places, in the columns that `import users` takes
    #[command(after_help = "Example:\n  bailiwick --dev export users users.csv")]
    Users {
        /// Where it goes.
        #[command(flatten)]
        to: Destination,
    },
    /// Zones
    #[command(after_help = "Example:\n  bailiwick --dev export zones zones.csv")]
    Zones {
        /// Where it goes.
        #[command(flatten)]
        to: Destination,
    },
    /// Concepts
    #[command(after_help = "Example:\n  bailiwick --dev export concepts concepts.csv")]
    Concepts {
        /// Where it goes.
        #[command(flatten)]
        to: Destination,
    },
    /// Tills
    #[command(after_help = "Example:\n  bailiwick --dev export tills tills.csv")]
    Tills {
        /// Where it goes.
        #[command(flatten)]
        to: Destination,
    },
    /// Endpoints of the API catalogue
    #[command(after_help = "Example:\n  bailiwick --dev export endpoints endpoints.csv")]
    Endpoints {
        /// Where it goes.
        #[command(flatten)]
        to: Destination,
    },
}

impl Export {
    /// The file to write; none for standard output.
    pub fn file(&self) -> Option<&Path> {
        match self {
            Self::Org { file } => file.as_deref(),
            Self::Stores { to, .. }
            | Self::Users { to }
            | Self::Zones { to }
            | Self::Concepts { to }
            | Self::Tills { to }
            | Self::Endpoints { to } => to.file.as_deref(),
        }
    }
}
