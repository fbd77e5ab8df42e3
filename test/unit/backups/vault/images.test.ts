import { createHash, randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { mkdir, open, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { EarlyPass, markAsUnwritten } from '../../../../src/features/backups/vault/image/early-pass.ts';
import {
  chunkBytes,
  packBytes,
  type ImageFiles,
} from '../../../../src/features/backups/vault/image/format.ts';
import {
  ImageStore,
  type ImagePlace,
  type StoredImage,
} from '../../../../src/features/backups/vault/image/image-store.ts';
import { fetchImage, type FetchOrder } from '../../../../src/features/backups/vault/image/fetch-image.ts';
import { PackWriter } from '../../../../src/features/backups/vault/image/pack-writer.ts';
import { storeImage } from '../../../../src/features/backups/vault/image/store-image.ts';
import { openVault } from '../../../../src/features/backups/vault/open-vault.ts';
import { RepeatingVault } from '../../../../src/features/backups/vault/repeating-vault.ts';
import { ownDirectory } from '../../../support/scratch.ts';
import { MemoryVault } from '../../../support/vaults/memory-vault.ts';

const signal = AbortSignal.timeout(60_000);
const patient = { timeout: 20_000, interval: 10 };
/** Around the limits of chunks, of blocks that are read at once, and of packs. */
const sizes = [0, 1, chunkBytes, chunkBytes + 1, 16 * chunkBytes, 16 * chunkBytes + 1, 40 * chunkBytes - 3];

const filesIn = (directory: string, names: readonly string[]): ImageFiles => ({
  list: () =>
    Promise.all(names.map(async (path) => ({ path, bytes: (await stat(join(directory, path))).size }))),
  async open(path, work) {
    const file = await open(join(directory, path));
    try {
      return await work(file);
    } finally {
      await file.close();
    }
  },
});

interface Source {
  readonly place: ImagePlace;
  readonly files: ImageFiles;
  readonly early?: EarlyPass;
}

const store = ({ place, ...source }: Source, id: string, within = signal): Promise<StoredImage> => {
  const facts = { version: '1', takenAt: new Date().toISOString(), gtids: '' };
  return storeImage(place, { id, ...source, facts, report: () => undefined }, within);
};

const orderOf = (id: string, directory: string): FetchOrder => ({
  id,
  directory,
  report: () => undefined,
});

test('an image returns each byte, and the next one stores only what has changed', async () => {
  const root = await ownDirectory();
  const [data, restored] = [join(root, 'data'), join(root, 'restored')];
  await mkdir(data);
  // A last chunk of one random byte could be a zero, which is not stored.
  const contents = new Map(
    sizes.map((size, index) => [`file${String(index)}`, randomBytes(size).fill(1, Math.max(0, size - 1))]),
  );
  contents.set('zeros', Buffer.alloc(3 * chunkBytes));
  const write = (): Promise<unknown> =>
    Promise.all([...contents].map(([name, content]) => writeFile(join(data, name), content)));
  await write();
  const vault = await openVault({ kind: 'directory', path: join(root, 'vault') });
  const source = {
    place: { vault, folder: 'shard', key: randomBytes(32) },
    files: filesIn(data, [...contents.keys()]),
  };

  const first = await store(source, 'first');
  expect(first.newBytes).toBe(sizes.reduce((sum, size) => sum + size, 0));

  const largest = contents.get(`file${String(sizes.length - 1)}`);
  largest?.fill('x', 20 * chunkBytes, 20 * chunkBytes + 1);
  await write();
  expect((await store(source, 'second')).newBytes).toBe(chunkBytes);

  await mkdir(restored);
  await fetchImage(source.place, orderOf('second', restored), signal);
  for (const [name, content] of contents)
    expect((await readFile(join(restored, name))).equals(content), name).toBe(true);
  vault.close();
});

/** An image of one file with three chunks. */
async function smallImage() {
  const data = await ownDirectory();
  const content = randomBytes(3 * chunkBytes);
  await writeFile(join(data, 'file'), content);
  const place = { vault: new MemoryVault(), folder: 'shard', key: null };
  const source = { place, files: filesIn(data, ['file']) };
  await store(source, 'first');
  const restored = async (id: string): Promise<Buffer> => {
    const directory = await ownDirectory();
    await fetchImage(place, orderOf(id, directory), signal);
    return readFile(join(directory, 'file'));
  };
  return { file: join(data, 'file'), content, source, images: new ImageStore(place), restored };
}

test('an image of an earlier version is restored, and its chunks are not stored again', async () => {
  const { file, content, source, images, restored } = await smallImage();
  const chunks = [0, chunkBytes, 2 * chunkBytes].map((offset): [string, number, number] => {
    const hash = createHash('sha256').update(content.subarray(offset, offset + chunkBytes));
    return [hash.digest('base64url'), 0, offset];
  });
  const segment = { path: 'file', bytes: content.length, first: 0, chunks, fingerprints: ['a', 'b', 'c'] };
  await images.putPart('first', 0, { packs: ['first/0-0'], segments: [segment] }, signal);
  expect((await restored('first')).equals(content)).toBe(true);
  await writeFile(file, content.fill('changed', chunkBytes, chunkBytes + 7));
  expect((await store(source, 'second')).newBytes).toBe(chunkBytes);
  expect((await restored('second')).equals(content)).toBe(true);
});

test('the next image takes over the key of the checksums', async () => {
  const { source, images } = await smallImage();
  await store(source, 'second');
  expect(await images.part('second', 0, signal)).toEqual(await images.part('first', 0, signal));
});

test('a sound pack with other content is not restored', async () => {
  const { content, images, restored } = await smallImage();
  await images.putPack(await images.sealPack('first/0-0', content.fill('other', 9, 14)), signal);
  await expect(restored('first')).rejects.toMatchObject({ kind: 'backup_damaged' });
});

/** Answers at once if an object is missing, otherwise a little later. */
class SlowVault extends MemoryVault {
  reading = 0;

  override async get(name: string): Promise<Buffer | null> {
    const found = await super.get(name);
    if (found === null) return null;
    this.reading += 1;
    for (let turn = 0; turn < 10; turn += 1) await nextTurn();
    this.reading -= 1;
    return found;
  }
}

test('after a damaged image nothing more is written to the directory, which may belong to somebody else then', async () => {
  const data = await ownDirectory();
  await writeFile(join(data, 'file'), randomBytes(3 * packBytes));
  const vault = new SlowVault();
  const place = { vault, folder: 'shard', key: null };
  await store({ place, files: filesIn(data, ['file']) }, 'one');
  const lost = [...vault.objects.keys()].find((name) => name.includes('/packs/')) ?? '';
  vault.objects.delete(lost);
  const order = orderOf('one', join(data, 'restored'));
  await expect(fetchImage(place, order, signal)).rejects.toMatchObject({
    kind: 'backup_damaged',
    message: expect.stringContaining(lost) as string,
  });
  expect(vault.reading).toBe(0);
});

/** Calls of `put` wait until the vault is opened. */
class ClosedVault extends MemoryVault {
  readonly #opened = new EventEmitter();
  #isOpen = false;
  waiting = 0;

  override async put(name: string, content: Uint8Array): Promise<void> {
    this.waiting += 1;
    if (!this.#isOpen) await once(this.#opened, 'open');
    this.waiting -= 1;
    await super.put(name, content);
  }

  open(): void {
    this.#isOpen = true;
    this.#opened.emit('open');
  }
}

test('a slow storage stops the reading, so the memory does not grow with the image', async () => {
  const vault = new ClosedVault();
  const store = new ImageStore({ vault, folder: 'shard', key: null });
  const writer = new PackWriter(store, 'image/0', signal);
  const [packs, atOnce] = [20, 8];
  let added = 0;
  const adding = (async () => {
    for (; added < packs; added += 1) await writer.add(Buffer.alloc(packBytes, String(added)));
    await writer.finish();
  })();
  await vi.waitUntil(() => vault.waiting === atOnce, patient);
  // All packs that were being compressed are done, because the threads of zlib work in order.
  for (let round = 0; round < atOnce; round += 1) await store.sealPack('none', Buffer.alloc(packBytes));
  expect(vault.waiting).toBe(atOnce);
  expect(added).toBeLessThan(packs - 4);
  vault.open();
  await adding;
  expect(vault.objects.size).toBe(packs);
  // `toEqual` needs a minute for so many bytes.
  const stored = await store.pack('image/0-13', signal);
  expect(stored.equals(Buffer.alloc(packBytes, '13'))).toBe(true);
});

test('an image whose storing has failed or was cancelled is continued', async () => {
  const data = await ownDirectory();
  const content = randomBytes(3 * packBytes);
  await writeFile(join(data, 'file'), content);
  const vault = new ClosedVault();
  const place = { vault: new RepeatingVault(vault), folder: 'shard', key: null };
  const source = { place, files: filesIn(data, ['file']) };

  const cancel = new AbortController();
  const cancelled = store(source, 'one', cancel.signal);
  await vi.waitUntil(() => vault.waiting > 0, patient);
  cancel.abort(new Error('cancelled'));
  await expect(cancelled).rejects.toThrow('cancelled');

  vault.open();
  vault.failAfter(3);
  await expect(store(source, 'one')).rejects.toThrow('died');
  expect(vault.waiting).toBe(0);
  vault.recover();
  await store(source, 'one');
  await fetchImage(place, orderOf('one', join(data, 'restored')), signal);
  expect((await readFile(join(data, 'restored', 'file'))).equals(content)).toBe(true);
});

/** A file that has been read early. It has changed in two chunks since its former image, if there is one. */
async function readEarly({ hasFormer } = { hasFormer: true }) {
  const data = await ownDirectory();
  const file = join(data, 'file');
  const content = randomBytes(40 * chunkBytes - 3).fill(0, 30 * chunkBytes, 31 * chunkBytes);
  await writeFile(file, content);
  const place = { vault: new MemoryVault(), folder: 'shard', key: null };
  const files = filesIn(data, ['file']);
  if (hasFormer) await store({ place, files }, 'first');
  for (const chunk of [3, 20]) content.fill('x', chunk * chunkBytes, chunk * chunkBytes + 9);
  await writeFile(file, content);
  await files.open('file', markAsUnwritten);
  const early = new EarlyPass();
  await early.run(place, files, { stop: signal, signal });
  const isStored = async (expected: Buffer): Promise<boolean> => {
    await store({ place, files, early }, 'new');
    const restored = await ownDirectory();
    await fetchImage(place, orderOf('new', restored), signal);
    return (await readFile(join(restored, 'file'))).equals(expected);
  };
  return { file, content, place, files, early, isStored, other: Buffer.from(content).fill('y', 0, 9) };
}

test('chunks that an early pass has read are not read again', async () => {
  const { file, content, place, files, isStored, other } = await readEarly();
  // A change that no server could hide in this way.
  await writeFile(file, other);
  await files.open('file', markAsUnwritten);
  expect(await isStored(content)).toBe(true);
  expect((await new ImageStore(place).manifest('new', signal)).newBytes).toBe(2 * chunkBytes);
});

test('a file that is written to after an early pass is read again', async () => {
  const { file, isStored, other } = await readEarly();
  await writeFile(file, other);
  expect(await isStored(other)).toBe(true);
});

test('chunks that an early pass has stored are not stored again, also if their file is written to', async () => {
  const { file, place, isStored, other } = await readEarly({ hasFormer: false });
  await writeFile(file, other);
  expect(await isStored(other)).toBe(true);
  const packs = await place.vault.list('shard/packs');
  // Without the chunk of zeros, and with the changed one twice.
  expect(Math.round(packs.reduce((sum, { size }) => sum + size, 0) / chunkBytes)).toBe(40);
});

test('backups that fail after their early pass leave its packs behind only once', async () => {
  const { place, files, early } = await readEarly({ hasFormer: false });
  const pass = async (): Promise<readonly string[]> => {
    const again = new EarlyPass();
    await again.run(place, files, { stop: signal, signal });
    await again.settled();
    return [...place.vault.objects.keys()];
  };
  await early.settled();
  const left = [...place.vault.objects.keys()];
  expect(await pass()).toEqual(left);
  const images = new ImageStore(place);
  await images.removeOthers([await store({ place, files }, 'complete')], signal);
  expect(left.filter((name) => place.vault.objects.has(name))).toEqual([]);
  expect(await images.hasIncomplete(signal)).toBe(false);
});

test('a marked file that replaces a compared one is read', async () => {
  const { file, files, isStored, other } = await readEarly();
  await writeFile(`${file}.new`, other);
  await rename(`${file}.new`, file);
  await files.open('file', markAsUnwritten);
  expect(await isStored(other)).toBe(true);
});

test('an early pass with an image that is no longer the newest one is not used', async () => {
  const { content, place, isStored, other } = await readEarly();
  const elsewhere = await ownDirectory();
  await writeFile(join(elsewhere, 'file'), other);
  await store({ place, files: filesIn(elsewhere, ['file']) }, 'second');
  expect(await isStored(content)).toBe(true);
});

/** Stores a file whose chunks 3 and 20 have changed, although only `named` are said to differ from the image `since`. */
async function storedWithHint(since: string, named: readonly number[]): Promise<readonly number[]> {
  const { content, place, files } = await readEarly();
  const blocks = Buffer.alloc(39, 1);
  for (const chunk of named) blocks[chunk] = 0;
  const unchanged = { since, files: [{ path: 'file', blocks: blocks.toString('base64') }] };
  const early = new EarlyPass(undefined, unchanged);
  await early.run(place, files, { stop: signal, signal });
  await store({ place, files, early }, 'new');
  const restored = await ownDirectory();
  await fetchImage(place, orderOf('new', restored), signal);
  const found = await readFile(join(restored, 'file'));
  const chunkOf = (bytes: Buffer, chunk: number): Buffer =>
    bytes.subarray(chunk * chunkBytes, (chunk + 1) * chunkBytes);
  return [...Array(40).keys()].filter((chunk) => !chunkOf(found, chunk).equals(chunkOf(content, chunk)));
}

test.for([
  ['are not read', 'first', [3], [20]],
  ['come from the former image', 'first', [3, 20], []],
  ['are read if they refer to another image', 'other', [], []],
  ['are all read if one of them turns out to differ', 'first', [19], []],
] as const)('chunks that are said to be unchanged %s', async ([, since, named, wrong]) => {
  expect(await storedWithHint(since, named)).toEqual(wrong);
});
