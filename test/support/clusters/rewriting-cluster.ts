import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { expect } from 'vitest';
import { textOf } from '../../../src/base/engines/sql.ts';
import { eventually, type CatalogProbe } from '../catalog/catalog-probe.ts';

/** Rows of the tables that `create` makes. */
export const tableRows = 5000;

/** An expression with this call stops in the middle of a table while the gate is closed. */
const gate = `CREATE OR REPLACE FUNCTION gate(id bigint) RETURNS int LANGUAGE plpgsql AS
  'BEGIN IF id = 3000 THEN PERFORM pg_advisory_xact_lock_shared(7); END IF; RETURN 0; END'`;

export interface Held {
  /** Resolves to the error of the statement, or to null. */
  readonly outcome: Promise<unknown>;
  readonly pid: number;
  open(): Promise<unknown>;
}

/** Sessions with the compute nodes of a cluster, for statements that rewrite tables. */
export class RewritingCluster {
  readonly #probe: CatalogProbe;
  readonly id: number;
  readonly #clients: Client[] = [];

  constructor(probe: CatalogProbe, id: number) {
    this.#probe = probe;
    this.id = id;
  }

  async session(comp = 0): Promise<Client> {
    const { comps } = await this.#probe.cluster(this.id);
    const { hostaddr: host, port } = comps[comp] ?? expect.fail('there is no such compute node');
    const account = await this.#probe.account(this.id, 'application');
    const client = new Client({ host, port, ...account, database: 'postgres' });
    client.on('error', () => undefined);
    await client.connect();
    this.#clients.push(client);
    return client;
  }

  async endSessions(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.end()));
  }

  /** The first row, through the last compute node. */
  async row(query: string): Promise<Record<string, unknown> | undefined> {
    const client = await this.session((await this.#probe.cluster(this.id)).comps.length - 1);
    try {
      return (await client.query<Record<string, unknown>>(query)).rows[0];
    } finally {
      await client.end();
    }
  }

  /** Each row has its id in `n`, and as text in `code`. */
  async create(table: string, key = 'PRIMARY KEY'): Promise<void> {
    const client = await this.session();
    await client.query(`${gate}; CREATE TABLE ${table} (id int ${key}, code text NOT NULL, n int)`);
    await client.query(
      `INSERT INTO ${table} SELECT i, i, i FROM generate_series(1, ${String(tableRows)}) AS i`,
    );
  }

  /** Starts a statement on the first compute node, and returns when it waits at the gate. */
  async hold(statement: string): Promise<Held> {
    const [keeper, client] = [await this.session(), await this.session()];
    await keeper.query('SELECT pg_advisory_lock(7)');
    const pid = (await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid')).rows[0]?.pid ?? 0;
    const outcome = client.query(statement).then(
      () => null,
      (error: unknown) => error,
    );
    await eventually(async () => {
      const { rows } = await keeper.query(
        "SELECT 1 FROM pg_stat_activity WHERE pid = $1 AND wait_event = 'advisory'",
        [pid],
      );
      expect(rows).toHaveLength(1);
    });
    return { outcome, pid, open: () => keeper.query('SELECT pg_advisory_unlock(7)') };
  }

  /** The id of the job that kluster.table_changes shows. */
  async job(): Promise<number> {
    let job = 0;
    await eventually(async () => {
      job = Number((await this.row('SELECT job_id FROM kluster.table_changes'))?.['job_id']);
      expect(job).toBeGreaterThan(0);
    });
    return job;
  }

  /** Copies and former tables on the shards. */
  async leftovers(): Promise<readonly string[]> {
    const names: string[] = [];
    for (const { primary } of (await this.#probe.cluster(this.id)).shards) {
      const rows = await this.#probe.onStorage(primary, (session) =>
        session.query(
          "SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_NAME REGEXP '^kluster_(copy|dropped)'",
        ),
      );
      names.push(...rows.map((row) => textOf(row, 'name')));
    }
    return names;
  }

  /**
   * Updates, inserts and deletes rows of a table of `create` through each compute node until `work` has ended. Afterwards the table
   * has exactly the acknowledged changes.
   * @param mayFail a statement may fail in a failover; its row is not checked then
   */
  async whileWriting(table: string, work: () => Promise<unknown>, mayFail = false): Promise<void> {
    const expected = new Map(Array.from({ length: tableRows }, (_, index) => [index + 1, index + 1]));
    const unknown = new Set<number>();
    const { comps } = await this.#probe.cluster(this.id);
    const going = { on: true };
    const write = async (comp: number): Promise<void> => {
      const client = await this.session(comp);
      for (let step = 0; going.on; step += 1) {
        const id = (((step * 7919) % (tableRows / 2 + 300)) + 1) * 2 - comp;
        const text = String(id);
        const isDelete = step % 5 === 0;
        const change = expected.has(id)
          ? `UPDATE ${table} SET n = ${String(step)} WHERE id = ${text}`
          : `INSERT INTO ${table} (id, code, n) VALUES (${text}, '${text}', ${String(step)})`;
        try {
          await client.query(isDelete ? `DELETE FROM ${table} WHERE id = ${text}` : change);
          if (isDelete) expected.delete(id);
          else expected.set(id, step);
        } catch (error) {
          if (!mayFail) throw error;
          unknown.add(id);
        }
        await sleep(3);
      }
    };
    const writers = Promise.all(comps.map((_, comp) => write(comp)));
    try {
      await Promise.race([work(), writers]);
    } finally {
      going.on = false;
      await writers;
    }
    const { rows } = await (
      await this.session()
    ).query<{ id: number; n: number; code: number }>(
      `SELECT id::int, n::int, code::int FROM ${table} ORDER BY 1`,
    );
    expect(rows.filter(({ id }) => !unknown.has(id))).toEqual(
      [...expected]
        .filter(([id]) => !unknown.has(id))
        .toSorted(([one], [other]) => one - other)
        .map(([id, n]) => ({ id, n, code: id })),
    );
  }
}
