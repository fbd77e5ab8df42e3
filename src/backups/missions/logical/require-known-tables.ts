import { definitionLogTable } from '../../../catalog/logs/cluster-logs.ts';
import { textOf, type Sql } from '../../../catalog/database/sql.ts';
import { shownTables } from '../../core/table-name.ts';
import { violationsError } from '../../../core/errors/kluster-error.ts';
import { clusterId } from '../../../core/ids.ts';
import { quoteIdentifier } from '../../../engines/mysql/session/quote.ts';
import type { Context } from '../../../missions/clusters/orders.ts';
import { restoreViolation } from '../restore/choose-backup.ts';
import type { LogicalRestorePrepared } from './prepared.ts';

/** If more statements contain the letters of a name, the table may have existed. */
const mostStatements = 1000;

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
      if (table === null || (await isInLog(sql, cluster.name, table))) return true;
    return false;
  }, signal);
  if (mayExist) return;
  const rule = `must name a table that cluster ${String(source)} has had: list_definitions shows its DDL`;
  throw violationsError([restoreViolation('db_table', wanted.map(shownTables).join(', '), rule)]);
}

async function isInLog(sql: Sql, cluster: string, table: string): Promise<boolean> {
  const written = table.replaceAll('"', '""');
  const statements = await sql.rows(
    `SELECT CONCAT(objname, ' ', sql_src) AS text FROM ${quoteIdentifier(definitionLogTable(cluster))}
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
