import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Catalog } from '../../../src/control/catalog/catalog.ts';
import { forgottenUntil } from '../../../src/control/catalog/logs/commit-log.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import type { MetadataDatabase } from '../../../src/control/catalog/database/database.ts';
import { forgetEndedJobs } from '../../../src/control/catalog/jobs.ts';
import { numberOf, textOf } from '../../../src/control/catalog/database/sql.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { OldDecisions } from '../../../src/control/ha/watch/forget-decisions.ts';
import { forgetHistory } from '../../../src/control/manager/retention.ts';
import { makeCluster, newMachine } from '../../support/catalog/catalog-fixtures.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';

const key = 'the key of a test';
const signal = (): AbortSignal => AbortSignal.timeout(20_000);

let server: MetadataServer;
let database: MetadataDatabase;
let catalog: Catalog;

beforeAll(async () => {
  server = await startMetadataServer();
  database = await server.database();
  catalog = new Catalog(database, key);
});
afterAll(async () => {
  await server?.stop();
});

async function insertJob(id: number, phase: 'ended' | 'forward', daysAgo: number): Promise<void> {
  const ended = phase === 'ended' ? 'UTC_TIMESTAMP(3) - INTERVAL ? DAY' : 'NULLIF(?, ?)';
  const parameters = phase === 'ended' ? [daysAgo] : [daysAgo, daysAgo];
  await database.write(async (sql) => {
    await sql.execute(
      `INSERT INTO cluster_general_job_log (id, job_type, status, job_info, user_name)
       VALUES (?, 'sample', 'done', '{}', 'test')`,
      [id],
    );
    await sql.execute(
      `INSERT INTO kluster_jobs (job_id, job_type, phase, user_name, locks, sealed_paras, paras, notes, submitted_at, ended_at)
       VALUES (?, 'sample', ?, 'test', '[]', '', '{}', '[]', UTC_TIMESTAMP(3) - INTERVAL 1000 DAY, ${ended})`,
      [id, phase, ...parameters],
    );
    await sql.execute(
      "INSERT INTO kluster_job_events (job_id, sequence, at, event) VALUES (?, 1, UTC_TIMESTAMP(3), '{}')",
      [id],
    );
    await sql.execute(
      "INSERT INTO kluster_job_steps (job_id, path, position, title, weight, state) VALUES (?, 'a', 0, 'a', 1, 'done')",
      [id],
    );
  });
}

const left = (table: string, column: string): Promise<readonly number[]> =>
  database.read((sql) =>
    sql.rows(`SELECT ${column} AS id FROM ${table} ORDER BY ${column}`, [], (row) => numberOf(row, 'id')),
  );

it('the pause after a test restore ends with the next backup of its cluster', async () => {
  const jobs = [
    [9001, 'manual_backup_cluster', 1, 3],
    [9002, 'verify_backup', 1, 2],
    [9003, 'verify_backup', 2, 2],
    [9004, 'manual_backup_cluster', 2, 1],
    [9005, 'verify_backup', 3, 7],
  ] as const;
  const paused = await database.write(async (sql) => {
    for (const [id, type, cluster, hoursAgo] of jobs) {
      await sql.execute("INSERT INTO cluster_general_job_log (id, job_type, job_info) VALUES (?, ?, '{}')", [
        id,
        type,
      ]);
      await sql.execute(
        `INSERT INTO kluster_jobs (job_id, job_type, phase, user_name, locks, sealed_paras, paras, notes, submitted_at, ended_at)
         VALUES (?, ?, 'ended', 'test', '[]', '', ?, '[]', UTC_TIMESTAMP(3) - INTERVAL ? HOUR, submitted_at)`,
        [id, type, JSON.stringify({ cluster_id: cluster }), hoursAgo],
      );
      if (type === 'manual_backup_cluster')
        await sql.execute(
          `INSERT INTO kluster_backups (job_id, cluster_id, cluster_name, nick_name, storage, taken_at, images)
           VALUES (?, ?, '', '', 'local', UTC_TIMESTAMP() - INTERVAL 1 DAY, '[]')`,
          [id, cluster],
        );
    }
    const found = await catalog.backups.trialsSince(sql, 6);
    await sql.execute('DELETE FROM kluster_backups');
    await sql.execute('DELETE FROM kluster_jobs WHERE job_id > 9000');
    await sql.execute('DELETE FROM cluster_general_job_log WHERE id > 9000');
    return found;
  });
  expect([...paused]).toEqual([1]);
});

