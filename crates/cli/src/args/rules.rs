//! Arguments for rules and opening hours.

use bailiwick_policy::condition::{Date, Decimal, RuleTest};
use bailiwick_policy::ids::RuleId;
use bailiwick_policy::model::access_rule::RuleAction;
use clap::{ArgGroup, Args, Subcommand};

use super::PlaceName;
use crate::time::{TimeSpec, parse_ahead, parse_calendar_day, parse_until};

/// Subcommands of `rule`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum RuleVerb {
    /// Create a rule, which permits an action to a user group's members and to owners
    #[command(after_help = "\
Tests:
  resource.amount in 0..50          A number within two inclusive bounds
  resource.currency = GBP           A property compared with a constant
  resource.amount <= resource.paid  Two numbers compared; an upper limit needs a lower one too
  creator != subject                The subject did not create the resource
  context.cashier != subject        A property names someone other than the subject
  store is open                     The request's store is open: see `store hours set`

Rules only permit. To give one place a lower or higher limit, use `rule limit`.

Examples:
  bailiwick --dev rule create desk-refund --group 'Service desk' --allow refund/issue --if 'resource.amount in 0..50' --if 'store is open'
  bailiwick --dev check bob refund/issue amount=20 --place north-7")]
    Create(NewRule),
    /// Change the given parts of a rule, and keep the others
    ///
    /// --if, --place and --except-place give a whole list. One that omits a condition needs --no-if
    /// too, and one that omits an exception needs --no-except-place.
    #[command(after_help = "\
Examples:
  bailiwick --dev rule edit desk-refund --up-to 80
  bailiwick --dev rule edit desk-refund --add-if 'creator != subject' --remove-if 'store is open'
  bailiwick --dev rule edit desk-refund --place org --no-except-place --no-until --dry-run")]
    Edit(EditRule),
    /// Give one place its own highest amount, and keep the rule's other conditions
    ///
    /// A store's own limit wins, and otherwise that of the nearest zone or concept. A limit with an
    /// end overrides the place's lasting one. Later edits of the rule apply at the place too.
    #[command(after_help = "\
Examples:
  bailiwick --dev rule limit desk-refund --place store:north-7 --up-to 20
  bailiwick --dev rule limit desk-refund --place zone:north --up-to 120 --from 7d --until 14d
  bailiwick --dev rule limit desk-refund --place store:north-7 --remove")]
    Limit(LimitRule),
    /// List rules with their local limits, including those that have expired or start later
    #[command(
        after_help = "Example:\n  bailiwick --dev rule list --allow refund --place store:north-7"
    )]
    List(ListRules),
    /// Show a rule with its local limits
    #[command(after_help = "Example:\n  bailiwick --dev rule show desk-refund")]
    Show {
        /// Rule ID
        id: RuleId,
    },
    /// Copy a rule with its local limits to another organisation or cluster
    #[command(after_help = "\
Examples:
  bailiwick --dev rule copy desk-refund --to-org outlet --dry-run
  bailiwick --profile staging rule copy desk-refund --to-profile production")]
    Copy(super::CopyArgs),
    /// Remove a rule with its local limits
    #[command(after_help = "Example:\n  bailiwick --dev rule remove desk-refund --dry-run")]
    Remove {
        /// Rule ID
        id: RuleId,
    },
}

/// Arguments of `rule create`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct NewRule {
    /// Rule ID, such as till-refund
    pub id: RuleId,
    /// User group whose members hold the rule, by ID or name
    #[arg(long)]
    pub group: String,
    /// Action to permit, under your own names, such as refund/issue
    #[arg(long, value_name = "TYPE/ACTION")]
    pub allow: RuleAction,
    #[command(flatten)]
    pub limits: RuleLimits,
}

/// The conditions, places and period that limit a rule.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct RuleLimits {
    /// Condition that must hold, such as 'resource.amount in 0..50' (repeatable)
    #[arg(long = "if", value_name = "CONDITION")]
    pub tests: Vec<RuleTest>,
    /// Place at which the rule applies, including its descendants: org (the default for `create`),
    /// zone:CODE, concept:CODE or store:CODE (repeatable)
    #[arg(long = "place", value_name = "PLACE", value_delimiter = ',')]
    pub places: Vec<PlaceName>,
    /// Place at whose stores the rule does not apply; requests must then name a store (repeatable)
    #[arg(long = "except-place", value_name = "PLACE", value_delimiter = ',')]
    pub except: Vec<PlaceName>,
    /// Start of the rule: a day, a day with a time, or a duration from now (8h, 7d), optionally
    /// with a time zone [default zone: that of the stores concerned]
    #[arg(long, value_name = "TIME", value_parser = parse_ahead)]
    pub from: Option<TimeSpec>,
    /// Expiry of the rule, in the same formats as --from; a date includes that whole day
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    pub until: Option<TimeSpec>,
}

