import { afterAll, beforeAll, expect, it } from 'vitest';
import { LeaderLock } from '../../../src/control/catalog/database/leader-lock.ts';
import { MetadataDatabase } from '../../../src/control/catalog/database/database.ts';
import { readHomeConfig, writeHomeConfig } from '../../../src/control/manager/home-config.ts';
import { readMetadataCredentials } from '../../../src/control/manager/secrets.ts';
import { machineParas, portRange, TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let installation: TestInstallation;

beforeAll(async () => {
  const layout = { network: '127.0.53', machines: 1 };
  installation = await TestInstallation.prepare(await scratchDirectory(), layout);
  for (const { hostaddr } of installation.machines) await installation.startAgent(hostaddr);
  await installation.startManager();
});

afterAll(() => installation.close());

async function openMetadata(): Promise<MetadataDatabase> {
  const metadata = await readMetadataCredentials(installation.home);
  const [at] = metadata?.nodes ?? [];
  if (metadata === undefined || at === undefined) throw new Error('the home names no metadata server');
  return MetadataDatabase.open({ ...at, user: metadata.user, password: metadata.password });
}

const leads = async (): Promise<boolean> => (await installation.client.status()).manager.leader;

it('a manager that no longer leads still answers queries, and leads again when the other one has ended', async () => {
  const { client } = installation;
  const [machine] = installation.machines;
  if (machine === undefined) throw new Error('there is no machine');
  const create = (type: 'storage' | 'computer') =>
    installation.done('create_machine', machineParas(machine, type, portRange(type, 0)));
  const before = await create('storage');

  const other = await openMetadata();
  const seat = new LeaderLock(other);
  const epoch = await other.beginTerm('another manager');
  await expect.poll(leads, { timeout: 20_000 }).toBe(false);
  await seat.taken;
  await expect(create('computer')).rejects.toThrow(/not_leader|not the leader/);
  expect(await installation.emit({ job_type: 'set_noswitch', paras: {} })).toMatchObject({
    status: 'failed',
  });
  expect((await client.job(before.job_id)).status).toBe('done');
  expect(await client.machines()).toMatchObject([{ hostaddr: machine.hostaddr }]);
  expect(await installation.emit({ job_type: 'get_meta_mode' })).toMatchObject({ status: 'done' });
  const status = { job_type: 'get_status', job_id: String(before.job_id) };
  expect(await installation.emit(status)).toMatchObject({ status: 'done' });
  // This does not change while the other manager leads.
  await new Promise((resolve) => setTimeout(resolve, 5000));
  expect(await leads()).toBe(false);

  await seat.leave();
  await expect.poll(leads, { timeout: 30_000 }).toBe(true);
  await create('computer');
  await expect(other.write(() => Promise.resolve())).rejects.toThrow(
    `with epoch ${String(epoch + 1)} is the leader`,
  );
  await other.close();
});

it('an installation keeps its address', async () => {
  const { home } = installation;
  const config = await readHomeConfig(home);
  if (config === undefined) throw new Error('the home has no configuration');
  await installation.stopManager();
  await writeHomeConfig(home, { ...config, hostaddr: '127.0.53.9' });
  await expect(installation.startManager()).rejects.toThrow(/is 127\.0\.53\.9, but was 127\.0\.53\.1 /);
  await writeHomeConfig(home, config);
  await installation.startManager();
  expect(await leads()).toBe(true);
});
