import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, computeNodeId, shardId } from '../../../../base/core/ids.ts';
import { parallel, serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  beginMirrors,
  copyMirrors,
  setMirrorsOnly,
  type MirrorOrder,
} from '../../../../control/missions/clusters/mirror-steps.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import {
  awaitServing,
  definitionsDeadlineMs,
} from '../../../../control/missions/clusters/remake-compute-node.ts';
import {
  updateComputeNodes,
  type NamedComp,
} from '../../../../control/missions/clusters/update-compute-nodes.ts';
import { onlyIf, placementOf } from './placement.ts';
import type { RestorePrepared } from './prepared.ts';

const setDeadlineMs = 60_000;

/**
 * Waits until the compute nodes have applied the definitions. One that does not answer applies them before it
 * accepts clients.
 */
export function followDefinitions({ comps }: RestorePrepared): Group<Services> {
  return parallel('follow', 'apply the DDL on the compute nodes', comps.map(followStep));
}

function followStep({ id, name }: NamedComp): Step<Services> {
  return {
    kind: 'step',
    key: name,
    title: `apply the DDL on ${name}`,
    deadlineMs: definitionsDeadlineMs,
    async run(context) {
      try {
        await awaitServing(context, computeNodeId(id));
      } catch (error) {
        context.signal.throwIfAborted();
        if (!(error instanceof KlusterError) || error.kind !== 'engine_sql') throw error;
        await context.note(`${name} applies the DDL when it answers: ${errorText(error)}`);
      }
      return null;
    },
  };
}

const spareOrder = (prepared: RestorePrepared): MirrorOrder => ({
  cluster: clusterId(prepared.target.id),
  shards: (context) => placementOf(context, prepared).spare.map((id) => shardId(id)),
});

/** The first shard always gets data, and in jobs of earlier versions all `shards` do. */
const mayHaveSpare = ({ images, shards, spare }: RestorePrepared): boolean =>
  spare.length > 0 || (images !== undefined && shards.length > 1);

/**
 * Shards without restored data also lack the mirrored tables. Until they have them, compute nodes must use
 * these shards for nothing else.
 */
export function setSpareAside(prepared: RestorePrepared): readonly (Step<Services> | Group<Services>)[] {
  const { cluster, shards } = spareOrder(prepared);
  if (!mayHaveSpare(prepared)) return [];
  const aside: Step<Services> = {
    kind: 'step',
    key: 'set_aside',
    title: 'exclude the shards without data',
    deadlineMs: setDeadlineMs,
    async run(context) {
      await setMirrorsOnly(context, cluster, shards(context), true);
      return null;
    },
    undo: (context) => setMirrorsOnly(context, cluster, shards(context), false),
  };
  return [serial('spare', 'exclude the shards without data', [aside, updateComputeNodes(prepared.comps)])];
}

/**
 * Copies the mirrored tables to the shards without restored data, so that they can be used like the others.
 */
export function mirrorToSpare(prepared: RestorePrepared): readonly Group<Services>[] {
  if (!mayHaveSpare(prepared)) return [];
  const order = spareOrder(prepared);
  const join: Step<Services> = {
    kind: 'step',
    key: 'join',
    title: 'include all shards again',
    deadlineMs: setDeadlineMs,
    async run(context) {
      await setMirrorsOnly(context, order.cluster, order.shards(context), false);
      return null;
    },
  };
  const steps = [beginMirrors(order), copyMirrors(order), join];
  const hasSpare = (context: Context): boolean => order.shards(context).length > 0;
  return [
    serial(
      'mirror',
      'copy the mirrored tables to the shards without data',
      steps.map((step) => onlyIf(hasSpare, step)),
    ),
  ];
}
