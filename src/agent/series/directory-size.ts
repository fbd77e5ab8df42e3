import { hasCode } from '../../core/errors/has-code.ts';
import type { SerialQueue } from '../../core/serial-queue.ts';
import { filesBelow } from '../../system/file-tree.ts';

/** In ms; a server can have thousands of files. */
const freshMs = 300_000;

/** Disk space of all files of one server, read again every few minutes. */
export class DirectorySize {
  readonly #turns: SerialQueue;
  #bytes: number | null = null;
  /** Time of the last reading on the monotonic clock. */
  #readAt = Number.NEGATIVE_INFINITY;

  /** @param turns shared by all servers: a hung disk blocks a thread of the agent, but only one */
  constructor(turns: SerialQueue) {
    this.#turns = turns;
  }

  /** The last known size. Reads it again in the background when it is old. */
  current(directories: readonly string[]): number | null {
    if (performance.now() > this.#readAt + freshMs) {
      this.#readAt = performance.now();
      void this.#turns.take(() => this.#read(directories)).catch(() => undefined);
    }
    return this.#bytes;
  }

  async #read(directories: readonly string[]): Promise<void> {
    try {
      let bytes = 0;
      for (const directory of directories)
        for (const file of await filesBelow(directory)) bytes += file.bytes;
      this.#bytes = bytes;
    } catch (error) {
      // The server has deleted a file meanwhile.
      if (!hasCode(error, 'ENOENT')) throw error;
      this.#readAt = Number.NEGATIVE_INFINITY;
    }
  }
}
