import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ComputeNodeJson } from '../../../src/base/core/api/rest-types.ts';
import { findPostgres } from '../../../src/base/engines/installation/installation.ts';
import { postgresCandidates } from '../../../src/base/engines/installation/postgres-installation.ts';
import { packageRoot } from '../../../src/base/system/package-root.ts';
import { readLiveProcess } from '../../../src/control/manager/process-file.ts';
import { runIn } from '../clone.ts';
import { status } from '../command-line.ts';
import { ownDirectory } from '../scratch.ts';
import { copyEngines, replaceExtension } from './earlier-build.ts';

export const patiently = { timeout: 240_000, interval: 1000 };

/** An installation of an earlier build, with engines of its own, so that it can be updated apart from others. */
export class EarlierSite {
  readonly directory: string;
  readonly home: string;
  readonly #engines: string;
  #build: string;

  private constructor(directory: string, build: string) {
    this.directory = directory;
    this.home = join(directory, 'home');
    this.#engines = join(directory, 'engines');
    this.#build = build;
  }

  static async install(build: string): Promise<EarlierSite> {
    const site = new EarlierSite(await ownDirectory(), build);
    await copyEngines(build, site.#engines);
    return site;
  }

  /** Runs `kluster` of the installed build. */
  run(...words: readonly string[]): Promise<string> {
    const program = [process.execPath, 'bin/kluster', '--home', this.home];
    return runIn(this.#build, 'env', `KLUSTER_ENGINES=${this.#engines}`, ...program, ...words);
  }

  /** Installs this build, and restarts the manager and the agent. Compute nodes keep the earlier library. */
  async update(): Promise<void> {
    const candidates = await postgresCandidates(this.#engines);
    const directory = candidates.find((one) => one.startsWith(this.#engines)) ?? expect.fail('no copy');
    await replaceExtension(await findPostgres(), await findPostgres({ directory }));
    this.#build = packageRoot();
    await this.restartProgram('manager');
    await this.restartProgram('agent');
  }

  async restartProgram(name: 'manager' | 'agent'): Promise<void> {
    const { pid } =
      (await readLiveProcess(join(this.home, 'run', `${name}.pid`))) ?? expect.fail(`no ${name} runs`);
    process.kill(pid);
    // A process that has ended has no command line, also before its parent has noticed.
    await expect
      .poll(() => readFile(`/proc/${String(pid)}/cmdline`, 'utf8').catch(() => ''), patiently)
      .toBe('');
    await this.run('up', '--no-cluster');
  }

  async comps(cluster: number): Promise<readonly ComputeNodeJson[]> {
    return (await status(this.home)).clusters[cluster - 1]?.comps ?? [];
  }

  /** Of the first cluster. */
  async restartNode(comp: number): Promise<void> {
    const { hostaddr, port } =
      (await this.comps(1)).find(({ comp_id: id }) => id === comp) ?? expect.fail('no such node');
    const node = ['--hostaddr', hostaddr, '--port', String(port)];
    await this.run('control-instance', ...node, '--control', 'restart', '--watch');
  }
}
