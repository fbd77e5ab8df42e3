import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { chunks } from '../../../base/core/worker-pool.ts';

interface Listed<Item, Content> {
  /** By the names of their objects. */
  readonly list: () => Promise<ReadonlyMap<string, Item>>;
  /** @throws KlusterError backup_damaged if the object is missing */
  readonly read: (item: Item) => Promise<Content>;
  /** Default: 1. */
  readonly atOnce?: number;
}

/**
 * Reads all items of a listing, in its order. The retention deletes old ones at any time, and takes no lock. So an item that
 * cannot be read is damaged only if it is still listed afterwards; the others are left out.
 * @throws KlusterError backup_damaged
 */
export async function readListed<Item, Content>({
  list,
  read,
  atOnce = 1,
}: Listed<Item, Content>): Promise<readonly Content[]> {
  const unreadable = new Map<string, KlusterError>();
  const attempt = async ([name, item]: readonly [string, Item]): Promise<readonly Content[]> => {
    try {
      return [await read(item)];
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind !== 'backup_damaged') throw error;
      unreadable.set(name, error);
      return [];
    }
  };
  const found: Content[] = [];
  for (const some of chunks([...(await list())], atOnce))
    for (const content of await Promise.all(some.map(attempt))) found.push(...content);
  if (unreadable.size === 0) return found;
  const left = await list();
  for (const [name, error] of unreadable) if (left.has(name)) throw error;
  return found;
}

/** For `list`: the first group of the pattern, for each object whose name has it. */
export const matching = (
  objects: readonly { readonly name: string }[],
  pattern: RegExp,
): ReadonlyMap<string, string> =>
  new Map(
    objects.flatMap(({ name }) => {
      const part = pattern.exec(name)?.[1];
      return part === undefined ? [] : [[name, part] as const];
    }),
  );
