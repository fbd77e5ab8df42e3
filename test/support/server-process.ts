import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { clockVariable } from './fakes/stepped-clock.ts';

/** In ms; long enough for a busy machine. */
const startDeadlineMs = 120_000;
const pollMs = 20;

/** A server in a separate process. */
export class ServerProcess {
  readonly #child: ChildProcess;
  readonly ended: Promise<NodeJS.Signals | number | null>;

  constructor(child: ChildProcess) {
    this.#child = child;
    this.ended = new Promise((resolve) => {
      child.once('exit', (code, signal) => resolve(signal ?? code));
    });
  }

  get pid(): number {
    const { pid } = this.#child;
    if (pid === undefined) throw new Error('a server process did not start');
    return pid;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /** Writes to the standard input of the process and closes it. */
  tell(text: string): void {
    this.#child.stdin?.end(text);
  }

  /** Sends SIGKILL. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }
}

/**
 * The compiled and joined file. Node.js alone cannot run the sources, and compiling at each start would take too long.
 */
export function compiled(name: string): string {
  const program = join(packageRoot(), 'dist', 'test-program', `${name}.js`);
  if (!existsSync(program)) throw new Error(`${program} is missing: compile first (npm test does)`);
  return program;
}

export async function startServer(
  command: readonly string[],
  logFile: string,
  clock?: string,
): Promise<ServerProcess> {
  const [file = process.execPath, ...args] = command;
  const log = await open(logFile, 'a');
  try {
    return new ServerProcess(
      spawn(file, args, {
        stdio: ['pipe', log.fd, log.fd],
        // As `kluster up` starts it. Linux divides busy processors among sessions, and each database server has its own.
        detached: true,
        env: { ...process.env, ...(clock !== undefined && { [clockVariable]: clock }) },
      }),
    );
  } finally {
    await log.close();
  }
}

/** Waits until the server accepts connections; throws if it has ended. */
export async function served(
  server: ServerProcess,
  at: { readonly host: string; readonly port: number },
): Promise<'serving' | NodeJS.Signals | number | null> {
  const deadline = performance.now() + startDeadlineMs;
  while (performance.now() < deadline) {
    if (!server.isRunning) return server.ended;
    if (await accepts(at)) return 'serving';
    await sleep(pollMs);
  }
  await server.kill();
  throw new Error(`no answer at ${at.host}:${String(at.port)} within ${String(startDeadlineMs)} ms`);
}

/** Whether a server accepts connections at this address. */
export function accepts(at: { readonly host: string; readonly port: number }): Promise<boolean> {
  return new Promise((resolve) => {
    // From another address: Linux could otherwise choose the port of the server for the connection itself,
    // which would then connect to itself and block the port for a minute.
    const from = at.host.startsWith('127.') ? { localAddress: '127.255.255.254' } : {};
    const socket = connect({ ...at, ...from });
    const settle = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.once('connect', () => settle(true));
    socket.once('error', () => settle(false));
  });
}
