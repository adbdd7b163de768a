//! Templates of endpoints: read in the spellings of several products, kept in one.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::fmt::Write;

use super::readings::needs_no_escape;
use super::{PATH_BYTES_MAX, PATH_SEGMENTS_MAX, decoded_once};

/// A template after normalising: a leading slash, no query, no empty segments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Template {
    /// The template as displayed: parameters keep their names and notation.
    pub shown: String,
    /// The template as compared: `{}` stands for every parameter and `{+}` for a tail, so that
    /// templates that differ only by parameter names are equal. Literals are decoded.
    pub canonical: String,
    /// The names of the parameters, with everything else between their braces; blank for a
    /// parameter without a name.
    pub parameters: Vec<String>,
    /// False if no request can match the template.
    pub matchable: bool,
    /// What was odd about the given text; the lint reports it.
    pub notes: Vec<TemplateNote>,
}

/// What was odd about a template as given.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TemplateNote {
    /// It had no slash at its start.
    LeadingSlashMissing,
    /// It had empty segments: `//` or a slash at its end.
    EmptySegment,
    /// It had a query.
    Query,
    /// A brace is not closed, or not opened, within its segment: the template matches nothing.
    BracesUnbalanced,
    /// Braces are doubled: `{{id}}`.
    BracesDoubled,
    /// A parameter runs into a word or another parameter: `{group}targets`.
    MixedSegment,
    /// A segment is `.` or `..`: no request can match.
    DotSegment,
    /// A parameter that may be left out: `{id?}`.
    Optional,
    /// A tail isn't alone in the last segment: the template matches nothing.
    TailInside,
    /// An escape is broken, or stands for a character that no literal can have: the template
    /// matches nothing.
    Escape,
    /// A pattern uses unknown syntax: the template matches nothing.
    NotUnderstood,
}

impl TemplateNote {
    /// A sentence for people.
    pub fn text(self) -> &'static str {
        match self {
            Self::LeadingSlashMissing => "leading slash added",
            Self::EmptySegment => "empty segment dropped",
            Self::Query => "query dropped",
            Self::BracesUnbalanced => "unbalanced braces: the template matches no path",
            Self::BracesDoubled => "doubled braces read as one parameter",
            Self::MixedSegment => {
                "a parameter is followed by text in the same segment: a slash may be missing"
            }
            Self::DotSegment => "`.` or `..` segment: the template matches no path",
            Self::Optional => {
                "an optional parameter is treated as required: add the path without it as a \
                 separate endpoint"
            }
            Self::TailInside => {
                "a catch-all must be the whole last segment: the template matches no path"
            }
            Self::Escape => {
                "invalid percent-encoding, or an encoded character that segments cannot contain: \
                 the template matches no path"
            }
            Self::NotUnderstood => {
                "unrecognised segment: the template matches no path; use `{name}` for one \
                 segment, or `{name+}` for all remaining segments"
            }
        }
    }

    /// Whether a template with this note matches nothing.
    pub fn is_fatal(self) -> bool {
        match self {
            Self::BracesUnbalanced
            | Self::DotSegment
            | Self::TailInside
            | Self::Escape
            | Self::NotUnderstood => true,
            Self::LeadingSlashMissing
            | Self::EmptySegment
            | Self::Query
            | Self::BracesDoubled
            | Self::MixedSegment
            | Self::Optional => false,
        }
    }
}

