//! Names. They are displayed as given, and compared by Unicode case folding with pinned tables.
//! Decoding accepts every name that earlier versions accepted; `plan` applies the stricter rules
//! for new names.

mod order;

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use deunicode::deunicode_char;
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;
use unicode_security::confusable_detection::skeleton;
use unicode_security::mixed_script::AugmentedScriptSet;

pub use self::order::{SortKey, compare, sort_key};
use crate::limits::{NAME_CHARS_MAX, SHOWN_CHARS_MAX, TEXT_CHARS_MAX};

/// Why a text can't be a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadName(pub &'static str);

impl fmt::Display for BadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl std::error::Error for BadName {}

/// A name as shown: trimmed, not blank, at most 100 characters, no control or bidirectional
/// characters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "Arc<str>", into = "Arc<str>")]
pub struct Name(Arc<str>);

impl Name {
    /// The text itself.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the form by which two names are compared.
    pub fn folded(&self) -> Arc<str> {
        fold(&self.0).into()
    }
}

/// Returns a text's form for comparison, equal for texts that an operator would call the same name:
/// Unicode's NFKC_Casefold, which drops invisible characters, without blanks at the ends.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.trim().to_ascii_lowercase();
    }
    let shown: String = text.chars().filter(|c| !is_ignorable(*c)).nfkc().collect();
    caseless::default_case_fold_str(&shown).nfkc().collect::<String>().trim().to_owned()
}

/// Returns a text's form for searches: [`unaccented`], and with ASCII for the remaining Latin
/// letters, such as `ł` and `æ`. Other scripts stay, because their transliterations would match
/// unrelated words.
pub fn search_form(text: &str) -> String {
    let plain = unaccented(text);
    if plain.is_ascii() {
        return plain;
    }

    let mut form = String::with_capacity(plain.len());
    for c in plain.chars() {
        let is_latin_letter = matches!(c, '\u{c0}'..='\u{2af}') && c.is_alphabetic();
        match deunicode_char(c).filter(|_| is_latin_letter) {
            Some(ascii) => form.push_str(&ascii.to_ascii_lowercase()),
            None => form.push(c),
        }
    }
    form
}

/// Returns the words of a name in lower-case ASCII, joined by dashes, for use as an ID or a code.
/// Empty if the name has no letter or digit.
pub fn slug(name: &str) -> String {
    let folded = fold(name);
    let ascii = String::from_iter(folded.chars().map(|c| match deunicode_char(c) {
        Some(ascii) if c.is_alphanumeric() => ascii,
        _ if is_combining_mark(c) => "",
        Some(_) | None => " ",
    }));

    let words = ascii.split(|c: char| !c.is_ascii_alphanumeric());
    words.filter(|word| !word.is_empty()).join("-").to_ascii_lowercase()
}

/// Returns a text folded, without combining accents, and with a plain apostrophe for each
/// typographic one. Decisions and the client packages' tables depend on this form.
pub fn unaccented(text: &str) -> String {
    let folded = fold(text);
    if folded.is_ascii() {
        return folded;
    }
    let letters = folded.nfd().filter(|c| !matches!(c, '\u{300}'..='\u{36f}'));
    letters
        .map(|c| if matches!(c, '\u{2018}' | '\u{2019}' | '\u{2bc}') { '\'' } else { c })
        .collect()
}

/// Returns whether a text contains each word of a search. The words are in their form for searches,
/// separated by spaces. If the search has [alternatives](SEARCH_OR), one of them must match.
pub fn has_words(text: &str, words: &str) -> bool {
    words.split(SEARCH_OR).any(|alternative| has_all_words(text, alternative))
}

/// Separates the alternatives of a search, such as the cells of a pasted column. A comma or a plain
/// bar could be part of a name or an external ID.
pub const SEARCH_OR: char = '¦';

fn has_all_words(text: &str, words: &str) -> bool {
    if !text.is_ascii() {
        let text = search_form(text);
        return words.split(' ').all(|word| text.contains(word));
    }
    // Most texts are ASCII. They are compared as they are, since a search may go through a million
    // of them.
    let has = |word: &str| {
        word.is_empty()
            || text
                .as_bytes()
                .windows(word.len())
                .any(|part| part.eq_ignore_ascii_case(word.as_bytes()))
    };
    words.split(' ').all(has)
}

/// Returns whether a character is invisible by itself (Default_Ignorable_Code_Point). Such
/// characters are absent from a skeleton by UTS 39.
fn is_ignorable(c: char) -> bool {
    !c.is_ascii() && skeleton(c.encode_utf8(&mut [0; 4])).next().is_none()
}

fn is_blank(c: char) -> bool {
    const BLANKS: [char; 2] = ['\u{2800}', '\u{1d159}'];
    c.is_whitespace() || c.is_control() || is_ignorable(c) || BLANKS.contains(&c)
}

