//! Explain: the decision on one call, the facts that led to it, and for a deny the changes that would allow the call. A key
//! stages one of them.

use bailiwick_policy::decision::Subject;
use bailiwick_policy::explain::Remedy;
use bailiwick_rpc::api::{CheckRequest, ExplainReply, WhoCanRequest, encode_command};

use super::denies;
use super::prelude::*;
use crate::cli::check::{freshness, obligation_lines};
use crate::console::navigation::step;
use crate::console::reasons;

const ANSWER: QueryKey = QueryKey::Data(View::Explain, 0);
const OTHERS: QueryKey = QueryKey::Data(View::Explain, 1);

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Explain {
    /// The subject, the action and the resource that are asked about. `request` adds the rest.
    pub question: CheckRequest,
    /// Whether the answer assumes that all staged edits are made.
    pub as_if: bool,
}

impl Explain {
    /// Whether the question is complete, so that it is asked.
    fn is_asked(&self) -> bool {
        [&self.question.subject, &self.question.action, &self.question.resource]
            .iter()
            .all(|text| !text.is_empty())
    }
}

pub static SCREEN: Screen = Screen {
    title: "Explain",
    keys: KEYS,
    queries: |model| {
        let request = request(model);
        let (action, resource) = (request.action.clone(), request.resource.clone());
        let others = WhoCanRequest {
            org: model.org.clone(),
            action,
            resource,
            max: 1,
            at: model.at(),
            ..WhoCanRequest::default()
        };
        let queries = [(ANSWER, Read::Explain(request)), (OTHERS, Read::WhoCan(others))];
        Ok(queries
            .into_iter()
            .filter(|_| model.explain.is_asked())
            .map(|(key, read)| Query::read(key, read, Fresh::Once))
            .collect())
    },
    awaits: |model| (model.explain.is_asked() && reply(model).is_none()).then_some(ANSWER),
    focus: |model| Focus::RowsOverText(remedies(model).len()),
    open,
    draw,
    command_line: |model| {
        let Explain { question: CheckRequest { subject, action, resource, .. }, as_if } =
            &model.explain;
        let mut words = model.explain.is_asked().then(|| {
            of_org(
                model.org.as_ref(),
                &["explain", "--subject", subject, "--action", action, "--resource", resource],
            )
        })?;
        for staged in model.stage.edits.iter().filter(|_| *as_if) {
            words.extend(["--if".to_owned(), quoted(staged.words()?)]);
        }
        Some(words)
    },
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "",
        "Preview the selected fix, or enter a request",
        |model, _| {
            if can_remedy(model).is_ok() && !model.read_only {
                stage_remedy(model)
            } else {
                question(model)
            }
        },
    ),
    Binding::change(
        "stage-fix",
        "a",
        "Fix",
        "Stage and preview the selected suggested fix",
        |model, _| stage_remedy(model),
    )
    .when(can_remedy),
    Binding::new(
        "as-if",
        "P",
        "What if",
        "Toggle evaluation with pending changes applied",
        |model, _| model.explain.as_if = !model.explain.as_if,
    )
    .when(|model| {
        if model.explain.as_if || !model.stage.edits.is_empty() {
            Ok(())
        } else {
            Err("no pending changes")
        }
    }),
    Binding::new(
        "edit-request",
        "e",
        "Edit",
        "Edit the request's subject, method and path",
        |model, _| question(model),
    )
    .rowless(),
];

/// The question that is open, with the edits that it assumes to be made.
fn request(model: &Model) -> CheckRequest {
    let staged = model
        .stage
        .edits
        .iter()
        .filter(|staged| model.explain.as_if && !staged.phase.is_under_way());
    let given = staged.filter_map(|staged| encode_command(&staged.command).ok()).collect();
    CheckRequest {
        org: model.org.as_ref().map(ToString::to_string),
        at: model.at(),
        given,
        ..model.explain.question.clone()
    }
}

/// The answer to the question that is open; none until it has come.
pub fn reply(model: &Model) -> Option<&ExplainReply> {
    let (Read::Explain(asked), Response::Explain(reply)) = model.requests.reply(ANSWER)? else {
        return None;
    };
    // After a change the question is sent again, with a later state to read from. Its old answer stays until then.
    (CheckRequest { at: asked.at.clone(), ..request(model) } == *asked).then_some(reply)
}

fn remedies(model: &Model) -> &[Remedy] {
    reply(model)
        .and_then(|reply| reply.explanation.as_ref())
        .map_or(&[][..], |explanation| &explanation.remedies)
}

fn can_remedy(model: &Model) -> Result<(), &'static str> {
    if remedies(model).is_empty() { Err("no suggested fix") } else { Ok(()) }
}

/// The call under the cursor of Denies, or the question of Explain; none on other screens.
pub fn question_here(model: &Model) -> Option<CheckRequest> {
    match model.view {
        View::Denies => denies::current(model).cloned().map(|row| CheckRequest {
            subject: row.subject,
            action: row.method,
            resource: row.path,
            ..Default::default()
        }),
        View::Explain if model.explain.is_asked() => Some(model.explain.question.clone()),
        _ => None,
    }
}

/// Opens Explain for the object or the call under the cursor.
pub fn open(model: &mut Model, _: View) {
    let came_from = model.view;
    let CheckRequest { subject, action, resource, .. } =
        question_here(model).unwrap_or_else(|| model.explain.question.clone());
    let subject = model.item().and_then(super::records::subject).unwrap_or(subject);
    let (action, resource) = match model.item() {
        Some(Item::Endpoint { endpoint }) => {
            (endpoint.method.to_string(), endpoint.template.to_string())
        }
        Some(Item::Scope { scope, .. }) => ("use".to_owned(), format!("scope:{scope}")),
        _ => (action, resource),
    };
    ask(model, subject, action, resource);
    go(model, View::Explain);
    // Who sees no org is shown whom to ask instead.
    if !model.no_org && (!model.explain.is_asked() || came_from == View::Endpoints) {
        question(model);
    }
}

