import type { Catalog } from '../../catalog/catalog.ts';
import type { ShardKind } from '../../catalog/shard-records.ts';
import type { AgentClients } from '../../../base/client/agent-clients.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId, StorageNodeId } from '../../../base/core/ids.ts';
import { isInUse, type HostPort, type Shard, type StorageNode } from '../../../base/core/model.ts';
import { faultPointsOf, type FaultPoint } from '../../jobs/fault-points.ts';
import { KeyedMutex } from '../../jobs/keyed-mutex.ts';
import type { LastDiagnosis, ShardDiagnosis, ShardGate } from '../../jobs/services.ts';
import { AddressBook } from './address-book.ts';
import { diagnose } from '../diagnose/diagnose.ts';
import type { Diagnosis, ShardAction } from '../diagnose/diagnosis.ts';
import { failureOnset } from '../diagnose/onset.ts';
import { outageStates, type ShardState } from '../diagnose/shard-states.ts';
import { SourceContacts } from '../observe/contact.ts';
import { freeLagging } from '../act/free-applier.ts';
import { HungFollows } from '../act/follow.ts';
import { killServer } from '../act/fence.ts';
import { observeShard, type ShardWitnesses, type WatchedShard } from '../observe/observe-shard.ts';
import { unfinishedNodes } from '../observe/unfinished-nodes.ts';
import { areWatched, routineCheck, type Pace } from './pace.ts';
import type { RepairContext } from '../act/repair-context.ts';
import type { NextCheck } from './check-queue.ts';
import { RelayLosses } from '../act/relay-losses.ts';
import { repairShard } from '../act/repair-shard.ts';
import {
  defaultFailoverPolicy,
  type AgentReport,
  type FailoverPolicy,
} from '../observe/shard-observation.ts';
import { Silences, Since, type LostMachine } from '../observe/silences.ts';
import { WatchLoop, type CheckContext, type WatchContext } from './watch-loop.ts';

export interface ShardWatchOptions extends WatchContext {
  readonly catalog: Catalog;
  /** The shards to check. */
  readonly kind: ShardKind;
  readonly agents: AgentClients;
  /** The last report of the agent about a node. */
  readonly report: (node: StorageNode) => AgentReport | null;
  readonly submit: RepairContext['submit'];
  readonly failoverPolicy?: FailoverPolicy;
  /** Shortens the wait before the failover of a shard whose primary was there. */
  readonly lostMachine?: LostMachine | undefined;
  /** Called when the state of a shard changes. */
  readonly onDiagnosis?: (shard: Shard, diagnosis: ShardDiagnosis) => void;
  /** Called when `lastDiagnosis` of a shard has changed, also after its first check. */
  readonly onNewResult?: () => void;
  /** Default: the fault points set in the environment. */
  readonly faultPoint?: FaultPoint;
}

/** Parallel checks; each normally asks three nodes. */
const limits = { routine: 16, urgent: 64 };
/** For a healthy shard without recent events. */
const healthyPace: Pace = { unwatchedMs: 30_000, watchedMs: 120_000 };
/** In ms; after an action, or while the shard is not healthy. */
const watchfulIntervalMs = 1000;
/** In ms; while a job creates the nodes of the shard. */
const creatingIntervalMs = 250;
/** In ms; while the primary does not answer, or waits for its replicas to connect. */
const urgentIntervalMs = 100;
/** In ms, for one check with one action. */
const checkDeadlineMs = 90_000;
/** In ms; how often new and deleted shards are read from a catalog that changes. */
const refreshMs = 5000;

const notServing: Diagnosis = { state: 'healthy', reason: 'the shard has no active node', action: null };

