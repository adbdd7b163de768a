//! What all subcommands share: the cluster, the flags, the organisation, and common ways to read
//! objects and lists.

pub mod attachments;
pub mod built_ins;
pub mod group_sets;
pub mod instants;
pub mod machine;
pub mod names;
pub(crate) mod read;
pub mod rows;
pub(crate) mod selection;
pub mod versions;

use std::time::Duration;

use bailiwick_admin::schedule::Due;
use bailiwick_policy::ids::{ObjectId, OrgCode, RequestId, Revision, Tick};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::report::list::{Anchor, Item, List, ListQuery};
use bailiwick_rpc::api::{AbilitiesRequest, ApiError, At};
use bailiwick_rpc::call::{GetRequest, ListRequest, WhoAmIRequest};
use tokio::time::{Instant, sleep};

use self::built_ins::BuiltIns;
use crate::api::{Api, CallError};
use crate::args::Common;
use crate::exit::CliError;

/// How often a long list is started again because its revision is no longer held.
const LIST_ATTEMPTS: usize = 3;

/// How long a node may take to catch up with another one.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);
/// Time before a node is asked again whether it has caught up.
const ASK_AGAIN: Duration = Duration::from_millis(20);

/// Reads an answer to a question, or says why there can't be one.
pub(crate) type ReadLine = fn() -> Result<String, CliError>;

/// What every subcommand needs.
pub(crate) struct Context<'a> {
    /// The cluster.
    pub api: &'a dyn Api,
    /// The flags.
    pub common: &'a Common,
    /// The organisation from a flag, the profile or the development cluster.
    pub org: Option<OrgCode>,
    /// Whether all changes are refused.
    pub read_only: bool,
    /// Reads a line from the terminal; none if there is no terminal.
    pub terminal: Option<ReadLine>,
    /// Set if changes are to be proposed instead of made.
    pub proposing: Option<Proposing>,
    /// Set if changes are to be scheduled for this time.
    pub scheduling: Option<&'a Due>,
}

/// Changes are proposed instead of made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Proposing {
    /// How long the proposal waits for approval; `None` for the cluster's default.
    pub lasts_ms: Option<u64>,
}

/// A list, or its first rows.
#[derive(Default)]
pub struct Listed {
    /// Its rows.
    pub items: Vec<Item>,
    /// Whether it has more than were asked for.
    pub more: bool,
    /// The revision of the rows.
    pub revision: Revision,
    /// How stale the rows can be, in milliseconds.
    pub staleness_ms: u64,
}

