/** What a machine contributes to an archive of diagnostics. */

export interface MachineFile {
  /** Its path in the archive, below the folder of the machine. */
  readonly name: string;
  /** The name of the cluster of its node. Null for files of Kluster itself and of metadata servers. */
  readonly cluster: string | null;
}

/** In bytes; how much of the end of each log is taken. */
export const logBytes = { usual: 2 * 1024 ** 2, least: 1024, most: 16 * 1024 ** 2 } as const;

export interface FileRequest {
  readonly name: string;
  /** In ms since 1970; older lines of a log are left out. */
  readonly since: number;
  readonly logBytes: number;
}

/** Without secrets and without the values of applications, as far as they can be recognized. */
export interface FileContent {
  /** Null if the file does not exist. */
  readonly text: string | null;
  /** True if the limit of the size has kept out lines that may be of the requested time. */
  readonly isCut: boolean;
}

export interface MachineFiles {
  list(signal?: AbortSignal): Promise<readonly MachineFile[]>;
  read(request: FileRequest, signal?: AbortSignal): Promise<FileContent>;
}
