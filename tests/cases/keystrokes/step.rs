//! The steps of a script, one per line.
//!
//! | Step | Meaning |
//! |---|---|
//! | `key KEYS`, `repeat N KEYS` | Presses keys, separated by spaces, once or N times |
//! | `type TEXT` | Types the rest of the line |
//! | `expect TEXT`, `expect-not TEXT` | Waits until a line of the screen has the text, or none has. Runs of spaces count as one |
//! | `answer SUBJECT[@PLACE] METHOD PATH REASON` | Asks every node, to show that what the screen says is in force |
//! | `verdicts remember` | Notes the verdict on every endpoint for every till |
//! | `verdicts unchanged`, `verdicts lost STORES` | Checks that all are as noted, or that exactly these stores have lost calls and none has gained any |
//! | `accepted KEY`, `refused KEY` | Checks that every node accepts a key, or none does |
//! | `remember NAME PREFIX` | Waits for a word with the prefix on the screen, and sets `$NAME` to it |
//! | `type-file NAME` | Types the path of a file in the script's temporary directory |
//! | `file NAME LINE` | Appends a line to such a file |
//! | `expect-file NAME TEXT`, `expect-file-not NAME TEXT` | Checks that such a file contains the text, or does not |
//! | `run ARGUMENTS` | Runs the command line as the platform operator. It must succeed |
//! | `console NAME` | Switches to a console, and opens it if necessary: `operator`, a user's ID to be signed in as that user, or `guest…` for one without a credential |
//! | `size COLUMNS ROWS` | Resizes the terminal |
//! | `kill leader` | Kills the leader, and waits for its successor |
//! | `later HOURS` | Advances the clocks of the cluster and the consoles |
//! | `picture NAME` | Marks a screen that `scripts/pictures` writes to `docs/pictures/NAME.svg` |
//!
//! `$org` is the organisation's code, `$files` the temporary directory, and `$root` the repository.

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    Press(String, usize),
    Type(String),
    TypeFile(String),
    File { name: String, line: String },
    ExpectFile { name: String, text: String, is_present: bool },
    Expect(String),
    ExpectNot(String),
    Remember { name: String, prefix: String },
    Run(String),
    Console(String),
    Size(u16, u16),
    KillLeader,
    Later(u64),
    Picture(String),
    Answer { subject: String, method: String, path: String, reason: String },
    RememberVerdicts,
    CompareVerdicts { losers: Vec<String> },
    Authenticate { key: String, is_accepted: bool },
}

impl Step {
    pub fn asks_nodes(&self) -> bool {
        matches!(self, Self::Answer { .. } | Self::Authenticate { .. })
    }
}

/// Parses a line. Returns `None` if it is blank or a comment.
pub fn parse_line(line: &str) -> Result<Option<Step>, String> {
    let line = line.trim();
    if line.is_empty() || line.starts_with('#') {
        return Ok(None);
    }
    let (word, rest) = line.split_once(' ').ok_or_else(|| format!("`{line}` has no argument"))?;
    let rest = rest.trim();
    let pair = || {
        let (first, second) =
            rest.split_once(' ').ok_or_else(|| format!("`{word}` needs two arguments"))?;
        Ok::<_, String>((first.to_owned(), second.to_owned()))
    };
    Ok(Some(match word {
        "key" => Step::Press(rest.to_owned(), 1),
        "repeat" => {
            let (times, keys) = pair()?;
            Step::Press(keys, parse_number(&times)?)
        }
        "type" => Step::Type(rest.to_owned()),
        "type-file" => Step::TypeFile(rest.to_owned()),
        "file" => {
            let (name, line) = pair()?;
            Step::File { name, line }
        }
        "expect-file" | "expect-file-not" => {
            let (name, text) = pair()?;
            Step::ExpectFile { name, text, is_present: word == "expect-file" }
        }
        "expect" => Step::Expect(rest.to_owned()),
        "expect-not" => Step::ExpectNot(rest.to_owned()),
        "remember" => {
            let (name, prefix) = pair()?;
            Step::Remember { name, prefix }
        }
        "run" => Step::Run(rest.to_owned()),
        "console" => Step::Console(rest.to_owned()),
        "size" => {
            let (columns, rows) = pair()?;
            Step::Size(parse_number(&columns)?, parse_number(&rows)?)
        }
        "verdicts" => {
            parse_verdicts(rest).ok_or("write `remember`, `unchanged` or `lost STORES`")?
        }
        "kill" if rest == "leader" => Step::KillLeader,
        "later" => Step::Later(parse_number(rest)?),
        "picture" => Step::Picture(rest.to_owned()),
        "answer" => parse_answer(rest).ok_or("write `answer SUBJECT METHOD PATH REASON`")?,
        "accepted" | "refused" => {
            Step::Authenticate { key: rest.to_owned(), is_accepted: word == "accepted" }
        }
        other => return Err(format!("unknown step `{other}`")),
    }))
}

/// Parses a script. Returns its steps, each with its line number and line.
pub fn parse_script(text: &str) -> Result<Vec<(usize, &str, Step)>, String> {
    let mut steps = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        let step = parse_line(line).map_err(|why| format!("line {number}: {why}"))?;
        steps.extend(step.map(|step| (number, line, step)));
    }
    Ok(steps)
}

fn parse_number<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("`{text}` is not a number"))
}

fn parse_verdicts(text: &str) -> Option<Step> {
    let losers = match text {
        "remember" => return Some(Step::RememberVerdicts),
        "unchanged" => Vec::new(),
        _ => text.strip_prefix("lost ")?.split_whitespace().map(str::to_owned).collect(),
    };
    Some(Step::CompareVerdicts { losers })
}

/// The path may contain spaces, as in `module:Member Care/Goodwill`.
fn parse_answer(text: &str) -> Option<Step> {
    let (subject, rest) = text.split_once(' ')?;
    let (method, rest) = rest.split_once(' ')?;
    let (path, reason) = rest.rsplit_once(' ')?;
    let [subject, method, path, reason] = [subject, method, path.trim(), reason].map(str::to_owned);
    Some(Step::Answer { subject, method, path, reason })
}

#[test]
fn an_invalid_line_is_reported() {
    assert_eq!(parse_line("# a comment").and_then(|_| parse_line("")), Ok(None));
    assert_eq!(parse_line("key 2 enter"), Ok(Some(Step::Press("2 enter".to_owned(), 1))));
    assert_eq!(parse_line("repeat 10 space"), Ok(Some(Step::Press("space".to_owned(), 10))));
    assert_eq!(parse_script("key 2\npress 3\n"), Err("line 2: unknown step `press`".to_owned()));
    for line in ["answer till:a/b GET", "repeat many space", "key", "later 2d", "file name"] {
        assert!(parse_line(line).is_err(), "{line}");
    }
}
