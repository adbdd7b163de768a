//! Shows who the caller is, and which rights it holds in which way (APP-17).

use bailiwick_policy::impact::among;
use bailiwick_policy::object::UserType;
use bailiwick_policy::whoami::{Who, WhoAmI as Holdings};
use bailiwick_rpc::api::{HoldingsRequest, WhoAmI};
use serde_json::{Value, json};

use super::context::Context;
use super::exit::{CliError, Exit};
use super::out::Out;
use super::who_can;
use crate::api::Api;
use crate::show;
use crate::time::moment;

/// Prints the caller's identity in the cluster and, for a user or an application, its rights.
pub(crate) async fn whoami<A: Api>(
    context: &Context<'_, A>,
    out: &mut Out<'_>,
) -> Result<Exit, CliError> {
    let caller = context.api.whoami().await?;
    let holds = matches!(caller.kind.as_str(), "user" | "application");
    let held = if holds {
        Some(
            context
                .api
                .holdings(HoldingsRequest { at: context.at(), ..HoldingsRequest::default() })
                .await?
                .held,
        )
    } else {
        None
    };
    if out.json {
        let mut value = json!(caller);
        if let (Value::Object(fields), Some(held)) = (&mut value, &held) {
            fields.insert("holds".to_owned(), json!(held));
        }
        out.value(&value)?;
        return Ok(Exit::Done);
    }
    out.lines(lines(&caller))?;
    if let Some(held) = &held {
        tell(held, out)?;
    }
    Ok(Exit::Done)
}

fn lines(caller: &WhoAmI) -> Vec<String> {
    let mut lines = vec![
        format!("credential  {} ({})", caller.credential, caller.label),
        format!("kind        {}", caller.kind),
    ];
    let more = [
        ("org", caller.org.as_ref().map(ToString::to_string)),
        ("user", caller.user.clone()),
        ("application", caller.application.clone()),
        ("until", caller.until.map(moment)),
    ];
    lines.extend(
        more.into_iter()
            .filter_map(|(name, value)| value.map(|value| format!("{name:11} {value}"))),
    );
    lines.push(format!("cluster     {}, answered by node {}", caller.cluster, caller.node));
    lines
}

/// Prints the caller's rights, with a list for each kind.
fn tell(held: &Holdings, out: &mut Out<'_>) -> Result<(), CliError> {
    let inactive = if held.active { "" } else { ", suspended" };
    out.line(&format!("name        {}{inactive}", held.name))?;
    let (mut is_owner, mut nothing) = (false, "nothing yet");
    if let Who::User { user_type, places, credentials, .. } = &held.who {
        out.line(&format!("type        {user_type}"))?;
        if credentials.len() > 1 {
            out.line(&format!(
                "signs in    with {}: `credential revoke` ends what isn't yours",
                among(credentials, credentials.len() as u64)
            ))?;
        }
        is_owner = *user_type == UserType::Owner;
        if *user_type == UserType::Admin && !places.is_empty() {
            out.line(&format!(
                "manages     standard users at {}",
                among(places, places.len() as u64)
            ))?;
            nothing = "nothing else yet";
        }
    }
    let groups: Vec<Value> = held
        .groups
        .iter()
        .map(|m| show::people::bounded(json!({"group": m.group}), m.bounds))
        .collect();
    let sets: Vec<Value> = held
        .sets
        .iter()
        .map(|set| {
            show::people::placed(
                json!({"set": set.set, "grants": show::people::module_grants(&set.grants)}),
                &set.places,
                set.bounds,
            )
        })
        .collect();
    let roles: Vec<Value> = held
        .roles
        .iter()
        .map(|role| {
            let rights: Vec<String> =
                role.rights.iter().map(|right| right.right.to_string()).collect();
            show::people::bounded(
                json!({"role": role.role, "without_effect": role.inert, "rights": rights}),
                role.bounds,
            )
        })
        .collect();
    let holds_nothing = groups.is_empty()
        && sets.is_empty()
        && roles.is_empty()
        && held.access_group.is_none()
        && held.scopes.is_empty();
    match (&held.contact, holds_nothing) {
        _any if is_owner => out.line("holds       everything")?,
        (Some(contact), true) => out.line(&format!("holds       {nothing}: ask {contact}"))?,
        (Some(contact), false) => out.line(&format!("for more    ask {contact}"))?,
        (None, true) => {
            out.line(&format!("holds       {nothing}, and the organisation names nobody to ask"))?
        }
        (None, false) => {}
    }
    let access: Vec<Value> =
        held.access_group.iter().map(|group| json!({"access_group": group.group})).collect();
    let scopes: Vec<Value> = held.scopes.iter().map(who_can::held).collect();
    for (columns, rows) in [
        (&["group", "from", "until"][..], groups),
        (&["set", "grants", "places", "from", "until"], sets),
        (&["role", "without_effect", "rights", "from", "until"], roles),
        (&["access_group"], access),
        (&who_can::HELD, scopes),
    ] {
        if rows.is_empty() {
            continue;
        }
        let cells: Vec<Vec<String>> = rows.iter().map(|row| show::cells(row, columns)).collect();
        out.line("")?;
        out.table(columns, &cells)?;
    }
    Ok(())
}
