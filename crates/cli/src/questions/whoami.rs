//! The `whoami` command: the caller's identity and rights (APP-17).

use bailiwick_admin::results::access::{Identity, ScopeGrant};
use bailiwick_admin::results::actions::ConditionalAction;
use bailiwick_admin::results::memberships::PlacedMembershipRecord;
use bailiwick_admin::results::people::ModuleGrantRecord;
use bailiwick_policy::ids::UserId;
use bailiwick_policy::impact::among;
use bailiwick_policy::object::UserType;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::whoami::{Who, WhoAmI as Holdings};
use bailiwick_rpc::api::{At, HoldingsRequest, PlacedMemberFilter};
use bailiwick_rpc::call::{ActionsRequest, WhoAmIRequest};
use serde::Serialize;

use crate::api::Api;
use crate::context::{Context, group_sets, rows};
use crate::exit::CliError;
use crate::output::render::{Render, Text};
use crate::output::show;
use crate::questions::who_can::{SCOPE_COLUMNS, render_actions};
use crate::time::moment;

const PLACED_COLUMNS: [&str; 4] = ["group", "place", "from", "until"];

/// Reads the caller's identity and, for a user or an application, its rights.
pub(crate) async fn whoami(context: &Context<'_>) -> Result<Identity, CliError> {
    let caller = context.api.call(WhoAmIRequest::new()).await?;
    let mut holds = None;
    if matches!(caller.kind.as_str(), "user" | "application") {
        let request = HoldingsRequest { at: context.at(), ..HoldingsRequest::default() };
        holds = Some(context.api.call(request).await?.held);
    }

    let mut identity = Identity::new(caller, holds);
    if let Some(held @ Holdings { who: Who::User { id, .. }, .. }) = &identity.holds {
        identity.placed_memberships = placed_memberships(context.api, held, id).await?;

        let subject = format!("user:{id}");
        identity.rules = rules(context.api, held, subject.clone()).await?;
        if !held.groups.is_empty() || !identity.placed_memberships.is_empty() {
            identity.inherited_sets =
                group_sets::inherited(context.api, held.org.clone(), subject, held.revision)
                    .await?;
        }
    }
    Ok(identity)
}

async fn placed_memberships(
    api: &dyn Api,
    held: &Holdings,
    user: &UserId,
) -> Result<Vec<PlacedMembershipRecord>, CliError> {
    let filter = PlacedMemberFilter { user: Some(user.clone()), ..PlacedMemberFilter::default() };
    let reply = rows::read_all(api, &held.org, filter, At::AtExactly(held.revision)).await?;
    Ok(reply.rows.into_iter().map(Into::into).collect())
}

async fn rules(
    api: &dyn Api,
    held: &Holdings,
    subject: String,
) -> Result<Vec<ConditionalAction>, CliError> {
    let at = At::AtExactly(held.revision);
    let request = ActionsRequest::new(Some(held.org.clone()), subject, None, at).with_rules();
    let actions = api.call(request).await?;
    Ok(actions.iter().filter(|action| action.rule.is_some()).map(Into::into).collect())
}

impl Render for Identity {
    fn render(&self, text: &mut Text) {
        let caller = &self.caller;
        text.line(format!("credential  {} ({})", caller.credential, caller.label));
        text.line(format!("kind        {}", caller.kind));
        text.lines(caller.org.iter().map(|org| format!("org         {org}")));
        text.lines(caller.user.iter().map(|user| format!("user        {user}")));
        text.lines(caller.application.iter().map(|id| format!("application {id}")));
        text.lines(caller.until.map(|until| format!("expires     {}", moment(until))));
        text.line(format!("cluster     {}, answered by node {}", caller.cluster, caller.node));
        if let Some(held) = &self.holds {
            render_summary(held, &self.placed_memberships, text);
            render_rights(held, &self.placed_memberships, text);
            group_sets::render(&self.inherited_sets, text);
        }
        if !self.rules.is_empty() {
            text.line("");
            render_actions(&self.rules, text);
        }
    }
}

fn render_summary(held: &Holdings, placed: &[PlacedMembershipRecord], text: &mut Text) {
    let suspended = if held.active { "" } else { ", suspended" };
    text.line(format!("name        {}{suspended}", held.name));
    let mut nothing = "none";
    if let Who::User { user_type, places, credentials, .. } = &held.who {
        text.line(format!("type        {user_type}"));
        if credentials.len() > 1 {
            text.line(format!(
                "credentials {}: use `credential revoke` on any that you do not recognise",
                among(credentials, credentials.len() as u64)
            ));
        }
        if *user_type == UserType::Owner {
            return text.line("permissions all");
        }
        if *user_type == UserType::Admin && !places.is_empty() {
            let places = among(places, places.len() as u64);
            text.line(format!("manages     standard users at {places}"));
            nothing = "no others";
        }
    }
    let holds_nothing = held.groups.is_empty()
        && placed.is_empty()
        && held.sets.is_empty()
        && held.roles.is_empty()
        && held.access_group.is_none()
        && held.scopes.is_empty();
    match (&held.contact, holds_nothing) {
        (Some(contact), true) => {
            text.line(format!("permissions {nothing}: ask {contact} for access"))
        }
        (Some(contact), false) => text.line(format!("contact     {contact}")),
        (None, true) => text.line(format!(
            "permissions {nothing}; the organisation has no contact for access requests"
        )),
        (None, false) => {}
    }
}

/// Adds a table for each kind of right that is held.
fn render_rights(held: &Holdings, placed: &[PlacedMembershipRecord], text: &mut Text) {
    let groups = held.groups.iter().map(|group| timed_row([cell(&group.group)], group.bounds));
    let placed = placed.iter().map(|it| show::cells(&show::fields(it), &PLACED_COLUMNS));
    let sets = held.sets.iter().map(|set| {
        let grants: Vec<ModuleGrantRecord> = set.grants.iter().map(Into::into).collect();
        timed_row([cell(&set.set), cell(&grants), cell(&set.places)], set.bounds)
    });
    let roles = held.roles.iter().map(|role| {
        let rights: Vec<_> = role.rights.iter().map(|right| &right.right).collect();
        timed_row([cell(&role.role), cell(&role.inert), cell(&rights)], role.bounds)
    });
    let access_group = held.access_group.iter().map(|group| vec![cell(&group.group)]);
    let scopes = held
        .scopes
        .iter()
        .map(|scope| show::cells(&show::fields(&ScopeGrant::from(scope)), &SCOPE_COLUMNS));
    let tables: [(&[&str], Vec<Vec<String>>); 6] = [
        (&["group", "from", "until"], groups.collect()),
        (&PLACED_COLUMNS, placed.collect()),
        (&["set", "grants", "places", "from", "until"], sets.collect()),
        (&["role", "without_effect", "rights", "from", "until"], roles.collect()),
        (&["access_group"], access_group.collect()),
        (&SCOPE_COLUMNS, scopes.collect()),
    ];
    for (columns, rows) in tables {
        if !rows.is_empty() {
            text.line("");
            text.table(columns, rows);
        }
    }
}

fn cell(value: &impl Serialize) -> String {
    show::word(&show::fields(value))
}

/// Appends the `from` and `until` cells to a row.
fn timed_row<const N: usize>(cells: [String; N], bounds: Bounds) -> Vec<String> {
    let times = [bounds.not_before, bounds.not_after].map(|at| at.map(moment).unwrap_or_default());
    cells.into_iter().chain(times).collect()
}
