//! The measured operations. Each one verifies its answer, outside the measurement.

use std::sync::Arc;

use bailiwick_node::follower::Upstream;
use bailiwick_node::lease::{Lease, Packed, Poll, Update};
use bailiwick_policy::object::Object;
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::token::Token;
use bailiwick_storage::codec::strict;
use clap::ValueEnum;
use serde_json::{Value, json};

use super::deployment::{Deployment, count, verify};
use super::meter::{Cost, Meter};
use super::report::Figure;

/// The target for an operation on one user or one store.
const LOCAL: Option<&str> = Some("ratio 2");
/// The target for a report on the whole organisation.
const LINEAR: Option<&str> = Some("ratio 12");
const PAGE_ROWS: usize = 50;
const MFA: &str = "context.mfa = true";

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Operation {
    Connect,
    PreviewMember,
    MoveUser,
    PreviewStoreMove,
    WhoCanStore,
    MatrixStore,
    FollowerCopy,
    DescribeGroup,
    PreviewLimit,
    ConfirmLimit,
    WhoCanPage,
    MatrixCsv,
    WhoCanCsv,
    Export,
    Lint,
}

impl Operation {
    /// Returns the operation's row of the report, which has the name that `--only` accepts.
    pub fn figure(self) -> Figure {
        let (name, target) = match self {
            Self::Connect => ("connect", None),
            Self::PreviewMember => ("preview-member", LOCAL),
            Self::MoveUser => ("move-user", LOCAL),
            Self::PreviewStoreMove => ("preview-store-move", LOCAL),
            Self::WhoCanStore => ("who-can-store", LOCAL),
            Self::MatrixStore => ("matrix-store", LOCAL),
            Self::FollowerCopy => ("follower-copy", LOCAL),
            Self::DescribeGroup => ("describe-group", Some("10 ms")),
            Self::PreviewLimit => ("preview-limit", Some("1000 ms")),
            Self::ConfirmLimit => ("confirm-limit", None),
            Self::WhoCanPage => ("who-can-page", Some("300 ms")),
            Self::MatrixCsv => ("matrix-csv", LINEAR),
            Self::WhoCanCsv => ("who-can-csv", LINEAR),
            Self::Export => ("export", LINEAR),
            Self::Lint => ("lint", LINEAR),
        };
        Figure { name, unit: "CPU ms", target }
    }

    /// Runs the operation. Runs are numbered from 0, and each needs the earlier ones.
    pub async fn measure(self, node: &Deployment, run: usize) -> Result<Cost, String> {
        // With a new revision, nothing that the node has kept from an earlier run is current.
        let name = format!("Before {} {run}", self.figure().name);
        node.text(&["store", "edit", "s3", "--name", &name])?;

        match self {
            Self::Connect => connect(node).await,
            Self::PreviewMember => preview_member(node).await,
            Self::MoveUser => move_user(node, run).await,
            Self::PreviewStoreMove => preview_store_move(node).await,
            Self::WhoCanStore => who_can_store(node).await,
            Self::MatrixStore => matrix_store(node).await,
            Self::FollowerCopy => follower_copy(node, run).await,
            Self::DescribeGroup => describe_group(node, run).await,
            Self::PreviewLimit => preview_limit(node, run).await,
            Self::ConfirmLimit => confirm_limit(node, run).await,
            Self::WhoCanPage => who_can_page(node).await,
            Self::MatrixCsv => matrix_csv(node).await,
            Self::WhoCanCsv => who_can_csv(node).await,
            Self::Export => export(node).await,
            Self::Lint => lint(node).await,
        }
    }
}

/// The baseline: every command pays for a connection and its authentication.
async fn connect(node: &Deployment) -> Result<Cost, String> {
    let (cost, caller) = node.measure_json(&["whoami"]).await?;
    verify("caller", &caller["user"], "ada")?;
    Ok(cost)
}

async fn preview_member(node: &Deployment) -> Result<Cost, String> {
    let clerk = node.retailer.clerk_at(4);
    let args = ["--dry-run", "user-group", "members", "add", "supervisors", &clerk];
    let (cost, preview) = node.measure_json(&args).await?;

    verify("gains", affected(&preview, "gained")?, [format!("user:{clerk}")])?;
    verify("losses", affected(&preview, "lost")?.len(), 0_usize)?;
    Ok(cost)
}

