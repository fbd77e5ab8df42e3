import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, readlink, rm, symlink, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { findMysql } from '../../../src/base/engines/installation/installation.ts';
import { etcd } from '../../../src/control/setup/etcd.ts';
import { installParts } from '../../../src/control/setup/install-parts.ts';
import { allParts } from '../../../src/control/setup/parts.ts';
import { enginesRun } from '../../../src/control/setup/remove-programs.ts';
import { installMysql, updateMysql } from '../../../src/control/setup/mysql.ts';
import { removeMysql } from '../../../src/control/setup/mysql-versions.ts';
import { pgbouncer } from '../../../src/control/setup/pgbouncer.ts';
import { isDebian } from '../../../src/control/setup/private-apt.ts';
import { oldLibraryLines, removeReplacedBuilds } from '../../../src/control/setup/replaced-builds.ts';
import { installSingleProgram } from '../../../src/control/setup/single-program.ts';
import { localConda, localDebian, mysqlFiles, printing } from '../../support/update/package-sources.ts';
import { ownDirectory } from '../../support/scratch.ts';

let engines: string;
let publish: Awaited<ReturnType<typeof localDebian>>;

const library = 'usr/lib64/libssl.so.3';
const openssl = (version: string) => ({
  libssl3: { version, depends: 'libc6', files: { [library]: version } },
});
const mysql = (version: string) => ({
  'mysql-server-core': {
    version: `${version}-1`,
    depends: 'libssl3',
    files: mysqlFiles(version, ['usr/sbin', 'usr/lib/mysql/plugin', 'usr/share/mysql']),
  },
});
const builds = async (): Promise<readonly string[]> =>
  (await readdir(engines, { withFileTypes: true }))
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .toSorted();

