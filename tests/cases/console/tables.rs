//! The command line's tables fit a real terminal, also with wide characters in names.

use bailiwick_tests::harness::{BOUND, Cli, Terminal};

use crate::support::{Demo, settings};

/// Enough for the longest output, so that nothing scrolls away.
const LINES: u16 = 1500;
const WIDE_NAME: &str = "東京駅前八重洲地下街店 🚀 서울특별시";
/// A resource that does not fit beside its subject, at least in the narrower terminals.
const LONG_PATH: &str =
    "/v2/customers/01JD3ZK5V8ABCDEFGHJKMNPQRS/orders/01JD3ZK5V8ABCDEFGHJKMNPQRT";

/// Changes that put the wide name into the tables, and fill those that the demo leaves empty.
const CHANGES: &[&str] = &[
    "store edit north-7 --name NAME",
    "zone edit north --name NAME",
    "user edit kit --name NAME --reason NAME",
    "user-group create NAME",
    "user-group members add NAME kit",
    "access-group create NAME --grant Coupon=R",
    "rule create wide --group NAME --allow refund/issue --if 'resource.amount in 0..900'",
    "store allocate --group NAME north-7 --reason NAME",
    "store suspend north-8 --reason NAME --when 30d",
    "review create wide --name NAME --place zone:north --due 14d",
];

const TABLES: &[&str] = &[
    "access-control entity list",
    "access-control list",
    "access-control scope list",
    "access-group list",
    "application list",
    "audit calls",
    "audit denies",
    "audit denies --rows",
    "audit list",
    "audit list --object user:kit",
    "audit usage",
    "audit verify",
    "cluster status",
    "concept list",
    "credential list",
    "endpoint list",
    "endpoint resource list",
    "follower list",
    "org list",
    "org module list",
    "permission-set list",
    "policy exclusion list",
    "policy lint",
    "policy matrix access-controls --granted-only",
    "policy matrix access-groups --rows Coupon",
    "policy matrix actions",
    "policy matrix permission-sets --granted-only",
    "policy matrix roles --granted-only",
    "policy matrix users --place store:north-7 --granted-only",
    "proposal list",
    "review list",
    "review show wide",
    "role list",
    "rule list",
    "schedule list",
    "store hours list",
    "store list --zone north",
    "till list --store north-7",
    "user list kit",
    "user-group list",
    "user-group may-assign list",
    "user-group members list Cashiers",
    "what-can kit",
    "who-can refund/issue amount=20 --place north-7",
    "who-can refund/issue --place north-7 --during 1d..",
    "zone list",
];

#[test]
fn no_line_of_a_table_overflows_the_terminal() {
    let home = tempfile::tempdir().expect("a directory");
    let _demo = Demo::start(home.path());
    let cli = Cli::bare(&settings().console_program, home.path());
    for change in CHANGES {
        let line = format!("--dev --yes {}", change.replace("NAME", &format!("'{WIDE_NAME}'")));
        let words = shell_words::split(&line).expect("a command line");
        cli.expect(0, &Vec::from_iter(words.iter().map(String::as_str)));
    }

    // The demo's own traffic adds denials at any time, some of them with long paths.
    for path in ["/v2/customers/42", LONG_PATH] {
        cli.expect(3, &["--dev", "check", "north-7/t1", "DELETE", path]);
    }

    let mut problems = Vec::new();
    for columns in [60, 80, 120] {
        let shell = cli.shell((columns, LINES));
        for (number, command) in TABLES.iter().enumerate() {
            // The output differs from the typed text, so that one is not mistaken for the other.
            shell.type_text(&format!("clear; $CONSOLE --dev {command}; echo end-$(({number})).\r"));
            shell.expect(&format!("end-{number}."));

            problems.extend(problem(&shell).map(|it| format!("{command} at {columns}: {it}")));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

/// Describes the first row of a table that continues on the next line. Unlike a sentence, which the
/// terminal may wrap, a row has a gap between its columns.
fn problem(shell: &Terminal) -> Option<String> {
    shell.wait("the screen", BOUND, |screen| {
        let lines = Vec::from_iter(screen.rows(0, screen.size().1.get()));
        let is_header = |line: &String| line.contains("  ") && *line == line.to_uppercase();
        let start = lines.iter().position(is_header).unwrap_or(0);

        let lines = (0..).zip(lines).skip(start);
        let mut rows = lines.filter(|(_, line)| line.trim().contains("  ")).peekable();
        if rows.peek().is_none() {
            return Ok(Some(format!("no table in {:?}", screen.contents().trim())));
        }

        Ok(rows.find(|(number, _)| screen.row_wrapped(*number)).map(|(_, line)| line))
    })
}
