import type { ServerAuthority } from '../../../base/core/trust/server-certificates.ts';
import type { TlsOf, VerifiedTls } from '../../../base/engines/sql.ts';

interface KnownServersOptions {
  /** May change at any time. */
  readonly authority: Pick<ServerAuthority, 'trusted'>;
  /** By the address of the machine. */
  readonly until: ReadonlyMap<string, Date>;
  /** Stores the list for the next start of this manager. */
  readonly store: (until: ReadonlyMap<string, Date>) => Promise<void>;
}

/** @param ca PEM */
export const verifiedBy = (ca: string): VerifiedTls => ({
  ca,
  rejectUnauthorized: true,
  verifyIdentity: true,
});

/**
 * What this manager knows from `Certificates`. It must know this before it reads the catalog, because the metadata
 * server is verified too.
 */
export class KnownServers {
  readonly #authority: KnownServersOptions['authority'];
  readonly #store: KnownServersOptions['store'];
  #tls: VerifiedTls;
  #until: ReadonlyMap<string, Date>;

  constructor({ authority, until, store }: KnownServersOptions) {
    this.#authority = authority;
    this.#tls = verifiedBy(authority.trusted);
    this.#until = until;
    this.#store = store;
  }

  /** An expired certificate is not verified, so that it never makes a server unreachable. */
  readonly tlsOf: TlsOf = (hostaddr) => {
    const until = this.until(hostaddr);
    return until !== undefined && until.getTime() > Date.now() ? this.#present() : undefined;
  };

  /** The end of the certificate; undefined if not all servers of the machine have proved that they use it. */
  until(hostaddr: string): Date | undefined {
    return this.#until.get(hostaddr);
  }

  /** @param until see `until` */
  async set(hostaddr: string, until: Date | undefined): Promise<void> {
    const next = new Map(this.#until);
    if (until === undefined) next.delete(hostaddr);
    else next.set(hostaddr, until);
    await this.learn(next);
  }

  /** One object for all connections, because the driver of MySQL makes a TLS context for each new object. */
  #present(): VerifiedTls {
    const { trusted } = this.#authority;
    if (this.#tls.ca !== trusted) this.#tls = verifiedBy(trusted);
    return this.#tls;
  }

  /** Replaces the list. */
  async learn(until: ReadonlyMap<string, Date>): Promise<void> {
    const isNew = JSON.stringify([...until]) !== JSON.stringify([...this.#until]);
    this.#until = until;
    if (isNew) await this.#store(until);
  }
}
