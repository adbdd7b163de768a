# Run with `promtool test rules alerts.test.yml`. A case without `exp_alerts` requires the alert to
# be silent.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: one node is down, briefly at first
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", instance="n1"}'
        values: 1x30
      - series: 'up{job="bailiwick", instance="n3"}'
        values: 1 0 0 1x6 0x20
      - series: 'bailiwick_ready{job="bailiwick", instance="n1"}'
        values: 1x30
      - series: 'bailiwick_raft_has_leader{job="bailiwick", instance="n1"}'
        values: 1x30
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="quorum_at_risk"}'
        values: 0 1 1 0x6 1x20
      - series: 'bailiwick_peer_up{job="bailiwick", instance="n1", peer="2", role="voter"}'
        values: 1x30
      - series: 'bailiwick_peer_up{job="bailiwick", instance="n1", peer="3", role="voter"}'
        values: 1 0 0 1x6 0x20
      - series: 'bailiwick_peer_up{job="bailiwick", instance="n2", peer="3", role="voter"}'
        values: 1 0 0 1x6 0x20
    alert_rule_test:
      - { alertname: BailiwickNodeDown, eval_time: 2m }
      - { alertname: BailiwickQuorumAtRisk, eval_time: 2m }
      - { alertname: BailiwickPeerUnreachable, eval_time: 2m }
      - alertname: BailiwickNodeDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n3 }
            exp_annotations:
              summary: n3 is down or rejects the scrape
              runbook: docs/operations/failures.md#one-node-is-down
      - alertname: BailiwickQuorumAtRisk
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: bailiwick loses its quorum if another voter fails
              runbook: docs/operations/failures.md#one-node-is-down
      - alertname: BailiwickPeerUnreachable
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, peer: "3" }
            exp_annotations:
              summary: Some members of bailiwick cannot reach node 3
              runbook: docs/operations/failures.md#network-partition
      - { alertname: BailiwickUnavailable, eval_time: 20m }
      - { alertname: BailiwickNoLeader, eval_time: 20m }
      - { alertname: BailiwickNotReady, eval_time: 20m }
      - { alertname: BailiwickNotScraped, eval_time: 20m }

  - name: one node is partitioned
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", instance="n1"}'
        values: 1x10
      - series: 'bailiwick_ready{job="bailiwick", instance="n1"}'
        values: 1x10
      - series: 'bailiwick_ready{job="bailiwick", instance="n2"}'
        values: 1 0x9
      - series: 'bailiwick_raft_has_leader{job="bailiwick", instance="n1"}'
        values: 1x10
      - series: 'bailiwick_raft_has_leader{job="bailiwick", instance="n2"}'
        values: 1 0x9
    alert_rule_test:
      - alertname: BailiwickNotReady
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n2 }
            exp_annotations:
              summary: n2 is not ready
              runbook: docs/operations/failures.md#a-node-is-not-ready
      - { alertname: BailiwickNoLeader, eval_time: 10m }
      - { alertname: BailiwickUnavailable, eval_time: 10m }

  - name: the quorum is lost, and stale answers end after ten minutes
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", instance="n1"}'
        values: 1x20
      - series: 'bailiwick_ready{job="bailiwick", instance="n1"}'
        values: 1 0x19
      - series: 'bailiwick_raft_has_leader{job="bailiwick", instance="n1"}'
        values: 1 0x19
      - series: 'bailiwick_serving_stale{job="bailiwick", instance="n1"}'
        values: 0 1x9 0x9
    alert_rule_test:
      - alertname: BailiwickNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: bailiwick has no leader, so changes fail
              runbook: docs/operations/failures.md#quorum-is-lost
      - alertname: BailiwickServingStale
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick, instance: n1 }
            exp_annotations:
              summary: n1 answers checks from an outdated policy
              runbook: docs/operations/failures.md#quorum-is-lost
      - { alertname: BailiwickUnavailable, eval_time: 10m }
      - { alertname: BailiwickServingStale, eval_time: 12m }
      - alertname: BailiwickUnavailable
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: No node of bailiwick can answer checks
              runbook: docs/operations/failures.md#quorum-is-lost

  - name: all nodes are down, while another cluster is healthy
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", instance="n1"}'
        values: 0x5
      - series: 'up{instance="m1", job="bailiwick-staging"}'
        values: 1x5
      - series: 'bailiwick_ready{instance="m1", job="bailiwick-staging"}'
        values: 1x5
    alert_rule_test:
      - alertname: BailiwickUnavailable
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: No node of bailiwick can answer checks
              runbook: docs/operations/failures.md#quorum-is-lost

  - name: a release is down, beside others in another namespace, the same one and another cluster
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 0x5
      - series: 'up{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x5
      - series: 'bailiwick_ready{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x5
      - series: 'up{job="bailiwick", namespace="retail", service="trial", instance="trial-0"}'
        values: 1x5
      - series: 'bailiwick_ready{job="bailiwick", namespace="retail", service="trial", instance="trial-0"}'
        values: 1x5
      - series: 'up{job="bailiwick", cluster="west", namespace="retail", service="shop", instance="shop-0"}'
        values: 1x5
      - series: 'bailiwick_ready{job="bailiwick", cluster="west", namespace="retail", service="shop", instance="shop-0"}'
        values: 1x5
    alert_rule_test:
      - alertname: BailiwickUnavailable
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick, namespace: retail, service: shop }
            exp_annotations:
              summary: No node of bailiwick can answer checks
              runbook: docs/operations/failures.md#quorum-is-lost

  - name: a release has no leader and no backup, while another with a newer build has both
    interval: 5m
    input_series:
      - series: 'up{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 1x80
      - series: 'up{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x80
      - series: 'bailiwick_ready{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 1x80
      - series: 'bailiwick_ready{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x80
      - series: 'bailiwick_raft_has_leader{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 0x80
      - series: 'bailiwick_raft_has_leader{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x80
      - series: 'bailiwick_backup_last_success_timestamp_seconds{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 0x80
      - series: 'bailiwick_backup_last_success_timestamp_seconds{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x80
      - series: 'bailiwick_build_info{job="bailiwick", namespace="retail", service="shop", instance="shop-0", commit="a"}'
        values: 1x80
      - series: 'bailiwick_build_info{job="bailiwick", namespace="staging", service="shop", instance="shop-0", commit="b"}'
        values: 1x80
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 6h30m
        exp_samples:
          - { labels: '{alertname="BailiwickNoLeader"}', value: 1 }
          - { labels: '{alertname="BailiwickBackupMissing"}', value: 1 }

  - name: the pods of one release disappear, and later those of the other
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 1x4 stale
      - series: 'bailiwick_build_info{job="bailiwick", namespace="retail", service="shop", instance="shop-0"}'
        values: 1x4 stale
      - series: 'up{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x19 stale
      - series: 'bailiwick_build_info{job="bailiwick", namespace="staging", service="shop", instance="shop-0"}'
        values: 1x19 stale
    alert_rule_test:
      - { alertname: BailiwickNotScraped, eval_time: 9m }
      - alertname: BailiwickNotScraped
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, namespace: retail, service: shop }
            exp_annotations:
              summary: Prometheus has no Bailiwick targets for a cluster of bailiwick
              runbook: docs/operations/monitoring.md#scrape-metrics-with-prometheus
      - alertname: BailiwickNotScraped
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Prometheus has no Bailiwick targets
              runbook: docs/operations/monitoring.md#scrape-metrics-with-prometheus

  - name: one follower is offline until its copy expires, and another cannot be scraped for hours
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", instance="n1"}'
        values: 1x180
      - series: 'bailiwick_ready{job="bailiwick", instance="n1"}'
        values: 1x180
      - series: 'up{job="bailiwick-shops", instance="dover"}'
        values: 1x180
      - series: 'bailiwick_copy_age_seconds{job="bailiwick-shops", instance="dover"}'
        values: 0+60x180
      - series: 'bailiwick_ready{job="bailiwick-shops", instance="dover"}'
        values: 1 0x179
      - series: 'bailiwick_serving_stale{job="bailiwick-shops", instance="dover"}'
        values: 0 1x29 0x149
      - series: 'bailiwick_issuer_key_sets_failed{job="bailiwick-shops", instance="dover"}'
        values: 1x180
      - series: 'up{job="bailiwick", instance="leeds"}'
        values: 1 0x179
      - series: 'bailiwick_copy_age_seconds{job="bailiwick", instance="leeds"}'
        values: 1 stale
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[3h])', eval_time: 3h, exp_samples: [] }

  - name: the nodes are down, while a follower in their job answers
    interval: 1m
    input_series:
      - series: 'up{job="bailiwick", instance="n1"}'
        values: 0x5
      - series: 'up{job="bailiwick", instance="leeds"}'
        values: 1x5
      - series: 'bailiwick_copy_age_seconds{job="bailiwick", instance="leeds"}'
        values: 60+60x5
      - series: 'bailiwick_serving_stale{job="bailiwick", instance="leeds"}'
        values: 1x5
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="BailiwickUnavailable"}', value: 1 }
          - { labels: '{alertname="BailiwickNodeDown"}', value: 1 }

  - name: only other jobs are scraped
    interval: 1m
    input_series:
      - series: 'up{instance="host", job="node"}'
        values: 0x10
    alert_rule_test:
      - alertname: BailiwickNotScraped
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Prometheus has no Bailiwick targets
              runbook: docs/operations/monitoring.md#scrape-metrics-with-prometheus
      - { alertname: BailiwickNodeDown, eval_time: 10m }
      - { alertname: BailiwickUnavailable, eval_time: 10m }

  - name: a learner catches up, and a voter falls behind
    interval: 1m
    input_series:
      - series: 'bailiwick_peer_lag_entries{job="bailiwick", instance="n1", peer="4", role="learner"}'
        values: 9000-1000x9 0x10
      - series: 'bailiwick_peer_lag_entries{job="bailiwick", instance="n1", peer="2", role="voter"}'
        values: 0+1000x20
    alert_rule_test:
      - { alertname: BailiwickReplicationLag, eval_time: 10m }
      - alertname: BailiwickReplicationLag
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, peer: "2" }
            exp_annotations:
              summary: Node 2 of bailiwick is far behind the leader
              runbook: docs/operations/failures.md#a-disk-is-slow-or-hangs

  - name: a rolling restart, and later an election every two minutes
    interval: 1m
    input_series:
      - series: 'bailiwick_leader_changes_total{job="bailiwick", instance="n1"}'
        values: 1x5 3 5 1x62 1+1x30
    alert_rule_test:
      - { alertname: BailiwickFrequentElections, eval_time: 30m }
      - alertname: BailiwickFrequentElections
        eval_time: 90m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: The leader of bailiwick changes often
              runbook: docs/operations/tuning.md#raft-timing

  - name: an upgrade is left unfinished for seven hours
    interval: 5m
    input_series:
      - series: 'bailiwick_build_info{job="bailiwick", instance="n1", commit="b"}'
        values: 1x90
      - series: 'bailiwick_build_info{job="bailiwick", instance="n2", commit="a"}'
        values: 1x84 stale
      - series: 'bailiwick_build_info{job="bailiwick", instance="n2", commit="b"}'
        values: _x85 1x5
    alert_rule_test:
      - { alertname: BailiwickMixedBuilds, eval_time: 5h }
      - alertname: BailiwickMixedBuilds
        eval_time: 6h
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: The nodes of bailiwick run different builds
              runbook: docs/operations/upgrade.md#rolling-upgrade
      - { alertname: BailiwickMixedBuilds, eval_time: 7h10m }

  - name: a disk fills up
    interval: 1m
    input_series:
      - series: 'bailiwick_disk_size_bytes{job="bailiwick", instance="n1"}'
        values: 100x40
      - series: 'bailiwick_disk_free_bytes{job="bailiwick", instance="n1"}'
        values: 16x19 14x17 4x2
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="disk_space"}'
        values: 0x37 1x2
    alert_rule_test:
      - { alertname: BailiwickDiskSpaceLow, eval_time: 19m }
      - alertname: BailiwickDiskSpaceLow
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n1 }
            exp_annotations:
              summary: Less than 15% of the disk of n1 is free
              runbook: docs/operations/failures.md#a-disk-is-nearly-full
      - { alertname: BailiwickDiskNearlyFull, eval_time: 35m }
      - alertname: BailiwickDiskNearlyFull
        eval_time: 39m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick, instance: n1, kind: disk_space }
            exp_annotations:
              summary: The disk of n1 is nearly full
              runbook: docs/operations/failures.md#a-disk-is-nearly-full

  - name: a slow disk starts to hang, and another fails
    interval: 1m
    input_series:
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="disk_slow"}'
        values: 1 1 0 1x12
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="disk_stalled"}'
        values: 0 1 0x7 1x5
      - series: 'bailiwick_alarm{job="bailiwick", instance="n2", kind="storage_fault"}'
        values: 0x9 1x5
    alert_rule_test:
      - { alertname: BailiwickDiskSlow, eval_time: 5m }
      - alertname: BailiwickDiskSlow
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n1, kind: disk_slow }
            exp_annotations:
              summary: The disk of n1 is slow
              runbook: docs/operations/failures.md#a-disk-is-slow-or-hangs
      - { alertname: BailiwickStorageFailing, eval_time: 1m }
      - alertname: BailiwickStorageFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick, instance: n1, kind: disk_stalled }
            exp_annotations:
              summary: The disk of n1 hangs or returns errors
              runbook: docs/reference/metrics.md#storage-alarms
          - exp_labels: { severity: critical, job: bailiwick, instance: n2, kind: storage_fault }
            exp_annotations:
              summary: The disk of n2 hangs or returns errors
              runbook: docs/reference/metrics.md#storage-alarms
      - { alertname: BailiwickAlarm, eval_time: 15m }

  - name: a node repairs its state as it starts
    interval: 1m
    input_series:
      - series: 'bailiwick_storage_repairs_total{job="bailiwick", instance="n2", part="state"}'
        values: 1x70
      - series: 'bailiwick_uptime_seconds{job="bailiwick", instance="n2"}'
        values: 0+60x70
    alert_rule_test:
      - alertname: BailiwickStorageRepaired
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n2, part: state }
            exp_annotations:
              summary: n2 has repaired its damaged state data
              runbook: docs/operations/failures.md#a-disk-is-damaged
      - { alertname: BailiwickStorageRepaired, eval_time: 65m }

  - name: a node diverges
    interval: 1m
    input_series:
      - series: 'bailiwick_alarm{job="bailiwick", instance="n2", kind="divergence"}'
        values: 0 0 1
    alert_rule_test:
      - { alertname: BailiwickDivergence, eval_time: 1m }
      - alertname: BailiwickDivergence
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick, instance: n2, kind: divergence }
            exp_annotations:
              summary: The history of n2 differs from that of other nodes
              runbook: docs/operations/failures.md#a-node-has-diverged

  - name: only one backup is taken, and one node misses it
    interval: 5m
    input_series:
      - series: 'bailiwick_backup_last_success_timestamp_seconds{job="bailiwick", instance="n1"}'
        values: 0x340
      - series: 'bailiwick_backup_last_success_timestamp_seconds{job="bailiwick", instance="n2"}'
        values: 0x17 5400x322
    alert_rule_test:
      - alertname: BailiwickBackupMissing
        eval_time: 1h
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: No backup of bailiwick is known
              runbook: docs/operations/backup.md#take-a-backup
      - { alertname: BailiwickBackupTooOld, eval_time: 1h }
      - { alertname: BailiwickBackupTooOld, eval_time: 27h }
      - { alertname: BailiwickBackupMissing, eval_time: 27h }
      - alertname: BailiwickBackupTooOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: The last backup of bailiwick is more than 26 hours old
              runbook: docs/operations/backup.md#take-a-backup

  - name: a short-lived certificate is renewed in time, and others are not
    interval: 1m
    input_series:
      - series: 'bailiwick_certificate_seconds_left{job="bailiwick", instance="n1"}'
        values: 86400x40
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="certificate_expiry"}'
        values: 0x40
      - series: 'bailiwick_certificate_seconds_left{job="bailiwick", instance="n2"}'
        values: 260400-60x40
      - series: 'bailiwick_alarm{job="bailiwick", instance="n2", kind="certificate_expiry"}'
        values: 1x40
    alert_rule_test:
      - { alertname: BailiwickCertificateExpiring, eval_time: 10m }
      - alertname: BailiwickCertificateExpiring
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n2, kind: certificate_expiry }
            exp_annotations:
              summary: The node or CA certificate of n2 expires soon
              runbook: docs/operations/certificates.md#expiry
      - { alertname: BailiwickCertificateExpiryImminent, eval_time: 30m }
      - alertname: BailiwickCertificateExpiryImminent
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick, instance: n2 }
            exp_annotations:
              summary: The node or CA certificate of n2 expires within 3 days
              runbook: docs/operations/certificates.md#expiry

  - name: a directory cannot deprovision the last owner
    interval: 1m
    input_series:
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="last_owner"}'
        values: 0x4 1x20
    alert_rule_test:
      - { alertname: BailiwickLastOwnerNotDeprovisioned, eval_time: 4m }
      - alertname: BailiwickLastOwnerNotDeprovisioned
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: An owner whom a directory deprovisioned still has access to bailiwick
              runbook: docs/reference/scim.md#last-owner
      - { alertname: BailiwickAlarm, eval_time: 20m }

  - name: a scheduled change fails, and is cancelled
    interval: 1m
    input_series:
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="schedule_failed"}'
        values: 0x4 1x20 0x5
    alert_rule_test:
      - { alertname: BailiwickScheduleFailed, eval_time: 4m }
      - alertname: BailiwickScheduleFailed
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: A scheduled change in bailiwick has failed
              runbook: docs/guides/schedules.md#failures
      - { alertname: BailiwickAlarm, eval_time: 20m }
      - { alertname: BailiwickScheduleFailed, eval_time: 28m }

  - name: a credential expires in three days and twenty minutes
    interval: 1m
    input_series:
      - series: 'bailiwick_credential_expiry_timestamp_seconds{job="bailiwick", instance="n1"}'
        values: 86400x40
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="credential_expiry"}'
        values: 0x40
      - series: 'bailiwick_credential_expiry_timestamp_seconds{job="bailiwick", instance="n2"}'
        values: 260400x40
      - series: 'bailiwick_alarm{job="bailiwick", instance="n2", kind="credential_expiry"}'
        values: 1x40
    alert_rule_test:
      - { alertname: BailiwickCredentialExpiring, eval_time: 10m }
      - alertname: BailiwickCredentialExpiring
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: A credential of bailiwick expires soon
              runbook: docs/operations/credentials.md#expiry
      - { alertname: BailiwickCredentialExpiryImminent, eval_time: 30m }
      - alertname: BailiwickCredentialExpiryImminent
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: A credential of bailiwick has less than 3 days left
              runbook: docs/operations/credentials.md#expiry

  - name: occasional failures to authenticate, and then constant ones
    interval: 1m
    input_series:
      - series: 'bailiwick_auth_failures_total{job="bailiwick", instance="n1", listener="client", reason="invalid_token"}'
        values: 0+1x20 80+60x20
      - series: 'bailiwick_auth_failures_total{job="bailiwick", instance="n1", listener="http", reason="gateway_refused"}'
        values: 0 3x19 63+60x20
    alert_rule_test:
      - { alertname: BailiwickAuthenticationFailures, eval_time: 20m }
      - { alertname: BailiwickGatewayRefused, eval_time: 6m }
      - alertname: BailiwickGatewayRefused
        eval_time: 28m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: bailiwick rejects the credential of a gateway
              runbook: docs/operations/failures.md#a-gateway-rejects-calls
      - alertname: BailiwickAuthenticationFailures
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, listener: client, reason: invalid_token }
            exp_annotations:
              summary: Clients of bailiwick fail to authenticate (invalid_token)
              runbook: docs/operations/monitoring.md#failed-authentication

  - name: the share of errors grows from 0.5% to 5%
    interval: 1m
    input_series:
      - series: 'bailiwick_gateway_answers_total{job="bailiwick", instance="n1", status="200"}'
        values: 0+1000x30
      - series: 'bailiwick_gateway_answers_total{job="bailiwick", instance="n1", status="503"}'
        values: 0+5x15 125+50x14
    alert_rule_test:
      - { alertname: BailiwickGatewayErrors, eval_time: 15m }
      - alertname: BailiwickGatewayErrors
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: bailiwick returns 503 for more than 1% of gateway requests
              runbook: docs/operations/failures.md#a-gateway-rejects-calls

  - name: an outage of two minutes has ended
    interval: 1m
    input_series:
      - series: 'bailiwick_gateway_answers_total{job="bailiwick", instance="n1", status="200"}'
        values: 0+1000x30
      - series: 'bailiwick_gateway_answers_total{job="bailiwick", instance="n1", status="503"}'
        values: 0x10 1000 2000x19
    alert_rule_test:
      - { alertname: BailiwickGatewayErrors, eval_time: 16m }

  - name: a burst, and then lasting trouble
    interval: 1m
    input_series:
      - series: 'bailiwick_quota_rejections_total{job="bailiwick", instance="n1", limit="rate"}'
        values: 0 50x19 51+1x20
      - series: 'bailiwick_decision_log_dropped_total{job="bailiwick", instance="n1"}'
        values: 0 50x19 51+1x20
      - series: 'bailiwick_issuer_key_sets_failed{job="bailiwick", instance="n1"}'
        values: 1x5 0x14 1x20
    alert_rule_test:
      - { alertname: BailiwickThrottling, eval_time: 11m }
      - { alertname: BailiwickDecisionLogDropping, eval_time: 11m }
      - { alertname: BailiwickIssuerKeysUnavailable, eval_time: 15m }
      - alertname: BailiwickThrottling
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, limit: rate }
            exp_annotations:
              summary: Clients of bailiwick exceed a quota (rate)
              runbook: docs/operations/tuning.md#quotas
      - alertname: BailiwickDecisionLogDropping
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n1 }
            exp_annotations:
              summary: n1 drops entries of its decision log
              runbook: docs/operations/monitoring.md#decision-log
      - alertname: BailiwickIssuerKeysUnavailable
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n1 }
            exp_annotations:
              summary: n1 cannot fetch the keys of an identity provider
              runbook: docs/guides/tokens.md#signing-keys

  - name: an alarm without a rule of its own
    interval: 1m
    input_series:
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="clock"}'
        values: 2x15
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="issuer_keys"}'
        values: 1x15
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="open_files"}'
        values: 0x15
      - series: 'bailiwick_alarm{job="bailiwick", instance="n1", kind="quorum_at_risk"}'
        values: 1x15
    alert_rule_test:
      - { alertname: BailiwickAlarm, eval_time: 5m }
      - alertname: BailiwickAlarm
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick, instance: n1, kind: clock }
            exp_annotations:
              summary: n1 has the alarm clock
              runbook: docs/reference/metrics.md#alarms

  - name: followers
    interval: 1m
    input_series:
      - series: 'bailiwick_followers{job="bailiwick", instance="n1", status="late"}'
        values: 2x35
      - series: 'bailiwick_followers{job="bailiwick", instance="n1", status="silent"}'
        values: 1x35
    alert_rule_test:
      - { alertname: BailiwickFollowerLate, eval_time: 20m }
      - alertname: BailiwickFollowerLate
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: bailiwick }
            exp_annotations:
              summary: Changes do not reach a follower
              runbook: docs/guides/followers.md#watch-the-fleet
      - { alertname: BailiwickFollowerSilent, eval_time: 20m }
      - alertname: BailiwickFollowerSilent
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: bailiwick }
            exp_annotations:
              summary: A follower has no usable copy
              runbook: docs/guides/followers.md#watch-the-fleet
