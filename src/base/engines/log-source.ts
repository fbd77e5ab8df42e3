export interface LogFile {
  readonly name: string;
  /** Increases from file to file. */
  readonly number: number;
}

/** The bytes of logs on disk. */
export interface LogContent {
  /** Number of bytes that survive a crash of the machine; null if the server has deleted the file. */
  durableBytes(file: LogFile): Promise<number | null>;
  /**
   * Returns fewer bytes at the end of the file; null if the server has deleted the file. The caller owns the buffer, and
   * may free it.
   */
  read(file: LogFile, offset: number, length: number): Promise<Buffer | null>;
}

/** The binary logs or the relay logs of one server, read from its disk. */
export interface LogSource extends LogContent {
  /** @throws KlusterError binary_log_unreadable when the server has none yet */
  serverUuid(): Promise<string>;
  /** Oldest first; the last one is still being written. */
  files(): Promise<readonly LogFile[]>;
}
