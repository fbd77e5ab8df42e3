import { firstRow, numberOf } from '../../../catalog/database/sql.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { readPrimaries } from '../../core/follow/protocol.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { clockSkews } from './clock-skews.ts';

export const primariesHandler = definePeerHandler(readPrimaries, async ({ services, side, signal }) => {
  // The logs of a standby have the changes of the cluster that asks.
  if (side.role !== 'primary') throw new KlusterError('pair_wrong_state', 'this cluster is a standby itself');
  const { catalog, certificates } = services;
  const found = await catalog.database.read(async (sql) => {
    const now = await firstRow(
      sql,
      'SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED) AS now',
      [],
      (row) => numberOf(row, 'now'),
    );
    const nodes = await catalog.storageNodes.list(sql, { clusterId: side.cluster });
    const shards = (await catalog.shards.list(sql, side.cluster)).map(({ id }) => {
      const primary = nodes.find(({ shardId, memberState }) => shardId === id && memberState === 'source');
      return {
        id,
        primary: primary === undefined ? null : { hostaddr: primary.hostaddr, port: primary.port },
      };
    });
    return { now: now ?? 0, authority: certificates.authority.trusted, shards };
  }, signal);
  const skewOf = clockSkews(
    services,
    side.cluster,
    found.shards.flatMap(({ primary }) => primary ?? []),
  );
  const shards = found.shards.map((shard) => {
    const aheadUs = shard.primary === null ? undefined : skewOf(shard.primary);
    return { ...shard, ...(aheadUs !== undefined && { aheadUs }) };
  });
  return { ...found, shards };
});
