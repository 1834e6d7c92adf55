# README.md in this directory explains each alert and what to do about it.
groups:
  - name: distributed-log
    rules:
      - alert: SplitBrain
        expr: count_values by (cluster) ("epoch", dlog_epoch and on (cluster, instance) dlog_is_leader == 1) > 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} nodes claim to be the leader in epoch {{ $labels.epoch }}'

      - alert: CausalityViolation
        expr: dlog_causality_violations_total > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has stored {{ $value }} batches out of causal order'

      - alert: NoLeader
        expr: max by (cluster) (dlog_leader_id) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: 'no node has a leader, so writes wait and are then refused'

      - alert: NodeDown
        expr: up{job="distributed-log"} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is not responding'

      - alert: NodeCannotVote
        expr: dlog_identity_trouble == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot vote; see its /health for the reason'

      # The next four follow the election's own verdict. Only a node itself reports its figure, and dlog_build_info adds its id.
      - alert: ClockWrong
        expr: >-
          dlog_clock_ahead_seconds * on (cluster, instance) group_left (node) dlog_build_info
          and on (cluster, instance, node) dlog_node_sick{cause="clock"} == 1
        for: 15s
        labels:
          severity: warning
        annotations:
          summary: 'the clock of node {{ $labels.node }} is off by {{ $value | humanizeDuration }}; correct it, and check NTP'

      - alert: DiskSlow
        expr: >-
          dlog_disk_write_seconds * on (cluster, instance) group_left (node) dlog_build_info
          and on (cluster, instance, node) dlog_node_sick{cause="slow_disk"} == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'the disk of node {{ $labels.node }} takes {{ $value | humanizeDuration }} for a write, far longer than the others; look for other load on it'

      - alert: DisksSlow
        expr: quantile by (cluster) (0.5, dlog_disk_write_seconds) > 0.5
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: 'most disks take {{ $value | humanizeDuration }} for a write, so all calls are slow; look for other load on that storage'

      - alert: DiskHung
        expr: max by (cluster, node) (dlog_node_sick{cause="hung_disk"}) == 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: 'the disk of node {{ $labels.node }} has kept a read or write waiting for over 15 seconds; check its volume'

      # A node is sick for only half a minute after each failure, so this looks back far enough to bridge the gaps.
      - alert: NodeUnsteady
        expr: max by (cluster, node) (max_over_time(dlog_node_sick{cause="unsteady"}[5m])) == 1
        labels:
          severity: warning
        annotations:
          summary: 'node {{ $labels.node }} has crashed, paused or dropped out repeatedly; read its log'

      - alert: ClocksDisagree
        expr: max by (cluster) (dlog_clocks_apart_seconds) > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: 'the clocks are {{ $value | humanizeDuration }} apart and no majority agrees, so timers may be late; check NTP on every machine'

      # Fires only if the peer itself is running. Otherwise NodeDown already reports the problem.
      - alert: LinkDown
        expr: dlog_peer_up == 0 and on (cluster, peer) label_replace(dlog_build_info, "peer", "$1", "node", "(.+)")
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is not hearing from {{ $labels.peer }}, which is running'

      - alert: ReplicaLag
        expr: dlog_peer_lag_entries > 10000 and on (cluster, instance, peer) dlog_peer_up == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.peer }} is {{ $value }} entries behind its leader {{ $labels.instance }}'

      # A queue is a consumer group too, so the next four cover queues, and their summaries then speak of jobs.
      # Every node reports every group. The median ignores the stale figure of a node that is cut off.
      - alert: ConsumerGroupLag
        expr: quantile by (cluster, group) (0.5, dlog_group_lag) > 1000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ if query (printf "dlog_queue_outcomes_total{cluster=%q,queue=%q}" $labels.cluster $labels.group) -}}
            the queue {{ $labels.group }} has {{ $value }} jobs to run; add workers, or run distributed-log jobs {{ $labels.group }} to see whether they fail
            {{- else -}}
            the consumer group {{ $labels.group }} is {{ $value }} messages behind
            {{- end }}

      # A healthy long job, a wait that a job has chosen, and a group that was paused on purpose do not cause this alert.
      - alert: ConsumerGroupStalled
        expr: quantile by (cluster, group) (0.5, dlog_group_stalled_age_seconds unless dlog_group_paused == 1) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ if query (printf "dlog_queue_outcomes_total{cluster=%q,queue=%q}" $labels.cluster $labels.group) -}}
            the queue {{ $labels.group }} makes no progress, and its oldest job has waited {{ $value | humanizeDuration }}; for the cause, run distributed-log status
            {{- else -}}
            the consumer group {{ $labels.group }} makes no progress, and its oldest message has waited {{ $value | humanizeDuration }}
            {{- end }}

      # A dead letter is open until someone replays or discards it. A failed workflow instance is one in the workflow's group.
      - alert: OpenDeadLetters
        expr: quantile by (cluster, group) (0.5, dlog_group_dead_letters) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ if query (printf "dlog_queue_outcomes_total{cluster=%q,queue=%q}" $labels.cluster $labels.group) -}}
            the queue {{ $labels.group }} has dead jobs ({{ $value }}); see them with distributed-log jobs {{ $labels.group }} --list --state dead, and then retry or cancel them
            {{- else -}}
            the consumer group {{ $labels.group }} has open dead letters ({{ $value }}), such as failed jobs or failed workflow instances
            {{- end }}

      # A stream does not count between the end of a back-off and the next try, so this looks at the last two minutes.
      - alert: StuckStreams
        expr: quantile by (cluster, group) (0.5, max_over_time(dlog_group_stuck_streams[2m])) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ if query (printf "dlog_queue_outcomes_total{cluster=%q,queue=%q}" $labels.cluster $labels.group) -}}
            the queue {{ $labels.group }} has jobs that have failed 50 times or more ({{ $value }}); see why with distributed-log jobs {{ $labels.group }} --list --state retrying
            {{- else -}}
            the consumer group {{ $labels.group }} has streams that keep failing ({{ $value }}), such as workflow instances that wait for other code
            {{- end }}

      - alert: FrequentElections
        expr: max by (cluster) (increase(dlog_leader_elections_total[10m])) > 4
        labels:
          severity: warning
        annotations:
          summary: 'the leader changed {{ $value | humanize }} times in ten minutes'

      - alert: DiskNearlyFull
        expr: dlog_disk_used_ratio > 0.9
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'the disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full; for the command that makes room, run distributed-log status'

      - alert: DiskFull
        expr: dlog_disk_full == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} is refusing writes: its disk is full; for the command that makes room, run distributed-log status'

      # The other causes are an operator's choice, or have alerts of their own.
      - alert: CompactionHeldBack
        expr: dlog_compaction_held_back{cause=~"failure|space|snapshot"} == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has not been able to compact its log for an hour ({{ $labels.cause }}); for what to do, run distributed-log status'

      - alert: LimitNearlyReached
        expr: max by (cluster, limit) (dlog_limit_used_ratio) >= 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'the cluster has reached {{ $value | humanizePercentage }} of its limit on {{ $labels.limit }}; to see whether jobs or queues use it, and what to do, run distributed-log status'

      # A new leader counts the lag from its election, so the alert looks back far enough to outlast a change of leader.
      - alert: ArchiveBehind
        expr: max by (cluster) (max_over_time(dlog_archive_lag_seconds[2m])) > 60
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: 'the archive is {{ $value | humanizeDuration }} behind the log'

      - alert: ArchiveUrlMissing
        expr: dlog_archive_url_missing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'the log is archived, but {{ $labels.instance }} has no ARCHIVE_URL'

      # Prometheus cannot scrape a node whose certificate has expired; from then on it reports NodeDown.
      - alert: CertificateExpiring
        expr: >-
          dlog_certificate_remaining_seconds < 14 * 86400
          and dlog_certificate_remaining_seconds < dlog_certificate_lifetime_seconds / 4
        labels:
          severity: warning
        annotations:
          summary: 'the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
