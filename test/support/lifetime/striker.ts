import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import type { Random } from '../../chaos/support/random.ts';
import type { CatalogProbe } from '../catalog/catalog-probe.ts';
import type { Faults, ProcessInstallation } from '../installation-process.ts';
import { killAgents } from './jobs.ts';

const victims = ['manager', 'agents', 'compute node', 'source', 'primary'] as const;
type Victim = (typeof victims)[number];

interface Scene {
  readonly installation: ProcessInstallation;
  /** Of an import. */
  readonly source?: { crash(): Promise<void> };
  readonly probe: CatalogProbe;
  readonly clusters: readonly number[];
  /** Matches the fault points of the jobs that are disturbed. */
  readonly points: RegExp;
  readonly random: Random;
  readonly log: (line: string) => void;
}

/** Lets the manager stop at fault points of its jobs, and kills a process at each of them. The kinds of process take turns. */
export class Striker {
  strikes = 0;
  readonly #scene: Scene;
  readonly #faults: Faults;
  #coming: Victim[] = [];
  #turn = Promise.resolve();

  /** @param sample `n:first`: every n-th point */
  constructor(scene: Scene, sample: string) {
    this.#scene = scene;
    this.#faults = {
      mode: `stop-sampled:${sample}`,
      file: join(scene.installation.home.directory, 'points'),
    };
  }

  async during<T>(work: () => Promise<T>): Promise<T> {
    const { installation } = this.#scene;
    await installation.killManager();
    await installation.startManager(this.#faults);
    const over = new AbortController();
    // Without the watch the manager would stay stopped, so its error does not wait for the work.
    const [[done]] = await Promise.all([
      Promise.allSettled([work().finally(() => over.abort())]),
      this.#watch(over.signal),
    ]);
    await installation.killManager();
    await installation.startManager();
    if (done.status === 'rejected') throw done.reason;
    return done.value;
  }

  /** A strike outside of the fault points. */
  strike(when: string): Promise<void> {
    return this.#inTurn(() => this.#strike(when));
  }

  /** The watch must not look at a manager that another strike is replacing. */
  #inTurn(work: () => Promise<void>): Promise<void> {
    this.#turn = this.#turn.then(work);
    return this.#turn;
  }

  async #watch(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(10)) await this.#inTurn(() => this.#strikeIfStopped());
  }

  async #strikeIfStopped(): Promise<void> {
    const { installation } = this.#scene;
    const pid = installation.managerPid ?? expect.fail('there is no manager');
    if (!/^State:\s+T/mu.test(await readFile(`/proc/${String(pid)}/status`, 'utf8'))) return;
    const point = (await readFile(this.#faults.file, 'utf8')).trim().split('\n').at(-1) ?? '';
    if (this.#scene.points.test(point)) await this.#strike(point);
    if (installation.managerPid === pid) process.kill(pid, 'SIGCONT');
  }

  async #strike(when: string): Promise<void> {
    const { installation, source, random, log } = this.#scene;
    if (this.#coming.length === 0)
      this.#coming = random.shuffled(victims).filter((one) => one !== 'source' || source !== undefined);
    const victim = this.#coming.pop() ?? 'manager';
    log(`  ${victim} killed at ${when}`);
    this.strikes += 1;
    switch (victim) {
      case 'manager':
        await installation.killManager();
        return installation.startManager(this.#faults);
      case 'agents':
        return killAgents(installation);
      case 'source':
        return source?.crash();
      case 'compute node':
      case 'primary':
        return this.#processOf(victim).then(
          (pid) => void process.kill(pid, 'SIGKILL'),
          (error: unknown) => log(`    it is still down: ${errorText(error)}`),
        );
    }
  }

  /** Asks the server itself, because the manager may be stopped. */
  async #processOf(victim: 'compute node' | 'primary'): Promise<number> {
    const { probe, clusters, random } = this.#scene;
    const { comps, shards } = await probe.cluster(random.pick(clusters));
    const [row = {}] =
      victim === 'primary'
        ? [await probe.storageRow(random.pick(shards).primary, 'SELECT @@pid_file AS file')]
        : await probe.onCompute(
            random.pick(comps),
            (session) =>
              session.query("SELECT current_setting('data_directory') || '/postmaster.pid' AS file"),
            'compute_superuser',
          );
    return Number.parseInt(await readFile(textOf(row, 'file'), 'utf8'), 10);
  }
}
