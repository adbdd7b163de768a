//! Invitations and notifications, through a real SMTP server and receivers that fail on request.

mod receivers;

use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;
use serde_json::json;

use crate::support::{one_node, settings, unit_script, until_printed};
use receivers::{MailServer, Webhook};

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

const NOTIFY: &str = "bailiwick --token-file token audit notify";

/// A node, and a mail server that requires STARTTLS and a password.
struct Office {
    shell: Shell,
    /// Defines `acme`, `mail`, which prints the received messages, and the variables for sending.
    preamble: String,
    _mail_server: Background,
    _cluster: Cluster,
}

impl Office {
    async fn start() -> Self {
        let cluster = Cluster::start(one_node()).await;
        let shell = Shell::new(&cluster, &settings());
        seed::retailer(&cluster.node(1).caller, "acme", 2).await;
        let smtp = ports::free(1)[0];
        shell.output("echo 'access:s3cret' >accounts; printf 's3cret\\r\\n' >password");
        let server = tidy::root().join("tests/cases/notifications/mail_server.py");
        let mail_server = shell.spawn(&format!(
            "/usr/bin/python3 '{}' {smtp} n1.pem n1.key \"$PWD/inbox\"",
            server.display()
        ));
        let preamble = format!(
            "acme() {{ operator --org acme \"$@\"; }}
            inbox=$PWD/inbox; mail() {{ find \"$inbox\" -name '*.json' -exec cat {{}} +; }}
            export BAILIWICK_SMTP_URL=smtp://localhost:{smtp} BAILIWICK_SMTP_CA=$BAILIWICK_CA \
                BAILIWICK_SMTP_USER=access BAILIWICK_SMTP_PASSWORD_FILE=password \
                BAILIWICK_NOTIFY_PAUSE=0s BAILIWICK_MAIL_FROM='Access <access@acme.example>'\n"
        );
        let office = Self { shell, preamble, _mail_server: mail_server, _cluster: cluster };
        office.until_printed("ls -d inbox", "inbox").await;
        office.run(0, PEOPLE);
        office
    }

    fn run(&self, code: i32, script: &str) -> Ran {
        self.shell.expect(code, &format!("{}{script}", self.preamble))
    }

    async fn until_printed(&self, script: &str, expected: &str) {
        until_printed(&self.shell, &format!("{}{script}", self.preamble), expected).await;
    }

    /// Gives ada, cleo, kit and max one notice each.
    fn make_four_notices(&self) {
        self.run(
            0,
            "acme credential create enforcement-point gate --ttl 2d
            acme user sets add kit Care --place store:s1 --until 3d",
        );
    }

    /// Runs a change and `audit notify --once`. Returns the recipient and the subject of each new
    /// message.
    fn notify_after(&self, change: &str) -> Vec<String> {
        let script = format!(
            "rm -f inbox/*; ({change}) >/dev/null
            bailiwick --token-file token audit notify --once --state sent --fallback-to it@acme.example >/dev/null
            mail | jq -r '\"\\(.to[].address) \\(.subject)\"' | sed 's/@acme.example//' | sort"
        );
        self.run(0, &script).stdout.lines().map(str::to_owned).collect()
    }
}

#[track_caller]
fn assert_notified(messages: &[String], users: &[&str], subject: &str) {
    let recipients: Vec<&str> = messages.iter().filter_map(|line| line.split(' ').next()).collect();
    assert!(recipients == users && messages.iter().all(|it| it.contains(subject)), "{messages:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mailed_invitation_signs_its_user_in() {
    let office = Office::start().await;
    let sent = office.run(0, "acme user invite kit --send");
    assert!(sent.stderr.contains("to kit@acme.example") && !sent.stdout.contains("bw"), "{sent}");
    let message = office.run(0, "mail").json();
    assert_eq!(message["to"].as_array().map(Vec::len), Some(1));
    assert_eq!(message["to"][0]["name"], r#"Kit "K", <x@evil.example> Müller"#);
    let whoami = office.run(
        0,
        r#"mkdir home; cd home; unset BAILIWICK_NODES BAILIWICK_CA
        mail | jq -r .text | tr -d '\r' >text
        mail | jq -r '.attachments[0]' >ca.pem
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
    assert_notified(
        &office.notify_after("acme user sets add kit Care --place store:s1 --until 30d"),
        &[],
        "",
    );
    let mails = office.notify_after("acme user sets add kit Care --place store:s1 --until 3d");
    assert_notified(&mails, &["kit", "max"], "Müller expires at");
    let mails = office.notify_after("acme credential create enforcement-point gate --ttl 2d");
    assert_notified(&mails, &["ada", "cleo"], "Credential gate");
    let mails = office.notify_after("operator credential create backup nightly --ttl 2d");
    assert_notified(&mails, &["it"], "[platform] Credential nightly");
    assert_notified(&office.notify_after("acme user invite sam --ttl 1d"), &[], "");

    let mails = office.notify_after("acme review create q4 --place store:s1 --due 30d");
    assert!(mails.iter().any(|it| it == "max [acme] Access review q4 is open"), "{mails:?}");
    assert!(mails.iter().all(|it| !it.starts_with("sam") && !it.starts_with("kit")), "{mails:?}");
    let mails = office.notify_after("acme review create q5 --place store:s1 --due 2d");
    assert!(mails.iter().any(|it| it == "max [acme] Access review q5 is due soon"), "{mails:?}");

    let propose = "bailiwick --token-file ada --propose user sets remove kit Care --reason 'a =?b'";
    assert_notified(
        &office.notify_after(propose),
        &["cleo", "max"],
        "asks for approval to take Care",
    );
    let fail = "bailiwick --token-file max --when 2d user sets set kit Care --place store:s1 --until 1h; acme credential revoke max-1";
    assert_notified(
        &office.notify_after(fail),
        &["ada", "cleo", "max"],
        "A scheduled change failed",
    );
    assert_notified(&office.notify_after("true"), &[], "");

    // Neither an outage nor one refused address loses a notice or holds up the others.
    let notify = "bailiwick --token-file token audit notify --once --state sent";
    office.run(
        1,
        &format!(
            "acme user edit ada --email ada@elsewhere.example
        acme credential create enforcement-point edge --ttl 2d
        {notify} --smtp-ca operator.pem"
        ),
    );
    assert_eq!(office.run(1, notify).stdout.split_whitespace().nth(1), Some("cleo"));
    assert_notified(
        &office.notify_after("acme user edit ada --email ada@acme.example"),
        &["ada"],
        "edge",
    );

    let refused = office.run(
        1,
        "acme credential create user sam-1 --user sam --token-out sam >/dev/null
        bailiwick --token-file sam audit notify --once --state other",
    );
    assert!(refused.stderr.contains("only its owners"), "{refused}");
    let kept = office.run(1, "bailiwick --token-file token audit notify --once --state n1.toml");
    assert!(kept.stderr.contains("line 1 was not written by"), "{kept}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_unit_follows_the_audit_feed_and_repeats_a_failed_webhook() {
    let office = Office::start().await;
    let mut webhook = Webhook::start(&["503 X"]).await;
    let url = &webhook.url;
    office.run(
        0,
        &format!(
            r#"mkdir -p etc/bailiwick-notify/secrets var/bailiwick-notify
        cp token "$BAILIWICK_CA" password etc/bailiwick-notify/secrets
        printf '%s\n' "BAILIWICK_NODES=$BAILIWICK_NODES" BAILIWICK_WEBHOOK_URL={url} \
            BAILIWICK_WEBHOOK_TOKEN_FILE=credentials/secret_password >etc/bailiwick-notify/env
        cat >unit <<'END'
{} --interval 100ms --org acme
END"#,
            unit_script("bailiwick-notify.service").replace("bin/bailiwick", "exec bin/bailiwick")
        ),
    );
    let _notify = office.shell.spawn("bash unit >/dev/null");
    // The holder and the other owner are mailed in the order of their IDs, but a failure comes
    // last.
    for (key, users) in [("first", &["ada", "cleo", "ada"][..]), ("second", &["ada", "cleo"])] {
        office.run(0, &format!("acme credential create user {key} --user cleo --ttl 1d"));
        for user in users {
            let request = webhook.next().await;
            assert_eq!(request.headers["authorization"], "Bearer s3cret");
            let body = request.json();
            assert_eq!(body["recipient"]["user"], *user, "{body}");
            let notices = body["notices"].as_array().expect("notices");
            assert!(
                notices.len() == 1 && notices[0]["summary"].to_string().contains(key),
                "{body}"
            );
        }
    }
    let second = office
        .run(1, "bailiwick --token-file token audit notify --state var/bailiwick-notify/sent");
    assert!(second.stderr.contains("another `audit notify`"), "{second}");
}

/// The users to whom `notify` reports having sent something.
fn recipients(ran: &Ran) -> Vec<&str> {
    ran.stdout.lines().filter_map(|line| line.split_whitespace().nth(1)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_failure_ends_the_round_only_if_it_concerns_everyone() {
    let office = Office::start().await;
    office.make_four_notices();
    let notify = |code: i32, server: &MailServer, state: &str| {
        let flags = format!("--once --state {state} --smtp {}", server.url);
        office.run(code, &format!("unset BAILIWICK_SMTP_CA; {NOTIFY} {flags}"))
    };

    for (state, command, reply, logins, sent) in [
        ("login", "AUTH", "535 5.7.8 wrong password", 1, &[][..]),
        ("directory", "AUTH", "454 4.7.0 try later", 1, &[]),
        ("greeting", "EHLO", "550 5.7.1 unknown host", 0, &[]),
        ("anonymous", "MAIL", "530 5.7.0 log in first", 1, &[]),
        ("throttled", "RCPT TO:<cleo@", "421 4.4.2 slow down", 2, &["ada"]),
        ("full", "RCPT TO:<cleo@", "452 4.2.2 mailbox full", 4, &["ada", "kit", "max"]),
        ("unknown", "RCPT TO:<cleo@", "550 5.1.1 no such user", 4, &["ada", "kit", "max"]),
    ] {
        let failing = MailServer::start(&[(command, reply)]).await;
        let failed = notify(1, &failing, state);
        assert_eq!(recipients(&failed), sent, "{failed}");
        assert_eq!(failing.received("AUTH").len(), logins, "{failed}");

        let healed = notify(0, &MailServer::start(&[]).await, state);
        let mut all = [recipients(&failed), recipients(&healed)].concat();
        all.sort_unstable();
        assert_eq!(all, ["ada", "cleo", "kit", "max"], "{state}");
    }

    // A wrong password is not tried again at every interval.
    let server = MailServer::start(&[("AUTH", "535 5.7.8 wrong password")]).await;
    let _notify = office.shell.spawn(&format!(
        "{NOTIFY} --state sent --interval 10ms --smtp {} --mail-from a@acme.example \
         --smtp-user access --smtp-password-file password 2>log",
        server.url
    ));
    office.until_printed("tail -1 log", "sending resumes in 1800 s").await;
    assert_eq!(server.received("AUTH").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invitation_greets_with_a_host_name_and_needs_no_smtputf8() {
    let office = Office::start().await;
    let server = MailServer::start(&[]).await;
    let invite =
        format!("unset BAILIWICK_SMTP_CA; acme user invite kit --send --smtp {}", server.url);

    office.run(0, &format!("acme user edit kit --email kit@bücher.example; {invite}"));
    office.run(0, &format!("{invite} --smtp-helo notify.acme.example"));
    office.run(2, &format!("{invite} --smtp-helo $'a\\r\\nRSET'"));

    assert_eq!(server.received("RCPT"), ["RCPT TO:<kit@xn--bcher-kva.example>"; 2]);
    let machine = office.shell.output("uname -n").to_lowercase();
    let [default, chosen] = &server.received("EHLO")[..] else { panic!("two greetings") };
    assert!([&machine, "acme.example"].iter().any(|name| *default == format!("EHLO {name}")));
    assert_eq!(chosen, "EHLO notify.acme.example");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_webhook_failure_holds_up_others_only_if_it_concerns_everyone() {
    let office = Office::start().await;
    office.make_four_notices();

    for (state, status, sent) in [
        ("error", "500 X", &["ada", "kit", "max"][..]),
        ("invalid", "400 X", &["ada", "kit", "max"]),
        ("throttled", "429 X", &["ada"]),
        ("unauthorized", "401 X", &["ada"]),
    ] {
        let webhook = Webhook::start(&["204 X", status]).await;
        let notify = format!("{NOTIFY} --once --state {state} --webhook {}", webhook.url);
        let failed = office.run(1, &notify);
        assert_eq!(recipients(&failed), sent, "{failed}");
        assert!(failed.stderr.contains("for cleo") && !failed.stderr.contains("hunter2"));
        assert_eq!(recipients(&office.run(0, &notify)).len(), 4 - sent.len());
    }

    let untrusted = Webhook::start(&[]).await.url.replace("http:", "https:");
    let failed = office.run(1, &format!("{NOTIFY} --once --state tls --webhook {untrusted}"));
    assert!(failed.stderr.contains("webhook: ") && !failed.stderr.contains("hunter2"), "{failed}");

    let webhook = Webhook::start(&["429 X\r\nretry-after: 600"]).await;
    let flags = format!("--state sent --interval 10ms --webhook {}", webhook.url);
    let _notify = office.shell.spawn(&format!("{NOTIFY} {flags} 2>log"));
    office.until_printed("tail -1 log", "sending resumes in 600 s").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guides_recipe_verifies_a_signed_webhook() {
    let office = Office::start().await;
    office.make_four_notices();
    let mut webhook = Webhook::start(&["503 X"]).await;
    let notify =
        format!("{NOTIFY} --once --state sent --webhook {} --webhook-secret-file", webhook.url);

    let weak = office.run(2, &format!("{notify} password"));
    assert!(weak.stderr.contains("24 bytes") && !weak.stderr.contains("s3cret"), "{weak}");
    office.run(1, &format!("echo whsec_$(openssl rand -base64 32) >secret; {notify} secret"));
    office.run(0, &format!("{notify} secret"));

    let failed = webhook.next().await;
    let repeated = webhook.next().await;
    assert_eq!(failed.headers["webhook-id"], repeated.headers["webhook-id"]);
    assert_ne!(failed.headers["webhook-id"], webhook.next().await.headers["webhook-id"]);

    let guide = include_str!("../../docs/guides/notifications.md");
    let recipe = guide.split("```").find_map(|block| block.strip_prefix("python"));
    let verdicts = office.shell.output(&format!(
        "python3 - <<'END'{}
secret, headers, body = open('secret').read(), {}, {}.encode()
print(is_authentic(secret, headers, body), is_authentic(secret, headers, body + b' '))
END",
        recipe.expect("a recipe"),
        json!(repeated.headers),
        json!(repeated.body)
    ));
    assert_eq!(verdicts, "True False");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_digest_is_split_for_a_chat_and_resumes_where_it_failed() {
    let office = Office::start().await;
    office.run(
        0,
        "for n in {1..12}; do operator credential create backup b$n --ttl 2d >/dev/null; done",
    );

    for (format, elements) in [("slack", "/blocks"), ("teams", "/attachments/0/content/body")] {
        let mut webhook = Webhook::start(&["200 X", "500 X"]).await;
        let flags = format!("--state {format} --webhook {} --webhook-format {format}", webhook.url);
        let refusal = office.run(2, &format!("{NOTIFY} --once {flags}")).stderr;
        assert!(refusal.contains("pass --org, or --all-orgs"), "{refusal}");
        office.run(0, &format!("{NOTIFY} --once {flags} --org acme"));
        office.run(0, &format!("bailiwick --token-file ada audit notify --once {flags}"));

        let flags = format!("{flags} --all-orgs");
        assert_eq!(recipients(&office.run(1, &format!("{NOTIFY} --once {flags}"))).len(), 10);
        assert_eq!(recipients(&office.run(0, &format!("{NOTIFY} --once {flags}"))).len(), 2);

        for notices in [10, 2, 2] {
            let body = webhook.next().await.json();
            let elements = body.pointer(elements).and_then(|it| it.as_array()).expect("elements");
            assert_eq!(elements.len(), 1 + notices, "{body}");
            assert!(elements[1].to_string().contains("Credential b"), "{body}");
        }
    }
    office.run(2, &format!("{NOTIFY} --once --state sent --webhook-format slack"));
}
