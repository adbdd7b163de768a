//! The demo's action table and exclusion. They are released, so scripts may name them.

use bailiwick_admin::action_table::parse_row;
use bailiwick_policy::action_table::Table;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::exclusion::Exclusion;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue};

use super::script::{OWNER, Script};
use crate::error::BoxError;

const ROWS: [&str; 5] = [
    "issue=payback.small if resource.amount >= 0 and resource.amount <= 50 and creator != subject and time in Mon-Sat 08:00-20:00",
    "issue=payback.large if resource.amount >= 0 and resource.amount <= 500 and creator != subject",
    "issue=payback.any if context.mfa = true",
    "void=payback.large if resource.amount >= 0 and resource.amount <= 100",
    "void=payback.any",
];

/// Each scope with its access control, and the user group that has it.
const LEVELS: [[&str; 3]; 3] = [
    ["payback.small", "Paybacks at the till", "Cashiers"],
    ["payback.large", "Paybacks by managers", "Store managers"],
    ["payback.any", "Paybacks by head office", "Finance"],
];

pub(super) fn add(script: &mut Script) -> Result<(), BoxError> {
    let org = || script.org.clone();
    let mut commands = vec![Command::CreateEntity {
        org: org(),
        id: "payback".parse()?,
        name: "Paybacks".parse()?,
    }];
    for [scope, control, group] in LEVELS {
        commands.extend([
            Command::CreateScope {
                org: org(),
                id: scope.parse()?,
                description: control.into(),
                own: false,
            },
            Command::CreateControl {
                org: org(),
                name: control.parse()?,
                description: "The action table has the limits".into(),
                audience: None,
                scopes: vec![scope.parse()?],
            },
            Command::AssignControls {
                org: org(),
                group: group.into(),
                verb: Verb::Add,
                controls: vec![Assign::new(control)],
                users: Vec::new(),
            },
        ]);
    }
    let rows = ROWS.into_iter().map(parse_row).collect::<Result<_, _>>()?;
    let mut table = Table { creator_property: Some("soldBy".into()), rows, ..Table::default() };
    table.declare_properties();
    let target = ObjectId::Entity(org(), "payback".parse()?);
    let attachments =
        vec![AttachmentEdit::Set { target, value: AttachmentValue::ActionTable(table) }];
    let limits = Compound { org: org(), commands, attachments }.into_command();

    let user_groups = ["finance".parse()?, "merchandising".parse()?].into();
    let exclusion = AttachmentEdit::Exclusion {
        target: ObjectId::Org(org()),
        id: "prices-and-payments".parse()?,
        exclusion: Some(Exclusion { user_groups, ..Exclusion::default() }),
    }
    .into_command(org());
    script.push(OWNER, "refund limits", limits);
    script.push(OWNER, "separation of duties", exclusion);
    Ok(())
}
