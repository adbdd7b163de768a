//! The parts of a document that the import reads. The parser skips everything else, notably the
//! schemas, which are most of a large document.

/// The fields of a path item that hold an operation.
const METHODS: [&str; 9] =
    ["get", "put", "post", "delete", "options", "head", "patch", "trace", "query"];

/// Whether a field of a path item holds an operation.
pub(super) fn is_method(field: &str) -> bool {
    METHODS.iter().any(|method| method.eq_ignore_ascii_case(field))
}

/// What is expected at a position in the document.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Shape {
    Skipped,
    Text,
    Root,
    Components,
    Paths,
    PathItem,
    Operation,
    Parameter,
    Server,
    Variable,
    ListOf(&'static Shape),
    MapOf(&'static Shape),
}

impl Shape {
    pub fn is_mapping(self) -> bool {
        !matches!(self, Self::Skipped | Self::Text | Self::ListOf(_))
    }

    /// The shape of a field of a mapping.
    pub fn field(self, name: &str) -> Self {
        match (self, name) {
            (Self::MapOf(value), _) => *value,
            (Self::PathItem | Self::Operation | Self::Parameter, "$ref")
            | (Self::Root, "openapi" | "swagger" | "basePath")
            | (Self::Operation, "operationId" | "summary")
            | (Self::Parameter, "name" | "in" | "x-multi-segment")
            | (Self::Server, "url")
            | (Self::Variable, "default") => Self::Text,
            (Self::Root, "components") => Self::Components,
            (Self::Root, "paths") => Self::Paths,
            (Self::Root | Self::Components, "parameters") => Self::MapOf(&Self::Parameter),
            (Self::Root, "securityDefinitions" | "webhooks" | "x-webhooks" | "x-ms-paths")
            | (Self::Components, "securitySchemes") => Self::MapOf(&Self::Skipped),
            (Self::Root | Self::Operation, "security") => {
                Self::ListOf(&Self::MapOf(&Self::ListOf(&Self::Text)))
            }
            (Self::Root | Self::PathItem | Self::Operation, "servers") => {
                Self::ListOf(&Self::Server)
            }
            (Self::Components, "pathItems") => Self::MapOf(&Self::PathItem),
            (Self::Paths, path) if !path.starts_with("x-") => Self::PathItem,
            (Self::PathItem | Self::Operation, "parameters") => Self::ListOf(&Self::Parameter),
            (Self::PathItem, "additionalOperations") => Self::MapOf(&Self::Operation),
            (Self::PathItem, field) if is_method(field) => Self::Operation,
            (Self::Operation, "tags") => Self::ListOf(&Self::Text),
            (Self::Server, "variables") => Self::MapOf(&Self::Variable),
            _ => Self::Skipped,
        }
    }
}