/// Returns whether a text has a visible character: one that is neither blank nor only a mark on the
/// character before it.
pub fn is_visible(text: &str) -> bool {
    text.chars().any(|c| !is_blank(c) && !is_combining_mark(c))
}

/// Shortens a text for a message. Invisible characters other than spaces become escapes.
///
/// What `escape_debug` escapes depends on the version of the compiler, and nodes must store the
/// same messages.
pub fn abbreviate(text: &str) -> String {
    let mut shown = String::new();
    for c in text.chars().take(SHOWN_CHARS_MAX) {
        if c != ' ' && is_blank(c) { shown.extend(c.escape_default()) } else { shown.push(c) }
    }
    if text.chars().nth(SHOWN_CHARS_MAX).is_some() {
        shown.push('…');
    }
    shown
}

/// Returns the keys under which a name is indexed: the folded name and, if it has letters of other
/// scripts than Latin, the Latin text that it looks like. A letter that is a single stroke may look
/// like an `i` or an `l`, so there is a key for each.
pub fn lookup_keys(name: &str) -> BTreeSet<String> {
    let mut keys = BTreeSet::from([fold(name)]);
    if !name.is_ascii() {
        keys.extend(["i", "l"].map(|stroke| fold(&latinised(name, stroke))));
    }
    keys
}

fn latinised(name: &str, stroke: &str) -> String {
    let mut text = String::new();
    for c in name.nfkc() {
        let mut bytes = [0; 4];
        let letter: &str = c.encode_utf8(&mut bytes);
        let alike: String = skeleton(letter).collect();
        text.push_str(if share_a_script("a", letter) {
            letter
        } else if alike == "l" {
            stroke
        } else {
            &alike
        });
    }
    text
}

/// Returns whether two names can't be told apart. Either they are equal after folding, or they only
/// differ by letters of another script (UTS 39: mixed-script and whole-script confusables).
pub fn confusable(left: &str, right: &str) -> bool {
    let folded = (fold(left), fold(right));
    folded.0 == folded.1
        || (!share_a_script(&folded.0, &folded.1)
            && !lookup_keys(left).is_disjoint(&lookup_keys(right)))
}

/// Whether all letters of two texts can be of one script.
fn share_a_script(left: &str, right: &str) -> bool {
    let mut scripts = AugmentedScriptSet::for_str(left);
    scripts.intersect_with(AugmentedScriptSet::for_str(right));
    !scripts.is_empty()
}

