import type { Logger } from 'pino';
import type { Catalog } from '../../catalog/catalog.ts';
import type { PendingRemoval } from '../../catalog/nodes/pending-removals.ts';
import type { AgentClients } from '../../../base/client/agent-clients.ts';
import type { AgentEvent, InstanceView } from '../../../base/core/agent-protocol.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type AgentPlace, type StorageNode } from '../../../base/core/model.ts';
import { pause } from '../../../base/core/timing.ts';
import type { AgentReport } from '../observe/shard-observation.ts';
import { silentSince, type LostMachine } from '../observe/silences.ts';
import { startPeriodic, type Periodic } from '../../../base/system/periodic.ts';

export interface AgentWatchOptions {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly logger: Logger;
  /** Its silence began before this watch. */
  readonly lostMachine?: LostMachine | undefined;
  /** An instance has, may have, or just had a problem: check it once, soon. */
  onSuspicion(instance: InstanceView): void;
  /** A working instance was reported: a check can wait. */
  onNews(instance: InstanceView): void;
}

const refreshMs = 2000;
const reconnectMs = 500;
/** In ms; three missed heartbeats. The instances of the machine are checked then. */
const lateMs = 1600;
const latenessCheckMs = 200;

const addressOf = ({ hostaddr, agentPort: port }: AgentPlace): string => colonAddress({ hostaddr, port });

const placesOf = (all: readonly AgentPlace[]): ReadonlyMap<string, AgentPlace> =>
  new Map(
    all.map(({ hostaddr, agentPort }) => [addressOf({ hostaddr, agentPort }), { hostaddr, agentPort }]),
  );

interface WatchedAgent {
  readonly at: AgentPlace;
  readonly abort: AbortController;
  online: boolean;
  /** Since when a message is expected, on the monotonic clock. */
  readonly expectedSince: number;
  /** Time of its last message on the monotonic clock; null before the first one. */
  lastContactAt: number | null;
  /** Its heartbeat is late, and this was reported. */
  late: boolean;
  readonly instances: Map<string, InstanceView>;
  task: Promise<void>;
  /** Removals that had waited for the machine and run now. */
  removal: Promise<void> | null;
}

/**
 * Keeps one event stream per registered machine. Knows which agents answer and the state of their instances.
 * When a machine is back, instances are removed that could not be removed while it was away.
 */
export class AgentWatch {
  readonly #options: AgentWatchOptions;
  readonly #agents = new Map<string, WatchedAgent>();
  /** The same agents, by the address of their machine. */
  readonly #byHost = new Map<string, WatchedAgent>();
  #loop: Periodic | undefined;
  #hasRemovals = false;
  #lateness: NodeJS.Timeout | undefined;

  constructor(options: AgentWatchOptions) {
    this.#options = options;
  }

