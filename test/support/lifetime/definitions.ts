import { quoteIdentifier, quoteText } from '../../../src/base/engines/postgres/quote.ts';
import { commonObjects, text } from './column-types.ts';
import { computedIndexes } from './indexes.ts';
import type { Life } from './life.ts';
import { oddRole, oddSchema } from './names.ts';
import { commonTables, family, layouts, nameOf, type Layout, type Table } from './tables.ts';

/** What is needed to make tables. */
export type Workshop = Pick<Life, 'maker' | 'random' | 'tables' | 'writer' | 'shardIds' | 'tryToDefine'> & {
  readonly twins: Pick<Life['twins'], 'define'>;
};

async function createTable(life: Workshop, layout: Layout, columns: number): Promise<Table> {
  const table = life.maker.table(columns);
  await life.twins.define(life.maker.create(table, layout, await life.shardIds()));
  await life.twins.define([`GRANT SELECT ON ${nameOf(table)} TO ${quoteIdentifier(oddRole)}`]);
  await addSome(life, table);
  life.tables.push(table);
  await life.writer.fill(table);
  await life.twins.define(computedIndexes(table));
  await addLayeredColumn(life, table);
  return table;
}

/** Together these tables have every column type. */
const firstTables = 5;
const columnsOfEach = 12;

export async function createFirstTables(life: Workshop): Promise<void> {
  await life.twins.define([
    `CREATE ROLE ${quoteIdentifier(oddRole)}`,
    ...commonObjects,
    ...commonTables,
    ...family(life.random.pick(await life.shardIds())),
  ]);
  const others = life.random.shuffled(
    layouts.filter((layout) => !['mirrored', 'distributed'].includes(layout)),
  );
  const drawn = life.random
    .shuffled(['plain', 'plain', 'mirrored', ...others] as const)
    .slice(0, firstTables - 1);
  for (const layout of life.random.shuffled([...drawn, 'distributed'] as const))
    await createTable(life, layout, columnsOfEach);
}

/** As in a large table, where the shard computes such a column from invisible ones. */
async function addLayeredColumn({ twins }: Workshop, table: Table): Promise<void> {
  await twins.define([
    `SET LOCAL kluster.small_table_rows = 0; ALTER TABLE ${nameOf(table)} ADD layered text DEFAULT 'it''s \\ 😀'`,
  ]);
  table.columns.push({ name: 'layered', type: text });
}

/** Adds some indexes, constraints and triggers, and perhaps a foreign key. */
export async function addSome(life: Workshop, table: Table): Promise<void> {
  const { maker, random } = life;
  for (const addition of random.shuffled(maker.additions(table)).slice(0, 3))
    await life.tryToDefine(addition);
  await addForeignKey(life, table);
}

async function addForeignKey(life: Workshop, table: Table): Promise<void> {
  const parents = life.tables.filter((one) => one.isReferable && one !== table);
  if (table.parent !== null || parents.length === 0 || life.random.next() < 0.3) return;
  const parent = life.random.pick(parents);
  if (!(await life.tryToDefine(life.maker.foreignKey(table, parent)))) return;
  table.parent = parent;
  if (life.random.next() < 0.6) await life.tryToDefine(life.maker.audit(table));
}

/** Also drops the foreign keys that refer to it. */
export async function dropTable({ twins, tables }: Life, table: Table): Promise<void> {
  await twins.define([`DROP TABLE ${nameOf(table)} CASCADE`]);
  tables.splice(tables.indexOf(table), 1);
  for (const other of tables) if (other.parent === table) other.parent = null;
}

type Change = (life: Life, table: Table) => Promise<unknown>;

const alter = (life: Life, table: Table, how: string): Promise<boolean> =>
  life.tryToDefine(`ALTER TABLE ${nameOf(table)} ${how}`);

/** Kinds of DDL. Each keeps the description of the table up to date. */
export const changes: readonly Change[] = [
  (life) => createTable(life, life.random.pick(layouts), 4),
  (life, table) => (life.tables.length > 4 ? dropTable(life, table) : Promise.resolve()),
  (life, table) => life.tryToDefine(life.random.pick(life.maker.additions(table))),
  (life, table) => life.tryToDefine(`TRUNCATE ${nameOf(table)}`),
  (life, table) => life.tryToDefine(`REINDEX TABLE ${nameOf(table)}`),
  addForeignKey,
  async (life, table) => {
    const { random } = life;
    const layout = `distribute_by = ${random.pick(['id', 'amount'])}, partitions = ${String(random.between(2, 4))}`;
    if (table.isPartitioned || !(await alter(life, table, `SET (${layout})`))) return;
    await alter(life, table, random.pick(['RESET (distribute_by)', 'SET (distribute_by = email)']));
  },
  async (life, table) => {
    const column = life.maker.column();
    const { sql, value } = column.type;
    const filled = life.random.pick(['', `DEFAULT ${quoteText(value(7))}`]);
    if (await alter(life, table, `ADD COLUMN ${column.name} ${sql} ${filled}`)) table.columns.push(column);
  },
  async (life, table) => {
    const [column] = table.columns;
    if (column && (await alter(life, table, `DROP COLUMN ${column.name}`))) table.columns.shift();
  },
  async (life, table) => {
    const [column] = table.columns;
    const name = quoteIdentifier(life.maker.name());
    if (column && (await alter(life, table, `RENAME COLUMN ${column.name} TO ${name}`)))
      table.columns[0] = { ...column, name };
  },
  async (life, table) => {
    const [column] = table.columns;
    if (column && (await alter(life, table, `ALTER COLUMN ${column.name} TYPE text`)))
      table.columns[0] = { ...column, type: text };
  },
  async (life, table) => {
    const name = life.maker.name();
    if (await alter(life, table, `RENAME TO ${quoteIdentifier(name)}`)) table.name = name;
  },
  async (life, table) => {
    const schema = table.schema === 'public' ? oddSchema : 'public';
    if (await alter(life, table, `SET SCHEMA ${quoteIdentifier(schema)}`)) table.schema = schema;
  },
];
