import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { GtidSet } from '../../../../src/base/core/gtid-set.ts';
import { ImageStore } from '../../../../src/features/backups/vault/image/image-store.ts';
import { LogStore } from '../../../../src/features/backups/vault/logs/log-store.ts';
import { readLog } from '../../../../src/features/backups/vault/logs/read-log.ts';
import { relayServer } from '../../../../src/features/backups/vault/logs/relay-server.ts';
import { planReplay } from '../../../../src/features/backups/vault/logs/replay-plan.ts';
import type { SealedFolder } from '../../../../src/features/backups/vault/sealed-folder.ts';
import { listTableCopies, TableCopyWriter } from '../../../../src/features/backups/vault/table-copies.ts';
import { MemoryVault } from '../../../support/vaults/memory-vault.ts';

/** The retention and the archiver delete objects while restores and their tests read the same folder. */

const signal = AbortSignal.timeout(60_000);
const log = await readFile(join(import.meta.dirname, '../../../support/fixtures/binary-logs/binlog.000001'));
const server = 'a011601e-fa67-11f1-92e1-02fc00000001';
const firstPiece = { server, createdAt: 1, start: 0, end: log.length, committedAt: 1, gtids: GtidSet.empty };

const emptyPlace = () => ({ vault: new MemoryVault(), folder: 'shard_1', key: null });
const takenAt = (number: number): string => new Date(number * 1000).toISOString();

interface Kind {
  readonly name: string;
  readonly store: (place: SealedFolder, number: number) => Promise<unknown>;
  readonly list: (place: SealedFolder) => Promise<readonly unknown[]>;
}

const kinds: readonly Kind[] = [
  {
    name: 'logs',
    store: (place, number) => new LogStore(place).put({ ...firstPiece, number }, log, signal),
    list: (place) => new LogStore(place).history(signal),
  },
  {
    name: 'images',
    store: (place, number) =>
      new ImageStore(place).putManifest(
        String(number),
        { format: 1, version: '9.7.4', takenAt: takenAt(number), gtids: '', parts: 0, bytes: 0, newBytes: 0 },
        signal,
      ),
    list: (place) => new ImageStore(place).images(signal),
  },
  {
    name: 'copies of tables',
    store: (place, number) =>
      new TableCopyWriter(place, String(number), signal).finish({ tables: 't', takenAt: takenAt(number) }),
    list: (place) => listTableCopies([place], signal),
  },
];

describe.for(kinds)('a listing of $name', ({ store, list }) => {
  async function withThree() {
    const place = emptyPlace();
    for (const number of [1, 2, 3]) await store(place, number);
    const oldest = [...place.vault.objects.keys()].find((name) => /logs|manifest/.test(name)) ?? '';
    return { place, oldest, get: place.vault.get.bind(place.vault) };
  }

  it('leaves out one that is deleted before it is read', async () => {
    const { place, oldest, get } = await withThree();
    vi.spyOn(place.vault, 'get').mockImplementation((name) => {
      place.vault.objects.delete(oldest);
      return get(name);
    });
    expect(await list(place)).toHaveLength(2);
  });

  it('fails for one that is listed and cannot be read', async () => {
    const { place, oldest, get } = await withThree();
    vi.spyOn(place.vault, 'get').mockImplementation(async (name) => (name === oldest ? null : get(name)));
    await expect(list(place)).rejects.toMatchObject({ kind: 'backup_damaged' });
  });
});

it('a log does not end where pieces are joined during its listing', async () => {
  const place = emptyPlace();
  const store = new LogStore(place);
  const head = { ...firstPiece, number: 1 };
  const joined = { ...head, start: log.length, end: 2 * log.length, gtids: GtidSet.parse(`${server}:1-8`) };
  for (const piece of [head, joined]) await store.put(piece, log, signal);
  // The joined piece came too late for it, and the parts were gone before their turn.
  const torn = (await place.vault.list(place.folder)).slice(0, 1);
  vi.spyOn(place.vault, 'list').mockResolvedValueOnce(torn);
  expect((await store.history(signal)).map(({ gtids }) => gtids.size)).toEqual([8]);
});

