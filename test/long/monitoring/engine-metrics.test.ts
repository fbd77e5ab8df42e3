import { readFile, stat } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { figures } from '../../../src/base/core/figures.ts';
import type { HostPort } from '../../../src/base/core/model.ts';
import { CatalogProbe, type ProbedShard } from '../../support/catalog/catalog-probe.ts';
import { eventually } from '../../support/agent-fixture.ts';
import { Metrics } from '../../support/api/metrics.ts';
import { TestInstallation } from '../../support/installation.ts';
import { metricNamesIn, monitoringQueries } from '../../support/api/metric-names.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let installation: TestInstallation;
let probe: CatalogProbe;
let clusterId: number;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.88', machines: 3 });
  probe = await CatalogProbe.open(installation.home);
  const order = { ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1', dbcfg: '1', fullsync_level: '1' };
  const { attachment } = await installation.done('create_cluster', order);
  clusterId = Number(attachment?.['cluster_id']);
});
afterAll(async () => {
  await probe?.close();
  await installation.close();
});

async function shard(): Promise<ProbedShard> {
  const [only] = (await probe.cluster(clusterId)).shards;
  if (only === undefined) throw new Error('the cluster has no shard');
  return only;
}

async function replicaOf({ replicas: [replica] }: ProbedShard) {
  if (replica === undefined) throw new Error('the shard has no replica');
  return replica;
}

const storageMetrics = ({ hostaddr, port }: HostPort) => Metrics.at(hostaddr, port + 1);

/** The metrics in the usual dashboard and rules for mysqld_exporter, as far as MySQL 8.4 has them. */
const mysqlNames =
  `mysql_up mysql_global_status_uptime mysql_global_status_queries mysql_global_status_questions
  mysql_global_status_threads_connected mysql_global_status_threads_running mysql_global_status_max_used_connections
  mysql_global_status_aborted_clients mysql_global_status_slow_queries mysql_global_status_commands_total
  mysql_global_status_handlers_total mysql_global_status_buffer_pool_pages mysql_global_status_innodb_page_size
  mysql_global_status_bytes_received mysql_global_status_bytes_sent mysql_global_status_created_tmp_disk_tables
  mysql_global_status_innodb_num_open_files mysql_global_status_open_tables mysql_global_status_innodb_log_waits
  mysql_global_status_select_full_join mysql_global_status_sort_merge_passes mysql_global_status_table_locks_waited
  mysql_global_status_table_open_cache_misses mysql_global_variables_innodb_buffer_pool_size
  mysql_global_variables_max_connections mysql_global_variables_open_files_limit
  mysql_global_variables_thread_cache_size mysql_info_schema_processlist_threads`.split(/\s+/);

/**
 * The metrics in the usual dashboard and rules for postgres_exporter, except replication, which compute nodes
 * do not have.
 */
const postgresNames =
  `pg_up pg_stat_database_xact_commit pg_stat_database_xact_rollback pg_stat_database_blks_hit
  pg_stat_database_blks_read pg_stat_database_tup_fetched pg_stat_database_tup_inserted pg_stat_database_deadlocks
  pg_stat_database_conflicts pg_stat_database_numbackends pg_stat_bgwriter_buffers_alloc_total
  pg_stat_bgwriter_buffers_clean_total pg_settings_max_connections pg_settings_shared_buffers_bytes
  pg_settings_max_locks_per_transaction pg_stat_activity_count pg_locks_count
  pg_postmaster_start_time_seconds pg_database_size_bytes`.split(/\s+/);

const missing = (wanted: readonly string[], { names }: Metrics): readonly string[] =>
  wanted.filter((name) => !names.has(name));

