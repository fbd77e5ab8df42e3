import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { appendFile, mkdtemp, readFile, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { boundLog, type LogBounds } from '../../../src/base/system/bounded-log.ts';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import { diskDirectory } from '../../support/scratch.ts';

const user = await engineUser();
const bounds: LogBounds = { bytes: 300_000, kept: 100_000, parts: 3, days: 30 };

/** In memory a log can only be emptied, which loses concurrent writes. */
const logOnDisk = async (): Promise<string> => join(await diskDirectory(), 'error.log');

/** The text of the log and its older parts, oldest first. */
async function everything(log: string): Promise<string> {
  const parts = [3, 2, 1].map((number) => `${log}.${String(number)}`).filter((part) => existsSync(part));
  return (await Promise.all([...parts, log].map((part) => readFile(part, 'utf8')))).join('');
}

/** Keeps the file open and writes numbered lines like an engine, but not faster than the log is shortened. */
async function startWriter(log: string): Promise<{ stop(): Promise<void> }> {
  const program = `const { fstatSync, openSync, writeSync } = require('node:fs');
    const log = openSync(process.argv[1], 'a');
    let line = 0;
    process.on('SIGTERM', () => process.exit());
    const some = () => {
      for (let n = 0; n < 100 && fstatSync(log).size < 390000; n += 1) writeSync(log, 'line ' + (line += 1) + ' of the log\\n');
      setImmediate(some);
    };
    some();`;
  const writer = spawn(process.execPath, ['-e', program, log]);
  onTestFinished(() => void writer.kill('SIGKILL'));
  await expect.poll(() => existsSync(log), { timeout: 20_000 }).toBe(true);
  return {
    async stop() {
      writer.kill('SIGTERM');
      await new Promise((ended) => writer.once('exit', ended));
    },
  };
}

/** The numbers after gaps in the lines. */
async function gaps(log: string): Promise<readonly number[]> {
  const lines = (await everything(log)).matchAll(/^line (\d+) of the log$/gm);
  const numbers = [...lines].map(([, number]) => Number(number));
  expect(numbers.length).toBeGreaterThan(1_000);
  return numbers.filter((number, index) => index > 0 && number > (numbers[index - 1] ?? 0) + 1);
}

test('a log with continuous writes is shortened without losing a line', async () => {
  const log = await logOnDisk();
  const writer = await startWriter(log);
  for (let rounds = 0; rounds < 30 || !existsSync(`${log}.3`); rounds += 1) {
    await boundLog(log, user, bounds);
    await sleep(20);
  }
  await writer.stop();
  expect(await gaps(log)).toEqual([]);
  expect(await readdir(join(log, '..'))).toHaveLength(4);
}, 60_000);

test('a kill during the shortening of a log loses no line', async () => {
  const log = await logOnDisk();
  const writer = await startWriter(log);
  const module = pathToFileURL(resolve('dist/src/base/system/bounded-log.js')).href;
  const program = `const { boundLog } = await import(${JSON.stringify(module)});
    process.stdout.write('begins');
    for (;;) await boundLog(process.argv[1], ${JSON.stringify(user)}, ${JSON.stringify(bounds)});`;
  for (let round = 0; round < 4; round += 1) {
    const shortening = spawn(process.execPath, ['--input-type=module', '-e', program, log]);
    onTestFinished(() => void shortening.kill('SIGKILL'));
    await new Promise((begins) => shortening.stdout.once('data', begins));
    await sleep(5 + 35 * round);
    shortening.kill('SIGKILL');
    // Shorter than the wait before the first check.
    await sleep(200);
  }
  await writer.stop();
  expect(await gaps(log)).toEqual([]);
}, 60_000);

test('the newest lines stay in the log; of a huge one only so much is kept, and old parts go', async () => {
  const log = await logOnDisk();
  const old = `${log}.2`;
  await writeFile(log, 'x'.repeat(2_000_000));
  await appendFile(log, '\nthe newest\n');
  await writeFile(old, 'old');
  const longAgo = new Date(Date.now() - 31 * 86_400_000);
  await utimes(old, longAgo, longAgo);
  await boundLog(log, user, bounds);
  expect((await readFile(log, 'utf8')).endsWith('x\nthe newest\n')).toBe(true);
  expect((await readFile(`${log}.1`)).length).toBe(bounds.bytes);
  expect(existsSync(old)).toBe(false);
  // Has no effect without a log.
  await boundLog(log, user, bounds);
  await boundLog(`${log}.none`, user, bounds);
  expect(await readdir(join(log, '..'))).toHaveLength(2);
});

/** A file system that cannot cut bytes from a file. */
const memory = '/dev/shm';

describe.runIf(existsSync(memory))('where a file can only be emptied', () => {
  test('nothing is lost while nobody writes', async () => {
    const directory = await mkdtemp(join(memory, 'kluster-test-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const log = join(directory, 'error.log');
    const text = Array.from({ length: 30_000 }, (_, index) => `line ${String(index)}\n`).join('');
    await writeFile(log, text);
    await boundLog(log, user, bounds);
    expect(text.endsWith(await everything(log))).toBe(true);
    expect(await everything(log)).toContain('line 29999\n');
  });
});
