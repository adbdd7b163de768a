//! Proposals: changes that wait for a second person's approval. The screen shows what each would do
//! now.

use bailiwick_admin::results::schedules::BasisRecord;
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::proposal::Proposal;
use bailiwick_policy::report::overview::PendingProposal;
use bailiwick_rpc::api::PreviewReply;
use bailiwick_rpc::call::{DeferredPreviewReply, DeferredPreviewRequest};

use super::prelude::*;
use super::{home, pending};
use crate::cli::args::{Approve, ProposalName, ProposalVerb};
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
        .when(can_approve),
        Binding::change_record(
            "decline",
            "d",
            "Decline",
            "Decline the proposal, with a reason",
            |model, _| decline(model),
        )
        .when(can_decline),
        Binding::change_record(
            "withdraw",
            "u",
            "Withdraw",
            "Withdraw your own proposal",
            |model, _| withdraw(model),
        )
        .when(can_withdraw),
    ],
    list: |text| only(List::Proposals, text),
    empty: (
        "No proposals are awaiting approval",
        "A change that requires approval becomes a proposal when you apply it.",
    ),
    fields: &[
        own(text("change", 48, 120, 0), |model, item| {
            proposal_cell(item, |proposal| change(model, proposal).into())
        }),
        own(text("by", 10, 20, 1), |model, item| proposer(model, item).into()),
        CREATED,
        EXPIRES,
    ],
    tabs: &[Tab::Text { name: "Preview", read: read_preview, lines: preview_lines }, ABOUT],
    queries,
    trail,
    prose: |model| if pane(model) > 0 { (RECORDS.prose)(model) } else { selected_preview(model) },
    draw,
    ..RECORDS
};

const CREATED: Field = own(text("created", 10, 12, 3), |model, item| {
    proposal_cell(item, |proposal| Cell::age(model, proposal.meta.created_at.0))
});
const EXPIRES: Field = own(text("expires", 7, 8, 2), |model, item| {
    proposal_cell(item, |proposal| Cell::time_left(model, proposal.until.0))
});

/// Builds a cell from a proposal. Any other item gets an empty cell.
fn proposal_cell(item: &Item, build: impl FnOnce(&Proposal) -> Cell) -> Cell {
    if let Item::Proposal { proposal } = item { build(proposal) } else { Cell::default() }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let mut queries = (RECORDS.queries)(model)?;
    queries.extend(home::summary_query(model));

    // An open proposal reads its preview through the Preview tab.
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

/// Finds the description of a proposal in the overview, which may not list every proposal.
fn find_description(model: &Model, id: RequestId) -> Option<&PendingProposal> {
    let overview = home::summary(model)?.summary.as_ref()?;
    overview.proposals.items.iter().find(|proposal| proposal.id == id)
}

/// Describes what a proposal would do, in words.
pub fn change(model: &Model, proposal: &Proposal) -> String {
    match find_description(model, proposal.id) {
        Some(description) => description.change.clone(),
        None => sentence::instruction(&proposal.command, &Names::new(), proposal.meta.created_at),
    }
}

fn proposer(model: &Model, item: &Item) -> String {
    let description = proposal_id(item).and_then(|id| find_description(model, id));
    description.map_or_else(|| value(item, "proposed_by"), |it| it.proposer.clone())
}

fn read_preview(model: &Model, item: &Item) -> Option<Read> {
    let Item::Proposal { proposal } = item else { return None };
    let id = ObjectId::Proposal(proposal.org.clone(), proposal.id);
    Some(Read::Forecast(DeferredPreviewRequest::new(id, model.at())))
}

fn preview_lines(model: &Model, item: &Item, response: &Response) -> Vec<TextLine> {
    let Item::Proposal { proposal } = item else { return Vec::new() };
    let Response::Forecast(forecast) = response else { return Vec::new() };
    let theme = &model.theme;

    let title = format!("{} wants to {}", proposer(model, item), change(model, proposal));
    let mut lines = vec![(title, theme.title)];
    lines.extend(proposal.reason.as_ref().map(|reason| (format!("“{reason}”"), theme.text)));
    lines.push((String::new(), theme.text));

    lines.extend(outcome_lines(model, proposal, forecast));
    let changes = change_lines(model, proposal, &forecast.preview);
    lines.extend(pending::section(theme, "Changes".to_owned(), changes));

    let basis = forecast.basis.clone().map(BasisRecord::from);
    lines.extend(deferred::obstacle(forecast).map(|text| (capitalised(&text), theme.warn)));
    lines.extend(basis.map(|basis| (format!("Planned {basis}."), theme.dim)));
    lines
}

/// Describes the effect that an approval would have on access, or why that is not shown.
fn outcome_lines(
    model: &Model,
    proposal: &Proposal,
    forecast: &DeferredPreviewReply,
) -> Vec<TextLine> {
    let theme = &model.theme;
    let reply = &forecast.preview;
    if deferred::is_withheld(forecast) {
        return vec![("Its effect is shown to those who can approve it.".to_owned(), theme.dim)];
    }
    if let Some((_, rejection)) = &reply.rejected {
        let refusal = reasons::refusal(rejection);
        return vec![(format!("✗ An approval would be rejected: {refusal}"), theme.bad)];
    }

    let mut lines = summary::outcome(theme, &proposal.command, reply);
    lines.extend(summary::warnings(theme, &reply.warnings));
    if !reply.impact.is_none() {
        let details = summary::details(theme, reply, true);
        lines.extend(pending::section(theme, "Access".to_owned(), details));
    }
    lines
}

/// Lists the objects that an approval would change. Without any, describes the proposal in words.
fn change_lines(model: &Model, proposal: &Proposal, reply: &PreviewReply) -> Vec<TextLine> {
    // The removal of the proposal itself is only bookkeeping.
    let mut changes = reply.changes.clone();
    changes.retain(|change| !matches!(change.id(), Some(ObjectId::Proposal(..))));
    if changes.is_empty() {
        return vec![(capitalised(&change(model, proposal)), model.theme.text)];
    }

    let omitted = (reply.changes.len() - changes.len()) as u64;
    let changes_total = reply.changes_total.saturating_sub(omitted);
    let reply = PreviewReply { changes, changes_total, ..reply.clone() };
    summary::changes(&model.theme, &reply, true)
}

/// Whether the signed-in person made the selected proposal.
fn is_own(model: &Model) -> Result<bool, &'static str> {
    let Some(Item::Proposal { proposal }) = record(model) else { return Err("no row selected") };
    let Some(who) = &model.who else { return Err("no row selected") };

    Ok(match &proposal.user {
        Some(user) => who.user.as_deref() == Some(user.as_str()),
        None => who.credential == proposal.maker.as_str(),
    })
}

