//! Arguments that select the stores and applications whose recorded calls are read.

use bailiwick_policy::ids::{ApplicationId, StoreCode};
use bailiwick_policy::report::calls::CallerSelection;
use bailiwick_policy::selector::Selector;
use clap::Args;

use crate::time::{TimeSpec, parse_past};

/// Callers that are named, or selected by conditions.
#[derive(Args, Clone, PartialEq, Eq, Debug, Default)]
pub struct CallerArgs {
    /// Store codes; the calls of a store include those of its tills
    #[arg(value_name = "STORE")]
    pub stores: Vec<StoreCode>,
    /// Select the stores that match a selector; `store list --help` has the syntax
    #[arg(long = "where", value_name = "SELECTOR")]
    pub selector: Option<Selector>,
    /// Select the stores and applications that have this access group; with --where, only the
    /// stores that match both
    #[arg(long, value_name = "GROUP")]
    pub group: Option<String>,
    /// Application ID (repeatable)
    #[arg(long = "application", value_name = "ID")]
    pub applications: Vec<ApplicationId>,
}

impl CallerArgs {
    /// The selection for the node to resolve.
    pub fn selection(&self) -> CallerSelection {
        CallerSelection {
            stores: self.stores.clone(),
            applications: self.applications.clone(),
            selector: self.selector.as_ref().map(ToString::to_string),
            group: self.group.clone(),
        }
    }
}

/// Arguments of `audit calls`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct Calls {
    /// The callers.
    #[command(flatten)]
    pub callers: CallerArgs,
    /// Start of the period: a day (2027-03-26, yesterday), a day with a time, or a duration ago
    /// (30m, 2h, 7d), optionally with a time zone [default: 30d]
    #[arg(long, value_name = "TIME", value_parser = parse_past)]
    pub since: Option<TimeSpec>,
}
