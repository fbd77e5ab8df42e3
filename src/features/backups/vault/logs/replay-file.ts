import type { FileHandle } from 'node:fs/promises';
import type { LoggedTransaction } from '../../../../base/core/binary-log/log-reader.ts';

/** Writes the transactions to replay to a file, which is a valid binary log. */
export class ReplayFile {
  readonly #file: FileHandle;
  readonly #isKept: (transaction: LoggedTransaction) => boolean;
  #written = 0;
  /** Start of the last transaction in the file. */
  #boundary = 0;

  constructor(file: FileHandle, isKept: (transaction: LoggedTransaction) => boolean) {
    this.#file = file;
    this.#isKept = isKept;
  }

  /** Writes the bytes before the first transaction. */
  async begin(head: Buffer): Promise<void> {
    await this.#write(head);
    this.#boundary = this.#written;
  }

  /**
   * @param position position of the bytes in the log
   * @param ended transactions that end in these bytes
   */
  async add(bytes: Buffer, position: number, ended: readonly LoggedTransaction[]): Promise<void> {
    let from = position;
    for (const transaction of ended) {
      const { offset, length } = transaction;
      if (!this.#isKept(transaction)) {
        if (offset < position) await this.#cut();
        else await this.#write(bytes.subarray(from - position, offset - position));
        from = offset + length;
      }
    }
    await this.#write(bytes.subarray(from - position));
    const last = ended.at(-1);
    if (last !== undefined)
      this.#boundary = this.#written - (position + bytes.length - last.offset - last.length);
  }

  /** Removes an incomplete transaction at the end. */
  async finish(): Promise<void> {
    await this.#cut();
  }

  async #cut(): Promise<void> {
    await this.#file.truncate(this.#boundary);
    this.#written = this.#boundary;
  }

  async #write(bytes: Buffer): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const { bytesWritten } = await this.#file.write(bytes, done, bytes.length - done, this.#written);
      done += bytesWritten;
      this.#written += bytesWritten;
    }
  }
}
