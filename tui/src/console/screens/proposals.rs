//! Proposals: changes that wait for a second person's approval. The screen shows what each would do
//! now.

use bailiwick_admin::results::schedules::BasisRecord;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::proposal::Proposal;
use bailiwick_policy::report::overview::PendingProposal;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::call::DeferredPreviewRequest;

use super::prelude::*;
use super::{home, pending};
use crate::cli::args::{Approve, ProposalVerb};
use crate::cli::deferred;
use crate::console::effect::Effects;
use crate::console::stage::summary;
use crate::console::{abilities, reasons};
use crate::sentence::{self, Names, capitalised};

/// The query of the Preview tab, whose answer is also shown below the list.
const PREVIEW: QueryKey = QueryKey::Data(View::Proposals, 1);

const COVER_USER: FormField = FormField::text("User", "The ID of the person who is to work there.");
const COVER_GROUP: FormField = FormField::text("User group", "Their job, such as Cashiers.");
const COVER_PLACE: FormField =
    FormField::text("At", "Such as store:north-7. Empty means their own places.").flag("--place");

pub static SCREEN: Screen = Screen {
    title: "Proposals",
    noun: "proposal",
    keys: &[
        OPEN,
        Binding::create(
            "request",
            "n",
            "Request",
            "Request cover: a user's membership of a group, at a place and for a period",
            |model, _| request_cover(model),
        )
        .offered_if(abilities::is_limited),
        Binding::change_record(
            "approve",
            "a",
            "Approve",
            "Preview and approve another user's proposal",
            |model, _| approve(model),
        )
        .when(|model| {
            if is_own(model)? { Err("someone else must approve your proposal") } else { Ok(()) }
        }),
        Binding::change_record(
            "decline",
            "d",
            "Decline",
            "Decline the proposal, with a reason",
            |model, _| decline(model),
        )
        .when(|model| {
            if is_own(model)? { Err("withdraw your own proposal instead") } else { Ok(()) }
        }),
        Binding::change_record(
            "withdraw",
            "u",
            "Withdraw",
            "Withdraw your own proposal",
            |model, _| withdraw(model),
        )
        .when(|model| {
            if is_own(model)? { Ok(()) } else { Err("only its proposer can withdraw it") }
        }),
    ],
    list: |text| only(List::Proposals, text),
    empty: (
        "No proposals are awaiting approval",
        "A change that requires approval becomes a proposal when you apply it.",
    ),
    fields: &[
        own(text("change", 48, 120, 0), |model, item| at(item, |it| change(model, it).into())),
        own(text("by", 10, 20, 1), |model, item| proposer(model, item).into()),
        WHEN,
        UNTIL,
    ],
    tabs: &[Tab::Text { name: "Preview", read: read_preview, lines: preview_lines }, ABOUT],
    queries,
    trail,
    prose: |model| if pane(model) > 0 { (RECORDS.prose)(model) } else { selected_preview(model) },
    draw,
    ..RECORDS
};

const WHEN: Field = own(text("created", 10, 12, 3), |model, item| {
    at(item, |proposal| Cell::age(model, proposal.meta.created_at.0))
});
const UNTIL: Field = own(text("expires", 7, 8, 2), |model, item| {
    at(item, |proposal| Cell::time_left(model, proposal.until.0))
});

fn at(item: &Item, moment: impl FnOnce(&Proposal) -> Cell) -> Cell {
    if let Item::Proposal { proposal } = item { moment(proposal) } else { Cell::default() }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;
    queries.extend(home::summary_query(model));
    if pane(model) == 0 {
        let read = record(model).and_then(|item| read_preview(model, item));
        queries.extend(read.map(|read| Query::read(PREVIEW, read, Fresh::OnChange)));
    }
    Ok(queries)
}

/// Draws the list above the start of the selected proposal's preview, or the open proposal.
fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if pane(model) > 0 || record(model).is_none() {
        return (RECORDS.draw)(model, canvas, area);
    }

    // The list has a title, column headings and a blank line below.
    let rows = model.rows(QueryKey::Rows(View::Proposals, 0)).len() + 3;
    let height = u16::try_from(rows).unwrap_or(u16::MAX).min(area.height / 2);
    let [list, below] =
        Layout::vertical([Constraint::Length(height), Constraint::Fill(1)]).areas(area);
    draw_rows(model, canvas, list, 0, "Proposals");

    let inner = styled::padded(canvas.titled(below, "If approved", "enter shows all", false), 2);
    let lines = names::in_lines(model, selected_preview(model));
    canvas.lines(inner, &folded(lines, inner.width.into()));
}

fn selected_preview(model: &Model) -> Vec<TextLine> {
    let Some(item) = record(model) else { return Vec::new() };
    if let Some(error) = model.requests.error(PREVIEW) {
        return vec![(format!("▲ preview failed: {error}"), model.theme.warn)];
    }

    match model.requests.reply(PREVIEW) {
        Some((read, response)) if read_preview(model, item).as_ref() == Some(read) => {
            preview_lines(model, item, response)
        }
        _ => vec![("◌ Loading the preview…".to_owned(), model.theme.dim)],
    }
}

fn trail(model: &Model) -> Vec<String> {
    let mut trail = vec![model.view.title().to_owned()];
    if let Some(Item::Proposal { proposal }) = record(model).filter(|_| pane(model) > 0) {
        trail.push(change(model, proposal));
    }
    trail
}

