//! Finds the endpoints that an earlier version of a document had, and this one has not.
//!
//! An endpoint does not record its document. It counts as this API's if it lies below the base path
//! and its resource has the `--resource-prefix`. Without either, the document must use its
//! resource.

use std::collections::HashSet;
use std::sync::Arc;

use bailiwick_policy::command::{Command, EndpointRow};
use bailiwick_policy::ids::{OrgCode, ResourceId};
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_policy::object::{Delta, Endpoint, Object};

use super::Options;

/// Selects from the endpoints that no row names. `operations` are the rows' places in the document.
pub(super) fn find<'a>(
    others: impl Iterator<Item = &'a Arc<Endpoint>>,
    rows: &[EndpointRow],
    operations: &[String],
    options: &Options,
) -> Vec<Arc<Endpoint>> {
    let bases = rows.iter().zip(operations).map(|(row, place)| base_path(&row.path, place));
    let bases: HashSet<String> = bases.filter(|base| base != "/").collect();
    let resources: HashSet<_> = rows.iter().filter_map(|row| row.resource.value()).collect();

    let mut found: Vec<_> = others
        .filter(|endpoint| belongs_to_api(endpoint, &bases, &resources, options))
        .cloned()
        .collect();
    found.sort_by(|a, b| a.id.cmp(&b.id));
    found
}

/// `bases` and `resources` are those that the document uses.
fn belongs_to_api(
    endpoint: &Endpoint,
    bases: &HashSet<String>,
    resources: &HashSet<&ResourceId>,
    options: &Options,
) -> bool {
    let resource = endpoint.resource.as_ref();
    let is_below = bases.iter().any(|base| endpoint.template.starts_with(base));

    match &options.resource_prefix {
        Some(prefix) => {
            resource.is_some_and(|it| it.as_str().starts_with(prefix))
                && (is_below || bases.is_empty())
        }
        None if bases.is_empty() => resource.is_some_and(|it| resources.contains(it)),
        None => is_below,
    }
}

/// The segments that a row's path has before those of its operation, between slashes.
fn base_path(path: &str, operation: &str) -> String {
    let own = operation.split('/').skip(1).filter(|segment| !segment.is_empty()).count();
    let mut segments: Vec<&str> = path.split('/').filter(|segment| !segment.is_empty()).collect();
    segments.truncate(segments.len().saturating_sub(own));
    segments.into_iter().flat_map(|segment| ["/", segment]).chain(["/"]).collect()
}

/// The commands that remove endpoints, unless they have changed meanwhile.
pub(super) fn removals(endpoints: &[Arc<Endpoint>], org: &OrgCode, force: bool) -> Vec<Command> {
    let removal =
        |it: &Arc<Endpoint>| Delta { before: Some(Object::Endpoint(it.clone())), after: None };
    let command = |chunk: &[_]| Command::Apply {
        org: org.clone(),
        changes: chunk.iter().map(removal).collect(),
    };
    endpoints.chunks(IMPORT_ROWS_MAX).map(|chunk| command(chunk).with_force(force)).collect()
}
