//! Groups the warnings that say the same about different objects.

use std::collections::BTreeMap;

/// Joins the warnings that differ only in their first user or store, and names at most `named_max`
/// of the others. A node may send only examples, so the rest is not counted.
pub fn grouped(warnings: &[String], named_max: usize) -> Vec<String> {
    let mut groups: Vec<(&String, Vec<&str>)> = Vec::new();
    let mut positions = BTreeMap::new();
    for warning in warnings {
        let subject = subject(warning);
        let pattern = subject.map_or_else(|| warning.clone(), |it| warning.replacen(it, "", 1));
        let position = *positions.entry(pattern).or_insert(groups.len());
        match groups.get_mut(position) {
            Some((first, _)) if *first == warning => {}
            Some((_, others)) => others.extend(subject),
            None => groups.push((warning, Vec::new())),
        }
    }

    groups.iter().map(|(first, others)| describe(first, others, named_max)).collect()
}

fn subject(warning: &str) -> Option<&str> {
    let mut quoted = warning.split('`').skip(1).step_by(2);
    quoted.find(|text| text.starts_with("user:") || text.starts_with("store:"))
}

fn describe(first: &str, others: &[&str], named_max: usize) -> String {
    if others.is_empty() {
        return first.to_owned();
    }

    let named = Vec::from_iter(others.iter().take(named_max).map(|it| format!("`{it}`")));
    let rest = if others.len() > named_max { " and others" } else { "" };
    format!("{first}; likewise for {}{rest}", named.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_warnings_that_say_the_same_are_joined() {
        let warnings = [
            "`till` skips `user:a`",
            "no contact",
            "`till` skips `user:b`",
            "`desk` skips `user:b`",
            "no contact",
            "`till` skips `user:c`",
        ];
        assert_eq!(
            grouped(&warnings.map(str::to_owned), 1),
            ["`till` skips `user:a`; likewise for `user:b` and others", warnings[1], warnings[3]]
        );
    }
}
