import type { Catalog } from '../../catalog/catalog.ts';
import type { Scope } from './scope.ts';
import type { Collection } from './collection.ts';

const mostEvents = 2000;
const mostAlarms = 500;

/** Whether something of this time (ISO 8601) belongs into the archive. What has not ended yet has no time. */
export const isRecent = (at: string | null, { since }: Scope): boolean =>
  since === undefined || at === null || Date.parse(at) >= since.getTime();

/** What needs only the metadata database: the newest events and alarms. */
export async function collectHistory(
  collection: Collection,
  catalog: () => Catalog,
  scope: Scope,
): Promise<void> {
  const { cluster } = scope;
  await Promise.all([
    collection.ask('events.json', async (signal) => {
      const filter = { limit: mostEvents, ...(cluster && { cluster: cluster.id }) };
      const events = await catalog().database.read((sql) => catalog().events.list(sql, filter), signal);
      return events.filter(({ at }) => isRecent(at, scope));
    }),
    collection.ask('alarms.json', async (signal) => {
      // Those of machines belong to no cluster, and matter to each.
      const alarms = await catalog().database.read(
        (sql) => catalog().alarms.list(sql, { limit: mostAlarms }),
        signal,
      );
      return alarms
        .filter(({ cluster_id: id }) => cluster === undefined || id === null || id < 0 || id === cluster.id)
        .filter(({ state, closed_at: at }) => state !== 'ended' || isRecent(at, scope));
    }),
  ]);
}
