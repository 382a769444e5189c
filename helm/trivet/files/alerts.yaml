groups:
  - name: trivet
    rules:
      - alert: TrivetNoLeader
        expr: max by (namespace, job) (trivet_is_leader) == 0 or min by (namespace, job) (trivet_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: trivet has no leader, or a node cannot find it
          description: Writes fail on nodes that have no leader. Check which pods are running, and read /readyz on each.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetnoleader
      - alert: TrivetDown
        expr: count by (namespace, job) (up == 0 and on (namespace, job, instance) count_over_time(trivet_members[1h]) > 0) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of trivet's nodes cannot be scraped"
          description: The node is down, or Prometheus cannot reach its HTTP port.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdown
      - alert: TrivetGone
        expr: count by (namespace, job) (last_over_time(trivet_is_leader[1d])) unless count by (namespace, job) (trivet_is_leader)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No trivet node can be scraped
          description: All nodes are down or unreachable from Prometheus. Check the pods' events. After an intentional uninstall, this alert clears within a day.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetgone
      - alert: TrivetMemberDown
        expr: max by (namespace, job) (trivet_members and trivet_is_leader == 1) - max by (namespace, job) (trivet_members_reachable and trivet_is_leader == 1) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of trivet's members are not responding to the leader"
          description: The cluster keeps working while a majority responds. "trivet status" shows which members are down.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetmemberdown
      - alert: TrivetQuorumAtRisk
        expr: max by (namespace, job) (trivet_voters_reachable) - floor(max by (namespace, job) (trivet_voters) / 2) <= 1 and max by (namespace, job) (trivet_voters) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: trivet cannot lose another node
          description: Only a bare majority of the voters is responding. Bring a member back before any maintenance.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetquorumatrisk
      - alert: TrivetSharedMachine
        expr: max by (namespace, job) (last_over_time(trivet_voters_sharing_machine[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of trivet's voters share a machine"
          description: If that machine fails, the cluster stops. "trivet doctor" names the nodes. Move one of them to another machine.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetsharedmachine
      - alert: TrivetWritesLost
        expr: trivet_dropped_backups > 0
        labels: {severity: critical}
        annotations:
          summary: "trivet has lost acknowledged writes, and {{ $labels.instance }} has a backup of them"
          description: A voter has probably run on an older copy of its data directory. "trivet status" names the backup.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetwriteslost
      - alert: TrivetReplicasDisputed
        expr: max by (namespace, job) (trivet_replica_disputed) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: trivet's replicas differ, and no copy has a majority
          description: Clients may get different answers from different nodes. Start any voter that is down, or choose a copy with "trivet members keep NAME".
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicasdisputed
      - alert: TrivetReplicaDiverged
        expr: trivet_replica_diverged == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has diverged, and has not been replaced"
          description: It serves no clients until it has a fresh copy of the data. Its log says what it is waiting for.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicadiverged
      - alert: TrivetReplicaDamaged
        expr: trivet_replica_damaged == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has damaged data, and has not been repaired"
          description: It still votes, but serves no clients until it has a fresh copy. Start any voter that is down, and check its disk.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicadamaged
      - alert: TrivetReplicaReplaced
        expr: time() - (trivet_replica_evidence_timestamp_seconds > 0) < 86400
        labels: {severity: warning}
        annotations:
          summary: "The data on {{ $labels.instance }} differed from the other replicas"
          description: The node repairs itself and keeps the old data as evidence. The cause is bad hardware or a bug, so check the machine and report it.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicareplaced
      - alert: TrivetReplicasUnchecked
        expr: time() - (trivet_replica_agreed_timestamp_seconds > 0) > 86400 and trivet_members > 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not matched its data with a majority for too long"
          description: A difference between the replicas could go unnoticed. Check that all voters answer and run the same version.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetreplicasunchecked
      - alert: TrivetLagging
        expr: trivet_lag_entries > 1000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} log entries behind the leader"
          description: The node is unready until it catches up. Check its CPU and disk.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetlagging
      - alert: TrivetClockSkew
        expr: abs(trivet_clock_skew_seconds) > 0.2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}, compared with the other nodes"
          description: Keys may expire that much early or late, up to half a second. Check the machine's time synchronization, such as chrony.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetclockskew
      - alert: TrivetTimeAhead
        expr: max by (namespace, job) (trivet_time_ahead_seconds) > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "trivet's time is {{ $value | humanizeDuration }} ahead of its machines' clocks"
          description: Keys with an absolute deadline expire early, and scheduled jobs run early. The time is only set back from cluster level 6 on.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivettimeahead
      - alert: TrivetTimeSetBack
        expr: max by (namespace, job) (trivet_time_set_back_seconds and trivet_time_set_back_age_seconds < 3600) > 0
        labels: {severity: warning}
        annotations:
          summary: "trivet's time was {{ $value | humanizeDuration }} ahead, and has been set back"
          description: Keys may have expired early. Keys and delayed jobs that were given a long duration meanwhile are late. Check the machines' time synchronization.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivettimesetback
      - alert: TrivetMachineBusy
        expr: trivet_pause_seconds > 0.3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sometimes waits {{ $value | humanizeDuration }} for a CPU"
          description: Writes and failovers take longer. Give the node more CPU, or move other work off its machine.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetmachinebusy
      - alert: TrivetSlowDisk
        expr: histogram_quantile(0.99, sum by (namespace, job, instance, le) (rate(trivet_log_sync_seconds_bucket[5m]))) > 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its log"
          description: Every write waits for the disks of a majority. Use faster volumes, or look for other writers on them.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetslowdisk
      - alert: TrivetSlowWrites
        expr: histogram_quantile(0.99, sum by (namespace, job, le) (rate(trivet_command_seconds_bucket{command=~"set|lpush|rpush|zadd|xadd|hset|evalsha|exec"}[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "trivet's writes take {{ $value | humanizeDuration }} at the 99th percentile"
          description: Check each node's trivet_log_sync_seconds and CPU, and the network between the nodes.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetslowwrites
      - alert: TrivetDiskFilling
        expr: trivet_disk_free_bytes / trivet_disk_bytes < 0.15
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is filling up"
          description: A node that cannot write its log falls behind. If most nodes cannot, writes fail. Enlarge the volume or delete data.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdiskfilling
      - alert: TrivetDiskFullSoon
        expr: min_over_time(trivet_disk_time_to_full_seconds[2m]) < 4 * 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          description: A backlog is probably growing. "trivet queues" shows which. Add workers or enlarge the volume.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdiskfullsoon
      - alert: TrivetDiskFull
        expr: trivet_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} has no space for its log"
          description: While most nodes' disks are full, commands that add data fail. Enlarge the volume or delete other files, and writes resume automatically.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdiskfull
      - alert: TrivetSnapshotFailing
        expr: increase(trivet_snapshots_total{result="failed"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot take a snapshot"
          description: Its Raft log grows until a snapshot succeeds. The node logs the reason, usually a full disk.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetsnapshotfailing
      - alert: TrivetQueueNotDraining
        expr: min by (namespace, job, db, key) (min_over_time(trivet_queue_length[15m])) > 0 and min by (namespace, job, db, key) (deriv(trivet_queue_length[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The queue {{ $labels.key }} has been growing for half an hour"
          description: Workers are missing or too slow. This alert covers the keys listed in --queue-metrics.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetqueuenotdraining
      - alert: TrivetJobsWaiting
        expr: max by (namespace, job, db, library, queue) (last_over_time(trivet_queue_oldest_seconds[2m])) > 15 * 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Jobs of {{ $labels.library }}'s queue {{ $labels.queue }} have waited for {{ $value | humanizeDuration }}"
          description: Workers are missing, too slow, or stuck. "trivet queues" shows how many jobs are waiting and running.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobswaiting
      - alert: TrivetQueueNearLimit
        expr: max by (namespace, job, db, library, queue) (last_over_time(trivet_queue_limit_ratio[2m])) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.library }}'s queue {{ $labels.queue }} is at {{ $value | humanizePercentage }} of its limit"
          description: At the limit, its producers get the error QUEUEFULL. Stop a runaway producer, add workers, or raise the limit.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetqueuenearlimit
      - alert: TrivetJobsAbandoned
        expr: max by (namespace, job, db, library, queue) (last_over_time(trivet_queue_abandoned_jobs[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.library }}'s queue {{ $labels.queue }} has running jobs whose worker is gone"
          description: They wait until the library returns them, which can take hours. "trivet release" returns them now.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsabandoned
      - alert: TrivetJobsFailing
        expr: |
          max by (namespace, job, db, library, queue) (last_over_time(trivet_queue_jobs{state="failed"}[2m]))
            - min by (namespace, job, db, library, queue) (min_over_time(trivet_queue_jobs{state="failed"}[15m])) >= 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.library }}'s queue {{ $labels.queue }} have failed for good in 15 minutes"
          description: '"trivet failures" groups them by error. Once the cause is fixed, "trivet retry" runs them again.'
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsfailing
      - alert: TrivetJobSetAside
        expr: increase(trivet_dead_elements_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set a job aside that workers kept failing to receive"
          description: It is probably too large for them. "trivet queues" lists it in a queue whose name ends with ":dead".
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsetaside
      - alert: TrivetNeverBackedUp
        expr: max by (namespace, job) (max_over_time(trivet_never_backed_up[15m])) == 1
        for: 25h
        labels: {severity: warning}
        annotations:
          summary: trivet has never been backed up
          description: Replicas do not protect against a mistaken deletion or the loss of all volumes. Schedule backups, or keep an archive.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetneverbackedup
      - alert: TrivetArchiveOld
        expr: min by (namespace, job) (trivet_archive_age_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: trivet's archive has fallen behind
          description: Recent writes cannot be restored. Read the log of trivet backup --follow.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetarchiveold
      - alert: TrivetArchiveGap
        expr: time() - max by (namespace, job) (trivet_archive_gap_timestamp_seconds) < 900
        labels: {severity: warning}
        annotations:
          summary: trivet's archive has a gap
          description: Some recent moments cannot be restored. Read the log of trivet backup --follow.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetarchivegap
      - alert: TrivetProducersRefused
        expr: max by (namespace, job, reason) (max_over_time(trivet_producers_refused[1m])) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "trivet refuses new jobs ({{ $labels.reason }})"
          description: Producers get errors, because the cluster or a queue is at a limit. "trivet status" says what to do.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetproducersrefused
      - alert: TrivetMemoryFull
        expr: max by (namespace, job) (trivet_data_bytes) / max by (namespace, job) (trivet_max_memory_bytes > 0) > 0.9
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "trivet's data uses {{ $value | humanizePercentage }} of max-memory"
          description: At the limit, commands that add data fail with OOM, and so do most workers. Raise the limit first.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetmemoryfull
      - alert: TrivetDatabaseNearQuota
        expr: max by (namespace, job, db) (trivet_database_bytes / trivet_database_max_bytes unless trivet_database_evicts == 1) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "trivet's database {{ $labels.db }} uses {{ $value | humanizePercentage }} of its quota"
          description: At the quota, its producers get the error OOM. Stop a runaway producer, add workers, or raise db-maxmemory.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdatabasenearquota
      - alert: TrivetDatabaseFull
        expr: max by (namespace, job, db) (max_over_time(trivet_database_full[1m])) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "trivet's database {{ $labels.db }} is full"
          description: Its producers get the error OOM, while its workers and the other databases go on. Add workers, delete keys, or raise db-maxmemory.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetdatabasefull
      - alert: TrivetPinnedMemoryHigh
        expr: max by (namespace, job) (trivet_data_pinned_bytes / (trivet_data_pinned_limit_bytes > 0)) > 0.8
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "trivet's pinned data use {{ $value | humanizePercentage }} of their memory limit"
          description: Large sorted sets, and a few bytes of each key, cannot move to disk. At the limit, commands that add data fail with OOM. Drain queues, delete finished jobs, or give every node more memory.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetpinnedmemoryhigh
      - alert: TrivetJobsHeld
        expr: max by (namespace, job) (avg_over_time(trivet_jobs_held[5m])) > 0.5
        labels: {severity: critical}
        annotations:
          summary: Workers get no more jobs, because there is no space for their results
          description: The cluster is full, and what workers keep has used half of their reserve. Delete results or finished jobs, or add memory or disk space.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetjobsheld
      - alert: TrivetHeapHigh
        expr: trivet_heap_pressure == 3
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is nearly out of memory"
          description: Eviction has not freed enough, and backups may be cancelled. Drain queues, delete keys, or give every node more memory.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetheaphigh
      - alert: TrivetRequestsAtLimit
        expr: max by (namespace, job) (increase(trivet_commands_ended_total[10m]) > 0 or increase(trivet_throttled_requests_total[10m]) > 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Requests keep ending at a limit
          description: A library's scheduler or cleanup may be stuck. "trivet run-now QUEUE --due" and "trivet delete" do that work in batches.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetrequestsatlimit
      - alert: TrivetCertificateExpiring
        expr: min by (namespace, job, certificate) (trivet_tls_certificate_expiry_timestamp_seconds) - time() < 7 * 86400
        labels: {severity: critical}
        annotations:
          summary: "trivet's {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}"
          description: Renew it. The nodes reload certificates without a restart.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetcertificateexpiring
      - alert: TrivetFileFaulty
        expr: trivet_file_faulty == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load its new {{ $labels.file }} file"
          description: The node is still using the previous version. Its log has the reason.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetfilefaulty
      - alert: TrivetScraperNotLoggedIn
        expr: max by (namespace, job) (trivet_names_withheld) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Prometheus does not log in to trivet, so it gets no metrics of queues
          description: No alert about a queue can fire. Give the scraper a user and a password.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetscrapernotloggedin
      - alert: TrivetUpgradeUnfinished
        expr: max by (namespace, job) (trivet_newest_level) > max by (namespace, job) (trivet_level)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: trivet's nodes support level {{ $value }}, but the cluster is below it
          description: New features stay off until all members are upgraded and reachable, and none sets a lower --max-level. "trivet status" shows which are behind.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetupgradeunfinished
      - alert: TrivetLinkStopped
        expr: max by (namespace, job) (trivet_link_stopped) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: trivet has stopped following its primary, and waits for an operator
          description: The cluster keeps its data, but gets no more writes. "trivet status" says why.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetlinkstopped
      - alert: TrivetLinkBehind
        expr: max by (namespace, job) (trivet_link_up) == 0 or min by (namespace, job) (trivet_link_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: trivet is not keeping up with the primary that it follows
          description: The link is down, or too far behind. "trivet status" says why.
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetlinkbehind
