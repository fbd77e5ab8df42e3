import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createHmac,
  hkdfSync,
  randomBytes,
  type Hash,
} from 'node:crypto';
import { finished } from 'node:stream/promises';
import { promisify } from 'node:util';
import { brotliDecompress, constants, createBrotliCompress } from 'node:zlib';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { freeBuffer } from '../../../base/vault/free-buffer.ts';

/**
 * Format of every object of a backup: compressed, encrypted if there is a key, and with a checksum, because
 * storages can lose or change data.
 *
 * Bytes: magic 4, version 1, codec 1, cipher 1, zero 1, fingerprint of the key 8, nonce 12 (both zero without
 * a key), checksum 16, content. The checksum is the tag of AES-256-GCM, or the first bytes of a SHA-256.
 */
const magic = Buffer.from('KLBK');
const version = 1;
const codecs = { plain: 0, brotli: 1 } as const;
const ciphers = { none: 0, aes256gcm: 1 } as const;
const fingerprintAt = 8;
const nonceAt = 16;
const checksumAt = 28;
const contentAt = 44;

/** In bytes; far larger than any real object. Protects the memory against forged objects. */
const largestContent = 256 * 1024 * 1024;

/** 128 KiB: compresses tables about as well as the default (4 MiB), in much less time. Smaller windows compress worse. */
const windowBits = 17;
/** In bytes. zlib writes its output in pieces. With this reserve, one buffer is enough for all. */
const reserve = 1024;

const decompress = promisify(brotliDecompress);

/** Identifies the key without revealing anything about it. */
const fingerprintOf = (key: Uint8Array): Buffer =>
  createHmac('sha256', key)
    .update('kluster backup key')
    .digest()
    .subarray(0, nonceAt - fingerprintAt);

/**
 * Derives a separate key for each object from its name. So nobody without the key can replace an object by
 * another one.
 */
const objectKey = ({ key, name }: { readonly key: Uint8Array; readonly name: string }): Buffer =>
  Buffer.from(hkdfSync('sha256', key, 'kluster', name, key.length));

/** The name and the key of an object. */
export interface ObjectSeal {
  /** Full name in the vault. */
  readonly name: string;
  /** 32 bytes; null without encryption. */
  readonly key: Uint8Array | null;
}

const checksumOf = (hash: Hash): Buffer => hash.digest().subarray(0, contentAt - checksumAt);

export async function wrap(content: Uint8Array, seal: ObjectSeal): Promise<Buffer> {
  if (content.length > largestContent)
    throw new RangeError(`${String(content.length)} bytes are too many for one object`);
  const pieces = await compressed(content);
  const object =
    pieces.reduce((sum, { length }) => sum + length, 0) < content.length
      ? sealed(pieces, codecs.brotli, seal)
      : sealed([content], codecs.plain, seal);
  for (const piece of pieces) freeBuffer(piece);
  return object;
}

/** Not `brotliCompress`: it returns a copy of the pieces, and leaves their buffer to the garbage collection. */
async function compressed(content: Uint8Array): Promise<readonly Buffer[]> {
  const pieces: Buffer[] = [];
  const stream = createBrotliCompress({
    chunkSize: content.length + reserve,
    params: {
      [constants.BROTLI_PARAM_QUALITY]: 1,
      [constants.BROTLI_PARAM_LGWIN]: windowBits,
      [constants.BROTLI_PARAM_SIZE_HINT]: content.length,
    },
  });
  await finished(stream.on('data', (piece: Buffer) => pieces.push(piece)).end(content));
  return pieces;
}

function sealed(body: readonly Uint8Array[], codec: number, { name, key }: ObjectSeal): Buffer {
  const header = Buffer.alloc(checksumAt);
  magic.copy(header);
  header.set([version, codec], magic.length);
  if (key === null) {
    const hash = createHash('sha256').update(header);
    for (const piece of body) hash.update(piece);
    return Buffer.concat([header, checksumOf(hash), ...body]);
  }
  header.writeUInt8(ciphers.aes256gcm, 6);
  fingerprintOf(key).copy(header, fingerprintAt);
  const nonce = randomBytes(checksumAt - nonceAt);
  nonce.copy(header, nonceAt);
  const cipher = createCipheriv('aes-256-gcm', objectKey({ key, name }), nonce).setAAD(header);
  const encrypted = [...body.map((piece) => cipher.update(piece)), cipher.final()];
  const object = Buffer.concat([header, cipher.getAuthTag(), ...encrypted]);
  for (const piece of encrypted) freeBuffer(piece);
  return object;
}

/**
 * Decodes an object that `wrap` has encoded with the same name and key.
 * @param where the place of the object, for messages
 * @param expectedBytes usual size of the content; only saves memory
 * @throws KlusterError backup_damaged, backup_key_wrong
 */
export async function unwrap(
  object: Buffer,
  seal: ObjectSeal,
  where: string,
  expectedBytes = object.length,
): Promise<Buffer> {
  const { name, key } = seal;
  const damaged = (why: string, cause?: unknown): KlusterError =>
    new KlusterError('backup_damaged', `${where}: the stored object ${name} ${why}`, { cause });
  if (object.length < contentAt || !object.subarray(0, magic.length).equals(magic))
    throw damaged('is damaged: it has no valid header');
  const [objectVersion, codec, cipher] = object.subarray(magic.length);
  if (objectVersion !== version)
    throw damaged(
      `has the format ${String(objectVersion)}; this version of Kluster reads ${String(version)}`,
    );
  // Refused, because anybody with write access to the storage could have created an unencrypted object.
  if (cipher === ciphers.none && key !== null) throw damaged('is not encrypted, but should be');
  const body = cipher === ciphers.none ? verified(object) : decrypted(object, seal, where);
  if (body === null) throw damaged('is damaged: its checksum is wrong');
  if (codec === codecs.plain) return body;
  try {
    const chunkSize = Math.min(expectedBytes, largestContent) + reserve;
    const content = await decompress(body, { chunkSize, maxOutputLength: largestContent });
    if (body.buffer !== object.buffer) freeBuffer(body);
    return content;
  } catch (error) {
    throw damaged('is damaged: it cannot be decompressed', error);
  }
}

/** Null if the checksum is wrong. */
function verified(object: Buffer): Buffer | null {
  const body = object.subarray(contentAt);
  const found = checksumOf(createHash('sha256').update(object.subarray(0, checksumAt)).update(body));
  return found.equals(object.subarray(checksumAt, contentAt)) ? body : null;
}

/**
 * Null if the checksum is wrong.
 * @throws KlusterError backup_key_wrong
 */
function decrypted(object: Buffer, { name, key }: ObjectSeal, where: string): Buffer | null {
  const wrong = (why: string): KlusterError =>
    new KlusterError('backup_key_wrong', `${where}: the stored object ${name} ${why}`);
  if (key === null) throw wrong('is encrypted, and no key was given');
  if (!fingerprintOf(key).equals(object.subarray(fingerprintAt, nonceAt)))
    throw wrong('was encrypted with another key');
  const decipher = createDecipheriv(
    'aes-256-gcm',
    objectKey({ key, name }),
    object.subarray(nonceAt, checksumAt),
  );
  decipher.setAAD(object.subarray(0, checksumAt)).setAuthTag(object.subarray(checksumAt, contentAt));
  const body = decipher.update(object.subarray(contentAt));
  try {
    // GCM keeps no bytes back: this only checks the tag.
    decipher.final();
    return body;
  } catch {
    return null;
  }
}
