//! `follower show`: what a follower lacks, and who can still act there.

use bailiwick_admin::results::followers::{CopyRecord, CopyUserRecord, FollowerDetails};
use bailiwick_admin::results::overview::RecentChange;
use bailiwick_policy::impact::counted;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_rpc::call::FollowerRequest;

use crate::context::Context;
use crate::exit::CliError;
use crate::input::build;
use crate::output::render::{Render, Text};

pub(super) async fn show(context: &Context<'_>, id: &str) -> Result<FollowerDetails, CliError> {
    let org = context.org().await?;
    let request = FollowerRequest::new(Some(org), build::value("ID", id)?, context.at());
    Ok(context.api.call(request).await?.into())
}

impl Render for FollowerDetails {
    fn render(&self, text: &mut Text) {
        let follower = &self.follower;
        text.line(format!("{} at {} is {}", follower.id, follower.settings.place, follower.status));
        text.lines(Some(follower.note()).filter(|note| !note.is_empty()));

        let Some(last_contact) = follower.last_contact else {
            return text.line(match self.silent_nodes.first() {
                Some(node) => format!("its last contact is unknown: node {node} does not respond"),
                None => "it has never connected, so it has no copy".to_owned(),
            });
        };
        text.line(format!("last contact: {last_contact}"));
        text.line(match follower.decides_until {
            Some(end) => format!("without contact, it decides until {end} at the latest"),
            None => "its offline period has ended, so nobody can act there".to_owned(),
        });

        let Some(copy) = &self.copy else {
            return text.line("its copy is unknown: the audit log does not reach back to it");
        };
        render_missed(copy, text);
        render_users(copy, text);
    }
}

fn render_missed(copy: &CopyRecord, text: &mut Text) {
    if copy.missed_total == 0 {
        return text.line("it has every change that concerns it");
    }

    text.line("");
    text.line(format!("{} not received:", counted(copy.missed_total, "change")));
    let cells = |it: &RecentChange| {
        vec![it.revision.to_string(), it.time.to_string(), format!("{} {}", it.actor, it.action)]
    };
    text.table(&["revision", "time", "change"], copy.missed.iter().map(cells));
    render_rest(copy.missed_total, copy.missed.len(), text);
}

fn render_users(copy: &CopyRecord, text: &mut Text) {
    if copy.users_total == 0 {
        return;
    }

    text.line("");
    text.line(format!("{} can still act there:", counted(copy.users_total, "user")));
    let cells = |it: &CopyUserRecord| {
        let until =
            if it.blocked { "blocked in the shop".to_owned() } else { it.until.to_string() };
        vec![it.id.clone(), it.name.clone(), it.standing.to_owned(), until]
    };
    text.table(&["user", "name", "at head office", "until"], copy.users.iter().map(cells));
    let unlisted = copy.users_total.saturating_sub(copy.users.len() as u64);
    if unlisted > 0 && copy.users.len() < PAGE_ROWS_MAX {
        text.line(format!("and {unlisted} more whom you may not see"));
    } else {
        render_rest(copy.users_total, copy.users.len(), text);
    }

    if copy.missed_total > 0 {
        text.note("to stop a user now, run `bailiwick-node block --data DIR user:ID` in the shop");
    }
}

fn render_rest(total: u64, listed: usize, text: &mut Text) {
    let rest = total.saturating_sub(listed as u64);
    text.lines((rest > 0).then(|| format!("and {rest} more")));
}
