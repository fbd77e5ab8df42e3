import type { InstanceView } from '../../base/core/agent-protocol.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../base/core/ids.ts';
import type { AgentPlace } from '../../base/core/model.ts';
import type { AgentClient } from '../../base/client/agent.ts';
import type { Services } from '../jobs/services.ts';

/** The instances on a host as its agent reports them; undefined if the agent does not answer. */
export type HostInstances = ReadonlyMap<InstanceId, InstanceView> | undefined;

/** In ms, for all agents together. */
const reportDeadlineMs = 2000;
/** In ms; for a machine whose heartbeats are missing. It may be back, but its loss must not hold up every list. */
const offlineDeadlineMs = 300;

/** An agent that refuses the request, because a newer manager leads, still counts as reachable. */
async function reportOf(agent: AgentClient, deadlineMs: number, signal: AbortSignal): Promise<HostInstances> {
  try {
    const instances = await agent.instances({ signal, deadlineMs });
    return new Map(instances.map((instance) => [instance.instanceId, instance]));
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return error.kind === 'agent_unreachable' ? undefined : new Map();
  }
}

/** Asks the agents of all machines in parallel. Returns their reports by host address. */
export async function agentReports(
  { agents, liveness }: Pick<Services, 'agents' | 'liveness'>,
  machines: readonly AgentPlace[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, HostInstances>> {
  const hosts = new Map(machines.map((machine) => [machine.hostaddr, machine]));
  const entries = [...hosts].map(async ([hostaddr, machine]): Promise<[string, HostInstances]> => [
    hostaddr,
    await reportOf(
      agents.of(machine),
      liveness.isSilent(hostaddr) ? offlineDeadlineMs : reportDeadlineMs,
      signal,
    ),
  ]);
  return new Map(await Promise.all(entries));
}
