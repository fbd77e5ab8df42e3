import { createPrivateKey, createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { KlusterError } from '../core/errors/kluster-error.ts';
import type { SealPurpose } from '../core/trust/seal.ts';
import { openLetter } from '../core/trust/sealed-letter.ts';
import type { MachineIdentity, SignedCertificate } from '../core/trust/server-certificates.ts';
import type { EngineUser } from '../system/engine-user.ts';
import { makeBaseDirectory } from '../system/file-tree.ts';
import { readPlainFile } from '../system/plain-file.ts';
import { replaceFile } from '../system/replace-file.ts';

/** PEM files for the servers of one system user. Only this user and the agent can read them. */
export interface CertificateFiles {
  /** The certificate of the machine, perhaps with the link to a former authority, followed by its private key. */
  readonly server: string;
  /** The certificate of the authority, which verifies other servers; two while the authority is replaced. */
  readonly authority: string;
  /** Differs for each certificate. */
  readonly fingerprint: string;
}

/**
 * The certificate with which all database servers of a machine prove their identity. The private key is created here
 * and never leaves the machine. The directory belongs to the agent, so that no engine user can replace the files of
 * another one.
 */
export class MachineCertificate {
  readonly #directory: string;
  readonly #users: readonly EngineUser[];
  #key: Promise<string> | undefined;

  constructor(directory: string, users: readonly EngineUser[]) {
    this.#directory = directory;
    this.#users = users;
  }

  async identity(): Promise<MachineIdentity> {
    const publicKey = createPublicKey(createPrivateKey(await this.#privateKey()));
    const certificate = await this.#same('server');
    return {
      publicKey: publicKey.export({ type: 'spki', format: 'pem' }),
      certificate: certificate === null ? null : new X509Certificate(certificate).toString(),
      trusted: await this.#same('authority'),
    };
  }

  /** Decrypts a text that only this machine can read. */
  async open(purpose: SealPurpose, letter: string): Promise<string> {
    return openLetter(await this.#privateKey(), purpose, letter);
  }

  /** The content of a file that all users have; null if it is missing or differs, as after an interrupted change. */
  async #same(name: 'server' | 'authority'): Promise<string | null> {
    const stored = await Promise.all(this.#users.map((user) => readPlainFile(this.#files(user)[name])));
    const [first = null] = stored;
    return stored.every((content) => content === first) ? first : null;
  }

  /** @throws KlusterError bad_request when the certificate is for another key */
  async install({ certificate, authority }: SignedCertificate): Promise<void> {
    const key = await this.#privateKey();
    if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)))
      throw new KlusterError('bad_request', 'The certificate is for the key of another machine');
    for (const user of this.#users) {
      const files = this.#files(user);
      await replaceFile(files.authority, authority, user);
      // Written last: it shows that both files exist.
      await replaceFile(files.server, `${certificate}${key}`, user);
    }
  }

  /** Null while the machine has no certificate. */
  async filesOf(user: EngineUser): Promise<CertificateFiles | null> {
    const files = this.#files(user);
    const content = await readPlainFile(files.server);
    return content === null ? null : { ...files, fingerprint: new X509Certificate(content).fingerprint256 };
  }

  #files({ uid }: EngineUser): Omit<CertificateFiles, 'fingerprint'> {
    const file = (name: string): string => join(this.#directory, `${name}-${String(uid)}.pem`);
    return { server: file('server'), authority: file('authority') };
  }

  #privateKey(): Promise<string> {
    this.#key ??= this.#storedKey().catch((error: unknown) => {
      this.#key = undefined;
      throw error;
    });
    return this.#key;
  }

  async #storedKey(): Promise<string> {
    const path = join(this.#directory, 'machine.key');
    const known = await readPlainFile(path);
    if (known !== null) return known;
    await makeBaseDirectory(this.#directory);
    const { privateKey } = generateKeyPairSync('ec', {
      namedCurve: 'prime256v1',
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    });
    await replaceFile(path, privateKey);
    return privateKey;
  }
}
