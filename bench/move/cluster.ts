import { Client } from 'pg';
import type { Credential } from '../../src/control/catalog/trust/credentials.ts';
import type { ClusterJson, JobJson, StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import { until } from '../../src/base/core/timing.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { executedGtids, waitForGtids } from '../../src/base/engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../src/base/engines/sql.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { managementOf } from '../support/management.ts';

export const login = { user: 'abc', password: 'An0ther-Secret' };
const patienceMs = 600_000;

/** Tells where the time of a job has gone. */
function told(job: JobJson): JobJson {
  const seconds = job.steps.map(({ path, started_at: from, ended_at: to }) => {
    const ms = from === null || to === null ? 0 : Date.parse(to) - Date.parse(from);
    return `${path.split('/').at(-1) ?? ''} ${(ms / 1000).toFixed(1)}`;
  });
  console.error(`${job.job_type}, seconds: ${seconds.join(', ')}`);
  return job;
}

/** The cluster whose tables are moved: two shards with three nodes each, and two compute nodes. */
export class MoveCluster {
  readonly installation: BenchInstallation;
  readonly management: Credential;
  readonly #id: string;

  private constructor(installation: BenchInstallation, id: string, management: Credential) {
    this.installation = installation;
    this.management = management;
    this.#id = id;
  }

  static async create(installation: BenchInstallation): Promise<MoveCluster> {
    const { job } = await installation.run('create_cluster', {
      ha_mode: 'rbr',
      shards: '2',
      nodes: '3',
      comps: '2',
      computer_user: login.user,
      computer_password: login.password,
    });
    const id = job.attachment?.['cluster_id'];
    if (typeof id !== 'string') throw new Error('create_cluster did not tell the id of the cluster');
    return new MoveCluster(installation, id, await managementOf(installation, Number(id)));
  }

  async json(): Promise<ClusterJson> {
    const { clusters } = await this.installation.client.status();
    const found = clusters.find(({ cluster_id: one }) => String(one) === this.#id);
    if (found === undefined) throw new Error(`there is no cluster ${this.#id}`);
    return found;
  }

  async shard(index: number) {
    const { shards } = await this.json();
    const found = shards[index];
    const primary = found?.nodes.find(({ role }) => role === 'source');
    if (found === undefined || primary === undefined) throw new Error('a shard has no primary');
    return { id: found.shard_id, nodes: found.nodes, primary };
  }

  /** Runs statements of an application, and returns the rows of the last one. */
  async query(...statements: readonly string[]): Promise<readonly unknown[]> {
    const [comp] = (await this.json()).comps;
    const client = new Client({ host: comp?.hostaddr, port: comp?.port, ...login, database: 'postgres' });
    await client.connect();
    try {
      let rows: readonly unknown[] = [];
      for (const statement of statements) ({ rows } = await client.query<Record<string, unknown>>(statement));
      return rows;
    } finally {
      await client.end();
    }
  }

  on<T>({ hostaddr, port }: StorageNodeJson, run: (session: SqlSession) => Promise<T>): Promise<T> {
    const address = { hostaddr, port, ...this.management, statementTimeoutMs: patienceMs };
    return withMysql(address, AbortSignal.timeout(patienceMs), run);
  }

  /** Waits until all replicas of a shard have applied what its primary has committed. */
  async untilApplied(index: number): Promise<void> {
    const { nodes, primary } = await this.shard(index);
    const gtids = await this.on(primary, executedGtids);
    for (const node of nodes)
      await this.on(node, (session) => waitForGtids(session, gtids, patienceMs / 1000));
  }

  async #parasOfMove(table: string, from: number, reverseWindow: number) {
    const [source, target] = [await this.shard(from), await this.shard(1 - from)];
    return {
      cluster_id: this.#id,
      src_shard_id: String(source.id),
      dst_shard_id: String(target.id),
      table_list: `postgres.public.${table}`,
      drop_old_table: '1',
      reverse_window: String(reverseWindow),
    };
  }

  /** Moves a table between the two shards. */
  async move(table: string, from: number, reverseWindow = 0): Promise<JobJson> {
    const paras = await this.#parasOfMove(table, from, reverseWindow);
    return told((await this.installation.run('expand_cluster', paras)).job);
  }

  /** Copies a table of the first shard, and its changes until `endMove`. @returns the id of the job */
  async beginMove(table: string): Promise<number> {
    const { client } = this.installation;
    const paras = { ...(await this.#parasOfMove(table, 0, 0)), cutover: 'manual' };
    const reply = await client.submit({ job_type: 'expand_cluster', paras });
    if (!('job_id' in reply)) throw new Error('expand_cluster is not a job');
    await until(AbortSignal.timeout(patienceMs), patienceMs, 'the move to wait for its switch', async () =>
      (await client.job(reply.job_id)).notes.join().includes('set_cutover') ? true : 'it still copies',
    );
    return reply.job_id;
  }

  async endMove(job: number): Promise<void> {
    const { client } = this.installation;
    const paras = { cluster_id: this.#id, move_id: String(job), cutover: 'automatic' };
    await client.submit({ job_type: 'set_cutover', paras });
    for await (const event of client.watch(job)) if (event.type === 'end') break;
  }

  async moveBack(move: number): Promise<JobJson> {
    const paras = { cluster_id: this.#id, move_id: String(move) };
    return told((await this.installation.run('move_back', paras)).job);
  }
}
