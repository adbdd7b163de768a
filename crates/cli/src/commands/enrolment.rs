//! `follower enrol`: gives each store a follower, an enforcement point and a directory.
//!
//! A directory is complete before its keys are registered, and is never changed or removed. A run
//! that follows an interrupted or rejected one registers the keys that it finds.

mod config;
mod directories;

use std::collections::BTreeSet;
use std::path::PathBuf;

use bailiwick_policy::command::Command;
use bailiwick_policy::follower::{self, Follower, GATEWAY_SUFFIX};
use bailiwick_policy::ids::{CredentialId, ObjectId, OrgCode, StoreCode};
use bailiwick_policy::impact::{among, counted};
use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::version::ClusterVersion;
use serde::Serialize;

use self::directories::{Directories, Keys};
use super::credential::cluster_version;
use super::followers::{apply, find};
use crate::args::{Enrol, FollowerFlags};
use crate::context::{Context, selection};
use crate::exit::{CliError, Exit};
use crate::input::build;
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::write::action::Plan;
use crate::write::{self, ChangeResult, WriteOptions, secret};

/// A shop takes five objects, and a batch must remain small enough to be proposed.
const SHOPS_PER_BATCH: usize = 250;

/// An enrolment that has neither written nor submitted anything.
pub(crate) struct Enrolment {
    pub plan: Plan,
    shops: Vec<Shop>,
    directories: Directories,
    already_enrolled: usize,
}

#[derive(Serialize)]
struct Shop {
    store: StoreCode,
    follower: CredentialId,
    enforcement_point: CredentialId,
    #[serde(skip)]
    keys: Keys,
}

#[derive(Serialize)]
pub(crate) struct EnrolmentResult {
    /// Absent if no shop was missing.
    #[serde(flatten)]
    change: Option<ChangeResult>,
    directory: PathBuf,
    shops: Vec<Shop>,
    already_enrolled: usize,
}

/// Finds the stores without a follower, and builds their files and commands in memory.
pub(crate) async fn prepare(context: &Context<'_>, args: &Enrol) -> Result<Enrolment, CliError> {
    let org = context.org().await?;
    let mut directories = Directories::open(&args.out, config::files(args, &context.api.ca())?)?;

    let rows = find(context, &[]).await?;
    let covered = BTreeSet::from_iter(rows.into_iter().map(|row| row.settings.place));
    let stores = selected_stores(context, &org, args).await?;
    let (enrolled, missing): (Vec<_>, Vec<_>) =
        stores.into_iter().partition(|store| covered.contains(&Place::Store(store.clone())));
    let used_ids = credential_ids(context, &org).await?;

    let mut plan = Plan::default();
    let mut shops = Vec::new();
    let mut unusable_hosts = Vec::new();
    for store in missing {
        let follower: CredentialId = build::value("PREFIX", &format!("{}-{store}", args.prefix))?;
        let enforcement_point: CredentialId =
            build::value("PREFIX", &format!("{follower}{GATEWAY_SUFFIX}"))?;
        if let Some(id) = used_ids.get(&follower).or(used_ids.get(&enforcement_point)) {
            plan.warnings.push(format!(
                "skipped `store:{store}`, because `{id}` is revoked or in use: enrol it with \
                 another prefix"
            ));
            continue;
        }

        let hosts = args.hosts.iter().map(|host| host.replace("{store}", store.as_str()));
        let hosts = Vec::from_iter(hosts);
        unusable_hosts.extend(hosts.iter().filter(|host| host.contains('_')).cloned());

        let keys = directories.add(&follower, &hosts)?;
        shops.push(Shop { store, follower, enforcement_point, keys });
    }

    if !unusable_hosts.is_empty() {
        plan.warnings.push(format!(
            "some HTTP clients, such as Java's, refuse host names with an underscore: {}",
            among(&unusable_hosts, unusable_hosts.len() as u64)
        ));
    }

    // An older cluster cannot store a key's place, and derives it from the follower.
    let stores_places = cluster_version(context).await? >= Some(ClusterVersion::V6);
    for batch in shops.chunks(SHOPS_PER_BATCH) {
        plan.commands.push(registration(&org, batch, &args.settings, stores_places)?);
    }
    Ok(Enrolment { plan, shops, directories, already_enrolled: enrolled.len() })
}

