import {
  copyToReplicas,
  resetShard,
  restartReplication,
  takeOut,
} from '../../../backups/missions/restore/reset-shard.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { parallel, serial, type Group, type RetryPolicy, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { cloneDeadlineMs } from '../../../../control/missions/nodes/clone-node.ts';
import { failoverRetry, restartRetry } from '../../../../control/missions/nodes/instances.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { noPair } from '../../../../control/catalog/pairs/sides.ts';
import type { ShardPair, Side } from '../../../../base/core/pairs/side.ts';
import { closeCluster } from '../closure/close.ts';
import { standbyClosure } from '../keep/keep-following.ts';
import { sideNow, writeSides } from '../pair/sides.ts';
import { adoptShard, discardCopies, fetchShard } from './fetch-shard.ts';
import { inheritFormerData, inheritFormerTables, rememberFormerData } from './former-data.ts';
import { ownShard, requireMachines, startOf, type CopiedShard, type CopyOrder } from './order.ts';
import { givePairAccount } from './pair-accounts.ts';
import { besideOthers, besideSwitchovers } from '../../../../control/missions/shared-locks.ts';
import { onlySwitchovers } from '../../../../control/jobs/lock-queue.ts';

const deadlineMs = 600_000;

const lasting: ReadonlySet<string> = new Set([
  'clone_refused',
  'no_room_for_standby',
  'pair_not_found',
  'pair_refused',
  'pair_wrong_state',
  'version_mismatch',
]);

/** The donor, the recipient or the link may fail. The delays add up to 45 to 90 s, which is enough for a failover. */
const copyRetry: RetryPolicy = {
  attempts: 8,
  firstDelayMs: 1000,
  maximumDelayMs: 30_000,
  isPassing: (error) => !(error instanceof KlusterError && lasting.has(error.kind)),
};

/** Clones the shards of the primary cluster beside the data of the standby, which stays as it is. */
export function fetchCopies(order: CopyOrder): Group<Services> {
  const fetchStep = (shard: CopiedShard): Step<Services> => ({
    kind: 'step',
    key: shard.name,
    title: `fetch a copy for ${shard.name}`,
    weight: 10,
    deadlineMs: cloneDeadlineMs,
    retry: copyRetry,
    async run(context) {
      for (;;) {
        const now = await ownShard(context, order, shard);
        await requireMachines(context, now);
        await besideOthers(context, onlySwitchovers, () => fetchShard(context, now, shard));
        if ((await ownShard(context, order, shard)).primary.id === now.primary.id) return null;
        // Otherwise the new primary would fetch its copy while the standby is out of service.
        await context.note(`${shard.name} has another primary, which fetches the copy again`);
        await discardCopies(context, now);
      }
    },
    async undo(context) {
      await discardCopies(context, await ownShard(context, order, shard));
    },
  });
  return parallel('fetch', 'fetch copies of the shards', order.shards.map(fetchStep));
}

/**
 * After `fetchCopies`: replaces the data of all nodes, and lets the follower begin. The undo leaves
 * empty shards.
 */
export function installCopies(order: CopyOrder): Group<Services> {
  const replace = replaceData(order);
  return { ...replace, steps: [...replace.steps, recordCopies(order)] };
}

/** `installCopies` without its last step, `recordCopies`. */
export function replaceData(order: CopyOrder): Group<Services> {
  const shardSteps = (shard: CopiedShard): Group<Services> =>
    serial(shard.name, `replace the data of ${shard.name}`, [
      // For the other shards. This one is out of service, and refuses a switchover.
      besideSwitchovers(adoptStep(order, shard)),
      besideSwitchovers(replicasStep(order, shard)),
      serveStep(order, shard),
    ]);
  return serial('replace', 'replace the data of the shards', [
    takeOutStep(order),
    parallel('shards', 'put the copies into service', order.shards.map(shardSteps)),
  ]);
}

const ownShards = (context: Context, order: CopyOrder): Promise<readonly ShardNow[]> =>
  Promise.all(order.shards.map((shard) => ownShard(context, order, shard)));

/** Changes the map of shards. An undo may find that the pair has ended. */
export function changePairs(
  context: Context,
  { cluster }: Pick<CopyOrder, 'cluster'>,
  change: (pairs: readonly ShardPair[], side: Side) => readonly ShardPair[],
): Promise<boolean> {
  return writeSides(context, async (sides, sql) => {
    const side = await sides.lock(sql, cluster);
    if (side === undefined) return false;
    const shards = change(side.shards, side);
    const isCopying = shards.some(({ state }) => state === 'copying');
    const following =
      isCopying && side.following !== null ? { ...side.following, isConsistent: false } : side.following;
    return sides.change(sql, cluster, { shards, following });
  });
}

const isOneOf = (shards: readonly ShardNow[], { own }: ShardPair): boolean =>
  shards.some(({ shard }) => shard.id === own);

