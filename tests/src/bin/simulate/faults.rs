//! The faults that end by themselves, and can overlap in any way.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use bailiwick_rpc::api::MemberChange;
use bailiwick_storage::engine::Database;
use rand::seq::{IndexedRandom, IteratorRandom};
use rand::{random_range, random_ratio, rng};
use tokio::task::spawn_local;
use tokio::time::sleep;

use crate::machine::MachineFaults;
use crate::network::{self, Link};
use crate::node::Crash;
use crate::world::World;
use crate::{memory, operator, trace};

/// A fault, with the machines that it affects.
#[derive(Clone, Debug)]
pub enum Fault {
    Kill(Vec<usize>),
    PowerLoss(Vec<usize>),
    /// An election is started, and the power is cut as soon as this node has voted.
    PowerLossAfterVote(usize),
    Shutdown(usize),
    Pause(usize),
    /// Single threads get no CPU for up to 600 ms.
    Overload(usize),
    /// These machines are cut off from the others.
    Partition(Vec<usize>),
    /// These links carry nothing, but their opposite directions do.
    OneWayPartition(BTreeSet<Link>),
    /// Connections that are opened along these links are reset and refused, as if their target had
    /// been killed.
    Firewall(BTreeSet<Link>),
    /// The other nodes cannot open new connections to this one, as with an outdated DNS record.
    StaleName(usize),
    NetworkDelay(usize, Duration),
    SlowDisk(Vec<usize>, Duration),
    HungDisk(usize),
    /// Only the syncs of one database hang, until the power is cut and restored.
    HungDatabase(usize, Database),
    /// Only this many MiB are free.
    FullDisk(Vec<usize>, u64),
    /// The wall clock jumps by this many milliseconds, and back when the fault ends.
    ClockJump(usize, i64),
    Transfer(usize),
    /// One attempt to raise the cluster version.
    Upgrade,
    /// An object is wrong in memory, until the node exits or is restarted.
    WrongObject(usize),
}

impl Fault {
    /// Draws a fault, which often hits the leader. Only the machine `wrong_clock` may have a wrong
    /// clock, because the cluster believes a majority of clocks.
    pub fn draw(world: &World, wrong_clock: usize) -> Self {
        let all = world.installed();
        let any = || *all.choose(&mut rng()).expect("a node");
        let one = world.leader().filter(|_| random_ratio(1, 3)).unwrap_or_else(any);
        let some = match random_range(0..5) {
            0 => all.clone(),
            1 => all.iter().copied().sample(&mut rng(), all.len() / 2 + 1),
            _ => vec![one],
        };
        let millis = |choices: &[u64]| Duration::from_millis(pick(choices));

        // An upgrade is most at risk while a node is down.
        let is_one_down = all.iter().filter(|it| world.run(**it).is_none()).count() == 1;
        if world.newest_view().is_some_and(|view| operator::can_upgrade(&view))
            && random_ratio(1, if is_one_down { 3 } else { 30 })
        {
            return Self::Upgrade;
        }

        match random_range(0..25) {
            0 | 1 => Self::Kill(some),
            2..=4 => Self::PowerLoss(some),
            5 => Self::Shutdown(one),
            6 => Self::Pause(one),
            7 => Self::Overload(one),
            8 | 9 => Self::Partition(if some.len() < all.len() { some } else { vec![one] }),
            10 | 11 => {
                let links = all.iter().flat_map(|from| all.iter().map(move |to| (*from, *to)));
                let shape = random_range(0..3);
                let is_cut =
                    |(from, to): &Link| [*from == one, *to == one, random_ratio(1, 3)][shape];
                Self::OneWayPartition(
                    links.filter(|(from, to)| from != to).filter(is_cut).collect(),
                )
            }
            12 => Self::NetworkDelay(one, millis(&[10, 40, 150, 400])),
            13 | 14 => Self::SlowDisk(some, millis(&[20, 50, 250, 500])),
            15 => Self::HungDisk(one),
            16 => Self::FullDisk(some, pick(&[0, 0, 10, 40, 100])),
            17 => Self::ClockJump(
                wrong_clock,
                pick(&[172_800_000, 40_000, 3_000, -3_000, -3_600_000]),
            ),
            18 => Self::PowerLossAfterVote(any()),
            19 => Self::StaleName(one),
            20 | 21 => Self::HungDatabase(any(), pick(&[Database::Raft, Database::State])),
            22 | 23 => Self::Firewall(firewall_around(one, &all)),
            _ => Self::Transfer(any()),
        }
    }

    /// Causes the fault, and repairs it after `duration`.
    pub async fn inject(&self, world: &'static World, duration: Duration) {
        self.begin(world).await;
        sleep(duration).await;
        self.end(world).await;
    }

