import { numberOf } from '../../catalog/database/sql.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import { sleep } from '../../../base/core/timing.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Side } from '../../../base/core/pairs/side.ts';
import type { Context } from './orders.ts';

/** Jobs that change the shards of a primary cluster let its standby keep up. They go on when the standby does not. */

const pollMs = 500;
/** In ms; how long a job waits for a standby that shows no sign of doing the work. */
const patienceMs = 60_000;
/** In ms; the sides greet each other every second. */
const silenceMs = 15_000;
const deadlineMs = 72 * 3_600_000;

function sideOf(
  { services: { catalog }, signal }: Pick<Context, 'services' | 'signal'>,
  cluster: number,
): Promise<Side | undefined> {
  return catalog.database.read((sql) => catalog.sides.find(sql, cluster), signal);
}

export const isPaired = async (
  scope: Pick<Context, 'services' | 'signal'>,
  cluster: number,
): Promise<boolean> => (await sideOf(scope, cluster)) !== undefined;

/** `working`: the standby is busy with it, so the time does not count. */
type Check = (side: Side) => 'done' | 'working' | 'idle';

/** @returns false if the standby has not done it */
async function untilStandby(context: Context, cluster: number, check: Check): Promise<boolean> {
  let seenAt = 0;
  let [heardAt, workedAt] = [performance.now(), performance.now()];
  for (; ; await sleep(pollMs, context.signal)) {
    const side = await sideOf(context, cluster);
    // Without a standby that follows, there is nobody to wait for.
    if (side?.state !== 'running') return true;
    const state = check(side);
    if (state === 'done') return true;
    const now = performance.now();
    if (side.peerSeenAt.getTime() !== seenAt) [seenAt, heardAt] = [side.peerSeenAt.getTime(), now];
    if (state === 'working') workedAt = now;
    if (side.isStopped || now - heardAt > silenceMs || now - workedAt > patienceMs) return false;
  }
}

/** The standby cannot pass the moment at which a shard comes into use before it has a copy of this shard. */
export function awaitStandbyCopies(
  cluster: number,
  shards: (context: Context) => readonly ShardId[],
): Step<Services> {
  return {
    kind: 'step',
    key: 'standby',
    title: 'wait until the standby cluster has the new shards',
    deadlineMs,
    async run(context) {
      const added = shards(context);
      const hasAll = await untilStandby(context, cluster, (side) => {
        if (added.every((id) => side.shards.some(({ own }) => own === id))) return 'done';
        return side.peer.shards.length > side.shards.length ? 'working' : 'idle';
      });
      if (!hasAll)
        await context.note(
          'the standby cluster has no copy of the new shards yet, and lags until it has one',
        );
      return null;
    },
  };
}

/** The logs of a shard are deleted with it. */
export function awaitStandbyLogs(cluster: number, shardName: string): Step<Services> {
  return {
    kind: 'step',
    key: 'standby',
    title: `wait until the standby cluster has the last changes of ${shardName}`,
    deadlineMs,
    async run(context) {
      const { database } = context.services.catalog;
      const [now = 0] = await database.read(
        (sql) => sql.rows('SELECT UNIX_TIMESTAMP(NOW(3)) * 1000 AS now', [], (row) => numberOf(row, 'now')),
        context.signal,
      );
      const hasAll = await untilStandby(context, cluster, ({ following }) =>
        (following?.receivedUntil ?? 0) >= now ? 'done' : 'idle',
      );
      if (!hasAll)
        await context.note(
          `the standby cluster lacks the last changes of ${shardName}: it refuses queries and a promotion while it passes them`,
        );
      return null;
    },
  };
}
