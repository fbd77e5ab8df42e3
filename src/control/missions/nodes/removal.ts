import Type from 'typebox';
import { instanceId } from '../../../base/core/ids.ts';
import { colonAddress } from '../../../base/core/model.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { removeInstance } from './instances.ts';

/** An instance to remove, as stored in a job's decisions. */
export const instancePlace = Type.Object({
  instanceId: Type.String(),
  hostaddr: Type.String(),
  agentPort: Type.Integer(),
  port: Type.Integer(),
});

export type InstancePlace = Type.Static<typeof instancePlace>;

const removalDeadlineMs = 120_000;

export function instancePlaceOf({ instanceId: id, hostaddr, agentPort, port }: InstancePlace): InstancePlace {
  return { instanceId: id, hostaddr, agentPort, port };
}

/**
 * Removes the process, the directories and the ports. If the machine does not answer, the job continues with
 * a note, and the instance is removed when the machine is back.
 * @param what the deleted object, e.g. `cluster x`
 */
export function removalStep(place: InstancePlace, what: string): Step<Services> {
  return {
    kind: 'step',
    key: place.instanceId,
    title: `remove ${place.instanceId} at ${colonAddress(place)}`,
    deadlineMs: removalDeadlineMs,
    weight: 4,
    async run(context) {
      const outcome = await removeInstance(
        context.services,
        {
          instanceId: instanceId(place.instanceId),
          hostaddr: place.hostaddr,
          agentPort: place.agentPort,
          reason: `${what} was deleted by job ${String(context.jobId)}`,
        },
        context.signal,
      );
      if (outcome === 'pending') {
        await context.note(
          `machine ${place.hostaddr} does not answer: ${place.instanceId} will be removed when it returns`,
        );
      }
      return { outcome };
    },
  };
}
