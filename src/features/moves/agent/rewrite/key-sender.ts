import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { changedKeys } from '../../../../base/changes/rows/changed-keys.ts';
import type { ChangeTarget } from '../../../../base/changes/pipeline/follow.ts';
import type { RewrittenPart } from './rewritten-part.ts';
import type { WaitingStatement } from './waiting-statement.ts';

/** Half of MESSAGE_BYTES in `compute/src/definitions/rewrite/rewrite_mailbox.c`. */
const mostBytes = 256 * 1024;

/**
 * Tells the statement which rows have changed; it copies them again as they are then. Nothing is lost, for the reasons that
 * `RowReplacer` gives.
 */
export class KeySender implements ChangeTarget<ChangedRows<RewrittenPart>, unknown> {
  readonly #statement: WaitingStatement;
  readonly #unsent = new Map<number, string[]>();
  #bytes = 0;
  /** An earlier agent may have sent keys without having them applied. */
  #hasSent = true;

  constructor(statement: WaitingStatement) {
    this.#statement = statement;
  }

  begin(): void {
    // The lock of the statement keeps DDL away from its tables.
  }

  async change(changes: readonly ChangedRows<RewrittenPart>[]): Promise<void> {
    for (const rows of changes) {
      for (const key of changedKeys(rows)) {
        const words = this.#unsent.get(rows.table.number) ?? [];
        this.#unsent.set(rows.table.number, words);
        words.push(...key);
        this.#bytes += key.reduce((sum, word) => sum + Buffer.byteLength(word) + 1, 0);
        if (this.#bytes > mostBytes) await this.#send();
      }
    }
  }

  /** The position is stored between rounds, and not while the table is locked. */
  async commit(): Promise<{ readonly isStored: false } | { readonly conflict: Error }> {
    await this.#send();
    if (this.#hasSent && (await this.#statement.order(['apply'])).state === 'conflict')
      return { conflict: new Error('a unique key refuses changed rows') };
    this.#hasSent = false;
    return { isStored: false };
  }

  async #send(): Promise<void> {
    for (const [part, words] of this.#unsent) {
      await this.#statement.order(['changed', part, ...words]);
      this.#hasSent = true;
    }
    this.#unsent.clear();
    this.#bytes = 0;
  }
}
