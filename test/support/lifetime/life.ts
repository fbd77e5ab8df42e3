import type { ClientConfig } from 'pg';
import { expect } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { digestOf } from '../../../src/base/engines/mysql/table-digest.ts';
import { readShardedTables, type ShardedTable } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { Random } from '../../chaos/support/random.ts';
import { eventually, type CatalogProbe } from '../catalog/catalog-probe.ts';
import { expectHealthy } from '../healthy.ts';
import type { ProcessInstallation } from '../installation-process.ts';
import { timeAfterCommits } from '../time-after-commits.ts';
import { contentOf, type Content } from './content.ts';
import { expectRightEntries, isSound } from './indexes.ts';
import { cancel, killAgents, killManager, runJob, type Disturbance } from './jobs.ts';
import { expectStandbyHas } from './standby.ts';
import { TableMaker, type Table } from './tables.ts';
import type { Twins } from './twins.ts';
import { Writer } from './writer.ts';

/** In ms; includes the rebuild of a former primary. */
const healMs = 240_000;

export interface Plan {
  readonly seed: number;
  readonly haMode: 'no_rep' | 'rbr' | 'mgr';
  /** The probability that a job is cancelled, or that a process is killed while it runs. */
  readonly disturbed: number;
  readonly log: (line: string) => void;
}

/** A time to which the cluster can be restored. */
export interface Moment {
  readonly name: string;
  readonly time: string;
  readonly shards: number;
  readonly content: Content;
}

interface Parts {
  readonly installation: ProcessInstallation;
  readonly probe: CatalogProbe;
  readonly cluster: number;
  readonly twins: Twins;
}

/** A cluster during its lifetime: what actions need to change it, and to check it. */
export class Life {
  readonly plan: Plan;
  readonly cluster: number;
  readonly twins: Twins;
  readonly random: Random;
  readonly maker: TableMaker;
  readonly writer: Writer;
  readonly tables: Table[] = [];
  readonly moments: Moment[] = [];
  /** The last move, as long as it can be reversed. */
  wayBack: number | null = null;
  /** A compute node of the standby cluster, once there is one. */
  standby: ClientConfig | null = null;
  jobs = 0;
  readonly #installation: ProcessInstallation;
  readonly #probe: CatalogProbe;

  constructor({ installation, probe, cluster, twins }: Parts, plan: Plan) {
    this.#installation = installation;
    this.#probe = probe;
    this.plan = plan;
    this.cluster = cluster;
    this.twins = twins;
    this.random = new Random(plan.seed);
    this.maker = new TableMaker(this.random);
    // Its own numbers, because the number of transactions depends on the speed of the machine.
    this.writer = new Writer(twins, this.tables, new Random(-plan.seed));
  }

