import { unlessStalled, whileWatching } from '../core/abort.ts';
import type { InstanceView } from '../core/agent-protocol.ts';
import { trackProgress } from '../core/progress.ts';

const lookMs = 10_000;

interface PatientCall {
  readonly signal: AbortSignal | undefined;
  /** In ms without progress. */
  readonly deadlineMs: number;
  readonly view: (signal: AbortSignal) => Promise<Pick<InstanceView, 'advances'>>;
}

/** Waits for a call that starts or stops an instance, as long as its agent shows that the server works on its files. */
export function whileInstanceWorks<T>(
  { signal, deadlineMs, view }: PatientCall,
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return unlessStalled(deadlineMs, signal, (limited) => {
    const reached = trackProgress(limited);
    const look = async (watching: AbortSignal): Promise<void> => {
      // The call itself reports an agent that does not answer.
      const seen = await view(watching).catch(() => null);
      if (seen?.advances !== undefined) reached(seen.advances);
    };
    return whileWatching({ signal: limited, everyMs: lookMs, look }, () => call(limited));
  });
}
