import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { numberOf, textOf, type SqlAddress } from '../../../src/base/engines/sql.ts';
import { distributesBy } from '../../support/compute-engines.ts';

/** Tables that an application has partitioned itself, and their partitions, are not distributed by the mode. */
const tables = `SELECT partrelid::regclass::text AS name, 1 AS is_distributed FROM pg_partitioned_table WHERE partstrat = 'h'
  UNION ALL SELECT oid::regclass::text, 0 FROM pg_foreign_table JOIN pg_class ON oid = ftrelid
    WHERE NOT relispartition AND relnamespace <> 'kluster'::regnamespace`;

/**
 * In the mode that distributes all tables: prints how many of an application's tables are distributed, and sets the exit code unless
 * most are. A migration may have dropped the distribution column of the others.
 */
export async function reportDistributedTables(server: SqlAddress, database: string): Promise<void> {
  if (distributesBy === undefined) return;
  const all = await withPostgres({ ...server, database }, AbortSignal.timeout(60_000), (session) =>
    session.rows(tables),
  );
  const others = all.filter((row) => numberOf(row, 'is_distributed') === 0).map((row) => textOf(row, 'name'));
  const count = all.length - others.length;
  console.log(
    `  ${String(count)} of ${String(all.length)} tables are distributed${others.map((name) => `, not ${name}`).join('')}`,
  );
  if (count <= others.length) process.exitCode = 1;
}