  async shardIds(): Promise<readonly number[]> {
    return (await this.#probe.cluster(this.cluster)).shards.map(({ id }) => id);
  }

  /** All tables and partitions with their shards, by name. */
  async placed(): Promise<readonly ShardedTable[]> {
    const [comp] = (await this.#probe.cluster(this.cluster)).comps;
    const { hostaddr, port } = comp ?? expect.fail('there is no compute node');
    const account = await this.#probe.account(this.cluster, 'compute_superuser');
    const tables = await readShardedTables({ hostaddr, port, ...account }, AbortSignal.timeout(healMs));
    return tables.toSorted((one, other) => (one.name < other.name ? -1 : 1));
  }

  async tryToDefine(statement: string): Promise<boolean> {
    const refusal = await this.twins.tryToDefine(statement);
    if (refusal !== null) this.plan.log(`  refused: ${statement}: ${refusal}`);
    return refusal === null;
  }

  /** Runs a job, which may be disturbed. It must succeed unless the disturbance is a reason to fail. */
  async job(jobType: string, paras: JsonObject, isDisturbed = true): Promise<JobJson> {
    const disturbance =
      isDisturbed && this.random.next() < this.plan.disturbed ? await this.#disturbance() : null;
    const how = disturbance === null ? '' : `, ${disturbance.name} at ${disturbance.at.toFixed(2)}`;
    this.plan.log(`  ${jobType} ${JSON.stringify(paras)}${how}`);
    const job = await runJob(this.#installation, { jobType, paras }, disturbance);
    if (job.status !== 'done') this.plan.log(`  failed: ${job.error?.message ?? ''}`);
    this.jobs += 1;
    return job;
  }

  /** Runs a move or split that waits for its cutover during `work`. Then it is switched, or cancelled. */
  async waitingJob(jobType: string, paras: JsonObject, work: () => Promise<void>): Promise<JobJson> {
    const installation = this.#installation;
    const isCancelled = this.random.next() < this.plan.disturbed;
    this.plan.log(`  ${jobType} ${JSON.stringify(paras)}, waiting${isCancelled ? ' and cancelled' : ''}`);
    const isWaiting = ({ notes }: JobJson): boolean => notes.some((note) => note.includes('set_cutover'));
    const strike = async (job: number): Promise<void> => {
      await installation.when(job, 'waiting for its cutover', isWaiting, healMs);
      await work();
      if (isCancelled) return cancel(installation, job);
      const cutover = { cluster_id: this.cluster, move_id: job, cutover: 'automatic' };
      await installation.client.submit({ job_type: 'set_cutover', paras: cutover });
    };
    const wait = { name: 'waiting', mayFail: isCancelled, at: 0, strike };
    const job = await runJob(installation, { jobType, paras: { ...paras, cutover: 'manual' } }, wait);
    this.jobs += 1;
    return job;
  }

  async #disturbance(): Promise<Disturbance> {
    const installation = this.#installation;
    const shard = this.random.pick(await this.shardIds());
    const cancelled = {
      name: 'cancelled',
      mayFail: true,
      strike: (job: number) => cancel(installation, job),
    };
    const kind = this.random.pick([
      cancelled,
      cancelled,
      { name: 'manager killed', mayFail: false, strike: () => killManager(installation) },
      { name: 'agents killed', mayFail: false, strike: () => killAgents(installation) },
      { name: `primary ${String(shard)} killed`, mayFail: true, strike: () => this.killPrimary(shard) },
    ]);
    return { ...kind, at: this.random.next() * 0.9 };
  }

  /** The primary as `host_port`. */
  async primaryOf(shard: number): Promise<string | undefined> {
    const { primary } = (await this.#probe.cluster(this.cluster)).shards.find(({ id }) => id === shard) ?? {};
    return primary && `${primary.hostaddr}_${String(primary.port)}`;
  }

  async killPrimary(shard: number): Promise<void> {
    const primary = await this.primaryOf(shard);
    const { shards } = await this.#installation.client.cluster(String(this.cluster));
    const { pid } =
      shards
        .flatMap(({ nodes }) => nodes)
        .find(({ hostaddr, port }) => `${hostaddr}_${String(port)}` === primary) ?? {};
    if (typeof pid === 'number') process.kill(pid, 'SIGKILL');
  }

  /** The process id of a compute node, by its place in the cluster. */
  async computeProcess(index: number): Promise<number> {
    const id = (await this.#probe.cluster(this.cluster)).comps[index]?.id;
    const { comps } = await this.#installation.client.cluster(String(this.cluster));
    return comps.find((comp) => comp.comp_id === id)?.pid ?? expect.fail('the compute node does not run');
  }

  /** Waits until nothing is left to repair, compares the cluster with PostgreSQL, and remembers this moment. */
  async check(name: string): Promise<void> {
    await expectHealthy(
      this.#installation.client,
      healMs,
      (report) => isSound(report) && report.jobs_under_way.length === 0,
    );
    await eventually(async () => {
      const { shards } = await this.#installation.client.cluster(String(this.cluster));
      expect(shards.filter(({ state }) => state !== 'healthy')).toEqual([]);
    }, healMs);
    await this.writer.between(async () => {
      await this.twins.expectEqual();
      await expectRightEntries(this.twins.node());
      await this.#expectEqualMirrors();
      if (this.standby !== null)
        await expectStandbyHas(this.#installation, this.standby, await contentOf(this.twins.plain));
      await this.remember(`after ${name}`);
    });
  }

  /** No transaction may run meanwhile. */
  async remember(name: string): Promise<void> {
    const time = await timeAfterCommits();
    const [shards, content] = [await this.shardIds(), await contentOf(this.twins.plain)];
    this.moments.push({ name, time, shards: shards.length, content });
  }

  /** Compute nodes read a mirrored table from only one shard. */
  async #expectEqualMirrors(): Promise<void> {
    const mirrored = (await this.placed()).filter(({ shard }) => shard === 'all');
    const digests = new Set<string>();
    for (const { primary } of (await this.#probe.cluster(this.cluster)).shards)
      await this.#probe.onStorage(primary, async (session) => {
        for (const table of mirrored) digests.add(`${table.name}: ${await digestOf(session, table)}`);
      });
    expect([...digests]).toHaveLength(mirrored.length);
  }
}
