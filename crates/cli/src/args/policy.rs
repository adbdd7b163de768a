//! The subcommands about the policy as a whole.

use clap::Subcommand;

use super::{AnyMatrix, Apply, Compare, Diff, ExclusionVerb, Lint, TestFiles};

/// Subcommands of `policy`.
#[derive(Subcommand, Clone, PartialEq, Eq, Debug)]
pub enum PolicyVerb {
    /// Apply a YAML policy file to the organisation (`policy apply FILE --dry-run` shows the
    /// changes first)
    #[command(
        after_help = "Examples:\n  bailiwick --dev export org acme.yaml\n  bailiwick --dev policy apply acme.yaml --prune --dry-run\n  bailiwick --dev policy apply acme.yaml\n  bailiwick --dev policy apply acme.yaml --expect 3f2a9c"
    )]
    Apply(Apply),
    /// Show how the policy differs between two revisions, or from a policy file
    #[command(
        after_help = "Examples:\n  bailiwick --dev policy diff 40 42\n  bailiwick --dev policy diff --file acme.yaml --prune --exit-code"
    )]
    Diff(Diff),
    /// Run the access checks in test files, and fail if any decision is unexpected
    ///
    /// The checks are linearizable, unless --at gives another level.
    #[command(after_help = "\
Test file format:
  tests:
    - subject: till:north-7/t1
      action: POST /v2/customers
      expect: permit
    - subject: user:ann
      action: Member Care/Customer PII=view
      place: zone:south
      expect: deny
      reason: out_of_scope

Examples:
  bailiwick --dev policy test access.yaml
  bailiwick --dev policy test access.yaml tills.yaml --if 'policy apply acme.yaml --prune'")]
    Test(TestFiles),
    /// Find valid but probably mistaken policy in the organisation or in a file
    #[command(
        after_help = "Examples:\n  bailiwick --dev policy lint\n  bailiwick policy lint endpoints endpoints.tsv --map resource=access_group_resource"
    )]
    Lint(Lint),
    /// Show a permission matrix as a table, CSV or JSON
    #[command(subcommand, arg_required_else_help = true)]
    Matrix(AnyMatrix),
    /// Compare two subjects' access, including its conditions, at one revision
    #[command(
        after_help = "Examples:\n  bailiwick --dev policy compare bob ann\n  bailiwick --dev policy compare till:north-7/t1 till:north-1/t1 --json"
    )]
    Compare(Compare),
    /// Manage exclusions: permission sets, user groups and roles of which nobody may hold two
    #[command(subcommand, arg_required_else_help = true)]
    Exclusion(ExclusionVerb),
}
