import { errorText } from '../core/errors/kluster-error.ts';
import { pause } from '../core/timing.ts';
import type { Services } from '../jobs/services.ts';
import type { Resources } from '../system/resources.ts';

interface Repeated {
  /** Describes the work in the log after an error. */
  readonly name: string;
  readonly intervalMs: number;
  readonly work: (signal: AbortSignal) => Promise<void>;
}

/** Repeats work until the term of this manager ends. */
export function repeatInTerm(
  { logger }: Pick<Services, 'logger'>,
  { name, intervalMs, work }: Repeated,
  resources: Resources,
): void {
  const ended = new AbortController();
  const { signal } = ended;
  const run = async (): Promise<void> => {
    while (!signal.aborted) {
      await work(signal).catch((error: unknown) => {
        if (!signal.aborted) logger.warn({ reason: errorText(error) }, `${name}: will be tried again`);
      });
      await pause(intervalMs, signal);
    }
  };
  const running = run();
  resources.add(name, async () => {
    ended.abort(new Error('the term has ended'));
    await running;
  });
}
