import { topologyChanged } from '../../../../control/catalog/topology-changed.ts';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import type { FollowerFacts } from '../../core/follow/protocol.ts';
import type { ShardPair, Side } from '../../../../base/core/pairs/side.ts';
import { peekSides, writeSides, type Scope } from '../pair/sides.ts';

/**
 * A shard that the primary cluster is adding or deleting has only a part of the mirrored rows. So the standby uses its copy of such a
 * shard for mirrored tables only, and reads none from it.
 */
export async function markShards(
  scope: Scope,
  side: Side,
  { metadata: applied, leaving = [] }: FollowerFacts,
): Promise<void> {
  if (applied === null || applied.gtids === null) return;
  const inUse = new Set(applied.inUse.filter((source) => !leaving.includes(source)));
  const { shards } = scope.services.catalog;
  const wronglyMarked = async (sql: Sql, pairs: readonly ShardPair[]): Promise<readonly ShardPair[]> => {
    const [all, full] = [await shards.list(sql, side.cluster), await shards.listFull(sql, side.cluster)];
    return pairs.filter(
      ({ own, peer, state }) =>
        state === 'following' &&
        all.some(({ id }) => id === own) &&
        full.some(({ id }) => id === own) !== inUse.has(peer),
    );
  };
  if ((await peekSides(scope, (_, sql) => wronglyMarked(sql, side.shards))).length === 0) return;
  await writeSides(scope, async (sides, sql) => {
    const now = await sides.lock(sql, side.cluster);
    if (now?.role !== 'standby' || now.term !== side.term) return;
    for (const { own, peer } of await wronglyMarked(sql, now.shards))
      await shards.setMirrorsOnly(sql, own, !inUse.has(peer));
    await topologyChanged(sql, side.cluster);
  });
}

/** The shards of the primary cluster whose copies have this mark. */
export async function unusedSources(scope: Scope, side: Side): Promise<number[]> {
  const full = await peekSides(scope, (_, sql) => scope.services.catalog.shards.listFull(sql, side.cluster));
  return side.shards.filter(({ own }) => !full.some(({ id }) => id === own)).map(({ peer }) => peer);
}
