import { errorText } from '../core/errors/kluster-error.ts';
import { within } from '../core/timing.ts';
import { boundLog } from './bounded-log.ts';
import type { EngineUser } from './engine-user.ts';
import { startPeriodic, type Periodic } from './periodic.ts';

export interface WatchedLog {
  readonly path: string;
  readonly owner: Pick<EngineUser, 'uid' | 'gid'>;
}

const checkMs = 20_000;
/** In ms; a process that was killed while it shortened a log may have left a program that ends soon. */
const firstCheckMs = 2_000;
/** In ms; `stop` does not wait longer for a disk that hangs. */
const stopMs = 5_000;

/** Limits the size of logs until `stop`. */
export class LogWatch {
  readonly #periodic: Periodic;

  /** `failed` is called once for each reason. */
  constructor(logs: () => readonly WatchedLog[], failed: (path: string, reason: string) => void) {
    const told = new Map<string, string>();
    const work = async (signal: AbortSignal): Promise<void> => {
      for (const { path, owner } of logs()) {
        if (signal.aborted) return;
        await boundLog(path, owner).catch((error: unknown) => {
          const reason = errorText(error);
          if (told.get(path) !== reason) failed(path, reason);
          told.set(path, reason);
        });
      }
    };
    this.#periodic = startPeriodic({ intervalMs: checkMs, firstMs: firstCheckMs, work });
  }

  async stop(): Promise<void> {
    await within(stopMs, this.#periodic.stop());
  }
}
