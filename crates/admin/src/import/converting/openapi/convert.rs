//! Converts each operation of a document to an endpoint row, collecting every error and note.

use std::collections::{BTreeSet, HashMap};

use bailiwick_policy::access::Level;
use bailiwick_policy::command::{EndpointRow, Field};
use bailiwick_policy::ids::ResourceId;
use bailiwick_policy::model::method::declared;
use bailiwick_policy::name::{Name, abbreviate};
use bailiwick_policy::path;

use super::document::{Document, Object, RefError};
use super::security::{self, Security};
use super::servers::{self, BasePath};
use super::shape::is_method;
use super::tree::{Node, TOO_COMPLEX, TREE_BYTES_MAX};
use super::{OPERATIONS_MAX, Options, Problem, template};
use crate::import::converting::notes::openapi::{Note, NoteCode, Remarks};
use crate::import::converting::parsed::{ParsedFile, Rows};
use crate::import::converting::rows::Row;
use crate::import::error::RowErrorCode;

/// The fields of a path item, other than its operations.
const PATH_FIELDS: [&str; 5] = ["$ref", "summary", "description", "servers", "parameters"];

/// The fields of an operation in any version. `callbacks` is absent, so that it is reported.
const OPERATION_FIELDS: [&str; 15] = [
    "$ref",
    "consumes",
    "deprecated",
    "description",
    "externalDocs",
    "operationId",
    "parameters",
    "produces",
    "requestBody",
    "responses",
    "schemes",
    "security",
    "servers",
    "summary",
    "tags",
];

/// An extension that stands for operations with every method.
const ANY_METHOD: &str = "x-amazon-apigateway-any-method";

/// Fills an empty file. Fails on an error that affects the whole document.
pub(super) fn convert(
    document: &Document,
    options: &Options,
    file: ParsedFile,
) -> Result<ParsedFile, Problem> {
    let mut converter = Converter {
        document,
        options,
        base: BasePath::default(),
        security: Security::default(),
        unused_prefixes: options.read_prefixes.iter().map(String::as_str).collect(),
        by_key: HashMap::new(),
        rows: Vec::new(),
        notes: Vec::new(),
        output_bytes: 0,
        file,
    };

    converter.read_default_base_path()?;
    converter.read_default_security()?;
    converter.note_skipped_sections();

    if let Some(paths) = document.root.get("paths") {
        for (path, item) in paths.entries("`paths`")? {
            converter.add_path(path, item);
            converter.check_limits(item.line)?;
        }
    }
    converter.finish()
}

struct Converter<'a> {
    document: &'a Document,
    options: &'a Options,
    /// The defaults for all operations.
    base: BasePath,
    security: Security,
    unused_prefixes: BTreeSet<&'a str>,
    /// The index of each endpoint's row.
    by_key: HashMap<String, usize>,
    rows: Vec<EndpointRow>,
    notes: Vec<Note>,
    /// The size of the rows and notes. Each repeats its path, so they can far exceed the document.
    output_bytes: usize,
    file: ParsedFile,
}

/// What the operations of one path share.
struct PathItem<'a> {
    path: &'a str,
    base: BasePath,
    multi_segment: BTreeSet<&'a str>,
}

impl<'a> Converter<'a> {
    fn is_full(&self) -> bool {
        self.file.notes.rows > OPERATIONS_MAX as u64
    }

    fn is_too_large(&self) -> bool {
        self.output_bytes > TREE_BYTES_MAX
    }

    fn check_limits(&self, line: u64) -> Result<(), Problem> {
        self.document.check_expansion(line)?;
        if self.is_too_large() {
            return Err(Problem::new(line, TOO_COMPLEX));
        }
        if self.is_full() {
            let message = format!("more than {OPERATIONS_MAX} operations: split the document");
            return Err(Problem::new(line, message));
        }
        Ok(())
    }

    fn note(&mut self, line: u64, place: &str, remarks: Remarks) {
        for (code, detail) in remarks {
            if self.is_too_large() {
                return;
            }
            self.output_bytes += size_of::<Note>() + place.len() + detail.len();
            self.notes.push(Note { code, line, place: place.to_owned(), detail });
        }
    }

