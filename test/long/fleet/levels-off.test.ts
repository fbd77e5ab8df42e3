import { lstat, readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { processUse } from '../../../src/agent/series/server-figures.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { unlessMissing } from '../../../src/base/core/errors/has-code.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { colonAddress } from '../../../src/base/core/model.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { quoteIdentifier } from '../../../src/base/engines/mysql/session/quote.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { type SqlSession, numberOf, textOf } from '../../../src/base/engines/sql.ts';
import { commitLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { CatalogProbe, type ProbedCluster, eventually } from '../../support/catalog/catalog-probe.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { scratchDirectory, storagePath } from '../../support/scratch.ts';

/** At least 21: decisions and statistics of statements level off after seven minutes. */
const minutes = Number(process.env['KLUSTER_TEST_MINUTES'] ?? 30);
const sampleMs = 10_000;
const keptSeconds = 60;
const mebibyte = 2 ** 20;

/**
 * Steady growth makes the mean of the last third 1.67 times that of the second one. The constant parts are for what cannot be
 * shortened: log files until their rotation, the figures of a day, and the results of operations of three days.
 */
const allowed: Readonly<Record<string, (before: number) => number>> = {
  rows: (before) => before * 1.25 + 8,
  seconds: (before) => before * 1.25,
  folders: (before) => before * 1.1 + 8,
  bytes: (before) => before * 1.25 + mebibyte,
  memory: (before) => before * 1.1 + 16 * mebibyte,
};

/** By a kind of `allowed` and a name. */
type Sample = Map<string, number>;

async function sizesBelow(directory: string, name: string, sample: Sample): Promise<void> {
  const folders = `folders ${name.split('/')[0] ?? ''}`;
  sample.set(folders, (sample.get(folders) ?? 0) + 1);
  for (const entry of (await unlessMissing(readdir(directory, { withFileTypes: true }))) ?? []) {
    const path = join(directory, entry.name);
    // Deeper directories, and those of images, have changing names.
    if (entry.isDirectory())
      await sizesBelow(
        path,
        name.split('/').length < 5 && !/^[\da-f-]{36}$/.test(entry.name) ? `${name}/${entry.name}` : name,
        sample,
      );
    else
      sample.set(
        `bytes ${name}`,
        (sample.get(`bytes ${name}`) ?? 0) + ((await unlessMissing(lstat(path)))?.size ?? 0),
      );
  }
}

async function measure(
  installation: ProcessInstallation,
  probe: CatalogProbe,
  storage: string,
): Promise<Sample> {
  const sample: Sample = new Map();
  await probe.onMetadata(async (session) => {
    const tables = await session.query(
      "SELECT TABLE_NAME AS name FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND TABLE_TYPE = 'BASE TABLE'",
    );
    for (const name of tables.map((row) => textOf(row, 'name'))) {
      // The number of decisions follows the rate of the writers, and so the load of the machine. Their age does not.
      const [kind, figure] = name.startsWith(commitLogTable(''))
        ? ['seconds', 'COALESCE(TIMESTAMPDIFF(SECOND, MIN(prepare_ts), NOW()), 0)']
        : ['rows', 'COUNT(*)'];
      const [row = {}] = await session.query(`SELECT ${figure} AS figure FROM ${quoteIdentifier(name)}`);
      sample.set(`${kind} ${name}`, numberOf(row, 'figure'));
    }
  });
  await sizesBelow(installation.home.directory, 'home', sample);
  await sizesBelow(storage, 'storage', sample);
  const { metadata, clusters } = await installation.client.status();
  const servers = [
    ...metadata.nodes,
    ...clusters.flatMap(({ shards, comps }) => [...shards.flatMap(({ nodes }) => nodes), ...comps]),
  ];
  for (const server of servers)
    sample.set(
      `memory ${colonAddress(server)}`,
      (await processUse(server.pid ?? 0))?.memoryBytes ?? expect.fail('a server has ended'),
    );
  // Without their children, which are the servers.
  for (const [name, pid] of [['manager', installation.managerPid], ...installation.agentPids]) {
    const status = await readFile(`/proc/${String(pid)}/status`, 'utf8');
    sample.set(`memory ${String(name)}`, Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]) * 1024);
  }
  return sample;
}

