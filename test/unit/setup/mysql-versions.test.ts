import { existsSync } from 'node:fs';
import { chmod, readdir, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { findEachMysql } from '../../../src/base/engines/installation/installation.ts';
import { installMysql } from '../../../src/control/setup/mysql.ts';
import { registerMysql, removeMysql } from '../../../src/control/setup/mysql-versions.ts';
import { mysqlFiles, writeFiles } from '../../support/update/package-sources.ts';
import { ownDirectory } from '../../support/scratch.ts';

let engines: string;

beforeEach(async () => {
  engines = await ownDirectory();
  vi.stubEnv('KLUSTER_ENGINES', engines);
});
afterEach(() => {
  vi.unstubAllEnvs();
});

/** The files of a tarball, whose programs only print a version. */
async function unpack(version: string, place?: string): Promise<string> {
  const directory = place ?? (await ownDirectory());
  await writeFiles(directory, mysqlFiles(version, ['bin', 'lib/plugin', 'share']));
  return directory;
}

/** Without those of the host. */
const versions = async (): Promise<readonly string[]> =>
  (await findEachMysql({ directory: engines })).map(({ version }) => version);
const nobody = () => Promise.resolve([]);

test('registered versions are found beside each other, also after an update in their place', async () => {
  const directory = await unpack('28.4.1');
  for (const one of [directory, join(directory, 'bin'), await unpack('26.10.0')])
    await registerMysql(engines, one);
  expect(await versions()).toEqual(['28.4.1', '26.10.0']);
  expect(await installMysql(engines, { version: '26.10' })).toMatchObject({ version: '26.10.0' });
  await unpack('28.4.12', directory);
  await registerMysql(engines, await unpack('28.4.1'));
  expect(await versions()).toEqual(['28.4.12', '28.4.1', '26.10.0']);
});

test('what servers could not use is not registered', async () => {
  const incomplete = await unpack('28.4.1');
  await rm(join(incomplete, 'lib/plugin/mysql_clone.so'));
  await expect(registerMysql(engines, incomplete)).rejects.toThrow('lacks mysql_clone.so');
  await expect(registerMysql(engines, await unpack('8.0.40'))).rejects.toThrow('8.4 or newer');
  await expect(registerMysql(engines, join(engines, 'absent'))).rejects.toThrow('no MySQL in');
  expect(await versions()).toEqual([]);
});

test.runIf(process.getuid?.() === 0)('a directory that only root can read is not registered', async () => {
  const directory = await unpack('28.4.1');
  await chmod(directory, 0o700);
  await expect(registerMysql(engines, directory)).rejects.toThrow('cannot run MySQL');
});

test('only unused versions are removed, and of a registered one only the link', async () => {
  await symlink(await unpack('28.4.1', join(engines, 'mysql-28.4.1')), join(engines, 'mysql'));
  const registered = await unpack('28.4.3');
  await registerMysql(engines, registered);
  await registerMysql(engines, await unpack('28.7.0'));
  const users = () => Promise.resolve([{ instanceId: 'node1', version: '28.4.2' }]);
  await expect(removeMysql(engines, '28.4', users)).rejects.toThrow('several versions');
  await expect(removeMysql(engines, '28.4.3', users)).rejects.toThrow('is used by node1');
  await removeMysql(engines, '28.4.1', users);
  await removeMysql(engines, '28.4', nobody);
  expect((await readdir(engines)).toSorted()).toEqual(['.setup.lock', 'mysql-28.7.0']);
  expect(existsSync(join(registered, 'bin/mysqld'))).toBe(true);
});
