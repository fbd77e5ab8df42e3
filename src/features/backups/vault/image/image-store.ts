import { Compile } from 'typebox/compile';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { matching, readListed } from '../read-listed.ts';
import {
  getSealed,
  putAndFree,
  putSealed,
  seal,
  type SealedFolder,
  type SealedObject,
} from '../sealed-folder.ts';
import { IndexPart, Manifest, packBytes } from './format.ts';

/** Place of the images of one shard. Only one process at a time may write there. */
export type ImagePlace = SealedFolder;

export interface StoredImage extends Manifest {
  readonly id: string;
}

interface Format<Content> {
  Check(content: unknown): content is Content;
}

/** Compiled, because checking a part of the index would otherwise take as long as reading a gigabyte. */
const formats = { part: Compile(IndexPart), manifest: Compile(Manifest) };

const partNumber = (number: number): string => String(number).padStart(6, '0');

/** Reads and writes the objects of images; `format.ts` describes them. */
export class ImageStore {
  readonly #place: ImagePlace;

  constructor(place: ImagePlace) {
    this.#place = place;
  }

  /** Compresses a pack for `putPack`. */
  async sealPack(name: string, chunks: Buffer): Promise<SealedObject> {
    return seal(this.#place, `packs/${name}`, chunks);
  }

  async putPack(pack: SealedObject, signal: AbortSignal): Promise<void> {
    await putAndFree(this.#place.vault, pack, signal);
  }

  /** @throws KlusterError backup_damaged when the pack is missing or was changed */
  async pack(name: string, signal: AbortSignal): Promise<Buffer> {
    return this.#get(`packs/${name}`, signal, packBytes);
  }

  async putPart(image: string, number: number, part: IndexPart, signal: AbortSignal): Promise<void> {
    await this.#put(`images/${image}/index/${partNumber(number)}`, jsonOf(part), signal);
  }

  async part(image: string, number: number, signal: AbortSignal): Promise<IndexPart> {
    return this.#parsed(formats.part, `images/${image}/index/${partNumber(number)}`, signal);
  }

  /** Number of stored objects of the index. In a complete image these are all. */
  async storedParts(image: string, signal: AbortSignal): Promise<number> {
    const folder = `${this.#place.folder}/images/${image}/index`;
    return (await this.#place.vault.list(folder, signal)).length;
  }

  async putManifest(image: string, manifest: Manifest, signal: AbortSignal): Promise<void> {
    await this.#put(`images/${image}/manifest`, jsonOf(manifest), signal);
  }

  async manifest(image: string, signal: AbortSignal): Promise<StoredImage> {
    return { id: image, ...(await this.#parsed(formats.manifest, `images/${image}/manifest`, signal)) };
  }

  /** Complete images, oldest first. */
  async images(signal: AbortSignal): Promise<readonly StoredImage[]> {
    const { vault, folder } = this.#place;
    const images = await readListed({
      list: async () =>
        matching(await vault.list(`${folder}/images`, signal), /\/images\/([^/]+)\/manifest$/),
      read: (id) => this.manifest(id, signal),
    });
    return images.toSorted((a, b) => (a.takenAt < b.takenAt ? -1 : 1));
  }

  /** Makes `hasIncomplete` true until the next `removeOthers`. */
  async putBegun(id: string, signal: AbortSignal): Promise<void> {
    await this.#put(`images/${id}/begun`, Buffer.alloc(0), signal);
  }

  /** Whether an interrupted storing has left objects behind. */
  async hasIncomplete(signal: AbortSignal): Promise<boolean> {
    const objects = await this.#place.vault.list(`${this.#place.folder}/images`, signal);
    const images = Map.groupBy(objects, ({ name }) => imageOf(name));
    return [...images.values()].some((own) => !own.some(({ name }) => name.endsWith('/manifest')));
  }

  /**
   * Deletes all other images, the rest of incomplete ones, and the packs that are no longer needed. The
   * manifest is deleted first, so that a partially deleted image does not count as complete.
   */
  async removeOthers(kept: readonly StoredImage[], signal: AbortSignal): Promise<void> {
    const { vault, folder } = this.#place;
    const needed = new Set<string>();
    for (const { id, parts } of kept) {
      for (let number = 0; number < parts; number += 1) {
        for (const pack of (await this.part(id, number, signal)).packs) needed.add(`${folder}/packs/${pack}`);
      }
    }
    const ids = new Set(kept.map(({ id }) => id));
    const others = (await vault.list(`${folder}/images`, signal)).filter(
      ({ name }) => !ids.has(imageOf(name)),
    );
    const manifestsFirst = others.toSorted(
      (a, b) => Number(b.name.endsWith('/manifest')) - Number(a.name.endsWith('/manifest')),
    );
    for (const { name } of manifestsFirst) await vault.remove(name, signal);
    for (const { name } of await vault.list(`${folder}/packs`, signal))
      if (!needed.has(name)) await vault.remove(name, signal);
  }

  async #put(name: string, content: Buffer, signal: AbortSignal): Promise<void> {
    await putSealed(this.#place, name, content, signal);
  }

  async #get(name: string, signal: AbortSignal, expectedBytes?: number): Promise<Buffer> {
    const content = await getSealed(this.#place, name, signal, expectedBytes);
    if (content !== null) return content;
    const { vault, folder } = this.#place;
    throw new KlusterError('backup_damaged', `${vault.description} lacks ${folder}/${name}`);
  }

  async #parsed<Content>(format: Format<Content>, name: string, signal: AbortSignal): Promise<Content> {
    const content: unknown = JSON.parse((await this.#get(name, signal)).toString('utf8'));
    if (format.Check(content)) return content;
    const { vault, folder } = this.#place;
    throw new KlusterError(
      'backup_damaged',
      `${vault.description}: this version cannot read the format of ${folder}/${name}`,
    );
  }
}

const imageOf = (objectName: string): string => /\/images\/([^/]+)\//.exec(objectName)?.[1] ?? '';

const jsonOf = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
