# promtool's unit tests of the alerts; CONTRIBUTING.md has the command.
rule_files: [alerts.yaml, backup-alerts.yaml]
evaluation_interval: 15s
tests:
  - name: a link that lags, and one that is down
    interval: 1m
    input_series:
      - {series: 'trivet_link_up{job="t",instance="a"}', values: '1x10 0x5'}
      - {series: 'trivet_link_lag_seconds{job="t",instance="a"}', values: '1x2 90x3 1x9'}
    alert_rule_test:
      - {eval_time: 2m, alertname: TrivetLinkBehind, exp_alerts: []}
      - eval_time: 6m
        alertname: TrivetLinkBehind
        exp_alerts: &linkBehind
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: trivet is not keeping up with the primary that it follows
              description: The link is down, or too far behind. "trivet status" says why.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetlinkbehind
      - {eval_time: 9m, alertname: TrivetLinkBehind, exp_alerts: []}
      - {eval_time: 14m, alertname: TrivetLinkBehind, exp_alerts: *linkBehind}
  - name: a link that stops until the cluster is promoted, and one that is only down
    interval: 1m
    input_series:
      - {series: 'trivet_link_stopped{job="t",instance="a"}', values: '0x2 1x4 stale'}
      - {series: 'trivet_link_stopped{job="t",instance="b"}', values: '0x2 1x4 stale'}
      - {series: 'trivet_link_stopped{job="down",instance="c"}', values: '0x10'}
      - {series: 'trivet_link_up{job="down",instance="c"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 3m, alertname: TrivetLinkStopped, exp_alerts: []}
      - eval_time: 5m
        alertname: TrivetLinkStopped
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: trivet has stopped following its primary, and waits for an operator
              description: The cluster keeps its data, but gets no more writes. "trivet status" says why.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetlinkstopped
      - {eval_time: 9m, alertname: TrivetLinkStopped, exp_alerts: []}
  - name: no leader
    interval: 15s
    input_series:
      - {series: 'trivet_is_leader{job="t",instance="a"}', values: '1x3 0x12'}
      - {series: 'trivet_is_leader{job="t",instance="b"}', values: '0x16'}
      - {series: 'trivet_has_leader{job="t",instance="a"}', values: '1x3 0x12'}
      - {series: 'trivet_has_leader{job="t",instance="b"}', values: '1x3 0x12'}
    alert_rule_test:
      - {eval_time: 45s, alertname: TrivetNoLeader, exp_alerts: []}
      - eval_time: 2m
        alertname: TrivetNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: trivet has no leader, or a node cannot find it
              description: Writes fail on nodes that have no leader. Check which pods are running, and read /readyz on each.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetnoleader

  - name: one node is cut off and knows no leader
    interval: 15s
    input_series:
      - {series: 'trivet_is_leader{job="t",instance="a"}', values: '1x16'}
      - {series: 'trivet_has_leader{job="t",instance="a"}', values: '1x16'}
      - {series: 'trivet_has_leader{job="t",instance="b"}', values: '0x16'}
    alert_rule_test:
      - eval_time: 2m
        alertname: TrivetNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: trivet has no leader, or a node cannot find it
              description: Writes fail on nodes that have no leader. Check which pods are running, and read /readyz on each.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetnoleader

  - name: all nodes are gone
    interval: 1m
    input_series:
      - {series: 'trivet_is_leader{namespace="n",job="t",instance="a"}', values: '1x10 stale'}
      - {series: 'trivet_is_leader{namespace="n",job="t",instance="b"}', values: '0x10 stale'}
      - {series: 'trivet_is_leader{namespace="n",job="other",instance="c"}', values: '1x200'}
      - {series: 'trivet_is_leader{namespace="n",job="other",instance="d"}', values: '0x10 stale'}
    alert_rule_test:
      - {eval_time: 10m, alertname: TrivetGone, exp_alerts: []}
      - {eval_time: 12m, alertname: TrivetGone, exp_alerts: []}
      - eval_time: 3h
        alertname: TrivetGone
        exp_alerts:
          - exp_labels: {severity: critical, namespace: n, job: t}
            exp_annotations:
              summary: No trivet node can be scraped
              description: All nodes are down or unreachable from Prometheus. Check the pods' events. After an intentional uninstall, this alert clears within a day.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetgone

  - name: a member of three is down
    interval: 15s
    input_series:
      - {series: 'trivet_is_leader{job="t",instance="a"}', values: '1x30'}
      - {series: 'trivet_is_leader{job="t",instance="b"}', values: '0x30'}
      - {series: 'trivet_members{job="t",instance="a"}', values: '3x30'}
      - {series: 'trivet_members{job="t",instance="b"}', values: '3x30'}
      - {series: 'trivet_members{job="t",instance="c"}', values: '3x3 stale'}
      - {series: 'trivet_members_reachable{job="t",instance="a"}', values: '3x3 2x26'}
      - {series: 'trivet_voters{job="t",instance="a"}', values: '3x30'}
      - {series: 'trivet_voters_reachable{job="t",instance="a"}', values: '3x3 2x26'}
      - {series: 'up{job="t",instance="a"}', values: '1x30'}
      - {series: 'up{job="t",instance="b"}', values: '1x30'}
      - {series: 'up{job="t",instance="c"}', values: '1x3 0x26'}
      - {series: 'up{job="other",instance="x"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 45s, alertname: TrivetMemberDown, exp_alerts: []}
      - {eval_time: 45s, alertname: TrivetQuorumAtRisk, exp_alerts: []}
      - eval_time: 4m
        alertname: TrivetMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: "1 of trivet's members are not responding to the leader"
              description: The cluster keeps working while a majority responds. "trivet status" shows which members are down.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetmemberdown
      - eval_time: 4m
        alertname: TrivetQuorumAtRisk
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: trivet cannot lose another node
              description: Only a bare majority of the voters is responding. Bring a member back before any maintenance.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetquorumatrisk
      - eval_time: 4m
        alertname: TrivetDown
        exp_alerts:
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: "1 of trivet's nodes cannot be scraped"
              description: The node is down, or Prometheus cannot reach its HTTP port.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdown

  - name: a member of five is down, which is no risk yet
    interval: 15s
    input_series:
      - {series: 'trivet_voters{job="t",instance="a"}', values: '5x30'}
      - {series: 'trivet_voters_reachable{job="t",instance="a"}', values: '4x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TrivetQuorumAtRisk, exp_alerts: []}

  - name: a cluster of one is as it should be
    interval: 15s
    input_series:
      - {series: 'trivet_is_leader{job="t",instance="a"}', values: '1x30'}
      - {series: 'trivet_has_leader{job="t",instance="a"}', values: '1x30'}
      - {series: 'trivet_voters{job="t",instance="a"}', values: '1x30'}
      - {series: 'trivet_voters_reachable{job="t",instance="a"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TrivetQuorumAtRisk, exp_alerts: []}
      - {eval_time: 4m, alertname: TrivetNoLeader, exp_alerts: []}

  - name: lag, slow disk, slow writes
    interval: 15s
    input_series:
      - {series: 'trivet_lag_entries{job="t",instance="a"}', values: '0x60'}
      - {series: 'trivet_lag_entries{job="t",instance="b"}', values: '5000x60'}
      - {series: 'trivet_log_sync_seconds_bucket{job="t",instance="a",le="0.1024"}', values: '0+100x60'}
      - {series: 'trivet_log_sync_seconds_bucket{job="t",instance="a",le="+Inf"}', values: '0+100x60'}
      - {series: 'trivet_log_sync_seconds_bucket{job="t",instance="b",le="0.1024"}', values: '0x60'}
      - {series: 'trivet_log_sync_seconds_bucket{job="t",instance="b",le="0.2048"}', values: '0+100x60'}
      - {series: 'trivet_log_sync_seconds_bucket{job="t",instance="b",le="+Inf"}', values: '0+100x60'}
      - {series: 'trivet_command_seconds_bucket{job="t",instance="a",command="lpush",le="0.5"}', values: '0x60'}
      - {series: 'trivet_command_seconds_bucket{job="t",instance="a",command="lpush",le="1"}', values: '0+100x60'}
      - {series: 'trivet_command_seconds_bucket{job="t",instance="a",command="lpush",le="+Inf"}', values: '0+100x60'}
      - {series: 'trivet_command_seconds_bucket{job="q",instance="a",command="brpop",le="0.5"}', values: '0x60'}
      - {series: 'trivet_command_seconds_bucket{job="q",instance="a",command="brpop",le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - eval_time: 12m
        alertname: TrivetLagging
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: b}
            exp_annotations:
              summary: "b is 5000 log entries behind the leader"
              description: The node is unready until it catches up. Check its CPU and disk.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetlagging
      - eval_time: 12m
        alertname: TrivetSlowDisk
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: b}
            exp_annotations:
              summary: "b takes 203.8ms to sync its log"
              description: Every write waits for the disks of a majority. Use faster volumes, or look for other writers on them.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetslowdisk
      - eval_time: 12m
        alertname: TrivetSlowWrites
        exp_alerts:
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: "trivet's writes take 995ms at the 99th percentile"
              description: Check each node's trivet_log_sync_seconds and CPU, and the network between the nodes.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetslowwrites

  - name: disk, snapshots, memory
    interval: 1m
    input_series:
      - {series: 'trivet_disk_bytes{job="t",instance="a"}', values: '1000x90'}
      - {series: 'trivet_disk_free_bytes{job="t",instance="a"}', values: '100x90'}
      - {series: 'trivet_disk_full{job="t",instance="a"}', values: '0x80 1x10'}
      - {series: 'trivet_disk_full{job="t",instance="b"}', values: '0x90'}
      - {series: 'trivet_disk_bytes{job="t",instance="b"}', values: '10000x90'}
      - {series: 'trivet_disk_free_bytes{job="t",instance="b"}', values: '9000x90'}
      - {series: 'trivet_disk_time_to_full_seconds{job="t",instance="a"}', values: 'Inf Inf 600 Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'trivet_disk_time_to_full_seconds{job="t",instance="b"}', values: '90000x90'}
      - {series: 'trivet_disk_time_to_full_seconds{job="t",instance="c"}', values: '3600x90'}
      - {series: 'trivet_heap_pressure{job="t",instance="a"}', values: '2x30 3x60'}
      - {series: 'trivet_data_pinned_bytes{job="t",instance="a"}', values: '50x30 85x60'}
      - {series: 'trivet_data_pinned_limit_bytes{job="t",instance="a"}', values: '100x90'}
      - {series: 'trivet_data_pinned_bytes{job="free",instance="a"}', values: '85x90'}
      - {series: 'trivet_data_pinned_limit_bytes{job="free",instance="a"}', values: '0x90'}
      - {series: 'trivet_snapshots_total{job="t",instance="a",result="failed"}', values: '0x80 1x10'}
      - {series: 'trivet_snapshots_total{job="t",instance="a",result="ok"}', values: '0+1x90'}
      - {series: 'trivet_data_bytes{job="t",instance="a"}', values: '95x90'}
      - {series: 'trivet_max_memory_bytes{job="t",instance="a"}', values: '100x90'}
      - {series: 'trivet_data_bytes{job="free",instance="a"}', values: '95x90'}
      - {series: 'trivet_max_memory_bytes{job="free",instance="a"}', values: '0x90'}
    alert_rule_test:
      - eval_time: 70m
        alertname: TrivetDiskFilling
        exp_alerts:
          - exp_labels: {severity: critical, job: t, instance: a}
            exp_annotations:
              summary: "The disk of a is filling up"
              description: A node that cannot write its log falls behind. If most nodes cannot, writes fail. Enlarge the volume or delete data.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdiskfilling
      - eval_time: 8m
        alertname: TrivetDiskFullSoon
        exp_alerts:
          - exp_labels: {severity: critical, job: t, instance: c}
            exp_annotations:
              summary: "The disk of c will be full in 1h 0m 0s"
              description: A backlog is probably growing. "trivet queues" shows which. Add workers or enlarge the volume.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdiskfullsoon
      - {eval_time: 35m, alertname: TrivetHeapHigh, exp_alerts: []}
      - eval_time: 70m
        alertname: TrivetHeapHigh
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: "a is nearly out of memory"
              description: Eviction has not freed enough, and backups may be cancelled. Drain queues, delete keys, or give every node more memory.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetheaphigh
      - {eval_time: 30m, alertname: TrivetPinnedMemoryHigh, exp_alerts: []}
      - eval_time: 70m
        alertname: TrivetPinnedMemoryHigh
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: "trivet's pinned data use 85% of their memory limit"
              description: Large sorted sets, and a few bytes of each key, cannot move to disk. At the limit, commands that add data fail with OOM. Drain queues, delete finished jobs, or give every node more memory.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetpinnedmemoryhigh
      - {eval_time: 70m, alertname: TrivetDiskFull, exp_alerts: []}
      - eval_time: 85m
        alertname: TrivetDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: t, instance: a}
            exp_annotations:
              summary: "The disk of a has no space for its log"
              description: While most nodes' disks are full, commands that add data fail. Enlarge the volume or delete other files, and writes resume automatically.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdiskfull
      - {eval_time: 70m, alertname: TrivetSnapshotFailing, exp_alerts: []}
      - eval_time: 85m
        alertname: TrivetSnapshotFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a, result: failed}
            exp_annotations:
              summary: "a cannot take a snapshot"
              description: Its Raft log grows until a snapshot succeeds. The node logs the reason, usually a full disk.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetsnapshotfailing
      - eval_time: 70m
        alertname: TrivetMemoryFull
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: "trivet's data uses 95% of max-memory"
              description: At the limit, commands that add data fail with OOM, and so do most workers. Raise the limit first.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetmemoryfull

  - name: a queue that grows, one that is worked off, one that stands
    interval: 1m
    input_series:
      - {series: 'trivet_queue_length{job="t",instance="a",db="0",key="mail"}', values: '1+10x60'}
      - {series: 'trivet_queue_length{job="t",instance="b",db="0",key="mail"}', values: '1+10x60'}
      - {series: 'trivet_queue_length{job="t",instance="a",db="0",key="busy"}', values: '0 100 50 0 200 10 0 60 300 0 50 0 9 0 9 0 9 0 70 80 0 9 9 0 100 50 0 200 10 0 60 300 0 50 0 9 0 9 0 9 0 70 80 0 9 9'}
      - {series: 'trivet_queue_length{job="t",instance="a",db="0",key="late"}', values: '500x60'}
    alert_rule_test:
      - eval_time: 40m
        alertname: TrivetQueueNotDraining
        exp_alerts:
          - exp_labels: {severity: warning, job: t, db: "0", key: mail}
            exp_annotations:
              summary: "The queue mail has been growing for half an hour"
              description: Workers are missing or too slow. This alert covers the keys listed in --queue-metrics.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetqueuenotdraining

  - name: the archiver stops
    interval: 1m
    input_series:
      - {series: 'trivet_archive_age_seconds{job="t",instance="a"}', values: '3 3 3+60x9'}
      - {series: 'trivet_archive_gap_timestamp_seconds{job="t",instance="a"}', values: '_ 60x20'}
    alert_rule_test:
      - {eval_time: 17m, alertname: TrivetArchiveGap, exp_alerts: []}
      - eval_time: 2m
        alertname: TrivetArchiveGap
        exp_alerts:
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: trivet's archive has a gap
              description: Some recent moments cannot be restored. Read the log of trivet backup --follow.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetarchivegap
      - {eval_time: 4m, alertname: TrivetArchiveOld, exp_alerts: []}
      - eval_time: 6m
        alertname: TrivetArchiveOld
        exp_alerts:
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: trivet's archive has fallen behind
              description: Recent writes cannot be restored. Read the log of trivet backup --follow.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetarchiveold

  - name: a queue nears its limit
    interval: 1m
    input_series:
      - {series: 'trivet_queue_limit_ratio{job="t",instance="a",db="0",library="rq",queue="mail"}', values: '0.5 0.8 0.9x5'}
    alert_rule_test:
      - {eval_time: 1m, alertname: TrivetQueueNearLimit, exp_alerts: []}
      - eval_time: 4m
        alertname: TrivetQueueNearLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: t, db: "0", library: rq, queue: mail}
            exp_annotations:
              summary: "rq's queue mail is at 90% of its limit"
              description: At the limit, its producers get the error QUEUEFULL. Stop a runaway producer, add workers, or raise the limit.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetqueuenearlimit

  - name: jobs that wait for long, also while the leader changes; some that are worked off
    interval: 1m
    input_series:
      - {series: 'trivet_queue_oldest_seconds{job="t",instance="a",db="0",library="rq",queue="mail"}', values: '0+60x17 stale'}
      - {series: 'trivet_queue_oldest_seconds{job="t",instance="b",db="0",library="rq",queue="mail"}', values: '_x18 1140+60x20'}
      - {series: 'trivet_queue_oldest_seconds{job="t",instance="a",db="0",library="rq",queue="busy"}', values: '0 1000 30 0 1200x3 5x40'}
      - {series: 'trivet_queue_added_total{job="t",instance="a",db="0",library="rq",queue="mail"}', values: '0+60x17 stale'}
      - {series: 'trivet_queue_added_total{job="t",instance="b",db="0",library="rq",queue="mail"}', values: '_x18 9000+60x20'}
    alert_rule_test:
      - {eval_time: 19m, alertname: TrivetJobsWaiting, exp_alerts: []}
      - eval_time: 22m
        alertname: TrivetJobsWaiting
        exp_alerts:
          - exp_labels: {severity: warning, job: t, db: "0", library: rq, queue: mail}
            exp_annotations:
              summary: "Jobs of rq's queue mail have waited for 23m 0s"
              description: Workers are missing, too slow, or stuck. "trivet queues" shows how many jobs are waiting and running.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobswaiting
    # As on the dashboard: a new leader counts from another number, which is no rate.
    promql_expr_test:
      - expr: round(sum by (db, library, queue) (rate(trivet_queue_added_total[10m])), 0.1)
        eval_time: 22m
        exp_samples:
          - {labels: '{db="0", library="rq", queue="mail"}', value: 1}

  - name: certificates
    interval: 1m
    input_series:
      - {series: 'trivet_tls_certificate_expiry_timestamp_seconds{job="t",instance="a",certificate="client"}', values: '86400x10'}
      - {series: 'trivet_tls_certificate_expiry_timestamp_seconds{job="t",instance="a",certificate="peer"}', values: '8640000x10'}
      - {series: 'trivet_file_faulty{job="t",instance="a",file="tls"}', values: '1x10'}
      - {series: 'trivet_file_faulty{job="t",instance="a",file="users"}', values: '0x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: TrivetCertificateExpiring
        exp_alerts:
          - exp_labels: {severity: critical, job: t, certificate: client}
            exp_annotations:
              summary: "trivet's client certificate expires in 23h 55m 0s"
              description: Renew it. The nodes reload certificates without a restart.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetcertificateexpiring
      - eval_time: 5m
        alertname: TrivetFileFaulty
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a, file: tls}
            exp_annotations:
              summary: "a cannot load its new tls file"
              description: The node is still using the previous version. Its log has the reason.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetfilefaulty

  - name: an upgrade that stays unfinished, one that ends, one that is held back
    interval: 1m
    input_series:
      - {series: 'trivet_newest_level{job="t",instance="a"}', values: '1x10 2x100'}
      - {series: 'trivet_newest_level{job="t",instance="b"}', values: '1x110'}
      - {series: 'trivet_level{job="t",instance="a"}', values: '1x110'}
      - {series: 'trivet_level{job="t",instance="b"}', values: '1x110'}
      - {series: 'trivet_newest_level{job="u",instance="a"}', values: '1x10 2x100'}
      - {series: 'trivet_newest_level{job="u",instance="b"}', values: '1x20 2x90'}
      - {series: 'trivet_level{job="u",instance="a"}', values: '1x20 2x90'}
      - {series: 'trivet_level{job="u",instance="b"}', values: '1x20 2x90'}
      - {series: 'trivet_newest_level{job="v",instance="a"}', values: '1x110'}
      - {series: 'trivet_level{job="v",instance="a"}', values: '1x110'}
    alert_rule_test:
      - {eval_time: 1h, alertname: TrivetUpgradeUnfinished, exp_alerts: []}
      - eval_time: 80m
        alertname: TrivetUpgradeUnfinished
        exp_alerts:
          - exp_labels: {severity: warning, job: t}
            exp_annotations:
              summary: trivet's nodes support level 2, but the cluster is below it
              description: New features stay off until all members are upgraded and reachable, and none sets a lower --max-level. "trivet status" shows which are behind.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetupgradeunfinished

  - name: a clock that is wrong, one that was for a moment
    interval: 1m
    input_series:
      - {series: 'trivet_clock_skew_seconds{job="t",instance="a"}', values: '-0.25x20'}
      - {series: 'trivet_clock_skew_seconds{job="t",instance="b"}', values: '0.01x5 3600x2 0.01x13'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TrivetClockSkew, exp_alerts: []}
      - eval_time: 12m
        alertname: TrivetClockSkew
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: "The clock of a is off by 250ms, compared with the other nodes"
              description: Keys may expire that much early or late, up to half a second. Check the machine's time synchronization, such as chrony.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetclockskew

  - name: a busy machine, and one that was for a while
    interval: 1m
    input_series:
      - {series: 'trivet_pause_seconds{job="t",instance="a"}', values: '0.5x20'}
      - {series: 'trivet_pause_seconds{job="t",instance="b"}', values: '0.001x5 2x8 0.001x7'}
    alert_rule_test:
      - {eval_time: 14m, alertname: TrivetMachineBusy, exp_alerts: []}
      - eval_time: 16m
        alertname: TrivetMachineBusy
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: a sometimes waits 500ms for a CPU
              description: Writes and failovers take longer. Give the node more CPU, or move other work off its machine.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetmachinebusy

  - name: replicas differ
    interval: 1m
    input_series:
      - {series: 'trivet_replica_disputed{job="t",instance="a"}', values: '0x4 1x10'}
      - {series: 'trivet_replica_disputed{job="t",instance="b"}', values: '0x4 1x10'}
      - {series: 'trivet_replica_diverged{job="t",instance="a"}', values: '1x15'}
      - {series: 'trivet_replica_diverged{job="t",instance="b"}', values: '0 1x3 0x11'}
    alert_rule_test:
      - {eval_time: 4m, alertname: TrivetReplicasDisputed, exp_alerts: []}
      - eval_time: 7m
        alertname: TrivetReplicasDisputed
        exp_alerts:
          - exp_labels: {severity: critical, job: t}
            exp_annotations:
              summary: trivet's replicas differ, and no copy has a majority
              description: Clients may get different answers from different nodes. Start any voter that is down, or choose a copy with "trivet members keep NAME".
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicasdisputed
      - {eval_time: 9m, alertname: TrivetReplicaDiverged, exp_alerts: []}
      - eval_time: 11m
        alertname: TrivetReplicaDiverged
        exp_alerts:
          - exp_labels: {severity: critical, job: t, instance: a}
            exp_annotations:
              summary: a has diverged, and has not been replaced
              description: It serves no clients until it has a fresh copy of the data. Its log says what it is waiting for.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicadiverged

  - name: a replica was replaced, and the digests stop
    interval: 5m
    input_series:
      - {series: 'trivet_replica_evidence_timestamp_seconds{job="t",instance="a"}', values: '0x11 3600x300'}
      - {series: 'trivet_replica_evidence_timestamp_seconds{job="t",instance="b"}', values: '0x312'}
      - {series: 'trivet_replica_agreed_timestamp_seconds{job="t",instance="a"}', values: '60x312'}
      - {series: 'trivet_replica_agreed_timestamp_seconds{job="t",instance="b"}', values: '0+300x312'}
      - {series: 'trivet_replica_agreed_timestamp_seconds{job="t",instance="alone"}', values: '60x312'}
      - {series: 'trivet_members{job="t",instance="a"}', values: '3x312'}
      - {series: 'trivet_members{job="t",instance="b"}', values: '3x312'}
      - {series: 'trivet_members{job="t",instance="alone"}', values: '1x312'}
    alert_rule_test:
      - {eval_time: 30m, alertname: TrivetReplicaReplaced, exp_alerts: []}
      - eval_time: 2h
        alertname: TrivetReplicaReplaced
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: The data on a differed from the other replicas
              description: The node repairs itself and keeps the old data as evidence. The cause is bad hardware or a bug, so check the machine and report it.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicareplaced
      - {eval_time: 25h30m, alertname: TrivetReplicaReplaced, exp_alerts: []}
      - {eval_time: 23h, alertname: TrivetReplicasUnchecked, exp_alerts: []}
      - eval_time: 25h
        alertname: TrivetReplicasUnchecked
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: a has not matched its data with a majority for too long
              description: A difference between the replicas could go unnoticed. Check that all voters answer and run the same version.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicasunchecked

  - name: a backup fails, and the next one does not
    interval: 5m
    input_series:
      - {series: 'kube_cronjob_created{namespace="NAMESPACE",cronjob="CRONJOB"}', values: '0x800'}
      - {series: 'kube_cronjob_status_last_successful_time{namespace="NAMESPACE",cronjob="CRONJOB"}', values: '_x11 3600x119 40000x700'}
      - {series: 'kube_job_status_start_time{namespace="NAMESPACE",job_name="CRONJOB-2"}', values: '_x60 18000x740'}
      - {series: 'kube_job_failed{namespace="NAMESPACE",job_name="CRONJOB-2",condition="true"}', values: '_x60 1x740'}
    alert_rule_test:
      - {eval_time: 4h, alertname: TrivetBackupFailed, exp_alerts: []}
      - eval_time: 7h
        alertname: TrivetBackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, namespace: NAMESPACE}
            exp_annotations:
              summary: The last trivet backup failed
              description: "Find the Job with kubectl -n NAMESPACE get jobs, and read its log. This alert clears after the next successful backup."
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetbackupfailed
      - {eval_time: 12h, alertname: TrivetBackupFailed, exp_alerts: []}
      - {eval_time: 50h, alertname: TrivetBackupOld, exp_alerts: []}
      - eval_time: 60h
        alertname: TrivetBackupOld
        exp_alerts:
          - exp_labels: {severity: critical, namespace: NAMESPACE, cronjob: CRONJOB}
            exp_annotations:
              summary: The last successful trivet backup is older than 48 hours
              description: "Check whether the CronJob is running: kubectl -n NAMESPACE get cronjob,jobs."
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetbackupold
  - name: workers that wait for space, and workers that have waited for a moment
    interval: 1m
    input_series:
      - {series: 'trivet_jobs_held{job="stuck", instance="a"}', values: 0x9 1x9}
      - {series: 'trivet_jobs_held{job="once", instance="a"}', values: 0x12 1 0x5}
    alert_rule_test:
      - {eval_time: 11m, alertname: TrivetJobsHeld, exp_alerts: []}
      - eval_time: 14m
        alertname: TrivetJobsHeld
        exp_alerts:
          - exp_labels: {severity: critical, job: stuck}
            exp_annotations:
              summary: Workers get no more jobs, because there is no space for their results
              description: The cluster is full, and what workers keep has used half of their reserve. Delete results or finished jobs, or add memory or disk space.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsheld
  - name: a scheduler that keeps failing, and one request that has failed once
    interval: 1m
    input_series:
      - {series: 'trivet_commands_ended_total{job="stuck", instance="a"}', values: 0x4 1x4 2x4 3x4 4x4 5x4}
      - {series: 'trivet_commands_ended_total{job="once", instance="a"}', values: 0x4 1x24}
    alert_rule_test:
      - {eval_time: 19m, alertname: TrivetRequestsAtLimit, exp_alerts: []}
      - eval_time: 21m
        alertname: TrivetRequestsAtLimit
        exp_alerts:
          - exp_labels: {severity: warning, job: stuck}
            exp_annotations:
              summary: Requests keep ending at a limit
              description: A library's scheduler or cleanup may be stuck. "trivet run-now QUEUE --due" and "trivet delete" do that work in batches.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetrequestsatlimit
  - name: a cluster that hovers at a limit across a leader change, and one that touches it once
    interval: 15s
    input_series:
      - {series: 'trivet_producers_refused{job="full", instance="a", reason="max-memory"}', values: 0x7 1 0 1 1 stale}
      - {series: 'trivet_producers_refused{job="full", instance="b", reason="max-memory"}', values: _x13 1 0 1 1 0 1 1 1 0x10}
      - {series: 'trivet_producers_refused{job="once", instance="a", reason="disk"}', values: 0x12 1 0x20}
    alert_rule_test:
      - {eval_time: 3m, alertname: TrivetProducersRefused, exp_alerts: []}
      - {eval_time: 7m, alertname: TrivetProducersRefused, exp_alerts: []}
      - eval_time: 5m
        alertname: TrivetProducersRefused
        exp_alerts:
          - exp_labels: {severity: critical, job: full, reason: max-memory}
            exp_annotations:
              summary: trivet refuses new jobs (max-memory)
              description: Producers get errors, because the cluster or a queue is at a limit. "trivet status" says what to do.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetproducersrefused
  - name: a time that stays a day ahead, one that is set back between two scrapes, and one that is right
    interval: 1m
    input_series:
      - {series: 'trivet_time_ahead_seconds{job="stays", instance="a"}', values: 86400x70}
      - {series: 'trivet_time_ahead_seconds{job="right", instance="a"}', values: 0.3x70}
      - {series: 'trivet_time_set_back_seconds{job="right", instance="a"}', values: 0x70}
      - {series: 'trivet_time_set_back_age_seconds{job="right", instance="a"}', values: 0x70}
      - {series: 'trivet_time_set_back_seconds{job="returns", instance="a"}', values: 0 86400x69}
      - {series: 'trivet_time_set_back_age_seconds{job="returns", instance="a"}', values: 0 10+60x69}
    alert_rule_test:
      - eval_time: 2m
        alertname: TrivetTimeAhead
        exp_alerts:
          - exp_labels: {severity: critical, job: stays}
            exp_annotations:
              summary: trivet's time is 1d 0h 0m 0s ahead of its machines' clocks
              description: Keys with an absolute deadline expire early, and scheduled jobs run early. The time is only set back from cluster level 6 on.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivettimeahead
      - eval_time: 1m
        alertname: TrivetTimeSetBack
        exp_alerts:
          - exp_labels: {severity: warning, job: returns}
            exp_annotations:
              summary: trivet's time was 1d 0h 0m 0s ahead, and has been set back
              description: Keys may have expired early. Keys and delayed jobs that were given a long duration meanwhile are late. Check the machines' time synchronization.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivettimesetback
      - {eval_time: 62m, alertname: TrivetTimeSetBack, exp_alerts: []}
  - name: voters that share a machine, and some that do so only during a drain
    interval: 1m
    input_series:
      - {series: 'trivet_voters_sharing_machine{job="shared", instance="a"}', values: 2x20}
      - {series: 'trivet_voters_sharing_machine{job="drain", instance="a"}', values: 0x9 2x9 0}
    alert_rule_test:
      - {eval_time: 14m, alertname: TrivetSharedMachine, exp_alerts: []}
      - eval_time: 18m
        alertname: TrivetSharedMachine
        exp_alerts:
          - exp_labels: {severity: warning, job: shared}
            exp_annotations:
              summary: 2 of trivet's voters share a machine
              description: If that machine fails, the cluster stops. "trivet doctor" names the nodes. Move one of them to another machine.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetsharedmachine
  - name: a cluster without a backup whose leader changes, and one whose first nightly backup comes after 24 hours
    interval: 5m
    input_series:
      - {series: 'trivet_never_backed_up{job="never", instance="a"}', values: 1x100 stale}
      - {series: 'trivet_never_backed_up{job="never", instance="b"}', values: _x102 1x210}
      - {series: 'trivet_never_backed_up{job="nightly", instance="a"}', values: 1x288 0x24}
    alert_rule_test:
      - {eval_time: 30m, alertname: TrivetNeverBackedUp, exp_alerts: []}
      - {eval_time: 24h30m, alertname: TrivetNeverBackedUp, exp_alerts: []}
      - eval_time: 25h10m
        alertname: TrivetNeverBackedUp
        exp_alerts:
          - exp_labels: {severity: warning, job: never}
            exp_annotations:
              summary: trivet has never been backed up
              description: Replicas do not protect against a mistaken deletion or the loss of all volumes. Schedule backups, or keep an archive.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetneverbackedup
  - name: damage that stays, and damage that is repaired
    interval: 1m
    input_series:
      - {series: 'trivet_replica_damaged{job="t", instance="a"}', values: 1x10}
      - {series: 'trivet_replica_damaged{job="t", instance="b"}', values: 0x3 1x2 0x4}
    alert_rule_test:
      - {eval_time: 4m, alertname: TrivetReplicaDamaged, exp_alerts: []}
      - eval_time: 6m
        alertname: TrivetReplicaDamaged
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: a has damaged data, and has not been repaired
              description: It still votes, but serves no clients until it has a fresh copy. Start any voter that is down, and check its disk.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicadamaged
  - name: lost writes, until their backup is deleted
    interval: 1m
    input_series:
      - {series: 'trivet_dropped_backups{job="t", instance="a"}', values: 0x2 1x3 0x3}
    alert_rule_test:
      - {eval_time: 1m, alertname: TrivetWritesLost, exp_alerts: []}
      - {eval_time: 8m, alertname: TrivetWritesLost, exp_alerts: []}
      - eval_time: 4m
        alertname: TrivetWritesLost
        exp_alerts:
          - exp_labels: {severity: critical, job: t, instance: a}
            exp_annotations:
              summary: trivet has lost acknowledged writes, and a has a backup of them
              description: A voter has probably run on an older copy of its data directory. "trivet status" names the backup.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetwriteslost
  - name: a scraper without a login while the leader changes, and one that logs in while a node starts
    interval: 1m
    input_series:
      - {series: 'trivet_names_withheld{job="anonymous", instance="a"}', values: 1x9 0x10}
      - {series: 'trivet_names_withheld{job="anonymous", instance="b"}', values: 0x9 1x10}
      - {series: 'trivet_names_withheld{job="logged-in", instance="a"}', values: 0x9 1x3 0x6}
    alert_rule_test:
      - {eval_time: 14m, alertname: TrivetScraperNotLoggedIn, exp_alerts: []}
      - eval_time: 16m
        alertname: TrivetScraperNotLoggedIn
        exp_alerts:
          - exp_labels: {severity: warning, job: anonymous}
            exp_annotations:
              summary: Prometheus does not log in to trivet, so it gets no metrics of queues
              description: No alert about a queue can fire. Give the scraper a user and a password.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetscrapernotloggedin

  - name: a job is set aside
    interval: 1m
    input_series:
      - {series: 'trivet_dead_elements_total{job="t",instance="a"}', values: '0x10 1x100'}
      - {series: 'trivet_dead_elements_total{job="t",instance="b"}', values: '0x111'}
    alert_rule_test:
      - {eval_time: 9m, alertname: TrivetJobSetAside, exp_alerts: []}
      - eval_time: 15m
        alertname: TrivetJobSetAside
        exp_alerts:
          - exp_labels: {severity: warning, job: t, instance: a}
            exp_annotations:
              summary: a has set a job aside that workers kept failing to receive
              description: It is probably too large for them. "trivet queues" lists it in a queue whose name ends with ":dead".
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsetaside
      - {eval_time: 80m, alertname: TrivetJobSetAside, exp_alerts: []}

  - name: a worker is gone, and jobs fail
    interval: 1m
    input_series:
      - {series: 'trivet_queue_abandoned_jobs{job="t",instance="a",db="0",library="celery",queue="mail"}', values: '0x10 2x20 0x20'}
      - {series: 'trivet_queue_abandoned_jobs{job="t",instance="a",db="0",library="rq",queue="brief"}', values: '0x10 1 1 0x40'}
      - {series: 'trivet_queue_jobs{job="t",instance="a",state="failed",db="0",library="rq",queue="burst"}', values: '500x10 530x40'}
      - {series: 'trivet_queue_jobs{job="t",instance="a",state="failed",db="0",library="rq",queue="few"}', values: '500x10 503x40'}
    alert_rule_test:
      - {eval_time: 14m, alertname: TrivetJobsAbandoned, exp_alerts: []}
      - eval_time: 17m
        alertname: TrivetJobsAbandoned
        exp_alerts:
          - exp_labels: {severity: warning, job: t, db: "0", library: celery, queue: mail}
            exp_annotations:
              summary: celery's queue mail has running jobs whose worker is gone
              description: They wait until the library returns them, which can take hours. "trivet release" returns them now.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsabandoned
      - {eval_time: 40m, alertname: TrivetJobsAbandoned, exp_alerts: []}
      - {eval_time: 9m, alertname: TrivetJobsFailing, exp_alerts: []}
      - eval_time: 14m
        alertname: TrivetJobsFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: t, db: "0", library: rq, queue: burst}
            exp_annotations:
              summary: 30 jobs of rq's queue burst have failed for good in 15 minutes
              description: '"trivet failures" groups them by error. Once the cause is fixed, "trivet retry" runs them again.'
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsfailing
      - {eval_time: 30m, alertname: TrivetJobsFailing, exp_alerts: []}

  - name: database 1 fills up, 2 is a cache at its quota, 3 has no quota, and 4 is full for a moment
    interval: 1m
    input_series:
      - {series: 'trivet_database_bytes{job="t",instance="a",db="1"}', values: '70x2 85x3 100x5 10x5'}
      - {series: 'trivet_database_bytes{job="t",instance="b",db="1"}', values: '70x2 84x3 100x5 10x5'}
      - {series: 'trivet_database_max_bytes{job="t",instance="a",db="1"}', values: '100x20'}
      - {series: 'trivet_database_max_bytes{job="t",instance="b",db="1"}', values: '100x20'}
      - {series: 'trivet_database_evicts{job="t",instance="a",db="1"}', values: '0x20'}
      - {series: 'trivet_database_evicts{job="t",instance="b",db="1"}', values: '0x20'}
      - {series: 'trivet_database_full{job="t",instance="a",db="1"}', values: '0x6 1x5 0x5'}
      - {series: 'trivet_database_full{job="t",instance="b",db="1"}', values: '0x6 1x5 0x5'}
      - {series: 'trivet_database_bytes{job="t",instance="a",db="2"}', values: '99x20'}
      - {series: 'trivet_database_max_bytes{job="t",instance="a",db="2"}', values: '100x20'}
      - {series: 'trivet_database_evicts{job="t",instance="a",db="2"}', values: '1x20'}
      - {series: 'trivet_database_full{job="t",instance="a",db="2"}', values: '0x20'}
      - {series: 'trivet_database_bytes{job="t",instance="a",db="3"}', values: '5000x20'}
      - {series: 'trivet_database_full{job="t",instance="a",db="4"}', values: '0x8 1 0x10'}
    alert_rule_test:
      - {eval_time: 3m, alertname: TrivetDatabaseNearQuota, exp_alerts: []}
      - eval_time: 5m
        alertname: TrivetDatabaseNearQuota
        exp_alerts:
          - exp_labels: {severity: warning, job: t, db: "1"}
            exp_annotations:
              summary: trivet's database 1 uses 85% of its quota
              description: At the quota, its producers get the error OOM. Stop a runaway producer, add workers, or raise db-maxmemory.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdatabasenearquota
      - {eval_time: 8m, alertname: TrivetDatabaseFull, exp_alerts: []}
      - eval_time: 11m
        alertname: TrivetDatabaseFull
        exp_alerts:
          - exp_labels: {severity: critical, job: t, db: "1"}
            exp_annotations:
              summary: trivet's database 1 is full
              description: Its producers get the error OOM, while its workers and the other databases go on. Add workers, delete keys, or raise db-maxmemory.
              runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdatabasefull
      - {eval_time: 16m, alertname: TrivetDatabaseNearQuota, exp_alerts: []}
      - {eval_time: 16m, alertname: TrivetDatabaseFull, exp_alerts: []}
