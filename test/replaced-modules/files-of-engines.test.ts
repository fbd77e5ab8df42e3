import { spawn } from 'node:child_process';
import type { Dirent } from 'node:fs';
import { chown, lstat, mkdir, readFile, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import type * as Files from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import {
  copyTree,
  chownTree,
  makeBaseDirectory,
  makeOwnDirectory,
  removeTree,
} from '../../src/base/system/file-tree.ts';
import { openLog, readPlainFile, removeFiles } from '../../src/base/system/plain-file.ts';
import { replaceFile } from '../../src/base/system/replace-file.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Called after a directory was listed, and before the list is used. */
const listed = vi.hoisted(() => vi.fn<(names: readonly string[]) => Promise<void>>());
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof Files>();
  const listing = async (path: string, options: { withFileTypes: true }) => {
    const found: readonly (string | Dirent)[] = await real.readdir(path, options);
    await listed(found.map((entry) => (typeof entry === 'string' ? entry : entry.name)));
    return found;
  };
  return { ...real, readdir: listing };
});

const user = await engineUser();
const signal = new AbortController().signal;

/** A directory of the engine user, and a file of root that this user must not read. */
async function places() {
  const scratch = await scratchDirectory();
  const theirs = join(scratch, 'instance');
  const secrets = join(scratch, 'secrets');
  const secret = join(secrets, 'secret');
  await makeOwnDirectory(theirs, user);
  await mkdir(secrets, { mode: 0o700 });
  await writeFile(secret, 'of root', { mode: 0o600 });
  return { scratch, theirs, secrets, secret };
}

async function asEngineUser(file: string, args: readonly string[]): Promise<void> {
  const ids = process.getuid?.() === 0 ? { uid: user.uid, gid: user.gid } : {};
  const child = spawn(file, args, { ...ids, cwd: '/', stdio: 'inherit' });
  const code = await new Promise((resolve) => child.once('exit', resolve));
  expect(code).toBe(0);
}

async function untouched(secret: string): Promise<void> {
  expect(await lstat(secret)).toMatchObject({ uid: 0, mode: 0o100600 });
  expect(await readFile(secret, 'utf8')).toBe('of root');
}

