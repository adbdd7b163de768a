//! Today's programs against the recordings of every release in `tests/compat`.

use std::collections::BTreeSet;

use bailiwick_policy::attachment::AttachmentKind;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::stored::{AttachmentValue, RecordValue, Stored};
use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_tests::compat::{
    FIRST_RELEASE, NEWEST_RELEASE, Programs, Release, Sandbox, commands, data, follower, formats,
    http, newer_objects, options, requests,
};
use clap::CommandFactory;

fn programs() -> Programs {
    Programs {
        node: env!("CARGO_BIN_EXE_bailiwick-tests-node").into(),
        cli: env!("CARGO_BIN_EXE_bailiwick-tests-console").into(),
    }
}

fn recorded_commands(release: &Release) -> BTreeSet<String> {
    release.transcript(commands::COMMANDS).steps.into_iter().map(|step| step.input).collect()
}

/// Defines a group of tests of the release that `release()` returns.
macro_rules! checks {
    (basic) => {
        #[test]
        fn subcommands_flags_and_environment_variables_still_exist() {
            // This definition has each moved command under both of its paths.
            let cli = bailiwick_cli::presented();
            let node = bailiwick_node::cli::Cli::command();
            release().assert_compatible(&options::observe(&release(), cli, node));
        }

        #[tokio::test]
        async fn recorded_requests_get_replies_with_every_recorded_field() {
            release().assert_compatible(&requests::replay(&release(), &programs()).await);
        }

        #[tokio::test]
        async fn a_cleanly_stopped_directory_opens() {
            data::check_stopped(&release(), &programs()).await;
        }
    };
    (commands) => {
        #[tokio::test]
        async fn commands_keep_their_exit_codes_json_fields_and_request_ids() {
            release().assert_compatible(&commands::observe(&release(), &programs()).await);
        }
    };
    // The newest release passed these commands and recorded them again, so its replay covers them.
    (repeated_commands) => {
        #[test]
        fn the_newest_release_repeats_every_command() {
            let repeated = recorded_commands(&Release::new(NEWEST_RELEASE));
            let missing = &recorded_commands(&release()) - &repeated;
            assert!(missing.is_empty(), "{missing:#?}");
        }

        mod slow {
            use super::*;

            checks!(commands);
        }
    };
    // The release has backups, an HTTP listener, and today's rules for log entries.
    (later) => {
        #[tokio::test]
        async fn http_routes_and_metrics_answer_as_recorded() {
            release().assert_compatible(&http::observe(&release(), &programs()).await);
        }

        #[tokio::test]
        async fn a_directory_killed_under_load_opens_with_every_acknowledged_change() {
            data::check_killed(&release(), &programs()).await;
        }

        #[tokio::test]
        async fn a_backup_is_restored() {
            data::check_backup(&release(), &programs()).await;
        }
    };
    (follower) => {
        #[tokio::test]
        async fn a_follower_decides_from_the_stored_copy() {
            follower::check_copy(&release(), &programs()).await;
        }

        #[tokio::test]
        async fn recorded_polls_and_their_replies_are_understood() {
            follower::check_protocol(&release(), &programs()).await;
        }
    };
}

/// Defines a module for each release, with these groups of tests.
macro_rules! releases {
    ($($module:ident: $($group:ident),+;)+) => {
        const RELEASES: &[(&str, &[&str])] =
            &[$((stringify!($module), &[$(stringify!($group)),+])),+];

        $(mod $module {
            use super::*;

            fn release() -> Release {
                Release::new(stringify!($module).trim_start_matches("release_"))
            }

            $(checks!($group);)+
        })+
    };
}

releases! {
    release_a176cde: basic, commands;
    release_4a0de200: basic, repeated_commands, later;
    release_e555e51f: basic, repeated_commands, later;
    release_f7ab172e: basic, repeated_commands, later, follower;
    release_c19fc48d: basic, repeated_commands, later, follower;
    release_6c001bde: basic, commands, later, follower;
}

