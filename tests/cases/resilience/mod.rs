//! Nodes that stop, lose their disks or are cut off, and backups.

pub(crate) mod backup_jobs;
pub(crate) mod backups;
pub(crate) mod catch_up;
pub(crate) mod damage;
pub(crate) mod disks;
pub(crate) mod divergence;
pub(crate) mod faults;
pub(crate) mod kill_leader;
pub(crate) mod namespaces;
pub(crate) mod offline_reads;
mod power;
pub(crate) mod restart_all;
pub(crate) mod shutdown;
pub(crate) mod slow_disks;
pub(crate) mod stale;
pub(crate) mod stopped_nodes;
pub(crate) mod strangers;
pub(crate) mod torn_writes;
