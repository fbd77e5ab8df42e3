import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';
import { run } from '../../../src/main/cli.ts';
import { lockHome } from '../../../src/control/cli/up/lock-home.ts';
import { ensureHome, homeAt } from '../../../src/control/manager/home.ts';

test('Ctrl-C while a command waits ends it with 130 and the word interrupted', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'kluster-interrupt-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const home = homeAt(join(directory, 'home'));
  await ensureHome(home);
  const lock = await lockHome(home, new AbortController().signal);
  let said = '';
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      said += chunk.toString();
      done();
    },
  });
  const terminal = { stdout: stream, stderr: stream, interactive: false, columns: () => 80 };
  const ended = run(['--home', home.directory, 'up'], terminal);
  await pause(100);
  process.emit('SIGINT');
  expect(await ended).toBe(130);
  expect(said).toMatch(/^error: interrupted\n/);
  await lock.release();
});

test.each([
  ['SIGTERM', 'SIGINT'],
  ['SIGINT', 'SIGTERM'],
] as const)('a server that hangs after %s ends at %s', async (first, second) => {
  // The command line listens for Ctrl-C too.
  const script = `const { serveUntilSignal } = await import(process.argv[1]);
    process.once('SIGINT', () => {});
    setInterval(() => {}, 1000);
    await serveUntilSignal(async () => {
      console.log('started');
      return { close: () => new Promise(() => console.log('closing')) };
    });`;
  const serve = join(packageRoot(), 'src/control/cli/serve.ts');
  const server = spawn(process.execPath, ['--input-type=module', '--eval', script, serve]);
  onTestFinished(() => void server.kill('SIGKILL'));
  for (const signal of [first, second]) {
    await once(server.stdout, 'data');
    server.kill(signal);
  }
  expect(await once(server, 'exit')).toEqual([null, second]);
});
