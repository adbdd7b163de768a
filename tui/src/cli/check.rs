//! Questions: may a subject do something, and why. If the cluster can't be reached, the answer is "can't tell", never "no".

use bailiwick_admin::check::Target;
pub use bailiwick_admin::check::unknown_target as not_there;
use bailiwick_policy::access::{Class, Level, Levels};
use bailiwick_policy::decision::Subject;
use bailiwick_rpc::api::{
    ApiError, CheckContext, CheckReply, CheckRequest, ExplainReply, encode_command,
};
use serde_json::{Value, json};

use super::answer;
use super::args::{Asked, Question};
use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use crate::api::{Api, CallError};

/// Answers a question.
pub(crate) async fn check<A: Api>(
    context: &Context<'_, A>,
    question: &Question,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    if !question.given.is_empty() {
        return Err(CliError::Usage("--if: `explain` answers that".to_owned()));
    }
    match context.api.check(request(context, question)?).await {
        Ok(reply) => {
            out.verdict = verdict(&reply);
            if out.json {
                out.value(&reply_json(&reply))?;
            } else {
                out.lines(reply_lines(&reply))?;
            }
            exit(&reply, question, out)
        }
        Err(fault) => cannot_tell(fault, out),
    }
}

/// Answers a question and explains the answer.
pub(crate) async fn explain<A: Api>(
    context: &Context<'_, A>,
    question: &Question,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let mut asked = request(context, question)?;
    for line in &question.given {
        let words = shell_words::split(line)
            .map_err(|_| CliError::Usage(format!("--if '{line}': a quote isn't closed")))?;
        for command in answer::commands(context, &words).await? {
            asked.given.push(encode_command(&command).map_err(CallError::Api)?);
        }
    }
    match context.api.explain(asked).await {
        Ok(reply) => {
            out.verdict = verdict(&reply.reply);
            if out.json {
                out.value(&explanation_json(&reply))?;
            } else {
                match &reply.explanation {
                    Some(explanation) => {
                        out.lines(explanation.lines())?;
                        out.lines(obligation_lines(&reply.reply))?;
                    }
                    None => out.lines(reply_lines(&reply.reply))?,
                }
                out.line(&at_line(&reply.reply))?;
            }
            exit(&reply.reply, question, out)
        }
        Err(fault) => cannot_tell(fault, out),
    }
}

pub(crate) fn request<A: Api>(
    context: &Context<'_, A>,
    question: &Question,
) -> Result<CheckRequest, CliError> {
    subject(&question.subject)?;
    let (action, resource) = asked(&question.asked)?;
    Ok(CheckRequest {
        org: context.org.as_ref().map(ToString::to_string),
        subject: question.subject.clone(),
        action,
        resource,
        at: context.at(),
        context: CheckContext {
            place: question.asked.place.clone(),
            instance: question.instance,
            created_by: question.created_by.clone(),
            assigned_to: question.assigned_to.clone(),
            body_type: question.body_type.clone(),
            ..CheckContext::default()
        },
        ..CheckRequest::default()
    })
}

/// Checks that a text names a subject.
pub fn subject(text: &str) -> Result<(), CliError> {
    Subject::parse(text).map(drop).map_err(|error| CliError::Usage(format!("--subject: {error}")))
}

/// The action and the resource of a check, from the flags.
pub fn asked(asked: &Asked) -> Result<(String, String), CliError> {
    let target = Target {
        module: asked.module.as_deref(),
        scope: asked.scope.as_deref(),
        entity: asked.entity.as_deref(),
        verb: asked.act.as_deref(),
        resource: asked.resource.as_deref(),
        action: asked.action.as_deref(),
    };
    target.action_and_resource().map_err(|error| CliError::Usage(error.to_string()))
}

fn exit(reply: &CheckReply, question: &Question, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let asked = &question.asked;
    if let Some(what) = not_there(
        &reply.reason,
        &question.subject,
        asked.place.as_deref(),
        asked.module.as_deref().or(asked.resource.as_deref()),
    ) {
        out.note(&what)?;
        return Ok(Exit::Failed);
    }
    Ok(verdict(reply))
}

pub(crate) fn verdict(reply: &CheckReply) -> Exit {
    match reply.decision.as_str() {
        "permit" => Exit::Done,
        "deny" => Exit::Denied,
        _indeterminate => Exit::Indeterminate,
    }
}

fn reply_json(reply: &CheckReply) -> Value {
    let mut value = json!({
        "decision": reply.decision, "code": reply.code, "reason": reply.reason, "obligations": reply.obligations,
        "revision": reply.revision, "staleness_ms": age(reply),
    });
    if let (Value::Object(fields), Some(denied)) = (&mut value, &reply.would_deny) {
        fields.insert("would_deny".to_owned(), json!(denied));
    }
    if let (Value::Object(fields), false) = (&mut value, reply.places.is_empty()) {
        fields.insert("places".to_owned(), json!(reply.places));
    }
    value
}

