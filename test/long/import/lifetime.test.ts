import type { ClientConfig } from 'pg';
import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { Random } from '../../chaos/support/random.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../../support/healthy.ts';
import { Application } from '../../support/import/application.ts';
import { generateSource } from '../../support/import/generated-source.ts';
import { startSourceServer } from '../../support/import/source-server.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { isSound } from '../../support/lifetime/indexes.ts';
import { runJob } from '../../support/lifetime/jobs.ts';
import { oddDatabase } from '../../support/lifetime/names.ts';
import { seedsOf } from '../../support/lifetime/seeds.ts';
import { Striker } from '../../support/lifetime/striker.ts';
import { connect, Twins } from '../../support/lifetime/twins.ts';
import { startPostgresServer } from '../../support/postgres-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.173';
/** Each seed kills at every n-th fault point of the jobs, so that n seeds reach all of them. */
const oneIn = Number(process.env['KLUSTER_TEST_IMPORT_POINTS'] ?? '4');
const seeds = seedsOf(process.env['KLUSTER_TEST_IMPORTS'] ?? '1-4');
const healMs = 240_000;

const configOf = ({ hostaddr: host, port, user, password, database }: SqlAddress): ClientConfig => ({
  host,
  port,
  user,
  password,
  database,
});

/** An installation with a cluster, an empty source, and a plain PostgreSQL. */
async function startServers(haMode: 'rbr' | 'no_rep', locale: string) {
  const installation = await ProcessInstallation.start(await scratchDirectory(), { network, machines: 2 });
  onTestFinished(() => installation.end());
  const probe = await CatalogProbe.open(installation.home);
  onTestFinished(() => probe.close());
  const source = await startSourceServer(await scratchDirectory(), {
    hostaddr: `${network}.2`,
    database: oddDatabase,
    locale,
  });
  onTestFinished(() => source.stop());
  const plain = await startPostgresServer(`${network}.3`, 5432);
  onTestFinished(() => plain.stop());
  await withPostgres(plain.address, AbortSignal.timeout(60_000), (session) =>
    session.query(`CREATE DATABASE model ${locale}`),
  );
  const shape = { ha_mode: haMode, nodes: haMode === 'rbr' ? '3' : '1', shards: '2', comps: '2' };
  const paras = { ...shape, dbcfg: '1', max_connections: '60' };
  const cluster = Number(
    (await runJob(installation, { jobType: 'create_cluster', paras })).attachment?.['cluster_id'],
  );
  const account = await probe.account(cluster, 'compute_superuser');
  const { comps, shards } = await probe.cluster(cluster);
  const nodes = (database: string) =>
    comps.map(({ hostaddr, port }) => configOf({ hostaddr, port, ...account, database }));
  return { installation, probe, source, plain, cluster, nodes, shards: shards.map(({ id }) => id) };
}

test.for(seeds)(
  'generated tables are imported, cut over and returned under writes and kills (seed %i)',
  { timeout: 3_600_000 },
  async (seed) => {
    const log = (line: string): void =>
      void process.stdout.write(`${new Date().toISOString().slice(11, 19)} seed ${String(seed)}: ${line}\n`);
    onTestFailed(({ task }) => {
      for (const { message, diff = '' } of task.result?.errors ?? []) log(`FAILED: ${message}\n${diff}`);
    });
    const servers = await startServers(
      seed % 4 === 0 ? 'rbr' : 'no_rep',
      seed % 2 === 0 ? '' : "TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'",
    );
    const { installation, source, cluster, nodes, shards } = servers;
    const application = new Application(
      await connect(configOf({ ...servers.plain.address, database: 'model' })),
      [
        { side: 'source', address: configOf(source.address) },
        ...nodes(oddDatabase).map((address) => ({ side: 'cluster' as const, address })),
      ],
    );
    onTestFinished(() => application.close());
    const trial = new Twins(application.plain, nodes('postgres').slice(0, 1));
    await trial.reconnect();
    onTestFinished(() => trial.close());
    const definer = await connect(configOf(source.address));
    const { writer, mirrored } = await generateSource({ seed, application, trial, source: definer, shards });
    await definer.end();

    const striker = new Striker(
      { ...servers, clusters: [cluster], points: /import/u, random: new Random(seed), log },
      `${String(oneIn)}:${String(seed)}`,
    );
    const job = async (jobType: string, paras: JsonObject = {}): Promise<void> => {
      log(`${jobType}, after ${String(writer.committed)} commits`);
      await runJob(installation, { jobType, paras: { cluster_id: cluster, ...paras } });
    };
    const flow = async (phase: string): Promise<void> => {
      for (let strikes = 0; strikes < 2; strikes += 1) {
        await striker.strike(phase);
        const before = writer.committed;
        await eventually(
          async () =>
            expect(await writer.between(() => Promise.resolve(writer.committed))).toBeGreaterThan(before + 8),
          healMs,
        );
      }
      await writer.between(async () => {
        await application.expectEqual('source');
        await application.expectEqual('cluster');
      });
    };
    const over = new AbortController();
    onTestFinished(() => over.abort());
    const watching = application.watchSides(over.signal);
    const live = async (): Promise<void> => {
      await job('import_database', { from: source.url, password: source.address.password, mirror: mirrored });
      await flow('following');
      await job('cut_over_import');
      await flow('cut over');
      await job('return_import');
      await job('finish_import');
    };
    await striker.during(() => writer.during(live));
    over.abort();
    await watching;

    expect(application.sides).toEqual(['source', 'cluster', 'source']);
    await application.expectEqual('source');
    const left = await source.query(
      `SELECT slot_name::text AS name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication
       UNION ALL SELECT nspname FROM pg_namespace WHERE nspname ~ '^kluster'
       UNION ALL SELECT tgname FROM pg_trigger WHERE tgname ~ '^kluster' OR tgenabled <> 'O'
       UNION ALL SELECT relname FROM pg_class WHERE relname ~ '^kluster' OR relreplident = 'f'`,
    );
    expect(left).toEqual([]);
    await expectHealthy(installation.client, healMs, isSound);
    log(`passed with ${String(striker.strikes)} kills and ${String(writer.committed)} commits`);
  },
);
