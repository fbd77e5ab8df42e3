import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { serial, type Group, type Step } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { changeStep, createdAt } from '../../../control/missions/shapes/change.ts';
import { counted } from '../../../control/missions/shapes/shape-changes.ts';
import { Problems } from '../core/problems.ts';
import { changeParas, immediateJobs } from './change-paras.ts';
import { compareFleet } from './compare.ts';
import { requireCount } from './node-counts.ts';
import type { ApplyParas, ApplyPrepared } from './parameters.ts';
import { readSecrets } from './read-secrets.ts';

const root = 'apply_fleet';
const keyOf = (index: number): string => `change_${String(index + 1)}`;

/** One change after the other, so that a wrong file disturbs one cluster at a time. Finished changes are never undone. */
export function applyPlan(paras: ApplyParas, { changes }: ApplyPrepared): Group<Services> {
  const steps = changes.map((change, index) => {
    const creation = changes.findIndex(({ of, jobType }) => of === change.of && jobType === 'create_cluster');
    const clusterOf = (context: Context) =>
      change.clusterId === undefined
        ? createdAt(context, `${root}/${keyOf(creation)}`)
        : clusterId(change.clusterId);
    return changeStep({
      key: keyOf(index),
      title: `${change.of}: ${change.title}`,
      jobType: change.jobType,
      immediateJobs,
      async paras(context) {
        const secrets = await readSecrets(paras.secrets, new Problems({ isSecret: true }));
        const whole = await changeParas(context, change, { secrets, cluster: () => clusterOf(context) });
        if (change.count !== undefined) await requireCount(context, clusterOf(context), change);
        return whole;
      },
    });
  });
  if (steps.length === 0) return serial(root, 'nothing changes', []);
  return serial(root, `make ${counted(steps.length, 'change')}`, [
    beginStep(steps),
    ...steps.map(withoutUndo),
    checkStep(paras),
  ]);
}

const withoutUndo = (step: Step<Services>): Step<Services> => ({
  kind: 'step',
  key: step.key,
  title: step.title,
  deadlineMs: step.deadlineMs,
  ...(step.retry && { retry: step.retry }),
  run: (context) => step.run(context),
});

/** Its undo ends the job of the running change. If each change did this itself, the finished ones would be shown as undone. */
function beginStep(steps: readonly Step<Services>[]): Step<Services> {
  return {
    kind: 'step',
    key: 'begin',
    title: 'begin',
    weight: 0,
    deadlineMs: Math.max(...steps.map(({ deadlineMs }) => deadlineMs)),
    run: () => Promise.resolve(null),
    async undo(context) {
      for (const step of steps) await step.undo?.({ ...context, path: `${root}/${step.key}` }, undefined);
      await context.note('the finished changes stay: apply the file again to make the others');
    },
  };
}

/** A server may replace a value, and somebody may have changed a cluster meanwhile. */
function checkStep(paras: ApplyParas): Step<Services> {
  return {
    kind: 'step',
    key: 'check',
    title: 'compare again',
    deadlineMs: 300_000,
    async run(context) {
      const { differences } = await compareFleet(context, paras).catch(async (error: unknown) => {
        context.signal.throwIfAborted();
        if (!(error instanceof KlusterError)) throw error;
        await context.note(`all changes are made, but the file cannot be compared now: ${error.message}`);
        return { differences: [] };
      });
      for (const { change, place } of differences) {
        const advice =
          change.jobType === 'set_cluster_variable'
            ? '. If the server has chosen another value, write that one into the file'
            : '';
        await context.note(`line ${String(place.line)} still differs: ${change.title}${advice}`);
      }
      return null;
    },
  };
}
