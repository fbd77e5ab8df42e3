import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { EngineUser } from '../../base/engines/installation/installation.ts';
import { asUser, cleanEnvironment } from '../../base/system/run-program.ts';

/** Typical size of an engine's write. The block is overwritten, so it needs no additional space. */
const blockBytes = 4096;
const shownOutput = 500;

/** Result of a test write. */
export type WriteOutcome =
  | { readonly kind: 'written' }
  | { readonly kind: 'no_room' }
  | { readonly kind: 'refused'; readonly reason: string }
  /** The test itself failed, so nothing is known about the disk. */
  | { readonly kind: 'unknown' };

/** Messages of dd in the C locale. */
const noRoom = /No space left on device|Disk quota exceeded/;
const refused = /Read-only file system|Input\/output error|Structure needs cleaning/;

/**
 * Writes one block to a file and waits until it is on the disk. This needs a separate process: a write to a
 * hung disk cannot be cancelled and would block a thread of the agent for ever.
 */
export class WriteProbe {
  readonly outcome: Promise<WriteOutcome>;
  readonly #child: ChildProcess;

  constructor(file: string, user: EngineUser) {
    const args = [
      'if=/dev/zero',
      `of=${file}`,
      `bs=${String(blockBytes)}`,
      'count=1',
      'conv=notrunc,fsync',
      'status=none',
    ];
    const child = spawn('dd', args, {
      cwd: '/',
      env: cleanEnvironment,
      stdio: ['ignore', 'ignore', 'pipe'],
      ...asUser(user),
    });
    this.#child = child;
    let said = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      said = `${said}${text}`.slice(-shownOutput);
    });
    this.outcome = new Promise((resolve) => {
      child.once('error', () => {
        resolve({ kind: 'unknown' });
      });
      child.once('close', (code) => {
        resolve(judged(code, said.trim()));
      });
    });
  }

  /** Whether the process waits for the disk (state D), and not only for CPU time on a busy machine. */
  get waitsForDisk(): boolean {
    const { pid } = this.#child;
    if (pid === undefined) return false;
    try {
      // The state follows the program's name in parentheses, proc(5).
      return /\) D /.test(readFileSync(`/proc/${String(pid)}/stat`, 'utf8'));
    } catch (error) {
      if (error instanceof Error && 'code' in error) return false;
      throw error;
    }
  }

  /** Does not wait for the process: a write to a hung disk cannot be cancelled. */
  abandon(): void {
    this.#child.kill('SIGKILL');
    this.#child.stderr?.destroy();
    this.#child.unref();
  }
}

function judged(code: number | null, said: string): WriteOutcome {
  if (code === 0) return { kind: 'written' };
  if (noRoom.test(said)) return { kind: 'no_room' };
  return refused.test(said) ? { kind: 'refused', reason: said } : { kind: 'unknown' };
}
