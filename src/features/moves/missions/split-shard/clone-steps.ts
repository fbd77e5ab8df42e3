import type { RetryPolicy, Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { placeOf, type Context, type ShardOrder } from '../../../../control/missions/clusters/orders.ts';
import { mebibyte } from '../expand-cluster/choose-tables.ts';
import { cloneDeadlineMs } from '../../../../control/missions/nodes/clone-node.ts';
import { chooseDonor } from '../../../../control/missions/nodes/clone-source.ts';
import { failoverRetry, restartRetry } from '../../../../control/missions/nodes/instances.ts';
import {
  fill,
  fillStep,
  followStep,
  type JoiningNode,
} from '../../../../control/missions/nodes/life-cycle.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import type { SplitPrepared } from './prepared.ts';
import { sharedStep } from '../../../../control/missions/shared-locks.ts';
import { sharingBeforeImage } from '../expand-cluster/move.ts';

/** Maximum lag in seconds of a replica that is copied; if all lag more, the primary is copied. */
const maximumDelay = 15;

/**
 * The node that is copied may die. The delays add up to 25 to 50 s, so that a new primary can be copied.
 */
const cloneRetry: RetryPolicy = {
  attempts: 6,
  firstDelayMs: 2000,
  maximumDelayMs: 20_000,
  isPassing: () => true,
};

const limitOf = ({ move: { bytesPerSecond } }: SplitPrepared): number =>
  bytesPerSecond === null ? 0 : Math.ceil(bytesPerSecond / mebibyte);

/**
 * The first node of the new shard, while it follows the old one. It is not in the catalog, so it neither
 * acknowledges commits nor takes part in a failover.
 */
function firstNode(prepared: SplitPrepared, order: ShardOrder): JoiningNode {
  return {
    async find(context) {
      const now = await readShard(context.services, shardId(prepared.move.source), context.signal);
      return { now, target: placeOf(context, order, 1) };
    },
    async chooseFilling({ signal }, now) {
      const source = await chooseDonor(now, { except: [], allowPrimary: true, maximumDelay }, signal);
      return { source, limitMbPerSecond: limitOf(prepared) };
    },
  };
}

export function cloneSteps(prepared: SplitPrepared, order: ShardOrder): readonly Step<Services>[] {
  const node = firstNode(prepared, order);
  const { sourceName: source } = prepared;
  const sharing = sharingBeforeImage(prepared.move);
  // A server makes one copy at a time, so a backup needs another node.
  const whileCloning = { ...sharing, backups: sharing.backups && order.nodes.length > 1 };
  return [
    sharedStep(whileCloning, {
      ...fillStep({ key: 'clone', title: `copy the data of ${source}` }, node),
      retry: cloneRetry,
    }),
    sharedStep(sharing, {
      ...followStep({ key: 'catch_up', title: `catch up with ${source}` }, node),
      retry: failoverRetry,
    }),
  ];
}

/** Copies the divided data to the other nodes of the new shard. */
export function spreadStep(prepared: SplitPrepared, order: ShardOrder): Step<Services> {
  return sharedStep(sharingBeforeImage(prepared.move), {
    kind: 'step',
    key: 'spread',
    title: `copy the data to the other nodes of ${order.name}`,
    weight: 5,
    deadlineMs: cloneDeadlineMs,
    retry: restartRetry,
    async run(context: Context) {
      const old = await readShard(context.services, shardId(prepared.move.source), context.signal);
      const source = placeOf(context, order, 1);
      // In sequence, because a server can be the source of only one clone at a time.
      for (const index of order.nodes.keys()) {
        if (index === 0) continue;
        const target = placeOf(context, order, index + 1);
        await fill(context, old, target, { source, limitMbPerSecond: limitOf(prepared) });
      }
      return null;
    },
  });
}
