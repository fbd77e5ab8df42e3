import type { ShardId } from '../../core/ids.ts';

/** The shard ids in this cluster, by the shard numbers in the definitions of another one. */
export type ShardNumbers = ReadonlyMap<number, ShardId>;

const settingsPattern = /^\/\*kluster (.*?)\*\/ /su;
const numbersPrefix = 'shards=';

/**
 * Adds a mapping of shard numbers to a logged statement for the compute nodes
 * (`compute/src/definitions/log/ddl_restored.h`). The statement may already have such a mapping from an earlier
 * restore.
 */
export function withShardNumbers(source: string, shards: ShardNumbers): string {
  const found = settingsPattern.exec(source);
  const settings = found?.[1]?.split(';') ?? [];
  const former = settings.find((setting) => setting.startsWith(numbersPrefix));
  const others = settings.filter((setting) => setting !== former);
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
