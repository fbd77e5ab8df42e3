import { setTimeout as sleep } from 'node:timers/promises';
import { readCloneStatus } from '../../src/base/engines/mysql/replication/clone.ts';
import { identityOf, sendSignal } from '../../src/base/system/process-identity.ts';
import { numberOf, type SqlSession } from '../../src/base/engines/sql.ts';
import type { Span } from './clients.ts';
import { meanwhile } from './meanwhile.ts';
import { imageProcessesOf } from './processes.ts';

const runningMs = 6000;
const suspendedMs = 3000;
/** A copy follows a new limit within this time, which counts neither as running nor as suspended. */
const followMs = 1500;

/**
 * Suspends a backup again and again. The speed of a shared machine changes by a third within minutes, so only close
 * moments with and without the backup can be compared. The copy of the server cannot be stopped, only limited to 1 MiB/s.
 */
export class SuspendedBackup {
  readonly running: Span[] = [];
  readonly suspended: Span[] = [];
  isRunning = false;
  readonly #agents: readonly number[];
  readonly #servers: readonly SqlSession[];
  #since = 0;

  /** @param agents their process ids */
  constructor(agents: readonly number[], servers: readonly SqlSession[]) {
    this.#agents = agents;
    this.#servers = servers;
  }

  async run(backup: () => Promise<unknown>): Promise<void> {
    this.#since = performance.now();
    this.isRunning = true;
    let endedAt = Infinity;
    await meanwhile(
      () => backup().finally(() => (endedAt = performance.now())),
      async () => {
        await sleep(runningMs);
        if (endedAt !== Infinity) return;
        await this.#suspendStoring();
        for (const server of this.#servers) await this.#suspendCopy(server);
      },
    );
    if (endedAt > this.#since) this.running.push({ from: this.#since, to: endedAt });
    this.isRunning = false;
  }

  async #suspendStoring(): Promise<void> {
    // The process exists during the copy already, and stopping it then would suspend nothing.
    for (const server of this.#servers) if ((await readCloneStatus(server))?.state === 'In Progress') return;
    const pids = (await Promise.all(this.#agents.map(imageProcessesOf))).flat();
    const storing = pids.flatMap((pid) => identityOf(pid) ?? []).filter((one) => sendSignal(one, 'SIGSTOP'));
    if (storing.length === 0) return;
    await this.#pause(0, () => {
      for (const one of storing) sendSignal(one, 'SIGCONT');
      return Promise.resolve();
    });
  }

  async #suspendCopy(server: SqlSession): Promise<void> {
    const [row] = await server.rows('SELECT @@clone_max_data_bandwidth AS value');
    const limit = row === undefined ? 0 : numberOf(row, 'value');
    if (limit <= 1) return;
    // The agent may lift the limit at any moment, and this must last.
    const change = (from: number, to: number): Promise<unknown> =>
      server.query(
        `SET GLOBAL clone_max_data_bandwidth =
           CAST(IF(@@clone_max_data_bandwidth = ${String(from)}, ${String(to)}, @@clone_max_data_bandwidth) AS UNSIGNED)`,
      );
    await change(limit, 1);
    await this.#pause(followMs, () => change(1, limit));
  }

  async #pause(delayMs: number, resume: () => Promise<unknown>): Promise<void> {
    this.running.push({ from: this.#since, to: performance.now() });
    this.isRunning = false;
    await sleep(delayMs);
    const from = performance.now();
    await sleep(suspendedMs);
    this.suspended.push({ from, to: performance.now() });
    await resume();
    await sleep(delayMs);
    this.#since = performance.now();
    this.isRunning = true;
  }
}
