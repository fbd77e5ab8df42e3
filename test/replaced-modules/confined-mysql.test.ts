import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Engines } from '../../src/agent/instances/engines.ts';
import { installedVersions } from '../../src/base/core/versions/installed-versions.ts';
import { KlusterError } from '../../src/base/core/errors/kluster-error.ts';
import { findEachMysql, findMysql } from '../../src/base/engines/installation/installation.ts';
import { partsOfMachine } from '../../src/control/setup/parts.ts';
import { ownDirectory } from '../support/scratch.ts';
import { mysqlFiles, writeFiles } from '../support/update/package-sources.ts';

// The set-up of the tests has loaded the search already.
vi.hoisted(() => vi.resetModules());
vi.mock(import('../../src/base/engines/installation/mysql-installation.ts'), async (original) => {
  const real = await original();
  return {
    ...real,
    unconfinedMysqlIn: (directory: string) =>
      directory.endsWith('mysql-26.7.0')
        ? real.mysqlIn(directory)
        : Promise.reject(new KlusterError('engine_missing', 'AppArmor confines it')),
  };
});

test('a MySQL that seems confined still runs existing servers, but is not enough for a new installation', async () => {
  const engines = await ownDirectory();
  vi.stubEnv('KLUSTER_ENGINES', engines);
  onTestFinished(() => void vi.unstubAllEnvs());
  await writeFiles(join(engines, 'mysql-28.4.1'), mysqlFiles('28.4.1', ['bin', 'lib/plugin', 'share']));
  expect((await findEachMysql())[0]?.version).toBe('28.4.1');
  expect((await findMysql()).version).toBe('28.4.1');
  const isEnough = async (hasServers: boolean) => {
    const parts = await partsOfMachine({}, () => Promise.resolve(hasServers));
    return (await parts.find(({ name }) => name === 'MySQL')?.present())?.isComplete;
  };
  expect([await isEnough(true), await isEnough(false)]).toEqual([true, false]);
});

test('jobs can choose a MySQL that seems confined only if it has servers, or is the only one', async () => {
  const engines = await ownDirectory();
  vi.stubEnv('KLUSTER_ENGINES', engines);
  onTestFinished(() => void vi.unstubAllEnvs());
  const add = (version: string) =>
    writeFiles(join(engines, `mysql-${version}`), mysqlFiles(version, ['bin', 'lib/plugin', 'share']));
  const agent = await Engines.open({ certificateDirectory: engines, templateDirectory: engines });
  const offered = async (...used: string[]) =>
    installedVersions(
      await agent.versions(used.map((engineVersion) => ({ engine: 'mysql', engineVersion }))),
      'mysql',
    );
  await add('28.4.1');
  expect(await offered()).toContain('28.4.1');
  await add('26.7.0');
  expect(await offered('26.7.0')).toEqual(['26.7.0']);
  expect(await offered('28.4.0')).toEqual(['28.4.1', '26.7.0']);
});
