import { withMysql } from '../src/base/engines/mysql/session/connection.ts';
import { benchOf, type Size } from './backup/bench.ts';
import { createCluster, nodeOf, statementMs } from './backup/cluster.ts';
import { benchBackups, benchRestore, benchWriting } from './backup/parts.ts';
import { Report } from './backup/report.ts';
import { Rows } from './backup/rows.ts';
import { backupTargets } from './backup/targets.ts';
import type { BenchOptions } from './options.ts';
import { figureTable, roundsOf, shown, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { judge } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * Compares backups and restores of a shard with the usual programs of administrators, on the same data, in
 * one run and in sequence.
 */
const network = '127.0.23';
const addresses = {
  manager: `${network}.1`,
  machines: [11, 12, 13].map((host) => `${network}.${String(host)}`),
};
/** With the time limit of all parts in seconds. */
const sizes = {
  full: {
    megabytes: 512,
    rounds: 3,
    writingSeconds: 10,
    replaySeconds: 20,
    longestSeconds: 7200,
  },
  quick: {
    megabytes: 60,
    rounds: 1,
    writingSeconds: 3,
    replaySeconds: 5,
    longestSeconds: 780,
  },
} as const satisfies Record<string, Omit<Size, 'restSeconds'> & { readonly longestSeconds: number }>;
/** The more a disk has written, the longer it needs to recover. */
const restSecondsPerMegabyte = 15 / 4096;

const published = {
  'first backup, s': 'full backup, s',
  'its speed ÷ mysqldump with zstd': 'full backup: speed ÷ mysqldump | zstd',
  'its speed ÷ mydumper': 'full backup: speed ÷ mydumper',
  'second backup ÷ first, time': 'second backup: time ÷ first backup',
  'second backup ÷ first, bytes': 'second backup: bytes ÷ first backup',
  'restore, s': 'restore to serving, s',
  'its speed ÷ loading the dump': 'restore: speed ÷ mysql < dump',
  'its speed ÷ myloader': 'restore: speed ÷ myloader',
  'speed of replaying logs ÷ mysqlbinlog': 'replay of logs: speed ÷ mysqlbinlog | mysql',
  'writes during a backup ÷ without': 'writes during a backup ÷ without',
  'additional memory of the manager, MiB': 'manager grows, MiB',
  'additional memory of an agent, MiB': 'agent with its image process grows, MiB',
};

export async function benchBackup(options: BenchOptions): Promise<Result> {
  const usual = options.quick ? sizes.quick : sizes.full;
  const { megabytes = usual.megabytes, rounds = usual.rounds } = options;
  const size = { ...usual, megabytes, rounds, restSeconds: megabytes * restSecondsPerMegabyte };
  const report = new Report(usual.longestSeconds * 1000);
  try {
    await withWorkspace(addresses.machines, (directory) => measure(report, directory, size));
  } finally {
    // Also after an error: the figures until then are of use.
    const { figures } = report;
    const targets = judge(backupTargets, figures);
    console.table(figures);
    console.table(targets);
    console.log(JSON.stringify({ bench: 'backup', megabytes: size.megabytes, figures, targets }));
  }
  const ratio = (name: string): string => shown(report.figures[name]);
  return {
    table: figureTable(report.figures, published),
    method: `${shown(size.megabytes)} MB; ${roundsOf(size.rounds)} of backups, one restore.`,
    headline:
      `${shown(megabytes)} MB: ${ratio('full backup: speed ÷ mysqldump | zstd')} times as fast as mysqldump; ` +
      `a restore ${ratio('restore: speed ÷ mysql < dump')} times as fast as loading the dump`,
  };
}

async function measure(report: Report, directory: string, size: Size): Promise<void> {
  const installation = await BenchInstallation.start(directory, addresses);
  await createCluster(installation, 'rbr', 3);
  const primary = await nodeOf(installation, 1, 'source');
  await withMysql(primary, AbortSignal.timeout(4 * statementMs), async (session) => {
    const rows = new Rows(session);
    const base = { report, installation, directory, size, rows, primary, session };
    const bench = await benchOf(base);
    await report.part(`create ${String(size.megabytes)} MB of rows`, () =>
      bench.memory.watch('without', () => rows.create(size.megabytes)),
    );
    await report.part('first and second backup', () => benchBackups(bench));
    await report.part('writes during a backup', () => benchWriting(bench));
    await report.part('restore', () => benchRestore(bench));
    for (const [name, value] of Object.entries(bench.memory.figures)) report.note(name, value);
  });
}
