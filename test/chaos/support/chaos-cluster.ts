import { join } from 'node:path';
import { unseal } from '../../../src/base/core/trust/seal.ts';
import type { ClusterJson, StorageNodeJson } from '../../../src/base/core/api/rest-types.ts';
import {
  readChannel,
  startApplier,
  stopApplier,
} from '../../../src/base/engines/mysql/replication/channel.ts';
import { normalApplierWorkers } from '../../../src/base/engines/mysql/profile.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { numberOf, textOf, type SqlAddress, type SqlRow } from '../../../src/base/engines/sql.ts';
import { readTextFile } from '../../../src/base/system/json-file.ts';
import { worker } from '../../support/run/workers.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { endProcess, leftProcesses } from '../../support/leftovers.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { shardAccounts } from './audit.ts';
import { Disk } from './disk.ts';
import { ChaosNetwork } from './network.ts';
import type { Timeline } from './timeline.ts';

const machines = 3;
/** Each test worker needs its own network. */
const network = `10.77.${String(worker)}`;
const deadline = (): AbortSignal => AbortSignal.timeout(10_000);

/**
 * Two rbr shards of three nodes and a compute node, on machines with separate networks and disks. Faults
 * affect the first shard unless they say otherwise.
 */
export class ChaosCluster {
  readonly installation: ProcessInstallation;
  readonly network: ChaosNetwork;
  readonly timeline: Timeline;
  /** Addresses and administrator account of the first shard's nodes. */
  nodes: readonly SqlAddress[] = [];
  /** The same for the second shard. */
  otherNodes: readonly SqlAddress[] = [];
  /** The same nodes with an account that can only write data. */
  applications: readonly SqlAddress[] = [];
  comp: SqlAddress = { hostaddr: '', port: 0, user: '', password: '' };
  /** Process id of a session with transactions on both shards; 0: none. */
  backend: () => number = () => 0;
  readonly #disks: readonly Disk[];
  #shape: ClusterJson | null = null;

  private constructor(parts: {
    installation: ProcessInstallation;
    network: ChaosNetwork;
    disks: readonly Disk[];
    timeline: Timeline;
  }) {
    this.installation = parts.installation;
    this.network = parts.network;
    this.timeline = parts.timeline;
    this.#disks = parts.disks;
  }

  /**
   * `directory`: of the home.
   * @throws Error when this user cannot create namespaces and mounts
   */
  static async start(directory: string, timeline: Timeline): Promise<ChaosCluster> {
    const net = await ChaosNetwork.make(network, machines);
    const disks: Disk[] = [];
    try {
      for (let index = 0; index < machines; index += 1) {
        disks.push(await Disk.make(join(directory, 'data', `${network}.${String(index + 11)}`)));
      }
      const installation = await ProcessInstallation.start(directory, {
        network,
        machines,
        enter: (hostaddr) => net.enter(hostaddr),
      });
      const cluster = new ChaosCluster({ installation, network: net, disks, timeline });
      try {
        await cluster.#prepare();
        return cluster;
      } catch (error) {
        await cluster.installation.end();
        throw error;
      }
    } catch (error) {
      await release(net, disks);
      throw error;
    }
  }

  async close(): Promise<void> {
    try {
      await this.installation.end();
    } finally {
      await release(this.network, this.#disks);
    }
  }

  async #prepare(): Promise<void> {
    const password = 'An0ther-Secret';
    const shape = { ha_mode: 'rbr', shards: '2', nodes: String(machines), comps: '1', dbcfg: '1' };
    const job = await this.installation.run('create_cluster', { ...shape, computer_password: password });
    if (job.status !== 'done') throw new Error(`create_cluster: ${job.error?.message ?? ''}`);
    const cluster = await this.read();
    const management = await this.#account(cluster.cluster_id, 'management');
    const [nodes = [], others = []] = cluster.shards.map((shard) =>
      shard.nodes.map(({ hostaddr, port }) => ({ hostaddr, port, ...management })),
    );
    this.nodes = nodes;
    this.otherNodes = others;
    const compute = await this.#account(cluster.cluster_id, 'compute');
    this.applications = this.nodes.map((node) => ({ ...node, ...compute }));
    const [comp] = cluster.comps;
    if (comp === undefined) throw new Error('no compute node');
    this.comp = { hostaddr: comp.hostaddr, port: comp.port, user: 'abc', password };
    await Promise.all(nodes.map(applyInParallel));
    for (const statement of schema) await this.onPrimary(statement);
    await this.#defineOnCompute(cluster);
  }

