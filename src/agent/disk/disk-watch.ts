import { statfs } from 'node:fs/promises';
import type { DiskReport } from '../../base/core/agent-protocol.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { whenAborted } from '../../base/core/timing.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';
import type { WriteOutcome, WriteProbe } from './write-probe.ts';

const mebibyte = 1024 * 1024;
/** With less free space the disk counts as full: a growing table needs a few MiB at once. */
const fullBelowBytes = 8 * mebibyte;
/** Free space at which a full disk counts as usable again. */
const emptyAgainBytes = 16 * mebibyte;
/** With less free space a server should not get additional work. */
const lowBelowBytes = 64 * mebibyte;

/** Result of one check; space null: not checked. */
export interface DiskCheck {
  readonly write: WriteOutcome;
  readonly availableBytes: number | null;
}

/** The new state of a disk after a check with a completed write. Pure. */
export function diskAfter(before: DiskReport['state'], { write, availableBytes }: DiskCheck): DiskReport {
  const availableMb = availableBytes === null ? null : Math.floor(availableBytes / mebibyte);
  if (write.kind === 'refused') return { state: 'failing', availableMb, reason: write.reason };
  const bytes = availableBytes ?? Number.MAX_SAFE_INTEGER;
  const limit = before === 'full' ? emptyAgainBytes : fullBelowBytes;
  if (write.kind === 'no_room' || bytes < limit) return { state: 'full', availableMb, reason: null };
  return { state: bytes < lowBelowBytes ? 'low' : 'room', availableMb, reason: null };
}

/** Access to the disk; replaced in tests. */
export interface DiskAccess {
  /** Writes a block and waits until it is on the disk. */
  write(): Pick<WriteProbe, 'outcome' | 'waitsForDisk' | 'abandon'>;
  /** Free space for engines in bytes. */
  available(): Promise<number>;
}

export interface DiskWatchOptions {
  readonly access: DiskAccess;
  /** Called when the state changes. */
  changed(): void;
  readonly intervalMs?: number;
  readonly frozenMs?: number;
}

const defaultIntervalMs = 2000;
/** In ms; a busy disk may take seconds. A slower disk is useless for a primary. */
const defaultFrozenMs = 5000;
/** In ms; interval between checks of a late write. */
const lateCheckMs = 250;

/** Checks one disk continuously: free space, and whether writes succeed. */
export class DiskWatch {
  readonly #options: DiskWatchOptions;
  readonly #loop: Periodic;
  #report: DiskReport = { state: 'room', availableMb: null, reason: null };

  constructor(options: DiskWatchOptions) {
    this.#options = options;
    const { intervalMs = defaultIntervalMs } = options;
    this.#loop = startPeriodic({ intervalMs, firstMs: 0, work: (signal) => this.#check(signal) });
  }

  get report(): DiskReport {
    return this.#report;
  }

  /** Does not wait for a hung disk. */
  stop(): void {
    void this.#loop.stop();
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { access } = this.#options;
    const write = await this.#written(signal);
    if (write === null) return;
    // Only after a successful write: on a hung disk this call would block a thread of the agent.
    const availableBytes = await access.available().catch(() => null);
    if (!signal.aborted) this.#update(diskAfter(this.#report.state, { write, availableBytes }));
  }

  /** Null after `stop`. */
  async #written(signal: AbortSignal): Promise<WriteOutcome | null> {
    const { access, frozenMs = defaultFrozenMs } = this.#options;
    const probe = access.write();
    const start = performance.now();
    const late = setInterval(
      () => {
        if (signal.aborted || performance.now() - start < frozenMs || !probe.waitsForDisk) return;
        const reason = `a write has not returned for ${String(frozenMs)} ms`;
        this.#update({ state: 'frozen', availableMb: this.#report.availableMb, reason });
      },
      Math.min(lateCheckMs, frozenMs),
    );
    let stopListening = (): void => undefined;
    const stopped = new Promise<null>((resolve) => {
      stopListening = whenAborted(signal, () => resolve(null));
    });
    try {
      return await Promise.race([probe.outcome, stopped]);
    } finally {
      stopListening();
      clearInterval(late);
      if (signal.aborted) probe.abandon();
    }
  }

  #update(report: DiskReport): void {
    const { state } = this.#report;
    this.#report = report;
    if (state !== report.state) this.#options.changed();
  }
}

/** Free space for an unprivileged process on the file system of a path, in bytes. */
export async function availableBytes(path: string): Promise<number> {
  try {
    const { bavail, bsize } = await statfs(path);
    return bavail * bsize;
  } catch (error) {
    throw new Error(`the free space of ${path} is unknown: ${errorText(error)}`, { cause: error });
  }
}