fn question(model: &mut Model) {
    let CheckRequest { subject, action, resource, .. } = model.explain.question.clone();
    let fields = [("subject", &*subject), ("method", &*action), ("path", &*resource)];
    Form::new(
        "Explain a request",
        "Subject: till:STORE/TILL, user:ID, … Method and path: GET and /v2/customers/42, or view \
         and module:Member Care/Goodwill.",
        &fields,
        |model, form, _| {
            let (subject, resource) = (form.text(0), form.text(2));
            let action = if resource.starts_with('/') {
                form.text(1).to_uppercase()
            } else {
                form.text(1).to_owned()
            };
            Subject::parse(subject)?;
            if action.is_empty() || resource.is_empty() {
                return Err(
                    "method and path are required, such as `GET` and `/v2/customers/42`".to_owned()
                );
            }
            ask(model, subject.to_owned(), action, resource.to_owned());
            Ok(())
        },
    )
    .open(model);
}

/// Asks for a decision.
fn ask(model: &mut Model, subject: String, action: String, resource: String) {
    model.requests.forget(ANSWER);
    model.cursors.remove(&View::Explain);
    model.explain.question = CheckRequest { subject, action, resource, ..CheckRequest::default() };
}

/// Stages the remedy under the cursor. If it can't be seen, scrolls to it instead.
fn stage_remedy(model: &mut Model) {
    let seen = model.cursor(View::Explain);
    step(model, 0);
    if model.cursor(View::Explain) != seen {
        return model.notify(Tone::Plain, "press the key again to stage the selected fix");
    }
    let Some(remedy) = remedies(model).get(model.cursor(View::Explain).at).cloned() else { return };
    pipeline::stage(
        model,
        remedy.commands.into_iter().map(|command| Staged::new(remedy.text.clone(), command)),
    );
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let theme = &model.theme;
    let Explain { question: CheckRequest { subject, action, resource, .. }, as_if } =
        &model.explain;
    let title = if resource.is_empty() {
        "Explain".to_owned()
    } else {
        format!(
            "{}Can {subject} {action} {resource}?",
            if *as_if { "With pending changes: " } else { "" }
        )
    };
    let inner = canvas.titled(area, &title, "", true);
    match (model.requests.error(ANSWER), reply(model)) {
        (Some(error), _) => {
            canvas.centered(inner, &format!("✗ {error}"), theme.bad, "Press e to edit the request.")
        }
        (None, None) if model.explain.is_asked() => {
            canvas.centered(inner, "Loading…", theme.dim, "")
        }
        (None, None) => canvas.centered(
            inner,
            "Find out why a request is permitted or denied",
            theme.dim,
            "Press e to enter a subject, a method and a path.",
        ),
        (None, Some(reply)) => {
            let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), ..inner };
            let (cursor, columns) = (model.cursor(View::Explain), usize::from(inner.width));
            // The remedies are the last lines. So many of them are behind the chosen one:
            let (text, left) =
                (text(model, reply), remedies(model).len().saturating_sub(cursor.at + 1));
            let [behind, from] = [left, left + 1]
                .map(|last| folded(text.iter().rev().take(last).cloned(), columns).len());
            let lines = folded(text, columns);
            canvas.paged(inner, &lines, cursor.scroll);
            // The last row may say that there is more.
            let first = (lines.len() + 1)
                .saturating_sub(behind + usize::from(inner.height))
                .min(canvas.scroll_end);
            canvas.scroll_chosen = (first, lines.len().saturating_sub(from));
        }
    }
}

fn text(model: &Model, reply: &ExplainReply) -> Vec<TextLine> {
    let (theme, answer) = (&model.theme, &reply.reply);
    let (glyph, style) = match answer.decision.as_str() {
        "permit" => ("✓", theme.good),
        "deny" => ("✗", theme.bad),
        _ => ("◌", theme.warn),
    };
    let mut out = vec![
        (
            format!(
                "{glyph} {} · {} · code {}",
                answer.decision.to_uppercase(),
                reasons::with_code(&answer.reason),
                answer.code
            ),
            style,
        ),
        (format!("at {}", freshness(&answer.into())), theme.dim),
    ];
    // A caller without the right to this question still sees the decision.
    if let Some((Read::WhoCan(asked), Response::WhoCan(others))) = model.requests.reply(OTHERS)
        && (&asked.action, &asked.resource)
            == (&model.explain.question.action, &model.explain.question.resource)
    {
        let totals: Vec<String> =
            others.totals.iter().map(|(kind, total)| counted(*total, kind)).collect();
        // Only who sees the whole org is told how many there are.
        if !totals.is_empty() || model.sees_all() {
            out.push((
                format!(
                    "subjects with this access: {}",
                    if totals.is_empty() { "none".to_owned() } else { totals.join(", ") }
                ),
                theme.dim,
            ));
        }
    }
    out.push((String::new(), theme.text));
    out.extend(obligation_lines(&answer.into()).into_iter().map(|line| (line, theme.warn)));
    let Some(explanation) = &reply.explanation else { return out };
    // The remedies are the last lines: one can be chosen.
    let lines = explanation.lines();
    let chosen = lines.len() - explanation.remedies.len() + model.cursor(View::Explain).at;
    let marked = |(at, line): (usize, String)| {
        if at == chosen {
            (line.replacen("    ", "  ▸ ", 1), theme.accent)
        } else {
            (line, theme.text)
        }
    };
    out.extend(lines.into_iter().enumerate().map(marked));
    out
}
