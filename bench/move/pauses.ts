import Type from 'typebox';
import Value from 'typebox/value';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import { setTimeout as sleep } from 'node:timers/promises';
import { ComputeTarget } from '../failover/targets.ts';
import { Writer } from '../failover/writer.ts';
import { median, percentile, rounded } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';
import { login, type MoveCluster } from './cluster.ts';
import { periodOfCopy } from './copies.ts';

const calmMs = 5000;
const rowsOfWriter = 1_000_000;

const Memo = Type.Object({
  memo_info: Type.Object({
    pause_ms: Type.Number(),
    pause_parts_ms: Type.Record(Type.String(), Type.Number()),
  }),
});

/** How long the statements of applications waited, as the job has measured it. */
function pauseOf(job: JobJson): number {
  const { memo_info: memo } = Value.Parse(Memo, job.attachment);
  console.error(
    `${job.job_type}: a pause of ${String(memo.pause_ms)} ms ${JSON.stringify(memo.pause_parts_ms)}`,
  );
  return memo.pause_ms;
}

export interface PauseOrder {
  readonly rounds: number;
  /** In ms since the start of this process; no new round begins later. */
  readonly lastMs: number;
}

/**
 * One writer on each compute node inserts rows into a table that goes to the other shard and back. Before, `big`
 * moves meanwhile.
 */
export async function measurePauses(cluster: MoveCluster, { rounds, lastMs }: PauseOrder): Promise<Figures> {
  const { id } = await cluster.shard(0);
  await cluster.query(`CREATE TABLE audit (id int PRIMARY KEY) WITH (shard = ${String(id)})`);
  const writers = (await cluster.json()).comps.map(
    ({ hostaddr, port }, index) =>
      new Writer(new ComputeTarget({ hostaddr, port, ...login }), index * rowsOfWriter + 1),
  );
  const gaps = (from: number, to?: number) => writers.flatMap((writer) => writer.gapsMs(from, to));
  for (const writer of writers) await writer.untilWritten(calmMs);
  const begun = performance.now();
  await sleep(calmMs);
  const calm = gaps(begun);
  const { from, to } = periodOfCopy(await cluster.move('big', 1));
  const during = gaps(from - performance.timeOrigin, to - performance.timeOrigin);

  const reverseWindow = 3600;
  const there = [pauseOf(await cluster.move('audit', 0)), pauseOf(await cluster.move('audit', 1))];
  let job = await cluster.move('audit', 0, reverseWindow);
  there.push(pauseOf(job));
  const back: number[] = [];
  const longest: number[] = [];
  do {
    const since = performance.now();
    job = await cluster.moveBack(job.job_id);
    back.push(pauseOf(job));
    longest.push(Math.max(...writers.map((writer) => writer.longestGapMs(since))));
  } while (back.length < rounds && performance.now() < lastMs);
  for (const writer of writers) await writer.stop();
  const pauses = [...there, ...back];
  const acknowledged = writers.flatMap((writer) => writer.acknowledged);
  const stored = new Set((await cluster.query('SELECT id FROM audit')).map((row) => JSON.stringify(row)));
  const lost = acknowledged.filter((one) => !stored.has(JSON.stringify({ id: one }))).length;
  const perSecond = (count: number, ms: number): number => (count * 1000) / ms;
  return {
    switches: pauses.length,
    'pause, p50, ms': median(pauses),
    'pause, p95, ms': percentile(pauses, 95),
    'pause, p95 ÷ p99 of writes before': percentile(pauses, 95) / percentile(calm, 99),
    'pause of move_back ÷ expand_cluster': median(back) / median(there),
    'longest write during a switch, p50, ms': rounded(median(longest), 0),
    'longest write during a switch, p95, ms': rounded(percentile(longest, 95), 0),
    'writes before, p99, ms': rounded(percentile(calm, 99), 0),
    'writes during the copy ÷ before': perSecond(during.length, to - from) / perSecond(calm.length, calmMs),
    writes: acknowledged.length,
    'failed or lost writes': lost + writers.reduce((sum, writer) => sum + writer.failed, 0),
  };
}
