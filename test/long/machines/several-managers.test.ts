import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import type { Agent } from '../../../src/agent/agent.ts';
import { acceptInvitation } from '../../../src/control/manager/join.ts';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { certificateFiles } from '../../../src/control/leadership/certificates.ts';
import { Channel } from '../../../src/control/leadership/channel.ts';
import { groupPorts } from '../../../src/control/manager/group-file.ts';
import type { Home } from '../../../src/control/manager/home.ts';
import type { HomeConfig } from '../../../src/control/manager/home-config.ts';
import { EtcdClient } from '../../../src/control/leadership/etcd-client.ts';
import { etcdOf } from '../../../src/control/leadership/etcd-member.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { machineParas, portRange } from '../../support/installation.ts';
import { kluster, succeeds } from '../../support/command-line.ts';
import { rawExchange } from '../../support/api/raw-http.ts';
import { ended, ManagerOfSeveral, runJob } from '../../support/managers/several-managers.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { stealHome } from '../../support/managers/stolen-home.ts';

let managers: [ManagerOfSeveral, ManagerOfSeveral, ManagerOfSeveral];
let agent: Agent | undefined;
let client: ManagerClient;

beforeAll(async () => {
  const directory = await ownDirectory();
  const manager = (host: number, tls?: Pick<HomeConfig, 'tls'>) =>
    new ManagerOfSeveral(join(directory, String(host)), `127.0.74.${String(host)}`, tls);
  managers = [manager(11), manager(12, { tls: 'own' }), manager(13)];
  const [first, ...others] = managers;
  await first.found();
  for (const other of others) await other.join(first);
  client = new ManagerClient({ url: managers.map(({ url }) => url).join(','), fetch: managers[1].fetch });
  agent = await startAgent({
    hostaddr: first.config.hostaddr,
    stateDirectory: await scratchDirectory(),
    secretFile: first.home.secretFile,
  });
}, 300_000);

afterAll(async () => {
  await agent?.close();
  for (const manager of managers) await manager.end();
});

async function leaders(): Promise<readonly ManagerOfSeveral[]> {
  const roles = await Promise.all(managers.map((manager) => manager.role()));
  return managers.filter((_, index) => roles[index] === 'leader');
}

async function leader(): Promise<ManagerOfSeveral> {
  let found: readonly ManagerOfSeveral[] = [];
  await expect.poll(async () => (found = await leaders()).length, { timeout: 30_000 }).toBe(1);
  const [one] = found;
  if (one === undefined) throw new Error('nobody leads');
  return one;
}

/** Checks the managers until `stop` is called; returns the times with two leaders. */
function watchForTwo(): { stop(): Promise<readonly string[]> } {
  const seen: string[] = [];
  const stopped = new AbortController();
  const watching = (async () => {
    while (!stopped.signal.aborted) {
      const [one, other] = await leaders();
      // The first manager may have handed over before the second one was asked.
      if (one !== undefined && other !== undefined && (await one.role()) === 'leader')
        seen.push(`${one.address} and ${other.address}`);
      await sleep(20);
    }
  })();
  return {
    async stop() {
      stopped.abort();
      await watching;
      return seen;
    },
  };
}

const transfer = (to: ManagerOfSeveral) =>
  runJob(client, 'raft_mission', { task_type: 'transfer_leader', target_leader: to.address });

const refusals = (
  { address }: ManagerOfSeveral,
  other: ManagerOfSeveral,
): readonly (readonly [number, JsonObject])[] => [
  [70_190, {}],
  [70_191, { task_type: 'split' }],
  [70_192, { task_type: 'transfer_leader' }],
  [70_193, { task_type: 'transfer_leader', target_leader: '127.0.74.99:35001' }],
  [70_194, { task_type: 'add_peer' }],
  [70_196, { task_type: 'transfer_leader', target_leader: 'somewhere' }],
  [70_198, { task_type: 'add_peer', peer: other.address }],
  [70_198, { task_type: 'remove_peer', peer: '127.0.74.99:35001' }],
  [70_199, { task_type: 'remove_peer', peer: '35001' }],
  [70_200, { task_type: 'add_peer', peer: '127.0.74.99:35001:0' }],
  // It has the only metadata server.
  [70_201, { task_type: 'remove_peer', peer: address }],
];

