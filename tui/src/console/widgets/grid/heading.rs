//! Fits names into headers. Similar names often differ only at their end, so a name that is too
//! long loses its middle.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Whether a name fits in `lines` lines without breaking a word.
pub fn fits(name: &str, columns: u16, lines: usize) -> bool {
    let columns = usize::from(columns);
    split_words(name).iter().all(|word| word.trim_end().width() <= columns)
        && fill_lines(split_words(name), columns).len() <= lines
}

/// Wraps a name over at most `lines` lines.
pub fn wrap(name: &str, columns: u16, lines: u16) -> Vec<String> {
    let limit = usize::from(columns).max(1);
    let lines = usize::from(lines).max(1);
    let pieces = split_words(name).into_iter().flat_map(|word| fit_long_word(word, limit));
    let mut all = fill_lines(Vec::from_iter(pieces).iter().map(String::as_str), limit);

    // If the name is too long, its last line shows the end of the name.
    if all.len() > lines {
        let rest = all.split_off(lines - 1).concat();
        all.push(format!("…{}", tail(&rest, limit - 1).trim_start()));
    }
    all.iter().map(|line| line.trim_end().to_owned()).collect()
}

/// Shortens a name to one line.
pub fn shorten(name: &str, columns: u16) -> String {
    let columns = usize::from(columns);
    if name.width() <= columns {
        return name.to_owned();
    }

    // The last part of a privilege tells it apart, as in `endpoint.ccadmin.getExportProcess`.
    let kept = columns.saturating_sub(1);
    if let Some((_, last)) = name.rsplit_once('.').filter(|_| name.starts_with("endpoint.")) {
        return format!("…{}", elide_middle(last, kept));
    }
    elide_middle(name, columns)
}

fn elide_middle(name: &str, columns: usize) -> String {
    if name.width() <= columns {
        return name.to_owned();
    }
    let kept = columns.saturating_sub(1);
    format!("{}…{}", head(name, kept / 2), tail(name, kept - kept / 2))
}

/// Splits a name after spaces and punctuation, and before the capitals of `CamelCase`.
fn split_words(name: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut rest = name;
    while !rest.is_empty() {
        let mut pairs = rest.chars().zip(rest.char_indices().skip(1));
        let boundary = pairs.find(|(previous, (_, next))| is_word_boundary(*previous, *next));
        let (word, after) = rest.split_at(boundary.map_or(rest.len(), |(_, (at, _))| at));
        words.push(word);
        rest = after;
    }
    words
}

fn is_word_boundary(previous: char, next: char) -> bool {
    let is_separator = matches!(previous, ' ' | '_' | '-' | '.' | '/' | ':');
    (is_separator && next != ' ') || (previous.is_lowercase() && next.is_uppercase())
}

/// Abbreviates a word that is wider than a line, because its parts would read as other words. Codes,
/// and scripts without spaces, are split instead.
fn fit_long_word(word: &str, columns: usize) -> Vec<String> {
    let letters = word.trim_end();
    if letters.len() > columns && letters.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        return vec![format!("{}… ", head(letters, columns - 1))];
    }
    split_long_word(word, columns).into_iter().map(str::to_owned).collect()
}

fn split_long_word(mut word: &str, columns: usize) -> Vec<&str> {
    let mut pieces = Vec::new();
    while word.trim_end().width() > columns && !head(word, columns).is_empty() {
        let (piece, rest) = word.split_at(head(word, columns).len());
        pieces.push(piece);
        word = rest;
    }
    pieces.push(word);
    pieces
}

/// Puts as many words on each line as fit.
fn fill_lines<'a>(words: impl IntoIterator<Item = &'a str>, columns: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in words {
        match lines.last_mut() {
            Some(line) if line.width() + word.trim_end().width() <= columns => line.push_str(word),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// The longest start of a text that fits in `columns`.
fn head(text: &str, columns: usize) -> &str {
    let bytes: usize = take_fitting(text.chars(), columns).map(char::len_utf8).sum();
    text.split_at(bytes).0
}

/// The longest end of a text that fits in `columns`.
fn tail(text: &str, columns: usize) -> &str {
    let bytes: usize = take_fitting(text.chars().rev(), columns).map(char::len_utf8).sum();
    text.split_at(text.len() - bytes).1
}

fn take_fitting(text: impl Iterator<Item = char>, columns: usize) -> impl Iterator<Item = char> {
    let mut used = 0;
    text.take_while(move |character| {
        used += character.width().unwrap_or(0);
        used <= columns
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_wrap_between_words() {
        assert_eq!(wrap("Click and collect", 10, 3), ["Click and", "collect"]);
        assert_eq!(wrap("MemberCare Authorise", 9, 3), ["Member", "Care", "Authorise"]);
        assert_eq!(wrap("ORDERS_EDITOR", 8, 2), ["ORDERS_", "EDITOR"]);
        assert_eq!(wrap("Zone administration", 9, 3), ["Zone", "administ…"]);
        assert_eq!(wrap("東京駅前店", 5, 3), ["東京", "駅前", "店"]);
        assert!(fits("Self-checkout", 8, 2) && !fits("Self-checkout", 7, 3));
    }

    #[test]
    fn long_names_keep_the_end_that_tells_them_apart() {
        let [north, south] = ["North", "South"].map(|zone| format!("Regional store lead {zone}"));
        assert_eq!(wrap(&north, 8, 2), ["Regional", "…d North"]);
        assert_eq!(wrap(&south, 8, 2), ["Regional", "…d South"]);
        assert_eq!(shorten(&north, 17), "Regional…ad North");
        assert_eq!(shorten("endpoint.ccadmin.getExportProcess", 26), "…getExportProcess");
        assert_eq!(shorten("endpoint.ccadmin.abortExportProcess", 12), "…abort…ocess");
    }
}