    fn read_default_base_path(&mut self) -> Result<(), Problem> {
        if let Some(path) = &self.options.base_path {
            self.base = BasePath::new(path);
            return Ok(());
        }

        let document = self.document;
        let root = &document.root;
        let field = if root.get("servers").is_some() { "servers" } else { "basePath" };
        let Some(node) = root.get(field) else { return Ok(()) };

        self.base = servers::base_path(root.list("servers")?, self.file.syntax)?
            .unwrap_or_else(|| BasePath::new(root.get_text("basePath").unwrap_or_default()));
        if !self.base.path.is_empty() || self.base.ignored.is_some() {
            self.note(node.line, field, vec![(NoteCode::BasePath, self.base.describe())]);
        }
        Ok(())
    }

    fn read_default_security(&mut self) -> Result<(), Problem> {
        let document = self.document;
        // Generators write an empty top-level list for an API whose security they don't know.
        if let Some(node) = document.root.get("security")
            && !node.items("`security`")?.is_empty()
        {
            self.security = security::read(document, node)?;
            let remarks = std::mem::take(&mut self.security.remarks);
            self.note(node.line, "security", remarks);
        }
        Ok(())
    }

    fn note_skipped_sections(&mut self) {
        let document = self.document;
        for field in ["webhooks", "x-webhooks", "x-ms-paths"] {
            let entries = document.root.get(field).and_then(|node| node.entries(field).ok());
            for (name, node) in entries.unwrap_or_default() {
                let detail = format!("`{}`", abbreviate(name));
                self.note(node.line, field, vec![(NoteCode::Skipped, detail)]);
            }
        }
    }

    fn add_path(&mut self, path: &'a str, node: &'a Node) {
        if path.starts_with("x-") {
            return;
        }
        if let Err(why) = check_path(path) {
            self.file.errors.push(Problem::new(node.line, why).at(&abbreviate(path)));
        } else if let Err(problem) = self.add_operations(path, node) {
            self.file.errors.push(problem.at(path));
        }
    }

    fn add_operations(&mut self, path: &'a str, node: &'a Node) -> Result<(), Problem> {
        let object = self.document.resolve(node, "a path item")?;
        let mut remarks = Remarks::new();
        let item = PathItem {
            path,
            base: self.base_path(&object, &self.base, &mut remarks)?,
            multi_segment: self.multi_segment_parameters(&object, &mut remarks)?,
        };
        let operations = list_operations(&object, &mut remarks)?;
        self.note(node.line, path, remarks);

        for (method, operation) in operations {
            self.file.notes.rows += 1;
            // A row keeps its path three times, and copies the parameters of its path item.
            self.output_bytes += 3 * (item.base.path.len() + path.len())
                + item.multi_segment.len() * size_of::<&str>();
            if self.is_full() || self.is_too_large() {
                break;
            }

            let method = method.to_ascii_uppercase();
            let place = format!("{} {path}", abbreviate(&method));
            if let Err(problem) = self.add_operation(&item, &method, operation, &place) {
                self.file.errors.push(problem.at(&place));
            }
        }
        Ok(())
    }

    fn add_operation(
        &mut self,
        item: &PathItem<'a>,
        method: &str,
        node: &'a Node,
        place: &str,
    ) -> Result<(), Problem> {
        let operation = self.document.resolve(node, "an operation")?;
        let mut remarks = Remarks::new();

        let base = self.base_path(&operation, &item.base, &mut remarks)?;
        let mut multi_segment = self.multi_segment_parameters(&operation, &mut remarks)?;
        multi_segment.extend(item.multi_segment.iter().copied());
        let template = template::build(&base.path, item.path, &multi_segment, &mut remarks)
            .map_err(|why| Problem::new(node.line, why))?;
        if let Some(fatal) = template.notes.iter().find(|note| note.is_fatal()) {
            self.note(node.line, place, vec![(NoteCode::Skipped, fatal.text().to_owned())]);
            return Ok(());
        }

        // A misspelt `security` would otherwise go unnoticed.
        for (field, _) in operation.fields() {
            if is_unknown(field, &OPERATION_FIELDS) {
                remarks.push((NoteCode::Skipped, format!("field `{}`", abbreviate(field))));
            }
        }

        let mut row = EndpointRow::new(declared(method), template.shown.as_str());
        row.resource = self.resource(&operation, item.path, &mut remarks)?;
        row.name = name(&operation, &mut remarks);
        row.level = self.level(method, item.path, &mut remarks);
        self.set_security(&mut row, &operation, &mut remarks)?;

        let key = format!("{method} {}", template.canonical);
        self.add_row(key, row, node.line, place, remarks)
    }

