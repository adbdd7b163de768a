//! Denies: calls that were refused, or would have been, as the nodes count them. Equal calls share a row.

use bailiwick_rpc::api::{DeniesReply, DeniesRequest, DenyRow};

use super::explain;
use super::prelude::*;
use crate::cli::denies::{key, missing};
use crate::console::reasons;

const ROWS: QueryKey = QueryKey::Data(View::Denies, 0);
/// Milliseconds between reads.
const EVERY_MS: u64 = 2_000;
const ROWS_MAX: usize = 500;

pub static SCREEN: Screen = Screen {
    title: "Denials",
    keys: KEYS,
    filter: Some("status:denied|observed, or text in the subject, path or reason"),
    age_query: Some(ROWS),
    awaits: |model| {
        (request(model).ok().as_ref() != answer(model).map(|(request, _)| request)).then_some(ROWS)
    },
    queries: |model| {
        Ok(vec![Query::read(ROWS, Read::Denies(request(model)?), Fresh::Every(EVERY_MS))])
    },
    respond: |model, query, read, result| {
        // The cursor stays on its call, wherever the row has moved.
        let here = current(model).map(key).filter(|_| model.cursor(View::Denies).at > 0);
        (BLANK.respond)(model, query, read, result);
        if let Some(at) = here.and_then(|here| rows(model).iter().position(|row| key(row) == here))
        {
            model.cursors.entry(View::Denies).or_default().at = at;
        }
    },
    focus: |model| Focus::Rows(rows(model).len()),
    copied: |model| {
        current(model).map(|row| format!("{} {} {}", row.subject, row.method, row.path))
    },
    draw,
    command_line: |model| {
        let (text, observed) = filter(model).ok()?;
        let mut words = of_org(model.org.as_ref(), &["denies"]);
        words.extend(
            observed.map(|observed| if observed { "--observed" } else { "--denied" }.to_owned()),
        );
        words.extend((!text.is_empty()).then(|| format!("--text={text}")));
        Some(words)
    },
    ..BLANK
};

const KEYS: &[Binding] =
    &[Binding::new("open", "enter x", "Explain", "Explain the selected denial", |model, _| {
        explain::open(model, View::Explain)
    })
    .when(|model| current(model).map(|_| ()).ok_or("no denial selected"))];

fn request(model: &Model) -> Result<DeniesRequest, String> {
    let (text, observed) = filter(model)?;
    Ok(DeniesRequest { org: model.org.clone(), text, max: ROWS_MAX, observed })
}

/// The text that the cluster searches for, and whether to show only denied or only observed calls. The only column is
/// `status:`, because subjects contain colons.
fn filter(model: &Model) -> Result<(String, Option<bool>), String> {
    let (mut observed, mut words) = (None, Vec::new());
    for word in model.filter_text(View::Denies).split_whitespace() {
        match word.strip_prefix("status:") {
            None => words.push(word),
            Some("") => {
                return Err(
                    "missing value after `status:`: expected `denied` or `observed`".to_owned()
                );
            }
            Some(status) if "observed".starts_with(status) => observed = Some(true),
            Some(status) if "denied".starts_with(status) => observed = Some(false),
            Some(status) => {
                return Err(format!("invalid status `{status}`: expected `denied` or `observed`"));
            }
        }
    }
    Ok((words.join(" "), observed))
}

/// The last answer, with its question.
fn answer(model: &Model) -> Option<(&DeniesRequest, &DeniesReply)> {
    if let (Read::Denies(request), Response::Denies(reply)) = model.requests.reply(ROWS)? {
        Some((request, reply))
    } else {
        None
    }
}

/// The rows that the cluster has found; none while the filter is faulty.
pub fn rows(model: &Model) -> &[DenyRow] {
    answer(model).filter(|_| filter(model).is_ok()).map_or(&[], |(_, reply)| &reply.rows)
}

pub fn current(model: &Model) -> Option<&DenyRow> {
    rows(model).get(model.cursor(View::Denies).at)
}

const FIELDS: &[FieldOf<DenyRow>] = &[
    (text("subject", 16, 34, 0), |_, row| row.subject.as_str().into()),
    (text("method", 6, 8, 2), |_, row| row.method.as_str().into()),
    (text("path", 16, 70, 0), |_, row| row.path.as_str().into()),
    (text("reason", 14, 20, 1), |model, row| Cell::new(row.reason.as_str(), model.theme.warn)),
    (text("", 8, 8, 4), |model, row| {
        if row.observed {
            Cell::new("observed", model.theme.accent)
        } else {
            Cell::new("denied", model.theme.dim)
        }
    }),
    (figure("count", 7, 3), |_, row| count(row.count).into()),
    (figure("last seen", 10, 5), |model, row| Cell::age(model, row.last.0)),
];

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let rows = rows(model);
    let columns: Vec<Column> = FIELDS.iter().map(|(column, _)| *column).collect();
    // Since when calls are counted, and whether the list is updated.
    let since = answer(model).map(|(_, reply)| reply.since.0).filter(|since| *since > 0);
    let since =
        since.map(|since| format!("since {}, ", ago(model.wall_ms, since))).unwrap_or_default();
    let note = format!("{since}{}", if model.frozen { "frozen" } else { "live" });
    let table = Table { note, ..Table::new("Denials", &columns, true) };
    if rows.is_empty() {
        let inner = canvas.titled(area, table.title, &table.note, true);
        let empty = ("No recent denials", "A node resets its denial counts when it restarts.");
        return absent(
            canvas,
            inner,
            &model.load(ROWS),
            !model.filter_text(View::Denies).is_empty(),
            empty,
        );
    }
    let outdated = model.requests.error(ROWS).map(|error| format!("refresh failed: {error}"));
    let missing = outdated
        .into_iter()
        .chain(
            answer(model)
                .map(|(_, reply)| missing(&reply.silent, reply.dropped))
                .unwrap_or_default(),
        )
        .collect::<Vec<_>>()
        .join("; ");
    // The last line shows a warning or, without one, what the selected row's reason code means.
    let meaning = current(model).and_then(|row| {
        Some((format!("{}: {}", row.reason, reasons::describe(&row.reason)?), model.theme.dim))
    });
    let footnote = if missing.is_empty() {
        meaning
    } else {
        Some((format!("▲ {missing}"), model.theme.warn))
    };
    let above = Rect { height: area.height.saturating_sub(u16::from(footnote.is_some())), ..area };
    table.rows(canvas, above, rows, Some(model.cursor(View::Denies)), |_, row| {
        FIELDS.iter().map(|(_, cell)| cell(model, row)).collect::<Vec<_>>().into()
    });
    if let Some((text, style)) = footnote {
        canvas.text(
            (area.x + 2, area.bottom().saturating_sub(1)),
            area.width.saturating_sub(2),
            &text,
            style,
        );
    }
}
