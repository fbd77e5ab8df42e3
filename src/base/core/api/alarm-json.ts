import type { AlarmLevel } from '../alarm-address.ts';

/** The types of alarms, beside those that are named after the type of a failed job. */
export type AlarmType =
  | 'machine_offline'
  | 'machine_drained'
  | 'failover_impossible'
  | 'storage_node_exception'
  | 'comp_node_exception'
  | 'proxy_exception'
  | 'shard_exception'
  | 'ddl_blocked'
  | 'binary_logs_held'
  | 'binary_logs_lost'
  | 'manager_offline'
  | 'metadata_exception'
  | 'import_exception'
  | 'rcr_sync_abnormal'
  | 'rcr_delay'
  | 'way_back_lost';

export interface AlarmJson {
  readonly alarm_id: number;
  /** An `AlarmType`, or the type of the job that has failed. */
  readonly type: string;
  readonly level: AlarmLevel;
  /** `open`: the problem lasts. `handled`: it lasts, but somebody takes care of it. `ended`: it is over. */
  readonly state: 'open' | 'handled' | 'ended';
  readonly cluster_id: number | null;
  readonly shard_id: number | null;
  readonly job_id: number | null;
  /** A machine, or `ip:port` of a server. */
  readonly address: string | null;
  readonly message: string;
  readonly opened_at: string;
  /** Null if no person has marked it. */
  readonly handled_by: string | null;
  /** When a person has marked it, or else when it ended. */
  readonly closed_at: string | null;
}

/** GET /api/v1/alarms */
export interface AlarmListJson {
  /** Newest first. */
  readonly alarms: readonly AlarmJson[];
  /** Value of `before` for the next page; null on the last page. */
  readonly next_before: number | null;
}

export interface AlarmQuery {
  /** true: only alarms whose problem lasts; false: only the others. */
  readonly lasting?: boolean;
  readonly limit?: number;
  /** Only alarms with lower ids. */
  readonly before?: number;
}
