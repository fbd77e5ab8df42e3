import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { unpackedToolDirectory } from '../../scripts/setup/unpacked-tools.ts';
import type { ClusterJson } from '../../src/base/core/api/rest-types.ts';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { TestInstallation } from '../support/installation.ts';
import { monitoringQueries } from '../support/api/metric-names.ts';
import { scratchDirectory } from '../support/scratch.ts';

const network = '127.0.113';
const prometheus = `http://${network}.1:9090`;
const patient = { timeout: 30_000, interval: 250 };
/** In ms; the alert for a shard with too few replicas waits for 30 s. */
const alertMs = 120_000;

let installation: TestInstallation;
let server: ChildProcess | undefined;
let cluster: ClusterJson;

const program = async (name: string): Promise<string> =>
  join(await unpackedToolDirectory('prometheus'), 'usr/bin', name);

/** The configuration in the documents, with the addresses of this test, and without its patience. */
async function documentedConfiguration(): Promise<string> {
  const page = await readFile(join(packageRoot(), 'docs/tasks/monitoring.md'), 'utf8');
  const [, text = ''] = /```yaml\n(# prometheus\.yml\n[^`]*)```/.exec(page) ?? [];
  return text
    .replace('http://127.0.0.1:35001', installation.url)
    .replace('/path/to/kluster', packageRoot())
    .replaceAll('15s', '1s');
}

beforeAll(async () => {
  const directory = await scratchDirectory();
  installation = await TestInstallation.start(directory, { network, machines: 3 });
  const order = { ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1', dbcfg: '1', fullsync_level: '2' };
  const { attachment } = await installation.done('create_cluster', order);
  cluster = await installation.client.cluster(String(Number(attachment?.['cluster_id'])));
  const file = join(directory, 'prometheus.yml');
  await writeFile(file, await documentedConfiguration());
  const storage = `--storage.tsdb.path=${join(directory, 'prometheus')}`;
  const listen = `--web.listen-address=${network}.1:9090`;
  server = spawn(await program('prometheus'), [`--config.file=${file}`, storage, listen], {
    stdio: 'ignore',
  });
});
afterAll(async () => {
  if (server?.exitCode === null) {
    const ended = once(server, 'exit');
    server.kill('SIGKILL');
    await ended;
  }
  await installation.close();
});

async function ask<Data>(path: string, parameters: Record<string, string> = {}): Promise<Data> {
  const reply = await fetch(`${prometheus}/api/v1/${path}?${String(new URLSearchParams(parameters))}`);
  const body = (await reply.json()) as { readonly data: Data; readonly error?: string };
  if (body.error !== undefined) throw new Error(`${JSON.stringify(parameters)}: ${body.error}`);
  return body.data;
}

const isEmpty = async (query: string): Promise<boolean> =>
  (await ask<{ readonly result: readonly unknown[] }>('query', { query })).result.length === 0;

interface Rule {
  readonly name: string;
  readonly health: string;
  readonly state: string;
  readonly lastError?: string;
}

async function rules(): Promise<readonly Rule[]> {
  const { groups } = await ask<{ readonly groups: readonly { readonly rules: readonly Rule[] }[] }>('rules');
  return groups.flatMap((group) => group.rules);
}

test('Prometheus reads all metrics endpoints, with the configuration of the documents', async () => {
  const jobs = async () => {
    const { activeTargets } = await ask<{
      readonly activeTargets: readonly {
        readonly health: string;
        readonly labels: { readonly job: string };
      }[];
    }>('targets');
    return activeTargets.map(({ health, labels }) => `${labels.job} ${health}`).toSorted();
  };
  const ofMachines = ['mysql', 'node'].flatMap((job) => Array.from({ length: 3 }, () => `${job} up`));
  const all = ['kluster up', ...ofMachines, 'postgres up'];
  await expect.poll(jobs, patient).toEqual(all);
});

/** Queries for faults, and for work that nobody does at the moment. */
const emptyWhenHealthy = new Set([
  'kluster_shard_problem == 1',
  'kluster_shard_failover_suspended == 1',
  'kluster_shard_problem{cluster="$cluster"} == 1',
  'sum by (shard, outcome) (clamp_min(kluster_failovers_total{cluster="$cluster"} - ' +
    '(kluster_failovers_total{cluster="$cluster"} offset 1h or kluster_failovers_total{cluster="$cluster"} * 0), 0))',
  'rate(pg_stat_database_xact_rollback{node="$node"}[5m]) > 0',
  'kluster_jobs{status="failed"} > 0',
  ...['lag_seconds', 'exposed_seconds', 'spool_bytes'].map(
    (name) => `kluster_standby_${name}{cluster="$cluster"}`,
  ),
  'sum by (job_type) (kluster_jobs{status=~"ongoing|not_started"}) > 0',
]);

test('every query of the dashboards has data', async () => {
  const nodes = [...(cluster.shards[0]?.nodes ?? []), ...cluster.comps];
  const addresses = nodes.map(({ hostaddr, port }) => `${hostaddr}:${String(port)}`);
  const hasData = async (query: string): Promise<boolean> => {
    const ofCluster = query
      .replaceAll('$cluster', cluster.cluster_name)
      .replace(/^label_values\((.*), \w+\)$/, '$1');
    // Some panels are for storage nodes, others for compute nodes.
    for (const node of addresses) if (!(await isEmpty(ofCluster.replaceAll('$node', node)))) return true;
    return false;
  };
  const queries = [...(await monitoringQueries())]
    .filter(([file]) => file.endsWith('.json'))
    .flatMap(([, found]) => found)
    .filter((query) => !emptyWhenHealthy.has(query));
  const empty = async () => {
    const results = await Promise.all(queries.map(hasData));
    return queries.filter((_, index) => results[index] === false);
  };
  await expect.poll(empty, patient).toEqual([]);
  expect(queries.length).toBeGreaterThan(50);
});

test('a healthy installation has no alerts', async () => {
  const found = await rules();
  expect(found.length).toBeGreaterThan(15);
  expect(found.filter(({ health, state }) => health !== 'ok' || state !== 'inactive')).toEqual([]);
});

test('an alert fires when a replica is killed that commits need', { timeout: alertMs }, async () => {
  const replica = cluster.shards[0]?.nodes.find(({ role }) => role === 'replica');
  if (typeof replica?.pid !== 'number') throw new Error('the shard has no replica');
  // Its agent would start it again.
  await installation.stopAgent(replica.hostaddr);
  process.kill(replica.pid, 'SIGKILL');
  const firing = async () =>
    (await rules()).filter(({ state }) => state === 'firing').map(({ name }) => name);
  await expect.poll(firing, { ...patient, timeout: alertMs }).toContain('KlusterShardProblem');
});

test('the rules fire at the right times', async () => {
  const file = join(packageRoot(), 'monitoring/alerts.test.yml');
  await promisify(execFile)(await program('promtool'), ['test', 'rules', file]);
});
