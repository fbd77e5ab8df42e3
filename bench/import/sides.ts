import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import type { JsonObject } from '../../src/base/core/json.ts';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { startSourceServer, type SourceServer } from '../../test/support/import/source-server.ts';
import { Pgbench } from '../../test/support/pgbench.ts';
import { meanwhile } from '../backup/meanwhile.ts';
import { ownMib } from '../backup/memory.ts';
import { loginAt } from '../support/application.ts';
import type { BenchInstallation, TimedJob } from '../support/installation.ts';

/** The highest memory in MiB, without the program itself. */
export interface Peaks {
  manager: number;
  /** The largest one. */
  agent: number;
}

/** A plain PostgreSQL, and a cluster of two shards with three nodes each. */
export class Sides {
  readonly source: SourceServer;
  readonly #installation: BenchInstallation;
  readonly #comp: SqlAddress;

  private constructor(installation: BenchInstallation, source: SourceServer, comp: SqlAddress) {
    this.#installation = installation;
    this.source = source;
    this.#comp = comp;
  }

  static async start(installation: BenchInstallation, directory: string): Promise<Sides> {
    await installation.run('create_cluster', { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '1' });
    const [home, { uid, gid }] = [join(directory, 'source'), await engineUser()];
    await mkdir(home);
    await chown(home, uid, gid);
    const source = await startSourceServer(home, { parameters: ['fsync=on'] });
    const { host, ...login } = loginAt(await installation.urlOf('--application'));
    return new Sides(installation, source, { hostaddr: host, ...login });
  }

  onSource(database: string): SqlAddress {
    return { ...this.source.address, database };
  }

  /** For the cluster's own account. */
  onCluster(database: string): SqlAddress {
    return { ...this.#comp, database };
  }

  pgbench(address: SqlAddress): Pgbench {
    return new Pgbench(this.source.installation, address);
  }

  /** Runs a job of the import of this database. */
  run(jobType: string, database: string, paras: JsonObject = {}): Promise<TimedJob> {
    return this.#installation.run(jobType, { cluster_id: '1', database, ...paras });
  }

  import(database: string): Promise<TimedJob> {
    const { url, address } = this.source;
    return this.run('import_database', database, {
      from: new URL(database, url).href,
      password: address.password,
    });
  }

  async withPeaks<T>(work: () => Promise<T>): Promise<readonly [T, Peaks]> {
    const pids = await this.#installation.processes();
    const peaks = { manager: 0, agent: 0 };
    const result = await meanwhile(work, async () => {
      const [manager = 0, ...agents] = await Promise.all(pids.map(ownMib));
      peaks.manager = Math.max(peaks.manager, manager);
      peaks.agent = Math.max(peaks.agent, ...agents);
      await sleep(100);
    });
    return [result, peaks];
  }
}

export async function withClient<T>(address: SqlAddress, work: (client: Client) => Promise<T>): Promise<T> {
  const { hostaddr: host, port, user, password, database } = address;
  const client = new Client({ host, port, user, password, database });
  await client.connect();
  try {
    return await work(client);
  } finally {
    await client.end();
  }
}
