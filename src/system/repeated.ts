import type { Logger } from 'pino';
import { errorText } from '../core/errors/kluster-error.ts';
import { pause } from '../core/timing.ts';

interface RepeatedOptions {
  /** Name of the work for error messages. */
  readonly what: string;
  readonly intervalMs: number;
  readonly logger: Logger;
  readonly work: (signal: AbortSignal) => Promise<void>;
}

/** Repeats work regularly; the first time after one interval. */
export class Repeated {
  readonly #options: RepeatedOptions;
  readonly #abort = new AbortController();
  #loop: Promise<void> | null = null;

  constructor(options: RepeatedOptions) {
    this.#options = options;
  }

  start(): void {
    this.#loop ??= this.#run();
  }

  async stop(): Promise<void> {
    this.#abort.abort(new Error(`${this.#options.what}: stopped`));
    await this.#loop;
  }

  async #run(): Promise<void> {
    const { what, intervalMs, logger, work } = this.#options;
    const { signal } = this.#abort;
    while (!signal.aborted) {
      await pause(intervalMs, signal);
      if (signal.aborted) return;
      try {
        await work(signal);
      } catch (error) {
        if (!signal.aborted) logger.warn({ reason: errorText(error) }, `${what}: tried again later`);
      }
    }
  }
}
