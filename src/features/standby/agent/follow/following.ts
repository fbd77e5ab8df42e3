import { linkedSignal } from '../../../../base/core/abort.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Bell } from '../../../../base/system/bell.ts';
import { Clocks } from '../../core/follow/clocks.ts';
import { isEmpty } from '../../core/follow/cut.ts';
import type { FollowerFacts, Orders } from '../../core/follow/protocol.ts';
import { chooseRound } from '../../core/follow/round.ts';
import { SequenceSpans, type SequenceSpan } from '../../core/metadata-log.ts';
import { onEach, type StandbyCommit } from '../../engines/mysql/follow/standby-commit.ts';
import type { SharedState } from '../../engines/mysql/position.ts';
import { fillBacklog, lastTimeOf, type Log, type Logs } from './logs.ts';
import { Membership, type Members } from './membership.ts';
import { MetadataReceiver } from './metadata-receiver.ts';
import { PrimarySite, type SiteAccess } from './primary-site.ts';
import type { Reception } from './receiver.ts';
import { ShardReceiver } from './shard-receiver.ts';
import { metadataOf, Steps, type Definitions } from './steps.ts';

export interface FollowingTools {
  readonly directory: string;
  readonly logs: Logs;
  readonly site: SiteAccess;
  readonly commit: StandbyCommit;
  readonly definitions: Definitions;
  readonly metadata: SqlSession;
  readonly signal: AbortSignal;
  /** The same object as long as they stay the same. */
  readonly orders: () => Orders;
  readonly patienceMs: () => number;
  /** Rings for new orders; the receivers ring it too. */
  readonly bell: Bell;
  /** Whether a change has not fitted, so that nothing more can be applied. */
  readonly isStuck: boolean;
}

/** In ms; a delayed standby applies what has become due this often. */
const tickMs = 100;
/** In µs; before a promotion it waits at most this long for what the primary cluster can still send. */
const lastCall = 1_000_000;
/** In µs; how far a round goes beyond the time at which the standby is expected to be consistent. */
const creep = 1_000_000;

/** The work of a follower from its claim of the shards until its goal, or until the first error on the standby's side. */
export class Following {
  readonly #tools: FollowingTools;
  readonly #clocks = new Clocks();
  readonly #site: PrimarySite;
  readonly #metadataReceiver: MetadataReceiver;
  readonly #receivers: ReadonlyMap<Log, ShardReceiver>;
  readonly #membership: Membership;
  readonly #steps: Steps;
  #ordered: { readonly orders: Orders; readonly at: number } | null = null;
  #obstacle: string | null = null;
  #needsClosure = false;
  #leaving: number[] = [];
  #isFinal = false;
  #spans: SequenceSpan[] = [];

