//! Faults in a node's memory.

use std::sync::Arc;

use bailiwick_storage::engine::{Engine, Space};
use rand::rng;
use rand::seq::IteratorRandom;

use crate::trace;
use crate::workload::ORG;
use crate::world::World;

/// Flips the bit that makes a store active, which no client changes. Does nothing if the node is
/// down. A store that is not on disk yet is left out, because nothing can verify it.
pub fn flip_store(world: &World, machine: usize) {
    let Some((run, view)) = world.run(machine).zip(world.view(machine)) else { return };
    let Some(org) = view.state.orgs.get(ORG) else { return };
    let disk = world.node(machine).expect("a node").disk.state().expect("a state");

    let stored = org.stores.values().filter(|store| {
        let row = disk.get(Space::Audit, &store.meta.revision.0.to_be_bytes());
        row.expect("a readable disk").is_some()
    });
    let Some(store) = stored.choose(&mut rng()) else { return };

    trace::event(format_args!("store {} is wrong on machine {machine}", store.code));
    run.process.mark_wrong_memory();

    // SAFETY: the view keeps the store alive, and no other thread runs. Changing a shared value
    // behind the program's back is the fault that is simulated.
    #[expect(unsafe_code, reason = "safe code cannot change a shared value")]
    unsafe {
        (&raw mut (*Arc::as_ptr(store).cast_mut()).active).write_volatile(false);
    }
}
