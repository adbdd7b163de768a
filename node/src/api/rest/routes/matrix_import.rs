//! The import of a permission matrix.

use bailiwick_admin::import::Layout;
use bailiwick_admin::import::matrix::{Axis, EmptyRows, MatrixOptions};
use bailiwick_admin::import::matrix_change::{KINDS, NameOptions};
use bailiwick_policy::report::matrix::{MatrixAnswers, Resolution};
use schemars::JsonSchema;
use serde::Deserialize;

use super::formats::{self, CsvLayout};
use super::rules::parse_each;
use crate::api::rest::types::Time;
use crate::api::rest::write::FileWritten;
use crate::api::rest::{Api, Call, Org, Problem, Query, Write};
use crate::service::{FileError, UPLOAD_BYTES_MAX};

pub fn register(api: &mut Api) {
    let path = "/v1/orgs/{org}/imports/matrix";
    formats::consumes_table(&mut api.post(
        path,
        "importMatrix",
        "Import a permission matrix",
        post,
    ))
    .description(
        "The file is a grid, or has one row for each grant. What it does not mention stays. An \
             unclear mark, an unknown name or a conflict fails the request, and the error names \
             the parameters that settle it.",
    )
    .body_limit(UPLOAD_BYTES_MAX);
}

#[derive(Deserialize, JsonSchema)]
struct MatrixParameters {
    /// The matrix, named by what holds the grants. By default it is detected from the names.
    #[schemars(extend("enum" = KINDS.map(|(name, _)| name)))]
    kind: Option<String>,
    /// Whether the roles, groups or sets are the columns or the rows of a grid.
    roles_in: Option<Axis>,
    /// `MARK=MEANING` says what a mark means: `yes`, `no`, `skip`, or a known mark such as `RW`.
    #[serde(default)]
    mark: Vec<String>,
    /// Whether rows without marks are sections, or permissions that nobody has.
    empty_rows: Option<EmptyRows>,
    /// `NAME=EXISTING` reads a name in the file as that of an existing object.
    #[serde(default)]
    r#match: Vec<String>,
    /// An unknown name whose group, set, control, role or scope is created.
    #[serde(default)]
    create: Vec<String>,
    /// `NAME=NEW` creates it under another name.
    #[serde(default)]
    create_as: Vec<String>,
    /// A row or column whose cells are ignored.
    #[serde(default)]
    skip: Vec<String>,
    /// Creates all unknown groups, sets, controls, roles and scopes.
    #[serde(default)]
    create_unknown: bool,
    /// Skips the unknown names that are not created.
    #[serde(default)]
    skip_unknown: bool,
    /// What to do with cells that both the file and someone else have changed since the export.
    conflicts: Option<Conflicts>,
    /// When the file was exported, if it does not record that.
    exported_at: Option<Time>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "MatrixConflicts")]
enum Conflicts {
    Keep,
    Overwrite,
}

impl MatrixParameters {
    fn answers(&self) -> Result<MatrixAnswers, Problem> {
        let kind = |given: &String| {
            let found = KINDS.into_iter().find(|(name, _)| name == given);
            let expected = format!("must be one of {}", KINDS.map(|(name, _)| name).join(", "));
            found.map(|(_, kind)| kind).ok_or_else(|| Problem::invalid("kind", expected))
        };
        let Self { r#match: matches, create, create_as, skip, .. } = self;
        let names = NameOptions { matches, create, create_as, skip };

        Ok(MatrixAnswers {
            kind: self.kind.as_ref().map(kind).transpose()?,
            names: names.parse().map_err(FileError::from)?,
            create_unknown: self.create_unknown,
            skip_unknown: self.skip_unknown,
            conflicts: self.conflicts.map(|conflicts| match conflicts {
                Conflicts::Keep => Resolution::Keep,
                Conflicts::Overwrite => Resolution::Overwrite,
            }),
            exported_at: self.exported_at.as_ref().map(|time| time.0),
        })
    }
}

async fn post(
    call: Call,
    Org(org): Org,
    Query(layout): Query<CsvLayout>,
    Query(parameters): Query<MatrixParameters>,
    write: Write,
) -> Result<FileWritten, Problem> {
    let layout = Layout { deferral: write.deferral(), ..layout.parse()? };
    let answers = parameters.answers()?;
    let options = MatrixOptions {
        marks: parse_each("mark", &parameters.mark)?,
        roles_in: parameters.roles_in,
        empty_rows: parameters.empty_rows,
    };

    let file = call.body().clone();
    let plan =
        call.service().plan_matrix(call.caller(), org.clone(), file, layout, options, answers);
    write.submit_file(&org, plan).await
}
