//! Reads and updates a page of the reference.

use std::collections::BTreeSet;
use std::path::PathBuf;

use bailiwick_tests::tidy;

const END_MARKER: &str = "<!-- end generated -->";

/// A file in `docs/reference/`.
pub struct Page {
    name: &'static str,
    pub text: String,
}

impl Page {
    pub fn read(name: &'static str) -> Self {
        let text = std::fs::read_to_string(path(name)).expect("the page exists");
        Self { name, text }
    }

    /// The text under a heading, including its subsections.
    pub fn section(&self, heading: &str) -> String {
        let level = |line: &str| {
            let (hashes, _) = line.split_once(' ')?;
            (!hashes.is_empty() && hashes.bytes().all(|byte| byte == b'#')).then_some(hashes.len())
        };
        let mut lines = self.text.lines();
        let own = lines
            .find_map(|line| level(line).filter(|level| &line[level + 1..] == heading))
            .unwrap_or_else(|| panic!("{} has no heading `{heading}`", self.name));
        let body = lines.take_while(|line| level(line).is_none_or(|level| level > own));
        body.collect::<Vec<_>>().join("\n")
    }

    /// Asserts that the first column of the tables under a heading lists exactly these names.
    #[track_caller]
    pub fn assert_lists(&self, heading: &str, in_code: impl IntoIterator<Item = impl ToString>) {
        let in_code: BTreeSet<String> = in_code.into_iter().map(|name| name.to_string()).collect();
        let listed = first_column(&self.section(heading));
        assert!(!in_code.is_empty(), "found nothing in the code for `{heading}`");
        assert!(
            listed == in_code,
            "{}, section `{heading}`: undocumented: {:?}; not in the code: {:?}",
            self.name,
            in_code.difference(&listed).collect::<Vec<_>>(),
            listed.difference(&in_code).collect::<Vec<_>>(),
        );
    }

    /// Asserts the text between each `<!-- begin generated: NAME -->` and its end marker.
    pub fn assert_blocks(&self, blocks: &[(&str, String)]) {
        let mut expected = self.text.clone();
        for (name, block) in blocks {
            let marker = format!("<!-- begin generated: {name} -->");
            let start = expected.find(&marker).expect("a begin marker") + marker.len();
            let end = start + expected[start..].find(END_MARKER).expect("an end marker");
            expected.replace_range(start..end, &format!("\n\n{}\n\n", block.trim()));
        }
        if std::env::var_os("UPDATE_DOCS").is_some() {
            // Other tests read the page at the same time, so it is replaced atomically.
            let temporary = path(self.name).with_extension("tmp");
            std::fs::write(&temporary, &expected).expect("the page is written");
            std::fs::rename(&temporary, path(self.name)).expect("the page is replaced");
            return;
        }
        let same = expected.lines().zip(self.text.lines()).take_while(|(a, b)| a == b).count();
        assert!(
            expected == self.text,
            "{} is out of date from line {}: run `UPDATE_DOCS=1 scripts/test reference`",
            self.name,
            same + 1
        );
    }
}

/// The code spans in the first column of all tables in a text.
pub fn first_column(text: &str) -> BTreeSet<String> {
    rows(text).flat_map(|row| code_spans(row[0])).map(str::to_owned).collect()
}

/// The cells of the table rows that start with a code span.
pub fn rows(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let rows = text.lines().filter(|line| line.starts_with("| `"));
    rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect())
}

pub fn code_spans(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// The language and the content of each fenced code block.
pub fn code_blocks(text: &str) -> Vec<(&str, &str)> {
    text.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n')).collect()
}

/// Formats a Markdown table.
pub fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let mut text = format!("| {} |\n|{}\n", header.join(" | "), "---|".repeat(N));
    for row in rows {
        text += &format!("| {} |\n", row.map(|cell| cell.replace('|', "\\|")).join(" | "));
    }
    text
}

fn path(name: &str) -> PathBuf {
    tidy::root().join("docs/reference").join(name)
}
