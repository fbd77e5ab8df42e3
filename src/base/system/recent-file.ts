import type { FileHandle } from 'node:fs/promises';
import { openPlainFile, readPart } from './plain-file.ts';

interface Opened {
  readonly path: string;
  readonly file: FileHandle;
  readonly openedAt: number;
  readers: number;
  closing?: NodeJS.Timeout;
}

/** In ms. Another file may get the same path, for example when a server is created again. */
const longestMs = 1000;
/** In ms, after the last read. */
const keptMs = 500;

/**
 * Keeps a file open for a moment, for many small reads in a row: to open a file of another user safely takes ten times as
 * many system calls as to read from it.
 */
export class RecentFile {
  #last: Opened | null = null;

  /** Returns fewer bytes at the end of the file; null if there is no file. */
  async read(path: string, offset: number, length: number): Promise<Buffer | null> {
    const opened = this.#usable(path) ?? (await this.#open(path));
    if (opened === null) return null;
    opened.readers += 1;
    clearTimeout(opened.closing);
    try {
      return await readPart(opened.file, offset, length);
    } finally {
      opened.readers -= 1;
      if (opened.readers === 0) this.#closeSoon(opened);
    }
  }

  #usable(path: string): Opened | null {
    const last = this.#last;
    return last?.path === path && performance.now() - last.openedAt < longestMs ? last : null;
  }

  async #open(path: string): Promise<Opened | null> {
    const openedAt = performance.now();
    const file = await openPlainFile(path);
    if (file === null) return null;
    this.#last = { path, file, openedAt, readers: 0 };
    return this.#last;
  }

  #closeSoon(opened: Opened): void {
    opened.closing = setTimeout(() => {
      if (this.#last === opened) this.#last = null;
      void opened.file.close();
    }, keptMs);
  }
}
