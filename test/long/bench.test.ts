import { describe, expect, it } from 'vitest';
import { backupTargets } from '../../bench/backup/targets.ts';
import { benchFigures, few, longestBenchMs, positive } from '../support/bench-figures.ts';

describe('npm run bench', { timeout: longestBenchMs }, () => {
  it('backup: compares backups and restores with other programs', async () => {
    expect(await benchFigures('backup')).toMatchObject({
      bench: 'backup',
      figures: {
        'full backup: speed ÷ mysqldump | zstd': positive,
        'second backup: time ÷ clone and restic': positive,
        'restore: speed ÷ myloader': positive,
        'replay of logs: speed ÷ mysqlbinlog | mysql': positive,
      },
      targets: Object.keys(backupTargets).map(() => ({ reached: expect.any(Number) as number })),
    });
  });

  it('maintenance: writers through HAProxy lose nothing in a reboot, a healing and the loss of a second machine', async () => {
    expect(await benchFigures('maintenance')).toMatchObject({
      bench: 'maintenance',
      figures: { acknowledged: positive, lost: 0, whole: 3 },
    });
  });

  it('standby: measures the lag, the cost for the primary, a switch and a promotion', async () => {
    expect(await benchFigures('standby')).toMatchObject({
      bench: 'standby',
      figures: {
        'lag, p95, ms': positive,
        'highest rate ÷ without a standby': positive,
        'longest pause of a switch, ms': positive,
        'from the promotion to the first write, ms': positive,
        'lost or repeated writes': 0,
      },
    });
  });

  it('import: compares the copy with pg_dump, and measures lag, pauses and memory', async () => {
    expect(await benchFigures('import')).toMatchObject({
      bench: 'import',
      figures: {
        'speed of the copy ÷ pg_dump | psql': positive,
        'lag, p95, ms': positive,
        'pause of the cut-over, ms': positive,
        'pause of the return, ms': positive,
        'lost or repeated writes': 0,
      },
    });
  });

  it('scale: measures the cost and delay of health checks, and compares them with the targets', async () => {
    // The number of exits found in time depends on the load of the machine, so it is not checked.
    const seen = { exits: 3 };
    const window = { agentsListenedTo: 50, unknownStatements: [], managerCpuPercent: positive };
    expect(await benchFigures('scale')).toMatchObject({
      bench: 'scale',
      agents: 50,
      nodes: 500,
      steady: { ...window, managerRssMib: positive, routine: { checks: positive } },
      disturbed: { ...window, urgent: { checks: positive } },
      // Would be all shards if the simulated servers lacked an answer.
      unhealthy: few,
      exitTo: { check: seen, diagnosis: seen },
      target: { met: expect.any(Boolean) },
    });
  });

  it('cluster: times a cluster by phase, and the engines alone', async () => {
    expect(await benchFigures('cluster')).toMatchObject({
      bench: 'cluster',
      rounds: 1,
      milliseconds: {
        'create no_rep 1×1': { whole: positive, 'storage nodes started': positive },
        'delete no_rep 1×1': { whole: positive, 'nodes removed': positive },
        'engines alone, at once': { initialise: positive, start: positive },
      },
      ratios: { atOnce: positive },
    });
  });

  it('fleet: counts statements and connections, and compares failovers', async () => {
    expect(await benchFigures('fleet')).toMatchObject({
      bench: 'fleet',
      figures: {
        'metadata statements a second: each idle compute node': positive,
        'failover beside backups and a flood ÷ alone': positive,
      },
    });
  });

  it('tables: times the jobs, whose results have all rows', async () => {
    expect(await benchFigures('tables')).toMatchObject({
      bench: 'tables',
      figures: { restore: positive, 'list for the console': positive },
    });
  });

  it('failover: measures the write outage during a switchover and a failover, without lost rows', async () => {
    const seen = { rounds: 1, p50: positive, max: positive, lost: 0 };
    const session = { ...seen, hung: 0, broken: 0 };
    expect(await benchFigures('failover')).toMatchObject({
      bench: 'failover',
      figures: {
        'rbr, planned switchover, through a compute node': session,
        'rbr, planned switchover, directly': seen,
        'rbr, kill -9, through a compute node': session,
        'rbr, kill -9, directly': seen,
      },
      lostInTheEnd: 0,
      unfinished: [],
    });
  });

  it('compute: compares a compute node with MySQL, mysql_fdw and PostgreSQL', async () => {
    expect(await benchFigures('compute')).toMatchObject({
      bench: 'compute',
      ratios: {
        singleReads: { mysql: positive, mysql_fdw: positive, postgres: positive },
        bulkInserts: { mysql: positive, mysql_fdw: positive, postgres: positive },
        'pgbench TPC-B-like': { postgres: positive },
      },
      targets: Array.from({ length: 4 }, () => ({ reached: positive })),
    });
  });

  it('oltp: compares a compute node with its shard', async () => {
    expect(await benchFigures('oltp')).toMatchObject({
      bench: 'oltp',
      figures: {
        'oltp_point_select, 2 threads: compute ÷ shard': positive,
        'oltp_write_only, 2 threads: shard ÷ by hand': positive,
      },
    });
  });

  it('distributed: runs TPC-C, TPC-H, lookups and transfers beside PostgreSQL', async () => {
    expect(await benchFigures('distributed')).toMatchObject({
      figures: {
        'tpmC: PostgreSQL': positive,
        'tpmC: Kluster': positive,
        'statements on the shards for each transaction': positive,
        'time ÷ PostgreSQL, geometric mean: Kluster': positive,
        'refused: Kluster': 0,
        'different: Kluster': 0,
        'lookups per second: many partitions': positive,
        'two shards ÷ one: Kluster': positive,
      },
    });
  });

  it('shards: compares clusters whose shards have a CPU limit', async () => {
    expect(await benchFigures('shards')).toMatchObject({
      figures: { 'lookups per second: 4 shards ÷ 1 shard': positive, 'tpmC: 4 shards': positive },
    });
  });

  it('foreign-keys: compares keys between shards with those of a shard', async () => {
    expect(await benchFigures('foreign-keys')).toMatchObject({
      figures: { 'insert one row: ÷ within a shard': positive },
    });
  });

  it('layouts: compares columns with plain ones', async () => {
    expect(await benchFigures('layouts')).toMatchObject({
      figures: { 'sum of products': positive, 'search a packed column': positive },
    });
  });

  it('schema: builds indexes and creates tables beside PostgreSQL', async () => {
    expect(await benchFigures('schema')).toMatchObject({
      figures: {
        'their size, MiB: ratio': positive,
        'memory: ten times the rows ÷ before, MiB: ratio': positive,
      },
    });
  });

  it('tenants: runs an application on distributed tables with every default', async () => {
    expect(await benchFigures('tenants')).toMatchObject({
      figures: {
        'delete a tenant by cascade: Kluster': positive,
        'insert with a global key ÷ without, 2 shards': positive,
      },
    });
  });

  it('replicas: compares three nodes with the primary alone', async () => {
    expect(await benchFigures('replicas')).toMatchObject({ figures: { 'any: ÷ primary': positive } });
  });

  it('statements: compares pgbench with and without statistics', async () => {
    expect(await benchFigures('statements')).toMatchObject({
      figures: { 'TPC-B-like, both: ÷ off': positive },
    });
  });

  it('migrations: changes a table beside writers, and loses no write', async () => {
    expect(await benchFigures('migrations')).toMatchObject({
      figures: {
        'Kluster, 3,000 rows: drop a column, wait': positive,
        'PostgreSQL, 3,000 rows: drop a column, time': positive,
        'Kluster, 3,000 rows: lost writes': 0,
      },
    });
  });

  it('everyday: compares statements on indexed tables with PostgreSQL', async () => {
    expect(await benchFigures('everyday')).toMatchObject({
      figures: {
        'time ÷ PostgreSQL, geometric mean': positive,
        'different answers': 0,
        'lookup among 13 indexes ÷ PostgreSQL': positive,
        'cost of indexes ÷ that in PostgreSQL': positive,
        'memory of a session, MiB': positive,
      },
    });
  });

  it('consistent-reads: compares the ways to read two shards', async () => {
    expect(await benchFigures('consistent-reads')).toMatchObject({
      figures: {
        'consistent_reads: reads per second': positive,
        'consistent_reads: wrong sums per second': 0,
      },
    });
  });

  it('sessions: opens many, and kills their compute node', async () => {
    expect(await benchFigures('sessions')).toMatchObject({
      figures: { 'after a kill of the compute node: all clients have read, ms': positive },
    });
  });
});
