import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { ensureHome, homeAt, type Home } from '../../src/control/manager/home.ts';
import { endProcess, leftProcesses } from '../../test/support/leftovers.ts';
import type { MachineNetwork } from '../../test/support/machines/machine-network.ts';
import { shareTemplates } from '../support/shared-templates.ts';
import { endAll } from '../support/workspace.ts';

const run = promisify(execFile);
const program = join(packageRoot(), 'bin', 'kluster');
const commandMs = 300_000;

/** A machine with its own address and home, on which everything was started by the command `kluster`. */
export class VanishingMachine {
  readonly hostaddr: string;
  readonly home: Home;
  readonly #network: MachineNetwork;

  private constructor(network: MachineNetwork, hostaddr: string, directory: string) {
    this.#network = network;
    this.hostaddr = hostaddr;
    this.home = homeAt(directory);
  }

  static async make(network: MachineNetwork, hostaddr: string, directory: string): Promise<VanishingMachine> {
    const machine = new VanishingMachine(network, hostaddr, directory);
    await ensureHome(machine.home);
    await shareTemplates(machine.home);
    return machine;
  }

  /**
   * Runs a command of `kluster` on this machine.
   * @param typed its standard input
   * @returns its output
   */
  async kluster(words: readonly string[], typed = ''): Promise<string> {
    const command = ['netns', 'exec', this.#network.namespaceOf(this.hostaddr), process.execPath, program];
    const running = run('ip', [...command, ...words], {
      env: { ...process.env, KLUSTER_HOME: this.home.directory },
      timeout: commandMs,
    });
    running.child.stdin?.end(typed);
    return (await running).stdout;
  }

  /** As if the power had failed: every process ends, and nobody gets an answer or a refusal any more. */
  async vanish(): Promise<void> {
    const { directory } = this.home;
    const found = await leftProcesses({ id: directory, directory }, 0);
    await this.#network.cut(this.hostaddr);
    await Promise.all(found.map(endProcess));
    await endAll(directory);
  }

  /** As after a restart of the machine. */
  async comeBack(): Promise<void> {
    await this.#network.repair(this.hostaddr);
    await this.kluster(['up', '--no-cluster']);
  }
}