    /// Adds a row, unless an earlier operation is the same endpoint. Fails if the two differ.
    fn add_row(
        &mut self,
        key: String,
        row: EndpointRow,
        line: u64,
        place: &str,
        remarks: Remarks,
    ) -> Result<(), Problem> {
        let first = self.by_key.get(&key).and_then(|&index| {
            Some((self.rows.get(index)?, self.file.operations.get(index)?.clone()))
        });
        if let Some((first, other)) = first {
            let differing = first.conflicts_with(&row);
            if !differing.is_empty() {
                let message = format!(
                    "matches the same requests as `{other}`, which differs in {}: remove one of \
                     them, or make them equal",
                    differing.join(", ")
                );
                return Err(Problem { line, code: RowErrorCode::ConflictingRows, message });
            }

            self.file.notes.repeats += 1;
            self.note(line, place, vec![(NoteCode::Duplicate, format!("`{other}`"))]);
            return Ok(());
        }

        if let Some(resource) = row.resource.value() {
            self.file.notes.add_resource(resource);
        }
        self.note(line, place, remarks);
        self.by_key.insert(key, self.rows.len());
        self.rows.push(row);
        self.file.lines.push(line);
        self.file.operations.push(place.to_owned());
        Ok(())
    }

    /// The base path of a path item or an operation, which can have its own servers.
    fn base_path(
        &self,
        object: &Object<'a>,
        inherited: &BasePath,
        remarks: &mut Remarks,
    ) -> Result<BasePath, Problem> {
        if self.options.base_path.is_none()
            && let Some(own) = servers::base_path(object.list("servers")?, self.file.syntax)?
        {
            if own.path != inherited.path || own.ignored.is_some() {
                remarks.push((NoteCode::BasePath, own.describe()));
            }
            return Ok(own);
        }
        Ok(inherited.clone())
    }

