import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { installOlderMysql, mysqlOfTests, olderVersions } from '../scripts/setup/older-mysql.ts';
import { findMysql, type MysqlInstallation } from '../src/base/engines/installation/installation.ts';
import { withPostgres } from '../src/base/engines/postgres/connection.ts';
import { numberOf } from '../src/base/engines/sql.ts';
import { ComputeTarget } from './failover/targets.ts';
import { Writer } from './failover/writer.ts';
import type { BenchOptions } from './options.ts';
import { medianAndHighest, roundsOf, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { withWorkspace } from './support/workspace.ts';

/** Measures the longest pause of one writer for each shard, while update_cluster takes a cluster from MySQL 8.4 to the newest. */
const network = '127.0.147';
const machines = [11, 12, 13].map((host) => `${network}.${String(host)}`);
const login = { user: 'abc', password: 'An0ther-Secret' };
const defaultRounds = 3;
const shards = 2;
const patienceMs = 60_000;

interface ShardFigures {
  readonly pauseMs: number;
  readonly failed: number;
  readonly lost: number;
}

interface Round {
  readonly seconds: number;
  readonly shards: readonly ShardFigures[];
}

export async function benchUpdate(options: BenchOptions): Promise<Result> {
  const count = options.rounds ?? (options.quick ? 1 : defaultRounds);
  await installOlderMysql();
  const versions = { older: await mysqlOfTests(olderVersions.older), newer: await findMysql() };
  const modes = options.haMode === undefined ? (options.quick ? ['rbr'] : ['rbr', 'mgr']) : [options.haMode];
  const figures: Record<string, Round[]> = {};
  for (const haMode of modes) {
    const rounds: Round[] = [];
    while (rounds.length < count) rounds.push(await measure(haMode, versions));
    figures[haMode] = rounds;
  }
  console.log(JSON.stringify({ bench: 'update', figures }));
  const rows = Object.entries(figures).map(([haMode, rounds]) => {
    const all = rounds.flatMap((round) => round.shards);
    const sum = (name: 'failed' | 'lost'): number => all.reduce((total, shard) => total + shard[name], 0);
    const [pauses, seconds] = [all.map(({ pauseMs }) => pauseMs), rounds.map((round) => round.seconds)];
    return { haMode, pause: medianAndHighest(pauses), failed: sum('failed'), lost: sum('lost'), seconds };
  });
  return {
    table: [
      ['shards', 'longest pause of a shard, ms', 'failed writes', 'lost writes', 'whole update, s'],
      ...rows.map((row) => [
        row.haMode,
        row.pause,
        String(row.failed),
        String(row.lost),
        medianAndHighest(row.seconds),
      ]),
    ],
    method: `From MySQL ${versions.older.version} to ${versions.newer.version}; median (highest) of ${roundsOf(count)}.`,
    faults: rows.filter(({ lost }) => lost > 0).map(({ haMode }) => `${haMode} has lost acknowledged writes`),
  };
}

function measure(
  haMode: string,
  versions: Readonly<Record<'older' | 'newer', MysqlInstallation>>,
): Promise<Round> {
  return withWorkspace(machines, async (directory) => {
    const mysqlDirectory = join(directory, 'mysql');
    const install = ({ directory: place, version }: MysqlInstallation) =>
      symlink(place, join(mysqlDirectory, `mysql-${version}`));
    await mkdir(mysqlDirectory);
    await install(versions.older);
    const installation = await BenchInstallation.start(directory, {
      manager: `${network}.1`,
      machines,
      mysqlDirectory,
    });
    const shape = { ha_mode: haMode, shards: String(shards), nodes: '3', comps: '1' };
    await installation.run('create_cluster', { ...shape, computer_password: login.password });
    await install(versions.newer);
    return underLoad(installation);
  });
}

async function underLoad(installation: BenchInstallation): Promise<Round> {
  const cluster = await installation.client.cluster('1');
  const [comp] = cluster.comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  const at = { hostaddr: comp.hostaddr, port: comp.port, ...login };
  const query = (sql: string) =>
    withPostgres(at, AbortSignal.timeout(patienceMs), (session) => session.query(sql));
  const writers = new Map<string, Writer>();
  for (const { shard_id: id } of cluster.shards) {
    const table = `audit_${String(id)}`;
    await query(`CREATE TABLE ${table} (id int PRIMARY KEY) WITH (shard = ${String(id)})`);
    writers.set(
      table,
      new Writer(new ComputeTarget(at, (row) => `INSERT INTO ${table} VALUES (${String(row)})`), 1),
    );
  }
  const untilWritten = () =>
    Promise.all([...writers.values()].map((writer) => writer.untilWritten(patienceMs)));
  let began = 0;
  let wallMs = 0;
  try {
    await untilWritten();
    began = performance.now();
    ({ wallMs } = await installation.run('update_cluster', { cluster_id: '1', mysql_version: 'newest' }));
    await untilWritten();
  } finally {
    for (const writer of writers.values()) await writer.stop();
  }
  const figures: ShardFigures[] = [];
  for (const [table, writer] of writers) {
    const present = new Set((await query(`SELECT id FROM ${table}`)).map((row) => numberOf(row, 'id')));
    const lost = writer.acknowledged.filter((id) => !present.has(id)).length;
    figures.push({ pauseMs: writer.longestGapMs(began), failed: writer.failed, lost });
  }
  return { seconds: wallMs / 1000, shards: figures };
}
