import type { Client } from 'pg';
import type { Subject } from '../distributed/subject.ts';
import { median } from '../support/statistics.ts';
import { analyzeTables, createTables, loadRows, perTenant } from './application.ts';

export interface Size {
  readonly tenants: number;
  /** Of a short statement. A tenth as many tenants are deleted. */
  readonly repetitions: number;
}

/** One row of the table. */
export interface Work {
  readonly title: string;
  /** The target, as a multiple of the time of Citus. */
  readonly atMost?: number;
  /** Returns milliseconds. */
  readonly run: (session: Client, size: Size, subject: Subject) => Promise<number>;
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return performance.now() - begun;
}

/** The median. Throws unless each execution returns or changes `rows` rows. */
export async function repeated(
  session: Client,
  times: number,
  statement: { readonly text: string; readonly name?: string; readonly rows: number },
  valuesOf: (turn: number) => readonly number[],
): Promise<number> {
  const { rows, ...query } = statement;
  const seen: number[] = [];
  for (let turn = 0; turn < times; turn += 1)
    seen.push(
      await timed(async () => {
        const { rowCount } = await session.query({ ...query, values: [...valuesOf(turn)] });
        if (rowCount !== rows)
          throw new Error(`${query.text} has ${String(rowCount)} rows instead of ${String(rows)}`);
      }),
    );
  return median(seen);
}

const short =
  (text: string, rows: number, valuesOf: (turn: number, size: Size) => readonly number[], name?: string) =>
  (session: Client, size: Size): Promise<number> =>
    repeated(session, size.repetitions, { text, rows, ...(name !== undefined && { name }) }, (turn) =>
      valuesOf(turn, size),
    );

const someTask = (turn: number, { tenants }: Size): number[] => [(turn * 7919) % (tenants * perTenant.tasks)];
/** Of a tenant that is not deleted. */
const lastingTask = (turn: number, { tenants }: Size): number[] => [
  ((turn * 7919) % perTenant.tasks) * tenants + tenants - 1 - (turn % (tenants / 2)),
];
const lookup = 'SELECT * FROM task WHERE id = $1';
const update = 'UPDATE task SET points = points + 1 WHERE id = $1';

/** In this order, in an empty schema. */
export const works: readonly Work[] = [
  {
    title: 'create 4 tables and 5 indexes',
    atMost: 2,
    run: (session, _, subject) => timed(() => createTables(subject, session)),
  },
  {
    title: 'load the rows',
    atMost: 1.2,
    run: (session, size) => timed(() => loadRows(session, size.tenants)),
  },
  { title: '`ANALYZE`', run: (session) => timed(() => analyzeTables(session)) },
  { title: 'a row by an index, without the tenant', atMost: 0.5, run: short(lookup, 1, someTask) },
  { title: 'the same, prepared', atMost: 0.5, run: short(lookup, 1, someTask, 'lookup') },
  {
    title: 'update it likewise',
    atMost: 0.5,
    run: short(update, 1, someTask),
  },
  {
    title: 'newest 20 rows of all tenants',
    run: short('SELECT * FROM task ORDER BY created DESC LIMIT 20', 20, () => []),
  },
  {
    title: 'a page of one tenant, with a join',
    run: short(
      `SELECT t.id, t.title, p.name FROM task t JOIN project p ON p.tenant_id = t.tenant_id AND p.id = t.project_id
        WHERE t.tenant_id = $1 ORDER BY t.id DESC LIMIT 20`,
      20,
      (turn, { tenants }) => [turn % tenants],
    ),
  },
  {
    title: 'insert a child row',
    atMost: 1.2,
    run: short(
      "INSERT INTO task VALUES ($1::int, $2, $1::int, $1::int, 'A new task', 1, '2026-01-01 00:00+00')",
      1,
      (turn, { tenants }) => [turn % tenants, tenants * perTenant.tasks + turn],
    ),
  },
  {
    title: 'delete a tenant by cascade',
    atMost: 3,
    run: (session, { repetitions }) =>
      repeated(session, repetitions / 10, { text: 'DELETE FROM tenant WHERE id = $1', rows: 1 }, (turn) => [
        turn,
      ]),
  },
  {
    title: 'add a column',
    atMost: 2,
    run: (session) => timed(() => session.query('ALTER TABLE task ADD COLUMN due date')),
  },
  {
    title: 'create an index with a `text` column',
    run: (session) => timed(() => session.query('CREATE INDEX ON task (tenant_id, title)')),
  },
  {
    title: 'a row by a global key',
    atMost: 0.5,
    async run(session, size, { kind }) {
      // Citus cannot have this key, and keeps its index.
      if (kind !== 'citus') await session.query('DROP INDEX task_id_idx; ALTER TABLE task ADD UNIQUE (id)');
      return short(lookup, 1, lastingTask)(session, size);
    },
  },
  { title: 'update a row by a global key', atMost: 0.5, run: short(update, 1, lastingTask) },
];
