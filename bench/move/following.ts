import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../../src/base/core/timing.ts';
import { numberOf } from '../../src/base/engines/sql.ts';
import { pgbenchAt } from '../support/application.ts';
import type { Figures } from '../support/targets.ts';
import type { MoveCluster } from './cluster.ts';

const wantedRates = [500, 2000];
const patienceMs = 300_000;

/**
 * Clients insert rows into a table whose move waits for its switch. Measures how long after the last insert the copy has all
 * rows, and how long the replicas of the old shard need.
 */
export async function measureFollowing(
  cluster: MoveCluster,
  { directory, seconds }: { readonly directory: string; readonly seconds: number },
): Promise<Figures> {
  const [source, target] = [await cluster.shard(0), await cluster.shard(1)];
  await cluster.query(`CREATE TABLE busy (id uuid PRIMARY KEY, v text) WITH (shard = ${String(source.id)})`);
  const script = join(directory, 'insert.sql');
  await writeFile(script, "INSERT INTO busy VALUES (gen_random_uuid(), repeat('x', 100))");
  const pgbench = await pgbenchAt(await cluster.installation.urlOf('--application'));
  const job = await cluster.beginMove('busy');
  const rowsOf = ({ primary }: typeof source, table: string): Promise<number> =>
    cluster.on(primary, async (session) => {
      const [row] = await session.rows(`SELECT COUNT(*) AS found FROM ${table}`);
      return row === undefined ? 0 : numberOf(row, 'found');
    });
  const untilCopied = async (): Promise<void> => {
    const written = await rowsOf(source, '`postgres_$$_public`.busy');
    await until(AbortSignal.timeout(patienceMs), patienceMs, 'the copy to get all rows', async () =>
      (await rowsOf(target, `kluster_moving.m${String(job)}_1`)) === written ? true : 'some are missing',
    );
  };
  const figures: Record<string, number> = {};
  for (const wanted of wantedRates) {
    const limits = [`--rate=${String(wanted)}`, '--latency-limit=1000', `--time=${String(seconds)}`];
    const name = `${String(wanted)} writes/s wanted`;
    figures[`${name}: reached`] = await pgbench.rate([...limits, '--client=32', `--file=${script}`]);
    const ended = performance.now();
    const lagOf = (work: Promise<void>): Promise<number> => work.then(() => performance.now() - ended);
    const [copy, replicas] = await Promise.all([lagOf(untilCopied()), lagOf(cluster.untilApplied(0))]);
    figures[`${name}: lag of the copy, ms`] = copy;
    figures[`${name}: lag of the replicas, ms`] = replicas;
  }
  await cluster.endMove(job);
  return figures;
}
