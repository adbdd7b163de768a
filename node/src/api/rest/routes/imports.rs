//! Imports of CSV files and OpenAPI documents, and exports of the same rows.

use axum::http::StatusCode;
use axum::response::Response;
use bailiwick_admin::export::ExportKind;
use bailiwick_admin::import::openapi::{Options, parse_path, parse_prefix};
use bailiwick_admin::import::{
    DateOrder, ImportKind, LabelOptions, Layout, OptionSyntax, PlaceOptions, Provider, SyncOptions,
    UserOptions,
};
use bailiwick_policy::ids::GroupId;
use bailiwick_policy::report::list::GroupFilter;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::formats::{self, CSV, CsvLayout, TableOutput};
use super::rules::parse_each;
use crate::api::rest::table::JSON;
use crate::api::rest::types::Where;
use crate::api::rest::write::{Confirmation, FileWritten};
use crate::api::rest::{Api, Call, Consistency, Org, Path, Problem, Query, Valid, Write};
use crate::service::UPLOAD_BYTES_MAX;

pub fn register(api: &mut Api) {
    let path = "/v1/orgs/{org}/imports/csv/{kind}";
    let summary = "Import a CSV file or a workbook";
    formats::consumes_table(&mut api.post(path, "importCsv", summary, import_csv))
        .description("Nothing is applied unless every row is valid.")
        .body_limit(UPLOAD_BYTES_MAX);
    let path = "/v1/orgs/{org}/imports/openapi";
    let summary = "Import an OpenAPI document";
    formats::consumes_document(&mut api.post(path, "importOpenApi", summary, import_openapi))
        .description("Its operations become endpoints. The node follows only local references.")
        .body_limit(UPLOAD_BYTES_MAX);
    let summary = "Export rows in the format of their import";
    let mut operation = api.get("/v1/orgs/{org}/exports/{kind}", "exportRows", summary, export);
    operation.returns::<Vec<Map<String, Value>>>(StatusCode::OK, "The rows.", &[]);
    formats::produces(&mut operation, CSV, "");
}

#[derive(Deserialize, JsonSchema)]
struct ImportPath {
    /// What the rows describe.
    kind: ImportedRows,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum ImportedRows {
    Endpoints,
    Zones,
    Concepts,
    Stores,
    Tills,
    Allocations,
    Users,
}

#[derive(Deserialize, JsonSchema)]
struct RowOptions {
    /// For users, the system whose headers the file has. By default it is detected from the header.
    provider: Option<Provider>,
    /// Resumes the suspended users that the file lists as active.
    #[serde(default)]
    reactivate: bool,
    /// For users, the order of day and month. By default it is inferred from the dates.
    date_order: Option<DateOrder>,
    /// For users, reads columns such as `Store`, `Group` and `End date`.
    #[serde(default)]
    staff_list: bool,
    /// For users, the time zone of the dates: an IANA name, `UTC`, or `local` for each store's own.
    /// The default is `local`.
    time_zone: Option<String>,
    /// For users, makes the file the truth about the people in it, and ends their other jobs.
    #[serde(default)]
    sync: bool,
    /// In a sync, what happens to the staff of the stores in `where` whom the file does not list.
    missing: Option<Missing>,
    /// With `missing`, selects the stores whose staff the file lists.
    r#where: Option<Where>,
    /// In a sync, a user group from which nobody is removed.
    #[serde(default)]
    keep_group: Vec<String>,
    /// A sync stops if more people would leave. The default is 5, or a tenth of the staff if that is
    /// more.
    max_leavers: Option<u64>,
    /// For stores, reads opening hours from a column for each day, such as `Monday`.
    #[serde(default)]
    daily_hours: bool,
    /// For stores, `NAME=ZONE` says which time zone a name such as `EST` means.
    #[serde(default)]
    time_zone_alias: Vec<String>,
    /// For stores, `HEADER` or `KEY=HEADER` keeps a column as a label.
    #[serde(default)]
    label: Vec<String>,
    /// For stores, keeps every column that is neither read nor ignored as a label.
    #[serde(default)]
    all_labels: bool,
    /// For stores, zones and concepts, makes each missing code from the name.
    #[serde(default)]
    code_from_name: bool,
    /// For stores, creates the zones that do not exist yet.
    #[serde(default)]
    create_zones: bool,
    /// For stores, creates the concepts that do not exist yet.
    #[serde(default)]
    create_concepts: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Missing {
    Suspend,
}

impl RowOptions {
    fn for_users(&self) -> Result<UserOptions, Problem> {
        let time_zone = self.time_zone.as_deref().map(str::parse).transpose();
        Ok(UserOptions {
            provider: self.provider,
            reactivate: self.reactivate,
            date_order: self.date_order,
            staff_list: self.staff_list,
            time_zone: time_zone.map_err(|cause: String| Problem::invalid("time_zone", cause))?,
            sync: self.for_sync()?,
        })
    }

