import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { expect } from 'vitest';
import type { CatalogProbe, ProbedShard } from '../catalog/catalog-probe.ts';
import type { TestInstallation } from '../installation.ts';
import { AuditedClient, type Journal } from './journal.ts';

const accounts = 20;
const balance = 1000;
const sessionMs = 60_000;
const statementMs = 60_000;
/** Maximum number of existing tables that the DDL client creates. */
const keptTables = 3;

interface Clients {
  readonly transfers: readonly AuditedClient[];
  readonly inserts: AuditedClient;
  readonly definitions: AuditedClient;
}

/**
 * A cluster of two shards. While it is backed up and its primaries are killed, clients move money between the
 * shards, insert into a partitioned table, and run DDL. All changes are recorded, so a copy from any time can
 * be checked.
 */
export class PastCluster {
  readonly id: number;
  readonly #installation: TestInstallation;
  readonly #probe: CatalogProbe;
  readonly #clients: Clients;

  private constructor(installation: TestInstallation, probe: CatalogProbe, id: number) {
    this.id = id;
    this.#installation = installation;
    this.#probe = probe;
    const open = (): Promise<Client> => this.session(id);
    this.#clients = {
      transfers: ['a', 'b'].map((name) => new AuditedClient(open, transferAs(name))),
      inserts: new AuditedClient(open, insert),
      definitions: new AuditedClient(open, define),
    };
  }

  static async create(installation: TestInstallation, probe: CatalogProbe, id: number): Promise<PastCluster> {
    const cluster = new PastCluster(installation, probe, id);
    const [first, second] = await cluster.#shards();
    const session = await cluster.session(id);
    for (const [index, shard] of [first, second].entries()) {
      const name = String(index + 1);
      const on = `WITH (shard = ${String(shard.id)})`;
      await session.query(`CREATE TABLE account_${name} (id int PRIMARY KEY, balance int NOT NULL) ${on}`);
      await session.query(`CREATE TABLE ledger_${name} (id text PRIMARY KEY) ${on}`);
      await session.query(
        `INSERT INTO account_${name} SELECT id, ${String(balance)} FROM generate_series(1, ${String(accounts)}) AS id`,
      );
    }
    await session.query('CREATE TABLE audit (id bigserial, v text NOT NULL) PARTITION BY HASH (id)');
    for (const [index, shard] of [first, second].entries()) {
      await session.query(
        `CREATE TABLE audit_${String(index)} PARTITION OF audit FOR VALUES WITH (MODULUS 2, REMAINDER ${String(index)})
          WITH (shard = ${String(shard.id)})`,
      );
    }
    await session.end();
    return cluster;
  }

  start(): void {
    for (const client of this.#all()) client.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all().map((client) => client.stop()));
  }

  #all(): readonly AuditedClient[] {
    const { transfers, inserts, definitions } = this.#clients;
    return [...transfers, inserts, definitions];
  }

  /** Kills the primary of a shard. */
  async killPrimary(shard: 0 | 1): Promise<void> {
    const { primary } = (await this.#shards())[shard];
    const cluster = await this.#installation.client.cluster(String(this.id));
    const nodes = cluster.shards.flatMap((one) => one.nodes);
    const found = nodes.find(({ hostaddr, port }) => hostaddr === primary.hostaddr && port === primary.port);
    if (typeof found?.pid === 'number') process.kill(found.pid, 'SIGKILL');
  }

  async #shards(): Promise<readonly [ProbedShard, ProbedShard]> {
    const [first, second] = (await this.#probe.cluster(this.id)).shards;
    if (first === undefined || second === undefined) throw new Error('not two shards');
    return [first, second];
  }

  /** Waits until the compute node of a cluster accepts the application. The caller must close the session. */
  async session(cluster: number): Promise<Client> {
    const [comp] = (await this.#probe.cluster(cluster)).comps;
    if (comp === undefined) throw new Error('no compute node');
    const { hostaddr: host, port } = comp;
    const account = await this.#probe.account(cluster, 'application');
    const deadline = performance.now() + sessionMs;
    for (;;) {
      const client = new Client({ host, port, ...account, database: 'postgres', query_timeout: statementMs });
      client.on('error', () => undefined);
      try {
        await client.connect();
        return client;
      } catch (error) {
        if (performance.now() > deadline) throw error;
        await sleep(100);
      }
    }
  }

  /**
   * Checks that another cluster has the state of this one at a certain time (ms since 1970), and that it
   * works.
   */
  async expectPast(cluster: number, moment: number): Promise<void> {
    const session = await this.session(cluster);
    const column = async (statement: string): Promise<ReadonlySet<string>> => {
      const { rows } = await session.query<{ v: string }>(statement);
      return new Set(rows.map(({ v }) => v));
    };
    const [first, second] = [
      await column('SELECT id AS v FROM ledger_1'),
      await column('SELECT id AS v FROM ledger_2'),
    ];
    expect([...first].filter((id) => !second.has(id))).toEqual([]);
    expect([...second].filter((id) => !first.has(id))).toEqual([]);
    const money = await column(
      `SELECT sum(balance)::text AS v FROM (SELECT balance FROM account_1 UNION ALL SELECT balance FROM account_2) AS accounts`,
    );
    expect([...money]).toEqual([String(2 * accounts * balance)]);
    const { transfers, inserts, definitions } = this.#clients;
    for (const [index, { journal }] of transfers.entries()) {
      const own = new Set([...first].filter((id) => id.startsWith('ab'.charAt(index))));
      expect(journal.differences(own, moment)).toEqual([]);
    }
    expect(inserts.journal.differences(await column('SELECT v FROM audit'), moment)).toEqual([]);
    const tables = await column("SELECT relname::text AS v FROM pg_class WHERE relname ~ '^made_[0-9]+$'");
    expect(wrongTables(definitions.journal, tables, moment)).toEqual([]);
    for (const table of tables) await session.query(`INSERT INTO ${table} (id, v) VALUES (-1, 'new')`);
    // The sequence returns no value twice.
    const { rows } = await session.query<{ highest: string }>('SELECT max(id)::text AS highest FROM audit');
    const added = await session.query<{ id: string }>("INSERT INTO audit (v) VALUES ('later') RETURNING id");
    expect(Number(added.rows[0]?.id)).toBeGreaterThan(Number(rows[0]?.highest));
    await session.query('CREATE TABLE later (id int PRIMARY KEY)');
    await session.query('INSERT INTO later VALUES (1)');
    await session.end();
  }
}

const transferAs =
  (name: string) =>
  async (session: Client, number: number, journal: Journal): Promise<void> => {
    const id = `${name}${String(number)}`;
    const [from, to] = number % 2 === 0 ? ['1', '2'] : ['2', '1'];
    const account = (number % accounts) + 1;
    await session.query('BEGIN');
    await session.query(`UPDATE account_${from} SET balance = balance - 1 WHERE id = $1`, [account]);
    await session.query(`INSERT INTO ledger_${from} VALUES ($1)`, [id]);
    await session.query(`UPDATE account_${to} SET balance = balance + 1 WHERE id = $1`, [account]);
    await session.query(`INSERT INTO ledger_${to} VALUES ($1)`, [id]);
    await journal.note(id, () => session.query('COMMIT'));
  };

async function insert(session: Client, number: number, journal: Journal): Promise<void> {
  const v = `row ${String(number)}`;
  await journal.note(v, () => session.query('INSERT INTO audit (v) VALUES ($1)', [v]));
}

const tableName = (number: number): string => `made_${String(number)}`;

async function define(session: Client, number: number, journal: Journal): Promise<void> {
  const table = tableName(number);
  await journal.note(`create ${table}`, () =>
    session.query(`CREATE TABLE ${table} (id int PRIMARY KEY, v text)`),
  );
  await session.query(`INSERT INTO ${table} VALUES (1, 'one')`);
  if (number <= keptTables) return;
  const old = tableName(number - keptTables);
  await journal.note(`drop ${old}`, () => session.query(`DROP TABLE IF EXISTS ${old}`));
}

/** Missing tables, and tables that should not exist. */
function wrongTables(journal: Journal, found: ReadonlySet<string>, moment: number): readonly string[] {
  const wrong: string[] = [];
  for (let number = 1; journal.isBegun(`create ${tableName(number)}`, Infinity); number += 1) {
    const table = tableName(number);
    const mustBe = journal.isDone(`create ${table}`, moment) && !journal.isBegun(`drop ${table}`, moment);
    const mayBe = journal.isBegun(`create ${table}`, moment) && !journal.isDone(`drop ${table}`, moment);
    if (mustBe && !found.has(table)) wrong.push(`${table} is lost`);
    if (!mayBe && found.has(table)) wrong.push(`${table} is there`);
  }
  return wrong;
}
