/** The follower waits for the compute nodes of the standby as a session with DDL does (docs/internals/locks.md). */
import { sleep } from '../../../../../base/core/timing.ts';
import { disconnect } from '../../../../../base/engines/mysql/session/clients.ts';
import { numberOf, textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { followedNode } from '../../../core/metadata-log.ts';
import { newestEntry, type DefinitionTarget } from './apply-changes.ts';
import { wakeReaders } from './wake-readers.ts';

export interface ReaderWait {
  /** With the account of the standby's compute nodes, outside of a transaction. */
  readonly metadata: SqlSession;
  /** Runs the work on the primary of each shard of the standby, with the management account and outside of a transaction. */
  readonly shards: (work: (session: SqlSession) => Promise<void>) => Promise<unknown>;
  /** In ms; after this time the statements that are in the way are cancelled. It may get shorter during the wait. */
  readonly patienceMs: number;
  readonly signal: AbortSignal;
}

/** In ms; after the cancel. A node that needs longer, e.g. for a large materialized view, refuses queries until it is done. */
const graceMs = 10_000;
/** In ms; a node that was alone needs this time until it renews its row. */
const silenceMs = 1500;
const longestPauseMs = 100;
const pauseDivisor = 10;

/** Of the row that orders the cancel (`compute/src/cluster/locks/followed.h`). Tokens of transactions are odd. */
const orderToken = 2;

/** The line of a lock in ACCESS EXCLUSIVE mode (`kluster_locks_text`). Only these keep readers out. */
const exclusiveLock = '(^|\n)8 table ';

interface LateNode {
  readonly id: number;
  /** It is silent, or was excluded only from some shards. */
  readonly isLost: boolean;
}

const newestShard = ({ shards }: DefinitionTarget): number => Math.max(1, ...shards.values());

async function lateNodes(session: SqlSession, target: DefinitionTarget): Promise<LateNode[]> {
  const answer = `SELECT 1 FROM kluster_lock_answers AS answer
    WHERE answer.cluster_id = node.cluster_id AND answer.comp_id = node.comp_id`;
  const rows = await session.rows(
    `SELECT comp_id, excluded OR seen < NOW(3) - INTERVAL 5 SECOND AS is_lost
       FROM kluster_members AS node
      WHERE cluster_id = ? AND NOT (excluded AND fenced_shard >= ?)
        AND (NOT EXISTS (SELECT 1 FROM kluster_ddl_progress AS progress
                          WHERE progress.cluster_id = node.cluster_id AND progress.comp_id = node.comp_id
                            AND op_id >= ${newestEntry(target)})
             OR EXISTS (SELECT 1 FROM kluster_lockers AS locker
                         WHERE locker.cluster_id = node.cluster_id AND locker.comp_id = ? AND first_comp = 0
                           AND locks REGEXP ?
                           AND NOT EXISTS (${answer} AND answer.token = locker.token
                                              AND answer.serial = locker.serial AND answer.\`sqlstate\` = 0)))`,
    [target.cluster, newestShard(target), followedNode, exclusiveLock],
  );
  return rows.map((row) => ({ id: numberOf(row, 'comp_id'), isLost: numberOf(row, 'is_lost') === 1 }));
}

/** Returns when each compute node holds the primary's locks and has applied the DDL log, or cannot use the shards any more. */
export async function awaitReaders(target: DefinitionTarget, wait: ReaderWait): Promise<void> {
  const { metadata, signal } = wait;
  const since = performance.now();
  let orderedAt: number | null = null;
  for (;;) {
    const late = await lateNodes(metadata, target);
    if (late.length === 0) break;
    const waited = performance.now() - since;
    if (orderedAt === null && waited >= wait.patienceMs) {
      orderedAt = waited;
      await orderCancel(metadata, target);
      await wakeReaders(metadata, target.cluster);
    }
    const isOver = orderedAt !== null && waited > orderedAt + graceMs;
    for (const { id, isLost } of late)
      if (isOver || (isLost && waited > silenceMs)) await goOnWithout(id, target, wait);
    await sleep(Math.min(2 + waited / pauseDivisor, longestPauseMs), signal);
  }
  // Also the order of a follower that was killed.
  await metadata.execute('DELETE FROM kluster_lockers WHERE cluster_id = ? AND token = ?', [
    target.cluster,
    orderToken,
  ]);
}

async function orderCancel(session: SqlSession, { cluster }: DefinitionTarget): Promise<void> {
  await session.execute(
    `REPLACE INTO kluster_lockers SET cluster_id = ?, token = ?, comp_id = ?, first_comp = ?, no_wait = 1,
       pid = 0, db_name = '', defines = 0, serial = 1, locks = '', settled = 0, after_entry = 0`,
    [cluster, orderToken, followedNode, followedNode],
  );
}

/** As `kluster_go_on_without` in `compute/src/cluster/members/members.c`. Compute nodes cannot write to the shards of a standby. */
async function goOnWithout(node: number, target: DefinitionTarget, wait: ReaderWait): Promise<void> {
  const { metadata } = wait;
  const key = [target.cluster, node];
  await metadata.execute(
    `UPDATE kluster_members
        SET excluded = 1, fenced_shard = 0, fence = GREATEST(fence + 1, CAST(UNIX_TIMESTAMP(NOW(3)) * 1000 AS UNSIGNED))
      WHERE cluster_id = ? AND comp_id = ? AND NOT excluded`,
    key,
  );
  const [row] = await metadata.rows(
    'SELECT fence FROM kluster_members WHERE cluster_id = ? AND comp_id = ?',
    key,
  );
  if (row === undefined) return;
  const fence = textOf(row, 'fence');
  await wait.shards((session) => raiseFence(session, node, fence));
  await metadata.execute(
    'UPDATE kluster_members SET fenced_shard = ? WHERE cluster_id = ? AND comp_id = ? AND fence = ?',
    [newestShard(target), ...key, fence],
  );
}

/** The table and the mark of a session are those of `compute/src/remote/connections/fence.c`. */
export async function raiseFence(session: SqlSession, node: number, fence: string): Promise<void> {
  await session.query(
    `CREATE TABLE IF NOT EXISTS kunlun_sysdb.kluster_fences
       (comp_id int unsigned NOT NULL PRIMARY KEY, fence bigint unsigned NOT NULL)`,
  );
  await session.execute(
    `INSERT INTO kunlun_sysdb.kluster_fences VALUES (?, ?) AS given
     ON DUPLICATE KEY UPDATE fence = GREATEST(kluster_fences.fence, given.fence)`,
    [node, fence],
  );
  const sessions = await session.rows(
    `SELECT ID AS id FROM information_schema.PROCESSLIST
      WHERE IS_USED_LOCK(CONCAT('kluster node ', ?, ' session ', ID)) = ID`,
    [String(node)],
  );
  for (const found of sessions) await disconnect(session, numberOf(found, 'id'));
}
