import { isDeadlineError, withDeadline } from '../../core/abort.ts';
import type { EngineInstance } from '../../engines/engine.ts';

/** In ms; longer than an engine normally needs to end the waiting commits of its clients. */
const closingMs = 6_000;

/**
 * Whether the process can be shut down safely. Otherwise, or if it does not answer in time, it must be
 * killed.
 */
export async function endsInOrder(engine: EngineInstance): Promise<boolean> {
  const ask = engine.mayEndInOrder?.bind(engine);
  if (ask === undefined) return true;
  try {
    return await withDeadline(closingMs, undefined, ask);
  } catch (error) {
    if (isDeadlineError(error)) return false;
    throw error;
  }
}
