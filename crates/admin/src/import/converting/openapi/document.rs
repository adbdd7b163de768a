//! A parsed document of a supported version, and the references within it.

use std::cell::Cell;

use bailiwick_policy::name::abbreviate;
use percent_encoding::percent_decode_str;

use super::Problem;
use super::tree::{Node, TOO_COMPLEX, TREE_BYTES_MAX, Value};

/// Maximum length of a chain of references.
const REFERENCE_CHAIN_MAX: usize = 32;

pub(super) struct Document {
    pub root: Node,
    /// The total size of the targets of all references that were followed.
    expanded: Cell<usize>,
}

/// Why a `$ref` was not followed.
pub(super) enum RefError {
    /// Its target is in another document, or in a part of this one that is not read.
    Unsupported(Problem),
    Invalid(Problem),
}

impl From<RefError> for Problem {
    fn from(error: RefError) -> Self {
        match error {
            RefError::Unsupported(problem) | RefError::Invalid(problem) => problem,
        }
    }
}

impl Document {
    /// Checks the version.
    pub fn new(root: Node) -> Result<Self, Problem> {
        let (field, major) = match root.get("openapi") {
            Some(_) => ("openapi", "3"),
            None => ("swagger", "2"),
        };
        let Some(node) = root.get(field) else {
            let message = "not an OpenAPI document: expected a top-level field `openapi` (3.x) or \
                           `swagger` (2.0)";
            return Err(Problem::new(1, message));
        };

        let version = node.as_text().unwrap_or_default();
        if version.split('.').next() != Some(major) {
            let message = format!(
                "unsupported version `{field}: {}`: expected `openapi: 3.x` or `swagger: 2.0`",
                abbreviate(version)
            );
            return Err(Problem::new(node.line, message));
        }
        Ok(Self { root, expanded: Cell::new(0) })
    }

    pub fn declares_scheme(&self, name: &str) -> bool {
        let schemes = self.root.get("components").and_then(|node| node.get("securitySchemes"));
        schemes.or(self.root.get("securityDefinitions")).is_some_and(|all| all.get(name).is_some())
    }

    /// Fails once references have expanded to more than a document may contain.
    pub fn check_expansion(&self, line: u64) -> Result<(), Problem> {
        if self.expanded.get() > TREE_BYTES_MAX {
            return Err(Problem::new(line, TOO_COMPLEX));
        }
        Ok(())
    }

    /// Follows the `$ref` of an object. `what` names the object in errors.
    pub fn resolve<'a>(&'a self, node: &'a Node, what: &str) -> Result<Object<'a>, RefError> {
        let mut object = Object { layers: Vec::new() };
        let mut current = node;
        loop {
            current.entries(what).map_err(RefError::Invalid)?;
            object.layers.push(current);
            let Some(reference) = current.get("$ref") else { return Ok(object) };

            current = self.target(reference)?;
            if object.layers.iter().any(|layer| std::ptr::eq(*layer, current)) {
                return Err(RefError::Invalid(ref_problem(reference, "is cyclic")));
            }
            if object.layers.len() > REFERENCE_CHAIN_MAX {
                let why = format!("is in a chain of more than {REFERENCE_CHAIN_MAX} references");
                return Err(RefError::Invalid(ref_problem(reference, &why)));
            }

            self.expanded.set(self.expanded.get().saturating_add(current.bytes));
            self.check_expansion(reference.line).map_err(RefError::Invalid)?;
        }
    }

    /// Evaluates a JSON Pointer in a URI fragment (RFC 6901).
    fn target(&self, reference: &Node) -> Result<&Node, RefError> {
        let Some(pointer) = reference.as_text().unwrap_or_default().strip_prefix('#') else {
            let why = "refers to another file or a URL, which the import never reads: bundle the \
                       document into one file";
            return Err(RefError::Unsupported(ref_problem(reference, why)));
        };

        let mut node = &self.root;
        for token in percent_decode_str(pointer).decode_utf8_lossy().split('/').skip(1) {
            let child = match &node.value {
                Value::List(items) => token.parse::<usize>().ok().and_then(|at| items.get(at)),
                _ => node.get(&token.replace("~1", "/").replace("~0", "~")),
            };
            let Some(child) = child else {
                let why = "has no target: correct it, or check whether the file is truncated";
                return Err(RefError::Invalid(ref_problem(reference, why)));
            };
            if matches!(child.value, Value::Skipped) {
                let why = "refers to a part of the document that the import does not read: move \
                           its target to `components/pathItems` or `components/parameters`";
                return Err(RefError::Unsupported(ref_problem(reference, why)));
            }
            node = child;
        }

        if std::ptr::eq(node, &self.root) {
            let why = "must be a JSON Pointer, such as `#/components/pathItems/Order`";
            return Err(RefError::Invalid(ref_problem(reference, why)));
        }
        Ok(node)
    }
}

fn ref_problem(reference: &Node, why: &str) -> Problem {
    let target = abbreviate(reference.as_text().unwrap_or_default());
    Problem::new(reference.line, format!("`$ref: {target}` {why}"))
}

/// An object together with the targets of its references. Its own fields take precedence.
pub(super) struct Object<'a> {
    layers: Vec<&'a Node>,
}

impl<'a> Object<'a> {
    pub fn get(&self, key: &str) -> Option<&'a Node> {
        self.layers.iter().copied().find_map(|layer| layer.get(key))
    }

    pub fn get_text(&self, key: &str) -> Option<&'a str> {
        self.get(key)?.as_text()
    }

    /// The items of a field that is a list; none if the field is absent.
    pub fn list(&self, key: &str) -> Result<&'a [Node], Problem> {
        match self.get(key) {
            Some(node) => node.items(&format!("`{key}`")),
            None => Ok(&[]),
        }
    }

    /// All fields, including those that are overridden.
    pub fn fields(&self) -> Vec<&'a (String, Node)> {
        let layers = self.layers.iter().copied();
        layers.flat_map(|layer| layer.entries("an object").unwrap_or_default()).collect()
    }
}