impl Enrolment {
    /// Writes the directories, and then registers their keys.
    pub async fn submit(
        self,
        context: &Context<'_>,
        out: &mut Out<'_>,
    ) -> Result<EnrolmentResult, CliError> {
        let Self { plan, shops, directories, already_enrolled } = self;

        let change = if shops.is_empty() {
            plan.warnings.iter().try_for_each(|it| out.note(&format!("warning: {it}")))?;
            None
        } else {
            directories.write()?;
            let options = WriteOptions { warnings: &plan.warnings, ..WriteOptions::default() };
            Some(write::execute(context, &plan.commands, options, out).await?)
        };
        Ok(EnrolmentResult { change, directory: directories.root, shops, already_enrolled })
    }
}

impl Render for EnrolmentResult {
    fn render(&self, text: &mut Text) {
        if self.already_enrolled > 0 {
            let stores = counted(self.already_enrolled as u64, "store");
            text.note(format!("{stores} already had a follower"));
        }
        let Some(change) = &self.change else { return text.note("no shops were added") };
        change.render(text);

        let shops = counted(self.shops.len() as u64, "shop");
        let advice = if change.exit() == Exit::Done {
            "copy each shop's directory to that shop, and keep `ca` here"
        } else {
            "keep them, and run the command again to register their keys"
        };
        text.note(format!("the files of {shops} are in {}: {advice}", self.directory.display()));
    }

    fn remarks(&self) -> Vec<String> {
        self.change.as_ref().map(Render::remarks).unwrap_or_default()
    }

    fn exit(&self) -> Exit {
        self.change.as_ref().map_or(Exit::Done, Render::exit)
    }
}

async fn selected_stores(
    context: &Context<'_>,
    org: &OrgCode,
    args: &Enrol,
) -> Result<Vec<StoreCode>, CliError> {
    let place = context.names().optional_place(args.settings.place.as_ref()).await?;
    match (&args.selector, &place) {
        (Some(selector), _) => selection::matching(context, org, selector).await,
        (None, Some(Place::Store(store))) => {
            let id = ObjectId::Store(org.clone(), store.clone());
            context.get_at(id, context.at_for_change()).await?;
            Ok(vec![store.clone()])
        }
        (None, _) => Err(CliError::Usage(
            "--place must be a store: select several stores with --where, or use `follower \
             create` for a follower of a larger place"
                .to_owned(),
        )),
    }
}

/// Includes revoked credentials, whose IDs are never reused.
async fn credential_ids(
    context: &Context<'_>,
    org: &OrgCode,
) -> Result<BTreeSet<CredentialId>, CliError> {
    let at = context.at_for_change();
    let listed = context.list_at(Some(org.clone()), List::Credentials, "", None, at).await?;

    let ids = listed.items.iter().filter_map(|item| match item {
        Item::Credential { credential } => Some(credential.id.clone()),
        _other => None,
    });
    Ok(ids.collect())
}

/// One atomic change, so that no follower exists without its enforcement point.
fn registration(
    org: &OrgCode,
    shops: &[Shop],
    flags: &FollowerFlags,
    stores_places: bool,
) -> Result<Command, CliError> {
    let mut followers = Vec::new();
    let mut enforcement_points = Vec::new();
    for shop in shops {
        let mut settings = apply(flags, Follower::new(Place::Store(shop.store.clone())))?;
        settings.enforcement_points.insert(shop.enforcement_point.clone());
        let place = stores_places.then(|| settings.place.clone());

        followers.push((shop.follower.clone(), secret::hash(&shop.keys.follower), settings));
        enforcement_points.push(Command::CreateCredential {
            id: shop.enforcement_point.clone(),
            label: build::value("PREFIX", shop.enforcement_point.as_str())?,
            kind: CredentialKind::EnforcementPoint { org: org.clone(), place },
            secret: secret::hash(&shop.keys.gateway),
        });
    }

    let mut change = follower::create(org, followers);
    change.commands.extend(enforcement_points);
    Ok(change.into_command())
}