it('a follower forwards to the API, and to nothing else of the leader', async () => {
  const follower = managers[2];
  for (const path of ['/group/leader', '/group/leave', '/client/group/leader']) {
    const { status } = await fetch(follower.url + path, { method: 'POST', body: '{}' });
    expect(status, path).toBe(404);
  }
  // Headers for a single connection.
  const headers = 'Host: 127.0.0.1\r\nTrailer: digest\r\nTE: trailers\r\nConnection: close';
  const answer = await rawExchange(follower.config, `GET / HTTP/1.1\r\n${headers}\r\n\r\n`);
  expect(answer).toMatch(/^HTTP\/1.1 302/);
  expect((await new ManagerClient({ url: follower.url }).status()).managers).toHaveLength(3);
});

it('the audit log has every invitation, and its use', async () => {
  const actions = (await client.auditEntries(100)).map(({ action }) => action);
  for (const action of ['invite a manager', 'accept an invitation'])
    expect(
      actions.filter((one) => one === action),
      action,
    ).toHaveLength(2);
});

/** The removed manager was stolen. Its replacement joins afterwards. */
async function replaceSecrets(removed: ManagerOfSeveral, { config, home }: ManagerOfSeveral): Promise<void> {
  const thief = await stealHome(removed.home);
  const [metadata] = (await client.status()).metadata.nodes;
  if (metadata === undefined) throw new Error('there is no metadata server');
  const opened = async (): Promise<readonly boolean[]> => [
    await thief.commands({ hostaddr: config.hostaddr, port: config.agentPort }),
    await thief.logsIn(metadata),
    await entersChannel(removed.home, config),
  ];
  expect(await opened()).toEqual([true, true, true]);
  await client.createToken({ name: 'unknown', role: 'admin' });
  const invitation = await client.invite();
  const { status, error, notes } = await runJob(client, 'rotate_secrets', {});
  expect([status, error?.message]).toEqual(['done', undefined]);
  expect(notes).toEqual([expect.stringContaining('kluster token list')]);
  expect(await opened()).toEqual([false, false, false]);
  await expect(acceptInvitation(invitation, AbortSignal.timeout(60_000))).rejects.toThrow('was used before');
  await removed.end();
  // The second manager accepts HTTPS only, also through others.
  if ((await leader()) !== managers[0]) expect((await transfer(managers[0])).status).toBe('done');
  await removed.join(managers[0]);
  expect((await transfer(removed)).status).toBe('done');
  const machine = {
    hostaddr: config.hostaddr,
    dataDirectory: home.dataDirectory,
    stateDirectory: home.directory,
  };
  const paras = machineParas(machine, 'computer', portRange('computer', 0));
  expect((await runJob(client, 'create_machine', paras)).status).toBe('done');
}

/** Whether a manager takes the stolen home for that of another manager. */
async function entersChannel({ managersDirectory }: Home, { hostaddr }: HomeConfig): Promise<boolean> {
  const channel = await Channel.open(certificateFiles(managersDirectory));
  const answer = channel.ask({ hostaddr, port: groupPorts.channel }, 'leader', {});
  return answer.then(
    () => true,
    () => false,
  );
}

