/** What agents record about each server and machine. Charts in the console and `/api/v1/series` show it. */
export interface Figure {
  readonly unit:
    'count' | 'percent' | 'seconds' | 'milliseconds' | 'bytes' | 'per_second' | 'bytes_per_second';
  readonly meaning: string;
  /**
   * The value that represents a longer time. Default: the highest. For some figures, such as free space, low
   * values are the important ones.
   */
  readonly keeps?: 'lowest';
}

/** Of every server process. The agent measures them itself. */
const serverFigures = {
  up: { unit: 'count', meaning: '1 while the server answers', keeps: 'lowest' },
  cpu: { unit: 'percent', meaning: "its part of the processor time of the machine's cores" },
  memory: { unit: 'bytes', meaning: 'memory of its processes' },
  size: { unit: 'bytes', meaning: 'disk space of its data, logs and temporary files' },
} as const satisfies Record<string, Figure>;

/** Read from the metrics of a storage node. */
const mysqlFigures = {
  transactions: { unit: 'per_second', meaning: 'committed changes, on a replica applied ones' },
  statements: { unit: 'per_second', meaning: 'statements, with those of health checks' },
  rows_read: { unit: 'per_second', meaning: 'rows read' },
  rows_written: { unit: 'per_second', meaning: 'rows inserted, updated or deleted' },
  sessions: { unit: 'count', meaning: 'open sessions' },
  running: { unit: 'count', meaning: 'sessions that run a statement' },
  lag: { unit: 'seconds', meaning: 'age of the oldest commit that the replica has not applied yet' },
  waiting_commits: { unit: 'count', meaning: 'commits that wait for acknowledgements' },
  lock_waits: { unit: 'count', meaning: 'statements that wait for a row lock' },
  slow_statements: { unit: 'per_second', meaning: 'statements longer than `long_query_time`' },
  buffer_hits: {
    unit: 'percent',
    meaning: 'page requests that the buffer pool answers without the disk',
    keeps: 'lowest',
  },
  buffer_dirty: { unit: 'bytes', meaning: 'changed pages that are not on disk yet' },
  disk_tables: { unit: 'per_second', meaning: 'temporary tables on disk' },
  data_read: { unit: 'bytes_per_second', meaning: 'read from data files' },
  data_written: { unit: 'bytes_per_second', meaning: 'written to data files' },
  log_written: { unit: 'bytes_per_second', meaning: 'written to the redo log' },
  received: { unit: 'bytes_per_second', meaning: 'received from clients' },
  sent: { unit: 'bytes_per_second', meaning: 'sent to clients' },
} as const satisfies Record<string, Figure>;

/** Read from the metrics of a compute node. */
const postgresFigures = {
  transactions: { unit: 'per_second', meaning: 'committed transactions' },
  rollbacks: { unit: 'per_second', meaning: 'transactions that were rolled back' },
  sessions: { unit: 'count', meaning: 'open sessions' },
  running: { unit: 'count', meaning: 'sessions that run a statement' },
  idle_in_transaction: { unit: 'count', meaning: 'idle sessions with an open transaction' },
  waiting: { unit: 'count', meaning: 'sessions that wait for a lock of the compute node' },
  prepared: { unit: 'count', meaning: 'prepared transactions' },
  oldest_transaction: { unit: 'seconds', meaning: 'age of the oldest open transaction' },
  deadlocks: { unit: 'per_second', meaning: 'deadlocks' },
  temporary: { unit: 'bytes_per_second', meaning: 'written to temporary files' },
  statements: { unit: 'per_second', meaning: 'statements, with failed ones' },
  errors: { unit: 'per_second', meaning: 'statements that failed' },
  error_rate: { unit: 'percent', meaning: 'part of the statements that failed' },
  latency_p50: { unit: 'milliseconds', meaning: 'half of the statements took at most this time; estimated' },
  latency_p99: { unit: 'milliseconds', meaning: '99 % of the statements took at most this time; estimated' },
} as const satisfies Record<string, Figure>;

const machineFigures = {
  cpu: { unit: 'percent', meaning: 'busy part of all processors' },
  load: { unit: 'count', meaning: 'load of one minute' },
  memory: { unit: 'bytes', meaning: 'memory in use, without caches' },
  memory_free: { unit: 'bytes', meaning: 'available memory', keeps: 'lowest' },
  disk_free: { unit: 'bytes', meaning: 'free space of the fullest disk with servers', keeps: 'lowest' },
  disk_queue: { unit: 'count', meaning: 'reads and writes under way, on average' },
  disk_read: { unit: 'bytes_per_second', meaning: 'read from all disks' },
  disk_written: { unit: 'bytes_per_second', meaning: 'written to all disks' },
  received: { unit: 'bytes_per_second', meaning: 'received from the network' },
  sent: { unit: 'bytes_per_second', meaning: 'sent to the network' },
} as const satisfies Record<string, Figure>;

/** All figures by the kind of the server. Files with 28 figures have 1 MiB. */
export const figures = {
  storage: {
    ...serverFigures,
    disk_free: { unit: 'bytes', meaning: 'free space on its disk', keeps: 'lowest' },
    ...mysqlFigures,
  },
  compute: { ...serverFigures, ...postgresFigures },
  machine: machineFigures,
} as const satisfies Record<string, Readonly<Record<string, Figure>>>;

export type MysqlFigure = keyof typeof mysqlFigures;
export type PostgresFigure = keyof typeof postgresFigures;
export type MachineFigure = keyof typeof machineFigures;

/** In ms; interval between two records. */
export const recordMs = 10_000;
/** In ms; time for which records are kept. */
export const keptMs = 24 * 3_600_000;
