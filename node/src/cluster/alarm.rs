//! Alarms: conditions that need an operator. The status shows their messages, and the metrics count
//! them by kind.

/// An active alarm.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Alarm {
    pub kind: AlarmKind,
    /// What is wrong and what to do. Every organisation can read it, so it must name none.
    pub message: String,
}

macro_rules! alarm_kinds {
    ($($variant:ident = $label:literal,)*) => {
        /// What an alarm is about. `docs/reference/metrics.md` describes each kind, and a rule in
        /// `contrib/prometheus/alerts.yml` covers it.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum AlarmKind {
            $($variant,)*
        }

        impl AlarmKind {
            /// Every kind.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// The value of the label `kind`. Alert rules depend on it, so it must not change.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $label,)*
                }
            }
        }
    };
}

alarm_kinds! {
    StaleState = "stale_state",
    ServingStale = "serving_stale",
    VoterUnreachable = "voter_unreachable",
    QuorumAtRisk = "quorum_at_risk",
    QuorumLost = "quorum_lost",
    MembershipChange = "membership_change",
    IncompatibleBuild = "incompatible_build",
    NotMember = "not_member",
    UnlistedVoters = "unlisted_voters",
    DiskSpace = "disk_space",
    DiskSlow = "disk_slow",
    DiskStalled = "disk_stalled",
    SnapshotFailed = "snapshot_failed",
    StorageFault = "storage_fault",
    Divergence = "divergence",
    CertificateExpiry = "certificate_expiry",
    CertificateReload = "certificate_reload",
    CredentialExpiry = "credential_expiry",
    LastOwner = "last_owner",
    DirectoryRefused = "directory_refused",
    IssuerKeys = "issuer_keys",
    ScheduleFailed = "schedule_failed",
    TestMisleading = "test_misleading",
    FollowerOutdated = "follower_outdated",
    FollowerCertificate = "follower_certificate",
    FollowerClock = "follower_clock",
    FollowerBlock = "follower_block",
    Clock = "clock",
    OpenFiles = "open_files",
    Quota = "quota",
}

impl AlarmKind {
    /// An alarm of this kind.
    pub fn alarm(self, message: impl Into<String>) -> Alarm {
        Alarm { kind: self, message: message.into() }
    }

    /// An alarm of this kind for each message. `messages` may be an `Option`.
    pub fn each(self, messages: impl IntoIterator<Item = String>) -> impl Iterator<Item = Alarm> {
        messages.into_iter().map(move |message| self.alarm(message))
    }
}