    fn multi_segment_parameters(
        &self,
        object: &Object<'a>,
        remarks: &mut Remarks,
    ) -> Result<BTreeSet<&'a str>, Problem> {
        let mut names = BTreeSet::new();
        for node in object.list("parameters")? {
            match self.document.resolve(node, "a parameter") {
                Ok(parameter) => {
                    if parameter.get_text("in") == Some("path")
                        && parameter.get_text("x-multi-segment") == Some("true")
                    {
                        names.extend(parameter.get_text("name"));
                    }
                }
                // Without its definition, a parameter matches one segment, which is the narrowest.
                Err(RefError::Unsupported(problem)) => {
                    remarks.push((NoteCode::Skipped, format!("parameter: {}", problem.message)));
                }
                Err(RefError::Invalid(problem)) => return Err(problem),
            }
        }
        Ok(names)
    }

    fn resource(
        &self,
        operation: &Object<'a>,
        path: &str,
        remarks: &mut Remarks,
    ) -> Result<Field<ResourceId>, Problem> {
        let prefix = self.options.resource_prefix.as_deref().unwrap_or_default();
        let named = |name: &str| format!("{prefix}{name}").parse::<ResourceId>().ok();

        let tags = operation.list("tags")?;
        let tag = tags.first().and_then(Node::as_text).map(str::trim).filter(|tag| !tag.is_empty());
        if let Some(resource) = tag.and_then(named) {
            if tags.len() > 1 {
                remarks.push((NoteCode::FirstTag, format!("`{resource}`")));
            }
            return Ok(Field::To(resource));
        }

        let resource = template::first_noun(path).and_then(named);
        let detail = match &resource {
            Some(resource) => format!("`{resource}`"),
            None => "no suitable segment, so no resource".to_owned(),
        };
        remarks.push((NoteCode::ResourceFromPath, detail));
        Ok(resource.map_or(Field::Keep, Field::To))
    }

    fn level(&mut self, method: &str, path: &str, remarks: &mut Remarks) -> Option<Level> {
        // QUERY is safe by definition, but endpoints with other methods than GET default to Write.
        if method != "POST" && method != "QUERY" {
            return None;
        }

        if self.options.read_prefixes.iter().any(|prefix| template::is_below(path, prefix)) {
            self.unused_prefixes.retain(|prefix| !template::is_below(path, prefix));
            remarks.push((NoteCode::ReadLevel, String::new()));
            return Some(Level::Read);
        }
        if method == "QUERY" || template::suggests_reading(path) {
            remarks.push((NoteCode::PossibleRead, String::new()));
        }
        None
    }

    fn set_security(
        &self,
        row: &mut EndpointRow,
        operation: &Object<'a>,
        remarks: &mut Remarks,
    ) -> Result<(), Problem> {
        let security = match operation.get("security") {
            Some(node) => security::read(self.document, node)?,
            None => self.security.clone(),
        };
        remarks.extend(security.remarks);

        if self.options.open_anonymous {
            row.open = security.anonymous;
        }
        if security.anonymous == Some(true) {
            let code = if row.open.is_some() { NoteCode::Opened } else { NoteCode::NotOpened };
            remarks.push((code, String::new()));
        } else if security.scopes.is_empty() {
            remarks.push((NoteCode::NoScopes, String::new()));
        }

        if !security.scopes.is_empty() {
            row.scopes = Field::To(security.scopes);
            row.all_scopes = Some(security.all_scopes);
        }
        Ok(())
    }

    fn finish(self) -> Result<ParsedFile, Problem> {
        let Self { mut file, rows, notes, unused_prefixes, .. } = self;
        if file.errors.is_empty() {
            if file.notes.rows == 0 {
                return Err(Problem::new(1, "the document has no operations under `paths`"));
            }
            for prefix in unused_prefixes {
                let message = format!(
                    "no POST operation is at or below `{}`: give whole segments of a path as the \
                     document writes it, without the base path",
                    abbreviate(prefix)
                );
                file.errors.push(Problem::new(1, message).at(&file.syntax.name("read-prefix")));
            }
        }

        file.notes.keys = rows.len() as u64;
        file.notes.openapi = Some(notes);
        file.rows = Rows::Endpoints(rows);
        Ok(file)
    }
}

/// The operations of a path item, each with its method. Notes the fields that are not understood.
fn list_operations<'a>(
    path_item: &Object<'a>,
    remarks: &mut Remarks,
) -> Result<Vec<&'a (String, Node)>, Problem> {
    let mut operations = Vec::new();
    for entry in path_item.fields() {
        let (field, value) = entry;
        if is_method(field) {
            operations.push(entry);
        } else if field == "additionalOperations" {
            operations.extend(value.entries("`additionalOperations`")?);
        } else if field == ANY_METHOD || is_unknown(field, &PATH_FIELDS) {
            remarks.push((NoteCode::Skipped, format!("field `{}`", abbreviate(field))));
        }
    }
    Ok(operations)
}

fn check_path(path: &str) -> Result<(), &'static str> {
    if path == "$ref" {
        return Err("`paths` cannot be a reference: bundle the document into one file");
    }
    if !path.starts_with('/') {
        return Err("a path must start with `/`");
    }
    path::template(path).map(|_| ())
}

fn is_unknown(field: &str, known: &[&str]) -> bool {
    !field.starts_with("x-") && !known.contains(&field)
}

fn name(operation: &Object<'_>, remarks: &mut Remarks) -> Field<Name> {
    let name = ["operationId", "summary"]
        .into_iter()
        .filter_map(|field| operation.get_text(field))
        .find_map(|text| Vec::from_iter(text.split_whitespace()).join(" ").parse::<Name>().ok());
    if name.is_none() {
        remarks.push((NoteCode::Unnamed, String::new()));
    }
    name.map_or(Field::Keep, Field::To)
}
