import { GtidSet } from '../../../core/gtid-set.ts';
import { trackProgress } from '../../../core/progress.ts';
import type { SqlSession } from '../../sql.ts';
import { readStatementWork } from '../session/statement-work.ts';
import { executedGtids } from './gtid.ts';

const lookMs = 5000;

type Track = (session: SqlSession) => Promise<void>;

/**
 * The returned function reports progress if a replica has executed more of the wanted transactions, or works on a long one. It
 * can be called often.
 */
export function trackApplier(signal: AbortSignal, wanted: GtidSet): Track {
  const [executedUpTo, worked] = [trackProgress(signal), trackProgress(signal)];
  let lookedAt = performance.now();
  return async (session) => {
    if (performance.now() - lookedAt < lookMs) return;
    lookedAt = performance.now();
    const executed = GtidSet.parse(await executedGtids(session));
    executedUpTo(wanted.intersect(executed).size);
    const work = await readStatementWork(session, 'appliers');
    if (work !== null) worked(work);
  };
}

/**
 * Like `trackApplier`, for a node that must reach a primary that goes on writing. Each round wants what the primary had at its
 * start. It counts as progress only if it is shorter than all rounds before.
 */
export function trackCatchUp(
  signal: AbortSignal,
): (session: SqlSession, written: () => Promise<string>) => Promise<void> {
  let wanted = GtidSet.parse('');
  let shortest = Infinity;
  let track: Track | null = null;
  let lookedAt = performance.now();
  return async (session, written) => {
    await track?.(session);
    if (performance.now() - lookedAt < lookMs) return;
    lookedAt = performance.now();
    const executed = GtidSet.parse(await executedGtids(session));
    if (!wanted.subtract(executed).isEmpty) return;
    // The node can go on while the primary does not answer.
    wanted = GtidSet.parse(await written().catch(() => ''));
    const { size } = wanted.subtract(executed);
    track = size > 0 && size < shortest ? trackApplier(signal, wanted) : null;
    if (track !== null) shortest = size;
  };
}