describe.runIf(process.getuid?.() === 0)('a symbolic link created by the engine user', () => {
  test('in the place of a log, a setting or a pid file leads root nowhere', async () => {
    const { theirs, secret } = await places();
    const path = join(theirs, 'file');
    const link = () => asEngineUser('ln', ['-sf', secret, path]);
    await link();
    const log = await openLog(path, user);
    await log.write('a line');
    await log.close();
    expect(await lstat(path)).toMatchObject({ uid: user.uid, size: 6 });
    await link();
    await expect(readPlainFile(path)).rejects.toMatchObject({ code: 'ELOOP' });
    await replaceFile(path, 'new', user);
    expect(await readFile(path, 'utf8')).toBe('new');
    await link();
    await removeFiles([path]);
    await untouched(secret);
  });

  test('in the place of a directory is not followed', async () => {
    const { theirs, secrets, secret } = await places();
    const path = join(theirs, 'data');
    await asEngineUser('ln', ['-s', secrets, path]);
    const refused = { kind: 'configuration', message: expect.stringContaining(`${path} is a symbolic link`) };
    await expect(replaceFile(join(path, 'secret'), 'x', user)).rejects.toMatchObject(refused);
    await expect(openLog(join(path, 'secret'), user)).rejects.toMatchObject(refused);
    await expect(readPlainFile(join(path, 'secret'))).rejects.toMatchObject(refused);
    await expect(removeFiles([join(path, 'secret')])).rejects.toMatchObject(refused);
    await expect(makeOwnDirectory(join(path, 'new'), user)).rejects.toMatchObject(refused);
    await expect(makeBaseDirectory(join(path, 'new', 'one'))).rejects.toMatchObject(refused);
    await removeTree(theirs);
    expect(await readdir(secrets)).toEqual(['secret']);
    await untouched(secret);
  });

  test('in a template copies nothing', async () => {
    const { scratch, theirs, secrets } = await places();
    await mkdir(join(theirs, 'base'));
    await writeFile(join(theirs, 'base', 'secret'), 'harmless');
    await chown(join(theirs, 'base', 'secret'), user.uid, user.gid);
    await chown(join(theirs, 'base'), user.uid, user.gid);
    const copy = (name: string) => copyTree({ from: theirs, to: join(scratch, name), user, signal });
    await copy('good');
    expect(await readFile(join(scratch, 'good/base/secret'), 'utf8')).toBe('harmless');
    await asEngineUser('mv', [join(theirs, 'base'), join(theirs, 'aside')]);
    await asEngineUser('ln', ['-s', secrets, join(theirs, 'base')]);
    await expect(copy('bad')).rejects.toThrow('neither a file nor a directory');
  });

  test('does not change the owner of its target when another user takes over the directory', async () => {
    const { theirs, secrets, secret } = await places();
    await makeOwnDirectory(join(theirs, 'data'), user);
    await replaceFile(join(theirs, 'data', 'file'), 'text', user);
    await asEngineUser('ln', ['-s', secrets, join(theirs, 'data', 'link')]);
    await asEngineUser('ln', ['-s', secret, join(theirs, 'file')]);
    await asEngineUser('mkfifo', [join(theirs, 'pipe')]);
    await writeFile(join(theirs, 'of-root'), '');
    const heir = { name: 'heir', uid: user.uid + 1, gid: user.gid };
    await chownTree(theirs, user.uid, heir);
    for (const path of ['.', 'data', 'data/file'])
      expect(await lstat(join(theirs, path))).toMatchObject({ uid: heir.uid });
    expect(await lstat(join(theirs, 'of-root'))).toMatchObject({ uid: 0 });
    expect(await lstat(secrets)).toMatchObject({ uid: 0 });
    await untouched(secret);
  });

  test('does not cause the deletion of other files while root deletes the directory', async () => {
    const { theirs, secrets, secret } = await places();
    const data = join(theirs, 'data');
    await makeOwnDirectory(data, user);
    await writeFile(join(data, 'secret'), 'theirs');
    const swapped = vi.fn(async () => {
      await asEngineUser('mv', [data, join(theirs, 'aside')]);
      await asEngineUser('ln', ['-s', secrets, data]);
    });
    listed.mockImplementation(async (names) => {
      if (names.includes('secret') && swapped.mock.calls.length === 0) await swapped();
    });
    await removeTree(theirs);
    expect(swapped).toHaveBeenCalledOnce();
    expect(await readdir(join(theirs, '..'))).toEqual(['secrets']);
    await untouched(secret);
  });
});

test('a pipe in place of a file does not block the reader', async () => {
  const { theirs } = await places();
  const path = join(theirs, 'mysqld-auto.cnf');
  await asEngineUser('mkfifo', [path]);
  await expect(readPlainFile(path)).rejects.toThrow(`${path} is not a file`);
  await (await openLog(path, user)).close();
  expect((await lstat(path)).isFile()).toBe(true);
});

test("root's own symbolic links are followed: data directories may lie elsewhere", async () => {
  const { scratch } = await places();
  const real = join(scratch, 'real');
  await mkdir(real);
  // In a directory of the engine user, root does not even trust its own links.
  const safe = join(scratch, 'safe');
  await mkdir(safe);
  await symlink('../real', join(safe, 'link'));
  await makeBaseDirectory(join(safe, 'link', 'a', 'b'));
  await replaceFile(join(safe, 'link', 'a', 'b', 'file'), 'text');
  expect(await readFile(join(real, 'a/b/file'), 'utf8')).toBe('text');
  await rename(join(real, 'a'), join(real, 'c'));
  await rm(join(real, 'c'), { recursive: true });
});
