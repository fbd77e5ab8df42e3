/** Fits the dump of the temporary cluster to the target of a logical restore. */
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import {
  asOrdinary,
  attachedIndex,
  attachedTo,
  changeStatements,
  createTableText,
  isIndex,
  isPlaceholderView,
  isSetting,
  parseCreateTable,
  withConstraint,
} from '../../core/dump-statements.ts';
import { unreadable } from './placeholder-views.ts';

export interface Fitting {
  /** The restored tables, quoted as PostgreSQL quotes them. */
  readonly tables: readonly string[];
  /** The constraint that keeps writers out. A later statement would let them in before it. */
  readonly guard: string;
  /** Of the source. */
  readonly keys: readonly Key[];
  /** Shard numbers of the source with those of the target. */
  readonly shards: Readonly<Record<string, string>>;
}

export interface Key {
  readonly table: string;
  readonly isPrimary: boolean;
  /** `CONSTRAINT`, its name and its definition. */
  readonly constraint: string;
}

/** The primary keys and unique constraints of these tables. The session needs an empty search_path. */
export async function keysOf(session: SqlSession, tables: readonly string[]): Promise<readonly Key[]> {
  const rows = await session.rows(
    `SELECT name, contype = 'p' AS is_primary, format('CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)) AS text
       FROM json_array_elements_text($1::json) AS name JOIN pg_constraint ON conrelid = to_regclass(name)
      WHERE contype IN ('p', 'u')`,
    [JSON.stringify(tables)],
  );
  return rows.map((row) => ({
    table: textOf(row, 'name'),
    isPrimary: row['is_primary'] === true,
    constraint: textOf(row, 'text'),
  }));
}

/** The definitions that come before the rows. */
export function fitTables(dump: string, { tables, guard, keys, shards }: Fitting): string {
  const restored = new Set(tables);
  const primaryKeys = new Map(keys.filter((key) => key.isPrimary).map((key) => [key.table, key.constraint]));
  return changeStatements(dump, (statement) => {
    // Every database of a cluster has it.
    if (statement === 'CREATE SCHEMA kluster;') return '';
    if (isPlaceholderView(statement)) return unreadable(statement);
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

/** The definitions that come after the rows, without the keys that mirrored tables have from the start. */
export function withoutKeys(dump: string, keys: readonly Key[]): string {
  const needless = new Set(
    keys.map(({ table, constraint }) => `TABLE ONLY ${table}\n    ADD ${constraint};`),
  );
  return changeStatements(dump, (statement) =>
    needless.has(statement.replace(/^ALTER (?:FOREIGN )?/, '')) ? '' : statement,
  );
}

/**
 * Takes the statements out of a dump that attach a partition to a table that is not restored. They must wait for the rows, which the
 * triggers of that table would change.
 */
export function splitAttachments(
  dump: string,
  restored: readonly string[],
): { readonly rest: string; readonly attachments: readonly string[] } {
  const tables = new Set(restored);
  const attachments: string[] = [];
  const rest = changeStatements(dump, (statement) => {
    const parent = attachedTo(statement);
    if (parent === null || tables.has(parent)) return statement;
    attachments.push(statement);
    return '';
  });
  return { rest, attachments };
}

/**
 * Divides the definitions that come after the rows. An attachment would build the indexes while the table's writers wait, so it follows
 * them. The rest can name inherited triggers.
 * @param inherited the dump attaches them by names that may have changed. ATTACH PARTITION pairs them by their definitions.
 */
export function splitAfterIndexes(
  dump: string,
  inherited: ReadonlySet<string>,
): { readonly indexes: string; readonly rest: string } {
  let [count, end] = [0, 0];
  const all = changeStatements(dump, (statement) => {
    if (inherited.has(attachedIndex(statement) ?? '')) return '';
    count += 1;
    if (isIndex(statement)) end = count;
    return statement;
  });
  const part = (isWanted: (place: number) => boolean): string => {
    let place = 0;
    return changeStatements(all, (statement) =>
      isWanted((place += 1)) || isSetting(statement) ? statement : '',
    );
  };
  return { indexes: part((place) => place <= end), rest: part((place) => place > end) };
}
