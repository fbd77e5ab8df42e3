import { setTimeout as sleep } from 'node:timers/promises';
import { identityOf, sendSignal } from '../../src/engines/process-identity.ts';
import type { Span } from './clients.ts';
import { meanwhile } from './meanwhile.ts';
import { imageProcessesOf } from './processes.ts';

const runningMs = 4000;
const suspendedMs = 2000;

/**
 * Suspends the storing of a backup again and again. The speed of a shared machine changes by a third within minutes, so
 * only close moments with and without the backup can be compared.
 */
export class SuspendedBackup {
  /** The first span includes the whole copy of the server, which cannot be suspended. */
  readonly running: Span[] = [];
  readonly suspended: Span[] = [];
  isRunning = false;
  readonly #agents: readonly number[];
  #since = 0;

  /** @param agents their process ids */
  constructor(agents: readonly number[]) {
    this.#agents = agents;
  }

  async run(backup: () => Promise<unknown>): Promise<void> {
    this.#since = performance.now();
    this.isRunning = true;
    await meanwhile(
      () => backup().finally(() => this.#turn()),
      () => this.#suspendOnce(),
    );
  }

  async #suspendOnce(): Promise<void> {
    await sleep(runningMs);
    const pids = (await Promise.all(this.#agents.map(imageProcessesOf))).flat();
    const storing = pids.flatMap((pid) => identityOf(pid) ?? []).filter((one) => sendSignal(one, 'SIGSTOP'));
    if (storing.length === 0) return;
    this.#turn();
    await sleep(suspendedMs);
    for (const one of storing) sendSignal(one, 'SIGCONT');
    this.#turn();
  }

  #turn(): void {
    const now = performance.now();
    (this.isRunning ? this.running : this.suspended).push({ from: this.#since, to: now });
    this.#since = now;
    this.isRunning = !this.isRunning;
  }
}
