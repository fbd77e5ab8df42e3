import type { Catalog } from '../../catalog/catalog.ts';
import type { AlarmDirectory } from '../../http/options.ts';

/** The alarms for the API. `source.catalog` is read for each request, because each term has its own. */
export const alarmDirectory = (source: { readonly catalog: Catalog }): AlarmDirectory => ({
  list: (filter, signal) =>
    source.catalog.database.read((sql) => source.catalog.alarms.list(sql, filter), signal),
  find: (id) => source.catalog.database.read((sql) => source.catalog.alarms.find(sql, id)),
  markHandled: (id, by) =>
    source.catalog.database.write((sql) => source.catalog.alarms.markHandled(sql, id, by)),
});
