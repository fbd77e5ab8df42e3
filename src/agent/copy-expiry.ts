import type { Logger } from 'pino';
import { withDeadline } from '../core/abort.ts';
import { errorText } from '../core/errors/kluster-error.ts';
import type { InstanceId } from '../core/ids.ts';
import { pause } from '../core/timing.ts';
import type { Instances } from './instances.ts';

const intervalMs = 3_600_000;
/** In ms, for one server. */
const serverMs = 60_000;

/** Lets servers stop tracking their changes when they no longer make backups. The list of changes would grow forever. */
export class CopyExpiry {
  readonly #instances: Instances;
  readonly #logger: Logger;
  readonly #stopped = new AbortController();
  readonly #done: Promise<void>;

  constructor(instances: Instances, logger: Logger) {
    this.#instances = instances;
    this.#logger = logger;
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped.abort(new Error('the agent ends'));
    await this.#done;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      for (const { instanceId, state } of this.#instances.list())
        if (state === 'running') await this.#expire(instanceId);
      await pause(intervalMs, signal);
    }
  }

  async #expire(instance: InstanceId): Promise<void> {
    try {
      const { copies } = this.#instances.find(instance).engine;
      await withDeadline(serverMs, this.#stopped.signal, async (signal) => copies?.forgetExpired(signal));
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      this.#logger.warn(
        { instance, reason: errorText(error) },
        'the server may still track its changes for a backup',
      );
    }
  }
}
