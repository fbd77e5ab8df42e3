import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { until } from '../../base/core/timing.ts';

/** In ms; long, because a machine that is joined is busy, and may cause several elections. */
const patienceMs = 60_000;
const passingKinds: ReadonlySet<string> = new Set(['not_leader', 'manager_unreachable', 'metadata']);

export const isElectionFault = (error: unknown): boolean =>
  error instanceof KlusterError && passingKinds.has(error.kind);

/** Repeats a request until a leader has executed it. The request must be repeatable. */
export async function duringElection<T>(signal: AbortSignal, request: () => Promise<T>): Promise<T> {
  const answers: { readonly answer: T }[] = [];
  await until(signal, patienceMs, 'a manager to lead', async () => {
    try {
      answers.push({ answer: await request() });
      return true;
    } catch (error) {
      if (isElectionFault(error)) return errorText(error);
      throw error;
    }
  });
  const [last] = answers;
  if (last === undefined) throw new Error('the request has no answer');
  return last.answer;
}
