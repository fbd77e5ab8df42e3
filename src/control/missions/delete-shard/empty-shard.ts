import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId } from '../../../base/core/ids.ts';
import {
  copiesDatabase,
  oldTablesDatabase,
  readUserTables,
  type TableName,
} from '../../../base/engines/mysql/user-tables.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { mirroredTables } from '../clusters/mirrored-tables.ts';
import type { Context } from '../clusters/orders.ts';
import { oldTablesError } from './old-tables.ts';

export interface ShardToEmpty {
  readonly clusterId: number;
  readonly shardId: number;
  readonly shardName: string;
  /** Whether it may have old copies of moved tables. */
  readonly dropsOld?: boolean;
}

const namesShown = 20;
/** Applications do not use the tables in these databases. */
const ofMoves: ReadonlySet<string> = new Set([copiesDatabase, oldTablesDatabase]);
/** In ms; running transactions can delay the closing of a shard. */
const limits = { statementTimeoutMs: 20_000 };

/**
 * Runs the callback on the recorded primary of the shard, if there is one. Then checks that the shard has
 * only mirrored tables, which are on the other shards too.
 */
export async function requireEmpty(
  context: Context,
  shard: ShardToEmpty,
  before: (session: SqlSession) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const { services, signal } = context;
  const { catalog } = services;
  const access = await catalog.nodeAccess(clusterId(shard.clusterId), signal);
  const nodes = await catalog.readStorageNodes({ shardId: shardId(shard.shardId) }, signal);
  const primary = nodes.find(({ memberState }) => memberState === 'source');
  if (primary === undefined) {
    throw new KlusterError('metadata', `${shard.shardName} has no primary, so its tables are unknown`);
  }
  const read = async (session: SqlSession): Promise<readonly TableName[]> => {
    await before(session);
    return readUserTables(session);
  };
  const tables = await access.mysql(primary, signal, read, limits);
  if (tables.length === 0) return;
  const mirrored = new Set((await mirroredTables(context, clusterId(shard.clusterId))).map(fullName));
  const own = tables
    .filter(({ database }) => !ofMoves.has(database))
    .map(fullName)
    .filter((name) => !mirrored.has(name));
  if (own.length === 0) {
    const old = tables.filter(({ database }) => database === oldTablesDatabase).length;
    if (old === 0 || shard.dropsOld === true) return;
    throw await oldTablesError(context, shard, old);
  }
  const more = own.length > namesShown ? ` and ${String(own.length - namesShown)} more` : '';
  throw new KlusterError(
    'shard_holds_tables',
    `${shard.shardName} still has ${String(own.length)} tables: ${own.slice(0, namesShown).join(', ')}${more}`,
  );
}

const fullName = ({ database, table }: TableName): string => `${database}.${table}`;
