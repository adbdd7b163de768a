//! Properties of the simulation itself, without which a seed would not repeat its run.

use std::thread;
use std::time::Duration;

use parking_lot::RwLock;

/// Enough threads to make `parking_lot` replace its table.
const READERS: usize = 300;

/// A handoff would make all waiting readers owners of the lock before the first of them runs.
pub fn no_lock_handoff() {
    let lock = RwLock::new(());
    let is_only_reader = || {
        drop(lock.read());
        !lock.is_locked()
    };

    thread::scope(|scope| {
        let writer = lock.write();
        let readers: Vec<_> = (0..READERS).map(|_| scope.spawn(is_only_reader)).collect();
        thread::sleep(Duration::from_millis(10));

        drop(writer);

        for reader in readers {
            let was_alone = reader.join().expect("a reader");
            assert!(was_alone, "the lock was handed to a reader that was still waiting");
        }
    });
}
