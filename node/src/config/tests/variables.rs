//! Environment variables: their names, their precedence and their errors.

use std::collections::BTreeSet;

use toml::{Table, Value};

use super::GOOD;
use crate::config::keys::Kind;
use crate::config::{Config, Overrides, Setting, Variables};

fn resolve_with(
    file: Option<&str>,
    variables: &[(&str, &str)],
    flags: &Overrides,
) -> Result<Config, String> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.toml");
    std::fs::write(&path, file.unwrap_or_default()).unwrap();
    Config::resolve(file.map(|_| path.as_path()), &variables.iter().copied().collect(), flags)
        .map_err(|error| error.to_string().replace(path.to_str().unwrap(), "FILE"))
}

fn resolve(file: Option<&str>, variables: &[(&str, &str)]) -> Result<Config, String> {
    resolve_with(file, variables, &Overrides::default())
}

fn value_at(config: &Config, setting: &Setting) -> Option<Value> {
    let root = Value::Table(toml::from_str::<Table>(&config.to_toml().unwrap()).unwrap());
    setting.path.iter().try_fold(&root, |value, key| value.get(*key)).cloned()
}

/// Values to try for a setting. Validation rejects some of them for any one setting.
fn candidates(kind: Kind) -> Vec<Value> {
    let member = r#"[{ id = 1, peer = "a.example:1", client = "a.example:2" }]"#;
    match kind {
        // Text that looks like a number must stay text.
        Kind::Text => ["2024", "other", "a.example:1", "https://a.example"].map(Value::from).into(),
        Kind::Integer => [2, 50, 1_200, 20_000].map(Value::Integer).into(),
        Kind::Boolean => vec![true.into(), false.into()],
        Kind::Other => vec![member.parse().unwrap(), vec!["resource.amount"].into()],
    }
}

/// Sets a value by its variable and by its key in `file`, and asserts that the results agree.
/// Returns whether the value is valid and changes the configuration.
fn has_effect(file: &str, setting: &Setting, value: Value) -> bool {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let from_variable = resolve(Some(file), &[(&setting.variable(), &text)]);

    let mut edited: Table = toml::from_str(file).unwrap();
    let (key, tables) = setting.path.split_last().unwrap();
    let table = tables.iter().fold(&mut edited, |table, key| {
        table.entry(*key).or_insert(Value::Table(Table::new())).as_table_mut().unwrap()
    });
    table.insert((*key).to_owned(), value);
    match (from_variable, resolve(Some(&edited.to_string()), &[])) {
        (Ok(left), Ok(right)) => {
            assert_eq!(left.to_toml().unwrap(), right.to_toml().unwrap());
            value_at(&left, setting) != value_at(&resolve(Some(file), &[]).unwrap(), setting)
        }
        (Err(_), Err(_)) => false,
        (left, right) => panic!("{}={text}: {left:?}, {right:?}", setting.variable()),
    }
}

#[test]
fn every_variable_has_the_effect_of_its_key_in_the_file() {
    // Some keys exclude or require others.
    let members = "[{ name = 'other', peer = 'other:1', client = 'other:2' }, \
        { name = 'own', peer = 'own:1', client = 'own:2' }]";
    let mut named: Table = toml::from_str(&format!(
        "name = 'own'\n{GOOD}\npeer_certificate = 'p'\npeer_key = 'k'\n[decision_log]\nfile = 'd'"
    ))
    .unwrap();
    named.remove("node");
    named.insert("initial_members".to_owned(), members.parse().unwrap());
    for setting in Setting::all() {
        let mut effects = 0;
        for file in [GOOD, &named.to_string()] {
            for value in candidates(setting.kind) {
                effects += usize::from(has_effect(file, &setting, value));
            }
        }
        assert!(effects > 0, "no candidate changes `{}`", setting.key());
    }
}

#[test]
fn variables_have_distinct_names_that_nothing_else_uses() {
    let names: BTreeSet<String> = Setting::all().iter().map(Setting::variable).collect();
    assert_eq!(names.len(), Setting::all().len());
    for name in ["BAILIWICK_TLS_CA", "BAILIWICK_RAFT_HEARTBEAT_MS", "BAILIWICK_QUOTAS_QUERIES"] {
        assert!(names.contains(name), "{name}");
    }
    let foreign = [
        "BAILIWICK_PORT",
        "BAILIWICK_PORT_7410_TCP_ADDR",
        "BAILIWICK_SERVICE_HOST",
        "BAILIWICK_SERVICE_PORT_CLIENT",
        "BAILIWICK_NODE_PORT",
        "BAILIWICK_TLS_SERVICE_HOST",
        "BAILIWICK_NODES",
        "BAILIWICK_CA",
        "BAILIWICK_CERTIFICATE",
        "BAILIWICK_KEY",
        "BAILIWICK_TOKEN",
        "BAILIWICK_TOKEN_FILE",
    ];
    let foreign = foreign.map(|name| (name, "tcp://10.0.0.1:7410"));
    let text = |variables| resolve(Some(GOOD), variables).unwrap().to_toml().unwrap();
    assert_eq!(text(&foreign), text(&[]));

    let own = ["BAILIWICK_RAFT_HEARTBEAT", "BAILIWICK_TLS_CA", "BAILIWICK_LOG", "PATH"];
    let variables: Variables = foreign.into_iter().chain(own.map(|name| (name, "1"))).collect();
    assert_eq!(variables.unrecognised(&["BAILIWICK_LOG".to_owned()]), ["BAILIWICK_RAFT_HEARTBEAT"]);
}