/// Characters that would change how the text around them is shown.
pub fn is_bidirectional_control(c: char) -> bool {
    matches!(c, '\u{061c}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Checks free text: a description or a reason.
pub fn check_text(text: &str) -> Result<(), BadName> {
    if text.chars().count() > TEXT_CHARS_MAX {
        return Err(BadName("must be at most 1,000 characters long"));
    }
    if text.chars().any(|c| (c.is_control() && c != '\n') || is_bidirectional_control(c)) {
        return Err(BadName("must not contain control characters"));
    }
    Ok(())
}

impl TryFrom<Arc<str>> for Name {
    type Error = BadName;
    fn try_from(text: Arc<str>) -> Result<Self, BadName> {
        let trimmed = text.trim();
        if trimmed.is_empty() {
            return Err(BadName("a name must not be blank"));
        }
        if trimmed.chars().count() > NAME_CHARS_MAX {
            return Err(BadName("a name must be at most 100 characters long"));
        }
        if trimmed.chars().any(|c| c.is_control() || is_bidirectional_control(c)) {
            return Err(BadName("a name must not contain control characters"));
        }
        Ok(if trimmed.len() == text.len() { Self(text) } else { Self(trimmed.into()) })
    }
}

impl FromStr for Name {
    type Err = BadName;
    fn from_str(text: &str) -> Result<Self, BadName> {
        Self::try_from(Arc::from(text))
    }
}

impl From<Name> for Arc<str> {
    fn from(name: Name) -> Self {
        name.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_9_names_fold() {
        assert_eq!(fold(" Instore "), fold("INSTORE"));
        assert_eq!(fold("Straße"), fold("STRASSE"));
        assert_eq!(fold("ﬁnance"), fold("Finance"));
        for same in [
            "Kiosk\u{200b}",
            "\u{feff}Kiosk",
            "Ki\u{ad}osk",
            "Kiosk\u{fe0f}",
            "Ｋｉｏｓｋ",
            "kiosk \u{2060}",
            "Ki\u{34f}osk",
        ] {
            assert_eq!(fold(same), "kiosk", "{same:?}");
        }
        assert!("  ".parse::<Name>().is_err());
        assert!("a\u{202e}b".parse::<Name>().is_err());
        assert!("x".repeat(101).parse::<Name>().is_err());
        assert_eq!(" Till ".parse::<Name>().map(|n| n.to_string()), Ok("Till".to_owned()));
    }

    #[test]
    fn ag_32_a_search_finds_words_in_plain_spelling() {
        for (text, search) in [
            ("Café Noir", "cafe"),
            ("Cafe Noir", "CAFÉ"),
            ("King\u{2019}s Cross", "king's"),
            ("King's Cross", "king\u{2019}s"),
            ("Kingston Gate 114", "kingston 114"),
            ("Kingston Gate 114", "114  gate"),
            ("Straße", "strasse"),
            ("ガード下", "ガード"),
            ("Dover", ""),
            ("Łódź Widzew", "lodz"),
            ("Lodz", "ŁÓDŹ"),
            ("Tromsø", "tromso"),
            ("Đà Nẵng", "da nang"),
            ("Diyarbakır", "diyarbakir"),
            ("Ærø", "aero"),
        ] {
            assert!(has_words(text, &search_form(search)), "{search} in {text}");
        }
        for (text, search) in [
            ("Kingston Gate 114", "kingston 115"),
            ("Café", "cafés"),
            ("Dover", "東京"),
            ("東京", "dong"),
        ] {
            assert!(!has_words(text, &search_form(search)), "{search} in {text}");
        }
    }

    #[test]
    fn a_slug_keeps_every_letter() {
        for (name, expected) in [
            ("Épicerie fine", "epicerie-fine"),
            ("E\u{301}picerie", "epicerie"),
            ("Łódź / Północ", "lodz-polnoc"),
            ("Касса 2", "kassa-2"),
            (" Café ☕ ", "cafe"),
            ("snake_case.v2", "snake-case-v2"),
            ("!!!", ""),
        ] {
            assert_eq!(slug(name), expected, "{name}");
        }
    }

    #[test]
    fn ag_9_folding_what_is_folded_changes_nothing() {
        for c in (char::MIN..=char::MAX).filter(|c| !c.is_ascii()) {
            let folded = fold(&format!("a{c}b"));
            assert_eq!(fold(&folded), folded, "{c:?}");
        }
    }

    #[test]
    fn ag_9_a_name_shows_something() {
        for blank in [
            "\u{3164}",
            "\u{200b}\u{200d}",
            "\u{2800}",
            "\u{115f}\u{1160}",
            "\u{301}",
            "\u{ad}",
            "\u{e0041}",
            "\u{ffa0}",
            " \u{a0}",
        ] {
            assert!(!is_visible(blank), "{blank:?}");
        }
        for seen in ["a", "東京", "!", "é", "e\u{301}", "☕\u{fe0f}", "١"] {
            assert!(is_visible(seen), "{seen:?}");
        }
    }

    #[test]
    fn messages_show_letters_as_they_are_and_what_is_invisible_as_escapes() {
        for plain in ["Řežov", "东京 1", "e\u{301}", "O'Neil \"x\" a\\b", ""] {
            assert_eq!(abbreviate(plain), plain);
        }
        for (text, message) in [
            ("a\u{200b}b", "a\\u{200b}b"),
            ("a\u{a0}", "a\\u{a0}"),
            ("\u{3164}", "\\u{3164}"),
            ("\u{202e}x", "\\u{202e}x"),
            ("a\n\u{1b}", "a\\n\\u{1b}"),
        ] {
            assert_eq!(abbreviate(text), message);
        }
        assert_eq!(
            (abbreviate(&"é".repeat(60)), abbreviate(&"é".repeat(61))),
            ("é".repeat(60), "é".repeat(60) + "…")
        );
    }

    #[test]
    fn ag_9_letters_of_another_script_make_no_other_name() {
        // Cyrillic, Greek, Cherokee and Lisu letters among Latin ones, or in their place.
        for alike in ["Кiosk", "Kіоsk", "Κιοsk", "Kiοsk", "КІOSK", "Ꭵosk\u{200b}", "ꓗꓲOSꓗ"]
        {
            let like = if alike.starts_with('Ꭵ') { "iosk" } else { "Kiosk" };
            assert!(
                confusable(alike, like) && confusable(like, alike),
                "{alike}: {:?}",
                lookup_keys(alike)
            );
        }
        // Letters of one script are different to their readers, and a name in another language is a
        // different name.
        for (left, right) in [
            ("Kiosk1", "Kioskl"),
            ("Rn", "m"),
            ("Киоск", "Kiosk"),
            ("νοσ", "νσο"),
            ("Café", "Cafe"),
            ("力", "カ"),
            ("北", "南"),
        ] {
            assert!(!confusable(left, right), "{left} {right}");
        }
    }
}
