import { unwrap, wrap } from './envelope.ts';
import { freeBuffer } from '../../../base/vault/free-buffer.ts';
import type { Vault } from '../../../base/vault/vault.ts';

/** A folder of a vault in which either all objects are encrypted or none. */
export interface SealedFolder {
  readonly vault: Vault;
  readonly folder: string;
  /** Encryption key with 32 bytes; null without encryption. */
  readonly key: Buffer | null;
}

/** An object as the vault stores it. */
export interface SealedObject {
  /** Its name in the vault. */
  readonly path: string;
  readonly content: Buffer;
}

/** @param name relative to the folder */
export async function seal(
  { folder, key }: Pick<SealedFolder, 'folder' | 'key'>,
  name: string,
  content: Uint8Array,
): Promise<SealedObject> {
  const path = `${folder}/${name}`;
  return { path, content: await wrap(content, { name: path, key }) };
}

/** @param name relative to the folder */
export async function putSealed(
  place: SealedFolder,
  name: string,
  content: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  await putAndFree(place.vault, await seal(place, name, content), signal);
}

/** Afterwards the content is empty. */
export async function putAndFree(
  vault: Vault,
  { path, content }: SealedObject,
  signal: AbortSignal,
): Promise<void> {
  await vault.put(path, content, signal);
  freeBuffer(content);
}

/**
 * Null if there is no such object.
 * @param expectedBytes usual size of the content; only saves memory
 * @throws KlusterError backup_damaged, backup_key_wrong
 */
export async function getSealed(
  { vault, folder, key }: SealedFolder,
  name: string,
  signal: AbortSignal,
  expectedBytes?: number,
): Promise<Buffer | null> {
  const path = `${folder}/${name}`;
  const object = await vault.get(path, signal);
  if (object === null) return null;
  const content = await unwrap(object, { name: path, key }, vault.description, expectedBytes);
  if (content.buffer !== object.buffer) freeBuffer(object);
  return content;
}
