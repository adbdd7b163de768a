//! Performs the steps of one script: its consoles, files and variables.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use bailiwick_rpc::api::At;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;
use tempfile::TempDir;
use tokio::runtime::Handle;

use super::step::Step;
use super::verdicts::{self, Permitted};
use crate::support::settings;

/// Columns and rows of the terminal.
const SIZE: (u16, u16) = (120, 40);
const OPERATOR: &str = "operator";

pub struct Session<'a> {
    cluster: &'a Cluster,
    org: &'a str,
    /// Whether the consoles follow the clock of the cluster's first node.
    has_clock: bool,
    hours_ahead: u64,
    consoles: BTreeMap<String, Terminal>,
    current: String,
    variables: BTreeMap<String, String>,
    files: TempDir,
    remembered_verdicts: Option<Permitted>,
}

impl<'a> Session<'a> {
    pub fn start(cluster: &'a Cluster, org: &'a str, has_clock: bool) -> Self {
        let files = tempfile::tempdir().expect("a temporary directory");
        let variables = [
            ("org", org.to_owned()),
            ("files", files.path().display().to_string()),
            ("root", tidy::root().display().to_string()),
        ];
        let mut session = Self {
            cluster,
            org,
            has_clock,
            hours_ahead: 0,
            consoles: BTreeMap::new(),
            current: String::new(),
            variables: variables.map(|(name, value)| (name.to_owned(), value)).into(),
            files,
            remembered_verdicts: None,
        };
        session.switch_to(OPERATOR);
        session
    }

    /// Replaces the variables in a line with their values.
    pub fn expand(&self, line: &str) -> String {
        // In reverse order, a name comes before its prefixes.
        let variables = self.variables.iter().rev();
        variables.fold(line.to_owned(), |line, (name, it)| line.replace(&format!("${name}"), it))
    }

    pub fn perform(&mut self, step: &Step) {
        match step {
            Step::Press(keys, times) => (0..*times).for_each(|_| self.console().press(keys)),
            Step::Type(text) => self.console().type_text(text),
            Step::TypeFile(name) => {
                self.console().type_text(&self.path(name).display().to_string());
            }
            Step::File { name, line } => {
                let file = std::fs::File::options().create(true).append(true).open(self.path(name));
                writeln!(file.expect("a file"), "{line}").expect("the line is written");
            }
            Step::ExpectFile { name, text, is_present } => {
                let content = std::fs::read_to_string(self.path(name)).expect("the saved file");
                assert_eq!(content.contains(text), *is_present, "`{text}` in `{name}`:\n{content}");
            }
            Step::Expect(text) => self.console().expect(text),
            Step::ExpectNot(text) => self.console().expect_gone(text),
            Step::Remember { name, prefix } => self.remember(name, prefix),
            Step::Run(line) => {
                let words = shell_words::split(line).expect("balanced quotes");
                self.operator().expect(0, &words.iter().map(String::as_str).collect::<Vec<_>>());
                self.wait_for_nodes();
            }
            Step::Console(name) => self.switch_to(name),
            Step::Size(columns, rows) => self.console().resize(*columns, *rows),
            Step::RememberVerdicts => self.remembered_verdicts = Some(self.permitted()),
            Step::CompareVerdicts { losers } => {
                let before = self.remembered_verdicts.as_ref().expect("`verdicts remember` first");
                verdicts::assert_only_lost(before, &self.permitted(), losers);
            }
            Step::KillLeader => self.kill_leader(),
            Step::Later(hours) => self.advance_clock(*hours),
            Step::Picture(name) => self.picture(name),
            Step::Answer { subject, method, path, reason } => {
                self.answer(subject, method, path, reason);
            }
            Step::Authenticate { key, is_accepted } => self.authenticate(key, *is_accepted),
        }
    }

    fn console(&self) -> &Terminal {
        &self.consoles[&self.current]
    }

    fn path(&self, name: &str) -> PathBuf {
        self.files.path().join(name)
    }

    fn wait_for_nodes(&self) {
        Handle::current().block_on(self.cluster.equal());
    }

    fn with_clock(&self, cli: Cli) -> Cli {
        if self.has_clock { cli.with_clock(self.cluster.node(1).process.clock()) } else { cli }
    }

    fn operator(&self) -> Cli {
        self.with_clock(self.cluster.cli(self.org))
    }

