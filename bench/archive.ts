import { join } from 'node:path';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { JobJson } from '../src/base/core/api/rest-types.ts';
import { withMysql } from '../src/base/engines/mysql/session/connection.ts';
import { readDelay } from '../src/base/engines/mysql/replication/replication-lag.ts';
import { lagDuring } from './backup/archive-lag.ts';
import { whileWriting } from './backup/clients.ts';
import { createCluster, nodeOf, statementMs } from './backup/cluster.ts';
import { meanwhile } from './backup/meanwhile.ts';
import { Rows } from './backup/rows.ts';
import type { BenchOptions } from './options.ts';
import { shown, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { percentile, rounded } from './support/statistics.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * How many seconds of commits would be lost if only the backup storage was left, while clients write as fast as
 * they can.
 */
const network = '127.0.24';
const addresses = {
  manager: `${network}.1`,
  machines: [11, 12, 13].map((host) => `${network}.${String(host)}`),
};
const sizes = {
  full: { megabytes: 100, writingSeconds: 30, clients: 16 },
  quick: { megabytes: 10, writingSeconds: 3, clients: 4 },
} as const;
const lagMs = 500;
/** The manager looks every 15 s for shards that need an archive. */
const catchUpMs = 90_000;

export async function benchArchive(options: BenchOptions): Promise<Result> {
  const usual = options.quick ? sizes.quick : sizes.full;
  const { megabytes, writingSeconds, clients } = {
    ...usual,
    megabytes: options.megabytes ?? usual.megabytes,
  };
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    const vault = join(directory, 'vault');
    await installation.run('create_backup_storage', { name: 'bench', stype: 'LOCAL', path: vault });
    await createCluster(installation, options.haMode ?? 'rbr', 3);
    const primary = await nodeOf(installation, 1, 'source');
    const replica = await nodeOf(installation, 1, 'replica');
    const rows = await withMysql(primary, AbortSignal.timeout(statementMs), async (session) => {
      const made = new Rows(session);
      await made.create(megabytes);
      return made;
    });
    const { job } = await installation.run('manual_backup_cluster', { cluster_id: '1', storage: 'bench' });
    await archiveCatchesUp(installation);
    const replicas: number[] = [];
    let perSecond = Number.NaN;
    const work = () => sleep(writingSeconds * 1000);
    const lags = await lagDuring(installation, vault, async () => {
      ({ perSecond } = await whileWriting(primary, rows.count, clients, () =>
        withMysql(replica, AbortSignal.timeout(statementMs), (session) =>
          meanwhile(work, async () => {
            replicas.push((await readDelay(session)).lag ?? Number.NaN);
            await sleep(lagMs);
          }),
        ),
      ));
    });
    const figures = {
      ...durations(job),
      'writes per second': rounded(perSecond, 0),
      'seconds that are not stored yet, p50': rounded(percentile(lags.all, 50), 1),
      'seconds that are not stored yet, p95': rounded(percentile(lags.all, 95), 1),
      'only from binary logs, p50': rounded(percentile(lags.executed, 50), 1),
      'only from binary logs, p95': rounded(percentile(lags.executed, 95), 1),
      'lag of a replica in seconds, p50': rounded(percentile(replicas, 50), 1),
      'lag of a replica in seconds, p95': rounded(percentile(replicas, 95), 1),
    };
    console.table(figures);
    console.log(JSON.stringify({ bench: 'archive', load: loadavg()[0], figures }));
    const row = (title: string, values: readonly number[]) => [
      title,
      shown(percentile(values, 50)),
      shown(percentile(values, 95)),
    ];
    return {
      table: [
        ['seconds', 'median', 'p95'],
        row('commits that are not stored yet', lags.all),
        row('lag of a replica', replicas),
      ],
      method: `${String(clients)} clients make ${shown(perSecond)} changes per second for ${String(writingSeconds)} s.`,
    };
  });
}

/** Waits until everything that was written before is stored. */
async function archiveCatchesUp({ client }: BenchInstallation): Promise<void> {
  const begun = Date.now();
  while (Date.now() - begun < catchUpMs) {
    const [shard] = (await client.cluster('1')).shards;
    if (Date.parse(shard?.archive?.stored_until ?? '') > begun) return;
    await sleep(1000);
  }
  throw new Error('the binary logs of the shard are not archived');
}

/** Of the steps of a job, in seconds. */
const durations = ({ steps }: JobJson): Readonly<Record<string, number>> =>
  Object.fromEntries(
    steps.map(({ title, started_at: start, ended_at: end }) => [
      `backup: ${title}, s`,
      rounded((Date.parse(end ?? '') - Date.parse(start ?? '')) / 1000, 1),
    ]),
  );