interface Watched {
  readonly shard: Shard;
  /** Changes with every change to the records of the shard. */
  revision: string;
  readonly silences: Silences;
  readonly breaks: Silences;
  readonly contacts: SourceContacts;
  readonly starvation: Since;
  readonly isolation: Since;
  readonly primaryDisk: Since;
  readonly hungFollows: HungFollows;
  readonly relayLosses: RelayLosses;
  /** The active nodes at the last check. */
  nodes: readonly StorageNode[];
  hasEmptyNode?: boolean;
  /** The recorded primary at the last check; null if no node was active. */
  primary: StorageNodeId | null;
  /** Which nodes have answered the last check. */
  answers: LastDiagnosis['answers'];
  diagnosis: LastDiagnosis | null;
  /** Start of the first failed check since the shard could commit; null: it can. */
  outSince: number | null;
}

/**
 * Keeps the replication of every shard working: observe, diagnose, run at most one action, repeat. A shard is
 * checked after a report of an agent, a change in the catalog or the start of the manager, and often while it
 * is not healthy. In addition there are regular checks; their interval depends on whether the agents report
 * changes (`pace.ts`).
 */
export class ShardWatch implements ShardGate {
  readonly #options: ShardWatchOptions;
  readonly #kind: ShardKind;
  readonly #loop: WatchLoop<ShardId>;
  readonly #shards = new Map<ShardId, Watched>();
  /** Addresses of the storage nodes and of the compute nodes of each shard's cluster. */
  readonly #addresses = new AddressBook<ShardId>();
  readonly #turns = new KeyedMutex();
  readonly #witnesses: ShardWitnesses;
  readonly #faultPoint: FaultPoint;

