import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { EventJson } from '../../../src/base/core/api/rest-types.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.82';

let installation: TestInstallation;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
});
afterAll(async () => {
  await installation.close();
});

/** Events after the given one, up to the first one that matches. */
async function eventsUntil(
  after: number,
  isLast: (event: EventJson) => boolean,
): Promise<readonly EventJson[]> {
  const seen: EventJson[] = [];
  for await (const event of installation.client.events({ after, signal: AbortSignal.timeout(60_000) })) {
    if (event.type === 'look' || event.type === 'beat') continue;
    seen.push(event);
    if (isLast(event)) return seen;
  }
  throw new Error(`the event did not come: ${JSON.stringify(seen.slice(-5))}`);
}

describe('the events of an installation', () => {
  it('report a job, its steps, the cluster and its nodes, in order and without gaps', async () => {
    const { sequence: before } = await installation.client.topology();
    const job = await installation.done('create_cluster', {
      ha_mode: 'no_rep',
      shards: '1',
      nodes: '1',
      comps: '1',
      dbcfg: '1',
    });
    const events = await eventsUntil(before, (event) => event.type === 'comp' && event.status === 'active');
    expect(events.map(({ sequence }) => sequence)).toEqual(events.map((_event, index) => before + index + 1));
    const mine = events.find((event) => event.type === 'job' && event.job_id === job.job_id);
    expect(mine).toMatchObject({ phase: 'queued', job_type: 'create_cluster' });
    expect(events).toContainEqual(expect.objectContaining({ type: 'cluster', change: 'appeared' }));
    expect(events).toContainEqual(expect.objectContaining({ type: 'step', state: 'done' }));
    const log = await installation.client.jobLog(job.job_id);
    expect(log[0]).toMatchObject({ step: null, source: 'manager', text: 'submitted' });
    expect(log.at(-1)).toMatchObject({ step: null, text: 'done' });
    const created = log.filter(
      ({ source, text }) => source.startsWith(network) && text.startsWith('create '),
    );
    expect(created.map(({ text }) => text.split(':')[0])).toContain('create cluster1-shard1-node1');
    const step = created[0]?.step ?? '';
    const ofStep = await installation.client.jobLog(job.job_id, step);
    expect(ofStep).toEqual(log.filter((line) => line.step === step));
    const { clusters, machines } = await installation.client.topology();
    expect(machines).toMatchObject([{ status: 'online', instances: 2 }]);
    expect(clusters).toMatchObject([
      {
        ha_mode: 'no_rep',
        shards: [{ nodes: [{ role: 'source', status: 'active' }] }],
        comps: [{ status: 'active' }],
      },
    ]);
  });

  it('are stored: a restarted manager continues with the next number, and reports a lost machine', async () => {
    const { sequence: before } = await installation.client.topology();
    await installation.stopManager();
    await installation.startManager();
    // Waits until the new leader knows the machine.
    await installation.client.topology();
    const [machine] = installation.machines;
    await installation.stopAgent(machine?.hostaddr ?? '');
    const events = await eventsUntil(
      before,
      (event) => event.type === 'machine' && event.status === 'offline',
    );
    expect(events[0]?.sequence).toBe(before + 1);
    await installation.startAgent(machine?.hostaddr ?? '');
    await eventsUntil(
      events.at(-1)?.sequence ?? 0,
      (event) => event.type === 'machine' && event.status === 'online',
    );
    const past = await installation.client.topology({ at: events.at(-1)?.at ?? '' });
    expect(past).toMatchObject({ machines: [{ status: 'offline' }], clusters: [{ ha_mode: 'no_rep' }] });
    const beginning = installation.client.topology({ at: '2020-01-01T00:00:00Z' });
    await expect(beginning).rejects.toMatchObject({ kind: 'no_such_resource' });
    const history = await installation.client.history({ types: ['machine'], limit: 2 });
    expect(history.map((event) => 'status' in event && event.status)).toEqual(['online', 'offline']);
  });
});
