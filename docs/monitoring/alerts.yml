# What each alert means and what to do about it: README.md beside this file.
groups:
  - name: distributed-log
    rules:
      - alert: SplitBrain
        expr: count_values by (cluster) ("epoch", dlog_epoch and on (cluster, instance) dlog_is_leader == 1) > 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} nodes say that they lead in epoch {{ $labels.epoch }}'

      - alert: CausalityViolation
        expr: dlog_causality_violations_total > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has stored {{ $value }} batches against the order'

      - alert: NoLeader
        expr: max by (cluster) (dlog_leader_id) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: 'no node knows a leader: writes wait and are refused'

      - alert: NodeDown
        expr: up{job="distributed-log"} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not answer'

      - alert: NodeCannotVote
        expr: dlog_identity_trouble == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot vote; its /health says why'

      # Only where the peer itself runs: else it is NodeDown, and said once.
      - alert: LinkDown
        expr: dlog_peer_up == 0 and on (cluster, peer) label_replace(dlog_build_info, "peer", "$1", "node", "(.+)")
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} hears nothing of {{ $labels.peer }}, which runs'

      - alert: ReplicaLag
        expr: dlog_peer_lag_entries > 10000 and on (cluster, instance, peer) dlog_peer_up == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.peer }} is {{ $value }} entries behind its leader {{ $labels.instance }}'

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
          summary: 'the disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full'

      - alert: DiskFull
        expr: dlog_disk_full == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} refuses writes: its disk has no room for the next segment'

      # Prometheus cannot scrape a node whose certificate has expired; from then on it reports NodeDown.
      - alert: CertificateExpiring
        expr: >-
          dlog_certificate_remaining_seconds < 14 * 86400
          and dlog_certificate_remaining_seconds < dlog_certificate_lifetime_seconds / 4
        labels:
          severity: warning
        annotations:
          summary: 'the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