    fn switch_to(&mut self, name: &str) {
        if !self.consoles.contains_key(name) {
            let console = self.open(name);
            self.consoles.insert(name.to_owned(), console);
        }
        name.clone_into(&mut self.current);
    }

    fn open(&self, name: &str) -> Terminal {
        let home = self.path(name);
        std::fs::create_dir_all(&home).expect("a home directory");
        let own = self.with_clock(Cli::bare(&settings().console_program, &home));
        let guest = own
            .with_flag("--nodes", &self.cluster.addresses().join(","))
            .with_flag("--ca", &self.cluster.ca().display().to_string());
        if name.starts_with("guest") {
            return guest.console(SIZE);
        }
        let cli = if name == OPERATOR {
            self.operator()
        } else {
            let file = self.path(&format!("{name}.code")).display().to_string();
            self.operator().expect(0, &["user", "invite", name, "--code-out", &file]);
            self.wait_for_nodes();
            let code = std::fs::read_to_string(&file).expect("the invitation code");
            guest.expect(0, &["login", code.trim(), "--as", "own"]);
            self.wait_for_nodes();
            own.with_flag("--profile", "own")
        };
        let console = cli.console(SIZE);
        if name == OPERATOR {
            console.expect("Harbour & Field");
            return console;
        }
        // Forms take their defaults from the user's abilities. Until a node has reported those, the
        // palette offers an operator's actions too.
        console.expect("● connected");
        console.press(":");
        console.type_text("platform operator credential");
        console.expect("No matches");
        console.press("esc");
        console.expect_gone("Command palette");
        console
    }

    fn remember(&mut self, name: &str, prefix: &str) {
        self.console().expect(prefix);
        let screen = self.console().text();
        let mut words = screen.split(|it: char| it.is_whitespace() || it == '│');
        let word = words.find(|word| word.starts_with(prefix)).expect("a word with the prefix");
        self.variables.insert(name.to_owned(), word.to_owned());
    }

    fn kill_leader(&self) {
        let leader = Handle::current().block_on(self.cluster.leader());
        self.cluster.node(leader).process.kill();

        let successor = Handle::current().block_on(self.cluster.leader());
        assert_ne!(successor, leader);
    }

    fn advance_clock(&mut self, hours: u64) {
        self.hours_ahead += hours;
        let node = self.cluster.node(1);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time after 1970");
        let target_ms = (now.as_secs() + self.hours_ahead * 3_600) * 1_000;
        node.process.clock().set(&format!("+{}h", self.hours_ahead));
        Handle::current().block_on(until("the cluster's time", BOUND, async || {
            let who = node.caller.whoami().await.map_err(|why| why.to_string())?;
            enough(who.now.map_or(0, |now| now.0), target_ms)
        }));
    }

    fn picture(&self, name: &str) {
        let file = tidy::root().join("docs/pictures").join(name).with_extension("svg");
        if std::env::var_os("UPDATE_DOCS").is_some() {
            std::fs::write(&file, self.console().picture()).expect("the picture is written");
        }
        assert!(file.is_file(), "`{}` not found: run `scripts/pictures`", file.display());
    }

    fn answer(&self, subject: &str, method: &str, path: &str, reason: &str) {
        let (subject, place) =
            subject.split_once('@').map_or((subject, None), |(it, place)| (it, Some(place)));
        for node in self.cluster.nodes() {
            if node.process.pid().is_none() {
                continue;
            }

            let mut check = check_of(self.org, subject, method, path, At::Linearizable);
            check.context.place = place.map(str::to_owned);
            let reply = Handle::current()
                .block_on(node.caller.check(check))
                .unwrap_or_else(|why| panic!("node {}: {why}", node.id));
            assert_eq!(reply.reason, reason, "on node {}", node.id);
        }
    }

    fn permitted(&self) -> Permitted {
        Handle::current().block_on(verdicts::permitted(&self.cluster.node(1).caller, self.org))
    }

    fn authenticate(&self, key: &str, is_accepted: bool) {
        let credential = Credential::Token(Token::parse(key).expect("a key"));
        self.wait_for_nodes();
        for node in self.cluster.nodes() {
            let caller = self.cluster.caller(node.id, &credential);
            match Handle::current().block_on(caller.connect("check")) {
                Ok(_) => assert!(is_accepted, "node {} accepts the key", node.id),
                Err(why) => assert!(
                    !is_accepted && why.to_string().contains("` refused: "),
                    "node {}: {why}",
                    node.id
                ),
            }
        }
    }
}