impl Context<'_> {
    /// The organisation from a flag or the profile, or else the caller's own.
    pub async fn org(&self) -> Result<OrgCode, CliError> {
        if let Some(org) = &self.org {
            return Ok(org.clone());
        }
        self.api.call(WhoAmIRequest::new()).await?.org.ok_or_else(|| {
            CliError::Usage(
                "no organisation specified, and the credential does not belong to one: pass --org"
                    .to_owned(),
            )
        })
    }

    /// The organisation from `--org`. Without that flag, some lists cover the whole cluster.
    pub fn explicit_org(&self) -> Option<OrgCode> {
        self.common.org.as_ref().and(self.org.clone())
    }

    /// Fails if an object belongs to another organisation than the one from a flag or the profile.
    /// It is for commands that find the object by an id that says nothing of its organisation.
    pub fn expect_org(&self, what: &str, org: Option<&OrgCode>) -> Result<(), CliError> {
        match (org, &self.org) {
            (Some(own), Some(named)) if own != named => Err(CliError::Usage(format!(
                "{what} belongs to organisation `{own}`, not `{named}`: pass --org {own} to \
                 continue"
            ))),
            _ => Ok(()),
        }
    }

    /// Whether the caller sees the org's own record. Fails if there is no such org: what is read of
    /// it would be empty, as if it had nothing.
    pub async fn sees_org(&self, org: &OrgCode) -> Result<bool, CliError> {
        let record = self.get(ObjectId::Org(org.clone())).await;
        // The caller's own org exists, even if the caller may not see its record.
        if record.is_err() && self.api.call(WhoAmIRequest::new()).await?.org.as_ref() == Some(org) {
            return Ok(false);
        }
        record.map(|_| true)
    }

    /// Whether there may be objects of the org that the caller doesn't see. False if no node says
    /// so.
    pub async fn sees_a_part(&self) -> bool {
        self.api.call(WhoAmIRequest::new()).await.is_ok_and(|who| who.sees_all == Some(false))
    }

    /// Whether the caller is an owner or an operator. An auditor reads as much, but can assign
    /// nothing.
    pub async fn is_owner(&self) -> Result<bool, CallError> {
        let who = self.api.call(WhoAmIRequest::new()).await?;
        if who.sees_all == Some(false) || who.user.is_none() {
            return Ok(who.sees_all != Some(false));
        }

        Ok(self.api.call(AbilitiesRequest::default()).await?.abilities.assignable.is_none())
    }

    /// The remark for a list without rows.
    pub async fn none(&self) -> &'static str {
        if self.sees_a_part().await {
            "no results that you are permitted to see: run `bailiwick whoami` to list your \
             permissions"
        } else {
            "no results"
        }
    }

    /// The time of the cluster's clock. Lengths of time count from there, not from this machine's
    /// clock.
    pub async fn now(&self) -> Result<Tick, CliError> {
        let unsupported = || {
            CliError::Local(
                "the cluster's version does not support relative times: specify a date instead \
                 of a duration"
                    .to_owned(),
            )
        };
        self.api.call(WhoAmIRequest::new()).await?.now.ok_or_else(unsupported)
    }

    /// The id for a write: the given one, or a new one. An id contains the time at which it was
    /// made, and the cluster refuses ids whose time is wrong, so the cluster's time is used.
    pub async fn request_id(&self) -> Result<RequestId, CliError> {
        match self.common.request_id {
            Some(given) => Ok(given),
            None => self.new_id().await,
        }
    }

    /// A new id with the cluster's time, or with the local time if the cluster reports none.
    pub async fn new_id(&self) -> Result<RequestId, CliError> {
        let fresh = self.api.new_request_id();
        let cluster_time = self.api.call(WhoAmIRequest::new()).await?.now;
        Ok(cluster_time.map_or(fresh, |now| fresh.remade_at(now)))
    }

    /// The state to read. By default, it includes the user's last change.
    pub fn at(&self) -> At {
        self.common.at.clone().unwrap_or_else(|| self.api.default_at())
    }

    /// The state to read where what is read decides what is written: the newest one, unless another
    /// is given. A change that was just made through another node must be in it.
    pub fn at_for_change(&self) -> At {
        self.common.at.clone().unwrap_or(At::Linearizable)
    }

    /// Fails if changes aren't allowed.
    pub fn writable(&self) -> Result<(), CliError> {
        if self.read_only {
            return Err(CliError::Local(
                "read-only mode: the change was not sent; use --dry-run to see its effect"
                    .to_owned(),
            ));
        }
        Ok(())
    }

    /// One object.
    pub async fn get(&self, id: ObjectId) -> Result<(Item, Revision), CliError> {
        self.get_at(id, self.at()).await
    }

    /// Like [`get`](Self::get), at a given state.
    pub async fn get_at(&self, id: ObjectId, at: At) -> Result<(Item, Revision), CliError> {
        let shown = id.to_string();
        let hint = list_hint(&shown);
        match self.api.call(GetRequest::new(id, at)).await {
            Ok(reply) => Ok((reply.item, reply.revision)),
            Err(CallError::Api(error)) if error.code == ApiError::NOT_FOUND => {
                let message = format!("`{shown}` not found{hint}");
                Err(CallError::Api(ApiError::new(ApiError::NOT_FOUND, message)).into())
            }
            Err(fault) => Err(fault.into()),
        }
    }

    /// The newest revision, for answers that must include changes just made through another node.
    /// Returns 0 if there is no leader to say it.
    pub async fn newest(&self) -> Revision {
        let query = ListQuery {
            org: None,
            list: List::Orgs,
            text: String::new(),
            anchor: Anchor::Start,
            limit: 1,
        };
        self.api
            .call(ListRequest::new(query, At::Linearizable))
            .await
            .map_or(Revision(0), |reply| reply.revision)
    }

    /// A list, page by page at one revision, up to `limit` rows.
    pub async fn list(
        &self,
        org: Option<OrgCode>,
        list: List,
        text: &str,
        limit: Option<usize>,
    ) -> Result<Listed, CliError> {
        self.list_at(org, list, text, limit, self.at()).await
    }

    /// Like [`list`](Self::list), at a given state.
    pub async fn list_at(
        &self,
        org: Option<OrgCode>,
        list: List,
        text: &str,
        limit: Option<usize>,
        at: At,
    ) -> Result<Listed, CliError> {
        let query = ListQuery {
            org,
            list,
            text: text.to_owned(),
            anchor: Anchor::Start,
            limit: PAGE_ROWS_MAX,
        };
        Ok(list_all(self.api, &query, limit, &at, BuiltIns::All).await?)
    }
}