it('a log that begins during the listing is left out, because the end of the former one may be missing', async () => {
  const place = emptyPlace();
  const store = new LogStore(place);
  for (const number of [1, 2]) await store.put({ ...firstPiece, number }, log, signal);
  const earlier = (await place.vault.list(place.folder)).slice(0, 1);
  vi.spyOn(place.vault, 'list').mockResolvedValueOnce(earlier);
  expect((await store.history(signal)).map(({ number }) => number)).toEqual([1]);
});

it('a history has a current server if the archiver moves to another one after the listing', async () => {
  const place = emptyPlace();
  const store = new LogStore(place);
  await store.put({ ...firstPiece, number: 1 }, log, signal);
  await store.setCurrent(server, signal);
  const get = place.vault.get.bind(place.vault);
  vi.spyOn(place.vault, 'get').mockImplementation(async (name) => {
    if (name.includes(server)) await store.setCurrent(server.replace(/1$/, '2'), signal);
    return get(name);
  });
  expect((await store.history(signal)).map(({ isCurrent }) => isCurrent)).toEqual([true]);
});

it('a log is read to its end, however often its pieces are joined meanwhile', async () => {
  const store = new LogStore(emptyPlace());
  const pieceOf = (start: number, end: number) => ({ ...firstPiece, number: 1, start, end });
  const end = 16;
  for (let at = 0; at < end; at += 1) await store.put(pieceOf(at, at + 1), Buffer.of(at), signal);
  const [stored = expect.fail()] = await store.logs(signal);
  const found: number[] = [];
  for await (const bytes of readLog(store, stored, { start: 0, end }, signal)) {
    found.push(...bytes);
    const at = found.length;
    if (at + 2 > end) continue;
    await store.put(pieceOf(at, at + 2), Buffer.of(at, at + 1), signal);
    for (const part of [at, at + 1]) await store.remove(pieceOf(part, part + 1), signal);
  }
  expect(found).toEqual(Array.from({ length: end }, (_, at) => at));
});

describe('a replay', async () => {
  const store = new LogStore(emptyPlace());
  await store.put({ ...firstPiece, number: 1 }, log, signal);
  const [model = expect.fail()] = await store.history(signal);
  const upTo = (last: number): GtidSet => GtidSet.parse(last === 0 ? '' : `${server}:1-${String(last)}`);
  const logOf = (of: string, number: number, after: number, last: number) => ({
    ...model,
    server: of,
    number,
    isHeadWhole: true,
    head: { ...model.head, previous: upTo(after) },
    gtids: upTo(last).subtract(upTo(after)),
  });
  const relay = relayServer(server);
  const planOf = (image: number, ...logs: ReturnType<typeof logOf>[]) =>
    planReplay(logs, { from: upTo(image), until: null });
  const serversIn = (...wish: Parameters<typeof planOf>) =>
    planOf(...wish).steps.map((step) => step.log.server);
  const [first, copy, second] = [logOf(server, 1, 0, 5), logOf(relay, 1, 2, 9), logOf(server, 2, 5, 9)];

  it('needs no relay log whose transactions are in binary logs too', () => {
    expect(serversIn(0, first, copy)).toEqual([server, relay]);
    expect(serversIn(0, first, copy, second)).toEqual([server, server]);
  });

  it('needs no relay log whose other transactions are in the image', () => {
    expect(serversIn(5, copy, second)).toEqual([server]);
  });

  it('has a gap if its logs were deleted and only an empty one follows', () => {
    const empty = logOf(server, 3, 9, 9);
    expect(planOf(5, empty).gap?.missing.size).toBe(4);
    expect(planOf(0, first, empty).gap?.missing.size).toBe(4);
    expect(planOf(5, second, empty).gap).toBeNull();
    expect(planOf(9, empty).gap).toBeNull();
  });
});
