import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { Logger } from 'pino';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { savedText } from '../../base/core/saved-text.ts';
import { asciiNames } from '../http/ascii-names.ts';
import type { ServerCertificate } from '../http/options.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';
import { ensureApiCertificate } from '../leadership/own-certificate.ts';
import type { Home } from './home.ts';
import type { HomeConfig } from './home-config.ts';

const rereadMs = 10_000;

interface CertificateText {
  readonly cert: string;
  readonly key: string;
}

/** The names and addresses of the API. Browsers and Prometheus refuse a certificate without the one that they use. */
const ownNames = ({ hostaddr, bind, names = [] }: HomeConfig): readonly string[] => [
  ...new Set(
    asciiNames([
      hostaddr,
      ...(['0.0.0.0', '::'].includes(bind) ? [] : [bind]),
      'localhost',
      '127.0.0.1',
      ...names,
    ]),
  ),
];

async function readText(home: Home, config: HomeConfig): Promise<CertificateText | undefined> {
  if (config.tls === undefined) return undefined;
  if (config.tls === 'own') {
    const pem = await ensureApiCertificate(home.managersDirectory, ownNames(config));
    return { cert: pem, key: pem };
  }
  const { certificate, key } = config.tls;
  return { cert: savedText(await readFile(certificate)), key: savedText(await readFile(key)) };
}

interface Options {
  readonly home: Home;
  readonly config: HomeConfig;
  readonly logger: Logger;
}

/** The certificate of the API. Its files are read again regularly, so a renewed certificate needs no restart. */
export class ApiCertificate implements ServerCertificate {
  readonly #options: Options;
  #text: CertificateText;
  #context: SecureContext;
  #rereading: Periodic | undefined;
  #complaint = '';

  private constructor(options: Options, text: CertificateText) {
    this.#options = options;
    this.#text = text;
    this.#context = createSecureContext(text);
  }

  /**
   * Undefined if the API uses plain HTTP.
   * @throws KlusterError configuration when the certificate cannot be used
   */
  static async open(options: Options): Promise<ApiCertificate | undefined> {
    try {
      const text = await readText(options.home, options.config);
      if (text === undefined) return undefined;
      const certificate = new ApiCertificate(options, text);
      certificate.#warnIfExpired();
      return certificate;
    } catch (error) {
      if (error instanceof KlusterError) throw error;
      throw new KlusterError(
        'configuration',
        `${options.home.configFile}: the certificate or key in tls cannot be used: ${errorText(error)}`,
        { cause: error },
      );
    }
  }

  get context(): SecureContext {
    return this.#context;
  }

  start(): void {
    this.#rereading = startPeriodic({ intervalMs: rereadMs, work: () => this.refresh() });
  }

  async stop(): Promise<void> {
    await this.#rereading?.stop();
  }

  /** Takes a changed certificate. Keeps the present one if the new one cannot be used. */
  async refresh(): Promise<void> {
    const { home, config, logger } = this.#options;
    try {
      const text = await readText(home, config);
      if (text === undefined || (text.cert === this.#text.cert && text.key === this.#text.key)) return;
      // Throws if certificate and key do not belong together, as while both files are being replaced.
      this.#context = createSecureContext(text);
      this.#text = text;
      this.#complaint = '';
      logger.info({ expires: this.#expiry() }, 'the API has a new certificate');
      this.#warnIfExpired();
    } catch (error) {
      const reason = errorText(error);
      if (reason !== this.#complaint)
        logger.error({ reason }, 'the new certificate of the API cannot be used; the API keeps the old one');
      this.#complaint = reason;
    }
  }

  #expiry(): string {
    const { cert } = this.#text;
    return new X509Certificate(cert.slice(cert.indexOf('-----BEGIN CERTIFICATE'))).validTo;
  }

  #warnIfExpired(): void {
    const expires = this.#expiry();
    if (Date.parse(expires) < Date.now())
      this.#options.logger.error({ expires }, 'the certificate of the API has expired, so clients refuse it');
  }
}
