import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  enginesDirectory,
  findEachMysql,
  findEachPostgres,
} from '../../../src/base/engines/installation/installation.ts';
import { installExtension } from '../../../src/control/setup/compute-extension.ts';
import { installCondaPostgres } from '../../../src/control/setup/conda-postgres.ts';
import { etcd } from '../../../src/control/setup/etcd.ts';
import { installMysql, updateMysql } from '../../../src/control/setup/mysql.ts';
import { pgbouncer } from '../../../src/control/setup/pgbouncer.ts';
import { updateOwnPostgres } from '../../../src/control/setup/postgres.ts';
import { installedPrograms } from '../../../src/control/setup/remove-programs.ts';
import { Unavailable } from '../../../src/control/setup/report.ts';
import { installSingleProgram } from '../../../src/control/setup/single-program.ts';
import {
  localConda,
  mysqlFiles,
  printing,
  writeFiles,
  type CondaPackage,
  type Files,
} from '../../support/update/package-sources.ts';
import { ownDirectory } from '../../support/scratch.ts';

let engines: string;
let conda: Awaited<ReturnType<typeof localConda>>;

beforeEach(async () => {
  engines = await ownDirectory();
  vi.stubEnv('KLUSTER_ENGINES', engines);
  // Without a mirror of Debian, this is any other system.
  const apt = await ownDirectory();
  await writeFiles(apt, { 'apt.conf.d/none': '', 'own.conf': `Dir::Etc "${apt}";\n` });
  vi.stubEnv('APT_CONFIG', join(apt, 'own.conf'));
  conda = await localConda();
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

const offered = (name: string, version: string, files: Files = {}): CondaPackage => ({
  name,
  version,
  build_string: 'h0_0',
  files,
});
const server = mysqlFiles('28.4.1', ['bin', 'lib/plugin', 'share/mysql']);
const channel = (openssl: string): readonly CondaPackage[] => [
  offered('openssl', openssl, { 'lib/libssl.so.3': openssl }),
  offered('mysql-server', '28.4.1', server),
  offered('mysql-client', '28.4.1'),
  offered('postgresql', '18.9', {
    'bin/postgres': printing('postgres (PostgreSQL) 18.9'),
    'bin/pg_config': '#!/bin/sh\necho "$(dirname "$0")/../share"\n',
    'share/extension/plpgsql.control': '',
  }),
  offered('mariadb-connector-c', '3.4.8'),
  offered('gcc', '14.4.0'),
  offered('sysroot_linux-64', '2.17'),
  offered('sysroot_linux-aarch64', '2.17'),
  offered('make', '4.4.1', { 'bin/make': '#!/bin/sh\necho "$@" >>"$0.calls"\n' }),
];
const builds = async (): Promise<readonly string[]> =>
  (await readdir(engines)).filter((name) => /-\d/.test(name)).toSorted();

test('MySQL comes from conda-forge alone, gets its newer libraries, and is uninstalled', async () => {
  await conda.offer(channel('3.5.1'));
  const first = await installMysql(engines, { version: '28.4' });
  expect((await stat(join(first.directory, 'bin/mysqld'))).mode & 0o777).toBe(0o755);
  expect((await updateMysql(engines)).directory).toBe(first.directory);
  await conda.offer([...channel('3.5.2'), offered('mysql-router', '28.4.1', { 'bin/mysqlrouter': '' })]);
  const second = await updateMysql(engines);
  expect(await readFile(join(second.directory, 'lib/libssl.so.3'), 'utf8')).toBe('3.5.2');
  expect(second.command('mysqlrouter', []).file).toBe(join(second.directory, 'bin/mysqlrouter'));
  expect(await builds()).toEqual(['mysql-28.4.1-build1', 'mysql-28.4.1-build2']);
  for (const call of await conda.calls())
    expect(call).toContain('--override-channels --channel conda-forge --');
  const removable = (await installedPrograms()).find(({ text }) => text.includes(engines));
  expect(removable?.text).toContain('(mysql-28.4.1-build1, mysql-28.4.1-build2)');
});

test('what a failed or killed setup has written is never used, and the next one replaces it', async () => {
  await conda.offer(channel('3.5.1'), true);
  await expect(installMysql(engines, { version: '28.4' })).rejects.toThrow(
    'critical libmamba Download error',
  );
  expect(await builds()).toEqual([]);
  await writeFiles(join(engines, 'mysql-28.4.1-build7'), server);
  expect(await findEachMysql({ directory: engines })).toEqual([]);
  await conda.offer(channel('3.5.1'));
  await installMysql(engines, { version: '28.4' });
  expect(await builds()).toEqual(['mysql-28.4.1-build1']);
});

test('each build of PostgreSQL gets the extension, with its own tools', async () => {
  await conda.offer(channel('3.5.1'));
  await installCondaPostgres(engines);
  await updateOwnPostgres(engines);
  expect(await builds()).toEqual(['postgres-18-build1']);
  await conda.offer(channel('3.5.2'));
  await updateOwnPostgres(engines);
  const directory = join(engines, 'postgres-18-build2');
  expect((await findEachPostgres('used'))[0]).toMatchObject({ directory });
  expect(await readFile(join(directory, 'bin/make.calls'), 'utf8')).toMatch(/lib\/mariadb .*install\n$/);
  expect(await readdir(join(directory, 'share/extension'))).toContain('kluster.build');
});

test('a program that conda-forge lacks is named with another way to get it', async () => {
  await conda.offer([
    ...channel('3.5.1'),
    offered('etcd', '3.6.4', { 'bin/etcd': printing('etcd Version: 3.6.4') }),
  ]);
  expect(await installSingleProgram(etcd, engines, false)).toMatchObject({ version: '3.6.4' });
  const lacking = installSingleProgram(pgbouncer, engines, false);
  await expect(lacking).rejects.toBeInstanceOf(Unavailable);
  await expect(lacking).rejects.toMatchObject({
    message: 'conda-forge has no PgBouncer 1.23 or newer for this machine',
    advice: expect.stringContaining(join(engines, 'pgbouncer/usr/bin/pgbouncer')),
  });
});

test('without Debian and without conda, the error names conda', async () => {
  const onlyApt = await ownDirectory();
  await writeFiles(onlyApt, { 'apt-config': '#!/bin/sh\nexec /usr/bin/apt-config "$@"\n' });
  vi.stubEnv('PATH', onlyApt);
  await expect(installMysql(engines, { version: '28.4' })).rejects.toMatchObject({
    advice: expect.stringContaining('Put conda, mamba or micromamba on the PATH'),
  });
});

test('a channel that cannot be reached is not taken for one without the version', async () => {
  await conda.offer([]);
  await expect(installMysql(engines, { version: '28.4' })).rejects.toThrow('no list of packages');
});

/** A PostgreSQL 18 that is not from conda-forge, with an extension of other sources and without headers. */
const addOtherPostgres = (): Promise<void> =>
  writeFiles(join(engines, 'postgres-18/usr/lib/postgresql/18'), {
    'bin/postgres': printing('postgres (PostgreSQL) 18.1'),
    'bin/pg_config': '#!/bin/sh\necho "$(dirname "$0")/../share"\n[ "$1" = --sharedir ] || echo absent\n',
    'share/extension/kluster.build': 'earlier',
  });

test('setup warns before compute nodes change to the PostgreSQL of conda-forge', async () => {
  await addOtherPostgres();
  await conda.offer(channel('3.5.1'));
  const printed = vi.spyOn(process.stderr, 'write');
  await installCondaPostgres(engines);
  expect(printed).toHaveBeenCalledWith(
    expect.stringContaining(`compute nodes that use ${engines}/postgres-18/`),
  );
});

test('conda is not advised for an outdated extension that a user cannot build', async () => {
  await addOtherPostgres();
  vi.spyOn(process, 'getuid').mockReturnValue(1000);
  await expect(installExtension()).rejects.toMatchObject({
    advice: expect.stringMatching(/^Let an administrator install/),
  });
});

const withEtcd = (): readonly CondaPackage[] => [
  ...channel('3.5.1'),
  offered('etcd', '3.6.4', { 'bin/etcd': printing('etcd Version: 3.6.4') }),
];

test.each<[string, Files]>([
  ['a shim that fails', { micromamba: '#!/bin/sh\necho "pyenv: command not found" >&2\nexit 127\n' }],
  ['a script whose interpreter is gone', { micromamba: '#!/removed/bin/python\n' }],
  ['a directory', { 'micromamba/envs': '' }],
])('%s on the PATH does not hide a conda that works', async (_name, files) => {
  await conda.offer(withEtcd());
  const before = await ownDirectory();
  await writeFiles(before, files);
  vi.stubEnv('PATH', `${before}:${process.env['PATH'] ?? ''}`);
  expect(await installSingleProgram(etcd, engines, false)).toMatchObject({ version: '3.6.4' });
});

test('a path that make cannot use is refused before the download', async () => {
  await conda.offer(channel('3.5.1'));
  await expect(installCondaPostgres(join(engines, 'my servers'))).rejects.toThrow('has the character " "');
  expect(await readdir(conda.directory)).not.toContain('calls');
});

test('a relative KLUSTER_ENGINES becomes absolute, and an empty one does not count', () => {
  vi.stubEnv('KLUSTER_ENGINES', relative('.', engines));
  expect(enginesDirectory()).toBe(engines);
  vi.stubEnv('KLUSTER_ENGINES', '');
  expect(enginesDirectory()).toMatch(/kluster\/engines$/);
});

test('other users can read a build, whatever the umask is', async () => {
  await conda.offer(withEtcd());
  const umask = process.umask(0o077);
  onTestFinished(() => void process.umask(umask));
  vi.stubEnv('KLUSTER_ENGINES', join(engines, 'a/b'));
  await installSingleProgram(etcd, enginesDirectory(), false);
  const paths = ['a', 'a/b', 'a/b/etcd', 'a/b/etcd/packages.json'];
  const modes = await Promise.all(paths.map(async (path) => (await stat(join(engines, path))).mode & 0o777));
  expect(modes).toEqual([0o755, 0o755, 0o755, 0o644]);
});

test('a build of PostgreSQL that no longer runs is replaced', async () => {
  await conda.offer(channel('3.5.1'));
  await rm(join((await installCondaPostgres(engines)).directory, 'bin/postgres'));
  expect((await installCondaPostgres(engines)).directory).toBe(join(engines, 'postgres-18-build2'));
});

test('an update does not take MySQL Router from the proxies', async () => {
  await conda.offer([...channel('3.5.1'), offered('mysql-router', '28.4.1', { 'bin/mysqlrouter': '' })]);
  await installMysql(engines, { version: '28.4' });
  await conda.offer(channel('3.5.2'));
  await expect(updateMysql(engines)).rejects.toThrow('no MySQL Router that fits');
  expect(await builds()).toEqual(['mysql-28.4.1-build1']);
});

test('an installed MySQL gets its fixes although the newest one cannot be installed', async () => {
  await conda.offer(channel('3.5.1'));
  await installMysql(engines, { version: '28.4' });
  await conda.offer([offered('mysql-server', '28.7.0'), ...channel('3.5.2')]);
  await expect(updateMysql(engines)).rejects.toThrow('mysql-28.7.0-build1');
  expect(await builds()).toEqual(['mysql-28.4.1-build1', 'mysql-28.4.1-build2']);
});

test('a MySQL that is too old is refused, and not advised as a tarball', async () => {
  await conda.offer(channel('3.5.1'));
  await expect(installMysql(engines, { version: '8.0' })).rejects.toThrow('cannot use MySQL 8.0');
});