it('every manager answers, only one leads, and jobs run once although the leader changes', async () => {
  const [first, second, third] = managers;
  const two = watchForTwo();
  expect(await leader()).toBe(first);
  for (const { url } of managers)
    expect((await new ManagerClient({ url, fetch: second.fetch }).status()).manager.url).toContain(
      first.address,
    );
  for (const [code, paras] of refusals(first, second))
    await expect(runJob(client, 'raft_mission', paras), String(code)).rejects.toMatchObject({ code });
  expect((await transfer(second)).status).toBe('done');
  expect(await leader()).toBe(second);

  // The first manager still runs the metadata server.
  const authorities = async (): Promise<ReadonlySet<string>> =>
    new Set(await Promise.all(managers.map(({ home }) => readFile(home.serverAuthorityFile, 'utf8'))));
  expect((await authorities()).size).toBe(3);
  expect((await runJob(client, 'rotate_certificates', {})).status).toBe('done');
  await expect.poll(async () => (await authorities()).size, { timeout: 10_000 }).toBe(1);
  // As in the middle of such a change. The first manager follows it too, although it was the only one at its start.
  const etcd = new EtcdClient(() => `/proc/${String(etcdOf(second.home.etcdDirectory)?.pid)}/cwd/client`);
  onTestFinished(() => etcd.close());
  const entry = (await etcd.entries({ local: false })).get('server-authority');
  const { present } = JSON.parse(entry?.value ?? '') as { present: { certificate: string } };
  const change = (former: object | null) =>
    etcd.change([], [{ key: 'server-authority', value: JSON.stringify({ present, former }) }]);
  await change(present);
  const both = present.certificate + present.certificate;
  await expect.poll(async () => [...(await authorities())], { timeout: 10_000 }).toEqual([both]);
  await change(null);

  // Kills the leader during a job.
  const dataDirectory = await scratchDirectory();
  const machine = { hostaddr: first.config.hostaddr, dataDirectory, stateDirectory: dataDirectory };
  const paras = machineParas(machine, 'storage', portRange('storage', 0));
  const answer = await client.submit(
    { job_type: 'create_machine', paras, user_name: 'test' },
    { idempotencyKey: 'one-machine' },
  );
  await second.process.kill();
  if (!('job_id' in answer)) throw new Error('create_machine is a job');
  expect((await ended(client, answer.job_id)).status).toBe('done');
  expect(await client.machines()).toHaveLength(1);
  await second.start();

  // The leader is suspended. Another one leads meanwhile, and the first one notices this when it resumes.
  const hanging = await leader();
  hanging.process.signal('SIGSTOP');
  await expect.poll(async () => (await leaders()).length, { timeout: 30_000 }).toBe(1);
  hanging.process.signal('SIGCONT');
  await sleep(1000);
  expect(await leader()).not.toBe(hanging);

  // Removes the leader, which first hands over.
  await transfer(third);
  const removed = await runJob(client, 'raft_mission', { task_type: 'remove_peer', peer: third.address });
  expect(removed.status).toBe('done');
  expect(await leader()).not.toBe(third);
  await expect(
    runJob(client, 'raft_mission', { task_type: 'remove_peer', peer: third.address }),
  ).rejects.toThrow(/must be one of the managers/);
  expect(await two.stop()).toEqual([]);
  await replaceSecrets(third, first);
}, 300_000);

it('one manager goes on alone after the others were lost for ever', async () => {
  const [survivor, ...lost] = managers;
  const { directory } = survivor.home;
  const early = await kluster(directory, ['manager', 'recover', '--yes']);
  expect(early.stderr).toMatch(/there is nothing to recover/);
  for (const manager of lost) await manager.end();
  const health = async () => (await fetch(`${survivor.url}/healthz`)).status;
  await expect.poll(health, { timeout: 30_000 }).toBe(503);
  const unsure = await kluster(directory, ['manager', 'recover']);
  expect(unsure.stderr).toMatch(/run this again with --yes/);
  // It starts a manager of its own.
  onTestFinished(async () => {
    await succeeds(directory, 'down');
  });
  await succeeds(directory, 'manager', 'recover', '--yes');
  await expect.poll(() => survivor.role(), { timeout: 60_000 }).toBe('leader');
  expect(await client.machines()).toHaveLength(1);
  expect((await client.status()).managers).toHaveLength(1);
}, 200_000);
