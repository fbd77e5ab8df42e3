import { expect, test, vi } from 'vitest';
import { instanceId, storageNodeId } from '../../src/base/core/ids.ts';
import type { StorageNode } from '../../src/base/core/model.ts';
import type { PlanNode, Step } from '../../src/control/jobs/plan.ts';
import type { Services } from '../../src/control/jobs/services.ts';
import type { Context } from '../../src/control/missions/clusters/orders.ts';
import { chooseDonor, sourceRefusal } from '../../src/control/missions/nodes/clone-source.ts';
import type { RebuildNodeParas } from '../../src/control/missions/rebuild-node/parameters.ts';
import { rebuildNodePlan, type RebuildNodeSteps } from '../../src/control/missions/rebuild-node/plan.ts';
import type { RebuildingNode } from '../../src/control/missions/rebuild-node/prepared.ts';
import { partly } from '../support/fakes/partly.ts';

vi.mock('../../src/control/missions/nodes/clone-source.ts');

const hostaddr = '10.0.0.1';
const bytes = 300 * 2 ** 20;

const nodes = [1, 2, 3, 4].map((port) =>
  partly<StorageNode>({
    id: storageNodeId(port),
    instanceId: instanceId(`n${port}`),
    hostaddr,
    port,
    memberState: port === 1 ? 'source' : 'replica',
  }),
);

const rebuilding = (port: number): RebuildingNode => ({
  nodeId: port,
  instanceId: `n${port}`,
  hostaddr,
  port,
  agentPort: 9,
  formerStatus: 'active',
  limit: 0,
});

/** All nodes have 300 MiB on one disk. Its 100 free MiB are enough for the server of one new copy, but not of two. */
const context = partly<Context>({
  signal: new AbortController().signal,
  services: {
    catalog: { shardRecords: { find: async () => ({ nodes }) } },
    liveness: { isOnline: () => true, instance: () => null },
    agents: {
      of: () => ({
        about: async () => ({ engines: { mysql: { version: '9.7.0' } } }),
        instance: async (name) => ({ datadir: `/data/${name}/data`, engineVersion: '9.7.0' }),
        stats: async () => ({ paths: [{ path: '/data', totalMb: 2000, usedMb: 1900, availableMb: 100 }] }),
        diskUse: async (name) => ({ dataBytes: bytes, directories: [{ path: `/data/${name}`, bytes }] }),
        remake: async () => ({}),
      }),
    },
  },
});

const stepsBelow = (node: PlanNode<Services>): readonly Step<Services>[] => {
  if (node.kind === 'point_of_no_return') return [];
  return node.kind === 'step' ? [node] : node.steps.flatMap(stepsBelow);
};

/** Runs one step for each node. @returns for each node 'done' or the error */
async function outcomes(key: string, ports: readonly (readonly number[])[]): Promise<readonly string[]> {
  vi.mocked(chooseDonor).mockImplementation(async ({ primary }) => primary);
  vi.mocked(sourceRefusal).mockResolvedValue(null);
  const waves = ports.map((wave) => wave.map(rebuilding));
  const prepared = { clusterId: 1, shardId: 1, shardName: 'shard_1', waves };
  const plan = rebuildNodePlan(partly<RebuildNodeParas>({}), prepared, partly<RebuildNodeSteps>({}));
  const steps = stepsBelow(plan).filter((step) => step.key === key);
  return Promise.all(steps.map((step) => step.run(context).then(() => 'done', String)));
}

test('the first check of a rebuild shares the room among the nodes of a wave, and only among these', async () => {
  const refused = expect.stringContaining('at most 336 MiB for it beside the other copies');
  expect(await outcomes('check_param', [[2], [3, 4]])).toEqual(['done', refused, refused]);
  expect(await outcomes('check_param', [[2], [3], [4]])).toEqual(['done', 'done', 'done']);
});

test('the check before the deletion does not count the others, which may be deleting their data', async () => {
  expect(await outcomes('clear_old_data', [[2], [3, 4]])).toEqual(['done', 'done', 'done']);
});
