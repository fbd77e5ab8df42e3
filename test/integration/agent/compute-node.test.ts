import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Agent } from '../../../src/agent/agent.ts';
import { shutDownInstances } from '../../../src/agent/instances/shut-down.ts';
import type { AgentClient } from '../../../src/base/client/agent.ts';
import { markerFile } from '../../../src/agent/instances/instance-directories.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { identityOf } from '../../../src/base/system/process-identity.ts';
import { startAgent } from '../../../src/main/agent.ts';
import {
  accountFor,
  agentOptions,
  eventually,
  postgresSpec,
  testClient,
} from '../../support/agent-fixture.ts';
import { postgresSession } from '../../support/engine-sessions.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const hostaddr = '127.0.2.11';
const at = { hostaddr, port: 22_110 };
const id = instanceId('compute-1');
let directory: string;
let agent: Agent;
let client: AgentClient;

beforeAll(async () => {
  directory = await scratchDirectory();
  agent = await startAgent(await agentOptions(directory, { hostaddr, port: 0 }));
  client = testClient(agent.address);
  await client.create(id, postgresSpec({ ...at, directory }));
});

afterAll(async () => {
  await client.remove(id);
  await agent.close();
});

test('a new compute node serves the superuser it was made with, durably', async () => {
  expect(await client.instance(id)).toMatchObject({ engine: 'postgres', state: 'running', warnings: [] });
  const session = await postgresSession(at, accountFor('management'));
  const settings = await session.query(
    `SELECT current_setting('fsync') AS fsync, current_setting('synchronous_commit') AS commit,
            current_setting('max_prepared_transactions')::int > 0 AS prepared,
            current_setting('is_superuser') AS superuser, current_setting('listen_addresses') AS listens`,
  );
  expect(settings.rows).toEqual([
    { fsync: 'on', commit: 'on', prepared: true, superuser: 'on', listens: hostaddr },
  ]);
});

test('network logins need a password, and cannot use the local role', async () => {
  const { user } = accountFor('management');
  const wrong = { ...accountFor('management'), password: 'not-the-password' };
  await expect(postgresSession(at, wrong)).rejects.toThrow(
    `password authentication failed for user "${user}"`,
  );
  const local = { ...wrong, user: 'kluster_agent' };
  await expect(postgresSession(at, local)).rejects.toThrow(/password authentication failed/);
});

test('a killed postmaster is restarted with its data', async () => {
  const session = await postgresSession(at, accountFor('management'));
  await session.query('CREATE TABLE kept AS SELECT 42 AS answer');
  const before = await client.instance(id);
  process.kill(before.pid ?? expect.fail('no process'), 'SIGKILL');
  await eventually('running again', async () => {
    const view = await client.instance(id);
    return view.state === 'running' && view.pid !== before.pid ? view : undefined;
  });
  const again = await postgresSession(at, accountFor('management'));
  expect((await again.query('SELECT answer FROM kept')).rows).toEqual([{ answer: 42 }]);
});

test('stopping fast ends open sessions and is remembered', async () => {
  await postgresSession(at, accountFor('management'));
  const stopped = await client.stop(id, 'fast');
  expect(stopped).toMatchObject({ state: 'stopped', desired: 'stopped', pid: null });
  expect(stopped.lastExit?.reason).toBe('exit code 0');
  expect((await client.start(id)).state).toBe('running');
});

test('stopping at once leaves no process behind', async () => {
  const { pid } = await client.instance(id);
  await client.stop(id, 'immediate');
  const parents = await Promise.all(
    (await readdir('/proc'))
      .filter((name) => /^\d+$/.test(name))
      .map(async (name) => {
        const status = await readFile(`/proc/${name}/cmdline`, 'utf8').catch(() => '');
        return status.includes(join(directory, 'comp')) ? name : '';
      }),
  );
  expect(parents.filter((name) => name !== '')).toEqual([]);
  expect(pid).not.toBeNull();
  await client.start(id);
});

