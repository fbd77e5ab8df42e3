import type { NodeAccess } from '../../catalog/node-access.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { executedGtids, waitForGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { freeingApplier, type Applying } from './free-applier.ts';
import { sessionOf } from './shard-context.ts';

/** Allowed lag of the target, as execution time in ms, before writes are stopped. */
const closeEnoughMs = 100;
const roundSeconds = 30;
const mostRounds = 50;

interface CatchingUp extends Pick<Applying, 'told'> {
  readonly old: StorageNode;
  readonly target: StorageNode;
}

/**
 * Waits until the target keeps up with the commits of the primary. It executes the small rest after writes
 * have stopped.
 */
export async function catchUp(
  access: NodeAccess,
  { old, target, told }: CatchingUp,
  signal: AbortSignal,
): Promise<void> {
  await access.mysqlEach([old, target], signal, async ([primary, replica]) => {
    const [source, follower] = [sessionOf(primary), sessionOf(replica)];
    for (let round = 1; round <= mostRounds; round += 1) {
      const gtids = await executedGtids(source);
      const began = performance.now();
      const wait = (): Promise<boolean> => waitForGtids(follower, gtids, roundSeconds);
      const arrived = await freeingApplier({ access, node: target, told }, wait, signal);
      if (!arrived) break;
      if (performance.now() - began <= closeEnoughMs) return;
    }
    throw new KlusterError(
      'switchover_refused',
      `${colonAddress(target)} is too far behind ${colonAddress(old)}, and does not catch up`,
      { code: 70_020 },
    );
  });
}
