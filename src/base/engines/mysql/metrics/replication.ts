import { GtidSet } from '../../../core/gtid-set.ts';
import { gauge, type Metric } from '../../../core/metrics.ts';
import { numberOf, textOf, type SqlRow } from '../../sql.ts';
import { groupChannel } from '../replication/group.ts';
import { lagOf } from '../replication/replication-lag.ts';

/** All members of the group from the view of this server; empty if it is in no group. */
export const groupStatement = `
  SELECT MEMBER_ID AS member_id, MEMBER_HOST AS member_host, MEMBER_PORT AS member_port, MEMBER_STATE AS member_state,
         MEMBER_ROLE AS member_role, MEMBER_VERSION AS member_version
    FROM performance_schema.replication_group_members WHERE MEMBER_ID <> ''`;

/**
 * Values of SHOW REPLICA STATUS, with the names that dashboards know from SHOW SLAVE STATUS. Group members
 * have no metrics of the replication threads, which would always look stopped.
 */
function replicaStatus(row: SqlRow): readonly Metric[] {
  if (textOf(row, 'channel') === groupChannel) return [];
  const labels = {
    channel_name: textOf(row, 'channel'),
    connection_name: '',
    master_host: textOf(row, 'source_host'),
    master_uuid: textOf(row, 'source_uuid'),
  };
  const lag = lagOf(row);
  const values: Readonly<Record<string, number>> = {
    slave_io_running: Number(textOf(row, 'receiver') === 'ON'),
    slave_sql_running: Number(textOf(row, 'applier') === 'ON'),
    last_io_errno: numberOf(row, 'receiver_error'),
    last_sql_errno: numberOf(row, 'applier_error'),
    sql_delay: numberOf(row, 'delay'),
    ...(lag !== null && { seconds_behind_master: Math.floor(lag) }),
  };
  return Object.entries(values).map(([name, value]) => ({
    name: `mysql_slave_status_${name}`,
    help: `SHOW REPLICA STATUS: ${name}`,
    type: 'untyped',
    samples: [{ labels, value }],
  }));
}

/** Role of the server in its shard, and its replication lag. */
export function replicationMetrics(given: {
  readonly isReadOnly: boolean;
  /** GTID set. */
  readonly executed: string;
  readonly channels: readonly SqlRow[];
}): readonly Metric[] {
  const { isReadOnly, executed, channels } = given;
  const lags = isReadOnly ? channels.map(lagOf).filter((lag) => lag !== null) : [];
  return [
    {
      name: 'kluster_storage_node_role',
      help: '1, with the role of the node in its shard: source (the primary) or replica',
      type: 'gauge',
      samples: [{ labels: { role: isReadOnly ? 'replica' : 'source' }, value: 1 }],
    },
    {
      name: 'kluster_transactions_total',
      help: 'Committed transactions that have changed data, with those of other nodes',
      type: 'counter',
      samples: [{ value: GtidSet.parse(executed).size }],
    },
    ...(lags.length === 0
      ? []
      : [
          gauge(
            'kluster_replica_lag_seconds',
            'Age of the oldest commit that the replica has received and not applied; 0: none',
            Math.max(...lags),
          ),
        ]),
    ...channels.flatMap(replicaStatus),
  ];
}

export function groupMetrics(members: readonly SqlRow[]): readonly Metric[] {
  return [
    {
      name: 'mysql_perf_schema_replication_group_member_info',
      help: 'Members of the group as this server sees them',
      type: 'gauge',
      samples: members.map((member) => ({
        labels: Object.fromEntries(Object.keys(member).map((column) => [column, textOf(member, column)])),
        value: 1,
      })),
    },
  ];
}
