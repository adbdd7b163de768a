//! `scripts/bench followers`: simulated followers against three nodes, and one real follower.

mod fleet;
mod process;

use std::time::{Duration, Instant};

use bailiwick_policy::command::{Command, Field, PutMode, UserRow, Verb};
use bailiwick_policy::follower::{Follower, create};
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::Secret;
use bailiwick_policy::place::Bounds;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::{Cluster, Settings, code, seed};
use clap::Args;
use serde_json::{Value, json};

use self::fleet::Fleet;
use super::write::load::{self, Load};

const ORG: &str = "bench";
const USERS_PER_CHANGE: usize = 1_000;

/// Measure revocations, writes and idle traffic with followers
#[derive(Args)]
pub struct Options {
    /// Number of shops, each with a follower
    #[arg(long, default_value_t = 1_000)]
    followers: usize,
    /// Number of cashiers, spread evenly over the shops
    #[arg(long, default_value_t = 100_000)]
    users: usize,
    /// Duration of each load in seconds
    #[arg(long, default_value_t = 3)]
    seconds: u64,
    /// Number of stores without a follower, which the load changes
    // With more stores than clients, a slow run only repeats the allocations of the one before.
    #[arg(long, default_value_t = 64)]
    stores: usize,
    /// Number of runs
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

struct Bench {
    cluster: Cluster,
    options: Options,
}

pub async fn run(options: Options) -> Result<(), String> {
    if options.followers == 0 || options.users == 0 {
        return Err("`--followers` and `--users` must be at least 1".to_owned());
    }

    bailiwick_node::process::raise_open_file_limit();
    let program =
        std::env::current_exe().map_err(|it| it.to_string())?.with_file_name("bailiwick-node");
    let settings = || Settings::shipped(program.clone(), program.with_file_name("bailiwick"));
    let cluster = Cluster::start(settings()).await;
    let shell = Shell::new(&cluster, &settings());
    seed::retailer(&cluster.node(1).caller, ORG, options.stores + options.followers).await;

    let bench = Bench { cluster, options };
    bench.hire(&shell).await;
    bench.measure_writes(0).await?;

    let keys = bench.enrol().await;
    let fleet = Fleet::start(&bench.cluster, &keys).await;
    bench.measure_writes(keys.len()).await?;
    bench.measure_revocations(&fleet).await?;
    drop(fleet);

    bench.print(&process::measure(&bench.cluster, &shell, &keys[0]).await);
    Ok(())
}

impl Bench {
    async fn hire(&self, shell: &Shell) {
        shell.output(&format!(
            "operator --org {ORG} user-group create Cashiers
            operator --org {ORG} rule create small --group Cashiers --allow refund/issue \
                --if 'resource.amount in 0..50'"
        ));

        let cashiers = Vec::from_iter((0..self.options.users).map(|number| UserRow {
            name: Some(code("Cashier")),
            places: Field::To(vec![code(&self.place_of(number % self.options.followers))]),
            ..UserRow::new(code(&format!("u{number}")))
        }));
        for rows in cashiers.chunks(USERS_PER_CHANGE) {
            let put =
                Command::PutUsers { org: code(ORG), mode: PutMode::Create, rows: rows.to_vec() };
            self.change(put).await;

            let assign = Command::AssignMembers {
                org: code(ORG),
                group: "Cashiers".into(),
                verb: Verb::Add,
                users: rows.iter().map(|row| row.id.clone()).collect(),
                bounds: Bounds::ALWAYS,
                applications: Vec::new(),
            };
            self.change(assign).await;
        }
    }

    /// Returns the followers' keys, in the order of their shops.
    async fn enrol(&self) -> Vec<Token> {
        let keys = Vec::from_iter((0..self.options.followers).map(|_| Token::generate()));
        let followers = keys.iter().enumerate().map(|(shop, key)| {
            let follower = Follower::new(code(&self.place_of(shop)));
            (code(&format!("f{shop}")), Secret::TokenHash(key.hash()), follower)
        });

        let revision = self.change(create(&code(ORG), followers).into_command()).await;
        self.cluster.reached(revision).await;
        keys
    }

    async fn measure_writes(&self, followers: usize) -> Result<(), String> {
        for _ in 0..self.options.runs {
            let mut row = self.write_load().await?;
            row["followers"] = json!(followers);
            self.print(&row);
        }
        Ok(())
    }

    /// Suspends a cashier of the first shop, and the organisation, which changes every copy.
    async fn measure_revocations(&self, fleet: &Fleet) -> Result<(), String> {
        let targets = [
            (ObjectId::User(code(ORG), code("u0")), 1),
            (ObjectId::Org(code(ORG)), self.options.followers),
        ];
        for (target, shops) in targets {
            for _ in 0..self.options.runs {
                self.print(&self.revoke(fleet, &target, shops).await);

                let (load, mut row) =
                    tokio::join!(self.write_load(), self.revoke(fleet, &target, shops));
                row["load"] = load?;
                self.print(&row);
            }
        }
        Ok(())
    }

    /// Times a suspension from its submission, and then lifts it.
    async fn revoke(&self, fleet: &Fleet, target: &ObjectId, shops: usize) -> Value {
        // The pause lets a load warm up. It varies, because nodes update copies at intervals.
        tokio::time::sleep(Duration::from_millis(rand::random_range(1_000..1_500))).await;

        let submitted = Instant::now();
        let suspended = self.change(Command::Suspend { target: target.clone() }).await;
        let commit = submitted.elapsed();
        let arrival = fleet.arrival(suspended, shops).await - submitted;

        let resumed = self.change(Command::Resume { target: target.clone() }).await;
        fleet.arrival(resumed, shops).await;
        json!({"shops": shops, "commit_ms": commit.as_millis(), "arrival_ms": arrival.as_millis()})
    }

    async fn write_load(&self) -> Result<Value, String> {
        let leader = self.cluster.leader().await;
        let time = Duration::from_secs(self.options.seconds);
        let load = Load { clients: 64, stores: self.options.stores, time };

        let row = load::run(&self.cluster, leader, ORG, load).await.map_err(|it| it.to_string())?;
        Ok(json!({
            "writes_per_s": row.writes_per_s.round(),
            "cpu_us_per_write": row.processor_us_per_write.round(),
            "failed": row.failed,
        }))
    }

    /// The shops come after the stores that the load changes.
    fn place_of(&self, shop: usize) -> String {
        format!("store:s{}", self.options.stores + 1 + shop)
    }

    async fn change(&self, command: Command) -> Revision {
        self.cluster.node(1).caller.change(&command).await.1
    }

    fn print(&self, row: &Value) {
        match row.as_object() {
            Some(fields) if !self.options.json => {
                let fields = fields.iter().map(|(name, value)| format!("{name} {value}"));
                println!("{}", Vec::from_iter(fields).join(" · "));
            }
            _ => println!("{row}"),
        }
    }
}
