/** Fits the dump of the temporary cluster to the target of a logical restore. */
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import {
  asOrdinary,
  changeStatements,
  createTableText,
  parseCreateTable,
  plainIndexStatement,
  withConstraint,
} from '../../core/dump-statements.ts';

export interface Fitting {
  /** The restored tables, quoted as PostgreSQL quotes them. */
  readonly tables: readonly string[];
  /** The constraint that keeps writers out. A later statement would let them in before it. */
  readonly guard: string;
  /** Of the source. */
  readonly primaryKeys: ReadonlyMap<string, string>;
  /** Shard numbers of the source with those of the target. */
  readonly shards: Readonly<Record<string, string>>;
}

/** The primary keys of these tables: `CONSTRAINT`, its name and its definition. The session needs an empty search_path. */
export async function primaryKeysOf(
  session: SqlSession,
  tables: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const rows = await session.rows(
    `SELECT name, format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)) AS text
       FROM json_array_elements_text($1::json) AS name JOIN pg_constraint ON conrelid = to_regclass(name)
      WHERE contype = 'p'`,
    [JSON.stringify(tables)],
  );
  return new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'text')]));
}

/** The definitions that come before the rows. */
export function fitTables(dump: string, { tables, guard, primaryKeys, shards }: Fitting): string {
  const restored = new Set(tables);
  return changeStatements(dump, (statement) => {
    // Every database of a cluster has it.
    if (statement === 'CREATE SCHEMA kluster;') return '';
    let table = parseCreateTable(statement);
    if (table === null) return statement;
    const isMirrored = table.server !== null && table.shard === 'all';
    const isManaged = table.server?.includes("\n    managed 'true'") === true;
    // CREATE FOREIGN TABLE has no syntax for a type, or for the key that a mirrored table needs from the start.
    if (isManaged && (isMirrored || table.type !== '')) {
      const key = isMirrored ? primaryKeys.get(table.name) : undefined;
      table = asOrdinary(key === undefined ? table : withConstraint(table, key));
    }
    if (restored.has(table.name)) table = withConstraint(table, guard);
    const { shard, server } = table;
    const here =
      shard === null || shard === 'all' ? shard : (shards[shard] ?? (server === null ? null : shard));
    return createTableText({ ...table, shard: here });
  });
}

/** The statements by which pg_dump creates the keys and indexes of these tables. The session needs an empty search_path. */
export async function indexStatementsOf(
  session: SqlSession,
  tables: readonly string[],
): Promise<readonly string[]> {
  const rows = await session.rows(
    `SELECT coalesce('ALTER TABLE ONLY ' || name || E'\\n    ADD CONSTRAINT ' || quote_ident(conname) || ' ' || pg_get_constraintdef(pg_constraint.oid),
                     pg_get_indexdef(indexrelid)) || ';' AS statement
       FROM json_array_elements_text($1::json) AS name JOIN pg_index ON indrelid = to_regclass(name)
            LEFT JOIN pg_constraint ON conindid = indexrelid AND contype IN ('p', 'u', 'x')`,
    [JSON.stringify(tables)],
  );
  return rows.map((row) => textOf(row, 'statement'));
}

/** The definitions that come after the rows, without the keys and indexes that mirrored tables and attached partitions have already. */
export function withoutIndexes(dump: string, statements: readonly string[]): string {
  const needless = new Set(statements.map((statement) => plainIndexStatement(statement)));
  return changeStatements(dump, (statement) =>
    needless.has(plainIndexStatement(statement)) ? '' : statement,
  );
}