#[test]
fn every_release_has_all_the_tests_that_apply_to_it() {
    for release in Release::all() {
        let is_repeated = !release.is_first() && release.commit != NEWEST_RELEASE;
        let mut groups = vec!["basic", if is_repeated { "repeated_commands" } else { "commands" }];
        if !release.is_first() {
            groups.push("later");
        }
        if release.has(follower::FOLLOWER) {
            groups.push("follower");
        }

        let module = format!("release_{}", release.commit);
        assert!(
            RELEASES.contains(&(&module, &groups)),
            "add `{module}: {};` to `releases!`",
            groups.join(", ")
        );
    }
}

/// The methods of the services `Check`, `Admin`, `Browse` and `Cluster`.
const METHODS_OF_4A0DE200: &str = "\
    Check CheckMany Explain Submit Outcome Preview Faults Inverse Whoami List Get Watch Audit \
    AuditEntry Diff Denies Usage Suggest WhoCan WhatCan EffectiveScopes Holdings Lint Status Node \
    ChangeMembers Backup";

/// The methods of the services `Reports`, `Versions` and `SingleSignOn`.
const METHODS_SINCE_E555E51F: &str = "\
    Matrix Holders RevisionAt DecisionHistory CheckAssuming Denials Reviews Review Rights \
    Abilities Overview AuditFeed ObjectHistory VerifyAudit Attachments Directories Select \
    Schedules Report Upgrade Member Issuers SignIn Refresh SignOut";

/// The reads that the client sends to the service `Calls`. It sends the others to older services.
const READS_SINCE_F7AB172E: &str = "\
    action_matrix actions audit_retention diagnostics followers list notices skipped summaries \
    tenures zone_groups";

const READS_SINCE_C19FC48D: &str = "\
    follower history_start hours lint_in_use list_in_use matrix_in_use may_assign overview_in_use \
    placed_members rules schedule_objects test_checks undelivered";

const READS_SINCE_6C001BDE: &str = "hidden_holders last_backup offline_access";

/// Returns the methods and reads that have a successful call in a release's recorded requests.
fn recorded_methods(commit: &str) -> BTreeSet<String> {
    let steps = Release::new(commit).transcript(requests::REQUESTS).steps;
    let calls = steps.iter().flat_map(|step| step.result.as_array().expect("calls"));
    let succeeded = calls.filter_map(|call| {
        let method = call["method"].as_str().expect("a method");
        let name = call["read"].as_str().unwrap_or(method);
        (!call["reply"]["message"]["Ok"][method]["Ok"].is_null()).then(|| name.to_owned())
    });
    succeeded.collect()
}

#[test]
fn the_recorded_requests_call_every_method() {
    let mut all: BTreeSet<String> = METHODS_OF_4A0DE200.split(' ').map(str::to_owned).collect();
    assert_eq!(recorded_methods("4a0de200"), all);
    all.extend(METHODS_SINCE_E555E51F.split(' ').map(str::to_owned));
    assert_eq!(recorded_methods("e555e51f"), all);
    all.extend(READS_SINCE_F7AB172E.split(' ').map(str::to_owned));
    assert_eq!(recorded_methods("f7ab172e"), all);
    all.extend(READS_SINCE_C19FC48D.split(' ').map(str::to_owned));
    assert_eq!(recorded_methods("c19fc48d"), all);
    all.extend(READS_SINCE_6C001BDE.split(' ').map(str::to_owned));
    assert_eq!(recorded_methods("6c001bde"), all);
}

#[tokio::test]
async fn a_killed_directory_of_the_first_release_is_refused_with_the_migration_steps() {
    data::check_killed_is_refused(&Release::new(FIRST_RELEASE), &programs()).await;
}

#[tokio::test]
async fn users_are_erased_from_the_data_of_4a0de200() {
    data::check_erasure(&Release::new("4a0de200"), &programs()).await;
}

