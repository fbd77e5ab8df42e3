import { bearerToken, tokenDigest } from '../../base/core/trust/bearer-tokens.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Caller } from './access.ts';

/** Number of different wrong tokens that one address may try within `windowMs`. */
const mostWrong = 20;
const windowMs = 300_000;
/** Limits the memory. The oldest address is forgotten first. */
const mostAddresses = 10_000;

interface Attempts {
  /** Digests. A program that repeats an expired token does not guess. */
  readonly wrong: Set<string>;
  /** By `#now`. */
  readonly endsAt: number;
}

/**
 * Limits how many tokens an address can try. Tokens that have worked before are always accepted, because all clients
 * of a reverse proxy have its address.
 */
export class TokenAttempts {
  readonly #byAddress = new Map<string, Attempts>();
  readonly #worked = new Set<string>();
  readonly #callerOf: (authorization: string) => Promise<Caller>;
  readonly #now: () => number;

  constructor(callerOf: (authorization: string) => Promise<Caller>, now = () => performance.now()) {
    this.#callerOf = callerOf;
    this.#now = now;
  }

  /** @throws KlusterError unauthorized, too_many_attempts */
  async callerOf(authorization: string, address: string): Promise<Caller> {
    const digest = tokenDigest(bearerToken(authorization) ?? '').toString('base64');
    const { wrong, endsAt } = this.#attemptsOf(address);
    if (!this.#worked.has(digest)) {
      if (wrong.size >= mostWrong) {
        const seconds = Math.ceil((endsAt - this.#now()) / 1000);
        throw new KlusterError(
          'too_many_attempts',
          `${address} has tried ${String(mostWrong)} wrong tokens. New tokens are refused there for ${String(seconds)} s`,
        );
      }
      // Counted before the check; otherwise many requests at the same time could try more tokens.
      wrong.add(digest);
    }
    try {
      const caller = await this.#callerOf(authorization);
      this.#worked.add(digest);
      wrong.delete(digest);
      return caller;
    } catch (error) {
      if (error instanceof KlusterError && error.kind === 'unauthorized') {
        this.#worked.delete(digest);
        wrong.add(digest);
      } else wrong.delete(digest);
      throw error;
    }
  }

  #attemptsOf(address: string): Attempts {
    const now = this.#now();
    // A Map keeps the order of insertion, so the oldest addresses come first.
    for (const [known, { endsAt }] of this.#byAddress) {
      if (endsAt > now && this.#byAddress.size <= mostAddresses) break;
      this.#byAddress.delete(known);
    }
    const attempts = this.#byAddress.get(address) ?? { wrong: new Set(), endsAt: now + windowMs };
    this.#byAddress.set(address, attempts);
    return attempts;
  }
}
