import { GtidSet } from '../../../core/gtid-set.ts';
import { trackProgress } from '../../../core/progress.ts';
import type { SqlSession } from '../../sql.ts';
import { readStatementWork } from '../session/statement-work.ts';
import { executedGtids } from './gtid.ts';

const lookMs = 5000;

/**
 * The returned function reports progress if a replica has executed more of the wanted transactions, or works on a long one. It
 * can be called often.
 * @param wanted default: all transactions
 */
export function trackApplier(signal: AbortSignal, wanted?: GtidSet): (session: SqlSession) => Promise<void> {
  const [executedUpTo, worked] = [trackProgress(signal), trackProgress(signal)];
  let lookedAt = performance.now();
  return async (session) => {
    if (performance.now() - lookedAt < lookMs) return;
    lookedAt = performance.now();
    const executed = GtidSet.parse(await executedGtids(session));
    executedUpTo((wanted?.intersect(executed) ?? executed).size);
    const work = await readStatementWork(session, 'appliers');
    if (work !== null) worked(work);
  };
}
