//! Today's programs against the recordings in `tests/compat`: the data of every release, and the
//! interfaces of the newest.

mod interfaces;

use std::collections::BTreeSet;

use bailiwick_policy::object::{AttachmentValue, Object, RecordValue};
use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_tests::compat::{
    FIRST_RELEASE, NEWEST_RELEASE, Programs, Release, data, follower, formats,
};

pub(crate) fn programs() -> Programs {
    Programs {
        node: env!("CARGO_BIN_EXE_bailiwick-tests-node").into(),
        cli: env!("CARGO_BIN_EXE_bailiwick-tests-console").into(),
        node_is_released: false,
        cli_is_released: false,
    }
}

/// Defines the test of one archive of the release that `release()` returns.
macro_rules! check {
    (stopped) => {
        #[tokio::test]
        async fn a_cleanly_stopped_directory_opens() {
            data::check_stopped(&release(), &programs()).await;
        }
    };
    (killed) => {
        #[tokio::test]
        async fn a_directory_killed_under_load_opens_with_every_acknowledged_change() {
            data::check_killed(&release(), &programs()).await;
        }
    };
    (backup) => {
        #[tokio::test]
        async fn a_backup_is_restored() {
            data::check_backup(&release(), &programs()).await;
        }
    };
    (copy) => {
        #[tokio::test]
        async fn a_follower_decides_from_the_stored_copy() {
            follower::check_copy(&release(), &programs()).await;
        }
    };
}

/// Defines a module for each release, with the tests of these archives.
macro_rules! releases {
    ($($module:ident: $($archive:ident),+;)+) => {
        const RELEASES: &[(&str, &[&str])] =
            &[$((stringify!($module), &[$(stringify!($archive)),+])),+];

        $(mod $module {
            use super::*;

            fn release() -> Release {
                Release::new(stringify!($module).trim_start_matches("release_"))
            }

            $(check!($archive);)+
        })+
    };
}

releases! {
    release_a176cde: stopped;
    release_4a0de200: stopped, killed, backup;
    release_e555e51f: stopped, killed, backup;
    release_f7ab172e: stopped, killed, backup, copy;
    release_c19fc48d: stopped, killed, backup, copy;
    release_6c001bde: stopped, killed, backup, copy;
    release_9dcfe096: stopped, killed, backup, copy;
}

#[test]
fn every_archive_of_every_release_is_opened() {
    for release in Release::all() {
        let mut archives = vec!["stopped", "killed", "backup", "copy"];
        archives.retain(|name| release.has(&format!("{name}.tar.gz")));
        // The next test covers this one.
        archives.retain(|name| !(release.is_first() && *name == "killed"));

        let module = format!("release_{}", release.commit);
        assert!(
            RELEASES.contains(&(&module, &archives)),
            "add `{module}: {};` to `releases!`",
            archives.join(", ")
        );
    }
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
async fn the_upgrade_converts_the_unlinked_copies_in_the_data_of_6c001bde() {
    data::check_conversion(&Release::new("6c001bde"), &programs()).await;
}

#[tokio::test]
async fn a_whole_log_of_cluster_version_1_replays_to_its_recorded_history() {
    formats::check_version_1_log(&programs()).await;
}

#[tokio::test]
async fn every_cluster_version_has_data_that_opens() {
    let released = ClusterVersion::V5;
    let mut newest = data::objects(&Release::new(NEWEST_RELEASE), &programs()).await;
    for version in (released.0..=VersionRange::SUPPORTED.max.0).skip(1) {
        let version = ClusterVersion(version);
        newest = formats::check(version, &programs()).await;
        assert!(newest.iter().any(|object| object.min_version() == version), "{version}");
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
fn assert_every_kind(objects: &[Object]) {
    let mut attachments = Vec::new();
    let mut records = Vec::new();
    for object in objects {
        match object {
            Object::Attachment(attachment) => attachments.push(&attachment.value),
            Object::Record(record) => records.push(&record.value),
            _ => {}
        }
    }

    assert_every_variant!(objects, Object:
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
