import { withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, isInUse, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { readChannel } from '../../../base/engines/mysql/replication/channel.ts';
import { disconnectClients } from '../../../base/engines/mysql/session/clients.ts';
import { executedGtids, serverUuid, waitForGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { makePrimary } from '../../../base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { closeOldPrimary } from './close-old-primary.ts';
import { freeingApplier, makeRoomForWrites } from './free-applier.ts';
import { sessionOf, type ShardContext } from './shard-context.ts';
import { followIn, type Following } from './follow.ts';
import { becomePrimary, leaveSource } from './open-primary.ts';
import { PhaseClock } from './phase-clock.ts';
import { Rerouting } from './rerouting.ts';

export interface Switchover {
  readonly context: ShardContext;
  /** The recorded primary; it answers. */
  readonly old: StorageNode;
  /** A replica that has caught up. */
  readonly target: StorageNode;
  /** Called after each of these phases, in this order. The manager may die at each of them. */
  readonly at: (place: 'closed' | 'recorded') => void;
  /** Called with a description of each client that was disconnected because of its locks. */
  readonly told: (text: string) => void;
}

export interface SwitchoverResult {
  /**
   * Duration of the write pause in ms: from the closing of the old primary until the new one is open and the
   * compute nodes use it. The first commit also waits for the first replica that follows.
   */
  readonly pauseMs: number;
  /** When each phase ended, in words. */
  readonly phases: string;
  /** Work that is left to the health loop, in words. */
  readonly unfinished: readonly string[];
}

/** In seconds; short, because writes are paused. */
const applyWaitSeconds = 1;
const lockPatienceMs = 100;
const limits = { statementTimeoutMs: 5000 };
const putBackMs = 10_000;
/** In ms; a compute node that answers later gets its route from the health loop. */
const rerouteMs = 2000;

interface Sessions {
  readonly old: SqlSession;
  readonly closing: SqlSession;
  readonly target: SqlSession;
  readonly others: readonly { readonly node: StorageNode; readonly session: SqlSession }[];
}

/**
 * Moves the primary of an rbr shard while both nodes work. The health loop must not touch the shard meanwhile
 * (`ShardGate`).
 *
 * 1. Close the old primary. If the manager dies after this step, the health loop opens the old primary again.
 * 2. Wait until the target has executed all its transactions. With k > 1 acknowledgements, k - 1 further
 *    replicas must have them too: then k nodes besides the old primary have every acknowledged transaction,
 *    as the next failover requires.
 * 3. Record the target under the epoch. This is the point of no return. If the manager dies after it, the new
 *    primary is closed, routes are stale, or nodes have a wrong source or none. The health loop repairs each
 *    of these states.
 * 4. In parallel: open the target, update the compute nodes, make the other replicas follow, disconnect the
 *    clients of the old primary and make it follow too. Failures here are reported and left to the health
 *    loop.
 *
 * @throws the reason when a step before the record fails; the old primary is open again then
 */
export async function switchOver(switchover: Switchover, signal: AbortSignal): Promise<SwitchoverResult> {
  const { context, old, target } = switchover;
  const others = context.nodes.filter((node) => node.id !== old.id && node.id !== target.id && isInUse(node));
  const moveWith = async (opened: readonly PromiseSettledResult<SqlSession>[]): Promise<SwitchoverResult> => {
    const [control, closing, successor, ...rest] = opened;
    const sessions: Sessions = {
      old: sessionOf(control),
      closing: sessionOf(closing),
      target: sessionOf(successor),
      others: rest.flatMap((outcome, index) => {
        const node = others[index];
        return node !== undefined && outcome.status === 'fulfilled' ? [{ node, session: outcome.value }] : [];
      }),
    };
    const rerouting = new Rerouting(context, signal);
    try {
      await rerouting.ready();
      return await move(switchover, { sessions, rerouting, clock: new PhaseClock() }, signal);
    } finally {
      rerouting.close();
    }
  };
  return context.access.mysqlEach([old, old, target, ...others], signal, moveWith, limits);
}

interface Work {
  readonly sessions: Sessions;
  readonly rerouting: Rerouting;
  readonly clock: PhaseClock;
}

async function move(switchover: Switchover, work: Work, signal: AbortSignal): Promise<SwitchoverResult> {
  const uuid = await serverUuid(work.sessions.target);
  let followed: boolean | undefined;
  try {
    followed = await handOver(switchover, { ...work, uuid }, signal);
  } catch (error) {
    const left = await putBack(switchover);
    if (left === null) throw error;
    throw new KlusterError(
      'switchover_refused',
      `${errorText(error)}; the health checks will allow writes on the old primary again: ${left}`,
      { cause: error },
    );
  }
  return carryOn(switchover, { ...work, followed });
}

/**
 * Steps 1 to 3.
 * @returns the result of `leaveSource` on the target; undefined if it failed
 */
async function handOver(
  { context, old, target, at, told }: Switchover,
  { sessions, clock, uuid }: Work & { readonly uuid: string },
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const { ledger, shard } = context;
  const { serviceUsers } = context.access;
  await closeOldPrimary({ closing: sessions.closing, control: sessions.old, serviceUsers, clock }, signal);
  at('closed');
  clock.mark('closed');
  const gtids = await executedGtids(sessions.old);
  const applying = { access: context.access, node: target, told, patienceMs: lockPatienceMs };
  await Promise.all([
    freeingApplier(applying, () => executedBy(sessions.target, target, gtids), signal),
    executedByOthers(sessions, gtids, shard.fullsyncLevel - 1),
  ]);
  const extra = GtidSet.parse(await executedGtids(sessions.target)).subtract(GtidSet.parse(gtids));
  if (!extra.isEmpty) {
    throw new KlusterError(
      'switchover_refused',
      `${colonAddress(target)} has transactions that ${colonAddress(old)} lacks: ${extra.toString()}`,
      { code: 70_020 },
    );
  }
  clock.mark('caught up');
  const [recorded, left] = await Promise.allSettled([
    ledger.setPrimary(target, { uuid }, signal),
    // If the record fails, the target is a stopped replica, and the health loop starts it again.
    makeRoomForWrites(sessions.target, told).then(() => leaveSource(sessions.target)),
  ]);
  if (recorded.status === 'rejected') throw recorded.reason;
  at('recorded');
  clock.mark('recorded');
  return left.status === 'fulfilled' ? left.value : undefined;
}

async function executedBy(session: SqlSession, node: StorageNode, gtids: string): Promise<void> {
  if (await waitForGtids(session, gtids, applyWaitSeconds)) return;
  throw new KlusterError(
    'switchover_refused',
    `${colonAddress(node)} has not executed everything within ${String(applyWaitSeconds)} s after writes were stopped`,
    { code: 70_020 },
  );
}

async function executedByOthers({ others }: Sessions, gtids: string, needed: number): Promise<void> {
  if (needed <= 0) return;
  const outcomes = await Promise.allSettled(
    others.map(({ node, session }) => executedBy(session, node, gtids)),
  );
  const executed = outcomes.filter(({ status }) => status === 'fulfilled').length;
  if (executed >= needed) return;
  throw new KlusterError(
    'switchover_refused',
    `${String(executed)} more replicas have executed everything, and ${String(needed)} are needed: ` +
      'not enough nodes would have every acknowledged transaction',
    { code: 70_007 },
  );
}

/**
 * Opens the old primary again, unless another manager leads or the catalog names another primary (the record
 * was stored, but its answer was lost). If this fails, the health loop finds a closed primary and opens it.
 * @returns why it could not be opened, or null
 */
async function putBack({ context, old }: Switchover): Promise<string | null> {
  const { ledger, access, cluster } = context;
  const open = (session: SqlSession): Promise<void> => makePrimary(session, cluster);
  try {
    await withDeadline(putBackMs, undefined, async (signal) => {
      if (await ledger.isPrimary(old, signal)) await access.mysql(old, signal, open, limits);
    });
    return null;
  } catch (error) {
    return errorText(error);
  }
}

/** A node that did not follow `old` may have transactions of its own. The health loop checks this before the node may follow. */
async function followTarget(session: SqlSession, old: StorageNode, following: Following): Promise<void> {
  if (following.node.id !== old.id) {
    const channel = await readChannel(session);
    if (channel === null || !sameAddress(channel.source, old)) return;
  }
  await followIn(session, following);
}

/**
 * Step 4. Everything runs in parallel, but the compute nodes get the new route only after the target is open.
 */
async function carryOn(
  { context, old, target }: Switchover,
  { sessions, rerouting, clock, followed }: Work & { readonly followed: boolean | undefined },
): Promise<SwitchoverResult> {
  const { shard, cluster, access } = context;
  const replication = access.account('replication');
  const unfinished: string[] = [];
  const attempt = async (what: string, work: Promise<unknown>): Promise<void> => {
    try {
      await work;
    } catch (error) {
      unfinished.push(`${what}: ${errorText(error)}`);
    }
  };
  const following = [{ node: old, session: sessions.old }, ...sessions.others].map(
    async ({ node, session }) => {
      await attempt(
        `${colonAddress(node)} follows`,
        followTarget(session, old, { node, primary: target, replication }),
      );
      clock.mark(`${colonAddress(node)} followed`);
    },
  );
  const opening = new Promise<void>((resolve) => {
    const becoming = becomePrimary(sessions.target, shard.fullsyncLevel, {
      cluster,
      followed,
      onOpen: resolve,
    });
    following.push(attempt(`open ${colonAddress(target)}`, becoming).then(resolve));
  }).then(() => clock.mark('opened'));
  unfinished.push(...(await rerouting.reroute(opening, rerouteMs)).failed);
  clock.mark('re-routed');
  await Promise.all([
    // Waits for the new routes, so that sessions of compute nodes continue without an error.
    attempt(
      'disconnect the clients of the old primary',
      disconnectClients(sessions.closing, { spare: context.access.serviceUsers, onlyBusy: false }),
    ),
    ...following,
  ]);
  return { pauseMs: clock.msUntil(['opened', 're-routed']), phases: clock.text(), unfinished };
}