    fn for_sync(&self) -> Result<Option<SyncOptions>, Problem> {
        let suspend_missing = match (&self.missing, &self.r#where) {
            (Some(Missing::Suspend), Some(selector)) => Some(selector.0.as_str().to_owned()),
            (Some(_), None) => return Err(Problem::invalid("missing", "requires `where`")),
            (None, Some(_)) => return Err(Problem::invalid("where", "requires `missing`")),
            (None, None) => None,
        };

        let options = SyncOptions {
            suspend_missing,
            keep_groups: self.keep_group.clone(),
            max_leavers: self.max_leavers,
        };
        if !self.sync && options != SyncOptions::default() {
            let cause = "must be true for `missing`, `keep_group` and `max_leavers`";
            return Err(Problem::invalid("sync", cause));
        }
        Ok(self.sync.then_some(options))
    }
}

#[derive(Deserialize, JsonSchema)]
struct OpenApiMapping {
    /// Precedes every path; `/` for none. The default is the path of the first server.
    base_path: Option<String>,
    /// POST operations at or below this path get the level Read.
    #[serde(default)]
    read_prefix: Vec<String>,
    /// Precedes the name of every resource.
    resource_prefix: Option<String>,
    /// Opens the operations that need no credentials to everyone, and closes those that need some.
    #[serde(default)]
    open_anonymous: bool,
    /// Removes the endpoints of this API that the document no longer has.
    #[serde(default)]
    prune: bool,
    /// Prunes an endpoint even if a broader one would then permit its calls.
    #[serde(default)]
    force: bool,
    /// Lets endpoints join the resources of another API, whose grants then apply to them.
    #[serde(default)]
    share_resources: bool,
}

impl OpenApiMapping {
    fn parse(self) -> Result<Options, Problem> {
        let base_path = self.base_path.as_deref().map(parse_path).transpose();
        let read_prefixes: Result<_, _> =
            self.read_prefix.iter().map(|path| parse_path(path)).collect();
        let prefix = self.resource_prefix.as_deref().map(parse_prefix).transpose();
        Ok(Options {
            base_path: base_path.map_err(|cause| Problem::invalid("base_path", cause))?,
            read_prefixes: read_prefixes.map_err(|cause| Problem::invalid("read_prefix", cause))?,
            resource_prefix: prefix.map_err(|cause| Problem::invalid("resource_prefix", cause))?,
            open_anonymous: self.open_anonymous,
            prune: self.prune,
            force: self.force,
            share_resources: self.share_resources,
        })
    }
}

#[derive(Deserialize, JsonSchema)]
struct ExportPath {
    /// What the rows describe. Stores include their allocations.
    kind: ExportedRows,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum ExportedRows {
    Endpoints,
    Zones,
    Concepts,
    Stores,
    Tills,
    Users,
}

#[derive(Deserialize, JsonSchema)]
struct ExportFilter {
    /// Exports only the stores whose effective access group has this ID.
    group: Option<Valid<GroupId>>,
    /// For users, adds the direct and inherited permission sets. An import does not read them.
    #[serde(default)]
    with_sets: bool,
    /// Exports only the stores or tills that match this selector.
    r#where: Option<Where>,
}

async fn import_csv(
    call: Call,
    Org(org): Org,
    Path(path): Path<ImportPath>,
    Query(layout): Query<CsvLayout>,
    Query(options): Query<RowOptions>,
    write: Write,
) -> Result<FileWritten, Problem> {
    let kind = match path.kind {
        ImportedRows::Endpoints => ImportKind::Endpoints,
        ImportedRows::Zones => ImportKind::Zones,
        ImportedRows::Concepts => ImportKind::Concepts,
        ImportedRows::Stores => ImportKind::Stores,
        ImportedRows::Tills => ImportKind::Tills,
        ImportedRows::Allocations => ImportKind::Allocations,
        ImportedRows::Users => ImportKind::Users,
    };
    let layout = Layout {
        users: options.for_users()?,
        labels: LabelOptions { named: options.label, all: options.all_labels },
        places: PlaceOptions {
            code_from_name: options.code_from_name,
            create_zones: options.create_zones,
            create_concepts: options.create_concepts,
        },
        daily_hours: options.daily_hours,
        time_zone_aliases: parse_each("time_zone_alias", &options.time_zone_alias)?,
        deferral: write.deferral(),
        ..layout.parse()?
    };

    let file = call.body().clone();
    let plan = call.service().plan_import(call.caller(), org.clone(), kind, file, layout);
    write.submit_file(&org, plan).await
}

async fn import_openapi(
    call: Call,
    Org(org): Org,
    Query(mapping): Query<OpenApiMapping>,
    Query(confirmation): Query<Confirmation>,
    write: Write,
) -> Result<FileWritten, Problem> {
    let syntax = OptionSyntax::QueryParameters;
    let layout = Layout { openapi: mapping.parse()?, syntax, ..Layout::default() };
    let kind = ImportKind::OpenApi;
    let file = call.body().clone();
    let plan = call.service().plan_import(call.caller(), org.clone(), kind, file, layout);
    write.submit_prunable(&org, confirmation, plan).await
}

async fn export(
    call: Call,
    Org(org): Org,
    Path(path): Path<ExportPath>,
    Query(filter): Query<ExportFilter>,
    Query(output): Query<TableOutput>,
    Consistency(at): Consistency,
) -> Result<Response, Problem> {
    if filter.with_sets && !matches!(path.kind, ExportedRows::Users) {
        return Err(Problem::invalid("with_sets", "applies only to users"));
    }

    let kind = match (path.kind, filter.group) {
        (ExportedRows::Stores, group) => {
            ExportKind::Stores(group.map(|group| GroupFilter::Effective(group.0)))
        }
        (_, Some(_)) => return Err(Problem::invalid("group", "applies only to stores")),
        (ExportedRows::Endpoints, None) => ExportKind::Endpoints,
        (ExportedRows::Zones, None) => ExportKind::Zones,
        (ExportedRows::Concepts, None) => ExportKind::Concepts,
        (ExportedRows::Tills, None) => ExportKind::Tills,
        (ExportedRows::Users, None) if filter.with_sets => ExportKind::UsersWithSets,
        (ExportedRows::Users, None) => ExportKind::Users,
    };

    let selector = filter.r#where.map(|selector| selector.0);
    if selector.is_some() && !matches!(kind, ExportKind::Stores(_) | ExportKind::Tills) {
        return Err(Problem::invalid("where", "applies only to stores and tills"));
    }

    let delimiter = output.csv_delimiter()?;
    let file =
        call.service().export_rows(call.caller(), org, at, kind, selector, delimiter).await?;
    Ok(formats::download(&call, if delimiter.is_some() { CSV } else { JSON }, file))
}