  constructor(options: ShardWatchOptions) {
    this.#options = options;
    const { failoverPolicy = defaultFailoverPolicy, kind } = options;
    this.#kind = kind;
    this.#faultPoint = options.faultPoint ?? faultPointsOf(process.env);
    this.#witnesses = { failoverPolicy, report: options.report };
    this.#loop = new WatchLoop(options, {
      subject: kind.name,
      limits,
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (id, context) => this.#check(id, context),
      failed: (id, error) => this.#failed(id, error),
    });
  }

  start(): void {
    this.#loop.start();
  }

  /** Ends the loop and waits for running checks. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /**
   * Something happened to the instance at this address: checks its shards now. An unknown address may belong
   * to a new shard, so the list of shards is read too.
   */
  suspect(at: HostPort): void {
    const shards = this.#addresses.at(at);
    for (const id of shards) this.#loop.checkNow(id);
    if (shards.length === 0) this.#loop.refreshSoon();
  }

  /** The instance at this address works: checks its shards after all urgent ones. */
  checkSoon(at: HostPort): void {
    const shards = this.#addresses.at(at);
    for (const id of shards) this.#loop.bringForward(id);
    if (shards.length === 0) this.#loop.refreshSoon();
  }

  alone<T>(shard: ShardId, work: () => Promise<T>): Promise<T> {
    return this.#loop.without(shard, () => this.#turns.run(String(shard), work));
  }

  /** Null if the shard was not checked yet. The first check of a new shard then follows soon. */
  lastDiagnosis(shard: ShardId): LastDiagnosis | null {
    if (!this.#shards.has(shard)) this.#loop.refreshSoon();
    return this.#shards.get(shard)?.diagnosis ?? null;
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const shards = await this.#kind.list(signal);
    // The addresses of new shards must be known before their first check, so that no report about their nodes
    // is lost.
    const unknown = shards.flatMap(({ shard }) => (this.#shards.has(shard.id) ? [] : [shard.id]));
    if (unknown.length > 0) {
      const nodes = Map.groupBy(await this.#kind.nodes(unknown, signal), ({ shardId }) => shardId);
      for (const [id, at] of nodes) this.#addresses.put(id, at);
    }
    for (const id of this.#loop.removeOthers(new Set(shards.map(({ shard }) => shard.id)))) {
      this.#shards.delete(id);
      this.#addresses.remove(id);
    }
    for (const { shard, revision } of shards) {
      const watched = this.#shards.get(shard.id);
      if (watched === undefined) this.#shards.set(shard.id, this.#newlyWatched(shard, revision));
      else if (watched.revision !== revision) {
        watched.revision = revision;
        this.#loop.bringForward(shard.id);
      }
      this.#loop.add(shard.id);
    }
  }

  #newlyWatched(shard: Shard, revision: string): Watched {
    return {
      shard,
      revision,
      silences: new Silences(this.#options.lostMachine),
      breaks: new Silences(),
      contacts: new SourceContacts(),
      starvation: new Since(),
      isolation: new Since(),
      primaryDisk: new Since(),
      hungFollows: new HungFollows(),
      relayLosses: new RelayLosses(),
      nodes: [],
      primary: null,
      answers: new Map(),
      diagnosis: null,
      outSince: null,
    };
  }

  async #check(id: ShardId, context: CheckContext): Promise<NextCheck> {
    const watched = this.#shards.get(id);
    if (watched === undefined) return { inMs: watchfulIntervalMs };
    const diagnosis = await this.#turns.run(String(id), () =>
      withDeadline(checkDeadlineMs, context.signal, (signal) =>
        this.#observeAndRepair(watched, { ...context, signal }),
      ),
    );
    // A job still creates the nodes. Their first check must follow as soon as they are active.
    if (diagnosis === null) return { inMs: creatingIntervalMs };
    this.#report(watched, diagnosis);
    if (diagnosis.state !== 'healthy') return nextCheck(diagnosis, watched);
    // No agent reports it when the job fails that copies this node.
    if (watched.hasEmptyNode === true) return { inMs: watchfulIntervalMs };
    return routineCheck(healthyPace, areWatched(watched.nodes, this.#options.report));
  }

  #failed(id: ShardId, error: unknown): NextCheck {
    const shard = this.#shards.get(id)?.shard;
    this.#options.logger.warn(
      { shard: shard?.name, cluster: shard?.clusterId },
      `the shard could not be repaired yet: ${errorText(error)}`,
    );
    return { inMs: watchfulIntervalMs };
  }

  /** Null if all nodes of the shard are still being created. */
  async #observeAndRepair(watched: Watched, { signal, freePlace }: CheckContext): Promise<Diagnosis | null> {
    const faultPoint = this.#faultPoint;
    const lookedAt = performance.now();
    const record = await this.#read(watched, signal);
    if (typeof record === 'string') {
      watched.answers = new Map();
      return record === 'creating' ? null : notServing;
    }
    const observation = await observeShard(record, { ...watched, witnesses: this.#witnesses }, signal);
    freePlace();
    const diagnosis = diagnose(observation);
    watched.answers = new Map(
      observation.nodes.map(({ node, answer, busy }) => [node.id, answer !== null || busy]),
    );
    this.#measureOutage(watched, { cluster: record.cluster.name, state: diagnosis.state, lookedAt });
    const { catalog, agents, submit, logger } = this.#options;
    const ledger = this.#kind.ledger(record.shard);
    const { canRebuild } = this.#kind;
    const context = { ...record, catalog, ledger, agents, submit, canRebuild, faultPoint, logger };
    const clock = { now: Date.now(), outageMs: performance.now() - (watched.outSince ?? lookedAt) };
    await watched.relayLosses.review(context, observation.nodes, signal);
    if (diagnosis.rebuild !== undefined) await repairShard(context, diagnosis.rebuild, signal);
    if (diagnosis.action !== null) {
      // Reported before the action runs: if the action hangs, its reason must be known.
      this.#report(watched, diagnosis);
      const history = isPrimaryChange(diagnosis.action) && {
        onset: failureOnset(observation, diagnosis, clock),
      };
      await this.#repair(watched, { ...context, ...history }, diagnosis.action, signal);
    } else {
      await freeLagging(context, observation.nodes, signal);
    }
    return diagnosis;
  }

  async #repair(
    { hungFollows }: Watched,
    context: RepairContext,
    action: ShardAction,
    signal: AbortSignal,
  ): Promise<void> {
    const repair = (): Promise<void> => repairShard(context, action, signal);
    if (isPrimaryChange(action)) return this.#countingOutcome(context, repair);
    if (action.kind !== 'follow') return repair();
    const kill = (): Promise<void> => killServer(context, action.node, signal);
    await hungFollows.attempt(action.node.id, repair, kill);
  }

  async #countingOutcome({ cluster, shard }: RepairContext, change: () => Promise<void>): Promise<void> {
    const { metrics } = this.#options;
    const labels = { cluster: cluster.name, shard: shard.name };
    try {
      await change();
      metrics.primaryChanged({ ...labels, outcome: 'done' });
    } catch (error) {
      metrics.primaryChanged({ ...labels, outcome: 'failed' });
      throw error;
    }
  }

  #measureOutage(
    watched: Watched,
    seen: { readonly cluster: string; readonly state: ShardState; readonly lookedAt: number },
  ): void {
    const { outSince } = watched;
    if (!outageStates.has(seen.state)) {
      if (outSince !== null) this.#options.metrics.outageEnded(seen.cluster, seen.lookedAt - outSince);
      watched.outSince = null;
    } else watched.outSince ??= seen.lookedAt;
  }

  async #read(watched: Watched, signal: AbortSignal): Promise<WatchedShard | 'creating' | 'not_serving'> {
    const { database } = this.#options.catalog;
    const { id } = watched.shard;
    const record = await this.#kind.find(id, signal);
    if (record === undefined) return 'not_serving';
    const { nodes, comps } = record;
    this.#addresses.put(id, [...nodes, ...comps]);
    // Other nodes belong to the jobs that create, rebuild or delete them.
    const serving = nodes.filter(isInUse);
    const stopped = nodes.filter((node) => node.status === 'manual_stop' || node.isAbsentHolder);
    watched.nodes = serving;
    const primary = nodes.find(({ memberState }) => memberState === 'source');
    watched.primary = serving.length === 0 ? null : (primary?.id ?? null);
    const isMade = nodes.some(({ status }) => status === 'creating');
    watched.hasEmptyNode = isMade;
    if (serving.length === 0) return isMade ? 'creating' : 'not_serving';
    const unfinished = isMade ? await unfinishedNodes(database, this.#kind, record, signal) : [];
    return { ...record, serving, stopped, unfinished };
  }

  #report(watched: Watched, diagnosis: Diagnosis): void {
    const { name, clusterId } = watched.shard;
    const before = watched.diagnosis;
    watched.diagnosis = { ...diagnosis, primary: watched.primary, answers: watched.answers };
    if (diagnosis.state !== before?.state) {
      this.#options.logger.info({ shard: name, cluster: clusterId, ...diagnosis }, diagnosis.reason);
      // A healthy state is reported only after a fault, not for every shard at the start of the manager.
      if (diagnosis.state !== 'healthy' || (before !== null && diagnosis !== notServing))
        this.#options.onDiagnosis?.(watched.shard, diagnosis);
    }
    const isAnswerNew = [...watched.answers].some(([id, answers]) => answers !== before?.answers.get(id));
    if (diagnosis.state !== before?.state || watched.primary !== before.primary || isAnswerNew)
      this.#options.onNewResult?.();
  }
}

/** A group elects its primary itself; the manager records it. */
const isPrimaryChange = ({ kind }: ShardAction): boolean =>
  kind === 'fail_over' || kind === 'hand_over' || kind === 'record_primary';

/** Time of the next check, by the diagnosis of this one. */
function nextCheck(diagnosis: Diagnosis, { nodes, primary }: Watched): NextCheck {
  // No failover can follow, and frequent logins would only add to the load of a slow server.
  if (diagnosis.state === 'primary_unreachable' && nodes.every(({ id }) => id === primary))
    return { inMs: watchfulIntervalMs };
  if (diagnosis.state === 'primary_unreachable') return { inMs: urgentIntervalMs, urgent: true };
  if (diagnosis.state === 'primary_held' && diagnosis.action === null)
    return { inMs: urgentIntervalMs, urgent: true };
  // A rebuild job takes time, so the next check is not urgent.
  const { action } = diagnosis;
  if (action === null || action.kind === 'rebuild') return { inMs: watchfulIntervalMs };
  return { inMs: 0, urgent: true };
}