async function shortenRetention(
  installation: ProcessInstallation,
  probe: CatalogProbe,
  { id, shards, comps }: ProbedCluster,
): Promise<void> {
  const shortLogs = (session: SqlSession) =>
    session.query(
      `SET GLOBAL binlog_expire_logs_seconds = ${String(keptSeconds)}, GLOBAL max_binlog_size = 131072`,
    );
  await probe.onMetadata(shortLogs);
  for (const { primary } of shards) await probe.onStorage(primary, shortLogs);
  for (const comp of comps)
    await probe.onCompute(
      comp,
      async (session) => {
        await session.query("ALTER SYSTEM SET checkpoint_timeout = '30s'");
        await session.query('SELECT pg_reload_conf()');
      },
      'compute_superuser',
    );
  await probe.change('REPLACE INTO kluster_backup_retentions (cluster_id, days, images) VALUES (?, 0, 2)', [
    id,
  ]);
  const days = keptSeconds / 86_400;
  await installation.restartManagerWith({
    retention: {
      jobDays: days,
      decisionDays: days,
      eventDays: days,
      alarmDays: days,
      auditDays: days,
      definitionDays: days,
    },
  });
}

/** One session for the whole test, so that its memory counts too. @returns the number of its transfers */
async function work(session: SqlSession, writer: number, over: AbortSignal): Promise<number> {
  await session.query('LISTEN news');
  let count = 0;
  for (; !over.aborted; count += 1) {
    await session.query('BEGIN');
    await session.rows('SELECT pg_advisory_xact_lock($1)', [count]);
    await session.execute('UPDATE here SET amount = amount - 1 WHERE id = $1', [writer]);
    await session.execute('UPDATE there SET amount = amount + 1 WHERE id = $1', [writer]);
    await session.rows("SELECT pg_notify('news', $1)", [String(count)]);
    await session.query('COMMIT');
    // In bursts, like migrations.
    for (let left = count % 100 === 0 ? 15 : 0; left > 0; left -= 1)
      for (const statement of [
        'CREATE TABLE # (id serial PRIMARY KEY, n int)',
        'INSERT INTO # (n) VALUES (1)',
        'CREATE INDEX ON # (n)',
        'ANALYZE #',
        'DROP TABLE #',
      ])
        await session.query(statement.replace('#', `passing_${String(writer)}`));
    await pause(400, over);
  }
  return count;
}

