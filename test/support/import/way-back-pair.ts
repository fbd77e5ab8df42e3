import { expect } from 'vitest';
import { withDeadline } from '../../../src/base/core/abort.ts';
import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withTextSession } from '../../../src/base/engines/postgres/text-session.ts';
import { textOf, type SqlAddress, type SqlRow, type SqlSession } from '../../../src/base/engines/sql.ts';
import { wayBackOperation } from '../../../src/features/imports/agent/operations/way-back.ts';
import { readTables } from '../../../src/features/imports/engines/postgres/definitions/read-tables.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import { prepareWayBack } from '../../../src/features/imports/engines/postgres/way-back/prepare.ts';
import { awaitWayBack, markStart } from '../../../src/features/imports/engines/postgres/way-back/state.ts';
import type { SourceAddress } from '../../../src/base/core/imports/source-address.ts';
import { seal } from '../../../src/base/core/trust/seal.ts';
import type { TestInstallation } from '../installation.ts';
import type { SourceServer } from './source-server.ts';
import { unusedInstances } from '../fakes/unused-instances.ts';

const secret = 'the secret of an agent';
const patience = (): AbortSignal => AbortSignal.timeout(400_000);

export interface RunningWayBack {
  /** The error with which it has ended. */
  readonly ended: Promise<unknown>;
  /** All reasons for which it has waited. */
  readonly waits: readonly string[];
  readonly lags: readonly number[];
  /** Cuts its connections, wherever it is. */
  kill(): Promise<void>;
}

/** A database of a cluster and one of a plain server, as after a cut-over. The operation runs in this process. */
export class WayBackPair {
  readonly name = 'kluster_import_7_12345678';
  readonly #installation: TestInstallation;
  readonly #clusterId: number;
  readonly #source: SourceAddress;
  #turn = 0;
  #running: RunningWayBack[] = [];

  private constructor(installation: TestInstallation, clusterId: number, source: SourceAddress) {
    this.#installation = installation;
    this.#clusterId = clusterId;
    this.#source = source;
  }

  /** Creates a database on both sides. */
  static async create(
    { installation, clusterId }: { readonly installation: TestInstallation; readonly clusterId: number },
    server: SourceServer,
    database: string,
  ): Promise<WayBackPair> {
    const pair = new WayBackPair(installation, clusterId, await server.addDatabase(database));
    await withTextSession({ ...(await pair.comp()), database: 'postgres' }, patience(), (session) =>
      session.query(`CREATE DATABASE ${database}`),
    );
    return pair;
  }

  cluster(): Promise<ClusterJson> {
    return this.#installation.client.cluster(String(this.#clusterId));
  }

