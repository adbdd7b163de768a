//! Other readings of a request's path. A gateway asks about a path and then forwards the request.
//! The server behind it may drop, decode or fold parts of the path, and serve another endpoint than
//! the one that was checked. docs/reference/paths.md says which server does what.

use bitflags::bitflags;

use super::{RequestPath, byte_of};

bitflags! {
    /// What a server does to a path besides splitting it at slashes and decoding it once.
    #[derive(Clone, Copy, PartialEq, Eq)]
    struct Habits: u8 {
        /// Doesn't decode escapes of characters that need none: `%65` stays different from `e`.
        const KEEPS_ESCAPES = 1;
        /// Decodes twice, or has a proxy before it that decodes.
        const DECODES_TWICE = 2;
        /// Drops what follows a `;` in a segment.
        const DROPS_PARAMETERS = 4;
        /// Drops what follows an encoded `;` as well.
        const DROPS_ENCODED_PARAMETERS = 8;
        /// Takes a backslash for a slash, and drops dots and blanks at the end of a segment.
        const AS_WINDOWS = 16;
    }
}

/// The kinds of servers, each with the characters that it treats differently. The last row has all
/// habits together.
const SERVERS: [(Habits, &[char]); 5] = [
    // Express and Envoy: every escape matters.
    (Habits::KEEPS_ESCAPES, &[]),
    // Tomcat, Jetty and Spring.
    (Habits::DROPS_PARAMETERS, &[';']),
    // The same servers behind an nginx that decodes: they receive `%3B` as `;`.
    (Habits::DROPS_PARAMETERS.union(Habits::DROPS_ENCODED_PARAMETERS), &[';']),
    // IIS.
    (Habits::AS_WINDOWS, &['\\', '.', ' ']),
    (Habits::KEEPS_ESCAPES.complement(), &[';', '\\', '.', ' ', '%']),
];

/// Number of dots in the last segment that are looked at. No literal has more.
const DOTS_MAX: usize = 4;

/// Returns the paths that servers may read a request's path as: decoded, with slashes between the
/// segments, the standard reading included. Returns `None` if a server would follow a `..` that the
/// standard reading doesn't see.
///
/// With `by_suffix`, the part after a dot in the last segment may be left out: Spring and Rails
/// serve `export.json` by `export`, unless an endpoint has exactly that name.
///
/// Callers must also ignore case when they match these paths, as Express and IIS do.
pub fn readings(path: RequestPath<'_>, by_suffix: bool) -> Option<Vec<String>> {
    let ours = path.decoded();
    let mut all = vec![ours.clone().into_owned()];
    let mut add = |text: String| {
        if !all.contains(&text) {
            all.push(text);
        }
    };
    // nginx, Tomcat and Jetty can choose an endpoint by the path's prefix. To them a trailing slash
    // is one more segment.
    if path.slash {
        add(format!("{ours}/"));
    }
    for (habits, signs) in SERVERS {
        if if signs.is_empty() { path.body.contains('%') } else { ours.contains(signs) } {
            add(habits.read(path.body)?);
        }
    }
    // Fastify takes the first `;` for the beginning of the query.
    for text in [path.body, &*ours] {
        if let Some((before, _)) = text.split_once(';') {
            add(Habits::empty().read(before)?);
        }
    }
    if by_suffix {
        let shorter: Vec<String> = all
            .iter()
            .flat_map(|text| suffixes(text))
            .filter_map(|(at, text)| Some(text.get(..at)?.to_owned()))
            .collect();
        all.extend(shorter);
    }
    Some(all)
}

/// Returns the positions of the dots in a path's last segment that have text before them, each with
/// the path.
pub fn suffixes(path: &str) -> impl Iterator<Item = (usize, &str)> {
    let last = path.rfind('/').map_or(0, |slash| slash + 1);
    path.match_indices('.')
        .map(move |(at, _)| (at, path))
        .filter(move |(at, _)| *at > last)
        .take(DOTS_MAX)
}

