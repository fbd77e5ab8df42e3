import { expect } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlAddress, SqlRow } from '../../../src/base/engines/sql.ts';
import type { Side } from '../../../src/base/core/pairs/side.ts';
import { CatalogProbe } from '../catalog/catalog-probe.ts';
import { ProcessInstallation } from '../installation-process.ts';
import { scratchDirectory } from '../scratch.ts';

const deadlineMs = 120_000;

/** For `expect.poll`. */
export const patience = { timeout: deadlineMs, interval: 300 };

const small = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1', max_connections: '60' };

/** An installation whose processes can be killed, for pairs of its own clusters. Clusters are named by their ids. */
export class PairGround {
  readonly installation: ProcessInstallation;
  readonly probe: CatalogProbe;

  private constructor(installation: ProcessInstallation, probe: CatalogProbe) {
    this.installation = installation;
    this.probe = probe;
  }

  static async start(network: string, machines = 1): Promise<PairGround> {
    return PairGround.of(await ProcessInstallation.start(await scratchDirectory(), { network, machines }));
  }

  /** Also for one of two sites. */
  static async of(installation: ProcessInstallation): Promise<PairGround> {
    return new PairGround(installation, await CatalogProbe.open(installation.home));
  }

  async run(jobType: string, paras: JsonObject): Promise<JobJson> {
    return this.installation.ended(await this.installation.submit(jobType, paras), 2 * deadlineMs);
  }

  /** @returns the attachment */
  async done(jobType: string, paras: JsonObject): Promise<JsonObject> {
    const job = await this.run(jobType, paras);
    expect(job.error).toBeNull();
    return job.attachment ?? {};
  }

  /** Default: two shards without replicas, and one compute node. */
  async createCluster(shape: JsonObject = {}): Promise<number> {
    return Number((await this.done('create_cluster', { ...small, ...shape }))['cluster_id']);
  }

  /** Two new clusters, which are no pair yet. */
  async createClusters(
    shape: JsonObject = {},
  ): Promise<{ readonly primary: number; readonly standby: number }> {
    const [primary, standby] = await Promise.all([this.createCluster(shape), this.createCluster(shape)]);
    return { primary, standby };
  }

  pair(primary: number, standby: number, more: JsonObject = {}): Promise<JsonObject> {
    return this.done('create_rcr', { cluster_id: standby, master_info: { cluster_id: primary }, ...more });
  }

  side(cluster: number): Promise<Side | undefined> {
    return this.probe.side(cluster);
  }

  /** A compute node, for the application's account. */
  async address(cluster: number, comp = 0): Promise<SqlAddress> {
    const { hostaddr, port } =
      (await this.probe.cluster(cluster)).comps[comp] ?? expect.fail('there is no such compute node');
    const { user, password } = await this.probe.account(cluster, 'application');
    return { hostaddr, port, user, password, database: 'postgres', statementTimeoutMs: deadlineMs };
  }

  /** Runs each text on its own, in one session. @returns the rows of the last one */
  async sql(cluster: number, ...texts: readonly string[]): Promise<readonly SqlRow[]> {
    return withPostgres(await this.address(cluster), AbortSignal.timeout(deadlineMs), async (session) => {
      let rows: readonly SqlRow[] = [];
      for (const text of texts) rows = await session.query(text);
      return rows;
    });
  }

  /** Waits until a query has the same answer on the standby as it has on the primary now. */
  async expectSame(primary: number, standby: number, query: string): Promise<void> {
    const expected = await this.sql(primary, query);
    await expect.poll(() => this.sql(standby, query).catch(String), patience).toEqual(expected);
  }

  /** Fails if the doctor finds differences. */
  async close(): Promise<void> {
    await this.probe.close();
    await this.installation.close();
  }
}
