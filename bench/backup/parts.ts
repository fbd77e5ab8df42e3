import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { executedGtids } from '../../src/base/engines/mysql/replication/gtid.ts';
import { textOf, type SqlAddress, type SqlSession } from '../../src/base/engines/sql.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { percentile } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';
import { lagDuring } from './archive-lag.ts';
import { backUp, copyIn, rest, seconds, storageOf, storedMib, timedClone, type Bench } from './bench.ts';
import { secondsOf, whileWriting, writesDuring, writingIn, type Writing } from './clients.ts';
import { createCluster, nodeOf, statementMs } from './cluster.ts';
import { SuspendedBackup } from './suspended-backup.ts';

/** They write at the same time. */
const clients = 4;

async function serversOf({ installation, primary }: Bench): Promise<readonly SqlAddress[]> {
  const { shards } = await installation.client.cluster('1');
  return (shards[0]?.nodes ?? []).map(({ hostaddr, port }) => ({ ...primary, hostaddr, port }));
}

/** Replicas that still execute rows would take processor time and the disk from whatever is measured first. */
async function replicasCaughtUp(bench: Bench): Promise<void> {
  const gtids = await executedGtids(bench.session);
  for (const server of await serversOf(bench))
    await withMysql(server, AbortSignal.timeout(statementMs), (node) =>
      node.execute('DO WAIT_FOR_EXECUTED_GTID_SET(?)', [gtids]),
    );
}

async function timedBackup(bench: Bench, round: number): Promise<number> {
  await rest(bench);
  return bench.memory.watch('during', () => seconds(() => backUp(bench, round)));
}

/** Each round has a new storage. Both of its backups follow each other closely, because the speed of a machine changes. */
export async function benchBackups(bench: Bench): Promise<void> {
  const { installation, tools, replica, size, report } = bench;
  const options = await tools.optionFile('replica', replica);
  await replicasCaughtUp(bench);
  await report.noteRounds(size.rounds, async (round) => {
    await installation.run('create_backup_storage', { ...storageOf(bench, round), stype: 'LOCAL' });
    const first = await firstBackup(bench, round, options);
    return { ...first, ...(await secondBackup(bench, round, first['full backup, s'])) };
  });
  // The restores need the disk space.
  await rm(copyIn(bench.directory), { recursive: true });
  const backup = report.figures['full backup, s'] ?? Number.NaN;
  await rest(bench);
  report.note('full backup: speed ÷ mydumper', (await seconds(() => tools.mydumper(options))) / backup);
}

async function firstBackup(bench: Bench, round: number, options: string) {
  const { installation, tools, directory, memory, report } = bench;
  const copying = await timedClone(bench);
  const packing = await seconds(() => tools.pack(copyIn(directory)));
  // Later rounds begin with the rows of restic's latest backup.
  if (round === 1)
    report.note('restic: first backup of the clone, s', await seconds(() => tools.restic(copyIn(directory))));
  await rest(bench);
  const dump = await seconds(() => tools.dump(options));
  const backup = await timedBackup(bench, round);
  // Otherwise the manager starts this test at some time, and disturbs a measurement. It starts none for hours afterwards.
  if (round === 1) {
    const verify = (): Promise<unknown> => installation.run('verify_backup', { cluster_id: '1' });
    report.note('test of the backup, s', await memory.watch('during', () => seconds(verify)));
  }
  return {
    'copy that the server makes, s': copying,
    'tar | zstd of this copy, s': packing,
    'full backup, s': backup,
    'full backup, MiB': await storedMib(storageOf(bench, round).path),
    'full backup: speed ÷ clone and tar | zstd': (copying + packing) / backup,
    'full backup: speed ÷ mysqldump | zstd': dump / backup,
  };
}

async function secondBackup(bench: Bench, round: number, firstSeconds: number): Promise<Figures> {
  const { tools, rows, directory } = bench;
  const stored = async () => ({
    vault: await storedMib(storageOf(bench, round).path),
    restic: await storedMib(join(directory, 'others', 'restic')),
  });
  const before = await stored();
  await rows.change();
  await replicasCaughtUp(bench);
  const backup = await timedBackup(bench, round);
  const copying = await timedClone(bench);
  const restic = await seconds(() => tools.restic(copyIn(directory)));
  const after = await stored();
  const added = after.vault - before.vault;
  return {
    'second backup, s': backup,
    'second backup: time ÷ first backup': backup / firstSeconds,
    'second backup: bytes ÷ first backup': added / before.vault,
    'second backup: bytes ÷ restic': added / (after.restic - before.restic),
    'second backup: time ÷ clone and restic': backup / (copying + restic),
  };
}

/** Runs `work` with a session on each of the servers. */
async function withSessions(
  [first, ...others]: readonly SqlAddress[],
  work: (sessions: readonly SqlSession[]) => Promise<void>,
): Promise<void> {
  if (first === undefined) return work([]);
  await withMysql(first, AbortSignal.timeout(statementMs), (session) =>
    withSessions(others, (sessions) => work([session, ...sessions])),
  );
}

export async function benchWriting(bench: Bench): Promise<void> {
  await withSessions(await serversOf(bench), (servers) => measureWriting(bench, servers));
}

async function measureWriting(bench: Bench, servers: readonly SqlSession[]): Promise<void> {
  const { installation, primary, rows, size, agents, memory, report } = bench;
  const quiet = (): Promise<Writing> =>
    whileWriting(primary, rows.count, clients, () => sleep(size.writingSeconds * 1000));
  const backup = new SuspendedBackup(agents, servers);
  const measure = async (): Promise<void> => {
    const before = await quiet();
    const writes = await writesDuring(primary, rows.count, clients, () => backup.run(() => backUp(bench)));
    const after = await quiet();
    const during = writingIn(writes, backup.running);
    // A small backup ends before its first suspension.
    const without = backup.suspended.length === 0 ? after : writingIn(writes, backup.suspended);
    report.note('backup while clients write, s', secondsOf(backup.running));
    report.note('writes per second before the backup', before.perSecond);
    report.note('writes per second while the backup is suspended', without.perSecond);
    report.note('writes per second during the backup', during.perSecond);
    report.note('writes per second after the backup', after.perSecond);
    report.note('writes during a backup ÷ without', during.perSecond / without.perSecond);
    report.note('p99 of writes during a backup ÷ without', during.p99 / without.p99);
  };
  // The first writes are faster: the servers have no changed pages to write yet.
  await quiet();
  // Watching needs processor time too, so it lasts as long as all measurements.
  const lags = await memory.watch('during', () =>
    lagDuring(installation, storageOf(bench).path, measure, () => backup.isRunning),
  );
  report.note('seconds that are not stored yet, p95', percentile(lags.all, 95));
  report.note('seconds that are not stored yet, at most', percentile(lags.all, 100));
}

/** What other programs have loaded is deleted again, so that a restore finds empty clusters. */
export async function benchRestore(bench: Bench): Promise<void> {
  const { installation, tools, primary, rows, size, session, memory, report } = bench;
  const timedRestore = (target: number, time: string): Promise<number> =>
    memory.watch('during', () => seconds(() => restoreInto(installation, target, time)));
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
  const restore = await timedRestore(targets[0], moment);
  report.note('restore to serving, s', restore);
  report.note('restore: speed ÷ mysql < dump', mysql / restore);
  const later = await timedRestore(targets[1], new Date().toISOString());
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
