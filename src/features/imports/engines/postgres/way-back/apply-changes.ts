import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { numberOf, textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import type { HiddenRows } from './hidden-rows.ts';
import type { OldIndex, OldTable } from './old-tables.ts';
import { cellsOf, changes, collated, comparable, namesOf, storedColumns, typed } from './row-sql.ts';

/**
 * Writes the changes of a round while all constraints are in force. One statement changes all tables, so foreign keys are
 * checked when all rows are in place, and their actions find nothing left to do.
 *
 * This fails only if a row takes a unique value from another one: an index is checked after each row, and an action would
 * change the rows that refer to the value. So an earlier statement deletes the other row with all rows that refer to it, and
 * they are inserted again.
 */

/** `replace` stands for the rows with a wave. */
type Kinds = Map<OldTable, Set<string>>;

const ofTable = ({ oid }: OldTable): string => `change.tab = ${String(oid)}::oid`;

/** A query for the rows that have a value which a changed row gets. */
function collisions(table: OldTable, index: OldIndex): string {
  const keys = index.keys.map((key, place) => ({
    ...key,
    value: key.column === null ? `(${key.expression})` : comparable(table, key.column, ''),
    name: `kluster_key_${String(place)}`,
  }));
  const conflicts = keys.map(({ value, name, operator, collation }) => {
    const conflict = `${collated(value, collation)} ${operator} taken.${name}`;
    return index.areNullsEqual
      ? `(${conflict} OR num_nulls(${value}, taken.${name}) = 2 AND ${value} IS NULL)`
      : conflict;
  });
  // For an action, the same value in another spelling is a change.
  const respelled = index.hasActions
    ? keys.map(({ value, name }) => `ROW(${value})::text COLLATE pg_catalog."C" <> ROW(taken.${name})::text`)
    : [];
  const isIndexed = index.predicate ?? 'true';
  // Inserts come last, when the values are free.
  const kinds = index.hasActions ? "'update', 'insert'" : "'update'";
  return `
    SELECT holder.tid FROM ${changes} AS change,
           LATERAL (SELECT ${keys.map(({ value, name }) => `${value} AS ${name}`).join(', ')}
                      FROM ${typed(table.columns, 'change.cells')} AS wanted WHERE ${isIndexed} OFFSET 0) AS taken,
           LATERAL (SELECT old.ctid AS tid FROM ONLY ${table.name} AS old
                     WHERE ${conflicts.join(' AND ')} AND (${isIndexed})
                       AND (${['old.ctid IS DISTINCT FROM change.tid', ...respelled].join(' OR ')}) OFFSET 0) AS holder
     WHERE ${ofTable(table)} AND change.kind IN (${kinds})`;
}

/** A query for the rows that refer to those of a wave. */
function referring(
  { parent, child }: { readonly parent: OldTable; readonly child: OldTable },
  pairs: OldTable['references'][number]['pairs'],
  wave: number,
): string {
  const conditions = pairs.map((pair) => {
    const collation = parent.columns.find(({ name }) => name === pair.parent)?.collation ?? null;
    const referenced = collated(comparable(parent, pair.parent, 'parent.'), collation);
    return `${referenced} ${pair.operator} ${comparable(child, pair.child, 'child.')}`;
  });
  return `
    SELECT found.tid FROM ${changes} AS change,
           LATERAL (SELECT * FROM ONLY ${parent.name} AS old WHERE old.ctid = change.tid OFFSET 0) AS parent,
           LATERAL (SELECT child.ctid AS tid FROM ONLY ${child.name} AS child WHERE ${conditions.join(' AND ')} OFFSET 0) AS found
     WHERE ${ofTable(parent)} AND change.wave = ${String(wave)}`;
}

/** Adds the rows of a query to a wave, unless they are in an earlier one. */
const addToWave = (table: OldTable, query: string, wave: number): string => `
  INSERT INTO ${changes} AS change (tab, tid, kind, cells, wave)
  SELECT ${String(table.oid)}::oid, hit.tid, 'same',
         (SELECT ${cellsOf(table.columns, 'old')} FROM ONLY ${table.name} AS old WHERE old.ctid = hit.tid), ${String(wave)}
    FROM (SELECT DISTINCT tid FROM (${query}) AS every) AS hit
      ON CONFLICT (tab, tid) DO UPDATE
     SET wave = excluded.wave, cells = CASE change.kind WHEN 'same' THEN excluded.cells ELSE change.cells END
   WHERE change.wave IS NULL`;

const deletion = (table: OldTable, condition: string): string =>
  `DELETE FROM ONLY ${table.name} AS old USING ${changes} AS change
    WHERE ${ofTable(table)} AND old.ctid = change.tid AND ${condition}`;

function update(table: OldTable): string {
  const settable = storedColumns(table).filter(({ isAlways }) => !isAlways);
  const assignments = settable.map(
    ({ name }) => `${quoteIdentifier(name)} = wanted.${quoteIdentifier(name)}`,
  );
  return `UPDATE ONLY ${table.name} AS old SET ${assignments.join(', ')}
    FROM ${changes} AS change, ${typed(table.columns, 'change.cells')} AS wanted
   WHERE ${ofTable(table)} AND old.ctid = change.tid AND change.kind = 'update' AND change.wave IS NULL`;
}

function insertion(table: OldTable): string {
  const columns = storedColumns(table);
  return `INSERT INTO ${table.name} ${columns.length === 0 ? '' : `(${namesOf(columns)})`} OVERRIDING SYSTEM VALUE
  SELECT ${namesOf(columns, 'wanted.')} FROM ${changes} AS change, ${typed(table.columns, 'change.cells')} AS wanted
   WHERE ${ofTable(table)} AND (change.kind = 'insert' OR change.wave IS NOT NULL AND change.kind <> 'delete')`;
}

/** @param chains statements that end with a condition. Each begins when the one before it in its chain has ended. */
async function runAsOne(source: SqlSession, chains: readonly (readonly string[])[]): Promise<void> {
  const queries = chains.flatMap((statements, chain) => {
    const nameOf = (place: number): string => `step_${String(chain)}_${String(place)}`;
    return statements.map((statement, place) => {
      const after = place === 0 ? '' : ` AND (SELECT count(*) FROM ${nameOf(place - 1)}) >= 0`;
      return `${nameOf(place)} AS (${statement}${after} RETURNING 1)`;
    });
  });
  if (queries.length > 0) await source.query(`WITH ${queries.join(',\n')} SELECT`);
}

export interface Applying {
  readonly source: SqlSession;
  /** By OID. */
  readonly tables: ReadonlyMap<number, OldTable>;
  readonly hidden: HiddenRows;
}

async function readKinds({ source, tables }: Applying): Promise<Kinds> {
  const kinds: Kinds = new Map();
  const rows = await source.query(
    `SELECT DISTINCT tab, CASE WHEN wave IS NULL THEN kind ELSE 'replace' END AS kind FROM ${changes} WHERE kind <> 'same'`,
  );
  for (const row of rows) {
    const table = tables.get(numberOf(row, 'tab'));
    if (table !== undefined)
      kinds.set(table, (kinds.get(table) ?? new Set<string>()).add(textOf(row, 'kind')));
  }
  return kinds;
}

const foreignChild = ({ name }: OldTable): KlusterError =>
  new KlusterError(
    'import_way_back_stopped',
    `rows of ${name} must be inserted again, but a table of another owner or of an extension refers to it. Give that table to the role of the import, or drop its foreign key`,
  );

/** Finds the rows that must be deleted first. */
async function planWaves({ source, tables, hidden }: Applying, kinds: Kinds): Promise<void> {
  let last = new Set([...kinds].flatMap(([table, own]) => (own.has('replace') ? [table] : [])));
  const add = async (table: OldTable, query: string, wave: number): Promise<void> => {
    await hidden.show(table);
    if ((await source.execute(addToWave(table, query, wave))).affectedRows === 0) return;
    kinds.set(table, (kinds.get(table) ?? new Set<string>()).add('replace'));
    last.add(table);
  };
  for (const [table, own] of kinds)
    for (const index of table.indexes) {
      const mayCollide = own.has('update') || (index.hasActions && (own.has('insert') || own.has('replace')));
      if (mayCollide && index.isImmediate && index !== table.identity)
        await add(table, collisions(table, index), 0);
    }
  // It ends because each row joins only one wave.
  for (let wave = 0; last.size > 0; wave += 1) {
    const parents = last;
    last = new Set();
    for (const parent of parents)
      for (const { child: oid, pairs } of parent.references) {
        const child = tables.get(oid);
        if (child === undefined) throw foreignChild(parent);
        await add(child, referring({ parent, child }, pairs, wave), wave + 1);
      }
  }
}

export async function applyChanges(applying: Applying): Promise<void> {
  const { source, hidden } = applying;
  const kinds = await readKinds(applying);
  await planWaves(applying, kinds);
  const all = [...kinds];
  await runAsOne(
    source,
    all.map(([table, own]) => (own.has('replace') ? [deletion(table, 'change.wave IS NOT NULL')] : [])),
  );
  await runAsOne(
    source,
    all.map(([table, own]) => [
      ...(own.has('delete') ? [deletion(table, "change.kind = 'delete' AND change.wave IS NULL")] : []),
      ...(own.has('update') ? [update(table)] : []),
      ...(own.has('insert') || own.has('replace') ? [insertion(table)] : []),
    ]),
  );
  await hidden.hideAll();
}
