//! Formats a digest for Slack and Microsoft Teams. Users' text goes only into elements that
//! interpret no markup.

use std::iter::once;
use std::time::Duration;

use bailiwick_policy::report::impact::counted;
use bailiwick_policy::report::overview::Notice;
use serde_json::{Value, json};

use super::Digest;
use crate::output::mail::one_line;

/// The default pause between messages. Slack accepts one a second.
pub(super) const PAUSE: Duration = Duration::from_secs(1);
/// The notices in one message. With the next two limits, this keeps a card within Teams' 28 KB.
pub(super) const NOTICES_MAX: usize = 10;
/// The text of one notice. Slack accepts 3,000 characters in a section.
const NOTICE_BYTES_MAX: usize = 1_000;
/// The details of one notice, each of which is an element of a card.
const DETAILS_MAX: usize = 6;

/// A Block Kit message for an incoming webhook.
pub(super) fn slack(digest: &Digest) -> Value {
    let texts = once(heading(digest)).chain(digest.notices.iter().map(notice_text));
    let count = counted(digest.notices.len() as u64, "notice");
    json!({
        // Slack parses this preview for links, so it has no text from users.
        "text": format!("[{}] {count}", digest.org_code()),
        "blocks": Vec::from_iter(texts.map(|text| slack_section(&text))),
        "unfurl_links": false,
        "unfurl_media": false,
    })
}

/// An Adaptive Card for the trigger "When a Teams webhook request is received".
pub(super) fn teams(digest: &Digest) -> Value {
    let texts = once(heading(digest)).chain(digest.notices.iter().map(notice_text));
    json!({
        "type": "message",
        "attachments": [{
            "contentType": "application/vnd.microsoft.card.adaptive",
            "contentUrl": null,
            "content": {
                "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
                "type": "AdaptiveCard",
                "version": "1.2",
                "body": Vec::from_iter(texts.map(|text| teams_container(&text))),
            },
        }],
    })
}

fn slack_section(text: &str) -> Value {
    // Angle brackets delimit Slack's mentions and links.
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    json!({"type": "section", "text": {"type": "plain_text", "text": shorten(&text), "emoji": false}})
}

fn teams_container(text: &str) -> Value {
    // A `TextRun` has no Markdown, but evaluates `{{DATE(…)}}`. The second pass is for `{{{`.
    let text = shorten(&text.replace("{{", "{ {").replace("{{", "{ {"));
    let lines = text.lines().map(
        |line| json!({"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line}]}),
    );
    json!({"type": "Container", "separator": true, "items": Vec::from_iter(lines)})
}

fn heading(digest: &Digest) -> String {
    let org = digest.org_code();
    match &digest.recipient {
        Some(person) => format!("[{org}] For {} ({})", one_line(&person.name), person.user),
        None => format!("[{org}] For the administrators"),
    }
}

fn notice_text(notice: &Notice) -> String {
    let details = notice.details.iter().take(DETAILS_MAX);
    let lines = Vec::from_iter(once(&notice.summary).chain(details).map(|line| one_line(line)));
    let ellipsis = if notice.details.len() > DETAILS_MAX { " …" } else { "" };
    lines.join("\n") + ellipsis
}

fn shorten(text: &str) -> String {
    match text.split_at(text.floor_char_boundary(NOTICE_BYTES_MAX)) {
        (whole, "") => whole.to_owned(),
        (start, _) => format!("{start}…"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(name: &str, summary: &str, details: &[&str], count: usize) -> Digest {
        let notice: Notice = serde_json::from_value(json!({
            "id": "proposal:1",
            "kind": "proposal",
            "org": "acme",
            "recipient": {"user": "ada", "name": name, "email": "ada@example.com"},
            "summary": summary,
            "details": details,
        }))
        .unwrap();
        let org = notice.org.clone();
        Digest { org, recipient: notice.recipient.clone(), notices: vec![notice; count] }
    }

    #[test]
    fn slack_gets_users_text_only_as_escaped_plain_text() {
        let message = slack(&digest("<!channel>", "<https://x.example|*Pay*>", &["a\n&lt;"], 1));

        let section = |text: &str| {
            let text = json!({"type": "plain_text", "text": text, "emoji": false});
            json!({"type": "section", "text": text})
        };
        let heading = section("[acme] For &lt;!channel&gt; (ada)");
        let notice = section("&lt;https://x.example|*Pay*&gt;\na &amp;lt;");
        assert_eq!(message["blocks"], json!([heading, notice]));
        assert_eq!(message["text"], "[acme] 1 notice");
    }

    #[test]
    fn teams_gets_users_text_only_in_text_runs() {
        let message = teams(&digest("Ada", "[Pay](https://x.example)", &["a\n{{{DATE(x)}}"], 1));

        let line = |text: &str| {
            let run = json!({"type": "TextRun", "text": text});
            json!({"type": "RichTextBlock", "inlines": [run]})
        };
        assert_eq!(
            message["attachments"][0]["content"]["body"][1]["items"],
            json!([line("[Pay](https://x.example)"), line("a { { {DATE(x)}}")])
        );
    }

    #[test]
    fn the_largest_messages_fit_the_services_limits() {
        for character in ["\"", "&", "{", "店"] {
            let text = character.repeat(150);
            let digest = digest(&character.repeat(256), &text, &[text.as_str(); 50], NOTICES_MAX);

            assert!(teams(&digest).to_string().len() <= 28_000, "{character}");
            for block in &slack(&digest)["blocks"].as_array().unwrap()[1..] {
                let text = block["text"]["text"].as_str().unwrap();
                assert!(text.len() <= 3_000 && text.ends_with('…'), "{text}");
            }
        }
    }
}