fn can_approve(model: &Model) -> Result<(), &'static str> {
    if is_own(model)? { Err("someone else must approve your proposal") } else { Ok(()) }
}

fn can_decline(model: &Model) -> Result<(), &'static str> {
    if is_own(model)? { Err("withdraw your own proposal instead") } else { Ok(()) }
}

fn can_withdraw(model: &Model) -> Result<(), &'static str> {
    if is_own(model)? { Ok(()) } else { Err("only its proposer can withdraw it") }
}

fn proposal_id(item: &Item) -> Option<RequestId> {
    if let Item::Proposal { proposal } = item { Some(proposal.id) } else { None }
}

/// Opens the form that requests cover. The requester may be unable to see the person or the group,
/// so the form takes their IDs.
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

    Form::new("Request cover", note, &lines, submit_cover_request).open(model);
}

fn submit_cover_request(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    let mut words = ["user-group", "members", "add"].map(str::to_owned).to_vec();
    for field in [COVER_PLACE, fields::UNTIL, fields::FROM] {
        words.extend(form.flag(field));
    }

    // After `--`, an ID that starts with a dash is not parsed as a flag.
    words.push("--".to_owned());
    words.push(form.entry_for(COVER_GROUP).required()?);
    words.push(form.entry_for(COVER_USER).required()?);

    command_line::ask_in_words(model, words, form)
}

fn approve(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    ask(model, &["proposal", "approve", IT], |_| {
        Subcommand::Proposal(ProposalVerb::Approve(Approve {
            id: ProposalName::Id(id),
            expect: None,
        }))
    });
}

fn decline(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    let build = move |_, [reason]: [FormEntry; 1]| {
        let subcommand = Subcommand::Proposal(ProposalVerb::Decline { id: ProposalName::Id(id) });
        Ok(Invocation::with_reason(reason.text, subcommand))
    };

    let note = "The proposer can read the reason in the audit log.";
    fill(model, "Decline", note, &["proposal", "decline", IT], [(fields::REASON, "")], build);
}

fn withdraw(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    ask(model, &["proposal", "withdraw", IT], |_| {
        Subcommand::Proposal(ProposalVerb::Withdraw { id: ProposalName::Id(id) })
    });
}
