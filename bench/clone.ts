import type { Credential } from '../src/control/catalog/trust/credentials.ts';
import type { Json } from '../src/base/core/json.ts';
import type { StorageNodeJson } from '../src/base/core/api/rest-types.ts';
import { withMysql } from '../src/base/engines/mysql/session/connection.ts';
import { numberOf, type SqlSession } from '../src/base/engines/sql.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { managementOf } from './support/management.ts';
import { median, rounded, secondsWithRange } from './support/statistics.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * Compares the duration of add_nodes and rebuild_node on a shard with data with the time of the clone itself,
 * as reported by the server for the same job.
 */
const network = '127.0.25';
const addresses = {
  manager: `${network}.1`,
  machines: [11, 12, 13, 14].map((host) => `${network}.${String(host)}`),
};
const defaultRounds = 3;
const targetShare = 0.7;
const dataMb = { full: 512, quick: 16 };
const statementMs = 600_000;

interface Figure {
  readonly wallMs: number;
  readonly pluginMs: number;
  readonly bytes: number;
}

export async function benchClone(options: BenchOptions): Promise<Result> {
  const rounds = options.rounds ?? (options.quick ? 1 : defaultRounds);
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', {
      ha_mode: 'rbr',
      shards: '1',
      nodes: '3',
      comps: '1',
    });
    const management = await managementOf(installation);
    const bench = { installation, management };
    await fill(bench, options.megabytes ?? (options.quick ? dataMb.quick : dataMb.full));
    const figures = { add_nodes: [] as Figure[], rebuild_node: [] as Figure[] };
    for (let round = 1; round <= rounds; round += 1) {
      figures.add_nodes.push(await measure(bench, 'add_nodes', { cluster_id: '1', nodes: '1' }));
      const { hostaddr, port } = await newest(installation);
      const node = { hostaddr, port: String(port) };
      figures.rebuild_node.push(
        await measure(bench, 'rebuild_node', {
          cluster_id: '1',
          shard_id: '1',
          rb_nodes: [node],
          allow_pull_from_master: '1',
        }),
      );
      await installation.run('delete_node', { cluster_id: '1', shard_id: '1', ...node });
      console.error(`round ${String(round)} of ${String(rounds)}`);
    }
    report(figures, rounds);
    return resultOf(figures, rounds);
  });
}

interface Bench {
  readonly installation: BenchInstallation;
  readonly management: Credential;
}

async function nodes({ client }: BenchInstallation): Promise<readonly StorageNodeJson[]> {
  return (await client.cluster('1')).shards[0]?.nodes ?? [];
}

async function newest(installation: BenchInstallation): Promise<StorageNodeJson> {
  const found = (await nodes(installation)).at(-1);
  if (found === undefined) throw new Error('the shard has no nodes');
  return found;
}

function on<T>(
  { management }: Bench,
  { hostaddr, port }: StorageNodeJson,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const address = { hostaddr, port, ...management, statementTimeoutMs: statementMs };
  return withMysql(address, AbortSignal.timeout(statementMs), run);
}

/** Rows of 1 MiB that do not compress. */
async function fill(bench: Bench, megabytes: number): Promise<void> {
  const primary = (await nodes(bench.installation)).find(({ role }) => role === 'source');
  if (primary === undefined) throw new Error('the shard has no primary');
  await on(bench, primary, async (session) => {
    await session.query('CREATE DATABASE bench');
    await session.query('CREATE TABLE bench.t (id INT PRIMARY KEY AUTO_INCREMENT, content LONGBLOB)');
    const part = Array.from({ length: 1024 }, () => 'RANDOM_BYTES(1024)').join(',');
    for (let row = 0; row < megabytes; row += 1) {
      await session.query(`INSERT INTO bench.t (content) VALUES (CONCAT(${part}))`);
    }
  });
}

async function measure(bench: Bench, jobType: string, paras: Record<string, Json>): Promise<Figure> {
  const { wallMs } = await bench.installation.run(jobType, paras);
  const node = await newest(bench.installation);
  return on(bench, node, async (session) => {
    const [row] = await session.rows(
      `SELECT TIMESTAMPDIFF(MICROSECOND, MIN(BEGIN_TIME), MAX(END_TIME)) / 1000 AS plugin, SUM(DATA) AS bytes
         FROM performance_schema.clone_progress`,
    );
    if (row === undefined) throw new Error('the node was not cloned');
    return { wallMs, pluginMs: numberOf(row, 'plugin'), bytes: numberOf(row, 'bytes') };
  });
}

function report(figures: Readonly<Record<string, readonly Figure[]>>, rounds: number): void {
  console.log(`seconds: median (lowest–highest) of ${String(rounds)} rounds`);
  const shares = Object.entries(figures).map(([name, values]) => {
    const share = rounded(median(values.map(({ pluginMs, wallMs }) => pluginMs / wallMs)), 2);
    const megabytes = rounded(median(values.map(({ bytes }) => bytes)) / 1_000_000, 0);
    console.log(
      `${name.padEnd(14)} ${secondsWithRange(values.map(({ wallMs }) => wallMs))}; the clone in it ` +
        `${secondsWithRange(values.map(({ pluginMs }) => pluginMs))} for ${String(megabytes)} MB: ` +
        `${String(share)} of the speed of the plugin alone (target ${String(targetShare)})`,
    );
    return [name, share] as const;
  });
  console.log(JSON.stringify({ bench: 'clone', rounds, shares: Object.fromEntries(shares) }));
}

function resultOf(figures: Readonly<Record<string, readonly Figure[]>>, rounds: number): Result {
  const seconds = (values: readonly Figure[], time: 'wallMs' | 'pluginMs'): string =>
    shown(median(values.map((value) => value[time])) / 1000);
  const bytes = median(Object.values(figures).flatMap((values) => values.map((value) => value.bytes)));
  return {
    table: [
      ['seconds', 'whole job', "MySQL's clone in it"],
      ...Object.entries(figures).map(([job, values]) => [
        job,
        seconds(values, 'wallMs'),
        seconds(values, 'pluginMs'),
      ]),
    ],
    method: `${roundsOf(rounds)} with ${shown(bytes / 1_000_000)} MB.`,
  };
}
