import { colonAddress, sameAddress } from '../../../base/core/model.ts';
import { connectedReplicas, stopChannel } from '../../../base/engines/mysql/replication/channel.ts';
import { acknowledgesSource } from '../../../base/engines/mysql/replication/semi-sync.ts';
import { Bell } from '../../../base/system/bell.ts';
import { Remembered } from '../../../control/catalog/database/changes.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { TermContext } from '../../../control/manager/feature.ts';
import { repeatInTerm } from '../../../control/manager/repeat-in-term.ts';
import { readShard } from '../../../control/missions/nodes/shard-now.ts';
import { readFleet, type FleetShard } from '../queries/fleet.ts';

const intervalMs = 1000;
const fleetAgeMs = 60_000;
const limits = { connectTimeoutMs: 2000 };

/**
 * A replica that was deleted while its machine was cut off connects to its primary when the network is back, and acknowledges
 * commits that no failover would look for. Its agent removes it. This loop stops it if the agent does not answer.
 */
export function startFormerReplicas({ services, resources }: TermContext): void {
  const { catalog, liveness } = services;
  const { database, pendingRemovals } = catalog;
  const pending = new Remembered(database.changes, async (_: null, signal) => {
    const removals = await database.peek((sql) => pendingRemovals.list(sql), signal);
    return new Set(removals.map(({ hostaddr }) => hostaddr));
  });
  // Not after each change, because a lost machine is watched for months. An old list only causes needless looks.
  const fleets = new Remembered(new Bell(), (_: null, signal) => readFleet(catalog, signal), fleetAgeMs);
  const hasStranger = ({ nodes }: FleetShard): boolean => {
    const standings = nodes.flatMap((node) => liveness.instance(node)?.standing ?? []);
    const known = standings.filter(({ acknowledges }) => acknowledges).length;
    return standings.some(({ acknowledgers }) => acknowledgers > known);
  };
  const work = async (signal: AbortSignal): Promise<void> => {
    const hosts = await pending.get(null, signal);
    const shards = hosts.size === 0 ? [] : (await fleets.get(null, signal)).shards;
    const outcomes = await Promise.allSettled(
      shards.filter((one) => hasStranger(one)).map((one) => stopStrangers(services, one, hosts, signal)),
    );
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  };
  repeatInTerm(services, { name: 'watch of deleted replicas', intervalMs, work }, resources);
}

async function stopStrangers(
  services: Services,
  { shard }: FleetShard,
  hosts: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  const { access, primary } = await readShard(services, shard.id, signal);
  for (const replica of await access.mysql(primary, signal, connectedReplicas, limits)) {
    if (!hosts.has(replica.hostaddr)) continue;
    await access.mysql(
      replica,
      signal,
      async (session) => {
        if (!(await acknowledgesSource(session))) return;
        // Read afterwards: a new node is recorded before it acknowledges.
        const { nodes } = await readShard(services, shard.id, signal);
        if (nodes.some((node) => sameAddress(node, replica))) return;
        await stopChannel(session);
        services.logger.warn({ node: colonAddress(replica) }, 'stopped the replication of a deleted node');
      },
      limits,
    );
  }
}
