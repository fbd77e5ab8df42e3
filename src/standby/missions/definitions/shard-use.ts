import { topologyChanged } from '../../../catalog/topology-changed.ts';
import type { Sql } from '../../../catalog/database/sql.ts';
import type { MetadataPosition } from '../../core/metadata-log.ts';
import type { ShardPair, Side } from '../../core/side.ts';
import { readSides, writeSides, type Scope } from '../pair/sides.ts';

/**
 * A shard that the primary cluster is adding or deleting has only a part of the mirrored rows. So the standby uses its copy of such a
 * shard for mirrored tables only, and reads none from it.
 * @param applied the position that the standby has
 */
export async function markShards(scope: Scope, side: Side, applied: MetadataPosition | null): Promise<void> {
  if (applied === null || applied.gtids === null) return;
  const { shards } = scope.services.catalog;
  const wronglyMarked = async (sql: Sql, pairs: readonly ShardPair[]): Promise<readonly ShardPair[]> => {
    const [all, full] = [await shards.list(sql, side.cluster), await shards.listFull(sql, side.cluster)];
    return pairs.filter(
      ({ own, peer, state }) =>
        state === 'following' &&
        all.some(({ id }) => id === own) &&
        full.some(({ id }) => id === own) !== applied.inUse.includes(peer),
    );
  };
  if ((await readSides(scope, (_, sql) => wronglyMarked(sql, side.shards))).length === 0) return;
  await writeSides(scope, async (sides, sql) => {
    const now = await sides.lock(sql, side.cluster);
    if (now?.role !== 'standby' || now.term !== side.term) return;
    for (const { own, peer } of await wronglyMarked(sql, now.shards))
      await shards.setMirrorsOnly(sql, own, !applied.inUse.includes(peer));
    await topologyChanged(sql, side.cluster);
  });
}
