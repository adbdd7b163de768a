//! The `policy compare` command: how the rights of two subjects differ, at one revision.

use bailiwick_admin::results::access::{Conditions, SubjectComparison};
use bailiwick_admin::rights;
use bailiwick_policy::impact::counted;
use bailiwick_rpc::api::{CheckContext, WhatCanRequest};
use bailiwick_rpc::call::ActionsRequest;

use crate::args::Compare;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::render::{Render, Text};

/// Compares two subjects.
pub(crate) async fn compare(
    context: &Context<'_>,
    args: &Compare,
) -> Result<SubjectComparison, CliError> {
    let first = context.names().subject(&args.first).await?;
    let second = context.names().subject(&args.second).await?;
    let place = context.names().asked_place(args.place.as_deref()).await?;

    let request = WhatCanRequest {
        org: Some(context.org().await?),
        subject: first,
        context: CheckContext { place, ..CheckContext::default() },
        at: context.at(),
        ..WhatCanRequest::default()
    };
    let page = |request: WhatCanRequest| async move { Ok(context.api.call(request).await?) };
    let actions = |request: ActionsRequest| async move { Ok(context.api.call(request).await?) };
    rights::compare(&page, &actions, request, second).await
}

impl Render for SubjectComparison {
    fn render(&self, text: &mut Text) {
        for (subject, closed) in self.subjects.iter().zip(self.closed) {
            if let Some(reason) = closed {
                text.line(format!("{subject} has no access: {reason}"));
            }
        }
        let alike = format!("{} in common", counted(self.alike as u64, "right"));
        if self.differences.is_empty() {
            return text.note(format!("no differences, {alike}"));
        }
        let rows = self.differences.iter().map(|row| {
            let (first, second) = (cell(row.first.as_deref()), cell(row.second.as_deref()));
            vec![row.kind.to_string(), row.name.to_string(), first, second]
        });
        let [first, second] = &self.subjects;
        text.table(&["kind", "name", first, second], rows);
        text.note(format!("{}, {alike}", counted(self.differences.len() as u64, "difference")));
    }
}

/// `–` if the right is not held, and otherwise each way in which it is.
fn cell(held: Option<&[Conditions]>) -> String {
    match held {
        Some(ways) => ways.iter().map(describe).collect::<Vec<_>>().join("; "),
        None => "–".to_owned(),
    }
}

fn describe(conditions: &Conditions) -> String {
    let places: Vec<String> = conditions.places.iter().map(ToString::to_string).collect();
    let mut words: Vec<String> = conditions.words.iter().map(|word| (*word).to_owned()).collect();
    if !places.is_empty() {
        words.push(places.join(", "));
    }
    words.extend(conditions.validity.from.map(|time| format!("from {time}")));
    words.extend(conditions.validity.until.map(|time| format!("until {time}")));
    if words.is_empty() { "yes".to_owned() } else { words.join(" ") }
}
