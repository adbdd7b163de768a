//! The test cases, one file per subject. A case that needs a cluster starts its own; clusters run one at a time.

mod support;

mod apart;
mod backups;
mod catch_up;
mod certificates;
mod chaos;
mod command_line;
mod console_failover;
mod console_far_away;
mod console_terminal;
mod dev;
mod disk_hangs;
mod disks;
mod faults;
mod gateway_configs;
mod gateways;
mod hostile;
mod imports;
mod keys;
mod kill_leader;
mod majority_stopped;
mod moments;
mod namespaces;
mod owners;
mod power;
mod proposals;
mod reasons;
mod receipts;
mod reference;
mod rejections;
mod restart_all;
mod scenarios;
mod tidy;
mod usage;
mod visibility;
