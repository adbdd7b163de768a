//! Collects each figure at both sizes, and formats the medians, their ratio and the target.

use serde_json::{Value, json};

/// What a row of the report is about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Figure {
    pub name: &'static str,
    pub unit: &'static str,
    /// The most that the figure or its ratio should be with the default sizes.
    pub target: Option<&'static str>,
}

impl Figure {
    pub const fn memory(name: &'static str) -> Self {
        Self { name, unit: "MiB", target: Some("1024 MiB") }
    }
}

/// A row for each figure, and a column for each number of users.
pub struct Report {
    users: [usize; 2],
    rows: Vec<Row>,
}

struct Row {
    figure: Figure,
    cells: [Cell; 2],
}

#[derive(Default)]
struct Cell {
    /// One value for each run.
    values: Vec<f64>,
    error: Option<String>,
}

impl Report {
    pub fn new(users: [usize; 2]) -> Self {
        Self { users, rows: Vec::new() }
    }

    pub fn record(&mut self, figure: Figure, column: usize, result: Result<f64, String>) {
        let position = self.rows.iter().position(|row| row.figure == figure);
        let position = position.unwrap_or(self.rows.len());
        if position == self.rows.len() {
            self.rows.push(Row { figure, cells: Default::default() });
        }

        let cell = &mut self.rows[position].cells[column];
        match result {
            Ok(value) => cell.values.push(value),
            Err(error) => cell.error = Some(error),
        }
    }

    pub fn has_failed(&self, figure: Figure, column: usize) -> bool {
        self.rows.iter().any(|row| row.figure == figure && row.cells[column].error.is_some())
    }

    pub fn failures(&self) -> usize {
        self.rows.iter().flat_map(|row| &row.cells).filter(|cell| cell.error.is_some()).count()
    }

    pub fn table(&self) -> String {
        let [small, large] = self.users.map(|users| format!("{users} users"));
        let mut lines = vec![table_line(["", "unit", &small, &large, "ratio", "target"])];

        for row in &self.rows {
            let Figure { name, unit, target } = row.figure;
            let [small, large] = row.cells.each_ref().map(Cell::text);
            let ratio = number(row.ratio());
            lines.push(table_line([name, unit, &small, &large, &ratio, target.unwrap_or("")]));

            for (users, cell) in self.users.iter().zip(&row.cells) {
                if let Some(error) = &cell.error {
                    lines.push(format!("  at {users} users: {error}"));
                }
            }
        }
        lines.join("\n")
    }

    pub fn json_lines(&self) -> String {
        let mut lines = Vec::new();
        for row in &self.rows {
            let sizes = [row.cells[0].json(self.users[0]), row.cells[1].json(self.users[1])];
            let line = json!({
                "figure": row.figure.name,
                "unit": row.figure.unit,
                "sizes": sizes,
                "ratio": row.ratio(),
                "target": row.figure.target,
            });
            lines.push(line.to_string());
        }
        lines.join("\n")
    }
}

impl Row {
    /// The median of each run's ratio. A run whose smaller cost was lost in the noise has none.
    fn ratio(&self) -> Option<f64> {
        let [small, large] = &self.cells;
        if small.error.is_some() || large.error.is_some() {
            return None;
        }
        let ratios = small.values.iter().zip(&large.values).map(|(small, large)| large / small);
        median(ratios.filter(|ratio| ratio.is_finite()).collect())
    }
}

impl Cell {
    fn value(&self) -> Option<f64> {
        if self.error.is_some() { None } else { median(self.values.clone()) }
    }

    fn text(&self) -> String {
        if self.error.is_some() { "failed".to_owned() } else { number(self.value()) }
    }

    fn json(&self, users: usize) -> Value {
        json!({"users": users, "value": self.value(), "runs": self.values, "error": self.error})
    }
}

fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}

fn number(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.1}"))
}

fn table_line([name, unit, small, large, ratio, target]: [&str; 6]) -> String {
    format!("{name:<20} {unit:<6} {small:>14} {large:>14} {ratio:>7}  {target}")
        .trim_end()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINT: Figure = Figure { name: "lint", unit: "CPU ms", target: Some("ratio 12") };

    #[test]
    fn a_ratio_is_the_median_of_the_runs_ratios() {
        let mut report = Report::new([10, 100]);
        for (small, large) in [(1.0, 30.0), (2.0, 10.0), (4.0, 40.0)] {
            report.record(LINT, 0, Ok(small));
            report.record(LINT, 1, Ok(large));
        }

        let row: Value = serde_json::from_str(&report.json_lines()).unwrap();
        assert_eq!(row["sizes"][0]["value"], 2.0);
        assert_eq!(row["sizes"][1]["value"], 30.0);
        assert_eq!(row["ratio"], 10.0);
        assert_eq!(report.failures(), 0);
    }

    #[test]
    fn a_failure_replaces_the_earlier_runs_of_its_size() {
        let mut report = Report::new([10, 100]);
        report.record(LINT, 0, Ok(1.0));
        report.record(LINT, 1, Ok(9.0));
        report.record(LINT, 1, Err("timed out".to_owned()));

        assert!(!report.has_failed(LINT, 0));
        assert!(report.has_failed(LINT, 1));
        assert_eq!(report.failures(), 1);
        let table = report.table();
        let words: Vec<&str> = table.lines().skip(1).flat_map(str::split_whitespace).collect();
        assert_eq!(words.join(" "), "lint CPU ms 1.0 failed - ratio 12 at 100 users: timed out");
    }
}
