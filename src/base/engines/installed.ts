import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import { versionToRun } from '../core/versions/mysql-versions.ts';
import type { EngineInstallation } from './installation/engine-installation.ts';

/**
 * An engine that may be missing, or installed in several versions. It is searched again at every use, so the agent needs
 * no restart after setup.
 */
export class Installed<Installation extends EngineInstallation = EngineInstallation> {
  readonly #find: () => Promise<Installation>;
  /** Every version, the newest first; empty if there is none. */
  readonly all: () => Promise<readonly Installation[]>;
  readonly #trusted: (() => Promise<readonly Installation[]>) | undefined;
  #found: Installation | null = null;
  #reason = '';

  /**
   * @param find the installation for new instances
   * @param all only for engines with several versions
   * @param trusted `all` without those that will probably not start
   */
  constructor(
    find: () => Promise<Installation>,
    all?: () => Promise<readonly Installation[]>,
    trusted?: () => Promise<readonly Installation[]>,
  ) {
    this.#find = find;
    this.#trusted = trusted;
    this.all = all ?? (() => Promise.resolve(this.#found === null ? [] : [this.#found]));
  }

  /**
   * The versions from which jobs choose. One that will probably not start is among them only if it runs instances already,
   * or if there is no other.
   * @param used the versions of the instances
   */
  async offered(used: readonly string[]): Promise<readonly Installation[]> {
    const [all, trusted] = await Promise.all([this.all(), this.#trusted?.()]);
    if (trusted === undefined || trusted.length === 0) return all;
    const versions = all.map(({ version }) => version);
    const kept = new Set([
      ...trusted.map(({ version }) => version),
      ...used.map((version) => versionToRun(version, versions)),
    ]);
    return all.filter(({ version }) => kept.has(version));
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
