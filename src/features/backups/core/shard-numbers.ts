import type { ShardId } from '../../../base/core/ids.ts';

/** The shard ids in this cluster, by the shard numbers in the definitions of another one. */
export type ShardNumbers = ReadonlyMap<number, ShardId>;

const settingsPattern = /^\/\*kluster (.*?)\*\/ /su;
const numbersPrefix = 'shards=';
/** The entry has all its effects, also those that a restore leaves out. */
const followed = 'followed:1';

/**
 * Adds a mapping of shard numbers to a logged statement for the compute nodes
 * (`compute/src/definitions/log/ddl_restored.h`). The statement may already have such a mapping from an earlier
 * restore.
 */
export const withShardNumbers = (source: string, shards: ShardNumbers): string =>
  renumbered(source, shards, false);

/** The same for a standby, where the entry shall do what it has done in its own cluster. */
export const asFollowed = (source: string, shards: ShardNumbers): string => renumbered(source, shards, true);

function renumbered(source: string, shards: ShardNumbers, isFollowed: boolean): string {
  const found = settingsPattern.exec(source);
  const settings = found?.[1]?.split(';') ?? [];
  const former = settings.find((setting) => setting.startsWith(numbersPrefix));
  const isWhole = isFollowed && (former === undefined || settings.includes(followed));
  const rest = settings.filter((setting) => setting !== former && setting !== followed);
  const others = isWhole ? [followed, ...rest] : rest;
  const pairs =
    former === undefined
      ? [...shards].map(([there, here]) => `${String(there)}:${String(here)}`)
      : carriedOn(former.slice(numbersPrefix.length), shards);
  const text = source.slice(found?.[0].length ?? 0);
  return `/*kluster ${[`${numbersPrefix}${pairs.join(',')}`, ...others].join(';')}*/ ${text}`;
}

function carriedOn(former: string, shards: ShardNumbers): readonly string[] {
  return former.split(',').flatMap((pair) => {
    const [there = '', between = ''] = pair.split(':');
    const here = shards.get(Number(between));
    return here === undefined ? [] : [`${there}:${String(here)}`];
  });
}
