//! Calls before and after a change: which endpoint each reaches on either side.
//!
//! A new template takes calls from other endpoints, and a removed one leaves its calls to others,
//! like `/x/export` and `/x/{id}`. Which template wins depends only on the templates, not on the
//! path. So one path is tried for each pair of templates that can match the same path. The path is
//! matched like that of any call, because it may be refused if another endpoint differs only by
//! case.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::evaluate::{MatchedEndpoint, endpoints};
use bailiwick_decide::index::matcher::{Match, Matcher, Source, Target};
use bailiwick_model::access::Levels;
use bailiwick_model::ids::EndpointId;
use bailiwick_model::path::{Part, canonical_segments, example, serves};

use super::Side;

mod ambiguity;

/// A group of calls that match the same endpoint before the change, and the same endpoint after it.
pub struct Call<'a> {
    /// The endpoint under which they are reported. If the two endpoints differ, it is the one that
    /// is added or removed.
    pub id: &'a EndpointId,
    /// The endpoint before the change; `None` if the calls match none.
    pub before: Option<MatchedEndpoint<'a>>,
    /// The endpoint after the change; `None` if the calls match none.
    pub after: Option<MatchedEndpoint<'a>>,
}

impl Call<'_> {
    /// Returns whether the endpoint hasn't changed. An endpoint of the platform only changes
    /// together with the whole catalogue.
    pub fn is_same(&self) -> bool {
        match (&self.before, &self.after) {
            (Some(MatchedEndpoint::Own(before)), Some(MatchedEndpoint::Own(after))) => {
                Arc::ptr_eq(before, after)
            }
            (Some(MatchedEndpoint::Platform(before)), Some(MatchedEndpoint::Platform(after))) => {
                before.id == after.id
            }
            _one_is_none => false,
        }
    }
}

/// A template that exists before the change, after it, or both.
struct Template<'a> {
    id: &'a EndpointId,
    method: &'a str,
    parts: Vec<Part<'a>>,
    /// The endpoint before the change, and after it.
    sides: [Option<MatchedEndpoint<'a>>; 2],
}

impl<'a> Template<'a> {
    fn new(id: &'a EndpointId, sides: [Option<MatchedEndpoint<'a>>; 2]) -> Self {
        let (method, template) = id.as_str().split_once(' ').unwrap_or_default();
        Self { id, method, parts: canonical_segments(template).collect(), sides }
    }

    fn is_added(&self) -> bool {
        self.sides[0].is_none()
    }

    fn is_added_or_removed(&self) -> bool {
        self.sides.iter().any(Option::is_none)
    }

    /// Returns whether the template is used for a method.
    fn is_for(&self, method: &str) -> bool {
        serves(self.method, method)
    }

    fn has_tail(&self) -> bool {
        self.parts.last() == Some(&Part::Tail)
    }

    /// The part that matches a segment. A tail also stands for all later segments.
    fn part(&self, at: usize) -> Part<'a> {
        self.parts.get(at).copied().unwrap_or(Part::Tail)
    }

    /// Returns whether the template matches paths with this number of segments.
    fn has_length(&self, length: usize) -> bool {
        self.parts.len() == length || (self.has_tail() && self.parts.len() < length)
    }

    /// Returns a short path of this length that both templates match; `None` if there is none.
    fn common_path(&self, other: &Self, length: usize) -> Option<String> {
        if !self.has_length(length) || !other.has_length(length) {
            return None;
        }

        let segments =
            (0..length).map(|at| self.part(at).meet(other.part(at))).collect::<Option<Vec<_>>>()?;
        Some(example(&format!("/{}", segments.join("/")), ""))
    }
}

