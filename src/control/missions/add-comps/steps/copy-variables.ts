import { clusterId } from '../../../../base/core/ids.ts';
import { isInUse } from '../../../../base/core/model.ts';
import { alteredSettings } from '../../../../base/engines/postgres/settings.ts';
import type { Step } from '../../../jobs/plan.ts';
import { isAway, type Services } from '../../../jobs/services.ts';
import { giveSettings } from '../../clusters/give-settings.ts';
import { answerOf } from '../../nodes/held-by-others.ts';
import { restartRetry } from '../../nodes/instances.ts';
import type { AddCompsPrepared } from '../prepared.ts';

/** Before the new nodes apply definitions, which may depend on these variables. */
export function copyVariables(prepared: AddCompsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'variables',
    title: 'copy the variables of the other compute nodes',
    deadlineMs: 240_000,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const { catalog, liveness } = services;
      const cluster = clusterId(prepared.clusterId);
      const access = await catalog.nodeAccess(cluster, signal);
      const all = await catalog.database.read(
        (sql) => catalog.computeNodes.list(sql, { clusterId: cluster }),
        signal,
      );
      const fresh = all.filter((comp) =>
        prepared.comps.some(({ instanceId }) => instanceId === comp.instanceId),
      );
      const models = all
        .filter(isInUse)
        .toSorted((one, other) => Number(isAway(liveness, one)) - Number(isAway(liveness, other)));
      for (const model of models) {
        const settings = await answerOf(signal, () => access.postgres(model, signal, alteredSettings));
        if (settings === null) continue;
        for (const node of fresh)
          await giveSettings(
            context,
            node,
            settings,
            (name) => `${node.name} refuses the variable ${name} of ${model.name}`,
          );
        return null;
      }
      await context.note(
        'no other compute node answers, so the new ones have the default variables: set yours again',
      );
      return null;
    },
  };
}
