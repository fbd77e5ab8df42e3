import { randomInt } from 'node:crypto';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { percentile } from '../support/statistics.ts';
import { meanwhile } from './meanwhile.ts';

/** Results of clients that change one row after the other. */
export interface Writing {
  readonly perSecond: number;
  /** In ms; 99 of 100 changes were not slower. */
  readonly p99: number;
}

const longestMs = 3_600_000;

/** In ms of `performance.now`. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Clients change rows of the shard while `work` runs. Returns the time of each change. */
export async function writesDuring(
  server: SqlAddress,
  rows: number,
  clients: number,
  work: () => Promise<unknown>,
): Promise<readonly Span[]> {
  const writes: Span[] = [];
  const working = work();
  const client = (): Promise<unknown> =>
    withMysql(server, AbortSignal.timeout(longestMs), (session) =>
      meanwhile(
        () => working,
        async () => {
          const from = performance.now();
          await session.execute('UPDATE bench.item SET k = k + 1 WHERE id = ?', [randomInt(1, rows)]);
          writes.push({ from, to: performance.now() });
        },
      ),
    );
  await Promise.all(Array.from({ length: clients }, client));
  return writes;
}

const lengthOf = ({ from, to }: Span): number => to - from;

export const secondsOf = (times: readonly Span[]): number =>
  times.reduce((sum, time) => sum + lengthOf(time), 0) / 1000;

/** Counts the writes that have ended within these times. */
export function writingIn(writes: readonly Span[], times: readonly Span[]): Writing {
  const latencies = writes
    .filter((write) => times.some(({ from, to }) => from <= write.to && write.to < to))
    .map(lengthOf);
  return { perSecond: latencies.length / secondsOf(times), p99: percentile(latencies, 99) };
}

export async function whileWriting(...order: Parameters<typeof writesDuring>): Promise<Writing> {
  const from = performance.now();
  const writes = await writesDuring(...order);
  return writingIn(writes, [{ from, to: performance.now() }]);
}
