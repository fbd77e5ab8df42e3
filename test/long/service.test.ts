import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StatusJson } from '../../src/base/core/api/rest-types.ts';
import { machineKeys } from '../../src/base/core/trust/machine-keys.ts';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { withProgram } from '../../src/control/cli/service/units.ts';
import { ensureHome, homeAt } from '../../src/control/manager/home.ts';
import { storeMachineKeys } from '../../src/control/manager/secrets.ts';
import { BootedMachine, canBoot } from '../support/machines/booted-machine.ts';
import { ownDirectory } from '../support/scratch.ts';
import { templateCache } from '../support/template-cache.ts';

const services = ['kluster-agent', 'kluster-manager'];
const patient = { timeout: 60_000, interval: 250 };

describe.skipIf(!(await canBoot()))('kluster service', () => {
  let machine: BootedMachine;
  let units: string;
  let home: string;

  const kluster = (...words: readonly string[]): Promise<string> =>
    machine.run(process.execPath, join(packageRoot(), 'bin/kluster'), '--home', home, ...words);

  /** Process ids of the storage node, the compute node and the metadata server. */
  async function databases(): Promise<readonly (number | null)[]> {
    const { metadata, clusters } = JSON.parse(await kluster('status', '--json')) as StatusJson;
    const nodes = clusters.flatMap(({ shards, comps }) => [
      ...shards.flatMap((shard) => shard.nodes),
      ...comps,
    ]);
    return [...nodes, ...metadata.nodes].map(({ pid }) => pid);
  }

  beforeAll(async () => {
    const directory = await ownDirectory();
    home = join(directory, 'my home');
    await ensureHome(homeAt(home));
    await symlink(await templateCache(), join(homeAt(home).agentDirectory, 'templates'));
    units = join(directory, 'units');
    await mkdir(units);
    machine = await BootedMachine.boot(units);
  });
  afterAll(() => machine.cutPower());

  test('systemd takes over from running processes, and database servers survive its services', async () => {
    await kluster('up', '--no-cluster');
    const small = ['--ha-mode', 'no_rep', '--shards', '1', '--nodes', '1', '--comps', '1', '--dbcfg'];
    await kluster('create-cluster', ...small, '--watch');
    const first = await databases();
    expect(first).toEqual([expect.any(Number), expect.any(Number), expect.any(Number)]);
    await kluster('service', 'install');
    expect(await databases()).toEqual(first);

    // Now the database servers are started by the services.
    await kluster('down');
    await kluster('up', '--no-cluster');
    const second = await databases();
    await machine.run('systemctl', 'restart', ...services);
    await expect.poll(databases, patient).toEqual(second);
    await machine.run('systemctl', 'kill', '--kill-whom=main', '--signal=KILL', ...services);
    await expect.poll(databases, patient).toEqual(second);
  });

  test('everything starts with the machine', async () => {
    await machine.cutPower();
    machine = await BootedMachine.boot(units);
    const select = ['connect', '--cluster', '1', '--comp', '1', '--', '-Atc', 'SELECT 6 * 7'];
    await expect.poll(() => kluster(...select).catch(String), patient).toBe('42\n');
    // The compute node can answer before the manager.
    await expect
      .poll(databases, patient)
      .toEqual([expect.any(Number), expect.any(Number), expect.any(Number)]);
  });

  test('upgrade gives the services a Node.js that can run the new version', async () => {
    const before = await databases();
    const [agent = '', manager = ''] = services.map((name) => join(units, `${name}.service`));
    const texts = () => Promise.all([agent, manager].map((file) => readFile(file, 'utf8')));
    const [agentText = '', managerText = ''] = await texts();
    // One Node.js is gone. The other one runs only the old package, which is in another place.
    const oldNode = join(units, 'old-node');
    await writeFile(oldNode, '#!/bin/sh\ntest "$1" = /old/package\n', { mode: 0o755 });
    await writeFile(agent, withProgram(agentText, ['/no/node', join(packageRoot(), 'bin/kluster')]));
    await writeFile(manager, withProgram(managerText, [oldNode, '/old/package']));
    await machine.run('systemctl', 'daemon-reload');
    await kluster('upgrade');
    expect(await texts()).toEqual([agentText, managerText]);
    await machine.run('systemctl', 'restart', ...services);
    await expect.poll(databases, patient).toEqual(before);
  });

  test('upgrade names another package that the services run, and leaves them alone', async () => {
    const agent = join(units, `${services[0] ?? ''}.service`);
    const text = await readFile(agent, 'utf8');
    const otherPackage = join(units, 'other-package.mjs');
    await writeFile(otherPackage, `import ${JSON.stringify(join(packageRoot(), 'bin/kluster'))};\n`);
    const edited = withProgram(text, [process.execPath, otherPackage]);
    await writeFile(agent, edited);
    const upgrade = [process.execPath, join(packageRoot(), 'bin/kluster'), '--home', home, 'upgrade'];
    expect(await machine.run('sh', '-c', '"$@" 2>&1', 'sh', ...upgrade)).toContain(
      `runs ${otherPackage}, and not this package`,
    );
    expect(await readFile(agent, 'utf8')).toBe(edited);
    await writeFile(agent, text);
  });

  test('remove leaves the database servers alone, and purge leaves no services', async () => {
    const before = await databases();
    await kluster('service', 'remove');
    await kluster('service', 'install');
    expect(await databases()).toEqual(before);
    await kluster('down', '--purge');
    expect((await readdir(units, { recursive: true })).filter((name) => name.includes('kluster'))).toEqual(
      [],
    );
  });

  test('a machine without a manager gets only an agent', async () => {
    home = `${home} 2`;
    await ensureHome(homeAt(home));
    const keys = machineKeys('a-secret-that-only-tests-have', '127.0.0.1', ['http://127.0.0.1:35001']);
    await storeMachineKeys(homeAt(home), keys);
    await kluster('service', 'install');
    expect(await machine.run('systemctl', 'is-active', 'kluster-agent')).toBe('active\n');
    expect(await readdir(units)).not.toContain('kluster-manager.service');
    await kluster('down', '--purge');
  });
});
