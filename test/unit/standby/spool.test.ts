import { mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { frameKinds, SpoolDamaged } from '../../../src/features/standby/agent/follow/frames.ts';
import { Spool } from '../../../src/features/standby/agent/follow/spool.ts';

const head = { id: 'a', begunAt: 1, before: '', format: '' };

/** Two segments with two transactions each. */
async function written(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'spool-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const spool = await Spool.open(directory);
  for (const number of [1, 2, 3, 4]) {
    if (number % 2 === 1) await spool.begin(head);
    const from = spool.place;
    spool.addData(frameKinds.rows, Buffer.from(`rows ${String(number)}`));
    const times = { at: number, knownAt: number };
    spool.addItem({
      kind: 'transaction',
      ...times,
      from,
      to: spool.place,
      source: 's',
      number,
      branch: null,
      defines: false,
      undone: [],
    });
  }
  await spool.close();
  return directory;
}

async function rowsOf(spool: Spool): Promise<readonly string[]> {
  const rows: string[] = [];
  for (const item of await spool.scan())
    if (item.kind !== 'mark') for await (const { content } of spool.data(item)) rows.push(content.toString());
  return rows;
}

test('a spool that ends anywhere in its last segment keeps the whole transactions before', async () => {
  const directory = await written();
  const path = join(directory, '2');
  const whole = await readFile(path);
  const counts = new Set<number>();
  for (const length of [
    ...Array.from({ length: whole.length / 29 }, (_, index) => index * 29),
    whole.length,
  ]) {
    await writeFile(path, whole.subarray(0, length));
    // A file system may have stored the size, and not the content.
    if (length % 2 === 0) await truncate(path, whole.length);
    const rows = await rowsOf(await Spool.open(directory));
    expect(rows).toEqual(['rows 1', 'rows 2', 'rows 3', 'rows 4'].slice(0, rows.length));
    counts.add(rows.length);
  }
  expect([...counts]).toEqual([2, 3, 4]);
});

test('damaged rows are never returned', async () => {
  const directory = await written();
  const bytes = await readFile(join(directory, '1'));
  bytes.write('x', bytes.indexOf('rows 2'));
  await writeFile(join(directory, '1'), bytes);
  await expect(rowsOf(await Spool.open(directory))).rejects.toThrow(SpoolDamaged);
});

test('trimming keeps the segments that are needed, and always the last one', async () => {
  const directory = await written();
  await (await Spool.open(directory)).trim(9);
  expect(await rowsOf(await Spool.open(directory))).toEqual(['rows 3', 'rows 4']);
});
