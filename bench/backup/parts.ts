import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withMysql } from '../../src/engines/mysql/connection.ts';
import { executedGtids } from '../../src/engines/mysql/gtid.ts';
import { textOf, type SqlSession } from '../../src/engines/sql.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { percentile } from '../support/statistics.ts';
import { lagDuring } from './archive-lag.ts';
import { backUp, clone, copyIn, seconds, storedMib, vaultOf, type Bench } from './bench.ts';
import { whileWriting, type Writing } from './clients.ts';
import { createCluster, nodeOf, statementMs } from './cluster.ts';
import { memoryDuring } from './memory.ts';

/** They write at the same time. */
const clients = 4;

/** Replicas that still execute rows would take processor time and the disk from whatever is measured first. */
async function replicasCaughtUp({ installation, session, primary }: Bench): Promise<void> {
  const gtids = await executedGtids(session);
  const { shards } = await installation.client.cluster('1');
  for (const { hostaddr, port } of shards[0]?.nodes ?? [])
    await withMysql({ ...primary, hostaddr, port }, AbortSignal.timeout(statementMs), (node) =>
      node.execute('DO WAIT_FOR_EXECUTED_GTID_SET(?)', [gtids]),
    );
}

export async function benchFull(bench: Bench): Promise<void> {
  const { tools, replica, pids, directory, report } = bench;
  const options = await tools.optionFile('replica', replica);
  // The manager's first job of a kind needs memory that it keeps, whatever the size of the data.
  await bench.installation.run('manual_backup_cluster', { cluster_id: '-1', storage: 'other' });
  await replicasCaughtUp(bench);
  const copying = await seconds(() => clone(bench));
  report.note('copy that the server makes, s', copying);
  const packing = await seconds(() => tools.pack(copyIn(directory)));
  report.note('tar | zstd of this copy, s', packing);
  const { result: backup, growth, storing } = await memoryDuring(pids, () => seconds(() => backUp(bench)));
  const [manager = 0, ...agents] = growth;
  report.note('full backup, s', backup);
  report.note('full backup, MiB', await storedMib(vaultOf(directory)));
  report.note('full backup: speed ÷ clone and tar | zstd', (copying + packing) / backup);
  report.note('manager grows, MiB', manager);
  report.note('agent grows, MiB', Math.max(...agents));
  report.note('process that stores a copy, MiB', storing);
  report.note('full backup: speed ÷ mysqldump | zstd', (await seconds(() => tools.dump(options))) / backup);
  report.note('full backup: speed ÷ mydumper', (await seconds(() => tools.mydumper(options))) / backup);
}

export async function benchSecond(bench: Bench): Promise<void> {
  const { tools, rows, directory, report } = bench;
  const first = report.figures['full backup, s'] ?? Number.NaN;
  const vault = vaultOf(directory);
  const repository = join(directory, 'others', 'restic');
  const firstRestic = await seconds(() => tools.restic(copyIn(directory)));
  report.note('restic: first backup of the clone, s', firstRestic);
  const before = { vault: await storedMib(vault), restic: await storedMib(repository) };
  await rows.change();
  await replicasCaughtUp(bench);
  const copying = await seconds(() => clone(bench));
  const restic = await seconds(() => tools.restic(copyIn(directory)));
  const backup = await seconds(() => backUp(bench));
  const added = {
    vault: (await storedMib(vault)) - before.vault,
    restic: (await storedMib(repository)) - before.restic,
  };
  report.note('second backup, s', backup);
  report.note('second backup: time ÷ first backup', backup / first);
  report.note('second backup: bytes ÷ first backup', added.vault / before.vault);
  report.note('second backup: bytes ÷ restic', added.vault / added.restic);
  report.note('second backup: time ÷ clone and restic', backup / (copying + restic));
}

export async function benchWriting(bench: Bench): Promise<void> {
  const { installation, primary, rows, size, directory, report } = bench;
  const quiet = (): Promise<Writing> =>
    whileWriting(primary, rows.count, clients, () => sleep(size.writingSeconds * 1000));
  const before = await quiet();
  let during = before;
  const lags = await lagDuring(installation, vaultOf(directory), async () => {
    during = await whileWriting(primary, rows.count, clients, () => backUp(bench));
  });
  report.note('seconds that are not stored yet, p95', percentile(lags.all, 95));
  const after = await quiet();
  report.note(
    'writes during a backup ÷ without',
    (2 * during.perSecond) / (before.perSecond + after.perSecond),
  );
  report.note('p99 of writes during a backup ÷ without', (2 * during.p99) / (before.p99 + after.p99));
}

/** What other programs have loaded is deleted again, so that a restore finds empty clusters. */
export async function benchRestore(bench: Bench): Promise<void> {
  const { installation, tools, primary, rows, size, session, report } = bench;
  const targets = [2, 3] as const;
  for (const _ of targets) await createCluster(installation, 'no_rep', 1);
  const empty = await nodeOf(installation, targets[0], 'source');
  const options = await tools.optionFile('loaded', empty);
  const mysql = await seconds(() => tools.load(options));
  await withMysql(empty, AbortSignal.timeout(statementMs), (target) => target.query('DROP DATABASE bench'));

  // Like the dumps, the first restore needs no logs.
  await replicasCaughtUp(bench);
  await backUp(bench);
  const moment = new Date().toISOString();
  await session.query('FLUSH BINARY LOGS');
  const { perSecond } = await whileWriting(primary, rows.count, clients, () =>
    sleep(size.replaySeconds * 1000),
  );
  report.note('transactions replayed', perSecond * size.replaySeconds);
  const logs = await newestLogs(session);
  await replicasCaughtUp(bench);
  const restore = await seconds(() => restoreInto(installation, targets[0], moment));
  report.note('restore to serving, s', restore);
  report.note('restore: speed ÷ mysql < dump', mysql / restore);
  const later = await seconds(() => restoreInto(installation, targets[1], new Date().toISOString()));
  const replay = Math.max(later - restore, 0.1);
  report.note('replay of logs, s', replay);
  const mysqlbinlog = await seconds(() => tools.replay(options, logs));
  report.note('replay of logs: speed ÷ mysqlbinlog | mysql', mysqlbinlog / replay);

  await withMysql(empty, AbortSignal.timeout(statementMs), (target) => target.query('DROP DATABASE bench'));
  const myloader = await seconds(() => tools.myloader(options));
  report.note('restore: speed ÷ myloader', myloader / restore);
}

async function restoreInto(installation: BenchInstallation, target: number, time: string): Promise<void> {
  const paras = { src_cluster_id: '1', dst_cluster_id: String(target), restore_time: time };
  await installation.run('cluster_restore', paras);
}

/** The current log, with everything since the last flush. */
async function newestLogs(session: SqlSession): Promise<readonly string[]> {
  const [base] = await session.rows('SELECT @@log_bin_basename AS value');
  const logs = await session.rows('SHOW BINARY LOGS');
  const newest = logs.at(-1);
  if (base === undefined || newest === undefined) throw new Error('the server has no binary logs');
  return [join(dirname(textOf(base, 'value')), textOf(newest, 'Log_name'))];
}