#[tokio::test]
async fn the_data_of_e555e51f_has_every_kind_of_attachment_and_record() {
    let sandbox = Sandbox::new(&Release::new("e555e51f"), &programs(), 1).await;
    let _node = data::start_from(&sandbox, data::STOPPED).await;
    let client = sandbox.client();
    let last = client.node_status(0, false).await.expect("a status").revision;
    let mut stored = BTreeSet::new();
    for revision in (1..=last.0).map(Revision) {
        for change in client.audit_entry(revision).await.expect("an entry").changes {
            if let Some(object) = change.before {
                stored.remove(&object.id());
            }
            stored.extend(change.after.map(|object| object.id()));
        }
    }
    let attachments: BTreeSet<_> =
        stored.iter().filter_map(|id| Some(id.as_attachment()?.0)).collect();
    assert_eq!(attachments, AttachmentKind::ALL.into());
    let records: BTreeSet<_> =
        stored.iter().filter_map(|id| Some(id.as_record()?.kind())).collect();
    assert_eq!(records, ["review", "review-user", "schedule"].into());
}

#[tokio::test]
async fn the_commands_of_6c001bde_keep_their_results_at_cluster_version_4() {
    let release = Release::new("6c001bde");
    let observed = commands::observe_at(&release, &programs(), ClusterVersion::V4).await;

    // The release had nothing to upgrade.
    let mut differences = release.transcript(commands::COMMANDS).differences(&observed);
    differences.retain(|line| !line.contains("bailiwick cluster upgrade --dry-run: "));
    release.assert_no_differences(differences);
}

#[tokio::test]
async fn a_poll_of_f7ab172e_gets_no_newer_object_and_raises_an_alarm() {
    newer_objects::check_polls(&Release::new("f7ab172e"), &programs()).await;
}

#[tokio::test]
async fn every_cluster_version_has_data_that_opens() {
    let sandbox = Sandbox::new(&Release::new(NEWEST_RELEASE), &programs(), 1).await;
    let node = data::start_from(&sandbox, data::STOPPED).await;
    let report = sandbox.client().version_report().await.expect("a report");
    node.stop().await;
    let released = ClusterVersion::V4;
    assert_eq!(report.cluster_version(), Some(released));

    let mut newest = data::objects(&sandbox.release, &programs()).await;
    for version in (released.0..=VersionRange::SUPPORTED.max.0).skip(1) {
        newest = formats::check(ClusterVersion(version), &programs()).await;
    }
    assert_every_kind(&newest);
}

/// Asserts that the values include every variant. It compiles only if all variants are listed.
macro_rules! assert_every_variant {
    ($values:expr, $name:ident: $($variant:ident)+) => {
        let mut missing = BTreeSet::from([$(stringify!($variant)),+]);
        for value in $values {
            missing.remove(match value {
                $($name::$variant { .. } => stringify!($variant),)+
            });
        }
        assert!(missing.is_empty(), "add {missing:?} to tests/formats/additions, and record again");
    };
}

/// Asserts that the objects include every variant of the stored enums.
fn assert_every_kind(objects: &[Stored]) {
    let mut attachments = Vec::new();
    let mut records = Vec::new();
    for object in objects {
        match object {
            Stored::Attachment(attachment) => attachments.push(&attachment.value),
            Stored::Record(record) => records.push(&record.value),
            _ => {}
        }
    }

    assert_every_variant!(objects, Stored:
        Cluster Org Zone Concept Store Till Resource Endpoint Group User Credential Scope Entity
        Control UserGroup Set Role Application Override Settings Platform Clock Proposal Tombstone
        Attachment Record Erasure AuditRetention Rule Hours
    );
    assert_every_variant!(attachments, AttachmentValue:
        ExternalId ServiceAccount ActionTable SearchRight Directory Link IssuerOptions SignIn
        PermissionSets Labels TemporaryPlaces Author Intent ProviderSessions Exclusions Modules
        Follower PlacedMemberships MayAssign FollowerKey Limits
    );
    assert_every_variant!(records, RecordValue: Schedule Review ReviewedUser);
}
