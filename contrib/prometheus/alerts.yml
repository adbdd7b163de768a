# Alert rules for Bailiwick. A cluster is the targets that agree in `job`, which must contain
# `bailiwick`, and in the optional labels `cluster`, `namespace` and `service`. `runbook` is a page
# of the manual. After a change, run `promtool test rules alerts.test.yml`.
groups:
  - name: bailiwick-availability
    rules:
      # `up` of the followers, which the rules for nodes exclude. A follower that cannot be scraped
      # is recognised by this rule's earlier result, also after an hour's downtime of Prometheus.
      - record: bailiwick:follower_up
        expr: |
          up and bailiwick_copy_age_seconds
          or up == 0 and last_over_time(bailiwick:follower_up[1h])

      - alert: BailiwickUnavailable
        expr: |
          count by (job, cluster, namespace, service) (
            up{job=~".*bailiwick.*"} unless bailiwick:follower_up
          )
          unless on (job, cluster, namespace, service) (
            (bailiwick_ready == 1 or bailiwick_serving_stale == 1) unless bailiwick:follower_up
          )
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} can answer checks"
          runbook: docs/operations/failures.md#quorum-is-lost

      - alert: BailiwickNoLeader
        expr: max by (job, cluster, namespace, service) (bailiwick_raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader, so changes fail"
          runbook: docs/operations/failures.md#quorum-is-lost

      - alert: BailiwickServingStale
        expr: bailiwick_serving_stale == 1 unless bailiwick:follower_up
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} answers checks from an outdated policy"
          runbook: docs/operations/failures.md#quorum-is-lost

      # The delay allows for a rolling restart.
      - alert: BailiwickQuorumAtRisk
        expr: max by (job, cluster, namespace, service) (bailiwick_alarm{kind="quorum_at_risk"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} loses its quorum if another voter fails"
          runbook: docs/operations/failures.md#one-node-is-down

      - alert: BailiwickNodeDown
        expr: up{job=~".*bailiwick.*"} == 0 unless bailiwick:follower_up
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is down or rejects the scrape"
          runbook: docs/operations/failures.md#one-node-is-down

      - alert: BailiwickNotReady
        expr: bailiwick_ready == 0 unless bailiwick:follower_up
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          runbook: docs/operations/failures.md#a-node-is-not-ready

      - alert: BailiwickPeerUnreachable
        expr: count by (job, cluster, namespace, service, peer) (bailiwick_peer_up == 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Some members of {{ $labels.job }} cannot reach node {{ $labels.peer }}"
          runbook: docs/operations/failures.md#network-partition

      # Above this lag, a node cannot be promoted or made the leader.
      - alert: BailiwickReplicationLag
        expr: max by (job, cluster, namespace, service, peer) (bailiwick_peer_lag_entries) > 5000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} of {{ $labels.job }} is far behind the leader"
          runbook: docs/operations/failures.md#a-disk-is-slow-or-hangs

      # An election can count twice: for the loss of the leader, and for its successor.
      - alert: BailiwickFrequentElections
        expr: |
          max by (job, cluster, namespace, service) (
            increase(bailiwick_leader_changes_total[1h])
          ) > 10
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.job }} changes often"
          runbook: docs/operations/tuning.md#raft-timing

      - alert: BailiwickMixedBuilds
        expr: |
          count by (job, cluster, namespace, service) (
            count by (job, cluster, namespace, service, version, commit) (bailiwick_build_info)
          ) > 1
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} run different builds"
          runbook: docs/operations/upgrade.md#rolling-upgrade

      # A cluster whose pods are all gone has no targets, so only its past shows that it is missing.
      - alert: BailiwickNotScraped
        expr: |
          absent(up{job=~".*bailiwick.*"})
          or (
            group by (job, cluster, namespace, service) (
              last_over_time(bailiwick_build_info{job=~".*bailiwick.*"}[1d])
            )
            unless on (job, cluster, namespace, service) up{job=~".*bailiwick.*"}
            and on () up{job=~".*bailiwick.*"}
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus has no Bailiwick targets{{ with $labels.job }} for a cluster of {{ . }}{{ end }}"
          runbook: docs/operations/monitoring.md#scrape-metrics-with-prometheus

  - name: bailiwick-storage
    rules:
      - alert: BailiwickDivergence
        expr: bailiwick_alarm{kind="divergence"} > 0
        labels: { severity: critical }
        annotations:
          summary: "The history of {{ $labels.instance }} differs from that of other nodes"
          runbook: docs/operations/failures.md#a-node-has-diverged

      - alert: BailiwickStorageFailing
        expr: bailiwick_alarm{kind=~"disk_stalled|storage_fault"} > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} hangs or returns errors"
          runbook: docs/reference/metrics.md#storage-alarms

      # Most repairs happen as the node starts, so the counter is never seen at 0.
      - alert: BailiwickStorageRepaired
        expr: |
          increase(bailiwick_storage_repairs_total[1h]) > 0
            or (bailiwick_storage_repairs_total > 0 and ignoring (part) bailiwick_uptime_seconds < 3600)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has repaired its damaged {{ $labels.part }} data"
          runbook: docs/operations/failures.md#a-disk-is-damaged

      - alert: BailiwickDiskNearlyFull
        expr: bailiwick_alarm{kind="disk_space"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          runbook: docs/operations/failures.md#a-disk-is-nearly-full

      - alert: BailiwickDiskSpaceLow
        expr: bailiwick_disk_free_bytes / bailiwick_disk_size_bytes < 0.15
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Less than 15% of the disk of {{ $labels.instance }} is free"
          runbook: docs/operations/failures.md#a-disk-is-nearly-full

      - alert: BailiwickDiskSlow
        expr: bailiwick_alarm{kind="disk_slow"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          runbook: docs/operations/failures.md#a-disk-is-slow-or-hangs

      - alert: BailiwickBackupTooOld
        expr: |
          time() - max by (job, cluster, namespace, service) (
            bailiwick_backup_last_success_timestamp_seconds > 0
          )
          > 26 * 3600
        labels: { severity: warning }
        annotations:
          summary: "The last backup of {{ $labels.job }} is more than 26 hours old"
          runbook: docs/operations/backup.md#take-a-backup

      - alert: BailiwickBackupMissing
        expr: |
          max by (job, cluster, namespace, service) (
            bailiwick_backup_last_success_timestamp_seconds
          ) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "No backup of {{ $labels.job }} is known"
          runbook: docs/operations/backup.md#take-a-backup

  - name: bailiwick-credentials
    rules:
      # The alarms take the lifetime into account, so short-lived certificates do not trigger these.
      - alert: BailiwickCertificateExpiring
        expr: bailiwick_alarm{kind="certificate_expiry"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The node or CA certificate of {{ $labels.instance }} expires soon"
          runbook: docs/operations/certificates.md#expiry

      - alert: BailiwickCertificateExpiryImminent
        expr: |
          bailiwick_certificate_seconds_left < 3 * 86400
          and ignoring (kind) bailiwick_alarm{kind="certificate_expiry"} > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "The node or CA certificate of {{ $labels.instance }} expires within 3 days"
          runbook: docs/operations/certificates.md#expiry

      - alert: BailiwickCredentialExpiring
        expr: |
          max by (job, cluster, namespace, service) (
            bailiwick_alarm{kind="credential_expiry"}
          ) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A credential of {{ $labels.job }} expires soon"
          runbook: docs/operations/credentials.md#expiry

      - alert: BailiwickCredentialExpiryImminent
        expr: |
          min by (job, cluster, namespace, service) (
            bailiwick_credential_expiry_timestamp_seconds
            and ignoring (kind) bailiwick_alarm{kind="credential_expiry"} > 0
          ) - time() < 3 * 86400
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "A credential of {{ $labels.job }} has less than 3 days left"
          runbook: docs/operations/credentials.md#expiry

      - alert: BailiwickLastOwnerNotDeprovisioned
        expr: max by (job, cluster, namespace, service) (bailiwick_alarm{kind="last_owner"}) > 0
        labels: { severity: warning }
        annotations:
          summary: "An owner whom a directory deprovisioned still has access to {{ $labels.job }}"
          runbook: docs/reference/scim.md#last-owner

      - alert: BailiwickScheduleFailed
        expr: |
          max by (job, cluster, namespace, service) (
            bailiwick_alarm{kind="schedule_failed"}
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "A scheduled change in {{ $labels.job }} has failed"
          runbook: docs/guides/schedules.md#failures

      - alert: BailiwickAuthenticationFailures
        expr: |
          sum by (job, cluster, namespace, service, listener, reason) (
            rate(bailiwick_auth_failures_total{reason!="gateway_refused"}[5m])
          ) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.job }} fail to authenticate ({{ $labels.reason }})"
          runbook: docs/operations/monitoring.md#failed-authentication

  - name: bailiwick-requests
    rules:
      - alert: BailiwickGatewayRefused
        expr: |
          sum by (job, cluster, namespace, service) (
            rate(bailiwick_auth_failures_total{reason="gateway_refused"}[2m])
          ) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} rejects the credential of a gateway"
          runbook: docs/operations/failures.md#a-gateway-rejects-calls

      # The window is shorter than the delay, so that an outage that has ended does not fire it.
      - alert: BailiwickGatewayErrors
        expr: |
          sum by (job, cluster, namespace, service) (
            rate(bailiwick_gateway_answers_total{status="503"}[2m])
          )
          / sum by (job, cluster, namespace, service) (
            rate(bailiwick_gateway_answers_total[2m])
          ) > 0.01
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} returns 503 for more than 1% of gateway requests"
          runbook: docs/operations/failures.md#a-gateway-rejects-calls

      - alert: BailiwickThrottling
        expr: |
          sum by (job, cluster, namespace, service, limit) (
            rate(bailiwick_quota_rejections_total[5m])
          ) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.job }} exceed a quota ({{ $labels.limit }})"
          runbook: docs/operations/tuning.md#quotas

      - alert: BailiwickIssuerKeysUnavailable
        expr: bailiwick_issuer_key_sets_failed > 0 unless bailiwick:follower_up
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot fetch the keys of an identity provider"
          runbook: docs/guides/tokens.md#signing-keys

      - alert: BailiwickDecisionLogDropping
        expr: rate(bailiwick_decision_log_dropped_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops entries of its decision log"
          runbook: docs/operations/monitoring.md#decision-log

  - name: bailiwick-alarms
    rules:
      # Every kind of alarm whose cause no other rule covers.
      - alert: BailiwickAlarm
        expr: |
          bailiwick_alarm{
            kind!~"stale_state|serving_stale|voter_unreachable|quorum_at_risk|quorum_lost|quota",
            kind!~"divergence|disk_stalled|storage_fault|disk_space|disk_slow",
            kind!~"certificate_expiry|credential_expiry|last_owner|issuer_keys|schedule_failed"
          } > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.kind }}"
          runbook: docs/reference/metrics.md#alarms

  - name: bailiwick-followers
    rules:
      # Every node counts the whole cluster, and one that is cut off counts too many.
      - alert: BailiwickFollowerLate
        expr: min by (job, cluster, namespace, service) (bailiwick_followers{status="late"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Changes do not reach a follower
          runbook: docs/guides/followers.md#watch-the-fleet
      - alert: BailiwickFollowerSilent
        expr: min by (job, cluster, namespace, service) (bailiwick_followers{status="silent"}) > 0
        for: 30m
        labels: { severity: critical }
        annotations:
          summary: A follower has no usable copy
          runbook: docs/guides/followers.md#watch-the-fleet
