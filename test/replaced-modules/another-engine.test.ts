import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Command } from 'commander';
import { addServerOptions } from '../../src/control/cli/commands/url.ts';
import { instanceId } from '../../src/base/core/ids.ts';
import type { EngineKind } from '../../src/base/engines/engine-kind.ts';
import { createClusterParas } from '../../src/control/missions/create-cluster/parameters.ts';
import { wantedProxies } from '../../src/control/missions/clusters/proxy-settings.ts';
import { startAgent } from '../../src/main/agent.ts';
import { agentOptions, eventually, postgresSpec, testClient } from '../support/agent-fixture.ts';
import type { RelaySpec } from '../support/fakes/relay-engine.ts';
import { scratchDirectory } from '../support/scratch.ts';

// A new engine only needs its folder and a line in the registry.
vi.mock('../../src/base/engines/registry.ts', async (original) => {
  const { relayEngine } = await import('../support/fakes/relay-engine.ts');
  const { engineKinds } = await original<{ engineKinds: readonly EngineKind[] }>();
  return { engineKinds: [relayEngine, ...engineKinds] };
});

const hostaddr = '127.0.2.71';
const port = 22_710;
const id = instanceId('relay-1');

async function answerThrough(): Promise<string> {
  const socket = connect(port, hostaddr);
  try {
    const [data] = (await once(socket, 'data', { signal: AbortSignal.timeout(10_000) })) as [Buffer];
    return data.toString();
  } finally {
    socket.destroy();
  }
}

test('an engine without data is created, supervised, restarted and removed like the others', async () => {
  const server = createServer((socket) => socket.end('hello')).listen(0, hostaddr);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port: target } = server.address() as AddressInfo;

  const directory = await scratchDirectory();
  const agent = await startAgent(await agentOptions(directory, { hostaddr, port: 0 }));
  onTestFinished(() => agent.close());
  const client = testClient(agent.address);
  expect((await client.about()).engines['relay']).toMatchObject({ version: process.versions.node });

  const { datadir, labels, sealedAccounts } = postgresSpec({ hostaddr, port, directory });
  const spec: RelaySpec = { engine: 'relay', hostaddr, port, target, datadir, labels, sealedAccounts };
  const made = await client.create(id, spec);
  expect(made).toMatchObject({ engine: 'relay', state: 'running', warnings: [] });
  expect(await answerThrough()).toBe('hello');

  process.kill(made.pid ?? expect.fail('no process'), 'SIGKILL');
  await eventually('the relay runs again', async () => {
    const { state, restarts } = await client.instance(id);
    return (state === 'running' && restarts === 1) || undefined;
  });
  expect(await answerThrough()).toBe('hello');

  await expect(client.saveTransactions(id, { operationKey: 'a', known: '' })).rejects.toThrow(
    'relay has no replication',
  );
  await client.remove(id);
  expect(await readdir(join(directory, 'comp'))).toEqual([]);
});

test('clusters can have it beside their compute nodes, and the command line knows it', () => {
  expect(createClusterParas.properties).toHaveProperty('install_relay');
  expect(wantedProxies({ install_relay: true })).toMatchObject([{ name: 'relay', engine: 'relay' }]);
  const command = addServerOptions(new Command()).parse(['--relay'], { from: 'user' });
  expect(command.opts()).toMatchObject({ beside: { name: 'relay' } });
});