fn reply_lines(reply: &CheckReply) -> Vec<String> {
    let mut lines = vec![format!("{}: {} ({})", reply.decision, reply.reason, at_line(reply))];
    if let Some(denied) = &reply.would_deny {
        lines.push(format!("would deny: {denied} (the access group only observes)"));
    }
    lines.extend(obligation_lines(reply));
    lines
}

/// The obligations of a decision, in lines for people.
pub fn obligation_lines(reply: &CheckReply) -> Vec<String> {
    let mut lines = Vec::new();
    if !reply.obligations.is_empty() {
        lines.push(format!("obligations: {}", reply.obligations.join(", ")));
    }
    if !reply.places.is_empty() {
        lines.push(format!("only at: {}", reply.places.join(", ")));
    }
    lines
}

/// How stale the answer can be, in milliseconds; none if the node doesn't know.
fn age(reply: &CheckReply) -> Option<u64> {
    Some(reply.staleness_ms).filter(|ms| *ms != u64::MAX)
}

/// The revision that an answer is of, and how stale it can be.
pub fn at_line(reply: &CheckReply) -> String {
    let age = age(reply).map_or("of unknown age".to_owned(), |ms| format!("at most {ms} ms stale"));
    format!("revision {}, {age}", reply.revision)
}

fn explanation_json(reply: &ExplainReply) -> Value {
    let mut value = reply_json(&reply.reply);
    if let (Value::Object(fields), Some(explanation)) = (&mut value, &reply.explanation) {
        let mut chain = json!({"chain": explanation.steps, "nearest_miss": explanation.miss});
        in_words(&mut chain);
        if let Value::Object(chain) = chain {
            fields.extend(chain);
        }
        let remedies: Vec<&str> =
            explanation.remedies.iter().map(|remedy| remedy.text.as_str()).collect();
        fields.insert("subject".to_owned(), json!(explanation.subject));
        fields.insert("method".to_owned(), json!(explanation.method));
        fields.insert("path".to_owned(), json!(explanation.path));
        fields.insert("sentence".to_owned(), json!(explanation.sentence));
        fields.insert("remedies".to_owned(), json!(remedies));
        fields.insert("lines".to_owned(), json!(explanation.lines()));
    }
    value
}

/// Replaces bits and lower-case words in JSON by the words that lists and files use.
fn in_words(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let bits = value
                    .as_u64()
                    .and_then(|bits| u8::try_from(bits).ok())
                    .and_then(Levels::from_bits);
                match (name.as_str(), bits, value.as_str()) {
                    ("held" | "needed" | "levels", Some(levels), _) => {
                        *value = json!(levels.to_string())
                    }
                    ("class", _, Some(class)) => {
                        *value = json!(
                            class.parse::<Class>().map_or(class.to_owned(), |c| c.to_string())
                        )
                    }
                    ("level", _, Some(level)) => {
                        *value = json!(
                            level.parse::<Level>().map_or(level.to_owned(), |l| l.to_string())
                        )
                    }
                    _other => in_words(value),
                }
            }
        }
        Value::Array(values) => values.iter_mut().for_each(in_words),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Reports that there was no answer, with code 4001 (AG-35). If the question itself was refused, returns that error.
pub(crate) fn cannot_tell(fault: CallError, out: &mut Out<'_>) -> Result<Exit, CliError> {
    let reason = match &fault {
        CallError::Api(error) => match error.code.as_str() {
            code @ (ApiError::UNAVAILABLE
            | ApiError::BEHIND
            | ApiError::COMPACTED
            | "state_unavailable") => code.to_owned(),
            ApiError::OVERLOADED => ApiError::UNAVAILABLE.to_owned(),
            _other => return Err(fault.into()),
        },
        CallError::NoNode(_) => ApiError::UNAVAILABLE.to_owned(),
        CallError::Refused(_) => return Err(fault.into()),
    };
    out.verdict = Exit::Indeterminate;
    if out.json {
        out.value(&json!({
            "decision": "indeterminate", "code": 4001, "reason": reason, "obligations": [], "revision": null,
            "staleness_ms": null, "message": fault.to_string(),
        }))?;
    } else {
        out.line(&format!("indeterminate: {reason}"))?;
        out.note(&fault.to_string())?;
    }
    Ok(Exit::Indeterminate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_age_is_null() {
        let reply = CheckReply { staleness_ms: u64::MAX, ..CheckReply::default() };
        assert_eq!(reply_json(&reply).get("staleness_ms"), Some(&Value::Null));
    }
}
