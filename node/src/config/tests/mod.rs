//! Loading and validating a configuration file.

mod variables;

use super::*;

const GOOD: &str = r#"
    cluster = "dev"
    node = 1
    data = "/tmp/x"
    peer_listen = "127.0.0.1:1"
    client_listen = "127.0.0.1:2"
    first_operator = "op.pem"
    initial_members = [{ id = 1, peer = "127.0.0.1:1", client = "127.0.0.1:2" }]
    [tls]
    ca = "ca.pem"
    certificate = "n1.pem"
    key = "n1.key"
"#;

fn load(text: &str) -> Result<Config, String> {
    let dir = tempfile::tempdir().expect("a folder");
    let file = dir.path().join("node.toml");
    std::fs::write(&file, text).expect("written");
    Config::load(&file, &Overrides::default()).map_err(|e| e.to_string())
}

#[test]
fn defaults_fill_in() {
    let config = load(GOOD).expect("good");
    assert_eq!((config.staleness_bound_ms, config.raft.heartbeat_ms), (5_000, 100));
}

#[test]
fn a_node_knows_the_command_that_adds_it() {
    let mut config = load(&GOOD.replace("node = 1", "node = 4"))
        .expect("good: not every node is among the first");
    assert_eq!(
        config.add_command(),
        "`bailiwick cluster add 4 --peer 127.0.0.1:1 --client 127.0.0.1:2`"
    );
    config.peer_listen = "0.0.0.0:7400".to_owned();
    assert_eq!(
        config.add_command(),
        "`bailiwick cluster add 4 --peer HOST:7400 --client 127.0.0.1:2`"
    );
}

#[test]
fn an_unknown_key_is_an_error_that_names_it() {
    let error = load(&GOOD.replace("node = 1", "node = 1\n nodes = 2")).expect_err("refused");
    assert!(error.contains("unknown field `nodes`"), "{error}");
}

fn load_with(tables: &str) -> Result<Config, String> {
    load(&format!("{GOOD}\n{tables}"))
}

#[test]
fn omitted_election_timeouts_fit_the_other_settings() {
    for (settings, expected) in [
        ("", (1_100, 1_300)),
        ("raft.heartbeat_ms = 150", (1_100, 1_300)),
        ("raft = { election_ms_min = 300, election_ms_max = 600 }", (300, 600)),
        ("raft.election_ms_min = 200", (200, 600)),
        ("raft.election_ms_min = 2000", (2_000, 2_200)),
        ("raft = { heartbeat_ms = 150, election_ms_max = 301 }", (300, 301)),
        ("raft.election_ms_max = 1000", (800, 1_000)),
        ("raft.election_ms_max = 3000", (1_100, 3_000)),
        ("staleness_bound_ms = 2000", (300, 600)),
    ] {
        let raft = load(&format!("{settings}\n{GOOD}")).expect(settings).raft;
        assert_eq!((raft.election_ms_min, raft.election_ms_max), expected, "{settings}");
    }
}

#[test]
fn aliases_load_the_same_configuration() {
    let text = |config: Config| config.to_toml().expect("TOML");
    let expected = load_with("[quotas]\nqueries = 9\nmemory_mib = 48").expect("valid");
    assert_eq!((expected.shares.queries, expected.shares.memory_mib), (9, 48));
    let expected = text(expected);
    for (table, key) in [("shares", "questions"), ("shares", "queries"), ("quotas", "questions")] {
        let config = load_with(&format!("[{table}]\n{key} = 9\nmemory_mib = 48"));
        assert_eq!(text(config.expect("valid")), expected, "{table}.{key}");
    }
}

#[test]
fn a_key_and_its_alias_together_are_an_error() {
    let tables = "both `quotas` and its alias `shares` are set: keep only `quotas`";
    let keys = "both `queries` and its alias `questions` are set: keep only `queries`";
    for (text, expected) in [
        ("[quotas]\nqueries = 9\n[shares]\nmemory_mib = 48", tables),
        ("[quotas]\nqueries = 9\nquestions = 9", keys),
        ("[shares]\nqueries = 9\nquestions = 9", keys),
    ] {
        let error = load_with(text).expect_err("rejected");
        assert!(error.ends_with(expected), "{error}");
    }
}

#[test]
fn a_written_file_uses_the_documented_names() {
    let config = load_with("[shares]\nquestions = 9").expect("valid");
    let text = config.to_toml().expect("TOML");
    assert!(text.contains("[quotas]") && text.contains("queries = 9"), "{text}");
    assert_eq!(load(&text).expect("valid").shares.queries, 9);
}

#[test]
fn obsolete_keys_are_accepted_and_reported() {
    let shares = "[shares]\nlarge_mib_per_s = 16\nthrottled_percent = 1\n[tls]";
    let config = load(&GOOD.replace("[tls]", shares)).expect("valid");
    assert_eq!(config.obsolete_keys().count(), 2);
    assert_eq!(load(GOOD).expect("valid").obsolete_keys().count(), 0);

    for (version, reported) in [(1, true), (4, true), (5, false)] {
        let config = load(&format!("initial_version = {version}\n{GOOD}")).expect("valid");
        assert_eq!(config.obsolete_keys().eq(["initial_version"]), reported, "{version}");
    }
}

#[test]
fn nonsense_is_refused() {
    let (no_share, no_time) =
        ("[shares]\nquestions = 1\n[tls]", "[shares]\nchecks_per_s = 0\n[tls]");
    for (from, to) in [
        ("\"dev\"", "\"Dev!\""),
        ("node = 1", "node = 0"),
        ("[{ id = 1", "[{ id = 0"),
        (r#"peer = "127.0.0.1:1""#, r#"peer = "0.0.0.0:1""#),
        ("[tls]", no_share),
        ("[tls]", no_time),
        ("[tls]", "shutdown_delay_ms = 30001\n[tls]"),
        ("[tls]", "serve_stale_ms = 5000\n[tls]"),
        ("[tls]", "public_url = 'http://pdp.example'\n[tls]"),
        ("[tls]", "issuer_proxy = 'proxy.example:3128'\n[tls]"),
    ] {
        assert!(load(&GOOD.replace(from, to)).is_err(), "{to}");
    }
}
