//! Watches the tasks that must run for as long as the node does.
//!
//! A node that outlived one of them would look healthy while failing silently: without the clock
//! task, for example, temporary grants would never expire.

use std::collections::HashMap;

use tokio::runtime::Handle;
use tokio::task::{Id, JoinSet};

/// A task stopped although the node was not stopping.
#[derive(Debug, thiserror::Error)]
#[error("the task `{name}` {outcome}")]
pub struct TaskStopped {
    name: &'static str,
    outcome: String,
}

/// A set of named tasks. Dropping it aborts them.
#[derive(Default)]
pub struct Supervisor {
    tasks: JoinSet<()>,
    names: HashMap<Id, &'static str>,
}

impl Supervisor {
    /// Runs a task on the given runtime.
    pub fn spawn(
        &mut self,
        name: &'static str,
        runtime: &Handle,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        self.names.insert(self.tasks.spawn_on(task, runtime).id(), name);
    }

    /// Waits until any task returns or panics. Cancel safe.
    pub async fn first_stopped(&mut self) -> TaskStopped {
        let (id, outcome) = match self.tasks.join_next_with_id().await {
            Some(Ok((id, ()))) => (id, "stopped unexpectedly".to_owned()),
            Some(Err(error)) => (error.id(), format!("failed: {error}")),
            None => return std::future::pending().await,
        };
        TaskStopped { name: self.names.get(&id).copied().unwrap_or_default(), outcome }
    }

    /// Waits for all tasks, which the caller has signalled to stop.
    pub async fn join(mut self) {
        while self.tasks.join_next().await.is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_task_that_returns_or_panics_is_reported_by_name() {
        let (mut supervisor, runtime) = (Supervisor::default(), Handle::current());
        supervisor.spawn("healthy", &runtime, std::future::pending());
        supervisor.spawn("listener", &runtime, async {});
        assert_eq!(supervisor.first_stopped().await.name, "listener");
        supervisor.spawn("clock", &runtime, async { panic!("injected") });
        let stopped = supervisor.first_stopped().await;
        assert!(stopped.name == "clock" && stopped.outcome.contains("injected"), "{stopped}");
    }
}