describe.runIf(await isDebian())('updates from Debian', () => {
  beforeEach(async () => {
    engines = await ownDirectory();
    vi.stubEnv('KLUSTER_ENGINES', engines);
    publish = await localDebian();
    const loader = '#!/bin/sh\nshift 2\nexec "$@"\n';
    await publish({
      libc6: {
        version: '2.42-1',
        files: { 'usr/lib64/ld-linux-test.so.2': loader, 'usr/bin/sleep': await readFile('/bin/sleep') },
      },
      'mysql-client-core': { version: '1', files: {} },
      'mysql-router': { version: '1', files: { 'usr/bin/mysqlrouter': '' } },
      ...openssl('3.5.1-1'),
      ...mysql('28.4.1'),
    });
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
  });

  test('a newer library gives a new build of the same MySQL, and the old one stays while it is used', async () => {
    const first = await installMysql(engines, { version: '28.4' });
    expect((await updateMysql(engines)).directory).toBe(first.directory);
    const server = spawn(join(first.directory, 'usr/bin/sleep'), ['600'], { cwd: engines });
    onTestFinished(() => void server.kill());

    await publish(openssl('3.5.1-2'));
    await updateMysql(engines);
    const second = await findMysql();
    expect(second.version).toBe(first.version);
    expect(await readFile(join(second.directory, library), 'utf8')).toBe('3.5.1-2');
    expect(await readFile(join(first.directory, library), 'utf8')).toBe('3.5.1-1');
    expect(await readlink(join(engines, 'mysql'))).toBe('mysql-28.4.1-build2');
    expect(await oldLibraryLines(engines)).toEqual([
      `process ${String(server.pid)} in ${engines} still runs the old libraries of mysql-28.4.1`,
      expect.stringContaining('kluster update-cluster'),
    ]);

    const completed = (date: Date) => utimes(join(second.directory, 'packages.json'), date, date);
    await completed(new Date(0));
    await removeReplacedBuilds(engines);
    server.kill();
    await once(server, 'exit');
    await completed(new Date());
    await removeReplacedBuilds(engines);
    expect(await builds()).toEqual(['mysql-28.4.1', 'mysql-28.4.1-build2']);
    expect(await oldLibraryLines(engines)).toEqual([]);
    await completed(new Date(0));
    await removeReplacedBuilds(engines);
    expect(await builds()).toEqual(['mysql-28.4.1-build2']);
  });

  test('a build ages from its direct successor, and all its names lead on', async () => {
    const first = await installMysql(engines, { version: '28.4' });
    for (const version of ['3.5.2-1', '3.5.3-1', '3.5.4-1']) {
      await publish(openssl(version));
      await updateMysql(engines);
    }
    // As after a setup that was killed before it changed the link.
    await rm(join(engines, 'mysql'));
    await symlink('mysql-28.4.1', join(engines, 'mysql'));
    for (const build of ['build2', 'build3']) await utimes(`${first.directory}-${build}/packages.json`, 0, 0);
    await removeReplacedBuilds(engines);
    expect(await builds()).toEqual(['mysql-28.4.1-build3', 'mysql-28.4.1-build4']);
    for (const name of ['mysql', 'mysql-28.4.1', 'mysql-28.4.1-build2'])
      expect(await readlink(join(engines, name))).toBe('mysql-28.4.1-build3');
    expect((await findMysql({ directory: first.directory })).version).toBe('28.4.1');
    expect((await findMysql()).directory).toBe(`${first.directory}-build4`);
  });

  test('a build that prints its version, but does not start, replaces nothing', async () => {
    await installMysql(engines, { version: '28.4' });
    const server = mysql('28.4.1')['mysql-server-core'];
    const mysqld = `${String(server.files['usr/sbin/mysqld'])}case "$*" in *--init-file*) exit 1;; esac\n`;
    const files = { ...server.files, 'usr/sbin/mysqld': mysqld };
    await publish({ 'mysql-server-core': { ...server, version: '28.4.1-2', files } });
    await expect(updateMysql(engines)).rejects.toThrow('does not start');
    expect(await builds()).toEqual(['mysql-28.4.1']);
  });

  test('a MySQL from Debian gets its fixes beside a newer one from conda-forge', async () => {
    await installMysql(engines, { version: '28.4' });
    const files = mysqlFiles('28.7.0', ['bin', 'lib/plugin', 'share/mysql']);
    const names = ['mysql-server', 'mysql-client', 'openssl'];
    await (
      await localConda()
    ).offer(names.map((name) => ({ name, version: '28.7.0', build_string: '0', files })));
    await publish(openssl('3.5.2-1'));
    await updateMysql(engines, 'conda-forge');
    expect(await builds()).toEqual(['mysql-28.4.1', 'mysql-28.4.1-build2', 'mysql-28.7.0-build1']);
  });

  test('an uninstall without root sees the servers of other homes', async () => {
    const { directory } = await installMysql(engines, { version: '28.4' });
    vi.spyOn(process, 'getuid').mockReturnValue(1000);
    expect(await enginesRun()).toBe(false);
    const server = spawn(join(directory, 'usr/bin/sleep'), ['600']);
    onTestFinished(() => void server.kill());
    expect(await enginesRun()).toBe(true);
  });

  test('setup does without PgBouncer, installs it once, and fails if it cannot fix it', async () => {
    const part = allParts({ update: true }).filter(({ name }) => name === 'PgBouncer');
    expect(await installParts(part, { onlyMissing: false })).toBe(true);
    const files = { 'usr/sbin/pgbouncer': printing('PgBouncer 1.26.1') };
    await publish({ pgbouncer: { version: '1.26.1-1', depends: 'libssl3', files } });
    await Promise.all([1, 2].map(() => installSingleProgram(pgbouncer, engines, false)));
    expect(await builds()).toEqual(['pgbouncer-1.26.1']);
    await publish({ pgbouncer: { version: '1.26.1-2', depends: 'absent', files } });
    expect(await installParts(part, { onlyMissing: false })).toBe(false);
  });

  test('a MySQL of an earlier Kluster is unpacked again, and all builds of a version are removed with it', async () => {
    await rm(join((await installMysql(engines, { version: '28.4' })).directory, 'packages.json'));
    await updateMysql(engines);
    await publish(mysql('28.4.2'));
    await updateMysql(engines);
    expect(await builds()).toEqual(['mysql-28.4.1', 'mysql-28.4.1-build2', 'mysql-28.4.2']);
    await removeMysql(engines, '28.4.1', () => Promise.resolve([]));
    expect(await builds()).toEqual(['mysql-28.4.2']);
  });

  test('PgBouncer gets newer libraries, but only from an update', async () => {
    const files = { 'usr/sbin/pgbouncer': printing('PgBouncer 1.26.1') };
    await publish({ pgbouncer: { version: '1.26.1-1', depends: 'libssl3', files } });
    const first = await installSingleProgram(pgbouncer, engines, false);
    await publish(openssl('3.5.2-1'));
    expect((await installSingleProgram(pgbouncer, engines, false)).directory).toBe(first.directory);
    const { directory } = await installSingleProgram(pgbouncer, engines, true);
    expect(await readFile(join(directory, '..', library), 'utf8')).toBe('3.5.2-1');
  });

  test('etcd gets fixes, but no other minor version', async () => {
    const update = async (version: string): Promise<string> => {
      const files = { 'usr/bin/etcd': printing(`etcd Version: ${version}`) };
      await publish({ 'etcd-server': { version: `${version}-1`, files } });
      return (await installSingleProgram(etcd, engines, true)).version;
    };
    expect([await update('3.5.30'), await update('3.5.31'), await update('3.6.0')]).toEqual([
      '3.5.30',
      '3.5.31',
      '3.5.31',
    ]);
  });
});