/// Moves a clerk to another store, and back in the next run.
async fn move_user(node: &Deployment, run: usize) -> Result<Cost, String> {
    let clerk = node.retailer.clerk_at(1);
    let (from, to) =
        if run.is_multiple_of(2) { ("store:s1", "store:s2") } else { ("store:s2", "store:s1") };
    let args = ["user", "move", &clerk, "--from-place", from, "--to-place", to];
    let (cost, _) = node.measure_text(&args).await?;

    let user = node.json(&["user", "show", &clerk])?;
    verify("places", &user["places"], &json!([to]))?;
    Ok(cost)
}

/// The store would pass from one area manager to another.
async fn preview_store_move(node: &Deployment) -> Result<Cost, String> {
    let args = ["--dry-run", "store", "edit", "s5", "--zone", "z1"];
    let (cost, preview) = node.measure_json(&args).await?;

    verify("gains", affected(&preview, "gained")?, ["user:m1"])?;
    verify("losses", affected(&preview, "lost")?, ["user:m5"])?;
    Ok(cost)
}

async fn who_can_store(node: &Deployment) -> Result<Cost, String> {
    let args = ["who-can", "payout.high", "--place", "store:s0"];
    let (cost, holders) = node.measure_json(&args).await?;

    let rows = list(&holders["rows"])?;
    let subjects: Vec<&str> = rows.iter().filter_map(|row| row["subject"].as_str()).collect();
    verify("holders", subjects, ["user:ada", "user:m0", "user:u0"])?;
    Ok(cost)
}

async fn matrix_store(node: &Deployment) -> Result<Cost, String> {
    let args = ["policy", "matrix", "users", "--place", "store:s0", "--granted-only"];
    let (cost, matrix) = node.measure_json(&args).await?;

    verify("users", list(&matrix["columns"])?.len(), node.retailer.users_at_first_store())?;
    Ok(cost)
}

/// The follower exists only meanwhile, because the node would update its copy after every change
/// of the other operations too.
async fn follower_copy(node: &Deployment, run: usize) -> Result<Cost, String> {
    let id = format!("shop-{run}");
    let created = node.json(&["follower", "create", &id, "--place", "store:s0"])?;
    let key = created["token"].as_str().ok_or("the follower has no key")?;
    let key = Token::parse(key).map_err(|error| error.to_string())?;

    let cost = suspend_at_follower(node, key).await;
    node.text(&["follower", "revoke", &id])?;
    cost
}

/// Measures a clerk's suspension until a follower that has a copy has downloaded the new one.
async fn suspend_at_follower(node: &Deployment, key: Token) -> Result<Cost, String> {
    let addresses = vec![node.cluster.node(1).web_addr.clone()];
    let mut upstream = Upstream::new(Arc::new(Tcp), addresses, node.cluster.ca(), key)
        .map_err(|error| error.to_string())?;
    let poll = Poll { version: Some(VersionRange::SUPPORTED.max), ..Poll::default() };
    let first = upstream.poll(&poll).await.map_err(|error| error.to_string())?;
    let lease: Lease =
        strict::from_slice("lease", &first.lease.message).map_err(|error| error.to_string())?;
    let poll = Poll { waits: true, position: lease.position, terms: lease.terms, ..poll };

    let clerk = node.retailer.clerk_at(0);
    let meter = Meter::start(node.pid).await?;
    node.text(&["user", "suspend", &clerk])?;
    let update = upstream.poll(&poll).await;
    let cost = meter.stop().await;
    node.text(&["user", "resume", &clerk])?;

    let update = update.map_err(|error| error.to_string())?;
    verify("suspended users in the copy", suspended_users(update)?, [clerk])?;
    cost
}

async fn describe_group(node: &Deployment, run: usize) -> Result<Cost, String> {
    let description = format!("All staff, edition {run}");
    let args = ["user-group", "edit", "everyone", "--description", &description];
    let (cost, _) = node.measure_text(&args).await?;

    let group = node.json(&["user-group", "show", "everyone"])?;
    verify("description", &group["description"], description.as_str())?;
    Ok(cost)
}

/// Previews a refund limit for managers that is higher than any that `confirm_limit` sets.
async fn preview_limit(node: &Deployment, run: usize) -> Result<Cost, String> {
    let limit = format!("resource.amount in 0..{}", 1_000 + run);
    let args = ["--dry-run", "rule", "edit", "office-refund", "--if", &limit, "--if", MFA];
    let (cost, preview) = node.measure_json(&args).await?;

    let mut subjects = 0;
    for row in list(&preview["impact"]["people"])? {
        subjects += count(&row["subjects"])?;
    }
    verify("managers and owners who gain", subjects, node.retailer.managers() + 1)?;
    verify("losses", affected(&preview, "lost")?.len(), 0_usize)?;
    Ok(cost)
}

