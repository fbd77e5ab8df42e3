import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import type { EngineInstallation } from './installation/engine-installation.ts';

/**
 * An engine that may be missing. It is searched again at every use, so the agent needs no restart after
 * setup.
 */
export class Installed<Installation extends EngineInstallation = EngineInstallation> {
  readonly #find: () => Promise<Installation>;
  #found: Installation | null = null;
  #reason = '';

  constructor(find: () => Promise<Installation>) {
    this.#find = find;
  }

  get found(): Installation | null {
    return this.#found;
  }

  /** Why the last `tryFind` found nothing. */
  get reason(): string {
    return this.#reason;
  }

  get version(): string {
    return this.#found?.version ?? 'unknown';
  }

  /** @throws KlusterError engine_missing */
  async find(): Promise<Installation> {
    return this.#found ?? (await this.findAgain());
  }

  /** Setup may have installed a newer version meanwhile. */
  async findAgain(): Promise<Installation> {
    this.#found = await this.#find();
    return this.#found;
  }

  async tryFind(): Promise<void> {
    try {
      await this.find();
    } catch (error) {
      if (!(error instanceof KlusterError)) throw error;
      this.#reason = errorText(error);
    }
  }
}
