import { createPrivateKey, createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';
import Type from 'typebox';
import { newKey, privateKeyText } from '../../../base/core/trust/make-certificate.ts';
import { seal, unseal } from '../../../base/core/trust/seal.ts';
import {
  authorityCertificate,
  authorityId,
  authorityKey,
  type ServerAuthority,
} from '../../../base/core/trust/server-certificates.ts';
import { FollowedRecord } from './followed-record.ts';
import type { OutsideRecord } from '../outside-record.ts';

const storedAuthority = Type.Object({
  /** PEM. */
  certificate: Type.String(),
  /** PEM, encrypted with the key of the catalog; null: derived from the secret of the installation. */
  sealedKey: Type.Union([Type.String(), Type.Null()]),
  /** PEM: see `ServerAuthority`. */
  link: Type.String(),
});
type StoredAuthority = Type.Static<typeof storedAuthority>;

const authorityRecord = Type.Object({
  /** Signs all new certificates. */
  present: storedAuthority,
  /** Clients accept its certificates too, until all servers have others. */
  former: Type.Union([storedAuthority, Type.Null()]),
});
type AuthorityRecord = Type.Static<typeof authorityRecord>;

interface InstallationAuthorityOptions {
  readonly secret: string;
  /** Encrypts the keys of later authorities. */
  readonly catalogKey: string;
  /** All managers read it before they connect to the metadata server, because its certificate is verified too. */
  readonly outside: OutsideRecord;
  /** The certificates that this manager has stored; undefined at its first start. */
  readonly known: string | undefined;
  readonly store: (trusted: string) => Promise<void>;
}

/**
 * The authority that signs the certificates of all database servers. The first one is derived from the secret of the
 * installation. `replace` makes another one with a random key, which nobody can derive.
 */
export class InstallationAuthority implements ServerAuthority {
  readonly #options: InstallationAuthorityOptions;
  readonly #shared: FollowedRecord<typeof authorityRecord>;
  #record: AuthorityRecord;
  #key: KeyObject;
  #trusted: string;
  #stored: string | undefined;

  private constructor(options: InstallationAuthorityOptions, key: KeyObject, certificate: string) {
    const { known } = options;
    this.#options = options;
    this.#stored = known;
    this.#key = key;
    this.#record = { present: { certificate, sealedKey: null, link: '' }, former: null };
    this.#shared = new FollowedRecord({
      name: 'the authority of the database servers',
      schema: authorityRecord,
      outside: options.outside,
      first: this.#record,
      use: (record) => this.#use(record),
    });
    this.#trusted = known ?? certificate;
  }

  static async open(options: InstallationAuthorityOptions): Promise<InstallationAuthority> {
    const { secret, known } = options;
    const key = authorityKey(secret);
    const isKnown = known !== undefined && new X509Certificate(known).publicKey.equals(createPublicKey(key));
    // Users should get the same text each time.
    return new InstallationAuthority(options, key, isKnown ? known : await authorityCertificate(key));
  }

  get key(): KeyObject {
    return this.#key;
  }

  get certificate(): string {
    return this.#record.present.certificate;
  }

  get trusted(): string {
    return this.#trusted;
  }

  get link(): string {
    return this.#record.present.link;
  }

  get id(): string {
    return authorityId(this.certificate);
  }

  /** Another manager may have replaced the authority. Call it before the first use, and before certificates are made. */
  refresh(signal: AbortSignal): Promise<void> {
    return this.#shared.refresh(signal);
  }

  /** A new authority signs from now on, unless the one with this id has been replaced already. */
  async replace(id: string, signal: AbortSignal): Promise<void> {
    await this.#shared.change(async ({ present }) => {
      if (authorityId(present.certificate) !== id) return null;
      const key = newKey();
      const next: StoredAuthority = {
        certificate: await authorityCertificate(key),
        sealedKey: seal(this.#options.catalogKey, 'authority-key', privateKeyText(key)),
        link: await authorityCertificate(key, {
          key: this.#keyOf(present),
          certificate: present.certificate,
        }),
      };
      return { present: next, former: present };
    }, signal);
  }

  /** Undoes `replace`. Certificates that were signed meanwhile are still accepted, because of their link. */
  async restore(id: string, signal: AbortSignal): Promise<void> {
    await this.#shared.change(
      ({ former }) =>
        former !== null && authorityId(former.certificate) === id ? { present: former, former: null } : null,
      signal,
    );
  }

  /** From now on managers accept only certificates of the present authority. */
  async endFormer(signal: AbortSignal): Promise<void> {
    await this.#shared.change(
      ({ present, former }) => (former === null ? null : { present, former: null }),
      signal,
    );
  }

  async #use(record: AuthorityRecord): Promise<void> {
    const { present, former } = record;
    this.#key = this.#keyOf(present);
    this.#record = record;
    this.#trusted = present.certificate + (former?.certificate ?? '');
    if (this.#trusted === this.#stored) return;
    await this.#options.store(this.#trusted);
    this.#stored = this.#trusted;
  }

  #keyOf({ sealedKey }: StoredAuthority): KeyObject {
    const { secret, catalogKey } = this.#options;
    return sealedKey === null
      ? authorityKey(secret)
      : createPrivateKey(unseal(catalogKey, 'authority-key', sealedKey));
  }
}
