import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import type { ClusterJson, JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { HostPort } from '../../../src/base/core/model.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress, SqlRow } from '../../../src/base/engines/sql.ts';
import { answered } from '../../chaos/support/answered.ts';
import { eventually } from '../catalog/catalog-probe.ts';
import { expectHealthy, isIdle } from '../healthy.ts';
import { ProcessInstallation } from '../installation-process.ts';
import type { InstallationLayout } from '../installation.ts';
import { ended } from '../managers/several-managers.ts';
import { ownDirectory, scratchDirectory } from '../scratch.ts';
import { bankTables, expectTransfers, Transfers, type Acknowledged } from '../standby/transfers.ts';

/** In ms; enough for slow cores. */
export const patienceMs = 180_000;
export const patiently = { timeout: patienceMs, interval: 250 };
/** The writers leave most of the processor time to the jobs. */
const writerPauseMs = 150;
const login = { user: 'abc', password: 'An0ther-Secret' };

/** Jobs that run beside writers. Afterwards every acknowledged transfer must exist, and none in part. */
export interface Stage {
  readonly name: string;
  /** Each must end `done` during the stage. `unit/support/tours` compares them with the registered job types. */
  readonly jobTypes: readonly string[];
  /** What this machine lacks for it. */
  whyNot?(): string | undefined;
  /** Runs before the writers start. */
  prepare?(tour: Tour): Promise<void>;
  run(tour: Tour): Promise<void>;
}

export const loginAt = ({ hostaddr, port }: HostPort, database = 'postgres'): SqlAddress => ({
  hostaddr,
  port,
  ...login,
  database,
});

export const one = <T>(found: T | undefined | null): T =>
  found ?? expect.fail('the installation lacks something that this stage needs');

/** @returns the rows of the last statement */
export const sqlAt = (address: SqlAddress, ...statements: readonly string[]): Promise<readonly SqlRow[]> =>
  withPostgres(
    { ...address, statementTimeoutMs: patienceMs },
    AbortSignal.timeout(patienceMs),
    async (session) => {
      let rows: readonly SqlRow[] = [];
      for (const statement of statements) rows = await session.query(statement);
      return rows;
    },
  );

/** An installation with a cluster, which many stages use one after the other. */
export class Tour {
  readonly installation: ProcessInstallation;
  /** For files that outlive a stage. */
  readonly directory: string;
  readonly cleanups: (() => Promise<void>)[] = [];
  client: ManagerClient;
  /** Of the cluster that jobs concern by default. */
  id = '';
  /** The writers try all these servers. Followers must get the same rows, and refuse writes. */
  writable: readonly SqlAddress[] = [];
  followers: readonly SqlAddress[] = [];
  /** The transfers of all stages that have ended. */
  acknowledged: readonly Acknowledged[] = [];
  /** The job types that have succeeded in the present stage. */
  #done = new Set<string>();

  private constructor(installation: ProcessInstallation, directory: string) {
    this.installation = installation;
    this.directory = directory;
    this.client = installation.client;
  }

  static async start(layout: InstallationLayout): Promise<Tour> {
    return new Tour(await ProcessInstallation.start(await scratchDirectory(), layout), await ownDirectory());
  }

  countJobsOf(other: Tour): void {
    other.#done = this.#done;
  }

  useManagers(urls: readonly string[]): void {
    this.client = new ManagerClient({ url: urls.join(',') });
  }

  /** Runs a job type that has no steps. @returns its attachment */
  async ask(jobType: string, paras: JsonObject = { cluster_id: this.id }): Promise<JsonObject> {
    const reply = await this.client.submit({ job_type: jobType, paras });
    expect(reply).not.toHaveProperty('job_id');
    this.#done.add(jobType);
    return reply.attachment ?? {};
  }

  async submit(jobType: string, paras: JsonObject): Promise<number> {
    const options = { idempotencyKey: randomUUID() };
    const reply = await answered(patienceMs, () => this.client.submit({ job_type: jobType, paras }, options));
    return 'job_id' in reply ? reply.job_id : expect.fail(`${jobType} has no steps`);
  }

  async succeeded(id: number): Promise<JobJson> {
    const job = await answered(patienceMs, () => ended(this.client, id));
    expect(job.status, `${job.job_type}: ${job.error?.message}`).toBe('done');
    this.#done.add(job.job_type);
    return job;
  }

  async done(jobType: string, paras: JsonObject): Promise<JobJson> {
    return this.succeeded(await this.submit(jobType, paras));
  }

  /** Runs a job for the cluster of the tour. */
  change(jobType: string, paras: JsonObject = {}): Promise<JobJson> {
    return this.done(jobType, { cluster_id: this.id, ...paras });
  }

  cluster(id = this.id): Promise<ClusterJson> {
    return answered(patienceMs, () => this.client.cluster(id));
  }

  async shard(index = 0) {
    const { shard_id: id, nodes } = one((await this.cluster()).shards.at(index));
    const primary = one(nodes.find(({ role }) => role === 'source'));
    return { id, nodes, primary, replicas: nodes.filter((node) => node !== primary) };
  }

  sql(...statements: readonly string[]): Promise<readonly SqlRow[]> {
    return sqlAt(one(this.writable[0]), ...statements);
  }

  /** Default: two shards without replicas, and one compute node. */
  async createCluster(shape: JsonObject = {}): Promise<ClusterJson> {
    const small = {
      ha_mode: 'no_rep',
      shards: '2',
      nodes: '1',
      comps: '1',
      dbcfg: '1',
      max_connections: '60',
    };
    const { attachment } = await this.done('create_cluster', {
      ...small,
      computer_password: login.password,
      ...shape,
    });
    return this.cluster(String(Number(attachment?.['cluster_id'])));
  }

  /** From now on the writers use all compute nodes of the cluster. */
  async createBank(): Promise<void> {
    this.writable = (await this.cluster()).comps.map((comp) => loginAt(comp));
    [this.followers, this.acknowledged] = [[], []];
    await this.sql(...bankTables([(await this.shard(0)).id, (await this.shard(-1)).id]));
  }

  expectSwitched(): void {
    [this.writable, this.followers] = [this.followers, this.writable];
  }

  /** Also waits for the repairs that the manager has started. */
  expectHealthy(): Promise<void> {
    return answered(patienceMs, () => expectHealthy(this.client, patienceMs, isIdle));
  }

  async pass(stage: Stage): Promise<void> {
    await stage.prepare?.(this);
    const servers = [...this.writable, ...this.followers];
    const transfers = new Transfers(servers, writerPauseMs, true);
    const flow = () =>
      Promise.all(this.writable.map((address) => transfers.flowAt(servers.indexOf(address))));
    try {
      await flow();
      this.#done.clear();
      await stage.run(this);
      await flow();
      expect(
        stage.jobTypes.filter((jobType) => !this.#done.has(jobType)),
        'job types that were not done',
      ).toEqual([]);
    } finally {
      await transfers.stop();
      this.acknowledged = [...this.acknowledged, ...transfers.acknowledged];
    }
    for (const address of this.writable) await expectTransfers(address, this.acknowledged);
    for (const address of this.followers) {
      await eventually(() => expectTransfers(address, this.acknowledged), patienceMs);
      await expect(sqlAt(address, 'DELETE FROM transfers')).rejects.toMatchObject({ sqlState: '25006' });
    }
  }

  async end(): Promise<void> {
    try {
      for (const cleanup of this.cleanups.toReversed()) await cleanup();
    } finally {
      await this.installation.end();
    }
  }
}

/** Defines a test for each stage. `shape`: of the first cluster. */
export function testTour(start: () => Promise<Tour>, shape: JsonObject, stages: readonly Stage[]): void {
  let tour: Tour;
  beforeAll(async () => {
    tour = await start();
    tour.id = String((await tour.createCluster(shape)).cluster_id);
    await tour.createBank();
  });
  afterAll(() => tour?.end());
  let hasFailed = false;
  for (const stage of stages)
    test(stage.name, { timeout: 4 * patienceMs }, async ({ skip }) => {
      skip(hasFailed, 'it builds on a stage that has failed');
      const lack = stage.whyNot?.();
      skip(lack !== undefined, lack);
      hasFailed = true;
      await tour.pass(stage);
      hasFailed = false;
    });
  test('the doctor finds no difference', ({ skip }) => (hasFailed ? skip() : tour.expectHealthy()));
}
