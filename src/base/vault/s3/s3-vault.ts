import { createHash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { describeS3, type S3Address } from './address.ts';
import { tlsMistake } from '../tls-mistake.ts';
import type { ByteRange, StoredObject, Vault } from '../vault.ts';

/**
 * Amazon S3 and compatible storages such as Ceph. Each object is sent with its MD5, which the server verifies.
 */
export class S3Vault implements Vault {
  readonly description: string;
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;

  constructor(address: S3Address) {
    this.description = describeS3(address);
    this.#bucket = address.bucket;
    this.#prefix = address.path === '' ? '' : `${address.path}/`;
    const { accessKey: accessKeyId, secretKey: secretAccessKey } = address;
    this.#client = new S3Client({
      endpoint: address.endpoint,
      region: address.region,
      // Without a key the SDK searches the environment, the files in ~/.aws, and the role of the container or machine.
      ...(accessKeyId !== undefined &&
        secretAccessKey !== undefined && { credentials: { accessKeyId, secretAccessKey } }),
      // Some servers refuse the SDK's own checksums, or send the checksum of the whole object with a part of it. Backups
      // have their own checksums for reading.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      // Other servers than Amazon's do not have a host name per bucket.
      forcePathStyle: true,
      // `RepeatingVault` does the retries for every kind of vault.
      maxAttempts: 1,
    });
  }

  async put(name: string, content: Uint8Array, abortSignal: AbortSignal): Promise<void> {
    const ContentMD5 = createHash('md5').update(content).digest('base64');
    const command = new PutObjectCommand({ ...this.#at(name), Body: content, ContentMD5 });
    await this.#try(`write ${name}`, () => this.#client.send(command, { abortSignal }));
  }

  async get(name: string, abortSignal: AbortSignal, range?: ByteRange): Promise<Buffer | null> {
    if (range?.length === 0) return Buffer.alloc(0);
    const command = new GetObjectCommand({ ...this.#at(name), ...(range && { Range: headerOf(range) }) });
    return this.#try(`read ${name}`, async () => {
      try {
        const { Body } = await this.#client.send(command, { abortSignal });
        return Body === undefined ? Buffer.alloc(0) : Buffer.from(await Body.transformToByteArray());
      } catch (error) {
        if (statusOf(error) === 404 && !isNamed(error, 'NoSuchBucket')) return null;
        // The range begins after the end of the object.
        if (statusOf(error) === 416) return Buffer.alloc(0);
        throw error;
      }
    });
  }

  async list(folder: string, abortSignal: AbortSignal): Promise<readonly StoredObject[]> {
    return this.#try(`list ${folder}`, async () => {
      const objects: StoredObject[] = [];
      for (let after: string | undefined; ;) {
        const command = new ListObjectsV2Command({
          Bucket: this.#bucket,
          Prefix: `${this.#prefix}${folder}/`,
          ...(after !== undefined && { ContinuationToken: after }),
        });
        const { Contents = [], NextContinuationToken } = await this.#client.send(command, { abortSignal });
        for (const { Key = '', Size = 0 } of Contents)
          objects.push({ name: Key.slice(this.#prefix.length), size: Size });
        if (NextContinuationToken === undefined) return objects;
        after = NextContinuationToken;
      }
    });
  }

  async remove(name: string, abortSignal: AbortSignal): Promise<void> {
    await this.#try(`remove ${name}`, () =>
      this.#client.send(new DeleteObjectCommand(this.#at(name)), { abortSignal }),
    );
  }

  close(): void {
    this.#client.destroy();
  }

  #at(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: `${this.#prefix}${name}` };
  }

  async #try<T>(what: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      const mistake = tlsMistake(error);
      const kind = mistake === undefined && mayPass(error) ? 'vault_unreachable' : 'vault_refused';
      throw new KlusterError(kind, `${this.description}: cannot ${what}: ${mistake ?? reasonOf(error)}`, {
        cause: error,
      });
    }
  }
}

const headerOf = ({ offset, length }: ByteRange): string =>
  `bytes=${String(offset)}-${String(offset + length - 1)}`;

const statusOf = (error: unknown): number | undefined =>
  error instanceof S3ServiceException ? error.$metadata.httpStatusCode : undefined;

const isNamed = (error: unknown, name: string): boolean => error instanceof Error && error.name === name;

function reasonOf(error: unknown): string {
  if (!isNamed(error, 'CredentialsProviderError')) return errorText(error);
  return `the machine has no credentials of its own (${errorText(error)}): give it a role, or give user_name and passwd`;
}

/** No response, a server error, or a request to slow down (429; 503 SlowDown). */
function mayPass(error: unknown): boolean {
  const status = statusOf(error);
  return status === undefined || status >= 500 || status === 429 || status === 408;
}