const COMPLETE: [(&str, &str); 10] = [
    ("BAILIWICK_CLUSTER", "shop"),
    ("BAILIWICK_NAME", "b"),
    ("BAILIWICK_DATA", "data"),
    ("BAILIWICK_PEER_LISTEN", "0.0.0.0:7400"),
    ("BAILIWICK_CLIENT_LISTEN", "0.0.0.0:7410"),
    ("BAILIWICK_FIRST_OPERATOR", "operator.pem"),
    ("BAILIWICK_INITIAL_MEMBERS", "1=a.example, b=[fd00::2],\nc=c.example:1/d.example:2,"),
    ("BAILIWICK_TLS_CA", "ca.pem"),
    ("BAILIWICK_TLS_CERTIFICATE", "node.pem"),
    ("BAILIWICK_TLS_KEY", "node.key"),
];

#[test]
fn variables_alone_configure_a_node() {
    let members = resolve(None, &COMPLETE).unwrap().initial_members;
    let addresses: Vec<_> = members.iter().map(|member| [&*member.peer, &*member.client]).collect();
    let expected = [
        ["a.example:7400", "a.example:7410"],
        ["[fd00::2]:7400", "[fd00::2]:7410"],
        ["c.example:1", "d.example:2"],
    ];
    assert_eq!(addresses, expected);
    assert_eq!((members[0].id, members[1].name.as_deref()), (Some(1), Some("b")));
    assert_eq!(
        resolve(None, &COMPLETE[..9]).unwrap_err(),
        "configuration: `tls.key` is required: pass --config FILE, or set `BAILIWICK_TLS_KEY`"
    );
    assert!(resolve(None, &COMPLETE[..7]).unwrap_err().ends_with("set `BAILIWICK_TLS_CA`"));
}

#[test]
fn flags_override_variables_which_override_the_file() {
    let file = format!("staleness_bound_ms = 6000\n{GOOD}\n[shares]\nquestions = 9");
    let variables = [("BAILIWICK_STALENESS_BOUND_MS", "2000"), ("BAILIWICK_QUOTAS_QUERIES", "7")];
    let config = resolve(Some(&file), &variables).unwrap();
    assert_eq!((config.staleness_bound_ms, config.shares.queries), (2_000, 7));
    assert_eq!(config.raft.election_ms_min, 300, "derived from the variable");
    let flags = Overrides { staleness_bound_ms: Some(8_000), ..Overrides::default() };
    assert_eq!(resolve_with(Some(&file), &variables, &flags).unwrap().staleness_bound_ms, 8_000);
}

#[test]
fn an_empty_variable_is_unset() {
    let empty = [("BAILIWICK_CLUSTER", ""), ("BAILIWICK_NAME", ""), ("BAILIWICK_TLS_PEER_CA", "")];
    let text = |variables| resolve(Some(GOOD), variables).unwrap().to_toml().unwrap();
    assert_eq!(text(&empty), text(&[]));
}

#[test]
fn an_error_names_its_variable() {
    let pem = "-----BEGIN PRIVATE KEY-----\nsecret";
    for (name, value, expected) in [
        ("BAILIWICK_RAFT_HEARTBEAT_MS", "1s", "expected an integer"),
        ("BAILIWICK_RAFT_HEARTBEAT_MS", "-1", "`raft.heartbeat_ms`: invalid value"),
        ("BAILIWICK_RAFT_HEARTBEAT_MS", "0", "must be greater than 0"),
        ("BAILIWICK_PLAIN_LISTEN", "7430", "expected HOST:PORT"),
        ("BAILIWICK_TLS_KEY", pem, "mount it as a file"),
        ("BAILIWICK_INITIAL_MEMBERS", "a.example", "expected NAME=HOST"),
        ("BAILIWICK_INITIAL_MEMBERS", "1=a.example:7400", "expected NAME=HOST"),
        ("BAILIWICK_INITIAL_MEMBERS", "1=0.0.0.0", "wildcard address"),
        ("BAILIWICK_INITIAL_MEMBERS", "[{ id = 1", "invalid TOML"),
        ("BAILIWICK_INITIAL_MEMBERS", "[{ id = 1 }]", "missing field `peer`"),
    ] {
        let error = resolve(Some(GOOD), &[(name, value)]).unwrap_err();
        assert!(error.contains(&format!("environment variable `{name}`")), "{error}");
        assert!(error.contains(expected) && !error.contains("secret"), "{error}");
    }
}

#[test]
fn a_missing_tls_file_is_traced_to_its_variable() {
    let present = [("BAILIWICK_TLS_CA", "/dev/null"), ("BAILIWICK_TLS_CERTIFICATE", "/dev/null")];
    let variables: Variables = COMPLETE.into_iter().chain(present).collect();
    let error = Config::resolve_for_serving(None, &variables, &Overrides::default()).unwrap_err();
    let expected = "environment variable `BAILIWICK_TLS_KEY`: cannot read `tls.key` \"node.key\"";
    assert!(error.to_string().starts_with(expected), "{error}");
}

#[test]
fn an_error_names_its_line_or_flag() {
    let last_line = GOOD.split('\n').count();
    for (text, line) in [
        (format!("\nrequest_threads = 'two'{GOOD}"), 2),
        (format!("\n\nunknown = 1{GOOD}"), 3),
        (format!("shutdown_delay_ms = 30001{GOOD}"), 1),
        (format!("{GOOD}\n[shares]\nquestions = 1"), last_line + 2),
    ] {
        let error = resolve(Some(&text), &[]).unwrap_err();
        assert!(error.starts_with(&format!("configuration file `FILE`, line {line}: ")), "{error}");
    }
    let flags = Overrides { staleness_bound_ms: Some(1), ..Overrides::default() };
    let error = resolve_with(Some(GOOD), &[], &flags).unwrap_err();
    assert!(error.starts_with("flag `--staleness-bound-ms`: "), "{error}");
}
