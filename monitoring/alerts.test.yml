# promtool test rules monitoring/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 10s
tests:
  - interval: 10s
    input_series:
      - series: kluster_shard_problem{cluster="c",shard="shard_1",state="primary_full"}
        values: 1x12
      - series: kluster_shard_acknowledgements{cluster="c",shard="shard_1"}
        values: 1x60
      - series: kluster_shard_acknowledgements_wanted{cluster="c",shard="shard_1"}
        values: 2x60
      - series: kluster_machine_up{machine="10.0.0.1"}
        values: 0x12
    alert_rule_test:
      - eval_time: 10s
        alertname: KlusterShardProblem
        exp_alerts: []
      - eval_time: 1m
        alertname: KlusterShardProblem
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, shard: shard_1, state: primary_full }
            exp_annotations: { summary: shard_1 of c is primary_full }
      - eval_time: 90s
        alertname: KlusterMachineDown
        exp_alerts:
          - exp_labels: { severity: critical, machine: 10.0.0.1 }
            exp_annotations: { summary: The agent of 10.0.0.1 does not answer }
      - eval_time: 6m
        alertname: KlusterShardDegraded
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, shard: shard_1 }
            exp_annotations:
              summary: Commits of shard_1 of c wait for 1 replicas, fewer than wanted
  - interval: 1m
    input_series:
      - series: up{job="kluster",instance="10.0.0.1:35001"}
        values: 1x3 _x20
      - series: up{job="mysql",instance="10.0.0.1:57002"}
        values: 0x20
      - series: mysql_up{cluster="c",shard="shard_1",node="10.0.0.1:57001"}
        values: 0x20
      - series: kluster_replica_lag_seconds{cluster="c",shard="shard_1",node="10.0.0.2:57001"}
        values: 0x5 90x20
      - series: kluster_manager_leader{instance="10.0.0.1:35001"}
        values: 1x3 0x20
      - series: kluster_prepared_transaction_age_seconds{cluster="c",shard="shard_1"}
        values: 0+60x20
      - series: node_filesystem_avail_bytes{job="node",machine="10.0.0.1",mountpoint="/"}
        values: 5x20
      - series: node_filesystem_size_bytes{job="node",machine="10.0.0.1",mountpoint="/"}
        values: 100x20
      - series: mysql_global_status_threads_connected{cluster="c",node="10.0.0.1:57001"}
        values: 95x20
      - series: mysql_global_variables_max_connections{cluster="c",node="10.0.0.1:57001"}
        values: 100x20
    alert_rule_test:
      - eval_time: 3m
        alertname: KlusterNoLeader
        exp_alerts: []
      - eval_time: 6m
        alertname: KlusterNoLeader
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'No manager is the leader: clusters serve, without automatic failover'
      - eval_time: 10m
        alertname: KlusterPreparedTransactionOld
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, shard: shard_1 }
            exp_annotations: { summary: A transaction of shard_1 of c stays prepared and keeps its locks }
      - eval_time: 3m
        alertname: KlusterManagerDown
        exp_alerts: []
      - eval_time: 15m
        alertname: KlusterManagerDown
        exp_alerts:
          - exp_labels: { severity: critical, job: kluster }
            exp_annotations:
              summary: 'The manager does not answer: clusters serve, without automatic failover'
      - eval_time: 6m
        alertname: KlusterStorageNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, shard: shard_1, node: '10.0.0.1:57001' }
            exp_annotations: { summary: 'MySQL 10.0.0.1:57001 of shard_1 in c does not answer' }
      - eval_time: 6m
        alertname: KlusterReplicaLag
        exp_alerts: []
      - eval_time: 12m
        alertname: KlusterReplicaLag
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, shard: shard_1, node: '10.0.0.2:57001' }
            exp_annotations: { summary: 'Replica 10.0.0.2:57001 of shard_1 in c is 90 seconds behind' }
      - eval_time: 6m
        alertname: KlusterFiguresMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: mysql, instance: '10.0.0.1:57002' }
            exp_annotations: { summary: '10.0.0.1:57002 serves no metrics' }
      - eval_time: 6m
        alertname: KlusterDiskSpaceLow
        exp_alerts:
          - exp_labels: { severity: warning, job: node, machine: 10.0.0.1, mountpoint: / }
            exp_annotations: { summary: '/ of 10.0.0.1 has 5% of its space left' }
      - eval_time: 6m
        alertname: KlusterConnectionsNearLimit
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, node: '10.0.0.1:57001' }
            exp_annotations: { summary: 'MySQL 10.0.0.1:57001 of c uses 95% of its connections' }
  # Only `busy` has a problem: `fine` is below the limits, and `quiet` has too few statements.
  - interval: 1m
    input_series:
      - series: kluster_statement_duration_seconds_bucket{cluster="busy",node="n",le="1"}
        values: 0+588x20
      - series: kluster_statement_duration_seconds_bucket{cluster="busy",node="n",le="2"}
        values: 0+600x20
      - series: kluster_statement_duration_seconds_bucket{cluster="busy",node="n",le="+Inf"}
        values: 0+600x20
      - series: kluster_statement_duration_seconds_count{cluster="busy",node="n"}
        values: 0+600x20
      - series: kluster_statement_errors_total{cluster="busy",node="n"}
        values: 0+60x20
      - series: kluster_statement_duration_seconds_bucket{cluster="fine",node="n",le="1"}
        values: 0+597x20
      - series: kluster_statement_duration_seconds_bucket{cluster="fine",node="n",le="2"}
        values: 0+600x20
      - series: kluster_statement_duration_seconds_bucket{cluster="fine",node="n",le="+Inf"}
        values: 0+600x20
      - series: kluster_statement_duration_seconds_count{cluster="fine",node="n"}
        values: 0+600x20
      - series: kluster_statement_errors_total{cluster="fine",node="n"}
        values: 0+6x20
      - series: kluster_statement_duration_seconds_bucket{cluster="quiet",node="n",le="1"}
        values: 0+1x20
      - series: kluster_statement_duration_seconds_bucket{cluster="quiet",node="n",le="2"}
        values: 0+6x20
      - series: kluster_statement_duration_seconds_bucket{cluster="quiet",node="n",le="+Inf"}
        values: 0+6x20
      - series: kluster_statement_duration_seconds_count{cluster="quiet",node="n"}
        values: 0+6x20
      - series: kluster_statement_errors_total{cluster="quiet",node="n"}
        values: 0+5x20
      - series: kluster_compute_longest_lock_wait_seconds{cluster="busy",node="n"}
        values: 0 30 45 0 0 0
    alert_rule_test:
      - eval_time: 5m
        alertname: KlusterStatementsSlow
        exp_alerts: []
      - eval_time: 18m
        alertname: KlusterStatementsSlow
        exp_alerts:
          - exp_labels: { severity: warning, cluster: busy }
            exp_annotations: { summary: 1% of the statements of busy take longer than 1.5s }
      - eval_time: 12m
        alertname: KlusterStatementsFailing
        exp_alerts:
          - exp_labels: { severity: warning, cluster: busy }
            exp_annotations: { summary: 10% of the statements of busy fail }
      - eval_time: 1m
        alertname: KlusterLockWaitLong
        exp_alerts: []
      - eval_time: 3m
        alertname: KlusterLockWaitLong
        exp_alerts:
          - exp_labels: { severity: warning, cluster: busy, node: 'n' }
            exp_annotations: { summary: A session of n in busy has waited 45s for a lock }
      - eval_time: 5m
        alertname: KlusterLockWaitLong
        exp_alerts: []
  - interval: 1m
    input_series:
      - series: kluster_standby_state{cluster="c",role="standby",state="cut_off"}
        values: 1 1 stale
      - series: kluster_standby_state{cluster="c",role="standby",state="failing"}
        values: _ _ 1 1
      - series: kluster_standby_state{cluster="d",role="standby",state="following"}
        values: 1x3
    alert_rule_test:
      - eval_time: 150s
        alertname: KlusterStandbyProblem
        exp_alerts:
          - exp_labels: { severity: warning, cluster: c, role: standby }
            exp_annotations: { summary: The pair of the standby cluster c has no standby that follows }
  - name: a drained machine raises no alert
    interval: 1m
    input_series:
      - series: kluster_machine_drained{machine="10.0.0.1"}
        values: 1x20
      - series: kluster_machine_up{machine="10.0.0.1"}
        values: 0x20
      - series: up{job="kluster",instance="10.0.0.1:35001"}
        values: 0x20
      - series: up{job="mysql",instance="10.0.0.1:57002"}
        values: 0x20
      - series: mysql_up{cluster="c",shard="shard_1",node="10.0.0.1:57001"}
        values: 0x20
      - series: kluster_compute_node_up{cluster="c",node="10.0.0.1:47001"}
        values: 0x20
      - series: kluster_compute_node_up{cluster="c",node="10.0.0.11:47001"}
        values: 0x20
    alert_rule_test:
      - { eval_time: 19m, alertname: KlusterMachineDown, exp_alerts: [] }
      - { eval_time: 19m, alertname: KlusterManagerDown, exp_alerts: [] }
      - { eval_time: 19m, alertname: KlusterFiguresMissing, exp_alerts: [] }
      - { eval_time: 19m, alertname: KlusterStorageNodeDown, exp_alerts: [] }
      - eval_time: 19m
        alertname: KlusterComputeNodeDown
        exp_alerts:
          - exp_labels: { severity: critical, cluster: c, node: '10.0.0.11:47001' }
            exp_annotations: { summary: 'Compute node 10.0.0.11:47001 of c does not serve' }
