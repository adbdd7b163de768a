//! The `policy lint` command: finds what the rules allow but is probably a mistake, in an
//! organisation or in a file. Findings are not errors, so the exit code is 0.

use std::collections::BTreeMap;
use std::path::Path;

use bailiwick_admin::import::ImportKind;
use bailiwick_admin::policy_file;
use bailiwick_admin::results::lint::{LintReport, LintSource};
use bailiwick_admin::yaml::Budget;
use bailiwick_policy::catalogue::authored;
use bailiwick_policy::impact::{among, counted};
use bailiwick_policy::lint::{self, CatalogueRow};
use bailiwick_rpc::call::LintRequest;
use serde::Serialize;

use crate::args::{LayoutFlags, LintVerb};
use crate::context::Context;
use crate::context::built_ins::BuiltIns;
use crate::exit::CliError;
use crate::input::document::read_document;
use crate::input::{file_error, read_sets, read_table};
use crate::output::render::{Render, Text};

/// Maximum number of rows for each code, unless `--all` is given.
const ROWS_PER_CODE_MAX: usize = 10;

/// The result of `policy lint`.
#[derive(Serialize)]
pub(crate) struct LintView {
    #[serde(flatten)]
    report: LintReport,
    /// Whether every finding gets its own row.
    #[serde(skip)]
    all: bool,
}

/// Checks the organisation.
pub(crate) async fn org(
    context: &Context<'_>,
    all: bool,
    built_in: bool,
) -> Result<LintView, CliError> {
    let built_ins = BuiltIns::all_if(built_in || context.common.json);
    let reply = built_ins.call(context.api, LintRequest::new(Some(context.org().await?))).await?;
    let source = LintSource::Org { revision: reply.revision };
    Ok(LintView { report: LintReport::new(source, reply.findings, reply.counts), all })
}

/// Checks a file, without a cluster.
pub(crate) fn file(verb: &LintVerb, all: bool) -> Result<LintView, CliError> {
    let report = match verb {
        LintVerb::Policy { file } => policy(file)?,
        LintVerb::Endpoints { file, layout } => endpoints(file, layout)?,
        LintVerb::PermissionSets { file, layout } => permission_sets(file, layout)?,
    };
    Ok(LintView { report, all })
}

/// Reads a policy file. Whether the objects that it refers to exist depends on the cluster.
fn policy(file: &Path) -> Result<LintReport, CliError> {
    policy_file::load(&read_document(file)?, Budget::LOCAL)
        .and_then(|source| source.check_placeholders(|_| false))
        .map_err(|error| file_error(file, error))?;
    Ok(LintReport::complete(LintSource::Policy { file: file.display().to_string() }, Vec::new()))
}

/// Checks permission sets against the catalogue that this version ships with.
fn permission_sets(file: &Path, layout: &LayoutFlags) -> Result<LintReport, CliError> {
    let known = authored();
    let mut merged = read_sets(file, layout, &known)?;
    merged.platform.sets.retain(|set| merged.sets.contains(&set.id));
    let mut findings = lint::standard_sets(&merged.platform);
    findings
        .extend(merged.platform.sets.iter().filter_map(|set| lint::unknown_modules(&known, set)));
    findings.sort_by(|a, b| a.place.cmp(&b.place));
    let source = LintSource::PermissionSets {
        file: file.display().to_string(),
        rows: merged.rows,
        headings: merged.headings,
        sets: merged.sets.len(),
    };
    Ok(LintReport::complete(source, findings))
}

fn endpoints(file: &Path, layout: &LayoutFlags) -> Result<LintReport, CliError> {
    let table = read_table(file, ImportKind::Endpoints.columns(), "endpoints", layout)?;
    let catalogue: Vec<CatalogueRow> = table
        .records
        .iter()
        .map(|record| {
            let cell = |column: &str| table.cell(record, column).to_owned();
            CatalogueRow {
                line: record.line,
                method: cell("method"),
                path: cell("path"),
                resource: Some(cell("resource")).filter(|name| !name.is_empty() && name != "-"),
            }
        })
        .collect();
    let source = LintSource::Endpoints {
        file: file.display().to_string(),
        rows: catalogue.len(),
        repeats: lint::repeats_in(&catalogue).into(),
    };
    Ok(LintReport::complete(source, lint::rows(&catalogue)))
}

impl Render for LintView {
    fn render(&self, text: &mut Text) {
        let LintReport { source, findings, counts, total } = &self.report;
        if let Some(summary) = file_summary(source) {
            text.line(summary);
            text.line("");
        }
        if findings.is_empty() {
            return text.note("no findings");
        }
        let mut rows_per_code: BTreeMap<&str, usize> = BTreeMap::new();
        let (mut rows, mut shown) = (Vec::new(), 0);
        for group in lint::gathered(findings) {
            let row = |place: String| vec![group.code.to_owned(), place, group.text.to_owned()];
            let count = rows_per_code.entry(group.code).or_default();
            *count += 1;
            if self.all {
                rows.extend(group.places.iter().map(|place| row((*place).to_owned())));
            } else if *count <= ROWS_PER_CODE_MAX {
                rows.push(row(among(&group.places, group.places.len() as u64)));
            } else {
                continue;
            }
            shown += group.places.len() as u64;
        }
        text.table(&["code", "place", "finding"], rows);
        let hidden = total.saturating_sub(shown);
        if hidden > 0 {
            text.line(format!(
                "and {hidden} more with these codes: use --all or --json to list every finding"
            ));
        }
        text.line("");
        let rows = counts.iter().map(|(code, count)| vec![code.clone(), count.to_string()]);
        text.table(&["code", "count"], rows);
    }
}

fn file_summary(source: &LintSource) -> Option<String> {
    match source {
        LintSource::Org { .. } | LintSource::Policy { .. } => None,
        LintSource::Endpoints { rows, repeats, .. } => Some(format!(
            "{}, {}; duplicates: {} exact, {} after normalisation",
            counted(*rows as u64, "row"),
            counted(repeats.endpoints, "endpoint"),
            repeats.repeated_exactly,
            repeats.repeated_once_normalised,
        )),
        LintSource::PermissionSets { rows, headings, sets, .. } => Some(format!(
            "{}, {}, {}",
            counted(*rows as u64, "row"),
            counted(*headings as u64, "heading"),
            counted(*sets as u64, "set"),
        )),
    }
}
