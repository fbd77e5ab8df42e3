import { whileWatching } from '../../../../base/core/abort.ts';
import { sleep } from '../../../../base/core/timing.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { reportProgress } from '../../../../base/core/progress.ts';

/** In ms; how soon `pause_move` and `resume_move` are noticed. */
const pollMs = 1000;

export const pausedNote = 'the move is paused until resume_move';

export async function isPaused({
  services,
  signal,
  jobId,
}: Pick<Context, 'services' | 'signal' | 'jobId'>): Promise<boolean> {
  const { database, pausedMoves } = services.catalog;
  return (await database.read((sql) => pausedMoves.find(sql, jobId), signal)) !== undefined;
}

/** For a move that has ended while it was paused. */
export async function endPause({ services, signal, jobId }: Context, why: string): Promise<void> {
  const { database, pausedMoves } = services.catalog;
  await database.write((sql) => pausedMoves.setStatus(sql, jobId, 'done', why), signal);
}

/**
 * Runs work that burdens the servers. A pause ends it, so that it holds no locks meanwhile. Then it starts again, as after
 * a crash.
 * @param stop ends what the interrupted work has left running on agents
 */
export async function unlessPaused<T>(
  context: Context,
  work: (context: Context) => Promise<T>,
  stop: () => Promise<void>,
): Promise<T> {
  for (;;) {
    if (await isPaused(context)) {
      await stop();
      await context.note(pausedNote);
      while (await isPaused(context)) {
        // A pause is no hang.
        reportProgress(context.signal);
        await sleep(pollMs, context.signal);
      }
      await context.note('the move goes on');
    }
    const outcome = await untilPaused(context, work);
    if (outcome !== 'paused') return outcome.result;
    // It may have been resumed already.
    await stop();
  }
}

async function untilPaused<T>(
  context: Context,
  work: (context: Context) => Promise<T>,
): Promise<{ readonly result: T } | 'paused'> {
  const paused = new Error('the move is paused');
  const look = async (signal: AbortSignal): Promise<void> => {
    // A long copy must survive a restart of the metadata server. The end of the step shows a lasting fault.
    if (await isPaused({ ...context, signal }).catch(() => false)) throw paused;
  };
  try {
    const watch = { signal: context.signal, everyMs: pollMs, look };
    return { result: await whileWatching(watch, (signal) => work({ ...context, signal })) };
  } catch (error) {
    if (error === paused) return 'paused';
    throw error;
  }
}