  /** Creates the tables for clients of the compute node, with accounts on both shards. */
  async #defineOnCompute({ cluster_id, shards }: ClusterJson): Promise<void> {
    const ids = shards.map(({ shard_id }) => String(shard_id));
    const superuser = await this.#account(cluster_id, 'compute_superuser');
    await withPostgres({ ...this.comp, ...superuser }, deadline(), async (session) => {
      await session.query(
        `CREATE FOREIGN TABLE public.chaos_audit (seq bigint, id text) SERVER kluster
           OPTIONS (shard '${String(ids[0])}', remote_database 'chaos', remote_table 'audit')`,
      );
      await session.query('GRANT ALL ON public.chaos_audit TO abc');
    });
    await withPostgres(this.comp, deadline(), async (session) => {
      for (const [index, shard] of ids.entries()) {
        const number = String(index + 1);
        await session.query(
          `CREATE TABLE bank_${number} (id int PRIMARY KEY, balance int NOT NULL) WITH (shard = ${shard})`,
        );
        await session.query(`CREATE TABLE ledger_${number} (id text PRIMARY KEY) WITH (shard = ${shard})`);
        await session.query(
          `INSERT INTO bank_${number} SELECT id, 100 FROM generate_series(0, ${String(shardAccounts - 1)}) AS id`,
        );
      }
    });
  }

  async #account(
    cluster: number,
    purpose: string,
  ): Promise<{ readonly user: string; readonly password: string }> {
    const key = (await readTextFile(this.installation.home.keyFile))?.trim() ?? '';
    const [row] = await onMetadata(this.installation, (session) =>
      session.rows(
        'SELECT user_name, sealed_password FROM kluster_credentials WHERE scope = ? AND purpose = ?',
        [`cluster:${String(cluster)}`, purpose],
      ),
    );
    if (row === undefined) throw new Error(`no ${purpose} account`);
    const password = unseal(key, 'catalog-credentials', textOf(row, 'sealed_password'));
    return { user: textOf(row, 'user_name'), password };
  }

  /** The cluster as reported by the manager, or the last report if no manager answers. */
  async read(): Promise<ClusterJson> {
    try {
      [this.#shape = null] = await this.installation.client.clusters();
    } catch (error) {
      if (this.#shape === null) throw error;
    }
    if (this.#shape === null) throw new Error('no cluster');
    return this.#shape;
  }

  /** Read from the catalog, so that it also works without the manager. */
  async primary(nodes = this.nodes): Promise<SqlAddress> {
    const rows = await eventually(() =>
      onMetadata(this.installation, (session) =>
        session.query("SELECT hostaddr, port FROM shard_nodes WHERE member_state = 'source'"),
      ),
    );
    const at = rows.map((row) => `${textOf(row, 'hostaddr')}:${String(numberOf(row, 'port'))}`);
    const found = nodes.find(({ hostaddr, port }) => at.includes(`${hostaddr}:${String(port)}`));
    if (found === undefined) throw new Error(`the catalog names ${at.join(', ')} as primary`);
    return found;
  }

  /** Process id of the metadata server. */
  async metadataPid(): Promise<number> {
    const directory = this.installation.home.metadataDirectory;
    const [found] = await leftProcesses({ id: directory, directory }, 0);
    if (found === undefined) throw new Error('no metadata server runs');
    return found.pid;
  }

  async onPrimary(statement: string): Promise<readonly SqlRow[]> {
    return withMysql(await this.primary(), deadline(), (session) => session.query(statement));
  }

  /** Process id of the engine at this address. */
  async enginePid(at: SqlAddress): Promise<number> {
    const { dataDirectory } = this.installation.machine(at.hostaddr);
    const engines = await leftProcesses({ id: dataDirectory, directory: dataDirectory }, 0);
    for (const { pid, command } of engines) {
      const file = /--(?:defaults|config)-file=(\S+)/u.exec(command)?.[1];
      const configuration = file === undefined ? null : await readTextFile(file);
      if (new RegExp(`^port *= *['"]?${String(at.port)}['"]?$`, 'mu').test(configuration ?? '')) return pid;
    }
    throw new Error(`no engine listens at ${at.hostaddr}:${String(at.port)}`);
  }

  /** Kills the agent and all other processes of the machine at once. */
  async loseMachine(hostaddr: string): Promise<void> {
    await this.installation.killAgent(hostaddr);
    const { dataDirectory } = this.installation.machine(hostaddr);
    for (const left of await leftProcesses({ id: dataDirectory, directory: dataDirectory }, 0))
      await endProcess(left);
  }

  get canFreeze(): boolean {
    return this.#disks.every(({ canFreeze }) => canFreeze);
  }

  get canSlow(): boolean {
    return this.#disks.every(({ canSlow }) => canSlow);
  }

  disk(hostaddr: string): Disk {
    const { dataDirectory } = this.installation.machine(hostaddr);
    const disk = this.#disks.find(({ path }) => path === dataDirectory);
    if (disk === undefined) throw new Error(`${hostaddr} has no disk of its own`);
    return disk;
  }

  /** Copies the manager's log lines about failovers to the timeline. */
  async noteFailovers(): Promise<void> {
    const rows = await onMetadata(this.installation, (session) =>
      session.query(
        'SELECT UNIX_TIMESTAMP(timestamp) AS at, step, host, new_master_host, description FROM rbr_consfailover',
      ),
    ).catch(() => []);
    for (const row of rows) {
      const text = ['step', 'host', 'new_master_host', 'description']
        .map((column) => String(row[column]))
        .join(' ');
      this.timeline.noteSparingly(`failover: ${text}`, numberOf(row, 'at') * 1000);
    }
    const log = (await readTextFile(this.installation.home.managerLog)) ?? '';
    for (const line of log.split('\n').filter((text) => text.includes('"shard"'))) {
      const { time, msg } = JSON.parse(line) as { readonly time: number; readonly msg: string };
      this.timeline.noteSparingly(`manager: ${msg}`, time);
    }
  }
}

const schema = [
  'CREATE DATABASE chaos',
  'CREATE TABLE chaos.audit (seq BIGINT AUTO_INCREMENT PRIMARY KEY, id VARCHAR(64) NOT NULL, KEY id (id))',
  'CREATE TABLE chaos.bank (account INT PRIMARY KEY, balance INT NOT NULL)',
  'INSERT INTO chaos.bank VALUES (0,100),(1,100),(2,100),(3,100),(4,100),(5,100),(6,100),(7,100),(8,100),(9,100)',
];
export const bankTotal = 1000;

export function storageNodes(cluster: ClusterJson): readonly StorageNodeJson[] {
  return cluster.shards.flatMap(({ nodes }) => nodes);
}

async function release(net: ChaosNetwork, disks: readonly Disk[]): Promise<void> {
  await net.close();
  for (const disk of disks) await disk.release();
}

/** The disks are too small for the normal profile. But its many workers must not lose a transaction either. */
function applyInParallel(node: SqlAddress): Promise<void> {
  return withMysql(node, AbortSignal.timeout(60_000), async (session) => {
    await session.query(`SET PERSIST replica_parallel_workers = ${String(normalApplierWorkers)}`);
    if ((await readChannel(session)) === null) return;
    await stopApplier(session);
    await startApplier(session);
  });
}
