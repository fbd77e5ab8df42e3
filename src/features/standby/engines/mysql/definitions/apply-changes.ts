/** Writes the changes of the metadata log with the account of the standby's compute nodes. */
import { asFollowed, type ShardNumbers } from '../../../../backups/core/shard-numbers.ts';
import {
  LoggedDefinition,
  type DefinitionIntent,
  type SharedSequence,
} from '../../../../../base/core/definition-rows.ts';
import { quoteIdentifier } from '../../../../../base/engines/mysql/session/quote.ts';
import type { SqlParameter, SqlSession } from '../../../../../base/engines/sql.ts';
import { followedNode, type Locker, type MetadataChange } from '../../../core/metadata-log.ts';

export interface DefinitionTarget {
  /** The id of the standby cluster. */
  readonly cluster: number;
  /** The table of its DDL log. */
  readonly definitionLog: string;
  /** Its shards, by the numbers of the primary's. */
  readonly shards: ShardNumbers;
}

/** The initiator of copied entries. Compute nodes keep their clients out until they have applied them, as after a restore. */
const nobody = 0;

const entryColumns = Object.keys(LoggedDefinition.properties);
const intentTexts = ['take_back', 'guard_database', 'guard_table', 'mark', 'at_commit'] as const;

/** Intents have other ids on each side, so they are found by their content. That also finds those of a former primary. */
const sameIntent = `cluster_id = ? AND token = CAST(? AS UNSIGNED) AND shard_id = ?
  AND ${intentTexts.map((column) => `CAST(${column} AS BINARY) <=> CAST(? AS BINARY)`).join(' AND ')}`;
const sameLocker = 'cluster_id = ? AND token = CAST(? AS UNSIGNED)';

export const newestEntry = ({ definitionLog }: DefinitionTarget): string =>
  `(SELECT COALESCE(MAX(id), 0) FROM ${quoteIdentifier(definitionLog)})`;

/** All changes but entries can be applied twice. */
export async function applyChanges(
  session: SqlSession,
  target: DefinitionTarget,
  changes: readonly MetadataChange[],
): Promise<void> {
  const sequences = new Map<string, SharedSequence>();
  for (const change of changes) {
    if (change.kind === 'reset') sequences.clear();
    if (change.kind === 'sequence') sequences.set(change.sequence.id, change.sequence);
    else await applyChange(session, target, change);
  }
  for (const { id, next_value: value, exhausted } of sequences.values()) {
    await session.execute(
      'REPLACE INTO kluster_shared_sequences (cluster_id, id, next_value, exhausted) VALUES (?, ?, ?, ?)',
      [target.cluster, id, value, exhausted],
    );
  }
}

async function applyChange(
  session: SqlSession,
  target: DefinitionTarget,
  change: Exclude<MetadataChange, { kind: 'sequence' }>,
): Promise<unknown> {
  const { cluster } = target;
  switch (change.kind) {
    case 'reset':
      return reset(session, cluster, change.lockers);
    case 'entry':
      return append(session, target, change);
    case 'intent':
      return addIntent(session, target, change.intent);
    case 'intent changed':
      return session.execute(`UPDATE kluster_ddl_intents SET at_commit = ? WHERE ${sameIntent}`, [
        change.atCommit,
        ...intentValues(target, change.intent),
      ]);
    case 'intent ended':
      return session.execute(
        `DELETE FROM kluster_ddl_intents WHERE ${sameIntent}`,
        intentValues(target, change.intent),
      );
    case 'locker':
      return storeLocker(session, target, change.locker);
    case 'locker ended':
      return session.execute(`DELETE FROM kluster_lockers WHERE ${sameLocker}`, [cluster, change.token]);
    case 'move':
      return session.execute(
        'REPLACE INTO kluster_followed_moves (cluster_id, job_id, plan, has_ended) VALUES (?, ?, ?, ?)',
        [cluster, change.job, change.plan, change.hasEnded],
      );
  }
}

/** The lockers that stay keep their rows, because their holders count the changes. */
async function reset(session: SqlSession, cluster: number, lockers: readonly string[]): Promise<void> {
  for (const table of ['kluster_ddl_intents', 'kluster_shared_sequences', 'kluster_followed_moves'])
    await session.execute(`DELETE FROM ${table} WHERE cluster_id = ?`, [cluster]);
  await session.execute(
    'DELETE FROM kluster_lockers WHERE cluster_id = ? AND defines AND FIND_IN_SET(token, ?) = 0',
    [cluster, lockers.join(',')],
  );
}

async function append(
  session: SqlSession,
  { definitionLog, shards }: DefinitionTarget,
  { entry, isCopied }: Extract<MetadataChange, { kind: 'entry' }>,
): Promise<void> {
  const row: Readonly<Record<string, string>> = {
    ...entry,
    sql_src: asFollowed(entry.sql_src, shards),
  };
  await session.execute(
    `INSERT INTO ${quoteIdentifier(definitionLog)} (${entryColumns.join(', ')}, initiator)
     VALUES (${entryColumns.map(() => '?').join(', ')}, ?)`,
    [...entryColumns.map((column) => row[column] ?? null), isCopied ? nobody : followedNode],
  );
}

/** A shard without a copy gets the number 0, which no intent has. */
function intentValues({ cluster, shards }: DefinitionTarget, intent: DefinitionIntent): SqlParameter[] {
  const shard = shards.get(Number(intent.shard_id)) ?? 0;
  return [cluster, intent.token, shard, ...intentTexts.map((column) => intent[column])];
}

/**
 * A locker's row also has the locks that it is still waiting for. On the standby they could be granted in another order, so
 * holders take them only when an intent shows that the transaction has them.
 */
async function addIntent(
  session: SqlSession,
  target: DefinitionTarget,
  intent: DefinitionIntent,
): Promise<void> {
  await session.execute(
    `UPDATE kluster_lockers SET first_comp = 0, serial = serial + 1, after_entry = ${newestEntry(target)}
      WHERE ${sameLocker} AND first_comp <> 0`,
    [target.cluster, intent.token],
  );
  if (!target.shards.has(Number(intent.shard_id))) return;
  const values = intentValues(target, intent);
  if ((await session.rows(`SELECT 1 FROM kluster_ddl_intents WHERE ${sameIntent}`, values)).length > 0)
    return;
  await session.execute(
    `INSERT INTO kluster_ddl_intents (cluster_id, token, shard_id, ${intentTexts.join(', ')}, comp_id)
     VALUES (?, ?, ?, ${intentTexts.map(() => '?').join(', ')}, ?)`,
    [...values, followedNode],
  );
}

/** Its first node never answers, so holders take only the settled locks. */
async function storeLocker(session: SqlSession, target: DefinitionTarget, locker: Locker): Promise<void> {
  const changing = `comp_id = ?, first_comp = ?, defines = 1, abandoned = 0, no_wait = 0, locks = ?, settled = ?,
    after_entry = ${newestEntry(target)}`;
  const values = [followedNode, followedNode, locker.locks, locker.settled];
  const { affectedRows } = await session.execute(
    `UPDATE kluster_lockers SET serial = serial + 1, ${changing} WHERE ${sameLocker}`,
    [...values, target.cluster, locker.token],
  );
  if (affectedRows > 0) return;
  await session.execute(
    `INSERT INTO kluster_lockers SET serial = 1, pid = 0, ${changing}, cluster_id = ?, token = ?, db_name = ?`,
    [...values, target.cluster, locker.token, locker.database],
  );
}
