/** One stored object. */
export interface StoredObject {
  /** A name that `checkedName` accepts. */
  readonly name: string;
  /** In bytes. */
  readonly size: number;
}

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/**
 * A storage for backups: a directory, an S3 bucket, HDFS or a host with SFTP. Objects are small (some tens of
 * MiB at most) and held in memory. So every call can be repeated as a whole, and no multipart uploads are
 * needed.
 *
 * Errors: `vault_unreachable` when the storage does not answer or is temporarily unavailable; a repetition
 * may succeed. `vault_refused` for everything else.
 */
export interface Vault {
  /** For messages: kind, address and path, without secrets. */
  readonly description: string;
  /** True if a call blocks until the storage answers and cannot be aborted. */
  readonly holdsProcess?: true;
  /**
   * Resolves when the object is stored durably. It replaces an older object atomically: readers never see a
   * partial object.
   * @param content the caller may free it when this call or a repetition has succeeded. So a call that may continue after
   * an abort must copy it at once, unless the vault has `holdsProcess`.
   */
  put(name: string, content: Uint8Array, signal: AbortSignal): Promise<void>;
  /** Null if there is no such object. A range beyond the end gives the bytes up to the end. The caller owns them. */
  get(name: string, signal: AbortSignal, range?: ByteRange): Promise<Buffer | null>;
  /** All objects whose name begins with `<folder>/`, sorted by name. */
  list(folder: string, signal: AbortSignal): Promise<readonly StoredObject[]>;
  /** Also succeeds if there is no such object. */
  remove(name: string, signal: AbortSignal): Promise<void>;
  /**
   * Only if the storage has real folders. Removes one if it is empty. A `put` that loses its folder by this fails with
   * `vault_unreachable`.
   * @returns false if the folder stays
   */
  removeEmptyFolder?(folder: string, signal: AbortSignal): Promise<boolean>;
  /** Closes connections; running calls fail. */
  close(): void;
}