/// What a segment of a canonical template matches. If several parts match a segment, the one that
/// sorts first wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Part<'a> {
    /// This text.
    Literal(&'a str),
    /// Text with parameters in it, like `{}:cancel`. Each parameter matches any text, even none.
    /// The longer pattern wins.
    Text(Reverse<usize>, &'a str),
    /// Any one segment.
    Parameter,
    /// This segment and all that follow.
    Tail,
}

impl<'a> Part<'a> {
    /// Text around parameters.
    pub fn text(pattern: &'a str) -> Self {
        Self::Text(Reverse(pattern.len()), pattern)
    }

    /// The part as a canonical template has it.
    pub fn as_str(self) -> &'a str {
        match self {
            Self::Literal(text) | Self::Text(_, text) => text,
            Self::Parameter => PARAMETER,
            Self::Tail => TAIL,
        }
    }

    /// Returns whether the part matches a decoded segment.
    pub fn takes(self, segment: &str) -> bool {
        match self {
            Self::Literal(literal) => literal == segment,
            Self::Text(_, pattern) => fits(pattern, segment),
            Self::Parameter | Self::Tail => true,
        }
    }

    /// Returns a short segment that both parts match; `None` if there is none.
    pub fn meet(self, other: Self) -> Option<Cow<'a, str>> {
        let filled = |pattern: &str| pattern.replace(PARAMETER, UNHEARD_OF);
        match (self, other) {
            (Self::Literal(literal), part) | (part, Self::Literal(literal)) => {
                part.takes(literal).then_some(literal.into())
            }
            (Self::Text(_, one), Self::Text(_, another)) => {
                let ((start, one), (other_start, another)) =
                    (one.split_once(PARAMETER)?, another.split_once(PARAMETER)?);
                let ((one, end), (another, other_end)) = (ending(one), ending(another));
                let (start, end) = (
                    start.max(other_start),
                    if end.len() > other_end.len() { end } else { other_end },
                );
                let segment = [start, &filled(one), &filled(another), end].join(UNHEARD_OF);
                [self, other].iter().all(|part| part.takes(&segment)).then_some(segment.into())
            }
            (Self::Text(_, pattern), _any) | (_any, Self::Text(_, pattern)) => {
                Some(filled(pattern).into())
            }
            (Self::Parameter | Self::Tail, Self::Parameter | Self::Tail) => Some(UNHEARD_OF.into()),
        }
    }
}

/// A text that no template can have, but a request can when it is encoded. Stands for the value of
/// a parameter.
const UNHEARD_OF: &str = "|";

/// Splits a pattern at its last parameter, into the text before it and the text after it.
fn ending(pattern: &str) -> (&str, &str) {
    pattern.rsplit_once(PARAMETER).unwrap_or(("", pattern))
}

/// Returns whether a segment matches a pattern: it has the pattern's texts in their order.
fn fits(pattern: &str, segment: &str) -> bool {
    let Some((start, pattern)) = pattern.split_once(PARAMETER) else { return pattern == segment };
    let (middle, end) = ending(pattern);
    let Some(mut rest) = segment.strip_prefix(start).and_then(|rest| rest.strip_suffix(end)) else {
        return false;
    };
    // Taking the first occurrence of each text leaves the most for the texts after it.
    middle
        .split(PARAMETER)
        .all(|text| rest.split_once(text).map(|(_, behind)| rest = behind).is_some())
}

/// The segments of a canonical template.
pub fn canonical_segments(canonical: &str) -> impl Iterator<Item = Part<'_>> {
    canonical.split('/').filter(|segment| !segment.is_empty()).map(|segment| match segment {
        PARAMETER => Part::Parameter,
        TAIL => Part::Tail,
        text if text.contains(PARAMETER) => Part::text(text),
        literal => Part::Literal(literal),
    })
}

/// Returns a request path that a canonical template matches, with `filling` as the value of each
/// parameter.
pub fn example(canonical: &str, filling: &str) -> String {
    let mut path = String::new();
    for byte in fill(canonical, filling).bytes() {
        if byte == b'/' || needs_no_escape(byte) {
            path.push(char::from(byte));
        } else {
            // Writing to a string can't fail.
            let _written = write!(path, "%{byte:02X}");
        }
    }
    path
}

/// Replaces each parameter of a canonical template or segment.
pub fn fill(canonical: &str, filling: &str) -> String {
    canonical.replace(TAIL, filling).replace(PARAMETER, filling)
}

/// Splits the id of an endpoint into its method and the parts of its template.
pub fn method_and_parts(id: &str) -> (&str, Vec<Part<'_>>) {
    let (method, template) = id.split_once(' ').unwrap_or_default();
    (method, canonical_segments(template).collect())
}

/// Returns whether an endpoint with the method `own` can get calls with the method `called`. Servers
/// answer HEAD with the handler of GET (AG-4).
pub fn serves(own: &str, called: &str) -> bool {
    own == called || (own == "GET" && called == "HEAD")
}

/// Returns whether an org's endpoint may get some calls that an endpoint of the platform would get
/// without it. Both are given as `method_and_parts`. A HEAD endpoint counts however broad it is,
/// because the preceding release prefers it to every GET endpoint.
pub fn takes_calls(
    (method, own): &(&str, Vec<Part<'_>>),
    (other, theirs): &(&str, Vec<Part<'_>>),
) -> bool {
    let wins = (serves(method, other) && own <= theirs) || (*method == "HEAD" && *other == "GET");
    wins && parts_meet(own, theirs)
}

/// Returns whether some path matches both of these templates.
pub fn parts_meet(one: &[Part<'_>], other: &[Part<'_>]) -> bool {
    fn part<'a>(template: &[Part<'a>], at: usize) -> Option<Part<'a>> {
        template.get(at).or(template.last().filter(|last| **last == Part::Tail)).copied()
    }
    (0..one.len().max(other.len())).all(|at| matches!((part(one, at), part(other, at)), (Some(one), Some(other)) if one.meet(other).is_some()))
}

