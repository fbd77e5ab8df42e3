import { open, readdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { RingFile, type TickRange } from '../../../src/agent/series/ring-file.ts';
import { figures, recordMs } from '../../../src/base/core/figures.ts';
import { ownDirectory } from '../../support/scratch.ts';

const ticksPerDay = 8640;
/** Old files are converted as of now, so the records must be of today. */
const now = Math.floor(Date.now() / recordMs);
let directory: string;
let path: string;

beforeEach(async () => {
  directory = await ownDirectory();
  path = join(directory, 'server.ring');
});

const recent = { first: now - 10, last: now + 10 };

/** The records with their times relative to now. */
async function records(file: RingFile, names: readonly string[], range: TickRange = recent) {
  const { ticks, values } = await file.read(range, names);
  return ticks.map((tick, index) => [tick - now, ...names.map((name) => values.get(name)?.[index])]);
}

const ticks = async (file: RingFile) => (await records(file, ['a'])).map(([tick]) => tick);

test('each record replaces the one of the day before, also after the file was opened again', async () => {
  const file = new RingFile(path, ['a', 'b']);
  for (const tick of [now, now + 1, now + 2]) await file.write(tick, { a: 1.5, b: null });
  await file.write(now + ticksPerDay, { a: 2 });
  const again = new RingFile(path, ['a', 'b']);
  expect(await records(again, ['a', 'b'], { first: 0, last: now + ticksPerDay })).toEqual([
    [1, 1.5, Number.NaN],
    [2, 1.5, Number.NaN],
    [ticksPerDay, 2, Number.NaN],
  ]);
});

test('a torn write loses only its own record', async () => {
  const file = new RingFile(path, ['a', 'b']);
  for (const tick of [now - 2, now - 1, now]) await file.write(tick, { a: 1, b: 2 });
  const content = await open(path, 'r+');
  const recordBytes = 16;
  const place = 4096 + ((now - 1) % ticksPerDay) * recordBytes;
  // The first half of a new record over the old one.
  await content.write(Buffer.from([1, 2, 3, 4, 5, 6]), 0, 6, place + 4);
  await content.close();
  expect(await ticks(new RingFile(path, ['a', 'b']))).toEqual([-2, 0]);
});

test('a new version with other figures keeps the values of the old one', async () => {
  const old = new RingFile(path, ['a', 'gone']);
  for (const tick of [now - 1, now]) await old.write(tick, { a: tick - now, gone: 7 });
  const next = new RingFile(path, ['new', 'a']);
  await next.write(now + 1, { new: 5, a: 4 });
  expect(await records(next, ['new', 'a'])).toEqual([
    [-1, Number.NaN, -1],
    [0, Number.NaN, 0],
    [1, 5, 4],
  ]);
  expect(await readdir(directory)).toEqual(['server.ring']);
});

test('a damaged or deleted file begins anew', async () => {
  await writeFile(path, 'nonsense');
  const file = new RingFile(path, ['a']);
  await file.write(now, { a: 1 });
  expect(await ticks(file)).toEqual([0]);
  await new RingFile(path, ['a']).remove();
  await expect(file.write(now + 1, { a: 1 })).rejects.toThrow('ENOENT');
  await file.write(now + 2, { a: 1 });
  expect(await ticks(file)).toEqual([2]);
});

test('nothing is written after the removal', async () => {
  const file = new RingFile(path, ['a']);
  await Promise.all([file.write(now, { a: 1 }), file.remove(), file.write(now + 1, { a: 1 })]);
  expect(await readdir(directory)).toEqual([]);
  expect(await ticks(file)).toEqual([]);
});

test.each(Object.entries(figures))('the file of a %s has at most 1 MiB', async (_kind, known) => {
  const file = new RingFile(path, Object.keys(known));
  await file.write(ticksPerDay - 1, {});
  expect((await stat(path)).size).toBeLessThanOrEqual(1024 * 1024);
});
