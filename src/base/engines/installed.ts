import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import type { EngineInstallation } from './installation/engine-installation.ts';

/**
 * An engine that may be missing, or installed in several versions. It is searched again at every use, so the agent needs
 * no restart after setup.
 */
export class Installed<Installation extends EngineInstallation = EngineInstallation> {
  readonly #find: () => Promise<Installation>;
  /** Every version, the newest first; empty if there is none. */
  readonly all: () => Promise<readonly Installation[]>;
  #found: Installation | null = null;
  #reason = '';

  /** `find`: the installation for new instances. `all`: only for engines with several versions. */
  constructor(find: () => Promise<Installation>, all?: () => Promise<readonly Installation[]>) {
    this.#find = find;
    this.all = all ?? (() => Promise.resolve(this.#found === null ? [] : [this.#found]));
  }

  /** The result of the last search. */
  get found(): Installation | null {
    return this.#found;
  }

  /** Why the last `tryFind` found nothing. */
  get reason(): string {
    return this.#reason;
  }

  get version(): string {
    return this.#found?.version ?? unknownVersion;
  }

  /** @throws KlusterError engine_missing */
  async find(): Promise<Installation> {
    this.#found = await this.#find();
    return this.#found;
  }

  async tryFind(): Promise<void> {
    try {
      await this.find();
    } catch (error) {
      if (!(error instanceof KlusterError)) throw error;
      this.#found = null;
      this.#reason = errorText(error);
    }
  }
}

export const unknownVersion = 'unknown';