/// Returns whether a template matches every path that another one matches. False in doubt: between
/// two segments with text beside their parameters.
pub fn covers(one: &[Part<'_>], other: &[Part<'_>]) -> bool {
    match (one, other) {
        ([], []) | ([Part::Tail, ..], [_, ..]) => true,
        ([part, one @ ..], [theirs, other @ ..]) => {
            let takes = match (part, theirs) {
                (_, Part::Tail) => false,
                (Part::Parameter, _) => true,
                (part, Part::Literal(text)) => part.takes(text),
                (part, theirs) => part == theirs,
            };
            takes && covers(one, other)
        }
        ([], _) | (_, []) => false,
    }
}

/// Returns a request path that a canonical template matches, and no other one matches because of a
/// literal.
pub fn unheard_of(canonical: &str) -> String {
    example(canonical, UNHEARD_OF)
}

const PARAMETER: &str = "{}";
pub const TAIL: &str = "{+}";

/// Normalises a template. Returns an error if the text can't be read as a template at all.
pub fn template(raw: &str) -> Result<Template, &'static str> {
    let raw = raw.trim();
    if raw.is_empty() {
        return Err("the path is empty");
    }
    if raw.len() > PATH_BYTES_MAX {
        return Err("the path is longer than 4,096 bytes");
    }
    if raw.chars().any(char::is_control) {
        return Err("the path contains control characters");
    }
    if names_server(raw) {
        return Err(
            "the path must not include a scheme or host: expected a path such as `/orders/{id}`",
        );
    }
    let mut notes = Vec::new();
    let mut note = |n: TemplateNote| {
        if !notes.contains(&n) {
            notes.push(n);
        }
    };
    let path = match query_at(raw) {
        Some(at) => {
            note(TemplateNote::Query);
            raw.get(..at).unwrap_or_default()
        }
        None => raw,
    };
    let body = path.strip_prefix('/').unwrap_or_else(|| {
        note(TemplateNote::LeadingSlashMissing);
        path
    });
    if !body.is_empty() && body.split('/').any(str::is_empty) {
        note(TemplateNote::EmptySegment);
    }
    let shown: String = body
        .split('/')
        .filter(|segment| !segment.is_empty())
        .flat_map(|segment| ["/", segment])
        .collect();
    let (mut canonical, mut parameters, mut count, mut ended) =
        (String::new(), Vec::new(), 0usize, false);
    for segment in expanded(body).split('/').filter(|segment| !segment.is_empty()) {
        if ended {
            note(TemplateNote::TailInside);
        }
        let read = read_segment(segment, &mut parameters, &mut note).unwrap_or_else(|why| {
            note(why);
            segment.to_owned()
        });
        ended = read == TAIL;
        canonical.extend(["/", &read]);
        count += 1;
    }
    if count > PATH_SEGMENTS_MAX {
        return Err("the path has more than 64 segments");
    }
    let or_root = |path: String| if path.is_empty() { "/".to_owned() } else { path };
    let matchable = !notes.iter().any(|note| note.is_fatal());
    Ok(Template {
        shown: or_root(shown),
        canonical: or_root(canonical),
        parameters,
        matchable,
        notes,
    })
}

/// Returns whether a text begins with a server: `https://host/orders`, or `{{baseUrl}}/orders` as
/// in Postman. Templates that are stored begin with a slash.
fn names_server(raw: &str) -> bool {
    raw.starts_with("{{")
        || raw.split_once("://").is_some_and(|(scheme, _)| !scheme.contains(['/', '?']))
}

/// Returns where the query begins. The `?` of an optional parameter, `{id?}` or `:id?`, begins
/// none.
fn query_at(raw: &str) -> Option<usize> {
    let is_query = |at: &usize| {
        let (before, behind) = raw.split_at(*at);
        let behind = behind.get(1..).unwrap_or_default();
        let named = before.rsplit('/').next().is_some_and(|segment| segment.starts_with(':'))
            && (behind.is_empty() || behind.starts_with('/'));
        !behind.starts_with('}') && !named
    };
    let at = raw.match_indices('?').map(|(at, _)| at).find(is_query)?;
    // Links in documents write the query as `{?page}`.
    Some(if raw.get(..at).is_some_and(|before| before.ends_with('{')) { at - 1 } else { at })
}