/** Stands for a child that the postmaster has started during a kill, and that waits for a lock of a killed process. */
async function orphanIn(datadir: string): Promise<number> {
  const { uid, gid } = await stat(datadir);
  const orphan = spawn('sleep', ['600'], { cwd: join(datadir, 'data'), uid, gid, stdio: 'ignore' });
  onTestFinished(() => void orphan.kill('SIGKILL'));
  return orphan.pid ?? expect.fail('no process');
}

test('a child that outlives the postmaster ends with a stop, and with the removal', async () => {
  const second = instanceId('compute-2');
  const { datadir } = await client.create(second, postgresSpec({ hostaddr, port: 22_120, directory }));
  const atStop = await orphanIn(datadir);
  await client.stop(second, 'immediate');
  expect(identityOf(atStop)).toBeNull();
  const whileStopped = await orphanIn(datadir);
  await client.stop(second, 'immediate');
  expect(identityOf(whileStopped)).toBeNull();
  const atRemoval = await orphanIn(datadir);
  await client.remove(second);
  expect(identityOf(atRemoval)).toBeNull();
});

test('a shutdown leaves the other processes in the directory, such as a shell', async () => {
  const other = await orphanIn((await client.instance(id)).datadir);
  await client.stop(id, 'fast');
  expect(identityOf(other)).not.toBeNull();
  await client.start(id);
});

test('the children of a postmaster that was killed without an agent end with its installation', async () => {
  const home = await scratchDirectory();
  const options = await agentOptions(home, { hostaddr, port: 0 });
  const ending = await startAgent(options);
  const down = (remove: boolean) => shutDownInstances({ ...options, localPassword: '', remove });
  onTestFinished(async () => {
    await ending.close().then(() => down(true));
  });
  const spec = postgresSpec({ hostaddr, port: 22_120, directory: home });
  const { datadir, pid } = await testClient(ending.address).create(id, spec);
  const orphan = await orphanIn(datadir);
  await ending.close();
  const postmaster = pid ?? expect.fail('no process');
  process.kill(postmaster, 'SIGKILL');
  await expect.poll(() => identityOf(postmaster)).toBeNull();
  await down(false);
  expect(identityOf(orphan)).toBeNull();
});

test('a removal ends no process in a directory that is not its own', async () => {
  const second = instanceId('compute-2');
  const { datadir } = await client.create(second, postgresSpec({ hostaddr, port: 22_120, directory }));
  await client.stop(second, 'immediate');
  await rm(join(datadir, markerFile));
  const foreign = await orphanIn(datadir);
  await client.remove(second);
  expect(identityOf(foreign)).not.toBeNull();
  await rm(datadir, { recursive: true });
});

async function killedNode() {
  const second = instanceId('compute-2');
  const { pid, datadir } = await client.create(second, postgresSpec({ hostaddr, port: 22_120, directory }));
  const maps = await readFile(`/proc/${String(pid)}/maps`, 'utf8');
  const sharedMemory = maps.match(/\/dev\/shm\/PostgreSQL\.\d+/g) ?? expect.fail('no shared memory');
  await client.stop(second, 'immediate');
  expect(sharedMemory.filter((file) => existsSync(file))).toEqual(sharedMemory);
  return { second, datadir, sharedMemory };
}

test('removing leaves nothing', async () => {
  const { second, sharedMemory } = await killedNode();
  await client.remove(second);
  expect(await readdir(join(directory, 'comp'))).toEqual([id]);
  expect(sharedMemory.filter((file) => existsSync(file))).toEqual([]);
});

test('the next trial of a snapshot frees the shared memory of a killed one', async () => {
  const { second, datadir, sharedMemory } = await killedNode();
  await rename(join(datadir, 'data'), join((await client.instance(id)).datadir, 'trial'));
  await client.remove(second);
  const tooNew = { parts: [], postgresMajor: 99, topology: '' };
  await expect(client.trySnapshot(id, tooNew)).rejects.toThrow('needs PostgreSQL 99');
  expect(sharedMemory.filter((file) => existsSync(file))).toEqual([]);
});

test('a removal frees the shared memory of a killed trial', async () => {
  const { second, datadir, sharedMemory } = await killedNode();
  await rename(join(datadir, 'data'), join(datadir, 'trial'));
  await client.remove(second);
  expect(sharedMemory.filter((file) => existsSync(file))).toEqual([]);
});
