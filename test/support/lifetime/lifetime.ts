import { join } from 'node:path';
import type { Client, ClientConfig } from 'pg';
import { expect } from 'vitest';
import { quoteIdentifier } from '../../../src/base/engines/postgres/quote.ts';
import { CatalogProbe } from '../catalog/catalog-probe.ts';
import { expectHealthy } from '../healthy.ts';
import { ProcessInstallation } from '../installation-process.ts';
import { startPostgresServer, type PostgresServer } from '../postgres-server.ts';
import { ownDirectory, scratchDirectory } from '../scratch.ts';
import { actions, type ActionName } from './actions.ts';
import { contentOf, type Content } from './content.ts';
import { createFirstTables } from './definitions.ts';
import { expectRightEntries, isSound } from './indexes.ts';
import { runJob } from './jobs.ts';
import { Life, type Moment, type Plan } from './life.ts';
import { oddDatabase, oddRole } from './names.ts';
import { nameOf } from './tables.ts';
import { expectTextCopy } from './text-copy.ts';
import { connect, Twins } from './twins.ts';

export interface Lifetime extends Plan {
  /** Default: random ones, until `jobs` jobs have run. */
  readonly actions?: readonly ActionName[];
  readonly jobs: number;
  readonly restores: number;
  /** Whether its last state is also copied by `logical_restore` and `logical_backup`. */
  readonly copiesTables?: boolean;
  /** Whether the cluster keeps a standby cluster, which must equal it after each job. */
  readonly hasStandby?: boolean;
  /** Options of CREATE DATABASE. */
  readonly locale?: string;
}

/** The number of shards does not change while these run, so a moment in their middle can be restored too. */
const withMiddle: ReadonlySet<ActionName> = new Set(['move', 'backup', 'switchover']);
const withoutJob: ReadonlySet<ActionName> = new Set(['ddl', 'migration', 'template', 'failover']);

/** An installation and a plain PostgreSQL, in which clusters live one after the other. */
export class Lifetimes {
  readonly #installation: ProcessInstallation;
  readonly #probe: CatalogProbe;
  readonly #plain: PostgresServer;

  private constructor(installation: ProcessInstallation, probe: CatalogProbe, plain: PostgresServer) {
    this.#installation = installation;
    this.#probe = probe;
    this.#plain = plain;
  }

  static async start(network: string): Promise<Lifetimes> {
    const installation = await ProcessInstallation.start(await scratchDirectory(), { network, machines: 2 });
    const paras = { name: 'lifetimes', stype: 'LOCAL', path: join(await ownDirectory(), 'backups') };
    await runJob(installation, { jobType: 'create_backup_storage', paras });
    const plain = await startPostgresServer(`${network}.2`, 5432, { parameters: ['fsync=off'] });
    return new Lifetimes(installation, await CatalogProbe.open(installation.home), plain);
  }

  async close(): Promise<void> {
    await this.#plain.stop();
    await this.#probe.close();
    await this.#installation.end();
  }

