# promtool's unit tests of what the chart makes of the example in docs/alerts.md. TestTunedGolden keeps the rules current.
rule_files: [../testdata/tuned.golden]
evaluation_interval: 1m
tests:
  - name: each queue has the threshold and the labels of the first exception that matches it
    interval: 1m
    input_series:
      - {series: 'trivet_queue_oldest_seconds{db="0",queue="quick"}', values: '299x20'}
      - {series: 'trivet_queue_oldest_seconds{db="0",queue="mail"}', values: '301x20'}
      - {series: 'trivet_queue_oldest_seconds{db="0",queue="reports"}', values: '7000x20'}
      - {series: 'trivet_queue_oldest_seconds{db="1",queue="reports"}', values: '7201x20'}
      - {series: 'trivet_queue_oldest_seconds{db="2",queue="reports"}', values: '7000x20'}
      - {series: 'trivet_queue_oldest_seconds{db="2",queue="mail"}', values: '301x20'}
      - {series: 'trivet_queue_oldest_seconds{db="3",queue="mail"}', values: '9000x20'}
      - {series: 'trivet_voters_sharing_machine', values: '2x20'}
      - {series: 'trivet_database_bytes{db="1"}', values: '75x20'}
      - {series: 'trivet_database_max_bytes{db="1"}', values: '100x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing",alertname!="TrivetJobsWaiting"}
        eval_time: 9m
        exp_samples: []
      - expr: sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TrivetJobsWaiting",severity="warning",db="0",queue="mail"}', value: 1}
          - {labels: '{alertname="TrivetJobsWaiting",severity="warning",db="1",queue="reports"}', value: 1}
          - {labels: '{alertname="TrivetJobsWaiting",severity="warning",db="2",queue="mail",team="web"}', value: 1}
          - {labels: '{alertname="TrivetDatabaseNearQuota",severity="critical",db="1"}', value: 1}
