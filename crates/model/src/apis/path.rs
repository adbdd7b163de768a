//! Paths: the templates of endpoints, the paths of requests (step 4 of a decision), and the other
//! ways in which a server may read a request's path.

use std::borrow::Cow;

use crate::limits::{PATH_BYTES_MAX, PATH_SEGMENTS_MAX};

mod readings;
mod template;

pub use readings::{fold, readings, suffixes};
pub use template::{
    Part, Template, TemplateNote, canonical_segments, covers, example, method_and_parts,
    parts_meet, serves, takes_calls, template, unheard_of,
};
pub use template::{TAIL, fill};

/// Returns the value of a query parameter that occurs exactly once, as it is written. Names are
/// decoded, and their case is ignored: a server may take another spelling for the same parameter.
/// Some servers take a `;` for a `&`, so the value has to be the same for them.
pub fn query_once<'a>(path: &'a str, name: &str) -> Option<&'a str> {
    let (_, query) = path.split_once('?')?;
    let query = query.split('#').next()?;
    let once = |signs: &[char]| {
        let pairs = query.split(signs).map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        let mut values = pairs.filter(|(key, _)| Segment(key).decoded().eq_ignore_ascii_case(name));
        let (key, value) = values.next()?;
        // A name with a broken escape counts as a repetition, but few servers would accept it.
        (values.next().is_none() && decoded_once(key).is_some()).then_some(value)
    };
    once(&['&']).filter(|value| once(&['&', ';']) == Some(value))
}

/// Returns whether every server reads an id in the same way. Some cut off what follows a `;` or a
/// dot.
pub fn is_plain(id: &str) -> bool {
    id.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
}

/// The checked path of a request. It starts with a slash; has no `.`, `..` or empty segment; has no
/// `#`, backslash, encoded slash or control character; and is valid UTF-8 after decoding. One
/// trailing slash and the query are removed.
#[derive(Clone, Copy, Debug)]
pub struct RequestPath<'a> {
    body: &'a str,
    /// Whether the path ended with a slash.
    slash: bool,
}

impl<'a> RequestPath<'a> {
    /// Checks a path. `None` means `path_malformed`.
    pub fn parse(path: &'a str) -> Option<Self> {
        let path = path.split('?').next().filter(|path| path.len() <= PATH_BYTES_MAX)?;
        let whole = path.strip_prefix('/')?;
        let body = whole.strip_suffix('/').unwrap_or(whole);
        if body.is_empty() {
            // `/` is the root; `//` has an empty segment.
            return (path.len() == 1).then_some(Self { body, slash: false });
        }
        let mut count = 0usize;
        for segment in body.split('/') {
            count += 1;
            let is_plain =
                segment.bytes().all(|b| b.is_ascii_graphic() && !matches!(b, b'%' | b'#' | b'\\'));
            let fine =
                !matches!(segment, "" | "." | "..") && (is_plain || odd_segment_is_fine(segment));
            if !fine {
                return None;
            }
        }
        (count <= PATH_SEGMENTS_MAX).then_some(Self { body, slash: whole.len() > body.len() })
    }

    /// The segments from the left.
    pub fn segments(self) -> impl Iterator<Item = Segment<'a>> {
        self.body.split('/').filter(|s| !s.is_empty()).map(Segment)
    }

    /// Returns the decoded segments, joined by slashes.
    pub fn decoded(self) -> Cow<'a, str> {
        Segment(self.body).decoded()
    }
}

/// One segment of a request's path, as sent.
#[derive(Clone, Copy, Debug)]
pub struct Segment<'a>(&'a str);

impl<'a> Segment<'a> {
    /// Percent-decoded once; allocates only if there is something to decode.
    pub fn decoded(self) -> Cow<'a, str> {
        if !self.0.contains('%') {
            return Cow::Borrowed(self.0);
        }
        let bytes: Vec<u8> = DecodedBytes::new(self.0).flatten().collect();
        Cow::Owned(String::from_utf8_lossy(&bytes).into_owned())
    }
}

fn odd_segment_is_fine(segment: &str) -> bool {
    let mut utf8 = Utf8Check::default();
    let (mut len, mut dots) = (0usize, 0usize);
    for byte in DecodedBytes::new(segment) {
        match byte {
            None | Some(b'/') => return false,
            Some(b) => {
                len += 1;
                dots += usize::from(b == b'.');
                if !utf8.push(b) {
                    return false;
                }
            }
        }
    }
    utf8.complete() && !segment.contains(['#', '\\']) && !(len == dots && len <= 2)
}

/// Text percent-decoded once; none if an escape is broken or the text isn't UTF-8 then.
fn decoded_once(text: &str) -> Option<String> {
    String::from_utf8(DecodedBytes::new(text).collect::<Option<_>>()?).ok()
}

/// The bytes of a segment, percent-decoded once; `None` where an escape is broken.
struct DecodedBytes<'a> {
    rest: std::slice::Iter<'a, u8>,
}

impl<'a> DecodedBytes<'a> {
    fn new(segment: &'a str) -> Self {
        Self { rest: segment.as_bytes().iter() }
    }
}

impl Iterator for DecodedBytes<'_> {
    type Item = Option<u8>;
    fn next(&mut self) -> Option<Option<u8>> {
        match *self.rest.next()? {
            b'%' => {
                let digits = self.rest.next().zip(self.rest.next());
                Some(digits.and_then(|(high, low)| byte_of(*high, *low)))
            }
            byte => Some(Some(byte)),
        }
    }
}

/// The byte that two hexadecimal digits are.
fn byte_of(high: u8, low: u8) -> Option<u8> {
    let digit = |sign: u8| char::from(sign).to_digit(16).and_then(|digit| u8::try_from(digit).ok());
    Some(digit(high)? * 16 + digit(low)?)
}

/// Checks byte by byte that a text is UTF-8 without control characters. It needs no buffer for the
/// text, so it doesn't allocate and has no length limit.
#[derive(Default)]
struct Utf8Check {
    pending: [u8; 4],
    have: usize,
}

impl Utf8Check {
    fn push(&mut self, byte: u8) -> bool {
        let Some(slot) = self.pending.get_mut(self.have) else { return false };
        *slot = byte;
        self.have += 1;
        match std::str::from_utf8(self.pending.get(..self.have).unwrap_or(&[])) {
            Ok(text) => {
                self.have = 0;
                !text.contains(char::is_control)
            }
            Err(error) => error.error_len().is_none(),
        }
    }

    fn complete(&self) -> bool {
        self.have == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_paths_that_are_malformed() {
        for path in [
            "",
            "v2",
            "//",
            "/a//b",
            "//a",
            "/a//",
            "/.",
            "/..",
            "/a/../b",
            "/%2e%2e/b",
            "/a/%2E",
            "/a%2Fb",
            "/a%2fb",
            "/a%00",
            "/%zz",
            "/%2",
            "/%ff",
            "/a/%c3",
            "/./a",
            "/a#b",
            "/a#b?c",
            "/a\\b",
            "/a\nb",
            "/a%0Ab",
            "/a\u{7f}",
            "/a%c2%85",
        ] {
            assert!(RequestPath::parse(path).is_none(), "{path}");
        }
        for path in [
            "/",
            "/a",
            "/a/",
            "/a/b?x=//",
            "/%41",
            "/%c3%a9",
            "/a%2eb",
            "/...",
            "/a%23b",
            "/a%5Cb",
            "/a;b",
            "/é",
            "/a b",
            "/a?b#c",
        ] {
            assert!(RequestPath::parse(path).is_some(), "{path}");
        }
    }

    #[test]
    fn segments_are_decoded_once() {
        let path = RequestPath::parse("/%41b/%2541").expect("fine");
        let decoded: Vec<_> = path.segments().map(|s| s.decoded().into_owned()).collect();
        assert_eq!(decoded, ["Ab", "%41"]);
        assert_eq!(path.decoded(), "Ab/%41");
    }
}