  async comp(index = 0): Promise<SqlAddress> {
    const { hostaddr, port } = (await this.cluster()).comps.at(index) ?? expect.fail('no such compute node');
    return { hostaddr, port, ...(await this.#account('compute_superuser')), database: this.#source.database };
  }

  async inCluster<T>(work: (session: SqlSession) => Promise<T>, comp = 0): Promise<T> {
    return withTextSession(await this.comp(comp), patience(), async (session) => {
      await session.query('SET search_path = public');
      return work(session);
    });
  }

  async onShards(work: (primary: SqlSession) => Promise<void>): Promise<void> {
    const account = await this.#account('management');
    for (const { hostaddr, port, role } of (await this.cluster()).shards.flatMap(({ nodes }) => nodes))
      if (role === 'source') await withMysql({ hostaddr, port, ...account }, patience(), work);
  }

  inSource<T>(work: (session: SqlSession) => Promise<T>): Promise<T> {
    return withSource(this.#source, patience(), work, { settings: { search_path: 'public' } });
  }

  /** Runs statements in the cluster, each in a transaction of its own. */
  write(...statements: readonly string[]): Promise<void> {
    return this.inCluster(async (session) => {
      for (const statement of statements) await session.query(statement);
    });
  }

  /** What is between `<<` and `>>` is only for the cluster. */
  async onBoth(...statements: readonly string[]): Promise<void> {
    await this.write(...statements.map((statement) => statement.replaceAll(/<<|>>/g, '')));
    await this.inSource(async (session) => {
      for (const statement of statements) await session.query(statement.replaceAll(/<<.*?>>/g, ''));
    });
  }

  /** @param leftOut tables of the old database whose rows the import has not copied */
  async cutOver(leftOut: readonly string[] = []): Promise<void> {
    await withSource(this.#source, patience(), async (source) =>
      withTextSession(await this.comp(), patience(), async (cluster) => {
        const { tables, sequences } = await readTables(source);
        const copied = tables.filter(({ name }) => !leftOut.includes(name));
        await prepareWayBack({ source, cluster }, this.name, { tables: copied, sequences });
        await markStart({ source, cluster }, this.name);
      }),
    );
  }

  async start(turn = (this.#turn += 1)): Promise<RunningWayBack> {
    const accounts = {
      compute: await this.#account('compute_superuser'),
      log: await this.#account('management'),
    };
    const request = {
      name: this.name,
      sealedSource: seal(secret, 'import-source', JSON.stringify(this.#source)),
      comps: (await this.cluster()).comps.map(({ hostaddr, port }) => ({ hostaddr, port })),
      database: this.#source.database,
      sealedAccounts: seal(secret, 'operation-passwords', JSON.stringify(accounts)),
      turn,
    };
    const [abort, waits, lags] = [new AbortController(), new Array<string>(), new Array<number>()];
    const report = ({ facts: { error, lagMs } = {} }: { readonly facts?: JsonObject }): void => {
      if (typeof error === 'string' && waits.at(-1) !== error) waits.push(error);
      if (typeof lagMs === 'number') lags.push(lagMs);
    };
    const nothing = (): Promise<void> => Promise.resolve();
    const context = {
      key: 'back',
      signal: abort.signal,
      secret,
      report,
      notes: null,
      keep: nothing,
      cleanedUp: nothing,
      listen: () => undefined,
      stateDirectory: '',
    };
    const ended = wayBackOperation
      .run({ ...context, instances: unusedInstances }, request)
      .catch((error: unknown) => error);
    const kill = async (): Promise<void> => {
      abort.abort(new Error('killed'));
      await ended;
    };
    this.#running.push({ ended, waits, lags, kill });
    return { ended, waits, lags, kill };
  }

  async stop(): Promise<void> {
    for (const running of this.#running.splice(0)) await running.kill();
  }

  /** Fails with the error of the last operation if this ends first. */
  async arrived(timeoutMs = 40_000): Promise<void> {
    const running = this.#running.at(-1) ?? expect.fail('the way back does not run');
    const failed = new AbortController();
    void running.ended.then((error) => failed.abort(error));
    await withDeadline(timeoutMs, failed.signal, (signal) =>
      this.inSource((session) => awaitWayBack(session, this.name, signal)),
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}; it waited for: ${running.waits.join(' | ')}`);
    });
  }

  /** Waits for the way back, and compares all tables. */
  async expectEqual(): Promise<void> {
    await this.arrived();
    const tables = await this.inSource((session) =>
      session.query(
        `SELECT oid::regclass::text AS name FROM pg_class
          WHERE relkind IN ('r', 'p') AND NOT relispartition AND NOT relforcerowsecurity AND relnamespace = 'public'::regnamespace`,
      ),
    );
    const read = async (session: SqlSession): Promise<Record<string, readonly SqlRow[]>> => {
      const rows: Record<string, readonly SqlRow[]> = {};
      for (const name of tables.map((table) => textOf(table, 'name')))
        rows[name] = await session.query(
          `SELECT CASE WHEN length(row) > 300 THEN md5(row) ELSE row END COLLATE "C" AS row
             FROM (SELECT whole::text AS row FROM ${name} AS whole) AS every ORDER BY 1`,
        );
      return rows;
    };
    expect(await this.inSource(read)).toEqual(await this.inCluster(read));
  }

  #account(purpose: string) {
    return this.#installation.account(`cluster:${String(this.#clusterId)}`, purpose);
  }
}
