import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, writeFile } from 'node:fs/promises';
import { constants, getPriority } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lockFile } from '../../../src/base/system/file-lock.ts';
import { lowerPriority } from '../../../src/base/system/low-priority.ts';
import {
  findBelow,
  findByArgument,
  identityOf,
  isAlive,
  parseProcessStatus,
  sendSignal,
} from '../../../src/base/system/process-identity.ts';
import { scratchDirectory } from '../../support/scratch.ts';

test('a command name with spaces and parentheses does not shift the fields', () => {
  const rest = Array.from({ length: 18 }, (_, field) => String(field)).join(' ');
  const status = parseProcessStatus(`42 (a b) c) S 7 ${rest.slice(2)} 4711 0 0`);
  expect(status).toMatchObject({ pid: 42, state: 'S', parent: 7 });
});

test('a process is found by its argument, and another process with the same pid is not accepted', async () => {
  const directory = `/${String(process.pid)}-${String(Date.now())}`;
  const mark = `--mark=/home${directory}/node`;
  const child = spawn(process.execPath, ['-e', 'console.log(); setTimeout(() => {}, 30000)', '--', mark]);
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  // `spawn` can return before the kernel shows the arguments of the new program.
  await once(child.stdout, 'data');
  const uid = process.getuid?.() ?? 0;
  const [found] = findByArgument(mark, uid);
  expect(found?.pid).toBe(child.pid);
  if (found === undefined) return;
  expect(isAlive(found)).toBe(true);
  expect(findByArgument(mark, uid + 1)).toEqual([]);
  expect(findBelow(`/home${directory}`, uid)).toMatchObject([{ pid: child.pid }]);
  expect(findBelow(directory, uid)).toEqual([]);
  const other = { ...found, startTime: found.startTime + 1 };
  expect(isAlive(other)).toBe(false);
  expect(sendSignal(other, 'SIGKILL')).toBe(false);
  const exit = new Promise((resolve) => child.once('exit', resolve));
  expect(sendSignal(found, 'SIGKILL')).toBe(true);
  await exit;
  expect(isAlive(found)).toBe(false);
});

test('a started process gets a lower priority. Nothing happens if it has ended already', async () => {
  const child = spawn('sleep', ['30'], { stdio: 'ignore', detached: true });
  const { pid = 0 } = child;
  const exit = once(child, 'exit');
  try {
    lowerPriority(pid);
    const { PRIORITY_LOW: lowest } = constants.priority;
    // The tests may have the lowest priority themselves.
    expect(getPriority(pid)).toBeGreaterThan(Math.min(getPriority(), lowest - 1));
  } finally {
    child.kill('SIGKILL');
  }
  await exit;
  lowerPriority(pid);
});

test('each call lowers the priority of all threads further', async () => {
  const child = spawn(process.execPath, ['-e', 'console.log(); setInterval(() => {}, 1000)'], {
    detached: true,
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  const { pid = 0 } = child;
  lowerPriority(pid);
  lowerPriority(pid, 3);
  const threads = await readdir(`/proc/${String(pid)}/task`);
  expect(threads.length).toBeGreaterThan(1);
  const expected = Math.min(constants.priority.PRIORITY_LOW, getPriority() + 8);
  expect(new Set(threads.map((thread) => getPriority(Number(thread))))).toEqual(new Set([expected]));
});

test('a lock has one owner, can be released, and is taken from a dead owner', async () => {
  const path = join(await scratchDirectory(), 'lock');
  const first = await lockFile(path, AbortSignal.timeout(5_000));
  await expect(lockFile(path, AbortSignal.timeout(150))).rejects.toThrow(/aborted/);
  await first.release();
  const own = identityOf(process.pid);
  await writeFile(path, `${String(own?.pid)} ${String((own?.startTime ?? 0) - 1)}\n`);
  const second = await lockFile(path, AbortSignal.timeout(5_000));
  await second.release();
});
