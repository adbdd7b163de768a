//! Groups the errors of a file by their cause, so that a frequent one does not hide the others.

use std::collections::HashMap;

use itertools::Itertools;

use super::RowError;

/// The errors that have the same column and message, apart from their positions in a workbook.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cause<'a> {
    pub first: &'a RowError,
    /// The lines of all of them, in the order of the file.
    pub lines: Vec<u64>,
    /// How many earlier causes have the same column and code.
    pub rank: usize,
}

/// The causes, in the order of their first errors.
pub fn of(errors: &[RowError]) -> Vec<Cause<'_>> {
    let mut causes: Vec<Cause<'_>> = Vec::new();
    let mut positions = HashMap::new();
    let mut counts: HashMap<(&str, &str), usize> = HashMap::new();

    for error in errors {
        let position = *positions.entry((&error.column, error.cause())).or_insert(causes.len());
        if let Some(cause) = causes.get_mut(position) {
            cause.lines.push(error.line);
            continue;
        }

        let count = counts.entry((&error.column, error.code.as_str())).or_default();
        causes.push(Cause { first: error, lines: vec![error.line], rank: *count });
        *count += 1;
    }
    causes
}

/// Selects at most `max` errors, in the order of the file. The first error of each cause is
/// preferred to a repetition, and a rare kind of error to a frequent one.
pub fn sample(errors: &[RowError], max: usize) -> Vec<&RowError> {
    let ranks: HashMap<_, _> = of(errors)
        .into_iter()
        .map(|it| ((&it.first.column, &it.first.message, it.first.line), it.rank))
        .collect();
    let rank = |error: &RowError| {
        ranks.get(&(&error.column, &error.message, error.line)).copied().unwrap_or(usize::MAX)
    };

    let selected =
        errors.iter().enumerate().sorted_by_cached_key(|(_, error)| rank(error)).take(max);
    selected.sorted_by_key(|(position, _)| *position).map(|(_, error)| error).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::import::RowErrorCode;

    #[test]
    fn a_sample_has_a_rare_error_that_follows_many_others() {
        let error = |line, column, message: String| {
            RowError::new(line, column, RowErrorCode::InvalidValue, message)
        };
        let repeated = (2..50).map(|line| error(line, "group", "not found".to_owned()));
        let distinct = (50..99).map(|line| error(line, "email", format!("invalid: {line}")));
        let rare = error(99, "name", "missing".to_owned());
        let errors = Vec::from_iter(repeated.chain(distinct).chain([rare]));

        let lines = Vec::from_iter(sample(&errors, 4).into_iter().map(|error| error.line));
        assert_eq!(lines, [2, 50, 51, 99]);
    }
}
