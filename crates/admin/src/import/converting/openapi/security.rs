//! Converts security requirements to scopes.
//!
//! The requirements of an operation are alternatives, and all scopes within one requirement are
//! needed. An endpoint needs either any or all of one list of scopes. Where that cannot express the
//! requirements, alternatives are left out, which only ever permits less.

use std::collections::BTreeSet;

use bailiwick_policy::ids::ScopeId;
use bailiwick_policy::limits::ENDPOINT_ROUTES_MAX;
use bailiwick_policy::name::abbreviate;

use super::Problem;
use super::document::Document;
use super::tree::Node;
use crate::import::converting::notes::openapi::{NoteCode, Remarks};

/// What the document requires for an operation.
#[derive(Clone, Debug, Default)]
pub(super) struct Security {
    /// Whether it can be called without credentials; `None` if the document does not say.
    pub anonymous: Option<bool>,
    /// Sorted.
    pub scopes: Vec<ScopeId>,
    pub all_scopes: bool,
    pub remarks: Remarks,
}

/// Reads a `security` field.
pub(super) fn read(document: &Document, field: &Node) -> Result<Security, Problem> {
    let requirements = field.items("`security`")?;
    let mut anonymous = requirements.is_empty();
    let mut alternatives: Vec<BTreeSet<ScopeId>> = Vec::new();
    let mut undeclared = None;
    // A scheme without scopes that is required together with one that has some.
    let mut unchecked = None;
    let mut has_unscoped = false;

    for requirement in requirements {
        let schemes = requirement.entries("a security requirement")?;
        let mut scopes = BTreeSet::new();
        let mut unscoped = None;
        for (scheme, list) in schemes {
            let items = list.items(&format!("the scopes of `{}`", abbreviate(scheme)))?;
            for item in items {
                scopes.insert(read_scope(item)?);
            }
            if items.is_empty() {
                unscoped = Some(scheme);
            }
            if !document.declares_scheme(scheme) {
                undeclared = Some(scheme);
            }
        }

        if schemes.is_empty() {
            anonymous = true;
        } else if scopes.is_empty() {
            has_unscoped = true;
        } else {
            unchecked = unchecked.or(unscoped);
            alternatives.push(scopes);
        }
    }

    let (scopes, all_scopes, is_exact) = combine(&alternatives);
    if scopes.len() > ENDPOINT_ROUTES_MAX {
        let message = format!("an endpoint can have at most {ENDPOINT_ROUTES_MAX} scopes");
        return Err(Problem::new(field.line, message));
    }
    let scopes: Vec<ScopeId> = scopes.into_iter().collect();

    let mut remarks = Remarks::new();
    if !scopes.is_empty() && (has_unscoped || !is_exact) {
        let detail = format!("imported {}", describe_scopes(&scopes, all_scopes));
        remarks.push((NoteCode::AlternativesDropped, detail));
    }
    for (code, scheme) in
        [(NoteCode::SchemeNotChecked, unchecked), (NoteCode::SchemeUndeclared, undeclared)]
    {
        remarks.extend(scheme.map(|scheme| (code, format!("`{}`", abbreviate(scheme)))));
    }
    Ok(Security { anonymous: Some(anonymous), scopes, all_scopes, remarks })
}

fn read_scope(node: &Node) -> Result<ScopeId, Problem> {
    let text = node.as_text().ok_or_else(|| Problem::new(node.line, "a scope must be a string"))?;
    text.parse::<ScopeId>().map_err(|error| Problem::new(node.line, error.to_string()))
}

/// Returns the scopes, whether all of them are needed, and whether every alternative is covered.
fn combine(alternatives: &[BTreeSet<ScopeId>]) -> (BTreeSet<ScopeId>, bool, bool) {
    let sufficient: BTreeSet<ScopeId> =
        alternatives.iter().filter(|scopes| scopes.len() == 1).flatten().cloned().collect();
    match alternatives.iter().min_by_key(|scopes| scopes.len()) {
        Some(smallest) if sufficient.is_empty() => {
            let is_exact = alternatives.iter().all(|scopes| scopes.is_superset(smallest));
            (smallest.clone(), true, is_exact)
        }
        _ => {
            let is_exact = alternatives.iter().all(|scopes| !scopes.is_disjoint(&sufficient));
            (sufficient, false, is_exact)
        }
    }
}

/// Formats the scopes of an endpoint, as in `` `a` or `b` ``.
pub(super) fn describe_scopes(scopes: &[ScopeId], all_scopes: bool) -> String {
    if scopes.is_empty() {
        return "no scopes".to_owned();
    }
    let quoted: Vec<String> = scopes.iter().map(|scope| format!("`{scope}`")).collect();
    quoted.join(if all_scopes { " and " } else { " or " })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The subset of three scopes that the bits select.
    fn subset(bits: u32) -> BTreeSet<ScopeId> {
        (0..3).filter(|n| bits & (1 << n) != 0).map(|n| format!("s{n}").parse().unwrap()).collect()
    }

    #[test]
    fn no_combination_of_three_scopes_permits_more_than_the_document() {
        for choice in 1..128_u32 {
            let alternatives: Vec<_> =
                (1..8_u32).filter(|bits| choice & (1 << (bits - 1)) != 0).map(subset).collect();
            let (scopes, all_scopes, is_exact) = combine(&alternatives);
            let mut is_same = true;
            for held in (0..8).map(subset) {
                let expected = alternatives.iter().any(|needed| needed.is_subset(&held));
                let actual =
                    if all_scopes { scopes.is_subset(&held) } else { !scopes.is_disjoint(&held) };
                assert!(expected || !actual, "{alternatives:?} permits {held:?}");
                is_same &= expected == actual;
            }
            assert_eq!(is_exact, is_same, "{alternatives:?}");
        }
    }
}
