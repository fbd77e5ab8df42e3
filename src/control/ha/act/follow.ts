import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { StorageNodeId } from '../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import {
  followSource,
  readChannel,
  startApplier,
  stopChannel,
  stopReceiver,
  type ReplicationAccount,
} from '../../../base/engines/mysql/replication/channel.ts';
import { receivedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { applyReceived } from '../../../base/engines/mysql/replication/interrupted-branch.ts';
import { closeAndDisconnect, makeReadOnly } from '../../../base/engines/mysql/replication/read-only.ts';
import { readSemiSync } from '../../../base/engines/mysql/replication/semi-sync.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { ShardAction } from '../diagnose/diagnosis.ts';
import { freeingApplier } from './free-applier.ts';
import type { RepairContext } from './repair-context.ts';

export interface Following {
  readonly node: StorageNode;
  readonly primary: StorageNode;
  readonly replication: ReplicationAccount;
}

/** A check does not wait longer; the next one continues. */
const applyWaitSeconds = 5;

/**
 * Makes a node follow `primary`. The caller has checked that the node has no transactions that the primary
 * lacks. Received transactions are still applied before the relay logs are deleted: they may be the only
 * second copy until other replicas have them.
 */
export async function follow(
  { access, logger, shard }: RepairContext,
  { node, primary }: Extract<ShardAction, { kind: 'follow' }>,
  signal: AbortSignal,
): Promise<void> {
  const replication = access.account('replication');
  const told = (text: string): void => logger.warn({ shard: shard.name, cluster: shard.clusterId }, text);
  await access.mysql(node, signal, async (session) => {
    // A former source turns off its semi-sync replication here.
    if ((await readSemiSync(session)).enabled) await closeAndDisconnect(session, access.serviceUsers);
    await freeingApplier(
      { access, node, told },
      () => followIn(session, { node, primary, replication }),
      signal,
    );
  });
}

/** Like `follow`, in an open session with `node`. */
export async function followIn(
  session: SqlSession,
  { node, primary, replication }: Following,
): Promise<void> {
  await makeReadOnly(session);
  if ((await readChannel(session)) !== null) await leave(session, colonAddress(node));
  await followSource(session, primary, replication);
}

async function leave(session: SqlSession, at: string): Promise<void> {
  await stopReceiver(session);
  const received = await receivedGtids(session);
  await startApplier(session);
  if (!(await applyReceived(session, received, applyWaitSeconds))) {
    throw new KlusterError(
      'engine_sql',
      `${at} has not applied what it received from its former source within ${String(applyWaitSeconds)} s`,
    );
  }
  await stopChannel(session);
}

/**
 * Failures in a row, each after ten seconds. A single one may only mean that the old source did not answer.
 */
const patience = 3;

/**
 * Kills a server that repeatedly does not answer when it is told to follow. If a replication thread hangs,
 * for example on a full disk, every statement about replication hangs too, even after the client has
 * disconnected. Killing the process loses nothing: received transactions are in the relay logs.
 */
export class HungFollows {
  readonly #hangs = new Map<StorageNodeId, number>();

  /** @throws the error of `follow`, or of `kill` when `kill` is called instead */
  async attempt(node: StorageNodeId, follow: () => Promise<void>, kill: () => Promise<void>): Promise<void> {
    try {
      await follow();
      this.#hangs.delete(node);
    } catch (error) {
      const hangs = isUnanswered(error) ? (this.#hangs.get(node) ?? 0) + 1 : 0;
      this.#hangs.set(node, hangs % patience);
      if (hangs < patience) throw error;
      await kill();
    }
  }
}

function isUnanswered(error: unknown): boolean {
  return error instanceof EngineSqlError && error.symbol === 'ETIMEDOUT';
}
