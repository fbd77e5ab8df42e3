import type { Logger } from 'pino';
import { withDeadline } from '../base/core/abort.ts';
import type { InstanceView } from '../base/core/agent-protocol.ts';
import { errorText } from '../base/core/errors/kluster-error.ts';
import type { EngineInstance } from '../base/engines/engine.ts';
import { startPeriodic, type Periodic } from '../base/system/periodic.ts';
import type { Instances } from './instances/instances.ts';

export interface RoutineWork {
  readonly intervalMs: number;
  /** In ms, for one server; a server that hangs is tried again after the interval. */
  readonly serverMs: number;
  /** The warning in the log if `run` fails. */
  readonly failure: string;
  readonly run: (engine: EngineInstance, signal: AbortSignal) => Promise<void>;
}

/** Repeats work on all running servers of the machine; the first time at once. */
export class ServerRoutine {
  readonly #work: RoutineWork;
  readonly #instances: Instances;
  readonly #logger: Logger;
  readonly #stopped = new AbortController();
  /** The last reason for each instance, so that the log has it once. */
  readonly #told = new Map<string, string>();
  readonly #periodic: Periodic;

  constructor(work: RoutineWork, instances: Instances, logger: Logger) {
    this.#work = work;
    this.#instances = instances;
    this.#logger = logger;
    this.#periodic = startPeriodic({ intervalMs: work.intervalMs, firstMs: 0, work: () => this.check() });
  }

  /** Returns when the work is done on all servers that answer. */
  async check(): Promise<void> {
    const running = this.#instances.list().filter(({ state }) => state === 'running');
    await Promise.all(running.map((instance) => this.#runOn(instance)));
  }

  async stop(): Promise<void> {
    this.#stopped.abort(new Error('the agent ends'));
    await this.#periodic.stop();
  }

  async #runOn({ instanceId }: InstanceView): Promise<void> {
    const { serverMs, failure, run } = this.#work;
    try {
      const { engine } = this.#instances.find(instanceId);
      await withDeadline(serverMs, this.#stopped.signal, (signal) => run(engine, signal));
      this.#told.delete(instanceId);
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      const reason = errorText(error);
      if (this.#told.get(instanceId) !== reason) this.#logger.warn({ instance: instanceId, reason }, failure);
      this.#told.set(instanceId, reason);
    }
  }
}
