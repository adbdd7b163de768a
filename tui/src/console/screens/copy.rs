//! Copies the selected object to another organisation or profile. The console reads the original,
//! switches, and stages the copy at the destination, so that the header says where it goes.

use super::prelude::*;
use super::rules;
use crate::cli::answer::PreparedCopy;
use crate::cli::args::{ControlVerb, CopyArgs, GroupVerb, PolicyVerb, RoleVerb, RuleVerb, SetVerb};
use crate::console::switch::{self, Destination};
use crate::console::widgets::palette::{self, Purpose};

/// It changes nothing here, so it also works in a read-only console.
pub const COPY_TO: Binding = Binding::new(
    "copy-to",
    "Y",
    "",
    "Copy to another organisation or profile, with what it depends on",
    |model, _| palette::open(model, Purpose::Pick("Copy to", read_original)),
)
.when(can_copy)
.offered_if(Model::sees_all);

fn can_copy(model: &Model) -> Result<(), &'static str> {
    selected_name(model).ok_or("no row selected")?;
    switch::can_leave(model)
}

fn selected_name(model: &Model) -> Option<String> {
    match model.view {
        View::Rules => rules::current(model).map(|rule| rule.id.to_string()),
        _ => record(model).map(name_of),
    }
}

fn read_original(model: &mut Model, destination: Destination) {
    let Some(name) = selected_name(model) else { return };

    // No flag names the cluster that has no profile.
    let (to_org, to_profile) = match destination {
        Destination::Org(org) => (Some(org.to_string()), None),
        Destination::Profile(profile) => (None, Some(profile)),
        Destination::Unsaved => (None, None),
    };
    let org_flag = to_org.iter().map(|org| format!("--to-org={org}"));
    let profile_flag = to_profile.iter().map(|profile| format!("--to-profile={profile}"));
    let flags = Vec::from_iter(org_flag.chain(profile_flag));

    let args = CopyArgs { name: name.clone(), to_org, to_profile, ..CopyArgs::default() };
    let (noun, subcommand) = match model.view {
        View::Groups => ("access-group", Subcommand::AccessGroup(GroupVerb::Copy(args))),
        View::Sets => ("permission-set", Subcommand::PermissionSet(SetVerb::Copy(args))),
        View::Controls => ("access-control", Subcommand::AccessControl(ControlVerb::Copy(args))),
        View::Roles => ("role", Subcommand::Role(RoleVerb::Copy(args))),
        View::Rules => ("rule", Subcommand::Rule(RuleVerb::Copy(args))),
        _ => return,
    };

    let mut command = Invocation::shown_as(subcommand, &[noun, "copy", &name]);
    command.words.extend(flags);
    command_line::ask(model, command, None, None);
}

/// Switches to the destination of a copy, unless the user has moved on since asking for it.
pub fn on_prepared(model: &mut Model, copy: PreparedCopy, is_busy: bool) {
    if is_busy {
        return model.notify(Tone::Warn, "copy cancelled: a key was pressed while it was read");
    }

    let destination = match (copy.org, copy.profile) {
        (Some(org), None) => Destination::Org(org),
        (None, Some(profile)) => Destination::Profile(profile),
        (None, None) => Destination::Unsaved,
        (Some(_), Some(_)) => {
            let advice = "give either --to-org or --to-profile here, or run the command in a shell";
            return model.notify(Tone::Warn, advice);
        }
    };
    switch::to(model, destination, Some(copy.apply));
}

/// The title of the change, if a command applies a copy at its destination.
pub fn title(command: &Invocation) -> Option<String> {
    let Subcommand::Policy(PolicyVerb::Apply(args)) = &*command.subcommand else { return None };
    args.copied.is_some().then(|| format!("copy {}", args.file.display()))
}
