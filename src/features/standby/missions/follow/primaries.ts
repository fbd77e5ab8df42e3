import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { primariesOf } from '../../catalog/primaries.ts';
import { readPrimaries } from '../../core/follow/protocol.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { clockSkews } from './clock-skews.ts';

export const primariesHandler = definePeerHandler(readPrimaries, async ({ services, side, signal }) => {
  // The logs of a standby have the changes of the cluster that asks.
  if (side.role !== 'primary') throw new KlusterError('pair_wrong_state', 'this cluster is a standby itself');
  const { catalog, certificates } = services;
  const found = await catalog.database.peek((sql) => primariesOf(sql, side.cluster), signal);
  const skewOf = clockSkews(
    services,
    side.cluster,
    found.shards.flatMap(({ primary }) => primary ?? []),
  );
  const shards = found.shards.map((shard) => {
    const aheadUs = shard.primary === null ? undefined : skewOf(shard.primary);
    return { ...shard, ...(aheadUs !== undefined && { aheadUs }) };
  });
  return { now: found.now, authority: certificates.authority.trusted, shards };
});