impl Habits {
    fn read(self, path: &str) -> Option<String> {
        let mut text = path.to_owned();
        if self.contains(Self::DROPS_PARAMETERS) {
            text = without_parameters(&text);
        }
        text = decoded(&text, self.contains(Self::KEEPS_ESCAPES));
        if self.contains(Self::DECODES_TWICE) {
            text = decoded(&text, false);
        }
        if self.contains(Self::DROPS_ENCODED_PARAMETERS) {
            text = without_parameters(&text);
        }
        if self.contains(Self::AS_WINDOWS) {
            text = text.replace('\\', "/");
        }
        let mut read = Vec::new();
        for segment in text.split('/') {
            if matches!(segment, "." | "..") {
                return None;
            }
            let segment = if self.contains(Self::AS_WINDOWS) {
                segment.trim_end_matches(['.', ' '])
            } else {
                segment
            };
            if !segment.is_empty() {
                read.push(segment);
            }
        }
        Some(read.join("/"))
    }
}

fn without_parameters(path: &str) -> String {
    let segments: Vec<&str> =
        path.split('/').filter_map(|segment| segment.split(';').next()).collect();
    segments.join("/")
}

/// Decodes a path. Broken escapes stay. With `keeps`, escapes of characters that need none stay
/// too.
fn decoded(text: &str, keeps: bool) -> String {
    let (mut bytes, mut rest) = (Vec::with_capacity(text.len()), text.as_bytes());
    while let [first, behind @ ..] = rest {
        let escape = behind
            .first_chunk()
            .filter(|_| *first == b'%')
            .and_then(|[high, low]: &[u8; 2]| byte_of(*high, *low));
        let escape = escape.filter(|byte| !(keeps && needs_no_escape(*byte)));
        bytes.push(escape.unwrap_or(*first));
        rest = if escape.is_some() { behind.get(2..).unwrap_or_default() } else { behind };
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns whether a byte may stand unescaped in a segment (RFC 3986, `pchar`).
pub(super) fn needs_no_escape(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~!$&'()*+,;=:@".contains(&byte)
}

/// Folds the case of a text, character by character, as servers do that ignore case. To them
/// `\u{212a}`, the sign for Kelvin, is a `k`, and both the dotless and the dotted i are an `i`.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let folded = |c: char| {
        let mut signs = c.to_uppercase().flat_map(char::to_lowercase);
        match (signs.next(), signs.next()) {
            _ if c == 'İ' => 'i',
            (Some(single), None) => single,
            _several => c,
        }
    };
    text.chars().map(folded).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn read(path: &str) -> Option<Vec<String>> {
        readings(RequestPath::parse(path).expect("well formed"), true)
    }

    #[test]
    fn an_ordinary_path_has_one_reading() {
        for path in ["/", "/a", "/a/B-7_~!", "/a/(7)"] {
            assert_eq!(read(path).expect("readable"), [path[1..].to_owned()], "{path}");
        }
    }

    #[test]
    fn each_kind_of_server_is_thought_of() {
        for (path, servers) in [
            ("/a/b;v=1", "a/b"),
            ("/a/b%3Bv=1", "a/b"),
            ("/a/b%253Bv=1", "a/b"),
            ("/a/%62", "a/%62"),
            ("/a/%2562", "a/b"),
            ("/a/b%5Cc", "a/b/c"),
            ("/a/b%252Fc", "a/b/c"),
            ("/a/b.", "a/b"),
            ("/a./b", "a/b"),
            ("/a/b%20", "a/b"),
            ("/a/b.json", "a/b"),
            ("/a/b.c.d", "a/b.c"),
            ("/a/;x", "a"),
            ("/a/b;v=1/c", "a/b"),
            ("/a/b%3Bv=1/c", "a/b"),
            ("/a/b/", "a/b/"),
        ] {
            let read = read(path).expect("readable");
            assert!(read.contains(&servers.to_owned()), "{path}: {read:?}");
        }
        for path in [
            "/a/..;",
            "/a/..%3B/b",
            "/a/.;x",
            "/a/%252e%252e/b",
            "/a/b%5C..%5Cc",
            "/a/b%252F..%252Fc",
        ] {
            assert_eq!(read(path), None, "{path}");
        }
    }

    #[test]
    fn case_is_folded_in_place() {
        assert_eq!(fold("ÉTÉ-ΟΔΟΣ-Export"), fold("été-οδος-eXPORT"));
        assert_eq!(fold("\u{212a}ſßıİ"), "ksßii");
    }
}