/// A proposal in words, if it is among those that the overview lists.
fn described(model: &Model, id: RequestId) -> Option<&PendingProposal> {
    let overview = home::summary(model)?.summary.as_ref()?;
    overview.proposals.items.iter().find(|proposal| proposal.id == id)
}

pub fn change(model: &Model, proposal: &Proposal) -> String {
    match described(model, proposal.id) {
        Some(described) => described.change.clone(),
        None => sentence::instruction(&proposal.command, &Names::new(), proposal.meta.created_at),
    }
}

fn proposer(model: &Model, item: &Item) -> String {
    let described = proposal_id(item).and_then(|id| described(model, id));
    described.map_or_else(|| value(item, "proposed_by"), |it| it.proposer.clone())
}

fn read_preview(model: &Model, item: &Item) -> Option<Read> {
    let Item::Proposal { proposal } = item else { return None };
    let id = ObjectId::Proposal(proposal.org.clone(), proposal.id);
    Some(Read::Forecast(DeferredPreviewRequest::new(id, model.at())))
}

fn preview_lines(model: &Model, item: &Item, response: &Response) -> Vec<TextLine> {
    let (Item::Proposal { proposal }, Response::Forecast(forecast)) = (item, response) else {
        return Vec::new();
    };
    let reply = &forecast.preview;
    let theme = &model.theme;
    let title = format!("{} wants to {}", proposer(model, item), change(model, proposal));
    let mut lines = vec![(title, theme.title)];
    lines.extend(proposal.reason.as_ref().map(|reason| (format!("“{reason}”"), theme.text)));
    lines.push((String::new(), theme.text));

    if deferred::is_withheld(forecast) {
        lines.push(("Its effect is shown to those who can approve it.".to_owned(), theme.dim));
    } else if let Some((_, rejection)) = &reply.rejected {
        let refusal = reasons::refusal(rejection);
        lines.push((format!("✗ An approval would be rejected: {refusal}"), theme.bad));
    } else {
        lines.extend(summary::outcome(theme, &proposal.command, reply));
        lines.extend(summary::warnings(theme, &reply.warnings));
        if !reply.impact.is_none() {
            let details = summary::details(theme, &reply.impact, true);
            lines.extend(pending::section(theme, "Access".to_owned(), details));
        }
    }

    // The removal of the proposal itself is only bookkeeping.
    let mut changes = reply.changes.clone();
    changes.retain(|change| !matches!(change.id(), Some(ObjectId::Proposal(..))));
    let total = reply.changes_total.saturating_sub((reply.changes.len() - changes.len()) as u64);
    let changes = if changes.is_empty() {
        vec![(capitalised(&change(model, proposal)), theme.text)]
    } else {
        let reply = PreviewReply { changes, changes_total: total, ..reply.clone() };
        summary::changes(theme, &reply, true)
    };
    lines.extend(pending::section(theme, "Changes".to_owned(), changes));

    let basis = forecast.basis.clone().map(BasisRecord::from);
    lines.extend(deferred::obstacle(forecast).map(|text| (capitalised(&text), theme.warn)));
    lines.extend(basis.map(|basis| (format!("Planned {basis}."), theme.dim)));
    lines
}

/// Whether the signed-in person made the selected proposal.
fn is_own(model: &Model) -> Result<bool, &'static str> {
    let (Some(Item::Proposal { proposal }), Some(who)) = (record(model), &model.who) else {
        return Err("no row selected");
    };
    Ok(match &proposal.user {
        Some(user) => who.user.as_deref() == Some(user.as_str()),
        None => who.credential == proposal.maker.as_str(),
    })
}

fn proposal_id(item: &Item) -> Option<RequestId> {
    if let Item::Proposal { proposal } = item { Some(proposal.id) } else { None }
}

/// The user may not see the person or the group, so the request names them by ID.
fn request_cover(model: &mut Model) {
    let note = "Someone who may make the change decides. Add a reason in the preview.";
    let place = abilities::own_places(model).first().map(ToString::to_string).unwrap_or_default();
    let lines = [
        (COVER_USER, ""),
        (COVER_GROUP, ""),
        (COVER_PLACE, place.as_str()),
        (fields::UNTIL, ""),
        (fields::FROM, ""),
    ];

    let submit = |model: &mut Model, form: &Form, _: &mut Effects| {
        let mut words = ["user-group", "members", "add"].map(str::to_owned).to_vec();
        words.extend(
            [COVER_PLACE, fields::UNTIL, fields::FROM].iter().flat_map(|it| form.flag(*it)),
        );
        words.push("--".to_owned());
        words.push(form.entry_for(COVER_GROUP).required()?);
        words.push(form.entry_for(COVER_USER).required()?);

        command_line::ask_in_words(model, words, form)
    };
    Form::new("Request cover", note, &lines, submit).open(model);
}

fn approve(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    ask(model, &["proposal", "approve", IT], |_| {
        Subcommand::Proposal(ProposalVerb::Approve(Approve { id, expect: None }))
    });
}

fn decline(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    let note = "The proposer can read the reason in the audit log.";
    fill(
        model,
        "Decline",
        note,
        &["proposal", "decline", IT],
        [(fields::REASON, "")],
        move |_, [reason]| {
            Ok(Invocation::with_reason(
                reason.text,
                Subcommand::Proposal(ProposalVerb::Decline { id }),
            ))
        },
    );
}

fn withdraw(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    ask(model, &["proposal", "withdraw", IT], |_| {
        Subcommand::Proposal(ProposalVerb::Withdraw { id })
    });
}