  start(): void {
    this.#loop ??= startPeriodic({
      intervalMs: refreshMs,
      firstMs: 0,
      wokenBy: this.#options.catalog.database.changes,
      hasMore: () => this.#hasRemovals,
      work: async (signal) => {
        this.#removePending(await this.#refresh(signal));
      },
      failed: (err) => {
        this.#options.logger.warn({ err }, 'the machines could not be read; trying again');
      },
    });
    this.#lateness ??= setInterval(() => {
      // After a stall of this process, timers run before it reads the heartbeats. Checks of all machines would stall it again.
      const now = performance.now();
      setImmediate(() => this.#suspectLate(now));
    }, latenessCheckMs);
  }

  async stop(): Promise<void> {
    const reason = new Error('the watch of the agents was stopped');
    clearInterval(this.#lateness);
    await this.#loop?.stop();
    const watched = [...this.#agents.values()];
    for (const agent of watched) agent.abort.abort(reason);
    await Promise.allSettled(watched.flatMap(({ task, removal }) => [task, removal ?? task]));
  }

  /** Whether an agent at this address sends heartbeats. */
  isOnline(hostaddr: string): boolean {
    return this.#byHost.get(hostaddr)?.online === true;
  }

  /**
   * Whether the agent at this address has missed its heartbeats. Its connection may still be open, because a lost machine
   * closes none. A new leader knows this at once only of the machine of the former leader.
   */
  isSilent(hostaddr: string): boolean {
    const agent = this.#byHost.get(hostaddr);
    if (agent === undefined) return false;
    return performance.now() - (agent.lastContactAt ?? agent.expectedSince) > lateMs;
  }

  /** The agent's last report about an instance; null if there was never contact with the agent. */
  report({ hostaddr, instanceId }: Pick<StorageNode, 'hostaddr' | 'instanceId'>): AgentReport | null {
    const agent = this.#byHost.get(hostaddr);
    if (agent === undefined || agent.lastContactAt === null) return null;
    const silentMs = performance.now() - agent.lastContactAt;
    return { silentMs, instance: agent.instances.get(instanceId) ?? null };
  }

  instance({ hostaddr, instanceId }: Pick<StorageNode, 'hostaddr' | 'instanceId'>): InstanceView | null {
    const agent = this.#byHost.get(hostaddr);
    return agent?.online === true ? (agent.instances.get(instanceId) ?? null) : null;
  }

  /** The instances of all machines that are online, in their last reported state. */
  instances(): readonly InstanceView[] {
    return [...this.#agents.values()].flatMap((agent) => (agent.online ? [...agent.instances.values()] : []));
  }

  /** A machine that was removed is watched as long as it may come back with old instances. */
  async #refresh(signal: AbortSignal): Promise<readonly PendingRemoval[]> {
    const { catalog } = this.#options;
    const outside = placesOf(await catalog.shardRecords.nodesOutside(signal));
    // First the agents of the metadata cluster: their reports speed up its recovery, and the other agents are
    // listed in the metadata.
    this.#watchMissing(outside);
    const machines = await catalog.database.peek((sql) => catalog.machines.list(sql), signal);
    const pending = await catalog.database.peek((sql) => catalog.pendingRemovals.list(sql), signal);
    const registered = new Set(machines.map(({ hostaddr }) => hostaddr));
    const removed = pending.filter(({ hostaddr }) => !registered.has(hostaddr));
    const wanted = new Map([...outside, ...placesOf([...machines, ...removed])]);
    for (const [key, agent] of this.#agents) {
      if (wanted.has(key)) continue;
      agent.abort.abort(new Error('the machine was deleted'));
      this.#agents.delete(key);
      if (this.#byHost.get(agent.at.hostaddr) === agent) this.#byHost.delete(agent.at.hostaddr);
    }
    this.#watchMissing(wanted);
    return pending;
  }

  #watchMissing(wanted: ReadonlyMap<string, AgentPlace>): void {
    for (const [key, at] of wanted) {
      if (this.#agents.has(key)) continue;
      const agent = this.#watch(at);
      this.#agents.set(key, agent);
      this.#byHost.set(at.hostaddr, agent);
    }
  }

  /**
   * Repeated, because a removal may have failed, or may have been recorded when the machine was back already.
   */
  #removePending(pending: readonly PendingRemoval[]): void {
    const hosts = new Set(pending.map(({ hostaddr }) => hostaddr));
    this.#hasRemovals = [...hosts].some((hostaddr) => this.isOnline(hostaddr));
    for (const agent of this.#agents.values()) {
      if (agent.online && hosts.has(agent.at.hostaddr)) this.#removeFrom(agent);
    }
  }

  #removeFrom(agent: WatchedAgent): void {
    agent.removal ??= removePending(this.#options, agent.at, agent.abort.signal).finally(() => {
      agent.removal = null;
    });
  }

  #watch(at: AgentPlace): WatchedAgent {
    const abort = new AbortController();
    const now = performance.now();
    const agent: WatchedAgent = {
      at,
      abort,
      online: false,
      expectedSince: silentSince(this.#options.lostMachine, at.hostaddr, now) ?? now,
      lastContactAt: null,
      late: false,
      instances: new Map(),
      task: Promise.resolve(),
      removal: null,
    };
    agent.task = this.#follow(agent, abort.signal);
    return agent;
  }

  async #follow(agent: WatchedAgent, signal: AbortSignal): Promise<void> {
    const { agents, logger } = this.#options;
    while (!signal.aborted) {
      try {
        for await (const event of agents.of(agent.at).events(signal)) this.#take(agent, event);
      } catch (error) {
        if (!(error instanceof KlusterError)) throw error;
        if (agent.online) logger.warn({ agent: addressOf(agent.at) }, `agent lost: ${errorText(error)}`);
        if (error.kind === 'stale_epoch') return;
      }
      this.#lost(agent);
      await pause(reconnectMs, signal);
    }
  }

  #lost(agent: WatchedAgent): void {
    if (!agent.online) return;
    agent.online = false;
    for (const instance of agent.instances.values()) this.#options.onSuspicion(instance);
  }

  /** A lost machine does not close its connections, so only missing heartbeats show the loss. */
  #suspectLate(now: number): void {
    for (const agent of this.#agents.values()) {
      if (!agent.online || agent.late || agent.lastContactAt === null) continue;
      if (now - agent.lastContactAt < lateMs) continue;
      agent.late = true;
      for (const instance of agent.instances.values()) this.#options.onSuspicion(instance);
    }
  }

  #take(agent: WatchedAgent, event: AgentEvent): void {
    agent.lastContactAt = performance.now();
    agent.late = false;
    switch (event.type) {
      case 'hello':
        agent.online = true;
        this.#greet(agent, event.instances);
        this.#removeFrom(agent);
        // Its servers may have restarted, and the removal may fail.
        this.#options.catalog.database.changes.ring();
        return;
      case 'instance':
        this.#remember(agent, event.instance);
        return;
      case 'removed':
        agent.instances.delete(event.instanceId);
        return;
      case 'heartbeat':
        return;
    }
  }

  /**
   * Instances that work as before, or are new, are not urgent: the manager has just checked them or will do
   * so soon.
   */
  #greet(agent: WatchedAgent, instances: readonly InstanceView[]): void {
    const before = new Map(agent.instances);
    agent.instances.clear();
    for (const instance of instances) {
      const { instanceId, pid } = instance;
      const known = before.get(instanceId);
      const serves = instance.state === 'running' && instance.health?.answers !== false;
      if (serves && (known === undefined || known.pid === pid)) {
        agent.instances.set(instanceId, instance);
        this.#options.onNews(instance);
      } else this.#remember(agent, instance);
    }
  }

  #remember(agent: WatchedAgent, instance: InstanceView): void {
    // A new process may have another version, which some loops wait for.
    if (agent.instances.get(instance.instanceId)?.pid !== instance.pid)
      this.#options.catalog.database.changes.ring();
    agent.instances.set(instance.instanceId, instance);
    this.#options.onSuspicion(instance);
  }
}

