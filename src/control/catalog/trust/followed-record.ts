import type Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { SerialQueue } from '../../../base/core/serial-queue.ts';
import type { OutsideRecord } from '../outside-record.ts';

interface FollowedRecordOptions<Schema extends Type.TSchema> {
  /** For messages. */
  readonly name: string;
  readonly schema: Schema;
  readonly outside: OutsideRecord;
  /** Before the first change. */
  readonly first: Type.Static<Schema>;
  /** Called with the record whenever it was read or written. */
  readonly use: (record: Type.Static<Schema>) => Promise<void>;
}

/** A record that only the leader changes, and that all managers follow. */
export class FollowedRecord<Schema extends Type.TSchema> {
  readonly #options: FollowedRecordOptions<Schema>;
  /** So that a slow `refresh` does not bring back what a change has replaced. */
  readonly #turns = new SerialQueue();

  constructor(options: FollowedRecordOptions<Schema>) {
    this.#options = options;
  }

  async refresh(signal: AbortSignal): Promise<void> {
    const { outside, use } = this.#options;
    await this.#turns.take(async () => use(this.#parse(await outside.read(signal))));
  }

  /**
   * @param step returns null if there is nothing to change
   * @throws KlusterError metadata when another manager has changed it at the same moment
   */
  async change(
    step: (record: Type.Static<Schema>) => Promise<Type.Static<Schema> | null> | Type.Static<Schema> | null,
    signal: AbortSignal,
  ): Promise<void> {
    const { name, outside, use } = this.#options;
    await this.#turns.take(async () => {
      const text = await outside.read(signal);
      const before = this.#parse(text);
      const after = await step(before);
      if (after !== null && !(await outside.replace(text, JSON.stringify(after), signal)))
        throw new KlusterError('metadata', `another manager has changed ${name}`);
      await use(after ?? before);
    });
  }

  #parse(text: string | undefined): Type.Static<Schema> {
    const { name, schema, first } = this.#options;
    if (text === undefined) return first;
    try {
      return Value.Parse(schema, JSON.parse(text));
    } catch (error) {
      throw new KlusterError('metadata', `the record of ${name} cannot be read`, { cause: error });
    }
  }
}
