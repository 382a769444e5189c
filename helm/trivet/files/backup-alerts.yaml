# These take the metrics of kube-state-metrics. The chart fills in NAMESPACE, CRONJOB and the 48 hours.
groups:
  - name: trivet-backup
    rules:
      - alert: TrivetBackupFailed
        expr: >-
          max by (namespace) (kube_job_status_start_time{namespace="NAMESPACE", job_name=~"CRONJOB-[0-9]+"}
          and on (namespace, job_name) kube_job_failed{condition="true"} == 1)
          > max by (namespace) (kube_cronjob_status_last_successful_time{namespace="NAMESPACE", cronjob="CRONJOB"}
          or kube_cronjob_created{namespace="NAMESPACE", cronjob="CRONJOB"})
        labels: {severity: warning}
        annotations:
          summary: The last trivet backup failed
          description: "Find the Job with kubectl -n NAMESPACE get jobs, and read its log. This alert clears after the next successful backup."
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetbackupfailed
      - alert: TrivetBackupOld
        expr: >-
          time() - max by (namespace, cronjob) (kube_cronjob_status_last_successful_time{namespace="NAMESPACE", cronjob="CRONJOB"}
          or kube_cronjob_created{namespace="NAMESPACE", cronjob="CRONJOB"}) > 48 * 3600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The last successful trivet backup is older than 48 hours
          description: "Check whether the CronJob is running: kubectl -n NAMESPACE get cronjob,jobs."
          runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetbackupold
