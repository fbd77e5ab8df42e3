import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { markOf, newMachineSecret } from '../../../base/core/trust/machine-keys.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import { FollowedRecord } from './followed-record.ts';
import type { OutsideRecord } from '../outside-record.ts';

/** Encrypted with the key of the catalog. */
const sealed = Type.Union([Type.String(), Type.Null()]);
const machineSecretRecord = Type.Object({
  /** Null: the first secret of the installation. */
  present: sealed,
  /** Machines accept the keys that follow from it, but no manager uses them yet. */
  next: sealed,
});

interface MachineSecretOptions {
  /** The first secret of the installation. */
  readonly first: string;
  /** The secret that this manager has stored. */
  readonly known: string;
  readonly catalogKey: string;
  readonly outside: OutsideRecord;
  /** Stores another one for the next start of this manager, and of the agent of its machine. */
  readonly store: (secret: string) => Promise<void>;
}

/**
 * The secret from which managers derive the keys of all machines and those of browser sessions. At first it is the secret
 * of the installation. It can be replaced, for example after the theft of a machine.
 */
export class MachineSecret {
  readonly #options: MachineSecretOptions;
  readonly #record: FollowedRecord<typeof machineSecretRecord>;
  #present: string;
  #stored: string;

  constructor(options: MachineSecretOptions) {
    this.#options = options;
    this.#present = options.known;
    this.#stored = options.known;
    this.#record = new FollowedRecord({
      name: 'the secret of the machines',
      schema: machineSecretRecord,
      outside: options.outside,
      first: { present: null, next: null },
      use: async ({ present }) => {
        this.#present = this.#opened(present);
        if (this.#present === this.#stored) return;
        await options.store(this.#present);
        this.#stored = this.#present;
      },
    });
  }

  get present(): string {
    return this.#present;
  }

  /** Names the present one. It is no secret. */
  get id(): string {
    return markOf(this.#present);
  }

  /** Another manager may have replaced it. */
  refresh(signal: AbortSignal): Promise<void> {
    return this.#record.refresh(signal);
  }

  /**
   * The secret that replaces the one with this id: chosen once, until `adopt`.
   * @throws KlusterError metadata when it was replaced already
   */
  async choose(id: string, signal: AbortSignal): Promise<string> {
    let chosen: string | undefined;
    await this.#record.change((record) => {
      if (markOf(this.#opened(record.present)) !== id) return null;
      chosen = record.next === null ? newMachineSecret() : this.#opened(record.next);
      return { ...record, next: record.next ?? this.#sealed(chosen) };
    }, signal);
    if (chosen !== undefined) return chosen;
    throw new KlusterError('metadata', 'another job has replaced the secret of the machines');
  }

  /** From now on managers use the chosen secret in place of the one with this id. */
  async adopt(id: string, signal: AbortSignal): Promise<void> {
    await this.#record.change(
      ({ present, next }) =>
        next === null || markOf(this.#opened(present)) !== id ? null : { present: next, next: null },
      signal,
    );
  }

  #sealed(secret: string): string {
    return seal(this.#options.catalogKey, 'machine-secret', secret);
  }

  #opened(text: string | null): string {
    const { first, catalogKey } = this.#options;
    return text === null ? first : unseal(catalogKey, 'machine-secret', text);
  }
}
