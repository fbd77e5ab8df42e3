import Type from 'typebox';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { computeNodeId, type ComputeNodeId } from '../../../base/core/ids.ts';
import { isInUse, type ComputeNode } from '../../../base/core/model.ts';
import { pushTopology } from '../../ha/act/push-topology.ts';
import { parallel, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from './orders.ts';

/** A compute node that a job has to update, as stored in its decisions. */
export const namedComp = Type.Object({ id: Type.Integer(), name: Type.String() });
export type NamedComp = Type.Static<typeof namedComp>;

const updateDeadlineMs = 60_000;

export function compsToUpdate(comps: readonly ComputeNode[]): NamedComp[] {
  return comps.filter(isInUse).map(({ id, name }) => ({ id, name }));
}

/**
 * Sends a new topology to the compute nodes after the change is in the catalog. Nodes that do not answer are
 * named in a note and get it later (`ComputeWatch`). Never fails because of a compute node.
 */
export function updateComputeNodes(comps: readonly NamedComp[]): Group<Services> {
  return parallel(
    'tell',
    'update the compute nodes',
    comps.map(({ id, name }) => updateComputeNode(name, name, () => computeNodeId(id))),
  );
}

/** With `checkComputeNode` as `tell`, the compute node also becomes active if it works. */
export function updateComputeNode(
  key: string,
  name: string,
  idOf: (context: Context) => ComputeNodeId,
  tell: typeof pushTopology = pushTopology,
): Step<Services> {
  return {
    kind: 'step',
    key,
    title: `update ${name}`,
    deadlineMs: updateDeadlineMs,
    async run(context) {
      const { catalog } = context.services;
      const node = await catalog.database.read(
        (sql) => catalog.computeNodes.find(sql, idOf(context)),
        context.signal,
      );
      // Another job may have begun to make it anew. It must get its roles before its topology.
      if (node?.status === 'manual_stop') return { told: false };
      try {
        await tell(catalog, idOf(context), context.signal);
        return { told: true };
      } catch (error) {
        context.signal.throwIfAborted();
        if (!(error instanceof KlusterError) || error.kind !== 'engine_sql') throw error;
        await context.note(`${name} gets the change when it answers: ${errorText(error)}`);
        return { told: false };
      }
    },
  };
}
