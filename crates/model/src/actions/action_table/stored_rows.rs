//! The encoding of a table's rows, which has no field for `Condition::optional`.
//!
//! A row with an optional condition is followed by a copy of itself without scopes. No release has
//! stored a row without scopes, and one that lacks the mark never reaches the copy. It treats every
//! condition as optional, so all nodes and followers decide a marked row alike.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Row;

pub fn serialize<S: Serializer>(rows: &[Row], serializer: S) -> Result<S::Ok, S::Error> {
    let mut stored = Vec::new();
    for mut row in rows.iter().cloned() {
        let is_optional = row.when.as_mut().is_some_and(|it| std::mem::take(&mut it.optional));
        let mark = is_optional.then(|| mark_of(&row));

        stored.push(row);
        stored.extend(mark);
    }
    stored.serialize(serializer)
}

pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Row>, D::Error> {
    let mut rows: Vec<Row> = Vec::new();
    for row in Vec::<Row>::deserialize(deserializer)? {
        let marked = rows.last_mut().filter(|last| row.scopes.is_empty() && row == mark_of(last));

        match marked.and_then(|last| last.when.as_mut()) {
            Some(condition) => condition.optional = true,
            None => rows.push(row),
        }
    }
    Ok(rows)
}

fn mark_of(row: &Row) -> Row {
    Row { scopes: Vec::new(), ..row.clone() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::action_table::Table;

    #[test]
    fn an_optional_condition_is_stored_in_the_released_fields() {
        let when = json!({"of": "resource", "property": "state", "equals": "held"});
        let strict = json!({"action": "edit", "when": when, "scopes": ["a.release"]});
        let mark = json!({"action": "edit", "when": when, "scopes": []});
        let other = json!({"action": "edit", "scopes": ["a.edit"]});

        for (stored, expected) in [
            (json!({"rows": [strict, mark, other]}), [Some(true), None]),
            (json!({"rows": [strict, other]}), [Some(false), None]),
            (json!({"rows": [strict, strict]}), [Some(false), Some(false)]),
        ] {
            let table: Table = serde_json::from_value(stored.clone()).unwrap();
            let marks = table.rows.iter().map(|row| row.when.as_ref().map(|it| it.optional));

            assert_eq!(Vec::from_iter(marks), expected);
            assert_eq!(json!(table), stored);
        }
    }
}