export interface PendingRemovalContext {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly logger: Logger;
}

/**
 * Removes instances that could not be removed while the machine was unreachable. Failed removals stay
 * recorded for the next time.
 */
async function removePending(
  { catalog, agents, logger }: PendingRemovalContext,
  agent: AgentPlace,
  signal: AbortSignal,
): Promise<void> {
  try {
    const pending = await catalog.database.peek(
      (sql) => catalog.pendingRemovals.list(sql, agent.hostaddr),
      signal,
    );
    // Removals take time, and none of these servers may serve anybody meanwhile. The removal reports what fails here.
    await Promise.allSettled(
      pending.map(({ instanceId }) => agents.of(agent).stop(instanceId, 'immediate', { signal })),
    );
    for (const { instanceId } of pending) {
      await agents.of(agent).remove(instanceId, { signal });
      await catalog.database.write(async (sql) => {
        await catalog.ports.release(sql, instanceId);
        await catalog.pendingRemovals.remove(sql, { hostaddr: agent.hostaddr, instanceId });
      }, signal);
      logger.info(
        { instanceId, hostaddr: agent.hostaddr },
        'removed an old instance from a machine that is back',
      );
    }
  } catch (error) {
    if (!signal.aborted)
      logger.warn({ err: error, hostaddr: agent.hostaddr }, 'old instances could not be removed yet');
  }
}
