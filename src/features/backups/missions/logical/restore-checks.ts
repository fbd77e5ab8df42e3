import { shownTables } from '../../../../base/core/parameters/table-name.ts';
import { restoreViolation } from '../restore/choose-backup.ts';
import { textOf, type Sql } from '../../../../control/catalog/database/sql.ts';
import { definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import { isCompacted } from '../../../../control/catalog/logs/compaction.ts';
import { KlusterError, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../../base/engines/mysql/session/quote.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { onCompute, servingComputeNode } from '../../../../control/missions/clusters/compute-session.ts';
import type { LogicalRestorePrepared, RestoredItem } from './prepared.ts';
import { tablesOf } from '../../engines/named-tables.ts';

type Asking = Pick<Context, 'services' | 'signal'>;

/**
 * Refuses a restore in which no table could be stored. If only some tables exist, the others are restored.
 * @throws KlusterError restored_table_exists
 */
export async function requireFreeNames(asking: Asking, prepared: LogicalRestorePrepared): Promise<void> {
  const items = prepared.moments.flatMap((moment) => moment.items);
  for (const item of items) if (!(await isTaken(asking, prepared, item))) return;
  const names = items.map(({ to }) => shownTables(to)).join(', ');
  throw new KlusterError(
    'restored_table_exists',
    `${names} exists already in cluster ${String(prepared.target)}`,
  );
}

async function isTaken(
  asking: Asking,
  { target }: LogicalRestorePrepared,
  { to }: RestoredItem,
): Promise<boolean> {
  if (to.table === null) return false;
  try {
    const comp = await servingComputeNode(asking, clusterId(target));
    return (await onCompute(asking, comp, to.database, (session) => tablesOf(session, to))).length > 0;
  } catch (error) {
    // The job waits for the compute node, and reports a database that does not exist.
    if (error instanceof EngineSqlError) return false;
    throw error;
  }
}

/** If more statements contain the letters of a name, the table may have existed. */
const mostStatements = 1000;

/** No statement names the partitions that `distribute_by` creates. */
const madePartition = /_p\d+$/u;

/**
 * Refuses a restore of tables that no DDL statement of the cluster has ever named. If only some of them are unknown, the
 * others are restored. Of a deleted or imported cluster only the backup has the statements, so the job finds out.
 * @throws KlusterError invalid_parameters
 */
export async function requireKnownTables(
  { services: { catalog }, signal }: Pick<Context, 'services' | 'signal'>,
  { source, moments }: LogicalRestorePrepared,
): Promise<void> {
  const wanted = moments.flatMap(({ items }) => items.map(({ from }) => from));
  const mayExist = await catalog.database.read(async (sql) => {
    const cluster = await catalog.clusters.find(sql, clusterId(source));
    if (cluster === undefined) return true;
    for (const { table } of wanted)
      if (table === null || madePartition.test(table) || (await isInLog(sql, cluster.name, table)))
        return true;
    return false;
  }, signal);
  if (mayExist) return;
  const rule = `must name a table that cluster ${String(source)} has had: list_definitions shows its DDL`;
  throw violationsError([restoreViolation('db_table', wanted.map(shownTables).join(', '), rule)]);
}

async function isInLog(sql: Sql, cluster: string, table: string): Promise<boolean> {
  // A backup may have a table that only the replaced entries have named.
  const log = quoteIdentifier(definitionLogTable(cluster));
  if ((await sql.rows(`SELECT 1 FROM ${log} WHERE ${isCompacted} LIMIT 1`, [], () => true)).length > 0)
    return true;
  const written = table.replaceAll('"', '""');
  const statements = await sql.rows(
    `SELECT CONCAT(objname, ' ', sql_src) AS text FROM ${log}
      WHERE objname = ? OR LOCATE(?, CONVERT(sql_src USING utf8mb4) COLLATE utf8mb4_0900_ai_ci) > 0 LIMIT ?`,
    [table, written, String(mostStatements)],
    (row) => textOf(row, 'text'),
  );
  return (
    statements.length === mostStatements ||
    statements.some((text) => hasName(text, table) || hasName(text, written))
  );
}

/** In bytes; PostgreSQL cuts off a name after at most 63, at the end of a character. */
const maybeCutOff = 60;

/** Whether the name is in the text, and not only as a part of another name. */
function hasName(text: string, name: string): boolean {
  const escaped = name.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  const end = Buffer.byteLength(name) >= maybeCutOff ? '' : String.raw`(?![\p{L}\p{N}_])`;
  return new RegExp(String.raw`(?<![\p{L}\p{N}_])${escaped}${end}`, 'iu').test(text);
}
