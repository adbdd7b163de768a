//! Finds the request that a user can submit in place of a change that they may not make.

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::plan::can_be_requested;
use bailiwick_rpc::api::RejectionBody;

use crate::context::Context;
use crate::grammar::to_words::quoted;

/// What a refused change can become.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessRequest {
    /// The part that the user must make themselves first. A hire cannot be requested, because its
    /// approver would then count as the one who chose the new user's address.
    pub creation: Option<Command>,
    pub requested: Command,
}

impl AccessRequest {
    pub fn for_refused(command: &Command, refusal: &RejectionBody) -> Option<Self> {
        if can_be_requested(command, &refusal.code) {
            return Some(Self { creation: None, requested: command.clone() });
        }

        // Any other code means that the creation itself was refused.
        let is_delegation = refusal.code == RejectionCode::DelegationExceedsOwn.as_str();
        let (creation, requested) = split_hire(command).filter(|_| is_delegation)?;
        can_be_requested(&requested, &refusal.code)
            .then_some(Self { creation: Some(creation), requested })
    }
}

/// Divides the creation of a user from their assignments.
fn split_hire(command: &Command) -> Option<(Command, Command)> {
    let Mutation::Compound { org, mut parts, edits } = Mutation::from(command) else { return None };
    let is_creation =
        matches!(parts.first()?, Mutation::Basic(Command::PutUsers { mode: PutMode::Create, .. }));
    if !is_creation || parts.len() < 2 {
        return None;
    }

    let assignments = parts.split_off(1);
    let combine = |parts: Vec<Mutation>, attachments| {
        let commands = parts.into_iter().map(Mutation::into_command).collect();
        Compound { org: org.clone(), commands, attachments }.into_command()
    };
    Some((combine(parts, edits), combine(assignments, Vec::new())))
}

/// Says how to request the change of a command line that was refused.
pub(crate) fn advice(
    context: &Context<'_>,
    commands: &[Command],
    refusal: &RejectionBody,
) -> Option<String> {
    if context.proposing.is_some() || context.scheduling.is_some() {
        return None;
    }
    let [command] = commands else {
        let is_unauthorized = can_be_requested(commands.first()?, &refusal.code);
        let advice = "this change has several steps, so it cannot be requested: ask an owner";
        return is_unauthorized.then(|| advice.to_owned());
    };

    if AccessRequest::for_refused(command, refusal)?.creation.is_some() {
        let advice = "to request the assignments, create the user without them, then run \
                      `bailiwick user-group members add GROUP USER --propose` or `bailiwick user \
                      sets add USER SET --propose`";
        return Some(advice.to_owned());
    }

    // A flag after `--` would be taken for a value.
    let mut words = context.common.words.0.clone();
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.insert(end, "--propose".to_owned());
    Some(format!("to request the change, run: bailiwick {}", quoted(words)))
}