describe('a storage node', () => {
  test('serves the metrics for dashboards of mysqld_exporter', async () => {
    const { primary } = await shard();
    const metrics = await storageMetrics(primary);
    expect(missing(mysqlNames, metrics)).toEqual([]);
    const [up] = metrics.samples('mysql_up');
    expect(up).toEqual({
      labels: {
        cluster: expect.stringMatching(/^cluster_/) as string,
        shard: 'shard_1',
        node: `${primary.hostaddr}:${String(primary.port)}`,
      },
      value: 1,
    });
    expect(metrics.samples('mysql_exporter_collector_success').map(({ value }) => value)).not.toContain(0);
  });

  test('serves its role in the shard and its replication lag', async () => {
    const found = await shard();
    const { primary } = found;
    const replica = await replicaOf(found);
    const role = async (node: HostPort) =>
      (await storageMetrics(node)).samples('kluster_storage_node_role').map(({ labels }) => labels['role']);
    expect(await role(primary)).toEqual(['source']);
    expect(await role(replica)).toEqual(['replica']);
    expect((await storageMetrics(primary)).names).not.toContain('kluster_replica_lag_seconds');

    await probe.onStorage(primary, async (session) => {
      await session.query('CREATE DATABASE kept');
      await session.query('CREATE TABLE kept.writes (id INT PRIMARY KEY AUTO_INCREMENT)');
    });
    const lag = async () => (await storageMetrics(replica)).value('kluster_replica_lag_seconds');
    await eventually('the replica has everything', async () => ((await lag()) === 0 ? true : undefined));
    await probe.onStorage(replica, async (session) => {
      await session.query('LOCK TABLES kept.writes READ');
      await probe.onStorage(primary, (other) => other.query('INSERT INTO kept.writes VALUES ()'));
      await eventually('the replica is behind', async () => (((await lag()) ?? 0) > 1 ? true : undefined));
    });
    await eventually('it has caught up', async () => ((await lag()) === 0 ? true : undefined));
    const status = await storageMetrics(replica);
    expect(status.value('mysql_slave_status_slave_io_running')).toBe(1);
    expect(status.value('mysql_slave_status_slave_sql_running')).toBe(1);
    expect(status.value('mysql_slave_status_seconds_behind_master')).toBe(0);
  });

  test('that hangs or is stopped is soon reported as down', async () => {
    const replica = await replicaOf(await shard());
    const { shards } = await installation.client.cluster(String(clusterId));
    const pid = shards[0]?.nodes.find(({ port }) => port === replica.port)?.pid;
    if (typeof pid !== 'number') throw new Error('the replica has no process');
    process.kill(pid, 'SIGSTOP');
    try {
      const start = performance.now();
      await eventually('it does not answer', async () =>
        (await storageMetrics(replica)).value('mysql_up') === 0 ? true : undefined,
      );
      expect(performance.now() - start).toBeLessThan(9000);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await eventually('it answers', async () =>
      (await storageMetrics(replica)).value('mysql_up') === 1 ? true : undefined,
    );
    const control = (verb: string) =>
      installation.done('control_instance', {
        hostaddr: replica.hostaddr,
        port: String(replica.port),
        control: verb,
      });
    await control('stop');
    expect((await storageMetrics(replica)).value('mysql_up')).toBe(0);
    await control('start');
    await eventually('it answers again', async () =>
      (await storageMetrics(replica)).value('mysql_up') === 1 ? true : undefined,
    );
  });

  test('is asked once, however many scrapers there are', async () => {
    const { primary } = await shard();
    const connections = async () =>
      (await storageMetrics(primary)).value('mysql_global_status_connections') ?? Number.NaN;
    const before = await connections();
    await new Promise((resolve) => setTimeout(resolve, 1100));
    await Promise.all(Array.from({ length: 50 }, () => storageMetrics(primary)));
    await new Promise((resolve) => setTimeout(resolve, 1100));
    // The manager and the agent open sessions too, but not as many as fifty.
    expect((await connections()) - before).toBeLessThan(20);
  });
});

test('a compute node serves the metrics for dashboards of postgres_exporter', async () => {
  const { comps } = await installation.client.cluster(String(clusterId));
  const [comp] = comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  const metrics = await Metrics.at(comp.hostaddr, comp.port + 2);
  expect(missing(postgresNames, metrics)).toEqual([]);
  expect(metrics.value('pg_up')).toBe(1);
  expect(metrics.samples('pg_scrape_collector_success').filter(({ value }) => value === 0)).toEqual([]);
});

test('an agent serves metrics of its machine, with the names of node_exporter', async () => {
  const metrics = await Metrics.at('127.0.88.11', 35_002);
  const names = `node_cpu_seconds_total node_memory_MemAvailable_bytes node_load1 node_filesystem_avail_bytes
    node_network_receive_bytes_total node_boot_time_seconds kluster_instance_running`.split(/\s+/);
  expect(missing(names, metrics)).toEqual([]);
  expect(metrics.samples('node_filesystem_size_bytes').every(({ value }) => value > 0)).toBe(true);
});

describe('agents record figures', () => {
  const addressOf = ({ hostaddr, port }: HostPort): string => `${hostaddr}:${String(port)}`;

  test('of storage nodes, compute nodes and machines', async () => {
    const { primary } = await shard();
    const { comps } = await installation.client.cluster(String(clusterId));
    const nodes = [addressOf(primary), ...comps.map(addressOf), primary.hostaddr];
    // Rates need two records.
    const recorded = await eventually(
      'rates are recorded',
      async () => {
        const series = await installation.client.series({ nodes });
        const isComplete = series.nodes.every(({ figures }) =>
          (figures['transactions'] ?? figures['received'])?.some((value) => value !== null),
        );
        return isComplete ? series : undefined;
      },
      25_000,
    );
    expect(recorded.nodes.map(({ node }) => node)).toEqual(nodes);
    for (const [index, kind] of (['storage', 'compute', 'machine'] as const).entries()) {
      const { figures: found = {} } = recorded.nodes[index] ?? {};
      expect(Object.keys(found)).toEqual(Object.keys(figures[kind]));
      const unknown = Object.keys(found).filter((name) => found[name]?.every((value) => value === null));
      // A primary has no lag, and no application has sent a statement.
      expect(unknown).toEqual(
        { storage: ['lag'], compute: ['latency_p50', 'latency_p99'], machine: [] }[kind],
      );
    }
  });

  test('which survive a restart of the agent, and say when its machine does not answer', async () => {
    const replica = await replicaOf(await shard());
    const read = async () => {
      const { nodes, from } = await installation.client.series({
        nodes: [addressOf(replica)],
        figures: ['up'],
      });
      const first = nodes[0]?.figures['up']?.indexOf(1) ?? -1;
      return { first: first === -1 ? null : Date.parse(from) + first * 10_000, gaps: nodes[0]?.gaps };
    };
    // Each agent records every 10 s, at its own time.
    const before = await eventually(
      'the replica has a record',
      async () => {
        const now = await read();
        return now.first === null ? undefined : now;
      },
      25_000,
    );
    await installation.stopAgent(replica.hostaddr);
    const silent = await read();
    expect(silent.first).toBeNull();
    expect(silent.gaps).toMatchObject([
      { reason: 'no_answer', detail: expect.stringContaining('agent') as string },
    ]);
    await installation.startAgent(replica.hostaddr);
    expect((await read()).first).toBe(before.first);
  });

  test('and read those of the last second for the map', async () => {
    const found = await shard();
    const nodes = [found.primary, await replicaOf(found)].map(addressOf);
    const read = async (): Promise<readonly Readonly<Record<string, number | null>>[]> =>
      (await installation.client.liveFigures(nodes)).nodes.map(({ figures: live }) => live);
    // Rates need two readings.
    const [primary, replica] = await eventually('there are rates', async () => {
      const live = await read();
      return live.every(({ statements }) => typeof statements === 'number') ? live : undefined;
    });
    expect(primary).toMatchObject({ lag: null, transactions: expect.any(Number) as number });
    expect(replica).toMatchObject({ lag: 0, transactions: expect.any(Number) as number });
  });

  test('and refuses questions that have no answer', async () => {
    const { client } = installation;
    const refused = { kind: 'instance_address_unknown' };
    await expect(client.series({ nodes: ['10.9.9.9:1'] })).rejects.toMatchObject(refused);
    const nodes = [addressOf((await shard()).primary)];
    await expect(client.series({ nodes, figures: ['beauty'] })).rejects.toThrow(/there are: up, cpu/);
    const backwards = { from: '2026-12-23T14:00:00Z', to: '2026-12-23T13:00:00Z' };
    await expect(client.series({ nodes, ...backwards })).rejects.toMatchObject({ kind: 'bad_request' });
  });
});

test('Prometheus finds all metrics endpoints over HTTP, and in a file', async () => {
  const reply = await fetch(`${installation.url}/api/v1/scrape-targets`);
  const groups = (await reply.json()) as { targets: string[]; labels: { job: string } }[];
  expect(groups.map(({ targets, labels }) => [labels.job, targets.length])).toEqual([
    ['kluster', 1],
    ['node', 3],
    ['mysql', 3],
    ['postgres', 1],
  ]);
  for (const target of groups.flatMap(({ targets }) => targets)) {
    expect((await fetch(`http://${target}/metrics`)).status, target).toBe(200);
  }
  const { attachment } = await installation.emit({
    version: '1.0',
    job_id: '',
    job_type: 'update_prometheus',
    timestamp: '1435749309',
    paras: {},
  });
  const { file } = attachment as { file: string };
  expect(JSON.parse(await readFile(file, 'utf8'))).toEqual(groups);
  expect((await stat(file)).mode & 0o777).toBe(0o644);
});

test('mysqld_exporter and postgres_exporter restart the metrics endpoint of a node, and report whether it answers', async () => {
  const { primary } = await shard();
  const ask = async (jobType: string, { hostaddr, port }: HostPort) =>
    installation.emit({
      version: '1.0',
      job_id: '',
      job_type: jobType,
      timestamp: '1435749309',
      paras: { hostaddr, port: String(port) },
    });
  const { attachment } = await ask('mysqld_exporter', primary);
  expect(attachment).toEqual({
    exporter: `${primary.hostaddr}:${String(primary.port + 1)}`,
    up: 'true',
  });
  expect((await storageMetrics(primary)).value('mysql_up')).toBe(1);
  const refused = await ask('postgres_exporter', primary);
  expect(refused).toMatchObject({ status: 'failed', attachment: null });
  expect(refused['error_info']).toContain('is a storage node, not a compute node');
});

test('a running installation has every metric that dashboards and alert rules use', async () => {
  const reply = await fetch(`${installation.url}/api/v1/scrape-targets`);
  const groups = (await reply.json()) as { targets: string[] }[];
  const served = await Promise.all(
    groups
      .flatMap(({ targets }) => targets)
      .map(async (target) => (await fetch(`http://${target}/metrics`)).text()),
  );
  // Prometheus creates this metric itself.
  const names = new Set(['up']);
  for (const [, name = '', type] of served.join('').matchAll(/^# TYPE (\w+) (\w+)$/gm)) {
    names.add(name);
    if (type === 'histogram') for (const part of ['bucket', 'sum', 'count']) names.add(`${name}_${part}`);
  }
  const queries = await monitoringQueries();
  expect(queries.size).toBe(5);
  for (const [file, expressions] of queries) {
    expect(expressions.length, file).toBeGreaterThan(5);
    expect(
      expressions.flatMap(metricNamesIn).filter((name) => !names.has(name)),
      file,
    ).toEqual([]);
  }
});
