import { createHash, createPublicKey, type KeyObject } from 'node:crypto';
import Type from 'typebox';
import Value from 'typebox/value';
import type { Json } from '../../base/core/json.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { MachineKeys } from '../../base/core/trust/machine-keys.ts';
import { resealed, resealedText } from '../../base/core/trust/reseal.ts';
import { SerialQueue } from '../../base/core/serial-queue.ts';
import { readPlainFile } from '../../base/system/plain-file.ts';
import { replaceFile } from '../../base/system/replace-file.ts';

const Stored = Type.Object({
  /** See `AcceptedKeys.storage`. */
  storage: Type.String(),
  /** Identifies the keys that this machine was given when it joined. With others, `accepted` is outdated. */
  given: Type.String(),
  accepted: Type.Array(MachineKeys, { minItems: 1 }),
});

const idOf = ({ own }: MachineKeys): string => createHash('sha256').update(own).digest('base64url');

interface AcceptedKey {
  readonly keys: MachineKeys;
  /** Verifies the requests of managers. */
  readonly managers: KeyObject;
}

/**
 * The keys that managers can use with this agent. While they are replaced there are two: the new ones count alone as soon
 * as a manager has used them.
 */
export class AcceptedKeys {
  readonly #path: string;
  readonly #given: string;
  /** All keys since the start. A request may contain a part that was encrypted a moment before a change. */
  readonly #readable = new Set<string>();
  readonly #turns = new SerialQueue();
  #isStored: boolean;
  #accepted: readonly AcceptedKey[] = [];
  /** Encrypts what the agent stores. It stays the same, so the files need no change. */
  readonly storage: string;

  private constructor(
    path: string,
    { storage, given, accepted }: Type.Static<typeof Stored>,
    isStored: boolean,
  ) {
    this.#path = path;
    this.#given = given;
    this.#isStored = isStored;
    this.storage = storage;
    this.#use(accepted);
  }

  /** @param given the keys with which this machine has joined */
  static async open(path: string, given: MachineKeys): Promise<AcceptedKeys> {
    const text = await readPlainFile(path);
    const stored = text === null ? undefined : Value.Parse(Stored, JSON.parse(text));
    const id = idOf(given);
    if (stored?.given === id) return new AcceptedKeys(path, stored, true);
    const { storage = given.own } = { ...stored };
    return new AcceptedKeys(path, { storage, given: id, accepted: [given] }, false);
  }

  /** Call it before anything is stored with `storage`: the machine may join again, with other keys. */
  async store(): Promise<void> {
    if (!this.#isStored) await this.#save();
  }

  /** The present keys first. */
  get all(): readonly AcceptedKey[] {
    return this.#accepted;
  }

  /** With which this agent speaks to managers. */
  get present(): MachineKeys {
    const [first] = this.#accepted;
    if (first === undefined) throw new Error('an agent always accepts some keys');
    return first.keys;
  }

  /** Accepts these keys too, in place of others that no manager has used yet. */
  async add(next: MachineKeys): Promise<void> {
    await this.#turns.take(async () => {
      const { present } = this;
      if (next.hostaddr !== present.hostaddr)
        throw new KlusterError('bad_request', `These keys are for ${next.hostaddr}`);
      await this.#change(next.own === present.own ? [present] : [present, next]);
    });
  }

  /** Refuses all other keys from now on. */
  async settle(used: MachineKeys): Promise<void> {
    if (this.#accepted.length === 1 || used.own === this.present.own) return;
    await this.#turns.take(() => this.#change([used]));
  }

  /** Encrypts the sealed parts of a request in the way in which this agent stores them. */
  readable(value: Json): Json {
    return this.#others().reduce((readable: Json, own) => resealed(readable, own, this.storage), value);
  }

  readableText(sealed: string): string {
    return this.#others().reduce((readable, own) => resealedText(readable, own, this.storage), sealed);
  }

  /** Encrypts the sealed parts of an answer for a manager that has used these keys. */
  answer(value: Json, { own }: MachineKeys): Json {
    return own === this.storage ? value : resealed(value, this.storage, own);
  }

  #others(): readonly string[] {
    return [...this.#readable].filter((own) => own !== this.storage);
  }

  #use(accepted: readonly MachineKeys[]): void {
    this.#accepted = accepted.map((keys) => ({
      keys,
      managers: createPublicKey({
        key: Buffer.from(keys.managers, 'base64url'),
        format: 'der',
        type: 'spki',
      }),
    }));
    for (const { own } of accepted) this.#readable.add(own);
  }

  async #change(accepted: readonly MachineKeys[]): Promise<void> {
    await this.#save(accepted);
    this.#use(accepted);
  }

  async #save(accepted: readonly MachineKeys[] = this.#accepted.map(({ keys }) => keys)): Promise<void> {
    const stored: Type.Static<typeof Stored> = {
      storage: this.storage,
      given: this.#given,
      accepted: [...accepted],
    };
    await replaceFile(this.#path, JSON.stringify(stored));
    this.#isStored = true;
  }
}
