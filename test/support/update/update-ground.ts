import { expect } from 'vitest';
import type { ClusterJson, JobJson } from '../../../src/base/core/api/rest-types.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { HostPort } from '../../../src/base/core/model.ts';
import { findMysql } from '../../../src/base/engines/installation/installation.ts';
import { serverVersion } from '../../../src/base/engines/mysql/server-version.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { readMetadataCredentials } from '../../../src/control/manager/secrets.ts';
import { catalogAccount } from '../catalog/catalog-account.ts';
import { expectHealthy, isIdle } from '../healthy.ts';
import { ProcessInstallation } from '../installation-process.ts';
import { scratchDirectory } from '../scratch.ts';
import { applicationPassword } from './audited-transfers.ts';
import { mysqlChoice, olderMysql, type MysqlChoice } from './mysql-versions.ts';

/** In ms; an update restarts every server, on a machine that may be busy. */
export const updateMs = 900_000;

/** An installation on three machines that have only MySQL 8.4 at first. */
export class UpdateGround {
  readonly installation: ProcessInstallation;
  readonly older: string;
  readonly newer: string;
  readonly #choice: MysqlChoice;

  private constructor(installation: ProcessInstallation, choice: MysqlChoice, older: string, newer: string) {
    this.installation = installation;
    this.#choice = choice;
    this.older = older;
    this.newer = newer;
  }

  static async start(network: string): Promise<UpdateGround> {
    const older = await olderMysql();
    const choice = await mysqlChoice([older]);
    const layout = { network, machines: 3, metadataOnMachine: true, mysql: choice.directory };
    const installation = await ProcessInstallation.start(await scratchDirectory(), layout);
    return new UpdateGround(installation, choice, older.version, (await findMysql()).version);
  }

  async installNewer(): Promise<void> {
    await this.#choice.add(await findMysql());
  }

  async run(jobType: string, paras: JsonObject): Promise<JobJson> {
    return this.installation.ended(await this.installation.submit(jobType, paras), updateMs);
  }

  async done(jobType: string, paras: JsonObject): Promise<JobJson> {
    const job = await this.run(jobType, paras);
    expect(job.error).toBeNull();
    return job;
  }

  /** @returns its id */
  async createCluster(paras: JsonObject): Promise<string> {
    const small = { shards: '1', nodes: '3', comps: '1', dbcfg: '1', computer_password: applicationPassword };
    const id = (await this.done('create_cluster', { ...small, ...paras })).attachment?.['cluster_id'];
    if (typeof id !== 'string') throw new Error('create_cluster did not name its cluster');
    return id;
  }

  cluster(id: string): Promise<ClusterJson> {
    return this.installation.client.cluster(id);
  }

  /** Starts an update, and returns when it waits for its cutover. */
  async untilCutover(id: string): Promise<number> {
    const job = await this.installation.submit('update_cluster', { cluster_id: id, cutover: 'manual' });
    await this.untilStep(job, '/wait_cutover');
    return job;
  }

  async untilStep(job: number, end: string): Promise<void> {
    const hasBegun = ({ steps }: JobJson): boolean =>
      steps.some(({ path, state }) => path.endsWith(end) && state !== 'waiting');
    await this.installation.when(job, end, hasBegun, updateMs);
  }

  async cutOver(id: string, job: number): Promise<void> {
    const paras = { cluster_id: id, move_id: String(job), cutover: 'automatic' };
    await this.installation.client.submit({ job_type: 'set_cutover', paras });
  }

  async onNode<T>(
    id: string,
    { hostaddr, port }: HostPort,
    work: (session: SqlSession) => Promise<T>,
  ): Promise<T> {
    const { home } = this.installation;
    const account =
      id === '-1'
        ? await readMetadataCredentials(home)
        : await catalogAccount(home, clusterScope(clusterId(Number(id))), 'management');
    if (account === undefined) throw new Error('the home names no metadata server');
    const { user, password } = account;
    return withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(60_000), work);
  }

  async asSuperuser(id: string, { hostaddr, port }: HostPort, sql: string): Promise<void> {
    const scope = clusterScope(clusterId(Number(id)));
    const { user, password } = await catalogAccount(this.installation.home, scope, 'compute_superuser');
    await withPostgres({ hostaddr, port, user, password }, AbortSignal.timeout(60_000), (session) =>
      session.query(sql),
    );
  }

  /** The nodes of each shard, the primary first. */
  async nodes(id: string): Promise<readonly (readonly (HostPort & { readonly pid: number | null })[])[]> {
    const shards =
      id === '-1' ? [(await this.installation.client.status()).metadata] : (await this.cluster(id)).shards;
    return shards.map(({ nodes }) =>
      nodes.toSorted((a, b) => Number(b.role === 'source') - Number(a.role === 'source')),
    );
  }

  async primary(id: string, shard = 0): Promise<HostPort & { readonly pid: number | null }> {
    const primary = (await this.nodes(id))[shard]?.[0];
    if (primary === undefined) throw new Error('there is no such shard');
    return primary;
  }

  /** What the servers of each shard say themselves, the primary first. */
  async versions(id: string): Promise<readonly (readonly string[])[]> {
    const ask = (node: HostPort): Promise<string> => this.onNode(id, node, serverVersion).catch(() => 'down');
    return Promise.all((await this.nodes(id)).map((nodes) => Promise.all(nodes.map(ask))));
  }

  async expectAll(id: string, version: string): Promise<void> {
    expect(new Set((await this.versions(id)).flat())).toEqual(new Set([version]));
  }

  async expectHealthy(): Promise<void> {
    await expectHealthy(this.installation.client, 180_000, isIdle);
  }
}
