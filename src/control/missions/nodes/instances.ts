import type { InstanceSpec, InstanceView } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { InstanceId } from '../../../base/core/ids.ts';
import type { MachineType } from '../../../base/core/model.ts';
import type { RetryPolicy } from '../../jobs/plan.ts';
import { briefRetry, defaultRetry } from '../../jobs/retry.ts';
import type { Services } from '../../jobs/services.ts';

/** For steps whose engine may be restarting: every temporary fault gets the time that the default gives to an agent. */
export const restartRetry: RetryPolicy = { ...briefRetry, attempts: defaultRetry.attempts };

/**
 * For steps that need the primary of a shard, which may fail over meanwhile. The delays add up to 45 to 90 s.
 */
export const failoverRetry: RetryPolicy = { attempts: 14, firstDelayMs: 500, maximumDelayMs: 10_000 };

/** An engine to start on a machine; the port is chosen at the start. */
export interface InstanceOrder {
  readonly instanceId: InstanceId;
  readonly hostaddr: string;
  readonly agentPort: number;
  readonly machineType: MachineType;
  spec(port: number): InstanceSpec;
}

/** An outgoing connection may take a port at any moment, but not several times in a row. */
const portAttempts = 8;

/**
 * Starts the instance on a free port of the machine's range. The ranges of the API overlap the ephemeral
 * ports of Linux, so a busy port is replaced by another one. Idempotent: a repeated call continues the first
 * one.
 */
export async function startInstance(
  services: Services,
  order: InstanceOrder,
  signal: AbortSignal,
): Promise<InstanceView> {
  const agent = services.agents.of(order);
  const { database, ports } = services.catalog;
  await services.certificates.prepare(order, signal);
  const busy: number[] = [];
  for (let attempt = 1; ; attempt += 1) {
    const { hostaddr, machineType, instanceId: owner } = order;
    const port = await database.write(
      (sql) => ports.reserve(sql, { hostaddr, machineType, owner, exclude: busy }),
      signal,
    );
    try {
      return await agent.create(order.instanceId, order.spec(port), { signal });
    } catch (error) {
      const isBusy = error instanceof KlusterError && error.kind === 'port_busy';
      if (!isBusy || attempt >= portAttempts) throw error;
      busy.push(port);
      await agent.remove(order.instanceId, { signal });
    }
  }
}

/** An instance to remove, in whatever state it is. */
export interface InstanceRemoval {
  readonly instanceId: InstanceId;
  readonly hostaddr: string;
  readonly agentPort: number;
  /** Reason, for the record of pending removals. */
  readonly reason: string;
}

export type RemovalOutcome = 'removed' | 'pending';

/**
 * Removes the process, the directories and the port reservation. If the machine does not answer, the removal
 * is recorded and done when the machine is back. Until then the port stays reserved.
 */
export async function removeInstance(
  services: Services,
  removal: InstanceRemoval,
  signal: AbortSignal,
): Promise<RemovalOutcome> {
  const { database, pendingRemovals, ports } = services.catalog;
  const agent = services.agents.of(removal);
  try {
    // A quick check first: a machine that accepts connections but does not answer would delay the removal for
    // minutes.
    await agent.about({ signal });
    await agent.remove(removal.instanceId, { signal });
  } catch (error) {
    const isUnreachable = error instanceof KlusterError && error.kind === 'agent_unreachable';
    if (!isUnreachable || signal.aborted) throw error;
    await database.write((sql) => pendingRemovals.add(sql, removal), signal);
    services.logger.warn(
      { instanceId: removal.instanceId, agent: agent.address },
      'the instance will be removed when its machine answers again',
    );
    return 'pending';
  }
  await database.write((sql) => ports.release(sql, removal.instanceId), signal);
  return 'removed';
}
