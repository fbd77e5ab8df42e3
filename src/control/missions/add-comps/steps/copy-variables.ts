import Type from 'typebox';
import { clusterId } from '../../../../base/core/ids.ts';
import { isInUse, type ComputeNode } from '../../../../base/core/model.ts';
import { alteredSettings } from '../../../../base/engines/postgres/settings.ts';
import {
  keepVariables,
  readKeptVariables,
  withoutSecrets,
} from '../../../catalog/nodes/compute-variables.ts';
import type { Step } from '../../../jobs/plan.ts';
import { isAway, type Services } from '../../../jobs/services.ts';
import { giveSettings } from '../../clusters/give-settings.ts';
import { KeptSettings, keptSettings, openSettings } from '../../clusters/kept-settings.ts';
import type { Context } from '../../clusters/orders.ts';
import { answerOf } from '../../nodes/held-by-others.ts';
import { restartRetry } from '../../nodes/instances.ts';
import { stepPaths, type AddCompsPrepared } from '../prepared.ts';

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
      const all = await catalog.database.read(
        (sql) => catalog.computeNodes.list(sql, { clusterId: cluster }),
        signal,
      );
      const fresh = all.filter((comp) =>
        prepared.comps.some(({ instanceId }) => instanceId === comp.instanceId),
      );
      const isDoubtful = (comp: ComputeNode): number => Number(!isInUse(comp) || isAway(liveness, comp));
      const models = all
        .filter((comp) => !fresh.includes(comp))
        .toSorted((one, other) => isDoubtful(one) - isDoubtful(other));
      const settings = await settingsOf(context, models);
      for (const node of fresh) {
        await giveSettings(context, node, settings);
        await catalog.database.write((sql) => keepVariables(sql, node.id, withoutSecrets(settings)), signal);
      }
      return keptSettings(services, settings);
    },
  };
}

/** Null in jobs of earlier versions. */
const Copied = Type.Union([KeptSettings, Type.Null()]);

/** What this step has tried to give the new nodes. */
export function copiedVariables(context: Context, prepared: AddCompsPrepared): ReadonlyMap<string, string> {
  const kept = prepared.copiesVariables === true ? context.outputOf(stepPaths.variables, Copied) : null;
  return openSettings(context.services, kept ?? []);
}

/** Those of the first node that answers, or else what the leader has last seen. */
async function settingsOf(
  context: Context,
  models: readonly ComputeNode[],
): Promise<ReadonlyMap<string, string>> {
  const {
    services: { catalog },
    signal,
  } = context;
  for (const model of models) {
    const access = await catalog.nodeAccess(model.clusterId, signal);
    const settings = await answerOf(signal, () => access.postgres(model, signal, alteredSettings));
    if (settings !== null) return settings;
  }
  for (const model of models) {
    const kept = await catalog.database.read((sql) => readKeptVariables(sql, model.id), signal);
    if (kept === undefined) continue;
    const secret = kept.flatMap(([name, value]) => (value === null ? [name] : []));
    if (secret.length > 0)
      await context.note(
        `no other compute node answers: set these variables again, which may hold secrets: ${secret.join(', ')}`,
      );
    return new Map(kept.flatMap(([name, value]) => (value === null ? [] : [[name, value] as const])));
  }
  await context.note(
    'no other compute node answers, so the new ones have the default variables: set yours again',
  );
  return new Map();
}
