//! Invitations and notifications, through a real SMTP server and a webhook.

use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::*;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use crate::support::{one_node, settings, unit_script, until_printed};

/// Two owners, an admin for each of two stores, and a cashier in the first.
const PEOPLE: &str = r#"
    acme user edit ada --email ada@acme.example
    acme user create cleo --type owner --place org --email cleo@acme.example
    acme user create max --type admin --place store:s1 --email max@acme.example
    acme user create sam --type admin --place store:s2 --email sam@acme.example
    acme user create kit --name 'Kit "K", <x@evil.example> Müller' --place store:s1 --email kit@acme.example
    acme permission-set create Care --grant 'Member Care/Customer Profile=V'
    acme user sets add max Care --place store:s1
    for user in ada max; do acme credential create user $user-1 --user $user --token-out $user; done
    operator credential create audit notifier --token-out token
"#;

/// A node, and a mail server that requires STARTTLS and a password.
struct Office {
    shell: Shell,
    /// Defines `acme`, `mail` for the mail server's API, and the variables for sending.
    preamble: String,
    _mailpit: Background,
    _cluster: Cluster,
}

impl Office {
    async fn start() -> Self {
        let cluster = Cluster::start(one_node()).await;
        let shell = Shell::new(&cluster, &settings());
        seed::retailer(&cluster.node(1).caller, "acme", 2).await;
        let [smtp, api] = ports::free(2)[..] else { panic!("two ports") };
        shell.output("echo 'access:s3cret' >accounts; printf 's3cret\\r\\n' >password");
        let mailpit = shell.spawn(&format!(
            "mailpit --quiet --disable-version-check --smtp-disable-rdns --database mail.db \
             --smtp 127.0.0.1:{smtp} --listen 127.0.0.1:{api} --smtp-auth-file accounts \
             --smtp-tls-cert n1.pem --smtp-tls-key n1.key --smtp-require-starttls \
             --smtp-allowed-recipients '@acme.example$'"
        ));
        let preamble = format!(
            "acme() {{ operator --org acme \"$@\"; }}
            mail() {{ curl -fsS \"http://127.0.0.1:{api}/api/v1/$1\" \"${{@:2}}\"; }}
            export BAILIWICK_SMTP_URL=smtp://localhost:{smtp} BAILIWICK_SMTP_CA=$BAILIWICK_CA \
                BAILIWICK_SMTP_USER=access BAILIWICK_SMTP_PASSWORD_FILE=password \
                BAILIWICK_MAIL_FROM='Access <access@acme.example>'\n"
        );
        let office = Self { shell, preamble, _mailpit: mailpit, _cluster: cluster };
        office.until_printed("mail messages | jq .total", "0").await;
        office.run(0, PEOPLE);
        office
    }

    fn run(&self, code: i32, script: &str) -> Ran {
        self.shell.expect(code, &format!("{}{script}", self.preamble))
    }

    async fn until_printed(&self, script: &str, expected: &str) {
        until_printed(&self.shell, &format!("{}{script}", self.preamble), expected).await;
    }

    /// Runs a change and `notify --once`. Returns the recipient and the subject of each new message.
    fn notify_after(&self, change: &str) -> Vec<String> {
        let script = format!(
            "mail messages -X DELETE >/dev/null; ({change}) >/dev/null
            bailiwick --token-file token notify --once --state sent --fallback-to it@acme.example >/dev/null
            mail messages | jq -r '.messages[] | \"\\(.To[].Address) \\(.Subject)\"' | sed 's/@acme.example//' | sort"
        );
        self.run(0, &script).stdout.lines().map(str::to_owned).collect()
    }
}

#[track_caller]
fn assert_told(messages: &[String], users: &[&str], subject: &str) {
    let told: Vec<&str> = messages.iter().filter_map(|line| line.split(' ').next()).collect();
    assert!(told == users && messages.iter().all(|it| it.contains(subject)), "{messages:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mailed_invitation_signs_its_user_in() {
    let office = Office::start().await;
    let sent = office.run(0, "acme user invite kit --send");
    assert!(sent.stderr.contains("to kit@acme.example") && !sent.stdout.contains("bw"), "{sent}");
    let message = office.run(0, "mail message/latest").json();
    assert_eq!(message["To"].as_array().map(Vec::len), Some(1));
    assert_eq!(message["To"][0]["Name"], r#"Kit "K", <x@evil.example> Müller"#);
    let whoami = office.run(
        0,
        r#"mkdir home; cd home; unset BAILIWICK_NODES BAILIWICK_CA
        mail message/latest | jq -r .Text | tr -d '\r' >text
        mail "message/latest/part/$(mail message/latest | jq -r '.Attachments[0].PartID')" >ca.pem
        grep . text | tail -1 | tr -d ' ' | bash -c "$(grep 'login -' text)"
        bailiwick whoami"#,
    );
    assert!(whoami.stdout.contains("kit"), "{whoami}");

    // The code is printed if it cannot be mailed, and is not created if the settings are wrong.
    let failed = office.run(1, "acme user invite max --send --smtp-password-file accounts --json");
    assert!(failed.field("code").is_string() && failed.field("send_error").is_string(), "{failed}");
    let untrusted = office.run(1, "acme user invite max --send --smtp-ca operator.pem");
    assert!(untrusted.stderr.contains("certificate"), "{untrusted}");
    let unknown =
        office.run(1, "acme user create nobody --place org; acme user invite nobody --send");
    assert!(unknown.stderr.contains("has no email address"), "{unknown}");
    office.run(2, "acme user invite max --send --smtp mail.example");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_matter_is_mailed_once_to_those_who_can_act_on_it() {
    let office = Office::start().await;
    assert_told(
        &office.notify_after("acme user sets add kit Care --place store:s1 --until 30d"),
        &[],
        "",
    );
    let told = office.notify_after("acme user sets add kit Care --place store:s1 --until 3d");
    assert_told(&told, &["kit", "max"], "Müller expires at");
    let told = office.notify_after("acme credential create enforcement-point gate --ttl 2d");
    assert_told(&told, &["ada", "cleo"], "Credential gate");
    let told = office.notify_after("operator credential create backup nightly --ttl 2d");
    assert_told(&told, &["it"], "[platform] Credential nightly");
    assert_told(&office.notify_after("acme user invite sam --ttl 1d"), &[], "");

    let told = office.notify_after("acme review create q4 --place store:s1 --due 30d");
    assert!(told.iter().any(|it| it == "max [acme] Access review q4 is open"), "{told:?}");
    assert!(told.iter().all(|it| !it.starts_with("sam") && !it.starts_with("kit")), "{told:?}");
    let told = office.notify_after("acme review create q5 --place store:s1 --due 2d");
    assert!(told.iter().any(|it| it == "max [acme] Access review q5 is due soon"), "{told:?}");

    let propose = "bailiwick --token-file ada propose user sets remove kit Care --reason 'a =?b'";
    assert_told(&office.notify_after(propose), &["cleo", "max"], "asks for approval to take Care");
    let fail = "bailiwick --token-file max schedule --when 2d user sets remove kit Care; acme credential revoke max-1";
    assert_told(&office.notify_after(fail), &["ada", "cleo", "max"], "A scheduled change failed");
    assert_told(&office.notify_after("true"), &[], "");

    // Neither an outage nor one refused address loses a notice or holds up the others.
    let notify = "bailiwick --token-file token notify --once --state sent";
    office.run(
        1,
        &format!(
            "acme user edit ada --email ada@elsewhere.example
        acme credential create enforcement-point edge --ttl 2d
        {notify} --smtp-ca operator.pem"
        ),
    );
    assert_eq!(office.run(1, notify).stdout.split_whitespace().nth(1), Some("cleo"));
    assert_told(
        &office.notify_after("acme user edit ada --email ada@acme.example"),
        &["ada"],
        "edge",
    );

    let refused = office.run(
        1,
        "acme credential create user sam-1 --user sam --token-out sam >/dev/null
        bailiwick --token-file sam notify --once --state other",
    );
    assert!(refused.stderr.contains("only its owners"), "{refused}");
    let kept = office.run(1, "bailiwick --token-file token notify --once --state n1.toml");
    assert!(kept.stderr.contains("line 1 was not written by"), "{kept}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_unit_follows_the_audit_feed_and_repeats_a_failed_webhook() {
    let office = Office::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    office.run(0, &format!(
        r#"mkdir -p etc/bailiwick-notify/secrets var/bailiwick-notify
        cp token "$BAILIWICK_CA" password etc/bailiwick-notify/secrets
        printf '%s\n' "BAILIWICK_NODES=$BAILIWICK_NODES" BAILIWICK_WEBHOOK_URL=http://{address}/hook \
            BAILIWICK_WEBHOOK_TOKEN_FILE=credentials/secret_password >etc/bailiwick-notify/env
        cat >unit <<'END'
{} --interval 100ms --org acme
END"#,
        unit_script("bailiwick-notify.service").replace("bin/bailiwick", "exec bin/bailiwick")
    ));
    let _notify = office.shell.spawn("bash unit >/dev/null");
    for (key, statuses) in [("first", &[503, 204][..]), ("second", &[204])] {
        office.run(0, &format!("acme credential create user {key} --user cleo --ttl 1d"));
        // The holder and the other owner are told, in the order of their IDs.
        for (status, user) in statuses.iter().map(|status| (*status, "ada")).chain([(204, "cleo")])
        {
            let body =
                tokio::time::timeout(BOUND, receive(&listener, status)).await.expect("a call");
            assert_eq!(body["recipient"]["user"], user, "{body}");
            let notices = body["notices"].as_array().expect("notices");
            assert!(
                notices.len() == 1 && notices[0]["summary"].to_string().contains(key),
                "{body}"
            );
        }
    }
    let second =
        office.run(1, "bailiwick --token-file token notify --state var/bailiwick-notify/sent");
    assert!(second.stderr.contains("another `notify`"), "{second}");
}

/// Answers one request with a status, and returns its body.
async fn receive(listener: &TcpListener, status: u16) -> Value {
    let mut stream = BufReader::new(listener.accept().await.expect("a connection").0);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(stream.read_line(&mut head).await.expect("a line"), 0);
    }
    assert!(head.contains("authorization: Bearer s3cret"), "{head}");
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.expect("a length").parse().expect("a number")];
    stream.read_exact(&mut body).await.expect("the body");
    let response = format!("HTTP/1.1 {status} X\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
    stream.write_all(response.as_bytes()).await.expect("written");
    serde_json::from_slice(&body).expect("JSON")
}