/// Arguments of `rule edit`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct EditRule {
    /// Rule ID
    pub id: RuleId,
    /// New user group, by ID or name
    #[arg(long)]
    pub group: Option<String>,
    /// New action, such as refund/issue
    #[arg(long, value_name = "TYPE/ACTION")]
    pub allow: Option<RuleAction>,
    #[command(flatten)]
    pub limits: RuleLimits,
    /// Change only the highest amount; for one place, use `rule limit`
    #[arg(long, value_name = "AMOUNT", value_parser = parse_amount, conflicts_with_all = ["tests", "no_if", "places"])]
    pub up_to: Option<Decimal>,
    /// Add a condition, and keep the others (repeatable)
    #[arg(long, value_name = "CONDITION", conflicts_with_all = ["tests", "no_if"])]
    pub add_if: Vec<RuleTest>,
    /// Remove a condition, and keep the others (repeatable)
    #[arg(long, value_name = "CONDITION", value_parser = RuleTest::parse_stored, conflicts_with_all = ["tests", "no_if"])]
    pub remove_if: Vec<RuleTest>,
    /// Remove all conditions other than those given with --if
    #[arg(long)]
    pub no_if: bool,
    /// Remove all exceptions other than those given with --except-place
    #[arg(long)]
    pub no_except_place: bool,
    /// Remove the start
    #[arg(long, conflicts_with = "from")]
    pub no_from: bool,
    /// Remove the expiry
    #[arg(long, conflicts_with = "until")]
    pub no_until: bool,
}

/// Arguments of `rule limit`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct LimitRule {
    /// ID of the rule that has the general limit
    pub id: RuleId,
    /// Place: zone:CODE, concept:CODE or store:CODE
    #[arg(long, value_name = "PLACE")]
    pub place: PlaceName,
    /// Highest amount at that place
    #[arg(long, value_name = "AMOUNT", value_parser = parse_amount, required_unless_present = "remove")]
    pub up_to: Option<Decimal>,
    /// Remove the place's limits, or only those with the given --from and --until
    #[arg(long, conflicts_with = "up_to")]
    pub remove: bool,
    /// Start of the limit: a day, a day with a time, or a duration from now
    #[arg(long, value_name = "TIME", value_parser = parse_ahead)]
    pub from: Option<TimeSpec>,
    /// End of the limit, in the same formats as --from; a date includes that whole day
    #[arg(long, value_name = "TIME", value_parser = parse_until)]
    pub until: Option<TimeSpec>,
}

/// Arguments of `rule list`.
#[derive(Args, Clone, PartialEq, Eq, Debug)]
pub struct ListRules {
    /// List only the rules of this user group, by ID or name
    #[arg(long)]
    pub group: Option<String>,
    /// List only the rules for this type of resource or this action: refund or refund/issue
    #[arg(long, value_name = "TYPE[/ACTION]")]
    pub allow: Option<String>,
    /// List only the rules that this user holds at some place, now or later
    #[arg(long, value_name = "ID")]
    pub user: Option<String>,
    /// List only the rules that apply somewhere within this place
    #[arg(long, value_name = "PLACE")]
    pub place: Option<PlaceName>,
}

/// Subcommands of `store hours`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum HoursVerb {
    /// Replace the weekly hours of a place, or its hours on one date
    #[command(group(ArgGroup::new("opening").required(true).args(["open", "closed"])))]
    #[command(after_help = "\
A store uses the nearest hours for the date, and otherwise the nearest weekly hours: its own, those
of its zones, then those of `org`. Times are in the store's time zone. A store without hours or
without a time zone is closed. A window that passes midnight belongs to its first day.

Examples:
  bailiwick --dev store hours set zone:north --open 'Mon-Sat 08:00-20:00' --open 'Sun 10:00-16:00'
  bailiwick --dev store hours set store:north-7 --date 2027-12-24 --open 08:00-12:00
  bailiwick --dev store hours set org --date 2027-12-25 --closed")]
    Set {
        /// Place: a code, org, zone:CODE or store:CODE
        place: PlaceName,
        /// Set the hours on this date instead of the weekly hours
        #[arg(long, value_name = "DATE", value_parser = parse_calendar_day)]
        date: Option<Date>,
        /// Window in which the place is open: 'Mon-Sat 08:00-20:00', 24/7, or 08:00-12:00 with --date
        /// (repeatable)
        #[arg(long, value_name = "WINDOW")]
        open: Vec<String>,
        /// Close the place on the date, or all week
        #[arg(long)]
        closed: bool,
    },
    /// List all opening hours, or those in effect at a place, including the inherited ones
    #[command(
        after_help = "Examples:\n  bailiwick --dev store hours list\n  bailiwick --dev store hours list store:north-7"
    )]
    List {
        /// Place: a code, org, zone:CODE or store:CODE
        place: Option<PlaceName>,
        /// Leave out the hours that the place inherits
        #[arg(long, requires = "place")]
        own: bool,
    },
    /// Remove the weekly hours of a place, or its hours on one date; inherited hours then apply
    #[command(
        after_help = "Example:\n  bailiwick --dev store hours remove store:north-7 --date 2027-12-24 --dry-run"
    )]
    Remove {
        /// Place: a code, org, zone:CODE or store:CODE
        place: PlaceName,
        /// Remove the hours on this date instead of the weekly hours
        #[arg(long, value_name = "DATE", value_parser = parse_calendar_day)]
        date: Option<Date>,
    },
}

pub fn parse_amount(text: &str) -> Result<Decimal, &'static str> {
    text.parse().map_err(|()| "expected a number such as 50 or 49.99, without a currency")
}
