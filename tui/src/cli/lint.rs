//! The lint: finds what the rules allow but is most likely a mistake, in the organisation or in a file. Findings are no
//! errors: the exit code is 0 unless nothing could be checked.

use std::collections::BTreeMap;
use std::path::Path;

use bailiwick_admin::import::ImportKind;
use bailiwick_policy::catalogue::authored;
use bailiwick_policy::impact::{among, counted};
use bailiwick_policy::lint::{
    CatalogueRow, Finding, Repeats, gathered, repeats_in, rows, standard_sets as sets_in_file,
    unknown_modules,
};
use serde_json::{Value, json};

use super::args::{Layout, LintVerb};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::input::{read_sets, read_table};
use super::out::Out;
use crate::api::Api;

/// Number of findings of one kind that are shown, unless all are asked for.
const OF_A_KIND_MAX: usize = 10;

/// Checks the organisation.
pub(crate) async fn org<A: Api>(
    context: &Context<'_, A>,
    all: bool,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let reply = context.api.lint(Some(context.org().await?)).await?;
    report(&reply.findings, &reply.counts, json!({"revision": reply.revision}), all, out)
}

/// Checks a file, without a cluster.
pub fn file(verb: &LintVerb, all: bool, out: &mut Out<'_>) -> Result<Exit, CliError> {
    match verb {
        LintVerb::Endpoints { file, layout } => endpoints(file, layout, all, out),
        LintVerb::PermissionSets { file, layout } => permission_sets(file, layout, all, out),
    }
}

/// Checks the permission sets of a file against the catalogue that this version ships with.
fn permission_sets(
    file: &Path,
    layout: &Layout,
    all: bool,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let known = authored();
    let mut merged = read_sets(file, layout, &known)?;
    merged.platform.sets.retain(|set| merged.sets.contains(&set.id));
    let mut findings = sets_in_file(&merged.platform);
    findings.extend(merged.platform.sets.iter().filter_map(|set| unknown_modules(&known, set)));
    findings.sort_by(|a, b| a.place.cmp(&b.place));
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    findings.iter().for_each(|finding| *counts.entry(finding.code.to_string()).or_default() += 1);
    if !out.json {
        let told = [
            counted(merged.rows as u64, "row"),
            counted(merged.headings as u64, "heading"),
            counted(merged.sets.len() as u64, "set"),
        ];
        out.line(&told.join(", "))?;
        out.line("")?;
    }
    let more = json!({"file": shown(file), "rows": merged.rows, "headings": merged.headings, "sets": merged.sets.len()});
    report(&findings, &counts, more, all, out)
}

fn endpoints(file: &Path, layout: &Layout, all: bool, out: &mut Out<'_>) -> Result<Exit, CliError> {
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
    let findings = rows(&catalogue);
    let mut counts: BTreeMap<String, u64> = BTreeMap::new();
    for finding in &findings {
        *counts.entry(finding.code.to_string()).or_default() += 1;
    }
    let Repeats { endpoints, exact, normalised } = repeats_in(&catalogue);
    if !out.json {
        out.line(&format!(
            "{}, {}; {exact} of them repeated letter by letter, {normalised} once normalised",
            counted(catalogue.len() as u64, "row"),
            counted(endpoints, "endpoint"),
        ))?;
        out.line("")?;
    }
    let repeats = json!({"endpoints": endpoints, "repeated_exactly": exact, "repeated_once_normalised": normalised});
    report(
        &findings,
        &counts,
        json!({"file": shown(file), "rows": catalogue.len(), "repeats": repeats}),
        all,
        out,
    )
}

fn shown(file: &Path) -> String {
    file.display().to_string()
}

fn report(
    findings: &[Finding],
    counts: &BTreeMap<String, u64>,
    more: Value,
    all: bool,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let total: u64 = counts.values().sum();
    if out.json {
        let findings: Vec<Value> = findings
            .iter()
            .map(|f| json!({"code": f.code, "place": f.place, "text": f.text}))
            .collect();
        let mut value = json!({"findings": findings, "counts": counts, "total": total});
        if let (Value::Object(fields), Value::Object(more)) = (&mut value, more) {
            fields.extend(more);
        }
        out.value(&value)?;
        return Ok(Exit::Done);
    }
    if findings.is_empty() {
        out.note("nothing found")?;
        return Ok(Exit::Done);
    }
    let mut of_a_kind: BTreeMap<&str, usize> = BTreeMap::new();
    let mut shown = 0;
    let mut cells: Vec<Vec<String>> = Vec::new();
    for one in gathered(findings) {
        let seen = of_a_kind.entry(one.code).or_default();
        *seen += 1;
        if all {
            cells.extend(
                one.places.iter().map(|place| {
                    vec![one.code.to_owned(), (*place).to_owned(), one.text.to_owned()]
                }),
            );
        } else if *seen <= OF_A_KIND_MAX {
            cells.push(vec![
                one.code.to_owned(),
                among(&one.places, one.places.len() as u64),
                one.text.to_owned(),
            ]);
        } else {
            continue;
        }
        shown += one.places.len();
    }
    out.table(&["code", "place", "finding"], &cells)?;
    let left = total.saturating_sub(shown as u64);
    if left > 0 {
        out.line(&format!("and {left} more of these kinds: --all shows each, and so does --json"))?;
    }
    out.line("")?;
    let cells: Vec<Vec<String>> =
        counts.iter().map(|(code, count)| vec![code.clone(), count.to_string()]).collect();
    out.table(&["code", "count"], &cells)?;
    Ok(Exit::Done)
}
