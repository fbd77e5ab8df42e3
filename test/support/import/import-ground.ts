import { setTimeout as sleep } from 'node:timers/promises';
import Value from 'typebox/value';
import { expect } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { textOf, type SqlAddress, type SqlRow } from '../../../src/base/engines/sql.ts';
import { ImportList, type ImportStatus } from '../../../src/base/core/imports/import-status.ts';
import { CatalogProbe } from '../catalog/catalog-probe.ts';
import { kluster } from '../command-line.ts';
import { ProcessInstallation } from '../installation-process.ts';
import { scratchDirectory } from '../scratch.ts';
import type { SourceServer } from './source-server.ts';

const deadlineMs = 120_000;

export const rowsAt = (address: SqlAddress, text: string): Promise<readonly SqlRow[]> =>
  withPostgres({ ...address, statementTimeoutMs: deadlineMs }, AbortSignal.timeout(deadlineMs), (session) =>
    session.query(text),
  );

/** Everything that an import could make or change in a database of the source. */
export async function definitionsOf(source: SourceServer, database: string): Promise<readonly string[]> {
  const rows = await rowsAt(
    { ...source.superuser, database },
    `SELECT concat('slot ', slot_name) AS what FROM pg_replication_slots WHERE database = current_database()
      UNION ALL SELECT concat('publication ', pubname) FROM pg_publication
      UNION ALL SELECT concat('schema ', nspname) FROM pg_namespace WHERE nspname !~ '^pg_'
      UNION ALL SELECT concat('relation ', relname, ' ', relreplident) FROM pg_class WHERE oid > 16383 AND relpersistence <> 't'
      UNION ALL SELECT concat('trigger ', tgname, ' ', tgenabled) FROM pg_trigger
      UNION ALL SELECT concat('function ', proname) FROM pg_proc WHERE oid > 16383
      UNION ALL SELECT concat('large object ', oid) FROM pg_largeobject_metadata
      ORDER BY 1`,
  );
  return rows.map((row) => textOf(row, 'what'));
}

/** An installation whose processes can be killed, with the cluster `main`, used through the command line. */
export class ImportGround {
  readonly installation: ProcessInstallation;

  private constructor(installation: ProcessInstallation) {
    this.installation = installation;
  }

  static async start(network: string, machines: number): Promise<ImportGround> {
    const installation = await ProcessInstallation.start(await scratchDirectory(), { network, machines });
    return new ImportGround(installation);
  }

  async done(jobType: string, paras: JsonObject): Promise<JsonObject> {
    const job = await this.installation.ended(await this.installation.submit(jobType, paras), 3 * deadlineMs);
    expect(job.error).toBeNull();
    return job.attachment ?? {};
  }

  async createCluster(name: string, shape: JsonObject = {}): Promise<void> {
    const small = {
      ha_mode: 'no_rep',
      shards: '2',
      nodes: '1',
      comps: '1',
      dbcfg: '1',
      max_connections: '60',
    };
    await this.done('create_cluster', { ...small, ...shape, nick_name: name });
  }

  kluster(...words: readonly string[]): ReturnType<typeof kluster> {
    return kluster(this.installation.home.directory, ['--url', this.installation.client.url, ...words]);
  }

  /** `kluster import …` for the cluster. */
  command(...words: readonly string[]): ReturnType<typeof kluster> {
    return this.kluster('import', ...words, '--cluster', 'main');
  }

  async succeeds(...words: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.command(...words);
    expect(exitCode, `${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  /** @returns all that it has printed */
  async fails(...words: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.command(...words);
    expect(exitCode, `${stdout}${stderr}`).not.toBe(0);
    return `${stdout}${stderr}`;
  }

  /** The newest import, as soon as it is as wanted. */
  async when(holds: (one: ImportStatus) => boolean = () => true): Promise<ImportStatus> {
    const deadline = performance.now() + deadlineMs;
    for (;;) {
      const reply = await this.installation.client.submit({ job_type: 'list_imports', paras: {} });
      const [newest] = Value.Parse(ImportList, reply.attachment).imports;
      if (newest !== undefined && holds(newest)) return newest;
      if (performance.now() > deadline) throw new Error(`the import stays ${JSON.stringify(newest)}`);
      await sleep(200);
    }
  }

  /** For the application's account. */
  async address(database: string, cluster = 'main'): Promise<SqlAddress> {
    const { cluster_id: id, comps } = await this.installation.client.cluster(cluster);
    const { hostaddr, port } = comps[0] ?? expect.fail('the cluster has no compute node');
    // Not kept, because tests replace the password of the metadata server.
    const probe = await CatalogProbe.open(this.installation.home);
    try {
      return { hostaddr, port, ...(await probe.account(id, 'application')), database };
    } finally {
      await probe.close();
    }
  }

  async databases(): Promise<readonly string[]> {
    const rows = await rowsAt(await this.address('postgres'), 'SELECT datname FROM pg_database ORDER BY 1');
    return rows.map((row) => textOf(row, 'datname'));
  }

  async close(): Promise<void> {
    await this.installation.close();
  }
}
