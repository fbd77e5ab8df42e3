import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Backoff, RestartTimer } from '../../../src/agent/instances/restart-timer.ts';
import {
  makeDirectories,
  removeDirectories,
  restoreTemporary,
} from '../../../src/agent/instances/instance-directories.ts';
import { errorLines } from '../../../src/agent/instances/log-tail.ts';
import { NonceMemory } from '../../../src/agent/trust/authentication.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import { socketDirectory } from '../../../src/base/system/socket-path.ts';
import { scratchDirectory } from '../../support/scratch.ts';

describe('delays between restarts', () => {
  test('double up to a minute', () => {
    const backoff = new Backoff();
    const delays = Array.from({ length: 12 }, () => backoff.next(0));
    expect(delays.slice(0, 4)).toEqual([250, 500, 1_000, 2_000]);
    expect(delays.at(-1)).toBe(60_000);
    expect(backoff.failing).toBe(true);
  });

  test('start again with a short delay after a stable run', () => {
    const backoff = new Backoff();
    for (let start = 0; start < 6; start += 1) backoff.next(100);
    expect(backoff.next(Backoff.stableMs)).toBe(250);
    expect(backoff.failing).toBe(false);
  });
});

describe('a waiting restart', () => {
  const timer = () => {
    const state = { starts: 0 };
    const restarts: RestartTimer = new RestartTimer(() => {
      restarts.begun();
      state.starts += 1;
      return Promise.resolve();
    });
    // The next restart comes after eight seconds.
    for (let failure = 0; failure < 6; failure += 1) restarts.scheduleAfter(0);
    return { state, restarts };
  };

  test('happens at once when its obstacle is gone', async () => {
    const { state, restarts } = timer();
    expect(restarts.isFailing).toBe(true);
    restarts.hurry();
    await expect.poll(() => state.starts).toBe(1);
    expect(restarts).toMatchObject({ isFailing: false, isPending: false });
    // No restart is waiting, so `hurry` has no effect.
    restarts.hurry();
    expect(restarts.isPending).toBe(false);
  });

  test('does not happen after a cancellation', async () => {
    const { state, restarts } = timer();
    restarts.cancel();
    restarts.hurry();
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(state.starts).toBe(0);
  });
});

test('nonces are remembered until they expire, and not longer', () => {
  const nonces = new NonceMemory();
  expect(nonces.use('a', 100, 0)).toBe(true);
  expect(nonces.use('a', 100, 100)).toBe(false);
  expect(nonces.use('b', 300, 150)).toBe(true);
  expect(nonces.size).toBe(1);
});

describe('directories of an instance', () => {
  const id = instanceId('node');

  async function newOwned() {
    const base = await scratchDirectory();
    return {
      base,
      owned: { instanceId: id, token: 'token-1', directories: [join(base, 'a/node'), join(base, 'b/node')] },
    };
  }

  test('are made and removed whole, also when removing was interrupted', async () => {
    const { base, owned } = await newOwned();
    const user = await engineUser();
    await makeDirectories(owned, user);
    await writeFile(join(base, 'a/node/file'), 'x');
    await mkdir(join(base, 'b/.node.token-1/half-removed'), { recursive: true });
    expect(await removeDirectories(owned)).toEqual([]);
    expect([await readdir(join(base, 'a')), await readdir(join(base, 'b'))]).toEqual([[], []]);
    expect(await removeDirectories(owned)).toEqual([]);
  });

  test('of another instance with the same name are neither used nor deleted', async () => {
    const { base, owned } = await newOwned();
    const user = await engineUser();
    await makeDirectories(owned, user);
    const other = { ...owned, token: 'token-2' };
    await expect(makeDirectories(other, user)).rejects.toMatchObject({ kind: 'instance_conflict' });
    expect(await removeDirectories(other)).toEqual(owned.directories);
    expect(await readdir(join(base, 'a'))).toEqual(['node']);
  });

  test('among the temporary files are made again when the system has removed them, and no others', async () => {
    const { base, owned } = await newOwned();
    const user = await engineUser();
    const sockets = socketDirectory(join(base, 'long'.repeat(30)));
    const all = { ...owned, directories: [...owned.directories, sockets] };
    await makeDirectories(all, user);
    await rm(sockets, { recursive: true });
    await rm(join(base, 'a/node'), { recursive: true });
    await restoreTemporary(all, user);
    expect((await stat(sockets)).uid).toBe(user.uid);
    expect(await readdir(join(base, 'a'))).toEqual([]);

    await rm(sockets, { recursive: true });
    await mkdir(sockets);
    await expect(restoreTemporary(all, user)).rejects.toMatchObject({ kind: 'instance_conflict' });
    await rm(sockets, { recursive: true });
  });
});

test('an error message quotes the lines with the cause', () => {
  const log = ['start', '[Warning] a', '[ERROR] [MY-1] disk full', '[Note] end', ''].join('\n');
  expect(errorLines(log)).toBe('[ERROR] [MY-1] disk full');
  const consequences = '[ERROR] [MY-3] Failed to initialize DD Storage Engine\n'.repeat(9);
  expect(errorLines(`[ERROR] [MY-2] io_setup() failed with EAGAIN\n${consequences}`)).toContain('io_setup');
  expect(errorLines('one\ntwo\n')).toBe('one | two');
});
