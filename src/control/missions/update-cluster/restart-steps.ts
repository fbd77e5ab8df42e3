import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, instanceId } from '../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { runsEarlierExtension } from '../../../base/engines/postgres/extension-age.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { restartComputeNode } from '../restarts/compute-node.ts';
import { restartDeadlineMs } from '../restarts/steps.ts';
import { runsOldLibraries } from './old-libraries.ts';
import type { ComputeUpdate, ProxyUpdate } from './prepared.ts';
import { hasKind } from './storage-node.ts';
import { viewOf } from './survey.ts';

/** Servers without data of their own, which only need a restart. */

/** Ends the job if the server does not start. Other errors may pass. */
async function orStop(server: HostPort, version: string, restart: Promise<unknown>): Promise<null> {
  try {
    await restart;
    return null;
  } catch (error) {
    if (!hasKind(error, 'instance_start_failed', 'engine_missing', 'version_mismatch')) throw error;
    throw new KlusterError(
      'update_stopped',
      `${colonAddress(server)} has not come back with ${version}. Remove the cause, and start it with control_instance. The reason: ${errorText(error)}`,
    );
  }
}

export function proxyStep(proxy: ProxyUpdate): Step<Services> {
  const id = instanceId(proxy.instanceId);
  return {
    kind: 'step',
    key: id,
    title: `update the proxy ${colonAddress(proxy)} from MySQL Router ${proxy.from} to ${proxy.to}`,
    weight: 2,
    deadlineMs: restartDeadlineMs,
    run(context) {
      const { services, signal } = context;
      const agent = services.agents.of(proxy);
      const { database, proxies } = services.catalog;
      const restart = async (): Promise<void> => {
        if ((await viewOf(context, proxy)).engineVersion !== proxy.to) {
          await agent.stop(id, 'fast', { signal });
          await agent.setVersion(id, proxy.to, { signal });
        }
        const recorded = await database.read((sql) => proxies.findByAddress(sql, proxy), signal);
        if (recorded?.status !== 'manual_stop') await agent.start(id, { signal });
      };
      return orStop(proxy, `MySQL Router ${proxy.to}`, restart());
    },
  };
}

/** A compute node takes the installed minor version, extension and libraries at each start. */
export function computeRestartStep(cluster: number, comp: ComputeUpdate): Step<Services> {
  return {
    kind: 'step',
    key: comp.name,
    title: `restart ${comp.name} at ${colonAddress(comp)} with PostgreSQL ${comp.to}`,
    weight: 3,
    deadlineMs: restartDeadlineMs,
    run(context) {
      const { services, signal } = context;
      const isDone = async (): Promise<boolean> => {
        if ((await viewOf(context, comp)).engineVersion !== comp.to) return false;
        if (await runsOldLibraries(context, comp)) return false;
        const access = await services.catalog.nodeAccess(clusterId(cluster), signal);
        return !(await access.postgres(comp, signal, runsEarlierExtension));
      };
      const restart = restartComputeNode(context, clusterId(cluster), comp, { reason: 'update', isDone });
      return orStop(comp, `PostgreSQL ${comp.to}`, restart);
    },
  };
}
