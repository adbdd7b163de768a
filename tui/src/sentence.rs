//! Words commands for the console and the CLI, with the names that they have loaded.

use std::cell::RefCell;
use std::collections::BTreeMap;

use bailiwick_admin::schedule::local_time;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::report::sentence::{self, Vocabulary};

/// The display names of objects. An object that is missing is called by its ID.
pub type Names = BTreeMap<ObjectId, String>;

/// Describes a command. Dates are relative to `now`.
pub fn describe(command: &Command, names: &Names, now: Tick) -> String {
    capitalised(&sentence::describe(command, &Reader::new(names, now)))
}

/// The objects whose names the description of a command uses.
pub fn mentioned(command: &Command) -> Vec<ObjectId> {
    let names = Names::new();
    let reader = Reader::new(&names, Tick(0));
    sentence::describe(command, &reader);
    reader.mentioned.into_inner()
}

/// An object's kind and name: `user Kit Arden`.
pub fn object(id: &ObjectId, names: &Names) -> String {
    sentence::describe_object(id, &Reader::new(names, Tick(0)))
}

pub fn capitalised(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

struct Reader<'a> {
    names: &'a Names,
    now: Tick,
    mentioned: RefCell<Vec<ObjectId>>,
}

impl<'a> Reader<'a> {
    fn new(names: &'a Names, now: Tick) -> Self {
        Self { names, now, mentioned: RefCell::default() }
    }
}

impl Vocabulary for Reader<'_> {
    fn name(&self, id: &ObjectId) -> Option<String> {
        self.mentioned.borrow_mut().push(id.clone());
        self.names.get(id).cloned()
    }

    fn now(&self) -> Tick {
        self.now
    }

    fn due_time(&self, due: Tick, time_zone: Option<&str>) -> String {
        local_time(due, time_zone)
    }
}
