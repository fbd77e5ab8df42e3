import type { FileHandle } from 'node:fs/promises';

/** Files of single tables in the data directory of a server (MySQL manual, "Importing InnoDB Tables"). */
export interface TableFiles {
  /** Null if the file does not exist. */
  read<T>(name: string, work: (file: FileHandle) => Promise<T>): Promise<T | null>;
  /** Writes a file that the server can then import. An incomplete file never appears under its name. */
  write(name: string, fill: (file: FileHandle) => Promise<void>): Promise<void>;
  remove(names: readonly string[]): Promise<void>;
}