  constructor(tools: FollowingTools, state: SharedState) {
    const { logs, directory, bell } = tools;
    const clocks = this.#clocks;
    clocks.pass(Math.max(state.through, ...logs.all.map(({ spool }) => lastTimeOf(spool))));
    const metadataClock = clocks.add(logs.metadata.spool.mark?.offset ?? 0);
    const site = new PrimarySite(tools.site, clocks, metadataClock);
    const reception = ({ spool }: Log, clock = clocks.add(spool.mark?.offset ?? 0)): Reception => ({
      spool,
      directory,
      site,
      clocks,
      clock,
      arrived: bell,
    });
    this.#tools = tools;
    this.#site = site;
    this.#metadataReceiver = new MetadataReceiver(
      reception(logs.metadata, metadataClock),
      tools.site.peer,
      state,
    );
    this.#receivers = new Map(
      logs.shards.map((log) => [
        log,
        new ShardReceiver(reception(log), log.followed, log.shard.position.gtids, tools.site.peer),
      ]),
    );
    this.#membership = new Membership(logs, site);
    const lacks = (source: number, time: number): boolean => this.#membership.lacks(source, time);
    this.#steps = new Steps({ ...tools, clocks, lacks }, state);
  }

  /** Without `hasReached`. */
  facts(): FollowerFacts {
    const { logs } = this.#tools;
    const { state, transactions } = this.#steps;
    const { offset } = this.#clocks;
    const received = this.#membership.receivedUntil();
    const appliedUntil = state.appliedUntil > 0 ? state.appliedUntil : null;
    return {
      receivedUntil: received > 0 ? Math.max(received + offset, state.appliedUntil) : appliedUntil,
      appliedUntil,
      lagMs: appliedUntil && Math.max(0, Math.round((this.#clocks.now() + offset - appliedUntil) / 1000)),
      isConsistent: !this.#needsClosure && this.#membership.isConsistent(state),
      hasReached: false,
      problem: this.#receptionProblem() ?? this.#obstacle,
      spoolBytes: logs.all.reduce((sum, { spool }) => sum + spool.bytes, 0),
      transactions,
      shards: logs.shards.map((log) => ({
        source: log.followed.source,
        gtids: log.shard.position.gtids.toString(),
        lost: this.#receivers.get(log)?.lost ?? null,
        isGone: this.#membership.isGone(log.followed.source, state),
      })),
      metadata: state.metadata,
      leaving: this.#leaving,
      spans: this.#spans,
    };
  }

  /** @returns the orders whose goal it has reached; null if it must begin again for other orders */
  async run(): Promise<Orders | null> {
    const { bell, logs, signal } = this.#tools;
    const receiving = linkedSignal(signal);
    const failures: unknown[] = [];
    const tasks = [this.#site, this.#metadataReceiver, ...this.#receivers.values()].map((task) =>
      task.run(receiving.signal).catch((error: unknown) => {
        if (error !== receiving.signal.reason) failures.push(error);
      }),
    );
    const stopReceiving = async (): Promise<void> => {
      receiving.abort(new Error('the follower receives no more'));
      await Promise.all(tasks);
    };
    try {
      for (;;) {
        const { rings } = bell;
        const { orders, at } = this.#presentOrders();
        if (failures.length > 0) throw failures[0];
        if (this.#isFinal && orders.goal !== 'arrived') return null;
        if (orders.goal === 'arrived' && !this.#isFinal && this.#hasLastCallEnded(at)) {
          await stopReceiving();
          this.#isFinal = true;
        }
        const hasApplied = await this.#round(orders);
        if (orders.goal === 'all' && this.#hasAll(at)) return orders;
        if (this.#isFinal && !hasApplied) return await this.#finish(orders);
        if (!hasApplied) await bell.after(rings, tickMs, signal);
      }
    } finally {
      await stopReceiving();
      receiving.release();
      await onEach(logs.all, ({ spool }) => spool.close());
    }
  }

  #presentOrders(): { readonly orders: Orders; readonly at: number } {
    const orders = this.#tools.orders();
    if (this.#ordered?.orders !== orders) this.#ordered = { orders, at: this.#clocks.now() };
    this.#site.hurry(orders.goal === 'all' || orders.goal === 'arrived');
    return this.#ordered;
  }

  #receptionProblem(): string | null {
    const shards = this.#membership.present();
    const receivers = [this.#site, this.#metadataReceiver, ...shards.map((log) => this.#receivers.get(log))];
    return receivers.map((receiver) => receiver?.problem ?? null).find((problem) => problem !== null) ?? null;
  }

  #hasLastCallEnded(orderedAt: number): boolean {
    const isLate = this.#clocks.now() > orderedAt + lastCall;
    const hasAnswered = ({ spool }: Log): boolean =>
      (spool.mark?.askedAt ?? 0) > orderedAt + 4 * this.#clocks.margin;
    return isLate || this.#site.problem !== null || this.#tools.logs.all.every(hasAnswered);
  }

  /** Up to which time the orders let it apply. */
  #latest(orders: Orders): number {
    if (this.#tools.isStuck || orders.goal === 'pause') return -Infinity;
    if (orders.goal === 'arrived') return (orders.until ?? Infinity) - this.#clocks.offset;
    if (orders.goal === 'all' || orders.delayMs === 0) return Infinity;
    const due = this.#clocks.now() - orders.delayMs * 1000;
    const { state } = this.#steps;
    if (this.#membership.isConsistent(state)) return due;
    // A standby that is not consistent is of no use, so it gives up as much of its delay as it must.
    const applied = state.appliedUntil - this.#clocks.offset;
    return Math.max(due, Math.max(this.#membership.consistentAt(state), applied) + creep);
  }

  /** The same, but not beyond the end of a shard from which readers still get mirrored tables. */
  #beforeLeaving(orders: Orders): number {
    const latest = this.#latest(orders);
    const unused = orders.goal === 'follow' ? orders.unused : undefined;
    const leaving = unused === undefined ? [] : [...this.#membership.leaving(this.#steps.state, latest)];
    this.#leaving = leaving.map(([source]) => source);
    const awaited = leaving.filter(([source]) => unused?.includes(source) === false);
    return Math.min(latest, ...awaited.map(([, end]) => end));
  }

  /** @returns false if there was nothing to do */
  async #round(orders: Orders): Promise<boolean> {
    const { logs } = this.#tools;
    for (const log of logs.all) await fillBacklog(log);
    const mayPass = orders.goal !== 'follow' || orders.isClosed === true;
    const members = this.#membership.members(this.#steps.state, {
      latest: this.#beforeLeaving(orders),
      mayPass,
    });
    this.#obstacle = members.obstacle;
    const round = chooseRound({
      metadata: logs.metadata.backlog,
      logs: logs.all.map(({ backlog }) => backlog),
      awaited: members.awaited.map(({ backlog }) => backlog),
      latest: members.latest,
      margin: this.#clocks.margin,
      isFinal: this.#isFinal,
    });
    await this.#steps.apply(round);
    const joining = this.#membership.joining(members);
    for (const { shard } of joining) await shard.store({ hasJoined: true });
    const hasWorked = !isEmpty(round.cut) || joining.length > 0 || widen(members);
    this.#needsClosure = members.needsClosure && !hasWorked;
    if (members.needsArrival && !hasWorked)
      for (const receiver of this.#receivers.values()) receiver.giveUpIfFull();
    return hasWorked;
  }

  #hasAll(orderedAt: number): boolean {
    const { logs } = this.#tools;
    const shards = this.#membership.present();
    const waiting = shards.find(({ backlog }) => backlog.undecided.length > 0);
    if (waiting !== undefined)
      this.#obstacle ??= `it waits for the end of the prepared transaction ${waiting.backlog.undecided[0] ?? ''} on shard ${String(waiting.followed.source)} of the primary cluster`;
    if (![logs.metadata, ...shards].every(({ backlog }) => backlog.hasPassed(orderedAt, 'all'))) return false;
    this.#obstacle = null;
    return this.#membership.isConsistent(this.#steps.state);
  }

  async #finish(orders: Orders): Promise<Orders> {
    const { metadata } = this.#tools.logs;
    const spans = new SequenceSpans();
    for (let { items } = metadata.backlog; items.length > 0; items = await metadata.spool.scan())
      for await (const transaction of metadataOf(metadata, items)) spans.add(transaction);
    this.#spans = spans.list();
    return orders;
  }
}

/** If the times of the logs are far apart, a full backlog may have nothing that fits the others. */
function widen({ awaited, latest }: Members): boolean {
  const [slowest] = awaited
    .map(({ backlog }) => backlog)
    .toSorted((one, other) => one.completeUntil - other.completeUntil);
  return slowest !== undefined && slowest.isFull && slowest.completeUntil <= latest && slowest.widen();
}
