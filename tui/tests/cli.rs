//! The binary itself, without a cluster: its output and exit codes where no node is asked.

use std::process::{Command, Output};

/// Runs the binary with an empty home directory.
fn bailiwick(words: &[&str]) -> Output {
    let home = std::env::temp_dir().join("bailiwick-cli-no-such-home");
    Command::new(env!("CARGO_BIN_EXE_bailiwick"))
        .args(words)
        .env_clear()
        .env("HOME", home)
        .output()
        .expect("the binary runs")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn arguments_produce_the_expected_exit_code_and_error_message() {
    let table: [(&[&str], i32, &str); 7] = [
        (&["--help"], 0, ""),
        (&["--version"], 0, ""),
        (&["frobnicate"], 2, "unknown command `frobnicate`"),
        (&["check"], 2, "<QUESTION>"),
        (&["whoami"], 2, "no cluster specified: pass --dev, --profile NAME, or --nodes and --ca"),
        (&["--dev", "whoami"], 1, "bailiwick-node dev"),
        (&["--profile", "north", "whoami"], 1, "profile `north` not found"),
    ];
    for (words, code, said) in table {
        let output = bailiwick(words);
        assert_eq!(output.status.code(), Some(code), "{words:?}: {}", text(&output.stderr));
        assert!(text(&output.stderr).contains(said), "{words:?}: {}", text(&output.stderr));
    }
}

#[test]
fn saved_profiles_are_listed_without_secrets_and_named_if_none_is_selected() {
    let config = tempfile::tempdir().expect("a directory");
    let directory = config.path().join("bailiwick");
    std::fs::create_dir(&directory).expect("created");
    std::fs::write(directory.join("shop.token"), "bw_secret").expect("written");
    let profiles = "\
        [profile.shop]\nnodes = ['a:1']\nca = 'ca'\ntoken_file = 'shop.token'\norg = 'acme'\n\
        [profile.live]\nnodes = ['b:1']\nca = 'ca'\ncertificate = 'me'\nread_only = true\n";
    std::fs::write(directory.join("config.toml"), profiles).expect("written");
    let run = |words: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_bailiwick"));
        command.args(words).env_clear().env("XDG_CONFIG_HOME", config.path());
        command.output().expect("the binary runs")
    };

    let listed = text(&run(&["profile", "list", "--csv"]).stdout);
    assert_eq!(
        Vec::from_iter(listed.lines().skip(1)),
        ["live,,,certificate,read-only,b:1", "shop,,acme,token,read-write,a:1"]
    );

    let refused = run(&["whoami"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(text(&refused.stderr).contains("the saved profiles are live, shop"), "{refused:?}");
}

#[test]
fn errors_are_printed_as_json_with_the_json_flag() {
    let output = bailiwick(&["--json", "whoami"]);
    let value: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("one line of JSON");
    assert_eq!(value.get("code").and_then(|code| code.as_str()), Some("usage"));
    assert!(output.stderr.is_empty());
}

#[test]
fn starting_the_console_without_a_terminal_or_a_ca_file_exits_with_code_1() {
    let output = bailiwick(&["--nodes", "127.0.0.1:1", "--ca", "/nowhere/ca.pem"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
}

/// Returns the candidates that bash offers for the last word of a command line.
fn complete_in_bash(words: &[&str]) -> Vec<String> {
    let press_tab = r#"
        eval "$(bailiwick setup completions bash)"
        [[ $(complete -p bailiwick) =~ -F\ ([^ ]+) ]]
        COMP_WORDS=(bailiwick "$@") COMP_CWORD=$#
        "${BASH_REMATCH[1]}" bailiwick "${COMP_WORDS[-1]}"
        printf '%s\n' "${COMPREPLY[@]}""#;
    let binary = std::path::Path::new(env!("CARGO_BIN_EXE_bailiwick"));
    let dir = binary.parent().expect("a directory").display();
    let output = Command::new("bash")
        .args(["-c", press_tab, "bash"])
        .args(words)
        .env("PATH", format!("{dir}:/usr/bin:/bin"))
        .output()
        .expect("bash runs");
    assert!(output.status.success(), "{}", text(&output.stderr));
    text(&output.stdout).lines().map(str::to_owned).collect()
}

#[test]
fn bash_completes_subcommands_flags_and_values() {
    assert_eq!(complete_in_bash(&["--dev", "store", "alloc"]), ["allocate"]);
    assert_eq!(complete_in_bash(&["--dry-run", "access-group", "cre"]), ["create"]);
    assert_eq!(complete_in_bash(&["user", "list", "--prof"]), ["--profile"]);
    assert_eq!(complete_in_bash(&["setup", "completions", "z"]), ["zsh"]);
}

#[test]
fn completion_scripts_are_small() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let output = bailiwick(&["setup", "completions", shell]);
        assert!(output.status.success(), "{shell}: {}", text(&output.stderr));
        assert!((1..4096).contains(&output.stdout.len()), "{shell}: {}", output.stdout.len());
    }
}

#[test]
fn man_pages_cover_the_subcommands_once() {
    let dir = tempfile::tempdir().expect("a directory");
    let output = bailiwick(&["setup", "man", dir.path().to_str().expect("UTF-8")]);
    assert!(output.status.success(), "{}", text(&output.stderr));
    for page in ["bailiwick.1", "bailiwick-user-suspend.1", "bailiwick-user-create.1"] {
        assert!(dir.path().join(page).is_file(), "{page}");
    }
    assert!(!dir.path().join("bailiwick-suspend-user.1").exists());
}

#[test]
fn only_the_long_version_shows_the_commit_and_the_cluster_versions() {
    assert_eq!(text(&bailiwick(&["-V"]).stdout), "bailiwick 0.2.0\n");
    let long = text(&bailiwick(&["--version"]).stdout);
    assert!(long.starts_with("bailiwick 0.2.0\ncommit: "), "{long}");
    assert!(long.ends_with("\ncluster versions: 1 to 6\n"), "{long}");
}
