import { posix } from 'node:path';
import { isDeadlineError, linkedSignal, withDeadline } from '../../../base/core/abort.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { retry } from '../../../base/core/retry.ts';
import type { Doubling } from '../../../base/core/timing.ts';
import type { ByteRange, StoredObject, Vault } from '../../../base/vault/vault.ts';

export interface RepetitionPolicy extends Doubling {
  readonly attempts: number;
  /** In ms, for a call without data. */
  readonly deadlineMs: number;
  /** Minimum speed; a slower storage counts as unreachable. */
  readonly leastBytesPerSecond: number;
}

/**
 * The delays add up to about a minute: enough for the restart of a server or a short network fault. Callers
 * must handle longer faults.
 */
export const patientPolicy: RepetitionPolicy = {
  attempts: 8,
  firstDelayMs: 500,
  maximumDelayMs: 15_000,
  deadlineMs: 30_000,
  leastBytesPerSecond: 200_000,
};

/** In bytes; the maximum size of an object. Used for the deadline when the size is unknown. */
const largestObjectBytes = 64 * 1024 * 1024;

/** Adds deadlines, checks of names, and retries after temporary faults to any vault. */
export class RepeatingVault implements Vault {
  readonly #vault: Vault;
  readonly #policy: RepetitionPolicy;

  constructor(vault: Vault, policy: RepetitionPolicy = patientPolicy) {
    this.#vault = vault;
    this.#policy = policy;
  }

  get description(): string {
    return this.#vault.description;
  }

  async put(name: string, content: Uint8Array, signal: AbortSignal): Promise<void> {
    const checked = checkedName(name);
    await this.#repeat(content.length, signal, (attempt) => this.#vault.put(checked, content, attempt));
  }

  async get(name: string, signal: AbortSignal, range?: ByteRange): Promise<Buffer | null> {
    const checked = checkedName(name);
    const bytes = range?.length ?? largestObjectBytes;
    return this.#repeat(bytes, signal, (attempt) => this.#vault.get(checked, attempt, range));
  }

  async list(folder: string, signal: AbortSignal): Promise<readonly StoredObject[]> {
    const checked = checkedName(folder);
    return this.#repeat(largestObjectBytes, signal, (attempt) => this.#vault.list(checked, attempt));
  }

  /** Also removes the folders that become empty. Each backup has its own, and a listing must open all of them. */
  async remove(name: string, signal: AbortSignal): Promise<void> {
    const checked = checkedName(name);
    await this.#repeat(0, signal, async (attempt) => {
      await this.#vault.remove(checked, attempt);
      for (let folder = posix.dirname(checked); folder !== '.'; folder = posix.dirname(folder))
        if ((await this.#vault.removeEmptyFolder?.(folder, attempt)) !== true) return;
    });
  }

  close(): void {
    this.#vault.close();
  }

  async #repeat<T>(
    bytes: number,
    signal: AbortSignal,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { deadlineMs, leastBytesPerSecond } = this.#policy;
    const allowedMs = deadlineMs + (bytes / leastBytesPerSecond) * 1000;
    const when = (error: unknown): boolean =>
      !(this.#vault.holdsProcess === true && isDeadlineError(error)) &&
      this.#named(error).kind === 'vault_unreachable';
    try {
      return await retry({ ...this.#policy, signal, when }, () =>
        withDeadline(allowedMs, signal, (within) => abortedAfterwards(within, work)),
      );
    } catch (error) {
      signal.throwIfAborted();
      throw this.#named(error);
    }
  }

  #named(error: unknown): KlusterError {
    if (error instanceof KlusterError) return error;
    const kind = isDeadlineError(error) ? 'vault_unreachable' : 'internal';
    const text = error instanceof Error ? error.message : String(error);
    return new KlusterError(kind, `${this.description}: ${text}`, { cause: error });
  }
}

/** A storage can answer before it has read the request. Then the rest must not be sent later, from memory that was freed. */
async function abortedAfterwards<T>(
  parent: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const linked = linkedSignal(parent);
  try {
    return await work(linked.signal);
  } finally {
    linked.release();
    linked.abort(new Error('the call has ended'));
  }
}

/**
 * Parts separated by `/`, with letters, digits, `.`, `_` and `-`, not beginning with a dot. Every kind of
 * vault accepts such names.
 */
const allowed = /^[A-Za-z0-9_-][A-Za-z0-9._-]*(\/[A-Za-z0-9_-][A-Za-z0-9._-]*)*$/;
const longestName = 400;

/**
 * Checks a name. Names also come from manifests, which somebody with write access to the storage could have
 * changed.
 * @throws KlusterError vault_refused
 */
function checkedName(name: string): string {
  if (allowed.test(name) && name.length <= longestName) return name;
  throw new KlusterError('vault_refused', `${JSON.stringify(name)} is not a valid object name`);
}
