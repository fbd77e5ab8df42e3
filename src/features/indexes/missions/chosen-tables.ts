import Type, { type Static } from 'typebox';
import { clusterId } from '../../../base/core/ids.ts';
import { identifier } from '../../../base/core/parameters/fields.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import {
  inEachDatabase,
  placeText,
  readIndexedTables,
  type IndexedTable,
} from '../../../base/engines/postgres/indexes.ts';
import { readShardedTables } from '../../../base/engines/postgres/sharded-tables.ts';
import type { Admission } from '../../../control/jobs/mission.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { requireCluster } from '../../../control/missions/shard-parameters.ts';
import { answeringCompute } from '../../../control/queries/answering-compute.ts';
import { namesOf, tableCode, tableList } from '../../../control/queries/tables/table-list.ts';
import { tablesCalled } from '../../../control/queries/tables/tables-to-move.ts';
import { nearTablesHint, unknownTableRule } from '../../../control/queries/tables/unknown-table.ts';

export const indexParas = {
  cluster_id: identifier({ description: 'The cluster.', codes: { invalid: 70_503 } }),
  table_list: tableList('The tables. A partitioned table includes all its partitions. Default: all tables.'),
};

interface IndexParas {
  readonly cluster_id: number;
  readonly table_list?: readonly string[];
}

export const ChosenTables = Type.Object({
  cluster: Type.Integer(),
  tables: Type.Array(
    Type.Object({ homeDatabase: Type.String(), schema: Type.String(), name: Type.String() }),
  ),
});
export type ChosenTables = Static<typeof ChosenTables>;

/** Not the lock of the cluster, because backups and repairs must not wait for hours. */
export const indexLock = (cluster: number): string => `indexes:${String(cluster)}`;

export async function admitIndexJob({ catalog }: Services, paras: IndexParas): Promise<Admission> {
  const { id } = await catalog.database.read((sql) => requireCluster(catalog, sql, paras.cluster_id));
  return { admitted: true, locks: [indexLock(id)] };
}

/**
 * Those of the named tables for which the job has something to do.
 * @throws KlusterError invalid_parameters
 */
export async function chooseIndexedTables(
  { services, signal }: Context,
  { cluster_id: cluster, table_list: list }: IndexParas,
  isWanted: (table: IndexedTable) => boolean,
): Promise<ChosenTables> {
  const compute = await answeringCompute(services, clusterId(cluster), signal);
  const names = namesOf(list);
  const known = names.length === 0 ? [] : await readShardedTables(compute, signal);
  const named = new Set(
    names.flatMap((name) => {
      const tables = tablesCalled(name, known);
      if (tables.length > 0) return tables.map(placeText);
      const rule = unknownTableRule(name, known) + nearTablesHint(name, known);
      throw parasError('table_list', name, rule, tableCode);
    }),
  );
  const found = await inEachDatabase(compute, signal, readIndexedTables);
  if (found.includes(null))
    throw parasError('cluster_id', cluster, 'must have compute nodes with the present extension', 70_503);
  const tables = found
    .flatMap((some) => some ?? [])
    .filter((table) => isWanted(table) && (names.length === 0 || named.has(placeText(table))))
    .map(({ homeDatabase, schema, name }) => ({ homeDatabase, schema, name }));
  return { cluster, tables };
}