/// The end of a "not found" message, which suggests the command that lists objects of this kind.
/// It is empty for kinds whose command has another name, or that have no list.
fn list_hint(object_id: &str) -> String {
    const LISTED: [&str; 12] = [
        "org",
        "zone",
        "concept",
        "store",
        "till",
        "resource",
        "endpoint",
        "access-group",
        "user",
        "role",
        "application",
        "credential",
    ];
    let kind = object_id.split(':').next().unwrap_or_default();
    if LISTED.contains(&kind) { format!(": see `bailiwick {kind} list`") } else { String::new() }
}

/// A list, page by page at one revision, up to `limit` rows.
pub async fn list_all(
    api: &dyn Api,
    query: &ListQuery,
    limit: Option<usize>,
    at: &At,
    built_ins: BuiltIns,
) -> Result<Listed, CallError> {
    let mut attempt = 1;
    loop {
        match read_pages(api, query.clone(), limit, at.clone(), built_ins).await {
            Err(CallError::Api(error))
                if is_revision_unavailable(&error) && attempt < LIST_ATTEMPTS =>
            {
                attempt += 1
            }
            listed => return listed,
        }
    }
}

async fn read_pages(
    api: &dyn Api,
    mut query: ListQuery,
    limit: Option<usize>,
    mut at: At,
    built_ins: BuiltIns,
) -> Result<Listed, CallError> {
    let mut listed = Listed::default();
    loop {
        query.limit = limit.map_or(PAGE_ROWS_MAX, |limit| {
            limit.saturating_sub(listed.items.len()).min(PAGE_ROWS_MAX)
        });
        if query.limit == 0 {
            return Ok(listed);
        }

        let reply = built_ins.call(api, ListRequest::new(query.clone(), at)).await?;
        // All later pages are read at the revision of the first.
        at = At::AtExactly(reply.revision);
        if listed.items.is_empty() {
            listed.revision = reply.revision;
            listed.staleness_ms = reply.staleness_ms;
        }
        listed.items.extend(reply.window.items);
        listed.more = reply.window.more_after;

        match listed.items.last() {
            Some(last) if listed.more => query.anchor = Anchor::After(last.key()),
            Some(_) | None => return Ok(listed),
        }
    }
}

/// Repeats a question until the answer is at least of revision `than`. When time runs out, returns
/// the last answer.
pub(crate) async fn no_older<T>(
    than: Revision,
    ask: impl AsyncFn() -> Result<T, CliError>,
    revision: impl Fn(&T) -> Revision,
) -> Result<T, CliError> {
    let until = Instant::now() + CATCH_UP_MAX;
    loop {
        let answer = ask().await?;
        if revision(&answer) >= than || Instant::now() >= until {
            return Ok(answer);
        }
        sleep(ASK_AGAIN).await;
    }
}

/// Whether a page failed because the node no longer holds the revision of the first page, or
/// doesn't hold it yet.
fn is_revision_unavailable(error: &ApiError) -> bool {
    matches!(error.code.as_str(), ApiError::COMPACTED | ApiError::BEHIND)
}
