//! A state and its audit log in memory.

use std::ops::Range;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Envelope, PutMode, StoreRow};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::execute::execute;
use bailiwick_policy::ids::{RequestId, Revision, Tick};
use bailiwick_policy::object::Secret;
use bailiwick_policy::state::State;

use crate::audit::MemoryLog;

/// The time of the first entry. Each later entry is a millisecond later.
const EPOCH_MS: u64 = 1_780_000_000_000;

/// A cluster with the organisations `acme` and `rival`, each owned by `ann`.
#[derive(Default)]
pub struct Memory {
    state: State,
    pub audit: MemoryLog,
}

impl Memory {
    pub fn new() -> Self {
        let mut memory = Self::default();
        let operator = Secret::TokenHash([7; 32]);
        memory.commit(Command::InitCluster { cluster: "c1".into(), operator });
        for code in ["acme", "rival"] {
            let org = || code.parse().unwrap();
            let name = code.parse().unwrap();
            let owner = "ann".parse().unwrap();
            let owner_name = "Ann".parse().unwrap();
            memory.commit(Command::CreateOrg { org: org(), name, owner, owner_name });
            let group = Some("Admin".into());
            memory.commit(Command::SetDefault { org: org(), group, observe: false });
        }
        memory
    }

    /// Applies a command as the operator, and returns its revision.
    pub fn commit(&mut self, command: Command) -> Revision {
        let actor = match self.state.revision {
            Revision(0) => Actor::System,
            _ => Actor::Credential(self.operator().credential),
        };
        let at = EPOCH_MS + self.state.revision.0;
        let envelope = Envelope {
            request_id: RequestId(u128::from(at) << 80),
            actor,
            proposed_at: Tick(at),
            reads: Vec::new(),
            reason: None,
            job: None,
            command,
        };
        let executed = execute(&mut self.state, &envelope);
        assert!(executed.row.is_some(), "{:?}", executed.outcome);
        self.audit.rows.extend(executed.row);
        self.state.revision
    }

    /// Creates or renames the stores with the given numbers.
    pub fn stores(
        &mut self,
        org: &str,
        mode: PutMode,
        numbers: Range<usize>,
        name: &str,
    ) -> Revision {
        let row = |n| StoreRow {
            name: Some(format!("{name} {n}").parse().unwrap()),
            ..StoreRow::new(format!("s{n}").parse().unwrap())
        };
        let org = org.parse().unwrap();
        let rows = numbers.map(row).collect();
        self.commit(Command::PutStores { org, mode, rows })
    }

    pub fn view(&self) -> PolicyView {
        PolicyView::new(self.state.clone())
    }

    pub fn operator(&self) -> Viewer {
        Viewer::of_credential(&self.state, &"operator-1".parse().unwrap()).unwrap()
    }
}
