import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { FreePorts } from '../../../src/control/cli/free-port.ts';
import { chooseConfig as choose, type ChosenByUser } from '../../../src/control/cli/up/choose-config.ts';
import { ensureHome, homeAt, type Home } from '../../../src/control/manager/home.ts';
import { readHomeConfig, type HomeConfig } from '../../../src/control/manager/home-config.ts';
import { storeBundle } from '../../../src/control/manager/join.ts';

const hostaddr = '127.0.6.41';
const user = { hostaddr, port: 26_021, agentPort: 26_022 };
let directory: string;
let home: Home;
let occupant: Server | undefined;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'kluster-choose-'));
  home = homeAt(directory);
  await ensureHome(home);
});

afterEach(async () => {
  const server = occupant;
  occupant = undefined;
  await new Promise((resolve) => (server === undefined ? resolve(undefined) : server.close(resolve)));
  await rm(directory, { recursive: true, force: true });
});

/** Simulates another program that uses the port. */
async function occupy(port: number): Promise<void> {
  const server = createServer();
  occupant = server;
  await new Promise<void>((resolve) => {
    server.listen(port, hostaddr, resolve);
  });
}

const quiet = (): void => undefined;

/** The result of an `up` command that has ended. */
async function chooseConfig(of: Home, by: ChosenByUser, say: (text: string) => void): Promise<HomeConfig> {
  const ports = new FreePorts();
  try {
    return await choose(of, by, { ports, say });
  } finally {
    await ports.release();
  }
}

test('only a new home gets a limit for its audit log', async () => {
  expect((await chooseConfig(home, user, quiet)).retention).toEqual({ auditDays: 730 });
  await rm(home.configFile);
  await writeFile(home.metadataCredentialsFile, '{}');
  expect((await chooseConfig(home, user, quiet)).retention).toBeUndefined();
  await rm(home.metadataCredentialsFile);
  expect((await chooseConfig(home, user, quiet)).retention).toBeUndefined();
});

test('a new manager brings no limit for the audit log into an installation', async () => {
  const config = await chooseConfig(home, user, quiet);
  const bundle = {
    secret: 's'.repeat(64),
    catalogKey: 'k'.repeat(64),
    metadata: { nodes: [{ hostaddr, port: 1 }], user: 'u', password: 'p' },
    authority: { certificate: '', key: '' },
    managers: [],
    config: { tokens: [] },
  };
  expect((await storeBundle(home, bundle, { config, consensusPort: 2, channelPort: 3 })).retention).toEqual(
    {},
  );
});

test('free ports are taken as asked, stored, and kept', async () => {
  const chosen = await chooseConfig(home, user, quiet);
  expect(chosen).toMatchObject({ ...user, bind: hostaddr, tokens: [] });
  expect(await readHomeConfig(home)).toEqual(chosen);
  expect(await chooseConfig(home, {}, quiet)).toEqual(chosen);
});

test('a port in use is replaced by the next free one, which is reported', async () => {
  await occupy(user.port);
  const told: string[] = [];
  const chosen = await chooseConfig(home, { ...user, agentPort: user.port }, (text) => told.push(text));
  expect(chosen.port).toBe(user.port + 1);
  expect(chosen.agentPort).toBe(user.port + 2);
  expect(told).toEqual([
    `port ${String(user.port)} is in use: the manager uses ${String(user.port + 1)}`,
    `port ${String(user.port)} is in use: the agent uses ${String(user.port + 2)}`,
  ]);
});

test('a command that chooses twice, as `machine join` does, keeps its ports', async () => {
  const ports = new FreePorts();
  const told: string[] = [];
  const choosing = { ports, say: (text: string) => told.push(text) };
  try {
    const chosen = await choose(home, user, choosing);
    expect(await choose(home, {}, choosing)).toEqual(chosen);
    expect(told).toEqual([]);
  } finally {
    await ports.release();
  }
});

test('a range of node ports moves aside when its beginning is in use', async () => {
  await occupy(57_001);
  expect((await chooseConfig(home, user, quiet)).storagePorts).toBe('58001-59001');
});

test('a token is created for an address that other machines can reach', async () => {
  const chosen = await chooseConfig(home, { ...user, bind: '0.0.0.0' }, quiet);
  expect(chosen.tokens).toEqual([{ name: 'operator', token: expect.stringMatching(/^\w{32}$/) }]);
  expect(await chooseConfig(home, {}, quiet)).toEqual(chosen);
});

test('another address than the stored one is refused, naming the file', async () => {
  await chooseConfig(home, user, quiet);
  await expect(chooseConfig(home, { hostaddr: '127.0.6.42' }, quiet)).rejects.toMatchObject({
    kind: 'configuration',
    message: expect.stringContaining(home.configFile),
  });
});

test('several homes that choose at the same time get different ports, although no server listens yet', async () => {
  const homes = await Promise.all(
    ['a', 'b', 'c', 'd'].map(async (name) => {
      const one = homeAt(join(directory, name));
      await ensureHome(one);
      return one;
    }),
  );
  const runs = homes.map((one) => ({ one, ports: new FreePorts() }));
  const chosen = await Promise.all(
    runs.map(({ one, ports }) => choose(one, { hostaddr }, { ports, say: quiet })),
  );
  await Promise.all(runs.map(({ ports }) => ports.release()));
  const all = chosen.flatMap((one) => [
    one.port,
    one.agentPort,
    one.metadataPort,
    one.storagePorts,
    one.computerPorts,
  ]);
  expect(new Set(all).size).toBe(5 * homes.length);
});
