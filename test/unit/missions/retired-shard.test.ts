import { expect, test, vi } from 'vitest';
import type { Context } from '../../../src/control/missions/clusters/orders.ts';
import { deleteShardPlan } from '../../../src/control/missions/delete-shard/plan.ts';
import { placePlan, stepsOf } from '../../../src/control/jobs/placed-plan.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { partly } from '../../support/fakes/partly.ts';

const shard = { clusterId: 1, clusterName: 'c', shardId: 2, shardName: 'shard_2', nodes: [], comps: [] };
const unused = (): never => expect.fail('the plan has no such step');

test.for([
  [null, false, 'in use'],
  ['undone', false, 'in use'],
  ['undo_failed', false, 'shard_2 stays out of use, because it has not got the mirrored tables again'],
  [null, true, 'out of use'],
  ['undone', true, 'in use'],
] as const)(
  'the undo of a deletion whose refill is %s (stale before: %s) ends with: %s',
  async ([refill, wasMirrorsOnly, outcome]) => {
    const steps = stepsOf(
      placePlan(deleteShardPlan({ ...shard, wasMirrorsOnly }, { endWaysBack: unused, storeLogs: unused })),
    );
    const stepAt = (key: string) =>
      steps.find(({ step }) => step.key === key) ?? expect.fail(`no step ${key}`);
    const write = vi.fn(() => Promise.resolve());
    const context = partly<Context>({
      services: { catalog: { database: { write } } },
      undoOf: (path) => (path === stepAt('unmirror').path ? refill : null),
    });
    const ended = await stepAt('retire')
      .step.undo?.(context, null)
      .then(() => (write.mock.calls.length > 0 ? 'in use' : 'out of use'), errorText);
    expect(ended).toBe(outcome);
  },
);