/// Replaces a parameter like `{name=shelves/*}`, which gRPC gateways use, by its segments.
fn expanded(body: &str) -> String {
    let (mut expanded, mut rest) = (String::new(), body);
    while let Some((before, behind)) = rest.split_once('{') {
        expanded.push_str(before);
        let parameter = behind
            .split_once('}')
            .and_then(|(inner, after)| Some((inner.split_once('=')?.1, after)));
        if let Some((segments, after)) = parameter.filter(|(segments, _)| segments.contains('*')) {
            expanded.push_str(segments);
            rest = after;
        } else {
            expanded.push('{');
            rest = behind;
        }
    }
    expanded + rest
}

/// One segment in its canonical form.
fn read_segment(
    segment: &str,
    parameters: &mut Vec<String>,
    note: &mut impl FnMut(TemplateNote),
) -> Result<String, TemplateNote> {
    if segment == "." || segment == ".." {
        return Err(TemplateNote::DotSegment);
    }
    if segment.contains("(.") {
        return Err(TemplateNote::NotUnderstood);
    }
    let is_named = |name: &str| !name.is_empty() && name.chars().all(is_of_name);
    if segment == "**" || segment.strip_prefix('*').is_some_and(is_named) {
        parameters.push(segment.trim_start_matches('*').to_owned());
        return Ok(TAIL.to_owned());
    }
    let by_colon = segment.starts_with(':');
    let begins_text = |c: char| c == '%' || !(NO_LITERAL.contains(c) || (by_colon && c == ':'));
    let (mut canonical, mut rest) = (String::new(), segment);
    while let Some(sign) = rest.chars().next() {
        if begins_text(sign) {
            let (text, behind) =
                rest.split_at(rest.find(|c| !begins_text(c)).unwrap_or(rest.len()));
            canonical.push_str(&literal(text, canonical.is_empty())?);
            rest = behind;
            continue;
        }
        let behind = rest.get(sign.len_utf8()..).unwrap_or_default();
        let (name, after) = match sign {
            '{' => enclosed(behind, '{', '}').ok_or_else(|| {
                parameters.push(behind.to_owned());
                TemplateNote::BracesUnbalanced
            })?,
            '}' => return Err(TemplateNote::BracesUnbalanced),
            '<' => enclosed(behind, '<', '>').ok_or(TemplateNote::NotUnderstood)?,
            ':' if behind.starts_with(is_of_name) && !canonical.ends_with(PARAMETER) => {
                let end = behind.find(|c| !is_of_name(c)).unwrap_or(behind.len());
                behind.split_at(if behind.get(end..).is_some_and(|after| after.starts_with('?')) {
                    end + 1
                } else {
                    end
                })
            }
            '*' if !behind.starts_with('*') => ("", behind),
            _no_sign_of_ours => return Err(TemplateNote::NotUnderstood),
        };
        rest = after;
        if is_tail(sign, name) {
            parameters.push(name.to_owned());
            return if canonical.is_empty() && rest.is_empty() {
                Ok(TAIL.to_owned())
            } else {
                Err(TemplateNote::TailInside)
            };
        }
        if name.starts_with('{') {
            note(TemplateNote::BracesDoubled);
        }
        if name.ends_with('?') || name.contains('=') {
            note(TemplateNote::Optional);
        }
        if rest.starts_with(|c: char| c.is_alphanumeric() || c == '{') {
            note(TemplateNote::MixedSegment);
        }
        parameters.push(name.trim().to_owned());
        // Two adjacent parameters can't be told apart, so they become one.
        if !canonical.ends_with(PARAMETER) {
            canonical.push_str(PARAMETER);
        }
    }
    Ok(canonical)
}

/// Characters that a literal can't have: those of patterns, and those that a request's path never
/// has.
const NO_LITERAL: &str = "{}<>*[]|^\\\"`#?%";

/// Returns the text up to the character that closes an opened bracket, and the text behind that
/// character.
fn enclosed(behind: &str, open: char, close: char) -> Option<(&str, &str)> {
    let mut depth = 1;
    let end = behind.find(|c| {
        depth += i32::from(c == open) - i32::from(c == close);
        depth == 0
    })?;
    Some((behind.get(..end)?, behind.get(end + 1..)?))
}

