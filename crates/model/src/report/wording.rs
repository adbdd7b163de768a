//! Counts and lists in words.

use std::fmt::Display;

/// `1 store`, `2 stores`.
pub fn counted(n: u64, noun: &str) -> String {
    if n == 1 { format!("1 {noun}") } else { format!("{n} {noun}s") }
}

/// `2 stores and 1 till`, without a count of zero.
pub fn stores_and_tills(stores: u64, tills: u64) -> String {
    match (stores, tills) {
        (_, 0) => counted(stores, "store"),
        (0, _) => counted(tills, "till"),
        _ => format!("{} and {}", counted(stores, "store"), counted(tills, "till")),
    }
}

/// Lists some of many names: `a, b, c and 12 more`.
pub fn among(examples: &[impl Display], count: u64) -> String {
    let named: Vec<String> = examples.iter().take(3).map(ToString::to_string).collect();
    match count.saturating_sub(named.len() as u64) {
        0 => named.join(", "),
        1 if named.is_empty() => "1 other".to_owned(),
        more if named.is_empty() => format!("{more} others"),
        more => format!("{} and {more} more", named.join(", ")),
    }
}
