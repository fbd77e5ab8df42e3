import Type from 'typebox';
import { shardWork, type ShardWork } from '../../core/shard-work.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { readNote, type Scope } from '../pair/sides.ts';

export const copyShardsJob = 'copy_standby_shards';

/** What the follower has reported about a shard. It ends with the next copy, which has another `start`. */
const Finding = Type.Object({
  peer: Type.Integer(),
  start: Type.String(),
  /** Why the shard must be copied again. */
  lost: Type.Union([Type.String(), Type.Null()]),
  isGone: Type.Boolean(),
});
export type Finding = Type.Static<typeof Finding>;

export const findingsNote = defineSideNote('shard-findings', Type.Array(Finding));

/** The stored findings that still hold. */
export async function findingsOf(scope: Scope, side: Side): Promise<readonly Finding[]> {
  const stored = (await readNote(scope, side.cluster, findingsNote)) ?? [];
  return stored.filter(({ peer, start }) =>
    side.shards.some((pair) => pair.peer === peer && pair.start === start),
  );
}

export function workOf(
  { services, signal }: Scope,
  side: Side,
  findings: readonly Finding[],
): Promise<ShardWork> {
  const { database, shards } = services.catalog;
  return database.read(async (sql) => {
    const inUse = await shards.listFull(sql, side.cluster);
    const own = (await shards.list(sql, side.cluster)).map(({ id }) => ({
      id,
      isInUse: inUse.some((full) => full.id === id),
    }));
    return shardWork(side, own, {
      lost: findings.filter(({ lost }) => lost !== null).map(({ peer }) => peer),
      gone: findings.filter(({ isGone }) => isGone).map(({ peer }) => peer),
    });
  }, signal);
}