/// Returns whether a parameter matches all segments that follow: `{rest+}`, `{**rest}`, `{*rest}`,
/// `{+rest}`, `{rest...}`, `{rest:path}`, and Flask's `<path:rest>`. A regular expression,
/// `{id:[0-9]+}`, matches a single segment.
fn is_tail(sign: char, name: &str) -> bool {
    match sign {
        '{' => {
            let plain = !name.contains(':') && name.ends_with(['+', '*']);
            plain
                || name.starts_with(['*', '+'])
                || name.ends_with("...")
                || name.ends_with(":path")
        }
        _other => name.starts_with("path:"),
    }
}

fn is_of_name(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}

/// Text of a segment, decoded once as requests are.
fn literal(text: &str, is_first: bool) -> Result<String, TemplateNote> {
    if !text.contains('%') {
        return Ok(text.to_owned());
    }
    let decoded = decoded_once(text).ok_or(TemplateNote::Escape)?;
    // A decoded text that looks like a pattern would become another template when it is read again.
    let hides = |c: char| c == '/' || c.is_control() || NO_LITERAL.contains(c);
    if decoded.contains(hides)
        || (is_first && decoded.starts_with(':'))
        || matches!(&*decoded, "." | "..")
    {
        return Err(TemplateNote::Escape);
    }
    Ok(decoded)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn read(raw: &str) -> (String, Vec<TemplateNote>) {
        let read = template(raw).expect("readable");
        assert_eq!(
            template(&read.canonical).expect("readable").canonical,
            read.canonical,
            "{raw}: the id of an endpoint can be typed"
        );
        assert_eq!(read.matchable, !read.notes.iter().any(|note| note.is_fatal()), "{raw}");
        (read.canonical, read.notes)
    }

    #[test]
    fn ag_40_templates_are_normalised() {
        use TemplateNote::*;
        for (raw, canonical, notes) in [
            ("v2/customers/{id}", "/v2/customers/{}", &[LeadingSlashMissing][..]),
            ("/v2/points//transfer", "/v2/points/transfer", &[EmptySegment]),
            ("/v2/leads/?q={x}", "/v2/leads", &[Query, EmptySegment]),
            ("/b/{{id}}", "/b/{}", &[BracesDoubled]),
            ("/t/{groupId}targets/{x}", "/t/{}targets/{}", &[MixedSegment]),
            ("/", "/", &[]),
            ("/a/{id", "/a/{id", &[BracesUnbalanced]),
            ("/a/../b", "/a/../b", &[DotSegment]),
        ] {
            assert_eq!(read(raw), (canonical.to_owned(), notes.to_vec()), "{raw}");
        }
        assert_eq!(
            template("v2//customers/{user id}/").expect("readable").shown,
            "/v2/customers/{user id}"
        );
        assert!(template("").is_err());
    }

    #[test]
    fn ag_40_a_path_has_no_server() {
        for whole in
            ["{{baseUrl}}/orders/{{id}}", "https://host/orders", "{scheme}://{host}/orders"]
        {
            assert!(template(whole).is_err_and(|why| why.contains("scheme or host")), "{whole}");
        }
        // What was stored of them before they were refused is read as then.
        for (stored, canonical) in
            [("/{{baseUrl}}/orders", "/{}/orders"), ("/https:/host/orders", "/https:/host/orders")]
        {
            assert_eq!(read(stored).0, canonical);
        }
        assert_eq!(read("orders?next=https://host/").0, "/orders");
    }

    #[test]
    fn templates_of_other_products_are_understood() {
        use TemplateNote::*;
        for (raw, canonical) in [
            ("/a/:parcel", "/a/{}"),
            ("/a/:from-:to", "/a/{}-{}"),
            ("/a/:id.json", "/a/{}.json"),
            ("/a/*", "/a/{}"),
            ("/a/*.pdf", "/a/{}.pdf"),
            ("/a/<note>", "/a/{}"),
            ("/a/<int:note>/b", "/a/{}/b"),
            ("/a/{id:int}", "/a/{}"),
            ("/a/{id:[0-9]{3}}", "/a/{}"),
            ("/a/{id:[0-9]+}", "/a/{}"),
            ("/a/{path+}", "/a/{+}"),
            ("/a/{**rest}", "/a/{+}"),
            ("/a/{*rest}", "/a/{+}"),
            ("/a/**", "/a/{+}"),
            ("/a/*rest", "/a/{+}"),
            ("/a/{rest...}", "/a/{+}"),
            ("/a/{rest:path}", "/a/{+}"),
            ("/a/<path:rest>", "/a/{+}"),
            ("/a/{id}:cancel", "/a/{}:cancel"),
            ("/a/orders:search", "/a/orders:search"),
            ("/a/Customers({id})", "/a/Customers({})"),
            ("/a/{base}...{head}", "/a/{}...{}"),
            ("/v1/{name=shelves/*/books/*}:read", "/v1/shelves/{}/books/{}:read"),
            ("/v1/{name=files/**}", "/v1/files/{+}"),
            ("/a/gift%20cards/{id}", "/a/gift cards/{}"),
            ("/a/caf%C3%A9", "/a/café"),
        ] {
            assert_eq!(read(raw), (canonical.to_owned(), Vec::new()), "{raw}");
        }
        for (raw, canonical, note) in [
            ("/a/{id?}", "/a/{}", Optional),
            ("/a/:id?/b", "/a/{}/b", Optional),
            ("/a/:id?", "/a/{}", Optional),
            ("/{controller=Home}", "/{}", Optional),
            ("/a{?page,size}", "/a", Query),
            ("/a/{rest+}/b", "/a/{+}/b", TailInside),
            ("/a/{rest+}.pdf", "/a/{rest+}.pdf", TailInside),
            ("/a/[id]", "/a/[id]", NotUnderstood),
            ("/a/(.*)$", "/a/(.*)$", NotUnderstood),
            ("/a/:id:cancel", "/a/:id:cancel", NotUnderstood),
            ("/a/x#y", "/a/x#y", NotUnderstood),
            ("/a/b%2Fc", "/a/b%2Fc", Escape),
            ("/a/100%", "/a/100%", Escape),
            ("/a/%7Bid%7D", "/a/%7Bid%7D", Escape),
            ("/a/%3Aid", "/a/%3Aid", Escape),
        ] {
            assert_eq!(read(raw), (canonical.to_owned(), vec![note]), "{raw}");
        }
    }

    #[test]
    fn parts_meet_in_a_segment_that_both_take() {
        let texts = ["{}", "{+}", "a", "b-c", "{}:x", "{}:y", "a{}", "a{}:x", "{}-{}", "b{}c"];
        let parts = texts.map(|text| canonical_segments(text).next().expect("a part"));
        // Two parts meet if any short text matches both.
        let piece = |n: usize| ["", "a", "b", "c", ":x", ":y", "-"][n % 7];
        let short: Vec<String> =
            (0..7usize.pow(4)).map(|n| [n, n / 7, n / 49, n / 343].map(piece).concat()).collect();
        for one in parts {
            for other in parts {
                let meeting = one.meet(other);
                assert!(
                    meeting.iter().all(|segment| one.takes(segment) && other.takes(segment)),
                    "{one:?} {other:?}"
                );
                assert!(
                    meeting.is_some()
                        || !short.iter().any(|text| one.takes(text) && other.takes(text)),
                    "{one:?} {other:?}"
                );
            }
        }
    }

    #[test]
    fn a_template_covers_another_that_matches_no_other_paths() {
        for (one, other, is_covered) in [
            ("/a/b", "/a/b", true),
            ("/a/{}", "/a/b", true),
            ("/a/{}", "/a/{}:x", true),
            ("/a/{}:x", "/a/7:x", true),
            ("/a/{+}", "/a/b/{}", true),
            ("/{+}", "/a/{+}", true),
            ("/a/b", "/a/{}", false),
            ("/a/{}:x", "/a/{}", false),
            ("/a/{}", "/a/{+}", false),
            ("/a/{}", "/a", false),
            ("/a/{}", "/a/b/c", false),
            ("/a/{+}", "/a", false),
        ] {
            let parts = |template| canonical_segments(template).collect::<Vec<_>>();
            assert_eq!(covers(&parts(one), &parts(other)), is_covered, "{one} {other}");
        }
    }

    #[test]
    fn text_beside_parameters_is_matched_in_its_order() {
        for (pattern, segment, takes) in [
            ("{}:cancel", "7:cancel", true),
            ("{}:cancel", ":cancel", true),
            ("{}:cancel", "7:cancel:cancel", true),
            ("{}:cancel", "7:cancelled", false),
            ("a{}a", "a", false),
            ("{}-{}", "1-2-3", true),
            ("{}-{}.{}", "1.2-3", false),
            ("{}-{}.{}", "1-2.3", true),
        ] {
            assert_eq!(fits(pattern, segment), takes, "{pattern} {segment}");
        }
    }
}
