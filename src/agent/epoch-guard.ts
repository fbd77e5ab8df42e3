import { readFile } from 'node:fs/promises';
import { unlessMissing } from '../base/core/errors/has-code.ts';
import { KlusterError } from '../base/core/errors/kluster-error.ts';
import { replaceFile } from '../base/system/replace-file.ts';

/** Refuses managers that no longer lead. A new epoch is stored on disk before it is used. */
export class EpochGuard {
  readonly #path: string;
  #highest: number;
  #saving: Promise<void> = Promise.resolve();

  private constructor(path: string, highest: number) {
    this.#path = path;
    this.#highest = highest;
  }

  static async open(path: string): Promise<EpochGuard> {
    const text = (await unlessMissing(readFile(path, 'utf8'))) ?? '0\n';
    if (!/^\d{1,15}\n$/.test(text)) throw new KlusterError('internal', `${path} does not hold an epoch`);
    return new EpochGuard(path, Number(text));
  }

  /** @throws KlusterError stale_epoch */
  async admit(epoch: number): Promise<void> {
    if (epoch > this.#highest) {
      this.#highest = epoch;
      const saved = this.#saving.then(() => replaceFile(this.#path, `${String(this.#highest)}\n`));
      this.#saving = saved.catch(() => undefined);
      await saved;
    }
    // Checked again after the write, because a newer epoch may have arrived meanwhile.
    if (epoch < this.#highest) {
      throw new KlusterError(
        'stale_epoch',
        `The request has the outdated epoch ${String(epoch)}; this agent obeys epoch ${String(this.#highest)}`,
      );
    }
  }
}
