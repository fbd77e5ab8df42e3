import { colonAddress } from '../../../base/core/model.ts';
import type { Services } from '../../jobs/services.ts';

/**
 * The public keys of all managers, by address. A key is remembered when its manager is seen first. Managers that do not
 * answer now are added later.
 */
export async function knownManagers(
  { catalog: { database, knownKeys }, managers }: Pick<Services, 'catalog' | 'managers'>,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const known = await database.read((sql) => knownKeys.all(sql), signal);
  const members = (await managers.members()).map(colonAddress);
  if (members.every((address) => known.has(address))) return known;
  const found = await managers.authority.identities();
  const added = [...found].filter(([address]) => !known.has(address));
  if (added.length > 0)
    await database.write(async (sql) => {
      for (const [address, key] of added) await knownKeys.remember(sql, address, key);
    }, signal);
  return new Map([...found, ...known]);
}
