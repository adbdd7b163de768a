//! The `compare` command: how the rights of two subjects differ, at one revision.

use bailiwick_admin::results::access::{Conditions, SubjectComparison};
use bailiwick_policy::compare;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::impact::counted;
use bailiwick_policy::report::what_can::WhatCan;
use bailiwick_rpc::api::{At, CheckContext, WhatCanRequest};

use super::args::Compare;
use super::check::validate_subject;
use super::context::Context;
use super::exit::CliError;
use super::render::{Render, Text};
use super::who_can::read_rights;
use crate::api::Api;

/// Compares two subjects.
pub(crate) async fn compare<A: Api>(
    context: &Context<'_, A>,
    args: &Compare,
) -> Result<SubjectComparison, CliError> {
    validate_subject(&args.first)?;
    validate_subject(&args.second)?;
    let request = WhatCanRequest {
        org: Some(context.org().await?),
        subject: args.first.clone(),
        context: CheckContext { place: args.place.clone(), ..CheckContext::default() },
        at: context.at(),
        ..WhatCanRequest::default()
    };
    let (first, revision) = rights_and_navigation(context, request.clone()).await?;
    let request =
        WhatCanRequest { subject: args.second.clone(), at: At::AtExactly(revision), ..request };
    let (second, _) = rights_and_navigation(context, request).await?;
    let subjects = [args.first.clone(), args.second.clone()];
    Ok(SubjectComparison::new(subjects, compare::compare(&first, &second), revision))
}

async fn rights_and_navigation<A: Api>(
    context: &Context<'_, A>,
    request: WhatCanRequest,
) -> Result<(WhatCan, Revision), CliError> {
    let rights = read_rights(context, request.clone(), None).await?;
    let request = WhatCanRequest { nodes: true, at: At::AtExactly(rights.revision), ..request };
    let nodes = read_rights(context, request, None).await?.can.nodes;
    Ok((WhatCan { nodes, ..rights.can }, rights.revision))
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
