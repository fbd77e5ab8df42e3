import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';

const run = promisify(execFile);
const unitsOfSystem = '/lib/systemd/system';
const targets = ['basic', 'sysinit', 'multi-user', 'network-online', 'remote-fs', 'shutdown'];
const patient = { timeout: 30_000 };

const namespaces = ['--mount', '--net', '--uts', '--ipc'];

/** Needs systemd, and root with the right to mount cgroups, which containers often do not have. */
export async function canBoot(): Promise<boolean> {
  if (!existsSync(unitsOfSystem)) return false;
  const mount = ['mount', '-t', 'cgroup2', 'cgroup2', '/run'];
  return run('unshare', [...namespaces, ...mount]).then(
    () => true,
    () => false,
  );
}

/**
 * Real systemd in its own namespaces: a machine with the files of this one, but without its services and its
 * network.
 */
export class BootedMachine {
  readonly #script: ChildProcess;
  readonly #systemd: number;

  private constructor(script: ChildProcess, systemd: number) {
    this.#script = script;
    this.#systemd = systemd;
  }

  /** `units`: a directory for unit files. They remain when the machine ends. */
  static async boot(units: string): Promise<BootedMachine> {
    for (const name of targets.map((target) => `${target}.target`))
      await copyFile(join(unitsOfSystem, name), join(units, name));
    const script = [
      join(packageRoot(), 'test/support/boot.sh'),
      units,
      `kluster-test-${String(process.pid)}`,
    ];
    const child = spawn('unshare', [...namespaces, ...script], {
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    return vi.waitFor(async () => {
      // The script starts unshare again, which starts systemd.
      const machine = new BootedMachine(child, await childOf(await childOf(child.pid)));
      await machine.run('systemctl', 'is-system-running');
      return machine;
    }, patient);
  }

  /** Runs a program on the machine, and returns its output. */
  async run(...command: readonly string[]): Promise<string> {
    const env = { ...process.env, SYSTEMD_UNIT_PATH: '/etc/systemd/system' };
    return (await run('nsenter', ['--target', String(this.#systemd), '--all', ...command], { env })).stdout;
  }

  /** Kills all processes of the machine at once. */
  async cutPower(): Promise<void> {
    const ended = once(this.#script, 'exit');
    process.kill(this.#systemd, 'SIGKILL');
    await ended;
  }
}

async function childOf(pid: number | undefined): Promise<number> {
  const id = String(pid);
  const child = Number.parseInt(await readFile(`/proc/${id}/task/${id}/children`, 'utf8'), 10);
  if (Number.isNaN(child)) throw new Error(`process ${id} has started no other yet`);
  return child;
}
