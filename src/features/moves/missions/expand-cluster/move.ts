import { clusterId, shardId, type JobId, type ShardId } from '../../../../base/core/ids.ts';
import {
  copiesDatabase,
  oldTablesDatabase,
  type TableName,
} from '../../../../base/engines/mysql/user-tables.ts';
import {
  movePrefix,
  positionTable,
  type ExpandPrepared,
  type MovingTable,
} from '../../../../control/catalog/moves/move-plan.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import type { Following } from './follower.ts';
import type { RoutedCluster } from '../../catalog/table-moves.ts';
import type { Sharing } from '../../../../control/jobs/lock-queue.ts';

/** A table with its names during the move. */
export interface TableOnTheWay extends MovingTable {
  /** Name on the new shard until the switch. */
  readonly copy: TableName;
  /** Name on the old shard after the switch. */
  readonly old: TableName;
}

/** Replicated changes from one shard to the other. */
export interface Stream {
  /** Name of the agent's operation. */
  readonly operation: string;
  /** Table next to the target tables that stores the replicated position. */
  readonly position: TableName;
}

/** Data that the steps of one job share. */
export interface Move {
  readonly job: JobId;
  readonly source: ShardId;
  readonly target: ShardId;
  readonly tables: readonly TableOnTheWay[];
  /** To the copies on the new shard, before the switch. */
  readonly forward: Stream;
  /** To the old tables, after the switch. */
  readonly back: Stream;
  readonly prepared: ExpandPrepared;
}

const longestName = 64;

/** Prefixes of the names of tables and operations of a move, on both shards. */
function namesOf(job: number) {
  const short = (index: number): string => `${movePrefix(job)}${String(index + 1)}`;
  const stream = (way: '' | 'back_'): Stream => ({
    operation: `follow-${way}${String(job)}`,
    position: { database: copiesDatabase, table: positionTable(job, way) },
  });
  return {
    copy: (index: number): TableName => ({ database: copiesDatabase, table: short(index) }),
    old: (index: number, name: string): TableName => {
      const speaking = Array.from(`${short(index)}_${name}`)
        .slice(0, longestName)
        .join('')
        .trimEnd();
      return { database: oldTablesDatabase, table: speaking };
    },
    forward: stream(''),
    back: stream('back_'),
  };
}

/** A move to a shard that may not exist yet. */
export type PlannedMove = Omit<Move, 'target'>;

/** A move back uses the old tables of the first move as its copies; they have received all changes since. */
export function plannedMove({ jobId }: Pick<Context, 'jobId'>, prepared: ExpandPrepared): PlannedMove {
  const own = namesOf(jobId);
  const first = prepared.backOf === null ? null : namesOf(prepared.backOf);
  return {
    job: jobId,
    source: shardId(prepared.source),
    tables: prepared.tables.map((table, index) => ({
      ...table,
      copy: first === null ? own.copy(index) : first.old(index, table.table),
      old: own.old(index, table.table),
    })),
    forward: first === null ? own.forward : first.back,
    back: own.back,
    prepared,
  };
}

export function moveOf(context: Pick<Context, 'jobId'>, prepared: ExpandPrepared): Move {
  return { ...plannedMove(context, prepared), target: shardId(prepared.target) };
}

/** The current state of both shards; a failover may have changed it since the last step. */
export async function shardsOf(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  move: Move,
): Promise<{ readonly source: ShardNow; readonly target: ShardNow }> {
  return {
    source: await readShard(services, move.source, signal),
    target: await readShard(services, move.target, signal),
  };
}

export async function followingOf(
  context: Pick<Context, 'services' | 'signal'>,
  move: Move,
): Promise<Following> {
  const { source, target } = await shardsOf(context, move);
  const tables = move.tables.map(({ database, table, copy }) => ({ from: { database, table }, to: copy }));
  const { copiedBy } = move.prepared;
  return { ...move.forward, from: source, to: target, tables, ...(copiedBy !== undefined && { copiedBy }) };
}

/** The replication from the new shard to the old tables. */
export async function followingBackOf(
  context: Pick<Context, 'services' | 'signal'>,
  move: Move,
): Promise<Following> {
  const { source, target } = await shardsOf(context, move);
  const tables = move.tables.map(({ database, table, old }) => ({ from: { database, table }, to: old }));
  return { ...move.back, from: target, to: source, tables, copiedBy: move.forward.position };
}

export const routedCluster = ({ prepared }: PlannedMove, superuser: string): RoutedCluster => ({
  id: clusterId(prepared.clusterId),
  name: prepared.clusterName,
  token: prepared.token,
  superuser,
});

/**
 * An empty table beside the copies that wait for files. Without any file, their database would have no directory in a clone or an
 * image, and the later statements of the move would fail there.
 */
export const placeholderOf = ({ job }: PlannedMove): TableName => ({
  database: copiesDatabase,
  table: `m${String(job)}_placeholder`,
});

/**
 * While data arrive that no binary log has. A backup of this time lacks them, and the step `image` adds them later. A cluster
 * without a backup has no such step, so its first backup waits.
 */
export const sharingBeforeImage = ({ backup }: ExpandPrepared): Sharing => ({
  repairs: true,
  backups: backup !== null,
});
