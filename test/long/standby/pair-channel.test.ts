import { join } from 'node:path';
import Type from 'typebox';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { HomeConfig } from '../../../src/control/manager/home-config.ts';
import { remotePeer } from '../../../src/features/standby/client/remote-peer.ts';
import { newChannelKey } from '../../../src/base/core/pairs/channel-key.ts';
import { definePeerCall } from '../../../src/base/core/pairs/peer.ts';
import { catalogKey } from '../../../src/control/manager/secrets.ts';
import { ManagerOfSeveral } from '../../support/managers/several-managers.ts';
import { ownDirectory } from '../../support/scratch.ts';

/** Calls to an installation with several managers. A refusal shows that a call has reached the catalog of the leader. */

let managers: [ManagerOfSeveral, ManagerOfSeveral, ManagerOfSeveral];

beforeAll(async () => {
  const directory = await ownDirectory();
  const manager = (host: number, tls?: Pick<HomeConfig, 'tls'>) =>
    new ManagerOfSeveral(join(directory, String(host)), `127.0.223.${String(host)}`, tls);
  managers = [manager(11), manager(12, { tls: 'own' }), manager(13)];
  const [first, ...others] = managers;
  await first.found();
  for (const other of others) await other.join(first);
}, 300_000);

afterAll(async () => {
  for (const manager of managers) await manager.end();
});

const call = definePeerCall({
  name: 'greet',
  change: null,
  request: Type.Null(),
  answer: Type.Null(),
  deadlineMs: 10_000,
});

/** @returns a function that calls, and gives the kind of the error */
async function caller(asked: readonly ManagerOfSeveral[]): Promise<() => Promise<unknown>> {
  const peer = remotePeer({
    pair: '0123456789abcdef',
    cluster: 1,
    secret: 'unknown',
    managers: asked.map(({ config }) => config),
    channel: newChannelKey(await catalogKey(managers[0].home)),
  });
  return () => peer.call(call, null, AbortSignal.timeout(30_000)).catch((error: unknown) => error);
}

it('reaches the leader through each manager, with and without a certificate', async () => {
  for (const manager of managers)
    expect(await (await caller([manager]))()).toMatchObject({ kind: 'pair_refused' });
}, 120_000);

it('goes to another manager when the leader hangs', async () => {
  const ask = await caller(managers);
  expect(await ask()).toMatchObject({ kind: 'pair_refused' });
  managers[0].process.signal('SIGSTOP');
  await expect.poll(ask, { timeout: 90_000, interval: 300 }).toMatchObject({ kind: 'pair_refused' });
}, 120_000);
