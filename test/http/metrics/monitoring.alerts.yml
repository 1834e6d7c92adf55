# `promtool test rules` runs these: each alert fires where it must, and only there.
rule_files:
  - ../../../docs/monitoring/alerts.yml

evaluation_interval: 5s

tests:
  - name: all is well
    interval: 5s
    input_series:
      - { series: 'up{job="distributed-log", cluster="c", instance="a"}', values: '1x240' }
      - { series: 'dlog_leader_id{cluster="c", instance="a"}', values: '3x240' }
      - { series: 'dlog_leader_id{cluster="c", instance="b"}', values: '0x240' } # One alone is not the cluster.
      - { series: 'dlog_is_leader{cluster="c", instance="a"}', values: '1x240' }
      - { series: 'dlog_is_leader{cluster="c", instance="b"}', values: '1x240' } # An older leader that has not heard yet.
      - { series: 'dlog_epoch{cluster="c", instance="a"}', values: '131075x240' }
      - { series: 'dlog_epoch{cluster="c", instance="b"}', values: '65538x240' }
      - { series: 'dlog_is_leader{cluster="d", instance="e"}', values: '1x240' } # Another cluster counts its own epochs.
      - { series: 'dlog_epoch{cluster="d", instance="e"}', values: '131075x240' }
      - { series: 'dlog_causality_violations_total{cluster="c", instance="a"}', values: '0x240' }
      - { series: 'dlog_identity_trouble{cluster="c", instance="a"}', values: '0x240' }
      - { series: 'dlog_peer_up{cluster="c", instance="a", peer="2"}', values: '1x240' }
      - { series: 'dlog_peer_lag_entries{cluster="c", instance="a", peer="2"}', values: '9000x240' }
      - { series: 'dlog_leader_elections_total{cluster="c", instance="a"}', values: '1x20 2x20 3x20 4x180' }
      - { series: 'dlog_disk_used_ratio{cluster="c", instance="a"}', values: '0.9x240' }
      - { series: 'dlog_disk_full{cluster="c", instance="a"}', values: '0x240' }
    promql_expr_test:
      - { expr: 'ALERTS', eval_time: 1m, exp_samples: [] }
      - { expr: 'ALERTS', eval_time: 10m, exp_samples: [] }
      - { expr: 'ALERTS', eval_time: 20m, exp_samples: [] }

  - name: two nodes lead in one epoch
    interval: 5s
    input_series:
      - { series: 'dlog_is_leader{cluster="c", instance="a"}', values: '1 1 1' }
      - { series: 'dlog_is_leader{cluster="c", instance="b"}', values: '0 1 1' }
      - { series: 'dlog_is_leader{cluster="c", instance="e"}', values: '0 0 0' }
      - { series: 'dlog_epoch{cluster="c", instance="a"}', values: '131075 131075 131075' }
      - { series: 'dlog_epoch{cluster="c", instance="b"}', values: '131075 131075 196610' }
      - { series: 'dlog_epoch{cluster="c", instance="e"}', values: '131075 131075 131075' }
    alert_rule_test:
      - { alertname: SplitBrain, eval_time: 0s, exp_alerts: [] }
      - alertname: SplitBrain
        eval_time: 5s
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, epoch: '131075' }
            exp_annotations: { summary: '2 nodes claim to be the leader in epoch 131075' }
      - { alertname: SplitBrain, eval_time: 10s, exp_alerts: [] }

  - name: a message was stored against the order
    interval: 5s
    input_series:
      - { series: 'dlog_causality_violations_total{cluster="c", instance="a"}', values: '0 2' }
    alert_rule_test:
      - { alertname: CausalityViolation, eval_time: 0s, exp_alerts: [] }
      - alertname: CausalityViolation
        eval_time: 5s
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, instance: a }
            exp_annotations: { summary: a has stored 2 batches out of causal order }

  - name: a majority is lost
    interval: 5s
    input_series:
      - { series: 'dlog_leader_id{cluster="c", instance="a"}', values: '3 0 0 0 0 0' }
      - { series: 'dlog_leader_id{cluster="c", instance="b"}', values: '3 3 0 0 0 0' }
    alert_rule_test:
      - { alertname: NoLeader, eval_time: 20s, exp_alerts: [] }
      - alertname: NoLeader
        eval_time: 25s
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations: { summary: 'no node has a leader, so writes wait and are then refused' }

  - name: a node ends, and its peers hear nothing of it
    interval: 5s
    input_series:
      - { series: 'up{job="distributed-log", cluster="c", instance="a"}', values: '1x20' }
      - { series: 'up{job="distributed-log", cluster="c", instance="b"}', values: '1 0x20' }
      - { series: 'up{job="something-else", cluster="c", instance="e"}', values: '0x20' }
      - { series: 'dlog_build_info{cluster="c", instance="a", node="1"}', values: '1x20' }
      - { series: 'dlog_build_info{cluster="c", instance="b", node="2"}', values: '1 stale' }
      - { series: 'dlog_peer_up{cluster="c", instance="a", peer="2"}', values: '1 0x20' }
    alert_rule_test:
      - { alertname: NodeDown, eval_time: 30s, exp_alerts: [] }
      - alertname: NodeDown
        eval_time: 35s
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: b, job: distributed-log }
            exp_annotations: { summary: b is not responding }
      - { alertname: LinkDown, eval_time: 1m, exp_alerts: [] }

  - name: a link is cut in one direction while both nodes run
    interval: 5s
    input_series:
      - { series: 'dlog_build_info{cluster="c", instance="a", node="1"}', values: '1x20' }
      - { series: 'dlog_build_info{cluster="c", instance="b", node="2"}', values: '1x20' }
      - { series: 'dlog_peer_up{cluster="c", instance="a", peer="2"}', values: '1 0x20' }
      - { series: 'dlog_peer_up{cluster="c", instance="b", peer="1"}', values: '1x20' }
    alert_rule_test:
      - { alertname: LinkDown, eval_time: 30s, exp_alerts: [] }
      - alertname: LinkDown
        eval_time: 35s
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: a, peer: '2' }
            exp_annotations: { summary: 'a is not hearing from 2, which is running' }

  - name: a node that runs does not keep up; a dead one cannot
    interval: 5s
    input_series:
      - { series: 'dlog_peer_lag_entries{cluster="c", instance="a", peer="1"}', values: '20000x30' }
      - { series: 'dlog_peer_lag_entries{cluster="c", instance="a", peer="2"}', values: '20000x30' }
      - { series: 'dlog_peer_up{cluster="c", instance="a", peer="1"}', values: '0x30' }
      - { series: 'dlog_peer_up{cluster="c", instance="a", peer="2"}', values: '1x30' }
    alert_rule_test:
      - { alertname: ReplicaLag, eval_time: 55s, exp_alerts: [] }
      - alertname: ReplicaLag
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: a, peer: '2' }
            exp_annotations: { summary: 2 is 20000 entries behind its leader a }

  - name: leaders come and go
    interval: 1m
    input_series:
      - { series: 'dlog_leader_elections_total{cluster="c", instance="a"}', values: '1+1x20' }
      - { series: 'dlog_leader_elections_total{cluster="c", instance="b"}', values: '1x20' }
    alert_rule_test:
      - alertname: FrequentElections
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations: { summary: the leader changed 10 times in ten minutes }

  - name: a disk fills up
    interval: 30s
    input_series:
      - { series: 'dlog_disk_used_ratio{cluster="c", instance="a"}', values: '0.5 0.95 0.95 0.95' }
      - { series: 'dlog_disk_full{cluster="c", instance="a"}', values: '0 0 1 1' }
    alert_rule_test:
      - { alertname: DiskNearlyFull, eval_time: 60s, exp_alerts: [] }
      - alertname: DiskNearlyFull
        eval_time: 90s
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: a }
            exp_annotations: { summary: 'the disk of a is 95% full; for the command that makes room, run distributed-log status' }
      - { alertname: DiskFull, eval_time: 30s, exp_alerts: [] }
      - alertname: DiskFull
        eval_time: 60s
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, instance: a }
            exp_annotations: { summary: 'a is refusing writes: its disk is full; for the command that makes room, run distributed-log status' }

  - name: one node cannot rewrite its files, and another has compaction turned off
    interval: 1m
    input_series:
      - { series: 'dlog_compaction_held_back{cluster="c", instance="a", cause="failure"}', values: '1x70' }
      - { series: 'dlog_compaction_held_back{cluster="c", instance="b", cause="setting"}', values: '1x70' }
    alert_rule_test:
      - { alertname: CompactionHeldBack, eval_time: 59m, exp_alerts: [] }
      - alertname: CompactionHeldBack
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: a, cause: failure }
            exp_annotations: { summary: 'a has not been able to compact its log for an hour (failure); for what to do, run distributed-log status' }

  - name: a node has lost its folder
    interval: 5s
    input_series:
      - { series: 'dlog_identity_trouble{cluster="c", instance="a"}', values: '1x20' }
    alert_rule_test:
      - { alertname: NodeCannotVote, eval_time: 55s, exp_alerts: [] }
      - alertname: NodeCannotVote
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, instance: a }
            exp_annotations: { summary: a cannot vote; see its /health for the reason }

  - name: a certificate for 90 days is not renewed, while one for 6 days is renewed in time
    interval: 1m
    input_series:
      - { series: 'dlog_certificate_remaining_seconds{cluster="c", instance="a"}', values: '1296000 1123200' }
      - { series: 'dlog_certificate_lifetime_seconds{cluster="c", instance="a"}', values: '7776000 7776000' }
      - { series: 'dlog_certificate_remaining_seconds{cluster="c", instance="b"}', values: '172800 518400' }
      - { series: 'dlog_certificate_lifetime_seconds{cluster="c", instance="b"}', values: '518400 518400' }
    alert_rule_test:
      - { alertname: CertificateExpiring, eval_time: 0s, exp_alerts: [] }
      - alertname: CertificateExpiring
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: a }
            exp_annotations: { summary: the certificate of a expires in 13d 0h 0m 0s }

  - name: one group has no workers, another catches up, and node c is cut off
    interval: 1m
    input_series:
      - { series: 'dlog_group_lag{cluster="c", instance="a", group="stuck"}', values: '1001x12' }
      - { series: 'dlog_group_lag{cluster="c", instance="b", group="stuck"}', values: '1001x12' }
      - { series: 'dlog_group_lag{cluster="c", instance="c", group="stuck"}', values: '0x12' }
      - { series: 'dlog_group_lag{cluster="c", instance="a", group="busy"}', values: '9000x8 1000x3' }
      - { series: 'dlog_group_lag{cluster="c", instance="b", group="busy"}', values: '9000x8 1000x3' }
      - { series: 'dlog_group_lag{cluster="c", instance="c", group="busy"}', values: '9000x12' }
    alert_rule_test:
      - { alertname: ConsumerGroupLag, eval_time: 9m, exp_alerts: [] }
      - alertname: ConsumerGroupLag
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: stuck }
            exp_annotations: { summary: the consumer group stuck is 1001 messages behind }

  - name: one group has stalled, and another is paused
    interval: 1m
    input_series:
      - { series: 'dlog_group_stalled_age_seconds{cluster="c", instance="a", group="stuck"}', values: '30+60x4' }
      - { series: 'dlog_group_paused{cluster="c", instance="a", group="stuck"}', values: '0x4' }
      - { series: 'dlog_group_stalled_age_seconds{cluster="c", instance="a", group="paused"}', values: '30+60x4' }
      - { series: 'dlog_group_paused{cluster="c", instance="a", group="paused"}', values: '1x4' }
    alert_rule_test:
      - { alertname: ConsumerGroupStalled, eval_time: 1m, exp_alerts: [] }
      - alertname: ConsumerGroupStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: stuck }
            exp_annotations:
              summary: the consumer group stuck makes no progress, and its oldest message has waited 2m 30s

  - name: one group has a dead letter until it is replayed, another has none, and node c is cut off
    interval: 1m
    input_series:
      - { series: 'dlog_group_dead_letters{cluster="c", instance="a", group="checkouts"}', values: '0 1x2 0' }
      - { series: 'dlog_group_dead_letters{cluster="c", instance="b", group="checkouts"}', values: '0 1x2 0' }
      - { series: 'dlog_group_dead_letters{cluster="c", instance="c", group="checkouts"}', values: '0x4' }
      - { series: 'dlog_group_dead_letters{cluster="c", instance="a", group="mail"}', values: '0x4' }
      - { series: 'dlog_group_dead_letters{cluster="c", instance="b", group="mail"}', values: '0x4' }
      - { series: 'dlog_group_dead_letters{cluster="c", instance="c", group="mail"}', values: '3x4' }
    alert_rule_test:
      - { alertname: OpenDeadLetters, eval_time: 1m, exp_alerts: [] }
      - alertname: OpenDeadLetters
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: checkouts }
            exp_annotations:
              summary: the consumer group checkouts has open dead letters (1), such as failed jobs or failed workflow instances
      - { alertname: OpenDeadLetters, eval_time: 4m, exp_alerts: [] }

  - name: one group has a stuck stream that one scrape misses, and another has one only for a moment
    interval: 1m
    input_series:
      - { series: 'dlog_group_stuck_streams{cluster="c", instance="a", group="orders"}', values: '1 1 0 1 1' }
      - { series: 'dlog_group_stuck_streams{cluster="c", instance="a", group="mail"}', values: '1 0x3' }
    alert_rule_test:
      - { alertname: StuckStreams, eval_time: 2m, exp_alerts: [] }
      - alertname: StuckStreams
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: orders }
            exp_annotations:
              summary: the consumer group orders has streams that keep failing (1), such as workflow instances that wait for other code

  - name: a queue has all four troubles of a group
    interval: 1m
    input_series:
      - { series: 'dlog_queue_outcomes_total{cluster="c", instance="a", queue="mail", outcome="done"}', values: '0x10' }
      - { series: 'dlog_group_lag{cluster="c", instance="a", group="mail"}', values: '2000x10' }
      - { series: 'dlog_group_stalled_age_seconds{cluster="c", instance="a", group="mail"}', values: '90x10' }
      - { series: 'dlog_group_dead_letters{cluster="c", instance="a", group="mail"}', values: '3x10' }
      - { series: 'dlog_group_stuck_streams{cluster="c", instance="a", group="mail"}', values: '2x10' }
    alert_rule_test:
      - alertname: ConsumerGroupLag
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: mail }
            exp_annotations:
              summary: the queue mail has 2000 jobs to run; add workers, or run distributed-log jobs mail to see whether they fail
      - alertname: ConsumerGroupStalled
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: mail }
            exp_annotations:
              summary: the queue mail makes no progress, and its oldest job has waited 1m 30s; for the cause, run distributed-log status
      - alertname: OpenDeadLetters
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: mail }
            exp_annotations:
              summary: the queue mail has dead jobs (3); see them with distributed-log jobs mail --list --state dead, and then retry or cancel them
      - alertname: StuckStreams
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, group: mail }
            exp_annotations:
              summary: the queue mail has jobs that have failed 50 times or more (2); see why with distributed-log jobs mail --list --state retrying

  - name: a bucket stays down while the leader changes, and another is down for only two minutes
    interval: 1m
    input_series:
      - { series: 'dlog_archive_lag_seconds{cluster="c", instance="a"}', values: '2+60x3 stale' }
      - { series: 'dlog_archive_lag_seconds{cluster="c", instance="b"}', values: '_x4 30+60x2 0x5' }
      - { series: 'dlog_archive_lag_seconds{cluster="brief", instance="x"}', values: '2+60x2 1x9' }
    alert_rule_test:
      - { alertname: ArchiveBehind, eval_time: 4m, exp_alerts: [] }
      - alertname: ArchiveBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations: { summary: the archive is 2m 30s behind the log }
      - { alertname: ArchiveBehind, eval_time: 9m, exp_alerts: [] }

  - name: a node was started without the archive's address
    interval: 1m
    input_series:
      - { series: 'dlog_archive_url_missing{cluster="c", instance="a"}', values: '1x6' }
      - { series: 'dlog_archive_url_missing{cluster="c", instance="b"}', values: '0x6' }
    alert_rule_test:
      - { alertname: ArchiveUrlMissing, eval_time: 4m, exp_alerts: [] }
      - alertname: ArchiveUrlMissing
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: a }
            exp_annotations: { summary: 'the log is archived, but a has no ARCHIVE_URL' }

  - name: the streams reach four fifths of their limit, and the timers stay below
    interval: 1m
    input_series:
      - { series: 'dlog_limit_used_ratio{cluster="c", instance="a", limit="streams"}', values: '0.79 0.8x2' }
      - { series: 'dlog_limit_used_ratio{cluster="c", instance="b", limit="streams"}', values: '0.79 0.8x2' }
      - { series: 'dlog_limit_used_ratio{cluster="c", instance="a", limit="timers"}', values: '0.79x3' }
    alert_rule_test:
      - { alertname: LimitNearlyReached, eval_time: 1m, exp_alerts: [] }
      - alertname: LimitNearlyReached
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, limit: streams }
            exp_annotations:
              summary: the cluster has reached 80% of its limit on streams; to see whether jobs or queues use it, and what to do, run distributed-log status

  - name: node 3 has a wrong clock, node 2 a slow disk, and the disk of node 1 hangs
    interval: 15s
    input_series:
      - { series: 'dlog_build_info{cluster="c", instance="b", node="2"}', values: '1x8' }
      - { series: 'dlog_build_info{cluster="c", instance="c", node="3"}', values: '1x8' }
      - { series: 'dlog_clock_ahead_seconds{cluster="c", instance="b"}', values: '0.002x8' }
      - { series: 'dlog_clock_ahead_seconds{cluster="c", instance="c"}', values: '-7200x4 0x3' }
      - { series: 'dlog_disk_write_seconds{cluster="c", instance="b"}', values: '0.7x8' }
      - { series: 'dlog_disk_write_seconds{cluster="c", instance="c"}', values: '0.002x8' }
      - { series: 'dlog_node_sick{cluster="c", instance="b", node="3", cause="clock"}', values: '1x4 0x3' }
      - { series: 'dlog_node_sick{cluster="c", instance="c", node="3", cause="clock"}', values: '1x4 0x3' }
      - { series: 'dlog_node_sick{cluster="c", instance="b", node="2", cause="slow_disk"}', values: '1x8' }
      - { series: 'dlog_node_sick{cluster="c", instance="c", node="2", cause="slow_disk"}', values: '1x8' }
      - { series: 'dlog_node_sick{cluster="c", instance="b", node="1", cause="hung_disk"}', values: '1x8' }
      - { series: 'dlog_node_sick{cluster="c", instance="c", node="1", cause="hung_disk"}', values: '1x8' }
    alert_rule_test:
      - alertname: ClockWrong
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: c, node: 3 }
            exp_annotations: { summary: 'the clock of node 3 is off by -2h 0m 0s; correct it, and check NTP' }
      - { alertname: ClockWrong, eval_time: 2m, exp_alerts: [] }
      - alertname: DiskSlow
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, instance: b, node: 2 }
            exp_annotations:
              summary: the disk of node 2 takes 700ms for a write, far longer than the others; look for other load on it
      - alertname: DiskHung
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, node: 1 }
            exp_annotations: { summary: the disk of node 1 has kept a read or write waiting for over 15 seconds; check its volume }
      - { alertname: DisksSlow, eval_time: 1m, exp_alerts: [] }

  - name: two of three disks are slow
    interval: 15s
    input_series:
      - { series: 'dlog_disk_write_seconds{cluster="c", instance="a"}', values: '0.002x8' }
      - { series: 'dlog_disk_write_seconds{cluster="c", instance="b"}', values: '1.2x8' }
      - { series: 'dlog_disk_write_seconds{cluster="c", instance="c"}', values: '1.3x8' }
    alert_rule_test:
      - alertname: DisksSlow
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c }
            exp_annotations:
              summary: most disks take 1.2s for a write, so all calls are slow; look for other load on that storage

  - name: a node that cannot be scraped keeps failing, and the clocks of the other two disagree
    interval: 1m
    input_series:
      - { series: 'dlog_node_sick{cluster="c", instance="a", node="3", cause="unsteady"}', values: '0 1 0x8' }
      - { series: 'dlog_clocks_apart_seconds{cluster="c", instance="a"}', values: '0 90x3' }
      - { series: 'dlog_clocks_apart_seconds{cluster="c", instance="b"}', values: '0 90x3' }
    alert_rule_test:
      - alertname: NodeUnsteady
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: 3 }
            exp_annotations: { summary: 'node 3 has crashed, paused or dropped out repeatedly; read its log' }
      - { alertname: NodeUnsteady, eval_time: 8m, exp_alerts: [] }
      - { alertname: ClocksDisagree, eval_time: 0m, exp_alerts: [] }
      - alertname: ClocksDisagree
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c }
            exp_annotations:
              summary: the clocks are 1m 30s apart and no majority agrees, so timers may be late; check NTP on every machine
