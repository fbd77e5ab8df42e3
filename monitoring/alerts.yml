# Alert rules for Prometheus. docs/tasks/monitoring.md tells what to do about each.
groups:
  - name: kluster
    rules:
      - alert: KlusterManagerDown
        expr: up{job="kluster"} == 0 unless on (instance) (label_replace(up, "machine", "$1", "instance", "[[]?(.*?)]?:[0-9]+") and on (machine) kluster_machine_drained) or absent(up{job="kluster"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.instance "The manager" }} does not answer: clusters serve, without automatic failover'
      - alert: KlusterNoLeader
        expr: sum(kluster_manager_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No manager is the leader: clusters serve, without automatic failover'
      - alert: KlusterShardProblem
        expr: kluster_shard_problem{state=~"primary_.*|group_.*|second_writer"} == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.shard }} of {{ $labels.cluster }} is {{ $labels.state }}'
      - alert: KlusterReplicaProblem
        expr: kluster_shard_problem{state=~"replica_.*|node_.*|member_down|route_stale"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.shard }} of {{ $labels.cluster }} is {{ $labels.state }}'
      - alert: KlusterShardDegraded
        expr: kluster_shard_acknowledgements < kluster_shard_acknowledgements_wanted
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Commits of {{ $labels.shard }} of {{ $labels.cluster }} wait for {{ $value }} replicas, fewer than wanted'
      - alert: KlusterFailoverSuspended
        expr: kluster_shard_failover_suspended == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.shard }} of {{ $labels.cluster }} has had no automatic failover for an hour'
      - alert: KlusterPreparedTransactionOld
        expr: kluster_prepared_transaction_age_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A transaction of {{ $labels.shard }} of {{ $labels.cluster }} stays prepared and keeps its locks'
      - alert: KlusterLogsNotStored
        expr: kluster_archive_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'What {{ $labels.shard }} of {{ $labels.cluster }} has committed in the last {{ $value }} seconds is in no backup'
      - alert: KlusterBackupDamaged
        expr: kluster_backup_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: 'The newest backup of {{ $labels.cluster }} cannot be restored'
      - alert: KlusterImportProblem
        expr: kluster_import_problem == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The import of {{ $labels.database }} into {{ $labels.cluster }} has stopped, or its changes do not flow'
      - alert: KlusterStandbyProblem
        expr: max by (cluster, role) (kluster_standby_state{state=~"cut_off|failing|copying|stopped|alone"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The pair of the {{ $labels.role }} cluster {{ $labels.cluster }} has no standby that follows'
      - alert: KlusterStandbyLag
        expr: kluster_standby_state{state="lagging"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The standby in the pair of {{ $labels.cluster }} is further behind than its limit'
      - alert: KlusterPrimaryDeposed
        expr: kluster_standby_state{state="deposed"} == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster }} refuses writes, because its standby was promoted'
      - alert: KlusterBackupOld
        expr: time() - kluster_backup_timestamp_seconds > 2 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'The newest backup of {{ $labels.cluster }} is more than two days old'
      - alert: KlusterMachineDown
        expr: kluster_machine_up == 0 unless on (machine) kluster_machine_drained
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The agent of {{ $labels.machine }} does not answer'
      - alert: KlusterComputeNodeDown
        expr: kluster_compute_node_up == 0 unless on (node) (label_replace(kluster_compute_node_up, "machine", "$1", "node", "[[]?(.*?)]?:[0-9]+") and on (machine) kluster_machine_drained)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'Compute node {{ $labels.node }} of {{ $labels.cluster }} does not serve'
      - alert: KlusterManagerOverloaded
        expr: sum(kluster_watch_overdue) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The manager checks shards later than it should'
      - alert: KlusterStorageNodeDown
        expr: mysql_up == 0 unless on (node) (label_replace(mysql_up, "machine", "$1", "node", "[[]?(.*?)]?:[0-9]+") and on (machine) kluster_machine_drained)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'MySQL {{ $labels.node }} of {{ $labels.shard }} in {{ $labels.cluster }} does not answer'
      - alert: KlusterReplicaLag
        expr: kluster_replica_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Replica {{ $labels.node }} of {{ $labels.shard }} in {{ $labels.cluster }} is {{ $value }} seconds behind'
      - alert: KlusterFiguresMissing
        expr: up{job=~"node|mysql|postgres"} == 0 unless on (instance) (label_replace(up, "machine", "$1", "instance", "[[]?(.*?)]?:[0-9]+") and on (machine) kluster_machine_drained)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} serves no metrics'
      - alert: KlusterDiskSpaceLow
        expr: node_filesystem_avail_bytes{job="node"} / node_filesystem_size_bytes{job="node"} < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.mountpoint }} of {{ $labels.machine }} has {{ $value | humanizePercentage }} of its space left'
      - alert: KlusterConnectionsNearLimit
        expr: mysql_global_status_threads_connected / mysql_global_variables_max_connections > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'MySQL {{ $labels.node }} of {{ $labels.cluster }} uses {{ $value | humanizePercentage }} of its connections'
      # Both alerts about statements need one statement per second, because a few slow or failed ones are normal.
      - alert: KlusterStatementsSlow
        expr: histogram_quantile(0.99, sum by (cluster, le) (rate(kluster_statement_duration_seconds_bucket[5m]))) > 1 and sum by (cluster) (rate(kluster_statement_duration_seconds_count[5m])) >= 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '1% of the statements of {{ $labels.cluster }} take longer than {{ $value | humanizeDuration }}'
      - alert: KlusterStatementsFailing
        expr: sum by (cluster) (rate(kluster_statement_errors_total[5m])) / (sum by (cluster) (rate(kluster_statement_duration_seconds_count[5m])) >= 1) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the statements of {{ $labels.cluster }} fail'
      # Shards end a wait for a row after 50 seconds. The next statement then waits again, and the alert must stay.
      - alert: KlusterLockWaitLong
        expr: max_over_time(kluster_compute_longest_lock_wait_seconds[2m]) > 30
        labels: { severity: warning }
        annotations:
          summary: 'A session of {{ $labels.node }} in {{ $labels.cluster }} has waited {{ $value | humanizeDuration }} for a lock'
