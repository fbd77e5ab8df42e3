import type { FileHandle } from 'node:fs/promises';

export interface ImageFile {
  /** Relative to the directory, with `/`. */
  readonly path: string;
  readonly bytes: number;
}

/** The files of a directory. */
export interface ImageFiles {
  list(): Promise<readonly ImageFile[]>;
  open<T>(path: string, work: (file: FileHandle) => Promise<T>): Promise<T>;
}

/** In the order of the index. */
export const sortedFiles = async (files: ImageFiles): Promise<readonly ImageFile[]> =>
  (await files.list()).toSorted((a, b) => (a.path < b.path ? -1 : 1));