/// Uses REST, because the CLI takes a digest only with `apply`, which also reads the whole policy.
async fn confirm_limit(node: &Deployment, run: usize) -> Result<Cost, String> {
    const RULE: &str = "rules/office-refund";

    let limit = format!("resource.amount in 0..{}", 501 + run);
    let patch = json!({"tests": [limit, MFA]}).to_string();

    let preview = node.rest("PATCH", &format!("{RULE}?dry_run=true"), patch.clone()).await?;
    let digest = preview["digest"].as_str().ok_or("the preview has no digest")?;

    let meter = Meter::start(node.pid).await?;
    node.rest("PATCH", &format!("{RULE}?expect={digest}"), patch).await?;
    let cost = meter.stop().await?;

    let stored = node.rest("GET", RULE, String::new()).await?;
    verify("limit", &stored["tests"][0], limit.as_str())?;
    Ok(cost)
}

/// Every user and the owner can issue a refund up to some limit.
async fn who_can_page(node: &Deployment) -> Result<Cost, String> {
    let limit = PAGE_ROWS.to_string();
    let args = ["who-can", "refund/issue", "--limit", &limit];
    let (cost, holders) = node.measure_json(&args).await?;

    verify("rows", list(&holders["rows"])?.len(), PAGE_ROWS)?;
    verify("total", count(&holders["totals"]["user"])?, node.retailer.users + 1)?;
    Ok(cost)
}

async fn matrix_csv(node: &Deployment) -> Result<Cost, String> {
    let (cost, text) =
        node.measure_text(&["policy", "matrix", "users", "--granted-only", "--csv"]).await?;

    // Three columns name the permission set, and every user has one more.
    let (rows, columns) = csv_size(&text)?;
    verify("permission sets", rows, 2_usize)?;
    verify("columns", columns, 3 + node.retailer.users)?;
    Ok(cost)
}

async fn who_can_csv(node: &Deployment) -> Result<Cost, String> {
    let (cost, text) = node.measure_text(&["who-can", "payout.low", "--csv"]).await?;

    // A holder has a row for each place.
    let (rows, _) = csv_size(&text)?;
    verify("clerks, loans and owners", rows, node.retailer.clerks() + node.retailer.loans() + 1)?;
    Ok(cost)
}

async fn export(node: &Deployment) -> Result<Cost, String> {
    let (cost, text) = node.measure_text(&["export", "org"]).await?;
    verify("email addresses", text.matches("@example.com").count(), node.retailer.users)?;
    Ok(cost)
}

async fn lint(node: &Deployment) -> Result<Cost, String> {
    let (cost, findings) = node.measure_json(&["policy", "lint"]).await?;
    verify("findings", count(&findings["counts"]["test_misleading"])?, 1_usize)?;
    Ok(cost)
}

/// Returns the subjects that a preview names as having `gained` or `lost` something.
fn affected(preview: &Value, effect: &str) -> Result<Vec<String>, String> {
    let mut subjects = Vec::new();
    for row in list(&preview["impact"]["people"])? {
        if count(&row[effect])? > 0 {
            let examples = list(&row["examples"])?;
            subjects.extend(examples.iter().filter_map(Value::as_str).map(str::to_owned));
        }
    }

    // A subject has a second row if their access changes again when a membership ends.
    subjects.dedup();
    Ok(subjects)
}

fn suspended_users(update: Update) -> Result<Vec<String>, String> {
    let mut users = Vec::new();
    for bytes in update.parts {
        let part = Packed::from(bytes).unpack().map_err(|error| error.to_string())?;
        for object in &part.objects {
            if let Object::User(user) = object
                && !user.active
            {
                users.push(user.id.as_str().to_owned());
            }
        }
    }
    Ok(users)
}

fn list(value: &Value) -> Result<&Vec<Value>, String> {
    value.as_array().ok_or_else(|| format!("expected a list, but found {value}"))
}

/// Counts the rows below the header, and the columns, which all rows must have.
fn csv_size(text: &str) -> Result<(usize, usize), String> {
    let mut reader = csv::Reader::from_reader(text.as_bytes());
    let columns = reader.headers().map_err(|error| error.to_string())?.len();

    let mut rows = 0;
    for record in reader.records() {
        record.map_err(|error| error.to_string())?;
        rows += 1;
    }
    Ok((rows, columns))
}