    pub async fn begin(&self, world: &'static World) {
        let text = format!("{self:?}");
        world.history.borrow_mut().count_fault(text.split('(').next().expect("a name"));
        trace::event(text);
        self.set(world, true).await;
    }

    pub async fn end(&self, world: &'static World) {
        if !matches!(self, Self::Transfer(_) | Self::Upgrade) {
            trace::event(format_args!("end of {self:?}"));
        }
        self.set(world, false).await;
    }

    async fn set(&self, world: &'static World, is_on: bool) {
        let change = |machines: &[usize], change: &dyn Fn(&mut MachineFaults)| {
            machines.iter().for_each(|index| change(&mut world.machine(*index).faults()));
        };
        let delay_of = |delay: &Duration| if is_on { *delay } else { Duration::ZERO };
        let set_links = if is_on { network::cut } else { network::restore };
        match self {
            Self::Kill(all) if is_on => all.iter().for_each(|it| world.crash(*it, Crash::Kill)),
            Self::PowerLoss(all) if is_on => {
                all.iter().for_each(|it| world.crash(*it, Crash::PowerLoss))
            }
            Self::Kill(all) | Self::PowerLoss(all) => {
                all.iter().for_each(|it| world.start_node(*it))
            }
            Self::Shutdown(machine) if is_on => world.stop(*machine).await,
            Self::PowerLossAfterVote(machine) if is_on => {
                cut_power_after_vote(world, *machine).await
            }
            Self::Shutdown(machine) | Self::PowerLossAfterVote(machine) => {
                world.start_node(*machine)
            }
            Self::Pause(machine) => {
                if let Some(run) = world.run(*machine) {
                    run.process.set_paused(is_on);
                }
            }
            Self::Overload(machine) => change(&[*machine], &|it| it.is_overloaded = is_on),
            Self::Partition(side) => {
                let others = || (1..=world.machines.len()).filter(|it| !side.contains(it));
                let both_ways = |a: usize| others().flat_map(move |b| [(a, b), (b, a)]);
                set_links(&side.iter().copied().flat_map(both_ways).collect());
            }
            Self::OneWayPartition(links) => set_links(links),
            Self::Firewall(links) if is_on => network::block(links),
            Self::Firewall(links) => network::unblock(links),
            Self::StaleName(machine) => change(&[*machine], &|it| it.is_name_stale = is_on),
            Self::NetworkDelay(machine, by) => {
                change(&[*machine], &|it| it.network_delay = delay_of(by))
            }
            Self::SlowDisk(all, by) => change(all, &|it| it.sync_delay = delay_of(by)),
            Self::HungDisk(machine) => change(&[*machine], &|it| it.is_disk_hung = is_on),
            Self::HungDatabase(machine, database) => {
                change(&[*machine], &|it| it.hung_database = is_on.then_some(*database));
                if !is_on {
                    world.crash(*machine, Crash::PowerLoss);
                    world.start_node(*machine);
                }
            }
            Self::FullDisk(all, mib) => {
                change(all, &|it| it.free_bytes = is_on.then_some(mib << 20))
            }
            Self::ClockJump(machine, ms) => {
                world
                    .machine(*machine)
                    .clock_error_ms
                    .fetch_add(if is_on { *ms } else { -ms }, SeqCst);
            }
            Self::Transfer(machine) if is_on => {
                let to = world.node(*machine).map(|node| node.config.node);
                spawn_local(operator::change_members(world, MemberChange::Transfer { to }));
            }
            Self::Upgrade if is_on => drop(spawn_local(operator::upgrade(world))),
            Self::Transfer(_) | Self::Upgrade => {}
            Self::WrongObject(machine) if is_on => memory::flip_store(world, *machine),
            Self::WrongObject(machine) => {
                if world.run(*machine).is_some_and(|run| run.process.has_wrong_memory()) {
                    world.crash(*machine, Crash::Kill);
                }
                world.start_node(*machine);
            }
        }
    }
}

/// Blocks every link to a machine, and some of the links from it.
fn firewall_around(machine: usize, all: &[usize]) -> BTreeSet<Link> {
    let mut links = BTreeSet::new();
    for &other in all.iter().filter(|other| **other != machine) {
        links.insert((other, machine));
        if random_ratio(1, 2) {
            links.insert((machine, other));
        }
    }
    links
}

async fn cut_power_after_vote(world: &'static World, machine: usize) {
    let vote = || world.run(machine)?.storage()?.promised();
    let before = vote();
    spawn_local(operator::change_members(world, MemberChange::Transfer { to: None }));
    for _ in 0..200 {
        if vote() != before {
            break;
        }
        sleep(Duration::from_millis(1)).await;
    }
    world.crash(machine, Crash::PowerLoss);
}

fn pick<T: Copy>(choices: &[T]) -> T {
    *choices.choose(&mut rng()).expect("a choice")
}