it('old alarms are deleted once they are closed, and old messages about them', async () => {
  await database.write(async (sql) => {
    for (const [id, problem, daysAgo] of [
      [1, null, 91],
      [2, 'machine:lost', 91],
      [3, null, 89],
    ] as const) {
      await sql.execute(
        `INSERT INTO cluster_alarm_info (id, alarm_type, status, open_problem, occur_timestamp)
         VALUES (?, 'sample', 'handled', ?, NOW(6) - INTERVAL ? DAY)`,
        [id, problem, daysAgo],
      );
      await sql.execute(
        'INSERT INTO cluster_alarm_push_log (id, create_at) VALUES (?, UNIX_TIMESTAMP(NOW(6) - INTERVAL ? DAY))',
        [id, daysAgo],
      );
    }
    await catalog.alarms.forget(sql, 90);
  });
  expect(await left('cluster_alarm_info', 'id')).toEqual([2, 3]);
  expect(await left('cluster_alarm_push_log', 'id')).toEqual([3]);
});

it('the last snapshot of the topology before the kept time stays, because later states begin with it', async () => {
  const at = (daysAgo: number) => new Date(Date.now() - daysAgo * 86_400_000);
  const topology = { machines: [], clusters: [] };
  await database.write(async (sql) => {
    for (const daysAgo of [50, 40]) await catalog.topologySnapshots.add(sql, { at: at(daysAgo), topology });
    await catalog.topologySnapshots.forget(sql, 30);
    await catalog.topologySnapshots.forget(sql, 30);
  });
  const latest = (moment: Date) => database.read((sql) => catalog.topologySnapshots.latest(sql, moment));
  expect(await latest(at(0))).toMatchObject({ topology });
  expect(await latest(at(45))).toBeUndefined();
});

describe('old jobs', () => {
  it('are deleted with all their records, oldest first; unfinished ones stay', async () => {
    await insertJob(1, 'ended', 200);
    await insertJob(2, 'forward', 200);
    await insertJob(3, 'ended', 91);
    await insertJob(4, 'ended', 89);
    // The backup of a shard, which only existing programs see as a job.
    await database.write((sql) =>
      sql.execute(
        `INSERT INTO cluster_general_job_log (id, related_id, job_type, status, when_ended)
         VALUES (5, '1', 'shard_coldbackup', 'done', UTC_TIMESTAMP(6) - INTERVAL 91 DAY)`,
      ),
    );
    const forget = (limit: number) => database.write((sql) => forgetEndedJobs(sql, { days: 90, limit }));
    expect(await forget(1)).toBe(1);
    expect(await left('kluster_jobs', 'job_id')).toEqual([2, 3, 4]);
    expect(await forget(10)).toBe(1);
    expect(await forget(10)).toBe(0);
    for (const [table, column] of [
      ['kluster_jobs', 'job_id'],
      ['kluster_job_events', 'job_id'],
      ['kluster_job_steps', 'job_id'],
      ['cluster_general_job_log', 'id'],
    ] as const) {
      expect(await left(table, column), table).toEqual([2, 4]);
    }
  });
});

it('what jobs and failovers leave in other tables is deleted too, also after parts of a day', async () => {
  const tables = {
    rbr_consfailover: 'timestamp',
    cluster_coldbackups: 'end_ts',
    table_move_jobs: 'when_started',
  };
  for (const [table, column] of Object.entries(tables))
    await database.write((sql) =>
      sql.execute(
        `INSERT INTO ${table} (id, ${column}) VALUES (101, NOW() - INTERVAL 8 HOUR), (102, NOW() - INTERVAL 5 HOUR)`,
      ),
    );
  await forgetHistory(
    catalog,
    { jobDays: 0.25, eventDays: 0.25, alarmDays: 0.25, auditDays: 0.25 },
    signal(),
  );
  for (const table of Object.keys(tables)) expect(await left(table, 'id'), table).toEqual([102]);
});