it(
  'with writers, DDL and backups, every table of the catalog, every directory and all memory levels off',
  async () => {
    const installation = await ProcessInstallation.start(await scratchDirectory(), {
      network: '127.0.154',
      machines: 1,
    });
    onTestFinished(() => installation.end());
    const probe = await CatalogProbe.open(installation.home);
    onTestFinished(() => probe.close());
    const done = async (jobType: string, paras: JsonObject): Promise<JobJson> => {
      const job = await installation.ended(await installation.submit(jobType, paras), 600_000);
      expect(job.error, jobType).toBeNull();
      return job;
    };
    const create = async (comps: string): Promise<ProbedCluster> =>
      probe.cluster(
        Number(
          (await done('create_cluster', { ha_mode: 'no_rep', shards: '2', nodes: '1', comps, dbcfg: '1' }))
            .attachment?.['cluster_id'],
        ),
      );
    const cluster = await create('2');
    const storage = await storagePath();
    await done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path: storage });
    await shortenRetention(installation, probe, cluster);
    const first = cluster.comps[0] ?? expect.fail('there is no compute node');
    await probe.onCompute(first, async (session) => {
      for (const [index, table] of ['here', 'there'].entries()) {
        await session.query(
          `CREATE TABLE ${table} (id int PRIMARY KEY, amount int) WITH (shard = ${String(cluster.shards[index]?.id)})`,
        );
        await session.query(`INSERT INTO ${table} VALUES (0, 0), (1, 0)`);
      }
    });
    await probe.change(
      `INSERT INTO ${commitLogTable(cluster.name)} (comp_node_id, txn_id, next_txn_cmd) VALUES (?, 1, 'abort')`,
      [first.id],
    );

    const over = AbortSignal.timeout(minutes * 60_000);
    const samples: Sample[] = [];
    const backUpAndMeasure = async (): Promise<void> => {
      while (!over.aborted) {
        // In turn, so that no sample has the temporary copies of a backup.
        if (samples.length % 9 === 0) {
          await done('manual_backup_cluster', { cluster_id: String(cluster.id), urgent: '1' });
          // The last tested backup is kept with all later logs, and the manager looks for untested ones only every 15 minutes.
          await done('verify_backup', { cluster_id: String(cluster.id) });
        }
        await pause(sampleMs, over);
        await eventually(
          async () =>
            expect(await probe.rows("SELECT job_id FROM kluster_jobs WHERE phase <> 'ended'")).toEqual([]),
          600_000,
        );
        samples.push(await measure(installation, probe, storage));
      }
    };
    const account = await probe.account(cluster.id, 'application');
    const writers = cluster.comps.map(({ hostaddr, port }, writer) =>
      withPostgres(
        { hostaddr, port, ...account, statementTimeoutMs: 120_000 },
        new AbortController().signal,
        (session) => work(session, writer, over),
      ),
    );
    const [transfers] = await Promise.all([Promise.all(writers), backUpAndMeasure()]);

    const mean = (name: string, third: number): number => {
      const part = samples.slice((third * samples.length) / 3, ((third + 1) * samples.length) / 3);
      return Math.round(part.reduce((sum, one) => sum + (one.get(name) ?? 0), 0) / part.length);
    };
    const names = [...(samples.at(-1)?.keys() ?? [])].filter((name) => mean(name, 2) > mean(name, 1));
    const course = (name: string): string =>
      `${name}: ${[0, 1, 2].map((third) => mean(name, third)).join(' → ')}`;
    console.info(
      `means of each third, after ${transfers.join(' and ')} transfers\n${names.map(course).join('\n')}`,
    );
    // Bursts and rounds of deletion make figures swing, so the second third can be a low. With growth it is above the first one.
    const before = (name: string): number => Math.max(mean(name, 0), mean(name, 1));
    const grown = names.filter(
      (name) => mean(name, 2) > (allowed[name.split(' ')[0] ?? '']?.(before(name)) ?? 0),
    );
    expect.soft(grown.map(course)).toEqual([]);

    // A restore of a quiet cluster needs none of the deleted decisions.
    const amounts =
      'SELECT -here.amount AS taken, there.amount AS given FROM here JOIN there USING (id) ORDER BY id';
    await probe.onCompute(first, (session) =>
      session.query(
        'WITH taken AS (UPDATE here SET amount = amount - 1) UPDATE there SET amount = amount + 1',
      ),
    );
    await eventually(async () => {
      await pause(sampleMs);
      expect(await probe.rows(`SELECT id FROM ${commitLogTable(cluster.name)} LIMIT 1`)).toEqual([]);
    }, 720_000);
    await pause(2000);
    const time = new Date().toISOString();
    const copy = await create('1');
    await done('cluster_restore', {
      src_cluster_id: String(cluster.id),
      dst_cluster_id: String(copy.id),
      restore_time: time,
    });
    expect(
      await probe.onCompute(copy.comps[0] ?? expect.fail('there is no compute node'), (session) =>
        session.query(amounts),
      ),
    ).toEqual(transfers.map((count) => ({ taken: count + 1, given: count + 1 })));
    expect(
      await probe.rows("SELECT job_info FROM cluster_alarm_info WHERE alarm_type LIKE 'binary_logs%'"),
    ).toEqual([]);
  },
  (minutes + 25) * 60_000,
);
