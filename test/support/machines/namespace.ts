import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** A process that keeps a network namespace, which disappears when the process ends. */
export class Namespace {
  readonly #holder: ChildProcess;

  private constructor(holder: ChildProcess) {
    this.#holder = holder;
  }

  static async make(): Promise<Namespace> {
    // `cat` answers when the namespace exists, and ends when its standard input is closed.
    const holder = spawn('unshare', ['--net', 'cat'], { stdio: ['pipe', 'pipe', 'ignore'] });
    holder.stdin.write('ready');
    const failed = once(holder, 'exit').then(() => {
      throw new Error('unshare --net was refused');
    });
    await Promise.race([once(holder.stdout, 'data'), failed]);
    failed.catch(() => undefined);
    return new Namespace(holder);
  }

  get pid(): string {
    return String(this.#holder.pid);
  }

  /** The start of a command that runs in the namespace. */
  get enter(): readonly string[] {
    return ['nsenter', ...this.#inside];
  }

  get #inside(): readonly string[] {
    return [`--net=/proc/${this.pid}/ns/net`, '--'];
  }

  async ip(...args: readonly string[]): Promise<void> {
    await run('nsenter', [...this.#inside, 'ip', ...args]);
  }

  /** Limits the speed of outgoing data. */
  async throttle(device: string, megabits: number): Promise<void> {
    const rate = ['rate', `${String(megabits)}mbit`, 'burst', '256kb', 'latency', '50ms'];
    await run('nsenter', [...this.#inside, 'tc', 'qdisc', 'replace', 'dev', device, 'root', 'tbf', ...rate]);
  }

  async set(name: string, value: string): Promise<void> {
    await run('nsenter', [...this.#inside, 'sysctl', '-qw', `${name}=${value}`]);
  }

  async close(): Promise<void> {
    const ended = once(this.#holder, 'exit');
    this.#holder.kill('SIGKILL');
    await ended;
  }
}