describe('old decisions of compute nodes', () => {
  const needs = { keptSeconds: 3600, unarchivedSeconds: null };

  /** A cluster whose shard uses the server of this test as its primary. */
  async function cluster(name: string, primary: 'here' | 'nowhere') {
    const host = primary === 'here' ? server.hostaddr : '127.0.3.8';
    for (const machineType of ['storage', 'computer'] as const)
      await database.write((sql) =>
        catalog.machines.insert(sql, newMachine({ hostaddr: host, machineType })),
      );
    const made = await makeCluster(catalog, { host, haMode: 'rbr', name });
    const { user, password } = server.options('');
    await database.write(async (sql) => {
      await catalog.credentials.put(sql, clusterScope(made.id), 'management', { user, password });
      if (primary === 'nowhere') return;
      await sql.execute(
        "UPDATE shard_nodes SET port = ? WHERE db_cluster_id = ? AND member_state = 'source'",
        [server.port, made.id],
      );
    });
    const [comp] = await database.read((sql) => catalog.computeNodes.list(sql, { clusterId: made.id }));
    if (comp === undefined) throw new Error('no compute node');
    const decide = (number: number, decision: 'commit' | 'abort', daysAgo: number) =>
      database.write((sql) =>
        sql.execute(
          `INSERT INTO commit_log_${name} (comp_node_id, txn_id, next_txn_cmd, prepare_ts)
           VALUES (?, ?, ?, CURRENT_TIMESTAMP - INTERVAL ? DAY)`,
          [comp.id, (BigInt(number) << 32n) + 1n, decision, daysAgo],
        ),
      );
    const decided = () =>
      database.read((sql) =>
        sql.rows(`SELECT txn_id >> 32 AS number FROM commit_log_${name} ORDER BY txn_id`, [], (row) =>
          Number(textOf(row, 'number')),
        ),
      );
    return { made, comp, decide, decided };
  }

  it('to commit are forgotten when no branch of the transaction is prepared any more', async () => {
    const { made, comp, decide, decided } = await cluster('remembers', 'here');
    await decide(1, 'commit', 30);
    await decide(2, 'commit', 30);
    await decide(3, 'abort', 30);
    await decide(4, 'commit', 8);
    await decide(5, 'commit', 6);
    const branch = `'${String(comp.id)}-2-1'`;
    const address = { ...server.options(server.currentDatabase) };
    const xa = (...statements: readonly string[]) =>
      withMysql(address, signal(), async (session) => {
        for (const statement of statements) await session.query(statement);
      });
    await xa('CREATE TABLE branches (id INT PRIMARY KEY)');
    await xa(
      `XA START ${branch}`,
      'INSERT INTO branches VALUES (1)',
      `XA END ${branch}`,
      `XA PREPARE ${branch}`,
    );
    const old = new OldDecisions(catalog, made);
    const forget = () => old.round(needs, signal());
    expect([await forget(), await forget()]).toEqual([0, 2]);
    expect(await decided()).toEqual([2, 3, 5]);
    await xa(`XA COMMIT ${branch}`);
    expect([await forget(), await forget()]).toEqual([0, 1]);
    // The compute node does not answer, so it may still ask for these.
    expect(await decided()).toEqual([3, 5]);

    // More than any limit per round, beside a closed commit gate.
    await xa(
      'SET SESSION cte_max_recursion_depth = 200000',
      `INSERT INTO commit_log_remembers (comp_node_id, txn_id, next_txn_cmd, prepare_ts)
         WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 120000)
         SELECT ${String(comp.id)}, i, 'commit', NOW() - INTERVAL 9 DAY FROM n`,
    );
    await database.read(async (sql) => {
      await sql.rows(
        'SELECT 1 FROM commit_log_remembers FORCE INDEX (PRIMARY) WHERE id >= 9223372036854775807 FOR SHARE',
        [],
        () => null,
      );
      expect(await forget()).toBe(120_000);
    });
    expect(await decided()).toEqual([3, 5]);
    expect(await database.administer((session) => forgottenUntil(session, 'remembers'))).toBeGreaterThan(0);
  });

  it('stay while a shard does not answer', async () => {
    const { made, decide, decided } = await cluster('unreachable', 'nowhere');
    await decide(1, 'commit', 30);
    await expect(new OldDecisions(catalog, made).round(needs, signal())).rejects.toThrow(/connect/);
    expect(await decided()).toEqual([1]);
  });
});
