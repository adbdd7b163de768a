//! Lays out a table with many columns as several tables, each of which fits the terminal.

use std::ops::Range;

use crate::escape::safe;
use crate::output::out::{width, wrap};

const GAP: usize = 2;
/// The width above which a column's title is wrapped in a terminal.
const TITLE_WIDTH: usize = 14;

/// Formats rows, of which the first is the header. Every band repeats the first column. Without a
/// terminal width there is one band, and one line per row.
pub(crate) fn lines(rows: &[Vec<String>], room: Option<usize>) -> Vec<String> {
    let Some((header, body)) = rows.split_first() else { return Vec::new() };
    let body: Vec<Vec<String>> =
        body.iter().map(|row| row.iter().map(|cell| safe(cell)).collect()).collect();
    let (mut titles, mut widths) = (Vec::new(), Vec::new());
    for (column, title) in header.iter().enumerate() {
        let cells = body.iter().filter_map(|row| row.get(column));
        let widest_cell = cells.map(|cell| width(cell)).max().unwrap_or(0);
        let limit = if room.is_some() { widest_cell.max(TITLE_WIDTH) } else { usize::MAX };
        let title = wrap(&safe(title), limit);
        widths.push(title.iter().map(|line| width(line)).fold(widest_cell, usize::max));
        titles.push(title);
    }

    let mut lines = Vec::new();
    for band in split(&widths, room.unwrap_or(usize::MAX)) {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        let columns = || std::iter::once(0).chain(band.clone());
        let band_widths = || columns().filter_map(|column| widths.get(column).copied());
        let band_titles = || columns().filter_map(|column| titles.get(column));
        for line in 0..band_titles().map(Vec::len).max().unwrap_or(0) {
            lines.push(pad(band_titles().map(|title| title.get(line)), band_widths()));
        }
        for row in &body {
            lines.push(pad(columns().map(|column| row.get(column)), band_widths()));
        }
    }
    lines
}

/// Divides the columns after the first into bands. A band has at least one column.
fn split(widths: &[usize], room: usize) -> Vec<Range<usize>> {
    let first = widths.first().copied().unwrap_or(0);
    let mut bands: Vec<Range<usize>> = Vec::new();
    let mut used = first;
    for (column, width) in widths.iter().enumerate().skip(1) {
        used += GAP + width;
        match bands.last_mut() {
            Some(band) if used <= room => band.end = column + 1,
            Some(_) | None => {
                bands.push(column..column + 1);
                used = first + GAP + width;
            }
        }
    }
    bands
}

fn pad<'a>(
    cells: impl Iterator<Item = Option<&'a String>>,
    widths: impl Iterator<Item = usize>,
) -> String {
    let mut line = String::new();
    for (cell, column_width) in cells.zip(widths) {
        let cell = cell.map_or("", String::as_str);
        line.push_str(cell);
        line.extend(std::iter::repeat_n(' ', GAP + column_width.saturating_sub(width(cell))));
    }
    line.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wide_table_is_split_into_bands_that_repeat_the_first_column() {
        let rows = [["Rows", "Store back office", "POS", "北京"], ["  Coupon", "RW", "R", "·"]];
        let rows = rows.map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(
            lines(&rows, None),
            ["Rows      Store back office  POS  北京", "  Coupon  RW                 R    ·"]
        );
        assert_eq!(
            lines(&rows, Some(25)),
            [
                "Rows      Store back  POS",
                "          office",
                "  Coupon  RW          R",
                "",
                "Rows      北京",
                "  Coupon  ·"
            ]
        );
        assert_eq!(lines(&rows, Some(1)).iter().filter(|line| line.is_empty()).count(), 2);
    }
}
