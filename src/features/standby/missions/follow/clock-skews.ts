/**
 * DDL alternates between the metadata server and the shards within milliseconds, and the follower orders it by the times of the
 * commits. It is too far away to compare these clocks so exactly, but a manager of the primary cluster is near.
 */
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../../base/core/model.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { serverTime } from '../../catalog/metadata-log/present-state.ts';

const readings = 8;
/** In ms. */
const repeatMs = 5000;
const deadlineMs = 4000;

interface Measured {
  at: number;
  /** By the address of a server. */
  readonly skews: Map<string, number>;
}

const measured = new WeakMap<Services, Map<ClusterId, Measured>>();

/** In µs: how far the clock of a server is ahead of this process's, at least and at most. */
async function rangeOf(session: SqlSession): Promise<{ readonly low: number; readonly high: number }> {
  await session.query("SET SESSION time_zone = '+00:00'");
  let [low, high] = [-Infinity, Infinity];
  for (let reading = 0; reading < readings; reading += 1) {
    const askedAt = performance.now() * 1000;
    const shown = await serverTime(session);
    [low, high] = [Math.max(low, shown - performance.now() * 1000), Math.min(high, shown - askedAt)];
  }
  return { low, high };
}

async function measure(
  { catalog }: Services,
  cluster: ClusterId,
  servers: readonly HostPort[],
  { skews }: Measured,
): Promise<void> {
  const signal = AbortSignal.timeout(deadlineMs);
  const access = await catalog.nodeAccess(cluster, signal);
  const metadata = await catalog.database.administer(rangeOf, signal);
  // A server that does not answer keeps its last value.
  await Promise.allSettled(
    servers.map(async (server) => {
      const shard = await access.mysql(server, signal, rangeOf);
      const [low, high] = [shard.low - metadata.high, shard.high - metadata.low];
      skews.set(colonAddress(server), low <= 0 && high >= 0 ? 0 : Math.round((low + high) / 2));
    }),
  );
}

/**
 * Answers at once from the last measurement, and begins the next one when it is due.
 * @returns in µs, how far the clock of a server is ahead of the metadata server's. 0 unless a difference is proven; undefined
 *   before its first measurement
 */
export function clockSkews(
  services: Services,
  cluster: ClusterId,
  servers: readonly HostPort[],
): (server: HostPort) => number | undefined {
  const clusters = measured.get(services) ?? new Map<ClusterId, Measured>();
  const last = clusters.get(cluster) ?? { at: -Infinity, skews: new Map<string, number>() };
  measured.set(services, clusters.set(cluster, last));
  if (performance.now() - last.at > repeatMs) {
    last.at = performance.now();
    measure(services, cluster, servers, last).catch((error: unknown) => {
      services.logger.debug(
        { cluster, reason: errorText(error) },
        'the clocks of the shards are compared later',
      );
    });
  }
  return (server) => last.skews.get(colonAddress(server));
}
