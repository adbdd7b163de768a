//! Proposals: changes that wait for a second person's approval. The screen shows what each would do now.

use bailiwick_policy::ids::RequestId;
use bailiwick_policy::proposal::Proposal;

use super::prelude::*;
use crate::cli::args::{Approve, ProposalVerb};

pub static SCREEN: Screen = Screen {
    title: "Proposals",
    noun: "proposal",
    keys: &[
        OPEN,
        Binding::change_record(
            "approve",
            "a",
            "Approve",
            "Preview and approve another user's proposal",
            |model, _| approve(model),
        ),
        Binding::change_record(
            "decline",
            "d",
            "Decline",
            "Decline the proposal, with a reason",
            |model, _| decline(model),
        ),
        Binding::change_record(
            "withdraw",
            "u",
            "Withdraw",
            "Withdraw your own proposal",
            |model, _| withdraw(model),
        ),
    ],
    list: |text| only(List::Proposals, text),
    empty: (
        "No proposals are awaiting approval",
        "A change that requires approval becomes a proposal when you apply it.",
    ),
    fields: &[
        field("command", 14, 24, 0),
        named("by", "proposed_by", 10, 20, 1),
        WHEN,
        UNTIL,
        field("reason", 12, 60, 2),
    ],
    tabs: &[
        Tab::Asked("Preview", |model, item| {
            tab_request(model, Subcommand::Proposal(ProposalVerb::Show { id: proposal_id(item)? }))
        }),
        ABOUT,
    ],
    ..RECORDS
};

const WHEN: Field = own(text("created", 8, 12, 3), |model, item| {
    at(item, |proposal| Cell::age(model, proposal.meta.created_at.0))
});
const UNTIL: Field = own(text("expires", 7, 8, 4), |model, item| {
    at(item, |proposal| Cell::time_left(model, proposal.until.0))
});

fn at(item: &Item, moment: impl FnOnce(&Proposal) -> Cell) -> Cell {
    if let Item::Proposal { proposal } = item { moment(proposal) } else { Cell::default() }
}

fn proposal_id(item: &Item) -> Option<RequestId> {
    if let Item::Proposal { proposal } = item { Some(proposal.id) } else { None }
}

fn approve(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    ask(model, &["approve", IT], |_| Subcommand::Approve(Approve { id, expect: None }));
}

fn decline(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    let note = "The proposer can read the reason in the audit log.";
    fill(model, "Decline", note, &["decline", IT], [("--reason", "")], move |_, [reason]| {
        Ok(Invocation::with_reason(reason.text, Subcommand::Decline { id }))
    });
}

fn withdraw(model: &mut Model) {
    let Some(id) = record(model).and_then(proposal_id) else { return };
    ask(model, &["withdraw", IT], |_| Subcommand::Withdraw { id });
}