  /** @returns the number of jobs that have changed the cluster or backed it up, and of the writer's commits */
  async live(lifetime: Lifetime): Promise<{ readonly jobs: number; readonly commits: number }> {
    const { haMode } = lifetime;
    const nodes = haMode === 'no_rep' ? '1' : '3';
    const cluster = await this.#createCluster({ ha_mode: haMode, nodes, shards: '2', comps: '2' });
    const addresses = await this.#addresses(cluster);
    await administer(addresses[0] ?? expect.fail('there is no compute node'), [createDatabase(lifetime)]);
    const twins = new Twins(await this.#plainDatabase(lifetime), addresses);
    const life = new Life({ installation: this.#installation, probe: this.#probe, cluster, twins }, lifetime);
    const standby =
      lifetime.hasStandby === true
        ? await this.#createCluster({ ha_mode: 'no_rep', nodes: '1', shards: '2', comps: '1' })
        : null;
    try {
      await twins.reconnect();
      await begin(life);
      if (standby !== null) await this.#pair(life, standby);
      for (const name of actionsOf(life, lifetime)) await act(life, name);
    } finally {
      await twins.close();
    }
    if (standby !== null) await this.#unpair(life, standby);
    const [last, ...earlier] = life.moments.toReversed();
    const moments = [last ?? expect.fail('no moment'), ...life.random.shuffled(earlier)];
    // At the same time, because much of a restore is waiting. All must have ended before the installation does.
    const restores = moments.slice(0, lifetime.restores).map((moment) => this.#restore(life, moment));
    await Promise.allSettled(restores);
    await Promise.all(restores);
    if (lifetime.copiesTables === true) await this.#copyTables(life, lifetime);
    await this.#deleteCluster(cluster);
    return { jobs: life.jobs, commits: life.writer.committed };
  }

  async #pair(life: Life, standby: number): Promise<void> {
    const paras = { master_info: { cluster_id: life.cluster }, cluster_id: standby };
    life.plan.log('create_rcr');
    await life.writer.during(() => runJob(this.#installation, { jobType: 'create_rcr', paras }));
    [life.standby = null] = await this.#addresses(standby);
    await life.check('create_rcr');
  }

  async #unpair(life: Life, standby: number): Promise<void> {
    await runJob(this.#installation, { jobType: 'delete_rcr', paras: { cluster_id: standby } });
    const { content } = life.moments.at(-1) ?? expect.fail('no moment');
    await this.#expectIndependent(standby, life, content, 'the former standby');
    await this.#deleteCluster(standby);
  }

  async #restore(life: Life, { name, time, shards, content }: Moment): Promise<void> {
    const { cluster, plan } = life;
    plan.log(`restore to ${time}, ${name}`);
    const target = await this.#createCluster({ ha_mode: 'no_rep', nodes: '1', shards, comps: '1' });
    const paras = { src_cluster_id: cluster, dst_cluster_id: target, restore_time: time };
    await runJob(this.#installation, { jobType: 'cluster_restore', paras });
    await this.#expectIndependent(target, life, content, `the restore to the moment ${name}`);
    await this.#deleteCluster(target);
  }

  async #copyTables(life: Life, lifetime: Lifetime): Promise<void> {
    const { cluster, plan } = life;
    const { time, content } = life.moments.at(-1) ?? expect.fail('no moment');
    plan.log('logical_restore');
    const target = await this.#createCluster({ ha_mode: 'no_rep', nodes: '1', shards: '2', comps: '2' });
    const [address = expect.fail('there is no compute node')] = await this.#addresses(target);
    await administer(address, [createDatabase(lifetime), `CREATE ROLE ${quoteIdentifier(oddRole)}`]);
    const paras = {
      src_cluster_id: cluster,
      dst_cluster_id: target,
      restore_type: 'db',
      db_table: quoteIdentifier(oddDatabase),
      restore_time: time,
    };
    const { steps } = await runJob(this.#installation, { jobType: 'logical_restore', paras });
    expect(steps.find(({ path }) => path.endsWith('/copy_1'))?.output).toMatchObject({ complaints: [] });
    await this.#expectIndependent(target, life, content, 'the restored tables');
    plan.log('logical_backup');
    await administer(address, [
      `DROP DATABASE ${quoteIdentifier(oddDatabase)} WITH (FORCE)`,
      createDatabase(lifetime),
    ]);
    await expectTextCopy(this.#installation, cluster, address, content);
    await this.#deleteCluster(target);
  }

  /** A cluster that was made from the one that has lived. */
  async #expectIndependent(cluster: number, { tables }: Life, content: Content, what: string): Promise<void> {
    for (const address of await this.#addresses(cluster)) {
      const session = await connect(address);
      try {
        expect(await contentOf(session), what).toEqual(content);
        await expectRightEntries(session);
        for (const table of tables) await expectNewSerial(session, nameOf(table));
      } finally {
        await session.end();
      }
    }
    await expectHealthy(this.#installation.client, undefined, isSound);
  }

  async #createCluster(shape: Readonly<Record<string, string | number>>): Promise<number> {
    const paras = { ...shape, dbcfg: '1', max_connections: '50' };
    const { attachment } = await runJob(this.#installation, { jobType: 'create_cluster', paras });
    return Number(attachment?.['cluster_id']);
  }

  async #deleteCluster(cluster: number): Promise<void> {
    await runJob(this.#installation, { jobType: 'delete_cluster', paras: { cluster_id: cluster } });
  }

  /** One for each compute node. */
  async #addresses(cluster: number): Promise<readonly ClientConfig[]> {
    const account = await this.#probe.account(cluster, 'compute_superuser');
    const { comps } = await this.#probe.cluster(cluster);
    return comps.map(({ hostaddr: host, port }) => ({ host, port, ...account, database: oddDatabase }));
  }

  /** Without what an earlier lifetime has left. */
  async #plainDatabase(lifetime: Lifetime): Promise<Client> {
    const { hostaddr: host, port, user, password } = this.#plain.address;
    const address = { host, port, user, password, database: oddDatabase };
    await administer(address, [
      `DROP DATABASE IF EXISTS ${quoteIdentifier(oddDatabase)} WITH (FORCE)`,
      `DROP ROLE IF EXISTS ${quoteIdentifier(oddRole)}`,
      createDatabase(lifetime),
    ]);
    return connect(address);
  }
}

const createDatabase = ({ locale = '' }: Lifetime): string =>
  `CREATE DATABASE ${quoteIdentifier(oddDatabase)} TEMPLATE template0 ${locale}`;

async function administer(server: ClientConfig, statements: readonly string[]): Promise<void> {
  const session = await connect({ ...server, database: 'postgres' });
  try {
    for (const statement of statements) await session.query(statement);
  } finally {
    await session.end();
  }
}

/** The first tables, and the first backup. */
async function begin(life: Life): Promise<void> {
  await createFirstTables(life);
  // Only tables of this size are moved as files, and only from a replica.
  if (life.plan.haMode !== 'no_rep')
    await life.twins.define([
      'CREATE TABLE ballast (id int PRIMARY KEY, v text)',
      "INSERT INTO ballast SELECT i, repeat('x', 100000) FROM generate_series(1, 90) i",
    ]);
  await life.writer.during(() => life.job('manual_backup_cluster', { cluster_id: life.cluster }, false));
  await life.check('the first backup');
}

function* actionsOf(life: Life, { actions: given, jobs }: Lifetime): Generator<ActionName> {
  yield* given ?? [];
  const names = Object.keys(actions).filter((name): name is ActionName => name in actions);
  while (life.jobs < jobs)
    for (const name of life.random.shuffled<ActionName>([...names, 'ddl', 'move']))
      if (life.jobs < jobs) yield name;
}

async function act(life: Life, name: ActionName): Promise<void> {
  life.plan.log(name);
  const before = life.jobs;
  const middle = withMiddle.has(name)
    ? setTimeout(
        () => void life.writer.between(() => life.remember(`during ${name}`)),
        life.random.between(200, 3000),
      )
    : undefined;
  try {
    await life.writer.during(() => actions[name](life));
  } finally {
    clearTimeout(middle);
  }
  if (life.jobs > before || withoutJob.has(name)) await life.check(name);
}

/** A restored sequence returns no value twice. */
async function expectNewSerial(session: Client, table: string): Promise<void> {
  const known = await session.query('SELECT WHERE to_regclass($1) IS NOT NULL', [table]);
  if (known.rowCount === 0) return;
  const { rows } = await session.query(
    `SELECT serial FROM ${table} WHERE serial >= (SELECT nextval(pg_get_serial_sequence($1, 'serial')))`,
    [table],
  );
  expect(rows, `the sequence of ${table}`).toEqual([]);
}
