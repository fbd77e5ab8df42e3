import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { sleep } from '../../../core/timing.ts';
import { numberOf, type SqlSession } from '../../sql.ts';
import { numericStatus } from '../session/status.ts';

/** All in bytes. InnoDB fixes `chunk` and `instances` when it starts, by the size of that time. */
export interface BufferPool {
  readonly size: number;
  readonly chunk: number;
  readonly instances: number;
}

const gibibyte = 2 ** 30;
const defaultChunk = 2 ** 27;
/** More make InnoDB slow (manual, "Configuring InnoDB Buffer Pool Size"). */
const mostChunks = 1000;
/** A pool that is this much larger than wanted is better than a restart. */
const tolerance = 1.1;

const roundUp = (size: number, unit: number): number => Math.ceil(size / unit) * unit;

/** Whether the pool has the wanted size, apart from InnoDB's rounding. */
export function hasSize({ size, chunk, instances }: BufferPool, wanted: number): boolean {
  const unit = wanted > gibibyte ? Math.max(defaultChunk, chunk * instances) : defaultChunk;
  const afterStart = wanted <= defaultChunk ? wanted : roundUp(wanted, unit);
  return size >= wanted && size <= Math.max(afterStart, wanted * tolerance);
}

/** The size that the running server would give its pool; null if only a restart gives it the wanted one. */
export function sizeWithoutRestart(pool: BufferPool, wanted: number): number | null {
  const size = roundUp(wanted, pool.chunk * pool.instances);
  if (!hasSize({ ...pool, size }, wanted)) return null;
  if (size === pool.size) return size;
  // InnoDB refuses less than 1 GiB in several instances.
  return size / pool.chunk > mostChunks || (pool.instances > 1 && size < gibibyte) ? null : size;
}

export async function readBufferPool(session: SqlSession): Promise<BufferPool> {
  const [row = {}] = await session.query(
    `SELECT @@innodb_buffer_pool_size AS size, @@innodb_buffer_pool_chunk_size AS chunk,
            @@innodb_buffer_pool_instances AS instances`,
  );
  return {
    size: numberOf(row, 'size'),
    chunk: numberOf(row, 'chunk'),
    instances: numberOf(row, 'instances'),
  };
}

/** Values of Innodb_buffer_pool_resize_status_code. */
const noResize = 0;
const resizeFailed = 7;
const pollMs = 200;

/**
 * Returns when the pool has the size. A pool shrinks only when no transaction uses the pages that it gives up.
 * @returns false if the size needs a restart
 */
export async function resizeBufferPool(
  session: SqlSession,
  wanted: number,
  signal: AbortSignal,
): Promise<boolean> {
  const status = (): Promise<number> => numericStatus(session, 'Innodb_buffer_pool_resize_status_code');
  // InnoDB refuses a change while an earlier one runs.
  while (![noResize, resizeFailed].includes(await status())) await sleep(pollMs, signal);
  const pool = await readBufferPool(session);
  const size = sizeWithoutRestart(pool, wanted);
  if (size === null || size === pool.size) return size !== null;
  await session.execute('SET GLOBAL innodb_buffer_pool_size = CAST(? AS UNSIGNED)', [size]);
  for (;;) {
    await sleep(pollMs, signal);
    const code = await status();
    if (code === resizeFailed)
      throw new KlusterError('variable_write', 'InnoDB could not get the memory for its buffer pool');
    if (code === noResize && (await readBufferPool(session)).size === size) return true;
  }
}