const markedCopying = (pairs: readonly ShardPair[], shards: readonly ShardNow[]): readonly ShardPair[] =>
  pairs.map((pair) => (isOneOf(shards, pair) ? { ...pair, state: 'copying' } : pair));

/**
 * From now on the follower leaves these shards alone, and the standby cannot be promoted.
 * @throws KlusterError pair_wrong_state if a promotion or a switch has come first: then applications may have written to them
 */
async function claimShards(context: Context, order: CopyOrder): Promise<void> {
  const shards = await ownShards(context, order);
  for (const now of shards) await requireMachines(context, now);
  const isClaimed = await changePairs(context, order, (pairs, { role, state }) => {
    if (role === 'standby' && (state === 'creating' || state === 'running' || state === 'returning'))
      return markedCopying(pairs, shards);
    throw new KlusterError(
      'pair_wrong_state',
      `cluster ${String(order.cluster)} keeps its data, because it is ${role}, and ${state}`,
    );
  });
  if (!isClaimed) throw noPair(order.cluster);
}

/**
 * For a job that cannot be undone once it replaces data: until here a promotion cancels it, and afterwards none begins.
 * @param whole the peers of the shards that had usable data when the job began
 */
export function claimStep(order: CopyOrder, whole: readonly number[]): Step<Services> {
  return {
    kind: 'step',
    key: 'claim',
    title: 'stop following the shards',
    deadlineMs,
    retry: restartRetry,
    run: (context) => claimShards(context, order).then(() => null),
    async undo(context) {
      await changePairs(context, order, (pairs) =>
        pairs.map((pair) => (whole.includes(pair.peer) ? { ...pair, state: 'following' } : pair)),
      );
    },
  };
}

function takeOutStep(order: CopyOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'take_out',
    title: 'take the shards out of service',
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      await claimShards(context, order);
      for (const { shard } of await ownShards(context, order)) await takeOut(context, shard.id);
      if (order.areNew !== true) {
        const closure = standbyClosure(await sideNow(context, order.cluster), false);
        await closeCluster(context.services, order.cluster, closure, context.signal);
      }
      for (const now of await ownShards(context, order)) await rememberFormerData(context, now);
      return null;
    },
    async undo(context, output) {
      if (order.areNew === true) return;
      const shards = await ownShards(context, order);
      await changePairs(context, order, (pairs) => markedCopying(pairs, shards));
      const empty = async (now: ShardNow): Promise<void> => {
        await discardCopies(context, now);
        // It may serve its copy already.
        if (output !== undefined) await takeOut(context, now.shard.id);
        await resetShard(context, now.shard.id);
      };
      await Promise.all(shards.map(empty));
    },
  };
}

function adoptStep(order: CopyOrder, shard: CopiedShard): Step<Services> {
  return {
    kind: 'step',
    key: 'adopt',
    title: `start the primary of ${shard.name} with the copy`,
    deadlineMs: cloneDeadlineMs,
    retry: copyRetry,
    async run(context) {
      const now = await ownShard(context, order, shard);
      await adoptShard(context, now, shard);
      context.faultPoint('adopted');
      await inheritFormerData(context, now);
      return null;
    },
  };
}

function replicasStep(order: CopyOrder, shard: CopiedShard): Step<Services> {
  return {
    kind: 'step',
    key: 'replicas',
    title: `copy the data to the other nodes of ${shard.name}`,
    weight: 5,
    deadlineMs: cloneDeadlineMs,
    retry: copyRetry,
    async run(context) {
      const now = await ownShard(context, order, shard);
      return { copied: (await copyToReplicas(context, now.shard.id)).map(colonAddress) };
    },
  };
}

function serveStep(order: CopyOrder, shard: CopiedShard): Step<Services> {
  return {
    kind: 'step',
    key: 'serve',
    title: `start replication of ${shard.name}`,
    deadlineMs,
    retry: failoverRetry,
    async run(context) {
      const now = await ownShard(context, order, shard);
      // Otherwise the health loop has the shard already.
      if (now.primary.status === 'creating') await restartReplication(context, now.shard.id);
      // After a switch, the other side reads this shard at once.
      await givePairAccount(context, now);
      await inheritFormerTables(context, now);
      return null;
    },
  };
}

export function recordCopies(order: CopyOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'record',
    title: 'let the shards follow the primary cluster',
    deadlineMs,
    async run(context) {
      const start = startOf(context, await sideNow(context, order.cluster));
      const copied = await Promise.all(
        order.shards.map(async (shard): Promise<ShardPair> => {
          const now = await ownShard(context, order, shard);
          return { own: now.shard.id, peer: shard.peer, state: 'following', start };
        }),
      );
      const isReplaced = (pair: ShardPair): boolean =>
        copied.some(({ own, peer }) => own === pair.own || peer === pair.peer);
      const isChanged = await changePairs(context, order, (pairs) =>
        [...pairs.filter((pair) => !isReplaced(pair)), ...copied].toSorted((a, b) => a.own - b.own),
      );
      if (!isChanged) throw noPair(order.cluster);
      return null;
    },
  };
}
