//! Who must be suspended, and who must stay away, given the files and what people did by hand.

use std::collections::BTreeSet;

use bailiwick_testkit::random::SeededRng;

use super::Tonight;
use super::chain::Chain;
use super::staff::PEOPLE;

#[derive(Default)]
pub struct Roster {
    /// Those whom a file has listed, and nobody has removed or erased.
    known: BTreeSet<usize>,
    pub suspended: BTreeSet<usize>,
    /// The suspended people whom the next row brings back.
    missing: BTreeSet<usize>,
    /// The removed and the erased.
    pub gone: BTreeSet<usize>,
}

impl Roster {
    /// `has_marks` says whether the cluster can remember why it suspended someone.
    pub fn sync(&mut self, file: &Tonight, has_marks: bool) {
        for person in (0..PEOPLE).filter(|person| !self.gone.contains(person)) {
            if !file.lists(person) {
                if self.known.contains(&person) && self.suspended.insert(person) && has_marks {
                    self.missing.insert(person);
                }
                continue;
            }

            self.known.insert(person);
            let was_missing = self.missing.remove(&person);
            if !file.employs(person) {
                self.suspended.insert(person);
            } else if was_missing {
                self.suspended.remove(&person);
            }
        }
    }

    /// Makes a day's random changes to the staff in the chain, and records them.
    pub fn administer(&mut self, chain: &Chain, rng: &mut SeededRng) {
        for person in self.known.clone() {
            match rng.below(160) {
                0 => self.forget(person, || chain.remove(person)),
                1 => self.forget(person, || chain.erase(person)),
                2..8 => chain.make_admin(person),
                8..24 => chain.give_desk(person),
                24..44 => {
                    chain.suspend(person);
                    self.suspended.insert(person);
                    self.missing.remove(&person);
                }
                44..100 => {
                    chain.resume(person);
                    self.suspended.remove(&person);
                    self.missing.remove(&person);
                }
                _unchanged => {}
            }
        }
    }

    fn forget(&mut self, person: usize, remove: impl FnOnce()) {
        remove();
        self.known.remove(&person);
        self.suspended.remove(&person);
        self.gone.insert(person);
    }
}