/// Builds the matcher of one side. Its targets are indexes into `templates`.
fn matcher(templates: &[Template<'_>], side: usize) -> Matcher {
    let present = (0..)
        .zip(templates)
        .filter(|(_, template)| template.sides.get(side).is_some_and(Option::is_some));
    Matcher::new(present.map(|(route, template)| {
        let (_method, canonical) = template.id.as_str().split_once(' ').unwrap_or_default();
        Source {
            method: template.method,
            template: canonical,
            target: Target { endpoint: route, cell: None, needed: Levels::empty(), route },
        }
    }))
}

/// Returns all groups of calls, and adds examples of those that become ambiguous to `ambiguous`.
pub fn calls<'a>(
    before: &Side<'a>,
    after: &Side<'a>,
    ambiguous: &mut BTreeSet<String>,
) -> Vec<Call<'a>> {
    // With the same endpoints on both sides, every call matches the same one as before.
    if have_same_endpoints(before, after) {
        return endpoints(&after.state.platform, after.org)
            .map(|called| Call { id: called.id(), before: Some(called), after: Some(called) })
            .collect();
    }

    // Calls are grouped by the templates that they match before and after the change.
    let templates = all_templates(before, after);
    let mut groups: BTreeMap<[Option<&EndpointId>; 2], Call<'a>> = BTreeMap::new();
    for template in templates.iter().filter(|template| !template.is_added_or_removed()) {
        let [before, after] = template.sides;
        groups.insert([Some(template.id); 2], Call { id: template.id, before, after });
    }

    let matchers = [0, 1].map(|side| matcher(&templates, side));
    for changed in templates.iter().filter(|template| template.is_added_or_removed()) {
        for (method, path) in sample_requests(changed, &templates) {
            let matched =
                matchers.each_ref().map(|it| find_template(it, &templates, method, &path));
            let key = matched.map(|template| template.map(|template| template.id));
            groups.entry(key).or_insert(call_between(matched, changed));
        }
    }

    for added in templates.iter().filter(|template| template.is_added()) {
        ambiguous.extend(ambiguity::lost_call(added, &templates, &matchers));
    }
    groups.into_values().collect()
}

fn have_same_endpoints(before: &Side<'_>, after: &Side<'_>) -> bool {
    Arc::ptr_eq(&before.state.platform, &after.state.platform)
        && before.org.endpoints.ptr_eq(&after.org.endpoints)
}

/// Returns the templates of both sides, ordered by ID.
fn all_templates<'a>(before: &Side<'a>, after: &Side<'a>) -> Vec<Template<'a>> {
    let mut sides: BTreeMap<&EndpointId, [Option<MatchedEndpoint<'a>>; 2]> = BTreeMap::new();
    for called in endpoints(&before.state.platform, before.org) {
        sides.entry(called.id()).or_default()[0] = Some(called);
    }
    for called in endpoints(&after.state.platform, after.org) {
        sides.entry(called.id()).or_default()[1] = Some(called);
    }
    sides.into_iter().map(|(id, sides)| Template::new(id, sides)).collect()
}

/// Returns a method and a path for each overlap of a template with any of `templates`.
fn sample_requests<'a>(
    changed: &Template<'a>,
    templates: &[Template<'a>],
) -> Vec<(&'a str, String)> {
    // Only tails match a path that is longer than every template.
    let beyond = templates.iter().map(|template| template.parts.len()).max().unwrap_or(0) + 1;
    let head = (changed.method == "GET").then_some("HEAD");

    let mut requests = Vec::new();
    for method in [changed.method].into_iter().chain(head) {
        for other in templates.iter().filter(|other| other.is_for(method)) {
            for length in [changed.parts.len().max(other.parts.len()), beyond] {
                requests.extend(changed.common_path(other, length).map(|path| (method, path)));
            }
        }
    }
    requests
}

fn find_template<'t, 'a>(
    matcher: &Matcher,
    templates: &'t [Template<'a>],
    method: &str,
    path: &str,
) -> Option<&'t Template<'a>> {
    match matcher.find(method, path) {
        Match::Endpoint(target) => templates.get(target.route as usize),
        Match::Malformed | Match::Unknown => None,
    }
}

/// Describes the calls that match `old` before the change and `new` after it. They are reported
/// under whichever of the two is added or removed, preferably `new`, or else under `changed`.
fn call_between<'a>([old, new]: [Option<&Template<'a>>; 2], changed: &Template<'a>) -> Call<'a> {
    let reported = new.into_iter().chain(old).find(|template| template.is_added_or_removed());
    Call {
        id: reported.map_or(changed.id, |template| template.id),
        before: old.and_then(|template| template.sides[0]),
        after: new.and_then(|template| template.sides[1]),
    }
}
