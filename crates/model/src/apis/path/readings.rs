//! Other readings of a request's path. A gateway asks about a path and then forwards the request.
//! The server behind it may drop, decode or fold parts of the path, and serve another endpoint than
//! the one that was checked. docs/reference/paths.md says which server does what.

use bitflags::bitflags;

use super::{RequestPath, byte_of};

bitflags! {
    /// What a server does to a path besides splitting it at slashes and decoding it once.
    #[derive(Clone, Copy, PartialEq, Eq)]
    struct Quirks: u8 {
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
/// quirks together, except `KEEPS_ESCAPES`.
const SERVERS: [(Quirks, &[char]); 5] = [
    // Express and Envoy: every escape matters.
    (Quirks::KEEPS_ESCAPES, &[]),
    // Tomcat, Jetty and Spring.
    (Quirks::DROPS_PARAMETERS, &[';']),
    // The same servers behind an nginx that decodes: they receive `%3B` as `;`.
    (Quirks::DROPS_PARAMETERS.union(Quirks::DROPS_ENCODED_PARAMETERS), &[';']),
    // IIS.
    (Quirks::AS_WINDOWS, &['\\', '.', ' ']),
    (Quirks::KEEPS_ESCAPES.complement(), &[';', '\\', '.', ' ', '%']),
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
    let standard = path.decoded();
    let mut all = vec![standard.to_string()];
    let mut add = |reading: String| {
        if !all.contains(&reading) {
            all.push(reading);
        }
    };

    // nginx, Tomcat and Jetty can choose an endpoint by the path's prefix. To them a trailing slash
    // is one more segment.
    if path.slash {
        add(format!("{standard}/"));
    }

    for (quirks, special_characters) in SERVERS {
        let may_differ = if quirks.contains(Quirks::KEEPS_ESCAPES) {
            path.body.contains('%')
        } else {
            standard.contains(special_characters)
        };
        if may_differ {
            add(quirks.read(path.body)?);
        }
    }

    // Fastify takes the first `;` for the beginning of the query.
    for text in [path.body, &*standard] {
        if let Some((before, _)) = text.split_once(';') {
            add(Quirks::empty().read(before)?);
        }
    }

    if by_suffix {
        all.extend(without_suffixes(&all));
    }
    Some(all)
}

/// Cuts each path at the dots that [`suffixes`] finds: `a.b.c` gives `a` and `a.b`.
fn without_suffixes(paths: &[String]) -> Vec<String> {
    let dots = paths.iter().flat_map(|path| suffixes(path));
    dots.filter_map(|(dot, path)| path.get(..dot)).map(str::to_owned).collect()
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

impl Quirks {
    /// Returns the path as such a server routes it; `None` if it then has a `.` or `..` segment.
    fn read(self, path: &str) -> Option<String> {
        let rewritten = self.rewrite(path);

        let mut segments = Vec::new();
        for mut segment in rewritten.split('/') {
            if matches!(segment, "." | "..") {
                return None;
            }
            if self.contains(Self::AS_WINDOWS) {
                segment = segment.trim_end_matches(['.', ' ']);
            }
            if !segment.is_empty() {
                segments.push(segment);
            }
        }
        Some(segments.join("/"))
    }

    /// Applies what the server does before it splits a path into segments.
    fn rewrite(self, path: &str) -> String {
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
        text
    }
}

fn without_parameters(path: &str) -> String {
    let segments: Vec<&str> =
        path.split('/').filter_map(|segment| segment.split(';').next()).collect();
    segments.join("/")
}

/// Decodes a path. Invalid escapes stay as they are. An escape is needless if its character may
/// appear unescaped.
fn decoded(text: &str, keeps_needless_escapes: bool) -> String {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();

    while let [first, after_first @ ..] = rest {
        if let [b'%', high, low, after_escape @ ..] = rest
            && let Some(byte) = byte_of(*high, *low)
            && !(keeps_needless_escapes && needs_no_escape(byte))
        {
            bytes.push(byte);
            rest = after_escape;
        } else {
            bytes.push(*first);
            rest = after_first;
        }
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
        let mut characters = c.to_uppercase().flat_map(char::to_lowercase);
        match (characters.next(), characters.next()) {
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
